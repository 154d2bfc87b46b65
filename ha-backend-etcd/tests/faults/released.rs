//! A namespace as each release left it, with processes that held and waited, is opened and used.

use std::collections::{BTreeMap, BTreeSet};

use ha_backend_etcd::client::messages::{
    LeaseGrantRequest, Op, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use ha_conformance::released::{self, Dump, Moves, Scene, text};
use ha_conformance::servers::etcd::Etcd;

use super::Test;
use super::bare::ask;
use super::operator::put;
use super::site::{connect, runtime, start, url};

const OF_7CF2303: Dump = Dump::new(
    include_str!("../../../tests/released/7cf2303/etcd.txt"),
    include_str!("../../../tests/released/7cf2303/etcd.entries"),
);
const OF_2CA5D23: Dump = Dump::new(
    include_str!("../../../tests/released/2ca5d23/etcd.txt"),
    include_str!("../../../tests/released/2ca5d23/etcd.entries"),
);
const OF_A4BE32A: Dump = Dump::new(
    include_str!("../../../tests/released/a4be32a/etcd.txt"),
    include_str!("../../../tests/released/a4be32a/etcd.entries"),
);
const OF_7421D15F: Dump = Dump::new(
    include_str!("../../../tests/released/7421d15f/etcd.txt"),
    include_str!("../../../tests/released/7421d15f/etcd.entries"),
);
const OF_43B8AFE9: Dump = Dump::new(
    include_str!("../../../tests/released/43b8afe9/etcd.txt"),
    include_str!("../../../tests/released/43b8afe9/etcd.entries"),
);
const OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/etcd.txt"),
    include_str!("../../../tests/released/9db3a6d2/etcd.entries"),
);
const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/etcd.txt"),
    include_str!("../../../tests/released/22cda738/etcd.entries"),
);
const SOURCES_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/sources/etcd.txt");
const TARGETS_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/targets/etcd.txt");
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/etcd.txt");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/etcd.txt");

const DUMPS: [Dump; 7] =
    [OF_7CF2303, OF_2CA5D23, OF_A4BE32A, OF_7421D15F, OF_43B8AFE9, OF_9DB3A6D2, OF_22CDA738];

pub(crate) const TESTS: &[Test] = &[
    ("released::what_processes_of_7cf2303_held_stays_held_until_they_are_gone", || side_by_side(OF_7CF2303)),
    ("released::what_processes_of_2ca5d23_held_stays_held_until_they_are_gone", || side_by_side(OF_2CA5D23)),
    ("released::what_processes_of_a4be32a_held_stays_held_until_they_are_gone", || side_by_side(OF_A4BE32A)),
    ("released::what_processes_of_7421d15f_held_stays_held_until_they_are_gone", || {
        side_by_side(OF_7421D15F)
    }),
    ("released::what_processes_of_43b8afe9_held_stays_held_until_they_are_gone", || {
        side_by_side(OF_43B8AFE9)
    }),
    ("released::what_processes_of_9db3a6d2_held_stays_held_until_they_are_gone", || {
        side_by_side(OF_9DB3A6D2)
    }),
    ("released::what_processes_of_22cda738_held_stays_held_until_they_are_gone", || {
        side_by_side(OF_22CDA738)
    }),
    ("released::the_dump_of_each_release_moves_whole", || DUMPS.into_iter().for_each(moves_whole)),
    ("released::each_move_of_9db3a6d2_continues", || {
        moves_continue([SOURCES_OF_9DB3A6D2, TARGETS_OF_9DB3A6D2])
    }),
    ("released::each_move_of_22cda738_continues", || {
        moves_continue([SOURCES_OF_22CDA738, TARGETS_OF_22CDA738])
    }),
    ("released::a_namespace_with_the_newest_formats_can_be_dumped", dump),
    ("released::a_namespace_in_each_state_of_a_move_can_be_dumped", dump_moves),
];

/// Written where nothing else is to be done at a revision.
const FILLER: &str = "filler";

fn side_by_side(dump: Dump) {
    let etcd = start(Etcd::builder());
    runtime().block_on(async {
        load(&etcd, dump.store).await;
        released::judge(|| connect(&url(&etcd)), dump.entries).await;
    });
}

fn moves_whole(dump: Dump) {
    let etcd = start(Etcd::builder());
    runtime().block_on(async {
        load(&etcd, dump.store).await;
        released::judge_moved(&|| connect(&url(&etcd)), dump.entries).await;
    });
}

fn moves_continue(dumps: [&'static str; 2]) {
    let [sources, targets] = [start(Etcd::builder()), start(Etcd::builder())];
    runtime().block_on(async {
        tokio::join!(load(&sources, dumps[0]), load(&targets, dumps[1]));
        Moves::new(&|| connect(&url(&sources)), &|| connect(&url(&targets))).judge().await;
    });
}

/// Loads the dump: each key is created and modified at the revisions that it had. The leases live
/// for a ttl from now on.
async fn load(etcd: &Etcd, keys: &str) {
    let (mut leases, mut revisions) = (BTreeSet::new(), BTreeMap::<i64, Vec<RequestOp>>::new());
    for words in text::lines(keys) {
        let number = |at: usize| std::str::from_utf8(&words[at]).unwrap().parse::<i64>().unwrap();
        let lease = number(2);
        leases.insert(lease);
        for revision in BTreeSet::from([number(0), number(1)]) {
            let put = PutRequest { lease, ..put(words[3].clone(), words[4].clone()) };
            revisions.entry(revision).or_default().push(Op::Put(put).into());
        }
    }
    let ttl = i64::try_from(released::TTL.as_secs()).unwrap();
    for id in leases.into_iter().filter(|lease| *lease != 0) {
        ask(etcd, LeaseGrantRequest { ttl, id }).await;
    }
    let last = *revisions.keys().last().unwrap();
    for revision in 2..=last {
        let filler = || vec![Op::Put(put(FILLER, "")).into()];
        let success = revisions.remove(&revision).unwrap_or_else(filler);
        let done = ask(etcd, TxnRequest { success, ..TxnRequest::default() }).await;
        assert_eq!(done.header.unwrap().revision, revision, "nothing else writes there");
    }
}

fn dump() {
    let etcd = start(Etcd::builder());
    runtime().block_on(async {
        let scene = Scene::play_newest(|| connect(&url(&etcd))).await;
        released::write("etcd.entries", &released::anonymous(&scene.entries().await));
        scene.leave_alone().await;
        released::write("etcd.txt", &keys(&etcd).await);
    });
}

fn dump_moves() {
    let [sources, targets] = [start(Etcd::builder()), start(Etcd::builder())];
    runtime().block_on(async {
        Moves::new(&|| connect(&url(&sources)), &|| connect(&url(&targets))).play().await;
        released::write("sources/etcd.txt", &keys(&sources).await);
        released::write("targets/etcd.txt", &keys(&targets).await);
    });
}

/// All keys of the server, one on each line.
async fn keys(etcd: &Etcd) -> String {
    // From the first key on, without an end.
    let all = RangeRequest { key: vec![0], range_end: vec![0], ..RangeRequest::default() };
    let found = ask(etcd, all).await;
    let lines = found.kvs.iter().map(|kv| {
        let numbers = [kv.create_revision, kv.mod_revision, kv.lease].map(|number| number.to_string());
        let words = numbers.iter().map(String::as_bytes).chain([&kv.key[..], &kv.value]);
        text::line(words) + "\n"
    });
    released::anonymous(&("# created, modified, lease, key, value\n".to_owned() + &lines.collect::<String>()))
}
