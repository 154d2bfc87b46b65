//! The invariants of locks, L1 to L11.
//!
//! L1, L3 and L8 concern mutexes, and L9 to L11 concern read-write locks and semaphores. L2 judges
//! the writes to any fenced resource. The checks that locks share with other recipes are in
//! [`rules`].

use super::bounds::Bounds;
use super::index::{Call, Grant, Index, Mark, Object, Owned, Write};
use super::linearizability::{FencedMutexModel, MutexOperation, Timed, Verdict, check};
use super::violation::Finding;
use super::{Invariant, rules};
use crate::history::{Answer, Recipe};

/// This holds through failovers, restarts and crashes.
pub(super) const L1_TOKENS_GROW: Invariant = Invariant {
    id: "L1",
    name: "TOKENS_GROW",
    sentence: "each grant of a lock carries a larger token than every earlier one",
    guarantees: "R3, G6",
    judge: tokens_grow,
};

fn tokens_grow(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    rules::tokens_grow(index, Recipe::Mutex)
}

/// This holds unconditionally: no clock drift, pause or network fault may break it.
pub(super) const L2_FENCED_EXCLUSION: Invariant = Invariant {
    id: "L2",
    name: "FENCED_EXCLUSION",
    sentence: "a fenced resource accepts no write with a smaller token than one that it has accepted, \
               and a counter under the lock loses no increment",
    guarantees: "R3",
    judge: fenced_exclusion,
};

fn fenced_exclusion(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    for resource in &index.observations.resources {
        let mut counter = Counter::default();
        let mut newest: Option<&Write> = None;
        for write in &resource.writes {
            if write.answer == Answer::Accepted {
                if let Some(newest) = newest.filter(|newest| newest.token > write.token) {
                    let message = format!(
                        "resource {:?} accepted a write with token {} after one with token {}",
                        resource.name, write.token, newest.token
                    );
                    return Err(Finding::new(message, [newest.mark, write.mark]));
                }
                newest = Some(write);
            }
            if let Some(what) = counter.count(write) {
                let message = format!("counter {:?} {what}", resource.name);
                return Err(Finding::new(
                    message,
                    counter.last.map(|(_, mark)| mark).into_iter().chain([write.mark]),
                ));
            }
        }
    }
    Ok(())
}

/// Follows the increments of one counter.
#[derive(Default)]
struct Counter {
    last: Option<(u64, Mark)>,
    /// How many increments since the last accepted one have an unknown outcome. Each may have
    /// counted.
    unknown: u64,
}

impl Counter {
    /// Counts one increment, and returns the problem with it, if there is one.
    fn count(&mut self, write: &Write) -> Option<String> {
        let value = write.value?;
        let before = self.last.map_or(0, |(value, _)| value);
        match write.answer {
            Answer::Refused => None,
            Answer::Unknown => {
                self.unknown += 1;
                None
            }
            Answer::Accepted if value <= before => {
                Some(format!("went from {before} to {value}: an increment is lost"))
            }
            Answer::Accepted if value > before + 1 + self.unknown => Some(format!(
                "went from {before} to {value}, which is more than the increments that may have counted"
            )),
            Answer::Accepted => {
                self.last = Some((value, write.mark));
                self.unknown = 0;
                None
            }
        }
    }
}

/// This needs clocks that drift by less than the margin, and a backend that loses no writes; see
/// [`Bounds::exclusive_in_time`].
pub(super) const L3_LEASE_EXCLUSION: Invariant = Invariant {
    id: "L3",
    name: "LEASE_EXCLUSION",
    sentence: "two grants of a mutex are never held at the same time",
    guarantees: "R1, R2, G22, G25",
    judge: lease_exclusion,
};

fn lease_exclusion(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    if bounds.exclusive_in_time { rules::grants_do_not_overlap(index, Recipe::Mutex) } else { Ok(()) }
}

/// The holder must notice the loss without any contact to the backend.
pub(super) const L4_LOSS_NOTICED: Invariant = Invariant {
    id: "L4",
    name: "LOSS_NOTICED",
    sentence: "a holder notices the loss of its lock within the bound after the grant stops being \
               valid, or after its process thaws",
    guarantees: "R1, R2",
    judge: loss_noticed,
};

