//! Slots: each process holds one of *n* numbered things, with a token.
//!
//! Start with [`Slots`]. A [`Slot`] is the grant of one number.

// `state` is the protocol, and explains why it is safe. `driver` carries its results to the callers.
// `record` is the stored format, and `report` reads it for operators.

mod driver;
mod record;
pub(crate) mod report;
mod state;

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use futures_util::TryFutureExt;

use crate::defects::{Bug, planted};
use crate::engine::Engine;
use crate::engine::holding::{self, Held};
use crate::error::{Error, ErrorKind};
use crate::failure::Failure;
use crate::names::Name;
use crate::note::Note;
pub use crate::report::Holder;
use crate::report::Reading;
use crate::session::{Grant, LossReason, Shared, closed, unless_stopping};
use crate::stored::Kind;
use crate::supervisor::{HOLD_BACK, Rule, Supervisor};
use driver::SlotCallers;
use state::{ACQUIRE, Request, State, Want};

/// Gives each process one of *n* configurations, addresses or licences. Slots are numbered from 0.
///
/// Cheap to clone. Get it from [`Coordinator::slots`](crate::Coordinator::slots).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// let regions = ["north", "south", "east"];
/// let slot = node.slots("collectors", 3)?.acquire().await?;
/// println!("collects from {}", regions[slot.ordinal() as usize]);
/// // Dropping the slot gives it back.
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * A slot has at most one valid holder. Each holder has a larger token than all before it.
/// * The slot of a holder that dies is free within the granted ttl and the backend's expiry slack.
/// * A waiter sends no requests. A watch wakes it.
///
/// # Not promised
/// Waiters are served in no particular order. All processes must pass the same number of slots. A
/// process that passes fewer uses only the first ones.
#[derive(Clone)]
#[must_use = "a slot is held once it is acquired"]
pub struct Slots {
    engine: Arc<Engine<State>>,
    count: u32,
    note: Note,
}

impl Slots {
    /// The maximum number of slots with one name.
    pub const MAX_COUNT: u32 = 1_000;

    pub(crate) fn new(shared: &Arc<Shared>, name: Name, count: u32) -> Result<Self, Error> {
        if count == 0 || count > Self::MAX_COUNT {
            return Err(Error::new(ErrorKind::InvalidInput, "use slots")
                .on(format_args!("\"{name}\""))
                .because(format_args!("{count} slots were asked for; use 1 to {}", Self::MAX_COUNT)));
        }
        let engine = Engine::of(shared, Kind::Slots, "slots", &name, || {
            (State::new(&name, shared.identity().node.clone()), SlotCallers::default())
        });
        Ok(Self { engine, count, note: Note::default() })
    }

