//! The queries that the keeper sends to a server.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tokio::time::timeout;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::FromSqlOwned;
use tokio_postgres::{Client, Config, NoTls};

use crate::INTERVAL;
use crate::plan::Hosts;

/// These override the settings of the role and the database `postgres`, which users control.
const OWN_SETTINGS: &str = "-c statement_timeout=0 -c idle_session_timeout=0 -c search_path=pg_catalog \
                            -c role=none -c default_transaction_isolation=read\\ committed";

/// A connection to a server. Positions in the log are numbers of bytes.
#[derive(Clone)]
pub(crate) struct Session {
    client: Arc<Client>,
    patience: Duration,
}

impl Session {
    pub(crate) async fn open(config: &mut Config, patience: Duration) -> Result<Self> {
        config.options(OWN_SETTINGS).application_name("ha-postgres keeper");
        config.keepalives_idle(patience).keepalives_interval(INTERVAL).keepalives_retries(3);
        let (client, connection) = timeout(patience, config.connect(NoTls)).await??;
        tokio::spawn(connection);
        Ok(Self { client: Arc::new(client), patience })
    }

    pub(crate) fn is_open(&self) -> bool {
        !self.client.is_closed()
    }

    pub(crate) async fn setting(&self, name: &str) -> Result<String> {
        self.ask(&format!("SHOW {name}")).await
    }

    /// Whether commits wait for a standby, unless a role, a database or a session overrides that.
    ///
    /// A typo in a file empties `pg_file_settings`, so only finding a weaker value gives false.
    pub(crate) async fn waits_by_default(&self) -> Result<bool> {
        self.ask(
            "SELECT NOT EXISTS (SELECT FROM (SELECT name, setting FROM pg_file_settings WHERE applied \
             UNION SELECT name, setting FROM pg_settings WHERE source = 'configuration file') AS it \
             WHERE name = 'synchronous_commit' AND lower(setting) NOT IN ('on', 'remote_apply'))",
        )
        .await
    }

    pub(crate) async fn is_replica(&self) -> Result<bool> {
        self.ask("SELECT pg_is_in_recovery()").await
    }

    /// The server replays the rest of its log first.
    pub(crate) async fn promote(&self) -> Result<()> {
        ensure!(self.ask::<bool>("SELECT pg_promote()").await?, "the promotion has not finished");
        Ok(())
    }

    pub(crate) async fn checkpoint(&self) -> Result<()> {
        Ok(self.client.batch_execute("CHECKPOINT").await?)
    }

    pub(crate) async fn timeline(&self) -> Result<u32> {
        let digits: String = self.ask("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)").await?;
        Ok(u32::from_str_radix(&digits, 16)?)
    }

    pub(crate) async fn flushed(&self) -> Result<u64> {
        Ok(self.position("pg_current_wal_flush_lsn()", "").await?.unwrap_or(0))
    }

    /// Whether only `standbys` can confirm a commit. Each WAL sender reloads settings by itself.
    pub(crate) async fn counts_only_on(&self, standbys: &Hosts) -> Result<bool> {
        let query = "SELECT ARRAY(SELECT application_name FROM pg_stat_replication WHERE sync_priority > 0)";
        Ok(self.ask::<Vec<String>>(query).await?.iter().all(|host| standbys.contains(host)))
    }

    /// The furthest position that one of `standbys` has flushed.
    pub(crate) async fn confirmed_by(&self, standbys: &Hosts) -> Result<u64> {
        // The name of a host needs no quotes.
        let names = Vec::from_iter(standbys.iter().map(String::as_str)).join(",");
        let from = format!("FROM pg_stat_replication WHERE application_name = ANY ('{{{names}}}'::text[])");
        Ok(self.position("max(flush_lsn)", &from).await?.unwrap_or(0))
    }

    pub(crate) async fn streamed_timeline(&self) -> Result<Option<u32>> {
        let query = "SELECT max(received_tli) FROM pg_stat_wal_receiver WHERE status = 'streaming'";
        Ok(self.ask::<Option<i32>>(query).await?.map(i32::cast_unsigned))
    }

    pub(crate) async fn replayed(&self) -> Result<u64> {
        Ok(self.position("pg_last_wal_replay_lsn()", "").await?.unwrap_or(0))
    }

    /// How far a replica has received the log.
    pub(crate) async fn received(&self) -> Result<u64> {
        Ok(self
            .position("greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())", "")
            .await?
            .unwrap_or(0))
    }

    /// A replica pauses its replay if the primary has raised a limit such as `max_connections`.
    pub(crate) async fn is_paused(&self) -> Result<bool> {
        self.ask("SELECT pg_is_wal_replay_paused()").await
    }

    /// The end of the log of a replica without an upstream, once that end can no longer move.
    ///
    /// Recovery waits for a retry only after it has stopped the receiver, and has read all of the
    /// log that was on disk at startup. The position is read after that.
    pub(crate) async fn halted_at(&self) -> Result<Option<u64>> {
        let has_halted = "SELECT NOT EXISTS (SELECT FROM pg_stat_wal_receiver) AND EXISTS \
             (SELECT FROM pg_stat_activity WHERE wait_event = 'RecoveryRetrieveRetryInterval')";
        if !self.ask::<bool>(has_halted).await? {
            return Ok(None);
        }
        self.received().await.map(Some)
    }

    async fn position(&self, position: &str, from: &str) -> Result<Option<u64>> {
        let bytes: Option<i64> = self.ask(&format!("SELECT ({position} - '0/0')::bigint {from}")).await?;
        Ok(bytes.map(i64::cast_unsigned))
    }

    async fn ask<T: FromSqlOwned>(&self, query: &str) -> Result<T> {
        let row = timeout(self.patience, self.client.query_one(query, &[])).await;
        Ok(row.context("the server does not answer")??.try_get(0)?)
    }
}

/// Whether a server has refused a connection only because its clients have taken all of them.
pub(crate) fn is_overload(error: &anyhow::Error) -> bool {
    error.downcast_ref::<tokio_postgres::Error>().and_then(|it| it.code())
        == Some(&SqlState::TOO_MANY_CONNECTIONS)
}
