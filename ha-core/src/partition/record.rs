//! The stored format of partitions.
//!
//! | under `partition/<name>` | content | writer | lifetime |
//! |---|---|---|---|
//! | `plan/plan`, the *plan entry* | [`PlanRecord`] | the assignor, in each step | until a deletion |
//! | `assigned/<member>`, a *record* | [`Assigned`] | the assignor | outlives the member |
//! | `acks/<member>`, an *acknowledgement* | [`Ack`] | the member | ends with its session |
//! | `tokens/<page>` | a [`TokenPage`](super::tokens::TokenPage) | the assignor | while a record refers to it |
//! | `names/<name>` | empty | any process | while the name is in the list |
//! | `numbers/<name>` | [`Numbered`] | the assignor | until the name is removed and has stopped |
//! | `list/version` | [`ListVersion`] | any process | until a deletion |
//!
//! The members form a [group](crate::group) under the same prefix, and the candidates for assignor
//! an [election](crate::election).

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::health::Health;
use crate::codec::{Reader, Writer};
use crate::election;
use crate::error::{Error, ErrorKind};
use crate::group;
use crate::names::{Collection, Key, Name};
use crate::spi::Entry;
use crate::stored::{Content, Declaration, Kind, Rule, collections, parts};

/// The first segment of every collection.
pub(crate) const KIND: &str = Kind::Partitions.segment();
const PLAN_ENTRY: &str = "plan";
const VERSION_ENTRY: &str = "version";

collections! {
    pub(crate) STORED:
    STATUS = group::STATUS.inside(KIND);
    ASSIGNOR = election::RECORD.inside(KIND);
    NAMED_ASSIGNOR = Declaration::new(KIND, "named-record", election::RECORD.rule);
    ASSIGNED = Declaration::new(KIND, "assigned", Rule::new(Content::Assigned).named_by_sessions());
    pub(crate) PLAN = Declaration::new(KIND, parts::PLAN, Rule::new(Content::Plan).only(&[PLAN_ENTRY]));
    TOKENS = Declaration::new(KIND, "tokens", Rule::new(Content::Tokens));
    NAMES = Declaration::new(KIND, "names", Rule::PORTABLE);
    NUMBERS = Declaration::new(KIND, "numbers", Rule::new(Content::Numbers));
    LIST = Declaration::new(KIND, "list", Rule::PORTABLE.only(&[VERSION_ENTRY]));
}

/// The first byte of a record and of an acknowledgement. A later format can have another one.
const FORMAT: u64 = 1;
/// The first byte of a named member's acknowledgement. Earlier releases give such a member nothing.
const NAMED_FORMAT: u64 = 2;
/// The most partitions of one group.
pub(super) const MAX_PARTITIONS: u32 = 1 << 20;

/// How the members of a set tell its partitions apart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Scheme {
    #[default]
    Numbered,
    Named,
}

impl Scheme {
    /// Each scheme elects its own assignor, so a member of the other one cannot block that office.
    /// The plan entry says which of the two may write steps.
    pub(super) fn election(self, name: &Name) -> election::Keys {
        election::Keys::with_prefix(KIND, name, if self == Self::Named { "named-" } else { "" })
    }
}

/// The collections and keys of one partitioned group.
#[derive(Clone, Debug)]
pub(super) struct Keys {
    pub(super) members: Collection,
    pub(super) status: Collection,
    pub(super) assigned: Collection,
    pub(super) acks: Collection,
    pub(super) fences: Collection,
    pub(super) plan: Key,
    pub(super) tokens: Collection,
    pub(super) names: Collection,
    pub(super) numbers: Collection,
    pub(super) version: Key,
}

impl Keys {
    pub(super) fn new(name: &Name) -> Self {
        let of = |part: &'static str| Collection::of(KIND, &[name, &Name::internal(part)]);
        Self {
            members: of("members"),
            status: STATUS.of(name),
            assigned: ASSIGNED.of(name),
            acks: of("acks"),
            fences: of("fences"),
            plan: PLAN.of(name).key(Name::internal(PLAN_ENTRY)),
            tokens: TOKENS.of(name),
            names: NAMES.of(name),
            numbers: NUMBERS.of(name),
            version: LIST.of(name).key(Name::internal(VERSION_ENTRY)),
        }
    }
}

