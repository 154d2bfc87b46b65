//! The protocol that keeps the entries of this node in the store.
//!
//! The machine is level-triggered (R9). Callers change the [`Placement`], and after each input the
//! machine writes the pages that the store has in an older version. A page has one write under way
//! at most, guarded by its stamp, so an older value never overtakes a newer one.
//!
//! The pages belong to the session, and form a [`Publication`]. Readers show a publication once it
//! has all its initial pages, and until it loses any page. So the entries of a node return together
//! and vanish together, although the pages do not. It follows that the machine never deletes a
//! single page.
//!
//! The machine repairs nothing. After a rollback, a conflict or the deletion of a page, it
//! begins a new publication under a new name (C3). Once that is complete, a *sweep* deletes all
//! other pages of the session. Readers move from one publication to the next without a gap.

use std::time::Duration;

use super::keys::{Keys, PageVersion, Placement, Total, Values};
use super::{Registry, record};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Input, Machine, Output, Pending, SessionState, invariant, scan_page};
use crate::error::{Effect, Error, ErrorKind};
use crate::log;
use crate::names::{Collection, Name};
use crate::spi::{Change, Listing, Naming, Outcome, Page, SessionId, Stamp, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;

/// The back-off after a transient failure.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The back-off after a failure that is likely to last.
const LONG_BACK_OFF: Duration = Duration::from_secs(1);
/// How many pages are written at once. A transaction can create only one of them.
const WRITES_MAX: usize = 8;
/// The most pages that a sweep lists, and then deletes in one transaction.
const SWEEP_PAGES_MAX: usize = 64;

#[derive(Debug)]
pub(super) enum Request {
    Publish { caller: u64, values: Values },
    Withdraw { caller: u64, keys: Keys },
}

/// The change of `caller` is stored, or has failed.
#[derive(Debug)]
pub(super) struct Delivery {
    pub(super) caller: u64,
    pub(super) result: Result<(), Error>,
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) struct State {
    registry: Name,
    collection: Collection,
    node: Name,
    /// The session of the first publication. It tells this process from another one of the node.
    process: Option<SessionId>,
    sweep_limit: usize,
    session: SessionState,
    pending: Pending<Purpose>,
    placement: Placement,
    /// `None` without a session, without entries, and until the next one begins.
    publication: Option<Publication>,
    sweep: Sweep,
    waiters: Vec<Waiter>,
}

/// The pages of the placement, as the store has them.
#[derive(Debug)]
struct Publication {
    name: Name,
    /// How many pages it began with.
    initial: usize,
    pages: Vec<StoredPage>,
    /// The store has refused a page for good, perhaps because the earlier publication fills it.
    is_refused: bool,
}

#[derive(Debug, Default)]
struct StoredPage {
    /// `None` until the page is created.
    stamp: Option<Stamp>,
    version: u64,
    is_writing: bool,
}

impl Publication {
    fn is_complete(&self) -> bool {
        self.pages[..self.initial].iter().all(|page| page.stamp.is_some())
    }

    fn has(&self, wanted: PageVersion) -> bool {
        self.pages.get(wanted.index).map_or(0, |page| page.version) >= wanted.version
    }
}

/// The deletion of the session's pages that do not belong to its publication.
#[derive(Debug, PartialEq, Eq)]
enum Sweep {
    Done,
    /// The next listing starts after this page, or at the first one.
    Due(Option<Name>),
    Sent,
}

/// A caller whose change is not stored yet. It also waits until the publication is complete.
#[derive(Debug)]
struct Waiter {
    caller: u64,
    pages: Vec<PageVersion>,
}

/// Why a request was sent.
#[derive(Debug)]
enum Purpose {
    Write {
        publication: Name,
        page: PageVersion,
    },
    Scan,
    /// The sweep continues as `next`.
    Delete {
        next: Sweep,
    },
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        self.session.apply(&input);
        match input {
            Input::Request(Request::Publish { caller, values }) => self.on_publish(caller, values, out),
            Input::Request(Request::Withdraw { caller, keys }) => self.on_withdraw(caller, &keys),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context.now, out),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, context.now, out),
            Input::Stale { tag } => {
                self.pending.take(tag);
                self.abandon_publication(out);
            }
            Input::Watched { event, .. } => self.on_watched(&event, out),
            Input::Rollback { .. } => {
                if !planted(Bug::RegistryIgnoresRollback) {
                    self.abandon_publication(out);
                }
                // An entry is no grant, so no renewal has to wait.
                out.push(Output::Reconciled);
            }
            Input::SessionDown => self.on_session_down(out),
            // This is the start of a shutdown, so clients stop coming while the work still finishes.
            Input::Closing => self.placement.remove(&Keys::Prefix(String::new())),
            Input::SessionUp { .. } | Input::Tick => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(
            self.publication.is_none() || !(self.session.is_down() || self.placement.is_empty()),
            "a node has a publication only while it has a session and entries",
        );
        invariant(
            (self.sweep == Sweep::Sent) == self.pending.iter().any(|it| !matches!(it, Purpose::Write { .. })),
            "a sweep is marked as sent exactly while one of its requests is under way",
        );
        invariant(
            !self.session.is_closing() || self.placement.is_empty(),
            "a node publishes nothing during a shutdown",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        self.session.retry_at().or(self.session.hold_until())
    }

    fn is_idle(&self) -> bool {
        self.placement.is_empty() && self.sweep == Sweep::Done && self.waiters.is_empty()
    }
}

