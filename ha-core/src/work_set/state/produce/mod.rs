//! Adds and edits items.

pub(super) mod add;
pub(super) mod edit;
