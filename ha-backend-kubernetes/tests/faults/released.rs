//! The objects as each release left them, with processes that held and waited, are opened and used.
//!
//! A line of a dump has the kind and the name of an object, a field, a key in it, and a piece of
//! that key's value.

use std::collections::BTreeMap;

use ha_conformance::released::{self, Dump, Moves, Scene, text};
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed;
use ha_core::Coordinator;
use ha_core::runtime::{LocalProcesses, Processes};
use k8s_openapi::ByteString;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ListParams, ObjectMeta, PostParams};
use kube::config::Kubeconfig;
use kube::{Api, Client, ResourceExt};

use crate::{Shared, backend, connect, fresh};

const OF_7421D15F: Dump = Dump::new(
    include_str!("../../../tests/released/7421d15f/kubernetes.txt"),
    include_str!("../../../tests/released/7421d15f/kubernetes.entries"),
);
const OF_43B8AFE9: Dump = Dump::new(
    include_str!("../../../tests/released/43b8afe9/kubernetes.txt"),
    include_str!("../../../tests/released/43b8afe9/kubernetes.entries"),
);
const OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/kubernetes.txt"),
    include_str!("../../../tests/released/9db3a6d2/kubernetes.entries"),
);
const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/kubernetes.txt"),
    include_str!("../../../tests/released/22cda738/kubernetes.entries"),
);
const SOURCES_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/sources/kubernetes.txt");
const TARGETS_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/targets/kubernetes.txt");
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/kubernetes.txt");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/kubernetes.txt");

pub(crate) const TESTS: &[Shared] = ha_conformance::tests!("released":
    what_processes_of_7421d15f_held_stays_held_until_they_are_gone,
    what_processes_of_43b8afe9_held_stays_held_until_they_are_gone,
    what_processes_of_9db3a6d2_held_stays_held_until_they_are_gone,
    what_processes_of_22cda738_held_stays_held_until_they_are_gone,
    the_dump_of_each_release_moves_whole,
    each_move_of_9db3a6d2_continues,
    each_move_of_22cda738_continues,
    the_annotation_of_leaders_is_written_as_43b8afe9_wrote_it,
    each_option_of_a_url_is_known,
    a_namespace_with_the_newest_formats_can_be_dumped,
    a_namespace_in_each_state_of_a_move_can_be_dumped,
);

/// Stands for the uid of the ConfigMap, which its state repeats. A state with another uid is an
/// imported copy, and has lost its sessions.
const UID: &str = "11111111-1111-1111-1111-111111111111";

/// The most bytes of a value on one line.
const PIECE: usize = 240;

fn what_processes_of_7421d15f_held_stays_held_until_they_are_gone(cluster: &Kubernetes) {
    let url = fresh(cluster, "of-7421d15f");
    testbed::run(async {
        load(&apis(cluster, "of-7421d15f"), OF_7421D15F.store).await;
        Box::pin(released::judge(|| connect(&url), OF_7421D15F.entries)).await;
    });
}

fn what_processes_of_43b8afe9_held_stays_held_until_they_are_gone(cluster: &Kubernetes) {
    let url = fresh(cluster, "of-43b8afe9");
    testbed::run(async {
        load(&apis(cluster, "of-43b8afe9"), OF_43B8AFE9.store).await;
        Box::pin(released::judge(|| connect(&url), OF_43B8AFE9.entries)).await;
    });
}

fn what_processes_of_9db3a6d2_held_stays_held_until_they_are_gone(cluster: &Kubernetes) {
    let url = fresh(cluster, "of-9db3a6d2");
    testbed::run(async {
        load(&apis(cluster, "of-9db3a6d2"), OF_9DB3A6D2.store).await;
        Box::pin(released::judge(|| connect(&url), OF_9DB3A6D2.entries)).await;
    });
}

