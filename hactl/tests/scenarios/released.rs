//! What scripts of a release read from `hactl`: its JSON, its exit codes and its variables.
//!
//! `commands.txt` has commands, each behind `$ `, with what the release printed on standard output.
//! `? N` gives an exit code other than 0. The commands run in their order on the dump of that
//! release. JSON may gain fields. In it `"<text>"` and `"<number>"` stand for values that differ
//! between runs, and `"<more>"` ends a list that may grow.

use ha::runtime::{LocalProcesses, Processes};
use ha_conformance::released::{BOOT, NAMESPACE};
use serde_json::{Value, json};

use crate::site::{Site, text};

crate::scenarios! {
    each_command_of_2ca5d23_answers_as_it_did on FILE,
    json_may_gain_fields_and_may_lose_or_change_none on FILE,
}

const DUMP: &str = include_str!("../../../tests/released/2ca5d23/local.sql");
const COMMANDS: &str = include_str!("../released/2ca5d23/commands.txt");

/// Fills the file of `site` with what processes of 2ca5d23 left, while they were running.
pub(crate) fn load_dump(site: &Site) {
    let dump = DUMP.replace(BOOT, &LocalProcesses::new().process().boot.unwrap());
    rusqlite::Connection::open(site.path("store.db")).unwrap().execute_batch(&dump).unwrap();
}

pub(crate) fn each_command_of_2ca5d23_answers_as_it_did(site: &Site) {
    load_dump(site);
    site.write("all.toml", include_str!("../released/2ca5d23/hactl.toml"));
    site.write("all.j2", include_str!("../released/2ca5d23/all.j2"));
    let exchanges: Vec<&str> = COMMANDS.split("\n$ ").skip(1).collect();
    assert!(exchanges.len() > 40, "commands are missing");
    for exchange in exchanges {
        let mut lines: Vec<&str> =
            exchange.lines().filter(|it| !it.is_empty() && !it.starts_with('#')).collect();
        let command = lines.remove(0);
        let code = lines.pop_if(|line| line.starts_with("? ")).map_or(0, |line| line[2..].parse().unwrap());
        let output =
            site.run(&format!("HA_NAMESPACE={NAMESPACE} sh -c {}", shlex::try_quote(command).unwrap()));
        let (printed, said) = (text(&output.stdout), text(&output.stderr));
        assert_eq!(output.status.code(), Some(code), "{command}\n{printed}{said}");
        assert_eq!(printed.lines().count(), lines.len(), "{command}\n{printed}{said}");
        for (released, today) in lines.iter().zip(printed.lines()) {
            let read = |line: &str| serde_json::from_str(line).unwrap_or_else(|_| Value::from(line));
            assert!(
                keeps(&read(released), &read(today)),
                "{command}\nreleased: {released}\ntoday:    {today}"
            );
        }
    }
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
