//! The stored format of an election.
//!
//! | key below `election/<name>` | lifetime | value |
//! |---|---|---|
//! | `candidates/<session>-<n>` | the candidate's session | [`CandidateRecord`] |
//! | `record/leader` | the leader's session | [`LeaderRecord`] |
//! | `record/tenure` | persistent | [`TenureRecord`] |
//! | `record/history` | persistent | the latest terms: see [`history`](super::history) |
//! | `record/withheld` | a session, or persistent if that is withheld | [`WithheldRecord`] |
//!
//! An election on [two stores](super::pair) has these in each of them:
//!
//! | key below `election/<name>` | lifetime | value |
//! |---|---|---|
//! | `record/leader` | persistent | a [`LeaderRecord`] with a [`Marker`] |
//! | `record/tenure`, `record/history` | persistent | as above, with a [`PairedTerm`] |
//! | `half-candidates/…`, `record/half`, `record/half-tenure` | as above | the election for this half |
//! | `fence/<term>` | persistent | empty |

use std::cmp::Reverse;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
pub use crate::session::Predecessor;
use crate::session::{Kind, LossReason};
use crate::spi::{Entry, Revision};
use crate::stored::parts::LEADER;
use crate::stored::{Content, Declaration, Rule, collections};
use crate::time::Timestamp;
use crate::token::Token;

pub(super) const TENURE: &str = "tenure";
pub(super) const HISTORY: &str = "history";
const WITHHELD: &str = "withheld";
const HALF_TENURE: &str = "half-tenure";

collections! {
    pub(crate) STORED:
    pub(crate) RECORD = Declaration::new(
        Kind::Election.segment(),
        "record",
        Rule::new(Content::Election).only(&[TENURE, HISTORY, WITHHELD, LEADER, HALF_TENURE]),
    );
    /// A move leaves these behind. A leader that outlasts it creates its own again.
    pub(super) FENCES = Declaration::new(Kind::Election.segment(), "fence", Rule::new(Content::Local));
}

/// How much of the reason for the end of a term is stored.
const REASON_CHARS: usize = 200;

/// The collections and keys of one election.
#[derive(Clone, Debug)]
pub(crate) struct Keys {
    pub(super) candidates: Collection,
    pub(super) record: Collection,
    pub(crate) leader: Key,
    pub(crate) tenure: Key,
    /// The election inside another recipe keeps no history.
    pub(super) history: Option<Key>,
    /// Nor does it show a withheld candidacy. That recipe has problems of its own for missing nodes.
    pub(super) withheld: Option<Key>,
}

impl Keys {
    /// `kind` is `election`, or the first segment of another recipe that holds an election.
    pub(crate) fn new(kind: &'static str, election: &Name) -> Self {
        Self::with_prefix(kind, election, "")
    }

    /// The keys of a further election of one recipe.
    pub(crate) fn with_prefix(kind: &'static str, election: &Name, prefix: &str) -> Self {
        let of = |part: &str| Collection::of(kind, &[election, &Name::internal(format!("{prefix}{part}"))]);
        let record = of(RECORD.part());
        let stands_alone = kind == Kind::Election.segment();
        Self {
            candidates: of("candidates"),
            leader: record.key(Name::internal(LEADER)),
            tenure: record.key(Name::internal(TENURE)),
            history: stands_alone.then(|| record.key(Name::internal(HISTORY))),
            withheld: stands_alone.then(|| record.key(Name::internal(WITHHELD))),
            record,
        }
    }

    /// The keys of the election for one half of a term on two stores.
    pub(super) fn of_half(election: &Name) -> Self {
        let whole = Self::new(Kind::Election.segment(), election);
        Self {
            candidates: Collection::of(
                Kind::Election.segment(),
                &[election, &Name::internal("half-candidates")],
            ),
            leader: whole.record.key(Name::internal("half")),
            tenure: whole.record.key(Name::internal(HALF_TENURE)),
            history: None,
            ..whole
        }
    }

    /// The name of the election, or of the recipe that it is a part of.
    pub(super) fn election(&self) -> Option<&Name> {
        self.record.segments().get(1)
    }

    /// Whether this is an election of the user or a half of one, and not a part of another recipe.
    pub(super) fn stands_alone(&self) -> bool {
        self.withheld.is_some()
    }
}

/// The value of a candidate's entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CandidateRecord {
    pub(super) node: String,
    pub(super) priority: i32,
    /// Whether the candidate, once it leads, hands over to a higher priority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) preempt: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Timestamp>,
    /// Always set. Without it, the last release refuses to pause or run the job.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) job_commands: bool,
}

/// Says that a node would campaign if its heartbeat were fed. One such node is enough to report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WithheldRecord {
    pub(super) node: String,
}

impl WithheldRecord {
    pub(super) fn of(node: &Name) -> Self {
        Self { node: node.as_str().into() }
    }
}

/// The value of the leader's entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LeaderRecord {
    pub(super) node: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) address: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
    /// How the previous term ended. The tenure has that only until this term begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) after: Option<Predecessor>,
    /// If this is set, the entry is persistent, and no node leads by it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) pair: Option<Marker>,
}

/// Says that an election uses two stores. It takes the place of the leader entry, which every release
/// needs to be absent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Marker {
    /// The id of this store. It is drawn at random, and a move keeps it.
    pub(super) id: String,
    /// The id of the other store, once both have one.
    pub(super) partner: Option<String>,
}

impl Marker {
    /// The marker in `leader`, if that entry is one.
    pub(super) fn of(leader: &Entry) -> Option<Self> {
        if leader.owner().is_some() {
            return None;
        }
        decode::<LeaderRecord>(leader).ok()?.pair
    }

