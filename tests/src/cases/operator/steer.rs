//! Operator commands: hand over, let go, drain, pause, and end a dead node.

use std::time::Duration;

use ha_core::group::{Profile, Status};
use ha_core::inspect::Kind;
use ha_core::job::Schedule;
use ha_core::spi::Name;
use ha_core::steer::{Action, Answer};
use ha_core::{Coordinator, Error, ErrorKind, LossReason};

use crate::Fault;
use crate::cases::common::{COLLECTIONS, CUT, ENDS_SESSIONS, counted_node};
use crate::fixtures::{Context, Counting, name, session_of, stand};
use crate::verbs::refused;

crate::case::cases! {
    "steer";
    a_leader_hands_over_to_the_named_node_or_the_next_once_its_work_has_ended { guarantee: "G230" }
    holders_of_locks_and_slots_let_go_and_nothing_is_taken_by_force { guarantee: "G230" }
    a_caller_that_is_asked_to_let_go_before_it_has_woken_up_queues_again { guarantee: "G230" }
    a_wish_that_cannot_be_fulfilled_is_refused_and_writes_nothing { guarantee: "G231" }
    a_wish_is_visible_while_it_is_pending_and_is_not_obeyed_once_it_is_withdrawn {
        guarantee: "G231", needs: [CUT]
    }
    a_drain_is_done_when_the_node_has_given_up_all_its_work { guarantee: "G232", needs: [COLLECTIONS] }
    a_drained_node_gets_nothing_after_a_restart_until_it_is_undrained {
        guarantee: "G232", needs: [COLLECTIONS]
    }
    a_paused_work_set_takes_items_and_hands_none_out { guarantee: "G233" }
    what_a_dead_node_held_is_free_once_an_operator_ends_it { guarantee: "G234", needs: [ENDS_SESSIONS] }
    a_node_pays_one_watch_and_a_backend_that_can_do_less_says_so { guarantee: "G235" }
}

/// Fails unless the answer, as text, begins with `kind` and contains `words`.
#[track_caller]
fn assert_answer(answer: Result<Answer, Error>, kind: &str, words: &str) {
    let text = answer.unwrap().to_string();
    assert!(text.starts_with(kind) && text.contains(words), "{text}");
}

async fn pending_commands(node: &Coordinator) -> usize {
    node.inspect().commands().await.unwrap().found.len()
}

async fn a_leader_hands_over_to_the_named_node_or_the_next_once_its_work_has_ended(cx: Context) {
    let (a, b, c, operator) =
        (cx.node("a").await, cx.node("b").await, cx.node("c").await, cx.operator().await);
    let mut leading = a.election("e").unwrap().campaign().await.unwrap();
    let next = stand(&cx, &b, b.election("e").unwrap()).await;
    let named = stand(&cx, &c, c.election("e").unwrap()).await;
    let steering = operator.steer();
    for (to, mut successor) in [(Some("c"), named), (None, next)] {
        let holder = async {
            assert_eq!(leading.lost().await, LossReason::Transferred);
            cx.not_within("the successor while the work goes on", cx.ttl() / 4, &mut successor).await;
            assert!(leading.valid_until().is_none() && leading.reserved_until().is_some());
            drop(leading);
        };
        assert_eq!(tokio::join!(steering.hand_over("e", to), holder).0.unwrap(), Answer::Done);
        leading = successor.await.unwrap();
    }
    assert_eq!(pending_commands(&a).await, 0);
}

async fn holders_of_locks_and_slots_let_go_and_nothing_is_taken_by_force(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (steering, lock) = (b.steer(), a.rw_lock("l").unwrap());
    let (asked, other) = (lock.read().await.unwrap(), lock.read().await.unwrap());
    assert_answer(
        b.steer().timeout(cx.ttl() * 2).let_go(Kind::Lock, "l", asked.token()).await,
        "unknown",
        "not let go",
    );
    assert_eq!(asked.lost().await, LossReason::Requested);
    assert!(other.is_valid());
    other.release().await.unwrap();
    assert!(b.rw_lock("l").unwrap().try_write().await.unwrap().is_none(), "unsafe: a reader still works");

    let writer = a.rw_lock("w").unwrap().write().await.unwrap();
    let command = steering.let_go(Kind::Lock, "w", writer.token());
    let stubborn = async move {
        writer.lost().await;
        refused(writer.downgrade().await, ErrorKind::SessionLost)
    };
    assert_eq!(tokio::join!(command, stubborn).0.unwrap(), Answer::Done);

    let slot = a.slots("s", 1).unwrap().acquire().await.unwrap();
    let command = steering.let_go(Kind::Slots, "s", slot.token());
    let (answer, reason) = tokio::join!(command, async move { slot.lost().await });
    assert_eq!((answer.unwrap(), reason), (Answer::Done, LossReason::Requested));
}

