//! Tries the requests that a service needs later: a renewal, a watch, and ending a session. A proxy or
//! a missing right can break each of them while commits work.

use std::sync::Arc;
use std::time::Duration;

use ha::spi::{
    Backend, Key, Name, RiskKind, Session, SessionRequest, Txn, WatchEvent, WatchStream, WatchTarget,
};
use ha::{Error, ErrorKind};
use tokio::sync::oneshot;

use super::{Findings, Passed};
use crate::failure::{Cause, Failure, Result};
use crate::operate::{Operator, bench};

const RENEWAL_ADVICE: &str =
    "every grant would end within the ttl; check the rights, and any proxy on the way";
const WATCH_ADVICE: &str =
    "no waiter would get its turn; check the rights, and that any proxy passes streams";
const TAKEOVER_ADVICE: &str = "the successor of a crashed process has to wait for the ttl";

pub(super) async fn examine(operator: &Operator) -> Findings {
    let findings = async {
        let trial = Trial::new(operator)?;
        let (done, findings) = oneshot::channel();
        // A session has to be used on the runtime of its request.
        operator.node.runtime().spawn("doctor", Box::pin(async move { drop(done.send(trial.run().await)) }));
        findings.await.map_err(Failure::own("try a session"))?
    };
    findings.await.unwrap_or_else(|failure| vec![("renewal", Err(failure))])
}

struct Trial {
    backend: Arc<dyn Backend>,
    request: SessionRequest,
    /// The entry that is watched.
    key: Key,
    patience: Duration,
}

impl Trial {
    fn new(Operator { settings, node, .. }: &Operator) -> Result<Self> {
        let (_, url) = settings.config.clone().into_builder()?;
        let name = Name::parse(&format!("doctor-{:016x}", node.runtime().random()))?;
        let request = SessionRequest::observer(Name::parse(node.namespace())?, name, node.runtime());
        Ok(Self {
            backend: ha::config::open(&url)?,
            key: node.store().collection(bench::COLLECTION)?.key(request.node.as_str())?,
            request: request.with_ttl(settings.ttl()),
            patience: settings.patience(),
        })
    }

    /// Each check has a new session, because one that hangs can outlast the ttl.
    async fn run(self) -> Result<Findings> {
        let renewed = self.in_session(|session| async move { session.renew().await.map(drop) }).await?;
        let watched = self.in_session(|session| self.watch(session)).await?;
        let other = self.open().await?;
        let risks = self.in_time(other.risks()).await.unwrap_or_default();
        let id = other.id();
        let ended = self.in_session(|session| async move { session.end(id).await }).await;
        drop(self.in_time(other.close()).await);
        let judge = |result: Result<()>, success: &str, advice| match result {
            Ok(()) => Ok(Passed::Fine(success.to_owned())),
            Err(failure) => Err(Failure::new(failure.cause, format_args!("{failure}; {advice}"))),
        };
        let takeover = judge(ended?, "one session has ended another", TAKEOVER_ADVICE);
        // `status` reports these only once the namespace has such data.
        let loss =
            risks.into_iter().filter(|risk| matches!(risk.kind, RiskKind::Volatile | RiskKind::Unreplicated));
        let findings = vec![
            ("renewal", judge(renewed, "a session was renewed", RENEWAL_ADVICE)),
            ("watch", judge(watched, "a watch has reported a change", WATCH_ADVICE)),
            ("takeover", takeover.or_else(|failure| Ok(Passed::Warning(failure.to_string())))),
        ];
        Ok(findings
            .into_iter()
            .chain(loss.map(|risk| ("durability", Ok(Passed::Warning(risk.message)))))
            .collect())
    }

    /// The outer error says that there was no session.
    async fn in_session<F>(&self, check: impl FnOnce(Arc<dyn Session>) -> F) -> Result<Result<()>>
    where
        F: Future<Output = std::result::Result<(), Error>>,
    {
        let session = self.open().await?;
        let result = self.in_time(check(Arc::clone(&session))).await;
        drop(self.in_time(session.close_last()).await);
        Ok(result)
    }

    async fn open(&self) -> Result<Arc<dyn Session>> {
        self.in_time(self.backend.open_session(self.request.clone())).await
    }

    async fn watch(&self, session: Arc<dyn Session>) -> std::result::Result<(), Error> {
        let mut watch = session.watch(WatchTarget::Entry(self.key.clone()));
        let is_new = |event: &WatchEvent| matches!(event, WatchEvent::Changed { .. });
        until(&mut watch, |event| matches!(event, WatchEvent::Snapshot { .. })).await?;
        // An entry of the session would be refused during a hold.
        let created = session.commit(Txn::new().create(self.key.clone(), "x")).await?.committed();
        let limit = self.patience.min(session.ttl().unwrap_or(Duration::MAX)) / 2;
        let seen = tokio::time::timeout(limit, until(&mut watch, is_new)).await;
        let stamps = created.into_iter().flat_map(|committed| committed.stamps).flatten();
        let deletion = stamps.fold(Txn::new(), Txn::delete);
        drop(session.commit(deletion).await?);
        seen.unwrap_or_else(|_| Err(no_event()))
    }

    async fn in_time<T>(&self, call: impl Future<Output = std::result::Result<T, Error>>) -> Result<T> {
        let late = |_| Failure::new(Cause::Unreachable, format_args!("no answer within {:?}", self.patience));
        Ok(tokio::time::timeout(self.patience, call).await.map_err(late)??)
    }
}

async fn until(
    watch: &mut WatchStream,
    is_wanted: impl Fn(&WatchEvent) -> bool,
) -> std::result::Result<(), Error> {
    while !is_wanted(&watch.next().await.ok_or_else(no_event)?) {}
    Ok(())
}

fn no_event() -> Error {
    Error::new(ErrorKind::Unavailable, "watch an entry").because("its change was not reported")
}
