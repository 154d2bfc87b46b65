//! How the work of a member fares, as its acknowledgement reports it.
//!
//! The [owner](super::owner) judges its own work. The [planner](super::planner) then spares a member on
//! which everything fails, and the [report](super::report) turns the same facts into problems.

use std::collections::BTreeSet;

use super::record::MAX_PARTITIONS;
use crate::codec::{Reader, Writer};

/// Whether a member should get its share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Fitness {
    /// Some of its work runs, or it has none.
    #[default]
    Fit = 0,
    /// All of its work has just failed, or has just recovered from a fault of all members. It keeps its
    /// share, but is no refuge for the work of others.
    Doubtful = 1,
    /// All of its work keeps failing. It gets no partition that a fit member can run.
    HeldBack = 2,
    /// It was held back, and gets one partition to show whether it has recovered.
    OnTrial = 3,
}

impl Fitness {
    /// Whether the member takes itself for the cause of its failures.
    pub(super) fn is_blamed(self) -> bool {
        matches!(self, Self::HeldBack | Self::OnTrial)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Health {
    pub(super) fitness: Fitness,
    /// The partition for its trial. It is one that has failed, so that a trial stops no healthy work if
    /// the fault was in that partition.
    pub(super) probe: u32,
    /// Its partitions whose work keeps failing.
    pub(super) failing: Vec<u32>,
    /// The partitions that it cannot start, because their work under a lost grant has not ended.
    pub(super) blocked: Vec<u32>,
    /// The reason of one of the failures.
    pub(super) reason: String,
    /// Partitions that have kept failing on it lately, though they may have moved. The last release has no
    /// such field.
    pub(super) failed: Vec<u32>,
}

impl Health {
    /// The partitions that keep failing on the member, or have done so lately.
    pub(super) fn suspects(&self) -> BTreeSet<u32> {
        self.failing.iter().chain(&self.failed).copied().collect()
    }

    pub(super) fn write(&self, out: &mut Writer) {
        if *self == Self::default() {
            return;
        }
        out.number(self.fitness as u64);
        out.number(u64::from(self.probe));
        out.set(&self.failing);
        out.set(&self.blocked);
        out.bytes(self.reason.as_bytes());
        out.set(&self.failed);
    }

    pub(super) fn read(from: &mut Reader<'_>) -> Option<Self> {
        let fitness = match from.number()? {
            1 => Fitness::Doubtful,
            2 => Fitness::HeldBack,
            3 => Fitness::OnTrial,
            _ => Fitness::Fit,
        };
        Some(Self {
            fitness,
            probe: from.small()?,
            failing: from.set(MAX_PARTITIONS, &mut (MAX_PARTITIONS as usize))?,
            blocked: from.set(MAX_PARTITIONS, &mut (MAX_PARTITIONS as usize))?,
            reason: String::from_utf8(from.bytes()?.to_vec()).ok()?,
            failed: from.set(MAX_PARTITIONS, &mut (MAX_PARTITIONS as usize)).unwrap_or_default(),
        })
    }
}
