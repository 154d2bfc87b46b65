//! The invariants of elections, E1 to E8.
//!
//! Leadership is a grant whose token is the term, so most checks are the shared [`rules`].
//! Elections add observers, outages of the store, and the stability of the leader.

use super::bounds::Bounds;
use super::index::{Index, Mark, Object, Observer};
use super::violation::Finding;
use super::{Invariant, rules};
use crate::history::{EndReason, Event, Recipe, Sight};

/// Like L3, this needs [`Bounds::exclusive_in_time`].
pub(super) const E1_ONE_LEADER: Invariant = Invariant {
    id: "E1",
    name: "ONE_LEADER",
    sentence: "at every instant at most one node believes that it leads an election",
    guarantees: "R1, R2, G22, G25",
    judge: one_leader,
};

fn one_leader(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    if bounds.exclusive_in_time { rules::grants_do_not_overlap(index, Recipe::Election) } else { Ok(()) }
}

pub(super) const E2_TERMS_GROW: Invariant = Invariant {
    id: "E2",
    name: "TERMS_GROW",
    sentence: "each leader of an election has a larger term than every earlier one",
    guarantees: "R3, G6",
    judge: terms_grow,
};

fn terms_grow(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    rules::tokens_grow(index, Recipe::Election)
}

pub(super) const E3_NO_RETURN: Invariant = Invariant {
    id: "E3",
    name: "NO_RETURN",
    sentence: "leadership that was resigned or lost does not return: it ends before the resignation is \
               answered, no later renewal extends it, and no campaign is won twice",
    guarantees: "R4, R7",
    judge: no_return,
};

fn no_return(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    rules::ended_grants_stay_ended(index, Recipe::Election)?;
    rules::calls_are_granted_once(index, Recipe::Election)
}

pub(super) const E4_OBSERVERS_GO_FORWARD: Invariant = Invariant {
    id: "E4",
    name: "OBSERVERS_GO_FORWARD",
    sentence: "an observer sees growing terms, each with the one node that leads in it, and finally \
               sees the newest",
    guarantees: "R9, G31, G32, G34",
    judge: observers_go_forward,
};

fn observers_go_forward(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    for observer in &index.observations.observers {
        let election = rules::objects(index, Recipe::Election).find(|object| object.name == observer.name);
        goes_forward(index, observer)?;
        if let Some(election) = election {
            names_the_leader(index, observer, election)?;
            ends_at_the_newest(index, bounds, observer, election)?;
        }
    }
    Ok(())
}

/// The latest leader that an observer saw.
#[derive(Clone, Copy)]
struct SeenLeader<'a> {
    term: u64,
    node: &'a str,
    mark: Mark,
}

fn goes_forward(index: &Index<'_>, observer: &Observer<'_>) -> Result<(), Finding> {
    let mut newest: Option<SeenLeader<'_>> = None;
    let mut vacant_since: Option<Mark> = None;
    // Each rollback of the store excuses one step back. A frozen observer may take that step late,
    // after other observations.
    let mut excused = 0;
    for (mark, sight) in &observer.sights {
        match sight {
            Sight::Unknown => vacant_since = None,
            Sight::Vacant => vacant_since = Some(*mark),
            Sight::Leader { term, node } => {
                let seen = SeenLeader { term: *term, node, mark: *mark };
                if let Some(what) = newest.and_then(|newest| step_back(newest, seen, vacant_since.is_some()))
                {
                    if index.log.rollbacks_until(mark.at) <= excused {
                        let message = format!(
                            "an observer of {:?} at {} saw {what}",
                            observer.name,
                            index.process_name(observer.process)
                        );
                        let before = newest.map(|newest| newest.mark);
                        return Err(Finding::new(
                            message,
                            before.into_iter().chain(vacant_since).chain([*mark]),
                        ));
                    }
                    excused += 1;
                }
                newest = Some(seen);
                vacant_since = None;
            }
        }
    }
    Ok(())
}

/// Describes how `seen` contradicts the earlier observation `before`, if it does.
fn step_back(before: SeenLeader<'_>, seen: SeenLeader<'_>, was_vacant: bool) -> Option<String> {
    let SeenLeader { term, node, .. } = seen;
    if term < before.term {
        Some(format!("term {term} after term {}", before.term))
    } else if term == before.term && node != before.node {
        Some(format!("both {} and {node} as the leader of term {term}", before.node))
    } else if term == before.term && was_vacant {
        Some(format!("term {term} again after it had ended"))
    } else {
        None
    }
}

/// An observer sees the node that was granted the term, if the history has that grant.
fn names_the_leader(
    index: &Index<'_>,
    observer: &Observer<'_>,
    election: &Object<'_>,
) -> Result<(), Finding> {
    let grants = &index.holding.grants;
    for (mark, sight) in &observer.sights {
        let Sight::Leader { term, node } = sight else { continue };
        // Terms grow (E2), so a binary search finds the grant.
        let position = election.grants.partition_point(|grant| grants[*grant].token < *term);
        let Some(grant) = election.grants.get(position).map(|grant| &grants[*grant]) else { continue };
        let leader = index.cluster.processes[grant.process].node_name;
        if grant.token == *term && leader != node {
            let message = format!(
                "an observer of {:?} saw {node} as the leader of term {term}, which was granted to {leader}",
                observer.name
            );
            return Err(Finding::new(message, [grant.granted, *mark]));
        }
    }
    Ok(())
}

