//! Rules that hold for the grants of several recipes.

use super::bounds::Bounds;
use super::index::{Call, Grant, Index, Leftover, Mark, Object, Opening};
use super::violation::Finding;
use crate::history::{EndReason, Recipe};

/// Every grant of a thing carries a larger token than all grants before it.
///
/// A process that was frozen between the commit and the delivery can be told of its grant after somebody else had his. It never believed in
/// it, so such a grant only has to have a token of its own.
pub(super) fn tokens_grow(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    let grants = &index.holding.grants;
    for object in objects(index, recipe) {
        let mut newest: Option<usize> = None;
        for (position, &number) in object.grants.iter().enumerate() {
            let grant = &grants[number];
            let Some(before) = newest.filter(|newest| grants[*newest].token >= grant.token) else {
                newest = Some(number);
                continue;
            };
            let duplicate = |other: &&usize| grants[**other].token == grant.token;
            // Whoever may lose it by force may hear of that late, and of what it was granted before that later still.
            let other = if grant.is_expired_on_delivery() || grant.permits > 1 {
                object.grants[..position].iter().find(duplicate).copied()
            } else {
                Some(before)
            };
            if let Some(other) = other.map(|other| &grants[other]) {
                let message = format!(
                    "{} was granted to {} with token {} after token {} had been granted to {}",
                    title(object),
                    index.process_name(grant.process),
                    grant.token,
                    other.token,
                    index.process_name(other.process),
                );
                return Err(Finding::new(message, [other.granted, grant.granted]));
            }
        }
    }
    Ok(())
}

/// The spans in which holders of one thing believe in their grants do not overlap. They may touch.
pub(super) fn grants_do_not_overlap(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    let grants = &index.holding.grants;
    for object in objects(index, recipe) {
        let mut longest: Option<usize> = None;
        for &number in &object.grants {
            let grant = &grants[number];
            if grant.is_expired_on_delivery() {
                continue;
            }
            let Some(other) = longest.map(|longest| &grants[longest]) else {
                longest = Some(number);
                continue;
            };
            if grant.granted.at < other.until {
                let message = format!(
                    "{} was held by {} with token {} and by {} with token {} at the same time, from {} on",
                    title(object),
                    index.process_name(other.process),
                    other.token,
                    index.process_name(grant.process),
                    grant.token,
                    grant.granted.at,
                );
                return Err(Finding::new(message, other.proof().chain(grant.proof())));
            }
            longest = Some(number);
        }
    }
    Ok(())
}

/// A grant that was released is no longer believed in, and none that ended becomes valid again.
pub(super) fn ended_grants_stay_ended(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    for object in objects(index, recipe) {
        for grant in index.grants_of(object) {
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
                    title(object),
                    index.process_name(grant.process),
                );
                return Err(Finding::new(message, grant.proof().chain([mark])));
            }
        }
    }
    Ok(())
}

/// One call is granted at most once.
pub(super) fn calls_are_granted_once(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    for object in objects(index, recipe) {
        for call in index.calls_of(object) {
            if let Some(again) = call.granted_again {
                let message = format!(
                    "one call of {} for {} was granted twice",
                    index.process_name(call.process),
                    title(object)
                );
                return Err(Finding::new(message, [call.asked, again]));
            }
        }
    }
    Ok(())
}

