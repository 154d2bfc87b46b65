//! Follows the members of a group, and serves the readers of that view.
//!
//! The machine watches the member entries and the status entries. After each event it builds the
//! view again, compares it with the one that it delivered last, and delivers the difference. So a
//! reader that applies every change has the view, in whichever batches the events arrive. After a
//! gap the machine delivers a whole view, because members may have come and gone unseen. After an
//! outage it keeps missing members for a period of [`Grace`].
//!
//! The driver keeps the view and its latest changes in a [`Log`]. [`Changes`] and the waiting
//! methods of a group read that.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};

use futures_core::{FusedStream, Stream};
use futures_util::stream::unfold;

use super::grace::Grace;
use super::record::Keys;
use super::source::Source;
use super::view::{Change, Member, View};
use crate::engine::{Context, Driver, Engine, Input, Latest, Machine, Output, SAMPLE, invariant};
use crate::names::Name;
use crate::runtime::Feed;
use crate::session::Lifetime;
use crate::spi::{Entry, Revision, WatchEvent, WatchTarget};
use crate::time::Instant;
use crate::token::Token;

/// The id of the watch on the member entries.
const MEMBERS: u8 = 0;
/// The id of the watch on the status entries, which operators write.
const STATUS: u8 = 1;
/// For how many views the machine remembers the incarnation of a node that has left.
const REMEMBERED_VIEWS: u64 = 1_000;
/// How many changes the log keeps. A reader that is further behind gets the whole view.
const LOG_LENGTH: usize = 256;

/// A [`Stream`] of the changes of a group, in order. Get one from
/// [`Group::changes`](super::Group::changes).
///
/// Apply each change to maintain the current view. Insert a member that has joined, restarted or
/// was updated. Remove one that has left. Replace all members with those of a `Resynced`.
///
/// # Guarantees
/// * The first change is [`Change::Resynced`].
/// * After a gap, and when the reader is more than 256 changes behind, the next one is `Resynced`
///   too. The stream never reports a join or leave that did not happen.
///
/// # Not promised
/// A member that joins and leaves at once may not appear. A change does not show why a member left.
pub struct Changes {
    feed: Feed<Change>,
}

impl Changes {
    pub(super) fn new(engine: Arc<Engine<ViewState>>) -> Self {
        // `seen` is the number of the view that the reader has.
        let changes = unfold((engine, 0), |(engine, seen)| async move {
            let next = |latest: &Latest<Log>| latest.read(|log| log.change_after(seen));
            let (number, change) = engine.callers.wait_for(engine.shared(), next).await?;
            Some((change, (engine, number)))
        });
        Self { feed: Feed::new(changes) }
    }

    /// Waits for the next change. Returns `None` after a shutdown.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<Change> {
        self.feed.next().await
    }
}

impl Stream for Changes {
    type Item = Change;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Option<Change>> {
        self.feed.poll(cx)
    }
}

impl FusedStream for Changes {
    fn is_terminated(&self) -> bool {
        self.feed.has_ended()
    }
}

impl fmt::Debug for Changes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Changes").finish_non_exhaustive()
    }
}

// The machine -------------------------------------------------------------------------------------

/// The members by node. Their incarnations are revisions, to which the driver adds the token base.
type Members = BTreeMap<String, Member>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    /// The differences from the previous view, in order.
    Changed(Vec<Step>),
    /// The whole view: the first one, or one after a gap.
    Resynced(Members),
    /// The same, but it keeps members that the store lacks, so it is not current.
    Provisional(Members),
    /// The view has become current, or has ceased to be.
    Current(bool),
}

/// One difference between two views. The driver turns it into a [`Change`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Joined(Member),
    Left(Member),
    Updated(Member),
    Restarted { member: Member, before: Token },
}

#[derive(Debug)]
pub(super) struct ViewState {
    keys: Keys,
    members: Source,
    status: Source,
    /// Events may have been missed since the last delivery.
    has_gap: bool,
    is_current: bool,
    delivered: Members,
    grace: Grace,
    /// The incarnations from before an outage, during the grace period.
    awaited: BTreeMap<String, Token>,
    /// The newest incarnation of each node since the last rollback, also of nodes that have left.
    newest: BTreeMap<String, Sighting>,
    /// When each member entry of the last view was created.
    entries: BTreeSet<Revision>,
    /// How many views the machine has built.
    views: u64,
}

/// An incarnation, and the last view that showed it.
#[derive(Debug)]
struct Sighting {
    incarnation: Token,
    view: u64,
}

