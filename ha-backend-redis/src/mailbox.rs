//! Reads the mailbox of a session and the targets of its watches, and offers each watch as a
//! stream.
//!
//! One connection waits for records. They are numbered, so a gap shows. A mailbox that was emptied
//! or deleted is merely silent, so the reader checks it between two waits, unless a renewal has
//! just done that. After a gap, and in a new generation, the session makes a new mailbox and reads
//! every target again. After a broken connection it reads on where it was.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::Stream;
use ha_core::backend::EndReason;
use ha_core::log;
use ha_core::runtime::{Backoff, Instant, within};
use ha_core::spi::{WatchEvent, WatchTarget};

use crate::client::Channel;
use crate::error::{Failure, FailureKind};
use crate::keys::{self, RECORD_ID, digits};
use crate::scripts::answer::{Answer, Record, Status, malformed};
use crate::scripts::{Call, MAILBOX_WAIT, Script};
use crate::session::SessionInner;
use crate::watch::{Position, Reading, Taken, WatchId};

/// The server is asked about the mailbox when the last answer is this old: after every silent wait,
/// also if the server's timer is a little early.
const CHECK_AFTER: Duration = MAILBOX_WAIT.saturating_sub(Duration::from_millis(10));

/// The most records of one answer.
const RECORDS: &str = "512";

/// Reads the mailbox until the session is over.
pub(crate) async fn read_mailbox(session: Arc<SessionInner>) {
    let mut reader =
        Reader { session: Arc::clone(&session), serial: 0, has_read: false, pace: Pace::default() };
    let mut backoff = Backoff::urgent();
    let mut failures = 0_u32;
    loop {
        let ended = tokio::select! {
            biased;
            () = session.context.end().begun() => return,
            ended = reader.on_one_connection() => ended,
        };
        let Err(failure) = ended else {
            failures = 0;
            continue;
        };
        if std::mem::take(&mut reader.has_read) {
            failures = 0;
            backoff = Backoff::urgent();
        }
        failures += 1;
        log::debug!(session = %session.id(), %failure, "the mailbox cannot be read");
        if failures == 1 {
            // One broken connection interrupts no watch, since the next one reads on from there.
            continue;
        }
        if failures == 2 || session.dispatcher.position().is_some() {
            session.dispatcher.interrupt();
        }
        tokio::select! {
            biased;
            () = session.context.end().begun() => return,
            () = backoff.wait(&**session.runtime()) => {}
        }
    }
}

struct Reader {
    session: Arc<SessionInner>,
    /// The serial number of the latest attempt to make a mailbox.
    serial: u32,
    /// A reading was answered since the last failure.
    has_read: bool,
    pace: Pace,
}

impl Reader {
    /// Returns when the connection is of no use any more: it has failed, or it waits for a mailbox
    /// that is gone.
    async fn on_one_connection(&mut self) -> Result<(), Failure> {
        let session = Arc::clone(&self.session);
        let channel = session.client.connect().await?;
        // The connection may lead to another server, whose records do not continue ours.
        self.check(&channel).await?;
        loop {
            let Some(position) = session.dispatcher.position() else {
                self.listen(&channel).await?;
                continue;
            };
            let records = tokio::select! {
                biased;
                records = self.read(&channel, position) => records?,
                () = session.dispatcher.lost(position.serial) => return Ok(()),
            };
            self.has_read = true;
            // A step of the clock ends sessions early. The check notices one, and voids the mailbox.
            if records.last().is_some_and(|it| session.history.may_follow_step(it.revision, session.now())) {
                self.check(&channel).await?;
            }
            records.iter().for_each(|record| self.dispatch(position.serial, record));
            if self.pace.is_due(&records, session.now()) {
                within(&**session.runtime(), Pace::PAUSE, session.dispatcher.watches_an_entry()).await;
            }
            if session.dispatcher.position().is_some_and(|at| at.checked + CHECK_AFTER <= session.now()) {
                self.check(&channel).await?;
            }
        }
    }

    /// Makes a new mailbox, and has every target read.
    async fn listen(&mut self, channel: &Channel) -> Result<(), Failure> {
        self.serial = self.serial.wrapping_add(1);
        let session = &self.session;
        let call = Call::new(Script::Listen, session.caller()).with(keys::mailbox(session.id(), self.serial));
        let answer = self.ask(channel, &call).await?;
        for id in session.dispatcher.begin_mailbox(answer.generation, self.serial, session.now()) {
            session.context.spawn("redis-target", read_target(Arc::clone(session), id));
        }
        Ok(())
    }

    /// Checks the generation and the mailbox, if there is a mailbox.
    async fn check(&self, channel: &Channel) -> Result<(), Failure> {
        let mut call = Call::new(Script::Check, self.session.caller());
        if let Some(upkeep) = self.session.add_upkeep(&mut call) {
            let answer = self.ask(channel, &call).await?;
            self.session.dispatcher.kept(&upkeep, answer.kept(), self.session.now());
        }
        Ok(())
    }

    async fn ask(&self, channel: &Channel, call: &Call) -> Result<Answer, Failure> {
        let answer = self.session.call_on(channel, call, self.session.config().timeout).await?;
        match answer.status {
            Status::Done => Ok(answer),
            Status::Lost => {
                self.session.end(EndReason::Lost);
                Err(malformed("the session is over"))
            }
            _ => Err(malformed("it refuses the newest mailbox")),
        }
    }

