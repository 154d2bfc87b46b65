//! Ending sessions: our own, and that of a node proven dead.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ha_core::backend::EndReason;
use ha_core::runtime::within;
use ha_core::spi::SessionId;
use ha_core::{Error, ErrorKind};

use crate::keys::SESSION_BYTES;
use crate::link::Link;
use crate::scripts::{Call, Script};

const END: &str = "end the session";

impl Link {
    /// Ends this session on the server. The work goes on if the caller stops waiting.
    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        let Some(ttl) = self.context.ttl().filter(|_| self.context.end().reason().is_none()) else {
            self.end(EndReason::Closed);
            return Ok(());
        };
        self.is_closing.store(true, Ordering::Release);
        let link = Arc::clone(self);
        let closing = async move {
            let call = Call::new(Script::End, link.session()).with(link.id().as_str());
            let ending = link.context.persist(END, || link.call(&link.requests, &call));
            // Without renewals the session has run out by then.
            let ended = within(&**link.runtime(), ttl * 2, ending).await;
            link.end(EndReason::Closed);
            // The mailbox may report the end before the answer does.
            matches!(ended, Some(Ok(_) | Err(EndReason::Lost)))
        };
        self.context.close_with(closing).await
    }

    /// Ends another session as a whole. No id is used twice, so a repeated request does no harm.
    pub(crate) async fn end_other(&self, other: &SessionId) -> Result<(), Error> {
        let is_hex = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        if other.as_str().len() != SESSION_BYTES || !other.as_str().bytes().all(is_hex) {
            return Err(Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id"));
        }
        let call = Call::new(Script::End, self.session()).with(other.as_str());
        self.retry(END, || self.request(END, &call)).await.map(drop)
    }
}
