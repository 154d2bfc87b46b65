//! The collections of a work-set. [`record`](super::record) has the format of their values.

use std::sync::Arc;

use super::queues::Queues;
use crate::names::{Collection, Key, Name};
use crate::rate::ledger;
use crate::spi::Conflict;
use crate::stored::parts::WorkSetPart;
use crate::stored::{Age, Content, Declaration, Kind, Rule, collections};

/// The first segment of every collection.
pub(crate) const KIND: &str = Kind::WorkSet.segment();
/// The folder for the items and lists of a work-set with keys.
const KEYED: &str = "keyed";
const SETTINGS: &str = "settings";
const CANCELLED: &str = "cancelled";
const OUTLIVED: &str = "outlived";
const CRASHES: &str = "crashes";
const LIST: Rule = Rule::PORTABLE.with_unique_names();

collections! {
    /// With keys, these are below [`KEYED`]: see [`OF_KEYED_ITEMS`].
    OF_ITEMS:
    ITEMS = Declaration::new(KIND, WorkSetPart::Items.segment(), Rule::new(Content::Items));
    READY = Declaration::new(KIND, WorkSetPart::Ready.segment(), LIST);
    LATER = Declaration::new(KIND, "later", LIST);
    CLAIMS = Declaration::new(KIND, "claim", LIST.named_by_sessions());
    DONE = Declaration::new(KIND, "done", LIST);
    DEAD = Declaration::new(KIND, "dead", Rule::PORTABLE.by_age(Age::Rough));
}

collections! {
    OF_QUEUES:
    TAILS = Declaration::new(KIND, WorkSetPart::Tails.segment(), Rule::PORTABLE).below(KEYED);
    PAGES = Declaration::new(KIND, "page", Rule::PORTABLE).below(KEYED);
    WINDOWS = Declaration::new(KIND, "window", Rule::PORTABLE).below(KEYED);
    TURNS = Declaration::new(KIND, "turn", LIST.named_by_sessions()).below(KEYED);
    BLOCKED = Declaration::new(KIND, "blocked", Rule::PORTABLE).below(KEYED);
    INTERRUPTED = Declaration::new(KIND, "interrupted", Rule::PORTABLE).below(KEYED);
}

collections! {
    /// These are the same with and without keys.
    COMMON:
    TALLIES = Declaration::new(KIND, WorkSetPart::Tallies.segment(), LIST.named_by_sessions());
    CONTROL = Declaration::new(KIND, "control", Rule::PORTABLE.only(&[SETTINGS, CANCELLED, OUTLIVED, CRASHES]));
    LEDGER = Declaration::new(KIND, "rate", ledger::RULE);
    /// PostgreSQL counts the rows that it has yet to flush.
    OUTBOX = Declaration::new(KIND, WorkSetPart::Outbox.segment(), Rule::new(Content::Local).only(&["rows"]));
}

const OF_KEYED_ITEMS: [Declaration; OF_ITEMS.len()] = Declaration::all_below(OF_ITEMS, KEYED);

/// The lists of all persistent collections.
pub(crate) const STORED: &[&[Declaration]] = &[OF_ITEMS, &OF_KEYED_ITEMS, OF_QUEUES, COMMON];

/// Whether `collection`, which belongs to a work-set, is that of its items.
pub(super) fn has_items(collection: &Collection) -> bool {
    collection.segments().last().is_some_and(|part| part.as_str() == ITEMS.part())
}

/// Whether the collection `part` has the items, or follows from them.
pub(crate) fn follows_items(part: &str) -> bool {
    OF_ITEMS.iter().chain(OF_QUEUES).chain([&TALLIES]).any(|stored| stored.part() == part)
}