    async fn read(&self, channel: &Channel, position: Position) -> Result<Vec<Record>, Failure> {
        let client = &self.session.client;
        let stream = client.keyspace.stream(&keys::mailbox(self.session.id(), position.serial));
        let wait = MAILBOX_WAIT.as_millis().to_string();
        let after = format!("{RECORD_ID}{}", position.read);
        let parts =
            ["XREAD", "COUNT", RECORDS, "BLOCK", &wait, "STREAMS", &stream, &after].map(str::as_bytes);
        let limit = MAILBOX_WAIT + self.session.config().timeout.max(Duration::from_secs(2));
        Record::parse_all(client.send(channel, &parts, limit).await?)
    }

    fn dispatch(&self, serial: u32, record: &Record) {
        let session = &self.session;
        if record.ends_session {
            session.end(EndReason::Lost);
        }
        if let Some(ttl) = record.opened {
            session.expiry.not_after(session.now() + ttl);
        }
        session.dispatcher.dispatch(serial, record);
    }
}

/// Slows a reader down that is woken again and again together with many others.
///
/// Waking a process costs the server more than filling its mailbox, and after a pause one answer
/// has many records. A process that watches a single entry may be next for a lock, and never
/// pauses.
///
/// Gain: 1.8 times the commits to a collection that 100 sessions watch (test profile).
#[derive(Debug, Default)]
struct Pace {
    /// When the counting began.
    since: Option<Instant>,
    answers: u32,
}

impl Pace {
    /// So many answers within the window are followed by a pause.
    const ANSWERS: u32 = 5;
    const WINDOW: Duration = Duration::from_millis(100);
    const PAUSE: Duration = Duration::from_millis(20);

    /// Counts an answer. Returns whether to pause before the next reading.
    fn is_due(&mut self, records: &[Record], now: Instant) -> bool {
        if records.is_empty() || !records.iter().all(|record| record.is_broadcast) {
            return false;
        }
        if self.since.is_none_or(|since| since + Self::WINDOW <= now) {
            *self = Self { since: Some(now), answers: 0 };
        }
        self.answers += 1;
        self.answers >= Self::ANSWERS
    }
}

/// Lists a watch and reads its target, until the watch has it or there is no mailbox any more.
pub(crate) async fn read_target(session: Arc<SessionInner>, id: WatchId) {
    let mut backoff = Backoff::urgent();
    let mut was_refused = false;
    while let Some(reading) = session.dispatcher.reading(id) {
        let result = tokio::select! {
            biased;
            () = session.context.end().begun() => return,
            result = put_target(&session, &reading) => result,
        };
        match result {
            Ok(Taken::Again) => {}
            Ok(Taken::Done) => return,
            Err(failure) => {
                log::debug!(session = %session.id(), %failure, "cannot read the target of a watch");
                // The reader of the mailbox does not notice a server that only refuses to write.
                if failure.kind == FailureKind::Refused && !std::mem::replace(&mut was_refused, true) {
                    session.dispatcher.interrupt_one(id);
                }
                session.dispatcher.failed(reading);
                backoff.wait(&**session.runtime()).await;
            }
        }
    }
}

async fn put_target(session: &SessionInner, reading: &Reading) -> Result<Taken, Failure> {
    let (collection, name) = match &*reading.target {
        WatchTarget::Entry(key) => (key.collection(), key.name().as_str()),
        WatchTarget::Collection(collection) => (collection, ""),
        _ => return Ok(Taken::Done),
    };
    let call = Call::new(Script::Watch, session.caller())
        .with(keys::mailbox(session.id(), reading.serial))
        .with(digits(reading.id))
        .with(keys::place(collection))
        .with(name)
        .with(keys::watches(&reading.closed));
    let answer = session.call(&session.requests, &call).await?;
    if answer.status == Status::Lost {
        session.end(EndReason::Lost);
        return Ok(Taken::Done);
    }
    if answer.status == Status::Gone {
        session.dispatcher.lose(reading.serial);
        return Ok(Taken::Again);
    }
    let entries = answer.page(collection)?.entries;
    let lineage = session.lineage();
    if lineage.generation() != answer.generation {
        return Ok(Taken::Again);
    }
    Ok(session.dispatcher.put(reading, entries, answer.revision, lineage))
}

/// A watch of one session.
#[derive(Debug)]
pub(crate) struct Watch {
    session: Arc<SessionInner>,
    id: WatchId,
}

impl Watch {
    /// Watches `target`.
    pub(crate) fn open(session: Arc<SessionInner>, target: WatchTarget) -> Self {
        let (id, to_read) = session.dispatcher.open(target);
        let watch = Self { session, id };
        watch.read_if(to_read);
        watch
    }

    fn read_if(&self, to_read: bool) {
        if to_read {
            self.session.context.spawn("redis-target", read_target(Arc::clone(&self.session), self.id));
        }
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let (item, to_read) = self.session.dispatcher.poll(self.id, cx.waker());
        self.read_if(to_read);
        item
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.session.dispatcher.close(self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::Pace;
    use crate::scripts::answer::Record;
    use ha_core::runtime::Instant;
    use std::time::Duration;

    #[test]
    fn a_reader_pauses_only_if_it_is_woken_often_and_with_many_others() {
        let pauses = |is_broadcast, millis: u64| {
            let (mut pace, records) = (Pace::default(), [Record { is_broadcast, ..Record::default() }]);
            let at = |step| Instant::from_start(Duration::from_millis(step * millis));
            (0..10).filter(|step| pace.is_due(&records, at(*step))).count()
        };
        assert_eq!([pauses(true, 1), pauses(true, 30), pauses(false, 1)], [6, 0, 0]);
    }
}
