//! Finds out what a copy does with an entry, from the [collections](crate::stored) that the recipes declare.
//!
//! A move refuses any other entry, because its value might hold a revision or a time of the store. The
//! simulator fails if a recipe stores such an entry.

use crate::inspect::recipes::RECIPES;
use crate::names::{Collection, Key};
use crate::stored::{Content, Declaration, Rule, collections};

collections! {
    OF_MOVES:
    pub(super) MOVES = Declaration::of_namespace(Some("moves"), Rule::new(Content::Local));
    pub(super) PROBES = Declaration::of_namespace(Some("probe"), Rule::new(Content::Local));
}

/// Whether a move can carry a persistent entry at `key`.
#[must_use]
pub fn is_known(key: &Key) -> bool {
    rule_of(key.collection()).is_some_and(|rule| rule.knows(key.name()))
}

pub(super) fn rule_of(collection: &Collection) -> Option<Rule> {
    let lists = RECIPES.iter().flat_map(|recipe| recipe.stored).copied().chain([OF_MOVES]);
    lists.flatten().find(|stored| stored.describes(collection)).map(|stored| stored.rule)
}
