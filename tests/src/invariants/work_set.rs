//! The invariants of work-sets, W1 to W6.
//!
//! A claim is a grant, so the shared [`rules`] apply to it. The other checks compare the states of
//! each item in the store with the answers that callers received.

use std::collections::BTreeMap;

use super::bounds::Bounds;
use super::index::{Attempt, Index, Item, ItemState, Mark, Object, Settling};
use super::violation::Finding;
use super::{Invariant, rules};
use crate::history::{Recipe, Settlement, Stage, Verdict};

pub(super) const W1_COMPLETED_ONCE: Invariant = Invariant {
    id: "W1",
    name: "COMPLETED_ONCE",
    sentence: "only the latest claim completes an item, a completed item is not claimed, changed or \
               completed again until it is deleted, and only one completion is accepted",
    guarantees: "G190, G194, G202, G418",
    judge: completed_once,
};

fn completed_once(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    index.items.items.iter().try_for_each(|item| done_under_its_claim(index, item))?;
    accepted_once(index)
}

fn done_under_its_claim(index: &Index<'_>, item: &Item<'_>) -> Result<(), Finding> {
    for (before, after) in item.steps() {
        // A change without a session comes from an administrator or a rollback.
        let Some(session) = after.session else { continue };
        let was = before.map_or(Stage::Gone, |before| before.stage);
        let what = match (was, after.stage) {
            (_, Stage::Done) if settled_claim(index, item, after).is_none() => "completed by",
            (Stage::Done, Stage::Claimed | Stage::Dead) => "claimed or buried by",
            _ => continue,
        };
        let message = format!("item {:?} was {what} session {session:?} when it was {was:?}", item.name);
        let last_claim = item
            .states
            .iter()
            .rfind(|state| state.stage == Stage::Claimed && state.mark.record < after.mark.record);
        let marks = [before, last_claim].into_iter().flatten().map(|state| state.mark);
        return Err(Finding::new(message, marks.chain([after.mark])));
    }
    Ok(())
}

/// The token of the claim that `state` settles, if that is the latest one and belongs to the process that
/// has written `state`. A process can settle a claim in a later session, also after the item was rescued.
fn settled_claim(index: &Index<'_>, item: &Item<'_>, state: &ItemState<'_>) -> Option<u64> {
    let writer = state.session?;
    let opening = index.log.find_session(writer).and_then(|session| index.log.sessions[session].opened);
    let holder_of = |token| {
        let mut grants = index.holding.grants.iter().enumerate();
        let grant =
            grants.find(|(at, it)| it.token == token && index.holding.name_of(*at) == Some(item.name));
        grant.map(|(_, grant)| grant.process)
    };
    let is_own = |token| {
        item.claimant(token) == Some(writer) || opening.is_some_and(|it| Some(it.process) == holder_of(token))
    };
    let earlier = item.states.iter().rev().skip_while(|it| it.mark.record >= state.mark.record);
    let mut was_rolled_back = false;
    for (age, earlier) in earlier.enumerate() {
        match earlier.stage {
            Stage::Claimed if is_own(earlier.revision) => return Some(earlier.revision),
            Stage::Claimed if age == 0 => return None,
            // A claim that has reached no caller is no attempt.
            Stage::Claimed if holder_of(earlier.revision).is_some() && !was_rolled_back => return None,
            Stage::Done | Stage::Gone if !was_rolled_back => return None,
            _ => was_rolled_back |= earlier.session.is_none(),
        }
    }
    None
}

/// If the store recorded no states of an item, this checks the answers that its workers received.
fn accepted_once(index: &Index<'_>) -> Result<(), Finding> {
    let mut accepted: Vec<(&str, u64, Mark)> = Vec::new();
    for settling in &index.items.settlings {
        let Some((Settlement::Applied, at)) = settling.answer else { continue };
        let name = index.holding.name_of(settling.grant).unwrap_or_default();
        if settling.verdict == Verdict::Complete {
            accepted.push((name, index.holding.grants[settling.grant].token, at));
        }
    }
    accepted.sort_unstable_by_key(|(name, token, at)| (*name, *token, at.record));
    for pair in accepted.windows(2) {
        let [(name, first, one), (other, second, two)] = pair else { continue };
        let item = index.items.find(name);
        if name != other || item.is_some_and(|item| !item.states.is_empty()) {
            continue;
        }
        let (from, to) = (one.record.min(two.record), one.record.max(two.record));
        let begun = item.into_iter().flat_map(|item| item.begun.iter().chain(&item.removals));
        let mut forgotten = begun.chain(&index.log.rollbacks);
        if !forgotten.any(|mark| (from..to).contains(&mark.record)) {
            let message = format!("item {name:?} was completed with token {first} and with token {second}");
            return Err(Finding::new(message, [*one, *two]));
        }
    }
    Ok(())
}

