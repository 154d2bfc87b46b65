//! Members whose work fails, hangs or keeps restarting, and the problems that show it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::inspect::{Cause, Problem};
use ha_core::partition::{DrainPolicy, OwnedPartition, Ownership, Partition, Partitions};
use ha_core::spi::Collection;
use ha_core::{Coordinator, Token};

use super::{Member, NAME, partitions};
use crate::InTime;
use crate::cases::common::EXPIRE;
use crate::faults::Fault;
use crate::fixtures::{Context, HOUR, Ledger};
use crate::verbs::Verbs;

crate::case::cases! {
    "partitions_sick";
    a_member_on_which_all_work_fails_gives_way { guarantee: "G394" }
    work_that_fails_on_the_only_member_is_a_problem_until_it_is_removed { guarantee: "G394" }
    a_member_whose_processes_keep_failing_is_held_back_when_it_returns { guarantee: "G430" }
    a_partition_that_fails_everywhere_moves_no_other_and_blames_no_member { guarantee: "G431" }
    an_evicted_node_joins_again_while_its_work_hangs { guarantee: "G395" }
    work_that_outlives_its_session_bars_only_its_own_name { guarantee: "G395", needs: [EXPIRE] }
    a_revocation_that_never_ends_is_a_problem_and_holds_up_no_new_name { guarantee: "G395" }
    a_member_with_a_long_profile_gets_its_names_in_several_steps { guarantee: "G396" }
    restarts_enlarge_no_record_and_readers_see_each_token { guarantee: "G396" }
    work_learns_whether_its_name_was_removed { guarantee: "G397" }
    names_that_come_and_go_are_no_problem { guarantee: "G398" }
    a_set_below_its_minimum_says_so_and_is_critical { guarantee: "G398" }
}

const DRAIN: Duration = Duration::from_millis(100);

fn named(node: &Coordinator) -> Partitions {
    node.named_partitions(NAME).unwrap().drain(DRAIN, DrainPolicy::Wait)
}

async fn next(cx: &Context, ownership: &mut Ownership) -> OwnedPartition {
    cx.within("a partition starts", 30, ownership.next()).await.unwrap()
}

async fn problems(node: &Coordinator) -> Vec<Problem> {
    node.inspect().partitions(NAME).await.in_time().problems
}

async fn until_problem(cx: &Context, node: &Coordinator, cause: Cause, words: &str) {
    let is_meant = |problem: &Problem| problem.cause == cause && problem.message.contains(words);
    cx.until(&format!("{cause}: {words}"), 60, async || problems(node).await.iter().any(is_meant)).await;
}

fn spawn_failing(set: Partitions) -> tokio::task::JoinHandle<Result<(), ha_core::Error>> {
    let set = set.restart_work(Duration::from_millis(50));
    tokio::spawn(async move { set.run_with((), async |(), _, _| Err("connection refused".into())).await })
}

async fn a_member_on_which_all_work_fails_gives_way(cx: Context) {
    let ledger = Ledger::new();
    let healthy = Member::start(&cx, &ledger, "healthy", |node| partitions(node, 4)).await;
    ledger.until(&cx, ["healthy"], [4]).await;
    let sick = cx.node("sick").await;
    let _work = spawn_failing(partitions(&sick, 4));
    until_problem(&cx, &healthy.node, Cause::HeldBack, "sick for a while, because all of them failed there")
        .await;
    ledger.until(&cx, ["healthy"], [4]).await;
}

async fn work_that_fails_on_the_only_member_is_a_problem_until_it_is_removed(cx: Context) {
    let node = cx.node("a").await;
    named(&node).names().set(1, ["typo"]).await.in_time();
    let _work = spawn_failing(named(&node));
    until_problem(&cx, &node, Cause::Retrying, "on a, at typo: connection refused").await;
    until_problem(&cx, &node, Cause::NoneRunning, "").await;
    named(&node).names().remove(["typo"]).await.in_time();
    cx.until("all is well", 10, async || problems(&node).await.is_empty()).await;
}

async fn a_member_whose_processes_keep_failing_is_held_back_when_it_returns(cx: Context) {
    let ledger = Ledger::new();
    let healthy = Member::start(&cx, &ledger, "healthy", |node| partitions(node, 4)).await;
    for _ in 0..3 {
        let sick = cx.node("sick").await;
        let mut ownership = partitions(&sick, 4).join().await.unwrap();
        next(&cx, &mut ownership).await.report_fatal_failure("connection refused");
        ownership.leave().await.in_time();
        sick.shutdown(HOUR).await.in_time();
    }
    ledger.until(&cx, ["healthy"], [4]).await;
    let starts = ledger.starts();

    let sick = cx.node("sick").await;
    let _ownership = partitions(&sick, 4).join().await.unwrap();
    let words = "sick for a while, because all of them failed there: connection refused";
    until_problem(&cx, &healthy.node, Cause::HeldBack, words).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!((ledger.counts(["healthy"]), ledger.starts()), ([4], starts));
}

