//! Jobs in daily operation: runs fail, schedules are edited, clocks go wrong, nodes are drained.

use rustix::process::Signal;

use crate::site::Site;

crate::scenarios! {
    status_tells_a_failed_run_from_a_finished_one on FILE,
    an_edited_schedule_waits_and_says_until_when on FILE,
    a_run_in_the_future_fails_loudly_until_it_is_forgotten on FILE,
    a_first_time_that_a_service_has_waited_for_is_made_up_for on FILE,
    a_drain_lets_a_run_finish on FILE,
    a_stop_lets_a_run_finish_within_its_time on FILE,
    a_run_is_stopped_at_its_timeout on FILE,
    an_operator_runs_pauses_resumes_and_deletes_a_job on FILE,
    a_crontab_obeys_a_pause_and_serves_a_request on FILE,
}

fn status_tells_a_failed_run_from_a_finished_one(site: &Site) {
    site.ok("hactl run --job good --once-per 3650d -- true");
    assert_eq!(site.run("hactl run --job poor --once-per 3650d -- sh -c 'exit 3'").status.code(), Some(3));
    assert!(site.ok("hactl status jobs good").contains("finished"));
    assert!(site.ok("hactl status jobs poor").contains("failed (exit code 3)"));
    assert_eq!(site.json("status jobs poor")["jobs"][0]["last_run"]["failure"], "exit code 3");
}

fn an_edited_schedule_waits_and_says_until_when(site: &Site) {
    site.ok("hactl run --job mail --once-per 36500d -- true");
    let mut service = site.start("a", "hactl run --job mail --cron '0 0 29 2 *' -- touch ran");
    site.wait_for_text("a.log", "-02-29T00:00:00Z");
    site.wait("that it has the job", || site.json("status jobs")["jobs"][0]["holder"].is_object());
    std::thread::sleep(std::time::Duration::from_millis(500));
    service.signal(Signal::TERM);
    service.status(site);
    assert!(!site.path("ran").exists());
    site.write("f.toml", "[[run]]\njob = 'mail'\ncron = '0 0 29 2 *'\ncommand = 'true'\n");
    assert!(site.ok("hactl -c f.toml serve --check").contains("(0 0 29 2 * in UTC) is due next at"));
}

fn a_run_in_the_future_fails_loudly_until_it_is_forgotten(site: &Site) {
    let job = "hactl run --job backup --once-per 3650d -- echo ran";
    site.ok(job);
    // Simulate a run recorded by a node whose clock is a century ahead.
    let store = rusqlite::Connection::open(site.path("store.db")).unwrap();
    let ahead = r#"{"due":4900000000000,"node":"wrong","token":1,"began":1,"finished":2}"#;
    let update = r#"UPDATE entries SET value = ?1 WHERE CAST(value AS TEXT) LIKE '{"due":%'"#;
    assert_eq!(store.execute(update, [ahead.as_bytes()]).unwrap(), 1);
    drop(store);
    site.fails(job, 125, "hactl job forget");
    site.fails("hactl job forget bakcup", 1, "is not there");
    site.ok("hactl job forget backup");
    assert_eq!(site.ok(job), "ran\n");
}

fn a_first_time_that_a_service_has_waited_for_is_made_up_for(site: &Site) {
    site.ok("hactl job pause mail --absent");
    let _service = site.start("a", "hactl run --job mail --cron '0 0 29 2 *' -- touch ran");
    site.wait("the schedule", || site.json("status jobs")["jobs"][0]["schedule"].is_string());
    // As if the pause had begun before the last leap day.
    let store = rusqlite::Connection::open(site.path("store.db")).unwrap();
    let waiting = r#"{"upcoming":{"schedule":"0 0 29 2 * in UTC","due":1709164800000}}"#;
    let update = r#"UPDATE entries SET value = ?1 WHERE CAST(value AS TEXT) LIKE '{"runs":%'"#;
    assert_eq!(store.execute(update, [waiting.as_bytes()]).unwrap(), 1);
    drop(store);
    site.ok("hactl job resume mail");
    site.wait("the run", || site.path("ran").exists());
}

