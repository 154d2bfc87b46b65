//! Groups, and the membership of this node.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::stream;
use ha::group::{Barrier, Change, View};
use ha::{Error, ErrorKind, Heartbeat, Token};
use pyo3::prelude::*;
use serde_json::json;

use crate::home::{Home, lock};
use crate::lender::{Lender, Loan};
use crate::log::warn_of_drop;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::{Data, Result, word};

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Group(pub(crate) Home<ha::group::Group>);

#[pymethods]
impl Group {
    #[new]
    fn new(node: &Node, name: &str) -> Result<Self> {
        Ok(Self(Home::new(node.get()?.group(name)?)))
    }

    fn join(&self, profile: Profile) -> Result<Operation> {
        let group = self.0.get()?.clone();
        Ok(Operation::of(async move {
            let membership = group.join(profile.into()).await?;
            let held = Home::new(Mutex::new(Some(Lender::new(membership))));
            Ok(Membership { group: group.name().to_owned(), held, heartbeat: Home::new(Mutex::default()) })
        }))
    }

    fn read(&self) -> Result<Operation> {
        let group = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(members(&group.read().await?)) }))
    }

    fn wait_for(&self, count: usize) -> Result<Operation> {
        let group = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(members(&group.wait_for(count).await?)) }))
    }

    fn barrier(
        &self,
        subject: &str,
        version: u64,
        min_members: usize,
        quorum: Option<usize>,
    ) -> Result<Operation> {
        let barrier = self.0.get()?.barrier(subject)?.min_members(min_members);
        let barrier = quorum.into_iter().fold(barrier, Barrier::quorum);
        Ok(Operation::of(async move { Ok(members(&barrier.wait(version).await?)) }))
    }

    /// The kind of each change, and the members that it concerns.
    fn changes(&self) -> Result<Operation> {
        Ok(Operation::of_stream(stream::unfold(self.0.get()?.changes(), |mut changes| async {
            let change = changes.next().await?;
            let concerned = match &change {
                Change::Joined(member)
                | Change::Left(member)
                | Change::Updated(member)
                | Change::Restarted { member, .. } => Data(json!([&**member])),
                Change::Resynced(view) => members(view),
                _ => Data(json!([])),
            };
            Some((Ok((word(&change), concerned)), changes))
        })))
    }
}

fn members(view: &View) -> Data {
    Data::of(Vec::from_iter(view.members()))
}

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Membership {
    group: String,
    /// `None` once the node has left.
    held: Home<Mutex<Option<Lender<ha::group::Membership>>>>,
    heartbeat: Home<Mutex<Option<Heartbeat>>>,
}

impl Membership {
    fn lend(&self) -> Result<Option<Loan<ha::group::Membership>>> {
        Ok(lock(self.held.get()?).as_ref().and_then(Lender::lend))
    }

    fn require(&self) -> Result<Loan<ha::group::Membership>> {
        let left =
            || Error::new(ErrorKind::Closed, "update membership").because("the node has left the group");
        Ok(self.lend()?.ok_or_else(left)?)
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        if matches!(self.incarnation(), Ok(Some(_))) {
            warn_of_drop("membership", &self.group);
        }
    }
}

#[pymethods]
impl Membership {
    fn incarnation(&self) -> Result<Option<u64>> {
        Ok(self.lend()?.and_then(|membership| membership.incarnation()).map(Token::as_u64))
    }

    fn update(&self, profile: Profile) -> Result<Operation> {
        let membership = self.require()?;
        Ok(Operation::of(async move { membership.update(|_| profile.into()).await }))
    }

    fn ready_while_fed(&self, limit: Duration) -> Result<()> {
        let heartbeat = Heartbeat::new(limit)?;
        self.require()?.ready_while(&heartbeat);
        *lock(self.heartbeat.get()?) = Some(heartbeat);
        Ok(())
    }

    fn feed(&self) -> Result<()> {
        lock(self.heartbeat.get()?).iter().for_each(Heartbeat::feed);
        Ok(())
    }

    /// It does nothing the second time, and in a fork.
    fn leave(&self) -> Operation {
        let membership = self.held.get().ok().and_then(|membership| lock(membership).take());
        Operation::of(async move {
            let Some(membership) = membership else { return Ok(()) };
            match membership.take().await {
                Some(membership) => membership.leave().await,
                None => Ok(()),
            }
        })
    }
}

/// The attributes of a `hatk.Profile`.
#[derive(FromPyObject)]
pub(crate) struct Profile {
    address: Option<String>,
    zone: Option<String>,
    roles: Vec<String>,
    labels: BTreeMap<String, String>,
    weight: u32,
    ready: bool,
    state: String,
    can_run: Option<Vec<String>>,
    at_most: Option<u32>,
}

impl From<Profile> for ha::group::Profile {
    fn from(given: Profile) -> Self {
        let profile = Self::new().weight(given.weight).ready(given.ready).state(given.state);
        let profile = given.address.into_iter().fold(profile, Self::address);
        let profile = given.zone.into_iter().fold(profile, Self::zone);
        let profile = given.can_run.into_iter().fold(profile, Self::can_run);
        let profile = given.at_most.into_iter().fold(profile, Self::at_most);
        let profile = given.roles.into_iter().fold(profile, Self::role);
        given.labels.into_iter().fold(profile, |profile, (name, value)| profile.label(name, value))
    }
}
