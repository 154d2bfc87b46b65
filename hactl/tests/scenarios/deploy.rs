//! The shipped configurations, with stubs in place of the platforms' programs.

use std::fs;

use ha_conformance::servers::{Address, Program};
use rustix::process::Signal;

use crate::site::{Running, Site, is_running, text};

crate::scenarios! {
    each_sensor_of_stackstorm_runs_once_and_a_new_one_disturbs_none on FILE needs ["python3"],
    a_sensor_that_keeps_ending_moves_and_is_reported_unless_it_has_changed on FILE needs ["python3"],
    stackstorm_converts_from_hashes_to_names_host_by_host on FILE needs ["python3"],
    the_timers_of_stackstorm_fire_again_after_a_broker_outage on FILE needs ["python3"],
    a_version_of_the_packs_keeps_the_files_of_users on FILE needs ["python3", "rsync"],
    a_failed_version_of_the_packs_leaves_no_rule_and_names_its_reason on FILE needs ["python3", "rsync"],
    published_packs_outlive_their_box_and_a_late_box_waits_for_them on FILE needs ["python3", "rsync"],
    congress_has_one_datasource_node_and_haproxy_accepts_its_engines on FILE needs ["haproxy"],
    an_engine_of_congress_starts_after_the_datasources_and_outlasts_their_move on FILE,
    cloudify_stops_during_a_broker_outage_and_nginx_accepts_its_rest_service on FILE needs ["nginx"],
    the_example_of_the_package_and_that_of_the_pod_are_understood on FILE,
}

const STACKSTORM: &str = include_str!("../../../examples/deploy/stackstorm/st2.toml");
const CHATOPS: &str = include_str!("../../../examples/deploy/stackstorm/st2-chatops.toml");
const PACKS: &str = include_str!("../../../examples/deploy/stackstorm/st2-packs.toml");
const CONGRESS: &str = include_str!("../../../examples/deploy/congress/congress.toml");

/// The task for the sensors in copies of `st2.toml` that have numbered partitions.
const SENSORS_BY_HASH: &str = r#"
[store]
namespace = "st2"

[[run]]
partitions = "sensors/4"
command = ["sh", "-c", '''
from=$((HA_PARTITION * 4294967296 / HA_PARTITIONS))
to=$(((HA_PARTITION + 1) * 4294967296 / HA_PARTITIONS))
export ST2_SENSORCONTAINER__PARTITION_PROVIDER="name:hash,hash_ranges:$from..$to"
exec $SITE/opt/stackstorm/st2/bin/st2sensorcontainer
''']
"#;

/// A stub that logs its PID, its name, and the settings that assign its work.
const STAND_IN: &str = "#!/bin/sh\necho \"$$ ${0##*/} $ST2_SENSORCONTAINER__PARTITION_PROVIDER $*\" >>$SITE/runs\nexec sleep 3600\n";

/// A stub for every check and probe. It fails while a file such as `no-servers` names its command,
/// and otherwise creates one such as `passed-servers`.
const PROBE: &str = "#!/bin/sh\n! test -e $SITE/no-$1 && touch $SITE/passed-$1\n";

fn write_program(site: &Site, path: &str, script: &str) {
    fs::create_dir_all(site.path(path).parent().unwrap()).unwrap();
    site.write(path, script);
    site.ok(&format!("chmod +x {path}"));
}

/// Installs `file` without the lines that need a real machine, and a stub for each program.
fn install(site: &Site, file: &str, programs: &[&str]) {
    programs.iter().for_each(|program| write_program(site, program, STAND_IN));
    write_program(site, "probe", PROBE);
    let adapt = |line| match str::split_once(line, " =").map(|(field, _)| field) {
        Some("user" | "listen" | "vip") => None,
        Some("check_every") => Some("check_every = \"200ms\""),
        _ => Some(line),
    };
    let file = file.lines().filter_map(adapt).collect::<Vec<_>>().join("\n");
    let probes = ["congress-probe ", "cloudify-probe "];
    let file = probes.iter().fold(file, |file, probe| {
        file.replace(probe, &format!("$SITE/probe {}", probe.split_once(' ').unwrap().1))
    });
    site.write("hactl.toml", &file.replace("/opt/", "$SITE/opt/").replace("/usr/local/", "$SITE/"));
}

/// How many stubs with `word` in their command line have started, and how many are still running.
fn count(site: &Site, word: &str) -> (usize, usize) {
    let of_word = |runs: Vec<String>| runs.iter().filter(|run| run.contains(word)).count();
    (of_word(site.lines("runs")), of_word(running(site)))
}

