//! The limits, failure behaviour and optional features of a backend.

use std::time::Duration;

/// The set of contenders that the grants of a backend exclude.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Scope {
    /// The tasks and threads of one process.
    Threads,
    /// The processes of one machine.
    Processes,
    /// The machines that reach the same store.
    Hosts,
}

/// What a backend can do in one deployment.
///
/// A request beyond the capabilities fails when it is constructed. It is never silently ignored.
/// Start from [`Capabilities::new`], and set the fields that differ. Besides the name of the
/// [`backend`](Self::backend), they fall into three groups.
///
/// **Limits** bound what a caller may ask for: [`scope`](Self::scope), [`ttl_min`](Self::ttl_min),
/// [`ttl_max`](Self::ttl_max), [`ttl_step`](Self::ttl_step),
/// [`operations_max`](Self::operations_max), [`value_bytes_max`](Self::value_bytes_max),
/// [`ends_sessions`](Self::ends_sessions), [`lists_collections`](Self::lists_collections) and
/// [`has_clock`](Self::has_clock).
///
/// **Failure behaviour** describes what happens when a process or a server fails:
/// [`validity_per_mille`](Self::validity_per_mille), [`expiry_slack`](Self::expiry_slack),
/// [`renewal_timeout`](Self::renewal_timeout), [`expiry_needs_session`](Self::expiry_needs_session),
/// [`uses_connections`](Self::uses_connections), [`linearizable_reads`](Self::linearizable_reads),
/// [`survives_failover`](Self::survives_failover),
/// [`exclusive_in_failover`](Self::exclusive_in_failover),
/// [`sessions_outlive_discontinuity`](Self::sessions_outlive_discontinuity),
/// [`revisions_restart`](Self::revisions_restart), [`may_be_volatile`](Self::may_be_volatile) and
/// [`hold_advice`](Self::hold_advice).
///
/// **Speed** flags let the core take a shortcut. Every recipe works without them, so leave them off
/// at first: [`commits_inline`](Self::commits_inline),
/// [`watches_tell_values`](Self::watches_tell_values),
/// [`watches_tell_touches`](Self::watches_tell_touches),
/// [`watches_keep_order`](Self::watches_keep_order), [`remembers_names`](Self::remembers_names),
/// [`takes`](Self::takes) and [`settles_with_takes`](Self::settles_with_takes).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Capabilities {
    /// The name of the backend, as its URL scheme.
    pub backend: &'static str,
    /// The set of contenders that its grants exclude.
    pub scope: Scope,
    /// The shortest ttl that it grants.
    pub ttl_min: Duration,
    /// The longest ttl that it grants.
    pub ttl_max: Duration,
    /// A ttl is rounded up to a multiple of this.
    pub ttl_step: Duration,
    /// The fraction of the ttl, in thousandths, for which a renewal proves that the session lives.
    /// It counts from just before the renewal was sent.
    ///
    /// It is 1,000 if the authority that expires sessions starts a new ttl with each renewal.
    pub validity_per_mille: u32,
    /// How long the core waits for a renewal before it sends another, up to a sixth of the ttl. Raise it
    /// if repeated renewals would only add to the load of a slow store.
    pub renewal_timeout: Duration,
    /// How much later than the ttl the backend may end the session of a dead process.
    pub expiry_slack: Duration,
    /// Whether sessions expire only while another session is open. An observer then sees the entries of
    /// dead processes until a process with a session has run for one ttl.
    pub expiry_needs_session: bool,
    /// Whether each attempt to open a session makes new connections, which a firewall may limit. In a long
    /// outage the core then [pauses](crate::backend::quiet_time) now and then.
    pub uses_connections: bool,
    /// The most distinct entries that the guards and operations of one transaction may name.
    pub operations_max: usize,
    /// The longest value, in bytes. At least [`Capabilities::VALUE_BYTES`].
    pub value_bytes_max: usize,
    /// Whether listings and snapshots are linearizable. If not, they can be stale while the server
    /// is cut off.
    pub linearizable_reads: bool,
    /// Whether acknowledged grants survive a failover of the server. If not, the backend reports
    /// the loss as a rollback: a new generation in its [`Lineage`](super::Lineage).
    pub survives_failover: bool,
    /// Whether grants stay exclusive during a failover, while the old server still answers some
    /// sessions. Exclusive means that two sessions never hold the same thing at once, each judged
    /// by its own deadline.
    ///
    /// If not, only tokens keep the holders apart during a failover. It is true for a store without
    /// failover.
    pub exclusive_in_failover: bool,
    /// Whether a session survives a rollback if the store still knows it. The core then looks up
    /// its grants one by one.
    ///
    /// If not, a rollback ends every session of the process, and each grant is lost with its
    /// session.
    pub sessions_outlive_discontinuity: bool,
    /// Whether revisions begin again with small numbers if the store comes back empty. A new namespace
    /// then takes the base of its tokens from the wall clock.
    pub revisions_restart: bool,
    /// Whether a session can report the risk [`Volatile`](super::RiskKind::Volatile). The core then records
    /// the first use of a namespace for lasting data.
    pub may_be_volatile: bool,
    /// Whether the name of a deleted entry still has a cost until the store compacts its history.
    ///
    /// The core then reuses the names of queue entries, although it marks them as
    /// [unique](super::Naming::Unique). It reuses a name only in the same session, and only after
    /// the deletion is committed. Set this only if the backend distinguishes incarnations by their
    /// revisions. It has no effect if sessions outlive a rollback.
    pub remembers_names: bool,
    /// The number of entries beyond which a collection is slow to read; `None` if the cost of a page
    /// does not depend on it. A work-set that exceeds it is reported as crowded.
    pub entries_advised: Option<u64>,
    /// Whether [`Session::end`](super::Session::end) works.
    pub ends_sessions: bool,
    /// Whether [`Session::collections`](super::Session::collections) works. If not, no process can
    /// list which collections exist. Everything else still works.
    pub lists_collections: bool,
    /// Whether [`Session::clock`](super::Session::clock) works. If not, the uses of a rate limit
    /// age only while a process knows them.
    pub has_clock: bool,
    /// Whether the first poll of a commit may run on any thread. That poll must usually finish the
    /// commit or send it to the store. It must take no more than some ten microseconds, plus one
    /// for each entry.
    ///
    /// The core then polls a commit once on the thread of the caller, and moves it to the I/O
    /// thread only if it is still pending. [`Session`](super::Session) lists the rules for that
    /// first poll.
    pub commits_inline: bool,
    /// Whether a watch delivers the new value of an entry together with the change, without a
    /// further request.
    ///
    /// The holder of a contended mutex then writes a release notice into its entry. The next waiter
    /// needs no read to learn that its turn has come.
    pub watches_tell_values: bool,
    /// Whether the backend supports [`WatchTarget::Touches`](super::WatchTarget::Touches), which
    /// reports a write without a request for the new value.
    ///
    /// That is enough to notice the release of a mutex on a backend without
    /// [`watches_tell_values`](Self::watches_tell_values).
    pub watches_tell_touches: bool,
    /// Whether a watch of a collection reports creations in their order. Once it has shown an entry,
    /// it has shown all older ones that still exist.
    ///
    /// A semaphore with many holders then follows its queue, instead of listing it for each grant.
    pub watches_keep_order: bool,
    /// Whether a transaction may contain a [`Take`](super::Take), so that the store chooses a
    /// worker's items during the commit. If not, the core reads first and claims in a second
    /// request.
    pub takes: bool,
    /// Whether a transaction with a take may also have operations. A runner then stores its results
    /// and claims its next items in one request. It has no effect without [`takes`](Self::takes).
    ///
    /// The operations and the take can each reach [`operations_max`](Self::operations_max). The
    /// store has to honor [`Wanted::is_tally_changed`](super::Wanted::is_tally_changed).
    pub settles_with_takes: bool,
    /// Advice for an operator on how to make a new store grant at once. It is empty if a new store
    /// does so anyway. `connect` shows it while grants are held back.
    pub hold_advice: &'static str,
}

