//! The record of a virtual address in one store.
//!
//! A quick restart or an operator can free a grant early. So the holder records each lifetime in the store
//! before it passes it to the kernel. It deletes the record after it has removed the address.
//!
//! A successor that finds a record waits out its lifetime, counted from when it first saw the
//! record. A standby watches the record, so after a crash that wait is over when it gets the grant.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use ha::spi::{Change, Entry, Stamp, Txn, WatchEvent};
use ha::store::Entries;
use ha::{Coordinator, ErrorKind, Token};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::Vip;
use crate::clock::{self, Instant};
use crate::failure::{Failure, Result};
use crate::run::Supervision;

/// The store collection that has one record for each address that may be on a host.
const COLLECTION: &str = "hactl-addresses";

#[derive(Debug, Serialize, Deserialize)]
struct Record {
    node: String,
    token: Token,
    /// How long after this write the address may still be on that host.
    lifetime_ms: u64,
}

#[derive(Debug)]
pub(super) struct Recorder {
    vip: Vip,
    node: String,
    records: Entries,
    /// The latest record that this process knows, and when it first saw it.
    seen: RefCell<Option<(Stamp, Instant)>>,
    /// Until when the record of this term allows the address on this host.
    until: Cell<Option<Instant>>,
    has_warned: Cell<bool>,
}

impl Recorder {
    pub(super) fn new(vip: &Vip, node: &Coordinator) -> Result<Self> {
        Ok(Self {
            vip: vip.clone(),
            node: node.node().to_owned(),
            records: node.store().restorable().collection(COLLECTION)?,
            seen: RefCell::new(None),
            until: Cell::new(None),
            has_warned: Cell::new(false),
        })
    }

    pub(super) fn until(&self) -> Option<Instant> {
        self.until.get()
    }

    /// Lets the next wait for a predecessor be logged.
    pub(super) fn warn_again(&self) {
        self.has_warned.set(false);
    }

    /// Ends the term, so that the record allows the address no longer.
    pub(super) fn forget(&self) {
        self.until.set(None);
    }

    /// Records when each record first appears.
    pub(super) async fn observe(&self) {
        let Ok(mut watch) = self.records.watch_entry(&self.vip.ip.to_string()) else { return };
        while let Some(event) = watch.next().await {
            let entry = match event {
                WatchEvent::Snapshot { mut entries, .. } => entries.pop(),
                WatchEvent::Changed { mut changes, .. } => match changes.pop() {
                    Some(Change::Put(entry)) => Some(entry),
                    _ => None,
                },
                // After a rollback, the same revision may denote a different record.
                WatchEvent::Discontinuity(_) => self.seen.take().and(None),
                _ => None,
            };
            if let Some(entry) = entry {
                self.first_seen(&entry);
            }
        }
    }

    /// Tells the successor that the address is gone.
    pub(super) async fn delete(&self, supervision: &Supervision) {
        let delete = async {
            let entry = self.records.get(&self.vip.ip.to_string()).await?;
            let Some(entry) = entry.filter(|entry| self.is_own(entry, supervision)) else { return Ok(()) };
            let stamp = entry.stamp().clone();
            self.records.store().commit(Txn::new().unchanged(stamp.clone()).delete(stamp)).await.map(drop)
        };
        if !matches!(tokio::time::timeout(Duration::from_secs(1), delete).await, Ok(Ok(()))) {
            tracing::debug!("the removal of {} is not recorded", self.vip);
        }
    }

    /// Records each extension of the grant, and notifies `recorded`. Returns only on failure.
    pub(super) async fn keep_recorded(&self, supervision: &Supervision, recorded: &Notify) -> Failure {
        let mut own = None;
        loop {
            if supervision.reserved_until() > self.until.get() {
                own = match self.record(supervision, own).await {
                    Ok(stamp) => stamp,
                    Err(error) if error.is_transient() || error.kind() == ErrorKind::SessionLost => None,
                    Err(error) => return Failure::from(error).at(format_args!("cannot hold {}", self.vip)),
                };
                recorded.notify_one();
            }
            tokio::time::sleep(supervision.timing.tick()).await;
        }
    }

    /// Records the grant's current expiry, and returns the stamp. `None` means retry.
    async fn record(
        &self,
        supervision: &Supervision,
        own: Option<Stamp>,
    ) -> std::result::Result<Option<Stamp>, ha::Error> {
        let name = self.vip.ip.to_string();
        let mut before = own;
        if before.is_none()
            && let Some(entry) = self.records.get(&name).await?
        {
            if !self.is_own(&entry, supervision) {
                self.wait_out(&entry, supervision).await;
            }
            before = Some(entry.stamp().clone());
        }
        let Some(until) = supervision.reserved_until() else { return Ok(None) };
        let Some(fence) = supervision.fence() else { return Ok(None) };
        let Some(grant) = supervision.grants.first() else { return Ok(None) };
        let lifetime_ms = until.saturating_since(clock::now()).as_millis().try_into().unwrap_or(u64::MAX);
        let record = Record { node: self.node.clone(), token: grant.token(), lifetime_ms };
        let value = serde_json::to_vec(&record).unwrap_or_default();
        let write = match before {
            Some(stamp) => Txn::new().update(stamp, value),
            None => Txn::new().create(self.records.key(&name)?, value),
        };
        // The next attempt finds a write that succeeds late. It only delays a successor.
        let commit = self.records.store().commit(fence.guard(write));
        let Ok(outcome) = tokio::time::timeout(supervision.timing.proven / 3, commit).await else {
            return Ok(None);
        };
        let committed = outcome?.committed();
        let stamp = committed.and_then(|mut committed| committed.stamps.pop().flatten());
        if stamp.is_some() {
            self.until.set(Some(until));
        }
        Ok(stamp)
    }

    /// Waits until the address of `entry` is certain to be gone from its host.
    async fn wait_out(&self, entry: &Entry, supervision: &Supervision) {
        let record: Option<Record> = serde_json::from_slice(entry.value()).ok();
        let lifetime =
            record.as_ref().map_or(supervision.timing.proven, |it| Duration::from_millis(it.lifetime_ms));
        // The clocks of two hosts may differ in rate by 2 %.
        let gone = self.first_seen(entry) + lifetime + lifetime / 50;
        let left = gone.saturating_since(clock::now());
        if left > Duration::from_secs(1) && !self.has_warned.replace(true) {
            let node = record.map(|record| record.node).unwrap_or_default();
            tracing::warn!(
                "{} may still be on {node:?}; waiting {left:.1?} for its lifetime to end",
                self.vip.ip
            );
        }
        clock::sleep_until(gone).await;
    }

    fn first_seen(&self, entry: &Entry) -> Instant {
        let mut seen = self.seen.borrow_mut();
        seen.take_if(|(stamp, _)| stamp.modified() != entry.stamp().modified());
        seen.get_or_insert_with(|| (entry.stamp().clone(), clock::now())).1
    }

    fn is_own(&self, entry: &Entry, supervision: &Supervision) -> bool {
        let token = supervision.grants.first().map(ha::Grant::token);
        serde_json::from_slice::<Record>(entry.value())
            .is_ok_and(|it| it.node == self.node && Some(it.token) == token)
    }
}
