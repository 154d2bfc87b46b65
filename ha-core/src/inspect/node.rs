//! Everything that one node has, collected from all recipes.

use serde::Serialize;

use crate::error::{Error, ErrorKind};
use crate::group::{self, Member};
use crate::log;
use crate::names::Name;
use crate::report::{ProcessInfo, Reading, each};
use crate::session::Kind;
use crate::session::commands::covers;
use crate::token::Token;
use crate::{election, lock, partition, registry, slots, work_set};

/// A node, together with all nodes named `<node>/…`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NodeInfo {
    /// Their processes; none for a drained node that is not connected.
    pub processes: Vec<ProcessInfo>,
    /// Whether an operator has drained it.
    pub drained: bool,
    /// What it holds or waits for.
    pub holdings: Vec<Holding>,
}

/// One role that a node has in a recipe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Holding {
    /// The node.
    pub node: String,
    /// The kind of recipe.
    pub kind: Kind,
    /// Its name.
    pub name: String,
    /// What the node does there.
    pub role: Role,
}

/// What a node does in a recipe.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// It leads the election, or has the job or the lock, with this token.
    Holds(Token),
    /// It is a candidate, or waits for the lock.
    Waits,
    /// It has the slot of this number, with this token.
    Slot(u32, Token),
    /// It is a member.
    Member {
        /// Whether it is ready and not drained.
        available: bool,
    },
    /// It assigns the partitions.
    Assigns,
    /// It has these partitions, or is still giving them up.
    Owns(Vec<u32>),
    /// It has claimed the item of this id.
    Claims(String),
    /// It has entries with these keys in the registry.
    Publishes(Vec<String>),
}

/// Selects the nodes that a report is about.
type IsMeant<'a> = &'a (dyn Fn(&str) -> bool + Sync);

pub(super) async fn read(reading: &Reading, name: &Name) -> Result<Option<NodeInfo>, Error> {
    let is_meant = |node: &str| covers(name.as_str(), node);
    let processes: Vec<_> =
        reading.processes().await?.iter().filter(|it| is_meant(&it.node)).cloned().collect();
    let drained = reading.commands().await?.iter().any(|command| command.drains(name.as_str()));
    if processes.is_empty() && !drained {
        return Ok(None);
    }
    let kinds = [
        Kind::Election,
        Kind::Lock,
        Kind::Group,
        Kind::Partitions,
        Kind::WorkSet,
        Kind::Slots,
        Kind::Job,
        Kind::Registry,
    ];
    let holdings = holdings(reading, &kinds, &is_meant).await?;
    Ok(Some(NodeInfo { processes, drained, holdings }))
}

/// Lists what the selected nodes hold in all recipes of these kinds. It keeps only that in memory.
pub(crate) async fn holdings(
    reading: &Reading,
    kinds: &[Kind],
    is_meant: IsMeant<'_>,
) -> Result<Vec<Holding>, Error> {
    let mut found = Vec::new();
    for &kind in kinds {
        let mut page = kind.first_page();
        while let Some(names) = reading.names(&mut page).await? {
            let holdings = each(&names, |name| Box::pin(holdings_in(reading, kind, name, is_meant))).await?;
            found.extend(holdings.into_iter().flatten());
        }
    }
    Ok(found)
}

async fn holdings_in(
    reading: &Reading,
    kind: Kind,
    name: &Name,
    is_meant: IsMeant<'_>,
) -> Result<Vec<Holding>, Error> {
    let roles = match roles(reading, kind, name, is_meant).await {
        // The holders of a lock that cannot be read are unknown. That must not hide all the rest.
        Err(error) if error.kind() == ErrorKind::Corrupt && kind == Kind::Lock => {
            log::warn!(%error, "a lock is left out of the report on a node");
            Vec::new()
        }
        roles => roles?,
    };
    let roles = roles.into_iter().filter(|(node, _)| is_meant(node));
    Ok(roles.map(|(node, role)| Holding { node, kind, name: name.to_string(), role }).collect())
}

/// The roles in one recipe, each with its node.
async fn roles(
    reading: &Reading,
    kind: Kind,
    name: &Name,
    is_meant: IsMeant<'_>,
) -> Result<Vec<(String, Role)>, Error> {
    let member = |member: &Member| (member.node.clone(), Role::Member { available: member.is_available() });
    let mut roles = Vec::new();
    match kind {
        Kind::Election | Kind::Job => {
            let Some(info) = election::report::read(reading, kind, name).await? else { return Ok(roles) };
            roles.extend(info.leader.map(|leader| (leader.node, Role::Holds(leader.token))));
            roles.extend(info.candidates.into_iter().map(|candidate| (candidate.node, Role::Waits)));
        }
        Kind::Lock => {
            let Some(info) = lock::report::read(reading, name).await? else { return Ok(roles) };
            roles.extend(info.holders.into_iter().map(|it| (it.holder.node, Role::Holds(it.holder.token))));
            roles.extend(info.waiters.into_iter().map(|it| (it.holder.node, Role::Waits)));
        }
        Kind::Group => {
            let info = group::report::read(reading, kind.segment(), name).await?;
            roles.extend(info.iter().flat_map(|info| &info.members).map(member));
        }
        Kind::Partitions => {
            let Some(info) = partition::report::read(reading, name).await? else { return Ok(roles) };
            roles.extend(info.members.iter().map(member));
            roles.extend(info.assignor.map(|assignor| (assignor.node, Role::Assigns)));
            for owner in info.owners {
                let owned: Vec<u32> =
                    owner.assigned.iter().map(|(partition, _)| *partition).chain(owner.revoking).collect();
                roles.extend((!owned.is_empty()).then_some((owner.node, Role::Owns(owned))));
            }
        }
        Kind::WorkSet => {
            let items = work_set::report::claimed_by(reading, name, is_meant).await?;
            roles.extend(
                items.into_iter().filter_map(|item| Some((item.worker?.node?, Role::Claims(item.id)))),
            );
        }
        Kind::Slots => {
            let Some(info) = slots::report::read(reading, name).await? else { return Ok(roles) };
            roles.extend(info.holders.into_iter().map(|(slot, it)| (it.node, Role::Slot(slot, it.token))));
        }
        Kind::Registry => {
            let Some(info) = registry::report::read(reading, name).await? else { return Ok(roles) };
            for publisher in info.publishers {
                let keys = publisher.entries.into_iter().map(|entry| entry.key).collect();
                roles.push((publisher.node, Role::Publishes(keys)));
            }
        }
        Kind::RateLimit | Kind::Collection | Kind::Node => {}
    }
    Ok(roles)
}
