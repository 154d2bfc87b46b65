//! Keeps the mirror current, with one task per kind so that many locks do not delay node updates.
//!
//! A store cannot watch a whole namespace, and reading 10,000 locks takes 20,000 requests. So each
//! round lists all names to find additions and removals, and then reads a bounded subset:
//!
//! 1. objects visible in a browser, and elections whose watch reports a new leader;
//! 2. objects not read since they appeared, since their watch fired, or since the last gap;
//! 3. locks that are not [watched](crate::tracking), round-robin;
//! 4. all others, round-robin.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use ha_core::Error;
use ha_core::election::{LeaderObserver, Observation};
use ha_core::inspect::{Kind, Problem};
use ha_core::steer::Action;
use tokio::time::Instant;

use crate::actions::is_operator;
use crate::history::{Changes, LastHolders, is_always_watched};
use crate::mirror::{KINDS, Round};
use crate::shared::{Shared, within};
use crate::thing::{self, Facts, Thing};
use crate::tracking::{News, Tracking};

/// The pause between rounds. It is short enough for a change to appear within two seconds.
const PAUSE: Duration = Duration::from_millis(400);
const PAUSE_WITHOUT_BROWSER: Duration = Duration::from_secs(1);
const PAUSE_WHILE_LOADING: Duration = Duration::from_millis(20);
/// The longest pause after a round of registries. With a longer one, their data would count as old.
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// After this long without a response, the page shows the kind as unknown.
const PATIENCE: Duration = Duration::from_secs(3);
/// A report on partitions or on a work-set looks several times before it calls a node idle.
const PATIENCE_WITH_LOOKS: Duration = Duration::from_secs(7);
/// The maximum number of concurrent reads per reader.
const AT_ONCE: usize = 16;
/// The maximum number of reads per round for each of the first two classes.
const URGENT_MAX: usize = 400;
/// The maximum number of unwatched locks that a round reads.
const BUSY_MAX: usize = 200;
/// The maximum number of watches. Each costs memory here and in the store.
const WATCHES_MAX: usize = 20_000;

/// Starts a task for each kind. The tasks end when `shared` is dropped or closing.
pub(crate) fn start_all(shared: &Arc<Shared>) {
    for kind in KINDS {
        tokio::spawn(run(Arc::downgrade(shared), Reader::new(kind)));
    }
}

async fn run(console: Weak<Shared>, mut reader: Reader) {
    while let Some(shared) = console.upgrade().filter(|shared| !shared.is_closing()) {
        let mut news = shared.news.subscribe();
        let has_audience = shared.mirror().has_audience(shared.now());
        if !has_audience && !is_always_watched(reader.kind) {
            if reader.has_begun {
                shared.mirror().unwatch(reader.kind);
                reader = Reader::new(reader.kind);
            }
            drop(shared);
            drop(news.changed().await);
            continue;
        }
        let pause = reader.step(&shared, has_audience).await;
        shared.news.send_replace(());
        drop(shared);
        tokio::time::sleep(pause).await;
    }
}

struct Reader {
    kind: Kind,
    entries: BTreeMap<Arc<str>, Entry>,
    rounds: u64,
    has_begun: bool,
    is_loading: bool,
}

/// A name that the store lists.
#[derive(Default)]
struct Entry {
    /// `None` until the first read of an object that predates the reader. That read is not a
    /// change, so it produces no event.
    facts: Option<Facts>,
    /// The problems of the last read.
    problems: Vec<Problem>,
    last_holders: LastHolders,
    /// The round of the last read. `None` if that read is known to be outdated.
    read_in: Option<u64>,
    /// Whether loading waits for this entry to be read. Names that appear later are not awaited, so
    /// loading finishes even on a platform that constantly creates new names.
    is_awaited: bool,
    /// Set only for elections.
    observer: Option<LeaderObserver>,
    /// Set only for locks.
    tracking: Option<Tracking>,
}

