//! The backend: its capabilities, and opening stores, databases and sessions.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Arc, LazyLock, Mutex, Weak};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::backend::{CheckedSession, SessionContext, check_ttl, lock};
use ha_core::log;
use ha_core::spi::{Backend, Capabilities, Scope, Session, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind, Ttl};
use rusqlite::{Connection, OpenFlags};

use crate::commit;
use crate::config::{Durability, LocalConfig};
use crate::error::{Failure, OPEN};
use crate::files::access;
use crate::files::mounts::keep_in_place;
use crate::files::{beside, canonical, folder_of, refused};
use crate::keys::{self, SessionNumber};
use crate::liveness;
use crate::liveness::deadline::{self, DeadlineFile};
use crate::queue::Refusal;
use crate::reader;
use crate::rollback::{Inodes, Mark};
use crate::session::{Lease, LocalSession};
use crate::shared::{FORKED, Shared, Store};
use crate::sqlite::checkpoint::{Checkpointer, Mode};
use crate::sqlite::schema::{self, Contents, Predecessor, State};
use crate::sqlite::{self, Checkpoints};
use crate::txn::WriteTxn;

const OPEN_SESSION: &str = "open a session";

/// How long the writer waits for a program that writes without passing the gate. It then checks
/// whether any job is still queued.
const BUSY_WAIT: Duration = Duration::from_millis(50);

/// A store in a file, for the processes of one host.
///
/// All backends of one process that name the same file share two connections: one for writing and
/// one for reading. With SQLite before 3.51.3, a third one protects checkpoints.
#[derive(Clone, Debug)]
pub struct LocalBackend {
    config: LocalConfig,
}

impl LocalBackend {
    /// Creates the backend for the store that `config` names. Does not open the file.
    #[must_use]
    pub fn new(config: LocalConfig) -> Self {
        Self { config }
    }

    /// The other process that is in the middle of a transaction of this store, if there is one.
    /// While it is *stopped* there, no process can commit. Zero means a process in another pid
    /// namespace.
    ///
    /// # Errors
    /// `Denied`, `InvalidInput` or `Unavailable` if the store cannot be opened.
    pub fn writer(&self) -> Result<Option<u32>, Error> {
        let store = open_store(&self.config)?;
        Ok(store.shared.gate.occupant().map(|process| u32::try_from(process).unwrap_or(0)))
    }
}

#[async_trait]
impl Backend for LocalBackend {
    fn capabilities(&self) -> &Capabilities {
        capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(capabilities(), request.ttl)?;
        let store = open_store(&self.config)?;
        let session = match request.ttl {
            Some(ttl) => open_session(store, &self.config.path, request, ttl).await?,
            None => open_observer(store, request).await?,
        };
        Ok(Arc::new(CheckedSession::new(Arc::new(session))))
    }
}

/// Opens a session. Its deadline counts from this call, before any waiting.
async fn open_session(
    store: Arc<Store>,
    path: &Path,
    request: SessionRequest,
    ttl: Duration,
) -> Result<LocalSession, Error> {
    let path = std::path::absolute(path).map_err(|error| refused(path, &error))?.into();
    let shared = Arc::clone(&store.shared);
    let deadline = shared.clock.now() + ttl;
    let nanos = i64::try_from(ttl.as_nanos()).unwrap_or(i64::MAX);
    let node = request.node.clone();
    let for_job = Arc::clone(&shared);
    let process = keys::text_of(&shared.process_text, request.on_behalf_of.as_ref());
    let opening = move |transaction: &mut WriteTxn<'_>| {
        let number = transaction.next_number();
        // The file comes first: without it other processes cannot see that the session lives.
        let boot = transaction.boot()?;
        let file = DeadlineFile::create(&for_job.folder, boot, number, deadline, ttl).map_err(|error| {
            Error::new(ErrorKind::Unavailable, OPEN_SESSION).on(for_job.folder.display()).because(
                format_args!(
                    "{error}; this user must be able to create files there, and the disk must have room"
                ),
            )
        })?;
        transaction.open_session(&node, nanos, &process)?;
        Ok((number, Arc::new(file)))
    };
    let for_close = Arc::clone(&shared);
    let on_abandoned = move |(number, _file): (SessionNumber, Arc<DeadlineFile>)| {
        drop(for_close.writes.submit(
            "close an abandoned session",
            move |transaction| transaction.end_session(number),
            None,
        ));
    };
    let answer = shared.writes.submit(OPEN_SESSION, opening, Some(Arc::new(on_abandoned)))?;
    let (number, file) = answer
        .within(&*request.runtime, shared.config.timeout, || shared.explain_waiting(OPEN_SESSION))
        .await?;
    let context = SessionContext::new(number.id()?, Some(ttl), request.runtime);
    Ok(LocalSession::new(
        store,
        capabilities(),
        context,
        request.namespace,
        Some(Lease { number, file, path }),
    ))
}