fn loss_noticed(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::losses_are_noticed(index, bounds, Recipe::Mutex)?;
    rules::losses_are_noticed(index, bounds, Recipe::Shared)
}

/// How many ungranted queue entries of one process can be ahead of the entry of another process.
const ENTRIES_AHEAD: usize = 2;

/// Processes are served in the order of their queue entries, which the history does not show. It
/// does show two consequences. The callers of one process are served in the order in which they
/// asked. And another process has at most two entries ahead, one that waits and one that a
/// hand-over is creating. Each of those serves one grant.
pub(super) const L5_WAITERS_SERVED: Invariant = Invariant {
    id: "L5",
    name: "WAITERS_SERVED",
    sentence: "after the last disturbance a healthy waiter gets a free lock within the bound; callers \
               of one process are served in order, and no caller is overtaken again and again",
    guarantees: "R5, R9, R10",
    judge: waiters_served,
};

fn waiters_served(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::free_objects_are_granted(index, bounds, Recipe::Mutex)?;
    rules::free_objects_are_granted(index, bounds, Recipe::Shared)?;
    for object in rules::objects(index, Recipe::Mutex) {
        callers_in_order(index, bounds, object)?;
        overtaking_is_bounded(index, bounds, object)?;
    }
    Ok(())
}

/// No caller is served while an earlier caller of its process still waits.
fn callers_in_order(index: &Index<'_>, bounds: &Bounds, object: &Object<'_>) -> Result<(), Finding> {
    let calls = &index.holding.calls;
    // Calls before this one no longer wait.
    let mut oldest = 0;
    for grant in index.grants_of(object) {
        while oldest < object.calls.len() && calls[object.calls[oldest]].until < grant.granted.at {
            oldest += 1;
        }
        let Some(served) = grant.call.map(|call| &calls[call]) else { continue };
        let before = |call: &&Call| call.asked.at.saturating_add(bounds.call_order) < served.asked.at;
        let ahead = object.calls[oldest..].iter().map(|number| &calls[*number]).take_while(before);
        let skipped = |call: &Call| call.process == served.process && call.until > grant.granted.at;
        for call in ahead {
            if skipped(call) {
                let message = format!(
                    "{} served a caller of {} that asked at {} before one that asked at {} and still waited",
                    index.process_name(call.process),
                    rules::title(object),
                    served.asked.at,
                    call.asked.at,
                );
                return Err(Finding::new(message, [call.asked, served.asked, grant.granted]));
            }
        }
    }
    Ok(())
}

/// While the oldest caller of a process waits, no other process receives more grants than it can
/// have queue entries ahead.
fn overtaking_is_bounded(index: &Index<'_>, bounds: &Bounds, object: &Object<'_>) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    let calls = &index.holding.calls;
    for call in object.calls.iter().map(|number| &calls[*number]) {
        let during = rules::granted_between(index, object, call.asked.at.max(calm), call.until);
        // Most calls are short, and need no further computation.
        if during.len() <= ENTRIES_AHEAD || !index.cluster.is_healthy(call.process) {
            continue;
        }
        let from = rules::queued_from(index, object, call).max(calm).saturating_add(bounds.commit_time);
        let mut overtakers: Vec<usize> = Vec::new();
        for grant in rules::granted_between(index, object, from, call.until) {
            let grant = &index.holding.grants[*grant];
            overtakers.push(grant.process);
            let times = overtakers.iter().filter(|process| **process == grant.process).count();
            if times > ENTRIES_AHEAD {
                let message = format!(
                    "{} waited for {} since {} and {} was granted it {times} times meanwhile",
                    index.process_name(call.process),
                    rules::title(object),
                    call.asked.at,
                    index.process_name(grant.process),
                );
                return Err(Finding::new(message, [call.asked, grant.granted]));
            }
        }
    }
    Ok(())
}

/// This covers calls that were cancelled, were dropped, or ended with an unknown outcome.
pub(super) const L6_NO_GHOST_HOLDER: Invariant = Invariant {
    id: "L6",
    name: "NO_GHOST_HOLDER",
    sentence: "a caller that gave up is granted nothing, no caller is granted twice, and the queue \
               entries of a finished call stay no longer than its session can live on",
    guarantees: "R4, R5, G22",
    judge: no_ghost_holder,
};

