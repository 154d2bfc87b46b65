//! The invariants of locks.

use super::bounds::Bounds;
use super::index::{Call, Grant, Index, Mark, Object, Owned, Write};
use super::linearizability::{FencedMutexModel, MutexOperation, Timed, Verdict, check};
use super::violation::Finding;
use super::{Invariant, rules};
use crate::history::{Answer, Recipe};

/// L1: tokens of a lock strictly increase and are never granted twice, through failover, restart and crashes.
pub(super) const L1_TOKENS_GROW: Invariant = Invariant {
    id: "L1",
    sentence: "each grant of a lock carries a larger token than every earlier one",
    guarantees: "R3, G6",
    judge: tokens_grow,
};

fn tokens_grow(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    rules::tokens_grow(index, Recipe::Mutex)
}

/// L2: fenced exclusion, unconditional: whatever clocks, pauses and the network do.
pub(super) const L2_FENCED_EXCLUSION: Invariant = Invariant {
    id: "L2",
    sentence: "a fenced resource accepts no write with a smaller token than one that it has accepted, and a counter under the lock loses no increment",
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
    /// Increments since the last accepted one whose fate nobody knows: each may have counted.
    unknown: u64,
}

impl Counter {
    /// Counts one increment, and says what is wrong with it.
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

/// L3: lease exclusion: two holders never believe at the same time.
///
/// Conditional on clocks that run apart by less than the margin, and on a backend that forgets nothing; see
/// [`Bounds::exclusive_in_time`].
pub(super) const L3_LEASE_EXCLUSION: Invariant = Invariant {
    id: "L3",
    sentence: "the spans in which two grants of a lock are believed in do not overlap",
    guarantees: "R1, R2, G22, G25",
    judge: lease_exclusion,
};

fn lease_exclusion(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    if bounds.exclusive_in_time { rules::grants_do_not_overlap(index, Recipe::Mutex) } else { Ok(()) }
}

/// L4: whoever loses a lock is told in time, without any contact to the backend.
pub(super) const L4_LOSS_NOTICED: Invariant = Invariant {
    id: "L4",
    sentence: "the loss of a lock is noticed within the bound after the instant up to which it was valid, or after the thaw of its process",
    guarantees: "R1, R2",
    judge: loss_noticed,
};

fn loss_noticed(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::losses_are_noticed(index, bounds, Recipe::Mutex)?;
    rules::losses_are_noticed(index, bounds, Recipe::Shared)
}

/// How many places of one process can be in front of another's without being granted yet.
const ENTRIES_AHEAD: usize = 2;

/// L5: waiters get the lock, in order.
///
/// Order between processes is that of their places in the queue, which the history does not show. Two things follow from it that it does:
/// the callers of one process are served in the order in which they asked, and of the places that another process can have in front of
/// a place (one that waits, and one that a hand-over is making) each serves one grant.
pub(super) const L5_WAITERS_SERVED: Invariant = Invariant {
    id: "L5",
    sentence: "after the last disturbance a healthy waiter gets a free lock within the bound; callers of one process are served in order, and no caller is overtaken again and again",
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

/// No caller is granted before another of its process that asked earlier and still waits.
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

/// While the oldest caller of a process waits, no other process is granted more than the places that it had in front.
fn overtaking_is_bounded(index: &Index<'_>, bounds: &Bounds, object: &Object<'_>) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    let calls = &index.holding.calls;
    for call in object.calls.iter().map(|number| &calls[*number]) {
        let during = rules::granted_between(index, object, call.asked.at.max(calm), call.until);
        // Most calls are short, and nothing more has to be computed for them.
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

/// L6: no ghost holder: what was cancelled, dropped or ended in doubt holds nothing for longer than its session lives on.
pub(super) const L6_NO_GHOST_HOLDER: Invariant = Invariant {
    id: "L6",
    sentence: "a caller that gave up is granted nothing, no caller is granted twice, and nothing of either stays in the queue for longer than its session can live on",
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

/// L7: a release or renewal with a stale token changes nothing, and releasing twice is as good as once.
///
/// With the store's own log both recipes are judged: an entry of one node is never touched by another, and a holder's own entry not before
/// the holder has let go.
pub(super) const L7_STALE_CHANGES_NOTHING: Invariant = Invariant {
    id: "L7",
    sentence: "a release or renewal with a stale token changes nothing: no ended grant becomes valid again, no entry of another node is touched, no holder's entry is deleted before it let go",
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
        // A node may clean up behind a session of its own that is over.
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
    // An expiry, and an administrator, are not a release.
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

/// L8: the history of a lock is one that a fenced mutex can have.
///
/// The exact checks L1 and L3 say the same of believed spans; this one comes to it by another road, so that a mistake in
/// either is seen. Conditional on what L3 is conditional on. The models of other locks come with their recipes.
pub(super) const L8_LOCK_LINEARIZABLE: Invariant = Invariant {
    id: "L8",
    sentence: "the grants and releases of a lock could have happened one after the other on a mutex with growing tokens",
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
                    "whether the history of {} can be put in order was not decided in {} steps",
                    rules::title(object),
                    bounds.search_steps
                )));
            }
        }
    }
    Ok(())
}

