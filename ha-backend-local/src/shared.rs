//! The state that all sessions of this process share for one store.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use ha_core::backend::{EndReason, SessionContext, lock};
use ha_core::log;
use ha_core::runtime::{ForkGuard, LocalProcesses, Process, Processes};
use ha_core::{Error, ErrorKind};
use tokio::sync::watch;

use crate::clock::{Boot, MachineClock};
use crate::config::LocalConfig;
use crate::error::OPEN;
use crate::files::access;
use crate::files::mounts::{refuse_network, refuse_second_path};
use crate::files::{beside, folder_of, refused};
use crate::gate::Gate;
use crate::keys::{self, SessionNumber};
use crate::notify::Notifier;
use crate::queue::{ReadQueue, Refusal, WriteQueue};
use crate::rollback::Inodes;
use crate::watch::{SessionKey, WatchDispatcher};

/// What the sessions, the writer and the reader of one store share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) config: LocalConfig,
    /// The folder of the files that are not part of the database.
    pub(crate) folder: PathBuf,
    pub(crate) clock: MachineClock,
    pub(crate) boot: Boot,
    pub(crate) process: Process,
    /// The same process, as the rows of its sessions describe it.
    pub(crate) process_text: String,
    pub(crate) gate: Gate,
    pub(crate) notifier: Notifier,
    pub(crate) writes: Arc<WriteQueue>,
    pub(crate) reads: ReadQueue,
    pub(crate) dispatcher: WatchDispatcher,
    /// The inodes of the database's files and of the gate. If one changes, the store is given up.
    files: OnceLock<(Inodes, u64)>,
    sessions: Mutex<BTreeMap<SessionKey, Registration>>,
    next_session_key: AtomicU64,
    over: OnceLock<Refusal>,
    /// The process that opened the store.
    opened_by: ForkGuard,
    /// The last field, so that it is dropped once all files are closed.
    closed: watch::Sender<()>,
}

/// A session or observer of this process.
#[derive(Debug)]
struct Registration {
    number: Option<SessionNumber>,
    context: Arc<SessionContext>,
}

/// Why a forked child cannot use its parent's store.
pub(crate) const FORKED: &str = "this process was forked from one that uses the store, and has neither its threads nor its locks; \
    connect after the fork, or let the child execute a program of its own";

/// Keeps the threads of a store running until it is dropped.
#[derive(Debug)]
pub(crate) struct Store {
    pub(crate) shared: Arc<Shared>,
}

impl Store {
    /// Stops the threads, and waits until the database and the files beside it are closed.
    pub(crate) async fn close(self) {
        let mut closed = self.shared.closed.subscribe();
        drop(self);
        // Nothing is sent, so this ends with the sender.
        closed.changed().await.ok();
    }
}

impl Drop for Store {
    /// Stops the threads. A forked child has none, and must not touch the queues of its parent.
    fn drop(&mut self) {
        if !self.shared.is_inherited() {
            self.shared.writes.stop();
            self.shared.reads.stop();
        }
    }
}

impl Shared {
    /// Checks the location of the store, and opens the files beside the database.
    pub(crate) fn prepare(config: LocalConfig) -> Result<Self, Error> {
        let at = |error: std::io::Error| refused(&config.path, &error);
        refuse_network(folder_of(&config.path))?;
        refuse_second_path(&config.path)?;
        let clock = MachineClock::find()?;
        let process = LocalProcesses::new().process();
        let boot = process.boot.as_deref().and_then(Boot::parse).ok_or_else(|| {
            Error::new(ErrorKind::Unsupported, OPEN)
                .because("the boot of this machine has no id in /proc/sys/kernel/random/boot_id")
        })?;
        let process_text = keys::describe(&process).map_err(|error| {
            Error::new(ErrorKind::Unsupported, OPEN)
                .because("this process cannot be described")
                .with_source(error)
        })?;
        let folder = beside(&config.path, "-live");
        access::refuse_planted(&config.path)?;
        match fs::DirBuilder::new().mode(0o770).create(&folder) {
            Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => return Err(at(error)),
            _ => {}
        }
        Ok(Self {
            gate: Gate::open(&folder).map_err(at)?,
            notifier: Notifier::open(&folder).map_err(at)?,
            reads: ReadQueue::new().map_err(at)?,
            folder,
            clock,
            boot,
            process,
            process_text,
            writes: Arc::new(WriteQueue::new(clock)),
            dispatcher: WatchDispatcher::default(),
            files: OnceLock::new(),
            sessions: Mutex::default(),
            next_session_key: AtomicU64::new(0),
            over: OnceLock::new(),
            opened_by: ForkGuard::new(),
            closed: watch::Sender::new(()),
            config,
        })
    }

