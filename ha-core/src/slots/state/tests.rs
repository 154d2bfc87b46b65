//! Random histories of several processes that share one slot, and single rules of the machine.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use super::{Delivery, Request, State, WATCH, Want};
use crate::engine::{Context, Input, Machine, Output};
use crate::error::ErrorKind;
use crate::names::Name;
use crate::note::Note;
use crate::runtime::Instant;
use crate::spi::{Conflict, Lineage, Outcome, Revision, SessionId, WatchEvent};
use crate::testing::model_test::{Faults, News, Play, Random, Scene, World};

fn take(caller: u64, waits: bool) -> Request {
    Request::Take(Want { caller, count: 1, waits, note: Note::default() })
}

impl Play for State {
    fn create(node: usize) -> Self {
        Self::new(&Name::parse("s").unwrap(), Name::parse(&format!("node-{node}")).unwrap())
    }

    fn want(caller: u64, _: &mut Random, _: Instant) -> Request {
        take(caller, true)
    }

    fn give_up(caller: u64) -> Request {
        Request::Cancel { caller }
    }

    fn let_go(number: u64, caller: Option<u64>) -> Request {
        Request::Release { number, caller }
    }

    fn meddle(caller: u64, _: &mut Random) -> Option<(Request, bool)> {
        Some((take(caller, false), false))
    }

    fn soothe() -> Option<Request> {
        None
    }

    fn news(delivery: Delivery) -> News<Request> {
        match delivery {
            Delivery::Taken { want, number, stamp, .. } => {
                let Want { caller, .. } = want;
                let undelivered = Request::Undelivered { want, number };
                News::Granted { caller, grant: number, weight: 1, stamp, undelivered }
            }
            Delivery::Nothing { caller } | Delivery::Released { caller } => {
                News::Answered { caller, error: None }
            }
            Delivery::Rejected { caller, error } => News::Answered { caller, error: Some(error) },
            Delivery::Lost { number, .. } => News::Ended { grant: number },
        }
    }
}

fn run(seeds: u64, faults: Faults) {
    let mut grants = 0;
    for seed in 0..seeds {
        let mut world: World<State> = World::new(seed, 2 + (seed % 2) as usize, faults);
        world.run(160, 1 + (seed % 4) as usize);
        grants += world.grants;
    }
    assert!(grants > usize::try_from(seeds).unwrap(), "{grants} grants show nothing");
}

#[test]
fn one_holder_at_a_time_and_everybody_is_served_whatever_the_order_of_answers() {
    run(2_000, Faults { losses: false, forgetting: false });
}

#[test]
fn one_holder_at_a_time_and_nothing_left_through_refusals_and_lost_sessions() {
    run(3_000, Faults { losses: true, forgetting: false });
}

#[test]
fn one_holder_at_a_time_and_nothing_left_in_a_store_that_forgets() {
    run(3_000, Faults { losses: true, forgetting: true });
}

#[test]
fn whoever_does_not_wait_is_told_that_there_is_no_session() {
    let mut scene = Scene::<State>::of(1);
    let _gone = scene.lose(0);
    scene.call(0, 1, take(1, false));
    assert_eq!(scene.processes[0].answers.get(&1), Some(&Some(ErrorKind::Unavailable)));
}

fn feed(state: &mut State, input: Input<Request>) -> Vec<Output<Delivery>> {
    let (numbers, mut out) = (AtomicU64::new(1), Vec::new());
    let context = Context { now: Instant::from_nanos(1), wall: Duration::ZERO, numbers: &numbers, ttl: None };
    state.step(input, &context, &mut out);
    out
}

fn with_a_session() -> State {
    let mut state = State::create(0);
    feed(&mut state, Input::SessionUp { session: SessionId::parse("s").unwrap(), hold_until: None });
    state
}

fn empty_snapshot() -> Input<Request> {
    let (revision, lineage) = (Revision::new(1), Lineage::default());
    Input::Watched { watch_id: WATCH, event: WatchEvent::Snapshot { entries: Vec::new(), revision, lineage } }
}

#[test]
fn a_caller_that_loses_the_last_slot_leaves_no_watch_behind() {
    let mut state = with_a_session();
    feed(&mut state, Input::Request(take(1, false)));
    let [Output::Commit { tag, .. }] = feed(&mut state, empty_snapshot())[..] else { panic!("no commit") };
    let outcome = Ok(Outcome::Conflict(Conflict::new(Vec::new(), Lineage::default())));
    let out = feed(&mut state, Input::Committed { tag, outcome });
    assert!(
        matches!(out[..], [Output::Deliver(Delivery::Nothing { .. }), Output::Unwatch { .. }]),
        "{out:?}"
    );
}

#[test]
fn the_machine_is_busy_until_it_has_scanned_for_restored_slots() {
    let mut state = with_a_session();
    feed(&mut state, Input::Rollback { hold_until: None });
    assert!(!state.is_idle());
    feed(&mut state, empty_snapshot());
    assert!(state.is_idle());
}