fn no_ghost_holder(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    for recipe in [Recipe::Mutex, Recipe::Shared] {
        rules::no_grant_after_giving_up(index, recipe)?;
        rules::calls_are_granted_once(index, recipe)?;
        rules::no_orphans(index, bounds, recipe)?;
    }
    Ok(())
}

/// Releasing twice is the same as releasing once.
///
/// If the history has the log of the store, this also checks the entries of locks and elections. No
/// node changes the entry of another node, and a holder's entry is not deleted while it holds.
pub(super) const L7_STALE_CHANGES_NOTHING: Invariant = Invariant {
    id: "L7",
    name: "STALE_CHANGES_NOTHING",
    sentence: "a release or renewal with a stale token changes nothing: no ended grant becomes valid \
               again, no entry of another node is touched, no holder's entry is deleted before it let \
               go",
    guarantees: "R3, G5, G23, G27",
    judge: stale_changes_nothing,
};

fn stale_changes_nothing(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::ended_grants_stay_ended(index, Recipe::Mutex)?;
    for owned in &index.log.owned {
        if index.holding.object_of(&owned.key.collection).is_some() {
            touched_by_its_owner_only(index, owned)?;
            not_deleted_while_held(index, bounds, owned)?;
        }
    }
    Ok(())
}

fn touched_by_its_owner_only(index: &Index<'_>, owned: &Owned<'_>) -> Result<(), Finding> {
    let sessions = &index.log.sessions;
    let node =
        |session: usize| sessions[session].opened.map(|opened| index.cluster.processes[opened.process].node);
    let deleted = owned.gone.and_then(|(mark, by)| Some((mark, by?)));
    for (mark, by) in owned.touched.into_iter().chain(deleted) {
        // A node may delete the entries of its own earlier sessions.
        let is_foreign =
            by != owned.session && node(by).is_none_or(|other| node(owned.session) != Some(other));
        if is_foreign {
            let message = format!(
                "session {} changed {:?} in {:?}, which session {} owned",
                sessions[by].name, owned.key.name, owned.key.collection, sessions[owned.session].name
            );
            return Err(Finding::new(message, [owned.born, mark]));
        }
    }
    Ok(())
}

fn not_deleted_while_held(index: &Index<'_>, bounds: &Bounds, owned: &Owned<'_>) -> Result<(), Finding> {
    // A removal by an expiry or by an administrator is not a release.
    let Some((gone, Some(_))) = owned.gone else { return Ok(()) };
    let Some(object) = index.holding.object_of(&owned.key.collection) else { return Ok(()) };
    let object = &index.holding.objects[object];
    if object.recipe == Recipe::Election && !owned.key.collection.ends_with("/record") {
        return Ok(());
    }
    let token = owned.created.saturating_add(bounds.token_base);
    let mut grants = index.grants_of(object);
    if let Some(grant) =
        grants.find(|grant| grant.token == token && grant.until > gone.at && !grant.is_expired_on_delivery())
    {
        let message = format!(
            "the entry behind token {token} of {} was deleted while {} still held it",
            rules::title(object),
            index.process_name(grant.process),
        );
        return Err(Finding::new(message, grant.proof().chain([gone])));
    }
    Ok(())
}

/// L1 and L3 check the same property directly. This checker uses another method, so that a mistake
/// in either one shows. Like L3, it needs [`Bounds::exclusive_in_time`].
pub(super) const L8_LOCK_LINEARIZABLE: Invariant = Invariant {
    id: "L8",
    name: "LOCK_LINEARIZABLE",
    sentence: "the grants and releases of a lock could have happened one after the other on a mutex \
               with growing tokens",
    guarantees: "R1, R3, G1",
    judge: lock_linearizable,
};

fn lock_linearizable(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    if !bounds.exclusive_in_time {
        return Ok(());
    }
    for object in rules::objects(index, Recipe::Mutex) {
        let (operations, marks) = operations(index, object);
        match check(&FencedMutexModel, &operations, bounds.search_steps) {
            Verdict::Linearizable => {}
            Verdict::Impossible { stuck_at } => {
                let message = format!(
                    "no order of the grants and releases of {} explains {:?}",
                    rules::title(object),
                    operations[stuck_at].operation
                );
                return Err(Finding::new(message, [marks[stuck_at]]));
            }
            Verdict::Undecided => {
                return Err(Finding::undecided(format!(
                    "the search for an order of the grants of {} gave up after {} steps; raise \
                     `search_steps` or shorten the run",
                    rules::title(object),
                    bounds.search_steps
                )));
            }
        }
    }
    Ok(())
}

