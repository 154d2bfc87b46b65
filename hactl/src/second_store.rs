//! The sessions on the second stores of elections.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::join_all;
use ha::config::Scheme;
use ha::{Coordinator, StoreUrl};
use tokio::sync::{Mutex, OnceCell};

use crate::failure::{Failure, Result};
use crate::guard::Guard;
use crate::settings::{self, Role, Settings};

/// Where the second store of an election is. All other settings are those of the first.
#[derive(Clone, Debug)]
pub(crate) struct SecondStore {
    url: StoreUrl,
    /// The URL as it was given. It has no password.
    text: String,
    password_file: Option<PathBuf>,
}

impl SecondStore {
    pub(crate) fn parse(text: &str, password_file: Option<PathBuf>) -> Result<Self> {
        let refuse = |reason: &dyn std::fmt::Display| {
            Failure::usage(format_args!("cannot use --second-url: {reason}"))
        };
        let url = StoreUrl::parse(text).map_err(|error| refuse(&error))?;
        if url.password().is_some() {
            return Err(refuse(
                &"it has a password, which `ps` shows to every user; use --second-password-file",
            ));
        }
        if url.scheme() == Scheme::Memory {
            return Err(refuse(&"no other process sees a `memory:` store"));
        }
        Ok(Self { url, text: text.to_owned(), password_file })
    }

    pub(crate) fn settings(&self, first: &Settings) -> Result<Settings> {
        if first.config.url.as_ref().is_some_and(|url| place(url) == place(&self.url)) {
            return Err(Failure::usage(
                "cannot use --second-url: it is the first store again; name another one",
            ));
        }
        let mut settings = first.clone();
        settings.config.url = Some(self.url.clone());
        settings.config.password = None;
        settings.config.password_file.clone_from(&self.password_file);
        Ok(settings)
    }

    /// The variables with which another `hactl` reaches this store.
    fn variables(&self, node: &Coordinator, settings: &Settings) -> Vec<(OsString, OsString)> {
        let texts = [
            ("HA_URL", self.text.clone()),
            ("HA_NAMESPACE", node.namespace().to_owned()),
            ("HA_NODE", settings.machine()),
            ("HA_TTL", format!("{}ms", settings.ttl().as_millis())),
        ];
        let file = self.password_file.clone().map(|file| ("HA_PASSWORD_FILE".into(), file.into()));
        texts.into_iter().map(|(variable, text)| (variable.into(), text.into())).chain(file).collect()
    }
}

/// The text of a URL, and the options whose values that text hides.
type Place = (String, BTreeMap<String, String>);

fn place(url: &StoreUrl) -> Place {
    (url.to_string(), url.options().map(|(key, value)| (key.to_owned(), value.to_owned())).collect())
}

/// The sessions of one process, by URL. Its tasks share them, because a store admits a node name only once.
#[derive(Clone, Debug)]
pub(crate) struct SecondStores {
    role: Role,
    is_patient: bool,
    nodes: Arc<Mutex<BTreeMap<Place, Arc<OnceCell<Coordinator>>>>>,
}

impl SecondStores {
    pub(crate) fn new(role: Role, is_patient: bool) -> Self {
        Self { role, is_patient, nodes: Arc::default() }
    }

    /// Calls `failed` with the error of each attempt that it retries.
    pub(crate) async fn connect(
        &self,
        store: &SecondStore,
        first: &Settings,
        guard: &Guard,
        failed: impl Fn(&ha::Error),
    ) -> Result<Coordinator> {
        let settings = store.settings(first)?;
        let node = Arc::clone(self.nodes.lock().await.entry(place(&store.url)).or_default());
        let connect = async || -> Result<Coordinator> {
            let node = if self.is_patient {
                settings.connect_reporting(&self.role, failed).await?
            } else {
                settings.connect(&self.role).await?
            };
            if settings.config.crash_detection {
                guard.report_crash_to(&settings, store.variables(&node, &settings))?;
            }
            Ok(node)
        };
        node.get_or_try_init(connect).await.cloned().map_err(|failure| failure.at("the second store"))
    }

    /// Ends all sessions.
    pub(crate) async fn leave(&self) {
        let nodes = self.nodes.lock().await;
        join_all(nodes.values().filter_map(|node| node.get()).map(settings::leave)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_that_differ_only_in_an_option_are_two_stores() {
        let place = |host: &str| place(&StoreUrl::parse(&format!("postgres:///app?host={host}")).unwrap());
        assert_ne!(place("/run/a"), place("/run/b"));
        assert_eq!(place("/run/a"), place("/run/a"));
    }
}
