//! What a large fleet costs: `cargo xtask bench fleet [BACKEND ..] [PART ..]`.
//!
//! The parts `joins`, `items`, `names` and `permits` have a file each, and `recovery.rs` has `partitions` and
//! `recipes`. The part `idle` measures what idle nodes cost one worker, the store and themselves.
//! The long parts [`restarts`] and [`trackers`] run only if they are named.
//!
//! A third of the idle nodes observe an election, a third are members of a group, and a third wait
//! for a lock. The worker takes another lock, in turn on their store and on an empty one. So a ratio
//! shows what the fleet adds to each commit, and not what else the machine does.
#![expect(clippy::print_stdout, reason = "figures are printed")]

mod idle;
mod items;
mod joins;
mod names;
mod permits;
mod recovery;
mod restarts;
mod stores;
mod tracker;
mod trackers;
mod usage;

use std::time::{Duration, Instant};

use ha::Coordinator;
use ha::lock::Mutex;
use ha_conformance::figures::Failure;
use rustix::process::{Resource, Rlimit, getrlimit, setpriority_process, setrlimit};

use idle::Fleet;
use stores::Store;

const BACKENDS: [&str; 7] = ["local", "etcd", "etcd-3.5", "zk", "redis", "postgres", "mysql"];
/// The stores on which a node has several connections, each with a process or a thread of the server.
const DATABASES: [&str; 2] = ["postgres", "mysql"];
const PARTS: [&str; 9] =
    ["idle", "joins", "items", "names", "permits", "partitions", "recipes", "restarts", "trackers"];
const SIZES: [usize; 4] = [1, 50, 200, 1_000];
/// On a file each node is a process.
const SIZES_ON_A_FILE: [usize; 3] = [1, 50, 100];

const ROUNDS: usize = 15;
const PAIRS: usize = 50;
/// A server in Java is compiled while it works.
const WARM_UP_PAIRS: usize = 3_000;
/// One period of renewals at the default ttl.
const QUIET: Duration = Duration::from_millis(3_270);
/// Nodes that joined together renew together, and on etcd they probe their watches every 5 s. So a
/// single period shows only a part of their load.
const COMPARED: Duration = QUIET.saturating_mul(5);

fn main() -> Result<(), Failure> {
    let most = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: most, maximum: most })?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    if let Some(stay) = idle::as_child() {
        return runtime.block_on(stay);
    }
    let named: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    if named.first().is_some_and(|word| word == tracker::ROLE) {
        return tracker::serve(&named[1..]);
    }
    check_words(&named)?;
    // Real nodes have machines of their own. Here their threads, which inherit this priority, leave
    // the processors to the server.
    let mut fleet = tokio::runtime::Builder::new_multi_thread();
    let fleet = fleet.on_thread_start(|| setpriority_process(None, 19).unwrap_or(())).enable_all().build()?;
    for backend in chosen(&BACKENDS, &named) {
        let shared = match Store::start(backend, false) {
            Ok(store) => store,
            Err(missing) => {
                println!("no figures of {backend}: {missing}");
                continue;
            }
        };
        let (mut parts, has_server) = (chosen(&PARTS, &named), shared.address().is_some());
        // The other parts need more connections than a database has.
        parts.retain(|part| {
            !DATABASES.contains(&backend) || ["names", "permits", "partitions", "recipes"].contains(part)
        });
        if parts.contains(&"idle") {
            runtime.block_on(measure(backend, &Store::start(backend, false)?, &shared))?;
        }
        drop(shared);
        if has_server && parts.contains(&"joins") {
            runtime.block_on(joins::measure(backend, fleet.handle()))?;
        }
        if has_server && parts.contains(&"items") {
            runtime.block_on(items::measure(backend))?;
        }
        if has_server && parts.contains(&"names") {
            runtime.block_on(names::measure(backend))?;
        }
        if has_server && parts.contains(&"permits") {
            runtime.block_on(permits::measure(backend))?;
        }
        if has_server && parts.contains(&"partitions") {
            runtime.block_on(recovery::partitions(backend, fleet.handle()))?;
        }
        if has_server && parts.contains(&"recipes") {
            runtime.block_on(recovery::recipes(backend, fleet.handle()))?;
        }
        if named.iter().any(|word| word == "restarts") {
            runtime.block_on(restarts::measure(backend))?;
        }
        if named.iter().any(|word| word == "trackers") {
            runtime.block_on(trackers::soak(backend))?;
        }
    }
    Ok(())
}

