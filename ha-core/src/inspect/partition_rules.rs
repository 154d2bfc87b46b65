//! The [rules](super::rules) for partitions.

use super::PartitionsInfo;
use super::rules::{Findings, Judged, counted};
use crate::partition::troubles::{Idle, Lack, OfNode, Why};
use crate::report::Cause;
use crate::session::Kind;
use crate::visible::first_few;

impl Judged for PartitionsInfo {
    const KIND: Kind = Kind::Partitions;

    fn judge(&self, found: &mut Findings<'_>) {
        let troubles = &self.troubles;
        for OfNode { node, partitions, since, .. } in &troubles.overdue {
            let names = first_few(partitions);
            let message =
                format!("wait for {node}, which has not stopped {names} in time; restart that node");
            found.add(Cause::NotStopping, *since, message);
        }
        if self.members.is_empty() {
            return found.add(Cause::NoMember, None, "have no member, so none of them runs".to_owned());
        }
        if self.mismatched > 0 {
            let why = match self.named {
                Some(_) => "with a count, although they have names; convert each such member",
                None => "with names, waiting until the last member with a count has left",
            };
            let members = counted(self.mismatched as u64, "idle member");
            found.add(Cause::PartlyReady, None, format!("have {members} {why}"));
        }
        if let Some(lack) = troubles.lack {
            let message = match lack {
                Lack::Assignment => "have members, but no assignment yet",
                Lack::RestOfList { .. } => "have a list that is only partly set; set it again",
                Lack::Names => {
                    "have members, but no names; add some, or set an empty list if that is intended"
                }
            };
            return found.add(Cause::Incomplete, None, message.to_owned());
        }
        if let Some((_, first)) = troubles.idle.first() {
            let why = self.why_idle(first);
            let message =
                format!("have {} of {} without a live owner: {why}", troubles.idle.len(), self.count);
            found.add(Cause::Incomplete, None, message);
        }
        self.judge_failures(found);
    }
}

impl PartitionsInfo {
    fn judge_failures(&self, found: &mut Findings<'_>) {
        let troubles = &self.troubles;
        for OfNode { node, partitions, reason, is_excused, .. } in &troubles.failing {
            let names = first_few(partitions);
            let message = if *is_excused {
                format!("keep failing at {names} on several members, now on {node}: {reason}")
            } else {
                format!("keep failing on {node}, at {names}: {reason}")
            };
            found.add(Cause::Retrying, None, message);
        }
        for OfNode { node, reason, .. } in &troubles.held_back {
            let message =
                format!("are kept from {node} for a while, because all of them failed there: {reason}");
            found.add(Cause::HeldBack, None, message);
        }
        for node in &troubles.barred {
            let message =
                format!("are partly kept from {node}, where work has outlived its grant; restart that node");
            found.add(Cause::HeldBack, None, message);
        }
        // A partition that is about to restart is in both lists.
        let failing = troubles.failing.iter().chain(&troubles.overdue).flat_map(|it| &it.partitions);
        let mut down = Vec::from_iter(troubles.idle.iter().map(|(name, _)| name).chain(failing));
        down.sort_unstable();
        down.dedup();
        let is_wanted = !troubles.idle.is_empty() || !troubles.failing.is_empty();
        if is_wanted && down.len() >= self.count as usize {
            found.add(Cause::NoneRunning, None, "have members, but none of them runs".to_owned());
        }
    }

    fn why_idle(&self, first: &Idle) -> String {
        let Idle::Held { node, why, .. } = first else { return self.why_unassigned() };
        match why {
            Why::Gone if self.members.iter().any(|member| member.node == *node) => {
                format!("{node} has restarted, and has not got them back")
            }
            Why::Gone => format!("{node} is gone"),
            Why::Stopped => format!("{node} has stopped some, and the assignor has not reacted"),
            Why::Unseen => format!("{node} has not acknowledged its grants; see its log"),
            Why::Blocked => {
                let name = &self.troubles.idle[0].0;
                format!("the earlier work of {name} still runs on {node}; restart that node")
            }
        }
    }

    fn why_unassigned(&self) -> String {
        let available = self.members.iter().filter(|member| member.is_available()).count();
        let min_members = self.troubles.min_members as usize;
        if available == 0 {
            return "each member is drained or not ready".to_owned();
        }
        if available < min_members && self.owners.iter().all(|owner| !owner.live) {
            return format!("they start with {min_members} members, and have {available}; see `min_members`");
        }
        if self.named.is_none() {
            return "no member has taken them".to_owned();
        }
        let names = first_few(&Vec::from_iter(self.troubles.idle.iter().map(|(name, _)| name.clone())));
        let idle = self.members.iter().find(|member| !member.is_available());
        let idle =
            idle.map(|member| format!("{} is drained or not ready; ", member.node)).unwrap_or_default();
        format!("no member has taken {names}; {idle}check which names the members can run, and how many")
    }
}
