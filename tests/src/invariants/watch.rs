//! The invariants of watches, V1 and V3.
//!
//! Both share one replay, which compares the items of each watch with the log of the store.

use super::Invariant;
use super::bounds::Bounds;
use super::index::{Index, KeyStates, Mark, Watch};
use super::violation::Finding;
use crate::history::{Change, Item};

/// A watch delivers every committed state, or covers it by a later state of the entry or by a
/// snapshot. Each delivered state must match a commit, including its `created`, so a watch cannot
/// hide that an entry was created again. Without the log of the store, this only checks that
/// changes follow a snapshot.
pub(super) const V1_NOTHING_MISSED: Invariant = Invariant {
    id: "V1",
    name: "NOTHING_MISSED",
    sentence: "a watch shows only committed states and misses none silently: it has delivered each \
               state up to its revision or a later one, and a gap ends with a snapshot",
    guarantees: "G30, G31, G32, G33",
    judge: nothing_missed,
};

fn nothing_missed(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    findings(index, bounds).missed.clone().map_or(Ok(()), Err)
}

/// This also holds when a watch resumes after a gap.
pub(super) const V3_NEVER_BACK: Invariant = Invariant {
    id: "V3",
    name: "NEVER_BACK",
    sentence: "a watch never goes back, neither in its revision nor in the state of an entry, and does \
               not begin before what its session had seen",
    guarantees: "G33, G34",
    judge: never_back,
};

fn never_back(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    findings(index, bounds).went_back.clone().map_or(Ok(()), Err)
}

/// The first finding of each kind.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// A watch missed a state, or showed one that was never committed.
    missed: Option<Finding>,
    /// A watch went back to an older revision or state.
    went_back: Option<Finding>,
}

/// The problem with one item of a watch.
enum Wrong {
    Missed(String),
    WentBack(String),
}

/// Replays all watches of a history, once, and returns the findings.
fn findings<'i>(index: &'i Index<'_>, bounds: &Bounds) -> &'i Findings {
    index.replay.get_or_init(|| {
        let mut findings = Findings::default();
        for watch in &index.requests.watches {
            let mut replay = Replay::new(index, watch);
            let wrong =
                watch.items.iter().find_map(|(mark, item)| Some((*mark, replay.item(*mark, item).err()?)));
            match wrong {
                Some((mark, Wrong::Missed(what))) => {
                    findings.missed.get_or_insert(Finding::new(what, [watch.opened, mark]));
                }
                Some((mark, Wrong::WentBack(what))) => {
                    findings.went_back.get_or_insert(Finding::new(what, [watch.opened, mark]));
                }
                None if findings.missed.is_none() => findings.missed = replay.behind_at_the_end(bounds),
                None => {}
            }
        }
        findings
    })
}

/// A watch as far as it has been replayed.
struct Replay<'i, 'a> {
    index: &'i Index<'a>,
    watch: &'i Watch<'a>,
    /// For each key of the collection, the state that the watch shows.
    view: Vec<usize>,
    /// For each key of the collection, the oldest state that the watch may show.
    due: Vec<usize>,
    /// How many changes of the collection `due` contains.
    counted: usize,
    revision: u64,
    has_begun: bool,
    is_current: bool,
}

impl<'i, 'a> Replay<'i, 'a> {
    fn new(index: &'i Index<'a>, watch: &'i Watch<'a>) -> Self {
        let keys = index.log.find_collection(watch.collection).map_or(0, |collection| collection.keys.len());
        Self {
            index,
            watch,
            view: vec![0; keys],
            due: vec![0; keys],
            counted: 0,
            revision: 0,
            has_begun: false,
            is_current: false,
        }
    }

    fn item(&mut self, mark: Mark, item: &Item) -> Result<(), Wrong> {
        match item {
            Item::Interrupted => {
                self.is_current = false;
                Ok(())
            }
            Item::Snapshot { revision, entries } => {
                if !self.has_begun && *revision < self.watch.seen {
                    let seen = self.watch.seen;
                    return Err(Wrong::WentBack(format!(
                        "{} begins at revision {revision}, before revision {seen}, which its session \
                         had seen",
                        self.title()
                    )));
                }
                self.advance(*revision)?;
                (self.has_begun, self.is_current) = (true, true);
                if self.index.log.is_recorded() { self.snapshot(mark, entries) } else { Ok(()) }
            }
            Item::Changed { revision, changes } => {
                if !self.is_current {
                    return Err(Wrong::Missed(format!(
                        "{} delivered changes without a snapshot before them",
                        self.title()
                    )));
                }
                let counted = self.counted;
                self.advance(*revision)?;
                if self.index.log.is_recorded() { self.changes(mark, changes, counted) } else { Ok(()) }
            }
        }
    }

    fn title(&self) -> String {
        let name = self.watch.name.map(|name| format!("/{name}")).unwrap_or_default();
        format!(
            "the watch of {}{name} at {}",
            self.watch.collection,
            self.index.process_name(self.watch.process)
        )
    }

    /// Notes that the watch claims to be at least as new as `revision`.
    fn advance(&mut self, revision: u64) -> Result<(), Wrong> {
        if revision < self.revision {
            return Err(Wrong::WentBack(format!(
                "{} went back from revision {} to {revision}",
                self.title(),
                self.revision
            )));
        }
        self.revision = revision;
        if let Some(collection) = self.index.log.find_collection(self.watch.collection) {
            let newer = &collection.changes[self.counted..];
            for change in newer.iter().take_while(|change| change.revision <= revision) {
                self.due[self.index.log.keys[change.key].position] = change.state;
                self.counted += 1;
            }
        }
        Ok(())
    }

