//! The steps of a commit. [`CommitProtocol`] explains why they make it happen exactly once.
//!
//! The epoch is the version of the session's marker, so a write to the marker fences. The mark of a
//! commit is the name of its operation, in the node of its slot. The commits of a
//! [batch](crate::batch) share one.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{self, Attempt, CommitProtocol, EndReason, OpSlot, lock};
use ha_core::runtime::Instant;
use ha_core::spi::{Committed, Conflict, Key, Lineage, Listing, Order, Outcome, Revision, Stamp, Txn};

use crate::client::{Children, Connection, CreateMode, Node, Stat, Step, pipeline};
use crate::error::{Failure, FailureKind, MultiFailure};
use crate::keys;
use crate::read::page::PageRead;
use crate::read::read_nodes;
use crate::session::owned::Reservation;
use crate::session::{SessionInner, Verified};
use crate::txn::{Entered, Plan, Refused};

const COMMIT: &str = "commit";

/// A planned transaction, with what its attempts share.
pub(crate) struct Commit {
    plan: Plan,
    reservation: Reservation,
    own_mark: Arc<Mark>,
    /// The mark of the latest copy, which is not its own if that went in a batch.
    sent_mark: Arc<Mark>,
    /// Until when an attempt waits for a connection.
    give_up: Instant,
}

impl AsRef<Txn> for Commit {
    fn as_ref(&self) -> &Txn {
        self.plan.txn()
    }
}

/// What shows that a copy was applied: the name of an operation, in the node of a slot.
pub(crate) struct Mark {
    /// No further commit gets the slot while a mark needs it.
    op_slot: Arc<OpSlot>,
    path: String,
    operation: String,
}

impl Mark {
    /// The mark of another `operation` in the same slot.
    pub(crate) fn renamed(&self, operation: String) -> Self {
        Self { op_slot: Arc::clone(&self.op_slot), path: self.path.clone(), operation }
    }

    /// The step that leaves it.
    pub(crate) fn step(&self) -> Step {
        Step::Set { path: self.path.clone(), data: self.operation.clone().into_bytes(), version: None }
    }
}

/// The replies to one copy of a transaction.
struct Replies {
    results: Result<Vec<Option<Stat>>, MultiFailure>,
    reads: Reads,
}

/// What was read right behind a transaction, in the same round trip.
struct Reads {
    /// The positions of the pages whose collections were not listed, because they have an index.
    unlisted: Vec<usize>,
    /// The children of a collection, for each page that needs them.
    collections: VecDeque<Result<Option<Children>, Failure>>,
    /// The entries that are read by their names.
    entries: Result<VecDeque<Option<Node>>, Failure>,
}

impl CommitProtocol for SessionInner {
    type Plan = Commit;

    fn lineage(&self) -> Lineage {
        self.current_lineage()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Commit, Error> {
        self.rollback.admit_grants(&txn, self.context.now())?;
        let operation = self.next_operation();
        let plan = Plan::new(txn, operation.clone(), self.number, &self.schema)?;
        let reservation = self.reserve(plan.owned_bytes, COMMIT).await?;
        let op_slot = self.take_op_slot().await?;
        let path = self.schema.op_slot(self.context.id().as_str(), op_slot.number());
        let own_mark = Arc::new(Mark { op_slot: Arc::new(op_slot), path, operation });
        let sent_mark = Arc::clone(&own_mark);
        Ok(Commit { plan, reservation, own_mark, sent_mark, give_up: self.context.give_up_at() })
    }

    async fn send(self: &Arc<Self>, commit: &mut Commit, epoch: u64) -> Result<Attempt, Error> {
        match self.attempt(commit, epoch).await {
            Ok(attempt) => Ok(attempt),
            Err(failure) if failure.is_transient() => Ok(Attempt::NotApplied(failure.into_error(COMMIT))),
            Err(failure) => Err(self.error_for(failure, COMMIT).await),
        }
    }

    /// Each copy of this write is guarded by the same version, so at most one is applied.
    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        let fencing = async {
            let connection = self.verified().await?;
            match connection.set(&self.marker, &self.record, version_of(epoch)).await {
                Ok(marker) => {
                    self.saw(marker.modified);
                    Ok(epoch_of(marker.version))
                }
                Err(failure) if failure.kind == FailureKind::BadVersion => self.read_epoch(&connection).await,
                Err(failure) if failure.kind == FailureKind::NoNode => Err(self.lose_marker()),
                Err(failure) => Err(failure),
            }
        };
        fencing.await.map_err(|failure| failure.into_error(COMMIT))
    }

