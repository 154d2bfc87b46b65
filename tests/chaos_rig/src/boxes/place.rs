//! Where the daemons keep their records: in a file, or in the database that is also the store.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::Result;
use ha_core::{Scheme, StoreUrl};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedRwLockWriteGuard, RwLock};

use crate::site::{BOXES, Site};
use crate::store::with_hosts;
use ha_daemons::service::database::Change;
use ha_daemons::sql;

/// The file of the records.
const RECORDS: &str = "records.db";

/// The URL options that only the store understands. The connection for the records has no TLS.
const OF_THE_STORE: [&str; 9] =
    ["schema", "failover", "hold", "timeout", "migrate", "listen", "sslrootcert", "sslcert", "sslkey"];

/// The records of one run.
pub(super) struct Place {
    location: String,
    /// The run's own schema, which is dropped with this value.
    schema: Option<String>,
    /// Each host's network route to PostgreSQL.
    routes: BTreeMap<&'static str, Route>,
}

/// Forwarders that can delay the start of each write.
struct Route {
    url: String,
    /// Each transaction holds this lock in shared mode.
    gate: Arc<RwLock<()>>,
    hold: Mutex<Option<OwnedRwLockWriteGuard<()>>>,
}

impl Place {
    pub(super) async fn prepare(site: &Site, store: Option<&str>) -> Result<Self> {
        let is_postgres = |url: &&str| StoreUrl::parse(url).is_ok_and(|url| url.scheme() == Scheme::Postgres);
        let Some(url) = store.filter(is_postgres) else {
            let file = site.store.temporary_folder().unwrap_or(&site.folder).join(RECORDS);
            return Ok(Self {
                location: file.to_string_lossy().into_owned(),
                schema: None,
                routes: BTreeMap::new(),
            });
        };
        let schema = site.namespace.replace('-', "_");
        let (database, query) = url.trim().split_once('?').unwrap_or((url.trim(), ""));
        let is_kept =
            |option: &&str| option.split_once('=').is_some_and(|(key, _)| !OF_THE_STORE.contains(&key));
        let options: String = query.split('&').filter(is_kept).flat_map(|option| [option, "&"]).collect();
        let location = format!("{database}?{options}options=-csearch_path%3D{schema}");
        let mut routes = BTreeMap::new();
        for name in BOXES {
            routes.insert(name, Route::open(&location).await?);
        }
        administer(&location, &format!("CREATE SCHEMA {schema}"))?;
        Ok(Self { location, schema: Some(schema), routes })
    }

    /// Returns the file or the URL. It may contain a password.
    pub(super) fn location(&self) -> &str {
        &self.location
    }

    /// Returns the database location for the daemons of the host `name`.
    pub(super) fn location_for(&self, name: &str) -> &str {
        self.routes.get(name).map_or(self.location.as_str(), |route| route.url.as_str())
    }

    /// Waits for the writes of the host `name`, and blocks new ones. With a file, the returned lock
    /// blocks them. With PostgreSQL, the block lasts until [`pass_writes`](Self::pass_writes),
    /// because that server would give a released lock to a frozen waiter.
    pub(super) async fn hold_up_writes(&self, name: &str) -> Result<Option<rusqlite::Connection>> {
        if let Some(route) = self.routes.get(name) {
            let hold = Arc::clone(&route.gate).write_owned().await;
            *route.hold.lock().unwrap_or_else(PoisonError::into_inner) = Some(hold);
            return Ok(None);
        }
        let file = self.location.clone();
        let locking = tokio::task::spawn_blocking(move || {
            let lock = rusqlite::Connection::open(file)?;
            lock.busy_timeout(Duration::from_secs(30))?;
            lock.execute_batch("BEGIN IMMEDIATE").map(|()| lock)
        });
        Ok(Some(locking.await??))
    }

    pub(super) fn pass_writes(&self, name: &str) {
        if let Some(route) = self.routes.get(name) {
            *route.hold.lock().unwrap_or_else(PoisonError::into_inner) = None;
        }
    }

