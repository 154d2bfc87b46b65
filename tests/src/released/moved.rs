//! Takes a dump or a whole scene to another store, by moves or by an export, and goes on using it there.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::sync::Arc;
use std::time::Duration;

use ha_core::memory::MemoryBackend;
use ha_core::moving::{Endpoint, Mover, Summary};
use ha_core::spi::{Backend, MoveHooks, OpenSession};

use super::{Dump, NAMESPACE, Scene, Stored, administrator, judge, times};

/// Returns the backend of a new process, always for the same store.
pub type Connect<'a> = &'a dyn Fn() -> Arc<dyn Backend>;

/// A new namespace holds back grants for this long on some stores.
const MOVER_TTL: Duration = Duration::from_secs(6);

/// Ends the sessions of a dump, moves it into memory, and checks it there.
///
/// # Panics
/// If the move does not see a session of the dump, or as [`judge`](super::judge()).
pub async fn judge_moved(backend: Connect<'_>, entries: &str) {
    let (stored, administrator) = (Stored::parse(entries), administrator(&*backend()).await);
    let sessions = others(&*administrator.move_hooks().unwrap()).await;
    let listed = BTreeSet::from_iter(sessions.iter().map(|session| session.id.to_string()));
    let owners = Stored::read(&*administrator).await.into_iter().filter_map(|entry| entry.owner);
    assert!(listed.is_superset(&owners.collect()), "a move would wait only for {sessions:?}");
    for session in sessions {
        administrator.end(&session.id).await.unwrap();
    }
    administrator.close().await.unwrap();
    let memory = MemoryBackend::new();
    Box::pin(travel(&[backend, &|| Arc::new(memory.clone())], stored)).await;
}

/// Uses every recipe in a namespace, moves it through all stores of `route`, and checks that it
/// behaves in the last one as a namespace does that has stayed.
///
/// # Panics
/// As [`judge`](super::judge()).
pub async fn judge_journey(route: &[Connect<'_>]) {
    let memory = MemoryBackend::new();
    let stored = Box::pin(play_and_end(&memory)).await;
    let home = || Arc::new(memory.clone()) as Arc<dyn Backend>;
    Box::pin(travel(&[&[&home as Connect<'_>], route].concat(), stored)).await;
}

/// Uses every recipe in a namespace, retires it, and [writes](super::write) its export with its entries.
///
/// # Panics
/// If the export fails.
pub async fn export_scene() {
    let memory = MemoryBackend::new();
    let mut stored = Box::pin(play_and_end(&memory)).await;
    stored.retain(|entry| entry.owner.is_none());
    let mut file = Vec::new();
    mover(NAMESPACE).retire_and_export(&endpoint(Arc::new(memory)), &mut file).await.unwrap();
    super::write("platform.export", &String::from_utf8(file).unwrap());
    super::write("export.entries", &stored.iter().map(|entry| entry.line() + "\n").collect::<String>());
}

/// Imports the file of [`export_scene`] into an empty store, and uses each recipe there.
///
/// # Panics
/// As [`judge`](super::judge()).
pub async fn judge_export(backend: Connect<'_>, export: Dump) {
    let file = Cursor::new(export.store);
    let summary = mover(NAMESPACE).import(file, &endpoint(backend()), None).await.unwrap();
    let entries = export.store.lines().filter(|line| line.starts_with(r#"{"entry":"#)).count();
    assert_eq!(summary.entries, entries as u64);
    let stored = Stored::parse(export.entries);
    let largest = last_token(&summary, judge::largest_token(&stored));
    Box::pin(arrive(backend, stored, largest)).await;
}

/// Plays the whole scene, and ends its sessions. Returns the entries from before that.
async fn play_and_end(memory: &MemoryBackend) -> Vec<Stored> {
    let scene = Box::pin(Scene::play(|| Arc::new(memory.clone()))).await;
    let administrator = administrator(memory).await;
    let sessions = others(&*administrator.move_hooks().unwrap()).await;
    // A worker that still ran could take over the tally of a dead one after the entries are read.
    for session in &sessions {
        memory.faults().cut(&session.node);
    }
    let stored = Stored::parse(&scene.entries().await);
    scene.leave_alone().await;
    for session in sessions {
        administrator.end(&session.id).await.unwrap();
    }
    administrator.close().await.unwrap();
    stored
}

async fn others(hooks: &dyn MoveHooks) -> Vec<OpenSession> {
    let mut sessions = hooks.sessions().await.unwrap();
    sessions.retain(|session| session.node != "administrator");
    sessions
}

pub(super) fn mover(namespace: &str) -> Mover {
    Mover::new(namespace).unwrap().ttl(MOVER_TTL).connect_timeout(super::LONG)
}

fn endpoint(backend: Arc<dyn Backend>) -> Endpoint {
    Endpoint::new(times::showing(50, backend))
}

async fn travel(route: &[Connect<'_>], stored: Vec<Stored>) {
    let mut largest = judge::largest_token(&stored);
    for (from, to) in route.iter().zip(&route[1..]) {
        let summary = mover(NAMESPACE).move_namespace(&endpoint(from()), &endpoint(to())).await.unwrap();
        largest = last_token(&summary, largest);
    }
    Box::pin(arrive(*route.last().unwrap(), stored, largest)).await;
}

/// The last token of the source, which has issued `largest`.
fn last_token(summary: &Summary, largest: u64) -> u64 {
    let last_token = summary.last_token.unwrap().as_u64();
    assert!(last_token >= largest, "the tokens fall from {largest} to {last_token}");
    last_token
}

/// Checks the last store of a route.
async fn arrive(backend: Connect<'_>, mut stored: Vec<Stored>, largest: u64) {
    stored.retain(|entry| entry.owner.is_none());
    let administrator = administrator(&*backend()).await;
    all_has_arrived(&stored, &Stored::read(&*administrator).await);
    Box::pin(judge::go_on(backend, administrator, &stored, largest)).await;
}

/// The recipes judge the entries that a move converts. All others are the same.
fn all_has_arrived(stored: &[Stored], found: &[Stored]) {
    let converted = ["record", "history", "plan", "assigned", "rate", "named-record", "numbers", "tokens"];
    let stays_behind = |entry: &Stored| entry.collection == "_ha" || entry.collection.ends_with("/fence");
    for before in stored.iter().filter(|entry| !stays_behind(entry)) {
        let is_it = |now: &&Stored| {
            now.collection == before.collection
                && now.name.trim_start_matches('_') == before.name.trim_start_matches('_')
        };
        let now = found.iter().find(is_it).unwrap_or_else(|| panic!("the move has lost {}", before.line()));
        // The target could give the id in such a name to a new session.
        assert!(!before.collection.ends_with("/claim") || now.name.starts_with('_'), "{}", now.line());
        if !before.collection.split('/').any(|segment| converted.contains(&segment)) {
            assert_eq!(without_token(now), without_token(before), "the move has changed {}", before.line());
        }
    }
}

/// The value of `entry`. The eighth number of a done item is its token, to which a move adds the base.
fn without_token(entry: &Stored) -> Vec<u8> {
    if !entry.collection.ends_with("/item") || !entry.value.starts_with(&[1, 1]) {
        return entry.value.to_vec();
    }
    let mut numbers = Vec::from_iter(entry.value.split_inclusive(|byte| *byte < 0x80));
    numbers.remove(7);
    numbers.concat()
}
