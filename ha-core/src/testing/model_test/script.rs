//! A model of processes that ask for grants and release them, for a search of all orders.
//!
//! It has the checks of [`World`](super::World): no more holders than fit, growing tokens, grants
//! in turn, and in the end every caller is served and no entry is left.

use std::fmt::Debug;

use super::{Bounds, Model, Network, NetworkEvent, Play, fingerprint};
use crate::engine::Machine;

/// Makes the request of a caller from its number.
pub(crate) type Call<M> = fn(u64) -> <M as Machine>::Request;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Event {
    Network(NetworkEvent),
    /// A process makes its next call.
    Call {
        at: usize,
    },
    Release {
        at: usize,
        nth: usize,
    },
    Downgrade {
        at: usize,
        nth: usize,
    },
    Cancel {
        at: usize,
        nth: usize,
    },
}

#[derive(Clone)]
pub(crate) struct Script<M: Play<Request: Clone> + Clone> {
    network: Network<M>,
    /// The calls that each process has yet to make.
    calls: Vec<&'static [Call<M>]>,
    /// How many callers may still stop waiting.
    cancellations: u8,
}

impl<M: Play<Request: Clone> + Clone> Script<M> {
    /// Has a process for each list of calls. A call does not wait for the one before it.
    pub(crate) fn new(calls: &[&'static [Call<M>]], bounds: Bounds) -> Self {
        let network = Network::new((0..calls.len()).map(M::create), bounds);
        Self { network, calls: calls.to_vec(), cancellations: 0 }
    }

    pub(crate) fn with_cancellations(self, cancellations: u8) -> Self {
        Self { cancellations, ..self }
    }
}

impl<M: Play<Request: Clone + Debug> + Clone> Model for Script<M> {
    type Event = Event;

    fn due(&self) -> Vec<Event> {
        let mut events: Vec<Event> = self.network.due().into_iter().map(Event::Network).collect();
        for (at, process) in self.network.world.processes.iter().enumerate() {
            events.extend((!self.calls[at].is_empty()).then_some(Event::Call { at }));
            events.extend((0..process.held.len()).map(|nth| Event::Release { at, nth }));
        }
        events
    }

    fn possible(&self) -> Vec<Event> {
        let mut events: Vec<Event> = self.network.possible().into_iter().map(Event::Network).collect();
        for (at, process) in self.network.world.processes.iter().enumerate() {
            let can_downgrade = |nth: &usize| process.can_weaken(*nth);
            events.extend(
                (0..process.held.len()).filter(can_downgrade).map(|nth| Event::Downgrade { at, nth }),
            );
            if self.cancellations > 0 {
                events.extend((0..process.waiting.len()).map(|nth| Event::Cancel { at, nth }));
            }
        }
        events
    }

    fn apply(&mut self, event: Event) {
        let processes = &mut self.network.world.processes;
        match event {
            Event::Network(event) => self.network.apply(event),
            Event::Call { at } => processes[at].call(self.calls[at].split_off_first().unwrap()),
            Event::Release { at, nth } => processes[at].let_go(nth, false),
            Event::Downgrade { at, nth } => processes[at].weaken(nth),
            Event::Cancel { at, nth } => {
                self.cancellations -= 1;
                processes[at].give_up(nth);
            }
        }
        self.network.world.check();
    }

    fn finish(mut self) {
        self.network.world.run_to_end();
    }

    fn fingerprint(&self) -> u64 {
        let calls: Vec<usize> = self.calls.iter().map(|calls| calls.len()).collect();
        fingerprint(&(self.network.fingerprint(), calls, self.cancellations))
    }
}