pub(super) const W2_NOTHING_IS_LOST: Invariant = Invariant {
    id: "W2",
    name: "NOTHING_IS_LOST",
    sentence: "an item is reported as new once for each time that it was added, and it stays in the \
               store until a caller removes it or its retention after completion has ended",
    guarantees: "G191, G202",
    judge: nothing_is_lost,
};

fn nothing_is_lost(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    for item in index.items.items.iter().filter(|item| !item.states.is_empty()) {
        begun_once(item)?;
        kept(index, item, bounds)?;
    }
    Ok(())
}

/// Each answer that reports an item as new has a commit of its own that added the item.
fn begun_once(item: &Item<'_>) -> Result<(), Finding> {
    let is_begun = |before: Option<&ItemState<'_>>, after: &ItemState<'_>| {
        let was = before.map_or(Stage::Gone, |before| before.stage);
        after.session.is_some()
            && matches!(after.stage, Stage::Ready { .. })
            && matches!(was, Stage::Gone | Stage::Done)
    };
    let begun: Vec<_> = item
        .steps()
        .filter(|(before, after)| is_begun(*before, after))
        .map(|(_, after)| after.mark)
        .collect();
    for (told, mark) in item.begun.iter().enumerate() {
        let before = begun.iter().filter(|begun| begun.record < mark.record).count();
        if before <= told {
            let message = format!(
                "item {:?} was reported as new {} times, but had been added only {before} times",
                item.name,
                told + 1
            );
            return Err(Finding::new(message, begun.iter().copied().chain([*mark])));
        }
    }
    Ok(())
}

fn kept(index: &Index<'_>, item: &Item<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let mut removed = 0;
    let rollbacks = &index.log.rollbacks;
    for (before, after) in item.steps() {
        let Some(before) = before else { continue };
        let between = before.mark.record..=after.mark.record;
        if rollbacks.iter().any(|mark| between.contains(&mark.record)) {
            // After a rollback, the caller cannot know whether its removal survived, so it repeats
            // it.
            removed = 0;
        }
        if after.session.is_none() {
            continue;
        }
        let is_forgotten = match (before.stage, after.stage) {
            (Stage::Done, Stage::Gone | Stage::Ready { .. }) => {
                let done = done_at(index, item, before);
                after.mark.at.saturating_add(bounds.wall_clocks) >= done.saturating_add(bounds.retention)
            }
            (_, Stage::Gone) => false,
            _ => continue,
        };
        let wanted = item.removals.iter().filter(|mark| mark.record < after.mark.record).count();
        if is_forgotten {
            continue;
        }
        if after.stage == Stage::Gone && wanted > removed {
            removed += 1;
            continue;
        }
        let message = format!(
            "item {:?} was {:?}, and then {:?}, though no caller removed it and no retention had ended",
            item.name, before.stage, after.stage
        );
        return Err(Finding::new(message, [before.mark, after.mark]));
    }
    Ok(())
}

/// The instant from which an item counts as completed.
///
/// Retention counts on the worker's clock, from its request to complete the item. The store may
/// apply that request later, and once more after a rollback.
fn done_at(index: &Index<'_>, item: &Item<'_>, done: &ItemState<'_>) -> u64 {
    let is_it = |state: &ItemState<'_>| state.stage == Stage::Done && state.revision == done.revision;
    let first = item.steps().find(|(_, state)| is_it(state));
    let stored = first.map_or(done.mark, |(_, state)| state.mark);
    let token = first.and_then(|(_, state)| settled_claim(index, item, state));
    let of_it = |settling: &&Settling| {
        let grant = &index.holding.grants[settling.grant];
        settling.verdict == Verdict::Complete
            && settling.asked.record < stored.record
            && Some(grant.token) == token
            && index.holding.name_of(settling.grant) == Some(item.name)
    };
    let said = index.items.settlings.iter().find(of_it);
    said.map_or(stored.at, |settling| settling.asked.at)
}

