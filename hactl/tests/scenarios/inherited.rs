//! `hactl` in each state that it can inherit from its parent.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, Stdio};

use rustix::fs::OFlags;
use rustix::process::Signal;
use rustix::pty::{OpenptFlags, openpt, ptsname, unlockpt};

use crate::site::{Running, Site, child_named, is_running, send, text};

crate::scenarios! {
    the_end_of_a_command_is_seen_although_sigchld_was_ignored on FILE,
    a_stop_arrives_although_all_signals_were_blocked on FILE,
    every_kind_of_command_starts_with_clean_signals on FILE,
    nohup_protects_the_command_but_not_from_its_stop_signal on FILE,
    process_1_exits_with_the_code_of_the_signal on FILE needs ["root"],
    process_1_reaps_orphans on FILE needs ["root"],
    a_closed_output_ends_hactl_in_silence on FILE,
    a_watch_ends_with_its_reader on FILE,
    a_watch_tells_the_time_to_a_terminal_and_in_json on FILE,
    a_closed_log_changes_no_exit_code on FILE,
    an_output_that_does_not_block_gets_all on FILE,
    a_full_log_keeps_no_command_from_running on FILE,
    a_boot_does_not_wait_for_the_store on FILE,
    a_reload_while_the_store_is_away_is_not_lost on ETCD,
    a_single_run_gives_cron_nothing_to_mail on ALL,
    a_full_log_keeps_no_item_and_its_late_reader_gets_all on FILE,
    a_full_log_does_not_hold_up_a_failure on FILE,
}

const AS_PROCESS_1: &str = "unshare --pid --fork --kill-child --mount-proc";

/// Not all signals: the C library keeps 32 and 33 for itself.
const SOME_SIGNALS: &str = "INT,QUIT,TERM,USR1,PIPE,ALRM,CHLD,TSTP,TTIN,TTOU,XFSZ,40";

fn command(site: &Site, line: &str) -> Command {
    let mut command = Command::new("/usr/bin/env");
    command.args(site.words("operator", line)).stdin(Stdio::null());
    command
}

/// A pipe whose read end is closed.
fn closed_pipe() -> std::io::PipeWriter {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    // A process that another scenario is spawning may briefly hold a copy of the read end.
    while (&writer).write(b"\n").is_ok() {
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    writer
}

fn the_end_of_a_command_is_seen_although_sigchld_was_ignored(site: &Site) {
    let mut hactl = site.start("a", "env --ignore-signal=CHLD hactl run --lock l -- sh -c 'exit 7'");
    assert_eq!(hactl.code(site), 7);
}

fn a_stop_arrives_although_all_signals_were_blocked(site: &Site) {
    let mut holder = site.start("a", "env --block-signal hactl run --lock l");
    let mut watch = site.start("b", "env --block-signal hactl watch lock l");
    site.wait_for_text("b.log", "holds: a/l");
    holder.signal(Signal::TERM);
    watch.signal(Signal::TERM);
    assert_eq!([holder.code(site), watch.code(site)], [0, 143]);
}

fn every_kind_of_command_starts_with_clean_signals(site: &Site) {
    // Run without a shell, because a shell changes the signal state.
    let note = |name: &str| format!("sed -n '/^Sig[BI]/w {name}' /proc/self/status");
    let hactl = format!("env --ignore-signal={SOME_SIGNALS} --block-signal hactl");
    site.write("t", "text");
    site.ok(&note("plain"));
    let (check, hook) = (note("check"), note("hook"));
    let _run = site.start(
        "a",
        &format!("{hactl} run --lock l --check \"{check}\" --on \"granted={hook}\" -- {}", note("command")),
    );
    let _render = site.start("b", &format!("{hactl} render --once t:out --reload \"{}\"", note("reload")));
    let _watch = site.start("c", &format!("{hactl} watch lock other --exec -- {}", note("exec")));
    let signals = |name: &str| -> Vec<u64> {
        let mask = |line: &String| u64::from_str_radix(line.split_once('\t').unwrap().1, 16).unwrap();
        site.lines(name).iter().map(|line| mask(line) & !(0b11 << 31)).collect()
    };
    for name in ["reload", "exec", "command", "hook", "check"] {
        let mut found = Vec::new();
        site.wait(name, || {
            found = signals(name);
            found.len() == 2
        });
        assert_eq!(found, signals("plain"), "blocked and ignored in the {name}");
    }
}

fn nohup_protects_the_command_but_not_from_its_stop_signal(site: &Site) {
    site.ok("nohup hactl run --lock l -- sh -c 'kill -HUP $$'");
    let line = "nohup hactl run --lock l --stop-signal HUP -- sh -c 'echo >began; exec sleep 3600'";
    let mut hactl = site.start("a", line);
    site.wait_for_text("began", "\n");
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 129);
}

