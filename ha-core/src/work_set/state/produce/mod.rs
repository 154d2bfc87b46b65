//! Adds items, and changes those that exist.
//!
//! | file | its job |
//! |---|---|
//! | [`add`] | creates items |
//! | [`edit`] | replaces, postpones, cancels, redrives and removes them |

pub(super) mod add;
pub(super) mod edit;

use add::Adder;
use edit::{Edit, Editor};

use super::claim::claimer::Claimer;
use super::upkeep::retention::Cleaner;
use super::{Core, Outputs, Part, Reply, Reset, wrap};
use crate::engine::Context;
use crate::error::Error;
use crate::names::Name;
use crate::session::closed;
use crate::spi::Txn;
use crate::time::Instant;
use crate::work_set::options::Retention;
use crate::work_set::record::Record;

#[derive(Debug, Default)]
pub(super) struct Producing {
    adder: Adder,
    editor: Editor,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Add,
    Edit,
}

#[derive(Debug)]
pub(crate) enum Step {
    Add(add::Step),
    Edit(edit::Step),
}

/// What a reply tells other parts.
pub(super) struct Peers<'a> {
    /// An addition may start it.
    pub(super) cleaner: &'a mut Cleaner,
    /// An edit may make items ready.
    pub(super) claimer: &'a mut Claimer,
}

impl Producing {
    pub(super) fn add(&mut self, caller: u64, items: Vec<(Name, Record)>, retention: Retention) {
        self.adder.push(caller, items, retention);
    }

    pub(super) fn edit(&mut self, caller: u64, ids: Vec<Name>, edit: Edit) {
        self.editor.push(caller, ids, edit);
    }

    pub(super) fn has_calls(&self) -> bool {
        !self.adder.is_empty() || !self.editor.is_empty()
    }

    pub(super) fn tick(&mut self, now: Instant) {
        self.adder.tick(now);
        self.editor.tick(now);
    }

    pub(super) fn next_request(
        &mut self,
        task: Task,
        core: &Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match task {
            Task::Add => wrap(self.adder.next_request(core, context, out), Step::Add),
            Task::Edit => wrap(self.editor.next_request(core, out), Step::Edit),
        }
    }

    pub(super) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        peers: Peers<'_>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        let Peers { cleaner, claimer } = peers;
        match step {
            Step::Add(step) => wrap(self.adder.on_reply(step, reply, core, cleaner, context, out), Step::Add),
            Step::Edit(step) => {
                wrap(self.editor.on_reply(step, reply, core, claimer, context, out), Step::Edit)
            }
        }
    }

    pub(super) fn on_join_failed(&mut self, error: &Error, core: &Core, out: &mut Outputs) {
        self.adder.fail_all(error, out);
        self.editor.fail_unsent(error, core, out);
    }

    /// Fails the queued calls when the session closes. A call whose write is under way gets its answer.
    pub(super) fn refuse_if_closing(&mut self, core: &Core, out: &mut Outputs) {
        if !core.session.is_closing() {
            return;
        }
        let name = core.name.as_str();
        self.adder.answer_finished(out);
        self.editor.answer_finished(out);
        self.adder.fail_unsent(&closed("add items", name), core, out);
        self.editor.fail_unsent(&closed("edit items", name), core, out);
    }
}

impl Part for Producing {
    fn next_wake(&self, _: &Core) -> Option<Instant> {
        [self.adder.next_wake(), self.editor.next_wake()].into_iter().flatten().min()
    }

    fn is_idle(&self, _: &Core) -> bool {
        !self.has_calls()
    }

    fn has_to_write(&self, _: &Core) -> bool {
        self.has_calls()
    }

    fn reset(&mut self, _: Reset, _: &Core, _: &mut Outputs) {
        // The callers keep waiting, with their results so far. Each write guards what was read for it.
        let Self { adder: _, editor: _ } = self;
    }

    fn check_invariants(&self, core: &Core) {
        self.editor.check_invariants(core);
    }
}