pub(super) const W3_ONE_CLAIMER: Invariant = Invariant {
    id: "W3",
    name: "ONE_CLAIMER",
    sentence: "at most one worker holds a claim of an item at any instant, with a larger token and a \
               later attempt than every earlier one; an item is claimed only when it is ready and due, \
               and no worker takes it from a valid claim",
    guarantees: "R1, R2, R3, G192, G193, G196",
    judge: one_claimer,
};

fn one_claimer(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::tokens_grow(index, Recipe::Claim)?;
    attempts_grow(index)?;
    for item in &index.items.items {
        claimed_in_its_time(item, bounds)?;
    }
    if !bounds.exclusive_in_time {
        return Ok(());
    }
    rules::grants_do_not_overlap(index, Recipe::Claim)?;
    index.items.items.iter().try_for_each(|item| not_taken_from_its_holder(index, item))
}

/// Each claim is a later attempt, unless the item was added again or the store rolled back.
fn attempts_grow(index: &Index<'_>) -> Result<(), Finding> {
    let mut latest: BTreeMap<&str, (u64, u64, Mark)> = BTreeMap::new();
    let mut attempts: Vec<_> = index.items.attempts.iter().collect();
    attempts.sort_by_key(|attempt| index.holding.grants[attempt.grant].token);
    for Attempt { grant, attempt, mark } in attempts {
        let token = index.holding.grants[*grant].token;
        let Some(name) = index.holding.name_of(*grant) else { continue };
        let Some((before, older, then)) = latest.insert(name, (token, *attempt, *mark)) else { continue };
        if older < *attempt || was_added_again(index, name, [before, token], [then, *mark]) {
            continue;
        }
        let message = format!(
            "token {token} of item {name:?} is attempt {attempt}, after token {before} was attempt {older}"
        );
        return Err(Finding::new(message, [then, *mark]));
    }
    Ok(())
}

/// Whether the item may have been added again between two claims.
fn was_added_again(index: &Index<'_>, name: &str, tokens: [u64; 2], marks: [Mark; 2]) -> bool {
    let Some(item) = index.items.find(name) else { return !index.log.rollbacks.is_empty() };
    let between = |mark: &Mark| (marks[0].record..marks[1].record).contains(&mark.record);
    let told = item.begun.iter().chain(&item.removals).any(between);
    let of_store = item.states.iter().any(|state| {
        let anew = state.session.is_none() || state.stage == Stage::Gone || state.stage == Stage::Done;
        anew && (tokens[0]..tokens[1]).contains(&state.revision)
    });
    told || of_store || !index.log.rollbacks.is_empty()
}

fn claimed_in_its_time(item: &Item<'_>, bounds: &Bounds) -> Result<(), Finding> {
    for (before, after) in item.steps().filter(|(_, after)| after.stage == Stage::Claimed) {
        let Some(session) = after.session else { continue };
        let what = match before.map_or(Stage::Gone, |before| before.stage) {
            Stage::Ready { from } if from <= after.mark.at.saturating_add(bounds.wall_clocks) => continue,
            Stage::Ready { from } => format!("before it was due at {from}"),
            stage => format!("when it was {stage:?}"),
        };
        let message = format!("item {:?} was claimed by session {session:?} {what}", item.name);
        let before = before.map(|before| before.mark);
        return Err(Finding::new(message, before.into_iter().chain([after.mark])));
    }
    Ok(())
}

/// No other session changes an item while its claim is valid.
fn not_taken_from_its_holder(index: &Index<'_>, item: &Item<'_>) -> Result<(), Finding> {
    let Some(object) = rules::objects(index, Recipe::Claim).find(|object| object.name == item.name) else {
        return Ok(());
    };
    for (before, after) in item.steps() {
        let Some(before) = before.filter(|before| before.stage == Stage::Claimed) else { continue };
        // A removal is allowed, because the holder only learns of it when it settles the claim.
        let by_other = after.session.is_some() && after.session != item.claimant(before.revision);
        if !by_other || after.stage == Stage::Gone {
            continue;
        }
        let claims = index.grants_of(object);
        let believed = claims
            .filter(|grant| grant.token == before.revision)
            .find(|grant| grant.granted.at <= after.mark.at && grant.until > after.mark.at);
        if let Some(grant) = believed {
            let message = format!(
                "item {:?} was taken from {}, whose claim with token {} was valid until {}",
                item.name,
                index.process_name(grant.process),
                grant.token,
                grant.until
            );
            return Err(Finding::new(message, grant.proof().chain([before.mark, after.mark])));
        }
    }
    Ok(())
}

