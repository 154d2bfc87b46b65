//! A process's own copy of the rules.
//!
//! The database increments `rules_version` in each transaction that changes a rule, including those
//! of other programs. One query reads the rules together with their version. So a copy whose
//! version matches the database is up to date.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context as _, Result, anyhow};
use serde_json::Value as Json;
use tokio::sync::{Mutex, watch};

use super::rule::Rule;
use crate::daemons::records::{Execution, Trigger};
use crate::service::Service;
use crate::sql;

/// Reloads the rules on demand if they have changed. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct LocalCopy {
    pub(super) service: Service,
    loaded: watch::Sender<Option<Arc<Rules>>>,
    /// Without this, a slow load could replace the result of a later one.
    loading: Arc<Mutex<()>>,
}

/// All rules at one version.
#[derive(Debug)]
pub(super) struct Rules {
    pub(super) version: u64,
    by_trigger: BTreeMap<String, Vec<Stored>>,
}

#[derive(Debug)]
struct Stored {
    name: String,
    body: Json,
    /// A rule that a later release has written may be unreadable.
    rule: serde_json::Result<Rule>,
}

impl LocalCopy {
    pub(crate) fn new(service: &Service) -> Self {
        Self { service: service.clone(), loaded: watch::Sender::new(None), loading: Arc::default() }
    }

    /// Returns rules with every change that was committed before this call.
    pub(super) async fn current(&self) -> Result<Arc<Rules>> {
        self.as_of(self.stored_version().await?).await
    }

    /// Returns the copy if it has `version` or a later one, without asking the database. Otherwise
    /// it returns the current rules.
    pub(super) async fn at_least(&self, version: u64) -> Result<Arc<Rules>> {
        match self.loaded_if(|loaded| loaded >= version) {
            Some(rules) => Ok(rules),
            None => self.current().await,
        }
    }

    /// Returns the rules of a version that the caller has just read, or later ones. A copy with a
    /// larger version does not count, because the database may have been restored from a backup.
    pub(super) async fn as_of(&self, stored: u64) -> Result<Arc<Rules>> {
        if let Some(rules) = self.loaded_if(|loaded| loaded == stored) {
            return Ok(rules);
        }
        let _loading = self.loading.lock().await;
        // Another caller may have loaded them meanwhile.
        let stored = self.stored_version().await?;
        if let Some(rules) = self.loaded_if(|loaded| loaded == stored) {
            return Ok(rules);
        }
        let rules = Arc::new(self.load().await?);
        self.loaded.send_replace(Some(Arc::clone(&rules)));
        Ok(rules)
    }

    pub(super) async fn stored_version(&self) -> Result<u64> {
        let row = self.service.database.first(sql!("SELECT version FROM rules_version")).await?;
        Ok(row.context(NO_VERSION)?.number(0))
    }

    fn loaded_if(&self, is_wanted: impl FnOnce(u64) -> bool) -> Option<Arc<Rules>> {
        self.loaded.borrow().clone().filter(|rules| is_wanted(rules.version))
    }

    async fn load(&self) -> Result<Rules> {
        let query = "SELECT version, kind, name, body FROM rules_version LEFT JOIN rules ON 1 = 1";
        let rows = self.service.database.read(sql!(query)).await?;
        let version = rows.first().context(NO_VERSION)?.number(0);
        let mut by_trigger = BTreeMap::<String, Vec<Stored>>::new();
        // If there is no rule, the one row has only the version.
        for row in rows.iter().filter(|row| !row.text(2).is_empty()) {
            let (name, rule) = (row.text(2).into(), serde_json::from_str(row.text(3)));
            by_trigger.entry(row.text(1).into()).or_default().push(Stored { name, body: row.json(3), rule });
        }
        Ok(Rules { version, by_trigger })
    }
}

const NO_VERSION: &str = "the table `rules_version` is empty; drop it, and restart a daemon";

impl Rules {
    /// Each rule under its name.
    pub(super) fn bodies(&self) -> Json {
        self.by_trigger.values().flatten().map(|stored| (&stored.name, stored.body.clone())).collect()
    }

    /// The executions that `trigger` requests. An unreadable rule is an error, so the trigger waits
    /// for an engine that can read it.
    pub(super) fn executions(&self, trigger: &Trigger) -> Result<Vec<Execution>> {
        let mut matching = Vec::new();
        for Stored { name, rule, .. } in self.by_trigger.get(&trigger.kind).into_iter().flatten() {
            let rule = rule.as_ref().map_err(|error| anyhow!("cannot read the rule {name:?}: {error}"))?;
            if rule.matches(&trigger.payload) {
                matching.push((name, rule));
            }
        }
        let mut executions = Vec::new();
        for (name, rule) in &matching {
            // An older API stores a rule without checking for conflicts.
            match matching.iter().find(|(_, other)| other.excludes(rule)) {
                Some((other, _)) => {
                    tracing::warn!(trigger.id, "the rule {other:?} excludes the rule {name:?}")
                }
                None => executions.push(rule.execution(name, trigger)),
            }
        }
        Ok(executions)
    }
}
