//! An election on two stores (P9).
//!
//! Each store has an ordinary election, whose leadership is one *half*. `state` decides which halves this
//! process takes, and when a term begins and ends. `pairing` decides whether the two stores belong together.
//! For each store, a `recorder` writes the marker and the term, and a task in `half` holds the half. This file
//! connects them. `crate::session::span` computes the validity of a term from its halves.
//!
//! Each part runs on the coordinator of its own store, so a store that hangs delays nothing on the other.
//! `docs/adr/0044-an-election-on-two-stores.md` has the safety argument.

mod half;
mod pairing;
mod recorder;
mod state;
pub(crate) mod unpair;

use std::sync::{Arc, Mutex};

use tokio::sync::oneshot;

pub(super) use state::State;

use super::driver::{self, ElectionCallers, HALF};
use super::office::Office;
use super::record::Keys;
use super::state::{self as one_store, Elected, OnDrain};
use crate::engine::{Driver, Engine};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason, Shared, span};
use crate::spi::Scope;
use crate::stored::Kind;
use crate::sync::lock;
use crate::token::Token;
use recorder::Recorder;
use state::{Delivery, Order, Request};

/// One of the two stores: 0 is that of the coordinator that has made the handle.
type Side = usize;

/// The callers of an election on two stores, and its parts.
pub(in crate::election) struct Callers {
    pub(in crate::election) election: ElectionCallers,
    stores: [Store; 2],
    /// The lifetime of the term, until its halves are released.
    life: Mutex<Option<Arc<Lifetime>>>,
}

struct Store {
    half: Arc<Engine<one_store::State>>,
    recorder: Arc<Engine<Recorder>>,
    /// Tells the task of the half to release it. Dropping it does the same, without a successor.
    release: Mutex<Option<oneshot::Sender<Option<Successor>>>>,
}

impl Callers {
    pub(in crate::election) fn second(&self) -> &Arc<Shared> {
        self.stores[1].half.shared()
    }
}

impl Store {
    fn new(shared: &Arc<Shared>, name: &Name) -> Self {
        let half = Engine::of(shared, Kind::Election, "election half", name, || {
            let keys = Keys::of_half(name);
            let callers = ElectionCallers::new(HALF, &keys);
            // A drain in either store concerns both halves, so `state` obeys it.
            (one_store::State::new(keys, shared.identity().node.clone(), OnDrain::Ignore).for_half(), callers)
        });
        let recorder =
            Engine::start(shared, Kind::Election, name.clone(), Recorder::new(name), Default::default());
        Self { half, recorder, release: Mutex::default() }
    }
}

/// Returns the engine of the election `name` on these two coordinators.
pub(super) fn engine(stores: [&Arc<Shared>; 2], name: &Name) -> Result<Arc<Engine<State>>, Error> {
    let [first, second] = stores;
    let refuse = |reason: &str| {
        let error = Error::new(ErrorKind::InvalidInput, "use two stores for election");
        Err(error.on(format_args!("\"{name}\"")).because(reason))
    };
    if Arc::ptr_eq(first, second) {
        return refuse("both are the same coordinator; connect another one to the second store");
    }
    let is_private = stores.map(|store| store.capabilities().scope == Scope::Threads);
    if is_private[0] != is_private[1] {
        return refuse(
            "one is in the memory of this process, where no other node sees it; use two shared stores",
        );
    }
    let node = &first.identity().node;
    let other = &second.identity().node;
    if node != other && !first.identity().observer {
        return refuse(&format!(
            "this node is {node:?} on one store and {other:?} on the other; connect to both with one node name"
        ));
    }
    let make = || {
        let random = || first.runtime().random();
        let callers = Callers {
            election: ElectionCallers::new("election", &Keys::new("election", name)),
            stores: stores.map(|shared| Store::new(shared, name)),
            life: Mutex::default(),
        };
        (State::new(name.clone(), node.clone(), [random(), random(), random()]), callers)
    };
    let mut engine = Engine::of(first, Kind::Election, "election on two stores", name, make);
    if !Arc::ptr_eq(engine.callers.second(), second) {
        let (state, callers) = make();
        engine = Engine::start(first, Kind::Election, name.clone(), state, callers);
    }
    for (side, store) in engine.callers.stores.iter().enumerate() {
        store.recorder.callers.get_or_init(|| (Arc::downgrade(&engine), side));
    }
    Ok(engine)
}

impl Driver for State {
    type Callers = Callers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, _: Option<&Arc<Lifetime>>) {
        let Callers { election, life, .. } = &engine.callers;
        match delivery {
            Delivery::Begun { elected, token, halves } => begin_term(engine, *elected, token, halves),
            Delivery::Rejected { caller, error } => {
                election.campaigns.answer(caller, Err(engine.callers.second().explain(error)));
            }
            Delivery::Ended { leadership, reason } => election.end(engine.shared(), leadership, reason),
            Delivery::Answered { caller, result } => election.changes.answer(caller, result),
            Delivery::Over => {
                let life = lock(life).take();
                life.iter().for_each(|life| life.end(LossReason::Released));
            }
            Delivery::StandingChanged => {
                let life = lock(life).clone();
                life.iter().for_each(|life| span::update_standing(life));
            }
            Delivery::Stall(stall) => engine.shared().declare_stall(engine.name(), stall),
            Delivery::Order { side, order } => carry_out(engine, side, order),
        }
    }

    fn withholds(callers: &Callers) -> Option<String> {
        callers.election.withholds()
    }
}

/// Hands a term to its caller, or back to the machine if a half has run out.
fn begin_term(engine: &Arc<Engine<State>>, elected: Elected, token: Token, halves: [Grant; 2]) {
    let Some(life) = span::begin(engine.shared(), halves) else {
        return engine.request(elected.undelivered().into());
    };
    *lock(&engine.callers.life) = Some(Arc::clone(&life));
    let grant = Grant::of_term(engine.name().clone(), token, elected.stamp.clone(), life);
    driver::begin_term(&Office::TwoStores(Arc::clone(engine)), elected, grant);
}

fn carry_out(engine: &Arc<Engine<State>>, side: Side, order: Order) {
    let store = &engine.callers.stores[side];
    match order {
        Order::Stand(candidacy) => {
            let (release, released) = oneshot::channel();
            *lock(&store.release) = Some(release);
            half::hold(engine, side, &store.half, candidacy, released);
        }
        Order::Release(successor) => {
            let release = lock(&store.release).take();
            // The task may have ended meanwhile.
            drop(release.map(|release| release.send(successor)));
        }
        Order::Regain(half) => {
            let life = lock(&engine.callers.life).clone();
            if !life.is_some_and(|life| span::regain(engine.shared(), &life, side, half)) {
                engine.request(Request::Gap);
            }
        }
        Order::Half(request) => store.half.request(request),
        Order::Recorder(goal) => store.recorder.request(goal.map(|goal| *goal)),
    }
}
