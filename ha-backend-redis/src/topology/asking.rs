//! Asks sentinels or the nodes of a cluster for the primary, several at once.

use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::log;
use ha_core::runtime::within;
use ha_core::tls::TlsClient;
use redis::Value;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::primary::Report;
use super::{cluster, sentinel};
use crate::config::Address;
use crate::connection::{Dialer, command};
use crate::error::{Failure, FailureKind};
use crate::login::{Credentials, ask_logged_in};

/// How long a settled question waits for an address that was silent. It may be back.
const GRACE: Duration = Duration::from_millis(25);
/// The most addresses that are remembered as silent. Those of pods never come back.
const SILENT_MAX: usize = 256;

/// A question about the primary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// Which server is the primary of this name.
    Sentinel(String),
    /// The same, and which sentinel answers, and which others it knows.
    Census(String),
    /// Which node has this slot.
    Cluster(u16),
}

impl Question {
    fn commands(&self) -> Vec<Vec<&[u8]>> {
        let (Self::Sentinel(master) | Self::Census(master)) = self else {
            return vec![vec![b"CLUSTER", b"SLOTS"], vec![b"CLUSTER", b"NODES"]];
        };
        // In this order the address is never older than the epoch that comes with it.
        let mut commands: Vec<Vec<&[u8]>> = vec![
            vec![b"SENTINEL", b"MASTER", master.as_bytes()],
            vec![b"SENTINEL", b"GET-MASTER-ADDR-BY-NAME", master.as_bytes()],
        ];
        if matches!(self, Self::Census(_)) {
            commands.push(vec![b"SENTINEL", b"MYID"]);
            commands.push(vec![b"SENTINEL", b"SENTINELS", master.as_bytes()]);
        }
        commands
    }
}

/// The answers to one question.
#[derive(Debug, Default)]
pub(super) struct Reports {
    pub(super) reports: Vec<Report>,
    /// How many sentinels or nodes were asked.
    pub(super) count: usize,
    /// Why one of them did not answer.
    pub(super) failure: Option<Failure>,
}

impl Reports {
    /// Whether all of them answered, and name the same primary.
    pub(super) fn is_unanimous(&self) -> bool {
        self.reports.len() == self.count && self.reports.windows(2).all(|pair| pair[0].name == pair[1].name)
    }
}

/// Asks one sentinel or node.
#[derive(Clone)]
struct Asker {
    dialer: Dialer,
    security: Option<TlsClient>,
    question: Question,
}

/// The addresses that have not answered their latest question.
#[derive(Clone, Debug, Default)]
pub(super) struct Silent(Arc<Mutex<HashSet<Address>>>);

impl Silent {
    fn note(&self, address: &Address, has_answered: bool) {
        let mut silent = lock(&self.0);
        if has_answered {
            silent.remove(address);
            return;
        }
        if silent.len() >= SILENT_MAX {
            silent.clear();
        }
        silent.insert(address.clone());
    }

    fn has_all(&self, addresses: &[Address]) -> bool {
        let silent = lock(&self.0);
        addresses.iter().all(|address| silent.contains(address))
    }
}

/// Whether these answers settle a question.
pub(super) type IsDecided<'a> = &'a (dyn Fn(&[Report]) -> bool + Sync);

/// When to stop waiting for further answers.
#[derive(Clone, Copy)]
pub(super) enum Until<'a> {
    Answers(usize),
    /// Until the question is settled, and only [`Silent`] addresses are left. One that is merely slower
    /// than the majority may be the only one that knows of a failover.
    Decided(IsDecided<'a>),
}