impl State {
    pub(super) fn new(registry: Name, node: Name, operations_max: usize) -> Self {
        Self {
            collection: record::collection(&registry),
            registry,
            node,
            process: None,
            sweep_limit: operations_max.min(SWEEP_PAGES_MAX),
            session: SessionState::default(),
            pending: Pending::default(),
            placement: Placement::default(),
            publication: None,
            sweep: Sweep::Done,
            waiters: Vec::new(),
        }
    }

    // Changes of the placement --------------------------------------------------------------------

    fn on_publish(&mut self, caller: u64, values: Values, out: &mut Outputs) {
        if self.session.is_closing() {
            // An error would end the caller's `try_join!`, and with it the work that may still finish.
            return answer(caller, Ok(()), out);
        }
        let total = self.placement.total_with(&values);
        if !total.is_allowed() {
            return answer(caller, Err(self.too_large(total)), out);
        }
        let pages = values.into_iter().map(|(key, value)| self.placement.put(key, value)).collect();
        self.waiters.push(Waiter { caller, pages });
    }

    fn on_withdraw(&mut self, caller: u64, keys: &Keys) {
        self.placement.remove(keys);
        // An earlier call may have withdrawn these keys, and its write may still be under way.
        let pages = self.placement.withdrawals().collect();
        self.waiters.push(Waiter { caller, pages });
    }

    /// The pages have ended with the session. The placement stays, so the next session publishes it.
    fn on_session_down(&mut self, out: &mut Outputs) {
        self.pending.clear();
        self.abandon_publication(out);
        if planted(Bug::EntriesNotRepublished) {
            self.placement = Placement::default();
        }
    }

    /// Leaves all stored pages to a sweep.
    fn abandon_publication(&mut self, out: &mut Outputs) {
        let pages = self.publication.take().map_or(0, |publication| publication.pages.len());
        out.extend((0..pages).map_while(watch_id).map(|watch_id| Output::Unwatch { watch_id }));
        self.pending.retain(|purpose| matches!(purpose, Purpose::Write { .. }));
        self.sweep = if self.session.is_down() { Sweep::Done } else { Sweep::Due(None) };
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.session.expire_timers(context.now);
        if self.publication.is_some() && (self.placement.is_empty() || self.placement.is_uneven()) {
            self.abandon_publication(out);
        }
        if !self.session.is_backing_off() {
            self.begin_publication(context);
            self.send_writes(out);
            self.send_scan(out);
        }
        self.answer_waiters(out);
    }

    fn begin_publication(&mut self, context: &Context<'_>) {
        let Some(session) = self.session.id() else { return };
        if self.publication.is_some() || self.placement.is_empty() || self.session.is_on_hold() {
            return;
        }
        self.placement.repack();
        // The initial pages have the changes of all waiters.
        for waiter in &mut self.waiters {
            waiter.pages.clear();
        }
        let initial = self.placement.page_count();
        let name = context.unique_name(session);
        self.process.get_or_insert_with(|| session.clone());
        self.publication = Some(Publication { name, initial, pages: Vec::new(), is_refused: false });
    }

