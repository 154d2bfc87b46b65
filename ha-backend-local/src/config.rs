//! Where a local store is, and how it is used.

use std::path::PathBuf;
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::{Error, ErrorKind, StoreUrl};

/// How long a request waits for the file by default.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The configuration of a local store.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a configuration does nothing until a backend is built from it"]
pub struct LocalConfig {
    pub(crate) path: PathBuf,
    pub(crate) timeout: Duration,
    pub(crate) durability: Durability,
}

/// Which commits a power failure may undo. A killed process loses none, and no token is given twice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Durability {
    /// Any of the last commits, also one that has added an item.
    Normal,
    /// Only those of grants, whose holders do not survive it either. Items, their completions, the records of
    /// jobs and shared values are flushed, once for each batch of commits.
    #[default]
    Data,
    /// None. Each batch of commits is flushed.
    Full,
}

impl LocalConfig {
    /// The store in the file `path`, which is created on first use. Additional files are created
    /// next to it, with its name as their prefix.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into(), timeout: TIMEOUT, durability: Durability::default() }
    }

    /// Reads a URL such as `local:///var/lib/platform/ha.db?timeout=500ms&synchronous=full`.
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, an unknown option, or an invalid value.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        if url.scheme() != ha_core::Scheme::Local {
            return Err(invalid("a local store has a url such as local:///var/lib/ha.db").on(url));
        }
        let options = UrlOptions::new(url, &["timeout", "synchronous"])?;
        let durabilities =
            [("normal", Durability::Normal), ("data", Durability::Data), ("full", Durability::Full)];
        let durability = options.choice("synchronous", &durabilities)?.unwrap_or_default();
        Self::new(url.path()).durability(durability).timeout(options.duration("timeout")?.unwrap_or(TIMEOUT))
    }

    /// Sets how long a request waits for a process that is in the middle of a transaction.
    ///
    /// # Errors
    /// `InvalidInput` below 10 ms or above 60 s.
    pub fn timeout(mut self, timeout: Duration) -> Result<Self, Error> {
        if timeout < Duration::from_millis(10) || timeout > Duration::from_secs(60) {
            return Err(invalid("the timeout of a request is between 10ms and 60s"));
        }
        self.timeout = timeout;
        Ok(self)
    }

    /// Sets which commits a power failure may undo. All processes that use the file should agree.
    pub fn durability(mut self, durability: Durability) -> Self {
        self.durability = durability;
        self
    }
}

fn invalid(reason: &'static str) -> Error {
    Error::new(ErrorKind::InvalidInput, "configure a local store").because(reason)
}

#[cfg(test)]
mod tests {
    use super::{Durability, LocalConfig};
    use ha_core::{Error, ErrorKind, StoreUrl};
    use std::path::Path;
    use std::time::Duration;

    fn parse(url: &str) -> Result<LocalConfig, Error> {
        LocalConfig::from_url(&StoreUrl::parse(url).unwrap())
    }

    #[test]
    fn a_url_says_where_and_how() {
        let config = parse("local:///var/lib/ha%20x.db?timeout=500ms&synchronous=full").unwrap();
        assert_eq!(config.path, Path::new("/var/lib/ha x.db"));
        assert_eq!((config.timeout, config.durability), (Duration::from_millis(500), Durability::Full));
        assert_eq!(parse("local:///ha.db").unwrap(), LocalConfig::new("/ha.db"));
    }

    #[test]
    fn what_cannot_be_meant_is_refused() {
        for url in [
            "memory:",
            "local:///ha.db?timout=1s",
            "local:///ha.db?timeout=5",
            "local:///ha.db?timeout=1ms",
            "local:///ha.db?timeout=99999999999999999999s",
            "local:///ha.db?synchronous=off",
        ] {
            assert_eq!(parse(url).unwrap_err().kind(), ErrorKind::InvalidInput, "{url}");
        }
    }
}
