//! Tests the faults specific to Tiny, and that the guide quotes the tested code.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod store;

use std::sync::{Arc, Once};
use std::time::Duration;

use ha_conformance::CommitFault;
use ha_conformance::servers::{Folder, administrator};
use ha_core::spi::{Backend, Collection, Name, Naming, Page, Session, Txn};
use ha_core::{ErrorKind, StoreUrl};

use store::Server;

fn start(folder: &Folder) -> Server {
    std::fs::remove_file(folder.path().join("socket")).ok();
    Server::start(&folder.path().join("socket"))
}

fn backend_in(folder: &Folder) -> Arc<dyn Backend> {
    static REGISTERED: Once = Once::new();
    REGISTERED.call_once(|| ha_backend_tiny::register().unwrap());
    let url = format!("tiny://{}/socket?timeout=500ms", folder.path().display());
    ha_core::backend::open_registered(&StoreUrl::parse(&url).unwrap()).unwrap()
}

async fn session(backend: &dyn Backend) -> Arc<dyn Session> {
    administrator::session(backend, &Name::parse("faults").unwrap()).await
}

fn locks() -> Collection {
    Collection::parse(&["locks"]).unwrap()
}

fn take(name: &str) -> Txn {
    Txn::new().create_owned(locks().key(Name::parse(name).unwrap()), "", Naming::Reusable)
}

#[tokio::test]
async fn a_copy_that_arrives_after_its_lock_was_released_creates_no_ghost() {
    let folder = Folder::new("tiny");
    let (server, session) = (start(&folder), session(&*backend_in(&folder)).await);
    let delay = Duration::from_secs(2);
    server.script("administrator", vec![CommitFault::Delay(delay), CommitFault::LoseReply]);
    let held = session.commit(take("a")).await.unwrap().committed().unwrap();
    assert!(session.doubts() >= 2);
    let release = Txn::new().delete(held.stamps[0].clone().unwrap());
    assert!(session.commit(release).await.unwrap().is_committed());
    tokio::time::sleep(delay).await;
    assert_eq!(session.list(&locks(), Page::by_name(1)).await.unwrap().entries(), []);
}

#[tokio::test]
async fn a_restart_ends_the_sessions_and_holds_grants_back() {
    let folder = Folder::new("tiny");
    let (server, backend) = (start(&folder), backend_in(&folder));
    let before = session(&*backend).await;
    assert!(before.commit(take("a")).await.unwrap().is_committed());
    drop(server);
    let _server = start(&folder);
    assert_eq!(before.renew().await.unwrap_err().kind(), ErrorKind::SessionLost);
    let after = session(&*backend).await;
    assert_eq!(after.renew().await.unwrap().lineage.generation(), 1);
    assert_eq!(after.commit(take("a")).await.unwrap_err().kind(), ErrorKind::Recovering);
}

#[test]
fn the_guide_quotes_this_code() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR"));
    let read = |path: &str| std::fs::read_to_string(folder.join(path)).unwrap();
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let guide = read("../../docs/writing-a-backend.md");
    let quotes: Vec<&str> = guide.split("```rs\n// ").skip(1).collect();
    assert!(quotes.len() >= 5);
    for quote in quotes {
        let (file, code) = quote.split("```").next().unwrap().split_once('\n').unwrap();
        assert!(words(&read(file)).contains(&words(code)), "{file} lacks:\n{code}");
    }
}
