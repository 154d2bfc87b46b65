//! The callers that add and change items, change the settings, delete a work-set and share a rate.

use std::time::Duration;

use ha_core::rate::{Rate, RateLimit};
use ha_core::runtime::Runtime;
use ha_core::work_set::{Cancelled, DeadLetterFilter, Item, Postponed, Replaced, Status, WorkSet};
use ha_core::{Coordinator, Error};

use super::referee::ANSWERS_WERE_TRUE;
use super::stored::{Set, State};
use super::{Pace, RATES, REMOVABLE, SCRATCH, Worker, headers_of, keys, retry};
use crate::sim::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::rules::Scope;
use crate::sim::world::cluster::nanos;
use crate::sim::world::node::EPOCH;

impl Node<Worker> {
    pub(super) fn start_callers(&self, coordinator: &Coordinator) -> Result<(), Error> {
        self.spawn(self.clone().change_items());
        self.spawn(self.clone().change_settings());
        if let Some(on_dead_letter) = self.choices().keys {
            self.spawn(self.clone().fill_queues(on_dead_letter));
            if self.choices().has_key_limits {
                self.spawn(self.clone().change_key_limits());
            }
        }
        if let Some(ttls) = self.choices().tolerance {
            self.spawn(self.clone().set_tolerance(self.plan.ttl * ttls));
        }
        if self.choices().has_extras {
            // A dead letter would keep this work-set from being deleted.
            let scratch = coordinator.work_set(SCRATCH.name)?.retry(retry().max_abandons(1_000));
            self.spawn(self.clone().use_scratch(scratch));
            let limit =
                coordinator.rate_limit("provider", self.plan.options.one_of("rate", &RATES).parse()?)?;
            self.spawn(self.clone().use_rate_limit(limit.clone()));
            self.spawn(self.clone().use_rate_limit(limit));
        }
        Ok(())
    }

    /// Pauses for up to `most` milliseconds. Returns whether the callers go on.
    pub(super) async fn calls_after(&self, most: u64) -> bool {
        self.goes_on_after(most).await && !(self.choices().has_steps() && self.is_healed())
    }

    // Items

    pub(super) fn any_id(&self, set: Set) -> String {
        set.id(self.below(set.ids))
    }

    /// A new item, and its payload.
    pub(super) fn item(&self, id: &str) -> (u64, Item<u64>) {
        let payload = self.recorder.number();
        let mut item = Item::new(id, payload).headers(headers_of(payload));
        if self.choices().keys.is_some() && !SCRATCH.has(id) {
            item = item.key(self.one_of(&keys::ALL));
        }
        match self.below(12) {
            0 | 1 => (payload, item.after(self.millis(0, 1_000))),
            2 => (payload, item.priority(5)),
            _ => (payload, item),
        }
    }

    pub(super) fn all_items(&self) -> Vec<Item<u64>> {
        self.choices().set.all_ids().map(|id| self.item(&id).1).collect()
    }

    async fn change_items(self) {
        let work = &self.own.work;
        let pace = self.choices().pace;
        if pace == Pace::Polling {
            self.ask(work.add_all(self.all_items())).await;
        }
        while self.calls_after(if pace == Pace::Polling { 5_000 } else { 1_500 }).await {
            let id = self.first_of_a_queue().unwrap_or_else(|| self.any_id(self.choices().set));
            match self.below(20) {
                0 | 1 if pace != Pace::Quick => drop(self.ask(work.add_all(self.all_items())).await),
                0..=3 => drop(self.ask(work.redrive([id.as_str()])).await),
                4 => self.spawn(self.clone().wait_for(id)),
                5..=7 => self.postpone(&id).await,
                8..=10 => self.cancel(work, &id).await,
                11 => {
                    self.ask(work.remove_dead_letters(&DeadLetterFilter::new().ids([REMOVABLE]))).await;
                }
                12 | 13 if self.choices().removes && self.may_withdraw() => {
                    self.ask(work.remove([id.as_str()])).await;
                }
                _ => self.replace(work, &id).await,
            }
        }
    }

    /// The judge knows that an item is withdrawn only if it sees the commit.
    fn may_withdraw(&self) -> bool {
        self.scope() <= Scope::OneStore
    }

    async fn replace(&self, work: &WorkSet<u64>, id: &str) {
        let call = self.own.referee.call(&self.process, "replace", id);
        let (payload, item) = self.item(id);
        let found = match self.ask(work.replace(item)).await {
            Some(Replaced::Added) => None,
            Some(Replaced::Waiting) => Some(Status::Ready),
            Some(Replaced::Ended(status)) => Some(status),
            Some(_) => return call.has_found(Some(&Status::Claimed)),
            None => return,
        };
        call.has_changed(found.as_ref(), |_, after| {
            after.is(Some(&Status::Ready)) && (after.payload, after.failures) == (payload, 0)
        });
    }

