//! What commands have to check for an election on two stores, of which they see only one.

use super::Answer::{self, Done, Refused, Unknown};
use super::call::{Call, pauses};
use crate::defects::{Bug, planted};
use crate::election::pair::unpair::{Unpairing, unpair};
use crate::election::report::{self, ElectionInfo, NoFailover};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::report::{Holder, Reading, each};
use crate::session::Kind;
use crate::session::commands::record::covers;

impl Call<'_> {
    pub(super) async fn unpair(&self) -> Result<Answer, Error> {
        let name = &self.name;
        Ok(match unpair(&self.client, name).await? {
            Unpairing::Done => Done,
            Unpairing::NotPaired => {
                Refused(format!("election {name:?} has no marker of a pair in this store"))
            }
            Unpairing::InUse => Refused(format!("nodes take part in {name:?}; stop all of them first")),
        })
    }

    /// Why no node that `may_follow` could take the term, unless the operator has accepted that.
    pub(super) fn no_failover(
        &self,
        info: &ElectionInfo,
        may_follow: impl Fn(&str) -> bool,
    ) -> Option<NoFailover> {
        if self.steering.allows_no_failover { None } else { info.no_failover(may_follow) }
    }

    pub(super) fn refuse_to_let_go(&self, info: &ElectionInfo) -> Option<Answer> {
        let node = info.possible_leader()?;
        if info.leader.is_none() {
            return Some(out_of_reach(&self.name, node));
        }
        self.no_failover(info, |_| true).map(|why| refuse_without_failover(&self.name, why))
    }

    /// Refuses a drain that would leave an election without a leader, or that cannot reach the leader.
    pub(super) async fn refuse_to_drain(
        &self,
        reading: &Reading,
        is_there: bool,
    ) -> Result<Option<Answer>, Error> {
        for (name, info) in self.led_on_two_stores(reading).await? {
            if !is_there && !self.steering.allows_absent {
                return Ok(info.possible_leader().map(|node| out_of_reach(&name, node)));
            }
            if let Some(why) = self.no_failover(&info, |node| !covers(self.name.as_str(), node)) {
                return Ok(Some(refuse_without_failover(&name, why)));
            }
        }
        Ok(None)
    }

    /// Names the terms that the drained node may still have, although it holds nothing in this store.
    pub(super) async fn terms_out_of_sight(&self) -> Result<Vec<String>, Error> {
        if planted(Bug::AbsenceEndsTerm) {
            return Ok(Vec::new());
        }
        let describe = |(name, _)| {
            format!("election {name:?}, which the node may lead through its other store; drain it there too")
        };
        Ok(self.led_on_two_stores(&self.reading()).await?.into_iter().map(describe).collect())
    }

    /// Waits until this store has the end of the term of `leader`, whose entry is gone. On two stores,
    /// that entry may only have expired.
    pub(super) async fn until_term_is_over(&self, leader: &Holder) -> Answer {
        let goes_on = |info: &ElectionInfo| {
            let is_latest = info.terms.first().is_some_and(|term| term.token == Some(leader.token));
            info.two_stores.is_some() && is_latest && info.possible_leader().is_some()
        };
        let mut backoff = pauses();
        loop {
            let found = report::read(&self.reading(), Kind::Election, &self.name).await;
            let why = match found {
                Ok(Some(info)) if goes_on(&info) => {
                    "it has lost this store, and may lead through the other".to_owned()
                }
                Ok(_) => return Done,
                Err(error) => error.to_string(),
            };
            if !self.has_time_after(&mut backoff).await {
                return Unknown(format!("node {:?} was asked; {why}", leader.node));
            }
        }
    }

    /// The elections on two stores that the node leads, or may lead.
    async fn led_on_two_stores(&self, reading: &Reading) -> Result<Vec<(Name, ElectionInfo)>, Error> {
        let is_led = |info: &ElectionInfo| {
            info.two_stores.is_some()
                && info.possible_leader().is_some_and(|it| covers(self.name.as_str(), it))
        };
        let mut led = Vec::new();
        if !reading.shared().capabilities().lists_collections {
            return Ok(led);
        }
        let mut page = Kind::Election.first_page();
        while let Some(names) = reading.names(&mut page).await? {
            let found = each(&names, |name| Box::pin(readable_election(reading, name))).await?;
            led.extend(
                names.into_iter().zip(found).filter_map(|(name, info)| Some((name, info.filter(is_led)?))),
            );
        }
        Ok(led)
    }
}

/// A corrupt election must not prevent a drain.
async fn readable_election(reading: &Reading, name: &Name) -> Result<Option<ElectionInfo>, Error> {
    match report::read(reading, Kind::Election, name).await {
        Err(error) if error.kind() == ErrorKind::Corrupt => Ok(None),
        read => read,
    }
}

pub(super) fn out_of_reach(election: &Name, node: &str) -> Answer {
    Refused(format!(
        "node {node:?} has left this store, but may lead {election:?} through the other one; give the command there"
    ))
}

pub(super) fn refuse_without_failover(election: &Name, why: NoFailover) -> Answer {
    let why = match why {
        NoFailover::LeaderLacksStore => {
            format!("one of the two stores of {election:?} is away, so no node could lead until it is back")
        }
        NoFailover::NoStandbyHasBoth => {
            format!("no standby that could take over {election:?} campaigns in both of its stores")
        }
    };
    Refused(format!("{why}; to accept that, use --without-failover, or that option of `steer` in code"))
}
