//! The invariants of groups, M1 to M7.
//!
//! The checkers compare the views that watchers received with the memberships that processes
//! recorded.

use std::collections::BTreeMap;

use super::Invariant;
use super::bounds::Bounds;
use super::index::{Group, Index, Mark, Membership, View, Watcher};
use super::violation::Finding;
use crate::history::Shown;

pub(super) const M1_VIEWS_NUMBERED: Invariant = Invariant {
    id: "M1",
    name: "VIEWS_NUMBERED",
    sentence: "the number of a watcher's view grows by one for each change, and a change concerns one \
               member; the first view, and the view after a gap, arrive whole",
    guarantees: "G126",
    judge: views_numbered,
};

fn views_numbered(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    for group in &index.groups.groups {
        for watcher in &group.watchers {
            let mut last: Option<&View<'_>> = None;
            for view in &watcher.views {
                if let Some(what) = wrong_view(last, view) {
                    let (name, who) = (title(group), index.process_name(watcher.process));
                    let message = format!("{who} received view {} of {name}, which {what}", view.number);
                    let marks = last.into_iter().chain([view]).map(|view| view.mark);
                    return Err(Finding::new(message, marks));
                }
                last = Some(view);
            }
        }
    }
    Ok(())
}

fn wrong_view(last: Option<&View<'_>>, view: &View<'_>) -> Option<&'static str> {
    let mut nodes: Vec<&str> = view.members.iter().map(|shown| shown.node.as_str()).collect();
    nodes.sort_unstable();
    if nodes.windows(2).any(|pair| pair[0] == pair[1]) {
        return Some("shows a node twice");
    }
    let Some(last) = last else {
        return (!view.whole).then_some("is a change without an earlier view");
    };
    if view.number <= last.number {
        return Some("is not newer than the previous view");
    }
    if view.whole {
        return None;
    }
    if view.number != last.number + 1 {
        return Some("skips a change");
    }
    let come = view.members.iter().filter(|shown| last.get(&shown.node) != Some(shown));
    let gone = last.members.iter().filter(|shown| view.get(&shown.node).is_none());
    match come.chain(gone).count() {
        0 => Some("changes nothing"),
        1 => None,
        _ => Some("changes more than one member"),
    }
}

pub(super) const M2_DEAD_ARE_GONE: Invariant = Invariant {
    id: "M2",
    name: "DEAD_ARE_GONE",
    sentence: "a member that died, left, or never joined is out of every healthy watcher's view within \
               a ttl and the slack",
    guarantees: "G27, G120, G122, G138",
    judge: dead_are_gone,
};

fn dead_are_gone(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(settled) = settled_from(index, bounds) else { return Ok(()) };
    for group in &index.groups.groups {
        for (watcher, end) in healthy_watchers(index, group) {
            for (view, until) in watcher.spans(end) {
                let mut members = view.members.iter();
                members.try_for_each(|shown| {
                    is_member(index, bounds, settled, group, (watcher, view, until), shown)
                })?;
            }
        }
    }
    Ok(())
}

/// A view that lasts until `until` may show a member only if it was one at most an expiry earlier.
fn is_member(
    index: &Index<'_>,
    bounds: &Bounds,
    settled: u64,
    group: &Group<'_>,
    (watcher, view, until): (&Watcher<'_>, &View<'_>, u64),
    shown: &Shown,
) -> Result<(), Finding> {
    let (entitled, proof) = entitled(index, group, shown, until);
    let due = settled.max(entitled.saturating_add(bounds.expiry()));
    if until <= due {
        return Ok(());
    }
    let message = format!(
        "{} still showed {}/{} as incarnation {} to {} after {due}, though it was not a member after \
         {entitled}",
        title(group),
        shown.node,
        shown.process,
        shown.incarnation,
        index.process_name(watcher.process),
    );
    Err(Finding::new(message, proof.into_iter().chain([view.mark])))
}

/// The last instant up to `until` at which `shown` was a member or wanted to be one, and the record
/// that ended that.
fn entitled(index: &Index<'_>, group: &Group<'_>, shown: &Shown, until: u64) -> (u64, Option<Mark>) {
    let Some(process) = index.cluster.find(&shown.node, shown.process) else { return (0, None) };
    let its = |membership: &&Membership| membership.process == process && membership.from.at <= until;
    let known = group
        .memberships
        .iter()
        .filter(its)
        .find_map(|membership| membership.end_of(shown.incarnation, &index.cluster));
    let ends = match known {
        Some(end) => vec![end],
        // The process never learned of this incarnation, so any of its memberships can explain it.
        None => {
            group.memberships.iter().filter(its).map(|membership| membership.ended(&index.cluster)).collect()
        }
    };
    let spans = ends.into_iter().map(|end| (end.map_or(until, |mark| mark.at.min(until)), end));
    spans.max_by_key(|(at, _)| *at).unwrap_or((0, None))
}