/// The result of reading one name.
struct Read {
    name: Arc<str>,
    /// `None` if the object no longer exists.
    thing: Option<Thing>,
    /// The watch that was opened before the read.
    tracking: Option<Tracking>,
}

impl Reader {
    fn new(kind: Kind) -> Self {
        Self { kind, entries: BTreeMap::new(), rounds: 0, has_begun: false, is_loading: true }
    }

    /// Runs one round, and returns the pause before the next.
    async fn step(&mut self, shared: &Shared, has_audience: bool) -> Duration {
        self.has_begun = true;
        let began = Instant::now();
        match self.round(shared, self.turns(has_audience)).await {
            Ok(round) => shared.mirror().apply(shared.now(), round),
            Err(error) => {
                tracing::debug!(kind = %self.kind, %error, "the console cannot read the store");
                shared.mirror().fail(self.kind, error.to_string());
                for entry in self.entries.values_mut() {
                    entry.read_in = None;
                    entry.is_awaited = true;
                    // Drop the watches, or they would all hit the store at once when it recovers.
                    entry.tracking = entry.tracking.take().map(|_| Tracking::Busy);
                }
                self.is_loading = true;
                return PAUSE_WITHOUT_BROWSER;
            }
        }
        if self.is_loading {
            return PAUSE_WHILE_LOADING;
        }
        if self.kind == Kind::Registry {
            // A report has the values of all entries, so large registries are read less often.
            return (began.elapsed() * 4).clamp(PAUSE, PAUSE_MAX);
        }
        if has_audience { PAUSE } else { PAUSE_WITHOUT_BROWSER }
    }

    /// Lists all names and reads a subset. A failure keeps the old facts, so no change is missed.
    async fn round(&mut self, shared: &Shared, turns: usize) -> Result<Round, Error> {
        let kind = self.kind;
        let coordinator = &shared.coordinator;
        let names = self.list(shared).await?;
        self.admit(shared, &names);
        let may_watch = self.take_news() < WATCHES_MAX;
        let on_screen = shared.mirror().on_screen(kind);
        let chosen = self.choose(&names, &on_screen, turns, may_watch).into_iter();
        let looks_again = matches!(kind, Kind::Partitions | Kind::WorkSet);
        let patience = if looks_again { PATIENCE_WITH_LOOKS } else { PATIENCE };
        let reads: Vec<_> = chosen
            .map(|name| {
                let opens_watch = may_watch && self.entries.get(&name).is_some_and(Entry::wants_watch);
                within(patience, Box::pin(read(shared, kind, name, opens_watch)))
            })
            .collect();
        let mut found: Vec<_> = stream::iter(reads).buffer_unordered(AT_ONCE).try_collect().await?;
        if kind == Kind::Node {
            let mut commands = within(PATIENCE, coordinator.inspect().commands()).await?.found;
            commands.retain(|command| command.action != Action::Confirm);
            shared.mirror().set_commands(commands);
        }
        let gone = self.entries.keys().filter(|name| !names.contains(&***name));
        found.extend(gone.map(|name| Read { name: Arc::clone(name), thing: None, tracking: None }));
        Ok(self.conclude(&names, found))
    }

    async fn list(&self, shared: &Shared) -> Result<BTreeSet<String>, Error> {
        let mut pages = shared.coordinator.inspect().names(self.kind);
        let mut names = BTreeSet::new();
        while let Some(page) = within(PATIENCE, pages.next()).await? {
            names.extend(page.found);
        }
        if self.kind == Kind::Node {
            names.retain(|name| !is_operator(name));
        }
        Ok(names)
    }

