//! Creates and checks the roll-outs of a dump, in the form in which `hactl` stores them.
//!
//! The commands of `hactl` go on with them in its own pins. The dumps before a4be32a have none.

use ha_core::Coordinator;
use ha_core::group::{Membership, Profile};

use super::Stored;

/// The collection, the name and the value of each entry. `packs` has a turn in each phase, and an
/// operator has stopped `conf`.
const ENTRIES: [(&str, &str, &str); 5] = [
    (
        "hactl.rollouts",
        "packs",
        concat!(
            r#"{"versions":[{"number":1,"mark":"5d41402abc4b2a76","at_a_time":null,"by":"box-0","#,
            r#""time":1798400000000,"note":null,"is_complete":true},"#,
            r#"{"number":2,"mark":"b9719d911017c592","at_a_time":3,"by":"box-1","#,
            r#""time":1798400060000,"note":"new rules","is_complete":false}],"#,
            r#""turns":{"box-0":{"version":2,"attempts":1,"phase":"due"},"#,
            r#""box-2":{"version":2,"attempts":0,"phase":{"failed":"the check has failed"}},"#,
            r#""box-3":{"version":2,"attempts":1,"phase":"running"}},"stopped_by":null}"#,
        ),
    ),
    ("hactl.rollout.packs", "1", "v1"),
    ("hactl.rollout.packs", "2", "v2"),
    (
        "hactl.rollouts",
        "conf",
        concat!(
            r#"{"versions":[{"number":1,"mark":"7d793037a0760186","at_a_time":1,"by":"box-1","#,
            r#""time":1798400120000,"note":null,"is_complete":false}],"turns":{},"stopped_by":"box-2"}"#,
        ),
    ),
    ("hactl.rollout.conf", "1", r#"{"mode": "fast"}"#),
];

/// The version of `packs` and its mark, on `box-1`, `box-2` and `box-3`.
const REPORTS: [(&str, &str); 3] =
    [("2", "b9719d911017c592"), ("1", "5d41402abc4b2a76"), ("1", "5d41402abc4b2a76")];

/// Creates both roll-outs. The `nodes` follow `packs` until the result is dropped.
pub(super) async fn play(nodes: &[Coordinator]) -> Vec<Membership> {
    for (collection, name, value) in ENTRIES {
        let entries = nodes[0].store().collection(collection).unwrap();
        assert!(entries.create(name, value).await.unwrap().is_done());
    }
    let mut members = Vec::new();
    for (node, (version, mark)) in nodes.iter().zip(REPORTS) {
        let profile = Profile::new().label("version.packs", version).label("mark", mark);
        members.push(node.group("rollout.packs").unwrap().join(profile).await.unwrap());
    }
    members
}

/// Whether a dump has roll-outs.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "store/hactl.rollouts")
}

/// Checks what the nodes report. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let view = today.group("rollout.packs").unwrap().view().await.unwrap();
    let reports = view.members().map(|member| (&*member.labels["version.packs"], &*member.labels["mark"]));
    assert_eq!(reports.collect::<Vec<_>>(), REPORTS);
}

/// Checks the records and the values through `today`.
pub(super) async fn judge(today: &Coordinator) {
    for (collection, name, value) in ENTRIES {
        let entry = today.store().collection(collection).unwrap().get(name).await.unwrap().unwrap();
        assert_eq!(entry.value().to_vec(), value.as_bytes(), "{collection}/{name}");
    }
}
