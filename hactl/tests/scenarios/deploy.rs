//! The ready configurations, with stand-ins for the programs of the platforms.

use std::collections::BTreeMap;
use std::fs;

use ha_conformance::servers::{Address, Program};
use rustix::process::Signal;

use crate::site::{Running, Site, is_running, text};

crate::scenarios! {
    two_boxes_of_stackstorm_cover_each_hash_once on FILE,
    published_packs_outlive_their_box_and_a_late_box_waits_for_them on FILE needs ["python3", "rsync"],
    congress_has_one_datasource_node_and_haproxy_accepts_its_engines on FILE needs ["haproxy"],
    the_example_of_the_package_and_that_of_the_pod_are_understood on FILE,
}

const STACKSTORM: &str = include_str!("../../../examples/deploy/stackstorm/st2.toml");

/// Notes its id, its name, and what tells it its work.
const STAND_IN: &str = "#!/bin/sh\necho \"$$ ${0##*/} $ST2_SENSORCONTAINER__PARTITION_PROVIDER $*\" >>$SITE/runs\nexec sleep 3600\n";

/// Installs `file` without the lines that need the real machine, and a stand-in for each program.
fn install(site: &Site, file: &str, programs: &[&str]) {
    for program in programs {
        fs::create_dir_all(site.path(program).parent().unwrap()).unwrap();
        site.write(program, STAND_IN);
        site.ok(&format!("chmod +x {program}"));
    }
    let is_kept = |line: &&str| !["user =", "listen =", "vip ="].iter().any(|field| line.starts_with(field));
    let file = file.lines().filter(is_kept).collect::<Vec<_>>().join("\n");
    site.write("hactl.toml", &file.replace("/opt/", "$SITE/opt/").replace("/usr/local/", "$SITE/"));
}

/// The stand-ins that run, without their ids.
fn running(site: &Site) -> Vec<String> {
    let runs = |line: &String| {
        let (pid, rest) = line.split_once(' ')?;
        is_running(pid.parse().ok()?).then(|| rest.to_owned())
    };
    site.lines("runs").iter().filter_map(runs).collect()
}

fn two_boxes_of_stackstorm_cover_each_hash_once(site: &Site) {
    let programs = ["timersengine", "garbagecollector", "sensorcontainer"];
    let [timers, garbage, sensors] = programs.map(|name| format!("opt/stackstorm/st2/bin/st2{name}"));
    let file = STACKSTORM.replace("/var/lib/st2-packs/", "$SITE/");
    install(site, &file, &[&timers, &garbage, &sensors, "opt/stackstorm/chatops/bin/hubot", "bin/st2-packs"]);
    site.write("bin/st2-packs", "#!/bin/sh\nshift\nexec \"$@\"\n");
    site.ok("chmod +x bin/st2-packs");
    let is_whole = || {
        let runs = running(site);
        let range = |run: &String| {
            let (from, to) =
                run.split_once("name:hash,hash_ranges:")?.1.split_once(' ')?.0.split_once("..")?;
            Some((from.parse::<u64>().ok()?, to.parse::<u64>().ok()?))
        };
        let ranges: BTreeMap<u64, u64> = runs.iter().filter_map(range).collect();
        let end = ranges.iter().try_fold(0, |end, (from, to)| (*from == end).then_some(*to));
        let once = |name: &&str| runs.iter().filter(|run| run.starts_with(name)).count() == 1;
        let singles = ["st2timersengine", "st2garbagecollector", "hubot"];
        end == Some(1 << 32) && singles.iter().all(once) && runs.len() == ranges.len() + singles.len()
    };
    let mut a = site.start("a", "hactl --require processes serve");
    site.wait("the first box", is_whole);
    let _b = site.start("b", "hactl --require processes serve");
    site.wait("the second box", || {
        site.read("b.log").matches("granted partition").count() >= 2 && is_whole()
    });
    a.signal(Signal::TERM);
    assert_eq!(a.code(site), 0);
    site.wait("the take-over", is_whole);
}

/// Starts the roll-out of the recipe on a box, whose paths all lie in the folder `name`. Its
/// stand-in for `st2ctl` waits while that folder has a file `slow`.
fn start_packs(site: &Site, name: &str) -> Running {
    let place = |text: &str| {
        let text = text.replace("{box}:/var/lib/st2-packs", "$SITE/{box}/archives");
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
        .replace(
            r#"["st2ctl""#,
            &format!(r#"["sh", "-c", "while [ -e $SITE/{name}/slow ]; do sleep 0.1; done""#),
        );
    let table = STACKSTORM.split("\n\n").find(|table| table.starts_with("[[install]]")).unwrap();
    fs::create_dir_all(site.path(&format!("{name}/archives"))).unwrap();
    site.write(&format!("{name}/st2-packs"), &script);
    site.write(&format!("{name}/st2.toml"), &place(table));
    site.ok(&format!("chmod +x {name}/st2-packs"));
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
    site.ok("a/st2-packs publish source");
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
    site.wait_for_text("sensor.log", "waiting until this box has the current packs");
    fs::remove_file(site.path("c/slow")).unwrap();
    assert_eq!((sensor.code(site), site.read("seen").as_str()), (0, "1"));
}

fn congress_has_one_datasource_node_and_haproxy_accepts_its_engines(site: &Site) {
    let file = include_str!("../../../examples/deploy/congress/congress.toml");
    let haproxy = Program::find("haproxy").unwrap().to_string();
    let file = file.replace("/usr/sbin/haproxy", &haproxy).replace("/etc/hactl/", "$SITE/");
    // The stand-in answers no request, and HAProxy must check no address outside of this machine.
    let file = file.replace("curl -fsS", "true").replace("192.0.2.1:1790", "127.0.0.1:1");
    install(site, &file, &["bin/congress-server"]);
    let (template, front) =
        (include_str!("../../../examples/deploy/congress/congress.cfg.j2"), Address::free(&[1789]));
    site.write("congress.cfg.j2", &template.replace("bind :1789", &format!("bind {}", front.port(1789))));
    let _a = site.start("a", "hactl --require processes serve");
    site.wait("HAProxy", || std::net::TcpStream::connect(front.port(1789)).is_ok());
    assert!(site.read("congress.cfg").contains(" 127.0.0.1:1 check"));
    site.wait("an engine and the datasources", || {
        let runs = running(site).concat();
        ["--policy-engine", "--datasources"].iter().all(|flag| runs.matches(flag).count() == 1)
    });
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
