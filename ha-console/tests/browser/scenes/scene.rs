//! One test platform with its console, and the steps that its nodes can run.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use axum::Router;
use axum::routing::get;
use futures_util::future::try_join_all;
use ha::Coordinator;
use ha::config::CoordinatorBuilder;
use ha::memory::MemoryBackend;
use ha::runtime::{IoThread, Process, Processes, Runtime};
use ha::spi::{Backend, Collection, Name, Naming, Session, SessionRequest, Txn};
use ha::work_set::{Item, OnDeadLetter};
use ha_conformance::servers::Proxy;
use ha_console::{Console, Login};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::clock::Skewed;
use crate::store::{Intervention, Store};
use crate::task::{Task, keep};

const NAMESPACE: &str = "shop";
/// The name of the console's observer.
const CONSOLE: &str = "console";
/// Long enough that no session expires on its own, however busy the machine is.
const TTL: Duration = Duration::from_secs(40);
/// A leader notices the loss of a store at its first late renewal. A term outlasts an expiry there.
const SECOND_TTL: Duration = Duration::from_secs(6);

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
    /// The elections also use a second store, in memory.
    two_stores: bool,
    /// Replaces [`TTL`], in seconds.
    ttl: Option<u64>,
    /// What happens to the server before its first use.
    first: Option<Intervention>,
}

#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Step {
    /// The node connects with a wall clock that is ahead by this many seconds, or through a proxy.
    Connect {
        node: String,
        #[serde(default)]
        clock: i64,
        #[serde(default)]
        proxy: bool,
    },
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
    /// The node, or else the console, can no longer reach the store.
    Cut {
        node: Option<String>,
    },
    Heal {
        node: Option<String>,
    },
    /// The session of the node ends, while its process continues.
    Expire {
        node: String,
    },
    /// The node can no longer reach the second store.
    CutSecond {
        node: String,
    },
    /// The node sets the number of permits of a semaphore.
    SetPermits {
        node: String,
        name: String,
        permits: u32,
    },
    PauseSemaphore {
        node: String,
        name: String,
    },
    /// The node removes these items.
    Remove {
        node: String,
        name: String,
        ids: Vec<String>,
    },
    /// A session that is no node writes an entry, as a foreign or an old program would.
    Put {
        collection: Vec<String>,
        name: String,
        value: String,
    },
    Server {
        gets: Intervention,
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
    second_store: Option<MemoryBackend>,
    /// The owners of the entries of [`Step::Put`].
    sessions: Vec<Arc<dyn Session>>,
    ttl: Duration,
    detects_crashes: bool,
}

struct Node {
    coordinator: Coordinator,
    second: Option<Coordinator>,
    proxy: Option<Proxy>,
    tasks: BTreeMap<String, JoinSet<Result<(), ha::Error>>>,
}

impl Scene {
    pub(crate) async fn start(setup: Setup) -> anyhow::Result<Self> {
        let backend = setup.store.unwrap_or_else(|| "memory".into());
        let mut store = tokio::task::spawn_blocking(move || Store::start(&backend)).await??;
        if let Some(intervention) = setup.first {
            tokio::task::block_in_place(|| store.intervene(intervention))?;
        }
        let ttl = setup.ttl.map_or(TTL, Duration::from_secs);
        let observer = builder(store.backend()?, CONSOLE, ttl).observer().connect().await?;
        let mut console = Console::new(observer.clone()).public();
        if let Some(token) = &setup.token {
            console = console.allow_changes(Login::new(token)?);
        }
        if setup.payloads {
            console = console.show_payloads();
        }
        let routes = match &setup.below {
            Some(path) => Router::new()
                .route("/", get(async || "the service"))
                .nest_service(path, console.into_router()),
            None => console.into_router(),
        };
        let (listener, mut server) = (TcpListener::bind("127.0.0.1:0").await?, JoinSet::new());
        let url = format!("http://{}{}", listener.local_addr()?, setup.below.as_deref().unwrap_or("/"));
        server.spawn(axum::serve(listener, routes).into_future());
        Ok(Self {
            url,
            observer,
            server,
            nodes: BTreeMap::new(),
            thread: IoThread::start()?,
            store,
            second_store: setup.two_stores.then(MemoryBackend::new),
            sessions: Vec::new(),
            ttl,
            detects_crashes: setup.crashes,
        })
    }

    pub(crate) fn store_url(&self) -> Option<&str> {
        let Store::Shared { url, .. } = &self.store else { return None };
        Some(url)
    }

