//! Runs seeds of the simulation: `cargo xtask sim --help`.

#![expect(clippy::print_stdout, reason = "a command line program")]

use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::Sample;
use ha_conformance::sim::batch::{self, Batch};
use ha_conformance::sim::{Counters, Defect, Settings, Subject, run};

const HELP: &str = "\
Runs the recipes in a simulated world, where a seed decides everything.

  defects              plant each defect in turn, and show a seed that catches it (default: within
                       2,000 seeds)
  --recipe NAME        run one recipe: mutex, election, shared, group, partitions, work, workers,
                       store, steering, service, keys, crashes, cas, fleet, trackers, names, move,
                       load, sick, pair or registry (default: all)
  --seed N             run one seed, and print its verdict
  --history            with --seed: print the history, one JSON object a line
  --from N --count N   run a batch of seeds (default: 0 and 1,000)
  --for SECONDS        start no further seed of a recipe after this time
  --span SECONDS       the virtual time of a run (default: 60); another span gives another run
  --threads N          how many seeds run at a time (default: 2)
  --defect NAME        plant this defect
  --sample 1/N@TEXT    with defects: plant one in N of them; the text chooses which
  --digest             print the digest of the batch, which is equal for equal runs
  --commit ID          the commit under test, for the line that replays a failure

A batch fails if a seed violates an invariant. A batch of 1,000 seeds or more also fails if some
kind of fault never happened.";

/// The shortest span of a run. Everything has to end in its last third, and a session lives for up
/// to five seconds.
const SHORTEST: Duration = Duration::from_secs(30);

#[derive(Default)]
struct Arguments {
    batch: Batch,
    count: Option<u64>,
    seed: Option<u64>,
    settings: Settings,
    history: bool,
    digest: bool,
    defects: bool,
    sample: Option<Sample>,
    commit: Option<String>,
}

fn parse() -> Result<Option<Arguments>, String> {
    let mut parsed = Arguments::default();
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        let mut value = || words.next().ok_or(format!("{word} needs a value; see --help"));
        let number = |value: Result<String, String>| {
            let value = value?;
            value.replace(['_', ','], "").parse::<u64>().map_err(|error| format!("{word} {value}: {error}"))
        };
        match word.as_str() {
            "--help" | "help" => return Ok(None),
            "--seed" => parsed.seed = Some(number(value())?),
            "--from" => parsed.batch.from = number(value())?,
            "--count" => parsed.count = Some(number(value())?),
            "--for" => parsed.batch.limit = Some(Duration::from_secs(number(value())?)),
            "--span" => {
                let span = Duration::from_secs(number(value())?);
                if span < SHORTEST {
                    return Err(format!(
                        "--span {}: use at least {} seconds, so that all sessions can end",
                        span.as_secs(),
                        SHORTEST.as_secs()
                    ));
                }
                parsed.settings.span = span;
            }
            "--threads" => parsed.batch.threads = number(value())?.max(1),
            "--commit" => parsed.commit = Some(value()?),
            "--sample" => parsed.sample = Some(value()?.parse()?),
            "--history" => parsed.history = true,
            "--digest" => parsed.digest = true,
            "defects" => parsed.defects = true,
            "--defect" => {
                let name = value()?;
                parsed.settings.defect = Some(
                    Defect::named(&name).ok_or(format!("no defect {name:?}; `sim defects` lists them"))?,
                );
            }
            "--recipe" => {
                let name = value()?;
                let known = Subject::ALL.iter().find(|subject| subject.name() == name);
                parsed.batch.subjects = vec![*known.ok_or(format!("no recipe {name:?}; see --help"))?];
            }
            other => return Err(format!("unknown argument {other:?}; see --help")),
        }
    }
    if parsed.defects && parsed.settings.span != Settings::default().span {
        return Err(
            "defects with --span: the known seeds catch their defects only with the default span".to_owned()
        );
    }
    if parsed.sample.is_some() && (!parsed.defects || parsed.settings.defect.is_some()) {
        return Err("--sample chooses among all defects; use it with `defects`, and without --defect".into());
    }
    parsed.batch.count = parsed.count.unwrap_or(if parsed.defects { 2_000 } else { parsed.batch.count });
    Ok(Some(parsed))
}

