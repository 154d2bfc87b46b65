//! The persistent entries of all recipes, and what a copy does with each.
//!
//! A move refuses an entry that is not listed here, because its value might hold a revision or a time
//! of the store. The simulator fails if a recipe stores such an entry.

use crate::names::{Collection, Key, Name};
use crate::spi::Naming;

/// How the entries of one collection are copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Rule {
    pub(super) content: Content,
    pub(super) naming: Naming,
    pub(super) age: Age,
    /// Whether the names begin with the id of a session. The target could give that id to a new one.
    pub(super) names_sessions: bool,
    /// The names that occur; empty for any.
    names: &'static [&'static str],
}

/// How much a copy keeps of the order in which entries were created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Age {
    /// No reader relies on it.
    Ignored,
    /// An entry is never copied after a younger one, but it may be copied in the same commit.
    Rough,
    /// That order stays, even if each entry needs a commit. The collection is small.
    Exact,
}

/// What the values of a collection hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// Nothing that depends on the store.
    Portable,
    /// The items of a work-set.
    Items,
    /// The state of this store itself, which is not copied.
    Local,
    Election,
    JobHistory,
    Plan,
    Assigned,
    Numbers,
    Rate,
}

/// Whether a move can carry a persistent entry at `key`.
#[must_use]
pub fn is_known(key: &Key) -> bool {
    Rule::of(key.collection()).is_some_and(|rule| rule.knows(key.name()))
}

impl Rule {
    pub(super) fn of(collection: &Collection) -> Option<Self> {
        let segments = Vec::from_iter(collection.segments().iter().map(Name::as_str));
        Some(match segments[..] {
            ["_ha"] => Self::new(Content::Local).only(&["format", "copy"]),
            ["_ha", "moves" | "probe"] => Self::new(Content::Local),
            ["_ha", "wishes"] => Self::PORTABLE,
            ["_ha", "crashes"] => Self { age: Age::Exact, names_sessions: true, ..Self::PORTABLE },
            ["store", _] => Self { age: Age::Rough, ..Self::PORTABLE },
            ["group" | "partition", _, "status"] | ["partition", _, "names"] => Self::PORTABLE,
            ["election" | "job" | "partition", _, "record"] | ["partition", _, "named-record"] => {
                Self::new(Content::Election).only(&["tenure", "history"])
            }
            ["job", _, "runs"] => Self::PORTABLE.only(&["last"]),
            ["job", _, "control"] => Self::PORTABLE.only(&["pause", "request"]),
            ["job", _, "history"] => Self::new(Content::JobHistory).only(&["recent"]),
            ["partition", _, "plan"] => Self::new(Content::Plan).only(&["plan"]),
            ["partition", _, "assigned"] => Self { names_sessions: true, ..Self::new(Content::Assigned) },
            ["partition", _, "numbers"] => Self::new(Content::Numbers),
            ["partition", _, "list"] => Self::PORTABLE.only(&["version"]),
            ["rate", _] | ["work", _, "rate"] => Self::new(Content::Rate).only(&["uses", "times"]),
            ["work", _, "control"] => Self::PORTABLE.only(&["settings", "cancelled"]),
            // PostgreSQL counts the rows that it has yet to flush.
            ["work", _, "outbox"] => Self::new(Content::Local).only(&["rows"]),
            ["work", _, part] | ["work", _, "keyed", part] => return Self::of_work_set(part),
            _ => return None,
        })
    }

    fn of_work_set(part: &str) -> Option<Self> {
        let list = Self { naming: Naming::Unique, ..Self::PORTABLE };
        Some(match part {
            "item" => Self::new(Content::Items),
            "ready" | "later" | "done" => list,
            "claim" | "turn" | "tally" => Self { names_sessions: true, ..list },
            "dead" => Self { age: Age::Rough, ..Self::PORTABLE },
            "tail" | "page" | "blocked" | "interrupted" => Self::PORTABLE,
            _ => return None,
        })
    }

    const PORTABLE: Self = Self::new(Content::Portable);

    const fn new(content: Content) -> Self {
        Self { content, naming: Naming::Reusable, age: Age::Ignored, names_sessions: false, names: &[] }
    }

    const fn only(self, names: &'static [&'static str]) -> Self {
        Self { names, ..self }
    }

    pub(super) fn knows(&self, name: &Name) -> bool {
        self.names.is_empty() || self.names.contains(&name.as_str())
    }

    /// Whether the entries are converted and stored together. There are at most two.
    pub(super) fn is_whole(&self) -> bool {
        matches!(self.content, Content::Election | Content::Rate)
    }
}
