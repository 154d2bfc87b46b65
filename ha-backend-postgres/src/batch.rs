//! Sends the waiting commits and reads of a session together, one call at a time.
//!
//! A process needs one connection for them, however many tasks it has, and they share one flush.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::repeat_n;
use std::sync::Arc;

use ha_core::backend::Attempt;
use ha_core::spi::{Conflict, Lineage, Listing, Outcome, ReadBack, Revision};
use ha_core::{Error, ErrorKind};
use tokio::sync::{mpsc, oneshot};
use tokio_postgres::types::Type;

use crate::error::malformed;
use crate::keys::{self, Row, bigint};
use crate::session::{Answer, Call, SessionInner};
use crate::txn::{Request, Scan};

pub(crate) const COMMIT: &str = "commit";
pub(crate) const LIST: &str = "list";
/// What an operator sees of a batch whose commits write nothing.
const CHECK: &str = "check";

/// A batch is closed at this [weight](Request::weight). That bounds how long it holds its locks,
/// and how many those are.
const WEIGHT_MAX: usize = 256;

/// For how many places a floor is remembered.
const FLOORS_MAX: usize = 4_096;

/// The way to the task that sends the batches.
#[derive(Debug)]
pub(crate) struct Batcher(mpsc::UnboundedSender<Queued>);

/// One copy of a transaction, for the epoch and the generation in which the kit has admitted it.
#[derive(Debug)]
struct Queued {
    operation: &'static str,
    request: Arc<Request>,
    epoch: u64,
    generation: u64,
    reply: oneshot::Sender<Result<Attempt, Error>>,
}

struct Sender {
    session: Arc<SessionInner>,
    queue: mpsc::UnboundedReceiver<Queued>,
    floors: Floors,
}

/// For each place, a revision before which none of its entries was created.
///
/// An old snapshot anywhere in the database keeps deleted rows. Without a floor, each lock would
/// scan all its earlier queue entries.
#[derive(Debug, Default)]
struct Floors {
    generation: u64,
    places: BTreeMap<Vec<u8>, i64>,
}

impl Batcher {
    pub(crate) fn start(session: &Arc<SessionInner>) -> Self {
        let (sender, queue) = mpsc::unbounded_channel();
        let task = Sender { session: Arc::clone(session), queue, floors: Floors::default() };
        session.context.spawn("postgres-requests", task.run());
        Self(sender)
    }

    /// Sends one copy of `request` with the next batch.
    pub(crate) async fn send(
        &self,
        operation: &'static str,
        request: &Arc<Request>,
        epoch: u64,
        generation: u64,
    ) -> Result<Attempt, Error> {
        let (reply, replied) = oneshot::channel();
        let ended =
            || Error::new(ErrorKind::Unavailable, operation).because("the session has stopped sending");
        if self.0.send(Queued { operation, request: Arc::clone(request), epoch, generation, reply }).is_err()
        {
            return Ok(Attempt::NotApplied(ended()));
        }
        replied.await.unwrap_or_else(|_| Ok(Attempt::Unknown(ended())))
    }
}

impl Sender {
    async fn run(mut self) {
        let session = Arc::clone(&self.session);
        loop {
            tokio::select! {
                biased;
                () = session.context.end().begun() => break,
                first = self.queue.recv() => match first {
                    Some(first) => self.send(&session, first).await,
                    None => break,
                },
            }
        }
        self.queue.close();
        while let Some(queued) = self.queue.recv().await {
            // The kit checks the session before the next copy.
            queued.answer(Ok(Attempt::Again));
        }
    }

    /// Sends `first`, and what else waits once there is a connection.
    async fn send(&mut self, session: &SessionInner, first: Queued) {
        let turn = session.turn(first.operation).await;
        let waiting = std::iter::once(first).chain(std::iter::from_fn(|| self.queue.try_recv().ok()));
        let turn = match turn {
            Ok(turn) => turn,
            Err(error) => return waiting.for_each(|queued| queued.fail(&error, false)),
        };
        let (mut call, epoch) = (session.call(LIST, "commit"), session.context.epoch());
        let (mut batch, mut weight) = (Vec::new(), 0);
        for queued in waiting {
            if (queued.epoch, queued.generation) != (epoch, call.known.generation()) {
                queued.answer(Ok(Attempt::Again));
                continue;
            }
            if queued.operation == COMMIT && call.operation != COMMIT {
                call.operation = if queued.request.operation > 0 { COMMIT } else { CHECK };
            }
            weight += queued.request.weight();
            batch.push(queued);
            if weight >= WEIGHT_MAX {
                break;
            }
        }
        if batch.is_empty() {
            return turn.pass();
        }
        self.floors.enter(call.known.generation());
        let requests: Vec<&Request> = batch.iter().map(|queued| &*queued.request).collect();
        match turn.send(self.arguments(call, epoch, &requests)).await {
            Ok(answer) if answer.numbers.is_empty() => {
                session.context.learn_epoch(epoch, answer.epoch.max(epoch));
                batch.into_iter().for_each(|queued| queued.answer(Ok(Attempt::Again)));
            }
            Ok(answer) if answer.numbers.len() == 2 * batch.len() => self.deliver(batch, answer),
            Ok(_) => batch.into_iter().for_each(|queued| queued.fail(&malformed(COMMIT), true)),
            Err(error) => batch.into_iter().for_each(|queued| queued.fail(&error, true)),
        }
    }

