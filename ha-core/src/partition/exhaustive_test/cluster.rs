//! A model of owners and assignors, for a search of all orders.
//!
//! The group and the election have their own tests, so the model writes their entries in one event.
//! No partition may run twice, its tokens must grow, and in the end the members share all of them.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;

use super::role::{Request, Role, Service};
use crate::engine::Input;
use crate::names::{Collection, Key, Name};
use crate::partition::DrainPolicy;
use crate::partition::assignor::{self, Assignor, Policy, Term};
use crate::partition::owner::{self, OwnerState};
use crate::partition::record::KIND;
use crate::partition::record::Keys;
use crate::spi::{Guard, Naming, Outcome, Stamp, Txn};
use crate::testing::model_test::{Bounds, Model, Network, NetworkEvent, fingerprint};

const POLICY: Policy = Policy {
    wind_down: Duration::from_secs(1),
    overdue: DrainPolicy::Evict,
    keep_for: Duration::ZERO,
    min_members: 1,
    replan_every: None,
};

#[derive(Clone, Copy, Debug)]
pub(super) enum Event {
    Network(NetworkEvent),
    /// An owner joins the group, or an assignor wins the election.
    Enter {
        at: usize,
    },
    /// A process learns that its member entry or its leader entry is gone.
    NoticeRemoval {
        at: usize,
    },
    /// An operator deletes that entry.
    Remove {
        at: usize,
    },
    /// The service stops its work on a partition.
    Stop {
        at: usize,
        partition: u32,
    },
}

#[derive(Clone)]
pub(super) struct Cluster {
    network: Network<Role>,
    partitions: u32,
    /// The member entry or the leader entry that each process believes it has.
    entries: Vec<Option<Stamp>>,
    /// How often each process has entered.
    incarnations: Vec<u32>,
    /// The newest token of each partition.
    tokens: BTreeMap<u32, u64>,
    /// How many entries an operator may still delete.
    removals: u8,
}

impl Cluster {
    /// Starts with one assignor and `owners` owners, which have only their sessions.
    pub(super) fn cold(owners: usize, partitions: u32, bounds: Bounds) -> Self {
        let owner = || Role::Owner(Box::new(OwnerState::new(keys())), Service::default());
        let assignor = Role::Assignor(Box::new(Assignor::new(
            keys(),
            crate::partition::record::Scheme::Numbered,
            64,
            64 * 1024,
        )));
        let roles = std::iter::once(assignor).chain((0..owners).map(|_| owner()));
        Self {
            network: Network::new(roles, bounds),
            partitions,
            entries: vec![None; owners + 1],
            incarnations: vec![0; owners + 1],
            tokens: BTreeMap::new(),
            removals: 0,
        }
    }

    /// Runs in one order until nothing is due, except that the last owner has yet to join.
    pub(super) fn before_last_join(mut self) -> Self {
        let last = self.entries.len() - 1;
        self.settle(|event| !matches!(event, Event::Enter { at } if at == last));
        self
    }

    /// Runs in one order until nothing is due. Then an operator may delete one entry.
    pub(super) fn before_a_removal(mut self) -> Self {
        self.settle(|_| true);
        Self { removals: 1, ..self }
    }

    fn settle(&mut self, is_allowed: impl Fn(Event) -> bool) {
        for _ in 0..1_000 {
            match self.due().into_iter().find(|event| is_allowed(*event)) {
                Some(event) => self.apply(event),
                None if self.network.pass_time() => {}
                None => return,
            }
        }
        panic!("the machines never come to rest");
    }

    fn services(&self) -> impl Iterator<Item = &Service> {
        self.network.world.processes.iter().filter_map(|process| match &process.machine {
            Role::Owner(_, service) => Some(service),
            Role::Assignor(_) => None,
        })
    }

    fn is_stored(&self, stamp: &Stamp) -> bool {
        self.network.world.store.entries().any(|entry| entry.stamp().is_same_incarnation(stamp))
    }

    fn can_enter(&self, at: usize) -> bool {
        let world = &self.network.world;
        world.processes[at].session.is_some()
            && match &world.processes[at].machine {
                Role::Owner(_, service) => self.incarnations[at] == 0 || service.has_ceased,
                Role::Assignor(_) => world.store.entries().all(|entry| *entry.key() != leader_key()),
            }
    }

