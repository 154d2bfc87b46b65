//! Tests that the engines agree on the current rules, on conflicts, and on which engine has acted.

use ha_conformance::InTime;
use ha_conformance::servers::Process;
use serde_json::{Value, json};

use crate::site::rules::SERVING;
use crate::site::{BOXES, LONG, Site, until};
use crate::with_api;

/// Drops the SQL triggers that raise the rules' version, so an engine keeps its stale copy.
const STOP_THE_VERSION: &str = "DROP TRIGGER rules_version_insert; DROP TRIGGER rules_version_update;
                                DROP TRIGGER rules_version_delete;";

/// How an older API writes the rule `r`.
const OLDER_WRITE: &str = r#"
    INSERT INTO rules
    VALUES ('r', 'webhook.t', '{"trigger":"webhook.t","action":"a","input":"INPUT"}', '', 1, 1)
    ON CONFLICT (name) DO UPDATE SET body = excluded.body;"#;

/// Runs SQL directly on the database. A transaction left open ends with the connection.
fn administer(site: &Site, sql: &str) -> rusqlite::Connection {
    let records = rusqlite::Connection::open(&site.location).unwrap();
    records.busy_timeout(LONG).unwrap();
    records.execute_batch(sql).unwrap();
    records
}

/// Waits until the series that begins with `name` is above zero at `node`.
async fn metric_rises(site: &Site, node: &str, name: &str) {
    until(name, async || {
        let (_, metrics) = site.client.get(&format!("{node}/metrics")).await.ok()?;
        metrics.as_str()?.lines().any(|line| line.starts_with(name) && !line.ends_with(" 0")).then_some(())
    })
    .await;
}

#[tokio::test]
async fn no_engine_answers_a_writer_from_an_older_copy() {
    let (site, _api, api) = with_api(SERVING).await;
    let (mut processes, engines) = (site.three("rules").await, site.engines().await);
    assert_eq!(site.stale_answers(&api, &engines).await, [""; 0]);

    // The request waits in the socket of an engine that was frozen during the write.
    for names_its_version in [true, false] {
        site.read_rule(&engines[2], None).await;
        site.freeze(&mut processes[2]);
        let input = format!("during a freeze, {names_its_version}");
        let version = site.write_rule(&api, &input).await;
        let resume = async {
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
            processes[2].resume();
        };
        let read = site.read_rule(&engines[2], names_its_version.then_some(version));
        assert_eq!(tokio::join!(read, resume).0, input);
    }
    processes[0].kill();
    assert_eq!(site.stale_answers(&api, &engines[1..]).await, [""; 0]);

    let version = site.write_rule(&api, "for which no client asks").await;
    let barrier = site.console.group("rules").unwrap().barrier("rules").unwrap();
    barrier.min_members(2).wait_timeout(version, LONG).await.in_time();
}

#[tokio::test]
async fn the_judge_catches_an_engine_that_answers_from_an_old_copy() {
    let (site, _api, api) = with_api(SERVING).await;
    let (_engine, engine) = (site.start("box-1", "rules"), site.address("box-1", "rules").await);
    site.write_rule(&api, "old").await;
    site.read_rule(&engine, None).await;
    administer(&site, STOP_THE_VERSION);
    let stale = site.stale_answers(&api, &[engine]).await;
    assert_eq!(stale, ["with a version", "without a version", "by a trigger", "after a deletion"]);
}

#[tokio::test]
async fn a_copy_serves_its_version_without_the_database_and_follows_a_restored_backup() {
    let site = Site::local(SERVING).await;
    let (_engine, engine) = (site.start("box-1", "rules"), site.address("box-1", "rules").await);
    let (backup, lost) =
        (site.write_rule(&engine, "in the backup").await, site.write_rule(&engine, "lost").await);
    assert_eq!(site.read_rule(&engine, Some(lost)).await, "lost");
    let status =
        async |version| site.ask("GET", &format!("{engine}/rules"), version, Value::Null).await.status;

    administer(&site, "ALTER TABLE rules_version RENAME COLUMN version TO away");
    assert_eq!([status(Some(lost)).await, status(Some(lost + 1)).await, status(None).await], [200, 503, 503]);
    let write = OLDER_WRITE.replace("INPUT", "in the backup");
    let repair = "ALTER TABLE rules_version RENAME COLUMN away TO version";
    administer(
        &site,
        &format!("BEGIN IMMEDIATE; {repair}; {write} UPDATE rules_version SET version = {backup}; COMMIT"),
    );
    assert_eq!(site.read_rule(&engine, None).await, "in the backup");
    assert_eq!(status(Some(lost)).await, 412);
    assert!(site.write_rule(&engine, "again").await > lost, "a version repeats");

    let bad = axum::http::Request::get(format!("{engine}/rules")).header("ha-rules-version", "latest");
    assert_eq!(site.client.send(bad, None).await.unwrap().0, 400);
}

