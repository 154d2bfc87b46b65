//! `--after` and `--restart-with`: a command that depends on a service on any node.
//!
//! Both name a group, because a member is ready only while its command runs and passes its probe.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use ha::group::{Group, View};
use ha::{Coordinator, Token};
use tokio::sync::watch;

use super::options::Options;
use crate::daemon::until;
use crate::failure::Result;
use crate::listen::Entry;

/// The groups that one task depends on.
#[derive(Debug)]
pub(super) struct Dependencies {
    node: Coordinator,
    groups: Vec<Dependency>,
    seen: watch::Sender<Vec<Seen>>,
}

#[derive(Debug)]
struct Dependency {
    group: Group,
    restarts: bool,
}

/// The latest view of one group. It is kept during a store outage.
#[derive(Clone, Debug, Default)]
struct Seen {
    /// The incarnations of its ready members.
    ready: BTreeSet<Token>,
    /// How many times a member has become ready.
    arrivals: u64,
}

/// The state of the groups when a command started.
#[derive(Debug)]
pub(super) struct Found(Vec<Seen>);

impl Dependencies {
    pub(super) fn new(node: &Coordinator, options: &Options) -> Result<Self> {
        let mut groups = Vec::new();
        for name in options.dependencies() {
            groups
                .push(Dependency { group: node.group(name)?, restarts: options.restart_with.contains(name) });
        }
        Ok(Self { node: node.clone(), seen: watch::Sender::new(vec![Seen::default(); groups.len()]), groups })
    }

    /// Watches the groups, and reports a group without a ready member as a problem of `entry`.
    pub(super) async fn follow(&self, entry: &Entry) {
        if !self.groups.is_empty() {
            // Catch up first: on Kubernetes, a listed member may be long dead.
            drop(self.node.catch_up().await);
        }
        let follow = async |(at, Dependency { group, .. }): (usize, &Dependency)| {
            let ready = |view: &View| view.members().filter(|it| it.ready).map(|it| it.incarnation).collect();
            let mut known = None::<BTreeSet<Token>>;
            while let Ok(view) = group.wait_until(|view| Some(ready(view)) != known).await {
                let ready = known.insert(ready(&view));
                self.seen.send_modify(|all| {
                    all[at].arrivals += u64::from(!ready.is_subset(&all[at].ready));
                    all[at].ready.clone_from(ready);
                });
                let trouble = self.missing().map(|name| format!("group {name:?} has no ready member"));
                entry.update(|task| task.troubles.dependency = trouble);
            }
        };
        join_all(self.groups.iter().enumerate().map(follow)).await;
    }

    /// The first group without a ready member.
    pub(super) fn missing(&self) -> Option<&str> {
        let at = self.seen.borrow().iter().position(|seen| seen.ready.is_empty())?;
        Some(self.groups[at].group.name())
    }

    /// Waits until each group has a ready member.
    pub(super) async fn ready(&self) -> Found {
        until(&self.seen, |all| all.iter().all(|seen| !seen.ready.is_empty())).await;
        Found(self.seen.borrow().clone())
    }

    /// Waits until some group has no ready member.
    pub(super) async fn lost(&self) {
        until(&self.seen, |all| all.iter().any(|seen| seen.ready.is_empty())).await;
    }

    /// Waits until a member of a group in `--restart-with` has become ready since `found`. Returns
    /// that group.
    pub(super) async fn moved(&self, Found(found): &Found) -> &str {
        let moved = |all: &[Seen]| {
            let mut groups = self.groups.iter().zip(found.iter().zip(all));
            groups.find(|(it, (before, now))| it.restarts && now.arrivals > before.arrivals).map(|(it, _)| it)
        };
        until(&self.seen, |all| moved(all).is_some()).await;
        moved(&self.seen.borrow()).map_or("", |it| it.group.name())
    }
}
