//! The messages that `hactl` shows to operators are accurate.

use rustix::process::Signal;

use crate::site::{Site, text};

crate::scenarios! {
    a_transfer_that_a_priority_would_undo_is_refused on FILE,
    a_transfer_to_a_node_that_keeps_the_lead_is_done on FILE,
    payloads_and_results_keep_their_text on FILE,
    output_that_is_no_utf_8_is_not_replaced_in_silence on FILE,
    an_unknown_work_set_does_not_look_like_an_empty_one on FILE,
    show_and_list_agree_on_a_delayed_item on FILE,
    status_finds_a_name_and_shows_each_node_once on FILE,
    status_shows_a_program_with_its_user_and_without_its_arguments on FILE needs ["id"],
    a_refusal_names_a_failing_check_instead_of_a_holder on FILE,
    doctor_tells_one_reader_of_a_failure_once on FILE,
    the_first_wait_of_redis_is_explained_and_doctor_does_not_lengthen_it on REDIS,
    json_that_a_worker_cannot_read_is_not_stored on FILE,
    a_result_that_is_too_large_makes_a_dead_letter_and_other_output_does_not on FILE,
    an_interrupted_command_says_how_far_it_has_come on FILE,
}

/// Runs `line`, which must succeed, and returns its standard error.
#[track_caller]
pub(crate) fn warning(site: &Site, line: &str) -> String {
    site.fails(line, 0, "WARN")
}

fn a_transfer_that_a_priority_would_undo_is_refused(site: &Site) {
    let _a = site.candidate("a", "--priority 10");
    site.wait_for_start(0);
    let _b = site.candidate("b", "");
    site.wait_until_standing("b");
    let said = site.fails("hactl transfer e --to b", 1, "priority 10");
    assert!(said.contains("hactl drain") && site.starts().len() == 1, "{said}");
}

fn a_transfer_to_a_node_that_keeps_the_lead_is_done(site: &Site) {
    let _a = site.candidate("a", "--priority 10");
    site.wait_for_start(0);
    let _b = site.candidate("b", "--no-preempt");
    site.wait_until_standing("b");
    assert_eq!(site.ok("hactl transfer e --to b"), "done\n");
    assert_eq!(site.json("status elections")["elections"][0]["leader"]["node"], "b/e");
}

fn payloads_and_results_keep_their_text(site: &Site) {
    let json = r#"{"z":19.90,"id":18446744073709551617,"a":[12345678901234567.89,1e2,"a  b"]}"#;
    site.write("payload", &json.replace(',', ",\n  "));
    site.write("lines", &format!("{{\"id\": \"line\", \"payload\": {json}}}\n"));
    site.ok("sh -c 'hactl work-set add w input - <payload && hactl work-set add w <lines'");
    site.ok(&format!("hactl work-set add w argument '{json}'"));
    let is_shown = |form: &str| site.ok(&format!("hactl {form} work-set show w line")).contains(json);
    assert!(is_shown("") && is_shown("--json"), "the payload has changed");
    site.ok("hactl work-set run w --until-drained -- sh -c 'cat >>got; cat payload'");
    assert_eq!(site.lines("got"), [json; 3]);
    assert!(is_shown("") && is_shown("--json"), "the result has changed");
    assert!(site.ok("hactl work-set show w line").contains("not kept once an item is done"));
}

