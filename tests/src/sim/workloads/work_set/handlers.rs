//! The workers: a runner on most nodes, and a stream on one.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_core::Stream;
use ha_core::Error;
use ha_core::work_set::{Attempt, Failure, InFlight};

use super::referee::{ALL_ENDS, Given, HANDLERS_HAVE_CLAIMS};
use super::stored::Set;
use super::{Outcome, POLL_EVERY, Pace, SCRATCH, Worker};
use crate::sim::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::workload::Ailment;

/// The node that reads a stream.
pub(super) const STREAMER: usize = 1;
const RETRY_AFTER: Duration = Duration::from_millis(700);

impl Node<Worker> {
    pub(super) fn start_handlers(&self) {
        self.spawn(self.clone().work());
        self.spawn(self.clone().notice_shutdown());
    }

    async fn notice_shutdown(self) {
        self.process.stop.cancelled().await;
        // Another task begins the shutdown at this instant.
        self.sleep(Duration::from_micros(1)).await;
        self.own.is_closing.store(true, Ordering::Relaxed);
    }

    /// Works until the shutdown. While faults happen, the worker is dropped now and then.
    async fn work(self) {
        self.wait_if_newcomer().await;
        let is_streamer = self.process.index == STREAMER;
        loop {
            let span = self.millis(0, 40_000);
            // The claims of a dropped stream go on, and would count against the next one's concurrency.
            let may_drop = span < self.until_healed() && (!is_streamer || self.choices().keep > 0);
            let cancel = if may_drop { Cancel::After(span) } else { Cancel::Never };
            let work = async { if is_streamer { self.stream().await } else { self.run().await } };
            if let Some(end) = run_or_drop(&self, cancel, Box::pin(work)).await {
                let is_asked = end.is_ok() && self.process.stop.is_cancelled();
                return self.require(is_asked, format_args!("{ALL_ENDS}: a worker has ended with {end:?}"));
            }
        }
    }

    async fn run(&self) -> Result<(), Error> {
        let set = self.choices().set;
        self.own.work.run_with(self.plan.callers, (), |(), attempt| self.handle(set, attempt)).await
    }

    /// The handler. Its result is the token, which identifies the claim.
    pub(super) fn handle(
        &self,
        set: Set,
        attempt: Attempt<u64>,
    ) -> impl Future<Output = Result<u64, Failure>> + use<> {
        let id = attempt.id();
        self.require(
            !self.own.is_closing.load(Ordering::Relaxed),
            format_args!("{HANDLERS_HAVE_CLAIMS}: item {id} begins during a shutdown"),
        );
        let given =
            Given { set, id, payload: *attempt.item(), headers: attempt.headers(), grant: attempt.grant() };
        let handler = self.own.referee.begin(&self.process, given);
        let span = self.draw_span(set);
        self.keep_key(&attempt, span);
        let node = self.clone();
        async move {
            let mut work = pin!(node.sleep(span));
            poll_fn(|cx| {
                handler.is_polled();
                work.as_mut().poll(cx)
            })
            .await;
            let outcome = node.draw_outcome(set);
            handler.returns(outcome);
            node.count_if(node.own.is_closing.load(Ordering::Relaxed), Counter::FinishedInShutdown);
            match outcome {
                Outcome::Complete => node.add_successor(set, &attempt).map(|()| attempt.token().as_u64()),
                Outcome::Fail => Err("not now".into()),
                // Unlike `panic!`, this prints nothing.
                Outcome::Panic => std::panic::resume_unwind(Box::new("on purpose")),
                Outcome::Bury => Err(Failure::permanent("never")),
                Outcome::Postpone(delay) => Err(Failure::retry_after(delay, "later")),
            }
        }
    }

    fn add_successor(&self, set: Set, attempt: &Attempt<u64>) -> Result<(), Failure> {
        let next = self.any_id(set);
        let may_follow = set != SCRATCH && next != attempt.id() && self.goes_on();
        if may_follow && self.choices().pace == Pace::Quick && self.chance(150) {
            attempt.add_on_completion([self.item(&next).1])?;
        }
        Ok(())
    }

    /// Takes claims from a [`Stream`], without the runner. The limits still apply.
    async fn stream(&self) -> Result<(), Error> {
        let mut claims = self.own.work.stream(self.plan.callers);
        while let Some(Ok(claim)) = poll_fn(|cx| Pin::new(&mut claims).poll_next(cx)).await {
            self.spawn(self.clone().settle_by_hand(claim));
        }
        Ok(())
    }

    /// Unlike a runner, a poll reports its result even after its deadline.
    async fn settle_by_hand(self, claim: InFlight<u64>) {
        let set = self.choices().set;
        let given = Given {
            set,
            id: claim.id(),
            payload: *claim.item(),
            headers: claim.headers(),
            grant: claim.grant(),
        };
        let handler = self.own.referee.begin(&self.process, given);
        if self.choices().pace == Pace::Polling {
            self.sleep(self.draw_span(set)).await;
        } else if self.loses(&claim, self.draw_span(set)).await {
            return;
        }
        if let Outcome::Postpone(delay) = self.draw_outcome(set) {
            handler.returns(Outcome::Postpone(delay));
            return drop(claim.retry_after(delay, "later").await);
        }
        handler.returns(Outcome::Complete);
        self.except_completion(&claim);
        while claim.complete(&claim.token().as_u64()).await.is_err() && claim.is_valid() {
            self.rest(0, 200).await;
        }
    }

    /// How long a handler takes.
    fn draw_span(&self, set: Set) -> Duration {
        let choices = self.choices();
        match choices.pace {
            _ if self.ailment() == Some(Ailment::Slow) => self.pause(),
            Pace::Polling if self.is_healed() => self.millis(0, 5),
            _ if set == SCRATCH || !self.goes_on() => self.millis(0, 100),
            Pace::Slow if self.below(12) == 0 => self.until_calm() + Duration::from_secs(4),
            Pace::Slow if choices.tolerance.is_some() && self.chance(250) => {
                self.up_to((self.plan.ttl * 5).min(self.until_calm()))
            }
            Pace::Slow => self.pause(),
            Pace::Quick if self.chance(125) && !self.is_healed() => self.pause(),
            // It takes long enough to show a free place of its key.
            Pace::Quick if choices.has_key_limits && self.chance(100) => self.millis(600, 1_500),
            Pace::Quick => self.millis(0, 150),
            // It just misses its deadline.
            Pace::Polling if self.below(4 * set.ids) == 0 => POLL_EVERY / 4 + self.millis(0, 2),
            Pace::Polling => self.millis(0, 30),
        }
    }

    fn draw_outcome(&self, set: Set) -> Outcome {
        use Outcome::{Bury, Complete, Fail, Panic, Postpone};
        let others = [Fail, Fail, Panic, Bury, Postpone(RETRY_AFTER)];
        match self.choices().pace {
            _ if self.ailment() == Some(Ailment::Fails) => Fail,
            _ if set == SCRATCH || !self.goes_on() => Complete,
            Pace::Slow if self.chance(500) => self.one_of(&others),
            Pace::Quick if self.chance(170) => self.one_of(&others),
            Pace::Slow | Pace::Quick => Complete,
            Pace::Polling if self.is_healed() => Postpone(POLL_EVERY),
            Pace::Polling => match self.below(100) {
                0 => Complete,
                1..=3 => Fail,
                4..=9 => Postpone(Duration::ZERO),
                _ => Postpone(self.millis(0, 3_000)),
            },
        }
    }
}
