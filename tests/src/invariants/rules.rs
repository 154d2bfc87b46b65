//! The checks that the recipes with grants share.
//!
//! Locks, elections, partitions, claims and slots are all recorded as calls and grants. Each check
//! here takes the recipe to judge, and the invariants of that recipe call it.

use super::bounds::Bounds;
use super::index::{Call, Grant, Index, Leftover, Mark, Object, Opening};
use super::violation::Finding;
use crate::history::{EndReason, Recipe};

/// Every grant of an object carries a larger token than all grants before it.
///
/// A process that freezes between the commit and the delivery can receive its grant after a later
/// one. That grant has expired and was never used, so its token only has to be unique.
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
            // If a grant may be moved by force, its holder may receive it after the next holder
            // received a later one.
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

/// The grants of one object do not overlap in time. One may begin at the instant at which another
/// ends.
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

/// A grant ends before its release is answered, and an ended grant never becomes valid again.
pub(super) fn ended_grants_stay_ended(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    for object in objects(index, recipe) {
        for grant in index.grants_of(object) {
            let what = match (grant.revived, grant.released) {
                (Some(revived), _) => Some(("became valid again after it had ended", revived)),
                (_, Some(released)) if released.at < grant.until => {
                    Some(("was still valid after its release was answered", released))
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

/// A holder notices the loss of its grant soon after the grant stops being valid.
pub(super) fn losses_are_noticed(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Finding> {
    for object in objects(index, recipe) {
        for grant in index.grants_of(object) {
            let Some(due) = due(index, bounds, grant) else { continue };
            if grant.noticed.is_some_and(|noticed| noticed.at <= due) {
                continue;
            }
            let when = match grant.noticed {
                Some(noticed) => format!("noticed it {} ns later", noticed.at.saturating_sub(grant.until)),
                None => "never noticed it".into(),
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

/// The instant by which the holder must notice the loss. `None` if there is no loss to notice, or
/// if the history ends earlier.
fn due(index: &Index<'_>, bounds: &Bounds, grant: &Grant) -> Option<u64> {
    if grant.until == u64::MAX {
        return None;
    }
    let process = &index.cluster.processes[grant.process];
    // A grant that expired before its delivery is lost at its delivery.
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

/// Once a process neither holds nor waits, its entries vanish within the time that a session takes
/// to expire.
pub(super) fn no_orphans(index: &Index<'_>, bounds: &Bounds, recipe: Recipe) -> Result<(), Finding> {
    left_over(index, recipe)?;
    for owned in &index.log.owned {
        let Some(object) = object_of(index, recipe, &owned.key.collection) else { continue };
        let Some(Opening { process, .. }) = index.log.sessions[owned.session].opened else { continue };
        let gone = owned.gone.map_or(index.end(), |(mark, _)| mark.at);
        let Some((from, to)) = longest_idle(index, object, process, owned.born.at, gone) else { continue };
        // A process with a fault cannot clean up. Either its session expires, or it cleans up when
        // the fault ends.
        let from = from.max(index.cluster.last_trouble(process, to));
        if to.saturating_sub(from) > bounds.expiry() {
            let message = format!(
                "an entry of {} with revision {} stayed in {} until {to}, though it neither held nor \
                 waited from {from} on",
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

/// An entry that is left at the end of the run belongs to a process that still holds or waits.
fn left_over(index: &Index<'_>, recipe: Recipe) -> Result<(), Finding> {
    for Leftover { mark, key, owner, owner_alive } in &index.log.leftovers {
        let Some(object) = object_of(index, recipe, &key.collection) else { continue };
        // Persistent entries may stay, and K3 checks the entries of dead sessions.
        let Some(session) = owner.filter(|_| *owner_alive).map(|owner| &index.log.sessions[owner]) else {
            continue;
        };
        let wanted = session.opened.is_some_and(|Opening { process, .. }| {
            calls_by(index, object, process).any(|call| call.concerned_until > mark.at)
        });
        if !wanted {
            let message = format!(
                "{:?} of session {} is left in {} though its process neither holds nor waits",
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

/// The longest span within `born..gone` in which the process neither held nor waited.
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

/// The callers that wait for an object.
pub(super) struct Waiting<'w> {
    /// The name of the object in messages.
    pub(super) what: &'w str,
    pub(super) callers: &'w Object<'w>,
    /// A record that shows that the object exists.
    pub(super) shown: Option<Mark>,
}

/// Once the run is calm, a free object is granted within the bound if a healthy process waits for
/// it.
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

/// No healthy caller waits longer than the bound between `from` and `to`, while the object is free.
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
                "{} waited for {} from {since} to {until}, while it was free",
                index.process_name(call.process),
                waiting.what,
            );
            return Err(Finding::new(message, waiting.shown.into_iter().chain([call.asked])));
        }
    }
    Ok(())
}

/// The grants strictly between two instants.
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

/// The instant from which `call` was the oldest call of its process, in the session that the
/// process had last.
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

/// The objects of one recipe.
pub(super) fn objects<'i, 'a>(
    index: &'i Index<'a>,
    recipe: Recipe,
) -> impl Iterator<Item = &'i Object<'a>> + 'i {
    index.holding.objects.iter().filter(move |object| object.recipe == recipe)
}

/// The name of an object in messages.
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
