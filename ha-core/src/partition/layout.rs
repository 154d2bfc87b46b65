//! The layout, which shows any process the owner of each partition.
//!
//! A [`LayoutObserver`] watches the plan entry and all records, and publishes a [`Layout`] after
//! each change. It writes nothing, so a process can follow the layout without joining.
//!
//! Only an assignor corrects the records, and only a member can be the assignor. So the observer
//! also watches the members, and ignores the records while there is none. After an outage it first
//! gives them time to rejoin.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};

use futures_core::{FusedStream, Stream};
use futures_util::stream::unfold;

use super::record::{Assigned, Budget, Keys, Numbered, Scheme, decode_plan};
use super::tokens::{self, PAGED};
use crate::engine::{Context, Driver, Engine, Input, Latest, Machine, Output, SAMPLE, invariant};
use crate::group::{Grace, MemberRecord};
use crate::names::Name;
use crate::runtime::Feed;
use crate::session::{Lifetime, Shared};
use crate::spi::{Change, Entry, WatchEvent, WatchTarget};
use crate::stored::Kind;
use crate::time::Instant;
use crate::token::Token;
use crate::view::View;

/// The ids of the watches.
const ASSIGNED: u8 = 0;
const PLAN: u8 = 1;
const MEMBERS: u8 = 2;
const NUMBERS: u8 = 3;
const TOKENS: u8 = 4;

/// The owner of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Owner {
    /// The name of the node.
    pub node: String,
    /// The token of its grant; `None` while the partition is revoked and winds down.
    pub token: Option<Token>,
    /// The address of the node, if its profile has one.
    pub address: Option<String>,
}

/// The partitions of one member.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Holding {
    node: String,
    address: Option<String>,
    record: Arc<Assigned>,
    /// The tokens that the record has left to the pages.
    paged: Arc<BTreeMap<u32, u64>>,
}

impl Holding {
    /// Returns `None` if the profile in `record` is unreadable.
    fn new(record: Assigned) -> Option<Self> {
        let member: MemberRecord = serde_json::from_slice(&record.profile).ok()?;
        let node = member.node().to_owned();
        let address = member.address().map(str::to_owned);
        Some(Self { node, address, record: Arc::new(record), paged: Arc::default() })
    }

    fn token_of(&self, partition: u32) -> Option<u64> {
        self.paged.get(&partition).copied().or_else(|| self.record.token_of(partition))
    }

    /// Looks up the paged tokens. The watch on the `pages` may lag, so those that were known `before` count.
    fn take_tokens(&mut self, pages: &BTreeMap<u32, u64>, before: Option<&Self>) {
        let known = |partition: &u32| {
            let token = before.and_then(|it| it.token_of(*partition)).max(pages.get(partition).copied());
            (*partition, token.unwrap_or(PAGED))
        };
        self.paged = Arc::new(tokens::paged_in(&self.record).iter().map(known).collect());
    }

    /// A record has the profile of its latest grant, so the member entry may have a newer address.
    fn take_address(&mut self, member: &Entry) {
        if let Ok(profile) = serde_json::from_slice::<MemberRecord>(member.value()) {
            self.address = profile.address().map(str::to_owned);
        }
    }
}

/// A snapshot of the owners of all partitions. It does not change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    number: u64,
    count: u32,
    moves: u64,
    base: u64,
    is_current: bool,
    holdings: Arc<BTreeMap<Name, Arc<Holding>>>,
    /// `None` in a numbered set.
    directory: Option<Arc<Directory>>,
}

/// The numbers of the names, in both directions.
#[derive(Debug, Default, PartialEq, Eq)]
struct Directory {
    /// In the order of the names.
    numbers: Vec<(Name, u32)>,
    names: BTreeMap<u32, Name>,
}

impl Directory {
    fn of(view: &View) -> Self {
        let decode = |entry: &Entry| Some((entry.key().name().clone(), Numbered::decode(entry).ok()?.number));
        let numbers = Vec::from_iter(view.entries().filter_map(decode));
        Self { names: numbers.iter().map(|(name, number)| (*number, name.clone())).collect(), numbers }
    }
}

impl Layout {
    /// The number of this layout. It is larger than that of each layout that this process saw
    /// before.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Whether the layout showed the state of the store when it was taken. That is false during an
    /// outage, and while it then [waits](crate::group::View::is_current) for owners to rejoin.
    #[must_use]
    pub fn is_current(&self) -> bool {
        self.is_current
    }

