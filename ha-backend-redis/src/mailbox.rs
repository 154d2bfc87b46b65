//! Reads the mailbox of a session, for all its watches.
//!
//! One connection waits for records. They are numbered, so a gap shows. A mailbox that was emptied
//! or deleted is merely silent, so the server is asked about it between two waits, unless a renewal
//! has just done that. After a gap, and in another history, the session makes a new mailbox and
//! reads every target again. After a broken connection it reads on where it was.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::Stream;
use ha_core::backend::EndReason;
use ha_core::runtime::{Backoff, Instant, within};
use ha_core::spi::{WatchEvent, WatchTarget};

use crate::client::Live;
use crate::error::{Failure, FailureKind};
use crate::keys::{self, RECORD_ID, digits};
use crate::scripts::answer::{Answer, Record, Status, strange};
use crate::scripts::{Call, MAILBOX_WAIT, Script};
use crate::session::Link;
use crate::watch::{Position, Reading, Taken, WatchId};

/// The server is asked about the mailbox when the last answer is this old: after every silent wait,
/// also if the server's timer is a little early.
const CHECK_AFTER: Duration = MAILBOX_WAIT.saturating_sub(Duration::from_millis(10));

/// The most records of one answer.
const RECORDS: &str = "512";

/// Reads the mailbox until the session is over.
pub(crate) async fn read_mailbox(link: Arc<Link>) {
    let mut reader = Reader { link: Arc::clone(&link), serial: 0, has_read: false, pace: Pace::default() };
    let mut backoff = Backoff::urgent();
    let mut failures = 0_u32;
    loop {
        let ended = tokio::select! {
            biased;
            () = link.context.end().begun() => return,
            ended = reader.on_one_connection() => ended,
        };
        let Err(failure) = ended else {
            failures = 0;
            continue;
        };
        if std::mem::take(&mut reader.has_read) {
            (failures, backoff) = (0, Backoff::urgent());
        }
        failures += 1;
        tracing::debug!(session = %link.id(), %failure, "the mailbox cannot be read");
        if failures == 1 {
            // A connection that breaks is nothing to speak of, if the next one goes on where it was.
            continue;
        }
        if failures == 2 || link.hub.position().is_some() {
            link.hub.interrupt();
        }
        tokio::select! {
            biased;
            () = link.context.end().begun() => return,
            () = backoff.wait(&**link.runtime()) => {}
        }
    }
}

struct Reader {
    link: Arc<Link>,
    /// Of the latest attempt to make a mailbox.
    serial: u32,
    /// A reading was answered since the last failure.
    has_read: bool,
    pace: Pace,
}

impl Reader {
    /// Returns when the connection is of no use any more: it has failed, or it waits for a mailbox
    /// that is gone.
    async fn on_one_connection(&mut self) -> Result<(), Failure> {
        let link = Arc::clone(&self.link);
        let live = link.server.connect().await?;
        // It may lead to another server, whose records do not continue ours.
        self.look(&live).await?;
        loop {
            let Some(position) = link.hub.position() else {
                self.listen(&live).await?;
                continue;
            };
            let records = tokio::select! {
                biased;
                records = self.read(&live, position) => records?,
                () = link.hub.lost(position.serial) => return Ok(()),
            };
            self.has_read = true;
            records.iter().for_each(|record| self.tell(position.serial, record));
            if self.pace.is_due(&records, link.now()) {
                within(&**link.runtime(), Pace::PAUSE, link.hub.watches_an_entry()).await;
            }
            if link.hub.position().is_some_and(|at| at.checked + CHECK_AFTER <= link.now()) {
                self.look(&live).await?;
            }
        }
    }

    /// Makes a new mailbox, and has every target read.
    async fn listen(&mut self, live: &Live) -> Result<(), Failure> {
        self.serial = self.serial.wrapping_add(1);
        let link = &self.link;
        let call = Call::new(Script::Listen, link.session()).with(keys::mailbox(&link.id(), self.serial));
        let answer = self.ask(live, &call).await?;
        for id in link.hub.follow(answer.generation, self.serial, link.now()) {
            link.context.spawn("redis-target", read_target(Arc::clone(link), id));
        }
        Ok(())
    }

    /// Asks how the namespace and the mailbox stand, if there is a mailbox.
    async fn look(&self, live: &Live) -> Result<(), Failure> {
        let mut call = Call::new(Script::Look, self.link.session());
        if let Some(upkeep) = self.link.add_upkeep(&mut call) {
            let answer = self.ask(live, &call).await?;
            self.link.hub.kept(&upkeep, answer.kept(), self.link.now());
        }
        Ok(())
    }

