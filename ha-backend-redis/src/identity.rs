//! Checks that the host of the URL still leads to the server of an open connection.
//!
//! Managed services, balancers and DNS put another primary behind the same name, while connections
//! to the old one stay open. The old primary cannot tell: it has only lost a replica. So the check
//! opens a new connection, and needs one of two proofs that it has reached the same server:
//!
//! * The server reports the same id.
//! * The server refuses the login. The check then logs in as a random user, and the open connection
//!   finds that attempt in its server's `ACL LOG`.
//!
//! Nothing else counts. An error reply or a replica may belong to the new primary, and a balancer
//! has one address for all its servers.

use std::future::ready;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use ha_core::backend::LookUpMark;
use ha_core::runtime::{Runtime, within};
use ha_core::tls::TlsClient;
use redis::Value;

use crate::config::Address;
use crate::connection::{Connection, Dialer, Route, command};
use crate::error::{Failure, FailureKind};
use crate::info::ServerInfo;
use crate::login::{Credentials, ask_logged_in};

/// How often a check connects again after it has reached a replica. A balancer may spread
/// connections over the primary and its replicas.
const REPLICAS_MAX: usize = 8;

/// How many entries of the `ACL LOG` are read. A server keeps this many by default.
const LOG_ENTRIES: &[u8] = b"128";

const OPT_OUT: &str = "if no other server ever takes over this name, failover=none skips this check";
const REFUSED: &str = "give this process a valid password; without one, the check needs +acl|log";

/// The server that a new connection has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reached {
    SameServer,
    OtherPrimary,
}

/// One check of a name.
pub(crate) struct NameCheck<'a> {
    pub(crate) dialer: &'a Dialer,
    pub(crate) address: &'a Address,
    pub(crate) security: Option<TlsClient>,
    /// A connection that is logged in, and what its server has reported.
    pub(crate) open: &'a Connection,
    pub(crate) server: &'a ServerInfo,
    /// The look-up has to begin after this mark.
    pub(crate) since: LookUpMark,
    /// The time for the connections. A slow look-up has its own.
    pub(crate) limit: Duration,
}

impl NameCheck<'_> {
    /// Connects to each address of the name. Without evidence it fails like an outage.
    pub(crate) async fn run(&self) -> Result<Reached, Failure> {
        if self.server.id.is_none() {
            let text = format!("{} reports no run_id, so its replacement would go unnoticed", self.address);
            return Err(Failure::new(FailureKind::Unsupported, text).advising(OPT_OUT));
        }
        let asking = async {
            let routes = self.dialer.route_since(self.since, self.address).await?.orders();
            let answers = routes.iter().map(|route| self.follow(route)).collect();
            let concluding = conclude(&*self.dialer.runtime, self.limit / 4, answers);
            self.dialer.in_time(self.address, self.limit, concluding).await
        };
        asking.await.map_err(|failure| {
            let text = format!("cannot confirm that {} still leads to the same server", self.address);
            let advice = if failure.is_denial() { REFUSED } else { OPT_OUT };
            Failure::new(FailureKind::NotSent, format_args!("{text}: {failure}")).advising(advice)
        })
    }

    async fn follow(&self, route: &Route<'_>) -> Result<Reached, Failure> {
        let login = self.dialer.config.login.as_ref();
        let runtime = &self.dialer.runtime;
        for _ in 0..REPLICAS_MAX {
            let ask = |credentials| self.ask(route, credentials);
            match ask_logged_in(login, runtime, self.limit / 4, ask).await {
                Ok(found) if !found.is_primary => {}
                Ok(found) if found.id == self.server.id => return Ok(Reached::SameServer),
                Ok(_) => return Ok(Reached::OtherPrimary),
                Err(refusal) if refusal.is_denial() => {
                    let is_same = self.finds_own_attempt(route).await.unwrap_or(false);
                    return if is_same { Ok(Reached::SameServer) } else { Err(refusal) };
                }
                Err(failure) => return Err(failure),
            }
        }
        Err(Failure::new(FailureKind::Elsewhere, "it leads to a replica"))
    }

    async fn ask(&self, route: &Route<'_>, credentials: Option<Credentials>) -> Result<ServerInfo, Failure> {
        let connection = self.dialer.dial_by(route, self.security.as_ref()).await?;
        let logged_in = credentials.map(|credentials| credentials.send(&connection));
        let info = ServerInfo::ask(&connection, ServerInfo::IDENTITY);
        if let Some(logged_in) = logged_in {
            logged_in.await?;
        }
        info.await
    }

    /// Whether the server of the open connection logs a failed login by `route`. Servers do not
    /// replicate that log, and no other client knows the name of the user.
    async fn finds_own_attempt(&self, route: &Route<'_>) -> Result<bool, Failure> {
        let user = format!("ha-name-check-{:016x}", self.dialer.runtime.random());
        let connection = self.dialer.dial_by(route, self.security.as_ref()).await?;
        // The server refuses it, and writes its log before it answers.
        drop(connection.send(command(&[b"AUTH", user.as_bytes(), b"-"])).await);
        let log = self.open.send(command(&[b"ACL", b"LOG", LOG_ENTRIES])).await?;
        let user = Value::BulkString(user.into_bytes());
        let mut entries = log.as_sequence().unwrap_or_default().iter().filter_map(Value::as_sequence);
        Ok(entries.any(|fields| fields.contains(&user)))
    }
}

