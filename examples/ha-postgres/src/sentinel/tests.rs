use super::{Decision, decide, switch, weakness};
use crate::operator::first_plan;
use crate::plan::{Data, Hosts, Memory, Phase, Plan, Report, Reports, State};

const SETTLED: State = State::Primary { timeline: 3, is_settled: true };
const UNSETTLED: State = State::Primary { timeline: 3, is_settled: false };

fn hosts(letters: &str) -> Hosts {
    letters.chars().map(String::from).collect()
}

/// The primary is `a`.
fn plan(phase: Phase, standbys: &str, candidates: &str) -> Plan {
    Plan {
        cluster: 7,
        generation: 20,
        term: 3,
        phase,
        primary: "a".into(),
        address: ([192, 0, 2, b'a'], 5432).into(),
        system: Some(99),
        timeline: Some(3),
        fork: 0,
        standbys: hosts(standbys),
        candidates: hosts(candidates),
        successor: None,
    }
}

/// Reports that answer each [`plan`].
fn reports<const N: usize>(states: [(&str, State); N]) -> Reports {
    let report = |host: &str, state| Report {
        address: ([192, 0, 2, host.as_bytes()[0]], 5432).into(),
        memory: Memory { cluster: 7, generation: 20, term: 3, is_torn: false },
        data: Some(Data { system: 99, is_replica: host != "a", timeline: Some(3) }),
        state,
        progress: None,
        is_drained: false,
    };
    states.into_iter().map(|(host, state)| (host.into(), report(host, state))).collect()
}

fn with(mut reports: Reports, host: &str, change: impl FnOnce(&mut Report)) -> Reports {
    change(reports.get_mut(host).unwrap());
    reports
}

fn whole() -> Reports {
    reports([("a", SETTLED), ("b", State::Streaming), ("c", State::Streaming)])
}

