//! `hactl run` as a parent: codes, signals, the terminal, the environment, health and restarts.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::ExitStatusExt;
use std::process::Command;
use std::sync::{Arc, Mutex};

use rustix::process::Signal;
use rustix::pty::{OpenptFlags, openpt, ptsname, unlockpt};

use crate::site::{Site, is_running, is_soak, send, text};

crate::scenarios! {
    codes_and_deaths_by_signal_come_through on BOTH,
    signals_arrive_once on BOTH,
    a_command_gets_its_time_to_stop_also_beyond_the_ttl on BOTH,
    a_second_sigterm_or_the_end_of_the_time_kills on FILE,
    the_command_is_told_what_it_holds_and_no_secret on FILE,
    an_editor_and_ctrl_c_work_under_a_lock on BOTH,
    every_kind_of_grant_keeps_others_out on BOTH,
    a_failing_command_restarts_under_the_same_grant on FILE,
    a_node_serves_only_while_it_is_healthy on BOTH,
    a_crash_loop_that_passes_no_probe_gives_way on FILE,
    a_hactl_that_hangs_does_not_lead_for_good on FILE,
    a_logger_gets_its_last_line_out on FILE,
    what_a_command_leaves_behind_dies_and_does_not_count_as_its_time on FILE,
    a_failing_check_or_probe_says_why on FILE,
    a_forgotten_double_dash_is_named on FILE,
    a_script_with_windows_line_ends_is_named on FILE,
    a_hang_up_ends_a_waiter_but_no_standby on FILE,
    a_store_that_gives_no_answer_is_not_busy on FILE,
    hooks_run_in_order_and_before_the_next_holder on FILE,
    systemd_hears_of_a_standby_and_the_command_does_not on FILE,
    a_descendant_that_became_root_dies_with_its_cgroup on FILE needs ["root", "setpriv"],
    a_probe_does_not_fail_a_command_that_has_ended on FILE,
    a_stop_does_not_cut_short_a_run_that_has_ended on FILE,
}

fn codes_and_deaths_by_signal_come_through(site: &Site) {
    let codes: Vec<i32> = if is_soak() { (0..=255).collect() } else { vec![0, 1, 120, 255] };
    for code in codes {
        assert_eq!(site.run(&format!("hactl run --lock l -- sh -c 'exit {code}'")).status.code(), Some(code));
    }
    for signal in [Signal::TERM, Signal::KILL, Signal::SEGV, Signal::PIPE, Signal::USR1].map(Signal::as_raw) {
        let output = site.run(&format!("hactl run --lock l -- sh -c 'ulimit -c 0; kill -{signal} $$'"));
        assert_eq!((output.status.signal(), text(&output.stderr)), (Some(signal), String::new()));
    }
    assert_eq!(site.ok("sh -c 'echo in | hactl run --lock l -- cat | cat'"), "in\n");
    let state = "sh -c 'grep ^Sig[BI] /proc/self/status; ls /proc/self/fd'";
    assert_eq!(site.ok(&format!("hactl run --lock l -- {state}")), site.ok(state));
}

fn signals_arrive_once(site: &Site) {
    let traps = "for s in HUP USR1 USR2 QUIT WINCH INT; do trap \"echo $s >>got\" $s; done";
    site.write(
        "child",
        &format!("{traps}\ntrap 'echo INT >>got; exit 9' INT\necho up >>got\nwhile :; do sleep 0.1; done\n"),
    );
    let mut hactl = site.start("a", "hactl run --lock l -- sh child");
    site.wait_for_text("got", "up");
    let signals = [Signal::HUP, Signal::USR1, Signal::USR2, Signal::QUIT, Signal::WINCH, Signal::INT];
    for (at, signal) in signals.into_iter().enumerate() {
        hactl.signal(signal);
        site.wait("the signal", || site.lines("got").len() > at + 1);
    }
    assert_eq!(hactl.code(site), 9);
    assert_eq!(site.lines("got"), ["up", "HUP", "USR1", "USR2", "QUIT", "WINCH", "INT"]);
}