/// The value of the plan entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PlanRecord {
    /// The number of the latest step, and the token of its grants. It grows with each step, even
    /// after a rollback.
    pub(super) seq: u64,
    /// How many partitions there are.
    pub(super) count: u32,
    /// How many partitions all members know, because one of them has called `grow`. Earlier
    /// releases do not write this, and give any partition to any member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) grown: Option<u32>,
    /// How many grants have moved a partition to another node.
    #[serde(default)]
    pub(super) moves: u64,
    #[serde(skip)]
    pub(super) scheme: Scheme,
}

/// The plan entry of a named set. Earlier releases cannot read it, so they neither join nor assign.
#[derive(Serialize, Deserialize)]
struct NamedPlan {
    named: PlanRecord,
}

impl PlanRecord {
    /// How many partitions each member knows, unless it shrinks their number.
    pub(super) fn known_to_all(&self) -> u32 {
        self.grown.unwrap_or(self.count)
    }
}

/// The number under which the records know a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Numbered {
    pub(super) number: u32,
    /// The revision that created the entry of the name. A name that is added again has another.
    pub(super) added: u64,
}

impl Numbered {
    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        decode_json::<Self>(entry).ok().filter(|it| it.number < MAX_PARTITIONS).ok_or_else(|| corrupt(entry))
    }
}

/// The latest list that a process has begun to set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ListVersion {
    pub(super) version: u64,
    /// A hash of its names.
    pub(super) digest: u64,
    pub(super) is_complete: bool,
}

/// Partitions that were granted in one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Granted {
    /// [`PAGED`](super::tokens::PAGED) stands for the tokens of many steps.
    pub(super) token: u64,
    pub(super) set: Vec<u32>,
}

/// Partitions that were revoked in one step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Revoked {
    /// The number of that step. They move once the member acknowledges it or a later one.
    pub(super) step: u64,
    pub(super) set: Vec<u32>,
    /// The time of that step on the assignor's wall clock, for reports. It is 0 if that is unknown.
    pub(super) at_ms: u64,
}

/// The record of one member: the partitions that it holds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Assigned {
    /// The number of the step that wrote it.
    pub(super) seq: u64,
    /// The value of the member entry at the latest grant. It names the node, and lets the assignor
    /// plan for the node during a restart.
    pub(super) profile: Vec<u8>,
    /// How long the partitions wait for a restart of the node once the member is gone.
    pub(super) keep_ms: u64,
    /// How long the member may take to stop a revoked partition.
    pub(super) wind_down_ms: u64,
    /// The member has to end all of its grants at once.
    pub(super) evicted: bool,
    pub(super) granted: Vec<Granted>,
    pub(super) revoked: Vec<Revoked>,
    /// The partitions for which the member is a standby.
    pub(super) standby: Vec<u32>,
    /// The names of the grants that the member has yet to acknowledge. It remembers the others, so
    /// a record stays short.
    pub(super) names: BTreeMap<u32, Name>,
    /// The revoked partitions whose names are no longer in the list.
    pub(super) removed: Vec<u32>,
}

impl Assigned {
    pub(super) fn encode(&self) -> Bytes {
        let mut out = Writer::default();
        for number in [FORMAT, self.seq, self.keep_ms, self.wind_down_ms, u64::from(self.evicted)] {
            out.number(number);
        }
        out.bytes(&self.profile);
        out.number(self.granted.len() as u64);
        for granted in &self.granted {
            out.number(granted.token);
            out.set(&granted.set);
        }
        out.number(self.revoked.len() as u64);
        for revoked in &self.revoked {
            out.number(revoked.step);
            out.set(&revoked.set);
        }
        out.set(&self.standby);
        // Earlier releases stop reading before the names, or behind them.
        let describes_revocations = !self.removed.is_empty() || self.revoked.iter().any(|it| it.at_ms > 0);
        if !self.names.is_empty() || describes_revocations {
            out.set(&Vec::from_iter(self.names.keys().copied()));
            self.names.values().for_each(|name| out.bytes(name.as_str().as_bytes()));
        }
        if describes_revocations {
            out.set(&self.removed);
            self.revoked.iter().for_each(|revoked| out.number(revoked.at_ms));
        }
        out.finish().into()
    }

