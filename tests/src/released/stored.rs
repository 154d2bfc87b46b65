//! The entries of a namespace, as the contract of backends lists them.

use ha_core::spi::{Collection, Entry, Page, Session};

use super::text;

/// Every collection that a [`Scene`](super::Scene) fills.
const COLLECTIONS: &[&str] = &[
    "_ha",
    "_ha/crashes",
    "_ha/hosts/boot-pid:[2]",
    "_ha/hosts/boot-pid:[3]",
    "_ha/nodes/assignor",
    "_ha/nodes/box-1",
    "_ha/nodes/box-2",
    "_ha/nodes/box-3",
    "_ha/nodes/helper",
    "_ha/nodes/unit",
    "_ha/wishes",
    "election/billing/candidates",
    "election/billing/record",
    "election/database/fence",
    "election/database/half-candidates",
    "election/database/record",
    "election/scheduler/candidates",
    "election/scheduler/record",
    "election/timers/candidates",
    "election/timers/record",
    "election/vacant/record",
    "group/crew/ids/box-1",
    "group/crew/ids/box-2",
    "group/crew/members",
    "group/crew/status",
    "group/rollout.packs/ids/box-1",
    "group/rollout.packs/ids/box-2",
    "group/rollout.packs/ids/box-3",
    "group/rollout.packs/members",
    "job/backup/candidates",
    "job/backup/history",
    "job/backup/record",
    "job/backup/runs",
    "job/cleanup/control",
    "job/cleanup/history",
    "job/cleanup/record",
    "job/cleanup/runs",
    "job/nightly/history",
    "job/nightly/record",
    "job/nightly/runs",
    "job/report/candidates",
    "job/report/history",
    "job/report/record",
    "job/report/runs",
    "job/sync/control",
    "job/sync/history",
    "job/sync/record",
    "job/sync/runs",
    "lock/config",
    "lock/deploy",
    "lock/executions",
    "lock/executions/record",
    "lock/runners",
    "lock/uploads/record",
    "lock/volume-a",
    "lock/volume-b",
    "partition/feeds/acks",
    "partition/feeds/assigned",
    "partition/feeds/ids/assignor",
    "partition/feeds/ids/box-1",
    "partition/feeds/ids/box-2",
    "partition/feeds/list",
    "partition/feeds/members",
    "partition/feeds/named-candidates",
    "partition/feeds/named-record",
    "partition/feeds/names",
    "partition/feeds/numbers",
    "partition/feeds/plan",
    "partition/sensors/acks",
    "partition/sensors/assigned",
    "partition/sensors/candidates",
    "partition/sensors/ids/box-1",
    "partition/sensors/ids/box-2",
    "partition/sensors/members",
    "partition/sensors/plan",
    "partition/sensors/record",
    "partition/shards/acks",
    "partition/shards/assigned",
    "partition/shards/candidates",
    "partition/shards/ids/box-1",
    "partition/shards/members",
    "partition/shards/plan",
    "partition/shards/record",
    "partition/shards/tokens",
    "rate/geocoder",
    "rate/sms",
    "registry/services",
    "slot/ports",
    "store/cursors",
    "store/hactl-addresses",
    "store/hactl.rollout.conf",
    "store/hactl.rollout.packs",
    "store/hactl.rollouts",
    "store/settings",
    "work/calls/control",
    "work/calls/done",
    "work/calls/item",
    "work/calls/rate",
    "work/calls/ready",
    "work/calls/tally",
    "work/calls/worker",
    "work/deploys/control",
    "work/deploys/keyed/claim",
    "work/deploys/keyed/done",
    "work/deploys/keyed/interrupted",
    "work/deploys/keyed/item",
    "work/deploys/keyed/tail",
    "work/deploys/tally",
    "work/deploys/worker",
    "work/executions/claim",
    "work/executions/item",
    "work/executions/tally",
    "work/executions/worker",
    "work/exports/claim",
    "work/exports/control",
    "work/exports/dead",
    "work/exports/done",
    "work/exports/item",
    "work/exports/later",
    "work/exports/rate",
    "work/exports/ready",
    "work/exports/tally",
    "work/exports/worker",
    "work/imports/dead",
    "work/imports/item",
    "work/imports/later",
    "work/imports/tally",
    "work/imports/worker",
    "work/jobs/claim",
    "work/jobs/dead",
    "work/jobs/done",
    "work/jobs/idle",
    "work/jobs/item",
    "work/jobs/later",
    "work/jobs/ready",
    "work/jobs/tally",
    "work/jobs/worker",
    "work/letters/control",
    "work/letters/done",
    "work/letters/item",
    "work/letters/rate",
    "work/letters/ready",
    "work/letters/tally",
    "work/mails/item",
    "work/mails/ready",
    "work/mails/tally",
    "work/mails/worker",
    "work/orders/control",
    "work/orders/keyed/done",
    "work/orders/keyed/item",
    "work/orders/keyed/ready",
    "work/orders/keyed/tail",
    "work/orders/keyed/turn",
    "work/orders/tally",
    "work/steps/control",
    "work/steps/keyed/blocked",
    "work/steps/keyed/claim",
    "work/steps/keyed/dead",
    "work/steps/keyed/done",
    "work/steps/keyed/interrupted",
    "work/steps/keyed/item",
    "work/steps/keyed/later",
    "work/steps/keyed/page",
    "work/steps/keyed/tail",
    "work/steps/tally",
    "work/steps/worker",
    "work/thumbnails/claim",
    "work/thumbnails/item",
    "work/thumbnails/tally",
    "work/thumbnails/worker",
];