fn a_command_gets_its_time_to_stop_also_beyond_the_ttl(site: &Site) {
    // The shell around the service dies of the stop signal at once.
    let mut hactl = site.start("a", "hactl run --lead e --stop 60s -- sh -c 'sh service a 8; true'");
    site.wait_for_start(0);
    let _next = site.candidate("b", "");
    site.wait_until_standing("b");
    hactl.signal(Signal::TERM);
    assert_eq!(site.wait_for_start(1).predecessor, "released a/e");
    assert_eq!(site.lines("journal")[1..3], ["stopping a", "stopped a"]);
    assert_eq!(hactl.status(site).signal(), Some(Signal::TERM.as_raw()));
}

fn a_second_sigterm_or_the_end_of_the_time_kills(site: &Site) {
    let mut hactl = site.start("a", "hactl run --lock l --stop 1h -- sh service a 3600");
    site.wait_for_start(0);
    hactl.signal(Signal::TERM);
    site.wait_for_text("journal", "stopping a");
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 137);

    let mut hactl = site.start("b", "hactl run --lock l --stop 1s -- sh service b 3600");
    site.wait_for_start(1);
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 137);
}

fn the_command_is_told_what_it_holds_and_no_secret(site: &Site) {
    let told = site.ok("HA_SLOT=7 hactl --namespace n run --lead e -- env");
    for line in ["HA_KIND=election", "HA_NAME=e", "HA_PREDECESSOR=none", "HA_NAMESPACE=n", "HA_FENCE=fence1-"]
    {
        assert!(told.contains(line), "{line} is not in {told}");
    }
    assert!(!told.contains("HA_NODE") && !told.contains("HA_SLOT"), "{told}");
    assert_eq!(site.ok("hactl run --slot s/3 -- sh -c 'echo $((HA_SLOT < 3))'"), "1\n");
    site.ok("hactl --namespace n run --lock l -- sh -c 'hactl store put c k v --fence $HA_FENCE'");
    assert_eq!(site.ok("hactl --namespace n store get c k"), "v");
}

fn an_editor_and_ctrl_c_work_under_a_lock(site: &Site) {
    site.write("editor", "stty raw -echo; echo editing; echo \"got $(head -c 1)\"; stty sane\n");
    let counter = "trap 'echo INT >>got; sleep 1; trap - INT; kill -INT $$' INT\necho counting\nread line\n";
    site.write("counter", counter);
    // Ctrl-Z stops only the child of this shell.
    site.write("trapper", "trap : TSTP\nsh -c 'echo trapping; read line; echo \"child $line\"'\ntrue\n");
    site.write(
        "script",
        "hactl run --lock l -- sh editor\necho asking; read answer; echo \"back $answer\"\n\
         hactl run --lock l -- sh -c 'echo piped; read line </dev/tty; echo \"late $line\"' | cat\n\
         hactl run --lock l -- sh trapper\n\
         hactl run --lock l -- sh counter\necho went on >>got\n",
    );
    let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
    unlockpt(&master).unwrap();
    let name = ptsname(&master, Vec::new()).unwrap().into_string().unwrap();
    let mut shell = site.start("shell", &format!("setsid sh -c 'exec sh script <{name} >{name} 2>&1'"));
    let (mut keyboard, screen) = (File::from(master), Arc::new(Mutex::new(String::new())));
    // Hold one end open, so that the reader sees no hang-up before the shell has started.
    let flags = rustix::fs::OFlags::RDWR | rustix::fs::OFlags::NOCTTY | rustix::fs::OFlags::CLOEXEC;
    let _line = rustix::fs::open(&name, flags, rustix::fs::Mode::empty()).unwrap();
    let (mut output, shown) = (keyboard.try_clone().unwrap(), Arc::clone(&screen));
    std::thread::spawn(move || {
        let mut buffer = [0; 256];
        while let Ok(length @ 1..) = output.read(&mut buffer) {
            shown.lock().unwrap().push_str(&String::from_utf8_lossy(&buffer[..length]));
        }
    });
    let steps = [
        ("editing", "x"),
        ("got x", ""),
        ("asking", "y\n"),
        ("back y", ""),
        ("piped", "z\n"),
        ("late z", ""),
        ("trapping", "\x1a"),
        ("it keeps running", "w\n"),
        ("child w", ""),
        ("counting", "\x1a"),
        ("it keeps running", "\x03"),
    ];
    for (prompt, keys) in steps {
        site.wait(prompt, || {
            let mut unread = screen.lock().unwrap();
            unread.find(prompt).map(|start| unread.drain(..start + prompt.len())).is_some()
        });
        keyboard.write_all(keys.as_bytes()).unwrap();
    }
    assert_eq!(shell.code(site), 130, "the script stops too");
    assert_eq!(site.lines("got"), ["INT"]);
}

