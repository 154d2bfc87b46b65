//! The one thread of this process that writes: it does together what came together.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ha_core::{Error, ErrorKind};
use rusqlite::{Connection, OpenFlags};

use crate::access;
use crate::checkpoint::Checkpoints;
use crate::config::Durability;
use crate::connection;
use crate::error::{Failure, is_busy};
use crate::filesystem::keep_in_place;
use crate::life;
use crate::mark::{Inodes, Mark};
use crate::peers;
use crate::queue::{Job, Refusal};
use crate::schema::{self, Found, Legacy, State};
use crate::site::{Shared, beside, folder_of};
use crate::step::{Company, Effects, Step};

const OPEN: &str = "open the local store";
const COMMIT: &str = "commit";

/// The most steps of one batch: an answer should not wait for many others.
const BATCH_MAX: usize = 128;

/// How long to wait for programs that write without passing the gate, before looking whether anybody still wants to write.
const BUSY_WAIT: Duration = Duration::from_millis(50);

/// Serves the queue until nobody can fill it any more.
pub(crate) fn serve(shared: &Arc<Shared>) {
    let opened = open(shared);
    let mut connection = match opened {
        Ok(connection) => connection,
        Err(error) => return shared.end(&Refusal::of(&error)),
    };
    shared.inbox.want();
    let (mut checkpoints, mut company) = (Checkpoints::new(), Company::default());
    while shared.queue.wait() {
        let inside = match shared.gate.enter() {
            Ok(inside) => inside,
            // The kernel has no memory for a lock. Nothing is done, and nobody's session ends for it.
            Err(error) => {
                let reason = format_args!("no lock for it: {error}; look at the memory of this machine");
                let error = Error::new(ErrorKind::Unavailable, COMMIT).because(reason);
                refuse(shared.queue.take(BATCH_MAX), &error).publish(shared);
                continue;
            }
        };
        // While we waited somebody may have opened what is there now.
        if shared.is_moved() {
            return shared.end_moved();
        }
        let done = batch(shared, &mut connection, &mut company);
        drop(inside);
        done.publish(shared);
        checkpoints.after_batch(&shared.config.path, &shared.gate, &connection);
    }
    if shared.is_over() {
        return;
    }
    // The database alone is what people copy. Whatever cannot be moved now, because others are at work, they move.
    drop(connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(())));
}

/// What a batch came to, to be told once others can write again.
#[derive(Default)]
struct Done {
    jobs: Vec<(Box<dyn Job>, Option<Error>)>,
    effects: Effects,
}

impl Done {
    fn publish(self, shared: &Shared) {
        let Effects { audience, ended } = self.effects;
        shared.bells.ring(&audience);
        // Before the answers: a process may exit as soon as its session is closed.
        for number in ended {
            life::remove(&shared.folder, number);
        }
        for (job, failed) in self.jobs {
            job.answer(failed);
        }
        if audience.is_everyone || shared.hub.wants_any(&audience.topics) {
            shared.inbox.committed();
        }
    }
}

/// Does what waits, in one transaction; each step on its own if that fails.
fn batch(shared: &Shared, connection: &mut Connection, company: &mut Company) -> Done {
    let mut jobs = match begin(connection) {
        Ok(()) => shared.queue.take(BATCH_MAX),
        Err(error) if is_busy(&error) => return Done::default(),
        Err(error) => return refuse(shared.queue.take(BATCH_MAX), &failed(shared, error)),
    };
    match attempt(shared, connection, &mut jobs, company) {
        Ok(effects) => {
            let jobs = jobs.into_iter().map(|job| (job, None)).collect();
            return Done { jobs, effects };
        }
        Err(error) if jobs.len() == 1 => return refuse(jobs, &failed(shared, error)),
        Err(error) => tracing::debug!(%error, "a batch is rolled back, and its steps are done one by one"),
    }
    let mut all = Done::default();
    for job in jobs {
        let mut alone = vec![job];
        let done = begin(connection).and_then(|()| attempt(shared, connection, &mut alone, company));
        match done {
            Ok(Effects { audience, ended }) => {
                all.effects.audience.add(audience);
                all.effects.ended.extend(ended);
                all.jobs.extend(alone.into_iter().map(|job| (job, None)));
            }
            Err(error) => all.jobs.extend(refuse(alone, &failed(shared, error)).jobs),
        }
    }
    all
}