async fn a_partition_that_fails_everywhere_moves_no_other_and_blames_no_member(cx: Context) {
    let healthy_starts = Arc::new(AtomicU32::new(0));
    let work = async |starts: Arc<AtomicU32>, partition: Partition, _| {
        if partition.id() == 0 {
            return Err("its configuration is wrong".into());
        }
        starts.fetch_add(1, Ordering::Relaxed);
        partition.revoked().await;
        Ok(())
    };
    let nodes = [cx.node("a").await, cx.node("b").await, cx.node("c").await];
    let mut members = tokio::task::JoinSet::new();
    for node in &nodes {
        let set = partitions(node, 3).min_members(3).restart_work(Duration::from_millis(50));
        let starts = Arc::clone(&healthy_starts);
        members.spawn(async move { set.run_with(starts, work).await });
    }
    until_problem(&cx, &nodes[0], Cause::Retrying, "keep failing at 0 on several members").await;
    let has_one_each = async || {
        let layout = partitions(&nodes[0], 3).layout().await.in_time();
        BTreeSet::from_iter((0..3).filter_map(|id| Some(layout.owner_of(id)?.node))).len() == 3
    };
    cx.until("its first member has it again", 60, has_one_each).await;
    assert!(problems(&nodes[0]).await.iter().all(|problem| problem.cause != Cause::HeldBack));
    assert_eq!(healthy_starts.load(Ordering::Relaxed), 2);
}

async fn an_evicted_node_joins_again_while_its_work_hangs(cx: Context) {
    let node = cx.node("a").await;
    let set = named(&node).drain(DRAIN, DrainPolicy::Evict);
    set.names().add(["hangs"]).await.in_time();
    let mut ownership = set.join().await.unwrap();
    let hangs = next(&cx, &mut ownership).await;
    set.names().remove(["hangs"]).await.in_time();
    cx.within("the node is evicted", 30, hangs.lost()).await;
    set.names().add(["new"]).await.in_time();
    assert_eq!(next(&cx, &mut ownership).await.partition().name(), "new");
}

async fn work_that_outlives_its_session_bars_only_its_own_name(cx: Context) {
    let node = cx.mortal_node("a").await;
    named(&node).names().add(["hangs"]).await.in_time();
    let mut ownership = named(&node).join().await.unwrap();
    let hangs = next(&cx, &mut ownership).await;
    let operator = cx.node("operator").await;
    let names = named(&operator).names();
    names.remove(["hangs"]).await.in_time();
    let members = Collection::parse(&["partition", NAME, "members"]).unwrap();
    // On a busy machine, the short ttl has ended the session already.
    if let Some(member) = cx.observer().await.all(&members).await.pop() {
        cx.inject(Fault::Expire(member.owner().unwrap().clone())).await;
    }
    cx.within("the grant is lost", 30, hangs.lost()).await;
    let layout = async || named(&operator).layout().await.in_time();
    cx.until("the number is free", 30, async || layout().await.name_of(0).is_none()).await;
    names.add(["new"]).await.in_time();
    let new = next(&cx, &mut ownership).await;
    assert_eq!((new.partition().name(), new.id()), ("new", hangs.id()));

    names.add(["hangs"]).await.in_time();
    until_problem(&cx, &operator, Cause::Incomplete, "the earlier work of hangs still runs on a").await;
    let other = cx.node("b").await;
    let mut of_other = named(&other).join().await.unwrap();
    assert_eq!(next(&cx, &mut of_other).await.partition().name(), "hangs");
    assert!(new.is_valid());
    until_problem(&cx, &operator, Cause::HeldBack, "kept from a, where work has outlived its grant").await;
}

async fn a_revocation_that_never_ends_is_a_problem_and_holds_up_no_new_name(cx: Context) {
    let limited = |node: &Coordinator| named(node).profile(Profile::new().at_most(1));
    let stuck = cx.mortal_node("a").await;
    let names = named(&stuck).names();
    names.add(["hangs"]).await.in_time();
    let mut ownership = limited(&stuck).join().await.unwrap();
    let hangs = next(&cx, &mut ownership).await;
    let ledger = Ledger::new();
    let other = Member::start(&cx, &ledger, "b", limited).await;
    names.remove(["hangs"]).await.in_time();
    names.add(["new"]).await.in_time();
    ledger.until(&cx, ["b"], [1]).await;
    until_problem(&cx, &other.node, Cause::NotStopping, "wait for a, which has not stopped hangs").await;
    cx.until("a stall", 30, async || stuck.health().stalls.iter().any(|it| it.cause == "not-stopping")).await;
    drop(hangs);
    cx.until("all is well", 30, async || problems(&other.node).await.is_empty()).await;
}

