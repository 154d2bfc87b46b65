//! Tests the router against an in-memory store. `tests/browser` tests the page.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, BodyDataStream, to_bytes};
use axum::http::{Request, StatusCode};
use axum::response::Response;
use futures_util::StreamExt;
use ha_conformance::{InTime, timed_out};
use ha_core::memory::MemoryBackend;
use ha_core::work_set::{Item, Status};
use ha_core::{Coordinator, CoordinatorBuilder};
use serde_json::{Value, json};
use tower::ServiceExt;

use crate::{Console, Login};

const TOKEN: &str = "0123456789abcdef";
const BEARER: (&str, &str) = ("authorization", "Bearer 0123456789abcdef");
const LOCAL: (&str, &str) = ("host", "localhost:7070");
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);

struct Site {
    store: MemoryBackend,
    observer: Coordinator,
    router: Router,
}

pub(crate) fn builder(store: &MemoryBackend, node: &str) -> CoordinatorBuilder {
    Coordinator::builder(Arc::new(store.clone())).node(node).ttl(Duration::from_secs(3_600))
}

fn with_changes(console: Console) -> Console {
    console.allow_changes(Login::new(TOKEN).unwrap())
}

impl Site {
    async fn new(configure: fn(Console) -> Console) -> Self {
        let store = MemoryBackend::new();
        let observer = builder(&store, "console").observer().connect().await.unwrap();
        Self {
            router: configure(Console::new(observer.clone()).login(Login::new(TOKEN).unwrap())).into_router(),
            store,
            observer,
        }
    }

    async fn node(&self, name: &str) -> Coordinator {
        builder(&self.store, name).connect().await.unwrap()
    }

    /// Sends a GET, or a POST if there is a `body`.
    async fn send(&self, path: &str, headers: &[(&str, &str)], body: Option<Value>) -> Response {
        let request = Request::builder().uri(path).method(if body.is_some() { "POST" } else { "GET" });
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let body = body.map_or_else(Body::empty, |body| body.to_string().into());
        let request = request.header("content-type", "application/json").body(body).unwrap();
        self.router.clone().oneshot(request).await.unwrap()
    }

    async fn post(&self, path: &str, body: Value) -> Value {
        let response = self.send(path, &[LOCAL, BEARER], Some(body)).await;
        serde_json::from_slice(&to_bytes(response.into_body(), usize::MAX).await.unwrap()).unwrap()
    }

    async fn open(&self) -> Page {
        let stream = self.send("/api/events", &[LOCAL, BEARER], None).await.into_body().into_data_stream();
        Page { stream, last: Value::Null, things: json!({}), events: Vec::new() }
    }

