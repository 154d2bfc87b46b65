//! The suite on Redis: the same servers for all cases, and for each node of each case ways of its own to them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::process::ExitCode;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Direction, Proxy};
use ha_conformance::{CommitFault, Fault, FaultKind, Faults, Harness, Missing, Store};
use ha_core::Error;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{
    Backend, Capabilities, Key, Name, Outcome, Page, Session, SessionId, SessionRequest, Txn,
};

use super::forget;
use super::gateway::{Fate, Kind};
use super::servers::{Deployment, Servers, Ways, connect};

/// How long a commit of a node that always yields takes before its effect, so that polls fall before it as well as after it.
const YIELD: Duration = Duration::from_millis(2);

/// Nobody dies here; whoever is late on a busy machine is not to be replaced for it.
const DOWN_AFTER: Duration = Duration::from_secs(15);

/// What needs linearizable reads, or watches of touches: here they tell what was written.
const IGNORED: usize = 4;

/// What the suite runs on, and the program of the servers.
const SITES: [(&str, &str, Deployment); 4] = [
    ("redis, one server", "redis-server", Deployment::One),
    ("redis, sentinels", "redis-server", Deployment::Sentinels),
    ("redis, cluster", "redis-server", Deployment::Cluster),
    ("valkey, one server", "valkey-server", Deployment::One),
];

/// Judges the backend on the site of this name.
pub(crate) fn run(name: &str) -> ExitCode {
    let (name, program, deployment) = SITES.into_iter().find(|(site, ..)| *site == name).unwrap();
    let servers: &'static OnceLock<_> = Box::leak(Box::default());
    let code = ha_conformance::run(RedisHarness { name, program, deployment, servers }, IGNORED);
    // What is never dropped is ended by the watchdog; the logs stay if somebody has a reason to look at them.
    if let Some(Ok(servers)) = servers.get().filter(|_| code != ExitCode::SUCCESS) {
        let folder = match &**servers {
            Servers::Watched(redis) => redis.folder(),
            Servers::Cluster(cluster) => cluster.folder(),
        };
        folder.keep();
        eprintln!("the logs of the servers are in {}", folder.path().display());
    }
    code
}

#[derive(Debug)]
struct RedisHarness {
    name: &'static str,
    program: &'static str,
    deployment: Deployment,
    servers: &'static OnceLock<Result<Arc<Servers>, Missing>>,
}

impl Harness for RedisHarness {
    fn name(&self) -> &str {
        self.name
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        let builder = || Redis::builder().program(self.program).down_after(DOWN_AFTER);
        let start = || Servers::start(self.deployment, builder()).map(Arc::new);
        let servers = Arc::clone(self.servers.get_or_init(start).as_ref().map_err(Clone::clone)?);
        Ok(Arc::new(RedisStore(Arc::new(Site {
            servers,
            nodes: Mutex::default(),
            namespaces: Mutex::default(),
        }))))
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(2)
    }

    fn margin(&self) -> Duration {
        Duration::from_secs(4)
    }
}

#[derive(Clone, Debug)]
struct RedisStore(Arc<Site>);

/// The servers as one case sees them.
#[derive(Debug)]
struct Site {
    servers: Arc<Servers>,
    nodes: Mutex<BTreeMap<Name, Arc<Node>>>,
    /// What the case has used.
    namespaces: Mutex<BTreeSet<Name>>,
}

/// The ways of one node to the servers, and what happens on them.
#[derive(Debug)]
struct Node {
    ways: Ways,
    faults: Arc<Mutex<NodeFaults>>,
}

#[derive(Debug, Default)]
struct NodeFaults {
    commits: VecDeque<CommitFault>,
    fail_renewals: bool,
    yield_always: bool,
}

impl Site {
    fn node(&self, name: &Name) -> Arc<Node> {
        let mut nodes = lock(&self.nodes);
        let node = nodes.entry(name.clone()).or_insert_with(|| Arc::new(Node::new(&self.servers)));
        Arc::clone(node)
    }

    /// A session of the administrator, past all faults.
    async fn administrator(&self, namespace: &Name) -> Arc<dyn Session> {
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let node = Name::parse("administrator").unwrap();
        let request = SessionRequest::observer(namespace.clone(), node, runtime);
        let request = request.with_ttl(Duration::from_secs(60));
        connect(&self.servers.url()).open_session(request).await.unwrap()
    }

    async fn delete(&self, namespace: &Name, key: &Key) {
        let administrator = self.administrator(namespace).await;
        let listing = administrator.list(key.collection(), Page::by_name(Page::MAX_LIMIT)).await.unwrap();
        let entry = listing.entries().iter().find(|entry| entry.key() == key).unwrap();
        let deleted = administrator.commit(Txn::new().delete(entry.stamp().clone())).await.unwrap();
        assert!(matches!(deleted, Outcome::Committed(_)), "{key} changed at that moment: {deleted:?}");
        administrator.close().await.unwrap();
    }