impl Machine for ViewState {
    type Request = ();
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<()>, context: &Context<'_>, out: &mut Vec<Output<Delivery>>) {
        self.grace.apply(&input);
        match input {
            Input::SessionUp { .. } => {
                for (watch_id, collection) in [(MEMBERS, &self.keys.members), (STATUS, &self.keys.status)] {
                    out.push(Output::Watch { watch_id, target: WatchTarget::Collection(collection.clone()) });
                }
            }
            Input::SessionDown => {
                self.members.on_session_down();
                self.status.on_session_down();
            }
            Input::Watched { watch_id, event } => {
                self.has_gap |= matches!(event, WatchEvent::Snapshot { .. });
                let source = if watch_id == MEMBERS { &mut self.members } else { &mut self.status };
                source.apply(event);
            }
            Input::Rollback { .. } => {
                // Older incarnations may be back. The watches send snapshots of the new generation.
                self.members = Source::default();
                self.status = Source::default();
                self.newest.clear();
                out.push(Output::Reconciled);
            }
            Input::Committed { .. }
            | Input::Listed { .. }
            | Input::Stale { .. }
            | Input::Tick
            | Input::Closing
            | Input::Request(()) => {}
        }
        self.deliver_changes(context, out);
    }

    fn check_invariants(&self) {
        if !self.is_current {
            return;
        }
        invariant(
            self.members.is_running() && self.status.is_running() && !self.has_gap,
            "the view of a group is current only while both watches run without a gap",
        );
        let is_newest = |member: &Member| self.newest_of(&member.node) == Some(member.incarnation);
        invariant(
            self.delivered.values().take(SAMPLE).all(is_newest),
            "a current view shows only the newest known incarnation of a node",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        if self.is_current { None } else { self.grace.until() }
    }

    fn is_idle(&self) -> bool {
        true
    }
}

impl ViewState {
    pub(super) fn new(keys: Keys, grace: Grace) -> Self {
        Self {
            keys,
            members: Source::default(),
            status: Source::default(),
            has_gap: true,
            is_current: false,
            delivered: Members::new(),
            grace,
            awaited: BTreeMap::new(),
            newest: BTreeMap::new(),
            entries: BTreeSet::new(),
            views: 0,
        }
    }

    fn deliver_changes(&mut self, context: &Context<'_>, out: &mut Vec<Output<Delivery>>) {
        let has_members = self.members.catch_up();
        let has_status = self.status.catch_up();
        if self.grace.advance(has_members && has_status, context) {
            self.awaited = self.delivered.values().map(|it| (it.node.clone(), it.incarnation)).collect();
        }
        if !self.grace.keeps_missing() {
            self.awaited.clear();
        }
        if !(has_members && has_status) {
            return self.set_current(false, out);
        }
        if self.has_missed_rollback() {
            self.newest.clear();
            self.has_gap = true;
        }
        self.entries = self.members.view.entries().map(Entry::created).collect();
        let mut members = self.shown_members();
        let kept = self.awaited_besides(&members);
        let is_current = kept.is_empty();
        if is_current {
            self.grace.on_view_current();
        }
        members.extend(kept.clone());
        if std::mem::take(&mut self.has_gap) {
            self.is_current = is_current;
            let whole = if is_current { Delivery::Resynced } else { Delivery::Provisional };
            out.push(Output::Deliver(whole(members.clone())));
        } else {
            // A reader may look between two deliveries, and must not take an old view as current.
            self.set_current(self.is_current && is_current, out);
            let steps = self.steps_to(&members);
            if !steps.is_empty() {
                out.push(Output::Deliver(Delivery::Changed(steps)));
            }
            self.set_current(is_current, out);
        }
        self.remember(members.values().filter(|member| !kept.contains_key(&member.node)));
        self.delivered = members;
    }

    fn set_current(&mut self, is_current: bool, out: &mut Vec<Output<Delivery>>) {
        if self.is_current != is_current {
            self.is_current = is_current;
            out.push(Output::Deliver(Delivery::Current(is_current)));
        }
    }

    /// The members from before an outage that are not `shown`, and have not rejoined since.
    fn awaited_besides(&self, shown: &Members) -> Members {
        let missing = self.awaited.iter().filter(|(node, _)| !shown.contains_key(*node));
        let kept = missing
            .filter_map(|(node, before)| self.delivered.get(node).filter(|it| it.incarnation == *before));
        kept.map(|member| (member.node.clone(), member.clone())).collect()
    }

    fn newest_of(&self, node: &str) -> Option<Token> {
        self.newest.get(node).map(|sighting| sighting.incarnation)
    }

    /// Whether an incarnation has appeared after a newer one of its node. Only a rollback explains
    /// that. An observer writes nothing, so its backend may see no other trace of one.
    fn has_missed_rollback(&self) -> bool {
        let appeared = self.members.view.entries().filter(|entry| !self.entries.contains(&entry.created()));
        let mut members = appeared.filter_map(|entry| Member::of(entry, None));
        members.any(|member| Some(member.incarnation) < self.newest_of(&member.node))
    }

