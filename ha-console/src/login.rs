//! The token that a request needs, and the checks of it.

use std::fmt;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use ha_core::{Error, ErrorKind, setting};
use subtle::ConstantTimeEq;

use crate::shared::{Refusal, Shared};

/// An authenticating proxy needs the `Authorization` header for itself.
const TOKEN_HEADER: &str = "x-console-token";

/// The console does not rate-limit login attempts, so a token must be too long to guess.
const LENGTH_MIN: usize = 16;

/// The secret with which a user logs in. `Debug` does not show it.
#[derive(Clone)]
pub struct Login(String);

impl Login {
    /// Creates a login with this token. Surrounding spaces and line breaks are ignored.
    ///
    /// # Errors
    /// `InvalidInput` unless the token has at least 16 characters, all of them visible ASCII.
    pub fn new(token: &str) -> Result<Self, Error> {
        let token = setting::trimmed(token);
        if token.len() < LENGTH_MIN || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(Error::new(ErrorKind::InvalidInput, "use the token of the console").because(
                format_args!(
                    "it needs at least {LENGTH_MIN} characters of ASCII, without spaces; make one with \
                     `openssl rand -hex 16`"
                ),
            ));
        }
        Ok(Self(token.to_owned()))
    }

    /// Creates a login with a new token of 128 random bits.
    ///
    /// # Errors
    /// `Unavailable` if the operating system cannot provide random numbers.
    pub fn random() -> Result<Self, Error> {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes).map_err(|error| {
            Error::new(ErrorKind::Unavailable, "make a token for the console").because(error)
        })?;
        Ok(Self(format!("{:032x}", u128::from_be_bytes(bytes))))
    }

    /// Returns the token, so that you can give it to the operator.
    #[must_use]
    pub fn token(&self) -> &str {
        &self.0
    }

    fn accepts(&self, token: &str) -> bool {
        self.0.as_bytes().ct_eq(token.as_bytes()).into()
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").finish_non_exhaustive()
    }
}

/// Proves that the request has the token. Unlike a cookie, a browser never adds these headers automatically.
#[derive(Debug)]
pub(crate) struct LoggedIn;

/// Proves that the request may read the state of the platform.
#[derive(Debug)]
pub(crate) struct MayView;

/// Proves that the request may change it.
#[derive(Debug)]
pub(crate) struct MayChange;

impl FromRequestParts<Arc<Shared>> for LoggedIn {
    type Rejection = Refusal;

    async fn from_request_parts(request: &mut Parts, shared: &Arc<Shared>) -> Result<Self, Refusal> {
        let Some(login) = &shared.access.login else {
            let reason = "this console has no token; give it one with `Console::login`, or call `Console::public` \
                          if the service has a login of its own";
            return Err(Refusal(StatusCode::FORBIDDEN, reason.to_owned()));
        };
        let text = |name: &str| request.headers.get(name)?.to_str().ok();
        let bearer = text(header::AUTHORIZATION.as_str()).and_then(|given| given.split_once(' '));
        let bearer =
            bearer.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")).map(|(_, token)| token);
        let given = Vec::from_iter(text(TOKEN_HEADER).into_iter().chain(bearer));
        if given.iter().any(|token| login.accepts(token.trim())) {
            return Ok(Self);
        }
        if given.is_empty() {
            return Err(Refusal(StatusCode::UNAUTHORIZED, "this needs the token of the console".to_owned()));
        }
        tracing::warn!("the console has refused a request with a wrong token");
        Err(Refusal(StatusCode::UNAUTHORIZED, "this is not the token of the console".to_owned()))
    }
}

impl FromRequestParts<Arc<Shared>> for MayView {
    type Rejection = Refusal;

    async fn from_request_parts(request: &mut Parts, shared: &Arc<Shared>) -> Result<Self, Refusal> {
        if !shared.access.is_public {
            LoggedIn::from_request_parts(request, shared).await?;
        }
        Ok(Self)
    }
}

impl FromRequestParts<Arc<Shared>> for MayChange {
    type Rejection = Refusal;

    async fn from_request_parts(request: &mut Parts, shared: &Arc<Shared>) -> Result<Self, Refusal> {
        if !shared.access.allows_changes {
            let reason = "this console is read-only; start it with --allow-changes";
            return Err(Refusal(StatusCode::FORBIDDEN, reason.to_owned()));
        }
        LoggedIn::from_request_parts(request, shared).await.map(|LoggedIn| Self)
    }
}

pub(crate) async fn log_in(_: LoggedIn) -> StatusCode {
    StatusCode::NO_CONTENT
}

#[cfg(test)]
mod tests {
    use super::Login;

    #[test]
    fn a_token_is_read_as_files_have_it_and_never_shown() {
        let login = Login::new("\u{feff}0123456789abcdef\r\n").unwrap();
        assert!(login.accepts("0123456789abcdef"));
        assert!(
            !login.accepts("0123456789abcde") && !login.accepts("0123456789abcdeF") && !login.accepts("")
        );
        assert!(!format!("{login:?}").contains("0123"));
    }

    #[test]
    fn a_weak_token_is_refused_without_being_repeated() {
        for token in ["", "hunter2", "hunter2 hunter2 hunter2", "hunter2-hünter2-hunter2"] {
            let error = Login::new(token).unwrap_err().to_string();
            assert!(error.contains("16 characters") && !error.contains("hunter2"), "{error}");
        }
    }

    #[test]
    fn random_tokens_differ() {
        assert_ne!(Login::random().unwrap().token(), Login::random().unwrap().token());
    }
}
