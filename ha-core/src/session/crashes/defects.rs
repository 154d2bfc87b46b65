//! The bodies of the planted defects of crash detection.

use std::sync::Arc;

use crate::error::Error;
use crate::names::Name;
use crate::runtime::Backoff;
use crate::session::{Client, registration};
use crate::spi::Page;

/// Ends whichever session has the name `node`, and retries until that succeeds.
pub(super) async fn end_by_name(client: &Arc<Client>, node: &str) {
    let key = registration::key(&Name::internal(node));
    let mut backoff = Backoff::urgent();
    let attempt = async || -> Result<(), Error> {
        let listing = client.list(key.collection().clone(), Page::by_name(1)).await?;
        let Some(owner) = listing.entries().first().and_then(|entry| entry.owner()) else { return Ok(()) };
        client.end(owner.clone()).await
    };
    while attempt().await.is_err() {
        backoff.wait(&**client.shared().runtime()).await;
    }
}