pub(super) const M3_NOBODY_REMOVED: Invariant = Invariant {
    id: "M3",
    name: "NOBODY_REMOVED",
    sentence: "once the run is calm and the bound has passed, no healthy member that does not leave \
               disappears from a view or changes its incarnation",
    guarantees: "G25, G122",
    judge: nobody_removed,
};

fn nobody_removed(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(settled) = settled_from(index, bounds) else { return Ok(()) };
    for group in &index.groups.groups {
        for (watcher, _) in healthy_watchers(index, group) {
            members_stay_in_view(index, settled, group, watcher)?;
        }
    }
    Ok(())
}

fn members_stay_in_view(
    index: &Index<'_>,
    settled: u64,
    group: &Group<'_>,
    watcher: &Watcher<'_>,
) -> Result<(), Finding> {
    for pair in watcher.views.windows(2) {
        let [before, after] = pair else { continue };
        if after.mark.at <= settled {
            continue;
        }
        for shown in before.members {
            let is_shown = after.get(&shown.node).is_some_and(|other| other.incarnation == shown.incarnation);
            let process = index.cluster.find(&shown.node, shown.process);
            let mut members = healthy_memberships(index, group);
            let is_member = members.any(|membership| {
                let held =
                    membership.joined.iter().position(|(other, _)| *other == shown.incarnation).is_some_and(
                        |at| membership.joined.get(at + 1).is_none_or(|(_, replaced)| replaced.at > settled),
                    );
                Some(membership.process) == process
                    && held
                    && membership.until(&index.cluster) > after.mark.at
            });
            if is_member && !is_shown {
                let message = format!(
                    "in {}, the view of {} dropped {} with incarnation {}, though the run was calm and \
                     that member did not leave",
                    title(group),
                    index.process_name(watcher.process),
                    shown.node,
                    shown.incarnation,
                );
                return Err(Finding::new(message, [before.mark, after.mark]));
            }
        }
    }
    Ok(())
}

pub(super) const M4_VIEWS_AGREE: Invariant = Invariant {
    id: "M4",
    name: "VIEWS_AGREE",
    sentence: "once the run is calm and the bound has passed, all healthy watchers have the same view, \
               unless something has just changed",
    guarantees: "G120, G126",
    judge: views_agree,
};

fn views_agree(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(settled) = settled_from(index, bounds) else { return Ok(()) };
    for group in &index.groups.groups {
        let quiet = changed(index, group).saturating_add(bounds.visible);
        if index.end() < quiet.max(settled) {
            continue;
        }
        let watchers = healthy_watchers(index, group).filter_map(|(watcher, end)| {
            let (first, last) = (watcher.views.first()?, watcher.views.last()?);
            let knows = first.mark.at.saturating_add(bounds.recovery) <= index.end();
            (end == index.end() && knows).then_some((watcher, last))
        });
        let watchers: Vec<_> = watchers.collect();
        for pair in watchers.windows(2) {
            let [(one, view), (other, its_view)] = pair else { continue };
            if sorted(view) != sorted(its_view) {
                let message = format!(
                    "in {}, the views of {} and {} differ at the end of the run",
                    title(group),
                    index.process_name(one.process),
                    index.process_name(other.process),
                );
                return Err(Finding::new(message, [view.mark, its_view.mark]));
            }
        }
    }
    Ok(())
}

/// The last instant at which a member joined, updated, left or ended. The entry of a dead member
/// vanishes later, which M2 checks.
fn changed(index: &Index<'_>, group: &Group<'_>) -> u64 {
    let marks = group.memberships.iter().flat_map(|membership| {
        let told = membership.joined.iter().chain(&membership.updates).map(|(_, mark)| *mark);
        told.chain([membership.from]).chain(membership.left).chain(membership.ended(&index.cluster))
    });
    marks.map(|mark| mark.at).max().unwrap_or(0)
}

fn sorted<'a>(view: &View<'a>) -> Vec<&'a Shown> {
    let mut members: Vec<_> = view.members.iter().collect();
    members.sort_unstable_by(|a, b| a.node.cmp(&b.node));
    members
}

pub(super) const M5_INCARNATIONS_GROW: Invariant = Invariant {
    id: "M5",
    name: "INCARNATIONS_GROW",
    sentence: "each join of a node has a larger incarnation than all before it, an incarnation belongs \
               to one process, and no watcher sees an earlier one after a later one",
    guarantees: "R3, G6, G121",
    judge: incarnations_grow,
};

fn incarnations_grow(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    for group in &index.groups.groups {
        joins_grow(index, group)?;
        for watcher in &group.watchers {
            goes_forward(index, group, watcher)?;
        }
    }
    Ok(())
}