async fn a_member_with_a_long_profile_gets_its_names_in_several_steps(cx: Context) {
    let patterns = (0..450).map(|at| format!("pack-{at:03}.SomeSensorWithALongName"));
    let profile = Profile::new().can_run(patterns.chain(["x*".to_owned()]));
    let ledger = Ledger::new();
    let member = Member::start(&cx, &ledger, "a", |node| named(node).profile(profile.clone())).await;
    named(&member.node).names().set(1, (0..300).map(|at| format!("{at:x>200}"))).await.in_time();
    ledger.until(&cx, ["a"], [300]).await;
}

async fn restarts_enlarge_no_record_and_readers_see_each_token(cx: Context) {
    const COUNT: u32 = 200;
    let node = cx.node("a").await;
    let set = partitions(&node, COUNT);
    let mut ownership = set.join().await.unwrap();
    let mut owned = BTreeMap::new();
    while owned.len() < COUNT as usize {
        let partition = next(&cx, &mut ownership).await;
        owned.insert(partition.id(), partition);
    }
    let observer = cx.observer().await;
    let records = Collection::parse(&["partition", NAME, "assigned"]).unwrap();
    let mut sizes = Vec::new();
    for number in 0..COUNT {
        owned.remove(&number).unwrap().restart();
        owned.insert(number, next(&cx, &mut ownership).await);
        if [140, COUNT - 1].contains(&number) {
            sizes.push(observer.all(&records).await[0].value().len());
        }
    }
    // A set takes seven bytes or more. Tokens and numbers may gain a digit.
    assert!(sizes[1] < sizes[0] + 60 * 4, "{sizes:?}");
    assert!(owned.values().all(|it| it.is_valid() && !it.partition().is_revoked()));

    let tokens: Vec<(u32, Token)> = owned.values().map(|it| (it.id(), it.token())).collect();
    let report = node.inspect().partitions(NAME).await.in_time();
    assert_eq!(report.found.unwrap().owners[0].assigned, tokens);
    let is_shown = async || {
        let layout = set.layout().await.in_time();
        tokens.iter().all(|(number, token)| layout.owner_of(*number).and_then(|it| it.token) == Some(*token))
    };
    cx.until("the layout has each token", 30, is_shown).await;
}

async fn work_learns_whether_its_name_was_removed(cx: Context) {
    let node = cx.node("a").await;
    let names = named(&node).names();
    names.add(["gone", "moves"]).await.in_time();
    let mut ownership = named(&node).join().await.unwrap();
    let mut owned = [next(&cx, &mut ownership).await, next(&cx, &mut ownership).await];
    owned.sort_by_key(|it| it.partition().name().to_owned());
    let [gone, moves] = owned;
    names.remove(["gone"]).await.in_time();
    cx.within("it is revoked", 30, gone.revoked()).await;
    assert!(gone.partition().is_removed() && gone.is_valid());

    let _other = Member::start(&cx, &Ledger::new(), "b", named).await;
    ownership.membership().unwrap().update(|profile| profile.ready(false)).await.in_time();
    cx.within("it is revoked", 30, moves.revoked()).await;
    assert!(!moves.partition().is_removed());
    names.remove(["moves"]).await.in_time();
    cx.until("it learns of a removal during its drain", 30, async || moves.partition().is_removed()).await;
}

async fn names_that_come_and_go_are_no_problem(cx: Context) {
    let ledger = Ledger::new();
    let member = Member::start(&cx, &ledger, "a", named).await;
    let names = named(&member.node).names();
    names.set(1, ["0", "stays"]).await.in_time();
    ledger.until(&cx, ["a"], [2]).await;
    let change = async {
        for number in 0..10 {
            names.add([(number + 1).to_string()]).await.in_time();
            names.remove([number.to_string()]).await.in_time();
        }
    };
    let check = async {
        loop {
            assert_eq!(problems(&member.node).await, []);
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        () = change => {}
        () = check => {}
    }
}

async fn a_set_below_its_minimum_says_so_and_is_critical(cx: Context) {
    let member = Member::start(&cx, &Ledger::new(), "a", |node| named(node).min_members(2)).await;
    named(&member.node).names().add(["disk"]).await.in_time();
    until_problem(&cx, &member.node, Cause::Incomplete, "they start with 2 members, and have 1").await;
    until_problem(&cx, &member.node, Cause::NoneRunning, "").await;
}
