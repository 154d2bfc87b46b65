//! A group as operators see it.

use std::collections::BTreeMap;

use serde::Serialize;

use super::record::Keys;
use super::view::{Member, Status, is_drained};
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;
use crate::spi::Entry;

/// The members of a group, and its drained nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct GroupInfo {
    /// The members, by name.
    pub members: Vec<Member>,
    /// The nodes that [`set_status`](crate::group::Group::set_status) has drained in this group,
    /// also those that are not members.
    pub drained: Vec<String>,
}

/// Reads a group, or the one inside a recipe of another `kind`.
pub(crate) async fn read(
    reading: &Reading,
    kind: &'static str,
    name: &Name,
) -> Result<Option<GroupInfo>, Error> {
    let keys = Keys::of(kind, name, &reading.shared().identity().node);
    let mut entries = reading.all(&keys.members).await?;
    let status = reading.all(&keys.status).await?;
    let drained = status.iter().filter(|entry| is_drained(entry));
    let drained: Vec<String> = drained.map(|entry| entry.key().name().to_string()).collect();
    // Of two incarnations of one node, the newer one counts.
    entries.sort_by_key(Entry::created);
    let mut members = BTreeMap::new();
    for mut member in entries.iter().filter_map(|entry| Member::of(entry, None)) {
        if drained.contains(&member.node) {
            member.status = Status::Drained;
        }
        member.incarnation = reading.token(member.incarnation.as_u64());
        members.insert(member.node.clone(), member);
    }
    let is_there = !members.is_empty() || !drained.is_empty();
    Ok(is_there.then(|| GroupInfo { members: members.into_values().collect(), drained }))
}
