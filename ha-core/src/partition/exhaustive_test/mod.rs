//! Every order of events among two or three members and their assignors.

mod cluster;
mod role;

use crate::testing::model_test::{Bounds, assert_holds, is_thorough};
use cluster::Cluster;

#[test]
fn probe() {
    let Ok(spec) = std::env::var("PROBE") else { return };
    let words: Vec<&str> = spec.split(' ').collect();
    let d: Vec<usize> = words[1].chars().map(|c| c.to_digit(10).unwrap() as usize).collect();
    let n = |c: char| words[2].matches(c).count() as u8;
    let bounds =
        Bounds { refusals: n('f'), losses: n('l'), rollbacks: n('r'), timeouts: n('t'), delays: n('d') };
    let cluster = Cluster::cold(d[0], d[1], d[2] as u32, bounds).with_removals(n('x'));
    let cluster = if words[0] == "w" { cluster.before_last_join() } else { cluster };
    crate::defects::plant(
        words
            .get(3)
            .map(|name| *crate::defects::Bug::ALL.iter().find(|bug| format!("{bug:?}") == *name).unwrap()),
    );
    assert_holds("x", cluster);
}
