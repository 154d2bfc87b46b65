//! The calls and grants of each lock, election, partition, item and slot.

use super::{Cluster, Mark, Numbers};
use crate::history::{EndReason, Event, Recipe};

/// An object that is granted to callers: a lock, an election, a partition, an item or a slot.
#[derive(Debug)]
pub(crate) struct Object<'a> {
    pub(crate) recipe: Recipe,
    pub(crate) name: &'a str,
    /// Its calls, in the order in which they were asked.
    pub(crate) calls: Vec<usize>,
    /// Its grants, in the order in which they were given.
    pub(crate) grants: Vec<usize>,
}

/// One call for an object.
#[derive(Debug)]
pub(crate) struct Call {
    pub(crate) process: usize,
    pub(crate) asked: Mark,
    /// Its first grant.
    pub(crate) grant: Option<usize>,
    /// A second grant of the same call, which is a violation.
    pub(crate) granted_again: Option<Mark>,
    /// The caller gave up or withdrew.
    pub(crate) gave_up: Option<Mark>,
    /// When the caller stopped waiting: it was granted, it gave up, or its process ended.
    /// `u64::MAX` means never.
    pub(crate) until: u64,
    /// Until when the call has a reason for an entry in the store. `u64::MAX` means that it still
    /// holds or waits.
    pub(crate) concerned_until: u64,
}

/// One grant of an object.
#[derive(Debug)]
pub(crate) struct Grant {
    pub(crate) process: usize,
    pub(crate) object: usize,
    pub(crate) call: Option<usize>,
    pub(crate) token: u64,
    /// The grant takes `weight` of the `permits` of its object.
    pub(crate) weight: u64,
    pub(crate) permits: u64,
    pub(crate) granted: Mark,
    /// The latest local deadline, and the record that says so.
    pub(crate) valid_until: Option<(u64, Mark)>,
    pub(crate) ended: Option<(EndReason, Mark)>,
    pub(crate) noticed: Option<Mark>,
    pub(crate) released: Option<Mark>,
    /// A later deadline that was recorded after the grant had ended.
    pub(crate) revived: Option<Mark>,
    /// When the holder stopped considering the grant valid, or `u64::MAX` if it never did.
    pub(crate) until: u64,
}

impl Grant {
    /// Whether the grant arrived after its own deadline, so that its holder never relied on it.
    pub(crate) fn is_expired_on_delivery(&self) -> bool {
        self.until <= self.granted.at
    }

    /// Whether the two can be held at the same time.
    pub(crate) fn is_compatible_with(&self, other: &Self) -> bool {
        self.weight.saturating_add(other.weight) <= self.permits.min(other.permits)
    }

    /// Whether this grant continues `before` with a smaller share, as a writer that became a
    /// reader.
    pub(crate) fn is_downgrade_of(&self, before: &Self) -> bool {
        let is_same = (self.process, self.token) == (before.process, before.token);
        is_same && self.weight < before.weight && before.until <= self.granted.at
    }

    /// The records that show when the grant began and ended.
    pub(crate) fn proof(&self) -> impl Iterator<Item = Mark> {
        [Some(self.granted), self.valid_until.map(|(_, mark)| mark), self.ended.map(|(_, mark)| mark)]
            .into_iter()
            .flatten()
    }
}

/// All calls and grants.
#[derive(Debug, Default)]
pub(crate) struct Holding<'a> {
    pub(crate) objects: Vec<Object<'a>>,
    pub(crate) calls: Vec<Call>,
    pub(crate) grants: Vec<Grant>,
    object_numbers: Numbers<(Recipe, &'a str)>,
    call_numbers: Numbers<(usize, u64)>,
    grant_numbers: Numbers<(usize, u64)>,
}

const UNKNOWN_CALL: &str = "a record names an unknown call";
const NO_SHARE: &str = "the weight of a grant is zero or exceeds its permits";
const UNKNOWN_GRANT: &str = "a record names an unknown grant";