fn is_well(site: &Site) -> bool {
    site.run("hactl --require processes status --check").status.success()
}

/// The running stubs, without their PIDs.
fn running(site: &Site) -> Vec<String> {
    let runs = |line: &String| {
        let (pid, rest) = line.split_once(' ')?;
        is_running(pid.parse().ok()?).then(|| rest.to_owned())
    };
    site.lines("runs").iter().filter_map(runs).collect()
}

/// Leaves to the real `st2-ha` what needs no module of StackStorm. Its supervisor of a sensor keeps
/// searching for a child of the stub, so only a site with the file `supervised` gets it.
const ST2_HA: &str = r#"#!/bin/sh
[ $1 != sensor ] || [ -e $SITE/supervised ] ||
    exec $SITE/opt/stackstorm/st2/bin/st2sensorcontainer --sensor-ref $HA_PARTITION_NAME
case $1 in
    sensor | garbage-collector | restart) exec python3 $SITE/st2-ha.py "$@" ;;
    servers) exec $SITE/probe ${2:-servers} ;;
    timers-engine) exec $SITE/opt/stackstorm/st2/bin/st2timersengine ;;
    *) echo $1 >>$SITE/$1; exec sleep 3600 ;;
esac
"#;

/// Stands for `st2-ha watch`. The answer stays fresh, because its time is in the future.
fn answer_as_watcher(site: &Site, problem: &str) {
    site.write("state/servers", problem);
    site.ok("touch -d tomorrow state/servers");
}

fn install_stackstorm(site: &Site) {
    let place = |text: &str| {
        let text = text.replace("/run/st2-ha", "$SITE/state").replace("/etc/", "$SITE/etc/");
        text.replace("st2-ha servers", "$SITE/st2-ha servers").replace("= \"st2-ha ", "= \"$SITE/st2-ha ")
    };
    let script = place(include_str!("../../../examples/deploy/stackstorm/st2-ha.py"));
    let script = script.replace("LOOK_SECONDS = 5", "LOOK_SECONDS = 0.2");
    site.write("st2-ha.py", &script.replace("/opt/", "$SITE/opt/"));
    write_program(site, "st2-ha", ST2_HA);
    site.ok("mkdir state");
    answer_as_watcher(site, "");
    let programs = ["timersengine", "garbagecollector", "sensorcontainer"];
    let [timers, garbage, sensors] = programs.map(|name| format!("opt/stackstorm/st2/bin/st2{name}"));
    let programs = [&*timers, &garbage, &sensors, "opt/stackstorm/chatops/bin/hubot"];
    install(site, &place(&[STACKSTORM, CHATOPS].concat()), &programs);
}

/// Stands for `st2-ha list-sensors`.
fn list_sensors(site: &Site) {
    site.ok("hactl --require processes partitions set sensors a.One a.Two b.One b.Two --version 1");
}

/// The sensors that run in containers of their own, in order.
fn sensors(site: &Site) -> Vec<String> {
    let name = |run: &String| Some(run.split_once("--sensor-ref ")?.1.to_owned());
    let mut names: Vec<String> = running(site).iter().filter_map(name).collect();
    names.sort();
    names
}

fn each_sensor_of_stackstorm_runs_once_and_a_new_one_disturbs_none(site: &Site) {
    install_stackstorm(site);
    list_sensors(site);
    let is_whole = |names: &[&str]| {
        let singles = ["st2timersengine", "st2garbagecollector", "hubot"];
        sensors(site) == names && singles.iter().all(|name| count(site, name).1 == 1)
    };
    let mut a = site.start("a", "hactl --require processes serve");
    site.wait("the first host", || is_whole(&["a.One", "a.Two", "b.One", "b.Two"]));
    let _b = site.start("b", "hactl --require processes serve");
    site.wait("two sensors move", || count(site, "--sensor-ref") == (6, 4));

    let all = ["a.One", "a.Two", "b.One", "b.Two", "c.One"];
    site.ok("hactl --require processes partitions add sensors c.One");
    site.wait("the new sensor", || is_whole(&all));
    assert_eq!(count(site, "--sensor-ref"), (7, 5), "only the new sensor has started");
    a.signal(Signal::TERM);
    assert_eq!(a.code(site), 0);
    site.wait("the take-over", || is_whole(&all));
}

