//! The kinds of recipes, and how each declares its persistent collections.
//!
//! A recipe lists them once, with [`collections`], and makes its keys from that list. A move learns from the
//! same list what a copy does with each entry. It finds the list through `inspect/recipes.rs`.

mod kind;
pub(crate) mod parts;

pub use kind::Kind;

use crate::names::{Collection, Name};
use crate::spi::Naming;

/// Defines a constant for each [`Declaration`], and a list of them all.
macro_rules! collections {
    ($(#[$list_doc:meta])* $list_vis:vis $list:ident: $($(#[$doc:meta])* $vis:vis $name:ident = $stored:expr;)+) => {
        $($(#[$doc])* $vis const $name: $crate::stored::Declaration = $stored;)+
        $(#[$list_doc])*
        $list_vis const $list: &[$crate::stored::Declaration] = &[$($name),+];
    };
}
pub(crate) use collections;

/// The first segment of the collections that belong to the namespace, and to no recipe.
const NAMESPACE: &str = "_ha";

/// A persistent collection. Its path is `kind/name/folder/part`, where `name` is that of the recipe.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Declaration {
    kind: &'static str,
    folder: Option<&'static str>,
    part: Option<&'static str>,
    pub(crate) rule: Rule,
}

impl Declaration {
    pub(crate) const fn new(kind: &'static str, part: &'static str, rule: Rule) -> Self {
        Self { kind, folder: None, part: Some(part), rule }
    }

    /// The only collection of a recipe.
    pub(crate) const fn sole(kind: &'static str, rule: Rule) -> Self {
        Self { kind, folder: None, part: None, rule }
    }

    /// A collection of the namespace. Its path has no name of a recipe.
    pub(crate) const fn of_namespace(part: Option<&'static str>, rule: Rule) -> Self {
        Self { kind: NAMESPACE, folder: None, part, rule }
    }

    /// The same collection in a recipe of another kind, which builds on this one.
    pub(crate) const fn inside(self, kind: &'static str) -> Self {
        Self { kind, ..self }
    }

    /// The same collection, one level deeper.
    pub(crate) const fn below(self, folder: &'static str) -> Self {
        Self { folder: Some(folder), ..self }
    }

    /// The `N` collections of `list`, each one level deeper.
    pub(crate) const fn all_below<const N: usize>(list: &[Self], folder: &'static str) -> [Self; N] {
        let mut all = [list[0]; N];
        let mut at = 0;
        while at < N {
            all[at] = list[at].below(folder);
            at += 1;
        }
        all
    }

    /// The last segment of the path; empty if that is the name of the recipe.
    pub(crate) fn part(&self) -> &'static str {
        self.part.unwrap_or_default()
    }

    /// The collection of the recipe `name`.
    pub(crate) fn of(&self, name: &Name) -> Collection {
        match (self.folder.map(Name::internal), self.part.map(Name::internal)) {
            (Some(folder), Some(part)) => Collection::of(self.kind, &[name, &folder, &part]),
            (Some(last), None) | (None, Some(last)) => Collection::of(self.kind, &[name, &last]),
            (None, None) => Collection::of(self.kind, &[name]),
        }
    }

    /// The collection, if it is one [of the namespace](Self::of_namespace).
    pub(crate) fn collection(&self) -> Collection {
        match self.part {
            Some(part) => Collection::of(self.kind, &[&Name::internal(part)]),
            None => Collection::of(self.kind, &[]),
        }
    }

    pub(crate) fn describes(&self, collection: &Collection) -> bool {
        let mut segments = collection.segments().iter().map(Name::as_str);
        if segments.next() != Some(self.kind) {
            return false;
        }
        let has_name = self.kind == NAMESPACE || segments.next().is_some();
        has_name && segments.eq(self.folder.into_iter().chain(self.part))
    }
}

/// How the entries of one collection are copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rule {
    pub(crate) content: Content,
    pub(crate) naming: Naming,
    pub(crate) age: Age,
    /// Whether the names begin with the id of a session. The target could give that id to a new one.
    pub(crate) names_sessions: bool,
    /// The names that occur; empty for any.
    names: &'static [&'static str],
}

impl Rule {
    pub(crate) const PORTABLE: Self = Self::new(Content::Portable);

    pub(crate) const fn new(content: Content) -> Self {
        Self { content, naming: Naming::Reusable, age: Age::Ignored, names_sessions: false, names: &[] }
    }

    pub(crate) const fn only(self, names: &'static [&'static str]) -> Self {
        Self { names, ..self }
    }

    pub(crate) const fn with_unique_names(self) -> Self {
        Self { naming: Naming::Unique, ..self }
    }

    pub(crate) const fn named_by_sessions(self) -> Self {
        Self { names_sessions: true, ..self }
    }

    pub(crate) const fn by_age(self, age: Age) -> Self {
        Self { age, ..self }
    }

    pub(crate) fn knows(&self, name: &Name) -> bool {
        self.names.is_empty() || self.names.contains(&name.as_str())
    }

    /// Whether the entries are converted and stored together. There are at most five.
    pub(crate) fn is_whole(&self) -> bool {
        matches!(self.content, Content::Election | Content::Rate)
    }
}

/// How much a copy keeps of the order in which entries were created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Age {
    /// No reader relies on it.
    Ignored,
    /// An entry is never copied after a younger one, but it may be copied in the same commit.
    Rough,
    /// That order stays, even if each entry needs a commit. The collection is small.
    Exact,
}

/// What the values of a collection hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Content {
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
    /// The tokens of partitions. A copy has none of them.
    Tokens,
    Numbers,
    Rate,
}