    fn arguments<'a>(&self, mut call: Call<'a>, epoch: u64, requests: &[&'a Request]) -> Call<'a> {
        fn column<'a, R: 'a, T>(rows: &[&'a R], cell: impl Fn(&'a R) -> T) -> Vec<T> {
            rows.iter().map(|row| cell(row)).collect()
        }
        let distinct = |part: fn(&Request) -> &BTreeSet<Vec<u8>>| {
            let all = requests.iter().flat_map(|request| part(request)).map(Vec::as_slice);
            Vec::from_iter(all.collect::<BTreeSet<&'a [u8]>>())
        };
        let running = |count: fn(&Request) -> usize| {
            let mut sum = 0;
            let add = |request: &&Request| {
                sum += i32::try_from(count(request)).unwrap_or_default();
                sum
            };
            requests.iter().map(add).collect::<Vec<_>>()
        };
        let steps: Vec<_> = requests.iter().flat_map(|request| &request.steps).collect();
        let scans: Vec<_> = requests.iter().flat_map(|request| &request.scans).collect();
        let txns = (1..).zip(requests).flat_map(|(txn, request)| repeat_n::<i32>(txn, request.steps.len()));
        call.work_sets = distinct(|request| &request.work_sets);
        call.with(bigint(epoch), Type::INT8)
            .with(distinct(|request| &request.recipes), Type::BYTEA_ARRAY)
            .with(rounds(requests), Type::INT4_ARRAY)
            .with(column(requests, |request| request.operation), Type::INT8_ARRAY)
            .with(column(requests, |request| request.txn.is_granting()), Type::BOOL_ARRAY)
            .with(running(|request| request.steps.len()), Type::INT4_ARRAY)
            .with(running(|request| request.scans.len()), Type::INT4_ARRAY)
            .with(txns.collect::<Vec<_>>(), Type::INT4_ARRAY)
            .with(column(&steps, |step| step.kind.cast_signed()), Type::CHAR_ARRAY)
            .with(column(&steps, |step| step.place.as_slice()), Type::BYTEA_ARRAY)
            .with(column(&steps, |step| step.key.name().as_str().as_bytes()), Type::BYTEA_ARRAY)
            .with(column(&steps, |step| step.stamp), Type::INT8_ARRAY)
            .with(column(&steps, |step| &step.value[..]), Type::BYTEA_ARRAY)
            .with(column(&scans, |scan| scan.place.as_slice()), Type::BYTEA_ARRAY)
            .with(column(&scans, |scan| scan.sort.cast_signed()), Type::CHAR_ARRAY)
            .with(column(&scans, |scan| scan.name.as_slice()), Type::BYTEA_ARRAY)
            .with(column(&scans, |scan| self.floors.of(scan)), Type::INT8_ARRAY)
            .with(column(&scans, |scan| scan.high), Type::INT8_ARRAY)
            .with(column(&scans, |scan| scan.limit), Type::INT4_ARRAY)
    }

    fn deliver(&mut self, batch: Vec<Queued>, answer: Answer) {
        let Answer { lineage, numbers, rows, .. } = answer;
        let (mut rows, mut first_page) = (keys::by_tag(rows), 1);
        let (revisions, verdicts) = numbers.split_at(batch.len());
        for (queued, (revision, verdict)) in batch.into_iter().zip(revisions.iter().zip(verdicts)) {
            let (request, revision) = (&queued.request, keys::revision(*revision));
            let outcome = match usize::try_from(*verdict) {
                Ok(0) => {
                    let pages = (first_page..).zip(request.txn.reads().iter().zip(&request.scans));
                    let reads = pages.map(|(tag, (read, scan))| {
                        let listing = listing(rows.remove(&tag).unwrap_or_default(), read, revision, lineage);
                        self.floors.learn(scan, &listing);
                        listing
                    });
                    Ok(Outcome::Committed(request.committed(revision, reads.collect(), lineage)))
                }
                Ok(step) => match request.steps.get(step - 1) {
                    Some(step) => Ok(Outcome::Conflict(Conflict::new(vec![step.key.clone()], lineage))),
                    None => Err(malformed(COMMIT)),
                },
                Err(_) => Err(Error::new(ErrorKind::Recovering, COMMIT)
                    .because("grants are held back after a restart, a promotion or a restore; try later")
                    .with_until(lineage.hold_until().unwrap_or(self.session.context.now()))
                    .with_lineage(lineage)),
            };
            first_page += bigint(request.scans.len());
            queued.answer(outcome.map(Attempt::Decided));
        }
    }
}

/// Cuts a batch into rounds, in which no request writes a recipe that another one uses. Returns the
/// number of the last request of each.
fn rounds(requests: &[&Request]) -> Vec<i32> {
    let (mut rounds, mut is_written) = (Vec::new(), BTreeMap::new());
    for (number, request) in (1..).zip(requests) {
        let writes = request.operation > 0;
        let collides = |recipe| is_written.get(recipe).is_some_and(|written| *written || writes);
        if request.recipes.iter().any(collides) {
            is_written.clear();
        } else {
            rounds.pop();
        }
        rounds.push(number);
        is_written.extend(request.recipes.iter().map(|recipe| (recipe, writes)));
    }
    rounds
}

fn listing(rows: Vec<Row>, read: &ReadBack, revision: Revision, lineage: Lineage) -> Listing {
    let mut entries: Vec<_> = rows.into_iter().map(|row| row.into_entry(&read.collection)).collect();
    let has_more = entries.len() > read.page.limit();
    entries.truncate(read.page.limit());
    Listing::new(entries, has_more, revision, lineage)
}

impl Queued {
    fn answer(self, attempt: Result<Attempt, Error>) {
        // The caller of a read may have stopped waiting.
        drop(self.reply.send(attempt));
    }

    /// Any error can come after the server has applied the batch, except that the session is over.
    fn fail(self, cause: &Error, was_sent: bool) {
        let error = Error::new(cause.kind(), self.operation).on(cause.subject()).because(cause.reason());
        let may_be_applied = was_sent && self.request.operation > 0;
        self.answer(match cause.kind() {
            ErrorKind::SessionLost | ErrorKind::Closed => Err(error),
            _ if may_be_applied => Ok(Attempt::Unknown(error)),
            ErrorKind::Unavailable => Ok(Attempt::NotApplied(error)),
            _ => Err(error),
        });
    }
}

impl Floors {
    /// A rollback can bring older entries back.
    fn enter(&mut self, generation: u64) {
        if self.generation != generation || self.places.len() > FLOORS_MAX {
            *self = Self { generation, places: BTreeMap::new() };
        }
    }

    fn of(&self, scan: &Scan) -> i64 {
        self.places.get(&scan.place).copied().unwrap_or(0)
    }

    /// Learns from a page that shows the oldest entry of its place, or that there is none.
    fn learn(&mut self, scan: &Scan, listing: &Listing) {
        let oldest = match scan.sort {
            b'o' => listing.entries().first(),
            b'y' if !listing.has_more() => listing.entries().last(),
            _ => return,
        };
        let floor = oldest.map_or(listing.revision(), |entry| entry.created());
        let known = self.places.entry(scan.place.clone()).or_default();
        *known = bigint(floor.as_u64()).min(scan.high).max(*known);
    }
}

#[cfg(test)]
mod tests {
    use ha_core::spi::{Collection, Name, Txn};

    use super::*;
    use crate::keys::Layout;

    #[test]
    fn a_round_ends_before_a_request_that_shares_a_recipe_with_a_write() {
        let name = |text: &str| Name::parse(text).unwrap();
        // Each letter is a recipe. A request in upper case writes.
        let request = |recipes: &str| {
            let key = |recipe: char| Collection::parse(&[&recipe.to_string()]).unwrap().key(name("k"));
            let txn = recipes.to_lowercase().chars().map(key).fold(Txn::new(), Txn::absent);
            let operation = recipes.starts_with(char::is_uppercase).into();
            Request { operation, ..Request::new(&Layout::new(name("space")), txn).unwrap() }
        };
        for (batch, expected) in [
            ("A B c c", &[4][..]),
            ("A A", &[1, 2]),
            ("A a a", &[1, 3]),
            ("a B A", &[2, 3]),
            ("AB cb A", &[1, 3]),
        ] {
            let requests: Vec<_> = batch.split(' ').map(request).collect();
            assert_eq!(rounds(&requests.iter().collect::<Vec<_>>()), expected, "{batch}");
        }
    }
}
