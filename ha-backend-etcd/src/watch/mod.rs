//! The watch dispatcher: all watches of a session share one stream.
//!
//! So one probe shows that all are alive, and ten thousand waiters cost the server one stream. The
//! session's record is watched too, so that the watches end with the session.

mod table;
mod target;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ha_core::backend::{WatchBuffer, WatchNotice, lock, watch_channel};
use ha_core::log;
use ha_core::runtime::{Backoff, Instant};
use ha_core::spi::{WatchStream, WatchTarget};
use tokio::sync::mpsc;

use self::table::{Fetched, RECORD, WatchTable};
use crate::client::{KeyRange, Lane, Member, Orders, WatchAnswer, WatchContent, WatchOrder, WatchReader};
use crate::inner::{SessionInner, WatchCommand};

/// How often the dispatcher probes the stream, and how long the answer may take. Neither depends on
/// the number of watches.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
const PROBE_PATIENCE: Duration = Duration::from_secs(3);
/// A server never answers a probe that arrives while one of its watches is behind. So the probe is
/// repeated.
const PROBE_AGAIN: Duration = Duration::from_secs(1);

/// A stream that ends sooner does not reset the backoff. The server may refuse each stream, and
/// says so only after it is open.
const USEFUL: Duration = Duration::from_secs(1);

/// Watches `target`. The first watch of a session starts its dispatcher.
pub(crate) fn watch(session: &Arc<SessionInner>, target: WatchTarget) -> WatchStream {
    let id = session.next_watch.fetch_add(1, Ordering::Relaxed);
    let commands = lock(&session.watch_commands).get_or_insert_with(|| Dispatcher::start(session)).clone();
    let notices = commands.clone();
    let (buffer, stream) = watch_channel(move |notice| {
        let command = match notice {
            WatchNotice::SnapshotNeeded => WatchCommand::Refresh(id),
            WatchNotice::Dropped => WatchCommand::Drop(id),
        };
        // The dispatcher ends with the session.
        notices.send(command).ok();
    });
    if commands.send(WatchCommand::Watch { id, target, buffer: buffer.clone() }).is_err() {
        buffer.update(WatchBuffer::end);
    }
    stream
}

/// An open stream.
struct Connected {
    member: Arc<Member>,
    orders: Orders,
    reader: WatchReader,
    probe: Probe,
}

/// Whether the stream is alive and not behind.
#[derive(Clone, Copy, Debug)]
enum Probe {
    /// The next probe is due at this instant.
    Due(Instant),
    /// An answer of at least `revision` is expected by `until`. The probe is repeated at `again`.
    Asked { revision: u64, again: Instant, until: Instant },
}

impl Probe {
    fn deadline(self) -> Instant {
        match self {
            Self::Due(at) => at,
            Self::Asked { again, until, .. } => again.min(until),
        }
    }
}

/// Why the dispatcher leaves a stream.
enum Exit {
    /// The session is over, or it and all its watches are dropped.
    Finished,
    /// The stream broke, or is behind.
    Broken,
}

struct Dispatcher {
    session: Arc<SessionInner>,
    commands: mpsc::UnboundedReceiver<WatchCommand>,
    watches: WatchTable,
    fetched: mpsc::UnboundedReceiver<Fetched>,
}

impl Dispatcher {
    fn start(session: &Arc<SessionInner>) -> mpsc::UnboundedSender<WatchCommand> {
        let (sender, commands) = mpsc::unbounded_channel();
        let (results, fetched) = mpsc::unbounded_channel();
        let watches = WatchTable::new(Arc::clone(session), results);
        session
            .context
            .spawn("etcd-watches", Self { session: Arc::clone(session), commands, watches, fetched }.run());
        sender
    }

    /// Keeps a stream open until the session is over, or it and all its watches are dropped.
    async fn run(mut self) {
        let mut backoff = Backoff::urgent();
        loop {
            let exit = match self.connect().await {
                Some(connected) => {
                    let since = self.session.client.now();
                    let exit = self.follow(connected).await;
                    if self.session.client.now() >= since + USEFUL {
                        backoff = Backoff::urgent();
                    }
                    exit
                }
                None => Exit::Broken,
            };
            if matches!(exit, Exit::Finished) || self.session.is_over() {
                break;
            }
            self.watches.interrupt();
            let pause = backoff.pause(self.session.runtime().random());
            if self.pause(pause).await {
                break;
            }
        }
        self.end().await;
    }

    /// Ends all watches, including those that were requested while the session was ending.
    async fn end(&mut self) {
        self.commands.close();
        while let Some(command) = self.commands.recv().await {
            self.watches.command(command, None);
        }
        self.watches.end();
    }

