//! The one thread of this process that writes: it does together what came together.

use ha_core::{Error, ErrorKind};
use rusqlite::Connection;

use crate::error::{Failure, is_busy};
use crate::liveness::deadline;
use crate::queue::{Job, Refusal};
use crate::shared::Shared;
use crate::sqlite::Checkpoints;
use crate::txn::{EarlierReleases, Effects, WriteTxn};

const COMMIT: &str = "commit";

/// The most steps of one batch: an answer should not wait for many others.
const BATCH_MAX: usize = 128;

/// Serves the queue until nobody can fill it any more.
pub(crate) fn serve(shared: &Shared, mut connection: Connection) {
    shared.reads.want();
    let (mut checkpoints, mut releases) = (Checkpoints::new(), EarlierReleases::default());
    while shared.writes.wait() {
        let inside = match shared.gate.enter() {
            Ok(inside) => inside,
            // The kernel has no memory for a lock. Nothing is done, and nobody's session ends for it.
            Err(error) => {
                let reason = format_args!("no lock for it: {error}; look at the memory of this machine");
                let error = Error::new(ErrorKind::Unavailable, COMMIT).because(reason);
                refuse(shared.writes.take(BATCH_MAX), &error).publish(shared);
                continue;
            }
        };
        // While we waited somebody may have opened what is there now.
        if shared.is_moved() {
            return shared.end_moved();
        }
        let done = batch(shared, &mut connection, &mut releases);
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

/// Does what waits, in one transaction; each step on its own if that fails.
fn batch(shared: &Shared, connection: &mut Connection, releases: &mut EarlierReleases) -> Done {
    let mut jobs = match begin(connection) {
        Ok(()) => shared.writes.take(BATCH_MAX),
        Err(error) if is_busy(&error) => return Done::default(),
        Err(error) => return refuse(shared.writes.take(BATCH_MAX), &failed(shared, error)),
    };
    match attempt(shared, connection, &mut jobs, releases) {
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
        let done = begin(connection).and_then(|()| attempt(shared, connection, &mut alone, releases));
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

/// Runs the steps and commits, or leaves nothing of them.
fn attempt(
    shared: &Shared,
    connection: &Connection,
    jobs: &mut [Box<dyn Job>],
    releases: &mut EarlierReleases,
) -> rusqlite::Result<Effects> {
    let done = run(shared, connection, jobs, releases);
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
    releases: &mut EarlierReleases,
) -> rusqlite::Result<Effects> {
    let mut transaction = WriteTxn::begin(connection, shared.clock)?;
    jobs.iter_mut().try_for_each(|job| job.run(&mut transaction))?;
    let done = transaction.end(releases)?;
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
