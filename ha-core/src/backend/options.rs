//! The options of a URL, as a backend reads them.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use crate::error::{Error, ErrorKind};
use crate::url::StoreUrl;

/// Reads the options of a URL. Its errors name the option and never show a value, which may be
/// secret.
///
/// ```
/// use ha_core::{StoreUrl, backend::UrlOptions};
///
/// let url = StoreUrl::parse("redis://10.0.0.1?timeout=1m30s&eviction=Accept")?;
/// let options = UrlOptions::new(&url, &["timeout", "eviction", "db"])?;
/// assert_eq!(options.duration("timeout")?.unwrap().as_secs(), 90);
/// assert_eq!(options.choice("eviction", &[("accept", true), ("refuse", false)])?, Some(true));
/// assert_eq!(options.parse::<u16>("db", "a number, such as 0")?, None);
/// assert!(UrlOptions::new(&url, &["timeout"]).is_err());
/// # Ok::<_, ha_core::Error>(())
/// ```
#[derive(Clone, Copy, Debug)]
pub struct UrlOptions<'a>(&'a StoreUrl);

impl<'a> UrlOptions<'a> {
    /// The options of `url`, which all have to be among the `known` ones.
    ///
    /// # Errors
    /// `InvalidInput` for any other one: a misspelt option must not be ignored.
    pub fn new(url: &'a StoreUrl, known: &[&str]) -> Result<Self, Error> {
        url.reject_unknown(known).map(|()| Self(url))
    }

    /// The value of `key`.
    #[must_use]
    pub fn text(self, key: &str) -> Option<&'a str> {
        self.0.option(key)
    }

    /// The value of `key` as the path of a file.
    #[must_use]
    pub fn path(self, key: &str) -> Option<PathBuf> {
        self.text(key).map(PathBuf::from)
    }

    /// The value of `key` as a [duration](crate::setting::duration).
    ///
    /// # Errors
    /// `InvalidInput` if it is none.
    pub fn duration(self, key: &str) -> Result<Option<Duration>, Error> {
        self.0.duration(key)
    }

    /// The value of `key` as a `T`. `expected` describes that to people, as in "a number".
    ///
    /// # Errors
    /// `InvalidInput` if it is none.
    pub fn parse<T: FromStr>(self, key: &str, expected: &str) -> Result<Option<T>, Error> {
        let parse =
            |text: &str| text.parse().ok().ok_or_else(|| self.refuse(key, format_args!("it is {expected}")));
        self.text(key).map(parse).transpose()
    }

    /// Looks up the value of `key` in `words`, ignoring case.
    ///
    /// # Errors
    /// `InvalidInput`, listing the words, for another value.
    pub fn choice<T: Copy>(self, key: &str, words: &[(&str, T)]) -> Result<Option<T>, Error> {
        let Some(text) = self.text(key) else { return Ok(None) };
        if let Some((_, meaning)) = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)) {
            return Ok(Some(*meaning));
        }
        let words: Vec<&str> = words.iter().map(|(word, _)| *word).collect();
        Err(self.refuse(key, format_args!("it is {}", words.join(" or "))))
    }

    /// Whether the URL has `durability=none`, which accepts a store that loses lasting data in a crash.
    ///
    /// # Errors
    /// `InvalidInput` for another value than `none` and the default `auto`.
    pub fn accepts_loss(self) -> Result<bool, Error> {
        Ok(self.choice("durability", &[("auto", false), ("none", true)])? == Some(true))
    }

    /// Refuses these `keys` in a URL without TLS: its author assumes that the connection is
    /// encrypted.
    ///
    /// # Errors
    /// `InvalidInput`, naming the `tls_scheme` to use instead.
    pub fn require_tls_for(self, keys: &[&str], tls_scheme: &str) -> Result<(), Error> {
        match keys.iter().find(|key| self.text(key).is_some()) {
            Some(key) if !self.0.is_tls() => {
                Err(self.refuse(key, format_args!("it is for TLS; write {tls_scheme}, or remove the option")))
            }
            _ => Ok(()),
        }
    }

    /// The error for a value of `key` that cannot be used.
    #[must_use]
    pub fn refuse(self, key: &str, reason: impl fmt::Display) -> Error {
        Error::new(ErrorKind::InvalidInput, "use the store url")
            .on(self.0)
            .because(format_args!("option \"{key}\": {reason}"))
    }
}
