//! Each commit is applied once or never, even if requests or replies are lost or its future is
//! dropped.

use std::sync::Arc;

use ha_core::spi::{Committed, Key, Naming, Outcome, Session, Stamp, Txn};
use ha_core::{Effect, ErrorKind};
use tokio::task::JoinSet;

use crate::cases::common::{COMMITS, CUT, CUT_REPLIES, ENDS_SESSIONS, YIELDS, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, abandon_after, name};
use crate::timed_out;
use crate::verbs::{Verbs, names, only_stamp};

crate::case::cases! {
    "exactly_once";
    a_lost_request_is_applied_once_or_reported_as_not_applied { guarantee: "G12", needs: [COMMITS] }
    a_creation_whose_reply_is_lost_is_no_conflict { guarantee: "G12", needs: [COMMITS] }
    an_update_whose_reply_is_lost_is_applied_once { guarantee: "G12", needs: [COMMITS] }
    a_deletion_whose_reply_is_lost_is_no_conflict { guarantee: "G12", needs: [COMMITS] }
    a_refusal_whose_reply_is_lost_is_still_one { guarantee: "G12", needs: [COMMITS] }
    a_counter_is_exact_under_lost_requests_and_replies { guarantee: "G12", needs: [COMMITS] }
    a_request_that_arrives_late_makes_no_ghost { guarantee: "G12", needs: [COMMITS] }
    a_late_request_of_an_ended_session_is_refused { guarantee: "G12", needs: [COMMITS, ENDS_SESSIONS] }
    a_late_request_of_a_closed_session_is_refused { guarantee: "G12", needs: [COMMITS] }
    a_commit_that_outlives_its_session_says_what_is_known {
        guarantee: "G12", needs: [CUT_REPLIES, ENDS_SESSIONS]
    }
    requests_of_a_node_that_is_cut_off_are_done_once { guarantee: "G12", needs: [CUT] }
    a_dropped_commit_leaves_no_ghost { guarantee: "G13", needs: [YIELDS] }
    a_dropped_commit_whose_reply_is_lost_leaves_no_ghost { guarantee: "G13", needs: [COMMITS] }
    a_dropped_commit_is_applied_whole_or_not_at_all { guarantee: "G13", needs: [YIELDS] }
    a_dropped_commit_blocks_no_later_one { guarantee: "G13", needs: [YIELDS] }
}

/// Commits until the backend returns an outcome. `Unavailable` means that nothing was applied, so a
/// retry is safe.
async fn decided(cx: &Context, session: &dyn Session, txn: &Txn) -> Outcome {
    for _ in 0..1_000 {
        match session.commit(txn.clone()).await {
            Ok(outcome) => return outcome,
            Err(error) => {
                let expected = (ErrorKind::Unavailable, Effect::NotApplied);
                assert_eq!((error.kind(), error.effect()), expected, "{error}");
            }
        }
        tokio::time::sleep(cx.ttl() / 50).await;
    }
    timed_out(format!("the backend stays unavailable for {txn:?}"));
}

async fn done(cx: &Context, session: &dyn Session, txn: Txn) -> Committed {
    match decided(cx, session, &txn).await {
        Outcome::Committed(committed) => committed,
        other => panic!("the backend took its own commit for a conflict: {other:?}"),
    }
}

fn owning(key: &Key) -> Txn {
    Txn::new().create_owned(key.clone(), "", Naming::Reusable)
}

async fn a_lost_request_is_applied_once_or_reported_as_not_applied(cx: Context) {
    let (session, reader) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "a");
    script_commits(&cx, "node", &[CommitFault::LoseRequest]).await;
    let stamp = match session.commit(owning(&key)).await {
        Ok(Outcome::Committed(committed)) => Some(only_stamp(committed)),
        Err(error) => {
            assert_eq!(
                (error.kind(), error.effect()),
                (ErrorKind::Unavailable, Effect::NotApplied),
                "{error}"
            );
            None
        }
        other => panic!("no other session wrote, but the answer is {other:?}"),
    };
    tokio::time::sleep(cx.ttl() / 4).await;
    assert_eq!(reader.read(&key).await.map(|entry| entry.stamp().clone()), stamp);
}

async fn a_creation_whose_reply_is_lost_is_no_conflict(cx: Context) {
    let (session, reader) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "leader");
    for _ in 0..5 {
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        let stamp = only_stamp(done(&cx, &*session, owning(&key).absent(key.clone())).await);
        assert_eq!(
            *reader.read(&key).await.unwrap().stamp(),
            stamp,
            "the commit must return the stored stamp"
        );
        session.apply(Txn::new().delete(stamp)).await;
    }
}

