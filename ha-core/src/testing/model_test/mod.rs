//! Runs state machines on a small model of a store, without a runtime.
//!
//! The test decides when a request reaches the store, when its answer returns, and when a watch
//! delivers. It also decides when time passes, a session expires or the store rolls back. Nothing
//! waits, so ten thousand histories take seconds.
//!
//! A recipe implements [`Play`]. Each [`Process`] runs one machine against the shared [`Store`]. A
//! [`Scene`] lets a test script the order of events. A [`World`] draws the order from a seed, and
//! checks safety after each step. [`assert_holds`] tries every order of a [`Model`]: `network` has
//! the events of the store and the sessions, and [`Script`] adds those of the callers.

mod network;
mod process;
mod runtimes;
mod scene;
mod script;
mod search;
mod store;
mod unreliable;
mod world;

use std::fmt;

use crate::engine::Machine;
use crate::error::Error;
use crate::runtime::Instant;
use crate::spi::{Entry, Stamp};

pub(crate) use network::{Bounds, Network, NetworkEvent};
pub(crate) use process::Process;
pub(crate) use runtimes::{Flag, Manual, TestRuntime, collection, key, next_now, poll_once};
pub(crate) use scene::Scene;
pub(crate) use script::{Call, Script};
#[cfg(feature = "defects")]
pub(crate) use search::assert_caught;
pub(crate) use search::{Model, assert_holds, fingerprint};
pub(crate) use store::Store;
pub(crate) use unreliable::{Connection, Unreliable};
pub(crate) use world::{Faults, Random, World};

/// A delivery, translated into terms that all recipes share.
#[derive(Debug)]
pub(crate) enum News<R> {
    /// `caller` holds `grant`, which uses `weight` of [`Play::CAPACITY`]. If its session has
    /// expired, the machine receives `undelivered` instead.
    Granted { caller: u64, grant: u64, weight: u64, stamp: Stamp, undelivered: R },
    /// `caller` has downgraded an earlier grant, and now holds `grant` with this weight.
    Weakened { caller: u64, grant: u64, weight: u64, stamp: Stamp, undelivered: R },
    /// `caller` has received an answer that is not a grant.
    Answered { caller: u64, error: Option<Error> },
    /// `grant` has ended, but its holder has not released it yet.
    Ended { grant: u64 },
    /// The delivery concerns no caller.
    Nothing,
}

/// A state machine that a [`Process`] can run.
pub(crate) trait Hosted: Machine + Sized {
    /// Hands `delivery` to the service in `process`.
    fn deliver(process: &mut Process<Self>, delivery: Self::Delivery);
}

/// A recipe's state machine, as the scheduler of a world drives it.
pub(crate) trait Play: Machine + fmt::Debug + Sized {
    /// The total weight that can be held at once.
    const CAPACITY: u64 = 1;

    /// Creates the machine of the process `node`.
    fn create(node: usize) -> Self;

    /// The request with which `caller` asks for a grant.
    fn want(caller: u64, random: &mut Random, now: Instant) -> Self::Request;

    /// The request with which `caller` stops waiting.
    fn give_up(caller: u64) -> Self::Request;

    /// The request that releases `grant`. `caller`, if any, waits for the result.
    fn let_go(grant: u64, caller: Option<u64>) -> Self::Request;

    /// The request that downgrades `grant`, if the recipe has one. `caller` gets the answer.
    fn weaken(_grant: u64, _caller: u64) -> Option<Self::Request> {
        None
    }

    /// The weight of the entry, if it is granted in order of age.
    fn takes(_entry: &Entry) -> Option<u64> {
        None
    }

    /// Whether the entry remains for the whole session, even when no caller wants a grant.
    fn stays(_entry: &Entry) -> bool {
        false
    }

    /// Any other request that may come at any time, and whether `caller` gets an answer to it.
    fn meddle(caller: u64, random: &mut Random) -> Option<(Self::Request, bool)>;

    /// The request that undoes the effects of [`meddle`](Self::meddle).
    fn soothe() -> Option<Self::Request>;

    /// Translates a delivery.
    fn news(delivery: Self::Delivery) -> News<Self::Request>;
}
