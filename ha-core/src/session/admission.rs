//! Keeps a new process from taking grants, or from storing lasting data, where the set-up of the store
//! endangers them.
//!
//! The check is made with the first session. A process that has passed it once is never refused, so a
//! change of the store stops no running service. One that has not can still read, complete items and steer.
//!
//! A namespace records its first lasting data. From then on a volatile store refuses no process, so the
//! loss of a replica does not keep a service from restarting.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use super::client::{Client, Work};
use super::format::{self, Record};
use super::shared::Shared;
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::spi::{Page, Risk, RiskKind, Session, Stamp, Txn};
use crate::sync::lock;

/// Whether this process may take grants, and whether it may store lasting data.
#[derive(Debug, Default)]
pub(crate) struct Admission {
    grants: Gate,
    data: Gate,
    /// Whether the record of the namespace says that it has lasting data, or is about to.
    has_data: AtomicBool,
}

#[derive(Debug, Default)]
struct Gate(Mutex<Verdict>);

#[derive(Clone, Debug, Default)]
enum Verdict {
    #[default]
    Unknown,
    Admitted,
    Refused(Risk),
}

impl Admission {
    /// Asks a new session for the risks of its store, unless the process may take grants already.
    pub(super) async fn examine(&self, session: &dyn Session) -> Result<Option<Vec<Risk>>, Error> {
        let is_admitted = matches!(*lock(&self.grants.0), Verdict::Admitted);
        if is_admitted || session.ttl().is_none() { Ok(None) } else { session.risks().await.map(Some) }
    }

    /// Notes what the record of the namespace says, and the `risks` if they were read.
    pub(super) fn note(&self, has_data: bool, risks: Option<Vec<Risk>>) {
        self.has_data.store(has_data, Ordering::Relaxed);
        let Some(risks) = risks else { return };
        self.grants.judge(&risks, RiskKind::refuses_grants);
        self.data.judge(&risks, |kind| kind.refuses_data(has_data));
    }
}

impl Gate {
    fn judge(&self, risks: &[Risk], refuses: impl Fn(RiskKind) -> bool) {
        let mut verdict = lock(&self.0);
        if !matches!(*verdict, Verdict::Admitted) {
            let refusal = risks.iter().find(|risk| refuses(risk.kind));
            *verdict = refusal.cloned().map_or(Verdict::Admitted, Verdict::Refused);
        }
    }

    fn refusal(&self) -> Option<Risk> {
        match &*lock(&self.0) {
            Verdict::Refused(risk) => Some(risk.clone()),
            Verdict::Unknown | Verdict::Admitted => None,
        }
    }

    async fn pass(&self, shared: &Arc<Shared>, operation: &'static str, name: &str) -> Result<(), Error> {
        shared.refuse_fork(operation, name)?;
        if self.refusal().is_none() {
            return Ok(());
        }
        // The cause may be gone. Without an answer, the earlier verdict stands.
        drop(Box::pin(examine_again(shared)).await);
        match self.refusal() {
            Some(Risk { message, .. }) => Err(Error::new(ErrorKind::Unsupported, operation)
                .on(format_args!("{name:?}"))
                .because(message)),
            None => Ok(()),
        }
    }
}

/// Fails if this process must not ask for the grant `name`.
pub(crate) async fn admit(shared: &Arc<Shared>, operation: &'static str, name: &str) -> Result<(), Error> {
    shared.admission().grants.pass(shared, operation, name).await
}

/// Fails if this process must not store new lasting data in `name`.
pub(crate) async fn admit_data(
    shared: &Arc<Shared>,
    operation: &'static str,
    name: &str,
) -> Result<(), Error> {
    let admission = shared.admission();
    admission.data.pass(shared, operation, name).await?;
    if shared.capabilities().may_be_volatile && !admission.has_data.swap(true, Ordering::Relaxed) {
        let client = Client::of(shared);
        let work = Work::begin(&client);
        let task = async move {
            if let Err(error) = record_data(&client).await {
                log::debug!(%error, "the first use for lasting data is not recorded; the next session tries again");
            }
            drop(work);
        };
        shared.runtime().spawn("record data", Box::pin(task));
    }
    Ok(())
}

/// Whether the namespace was used for lasting data while its store was durable.
pub(crate) async fn has_data(client: &Arc<Client>) -> Result<bool, Error> {
    Ok(read_record(client).await?.is_some_and(|(_, record)| record.has_data))
}

async fn examine_again(shared: &Arc<Shared>) -> Result<(), Error> {
    let client = Client::of(shared);
    let risks = client.risks().await?;
    shared.admission().note(has_data(&client).await?, Some(risks));
    Ok(())
}

async fn record_data(client: &Arc<Client>) -> Result<(), Error> {
    match read_record(client).await? {
        Some((stamp, mut record)) if !record.has_data && record.closed.is_none() => {
            record.has_data = true;
            client.commit(Txn::new().update(stamp, format::encode(&record))).await.map(drop)
        }
        _ => Ok(()),
    }
}

async fn read_record(client: &Arc<Client>) -> Result<Option<(Stamp, Record)>, Error> {
    let key = format::key();
    let listing = client.list(key.collection().clone(), Page::only(key.name().clone())).await?;
    listing.entries().first().map(|entry| Ok((entry.stamp().clone(), format::decode(entry)?))).transpose()
}
