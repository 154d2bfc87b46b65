//! Rules that hold for the grants of several recipes.

use super::bounds::Bounds;
use super::index::{Call, Grant, Holding, Index, Mark, Thing};
use super::violation::Broken;
use crate::history::{EndReason, Recipe};

/// Every grant of a thing carries a larger token than all grants before it.
///
/// A process that was frozen between the commit and the delivery can be told of its grant after somebody else had his. It never believed in
/// it, so such a grant only has to have a token of its own.
pub(super) fn tokens_grow(index: &Index<'_>, recipe: Recipe) -> Result<(), Broken> {
    let grants = &index.holding.grants;
    for thing in things(&index.holding, recipe) {
        let mut newest: Option<usize> = None;
        for (place, &number) in thing.grants.iter().enumerate() {
            let grant = &grants[number];
            let Some(before) = newest.filter(|newest| grants[*newest].token >= grant.token) else {
                newest = Some(number);
                continue;
            };
            let twin = |other: &&usize| grants[**other].token == grant.token;
            // Whoever may lose it by force may hear of that late, and of what it was granted before that later still.
            let other = if grant.is_stillborn() || grant.permits > 1 {
                thing.grants[..place].iter().find(twin).copied()
            } else {
                Some(before)
            };
            if let Some(other) = other.map(|other| &grants[other]) {
                let message = format!(
                    "{} was granted to {} with token {} after token {} had been granted to {}",
                    title(thing),
                    index.who(grant.process),
                    grant.token,
                    other.token,
                    index.who(other.process),
                );
                return Err(Broken::new(message, [other.granted, grant.granted]));
            }
        }
    }
    Ok(())
}

/// The spans in which holders of one thing believe in their grants do not overlap. They may touch.
pub(super) fn nobody_overlaps(index: &Index<'_>, recipe: Recipe) -> Result<(), Broken> {
    let grants = &index.holding.grants;
    for thing in things(&index.holding, recipe) {
        let mut longest: Option<usize> = None;
        for &number in &thing.grants {
            let grant = &grants[number];
            if grant.is_stillborn() {
                continue;
            }
            let Some(other) = longest.map(|longest| &grants[longest]) else {
                longest = Some(number);
                continue;
            };
            if grant.granted.at < other.until {
                let message = format!(
                    "{} was held by {} with token {} and by {} with token {} at the same time, from {} on",
                    title(thing),
                    index.who(other.process),
                    other.token,
                    index.who(grant.process),
                    grant.token,
                    grant.granted.at,
                );
                return Err(Broken::new(message, other.proof().chain(grant.proof())));
            }
            longest = Some(number);
        }
    }
    Ok(())
}

/// A grant that was released is no longer believed in, and none that ended becomes valid again.
pub(super) fn the_ended_stay_ended(index: &Index<'_>, recipe: Recipe) -> Result<(), Broken> {
    for thing in things(&index.holding, recipe) {
        for grant in thing.grants.iter().map(|number| &index.holding.grants[*number]) {
            let what = match (grant.revived, grant.released) {
                (Some(revived), _) => Some(("became valid again after it had ended", revived)),
                (_, Some(released)) if released.at < grant.until => {
                    Some(("was believed in after its release was answered", released))
                }
                _ => None,
            };
            if let Some((what, mark)) = what {
                let message = format!(
                    "token {} of {}, granted to {}, {what}",
                    grant.token,
                    title(thing),
                    index.who(grant.process),
                );
                return Err(Broken::new(message, grant.proof().chain([mark])));
            }
        }
    }
    Ok(())
}

/// One call is granted at most once.
pub(super) fn nobody_is_granted_twice(index: &Index<'_>, recipe: Recipe) -> Result<(), Broken> {
    for thing in things(&index.holding, recipe) {
        for call in thing.calls.iter().map(|number| &index.holding.calls[*number]) {
            if let Some(again) = call.granted_again {
                let message =
                    format!("one call of {} for {} was granted twice", index.who(call.process), title(thing));
                return Err(Broken::new(message, [call.asked, again]));
            }
        }
    }
    Ok(())
}

