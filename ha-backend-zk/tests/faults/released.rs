//! A namespace as each release left it, with processes that held and waited, is opened and used.

use std::collections::BTreeMap;

use ha_backend_zk::raw::Client;
use ha_conformance::released::{self, Dump, Moves, Scene, text};
use ha_conformance::servers::zookeeper::ZooKeeper;

use super::Test;
use super::site::{connect, runtime, servers};

const OF_7CF2303: Dump = Dump::new(
    include_str!("../../../tests/released/7cf2303/zk.txt"),
    include_str!("../../../tests/released/7cf2303/zk.entries"),
);
const OF_2CA5D23: Dump = Dump::new(
    include_str!("../../../tests/released/2ca5d23/zk.txt"),
    include_str!("../../../tests/released/2ca5d23/zk.entries"),
);
const OF_A4BE32A: Dump = Dump::new(
    include_str!("../../../tests/released/a4be32a/zk.txt"),
    include_str!("../../../tests/released/a4be32a/zk.entries"),
);
const OF_7421D15F: Dump = Dump::new(
    include_str!("../../../tests/released/7421d15f/zk.txt"),
    include_str!("../../../tests/released/7421d15f/zk.entries"),
);
const OF_43B8AFE9: Dump = Dump::new(
    include_str!("../../../tests/released/43b8afe9/zk.txt"),
    include_str!("../../../tests/released/43b8afe9/zk.entries"),
);
const OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/zk.txt"),
    include_str!("../../../tests/released/9db3a6d2/zk.entries"),
);
const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/zk.txt"),
    include_str!("../../../tests/released/22cda738/zk.entries"),
);
const SOURCES_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/sources/zk.txt");
const TARGETS_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/targets/zk.txt");
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/zk.txt");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/zk.txt");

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

/// Written to pass the transactions at which nothing is created.
const FILLER: &str = "/filler";

fn url(zookeeper: &ZooKeeper) -> String {
    format!("zk://{}/ha", zookeeper.addresses().join(","))
}

fn side_by_side(dump: Dump) {
    let zookeeper = servers(1);
    runtime().block_on(async {
        let (sessions, entries) = load(&zookeeper, dump).await;
        released::judge(|| connect(&url(&zookeeper)), &entries).await;
        drop(sessions);
    });
}

fn moves_whole(dump: Dump) {
    let zookeeper = servers(1);
    runtime().block_on(async {
        let (sessions, entries) = load(&zookeeper, dump).await;
        released::judge_moved(&|| connect(&url(&zookeeper)), &entries).await;
        drop(sessions);
    });
}

