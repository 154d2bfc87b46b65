//! Asks all sentinels, although the URL has fewer hosts, as with one name for all of them.
//!
//! A sentinel tells the addresses of the others. If those cannot be reached from here, further
//! connections to the hosts of the URL may lead to them. Either way, one sentinel can answer several
//! times. So an answer counts only with the id of its sentinel, and each id counts once.

use std::collections::HashSet;

use ha_core::backend::{fragile_quorum, lock};

use super::asking::{IsDecided, Question, Reports, Until, ask};
use super::{Report, Topology, VOTERS_MIN};
use crate::config::Address;
use crate::connection::Dialer;

/// The most addresses that are taken from answers.
const DISCOVERED_MAX: usize = 32;
/// The number of further connections to the hosts of the URL. A balancer that chooses at random
/// sends them all to one of two sentinels once in 128 times.
const SAMPLES: usize = 8;

impl Topology {
    /// Asks all `candidates`, and the sentinels that the URL does not name. Once their answers are
    /// decisive, it does not wait for those that were silent the last time.
    pub(super) async fn ask_all(
        &self,
        dialer: &Dialer,
        candidates: Vec<Address>,
        question: &Question,
        is_decided: IsDecided<'_>,
    ) -> Reports {
        match question {
            Question::Sentinel(master) if self.has_unnamed_sentinels() => {
                let mut asked =
                    Box::pin(self.census(dialer, &Question::Census(master.clone()), is_decided)).await;
                self.recount(&mut asked);
                asked
            }
            _ => ask(dialer, &self.silent, candidates, question, Until::Decided(is_decided)).await,
        }
    }

    pub(super) fn has_unnamed_sentinels(&self) -> bool {
        matches!(self.question, Some(Question::Sentinel(_))) && lock(&self.known).voters > self.named.len()
    }

    /// Returns answers of different sentinels.
    async fn census(&self, dialer: &Dialer, question: &Question, is_decided: IsDecided<'_>) -> Reports {
        let voters;
        let discovered;
        let samples_first;
        {
            let known = lock(&self.known);
            voters = known.voters;
            discovered = known.sentinels.clone();
            samples_first = known.needs_samples;
        }
        let mut first = Vec::from_iter(self.named.iter().chain(&discovered).cloned());
        if samples_first {
            first.extend(self.samples());
        }
        let decides = |reports: &[Report]| is_decided(&once_each(reports.to_vec()));
        let mut asked = ask(dialer, &self.silent, first, question, Until::Decided(&decides)).await;
        let has_no_ids = !asked.reports.is_empty() && asked.reports.iter().all(|it| it.reporter.is_none());
        if has_no_ids && asked.count == self.named.len() {
            // Without the right to ids, only the hosts of the URL are known to be different sentinels.
            return asked;
        }
        self.count_once(&mut asked);

        let lacks_majority = asked.reports.len() <= voters / 2;
        let mut further = lock(&self.known).sentinels.clone();
        further.retain(|address| !discovered.contains(address));
        if lacks_majority && further.is_empty() && !asked.reports.is_empty() {
            // Each round can wait for a silent address, so the next census takes its samples in the first.
            lock(&self.known).needs_samples = true;
        }
        if lacks_majority && !samples_first {
            further.extend(self.samples());
        }
        let decides = |reports: &[Report]| decides(&[&asked.reports, reports].concat());
        let second = ask(dialer, &self.silent, further, question, Until::Decided(&decides)).await;
        asked.reports.extend(second.reports);
        self.count_once(&mut asked);
        asked
    }

    /// The addresses of the further connections to the hosts of the URL.
    fn samples(&self) -> impl Iterator<Item = Address> {
        self.named.iter().cycle().take(SAMPLES).cloned()
    }

    /// Sets how many sentinels could have answered. One that was reset knows no others. So only a
    /// majority can lower that number, unless the URL itself has enough hosts to outvote that one.
    fn recount(&self, asked: &mut Reports) {
        let mut known = lock(&self.known);
        let answers = asked.reports.len();
        if answers > known.voters / 2 || self.named.len() >= VOTERS_MIN {
            known.voters = answers.max(self.named.len());
        }
        known.count_voters(asked);
        asked.count = known.voters;
    }

    /// Keeps the latest answer of each sentinel, and remembers the addresses in them.
    fn count_once(&self, asked: &mut Reports) {
        asked.reports = once_each(std::mem::take(&mut asked.reports));
        if asked.reports.is_empty() {
            return;
        }
        let reporters = asked.reports.iter().filter_map(|report| report.reporter.as_ref());
        let mut sentinels = Vec::new();
        for address in reporters.flat_map(|reporter| &reporter.others) {
            if sentinels.len() < DISCOVERED_MAX && !sentinels.contains(address) {
                sentinels.push(address.clone());
            }
        }
        lock(&self.known).sentinels = sentinels;
    }

    /// Says why the sentinels or the primaries of the cluster cannot spare one, if they cannot.
    pub(crate) async fn fragile_voters(&self, dialer: &Dialer) -> Option<String> {
        let question = self.question.as_ref()?;
        let asked = self.ask_all(dialer, self.all(), question, &|_| false).await;
        let voters = lock(&self.known).voters;
        let answers = asked.reports.len();
        let kind = if matches!(question, Question::Cluster(_)) { "primaries" } else { "sentinels" };
        let majority = voters / 2 + 1;
        if voters >= VOTERS_MIN && answers <= majority {
            let may_lack_rights =
                self.has_unnamed_sentinels() && asked.reports.iter().all(|it| it.reporter.is_none());
            let advice = if may_lack_rights {
                "list them all in the URL, or allow +sentinel|myid and +sentinel|sentinels"
            } else {
                "start the others, or make the servers forget those that are gone"
            };
            return Some(format!("only {answers} of the {voters} {kind} can be counted; {advice}"));
        }
        if voters >= VOTERS_MIN && asked.reports.iter().any(|report| report.quorum >= answers) {
            return Some("the quorum needs every sentinel that answers; lower it to a majority".to_owned());
        }
        let mut addresses = 0;
        for host in &self.named {
            if let Ok(route) = dialer.route(host).await {
                addresses += route.orders().len();
            }
        }
        fragile_quorum(voters, addresses, &[]).map(|reason| format!("{kind}: {reason}"))
    }
}

/// The latest answer of each sentinel that has identified itself.
fn once_each(mut reports: Vec<Report>) -> Vec<Report> {
    let mut ids = HashSet::new();
    reports.reverse();
    reports.retain(|report| report.reporter.as_ref().is_some_and(|reporter| ids.insert(reporter.id.clone())));
    reports
}