fn a_drain_lets_a_run_finish(site: &Site) {
    site.write("work", "touch begun; until [ -e go ]; do sleep 0.05; done");
    let _service = site.start("a", "hactl run --job backup --every 3650d -- sh work");
    site.wait("the run", || site.path("begun").exists());
    site.fails("hactl drain a --wait 1s", 6, "backup");
    site.write("go", "");
    site.ok("hactl drain a");
    assert!(site.ok("hactl status jobs").contains("finished"));
}

fn a_stop_lets_a_run_finish_within_its_time(site: &Site) {
    site.write("work", "echo $HA_NAME >>begun; until [ -e go ]; do sleep 0.05; done");
    let start = |job: &str, time: &str| {
        let mut service =
            site.start(job, &format!("hactl run --job {job} --every 3650d --finish {time} -- sh work"));
        site.wait_for_text("begun", job);
        service.signal(Signal::TERM);
        site.wait_for_text(&format!("{job}.log"), "to finish");
        service
    };
    let finished = |job: &str| {
        let run = site.json(&format!("status jobs {job}"))["jobs"][0]["last_run"].clone();
        !run["finished"].is_null() && run["failure"].is_null()
    };
    start("slow", "100ms").status(site);
    assert!(!finished("slow"));
    let mut service = start("quick", "1h");
    site.write("go", "");
    service.status(site);
    assert!(finished("quick"));
}

fn a_run_is_stopped_at_its_timeout(site: &Site) {
    let job = "hactl run --job slow --once-per 3650d --timeout";
    site.fails(&format!("{job} 0s -- true"), 125, "leave it out");
    site.fails(&format!("{job} 100ms -- sleep 600"), 124, "timeout after 100ms");
    assert!(site.ok("hactl status jobs").contains("failed (timeout after 100ms)"));
    assert_eq!(site.json("status jobs")["jobs"][0]["last_run"]["timed_out"], true);

    let _service = site.start("a", "hactl run --job often --every 100ms --timeout 50ms -- sleep 600");
    site.wait("a run after one that has timed out", || {
        site.json("status jobs")["jobs"][0]["history"][1]["timed_out"] == true
    });
}

pub(crate) fn an_operator_runs_pauses_resumes_and_deletes_a_job(site: &Site) {
    let job = || site.json("status jobs")["jobs"][0].clone();
    let mut service = site.start("a", "hactl run --job mail --cron '0 0 29 2 *' -- sh -c 'test ! -e broken'");
    site.wait("the next time", || job()["next_due"].is_string());
    let next = job()["next_due"].as_str().unwrap().to_owned();
    assert!(next.ends_with("-02-29T00:00:00Z"), "{next}");
    site.fails("hactl job run mial", 1, "is not there");
    site.ok("hactl job run mail");
    site.ok("hactl job pause mail");
    assert!(site.ok("hactl status jobs").contains("paused") && job()["paused"] == true);
    site.fails("hactl job run mail", 1, "resume it first");

    site.write("broken", "");
    site.ok("hactl job resume mail");
    site.ok("hactl job run mail");
    site.wait("the failure", || job()["last_run"]["failure"].is_string());
    let (text, report) = (site.ok("hactl status jobs mail"), job());
    for words in [next.as_str(), "on request", "failed (exit code 1)", "finished", "1 of 2"] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
    assert!(report["last_success"].is_string() && report["last_success"] == report["history"][1]["finished"]);

    site.fails("hactl job delete mail", 1, "node \"a/mail\"");
    service.signal(Signal::TERM);
    service.status(site);
    site.ok("hactl job delete mail");
    site.fails("hactl status jobs mail", 1, "is not there");
}

fn a_crontab_obeys_a_pause_and_serves_a_request(site: &Site) {
    let job = "hactl run --job backup --once-per 3650d -- echo ran";
    site.ok("hactl job pause backup --absent");
    assert_eq!(site.ok(job), "");
    site.ok("hactl job resume backup");
    assert_eq!(site.ok(job), "ran\n");
    site.fails("hactl job run backup --wait 0s", 6, "waits for a node");
    assert_eq!([site.ok(job), site.ok(job)], ["ran\n", ""]);
}