/// Combines the answers from the addresses of one name. Another primary at any of them decides, and
/// so does a refused login, which may come from one.
///
/// Once the same server has answered, the rest have `patience`. Otherwise one dead replica behind
/// the name would end every session.
async fn conclude(
    runtime: &dyn Runtime,
    patience: Duration,
    mut answers: FuturesUnordered<impl Future<Output = Result<Reached, Failure>>>,
) -> Result<Reached, Failure> {
    let decides = |answer: &Result<Reached, Failure>| match answer {
        Ok(reached) => *reached == Reached::OtherPrimary,
        Err(failure) => failure.is_denial(),
    };
    let mut failure = Failure::new(FailureKind::NotSent, "it has no address");
    loop {
        match answers.next().await {
            Some(answer) if decides(&answer) => return answer,
            Some(Ok(_same)) => break,
            Some(Err(next)) => failure = next,
            None => return Err(failure),
        }
    }
    let mut objections = answers.filter(|answer| ready(decides(answer)));
    within(runtime, patience, objections.next()).await.flatten().unwrap_or(Ok(Reached::SameServer))
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use ha_core::runtime::{BoxFuture, TokioRuntime};

    use super::Reached::{OtherPrimary, SameServer};
    use super::*;

    fn address(what: &str) -> BoxFuture<'static, Result<Reached, Failure>> {
        match what {
            "same" => Box::pin(ready(Ok(SameServer))),
            "other" => Box::pin(ready(Ok(OtherPrimary))),
            "error" => Box::pin(ready(Err(Failure::of_reply("LOADING")))),
            "refusal" => Box::pin(ready(Err(Failure::of_reply("WRONGPASS")))),
            _ => Box::pin(pending()),
        }
    }

    #[tokio::test]
    async fn one_address_has_to_lead_to_the_same_server_and_none_to_another_primary() {
        let runtime = TokioRuntime::current().unwrap();
        for (addresses, expected) in [
            ("error silent same", Some(SameServer)),
            ("same error other", Some(OtherPrimary)),
            ("other same", Some(OtherPrimary)),
            ("error error", None),
            ("same refusal", None),
            ("refusal same", None),
            ("", None),
        ] {
            let answers = addresses.split_whitespace().map(address).collect();
            let found = conclude(&runtime, Duration::from_millis(50), answers).await;
            assert_eq!(found.ok(), expected, "{addresses}");
        }
    }
}