    /// The id of the present boot of the machine.
    pub(crate) fn boot_text(&self) -> &str {
        self.process.boot.as_deref().unwrap_or_default()
    }

    /// Registers a session or an observer, so that it ends with the store.
    pub(crate) fn register(
        &self,
        number: Option<SessionNumber>,
        context: &Arc<SessionContext>,
    ) -> SessionKey {
        let session_key = self.next_session_key.fetch_add(1, Ordering::Relaxed);
        lock(&self.sessions).insert(session_key, Registration { number, context: Arc::clone(context) });
        // Checked after the insertion, which a concurrent `end` may have missed.
        if self.is_over() {
            self.unregister(session_key, EndReason::Lost);
        }
        session_key
    }

    /// Ends a session or an observer of this process, and its watches.
    ///
    /// A forked child does nothing: the locks and wakers belong to threads of its parent.
    pub(crate) fn unregister(&self, session_key: SessionKey, reason: EndReason) {
        if self.is_inherited() {
            return;
        }
        let mut sessions = lock(&self.sessions);
        // Under the lock: a concurrent call must not return before the end is visible.
        let ended = sessions.remove(&session_key).inspect(|state| _ = state.context.end().set(reason));
        drop((sessions, ended));
        self.dispatcher.close_all_of(session_key);
    }

    /// The sessions of this process that are not known to be over.
    pub(crate) fn own_sessions(&self) -> Vec<(SessionKey, SessionNumber)> {
        let sessions = lock(&self.sessions);
        sessions.iter().filter_map(|(session_key, state)| Some((*session_key, state.number?))).collect()
    }

    /// Remembers which files the database was opened in.
    pub(crate) fn remember_files(&self) {
        if let Some(files) = self.current_files() {
            // They are opened once.
            self.files.set(files).ok();
        }
    }

    /// Whether the writer has opened or created the store.
    pub(crate) fn is_ready(&self) -> bool {
        self.files.get().is_some()
    }

    /// Whether a file was deleted, moved or replaced, so that other processes would miss writes to
    /// it.
    pub(crate) fn is_moved(&self) -> bool {
        self.files.get().is_some_and(|files| self.current_files() != Some(*files))
    }

    /// Gives the store up, and ends all sessions of this process on it.
    pub(crate) fn end(&self, refusal: &Refusal) {
        if self.over.set(refusal.clone()).is_err() {
            return;
        }
        log::warn!(store = %self.config.path.display(), reason = refusal.reason, "the local store is no longer used");
        self.writes.refuse(refusal);
        let sessions: Vec<SessionKey> = lock(&self.sessions).keys().copied().collect();
        sessions.into_iter().for_each(|session_key| self.unregister(session_key, EndReason::Lost));
        self.reads.stop();
    }

    /// Gives the store up because its files were deleted, moved or replaced.
    pub(crate) fn end_moved(&self) {
        self.end(&Refusal {
            kind: ErrorKind::Unavailable,
            reason: format!(
                "{} was deleted, moved or replaced while it was used; a new session uses what is there now",
                self.config.path.display()
            ),
        });
    }

    /// Whether the store was given up.
    pub(crate) fn is_over(&self) -> bool {
        self.over.get().is_some()
    }

    /// Whether this process is a fork of the one that opened the store.
    pub(crate) fn is_inherited(&self) -> bool {
        self.opened_by.is_forked()
    }

    /// The error for a session that is over. A fork or the end of the store replaces the reason of
    /// `otherwise`.
    pub(crate) fn explain_end(&self, otherwise: Error) -> Error {
        if self.is_inherited() {
            return otherwise.because(FORKED);
        }
        match self.over.get() {
            Some(refusal) => otherwise.because(&refusal.reason),
            None => otherwise,
        }
    }

    /// The error for a request that timed out. It names the process inside the gate.
    pub(crate) fn explain_waiting(&self, operation: &'static str) -> Error {
        let waited = self.config.timeout;
        let error = Error::new(ErrorKind::Unavailable, operation)
            .on(format_args!("in {}", self.config.path.display()));
        let obstacle = match self.gate.occupant() {
            Some(0) => "a process of another pid namespace".to_owned(),
            Some(pid) => format!("process {pid}"),
            None => {
                return error.because(format_args!(
                    "waited {waited:?} for the disk or for another program that writes to the file"
                ));
            }
        };
        error.because(format_args!(
            "waited {waited:?} for {obstacle}, which is in the middle of a transaction; continue or kill it"
        ))
    }

    fn current_files(&self) -> Option<(Inodes, u64)> {
        let files = Inodes::at(&self.config.path).ok().filter(|files| files.are_complete())?;
        Some((files, fs::metadata(self.folder.join("gate")).ok()?.ino()))
    }
}
