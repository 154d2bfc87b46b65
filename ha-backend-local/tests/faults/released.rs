//! A file as each release left it, with processes that held and waited, is opened and used.

use ha_conformance::released::{self, BOOT, Dump, Moves, Scene, text};
use ha_core::runtime::{LocalProcesses, Processes};
use rusqlite::Connection;
use rusqlite::types::ValueRef;

use crate::Test;
use crate::site::{Place, run};

const OF_7CF2303: Dump = Dump::new(
    include_str!("../../../tests/released/7cf2303/local.sql"),
    include_str!("../../../tests/released/7cf2303/local.entries"),
);
const OF_2CA5D23: Dump = Dump::new(
    include_str!("../../../tests/released/2ca5d23/local.sql"),
    include_str!("../../../tests/released/2ca5d23/local.entries"),
);
const OF_A4BE32A: Dump = Dump::new(
    include_str!("../../../tests/released/a4be32a/local.sql"),
    include_str!("../../../tests/released/a4be32a/local.entries"),
);
const OF_7421D15F: Dump = Dump::new(
    include_str!("../../../tests/released/7421d15f/local.sql"),
    include_str!("../../../tests/released/7421d15f/local.entries"),
);
const OF_43B8AFE9: Dump = Dump::new(
    include_str!("../../../tests/released/43b8afe9/local.sql"),
    include_str!("../../../tests/released/43b8afe9/local.entries"),
);
const OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/local.sql"),
    include_str!("../../../tests/released/9db3a6d2/local.entries"),
);
const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/local.sql"),
    include_str!("../../../tests/released/22cda738/local.entries"),
);
const SOURCES_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/sources/local.sql");
const TARGETS_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/targets/local.sql");
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/local.sql");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/local.sql");
const EXPORT_OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/platform.export"),
    include_str!("../../../tests/released/9db3a6d2/export.entries"),
);
const EXPORT_OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/platform.export"),
    include_str!("../../../tests/released/22cda738/export.entries"),
);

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
    ("released::what_7cf2303_stored_is_there_after_a_boot", || after_a_boot(OF_7CF2303)),
    ("released::what_2ca5d23_stored_is_there_after_a_boot", || after_a_boot(OF_2CA5D23)),
    ("released::what_a4be32a_stored_is_there_after_a_boot", || after_a_boot(OF_A4BE32A)),
    ("released::what_7421d15f_stored_is_there_after_a_boot", || after_a_boot(OF_7421D15F)),
    ("released::what_43b8afe9_stored_is_there_after_a_boot", || after_a_boot(OF_43B8AFE9)),
    ("released::what_9db3a6d2_stored_is_there_after_a_boot", || after_a_boot(OF_9DB3A6D2)),
    ("released::what_22cda738_stored_is_there_after_a_boot", || after_a_boot(OF_22CDA738)),
    ("released::the_dump_of_each_release_moves_whole", || DUMPS.into_iter().for_each(moves_whole)),
    ("released::each_move_of_9db3a6d2_continues", || {
        moves_continue([SOURCES_OF_9DB3A6D2, TARGETS_OF_9DB3A6D2])
    }),
    ("released::each_move_of_22cda738_continues", || {
        moves_continue([SOURCES_OF_22CDA738, TARGETS_OF_22CDA738])
    }),
    ("released::the_export_of_9db3a6d2_restores_whole", || export_restores(EXPORT_OF_9DB3A6D2)),
    ("released::the_export_of_22cda738_restores_whole", || export_restores(EXPORT_OF_22CDA738)),
    ("released::a_namespace_with_the_newest_formats_can_be_dumped", dump),
    ("released::a_namespace_in_each_state_of_a_move_can_be_dumped", dump_moves),
    ("released::a_namespace_with_every_recipe_can_be_exported", || run(released::export_scene())),
    ("released::the_scene_for_the_first_dump_of_a_store_can_be_set_up", whole_scene),
];

