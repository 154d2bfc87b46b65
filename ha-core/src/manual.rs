//! The pages of the manual that these docs refer to.
//!
//! The manual is the folder `docs` of the repository, and `/usr/share/doc/hactl/docs` where the
//! package of `hactl` is installed. `cargo xtask manual` builds it as a book. On docs.rs the links
//! below lead to the repository. Elsewhere they lead to the checkout that these docs were built from.
//!
#![doc = crate::manual::links!(
    "docs/README.md"
    "docs/guides/commands.md"
    "docs/guides/discovery.md"
    "docs/guides/fencing.md"
    "docs/guides/groups.md"
    "docs/guides/jobs.md"
    "docs/guides/keys.md"
    "docs/guides/limits.md"
    "docs/guides/partitions.md"
    "docs/guides/tracking.md"
    "docs/guides/two-stores.md"
    "docs/guides/work-sets.md"
    "docs/guides/work-sets/dead-letters.md"
    "docs/guides/work-sets/throughput.md"
    "docs/guides/work-sets/tracing.md"
    "docs/guides/work-sets/workflows.md"
    "docs/operating/console.md"
    "docs/operating/crashes.md"
    "docs/operating/moving.md"
    "docs/operating/steering.md"
    "docs/reference/metrics.md"
    "docs/reference/problems.md"
    "docs/stores/etcd.md"
    "docs/stores/kubernetes.md"
    "docs/stores/local.md"
    "docs/stores/mysql.md"
    "docs/stores/postgres.md"
    "docs/stores/zookeeper.md"
    "docs/writing-a-backend.md"
)]

#[cfg(docsrs)]
macro_rules! root {
    () => {
        concat!(env!("CARGO_PKG_REPOSITORY"), "/blob/main/")
    };
}

#[cfg(not(docsrs))]
macro_rules! root {
    () => {
        concat!("file://", env!("CARGO_MANIFEST_DIR"), "/../")
    };
}
pub(crate) use root;

/// Makes a list with a link to each page.
macro_rules! links {
    ($($page:literal)*) => {
        concat!($("* [`", $page, "`](<", $crate::manual::root!(), $page, ">)\n"),*)
    };
}
pub(crate) use links;
