//! A namespace as each release left it, with processes that held and waited, is opened and used.

use std::time::Duration;

use ha_conformance::released::{self, Dump, Moves, Scene, text};
use ha_conformance::servers::redis::{Member, Redis};
use ha_conformance::verbs::refused;
use ha_core::{Coordinator, Error, ErrorKind};

use crate::servers::{Servers, Topology, connect};
use crate::site::{LONG, Test, one, runtime, start};

const OF_7CF2303: Dump = Dump::new(
    include_str!("../../../tests/released/7cf2303/redis.txt"),
    include_str!("../../../tests/released/7cf2303/redis.entries"),
);
const OF_2CA5D23: Dump = Dump::new(
    include_str!("../../../tests/released/2ca5d23/redis.txt"),
    include_str!("../../../tests/released/2ca5d23/redis.entries"),
);
const OF_A4BE32A: Dump = Dump::new(
    include_str!("../../../tests/released/a4be32a/redis.txt"),
    include_str!("../../../tests/released/a4be32a/redis.entries"),
);
const OF_7421D15F: Dump = Dump::new(
    include_str!("../../../tests/released/7421d15f/redis.txt"),
    include_str!("../../../tests/released/7421d15f/redis.entries"),
);
const OF_43B8AFE9: Dump = Dump::new(
    include_str!("../../../tests/released/43b8afe9/redis.txt"),
    include_str!("../../../tests/released/43b8afe9/redis.entries"),
);
const OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/redis.txt"),
    include_str!("../../../tests/released/9db3a6d2/redis.entries"),
);
const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/redis.txt"),
    include_str!("../../../tests/released/22cda738/redis.entries"),
);
const SOURCES_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/sources/redis.txt");
const TARGETS_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/targets/redis.txt");
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/redis.txt");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/redis.txt");
/// How a process of 7cf2303 renews its session.
const RENEW: &str = include_str!("../support/first_release.lua");

/// The nodes of the dump of 7cf2303 and their sessions.
const SESSIONS: [(&str, &str); 3] = [
    ("box-1", "1ea8697fb01ac8cd225999e4"),
    ("box-2", "972a4543d2a9e174bc60caf3"),
    ("box-3", "8d0d8d03232dade88893710e"),
];

const DUMPS: [Dump; 7] =
    [OF_7CF2303, OF_2CA5D23, OF_A4BE32A, OF_7421D15F, OF_43B8AFE9, OF_9DB3A6D2, OF_22CDA738];

