//! The events of the store, the network and the sessions, for a search of all their orders.
//!
//! A process gives its session up before the store ends it. Rule R1 promises that, and the
//! simulator checks it with drifting clocks. Everything else may happen in any order.

use std::fmt::Debug;
use std::time::Duration;

use super::{Faults, Hosted, Process, World, fingerprint};
use crate::error::{Error, ErrorKind};
use crate::runtime::Instant;
use crate::spi::SessionId;

/// How often the processes renew their sessions while time passes.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(3);

/// How often each event may happen that could otherwise repeat without end.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    /// A request fails before it reaches the store.
    pub(crate) refusals: u8,
    /// A process loses its session, and opens another.
    pub(crate) losses: u8,
    /// The store loses its latest commits.
    pub(crate) rollbacks: u8,
    /// Time passes until the next timer of a machine, although messages are under way.
    pub(crate) timeouts: u8,
    /// An answer or the event of a watch is under way while other things happen. Otherwise it
    /// arrives as soon as the store sends it. Requests can always be late.
    pub(crate) delays: u8,
}

impl Bounds {
    pub(crate) const CALM: Self = Self { refusals: 0, losses: 0, rollbacks: 0, timeouts: 0, delays: 0 };
    pub(crate) const TIMEOUT: Self = Self { timeouts: 1, ..Self::CALM };
    pub(crate) const DELAY: Self = Self { delays: 1, ..Self::CALM };
    pub(crate) const DELAY_AND_TIMEOUT: Self = Self { delays: 1, ..Self::TIMEOUT };
    pub(crate) const REFUSAL: Self = Self { refusals: 1, ..Self::TIMEOUT };
    pub(crate) const LOSS: Self = Self { losses: 1, ..Self::CALM };
    pub(crate) const ROLLBACK: Self = Self { rollbacks: 1, ..Self::CALM };
    pub(crate) const ROLLBACK_AND_TIMEOUT: Self = Self { rollbacks: 1, ..Self::TIMEOUT };
}

/// `at` is a process, `nth` one of its requests, and `watch_id` one of its watches.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NetworkEvent {
    /// A request reaches the store, and its answer returns.
    Serve {
        at: usize,
        nth: usize,
    },
    /// A request reaches the store, and its answer arrives later, with [`Self::Answer`].
    Execute {
        at: usize,
        nth: usize,
    },
    Answer {
        at: usize,
        nth: usize,
    },
    Refuse {
        at: usize,
        nth: usize,
    },
    /// A watch reports the present state.
    Notify {
        at: usize,
        watch_id: u8,
    },
    /// The store sends that report, and it arrives later, with [`Self::Receive`].
    Send {
        at: usize,
        watch_id: u8,
    },
    Receive {
        at: usize,
        watch_id: u8,
    },
    /// A renewal reports a rollback.
    Renew {
        at: usize,
    },
    Lose {
        at: usize,
    },
    /// A process notices that its session is over.
    NoticeLoss {
        at: usize,
    },
    Open {
        at: usize,
    },
    /// A request of a lost session arrives.
    ExecuteLate {
        nth: usize,
    },
    /// The store ends a lost session.
    Expire {
        nth: usize,
    },
    RollBack {
        commits: usize,
    },
    Timeout,
}

/// A world, and what may still go wrong in it.
pub(crate) struct Network<M: Hosted> {
    pub(crate) world: World<M>,
    pub(crate) left: Bounds,
}

impl<M: Hosted> Clone for Network<M>
where
    Process<M>: Clone,
{
    fn clone(&self) -> Self {
        Self { world: self.world.clone(), left: self.left }
    }
}

impl<M: Hosted> Network<M> {
    pub(crate) fn new(machines: impl IntoIterator<Item = M>, bounds: Bounds) -> Self {
        let faults = Faults { losses: true, forgetting: bounds.rollbacks > 0 };
        Self { world: World::of(0, machines, faults), left: bounds }
    }

    /// See [`Model::due`](super::Model::due).
    pub(crate) fn due(&self) -> Vec<NetworkEvent> {
        let (store, mut events) = (&self.world.store, Vec::new());
        for (at, process) in self.world.processes.iter().enumerate() {
            let Some(session) = &process.session else {
                events.push(NetworkEvent::Open { at });
                continue;
            };
            events.extend(process.requests.iter().enumerate().map(|(nth, request)| {
                if request.is_answered() {
                    NetworkEvent::Answer { at, nth }
                } else {
                    NetworkEvent::Serve { at, nth }
                }
            }));
            events.extend(process.unheard().map(|watch_id| NetworkEvent::Receive { at, watch_id }));
            if !store.is_alive(session) || !process.is_valid() {
                events.push(NetworkEvent::NoticeLoss { at });
                continue;
            }
            events.extend(process.behind(store).map(|watch_id| NetworkEvent::Notify { at, watch_id }));
            events.extend((!process.knows_generation(store)).then_some(NetworkEvent::Renew { at }));
        }
        events.extend((0..self.lost_sessions().len()).map(|nth| NetworkEvent::Expire { nth }));
        events
    }