/// The loss of a grant is noticed soon after the instant from which its holder must not believe in it any more.
pub(super) fn losses_are_noticed(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Broken> {
    for thing in things(&index.holding, recipe) {
        for grant in thing.grants.iter().map(|number| &index.holding.grants[*number]) {
            let Some(due) = due(index, bounds, grant) else { continue };
            if grant.noticed.is_some_and(|noticed| noticed.at <= due) {
                continue;
            }
            let when = match grant.noticed {
                Some(noticed) => format!("was told {} ns after it", noticed.at.saturating_sub(grant.until)),
                None => "was never told".into(),
            };
            let message = format!(
                "{} lost {} with token {} at {} and {when}",
                index.who(grant.process),
                title(thing),
                grant.token,
                grant.until,
            );
            return Err(Broken::new(message, grant.proof().chain(grant.noticed)));
        }
    }
    Ok(())
}

/// Until when the loss has to be noticed; `None` if there is nothing to notice, or the history ends before.
fn due(index: &Index<'_>, bounds: &Bounds, grant: &Grant) -> Option<u64> {
    if grant.until == u64::MAX {
        return None;
    }
    let process = &index.cluster.processes[grant.process];
    // A grant that was dead when it was delivered is lost at its delivery.
    let lost = grant.until.max(grant.granted.at);
    let due = process.has_run(lost, bounds.loss_notice);
    let let_go = matches!(grant.ended, Some((EndReason::Released, mark)) if mark.at <= due);
    let is_over = process.over.is_some_and(|over| over.at <= due);
    (!let_go && !is_over && due <= index.end()).then_some(due)
}

/// A call that was given up, withdrawn or ended with its process is never granted.
pub(super) fn nothing_after_giving_up(index: &Index<'_>, recipe: Recipe) -> Result<(), Broken> {
    for thing in things(&index.holding, recipe) {
        for grant in thing.grants.iter().map(|number| &index.holding.grants[*number]) {
            let over = index.cluster.processes[grant.process].over;
            let gave_up = grant.call.and_then(|call| index.holding.calls[call].gave_up);
            let before = |mark: &Mark| mark.record < grant.granted.record;
            if let Some(end) = gave_up.filter(before).or_else(|| over.filter(before)) {
                let message = format!(
                    "{} was granted {} with token {} after it had given up",
                    index.who(grant.process),
                    title(thing),
                    grant.token,
                );
                return Err(Broken::new(message, [end, grant.granted]));
            }
        }
    }
    Ok(())
}

/// Nothing of a process stays in the store for longer than its session lives on, once it neither holds nor waits.
pub(super) fn nothing_left_behind(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Broken> {
    left_over(index, recipe)?;
    for owned in &index.log.owned {
        let Some(thing) = thing_of(index, recipe, &owned.key.collection) else { continue };
        let Some((process, ..)) = index.log.sessions[owned.session].opened else { continue };
        let gone = owned.gone.map_or(index.end(), |(mark, _)| mark.at);
        let Some((from, to)) = longest_idle(index, thing, process, owned.born.at, gone) else { continue };
        // Whoever is in trouble cannot clean up; its session ends a ttl after the trouble began, or it cleans up when it is over.
        let from = from.max(index.cluster.last_trouble(process, to));
        if to.saturating_sub(from) > bounds.expiry() {
            let message = format!(
                "an entry of {} with revision {} stayed in {} until {to}, though it neither held nor waited from {from} on",
                index.who(process),
                owned.created,
                title(thing),
            );
            return Err(Broken::new(
                message,
                [Some(owned.born), owned.gone.map(|(mark, _)| mark)].into_iter().flatten(),
            ));
        }
    }
    Ok(())
}

/// What is found in the store after everything was let go belongs to nobody who still wants it.
fn left_over(index: &Index<'_>, recipe: Recipe) -> Result<(), Broken> {
    for (mark, key, owner, owner_alive) in &index.log.leftovers {
        let Some(thing) = thing_of(index, recipe, &key.collection) else { continue };
        // Persistent entries stay, and those of dead sessions are another invariant's.
        let Some(session) = owner.filter(|_| *owner_alive).map(|owner| &index.log.sessions[owner]) else {
            continue;
        };
        let wanted = session.opened.is_some_and(|(process, ..)| {
            calls_of(index, thing, process).any(|call| call.concerned_until > mark.at)
        });
        if !wanted {
            let message = format!(
                "{:?} of session {} is left in {} though nobody holds it or waits for it",
                key.name,
                session.name,
                title(thing),
            );
            return Err(Broken::new(message, [*mark]));
        }
    }
    Ok(())
}

fn thing_of<'i, 'a>(index: &'i Index<'a>, recipe: Recipe, collection: &str) -> Option<&'i Thing<'a>> {
    let thing = &index.holding.things[index.holding.thing_of(collection)?];
    (thing.recipe == recipe).then_some(thing)
}

fn calls_of<'i>(
    index: &'i Index<'_>,
    thing: &'i Thing<'_>,
    process: usize,
) -> impl Iterator<Item = &'i Call> {
    thing.calls.iter().map(|call| &index.holding.calls[*call]).filter(move |call| call.process == process)
}

