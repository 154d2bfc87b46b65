//! `hactl move`, `export` and `import`.

use std::os::unix::fs::PermissionsExt;

use ha_conformance::released::{Connect, judge_journey};
use ha_conformance::servers::testbed;
use rustix::process::Signal;

use crate::site::{EACH_STORE, Site, Store};

crate::scenarios! {
    a_service_moves_while_it_runs_though_the_command_is_killed on ETCD,
    a_move_wins_a_race_against_starting_processes on ETCD,
    an_export_is_imported_only_whole_and_with_growing_tokens on FILE,
    a_move_with_bad_input_changes_nothing on FILE,
    the_commands_of_a_worker_and_of_an_operator_work_on_a_retired_source on EACH_STORE,
    a_backup_is_checked_and_restored_in_each_form on FILE,
    an_export_destroys_no_other_file on FILE,
    an_export_keeps_the_backup_of_another_namespace on FILE,
    a_source_reopens_only_with_a_token_base_and_names_its_target on ETCD,
    every_recipe_travels_through_six_stores_and_back on FILE,
}

fn file(site: &Site, name: &str) -> String {
    format!("local://{}", site.path(name).display())
}

fn token(site: &Site, url: &str) -> u64 {
    site.ok(&format!("hactl --url {url} run --lead e -- sh -c 'echo $HA_TOKEN'")).trim().parse().unwrap()
}

fn a_service_moves_while_it_runs_though_the_command_is_killed(site: &Site) {
    let old = file(site, "old.db");
    let (on_old, line) = (format!("hactl --url {old}"), format!("move --to '{}'", site.url));
    site.ok(&format!("{on_old} work-set add orders first"));
    let mut a = site.candidate("a", &format!("--url {old}"));
    let first = site.wait_for_start(0);
    // The checks of `doctor` leave nothing that makes the target look used.
    site.ok("hactl doctor");
    assert_eq!(site.json(&format!("--url {old} {line} --dry-run"))["nodes"], serde_json::json!(["a/e"]));

    let mut mover = site.start("mover", &format!("{on_old} {line}"));
    site.wait_for_text("mover.log", "waiting for the nodes a/e");
    site.fails(&format!("{on_old} work-set add orders second"), 4, "it is retired");
    let _b = site.candidate("b", "");
    site.wait_for_text("b.log", "waiting for a move");
    mover.signal(Signal::KILL);
    a.signal(Signal::TERM);
    a.code(site);
    assert_eq!(site.starts().len(), 1);

    assert_eq!(site.json(&format!("--url {old} {line}"))["items"], 1);
    let second = site.wait_for_start(1);
    assert!(second.node == "b" && second.token > first.token, "{second:?} follows {first:?}");
    site.ok("hactl work-set show orders first");
    site.fails(&format!("{on_old} {line} --call-off"), 1, "it is decided");
}

/// With a release, the processes are those of the release. They check the record of the namespace
/// only after they have opened a session, and cannot wait for a move.
pub(crate) fn a_move_wins_a_race_against_starting_processes(site: &Site) {
    site.write("turn", "flock -n flock sleep 0.05 || echo overlap >>journal; echo $1 $HA_TOKEN >>journal");
    site.write(
        "loop",
        "until [ -e stop ]; do hactl --url \"$2\" run --lock l -- sh turn $1; sleep 0.1; done",
    );
    let new = file(site, "new.db");
    let mut loops =
        Vec::from(["n1", "n3"].map(|node| site.start(node, &format!("sh loop old '{}'", site.url))));
    site.wait_for_text("journal", "old");
    let mut mover = site.start("mover", &format!("hactl move --to {new}"));
    site.wait_for_text("mover.log", "the source is retired");
    loops.extend(["n5", "n7"].map(|node| site.start(node, &format!("sh loop new {new}"))));
    assert_eq!(mover.code(site), 0, "{}", site.read("mover.log"));
    site.wait("turns on the target", || site.read("journal").matches("new").count() >= 4);
    site.write("stop", "");
    for mut running in loops {
        running.code(site);
    }

    let journal = site.lines("journal");
    let turn = |line: &String| {
        let (store, token) = line.split_once(' ').unwrap_or_else(|| panic!("{journal:?}"));
        (store == "new", token.parse::<u64>().unwrap())
    };
    let turns = Vec::from_iter(journal.iter().map(turn));
    assert!(turns.is_sorted_by(|one, next| one.0 <= next.0 && one.1 < next.1), "{journal:?}");
}