    /// See [`Model::possible`](super::Model::possible).
    pub(crate) fn possible(&self) -> Vec<NetworkEvent> {
        let (world, left) = (&self.world, self.left);
        let mut events: Vec<_> = (0..world.late.len()).map(|nth| NetworkEvent::ExecuteLate { nth }).collect();
        for event in self.due() {
            match event {
                NetworkEvent::Serve { at, nth } => {
                    events.extend((left.refusals > 0).then_some(NetworkEvent::Refuse { at, nth }));
                    events.extend((left.delays > 0).then_some(NetworkEvent::Execute { at, nth }));
                }
                NetworkEvent::Notify { at, watch_id } if left.delays > 0 => {
                    events.push(NetworkEvent::Send { at, watch_id });
                }
                _ => {}
            }
        }
        if left.losses > 0 {
            let with_session = (0..world.processes.len()).filter(|at| world.processes[*at].session.is_some());
            events.extend(with_session.map(|at| NetworkEvent::Lose { at }));
        }
        if left.rollbacks > 0 {
            events.extend((0..=world.store.forgettable()).map(|commits| NetworkEvent::RollBack { commits }));
        }
        events.extend((left.timeouts > 0 && self.next_wake().is_some()).then_some(NetworkEvent::Timeout));
        events
    }

    pub(crate) fn apply(&mut self, event: NetworkEvent) {
        let World { store, processes, late, now, .. } = &mut self.world;
        match event {
            NetworkEvent::Serve { at, nth } => {
                processes[at].execute(nth, store);
                processes[at].answer(nth);
            }
            NetworkEvent::Execute { at, nth } => {
                self.left.delays -= 1;
                processes[at].execute(nth, store);
            }
            NetworkEvent::Answer { at, nth } => processes[at].answer(nth),
            NetworkEvent::Refuse { at, nth } => {
                self.left.refusals -= 1;
                processes[at].requests[nth].refuse(Error::new(ErrorKind::Unavailable, "reach the store"));
                processes[at].answer(nth);
            }
            NetworkEvent::Notify { at, watch_id } => {
                processes[at].overhear_in(watch_id, store);
                processes[at].hear_in(watch_id);
            }
            NetworkEvent::Send { at, watch_id } => {
                self.left.delays -= 1;
                processes[at].overhear_in(watch_id, store);
            }
            NetworkEvent::Receive { at, watch_id } => processes[at].hear_in(watch_id),
            NetworkEvent::Renew { at } => assert!(processes[at].renew(store)),
            NetworkEvent::Lose { at } => {
                self.left.losses -= 1;
                self.world.abandon(at);
            }
            NetworkEvent::NoticeLoss { at } => drop(self.world.abandon(at)),
            NetworkEvent::Open { at } => processes[at].open(store),
            NetworkEvent::ExecuteLate { nth } => {
                let (session, mut request) = late.remove(nth);
                request.execute(&session, store, *now);
            }
            NetworkEvent::Expire { nth } => {
                let session = self.lost_sessions().swap_remove(nth);
                self.world.store.end(&session);
            }
            NetworkEvent::RollBack { commits } => {
                self.left.rollbacks -= 1;
                store.forget(commits, *now);
            }
            NetworkEvent::Timeout => {
                self.left.timeouts -= 1;
                self.pass_time();
            }
        }
        self.drop_history();
    }

    /// Drops what can no longer have an effect, so that more states are equal.
    pub(crate) fn drop_history(&mut self) {
        let World { store, late, .. } = &mut self.world;
        if self.left.rollbacks == 0 {
            store.make_durable();
            late.retain(|(session, _)| store.is_alive(session));
        }
    }

    /// Lets time pass until the next timer of a machine. Returns false if there is none.
    pub(crate) fn pass_time(&mut self) -> bool {
        let Some(wake) = self.next_wake() else { return false };
        let world = &mut self.world;
        while world.now < wake {
            for process in &mut world.processes {
                let _is_alive = process.renew(&mut world.store);
            }
            world.now = wake.min(world.now + RENEWAL_INTERVAL);
            world.set_time();
        }
        true
    }

    pub(crate) fn fingerprint(&self) -> u64
    where
        Process<M>: Debug,
    {
        let World { store, processes, now, late, newest, tokens, .. } = &self.world;
        fingerprint(&(store, processes, now, late, newest, tokens, self.left))
    }

    fn next_wake(&self) -> Option<Instant> {
        self.world.processes.iter().filter_map(|process| process.machine.next_wake()).min()
    }

    /// The sessions that the store has and that no process uses.
    fn lost_sessions(&self) -> Vec<SessionId> {
        let is_used = |id: &SessionId| self.world.processes.iter().any(|it| it.session.as_ref() == Some(id));
        self.world.store.sessions().filter(|id| !is_used(id)).cloned().collect()
    }
}
