//! A rules client, and checks that work on both databases. A node is identified by its base URL.

use axum::body::to_bytes;
use axum::http::Request;
use futures_util::future::join_all;
use ha_examples::sql;
use serde_json::{Value, json};

use super::{BOXES, Site, until};

/// The settings with which engines serve the rules.
pub(crate) const SERVING: &str = "[rules]\nhttp = true";

#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) version: Option<u64>,
    pub(crate) body: Value,
}

impl Site {
    pub(crate) async fn engines(&self) -> Vec<String> {
        join_all(BOXES.map(|host| self.address(host, "rules"))).await
    }

    pub(crate) async fn ask(&self, method: &str, url: &str, version: Option<u64>, body: Value) -> Answer {
        let request = Request::builder().method(method).uri(url).header("content-type", "application/json");
        let request = version.into_iter().fold(request, |request, it| request.header("HA-Rules-Version", it));
        let answer = self.client.open(request.body(body.to_string().into()).unwrap()).await.unwrap();
        let status = answer.status().as_u16();
        let version =
            answer.headers().get("ha-rules-version").map(|it| it.to_str().unwrap().parse().unwrap());
        let body = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
        Answer { status, version, body: serde_json::from_slice(&body).unwrap_or_default() }
    }

    /// Writes the rule `r` with this `input`, and returns the version.
    pub(crate) async fn write_rule(&self, node: &str, input: &str) -> u64 {
        let rule = json!({ "trigger": "webhook.t", "action": "a", "input": input });
        let answer = self.ask("PUT", &format!("{node}/rules/r"), None, rule).await;
        assert_eq!(answer.status, 200, "{answer:?}");
        answer.version.unwrap()
    }

    /// The input of the rule `r`, as `node` evaluates it; `null` without that rule.
    pub(crate) async fn read_rule(&self, node: &str, version: Option<u64>) -> Value {
        let answer = self.ask("POST", &format!("{node}/matches/webhook.t"), version, json!({})).await;
        assert_eq!(answer.status, 200, "{answer:?}");
        answer.body[0]["input"].clone()
    }

    /// Writes at each engine, and at once uses the rule in one of four ways. Returns the ways that
    /// saw a stale rule. Each way has its own write, because any use refreshes a copy.
    pub(crate) async fn stale_answers(&self, api: &str, engines: &[String]) -> Vec<&'static str> {
        let mut stale = Vec::new();
        for writer in engines {
            for way in ["with a version", "without a version", "by a trigger", "after a deletion"] {
                let mut written = json!(format!("{way} at {writer}"));
                let version = self.write_rule(writer, written.as_str().unwrap()).await;
                let read = |version| join_all(engines.iter().map(move |it| self.read_rule(it, version)));
                let seen = match way {
                    "with a version" => read(Some(version)).await,
                    "without a version" => read(None).await,
                    "by a trigger" => vec![self.triggered_input(api).await],
                    _ => {
                        read(None).await;
                        written = Value::Null;
                        read(
                            self.ask("DELETE", &format!("{writer}/rules/r"), None, Value::Null).await.version,
                        )
                        .await
                    }
                };
                if seen.iter().any(|seen| *seen != written) && !stale.contains(&way) {
                    stale.push(way);
                }
            }
        }
        stale
    }

    /// Calls the webhook `t`, and returns the input of the execution that the rule `r` requests.
    pub(crate) async fn triggered_input(&self, api: &str) -> Value {
        let (_, trigger) = self.send("POST", &format!("{api}/webhooks/t"), json!({})).await;
        let id = trigger["id"].as_str().unwrap();
        let query = "SELECT input FROM triggers LEFT JOIN executions ON executions.id = 'r@' || triggers.id
                     WHERE triggers.id = $1 AND evaluated_by <> ''";
        until("the evaluation", async || self.database.first(sql!(query, id)).await.unwrap()).await.json(0)
    }

    /// Lets each of `nodes` insert a rule for `trigger` under a name of its own. Each excludes the
    /// actions of the others, and one payload matches them all. Exactly one must be stored.
    pub(crate) async fn one_of_conflicting_rules_is_accepted(&self, nodes: &[String], trigger: &str) {
        let insert = async |at: usize| {
            let excludes = Vec::from_iter((0..nodes.len()).filter(|it| *it != at).map(|it| format!("a{it}")));
            let criteria = json!({ format!("/field{at}"): true });
            let rule = json!({
                "trigger": trigger, "criteria": criteria, "action": format!("a{at}"), "excludes": excludes,
            });
            self.ask("PUT", &format!("{}/rules/{trigger}-{at}", nodes[at]), None, rule).await
        };
        let answers = join_all((0..nodes.len()).map(insert)).await;
        let stored =
            self.database.read(sql!("SELECT name FROM rules WHERE kind = $1", trigger)).await.unwrap();
        assert_eq!(stored.len(), 1, "{answers:?}");
        let winner = stored[0].text(0);
        for (at, answer) in answers.iter().enumerate() {
            if winner == format!("{trigger}-{at}") {
                assert_eq!(answer.status, 200);
            } else {
                assert!(answer.status == 409 && answer.body.to_string().contains(winner), "{answer:?}");
            }
        }
    }
}
