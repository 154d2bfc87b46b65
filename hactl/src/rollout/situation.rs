//! The rules of a rollout: which node may begin, and why the others lag. They do no I/O.

use std::collections::{BTreeMap, BTreeSet};

use ha::group::{Profile, Status, View};
use ha::inspect::TaskState;

use super::record::{MOST_AT_A_TIME, Phase, Record, Turn, Version};
use super::state::Release;

/// A version may crash its node, so a turn that is interrupted this many times counts as failed.
const ATTEMPTS: u32 = 3;

/// The label in which a member reports the unique id of its version, `Version::mark`.
const MARK: &str = "mark";

/// The record of a rollout, and its live nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Situation {
    pub(crate) record: Record,
    reports: BTreeMap<String, Report>,
}

/// The status that a live node reports.
#[derive(Clone, Debug, Default)]
struct Report {
    version: Option<u64>,
    mark: Option<String>,
    /// A free-form description of its current activity or failure.
    activity: String,
    is_drained: bool,
}

/// The rollout status of one node.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub(crate) struct Standing {
    pub(crate) node: String,
    pub(crate) version: Option<u64>,
    /// One word, for scripts.
    pub(crate) state: &'static str,
    /// `None` if it has the latest version.
    pub(crate) reason: Option<String>,
}

/// Encodes a report as a profile. The version number goes in the label that a barrier reads.
pub(super) fn profile(name: &str, has: Option<&Release>, activity: &str) -> Profile {
    let profile = Profile::new().ready(has.is_some()).state(activity);
    has.into_iter().fold(profile, |profile, has| {
        profile.label(version_label(name), has.number.to_string()).label(MARK, &has.mark)
    })
}

fn version_label(name: &str) -> String {
    format!("version.{name}")
}

impl Situation {
    pub(super) fn new(name: &str, record: Record, members: &View) -> Self {
        let reports = members.members().map(|member| {
            let report = Report {
                version: member.labels.get(&version_label(name)).and_then(|it| it.parse().ok()),
                mark: member.labels.get(MARK).cloned(),
                activity: member.state.clone(),
                is_drained: member.status != Status::Active,
            };
            (member.node.clone(), report)
        });
        Self { record, reports: reports.collect() }
    }

    pub(crate) fn live_nodes(&self) -> impl Iterator<Item = &str> {
        self.reports.keys().map(String::as_str)
    }

    /// The live nodes that are not drained.
    pub(crate) fn active_nodes(&self) -> impl Iterator<Item = &str> {
        self.live_nodes().filter(|node| self.is_active(node))
    }

    /// The version that `node` has, if it belongs to this record.
    pub(crate) fn version_of(&self, node: &str) -> Option<u64> {
        let mark = self.reports.get(node)?.mark.as_ref()?;
        self.record.versions.iter().find(|version| version.mark == *mark).map(|version| version.number)
    }

    /// Whether any node has started and has not yet passed its check.
    pub(crate) fn has_open_turns(&self) -> bool {
        self.turns().next().is_some()
    }

    pub(crate) fn has_running_turns(&self) -> bool {
        self.turns().any(|(node, turn)| turn.phase == Phase::Running && self.reports.contains_key(node))
    }

    /// Why no node may begin with the latest version.
    pub(crate) fn stop(&self) -> Option<String> {
        let failure = self.record.turns.iter().find_map(|(node, turn)| match &turn.phase {
            Phase::Failed(reason) if self.is_latest(turn) => Some(format!("{node} has failed: {reason}")),
            _ => None,
        });
        failure
            .or_else(|| Some(format!("an operator on {} has stopped it", self.record.stopped_by.as_ref()?)))
    }

    /// A node that died or was drained during its turn. It blocks the others.
    pub(crate) fn deserter(&self) -> Option<&str> {
        self.turns().find(|(node, turn)| !self.can_end(node, turn)).map(|(node, _)| node)
    }

