//! Removes the marker of an election from one store, so that it can be used alone or paired anew.

use std::sync::Arc;

use crate::election::record::{FENCES, Keys, Marker};
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;
use crate::session::Client;
use crate::spi::Txn;

pub(crate) enum Unpairing {
    Done,
    NotPaired,
    /// A node holds or wants the half in this store. It would restore the marker.
    InUse,
}

/// The tenure stays, so the tokens of a new pair exceed those of the old one.
pub(crate) async fn unpair(client: &Arc<Client>, election: &Name) -> Result<Unpairing, Error> {
    let reading = Reading::begin(client.shared());
    let half = Keys::of_half(election);
    let leader = reading.one(&Keys::new("election", election).leader).await?;
    let Some(marker) = leader.filter(|entry| Marker::of(entry).is_some()) else {
        return Ok(Unpairing::NotPaired);
    };
    if !reading.all(&half.candidates).await?.is_empty() {
        return Ok(Unpairing::InUse);
    }
    let mut txn = Txn::new().absent(half.leader).delete(marker.stamp().clone());
    // The fence of a leader that has crashed must fail before another one begins.
    for fence in reading.all(&FENCES.of(election)).await? {
        txn = txn.delete(fence.stamp().clone());
    }
    Ok(if client.commit(txn).await?.is_committed() { Unpairing::Done } else { Unpairing::InUse })
}
