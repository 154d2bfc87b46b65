//! The rules of writes: their conditions, versions and contents.

use std::cell::RefCell;
use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::future::join_all;
use ha_core::cas::Watched::{Leases, State};
use ha_core::cas::{Object, ObjectId, Version};
use ha_core::spi::Name;

use super::call::lease;
use super::probe::{Client, show};
use super::{Call, Probe};
use crate::fixtures::AWKWARD;
use crate::random::Random;

super::rules! {
    "swaps";
    a_state_of_bytes_max_is_stored_whole: &[Call::Swap(State), Call::SwapState],
    any_bytes_are_a_state: &[Call::Swap(State), Call::SwapState],
    any_short_json_text_is_a_lease: &[Call::Swap(Leases)],
    a_hundred_leaders_leave_the_content_intact: &[Call::SwapState],
    a_creation_replaces_no_object: Call::CREATIONS,
    only_the_expected_version_is_replaced: Call::SWAPS,
    a_swap_with_unchanged_content_succeeds: Call::SWAPS,
    a_swap_with_a_version_creates_nothing: Call::SWAPS,
    a_swap_replaces_no_later_incarnation: Call::SWAPS,
    each_write_has_a_new_version_of_the_same_incarnation: Call::SWAPS,
    an_incarnation_is_never_used_again: Call::CREATIONS,
    one_of_racing_creations_wins: Call::CREATIONS,
    one_of_racing_swaps_wins: Call::SWAPS,
    a_version_identifies_one_write_among_busy_writers: Call::SWAPS,
    a_deletion_prevails_over_a_racing_swap: &[Call::DeleteLease],
    deleting_an_absent_lease_is_no_error: &[Call::DeleteLease],
}

/// How many clients race, and how often.
const RACERS: usize = 3;
const ROUNDS: usize = 12;

/// Random bytes, which no store can compress. A store without a limit gets 16 MiB.
pub(super) fn largest_state(probe: &Probe, seed: u64) -> Bytes {
    let (bytes, mut random) = (probe.setup.settings().bytes_max.min(16 << 20), Random::new(seed));
    let words: Vec<_> = (0..bytes.div_ceil(8)).map(|_| random.draw().to_le_bytes()).collect();
    Bytes::from(words.into_flattened()).slice(..bytes)
}

async fn a_state_of_bytes_max_is_stored_whole(probe: &Probe) {
    assert_stored(probe, &[largest_state(probe, 1), largest_state(probe, 2), "short".into()]).await;
}

async fn any_bytes_are_a_state(probe: &Probe) {
    let every_byte: Vec<u8> = (0..=u8::MAX).collect();
    let contents: [&[u8]; 9] =
        [b"", &every_byte, b"", b"\0", b"\0\0", b" a \r\n", b" A \r\n", b"null", &[255; 100]];
    assert_stored(probe, &contents.map(Bytes::copy_from_slice)).await;
}

async fn any_short_json_text_is_a_lease(probe: &Probe) {
    let mut nodes: Vec<String> = AWKWARD.chunks(20).map(<[&str]>::concat).collect();
    nodes.push("\"".repeat(Name::MAX_BYTES));
    assert_stored(probe, &Vec::from_iter(nodes.iter().map(|node| probe.lease_of(node)))).await;
}

/// Writes each content in turn, and reads it with a second client.
async fn assert_stored(probe: &Probe, contents: &[Bytes]) {
    let (writer, reader, mut version) = (probe.client().await, probe.client().await, None);
    for content in contents {
        let written = writer.write(&probe.id, version.as_ref(), content.clone()).await;
        reader.assert_reads(&probe.id, Some(&written)).await;
        reader.assert_version(&probe.id, Some(&written)).await;
        if probe.id != ObjectId::State {
            reader.assert_lists(std::slice::from_ref(&written)).await;
        }
        version = Some(written.version);
    }
}

