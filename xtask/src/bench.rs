//! Runs the benchmarks, and compares their results with their stated targets.
//!
//! A benchmark prints one line per figure: `figure <name> <value> <unit> target <op> <target>`,
//! where the operator is one of `<=`, `<`, `>=`, `>`. Other lines are not parsed.

use std::fmt;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::failure::Failure;
use crate::hatk::Benchmark;
use crate::released::RELEASE;
use crate::workspace::Workspace;
use crate::{command, console, executables, hatk, peers, setup};

/// The features for benchmarks. The simulator's add some overhead, so `peers` builds our side without them.
const FEATURES: &str = "ha-conformance/sim,ha-toolkit/etcd,ha-toolkit/local,ha-toolkit/mysql,\
                        ha-toolkit/postgres,ha-toolkit/redis,ha-toolkit/zk";
/// Packages that are excluded because they would enable more features.
const WITHOUT_BENCHMARKS: [&str; 10] = [
    "*-kubernetes",
    "ha-backend-consul",
    "ha-chaos-rig",
    "ha-console",
    "ha-daemons",
    "ha-examples",
    "ha-postgres",
    "ha-python",
    "hactl*",
    "xtask",
];

/// The word that selects the benchmarks that are written in Python.
const PYTHON: &str = "python";

/// The parts of the benchmark `engine`, which can be selected by their own names.
const ENGINE_PARTS: [&str; 4] = ["memory", "planner", "simulation", "work_set"];

/// Runs the benchmarks named in `arguments`, or all. Further arguments go to the benchmark.
pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    let (options, words): (Vec<&str>, Vec<&str>) = arguments.iter().partition(|word| word.starts_with('-'));
    if let Some(unknown) = options.iter().find(|option| **option != "--check") {
        return Err(Failure::new(format!("unknown option `{unknown}`; there is --check")));
    }
    if words == ["peers", "report"] {
        return peers::write_report(workspace);
    }
    let (name, parts) = match words.split_first() {
        Some((part, _)) if ENGINE_PARTS.contains(part) => (&"engine", &words[..]),
        named => named.unwrap_or((&"*", &[])),
    };
    let mut figures = Vec::new();
    let python = |script| hatk::benchmark(workspace, script);
    match (*name, parts) {
        ("console", _) => figures.extend(measure(&mut console::benchmark(workspace, parts)?)?),
        ("round-trips", _) => {
            let mut scenarios = executables::command(workspace, workspace.program("hactl_scenarios")?)?;
            figures.extend(measure(scenarios.args(["--ignored", "short_programs::round_trips"]))?);
        }
        ("interfaces", _) => return command::run(&mut hatk::interfaces(workspace, parts)?),
        ("defaults", []) => figures.extend(measure(&mut hatk::defaults(workspace)?)?),
        (PYTHON, ["outages"]) => return command::run(&mut python(Benchmark::Outages)?),
        ("peers", [PYTHON]) | (PYTHON, []) => {}
        ("peers", _) => {
            peers::prepare(workspace, parts)?;
            figures.extend(measure(beside_peers(workspace).args(parts))?);
        }
        ("release", _) => {
            peers::prepare_release(workspace, parts)?;
            println!("the working tree beside {RELEASE}");
            figures.extend(measure(beside_peers(workspace).arg("--release").args(parts))?);
        }
        _ => {
            if *name == "mysql" {
                setup::fetch(workspace, &["mariadb", "mariadbd", "postgres-15"])?;
            }
            figures.extend(measure(named(workspace, name).arg("--").args(parts))?);
        }
    }
    if matches!((*name, parts), (PYTHON, []) | ("peers", [] | [PYTHON])) {
        figures.extend(measure(python(Benchmark::Workers)?.arg(peers::folder(workspace)))?);
    }
    println!("\n{}", table(&figures));
    if options.is_empty() { Ok(()) } else { compare(&figures) }
}

/// The command for the benchmark `peers`, up to its arguments.
fn beside_peers(workspace: &Workspace) -> Command {
    let mut cargo = named(workspace, "peers");
    cargo.env("HA_BENCH_PEERS", peers::folder(workspace)).arg("--");
    cargo
}

/// The command for the benchmarks whose names match `name`.
fn named(workspace: &Workspace, name: &str) -> Command {
    // Benchmark targets only: `cargo bench` alone would start the unit tests as well. With the same
    // features for all of them, each library is compiled once.
    let mut cargo = workspace.cargo(["bench", "--locked", "--workspace", "--features", FEATURES]);
    cargo.args(WITHOUT_BENCHMARKS.iter().flat_map(|package| ["--exclude", package]));
    cargo.args(["--bench", name]);
    cargo
}

/// Runs benchmarks, streams their output, and extracts the figures from it.
fn measure(cargo: &mut Command) -> Result<Vec<Figure>, Failure> {
    let attempt = command::line(cargo);
    println!("$ {attempt}");
    let mut child = cargo.stdout(Stdio::piped()).spawn().map_err(Failure::because(&attempt))?;
    let mut lines = Vec::new();
    if let Some(output) = child.stdout.take() {
        for line in BufReader::new(output).lines() {
            let line = line.map_err(Failure::because(&attempt))?;
            println!("{line}");
            lines.push(line);
        }
    }
    command::check(cargo, child.wait().map_err(Failure::because(&attempt))?)?;
    lines.iter().filter_map(|line| Figure::parse(line)).collect()
}

