//! Links to the manual, which has a tutorial, a guide for each task, and pages for operators.
//!
//! The manual is the folder `docs` of the repository. `cargo xtask manual` builds it as a book.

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
    tutorial: "The tutorial" in "docs/tutorial.md",
    promises: "Promises" in "docs/promises.md",
    choosing: "Choosing a recipe and a store" in "docs/guides/choosing.md",
    guarantees: "Guarantees" in "docs/reference/guarantees.md",
    timing: "Configuration and timing" in "docs/operating/configuration.md",
    fencing: "Fencing" in "docs/guides/fencing.md",
    failure_modes: "Failure modes" in "docs/operating/failure-modes.md",
    crashes: "Crash detection" in "docs/operating/crashes.md",
    your_code: "Your code" in "docs/guides/your-code.md",
    operating: "Monitoring" in "docs/operating/monitoring.md",
    steering: "Inspecting and steering" in "docs/operating/steering.md",
    members: "Groups" in "docs/guides/groups.md",
    partitions: "Partitions" in "docs/guides/partitions.md",
    work_sets: "Work-sets" in "docs/guides/work-sets.md",
    keys: "Items in order" in "docs/guides/keys.md",
    workers: "Work-sets" in "docs/guides/work-sets.md",
    limits: "Limits" in "docs/guides/limits.md",
    jobs: "Jobs" in "docs/guides/jobs.md",
    problems: "Monitoring" in "docs/operating/monitoring.md",
    defaults: "Defaults" in "docs/reference/defaults.md",
    writing_a_backend: "Writing a backend" in "docs/writing-a-backend.md",
}
