//! The state machine of a lock: its rules one by one, and random interleavings of several
//! processes.

mod downgrades;
mod exhaustive;
mod interleavings;
mod long_queues;
mod permits;
mod queueing_ahead;
mod readers;
mod release_notices;
mod rollbacks;
mod rules;

use std::time::Duration;

use super::state::{Delivery, Request, State};
use super::waiters::Patience;
use crate::engine::{Context, Input, Machine, Output};
use crate::error::{Error, ErrorKind};
use crate::lock::record::{Kind, Share, share_of};
use crate::names::Name;
use crate::note::Note;
use crate::runtime::Instant;
use crate::spi::{Capabilities, Entry, Scope};
use crate::testing::model_test::{News, Play, Random, Scene};

fn scene(processes: usize) -> Scene<State> {
    Scene::of(processes)
}

fn acquire(waiter: u64) -> Request {
    Request::Acquire { waiter, share: Share::Whole, patience: Patience::Forever }
}

fn patience(random: &mut Random, now: Instant) -> Patience {
    match random.below(8) {
        0 => Patience::None,
        1 => Patience::Until(now + Duration::from_millis(500)),
        _ => Patience::Forever,
    }
}

/// The capabilities of a store that allows none of the speed mechanisms.
fn plain_store() -> Capabilities {
    Capabilities::new("test", Scope::Threads)
}

fn create(node: usize, kind: Kind, capabilities: &Capabilities) -> State {
    let node = Name::parse(&format!("n{node}")).unwrap();
    State::new(&Name::parse("l").unwrap(), kind, node, capabilities)
}

fn news(delivery: Delivery, weight: impl Fn(Share) -> u64) -> News<Request> {
    match delivery {
        Delivery::Granted { waiter, entry, share, stamp, patience } => {
            let undelivered = Request::Undelivered { entry, waiter, share, patience };
            News::Granted { caller: waiter, grant: entry, weight: weight(share), stamp, undelivered }
        }
        Delivery::Downgraded { caller, entry, stamp } => {
            let undelivered = Request::Release { entry, caller: None };
            News::Weakened { caller, grant: entry, weight: weight(Share::Read), stamp, undelivered }
        }
        Delivery::Contended { waiter } => News::Answered { caller: waiter, error: None },
        Delivery::Rejected { waiter, error } => News::Answered { caller: waiter, error: Some(error) },
        Delivery::TimedOut { waiter, obstacle } => News::Answered {
            caller: waiter,
            error: Some(Error::new(ErrorKind::Timeout, "acquire").because(obstacle)),
        },
        Delivery::Released { caller } => News::Answered { caller, error: None },
        Delivery::SessionEnded { entry } | Delivery::Removed { entry } | Delivery::Forgotten { entry } => {
            News::Ended { grant: entry }
        }
    }
}

impl Play for State {
    fn create(node: usize) -> Self {
        create(node, Kind::Mutex, &plain_store())
    }

    fn want(waiter: u64, random: &mut Random, now: Instant) -> Request {
        Request::Acquire { waiter, share: Share::Whole, patience: patience(random, now) }
    }

    fn give_up(waiter: u64) -> Request {
        Request::Cancel { waiter }
    }

    fn let_go(entry: u64, caller: Option<u64>) -> Request {
        Request::Release { entry, caller }
    }

    fn takes(entry: &Entry) -> Option<u64> {
        share_of(entry, Kind::Mutex).map(|share| u64::from(share == Share::Whole))
    }

    fn meddle(_: u64, _: &mut Random) -> Option<(Request, bool)> {
        None
    }

    fn soothe() -> Option<Request> {
        None
    }

    fn news(delivery: Delivery) -> News<Request> {
        news(delivery, |_| 1)
    }
}

/// Stands for a mutex with release notices, instead of a number of permits.
const MUTEX: u32 = u32::MAX;

/// A semaphore with `PERMITS` permits, a read-write lock if that is 0, or a [`MUTEX`]. With
/// `REUSES` it reuses the names of its entries.
#[derive(Clone, Debug)]
struct Shared<const PERMITS: u32, const REUSES: bool = false>(State);

impl<const PERMITS: u32, const REUSES: bool> Shared<PERMITS, REUSES> {
    const KIND: Kind = match PERMITS {
        0 => Kind::RwLock,
        MUTEX => Kind::Mutex,
        permits => Kind::Semaphore { permits },
    };

    fn weight(share: Share) -> u64 {
        match share {
            Share::Whole => Self::CAPACITY,
            Share::Read => 1,
            Share::Permits(weight) => weight.into(),
            Share::Nothing => 0,
        }
    }
}

impl<const PERMITS: u32, const REUSES: bool> Machine for Shared<PERMITS, REUSES> {
    type Request = Request;
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Vec<Output<Delivery>>) {
        self.0.on_input(input, context, out);
    }

    fn check_invariants(&self) {
        self.0.check_invariants();
    }

    fn next_wake(&self) -> Option<Instant> {
        self.0.next_wake()
    }

    fn is_idle(&self) -> bool {
        self.0.is_idle()
    }
}

impl<const PERMITS: u32, const REUSES: bool> Play for Shared<PERMITS, REUSES> {
    /// More readers than any of these tests has.
    const CAPACITY: u64 = match PERMITS {
        0 => 1_000,
        MUTEX => 1,
        permits => permits as u64,
    };

    fn create(node: usize) -> Self {
        // The third process is of a release without notices. The second may see only touches.
        let sees_touches = node == 1 && (PERMITS == MUTEX || REUSES);
        let capabilities = Capabilities {
            watches_tell_values: node < 2 && !sees_touches,
            watches_tell_touches: sees_touches,
            watches_keep_order: node != 2,
            remembers_names: REUSES,
            sessions_outlive_discontinuity: !REUSES,
            ..plain_store()
        };
        Self(create(node, Self::KIND, &capabilities))
    }

    fn want(waiter: u64, random: &mut Random, now: Instant) -> Request {
        let share = match PERMITS {
            0 if random.one_in(3) => Share::Whole,
            0 => Share::Read,
            MUTEX => Share::Whole,
            _ if random.one_in(2) => Share::Permits(1),
            // Only small weights make a long queue.
            10.. => Share::Permits(1 + u32::from(random.one_in(4))),
            permits => Share::Permits(1 + u32::try_from(random.below(permits as usize)).unwrap()),
        };
        Request::Acquire { waiter, share, patience: patience(random, now) }
    }

    fn give_up(waiter: u64) -> Request {
        Request::Cancel { waiter }
    }

    fn let_go(entry: u64, caller: Option<u64>) -> Request {
        Request::Release { entry, caller }
    }

    fn weaken(entry: u64, caller: u64) -> Option<Request> {
        (PERMITS == 0).then_some(Request::Downgrade { entry, caller })
    }

    fn takes(entry: &Entry) -> Option<u64> {
        share_of(entry, Self::KIND).map(Self::weight)
    }

    /// Gives the next caller a note.
    fn meddle(caller: u64, random: &mut Random) -> Option<(Request, bool)> {
        let note = Note::parse(&random.below(3).to_string()).unwrap();
        Some((Request::Note { waiter: caller + 1, note }, false))
    }

    fn soothe() -> Option<Request> {
        None
    }

    fn news(delivery: Delivery) -> News<Request> {
        news(delivery, Self::weight)
    }
}
