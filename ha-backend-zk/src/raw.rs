//! The bare client, for the tests and benchmarks of this crate. It carries no promise, and changes
//! with them.

use std::sync::Arc;
use std::time::Duration;

use ha_core::{Error, ErrorKind};

use crate::client::{Connection, CreateMode, NodeWatcher, Settings, Step};
use crate::error::{Failure, FailureKind};

/// To read, write, create, delete and administer.
pub const ALL: i32 = 31;
/// To read.
pub const READ: i32 = 1;
/// To administer the permissions.
pub const ADMINISTER: i32 = 16;

/// A session without the toolkit's marker and checks.
#[derive(Debug)]
pub struct Client(Connection);

/// A node, as it was read.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Node {
    /// Its data.
    pub data: Vec<u8>,
    /// The transaction that created it.
    pub created: u64,
    /// The session that owns it, or 0.
    pub owner: i64,
}

/// A watch that reports one change of one node.
#[derive(Debug)]
pub struct Watcher(NodeWatcher);

impl Watcher {
    /// Waits until the node changes.
    pub async fn changed(self) {
        self.0.changed().await;
    }
}

impl Client {
    /// Begins a session with this ttl on some of `servers`, each `host:port`.
    ///
    /// # Errors
    /// If no server takes it.
    pub async fn connect(servers: &[String], ttl: Duration) -> Result<Self, Error> {
        let settings = Settings::new(servers.to_vec(), ttl);
        Connection::open(&Arc::new(settings), ttl, ttl).await.map(Self).map_err(to_error)
    }

    /// The id of the session.
    #[must_use]
    pub fn session(&self) -> i64 {
        self.0.session()
    }

    /// Reads a node, if there is one.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn read(&self, path: &str) -> Result<Option<Node>, Error> {
        let node = self.0.get(path).await.map_err(to_error)?;
        Ok(node.map(|node| Node {
            data: node.data.to_vec(),
            created: node.stat.created,
            owner: node.stat.owner,
        }))
    }

    /// Writes to a node. Returns the transaction.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn write(&self, path: &str) -> Result<u64, Error> {
        /// In any version.
        const ANY: i32 = -1;
        self.0.set(path, b"", ANY).await.map(|stat| stat.modified).map_err(to_error)
    }

    /// Creates a node, unless it exists.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn create(&self, path: &str, data: &[u8]) -> Result<(), Error> {
        self.create_as(path, data, CreateMode::Persistent).await.map(drop)
    }

    /// Creates an ephemeral node, unless it exists.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn own(&self, path: &str) -> Result<(), Error> {
        self.create_as(path, b"", CreateMode::Ephemeral).await.map(drop)
    }

    /// Creates an ephemeral sequential node, and returns its path.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn own_in_order(&self, path: &str) -> Result<String, Error> {
        self.create_as(path, b"", CreateMode::EphemeralSequential).await
    }

    async fn create_as(&self, path: &str, data: &[u8], mode: CreateMode) -> Result<String, Error> {
        match self.0.create(path, data, mode).await {
            Err(failure) if failure.kind == FailureKind::Exists => Ok(path.to_owned()),
            created => created.map_err(to_error),
        }
    }

    /// Deletes a node.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn delete(&self, path: &str) -> Result<(), Error> {
        self.0.delete(path).await.map_err(to_error)
    }

    /// The names of the children, in any order.
    ///
    /// # Errors
    /// If the server refuses it, also because there is no such node.
    pub async fn children(&self, path: &str) -> Result<Vec<String>, Error> {
        let children = self.0.children(path).await.map_err(to_error)?;
        children.map(|children| children.names).ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, "list children").because("there is no such node")
        })
    }

    /// Whether the connected server knows such a node.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn exists(&self, path: &str) -> Result<bool, Error> {
        self.0.get(path).await.map(|node| node.is_some()).map_err(to_error)
    }

    /// Lets the connected server catch up.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn sync(&self, path: &str) -> Result<(), Error> {
        self.0.sync(path).await.map_err(to_error)
    }

    /// Watches a node, if there is one.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn watch(&self, path: &str) -> Result<Option<Watcher>, Error> {
        let (node, watcher) = self.0.watch_node(path).await.map_err(to_error)?;
        Ok(node.map(|_| Watcher(watcher)))
    }

    /// Gives every client these rights on a node, and no others.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn permit(&self, path: &str, rights: i32) -> Result<(), Error> {
        self.0.permit(path, rights).await.map_err(to_error)
    }

    /// Checks that a node is there, and writes to it, in one transaction.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn check_and_write(&self, path: &str) -> Result<(), Error> {
        let path = path.to_owned();
        let check = Step::Check { path: path.clone(), version: None };
        self.transaction(&[check, Step::Set { path, data: Vec::new(), version: None }]).await
    }

    /// Creates all of these nodes in one transaction.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn create_all(&self, paths: &[String], data: &[u8]) -> Result<(), Error> {
        self.create_each(paths.iter().map(|path| (path.clone(), data.to_vec(), false))).await
    }

    /// Creates nodes in one transaction. Each comes with its path, its data, and whether it is
    /// ephemeral.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn create_each(
        &self,
        nodes: impl IntoIterator<Item = (String, Vec<u8>, bool)>,
    ) -> Result<(), Error> {
        let create = |(path, data, is_owned)| Step::Create {
            path,
            data,
            mode: if is_owned { CreateMode::Ephemeral } else { CreateMode::Persistent },
        };
        self.transaction(&nodes.into_iter().map(create).collect::<Vec<_>>()).await
    }

    /// Writes to all of these nodes, which are in this version, in one transaction.
    ///
    /// # Errors
    /// If the server refuses it.
    pub async fn write_all(&self, paths: &[String], data: &[u8], version: i32) -> Result<(), Error> {
        let set =
            |path: &String| Step::Set { path: path.clone(), data: data.to_vec(), version: Some(version) };
        self.transaction(&paths.iter().map(set).collect::<Vec<_>>()).await
    }

    async fn transaction(&self, steps: &[Step]) -> Result<(), Error> {
        self.0.multi(steps).await.map(drop).map_err(|failed| to_error(failed.failure))
    }
}

fn to_error(failure: Failure) -> Error {
    failure.into_error("ask ZooKeeper")
}