/// Opens an observer. The store keeps no record of it.
async fn open_observer(store: Arc<Store>, request: SessionRequest) -> Result<LocalSession, Error> {
    let shared = Arc::clone(&store.shared);
    // The empty job shows whether the store can be used.
    let answer = shared.writes.submit(OPEN_SESSION, |_| Ok(()), None)?;
    answer.within(&*request.runtime, shared.config.timeout, || shared.explain_waiting(OPEN_SESSION)).await?;
    let random = (request.runtime.random(), request.runtime.random());
    let id = SessionId::parse(&format!("o{:016x}{:016x}", random.0, random.1))?;
    let context = SessionContext::new(id, None, request.runtime);
    Ok(LocalSession::new(store, capabilities(), context, request.namespace, None))
}

/// What every local store can do.
fn capabilities() -> &'static Capabilities {
    static CAPABILITIES: LazyLock<Capabilities> = LazyLock::new(|| {
        let mut capabilities = Capabilities::new("local", Scope::Processes);
        capabilities.lists_collections = true;
        capabilities.has_clock = true;
        // Gain: 1.14 times the rate of an uncontended lock (`mutex_uncontended`, release build).
        capabilities.commits_inline = true;
        capabilities.ttl_min = Ttl::MIN;
        capabilities.ttl_max = Ttl::MAX;
        capabilities.expiry_slack = Duration::from_millis(250);
        capabilities.operations_max = 1_000;
        capabilities
    });
    &CAPABILITIES
}

/// Identifies a store by its folder's inode and its name. Paths would not do: a folder that is
/// mounted twice has two, and a process's locks do not exclude the process itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct StoreId {
    device: u64,
    folder: u64,
    name: OsString,
}

impl StoreId {
    /// The id of the file at `path`, which need not exist yet.
    fn of(path: &Path) -> Result<Self, Error> {
        let folder = fs::metadata(folder_of(path)).map_err(|error| refused(path, &error))?;
        let name = path.file_name().unwrap_or_default().to_owned();
        Ok(Self { device: folder.dev(), folder: folder.ino(), name })
    }
}

/// A store that this process has used. Its threads keep `shared` alive until they have closed the
/// database.
#[derive(Debug)]
struct KnownStore {
    store: Weak<Store>,
    shared: Weak<Shared>,
}

/// The store that `config` names. All sessions of this process share it.
fn open_store(config: &LocalConfig) -> Result<Arc<Store>, Error> {
    static STORES: Mutex<BTreeMap<StoreId, KnownStore>> = Mutex::new(BTreeMap::new());
    let path = canonical(&config.path)?;
    let store_id = StoreId::of(&path)?;
    let mut stores = lock(&STORES);
    stores.retain(|_, known| known.shared.strong_count() > 0);
    if stores.get(&store_id).and_then(|known| known.shared.upgrade()).is_some_and(|it| it.is_inherited()) {
        return Err(Error::new(ErrorKind::Unsupported, OPEN).on(path.display()).because(FORKED));
    }
    if let Some(store) = stores.get(&store_id).and_then(|known| known.store.upgrade()) {
        if store.shared.is_moved() {
            store.shared.end_moved();
        }
        if !store.shared.is_over() {
            return Ok(store);
        }
    }
    let store = Arc::new(start_threads(LocalConfig { path, ..config.clone() })?);
    let known = KnownStore { store: Arc::downgrade(&store), shared: Arc::downgrade(&store.shared) };
    stores.insert(store_id, known);
    Ok(store)
}

fn start_threads(config: LocalConfig) -> Result<Store, Error> {
    let shared = Arc::new(Shared::prepare(config)?);
    let spawn = |name: &str, run: fn(&Arc<Shared>)| {
        let shared = Arc::clone(&shared);
        let thread = std::thread::Builder::new().name(name.into()).spawn(move || run(&shared));
        thread.map(drop).map_err(|error| {
            Error::new(ErrorKind::Unavailable, OPEN)
                .because(format_args!("cannot start a thread: {error}; check the limits"))
        })
    };
    let store = Store { shared: Arc::clone(&shared) };
    spawn("ha-local-write", write)?;
    spawn("ha-local-read", reader::serve)?;
    Ok(store)
}

