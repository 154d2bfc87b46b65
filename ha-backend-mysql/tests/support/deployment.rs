//! The server under the suite: which calls meet faults, and how it forgets.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::setup::{Deployment, RequestFaults, Route};
use ha_conformance::servers::{Folder, Proxy, administrator};
use ha_conformance::{CommitFault, FaultKind, Missing};
use ha_core::spi::{Backend, Name, SessionId};

use super::gateway::Gateway;
use super::{config, connect};

/// Defaults that services and administrators set, and that must not matter.
const UNFRIENDLY: &[&str] = &[
    "sql_mode=ANSI,NO_BACKSLASH_ESCAPES,ONLY_FULL_GROUP_BY,PAD_CHAR_TO_FULL_LENGTH,HIGH_NOT_PRECEDENCE",
    "character_set_server=latin1",
    "transaction_isolation=SERIALIZABLE",
    "autocommit=0",
    "completion_type=CHAIN",
    "default_time_zone=+05:30",
    "default_storage_engine=MyISAM",
    "group_concat_max_len=4",
    "wait_timeout=1",
];

/// The entries of the namespace `$space`.
const ENTRIES: &str = "place > concat($space, x'ff') and place < concat($space, x'ffff')";

#[derive(Debug)]
pub(crate) struct Database(Mysql);

impl Database {
    pub(crate) fn start() -> Result<Self, Missing> {
        let server = Mysql::start(Flavor::under_test(), UNFRIENDLY)?;
        server.sql(&config(&server.url()).schema_sql());
        server.sql("use app; create table entries like hatk_entry; create table sessions like hatk_session");
        Ok(Self(server))
    }

    fn url_of(address: SocketAddr) -> String {
        // A case loses up to 48 calls of one node, and each costs a timeout.
        format!("mysql://app@{address}/app?ssl_mode=disabled&failover=none&timeout=1s&connect_timeout=2s")
    }

    /// Runs `statements` between two commits in `namespace`, which they name as `$space`.
    fn in_namespace(&self, namespace: &Name, statements: &str) {
        let space = hex::encode(namespace.as_str());
        let script = format!(
            "use app; set wait_timeout = 600; set session transaction isolation level read committed;
             start transaction;
             select revision from hatk_space where space = $space for update; {statements}; commit"
        );
        self.0.sql(&script.replace("$space", &format!("x'{space}'")));
    }
}

#[async_trait]
impl Deployment for Database {
    fn folder(&self) -> &Folder {
        self.0.folder()
    }

    fn url(&self) -> String {
        Self::url_of(self.0.address())
    }

    fn connect(&self, url: &str) -> Arc<dyn Backend> {
        connect(url)
    }

    fn route(&self, faults: &RequestFaults) -> Route {
        let faults = faults.clone();
        let gateway = Gateway::start(self.0.address(), move |procedure| match procedure {
            "commit" => faults.next_commit(),
            "renew" if faults.renewals_fail() => CommitFault::LoseRequest,
            _ => CommitFault::Pass,
        });
        let proxy = Proxy::start(gateway.address);
        Route::new(Self::url_of(proxy.address()), vec![proxy], gateway)
    }

    fn offers(&self, _: FaultKind) -> bool {
        true
    }

    async fn expire(&self, session: &SessionId, namespaces: &[Name]) {
        for namespace in namespaces {
            let administrator = administrator::session(&*connect(&self.url()), namespace).await;
            administrator.end(session).await.unwrap();
            administrator.close().await.unwrap();
        }
    }

    fn record(&self, namespace: &Name) {
        let copy = format!(
            "delete from entries where {ENTRIES}; insert into entries select * from hatk_entry where {ENTRIES};
             delete from sessions where space = $space;
             insert into sessions select * from hatk_session where space = $space"
        );
        self.in_namespace(namespace, &copy);
    }

    /// A real rollback concerns all namespaces, so this begins the generation by hand. `tests/faults` has
    /// the real ones.
    fn forget(&self, namespace: &Name, hold: Duration) {
        let restore = format!(
            "delete from hatk_entry where {ENTRIES}; insert into hatk_entry select * from entries where {ENTRIES};
             delete from hatk_receipt where session in (select id from sessions where space = $space);
             delete from hatk_session where space = $space;
             insert into hatk_session select * from sessions where space = $space;
             set @now = timestampdiff(microsecond, '1970-01-01', utc_timestamp(6));
             update hatk_space set generation = generation + 1, revision = greatest(revision + 1, @now),
                 pruned = revision, hold_until = @now + {}, due = 0
             where space = $space",
            hold.as_micros()
        );
        self.in_namespace(namespace, &restore);
    }
}
