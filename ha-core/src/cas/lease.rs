//! The lease of this session: its creation and its renewals.

use std::sync::Mutex;

use super::format::{LeaseRecord, millis};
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
}

impl Lease {
    pub(super) fn new(replica: &Replica, node: &Name) -> Self {
        let ttl_ms = millis(replica.context.ttl().unwrap_or_default());
        let record = LeaseRecord { node: node.to_string(), ttl_ms, ..LeaseRecord::default() };
        let id = ObjectId::Lease(replica.context.id().clone());
        Self { id, record: Mutex::new(record), version: Mutex::default() }
    }

    /// Writes the lease, and checks that the state still lists the session.
    ///
    /// Without that read, a holder would go on after the state was deleted or its session was ended.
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
    pub(super) async fn write(&self, replica: &Replica) -> Result<(), Error> {
        loop {
            let expected = lock(&self.version).clone();
            let content = {
                let mut record = lock(&self.record);
                record.renewal += 1;
                record.encode()
            };
            if let Some(version) = replica.client.swap(&self.id, expected.as_ref(), content).await? {
                self.learn(expected.as_ref(), version);
                return Ok(());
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
    }

    /// Notes the successor of `replaced`, unless another call has already moved on.
    fn learn(&self, replaced: Option<&Version>, successor: Version) {
        let mut version = lock(&self.version);
        if version.as_ref() == replaced {
            *version = Some(successor);
        }
    }
}