async fn an_update_whose_reply_is_lost_is_applied_once(cx: Context) {
    let (session, reader) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "a");
    let mut stamp = session.put(&key, "").await;
    for _ in 0..5 {
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        stamp = only_stamp(done(&cx, &*session, Txn::new().update(stamp, "new")).await);
        assert_eq!(
            *reader.read(&key).await.unwrap().stamp(),
            stamp,
            "the commit must return the stored stamp"
        );
    }
}

async fn a_deletion_whose_reply_is_lost_is_no_conflict(cx: Context) {
    let session = cx.session_of("node").await;
    let key = cx.key("c", "a");
    for _ in 0..5 {
        let stamp = session.own(&key, "").await;
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        done(&cx, &*session, Txn::new().delete(stamp)).await;
        assert!(session.read(&key).await.is_none());
    }
}

async fn a_refusal_whose_reply_is_lost_is_still_one(cx: Context) {
    let (session, other) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "leader");
    let stamp = other.own(&key, "").await;
    script_commits(&cx, "node", &[CommitFault::LoseReply, CommitFault::LoseRequest]).await;
    let outcome = decided(&cx, &*session, &owning(&key)).await;
    assert!(matches!(outcome, Outcome::Conflict(_)), "the other session was first: {outcome:?}");
    assert_eq!(*other.read(&key).await.unwrap().stamp(), stamp);
}

async fn a_counter_is_exact_under_lost_requests_and_replies(cx: Context) {
    let nodes = ["n0", "n1", "n2"];
    let cx = Arc::new(cx);
    let first = cx.session().await;
    let key = cx.key("c", "counter");
    first.put(&key, "0").await;
    let mut tasks = JoinSet::new();
    for node in nodes {
        let pattern = [CommitFault::LoseReply, CommitFault::Pass, CommitFault::LoseRequest];
        script_commits(&cx, node, &pattern.repeat(24)).await;
        let (cx, session, key) = (Arc::clone(&cx), cx.session_of(node).await, key.clone());
        tasks.spawn(async move {
            for _ in 0..12 {
                increment(&cx, &*session, &key).await;
            }
        });
    }
    tasks.join_all().await;
    assert_eq!(first.read(&key).await.unwrap().value(), "36");
}

async fn increment(cx: &Context, session: &dyn Session, key: &Key) {
    loop {
        let entry = session.read(key).await.unwrap();
        let value: u32 = std::str::from_utf8(entry.value()).unwrap().parse().unwrap();
        let txn = Txn::new().update(entry.stamp().clone(), (value + 1).to_string());
        if let Outcome::Committed(_) = decided(cx, session, &txn).await {
            return;
        }
    }
}

/// The request of a creation is delayed, and its caller gives up. The backend deletes what it may
/// have created, and no late copy creates the entry again.
async fn a_request_that_arrives_late_makes_no_ghost(cx: Context) {
    let (session, other) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "leader");
    let delay = cx.ttl();
    script_commits(&cx, "node", &[CommitFault::Delay(delay)]).await;
    drop(tokio::time::timeout(delay / 4, session.commit(owning(&key))).await);
    if let Some(entry) = other.read(&key).await {
        // The request was applied. The backend of the caller that gave up may be deleting the entry
        // too.
        drop(other.commit(Txn::new().delete(entry.stamp().clone())).await);
    }
    let mine = other.commit(owning(&key)).await.unwrap();
    if let Outcome::Committed(committed) = mine {
        other.apply(Txn::new().delete(only_stamp(committed))).await;
    }
    cx.until("the entry is gone", 4, async || other.read(&key).await.is_none()).await;
    tokio::time::sleep(delay * 2).await;
    assert!(other.read(&key).await.is_none(), "a late copy of the request created the entry");
}

async fn a_late_request_of_an_ended_session_is_refused(cx: Context) {
    let (session, other) = (cx.session_of("node").await, cx.session().await);
    let delay = cx.ttl();
    script_commits(&cx, "node", &[CommitFault::Delay(delay)]).await;
    let persistent = Txn::new().create_persistent(cx.key("c", "late"), "", Naming::Reusable);
    let id = session.id().clone();
    let late = tokio::spawn(async move { session.commit(persistent).await });
    tokio::time::sleep(delay / 4).await;
    other.end(&id).await.unwrap();
    let before = other.read(&cx.key("c", "late")).await;
    let error = late.await.unwrap();
    tokio::time::sleep(delay * 2).await;
    assert_eq!(other.read(&cx.key("c", "late")).await, before, "an ended session must not write");
    if before.is_none() {
        assert_eq!(error.unwrap_err().kind(), ErrorKind::SessionLost);
    }
}

