//! Code as users of other libraries write it.

use std::error::Error as _;
use std::io;

use futures_core::FusedStream;
use ha::election::Observation;
use ha::testing::Cluster;
use ha::{Config, Coordinator, Error, ErrorKind, Failure};

use crate::SECOND;

#[test]
fn a_failure_converts_to_a_boxed_error() {
    let test = || -> Result<(), Box<dyn std::error::Error>> { Err(Failure::permanent("refused"))? };
    assert_eq!(test().unwrap_err().to_string(), "refused");
}

#[test]
fn the_clone_of_an_error_keeps_its_source() {
    let error = Error::new(ErrorKind::Denied, "renew").with_source(io::Error::other("token expired"));
    let clone = error.clone();
    assert_eq!(format!("{clone:?}"), format!("{error:?}"));
    assert!(clone.source().unwrap().is::<io::Error>());
}

#[tokio::test(start_paused = true)]
async fn work_can_borrow_mutably_in_a_spawned_task() {
    struct Migrator(u32);

    impl Migrator {
        async fn migrate(&mut self, node: &Coordinator) -> Result<(), Error> {
            node.election("migration")?.run_mut(self, async |migrator, _| migrator.0 += 1).await
        }
    }

    let node = Cluster::new().connect("a").await.unwrap();
    let task = tokio::spawn(async move {
        let mut migrator = Migrator(0);
        migrator.migrate(&node).await.map(|()| migrator.0)
    });
    assert_eq!(task.await.unwrap().unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn several_mutexes_are_named_by_owned_texts() {
    let node = Cluster::new().connect("a").await.unwrap();
    let names: Vec<String> = (1..3).rev().map(|number| format!("queue/{number}")).collect();
    assert_eq!(node.mutexes(&names).unwrap().names().collect::<Vec<_>>(), ["queue/1", "queue/2"]);
}

#[tokio::test(start_paused = true)]
async fn the_clone_of_an_observer_begins_with_the_current_leader() {
    let node = Cluster::new().connect("a").await.unwrap();
    let election = node.election("api").unwrap();
    let _leadership = election.campaign().await.unwrap();
    let mut observer = election.observe();
    let seen = observer.next().await;
    assert!(matches!(seen, Some(Observation::Leader(_))));
    assert_eq!(observer.clone().next().await, seen);
}

#[tokio::test(start_paused = true)]
async fn a_stream_is_terminated_once_it_has_ended() {
    async fn until_end(stream: impl FusedStream) {
        let mut stream = std::pin::pin!(stream);
        assert!(!stream.is_terminated());
        while std::future::poll_fn(|cx| stream.as_mut().poll_next(cx)).await.is_some() {}
        assert!(stream.is_terminated());
    }

    let node = Cluster::new().connect("a").await.unwrap();
    let shards = node.partitions("shards", 2).unwrap();
    tokio::join!(
        until_end(node.events()),
        until_end(node.election("api").unwrap().observe()),
        until_end(node.group("web").unwrap().changes()),
        until_end(node.store().collection("flags").unwrap().watch()),
        until_end(node.store().documents::<u32>("limits").unwrap().follow("api").unwrap()),
        until_end(node.work_set::<()>("mails").unwrap().stream(1)),
        until_end(shards.layouts()),
        until_end(shards.join().await.unwrap()),
        async { node.shutdown(SECOND).await.unwrap() },
    );
}

#[test]
fn settings_without_secrets_are_read_back() {
    let text = r#"{"url":"etcd://a,b:2380","namespace":"shop","node":"a","ttl":"5s","renew_every":"1500ms",
        "connect_timeout":"90s","password_file":"/run/secret","require":"hosts","capabilities":["gpu"],
        "exclusive_identity":true,"crash_detection":true}"#;
    let config: Config = serde_json::from_str(text).unwrap();
    assert_eq!(serde_json::to_string(&config).unwrap(), text.split_whitespace().collect::<String>());
    for config in [config, Config::default()] {
        assert_eq!(toml::from_str::<Config>(&toml::to_string(&config).unwrap()).unwrap(), config);
    }
}

#[test]
fn settings_are_written_without_their_secrets_and_compared_with_them() {
    for text in ["password = 'S3'", "url = 'redis://:S3@host'", "url = 'redis://host?prefix=S3'"] {
        let config: Config = toml::from_str(text).unwrap();
        let written = toml::to_string(&config).unwrap();
        assert!(!written.contains("S3"), "{written}");
        let error = toml::from_str::<Config>(&written).unwrap_err();
        assert!(error.to_string().contains("written without their secrets"), "{error}");
        assert_eq!(toml::from_str::<Config>(text).unwrap(), config);
        assert_ne!(toml::from_str::<Config>(&text.replace("S3", "S4")).unwrap(), config);
    }
}