    /// The slot is ephemeral, so its absence counts only while the marker exists. The read is not
    /// older than the fence, since it follows the fence or a proof of life on its connection.
    async fn find(self: &Arc<Self>, commit: &Commit, _epoch: u64) -> Result<Option<Revision>, Error> {
        let Mark { path, operation, .. } = &*commit.sent_mark;
        let finding = async {
            let connection = self.verified().await?;
            let reading = connection.read(vec![path.clone(), self.marker.clone()], None).await?;
            connection.confirm()?;
            match reading.nodes.as_slice() {
                [Some(op_slot), _] if op_slot.data == operation.as_bytes() => {
                    self.saw(op_slot.stat.modified);
                    Ok(Some(Revision::new(op_slot.stat.modified)))
                }
                [_, Some(_marker)] => Ok(None),
                _ => Err(self.lose_marker()),
            }
        };
        finding.await.map_err(|failure| failure.into_error(COMMIT))
    }

    async fn read_back(self: &Arc<Self>, commit: &Commit, revision: Revision) -> Result<Committed, Error> {
        let mut listings = Vec::new();
        for page in pages(&commit.plan, revision.as_u64()) {
            listings.push(self.read_page(&page).await.map_err(|failure| failure.into_error(COMMIT))?);
        }
        Ok(Committed::new(revision, commit.plan.stamps(revision.as_u64()), listings, self.lineage()))
    }

    /// A conflict means that the entry is deleted already.
    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        backend::commit(self, Txn::new().delete(created.clone())).await.map(drop)
    }

    fn applied(&self, commit: &mut Commit) {
        commit.reservation.fill();
        self.owned.release(commit.plan.released_bytes);
    }
}

impl SessionInner {
    /// A name that no other operation has, of any session.
    pub(crate) fn next_operation(&self) -> String {
        format!("{}.{:x}", self.context.id(), self.context.next_operation())
    }

    /// Waits for a free slot. Behind thousands of commits that takes long, so it has no deadline
    /// while there is a connection on which they make progress.
    async fn take_op_slot(self: &Arc<Self>) -> Result<OpSlot, Error> {
        let mut taking = pin!(self.op_slots.take());
        loop {
            let next_check = self.context.give_up_at();
            tokio::select! {
                biased;
                op_slot = &mut taking => return Ok(op_slot),
                () = self.context.end().begun() => self.check_alive(COMMIT)?,
                () = async { self.context.runtime().sleep_until(next_check).await } => {}
            }
            if let Err(failure) = self.verified_by(self.context.now()).await.map(drop) {
                return Err(self.error_for(failure, COMMIT).await);
            }
        }
    }

