//! The last word of a holder.
//!
//! Whoever waits sees the place ahead vanish, and has to look at the queue: its holder may have released the lock, or somebody may have died in mid-queue. That look is a round trip
//! between two holders. So whoever releases a mutex that others wait for first says so in its place, and deletes that with whatever it commits next. Only the holder says
//! that, and it was the first in the queue, so the one behind it is the first now.
//!
//! A place is granted from a view that shows it (R9), and here nothing shows it. It was there when it was created, and does not vanish while the session lives, unless somebody deletes it
//! by hand. So whoever holds the lock for more than a moment looks whether its place is there. Where it heard only that the place ahead was written, it also looks whether that was the word.

use std::time::Duration;

use super::admission::{Finding, Look};
use super::place::{Ahead, Place, Status};
use super::{Asked, Delivery, Outputs, Queue};
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::error::Error;
use crate::lock::record::{Kind, Record, Share, share_ahead};
use crate::names::Key;
use crate::runtime::Instant;
use crate::spi::{Change, Committed, Entry, Listing, Page, Stamp, Txn, WatchEvent};

/// For how long the entry waits for something else that is committed. It is in nobody's way meanwhile.
const LINGER: Duration = Duration::from_millis(50);
/// How long after its turn has come a holder looks whether its place is there.
const CONFIRM_AFTER: Duration = Duration::from_millis(10);

impl Queue {
    /// Whether the holder of a place that is left is to say that it released it.
    pub(super) fn is_to_tell(&self, place: u64) -> bool {
        !self.closing && self.places.iter().any(|other| other.id == place && other.tells)
    }

    /// Lets the place with this stamp say that it was released.
    pub(super) fn last_word(&self, stamp: Stamp) -> Txn {
        Txn::new().update(stamp, Record::new(self.kind, &self.node, Share::Nothing).encode())
    }

    /// The entry of `place` says that it was released, if that was committed. Otherwise somebody has changed it, or deleted it.
    pub(super) fn on_told(
        &mut self,
        place: u64,
        next: Option<u64>,
        about: Option<u64>,
        committed: Option<Committed>,
        now: Instant,
        out: &mut Outputs,
    ) {
        let Some(Committed { stamps, reads, .. }) = committed else {
            self.drop_place(next);
            self.delete_untold(place);
            return;
        };
        let mut stamps = stamps.into_iter().flatten();
        if let (Some(place), Some(stamp)) = (self.place(place), stamps.next())
            && let Status::Leaving { caller, .. } = &place.status
        {
            out.extend(caller.map(|caller| Output::Deliver(Delivery::Released { caller })));
            place.status = Status::Released { stamp, until: now + LINGER, along: None };
            place.tells = false;
            let key = place.key.clone();
            self.forget_ahead(&key);
        }
        self.expected.released(now, next.is_some() && self.waiters.is_empty());
        if let Some(next) = next {
            self.on_created(next, stamps.next());
        }
        if let Some(about) = about {
            self.on_view(about, reads.first(), out);
        }
    }

    /// The word could not be said: the place is deleted like any other.
    pub(super) fn delete_untold(&mut self, place: u64) {
        if let Some(place) = self.place(place) {
            place.tells = false;
            place.set_sent(false);
        }
    }

    /// Lets `txn`, which was asked for with this tag, delete what says that it was released.
    pub(super) fn take_along(&mut self, tag: u64, mut txn: Txn) -> Txn {
        for place in &mut self.places {
            if let Status::Released { stamp, along: along @ None, .. } = &mut place.status {
                txn = txn.delete(stamp.clone());
                *along = Some(tag);
            }
        }
        txn
    }

    /// What was asked for with this tag is done, or not: then what it took along is deleted by itself. Returns whether it took something along.
    pub(super) fn took_along(&mut self, tag: u64, is_done: bool) -> bool {
        let mut had_company = false;
        let was_along = |place: &Place| matches!(place.status, Status::Released { along: Some(along), .. } if along == tag);
        while let Some(at) = self.places.iter().position(was_along) {
            had_company = true;
            if is_done {
                let gone = self.remove(at);
                self.reuse(&gone.key);
            } else {
                self.places[at].end_released();
            }
        }
        had_company
    }

    /// Deletes what has waited long enough for something else.
    pub(super) fn end_released(&mut self, now: Instant) {
        let is_over = self.closing || self.reconciling;
        for place in &mut self.places {
            if matches!(place.status, Status::Released { until, along: None, .. } if is_over || until <= now)
            {
                place.end_released();
            }
        }
    }