    /// Each granted partition, with its token.
    pub(super) fn grants(&self) -> impl Iterator<Item = (u32, u64)> {
        self.granted
            .iter()
            .flat_map(|granted| granted.set.iter().map(|partition| (*partition, granted.token)))
    }

    /// The token under which `partition` is granted.
    pub(super) fn token_of(&self, partition: u32) -> Option<u64> {
        let granted = self.granted.iter().find(|granted| granted.set.binary_search(&partition).is_ok())?;
        Some(granted.token)
    }

    pub(super) fn revokes(&self, partition: u32) -> bool {
        self.revoked.iter().any(|revoked| revoked.set.binary_search(&partition).is_ok())
    }

    /// One more than the largest partition that it grants or revokes.
    pub(super) fn count(&self) -> u32 {
        let granted = self.granted.iter().filter_map(|granted| granted.set.last());
        let revoked = self.revoked.iter().filter_map(|revoked| revoked.set.last());
        granted.chain(revoked).max().map_or(0, |last| last + 1)
    }

    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        Self::read(entry.value()).ok_or_else(|| corrupt(entry))
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let mut from = Reader::new(bytes);
        if from.number()? != FORMAT {
            return None;
        }
        let seq = from.number()?;
        let keep_ms = from.number()?;
        let wind_down_ms = from.number()?;
        let evicted = from.number()?;
        let profile = from.bytes()?.to_vec();
        let mut record =
            Self { seq, profile, keep_ms, wind_down_ms, evicted: evicted != 0, ..Self::default() };
        // A few bytes can stand for all partitions, and a record can have thousands of sets. Each
        // partition is in at most one of them, so the sets share one limit.
        let mut left = MAX_PARTITIONS as usize;
        for _ in 0..from.number()? {
            record.granted.push(Granted { token: from.number()?, set: from.set(MAX_PARTITIONS, &mut left)? });
        }
        for _ in 0..from.number()? {
            let step = from.number()?;
            record.revoked.push(Revoked { step, set: from.set(MAX_PARTITIONS, &mut left)?, at_ms: 0 });
        }
        record.standby = from.set(MAX_PARTITIONS, &mut (MAX_PARTITIONS as usize))?;
        if !from.is_empty() {
            for partition in from.set(MAX_PARTITIONS, &mut bytes.len())? {
                record.names.insert(partition, Name::parse(str::from_utf8(from.bytes()?).ok()?).ok()?);
            }
        }
        if !from.is_empty() {
            record.removed = from.set(MAX_PARTITIONS, &mut (MAX_PARTITIONS as usize))?;
            for revoked in &mut record.revoked {
                revoked.at_ms = from.number()?;
            }
        }
        Some(record)
    }
}

/// The acknowledgement of one member: its answer to its record, and its options.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ack {
    /// The step of the record that this answers. The member has stopped each partition that this
    /// record does not grant, apart from `except`. It starts none by an older record.
    pub(super) seq: u64,
    /// The partitions that the member has yet to stop.
    pub(super) except: Vec<u32>,
    /// The granted partitions that the member will not start, because their grants are from before
    /// a rollback, a deletion of the record or a restart of the work. It asks for new grants.
    pub(super) void: Vec<u32>,
    /// How long its partitions should wait for a restart that the member announces, or 0.
    pub(super) restart_ms: u64,
    /// The least number of partitions that the member wants.
    pub(super) count: u32,
    /// The node that the member replaces, or the empty string.
    pub(super) replaces: String,
    /// The count that the member has passed to `grow`. This field and the next ones come last,
    /// because earlier releases do not read them.
    pub(super) grown: u32,
    /// The member knows only `count` partitions, even if other members have grown them.
    pub(super) shrinks: bool,
    /// The process had a record before it lost its session or its member entry.
    pub(super) has_rejoined: bool,
    pub(super) stage: Stage,
    /// The member remembers the tokens of the grants that it has seen, so its record may
    /// [leave them out](super::tokens).
    pub(super) remembers_tokens: bool,
    /// The member's option `min_members`, for reports.
    pub(super) min_members: u32,
    pub(super) health: Health,
    pub(super) scheme: Scheme,
}