async fn a_late_request_of_a_closed_session_is_refused(cx: Context) {
    let (session, other) = (cx.session_of("node").await, cx.session().await);
    let delay = cx.ttl();
    script_commits(&cx, "node", &[CommitFault::Delay(delay)]).await;
    let sent = tokio::time::Instant::now();
    let late = {
        let (session, txn) = (Arc::clone(&session), owning(&cx.key("c", "late")));
        tokio::spawn(async move { session.commit(txn).await })
    };
    tokio::time::sleep(delay / 4).await;
    if sent.elapsed() > delay * 2 / 5 {
        timed_out("the machine has paused, so the backend may have sent the commit again before the close");
    }
    session.close().await.unwrap();
    assert_eq!(other.all(&cx.collection("c")).await, []);
    let error = late.await.unwrap().expect_err("the commit must fail after the close");
    assert!(matches!(error.kind(), ErrorKind::SessionLost | ErrorKind::Closed), "{error}");
    tokio::time::sleep(delay).await;
    assert_eq!(other.all(&cx.collection("c")).await, [], "a closed session must not write");
}

async fn a_commit_that_outlives_its_session_says_what_is_known(cx: Context) {
    let other = cx.session().await;
    let (owned, kept) = (cx.key("c", "owned"), cx.key("c", "kept"));
    let persistent = Txn::new().create_persistent(kept.clone(), "", Naming::Reusable);
    for (node, txn) in [("n0", owning(&owned)), ("n1", persistent)] {
        let is_persistent = txn.writes_persistent();
        let session = cx.session_of(node).await;
        cx.inject(Fault::CutReplies(name(node))).await;
        let id = session.id().clone();
        let mut commit = tokio::spawn(async move { session.commit(txn).await });
        tokio::time::sleep(cx.ttl() / 4).await;
        other.end(&id).await.unwrap();
        // Some backends notice at once that the session has ended, others only after they
        // reconnect.
        let early = tokio::time::timeout(cx.ttl(), &mut commit).await;
        cx.inject(Fault::Heal(name(node))).await;
        let answer = match early {
            Ok(answer) => answer.unwrap(),
            Err(_) => cx.within("the call returns", 20, commit).await.unwrap(),
        };
        let applied = other.read(&kept).await.is_some();
        match answer {
            Ok(Outcome::Committed(_)) => {
                assert_eq!(applied, is_persistent, "the store must agree with the reported commit")
            }
            Err(error) => {
                assert_eq!(error.kind(), ErrorKind::SessionLost, "{error}");
                assert!(
                    !applied || error.effect() == Effect::Unknown,
                    "the commit was applied, but the error denies it"
                );
                assert!(
                    is_persistent || error.effect() == Effect::NotApplied,
                    "an owned entry cannot outlive its session: {error:?}"
                );
            }
            other => panic!("no other session wrote, but the answer is {other:?}"),
        }
        assert!(other.read(&owned).await.is_none());
    }
}

async fn requests_of_a_node_that_is_cut_off_are_done_once(cx: Context) {
    let (session, other) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "a");
    cx.inject(Fault::Cut(name("node"))).await;
    let commit = {
        let (session, txn) = (Arc::clone(&session), owning(&key));
        tokio::spawn(async move { session.commit(txn).await })
    };
    tokio::time::sleep(cx.ttl() / 2).await;
    assert!(other.read(&key).await.is_none(), "no request must pass the cut");
    cx.inject(Fault::Heal(name("node"))).await;
    let applied = match cx.within("the call returns", 20, commit).await.unwrap() {
        Ok(Outcome::Committed(committed)) => Some(only_stamp(committed)),
        Err(error) if error.kind() == ErrorKind::Unavailable => None,
        other => panic!("no other session wrote, but the answer is {other:?}"),
    };
    let stored = other.read(&key).await.map(|entry| entry.stamp().clone());
    assert_eq!(stored, applied);
    session.apply(Txn::new().held(stored.unwrap_or(session.put(&cx.key("c", "b"), "").await))).await;
}

