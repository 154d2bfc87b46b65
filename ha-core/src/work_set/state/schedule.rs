//! The order in which the parts may make the next request.

use super::{claim, finish, keyed, produce, upkeep};

/// A kind of request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Join,
    Produce(produce::Task),
    Claim(claim::Task),
    Finish(finish::Task),
    SettleAndTake,
    Upkeep(upkeep::Task),
    Keyed(keyed::Task),
}

/// These go before all others, in this order.
pub(super) const URGENT: [Task; 5] = [
    Task::Upkeep(upkeep::Task::Reconcile),
    Task::Join,
    Task::Upkeep(upkeep::Task::MakeRoom),
    Task::Finish(finish::Task::Resume),
    Task::Finish(finish::Task::EndFormerFirst),
];

/// The lanes are served round-robin, so none of them starves. In a lane, the first task with work wins.
const LANES: [&[Task]; 11] = [
    &[DELETE_ORPHAN, Task::SettleAndTake, Task::Finish(finish::Task::Settle)],
    &[DELETE_ORPHAN, Task::SettleAndTake, Task::Claim(claim::Task::Claim)],
    &[Task::Keyed(keyed::Task::Reserve), Task::Keyed(keyed::Task::Sweep), Task::Keyed(keyed::Task::Sequence)],
    &[Task::Claim(claim::Task::Dispatch)],
    &[Task::Finish(finish::Task::Extend)],
    &[Task::Upkeep(upkeep::Task::Rescue), Task::Keyed(keyed::Task::Adopt)],
    &[Task::Produce(produce::Task::Add)],
    &[Task::Produce(produce::Task::Edit)],
    &[Task::Finish(finish::Task::Cancel), Task::Finish(finish::Task::Leave)],
    &[
        Task::Upkeep(upkeep::Task::TellOutlived),
        Task::Finish(finish::Task::EndFormer),
        Task::Upkeep(upkeep::Task::RecordWait),
    ],
    &[Task::Upkeep(upkeep::Task::DeleteDone), Task::Upkeep(upkeep::Task::DeleteDead)],
];

/// An orphan makes a settlement fail, so it is deleted before the next one.
const DELETE_ORPHAN: Task = Task::Upkeep(upkeep::Task::DeleteOrphan);

#[derive(Debug, Default)]
pub(super) struct Schedule {
    /// The index of the lane that was asked last.
    lane: usize,
}

impl Schedule {
    pub(super) const LANES: usize = LANES.len();

    pub(super) fn next_lane(&mut self) -> &'static [Task] {
        self.lane = (self.lane + 1) % LANES.len();
        LANES[self.lane]
    }
}
