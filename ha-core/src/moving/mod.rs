//! Moves a namespace to another store, and exports and imports it.
//!
//! A move carries everything that outlives a session: items, jobs, shared values, the names of
//! partitions, limits, drains and pauses. It needs two backends that can list their collections.
//! [`docs/operating/moving.md`](crate::manual) has the procedure, and the format of an export.

// | file | its job |
// |---|---|
// | `protocol` | the order of the steps of a move, and why it is safe |
// | `call_off` | the same for a call-off and for reopening |
// | `export`, `import` | the two halves of a move, which also make and restore backups |
// | `live`, `spill` | back up work-sets without a snapshot; keep their items meanwhile |
// | `checks`, `room` | what can refuse a move; how much fits into the target |
// | `source`, `target` | the steps on each store |
// | `ledger` | the entries in which both stores record a move |
// | `sessions` | waits for the sessions of a closed namespace |
// | `rules` | what a copy does with each collection, from the recipes' declarations |
// | `pages`, `scan` | read one collection; read all of them |
// | `read`, `write` | turn the entries of one store into portable ones, and store those in another |
// | `census` | counts and compares entries |
// | `file` | the format of an export |
// | `run`, `link` | one command with its retries; one session with its renewals |

mod call_off;
mod census;
mod checks;
mod export;
mod file;
#[cfg(test)]
mod fuzz_test;
mod import;
mod ledger;
mod link;
mod live;
mod pages;
mod protocol;
mod read;
mod room;
mod rules;
mod run;
mod scan;
mod sessions;
mod source;
mod spill;
mod target;
#[cfg(test)]
mod tests;
mod write;

use std::fmt;
use std::fs::File;
use std::io::{self, BufRead, Seek, Write};
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;

pub use import::{ExportInfo, ImportOptions, check_export};
#[doc(hidden)]
pub use rules::is_known;

use crate::error::Error;
use crate::names::Name;
use crate::runtime::Runtime;
use crate::spi::Backend;
use crate::token::{Token, Ttl};
use crate::url::StoreUrl;
use crate::visible::first_few;
use run::Run;

/// Moves, exports and imports one namespace.
///
/// ```
/// # use ha_core as ha;
/// use std::sync::Arc;
/// use std::time::Duration;
/// use ha::moving::{Endpoint, Mover};
/// use ha::{Coordinator, memory::MemoryBackend};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// let (old, new) = (Arc::new(MemoryBackend::new()), Arc::new(MemoryBackend::new()));
/// let node = Coordinator::builder(old.clone()).namespace("shop").connect().await?;
/// node.work_set::<u32>("orders")?.add("order-17", &17).await?;
/// node.shutdown(Duration::from_secs(5)).await?;
///
/// let mover = Mover::new("shop")?.on_progress(|step| println!("{step}"));
/// mover.move_namespace(&Endpoint::new(old.clone()), &Endpoint::new(new.clone())).await?;
///
/// let node = Coordinator::builder(new).namespace("shop").connect().await?;
/// assert!(node.work_set::<u32>("orders")?.get("order-17").await?.is_some());
/// assert!(Coordinator::builder(old).namespace("shop").connect().await.is_err());
/// # Ok(())
/// # }
/// ```
///
/// # Cancel safety
/// Each method can be dropped, or its process killed, at any step. The same call then continues.
#[derive(Clone)]
#[must_use = "a mover does nothing by itself"]
pub struct Mover {
    namespace: Name,
    ttl: Duration,
    connect_timeout: Duration,
    runtime: Option<Arc<dyn Runtime>>,
    on_progress: Arc<dyn Fn(&Progress) + Send + Sync>,
    open_spill: Option<Arc<dyn Fn() -> io::Result<File> + Send + Sync>>,
    earlier: Option<ExportInfo>,
    discards: bool,
}

/// The source or the target of a move.
#[derive(Clone, Debug)]
pub struct Endpoint {
    backend: Arc<dyn Backend>,
    name: String,
    /// The same for the error of a login, which may have failed because a password stands for the user.
    name_before_login: String,
}

