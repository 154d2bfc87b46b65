//! The state that the sessions of one store share: its namespaces, under one lock.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Mutex;
use std::task::Waker;

use bytes::Bytes;

use crate::error::Error;
use crate::memory::faults::{FaultState, StoreFaults};
use crate::memory::namespace::Namespace;
use crate::runtime::Instant;
use crate::spi::{Name, SessionId};
use crate::sync::lock;

/// A store. Nothing in it outlives the process.
#[derive(Default)]
pub(super) struct Store {
    state: Mutex<State>,
    pub(super) faults: StoreFaults,
}

/// The index of a namespace in its store. Namespaces are never removed.
pub(super) type NamespaceId = usize;

/// The state under the lock.
#[derive(Default)]
pub(super) struct State {
    pub(super) namespaces: Vec<Namespace>,
    pub(super) by_name: BTreeMap<Name, NamespaceId>,
    sessions_opened: u64,
    pub(super) faults: FaultState,
}

impl Store {
    /// Runs `step` under the lock, and then wakes the tasks that it affected.
    pub(super) fn with<T>(&self, step: impl FnOnce(&mut State, &mut Wakes) -> T) -> T {
        let mut wakes = Wakes::default();
        let result = step(&mut lock(&self.state), &mut wakes);
        wakes.run();
        result
    }

    /// Like [`with`](Self::with) for one namespace. It first ends the sessions that are due at
    /// `now`.
    pub(super) fn access<T>(
        &self,
        namespace: NamespaceId,
        now: Instant,
        step: impl FnOnce(&mut Namespace, &mut Wakes) -> T,
    ) -> T {
        self.with(|state, wakes| {
            state.faults.observe_time(now);
            let namespace = &mut state.namespaces[namespace];
            namespace.reap(now, wakes);
            step(namespace, wakes)
        })
    }
}

impl Drop for Store {
    /// Wakes the reapers, so that they see that the store is gone and end.
    fn drop(&mut self) {
        self.with(|state, wakes| {
            state.namespaces.iter_mut().for_each(|namespace| namespace.wake_reapers(wakes));
        });
    }
}

impl fmt::Debug for Store {
    /// Shows the sessions, unless another thread holds the lock.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Store");
        if let Ok(state) = self.state.try_lock() {
            for (name, namespace) in &state.by_name {
                shown.field(name.as_str(), &state.namespaces[*namespace].sessions);
            }
        }
        shown.finish_non_exhaustive()
    }
}

impl State {
    /// The index of the namespace `name`, which is created on first use.
    pub(super) fn namespace(&mut self, name: &Name) -> NamespaceId {
        if let Some(id) = self.by_name.get(name) {
            return *id;
        }
        let id = self.namespaces.len();
        self.namespaces.push(Namespace::new(self.faults.new_journal()));
        self.by_name.insert(name.clone(), id);
        id
    }

    /// The namespace with the index `id`.
    pub(super) fn namespace_mut(&mut self, id: NamespaceId) -> &mut Namespace {
        &mut self.namespaces[id]
    }

    /// A session id that this store has never used.
    pub(super) fn next_session_id(&mut self) -> Result<SessionId, Error> {
        self.sessions_opened += 1;
        SessionId::parse(&base_36(self.sessions_opened))
    }
}

fn base_36(mut number: u64) -> String {
    let mut digits = Vec::new();
    loop {
        let digit = char::from_digit((number % 36) as u32, 36).unwrap_or('0');
        digits.push(digit);
        number /= 36;
        if number == 0 {
            return digits.into_iter().rev().collect();
        }
    }
}

/// Work that a step defers until the lock is released.
///
/// Waking or dropping a waker can run code that uses the store. Freeing old values takes time in
/// which other threads could use the store.
#[derive(Default)]
pub(super) struct Wakes {
    wake: Vec<Waker>,
    discard: Vec<Waker>,
    gone: Vec<Bytes>,
}

impl Wakes {
    /// Wakes the task that waits in `stored`.
    pub(super) fn wake(&mut self, stored: &mut Option<Waker>) {
        self.wake.extend(stored.take());
    }

    /// Stores `waker` in `stored`.
    pub(super) fn register(&mut self, stored: &mut Option<Waker>, waker: &Waker) {
        if !stored.as_ref().is_some_and(|waiting| waiting.will_wake(waker)) {
            self.discard.extend(stored.replace(waker.clone()));
        }
    }

    /// Reserves room for this many replaced or removed values.
    pub(super) fn reserve(&mut self, values: usize) {
        self.gone.reserve(values);
    }

    /// Frees a value that was replaced or removed.
    pub(super) fn free(&mut self, value: Bytes) {
        self.gone.push(value);
    }

    fn run(self) {
        self.wake.into_iter().for_each(Waker::wake);
    }
}
