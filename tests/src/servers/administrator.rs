//! Changes a store from outside as an administrator would, using only the contract.

use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Backend, Key, Name, Outcome, Page, Session, SessionId, SessionRequest, Txn};

/// Opens a session in `namespace` that outlives any case.
///
/// # Panics
/// If the store refuses it.
pub async fn session(backend: &dyn Backend, namespace: &Name) -> Arc<dyn Session> {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(namespace.clone(), Name::parse("administrator").unwrap(), runtime);
    backend.open_session(request.with_ttl(Duration::from_secs(60))).await.unwrap()
}

/// Deletes the entry at `key`.
///
/// # Panics
/// If the entry does not exist, or changes at the same moment.
pub async fn delete(backend: &dyn Backend, namespace: &Name, key: &Key) {
    let administrator = session(backend, namespace).await;
    let listing = administrator.list(key.collection(), Page::by_name(Page::MAX_LIMIT)).await.unwrap();
    let entry = listing.entries().iter().find(|entry| entry.key() == key).unwrap();
    let deleted = administrator.commit(Txn::new().delete(entry.stamp().clone())).await.unwrap();
    assert!(matches!(deleted, Outcome::Committed(_)), "{key} changed at that moment: {deleted:?}");
    administrator.close().await.unwrap();
}

/// Ends the session `other`. The sessions of the store must not depend on a namespace.
///
/// # Panics
/// If the store refuses.
pub async fn end(backend: &dyn Backend, other: &SessionId) {
    let administrator = session(backend, &Name::parse("any").unwrap()).await;
    administrator.end(other).await.unwrap();
    administrator.close().await.unwrap();
}