    /// The problem that `node` reports to operators. The first live node reports for the rollout.
    pub(super) fn trouble_of(&self, node: &str) -> Option<(TaskState, String)> {
        let version = self.record.number();
        if let Some(Turn { phase: Phase::Failed(reason), .. }) =
            self.record.turns.get(node).filter(|it| self.is_latest(it))
        {
            return Some((
                TaskState::Failing,
                format!("version {version} has stopped the roll-out: {reason}"),
            ));
        }
        if self.live_nodes().next() != Some(node) || self.is_everywhere() {
            return None;
        }
        let deserted = || Some(format!("{} has left its turn; see `hactl rollout resume`", self.deserter()?));
        let reason = self.stop().or_else(deserted)?;
        Some((TaskState::Stalled, format!("the roll-out of version {version} does not go on: {reason}")))
    }

    /// Whether a version exists, and all active nodes have the latest one.
    pub(crate) fn is_everywhere(&self) -> bool {
        self.active_nodes().next().is_some()
            && self.active_nodes().all(|node| self.has_latest(node))
            && !self.has_open_turns()
    }

    /// Whether `node`, which lacks the latest version, may begin with it.
    pub(super) fn may_begin(&self, node: &str) -> bool {
        let Some(latest) = self.record.latest() else { return false };
        if self.stop().is_some() || !self.is_active(node) {
            return false;
        }
        let limit = latest.at_a_time.unwrap_or(MOST_AT_A_TIME) as usize;
        let others = self.turns().filter(|(other, _)| *other != node);
        match self.record.turns.get(node) {
            // Nodes broken by an earlier version go first, and must not wait for each other.
            Some(own) => {
                let busy = others.filter(|(_, turn)| turn.phase == Phase::Running || self.is_latest(turn));
                busy.count() < limit && (self.is_latest(own) || self.deserter().is_none())
            }
            None => others.count() + self.ahead_of(node).count() < limit && self.deserter().is_none(),
        }
    }

    pub(super) fn has_turn(&self, node: &str) -> bool {
        self.record.turns.contains_key(node)
    }

    /// Gives `node` the turn.
    pub(super) fn begin(&mut self, node: &str) {
        debug_assert!(self.may_begin(node), "{node} begins out of turn");
        let before = self.record.turns.get(node).filter(|turn| self.is_latest(turn));
        let attempts = before.map_or(0, |turn| turn.attempts) + 1;
        let turn = Turn { version: self.record.number(), attempts, phase: Phase::Running };
        self.record.turns.insert(node.to_owned(), turn);
    }

    /// Records the outcome of the last turn of `node`. Only that node calls it, between turns.
    pub(super) fn end_turn(&mut self, node: &str, failure: Option<&Turn>) {
        let has = self.version_of(node);
        let turn = failure.cloned().or(self.record.turns.remove(node)).and_then(|turn| match turn.phase {
            _ if has >= Some(turn.version.min(self.record.number())) => None,
            Phase::Running if turn.attempts >= ATTEMPTS => {
                Some(Turn::failed(turn.version, &format!("its turn was interrupted {ATTEMPTS} times")))
            }
            Phase::Running => Some(Turn { phase: Phase::Due, ..turn }),
            Phase::Due | Phase::Failed(_) => Some(turn),
        });
        self.record.turns.extend(turn.map(|turn| (node.to_owned(), turn)));
        self.note_completion();
    }

    /// Makes `version` the latest one. Returns the numbers of those that are no longer kept.
    pub(crate) fn publish(&mut self, version: Version) -> Vec<u64> {
        self.note_completion();
        self.drop_deserted_turns();
        self.record.push(version)
    }

    /// Lets failed nodes retry, and continues without the nodes that abandoned their turns.
    pub(crate) fn resume(&mut self) {
        self.record.stopped_by = None;
        self.drop_deserted_turns();
        for turn in self.record.turns.values_mut().filter(|turn| turn.phase != Phase::Running) {
            turn.phase = Phase::Due;
            turn.attempts = 0;
        }
    }

    /// The status of all live nodes, and of those that abandoned a turn.
    pub(crate) fn standings(&self) -> Vec<Standing> {
        let nodes: BTreeSet<&str> = self.live_nodes().chain(self.turns().map(|(node, _)| node)).collect();
        let standing = |node: &str| {
            let (state, reason) = self.lag(node).map_or(("current", None), |(state, it)| (state, Some(it)));
            let version = self.reports.get(node).and_then(|report| report.version);
            Standing { node: node.to_owned(), version, state, reason }
        };
        nodes.into_iter().map(standing).collect()
    }

