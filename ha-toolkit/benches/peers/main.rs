//! The toolkit beside other libraries, or beside a release of itself. `../README.md` has the commands,
//! the parts and the method.
//!
//! Each library runs in a process of its own, also ours, and takes [commands](library) on its
//! input. The xtask builds those programs, and names their folder in `HA_BENCH_PEERS`. Each run beside
//! other libraries adds its figures to `results.jsonl` there.
#![expect(clippy::print_stdout, reason = "figures are printed")]
#![expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]

mod comparisons;
mod counts;
mod library;
#[expect(dead_code, reason = "it is a program of its own, and is only linted here")]
mod ours;
mod results;
mod rollout;
mod store;
mod takeover;
mod work;

use std::path::PathBuf;
use std::time::Duration;

use ha_conformance::figures::Failure;

use comparisons::Comparison;
use library::Library;
use store::Store;

/// The parts beside those of the [`comparisons`].
const FURTHER_PARTS: [&str; 6] = ["polls", "counts", "stop", "kill", "crash", "rollout"];
/// Our default. Every library gets it.
const TTL: Duration = Duration::from_secs(10);

fn main() -> Result<(), Failure> {
    let arguments = Vec::from_iter(std::env::args().skip(1).map(|word| word.to_lowercase()));
    let words = Vec::from_iter(arguments.iter().map(String::as_str).filter(|word| !word.starts_with('-')));
    let mut all_parts = Vec::from_iter(comparisons::ALL.iter().map(|it| it.part).chain(FURTHER_PARTS));
    all_parts.dedup();
    let names = Store::ALL.map(Store::name);
    if let Some(unknown) = words.iter().find(|word| !names.contains(word) && !all_parts.contains(word)) {
        let (stores, parts) = (names.join(", "), all_parts.join(", "));
        return Err(format!("unknown word `{unknown}`; the stores are {stores}, the parts {parts}").into());
    }
    if folder().is_err() {
        println!("no figures beside peers: `cargo xtask bench peers` builds and measures them");
        return Ok(());
    }
    let (stores, parts) = (chosen(&Store::ALL, Store::name, &words), chosen(&all_parts, |part| part, &words));
    let is_release = arguments.iter().any(|word| word == "--release");
    let possible = || comparisons::ALL.iter().filter(|it| !is_release || it.has_release());
    let chosen =
        Vec::from_iter(possible().filter(|it| stores.contains(&it.store) && parts.contains(&it.part)));
    let further = Vec::from_iter(FURTHER_PARTS.iter().filter(|part| !is_release && parts.contains(part)));
    if chosen.is_empty() && further.is_empty() {
        let rows = Vec::from_iter(possible().map(|it| format!("{} {}", it.store.name(), it.part))).join(", ");
        return Err(format!("these words select no comparison; there are {rows}").into());
    }
    let compare = if is_release { Comparison::with_release } else { Comparison::with_peers };
    chosen.into_iter().try_for_each(compare)?;
    further.into_iter().try_for_each(|part| measure(part, &stores))
}

fn measure(part: &str, stores: &[Store]) -> Result<(), Failure> {
    match part {
        "polls" if stores.contains(&Store::Redis) => counts::of_polls(&[Library::Ours, Library::BullMq]),
        "counts" => stores.iter().try_for_each(|store| counts::on(*store)),
        "stop" => stores.iter().try_for_each(|store| takeover::after_stop(*store)),
        "kill" => takeover::after_kill(stores),
        "crash" => takeover::after_crash(stores),
        "rollout" if stores.contains(&Store::ZooKeeper) => rollout::compare(),
        _ => Ok(()),
    }
}

fn folder() -> Result<PathBuf, Failure> {
    Ok(std::env::var_os("HA_BENCH_PEERS").ok_or("HA_BENCH_PEERS is not set")?.into())
}

/// Those of `all` that the `words` name, or all if they name none.
fn chosen<T: Copy>(all: &[T], name: impl Fn(T) -> &'static str, words: &[&str]) -> Vec<T> {
    let named: Vec<T> = all.iter().copied().filter(|it| words.contains(&name(*it))).collect();
    if named.is_empty() { all.to_vec() } else { named }
}