/// Runs the writer thread, which opens the database first.
fn write(shared: &Arc<Shared>) {
    match open_database(shared) {
        Ok((connection, checkpointer)) => commit::serve(shared, connection, Checkpoints::new(checkpointer)),
        Err(error) => shared.end(&Refusal::of(&error)),
    }
}

/// Opens the database inside the gate, so that no other process opens it at the same time.
fn open_database(shared: &Shared) -> Result<(Connection, Checkpointer), Error> {
    let path = &shared.config.path;
    let fail = |error: rusqlite::Error| Failure::Database(error).into_error(OPEN, path);
    let _inside = shared.gate.enter().map_err(|error| {
        Error::new(ErrorKind::Unavailable, OPEN)
            .on(path.display())
            .because(format_args!("its folder does not support locks: {error}; choose a local disk"))
    })?;
    refuse_read_only(path)?;
    let before = Inodes::at(path).map_err(|error| unreadable(shared, &error))?;
    // A file may have been planted since the first check.
    access::refuse_planted(path)?;
    let mark = Mark::read(&shared.folder).map_err(|error| unreadable(shared, &error))?;
    refuse_torn(path, mark, before)?;
    create_files(path, before).map_err(|error| unreadable(shared, &error))?;
    let mut connection = sqlite::open(path, OpenFlags::SQLITE_OPEN_CREATE).map_err(fail)?;
    connection.busy_timeout(shared.config.timeout).map_err(fail)?;
    let found = schema::inspect(&connection, shared.boot_text())
        .map_err(|failure| failure.into_error(OPEN, path).on(path.display()))?;
    // Before `remember`, which proves that both connections have the same file.
    let checkpointer = Checkpointer::new(|| sqlite::open(path, OpenFlags::empty())).map_err(fail)?;
    prepare(shared, &mut connection, &checkpointer, found, mark, before)
        .map_err(|failure| failure.into_error(OPEN, path))?;
    connection.busy_timeout(BUSY_WAIT).map_err(fail)?;
    copy_access(shared);
    remember(shared, &connection, mark, before).map_err(|failure| failure.into_error(OPEN, path))?;
    Ok((connection, checkpointer))
}

/// Refuses a file that this user cannot write. SQLite would create read-only files beside it.
fn refuse_read_only(path: &Path) -> Result<(), Error> {
    match rustix::fs::access(path, rustix::fs::Access::WRITE_OK) {
        Ok(()) | Err(rustix::io::Errno::NOENT) => Ok(()),
        Err(error) => Err(Error::new(ErrorKind::Denied, OPEN)
            .on(path.display())
            .because(format_args!("{error}; change its owner or its mode, so that this user can write it"))),
    }
}

/// Creates the files before SQLite does. The database comes first: without it the rest seems to
/// belong to another store.
///
/// SQLite writes the index of its log through mapped memory. If a copy-on-write file system has no
/// room for that, the kernel ends the process (SIGBUS).
fn create_files(path: &Path, before: Inodes) -> std::io::Result<()> {
    let create = |path: &Path| access::options().write(true).create_new(true).open(path);
    if before.database == 0 {
        access::keep_readers_out(&create(path)?)?;
    }
    if !before.has_index() {
        let index = create(&beside(path, "-shm"))?;
        keep_in_place(&index);
        access::copy_access(&index, path);
    }
    Ok(())
}

/// Gives the files beside the database to the users who may write the database.
fn copy_access(shared: &Shared) {
    let path = &shared.config.path;
    if access::has_readers(path) {
        log::warn!(
            store = %path.display(),
            "users who may not write the local store can read it, and can block all commits by a lock; \
             use `chmod` on it and on its -wal and -shm"
        );
    }
    shared.gate.copy_access(path);
    shared.notifier.copy_access(path);
    for other in [&shared.folder, &shared.folder.join("mark")] {
        if let Ok(file) = access::options().read(true).open(other) {
            access::copy_access(&file, path);
        }
    }
}

