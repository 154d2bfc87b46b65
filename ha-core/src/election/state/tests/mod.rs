//! Tests the protocol rule by rule, and in random interleavings of several processes.

mod exhaustive;
mod forgetting;
mod interleavings;
mod rules;

use super::{Candidacy, Delivery, Elected, OnDrain, Request, State};
use crate::election::record::{Ending, Keys};
use crate::names::Name;
use crate::runtime::Instant;
use crate::testing::model_test::{News, Play, Random, Scene};

fn node(number: usize) -> Name {
    Name::parse(&format!("n{number}")).unwrap()
}

fn scene(processes: usize) -> Scene<State> {
    Scene::of(processes)
}

/// The first of `processes` leads, and the others stand in their order.
fn standing(processes: usize) -> Scene<State> {
    let mut scene = scene(processes);
    for at in 0..processes {
        scene.call(at, 1, campaign(1));
        scene.settle();
    }
    assert!(scene.holds(0));
    scene
}

fn campaign(caller: u64) -> Request {
    Request::Campaign { caller, candidacy: Candidacy::default() }
}

impl Play for State {
    fn create(number: usize) -> Self {
        Self::new(Keys::new("election", &Name::parse("e").unwrap()), node(number), OnDrain::StepDown)
    }

    fn want(caller: u64, random: &mut Random, _: Instant) -> Request {
        let priority = i32::from(random.one_in(4));
        Request::Campaign { caller, candidacy: Candidacy { priority, ..Candidacy::default() } }
    }

    fn give_up(caller: u64) -> Request {
        Request::Cancel { caller }
    }

    fn let_go(leadership: u64, caller: Option<u64>) -> Request {
        Request::Resign { leadership, caller, ending: Ending::PLAIN }
    }

    fn meddle(caller: u64, random: &mut Random) -> Option<(Request, bool)> {
        Some(match random.below(5) {
            0 => (Request::Health(false), false),
            1 => (Request::Health(true), false),
            _ => (Request::Transfer { target: node(random.below(3)), caller }, true),
        })
    }

    fn soothe() -> Option<Request> {
        Some(Request::Health(true))
    }

    fn news(delivery: Delivery) -> News<Request> {
        match delivery {
            Delivery::Elected(elected) => {
                let Elected { caller, candidacy, leadership, stamp, .. } = *elected;
                let undelivered = Request::Undelivered { leadership, caller, candidacy };
                News::Granted { caller, grant: leadership, weight: 1, stamp, undelivered }
            }
            Delivery::Rejected { caller, error } => News::Answered { caller, error: Some(error) },
            Delivery::Resigned { caller } => News::Answered { caller, error: None },
            Delivery::Transferred { caller, result } => News::Answered { caller, error: result.err() },
            Delivery::Ended { leadership, .. } => News::Ended { grant: leadership },
        }
    }
}