/// One entry: a line `<collection> <name> <session or -> <revision of its creation> <value>`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stored {
    /// Its collection, with `/` between the segments.
    pub collection: String,
    /// Its name.
    pub name: String,
    /// The session that owns it.
    pub owner: Option<String>,
    /// The revision of its creation.
    pub created: u64,
    /// Its value.
    pub value: Vec<u8>,
}

impl Stored {
    /// Reads all entries, oldest first within each collection.
    pub(super) async fn read(session: &dyn Session) -> Vec<Self> {
        let mut all = Vec::new();
        for path in COLLECTIONS {
            let collection = Collection::parse(&path.split('/').collect::<Vec<_>>()).unwrap();
            let listing = session.list(&collection, Page::oldest(Page::MAX_LIMIT)).await.unwrap();
            all.extend(listing.entries().iter().map(|entry| Self::of(path, entry)));
        }
        all
    }

    fn of(collection: &str, entry: &Entry) -> Self {
        Self {
            collection: collection.to_owned(),
            name: entry.key().name().as_str().to_owned(),
            owner: entry.owner().map(|owner| owner.as_str().to_owned()),
            created: entry.created().as_u64(),
            value: entry.value().to_vec(),
        }
    }

    /// Formats the entry as a line.
    pub(super) fn line(&self) -> String {
        let created = self.created.to_string();
        let owner = self.owner.as_deref().unwrap_or("-");
        let texts = [&self.collection, &self.name, owner, &created].map(str::as_bytes);
        text::line(texts.into_iter().chain([&self.value[..]]))
    }

    /// Parses one entry from each line.
    pub(super) fn parse(lines: &str) -> Vec<Self> {
        let entry = |words: Vec<Vec<u8>>| {
            let [collection, name, owner, created, value] = <[Vec<u8>; 5]>::try_from(words).unwrap();
            let text = |word: Vec<u8>| String::from_utf8(word).unwrap();
            Self {
                collection: text(collection),
                name: text(name),
                owner: Some(text(owner)).filter(|owner| owner != "-"),
                created: text(created).parse().unwrap(),
                value,
            }
        };
        text::lines(lines).map(entry).collect()
    }
}