    /// The state of a node that lacks the latest version, and the reason.
    fn lag(&self, node: &str) -> Option<(&'static str, String)> {
        let report = self.reports.get(node);
        let turn = self.record.turns.get(node);
        let activity = report.map_or("it is gone", |report| &report.activity);
        let and_activity = |reason: &str| {
            if activity.is_empty() { reason.to_owned() } else { format!("{reason}; {activity}") }
        };
        Some(match (report, turn.map(|turn| (&turn.phase, self.is_latest(turn)))) {
            _ if self.has_latest(node) => return None,
            (_, Some((Phase::Failed(reason), true))) => ("failed", and_activity(reason)),
            (None, _) => ("gone", "it has died, frozen or lost the store in its turn".to_owned()),
            (_, Some((Phase::Running, _))) if !activity.is_empty() => ("applying", activity.to_owned()),
            (Some(Report { is_drained: true, .. }), _) => ("drained", and_activity("it is drained")),
            _ => ("waiting", and_activity(&self.obstacle(node))),
        })
    }

    fn obstacle(&self, node: &str) -> String {
        let others = self.turns().map(|(other, _)| other).filter(|other| *other != node);
        let next = self.deserter().or(others.chain(self.ahead_of(node)).next());
        match next {
            _ if self.record.latest().is_none() => "nothing is published".to_owned(),
            _ if self.stop().is_some() => "the roll-out is stopped".to_owned(),
            Some(other) if !self.may_begin(node) => format!("it waits for {other}"),
            _ => "it may begin, and has not reported yet".to_owned(),
        }
    }

    /// The relevant turns. A turn for an earlier version counts only while its node can end it.
    fn turns(&self) -> impl Iterator<Item = (&str, &Turn)> {
        let turns = self.record.turns.iter().map(|(node, turn)| (node.as_str(), turn));
        turns.filter(|(node, turn)| self.is_latest(turn) || self.can_end(node, turn))
    }

    /// The waiting nodes that precede `node` in name order. There are none once the latest version
    /// is complete, so a node that joins later does not wait.
    fn ahead_of(&self, node: &str) -> impl Iterator<Item = &str> {
        let is_ordered = self.record.latest().is_some_and(|latest| !latest.is_complete);
        let waits = |other: &&str| !self.has_latest(other) && !self.has_turn(other);
        self.active_nodes().take_while(move |other| is_ordered && *other < node).filter(waits)
    }

    fn can_end(&self, node: &str, turn: &Turn) -> bool {
        self.is_active(node) || turn.phase == Phase::Running && self.reports.contains_key(node)
    }

    fn drop_deserted_turns(&mut self) {
        let mut turns = std::mem::take(&mut self.record.turns);
        turns.retain(|node, turn| self.can_end(node, turn));
        self.record.turns = turns;
    }

    fn note_completion(&mut self) {
        if self.is_everywhere()
            && let Some(latest) = self.record.versions.last_mut()
        {
            latest.is_complete = true;
        }
    }

    fn is_active(&self, node: &str) -> bool {
        self.reports.get(node).is_some_and(|report| !report.is_drained)
    }

    fn has_latest(&self, node: &str) -> bool {
        self.version_of(node) == Some(self.record.number())
    }