fn main() -> ExitCode {
    let arguments = match parse() {
        Ok(Some(arguments)) => arguments,
        Ok(None) => {
            println!("{HELP}");
            return ExitCode::SUCCESS;
        }
        Err(problem) => {
            println!("sim: {problem}");
            return ExitCode::from(2);
        }
    };
    let fine = if arguments.defects {
        defects(&arguments)
    } else if let Some(seed) = arguments.seed {
        one(&arguments, seed)
    } else {
        many(&arguments)
    };
    if fine { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Replays one seed.
fn one(arguments: &Arguments, seed: u64) -> bool {
    let mut fine = true;
    for subject in &arguments.batch.subjects {
        let report = run(*subject, seed, arguments.settings);
        if arguments.history {
            // Ignore errors, because a reader such as `head` may close the pipe.
            report.history.write_json_lines(std::io::stdout().lock()).unwrap_or_default();
        }
        println!("{} {report}", subject.name());
        fine &= report.violations.is_empty();
    }
    fine
}

fn many(arguments: &Arguments) -> bool {
    let (mut fine, mut seeds, mut took, all) = (true, 0, Duration::ZERO, Counters::default());
    let span = arguments.settings.span;
    let span =
        if span == Settings::default().span { String::new() } else { format!(" --span {}", span.as_secs()) };
    for subject in &arguments.batch.subjects {
        let outcome = batch::run_all(&arguments.batch, *subject, arguments.settings);
        let (from, name) = (arguments.batch.from, subject.name());
        println!("{name}: {} seeds from {from}, {} failed", outcome.seeds, outcome.failed.len());
        for report in outcome.failed.iter().take(10) {
            print!("{report}");
            print_replay(arguments, &format!("--recipe {name} --seed {}{span}", report.seed));
        }
        for counter in &outcome.missing {
            println!("  never happened: {}", counter.text());
        }
        if arguments.digest {
            println!("digest {name} {:016x}", outcome.digest);
        }
        fine &= outcome.failed.is_empty() && outcome.missing.is_empty();
        seeds += outcome.seeds;
        took += outcome.took;
        all.merge(&outcome.counters);
    }
    let hours = arguments.settings.span.as_secs() * seeds / 3_600;
    println!("{seeds} seeds, {hours} hours of virtual time, in {took:.0?}");
    print!("{all}");
    fine
}

/// Shows which seed catches each planted defect.
fn defects(arguments: &Arguments) -> bool {
    let mut caught = 0;
    let mut missed = Vec::new();
    println!("| defect | caught by | at seed | invariants |\n|---|---|---|---|");
    for defect in chosen_defects(arguments) {
        if let Some(catch) = batch::catch(&arguments.batch, defect) {
            println!("| {defect} | {} | {} | {} |", catch.subject, catch.seed, catch.invariants.join(", "));
            caught += 1;
        } else {
            println!("| {defect} | **not caught in {} seeds** | | |", arguments.batch.count);
            missed.push(defect);
        }
    }
    println!("\n{caught} caught, {} not caught", missed.len());
    for defect in &missed {
        let Batch { from, count, .. } = arguments.batch;
        print_replay(arguments, &format!("defects --defect {defect} --from {from} --count {count}"));
    }
    missed.is_empty()
}

fn chosen_defects(arguments: &Arguments) -> Vec<Defect> {
    if let Some(defect) = arguments.settings.defect {
        return vec![defect];
    }
    let Some(sample) = arguments.sample else { return Defect::all().collect() };
    let share = sample.choose(Defect::all().map(|defect| defect.to_string()));
    Defect::all().filter(|defect| share.contains(&defect.to_string())).collect()
}

fn print_replay(arguments: &Arguments, options: &str) {
    let checkout = arguments.commit.as_ref().map(|commit| format!("git checkout {commit} && "));
    println!("  replay: {}cargo xtask sim {options}", checkout.unwrap_or_default());
}
