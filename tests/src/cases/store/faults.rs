//! Writes of a service when requests or replies are lost or late, calls are dropped, or the store
//! rolls back.

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::{Session, SessionId, Txn};
use ha_core::store::{Documents, Entries, Written};
use ha_core::{Coordinator, Effect, Error, ErrorKind};
use tokio::task::JoinSet;

use super::{entries, key};
use crate::cases::common::{
    COMMITS, CUT, CUT_REPLIES, ENDS_SESSIONS, REAL_THREADS, RECONCILIATION, YIELDS, script_commits,
};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, abandon_after, holder_session, name, poll_once, polls_of};
use crate::timed_out;
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "store_doubt";
    a_creation_whose_reply_is_lost_is_no_conflict { guarantee: "G102", needs: [COMMITS] }
    a_put_whose_reply_is_lost_writes_once { guarantee: "G102", needs: [COMMITS] }
    a_lost_request_is_applied_once_or_reported_as_not_applied { guarantee: "G102", needs: [COMMITS] }
    changes_of_a_document_are_never_lost { guarantee: "G102", needs: [COMMITS] }
    a_write_that_outlives_its_session_says_what_is_known {
        guarantee: "G102", needs: [CUT_REPLIES, ENDS_SESSIONS]
    }
    a_late_write_of_an_ended_session_changes_nothing { guarantee: "G102", needs: [COMMITS, ENDS_SESSIONS] }
    a_write_goes_on_with_the_next_session { guarantee: "G102", needs: [ENDS_SESSIONS] }
    a_read_that_outlives_its_session_says_to_try_again { guarantee: "G102", needs: [CUT] }
    a_write_dropped_at_any_point_is_applied_whole_or_not_at_all { guarantee: "G103", needs: [YIELDS] }
    a_dropped_write_whose_reply_is_lost_blocks_nobody { guarantee: "G103", needs: [COMMITS] }
    a_shutdown_waits_for_a_write_under_way { guarantee: "G103", needs: [COMMITS] }
    a_blocked_runtime_does_not_hold_up_a_write { guarantee: "G103", needs: [COMMITS, REAL_THREADS] }
    the_hold_refuses_only_what_is_marked_as_granting { guarantee: "G106", needs: [RECONCILIATION] }
    a_forgotten_write_satisfies_no_stamp { guarantee: "G106", needs: [RECONCILIATION] }
}

/// Repeats a call until it has an outcome. `Unavailable` means that nothing was applied, so a retry
/// is safe.
async fn decided<T>(cx: &Context, mut write: impl AsyncFnMut() -> Result<T, Error>) -> T {
    for _ in 0..1_000 {
        match write().await {
            Ok(written) => return written,
            Err(error) => assert_not_applied(&error),
        }
        tokio::time::sleep(cx.ttl() / 50).await;
    }
    timed_out("the backend stays unavailable");
}

fn assert_not_applied(error: &Error) {
    let expected = (ErrorKind::Unavailable, Effect::NotApplied);
    assert_eq!((error.kind(), error.effect()), expected, "{error}");
}

/// Raises the counter `n` by one.
async fn raise(cx: &Context, counters: &Documents<u32>) {
    while let Err(error) = counters.modify("n", |n| n.unwrap_or(0) + 1).await {
        assert_not_applied(&error);
        tokio::time::sleep(cx.ttl() / 50).await;
    }
}

/// The session of `node`.
async fn session_of(node: &Coordinator, judge: &dyn Session) -> SessionId {
    let guard = node.mutex("session").unwrap().acquire().await.unwrap();
    let session = holder_session(judge, "session").await;
    guard.release().await.unwrap();
    session
}

async fn a_creation_whose_reply_is_lost_is_no_conflict(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let all = entries(&node);
    for _ in 0..5 {
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        let stamp = decided(&cx, || all.create("a", "1")).await.done().unwrap();
        assert_eq!(
            *judge.read(&key("a")).await.unwrap().stamp(),
            stamp,
            "the commit must return the stored stamp"
        );
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        let stamp = decided(&cx, || all.update(&stamp, "2")).await.done().unwrap();
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        assert_eq!(decided(&cx, || all.delete(&stamp)).await, Written::Done(()));
        assert_eq!(judge.read(&key("a")).await, None);
    }
}

