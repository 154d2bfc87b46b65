//! The libraries under measurement, and the commands that their processes take.
//!
//! A process gets the address of the server and the ttl in seconds as arguments. It answers each
//! line of its input with one line, and ends with its input. It knows only the commands of the
//! parts that it runs in.
//!
//! | command | the process | answer |
//! |---|---|---|
//! | `connect` | opens a client with a session | `ok` |
//! | `locks COUNT MILLIS` | takes and releases `COUNT` locks in a loop each, on that client | pairs, seconds |
//! | `contend COUNT MILLIS` | lets `COUNT` further clients take and release one lock in a loop | changes of the holder, seconds |
//! | `acquire NAME` | waits for a lock, and then keeps it alive | `ok` |
//! | `stop` | releases what it holds, and closes its clients | `ok` |
//! | `fill QUEUE ITEMS [KEYS]` | adds items, which share this many keys in turn | `ok` |
//! | `drain QUEUE ITEMS CONCURRENCY` | runs a worker with empty handlers until all are completed | items, seconds |
//! | `poll QUEUE POLLS CONCURRENCY` | polls this many times, with a delay of 50 ms | polls, seconds |
//! | `completed QUEUE` | asks the server | the number of completed items |
//! | `work QUEUE CONCURRENCY` | runs such a worker until it has been idle for half a second | items, and the seconds since 1970 of the first and the last |
//! | `left QUEUE` | asks the server | the number of items that are not completed |
//! | `wake QUEUE ITEMS` | adds each item to an idle worker, from another client | the seconds until each handler began |

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::Script;

use crate::folder;
use crate::store::{Endpoint, Store};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Library {
    /// On a SQL database its runner prefetches, as graphile-worker does.
    Ours,
    /// Ours without prefetching, keys and crash detection.
    OursPlain,
    /// Ours with `stream` and a task for each item, instead of a runner.
    OursStream,
    /// Ours in Python, with asyncio.
    Hatk,
    HatkThreads,
    /// Our driver for tooz.
    HatkTooz,
    /// One of ours, built from an earlier release.
    Released(&'static Self),
    Go,
    Curator,
    RedisPy,
    Tooz,
    Rslock,
    BullMq,
    Apalis,
    Graphile,
    KubeLeaderElection,
}

impl Library {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Ours => "ours",
            Self::OursPlain => "plain",
            Self::OursStream => "stream",
            Self::HatkTooz => "hatk-tooz",
            Self::Released(_) => "release",
            Self::Hatk => "hatk",
            Self::HatkThreads => "threads",
            Self::Graphile => "graphile",
            Self::Go => "go",
            Self::Curator => "curator",
            Self::RedisPy => "redis-py",
            Self::Tooz => "tooz",
            Self::Rslock => "rslock",
            Self::BullMq => "bullmq",
            Self::Apalis => "apalis",
            Self::KubeLeaderElection => "kube-leader-election",
        }
    }

    pub(crate) fn is_python(self) -> bool {
        match self {
            Self::Released(ours) => ours.is_python(),
            _ => matches!(self, Self::Hatk | Self::HatkThreads | Self::HatkTooz | Self::RedisPy | Self::Tooz),
        }
    }

    /// The script that the xtask has written to start it.
    fn launcher(self) -> Result<PathBuf, Failure> {
        Ok(match self {
            Self::Released(ours) => folder()?.join("bin/release").join(ours.name()),
            _ => folder()?.join("bin").join(self.name()),
        })
    }

    /// The address of a server, as this library writes it.
    fn address(self, endpoint: Endpoint<'_>) -> String {
        let Endpoint { store, address, kubeconfig, .. } = endpoint;
        match (self, store) {
            // The release does not check durability, and refuses the option.
            (Self::Released(ours), _) => ours.address(endpoint).replace("&durability=none", ""),
            (Self::Ours | Self::OursPlain | Self::OursStream | Self::Hatk | Self::HatkThreads, _) => {
                endpoint.url()
            }
            (Self::HatkTooz, _) => format!("ha+{}", endpoint.url()),
            (_, Store::Kubernetes) => kubeconfig.display().to_string(),
            (Self::Tooz, Store::Etcd) => format!("etcd3+http://{address}?api_version=v3"),
            (Self::Tooz, Store::ZooKeeper) => format!("zookeeper://{address}"),
            (_, Store::Redis) => format!("redis://{address}"),
            (_, Store::Postgres) => endpoint.url(),
            _ => address.to_string(),
        }
    }
}

