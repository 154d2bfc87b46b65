//! Every order of events among two candidates.

use super::{Request, State, campaign, node};
use crate::testing::model_test::{Bounds, Call, Script, assert_holds};

type Election = Script<State>;

const ONCE: &[Call<State>] = &[campaign];
const TRANSFER: &[Call<State>] = &[campaign, |caller| Request::Transfer { target: node(1), caller }];

#[test]
fn two_candidates_lead_in_turn_in_every_order() {
    assert_holds(Election::new(&[ONCE, ONCE], Bounds::TIMEOUT));
}

#[test]
#[ignore = "takes minutes; run `cargo xtask ci --full model`"]
fn two_candidates_lead_in_turn_in_every_order_of_delays_and_transfers() {
    assert_holds(Election::new(&[ONCE, ONCE], Bounds::DELAY_AND_TIMEOUT));
    assert_holds(Election::new(&[ONCE, ONCE], Bounds::TIMEOUT).with_cancellations(1));
    assert_holds(Election::new(&[TRANSFER, ONCE], Bounds::CALM));
}

#[test]
#[ignore = "takes minutes; run `cargo xtask ci --full model`"]
fn two_candidates_lead_in_turn_in_every_order_of_faults() {
    assert_holds(Election::new(&[ONCE, ONCE], Bounds::REFUSAL));
    assert_holds(Election::new(&[ONCE, ONCE], Bounds::LOSS));
    assert_holds(Election::new(&[ONCE], Bounds::ROLLBACK_AND_TIMEOUT));
}

#[cfg(feature = "defects")]
mod defects {
    use super::{Bounds, Election, ONCE, TRANSFER, campaign};
    use crate::defects::Bug;
    use crate::testing::model_test::assert_caught;

    #[test]
    fn the_search_catches_planted_defects() {
        for bug in [Bug::WithdrawnWhileGranted, Bug::UnwantedLeadershipKept, Bug::TermOfTenure] {
            assert_caught(bug, Election::new(&[ONCE], Bounds::DELAY).with_cancellations(1));
        }
        for bug in [Bug::SessionsRecordIsMine, Bug::NodesRecordIsMine] {
            assert_caught(bug, Election::new(&[&[campaign, campaign]], Bounds::DELAY));
        }
        assert_caught(Bug::StraysKept, Election::new(&[ONCE], Bounds::ROLLBACK));
    }

    #[test]
    #[ignore = "takes minutes; run `cargo xtask ci --full model`"]
    fn the_search_catches_a_wait_for_a_lost_successor() {
        assert_caught(Bug::HintObeyed, Election::new(&[TRANSFER, ONCE], Bounds::LOSS));
    }
}
