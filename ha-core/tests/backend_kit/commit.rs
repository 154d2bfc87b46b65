//! The order of a commit's steps, on a store that answers from a script.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use ha_core::backend::{
    self, Attempt, CheckedSession, CommitProtocol, EndReason, SessionContext, SessionProtocol, lock,
};
use ha_core::runtime::{BoxFuture, Instant, Runtime};
use ha_core::spi::{
    Capabilities, Collection, Committed, Key, Lineage, Listing, Name, Naming, Outcome, Page, Renewal,
    Revision, Scope, Session, SessionId, Stamp, Txn, WatchStream, WatchTarget,
};
use ha_core::{Effect, Error, ErrorKind};
use tokio::sync::Notify;

/// What the store does with the next request.
#[derive(Debug)]
enum Does {
    /// Any step succeeds. `send` finds the commit applied, `find` finds its mark.
    Succeed,
    /// Any step fails.
    Fail(ErrorKind),
    Send(Attempt),
    FindNothing,
    /// The end of the session begins, and is not complete yet.
    BeginEnd,
    /// The request is held until the test releases it, and then succeeds.
    Hold,
}

/// A sleep takes no time, and moves the clock.
#[derive(Debug, Default)]
struct Clock(Mutex<Duration>);

impl Runtime for Clock {
    fn now(&self) -> Instant {
        Instant::from_start(*lock(&self.0))
    }

    fn wall_clock(&self) -> Duration {
        Duration::ZERO
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let ahead = deadline.saturating_since(self.now());
        *lock(&self.0) += ahead;
        Box::pin(async {})
    }

    #[expect(clippy::disallowed_methods, reason = "this is the runtime")]
    fn spawn(&self, _name: &'static str, task: BoxFuture<'static, ()>) {
        tokio::spawn(task);
    }

    fn random(&self) -> u64 {
        0
    }
}

#[derive(Debug)]
struct Scripted {
    context: SessionContext,
    capabilities: Capabilities,
    script: Mutex<VecDeque<Does>>,
    steps: Mutex<Vec<String>>,
    release: Notify,
}

struct Plan(Txn);

impl AsRef<Txn> for Plan {
    fn as_ref(&self) -> &Txn {
        &self.0
    }
}

impl Scripted {
    fn new(script: impl IntoIterator<Item = Does>) -> Arc<Self> {
        let (id, ttl) = (SessionId::parse("s").unwrap(), Some(Duration::from_secs(10)));
        Arc::new(Self {
            context: SessionContext::new(id, ttl, Arc::new(Clock::default())),
            capabilities: Capabilities::new("scripted", Scope::Threads),
            script: Mutex::new(script.into_iter().collect()),
            steps: Mutex::default(),
            release: Notify::new(),
        })
    }

    fn session(self: &Arc<Self>) -> CheckedSession<Self> {
        CheckedSession::new(Arc::clone(self))
    }

    fn steps(&self) -> String {
        lock(&self.steps).join(", ")
    }

    async fn step(&self, name: String) -> Result<Does, Error> {
        lock(&self.steps).push(name);
        let does = lock(&self.script).pop_front().unwrap_or(Does::Succeed);
        match does {
            Does::Fail(kind) => return Err(Error::new(kind, "test")),
            Does::Hold => self.release.notified().await,
            Does::BeginEnd => {
                self.context.end().begin(EndReason::Lost);
                return Err(unavailable());
            }
            _ => {}
        }
        Ok(does)
    }
}

impl SessionProtocol for Scripted {
    fn context(&self) -> &SessionContext {
        &self.context
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        Ok(Renewal::new(self.lineage()))
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        backend::commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, _: &Collection, _: Page) -> Result<Listing, Error> {
        self.step("list".into()).await?;
        Ok(Listing::new(Vec::new(), false, Revision::new(1), self.lineage()))
    }

    fn watch(self: &Arc<Self>, _: WatchTarget) -> WatchStream {
        backend::watch_channel(|_| ()).1
    }

    async fn end_other(self: &Arc<Self>, _: &SessionId) -> Result<(), Error> {
        Ok(())
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        Ok(())
    }
}

impl CommitProtocol for Scripted {
    type Plan = Plan;

    fn lineage(&self) -> Lineage {
        Lineage::new(1)
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Plan, Error> {
        Ok(Plan(txn))
    }

    async fn send(self: &Arc<Self>, _: &mut Plan, epoch: u64) -> Result<Attempt, Error> {
        Ok(match self.step(format!("send {epoch}")).await? {
            Does::Send(attempt) => attempt,
            _ => Attempt::Applied(Revision::new(7)),
        })
    }

    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        self.step(format!("fence {epoch}")).await.map(|_| epoch + 1)
    }

    async fn find(self: &Arc<Self>, _: &Plan, epoch: u64) -> Result<Option<Revision>, Error> {
        let does = self.step(format!("find {epoch}")).await?;
        Ok((!matches!(does, Does::FindNothing)).then_some(Revision::new(7)))
    }

    async fn read_back(self: &Arc<Self>, plan: &Plan, at: Revision) -> Result<Committed, Error> {
        if !plan.0.reads().is_empty() {
            self.step("read".into()).await?;
        }
        let stamps =
            plan.0.operations().iter().map(|it| Some(Stamp::new(it.key().clone(), at, at, Bytes::new())));
        Ok(Committed::new(at, stamps.collect(), Vec::new(), self.lineage()))
    }

    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        self.step(format!("undo {}", created.key().name())).await.map(drop)
    }
}

