//! What a server says of its replication and of the ttls in use, and the risks that follow from that.
//!
//! `sql/replication.sql` decides. Connecting, `status` and `doctor` all use this one call.

use std::time::Duration;

use ha_core::backend::{LiveTtls, least_hold};
use ha_core::spi::{Risk, RiskKind};
use ha_core::{Error, ErrorKind, log};

use crate::client::{Connection, Dialer, ON_PRIMARY};
use crate::config::{Failover, PostgresConfig};
use crate::error::malformed;
use crate::keys::bigint;
use crate::schema;
use crate::wire::{Argument, Fields, Mismatch, Record};

const CONFIRM: &str = "confirm the primary";

/// How the store keeps one holder when a standby is promoted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Standing {
    /// The URL has declared how, with its option `failover`.
    Declared,
    /// No standby is visible. A promoted one would wait for evidence, or for an operator.
    Single,
    /// Each commit waits for each standby, so any of them can take over.
    Synchronous,
    /// An answer counts once most of three or more members have it.
    Majority,
    /// A standby has come that could not take over by itself.
    Manual,
    /// Such a standby was there at the first use, so new processes take no grants.
    Refused,
    /// This server has taken the place of another one, and has no evidence that the other has stopped.
    Unconfirmed,
    /// Most members do not follow this server.
    NoMajority,
}

/// The answer of `ha.survey`.
#[derive(Clone, Debug)]
pub(crate) struct Survey {
    pub(crate) standing: Standing,
    members: String,
    ttls: LiveTtls,
    flushes: bool,
}

impl Survey {
    /// Asks the server of `connection` about the namespace `space`. The server takes the store over if it
    /// was promoted and there is evidence, such as the read-only servers that the connection has seen.
    pub(crate) async fn ask(
        connection: &Connection,
        config: &PostgresConfig,
        operation: &'static str,
        schema: &str,
        space: Vec<u8>,
    ) -> Result<Self, Error> {
        let (addresses, slots): (Vec<_>, Vec<_>) =
            connection.demoted.iter().map(|it| (it.address.as_str(), it.slot.as_str())).unzip();
        let stopped = connection.demoted.iter().filter(|it| it.knows_no_successor);
        let arguments = [
            Argument::new(space),
            Argument::new(config.failover == Failover::Auto),
            Argument::new(bigint(least_hold(config.hold).as_micros())),
            Argument::new(connection.server.address.as_str()),
            Argument::new(addresses),
            Argument::new(slots),
            Argument::new(Vec::from_iter(stopped.map(|it| it.address.as_str()))),
        ];
        let text = format!("/* {operation} */ call \"{schema}\".survey($1, $2, $3, $4, $5, $6, $7, null)");
        let arguments = Vec::from_iter(&arguments);
        let row =
            connection.answer(operation, config.timeout, connection.call(schema, text, &arguments)).await?;
        Self::read(&row).map_err(|mismatch| malformed(operation, mismatch))
    }

    fn read(row: &tokio_postgres::Row) -> Result<Self, Mismatch> {
        let Record(answer) = row.try_get(0).map_err(Mismatch::new)?;
        let mut fields = Fields::of(answer)?;
        let standing = match &*fields.read::<bytes::Bytes>("standing")? {
            b"declared" => Standing::Declared,
            b"single" => Standing::Single,
            b"synchronous" => Standing::Synchronous,
            b"majority" => Standing::Majority,
            b"manual" => Standing::Manual,
            b"refused" => Standing::Refused,
            b"unconfirmed" => Standing::Unconfirmed,
            b"no-majority" => Standing::NoMajority,
            _ => return Err(Mismatch::new("its standing is unknown")),
        };
        let members = String::from_utf8_lossy(&fields.read::<bytes::Bytes>("members")?).into_owned();
        let shortest = Duration::from_micros(fields.read("shortest")?);
        let longest = Duration::from_micros(fields.read("longest")?);
        if fields.read("is_first_on_managed")? {
            log::warn!(
                "this managed service may hide its standbys; one that it promotes grants nothing until an \
                 operator runs `hactl confirm-primary`, unless the url has failover=async"
            );
        }
        Ok(Self { standing, members, ttls: LiveTtls::new(shortest, longest), flushes: fields.read("fsync")? })
    }

