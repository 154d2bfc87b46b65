//! The logins, and what a new password means for each.
//!
//! With SASL the identity is the user, so each connection logs in with the current password.
//!
//! With `digest` the identity is a hash of user and password, and a server accepts any. A session
//! that came back with another password could not access its own nodes. So it keeps its password,
//! and the next session takes the new one.

use std::sync::Arc;

use ha_core::runtime::Runtime;
use ha_core::{Error, PasswordSource, Secret};

use super::Settings;
use crate::error::{Failure, FailureKind};

/// How to log in. A configuration has the source of the password, and a connection the password.
#[derive(Clone, Debug)]
pub(crate) enum Login<Password = Secret> {
    Anonymous,
    Digest(String, Password),
    Sasl(String, Password),
    /// By a ticket for the principal `service/host`. Without a host, each server has its own.
    #[cfg(feature = "kerberos")]
    Kerberos {
        service: String,
        host: Option<String>,
    },
}

/// Where a session gets a newer password.
#[derive(Clone, Debug)]
pub(crate) struct Rotation {
    source: PasswordSource,
    runtime: Arc<dyn Runtime>,
}

impl Settings {
    /// The settings of a new session, which logs in with the current password.
    pub(crate) async fn with_login(
        &self,
        login: &Login<PasswordSource>,
        runtime: &Arc<dyn Runtime>,
    ) -> Result<Self, Error> {
        let (login, source) = match login.clone() {
            Login::Anonymous => (Login::Anonymous, None),
            Login::Digest(user, source) => {
                (Login::Digest(user, source.current(runtime).await?), Some(source))
            }
            Login::Sasl(user, source) => (Login::Sasl(user, source.current(runtime).await?), Some(source)),
            #[cfg(feature = "kerberos")]
            Login::Kerberos { service, host } => (Login::Kerberos { service, host }, None),
        };
        let rotation = source.map(|source| Rotation { source, runtime: Arc::clone(runtime) });
        Ok(Self { login, rotation, ..self.clone() })
    }

    /// The settings for the next connection of a session.
    pub(super) async fn for_next_login(&self) -> Self {
        // The files may be half renewed.
        let settings = self.with_current_tls().unwrap_or_else(|_| self.clone());
        if let Login::Sasl(user, _) = &self.login
            && let Some(password) = self.current_password().await
        {
            return Self { login: Login::Sasl(user.clone(), password), ..settings };
        }
        settings
    }

    /// Notes that a server has accepted the login. With `digest` that says nothing.
    pub(super) fn logged_in(&self) {
        if matches!(self.login, Login::Sasl(..))
            && let Some(rotation) = &self.rotation
        {
            rotation.source.accepted();
        }
    }

    /// Makes the refusal of a login transient, if the password may be changing.
    pub(super) fn of_refused_login(&self, failure: Failure) -> Failure {
        let may_be_rotating = self.rotation.as_ref().is_some_and(|it| it.source.may_be_rotating());
        if failure.kind != FailureKind::Denied || !may_be_rotating {
            return failure;
        }
        Failure::new(FailureKind::NotSent, failure)
            .advise("the password file or function and the servers disagree; it is tried again")
    }

    /// Makes a denied request transient, if the session has an outdated digest. Its renewals are
    /// denied too, so a session with the new one follows.
    pub(super) async fn of_request(&self, failure: Failure) -> Failure {
        if failure.kind == FailureKind::Denied
            && let Login::Digest(_, used) = &self.login
            && self.current_password().await.is_some_and(|current| current.expose() != used.expose())
        {
            return Failure::new(FailureKind::Refused, failure)
                .advise("the password has changed, and the next session uses the new one");
        }
        failure
    }

    async fn current_password(&self) -> Option<Secret> {
        let Rotation { source, runtime } = self.rotation.as_ref()?;
        source.current(runtime).await.ok()
    }
}