    fn is_target(&self, name: &str) -> bool {
        self.watch.name.is_none_or(|target| target == name)
    }

    fn snapshot(&mut self, mark: Mark, entries: &[Change]) -> Result<(), Wrong> {
        let mut shown = vec![false; self.view.len()];
        for entry in entries {
            let position = self.show(mark, entry)?;
            shown[position] = true;
        }
        let Some(collection) = self.index.log.find_collection(self.watch.collection) else { return Ok(()) };
        for (position, key) in collection.keys.iter().enumerate() {
            let states = &self.index.log.keys[*key];
            if !self.is_target(&states.key.name) {
                continue;
            }
            if !shown[position] {
                let from = self.view[position].max(self.due[position]);
                let absent = (from..states.states.len()).find(|state| {
                    let state = &states.states[*state];
                    state.present.is_none() && state.mark.at <= mark.at
                });
                let Some(absent) = absent else {
                    return Err(Wrong::Missed(format!(
                        "{} left {:?} out of a snapshot at revision {}",
                        self.title(),
                        states.key.name,
                        self.revision
                    )));
                };
                self.view[position] = absent;
            }
            self.is_up_to_date(*key)?;
        }
        Ok(())
    }

    fn changes(&mut self, mark: Mark, changes: &[Change], counted: usize) -> Result<(), Wrong> {
        for change in changes {
            self.show(mark, change)?;
        }
        let Some(collection) = self.index.log.find_collection(self.watch.collection) else { return Ok(()) };
        let told = changes.iter().filter_map(|change| self.index.log.find_key(change.key()));
        let newly_due = collection.changes[counted..self.counted].iter().map(|change| change.key);
        for key in newly_due.chain(told) {
            self.is_up_to_date(key)?;
        }
        Ok(())
    }

    /// The watch must not show an older state of the key than its revision allows.
    fn is_up_to_date(&mut self, key: usize) -> Result<(), Wrong> {
        let states = &self.index.log.keys[key];
        if !self.is_target(&states.key.name) {
            return Ok(());
        }
        let due = self.due[states.position];
        let view = &mut self.view[states.position];
        if is_absent_twice(states, *view, due) {
            *view = due;
        }
        if *view >= due {
            return Ok(());
        }
        Err(Wrong::Missed(format!(
            "{} is at revision {} and has not delivered the change of {:?} in revision {}",
            self.title(),
            self.revision,
            states.key.name,
            states.states[due].revision
        )))
    }

    /// Adds a delivered state to the view. Returns the position of its key in the collection.
    fn show(&mut self, mark: Mark, change: &Change) -> Result<usize, Wrong> {
        let key = change.key();
        let known = self.index.log.find_key(key).filter(|_| key.collection == self.watch.collection);
        let Some(states) = known.filter(|_| self.is_target(&key.name)).map(|key| &self.index.log.keys[key])
        else {
            return Err(Wrong::Missed(format!(
                "{} showed {key:?}, which never existed among the watched entries",
                self.title()
            )));
        };
        let is_it = |number: &usize| {
            let state = &states.states[*number];
            let same = match change {
                Change::Put { created, modified, .. } => state.present == Some((*created, *modified)),
                Change::Removed { created, .. } => state.present.is_none() && state.removed == *created,
            };
            same && state.mark.at <= mark.at
        };
        let (view, due) = (self.view[states.position], self.due[states.position]);
        // After a rollback, a key can have the same state twice.
        let found = (view.max(due)..states.states.len())
            .find(is_it)
            .or_else(|| (view..states.states.len()).find(is_it));
        let Some(found) = found else {
            let title = self.title();
            return Err(match (0..view).find(is_it) {
                Some(_) => Wrong::WentBack(format!("{title} went back to an older state of {:?}", key.name)),
                None => Wrong::Missed(format!(
                    "{title} showed a state of {:?} that was never committed",
                    key.name
                )),
            });
        };
        self.view[states.position] = found;
        Ok(states.position)
    }

    /// In a calm run, a watch that is not interrupted delivers each commit within the bound.
    fn behind_at_the_end(&self, bounds: &Bounds) -> Option<Finding> {
        let index = self.index;
        let calm = index.cluster.calm()?;
        let is_over = self.watch.ended || index.cluster.processes[self.watch.process].over.is_some();
        let known_by = index.end().checked_sub(bounds.recovery)?;
        if is_over || !self.is_current || known_by < calm || !index.cluster.is_healthy(self.watch.process) {
            return None;
        }
        let collection = index.log.find_collection(self.watch.collection)?;
        let keys = collection.keys.iter().map(|key| &index.log.keys[*key]);
        keys.filter(|states| self.is_target(&states.key.name)).find_map(|states| {
            let newest = states.states.iter().rposition(|state| state.mark.at <= known_by)?;
            let view = self.view[states.position];
            (view < newest && !is_absent_twice(states, view, newest)).then(|| {
                let message = format!(
                    "{} had not delivered the change of {:?} in revision {} by the end of the run",
                    self.title(),
                    states.key.name,
                    states.states[newest].revision
                );
                Finding::new(message, [self.watch.opened, states.states[newest].mark])
            })
        })
    }
}

/// Whether the entry is absent in both states. A watch need not report an entry that came and went
/// in between.
fn is_absent_twice(states: &KeyStates<'_>, view: usize, due: usize) -> bool {
    view < due && states.states[view].present.is_none() && states.states[due].present.is_none()
}
