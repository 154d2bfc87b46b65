//! Asks the stores who leads, once.

use std::pin::pin;
use std::sync::Arc;

use futures_util::future::{Either, select};

use super::{Leader, Numbered, Observation, pair};
use crate::election::office::Office;
use crate::election::record::{Keys, Marker};
use crate::error::{Error, ErrorKind};
use crate::names::{Key, Name};
use crate::session::{Client, Shared};
use crate::spi::Page;

pub(in crate::election) async fn leader(office: &Office) -> Result<Option<Leader>, Error> {
    let first = read(office.shared(), office.name());
    let observation = match office.second() {
        Some(second) => of_both(first, read(second, office.name())).await?,
        None => first.await?.observation,
    };
    match observation {
        Observation::Leader(leader) => Ok(Some(leader)),
        Observation::Vacant => Ok(None),
        Observation::Unknown => Err(unavailable(
            office.name(),
            "the election uses two stores, and only the other one can know; ask both",
        )),
    }
}

/// A store that shows a leader is enough, so one that hangs delays no such answer.
async fn of_both<F>(first: F, second: F) -> Result<Observation, Error>
where
    F: Future<Output = Result<Numbered, Error>>,
{
    let first = pin!(first);
    let second = pin!(second);
    let (Either::Left((early, late)) | Either::Right((early, late))) = select(first, second).await;
    if let Ok(Numbered { observation: leader @ Observation::Leader(_), .. }) = early {
        return Ok(leader);
    }
    let answers = [early, late.await];
    let stores = answers.each_ref().map(|answer| answer.as_ref().cloned().unwrap_or_default());
    let newest = stores.iter().filter_map(|store| store.recorded).max();
    match (pair::combine(&stores, newest), answers) {
        (Observation::Unknown, [Err(error), _] | [_, Err(error)]) => Err(error),
        (observation, _) => Ok(observation),
    }
}

/// What one store shows. All entries come from one read, so they belong to the same term.
async fn read(shared: &Arc<Shared>, name: &Name) -> Result<Numbered, Error> {
    let keys = Keys::new("election", name);
    let client = Client::of(shared);
    let listing = tokio::select! {
        biased;
        listing = client.list(keys.record.clone(), Page::by_name(Page::MAX_LIMIT)) => listing?,
        () = until_session_ends(shared) => {
            return Err(unavailable(name, "the store did not answer, and the session has run out"));
        }
    };
    let get = |key: &Key| listing.entries().iter().find(|entry| entry.key() == key);
    let (observation, recorded) = match get(&keys.leader) {
        None => (Observation::Vacant, None),
        Some(entry) if Marker::of(entry).is_some() => {
            pair::see(get(&keys.tenure), get(&Keys::of_half(name).leader))
        }
        Some(entry) => {
            let base = shared.life().map_or(0, |life| life.token_base());
            (Observation::Leader(Leader::of(entry, base)?), None)
        }
    };
    Ok(Numbered { number: 0, observation, is_live: true, recorded })
}

async fn until_session_ends(shared: &Shared) {
    match shared.life() {
        Some(life) => life.lasting().until_invalid(&**shared.runtime()).await,
        // The read fails by itself then.
        None => std::future::pending().await,
    }
}

fn unavailable(election: &Name, reason: &str) -> Error {
    Error::new(ErrorKind::Unavailable, "find the leader of")
        .on(format_args!("\"{election}\""))
        .because(reason)
}