/// Acquired between the question and the grant; given up between the end of the belief and the answer to the release, which never comes
/// after an expiry or a crash.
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

/// L9: a writer overlaps nobody, and permits are never exceeded.
///
/// Conditional, like L3, on clocks that run apart by less than the margin and on a backend that forgets nothing; see
/// [`Bounds::exclusive_in_time`].
pub(super) const L9_SHARES_FIT: Invariant = Invariant {
    id: "L9",
    sentence: "the shares of a read-write lock or semaphore that are believed in at one instant are together not more than there is: a writer is alone",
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
            // They may touch.
            held.retain(|other| other.until > grant.granted.at);
            held.push(grant);
            let used = held.iter().fold(0_u64, |used, grant| used.saturating_add(grant.weight));
            // All agree on what there is, or the least counts.
            let permits = held.iter().map(|grant| grant.permits).min().unwrap_or(u64::MAX);
            if used > permits {
                let message = format!(
                    "of {} {used} were held where there are {permits}, from {} on, when {} was granted {} with token {}",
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

/// L10: the tokens of shared locks: holders that exclude each other are ordered, the others are told apart.
///
/// A place serves whoever of its process waits longest when it is granted, so a grant can be older than its call, and its token smaller than that of a grant that ended
/// before, if the two could have been held together.
pub(super) const L10_SHARED_TOKENS: Invariant = Invariant {
    id: "L10",
    sentence: "each grant of a read-write lock or semaphore has a token of its own, larger than those of earlier grants that cannot be held beside it; a writer that goes on as a reader keeps its token",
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
                        "{} was granted to {} with token {}, which {how} that of {}, {}",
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

/// What is wrong with the token of `grant` after `other` was granted.
fn wrong_token(other: &Grant, grant: &Grant) -> Option<&'static str> {
    if grant.token == other.token {
        return (!grant.is_downgrade_of(other)).then_some("is");
    }
    // One that was told of its grant too late never believed in it, so its token may be an older one.
    if grant.token > other.token || grant.is_expired_on_delivery() {
        return None;
    }
    (!grant.is_compatible_with(other)).then_some("is not larger than")
}

/// L11: nobody is let past somebody who waits, so that neither writers nor those who want many permits starve.
///
/// The history does not show the places in the queue. A process has at most as many in front of a caller as it had callers of its own when that one queued, and
/// each of them serves one grant.
pub(super) const L11_NOBODY_STARVES: Invariant = Invariant {
    id: "L11",
    sentence: "once the run is calm, no process is granted a share more often while a healthy caller of another one waits than it had callers waiting when that one queued",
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

/// Whether the caller stopped waiting so soon after `grant` that one release may have admitted both, and the news of it took its time.
fn may_share_a_release(index: &Index<'_>, call: &Call, grant: &Grant, bounds: &Bounds) -> bool {
    let excludes = call.grant.is_some_and(|own| !index.holding.grants[own].is_compatible_with(grant));
    !excludes && call.until <= grant.granted.at.saturating_add(bounds.commit_time)
}

/// Whether it is what its holder had before, as a writer that goes on as a reader: nobody was let past anybody.
fn is_downgrade(index: &Index<'_>, object: &Object<'_>, number: usize) -> bool {
    let grants = &index.holding.grants;
    let mut before = object.grants.iter().take_while(|other| **other != number);
    before.any(|other| grants[number].is_downgrade_of(&grants[*other]))
}

/// How many callers of a process can have had a place when another one queued between two instants. A place that was made for a caller who gave up serves
/// the next one, for as long as it takes to leave it.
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
