//! Logging in, with a password that may change.

use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::{Runtime, within};
use ha_core::{PasswordSource, Secret};

use crate::connection::{Connection, command};
use crate::error::{Failure, FailureKind};

const SOURCE: &str = "check the source of the password";

/// A user, or the default user, and the source of its password.
#[derive(Clone)]
pub(crate) struct Login {
    pub(crate) user: Option<String>,
    source: PasswordSource,
}

impl Login {
    pub(crate) fn new(user: Option<&str>, source: PasswordSource) -> Self {
        Self { user: user.map(str::to_owned), source }
    }

    /// Asks the source for the password.
    pub(crate) async fn current(&self, runtime: &Arc<dyn Runtime>) -> Result<Credentials, Failure> {
        match self.source.current(runtime).await {
            Ok(password) => Ok(Credentials { login: self.clone(), password }),
            Err(error) => Err(Failure::new(FailureKind::NotSent, error.reason()).advising(SOURCE)),
        }
    }

    /// The password that the source has supplied last.
    pub(crate) fn latest(&self) -> Option<Credentials> {
        Some(Credentials { login: self.clone(), password: self.source.latest()? })
    }
}

/// The user and the password of one login.
#[derive(Clone)]
pub(crate) struct Credentials {
    login: Login,
    password: Secret,
}

impl Credentials {
    /// The command that logs in.
    pub(crate) fn command(&self) -> Vec<&[u8]> {
        let user = self.login.user.as_ref().map(String::as_bytes);
        [Some(&b"AUTH"[..]), user, Some(self.password.expose().as_bytes())].into_iter().flatten().collect()
    }

    /// Queues the login now, ahead of the commands that need it.
    pub(crate) fn send(
        self,
        connection: &Connection,
    ) -> impl Future<Output = Result<(), Failure>> + Send + use<> {
        let answer = connection.send(command(&self.command()));
        let source = self.login.source;
        async move {
            answer.await.map_err(|failure| failure.of_login().in_rotation(source.may_be_rotating()))?;
            source.accepted();
            Ok(())
        }
    }
}

/// Runs a `question` that has a short-lived connection of its own.
///
/// Such questions come every few seconds, and renewals wait for some of them. So they use the last
/// password. Only after a refusal do they ask the source, and wait for it at most for `patience`.
pub(crate) async fn ask_logged_in<T, F>(
    login: Option<&Login>,
    runtime: &Arc<dyn Runtime>,
    patience: Duration,
    question: impl Fn(Option<Credentials>) -> F,
) -> Result<T, Failure>
where
    F: Future<Output = Result<T, Failure>>,
{
    let Some(login) = login else { return question(None).await };
    let last = match login.latest() {
        Some(last) => last,
        None => login.current(runtime).await?,
    };
    let refusal = match question(Some(last.clone())).await {
        Err(failure) if failure.is_refused_login() => failure,
        answer => return answer,
    };
    match within(&**runtime, patience, login.current(runtime)).await {
        Some(Ok(new)) if new.password.expose() != last.password.expose() => question(Some(new)).await,
        _ => Err(refusal),
    }
}