/// Which partitions a member takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// Its full share.
    #[default]
    Settled = 0,
    /// Only those without an owner.
    New = 1,
    /// None. It shuts down, and keeps its member entry only for the fences of its work.
    Leaving = 2,
}

impl Ack {
    pub(super) fn encode(&self) -> Bytes {
        let mut out = Writer::default();
        let format = if self.scheme == Scheme::Named { NAMED_FORMAT } else { FORMAT };
        for number in [format, self.seq, self.restart_ms, u64::from(self.count)] {
            out.number(number);
        }
        out.set(&self.except);
        out.set(&self.void);
        out.bytes(self.replaces.as_bytes());
        out.number(u64::from(self.grown));
        out.number(u64::from(self.shrinks));
        out.number(u64::from(self.has_rejoined));
        out.number(self.stage as u64);
        out.number(u64::from(self.remembers_tokens));
        out.number(u64::from(self.min_members));
        self.health.write(&mut out);
        out.finish().into()
    }

    pub(super) fn decode(entry: &Entry) -> Option<Self> {
        let mut from = Reader::new(entry.value());
        let scheme = match from.number()? {
            FORMAT => Scheme::Numbered,
            NAMED_FORMAT => Scheme::Named,
            _ => return None,
        };
        let seq = from.number()?;
        let restart_ms = from.number()?;
        let count = from.small()?;
        let mut set = || from.set(MAX_PARTITIONS, &mut (MAX_PARTITIONS as usize));
        let except = set()?;
        let void = set()?;
        let replaces = String::from_utf8(from.bytes()?.to_vec()).ok()?;
        let grown = from.small().unwrap_or(count);
        let shrinks = from.number() == Some(1);
        let has_rejoined = from.number() == Some(1);
        let stage = match from.number() {
            Some(1) => Stage::New,
            Some(2) => Stage::Leaving,
            _ => Stage::Settled,
        };
        Some(Self {
            seq,
            except,
            void,
            restart_ms,
            count,
            replaces,
            grown,
            shrinks,
            has_rejoined,
            stage,
            remembers_tokens: from.number() == Some(1),
            min_members: from.small().unwrap_or(0),
            health: Health::read(&mut from).unwrap_or_default(),
            scheme,
        })
    }

    /// How many partitions the member can run, counted from partition 0.
    pub(super) fn knows(&self, plan: &PlanRecord) -> u32 {
        match self.scheme {
            Scheme::Named => u32::MAX,
            Scheme::Numbered if self.shrinks => self.count,
            Scheme::Numbered => self.count.max(plan.known_to_all()),
        }
    }

    /// Whether the member has seen this grant and asks for a new one in its place.
    pub(super) fn refuses(&self, partition: u32, token: u64) -> bool {
        self.seq >= token && self.void.binary_search(&partition).is_ok()
    }

    /// Whether the member has stopped `partition` since `step` revoked it.
    pub(super) fn covers(&self, partition: u32, step: u64) -> bool {
        self.seq >= step && self.except.binary_search(&partition).is_err()
    }
}

/// Decodes the records of all members, for a reader that keeps them in memory together.
///
/// A record of twenty bytes can unpack to 8 MiB, and a collection can have any number of records.
/// So once the budget is used up, further records count as unreadable.
#[derive(Debug, Default)]
pub(super) struct Budget {
    used: usize,
}