/// The sessions of the dump have neither a file with their deadline nor a process that could be
/// looked for, so that each lives for a ttl from when it is first seen: until the test ends it.
fn side_by_side(dump: Dump) {
    let place = Place::new();
    load(&place, &dump.store.replace(BOOT, &LocalProcesses::new().process().boot.unwrap()));
    run(released::judge(|| place.backend(), dump.entries));
}

fn moves_whole(dump: Dump) {
    let place = Place::new();
    load(&place, &dump.store.replace(BOOT, &LocalProcesses::new().process().boot.unwrap()));
    run(released::judge_moved(&|| place.backend(), dump.entries));
}

fn after_a_boot(dump: Dump) {
    let place = Place::new();
    load(&place, dump.store);
    run(released::judge_without_sessions(|| place.backend(), dump.entries));
}

fn moves_continue(dumps: [&'static str; 2]) {
    let [sources, targets] = dumps.map(|file| {
        let place = Place::new();
        load(&place, file);
        place
    });
    run(Moves::new(&|| sources.backend(), &|| targets.backend()).judge());
}

fn export_restores(export: Dump) {
    let place = Place::new();
    run(released::judge_export(&|| place.backend(), export));
}

fn load(place: &Place, file: &str) {
    Connection::open(place.path()).unwrap().execute_batch(file).unwrap();
}

fn dump() {
    let place = Place::new();
    run(async {
        let scene = Scene::play_newest(|| place.backend()).await;
        released::write("local.entries", &released::anonymous(&scene.entries().await));
        scene.leave_alone().await;
        released::write("local.sql", &statements(&Connection::open(place.path()).unwrap()));
    });
}

fn dump_moves() {
    let [sources, targets] = [Place::new(), Place::new()];
    run(Moves::new(&|| sources.backend(), &|| targets.backend()).play());
    released::write("sources/local.sql", &statements(&Connection::open(sources.path()).unwrap()));
    released::write("targets/local.sql", &statements(&Connection::open(targets.path()).unwrap()));
}

fn whole_scene() {
    let place = Place::new();
    run(async { Box::pin(Scene::play(|| place.backend())).await.leave_alone().await });
}

/// The database as SQL. Where a value is no text, a comment shows what it says.
fn statements(database: &Connection) -> String {
    let pragma = |name: &str| {
        let value: i64 = database.query_row(&format!("PRAGMA {name}"), [], |row| row.get(0)).unwrap();
        format!("PRAGMA {name} = {value};\n")
    };
    let mut sql = pragma("application_id") + &pragma("user_version");
    let mut schema = database.prepare("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL").unwrap();
    for statement in schema.query_map([], |row| row.get::<_, String>(0)).unwrap() {
        sql += &format!("{};\n", statement.unwrap());
    }
    for table in ["store", "sessions", "entries", "changes"] {
        let mut all = database.prepare(&format!("SELECT * FROM {table}")).unwrap();
        let columns = all.column_count();
        let mut rows = all.query([]).unwrap();
        while let Some(row) = rows.next().unwrap() {
            let (mut values, mut said) = (Vec::new(), Vec::new());
            for column in 0..columns {
                let value = row.get_ref(column).unwrap();
                if let ValueRef::Blob(bytes) = value {
                    said.push(anonymous(bytes));
                }
                values.push(literal(value));
            }
            let comment = if said.is_empty() { String::new() } else { format!(" -- {}", text::line(said)) };
            sql += &format!("INSERT INTO {table} VALUES ({});{comment}\n", values.join(", "));
        }
    }
    sql
}

fn literal(value: ValueRef<'_>) -> String {
    match value {
        ValueRef::Null => "NULL".to_owned(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(number) => number.to_string(),
        ValueRef::Text(text) => {
            let text = released::anonymous(std::str::from_utf8(text).unwrap());
            format!("'{}'", text.replace('\'', "''"))
        }
        ValueRef::Blob(bytes) => format!("x'{}'", hex::encode(anonymous(bytes))),
    }
}

/// Only texts can name this machine.
fn anonymous(bytes: &[u8]) -> Vec<u8> {
    std::str::from_utf8(bytes).map_or_else(|_| bytes.to_vec(), |text| released::anonymous(text).into_bytes())
}