/// The operations on a mutex, each with the record that shows it.
///
/// An acquire takes effect between the call and the grant. A release takes effect between the end
/// of the grant and the answer to the release. After an expiry or a crash, that answer never comes.
fn operations(index: &Index<'_>, object: &Object<'_>) -> (Vec<Timed<MutexOperation>>, Vec<Mark>) {
    let mut operations = Vec::with_capacity(2 * object.grants.len());
    let mut marks = Vec::with_capacity(2 * object.grants.len());
    for grant in index.grants_of(object) {
        let asked = grant.call.map_or(grant.granted, |call| index.holding.calls[call].asked);
        let token = grant.token;
        operations.push(Timed::new(asked.at, grant.granted.at, MutexOperation::Acquire { token }));
        marks.push(grant.granted);
        if grant.until > index.end() {
            continue;
        }
        let release = MutexOperation::Release { token };
        operations.push(match grant.released {
            Some(released) => Timed::new(grant.until, released.at.max(grant.until), release),
            None => Timed::unknown(grant.until, release),
        });
        marks.push(grant.ended.map_or(grant.granted, |(_, mark)| mark));
    }
    (operations, marks)
}

/// Like L3, this needs [`Bounds::exclusive_in_time`].
pub(super) const L9_SHARES_FIT: Invariant = Invariant {
    id: "L9",
    name: "SHARES_FIT",
    sentence: "the shares of a read-write lock or semaphore that are held at one instant never exceed \
               its permits, so a writer is alone",
    guarantees: "R1, R2, G140, G146",
    judge: shares_fit,
};

fn shares_fit(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    if !bounds.exclusive_in_time {
        return Ok(());
    }
    for object in rules::objects(index, Recipe::Shared) {
        let mut held: Vec<&Grant> = Vec::new();
        for grant in index.grants_of(object) {
            if grant.is_expired_on_delivery() {
                continue;
            }
            // A grant may begin at the instant at which another one ends.
            held.retain(|other| other.until > grant.granted.at);
            held.push(grant);
            let used = held.iter().fold(0_u64, |used, grant| used.saturating_add(grant.weight));
            // If the holders disagree on the number of permits, the smallest number counts.
            let permits = held.iter().map(|grant| grant.permits).min().unwrap_or(u64::MAX);
            if used > permits {
                let message = format!(
                    "{} had {used} of {permits} permits held from {} on, when {} was granted {} with \
                     token {}",
                    rules::title(object),
                    grant.granted.at,
                    index.process_name(grant.process),
                    grant.weight,
                    grant.token,
                );
                let proof: Vec<Mark> = held.iter().flat_map(|grant| grant.proof()).collect();
                return Err(Finding::new(message, proof));
            }
        }
    }
    Ok(())
}

/// A granted queue entry serves the caller of its process that has waited longest, so an entry can
/// be older than its call. Its token can then be smaller than that of a grant that has ended,
/// provided that the two are compatible.
pub(super) const L10_SHARED_TOKENS: Invariant = Invariant {
    id: "L10",
    name: "SHARED_TOKENS",
    sentence: "each grant of a read-write lock or semaphore has a token of its own, larger than those \
               of earlier grants that exclude it; a writer that downgrades keeps its token",
    guarantees: "R3, G140, G143, G146",
    judge: shared_tokens,
};

fn shared_tokens(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    for object in rules::objects(index, Recipe::Shared) {
        for (position, number) in object.grants.iter().enumerate() {
            let grant = &index.holding.grants[*number];
            let before = object.grants[..position].iter().map(|number| &index.holding.grants[*number]);
            for other in before {
                if let Some(how) = wrong_token(other, grant) {
                    let message = format!(
                        "{} was granted to {} with token {}, which {how} the token of {}, {}",
                        rules::title(object),
                        index.process_name(grant.process),
                        grant.token,
                        index.process_name(other.process),
                        other.token,
                    );
                    return Err(Finding::new(message, [other.granted, grant.granted]));
                }
            }
        }
    }
    Ok(())
}