fn a_sensor_that_keeps_ending_moves_and_is_reported_unless_it_has_changed(site: &Site) {
    install_stackstorm(site);
    site.write("supervised", "");
    site.ok("hactl --require processes partitions add sensors a.Brief");
    let _a = site.start("a", "hactl --require processes serve");
    for starts in 1..=3 {
        site.wait("a start", || count(site, "a.Brief") == (starts, 1));
        site.ok("./st2-ha restart a");
    }
    site.wait("a start", || count(site, "a.Brief") == (4, 1));
    assert!(!site.read("a.log").contains("has failed"), "a restart for a change has counted as a failure");

    let _b = site.start("b", "hactl --require processes serve");
    let failing = "#!/bin/sh\n[ $(wc -l <$SITE/failures) = 3 ] && exec sleep 3600\necho >>$SITE/failures\n";
    site.write("failures", "");
    site.ok("rm opt/stackstorm/st2/bin/st2sensorcontainer");
    write_program(site, "opt/stackstorm/st2/bin/st2sensorcontainer", failing);
    site.ok("./st2-ha restart a.Brief");
    site.wait_for_text("b.log", "granted partition a.Brief");
    let status = || text(&site.run("hactl --require processes status --check").stdout);
    site.wait("the report", || status().contains("a.Brief"));
}

fn stackstorm_converts_from_hashes_to_names_host_by_host(site: &Site) {
    install_stackstorm(site);
    site.write("hashes.toml", SENSORS_BY_HASH);
    let container = "opt/stackstorm/st2/bin/st2sensorcontainer";
    let witness = "case $* in *--sensor-ref*) for id in $(grep hash_ranges $SITE/runs | cut -d' ' -f1); do
        ! kill -0 $id 2>/dev/null || echo $id >>$SITE/twice
    done; esac\necho";
    write_program(site, container, &STAND_IN.replacen("echo", witness, 1));
    let [a, b] = ["a", "b"].map(|name| site.start(name, "hactl serve --config hashes.toml"));
    for log in ["a.log", "b.log"] {
        site.wait_for_text(log, "granted partition");
    }
    let convert = |name, mut host: Running| {
        host.signal(Signal::TERM);
        assert_eq!(host.code(site), 0);
        site.start(name, "hactl --require processes serve")
    };

    let _a = convert("a", a);
    list_sensors(site);
    site.wait_for_text("a.log", "no name runs until the last member with a count");
    site.wait("all hashes on the other host", || count(site, "hash_ranges").1 == 4);
    assert_eq!(count(site, "--sensor-ref"), (0, 0));
    let _b = convert("b", b);
    site.wait("all names", || sensors(site) == ["a.One", "a.Two", "b.One", "b.Two"]);
    assert_eq!(site.read("twice"), "", "these containers of hashes ran beside one of a name");
}

/// The real timers engine survives a broker outage, but never fires again.
fn the_timers_of_stackstorm_fire_again_after_a_broker_outage(site: &Site) {
    install_stackstorm(site);
    list_sensors(site);
    site.ok("touch no-packs no-servers");
    let _a = site.start("a", "hactl --require processes serve");
    site.wait("the timers, on the watcher's word", || count(site, "timersengine") == (1, 1));
    site.wait_for_text("a.log", "of \"sensors\" fails");
    assert_eq!(count(site, "sensorcontainer"), (0, 0), "a host without the packs takes no sensors");
    site.ok("rm no-packs");
    site.wait("all is well", || is_well(site));
    site.wait_for_text("recover", "recover");

    answer_as_watcher(site, "the broker is away");
    site.wait("the stop", || count(site, "timersengine") == (1, 0) && !is_well(site));
    assert_eq!(site.lines("recover"), ["recover"], "the other services are watched throughout");
    site.ok("rm no-servers state/servers");
    site.wait("one new engine, also without a watcher", || count(site, "timersengine") == (2, 1));
    assert!(!is_well(site), "the status has to show that the watcher is missing");
    answer_as_watcher(site, "");
    site.wait("all is well", || is_well(site));
}

/// Stands for `st2-ha`. A registration starts a sensor only if the virtualenv exists, and adds rules
/// until it meets a broken file. It waits while the host has a file `slow`.
const RECORDS: &str = r#"#!/bin/sh
cd "${0%/*}"; mkdir -p ../rules
[ $1 = records ] || echo "$@" >>commands
[ "$1 $2" = "records register" ] || exit 0
while [ -e slow ]; do sleep 0.1; done
for pack in $(ls $3); do
    [ -d virtualenvs/$pack ] || echo $pack >>../sensors-not-started
    touch ../rules/$pack
    [ -e packs/$pack/broken ] && { printf 'ValueError: a broken alias\ndone\n'; exit 1; }