    fn send_writes(&mut self, out: &mut Outputs) {
        let Some(publication) = &mut self.publication else { return };
        let Some(process) = &self.process else { return };
        publication.pages.resize_with(self.placement.page_count(), StoredPage::default);
        let room = WRITES_MAX.saturating_sub(self.pending.iter().count());
        let mut due: Vec<_> = self.placement.versions().filter(|page| !publication.has(*page)).collect();
        due.retain(|page| {
            let stored = &publication.pages[page.index];
            // A hold stops only the creation of pages.
            !stored.is_writing && (stored.stamp.is_some() || !self.session.is_on_hold())
        });
        // Busy pages must not keep the others from their turn.
        due.sort_by_key(|page| publication.pages[page.index].version);
        for page in due.into_iter().take(room) {
            let stored = &mut publication.pages[page.index];
            let entries = self.placement.entries_on(page.index);
            if stored.stamp.is_none() && entries.is_empty() && page.index >= publication.initial {
                stored.version = page.version;
                continue;
            }
            let value = record::encode(self.node.as_str(), process, publication.initial, &entries);
            let txn = match &stored.stamp {
                Some(stamp) => Txn::new().update(stamp.clone(), value),
                None => {
                    let key = self.collection.key(record::page_name(&publication.name, page.index));
                    Txn::new().create_owned(key, value, Naming::Unique)
                }
            };
            stored.is_writing = true;
            self.pending.commit(Purpose::Write { publication: publication.name.clone(), page }, txn, out);
        }
    }

    /// Whether the old pages may go. Readers keep showing them until the new ones are complete.
    fn may_sweep(&self) -> bool {
        let is_replaced = match &self.publication {
            Some(publication) => publication.is_complete() || publication.is_refused,
            None => self.placement.is_empty(),
        };
        // A listing could miss a page whose creation is unresolved (C1).
        let is_old_write = |purpose: &Purpose| matches!(purpose, Purpose::Write { publication, .. } if !self.is_current(publication.as_str()));
        (is_replaced || planted(Bug::SweepOvertakesPublication)) && !self.pending.iter().any(is_old_write)
    }

    fn is_current(&self, publication: &str) -> bool {
        self.publication.as_ref().is_some_and(|current| current.name.as_str() == publication)
    }

    fn send_scan(&mut self, out: &mut Outputs) {
        let Sweep::Due(after) = &self.sweep else { return };
        let Some(session) = self.session.id() else { return };
        if !self.may_sweep() {
            return;
        }
        let page = match after {
            Some(after) => Page::after(after.clone(), self.sweep_limit),
            None => scan_page(session, self.sweep_limit),
        };
        // `.` follows the `-` that is behind the session in each name.
        let page = page.needed_before(Name::internal(format!("{session}.")));
        self.sweep = Sweep::Sent;
        self.pending.list(Purpose::Scan, &self.collection, page, out);
    }

    fn answer_waiters(&mut self, out: &mut Outputs) {
        // Without a session, the store may still show the pages of the last one.
        let is_cleared = self.placement.is_empty()
            && self.sweep == Sweep::Done
            && (!self.session.is_down() || self.session.is_closing());
        let shown = self.publication.as_ref().filter(|publication| publication.is_complete());
        let is_done = |waiter: &mut Waiter| {
            let Some(shown) = shown else { return is_cleared };
            waiter.pages.retain(|page| !shown.has(*page));
            waiter.pages.is_empty()
        };
        for waiter in self.waiters.extract_if(.., is_done) {
            answer(waiter.caller, Ok(()), out);
        }
    }

