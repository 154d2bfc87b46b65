//! Everything that one node has, collected from all recipes.

use serde::Serialize;

use super::recipes::{RECIPES, Recipe};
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
    /// What it holds, waits for or publishes.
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
pub(super) type IsMeant<'a> = &'a (dyn Fn(&str) -> bool + Sync);

pub(super) async fn read(reading: &Reading, name: &Name) -> Result<Option<NodeInfo>, Error> {
    let is_meant = |node: &str| covers(name.as_str(), node);
    let processes: Vec<_> =
        reading.processes().await?.iter().filter(|it| is_meant(&it.node)).cloned().collect();
    let drained = reading.commands().await?.iter().any(|command| command.drains(name.as_str()));
    if processes.is_empty() && !drained {
        return Ok(None);
    }
    let holdings = holdings(reading, |_| true, &is_meant).await?;
    Ok(Some(NodeInfo { processes, drained, holdings }))
}

/// Lists what the selected nodes hold in the recipes that are wanted, by kind. It keeps only that in
/// memory.
pub(crate) async fn holdings(
    reading: &Reading,
    is_wanted: fn(&Recipe) -> bool,
    is_meant: IsMeant<'_>,
) -> Result<Vec<Holding>, Error> {
    let mut found = Vec::new();
    for recipe in &RECIPES {
        if recipe.roles.is_none() || !is_wanted(recipe) {
            continue;
        }
        let mut page = recipe.kind.first_page();
        while let Some(names) = reading.names(&mut page).await? {
            let holdings =
                each(&names, |name| Box::pin(holdings_in(reading, recipe, name, is_meant))).await?;
            found.extend(holdings.into_iter().flatten());
        }
    }
    found.sort_by_key(|holding| holding.kind);
    Ok(found)
}

async fn holdings_in(
    reading: &Reading,
    recipe: &Recipe,
    name: &Name,
    is_meant: IsMeant<'_>,
) -> Result<Vec<Holding>, Error> {
    let Some(read) = recipe.roles else { return Ok(Vec::new()) };
    let roles = read(reading, name, is_meant).await?.into_iter().filter(|(node, _)| is_meant(node));
    Ok(roles.map(|(node, role)| Holding { node, kind: recipe.kind, name: name.to_string(), role }).collect())
}

/// The roles in one recipe, each with its node.
pub(super) type Roles = Vec<(String, Role)>;

pub(super) async fn in_election(reading: &Reading, kind: Kind, name: &Name) -> Result<Roles, Error> {
    let Some(info) = election::report::read(reading, kind, name).await? else { return Ok(Vec::new()) };
    let mut roles = Vec::from_iter(info.leader.map(|leader| (leader.node, Role::Holds(leader.token))));
    roles.extend(info.candidates.into_iter().map(|candidate| (candidate.node, Role::Waits)));
    Ok(roles)
}

pub(super) async fn in_lock(reading: &Reading, name: &Name) -> Result<Roles, Error> {
    let info = match lock::report::read(reading, name).await {
        // The holders of a lock that cannot be read are unknown. That must not hide all the rest.
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            log::warn!(%error, "a lock is left out of the report on a node");
            None
        }
        info => info?,
    };
    let Some(info) = info else { return Ok(Vec::new()) };
    let holders = info.holders.into_iter().map(|it| (it.holder.node, Role::Holds(it.holder.token)));
    Ok(holders.chain(info.waiters.into_iter().map(|it| (it.holder.node, Role::Waits))).collect())
}

pub(super) async fn in_group(reading: &Reading, name: &Name) -> Result<Roles, Error> {
    let info = group::report::read(reading, Kind::Group.segment(), name).await?;
    Ok(info.iter().flat_map(|info| &info.members).map(role_of_member).collect())
}

pub(super) async fn in_partitions(reading: &Reading, name: &Name) -> Result<Roles, Error> {
    let Some(info) = partition::report::read(reading, name).await? else { return Ok(Vec::new()) };
    let mut roles: Roles = info.members.iter().map(role_of_member).collect();
    roles.extend(info.assignor.map(|assignor| (assignor.node, Role::Assigns)));
    for owner in info.owners {
        let owned: Vec<u32> =
            owner.assigned.iter().map(|(partition, _)| *partition).chain(owner.revoking).collect();
        roles.extend((!owned.is_empty()).then_some((owner.node, Role::Owns(owned))));
    }
    Ok(roles)
}

pub(super) async fn in_work_set(
    reading: &Reading,
    name: &Name,
    is_meant: IsMeant<'_>,
) -> Result<Roles, Error> {
    let items = work_set::report::claimed_by(reading, name, is_meant).await?;
    Ok(items.into_iter().filter_map(|item| Some((item.worker?.node?, Role::Claims(item.id)))).collect())
}

pub(super) async fn in_slots(reading: &Reading, name: &Name) -> Result<Roles, Error> {
    let Some(info) = slots::report::read(reading, name).await? else { return Ok(Vec::new()) };
    Ok(info.holders.into_iter().map(|(slot, it)| (it.node, Role::Slot(slot, it.token))).collect())
}

pub(super) async fn in_registry(reading: &Reading, name: &Name) -> Result<Roles, Error> {
    let Some(info) = registry::report::read(reading, name).await? else { return Ok(Vec::new()) };
    let mut roles = Vec::new();
    for publisher in info.publishers {
        let keys = publisher.entries.into_iter().map(|entry| entry.key).collect();
        roles.push((publisher.node, Role::Publishes(keys)));
    }
    Ok(roles)
}

fn role_of_member(member: &Member) -> (String, Role) {
    (member.node.clone(), Role::Member { available: member.is_available() })
}
