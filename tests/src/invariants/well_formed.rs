//! H1: the history is well formed.

use super::Invariant;
use super::bounds::Bounds;
use super::index::Index;
use super::violation::Finding;

/// This comes first, because a checker may pass a malformed history for the wrong reason.
pub(super) const H1_WELL_FORMED: Invariant = Invariant {
    id: "H1",
    name: "WELL_FORMED",
    sentence: "every record names calls, grants, watches, requests and faults that the history knows, \
               and no number is used twice",
    guarantees: "the recorder's",
    judge: well_formed,
};

fn well_formed(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    match index.flaws.first() {
        Some((mark, flaw)) => Err(Finding::new(*flaw, [*mark])),
        None => Ok(()),
    }
}