    /// When there is something to do next.
    pub(super) fn next_of_released(&self) -> Option<Instant> {
        let next = self.places.iter().filter_map(|place| match place.status {
            Status::Released { until, along: None, .. } => Some(until),
            Status::Granted { .. } if self.retry_at.is_none() => place.confirm_at,
            _ => None,
        });
        next.min()
    }

    /// Whether a place of ours with this key is gone or was released, though an answer may still show it as it was.
    pub(super) fn is_past(&self, key: &Key) -> bool {
        let is_released = |place: &Place| matches!(place.status, Status::Released { .. });
        self.is_gone(key) || self.place_at(key).is_some_and(is_released)
    }

    /// Whether `ahead`, which keeps our first place out, says in this event that it was released.
    pub(super) fn says_released(&self, ahead: &Stamp, event: &WatchEvent) -> bool {
        let says = |entry: &Entry| {
            entry.stamp().is_same_incarnation(ahead)
                && matches!(share_ahead(entry, self.kind), Ok(Share::Nothing))
        };
        // Nothing else is written to the place of a mutex, unless by hand.
        let is_touch_enough = self.kind == Kind::Mutex || planted(Bug::AnyTouchIsTheWord);
        match event {
            WatchEvent::Snapshot { entries, .. } => entries.iter().any(says),
            WatchEvent::Changed { changes, .. } => changes.iter().any(|change| match change {
                Change::Put(entry) => says(entry),
                Change::Touched(stamp) => is_touch_enough && stamp.is_same_incarnation(ahead),
                Change::Removed(_) => false,
            }),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        }
    }

    /// `ahead` was released, and with it whoever was before: it is the turn of the one behind it.
    pub(super) fn follow(&mut self, ahead: &Stamp, now: Instant) {
        self.set_behind(ahead.key(), &Ahead::Nobody);
        for place in &mut self.places {
            if matches!(place.status, Status::Queued { ahead: Ahead::Nobody, .. })
                && !planted(Bug::LetInUnseen)
            {
                place.confirm_at = Some(now + CONFIRM_AFTER);
            }
        }
    }

    /// Asks whether places that are held are there.
    pub(super) fn ask_held(&mut self, now: Instant, out: &mut Outputs) {
        let is_due = |place: &&mut Place| {
            matches!(place.status, Status::Granted { .. }) && place.confirm_at.is_some_and(|at| at <= now)
        };
        let Some(place) = self.places.iter_mut().find(is_due) else { return };
        place.confirm_at = None;
        let Status::Granted { stamp } = &place.status else { return };
        let page = if self.hears_touches {
            // Somebody else may have written there.
            Page::newest_up_to(stamp.created(), Look::entries(self.kind, place.share))
        } else {
            Page::only(place.key.name().clone())
        };
        let place = place.id;
        // Not a relaxed page: an older state can show a place that is gone, and nobody looks again.
        let tag = self.ask(Asked::Held(place));
        out.push(Output::List { tag, collection: self.collection.clone(), page });
    }

    /// What is there of a place that is held, and ahead of it if that was asked.
    pub(super) fn on_held(
        &mut self,
        place: u64,
        listing: Result<Listing, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        let Some(at) = self.places.iter().position(|other| other.id == place) else { return };
        let place = &mut self.places[at];
        let Status::Granted { stamp } = &place.status else { return };
        let Ok(listing) = listing else {
            place.confirm_at = Some(now + LINGER);
            return;
        };
        let is_own = |entry: &Entry| entry.stamp().is_same_incarnation(stamp);
        let Some(own) = listing.entries().iter().position(is_own) else {
            let gone = self.remove(at);
            out.push(Output::Deliver(Delivery::Removed { place: gone.id }));
            return;
        };
        let older = &listing.entries()[own + 1..];
        let mut look = Look::new(self.kind, place.share, stamp.created());
        if !matches!(look.take(older, false, |_| false), Ok(Finding::Free)) {
            // It never had its turn, and tells nobody that it had.
            place.tells = false;
            place.leave(None);
            out.push(Output::Deliver(Delivery::Removed { place: place.id }));
        }
    }
}

impl Place {
    /// Nothing takes the entry along: it is deleted by itself.
    fn end_released(&mut self) {
        if let Status::Released { stamp, .. } = &self.status {
            self.status = Status::Leaving { stamp: stamp.clone(), sent: false, caller: None };
        }
    }
}
