//! A choice that is left to the store: what a worker takes of a work-set.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use crate::names::{Collection, Key, Name};
use crate::spi::{Entry, Listing, Operation, Page, Stamp};

/// What a worker takes of what is ready, chosen by the store itself at the instant of the commit.
///
/// Without it a worker looks what is ready, and takes that in a second request, which is in vain when another worker was faster. A backend whose
/// [capabilities](super::Capabilities::takes) say so takes it as a part of a [`Txn`](super::Txn) instead, does what [`plan`](Self::plan) says, reports the operations
/// in [`Committed::taken`](super::Committed::taken), and reads back what was taken behind what was [asked for](super::Committed::reads). A store that runs a language of its own says
/// the same again there: [`Wanted`] is what it needs to know.
///
/// # Guarantees
/// * The state that the plan is made from is the one that its operations are applied to: nothing happens between.
/// * A plan that takes something creates an entry at [`record`](Self::record) that names all of it. So a request whose reply was lost was applied with effect if
///   that entry is there, and took what is [named](Self::named) in it. It is enough to report that then: the entry itself, what was written about the worker, and what is named, as it is.
///
/// Two takes are equal if they have the same record.
#[derive(Clone)]
pub struct Take(Arc<dyn Choice>);

/// The state of the store at one instant.
pub trait Reads {
    /// The entry of this name.
    fn entry(&self, collection: &Collection, name: &Name) -> Option<&Entry>;

    /// A page of a collection.
    fn page(&self, collection: &Collection, page: &Page) -> Listing;
}

/// What a recipe chooses.
pub(crate) trait Choice: fmt::Debug + Send + Sync + 'static {
    fn record(&self) -> &Key;

    fn reads_from(&self) -> &[Collection];

    fn plan(&self, reads: &dyn Reads) -> Vec<Operation>;

    fn wanted(&self) -> Wanted;

    fn named(&self, record: &[u8]) -> Vec<Key>;
}

/// What is wanted, for a store that says the same as [`Take::plan`] in a language of its own, such as a script.
///
/// # What is done
/// Lists are looked at in the order of their names: those of `ready` until they name as many items
/// as are wanted, and those of `later` whose time has come, one more than `items_max` or
/// [`LATER_LISTS`](Self::LATER_LISTS), whichever is larger. If `later` has that many and `is_sorted`
/// is false, nothing is done.
///
/// A list whose name ends in `-s` names suspects. The first of them gives one item if
/// `takes_suspect` is true. All others are passed over.
///
/// What was found is gone through by priority, then by the time in its name, then `ready` first: of
/// each list the first ids are taken, `items_max` at most in all. They leave the list; a list that
/// names nothing any more is deleted. With at least one item the entry at
/// [`Take::record`] is created, which says what was taken of which list, and `tally` is written, and `entry` if there is an `announcement`. The items stay as they are.
///
/// # What the values say
/// A *number* has seven bits a byte, the lowest first, and the highest bit set in all bytes but the last. A *text* is its length, a number, and its bytes. The first number of every value is 1.
///
/// | value | after that |
/// |---|---|
/// | list | numbers: how long the payloads of its items are together, and how many there are; texts: their ids |
/// | record | for each list that something was taken of a text, its name, a number, how many items that are, and texts, their ids |
/// | tally | numbers: how many are ready, claimed, done and dead, each with its sign in the lowest bit |
///
/// The name of a list in `ready` begins with its priority, `-`, its time and `-`. In `later` the time
/// comes first. A priority is written as 127 less it, in three decimal digits. The time says from when
/// on the items can be claimed: milliseconds since 1970, in 12 hexadecimal digits.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Wanted {
    /// Lists of items that can be taken at once.
    pub ready: Collection,
    /// Lists of items that can be taken from some time on.
    pub later: Collection,
    /// The items, by id.
    pub items: Collection,
    /// How many items are wanted.
    pub items_max: usize,
    /// Whether one of them may be a suspect: an item that may be what its workers die of.
    pub takes_suspect: bool,
    /// Whether the worker has seen to it that the most urgent lists of `later` that are due come first.
    pub is_sorted: bool,
    /// The most operations on items and lists.
    pub operations_max: usize,
    /// How long the payloads may be together that lists tell of, if there is more than one list.
    pub bytes_max: usize,
    /// The present time of the worker, in milliseconds since 1970.
    pub now: u64,
    /// The entry of the worker. It has to be in this state if it is written.
    pub entry: Stamp,
    /// What the entry says from now on, if that is news.
    pub announcement: Option<Bytes>,
    /// Where the numbers of the worker are: by how much it changed those of the items in each state.
    pub tally: Key,
    /// The state that they have to be in; `None` if they must not be there yet.
    pub tally_stamp: Option<Stamp>,
    /// What they are now: ready, claimed, done, dead.
    pub counts: [i64; 4],
}

impl Wanted {
    /// So many lists of `later` can be due, at least, before a worker has to sort them.
    pub const LATER_LISTS: usize = 16;
}

impl Take {
    pub(crate) fn new(choice: impl Choice) -> Self {
        Self(Arc::new(choice))
    }

    /// What is to be done in the state that `reads` shows. It is a function of that state alone, and waits for nothing.
    ///
    /// # Guarantees
    /// Nothing if nothing is ready, unless there are lists that name nothing: they are deleted. At most as many operations as the capabilities allow beside four
    /// others; each key in at most one, and none of them creates an entry that a session owns. The entries that the plan does not write about need no guard: they are what `reads` has
    /// shown.
    pub fn plan(&self, reads: &dyn Reads) -> Vec<Operation> {
        self.0.plan(reads)
    }

    /// Where the entry is created that says what was taken; the name is never used again.
    #[must_use]
    pub fn record(&self) -> &Key {
        self.0.record()
    }

    /// The collections that a plan reads from.
    #[must_use]
    pub fn reads_from(&self) -> &[Collection] {
        self.0.reads_from()
    }

    /// What a store needs to know that chooses without [`plan`](Self::plan).
    #[must_use]
    pub fn wanted(&self) -> Wanted {
        self.0.wanted()
    }

    /// The items that are named in the value of the entry at [`record`](Self::record).
    #[must_use]
    pub fn named(&self, record: &[u8]) -> Vec<Key> {
        self.0.named(record)
    }
}

impl PartialEq for Take {
    fn eq(&self, other: &Self) -> bool {
        self.record() == other.record()
    }
}

impl Eq for Take {}

impl fmt::Debug for Take {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Take").field(&self.0).finish()
    }
}
