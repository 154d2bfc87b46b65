//! The invariants of the store, K1 to K7: the contract of a backend, without any recipe.
//!
//! K1, K2 and K5 to K7 judge requests by their answers, and by the log of the store if the history
//! has it. K3 and K4 judge sessions.

use std::collections::BTreeMap;

use super::Invariant;
use super::bounds::Bounds;
use super::index::{Index, Leftover, Mark, Opening, Request, Session};
use super::linearizability::{EntryModel, EntryOperation, Timed, Verdict, check};
use super::violation::Finding;
use crate::history::{Action, Outcome, SessionEnd, Version};

/// The requests are get, create, update by stamp and delete by stamp.
pub(super) const K1_LINEARIZABLE: Invariant = Invariant {
    id: "K1",
    name: "LINEARIZABLE",
    sentence: "the requests on each entry could have happened one after the other, each between its \
               call and its answer",
    guarantees: "G1, G2, G3, G14",
    judge: linearizable,
};

fn linearizable(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let mut keys: Vec<Vec<(Mark, Timed<EntryOperation>)>> = Vec::new();
    keys.resize_with(index.requests.keys, Vec::new);
    let mut names = vec![None; keys.len()];
    for request in &index.requests.list {
        if let Some(timed) = timed(request, bounds) {
            keys[request.key].push((request.invoked, timed));
            names[request.key] = Some(request.key_name);
        }
    }
    for (key, name) in keys.into_iter().zip(names) {
        let (marks, operations): (Vec<Mark>, Vec<Timed<EntryOperation>>) = key.into_iter().unzip();
        match check(&EntryModel, &operations, bounds.search_steps) {
            Verdict::Linearizable => {}
            Verdict::Impossible { stuck_at } => {
                let message = format!(
                    "no order of the requests on {name:?} explains {:?}",
                    operations[stuck_at].operation
                );
                return Err(Finding::new(message, [marks[stuck_at]]));
            }
            Verdict::Undecided => {
                return Err(Finding::undecided(format!(
                    "the search for an order of the requests on {name:?} gave up after {} steps; raise \
                     `search_steps` or shorten the run",
                    bounds.search_steps
                )));
            }
        }
    }
    Ok(())
}

/// The request as an operation of the search, or `None` if it had no effect and revealed nothing.
fn timed(request: &Request<'_>, bounds: &Bounds) -> Option<Timed<EntryOperation>> {
    let is_read = request.action == Action::Get;
    let operation = EntryOperation::new(request.action, request.outcome);
    match request.outcome {
        Outcome::Refused | Outcome::Failed => None,
        Outcome::Seen(_) if !bounds.linearizable_reads => None,
        Outcome::Unknown if is_read => None,
        Outcome::Unknown => Some(Timed::unknown(request.invoked.at, operation)),
        Outcome::Seen(_) | Outcome::Applied { .. } | Outcome::Conflict => {
            Some(Timed::new(request.invoked.at, request.answered?.at, operation))
        }
    }
}

pub(super) const K2_ONCE_PER_VERSION: Invariant = Invariant {
    id: "K2",
    name: "ONCE_PER_VERSION",
    sentence: "no two updates of one state and no two deletions of one incarnation succeed, and each \
               write has a revision of its own, larger than what it replaced",
    guarantees: "G1, G5, G6",
    judge: once_per_version,
};

fn once_per_version(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    let mut replaced: BTreeMap<(usize, u64, Option<u64>), &Request<'_>> = BTreeMap::new();
    let mut revisions: BTreeMap<u64, &Request<'_>> = BTreeMap::new();
    for request in &index.requests.list {
        let Outcome::Applied { revision } = request.outcome else { continue };
        let (created, modified) = match request.action {
            Action::Update { created, modified, .. } => (created, Some(modified)),
            Action::Delete { created } => (created, None),
            Action::Create { .. } => (0, Some(0)),
            Action::Get => continue,
        };
        if revision <= created.max(modified.unwrap_or(0)) {
            let message = format!(
                "request {} was applied in revision {revision}, which is not newer than the state that \
                 it replaced",
                request.op
            );
            return Err(Finding::new(message, [request.invoked].into_iter().chain(request.answered)));
        }
        // A key can be created again after a deletion. K1 checks the order of creations.
        let is_creation = matches!(request.action, Action::Create { .. });
        let duplicate =
            if is_creation { None } else { replaced.insert((request.key, created, modified), request) };
        let duplicate = duplicate.map(|other| (other, "replaced the same state of")).or_else(|| {
            let other = revisions.insert(revision, request).filter(|other| other.key == request.key)?;
            Some((other, "were applied in one revision to"))
        });
        if let Some((other, what)) = duplicate {
            let message =
                format!("requests {} and {} both {what} {:?}", other.op, request.op, request.key_name);
            return Err(Finding::new(
                message,
                [other.invoked, request.invoked].into_iter().chain(other.answered).chain(request.answered),
            ));
        }
    }
    Ok(())
}