impl Capabilities {
    /// The size of a value that every backend must accept, in bytes.
    pub const VALUE_BYTES: usize = 64 * 1024;

    pub(crate) const RENEWAL_TIMEOUT: Duration = Duration::from_secs(1);

    /// The capabilities of a plain linearizable server: any ttl from 1 s to a day, transactions on
    /// 120 entries, and values of 64 KiB. Set the fields that differ.
    #[must_use]
    pub fn new(backend: &'static str, scope: Scope) -> Self {
        Self {
            backend,
            scope,
            ttl_min: Duration::from_secs(1),
            ttl_max: Duration::from_secs(24 * 60 * 60),
            ttl_step: Duration::from_nanos(1),
            validity_per_mille: 1_000,
            renewal_timeout: Self::RENEWAL_TIMEOUT,
            expiry_slack: Duration::from_secs(1),
            expiry_needs_session: false,
            uses_connections: false,
            // A batch of a hundred entries, plus the records that go with it.
            operations_max: 120,
            value_bytes_max: Self::VALUE_BYTES,
            linearizable_reads: true,
            survives_failover: true,
            exclusive_in_failover: true,
            sessions_outlive_discontinuity: true,
            revisions_restart: false,
            may_be_volatile: false,
            remembers_names: false,
            entries_advised: None,
            ends_sessions: true,
            lists_collections: false,
            has_clock: false,
            commits_inline: false,
            watches_tell_values: false,
            watches_tell_touches: false,
            watches_keep_order: false,
            takes: false,
            settles_with_takes: false,
            hold_advice: "",
        }
    }
}
