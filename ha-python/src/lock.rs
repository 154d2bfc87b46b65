//! Mutexes, read-write locks, semaphores and slots: all that is acquired and released.

use std::time::Duration;

use ha::Error;
use ha::lock::{LockAll, Mutex, RwLock, Semaphore};
use ha::slots::Slots;
use pyo3::prelude::*;
use serde_json::json;

use crate::guard::{Guard, Held};
use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Lock(Home<Kind>);

#[derive(Clone)]
enum Kind {
    Mutex(Mutex),
    Mutexes(LockAll),
    Read(RwLock),
    Write(RwLock),
    Permits(Semaphore, u32),
    Slots(Slots),
}

#[pymethods]
impl Lock {
    #[staticmethod]
    fn mutex(node: &Node, name: &str, note: &str) -> Result<Self> {
        Ok(Self(Home::new(Kind::Mutex(node.get()?.mutex(name)?.note(note)?))))
    }

    #[staticmethod]
    fn mutexes(node: &Node, names: Vec<String>, note: &str) -> Result<Self> {
        Ok(Self(Home::new(Kind::Mutexes(
            node.get()?.lock_all(names.iter().map(String::as_str))?.note(note)?,
        ))))
    }

    #[staticmethod]
    fn rw_lock(node: &Node, name: &str, is_shared: bool, note: &str) -> Result<Self> {
        let lock = node.get()?.rw_lock(name)?.note(note)?;
        Ok(Self(Home::new(if is_shared { Kind::Read(lock) } else { Kind::Write(lock) })))
    }

    #[staticmethod]
    fn semaphore(node: &Node, name: &str, permits: u32, weight: u32, note: &str) -> Result<Self> {
        Ok(Self(Home::new(Kind::Permits(node.get()?.semaphore(name, permits)?.note(note)?, weight))))
    }

    #[staticmethod]
    fn slots(node: &Node, name: &str, count: u32, note: &str) -> Result<Self> {
        Ok(Self(Home::new(Kind::Slots(node.get()?.slots(name, count)?.note(note)?))))
    }

    /// Answers a guard, or `None` if it does not wait and the lock is taken.
    fn acquire(&self, waits: bool) -> Result<Operation> {
        Ok(Operation::of(self.0.get()?.clone().acquire(if waits { Wait::Forever } else { Wait::No })))
    }

    /// Answers a guard, or fails with the cause of the timeout.
    fn acquire_timeout(&self, timeout: Duration) -> Result<Operation> {
        Ok(Operation::of(self.0.get()?.clone().acquire(Wait::For(timeout))))
    }
}

#[derive(Clone, Copy)]
enum Wait {
    No,
    For(Duration),
    Forever,
}

/// Makes the one of three calls that `wait` chooses. Only the try can answer `None`.
macro_rules! call {
    ($wait:expr, $lock:ident, $try:ident, $timed:ident, $plain:ident $(, $weight:ident)?) => {
        match $wait {
            Wait::No => $lock.$try($($weight)?).await?,
            Wait::For(timeout) => Some($lock.$timed($($weight,)? timeout).await?),
            Wait::Forever => Some($lock.$plain($($weight)?).await?),
        }
    };
}

impl Kind {
    async fn acquire(self, wait: Wait) -> Result<Option<Guard>, Error> {
        Ok(match self {
            Self::Mutex(lock) => {
                let guard = call!(wait, lock, try_acquire, acquire_timeout, acquire);
                guard.map(|guard| Guard::new(guard.grant(), Held::Mutex(guard)))
            }
            Self::Mutexes(lock) => {
                call!(wait, lock, try_acquire, acquire_timeout, acquire).and_then(|guard| {
                    let tokens = guard.grants().map(|it| (it.name().to_owned(), json!(it.token()))).collect();
                    let first = guard.grants().next()?.clone();
                    Some(Guard::new(first, Held::Mutexes(guard)).with(serde_json::Value::Object(tokens)))
                })
            }
            Self::Read(lock) => {
                let guard = call!(wait, lock, try_read, read_timeout, read);
                guard.map(|guard| Guard::new(guard.grant(), Held::Read(guard)))
            }
            Self::Write(lock) => {
                let guard = call!(wait, lock, try_write, write_timeout, write);
                guard.map(|guard| Guard::new(guard.grant(), Held::Write(guard)))
            }
            Self::Permits(lock, weight) => {
                let guard = call!(wait, lock, try_acquire_many, acquire_many_timeout, acquire_many, weight);
                guard.map(|guard| Guard::new(guard.grant(), Held::Permits(guard)))
            }
            Self::Slots(slots) => {
                // Python times this wait itself.
                let slot = match wait {
                    Wait::No => slots.try_acquire().await?,
                    Wait::For(_) | Wait::Forever => Some(slots.acquire().await?),
                };
                slot.map(|slot| {
                    let number = json!(slot.ordinal());
                    Guard::new(slot.grant(), Held::Slot(slot)).with(number)
                })
            }
        })
    }
}