/// Checks the incarnations that the members themselves received.
fn joins_grow(index: &Index<'_>, group: &Group<'_>) -> Result<(), Finding> {
    let mut newest: BTreeMap<usize, Vec<(u64, usize, Mark)>> = BTreeMap::new();
    let mut owners: BTreeMap<u64, (usize, Mark)> = BTreeMap::new();
    let joined = group
        .memberships
        .iter()
        .flat_map(|membership| membership.joined.iter().map(move |joined| (membership, *joined)));
    let mut joined: Vec<_> = joined.collect();
    joined.sort_by_key(|(_, (_, mark))| (mark.at, mark.record));
    for (membership, (incarnation, mark)) in joined {
        let node = index.cluster.processes[membership.process].node;
        let broken = |what: String, other: Mark| {
            let who = index.process_name(membership.process);
            let message = format!("{who} joined {} as incarnation {incarnation}, {what}", title(group));
            Err(Finding::new(message, [other, mark]))
        };
        if let Some((other, its)) = owners.insert(incarnation, (node, mark))
            && other != node
        {
            return broken("which belongs to another node".into(), its);
        }
        // A frozen process may learn its incarnation after a later process of its node has joined.
        let before = newest.entry(node).or_default();
        let mut earlier = before
            .iter()
            .filter(|(_, process, its)| *process == membership.process || its.at <= membership.from.at);
        if let Some((other, _, its)) = earlier.find(|(other, ..)| incarnation <= *other) {
            return broken(format!("which is not larger than its earlier incarnation {other}"), *its);
        }
        before.push((incarnation, membership.process, mark));
    }
    Ok(())
}

/// Checks the incarnations that a watcher sees. Each rollback excuses one step back for each node.
fn goes_forward(index: &Index<'_>, group: &Group<'_>, watcher: &Watcher<'_>) -> Result<(), Finding> {
    let mut newest: BTreeMap<&str, (u64, u64, Mark)> = BTreeMap::new();
    let mut excused = BTreeMap::<&str, usize>::new();
    for view in &watcher.views {
        for shown in view.members {
            let seen = (shown.incarnation, shown.process, view.mark);
            let Some((incarnation, process, mark)) = newest.insert(&shown.node, seen) else { continue };
            // Either of two processes of a node may join later, but they never share an
            // incarnation.
            let is_back = shown.incarnation < incarnation;
            let is_split = shown.incarnation == incarnation && shown.process != process;
            if !is_back && !is_split {
                continue;
            }
            let rollbacks = index.log.rollbacks_until(view.mark.at);
            let excused = excused.entry(&shown.node).or_default();
            if *excused >= rollbacks {
                let message = format!(
                    "{} showed {} incarnation {} of {}/{} after incarnation {incarnation} of its \
                     process {process}",
                    title(group),
                    index.process_name(watcher.process),
                    shown.incarnation,
                    shown.node,
                    shown.process,
                );
                return Err(Finding::new(message, [mark, view.mark]));
            }
            *excused += 1;
        }
    }
    Ok(())
}

pub(super) const M6_JOINS_ARE_SEEN: Invariant = Invariant {
    id: "M6",
    name: "JOINS_ARE_SEEN",
    sentence: "once the run is calm, every healthy watcher sees a healthy member within a second of \
               its joining, and as long as it stays; a healthy process that wants to join has joined \
               within the bound",
    guarantees: "R9, G120, G123",
    judge: joins_are_seen,
};

fn joins_are_seen(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(settled) = settled_from(index, bounds) else { return Ok(()) };
    for group in &index.groups.groups {
        let name = title(group);
        for membership in healthy_memberships(index, group) {
            let until = membership.until(&index.cluster).min(index.end());
            let Some((incarnation, joined)) = membership.joined.last().copied() else {
                // The process may have to wait until the session of its predecessor ends.
                let due = settled.max(membership.from.at.saturating_add(bounds.recovery));
                if until > due {
                    let message = format!(
                        "{} did not become a member of {name} by {due}",
                        index.process_name(membership.process)
                    );
                    return Err(Finding::new(message, [membership.from]));
                }
                continue;
            };
            let process = &index.cluster.processes[membership.process];
            for (watcher, end) in healthy_watchers(index, group) {
                let Some(first) = watcher.views.first() else { continue };
                let due = visible_by(bounds, settled, first.mark.at, joined.at);
                let until = until.min(end);
                let missing = watcher.spans(end).find(|(view, told_until)| {
                    let seen = view.get(process.node_name);
                    let is_shown = seen.is_some_and(|shown| shown.process == process.incarnation);
                    !is_shown && view.mark.at < until && *told_until > due && until > due
                });
                if let Some((view, _)) = missing {
                    let message = format!(
                        "{name} did not show {} as incarnation {incarnation} to {} after {due}",
                        index.process_name(membership.process),
                        index.process_name(watcher.process),
                    );
                    return Err(Finding::new(message, [joined, view.mark]));
                }
            }
        }
    }
    Ok(())
}