    /// Adds an entry for each new name.
    fn admit(&mut self, shared: &Shared, names: &BTreeSet<String>) {
        for name in names {
            if self.entries.contains_key(name.as_str()) {
                continue;
            }
            let election = (self.kind == Kind::Election).then(|| shared.coordinator.election(name));
            let observer = election.and_then(Result::ok).map(|election| election.observe());
            let is_awaited = self.rounds == 0;
            let facts = (!is_awaited).then(Facts::default);
            let tracking = (self.kind == Kind::Lock).then(Tracking::default);
            let entry = Entry { facts, is_awaited, observer, tracking, ..Entry::default() };
            self.entries.insert(name.as_str().into(), entry);
        }
        self.rounds += 1;
    }

    /// Marks each lock whose watch has fired. Returns the number of remaining watches.
    fn take_news(&mut self) -> usize {
        let mut watches = 0;
        for entry in self.entries.values_mut() {
            let Some(tracking) = &mut entry.tracking else { continue };
            if let Some(news) = tracking.take_news() {
                entry.read_in = None;
                entry.is_awaited = news == News::Gap;
                self.is_loading |= entry.is_awaited;
            }
            watches += usize::from(tracking.is_watched());
        }
        watches
    }

    /// How many objects a round reads in round-robin order.
    fn turns(&self, has_audience: bool) -> usize {
        match self.kind {
            _ if !has_audience => 20,
            // ZooKeeper lists a dead node for another minute, so only a read detects it.
            Kind::Node => 100,
            // Reading one of these takes up to twenty requests, or returns a record per node.
            Kind::WorkSet | Kind::Partitions | Kind::Job | Kind::Group | Kind::Registry => 10,
            _ => 40,
        }
    }

    /// Selects names by the classes in the module docs, least recently read first in each class.
    fn choose(
        &self,
        names: &BTreeSet<String>,
        on_screen: &BTreeSet<String>,
        turns: usize,
        may_watch: bool,
    ) -> Vec<Arc<str>> {
        let mut classes: [Vec<_>; 4] = Default::default();
        for (name, entry) in self.entries.iter().filter(|(name, _)| names.contains(&***name)) {
            let class = match &entry.tracking {
                _ if on_screen.contains(&**name) || entry.has_another_leader() => 0,
                _ if entry.read_in.is_none() => 1,
                Some(Tracking::Busy) => 2,
                Some(Tracking::Calm) if may_watch => 2,
                _ => 3,
            };
            classes[class].push(((entry.read_in, !entry.is_awaited), name));
        }
        let mut chosen = Vec::new();
        for (mut class, most) in classes.into_iter().zip([URGENT_MAX, URGENT_MAX, BUSY_MAX, turns]) {
            class.sort_by_key(|(age, _)| *age);
            chosen.extend(class.into_iter().take(most).map(|(_, name)| Arc::clone(name)));
        }
        chosen
    }

    fn conclude(&mut self, names: &BTreeSet<String>, found: Vec<Read>) -> Round {
        let mut things = Vec::new();
        let mut changes = Changes::new(self.kind);
        let mut changed_problems = Vec::new();
        for Read { name, thing, tracking: opened } in found {
            let Some(entry) = self.entries.get_mut(&name) else { continue };
            let (json, mut facts, problems) = match thing {
                Some(Thing { json, facts, problems }) => (Some(json), facts, problems),
                None => (None, Facts::default(), Vec::new()),
            };
            if entry.facts.is_some() && entry.problems != problems {
                changed_problems.push((Arc::clone(&name), problems.clone()));
            }
            entry.problems = problems;
            let old = entry.facts.take().or_else(|| facts.before_doubt());
            if let Some(old) = &old {
                facts.keep_open_term(old);
                changes.compare(&name, old, &facts, &mut entry.last_holders);
            }
            if let Some(tracking) = &mut entry.tracking {
                tracking.note_read(old.as_ref() == Some(&facts));
            }
            entry.tracking = opened.or(entry.tracking.take());
            let is_kept = names.contains(&*name) || facts.is_in_doubt;
            entry.facts = Some(facts);
            entry.read_in = Some(self.rounds);
            entry.is_awaited = false;
            if !is_kept {
                self.entries.remove(&name);
            }
            things.push((name, json));
        }
        self.is_loading &= self.entries.values().any(|entry| entry.is_awaited);
        Round { kind: self.kind, things, problems: changed_problems, changes, is_loading: self.is_loading }
    }
}

