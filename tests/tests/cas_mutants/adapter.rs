//! The adapter for the `server`, with at most one bug.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{TryStreamExt, stream};
use ha_conformance::cas::CasSetup;
use ha_core::cas::{CasSettings, CasStore, Object, ObjectId, Objects, Update, Updates, Version, Watched};
use ha_core::runtime::{Runtime, TokioRuntime};
use ha_core::spi::{Name, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::RwLock;

use crate::Bug;
use crate::server::{Command, Condition, Row};

const LEASES: &str = "lease/";

type Swapped = Result<Option<Version>, Error>;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup {
    pub(crate) address: SocketAddr,
    pub(crate) bug: Option<Bug>,
}

impl Setup {
    fn rows(self, namespace: &Name, runtime: Arc<dyn Runtime>) -> Rows {
        let namespace = match self.bug {
            Some(Bug::NamespacesIgnoreCase) => namespace.as_str().to_ascii_lowercase(),
            Some(Bug::NamespacesAreCut) => namespace.as_str().chars().take(128).collect(),
            _ => namespace.as_str().to_owned(),
        };
        Rows { setup: self, namespace, runtime, cache: Arc::default(), connection: Arc::default() }
    }
}

#[async_trait]
impl CasSetup for Setup {
    fn store(&self) -> Arc<dyn CasStore> {
        Arc::new(*self)
    }

    fn settings(&self) -> CasSettings {
        let mut settings = CasSettings::new("rows", 70_000);
        // A wrong answer after the timeout would count as silence, which is allowed.
        settings.timeout = Duration::from_secs(60);
        settings
    }

    async fn delete_state(&self, namespace: &Name) {
        let rows = self.rows(namespace, Arc::new(TokioRuntime::current().unwrap()));
        rows.send(Command::Delete { key: key(&ObjectId::State) }).await.unwrap();
    }

    fn ttl(&self) -> Duration {
        // Only the end of a wait reveals these bugs, and the waits are multiples of the ttl.
        let hangs = matches!(self.bug, Some(Bug::OneRequestAtATime | Bug::WatchHidesDeletions));
        Duration::from_millis(if hangs { 250 } else { 3_000 })
    }

    fn server_address(&self) -> Option<SocketAddr> {
        Some(self.address)
    }

    fn store_via(&self, proxy: SocketAddr) -> Arc<dyn CasStore> {
        Arc::new(Self { address: proxy, ..*self })
    }
}

#[async_trait]
impl CasStore for Setup {
    async fn connect(&self, request: &SessionRequest) -> Result<Arc<dyn Objects>, Error> {
        Ok(Arc::new(self.rows(&request.namespace, Arc::clone(&request.runtime))))
    }
}

#[derive(Clone, Debug)]
struct Rows {
    setup: Setup,
    namespace: String,
    runtime: Arc<dyn Runtime>,
    cache: Arc<Mutex<BTreeMap<ObjectId, Option<Object>>>>,
    connection: Arc<tokio::sync::Mutex<()>>,
}

impl Rows {
    fn has(&self, bug: Bug) -> bool {
        self.setup.bug == Some(bug)
    }

    /// What the `bug` makes of `answer`: a failure becomes an empty success.
    fn hiding_errors<T: Default>(&self, bug: Bug, answer: Result<T, Error>) -> Result<T, Error> {
        if self.has(bug) { Ok(answer.unwrap_or_default()) } else { answer }
    }

    async fn select(&self, prefix: &str) -> Result<Vec<Object>, Error> {
        self.send(Command::Select { prefix: prefix.to_owned() }).await
    }

    async fn write(&self, id: &ObjectId, condition: Condition, mut content: Bytes) -> Swapped {
        self.cache.lock().unwrap().clear();
        if self.has(Bug::ContentIsCut) {
            content.truncate(64 << 10);
        }
        let written =
            self.send(Command::Write { key: key(id), condition, content: content.into() }).await?.pop();
        if written.is_some() && self.has(Bug::SwapReadsItsVersionBack) {
            return self.version(id).await;
        }
        Ok(written.map(|it| it.version))
    }

    async fn check_then_write(&self, id: &ObjectId, expected: Option<&Version>, content: Bytes) -> Swapped {
        // Each write waits for the checks in flight, so concurrent swaps collide in every run.
        static CHECKS: RwLock<()> = RwLock::const_new(());
        let checking = CHECKS.read().await;
        if self.version(id).await?.as_ref() != expected {
            return Ok(None);
        }
        drop(checking);
        drop(CHECKS.write().await);
        self.write(id, Condition::Always, content).await
    }

    async fn send(&self, command: Command) -> Result<Vec<Object>, Error> {
        let _turn = if self.has(Bug::OneRequestAtATime) { Some(self.connection.lock().await) } else { None };
        let failed =
            |bug| Error::new(if self.has(bug) { ErrorKind::Denied } else { ErrorKind::Unavailable }, "send");
        let stream = TcpStream::connect(self.setup.address).await;
        let stream = stream.map_err(|it| failed(Bug::UnreachableIsRefusal).with_source(it))?;
        let reply = self.exchange(stream, command).await;
        let reply = reply.map_err(|it| failed(Bug::LostReplyIsRefusal).with_source(it))?;
        let (head, body) = reply.split_once("\r\n\r\n").ok_or_else(|| failed(Bug::LostReplyIsRefusal))?;
        if !head.contains(" 200 ") {
            let pause = head.lines().find_map(|line| line.strip_prefix("retry-after: ")?.parse().ok());
            let until = pause.map(|seconds| self.runtime.now() + Duration::from_secs(seconds));
            return Err(until.into_iter().fold(failed(Bug::ServerErrorIsRefusal), Error::with_until));
        }
        let rows: Vec<Row> =
            serde_json::from_str(body).map_err(|it| failed(Bug::LostReplyIsRefusal).with_source(it))?;
        Ok(rows.into_iter().map(|row| self.object(row)).collect())
    }

    async fn exchange(&self, mut stream: TcpStream, command: Command) -> io::Result<String> {
        let (body, mut reply) = (serde_json::to_string(&(&self.namespace, command))?, String::new());
        stream.write_all(format!("POST / HTTP/1.0\r\n\r\n{body}\n").as_bytes()).await?;
        stream.read_to_string(&mut reply).await?;
        Ok(reply)
    }

    fn object(&self, row: Row) -> Object {
        let session = row.key.strip_prefix(LEASES).map(|it| SessionId::parse(it).unwrap());
        let incarnation = if self.has(Bug::VersionRepeatsAfterDeletion) { 0 } else { row.incarnation };
        Object::new(
            session.map_or(ObjectId::State, ObjectId::Lease),
            Version::new(incarnation, row.change),
            row.content,
        )
    }
}

#[async_trait]
impl Objects for Rows {
    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        // An entry serves one read. An expiry by time would hide the bug on a slow machine.
        if let Some(cached) = self.cache.lock().unwrap().remove(id) {
            return Ok(cached);
        }
        let rows = self.hiding_errors(Bug::FailedReadIsAbsent, self.select(&key(id)).await)?;
        let found = rows.into_iter().find(|it| it.id == *id);
        if self.has(Bug::ReadsAreCached) {
            self.cache.lock().unwrap().insert(id.clone(), found.clone());
        }
        Ok(found)
    }

    async fn swap(&self, id: &ObjectId, expected: Option<&Version>, content: Bytes) -> Swapped {
        let is_racy = match expected {
            None => self.has(Bug::CreationIsNotAtomic),
            Some(_) => {
                self.has(Bug::NoSwapIsAtomic)
                    || (self.has(Bug::LeaseSwapIsNotAtomic) && *id != ObjectId::State)
            }
        };
        if is_racy {
            return self.check_then_write(id, expected, content).await;
        }
        let condition = || {
            expected.map_or(Condition::Absent, |it| Condition::Version {
                incarnation: it
                    .incarnation
                    .parse()
                    .ok()
                    .filter(|_| !self.has(Bug::VersionRepeatsAfterDeletion)),
                change: it.change.parse().unwrap(),
            })
        };
        match self.write(id, condition(), content.clone()).await {
            Err(_) if self.has(Bug::SwapIsRetried) => self.write(id, condition(), content).await,
            swapped => swapped,
        }
    }

    async fn swap_state(&self, expected: &Version, content: Bytes, _: &BTreeMap<String, String>) -> Swapped {
        match self.setup.bug {
            Some(Bug::SwapStateIgnoresVersion) => {
                self.write(&ObjectId::State, Condition::Always, content).await
            }
            Some(Bug::TimeoutIsConflict) => {
                let swap = self.swap(&ObjectId::State, Some(expected), content);
                tokio::time::timeout(Duration::from_secs(1), swap).await.unwrap_or(Ok(None))
            }
            Some(Bug::SwapStateFails) => Err(Error::new(ErrorKind::Unsupported, "call `swap_state`")),
            _ => self.swap(&ObjectId::State, Some(expected), content).await,
        }
    }

    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        let deleted = self.send(Command::Delete { key: format!("{LEASES}{session}") }).await;
        self.hiding_errors(Bug::FailedDeletionSucceeds, deleted).map(drop)
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        let most = if self.has(Bug::OnlyTenLeases) { 10 } else { usize::MAX };
        Ok(self.select(LEASES).await?.into_iter().take(most).collect())
    }

    /// Polls, and repeats every version, as the contract allows.
    async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        let prefix = if watched == Watched::State { "state" } else { LEASES };
        let polls = stream::try_unfold((self.clone(), Vec::new()), move |(this, mut gone)| async move {
            this.runtime.sleep_until(this.runtime.now() + Duration::from_millis(20)).await;
            let objects = this.hiding_errors(Bug::FailedPollIsEmpty, this.select(prefix).await)?;
            let present: Vec<_> = objects.iter().map(|it| it.id.clone()).collect();
            gone.retain(|id| !present.contains(id) && !this.has(Bug::WatchHidesDeletions));
            let updates =
                objects.into_iter().map(Update::Written).chain(gone.into_iter().map(Update::Deleted));
            Ok::<_, Error>(Some((stream::iter(updates.map(Ok)), (this, present))))
        });
        Ok(Box::pin(polls.try_flatten()))
    }
}

fn key(id: &ObjectId) -> String {
    match id {
        ObjectId::State => "state".to_owned(),
        ObjectId::Lease(session) => format!("{LEASES}{session}"),
    }
}
