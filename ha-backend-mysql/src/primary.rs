//! What a server says about itself and its copy of the store, and which server may serve sessions.
//!
//! The store records the identity of its primary. Another server serves only once that one is seen to be
//! read-only, or an operator confirms. ADR 47 has the argument.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use ha_core::backend::LiveTtls;
use ha_core::spi::{Risk, RiskKind};
use ha_core::{Error, ErrorKind};

use crate::call::{Results, Row};
use crate::config::{Failover, MysqlConfig};
use crate::error::unavailable;

/// What a user needs to know where a replica may exist that the server does not show.
pub(crate) const HIDDEN_REPLICAS: &str = "a replica that is promoted grants nothing until the old primary is \
                                          read-only and named in the url, or is stopped and an operator runs \
                                          `hactl confirm-primary`";

/// What stays the same in a restart, and with a new host name on the same storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Identity {
    /// The UUID of MySQL, or the id of MariaDB. A replica cannot have that of its source.
    pub(crate) server: String,
    /// The cluster of Galera or of group replication, which keeps one writer by itself. It may be empty.
    pub(crate) cluster: String,
}

/// The row of `hatk_primary`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    /// Tells this store from unrelated ones.
    pub(crate) origin: u64,
    pub(crate) primary: Identity,
    /// Whether it has been written since the latest takeover.
    pub(crate) is_current: bool,
    /// Whether the set-up has been safe at some time.
    pub(crate) is_accepted: bool,
}

/// The answer of `hatk_probe_v2`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Probe {
    pub(crate) version: String,
    pub(crate) packet_max: usize,
    pub(crate) is_read_only: bool,
    /// When the server took the store over, if the store names it.
    pub(crate) named_since: Option<u64>,
    /// How many promotions its copy of the store has seen.
    pub(crate) promotions: u64,
    /// The `server` of its witness. It is empty if the server lacks the store.
    pub(crate) witness: Vec<u8>,
    /// The mark of a restore that seems to be under way.
    pub(crate) restoring: Option<u64>,
    pub(crate) record: Option<Record>,
    pub(crate) identity: Identity,
    pub(crate) has_binary_log: bool,
    /// `None` if the server does not show its asynchronous replicas, and has no others.
    pub(crate) replicas: Option<u64>,
    /// The settings by which a crash loses acknowledged commits.
    pub(crate) lossy_settings: Vec<String>,
}

impl Identity {
    pub(crate) fn is(&self, other: &Self) -> bool {
        self.server == other.server || (!self.cluster.is_empty() && self.cluster == other.cluster)
    }
}

impl Probe {
    /// Reads the variables of a server without the store.
    pub(crate) fn of_server(results: &mut Results) -> Result<Self, Error> {
        Self::default().with_variables(results.rows()?)
    }

    pub(crate) fn read(results: &mut Results) -> Result<Self, Error> {
        let mut probe = Self::default();
        let mut row = results.row()?;
        let is_named = row.number()? != 0;
        probe.named_since = is_named.then_some(row.number()?);
        probe.promotions = row.number()?;
        probe.witness = row.bytes()?;
        probe.restoring = row.optional_number()?;
        if let Some(mut row) = results.rows()?.pop() {
            probe.record = Some(Record {
                origin: row.number()?,
                primary: Identity { server: row.text()?, cluster: row.text()? },
                is_current: row.number()? != 0,
                is_accepted: row.number()? != 0,
            });
        }
        let variables = [results.rows()?, results.rows()?, results.rows()?];
        probe.with_variables(variables.into_iter().flatten())
    }

    fn with_variables(mut self, rows: impl IntoIterator<Item = Row>) -> Result<Self, Error> {
        let mut values = BTreeMap::new();
        for mut row in rows {
            values.insert(row.text()?.to_lowercase(), row.text().unwrap_or_default());
        }
        let value = |name: &str| values.get(name).map_or("", String::as_str);
        value("version").clone_into(&mut self.version);
        self.packet_max = value("max_allowed_packet").parse().unwrap_or(usize::MAX);
        // A reader of Aurora has only the second.
        self.is_read_only = value("read_only") != "OFF" || value("innodb_read_only") == "ON";
        self.describe(value);
        Ok(self)
    }

