//! `ha-workflows` and `ha-files` on three simulated hosts on one machine, with the store and the
//! records in files. Each host has its own folder.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod broken;
#[path = "../site/mod.rs"]
mod site;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use ha::election::Observation;
use ha_conformance::servers::{Process, Program, Test, run_trials, trials};
use serde_json::{Value, json};
use site::users::{Front, Kind, Users};
use site::{BOXES, Site, index_of, program, until};

const SHORT: &[Test] =
    ha_conformance::tests!("boxes", block_on: a_box_that_is_killed_loses_no_workflow_and_no_upload);

const LONG: &[Test] = ha_conformance::tests!("boxes", block_on:
    a_box_that_is_frozen_loses_no_workflow_and_no_upload,
    a_new_leader_serves_only_when_it_has_caught_up,
    an_upload_needs_a_second_box_and_can_be_replaced_and_deleted,
    a_leader_that_cannot_catch_up_says_why_and_serves_once_the_file_is_deleted,
    a_run_keeps_its_stages_stops_at_a_failure_and_refuses_bad_requests,
    the_judge_catches_an_engine_that_completes_and_adds_in_two_steps,
    the_judge_catches_an_engine_that_starts_anew_after_a_crash,
    the_judge_catches_a_leader_that_acknowledges_without_a_copy,
    the_judge_catches_a_leader_that_serves_before_it_has_caught_up,
);

/// `rsync` waits while its host has a file `slow`.
const TABLES: &str = r#"
[actions]
echo = { command = ["cat"], attempts = 10 }
fail = { command = ["false"] }
[workflows]
relay = [["echo"], ["echo", "echo"], ["echo"]]
doomed = [["echo", "fail"], ["echo"]]
[files]
remote = "FOLDER/{box}/files"
rsync = ["sh", "-c", 'while [ -e slow ]; do sleep 0.1; done; exec RSYNC "$@"', "sh"]
max_bytes = 100_000
"#;

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    if arguments.next().is_some_and(|flag| flag == "--broken") {
        return broken::main(&arguments.next().unwrap(), arguments.collect());
    }
    let is_filtered = libtest_mimic::Arguments::from_args().filter.is_some();
    let wants_all = is_filtered || std::env::var_os("HA_TEST_ALL").is_some();
    run_trials(3, trials(&["rsync"], &[SHORT, if wants_all { LONG } else { &[] }]))
}

fn block_on(test: impl Future<Output = ()>) {
    tokio::runtime::Runtime::new().unwrap().block_on(Box::pin(test));
}

struct Boxes {
    site: Site,
    front: Front,
}

impl Boxes {
    async fn new(tables: &str) -> Self {
        let site = Site::local(&tables.replace("RSYNC", &Program::find("rsync").unwrap().to_string())).await;
        BOXES.iter().for_each(|host| fs::create_dir(site.file(host)).unwrap());
        Self { front: Front::Members(site.console.clone()), site }
    }

    fn launch(&self, index: usize, role: &str, command: &[&str]) -> Process {
        let (host, settings) = (BOXES[index], self.site.file("settings.toml"));
        let folder = self.site.file(host);
        let flags = ["--node", host, "--ttl", "2s", "--config", settings.to_str().unwrap()];
        let line = [&["-C", folder.to_str().unwrap()], command, &flags].concat();
        Process::start(role, Path::new("/usr/bin/env"), line, self.site.file(&format!("{host}-{role}.log")))
    }

    async fn start(&self, index: usize, role: &str) -> Process {
        let process = self.launch(index, role, &[program(role).to_str().unwrap()]);
        self.site.address(BOXES[index], role).await;
        process
    }

    fn start_broken(&self, index: usize, name: &str) -> Process {
        self.launch(index, name, &[std::env::current_exe().unwrap().to_str().unwrap(), "--broken", name])
    }

    async fn boot(&self, index: usize) -> [Process; 3] {
        tokio::join!(self.start(index, "files"), self.start(index, "workflows"), self.start(index, "runner"))
            .into()
    }

    fn folder(&self, index: usize) -> PathBuf {
        self.site.file(BOXES[index]).join("files")
    }

    fn users(&self, kinds: &[Kind]) -> Users {
        Users::start(&self.front, kinds, &[0, 1, 2].map(|index| self.folder(index)))
    }

    async fn findings(&self, users: &mut Users) -> Vec<String> {
        users.judge(&self.site.console, &self.site.database).await
    }

    async fn leader(&self) -> usize {
        let observer = self.site.console.election("files").unwrap().observe();
        until("a leader", async || match observer.current() {
            Observation::Leader(leader) => Some(index_of(&leader.node)),
            _ => None,
        })
        .await
    }

    async fn ask(&self, line: &str, body: &str) -> (u16, String) {
        let (status, answer) = self.front.answer(line, body.as_bytes()).await;
        (status, String::from_utf8(answer).unwrap())
    }