/// Makes the file a store of this boot. The changes are forced to the disk, because later revisions
/// count on from them.
fn prepare(
    shared: &Shared,
    connection: &mut Connection,
    checkpointer: &Checkpointer,
    found: Contents,
    mark: Mark,
    before: Inodes,
) -> Result<(), Failure> {
    let mode: String = connection.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
    if mode != "wal" {
        return Err(Error::new(ErrorKind::Unsupported, OPEN)
            .because("its file system has no shared memory for the log of SQLite; choose a local disk")
            .into());
    }
    // Every checkpoint has to go through the checkpointer.
    connection.execute_batch("PRAGMA wal_autocheckpoint = 0; PRAGMA synchronous = FULL")?;
    let is_same = match found {
        Contents::Current => mark.is_of(before),
        Contents::OtherBoot => mark.is_of(before) && liveness::is_any_alive(shared, connection)?,
        Contents::Nothing => false,
    };
    let predecessor = if is_same { Predecessor::default() } else { predecessor(shared, mark)? };
    match found {
        Contents::Nothing => schema::create(connection, shared.boot_text(), predecessor)?,
        Contents::OtherBoot if is_same => schema::join(connection)?,
        Contents::OtherBoot => schema::begin_boot(connection, shared.boot_text(), predecessor)?,
        Contents::Current if !is_same => schema::replace(connection, predecessor)?,
        // A write creates the log. The log has to exist, so that its loss is noticed.
        Contents::Current => connection.execute_batch("BEGIN IMMEDIATE; UPDATE store SET one = 1; COMMIT")?,
    }
    if !is_same {
        checkpointer.run(connection, Mode::Passive)?;
        File::open(folder_of(&shared.config.path))
            .and_then(|folder| folder.sync_all())
            .map_err(|error| unreadable(shared, &error))?;
    }
    if shared.config.durability != Durability::Full {
        connection.execute_batch("PRAGMA synchronous = NORMAL")?;
    }
    Ok(())
}

/// Refuses a database beside the log of another one. SQLite would take that log for its own.
fn refuse_torn(path: &Path, mark: Mark, found: Inodes) -> Result<(), Error> {
    if !mark.is_torn_by(found) {
        return Ok(());
    }
    let reason = "the file was moved, deleted or replaced, and the -wal or -shm beside it belongs to the previous file; \
        do the same with these two";
    Err(Error::new(ErrorKind::Unavailable, OPEN).on(path.display()).because(reason))
}

/// Finds what the previous store at this path leaves: its sessions may still believe in their
/// grants. Removes the session files of earlier boots.
fn predecessor(shared: &Shared, mark: Mark) -> Result<Predecessor, Error> {
    let unreadable = |error| unreadable(shared, &error);
    // If this process dies before it is done, the next one must find files that the mark does not
    // know.
    Mark { revision: mark.revision, ..Mark::default() }.write(&shared.folder).map_err(unreadable)?;
    let latest = deadline::latest_deadline(&shared.folder, shared.boot, shared.clock).map_err(unreadable)?;
    Ok(Predecessor { hold_until: latest.unwrap_or_default(), revision: mark.revision })
}

/// Records which files are in use: in this process, and in the mark for a process that opens other
/// files at the same path.
fn remember(shared: &Shared, connection: &Connection, mark: Mark, before: Inodes) -> Result<(), Failure> {
    let path = &shared.config.path;
    let files = Inodes::at(path).map_err(|error| unreadable(shared, &error))?;
    let is_moved = before.database != 0 && before.database != files.database;
    if is_moved || !files.are_complete() {
        return Err(Error::new(ErrorKind::Unavailable, OPEN)
            .on(path.display())
            .because("it was moved while it was being opened; try again")
            .into());
    }
    if files != mark.files {
        let revision = State::load(connection)?.revision;
        Mark { files, revision }.write(&shared.folder).map_err(|error| unreadable(shared, &error))?;
    }
    shared.remember_files();
    Ok(())
}

/// The error for a failed access to the files beside the database.
fn unreadable(shared: &Shared, error: &std::io::Error) -> Error {
    let advice = if access::is_link(error) {
        access::LINK
    } else {
        "this user must be able to create and delete files there"
    };
    Error::new(ErrorKind::Denied, OPEN).on(shared.folder.display()).because(format_args!("{error}; {advice}"))
}

#[cfg(test)]
mod tests {
    use super::StoreId;
    use ha_conformance::servers::Folder;

    #[test]
    fn a_store_is_the_same_by_each_path_to_its_folder() {
        let folder = Folder::new("spot");
        let (one, two) = (folder.path().join("one"), folder.path().join("two"));
        std::fs::create_dir(&one).unwrap();
        std::os::unix::fs::symlink(&one, &two).unwrap();
        let store_id = |path: std::path::PathBuf| StoreId::of(&path).unwrap();
        assert_eq!(store_id(one.join("ha.db")), store_id(two.join("ha.db")));
        assert!(store_id(one.join("ha.db")) != store_id(one.join("other.db")));
        assert!(store_id(one.join("ha.db")) != store_id(folder.path().join("ha.db")));
    }
}
