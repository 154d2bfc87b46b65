//! How much of its hard quota of bytes the namespace, or a node above it, has used.

use ha_core::spi::StoreCondition;

use crate::client::pipeline;
use crate::error::{Failure, FailureKind};
use crate::session::SessionInner;

impl SessionInner {
    /// Returns `None` without such a quota, or without the permission to read it.
    pub(crate) async fn read_condition(&self) -> Result<Option<StoreCondition>, Failure> {
        let connection = &self.verified().await?;
        let number = |path: String, field: &'static str| async move {
            match connection.get(&format!("/zookeeper/quota{path}")).await {
                Err(failure) if failure.kind == FailureKind::Denied => Ok(None),
                node => Ok::<_, Failure>(node?.and_then(|node| parse(&node.data, field))),
            }
        };
        let paths = self.schema.skeleton();
        let asked: Vec<_> =
            paths.iter().map(|path| number(format!("{path}/zookeeper_limits"), "byteHardLimit=")).collect();
        for (path, limit) in paths.iter().zip(pipeline(asked).await) {
            let Some(limit) = limit? else { continue };
            let used = number(format!("{path}/zookeeper_stats"), "bytes=").await?;
            return Ok(used.map(|used| {
                let advice =
                    "or raise the quota with `setquota -B`; it holds only with zookeeper.enforceQuota=true";
                // A quota counts the data of a node and no path, so the overhead is the header of the value.
                StoreCondition::new(used, limit).with_advice(advice).with_entry_overhead(24)
            }));
        }
        Ok(None)
    }
}

/// Reads a field of a text like `count=-1,bytes=-1=;byteHardLimit=100`, where -1 means none.
fn parse(data: &[u8], field: &str) -> Option<u64> {
    str::from_utf8(data).ok()?.split([',', ';']).find_map(|part| part.strip_prefix(field))?.parse().ok()
}
