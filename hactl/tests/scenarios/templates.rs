//! The language of templates.

crate::scenarios! {}
