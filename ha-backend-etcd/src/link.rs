//! What the parts of one session share.

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::{Backoff, Instant, Runtime};
use ha_core::spi::{
    Collection, CollectionNames, CollectionPage, Cursor, Lineage, Listing, Page, Revision, SessionId,
};
use ha_core::{Error, ErrorKind};
use tokio::sync::Mutex;

use crate::caller::Client;
use crate::client::{
    Failure, FailureKind, Found, Header, Kv, Lease, Read, Sort, Step, TxnAnswer, TxnRequest,
};
use crate::joint::Batcher;
use crate::keys::Layout;
use crate::over::{Over, Why};
use crate::page::{PageRead, Shown};
use crate::past::StaleFilter;
use crate::pool::Member;
use crate::slots::Slots;

/// How much of what a commit reads back is remembered.
const LATEST_MAX: usize = 4;

/// How many keys one request reads to find collections.
const KEYS_READ: usize = 1_000;

/// A session, or an observer, as everything that belongs to it sees it.
pub(crate) struct SessionInner {
    pub(crate) client: Client,
    pub(crate) layout: Layout,
    pub(crate) id: SessionId,
    /// What was granted; `None` for an observer.
    pub(crate) grant: Option<GrantedLease>,
    /// The key of the session's record; of an observer, one where nothing ever is.
    pub(crate) record: Vec<u8>,
    /// The value of the record.
    pub(crate) label: Vec<u8>,
    /// At which revision the record was modified last: what every transaction is guarded by.
    pub(crate) fence: AtomicU64,
    pub(crate) slots: Slots,
    pub(crate) batcher: Batcher,
    /// How many transactions were in doubt, because their answers were lost, until it was found out what became of them.
    pub(crate) doubts: AtomicU64,
    pub(crate) over: Over,
    /// When the latest renewal began, while it is under way.
    pub(crate) renewing_since: std::sync::Mutex<Option<Instant>>,
    /// The history that the session belongs to. In another one it is over.
    generation: u64,
    operations: AtomicU64,
    /// The latest revision at which the session is known to have been alive.
    alive_at: AtomicU64,
    pub(crate) stale_filter: StaleFilter,
    /// The latest revision that was shown, by a watch or by a member that was asked alone: answers that the others agreed to are not older anyway.
    latest_shown: AtomicU64,
    killing: Mutex<()>,
    /// What the latest commit that read a little back has shown, and its revision.
    latest: std::sync::Mutex<(u64, Vec<Kv>)>,
}

/// The lease of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct GrantedLease {
    pub(crate) lease: i64,
    pub(crate) ttl: Duration,
}

/// The session is over, so that nothing can be found out any more.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ended(pub(crate) Why);

impl SessionInner {
    pub(crate) fn new(
        client: Client,
        layout: Layout,
        id: SessionId,
        grant: Option<GrantedLease>,
        label: Vec<u8>,
    ) -> Self {
        Self {
            record: layout.session(id.as_str()),
            generation: client.rollback.generation(),
            client,
            layout,
            id,
            grant,
            label,
            fence: AtomicU64::new(0),
            slots: Slots::default(),
            batcher: Batcher::default(),
            doubts: AtomicU64::new(0),
            over: Over::default(),
            renewing_since: std::sync::Mutex::default(),
            operations: AtomicU64::new(0),
            alive_at: AtomicU64::new(0),
            stale_filter: StaleFilter::default(),
            latest_shown: AtomicU64::new(0),
            killing: Mutex::default(),
            latest: std::sync::Mutex::default(),
        }
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.client.runtime
    }

    /// The lineage of an answer that is given now.
    pub(crate) fn lineage(&self) -> Lineage {
        self.client.rollback.lineage(self.client.now())
    }

    /// Refuses `operation` once the session is over, or its history is.
    pub(crate) fn check(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        self.check_history();
        self.over.check(operation)
    }