#[tokio::test]
async fn engines_take_over_an_older_database_and_follow_an_older_api() {
    let site = Site::local(SERVING).await;
    site.count("SELECT count(*) FROM rules").await;
    let write = |input| OLDER_WRITE.replace("INPUT", input);
    administer(
        &site,
        &format!("{STOP_THE_VERSION} DROP TABLE rules_version; DROP TABLE files; {}", write("before")),
    );
    let _daemons = [site.start("box-1", "rules"), site.start("box-1", "api")];
    let (engine, api) = (site.address("box-1", "rules").await, site.address("box-1", "api").await);
    assert_eq!(site.triggered_input(&api).await, "before");
    administer(&site, &write("beside"));
    assert_eq!(site.triggered_input(&api).await, "beside");

    administer(&site, "DELETE FROM rules");
    let rule = json!({ "trigger": "webhook.t", "action": "b", "input": "excludes", "excludes": ["a"] });
    assert_eq!(site.send("PUT", &format!("{engine}/rules/s"), rule).await.0, 200);
    administer(&site, &write("unchecked"));
    assert_eq!(site.triggered_input(&api).await, "", "the excluded action was requested");
    assert_eq!(site.count("SELECT count(*) FROM executions WHERE action = 'b'").await, 1);
}

#[tokio::test]
async fn an_engine_serves_rules_only_if_told_to_and_only_to_users() {
    let site = Site::local(&format!("[api.users]\nfoo = '{}'\n", "0".repeat(64))).await;
    let status = async |host| {
        let _engine = site.start(host, "rules");
        site.client.get(&format!("{}/rules", site.address(host, "rules").await)).await.unwrap().0
    };
    assert_eq!(status("box-1").await, 404);
    std::fs::write(site.file("settings.toml"), site.text("settings.toml") + SERVING).unwrap();
    assert_eq!(status("box-2").await, 401);
}

#[tokio::test]
async fn of_conflicting_rules_that_engines_insert_at_once_exactly_one_is_accepted() {
    let site = Site::local(SERVING).await;
    let (mut processes, engines) = (site.three("rules").await, site.engines().await);
    for (trigger, alive) in [("t", 3), ("u", 2)] {
        // No engine can write until all have tried, so a check before the write would pass on each.
        let lock = administer(&site, "BEGIN IMMEDIATE");
        let release = async {
            for engine in &engines[..alive] {
                metric_rises(&site, engine, "service_changes_in_flight").await;
            }
            drop(lock);
        };
        tokio::join!(site.one_of_conflicting_rules_is_accepted(&engines[..alive], trigger), release);
        processes[2].kill();
    }
    for (name, load, action, excludes, status) in [
        ("grow", "high", "up", &["down"][..], 200),
        ("shrink", "low", "down", &[], 200),
        ("shrink", "high", "down", &[], 409),
        ("grow", "high", "down", &["up"], 200),
        ("odd", "high", "log", &["log"], 400),
        ("odd", "high", "log", &["a b"], 400),
    ] {
        let rule =
            json!({ "trigger": "v", "criteria": { "/load": load }, "action": action, "excludes": excludes });
        let (got, answer) = site.send("PUT", &format!("{}/rules/{name}", engines[0]), rule).await;
        assert_eq!(got, status, "{name}, {load}: {answer}");
    }
}

/// Each action appends its input to the file `done`.
const ALL_SEND: &str = "[rules]\nall_send_after = '100ms'\n\
                        [actions.note]\ncommand = ['sh', '-c', 'read input; echo $input >> FOLDER/done']";

/// Makes the receiver fail each send. The senders log that, and try again.
fn close_receiver(site: &Site, why: &str) {
    let fail = format!("BEGIN SELECT RAISE(ABORT, '{why}'); END");
    administer(
        site,
        &format!("CREATE TRIGGER closed BEFORE DELETE ON queue WHEN OLD.kind = 'triggers' {fail}"),
    );
}

