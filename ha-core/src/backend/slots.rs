//! Which slots of a session are free.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::sync::lock;

/// Numbers for the places in which a store notes the commits of one session.
///
/// A commit writes its id into its slot, as the mark that [`find`](super::CommitProtocol::find)
/// looks for. It keeps the slot until it is resolved, and the next commit overwrites the mark. The
/// lowest free number is taken, so a session has no more marks than it had commits at once.
#[derive(Debug)]
pub struct OpSlots(Arc<Shared>);

/// A slot that is taken until it is dropped.
#[derive(Debug)]
#[must_use = "dropping it frees the slot"]
pub struct OpSlot {
    slots: Arc<Shared>,
    number: u32,
}

#[derive(Debug)]
struct Shared {
    /// One permit for each free number.
    permits: Semaphore,
    free: Mutex<Free>,
}

#[derive(Debug)]
struct Free {
    returned: BTreeSet<u32>,
    never_taken: RangeInclusive<u32>,
}

impl OpSlots {
    /// Slots with these numbers, all free.
    #[must_use]
    pub fn new(numbers: RangeInclusive<u32>) -> Self {
        let permits = Semaphore::new(numbers.size_hint().0.min(Semaphore::MAX_PERMITS));
        let free = Mutex::new(Free { returned: BTreeSet::new(), never_taken: numbers });
        Self(Arc::new(Shared { permits, free }))
    }

    /// Takes the lowest free slot; `None` if all are taken.
    #[must_use]
    pub fn try_take(&self) -> Option<OpSlot> {
        self.0.permits.try_acquire().ok().map(|permit| self.slot_for(permit))
    }

    /// Takes the lowest free slot once there is one. Callers are served in order.
    ///
    /// # Cancel safety
    /// It takes nothing, and loses its place in the queue.
    pub async fn take(&self) -> OpSlot {
        match self.0.permits.acquire().await {
            Ok(permit) => self.slot_for(permit),
            Err(_closed) => unreachable!("the semaphore of the slots is never closed"),
        }
    }

    fn slot_for(&self, permit: SemaphorePermit<'_>) -> OpSlot {
        permit.forget();
        let mut free = lock(&self.0.free);
        let number = free.returned.pop_first().or_else(|| free.never_taken.next());
        OpSlot { slots: Arc::clone(&self.0), number: number.expect("each permit stands for a free slot") }
    }
}

impl OpSlot {
    /// Its number.
    #[must_use]
    pub fn number(&self) -> u32 {
        self.number
    }
}

impl Drop for OpSlot {
    fn drop(&mut self) {
        lock(&self.slots.free).returned.insert(self.number);
        self.slots.permits.add_permits(1);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::OpSlots;

    #[test]
    fn the_lowest_free_slot_is_taken() {
        let slots = OpSlots::new(0..=u32::MAX);
        let mut taken: Vec<_> = (0..100_000).map(|_| slots.try_take().unwrap()).collect();
        assert_eq!(taken[99_999].number(), 99_999);
        drop((taken.remove(70), taken.remove(17)));
        let again = [(); 3].map(|()| slots.try_take().unwrap());
        assert_eq!(again.map(|slot| slot.number()), [17, 70, 100_000]);
    }

    #[test]
    fn beyond_the_last_number_a_caller_is_refused_or_waits() {
        let slots = OpSlots::new(1..=9_999);
        let mut taken: Vec<_> = std::iter::from_fn(|| slots.try_take()).collect();
        assert_eq!((taken.len(), taken[0].number(), taken[9_998].number()), (9_999, 1, 9_999));
        let mut next = pin!(slots.take());
        assert!(next.as_mut().now_or_never().is_none());
        drop(taken.swap_remove(17));
        assert!(slots.try_take().is_none(), "the caller that waits is first");
        assert_eq!(next.now_or_never().map(|slot| slot.number()), Some(18));
    }
}