pub(crate) const TESTS: &[Test] = &[
    ("released::what_processes_of_7cf2303_held_stays_held_until_they_are_gone", upgrade),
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
    ("released::a_process_that_waits_upgrades_though_a_replica_is_missing", without_a_replica),
    ("released::a_server_that_may_have_forgotten_renewals_is_not_upgraded_during_its_hold", during_a_hold),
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

/// The keys of a namespace in format 2.
const PARTS: [&str; 4] = ["state", "deadlines", "index", "log"];

/// Runs a command whose words are written in hexadecimal digits, since what is stored is no text.
const TELL: &str = "for at, word in ipairs(ARGV) do
    ARGV[at] = string.gsub(word, '%x%x', function(digits) return string.char(tonumber(digits, 16)) end)
end
return redis.call(unpack(ARGV))";

/// Runs a command, and answers in hexadecimal digits.
const ASK: &str = "local function write(answer)
    if type(answer) == 'table' then
        for at, part in ipairs(answer) do answer[at] = write(part) end
        return answer
    end
    return (string.gsub(answer, '.', function(byte) return string.format('%02x', string.byte(byte)) end))
end
return write(redis.call(unpack(ARGV)))";

fn side_by_side(dump: Dump) {
    let servers = one();
    load(servers.primary_of(released::NAMESPACE), dump.store);
    runtime().block_on(released::judge(|| connect(&servers.url()), dump.entries));
}

fn moves_whole(dump: Dump) {
    let servers = one();
    load(servers.primary_of(released::NAMESPACE), dump.store);
    if dump.store == OF_7CF2303.store {
        // This release waits until the sessions of that format have ended.
        expire(servers.primary_of(released::NAMESPACE), &SESSIONS);
    }
    runtime().block_on(released::judge_moved(&|| connect(&servers.url()), dump.entries));
}

fn moves_continue(dumps: [&'static str; 2]) {
    let [sources, targets] = dumps.map(|dump| {
        let servers = one();
        load(servers.primary_of(released::NAMESPACE), dump);
        servers
    });
    runtime().block_on(Moves::new(&|| connect(&sources.url()), &|| connect(&targets.url())).judge());
}

fn upgrade() {
    let servers = one();
    let server = servers.primary_of(released::NAMESPACE);
    load(server, OF_7CF2303.store);
    runtime().block_on(async {
        let revision = || server.tell(&["HGET", "ha:{platform}:state", "revision"]);
        let before = revision();
        // The living end it themselves, since they tell each other by their log.
        expire(server, &SESSIONS[2..]);
        is_kept_waiting(&servers).await;
        assert_eq!(revision(), before, "something was changed that the log does not tell");
        assert!(renew(server).starts_with('K'), "the earlier release cannot go on");

        expire(server, &SESSIONS);
        released::judge_without_sessions(|| connect(&servers.url()), OF_7CF2303.entries).await;
        let refusal = renew(server);
        assert!(refusal.starts_with("LAYOUT 3") && refusal.contains("upgrade this process"), "{refusal}");
        assert_eq!(server.tell(&["EXISTS", "ha:{platform}:log"]), ["0"]);
    });
}

fn without_a_replica() {
    let servers = start(Topology::Sentinels, Redis::builder().down_after(LONG));
    let Servers::Watched(redis) = &servers else { panic!("there are sentinels") };
    let server = servers.primary_of(released::NAMESPACE);
    load(server, OF_7CF2303.store);
    redis.server(2).kill();
    runtime().block_on(async {
        let dying = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            expire(server, &SESSIONS);
        };
        tokio::join!(node(&servers, LONG), dying).0.unwrap().shutdown(LONG).await.unwrap();
    });
}

fn during_a_hold() {
    let servers = one();
    let server = servers.primary_of(released::NAMESPACE);
    load(server, OF_7CF2303.store);
    expire(server, &SESSIONS);
    // No server listens there, so that it keeps what it has.
    server.tell(&["REPLICAOF", "127.0.0.1", "1"]);
    server.tell(&["REPLICAOF", "NO", "ONE"]);
    runtime().block_on(is_kept_waiting(&servers));
    assert!(renew(server).starts_with('K'), "the earlier release cannot go on");
}

async fn node(servers: &Servers, patience: Duration) -> Result<Coordinator, Error> {
    let builder = Coordinator::builder(connect(&servers.url())).namespace(released::NAMESPACE);
    builder.node("new").connect_timeout(patience).connect().await
}

/// A new process gives up, and names all sessions of the dump.
async fn is_kept_waiting(servers: &Servers) {
    let error = refused(node(servers, Duration::from_secs(3)).await.map(drop), ErrorKind::Unavailable);
    for (node, session) in SESSIONS {
        assert!(error.to_string().contains(&format!("{node} (session {session})")), "{error}");
    }
}

/// Lets the ttl of these sessions have passed.
fn expire(server: &Member, sessions: &[(&str, &str)]) {
    for (_, session) in sessions {
        server.tell(&["ZADD", "ha:{platform}:deadlines", "XX", "1", session]);
    }
}

/// The answer or the error that the first process of the dump gets for a renewal.
fn renew(server: &Member) -> String {
    let script = format!("local said = (function()\n{RENEW}\nend)() return said.err or said");
    let keys = PARTS.map(|part| format!("ha:{{platform}}:{part}"));
    let (known, row) = (format!("{:064}0002", 0), format!("s{}", SESSIONS[0].1));
    let ttl = released::TTL.as_micros().to_string();
    let mut command = vec!["EVAL", &script, "4"];
    command.extend(keys.iter().map(String::as_str));
    command.extend([known.as_str(), "1", &row, &ttl]);
    server.tell(&command).remove(0)
}

/// Loads the dump as if this server had always had it: its sessions live for a ttl from now on, and
/// the head names the run and the history of this server, so that nothing can have been forgotten.
fn load(server: &Member, dump: &str) {
    let info = server.tell(&["INFO"]).remove(0);
    let value =
        |key: &str| info.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':')).unwrap().trim();
    let history = format!("{:<54}", format!("master_replid:{}", value("master_replid")));
    let seconds: u64 = server.tell(&["TIME"])[0].parse().unwrap();
    let deadline = ((seconds + released::TTL.as_secs()) * 1_000_000).to_string();
    for mut command in text::lines(dump) {
        let has_deadlines = command[1].ends_with(b":deadlines") || command[1].ends_with(b":mailboxes");
        if has_deadlines && command[3] != b"!" {
            command[2] = deadline.clone().into_bytes();
        }
        if command[2] == b"head" {
            let head = &mut command[3];
            // The next script checks for expired sessions at once.
            head[16..32].fill(b'0');
            head[48..102].copy_from_slice(history.as_bytes());
            head[118..158].copy_from_slice(value("run_id").as_bytes());
        }
        let digits: Vec<String> = command.iter().map(hex::encode).collect();
        let words = ["EVAL", TELL, "0"].into_iter().chain(digits.iter().map(String::as_str));
        server.tell(&words.collect::<Vec<_>>());
    }
}

