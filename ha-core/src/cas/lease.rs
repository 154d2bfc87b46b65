//! The lease of this session: its creation and its renewals.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use super::format::{LeaseRecord, millis, wall_ms};
use super::replica::Replica;
use super::{ObjectId, Version};
use crate::backend::EndReason;
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::spi::{Name, Renewal};
use crate::sync::lock;

const RENEW: &str = "renew the session";

#[derive(Debug)]
pub(super) struct Lease {
    id: ObjectId,
    record: Mutex<LeaseRecord>,
    /// The latest version that is known. It is `None` before the creation.
    version: Mutex<Option<Version>>,
    /// The number of the latest renewal that the store has confirmed.
    confirmed: AtomicU64,
}

impl Lease {
    pub(super) fn new(replica: &Replica, node: &Name) -> Self {
        let ttl_ms = millis(replica.context.ttl().unwrap_or_default());
        let record = LeaseRecord { node: node.to_string(), ttl_ms, ..LeaseRecord::default() };
        let id = ObjectId::Lease(replica.context.id().clone());
        Self { id, record: Mutex::new(record), version: Mutex::default(), confirmed: AtomicU64::new(0) }
    }

    /// Writes the lease, and checks that the state still lists the session.
    ///
    /// Without that read, a holder would miss the deletion of the state or the end of its session.
    pub(super) async fn renew(&self, replica: &Replica) -> Result<Renewal, Error> {
        let read = async {
            if planted(Bug::RenewalSkipsState) {
                return Ok(());
            }
            replica.refresh().await.map(drop)
        };
        let renewed = tokio::try_join!(biased; self.write(replica), read);
        replica.context.end().check(RENEW)?;
        renewed.map(|_| Renewal::new(replica.lineage()))
    }

    /// Creates the lease, or gives it a new version. Several calls may be under way at once.
    ///
    /// Any write that is sent after a call has begun proves life for that call. So a call that has
    /// lost a race against a later one is done too.
    pub(super) async fn write(&self, replica: &Replica) -> Result<(), Error> {
        let runtime = &*replica.client.runtime;
        let too_early = lock(&self.record).renewal;
        while self.confirmed.load(Ordering::SeqCst) <= too_early {
            let expected = lock(&self.version).clone();
            let (number, content) = {
                let mut record = lock(&self.record);
                record.renewal += 1;
                record.renewed_ms = Some(wall_ms(runtime));
                (record.renewal, record.encode())
            };
            if let Some(version) = replica.client.swap(&self.id, expected.as_ref(), content).await? {
                self.learn(expected.as_ref(), version);
                self.confirmed.fetch_max(number, Ordering::SeqCst);
                break;
            }
            if *lock(&self.version) != expected {
                continue;
            }
            // An earlier write may have been applied without an answer. A lease that was deleted stays
            // lost even if it was restored: other nodes may be counting its last ttl.
            let is_ours =
                |version: &Version| expected.as_ref().is_none_or(|it| it.incarnation == version.incarnation);
            match replica.client.read(&self.id).await? {
                Some(lease) if is_ours(&lease.version) && !LeaseRecord::of(&lease).expired => {
                    self.learn(expected.as_ref(), lease.version);
                }
                _ => {
                    replica.begin_end(EndReason::Lost);
                    return Err(EndReason::Lost.error(RENEW));
                }
            }
        }
        Ok(())
    }

    /// Notes the successor of `replaced`, unless another call has already moved on.
    fn learn(&self, replaced: Option<&Version>, successor: Version) {
        let mut version = lock(&self.version);
        if version.as_ref() == replaced {
            *version = Some(successor);
        }
    }
}
