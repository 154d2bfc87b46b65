//! Notices that a namespace is still open to all, although this process has a login.
//!
//! A znode keeps the permissions with which it was created, and inherits none.

use ha_core::spi::{Risk, RiskKind};

use crate::client::{Access, pipeline};
use crate::error::Failure;
use crate::session::SessionInner;

impl SessionInner {
    /// Looks at the oldest znodes of the namespace, on each of its levels.
    pub(crate) async fn read_exposure(&self) -> Result<Option<Risk>, Failure> {
        if self.settings.access == Access::Open {
            return Ok(None);
        }
        let connection = &self.verified().await?;
        let collections = self.schema.collections();
        let root = collections.trim_end_matches("/e");
        let paths = [root, &collections, &format!("{collections}/_ha"), &format!("{collections}/_ha/format")]
            .map(str::to_owned);
        let asked = paths.iter().map(|path| connection.is_open(path)).collect::<Vec<_>>();
        for (path, is_open) in paths.iter().zip(pipeline(asked).await) {
            if is_open? {
                let message = format!(
                    "{path} was created without a login, so each client can read and change the namespace; close it \
                     with `setAcl -R {root} auth::cdrwa` in a zkCli.sh that has this login, or accept that with \
                     acl=open in the url"
                );
                return Ok(Some(Risk::new(RiskKind::Exposed, message)));
            }
        }
        Ok(None)
    }
}