    /// Sends one copy. An error means that the copy was not applied.
    async fn attempt(self: &Arc<Self>, commit: &mut Commit, epoch: u64) -> Result<Attempt, Failure> {
        let connection = self.verified_by(commit.give_up).await?;
        // Most queues are empty. The transaction then counts the entries, and nothing is listed.
        // That gives 1.6 times as many uncontended locks a second, and 1.5 times with 64 mutexes at
        // once (loopback, test profile).
        let entered = commit.plan.entered(&self.schema).filter(|it| !self.children_cache.has(&it.queue));
        let counted = entered.as_ref().map(|entered| &*entered.queue);
        let Replies { results, mut reads } = tokio::select! {
            biased;
            replies = self.send_copy(&connection, commit, epoch, counted) => replies,
            // The end of the session waits until the connection is dropped.
            () = self.context.end().begun() => return Ok(in_doubt(&Failure::ended())),
        };
        let results = match results {
            Ok(results) => results,
            Err(failed) if failed.step.is_some() => {
                return self.refused(&connection, commit, epoch, failed).await;
            }
            Err(failed) if failed.failure.is_not_applied() => return Err(failed.failure),
            Err(failed) => return Ok(in_doubt(&failed.failure)),
        };
        // On a new connection the copy may have gone to a restored store.
        if let Err(failure) = connection.confirm() {
            return Ok(in_doubt(&failure));
        }
        let Some(revision) = Plan::revision(&results) else { return Ok(in_doubt(&Failure::incomplete())) };
        self.saw(revision);
        if let Some(Entered { queue, name }) = entered {
            reads.collections.push_back(match Plan::count(&results) {
                Some(1) => Ok(Some(Children { names: vec![name], changed: revision })),
                _ => connection.children(&queue).await,
            });
        }
        let plan = &commit.plan;
        let Ok(listings) = self.listings(&connection, plan, revision, reads).await else {
            return Ok(Attempt::Applied(Revision::new(revision)));
        };
        let committed =
            Committed::new(Revision::new(revision), plan.stamps(revision), listings, self.lineage());
        Ok(Attempt::Decided(Outcome::Committed(committed)))
    }

    /// Pipelines the nodes that the transaction needs, the transaction, and its reads. A collection
    /// that is `counted` is not listed.
    async fn send_copy(
        self: &Arc<Self>,
        connection: &Verified,
        commit: &mut Commit,
        epoch: u64,
        counted: Option<&str>,
    ) -> Replies {
        let Commit { plan, own_mark, sent_mark, .. } = commit;
        *sent_mark = Arc::clone(own_mark);
        let Mark { op_slot, path: op_slot_path, .. } = &**own_mark;
        let missing = self.collections.missing(&plan.collections);
        let mut needed: Vec<_> = missing.iter().map(|path| (path, CreateMode::Container)).collect();
        if !lock(&self.created_op_slots).contains(&op_slot.number()) {
            needed.push((op_slot_path, CreateMode::Ephemeral));
        }
        let mut entries = Vec::new();
        let mut collections = Vec::new();
        let mut unlisted = Vec::new();
        for (at, read) in plan.txn().reads().iter().enumerate() {
            match read.page.order() {
                Order::Only { name } => entries.push(self.schema.entry(&read.collection.key(name.clone()))),
                _ if counted.is_some() => {}
                Order::Name { .. }
                    if self.indexes.get(&self.schema.collection(&read.collection)).is_some() =>
                {
                    unlisted.push(at)
                }
                _ => collections.push(self.schema.collection(&read.collection)),
            }
        }
        let request = || plan.request(&self.marker, version_of(epoch), counted, own_mark.step());
        // A batch goes later, so nothing can be pipelined around it.
        let is_bare = needed.is_empty() && entries.is_empty() && collections.is_empty();
        if is_bare && let Some(queue) = plan.batchable_in() {
            let reads = Reads { unlisted, collections: VecDeque::new(), entries: Ok(VecDeque::new()) };
            return Replies {
                results: self.send_batched(connection, request, queue, sent_mark).await,
                reads,
            };
        }
        let (created, results, collections, entries) = tokio::join!(
            biased;
            Box::pin(pipeline(needed.iter().map(|(path, mode)| connection.create(path, b"", *mode)))),
            Box::pin(connection.multi(request())),
            Box::pin(pipeline(collections.iter().map(|path| connection.children(path)))),
            Box::pin(read_nodes(connection, entries)),
        );
        // If a creation failed, the transaction fails too, and its failure says more.
        let mut failures = created.iter().filter_map(|created| created.as_ref().err());
        if !created.is_empty() && failures.all(|failure| failure.kind == FailureKind::Exists) {
            lock(&self.created_op_slots).insert(op_slot.number());
            self.collections.add(missing);
        }
        Replies { results, reads: Reads { unlisted, collections: collections.into(), entries } }
    }