fn dump() {
    let servers = one();
    runtime().block_on(async {
        let scene = Scene::play_newest(|| connect(&servers.url())).await;
        released::write("redis.entries", &released::anonymous(&scene.entries().await));
        scene.leave_alone().await;
        let commands = commands(servers.primary_of(released::NAMESPACE));
        released::write("redis.txt", &released::anonymous(&commands));
    });
}

fn dump_moves() {
    let [sources, targets] = [one(), one()];
    runtime().block_on(Moves::new(&|| connect(&sources.url()), &|| connect(&targets.url())).play());
    for (file, servers) in [("sources/redis.txt", sources), ("targets/redis.txt", targets)] {
        released::write(file, &released::anonymous(&commands(servers.primary_of(released::NAMESPACE))));
    }
}

/// What makes all namespaces again, a command a line.
fn commands(server: &Member) -> String {
    let mut keys = server.tell(&["KEYS", "ha:{*}:*"]);
    keys.sort_unstable();
    let mut lines = String::new();
    for key in keys {
        let rows = |command: &str, arguments: &[&str], width: usize| -> Vec<Vec<Vec<u8>>> {
            let found = server.tell(&[&["EVAL", ASK, "0", command, &key], arguments].concat());
            found
                .chunks(width)
                .map(|row| row.iter().map(|digits| hex::decode(digits).unwrap()).collect())
                .collect()
        };
        let (make, mut rows) = match server.tell(&["TYPE", &key])[0].as_str() {
            "hash" => ("HSET", rows("HGETALL", &[], 2)),
            "zset" => ("ZADD", rows("ZRANGE", &["0", "-1", "WITHSCORES"], 2)),
            // The number of a record, its field and its value.
            "stream" => ("XADD", rows("XRANGE", &["-", "+"], 3)),
            other => panic!("{key} is a {other}, which no dump has had"),
        };
        match make {
            "HSET" => rows.sort_unstable(),
            // The score stands in front of its member.
            "ZADD" => rows.iter_mut().for_each(|row| row.reverse()),
            _ => {}
        }
        for row in rows {
            let start = [make.as_bytes(), key.as_bytes()];
            lines += &text::line(start.into_iter().chain(row.iter().map(Vec::as_slice)));
            lines.push('\n');
        }
    }
    lines
}
