//! Every order of events among two or three processes that share a lock.

use super::{MUTEX, Patience, Request, Share, Shared, State, acquire};
use crate::testing::model_test::{Bounds, Call, Play, Script, assert_holds, is_thorough};

type Notices = Shared<MUTEX>;
type RwLock = Shared<0>;
type Semaphore = Shared<2>;

const ONE: &[Call<State>] = &[acquire];
const TWO: &[Call<State>] = &[acquire, acquire];
const READ: &[Call<State>] = &[|waiter| share(waiter, Share::Read)];
const PERMIT: &[Call<State>] = &[|waiter| share(waiter, Share::Permits(1))];
const PERMITS: &[Call<State>] = &[|waiter| share(waiter, Share::Permits(2))];

const CALM: Bounds = Bounds { refusals: 0, losses: 0, rollbacks: 0, timeouts: 0, delays: 0 };
const DELAYS: Bounds = Bounds { delays: 1, timeouts: 1, ..CALM };
const REFUSAL: Bounds = Bounds { refusals: 1, timeouts: 1, ..CALM };
const LOSS: Bounds = Bounds { losses: 1, ..CALM };
const ROLLBACK: Bounds = Bounds { rollbacks: 1, timeouts: 1, ..CALM };

fn share(waiter: u64, share: Share) -> Request {
    Request::Acquire { waiter, share, patience: Patience::Forever }
}

fn script<M: Play<Request = Request> + Clone>(calls: &[&'static [Call<State>]], bounds: Bounds) -> Script<M> {
    Script::new(calls, bounds)
}

#[test]
fn probe() {
    let Ok(spec) = std::env::var("PROBE") else { return };
    let words: Vec<&str> = spec.split(' ').collect();
    let calls: Vec<_> = words[1]
        .chars()
        .map(|c| match c {
            '1' => ONE,
            '2' => TWO,
            'r' => READ,
            'p' => PERMIT,
            _ => PERMITS,
        })
        .collect();
    let n = |c: char| words[2].matches(c).count() as u8;
    let bounds =
        Bounds { refusals: n('f'), losses: n('l'), rollbacks: n('r'), timeouts: n('t'), delays: n('d') };
    crate::defects::plant(
        words
            .get(3)
            .map(|name| *crate::defects::Bug::ALL.iter().find(|bug| format!("{bug:?}") == *name).unwrap()),
    );
    match words[0] {
        "m" => assert_holds("x", script::<State>(&calls, bounds).with_cancellations(n('c'))),
        "n" => assert_holds("x", script::<Notices>(&calls, bounds).with_cancellations(n('c'))),
        "rw" => assert_holds("x", script::<RwLock>(&calls, bounds).with_cancellations(n('c'))),
        _ => assert_holds("x", script::<Semaphore>(&calls, bounds).with_cancellations(n('c'))),
    }
}
