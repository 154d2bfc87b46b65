//! Creates and checks the entries of a registry. Those of `box-1` fill two pages.

use std::any::Any;

use ha_core::Coordinator;
use ha_core::registry::Registry;

/// The key, the node and the value of each entry, in the order of a listing.
fn entries() -> [(&'static str, &'static str, Vec<u8>); 5] {
    [
        ("certificates/a", "box-1", vec![b'a'; 2_500]),
        ("certificates/b", "box-1", vec![b'b'; 2_500]),
        ("models/small", "box-1", b"10.0.0.1:8000".to_vec()),
        ("models/small", "box-2", b"10.0.0.2:8000".to_vec()),
        ("models/ä \"1\"", "box-2", b"\0\xff\n17".to_vec()),
    ]
}

/// Publishes the entries.
pub(super) async fn play(one: &Coordinator, two: &Coordinator) -> impl Any + Send + use<> {
    let registries = [services(one), services(two)];
    for (key, node, value) in entries() {
        registries[usize::from(node == two.node())].publish(key, value).await.unwrap();
    }
    registries
}

/// Lists the entries. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let listed = services(today).list("").await.unwrap();
    let found = Vec::from_iter(listed.iter().map(|it| (it.key(), it.node(), it.value().to_vec())));
    assert_eq!(found, entries());
}

/// Checks that only new entries are listed. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let services = services(today);
    services.publish("models/small", "today").await.unwrap();
    let listed = services.list("").await.unwrap();
    assert_eq!(Vec::from_iter(listed.iter().map(|it| it.text().unwrap())), ["today"]);
}

fn services(node: &Coordinator) -> Registry {
    node.registry("services").unwrap()
}