fn check_words(named: &[String]) -> Result<(), Failure> {
    let is_known = |name: &&String| BACKENDS.contains(&name.as_str()) || PARTS.contains(&name.as_str());
    if let Some(unknown) = named.iter().find(|name| !is_known(name)) {
        let (backends, parts) = (BACKENDS.join(", "), PARTS.join(", "));
        return Err(
            format!("unknown word {unknown:?}; the backends are {backends}, the parts {parts}").into()
        );
    }
    Ok(())
}

/// Those of `all` that are named, or all if none is.
fn chosen(all: &[&'static str], named: &[String]) -> Vec<&'static str> {
    let some: Vec<_> = all.iter().copied().filter(|word| named.iter().any(|name| name == word)).collect();
    if some.is_empty() { all.to_vec() } else { some }
}

async fn measure(backend: &str, empty: &Store, shared: &Store) -> Result<(), Failure> {
    let workers = [worker(empty).await?, worker(shared).await?];
    let (alone, beside) = (workers[0].mutex("work")?, workers[1].mutex("work")?);
    let _held = workers[1].mutex(idle::LOCK)?.acquire().await?;
    pairs(&alone, WARM_UP_PAIRS).await?;
    pairs(&beside, WARM_UP_PAIRS).await?;
    let (sizes, is_file) =
        if shared.address().is_some() { (&SIZES[..], false) } else { (&SIZES_ON_A_FILE[..], true) };
    let (mut fleet, mut figures) = (Fleet::default(), Vec::new());
    println!(
        "\n{backend}: nodes  pairs/s  to alone  median µs  99 % µs  server %  node %  KiB/node  join ms/node"
    );
    for size in sizes.iter().copied() {
        let (began, added) = (now(), size - fleet.size());
        fleet.grow(&shared.url(), size, is_file)?;
        let join = began.elapsed().as_secs_f64() * 1e3 / added as f64;

        let server: Vec<u32> = shared.process_id().into_iter().collect();
        let before = (usage::seconds(&server)?, usage::seconds(&fleet.processes())?);
        tokio::time::sleep(QUIET).await;
        let percent = |seconds: f64| seconds / QUIET.as_secs_f64() * 100.0;
        let server = percent(usage::seconds(&server)? - before.0);
        let node = percent(usage::seconds(&fleet.processes())? - before.1) / size as f64;
        let memory = usage::own_kib(&fleet.processes())? / size as f64;

        let (ratio, mut times) = compare(&alone, &beside).await?;
        let rate = times.len() as f64 / times.iter().sum::<f64>();
        let [median, slow] = [50, 99].map(|percent| percentile(&mut times, percent) * 1e6);
        println!(
            "{size:>width$} {rate:>8.0} {ratio:>9.2} {median:>10.0} {slow:>8.0} {server:>9.1} {node:>7.3} {memory:>9.0} {join:>13.1}",
            width = backend.len() + 7,
        );
        figures.push(format!(
            "figure {backend}_mutex_beside_{size}_idle_to_alone {ratio:.3} ratio target >= 0.8"
        ));
    }
    println!("{}", figures.join("\n"));
    Ok(())
}

async fn worker(store: &Store) -> Result<Coordinator, Failure> {
    Ok(ha::builder().node("worker").connect(&store.url()).await?)
}

/// The rate beside the fleet in relation to that alone, and the time of each pair beside it.
async fn compare(alone: &Mutex, beside: &Mutex) -> Result<(f64, Vec<f64>), Failure> {
    let (mut ratios, mut all) = (Vec::new(), Vec::new());
    let began = now();
    while ratios.len() < ROUNDS || began.elapsed() < COMPARED {
        let (without, with) = (pairs(alone, PAIRS).await?, pairs(beside, PAIRS).await?);
        ratios.push(without.iter().sum::<f64>() / with.iter().sum::<f64>());
        all.extend(with);
    }
    Ok((percentile(&mut ratios, 50), all))
}

/// The seconds that each acquire and release has taken.
async fn pairs(mutex: &Mutex, count: usize) -> Result<Vec<f64>, Failure> {
    let mut times = Vec::with_capacity(count);
    for _ in 0..count {
        let began = now();
        mutex.acquire().await?.release().await?;
        times.push(began.elapsed().as_secs_f64());
    }
    Ok(times)
}

fn percentile(values: &mut [f64], percent: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    values[(values.len() * percent).div_ceil(100) - 1]
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
fn now() -> Instant {
    Instant::now()
}
