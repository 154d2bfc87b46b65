//! The claims of a runner or a stream that wait for their handler.

use std::collections::VecDeque;
use std::task::Context;
use std::time::Duration;

use super::claim::Ticket;
use super::state::Verdict;
use crate::runtime::{BoxFuture, Instant};
use crate::session::commands::Restraint;

/// Claims that have waited for this long are given back. Other workers can then take them, and the
/// backlog shows them with their age.
pub(super) const PATIENCE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Unstarted {
    /// Each claim, and when its patience ends.
    tickets: VecDeque<(Ticket, Instant)>,
    /// It ends with the patience of the first claim, or of one that has begun since.
    timer: Option<BoxFuture<'static, ()>>,
}

impl Unstarted {
    pub(super) fn is_empty(&self) -> bool {
        self.tickets.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.tickets.len()
    }

    pub(super) fn extend(&mut self, tickets: Vec<Ticket>) {
        let Some(first) = tickets.first() else { return };
        let until = first.engine.shared().runtime().now() + PATIENCE;
        self.tickets.extend(tickets.into_iter().map(|ticket| (ticket, until)));
    }

    /// Returns whether a claim waits. A drain or a pause gives all of them back.
    pub(super) fn may_begin(&mut self) -> bool {
        let is_stopped = |(first, _): &(Ticket, _)| {
            first.engine.shared().commands().of_work_set(first.engine.name()) == Restraint::Stopped
        };
        if self.tickets.front().is_some_and(is_stopped) {
            self.give_back();
        }
        !self.is_empty()
    }

    /// Takes the first claim that is still valid. A lost one may belong to another worker by now.
    pub(super) fn pop(&mut self) -> Option<Ticket> {
        std::iter::from_fn(|| Some(self.tickets.pop_front()?.0)).find(|ticket| ticket.grant.is_valid())
    }

    /// Gives the claims back once the first has waited for too long.
    pub(super) fn poll_patience(&mut self, cx: &mut Context<'_>) {
        while let Some((first, until)) = self.tickets.front() {
            let runtime = first.engine.shared().runtime();
            let timer = self.timer.get_or_insert_with(|| runtime.sleep_until(*until));
            if timer.as_mut().poll(cx).is_pending() {
                return;
            }
            self.timer = None;
            if runtime.now() >= *until {
                self.give_back();
            }
        }
        self.timer = None;
    }

    pub(super) fn give_back(&mut self) {
        self.timer = None;
        let endings = self.tickets.drain(..).map(|(ticket, _)| (ticket, Verdict::Return));
        Ticket::settle_all_in_background(endings.collect());
    }
}

impl Drop for Unstarted {
    fn drop(&mut self) {
        self.give_back();
    }
}
