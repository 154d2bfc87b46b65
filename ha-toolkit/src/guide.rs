//! Links to the manual, which has a tutorial, a guide for each task, and pages for operators.
//!
//! The manual is the folder `docs` of the repository. `cargo xtask manual` builds it as a book.

pub use ha_core::guide::*;

/// Declares a module for each page. Only the published API docs have an address to link to.
macro_rules! pages {
    ($($module:ident: $title:literal in $page:literal,)*) => {$(
        #[cfg_attr(docsrs, doc = concat!("[", $title, "](", env!("CARGO_PKG_REPOSITORY"), "/blob/HEAD/", $page, ")"))]
        #[cfg_attr(not(docsrs), doc = $title)]
        #[doc = concat!("is a page of the manual: `", $page, "` in the repository.")]
        pub mod $module {}
    )*};
}

pages! {
    one_job: "Elections" in "docs/guides/elections.md",
    each_webhook_once: "Work-sets" in "docs/guides/work-sets.md",
    effects_once: "PostgreSQL transactions" in "docs/guides/postgres-transactions.md",
    spread_sensors: "Partitions" in "docs/guides/partitions.md",
    follow_settings: "Shared values" in "docs/guides/shared-values.md",
    testing: "Testing your service" in "docs/guides/testing.md",
    coming_from: "Migrating" in "docs/guides/migrating.md",
}