    /// Waits until the store has answered `count` more reads.
    async fn after_reads(&self, count: u64) {
        let enough = self.store.stats().lists + count;
        while self.store.stats().lists < enough {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

/// The state that a page would have.
struct Page {
    stream: BodyDataStream,
    last: Value,
    things: Value,
    events: Vec<Value>,
}

impl Page {
    async fn until(&mut self, holds: impl Fn(&Self) -> bool) {
        let read = async {
            while !holds(self) {
                let bytes = self.stream.next().await.unwrap().unwrap();
                self.last = serde_json::from_slice(bytes.strip_prefix(b"data: ").unwrap()).unwrap();
                let frame = &self.last["frame"];
                for thing in frame["things"].as_array().unwrap() {
                    self.things[thing[0].as_str().unwrap()][thing[1].as_str().unwrap()] = thing[2].clone();
                }
                self.events.extend_from_slice(frame["events"].as_array().unwrap());
            }
        };
        let ended = tokio::time::timeout(PATIENCE, read).await;
        if ended.is_err() {
            timed_out(format!("{}\n{:?}", self.last, self.events));
        }
    }

    async fn until_live(&mut self, kind: &str) {
        self.until(|page| page.is(kind, "live") && page.last["frame"]["is_complete"] == true).await;
    }

    fn is(&self, kind: &str, state: &str) -> bool {
        self.last["frame"]["coverage"][kind]["state"] == state
    }

    fn saw(&self, kind: &str, field: &str, value: &str) -> bool {
        self.events.iter().any(|event| event["kind"] == kind && event[field] == value)
    }
}

#[tokio::test]
async fn only_loopback_and_allowed_hosts_are_answered() {
    let site = Site::new(|it| it.allow_host("HTTPS://Ops.Example.com:8443/ha\n").allow_host("fd00::5")).await;
    let own = ["localhost", "LOCALHOST:1", "127.0.0.1:7070", "[::1]:7070", "ops.example.com", "[fd00::5]:80"];
    for host in own {
        assert_eq!(site.send("/", &[("host", host)], None).await.status(), StatusCode::OK, "{host}");
    }
    for host in
        ["example.com", "localhost.example.com", "127.0.0.1.example.com", "a@localhost", "10.0.0.5", ""]
    {
        for path in ["/", "/app.mjs", "/api/events"] {
            let status = site.send(path, &[("host", host)], None).await.status();
            assert_eq!(status, StatusCode::FORBIDDEN, "{host}{path}");
        }
    }
    assert_eq!(site.send("/", &[], None).await.status(), StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn a_page_of_another_origin_is_refused_also_with_the_token() {
    let site = Site::new(|it| with_changes(it).allow_host("ops.example.com")).await;
    let log_in =
        async |header| site.send("/api/login", &[LOCAL, BEARER, header], Some(json!({}))).await.status();
    for origin in ["http://localhost:7070", "https://ops.example.com"] {
        assert_eq!(log_in(("origin", origin)).await, StatusCode::NO_CONTENT, "{origin}");
    }
    for origin in ["http://localhost:7071", "https://ops.example.com:444", "http://example.com", "null", ""] {
        assert_eq!(log_in(("origin", origin)).await, StatusCode::FORBIDDEN, "{origin}");
    }
    assert_eq!(log_in(("sec-fetch-site", "cross-site")).await, StatusCode::FORBIDDEN);
    let link = [LOCAL, ("sec-fetch-site", "cross-site"), ("sec-fetch-dest", "document")];
    assert_eq!(site.send("/", &link, None).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn viewing_needs_the_token_unless_the_console_is_public() {
    let (private, public) = (Site::new(|it| it).await, Site::new(Console::public).await);
    let router = Console::new(private.observer.clone()).into_router();
    let without_login = Site { router, store: private.store.clone(), observer: private.observer.clone() };
    for route in ["events", "frame", "look", "work-set", "items", "dead-letters", "item"] {
        let status = async |site: &Site, header| {
            let body = (route != "events").then(|| json!({}));
            site.send(&format!("/api/{route}"), &[LOCAL, header], body).await.status()
        };
        let (anonymous, wrong) = (("accept", "*/*"), ("x-console-token", "0123456789abcdeF"));
        assert_eq!(status(&private, anonymous).await, StatusCode::UNAUTHORIZED, "{route}");
        assert_eq!(status(&private, wrong).await, StatusCode::UNAUTHORIZED, "{route}");
        assert_eq!(status(&without_login, BEARER).await, StatusCode::FORBIDDEN, "{route}");
        assert_eq!(status(&private, BEARER).await, status(&public, anonymous).await, "{route}");
    }
    assert_eq!(public.send("/api/frame", &[LOCAL], Some(json!({}))).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn a_change_needs_the_permission_of_the_operator_and_the_token() {
    let drain = || Some(json!({ "action": "drain", "name": "a" }));
    let looking = Site::new(|it| it).await;
    let a = looking.node("a").await;
    assert_eq!(looking.send("/api/actions", &[LOCAL, BEARER], drain()).await.status(), StatusCode::FORBIDDEN);
    assert!(!a.health().drained);

    let site = Site::new(with_changes).await;
    let a = site.node("a").await;
    for wrong in
        [("cookie", TOKEN), ("authorization", "Bearer "), ("authorization", "Bearer 0123456789abcdeg")]
    {
        assert_eq!(
            site.send("/api/actions", &[LOCAL, wrong], drain()).await.status(),
            StatusCode::UNAUTHORIZED
        );
    }
    assert!(!a.health().drained);
    let of_proxy = ("authorization", "Basic b3BzOnB3");
    for right in [("x-console-token", TOKEN), ("authorization", "bearer 0123456789abcdef")] {
        let status = site.send("/api/login", &[LOCAL, right, of_proxy], Some(json!({}))).await.status();
        assert_eq!(status, StatusCode::NO_CONTENT, "{right:?}");
    }
    assert_eq!(site.post("/api/actions", drain().unwrap()).await["answer"], "done");
    assert!(a.health().drained);
}

#[tokio::test]
async fn payloads_headers_and_results_leave_only_if_the_operator_allows_it() {
    for (site, is_allowed) in
        [(Site::new(with_changes).await, false), (Site::new(Console::show_payloads).await, true)]
    {
        let a = site.node("a").await;
        let work = a.work_set::<String>("w").unwrap();
        assert!(work.add("done", &String::new()).await.unwrap().is_new());
        assert!(work.next(1).await.unwrap()[0].complete("secret result").await.unwrap().is_applied());
        work.add_all([Item::new("open", "secret payload".to_owned()).header("h", "secret header")])
            .await
            .unwrap();
        let registry = a.registry("r").unwrap();
        registry.publish("key", "secret value").await.unwrap();
        let mut page = site.open().await;
        page.until(|page| page.things["work-set"]["w"]["ready"] == 1).await;
        page.until(|page| page.things["registry"]["r"].is_object()).await;

        let mut all = page.things.to_string();
        for (id, state) in [("done", "done"), ("open", "ready")] {
            let listed = site.post("/api/items", json!({ "name": "w", "state": state })).await;
            assert_eq!(listed["items"][0]["id"], id);
            all += &format!("{listed}{}", site.post("/api/item", json!({ "name": "w", "id": id })).await);
        }
        for secret in ["secret result", "secret payload", "secret header", "secret value"] {
            assert_eq!(all.contains(secret), is_allowed, "{secret}: {all}");
        }
    }
}

#[tokio::test]
async fn without_a_browser_only_nodes_and_elections_are_watched() {
    let site = Site::new(|it| it).await;
    let a = site.node("a").await;
    let mut first = site.open().await;
    first.until_live("lock").await;
    first.until_live("election").await;
    drop(first);
    // Longer than the console waits for a browser that reloads.
    tokio::time::sleep(Duration::from_secs(6)).await;
    site.after_reads(10).await;

    let (_leading, _held) =
        (a.election("e").unwrap().campaign().await, a.mutex("l").unwrap().acquire().await);
    site.after_reads(30).await;
    let mut page = site.open().await;
    page.until(|page| !page.last.is_null()).await;
    assert!(page.is("lock", "unwatched") && page.things["lock"].is_null(), "{}", page.last);
    assert!(page.saw("election", "verb", "got"));

    page.until(|page| page.things["lock"]["l"].is_object() && page.is("lock", "live")).await;
    assert!(page.saw("lock", "why", "unwatched") && !page.saw("lock", "verb", "got"));
}

#[tokio::test]
async fn many_browsers_share_one_session_and_its_reads() {
    let site = Site::new(|it| it).await;
    let a = site.node("a").await;
    let mut pages = Vec::new();
    for _ in 0..200 {
        pages.push(site.open().await);
    }
    let before = site.store.stats();
    let _held = a.mutex("l").unwrap().acquire().await.unwrap();
    pages[0].until(|page| page.things["lock"]["l"].is_object()).await;
    let read = site.store.stats().since(before);
    assert!(read.lists < 200 && read.sessions_opened == 0, "{read:?}");
    for page in &mut pages {
        page.until(|page| page.things["lock"]["l"].is_object()).await;
    }
}

#[tokio::test]
async fn what_changes_while_the_store_is_away_shows_behind_a_gap() {
    let site = Site::new(|it| it).await;
    let (a, mut page) = (site.node("a").await, site.open().await);
    page.until(|page| page.things["node"]["a"].is_object()).await;
    site.store.faults().cut("console");
    page.until(|page| page.is("node", "away")).await;
    a.shutdown(Duration::ZERO).await.unwrap();
    assert!(page.things["node"]["a"].is_object());

    page.events.clear();
    site.store.faults().heal("console");
    page.until(|page| page.saw("node", "verb", "ended")).await;
    assert!(page.things["node"]["a"].is_null() && page.saw("node", "why", "away"));
}

#[tokio::test]
async fn a_token_that_javascript_would_round_is_a_string() {
    let site = Site::new(|it| it).await;
    site.node("raiser").await.raise_token_base(1 << 60).await.unwrap();
    let (a, observer) =
        (site.node("a").await, builder(&site.store, "late").observer().connect().await.unwrap());
    let site = Site { router: Console::new(observer).public().into_router(), ..site };
    let held = a.mutex("l").unwrap().acquire().await.unwrap();
    let mut page = site.open().await;
    page.until(|page| page.things["lock"]["l"].is_object()).await;
    assert_eq!(page.things["lock"]["l"]["holders"][0]["token"], held.token().as_u64().to_string());
}

#[tokio::test]
async fn items_are_paged_and_changed_through_an_observer() {
    let site = Site::new(with_changes).await;
    let a = site.node("a").await;
    let work = a.work_set::<u32>("w").unwrap();
    work.add_all((0..230).map(|number| Item::new(format!("{number:03}"), number))).await.unwrap();
    let page = site.post("/api/items", json!({ "name": "w", "state": "ready", "after": "010" })).await;
    assert_eq!((&page["items"][0]["id"], &page["next"]), (&json!("011"), &json!("035")));
    while !work.stats().await.unwrap().is_drained() {
        for claim in work.claim(100).await.unwrap() {
            assert!(claim.bury("bad").await.unwrap().is_applied());
        }
    }

    let act = async |action: Value| site.post("/api/actions", action).await;
    let redrive = json!({ "action": "redrive", "name": "w", "id": "007" });
    assert_eq!(act(redrive.clone()).await["answer"], "done");
    assert_eq!(act(redrive).await["answer"], "refused");
    let found = site.post("/api/dead-letters", json!({ "name": "w", "filter": { "text": "BAD" } })).await;
    assert_eq!((&found["matching"], &found["items"][0]["history"][0]["node"]), (&json!(229), &json!("a")));
    let delete = |filter: Value| json!({ "action": "delete-dead-letters", "name": "w", "filter": filter });
    let misspelt = site.send("/api/actions", &[LOCAL, BEARER], Some(delete(json!({ "id": "008" })))).await;
    assert_eq!(misspelt.status(), StatusCode::UNPROCESSABLE_ENTITY);
    assert_eq!(act(delete(json!({ "ids": ["007", "008"] }))).await["detail"], "deleted: 1");
    assert_eq!(act(json!({ "action": "redrive-all", "name": "w" })).await["detail"], "redriven: 228");
    assert_eq!(act(json!({ "action": "cancel", "name": "w", "id": "007" })).await["answer"], "done");
    assert_eq!(work.get("007").await.unwrap().unwrap().status(), Status::Cancelled);
    assert_eq!(
        act(json!({ "action": "cancel", "name": "misspelt", "id": "007" })).await["answer"],
        "refused"
    );
    assert_eq!(site.observer.inspect().backlog("misspelt").await.unwrap().found, None);
}

#[tokio::test]
async fn a_page_that_polls_gets_each_thing_once_and_all_of_them_after_a_lost_answer() {
    let site = Site::new(|it| it).await;
    let _a = site.node("a").await;
    site.open().await.until(|page| page.things["node"]["a"].is_object()).await;
    let poll = async |browser: &Value| site.post("/api/frame", json!({ "browser": browser })).await;
    let has_node = |message: &Value| message["frame"]["things"].to_string().contains(r#"["node","a""#);
    let first = poll(&Value::Null).await;
    let second = poll(&first["browser"]).await;
    assert!(has_node(&first) && !has_node(&second) && second["browser"] == first["browser"], "{second}");
    assert!(has_node(&poll(&Value::Null).await) && has_node(&poll(&json!(7_777)).await));
}

#[tokio::test]
async fn a_shutdown_of_the_coordinator_ends_the_streams() {
    let site = Site::new(|it| it).await;
    let mut page = site.open().await;
    page.until_live("node").await;
    site.observer.shutdown(Duration::ZERO).await.unwrap();
    tokio::time::timeout(PATIENCE, page.stream.count()).await.in_time();
}

#[tokio::test]
async fn a_console_that_is_dropped_closes_its_session() {
    let Site { store, observer, router } = Site::new(|it| it).await;
    drop((observer, router));
    let closed = async {
        while store.stats().sessions_ended == 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(PATIENCE, closed).await.in_time();
}