impl<'a> Holding<'a> {
    pub(super) fn add(&mut self, mark: Mark, process: usize, event: &'a Event) -> Result<(), &'static str> {
        match event {
            Event::Asked { recipe, name, call } => self.asked(mark, process, *recipe, name, *call),
            Event::Granted { recipe, name, call, grant, token } => {
                let object = self.object(*recipe, name);
                self.granted(mark, process, object, [*call, *grant, *token])
            }
            Event::Shares { grant, weight, permits } => {
                let grant = self.grant(process, *grant)?;
                if *weight == 0 || weight > permits {
                    return Err(NO_SHARE);
                }
                (grant.weight, grant.permits) = (*weight, *permits);
                Ok(())
            }
            Event::GaveUp { call, .. } | Event::Withdrawn { call } => {
                let call = self.call_numbers.find(&(process, *call)).ok_or(UNKNOWN_CALL)?;
                self.calls[call].gave_up.get_or_insert(mark);
                Ok(())
            }
            Event::ValidUntil { grant, until } => {
                let grant = self.grant(process, *grant)?;
                let is_later = |end: Mark| mark.at > end.at && *until > end.at;
                let end = grant.ended.map(|(_, end)| end).or(grant.released);
                if end.is_some_and(is_later) {
                    grant.revived.get_or_insert(mark);
                }
                grant.valid_until = Some((*until, mark));
                Ok(())
            }
            Event::Ended { grant, reason } => {
                self.grant(process, *grant)?.ended.get_or_insert((*reason, mark));
                Ok(())
            }
            Event::LossNoticed { grant } => {
                self.grant(process, *grant)?.noticed.get_or_insert(mark);
                Ok(())
            }
            Event::Released { grant } => {
                // Releasing twice is harmless.
                self.grant(process, *grant)?.released.get_or_insert(mark);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// The index of the grant that `process` recorded under the number `grant`.
    pub(crate) fn find_grant(&self, process: usize, grant: u64) -> Result<usize, &'static str> {
        self.grant_numbers.find(&(process, grant)).ok_or(UNKNOWN_GRANT)
    }

    fn grant(&mut self, process: usize, grant: u64) -> Result<&mut Grant, &'static str> {
        let grant = self.find_grant(process, grant)?;
        Ok(&mut self.grants[grant])
    }

    /// The name of the object of a grant.
    pub(crate) fn name_of(&self, grant: usize) -> Option<&'a str> {
        self.grants.get(grant).map(|grant| self.objects[grant.object].name)
    }

    /// The objects that a call for `whole` can receive, such as `jobs/7` for `jobs`.
    pub(crate) fn parts<'i>(&'i self, whole: &'i Object<'a>) -> impl Iterator<Item = &'i Object<'a>> + 'i {
        self.objects.iter().filter(move |object| {
            let of = object.name.strip_prefix(whole.name).and_then(|rest| rest.strip_prefix('/'));
            object.recipe == whole.recipe && of.is_some()
        })
    }

    fn object(&mut self, recipe: Recipe, name: &'a str) -> usize {
        let (object, new) = self.object_numbers.number((recipe, name));
        if new {
            self.objects.push(Object { recipe, name, calls: Vec::new(), grants: Vec::new() });
        }
        object
    }

    /// The lock or election that a collection of the store belongs to.
    pub(crate) fn object_of(&self, collection: &str) -> Option<usize> {
        if let Some(name) = collection.strip_prefix("lock/") {
            let mutex = self.object_numbers.find(&(Recipe::Mutex, name));
            return mutex.or_else(|| self.object_numbers.find(&(Recipe::Shared, name)));
        }
        let name = collection.strip_prefix("election/")?.rsplit_once('/')?.0;
        self.object_numbers.find(&(Recipe::Election, name))
    }

    fn asked(
        &mut self,
        mark: Mark,
        process: usize,
        recipe: Recipe,
        name: &'a str,
        number: u64,
    ) -> Result<(), &'static str> {
        let object = self.object(recipe, name);
        let (call, new) = self.call_numbers.number((process, number));
        if !new {
            return Err("the number of a call is used twice");
        }
        self.objects[object].calls.push(call);
        self.calls.push(Call {
            process,
            asked: mark,
            grant: None,
            granted_again: None,
            gave_up: None,
            until: u64::MAX,
            concerned_until: u64::MAX,
        });
        Ok(())
    }

    fn granted(
        &mut self,
        mark: Mark,
        process: usize,
        object: usize,
        [call, number, token]: [u64; 3],
    ) -> Result<(), &'static str> {
        let (grant, new) = self.grant_numbers.number((process, number));
        if !new {
            return Err("the number of a grant is used twice");
        }
        let call = self.call_numbers.find(&(process, call));
        self.objects[object].grants.push(grant);
        self.grants.push(Grant {
            process,
            object,
            call,
            token,
            weight: 1,
            permits: 1,
            granted: mark,
            valid_until: None,
            ended: None,
            noticed: None,
            released: None,
            revived: None,
            until: u64::MAX,
        });
        let call = &mut self.calls[call.ok_or(UNKNOWN_CALL)?];
        if call.grant.is_some() {
            call.granted_again.get_or_insert(mark);
        } else {
            call.grant = Some(grant);
        }
        Ok(())
    }

    /// Computes when each grant and call ends. This needs the whole history.
    pub(super) fn settle(&mut self, cluster: &Cluster<'_>) {
        let over = |process: usize| cluster.processes[process].over.map_or(u64::MAX, |over| over.at);
        for grant in &mut self.grants {
            let deadline = grant.valid_until.map_or(u64::MAX, |(until, _)| until);
            let ended = grant.ended.map_or(u64::MAX, |(_, mark)| mark.at);
            grant.until = deadline.min(ended).min(over(grant.process));
        }
        for call in &mut self.calls {
            let gave_up = call.gave_up.map_or(u64::MAX, |mark| mark.at);
            let (granted, let_go) = call.grant.map_or((u64::MAX, gave_up), |grant| {
                let grant = &self.grants[grant];
                (grant.granted.at, grant.released.map_or(grant.until, |mark| mark.at.max(grant.until)))
            });
            call.until = gave_up.min(granted).min(over(call.process));
            call.concerned_until = let_go.min(over(call.process));
        }
    }
}