pub(super) const W4_ANSWERS_ARE_TRUE: Invariant = Invariant {
    id: "W4",
    name: "ANSWERS_ARE_TRUE",
    sentence: "an applied settlement changed the item from that claim to the requested state, a stale \
               or failed one did not complete it, and a result of another worker belongs to the claim \
               that it names",
    guarantees: "G190, G193, G194",
    judge: answers_are_true,
};

fn answers_are_true(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    for object in rules::objects(index, Recipe::Claim) {
        let Some(item) = index.items.find(object.name).filter(|item| !item.states.is_empty()) else {
            continue;
        };
        for &grant in &object.grants {
            let held = &index.holding.grants[grant];
            if item.claimant(held.token).is_none() {
                let message = format!("item {:?} has no claim with token {}", item.name, held.token);
                return Err(Finding::new(message, [held.granted]));
            }
        }
    }
    for settling in &index.items.settlings {
        let item = index.holding.name_of(settling.grant).and_then(|name| index.items.find(name));
        let Some(item) = item.filter(|item| !item.states.is_empty()) else { continue };
        if let Some(what) = wrong_answer(index, item, settling) {
            let token = index.holding.grants[settling.grant].token;
            let message = format!("{:?} of token {token} of item {:?} {what}", settling.verdict, item.name);
            let shown =
                item.steps().filter(|(before, _)| before.is_some_and(|before| before.is_claim(token)));
            let shown: Vec<_> = shown.map(|(_, after)| after.mark).collect();
            let answer = settling.answer.map(|(_, mark)| mark);
            return Err(Finding::new(message, [settling.asked].into_iter().chain(answer).chain(shown)));
        }
    }
    Ok(())
}

/// How the answer to a settlement contradicts the store, if it does.
fn wrong_answer(index: &Index<'_>, item: &Item<'_>, settling: &Settling) -> Option<&'static str> {
    let token = index.holding.grants[settling.grant].token;
    let (answer, mark) = settling.answer?;
    let steps_of = |token: u64| {
        let is_step = move |before: Option<&ItemState<'_>>, after: &ItemState<'_>| {
            let is_direct = before.is_some_and(|before| before.is_claim(token));
            (is_direct || after.stage == Stage::Done) && settled_claim(index, item, after) == Some(token)
        };
        item.steps().filter(move |(before, after)| is_step(*before, after)).map(|(_, after)| after)
    };
    let became = |token: u64, wanted: &dyn Fn(Stage) -> bool| {
        steps_of(token).any(|after| wanted(after.stage) && after.mark.record < mark.record)
    };
    match (answer, settling.verdict) {
        (Settlement::Applied, Verdict::Extend) => {
            (!stood(item, token, settling.asked.at, mark.at)).then_some("was applied when the claim was over")
        }
        (Settlement::Applied, verdict) => (!became(token, &|stage| leads_to(verdict, stage)))
            .then_some("was reported as applied, but the item did not change accordingly"),
        (Settlement::Done { token }, _) => (!became(token, &|stage| stage == Stage::Done))
            .then_some("was answered with a result that the named claim did not store"),
        (Settlement::Stale | Settlement::Failed, Verdict::Complete) => {
            let went_back = |from: usize| {
                let mut states = item.states.iter().filter(|state| state.session.is_none());
                states.any(|state| (from..mark.record).contains(&state.mark.record))
            };
            // If a rollback undid the completion before the answer, the refusal is correct.
            let is_done = steps_of(token).any(|after| {
                let record = after.mark.record;
                after.stage == Stage::Done && !went_back(record) && !is_asked_again(index, settling, record)
            });
            (is_done && !went_back(settling.asked.record) && always_refused(index, settling.grant))
                .then_some("was reported as refused, but the store applied it")
        }
        _ => None,
    }
}

/// Whether a later request to complete the same claim was under way at `record`. A completion at
/// that point is judged by the answer to the later request.
fn is_asked_again(index: &Index<'_>, settling: &Settling, record: usize) -> bool {
    let answered = settling.answer.map_or(usize::MAX, |(_, mark)| mark.record);
    index.items.settlings.iter().any(|other| {
        other.grant == settling.grant
            && other.verdict == Verdict::Complete
            && (answered..record).contains(&other.asked.record)
            && other.answer.is_none_or(|(_, mark)| record < mark.record)
    })
}

