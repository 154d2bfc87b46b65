//! Finds ghosts: queue entries and leader records that no caller wants any more. A ghost blocks a
//! lock that should be free.

use std::time::Duration;

use ha_core::Error;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Backend, Collection, Entry, Name, Page, SessionRequest};

use crate::fixtures::Stopwatch;
use crate::history::{Event, Key, Recipe};

/// The pause between two listings.
const PAUSE: Duration = Duration::from_millis(50);

/// The collections in which a lock or an election keeps session-owned entries.
pub(super) fn collections(recipe: Recipe, name: &str) -> Vec<Collection> {
    let parts = match recipe {
        Recipe::Election => {
            vec![["election", name, "record"].to_vec(), ["election", name, "candidates"].to_vec()]
        }
        _ => vec![["lock", name].to_vec()],
    };
    parts.iter().map(|parts| Collection::parse(parts).unwrap()).collect()
}

/// Waits up to `patience` for the session-owned entries in `collections` to vanish, and returns an
/// event for each that stays. With `owner`, only the entries of that session count.
///
/// # Errors
/// If the store cannot be read.
pub(super) async fn left(
    backend: &dyn Backend,
    namespace: &str,
    collections: impl IntoIterator<Item = Collection>,
    owner: Option<&str>,
    patience: Duration,
) -> Result<Vec<Event>, Error> {
    let (namespace, node) = (Name::parse(namespace)?, Name::parse("looking")?);
    let runtime = std::sync::Arc::new(TokioRuntime::current()?);
    let session = backend.open_session(SessionRequest::observer(namespace, node, runtime)).await?;
    let (begun, mut ghosts) = (Stopwatch::start(), Vec::new());
    for collection in collections {
        loop {
            let listing = session.list(&collection, Page::by_name(Page::MAX_LIMIT)).await?;
            let is_left = |entry: &Entry| match owner {
                Some(owner) => entry.owner().is_some_and(|session| session.as_str() == owner),
                None => entry.owner().is_some(),
            };
            let left: Vec<Entry> = listing.into_entries().into_iter().filter(is_left).collect();
            if left.is_empty() || begun.elapsed() > patience {
                ghosts.extend(left.iter().map(event));
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
    session.close().await?;
    Ok(ghosts)
}

fn event(entry: &Entry) -> Event {
    let key = Key::new(entry.key().collection().to_string(), entry.key().name().to_string());
    Event::Leftover { key, owner: entry.owner().map(ToString::to_string), owner_alive: true }
}