    // Answers of the store ------------------------------------------------------------------------

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        match (self.pending.take(tag), outcome) {
            (Some(Purpose::Write { publication, page }), outcome) => {
                if self.is_current(publication.as_str()) {
                    self.on_written(page, outcome, now, out);
                }
            }
            (Some(Purpose::Delete { next }), Ok(Outcome::Committed(_))) => self.sweep = next,
            (Some(Purpose::Delete { .. }), Ok(Outcome::Conflict(_))) => {
                // Another deletion came first.
                self.sweep = Sweep::Due(None);
                self.session.back_off_until(now + BACK_OFF);
            }
            (Some(Purpose::Delete { .. }), Err(error)) => self.on_sweep_failed(&error, now, out),
            (Some(Purpose::Scan) | None, _) => {}
        }
    }

    fn on_written(
        &mut self,
        page: PageVersion,
        outcome: Result<Outcome, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        let Some(publication) = &mut self.publication else { return };
        let stored = &mut publication.pages[page.index];
        stored.is_writing = false;
        match outcome {
            Ok(Outcome::Committed(committed)) => {
                let stamp = committed.stamps.into_iter().flatten().next();
                if stored.stamp.is_none()
                    && let Some(created) = &stamp
                    && let Some(watch_id) = watch_id(page.index)
                {
                    out.push(Output::Watch { watch_id, target: WatchTarget::Entry(created.key().clone()) });
                }
                stored.stamp = stamp;
                stored.version = page.version;
                if planted(Bug::PageWriteOvertaken) {
                    stored.version = self.placement.versions().nth(page.index).map_or(0, |it| it.version);
                }
            }
            Ok(Outcome::Conflict(_)) => {
                log::warn!(registry = ?self.registry, "a page was changed or deleted by hand; publishing again");
                self.abandon_publication(out);
                self.session.back_off_until(now + BACK_OFF);
            }
            Err(error) if is_lasting(&error) => {
                publication.is_refused = true;
                let is_initial = stored.stamp.is_none() && page.index < publication.initial;
                let needs_page = |waiter: &Waiter| {
                    is_initial
                        || waiter.pages.iter().any(|it| it.index == page.index && it.version <= page.version)
                };
                self.fail_waiters(&error, needs_page, out);
                self.session.back_off_until(now + LONG_BACK_OFF);
            }
            Err(error) => self.session.hold_or_back_off(&error, now, BACK_OFF),
        }
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        let Some(Purpose::Scan) = self.pending.take(tag) else { return };
        let listing = match listing {
            Ok(listing) => listing,
            Err(error) => return self.on_sweep_failed(&error, now, out),
        };
        let own: Vec<_> = listing.entries().iter().take_while(|entry| self.session.owns(entry)).collect();
        let next = match own.last() {
            Some(last) if listing.has_more() => Sweep::Due(Some(last.key().name().clone())),
            _ => Sweep::Done,
        };
        let mut txn = Txn::new();
        for entry in own {
            let is_kept = record::split(entry.key().name()).is_some_and(|(name, _)| self.is_current(name));
            if !is_kept && !planted(Bug::OldPagesKept) {
                txn = txn.delete(entry.stamp().clone());
            }
        }
        if txn.operations().is_empty() {
            self.sweep = next;
        } else {
            self.pending.commit(Purpose::Delete { next }, txn, out);
        }
    }

    fn on_sweep_failed(&mut self, error: &Error, now: Instant, out: &mut Outputs) {
        self.sweep = Sweep::Due(None);
        if !is_lasting(error) {
            return self.session.back_off_until(now + BACK_OFF);
        }
        self.session.back_off_until(now + LONG_BACK_OFF);
        if self.placement.is_empty() {
            self.fail_waiters(error, |_| true, out);
        }
    }

    /// The machine keeps trying, so the change of a failed waiter can still be stored later.
    fn fail_waiters(&mut self, error: &Error, fails: impl Fn(&Waiter) -> bool, out: &mut Outputs) {
        for waiter in self.waiters.extract_if(.., |waiter| fails(waiter)) {
            answer(waiter.caller, Err(error.clone().with_effect(Effect::Unknown)), out);
        }
    }

    /// Notices that a page was deleted by hand. Its watch began after its creation.
    fn on_watched(&mut self, event: &WatchEvent, out: &mut Outputs) {
        let is_deleted = match event {
            WatchEvent::Snapshot { entries, .. } => entries.is_empty(),
            WatchEvent::Changed { changes, .. } => changes.iter().any(|it| matches!(it, Change::Removed(_))),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        };
        if is_deleted && !planted(Bug::DeletedPageUnnoticed) {
            self.abandon_publication(out);
        }
    }

    fn too_large(&self, total: Total) -> Error {
        super::refusal(ErrorKind::TooLarge, &self.registry).because(format_args!(
            "this node would have {} entries with {} bytes, and at most {} entries and {} bytes fit; \
             withdraw some, or use a further registry",
            total.entries,
            total.bytes,
            Registry::MAX_ENTRIES,
            Registry::MAX_TOTAL_BYTES
        ))
    }
}

/// The id of the watch on a page. Each page has its own, because a watch of the collection would
/// bring the changes of all other nodes (R10). Only its next write checks a page beyond these ids.
fn watch_id(index: usize) -> Option<u8> {
    u8::try_from(index).ok()
}

fn answer(caller: u64, result: Result<(), Error>, out: &mut Outputs) {
    out.push(Output::Deliver(Delivery { caller, result }));
}

fn is_lasting(error: &Error) -> bool {
    error.is_store_full() || !(error.is_transient() || error.kind() == ErrorKind::SessionLost)
}