async fn a_hundred_leaders_leave_the_content_intact(probe: &Probe) {
    let client = probe.client().await;
    let longest = (0..).map(|number| format!("{number:x>width$}", width = Name::MAX_BYTES));
    let names = AWKWARD.iter().map(|text| (*text).to_owned()).chain(longest).take(100);
    let leaders: BTreeMap<_, _> = names.map(|name| (name.clone(), name)).collect();
    let (old, content) = (client.create(&probe.id).await, largest_state(probe, 1));
    let send = || client.objects.swap_state(&old.version, content.clone(), &leaders);
    let written = client.swap_with(&probe.id, &content, send).await;
    assert!(written.is_some(), "{probe}: it returned `None` for the right version");
    client.assert_reads(&probe.id, written.as_ref()).await;
    client.assert_lists(&[]).await;
}

/// Checks that swaps with the false condition `expected` leave the object as `present`.
async fn assert_rejected(
    probe: &Probe,
    client: &Client<'_>,
    expected: Option<&Version>,
    present: Option<&Object>,
) {
    // The condition is false even if the content is there already.
    let contents = [probe.content(&probe.id), probe.content(&probe.id)];
    for content in contents.into_iter().chain(present.map(|it| it.content.clone())) {
        let send = || probe.call.swap(&*client.objects, &probe.id, expected, content.clone());
        let swapped = probe.answer("a swap with a false condition", send).await;
        assert!(swapped.is_none(), "{probe}: it expected {expected:?}, and succeeded on {}", show(present));
    }
    client.assert_reads(&probe.id, present).await;
}

async fn a_creation_replaces_no_object(probe: &Probe) {
    let (one, other) = (probe.client().await, probe.client().await);
    // The backend creates the state empty.
    let content = if probe.id == ObjectId::State { Bytes::new() } else { probe.content(&probe.id) };
    let mut present = one.write(&probe.id, None, content).await;
    for client in [&one, &other, &one] {
        assert_rejected(probe, client, None, Some(&present)).await;
        present = one.replace(&present).await;
    }
}

async fn only_the_expected_version_is_replaced(probe: &Probe) {
    let (one, other) = (probe.client().await, probe.client().await);
    let first = one.create(&probe.id).await;
    let second = one.replace(&first).await;
    let third = other.replace(&second).await;
    for (client, stale) in [(&one, &second), (&one, &first), (&other, &second)] {
        assert_rejected(probe, client, Some(&stale.version), Some(&third)).await;
    }
    one.replace(&third).await;
}

/// The version may stay the same.
async fn a_swap_with_unchanged_content_succeeds(probe: &Probe) {
    let content = probe.content(&probe.id);
    assert_stored(probe, &[content.clone(), content, probe.content(&probe.id)]).await;
}

async fn a_swap_with_a_version_creates_nothing(probe: &Probe) {
    let client = probe.client().await;
    let first = client.create(&probe.id).await;
    let second = client.replace(&first).await;
    probe.client().await.delete(&probe.id).await;
    for old in [second, first] {
        assert_rejected(probe, &client, Some(&old.version), None).await;
    }
}

async fn a_swap_replaces_no_later_incarnation(probe: &Probe) {
    let (one, other) = (probe.client().await, probe.client().await);
    let first = one.create(&probe.id).await;
    let second = one.replace(&first).await;
    other.delete(&probe.id).await;
    // The same writes again, so that a counter or a hash of the content repeats.
    let mut version = None;
    for old in [first, second] {
        let new = other.write(&probe.id, version.as_ref(), old.content).await;
        assert_rejected(probe, &one, Some(&old.version), Some(&new)).await;
        version = Some(new.version);
    }
}

async fn each_write_has_a_new_version_of_the_same_incarnation(probe: &Probe) {
    let clients = [probe.client().await, probe.client().await];
    let mut writes = vec![clients[0].create(&probe.id).await];
    for round in 0..ROUNDS {
        let new = clients[round % 2].replace(&writes[round]).await;
        assert_eq!(
            new.version.incarnation, writes[0].version.incarnation,
            "{probe}: the incarnation changed"
        );
        assert!(writes.iter().all(|old| old.version != new.version), "{probe}: {:?} repeats", new.version);
        writes.push(new);
    }
}

