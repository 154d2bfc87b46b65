//! The claims of a runner or a stream that wait for their handler.

use std::collections::VecDeque;
use std::task::Context;
use std::time::Duration;

use super::claim::Ticket;
use super::state::Verdict;
use crate::runtime::BoxFuture;
use crate::session::commands::Restraint;

/// Claims that have waited for this long are given back. Other workers can then take them, and the
/// backlog shows them with their age.
const PATIENCE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Unstarted {
    tickets: VecDeque<Ticket>,
    timer: Option<BoxFuture<'static, ()>>,
}

impl Unstarted {
    pub(super) fn is_empty(&self) -> bool {
        self.tickets.is_empty()
    }

    pub(super) fn extend(&mut self, tickets: Vec<Ticket>) {
        self.tickets.extend(tickets);
        self.timer = None;
    }

    /// Returns whether a claim waits. A drain or a pause gives all of them back.
    pub(super) fn may_begin(&mut self) -> bool {
        let is_stopped = |first: &Ticket| {
            first.engine.shared().commands().of_work_set(first.engine.name()) == Restraint::Stopped
        };
        if self.tickets.front().is_some_and(is_stopped) {
            self.give_back();
        }
        !self.is_empty()
    }

    /// Takes the first claim that is still valid. A lost one may belong to another worker by now.
    pub(super) fn pop(&mut self) -> Option<Ticket> {
        std::iter::from_fn(|| self.tickets.pop_front()).find(|ticket| ticket.grant.is_valid())
    }

    /// Gives the claims back once they have waited for too long.
    pub(super) fn poll_patience(&mut self, cx: &mut Context<'_>) {
        let Some(first) = self.tickets.front() else { return self.timer = None };
        let runtime = first.engine.shared().runtime();
        let timer = self.timer.get_or_insert_with(|| runtime.sleep_until(runtime.now() + PATIENCE));
        if timer.as_mut().poll(cx).is_ready() {
            self.give_back();
        }
    }

    pub(super) fn give_back(&mut self) {
        self.timer = None;
        Ticket::settle_all_in_background(self.tickets.drain(..).map(|it| (it, Verdict::Return)).collect());
    }
}

impl Drop for Unstarted {
    fn drop(&mut self) {
        self.give_back();
    }
}