/// The loss of a grant is noticed soon after the instant from which its holder must not believe in it any more.
pub(super) fn losses_are_noticed(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Finding> {
    for object in objects(index, recipe) {
        for grant in index.grants_of(object) {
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
                index.process_name(grant.process),
                title(object),
                grant.token,
                grant.until,
            );
            return Err(Finding::new(message, grant.proof().chain(grant.noticed)));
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
pub(super) fn no_grant_after_giving_up(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    for object in objects(index, recipe) {
        for grant in index.grants_of(object) {
            let over = index.cluster.processes[grant.process].over;
            let gave_up = grant.call.and_then(|call| index.holding.calls[call].gave_up);
            let before = |mark: &Mark| mark.record < grant.granted.record;
            if let Some(end) = gave_up.filter(before).or_else(|| over.filter(before)) {
                let message = format!(
                    "{} was granted {} with token {} after it had given up",
                    index.process_name(grant.process),
                    title(object),
                    grant.token,
                );
                return Err(Finding::new(message, [end, grant.granted]));
            }
        }
    }
    Ok(())
}

/// Nothing of a process stays in the store for longer than its session lives on, once it neither holds nor waits.
pub(super) fn no_orphans(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Finding> {
    left_over(index, recipe)?;
    for owned in &index.log.owned {
        let Some(object) = object_of(index, recipe, &owned.key.collection) else { continue };
        let Some(Opening { process, .. }) = index.log.sessions[owned.session].opened else { continue };
        let gone = owned.gone.map_or(index.end(), |(mark, _)| mark.at);
        let Some((from, to)) = longest_idle(index, object, process, owned.born.at, gone) else { continue };
        // Whoever is in trouble cannot clean up; its session ends a ttl after the trouble began, or it cleans up when it is over.
        let from = from.max(index.cluster.last_trouble(process, to));
        if to.saturating_sub(from) > bounds.expiry() {
            let message = format!(
                "an entry of {} with revision {} stayed in {} until {to}, though it neither held nor waited from {from} on",
                index.process_name(process),
                owned.created,
                title(object),
            );
            return Err(Finding::new(
                message,
                [Some(owned.born), owned.gone.map(|(mark, _)| mark)].into_iter().flatten(),
            ));
        }
    }
    Ok(())
}

/// What is found in the store after everything was let go belongs to nobody who still wants it.
fn left_over(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    for Leftover { mark, key, owner, owner_alive } in &index.log.leftovers {
        let Some(object) = object_of(index, recipe, &key.collection) else { continue };
        // Persistent entries stay, and those of dead sessions are another invariant's.
        let Some(session) = owner.filter(|_| *owner_alive).map(|owner| &index.log.sessions[owner]) else {
            continue;
        };
        let wanted = session.opened.is_some_and(|Opening { process, .. }| {
            calls_by(index, object, process).any(|call| call.concerned_until > mark.at)
        });
        if !wanted {
            let message = format!(
                "{:?} of session {} is left in {} though nobody holds it or waits for it",
                key.name,
                session.name,
                title(object),
            );
            return Err(Finding::new(message, [*mark]));
        }
    }
    Ok(())
}

fn object_of<'i, 'a>(index: &'i Index<'a>, recipe: Recipe, collection: &str) -> Option<&'i Object<'a>> {
    let object = &index.holding.objects[index.holding.object_of(collection)?];
    (object.recipe == recipe).then_some(object)
}

fn calls_by<'i>(
    index: &'i Index<'_>,
    object: &'i Object<'_>,
    process: usize,
) -> impl Iterator<Item = &'i Call> {
    index.calls_of(object).filter(move |call| call.process == process)
}

/// The longest span within `born..gone` in which the process neither held nor waited, if there is one.
fn longest_idle(
    index: &Index<'_>,
    object: &Object<'_>,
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
    for call in calls_by(index, object, process) {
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
    pub(super) callers: &'w Object<'w>,
    /// What shows that it is there.
    pub(super) shown: Option<Mark>,
}

/// Once the run is calm, a thing that nobody holds is granted within the bound, if a healthy process waits for it.
pub(super) fn free_objects_are_granted(
    index: &Index<'_>,
    bounds: &Bounds,
    recipe: Recipe,
) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    for object in objects(index, recipe) {
        let what = title(object);
        let waiting = Waiting { what: &what, callers: object, shown: None };
        let mut free_from = calm;
        for grant in index.grants_of(object) {
            no_long_wait(index, bounds, &waiting, free_from, grant.granted.at)?;
            free_from = free_from.max(grant.until);
        }
        no_long_wait(index, bounds, &waiting, free_from, index.end())?;
    }
    Ok(())
}

/// Whether somebody waited longer than the bound within a span in which nobody held.
pub(super) fn no_long_wait(
    index: &Index<'_>,
    bounds: &Bounds,
    waiting: &Waiting<'_>,
    from: u64,
    to: u64,
) -> Result<(), Finding> {
    if to.saturating_sub(from) <= bounds.recovery {
        return Ok(());
    }
    for call in index.calls_of(waiting.callers) {
        let (since, until) = (from.max(call.asked.at), to.min(call.until));
        if until.saturating_sub(since) > bounds.recovery && index.cluster.is_healthy(call.process) {
            let message = format!(
                "{} waited for {} from {since} to {until}, and nobody held it",
                index.process_name(call.process),
                waiting.what,
            );
            return Err(Finding::new(message, waiting.shown.into_iter().chain([call.asked])));
        }
    }
    Ok(())
}

/// The grants between two instants, without these.
pub(super) fn granted_between<'i>(
    index: &Index<'_>,
    object: &'i Object<'_>,
    from: u64,
    to: u64,
) -> &'i [usize] {
    let granted = |number: &usize| index.holding.grants[*number].granted.at;
    let first = object.grants.partition_point(|number| granted(number) <= from);
    let behind = object.grants.partition_point(|number| granted(number) < to);
    object.grants.get(first..behind).unwrap_or_default()
}

/// From when on the process of `call` waited for nobody but this caller, in its present session.
pub(super) fn queued_from(index: &Index<'_>, object: &Object<'_>, call: &Call) -> u64 {
    let calls = index.calls_of(object);
    let earlier = calls
        .take_while(|other| other.asked.record < call.asked.record)
        .filter(|other| other.process == call.process)
        .map(|other| other.concerned_until.min(call.until))
        .max();
    let sessions = index.log.sessions.iter().filter_map(|session| session.opened);
    let opened = sessions
        .filter(|opened| opened.process == call.process && opened.mark.at < call.until)
        .map(|opened| opened.mark.at)
        .max();
    call.asked.at.max(earlier.unwrap_or(0)).max(opened.unwrap_or(0))
}

/// The locks, or the elections.
pub(super) fn objects<'i, 'a>(
    index: &'i Index<'a>,
    recipe: Recipe,
) -> impl Iterator<Item = &'i Object<'a>> + 'i {
    index.holding.objects.iter().filter(move |object| object.recipe == recipe)
}

/// What a thing is called in messages.
pub(super) fn title(object: &Object<'_>) -> String {
    match object.recipe {
        Recipe::Mutex => format!("mutex {:?}", object.name),
        Recipe::Election => format!("election {:?}", object.name),
        Recipe::Shared => format!("shared lock {:?}", object.name),
        Recipe::Partition => format!("partition {:?}", object.name),
        Recipe::Claim => format!("item {:?}", object.name),
        Recipe::Slot => format!("slot {:?}", object.name),
    }
}
