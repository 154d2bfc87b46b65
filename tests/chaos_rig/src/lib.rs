//! The chaos rig: it runs the daemons, breaks them, and verifies what they recorded. It is a test
//! of the toolkit, so a service needs none of this code. Its program is `platform` of `ha-examples`.
//!
//! [`run`] prepares a `site`: the `store`, the `clock`, and the `world` that the sensors watch. The
//! `scenario` then starts the `boxes`, three hosts that run the real daemons, and kills, freezes and
//! cuts off their leader. With `--beside`, every second daemon is one of another release.
//!
//! Each event goes to the `timeline`, and each write to the output files that `records` defines.
//! Afterwards [`verify()`] checks the run from those files alone. Its time bounds allow for
//! `stalls` of the whole machine, but its other checks do not. `narrator` prints the events, and
//! `report` prints the verdict. With `--console`, `console` shows the run in a browser.

mod boxes;
mod clock;
#[cfg_attr(not(feature = "console"), path = "no_console.rs")]
mod console;
mod failure;
mod inputs;
mod narrator;
mod options;
mod process;
mod records;
mod report;
mod scenario;
mod schedule;
mod site;
mod stalls;
mod store;
mod timeline;
mod verify;
mod world;

use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ha_core::runtime::{Runtime, TokioRuntime};

use clock::Clock;
use console::Served;
use inputs::Inputs;
use narrator::Narrator;
use process::Programs;
use records::RunRecord;
use site::{BOXES, CONSOLE, INTAKE, Site};
use store::Store;
use timeline::{Timeline, View};
use world::World;

pub use boxes::act;
pub use failure::Failure;
pub use options::{Command, HELP, Options, Sabotage, parse};
pub use verify::{Check, TakeOver, Verdict, verify};

/// Runs the platform and verifies its output files. Prints the events and the verdict on `output`.
///
/// With [`Options::console`] it first waits for a browser, and at the end for Ctrl-C.
///
/// # Errors
/// When the platform cannot be run. A failure of its nodes is not an error, but shows in the
/// verdict.
pub fn run(options: &Options, colour: bool, mut output: Box<dyn Write + Send>) -> Result<Verdict, Failure> {
    let inputs = Inputs::read(&options.data)?;
    let folder = output_folder(options)?;
    let failed = |error| Failure::new(format!("cannot start a tokio runtime: {error}"));
    let tokio = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    let invite = |url: &str| timeline::show(&mut output, &report::invitation(url, options.json));
    let mut console = options.console.then(|| Served::wait_for_browser(invite)).transpose()?;
    let timeline = tokio.block_on(play(options, inputs, &folder, colour, output, console.as_mut()))?;
    let verdict = verify(&folder);
    timeline.print(&if options.json { report::json(&verdict) } else { report::text(&verdict, colour) });
    if console.is_some() {
        if !options.json {
            timeline.print("\nthe console still shows the timeline of this run; Ctrl-C ends it");
        }
        // If the signal cannot be caught, the program ends now.
        drop(tokio.block_on(tokio::signal::ctrl_c()));
    }
    Ok(verdict)
}

/// Formats a verdict as text, or as a JSON object.
#[must_use]
pub fn show(verdict: &Verdict, json: bool, colour: bool) -> String {
    if json { report::json(verdict) } else { report::text(verdict, colour) }
}

async fn play(
    options: &Options,
    inputs: Inputs,
    folder: &Path,
    colour: bool,
    output: Box<dyn Write + Send>,
    console: Option<&mut Served>,
) -> Result<Timeline, Failure> {
    let runtime: Arc<dyn Runtime> = Arc::new(TokioRuntime::current()?);
    let clock = Clock::start(Arc::clone(&runtime));
    let wall_start = ha_daemons::service::now();
    let view = if options.json { View::Json } else { View::Text(Narrator::new(colour)) };
    let timeline = Timeline::create(folder, clock.clone(), view, output)?;
    stalls::watch(folder, clock.clone(), timeline.clone())?;
    let world = World::create(folder, &inputs.sensors, clock.clone())?;
    if !options.json {
        timeline.print(&report::opening(options, &inputs, folder));
    }
    runtime.spawn("world", Box::pin(Arc::clone(&world).turn()));
    runtime.spawn("narrator", Box::pin(narrate(clock.clone(), timeline.clone())));
    let run = format!("{:016x}", runtime.random());
    let nodes: Vec<&str> = BOXES.into_iter().chain([CONSOLE, INTAKE]).collect();
    let store = Store::open(options.url.as_deref(), &nodes, &run).await?;
    record_run(options, &inputs, &store, folder)?;
    let site = Site {
        store,
        programs: Arc::new(Programs::new(options.beside.clone())?),
        namespace: format!("platform-{run}"),
        folder: folder.to_owned(),
        runtime,
        clock,
        timeline: timeline.clone(),
        wall_start,
        world: Arc::clone(&world),
        inputs,
        ttl: options.ttl,
        patience: options.patience,
        sabotage: options.sabotage,
    };
    if let Some(console) = console {
        console.show(&site).await?;
    }
    scenario::run(boxes::Boxes::new(&site, options.url.as_deref()).await?, site).await?;
    world.check()?;
    timeline.check()?;
    Ok(timeline)
}

/// Prints the lines that the narrator has buffered, at short intervals.
async fn narrate(clock: Clock, timeline: Timeline) {
    loop {
        clock.sleep(narrator::BUFFER_TIME).await;
        timeline.flush();
    }
}

fn record_run(options: &Options, inputs: &Inputs, store: &Store, folder: &Path) -> Result<(), Failure> {
    let millis = |duration: std::time::Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    let record = RunRecord {
        ttl_ms: millis(options.ttl),
        patience_ms: millis(options.patience),
        sees_deaths: store.sees_deaths(),
        can_be_cut_off: store.can_be_cut_off(),
        nodes: BOXES.map(str::to_owned).into(),
        inputs: inputs.clone(),
    };
    let mut file = records::OutputFile::create(folder, records::RUN)?;
    file.append(&record);
    file.check()
}

/// Creates the output folder: the one in the options, or else a new temporary one.
fn output_folder(options: &Options) -> Result<PathBuf, Failure> {
    if let Some(folder) = &options.output {
        std::fs::create_dir_all(folder).map_err(|error| Failure::at("create", folder, error))?;
        return Ok(folder.clone());
    }
    // Process ids are reused and old output is kept, so the name needs a counter too.
    let name =
        |number: u32| std::env::temp_dir().join(format!("ha-platform-{}-{number}", std::process::id()));
    let mut number = 1;
    loop {
        let folder = name(number);
        match std::fs::create_dir(&folder) {
            Ok(()) => return Ok(folder),
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            Err(error) => return Err(Failure::at("create", &folder, error)),
        }
    }
}
