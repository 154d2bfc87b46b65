//! The writer thread, which commits the queued jobs of this process in batches.
//!
//! No reply can be lost between a process and its file. So the backend needs no
//! [`CommitProtocol`](ha_core::backend::CommitProtocol).

use ha_core::log;
use ha_core::{Error, ErrorKind};
use rusqlite::Error::SqliteFailure;
use rusqlite::{Connection, ffi};

use crate::config::Durability;
use crate::error::{Failure, is_busy};
use crate::liveness::deadline;
use crate::queue::{Job, Refusal};
use crate::shared::Shared;
use crate::sqlite::Checkpoints;
use crate::sqlite::schema::Predecessor;
use crate::txn::{Effects, WriteTxn};

const COMMIT: &str = "commit";

/// The most jobs in one batch. The bound keeps an answer from waiting for many others.
///
/// Gain: 16 tasks of one process commit 1.4 times as fast as with one transaction for each job
/// (test profile).
const BATCH_MAX: usize = 128;

/// Serves the write queue until it is stopped or refuses all jobs.
pub(crate) fn serve(shared: &Shared, mut connection: Connection, mut checkpoints: Checkpoints) {
    shared.reads.want();
    let mut flushing = Flushing::default();
    while shared.writes.wait() {
        let inside = match shared.gate.enter() {
            Ok(inside) => inside,
            // The kernel has no memory for a lock. The jobs fail, and no session ends.
            Err(error) => {
                let reason = format_args!("cannot lock the gate: {error}; check the memory of this machine");
                let error = Error::new(ErrorKind::Unavailable, COMMIT).because(reason);
                refuse(shared.writes.take(BATCH_MAX, true), &error).publish(shared);
                continue;
            }
        };
        // While this thread waited, another process may have opened new files at the path.
        if shared.is_moved() {
            return shared.end_moved();
        }
        let done = batch(shared, &mut connection, &mut flushing);
        drop(inside);
        done.publish(shared);
        checkpoints.after_batch(&shared.config.path, &shared.gate, &connection);
    }
    if !shared.is_over() {
        checkpoints.before_close(&connection);
    }
}

/// Whether the commits of a connection are flushed, with [`Durability::Data`]. SQLite takes that setting only
/// between transactions.
#[derive(Default)]
struct Flushing(bool);

impl Flushing {
    /// Chooses the setting for the queued jobs. Returns whether the next batch may have lasting ones.
    fn choose(&mut self, shared: &Shared, connection: &Connection) -> rusqlite::Result<bool> {
        if shared.config.durability != Durability::Data {
            return Ok(true);
        }
        let is_needed = shared.writes.has_lasting(BATCH_MAX);
        if is_needed != self.0 {
            connection.pragma_update(None, "synchronous", if is_needed { "FULL" } else { "NORMAL" })?;
            self.0 = is_needed;
        }
        Ok(is_needed)
    }
}

/// The results of a batch. The writer publishes them after it has left the gate.
#[derive(Default)]
struct Done {
    jobs: Vec<(Box<dyn Job>, Option<Error>)>,
    effects: Effects,
}

impl Done {
    fn publish(self, shared: &Shared) {
        let Effects { recipients, ended } = self.effects;
        shared.notifier.ring(&recipients);
        // Before the answers: a process may exit as soon as its session is closed.
        for number in ended {
            deadline::remove(&shared.folder, number);
        }
        for (job, failed) in self.jobs {
            job.answer(failed);
        }
        if recipients.is_everyone || shared.dispatcher.wants_any(&recipients.topics) {
            shared.reads.committed();
        }
    }
}

/// Runs the queued jobs in one transaction. If that fails, it runs each job in its own.
fn batch(shared: &Shared, connection: &mut Connection, flushing: &mut Flushing) -> Done {
    let begun =
        flushing.choose(shared, connection).and_then(|is_flushed| begin(connection).map(|()| is_flushed));
    let mut jobs = match begun {
        Ok(is_flushed) => shared.writes.take(BATCH_MAX, is_flushed),
        Err(error) if is_busy(&error) => return Done::default(),
        Err(error) => return refuse(shared.writes.take(BATCH_MAX, true), &failed(shared, error)),
    };
    match attempt(shared, connection, &mut jobs) {
        Ok(effects) => {
            let jobs = jobs.into_iter().map(|job| (job, None)).collect();
            return Done { jobs, effects };
        }
        Err(error) if jobs.len() == 1 => return refuse(jobs, &failed(shared, error)),
        Err(error) => log::debug!(%error, "a batch was rolled back; its jobs run one by one"),
    }
    let mut all = Done::default();
    for job in jobs {
        let mut alone = vec![job];
        let done = begin(connection).and_then(|()| attempt(shared, connection, &mut alone));
        match done {
            Ok(Effects { recipients, ended }) => {
                all.effects.recipients.add(recipients);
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

/// Runs the jobs and commits, or rolls all of them back.
fn attempt(shared: &Shared, connection: &Connection, jobs: &mut [Box<dyn Job>]) -> rusqlite::Result<Effects> {
    let done = run(shared, connection, jobs);
    // SQLite has rolled back by itself after some errors.
    if done.is_err() && !connection.is_autocommit() {
        connection.execute_batch("ROLLBACK")?;
    }
    done
}

fn run(shared: &Shared, connection: &Connection, jobs: &mut [Box<dyn Job>]) -> rusqlite::Result<Effects> {
    let mut transaction = WriteTxn::begin(connection, shared.clock)?;
    let recorded = shared.gate.recorded();
    if transaction.revision() < recorded {
        transaction.resume(forgotten(shared, recorded)?)?;
    }
    jobs.iter_mut().try_for_each(|job| job.run(&mut transaction))?;
    let revision = transaction.revision();
    let done = transaction.end()?;
    connection.prepare_cached("COMMIT")?.execute([])?;
    if revision > recorded {
        shared.gate.record(revision);
    }
    Ok(done)
}

/// What a database has forgotten that was at `revision` before it was restored.
fn forgotten(shared: &Shared, revision: i64) -> rusqlite::Result<Predecessor> {
    log::warn!(
        store = %shared.config.path.display(),
        "the local store went back to an earlier state; its sessions end, and grants wait for their deadlines"
    );
    let latest = deadline::latest_deadline(&shared.folder, shared.boot, shared.clock);
    // Without the deadlines the batch fails, and the next one tries again.
    let latest = latest.map_err(|error| {
        SqliteFailure(ffi::Error::new(ffi::SQLITE_IOERR), Some(format!("it was restored, and: {error}")))
    })?;
    Ok(Predecessor { hold_until: latest.unwrap_or_default(), revision })
}

fn failed(shared: &Shared, error: rusqlite::Error) -> Error {
    Failure::Database(error).into_error(COMMIT, &shared.config.path)
}

fn refuse(jobs: Vec<Box<dyn Job>>, error: &Error) -> Done {
    let refusal = Refusal::of(error);
    let jobs = jobs.into_iter().map(|job| (job, Some(refusal.error(COMMIT)))).collect();
    Done { jobs, ..Done::default() }
}