fn begin(connection: &Connection) -> rusqlite::Result<()> {
    connection.prepare_cached("BEGIN IMMEDIATE")?.execute([]).map(drop)
}

/// Runs the steps and commits, or leaves nothing of them.
fn attempt(
    shared: &Shared,
    connection: &Connection,
    jobs: &mut [Box<dyn Job>],
    company: &mut Company,
) -> rusqlite::Result<Effects> {
    let done = run(shared, connection, jobs, company);
    // SQLite has rolled back by itself after some errors.
    if done.is_err() && !connection.is_autocommit() {
        connection.execute_batch("ROLLBACK")?;
    }
    done
}

fn run(
    shared: &Shared,
    connection: &Connection,
    jobs: &mut [Box<dyn Job>],
    company: &mut Company,
) -> rusqlite::Result<Effects> {
    let mut step = Step::begin(connection, shared.clock)?;
    jobs.iter_mut().try_for_each(|job| job.run(&mut step))?;
    let done = step.end(company)?;
    connection.prepare_cached("COMMIT")?.execute([])?;
    Ok(done)
}

fn failed(shared: &Shared, error: rusqlite::Error) -> Error {
    Failure::Database(error).into_error(COMMIT, &shared.config.path)
}

fn refuse(jobs: Vec<Box<dyn Job>>, error: &Error) -> Done {
    let refusal = Refusal::of(error);
    let jobs = jobs.into_iter().map(|job| (job, Some(refusal.error(COMMIT)))).collect();
    Done { jobs, ..Done::default() }
}

/// Opens the database as the only one of this process group that does so now.
fn open(shared: &Shared) -> Result<Connection, Error> {
    let path = &shared.config.path;
    let fail = |error: rusqlite::Error| Failure::Database(error).into_error(OPEN, path);
    let _inside = shared.gate.enter().map_err(|error| {
        Error::new(ErrorKind::Unavailable, OPEN)
            .on(path.display())
            .because(format_args!("its folder takes no locks: {error}; choose a local disk"))
    })?;
    refuse_read_only(path)?;
    let before = Inodes::look(path).map_err(|error| unreadable(shared, &error))?;
    let mark = Mark::read(&shared.folder).map_err(|error| unreadable(shared, &error))?;
    refuse_torn(path, mark, before)?;
    create_files(path, before).map_err(|error| unreadable(shared, &error))?;
    let mut connection = connection::open(path, OpenFlags::SQLITE_OPEN_CREATE).map_err(fail)?;
    connection.busy_timeout(shared.config.timeout).map_err(fail)?;
    let found = schema::look(&connection, shared.boot_text())
        .map_err(|failure| failure.into_error(OPEN, path).on(path.display()))?;
    prepare(shared, &mut connection, found, mark, before)
        .map_err(|failure| failure.into_error(OPEN, path))?;
    connection.busy_timeout(BUSY_WAIT).map_err(fail)?;
    share(shared);
    remember(shared, &connection, mark, before).map_err(|failure| failure.into_error(OPEN, path))?;
    Ok(connection)
}

/// Refuses a file that this user cannot write, before SQLite makes files beside it that nobody can write either.
fn refuse_read_only(path: &Path) -> Result<(), Error> {
    match rustix::fs::access(path, rustix::fs::Access::WRITE_OK) {
        Ok(()) | Err(rustix::io::Errno::NOENT) => Ok(()),
        Err(error) => Err(Error::new(ErrorKind::Denied, OPEN)
            .on(path.display())
            .because(format_args!("{error}; change its owner or its mode, so that this user can write it"))),
    }
}

/// Creates what SQLite would create otherwise, the database first: without one the rest looks like that of another store.
///
/// SQLite writes to the index of its log through memory. Where a copy-on-write file system finds no room for that, the kernel ends the process (SIGBUS).
fn create_files(path: &Path, before: Inodes) -> std::io::Result<()> {
    let create = |path: &Path| access::options().write(true).create_new(true).open(path);
    if before.database == 0 {
        access::keep_readers_out(&create(path)?)?;
    }
    if !before.has_index() {
        let index = create(&beside(path, "-shm"))?;
        keep_in_place(&index);
        access::share(&index, path);
    }
    Ok(())
}

