//! Moves a dump or a whole scene from store to store, and goes on using it in the last one.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ha_core::memory::MemoryBackend;
use ha_core::moving::{Endpoint, Mover};
use ha_core::spi::{Backend, MoveHooks, OpenSession};

use super::{NAMESPACE, Scene, Stored, administrator, judge, times};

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
    let home = || Arc::new(memory.clone()) as Arc<dyn Backend>;
    let scene = Box::pin(Scene::play(home)).await;
    let administrator = administrator(&memory).await;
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
    Box::pin(travel(&[&[&home as Connect<'_>], route].concat(), stored)).await;
}

async fn others(hooks: &dyn MoveHooks) -> Vec<OpenSession> {
    let mut sessions = hooks.sessions().await.unwrap();
    sessions.retain(|session| session.node != "administrator");
    sessions
}

async fn travel(route: &[Connect<'_>], mut stored: Vec<Stored>) {
    let mover = Mover::new(NAMESPACE).unwrap().ttl(MOVER_TTL).connect_timeout(super::LONG);
    let mut largest = judge::largest_token(&stored);
    for (from, to) in route.iter().zip(&route[1..]) {
        let [from, to] = [from, to].map(|backend| Endpoint::new(times::showing(50, backend())));
        let summary = mover.move_namespace(&from, &to).await.unwrap();
        let last_token = summary.last_token.unwrap().as_u64();
        assert!(last_token >= largest, "the tokens fall from {largest} to {last_token}");
        largest = last_token;
    }
    let last = route.last().unwrap();
    stored.retain(|entry| entry.owner.is_none());
    let administrator = administrator(&*last()).await;
    all_has_arrived(&stored, &Stored::read(&*administrator).await);
    Box::pin(judge::go_on(last, administrator, &stored, largest)).await;
}

/// The recipes judge the entries that a move converts. All others are the same.
fn all_has_arrived(stored: &[Stored], found: &[Stored]) {
    let converted = ["record", "history", "plan", "assigned", "rate"];
    for before in stored.iter().filter(|entry| entry.collection != "_ha") {
        let is_it = |now: &&Stored| {
            now.collection == before.collection
                && now.name.trim_start_matches('_') == before.name.trim_start_matches('_')
        };
        let now = found.iter().find(is_it).unwrap_or_else(|| panic!("the move has lost {}", before.line()));
        // The target could give the id in such a name to a new session.
        assert!(!before.collection.ends_with("/claim") || now.name.starts_with('_'), "{}", now.line());
        if !before.collection.split('/').any(|segment| converted.contains(&segment)) {
            assert_eq!(now.value, before.value, "the move has changed {}", before.line());
        }
    }
}