    /// How many partitions there are; 0 before the first assignment.
    #[must_use]
    pub fn partitions(&self) -> u32 {
        self.directory.as_ref().and_then(|it| it.names.len().try_into().ok()).unwrap_or(self.count)
    }

    /// The names that the assignor knows, in ascending order. That includes a removed name until
    /// its work has ended.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.directory.iter().flat_map(|it| &it.numbers).map(|(name, _)| name.as_str())
    }

    /// The name of the partition with this number, if it has one.
    #[must_use]
    pub fn name_of(&self, partition: u32) -> Option<&str> {
        self.directory.as_ref()?.names.get(&partition).map(Name::as_str)
    }

    /// The node that owns the partition with this name, or that still winds it down.
    #[must_use]
    pub fn owner_of_name(&self, name: &str) -> Option<Owner> {
        let numbers = &self.directory.as_ref()?.numbers;
        self.owner_of(numbers[numbers.binary_search_by(|(other, _)| other.as_str().cmp(name)).ok()?].1)
    }

    /// How many times a partition has moved to another node since the first plan. A partition that
    /// a node gets back after a restart has not moved.
    #[must_use]
    pub fn moves(&self) -> u64 {
        self.moves
    }

    /// The node that owns `partition`, or that still winds it down.
    #[must_use]
    pub fn owner_of(&self, partition: u32) -> Option<Owner> {
        self.holdings.values().find_map(|holding| {
            let token = holding.token_of(partition).map(|token| Token::new(token.saturating_add(self.base)));
            (token.is_some() || holding.record.revokes(partition)).then(|| Owner {
                node: holding.node.clone(),
                token,
                address: holding.address.clone(),
            })
        })
    }

    /// How many partitions each node owns.
    #[must_use]
    pub fn counts(&self) -> BTreeMap<&str, usize> {
        let mut counts = BTreeMap::new();
        for holding in self.holdings.values() {
            let owned: usize = holding.record.granted.iter().map(|granted| granted.set.len()).sum();
            *counts.entry(holding.node.as_str()).or_default() += owned;
        }
        counts
    }

    /// The partitions without an owner, including those that are revoked and wind down.
    #[must_use]
    pub fn unowned(&self) -> Vec<u32> {
        let mut owned = vec![false; self.count as usize];
        for (partition, _) in self.holdings.values().flat_map(|holding| holding.record.grants()) {
            if let Some(owned) = owned.get_mut(partition as usize) {
                *owned = true;
            }
        }
        let exists = |partition: &u32| self.directory.is_none() || self.name_of(*partition).is_some();
        (0..).zip(owned).filter(|(_, owned)| !owned).map(|(partition, _)| partition).filter(exists).collect()
    }
}

/// A [`Stream`] of layouts. It skips those that a newer one replaces before they are read.
pub struct Layouts {
    feed: Feed<Layout>,
}

impl Layouts {
    pub(super) fn new(engine: Arc<Engine<LayoutObserver>>) -> Self {
        let layouts = unfold((engine, 0), |(engine, seen)| async move {
            let newer = |layout: &Layout| (layout.number > seen).then(|| layout.clone());
            let layout = engine.callers.wait_for(engine.shared(), |latest| latest.read(newer)).await?;
            let seen = layout.number;
            Some((layout, (engine, seen)))
        });
        Self { feed: Feed::new(layouts) }
    }

    /// Returns the current layout at the first call, and later waits for one that differs. Returns
    /// `None` once the coordinator is shut down.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<Layout> {
        self.feed.next().await
    }
}

impl Stream for Layouts {
    type Item = Layout;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Option<Layout>> {
        self.feed.poll(cx)
    }
}

impl FusedStream for Layouts {
    fn is_terminated(&self) -> bool {
        self.feed.has_ended()
    }
}

impl fmt::Debug for Layouts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Layouts").finish_non_exhaustive()
    }
}

/// The machine that turns the watches into layouts.
#[derive(Debug)]
pub(super) struct LayoutObserver {
    keys: Keys,
    assigned: View,
    plan: View,
    members: View,
    numbers: View,
    /// The pages of tokens; `None` until a record refers to them.
    pages: Option<View>,
    /// The decoded numbers; `None` in a numbered set.
    directory: Option<Arc<Directory>>,
    /// The ids of the watches that are interrupted.
    interrupted: BTreeSet<u8>,
    grace: Grace,
    published: Option<Layout>,
    /// The decoded records. A layout shares those that have not changed with the layout before it.
    holdings: BTreeMap<Name, Arc<Holding>>,
}

