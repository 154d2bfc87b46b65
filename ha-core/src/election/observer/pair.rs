//! Follows the leader of an election on two stores.
//!
//! A store shows a leader only if the tenure names the entry of the half, which the leader writes once its
//! term has begun. A store without such a half cannot tell whether the leader still holds the other one.

use std::sync::{Arc, Mutex};

use futures_core::Stream;
use futures_util::stream::unfold;

use super::{Leader, Numbered, Observation, State, next_after};
use crate::defects::{Bug, planted};
use crate::election::record::{LeaderRecord, TenureRecord, decode};
use crate::engine::Engine;
use crate::spi::Entry;
use crate::sync::lock;
use crate::token::Token;

/// What one store shows, and the latest token that it has recorded.
pub(super) fn see(tenure: Option<&Entry>, half: Option<&Entry>) -> (Observation, Option<Token>) {
    let tenure = tenure.and_then(|entry| decode::<TenureRecord>(entry).ok());
    let Some((tenure, term)) = tenure.as_ref().and_then(|tenure| Some((tenure, tenure.paired.as_ref()?)))
    else {
        return (Observation::Vacant, None);
    };
    let leader = |node| Observation::Leader(Leader { node, address: term.address.clone(), term: term.token });
    let observation = match half {
        Some(half) if planted(Bug::HalfShownAsLeader) => {
            leader(decode::<LeaderRecord>(half).map(|holder| holder.node).unwrap_or_default())
        }
        Some(half) if tenure.led_by(half).is_some() => leader(tenure.node.clone()),
        _ if tenure.ending.is_some() => Observation::Vacant,
        _ => Observation::Unknown,
    };
    (observation, Some(term.token))
}

/// The observers of both stores.
pub(super) struct Both {
    engines: [Arc<Engine<State>>; 2],
    /// The generations of the stores, and the newest term that was seen in them.
    newest: Mutex<([u64; 2], Option<Token>)>,
}

impl Both {
    pub(super) fn new(engines: [Arc<Engine<State>>; 2]) -> Self {
        Self { engines, newest: Mutex::default() }
    }

    fn latest(&self) -> [Numbered; 2] {
        self.engines.each_ref().map(|engine| engine.callers.read(Numbered::clone))
    }

    pub(super) fn current(&self) -> Observation {
        let generations = self.engines.each_ref().map(|engine| engine.shared().lineage().generation());
        let mut newest = lock(&self.newest);
        let stores = self.latest();
        if newest.0 != generations {
            *newest = (generations, None);
        }
        newest.1 = stores.iter().map(|store| store.recorded).fold(newest.1, Option::max);
        combine(&stores, newest.1)
    }

    /// Each change of the observation, beginning with the first one that is known.
    pub(super) fn changes(self: Arc<Self>) -> impl Stream<Item = Observation> {
        unfold((self, Observation::Unknown), |(both, returned)| async move {
            loop {
                let [first, second] = both.latest();
                let current = both.current();
                if current != returned {
                    return Some((current.clone(), (both, current)));
                }
                tokio::select! {
                    biased;
                    next = next_after(&both.engines[0], first.number) => next?,
                    next = next_after(&both.engines[1], second.number) => next?,
                };
            }
        })
    }
}

pub(super) fn combine(stores: &[Numbered; 2], newest: Option<Token>) -> Observation {
    let current = || stores.iter().filter(|store| store.recorded == newest).map(|store| &store.observation);
    let has_ended = newest.is_some() && current().any(|seen| *seen == Observation::Vacant);
    // Before the stores are paired, one of them may have a leader of its own.
    let mut unpaired = stores.iter().filter(|store| store.recorded.is_none()).map(|store| &store.observation);
    let is_leader = |seen: &&Observation| matches!(seen, Observation::Leader(it) if Some(it.term) >= newest);
    let of_pair = if has_ended { None } else { current().find(is_leader) };
    match of_pair.or_else(|| unpaired.find(is_leader)) {
        Some(leader) => leader.clone(),
        None if has_ended || stores.iter().all(|store| store.is_live) => Observation::Vacant,
        None => Observation::Unknown,
    }
}
