//! Changes wait through an outage, unless the caller bounds them.

use ha::testing::Cluster;
use ha::work_set::OnDeadLetter;
use ha::{Effect, ErrorKind};
use tokio::time::{Instant, sleep};

use crate::{HOUR, SECOND};

#[tokio::test(start_paused = true)]
async fn changes_of_settings_and_names_wait_through_an_outage() {
    let cluster = Cluster::new();
    let node = cluster.connect("a").await.unwrap();
    let steps = node.work_set::<()>("steps").unwrap();
    let names = node.named_partitions("sensors").unwrap().names();
    cluster.cut("a");
    let change = async {
        tokio::try_join!(
            Box::pin(steps.ensure_keys(OnDeadLetter::Skip)),
            Box::pin(steps.set_max_running(Some(3))),
            Box::pin(names.set(1, ["disk"])),
        )
    };
    let heal = async {
        sleep(40 * SECOND).await;
        cluster.heal("a");
    };
    tokio::join!(change, heal).0.unwrap();
    let settings = steps.settings().await.unwrap();
    assert_eq!((settings.keys, settings.max_running), (Some(OnDeadLetter::Skip), Some(3)));
    assert_eq!(names.list().await.unwrap(), ["disk"]);
}

#[tokio::test(start_paused = true)]
async fn a_timeout_names_the_outage() {
    let cluster = Cluster::new();
    let node = cluster.connect("a").await.unwrap();
    let steps = node.work_set::<()>("steps").unwrap();
    cluster.cut("a");
    let late = node.timeout(6 * SECOND, steps.add("1", &())).await.unwrap_err();
    assert_eq!((late.kind(), late.effect()), (ErrorKind::Timeout, Effect::Unknown));
    assert!(late.reason().contains("after 6s; the store does not answer"), "{late}");
    let later = node.timeout(20 * SECOND, steps.set_max_running(Some(1))).await.unwrap_err();
    assert!(later.reason().contains("has no session"), "{later}");
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_ends_the_wait_of_a_change() {
    let cluster = Cluster::new();
    let node = cluster.connect("a").await.unwrap();
    let steps = node.work_set::<()>("steps").unwrap();
    cluster.cut("a");
    let began = Instant::now();
    let stop = async {
        sleep(30 * SECOND).await;
        node.shutdown(HOUR).await
    };
    let (changed, _) = tokio::join!(steps.set_max_running(Some(1)), stop);
    assert_eq!(changed.unwrap_err().kind(), ErrorKind::Closed);
    assert!(began.elapsed() < 60 * SECOND);
}