/// This needs the renewals and the ends of sessions. The check of their entries also needs the log
/// of the store. It is skipped after a rollback, which can bring entries back.
pub(super) const K3_EXPIRY: Invariant = Invariant {
    id: "K3",
    name: "EXPIRY",
    sentence: "a session expires no earlier than a ttl after its last successful renewal was sent, and \
               no later than a ttl and the slack after the last one that can have counted; its entries \
               vanish with it for good",
    guarantees: "G21, G22, G25, G26, G27",
    judge: expiry,
};

fn expiry(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let is_recorded = index.log.sessions.iter().any(|session| session.ended.is_some());
    for session in &index.log.sessions {
        not_too_early(index, bounds, session)?;
        if is_recorded {
            not_too_late(index, bounds, session)?;
        }
    }
    for Leftover { mark, key, owner, owner_alive } in &index.log.leftovers {
        if let Some(owner) = owner.filter(|_| !owner_alive) {
            let owner = index.log.sessions[owner].name;
            let message = format!(
                "{:?} in {:?} is still there though session {owner} is over",
                key.name, key.collection
            );
            return Err(Finding::new(message, [*mark]));
        }
    }
    entries_vanish(index)
}

fn not_too_early(index: &Index<'_>, bounds: &Bounds, session: &Session<'_>) -> Result<(), Finding> {
    let Some(Opening { process, mark: opened, ttl }) = session.opened else { return Ok(()) };
    let Some((SessionEnd::Expired, ended)) = session.ended else { return Ok(()) };
    // The history does not record when the opening was sent. In a healthy system, that is shortly
    // before its answer.
    let sent = opened.at.saturating_sub(bounds.commit_time);
    let healthy = index.cluster.last_trouble(process, opened.at) < sent;
    let proof = session.last_acknowledged.or_else(|| (healthy || sent == 0).then_some((sent, opened)));
    match proof {
        Some((sent, mark)) if ended.at < sent.saturating_add(ttl) => {
            let message = format!(
                "session {} expired at {}, before its ttl of {ttl} had passed since {sent}",
                session.name, ended.at
            );
            Err(Finding::new(message, [opened, mark, ended]))
        }
        _ => Ok(()),
    }
}

fn not_too_late(index: &Index<'_>, bounds: &Bounds, session: &Session<'_>) -> Result<(), Finding> {
    // Without a recorded renewal, the time of the last one is unknown.
    let (Some(Opening { mark: opened, ttl, .. }), Some(last_renewal)) =
        (session.opened, session.last_renewal)
    else {
        return Ok(());
    };
    let ended = session.ended.map_or(index.end(), |(_, mark)| mark.at);
    let from = last_renewal.at.max(opened.at).max(index.cluster.last_store_trouble(ended));
    if ended > from.saturating_add(ttl).saturating_add(bounds.expiry_slack) {
        let message = format!(
            "session {} lived until {ended}, longer than its ttl of {ttl} and the slack after {from}",
            session.name
        );
        return Err(Finding::new(
            message,
            [Some(last_renewal), session.ended.map(|(_, mark)| mark)].into_iter().flatten(),
        ));
    }
    Ok(())
}