done
for rule in $(ls ../rules); do [ -e $3/$rule ] || rm -f ../rules/$rule; done
"#;

/// Stands for `st2-register-content`.
const BUILD: &str = r#"#!/bin/sh
cd "${0%/*}"; echo $3 ${5##*/} >>builds
install -D /dev/null virtualenvs/${5##*/}/bin/python
"#;

/// Starts the recipe's rollout on a host whose paths are all under the directory `name`.
fn start_packs(site: &Site, name: &str) -> Running {
    let place = |text: &str| {
        let text = text.replace("{host}:/var/lib/st2-packs", "$SITE/{host}/archives");
        let folders = [
            ("/var/lib/st2-packs", "archives"),
            ("/opt/stackstorm/", ""),
            ("/usr/local/bin/", ""),
            ("/etc/hactl/", ""),
        ];
        folders.iter().fold(text, |text, (real, own)| text.replace(real, &format!("$SITE/{name}/{own}")))
    };
    let script = place(include_str!("../../../examples/deploy/stackstorm/st2-packs.py"))
        .replace("socket.gethostname()", &format!("{name:?}"))
        .replace(r#"["rsync""#, &format!(r#"["{}""#, Program::find("rsync").unwrap()))
        .replace(r#"["st2"#, &format!(r#"["$SITE/{name}/st2"#));
    site.ok(&format!("mkdir -p {name}/archives {name}/packs"));
    for (program, script) in [("st2-packs", &*script), ("st2-ha", RECORDS), ("st2-register-content", BUILD)] {
        write_program(site, &format!("{name}/{program}"), script);
    }
    site.write(&format!("{name}/st2.toml"), &place(PACKS));
    let running = site.start(name, &format!("hactl serve --config {name}/st2.toml"));
    let follows =
        || text(&site.run("hactl --json rollout status packs").stdout).contains(&format!("{name}/serve"));
    site.wait("the box follows the roll-out", follows);
    running
}

fn published_packs_outlive_their_box_and_a_late_box_waits_for_them(site: &Site) {
    fs::create_dir_all(site.path("source/old")).unwrap();
    site.write("source/old/pack.yaml", "1");
    let mut a = start_packs(site, "a");
    let alone = site.run("a/st2-packs publish source");
    assert!(text(&alone.stderr).contains("nothing is published"), "{alone:?}");

    let _b = start_packs(site, "b");
    site.ok("a/st2-packs publish source");
    fs::rename(site.path("source/old"), site.path("source/new")).unwrap();
    site.write("b/slow", "");
    // Earlier copies of the program do not write this file.
    fs::remove_file(site.path("b/archives/installed")).unwrap();
    let mut second = site.start("publisher", "a/st2-packs publish source");
    site.wait_for_text("b/packs/new/pack.yaml", "1");
    // A host keeps its sensors while it installs the next version.
    site.ok("b/st2-packs check");
    fs::remove_file(site.path("b/slow")).unwrap();
    assert_eq!(second.code(site), 0);
    assert_eq!(site.lines("b/commands"), ["restart old", "restart new old"]);
    a.signal(Signal::KILL);
    a.status(site);
    fs::remove_dir_all(site.path("a")).unwrap();
    assert_eq!(
        (site.read("b/packs/new/pack.yaml").as_str(), site.path("b/packs/old").exists()),
        ("1", false)
    );

    fs::create_dir(site.path("c")).unwrap();
    site.write("c/slow", "");
    let _c = start_packs(site, "c");
    let mut sensor = site.start("sensor", "c/st2-packs exec cp c/packs/new/pack.yaml seen");
    site.wait_for_text("sensor.log", "waiting until this host has the current packs");
    assert!(text(&site.run("c/st2-packs check").stderr).contains("this host lacks version"));
    fs::remove_file(site.path("c/slow")).unwrap();
    assert_eq!((sensor.code(site), site.read("seen").as_str()), (0, "1"));
    site.ok("c/st2-packs check");
    assert!(!site.path("sensors-not-started").exists());
}

fn a_failed_version_of_the_packs_leaves_no_rule_and_names_its_reason(site: &Site) {
    let _hosts = [start_packs(site, "a"), start_packs(site, "b")];
    site.ok("mkdir -p source/good");
    site.write("source/good/pack.yaml", "");
    site.ok("a/st2-packs publish source");
    site.ok("cp -r source/good source/new");
    site.write("source/new/broken", "");
    assert!(!site.run("a/st2-packs publish source").status.success());
    let status = text(&site.run("hactl rollout status packs").stdout);
    assert!(status.contains("ValueError: a broken alias"), "{status}");
    site.wait("the new rule is deleted", || !site.path("rules/new").exists());
    assert!(site.path("rules/good").exists());
}

fn a_version_of_the_packs_keeps_the_files_of_users(site: &Site) {
    let _hosts = [start_packs(site, "a"), start_packs(site, "b")];
    for file in ["pack.yaml", "edited", "removed"] {
        write_program(site, &format!("source/lab/{file}"), "1");
    }
    write_program(site, "b/virtualenvs/lab/bin/python", "");
    site.ok("a/st2-packs publish source");
    assert!(!site.path("b/builds").exists(), "the first version has built an existing virtualenv again");

    for file in ["lab/edited", "lab/workflows/designed", "installed/pack.yaml"] {
        write_program(site, &format!("b/packs/{file}"), "by a user");
    }
    site.ok("cp -r b/packs/installed a/packs");
    site.ok("rm source/lab/removed");
    site.write("source/lab/requirements.txt", "six");
    site.ok("a/st2-packs publish source");
    assert!(!site.path("b/packs/lab/removed").exists());
    assert_eq!(site.lines("b/builds"), ["--register-setup-virtualenvs lab"]);

    // This version has a pack that the user has installed, and fails.
    site.ok("cp -r b/packs/installed source");
    site.write("source/lab/broken", "");
    assert!(!site.run("a/st2-packs publish source").status.success());
    site.ok("rm -r source/installed source/lab/broken");

    site.write("source/lab/edited", "2");
    let refusal = site.run("a/st2-packs publish source");
    let said = text(&[refusal.stdout, refusal.stderr].concat());
    assert!(said.contains("--replace lab/edited"), "{said}");
    assert_eq!(site.read("b/packs/lab/edited"), "by a user");
    site.ok("a/st2-packs publish source --replace lab/edited");
    assert_eq!(site.read("b/packs/lab/edited"), "2");
    site.ok("grep -r user b/archives/replaced");
    for file in ["lab/workflows/designed", "installed/pack.yaml"] {
        assert_eq!(site.read(&format!("b/packs/{file}")), "by a user");
    }
    assert_eq!(site.read("a/packs/installed/pack.yaml"), "by a user");
}

fn congress_has_one_datasource_node_and_haproxy_accepts_its_engines(site: &Site) {
    let haproxy = Program::find("haproxy").unwrap().to_string();
    let file = CONGRESS.replace("/usr/sbin/haproxy", &haproxy).replace("/etc/hactl/", "$SITE/");
    // The stub serves no requests, and HAProxy must not check addresses outside this machine.
    let file = file.replace("curl -fsS", "true").replace("192.0.2.1:1790", "127.0.0.1:1");
    install(site, &file, &["bin/congress-ha"]);
    let (template, front) =
        (include_str!("../../../examples/deploy/congress/congress.cfg.j2"), Address::free(&[1789]));
    site.write("congress.cfg.j2", &template.replace("bind :1789", &format!("bind {}", front.port(1789))));
    let _a = site.start("a", "hactl --require processes serve");
    site.wait("HAProxy", || std::net::TcpStream::connect(front.port(1789)).is_ok());
    site.wait_for_text("congress.cfg", " 127.0.0.1:1 check");
    site.wait("an engine and the datasources", || {
        let runs = running(site).concat();
        ["--policy-engine", "--datasources"].iter().all(|flag| runs.matches(flag).count() == 1)
    });
}

/// An engine that started before the datasources would answer from empty tables. One that restarted
/// with them would take the API down.
fn an_engine_of_congress_starts_after_the_datasources_and_outlasts_their_move(site: &Site) {
    let number = |field: &str| -> u32 {
        let line = CONGRESS.lines().find_map(|line| line.strip_prefix(field)).unwrap();
        line.trim_matches(|it: char| !it.is_ascii_digit()).parse().unwrap()
    };
    assert!(
        number("check_timeout") * number("check_failures") > 120,
        "a query may block an engine for 120 s"
    );

    install(site, CONGRESS.split_once("# Each host has an HAProxy").unwrap().0, &["bin/congress-ha"]);
    site.write("no-datasources", "");
    let _hosts = ["a", "b"].map(|name| site.start(name, "hactl --require processes serve"));
    for log in ["a.log", "b.log"] {
        site.wait_for_text(log, "waits for a ready member");
    }
    site.wait("the datasources", || count(site, "--datasources") == (1, 1));
    assert_eq!(count(site, "--policy-engine"), (0, 0));
    fs::remove_file(site.path("no-datasources")).unwrap();
    site.wait("the engines", || count(site, "--policy-engine") == (2, 2));
    site.wait("a second candidate", || {
        !site.json("--require processes status elections")["elections"][0]["candidates"][0].is_null()
    });
    site.ok("hactl --require processes transfer datasources");
    site.wait("the move", || count(site, "--datasources") == (2, 1) && is_well(site));
    for _ in 0..3 {
        site.ok("rm -f passed-engine");
        site.wait("a probe of an engine", || site.path("passed-engine").exists());
    }
    assert_eq!(count(site, "--policy-engine"), (2, 2));
}

/// During an outage, the real services would accept work that they cannot pass on.
fn cloudify_stops_during_a_broker_outage_and_nginx_accepts_its_rest_service(site: &Site) {
    let file = include_str!("../../../examples/deploy/cloudify/cloudify.toml");
    // The test writes the files of the watchers, and runs no Syncthing.
    let is_run = |table: &&str| ["syncthing", "-watchers", "vip ="].iter().all(|it| !table.contains(it));
    let file = file.split("\n\n").filter(is_run).collect::<Vec<_>>().join("\n\n");
    let file = file.replace("192.0.2.1:8100", "127.0.0.1:1").replace("cloudify-files ", "$SITE/probe ");
    let file = file.replace("/var/lib/cloudify-ha/", "$SITE/");
    site.ok("touch broker database");
    let file = file.replace("/usr/sbin/nginx", &Program::find("nginx").unwrap().to_string());
    let names = ["gunicorn", "cloudify-execution-scheduler", "cloudify-amqp-postgres"];
    let [rest, scheduler, writer] = names.map(|name| format!("opt/manager/env/bin/{name}"));
    let programs = [&*rest, &scheduler, &writer, "opt/mgmtworker/env/bin/python"];
    install(site, &file.replace("/etc/hactl/", "$SITE/"), &programs);
    site.ok("mkdir opt/mgmtworker/work");
    let front = Address::free(&[4430, 4431]);
    let template = include_str!("../../../examples/deploy/cloudify/cloudify-nginx.conf.j2").lines();
    let template: Vec<_> = template.filter(|it| !it.contains("ssl_") && !it.starts_with("user ")).collect();
    let template = template.join("\n").replace(" ssl;", ";").replace("*:443", &front.port(4430).to_string());
    let template = template.replace("127.0.0.1:443", &front.port(4431).to_string());
    site.write("cloudify-nginx.conf.j2", &template.replace("/run/", "$SITE/").replace("/var/tmp/", "$SITE/"));

    let _a = site.start("a", "hactl --require processes serve");
    site.wait("all services", || count(site, "") == (4, 4) && is_well(site));
    site.wait_for_text("cloudify-nginx.conf", "server 127.0.0.1:1;");
    site.wait_for_text("cloudify-nginx.conf", "server 127.0.0.1:1 backup;");
    site.wait("nginx", || std::net::TcpStream::connect(front.port(4430)).is_ok());
    site.write("broker", "no broker answers");
    site.wait("their stop", || count(site, "") == (4, 0) && !is_well(site));
    site.write("broker", "");
    site.wait("one new start of each", || count(site, "") == (8, 4) && is_well(site));
}

fn the_example_of_the_package_and_that_of_the_pod_are_understood(site: &Site) {
    install(site, include_str!("../../debian/hactl.toml"), &["bin/bot", "bin/poller"]);
    assert_eq!(site.json("serve --check")["tasks"], 2);
    let manifest = include_str!("../../../examples/deploy/pod/bot.yaml");
    let arguments = manifest.lines().find_map(|line| line.trim().strip_prefix("args: ")).unwrap();
    let arguments = serde_json::from_str::<Vec<String>>(arguments).unwrap().join(" ");
    let arguments = arguments.replace("0.0.0.0:9180", "0").replace("/usr/local/bin/", "bin/");
    let _pod = site.start("a", &format!("hactl {arguments}"));
    site.wait("the bot", || running(site).len() == 1);
}