async fn a_put_whose_reply_is_lost_writes_once(cx: Context) {
    let node = cx.node("node").await;
    let judge = cx.session().await;
    let all = entries(&node);
    script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
    decided(&cx, || all.put("a", "1")).await;
    let first = judge.read(&key("a")).await.unwrap();
    assert_eq!(first.stamp().modified(), first.stamp().created(), "a second round must not write again");
    script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
    decided(&cx, || all.put("a", "2")).await;
    assert_eq!(judge.read(&key("a")).await.unwrap().value(), "2");
}

async fn a_lost_request_is_applied_once_or_reported_as_not_applied(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    script_commits(&cx, "node", &[CommitFault::LoseRequest]).await;
    let stamp = match entries(&node).create("a", "1").await {
        Ok(written) => Some(written.done().unwrap()),
        Err(error) => {
            assert_not_applied(&error);
            None
        }
    };
    tokio::time::sleep(cx.ttl() / 4).await;
    assert_eq!(judge.read(&key("a")).await.map(|entry| entry.stamp().clone()), stamp);
}

async fn changes_of_a_document_are_never_lost(cx: Context) {
    const NODES: u32 = 3;
    const CHANGES: u32 = 6;
    let cx = Arc::new(cx);
    let mut tasks = JoinSet::new();
    for at in 0..NODES {
        let node = format!("n{at}");
        let pattern = [CommitFault::LoseReply, CommitFault::Pass, CommitFault::LoseRequest];
        let coordinator = cx.node(&node).await;
        cx.inject(Fault::Commits(name(&node), pattern.repeat(40))).await;
        let (cx, counters) = (Arc::clone(&cx), coordinator.store().documents::<u32>("c").unwrap());
        tasks.spawn(async move {
            let _coordinator = coordinator;
            for _ in 0..CHANGES {
                raise(&cx, &counters).await;
            }
        });
    }
    tasks.join_all().await;
    let judge = cx.session().await;
    assert_eq!(judge.read(&key("n")).await.unwrap().value(), &(NODES * CHANGES).to_string());
}

async fn a_write_that_outlives_its_session_says_what_is_known(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let (all, session) = (entries(&node), session_of(&node, &*judge).await);
    cx.inject(Fault::CutReplies(name("node"))).await;
    let (write, again) = (all.clone(), all.clone());
    let writing = tokio::spawn(async move { write.create("a", "1").await });
    cx.until("the write is applied", 10, async || judge.read(&key("a")).await.is_some()).await;
    assert!(!writing.is_finished(), "the write must wait for its reply");
    judge.end(&session).await.unwrap();
    tokio::time::sleep(cx.ttl()).await;
    cx.inject(Fault::Heal(name("node"))).await;
    // A backend that can still find out reports success. Any other reports an unknown effect.
    match cx.within("the call returns", 20, writing).await.unwrap() {
        Ok(written) => assert!(written.is_done()),
        Err(error) => {
            let expected = (ErrorKind::SessionLost, Effect::Unknown);
            assert_eq!((error.kind(), error.effect()), expected, "{error}");
        }
    }
    // After an unknown effect, the guide tells the caller to read again.
    let found = decided(&cx, || again.get("a")).await.unwrap();
    assert_eq!(found.value(), "1");
}

async fn a_late_write_of_an_ended_session_changes_nothing(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let (all, session) = (entries(&node), session_of(&node, &*judge).await);
    let delay = cx.ttl();
    script_commits(&cx, "node", &[CommitFault::Delay(delay)]).await;
    let writing = tokio::spawn(async move { all.create("late", "").await });
    tokio::time::sleep(delay / 4).await;
    judge.end(&session).await.unwrap();
    let before = judge.read(&key("late")).await;
    let answer = cx.within("the call returns", 20, writing).await.unwrap();
    tokio::time::sleep(delay * 2).await;
    assert_eq!(judge.read(&key("late")).await, before, "an ended session must not write");
    if before.is_none() {
        refused(answer, ErrorKind::SessionLost);
    }
}

