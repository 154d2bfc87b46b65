use std::sync::Arc;
use std::time::Duration;

use ha_core::memory::MemoryBackend;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{
    Backend, Collection, Key, Name, Naming, Page, Session, SessionRequest, Txn, WatchEvent, WatchTarget,
};
use ha_core::{Effect, ErrorKind};

use super::{CommitFault, Fault, FaultInjector, Faults};
use crate::fixtures::abandon_after;

/// The ttl of all sessions. No test waits for it.
const TTL: Duration = Duration::from_secs(60);

/// The timeout of a blocked request.
const TIMEOUT: Duration = Duration::from_millis(200);

/// The delay of a late request.
const LATE: Duration = Duration::from_millis(300);

/// The timeout for an event that must happen.
const LONG: Duration = Duration::from_secs(30);

/// A session behind the injector, and a `judge` that reaches the store directly.
struct Fixture {
    injector: FaultInjector,
    session: Arc<dyn Session>,
    judge: Arc<dyn Session>,
}

fn node() -> Name {
    Name::parse("node").unwrap()
}

fn collection() -> Collection {
    Collection::parse(&["c"]).unwrap()
}

fn key(name: &str) -> Key {
    collection().key(Name::parse(name).unwrap())
}

fn own(name: &str) -> Txn {
    Txn::new().create_owned(key(name), "", Naming::Reusable)
}

impl Fixture {
    async fn new() -> Self {
        let (store, injector) = (MemoryBackend::new(), FaultInjector::new(TIMEOUT));
        let request = |name: &str| {
            let runtime = Arc::new(TokioRuntime::current().unwrap());
            SessionRequest::observer(node(), Name::parse(name).unwrap(), runtime).with_ttl(TTL)
        };
        let session =
            injector.lead(&node(), Arc::new(store.clone())).open_session(request("node")).await.unwrap();
        let judge = store.open_session(request("judge")).await.unwrap();
        Self { injector, session, judge }
    }

    async fn inject(&self, fault: Fault) {
        self.injector.inject(fault).await;
    }

    async fn script(&self, fault: CommitFault) {
        self.inject(Fault::Commits(node(), vec![fault])).await;
    }

    /// The names of the entries in the store.
    async fn names(&self) -> Vec<String> {
        let listing = self.judge.list(&collection(), Page::by_name(9)).await.unwrap();
        listing.entries().iter().map(|entry| entry.key().name().to_string()).collect()
    }

    async fn until(&self, names: &[&str]) {
        let wait = async {
            while self.names().await != names {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(LONG, wait).await.unwrap();
    }
}

#[tokio::test]
async fn a_lost_request_never_arrives_and_a_lost_reply_is_told_later() {
    let fixture = Fixture::new().await;
    fixture.script(CommitFault::LoseRequest).await;
    let error = fixture.session.commit(own("a")).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::NotApplied));
    assert!(fixture.names().await.is_empty() && fixture.session.doubts() == 0);
    fixture.script(CommitFault::LoseReply).await;
    assert!(fixture.session.commit(own("a")).await.unwrap().is_committed());
    assert_eq!((fixture.names().await, fixture.session.doubts()), (vec!["a".to_owned()], 1));
}

#[tokio::test]
async fn a_dropped_late_request_still_arrives_and_its_owned_entries_are_undone() {
    let fixture = Fixture::new().await;
    fixture.script(CommitFault::Delay(LATE)).await;
    assert!(
        abandon_after(
            2,
            fixture.session.commit(own("late").create_persistent(key("kept"), "", Naming::Reusable))
        )
        .await
        .is_none()
    );
    assert!(fixture.names().await.is_empty(), "the request arrived before its delay");
    fixture.until(&["kept"]).await;
    assert!(fixture.session.commit(own("next")).await.unwrap().is_committed());
    assert_eq!(fixture.names().await, ["kept", "next"]);
}

