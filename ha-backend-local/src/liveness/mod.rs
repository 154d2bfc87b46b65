//! Finds the sessions whose process has died or whose deadline has passed, and ends them.
//!
//! A pidfd reports a death at once, even if the process leaves children behind. There is no pidfd
//! for a process of another pid namespace, or when descriptors run out. Then the deadline decides.

pub(crate) mod deadline;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ha_core::backend::EndReason;
use ha_core::runtime::{LocalProcesses, Process, Processes};
use rusqlite::Connection;
use rustix::process::{Pid, PidfdFlags, pidfd_open};

use crate::clock::Moment;
use crate::error::Failure;
use crate::keys::{SessionNumber, processes_of};
use crate::liveness::deadline::Evidence;
use crate::shared::Shared;
use crate::txn::WriteTxn;

/// The pause before an expired session that still exists is checked again.
const AGAIN: Duration = Duration::from_millis(100);

/// The coarsest resolution of modification times: two seconds on FAT, one on an old ext.
const COARSE: Duration = Duration::from_secs(2);

/// The processes and sessions of a store.
#[derive(Debug)]
pub(crate) struct Peers {
    shared: Arc<Shared>,
    processes: BTreeMap<String, Peer>,
    sessions: BTreeMap<SessionNumber, SessionTimer>,
    /// The writer has a job that ends sessions, and has not finished it.
    in_flight: Arc<AtomicBool>,
}

/// Clears [`Peers::in_flight`] when the job is dropped, whether or not it ran.
struct InFlight(Arc<AtomicBool>);

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Release);
    }
}

