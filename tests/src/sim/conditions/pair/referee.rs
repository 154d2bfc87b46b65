//! Judges the terms of a run, from the grants themselves and from what the stores contain.

use super::{FENCES_CHANGE_TOGETHER, OBSERVERS_SHOW_LEADERS, ONE_STORE_KEEPS_TOKENS, TERMS_WAIT_FOR_WORK};
use std::collections::BTreeSet;

use futures_util::FutureExt;
use ha_core::spi::{Entry, Guard, Txn};
use ha_core::{Grant, Token};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{Node, Pair};
use crate::sim::world::cluster::Cluster;

#[derive(Debug, Default)]
pub(super) struct Referee {
    terms: Vec<Term>,
    /// How often each store has lost data.
    pub(super) rollbacks: [u32; 2],
    /// The latest token, and the rollbacks before its campaign.
    pub(super) latest: Option<(Token, [u32; 2])>,
    /// The terms that observers have shown, with their nodes.
    pub(super) shown: BTreeSet<(Token, String)>,
}

#[derive(Clone, Debug)]
pub(super) struct Term {
    pub(super) node: Node,
    pub(super) grant: Grant,
    /// Cancelled once the work has ended, or its process.
    work: CancellationToken,
}

impl Term {
    fn is_valid(&self) -> bool {
        !self.work.is_cancelled() && self.grant.is_valid()
    }
}

impl Pair {
    /// Judges a term whose campaign began after `rollbacks`. Its work ends when the result is dropped.
    pub(super) fn begin_term(&self, node: &Node, grant: Grant, rollbacks: [u32; 2]) -> DropGuard {
        let report = |what: String| node.recorder.violation(what);
        let token = grant.token();
        let mut referee = self.referee();
        let is_reserved = |term: &&Term| !term.work.is_cancelled() && term.grant.reserved_until().is_some();
        if let Some(other) = referee.terms.iter().find(is_reserved) {
            report(format!(
                "{TERMS_WAIT_FOR_WORK}: {grant:?} of {} begins beside {:?}",
                node.process.name, other.grant
            ));
        }
        if let Some((latest, before)) = referee.latest
            && token <= latest
            && (0..2).any(|store| before[store] == referee.rollbacks[store])
        {
            report(format!("{ONE_STORE_KEEPS_TOKENS}: the token {token} follows {latest}"));
        }
        for store in (0..2).filter(|store| rollbacks[*store] == referee.rollbacks[*store]) {
            // A process that was frozen may have lost a session, and the fence with it.
            if !self.holds_fence(store, &grant) && self.holds_half(store, node) {
                report(format!(
                    "{FENCES_CHANGE_TOGETHER}: the term {token} begins before store {store} has recorded it"
                ));
            }
            if let Some(old) = referee.terms.iter().find(|term| self.holds_fence(store, &term.grant)) {
                report(format!(
                    "{FENCES_CHANGE_TOGETHER}: the term {token} begins while store {store} accepts {:?}",
                    old.grant
                ));
            }
        }
        let work = CancellationToken::new();
        referee.latest = Some((token, rollbacks));
        referee.terms.push(Term { node: node.clone(), grant, work: work.clone() });
        work.drop_guard()
    }

    pub(super) fn holds_fence(&self, store: usize, grant: &Grant) -> bool {
        let fences = self.entries(store, "fence");
        let holds =
            |guard: &Guard| matches!(guard, Guard::Present(key) if fences.iter().any(|it| it.key() == key));
        grant.fence(Txn::new()).guards().iter().all(holds)
    }

    fn holds_half(&self, store: usize, node: &Node) -> bool {
        let own = format!("\"node\":\"{}\"", node.process.name);
        let is_own = |it: &Entry| String::from_utf8_lossy(it.value()).contains(&own);
        self.entries(store, "record").iter().any(|it| it.key().name().as_str() == "half" && is_own(it))
    }

    /// The term that is valid now.
    pub(super) fn leader(&self) -> Option<Term> {
        self.referee().terms.iter().find(|term| term.is_valid()).cloned()
    }

    pub(super) fn check_end(&self, cluster: &Cluster) {
        let referee = self.referee();
        for term in referee.terms.iter().filter(|term| !term.work.is_cancelled()) {
            if !term.grant.is_valid() && term.grant.lost().now_or_never().is_none() {
                cluster.violation(format_args!(
                    "{TERMS_WAIT_FOR_WORK}: the holder of {:?} is not notified",
                    term.grant
                ));
            }
        }
        // After rollbacks of both stores, two terms may have one token.
        if referee.rollbacks.contains(&0) {
            for (token, node) in &referee.shown {
                let term = referee.terms.iter().find(|term| term.grant.token() == *token);
                if term.is_some_and(|term| term.node.process.name != *node) {
                    cluster.violation(format_args!(
                        "{OBSERVERS_SHOW_LEADERS}: an observer has shown {node} in the term {token}"
                    ));
                }
            }
        }
    }
}
