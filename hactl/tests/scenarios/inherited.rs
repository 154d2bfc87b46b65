//! `hactl` in each state that it can inherit from its parent.

crate::scenarios! {}
