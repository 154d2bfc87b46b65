//! One question to several at once.

use ha_core::tls::TlsClient;
use redis::Value;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::place::Testimony;
use super::{cluster, sentinel};
use crate::connection::command;
use crate::failure::{Failure, FailureKind};
use crate::site::Address;
use crate::wire::Dialer;

/// What is to be found out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// Who the primary of this name is.
    Sentinel(String),
    /// Which node has this slot.
    Cluster(u16),
}

impl Question {
    fn commands(&self) -> Vec<Vec<&[u8]>> {
        match self {
            // In this order: an address is never older than the epoch that is told with it.
            Self::Sentinel(master) => vec![
                vec![b"SENTINEL", b"MASTER", master.as_bytes()],
                vec![b"SENTINEL", b"GET-MASTER-ADDR-BY-NAME", master.as_bytes()],
            ],
            Self::Cluster(_) => vec![vec![b"CLUSTER", b"SLOTS"], vec![b"CLUSTER", b"NODES"]],
        }
    }
}

/// What came of it.
#[derive(Debug, Default)]
pub(super) struct Asked {
    pub(super) testimonies: Vec<Testimony>,
    /// How many were asked.
    pub(super) count: usize,
    /// Why one of them did not answer.
    pub(super) failure: Option<Failure>,
}

impl Asked {
    /// Whether all who were asked name the same primary.
    pub(super) fn is_unanimous(&self) -> bool {
        self.testimonies.len() == self.count
            && self.testimonies.windows(2).all(|pair| pair[0].name == pair[1].name)
    }
}

/// Whoever asks.
#[derive(Clone)]
struct Asker {
    dialer: Dialer,
    security: Option<TlsClient>,
    question: Question,
}

/// Asks all of `whom`, until `enough` have answered or the time for it is over.
pub(super) async fn ask(dialer: &Dialer, whom: Vec<Address>, question: &Question, enough: usize) -> Asked {
    let security = match dialer.security() {
        Ok(security) => security,
        Err(failure) => return Asked { count: whom.len(), failure: Some(failure), ..Asked::default() },
    };
    let asker = Asker { dialer: dialer.clone(), security, question: question.clone() };
    let mut asked = Asked { count: whom.len(), ..Asked::default() };
    let (answers, mut answered) = mpsc::unbounded_channel();
    for address in whom {
        let (asker, answers) = (asker.clone(), answers.clone());
        let task = async move {
            // Enough may have answered.
            answers.send(asker.ask_in_time(&address).await).ok();
        };
        dialer.runtime.spawn("redis-ask", Box::pin(task));
    }
    drop(answers);
    while let Some(answer) = answered.recv().await {
        match answer {
            Ok(testimony) => asked.testimonies.push(testimony),
            Err(failure) => {
                tracing::debug!(%failure, "cannot ask for the primary");
                // Being refused says more than silence.
                if asked.failure.is_none() || !failure.is_transient() {
                    asked.failure = Some(failure);
                }
            }
        }
        if asked.testimonies.len() >= enough {
            break;
        }
    }
    asked
}

impl Asker {
    async fn ask_in_time(&self, address: &Address) -> Result<Testimony, Failure> {
        self.dialer.in_time(address, self.dialer.config.timeout / 2, self.ask(address)).await
    }

    async fn ask(&self, address: &Address) -> Result<Testimony, Failure> {
        let connection = self.dialer.dial(address, self.security.clone(), CancellationToken::new()).await?;
        let send = |parts: &[&[u8]]| connection.send(command(parts));
        let login = match &self.question {
            Question::Sentinel(_) => &self.dialer.config.sentinel_login,
            Question::Cluster(_) => &self.dialer.config.login,
        };
        // All of it goes out before anything is answered.
        let logged_in = login.as_ref().map(|login| send(&login.command()));
        let answers: Vec<_> = self.question.commands().iter().map(|parts| send(parts)).collect();
        if let Some(logged_in) = logged_in {
            logged_in.await.map_err(|failure| failure.of_login().instead_of_the_primary(address))?;
        }
        let mut told = Vec::with_capacity(answers.len());
        for answer in answers {
            told.push(match answer.await {
                Ok(reply) => reply,
                // The user may lack the right to one of two questions to a sentinel.
                Err(failure) if failure.kind == FailureKind::Denied && !told.is_empty() => Value::Nil,
                Err(failure) => return Err(failure.instead_of_the_primary(address)),
            });
        }
        let testimony = match (&self.question, &told[..]) {
            (Question::Sentinel(_), [master, named]) => sentinel::testimony(master, named),
            (Question::Cluster(slot), [slots, nodes]) => cluster::testimony(address, *slot, slots, nodes),
            _ => Err("it answers too little"),
        };
        testimony.map_err(|reason| Failure::new(FailureKind::NotSent, format_args!("{address}: {reason}")))
    }
}
