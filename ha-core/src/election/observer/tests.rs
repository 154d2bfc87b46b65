use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;

use super::{LEADER, Seen, State};
use crate::engine::{Context, Input, Machine, Output};
use crate::names::Name;
use crate::runtime::Instant;
use crate::spi::{Entry, Lineage, Revision, Stamp, WatchEvent};

/// A delivery: `None` for unknown, `Some(None)` for a vacancy, or the term of the leader.
type Delivered = Option<Option<u64>>;

struct Scene(State);

impl Scene {
    fn new() -> Self {
        Self(State::new(&Name::parse("e").unwrap()))
    }

    fn feed(&mut self, input: Input<()>) -> Vec<Delivered> {
        let numbers = AtomicU64::new(1);
        let mut out = Vec::new();
        let now = Instant::from_start(Duration::ZERO);
        self.0.step(input, &Context { now, wall: now.since_start(), numbers: &numbers, ttl: None }, &mut out);
        let delivered = |output| match output {
            Output::Deliver(Seen::Unknown) => Some(None),
            Output::Deliver(Seen::Vacant) => Some(Some(None)),
            Output::Deliver(Seen::Leader(entry)) => Some(Some(Some(entry.created().as_u64()))),
            _ => None,
        };
        out.into_iter().filter_map(delivered).collect()
    }

    fn snapshot(&mut self, term: Option<u64>, revision: u64) -> Vec<Delivered> {
        let entry = |term| {
            let term = Revision::new(term);
            let stamp = Stamp::new(self.0.keys.leader.clone(), term, term, Bytes::new());
            Entry::new(stamp, Bytes::new(), None)
        };
        let entries = term.map(entry).into_iter().collect();
        let (revision, lineage) = (Revision::new(revision), Lineage::default());
        self.feed(Input::Watched {
            watch_id: LEADER,
            event: WatchEvent::Snapshot { entries, revision, lineage },
        })
    }
}

#[test]
fn a_leader_that_survives_a_discontinuity_is_seen_though_a_newer_one_was_forgotten() {
    let mut scene = Scene::new();
    assert_eq!(scene.snapshot(Some(5), 5), [Some(Some(5))]);
    assert_eq!(scene.feed(Input::Rollback { hold_until: None }), [None]);
    assert_eq!(scene.snapshot(Some(3), 1_000), [Some(Some(3))]);
}

#[test]
fn a_leader_is_seen_after_a_rollback_that_the_observer_has_missed() {
    let mut scene = Scene::new();
    scene.snapshot(Some(90), 90);
    scene.feed(Input::SessionDown);
    assert_eq!(scene.snapshot(Some(5), 100), [Some(Some(5))]);
}

#[test]
fn a_stale_view_takes_nobody_back_to_an_older_term() {
    let mut scene = Scene::new();
    scene.snapshot(Some(5), 5);
    assert_eq!(scene.snapshot(Some(3), 4), [None]);
    assert_eq!(scene.snapshot(None, 6), [Some(None)]);
}

#[test]
fn an_interrupted_watch_knows_nothing() {
    let mut scene = Scene::new();
    scene.snapshot(Some(5), 5);
    let interrupted = Input::Watched { watch_id: LEADER, event: WatchEvent::Interrupted };
    assert_eq!(scene.feed(interrupted), [None]);
    assert_eq!(scene.snapshot(Some(5), 5), [Some(Some(5))]);
    assert_eq!(scene.feed(Input::SessionDown), [None]);
}
