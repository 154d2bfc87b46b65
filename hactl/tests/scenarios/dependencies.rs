//! Tasks that start after another one, and restart when it moves.

use rustix::process::Signal;

use crate::site::{Running, Site, text};

crate::scenarios! {
    a_command_starts_after_a_ready_member_and_restarts_when_that_moves on BOTH,
    a_probe_does_not_count_while_the_check_fails_or_a_dependency_is_away on FILE,
    a_group_that_keeps_changing_restarts_a_command_ever_later on FILE,
    a_dependency_that_cannot_work_is_refused on FILE,
}

/// A leader that is ready while the file `up` exists.
fn source(site: &Site, node: &str) -> Running {
    site.start(node, "hactl run --lead source --join source --restart --probe 'test -e up' -- sleep 3600")
}

/// A member that logs each of its starts to the file `name`.
fn dependent(site: &Site, name: &str, flags: &str) -> Running {
    site.start(name, &format!("hactl run --join {name} {flags} -- sh -c 'echo $$ >>{name}; exec sleep 3600'"))
}

fn status(site: &Site) -> String {
    text(&site.run("hactl status --check").stdout)
}

fn a_command_starts_after_a_ready_member_and_restarts_when_that_moves(site: &Site) {
    let mut first = source(site, "first");
    let _after = dependent(site, "after", "--after source");
    let _with = dependent(site, "with", "--restart --restart-with source");
    let starts = || ["after", "with"].map(|name| site.lines(name).len());
    site.wait("both wait", || status(site).matches("has no ready member").count() == 2);
    assert_eq!(starts(), [0, 0]);
    site.write("up", "");
    site.wait("both run", || starts() == [1, 1] && status(site).contains("all is well"));

    // Nothing is stopped while the source is down.
    first.signal(Signal::TERM);
    first.code(site);
    site.wait("both notice", || status(site).matches("has no ready member").count() == 2);
    assert_eq!(starts(), [1, 1]);
    let _second = source(site, "second");
    // The restart does not count as a failure.
    site.wait("one restarts", || starts() == [1, 2] && status(site).contains("all is well"));
}

fn a_probe_does_not_count_while_the_check_fails_or_a_dependency_is_away(site: &Site) {
    for file in ["up", "broker", "works"] {
        site.write(file, "");
    }
    let mut first = source(site, "first");
    let health = "--check 'test -e broker' --probe 'test -e works' --check-every 100ms --probe-start 1s";
    let _engine = dependent(site, "engine", &format!("--restart --after source {health}"));
    let outlasts = |trouble: &str| {
        site.wait(trouble, || status(site).contains(trouble));
        site.ok("rm works");
        std::thread::sleep(std::time::Duration::from_secs(2));
        assert_eq!(site.lines("engine").len(), 1, "restarted while {trouble}");
    };
    site.wait("the engine", || site.lines("engine").len() == 1 && status(site).contains("all is well"));
    site.ok("rm broker");
    outlasts("the check fails");
    site.ok("touch works broker");
    site.wait("the recovery", || status(site).contains("all is well"));
    first.signal(Signal::TERM);
    first.code(site);
    outlasts("has no ready member");

    // A command that does not recover with its dependency is restarted.
    let _second = source(site, "second");
    site.wait("the restart", || site.lines("engine").len() > 1);
}

fn a_group_that_keeps_changing_restarts_a_command_ever_later(site: &Site) {
    let _cycle = [("p", "q"), ("q", "p")]
        .map(|(name, other)| dependent(site, name, &format!("--restart --restart-with {other}")));
    let _trigger = site.start("trigger", "hactl run --join p -- sleep 3600");
    site.wait("a restart", || site.lines("q").len() > 1);
    std::thread::sleep(std::time::Duration::from_secs(3));
    assert!(site.lines("q").len() <= 4, "pauses of 1, 2 and 4 s allow no more starts");
}

fn a_dependency_that_cannot_work_is_refused(site: &Site) {
    site.fails("hactl run --join a --restart-with b -- true", 125, "--restart");
    site.fails("hactl run --lock a --try --after b -- true", 125, "cannot be used with");
    site.fails("hactl run --join a --after a -- true", 125, "would wait for itself");
}
