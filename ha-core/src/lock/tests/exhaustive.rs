//! Every order of events among two or three processes that share a lock.

use super::{MUTEX, Patience, Request, Share, Shared, State, acquire};
use crate::testing::model_test::{Bounds, Call, Script, assert_holds};

type Mutex = Script<State>;
/// A mutex whose holder tells the next waiter of its release.
type WithNotices = Script<Shared<MUTEX>>;
type RwLock = Script<Shared<0>>;
type Semaphore = Script<Shared<2>>;

const ONCE: &[Call<State>] = &[acquire];
const TWICE: &[Call<State>] = &[acquire, acquire];
const READ: &[Call<State>] = &[|waiter| share(waiter, Share::Read)];
const PERMIT: &[Call<State>] = &[|waiter| share(waiter, Share::Permits(1))];
const PERMITS: &[Call<State>] = &[|waiter| share(waiter, Share::Permits(2))];

fn share(waiter: u64, share: Share) -> Request {
    Request::Acquire { waiter, share, patience: Patience::Forever }
}

#[test]
fn two_processes_share_a_lock_in_every_order() {
    assert_holds(Mutex::new(&[ONCE, ONCE], Bounds::DELAY_AND_TIMEOUT).with_cancellations(1));
    assert_holds(WithNotices::new(&[ONCE, ONCE], Bounds::DELAY_AND_TIMEOUT));
    assert_holds(RwLock::new(&[ONCE, READ], Bounds::DELAY_AND_TIMEOUT));
    assert_holds(Semaphore::new(&[PERMIT, PERMITS], Bounds::CALM));
}

#[test]
#[ignore = "takes minutes; run `cargo xtask ci --full model`"]
fn two_processes_share_a_mutex_in_every_order_of_faults() {
    assert_holds(Mutex::new(&[TWICE, ONCE], Bounds::REFUSAL).with_cancellations(1));
    assert_holds(Mutex::new(&[TWICE, TWICE], Bounds::DELAY_AND_TIMEOUT));
    assert_holds(Mutex::new(&[TWICE, ONCE], Bounds::LOSS));
    assert_holds(Mutex::new(&[ONCE, ONCE], Bounds::ROLLBACK_AND_TIMEOUT));
    assert_holds(WithNotices::new(&[TWICE, TWICE], Bounds::TIMEOUT));
    assert_holds(WithNotices::new(&[ONCE, ONCE], Bounds { losses: 1, ..Bounds::DELAY_AND_TIMEOUT }));
    assert_holds(WithNotices::new(&[ONCE, ONCE], Bounds::ROLLBACK));
}

#[test]
#[ignore = "takes minutes; run `cargo xtask ci --full model`"]
fn three_processes_share_a_lock_in_every_order() {
    assert_holds(Mutex::new(&[ONCE, ONCE, ONCE], Bounds::DELAY_AND_TIMEOUT).with_cancellations(1));
    assert_holds(Mutex::new(&[ONCE, ONCE, ONCE], Bounds::LOSS));
    assert_holds(WithNotices::new(&[ONCE, ONCE, ONCE], Bounds::DELAY_AND_TIMEOUT).with_cancellations(1));
    assert_holds(RwLock::new(&[ONCE, READ, READ], Bounds::DELAY_AND_TIMEOUT));
    assert_holds(Semaphore::new(&[PERMIT, PERMIT, PERMITS], Bounds::DELAY_AND_TIMEOUT));
}

#[cfg(feature = "defects")]
mod defects {
    use super::{Bounds, Mutex, ONCE, PERMIT, PERMITS, READ, RwLock, Semaphore, TWICE, WithNotices};
    use crate::defects::Bug;
    use crate::testing::model_test::assert_caught;

    #[test]
    fn the_search_catches_planted_defects() {
        for bug in [Bug::CreationForgotten, Bug::OldestPlaceKept, Bug::FirstSnapshotIgnored] {
            assert_caught(bug, Mutex::new(&[ONCE, ONCE], Bounds::DELAY_AND_TIMEOUT).with_cancellations(1));
        }
        let three = [ONCE, ONCE, ONCE];
        assert_caught(Bug::VanishedMeansTurn, Mutex::new(&three, Bounds::CALM).with_cancellations(1));
        assert_caught(Bug::WaiterSaysReleased, WithNotices::new(&three, Bounds::CALM).with_cancellations(1));
        assert_caught(Bug::PlaceServedTwice, Mutex::new(&[TWICE, ONCE], Bounds::CALM));
        assert_caught(Bug::KeptForNobody, WithNotices::new(&[TWICE, TWICE], Bounds::TIMEOUT));
        assert_caught(Bug::ResurrectedPlacesKept, Mutex::new(&[ONCE], Bounds::ROLLBACK));
        assert_caught(Bug::ReadersPassWriters, RwLock::new(&[ONCE, READ], Bounds::CALM));
        assert_caught(Bug::WeightsIgnored, Semaphore::new(&[PERMIT, PERMITS], Bounds::CALM));
    }

    #[test]
    #[ignore = "takes minutes; run `cargo xtask ci --full model`"]
    fn the_search_catches_a_grant_that_outlives_a_rollback() {
        assert_caught(Bug::ForgottenGrantsKept, Mutex::new(&[ONCE, ONCE], Bounds::ROLLBACK_AND_TIMEOUT));
    }
}
