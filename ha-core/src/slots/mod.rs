//! Slots: one of so many configurations for each process, with a token.

pub(crate) mod record;
mod state;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use tokio::sync::oneshot;

use crate::defects::{Bug, planted};
use crate::engine::{Driver, Engine};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::note::Note;
use crate::report::{Holder, Reading};
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason, Shared, closed};
use crate::sync::lock;
use state::{Delivery, Request, State};

/// What a grant of this recipe is called.
const NOUN: &str = "slot";

/// Gives each process one of *n* configurations, addresses or licences. Slots are numbered from 0.
///
/// Cheap to clone. Get it from [`Coordinator::slots`](crate::Coordinator::slots).
///
/// ```
/// # use std::sync::Arc;
/// # use ha_core::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha_core::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("box-1").connect().await?;
/// let regions = ["north", "south", "east"];
/// let slot = node.slots("collectors", 3)?.acquire().await?;
/// println!("collects from {}", regions[slot.ordinal() as usize]);
/// // Dropping the slot gives it back.
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * A slot has at most one valid holder, each with a larger token than all before it.
/// * The slot of a holder that dies is free within the granted ttl and the backend's expiry slack.
/// * Waiting sends no requests: the waiter is woken.
///
/// # Not promised
/// Waiters are served in no particular order. All processes must name the same number of slots; a process
/// that names fewer uses the first ones only.
#[derive(Clone)]
#[must_use = "a slot is held once it is acquired"]
pub struct Slots {
    engine: Arc<Engine<State>>,
    count: u32,
    note: Note,
}

impl Slots {
    /// The most slots of one name.
    pub const MAX_COUNT: u32 = 1_000;

    pub(crate) fn new(shared: &Arc<Shared>, name: Name, count: u32) -> Result<Self, Error> {
        if count == 0 || count > Self::MAX_COUNT {
            return Err(Error::new(ErrorKind::InvalidInput, "use slots")
                .on(format_args!("\"{name}\""))
                .because(format_args!("{count} slots; there are 1 to {}", Self::MAX_COUNT)));
        }
        let engine = shared.recipe("slots", &name, || {
            Engine::start(
                shared,
                name.clone(),
                State::new(&name, shared.identity().node.clone()),
                Ports::new(name.clone()),
            )
        });
        Ok(Self { engine, count, note: Note::default() })
    }

    /// Stores `text` with each grant of this handle, for operators who [inspect](crate::inspect) it.
    ///
    /// # Errors
    /// `TooLarge` beyond 1,024 bytes.
    pub fn note(mut self, text: &str) -> Result<Self, Error> {
        self.note = Note::parse(text)?;
        Ok(self)
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.engine.callers.name.as_str()
    }

    /// How many slots there are.
    #[must_use]
    pub fn count(&self) -> u32 {
        self.count
    }

    /// Takes a slot, and waits until one is free. Asked several times, a process holds several.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no slot behind: one that was taken is given back in the background.
    pub async fn acquire(&self) -> Result<Slot, Error> {
        let taken = self.ask(true).await?;
        taken.ok_or_else(|| closed("acquire slot", self.name()))
    }

    /// Takes a slot if one is free; `None` otherwise, at once.
    ///
    /// # Errors
    /// `Unavailable` while the backend cannot be reached, `Recovering` while it holds back grants. `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self) -> Result<Option<Slot>, Error> {
        self.ask(false).await
    }

    /// Asks the store who has the slot `ordinal`; `None` if it is free.
    ///
    /// # Errors
    /// `Unavailable` while the store cannot be reached; `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn holder(&self, ordinal: u32) -> Result<Option<Holder>, Error> {
        let slots = record::read(&Reading::begin(self.engine.shared()), &self.engine.callers.name).await?;
        Ok(slots.and_then(|mut slots| slots.holders.remove(&ordinal)))
    }

    async fn ask(&self, waits: bool) -> Result<Option<Slot>, Error> {
        self.engine.shared().refuse_fork("acquire slot", self.name())?;
        let (sender, answer) = oneshot::channel();
        let callers = &self.engine.callers;
        let caller = callers.next.fetch_add(1, Ordering::Relaxed);
        lock(&callers.waiters).insert(caller, sender);
        let mut waiting = Waiting { engine: &self.engine, caller: Some(caller) };
        self.engine.request(Request::Take { caller, count: self.count, waits, note: self.note.clone() });
        let answer = answer.await;
        waiting.caller = None;
        answer.unwrap_or_else(|_gone| Err(closed("acquire slot", self.name())))
    }
}

impl fmt::Debug for Slots {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Slots").field("name", &self.name()).field("count", &self.count).finish()
    }
}

