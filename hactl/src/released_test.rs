//! Each command, flag and value of the last release is still accepted, with the same default.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Arg, ArgAction, Command, CommandFactory};

use super::Cli;

const RELEASED: &str = include_str!("../tests/released/flags.txt");

/// The properties of each command and argument, such as `hactl run --stop` and `default=10s`.
type Facts = BTreeMap<String, BTreeSet<String>>;

fn facts_of_today() -> Facts {
    let mut facts = Facts::new();
    describe(&Cli::command(), "hactl", &mut facts);
    facts
}

fn describe(command: &Command, path: &str, facts: &mut Facts) {
    facts.insert(path.to_owned(), BTreeSet::new());
    for (at, argument) in command.get_positionals().enumerate() {
        facts.insert(format!("{path} <{}>", at + 1), facts_of(argument));
    }
    for argument in command.get_arguments() {
        let longs = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        let spellings =
            longs.map(|long| format!("--{long}")).chain(argument.get_short().map(|it| format!("-{it}")));
        facts.extend(spellings.map(|spelling| (format!("{path} {spelling}"), facts_of(argument))));
    }
    for below in command.get_subcommands() {
        for name in [below.get_name()].into_iter().chain(below.get_all_aliases()) {
            describe(below, &format!("{path} {name}"), facts);
        }
    }
}

fn facts_of(argument: &Arg) -> BTreeSet<String> {
    let takes_values = argument.get_action().takes_values();
    let traits = [
        ("value", takes_values),
        ("alone", !takes_values || argument.get_num_args().is_some_and(|count| count.min_values() == 0)),
        ("optional", !argument.is_required_set()),
        ("repeats", matches!(argument.get_action(), ArgAction::Append)),
        ("global", argument.is_global_set()),
        ("any-case", argument.is_ignore_case_set()),
        ("negative", argument.is_allow_negative_numbers_set()),
    ];
    let mut facts: BTreeSet<String> = traits.iter().filter(|it| it.1).map(|it| it.0.to_owned()).collect();
    facts.extend(argument.get_default_values().iter().map(|value| format!("default={}", value.display())));
    for value in argument.get_value_parser().possible_values().filter(|_| takes_values).into_iter().flatten()
    {
        facts.extend(value.get_name_and_aliases().map(|name| format!("={name}")));
    }
    facts
}

fn parse(text: &str) -> Facts {
    let line = |line: &str| {
        let (name, facts) = line.split_once(':').unwrap();
        (name.to_owned(), facts.split_whitespace().map(str::to_owned).collect())
    };
    text.lines().map(line).collect()
}

/// Lists the changes in `today` that could break a command line written for `released`.
fn breaks(released: &Facts, today: &Facts) -> Vec<String> {
    let mut breaks = Vec::new();
    for (name, facts) in released {
        match today.get(name) {
            Some(now) => breaks.extend(facts.difference(now).map(|fact| format!("{name} has lost `{fact}`"))),
            None => breaks.push(format!("{name} is gone")),
        }
    }
    for (name, facts) in today.iter().filter(|(name, _)| !released.contains_key(*name)) {
        let is_of_old_command =
            name.rsplit_once(' ').is_some_and(|(command, _)| released.contains_key(command));
        if is_of_old_command && !facts.is_empty() && !facts.contains("optional") {
            breaks.push(format!("{name} is new and required"));
        }
    }
    breaks
}

#[test]
fn each_command_line_of_the_release_is_accepted() {
    let today = facts_of_today();
    let line = |(name, facts): (&String, &BTreeSet<String>)| {
        facts.iter().fold(format!("{name}:"), |line, fact| line + " " + fact) + "\n"
    };
    ha_conformance::released::write("flags.txt", &today.iter().map(line).collect::<String>());
    let released = parse(RELEASED);
    assert!(released.contains_key("hactl run --lead"), "the list is empty");
    assert_eq!(breaks(&released, &today), [""; 0]);
}

#[test]
fn a_lost_flag_another_default_and_a_new_duty_are_breaks_and_an_addition_is_none() {
    let released = parse("x:\nx --a: optional\nx --b: default=1 optional");
    let today =
        parse("x:\nx --b: default=2 optional repeats\nx --c: value\nx --d: optional\nx y:\nx y <1>: value");
    let expected = ["x --a is gone", "x --b has lost `default=1`", "x --c is new and required"];
    assert_eq!(breaks(&released, &today), expected);
}