fn process_1_exits_with_the_code_of_the_signal(site: &Site) {
    let stop = |mut outer: Running| {
        send(child_named(outer.0.id(), "hactl"), Signal::TERM);
        assert_eq!(outer.status(site).code(), Some(143));
    };
    let run =
        site.start("a", &format!("{AS_PROCESS_1} hactl run --lead e -- sh -c 'echo >began; sleep 3600'"));
    let watch = site.start("b", &format!("{AS_PROCESS_1} hactl watch leader e"));
    site.wait_for_text("began", "\n");
    site.wait_for_text("b.log", "with token");
    stop(run);
    stop(watch);
}

fn process_1_reaps_orphans(site: &Site) {
    site.write("t", "text");
    site.write("parent", "sleep 0.1 &\necho >$1\n");
    let lines = [("a", "render t:out --reload 'sh parent a'"), ("b", "watch lock l --exec -- sh parent b")];
    let all = lines.map(|(name, line)| (name, site.start(name, &format!("{AS_PROCESS_1} hactl {line}"))));
    for (name, outer) in &all {
        site.wait_for_text(name, "\n");
        let hactl = child_named(outer.0.id(), "hactl");
        let children = format!("/proc/{hactl}/task/{hactl}/children");
        site.wait("no child", || fs::read_to_string(&children).unwrap().is_empty());
    }
}

fn a_closed_output_ends_hactl_in_silence(site: &Site) {
    for line in ["hactl completions bash", "hactl status"] {
        let output = command(site, line).stdout(closed_pipe()).output().unwrap();
        assert_eq!(text(&output.stderr), "", "{line}");
        assert_eq!(output.status.signal(), Some(Signal::PIPE.as_raw()), "{line}");
    }
}

fn a_watch_ends_with_its_reader(site: &Site) {
    let mut pipeline = site.start("a", "sh -c 'hactl watch leader e | head -1'");
    assert_eq!(pipeline.code(site), 0);
    assert_eq!(site.lines("a.log").last().unwrap(), "none");
    let exec = command(site, "hactl watch leader e --exec -- cat").stdout(closed_pipe()).output().unwrap();
    assert_eq!((exec.status.signal(), text(&exec.stderr)), (Some(Signal::PIPE.as_raw()), String::new()));
}

