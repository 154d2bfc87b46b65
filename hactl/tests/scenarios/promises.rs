//! What `doctor` reports about the promises that depend on a store's settings.

use serde_json::{Value, json};

use crate::site::{Site, Store};

crate::scenarios! {
    doctor_says_which_promises_the_store_meets on EACH_STORE,
}

fn doctor_says_which_promises_the_store_meets(site: &Site) {
    let bare = site.url.split('?').next().unwrap();
    let expect = |options: &str, met: Value| {
        let found = site.json(&format!("--ttl 30s --url {bare}{options} doctor"));
        let [holder, server] = [0, 1].map(|at| &found["promises"][at]);
        assert_eq!([&holder["promise"], &server["promise"]], ["one-holder", "verified-server"]);
        assert_eq!(json!([holder["met"], server["met"]]), met, "{options}: {found}");
    };
    match site.store {
        Store::File => expect("", json!([true, true])),
        Store::Etcd | Store::ZooKeeper => expect("", json!([true, false])),
        Store::Redis => {
            expect("?first_use=grant", json!([false, false]));
            expect("?acks=0", json!([false, false]));
            expect("", json!([true, false]));
        }
        Store::Postgres | Store::Mysql => {
            expect("", json!([true, false]));
            expect("?failover=none", json!([true, false]));
        }
    }
    let rows = site.ok("hactl --ttl 30s doctor");
    let row = rows.lines().find(|row| row.starts_with("verified-server")).unwrap();
    assert_eq!(row.contains(" warning "), site.store != Store::File, "{rows}");
}