    async fn ask(&self, live: &Live, call: &Call) -> Result<Answer, Failure> {
        let answer = self.link.call_on(live, call, self.link.config().timeout).await?;
        match answer.status {
            Status::Done => Ok(answer),
            Status::Lost => {
                self.link.end(EndReason::Lost);
                Err(strange("the session is over"))
            }
            _ => Err(strange("it refuses the newest mailbox")),
        }
    }

    async fn read(&self, live: &Live, position: Position) -> Result<Vec<Record>, Failure> {
        let server = &self.link.server;
        let stream = server.layout.stream(&keys::mailbox(&self.link.id(), position.serial));
        let (wait, after) = (MAILBOX_WAIT.as_millis().to_string(), format!("{RECORD_ID}{}", position.read));
        let parts =
            ["XREAD", "COUNT", RECORDS, "BLOCK", &wait, "STREAMS", &stream, &after].map(str::as_bytes);
        let limit = MAILBOX_WAIT + self.link.config().timeout.max(Duration::from_secs(2));
        Record::parse_all(server.send(live, &parts, limit).await?)
    }

    fn tell(&self, serial: u32, record: &Record) {
        let link = &self.link;
        if record.ends_session {
            link.end(EndReason::Lost);
        }
        if let Some(ttl) = record.opened {
            link.alarm.not_after(link.now() + ttl);
        }
        link.hub.tell(serial, record);
    }
}

/// Slows a reader down that is woken again and again together with many others.
///
/// Waking a process costs the server more than filling its mailbox, and after a pause one answer
/// has many records. A process that watches a single entry may be next for a lock, and never pauses.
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
pub(crate) async fn read_target(link: Arc<Link>, id: WatchId) {
    let mut backoff = Backoff::urgent();
    let mut was_refused = false;
    while let Some(reading) = link.hub.reading(id) {
        let result = tokio::select! {
            biased;
            () = link.context.end().begun() => return,
            result = put_target(&link, &reading) => result,
        };
        match result {
            Ok(Taken::Again) => {}
            Ok(Taken::Done) => return,
            Err(failure) => {
                tracing::debug!(session = %link.id(), %failure, "cannot read what is watched");
                // The reader of the mailbox does not notice a server that only refuses to write.
                if failure.kind == FailureKind::Refused && !std::mem::replace(&mut was_refused, true) {
                    link.hub.interrupt_one(id);
                }
                link.hub.failed(reading);
                backoff.wait(&**link.runtime()).await;
            }
        }
    }
}

async fn put_target(link: &Link, reading: &Reading) -> Result<Taken, Failure> {
    let (collection, name) = match &*reading.target {
        WatchTarget::Entry(key) => (key.collection(), key.name().as_str()),
        WatchTarget::Collection(collection) => (collection, ""),
        _ => return Ok(Taken::Done),
    };
    let call = Call::new(Script::Watch, link.session())
        .with(keys::mailbox(&link.id(), reading.serial))
        .with(digits(reading.id))
        .with(keys::place(collection))
        .with(name)
        .with(keys::watches(&reading.closed));
    let answer = link.call(&link.requests, &call).await?;
    if answer.status == Status::Lost {
        link.end(EndReason::Lost);
        return Ok(Taken::Done);
    }
    if answer.status == Status::Gone {
        link.hub.lose(reading.serial);
        return Ok(Taken::Again);
    }
    let entries = answer.page(collection)?.entries;
    let lineage = link.lineage();
    if lineage.generation() != answer.generation {
        return Ok(Taken::Again);
    }
    Ok(link.hub.put(reading, entries, answer.revision, lineage))
}

/// A watch of one session.
#[derive(Debug)]
pub(crate) struct Watch {
    link: Arc<Link>,
    id: WatchId,
}

impl Watch {
    /// Watches `target`.
    pub(crate) fn open(link: Arc<Link>, target: WatchTarget) -> Self {
        let (id, to_read) = link.hub.open(target);
        let watch = Self { link, id };
        watch.read_if(to_read);
        watch
    }

    fn read_if(&self, to_read: bool) {
        if to_read {
            self.link.context.spawn("redis-target", read_target(Arc::clone(&self.link), self.id));
        }
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let (item, to_read) = self.link.hub.poll(self.id, cx.waker());
        self.read_if(to_read);
        item
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.link.hub.close(self.id);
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