    /// Fails if the server of `connection` serves no session.
    pub(crate) fn require_service(
        &self,
        connection: &Connection,
        operation: &'static str,
    ) -> Result<(), Error> {
        let is_waiting = matches!(self.standing, Standing::Unconfirmed | Standing::NoMajority);
        match self.replication_risk() {
            Some(risk) if is_waiting => {
                Err(connection.error(ErrorKind::Unavailable, operation).because(risk.message))
            }
            _ => Ok(()),
        }
    }

    /// The risks for a session with this `ttl`.
    pub(crate) fn risks(&self, config: &PostgresConfig, ttl: Option<Duration>) -> Vec<Risk> {
        let may_lose_ttls = match self.standing {
            Standing::Declared => config.failover == Failover::Async,
            Standing::Single | Standing::Synchronous => false,
            _ => true,
        };
        let of_hold = if may_lose_ttls { self.ttls.risk(config.hold, ttl) } else { None };
        self.replication_risk().into_iter().chain(of_hold).chain(self.risk_of_loss(config)).collect()
    }

    fn risk_of_loss(&self, config: &PostgresConfig) -> Option<Risk> {
        let has_copies = matches!(self.standing, Standing::Synchronous | Standing::Majority)
            || config.failover == Failover::Sync;
        let message = "a crash of the server would lose items, the records of jobs and shared values, because it has \
                       fsync=off; turn that on, or accept the loss with durability=none in the url";
        (!self.flushes && !has_copies && !config.accepts_loss).then(|| Risk::new(RiskKind::Volatile, message))
    }

    fn replication_risk(&self) -> Option<Risk> {
        const REMEDIES: &str = "name each standby in synchronous_standby_names and wait for all of them, or run \
                                three servers whose standbys have replication slots";
        let (kind, message) = match self.standing {
            Standing::Declared | Standing::Single | Standing::Synchronous | Standing::Majority => return None,
            Standing::Manual => (
                RiskKind::ManualFailover,
                format!("a promoted standby would wait for `hactl confirm-primary`; {REMEDIES}"),
            ),
            Standing::Refused => (
                RiskKind::UnsafeStore,
                format!(
                    "the primary has a standby whose promotion could give a grant two holders; {REMEDIES}, or \
                     add to the url failover=async if the old primary is always stopped first, or \
                     failover=none if no standby is ever promoted"
                ),
            ),
            Standing::Unconfirmed => (
                RiskKind::Unconfirmed,
                "this server was promoted or restored, and the former primary may still grant; make that one \
                 read-only and name both in the url, or stop it and run `hactl confirm-primary`"
                    .to_owned(),
            ),
            Standing::NoMajority => (
                RiskKind::NoMajority,
                format!(
                    "most of the members ({}) do not follow this server, or it is none of them; let them stream from it with their \
                     replication slots, or run `hactl confirm-primary` if no other server is a primary",
                    self.members
                ),
            ),
        };
        Some(Risk::new(kind, message))
    }
}

/// Lets the newest primary serve. Returns false if it does so anyway.
pub(crate) async fn confirm_primary(dialer: &Dialer) -> Result<bool, Error> {
    let config = dialer.config();
    let connection = dialer.dial(CONFIRM).await?;
    let schema = schema::ensure(&connection, dialer, CONFIRM).await?;
    let survey = Survey::ask(&connection, config, CONFIRM, &schema, Vec::new()).await?;
    if survey.require_service(&connection, CONFIRM).is_ok() {
        return Ok(false);
    }
    if let Some(rival) = &connection.rival {
        return Err(connection.error(ErrorKind::InUse, CONFIRM).because(format_args!(
            "{rival} accepts writes too, so it may still grant; stop that server, or make it read-only"
        )));
    }
    let query =
        format!("{ON_PRIMARY} select \"{schema}\".confirm_primary({})", least_hold(config.hold).as_micros());
    let row =
        connection.answer(CONFIRM, config.timeout, connection.client.query_typed_one(&query, &[])).await?;
    row.try_get(0).map_err(|error| malformed(CONFIRM, &error).with_source(error))
}
