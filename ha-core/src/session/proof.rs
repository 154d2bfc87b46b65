//! Renews a session while it is being opened, if that takes so long that it could expire.

use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;

use super::keepalive::Validity;
use super::shared::Shared;
use crate::error::Error;
use crate::runtime::{BoxFuture, Instant, within};
use crate::spi::{Renewal, Session};

/// A renewal under way. It ends with the time of its sending and its result, or with `None` if it
/// was late and has not succeeded.
pub(super) type Renewing = BoxFuture<'static, Option<(Instant, Result<Renewal, Error>)>>;

/// Returns a renewal that counts from `sent`, which must not be in the future.
pub(super) fn renewal(
    shared: &Arc<Shared>,
    session: &Arc<dyn Session>,
    validity: Validity,
    sent: Instant,
) -> Renewing {
    let shared = Arc::clone(shared);
    let session = Arc::clone(session);
    let late = shared.runtime().sleep_until(sent + validity.usable() / 2);
    Box::pin(async move {
        let mut renewing = session.renew();
        tokio::select! {
            biased;
            result = &mut renewing => return Some((sent, result)),
            () = late => shared.meters().renewal_failed(),
        }
        // The meters have it as a failure, but a success still extends the grants.
        let left = validity.until(sent).saturating_since(shared.runtime().now());
        let renewal = within(&**shared.runtime(), left, renewing).await?.ok()?;
        Some((sent, Ok(renewal)))
    })
}

/// The evidence that a new session is alive.
pub(super) struct Proof {
    pub(super) session: Arc<dyn Session>,
    /// `None` for an observer.
    pub(super) validity: Option<Validity>,
    /// The instant from which the validity counts.
    pub(super) sent: Instant,
    /// If each renewal takes half of the validity, the session lasts only by these.
    pub(super) under_way: FuturesUnordered<Renewing>,
}

impl Proof {
    /// Renews the session if half of its validity is used up. Like the supervisor, it sends further
    /// renewals while none is answered.
    pub(super) async fn renew_if_late(&mut self, shared: &Arc<Shared>) -> Result<(), Error> {
        let runtime = &**shared.runtime();
        let Some(validity) = self.validity else { return Ok(()) };
        if runtime.now() < self.sent + validity.usable() / 2 {
            return Ok(());
        }
        let mut next_at = runtime.now();
        loop {
            let now = runtime.now();
            if now >= next_at || self.under_way.is_empty() {
                self.under_way.push(renewal(shared, &self.session, validity, now));
                next_at = now + validity.attempt();
            }
            match within(runtime, next_at.saturating_since(now), self.under_way.next())
                .await
                .flatten()
                .flatten()
            {
                Some((sent, Ok(_))) => {
                    self.sent = self.sent.max(sent);
                    return Ok(());
                }
                // A backend may refuse a second renewal while it waits for the first.
                Some((_, Err(error))) if self.under_way.is_empty() || !error.is_transient() => {
                    return Err(error);
                }
                _ => {}
            }
        }
    }
}