async fn a_write_goes_on_with_the_next_session(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let all = entries(&node);
    let stamp = all.create("a", "1").await.unwrap().done().unwrap();
    judge.end(&session_of(&node, &*judge).await).await.unwrap();
    let mut errors = Vec::new();
    let updated = loop {
        match all.update(&stamp, "2").await {
            Ok(written) => break written.done().expect("a failed update must not be applied"),
            Err(error) => {
                // The end of a session can close its connection before the reply is sent. The node
                // then cannot know the effect.
                if error.kind() != ErrorKind::SessionLost {
                    assert_not_applied(&error);
                }
                errors.push(error);
                assert!(errors.len() < 1_000, "{errors:?}");
                tokio::time::sleep(cx.ttl() / 50).await;
            }
        }
    };
    assert_eq!(*judge.read(&key("a")).await.unwrap().stamp(), updated, "stamps must outlive the session");
}

async fn a_read_that_outlives_its_session_says_to_try_again(cx: Context) {
    let node = cx.mortal_node("node").await;
    let (all, guard) = (entries(&node), node.mutex("witness").unwrap().acquire().await.unwrap());
    cx.inject(Fault::Cut(name("node"))).await;
    let reading = async {
        while let Err(error) = all.get("a").await {
            assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
            tokio::time::sleep(cx.ttl() / 50).await;
        }
    };
    let outage = async {
        cx.assert_within("the loss is reported", 20, guard.lost()).await;
        tokio::time::sleep(cx.ttl() / 2).await;
        cx.inject(Fault::Heal(name("node"))).await;
    };
    cx.within("the next session answers", 30, async { tokio::join!(reading, outage) }).await;
}

async fn a_write_dropped_at_any_point_is_applied_whole_or_not_at_all(cx: Context) {
    const POLLS: usize = 24;
    cx.inject(Fault::YieldAlways(name("node"))).await;
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (all, theirs) = (entries(&node), entries(&other));
    let mut answered = 0;
    for polls in 0..POLLS {
        let pair = ["a", "b"].map(|side| format!("{side}{polls}"));
        let txn = pair.iter().fold(Txn::new(), |txn, side| txn.create(all.key(side).unwrap(), "node"));
        let answer = abandon_after(polls_of(polls, POLLS), node.store().commit(txn)).await;
        answered += usize::from(answer.is_some());
        // A commit that has begun finishes by itself. The next reader finds both entries or
        // neither, and can write.
        let mut seen = both(&theirs, &pair).await;
        cx.until("the entries stop changing", 20, async || {
            tokio::time::sleep(Duration::from_millis(5)).await;
            let before = std::mem::replace(&mut seen, both(&theirs, &pair).await);
            before == seen
        })
        .await;
        assert_eq!(seen[0], seen[1], "after {polls} polls");
        assert!(seen[0] || answer.is_none(), "an answered commit must be stored");
        assert!(theirs.create(&format!("next{polls}"), "").await.unwrap().is_done());
    }
    assert!((1..POLLS).contains(&answered), "{answered} of {POLLS} commits finished before the drop");
}

async fn both(all: &Entries, pair: &[String; 2]) -> [bool; 2] {
    let found = [all.get(&pair[0]).await.unwrap(), all.get(&pair[1]).await.unwrap()];
    found.map(|entry| entry.is_some())
}