    fn describe<'a>(&mut self, value: impl Fn(&str) -> &'a str) {
        let cluster = if value("wsrep_on") == "ON" {
            value("wsrep_cluster_state_uuid")
        } else if value("group_replication_single_primary_mode") == "ON" {
            value("group_replication_group_name")
        } else {
            ""
        };
        self.identity = Identity { server: value("server").to_owned(), cluster: cluster.to_owned() };
        self.has_binary_log = value("log_bin") == "ON";
        // MariaDB's 3 flushes more often than 1. With a binary log, a recovery relies on that log.
        let flushes = ["1", "3"].contains(&value("innodb_flush_log_at_trx_commit"));
        let flushes_log = !self.has_binary_log || value("sync_binlog") == "1";
        let settings = [("innodb_flush_log_at_trx_commit", flushes), ("sync_binlog", flushes_log)];
        let lossy = settings.into_iter().filter(|(_, is_safe)| !is_safe);
        self.lossy_settings = lossy.map(|(name, _)| format!("{name}={}", value(name))).collect();
        let count = |name| value(name).parse::<u64>().ok();
        let clients = count("rpl_semi_sync_source_clients").max(count("rpl_semi_sync_master_clients"));
        self.replicas = count("slaves_connected").max(clients.filter(|clients| *clients > 0));
    }

    /// Whether this is the recorded primary, or the store has none yet.
    pub(crate) fn is_known(&self) -> bool {
        self.record.as_ref().is_none_or(|record| record.primary.is(&self.identity))
    }

    /// Whether it is the primary of `record`, is read-only, and knows of no successor. One node
    /// does not speak for a cluster.
    pub(crate) fn has_yielded(&self, record: &Record) -> bool {
        let is_alone = record.primary.cluster.is_empty() && record.primary.server == self.identity.server;
        self.is_read_only && is_alone && self.is_known()
    }

    /// Whether it has a replica whose promotion nothing would coordinate.
    pub(crate) fn shows_replicas(&self) -> bool {
        self.identity.cluster.is_empty() && self.replicas > Some(0)
    }

    pub(crate) fn may_hide_replicas(&self) -> bool {
        self.identity.cluster.is_empty() && self.has_binary_log && self.replicas.is_none()
    }

    /// The risks for a session with this `ttl`.
    pub(crate) fn risks(&self, config: &MysqlConfig, ttls: LiveTtls, ttl: Option<Duration>) -> Vec<Risk> {
        let may_lose_ttls =
            config.failover != Failover::None && self.has_binary_log && self.identity.cluster.is_empty();
        let of_hold = if may_lose_ttls { ttls.risk(config.hold, ttl) } else { None };
        let of_replication = if config.failover == Failover::Auto { self.replication_risk() } else { None };
        let of_loss = if config.accepts_loss { None } else { self.risk_of_loss() };
        of_replication.into_iter().chain(of_hold).chain(of_loss).collect()
    }

    /// The other nodes of a cluster have each commit.
    fn risk_of_loss(&self) -> Option<Risk> {
        if self.lossy_settings.is_empty() || !self.identity.cluster.is_empty() {
            return None;
        }
        let message = format!(
            "a crash of the server would lose items, the records of jobs and shared values, because it has {}; \
             set that to 1, or accept the loss with durability=none in the url",
            self.lossy_settings.join(" and ")
        );
        Some(Risk::new(RiskKind::Volatile, message))
    }

    pub(crate) fn replication_risk(&self) -> Option<Risk> {
        if !self.is_known() {
            let message = "this server was promoted or restored, and the former primary may still grant; make \
                           that one read-only and name both in the url, or stop it and run `hactl confirm-primary`";
            return Some(Risk::new(RiskKind::Unconfirmed, message));
        }
        if !self.shows_replicas() {
            return None;
        }
        if self.record.as_ref().is_some_and(|record| record.is_accepted) {
            return Some(Risk::new(RiskKind::ManualFailover, HIDDEN_REPLICAS));
        }
        let message = "the primary has a replica whose promotion could give a grant two holders; use Galera or \
                       group replication, or add to the url failover=async if the old primary is always stopped \
                       first, or failover=none if no replica is ever promoted";
        Some(Risk::new(RiskKind::UnsafeStore, message))
    }
}

/// The rank of a writable server: its promotions, then whether it is the recorded primary, then its takeover.
pub(crate) fn rank(probe: &Probe) -> impl Ord + use<> {
    Reverse((probe.promotions, probe.record.is_some() && probe.is_known(), probe.named_since))
}

/// Refuses writable servers with different stores.
pub(crate) fn refuse_strangers(operation: &'static str, servers: &[(String, &Probe)]) -> Result<(), Error> {
    let mut stores = servers.iter().filter_map(|(name, it)| Some((name, it.record.as_ref()?.origin)));
    let Some((one, origin)) = stores.next() else { return Ok(()) };
    match stores.find(|(_, other)| *other != origin) {
        Some((other, _)) => Err(Error::new(ErrorKind::InvalidInput, operation).because(format_args!(
            "{one} and {other} accept writes and have different stores, which do not know of each other's \
             locks; name the servers of one cluster only"
        ))),
        None => Ok(()),
    }
}

/// Refuses `chosen` if it is a former primary, whose successor has `served` this process.
pub(crate) fn refuse_former(operation: &'static str, chosen: &Probe, served: &Probe) -> Result<(), Error> {
    let origin = |it: &Probe| it.record.as_ref().map(|record| record.origin);
    if origin(chosen) == origin(served)
        && chosen.promotions < served.promotions
        && !chosen.identity.is(&served.identity)
    {
        let reason = "it is a former primary, and this process has used its successor; start that one, or \
                      restart this process if the database has gone back for good";
        return Err(unavailable(operation, reason));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(version: &str, values: &[(&str, &'static str)]) -> Probe {
        let mut probe = Probe { version: version.to_owned(), ..Probe::default() };
        probe.describe(|name| values.iter().find(|(key, _)| *key == name).map_or("", |(_, value)| value));
        probe
    }

    fn after(former: &Probe, server: Probe) -> Probe {
        Probe { record: Some(Record { primary: former.identity.clone(), ..Record::default() }), ..server }
    }

    #[test]
    fn a_member_of_the_same_group_needs_no_evidence_unless_the_group_has_several_writers() {
        let member = |uuid, is_single| {
            let group = ("group_replication_group_name", "g");
            server("8.4.0", &[("server", uuid), group, ("group_replication_single_primary_mode", is_single)])
        };
        assert!(after(&member("a", "ON"), member("b", "ON")).is_known());
        assert!(!after(&member("a", "OFF"), member("b", "OFF")).is_known());
    }

    #[test]
    fn mysql_shows_only_its_semi_synchronous_replicas() {
        let stock = server("8.4.0", &[("log_bin", "ON"), ("rpl_semi_sync_source_clients", "0")]);
        assert!(stock.may_hide_replicas() && stock.replication_risk().is_none());
        let semi = server("8.4.0", &[("log_bin", "ON"), ("rpl_semi_sync_source_clients", "1")]);
        assert_eq!(semi.replication_risk().unwrap().kind, RiskKind::UnsafeStore);
    }
}