    pub(crate) async fn play(&mut self, step: Step) -> anyhow::Result<Value> {
        match step {
            Step::Connect { node, clock, proxy } => Box::pin(self.connect(&node, clock, proxy)).await?,
            Step::Begin { node, name, task } => {
                let node = self.node(&node).await?;
                let work = Box::pin(task.run(node.coordinator.clone(), node.second.clone(), name.clone()));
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
            Step::Kill { node } => self.kill(&node).await?,
            Step::Crash { node, reporter } => self.crash(&node, &reporter).await?,
            Step::Leave { node } => self.nodes.remove(&node).context("no such node")?.leave().await,
            Step::Cut { node } => self.cut(node.as_deref().unwrap_or(CONSOLE))?,
            Step::Heal { node } => self.store.faults()?.heal(node.as_deref().unwrap_or(CONSOLE)),
            Step::Expire { node } => self.store.faults()?.expire(&node),
            Step::CutSecond { node } => self.second_store.as_ref().context("one store")?.faults().cut(&node),
            Step::SetPermits { node, name, permits } => {
                self.node(&node).await?.coordinator.steer().set_permits(&name, permits).await?;
            }
            Step::PauseSemaphore { node, name } => {
                self.node(&node).await?.coordinator.steer().pause_semaphore(&name).await?;
            }
            Step::Remove { node, name, ids } => {
                let work = self.node(&node).await?.coordinator.work_set::<Value>(&name)?;
                work.remove(ids.iter().map(String::as_str)).await?;
            }
            Step::Put { collection, name, value } => self.put(&collection, &name, value).await?,
            Step::Server { gets } => tokio::task::block_in_place(|| self.store.intervene(gets))?,
        }
        let Store::Memory(memory) = &self.store else { return Ok(Value::Null) };
        Ok(json!({ "reads": memory.stats().lists, "sessions": memory.stats().sessions_opened }))
    }

    pub(crate) async fn end(mut self) {
        self.server.abort_all();
        drop(self.observer.shutdown(Duration::ZERO).await);
        self.thread.stop();
    }

    async fn kill(&mut self, node: &str) -> anyhow::Result<()> {
        let faults = self.store.faults()?;
        faults.cut(node);
        faults.expire(node);
        self.nodes.remove(node).context("no such node")?.leave().await;
        faults.heal(node);
        Ok(())
    }

    async fn crash(&mut self, node: &str, reporter: &str) -> anyhow::Result<()> {
        let reporter = self.node(reporter).await?.coordinator.clone();
        self.store.faults()?.cut(node);
        anyhow::ensure!(reporter.report_crashes(|it| it.node == node).await?.len() == 1, "not reported");
        self.nodes.remove(node).context("no such node")?.leave().await;
        Ok(())
    }

    fn cut(&self, node: &str) -> anyhow::Result<()> {
        match self.nodes.get(node).and_then(|node| node.proxy.as_ref()) {
            Some(proxy) => proxy.cut(),
            None => self.store.faults()?.cut(node),
        }
        Ok(())
    }

    async fn put(&mut self, collection: &[String], name: &str, value: String) -> anyhow::Result<()> {
        let segments: Vec<&str> = collection.iter().map(String::as_str).collect();
        let key = Collection::parse(&segments)?.key(Name::parse(name)?);
        let runtime = Arc::new(self.thread.runtime());
        let request = SessionRequest::observer(Name::parse(NAMESPACE)?, Name::parse("foreign")?, runtime);
        let session = self.store.backend()?.open_session(request.with_ttl(self.ttl)).await?;
        let outcome = session.commit(Txn::new().create_owned(key, value, Naming::Unique)).await?;
        anyhow::ensure!(outcome.is_committed(), "the entry exists");
        self.sessions.push(session);
        Ok(())
    }

    async fn node(&mut self, name: &str) -> anyhow::Result<&mut Node> {
        if !self.nodes.contains_key(name) {
            Box::pin(self.connect(name, 0, false)).await?;
        }
        self.nodes.get_mut(name).context("no such node")
    }

    async fn connect(&mut self, name: &str, seconds_ahead: i64, has_proxy: bool) -> anyhow::Result<()> {
        let runtime: Arc<dyn Runtime> =
            Arc::new(Skewed { real: Arc::new(self.thread.runtime()), seconds_ahead });
        let (backend, proxy) = has_proxy.then(|| self.store.behind_proxy()).transpose()?.unzip();
        let backend = backend.map_or_else(|| self.store.backend(), Ok)?;
        let mut first = builder(backend, name, self.ttl).runtime(Arc::clone(&runtime));
        if self.detects_crashes {
            first = first.crash_detection().processes(Arc::new(Pid(self.nodes.len().try_into()?)));
        }
        let coordinator = first.connect().await?;
        let second = match self.second_store.clone() {
            Some(store) => Some(builder(Arc::new(store), name, SECOND_TTL).runtime(runtime).connect().await?),
            None => None,
        };
        self.nodes.insert(name.to_owned(), Node { coordinator, second, proxy, tasks: BTreeMap::new() });
        Ok(())
    }
}

fn builder(backend: Arc<dyn Backend>, node: &str, ttl: Duration) -> CoordinatorBuilder {
    Coordinator::builder(backend).namespace(NAMESPACE).node(node).ttl(ttl)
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
        if let Some(second) = self.second {
            drop(second.shutdown(Duration::from_millis(200)).await);
        }
        drop(self.coordinator.shutdown(Duration::from_millis(200)).await);
    }
}