pub(super) const M7_UPDATES_LAST: Invariant = Invariant {
    id: "M7",
    name: "UPDATES_LAST",
    sentence: "no watcher sees an older profile of a member after a newer one, and once the run is \
               calm every healthy watcher sees an acknowledged update within a second",
    guarantees: "R9, G120, G124",
    judge: updates_last,
};

fn updates_last(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    for group in &index.groups.groups {
        for watcher in &group.watchers {
            never_back(index, group, watcher)?;
        }
        if let Some(settled) = settled_from(index, bounds) {
            all_is_seen(index, bounds, settled, group)?;
        }
    }
    Ok(())
}

/// The versions that a watcher sees never fall. Each rollback excuses one step back for each node.
fn never_back(index: &Index<'_>, group: &Group<'_>, watcher: &Watcher<'_>) -> Result<(), Finding> {
    let mut newest: BTreeMap<(&str, u64), (u64, Mark)> = BTreeMap::new();
    let mut excused = BTreeMap::<&str, usize>::new();
    for view in &watcher.views {
        for shown in view.members {
            let seen = (shown.version, view.mark);
            let Some((version, mark)) = newest.insert((&shown.node, shown.process), seen) else { continue };
            if version <= shown.version {
                continue;
            }
            let rollbacks = index.log.rollbacks_until(view.mark.at);
            let excused = excused.entry(&shown.node).or_default();
            if *excused >= rollbacks {
                let message = format!(
                    "{} showed {} version {} of {} after version {version}",
                    title(group),
                    index.process_name(watcher.process),
                    shown.version,
                    shown.node,
                );
                return Err(Finding::new(message, [mark, view.mark]));
            }
            *excused += 1;
        }
    }
    Ok(())
}

fn all_is_seen(index: &Index<'_>, bounds: &Bounds, settled: u64, group: &Group<'_>) -> Result<(), Finding> {
    for membership in healthy_memberships(index, group) {
        let process = &index.cluster.processes[membership.process];
        for (version, stored) in &membership.updates {
            for (watcher, end) in healthy_watchers(index, group) {
                let Some(first) = watcher.views.first() else { continue };
                let due = visible_by(bounds, settled, first.mark.at, stored.at);
                if due > end.min(membership.until(&index.cluster)) {
                    continue;
                }
                let Some(view) = watcher.at(due) else { continue };
                let shown = view.get(process.node_name);
                let older =
                    shown.filter(|shown| shown.process == process.incarnation && shown.version < *version);
                if let Some(older) = older {
                    let message = format!(
                        "{} still showed version {} of {} to {} at {due}, though the store had \
                         acknowledged version {version}",
                        title(group),
                        older.version,
                        index.process_name(membership.process),
                        index.process_name(watcher.process),
                    );
                    return Err(Finding::new(message, [*stored, view.mark]));
                }
            }
        }
    }
    Ok(())
}

/// The name of a group in messages.
fn title(group: &Group<'_>) -> String {
    format!("group {:?}", group.name)
}

/// The instant from which every healthy watcher must know the group, except for its latest changes.
fn settled_from(index: &Index<'_>, bounds: &Bounds) -> Option<u64> {
    index.cluster.calm().map(|calm| calm.saturating_add(bounds.recovery))
}

/// The watchers on healthy processes, each with the instant at which it stops watching.
fn healthy_watchers<'i, 'a>(
    index: &'i Index<'a>,
    group: &'i Group<'a>,
) -> impl Iterator<Item = (&'i Watcher<'a>, u64)> {
    let well = group.watchers.iter().filter(|watcher| index.cluster.is_healthy(watcher.process));
    well.map(|watcher| {
        let over = index.cluster.processes[watcher.process].over;
        (watcher, over.map_or(index.end(), |over| over.at))
    })
}

/// The memberships of healthy processes.
fn healthy_memberships<'i>(
    index: &'i Index<'_>,
    group: &'i Group<'_>,
) -> impl Iterator<Item = &'i Membership> {
    group.memberships.iter().filter(|membership| index.cluster.is_healthy(membership.process))
}

/// The instant by which a watcher must see a change made at `happened`. The watcher received its
/// first view at `first`.
fn visible_by(bounds: &Bounds, settled: u64, first: u64, happened: u64) -> u64 {
    settled.max(happened.saturating_add(bounds.visible)).max(first.saturating_add(bounds.recovery))
}