fn every_kind_of_grant_keeps_others_out(site: &Site) {
    let kinds = [
        ("--lock a --lock b", "--lock b", "--lock c"),
        ("--read r", "--write r", "--read r"),
        ("--permit p=2/3", "--permit p=2/3", "--permit p=3"),
        ("--slot s/1", "--slot s/1", "--slot t/1"),
        ("--lead e", "--lead e", "--lead f"),
    ];
    for (at, (held, excluded, admitted)) in kinds.into_iter().enumerate() {
        let node = format!("holder-{at}");
        let mut holder = site.start(&node, &format!("hactl --json run {held}"));
        site.wait_for_text(&format!("{node}.log"), r#""event":"granted""#);
        site.fails(&format!("hactl --node {node} run {excluded} --try -- touch ran"), 121, "was not granted");
        site.fails(&format!("hactl run {excluded} --wait 200ms --busy-code 9 -- touch ran"), 9, "");
        site.ok(&format!("hactl run {admitted} --try -- true"));
        holder.signal(Signal::TERM);
        assert_eq!(holder.code(site), 0);
        site.ok(&format!("hactl run {excluded} --wait 0s -- true"));
    }
    assert!(!site.path("ran").exists());
}

fn a_failing_command_restarts_under_the_same_grant(site: &Site) {
    let _hactl = site.candidate("a", "--restart");
    let first = site.wait_for_start(0);
    send(first.pid, Signal::KILL);
    site.wait("the restart", || site.starts().len() == 2);
    assert_eq!(site.starts()[1].token, first.token);
    assert!(!is_running(first.grandchild));
}

fn a_node_serves_only_while_it_is_healthy(site: &Site) {
    let flags = "--check-every 100ms --join api --address 10.0.0.1:80 --label v=2";
    let _a =
        site.candidate("a", &format!("{flags} --check 'test -e fit' --probe 'test -e up' --probe-start 1h"));
    let member = || site.json("status groups")["groups"][0]["members"][0].clone();
    site.wait_for_text("a.log", "does not serve");
    assert!(site.starts().is_empty());
    site.write("fit", "");
    site.wait_for_start(0);
    assert_eq!((&member()["ready"], &member()["labels"]["v"]), (&false.into(), &"2".into()));
    site.write("up", "");
    site.wait("readiness", || member()["ready"] == true);

    let mut b = site.candidate("b", "");
    site.wait_until_standing("b");
    fs::remove_file(site.path("up")).unwrap();
    assert_eq!(site.wait_for_start(1).node, "b");
    site.wait("the end of readiness", || member()["ready"] == false);

    b.signal(Signal::TERM);
    let again = site.wait_for_start(2);
    fs::remove_file(site.path("fit")).unwrap();
    site.assert_soon("the end of the command", || !is_running(again.pid));
}

fn hooks_run_in_order_and_before_the_next_holder(site: &Site) {
    site.write("hook", "sleep 0.5; echo \"$HA_EVENT $1\" >>journal\n");
    let hooks = |node| format!("--on 'granted=sh hook {node}' --on 'RELEASED=sh hook {node}'");
    let mut a = site.candidate("a", &hooks("a"));
    site.wait_for_start(0);
    let _b = site.candidate("b", &hooks("b"));
    site.wait_until_standing("b");
    a.signal(Signal::TERM);
    site.wait_for_start(1);
    let heads: Vec<String> = site.lines("journal").iter().map(|it| it.split(' ').take(2).collect()).collect();
    assert_eq!(heads, ["granteda", "starta", "stoppinga", "stoppeda", "releaseda", "grantedb", "startb"]);
    site.fails("hactl run --lock l --on granted=false -- touch ran", 120, "hook");
    site.write("slow", "trap 'exit 0' TERM; sleep 3600 & wait\n");
    site.fails("hactl run --lock l --on 'granted=sh slow' --hook-timeout 1s -- touch ran", 120, "hook");
    assert!(!site.path("ran").exists());
}

fn systemd_hears_of_a_standby_and_the_command_does_not(site: &Site) {
    let systemd = UnixDatagram::bind(site.path("notify")).unwrap();
    systemd.set_nonblocking(true).unwrap();
    let _leader = site.candidate("a", "");
    site.wait_for_start(0);
    let _standby = site.start("b", "NOTIFY_SOCKET=notify WATCHDOG_USEC=300000 hactl run --lead e -- true");
    let (mut heard, mut buffer) = (String::new(), [0; 512]);
    site.wait("readiness, status and watchdog", || {
        while let Ok(length) = systemd.recv(&mut buffer) {
            heard.push_str(&String::from_utf8_lossy(&buffer[..length]));
        }
        ["READY=1", "STATUS=waiting for \"e\"", "WATCHDOG=1"].iter().all(|it| heard.contains(it))
    });
    assert!(!site.ok("NOTIFY_SOCKET=notify hactl run --lock l -- env").contains("NOTIFY_SOCKET"));
}

/// As under `User=` and `Delegate=yes`. The capability to switch user simulates `sudo`.
fn a_descendant_that_became_root_dies_with_its_cgroup(site: &Site) {
    let mount = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"]
        .into_iter()
        .find(|it| fs::exists(format!("{it}/cgroup.controllers")).unwrap());
    let own = fs::read_to_string("/proc/self/cgroup").unwrap();
    let own = own.lines().find_map(|line| line.strip_prefix("0::")).unwrap();
    let group = format!("{}{own}/hactl-scenario-{}", mount.unwrap(), std::process::id());
    fs::create_dir(&group).unwrap();
    fs::copy(crate::site::HACTL, site.path("hactl")).unwrap();
    assert!(
        Command::new("chown").args(["-R", "65534", &group]).arg(site.path("")).status().unwrap().success()
    );
    let user = "setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps +setuid --ambient-caps +setuid";
    site.write("child", "setpriv --reuid 0 sh -c 'echo $$ >root; exec sleep 300' &\nsleep 300\n");
    site.write(
        "unit",
        &format!("echo 0 >{group}/cgroup.procs; exec {user} ./hactl run --lock l --stop 1s -- sh child\n"),
    );
    let mut hactl = site.start("a", "sh unit");
    site.wait_for_text("root", "\n");
    let root = site.read("root").trim().parse().unwrap();
    hactl.signal(Signal::TERM);
    hactl.code(site);
    assert!(!is_running(root), "unsafe: it survived");
    site.wait("an empty group", || fs::remove_dir(&group).is_ok());
}

fn a_crash_loop_that_passes_no_probe_gives_way(site: &Site) {
    let flags = "--restart --probe false --probe-start 5s";
    let _a = site.start("a", &format!("hactl run --lead e {flags} -- sh -c 'echo >>crashes; exit 1'"));
    site.wait_for_text("crashes", "\n");
    let _b = site.candidate("b", "");
    assert_eq!(site.wait_for_start(0).predecessor, "released a/e");
}

fn a_hactl_that_hangs_does_not_lead_for_good(site: &Site) {
    site.write("a.toml", "[[run]]\nlead = 'e'\ncommand = 'sh service a'\n");
    let mut hung = site.start("a", "hactl serve -c a.toml");
    site.wait_for_start(0);
    // Opening a FIFO that has no writer blocks forever, like I/O on a dead network disk.
    site.ok("sh -c 'rm a.toml; mkfifo a.toml'");
    hung.signal(Signal::HUP);
    let _b = site.candidate("b", "");
    assert_eq!(site.wait_for_start(1).node, "b");
    assert_eq!(hung.code(site), 125);
}

fn a_logger_gets_its_last_line_out(site: &Site) {
    // The logger spawns nothing after the command exits, so a busy machine hardly delays it.
    let logger = "sleep 0.2 | { read line <pipe; read nothing; echo $line; } >log &";
    site.write("script", &format!("mkfifo pipe\n{logger}\necho failed >pipe\nexit 3\n"));
    site.fails("hactl run --lock l -- sh script", 3, "");
    assert_eq!(site.read("log"), "failed\n");
}

fn what_a_command_leaves_behind_dies_and_does_not_count_as_its_time(site: &Site) {
    site.ok("hactl work-set add w item");
    // If the grace period counted, every attempt would time out. A busy machine fails only some.
    let flags = "--until-drained --max-failures 8 --backoff 10ms --timeout 900ms";
    site.ok(&format!("hactl work-set run w {flags} -- sh -c 'sleep 3600 & echo $! >left'"));
    assert!(!is_running(site.read("left").trim().parse().unwrap()));
    site.ok("hactl work-set wait w");
}

fn a_failing_check_or_probe_says_why(site: &Site) {
    site.write("check", "seq 100000; printf 'disk \\033full\\n\\n' >&2; exit 1\n");
    let _a = site.start("a", "hactl run --lead e --check 'sh check'");
    let _b = site.start("b", "hactl run --lead f --probe 'sh check' --probe-start 2s -- sleep 3600");
    for log in ["a.log", "b.log"] {
        site.wait_for_text(log, r"exit code 1: disk \u{1b}full");
    }
}

fn a_forgotten_double_dash_is_named(site: &Site) {
    site.fails("hactl run --lock l echo hi", 125, "-- echo");
    site.fails("hactl work-set run w echo hi", 2, "-- echo");
    assert!(!site.fails("hactl undrain a echo", 2, "echo").contains("-- echo"));
}

fn a_script_with_windows_line_ends_is_named(site: &Site) {
    site.write("script", "#!/bin/sh\r\ntrue\r\n");
    site.write("t", "text");
    site.ok("chmod +x script");
    site.fails("hactl run --lock l -- ./script", 127, "CRLF");
    site.fails("hactl render --once t:out --reload ./script", 7, "CRLF");
}

fn a_hang_up_ends_a_waiter_but_no_standby(site: &Site) {
    let _holder = site.start("holder", "hactl --ttl 60s run --lock l");
    site.wait_for_text("holder.log", "granted");
    let mut waiters = ["", "nohup"].map(|it| site.start("w", &format!("{it} hactl run --lock l -- true")));
    site.wait("the waiters", || site.ok("hactl status locks").matches(" waits ").count() == 2);
    let _leader = site.candidate("a", "");
    site.wait_for_start(0);
    let mut standby = site.candidate("b", "");
    site.wait_until_standing("b");
    for signal in [Signal::TSTP, Signal::HUP] {
        standby.signal(signal);
        waiters.iter_mut().rev().for_each(|waiter| waiter.signal(signal));
    }
    assert_eq!(waiters[0].code(site), 129);
    site.ok("hactl transfer e --to b");
    assert!(waiters[1].0.is_running());
}

fn a_store_that_gives_no_answer_is_not_busy(site: &Site) {
    let check = "--check-timeout 1m --check 'sh -c \"echo >connected; until [ -e go ]; do sleep 0.1; done\"'";
    let mut hactl = site
        .start("a", &format!("hactl --connect-timeout 8s run --lock l --try --busy-code 0 {check} -- true"));
    site.wait_for_text("connected", "\n");
    let other_program = rusqlite::Connection::open(site.path("store.db")).unwrap();
    other_program.execute_batch("BEGIN EXCLUSIVE").unwrap();
    site.write("go", "");
    assert_eq!(hactl.code(site), 122);
}

fn a_probe_does_not_fail_a_command_that_has_ended(site: &Site) {
    site.write("work", "sleep 3600 &\nuntil [ -e probed ]; do sleep 0.05; done\necho $$ >pid\n");
    // It fails only once the command is gone.
    site.write("probe", "touch probed\n[ ! -s pid ] || kill -0 $(cat pid)\n");
    site.ok("hactl run --lock l --probe 'sh probe' --check-every 100ms -- sh work");
}

fn a_stop_does_not_cut_short_a_run_that_has_ended(site: &Site) {
    site.write("work", "(while kill -0 $$; do sleep 0.05; done; sleep 0.3; kill $1; sleep 3600) &\n");
    site.ok("sh -c 'exec hactl run --job j --once-per 3650d -- sh work $$'");
    assert!(site.ok("hactl status jobs").contains("finished"));
}