    fn enter(&mut self, at: usize) {
        self.incarnations[at] += 1;
        let process = &mut self.network.world.processes[at];
        let Role::Owner(_, service) = &mut process.machine else {
            let leader = Guard::Held(self.create(at, leader_key(), Bytes::new()));
            return self
                .request(at, Request::Assignor(assignor::Request::Lead(Term { leader, policy: POLICY })));
        };
        service.has_ceased = false;
        let name = Name::internal(format!("{}-{}", process.session.as_ref().unwrap(), self.incarnations[at]));
        let record = format!(r#"{{"node":"n{at}","weight":1,"ready":true}}"#);
        let member = self.create(at, keys().members.key(name), record.into());
        let begin =
            owner::Request::Begin(owner::Options { count: self.partitions, ..owner::Options::default() });
        self.request(at, Request::Owner(begin));
        self.request(at, Request::Owner(owner::Request::Entered(member)));
    }

    fn create(&mut self, at: usize, key: Key, value: Bytes) -> Stamp {
        let stamp = self.commit(at, &Txn::new().create_owned(key, value, Naming::Reusable)).unwrap();
        self.entries[at] = Some(stamp.clone());
        stamp
    }

    fn commit(&mut self, at: usize, txn: &Txn) -> Option<Stamp> {
        let world = &mut self.network.world;
        match world.store.commit(world.processes[at].session.as_ref().unwrap(), txn, world.now) {
            Ok(Outcome::Committed(mut committed)) => committed.stamps.remove(0),
            other => panic!("the model cannot write: {other:?}"),
        }
    }

    fn notice_removal(&mut self, at: usize) {
        let Some(entry) = self.entries[at].take() else { return };
        let request = match self.network.world.processes[at].machine {
            Role::Owner(..) => Request::Owner(owner::Request::Gone(entry)),
            Role::Assignor(_) => Request::Assignor(assignor::Request::Deposed),
        };
        self.request(at, request);
    }

    fn stop(&mut self, at: usize, partition: u32) {
        let Role::Owner(_, service) = &mut self.network.world.processes[at].machine else { return };
        let token = service.runs.remove(&partition).unwrap().token;
        self.request(at, Request::Owner(owner::Request::Stopped { partition, token }));
    }

    fn request(&mut self, at: usize, request: Request) {
        self.network.world.processes[at].feed(Input::Request(request));
    }

    fn check(&mut self) {
        for process in &mut self.network.world.processes {
            let Role::Owner(_, service) = &mut process.machine else { continue };
            for (partition, token) in service.started.drain(..) {
                let before = self.tokens.insert(partition, token);
                assert!(before < Some(token), "partition {partition} has token {token} after {before:?}");
            }
        }
        for partition in 0..self.partitions {
            let runs = self.services().filter_map(|service| service.runs.get(&partition));
            assert!(runs.filter(|run| !run.is_lost).count() <= 1, "partition {partition} runs twice");
        }
    }
}

impl Model for Cluster {
    type Event = Event;

    fn due(&self) -> Vec<Event> {
        let mut events: Vec<Event> = self.network.due().into_iter().map(Event::Network).collect();
        for (at, process) in self.network.world.processes.iter().enumerate() {
            match &self.entries[at] {
                None if self.can_enter(at) => events.push(Event::Enter { at }),
                Some(entry) if !self.is_stored(entry) => events.push(Event::NoticeRemoval { at }),
                _ => {}
            }
            if let Role::Owner(_, service) = &process.machine {
                let stopping = service.runs.iter().filter(|(_, run)| run.must_stop);
                events.extend(stopping.map(|(partition, _)| Event::Stop { at, partition: *partition }));
            }
        }
        events
    }

    fn possible(&self) -> Vec<Event> {
        let has_entry = |at: &usize| self.entries[*at].as_ref().is_some_and(|entry| self.is_stored(entry));
        let removals = (0..self.entries.len()).filter(|at| self.removals > 0 && has_entry(at));
        let network = self.network.possible().into_iter().map(Event::Network);
        network.chain(removals.map(|at| Event::Remove { at })).collect()
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Network(event) => {
                self.network.apply(event);
                if let NetworkEvent::Lose { at } | NetworkEvent::NoticeLoss { at } = event {
                    self.notice_removal(at);
                }
            }
            Event::Enter { at } => self.enter(at),
            Event::NoticeRemoval { at } => self.notice_removal(at),
            Event::Remove { at } => {
                self.removals -= 1;
                self.commit(at, &Txn::new().delete(self.entries[at].clone().unwrap()));
            }
            Event::Stop { at, partition } => self.stop(at, partition),
        }
        self.network.drop_history();
        self.check();
    }

    fn finish(mut self) {
        self.settle(|_| true);
        let counts: Vec<usize> = self.services().map(|service| service.runs.len()).collect();
        let is_level = counts.iter().all(|count| counts.iter().all(|other| count.abs_diff(*other) <= 1));
        let has_all = counts.iter().sum::<usize>() == self.partitions as usize;
        assert!(is_level && has_all, "the members end with {counts:?} of {} partitions", self.partitions);
    }

    fn fingerprint(&self) -> u64 {
        fingerprint(&(
            self.network.fingerprint(),
            &self.entries,
            &self.incarnations,
            &self.tokens,
            self.removals,
        ))
    }
}

fn keys() -> Keys {
    Keys::new(&Name::internal("p"))
}

fn leader_key() -> Key {
    Collection::of(KIND, &[&Name::internal("leader")]).key(Name::internal("leader"))
}