/// The collections of one work-set.
#[derive(Clone, Debug)]
pub(super) struct Collections {
    /// The items, by id.
    pub(super) items: Collection,
    /// Lists of items that can be claimed, the most urgent first, then the oldest.
    pub(super) ready: Collection,
    /// Lists of delayed items, the earliest first.
    pub(super) later: Collection,
    /// The claim lists, by worker. Each names the items of one claim.
    pub(super) claims: Collection,
    /// One session-owned entry for each worker, under a name that is never used again.
    pub(super) workers: Collection,
    /// One session-owned entry for each idle worker. A dispatcher deletes it to wake the worker.
    pub(super) idle: Collection,
    /// Lists of items that were completed together, the earliest first.
    pub(super) done: Collection,
    /// The dead letters, by id.
    pub(super) dead: Collection,
    /// By how much each worker changed the number of items in each state.
    pub(super) tallies: Collection,
    /// The [`Settings`](super::Settings). Workers watch their collection, `control`.
    pub(super) settings: Key,
    /// The items that were last cancelled while they ran. It is in `control` too.
    pub(super) cancellations: Key,
    /// The latest sessions that their workers have outlived, also in `control`.
    pub(super) outlived: Key,
    /// The latest crashes of workers, also in `control`.
    pub(super) crashes: Key,
    /// The record of recent claims. Each claim under a limit writes it.
    pub(super) ledger: Key,
    /// `Some` if the work-set has keys.
    queues: Option<Arc<Queues>>,
}

impl Collections {
    /// The collections of a work-set without keys.
    pub(super) fn new(name: &Name) -> Self {
        let of_sessions = |part: &str| Collection::of(KIND, &[name, &Name::internal(part)]);
        Self {
            items: ITEMS.of(name),
            ready: READY.of(name),
            later: LATER.of(name),
            claims: CLAIMS.of(name),
            workers: of_sessions("worker"),
            idle: of_sessions("idle"),
            done: DONE.of(name),
            dead: DEAD.of(name),
            tallies: TALLIES.of(name),
            settings: CONTROL.of(name).key(Name::internal(SETTINGS)),
            cancellations: CONTROL.of(name).key(Name::internal(CANCELLED)),
            outlived: CONTROL.of(name).key(Name::internal(OUTLIVED)),
            crashes: CONTROL.of(name).key(Name::internal(CRASHES)),
            ledger: LEDGER.of(name).key(Name::internal(ledger::USES)),
            queues: None,
        }
    }

    /// The collections of a work-set with or without keys. With keys, its items and lists are where
    /// earlier releases do not look.
    pub(super) fn of(name: &Name, has_keys: bool) -> Self {
        if !has_keys {
            return Self::new(name);
        }
        let reserved = Collection::of(KIND, &[name, &Name::internal(KEYED), &Name::internal("reserved")]);
        let queues = Queues {
            tails: TAILS.of(name),
            pages: PAGES.of(name),
            windows: WINDOWS.of(name),
            turns: TURNS.of(name),
            blocked: BLOCKED.of(name),
            interrupted: INTERRUPTED.of(name),
            reservation: reserved.key(Name::internal("key")),
        };
        Self {
            items: ITEMS.below(KEYED).of(name),
            ready: READY.below(KEYED).of(name),
            later: LATER.below(KEYED).of(name),
            claims: CLAIMS.below(KEYED).of(name),
            done: DONE.below(KEYED).of(name),
            dead: DEAD.below(KEYED).of(name),
            queues: Some(Arc::new(queues)),
            ..Self::new(name)
        }
    }

    pub(super) fn has_keys(&self) -> bool {
        self.queues.is_some()
    }

    pub(super) fn queues(&self) -> Option<&Queues> {
        self.queues.as_deref()
    }

    /// Whether `conflict` names the tail of `key`.
    pub(super) fn is_tail_in(&self, conflict: &Conflict, key: &Name) -> bool {
        conflict.keys.iter().any(|it| it.name() == key && self.is_tail(it))
    }

    pub(super) fn is_tail(&self, key: &Key) -> bool {
        self.queues().is_some_and(|queues| *key.collection() == queues.tails)
    }

    /// The collection that lists an open item with this due time.
    pub(super) fn lists(&self, due: u64) -> &Collection {
        if due == 0 { &self.ready } else { &self.later }
    }
}