/// How much a process has done in one round.
pub(crate) struct Done {
    pub(crate) count: f64,
    pub(crate) seconds: f64,
}

/// The process of one library. It gets `SIGKILL` when this is dropped.
pub(crate) struct Process {
    pub(crate) library: Library,
    script: Script,
    /// The last command, for messages.
    command: String,
}

impl Process {
    /// Starts the process, and waits until it has connected.
    pub(crate) fn start(library: Library, endpoint: Endpoint<'_>, ttl: Duration) -> Result<Self, Failure> {
        Self::start_under(&["env"], library, endpoint, ttl)
    }

    /// Like [`start`](Self::start), as the arguments of the program in `words`.
    pub(crate) fn start_under(
        words: &[&str],
        library: Library,
        endpoint: Endpoint<'_>,
        ttl: Duration,
    ) -> Result<Self, Failure> {
        let mut program = Command::new(words[0]);
        program.args(&words[1..]).arg(library.launcher()?);
        program.args([library.address(endpoint), ttl.as_secs().to_string()]);
        let script = endpoint.clients.start(|| Script::start(&mut program))?;
        let mut process = Self { library, script, command: String::new() };
        process.order("connect")?;
        Ok(process)
    }

    pub(crate) fn id(&self) -> u32 {
        self.script.process_id()
    }

    /// Sends a command, and does not wait for its answer.
    pub(crate) fn send(&mut self, command: &str) -> Result<(), Failure> {
        command.clone_into(&mut self.command);
        self.script.send(command).map_err(|failure| self.failure(&failure.to_string()))
    }

    /// Waits for the answer `ok`.
    pub(crate) fn wait(&mut self) -> Result<(), Failure> {
        let answer = self.answer()?;
        if answer == "ok" { Ok(()) } else { Err(self.failure(&format!("it answered {answer:?}"))) }
    }

    /// Runs a command whose answer is `ok`.
    pub(crate) fn order(&mut self, command: &str) -> Result<(), Failure> {
        self.send(command)?;
        self.wait()
    }

    /// Runs a command whose answer is `N` numbers.
    pub(crate) fn ask<const N: usize>(&mut self, command: &str) -> Result<[f64; N], Failure> {
        self.send(command)?;
        self.numbers()?.try_into().map_err(|numbers| self.failure(&format!("it answered {numbers:?}")))
    }

    /// Waits for an answer that consists of numbers.
    pub(crate) fn numbers(&mut self) -> Result<Vec<f64>, Failure> {
        let answer = self.answer()?;
        let numbers: Option<Vec<f64>> = answer.split(' ').map(|word| word.parse().ok()).collect();
        numbers.ok_or_else(|| self.failure(&format!("it answered {answer:?}")))
    }

    /// Runs a command that the process times.
    pub(crate) fn time(&mut self, command: &str) -> Result<Done, Failure> {
        let [count, seconds] = self.ask(command)?;
        if count > 0.0 { Ok(Done { count, seconds }) } else { Err(self.failure("it did nothing")) }
    }

    fn answer(&mut self) -> Result<String, Failure> {
        self.script.receive().map_err(|failure| self.failure(&failure.to_string()))
    }

    fn failure(&self, why: &str) -> Failure {
        format!("`{}` failed in {}: {why}", self.command, self.library.name()).into()
    }
}
