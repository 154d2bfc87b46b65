//! The user, group, environment and working directory of a task.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use rustix::process::Signal;

use crate::site::{Site, is_running, send, text};

crate::scenarios! {
    each_command_of_a_task_has_its_user_group_variables_and_folder on FILE needs ["root"],
    another_user_can_open_its_streams_by_name on FILE needs ["root"],
    a_check_has_the_rights_of_the_user on FILE needs ["root"],
    a_file_beyond_a_limit_is_refused_by_its_check on FILE,
    the_variables_of_another_user_reach_no_process_of_root on FILE needs ["root"],
    a_command_of_another_user_dies_with_its_keeper on FILE needs ["root"],
    a_user_that_could_not_be_killed_is_refused on FILE needs ["root", "setpriv"],
    the_fields_read_the_same_in_a_file_as_people_save_it on FILE,
    bad_input_names_its_remedy_and_starts_nothing on FILE,
}

/// Creates the world-writable directory `open`.
fn open_folder(site: &Site) -> String {
    fs::create_dir(site.path("open")).unwrap();
    for (name, mode) in [("", 0o755), ("open", 0o777)] {
        fs::set_permissions(site.path(name), Permissions::from_mode(mode)).unwrap();
    }
    site.path("open").canonicalize().unwrap().display().to_string()
}

fn each_command_of_a_task_has_its_user_group_variables_and_folder(site: &Site) {
    let folder = open_folder(site);
    site.write(
        "open/note",
        "#!/bin/sh\necho \"$(id -un) $(id -g) $USER $A $(pwd -P)\" >$1.part; mv $1.part $1\n",
    );
    site.write("t", "text");
    site.ok("chmod 755 open/note");
    let setup = "--user nobody --group 4711 --env 'A=b c' --folder open";
    let others = "--check './note check' --probe './note probe' --on 'granted=./note hook'";
    let command = "sh -c './note command; until [ -e probe ]; do sleep 0.05; done'";
    site.ok(&format!("hactl run --lock l {setup} {others} -- {command}"));
    site.ok(&format!("hactl render --once t:out {setup} --verify './note verify' --reload './note reload'"));
    site.ok("hactl work-set add w item");
    site.ok(&format!("hactl work-set run w --until-drained {setup} -- ./note item"));
    for name in ["command", "check", "probe", "hook", "verify", "reload", "item"] {
        assert_eq!(
            site.read(&format!("open/{name}")),
            format!("nobody 4711 nobody b c {folder}\n"),
            "{name}"
        );
    }
    let status = site.ok("hactl run --lock l --user 4711 --group 4712 -- cat /proc/self/status");
    for line in ["Uid:\t4711\t4711\t4711\t4711", "Groups:\t \n", "CapPrm:\t0000000000000000"] {
        assert!(status.contains(line), "{line} is not in {status}");
    }
    assert_eq!(site.ok("hactl run --lock l --user nobody --group 4711 -- id -G"), "4711\n");
    let mut holder = site.start("a", "hactl run --lock noted --user nobody --folder / -- sleep 3600");
    site.wait("the user in the note", || site.ok("hactl status locks").contains("(nobody@"));
    holder.signal(Signal::TERM);
    site.ok("mkdir -m 700 closed");
    site.fails("hactl run --lock l --user nobody --folder closed -- true", 126, "see --folder and --user");
}

fn another_user_can_open_its_streams_by_name(site: &Site) {
    let setup = "--user nobody --folder /";
    site.ok("hactl work-set add w item 7");
    let command = "sh -ec 'echo x >/dev/stderr; cat /dev/stdin >/dev/stdout'";
    site.ok(&format!("hactl work-set run w --until-drained {setup} -- {command}"));
    assert_eq!(site.json("work-set show w item")["result"], 7);
    let say = "sh -ec 'echo x >/dev/stderr; echo y >/dev/stdout'";
    let job = format!("hactl run --job j --once-per 24h {setup} --check \"{say}\" -- {say}");
    assert_eq!(site.ok(&job), "y\n");
}

fn a_check_has_the_rights_of_the_user(site: &Site) {
    open_folder(site);
    site.write("open/program", "#!/bin/sh\n");
    site.write("hactl.toml", "[[run]]\nlead = 'e'\nuser = 'nobody'\ncommand = 'open/program'\n");
    for (file, folder) in [("700", "755"), ("711", "755"), ("755", "700")] {
        site.ok(&format!("sh -c 'chmod {file} open/program; chmod {folder} open'"));
        site.fails("hactl serve --check", 2, "user nobody may not execute it");
    }
    site.ok("chmod 755 open");
    site.ok("hactl serve --check");
}

fn a_file_beyond_a_limit_is_refused_by_its_check(site: &Site) {
    let (task, long) = ("[[run]]\nlead = 'e'\ncommand = 'true'\n", "x".repeat(200_000));
    let variables: String = (0..6_000).map(|number| format!("V{number} = 1\n")).collect();
    let files = [
        (format!("{task}env = {{ A = '{long}' }}"), "put it into a file"),
        (format!("{task}user = '{}'", &long[..300]), "at most 256 bytes"),
        (format!("{task}[run.env]\n{variables}"), "over 5000 values"),
        (task.repeat(2_001), "the limit is 2000"),
    ];
    for (text, remedy) in files {
        site.write("hactl.toml", &text);
        assert!(site.fails("hactl serve --check", 2, remedy).len() < 1_000);
    }
}

