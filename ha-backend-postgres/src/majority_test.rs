//! Searches a model of `sql/replication.sql` for two primaries that could both answer sessions.
//!
//! Five servers begin as three members and two that may join. Any standby can be promoted, and can
//! follow or copy any primary at any time. Only a member that was given up takes no further part.

use std::collections::HashSet;

/// A set of servers, with a bit for each.
type Set = u8;

const SERVERS: usize = 5;
const PROMOTIONS_MAX: u8 = 2;
const CHANGES_MAX: u8 = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rules {
    Sound,
    /// A change of the members counts at once.
    NoEarlierMembers,
    /// The earlier members are dropped before all members have the change.
    ForgetsEarly,
    /// Half of the members are enough.
    HalfIsEnough,
    /// A standby that is no member can take over, although no change has waited for it.
    StrangerTakesOver,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Record {
    members: Set,
    earlier: Set,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Cluster {
    records: [Record; SERVERS],
    primaries: Set,
    /// The primaries that have taken their record over.
    established: Set,
    given_up: Set,
    promotions: u8,
    changes: u8,
}

fn each(set: Set) -> impl Iterator<Item = usize> {
    (0..SERVERS).filter(move |server| set & (1 << server) != 0)
}

fn is_majority(rules: Rules, record: Record, with: Set) -> bool {
    [record.members, record.earlier].into_iter().all(|members| {
        let twice = 2 * (members & with).count_ones() + u32::from(rules == Rules::HalfIsEnough);
        members.count_ones() < 3 || twice > members.count_ones()
    })
}

impl Cluster {
    fn standbys(self) -> Set {
        !(self.primaries | self.given_up) & ((1 << SERVERS) - 1)
    }

    fn serves(self, rules: Rules, primary: usize, followers: Set) -> bool {
        let record = self.records[primary];
        let is_member = record.members & (1 << primary) != 0 || rules == Rules::StrangerTakesOver;
        let may_take_over =
            self.established & (1 << primary) != 0 || (is_member && record.members.count_ones() > 2);
        may_take_over && is_majority(rules, record, followers | (1 << primary))
    }

    /// A standby follows one primary at a time.
    fn can_have_two(self, rules: Rules) -> bool {
        let pairs = each(self.primaries).flat_map(|one| each(self.primaries).map(move |other| (one, other)));
        pairs.filter(|(one, other)| one < other).any(|(one, other)| {
            (0..1 << SERVERS).any(|side: Set| {
                self.serves(rules, one, self.standbys() & side)
                    && self.serves(rules, other, self.standbys() & !side)
            })
        })
    }

    fn successors(self, rules: Rules) -> Vec<Self> {
        let mut next = Vec::new();
        for primary in each(self.primaries) {
            // A former primary is rewound when it follows.
            next.extend(
                each((self.standbys() | self.primaries) & !(1 << primary)).map(|it| self.copy(primary, it)),
            );
            if self.serves(rules, primary, self.standbys()) {
                next.extend(self.changes_of(rules, primary));
                next.extend(self.without_earlier(rules, primary));
            }
        }
        if self.promotions < PROMOTIONS_MAX {
            next.extend(each(self.standbys()).map(|it| self.promote(it)));
        }
        next
    }

    fn promote(mut self, standby: usize) -> Self {
        self.primaries |= 1 << standby;
        self.promotions += 1;
        self
    }

    fn copy(mut self, primary: usize, standby: usize) -> Self {
        self.records[standby] = self.records[primary];
        self.primaries &= !(1 << standby);
        self.established &= !(1 << standby);
        self
    }

    /// Adds a standby, or gives a member up.
    fn changes_of(self, rules: Rules, primary: usize) -> Vec<Self> {
        let Record { members, earlier } = self.records[primary];
        let keeps = earlier == 0 && members.count_ones() > 2 && rules != Rules::NoEarlierMembers;
        let earlier = if keeps { members } else { earlier };
        let change = |server: usize| {
            let mut next = self;
            let removed = members & (1 << server);
            next.records[primary] = Record { members: members ^ (1 << server), earlier };
            next.records[server] = if removed == 0 { next.records[server] } else { Record::default() };
            next.given_up |= removed;
            next.primaries &= !removed;
            next.established = (next.established | (1 << primary)) & !removed;
            next.changes += 1;
            next
        };
        let changed =
            if self.changes < CHANGES_MAX { (members | self.standbys()) & !(1 << primary) } else { 0 };
        each(changed).map(change).collect()
    }

    fn without_earlier(mut self, rules: Rules, primary: usize) -> Option<Self> {
        let record = self.records[primary];
        let has_it = each(self.standbys()).filter(|it| self.records[*it] == record);
        let informed = has_it.fold(1 << primary, |set: Set, it| set | (1 << it));
        let is_known = record.members & !informed == 0 && is_majority(rules, record, informed);
        self.records[primary].earlier = 0;
        (is_known || rules == Rules::ForgetsEarly).then_some(self)
    }
}

/// Returns a state with two primaries that serve, or else the number of states.
fn search(rules: Rules) -> Result<usize, Cluster> {
    let records = [Record { members: 0b111, earlier: 0 }; SERVERS];
    let first = Cluster { records, primaries: 1, established: 1, given_up: 0, promotions: 0, changes: 0 };
    let mut seen = HashSet::from([first]);
    let mut open = vec![first];
    while let Some(cluster) = open.pop() {
        if cluster.can_have_two(rules) {
            return Err(cluster);
        }
        open.extend(cluster.successors(rules).into_iter().filter(|next| seen.insert(*next)));
    }
    Ok(seen.len())
}

#[test]
fn no_two_primaries_serve_while_members_come_and_go() {
    assert!(search(Rules::Sound).unwrap() > 10_000);
}

#[test]
fn each_broken_rule_lets_two_primaries_serve() {
    for rules in [Rules::NoEarlierMembers, Rules::ForgetsEarly, Rules::HalfIsEnough, Rules::StrangerTakesOver]
    {
        assert!(search(rules).is_err());
    }
}