    /// Stores `text` with each grant of this handle, for operators who [inspect](crate::inspect)
    /// it.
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
        self.engine.name().as_str()
    }

    /// How many slots there are.
    #[must_use]
    pub fn count(&self) -> u32 {
        self.count
    }

    /// Waits for a slot, and calls `handler` with a clone of `state`, the number of the slot and its
    /// grant. After a loss it waits for the next slot. Returns `Ok` once a shutdown has ended the
    /// work or the wait.
    ///
    /// ```no_run
    /// # use ha_core as ha;
    /// use ha::{Failure, Grant};
    ///
    /// async fn collect(regions: [&str; 3], slot: u32, grant: Grant) -> Result<(), Failure> {
    ///     loop {
    ///         println!("collects from {} with token {}", regions[slot as usize], grant.token());
    ///         tokio::time::sleep(std::time::Duration::from_secs(60)).await;
    ///     }
    /// }
    ///
    /// # async fn example(node: ha::Coordinator) -> Result<(), ha::Error> {
    /// node.slots("collectors", 3)?.run_with(["north", "south", "east"], collect).await
    /// # }
    /// ```
    ///
    /// # Guarantees
    /// * When the slot is lost, the handler is dropped first. Tasks that it has spawned must watch
    ///   [`Grant::cancellation`].
    /// * A handler that fails, panics or returns is logged, and the slot is released. This node asks again
    ///   after a pause, which doubles from a second to a minute.
    ///
    /// # Errors
    /// As [`acquire`](Self::acquire), except that a shutdown is no error.
    ///
    /// # Cancel safety
    /// Dropping the future drops the handler, then releases the slot in the background.
    pub async fn run_with<S, F, Fut>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, u32, Grant) -> Fut + Send,
        Fut: Future<Output = Result<(), Failure>> + Send,
    {
        let work = move |slot: &Slot| handler(state.clone(), slot.ordinal(), slot.grant());
        let shared = self.engine.shared();
        let supervisor = Supervisor::of_process(Arc::clone(shared.runtime()), Rule::LASTING, HOLD_BACK);
        holding::run(shared, &supervisor, || self.acquire(), work).await
    }

    /// Like [`run_with`](Self::run_with), for a function with any error type, such as `anyhow::Error`. A
    /// closure has to name its error type here, so pass closures to `run_with`.
    ///
    /// # Errors
    /// As [`run_with`](Self::run_with).
    ///
    /// # Cancel safety
    /// As [`run_with`](Self::run_with).
    pub async fn run_fn<S, F, Fut, E>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, u32, Grant) -> Fut + Send,
        Fut: Future<Output = Result<(), E>> + Send,
        E: Into<Failure>,
    {
        self.run_with(state, move |state, slot, grant| handler(state, slot, grant).map_err(E::into)).await
    }

    /// Waits until a slot is free, and takes it. A process that calls this several times holds
    /// several slots.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no slot behind. One that was already taken is released in the
    /// background.
    pub async fn acquire(&self) -> Result<Slot, Error> {
        let taken = self.take(true).await?;
        taken.ok_or_else(|| closed(ACQUIRE, self.name()))
    }

    /// Takes a slot if one is free. Otherwise returns `None` at once. It decides by a watch, so it can
    /// miss a slot that was released just now.
    ///
    /// # Errors
    /// * `Unavailable` while the backend cannot be reached.
    /// * `Recovering` while the store holds back grants after a rollback.
    /// * `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self) -> Result<Option<Slot>, Error> {
        self.take(false).await
    }

    /// Reads the holder of the slot `ordinal` from the store. Returns `None` if the slot is free.
    ///
    /// # Errors
    /// `Unavailable` while the store cannot be reached; `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn holder(&self, ordinal: u32) -> Result<Option<Holder>, Error> {
        let slots = report::read(&Reading::begin(self.engine.shared()), self.engine.name()).await?;
        Ok(slots.and_then(|mut slots| slots.holders.remove(&ordinal)))
    }

    async fn take(&self, waits: bool) -> Result<Option<Slot>, Error> {
        let take = |caller| Request::Take(Want { caller, count: self.count, waits, note: self.note.clone() });
        let cancel = |caller| Request::Cancel { caller };
        let taken = self.engine.call_or_cancel(ACQUIRE, &self.engine.callers.takes, take, cancel).await;
        unless_stopping(taken).await
    }
}

impl fmt::Debug for Slots {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Slots").field("name", &self.name()).field("count", &self.count).finish()
    }
}

/// A slot that this process holds. Derefs to [`Grant`]. Dropping it releases the slot in the
/// background.
#[must_use = "dropping a slot gives it back"]
pub struct Slot {
    engine: Arc<Engine<State>>,
    ordinal: u32,
    /// The number by which the machine knows the grant.
    number: u64,
    grant: Grant,
    is_released: bool,
}

impl Slot {
    /// The number of the slot, counted from 0.
    #[must_use]
    pub fn ordinal(&self) -> u32 {
        self.ordinal
    }

    /// A clone of the grant, for spawned tasks.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.grant.clone()
    }

    /// Releases the slot, and returns once other processes can take it.
    ///
    /// If the connection breaks, the release is retried until it is done or the session has ended.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// The release continues in the background.
    pub async fn release(mut self) -> Result<(), Error> {
        if self.engine.shared().is_forked() {
            return Ok(());
        }
        let (caller, done) = self.engine.callers.releases.register();
        self.begin_release(Some(caller));
        // If the answer never comes, the session has ended, which frees the slot too.
        drop(done.await);
        Ok(())
    }

    fn begin_release(&mut self, caller: Option<u64>) {
        self.is_released = true;
        self.engine.callers.grants.end(self.engine.shared(), self.number, LossReason::Released);
        self.engine.request(Request::Release { number: self.number, caller });
    }
}

impl Deref for Slot {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.grant
    }
}

impl Held for Slot {
    async fn give_up(self, _: Option<&Result<(), Failure>>) -> Result<(), Error> {
        self.release().await
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        if planted(Bug::DroppedSlotKept) {
            return;
        }
        if !self.is_released && !self.engine.shared().is_forked() {
            self.begin_release(None);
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