/// In each program that gets `LD_PRELOAD`, the loader complains about the missing library.
fn the_variables_of_another_user_reach_no_process_of_root(site: &Site) {
    let setup = "--user nobody --folder / --env LD_PRELOAD=/no/such.so";
    site.write("t", "text");
    for line in [format!("run --lock l {setup} -- env"), format!("render --once t:out {setup} --reload env")]
    {
        let output = site.run(&format!("hactl {line}"));
        let said = text(&[output.stdout, output.stderr].concat());
        assert_eq!(said.matches("cannot be preloaded").count(), 1, "{said}");
        assert_eq!(said.matches("LD_PRELOAD=").count(), 1, "{said}");
    }
}

/// Switching user clears the parent-death signal.
fn a_command_of_another_user_dies_with_its_keeper(site: &Site) {
    open_folder(site);
    let line = "hactl run --lead e --user nobody --folder open -- sh -c 'echo $$ >pid; exec sleep 300'";
    let mut hactl = site.start("a", line);
    site.wait_for_text("open/pid", "\n");
    let (guard, keeper) = (hactl.guard(), hactl.keeper());
    hactl.0.stop();
    [guard, keeper].into_iter().for_each(|pid| send(pid, Signal::KILL));
    site.assert_soon("the end of the command", || !is_running(site.read("open/pid").trim().parse().unwrap()));
}

fn a_user_that_could_not_be_killed_is_refused(site: &Site) {
    site.fails("setpriv --bounding-set -kill hactl run --lock l --user nobody -- true", 125, "CAP_KILL");
}

fn the_fields_read_the_same_in_a_file_as_people_save_it(site: &Site) {
    let (folder, user) = (open_folder(site), site.ok("id -u"));
    let fields = [
        "[serve]\nlisten = ' 0 '\n[[run]]\npartitions = ' p / 1 '\nweight = 2\nstop_signal_to = ' Command'",
        &format!("user = ' {} '\ngroup = {}folder = ' open '", user.trim(), site.ok("id -g")),
        "give_way_after = 5\nhold_back = ' 1m 30s'\nenv = { ' A ' = 'b c', B = 3.10, C = '''\nd\ne''' }",
        "command = ['sh', '-c', '''\necho \"$HA_NAME $A $B $C $(pwd -P).\" >told\nexec sleep 3600\n''']\n",
    ];
    site.write("hactl.toml", &format!("\u{feff}{}", fields.join("  \n")).replace('\n', "\r\n"));
    let _serve = site.start("a", "hactl serve");
    site.wait_for_text("open/told", ".\n");
    assert_eq!(site.read("open/told"), format!("p b c 3.10 d\ne {folder}.\n"));
    assert!(site.read("a.log").contains("listening on http://127.0.0.1:"));
}

fn bad_input_names_its_remedy_and_starts_nothing(site: &Site) {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let flags = [
        ("--lead e --user no-such-user", "useradd"),
        ("--lead e --user 4711", "add --group"),
        ("--lead e --group no-such-group", "groupadd"),
        ("--lead e --folder nowhere", "create it"),
        ("--lead e --env s3cret", "NAME=VALUE"),
        ("--lead e --env HA_TOKEN=s3cret", "another name"),
        ("--lead e --stop-signal-to all", "`group` or `command`"),
        ("--lead e --listen :9180", "0.0.0.0:9180"),
        (&format!("--lead e --listen {port}"), "use another port"),
        ("--partitions p/0", "from 1 to 128"),
        ("--partitions p/129", "from 1 to 128"),
        ("--partitions p", "sensors/8"),
        ("--partitions p/2 --lead e", "--lead"),
    ];
    for (flags, remedy) in flags {
        assert!(!site.fails(&format!("hactl run {flags} -- touch ran"), 125, remedy).contains("s3cret"));
    }
    site.fails("hactl run --lead e --env PATH=/nowhere -- touch ran", 127, "set PATH");
    site.fails("HA_EXCLUSIVE_IDENTITY=maybe hactl run --lead e -- touch ran", 125, "true or false");
    let task = "[[run]]\nlead = 'e'\ncommand = 'touch ran'\n";
    let files = [
        (format!("{task}[[run]]\nlead = 'f'\nuser = 'no-such-user'\n"), "[[run]] 2: invalid value"),
        (format!("{task}listen = 9180\n"), "below [serve]"),
        (format!("listen = 9180\n{task}"), "below [serve]"),
        (format!("[serve]\nlisten = 70000\n{task}"), "line 2: `listen`: write a port"),
        (format!("[serve]\nlisten = {port}\n{task}"), "use another port"),
    ];
    for (text, remedy) in files {
        site.write("hactl.toml", &text);
        site.fails("hactl serve", 2, remedy);
    }
    // `--check` must accept a port in use: a reload runs it while the service is still listening.
    site.ok("hactl serve --check");
    assert!(!site.path("store.db").exists() && !site.path("ran").exists());
}