    /// Ends the session once its history is over.
    fn check_history(self: &Arc<Self>) {
        if self.generation != self.client.rollback.generation() {
            self.end(Why::History);
        }
    }

    /// The session is over. Whatever its lease still has is ended in the background.
    pub(crate) fn end(self: &Arc<Self>, why: Why) -> Ended {
        if self.over.set(why) && why != Why::Closed && self.grant.is_some() {
            let session = Arc::clone(self);
            self.spawn("etcd-revoke", async move { session.revoke_own_lease().await });
        }
        Ended(self.over.why().unwrap_or(why))
    }

    /// The lease, for what an observer cannot do.
    pub(crate) fn require_lease(&self, operation: &'static str) -> Result<GrantedLease, Error> {
        self.grant.ok_or_else(|| {
            Error::new(ErrorKind::Unsupported, operation)
                .because("an observer has no lease and only reads and watches; open a session with a ttl")
        })
    }

    /// A name that no other operation of any session has.
    pub(crate) fn next_operation(&self) -> String {
        format!("{}.{:x}", self.id, self.operations.fetch_add(1, Ordering::Relaxed))
    }

    /// Starts a task.
    pub(crate) fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.runtime().spawn(name, Box::pin(task));
    }

    /// The session was alive at `revision`: its record was there.
    pub(crate) fn note_alive(&self, revision: u64) {
        self.alive_at.fetch_max(revision, Ordering::AcqRel);
        self.stale_filter.note(revision, self.client.now());
    }

    /// Whether the session is known to have been alive at `revision`.
    pub(crate) fn was_alive(&self, revision: u64) -> bool {
        self.alive_at.load(Ordering::Acquire) >= revision
    }

    /// A commit at `revision` has read this back.
    pub(crate) fn read_back(&self, revision: u64, found: &[Found]) {
        if let [Found { kvs, .. }] = found
            && kvs.len() <= LATEST_MAX
        {
            *lock(&self.latest) = (revision, kvs.clone());
        }
    }

    /// What there was at `key`, if that is not older than whatever the session has seen: who waits in a queue has just been shown who is ahead.
    pub(crate) fn latest_of(&self, key: &[u8]) -> Option<(u64, Kv)> {
        let seen = self.seen().revision;
        let latest = lock(&self.latest);
        let kv = latest.1.iter().find(|kv| kv.key == key).filter(|_| latest.0 >= seen)?;
        Some((latest.0, kv.clone()))
    }

    /// Reads, and notices when the history is over.
    pub(crate) async fn read(self: &Arc<Self>, read: Read) -> Result<(Header, Found), Failure> {
        let result = self.client.read(read).await;
        if result.is_err() && self.client.suspects_rollback() {
            self.check_for_rollback().await;
        }
        // Somebody else may have found that out: an observer only reads.
        self.check_history();
        result
    }

    /// Reads what is not older than whatever the session has committed or was shown, at one member alone if that has it.
    pub(crate) async fn read_seen(self: &Arc<Self>, read: Read) -> Result<(Header, Found), Failure> {
        match self.client.read_serializable(read.clone(), self.seen()).await {
            Some((header, found)) => {
                self.show(header.revision);
                Ok((header, found))
            }
            None => self.read(read).await,
        }
    }

    /// What is known of the store, and what the session was shown of it.
    fn seen(&self) -> Header {
        let mut seen = self.client.rollback.known();
        seen.revision = seen.revision.max(self.latest_shown.load(Ordering::Acquire));
        seen
    }

    /// Reads at an instant at which the session was alive; `None` if it is over. Its end takes its entries along, which must not be taken for deletions.
    ///
    /// If `is_seen`, what is read may be as old as [what the session has seen](Self::read_seen).
    pub(crate) async fn read_living(
        self: &Arc<Self>,
        read: Read,
        is_seen: bool,
    ) -> Result<Option<(Header, Found)>, Failure> {
        if self.grant.is_none() {
            return if is_seen { self.read_seen(read).await } else { self.read(read).await }.map(Some);
        }
        let reads = |serializable| {
            let record = Read::revisions(self.record.clone());
            let steps = [read.clone(), record].map(|read| Step::Read(Read { serializable, ..read }));
            TxnRequest { then: steps.into(), ..TxnRequest::default() }
        };
        if is_seen && let Some(answer) = self.client.read_txn_serializable(reads(true), self.seen()).await {
            self.show(answer.header.revision);
            return Ok(self.living(answer));
        }
        let answer = self.client.read_txn(reads(false)).await;
        if answer.is_err() && self.client.suspects_rollback() {
            self.check_for_rollback().await;
        }
        Ok(self.living(answer?))
    }

    fn living(self: &Arc<Self>, mut answer: TxnAnswer) -> Option<(Header, Found)> {
        let record = answer.found.pop()?;
        if record.kvs.is_empty() {
            self.end(Why::Lost);
            return None;
        }
        self.note_alive(answer.header.revision);
        Some((answer.header, answer.found.pop()?))
    }

    /// Somebody is about to be shown the state at `revision`.
    pub(crate) fn show(&self, revision: u64) {
        self.latest_shown.fetch_max(revision, Ordering::AcqRel);
    }

    /// Answers do not continue the history. A session finds out by a write; for an observer nothing is at stake.
    pub(crate) async fn check_for_rollback(self: &Arc<Self>) {
        if self.grant.is_none() {
            self.end(Why::History);
            return;
        }
        let fence = self.fence.load(Ordering::Acquire);
        if let Ok(killed) = self.kill(fence).await {
            tracing::debug!(session = %self.id, killed, "the history continues");
        }
    }

    /// Reads a page at one instant, not before this call unless it is relaxed.
    pub(crate) async fn list(
        self: &Arc<Self>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Failure> {
        let read = PageRead::new(collection.clone(), page);
        loop {
            match self.page(&read).await {
                Err(failure) if failure.kind == FailureKind::Compacted => {}
                result => return result,
            }
        }
    }

    /// Finds collections. The server cannot skip what is below a name, so that a page takes the names among the keys of one answer; the next one skips.
    pub(crate) async fn collections(
        self: &Arc<Self>,
        page: &CollectionPage,
    ) -> Result<CollectionNames, Failure> {
        let range = self.layout.below(page);
        let read = Read { range, sort: Sort::Name, limit: KEYS_READ, keys_only: true, ..Read::default() };
        let (header, found) = self.read(read).await?;
        let keys = found.kvs.iter().map(|kv| kv.key.as_slice());
        let (names, next) = self.layout.segments(page, keys, found.more);
        let next = next.and_then(|next| Cursor::new(next).ok());
        Ok(CollectionNames::new(names, next, Revision::new(header.revision), self.lineage()))
    }

    /// Reads a page.
    pub(crate) async fn page(self: &Arc<Self>, page: &PageRead) -> Result<Listing, Failure> {
        let Some(read) = page.read(&self.layout) else {
            let (header, _) = self.read(Read::revisions(self.record.clone())).await?;
            return Ok(page.nothing(header.revision, self.lineage()));
        };
        let read = if page.is_relaxed() { self.read_seen(read).await } else { self.read(read).await };
        let (header, found) = read?;
        self.shown(page, found, header.revision).await
    }

    /// The listing from what was read at `revision`, and from a second read at the same revision where that takes one.
    pub(crate) async fn shown(
        self: &Arc<Self>,
        page: &PageRead,
        found: Found,
        revision: u64,
    ) -> Result<Listing, Failure> {
        match page.shown(&self.layout, found, revision, self.lineage()) {
            Shown::Whole(listing) => Ok(listing),
            Shown::Siblings { found, read } => {
                let (_, siblings) = self.read(read).await?;
                Ok(page.with_siblings(&self.layout, found, siblings, revision, self.lineage()))
            }
        }
    }

    /// Kills every copy of a request that was guarded by `fence` and is not done yet. Returns the fence to use from now on.
    ///
    /// All copies of this kill are guarded by the same fence, so that only one is done, whatever becomes of the answers.
    pub(crate) async fn kill(self: &Arc<Self>, fence: u64) -> Result<u64, Ended> {
        let grant = self.grant.ok_or(Ended(Why::Closed))?;
        let _one_at_a_time = self.killing.lock().await;
        let mut backoff = Backoff::urgent();
        loop {
            // It may be found out by time that another cluster has taken the place of ours.
            self.check_history();
            let current = self.fence.load(Ordering::Acquire);
            if current != fence {
                return Ok(current);
            }
            if let Some(why) = self.over.why() {
                return Err(Ended(why));
            }
            let floor = self.client.rollback.known();
            match self.client.txn_unverified(self.bump(fence, grant.lease)).await {
                Ok((member, answer)) => match self.bumped(&member, fence, floor, &answer) {
                    Some(Ok(next)) => {
                        self.fence.store(next, Ordering::Release);
                        return Ok(next);
                    }
                    Some(Err(why)) => return Err(self.end(why)),
                    None => {}
                },
                Err(failure) if failure.kind == FailureKind::LeaseNotFound => return Err(self.end(Why::Lost)),
                Err(failure) => tracing::debug!(session = %self.id, %failure, "cannot resolve yet"),
            }
            backoff.wait(&**self.runtime()).await;
        }
    }

    /// What the answer to a bump says: the fence in force, or why the session is over; `None` if it was one member's mistake.
    fn bumped(
        &self,
        member: &Member,
        fence: u64,
        floor: Header,
        answer: &TxnAnswer,
    ) -> Option<Result<u64, Why>> {
        if self.client.verify(member, floor.floor_of(answer.succeeded), answer.header).is_err() {
            // What another cluster has decided says nothing about ours, which may be slow just now while the address of one member was given away.
            let is_ours = floor.cluster == answer.header.cluster;
            return is_ours.then(|| Err(self.roll_back(answer.header)));
        }
        if answer.succeeded {
            return Some(Ok(answer.header.revision));
        }
        let record = answer.found.first().and_then(|found| found.kvs.first());
        Some(match record {
            None => Err(Why::Lost),
            // A restored record, in a store that has been written to since.
            Some(kv) if kv.modified < fence => Err(self.roll_back(answer.header)),
            Some(kv) => Ok(kv.modified),
        })
    }

    /// A write is decided by the majority: what its answer says about the history is proven.
    fn roll_back(&self, answer: Header) -> Why {
        self.client.rollback.roll_back(self.generation, answer, self.client.now());
        Why::History
    }

    fn bump(&self, fence: u64, lease: i64) -> TxnRequest {
        TxnRequest {
            when: vec![self.fenced(fence)],
            then: vec![Step::Put {
                key: self.record.clone(),
                value: self.label.clone(),
                lease: Lease::Of(lease),
            }],
            otherwise: vec![Step::Read(Read::revisions(self.record.clone()))],
        }
    }

    /// Sees to it that an observer knows of new revisions, too. A session learns of them with each renewal.
    pub(crate) fn learn_revision(self: &Arc<Self>) {
        if self.grant.is_some() {
            return;
        }
        let session = Arc::clone(self);
        self.spawn(
            "etcd-look",
            async move { drop(session.read(Read::revisions(session.record.clone())).await) },
        );
    }

    /// The condition that the session lives and nothing was killed since `fence`.
    pub(crate) fn fenced(&self, fence: u64) -> crate::client::Compare {
        crate::client::Compare { key: self.record.clone(), is: crate::client::Is::ModifiedAt(fence) }
    }
}

impl fmt::Debug for SessionInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Link").field("id", &self.id).field("grant", &self.grant).finish_non_exhaustive()
    }
}