    /// Uploads files to the first two hosts, and then lets the third one lead with `late`.
    async fn hand_over_to(&self, late: impl FnOnce() -> Process) -> (Users, [Process; 3]) {
        let (first, second) = (self.start(0, "files").await, self.start(1, "files").await);
        let mut users = self.users(&[Kind::Upload]);
        users.are_served().await;
        users.stop().await;
        let late = late();
        until("the third box leads", async || {
            drop(self.site.console.steer().hand_over("files", Some("box-3/files")).await);
            (self.leader().await == 2).then_some(())
        })
        .await;
        self.site.address(BOXES[2], "files").await;
        (users, [first, second, late])
    }
}

async fn a_box_that_is_killed_loses_no_workflow_and_no_upload() {
    let boxes = Boxes::new(TABLES).await;
    let mut hosts = Vec::from(<[_; 3]>::from(tokio::join!(boxes.boot(0), boxes.boot(1), boxes.boot(2))));
    let mut users = boxes.users(&[Kind::Workflow, Kind::Upload]);
    users.are_served().await;
    let victim = boxes.leader().await;
    drop(hosts.remove(victim));
    fs::remove_dir_all(boxes.folder(victim)).unwrap();
    users.are_served().await;
    let _again = boxes.boot(victim).await;
    assert_eq!(boxes.findings(&mut users).await, [""; 0]);
    let has_all = || fs::read_dir(boxes.folder(victim)).unwrap().count() > users.count(Kind::Upload);
    until("the box has all files again", async || has_all().then_some(())).await;
}

async fn a_box_that_is_frozen_loses_no_workflow_and_no_upload() {
    let boxes = Boxes::new(TABLES).await;
    let mut hosts = <[_; 3]>::from(tokio::join!(boxes.boot(0), boxes.boot(1), boxes.boot(2)));
    let mut users = boxes.users(&[Kind::Workflow, Kind::Upload]);
    for _ in 0..2 {
        users.are_served().await;
        let victim = boxes.leader().await;
        hosts[victim].iter_mut().for_each(|process| boxes.site.freeze(process));
        until("another box leads", async || (boxes.leader().await != victim).then_some(())).await;
        users.are_served().await;
        hosts[victim].iter_mut().for_each(Process::resume);
    }
    assert_eq!(boxes.findings(&mut users).await, [""; 0]);
}

async fn a_new_leader_serves_only_when_it_has_caught_up() {
    let boxes = Boxes::new(TABLES).await;
    fs::write(boxes.site.file("box-3/slow"), "").unwrap();
    let late = || boxes.launch(2, "files", &[program("files").to_str().unwrap()]);
    let (mut users, _daemons) = boxes.hand_over_to(late).await;
    assert_eq!(users.download_all().await, 0);
    assert_eq!(boxes.front.send("PUT /files/early", "", b"x").await, None);
    fs::remove_file(boxes.site.file("box-3/slow")).unwrap();
    assert_eq!(boxes.findings(&mut users).await, [""; 0]);
    assert_eq!(boxes.leader().await, 2);
}

async fn an_upload_needs_a_second_box_and_can_be_replaced_and_deleted() {
    let boxes = Boxes::new(TABLES).await;
    let _first = boxes.start(0, "files").await;
    assert_eq!(boxes.ask("GET /files/..%2Fplan", "").await.0, 404);
    let url = format!("{}/files/plan", boxes.site.address("box-1", "files").await);
    let (status, refusal) = boxes.site.send("PUT", &url, json!("alone")).await;
    assert!(status == 503 && refusal.to_string().contains("no other box"), "{refusal}");

    let _second = boxes.start(1, "files").await;
    for content in ["first", "", "third"] {
        assert_eq!(boxes.ask("PUT /files/..%2Fplan", content).await.0, 200);
        assert_eq!(boxes.ask("GET /files/..%2Fplan", "").await, (200, content.into()));
    }
    assert_eq!(boxes.ask("PUT /files/large", &"x".repeat(100_001)).await.0, 413);
    assert_eq!(boxes.ask("PUT /files/two%20words", "").await.0, 400);
    assert_eq!(boxes.ask("DELETE /files/..%2Fplan", "").await.0, 200);
    assert_eq!(boxes.ask("GET /files/..%2Fplan", "").await.0, 404);

    let entries = |index| fs::read_dir(boxes.folder(index)).unwrap().count();
    assert_eq!([entries(0), entries(1)], [5, 4], "the blobs stay for now, beside the folder `partial`");
    let age = ha_examples::service::database::Change::default()
        .then(ha_examples::sql!("UPDATE files SET replaced = 1"));
    boxes.site.database.write(age).await.unwrap();
    until("the blobs are deleted", async || (entries(0) + entries(1) == 2).then_some(())).await;
}