fn what_processes_of_22cda738_held_stays_held_until_they_are_gone(cluster: &Kubernetes) {
    let url = fresh(cluster, "of-22cda738");
    testbed::run(async {
        load(&apis(cluster, "of-22cda738"), OF_22CDA738.store).await;
        Box::pin(released::judge(|| connect(&url), OF_22CDA738.entries)).await;
    });
}

fn each_move_of_9db3a6d2_continues(cluster: &Kubernetes) {
    moves_continue(cluster, "9db3a6d2", [SOURCES_OF_9DB3A6D2, TARGETS_OF_9DB3A6D2]);
}

fn each_move_of_22cda738_continues(cluster: &Kubernetes) {
    moves_continue(cluster, "22cda738", [SOURCES_OF_22CDA738, TARGETS_OF_22CDA738]);
}

fn moves_continue(cluster: &Kubernetes, release: &str, dumps: [&str; 2]) {
    let names = ["sources", "targets"].map(|role| format!("{role}-of-{release}"));
    let [sources, targets] = names.each_ref().map(|name| fresh(cluster, name));
    testbed::run(async {
        for (name, dump) in names.iter().zip(dumps) {
            load(&apis(cluster, name), dump).await;
        }
        Box::pin(Moves::new(&|| connect(&sources), &|| connect(&targets)).judge()).await;
    });
}

fn the_dump_of_each_release_moves_whole(cluster: &Kubernetes) {
    let dumps = [
        ("from-7421d15f", OF_7421D15F),
        ("from-43b8afe9", OF_43B8AFE9),
        ("from-9db3a6d2", OF_9DB3A6D2),
        ("from-22cda738", OF_22CDA738),
    ];
    for (name, dump) in dumps {
        let url = fresh(cluster, name);
        testbed::run(async {
            load(&apis(cluster, name), dump.store).await;
            Box::pin(released::judge_moved(&|| connect(&url), dump.entries)).await;
        });
    }
}

fn the_annotation_of_leaders_is_written_as_43b8afe9_wrote_it(cluster: &Kubernetes) {
    let url = fresh(cluster, "leaders-of-43b8afe9");
    testbed::run(async {
        let apis = apis(cluster, "leaders-of-43b8afe9");
        load(&apis, OF_43B8AFE9.store).await;
        let today = Coordinator::builder(connect(&url)).namespace(released::NAMESPACE).node("today");
        let _today = today.ttl(released::TTL).connect().await.unwrap();
        let (map, key) = (apis.0.get("ha-platform").await.unwrap(), "ha-toolkit-leaders");
        let line = lines(["ConfigMap", "ha-platform", "annotations", key], map.annotations()[key].as_bytes());
        assert!(OF_43B8AFE9.store.lines().any(|released| released == line.trim_end()), "{line}");
    });
}

fn each_option_of_a_url_is_known(_: &Kubernetes) {
    backend("kubernetes://");
    backend("kubernetes://?namespace=apps&kubeconfig=/missing/config&context=test&first_use=hold");
    backend("kubernetes://?timeout=1s&hold=30s&first_use=grant");
}

/// Creates the objects as if this cluster had always had them. Each session lives for a ttl from
/// when a node first sees its Lease. The annotations of the ConfigMap are left to the next write.
async fn load((maps, leases): &(Api<ConfigMap>, Api<Lease>), dump: &str) {
    let mut values = BTreeMap::<[String; 4], Vec<u8>>::new();
    for words in text::lines(dump) {
        let place = [0, 1, 2, 3].map(|at| String::from_utf8(words[at].clone()).unwrap());
        values.entry(place).or_default().extend(&words[4]);
    }
    let (post, mut all) = (PostParams::default(), BTreeMap::<String, Lease>::new());
    for ([kind, name, field, key], value) in values {
        let metadata = ObjectMeta { name: Some(name.clone()), ..ObjectMeta::default() };
        if field == "binaryData" {
            let mut map = maps.create(&post, &ConfigMap { metadata, ..ConfigMap::default() }).await.unwrap();
            let state = edited(&value, |text| text.replace(UID, &map.uid().unwrap()));
            map.binary_data = Some([(key, ByteString(state))].into());
            maps.replace(&name, &post, &map).await.unwrap();
        } else if kind == "Lease" {
            let lease = all.entry(name).or_insert(Lease { metadata, spec: None });
            let field = if field == "labels" { lease.labels_mut() } else { lease.annotations_mut() };
            field.insert(key, String::from_utf8(value).unwrap());
        }
    }
    for lease in all.values() {
        leases.create(&post, lease).await.unwrap();
    }
}