/// The result of the check: the actions, grouped by how often they were executed.
#[derive(Debug, Default, PartialEq)]
struct Verdict {
    lost: Vec<usize>,
    repeated: Vec<usize>,
}

/// Lets all engines send the same actions, while the chosen one is frozen and later killed.
/// `defect` is SQL that breaks the receiver.
async fn send_through_faults(defect: &str) -> Verdict {
    let (site, _api, api) = with_api(ALL_SEND).await;
    let rule = json!({ "trigger": "webhook.t", "action": "note" });
    assert_eq!(site.send("PUT", &format!("{api}/rules/r"), rule).await.0, 200);
    administer(&site, defect);
    let trigger = async |numbers: std::ops::Range<usize>| {
        for number in numbers {
            assert_eq!(site.send("POST", &format!("{api}/webhooks/t"), json!(number)).await.0, 202);
        }
    };
    let all_have_sent = async |why| {
        for host in BOXES {
            site.logs(host, "rules", why).await;
        }
    };
    let all_are_done = async || site.reaches("SELECT count(*) = 0 FROM queue", 1).await;
    let _runner = site.start("box-1", "runner");

    // The first engine is alone, so it is chosen. Its ttl exceeds the test's timeout.
    close_receiver(&site, "before the freeze");
    trigger(0..3).await;
    let mut chosen = site.launch("box-1", "rules", &["HA_TTL=5m"], &[]);
    site.reaches("SELECT count(*) FROM queue WHERE offered > 0", 3).await;
    let _others: [Process; 2] = ["box-2", "box-3"].map(|host| site.start(host, "rules"));
    all_have_sent("before the freeze").await;
    site.freeze(&mut chosen);
    trigger(3..6).await;
    administer(&site, "DROP TRIGGER closed");
    all_are_done().await;
    let taken = r#"service_overdue_triggers_total{outcome="taken"}"#;
    let has_sent = async |host| metric_rises(&site, &site.address(host, "rules").await, taken).await;
    futures_util::future::select_all(["box-2", "box-3"].map(|host| Box::pin(has_sent(host)))).await;
    chosen.resume();

    close_receiver(&site, "before the kill");
    trigger(6..9).await;
    all_have_sent("before the kill").await;
    chosen.kill();
    administer(&site, "DROP TRIGGER closed");
    trigger(9..12).await;
    all_are_done().await;

    let done = site.text("done");
    let times = |number: &usize| done.lines().filter(|line| *line == number.to_string()).count();
    Verdict {
        lost: (0..12).filter(|it| times(it) == 0).collect(),
        repeated: (0..12).filter(|it| times(it) > 1).collect(),
    }
}

#[tokio::test]
async fn an_action_that_all_engines_send_is_carried_out_once_while_the_chosen_one_fails() {
    assert_eq!(send_through_faults("").await, Verdict::default());
}

#[tokio::test]
async fn the_judge_catches_a_receiver_that_listens_only_to_the_chosen_engine() {
    let deaf = "CREATE TRIGGER deaf BEFORE INSERT ON executions WHEN NEW.node <> 'box-1/rules'
                BEGIN SELECT RAISE(IGNORE); END";
    let verdict = send_through_faults(deaf).await;
    assert!(!verdict.lost.is_empty() && verdict.repeated.is_empty(), "{verdict:?}");
}

#[tokio::test]
async fn the_judge_catches_a_receiver_that_takes_a_second_sender() {
    // This receiver accepts a second sender of each trigger, and gives each action a new id.
    let forgetful = "
        CREATE TRIGGER reopen AFTER DELETE ON queue WHEN OLD.kind = 'triggers' AND OLD.token = 0
        BEGIN INSERT INTO queue VALUES (OLD.seq, OLD.kind, OLD.id, OLD.offered, 1); END;
        CREATE TRIGGER renumber AFTER INSERT ON executions BEGIN
            UPDATE executions SET id = NEW.seq WHERE seq = NEW.seq;
            UPDATE queue SET id = NEW.seq WHERE kind = 'executions' AND id = NEW.id;
        END";
    let verdict = send_through_faults(forgetful).await;
    assert!(verdict.lost.is_empty() && !verdict.repeated.is_empty(), "{verdict:?}");
}