/// Drops a commit after 0, 1, 2, … polls, until three commits have finished. Calls `check` after
/// each one, with the stamp if the commit has finished.
async fn dropped_everywhere(
    cx: &Context,
    mut txn: impl FnMut(usize) -> Txn,
    mut check: impl AsyncFnMut(usize, Option<Stamp>),
) {
    let session = cx.session_of("node").await;
    cx.inject(Fault::YieldAlways(name("node"))).await;
    let mut ended = 0;
    for polls in 0.. {
        let outcome = abandon_after(polls, session.commit(txn(polls))).await;
        // A commit can meet the entry of an earlier one, which was dropped and arrived late.
        let committed = outcome.and_then(|outcome| outcome.unwrap().committed());
        let stamp = committed.map(|committed| committed.stamps.into_iter().flatten().next().unwrap());
        ended += usize::from(stamp.is_some());
        check(polls, stamp).await;
        if ended == 3 {
            assert!(polls > 3, "the commit finished too soon to be dropped midway");
            return;
        }
    }
}

async fn a_dropped_commit_leaves_no_ghost(cx: Context) {
    let reader = cx.session().await;
    let key = |polls: usize| cx.key("c", &polls.to_string());
    dropped_everywhere(
        &cx,
        |polls| owning(&key(polls)),
        async |polls, stamp| {
            let Some(stamp) = stamp else {
                cx.until("the created entry is deleted", 4, async || {
                    reader.read(&key(polls)).await.is_none()
                })
                .await;
                return;
            };
            assert_eq!(*reader.read(&key(polls)).await.unwrap().stamp(), stamp);
        },
    )
    .await;
    tokio::time::sleep(cx.ttl() / 2).await;
    assert_eq!(reader.all(&cx.collection("c")).await.len(), 3, "only finished commits must remain");
}

async fn a_dropped_commit_whose_reply_is_lost_leaves_no_ghost(cx: Context) {
    let (session, reader) = (cx.session_of("node").await, cx.session().await);
    let key = cx.key("c", "a");
    for polls in 1..6 {
        script_commits(&cx, "node", &[CommitFault::LoseReply]).await;
        let ended = abandon_after(polls, session.commit(owning(&key))).await;
        if ended.is_none() {
            cx.until("the created entry is deleted", 4, async || reader.read(&key).await.is_none()).await;
        } else if let Some(entry) = reader.read(&key).await {
            reader.apply(Txn::new().delete(entry.stamp().clone())).await;
        }
    }
    // The last requests may still be in flight. The backend deletes their entries once they arrive.
    tokio::time::sleep(cx.ttl() / 2).await;
    cx.until("the created entries are deleted", 4, async || reader.read(&key).await.is_none()).await;
}

async fn a_dropped_commit_is_applied_whole_or_not_at_all(cx: Context) {
    let reader = cx.session().await;
    let pair = |polls: usize| [cx.key("c", &format!("{polls}-a")), cx.key("c", &format!("{polls}-b"))];
    let txn = |polls: usize| {
        let create = |txn: Txn, key: &Key| txn.create_persistent(key.clone(), "", Naming::Reusable);
        pair(polls).iter().fold(Txn::new(), create)
    };
    dropped_everywhere(&cx, txn, async |_, _| {}).await;
    tokio::time::sleep(cx.ttl() / 2).await;
    let entries = reader.all(&cx.collection("c")).await;
    for chunk in entries.chunks(2) {
        assert_eq!(chunk.len(), 2, "half a transaction in {:?}", names(&entries));
        assert_eq!(chunk[0].created(), chunk[1].created(), "two half transactions in {:?}", names(&entries));
    }
    assert!(entries.len() >= 6, "the three finished commits must be stored");
}

async fn a_dropped_commit_blocks_no_later_one(cx: Context) {
    let other = cx.session().await;
    let key = cx.key("c", "leader");
    let mut holder: Option<Stamp> = None;
    dropped_everywhere(
        &cx,
        |_| owning(&key),
        async |_, stamp| {
            if let Some(stamp) = stamp.or(holder.take()) {
                other.apply(Txn::new().delete(stamp)).await;
            }
            cx.until("another session creates the entry", 4, async || {
                match other.commit(owning(&key)).await.unwrap() {
                    Outcome::Committed(committed) => {
                        other.apply(Txn::new().delete(only_stamp(committed))).await;
                        true
                    }
                    _ => false,
                }
            })
            .await;
        },
    )
    .await;
}