fn entries_vanish(index: &Index<'_>) -> Result<(), Finding> {
    if !index.log.rollbacks.is_empty() {
        return Ok(());
    }
    for owned in &index.log.owned {
        let session = &index.log.sessions[owned.session];
        let Some((_, ended)) = session.ended else { continue };
        let what = if owned.born.at > ended.at {
            "was created after its session was over"
        } else if owned.gone.is_none_or(|(gone, _)| gone.at > ended.at) && index.end() > ended.at {
            "outlived its session"
        } else {
            continue;
        };
        let message = format!(
            "{:?} in {:?}, owned by session {}, {what}",
            owned.key.name, owned.key.collection, session.name
        );
        let gone = owned.gone.map(|(mark, _)| mark);
        return Err(Finding::new(message, [owned.born, ended].into_iter().chain(gone)));
    }
    Ok(())
}

pub(super) const K4_LOSS_REPORTED: Invariant = Invariant {
    id: "K4",
    name: "LOSS_REPORTED",
    sentence: "no renewal that was sent after the end of its session succeeds, and no commit of the \
               session is applied any more",
    guarantees: "G23, G24, G27",
    judge: loss_reported,
};

fn loss_reported(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    for session in &index.log.sessions {
        let Some((_, ended)) = session.ended else { continue };
        if let Some(late) = session.late_renewal {
            let message = format!(
                "a renewal of session {} succeeded, though it was sent after the session had ended",
                session.name
            );
            return Err(Finding::new(message, [ended, late]));
        }
    }
    // After a rollback, a session that had ended may be alive again.
    if !index.log.rollbacks.is_empty() {
        return Ok(());
    }
    for commit in &index.log.commits {
        let Some(session) = commit.session.and_then(|name| index.log.find_session(name)) else { continue };
        let session = &index.log.sessions[session];
        if let Some((_, ended)) = session.ended.filter(|(_, ended)| ended.at < commit.mark.at) {
            let message =
                format!("session {} committed revision {} after its end", session.name, commit.revision);
            return Err(Finding::new(message, [ended, commit.mark]));
        }
    }
    Ok(())
}

/// A backend that does not know the outcome of a request must report it as unknown.
pub(super) const K5_UNKNOWN_SURFACES: Invariant = Invariant {
    id: "K5",
    name: "UNKNOWN_SURFACES",
    sentence: "a request that was reported as not applied has no effect, not even later, and one that \
               was reported as applied has its effect in the reported revision",
    guarantees: "G1",
    judge: unknown_surfaces,
};

fn unknown_surfaces(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    commits_match(index)?;
    // Each value is written once per key, so a value identifies its writer.
    let mut writers: BTreeMap<(usize, u64), Vec<&Request<'_>>> = BTreeMap::new();
    for request in &index.requests.list {
        if let Action::Create { value } | Action::Update { value, .. } = request.action {
            writers.entry((request.key, value)).or_default().push(request);
        }
    }
    for request in &index.requests.list {
        let Outcome::Seen(Some(seen)) = request.outcome else { continue };
        let Some(writers) = writers.get(&(request.key, seen.value)) else { continue };
        let denied = |writer: &&Request<'_>| matches!(writer.outcome, Outcome::Failed | Outcome::Conflict);
        if writers.iter().all(denied) {
            let writer = writers[0];
            let message = format!(
                "request {} was answered with {:?}, but its value {} was read by request {}",
                writer.op, writer.outcome, seen.value, request.op
            );
            let marks = [Some(writer.invoked), writer.answered, request.answered];
            return Err(Finding::new(message, marks.into_iter().flatten()));
        }
    }
    Ok(())
}

/// The answers to requests agree with the commits in the log of the store.
fn commits_match(index: &Index<'_>) -> Result<(), Finding> {
    let mut applied: BTreeMap<u64, u64> = BTreeMap::new();
    for commit in &index.log.commits {
        let Some(request) = commit.op.and_then(|op| index.requests.find(op)) else { continue };
        applied.insert(request.op, commit.revision);
        let wrong = match request.outcome {
            Outcome::Failed | Outcome::Conflict => true,
            Outcome::Applied { revision } => revision != commit.revision,
            Outcome::Seen(_) | Outcome::Refused | Outcome::Unknown => false,
        };
        if wrong {
            let message = format!(
                "request {} was answered with {:?}, but was applied in revision {}",
                request.op, request.outcome, commit.revision
            );
            return Err(Finding::new(
                message,
                [request.invoked, commit.mark].into_iter().chain(request.answered),
            ));
        }
    }
    // A log that names no request cannot show that one is missing.
    if applied.is_empty() {
        return Ok(());
    }
    for request in &index.requests.list {
        if matches!(request.outcome, Outcome::Applied { .. }) && !applied.contains_key(&request.op) {
            let message =
                format!("request {} was reported as applied, but is not in the log of the store", request.op);
            return Err(Finding::new(message, [request.invoked].into_iter().chain(request.answered)));
        }
    }
    Ok(())
}

