//! One test platform with its console, and the steps that its nodes can run.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use axum::Router;
use futures_util::future::try_join_all;
use ha::Coordinator;
use ha::config::CoordinatorBuilder;
use ha::group::Profile;
use ha::inspect::{TaskInfo, TaskState};
use ha::job::Schedule;
use ha::runtime::{IoThread, Process, Processes};
use ha::work_set::{Failure, Item, OnDeadLetter};
use ha_console::{Console, Login};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::store::Store;

/// The name of the console's observer.
const CONSOLE: &str = "console";
/// Long enough that no session expires on its own, however busy the machine is.
const TTL: Duration = Duration::from_secs(40);

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Setup {
    store: Option<String>,
    /// Allows changes.
    token: Option<String>,
    payloads: bool,
    /// The nodes have crash detection, and share one host.
    crashes: bool,
    /// The path at which a service mounts the console.
    below: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Step {
    /// The node starts a task, connecting first if necessary.
    Begin {
        node: String,
        name: String,
        task: Task,
    },
    /// The node acquires these locks, and responds once it holds them all.
    Hold {
        node: String,
        names: Vec<String>,
    },
    /// The node gracefully stops its tasks with this name.
    Stop {
        node: String,
        name: String,
    },
    /// The node adds items, each given as a `payload`, a delay in seconds and headers.
    Add {
        node: String,
        name: String,
        items: BTreeMap<String, (Value, u64, BTreeMap<String, String>)>,
        /// The key shared by all these items.
        key: Option<String>,
        /// The limit of that key.
        limit: Option<u32>,
    },
    /// The session of the node ends, and the node releases nothing.
    Kill {
        node: String,
    },
    /// `reporter` reports the node as crashed, which ends its session.
    Crash {
        node: String,
        reporter: String,
    },
    /// The node shuts down.
    Leave {
        node: String,
    },
    /// The console can no longer reach the store.
    Cut,
    Heal,
}

#[derive(Debug, Deserialize)]
#[serde(tag = "is", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Task {
    Lead {
        priority: Option<i32>,
        note: Option<String>,
    },
    Lock {
        note: Option<String>,
    },
    Permit {
        of: u32,
    },
    Slot {
        of: u32,
    },
    Member {
        labels: BTreeMap<String, String>,
    },
    Own {
        of: u32,
    },
    /// Adds these named partitions, and runs the first.
    Name {
        list: Vec<String>,
    },
    /// Dead-letters a `fail` item on its first attempt, and never finishes a `hang` item.
    Work {
        millis: u64,
    },
    Job {
        seconds: u64,
        failure: Option<String>,
    },
    /// Reports that the task is failing.
    Fail {
        reason: String,
    },
}

pub(crate) struct Scene {
    pub(crate) url: String,
    observer: Coordinator,
    server: JoinSet<std::io::Result<()>>,
    nodes: BTreeMap<String, Node>,
    /// All nodes share it, so that two hundred of them are cheap.
    thread: IoThread,
    store: Store,
    detects_crashes: bool,
}

struct Node {
    coordinator: Coordinator,
    tasks: BTreeMap<String, JoinSet<Result<(), ha::Error>>>,
}

impl Scene {
    pub(crate) async fn start(setup: Setup) -> anyhow::Result<Self> {
        let backend = setup.store.unwrap_or_else(|| "memory".into());
        let store = tokio::task::spawn_blocking(move || Store::start(&backend)).await??;
        let observer = builder(&store, CONSOLE)?.observer().connect().await?;
        let mut console = Console::new(observer.clone()).public();
        if let Some(token) = &setup.token {
            console = console.allow_changes(Login::new(token)?);
        }
        if setup.payloads {
            console = console.show_payloads();
        }
        let routes = match &setup.below {
            Some(path) => Router::new().nest_service(path, console.into_router()),
            None => console.into_router(),
        };
        let (listener, mut server) = (TcpListener::bind("127.0.0.1:0").await?, JoinSet::new());
        let url = format!("http://{}{}", listener.local_addr()?, setup.below.as_deref().unwrap_or("/"));
        server.spawn(axum::serve(listener, routes).into_future());
        let (nodes, thread) = (BTreeMap::new(), IoThread::start()?);
        Ok(Self { url, observer, server, nodes, thread, store, detects_crashes: setup.crashes })
    }

    pub(crate) fn store_url(&self) -> Option<&str> {
        let Store::Shared { url, .. } = &self.store else { return None };
        Some(url)
    }

    pub(crate) async fn play(&mut self, step: Step) -> anyhow::Result<Value> {
        match step {
            Step::Begin { node, name, task } => {
                let node = self.node(&node).await?;
                let work = Box::pin(task.run(node.coordinator.clone(), name.clone()));
                node.tasks.entry(name).or_default().spawn(work);
            }
            Step::Hold { node, names } => self.node(&node).await?.hold(names).await?,
            Step::Stop { node, name } => drop(self.node(&node).await?.tasks.remove(&name)),
            Step::Add { node, name, items, key, limit } => {
                let items = items.into_iter().map(|(id, (payload, seconds, headers))| {
                    let item = key.iter().fold(Item::new(id, payload).headers(headers), Item::key);
                    if seconds > 0 { item.after(Duration::from_secs(seconds)) } else { item }
                });
                let items: Vec<_> = items.collect();
                let work = self.node(&node).await?.coordinator.work_set(&name)?;
                if let Some(key) = &key {
                    work.enable_keys(OnDeadLetter::Block).await?;
                    work.set_key_limit(key, limit).await?;
                }
                work.add_all(items).await?;
            }
            Step::Kill { node } => {
                let faults = self.store.faults()?;
                faults.cut(&node);
                faults.expire(&node);
                self.nodes.remove(&node).context("no such node")?.leave().await;
                faults.heal(&node);
            }
            Step::Crash { node, reporter } => {
                let (reporter, faults) =
                    (self.node(&reporter).await?.coordinator.clone(), self.store.faults()?);
                faults.cut(&node);
                anyhow::ensure!(
                    reporter.report_crashes(|it| it.node == node).await?.len() == 1,
                    "not reported"
                );
                self.nodes.remove(&node).context("no such node")?.leave().await;
            }
            Step::Leave { node } => self.nodes.remove(&node).context("no such node")?.leave().await,
            Step::Cut => self.store.faults()?.cut(CONSOLE),
            Step::Heal => self.store.faults()?.heal(CONSOLE),
        }
        let Store::Memory(memory) = &self.store else { return Ok(Value::Null) };
        Ok(json!({ "reads": memory.stats().lists, "sessions": memory.stats().sessions_opened }))
    }

