//! Decides whether two stores belong together, and which markers they lack.
//!
//! Pairing has two steps, so that processes that start together agree. First each store gets an id. Then each
//! marker names the id of the other. A store without a marker may be a partner that has lost its data, or
//! any third store. So only a process that has seen its id there before restores it.

use super::Side;
use super::recorder::Occupant;
use crate::defects::{Bug, planted};
use crate::election::record::Marker;

pub(super) struct Pairing {
    /// The id that each store had when this process saw it last, or else the one that it would give it.
    ids: [String; 2],
    is_seen: [bool; 2],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Paired,
    /// These markers have yet to be written.
    Write([Marker; 2]),
    /// This node leads on one store alone.
    Occupied {
        side: Side,
        node: String,
    },
    /// This store lacks the marker that the other one names.
    Unmarked(Side),
    /// The stores can never be paired, for this reason.
    Foreign(&'static str),
}

impl Pairing {
    pub(super) fn new(random: [u64; 2]) -> Self {
        Self { ids: random.map(|id| format!("{id:016x}")), is_seen: [false; 2] }
    }

    /// The marker of `side` in the pair as this process knows it.
    pub(super) fn marker(&self, side: Side) -> Marker {
        Marker { id: self.ids[side].clone(), partner: Some(self.ids[1 - side].clone()) }
    }

    /// The store whose half a standby takes first. All nodes agree on it, in whichever order they name the
    /// stores.
    pub(super) fn first(&self) -> Side {
        usize::from(self.ids[1] < self.ids[0])
    }

    /// Whether `occupant` shows that `side` is used without this pair.
    pub(super) fn is_taken_over(&self, side: Side, occupant: &Occupant) -> bool {
        match occupant {
            Occupant::None => false,
            Occupant::Leader(_) => true,
            Occupant::Marker(marker) => marker.partner.is_some() && *marker != self.marker(side),
        }
    }

    pub(super) fn judge(&mut self, occupants: [&Occupant; 2]) -> Verdict {
        let mut markers = [None, None];
        for (side, occupant) in occupants.into_iter().enumerate() {
            match occupant {
                Occupant::None => {}
                Occupant::Marker(marker) => markers[side] = Some(marker),
                Occupant::Leader(node) => return Verdict::Occupied { side, node: node.clone() },
            }
        }
        if let [Some(first), Some(second)] = markers
            && first.id == second.id
        {
            return Verdict::Foreign("both are the same store, or one is a copy of the other");
        }
        let partners = markers.map(|marker| marker.and_then(|marker| marker.partner.as_ref()));
        for (side, marker) in markers.into_iter().enumerate() {
            // A stray id must not replace the one that the partner names.
            let is_named = self.is_seen[side] && partners[1 - side] == Some(&self.ids[side]);
            if let Some(marker) = marker.filter(|marker| marker.partner.is_some() || !is_named) {
                self.ids[side].clone_from(&marker.id);
                self.is_seen[side] = true;
            }
        }
        let is_unknown = |side: &Side| partners[1 - side].is_some_and(|named| *named != self.ids[*side]);
        match (0..2).find(is_unknown) {
            Some(_) if planted(Bug::AnyStoreIsPartner) => Verdict::Paired,
            Some(side) if partners[side].is_some() => {
                Verdict::Foreign("one of them is paired with a third store")
            }
            Some(side) => Verdict::Unmarked(side),
            None if partners.iter().all(Option::is_some) => Verdict::Paired,
            None if markers.iter().all(Option::is_some) || partners.iter().any(Option::is_some) => {
                Verdict::Write([0, 1].map(|side| self.marker(side)))
            }
            None => Verdict::Write([0, 1].map(|side| Marker { partner: None, ..self.marker(side) })),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marker(id: &str, partner: Option<&str>) -> Marker {
        Marker { id: id.to_owned(), partner: partner.map(str::to_owned) }
    }

    fn paired(id: &str, partner: &str) -> Occupant {
        Occupant::Marker(marker(id, Some(partner)))
    }

    fn single(id: &str) -> Occupant {
        Occupant::Marker(marker(id, None))
    }

    fn whole_pair() -> Verdict {
        Verdict::Write([marker("a", Some("b")), marker("b", Some("a"))])
    }

    #[test]
    fn partners_are_named_only_once_both_stores_have_an_id() {
        let mut pairing = Pairing::new([1, 2]);
        let Verdict::Write(markers) = pairing.judge([&single("a"), &Occupant::None]) else { panic!() };
        assert!(markers.iter().all(|marker| marker.partner.is_none()));
        assert_eq!(pairing.judge([&single("a"), &single("b")]), whole_pair());
        assert_eq!(pairing.judge([&paired("a", "b"), &single("b")]), whole_pair());
        assert_eq!(pairing.judge([&paired("a", "b"), &paired("b", "a")]), Verdict::Paired);
    }

    #[test]
    fn only_a_process_that_has_seen_a_marker_restores_it() {
        for lost in [Occupant::None, single("stray")] {
            let mut newcomer = Pairing::new([1, 2]);
            assert_eq!(newcomer.judge([&paired("a", "b"), &lost]), Verdict::Unmarked(1));

            let mut witness = Pairing::new([1, 2]);
            witness.judge([&paired("a", "b"), &paired("b", "a")]);
            assert_eq!(witness.judge([&paired("a", "b"), &lost]), whole_pair());
        }
    }

    #[test]
    fn a_store_of_another_pair_or_a_copy_is_refused() {
        for other in [paired("c", "d"), paired("c", "a"), paired("b", "d"), paired("a", "b")] {
            let verdict = Pairing::new([1, 2]).judge([&paired("a", "b"), &other]);
            assert!(matches!(verdict, Verdict::Foreign(_)), "{other:?}: {verdict:?}");
        }
    }

    #[test]
    fn all_nodes_take_the_same_half_first() {
        let (mut one, mut other) = (Pairing::new([1, 2]), Pairing::new([1, 2]));
        one.judge([&paired("a", "b"), &paired("b", "a")]);
        other.judge([&paired("b", "a"), &paired("a", "b")]);
        assert_eq!((one.first(), other.first()), (0, 1));
    }
}
