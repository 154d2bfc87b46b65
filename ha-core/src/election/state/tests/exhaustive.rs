//! Every order of events among two or three candidates.

use super::{Request, State, campaign, node};
use crate::testing::model_test::{Bounds, Call, Script, assert_holds, is_thorough};

const ONE: &[Call<State>] = &[campaign];
const TWO: &[Call<State>] = &[campaign, campaign];
const TRANSFER: &[Call<State>] = &[campaign, |caller| Request::Transfer { target: node(1), caller }];

#[test]
fn probe() {
    let Ok(spec) = std::env::var("PROBE") else { return };
    let words: Vec<&str> = spec.split(' ').collect();
    let calls: Vec<_> = words[1]
        .chars()
        .map(|c| match c {
            '1' => ONE,
            '2' => TWO,
            _ => TRANSFER,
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
    assert_holds("x", Script::<State>::new(&calls, bounds).with_cancellations(n('c')));
}