impl Budget {
    /// 128 MiB: the largest group, with an owner and thirty standbys for each partition.
    const PARTITIONS: usize = 32 * MAX_PARTITIONS as usize;

    pub(super) fn assigned(&mut self, entry: &Entry) -> Result<Assigned, Error> {
        if self.used >= Self::PARTITIONS {
            return Err(corrupt(entry));
        }
        let record = Assigned::decode(entry)?;
        let granted = record.granted.iter().map(|granted| granted.set.len());
        let revoked = record.revoked.iter().map(|revoked| revoked.set.len());
        self.used += granted.chain(revoked).sum::<usize>() + record.standby.len() + record.removed.len();
        Ok(record)
    }

    pub(super) fn ack(&mut self, entry: &Entry) -> Option<Ack> {
        if self.used >= Self::PARTITIONS {
            return None;
        }
        let ack = Ack::decode(entry)?;
        self.used += [&ack.except, &ack.void, &ack.health.failing, &ack.health.blocked, &ack.health.failed]
            .map(Vec::len)
            .iter()
            .sum::<usize>();
        Some(ack)
    }
}

pub(super) fn decode_plan(entry: &Entry) -> Result<PlanRecord, Error> {
    let plan = match serde_json::from_slice(entry.value()) {
        Ok(NamedPlan { named }) => PlanRecord { scheme: Scheme::Named, ..named },
        Err(_) => decode_json(entry)?,
    };
    // No store counts beyond 63 bits. A number that wraps would give a token that goes back.
    if plan.seq > u64::MAX >> 1 || plan.count > MAX_PARTITIONS {
        return Err(corrupt(entry));
    }
    Ok(plan)
}

pub(super) fn encode_plan(record: &PlanRecord) -> Bytes {
    match record.scheme {
        Scheme::Numbered => encode_json(record),
        Scheme::Named => encode_json(&NamedPlan { named: record.clone() }),
    }
}

pub(super) fn decode_json<T: DeserializeOwned>(entry: &Entry) -> Result<T, Error> {
    serde_json::from_slice(entry.value()).map_err(|error| corrupt(entry).with_source(error))
}

pub(super) fn encode_json(value: &impl Serialize) -> Bytes {
    serde_json::to_vec(value).unwrap_or_default().into()
}

/// The error of a member with a count in a named set.
pub(super) fn has_names(plan: &Entry) -> Error {
    let name = plan.key().collection().segments().get(1).map_or("", Name::as_str);
    Error::new(ErrorKind::InvalidInput, "join partitions").on(format_args!("{name:?}")).because(
        "they have names, but this member has a count; use names here too, or stop all members and \
         delete these partitions (`hactl partitions delete`)",
    )
}

/// A duration as records store it.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

pub(super) fn corrupt(entry: &Entry) -> Error {
    Error::new(ErrorKind::Corrupt, "read an entry of partitions").on(entry.key()).because(
        "its value is not a valid record; stop all members, delete these partitions \
         (`hactl partitions delete`), and start the members again",
    )
}

#[cfg(test)]
mod tests {
    use super::{Ack, Assigned, Budget, Granted, MAX_PARTITIONS, Revoked};
    use crate::codec::Writer;
    use crate::names::{Collection, Name};
    use crate::spi::{Entry, Revision, Stamp};
    use bytes::Bytes;

    fn entry(value: Bytes) -> Entry {
        let key = Collection::parse(&["c"]).unwrap().key(Name::parse("e").unwrap());
        Entry::new(Stamp::new(key, Revision::new(1), Revision::new(1), Bytes::new()), value, None)
    }

    fn record() -> Assigned {
        Assigned {
            seq: 900,
            profile: b"{}".to_vec(),
            keep_ms: 1,
            wind_down_ms: 2,
            evicted: true,
            granted: vec![Granted { token: 7, set: vec![0, 2] }, Granted { token: 900, set: vec![9] }],
            revoked: vec![Revoked { step: 899, set: vec![3], at_ms: 0 }],
            standby: vec![4, 5],
            ..Assigned::default()
        }
    }

