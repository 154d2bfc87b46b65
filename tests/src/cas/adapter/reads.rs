//! The rules of `read`, `version` and `leases`.

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use ha_core::cas::{Object, ObjectId, Watched};
use ha_core::spi::SessionId;

use super::call::lease;
use super::probe::Client;
use super::watches::Watcher;
use super::{Call, Probe};

super::rules! {
    "reads";
    all_of_many_leases_are_reported: &[Call::Leases],
    a_read_shows_every_completed_write: Call::READS,
    each_session_has_a_lease_of_its_own: &[Call::Read(Watched::Leases)],
    only_the_named_lease_is_deleted: &[Call::DeleteLease],
    concurrent_calls_get_their_own_answers: &[Call::Read(Watched::Leases)],
}

/// More than a page of 256, and five times the nodes that the backend is meant for.
const MANY: usize = 260;

async fn all_of_many_leases_are_reported(probe: &Probe) {
    let (writer, reader) = (probe.client().await, probe.client().await);
    writer.create(&ObjectId::State).await;
    let ids: Vec<_> = (0..MANY).map(lease).collect();
    let leases: Vec<_> = stream::iter(&ids).map(|id| writer.create(id)).buffered(4).collect().await;
    reader.assert_lists(&leases).await;
    Watcher::open(probe, &reader, &leases, &[]).await;
}

/// Reads the object with the call under test.
pub(super) async fn assert_shows(probe: &Probe, client: &Client<'_>, expected: Option<&Object>) {
    match probe.call {
        Call::Version(_) => client.assert_version(&probe.id, expected).await,
        Call::Leases => client.assert_lists(expected.cloned().as_slice()).await,
        _ => client.assert_reads(&probe.id, expected).await,
    }
}

async fn a_read_shows_every_completed_write(probe: &Probe) {
    let clients = [probe.client().await, probe.client().await];
    let all_show = async |expected: Option<&Object>| {
        for client in &clients {
            assert_shows(probe, client, expected).await;
        }
    };
    all_show(None).await;
    let mut present = clients[0].create(&probe.id).await;
    all_show(Some(&present)).await;
    // An adapter might fill a cache from its watch.
    let _watcher = probe.unless_silent(clients[1].objects.watch(probe.call.kind())).await;
    for writer in [0, 0, 1, 0, 1, 1, 0, 0] {
        present = clients[writer].replace(&present).await;
        all_show(Some(&present)).await;
    }
    clients[0].delete(&probe.id).await;
    all_show(None).await;
}

/// Ids that are prefixes of each other, equal as numbers, or differ at only one end.
fn similar_ids() -> Vec<ObjectId> {
    let long = "f".repeat(23);
    let ids =
        ["a", "ab", "abc", "0a", "1", "01", &format!("{long}0"), &format!("{long}f"), &format!("0{long}")];
    ids.iter().map(|id| ObjectId::Lease(SessionId::parse(id).unwrap())).collect()
}

async fn each_session_has_a_lease_of_its_own(probe: &Probe) {
    let (client, mut leases) = (probe.client().await, Vec::new());
    for id in similar_ids().iter().rev() {
        client.assert_reads(id, None).await;
        client.assert_version(id, None).await;
        leases.push(client.create(id).await);
    }
    for lease in &mut leases {
        client.assert_reads(&lease.id, Some(lease)).await;
        *lease = client.replace(lease).await;
    }
    client.assert_lists(&leases).await;
    client.assert_reads(&ObjectId::State, None).await;
}

async fn only_the_named_lease_is_deleted(probe: &Probe) {
    let (owner, other) = (probe.client().await, probe.client().await);
    let (state, mut leases) = (owner.create(&ObjectId::State).await, Vec::new());
    for id in similar_ids() {
        leases.push(owner.create(&id).await);
    }
    while !leases.is_empty() {
        other.delete(&leases.remove(0).id).await;
        other.assert_lists(&leases).await;
    }
    other.assert_reads(&ObjectId::State, Some(&state)).await;
}

async fn concurrent_calls_get_their_own_answers(probe: &Probe) {
    let client = probe.client().await;
    let write_and_read = async |id: ObjectId| {
        let written = client.replace(&client.create(&id).await).await;
        client.assert_reads(&id, Some(&written)).await;
        client.assert_version(&id, Some(&written)).await;
    };
    join_all((0..7).map(lease).chain([ObjectId::State]).map(write_and_read)).await;
}