fn output_that_is_no_utf_8_is_not_replaced_in_silence(site: &Site) {
    site.write("work", r#"printf '"caf\351"'; printf 'caf\351\n' >&2; exit $HA_ITEM"#);
    site.ok("hactl work-set add w 0");
    site.ok("hactl work-set add w 1");
    let said = warning(site, "hactl work-set run w --until-drained --bury-code 1 -- sh work");
    assert_eq!(site.json("work-set show w 1")["reason"], r"caf\xe9 (exit code 1)");
    assert!(said.contains("its result cannot be stored"), "{said}");
}

fn an_unknown_work_set_does_not_look_like_an_empty_one(site: &Site) {
    let not_there = "work-set \"mials\" is not there";
    site.ok("hactl work-set add mails a");
    site.fails("hactl work-set wait mials", 1, not_there);
    site.fails("hactl work-set show mials a", 1, not_there);
    for line in
        ["list mials", "redrive mials --all", "remove mials --all", "run mials --until-drained -- true"]
    {
        assert!(warning(site, &format!("hactl work-set {line}")).contains(not_there), "{line}");
    }
    site.ok("hactl work-set remove mails a");
    assert_eq!(site.ok("hactl work-set wait mails"), "0 done, 0 dead\n");
}

fn show_and_list_agree_on_a_delayed_item(site: &Site) {
    site.ok("hactl work-set add w a1");
    site.ok("hactl work-set add w a2 --after 1h");
    let (shown, listed) = (site.json("work-set show w a2"), site.json("work-set list w --state delayed"));
    assert_eq!((&shown["state"], &shown["due"]), (&listed["state"], &listed["due"]));
    assert_eq!(site.json("work-set show w a1")["state"], "ready");
}

fn status_finds_a_name_and_shows_each_node_once(site: &Site) {
    let _a = site.candidate("a", "");
    let _worker = site.start("b", "hactl work-set run w -- true");
    site.wait_for_start(0);
    site.wait("the worker", || site.ok("hactl status nodes").contains("b/w/"));
    let all = site.ok("hactl status");
    assert_eq!((all.matches("a/e").count(), all.matches("b/w/").count()), (1, 1), "{all}");
    for words in ["e", "leader", "leader e"] {
        assert!(site.ok(&format!("hactl status {words}")).contains("leads"), "{words}");
    }
    site.fails("hactl status nothing", 1, "is not there");
    site.fails("hactl status lokcs e", 2, "not a kind");
}

fn status_shows_a_program_with_its_user_and_without_its_arguments(site: &Site) {
    let table = site.ok("hactl run --lock l -- sh -c 'hactl status locks' --password=trustno1");
    let named = site.run("id -un");
    let user = if named.status.success() { text(&named.stdout) } else { "uid".to_owned() };
    assert!(table.contains(&format!(" sh ({}", user.trim())) && !table.contains("trustno1"), "{table}");
}

fn a_refusal_names_a_failing_check_instead_of_a_holder(site: &Site) {
    site.fails("hactl run --lock l --check false --wait 200ms -- true", 121, "its check has not succeeded");
}

fn doctor_tells_one_reader_of_a_failure_once(site: &Site) {
    let said = text(&site.run("sh -c 'hactl --require hosts doctor 2>&1'").stdout);
    assert!(said.matches("are required").count() == 1 && !said.contains("password"), "{said}");
    site.fails("hactl --require hosts doctor", 4, "are required");
}

fn the_first_wait_of_redis_is_explained_and_doctor_does_not_lengthen_it(site: &Site) {
    // The scenario ends long before the hold period does.
    let store = format!("--ttl 25s --url {}", site.url.replace("?first_use=grant", ""));
    let row = site.json(&format!("{store} doctor"))["checks"][2].clone();
    assert_eq!((&row["check"], &row["warning"]), (&"grants".into(), &true.into()));
    let seconds = |word: &str| word.strip_suffix('s')?.parse::<f64>().ok();
    assert!(row["finding"].as_str().unwrap().split(' ').find_map(seconds).unwrap() <= 25.0, "{row}");
    let held_back = "holds back all grants";
    assert!(warning(site, &format!("hactl {store} status")).contains(held_back));
    site.fails(&format!("hactl {store} run --job j --once-per 1h --wait 200ms -- true"), 121, held_back);
    let fresh = store.replace("25s", "2s");
    assert!(
        warning(site, &format!("hactl {fresh} --namespace fresh run --lock l --try -- true"))
            .contains(held_back)
    );
}

fn json_that_a_worker_cannot_read_is_not_stored(site: &Site) {
    for json in [r#""\ud800""#, "1E400", &("[".repeat(200) + &"]".repeat(200))] {
        site.fails(&format!("hactl work-set add w a '{json}'"), 2, "not JSON");
        site.write("lines", &format!(r#"{{"id":"a","payload":{json}}}"#));
        site.fails("sh -c 'hactl work-set add w <lines'", 2, "line 1");
    }
    site.ok("hactl work-set add w a");
    assert!(warning(site, "hactl work-set run w --until-drained -- echo 1E400").contains("cannot be stored"));
}

fn a_result_that_is_too_large_makes_a_dead_letter_and_other_output_does_not(site: &Site) {
    site.write("large", &format!("\"{}\"", "x".repeat(40_000)));
    site.write("huge", &format!("[{}1]", "1,".repeat(1 << 20)));
    site.write("spaced", &format!("[{}1]", " ".repeat(40_000)));
    site.write("log", &"[info] a line of a log\n".repeat(100_000));
    for id in ["large", "huge", "spaced", "log"] {
        site.ok(&format!("hactl work-set add w {id}"));
    }
    site.ok("hactl work-set run w --until-drained -- sh -c 'echo $HA_ITEM >>runs; cat $HA_ITEM'");
    assert_eq!(site.lines("runs").len(), 4);
    for id in ["large", "huge"] {
        site.fails(&format!("hactl work-set wait w {id}"), 1, "its result cannot be stored");
    }
    assert_eq!(
        [site.ok("hactl work-set wait w spaced"), site.ok("hactl work-set wait w log")],
        ["[1]\n", "null\n"]
    );
}

fn an_interrupted_command_says_how_far_it_has_come(site: &Site) {
    site.write("lines", "{\"id\": 1}\n{\"id\": 2}\n{\"id\": 1}\n");
    site.ok("mkfifo pipe");
    let _writer = site.start("writer", "sh -c 'exec >pipe; cat lines; exec sleep 600'");
    let mut adder = site.start("adder", "sh -c 'exec hactl work-set add w <pipe'");
    site.wait("the items", || site.run("hactl work-set show w 2").status.success());
    adder.signal(Signal::TERM);
    assert!(!adder.status(site).success());
    site.wait_for_text("adder.log", "interrupted after 2 new items and 1 known ones");
}