#[derive(Debug, Clone, PartialEq)]
struct Figure {
    name: String,
    value: f64,
    unit: String,
    operator: Operator,
    target: f64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Operator {
    AtMost,
    Below,
    AtLeast,
    Above,
}

impl Figure {
    /// Parses a figure. Returns `None` for any other line, and a failure for a malformed figure.
    fn parse(line: &str) -> Option<Result<Self, Failure>> {
        let words: Vec<&str> = line.split_whitespace().collect();
        if words.first() != Some(&"figure") {
            return None;
        }
        Some(Self::from_words(&words).ok_or_else(|| {
            Failure::new(format!(
                "not of the form `figure <name> <value> <unit> target <op> <target>`: {line}"
            ))
        }))
    }

    fn from_words(words: &[&str]) -> Option<Self> {
        let ["figure", name, value, unit, "target", operator, target] = words else { return None };
        Some(Self {
            name: (*name).to_owned(),
            value: number(value)?,
            unit: (*unit).to_owned(),
            operator: Operator::parse(operator)?,
            target: number(target)?,
        })
    }

    fn is_met(&self) -> bool {
        self.operator.holds(self.value, self.target)
    }
}

impl Operator {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "<=" => Some(Self::AtMost),
            "<" => Some(Self::Below),
            ">=" => Some(Self::AtLeast),
            ">" => Some(Self::Above),
            _ => None,
        }
    }

    fn holds(self, value: f64, target: f64) -> bool {
        match self {
            Self::AtMost => value <= target,
            Self::Below => value < target,
            Self::AtLeast => value >= target,
            Self::Above => value > target,
        }
    }
}

impl fmt::Display for Operator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AtMost => "<=",
            Self::Below => "<",
            Self::AtLeast => ">=",
            Self::Above => ">",
        })
    }
}

/// Parses a finite number. A comparison with NaN would be false, and its negation true.
fn number(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite())
}

fn table(figures: &[Figure]) -> String {
    let width = figures.iter().map(|figure| figure.name.len()).max().unwrap_or(0).max("figure".len());
    let mut table = format!("{:<width$} {:>14} {:<8} {:>17}\n", "figure", "value", "unit", "target");
    for figure in figures {
        let Figure { name, value, unit, operator, target } = figure;
        let verdict = if figure.is_met() { "met" } else { "MISSED" };
        table.push_str(&format!(
            "{name:<width$} {value:>14} {unit:<8} {operator:>2} {target:>14}  {verdict}\n"
        ));
    }
    table
}

fn compare(figures: &[Figure]) -> Result<(), Failure> {
    if figures.is_empty() {
        return Err(Failure::new(
            "the benchmarks printed no figure, so there is nothing to compare with a target",
        ));
    }
    let missed: Vec<&str> =
        figures.iter().filter(|figure| !figure.is_met()).map(|figure| &*figure.name).collect();
    if missed.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!(
        "{} of {} figures missed their target: {}",
        missed.len(),
        figures.len(),
        missed.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn figure(line: &str) -> Figure {
        Figure::parse(line).unwrap().unwrap()
    }

    #[test]
    fn a_figure_is_met_on_the_right_side_of_its_target_only() {
        for (line, met) in [
            ("figure plan 5 ms target <= 5", true),
            ("figure plan 5.1 ms target <= 5", false),
            ("figure plan 5 ms target < 5", false),
            ("figure claims 300000 per-s target >= 3e5", true),
            ("figure claims 299999 per-s target >= 300000", false),
            ("figure claims 300000 per-s target > 300000", false),
        ] {
            assert_eq!(figure(line).is_met(), met, "{line}");
        }
    }

    #[test]
    fn other_lines_are_no_figures() {
        assert!(Figure::parse("figures below are medians").is_none());
        assert!(Figure::parse("").is_none());
    }

    #[test]
    fn a_garbled_figure_is_a_failure_and_not_dropped() {
        for line in [
            "figure plan 5 ms target <=",
            "figure plan five ms target <= 5",
            "figure plan NaN ms target <= 5",
            "figure plan 5 ms target == 5",
            "figure plan 5 ms goal <= 5",
        ] {
            assert!(Figure::parse(line).unwrap().is_err(), "{line}");
        }
    }

    #[test]
    fn a_comparison_names_the_figures_that_missed() {
        let figures = [figure("figure a 1 ms target <= 2"), figure("figure b 3 ms target <= 2")];
        assert_eq!(compare(&figures).unwrap_err().to_string(), "1 of 2 figures missed their target: b");
        assert!(compare(&figures[..1]).is_ok());
    }

    #[test]
    fn a_comparison_of_nothing_is_a_failure() {
        assert!(compare(&[]).is_err());
    }

    #[test]
    fn the_table_shows_each_figure_with_its_verdict() {
        let text =
            table(&[figure("figure lock 1.25 us target <= 2"), figure("figure claims 5 per-s target > 9")]);
        let rows: Vec<Vec<&str>> = text.lines().map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(rows[1], ["lock", "1.25", "us", "<=", "2", "met"]);
        assert_eq!(rows[2], ["claims", "5", "per-s", ">", "9", "MISSED"]);
    }
}