    fn is_latest(&self, turn: &Turn) -> bool {
        turn.version == self.record.number()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nodes `a`, `b` and `c`, which have no version.
    fn three_nodes(at_a_time: Option<u32>) -> Situation {
        let reports = ["a", "b", "c"].map(|node| (node.to_owned(), Report::default())).into();
        let mut situation = Situation { reports, ..Situation::default() };
        publish(&mut situation, at_a_time);
        situation
    }

    fn publish(situation: &mut Situation, at_a_time: Option<u32>) {
        let number = situation.record.number() + 1;
        situation.publish(Version { number, mark: format!("m{number}"), at_a_time, ..Version::default() });
    }

    fn pass(situation: &mut Situation, node: &str) {
        situation.begin(node);
        situation.reports.get_mut(node).unwrap().mark = situation.record.latest().map(|it| it.mark.clone());
        situation.end_turn(node, None);
    }

    fn fail(situation: &mut Situation, node: &str) {
        situation.end_turn(node, Some(&Turn::failed(situation.record.turns[node].version, "no")));
    }

    fn next(situation: &Situation) -> String {
        let is_next = |node: &&str| {
            let is_running = situation.record.turns.get(*node).is_some_and(|it| it.phase == Phase::Running);
            !is_running && !situation.has_latest(node) && situation.may_begin(node)
        };
        situation.live_nodes().filter(is_next).collect()
    }

    #[test]
    fn nodes_go_by_name_and_only_so_many_at_a_time() {
        let mut situation = three_nodes(Some(2));
        assert_eq!(next(&situation), "ab");
        situation.begin("b");
        assert_eq!(next(&situation), "a");
        pass(&mut situation, "a");
        assert_eq!(next(&situation), "c");
    }

    #[test]
    fn a_node_that_dies_in_its_turn_holds_back_the_others_though_there_is_room() {
        let mut situation = three_nodes(None);
        situation.begin("a");
        situation.reports.remove("a");
        assert_eq!((next(&situation).as_str(), situation.deserter()), ("", Some("a")));
        situation.resume();
        assert_eq!(next(&situation), "bc");
    }

    #[test]
    fn nodes_that_one_version_has_broken_get_the_next_one_first_and_in_turn() {
        let mut situation = three_nodes(None);
        ["b", "c"].iter().for_each(|node| situation.begin(node));
        ["b", "c"].iter().for_each(|node| fail(&mut situation, node));
        assert_eq!(next(&situation), "");
        publish(&mut situation, Some(1));
        assert_eq!(next(&situation), "bc");
        situation.begin("c");
        assert_eq!(next(&situation), "");
        situation.end_turn("c", None);
        assert_eq!(next(&situation), "c", "an interrupted node keeps its turn");
    }

    #[test]
    fn a_late_failure_of_an_earlier_version_does_not_stop_the_latest() {
        let mut situation = three_nodes(Some(1));
        situation.begin("a");
        publish(&mut situation, Some(1));
        assert_eq!(next(&situation), "");
        fail(&mut situation, "a");
        assert_eq!((next(&situation).as_str(), situation.stop()), ("a", None));
    }

    #[test]
    fn a_turn_that_is_interrupted_again_and_again_has_failed() {
        let mut situation = three_nodes(Some(1));
        for _ in 0..ATTEMPTS {
            situation.begin("a");
            situation.end_turn("a", None);
        }
        assert!(situation.stop().unwrap().contains("interrupted 3 times"));
        situation.resume();
        assert_eq!(next(&situation), "a");
    }

    #[test]
    fn a_failed_node_reports_its_failure_and_the_first_node_any_halt() {
        let states = |it: &Situation| ["a", "b", "c"].map(|node| it.trouble_of(node).map(|(state, _)| state));
        let mut situation = three_nodes(None);
        situation.begin("b");
        assert_eq!(states(&situation), [None; 3]);
        let report = situation.reports.remove("b").unwrap();
        assert!(situation.trouble_of("a").unwrap().1.contains("b has left its turn"));
        situation.reports.insert("b".into(), report);
        fail(&mut situation, "b");
        assert_eq!(states(&situation), [Some(TaskState::Stalled), Some(TaskState::Failing), None]);
    }

    #[test]
    fn a_version_is_complete_without_drained_nodes_but_not_without_any() {
        let mut situation = three_nodes(Some(1));
        situation.reports.get_mut("a").unwrap().is_drained = true;
        pass(&mut situation, "b");
        assert!(!situation.record.versions[0].is_complete);
        pass(&mut situation, "c");
        assert!(situation.record.versions[0].is_complete && next(&situation).is_empty());
        situation.reports.clear();
        assert!(!situation.is_everywhere());
    }

    #[test]
    fn the_same_number_with_another_mark_is_another_version() {
        let mut situation = three_nodes(None);
        let report = Report { version: Some(1), mark: Some("lost".into()), ..Report::default() };
        situation.reports.insert("a".into(), report);
        assert_eq!((next(&situation).as_str(), situation.standings()[0].state), ("abc", "waiting"));
    }
}
