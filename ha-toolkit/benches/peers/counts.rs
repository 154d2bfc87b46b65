//! The part `counts`: what one lock and release, or one item, costs the client and the server.
//!
//! `/proc` has all but the system calls, which `perf` counts. That slows the client down, so it
//! gets a round of its own. The packets are those of the whole loopback interface.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::process::Command;

use ha_conformance::figures::peers::Script;
use ha_conformance::figures::{Failure, failed};

use crate::TTL;
use crate::library::{Library, Process};
use crate::results::{Row, median};
use crate::store::{Server, Store};
use crate::work::{DRAIN, Work, warm_up};

const SYSTEM_CALLS: &str = "raw_syscalls:sys_enter";

/// Wake-ups, packets, and the microseconds on a processor of the client and of the server.
type Costs = [f64; 4];

pub(crate) fn on(store: Store) -> Result<(), Failure> {
    if matches!(store, Store::Etcd | Store::ZooKeeper | Store::Redis) {
        of(Work::Lock, store, store.lock_libraries())?;
    }
    if store == Store::Redis {
        of(Work::Many, store, &[Library::Ours, Library::Rslock])?;
        of(DRAIN, store, &[Library::Ours, Library::OursStream, Library::BullMq, Library::Apalis])?;
    }
    Ok(())
}

fn of(work: Work, store: Store, libraries: &[Library]) -> Result<(), Failure> {
    let (part, rounds) = match work {
        Work::Drain { .. } => ("item_counts", 3),
        Work::Many => ("many_counts", 9),
        _ => ("lock_counts", 9),
    };
    let running = Server::start(store)?;
    let server = running.process_id()?;
    let has_perf = perf().arg("true").output().is_ok_and(|output| output.status.success());
    if !has_perf {
        println!("no counts of system calls: `perf stat -e {SYSTEM_CALLS} true` fails; it needs root");
    }
    println!("\n{part} on {}:", store.name());
    println!("  {:<8} system calls  wake-ups  packets  client µs  server µs", "");
    let mut row = Row { part, store, targets: Vec::new(), figures: Vec::new() };
    for library in libraries {
        let process = &mut Process::start(*library, running.endpoint(), TTL)?;
        warm_up(store, process)?;
        let round = |_| work.round_within(process, |process, command| costs(process, server, command));
        let costs: Vec<Costs> = (0..rounds).map(round).collect::<Result<_, _>>()?;
        let column = |index: usize| median(&costs.iter().map(|costs| costs[index]).collect::<Vec<_>>());
        let [wake_ups, packets, client, server] = std::array::from_fn(column);
        let calls = if has_perf { work.round_within(process, system_calls)? } else { f64::NAN };
        let name = process.library.name();
        println!("  {name:<8} {calls:>12.2} {wake_ups:>9.2} {packets:>8.2} {client:>10.1} {server:>10.1}");
        row.figures.push((process.library, vec![calls, wake_ups, packets, client, server]));
    }
    row.save()
}

/// The part `polls`: the server's time for a poll of a tracker. It includes the start and the end of
/// the worker, in which ours writes each item twice.
pub(crate) fn of_polls(libraries: &[Library]) -> Result<(), Failure> {
    let server = Server::start(Store::Redis)?;
    let start = |library: &Library| Process::start(*library, server.endpoint(), TTL);
    let mut processes = libraries.iter().map(start).collect::<Result<Vec<_>, _>>()?;
    let mut figures: Vec<_> = processes.iter().map(|process| (process.library, Vec::new())).collect();
    for round in 0..9 {
        for (process, (_, figures)) in processes.iter_mut().zip(&mut figures) {
            process.order(&format!("fill polls-{round} 200"))?;
            let [.., micros] = costs(process, server.process_id()?, &format!("poll polls-{round} 20000 64"))?;
            figures.push(micros);
        }
    }
    let row = Row {
        part: "polls",
        store: server.endpoint().store,
        targets: vec![(Library::BullMq, "<= 0.05")],
        figures,
    };
    row.print("µs of the server");
    row.save()
}

fn costs(process: &mut Process, server: u32, command: &str) -> Result<Costs, Failure> {
    let (client_before, server_before) = (Threads::of(process.id())?, Threads::of(server)?);
    let packets_before = loopback_packets()?;
    let done = process.time(command)?;
    let packets = loopback_packets()? - packets_before;
    let (client, server) =
        (Threads::of(process.id())?.since(&client_before), Threads::of(server)?.since(&server_before));
    Ok([client.wake_ups, packets, client.micros, server.micros].map(|total| total / done.count))
}

fn system_calls(process: &mut Process, command: &str) -> Result<f64, Failure> {
    // perf counts for as long as the shell runs, which waits for a line.
    let shell = ["--", "sh", "-c", "echo && read line"];
    let mut perf = Script::start(perf().args(["--pid", &process.id().to_string()]).args(shell))?;
    perf.receive()?;
    let done = process.time(command)?;
    perf.send("")?;
    loop {
        let line = perf.receive()?;
        if line.contains(SYSTEM_CALLS) {
            return Ok(number(line.split(',').next())? / done.count);
        }
    }
}

fn perf() -> Command {
    let mut perf = Command::new("perf");
    perf.args(["stat", "--field-separator", ",", "--log-fd", "1", "--event", SYSTEM_CALLS]);
    perf
}

#[derive(Clone, Copy, Default)]
struct Usage {
    micros: f64,
    /// Voluntary context switches: a thread went to sleep, and something had to wake it.
    wake_ups: f64,
}

/// The usage of each thread of a process so far. A thread that ends takes its usage with it.
struct Threads(BTreeMap<OsString, Usage>);

impl Threads {
    fn of(process: u32) -> Result<Self, Failure> {
        let mut threads = BTreeMap::new();
        for thread in fs::read_dir(format!("/proc/{process}/task"))? {
            let thread = thread?;
            let read = |file| fs::read_to_string(thread.path().join(file));
            // The thread may have ended since it was listed.
            let (Ok(times), Ok(status)) = (read("schedstat"), read("status")) else { continue };
            let micros = number(times.split(' ').next())? / 1e3;
            let wake_ups = number(status.lines().find_map(|it| it.strip_prefix("voluntary_ctxt_switches:")))?;
            threads.insert(thread.file_name(), Usage { micros, wake_ups });
        }
        Ok(Self(threads))
    }

    fn since(&self, earlier: &Self) -> Usage {
        let mut sum = Usage::default();
        for (thread, usage) in &self.0 {
            let before = earlier.0.get(thread).copied().unwrap_or_default();
            sum.micros += usage.micros - before.micros;
            sum.wake_ups += usage.wake_ups - before.wake_ups;
        }
        sum
    }
}

fn loopback_packets() -> Result<f64, Failure> {
    let interfaces = fs::read_to_string("/proc/net/dev")?;
    number(interfaces.split_once(" lo:").and_then(|(_, counters)| counters.split_whitespace().nth(1)))
}

fn number(text: Option<&str>) -> Result<f64, Failure> {
    text.and_then(|text| text.trim().parse().ok()).ok_or_else(|| failed("read a counter of the kernel"))
}