    /// Lets the ttl of a session have passed, and somebody come by.
    async fn expire(&self, session: &SessionId) {
        let find = |namespace: &Name| {
            let (server, key) =
                (self.servers.primary_of(namespace.as_str()), format!("ha:{{{namespace}}}:deadlines"));
            let has_it = !server.tell(&["ZSCORE", &key, session.as_str()]).is_empty();
            has_it.then(|| (server.tell(&["ZADD", &key, "1", session.as_str()]), namespace.clone()))
        };
        let (_, namespace) = lock(&self.namespaces).iter().find_map(find).unwrap();
        self.administrator(&namespace).await.close().await.unwrap();
    }
}

impl Node {
    fn new(servers: &Servers) -> Self {
        let faults = Arc::new(Mutex::new(NodeFaults::default()));
        let decided = Arc::clone(&faults);
        Self { ways: Ways::to(servers, move |kind| lock(&decided).fate(kind)), faults }
    }

    fn faults(&self) -> MutexGuard<'_, NodeFaults> {
        lock(&self.faults)
    }

    /// Keeps the node from reading its mailbox for so long that it gives up its place there. One connection that breaks is no interruption.
    async fn interrupt(&self) {
        let tried = self.connections() + 5;
        let loading = "-LOADING Redis is loading the dataset in memory\r\n";
        self.ways.servers.iter().for_each(|proxy| proxy.answer(loading));
        let until_tried = async {
            while self.connections() < tried {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), until_tried).await.unwrap();
        self.ways.servers.iter().for_each(Proxy::heal);
    }

    /// How often it has connected to a server.
    fn connections(&self) -> u64 {
        self.ways.servers.iter().map(Proxy::connections).sum()
    }

    fn hold(&self, direction: Direction) {
        self.ways.servers.iter().for_each(|proxy| proxy.hold(direction));
    }
}

impl NodeFaults {
    fn fate(&mut self, kind: Kind) -> Fate {
        match kind {
            Kind::Renewal if self.fail_renewals => return Fate::LoseRequest,
            Kind::Commit | Kind::Take => {}
            _ => return Fate::Pass,
        }
        match self.commits.pop_front() {
            Some(CommitFault::LoseRequest) => Fate::LoseRequest,
            Some(CommitFault::LoseReply) => Fate::LoseReply,
            Some(CommitFault::Delay(delay)) => Fate::Delay(delay),
            _ if self.yield_always => Fate::Delay(YIELD),
            _ => Fate::Pass,
        }
    }
}

impl Store for RedisStore {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        let backend = connect(&self.0.node(node).ways.url());
        Arc::new(Noting { backend, site: Arc::clone(&self.0) })
    }

    fn connect_straight(&self, _: &Name) -> Arc<dyn Backend> {
        let backend = connect(&self.0.servers.url());
        Arc::new(Noting { backend, site: Arc::clone(&self.0) })
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        Some(Arc::new(self.clone()))
    }
}

/// The backend of a node. It notes which namespaces are used, which is what the server can forget.
#[derive(Debug)]
struct Noting {
    backend: Arc<dyn Backend>,
    site: Arc<Site>,
}

#[async_trait]
impl Backend for Noting {
    fn capabilities(&self) -> &Capabilities {
        self.backend.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        lock(&self.site.namespaces).insert(request.namespace.clone());
        self.backend.open_session(request).await
    }
}

#[async_trait]
impl Faults for RedisStore {
    fn offers(&self, _: FaultKind) -> bool {
        true
    }

    async fn inject(&self, fault: Fault) {
        let site = &self.0;
        match fault {
            Fault::Commits(node, each) => site.node(&node).faults().commits = each.into(),
            Fault::Cut(node) => {
                let node = site.node(&node);
                node.hold(Direction::ToServer);
                node.hold(Direction::ToClient);
            }
            Fault::CutReplies(node) => site.node(&node).hold(Direction::ToClient),
            Fault::Heal(node) => {
                let node = site.node(&node);
                node.faults().fail_renewals = false;
                node.ways.servers.iter().for_each(Proxy::heal);
            }
            Fault::Slow(node, delay) => {
                site.node(&node).ways.servers.iter().for_each(|proxy| proxy.delay(delay, Duration::ZERO));
            }
            Fault::FailRenewals(node) => site.node(&node).faults().fail_renewals = true,
            Fault::YieldAlways(node) => site.node(&node).faults().yield_always = true,
            Fault::InterruptWatches(node) => site.node(&node).interrupt().await,
            Fault::Expire(session) => site.expire(&session).await,
            Fault::Delete(namespace, key) => site.delete(&namespace, &key).await,
            Fault::Record => {
                lock(&site.namespaces)
                    .iter()
                    .for_each(|name| forget::record(site.servers.primary_of(name.as_str()), name));
            }
            Fault::Forget(hold) => {
                lock(&site.namespaces)
                    .iter()
                    .for_each(|name| forget::forget(site.servers.primary_of(name.as_str()), name, hold));
            }
            other => panic!("not offered: {other:?}"),
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
