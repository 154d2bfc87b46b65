//! A helper holds a lock for a program, which does the work (R13).

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, ExitCode, Stdio};
use std::time::Duration;

use ha_conformance::InTime;
use ha_core::{Coordinator, CoordinatorBuilder, ErrorKind};

use super::Test;
use super::site::{self, FOR_EVER, LONG, Place};

pub(crate) const TESTS: &[Test] = &[
    ("helpers::a_lock_outlives_its_helper_until_the_program_is_gone", outlives),
    ("helpers::a_helper_lets_go_when_its_program_is_gone", lets_go),
    ("helpers::a_program_that_does_not_run_is_refused", refused),
];

/// The variable that makes this binary a helper: the pid of the program, and the URL.
const HELPER: &str = "HA_TEST_HELPER";

fn builder(url: &str, node: &str) -> CoordinatorBuilder {
    Coordinator::builder(site::connect(url)).node(node).ttl(FOR_EVER)
}

/// Runs as the helper, if this process was started as one.
pub(crate) fn helper() -> Option<ExitCode> {
    let order = std::env::var(HELPER).ok()?;
    let (pid, url) = order.split_once(' ')?;
    site::run(async {
        let node = builder(url, "helper").on_behalf_of(pid.parse().unwrap()).connect().await.unwrap();
        let _guard = node.mutex("m").unwrap().acquire().await.unwrap();
        println!("holds");
        tokio::time::sleep(LONG).await;
    });
    Some(ExitCode::SUCCESS)
}

/// A program that ends with the test, which has the other end of its input.
fn program() -> Child {
    Command::new("cat").stdin(Stdio::piped()).spawn().unwrap()
}

fn end(mut process: Child) {
    process.kill().unwrap();
    process.wait().unwrap();
}

fn outlives() {
    let (place, mut program) = (Place::new(), program());
    let mut helper = Command::new(std::env::current_exe().unwrap());
    helper.env(HELPER, format!("{} {}", program.id(), place.url())).stdout(Stdio::piped());
    let mut helper = helper.spawn().unwrap();
    assert_eq!(BufReader::new(helper.stdout.take().unwrap()).lines().next().unwrap().unwrap(), "holds");
    site::run(async {
        let other = builder(&place.url(), "other").connect().await.unwrap();
        let mutex = other.mutex("m").unwrap();
        let is_held = async || mutex.acquire_timeout(Duration::from_secs(1)).await.is_err();
        end(helper);
        let restarted = tokio::spawn(builder(&place.url(), "helper").connect());
        assert!(is_held().await, "unsafe: the program still runs");
        program.kill().unwrap();
        assert!(is_held().await, "unsafe: its parent has not waited for it");
        restarted.abort();
        end(program);
        mutex.acquire_timeout(LONG).await.in_time().release().await.unwrap();
    });
}

fn lets_go() {
    let (place, program) = (Place::new(), program());
    site::run(async {
        let helper = builder(&place.url(), "helper").on_behalf_of(program.id()).connect().await.unwrap();
        let held = helper.mutex("m").unwrap().acquire().await.unwrap();
        let other = builder(&place.url(), "other").connect().await.unwrap();
        end(program);
        let _next = other.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        assert!(!held.is_valid());
    });
}

fn refused() {
    let place = Place::new();
    let error = site::run(builder(&place.url(), "helper").on_behalf_of(u32::MAX).connect()).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidInput);
}