fn unavailable() -> Error {
    Error::new(ErrorKind::Unavailable, "test")
}

fn lost_reply() -> Does {
    Does::Send(Attempt::Unknown(unavailable()))
}

fn key(name: &str) -> Key {
    Collection::parse(&["c"]).unwrap().key(Name::parse(name).unwrap())
}

fn owning() -> Txn {
    Txn::new()
        .create_owned(key("owned"), "", Naming::Reusable)
        .read_back(key("a").collection().clone(), Page::oldest(1))
}

fn lasting() -> Txn {
    owning().create_persistent(key("lasting"), "", Naming::Reusable)
}

#[tokio::test]
async fn a_copy_is_fenced_off_before_it_is_looked_for_and_repeated_only_without_a_mark() {
    let store = Scripted::new([lost_reply(), Does::Succeed, Does::FindNothing, lost_reply()]);
    assert!(store.session().commit(owning()).await.unwrap().is_committed());
    assert_eq!(store.steps(), "send 0, fence 0, find 1, send 1, fence 1, find 2, read");
    assert_eq!(store.session().doubts(), 2);
}

#[tokio::test]
async fn a_commit_in_doubt_has_no_deadline() {
    let outage =
        || std::iter::repeat_with(|| Does::Fail(ErrorKind::Unavailable)).take(100).chain([Does::Succeed]);
    let store = Scripted::new([lost_reply()].into_iter().chain(outage()).chain(outage()).chain(outage()));
    assert!(store.session().commit(owning()).await.unwrap().is_committed());
    assert_eq!(store.steps().matches("send").count(), 1);
    assert!(store.context.now() > Instant::from_start(Duration::from_secs(60)));
}

#[tokio::test]
async fn a_commit_that_was_not_applied_is_given_up_at_the_deadline() {
    let store =
        Scripted::new(std::iter::repeat_with(|| Does::Send(Attempt::NotApplied(unavailable()))).take(100));
    let error = store.session().commit(lasting()).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::NotApplied));
    assert!(!store.steps().contains("fence") && store.steps().matches("send").count() > 5);
}

#[tokio::test]
async fn commits_in_doubt_share_one_fence() {
    let store = Scripted::new([lost_reply(), Does::Hold, lost_reply()]);
    let session = store.session();
    let release = async { store.release.notify_one() };
    let (first, second, ()) =
        tokio::join!(biased; session.commit(owning()), session.commit(owning()), release);
    assert!(first.unwrap().is_committed() && second.unwrap().is_committed());
    assert_eq!((store.steps().matches("fence").count(), store.steps().matches("find 1").count()), (1, 2));
}

#[tokio::test]
async fn a_commit_in_doubt_fails_only_once_the_end_of_its_session_is_complete() {
    for (txn, effect) in [(owning(), Effect::NotApplied), (lasting(), Effect::Unknown)] {
        let store = Scripted::new([lost_reply(), Does::BeginEnd]);
        let mut commit = pin!(backend::commit(&store, txn));
        assert!(commit.as_mut().now_or_never().is_none(), "its copy can still be applied");
        store.context.end().complete();
        let error = commit.await.unwrap_err();
        assert_eq!((error.kind(), error.effect()), (ErrorKind::SessionLost, effect));
    }
}

#[tokio::test]
async fn an_applied_commit_whose_answer_cannot_be_read_never_claims_that_nothing_was_done() {
    for (failure, txn) in [(Does::BeginEnd, lasting()), (Does::Fail(ErrorKind::Corrupt), owning())] {
        let store = Scripted::new([Does::Succeed, failure]);
        assert_eq!(store.session().commit(txn).await.unwrap_err().effect(), Effect::Unknown);
    }
}

#[tokio::test]
async fn a_commit_without_reads_that_was_found_is_reported_although_its_session_ended() {
    let store = Scripted::new([lost_reply(), Does::Succeed, Does::Hold]);
    let mut commit = pin!(backend::commit(&store, Txn::new().create(key("a"), "")));
    assert!(commit.as_mut().now_or_never().is_none());
    store.context.end().set(EndReason::Closed);
    store.release.notify_one();
    assert!(commit.await.unwrap().is_committed());
}

#[tokio::test]
async fn a_dropped_commit_is_finished_and_loses_only_what_its_session_owns() {
    let store = Scripted::new([Does::Hold, Does::Succeed, Does::Fail(ErrorKind::Unavailable)]);
    assert!(store.session().commit(lasting()).now_or_never().is_none());
    store.release.notify_one();
    while Arc::strong_count(&store) > 1 {
        tokio::task::yield_now().await;
    }
    assert_eq!(store.steps(), "send 0, read, undo owned, undo owned");
}

#[tokio::test]
async fn a_commit_of_an_earlier_history_is_not_sent() {
    let store = Scripted::new([]);
    let error = store.session().commit(owning().asked_in(Lineage::new(0))).await.unwrap_err();
    assert_eq!((error.kind(), store.steps().as_str()), (ErrorKind::Recovering, ""));
}

#[tokio::test]
async fn a_listing_fails_if_its_session_ended_meanwhile() {
    let store = Scripted::new([Does::Hold]);
    let (session, key) = (store.session(), key("a"));
    let mut listing = session.list(key.collection(), Page::by_name(1));
    assert!(listing.as_mut().now_or_never().is_none());
    store.context.end().set(EndReason::Lost);
    store.release.notify_one();
    assert_eq!(listing.await.unwrap_err().kind(), ErrorKind::SessionLost);
}