impl Machine for LayoutObserver {
    type Request = ();
    type Delivery = Layout;

    fn on_input(&mut self, input: Input<()>, context: &Context<'_>, out: &mut Vec<Output<Layout>>) {
        self.grace.apply(&input);
        match input {
            Input::SessionUp { .. } => {
                let assigned = WatchTarget::Collection(self.keys.assigned.clone());
                out.push(Output::Watch { watch_id: ASSIGNED, target: assigned });
                out.push(Output::Watch {
                    watch_id: PLAN,
                    target: WatchTarget::Entry(self.keys.plan.clone()),
                });
                let members = WatchTarget::Collection(self.keys.members.clone());
                out.push(Output::Watch { watch_id: MEMBERS, target: members });
                if self.directory.is_some() {
                    let numbers = WatchTarget::Collection(self.keys.numbers.clone());
                    out.push(Output::Watch { watch_id: NUMBERS, target: numbers });
                }
            }
            Input::Watched { watch_id, event } => self.on_event(watch_id, event),
            Input::SessionDown => {
                self.reset_views();
                self.pages = None;
                self.interrupted.remove(&TOKENS);
            }
            Input::Rollback { .. } => {
                self.reset_views();
                out.push(Output::Reconciled);
            }
            Input::Committed { .. }
            | Input::Listed { .. }
            | Input::Stale { .. }
            | Input::Tick
            | Input::Closing
            | Input::Request(()) => {}
        }
        self.watch_pages(out);
        self.grace.advance(self.is_running(), context);
        self.publish(out);
    }

    fn check_invariants(&self) {
        let is_shown = |member: &Name| self.assigned.get(&self.keys.assigned.key(member.clone())).is_some();
        invariant(
            !self.assigned.is_known() || self.holdings.keys().take(SAMPLE).all(is_shown),
            "a layout has only records that the watch shows",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        self.grace.until()
    }

    fn is_idle(&self) -> bool {
        true
    }
}

impl LayoutObserver {
    /// The observer that all handles of these partitions share.
    pub(super) fn engine(shared: &Arc<Shared>, name: &Name, scheme: Scheme) -> Arc<Engine<Self>> {
        let make = || (Self::new(Keys::new(name), scheme, Grace::new(shared)), Latest::default());
        let kind = if scheme == Scheme::Named { "partition layout of names" } else { "partition layout" };
        Engine::of(shared, Kind::Partitions, kind, name, make)
    }

    fn new(keys: Keys, scheme: Scheme, grace: Grace) -> Self {
        Self {
            keys,
            assigned: View::default(),
            plan: View::default(),
            members: View::default(),
            numbers: View::default(),
            pages: None,
            directory: (scheme == Scheme::Named).then(Arc::default),
            interrupted: BTreeSet::new(),
            grace,
            published: None,
            holdings: BTreeMap::new(),
        }
    }

    fn watch_pages(&mut self, out: &mut Vec<Output<Layout>>) {
        if self.pages.is_none()
            && self.assigned.is_known()
            && self.holdings.values().any(|it| !it.paged.is_empty())
        {
            self.pages = Some(View::default());
            out.push(Output::Watch {
                watch_id: TOKENS,
                target: WatchTarget::Collection(self.keys.tokens.clone()),
            });
        }
    }

    fn tokens_in_pages(&self) -> BTreeMap<u32, u64> {
        tokens::in_pages(self.pages.iter().flat_map(View::entries))
    }

    fn is_running(&self) -> bool {
        self.assigned.is_known()
            && self.plan.is_known()
            && self.members.is_known()
            && (self.directory.is_none() || self.numbers.is_known())
            && self.pages.as_ref().is_none_or(View::is_known)
            && self.interrupted.is_empty()
    }