    /// Copies the records file into `folder`, if it is elsewhere.
    pub(super) fn copy_into(&self, folder: &Path) -> Result<()> {
        let copy = folder.join(RECORDS);
        if self.schema.is_none() && copy != Path::new(&self.location) {
            rusqlite::Connection::open(&self.location)?
                .execute("VACUUM INTO ?1", [copy.to_string_lossy()])?;
        }
        Ok(())
    }

    /// Returns the defect of `--sabotage open-gate`: the database forgets each token at once.
    pub(super) fn open_gate(&self) -> Change {
        if self.schema.is_none() {
            let trigger = "CREATE TRIGGER open_gate AFTER INSERT ON fences BEGIN DELETE FROM fences; END";
            return Change::default().then(sql!(trigger));
        }
        let function = "CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql \
                        AS 'BEGIN DELETE FROM fences; RETURN NULL; END'";
        let trigger = "CREATE TRIGGER open_gate AFTER INSERT ON fences EXECUTE FUNCTION forget()";
        Change::default().then(sql!(function)).then(sql!(trigger))
    }
}

impl Route {
    async fn open(url: &str) -> Result<Self> {
        let (parsed, gate) = (StoreUrl::parse(url)?, Arc::<RwLock<()>>::default());
        let servers: Vec<(String, u16)> =
            parsed.addresses().map(|(host, port)| (host.to_owned(), port)).collect();
        let mut hosts = Vec::new();
        for server in servers {
            hosts.push(forward(server, Arc::clone(&gate)).await?.to_string());
        }
        Ok(Self { url: with_hosts(url, &hosts.join(",")), gate, hold: Mutex::default() })
    }
}

/// Forwards connections to `server`. Returns the address to connect to.
async fn forward(server: (String, u16), gate: Arc<RwLock<()>>) -> Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(carry(client, server.clone(), Arc::clone(&gate)));
        }
    });
    Ok(address)
}

async fn carry(mut client: TcpStream, server: (String, u16), gate: Arc<RwLock<()>>) -> Result<()> {
    let mut upstream = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    upstream.set_nodelay(true)?;
    let ((mut from_client, mut to_client), (mut from_server, mut to_server)) =
        (client.split(), upstream.split());
    let requests = async {
        let (mut bytes, mut transaction) = (vec![0; 16 * 1024], None);
        while let count @ 1.. = from_client.read(&mut bytes).await? {
            // A write begins and ends with its own message: a kind, a length and a text.
            let says = |word: &[u8]| bytes[..count].get(5..).is_some_and(|text| text.starts_with(word));
            if says(b"BEGIN") && transaction.is_none() {
                transaction = Some(gate.read().await);
            }
            to_server.write_all(&bytes[..count]).await?;
            // After a failure the client closes the connection.
            if says(b"COMMIT") {
                transaction = None;
            }
        }
        anyhow::Ok(())
    };
    tokio::select! {
        biased;
        ended = requests => ended,
        ended = tokio::io::copy(&mut from_server, &mut to_client) => Ok(ended.map(drop)?),
    }
}

impl std::fmt::Debug for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Place").field("schema", &self.schema).finish_non_exhaustive()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Some(schema) = &self.schema {
            // If this fails, the schema stays. The output files have all that the verdict needs.
            drop(administer(&self.location, &format!("DROP SCHEMA {schema} CASCADE")));
        }
    }
}

/// Runs `statement` on a thread of its own, because this client starts a runtime.
#[cfg(feature = "postgres")]
fn administer(url: &str, statement: &str) -> Result<()> {
    use anyhow::Context as _;
    let run = || postgres::Client::connect(url, postgres::NoTls)?.batch_execute(statement);
    let outcome = std::thread::scope(|scope| scope.spawn(run).join());
    outcome
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        .with_context(|| format!("cannot run {statement}"))
}

#[cfg(not(feature = "postgres"))]
fn administer(_url: &str, _statement: &str) -> Result<()> {
    anyhow::bail!("postgres:// needs a build with the feature `postgres`")
}
