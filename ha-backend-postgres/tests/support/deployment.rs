//! PostgreSQL under the suite: who connects how, which calls meet faults, and how a server forgets.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_conformance::servers::postgres::{PgBouncer, Postgres};
use ha_conformance::servers::setup::{Deployment, RequestFaults, Route, Setup};
use ha_conformance::servers::{Folder, Proxy, administrator};
use ha_conformance::{CommitFault, FaultKind, Missing, Need};
use ha_core::spi::{Backend, Name, SessionId};

use super::gateway::Gateway;
use super::server::{config, connect, sql, version};

/// With the default `failover=async`, reads are not linearizable.
const LACKS_IF_ASYNC: &[Need] = &[Need::Touches, Need::LinearizableReads];
const LACKS: &[Need] = &[Need::Touches];

/// The entries of the namespace `$space`.
const ENTRIES: &str = "place > $space and place < $space || '\\xff'::bytea";

/// How processes reach the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Direct,
    Pooled,
    Restricted,
}

#[derive(Debug)]
struct Database {
    access: Access,
    pooler: Option<PgBouncer>,
    server: Postgres,
}

pub(crate) fn run(access: Access) -> ExitCode {
    let setups = [
        (Access::Direct, "PostgreSQL", LACKS_IF_ASYNC),
        (Access::Pooled, "PostgreSQL behind PgBouncer", LACKS_IF_ASYNC),
        (Access::Restricted, "PostgreSQL, a role without DDL that polls", LACKS),
    ];
    let (_, name, lacks) = setups.into_iter().find(|setup| setup.0 == access).unwrap();
    let mut setup = Setup::named(name, Duration::from_secs(2)).without(lacks);
    if access == Access::Restricted {
        setup = setup.without_moves("a move or a restore needs the owner of the store");
    }
    setup.run(|| Database::start(access))
}

impl Database {
    fn start(access: Access) -> Result<Self, Missing> {
        let server = Postgres::start(version(), &[])?;
        let pooler = (access == Access::Pooled).then(|| PgBouncer::start(&server, 20)).transpose()?;
        let database = Self { access, pooler, server };
        let (server, store) = (&database.server, config(&database.url()));
        sql(server, &format!("set role app; {}", store.schema_sql()));
        database.administer("create table entries (like ha.entry); create table sessions (like ha.session)");
        if access == Access::Restricted {
            let role = "create role restricted login; \
                        alter role restricted set default_transaction_isolation = serializable; \
                        alter role restricted set synchronous_commit = off; \
                        alter role restricted set search_path = '';";
            sql(server, &format!("{role} {}", store.grants_sql("restricted")));
        }
        Ok(database)
    }

    fn address(&self) -> SocketAddr {
        self.pooler.as_ref().map_or(self.server.address(), PgBouncer::address)
    }

    fn url_of(&self, address: SocketAddr) -> String {
        let (role, options) = match self.access {
            // The name of this schema is a keyword.
            Access::Restricted => ("restricted", "&migrate=no&listen=no&failover=none&schema=user"),
            Access::Direct | Access::Pooled => ("app", ""),
        };
        // A case loses up to 48 calls of one node, and each costs a timeout.
        format!("postgres://{role}@{address}/app?sslmode=disable&timeout=1s&connect_timeout=2{options}")
    }

    fn administer(&self, statements: &str) {
        let schema = if self.access == Access::Restricted { "\"user\"." } else { "ha." };
        sql(&self.server, &statements.replace("ha.", schema));
    }

    /// Runs `statements` between two calls in `namespace`, which they name as `$space`.
    fn in_namespace(&self, namespace: &Name, statements: &str) {
        let space = hex::encode(namespace.as_str());
        let statements = format!("select pg_advisory_xact_lock(ha.hash($space), 0); {statements}");
        self.administer(&statements.replace("$space", &format!("'\\x{space}ff'::bytea")));
    }
}

#[async_trait]
impl Deployment for Database {
    fn folder(&self) -> &Folder {
        self.server.folder()
    }

    fn url(&self) -> String {
        self.url_of(self.address())
    }

    fn connect(&self, url: &str) -> Arc<dyn Backend> {
        connect(url)
    }

    fn route(&self, faults: &RequestFaults) -> Route {
        let faults = faults.clone();
        let gateway = Gateway::start(self.address(), move |operation| match operation {
            "commit" | "check" => faults.next_commit(),
            "renew the session" if faults.renewals_fail() => CommitFault::LoseRequest,
            _ => CommitFault::Pass,
        });
        let proxy = Proxy::start(gateway.address);
        Route::new(self.url_of(proxy.address()), vec![proxy], gateway)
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
            "delete from entries where {ENTRIES}; insert into entries select * from ha.entry where {ENTRIES};
             delete from sessions where space = $space;
             insert into sessions select * from ha.session where space = $space"
        );
        self.in_namespace(namespace, &copy);
    }

    /// The store notices as it does after a crash. Only the length of the hold is the case's.
    fn forget(&self, namespace: &Name, hold: Duration) {
        // A session that stays keeps its row, for which a renewal may be waiting.
        let restore = format!(
            "delete from ha.entry where {ENTRIES}; insert into ha.entry select * from entries where {ENTRIES};
             delete from ha.session where space = $space and id not in (select id from sessions);
             insert into ha.session select * from sessions where space = $space
             on conflict (id) do update set deadline = excluded.deadline, epoch = excluded.epoch;
             delete from ha.witness where space = $space;
             select ha.maintain(row($space, null, 0, 0, 1000000, 0, 0, '{{}}'), null);
             update ha.namespace set hold_until = clock_timestamp() + ha.span({}), due = '-infinity'
             where space = $space",
            hold.as_micros()
        );
        self.in_namespace(namespace, &restore);
    }
}