async fn read(shared: &Shared, kind: Kind, name: Arc<str>, opens_watch: bool) -> Result<Read, Error> {
    let tracking = if opens_watch { Some(Tracking::watch(&shared.coordinator, &name).await?) } else { None };
    let thing = thing::read(shared, kind, &name).await?;
    Ok(Read { name, thing, tracking })
}

impl Entry {
    /// During loading, a lock is watched immediately, because most locks are idle.
    fn wants_watch(&self) -> bool {
        match self.tracking {
            Some(Tracking::Calm) => true,
            Some(Tracking::Busy) => self.is_awaited,
            _ => false,
        }
    }

    /// Whether an election's watch shows a different term from its last read.
    fn has_another_leader(&self) -> bool {
        let Some(observer) = &self.observer else { return false };
        let Some(facts) = &self.facts else { return false };
        let term = facts.grants.first().map(|grant| grant.token);
        match observer.current() {
            Observation::Leader(leader) => term != Some(leader.term.as_u64()),
            Observation::Vacant => term.is_some(),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use ha_core::memory::MemoryBackend;

    use super::*;
    use crate::shared::Access;
    use crate::tests::{PATIENCE, builder};

    /// A lock reader that does no round-robin reads.
    struct Locks {
        reader: Reader,
        shared: Shared,
    }

    impl Locks {
        async fn of(store: &MemoryBackend) -> Self {
            let observer = builder(store, "console").observer().connect().await.unwrap();
            Self { reader: Reader::new(Kind::Lock), shared: Shared::new(observer, Access::default()) }
        }

        /// Returns the names that the round has read.
        async fn round(&mut self) -> Vec<String> {
            let round = self.reader.round(&self.shared, 0).await.unwrap();
            round.things.iter().map(|(name, _)| name.to_string()).collect()
        }

        async fn until(&mut self, name: &str, holds: impl Fn(&Entry) -> bool) {
            let rounds = async {
                while !self.reader.entries.get(name).is_some_and(&holds) {
                    self.round().await;
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            };
            tokio::time::timeout(PATIENCE, rounds).await.unwrap();
        }
    }

    fn is_watched(entry: &Entry) -> bool {
        entry.tracking.as_ref().is_some_and(Tracking::is_watched)
    }

    fn holder(entry: &Entry) -> Option<&str> {
        Some(&entry.facts.as_ref()?.grants.first()?.node)
    }

    #[tokio::test]
    async fn a_calm_lock_costs_no_read_and_each_change_of_it_is_seen() {
        let store = MemoryBackend::new();
        let mut held = None;
        let mut locks = Locks::of(&store).await;
        for name in ["a", "b", "c"] {
            let node = builder(&store, name).connect().await.unwrap();
            drop(held.take());
            held = Some((node.mutex("l").unwrap().acquire().await.unwrap(), node));
            locks.until("l", |entry| holder(entry) == Some(name) && is_watched(entry)).await;
            assert_eq!(locks.round().await, [""; 0]);
        }
    }

    #[tokio::test]
    async fn a_busy_lock_is_read_in_every_round_and_not_watched() {
        let store = MemoryBackend::new();
        let node = builder(&store, "a").connect().await.unwrap();
        let (mutex, mut locks) = (node.mutex("l").unwrap(), Locks::of(&store).await);
        let mut held = mutex.acquire().await.unwrap();
        locks.until("l", is_watched).await;
        drop(held);
        held = mutex.acquire().await.unwrap();
        locks.until("l", |entry| !is_watched(entry)).await;
        for _ in 0..5 {
            drop(held);
            held = mutex.acquire().await.unwrap();
            assert_eq!(locks.round().await, ["l"]);
            assert!(!is_watched(&locks.reader.entries["l"]));
        }
    }
}
