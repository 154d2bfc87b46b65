//! What the store says to the request under way.

use super::reconcile::Step;
use super::{Asked, Me, Outputs, PAUSE, State, answered};
use crate::engine::Context;
use crate::error::Error;
use crate::names::Collection;
use crate::spi::{Committed, Conflict, Outcome};
use crate::visible::Visible;
use crate::work_set::record::Tally;

impl State {
    pub(super) fn committed(
        &mut self,
        tag: u64,
        outcome: Result<Outcome, Error>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let Some((_, asked)) = self.asked.take_if(|(asked, _)| *asked == tag) else { return };
        match outcome {
            Ok(Outcome::Committed(committed)) => self.done(asked, committed, context, out),
            Ok(Outcome::Conflict(conflict)) => self.conflicted(asked, &conflict, context, out),
            Err(error) => self.failed(asked, &error, context, out),
        }
    }

    fn done(&mut self, asked: Asked, committed: Committed, context: &Context<'_>, out: &mut Outputs) {
        match asked {
            Asked::Enlist { name, record } => {
                if let Some(stamp) = committed.stamps.into_iter().next().flatten() {
                    self.me = Some(Me { name, stamp, record, tally: Tally::default(), tally_stamp: None });
                }
            }
            Asked::Add(sending) => self.added(sending, &committed, context, out),
            Asked::AddRead => self.add_read(committed, context, out),
            Asked::Look => self.looked(&committed, context, out),
            Asked::Choose => self.chosen(committed, context, out),
            Asked::Take(taking) => self.took(taking, committed, context, out),
            Asked::Sort(step, _) => self.sorted(step, committed, context, out),
            Asked::Settle(sending) => self.settle_done(sending, &committed, context, out),
            Asked::Autopsy(settles) => self.autopsied(settles, committed, out),
            Asked::Check(extend) => self.extended(&extend, context.now, out),
            Asked::EditRead => self.edit_read(committed, context, out),
            Asked::EditLook(seen) => self.edit_seen(seen, committed.reads, context, out),
            Asked::EditWrite(sending) => self.edited(sending, &committed),
            Asked::Rescue(step) => self.rescued(step, committed, context, out),
            Asked::Sweep(step) => self.swept(step, committed, context, out),
            Asked::Standby(step) => self.stood_by(step, committed, context, out),
            Asked::Letter(id) => self.letter_read(&id, committed, out),
            Asked::LetterGone => {}
            Asked::Reconcile(step) => self.reconciled(step, committed, out),
        }
    }

    fn conflicted(&mut self, asked: Asked, conflict: &Conflict, context: &Context<'_>, out: &mut Outputs) {
        let is_of = |of: &Collection, me: &Me| {
            conflict.keys.iter().any(|key| key.collection() == of && *key.name() == me.name)
        };
        // Whoever takes without its entry has lost what it had, too: that is seen below.
        let is_taking = matches!(asked, Asked::Take(_) | Asked::Choose);
        if self
            .me
            .as_ref()
            .is_some_and(|me| is_of(&self.keys.tallies, me) || !is_taking && is_of(&self.keys.workers, me))
        {
            // Somebody else wrote or deleted what only this process writes. It begins again under another name.
            self.me = None;
            self.doubt_lists();
        }
        self.letters_found(conflict);
        match asked {
            Asked::Add(_) => self.add_conflicted(),
            Asked::Take(taking) => self.take_conflicted(taking.chosen, conflict, out),
            Asked::Choose => self.take_conflicted(Vec::new(), conflict, out),
            Asked::Sort(_, since) => self.sort_failed(since),
            Asked::Settle(sending) => self.settle_conflicted(sending, conflict, out),
            Asked::Check(extend) => self.check_failed(extend, conflict, out),
            Asked::Reconcile(Step::Claims { claims, .. }) => self.items_lost(&claims, conflict, out),
            Asked::EditWrite(_) | Asked::LetterGone => {}
            Asked::Rescue(step) => self.rescue_conflicted(step, conflict),
            Asked::Standby(step) => self.standby_conflicted(step, conflict, context.now, out),
            // Others do the same: what is left is looked at again.
            Asked::Sweep(_) => self.sweep.again(context.now),
            _ => self.retry_at = Some(context.now + PAUSE),
        }
    }

    /// The request was not applied, and never will be.
    fn failed(&mut self, asked: Asked, error: &Error, context: &Context<'_>, out: &mut Outputs) {
        tracing::debug!(work_set = %Visible(&self.name), %error, "a request of a work-set failed; trying again");
        match error.until().filter(|until| *until > context.now) {
            Some(until) => self.hold_until = self.hold_until.max(Some(until)),
            None => self.retry_at = Some(context.now + PAUSE),
        }
        match asked {
            Asked::Add(sending) => self.add_failed(&sending, error, out),
            Asked::AddRead => self.fail_adds(error, |_| true, out),
            Asked::Settle(sending) => self.settle_failed(sending, error, out),
            Asked::Autopsy(settles) => self.autopsy_failed(settles, error, out),
            Asked::Check(extend) => out.push(answered(extend.caller, Err(error.duplicate()))),
            Asked::EditRead | Asked::EditLook(_) | Asked::EditWrite(_) => self.edit_failed(error, out),
            Asked::Look | Asked::Choose | Asked::Take(_) => {
                self.hunt.forget();
                self.refuse_impatient(error, out);
            }
            Asked::Sort(_, since) => {
                self.sort_failed(since);
                self.refuse_impatient(error, out);
            }
            Asked::Enlist { .. } => {
                self.fail_adds(error, |_| true, out);
                self.refuse_impatient(error, out);
            }
            // Whatever it is in the way of meets it again.
            Asked::Letter(_) | Asked::LetterGone => {}
            // Whoever does not wait is kept until it is known whether the dead left something.
            Asked::Rescue(_) => {
                self.rescue.begin();
                if !self.hunt.has_candidates() {
                    self.refuse_impatient(error, out);
                }
            }
            Asked::Sweep(_) => self.sweep.again(context.now),
            Asked::Standby(step) => self.standby_failed(&step, context.now),
            Asked::Reconcile(_) => self.look_again(),
        }
    }

    /// The answer belongs to a history that is over. What is written is looked for, what was read is read again.
    pub(super) fn voided(&mut self, tag: u64, out: &mut Outputs) {
        match self.asked.take_if(|(asked, _)| *asked == tag).map(|(_, asked)| asked) {
            Some(Asked::Settle(sending)) => self.settle_voided(sending),
            Some(Asked::Autopsy(settles)) => self.requeue(settles),
            Some(Asked::Check(extend)) => self.extends.push_front(extend),
            Some(Asked::Add(sending)) => self.add_voided(&sending),
            Some(Asked::EditWrite(_)) => self.edit_voided(out),
            _ => {}
        }
    }
}