fn moves_continue(dumps: [&'static str; 2]) {
    let [sources, targets] = [servers(1), servers(1)];
    let [of_sources, of_targets] = dumps.map(|it| Dump::new(it, ""));
    runtime().block_on(async {
        tokio::join!(load(&sources, of_sources), load(&targets, of_targets));
        Moves::new(&|| connect(&url(&sources)), &|| connect(&url(&targets))).judge().await;
    });
}

/// Loads the dump, in the order in which its nodes were created, and none of them at an earlier
/// transaction than it was.
///
/// A server alone gives numbers to sessions. So those of the dump have other ones here, also in
/// what is stored; the entries that are returned name them.
async fn load(zookeeper: &ZooKeeper, dump: Dump) -> (Vec<Client>, String) {
    let (mut nodes, mut entries) = (dump.store.to_owned(), dump.entries.to_owned());
    let owners = text::lines(dump.store).map(|words| String::from_utf8(words[1].clone()).unwrap());
    let mut before: Vec<String> = owners.filter(|owner| owner != "-").collect();
    before.sort_unstable();
    before.dedup();
    if before.is_empty() {
        // The loader needs a session, even if the dump has none.
        before.push("no session".to_owned());
    }
    let mut sessions = BTreeMap::new();
    for owner in before {
        let client = Client::connect(&zookeeper.addresses(), released::TTL).await.unwrap();
        let now = format!("{:x}", client.session());
        for text in [&mut nodes, &mut entries] {
            *text = text.replace(&owner, &now);
        }
        sessions.insert(now, client);
    }

    let mut transactions = BTreeMap::<u64, Vec<Vec<Vec<u8>>>>::new();
    let lines: Vec<_> = text::lines(&nodes).collect();
    for words in &lines {
        transactions.entry(transaction_of(words, &lines)).or_default().push(words.clone());
    }
    let any = sessions.values().next().unwrap();
    any.create(FILLER, b"").await.unwrap();
    let mut last = any.write(FILLER).await.unwrap();
    for (created, nodes) in transactions {
        while last < created - 1 {
            last = any.write(FILLER).await.unwrap();
        }
        let owner = nodes.iter().find_map(|words| sessions.get(std::str::from_utf8(&words[1]).unwrap()));
        let node = |words: &Vec<Vec<u8>>| {
            (String::from_utf8(words[2].clone()).unwrap(), words[3].clone(), words[1] != b"-")
        };
        owner.unwrap_or(any).create_each(nodes.iter().map(node)).await.unwrap();
        last += 1;
    }
    (sessions.into_values().collect(), entries)
}

/// The transaction at which a node is loaded.
///
/// A dump does not say when a node was modified, but that is the token of an election's last term.
/// So the records that a leader has rewritten are created just before its own entry. Likewise
/// the record of a retired namespace bounds all its tokens, so it is created last, and a number of
/// permits is created after the holders that it has seen.
fn transaction_of(node: &[Vec<u8>], all: &[Vec<Vec<u8>>]) -> u64 {
    let created = |words: &[Vec<u8>]| std::str::from_utf8(&words[0]).unwrap().parse::<u64>().unwrap();
    let value = String::from_utf8_lossy(&node[3]);
    if let Some((_, holder)) = value.split_once(r#""held_up_to":"#) {
        return holder.trim_end_matches('}').parse::<u64>().unwrap() + 1;
    }
    if value.contains(r#""state":"retired""#) {
        return all.iter().map(|it| created(it)).max().unwrap() + 1;
    }
    let folder = node[2].strip_suffix(b"/history").or_else(|| node[2].strip_suffix(b"/tenure"));
    let leader = folder.and_then(|folder| all.iter().find(|it| it[2] == [folder, b"/leader"].concat()));
    created(node).max(leader.map_or(0, |leader| created(leader) - 1))
}

fn dump() {
    let zookeeper = servers(1);
    runtime().block_on(async {
        let scene = Scene::play_newest(|| connect(&url(&zookeeper))).await;
        released::write("zk.entries", &released::anonymous(&scene.entries().await));
        scene.leave_alone().await;
        released::write("zk.txt", &nodes(&zookeeper).await);
    });
}

fn dump_moves() {
    let [sources, targets] = [servers(1), servers(1)];
    runtime().block_on(async {
        Moves::new(&|| connect(&url(&sources)), &|| connect(&url(&targets))).play().await;
        released::write("sources/zk.txt", &nodes(&sources).await);
        released::write("targets/zk.txt", &nodes(&targets).await);
    });
}

/// All nodes of the store, one on each line, the oldest first.
async fn nodes(zookeeper: &ZooKeeper) -> String {
    let client = Client::connect(&zookeeper.addresses(), released::TTL).await.unwrap();
    let mut lines = Vec::new();
    let mut open = vec!["/ha".to_owned()];
    while let Some(path) = open.pop() {
        // The server deletes an empty collection by itself.
        let Some(node) = client.read(&path).await.unwrap() else { continue };
        let owner = if node.owner == 0 { "-".to_owned() } else { format!("{:x}", node.owner) };
        let created = node.created.to_string();
        let words = [created.as_bytes(), owner.as_bytes(), path.as_bytes(), &node.data];
        lines.push((node.created, path.clone(), text::line(words)));
        let below = client.children(&path).await.unwrap();
        open.extend(below.into_iter().map(|name| format!("{path}/{name}")));
    }
    lines.sort_unstable();
    let lines: String = lines.into_iter().map(|(_, _, line)| line + "\n").collect();
    released::anonymous(&format!("# created, session, path, data\n{lines}"))
}
