//! Mutexes, read-write locks, semaphores and slots: all that is acquired and released.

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
        Ok(Operation::of(self.0.get()?.clone().acquire(waits)))
    }
}

impl Kind {
    async fn acquire(self, waits: bool) -> Result<Option<Guard>, Error> {
        Ok(match self {
            Self::Mutex(lock) => {
                let guard = if waits { Some(lock.acquire().await?) } else { lock.try_acquire().await? };
                guard.map(|guard| Guard::new(guard.grant(), Held::Mutex(guard)))
            }
            Self::Mutexes(lock) => {
                let guard = if waits { Some(lock.acquire().await?) } else { lock.try_acquire().await? };
                guard.and_then(|guard| {
                    let tokens = guard.grants().map(|it| (it.name().to_owned(), json!(it.token()))).collect();
                    let first = guard.grants().next()?.clone();
                    Some(Guard::new(first, Held::Mutexes(guard)).with(serde_json::Value::Object(tokens)))
                })
            }
            Self::Read(lock) => {
                let guard = if waits { Some(lock.read().await?) } else { lock.try_read().await? };
                guard.map(|guard| Guard::new(guard.grant(), Held::Read(guard)))
            }
            Self::Write(lock) => {
                let guard = if waits { Some(lock.write().await?) } else { lock.try_write().await? };
                guard.map(|guard| Guard::new(guard.grant(), Held::Write(guard)))
            }
            Self::Permits(lock, weight) => {
                let guard = if waits {
                    Some(lock.acquire_many(weight).await?)
                } else {
                    lock.try_acquire_many(weight).await?
                };
                guard.map(|guard| Guard::new(guard.grant(), Held::Permits(guard)))
            }
            Self::Slots(slots) => {
                let slot = if waits { Some(slots.acquire().await?) } else { slots.try_acquire().await? };
                slot.map(|slot| {
                    let number = json!(slot.ordinal());
                    Guard::new(slot.grant(), Held::Slot(slot)).with(number)
                })
            }
        })
    }
}
