//! The interface that scripts for a release rely on: JSON, exit codes and environment variables.
//!
//! `commands.txt` lists commands, each after `$ `, with the standard output of the release. `? N`
//! gives a nonzero exit code. The commands run in order on the dump of that release. JSON may gain
//! fields. In JSON, `"<text>"` and `"<number>"` match values that differ between runs, and
//! `"<more>"` ends a list that may grow. A line that ends with `…` matches as a prefix.

use ha::runtime::{LocalProcesses, Processes};
use ha_conformance::released::{BOOT, NAMESPACE};
use serde_json::{Value, json};

use crate::site::{Site, text};

crate::scenarios! {
    each_command_of_2ca5d23_answers_as_it_did on FILE,
    each_command_of_a4be32a_answers_as_it_did on FILE,
    each_command_of_7421d15f_answers_as_it_did on FILE,
    each_command_of_43b8afe9_answers_as_it_did on FILE,
    each_command_of_9db3a6d2_answers_as_it_did on FILE,
    json_may_gain_fields_and_may_lose_or_change_none on FILE,
}

/// The fixtures that pin the behaviour of one release.
pub(crate) struct Pin {
    dump: &'static str,
    commands: &'static str,
    /// The files that its commands read, by name.
    files: &'static [(&'static str, &'static str)],
}

const OF_2CA5D23: Pin = Pin {
    dump: include_str!("../../../tests/released/2ca5d23/local.sql"),
    commands: include_str!("../released/2ca5d23/commands.txt"),
    files: &[
        ("all.toml", include_str!("../released/2ca5d23/hactl.toml")),
        ("all.j2", include_str!("../released/2ca5d23/all.j2")),
    ],
};

pub(crate) const OF_A4BE32A: Pin = Pin {
    dump: include_str!("../../../tests/released/a4be32a/local.sql"),
    commands: include_str!("../released/a4be32a/commands.txt"),
    files: &[
        ("all.toml", include_str!("../released/a4be32a/hactl.toml")),
        ("all.j2", include_str!("../released/a4be32a/all.j2")),
        ("packs.state", include_str!("../released/a4be32a/packs.state")),
    ],
};

pub(crate) const OF_7421D15F: Pin = Pin {
    dump: include_str!("../../../tests/released/7421d15f/local.sql"),
    commands: include_str!("../released/7421d15f/commands.txt"),
    files: &[("all.toml", include_str!("../released/7421d15f/hactl.toml"))],
};

pub(crate) const OF_43B8AFE9: Pin = Pin {
    dump: include_str!("../../../tests/released/43b8afe9/local.sql"),
    commands: include_str!("../released/43b8afe9/commands.txt"),
    files: &[("all.toml", include_str!("../released/43b8afe9/hactl.toml"))],
};

pub(crate) const OF_9DB3A6D2: Pin = Pin {
    dump: include_str!("../../../tests/released/9db3a6d2/local.sql"),
    commands: include_str!("../released/9db3a6d2/commands.txt"),
    files: &[
        ("all.toml", include_str!("../released/9db3a6d2/hactl.toml")),
        ("platform.export", include_str!("../../../tests/released/9db3a6d2/platform.export")),
    ],
};

/// Loads the store file of `site` with a dump taken while processes of 2ca5d23 were running.
pub(crate) fn load_dump(site: &Site) {
    OF_2CA5D23.load(site);
}

pub(crate) fn each_command_of_2ca5d23_answers_as_it_did(site: &Site) {
    OF_2CA5D23.check_commands(site);
}

pub(crate) fn each_command_of_a4be32a_answers_as_it_did(site: &Site) {
    OF_A4BE32A.check_commands(site);
}

pub(crate) fn each_command_of_7421d15f_answers_as_it_did(site: &Site) {
    OF_7421D15F.check_commands(site);
}

pub(crate) fn each_command_of_43b8afe9_answers_as_it_did(site: &Site) {
    OF_43B8AFE9.check_commands(site);
}

pub(crate) fn each_command_of_9db3a6d2_answers_as_it_did(site: &Site) {
    load_file(site, "sources.db", include_str!("../../../tests/released/9db3a6d2/sources/local.sql"));
    load_file(site, "targets.db", include_str!("../../../tests/released/9db3a6d2/targets/local.sql"));
    OF_9DB3A6D2.check_commands(site);
}

fn load_file(site: &Site, name: &str, dump: &str) {
    let dump = dump.replace(BOOT, &LocalProcesses::new().process().boot.unwrap());
    rusqlite::Connection::open(site.path(name)).unwrap().execute_batch(&dump).unwrap();
}

impl Pin {
    pub(crate) fn load(&self, site: &Site) {
        load_file(site, "store.db", self.dump);
    }

    fn check_commands(&self, site: &Site) {
        self.load(site);
        self.files.iter().for_each(|(name, text)| site.write(name, text));
        let exchanges: Vec<&str> = self.commands.split("\n$ ").skip(1).collect();
        assert!(exchanges.len() > 10, "commands are missing");
        for mut lines in exchanges.into_iter().map(pinned_lines) {
            let command = lines.remove(0);
            let code =
                lines.pop_if(|line| line.starts_with("? ")).map_or(0, |line| line[2..].parse().unwrap());
            let output =
                site.run(&format!("HA_NAMESPACE={NAMESPACE} sh -c {}", shlex::try_quote(command).unwrap()));
            let (printed, said) = (text(&output.stdout), text(&output.stderr));
            assert_eq!(output.status.code(), Some(code), "{command}\n{printed}{said}");
            assert_eq!(printed.lines().count(), lines.len(), "{command}\n{printed}{said}");
            for (released, today) in lines.iter().zip(printed.lines()) {
                assert!(keeps_line(released, today), "{command}\nreleased: {released}\ntoday:    {today}");
            }
        }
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