    async fn postpone(&self, id: &str) {
        let call = self.own.referee.call(&self.process, "postpone", id);
        let delay = self.one_of(&[0, 500, 1_500]);
        // Stored times are rounded down to milliseconds.
        let earliest = self.world.now() + delay * 1_000_000 - 1_000_000;
        let now = nanos(self.process.runtime.wall_clock().saturating_sub(EPOCH));
        let due = (now / 1_000_000 + delay) * 1_000_000;
        match self.ask(self.own.work.postpone(id, Duration::from_millis(delay))).await {
            // It may have been due already, or at this very time.
            Some(Postponed::Applied) if delay == 0 || call.has_begun_in(State::Waiting { due }) => {
                call.has_found(Some(&Status::Ready));
            }
            Some(Postponed::Applied) => call.has_changed(Some(&Status::Ready), |before, after| {
                matches!(after.state, State::Waiting { due } if due >= earliest)
                    && before.payload == after.payload
            }),
            Some(Postponed::TooLate(status)) => call.has_found(Some(&status)),
            Some(_) => call.has_found(None),
            None => {}
        }
    }

    async fn cancel(&self, work: &WorkSet<u64>, id: &str) {
        if !self.may_withdraw() {
            return;
        }
        let call = self.own.referee.call(&self.process, "cancel", id);
        let found = match self.ask(work.cancel(id)).await {
            Some(Cancelled::WhileWaiting) => Status::Ready,
            Some(Cancelled::WhileRunning) => Status::Claimed,
            Some(Cancelled::TooLate(status)) => return call.has_found(Some(&status)),
            Some(_) => return call.has_found(None),
            None => return,
        };
        call.has_changed(Some(&found), |_, after| after.state == State::Cancelled);
    }

    async fn wait_for(self, id: String) {
        let call = self.own.referee.call(&self.process, "wait_for", &id);
        let Some(status) = self.ask(self.own.work.wait_for(&id)).await else { return };
        self.require(
            !matches!(status, Some(Status::Ready | Status::Claimed)),
            format_args!("{ANSWERS_WERE_TRUE}: the wait for {id} has ended with {status:?}"),
        );
        call.has_found(status.as_ref());
    }

    // Settings

    async fn change_settings(self) {
        let work = &self.own.work;
        let most = self.plan.options.one_of("most running", &[1, 2, 3]);
        while self.calls_after(16_000).await {
            let _call = self.own.referee.call(&self.process, "the settings of", self.choices().set.name);
            let is_on = self.below(3) > 0;
            match self.below(5) {
                0 => self.ask(work.set_max_running(is_on.then(|| self.one_of(&[1, 2, 4])))).await,
                1 | 2 => {
                    // Lift the limit briefly, which a worker may not notice.
                    self.ask(work.set_max_running(None)).await;
                    self.rest(0, 300).await;
                    self.ask(work.set_max_running(Some(most))).await
                }
                3 if is_on => self.ask(work.set_rate_limit(self.one_of(&RATES).parse::<Rate>().ok())).await,
                3 => self.ask(work.set_rate_limit(None)).await,
                _ => self.ask(work.set_dead_retention(is_on.then(|| self.millis(0, 2_000)))).await,
            };
            // Nothing is kept under a limit, and many items would not end in time.
            if self.choices().keep > 0 || self.choices().pace != Pace::Slow {
                self.rest(0, 3_000).await;
                self.ask(self.lift_limits()).await;
            }
        }
        while self.choices().pace != Pace::Slow && self.lift_limits().await.is_err() {
            self.rest(100, 500).await;
        }
    }

    pub(super) async fn lift_limits(&self) -> Result<(), Error> {
        self.own.work.set_max_running(None).await?;
        self.own.work.set_rate_limit(None).await
    }

    // Extras

    /// Deletes a work-set while other nodes add to it and work on it. The first node deletes it
    /// permanently at the end.
    async fn use_scratch(self, scratch: WorkSet<u64>) {
        while self.goes_on_after(4_000).await {
            let id = self.any_id(SCRATCH);
            match self.below(10) {
                0 | 1 => self.replace(&scratch, &id).await,
                2 => self.cancel(&scratch, &id).await,
                3 => drop(self.ask(scratch.set_max_running(Some(1))).await),
                4 | 5 => self.run_briefly(&scratch).await,
                _ => drop(self.delete(&scratch).await),
            }
        }
        if self.process.index == 0 {
            self.sleep(Duration::from_secs(2)).await;
            while self.delete(&scratch).await.is_none() {
                self.run_briefly(&scratch).await;
                self.rest(0, 10).await;
            }
        }
    }

    async fn run_briefly(&self, scratch: &WorkSet<u64>) {
        let runner = scratch.run_with(2, (), |(), attempt| self.handle(SCRATCH, attempt));
        run_or_drop(self, Cancel::After(self.millis(0, 600)), runner).await;
    }

    async fn delete(&self, scratch: &WorkSet<u64>) -> Option<bool> {
        let _call = self.own.referee.call(&self.process, "delete", SCRATCH.name);
        let has_existed = self.ask(scratch.delete()).await?;
        self.count_if(has_existed, Counter::SetDeleted);
        Some(has_existed)
    }

    async fn use_rate_limit(self, limit: RateLimit) {
        let rate = limit.rate();
        // The callers stop early, because the slowest rate takes a long time to serve all waiters.
        while self.goes_on_after(4_000).await && !self.is_healed() {
            let call = self.own.referee.call(&self.process, "acquire", "provider");
            let uses = match self.below(6) {
                0 => self.ask(limit.try_acquire()).await.map(u32::from),
                1 if rate.count() > 1 => self.ask(limit.acquire_many(2)).await.map(|()| 2),
                _ => self.ask(limit.acquire()).await.map(|()| 1),
            };
            if let Some(uses @ 1..) = uses {
                self.own.referee.acquired(&call, &self.process, rate, uses);
            }
        }
    }
}
