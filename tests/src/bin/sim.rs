//! Runs seeds of the simulation: `cargo xtask sim --help`.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a command line program")]

use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::Sample;
use ha_conformance::sim::batch::{self, Batch};
use ha_conformance::sim::{Counters, Defect, Rule, Settings, Subject, run};

const HELP: &str = "\
Runs the recipes in a simulated world, where a seed decides everything.

  defects              plant each defect in turn, and show a seed that catches it (default: within
                       2,000 seeds)
  overlaps             plant an overlap in each recipe that a preset uses, and show a seed that
                       catches it
  rules                list all rules
  --recipe NAME        run one recipe or preset (default: all); a wrong name lists them
  --with CONDITION     run the recipes under a condition, such as cas; `all` takes each in turn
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

/// The files that name the defects.
const DEFECTS: &str = "ha-core/src/defects.rs and tests/src/sim/defects.rs";

/// The shortest span of a run. Everything has to end in its last third, and a session lives for up
/// to five seconds.
const SHORTEST: Duration = Duration::from_secs(30);

/// In so many seeds, each preset uses all its recipes.
const ALL_SCENES: u64 = 60;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Command {
    #[default]
    Seeds,
    Defects,
    Overlaps,
    Rules,
}

#[derive(Default)]
struct Arguments {
    batch: Batch,
    count: Option<u64>,
    seed: Option<u64>,
    settings: Settings,
    history: bool,
    digest: bool,
    command: Command,
    conditions: Vec<Subject>,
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
            "defects" => parsed.command = Command::Defects,
            "overlaps" => parsed.command = Command::Overlaps,
            "rules" => parsed.command = Command::Rules,
            "--defect" => {
                let name = value()?;
                let defect = Defect::named(&name).ok_or(format!("no defect {name:?}; see {DEFECTS}"))?;
                parsed.settings.defect = Some(defect);
            }
            "--recipe" => parsed.batch.subjects = vec![named(&value()?, Subject::ALL)?],
            "--with" if !parsed.conditions.is_empty() => {
                return Err("--with twice: a run has one condition".into());
            }
            "--with" => match value()?.as_str() {
                "all" => parsed.conditions = Subject::CONDITIONS.to_vec(),
                name => parsed.conditions = vec![named(name, Subject::CONDITIONS)?],
            },
            other => return Err(format!("unknown argument {other:?}; see --help")),
        }
    }
    complete(parsed).map(Some)
}

/// Refuses the options that do not go together, and fills in the defaults that depend on others.
fn complete(mut parsed: Arguments) -> Result<Arguments, String> {
    let plants = parsed.command == Command::Defects;
    if plants && parsed.settings.span != Settings::default().span {
        return Err(
            "defects with --span: the known seeds catch their defects only with the default span".to_owned()
        );
    }
    if parsed.sample.is_some() && (!plants || parsed.settings.defect.is_some()) {
        return Err("--sample chooses among all defects; use it with `defects`, and without --defect".into());
    }
    if parsed.history && parsed.seed.is_none() {
        return Err("--history needs --seed".into());
    }
    if parsed.seed.is_some() && (parsed.digest || parsed.count.is_some()) {
        return Err("--count and --digest are for a batch; begin it with --from instead of --seed".into());
    }
    if parsed.count == Some(0) {
        return Err("--count 0 would check nothing".into());
    }
    if !parsed.conditions.is_empty() {
        match parsed.batch.subjects[..] {
            _ if plants => return Err("defects with --with: leave out `defects`, and use --defect".into()),
            [one] if !one.can_be_guest() => {
                return Err(format!("{} cannot run under a condition", one.name()));
            }
            [_] => {}
            _ => parsed.batch.subjects = Subject::RECIPES.to_vec(),
        }
    }
    parsed.batch.count = parsed.count.unwrap_or(if plants { 2_000 } else { parsed.batch.count });
    Ok(parsed)
}

