//! The stored format of a rollout.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The maximum number of concurrent turns. Even if each stores the reason for a failure, the record
/// fits in one entry of the store.
pub(crate) const MOST_AT_A_TIME: u32 = 64;

/// How many recent versions are kept, in addition to the latest complete one.
const KEPT: usize = 10;

/// The maximum stored length of a failure reason.
const REASON_BYTES: usize = 300;

/// A rollout without versions has no entry in the store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// Oldest first.
    pub(crate) versions: Vec<Version>,
    /// Keyed by node.
    #[serde(default)]
    pub(super) turns: BTreeMap<String, Turn>,
    /// The machine from which an operator has stopped the latest version.
    #[serde(default)]
    pub(crate) stopped_by: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Version {
    pub(crate) number: u64,
    /// A random id. Unlike the number, it is not reused after a deletion or a store rollback.
    pub(crate) mark: String,
    /// `None` means all nodes at once.
    pub(crate) at_a_time: Option<u32>,
    /// The machine of the publisher.
    pub(crate) by: String,
    /// When it was published, in milliseconds since 1970.
    pub(crate) time: u64,
    pub(crate) note: Option<String>,
    /// Whether all live nodes had this version at the same time.
    pub(crate) is_complete: bool,
}

/// A node has started to apply a version, and has not yet passed its check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Turn {
    pub(super) version: u64,
    /// How many times the node has started to apply this version.
    pub(super) attempts: u32,
    pub(super) phase: Phase,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Phase {
    /// The node's commands may be running, unless its session has ended.
    Running,
    /// The node was interrupted, or an operator has allowed a retry.
    Due,
    Failed(String),
}

impl Record {
    pub(crate) fn latest(&self) -> Option<&Version> {
        self.versions.last()
    }

    /// 0 before the first version.
    pub(crate) fn number(&self) -> u64 {
        self.latest().map_or(0, |latest| latest.number)
    }

    /// The latest complete version below `number`.
    pub(crate) fn complete_before(&self, number: u64) -> Option<&Version> {
        self.versions.iter().rfind(|version| version.is_complete && version.number < number)
    }

    /// Makes `version` the latest one. Returns the numbers of those that are no longer kept.
    pub(super) fn push(&mut self, version: Version) -> Vec<u64> {
        let fallback = self.complete_before(version.number).map(|it| it.number);
        self.versions.push(version);
        self.stopped_by = None;
        let old = ..self.versions.len().saturating_sub(KEPT);
        self.versions.extract_if(old, |it| Some(it.number) != fallback).map(|it| it.number).collect()
    }
}

impl Turn {
    pub(super) fn failed(version: u64, reason: &str) -> Self {
        Self { version, attempts: 0, phase: Phase::Failed(shortened(reason)) }
    }
}

/// Keeps the start and the end of `reason`, because the end names the cause.
pub(super) fn shortened(reason: &str) -> String {
    let reason = ha::spi::Visible(reason).to_string();
    if reason.len() <= REASON_BYTES {
        return reason;
    }
    let start = (0..=REASON_BYTES / 3).rev().find_map(|end| reason.get(..end));
    let end = (reason.len() - REASON_BYTES * 2 / 3..reason.len()).find_map(|start| reason.get(start..));
    format!("{}…{}", start.unwrap_or_default(), end.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_complete_version_outlasts_any_number_of_failed_ones() {
        let mut record = Record::default();
        let push = |number| record.push(Version { number, is_complete: number <= 2, ..Version::default() });
        assert_eq!((1..=14).flat_map(push).collect::<Vec<_>>(), [1, 3, 4]);
        assert_eq!(record.complete_before(14).map(|it| it.number), Some(2));
    }

    #[test]
    fn a_record_in_which_every_turn_has_failed_fits_into_an_entry() {
        let (mut record, long) = (Record::default(), "ü".repeat(100));
        for number in 0..20 {
            record.push(Version { number, by: long.clone(), note: Some(long.clone()), ..Version::default() });
        }
        let turn = Turn::failed(u64::MAX, &format!("x{}", "\"€".repeat(1_000)));
        record.turns.extend((0..MOST_AT_A_TIME).map(|node| (format!("{node}{long}"), turn.clone())));
        assert!(serde_json::to_vec(&record).unwrap().len() < 64 * 1024);
    }
}