/// Whether a session in the database may be alive, even if the store was last used under another
/// boot id. The caller is inside the gate.
pub(crate) fn is_any_alive(shared: &Shared, connection: &Connection) -> Result<bool, Failure> {
    let mut statement = connection.prepare("SELECT number, ttl FROM sessions")?;
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()? {
        let ttl = Duration::from_nanos(row.get::<_, i64>(1)?.cast_unsigned());
        let before = shared.clock.now();
        let is_alive = match deadline::inspect(&shared.folder, SessionNumber(row.get(0)?)) {
            Evidence::Deadline(deadline) => deadline::is_renewed(deadline, ttl, before, shared.clock),
            Evidence::Written(_) => true,
            Evidence::Nothing => false,
        };
        if is_alive {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Another process.
#[derive(Debug)]
struct Peer {
    descriptor: Option<OwnedFd>,
    is_dead: Cell<bool>,
    /// The process for which the peer holds its grants. They stay until that one is gone too (R13).
    served: Option<Process>,
}

impl Peer {
    fn is_over(&self) -> bool {
        self.is_dead.get() && self.served.as_ref().is_none_or(|served| LocalProcesses::new().is_gone(served))
    }
}

/// When to check the deadline of a session.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SessionTimer {
    number: SessionNumber,
    ttl: Duration,
    check_at: Moment,
    /// What its file shows in place of a deadline, and since when.
    unreadable: Option<(Evidence, Moment)>,
}

impl Peers {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        Self { shared, processes: BTreeMap::new(), sessions: BTreeMap::new(), in_flight: Arc::default() }
    }

    /// Reads the sessions at `revision`, the latest one that `connection` shows.
    pub(crate) fn reload(&mut self, connection: &Connection, revision: i64) -> Result<(), Failure> {
        let mut statement = connection.prepare_cached("SELECT number, ttl, process FROM sessions")?;
        let mut rows = statement.query([])?;
        let mut processes = BTreeMap::new();
        let mut sessions = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let number = SessionNumber(row.get(0)?);
            let ttl = Duration::from_nanos(row.get::<_, i64>(1)?.cast_unsigned());
            let process: String = row.get(2)?;
            let due = self.sessions.remove(&number).unwrap_or_else(|| self.start_timer(number, ttl));
            sessions.insert(number, due);
            if process != self.shared.process_text && !processes.contains_key(&process) {
                let peer = self.processes.remove(&process).unwrap_or_else(|| self.find(&process));
                processes.insert(process, peer);
            }
        }
        self.processes = processes;
        self.sessions = sessions;
        for (session_key, number) in self.shared.own_sessions() {
            // A session that was opened after `revision` cannot be in the rows yet.
            if number.0 <= revision && !self.sessions.contains_key(&number) {
                self.shared.unregister(session_key, EndReason::Lost);
            }
        }
        Ok(())
    }

    /// The time until a session has to be checked.
    pub(crate) fn until_next(&self) -> Option<Duration> {
        let now = self.shared.clock.now();
        // No descriptor tells when the parent of a served process has waited for it.
        let is_orphaned = self.processes.values().any(|peer| peer.is_dead.get() && peer.served.is_some());
        self.sessions.values().map(|due| now.until(due.check_at)).chain(is_orphaned.then_some(AGAIN)).min()
    }

    /// The descriptors that become readable when a process dies, in the order of
    /// [`note_deaths`](Self::note_deaths).
    pub(crate) fn descriptors(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.watched().filter_map(|peer| peer.descriptor.as_ref()).map(AsFd::as_fd)
    }

    /// Notes which of the descriptors have become readable.
    pub(crate) fn note_deaths(&self, ready: &[bool]) {
        let watched: Vec<&Peer> = self.watched().collect();
        watched.into_iter().zip(ready).for_each(|(peer, ready)| peer.is_dead.set(*ready));
    }

    /// Asks the writer to end the sessions of dead processes, and those whose deadline has passed.
    pub(crate) fn end_dead_sessions(&mut self) {
        let mut due = self.due();
        let dead: Vec<String> = self.dead();
        if (due.is_empty() && dead.is_empty()) || self.in_flight.swap(true, Ordering::AcqRel) {
            return;
        }
        let shared = Arc::clone(&self.shared);
        let in_flight = InFlight(Arc::clone(&self.in_flight));
        let end = move |transaction: &mut WriteTxn<'_>| {
            let _until_it_is_over = &in_flight;
            dead.iter().try_for_each(|process| transaction.end_process(process))?;
            for session in &mut due {
                // Checked again under the write lock, where no renewal can be confirmed meanwhile.
                let now = transaction.now();
                if !transaction.is_holding() && session.deadline(&shared) <= now {
                    transaction.end_session(session.number)?;
                }
            }
            Ok(())
        };
        // The reply is not needed: the job is submitted again while the session exists.
        drop(self.shared.writes.submit("end a session", end, None));
    }

    /// The sessions whose deadline has passed.
    ///
    /// When one file has to be read, the files that are due within half a ttl are read too. This
    /// bounds the wake-ups of an idle process to two in a ttl, instead of one for each session.
    ///
    /// Gain: beside 30 sessions with a ttl of a second, it wakes 2 times a second instead of 34
    /// (test profile).
    fn due(&mut self) -> Vec<SessionTimer> {
        let now = self.shared.clock.now();
        let mut due = Vec::new();
        if self.sessions.values().all(|session| now < session.check_at) {
            return due;
        }
        for session in self.sessions.values_mut().filter(|session| session.check_at <= now + session.ttl / 2)
        {
            let deadline = session.deadline(&self.shared);
            if deadline <= now {
                session.check_at = now + AGAIN;
                due.push(*session);
            } else {
                session.check_at = deadline;
            }
        }
        due
    }

    /// The dead processes that still have sessions.
    fn dead(&self) -> Vec<String> {
        let dead = self.processes.iter().filter(|(_, peer)| peer.is_over());
        dead.map(|(process, _)| process.clone()).collect()
    }

    fn watched(&self) -> impl Iterator<Item = &Peer> {
        self.processes.values().filter(|peer| peer.descriptor.is_some() && !peer.is_dead.get())
    }

    fn start_timer(&self, number: SessionNumber, ttl: Duration) -> SessionTimer {
        let mut due = SessionTimer { number, ttl, check_at: Moment::default(), unreadable: None };
        due.check_at = due.deadline(&self.shared);
        due
    }

    /// Finds the process that `text` describes.
    fn find(&self, text: &str) -> Peer {
        let unknown = Peer { descriptor: None, is_dead: Cell::new(false), served: None };
        let Some((process, served)) = processes_of(text) else { return unknown };
        let pid = process.pid.and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        let Some(pid) = pid else { return unknown };
        if !process.shares_pids_with(&self.shared.process) {
            return unknown;
        }
        // The descriptor is opened before the identity is checked. The start time then exposes a
        // process that has reused the pid.
        let descriptor = pidfd_open(pid, PidfdFlags::empty()).ok();
        let is_dead = LocalProcesses::new().is_gone(&process);
        Peer { descriptor, is_dead: Cell::new(is_dead), served }
    }
}

impl SessionTimer {
    /// The deadline, as far as this process can know it.
    ///
    /// A session whose file shows no deadline may just have been renewed. It gets a whole ttl, and
    /// another one each time that the file is written.
    fn deadline(&mut self, shared: &Shared) -> Moment {
        let evidence = deadline::inspect(&shared.folder, self.number);
        if let Evidence::Deadline(deadline) = evidence {
            self.unreadable = None;
            return deadline;
        }
        // The clock is read after the file, so any earlier renewal runs out within a ttl from now.
        let now = shared.clock.now();
        let since = match self.unreadable {
            Some((before, since)) if before == evidence => since,
            _ => now,
        };
        self.unreadable = Some((evidence, since));
        since + self.ttl + if evidence == Evidence::Nothing { Duration::ZERO } else { COARSE }
    }
}