async fn an_incarnation_is_never_used_again(probe: &Probe) {
    let (one, other) = (probe.client().await, probe.client().await);
    let (content, mut used) = (probe.content(&probe.id), Vec::new());
    for client in [&one, &one, &other] {
        let incarnation = client.write(&probe.id, None, content.clone()).await.version.incarnation;
        assert!(!used.contains(&incarnation), "{probe}: {incarnation:?} repeats after a deletion");
        used.push(incarnation);
        client.delete(&probe.id).await;
    }
}

async fn racers<'a>(probe: &'a Probe, namespace: &str) -> Vec<Client<'a>> {
    let connect = async |_| {
        let client = probe.connect(&*probe.setup.store(), probe.request(namespace)).await;
        // With open connections, the requests of a race arrive together.
        client.read(&probe.id).await;
        client
    };
    join_all((0..RACERS).map(connect)).await
}

/// Each client sends two swaps at once. Returns the object that the winner has written.
async fn race(probe: &Probe, clients: &[Client<'_>], expected: Option<&Version>) -> Object {
    let swaps =
        clients.iter().chain(clients).map(|it| it.swap(&probe.id, expected, probe.content(&probe.id)));
    let mut winners: Vec<Object> = join_all(swaps).await.into_iter().flatten().collect();
    assert!(winners.len() == 1, "{probe}: {} swaps that expected {expected:?} succeeded", winners.len());
    clients[0].assert_reads(&probe.id, winners.first()).await;
    winners.remove(0)
}

async fn one_of_racing_creations_wins(probe: &Probe) {
    for round in 0..ROUNDS {
        race(probe, &racers(probe, &format!("{}-{round}", probe.namespace)).await, None).await;
    }
}

async fn one_of_racing_swaps_wins(probe: &Probe) {
    let clients = racers(probe, probe.namespace.as_str()).await;
    let mut present = clients[0].create(&probe.id).await;
    for _ in 0..ROUNDS {
        present = race(probe, &clients, Some(&present.version)).await;
    }
}

/// Catches a `swap` or a `read` that fetches the version with a second request.
async fn a_version_identifies_one_write_among_busy_writers(probe: &Probe) {
    let clients = racers(probe, probe.namespace.as_str()).await;
    let seen = RefCell::new(vec![clients[0].create(&probe.id).await]);
    let note = |new: Object| {
        let mut seen = seen.borrow_mut();
        let clash = seen.iter().find(|old| (old.version == new.version) != (old.content == new.content));
        assert!(clash.is_none(), "{probe}: it or `read` returned {} and {}", show(clash), show(Some(&new)));
        seen.push(new);
    };
    let write = async |client: &Client<'_>| {
        for _ in 0..ROUNDS {
            let Some(old) = client.read(&probe.id).await else { panic!("{probe}: the object vanished") };
            let new = client.swap(&probe.id, Some(&old.version), probe.content(&probe.id)).await;
            new.into_iter().chain([old]).for_each(note);
        }
    };
    join_all(clients.iter().chain(&clients).map(|client| Box::pin(write(client)))).await;
}

async fn a_deletion_prevails_over_a_racing_swap(probe: &Probe) {
    let (owner, other) = (probe.client().await, probe.client().await);
    for id in (0..ROUNDS).map(lease) {
        let old = owner.create(&id).await;
        tokio::join!(owner.swap(&id, Some(&old.version), probe.content(&id)), other.delete(&id));
        other.assert_reads(&id, None).await;
    }
}

async fn deleting_an_absent_lease_is_no_error(probe: &Probe) {
    let client = probe.client().await;
    client.delete(&lease(1)).await;
    client.create(&probe.id).await;
    for _ in 0..2 {
        client.delete(&probe.id).await;
        client.assert_reads(&probe.id, None).await;
    }
}