    fn on_event(&mut self, watch_id: u8, event: WatchEvent) {
        if event == WatchEvent::Interrupted {
            self.interrupted.insert(watch_id);
            return;
        }
        self.interrupted.remove(&watch_id);
        match watch_id {
            PLAN => self.plan.apply(event),
            NUMBERS => {
                self.numbers.apply(event);
                self.directory = Some(Arc::new(Directory::of(&self.numbers)));
            }
            TOKENS => {
                self.pages.get_or_insert_default().apply(event);
                let pages = self.tokens_in_pages();
                for holding in self.holdings.values_mut().filter(|holding| !holding.paged.is_empty()) {
                    let before = Arc::clone(holding);
                    Arc::make_mut(holding).take_tokens(&pages, Some(&before));
                }
            }
            MEMBERS => {
                for member in written(&event) {
                    if let Some(holding) = self.holdings.get_mut(member.key().name()) {
                        Arc::make_mut(holding).take_address(member);
                    }
                }
                self.members.apply(event);
            }
            _ => {
                self.assigned.apply(event);
                self.decode_records();
            }
        }
    }

    fn member(&self, name: &Name) -> Option<&Entry> {
        self.members.get(&self.keys.members.key(name.clone()))
    }

    /// Readers keep the last layout until all watches have shown a new snapshot.
    fn reset_views(&mut self) {
        self.assigned.reset();
        self.plan.reset();
        self.members.reset();
        self.numbers.reset();
        self.pages.iter_mut().for_each(View::reset);
    }

    fn publish(&mut self, out: &mut Vec<Output<Layout>>) {
        let layout = if self.is_running() { self.layout() } else { self.last_known() };
        if let Some(layout) = layout {
            self.published = Some(layout.clone());
            out.push(Output::Deliver(layout));
        }
    }

    fn last_known(&self) -> Option<Layout> {
        self.published.clone().map(|last| Layout { is_current: false, ..last })
    }

    /// The layout that the watches show, unless they are out of step.
    fn layout(&self) -> Option<Layout> {
        let plan =
            self.plan.get(&self.keys.plan).and_then(|entry| decode_plan(entry).ok()).unwrap_or_default();
        if self.holdings.values().any(|holding| plan.seq < holding.record.seq) {
            // The step of that record also wrote the plan entry, whose watch has yet to show it.
            return None;
        }
        let is_waiting = self.grace.until().is_some();
        let holdings = if self.members.len() > 0 { self.holdings.clone() } else { BTreeMap::new() };
        if is_waiting
            && holdings.is_empty()
            && let Some(last) = self.last_known().filter(|last| !last.holdings.is_empty())
        {
            return Some(last);
        }
        Some(Layout {
            number: 0,
            count: plan.count,
            moves: plan.moves,
            base: 0,
            is_current: !is_waiting || holdings.keys().all(|name| self.member(name).is_some()),
            holdings: Arc::new(holdings),
            directory: self.directory.clone(),
        })
    }

    /// Decodes the records of the view. The partitions of an unreadable one count as unowned.
    fn decode_records(&mut self) {
        let before = std::mem::take(&mut self.holdings);
        let pages = self.tokens_in_pages();
        let mut budget = Budget::default();
        let decode = |entry: &Entry| {
            let member = entry.key().name();
            let record = budget.assigned(entry).ok()?;
            let holding = match before.get(member) {
                Some(holding) if *holding.record == record => Arc::clone(holding),
                _ => {
                    let mut holding = Holding::new(record)?;
                    self.member(member).into_iter().for_each(|entry| holding.take_address(entry));
                    holding.take_tokens(&pages, before.get(member).map(Arc::as_ref));
                    Arc::new(holding)
                }
            };
            Some((member.clone(), holding))
        };
        self.holdings = self.assigned.entries().filter_map(decode).collect();
    }
}

/// The entries whose values `event` brings.
fn written(event: &WatchEvent) -> impl Iterator<Item = &Entry> {
    let (entries, changes): (&[Entry], &[Change]) = match event {
        WatchEvent::Snapshot { entries, .. } => (entries, &[]),
        WatchEvent::Changed { changes, .. } => (&[], changes),
        WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => (&[], &[]),
    };
    let puts = changes.iter().filter_map(|it| if let Change::Put(entry) = it { Some(entry) } else { None });
    entries.iter().chain(puts)
}

impl Driver for LayoutObserver {
    type Callers = Latest<Layout>;

    /// Numbers the layout and publishes it, unless it equals the latest one.
    fn deliver(engine: &Arc<Engine<Self>>, mut layout: Layout, life: Option<&Arc<Lifetime>>) {
        let is_new = engine.callers.read(|latest| {
            layout.number = latest.number;
            layout.base = life.map_or(latest.base, |life| life.token_base());
            latest.number == 0 || *latest != layout
        });
        if is_new {
            layout.number += 1;
            engine.callers.update(|latest| *latest = layout);
        }
    }
}