    pub(crate) async fn end(mut self) {
        self.server.abort_all();
        drop(self.observer.shutdown(Duration::ZERO).await);
        self.thread.stop();
    }

    async fn node(&mut self, name: &str) -> anyhow::Result<&mut Node> {
        if !self.nodes.contains_key(name) {
            let runtime = Arc::new(self.thread.runtime());
            let mut builder = builder(&self.store, name)?.runtime(runtime);
            if self.detects_crashes {
                builder = builder.crash_detection().processes(Arc::new(Pid(self.nodes.len().try_into()?)));
            }
            let coordinator = builder.connect().await?;
            self.nodes.insert(name.to_owned(), Node { coordinator, tasks: BTreeMap::new() });
        }
        self.nodes.get_mut(name).context("no such node")
    }
}

fn builder(store: &Store, node: &str) -> anyhow::Result<CoordinatorBuilder> {
    Ok(Coordinator::builder(store.backend()?).namespace("shop").node(node).ttl(TTL))
}

/// The process of a node on a simulated host.
#[derive(Debug)]
struct Pid(u32);

impl Processes for Pid {
    fn process(&self) -> Process {
        Process::unknown().in_boot("boot", "pids").with_pid(self.0, 0)
    }

    fn is_gone(&self, _: &Process) -> bool {
        false
    }
}

impl Node {
    async fn hold(&mut self, names: Vec<String>) -> anyhow::Result<()> {
        let mutexes = names.iter().map(|name| self.coordinator.mutex(name));
        let mutexes = mutexes.collect::<Result<Vec<_>, _>>()?;
        let acquisitions: Vec<_> = mutexes.iter().map(ha::lock::Mutex::acquire).collect();
        for (name, guard) in names.into_iter().zip(try_join_all(acquisitions).await?) {
            self.tasks.entry(name).or_default().spawn(keep(guard));
        }
        Ok(())
    }

    async fn leave(self) {
        drop(self.tasks);
        drop(self.coordinator.shutdown(Duration::from_millis(200)).await);
    }
}

impl Task {
    async fn run(self, node: Coordinator, name: String) -> Result<(), ha::Error> {
        match self {
            Self::Lead { priority, note } => {
                let election = node.election(&name)?.priority(priority.unwrap_or(0));
                let election = election.preempt(priority.is_some());
                let election = if let Some(note) = note { election.note(&note)? } else { election };
                election.run(|_| pending::<()>()).await
            }
            Self::Lock { note } => {
                let mutex = node.mutex(&name)?;
                let mutex = if let Some(note) = note { mutex.note(&note)? } else { mutex };
                keep(mutex.acquire().await?).await
            }
            Self::Permit { of } => keep(node.semaphore(&name, of)?.acquire().await?).await,
            Self::Slot { of } => keep(node.slots(&name, of)?.acquire().await?).await,
            Self::Member { labels } => {
                let profile = labels.into_iter().fold(Profile::new(), |it, (key, text)| it.label(key, text));
                keep(node.group(&name)?.join(profile).await?).await
            }
            Self::Own { of } => node.partitions(&name, of)?.run(|_, _| pending::<()>()).await,
            Self::Name { list } => {
                let set = node.named_partitions(&name)?.profile(Profile::new().can_run(list.first()));
                set.names().add(list).await?;
                set.run(|_, _| pending::<()>()).await
            }
            Self::Work { millis } => {
                let work_set = node.work_set::<Value>(&name)?;
                work_set
                    .run_with(2, (), |(), attempt| work(attempt.item().clone(), attempt.number(), millis))
                    .await
            }
            Self::Job { seconds, failure } => {
                let job = node.job(&name, Schedule::every(Duration::from_secs(seconds))?)?;
                job.run_with((), |(), _| {
                    std::future::ready(failure.as_ref().map_or(Ok(()), |it| Err(it.as_str().into())))
                })
                .await
            }
            Self::Fail { reason } => {
                let task = TaskInfo::new(&name, TaskState::Failing).because(&reason);
                node.report_tasks(futures_util::stream::iter([vec![task]])).await
            }
        }
    }
}

async fn keep(_held: impl Send) -> Result<(), ha::Error> {
    pending().await
}

async fn work(payload: Value, attempt: u32, millis: u64) -> Result<Value, Failure> {
    tokio::time::sleep(Duration::from_millis(millis)).await;
    match payload["fail"].as_str() {
        Some(reason) if attempt == 1 => Err(Failure::permanent(reason)),
        _ if payload["hang"] == true => pending().await,
        _ => Ok(payload),
    }
}
