//! How full the cluster is.

use ha_core::log;
use ha_core::runtime::within;
use ha_core::spi::StoreCondition;

use crate::client::{Lane, quota, retry_read};
use crate::error::Failure;
use crate::inner::SessionInner;

const IF_FILLING: &str = "old revisions count too, so compact more often, or raise `--quota-backend-bytes`";
const IF_FULL: &str = "etcd has raised its NOSPACE alarm, so first compact, defragment and disarm the alarm";

impl SessionInner {
    /// Asks one member. Returns `None` if it shows neither an alarm nor its quota.
    pub(crate) async fn read_condition(&self) -> Result<Option<StoreCondition>, Failure> {
        let client = &self.client;
        let asked = retry_read(&self.context, || async {
            let member = client.endpoints.pick(client.now());
            let asking = client.attempt(&member, Lane::Requests, client.timeout(), |connection| async move {
                connection.status().await
            });
            Ok((asking.await?, member))
        });
        let (status, member) = match asked.await {
            // With authentication on, some releases tell their status only to root.
            Err(failure) if !failure.is_transient() => return Ok(None),
            asked => asked?,
        };
        let reading = Box::pin(quota::read(member.endpoint(), client.timeout()));
        let quota = within(&*client.runtime, client.timeout() * 2, reading).await.and_then(|quota| {
            quota.inspect_err(|error| log::debug!(%error, "cannot read the quota of etcd")).ok()
        });
        if status.errors.iter().any(|error| error.contains("NOSPACE")) {
            // The alarm refuses all writes, even after a compaction has made room.
            let limit = quota.unwrap_or(status.bytes).min(status.bytes);
            return Ok(Some(StoreCondition::new(status.bytes, limit).with_advice(IF_FULL)));
        }
        Ok(quota.map(|quota| StoreCondition::new(status.bytes, quota).with_advice(IF_FILLING)))
    }
}