fn a_namespace_with_the_newest_formats_can_be_dumped(cluster: &Kubernetes) {
    let url = fresh(cluster, "dump");
    testbed::run(async {
        let scene = Box::pin(Scene::play_newest(|| connect(&url))).await;
        released::write("kubernetes.entries", &anonymous(&scene.entries().await));
        scene.leave_alone().await;
        released::write("kubernetes.txt", &objects(&apis(cluster, "dump")).await);
    });
}

fn a_namespace_in_each_state_of_a_move_can_be_dumped(cluster: &Kubernetes) {
    let [sources, targets] = ["dump-sources", "dump-targets"].map(|name| fresh(cluster, name));
    testbed::run(async {
        Box::pin(Moves::new(&|| connect(&sources), &|| connect(&targets)).play()).await;
        released::write("sources/kubernetes.txt", &objects(&apis(cluster, "dump-sources")).await);
        released::write("targets/kubernetes.txt", &objects(&apis(cluster, "dump-targets")).await);
    });
}

/// All ConfigMaps and Leases, as a dump.
async fn objects((maps, leases): &(Api<ConfigMap>, Api<Lease>)) -> String {
    let all = ListParams::default();
    let mut dump = "# kind, name, field, key, a piece of the value\n".to_owned();
    for map in maps.list(&all).await.unwrap() {
        for (key, ByteString(value)) in map.binary_data.iter().flatten() {
            let value = edited(value, |text| anonymous(text).replace(&map.uid().unwrap(), UID));
            dump += &lines(["ConfigMap", &map.name_any(), "binaryData", key], &value);
        }
        for (key, value) in map.annotations() {
            dump += &lines(["ConfigMap", &map.name_any(), "annotations", key], value.as_bytes());
        }
    }
    for lease in leases.list(&all).await.unwrap() {
        for (field, values) in [("labels", lease.labels()), ("annotations", lease.annotations())] {
            for (key, value) in values {
                dump += &lines(["Lease", &lease.name_any(), field, key], value.as_bytes());
            }
        }
    }
    dump
}

fn lines(start: [&str; 4], value: &[u8]) -> String {
    let line = |piece| text::line(start.map(str::as_bytes).into_iter().chain([piece])) + "\n";
    value.chunks(PIECE).map(line).collect()
}

/// Applies `edit` to the readable parts of `value`.
fn edited(value: &[u8], edit: impl Fn(&str) -> String) -> Vec<u8> {
    text::lines(&edit(&text::line([value]))).flatten().flatten().collect()
}

/// Like [`released::anonymous`], and keeps the lengths, because the state records them.
fn anonymous(text: &str) -> String {
    let process = LocalProcesses::new().process();
    let mut text = text.to_owned();
    for namespace in [process.pid_namespace.unwrap(), process.time_namespace.unwrap()] {
        text = text.replace(&namespace, &namespace.replace(|it: char| it.is_ascii_digit(), "0"));
    }
    released::anonymous(&text)
}

fn apis(cluster: &Kubernetes, namespace: &str) -> (Api<ConfigMap>, Api<Lease>) {
    let client = Client::try_from(Kubeconfig::read_from(cluster.administrator()).unwrap()).unwrap();
    (Api::namespaced(client.clone(), namespace), Api::namespaced(client, namespace))
}