fn named(name: &str, among: &[Subject]) -> Result<Subject, String> {
    let names = Vec::from_iter(among.iter().map(|subject| subject.name())).join(", ");
    among.iter().copied().find(|subject| subject.name() == name).ok_or(format!("{name:?} is none of {names}"))
}

impl Arguments {
    /// Each workload under each condition, with the options that choose both.
    fn runs(&self) -> Vec<(Subject, Settings, String)> {
        let mut conditions = Vec::from_iter(self.conditions.iter().copied().map(Some));
        if conditions.is_empty() {
            conditions.push(None);
        }
        let mut runs = Vec::new();
        for condition in conditions {
            let mut settings = self.settings;
            settings.condition = condition;
            let with = condition.map(|it| format!(" --with {}", it.name())).unwrap_or_default();
            runs.extend(self.batch.subjects.iter().map(|it| (*it, settings, format!("{}{with}", it.name()))));
        }
        runs
    }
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
    let fine = match (arguments.command, arguments.seed) {
        (Command::Seeds, Some(seed)) => one(&arguments, seed),
        (Command::Seeds, None) => many(&arguments),
        (Command::Defects, _) => defects(&arguments),
        (Command::Overlaps, _) => overlaps(&arguments.batch),
        (Command::Rules, _) => {
            list_rules();
            true
        }
    };
    if fine { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Lists the rules by their letters, and then by their numbers.
fn list_rules() {
    let mut rules = Vec::from_iter(Rule::all());
    rules.sort_by_key(|rule| (rule.id.trim_end_matches(char::is_numeric), rule.id.len(), rule.id));
    for rule in rules {
        println!("{rule} ({:?}): {}", rule.scope, rule.sentence.trim());
    }
}

/// Replays one seed.
fn one(arguments: &Arguments, seed: u64) -> bool {
    let mut fine = true;
    for (subject, settings, name) in arguments.runs() {
        let report = run(subject, seed, settings);
        let verdict = if report.violations.is_empty() { "passes" } else { "fails" };
        if arguments.history {
            // Ignore errors, because a reader such as `head` may close the pipe.
            report.history.write_json_lines(std::io::stdout().lock()).unwrap_or_default();
            eprintln!("{name} {verdict}: {report}");
        } else {
            println!("{name} {verdict}: {report}");
        }
        fine &= report.violations.is_empty();
    }
    fine
}

fn many(arguments: &Arguments) -> bool {
    let (mut fine, mut seeds, mut took, all) = (true, 0, Duration::ZERO, Counters::default());
    let span = arguments.settings.span;
    let span =
        if span == Settings::default().span { String::new() } else { format!(" --span {}", span.as_secs()) };
    let defect = arguments.settings.defect.map(|defect| format!(" --defect {defect}")).unwrap_or_default();
    for (subject, settings, name) in arguments.runs() {
        let outcome = batch::run_all(&arguments.batch, subject, settings);
        let from = arguments.batch.from;
        println!("{name}: {} seeds from {from}, {} failed", outcome.seeds, outcome.failed.len());
        for report in outcome.failed.iter().take(10) {
            print!("{report}");
            print_replay(arguments, &format!("--recipe {name} --seed {}{span}{defect}", report.seed));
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
    let recipe = match arguments.batch.subjects[..] {
        [one] => format!(" --recipe {}", one.name()),
        _ => String::new(),
    };
    for defect in &missed {
        let Batch { from, count, .. } = arguments.batch;
        print_replay(arguments, &format!("defects{recipe} --defect {defect} --from {from} --count {count}"));
    }
    missed.is_empty()
}

/// Shows that each preset catches an overlap in each recipe that it uses.
fn overlaps(batch: &Batch) -> bool {
    let mut fine = true;
    for subject in &batch.subjects {
        for (recipe, seed) in batch::catch_overlaps(batch, *subject, ALL_SCENES) {
            let verdict =
                seed.map_or_else(|| "NOT CAUGHT".to_owned(), |seed| format!("caught at seed {seed}"));
            println!("{}: an overlap of the recipe {recipe} is {verdict}", subject.name());
            fine &= seed.is_some();
        }
    }
    fine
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
