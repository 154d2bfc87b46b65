//! Chooses the primary among all addresses of all hosts.
//!
//! A former primary may still accept writes, so the first server that does is not enough. The newest
//! timeline wins. Where a majority decides, a wrong choice is safe, and the process tries each in turn.

use std::cmp::Reverse;
use std::sync::Mutex;

use ha_core::backend::lock;
use ha_core::{Error, ErrorKind};

/// Tells the servers of one cluster from others, and a primary from its successor.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) system: i64,
    /// Each promotion begins a higher one.
    pub(crate) timeline: u32,
}

/// A server that accepts writes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Candidate {
    /// Where this process reaches it.
    pub(crate) address: String,
    /// `None` if the server hides it.
    pub(crate) identity: Option<Identity>,
    /// Whether it answers a session only with most members of its cluster.
    pub(crate) needs_majority: bool,
}

/// What a process has learnt of the servers.
#[derive(Debug, Default)]
pub(crate) struct Primaries(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    /// The latest primary that has answered a session.
    serving: Option<Identity>,
    /// The addresses of those that have lacked their majority since, the latest last.
    outvoted: Vec<String>,
}

impl Primaries {
    /// Returns the index of the candidate to use. There must be one.
    pub(crate) fn choose(&self, operation: &'static str, candidates: &[Candidate]) -> Result<usize, Error> {
        refuse_strangers(operation, candidates)?;
        let known = lock(&self.0);
        let timeline = |it: &Candidate| it.identity.map_or(0, |identity| identity.timeline);
        let system = candidates.iter().find_map(|it| it.identity).map(|identity| identity.system);
        let served = known.serving.filter(|it| Some(it.system) == system).map_or(0, |it| it.timeline);
        let newest = candidates.iter().map(timeline).fold(served, u32::max);
        let eligible =
            candidates.iter().enumerate().filter(|(_, it)| timeline(it) == newest || it.needs_majority);
        let outvoted = |it: &Candidate| known.outvoted.iter().position(|address| *address == it.address);
        let best = eligible.min_by_key(|(_, it)| (outvoted(it), Reverse(timeline(it))));
        best.map(|(at, _)| at).ok_or_else(|| {
            let former = candidates.first().map_or("", |it| &it.address);
            Error::new(ErrorKind::Unavailable, operation).on(format_args!("on {former}")).because(format_args!(
                "it is a former primary, and this process has used its successor on timeline {newest}; start \
                 that one, or restart this process if the cluster has gone back for good"
            ))
        })
    }

    /// Whether a connection to `candidate` leads to a primary whose successor has served this process.
    pub(crate) fn is_replaced(&self, candidate: &Candidate) -> bool {
        let both = candidate.identity.zip(lock(&self.0).serving);
        !candidate.needs_majority
            && both
                .is_some_and(|(own, serving)| own.system == serving.system && own.timeline < serving.timeline)
    }

    pub(crate) fn note_serving(&self, candidate: &Candidate) {
        let mut known = lock(&self.0);
        known.serving = candidate.identity;
        known.outvoted.retain(|address| *address != candidate.address);
    }

    pub(crate) fn note_outvoted(&self, candidate: &Candidate) {
        let mut known = lock(&self.0);
        known.outvoted.retain(|address| *address != candidate.address);
        known.outvoted.push(candidate.address.clone());
    }
}

fn refuse_strangers(operation: &'static str, candidates: &[Candidate]) -> Result<(), Error> {
    let mut identified = candidates.iter().filter_map(|it| Some((&it.address, it.identity?.system)));
    let Some((one, system)) = identified.next() else { return Ok(()) };
    match identified.find(|(_, other)| *other != system) {
        Some((other, _)) => Err(Error::new(ErrorKind::InvalidInput, operation).because(format_args!(
            "{one} and {other} accept writes and belong to different clusters, which do not know of each \
             other's locks; name the servers of one cluster only"
        ))),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(address: &str, timeline: u32, needs_majority: bool) -> Candidate {
        Candidate {
            address: address.to_owned(),
            identity: Some(Identity { system: 1, timeline }),
            needs_majority,
        }
    }

    #[test]
    fn the_newest_primary_wins_even_if_it_lacks_its_majority() {
        let (known, servers) = (Primaries::default(), [server("old", 1, false), server("new", 2, true)]);
        known.note_outvoted(&servers[1]);
        assert_eq!(known.choose("connect", &servers).unwrap(), 1);
    }

    #[test]
    fn primaries_that_need_a_majority_are_tried_in_turn() {
        let (known, servers) = (Primaries::default(), [server("a", 2, true), server("b", 3, true)]);
        for expected in [1, 0, 1] {
            assert_eq!(known.choose("connect", &servers).unwrap(), expected);
            known.note_outvoted(&servers[expected]);
        }
    }

    #[test]
    fn a_former_primary_is_refused_once_its_successor_has_served() {
        let (known, old) = (Primaries::default(), server("old", 1, false));
        known.note_serving(&server("new", 2, false));
        assert!(known.is_replaced(&old));
        assert!(known.choose("connect", &[old]).unwrap_err().reason().contains("former primary"));
    }
}