    /// Handles a transaction of which the server refused a step.
    async fn refused(
        self: &Arc<Self>,
        connection: &Verified,
        commit: &Commit,
        epoch: u64,
        failed: MultiFailure,
    ) -> Result<Attempt, Failure> {
        match commit.plan.refused(failed) {
            // The kit's next check reports the end.
            Refused::NoMarker => self.end(EndReason::Lost),
            Refused::Fenced => self.context.learn_epoch(epoch, self.read_epoch(connection).await?),
            Refused::NoOpSlot => _ = lock(&self.created_op_slots).remove(&commit.own_mark.op_slot.number()),
            Refused::NoParent(key) => self.create_collection(connection, &key).await?,
            Refused::Conflict(key) => {
                return Ok(Attempt::Decided(Outcome::Conflict(Conflict::new(vec![key], self.lineage()))));
            }
            Refused::Failed(failure) => return Err(failure),
        }
        Ok(Attempt::Again)
    }

    /// Reads the version of the marker.
    async fn read_epoch(self: &Arc<Self>, connection: &Verified) -> Result<u64, Failure> {
        let marker = connection.get(&self.marker).await?;
        connection.confirm()?;
        marker.map(|marker| epoch_of(marker.stat.version)).ok_or_else(|| self.lose_marker())
    }

    /// Creates the collection of `key` and its ancestors. Any of them may have been removed.
    async fn create_collection(&self, connection: &Connection, key: &Key) -> Result<(), Failure> {
        let collection = self.schema.collection(key.collection());
        self.collections.remove(&collection);
        let skeleton = self.schema.skeleton();
        let mut nodes: Vec<_> =
            skeleton.iter().map(|path| (&**path, &b""[..], CreateMode::Persistent)).collect();
        nodes.push((&collection, b"", CreateMode::Container));
        connection.create_missing(&nodes).await
    }

    /// Completes the listings of a commit at `revision` from what was read behind it.
    async fn listings(
        &self,
        connection: &Verified,
        plan: &Plan,
        revision: u64,
        Reads { unlisted, mut collections, entries }: Reads,
    ) -> Result<Vec<Listing>, Failure> {
        let mut entries = entries?;
        let mut listings = Vec::new();
        for (at, page) in pages(plan, revision).into_iter().enumerate() {
            if unlisted.contains(&at) {
                listings.push(Box::pin(self.unlisted_page(connection, &page)).await?);
                continue;
            }
            if page.only().is_some() {
                let node = entries.pop_front().flatten();
                node.iter().for_each(|node| self.saw(node.stat.modified));
                listings.push(page.single_listing(node.as_ref(), revision, self.lineage()));
                continue;
            }
            let children = collections.pop_front().ok_or_else(Failure::incomplete)??;
            listings.push(match self.only_own(plan, &page, children.as_ref(), revision) {
                Some(listing) => listing,
                None => self.page(connection, &page, children).await?,
            });
        }
        connection.confirm().map(|()| listings)
    }

    /// The listing of a collection that holds only the entry that this commit created. The entry
    /// need not be read. That gives 1.4 times as many uncontended locks a second (loopback, test
    /// profile).
    fn only_own(
        &self,
        plan: &Plan,
        page: &PageRead,
        children: Option<&Children>,
        revision: u64,
    ) -> Option<Listing> {
        let [node] = children?.names.as_slice() else { return None };
        let own = plan.own_creation(page.collection(), &keys::name(node)?, revision)?;
        self.children_cache.remove(&self.schema.collection(page.collection()));
        page.holds(&own).then(|| Listing::new(vec![own], false, Revision::new(revision), self.lineage()))
    }
}

/// The pages that a commit at `revision` reads back.
fn pages(plan: &Plan, revision: u64) -> Vec<PageRead> {
    let reads = plan.txn().reads().iter();
    reads.map(|read| PageRead::new(read.collection.clone(), read.page.clone()).at_commit(revision)).collect()
}

/// A copy may have been applied. If it was not and the session lives, the kit sends another one.
fn in_doubt(failure: &Failure) -> Attempt {
    Attempt::Unknown(Failure::new(FailureKind::Unknown, failure).into_error(COMMIT))
}

fn epoch_of(version: i32) -> u64 {
    u64::from(version.cast_unsigned())
}

fn version_of(epoch: u64) -> i32 {
    (epoch as u32).cast_signed()
}