fn an_export_is_imported_only_whole_and_with_growing_tokens(site: &Site) {
    let [copy, heir] = ["copy.db", "heir.db"].map(|name| file(site, name));
    site.ok("hactl store put settings colour blue");
    let before = token(site, &site.url);
    site.ok("hactl export backup");
    assert_eq!(site.path("backup").metadata().unwrap().permissions().mode() & 0o777, 0o600);
    site.fails(&format!("hactl --url {copy} import backup"), 2, "--source-stopped");
    site.ok(&format!("hactl --url {copy} import backup --source-stopped --token-base {}", 2 * before));
    assert!(token(site, &copy) > 2 * before);

    site.fails("hactl export --retire missing/export", 7, "missing/export");
    let before = token(site, &site.url);
    let export = site.ok("hactl export --retire -");
    site.fails("hactl store list", 4, "an export has retired it");
    site.write("cut", export.trim_end().rsplit_once('\n').unwrap().0);
    site.write("edited", &export.replace("colour", "color"));
    // So PowerShell saves the output of a command.
    let windows = format!("\u{feff}{}", export.replace('\n', "\r\n"));
    std::fs::write(site.path("windows"), Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes)))
        .unwrap();
    for damaged in ["cut", "edited"] {
        site.fails(&format!("hactl --url {heir} import {damaged}"), 7, "export");
    }
    assert!(!site.path("heir.db").exists());
    site.ok(&format!("hactl --url {heir} import windows"));
    assert_eq!(site.ok(&format!("hactl --url {heir} store get settings colour")).trim(), "blue");
    assert!(token(site, &heir) > before);

    site.fails(&format!("hactl move --call-off --to {}", file(site, "typo.db")), 2, "hactl move --reopen");
    assert_eq!(site.json("move --reopen")["reopened"], true);
    site.ok("hactl store list");
}

fn a_move_with_bad_input_changes_nothing(site: &Site) {
    site.ok("hactl store put settings colour blue");
    std::os::unix::fs::symlink(site.path("."), site.path("link")).unwrap();
    let new = file(site, "new.db");
    for (line, code, words) in [
        (format!("move --to {}", file(site, "link/store.db")), 1, "it is the source"),
        (format!("--namespace other move --to {new}"), 2, "no namespace \"other\""),
        ("move --to memory:".to_owned(), 2, "ends with this process"),
        ("move --to redis://user:s3cret@127.0.0.1:1".to_owned(), 2, "--to-password-file"),
        (format!("move --to {new} --to-password-file missing"), 2, "--to-password-file missing"),
        ("import missing".to_owned(), 2, "cannot read missing"),
        ("import missing --replace other".to_owned(), 2, "would replace \"default\""),
        (format!("move --to {new} --token-base 7"), 2, "--token-base"),
    ] {
        assert!(!site.fails(&format!("hactl {line}"), code, words).contains("s3cret"));
    }
    assert_eq!(site.json(&format!("move --to {new} --call-off"))["called_off"], false);
    site.ok("hactl store put settings colour green");
}

fn the_commands_of_a_worker_and_of_an_operator_work_on_a_retired_source(site: &Site) {
    let new = file(site, "new.db");
    site.write("handler", "touch begun; until [ -e go ]; do sleep 0.05; done; hactl store put receipts $HA_ITEM sent --fence $HA_FENCE");
    site.ok("hactl work-set add orders first");
    let mut worker =
        site.start("worker", "hactl --node a work-set run orders --max-failures 1 -- sh handler");
    site.wait("the handler", || site.path("begun").exists());
    let mut mover = site.start("mover", &format!("hactl move --to {new}"));
    site.wait_for_text("mover.log", "waiting for the nodes a/");

    assert!(site.ok("hactl status").contains("orders"));
    site.fails("hactl store put receipts other sent", 4, "it is retired");
    site.fails("hactl status --check", 4, "it is retired");
    site.write("go", "");
    site.ok("hactl drain a");
    site.ok("hactl undrain a");
    worker.signal(Signal::TERM);
    worker.code(site);
    assert_eq!(mover.code(site), 0, "{}", site.read("mover.log"));
    assert_eq!(site.ok(&format!("hactl --url {new} store get receipts first")).trim(), "sent");
    site.fails("hactl status", 4, "it is retired");
}

