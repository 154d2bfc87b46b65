//! Waits until no process can use a closed namespace any more.
//!
//! Every release opens its session first, and checks the record of the namespace afterwards. So a
//! process that has passed the check has a session that is older than the closure. It is enough to
//! wait for the sessions that exist once the namespace is closed: later ones are refused.
//!
//! A source admits [guests](crate::session::format::Guest) until its nodes have stopped. It then closes
//! for them too, and the same argument holds for a second wait.
//!
//! The names of nodes would not be enough, because a process can register its name long after the
//! check. They are all that a backend without hooks shows. There, the wait lasts until no node has
//! been registered for a ttl.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Progress;
use super::ledger::{Copying, Namespace};
use super::link::{Link, NODE_PREFIX};
use super::run::Run;
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::runtime::{Backoff, Instant};
use crate::session::format::Closure;
use crate::session::registration;
use crate::spi::{OpenSession, SessionId};

/// The name of the node of each session.
type Sessions = BTreeMap<SessionId, String>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    /// A source, or a namespace that is replaced.
    InUse,
    /// Its hold does not count. A new namespace has one on some stores, and has had no grant.
    Unused,
    /// A target whose sessions the move has ended. Their processes need a ttl to notice that.
    Evicted,
}

/// Waits for the sessions on `link`. It fails once the record `closed` or the `claim` on a target changes.
pub(super) async fn wait_out(
    run: &Run<'_>,
    side: Side,
    link: &Link,
    closed: &Namespace,
    claim: Option<(&Copying, &Link)>,
) -> Result<(), Error> {
    let mut wait = Wait::default();
    let mut backoff = Backoff::urgent();
    loop {
        closed.check_unchanged(link).await?;
        // No process can register its name during a hold, so the wait for names begins after it.
        let remaining = link.hold();
        let progress = if side != Side::InUse || remaining.is_zero() || planted(Bug::MoveIgnoresHold) {
            wait.look(run, side, link).await?
        } else {
            Some(Progress::WaitingForHold { remaining })
        };
        let Some(progress) = progress else { return Ok(()) };
        run.report(&progress);
        if let Some((copying, target)) = claim {
            copying.check_unchanged(target).await?;
        }
        backoff.wait(&*run.runtime).await;
    }
}

/// Like [`wait_out`] for a namespace in use, which then admits no guest either.
pub(super) async fn wait_out_with_guests(
    run: &Run<'_>,
    link: &Link,
    closed: &mut Namespace,
    claim: Option<(&Copying, &Link)>,
) -> Result<(), Error> {
    wait_out(run, Side::InUse, link, closed, claim).await?;
    if !closed.closed.as_ref().is_some_and(Closure::admits_guests) || planted(Bug::MoveIgnoresChildren) {
        return Ok(());
    }
    // Operators can still see the guests that have outlived their parents.
    wait_out(run, Side::InUse, link, closed, claim).await?;
    closed.set(link, closed.closed.clone().map(Closure::without_guests)).await?;
    wait_out(run, Side::InUse, link, closed, claim).await
}

/// The state of a wait, between two looks at the store.
#[derive(Default)]
struct Wait {
    /// The sessions that count if the next look finds them. `None` before the first look.
    awaited: Option<Sessions>,
    quiet_since: Option<Instant>,
}

impl Wait {
    /// Returns what there is to wait for, or `None` at the end.
    async fn look(&mut self, run: &Run<'_>, side: Side, link: &Link) -> Result<Option<Progress>, Error> {
        let open = sessions(link).await?;
        let mut old = open.clone();
        old.retain(|id, _| self.awaited.as_ref().is_none_or(|awaited| awaited.contains_key(id)));
        let nodes = names(&old);
        // A refused process has its name for a moment. So a new name counts once it is seen again.
        let awaited = self.awaited.insert(if link.has_hooks() { old } else { open });
        let shows_all = link.has_hooks() && side != Side::Evicted;
        let quiet_for =
            if shows_all { Duration::ZERO } else { run.mover.ttl + link.capabilities.expiry_slack };
        if !nodes.is_empty() {
            self.quiet_since = None;
            return Ok(Some(Progress::WaitingForNodes { nodes }));
        }
        let now = run.runtime.now();
        let remaining = (*self.quiet_since.get_or_insert(now) + quiet_for).saturating_since(now);
        Ok((!awaited.is_empty() || !remaining.is_zero()).then_some(Progress::WaitingForHold { remaining }))
    }
}

/// Ends the sessions of all nodes. They connect again, and find the namespace closed.
pub(super) async fn evict(link: &Link) -> Result<(), Error> {
    for session in sessions(link).await?.keys() {
        link.end(session).await?;
    }
    Ok(())
}

/// The nodes that have a session now.
pub(super) async fn nodes(link: &Link) -> Result<Vec<String>, Error> {
    Ok(names(&sessions(link).await?))
}

async fn sessions(link: &Link) -> Result<Sessions, Error> {
    if !link.has_hooks() || planted(Bug::MoveTrustsNames) {
        return registered(link).await;
    }
    let of_nodes = link.sessions().await?.into_iter().filter(|open| !open.node.starts_with(NODE_PREFIX));
    Ok(of_nodes.map(|OpenSession { id, node }| (id, node)).collect())
}

async fn registered(link: &Link) -> Result<Sessions, Error> {
    let mut sessions = Sessions::new();
    for node in link.segments(&["_ha", "nodes"]).await? {
        let owner = link.get(&registration::key(&node)).await?.and_then(|entry| entry.owner().cloned());
        sessions.extend(owner.map(|owner| (owner, node.to_string())));
    }
    Ok(sessions)
}

fn names(sessions: &Sessions) -> Vec<String> {
    let name =
        |(id, node): (&SessionId, &String)| if node.is_empty() { id.to_string() } else { node.clone() };
    let mut names = Vec::from_iter(sessions.iter().map(name));
    names.sort_unstable();
    names.dedup();
    names
}