#[tokio::test]
async fn nothing_arrives_from_a_node_that_is_cut_off() {
    let fixture = Fixture::new().await;
    fixture.inject(Fault::Cut(node())).await;
    let error = fixture.session.commit(own("a")).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::NotApplied));
    assert_eq!(fixture.session.renew().await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(
        fixture.session.list(&collection(), Page::by_name(9)).await.unwrap_err().kind(),
        ErrorKind::Unavailable
    );
    assert_eq!(fixture.session.end(fixture.judge.id()).await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert!(fixture.names().await.is_empty());
    fixture.inject(Fault::Heal(node())).await;
    fixture.session.renew().await.unwrap();
    assert!(fixture.session.commit(own("a")).await.unwrap().is_committed());
}

#[tokio::test]
async fn a_close_that_is_cut_off_is_made_once_it_gets_through() {
    let fixture = Fixture::new().await;
    assert!(fixture.session.commit(own("a")).await.unwrap().is_committed());
    fixture.inject(Fault::Cut(node())).await;
    assert_eq!(fixture.session.close().await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert_eq!(fixture.names().await, ["a"]);
    fixture.inject(Fault::Heal(node())).await;
    fixture.until(&[]).await;
}

#[tokio::test]
async fn a_commit_without_an_answer_waits_and_is_undone_if_it_is_dropped() {
    let fixture = Fixture::new().await;
    fixture.inject(Fault::CutReplies(node())).await;
    let session = Arc::clone(&fixture.session);
    let waiting = tokio::spawn(async move { session.commit(own("waiting")).await });
    fixture.until(&["waiting"]).await;
    assert!(abandon_after(3, fixture.session.commit(own("dropped"))).await.is_none());
    fixture.until(&["waiting"]).await;
    assert!(!waiting.is_finished());
    fixture.inject(Fault::Heal(node())).await;
    assert!(waiting.await.unwrap().unwrap().is_committed());
}

#[tokio::test]
async fn a_watch_says_that_it_is_cut_off_and_shows_what_it_missed() {
    let fixture = Fixture::new().await;
    let mut watch = fixture.session.watch(WatchTarget::Collection(collection()));
    assert!(matches!(watch.next().await, Some(WatchEvent::Snapshot { .. })));
    for fault in [Fault::Cut(node()), Fault::CutReplies(node()), Fault::InterruptWatches(node())] {
        let is_break = matches!(fault, Fault::InterruptWatches(_));
        fixture.inject(fault).await;
        assert_eq!(watch.next().await, Some(WatchEvent::Interrupted));
        let name = format!("missed-{}", fixture.names().await.len());
        assert!(fixture.judge.commit(own(&name)).await.unwrap().is_committed());
        if !is_break {
            assert!(abandon_after(5, watch.next()).await.is_none(), "an event passed the cut link");
            fixture.inject(Fault::Heal(node())).await;
        }
        let Some(WatchEvent::Snapshot { entries, .. }) = watch.next().await else { panic!("no snapshot") };
        assert!(entries.iter().any(|entry| *entry.key() == key(&name)), "{name} is not in {entries:?}");
    }
    fixture.judge.end(fixture.session.id()).await.unwrap();
    while watch.next().await.is_some() {}
}

#[tokio::test]
async fn requests_and_replies_are_delayed_on_a_slow_link() {
    let fixture = Fixture::new().await;
    fixture.inject(Fault::Slow(node(), LATE)).await;
    let began = tokio::time::Instant::now();
    let session = Arc::clone(&fixture.session);
    let commit = tokio::spawn(async move { session.commit(own("a")).await });
    fixture.until(&["a"]).await;
    assert!(began.elapsed() >= LATE);
    assert!(commit.await.unwrap().unwrap().is_committed());
    assert!(began.elapsed() >= LATE * 2);
}

#[tokio::test]
async fn renewals_fail_without_effect_while_everything_else_works() {
    let fixture = Fixture::new().await;
    fixture.inject(Fault::FailRenewals(node())).await;
    assert_eq!(fixture.session.renew().await.unwrap_err().kind(), ErrorKind::Unavailable);
    assert!(fixture.session.commit(own("a")).await.unwrap().is_committed());
    fixture.inject(Fault::Heal(node())).await;
    fixture.session.renew().await.unwrap();
}
