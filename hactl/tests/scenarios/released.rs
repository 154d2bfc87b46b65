//! The interface that scripts for the last release rely on: JSON, exit codes and environment variables.
//!
//! `commands.txt` lists commands, each after `$ `, with the standard output of the release. `? N`
//! gives a nonzero exit code. `@ COMMIT` begins a section, whose commands run in order on that dump.
//! JSON may gain fields. In JSON, `"<text>"` and `"<number>"` match values that differ between runs, and
//! `"<more>"` ends a list that may grow. A line that ends with `…` matches as a prefix.

use ha::runtime::{LocalProcesses, Processes};
use ha_conformance::released::{BOOT, NAMESPACE};
use serde_json::{Value, json};

use crate::site::{Site, text};

crate::scenarios! {
    each_command_answers_as_it_did on FILE,
    json_may_gain_fields_and_may_lose_or_change_none on FILE,
    a_process_before_the_last_release_is_a_critical_problem on FILE,
}

/// The files that the commands read, by name.
const FILES: [(&str, &str); 5] = [
    ("all.toml", include_str!("../released/hactl.toml")),
    ("all.j2", include_str!("../released/all.j2")),
    ("filters.j2", include_str!("../released/filters.j2")),
    ("packs.state", include_str!("../released/packs.state")),
    ("platform.export", include_str!("../../../tests/released/9db3a6d2/platform.export")),
];

pub(crate) fn each_command_answers_as_it_did(site: &Site) {
    on_each_dump(site, include_str!("../released/commands.txt"), |site, commands| {
        FILES.iter().for_each(|(name, text)| site.write(name, text));
        load(site, "sources.db", "9db3a6d2/sources");
        load(site, "targets.db", "9db3a6d2/targets");
        let exchanges: Vec<&str> = commands.split("\n$ ").skip(1).collect();
        assert!(exchanges.len() > 10, "commands are missing");
        exchanges.into_iter().for_each(|exchange| check_command(site, pinned_lines(exchange)));
    });
}

/// Checks the sections of `pin` at the same time, each on a new site like `site` that has its dump.
pub(crate) fn on_each_dump(site: &Site, pin: &str, check: impl Fn(&Site, &str) + Sync) {
    let sections = Vec::from_iter(pin.split("\n@ ").skip(1).map(|it| it.split_once('\n').unwrap()));
    assert!(sections.len() > 3, "sections are missing");
    let check_section = |(dump, section): (&str, &str)| {
        let site = site.another();
        load(&site, "store.db", dump);
        check(&site, section);
    };
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(sections.into_iter().map(|it| scope.spawn(move || check_section(it))));
        for thread in threads {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    });
}

/// Loads the file `name` with the dump in this folder of `tests/released`. Its processes count as running.
pub(crate) fn load(site: &Site, name: &str, dump: &str) {
    let path = format!("{}/../tests/released/{dump}/local.sql", env!("CARGO_MANIFEST_DIR"));
    let dump = std::fs::read_to_string(path).unwrap();
    let dump = dump.replace(BOOT, &LocalProcesses::new().process().boot.unwrap());
    rusqlite::Connection::open(site.path(name)).unwrap().execute_batch(&dump).unwrap();
}

fn check_command(site: &Site, mut lines: Vec<&str>) {
    let command = lines.remove(0);
    let code = lines.pop_if(|line| line.starts_with("? ")).map_or(0, |line| line[2..].parse().unwrap());
    let output = site.run(&format!("HA_NAMESPACE={NAMESPACE} sh -c {}", shlex::try_quote(command).unwrap()));
    let (printed, said) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{command}\n{printed}{said}");
    assert_eq!(printed.lines().count(), lines.len(), "{command}\n{printed}{said}");
    for (released, today) in lines.iter().zip(printed.lines()) {
        assert!(keeps_line(released, today), "{command}\nreleased: {released}\ntoday:    {today}");
    }
}

/// The lines of a pin that are neither empty nor comments.
pub(crate) fn pinned_lines(text: &str) -> Vec<&str> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect()
}

/// Like [`keeps`], for a line of JSON or text.
pub(crate) fn keeps_line(released: &str, today: &str) -> bool {
    let read = |line: &str| serde_json::from_str(line).unwrap_or_else(|_| Value::from(line));
    released
        .strip_suffix('…')
        .map_or_else(|| keeps(&read(released), &read(today)), |start| today.starts_with(start))
}

/// Whether a script that reads `released` finds the same in `today`.
fn keeps(released: &Value, today: &Value) -> bool {
    match (released, today) {
        (Value::Object(released), Value::Object(today)) => {
            released.iter().all(|(name, value)| today.get(name).is_some_and(|today| keeps(value, today)))
        }
        (Value::Array(released), Value::Array(today)) => match released.split_last() {
            Some((last, known)) if last == "<more>" => {
                known.iter().all(|value| today.iter().any(|today| keeps(value, today)))
            }
            _ => {
                released.len() == today.len()
                    && released.iter().zip(today).all(|(one, other)| keeps(one, other))
            }
        },
        (_, Value::String(_)) if released == "<text>" => true,
        (_, Value::Number(_)) if released == "<number>" => true,
        _ => released == today,
    }
}

fn json_may_gain_fields_and_may_lose_or_change_none(_: &Site) {
    let released = json!({ "a": [1], "b": "<number>", "c": null, "d": [2, "<more>"] });
    let today = json!({ "a": [1], "b": 7, "c": null, "d": [3, 2], "new": true });
    assert!(keeps(&released, &today));
    for (field, value) in [("a", json!([1, 1])), ("a", json!([2])), ("b", json!("7")), ("d", json!([3]))] {
        let mut changed = today.clone();
        changed[field] = value;
        assert!(!keeps(&released, &changed), "{changed}");
    }
    assert!(!keeps(&released, &json!({ "a": [1], "b": 7, "d": [2] })), "a field that was null is gone");
}

fn a_process_before_the_last_release_is_a_critical_problem(site: &Site) {
    for (dump, expected) in [("a4be32a", Some("critical")), ("22cda738", None)] {
        let site = site.another();
        load(&site, "store.db", dump);
        let status = site.json(&format!("--namespace {NAMESPACE} status"));
        let problem = status["problems"].as_array().unwrap().iter().find(|it| it["cause"] == "not-reporting");
        assert_eq!(problem.and_then(|it| it["severity"].as_str()), expected, "{status}");
    }
}