/// Gives what is beside the database to those who may write that.
fn share(shared: &Shared) {
    let path = &shared.config.path;
    if access::has_readers(path) {
        tracing::warn!(
            store = %path.display(),
            "users who may not write the local store can read it, and keep everybody from committing by a lock; use `chmod` on it and on its -wal and -shm"
        );
    }
    shared.gate.share(path);
    shared.bells.share(path);
    for other in [&shared.folder, &shared.folder.join("mark")] {
        if let Ok(file) = access::options().read(true).open(other) {
            access::share(&file, path);
        }
    }
}

/// Makes the file a store of this boot. What that changes survives a loss of power: revisions are counted on from it.
fn prepare(
    shared: &Shared,
    connection: &mut Connection,
    found: Found,
    mark: Mark,
    before: Inodes,
) -> Result<(), Failure> {
    let mode: String = connection.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
    if mode != "wal" {
        return Err(Error::new(ErrorKind::Unsupported, OPEN)
            .because("its file system has no shared memory for the log of SQLite; choose a local disk")
            .into());
    }
    connection.execute_batch("PRAGMA wal_autocheckpoint = 0; PRAGMA synchronous = FULL")?;
    let is_same = match found {
        Found::Current => mark.is_of(before),
        Found::OtherBoot => mark.is_of(before) && peers::is_any_alive(shared, connection)?,
        Found::Nothing => false,
    };
    let legacy = if is_same { Legacy::default() } else { legacy(shared, mark)? };
    match found {
        Found::Nothing => schema::create(connection, shared.boot_text(), legacy)?,
        Found::OtherBoot if is_same => schema::join(connection)?,
        Found::OtherBoot => schema::begin_boot(connection, shared.boot_text(), legacy)?,
        Found::Current if !is_same => schema::replace(connection, legacy)?,
        // The log has to be there, so that its loss is noticed.
        Found::Current => connection.execute_batch("BEGIN IMMEDIATE; UPDATE store SET one = 1; COMMIT")?,
    }
    if !is_same {
        connection.query_row("PRAGMA wal_checkpoint(PASSIVE)", [], |_| Ok(()))?;
        File::open(folder_of(&shared.config.path))
            .and_then(|folder| folder.sync_all())
            .map_err(|error| unreadable(shared, &error))?;
    }
    if shared.config.durability == Durability::Normal {
        connection.execute_batch("PRAGMA synchronous = NORMAL")?;
    }
    Ok(())
}

/// Refuses a database beside the log of another one: SQLite would take that for its own.
fn refuse_torn(path: &Path, mark: Mark, found: Inodes) -> Result<(), Error> {
    if !mark.is_torn_by(found) {
        return Ok(());
    }
    let reason = "the file was moved, deleted or replaced, and the -wal or -shm beside it belongs to the one before; \
        do the same with these two";
    Err(Error::new(ErrorKind::Unavailable, OPEN).on(path.display()).because(reason))
}

/// What the store that was at the path before leaves: its sessions may still believe in their grants. Files of sessions of earlier boots are removed.
fn legacy(shared: &Shared, mark: Mark) -> Result<Legacy, Error> {
    let unreadable = |error| unreadable(shared, &error);
    // Whoever dies on the way leaves files that the mark does not know.
    Mark { revision: mark.revision, ..Mark::default() }.write(&shared.folder).map_err(unreadable)?;
    let latest = life::latest_deadline(&shared.folder, shared.boot, shared.clock).map_err(unreadable)?;
    Ok(Legacy { hold_until: latest.unwrap_or_default(), revision: mark.revision })
}

/// Remembers which files are used, here and for whoever opens others at the same path.
fn remember(shared: &Shared, connection: &Connection, mark: Mark, before: Inodes) -> Result<(), Failure> {
    let path = &shared.config.path;
    let files = Inodes::look(path).map_err(|error| unreadable(shared, &error))?;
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

fn unreadable(shared: &Shared, error: &std::io::Error) -> Error {
    let advice = if access::is_link(error) {
        access::LINK
    } else {
        "this user must be able to create and delete files there"
    };
    Error::new(ErrorKind::Denied, OPEN).on(shared.folder.display()).because(format_args!("{error}; {advice}"))
}
