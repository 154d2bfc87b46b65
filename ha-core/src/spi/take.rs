//! Takes: the store chooses the items that a worker claims from a work-set.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use crate::names::{Collection, Key, Name};
use crate::spi::{Entry, Listing, Operation, Page, Stamp};

/// Lets the store choose and claim ready items for a worker, at the instant of the commit.
///
/// Without a take, a worker reads the ready items and claims them in a second request. That request
/// is wasted if another worker was faster. A backend with the
/// [capability](super::Capabilities::takes) accepts a take as part of a [`Txn`](super::Txn)
/// instead. It then does three things:
/// 1. It applies the operations that [`plan`](Self::plan) returns.
/// 2. It reports them in [`Committed::taken`](super::Committed::taken).
/// 3. It appends the taken items to the [read-backs](super::Committed::reads).
///
/// A store with a script language implements the plan again in that language. [`Wanted`] holds the
/// input for that.
///
/// # Guarantees
/// * The operations are applied to the same state that the plan was made from. Nothing happens in
///   between.
/// * A plan that takes items creates an entry at [`record`](Self::record) that names all of them.
///   So if a reply is lost, that entry shows that the request took effect, and [which
///   items](Self::named) it took. The backend then need only report that entry, the writes to the
///   worker's entries, and the named items in their present state.
///
/// Two takes are equal if they have the same record.
#[derive(Clone)]
pub struct Take(Arc<dyn Choice>);

/// Read access to the state of the store at one instant.
pub trait Reads {
    /// The entry of this name.
    fn entry(&self, collection: &Collection, name: &Name) -> Option<&Entry>;

    /// A page of a collection.
    fn page(&self, collection: &Collection, page: &Page) -> Listing;
}

/// The recipe's side of a [`Take`], which documents each method.
pub(crate) trait Choice: fmt::Debug + Send + Sync + 'static {
    fn record(&self) -> &Key;

    fn reads_from(&self) -> &[Collection];

    fn plan(&self, reads: &dyn Reads) -> Vec<Operation>;

    fn wanted(&self) -> Wanted;

    fn named(&self, record: &[u8]) -> Vec<Key>;
}

/// The input of a take, for a store that implements [`Take::plan`] in its own language, such as a
/// script.
///
/// # The steps
/// The store scans lists in the order of their names. It scans `ready` until the lists name as many
/// items as are wanted. From `later` it scans the lists that are due, up to a limit. The limit is
/// `items_max` + 1 or [`LATER_LISTS`](Self::LATER_LISTS), whichever is larger. If `later` reaches
/// the limit and `is_sorted` is false, the store takes nothing.
///
/// A list whose name ends in `-s` names suspects. The first such list yields one item if
/// `takes_suspect` is true. The store skips all other suspects.
///
/// The store orders the scanned lists by priority, then by the time in their names, then `ready`
/// before `later`. It takes the first ids of each list, at most `items_max` in total. It removes
/// those ids from their list, and deletes a list that is then empty.
///
/// If it took at least one item, the store creates the entry at [`Take::record`], which records the
/// ids taken from each list. It then also writes `tally`, and writes `entry` if there is an
/// `announcement`. With `is_tally_changed` it writes `tally` in any case. The items themselves do
/// not change.
///
/// # The format of the values
/// A *number* has seven bits in each byte, the lowest bits first. The highest bit is set in every
/// byte but the last. A *text* is its length as a number, followed by its bytes. Every value begins
/// with the number 1.
///
/// | value | after the leading 1 |
/// |---|---|
/// | list | two numbers: the total payload length of its items, and their count; then their ids as texts |
/// | record | for each list that items were taken from: its name as a text, the count of those items as a number, and their ids as texts |
/// | tally | four numbers: the counts of ready, claimed, done and dead items, each with its sign in the lowest bit |
///
/// The name of a list in `ready` begins with its priority, `-`, its time and `-`. In `later` the
/// time comes first. A priority is written as 127 minus the priority, in three decimal digits. The
/// time is when the items become claimable, in milliseconds since 1970, as 12 hexadecimal digits.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Wanted {
    /// Lists of items that can be taken at once.
    pub ready: Collection,
    /// Lists of items that can be taken only from a given time on.
    pub later: Collection,
    /// The items, by id.
    pub items: Collection,
    /// How many items are wanted.
    pub items_max: usize,
    /// Whether one of them may be a suspect: an item that may have killed its workers.
    pub takes_suspect: bool,
    /// Whether the worker has sorted `later`, so that the most urgent of the due lists come first.
    pub is_sorted: bool,
    /// The most operations on items and lists.
    pub operations_max: usize,
    /// The limit on the total payload length that the lists state. It applies only if there is more
    /// than one list.
    pub bytes_max: usize,
    /// The present time of the worker, in milliseconds since 1970.
    pub now: u64,
    /// The entry of the worker. If the take writes it, it must still be in this state.
    pub entry: Stamp,
    /// The new value of the worker's entry, if that value changes.
    pub announcement: Option<Bytes>,
    /// The key of the worker's tally, which records how much this worker has changed the count of
    /// items in each state.
    pub tally: Key,
    /// The state that the tally must be in; `None` if it must not exist yet.
    pub tally_stamp: Option<Stamp>,
    /// The counts of the tally before the take: ready, claimed, done, dead.
    pub counts: [i64; 4],
    /// Whether `counts` includes the effect of the transaction's own operations, and so differs
    /// from the stored tally. It is always false without the capability
    /// [`settles_with_takes`](super::Capabilities::settles_with_takes).
    pub is_tally_changed: bool,
}

impl Wanted {
    /// At least this many lists of `later` can be due before a worker has to sort them.
    pub const LATER_LISTS: usize = 16;
}

impl Take {
    pub(crate) fn new(choice: impl Choice) -> Self {
        Self(Arc::new(choice))
    }

    /// Returns the operations to apply in the state that `reads` shows. The result depends only on
    /// that state, and the call does not wait.
    ///
    /// # Guarantees
    /// * If no item is ready, the plan only deletes lists that name no item, and writes a
    ///   [changed tally](Wanted::is_tally_changed).
    /// * The plan leaves room for four other operations within the limit of the capabilities.
    /// * Each key appears in at most one operation, and no operation creates a session-owned entry.
    /// * Entries that the plan does not write need no guard: they are in the state that `reads`
    ///   showed.
    pub fn plan(&self, reads: &dyn Reads) -> Vec<Operation> {
        self.0.plan(reads)
    }

    /// The key of the entry that records the taken items. Its name is never reused.
    #[must_use]
    pub fn record(&self) -> &Key {
        self.0.record()
    }

    /// The collections that a plan reads from.
    #[must_use]
    pub fn reads_from(&self) -> &[Collection] {
        self.0.reads_from()
    }

    /// The input for a store that chooses without calling [`plan`](Self::plan).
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