    /// The members that the watches show. This leaves out an incarnation that is older than another
    /// one of its node: it is over, and only its expiry is late.
    fn shown_members(&self) -> Members {
        let mut members = Members::new();
        for member in self.members.view.entries().filter_map(|entry| self.member(entry)) {
            let shown = members.get(&member.node).map(|other| other.incarnation);
            if shown.max(self.newest_of(&member.node)) <= Some(member.incarnation) {
                members.insert(member.node.clone(), member);
            }
        }
        members
    }

    fn member(&self, entry: &Entry) -> Option<Member> {
        let node = Name::parse(&Member::of(entry, None)?.node).ok()?;
        Member::of(entry, self.status.view.get(&self.keys.status.key(node)))
    }

    /// The steps from the delivered view to `members`.
    fn steps_to(&self, members: &Members) -> Vec<Step> {
        let left = self.delivered.values().filter(|member| !members.contains_key(&member.node));
        let left = left.cloned().map(Step::Left);
        left.chain(members.values().filter_map(|member| self.step_to(member))).collect()
    }

    fn step_to(&self, member: &Member) -> Option<Step> {
        let before = match self.delivered.get(&member.node) {
            Some(before) if before == member => return None,
            Some(before) if before.incarnation == member.incarnation => {
                return Some(Step::Updated(member.clone()));
            }
            Some(before) => Some(before.incarnation),
            None => self.newest_of(&member.node).filter(|before| *before != member.incarnation),
        };
        Some(match before {
            Some(before) => Step::Restarted { member: member.clone(), before },
            None => Step::Joined(member.clone()),
        })
    }

    /// Records the incarnations of `members`, and forgets those that have long left.
    fn remember<'a>(&mut self, members: impl Iterator<Item = &'a Member>) {
        self.views += 1;
        for member in members {
            self.newest
                .insert(member.node.clone(), Sighting { incarnation: member.incarnation, view: self.views });
        }
        self.newest.retain(|_, sighting| self.views - sighting.view < REMEMBERED_VIEWS);
    }
}

// The driver --------------------------------------------------------------------------------------

impl Driver for ViewState {
    type Callers = Latest<Log>;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let base = life.map_or(0, |life| life.token_base());
        engine.callers.update(|log| {
            match delivery {
                Delivery::Changed(steps) => steps.into_iter().for_each(|step| log.apply(step, base)),
                Delivery::Resynced(members) => log.resync(members, base),
                Delivery::Provisional(members) => {
                    log.resync(members, base);
                    log.is_current = false;
                }
                Delivery::Current(is_current) => log.is_current = is_current,
            }
            engine.shared().meters().members(engine.name().as_str(), log.members.len());
        });
    }
}

/// The present view, and the latest changes that led to it.
#[derive(Debug, Default)]
pub(super) struct Log {
    members: BTreeMap<String, Arc<Member>>,
    /// The number of the view, which counts the changes. It is 0 until the first view.
    number: u64,
    is_current: bool,
    /// The last of these led to the view `number`.
    changes: VecDeque<Change>,
}

impl Log {
    /// The present view, once there is one.
    pub(super) fn view(&self) -> Option<View> {
        let Self { number, is_current, ref members, .. } = *self;
        (number > 0).then(|| View { number, is_current, members: members.clone() })
    }

    /// The change that follows the view `seen`, and the number of the view that it leads to.
    fn change_after(&self, seen: u64) -> Option<(u64, Change)> {
        if seen == self.number {
            return None;
        }
        let behind = usize::try_from(self.number - seen).unwrap_or(usize::MAX);
        let at = if seen > 0 { self.changes.len().checked_sub(behind) } else { None };
        match at.and_then(|at| self.changes.get(at)) {
            Some(change) => Some((seen + 1, change.clone())),
            None => Some((self.number, Change::Resynced(self.view()?))),
        }
    }

    fn apply(&mut self, step: Step, base: u64) {
        let change = match step {
            Step::Joined(member) => Change::Joined(self.insert(member, base)),
            Step::Updated(member) => Change::Updated(self.insert(member, base)),
            Step::Restarted { member, before } => {
                let before = Token::new(before.as_u64().saturating_add(base));
                Change::Restarted { member: self.insert(member, base), before }
            }
            Step::Left(member) => {
                self.members.remove(&member.node);
                Change::Left(Arc::new(member.with_token_base(base)))
            }
        };
        self.number += 1;
        self.changes.push_back(change);
        if self.changes.len() > LOG_LENGTH {
            self.changes.pop_front();
        }
    }

    fn insert(&mut self, member: Member, base: u64) -> Arc<Member> {
        let member = Arc::new(member.with_token_base(base));
        self.members.insert(member.node.clone(), Arc::clone(&member));
        member
    }

    fn resync(&mut self, members: Members, base: u64) {
        let share = |(node, member): (String, Member)| (node, Arc::new(member.with_token_base(base)));
        self.members = members.into_iter().map(share).collect();
        self.is_current = true;
        // A reader that is behind gets the whole view, so it needs no change from before the gap.
        self.changes.clear();
        self.number += 1;
    }
}