    /// Opens the stream with the watch of the record, and orders all others again.
    async fn connect(&mut self) -> Option<Connected> {
        let session = &self.session;
        let member = session.client.endpoints.pick(session.client.now());
        let range = KeyRange::one(session.record.clone());
        let opened = session.client.attempt(
            &member,
            Lane::Requests,
            session.client.timeout(),
            |connection| async move { connection.watch(RECORD, range).await },
        );
        let (orders, reader) = match opened.await {
            Ok(opened) => opened,
            Err(failure) => {
                log::debug!(session = %session.id(), member = member.address(), %failure, "cannot watch yet");
                return None;
            }
        };
        self.watches.order_all(&orders);
        let probe = Probe::Due(session.client.now() + PROBE_INTERVAL);
        Some(Connected { member, orders, reader, probe })
    }

    async fn follow(&mut self, mut on: Connected) -> Exit {
        loop {
            let wake = on.probe.deadline().min(self.watches.next_poll().unwrap_or(on.probe.deadline()));
            let wake = self.session.runtime().sleep_until(wake);
            tokio::select! {
                biased;
                () = self.session.context.end().begun() => return Exit::Finished,
                answer = on.reader.next() => match answer {
                    Ok(answer) if self.is_stale(&answer) => {
                        log::warn!(session = %self.session.id(), member = on.member.address(), "the stream of watches sends stale events");
                        self.session.client.endpoints.failed(&on.member, self.session.client.now());
                        return Exit::Broken;
                    }
                    Ok(answer) => {
                        on.probe = self.answered(on.probe, &answer);
                        if !self.watches.answered(answer, &on.orders) {
                            return Exit::Broken;
                        }
                    }
                    Err(failure) => {
                        log::debug!(session = %self.session.id(), member = on.member.address(), %failure, "the stream of watches broke");
                        self.session.client.endpoints.failed(&on.member, self.session.client.now());
                        return Exit::Broken;
                    }
                },
                fetched = self.fetched.recv() => {
                    if let Some(fetched) = fetched {
                        self.watches.fetched(fetched);
                    }
                }
                command = self.commands.recv() => match command {
                    Some(command) => self.watches.command(command, Some(&on.orders)),
                    None => return Exit::Finished,
                },
                () = wake => {
                    let now = self.session.client.now();
                    self.watches.poll_unsynced(now);
                    if on.probe.deadline() <= now && !self.probe(&mut on) {
                        return Exit::Broken;
                    }
                }
            }
        }
    }

    /// Sends or repeats a probe. Returns false if the stream is of no use.
    fn probe(&mut self, on: &mut Connected) -> bool {
        let now = self.session.client.now();
        match on.probe {
            Probe::Due(_) => {
                self.watches.refresh_due(now);
                self.watches.cancel_idle(0, &on.orders);
                self.session.learn_revision();
                let revision = self.session.client.rollback.known().revision;
                on.probe = Probe::Asked { revision, again: now + PROBE_AGAIN, until: now + PROBE_PATIENCE };
                on.orders.send(WatchOrder::Progress).is_ok()
            }
            Probe::Asked { revision, until, .. } if now < until => {
                on.probe = Probe::Asked { revision, again: now + PROBE_AGAIN, until };
                on.orders.send(WatchOrder::Progress).is_ok()
            }
            Probe::Asked { .. } => {
                log::warn!(session = %self.session.id(), member = on.member.address(), "the stream of watches is silent or behind");
                self.session.client.endpoints.failed(&on.member, now);
                false
            }
        }
    }

    /// Whether `answer` reports changes that the session knows to be long past. The end of the
    /// session is never stale.
    fn is_stale(&self, answer: &WatchAnswer) -> bool {
        let WatchContent::Events(events) = &answer.content else { return false };
        self.session.stale_filter.is_stale(answer.header.revision, self.session.client.now())
            && self.watches.is_news(answer.id, events)
    }

    fn answered(&self, probe: Probe, answer: &WatchAnswer) -> Probe {
        match probe {
            Probe::Asked { revision, .. } if answer.header.revision >= revision => {
                Probe::Due(self.session.client.now() + PROBE_INTERVAL)
            }
            probe => probe,
        }
    }

    /// Serves commands for the time of `pause`. Returns true if the dispatcher is finished.
    async fn pause(&mut self, pause: Duration) -> bool {
        let until = self.session.client.now() + pause;
        let over = async {
            tokio::select! {
                biased;
                () = self.session.context.end().begun() => true,
                () = self.session.runtime().sleep_until(until) => false,
            }
        };
        tokio::pin!(over);
        loop {
            tokio::select! {
                biased;
                over = &mut over => return over,
                command = self.commands.recv() => match command {
                    Some(command) => self.watches.command(command, None),
                    None => return true,
                },
            }
        }
    }
}