/// The step that a move is at. It displays as a line for an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Progress {
    /// It reads the source or the file, and has changed nothing yet.
    Checking {
        /// How many entries it has read.
        entries: u64,
    },
    /// The source refuses new processes. Start those with the new URL, and stop the others.
    Retired,
    /// The source refuses new processes. Stop the others, and start none before the import.
    RetiredForExport,
    /// It waits until these nodes have stopped.
    WaitingForNodes {
        /// Their names, in order. A session that shows no name appears with its id.
        nodes: Vec<String>,
    },
    /// It waits for processes that the source cannot show, such as those that a rollback has lost.
    WaitingForHold {
        /// How long that takes.
        remaining: Duration,
    },
    /// It deletes an earlier copy from the target.
    Clearing,
    /// It writes the target or the file.
    Copying {
        /// How many entries it has written.
        entries: u64,
        /// About how many there are; 0 if that is unknown.
        total: u64,
    },
    /// It reads the copy, and compares it with the original.
    Verifying,
    /// A step has failed, and is tried again.
    Retrying {
        /// The text of the error.
        cause: String,
    },
    /// The command goes on, but cannot guarantee something by itself. Show this to the operator.
    Caution {
        /// The risk, and what to do about it.
        text: String,
    },
}

/// What a command has copied, or would copy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Summary {
    /// The number of entries.
    pub entries: u64,
    /// How many of them are the items of work-sets.
    pub items: u64,
    /// The size of their names and values.
    pub bytes: u64,
    /// The source has issued no larger token, and the target issues only larger ones. It is `None`
    /// while the source can issue more.
    pub last_token: Option<Token>,
    /// In a dry run, the nodes that a move would wait for.
    pub nodes: Vec<String>,
    /// Whether an earlier command had finished the copy. The other fields then have its figures.
    pub was_done: bool,
    /// In the dry run of a new move, about how many milliseconds pass from the end of the last node of the
    /// source until the target opens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause_ms: Option<u64>,
}

impl Endpoint {
    /// The store of `backend`.
    #[must_use]
    pub fn new(backend: Arc<dyn Backend>) -> Self {
        let name = backend.capabilities().backend.to_owned();
        Self { backend, name_before_login: name.clone(), name }
    }

    /// Sets the name by which messages refer to the store, such as its URL. The other store keeps it,
    /// so it must not contain a secret. Default: the name of the backend.
    #[must_use]
    pub fn named(self, name: impl Into<String>) -> Self {
        let name = name.into();
        Self { name_before_login: name.clone(), name, ..self }
    }

    /// [Names](Self::named) the store by its URL. That name shows the user, and the options that say where
    /// the data is. It hides the password and the values of other options.
    #[must_use]
    pub fn at(self, url: &StoreUrl) -> Self {
        Self { name: url.location(), name_before_login: url.to_string(), ..self }
    }
}

