//! Checks that the current code can open and use what an earlier release stored.
//!
//! Services are upgraded one by one, and the store outlives them all. So each backend keeps a dump
//! below `tests/released/<commit>`: a namespace in use, as that release wrote it. The tests of the
//! backend load the dump into a real file or server and call `judge`. They fail if a change of
//! the format loses data.
//!
//! | file | content |
//! |---|---|
//! | `<backend>.…` | the raw content of the store, as text: SQL, or lines of [words](text) |
//! | `<backend>.entries` | the same as the earlier release listed it, [entry by entry](Stored) |
//! | `sources/<backend>.…`, `targets/<backend>.…` | the raw content of two stores with [moves](Moves) |
//! | `platform.export`, `export.entries` | an [export](export_scene), and the entries of its source |
//!
//! # What each dump has
//!
//! The first dump of a store has every recipe in use, and so has each dump up to `a4be32a`. Later dumps
//! have only what their release has added.
//!
//! | release | what it adds |
//! |---|---|
//! | `2ca5d23` | a finished and a running job, a drained node, a paused work-set, a virtual address |
//! | `a4be32a` | a rate limit and the limits of work-sets, partly used; items with headers; cancelled, postponed and replaced items; a job's history, pause and request; two roll-outs |
//! | `a4be32a`, on PostgreSQL | the schema of format 1, a row in the outbox, a mark of `ha.complete`, and the text of a fence |
//! | `7421d15f` | terms of elections with each kind of end; a report of tasks; the past attempts of items; a dated dead letter; prefetched items; the times of a rate's uses; the time by which a crontab has to begin a job |
//! | `7421d15f`, on PostgreSQL | the schema of format 3, and rows in the outbox with a priority, a time and headers |
//! | `7421d15f`, on Kubernetes | the first dump: a ConfigMap with a state of format 1, and the Leases |
//! | `43b8afe9` | work-sets with keys: a long queue, a blocked, a delayed and an interrupted key, and the turn of a dead worker; the record of a crash; a session with crash detection |
//! | `43b8afe9`, on PostgreSQL | the schema of format 4, and rows in the outbox that are grouped by priority and by key |
//! | `43b8afe9`, on Kubernetes | the times of the last write of the state and of each renewal, and the annotation of leaders |
//! | `9db3a6d2` | named partitions: a list with a version, members with limits, a draining name and two unassigned ones; kept items; the time of an interrupted key; the invocation of a neighbour |
//! | `9db3a6d2`, in `sources/` and `targets/` | the two stores of moves: a finished one, one that was called off, two with a partial copy, and a source that an export has retired. On PostgreSQL, the triggers that refuse `ha.add` |
//! | `22cda738` | a semaphore whose permits were set; a registry; the pages of a member's tokens; one store of an election on two; moves and an export with the present records |
//! | `22cda738`, on MySQL | the first dump: the tables and procedures of format 1 |
//!
//! # Making a dump
//!
//! [`Scene`] uses each recipe and keeps what it holds. The first dump of a backend has all of it,
//! and later ones have only [what is new](Scene::play_newest). A test of each backend dumps the
//! result, and writes it into the folder that `HA_DUMP_TO` names:
//!
//! ```text
//! HA_DUMP_TO=/tmp/dumps cargo test --test '*_faults' -- released::a_namespace
//! ```
//!
//! Run it on the code of the release, as `tests/released/README.md` explains.

mod attempts;
mod closed;
mod crashes;
mod fields;
mod history;
mod judge;
mod kept;
mod keys;
mod limits;
mod moved;
mod names;
mod operations;
mod pairs;
mod permits;
mod registries;
mod rollouts;
mod scene;
mod stored;
mod tasks;
mod terms;
pub mod text;
mod times;
mod token_pages;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::{LocalProcesses, Processes, TokioRuntime};
use ha_core::spi::{Backend, Name, Session, SessionRequest};
use ha_core::{Coordinator, CoordinatorBuilder};

pub use closed::Moves;
pub use judge::{judge, judge_without_sessions};
pub use moved::{Connect, export_scene, judge_export, judge_journey, judge_moved};
pub use scene::Scene;
pub use stored::Stored;

/// The namespace of all dumps, except those of [`Moves`].
pub const NAMESPACE: &str = "platform";

/// The ttl of every session in a dump. Even on a busy machine, none expires before the test ends
/// it.
pub const TTL: Duration = Duration::from_secs(60);

/// The timeout for an event that must happen.
const LONG: Duration = Duration::from_secs(30);

/// The two files of a dump.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Dump {
    /// The raw content of the store.
    pub store: &'static str,
    /// The same content as the release listed it through the contract.
    pub entries: &'static str,
}

impl Dump {
    /// Pairs the texts of the two files.
    #[must_use]
    pub const fn new(store: &'static str, entries: &'static str) -> Self {
        Self { store, entries }
    }
}

/// Writes one file of a dump into the folder `HA_DUMP_TO`. Does nothing if that variable is not
/// set.
///
/// # Panics
/// If the file cannot be written.
pub fn write(file: &str, text: &str) {
    let Some(folder) = std::env::var_os("HA_DUMP_TO") else { return };
    let path = Path::new(&folder).join(file);
    if let Err(error) = std::fs::write(&path, text) {
        panic!("write {}: {error}", path.display());
    }
}

/// The boot id that a dump shows instead of the real one.
pub const BOOT: &str = "00000000-0000-0000-0000-000000000000";

/// Replaces the machine id, the boot id and the pid and time namespaces in `text` with fixed
/// values.
///
/// # Panics
/// If `/proc` does not show them.
#[must_use]
pub fn anonymous(text: &str) -> String {
    let process = LocalProcesses::new().process();
    let machine = process.machine.unwrap_or_else(|| "no machine id".to_owned());
    text.replace(&process.boot.unwrap(), BOOT)
        .replace(&machine, "00000000000000000000000000000000")
        .replace(&process.pid_namespace.unwrap(), "pid:[1]")
        .replace(&process.time_namespace.unwrap(), "time:[1]")
}

async fn connect(backend: Arc<dyn Backend>, node: &str) -> Coordinator {
    builder(backend, node).connect().await.unwrap()
}

fn builder(backend: Arc<dyn Backend>, node: &str) -> CoordinatorBuilder {
    Coordinator::builder(backend).namespace(NAMESPACE).node(node).ttl(TTL)
}

/// Opens a session that reads the store and ends other sessions.
async fn administrator(backend: &dyn Backend) -> Arc<dyn Session> {
    administrator_of(backend, NAMESPACE).await
}

async fn administrator_of(backend: &dyn Backend, namespace: &str) -> Arc<dyn Session> {
    let name = |text| Name::parse(text).unwrap();
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(name(namespace), name("administrator"), runtime);
    backend.open_session(request.with_ttl(TTL)).await.unwrap()
}

/// Waits until `condition` is true, at most for [`LONG`].
async fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    assert!(tokio::time::timeout(LONG, wait).await.is_ok(), "not within {LONG:?}: {what}");
}