async fn a_dropped_write_whose_reply_is_lost_blocks_nobody(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (all, theirs) = (entries(&node), entries(&other));
    for polls in 0..8 {
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        drop(abandon_after(polls, all.create("a", "node")).await);
        // The dropped write may still arrive. The other node deletes any entry that it finds, and
        // tries again.
        cx.until("the other node has written", 20, async || {
            if let Some(entry) = theirs.get("a").await.unwrap() {
                drop(theirs.delete(entry.stamp()).await.unwrap());
            }
            theirs.create("a", "other").await.unwrap().is_done()
        })
        .await;
        let entry = cx.within("the read returns", 20, theirs.get("a")).await.unwrap().unwrap();
        assert_eq!(
            (&entry.value()[..], theirs.delete(entry.stamp()).await.unwrap().is_done()),
            (&b"other"[..], true)
        );
        script_commits(&cx, "node", &[]).await;
    }
    assert!(decided(&cx, || all.create("last", "")).await.is_done(), "later writes must succeed");
}

async fn a_shutdown_waits_for_a_write_under_way(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let all = entries(&node);
    script_commits(&cx, "node", &[CommitFault::Delay(cx.ttl())]).await;
    let writing = tokio::spawn(async move { all.create("a", "1").await });
    tokio::time::sleep(cx.ttl() / 4).await;
    cx.within("the shutdown returns", 20, node.shutdown(Duration::from_secs(60))).await.unwrap();
    match cx.within("the call returns", 10, writing).await.unwrap() {
        Ok(written) => {
            assert!(written.is_done());
            assert_eq!(judge.read(&key("a")).await.unwrap().value(), "1");
        }
        // A backend may give the late request up as lost. Then it must not be applied.
        Err(error) => {
            assert_not_applied(&error);
            assert_eq!(judge.read(&key("a")).await, None);
        }
    }
}

async fn a_blocked_runtime_does_not_hold_up_a_write(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    script_commits(&cx, "node", &[CommitFault::Delay(cx.ttl() / 4)]).await;
    let mut writing = Box::pin(async { entries(&node).create("a", "1").await });
    assert!(poll_once(writing.as_mut()).await.is_none());
    // The future is not polled, and this thread is blocked. The commit must finish anyway.
    std::thread::sleep(cx.ttl() * 2);
    assert!(judge.read(&key("a")).await.is_some());
    assert!(cx.within("the call returns", 10, writing).await.unwrap().is_done());
}

async fn the_hold_refuses_only_what_is_marked_as_granting(cx: Context) {
    let node = cx.node("node").await;
    let all = entries(&node);
    let stamp = all.create("item", "ready").await.unwrap().done().unwrap();
    cx.inject(Fault::Record).await;
    cx.inject(Fault::Forget(cx.ttl() * 100)).await;
    let claim = Txn::new().update(stamp.clone(), "claimed").granting();
    let error = refused(node.store().commit(claim).await, ErrorKind::Recovering);
    assert_eq!((error.effect(), error.until().is_some()), (Effect::NotApplied, true));
    assert_eq!(all.get("item").await.unwrap().unwrap().value(), "ready");
    assert!(all.update(&stamp, "swept").await.unwrap().is_done());
    let stamp = all.create("other", "").await.unwrap().done().unwrap();
    assert!(all.delete(&stamp).await.unwrap().is_done());
    cx.until("the coordinator reports the hold", 20, async || node.health().recovering).await;
}

async fn a_forgotten_write_satisfies_no_stamp(cx: Context) {
    let node = cx.node("node").await;
    let all = entries(&node);
    let kept = all.create("a", "kept").await.unwrap().done().unwrap();
    cx.inject(Fault::Record).await;
    let forgotten = all.update(&kept, "forgotten").await.unwrap().done().unwrap();
    let gone = all.create("b", "").await.unwrap().done().unwrap();
    cx.inject(Fault::Forget(cx.ttl())).await;
    assert_eq!(all.update(&forgotten, "late").await.unwrap(), Written::Conflict);
    assert_eq!(all.delete(&gone).await.unwrap(), Written::Conflict);
    assert_eq!(all.get("a").await.unwrap().unwrap().value(), "kept");
    let newer = all.update(&kept, "new").await.unwrap().done().unwrap();
    assert!(newer.modified() > forgotten.modified(), "revisions must go on above the lost ones");
}
