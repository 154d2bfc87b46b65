//! The token that authorizes changes.

use std::fmt;

use ha_core::{Error, ErrorKind, setting};
use subtle::ConstantTimeEq;

/// The console does not rate-limit login attempts, so a token must be too long to guess.
const LENGTH_MIN: usize = 16;

/// The secret with which a user logs in to make changes. `Debug` does not show it.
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

    pub(crate) fn accepts(&self, token: &str) -> bool {
        self.0.as_bytes().ct_eq(token.as_bytes()).into()
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").finish_non_exhaustive()
    }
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