#[track_caller]
fn written(plan: &Plan, reports: &Reports) -> Plan {
    match decide(plan, reports) {
        Decision::Write(next) if next.generation == plan.generation + 1 => next,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn assert_kept(plan: &Plan, reports: &Reports, why: &str) {
    let decision = decide(plan, reports);
    assert!(matches!(&decision, Decision::Keep(reason) if reason.contains(why)), "{decision:?}");
}

#[test]
fn a_whole_cluster_is_left_alone() {
    assert_kept(&plan(Phase::Open, "bc", "bc"), &whole(), "a is the primary");
}

#[test]
fn a_replaced_standby_stays_a_candidate_until_the_primary_has_settled() {
    let seen = reports([("a", SETTLED), ("c", State::Streaming)]);
    assert_eq!(written(&plan(Phase::Open, "b", "b"), &seen), plan(Phase::Open, "c", "bc").next());
    let changing = plan(Phase::Open, "c", "bc");
    assert_kept(&changing, &with(seen.clone(), "a", |it| it.state = UNSETTLED), "waits for a standby");
    assert_kept(&changing, &with(seen.clone(), "a", |it| it.memory.generation -= 1), "a is the primary");
    assert_eq!(written(&changing, &seen), plan(Phase::Open, "c", "c").next());
}

#[test]
fn the_last_standby_is_never_dropped() {
    assert_kept(&plan(Phase::Open, "b", "b"), &reports([("a", UNSETTLED)]), "commits wait");
}

#[test]
fn a_replica_of_another_term_or_cluster_becomes_no_standby() {
    let open = plan(Phase::Open, "b", "b");
    assert_kept(&open, &with(whole(), "c", |it| it.memory.term -= 1), "a is the primary");
    assert_kept(&open, &with(whole(), "c", |it| it.memory.cluster += 1), "a is the primary");
    assert_eq!(written(&open, &whole()), plan(Phase::Open, "bc", "bc").next());
}

#[test]
fn a_further_replica_replaces_no_standby() {
    let seen =
        reports([("a", SETTLED), ("b", State::Streaming), ("c", State::Streaming), ("d", State::Streaming)]);
    assert_kept(&plan(Phase::Open, "cd", "cd"), &seen, "a is the primary");
}

#[test]
fn a_primary_is_replaced_when_it_is_gone_or_has_failed_but_not_while_it_restarts() {
    let (open, halting) = (plan(Phase::Open, "bc", "bc"), plan(Phase::Halting, "bc", "bc").next());
    assert_eq!(written(&open, &reports([("b", State::Detached), ("c", State::Streaming)])), halting);
    assert_eq!(written(&open, &with(whole(), "a", |it| it.state = State::Failed("x".into()))), halting);
    assert_kept(&open, &with(whole(), "a", |it| it.state = State::Busy("starts".into())), "starts");
}

#[test]
fn no_failover_begins_or_ends_without_each_candidate() {
    for phase in [Phase::Open, Phase::Halting] {
        let seen = reports([("c", State::Halted(9))]);
        assert_kept(
            &plan(phase, "c", "bc"),
            &seen,
            "b may have commits that the others lack, but b does not",
        );
    }
}

#[test]
fn a_new_primary_is_not_replaced_before_a_standby_has_caught_up() {
    let starting = plan(Phase::Starting, "b", "");
    assert_kept(&starting, &reports([("b", State::Streaming)]), "no replica is fit to lead");
    let unsettled = with(whole(), "a", |it| it.state = UNSETTLED);
    assert_eq!(written(&starting, &unsettled), plan(Phase::Starting, "bc", "").next());
    assert_eq!(written(&starting, &whole()), plan(Phase::Open, "b", "b").next());
}

#[test]
fn a_position_counts_only_if_the_replica_has_halted_for_this_plan() {
    let (halting, seen) =
        (plan(Phase::Halting, "bc", "bc"), reports([("b", State::Halted(9)), ("c", State::Halted(5))]));
    assert_kept(&halting, &with(seen.clone(), "c", |it| it.state = State::Detached), "until c has halted");
    assert_kept(&halting, &with(seen, "c", |it| it.memory.generation -= 2), "until c has halted");
}

#[test]
fn the_longest_log_of_a_candidate_wins_and_the_successor_only_a_tie() {
    let halting = Plan { successor: Some("b".into()), ..plan(Phase::Halting, "bc", "bc") };
    for (b, c, winner, other) in [(9, 5, "b", "c"), (5, 9, "c", "b"), (9, 9, "b", "c")] {
        let seen = reports([("b", State::Halted(b)), ("c", State::Halted(c)), ("d", State::Halted(99))]);
        let next = written(&halting, &seen);
        assert_eq!((&*next.primary, next.address, next.fork), (winner, seen[winner].address, 9));
        assert_eq!((next.term, next.phase, next.timeline), (4, Phase::Starting, None));
        assert_eq!((next.standbys, next.candidates), (hosts(other), hosts("")));
    }
}

#[test]
fn in_a_switch_the_replicas_halt_only_after_the_primary_has_stopped() {
    let stopping = plan(Phase::Stopping, "bc", "bc");
    assert_kept(&stopping, &whole(), "a stops");
    assert_eq!(written(&stopping, &with(whole(), "a", |it| it.state = State::Stopped)).phase, Phase::Halting);
}

#[test]
fn the_old_primary_goes_on_if_a_candidate_vanishes_during_the_change() {
    let seen = reports([("a", State::Stopped), ("b", State::Halted(9))]);
    assert_eq!(written(&plan(Phase::Halting, "bc", "bc"), &seen), plan(Phase::Open, "bc", "bc").next());
}

#[test]
fn a_drained_primary_hands_over_to_a_standby_that_is_not_drained() {
    let drain = |it: &mut Report| it.is_drained = true;
    let (open, seen) = (plan(Phase::Open, "bc", "bc"), with(with(whole(), "a", drain), "b", drain));
    assert_eq!(written(&open, &seen).successor.as_deref(), Some("c"));
    assert_kept(&open, &with(seen, "c", drain), "a is the primary");
}

#[test]
fn a_switch_needs_a_standby_that_streams() {
    let open = plan(Phase::Open, "b", "b");
    assert_eq!(switch(&open, &whole(), "b").unwrap().phase, Phase::Stopping);
    assert_eq!(switch(&open, &whole(), "x").unwrap_err(), "x does not report");
    assert!(switch(&open, &whole(), "c").unwrap_err().contains("none of the standbys"));
    assert!(switch(&plan(Phase::Starting, "b", ""), &whole(), "b").is_err());
}

#[test]
fn a_plan_that_is_older_than_a_keeper_remembers_is_not_acted_on() {
    let seen = reports([("b", State::Halted(9)), ("c", State::Streaming)]);
    let seen = with(seen, "c", |it| it.memory.generation += 1);
    assert_kept(&plan(Phase::Halting, "b", "b"), &seen, "the store has gone back");
}

#[test]
fn a_cluster_is_created_only_from_the_latest_data() {
    let refusal =
        |seen: &Reports, host| first_plan(seen, host).err().map(|it| it.to_string()).unwrap_or_default();
    assert_eq!(first_plan(&whole(), "a").unwrap().system, Some(99));
    let emptied = with(whole(), "a", |it| it.data = None);
    let replaced = with(whole(), "a", |it| it.data.as_mut().unwrap().timeline = Some(2));
    let replicas = reports([("b", State::Halted(9)), ("c", State::Halted(5))]);
    for (seen, host) in [(&whole(), "b"), (&emptied, "a"), (&replaced, "a"), (&replicas, "c")] {
        assert!(refusal(seen, host).contains("has later data"), "{seen:?}");
    }
    assert_eq!(refusal(&replicas, "b"), "");
    assert!(
        refusal(&with(replicas, "c", |it| it.state = State::Detached), "b").contains("may have later data")
    );
}

#[test]
fn data_that_has_missed_an_init_never_counts_as_later() {
    let seen = with(whole(), "c", |it| {
        (it.memory.cluster, it.memory.term) = (1, 9);
        it.data = Some(Data { system: 99, is_replica: false, timeline: Some(9) });
    });
    for host in ["a", "c"] {
        assert!(first_plan(&seen, host).unwrap_err().to_string().contains("cannot be compared"));
    }
}

#[test]
fn a_cluster_is_healthy_only_if_a_failover_would_end() {
    let open = plan(Phase::Open, "bc", "bc");
    assert_eq!(weakness(&open, &whole()), None);
    for (plan, seen, why) in [
        (&plan(Phase::Halting, "bc", "bc"), whole(), "not served"),
        (&open, with(whole(), "a", |it| it.state = UNSETTLED), "not ready"),
        (&open, with(whole(), "c", |it| it.state = State::Failed("full".into())), "would wait"),
        (&plan(Phase::Open, "b", "b"), whole(), "fewer than two"),
    ] {
        assert!(weakness(plan, &seen).unwrap().contains(why), "{why}");
    }
}
