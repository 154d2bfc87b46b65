//! The two halves of a recipe: a pure state machine, and the driver that connects it to callers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::Engine;
use crate::defects;
use crate::error::Error;
use crate::names::{Collection, Name};
use crate::session::commands::{Commands, Successor};
use crate::session::{Grant, Lifetime, Outage};
use crate::spi::{Listing, Outcome, Page, SessionId, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;

/// The protocol of a recipe. It does no I/O, reads no clock and draws no random number, so a test
/// can put its inputs in any order.
pub(crate) trait Machine: Send + 'static {
    /// What callers ask for.
    type Request: Send + 'static;
    /// What callers receive.
    type Delivery: Send + 'static;

    /// Whether drains or pauses concern this recipe.
    const OBEYS: bool = false;

    /// Records the drains and pauses in force. An input follows, in which the machine acts on them.
    fn obey(&mut self, _: &Commands) {}

    /// Whether this recipe acts differently after an outage of the store.
    const HEEDS_OUTAGES: bool = false;

    /// Records the latest outage that this node has had. An input follows.
    fn note_outage(&mut self, _: Outage) {}

    /// Whether running work needs this recipe. It then gets [`Input::Closing`] only in the second
    /// phase of a shutdown.
    const SERVES_WORK: bool = false;

    /// Records the first phase of a shutdown, in a machine that [serves work](Self::SERVES_WORK). An
    /// input follows, in which the machine acts on it.
    fn begin_finishing(&mut self) {}

    /// Handles one input, and appends the work that follows from it to `out`.
    fn on_input(
        &mut self,
        input: Input<Self::Request>,
        context: &Context<'_>,
        out: &mut Vec<Output<Self::Delivery>>,
    );

    /// States, by calls of [`invariant`], what holds between any two inputs.
    ///
    /// Debug builds of services run this after each input. So an invariant is about the machine's
    /// own state, never about data in the store, and a check of a collection visits at most
    /// [`SAMPLE`] of its elements.
    fn check_invariants(&self) {}

    /// When the machine needs an [`Input::Tick`].
    fn next_wake(&self) -> Option<Instant>;

    /// Whether the machine holds nothing, wants nothing and waits for no answer.
    fn is_idle(&self) -> bool;

    /// Handles one input, then checks the invariants in debug builds and in the simulator.
    fn step(
        &mut self,
        input: Input<Self::Request>,
        context: &Context<'_>,
        out: &mut Vec<Output<Self::Delivery>>,
    ) {
        self.on_input(input, context, out);
        if cfg!(debug_assertions) || defects::is_simulated() {
            self.check_invariants();
        }
    }
}

/// How many elements of a collection a check of invariants visits. A process may hold 50,000
/// claims, and a visit of all after each input would take quadratic time.
pub(crate) const SAMPLE: usize = 32;

/// Asserts that `statement` holds. The simulator records a failure and continues.
#[track_caller]
pub(crate) fn invariant(holds: bool, statement: &'static str) {
    if !holds && !defects::record_broken(statement) {
        panic!("bug in ha-core, please report it: this invariant does not hold: {statement}");
    }
}

/// Carries the deliveries of a machine to its callers.
pub(crate) trait Driver: Machine + Sized {
    /// The callers that wait, and the grants that they hold.
    type Callers: Send + Sync + 'static;

    /// Hands `delivery` to its caller. `life` is the session in which the machine decided it.
    fn deliver(engine: &Arc<Engine<Self>>, delivery: Self::Delivery, life: Option<&Arc<Lifetime>>);

    /// Whether `txn` writes data that no process can restore.
    fn is_lasting(_: &Txn) -> bool {
        false
    }

    /// Why a missed heartbeat keeps the recipe from its work, if it does.
    fn withholds(_: &Self::Callers) -> Option<String> {
        None
    }

    /// Describes the work of the service that should have ended by now, if there is any.
    fn overdue_work(_: &Self::Callers, _now: Instant) -> Option<String> {
        None
    }

    /// A commit that tells operators what waits for the session, which a missed heartbeat is about to end.
    fn withholding_mark(_: &Engine<Self>) -> Option<Txn> {
        None
    }

    /// The grants that an operator can ask back, each with its number in this engine.
    fn grants(_: &Self::Callers) -> Vec<(u64, Grant)> {
        Vec::new()
    }

    /// Ends one of those grants. Its holder releases it once the guarded work has ended (R4).
    fn give_up(_: &Arc<Engine<Self>>, _grant: u64, _: Option<Successor>) {}
}

/// An event for a machine.
#[derive(Debug)]
#[cfg_attr(test, derive(Clone))]
pub(crate) enum Input<R> {
    /// A session is open. The machine grants nothing before `hold_until`.
    SessionUp { session: SessionId, hold_until: Option<Instant> },
    /// The session has ended, with its entries and its watches. No pending request gets an answer.
    SessionDown,
    /// The store decided the commit `tag`, or refused it.
    Committed { tag: u64, outcome: Result<Outcome, Error> },
    /// The listing `tag` arrived, or failed.
    Listed { tag: u64, listing: Result<Listing, Error> },
    /// The answer to `tag` is from before a rollback, so it proves nothing.
    Stale { tag: u64 },
    /// The watch `watch_id` has an event.
    Watched { watch_id: u8, event: WatchEvent },
    /// The store may have lost commits. The machine compares its state with the store at once, and
    /// then answers with [`Output::Reconciled`], even when it has no session. If the session ends
    /// before that, the engine answers for it.
    Rollback { hold_until: Option<Instant> },
    /// The instant of [`Machine::next_wake`] has come, or the commands of operators have changed.
    Tick,
    /// A shutdown has reached this recipe. The machine grants nothing more.
    Closing,
    /// A caller asks for something.
    Request(R),
}

/// Work that a machine gives its engine.
#[derive(Debug)]
pub(crate) enum Output<D> {
    /// Commit a transaction. The answer is `Committed` or `Stale`.
    Commit { tag: u64, txn: Txn },
    /// Read a page. The answer is `Listed` or `Stale`.
    List { tag: u64, collection: Collection, page: Page },
    /// Start the watch `watch_id`. It replaces a watch with the same id.
    Watch { watch_id: u8, target: WatchTarget },
    /// Stop the watch `watch_id`.
    Unwatch { watch_id: u8 },
    /// The machine has ended the grants that the rollback lost. Renewals may extend the others.
    Reconciled,
    /// Pass this to [`Driver::deliver`].
    Deliver(D),
}

/// The clocks and the session, as they are when an input arrives.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) now: Instant,
    /// The wall clock, as the time since 1970. It decides delays and retention, never ownership.
    pub(crate) wall: Duration,
    /// A counter that all machines of the session share.
    pub(crate) numbers: &'a AtomicU64,
    /// The granted ttl of the session; `None` without a session, and for an observer.
    pub(crate) ttl: Option<Duration>,
}

impl Context<'_> {
    /// Makes a name for an entry of `session` that no process has used or will use (C3).
    pub(crate) fn unique_name(&self, session: &SessionId) -> Name {
        Name::internal(format!("{session}-{}", self.numbers.fetch_add(1, Ordering::Relaxed)))
    }
}