async fn a_caller_that_is_asked_to_let_go_before_it_has_woken_up_queues_again(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (first, mutex) = (b.mutex("m").unwrap().acquire().await.unwrap(), a.mutex("m").unwrap());
    let mut call = Box::pin(mutex.acquire());
    cx.not_within("an acquire of the held lock", cx.ttl() / 4, &mut call).await;
    first.release().await.unwrap();
    let inspect = async || b.inspect().lock("m").await.unwrap().found;
    cx.until("the caller has its turn", 20, async || inspect().await.is_some()).await;
    let token = inspect().await.unwrap().holders[0].holder.token;
    assert_answer(
        b.steer().timeout(cx.ttl() * 2).let_go(Kind::Lock, "m", token).await,
        "unknown",
        "not let go",
    );
    assert!(cx.within("the caller is served again", 10, call).await.unwrap().token() > token);
}

async fn a_wish_that_cannot_be_fulfilled_is_refused_and_writes_nothing(cx: Context) {
    let a = cx.node("a").await;
    let (b, counts) = counted_node(&cx, "b").await;
    let earlier = a.election("e").unwrap().campaign().await.unwrap().token();
    let leading = a.election("e").unwrap().campaign().await.unwrap();
    let (steering, before) = (b.steer(), counts.commits());
    assert_answer(steering.hand_over("e", Some("b")).await, "refused", "\"b\" is not a candidate");
    assert_answer(steering.hand_over("e", None).await, "refused", "no other node");
    assert_answer(steering.hand_over("x", None).await, "refused", "not there");
    assert_answer(steering.let_go(Kind::Election, "e", earlier).await, "refused", "no holder");
    assert_answer(steering.drain("x").await, "refused", "not there");
    assert_answer(steering.undrain("x").await, "refused", "not there");
    assert_answer(steering.pause("x").await, "refused", "not there");
    assert_answer(steering.end_dead_node("x", "0").await, "refused", "not there");
    assert_answer(steering.end_dead_node("b", "0").await, "refused", "is this process");
    assert_answer(steering.end_dead_node("a", "earlier").await, "refused", "another session");
    assert_eq!((counts.commits(), leading.is_valid()), (before, true));
}

async fn a_wish_is_visible_while_it_is_pending_and_is_not_obeyed_once_it_is_withdrawn(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let guard = a.mutex("m").unwrap().acquire().await.unwrap();
    let (steering, token) = (b.steer(), guard.token());
    cx.inject(Fault::Cut(name("a"))).await;
    let call = tokio::spawn(async move { steering.let_go(Kind::Lock, "m", token).await });
    cx.until("the command is pending", 20, async || pending_commands(&b).await == 1).await;
    let command = b.inspect().lock("m").await.unwrap().wishes.remove(0);
    assert_eq!((command.action, command.by.as_str(), command.of.as_deref()), (Action::LetGo, "b", Some("a")));
    call.abort();
    cx.until("the command is withdrawn", 20, async || pending_commands(&b).await == 0).await;
    assert_answer(
        b.steer().timeout(Duration::ZERO).let_go(Kind::Lock, "m", token).await,
        "refused",
        "did not accept",
    );
    cx.inject(Fault::Heal(name("a"))).await;
    cx.not_within("the loss by a withdrawn command", cx.ttl(), guard.lost()).await;
}

async fn a_drain_is_done_when_the_node_has_given_up_all_its_work(cx: Context) {
    let (a, b) = (cx.node("box/a").await, cx.node("box-b").await);
    let leading = a.election("e").unwrap().campaign().await.unwrap();
    let slot = a.slots("s", 1).unwrap().acquire().await.unwrap();
    let _member = a.group("g").unwrap().join(Profile::new()).await.unwrap();
    let mut owner = a.partitions("p", 1).unwrap().join().await.unwrap();
    let owned = owner.next().await.unwrap();
    let mut successor = b.partitions("p", 1).unwrap().join().await.unwrap();
    let work = a.work_set::<u8>("w").unwrap();
    assert!(work.add("begun", &1).await.unwrap().is_new());
    let claim = work.next(1).await.unwrap().remove(0);

    assert_answer(b.steer().timeout(Duration::ZERO).drain("box").await, "unknown", "it is stored");
    assert_eq!((leading.lost().await, slot.lost().await), (LossReason::Drained, LossReason::Drained));
    owned.revoked().await;
    drop((leading, slot, owned));
    let _moved = successor.next().await.unwrap();
    assert_answer(b.steer().timeout(cx.ttl() * 2).drain("box").await, "unknown", "work-set \"w\"");
    let machine = b.inspect().node("box").await.unwrap().found.unwrap();
    assert!(machine.holdings.iter().any(|it| it.node == "box/a" && it.kind == Kind::WorkSet));
    assert!(claim.complete(&()).await.unwrap().is_applied());
    assert_eq!(b.steer().drain("box").await.unwrap(), Answer::Done);

    assert_eq!((a.health().drained, b.health().drained), (true, false));
    assert!(b.inspect().node("box/a").await.unwrap().found.unwrap().drained);
    assert_eq!(b.group("g").unwrap().read().await.unwrap().get("box/a").unwrap().status, Status::Drained);
    assert!(a.mutex("m").unwrap().try_acquire().await.unwrap().is_some(), "a drain must not affect locks");
    assert_answer(b.steer().undrain("box/a").await, "refused", "a part of \"box\"");
}