fn a_watch_tells_the_time_to_a_terminal_and_in_json(site: &Site) {
    let _json = site.start("a", "hactl --json watch leader e");
    site.wait_for_text("a.log", r#""known":true"#);
    assert!(site.read("a.log").contains(r#""time":"2"#), "{}", site.read("a.log"));

    let master = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
    unlockpt(&master).unwrap();
    let name = ptsname(&master, Vec::new()).unwrap().into_string().unwrap();
    let _text = site.start("b", &format!("sh -c 'exec hactl watch leader e >{name}'"));
    rustix::fs::fcntl_setfl(&master, OFlags::NONBLOCK).unwrap();
    let (mut terminal, mut screen) = (File::from(master), Vec::new());
    site.wait("a line", || terminal.read_to_end(&mut screen).is_err() && screen.ends_with(b"\n"));
    assert!(screen.starts_with(b"2") && screen.ends_with(b"Z none\r\n"), "{}", text(&screen));
}

fn a_closed_log_changes_no_exit_code(site: &Site) {
    site.write("script", "#!/no/such/shell\n");
    site.ok("chmod +x script");
    for (line, code) in [("hactl store get c k", 1), ("hactl run --lead e -- ./script", 127)] {
        assert_eq!(command(site, line).stderr(closed_pipe()).status().unwrap().code(), Some(code), "{line}");
    }
}

fn an_output_that_does_not_block_gets_all(site: &Site) {
    let (mut reader, mut writer) = std::io::pipe().unwrap();
    rustix::fs::fcntl_setfl(&writer, OFlags::NONBLOCK).unwrap();
    while writer.write(&[b' '; 4_096]).is_ok() {}
    let mut hactl = command(site, "hactl completions bash").stdout(writer).spawn().unwrap();
    let waits = || fs::read_to_string(format!("/proc/{}/stat", hactl.id())).unwrap().contains("(hactl) S");
    site.wait("the first write", || waits() || !is_running(hactl.id()));
    let mut script = String::new();
    reader.read_to_string(&mut script).unwrap();
    assert!(hactl.wait().unwrap().success());
    assert!(script.trim_start() == site.ok("hactl completions bash"));
}

/// Creates the pipe `log`, fills it, and returns its read end.
fn full_log(site: &Site) -> File {
    site.ok("mkfifo log");
    let flags = OFlags::RDWR | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let mut log = File::from(rustix::fs::open(site.path("log"), flags, rustix::fs::Mode::empty()).unwrap());
    while log.write(b" ").is_ok() {}
    log
}

fn a_full_log_keeps_no_command_from_running(site: &Site) {
    let mut log = full_log(site);
    let line = "sh -c 'exec hactl run --lead e --on \"granted=touch $0\" >log 2>&1'";
    let mut hactl = site.start("a", &format!("{line} began"));
    site.wait("the hook", || site.path("began").exists() || !hactl.0.is_running());
    assert!(hactl.0.is_running());
    let mut lines = Vec::new();
    site.wait("the lines", || log.read_to_end(&mut lines).is_err() && text(&lines).contains("granted"));
}

fn a_boot_does_not_wait_for_the_store(site: &Site) {
    for unit in [
        include_str!("../../systemd/hactl.service"),
        include_str!("../../systemd/hactl@.service"),
        include_str!("../../../examples/deploy/ha-daemon@.service"),
    ] {
        assert!(!unit.contains("TimeoutStartSec=infinity"), "{unit}");
        assert!(unit.contains("hactl serve") || unit.contains("\nType=exec\n"), "{unit}");
    }
    let silent_store = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("etcd://{}", silent_store.local_addr().unwrap());
    site.write("hactl.toml", "[[run]]\nlead = 'e'\n");
    let _serve = serve_until_ready(site, &url);
}

fn serve_until_ready(site: &Site, url: &str) -> Running {
    let systemd = UnixDatagram::bind(site.path("notify")).unwrap();
    systemd.set_nonblocking(true).unwrap();
    let serve = site.start("a", &format!("NOTIFY_SOCKET=notify hactl --url {url} serve"));
    let mut buffer = [0; 512];
    site.wait("readiness", || systemd.recv(&mut buffer).is_ok_and(|length| buffer[..length] == *b"READY=1"));
    serve
}

fn a_reload_while_the_store_is_away_is_not_lost(site: &Site) {
    let (proxy, url) = site.proxy();
    proxy.cut();
    site.write("hactl.toml", "[[run]]\nlead = 'old'\n");
    let mut serve = serve_until_ready(site, &url);
    site.write("hactl.toml", "[[run]]\nlead = 'new'\n");
    serve.signal(Signal::HUP);
    proxy.heal();
    site.wait_for_text("a.log", "granted \"new\"");
}

fn a_single_run_gives_cron_nothing_to_mail(site: &Site) {
    let output = site.run("hactl --ttl 30s run --job j --once-per 1d -- true");
    assert_eq!((output.status.code(), text(&output.stderr)), (Some(0), String::new()));
}

fn a_full_log_keeps_no_item_and_its_late_reader_gets_all(site: &Site) {
    let mut log = full_log(site);
    site.ok("hactl work-set add w item");
    site.write("work", "head -c 30000 /dev/zero >&2");
    let mut worker = site.start("a", "sh -c 'exec hactl work-set run w -- sh work 2>log'");
    site.wait("the item", || site.json("work-set stats w")["done"] == 1);
    worker.signal(Signal::TERM);
    let mut read = Vec::new();
    site.wait("the output", || {
        log.read_to_end(&mut read).is_err() && text(&read).matches('\0').count() == 30_000
    });
    assert_eq!(worker.code(site), 0);
}

fn a_full_log_does_not_hold_up_a_failure(site: &Site) {
    let _log = full_log(site);
    let line = "sh -c 'exec hactl run --lock l --probe false --probe-start 100ms -- sleep 3600 2>log'";
    assert_eq!(site.start("a", line).code(site), 120);
}