async fn a_leader_that_cannot_catch_up_says_why_and_serves_once_the_file_is_deleted() {
    let boxes = Boxes::new(TABLES).await;
    let (first, _second) = (boxes.start(0, "files").await, boxes.start(1, "files").await);
    for name in ["damaged", "whole"] {
        assert_eq!(boxes.ask(&format!("PUT /files/{name}"), name).await.0, 200);
    }
    drop(first);
    let blob = boxes.site.rows("SELECT blob FROM files WHERE name = 'damaged'").await.remove(0);
    fs::write(boxes.folder(1).join(blob.text(0)), "other bytes").unwrap();
    let _third = boxes.start(2, "files").await;
    until("a term ends with the reason", async || {
        drop(boxes.site.console.steer().hand_over("files", Some("box-3/files")).await);
        let election = json!(boxes.site.console.inspect().election("files").await.ok()?.found).to_string();
        (election.contains(r#"cannot fetch \"damaged\""#) && election.contains("is damaged")).then_some(())
    })
    .await;
    assert_eq!(boxes.ask("DELETE /files/damaged", "").await.0, 200);
    until("the third box leads", async || {
        drop(boxes.site.console.steer().hand_over("files", Some("box-3/files")).await);
        (boxes.leader().await == 2).then_some(())
    })
    .await;
    assert_eq!(boxes.ask("GET /files/whole", "").await, (200, "whole".into()));
}

async fn a_run_keeps_its_stages_stops_at_a_failure_and_refuses_bad_requests() {
    let boxes = Boxes::new(TABLES).await;
    let engine = boxes.start(0, "workflows").await;
    let large = json!({ "id": "large", "input": "x".repeat(5_000) }).to_string();
    for (line, body, status) in [
        ("POST /workflows/doomed", r#"{"id": "a"}"#, 202),
        ("POST /workflows/doomed", r#"{"id": "a"}"#, 200),
        ("POST /workflows/doomed", r#"{"id": "a@0"}"#, 400),
        ("POST /workflows/doomed", &large, 413),
        ("POST /workflows/unknown", r#"{"id": "a"}"#, 404),
        ("GET /workflows/doomed/b", "", 404),
    ] {
        assert_eq!(boxes.ask(line, body).await.0, status, "{line}");
    }
    let state =
        async || serde_json::from_str::<Value>(&boxes.ask("GET /workflows/doomed/a", "").await.1).unwrap();
    assert_eq!(state().await["state"], "running");

    drop(engine);
    fs::write(
        boxes.site.file("settings.toml"),
        boxes.site.text("settings.toml").replace(r#", "fail"]"#, "]"),
    )
    .unwrap();
    let _others = (boxes.start(1, "workflows").await, boxes.start(1, "runner").await);
    let end = until("the run ends", async || Some(state().await).filter(|it| it["state"] != "running")).await;
    assert_eq!((&end["state"], &end["results"][1]["error"]), (&json!("failed"), &json!("exit status: 1")));
    assert_eq!(boxes.site.count("SELECT count(*) FROM executions").await, 2);
}

/// Returns the violations after `crashes` runs of a broken engine, followed by a correct one.
async fn after_broken_engines(name: &str, crashes: usize) -> Vec<String> {
    let boxes = Boxes::new(TABLES).await;
    let (_runner, first) = (boxes.start(0, "runner").await, boxes.start(0, "workflows").await);
    boxes.site.console.steer().pause("workflows").await.map(drop).unwrap();
    let mut users = boxes.users(&[Kind::Workflow]);
    until("a run starts", async || (users.count(Kind::Workflow) > 0).then_some(())).await;
    users.stop().await;
    drop(first);
    boxes.site.console.steer().resume("workflows").await.map(drop).unwrap();
    for _ in 0..crashes * users.count(Kind::Workflow) {
        let mut engine = boxes.start_broken(1, name);
        until("the engine dies", async || (!engine.is_running()).then_some(())).await;
    }
    let _sound = boxes.start(2, "workflows").await;
    boxes.findings(&mut users).await
}

async fn the_judge_catches_an_engine_that_completes_and_adds_in_two_steps() {
    assert_finds(&after_broken_engines("two-steps", 1).await, "is lost");
}

async fn the_judge_catches_an_engine_that_starts_anew_after_a_crash() {
    assert_finds(&after_broken_engines("starts-anew", 2).await, "has taken effect twice");
}

async fn the_judge_catches_a_leader_that_acknowledges_without_a_copy() {
    let boxes = Boxes::new(&TABLES.replace("remote =", "# remote =")).await;
    let _daemons = (boxes.start(0, "files").await, boxes.start(1, "files").await);
    let mut users = boxes.users(&[Kind::Upload]);
    users.are_served().await;
    assert_finds(&boxes.findings(&mut users).await, "acknowledged on one box");
}

async fn the_judge_catches_a_leader_that_serves_before_it_has_caught_up() {
    let boxes = Boxes::new(TABLES).await;
    let (mut users, _daemons) = boxes.hand_over_to(|| boxes.start_broken(2, "serves-at-once")).await;
    assert_finds(&boxes.findings(&mut users).await, "is missing or wrong: 404");
}

fn assert_finds(findings: &[String], words: &str) {
    assert!(findings.iter().any(|finding| finding.contains(words)), "{findings:?}");
}