/// The longest span within `born..gone` in which the process neither held nor waited, if there is one.
fn longest_idle(
    index: &Index<'_>,
    thing: &Thing<'_>,
    process: usize,
    born: u64,
    gone: u64,
) -> Option<(u64, u64)> {
    let mut longest: Option<(u64, u64)> = None;
    let mut from = born;
    let mut note = |from: u64, to: u64| {
        if to > from && longest.is_none_or(|(start, end)| to - from > end - start) {
            longest = Some((from, to));
        }
    };
    for call in calls_of(index, thing, process) {
        note(from, call.asked.at.min(gone));
        from = from.max(call.concerned_until);
    }
    note(from, gone);
    longest
}

/// Who waits for what.
pub(super) struct Waiting<'w> {
    /// What, for messages.
    pub(super) what: &'w str,
    pub(super) callers: &'w Thing<'w>,
    /// What shows that it is there.
    pub(super) shown: Option<Mark>,
}

/// Once the run is calm, a thing that nobody holds is granted within the bound, if a healthy process waits for it.
pub(super) fn somebody_is_served(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Broken> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    for thing in things(&index.holding, recipe) {
        let what = title(thing);
        let waiting = Waiting { what: &what, callers: thing, shown: None };
        let mut free_from = calm;
        for grant in thing.grants.iter().map(|number| &index.holding.grants[*number]) {
            waited_in_vain(index, bounds, &waiting, free_from, grant.granted.at)?;
            free_from = free_from.max(grant.until);
        }
        waited_in_vain(index, bounds, &waiting, free_from, index.end())?;
    }
    Ok(())
}

/// Whether somebody waited longer than the bound within a span in which nobody held.
pub(super) fn waited_in_vain(
    index: &Index<'_>,
    bounds: &Bounds,
    waiting: &Waiting<'_>,
    from: u64,
    to: u64,
) -> Result<(), Broken> {
    if to.saturating_sub(from) <= bounds.recovery {
        return Ok(());
    }
    for call in waiting.callers.calls.iter().map(|number| &index.holding.calls[*number]) {
        let (since, until) = (from.max(call.asked.at), to.min(call.until));
        if until.saturating_sub(since) > bounds.recovery && index.cluster.is_well(call.process) {
            let message = format!(
                "{} waited for {} from {since} to {until}, and nobody held it",
                index.who(call.process),
                waiting.what,
            );
            return Err(Broken::new(message, waiting.shown.into_iter().chain([call.asked])));
        }
    }
    Ok(())
}

/// The grants between two instants, without these.
pub(super) fn granted_between<'i>(
    index: &Index<'_>,
    thing: &'i Thing<'_>,
    from: u64,
    to: u64,
) -> &'i [usize] {
    let granted = |number: &usize| index.holding.grants[*number].granted.at;
    let first = thing.grants.partition_point(|number| granted(number) <= from);
    let behind = thing.grants.partition_point(|number| granted(number) < to);
    thing.grants.get(first..behind).unwrap_or_default()
}

/// From when on the process of `call` waited for nobody but this caller, in its present session.
pub(super) fn queued_from(index: &Index<'_>, thing: &Thing<'_>, call: &Call) -> u64 {
    let calls = thing.calls.iter().map(|number| &index.holding.calls[*number]);
    let elder = calls
        .take_while(|other| other.asked.record < call.asked.record)
        .filter(|other| other.process == call.process)
        .map(|other| other.concerned_until.min(call.until))
        .max();
    let sessions = index.log.sessions.iter().filter_map(|session| session.opened);
    let opened = sessions
        .filter(|(process, mark, _)| *process == call.process && mark.at < call.until)
        .map(|(_, mark, _)| mark.at)
        .max();
    call.asked.at.max(elder.unwrap_or(0)).max(opened.unwrap_or(0))
}

/// The locks, or the elections.
pub(super) fn things<'i, 'a>(
    holding: &'i Holding<'a>,
    recipe: Recipe,
) -> impl Iterator<Item = &'i Thing<'a>> + 'i {
    holding.things.iter().filter(move |thing| thing.recipe == recipe)
}

/// What a thing is called in messages.
pub(super) fn title(thing: &Thing<'_>) -> String {
    match thing.recipe {
        Recipe::Mutex => format!("mutex {:?}", thing.name),
        Recipe::Election => format!("election {:?}", thing.name),
        Recipe::Shared => format!("shared lock {:?}", thing.name),
        Recipe::Partition => format!("partition {:?}", thing.name),
        Recipe::Claim => format!("item {:?}", thing.name),
        Recipe::Slot => format!("slot {:?}", thing.name),
    }
}