impl Mover {
    /// Returns a mover for `namespace`, which has the same name in both stores.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn new(namespace: &str) -> Result<Self, Error> {
        Ok(Self {
            namespace: Name::parse_user("namespace", namespace)?,
            ttl: Ttl::DEFAULT.as_duration(),
            connect_timeout: Duration::from_secs(10),
            runtime: None,
            on_progress: Arc::new(|_| {}),
            open_spill: None,
            earlier: None,
            discards: false,
        })
    }

    /// Sets the ttl of the mover's own sessions. Use the longest ttl of the service: if a backend has
    /// no [`MoveHooks`](crate::spi::MoveHooks), this is how long a move waits for late nodes.
    /// Default: 10 s.
    pub fn ttl(self, ttl: Duration) -> Self {
        Self { ttl, ..self }
    }

    /// Sets how long a command waits for a store before it has changed anything. After that it
    /// retries without a limit, and reports each failure as [`Progress::Retrying`]. Default: 10 s.
    pub fn connect_timeout(self, connect_timeout: Duration) -> Self {
        Self { connect_timeout, ..self }
    }

    /// Runs the sessions on `runtime` instead of a thread of their own.
    pub fn runtime(self, runtime: Arc<dyn Runtime>) -> Self {
        Self { runtime: Some(runtime), ..self }
    }

    /// Calls `report` at each step, in the task of the caller. A step is reported again while it lasts.
    pub fn on_progress(self, report: impl Fn(&Progress) + Send + Sync + 'static) -> Self {
        Self { on_progress: Arc::new(report), ..self }
    }

    /// Lets an [`export`](Self::export) without a snapshot keep the items of work-sets in a file while it
    /// reads them. `open` returns an empty temporary file. By default they stay in memory.
    pub fn spill_to(self, open: impl Fn() -> io::Result<File> + Send + Sync + 'static) -> Self {
        Self { open_spill: Some(Arc::new(open)), ..self }
    }

    /// Says that an export is to replace the file that `earlier` describes. The export then fails
    /// with `InUse` if that file is of another namespace, or if this one was emptied since. A move
    /// or a restore keeps a namespace the same.
    pub fn replacing(self, earlier: ExportInfo) -> Self {
        Self { earlier: Some(earlier), ..self }
    }

    /// Lets a call-off end a [replacement](ImportOptions::replace) that has begun to delete. The namespace
    /// then has neither its former data nor that of the file.
    pub fn discarding_data(self) -> Self {
        Self { discards: true, ..self }
    }

    /// Moves the namespace from `source` to `target`, or continues that move.
    ///
    /// It closes the target, retires the source, and waits until the nodes of the source have stopped.
    /// It then copies, verifies, and opens the target. Nodes that connect to the target meanwhile wait
    /// for that. The source keeps its data.
    ///
    /// # Guarantees
    /// * The two stores never both grant, and each token of the target is larger than all tokens of
    ///   the source.
    /// * A target that loses its data during the call is closed again.
    /// * A target that an earlier move of the same data has retired is replaced. Any other target must
    ///   be unused.
    ///
    /// # Errors
    /// Before anything has changed, one error lists all obstacles. Its kind is that of the first:
    /// * `InUse` if the target is in use or is the source, or if the source has data that cannot move;
    /// * `TooLarge` if the namespace does not fit;
    /// * `InvalidInput` if the source has no such namespace;
    /// * `Incompatible` if it has entries that this release does not know;
    /// * `Unsupported`, `Denied` or `Unavailable`.
    ///
    /// Later, `InUse` if another command has called the move off, or has taken it over, and `TooLarge` if
    /// the target comes close to its limit. After that or an error of a store, both namespaces stay closed
    /// until the move is continued or called off.
    pub async fn move_namespace(&self, source: &Endpoint, target: &Endpoint) -> Result<Summary, Error> {
        let run = Run::begin(self)?;
        run.retry(|| protocol::move_namespace(&run, source, target)).await
    }

    /// Makes the checks of [`move_namespace`](Self::move_namespace), and estimates the pause. It
    /// opens a session in each store, and times one commit on the target, which it then undoes.
    ///
    /// # Errors
    /// Those that a move would have before it changes anything.
    pub async fn dry_run(&self, source: &Endpoint, target: &Endpoint) -> Result<Summary, Error> {
        let run = Run::begin(self)?;
        run.retry(|| protocol::dry_run(&run, source, target)).await
    }

    /// Calls off an unfinished move, or an unfinished import of a retired source. It reopens the
    /// source, and deletes the partial copy. Returns false if no move was begun.
    ///
    /// # Guarantees
    /// Either the move or its call-off succeeds, never both. The target stays closed, so that nodes
    /// with its URL cannot run beside those of the source.
    ///
    /// A move is called off even if its target is full or unreachable. [`Progress::Caution`] then says so,
    /// and a later call deletes the partial copy.
    ///
    /// # Errors
    /// `InUse` if the move is complete, and `InvalidInput` if `target` does not know it.
    pub async fn call_off(&self, source: &Endpoint, target: &Endpoint) -> Result<bool, Error> {
        let run = Run::begin(self)?;
        run.retry(|| call_off::call_off(&run, source, target)).await
    }

    /// Opens a namespace that a move has closed, without asking the other store. A source has its data
    /// again, and the target of an unfinished move loses the partial copy. Returns false if it was open.
    ///
    /// Use it only if the other store is gone for good. Otherwise both can grant.
    ///
    /// # Errors
    /// `InvalidInput` for a source whose target may have issued tokens; use
    /// [`reopen_above`](Self::reopen_above). `InUse` for a replacement that has begun to delete; see
    /// [`discarding_data`](Self::discarding_data). Those of the store.
    pub async fn reopen(&self, store: &Endpoint) -> Result<bool, Error> {
        let run = Run::begin(self)?;
        run.retry(|| call_off::reopen(&run, store, None)).await
    }

    /// Like [`reopen`](Self::reopen), and the tokens continue above `token_base`. That must be above all
    /// tokens of the other store. The work that was done there is not known here, and runs again.
    ///
    /// # Errors
    /// `InvalidInput` if `token_base` is certainly too small. Those of the store.
    pub async fn reopen_above(&self, store: &Endpoint, token_base: u64) -> Result<bool, Error> {
        let run = Run::begin(self)?;
        run.retry(|| call_off::reopen(&run, store, Some(token_base))).await
    }

    /// Writes a backup of the namespace to `file`, while its nodes keep working. Writing blocks the task of
    /// the caller.
    ///
    /// # Guarantees
    /// The file shows one state of the namespace if the store has
    /// [snapshots](crate::spi::MoveHooks::snapshot). Redis and ZooKeeper have none. There, other
    /// transactions can be torn, but:
    /// * nothing is missing that existed throughout the call;
    /// * no item that was done before the call runs again, and the items of each key keep their order;
    /// * an item is done in the file only if the items that its completion has added are in the file, and the
    ///   earlier items of its key have ended. An item that was removed during the call can be missing;
    /// * no open item is in the file beside items that its completion has led to. If items expire during the
    ///   call, that needs a session with the right to write;
    /// * the file also has what its handler has added or stored, unless [`Progress::Caution`] says otherwise.
    ///
    /// After a failure, the file lacks its end, and no import accepts it.
    ///
    /// # Errors
    /// `InvalidInput` if `file` cannot be written, and those of the store.
    pub async fn export(&self, source: &Endpoint, file: impl Write + Send) -> Result<Summary, Error> {
        let run = Run::begin(self)?;
        run.finish(export::of_open(&run, source, file).await).await
    }

    /// Retires the source as a move does, and then writes the namespace to `file`. Import that file
    /// into one store only.
    ///
    /// # Errors
    /// `InUse` if a move has retired the source, and `InvalidInput` if `file` cannot be written.
    pub async fn retire_and_export(
        &self,
        source: &Endpoint,
        file: impl Write + Send,
    ) -> Result<Summary, Error> {
        let run = Run::begin(self)?;
        let id = run.retry(|| export::retire(&run, source)).await?;
        run.finish(export::of_retired(&run, source, id, file).await).await
    }

    /// Stores the namespace of `file` in an unused `target`, or continues that import. Reading blocks
    /// the task of the caller.
    ///
    /// If the source was not retired, it may have issued further tokens. `token_base` is then needed,
    /// and must be above all of them. Stop the nodes of that source first.
    ///
    /// # Guarantees
    /// It checks the whole file before it changes anything.
    ///
    /// # Errors
    /// `Corrupt` for a damaged or truncated file, `InvalidInput` for another namespace or a missing
    /// `token_base`, and those of [`move_namespace`](Self::move_namespace). `InUse` if the target has got
    /// this backup before, and has changed since.
    pub async fn import(
        &self,
        file: impl BufRead + Seek + Send,
        target: &Endpoint,
        token_base: Option<u64>,
    ) -> Result<Summary, Error> {
        self.import_with(file, target, &ImportOptions { token_base, ..ImportOptions::default() }).await
    }

    /// Like [`import`](Self::import), but it can also change the name of the namespace, or replace one.
    ///
    /// # Errors
    /// As [`import`](Self::import).
    pub async fn import_with(
        &self,
        file: impl BufRead + Seek + Send,
        target: &Endpoint,
        options: &ImportOptions,
    ) -> Result<Summary, Error> {
        let run = Run::begin(self)?;
        let import = import::Import::check(&run, file, options, target)?;
        run.retry(|| import.store(&run, target)).await
    }
}

impl fmt::Debug for Mover {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mover").field("namespace", &self.namespace).finish_non_exhaustive()
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Checking { entries } => write!(f, "checked {entries} entries"),
            Self::Retired => {
                f.write_str("the source is retired; stop its nodes, and start them with the new url")
            }
            Self::RetiredForExport => {
                f.write_str("the source is retired; stop its nodes, and start them only after the import")
            }
            Self::WaitingForNodes { nodes } => write!(f, "waiting for the nodes {}", first_few(nodes)),
            Self::WaitingForHold { remaining } => {
                write!(f, "waiting {} s for nodes that the store may not show", remaining.as_secs() + 1)
            }
            Self::Clearing => f.write_str("deleting an earlier copy from the target"),
            Self::Copying { entries, total: 0 } => write!(f, "copied {entries} entries"),
            Self::Copying { entries, total } => {
                write!(f, "copied {entries} of {} entries", total.max(entries))
            }
            Self::Verifying => f.write_str("verifying the copy"),
            Self::Retrying { cause } => write!(f, "trying again: {cause}"),
            Self::Caution { text } => f.write_str(text),
        }
    }
}