/// How the token of `grant` conflicts with the token of the earlier grant `other`, if it does.
fn wrong_token(other: &Grant, grant: &Grant) -> Option<&'static str> {
    if grant.token == other.token {
        return (!grant.is_downgrade_of(other)).then_some("equals");
    }
    // A grant that expired before its delivery was never used, so its token may be older.
    if grant.token > other.token || grant.is_expired_on_delivery() {
        return None;
    }
    (!grant.is_compatible_with(other)).then_some("is not larger than")
}

/// Later callers must not pass a waiter, or writers and callers that want many permits would
/// starve.
///
/// The history does not show the queue entries. But a process has at most as many entries ahead of
/// a waiter as it had callers when that waiter queued. Each of those entries serves one grant.
pub(super) const L11_NOBODY_STARVES: Invariant = Invariant {
    id: "L11",
    name: "NOBODY_STARVES",
    sentence: "once the run is calm, while a healthy caller waits, no other process receives more \
               shares than it had callers waiting when that caller queued",
    guarantees: "R10, G141, G147",
    judge: nobody_starves,
};

fn nobody_starves(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    for object in rules::objects(index, Recipe::Shared) {
        for number in &object.calls {
            let call = &index.holding.calls[*number];
            if index.cluster.is_healthy(call.process) {
                no_later_call_passes(index, bounds, object, call, calm)?;
            }
        }
    }
    Ok(())
}

fn no_later_call_passes(
    index: &Index<'_>,
    bounds: &Bounds,
    object: &Object<'_>,
    call: &Call,
    calm: u64,
) -> Result<(), Finding> {
    let asked = rules::queued_from(index, object, call).max(calm);
    let queued = asked.saturating_add(bounds.commit_time);
    let mut times: Vec<(usize, usize)> = Vec::new();
    for number in rules::granted_between(index, object, queued, call.until) {
        let grant = &index.holding.grants[*number];
        let same_release = may_share_a_release(index, call, grant, bounds);
        if grant.process == call.process || same_release || is_downgrade(index, object, *number) {
            continue;
        }
        let at = times.iter().position(|(process, _)| *process == grant.process).unwrap_or(times.len());
        if at == times.len() {
            times.push((grant.process, waiting_callers(index, object, grant.process, asked, queued, bounds)));
        }
        let (process, left) = &mut times[at];
        match left.checked_sub(1) {
            Some(less) => *left = less,
            None => {
                let message = format!(
                    "{} waited for {} since {}, and {} was granted it for calls that came later",
                    index.process_name(call.process),
                    rules::title(object),
                    call.asked.at,
                    index.process_name(*process),
                );
                return Err(Finding::new(message, [call.asked, grant.granted]));
            }
        }
    }
    Ok(())
}

/// Whether one release may have admitted both `grant` and the caller, who only learned of it a
/// little later.
fn may_share_a_release(index: &Index<'_>, call: &Call, grant: &Grant, bounds: &Bounds) -> bool {
    let excludes = call.grant.is_some_and(|own| !index.holding.grants[own].is_compatible_with(grant));
    !excludes && call.until <= grant.granted.at.saturating_add(bounds.commit_time)
}

/// Whether the grant is a downgrade from writer to reader, which passes no waiter.
fn is_downgrade(index: &Index<'_>, object: &Object<'_>, number: usize) -> bool {
    let grants = &index.holding.grants;
    let mut before = object.grants.iter().take_while(|other| **other != number);
    before.any(|other| grants[number].is_downgrade_of(&grants[*other]))
}

/// How many callers of `process` can have had a queue entry between `from` and `to`.
///
/// If a caller gives up, its entry can serve the next caller until the deletion is committed.
fn waiting_callers(
    index: &Index<'_>,
    object: &Object<'_>,
    process: usize,
    from: u64,
    to: u64,
    bounds: &Bounds,
) -> usize {
    let calls = index.calls_of(object);
    let there = |call: &&Call| call.asked.at <= to && call.until.saturating_add(bounds.commit_time) >= from;
    calls.filter(|call| call.process == process).filter(there).count()
}