/// In a calm run, a healthy observer sees the latest leader, or its resignation, within the bound.
fn ends_at_the_newest(
    index: &Index<'_>,
    bounds: &Bounds,
    observer: &Observer<'_>,
    election: &Object<'_>,
) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    let is_gone = observer.ended || index.cluster.processes[observer.process].over.is_some();
    let Some((told, sight)) = observer.sights.last() else { return Ok(()) };
    if is_gone || !index.cluster.is_healthy(observer.process) {
        return Ok(());
    }
    let settled = |mark: Mark| mark.at.max(calm).saturating_add(bounds.recovery) <= index.end();
    let Some(last) = election.grants.last().map(|grant| &index.holding.grants[*grant]) else { return Ok(()) };
    let leader = index.cluster.processes[last.process].node_name;
    let shown = matches!(sight, Sight::Leader { term, node } if *term == last.token && node == leader);
    if last.until > index.end() && settled(last.granted) && !shown {
        let message = format!(
            "an observer of {:?} at {} had not seen by the end of the run that {leader} leads in term {}",
            observer.name,
            index.process_name(observer.process),
            last.token,
        );
        return Err(Finding::new(message, [last.granted, *told]));
    }
    let resigned = last.released.filter(|_| matches!(last.ended, Some((EndReason::Released, _))));
    if let Some(resigned) = resigned.filter(|resigned| shown && settled(*resigned)) {
        let message = format!(
            "an observer of {:?} at {} had not seen by the end of the run that term {} is over",
            observer.name,
            index.process_name(observer.process),
            last.token,
        );
        return Err(Finding::new(message, [*told, resigned]));
    }
    Ok(())
}

/// A leader that is cut off from the backend steps down by its deadline, and its work is cancelled.
pub(super) const E5_LEADER_STEPS_DOWN: Invariant = Invariant {
    id: "E5",
    name: "LEADER_STEPS_DOWN",
    sentence: "a leader notices the loss of its leadership within the bound after it stops being \
               valid, or after its process thaws",
    guarantees: "R1, R2",
    judge: leader_steps_down,
};

fn leader_steps_down(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::losses_are_noticed(index, bounds, Recipe::Election)
}

pub(super) const E6_SOMEBODY_LEADS: Invariant = Invariant {
    id: "E6",
    name: "SOMEBODY_LEADS",
    sentence: "after the last disturbance a healthy candidate is elected within the bound if no node \
               leads; a campaign that begins during an outage of the store is not won during that \
               outage",
    guarantees: "R7, R9, R10",
    judge: somebody_leads,
};

fn somebody_leads(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::free_objects_are_granted(index, bounds, Recipe::Election)?;
    for outage in index.cluster.fault_list.iter().filter(|fault| fault.kind == Event::OUTAGE) {
        let healed = outage.healed.map_or(u64::MAX, |mark| mark.at);
        for object in rules::objects(index, Recipe::Election) {
            for grant in index.grants_of(object) {
                // A reply that was under way when the outage began may still arrive.
                let asked = grant.call.map(|call| index.holding.calls[call].asked);
                let within = |at: u64| outage.from.at < at && at < healed;
                if let Some(asked) = asked.filter(|asked| within(asked.at) && within(grant.granted.at)) {
                    let message = format!(
                        "{} was elected in {} during an outage of the store",
                        index.process_name(grant.process),
                        rules::title(object),
                    );
                    return Err(Finding::new(message, [outage.from, asked, grant.granted]));
                }
            }
        }
    }
    Ok(())
}

pub(super) const E7_NO_GHOST_LEADER: Invariant = Invariant {
    id: "E7",
    name: "NO_GHOST_LEADER",
    sentence: "a campaign that was given up is not won, and the entries of a node that no longer \
               stands stay no longer than its session can live on",
    guarantees: "R4, R5, G22, G27",
    judge: no_ghost_leader,
};

fn no_ghost_leader(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::no_grant_after_giving_up(index, Recipe::Election)?;
    rules::no_orphans(index, bounds, Recipe::Election)
}

pub(super) const E8_NO_FLAPPING: Invariant = Invariant {
    id: "E8",
    name: "NO_FLAPPING",
    sentence: "once the run is calm and the bound has passed, no healthy leader loses leadership \
               unless it gives it up itself",
    guarantees: "R1, R6, G25",
    judge: no_flapping,
};

fn no_flapping(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    let settled = calm.saturating_add(bounds.recovery);
    for object in rules::objects(index, Recipe::Election) {
        for grant in index.grants_of(object) {
            let over = index.cluster.processes[grant.process].over;
            let Some((EndReason::Lost | EndReason::Expired, ended)) = grant.ended else { continue };
            let by_itself = over.is_some_and(|over| over.at <= ended.at);
            if grant.until > settled && !by_itself && index.cluster.is_healthy(grant.process) {
                let message = format!(
                    "{} lost {} in term {}, though the run was calm since {calm}",
                    index.process_name(grant.process),
                    rules::title(object),
                    grant.token,
                );
                return Err(Finding::new(message, grant.proof()));
            }
        }
    }
    Ok(())
}