/// Whether every completion that was asked for under a claim was refused.
fn always_refused(index: &Index<'_>, grant: usize) -> bool {
    let settlings = index.items.settlings.iter();
    let mut completions =
        settlings.filter(|other| other.grant == grant && other.verdict == Verdict::Complete);
    completions.all(|other| {
        let answer = other.answer.map(|(answer, _)| answer);
        answer.is_some_and(|answer| !matches!(answer, Settlement::Applied | Settlement::Unknown))
    })
}

fn leads_to(verdict: Verdict, stage: Stage) -> bool {
    match verdict {
        Verdict::Complete => stage == Stage::Done,
        Verdict::Fail => matches!(stage, Stage::Ready { .. } | Stage::Dead),
        Verdict::Bury => stage == Stage::Dead,
        Verdict::Release => matches!(stage, Stage::Ready { .. }),
        Verdict::Extend => false,
    }
}

/// Whether the claim with `token` held the item at some instant from `from` to `to`.
fn stood(item: &Item<'_>, token: u64, from: u64, to: u64) -> bool {
    item.states.iter().enumerate().any(|(at, state)| {
        let until = item.states.get(at + 1).map_or(u64::MAX, |next| next.mark.at);
        state.is_claim(token) && state.mark.at <= to && until >= from
    })
}

pub(super) const W5_GIVEN_UP_FOR_GOOD: Invariant = Invariant {
    id: "W5",
    name: "GIVEN_UP_FOR_GOOD",
    sentence: "a claim that was settled or lost does not become valid again, no call is granted twice \
               or after it gave up, and a loss is noticed within the bound",
    guarantees: "R1, R2, R4, G199",
    judge: given_up_for_good,
};

fn given_up_for_good(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::ended_grants_stay_ended(index, Recipe::Claim)?;
    rules::calls_are_granted_once(index, Recipe::Claim)?;
    rules::no_grant_after_giving_up(index, Recipe::Claim)?;
    rules::losses_are_noticed(index, bounds, Recipe::Claim)
}

pub(super) const W6_TAKEN_UP_AGAIN: Invariant = Invariant {
    id: "W6",
    name: "TAKEN_UP_AGAIN",
    sentence: "after the last disturbance an item that is due, or whose claim no worker holds any \
               more, is taken up within the bound, if a healthy worker waits for items",
    guarantees: "R7, R9, G192, G195, G196, G200",
    judge: taken_up_again,
};

fn taken_up_again(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    for set in rules::objects(index, Recipe::Claim).filter(|object| !object.calls.is_empty()) {
        let is_part =
            |item: &&Item<'_>| item.name.strip_prefix(set.name).is_some_and(|rest| rest.starts_with('/'));
        for item in index.items.items.iter().filter(is_part) {
            let claims = index.holding.parts(set).find(|object| object.name == item.name);
            for (at, state) in item.states.iter().enumerate() {
                let to = item.states.get(at + 1).map_or(index.end(), |next| next.mark.at);
                let Some(from) = waits_from(index, bounds, claims, state) else { continue };
                let what = format!("an item of work-set {:?}", set.name);
                let waiting = rules::Waiting { what: &what, callers: set, shown: Some(state.mark) };
                rules::no_long_wait(index, bounds, &waiting, from.max(calm), to)?;
            }
        }
    }
    Ok(())
}

/// The instant from which an item in this state is available to other workers, or `None` if it
/// never is.
fn waits_from(
    index: &Index<'_>,
    bounds: &Bounds,
    claims: Option<&Object<'_>>,
    state: &ItemState<'_>,
) -> Option<u64> {
    match state.stage {
        Stage::Ready { from } => Some(state.mark.at.max(from.saturating_add(bounds.wall_clocks))),
        Stage::Claimed => {
            let grants = claims
                .into_iter()
                .flat_map(|object| &object.grants)
                .map(|number| &index.holding.grants[*number]);
            let believed =
                grants.filter(|grant| grant.token == state.revision).map(|grant| grant.until).max();
            Some(state.mark.at.max(believed.unwrap_or(0)))
        }
        _ => None,
    }
}