/// Asks all `candidates` at once. Each has a time limit.
pub(super) async fn ask(
    dialer: &Dialer,
    silent: &Silent,
    mut candidates: Vec<Address>,
    question: &Question,
    until: Until<'_>,
) -> Reports {
    let mut asked = Reports { count: candidates.len(), ..Reports::default() };
    let security = match dialer.security() {
        Ok(security) => security,
        Err(failure) => return Reports { failure: Some(failure), ..asked },
    };
    let asker = Asker { dialer: dialer.clone(), security, question: question.clone() };
    let (answers, mut answered) = mpsc::unbounded_channel();
    for address in candidates.iter().cloned() {
        let asker = asker.clone();
        let answers = answers.clone();
        let silent = silent.clone();
        let task = async move {
            let answer = asker.ask_in_time(&address).await;
            silent.note(&address, answer.is_ok());
            // The receiver is gone once enough have answered.
            answers.send((address, answer)).ok();
        };
        dialer.runtime.spawn("redis-ask", Box::pin(task));
    }
    drop(answers);
    loop {
        let next = match until {
            Until::Answers(enough) if asked.reports.len() >= enough => None,
            Until::Decided(is_decided) if silent.has_all(&candidates) && is_decided(&asked.reports) => {
                within(&*dialer.runtime, GRACE, answered.recv()).await.flatten()
            }
            _ => answered.recv().await,
        };
        let Some((address, answer)) = next else { return asked };
        if let Some(at) = candidates.iter().position(|candidate| *candidate == address) {
            candidates.swap_remove(at);
        }
        match answer {
            Ok(report) => asked.reports.push(report),
            Err(failure) => {
                log::debug!(%failure, "cannot ask for the primary");
                // A refusal says more than silence.
                if asked.failure.is_none() || !failure.is_transient() || failure.is_refused_login() {
                    asked.failure = Some(failure);
                }
            }
        }
    }
}

impl Asker {
    async fn ask_in_time(&self, address: &Address) -> Result<Report, Failure> {
        let login = match &self.question {
            Question::Sentinel(_) | Question::Census(_) => &self.dialer.config.sentinel_login,
            Question::Cluster(_) => &self.dialer.config.login,
        };
        let limit = self.dialer.config.timeout / 2;
        let ask = |credentials| self.dialer.in_time(address, limit, self.ask(address, credentials));
        ask_logged_in(login.as_ref(), &self.dialer.runtime, limit / 2, ask).await
    }

    async fn ask(&self, address: &Address, credentials: Option<Credentials>) -> Result<Report, Failure> {
        let route = self.dialer.route(address).await?.in_turn(self.dialer.runtime.random());
        let connection = self.dialer.dial(&route, self.security.as_ref(), CancellationToken::new()).await?;
        let send = |parts: &[&[u8]]| connection.send(command(parts));
        // All commands go out before the first answer is awaited.
        let logged_in = credentials.map(|credentials| credentials.send(&connection));
        let answers: Vec<_> = self.question.commands().iter().map(|parts| send(parts)).collect();
        if let Some(logged_in) = logged_in {
            logged_in.await.map_err(|failure| failure.instead_of_the_primary(address))?;
        }
        let mut told = Vec::with_capacity(answers.len());
        for answer in answers {
            told.push(match answer.await {
                Ok(reply) => reply,
                // The user may lack the right to the second question.
                Err(failure) if failure.kind == FailureKind::Denied && !told.is_empty() => Value::Nil,
                // An old sentinel does not know the further ones.
                Err(_) if told.len() >= 2 => Value::Nil,
                Err(failure) => return Err(failure.instead_of_the_primary(address)),
            });
        }
        let report = match (&self.question, &told[..]) {
            (Question::Sentinel(_), [master, named]) => sentinel::report(master, named),
            (Question::Census(_), [master, named, id, others]) => sentinel::report(master, named)
                .map(|report| Report { reporter: sentinel::reporter(id, others), ..report }),
            (Question::Cluster(slot), [slots, nodes]) => cluster::report(address, *slot, slots, nodes),
            _ => Err("its answer is incomplete"),
        };
        report.map_err(|reason| Failure::new(FailureKind::NotSent, format_args!("{address}: {reason}")))
    }
}