    pub(super) fn encode(&self) -> Bytes {
        // Earlier releases show this as the name of the leader.
        let node = "(an election on two stores; upgrade this program)".to_owned();
        encode(&LeaderRecord {
            node,
            address: None,
            since: None,
            note: None,
            after: None,
            pair: Some(self.clone()),
        })
    }
}

/// What the tenure of an election on two stores says beyond that of one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PairedTerm {
    /// The whole token. No base is added to it.
    pub(super) token: Token,
    /// The name of the term's fence entry. No other term has it, even if a rollback repeats the token.
    pub(super) fence: String,
    pub(super) after: Predecessor,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) address: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
    /// The creation revision of the leader's half in this store. It is set only once the term has begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) half: Option<u64>,
    /// Whether the leader holds both halves, and renews both in time.
    pub(super) has_both: bool,
    /// Whether the leader holds no half in the other store.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) lacks_other: bool,
    #[serde(default, skip_serializing_if = "Lacking::is_empty")]
    pub(super) lacking: Lacking,
}

/// The standbys that the leader sees in only one of its two stores. The last release records none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Lacking {
    /// The first few of them.
    pub(super) nodes: Vec<String>,
    /// Whether that holds for every standby.
    pub(super) are_all: bool,
}

impl Lacking {
    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }
}

/// The value of the tenure entry. Each grant replaces it by its stamp, so the new leader knows
/// exactly how the previous term ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TenureRecord {
    /// The node of the latest term.
    pub(super) node: String,
    /// Whether that node resigned. If not, it still leads or has vanished.
    pub(super) released: bool,
    /// The creation revision of the successor's candidate entry. This hint changes only ranks, and
    /// has no effect once that candidate is gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) handover: Option<u64>,
    /// When the term began. Earlier releases write neither this nor the next two fields.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) since: Option<Timestamp>,
    /// When the node resigned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ended: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) ending: Option<Ending>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) paired: Option<PairedTerm>,
}

impl TenureRecord {
    /// How the term ended, given that it is over.
    pub(super) fn predecessor(&self) -> Predecessor {
        let node = self.node.clone();
        if self.released { Predecessor::Released { node } } else { Predecessor::Vanished { node } }
    }

    /// The term on two stores, if its leader holds it by the entry `half`. Any other holder of a half is
    /// a standby.
    pub(super) fn led_by(&self, half: &Entry) -> Option<&PairedTerm> {
        let is_of_leader = decode::<LeaderRecord>(half).is_ok_and(|holder| holder.node == self.node);
        let term = self.paired.as_ref()?;
        (is_of_leader && term.half == Some(half.created().as_u64())).then_some(term)
    }
}

/// How and why a leader resigns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Ending {
    pub(super) end: TermEnd,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
}

impl Ending {
    /// A resignation without a reason.
    pub(super) const PLAIN: Self = Self { end: TermEnd::Resigned, reason: None };

    pub(super) fn new(end: TermEnd, reason: &str) -> Self {
        Self { end, reason: Some(reason.chars().take(REASON_CHARS).collect()) }
    }

    /// The resignation that follows the loss of a grant.
    pub(super) fn after(loss: LossReason) -> Self {
        let end = match loss {
            LossReason::Released => return Self::PLAIN,
            LossReason::Drained => TermEnd::Drained,
            LossReason::Expired | LossReason::SessionLost | LossReason::Unhealthy => TermEnd::Failed,
            _ => TermEnd::Resigned,
        };
        Self::new(end, &loss.to_string())
    }
}

/// How a term has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum TermEnd {
    /// The node still leads.
    Ongoing,
    /// The leader resigned in good order.
    Resigned,
    /// The leader named its successor.
    HandedOver,
    /// An operator drained the leader's node.
    Drained,
    /// The leader resigned because it could not do its work.
    Failed,
    /// The leader crashed, froze or was cut off.
    Vanished,
    /// A process of another release has recorded the end, or has overwritten it.
    #[serde(other)]
    Unknown,
}

pub(super) fn encode(record: &impl Serialize) -> Bytes {
    serde_json::to_vec(record).unwrap_or_default().into()
}

pub(super) fn decode<T: DeserializeOwned>(entry: &Entry) -> Result<T, Error> {
    serde_json::from_slice(entry.value()).map_err(|error| {
        Error::new(ErrorKind::Corrupt, "read an entry of election")
            .on(entry.key())
            .because("its value is not a record of an election; delete it, or use another name")
            .with_source(error)
    })
}

/// How the term in `tenure` ended, given that its leader entry is gone.
pub(super) fn predecessor(tenure: &Entry) -> Predecessor {
    decode::<TenureRecord>(tenure)
        .map_or(Predecessor::Vanished { node: String::new() }, |it| it.predecessor())
}

/// The creation revision of the candidate that `tenure` names as the successor.
pub(super) fn handover(tenure: &Entry) -> Option<Revision> {
    decode::<TenureRecord>(tenure).ok()?.handover.map(Revision::new)
}

/// The priority of a candidate. One that cannot be read has the lowest.
pub(super) fn priority_of(entry: &Entry) -> i32 {
    decode::<CandidateRecord>(entry).map_or(i32::MIN, |record| record.priority)
}

/// The order in which candidates try. The smallest comes first, and the fields count from the top.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    is_not_successor: bool,
    priority: Reverse<i32>,
    created: Revision,
    name: Name,
}

/// The rank of a candidate. `hint` is the [`handover`] of the tenure.
pub(super) fn rank(entry: &Entry, hint: Option<Revision>) -> Rank {
    Rank {
        is_not_successor: hint != Some(entry.created()),
        priority: Reverse(priority_of(entry)),
        created: entry.created(),
        name: entry.key().name().clone(),
    }
}
