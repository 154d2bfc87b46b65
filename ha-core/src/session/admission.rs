//! Keeps a new process from taking grants on a store whose set-up endangers them.
//!
//! The check is made with the first session. A process that has passed it once is never refused, so a
//! change of the store stops no running service. One that has not can still read, add items and steer.

use std::sync::{Arc, Mutex};

use super::client::Client;
use super::shared::Shared;
use crate::error::{Error, ErrorKind};
use crate::spi::{Risk, Session};
use crate::sync::lock;

/// Whether this process may take grants.
#[derive(Debug, Default)]
pub(crate) struct Admission(Mutex<Verdict>);

#[derive(Clone, Debug, Default)]
enum Verdict {
    #[default]
    Unknown,
    Admitted,
    Refused(String),
}

impl Admission {
    /// Asks a new session for the risks of its store, unless the process is admitted.
    pub(super) async fn examine(&self, session: &dyn Session) -> Result<(), Error> {
        let is_admitted = matches!(*lock(&self.0), Verdict::Admitted);
        if !is_admitted && session.ttl().is_some() {
            self.judge(session.risks().await?);
        }
        Ok(())
    }

    fn judge(&self, risks: Vec<Risk>) {
        let refusal = risks.into_iter().find(|risk| risk.kind.refuses_grants());
        let mut verdict = lock(&self.0);
        if !matches!(*verdict, Verdict::Admitted) {
            *verdict = refusal.map_or(Verdict::Admitted, |risk| Verdict::Refused(risk.message));
        }
    }

    fn refusal(&self) -> Option<String> {
        match &*lock(&self.0) {
            Verdict::Refused(reason) => Some(reason.clone()),
            Verdict::Unknown | Verdict::Admitted => None,
        }
    }
}

/// Fails if this process must not ask for the grant `name`.
pub(crate) async fn admit(shared: &Arc<Shared>, operation: &'static str, name: &str) -> Result<(), Error> {
    shared.refuse_fork(operation, name)?;
    let admission = shared.admission();
    if admission.refusal().is_none() {
        return Ok(());
    }
    // The cause may be gone. Without an answer, the earlier verdict stands.
    if let Ok(risks) = Box::pin(Client::of(shared).risks()).await {
        admission.judge(risks);
    }
    match admission.refusal() {
        Some(reason) => {
            Err(Error::new(ErrorKind::Unsupported, operation).on(format_args!("{name:?}")).because(reason))
        }
        None => Ok(()),
    }
}