    #[test]
    fn records_are_read_as_they_were_written_and_cut_ones_are_refused() {
        let bytes = record().encode();
        assert_eq!(Assigned::decode(&entry(bytes.clone())).unwrap(), record());
        for end in 0..bytes.len() {
            assert!(Assigned::decode(&entry(bytes.slice(..end))).is_err());
        }
        let ack = Ack {
            seq: 5,
            except: vec![1],
            void: vec![2],
            restart_ms: 3,
            count: 4,
            replaces: "ä".into(),
            grown: 2,
            shrinks: true,
            ..Ack::default()
        };
        let bytes = ack.encode();
        assert_eq!(Ack::decode(&entry(bytes.clone())), Some(ack.clone()));
        let first_fields = bytes.windows(2).position(|it| it == "ä".as_bytes()).unwrap() + 2;
        let of_an_earlier_release = Ack::decode(&entry(bytes.slice(..first_fields)));
        assert_eq!(of_an_earlier_release, Some(Ack { grown: 4, shrinks: false, ..ack }));
    }

    #[test]
    fn a_record_whose_sets_have_more_than_all_partitions_is_refused_before_it_takes_memory() {
        if crate::fuzz::passed_with_limits() {
            return;
        }
        let all = [1, 4, 0, 0xff, 0xff, 0x3f];
        let with_sets = |count: u64| {
            let mut out = Writer::default();
            for number in [1, 0, 0, 0, 0] {
                out.number(number);
            }
            out.bytes(b"");
            out.number(count);
            for token in 1..=count {
                out.number(token % 100 + 1);
                out.raw(&all);
            }
            out.number(0);
            out.raw(&[0, 0]);
            entry(out.finish().into())
        };
        let whole = Assigned::decode(&with_sets(1)).unwrap();
        assert_eq!(whole.granted[0].set.len(), 1 << 20);
        // These records grant a partition more than once. With 9,000 sets, one would unpack to 39
        // GB.
        for count in [2, 3, 9_000] {
            assert!(Assigned::decode(&with_sets(count)).is_err(), "{count} sets");
        }
    }

    #[test]
    fn a_hundred_thousand_partitions_of_one_member_fit_into_an_entry() {
        // This record grows when a member gets half of the remaining partitions again and again.
        let mut left: Vec<u32> = (0..100_000).collect();
        let mut record = Assigned::default();
        let mut token = 1_u32;
        while !left.is_empty() {
            let falls = |at: &u32| {
                let mixed = (*at ^ token.wrapping_mul(0x9E37_79B9)).wrapping_mul(0x85EB_CA6B);
                (mixed ^ mixed >> 13).wrapping_mul(0xC2B2_AE35) >> 31 == 0
            };
            let (set, rest): (Vec<u32>, Vec<u32>) = left.iter().partition(|at| left.len() < 100 || falls(at));
            record.granted.push(Granted { token: u64::from(token) * 1_000_000, set });
            (left, token) = (rest, token + 1);
        }
        let bytes = record.encode().len();
        assert!(
            record.granted.len() > 5 && bytes <= 64 * 1024,
            "{bytes} bytes, {} grants",
            record.granted.len()
        );
    }

    #[test]
    fn an_acknowledgement_covers_what_was_revoked_until_then_and_is_stopped() {
        let ack = Ack { seq: 10, except: vec![3], ..Ack::default() };
        assert!(ack.covers(2, 10) && ack.covers(2, 9));
        assert!(!ack.covers(2, 11), "revoked later");
        assert!(!ack.covers(3, 10), "not stopped yet");
    }

    #[test]
    fn the_acknowledgements_of_all_members_share_one_budget() {
        let all = entry(Ack { void: (0..MAX_PARTITIONS).collect(), ..Ack::default() }.encode());
        let mut budget = Budget::default();
        assert_eq!((0..40).filter_map(|_| budget.ack(&all)).count(), 32);
    }
}