/// This holds however often the request is sent.
pub(super) const K6_APPLIED_ONCE: Invariant = Invariant {
    id: "K6",
    name: "APPLIED_ONCE",
    sentence: "no request is applied twice: not in the store's log, and no value is read with two \
               different revisions",
    guarantees: "G1",
    judge: applied_once,
};

fn applied_once(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    let mut commits = BTreeMap::new();
    for commit in &index.log.commits {
        let Some(op) = commit.op else { continue };
        if let Some(first) = commits.insert(op, commit.mark) {
            let message = format!("request {op} was applied twice");
            return Err(Finding::new(message, [first, commit.mark]));
        }
    }
    // Each value is written by one request per key.
    let mut written: BTreeMap<(usize, u64), (Version, &Request<'_>)> = BTreeMap::new();
    for request in &index.requests.list {
        let version = match (request.action, request.outcome) {
            (Action::Get, Outcome::Seen(Some(version))) => version,
            (Action::Create { value }, Outcome::Applied { revision }) => {
                Version::new(revision, revision, value)
            }
            (Action::Update { created, value, .. }, Outcome::Applied { revision }) => {
                Version::new(created, revision, value)
            }
            _ => continue,
        };
        let first = written.entry((request.key, version.value)).or_insert((version, request));
        if first.0 != version {
            let message = format!(
                "value {} of {:?} was written by one request and has two stamps: {:?} and {version:?}",
                version.value, request.key_name, first.0
            );
            let marks = [Some(first.1.invoked), first.1.answered, request.answered];
            return Err(Finding::new(message, marks.into_iter().flatten()));
        }
    }
    Ok(())
}

/// The length of a value that every backend stores.
const GUARANTEED_VALUE_BYTES: u64 = 64 * 1024;

/// A history records only the length of values. Cases of the suite check the limits on names and on
/// operations per transaction.
pub(super) const K7_LIMITS: Invariant = Invariant {
    id: "K7",
    name: "LIMITS",
    sentence: "a value beyond the backend's limit is refused, a value within the contract's limit is \
               not, and a refused request has no effect",
    guarantees: "G10, G11",
    judge: limits,
};

fn limits(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    for request in &index.requests.list {
        let is_refused = request.outcome == Outcome::Refused;
        let effect = if is_refused { effect(index, request.op) } else { None };
        let what = match request.outcome {
            Outcome::Refused if request.bytes <= GUARANTEED_VALUE_BYTES => {
                "was refused, though every backend must store that size"
            }
            Outcome::Applied { .. } | Outcome::Conflict if request.bytes > bounds.value_bytes => {
                "was sent, though it exceeds the limit"
            }
            _ if effect.is_some() => "was refused, but had an effect",
            _ => continue,
        };
        let message = format!("request {} with a value of {} bytes {what}", request.op, request.bytes);
        return Err(Finding::new(
            message,
            [request.invoked].into_iter().chain(request.answered).chain(effect),
        ));
    }
    Ok(())
}

/// A record that shows an effect of a refused request: a commit in the log, or a read of its value.
fn effect(index: &Index<'_>, op: u64) -> Option<Mark> {
    let refused = index.requests.find(op)?;
    let commit = index.log.commits.iter().find(|commit| commit.op == Some(op)).map(|commit| commit.mark);
    let (Action::Create { value } | Action::Update { value, .. }) = refused.action else { return commit };
    commit.or_else(|| {
        let mut others = index.requests.list.iter().filter(|other| other.key == refused.key);
        others.find_map(|other| match other.outcome {
            Outcome::Seen(Some(seen)) if seen.value == value => other.answered,
            _ => None,
        })
    })
}
