//! The memberships of each group, and the views that its watchers received.

use super::{Cluster, Mark, Numbers};
use crate::history::{Event, Shown};

/// The span in which a process wants to be a member.
#[derive(Debug)]
pub(crate) struct Membership {
    pub(crate) process: usize,
    pub(crate) from: Mark,
    /// The incarnations of the member, oldest first.
    pub(crate) joined: Vec<(u64, Mark)>,
    /// The profile versions that the store acknowledged.
    pub(crate) updates: Vec<(u64, Mark)>,
    pub(crate) leaving: Option<Mark>,
    pub(crate) left: Option<Mark>,
}

impl Membership {
    /// The record that ended the membership, if any did.
    pub(crate) fn ended(&self, cluster: &Cluster<'_>) -> Option<Mark> {
        let over = cluster.processes[self.process].over;
        [self.leaving, over].into_iter().flatten().min_by_key(|mark| mark.at)
    }

    /// The record that ended `incarnation`: the next join, or the end of the membership.
    ///
    /// Returns `None` if the incarnation is not part of this membership, and `Some(None)` if it has
    /// not ended.
    pub(crate) fn end_of(&self, incarnation: u64, cluster: &Cluster<'_>) -> Option<Option<Mark>> {
        let position = self.joined.iter().position(|(other, _)| *other == incarnation)?;
        let next = self.joined.get(position + 1).map(|(_, mark)| *mark);
        Some([next, self.ended(cluster)].into_iter().flatten().min_by_key(|mark| mark.at))
    }

    /// The instant at which the membership ends, or `u64::MAX` if it never does.
    pub(crate) fn until(&self, cluster: &Cluster<'_>) -> u64 {
        self.ended(cluster).map_or(u64::MAX, |mark| mark.at)
    }
}

/// A view that a watcher has from `mark` on.
#[derive(Debug)]
pub(crate) struct View<'a> {
    pub(crate) mark: Mark,
    pub(crate) number: u64,
    pub(crate) whole: bool,
    pub(crate) members: &'a [Shown],
}

impl<'a> View<'a> {
    /// The member with this node name.
    pub(crate) fn get(&self, node: &str) -> Option<&'a Shown> {
        self.members.iter().find(|shown| shown.node == node)
    }
}

/// A watcher of a group, with all of its views.
#[derive(Debug)]
pub(crate) struct Watcher<'a> {
    pub(crate) process: usize,
    pub(crate) views: Vec<View<'a>>,
}

impl<'a> Watcher<'a> {
    /// The view that the watcher has at this instant.
    pub(crate) fn at(&self, at: u64) -> Option<&View<'a>> {
        self.views[..self.views.partition_point(|view| view.mark.at <= at)].last()
    }

    /// Each view, with the instant at which the next one replaces it. The last view lasts until
    /// `end`.
    pub(crate) fn spans(&self, end: u64) -> impl Iterator<Item = (&View<'a>, u64)> {
        let ends = self.views.iter().skip(1).map(|view| view.mark.at).chain([end]);
        self.views.iter().zip(ends)
    }
}

#[derive(Debug)]
pub(crate) struct Group<'a> {
    pub(crate) name: &'a str,
    pub(crate) memberships: Vec<Membership>,
    pub(crate) watchers: Vec<Watcher<'a>>,
}

/// All groups.
#[derive(Debug, Default)]
pub(crate) struct Groups<'a> {
    pub(crate) groups: Vec<Group<'a>>,
    numbers: Numbers<&'a str>,
    /// Numbers the watchers by group, process and the number in their records.
    watchers: Numbers<(usize, usize, u64)>,
    /// The position of each watcher among the watchers of its group.
    positions: Vec<usize>,
}

impl<'a> Groups<'a> {
    pub(super) fn add(&mut self, mark: Mark, process: usize, event: &'a Event) -> Result<(), &'static str> {
        match event {
            Event::Joining { group } => {
                let group = self.group(group);
                let memberships = &mut self.groups[group].memberships;
                if open(memberships, process).is_ok() {
                    return Err("a process joins a group of which it is already a member");
                }
                memberships.push(Membership {
                    process,
                    from: mark,
                    joined: Vec::new(),
                    updates: Vec::new(),
                    leaving: None,
                    left: None,
                });
            }
            Event::Joined { group, incarnation } => {
                self.membership(group, process)?.joined.push((*incarnation, mark));
            }
            Event::Updated { group, version } => {
                self.membership(group, process)?.updates.push((*version, mark));
            }
            Event::Leaving { group } => self.membership(group, process)?.leaving = Some(mark),
            Event::Left { group } => {
                let group = self.group(group);
                let mut memberships = self.groups[group].memberships.iter_mut().rev();
                let membership = memberships
                    .find(|membership| membership.process == process && membership.leaving.is_some());
                membership.ok_or("a process has left a group that it was not leaving")?.left = Some(mark);
            }
            Event::Viewed { watcher, group, number, whole, members } => {
                let group = self.group(group);
                let (position, new) = self.watchers.number((group, process, *watcher));
                let watchers = &mut self.groups[group].watchers;
                if new {
                    self.positions.push(watchers.len());
                    watchers.push(Watcher { process, views: Vec::new() });
                }
                let view = View { mark, number: *number, whole: *whole, members };
                watchers[self.positions[position]].views.push(view);
            }
            _ => {}
        }
        Ok(())
    }

    fn group(&mut self, name: &'a str) -> usize {
        let (number, new) = self.numbers.number(name);
        if new {
            self.groups.push(Group { name, memberships: Vec::new(), watchers: Vec::new() });
        }
        number
    }

    fn membership(&mut self, group: &'a str, process: usize) -> Result<&mut Membership, &'static str> {
        let group = self.group(group);
        open(&mut self.groups[group].memberships, process)
    }
}

fn open(memberships: &mut [Membership], process: usize) -> Result<&mut Membership, &'static str> {
    let last = memberships.iter_mut().rev().find(|membership| membership.process == process);
    last.filter(|membership| membership.leaving.is_none())
        .ok_or("a process acts in a group that it did not join")
}