struct Waiting<'a> {
    engine: &'a Arc<Engine<State>>,
    caller: Option<u64>,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        if let Some(caller) = self.caller.filter(|_| !self.engine.shared().is_forked()) {
            lock(&self.engine.callers.waiters).remove(&caller);
            self.engine.request(Request::Cancel { caller });
        }
    }
}

/// A slot, held. Derefs to [`Grant`]. Dropping it gives it back in the background.
#[must_use = "dropping a slot gives it back"]
pub struct Slot {
    engine: Arc<Engine<State>>,
    ordinal: u32,
    number: u64,
    grant: Grant,
    released: bool,
}

impl Slot {
    /// Which one it is, from 0 on.
    #[must_use]
    pub fn ordinal(&self) -> u32 {
        self.ordinal
    }

    /// A clone of the grant, for work that is spawned.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.grant.clone()
    }
}

impl Slot {
    /// Gives it back, and returns once others can have it. A broken connection does not lose that: it is repeated until it is done or the session, and the slot with it, is over.
    ///
    /// # Errors
    /// None at present.
    ///
    /// # Cancel safety
    /// It goes on in the background.
    pub async fn release(mut self) -> Result<(), Error> {
        if self.engine.shared().is_forked() {
            return Ok(());
        }
        let (sender, done) = oneshot::channel();
        let caller = self.engine.callers.next.fetch_add(1, Ordering::Relaxed);
        lock(&self.engine.callers.releases).insert(caller, sender);
        self.let_go(Some(caller));
        // An answer that cannot come any more means that the session is over.
        drop(done.await);
        Ok(())
    }

    fn let_go(&mut self, caller: Option<u64>) {
        self.released = true;
        end(&self.engine, self.number, LossReason::Released);
        self.engine.request(Request::Release { number: self.number, caller });
    }
}

impl Deref for Slot {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.grant
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        if !self.released && !self.engine.shared().is_forked() && !planted(Bug::DroppedSlotKept) {
            self.let_go(None);
        }
    }
}

impl fmt::Debug for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Slot")
            .field("ordinal", &self.ordinal)
            .field("grant", &self.grant)
            .finish_non_exhaustive()
    }
}

/// The answer to a caller: a slot, or `None` for one that does not wait.
type Answer = oneshot::Sender<Result<Option<Slot>, Error>>;

/// Where callers of one name wait.
struct Ports {
    name: Name,
    next: AtomicU64,
    waiters: Mutex<BTreeMap<u64, Answer>>,
    grants: Mutex<BTreeMap<u64, Grant>>,
    releases: Mutex<BTreeMap<u64, oneshot::Sender<()>>>,
}

impl Ports {
    fn new(name: Name) -> Self {
        Self {
            name,
            next: AtomicU64::new(1),
            waiters: Mutex::default(),
            grants: Mutex::default(),
            releases: Mutex::default(),
        }
    }

    fn answer(&self, caller: u64, answer: Result<Option<Slot>, Error>) {
        let waiter = lock(&self.waiters).remove(&caller);
        if let Some(waiter) = waiter {
            // A slot that nobody takes any more gives itself back when it is dropped here.
            drop(waiter.send(answer));
        }
    }
}

fn end(engine: &Engine<State>, number: u64, reason: LossReason) {
    let ended = lock(&engine.callers.grants).remove(&number);
    if let Some(grant) = ended {
        grant.end(reason);
        engine.shared().ended(NOUN, &grant);
    }
}

impl Driver for State {
    type Callers = Ports;

    fn grants(callers: &Ports) -> Vec<(u64, Grant)> {
        lock(&callers.grants).iter().map(|(id, grant)| (*id, grant.clone())).collect()
    }

    fn give_up(engine: &Arc<Engine<Self>>, number: u64, _: Option<Successor>) {
        end(engine, number, LossReason::Requested);
    }

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        match delivery {
            Delivery::Taken { want, ordinal, number, stamp } => {
                let Some(life) = life.filter(|life| life.is_valid()) else {
                    return engine.request(Request::Undelivered { want, number });
                };
                let grant = Grant::new(NOUN, engine.callers.name.clone(), stamp, Arc::clone(life));
                engine.shared().granted(NOUN, &grant);
                lock(&engine.callers.grants).insert(number, grant.clone());
                let slot = Slot { engine: Arc::clone(engine), ordinal, number, grant, released: false };
                engine.callers.answer(want.caller, Ok(Some(slot)));
            }
            Delivery::Nothing { caller } => engine.callers.answer(caller, Ok(None)),
            Delivery::Rejected { caller, error } => engine.callers.answer(caller, Err(error)),
            Delivery::Released { caller } => {
                let sender = lock(&engine.callers.releases).remove(&caller);
                // Whoever released may have stopped waiting.
                sender.into_iter().for_each(|sender| sender.send(()).unwrap_or_default());
            }
            Delivery::Lost { number, reason } => end(engine, number, reason),
        }
    }
}