async fn a_drained_node_gets_nothing_after_a_restart_until_it_is_undrained(cx: Context) {
    let (long, b) = ("n".repeat(Name::MAX_BYTES), cx.node("b").await);
    let first = cx.node(&long).await;
    assert!(b.work_set::<u8>("w").unwrap().add("item", &1).await.unwrap().is_new());
    assert_eq!(b.steer().drain(&long).await.unwrap(), Answer::Done);
    first.shutdown(Duration::ZERO).await.unwrap_or_default();

    let a = cx.node(&long).await;
    let (group, election) = (a.group("g").unwrap(), a.election("e").unwrap());
    let _member = group.join(Profile::new()).await.unwrap();
    assert_eq!(group.read().await.unwrap().available().count(), 0);
    assert!(a.slots("s", 1).unwrap().try_acquire().await.unwrap().is_none());
    assert!(a.work_set::<u8>("w").unwrap().claim(1).await.unwrap().is_empty());
    assert!(a.job("j", Schedule::every(cx.ttl()).unwrap()).unwrap().begin_if_due().await.unwrap().is_none());
    let mut campaign = Box::pin(election.campaign());
    cx.not_within("the campaign of a drained node", cx.ttl() / 2, &mut campaign).await;

    assert_eq!(b.steer().undrain(&long).await.unwrap(), Answer::Done);
    assert!(campaign.await.unwrap().is_valid());
    group.wait_until(|view| view.available().count() == 1).await.unwrap();
    assert_eq!(pending_commands(&b).await, 0);
}

async fn a_paused_work_set_takes_items_and_hands_none_out(cx: Context) {
    let (a, operator) = (cx.node("a").await, cx.operator().await);
    let (work, other) = (a.work_set::<u8>("w").unwrap(), a.work_set::<u8>("other").unwrap());
    assert!(work.add("begun", &1).await.unwrap().is_new());
    let begun = work.next(1).await.unwrap().remove(0);
    assert_eq!(operator.steer().pause("w").await.unwrap(), Answer::Done);
    assert!(operator.inspect().work_set("w").await.unwrap().found.unwrap().paused);
    assert!(begun.complete(&()).await.unwrap().is_applied());
    assert!(work.add("later", &2).await.unwrap().is_new());
    assert!(other.add("item", &3).await.unwrap().is_new());
    assert_eq!((work.claim(1).await.unwrap().len(), other.claim(1).await.unwrap().len()), (0, 1));

    let newcomer = cx.node("b").await;
    let work = newcomer.work_set::<u8>("w").unwrap();
    let mut waiting = Box::pin(work.next(1));
    cx.not_within("a claim of a paused work-set", cx.ttl() / 2, &mut waiting).await;
    assert_eq!(operator.steer().resume("w").await.unwrap(), Answer::Done);
    assert_eq!(waiting.await.unwrap()[0].id(), "later");
}

async fn what_a_dead_node_held_is_free_once_an_operator_ends_it(cx: Context) {
    let thread = cx.thread();
    let dead = cx.builder("dead").runtime(thread.runtime()).connect().await.unwrap();
    let _guard = dead.mutex("m").unwrap().acquire().await.unwrap();
    thread.stop();
    let (b, operator) = (cx.node("b").await, cx.operator().await);
    let session = session_of(&cx, "dead").await;
    assert_eq!(operator.steer().end_dead_node("dead", &session).await.unwrap(), Answer::Done);
    assert!(b.mutex("m").unwrap().try_acquire().await.unwrap().is_some());
}

async fn a_node_pays_one_watch_and_a_backend_that_can_do_less_says_so(cx: Context) {
    let (backend, counts) = Counting::with_less(cx.connect_as("a"), |able| {
        (able.lists_collections, able.ends_sessions) = (false, false)
    });
    let (a, b) = (cx.builder_on(backend, "a").connect().await.unwrap(), cx.node("b").await);
    let before = counts.others();
    assert_eq!(b.steer().even_if_absent().pause("w").await.unwrap(), Answer::Done);
    assert_eq!((cx.settled("the node is idle", || counts.others()).await, counts.watches()), (before, 1));

    refused(a.inspect().names(Kind::Lock).next().await, ErrorKind::Unsupported);
    assert_answer(
        a.steer().end_dead_node("b", &session_of(&cx, "b").await).await,
        "refused",
        "cannot end sessions",
    );
    assert_answer(a.steer().drain("b").await, "unknown", "cannot list collections");
    assert!(b.health().drained);
}