fn a_backup_is_checked_and_restored_in_each_form(site: &Site) {
    site.ok("hactl store put settings colour blue");
    site.ok("sh -c 'hactl export /dev/stdout | gzip >backup.gz'");
    assert!(
        site.ok("env -u HA_URL hactl import --check backup.gz")
            .contains("a backup of the namespace \"default\"")
    );
    assert_eq!(site.json("import --check backup.gz")["entries"], 1);
    site.fails("sh -c 'gzip -dc backup.gz | head -n 3 | hactl import --check -'", 7, "truncated");

    site.fails("sh -c 'head -c 40 backup.gz | hactl import --check -'", 7, "truncated");

    let into_copy = "hactl --namespace copy import - --source-stopped --token-base 4000000000000000";
    site.fails(&format!("sh -c '{into_copy} <backup.gz'"), 2, "--from-namespace");
    site.ok(&format!("sh -c 'gzip -dc backup.gz | {into_copy} --from-namespace default'"));
    assert_eq!(site.ok("hactl --namespace copy store get settings colour").trim(), "blue");

    site.ok("hactl store put settings colour red");
    let before = token(site, &site.url);
    site.fails("hactl import backup.gz --source-stopped --token-base 4000000000000000", 1, "--replace");
    site.ok("hactl import backup.gz --replace default");
    assert_eq!(site.ok("hactl store get settings colour").trim(), "blue");
    assert!(token(site, &site.url) > before);
}

fn an_export_destroys_no_other_file(site: &Site) {
    site.ok("hactl store put settings colour blue");
    for own in ["store.db", "store.db-wal"] {
        site.fails(&format!("hactl export {own}"), 2, "a file of a store");
    }
    let mut a = site.candidate("a", "");
    site.wait_for_start(0);
    // A killed export has left it.
    site.write("shop.partial", "rest");
    let mut first = site.start("first", "hactl export --retire shop");
    site.wait_for_text("first.log", "waiting for the nodes");
    site.fails("hactl export --retire shop", 1, "another export is writing it");
    a.signal(Signal::TERM);
    a.code(site);
    assert_eq!(first.code(site), 0, "{}", site.read("first.log"));
    site.ok("hactl import --check shop");
}

fn a_source_reopens_only_with_a_token_base_and_names_its_target(site: &Site) {
    let old = file(site, "old.db");
    let separator = if site.url.contains('?') { '&' } else { '?' };
    let takes_prefix = site.url.starts_with("etcd") || site.url.starts_with("redis");
    let new = if site.url.contains("prefix=") || !takes_prefix {
        site.url.clone()
    } else {
        format!("{}{separator}prefix=/shop", site.url)
    };
    token(site, &old);
    site.ok(&format!("hactl --url {old} move --to '{new}'"));
    let refusal = site.fails(&format!("hactl --url {old} store list"), 4, "use that url");
    assert!(!takes_prefix || refusal.contains("prefix=/"), "{refusal}");
    let base = token(site, &format!("'{new}'")) + 1_000;
    site.fails(&format!("hactl --url {old} move --reopen"), 2, "--token-base");
    site.ok(&format!("hactl --url {old} move --reopen --token-base {base}"));
    assert!(token(site, &old) > base);
}

fn every_recipe_travels_through_six_stores_and_back(site: &Site) {
    let others = EACH_STORE.iter().filter(|store| **store != Store::File);
    let sites = Vec::from_iter(others.map(|store| Site::new(*store)));
    let connect = |site: &Site| {
        let url = ha::StoreUrl::parse(&site.url).unwrap();
        move || ha::config::open(&url).unwrap()
    };
    let route = Vec::from_iter([site].into_iter().chain(&sites).chain([site]).map(connect));
    testbed::run(judge_journey(&Vec::from_iter(route.iter().map(|it| it as Connect<'_>))));
}

fn an_export_keeps_the_backup_of_another_namespace(site: &Site) {
    site.ok("hactl work-set add mails order-17");
    site.ok("hactl export backup");
    site.ok("hactl export backup");
    let emptied = format!("hactl --url {}", file(site, "emptied.db"));
    site.ok(&format!("{emptied} run --lock l -- true"));
    for flags in ["", "--retire"] {
        site.fails(&format!("{emptied} export backup {flags}"), 1, "move the file away");
    }
    assert!(site.read("backup").contains("order-17"));
    site.ok(&format!("{emptied} export new"));
    site.write("notes", "my notes");
    site.fails("hactl export notes", 2, "no whole export");
    site.write("empty", "");
    site.ok("hactl export empty");
}
