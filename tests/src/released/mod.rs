//! What processes of an earlier release left in a store, opened and used by today's code.
//!
//! Services are replaced one by one, and a store outlives all of them. So each backend keeps a dump
//! of a namespace in which every recipe is in use, as the earlier release wrote it, below
//! `tests/released/<commit>`. Its tests load that into a real file or server and call [`judge`]. A
//! change of a layout that loses something fails there.
//!
//! | file | what it is |
//! |---|---|
//! | `<backend>.…` | what was in the store, as text: SQL, or lines of [words](text) |
//! | `<backend>.entries` | the same as the earlier release showed it through the contract, [entry by entry](Stored) |
//!
//! # Making a dump
//!
//! [`Scene`] uses each recipe and keeps everything as it is. A test of each backend dumps what it has
//! made, and writes that down where `HA_DUMP_TO` names a folder:
//!
//! ```text
//! HA_DUMP_TO=/tmp/dumps cargo test --workspace --all-features --test '*_faults' -- released::a_namespace
//! ```
//!
//! It has to run on the code of the release, as `tests/released/README.md` says.

mod judge;
mod operations;
mod scene;
mod stored;
pub mod text;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::runtime::{LocalProcesses, Processes, TokioRuntime};
use ha_core::spi::{Backend, Name, Session, SessionRequest};

pub use judge::{judge, judge_without_sessions};
pub use scene::Scene;
pub use stored::Stored;

/// The namespace of all dumps.
pub const NAMESPACE: &str = "platform";

/// Of every session in a dump: none ends before the test ends it, on a machine however busy.
pub const TTL: Duration = Duration::from_secs(60);

/// How long anything may take that happens at all.
const LONG: Duration = Duration::from_secs(30);

/// The two files of a dump.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Dump {
    /// What was in the store.
    pub store: &'static str,
    /// What the release showed of it through the contract.
    pub entries: &'static str,
}

impl Dump {
    /// The dump with these texts.
    #[must_use]
    pub const fn new(store: &'static str, entries: &'static str) -> Self {
        Self { store, entries }
    }
}

/// Writes one file of a dump to the folder that `HA_DUMP_TO` names, if there is one.
///
/// # Panics
/// If it cannot be written.
pub fn write(file: &str, text: &str) {
    let Some(folder) = std::env::var_os("HA_DUMP_TO") else { return };
    let path = Path::new(&folder).join(file);
    if let Err(error) = std::fs::write(&path, text) {
        panic!("write {}: {error}", path.display());
    }
}

/// What a dump says in place of the boot of the machine that it was made on.
pub const BOOT: &str = "00000000-0000-0000-0000-000000000000";

/// `text` without what only this machine has: its ids, and the namespace that process ids belong
/// to.
///
/// # Panics
/// Where `/proc` does not show them.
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
    Coordinator::builder(backend).namespace(NAMESPACE).node(node).ttl(TTL).connect().await.unwrap()
}

/// A session that reads what is stored, and ends others.
async fn administrator(backend: &dyn Backend) -> Arc<dyn Session> {
    let name = |text| Name::parse(text).unwrap();
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(name(NAMESPACE), name("administrator"), runtime);
    backend.open_session(request.with_ttl(TTL)).await.unwrap()
}

/// Waits until `is_so`.
async fn until(what: &str, mut is_so: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !is_so().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    assert!(tokio::time::timeout(LONG, wait).await.is_ok(), "not within {LONG:?}: {what}");
}
