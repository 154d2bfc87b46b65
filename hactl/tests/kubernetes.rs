//! `hactl` on a real API server, as a service account with the Role of the manual.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::io::Read;
use std::path::Path;
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ha_conformance::released::{Connect, judge_journey};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Folder, Proxy, Test, need, run_trials, testbed, trials};

const ROLE: &str = include_str!("../../examples/kubernetes/role.yaml");

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("kubernetes":
        doctor_names_the_missing_rule_and_then_a_command_leads,
        short_programs_run_on_a_new_store_and_after_a_kill,
        short_programs_leave_nothing_even_if_killed,
        partitions_fail_over_beside_short_programs_that_use_up_the_budget,
        a_dependency_is_not_met_by_a_dead_member,
        a_missing_store_and_a_wrong_address_are_reported_briefly,
        a_leader_stays_while_look_ups_are_slow_or_fail,
        every_recipe_travels_through_all_six_stores_and_back,
    );
    run_trials(1, trials(&[], &[tests]))
}

fn command(kubeconfig: &Path, line: &str) -> Command {
    let mut hactl = Command::new(env!("CARGO_BIN_EXE_hactl"));
    // As with kubectl, a listed file may be missing, and no proxy is used for this host.
    hactl.env_clear().env("KUBECONFIG", format!("/missing:{}", kubeconfig.display()));
    hactl.env("HTTPS_PROXY", "http://127.0.0.1:1").env("HA_URL", "kubernetes://");
    hactl.env("HA_NAMESPACE", "platform").env("HA_TTL", "4s").args(line.split(' '));
    hactl
}

/// Returns whether the command succeeded, and all of its output.
fn hactl(kubeconfig: &Path, line: &str) -> (bool, String) {
    let output = command(kubeconfig, line).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn doctor_names_the_missing_rule_and_then_a_command_leads() {
    let cluster = need(Kubernetes::start());
    // Without this verb a session still opens, but hand-overs are slow.
    let lacking = ROLE.replace("[get, patch, watch]", "[get, patch]");
    cluster.install("apps", &lacking);
    let token = cluster.kubectl("create token platform --namespace apps");
    let kubeconfig = cluster.kubeconfig("account", "apps", &format!("token: {token}"));

    let rule =
        r#"- {apiGroups: [""], resources: [configmaps], resourceNames: [ha-platform], verbs: [watch]}"#;
    let (is_fine, said) = hactl(&kubeconfig, "doctor");
    assert!(
        !is_fine && said.contains(rule) && !said.contains(&token) && !said.contains("HA_PASSWORD"),
        "{said}"
    );
    cluster.apply("apps", &lacking.replace("rules:\n", &format!("rules:\n  {rule}\n")));

    let (has_led, said) = hactl(&kubeconfig, "run --lead task -- /usr/bin/printenv HA_TOKEN");
    assert!(has_led && said.lines().next().unwrap().parse::<u64>().is_ok(), "{said}");
    let (is_fine, said) = hactl(&kubeconfig, "doctor --ttl 30s");
    assert!(is_fine && !said.contains("warning"), "{said}");
    let (is_fine, said) = hactl(&kubeconfig, "status");
    assert!(is_fine && said.contains("task") && said.contains("a dead node stays listed"), "{said}");
}

/// The same surroundings as in `scenarios/surroundings.rs`.
fn a_leader_stays_while_look_ups_are_slow_or_fail() {
    let cluster = need(Kubernetes::start());
    let folder = Folder::new("look-ups");
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write("name_server.c", include_str!("scenarios/name_server.c"));
    let compile = ["-shared", "-fPIC", "-o", "name_server.so", "name_server.c", "-ldl"];
    assert!(Command::new("cc").args(compile).current_dir(folder.path()).status().unwrap().success());
    let config = std::fs::read_to_string(cluster.administrator()).unwrap();
    let server = config.split_once("https://").unwrap().1.split_once('\'').unwrap().0;
    let proxy = Proxy::start(server.parse().unwrap());
    let (host, _) = server.split_once(':').unwrap();
    let named = format!("store.test:{}', tls-server-name: '{host}", proxy.address().port());
    write("kubeconfig", &config.replacen(server, &named, 1));
    write("dns", &format!("{} 0", proxy.address().ip()));

    let mut leader = command(&folder.path().join("kubeconfig"), "run --lead e --exit-on-loss -- /bin/sh -c");
    leader.arg("echo; exec /bin/sleep 120").env_remove("HTTPS_PROXY").current_dir(folder.path());
    leader.env("LD_PRELOAD", folder.path().join("name_server.so")).stdout(Stdio::piped());
    let mut leader = leader.spawn().unwrap();
    leader.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    for answer in [format!("{} 5000", proxy.address().ip()), "- 0".to_owned()] {
        write("dns", &answer);
        proxy.reset();
        std::thread::sleep(Duration::from_secs(8));
    }
    let has_ended = leader.try_wait().unwrap().is_some();
    leader.kill().and_then(|()| leader.wait()).unwrap();
    if has_ended {
        ha_conformance::timed_out("the term has ended");
    }
}

/// Each command would give up after 3 s, long before the ttl.
fn short_programs_run_on_a_new_store_and_after_a_kill() {
    let cluster = need(Kubernetes::start());
    let succeeds = |line: &str| {
        let (has_succeeded, said) =
            hactl(cluster.administrator(), &format!("--connect-timeout 3s --ttl 6s {line}"));
        assert!(has_succeeded, "{line}: {said}");
        said
    };
    succeeds("--namespace first work-set add mails a");
    succeeds("--namespace second run --lock migration --try -- /bin/true");
    assert!(succeeds("run --job backup --once-per 1s -- /bin/echo ran").contains("ran"));

    for grant in ["--job sync --once-per 1s", "--lock migration --try", "--lock migration --wait 1s"] {
        let mut holder = command(cluster.administrator(), &format!("--ttl 6s run {grant} -- /bin/sh -c"));
        let mut holder = holder.arg("echo; exec /bin/sleep 60").stdout(Stdio::piped()).spawn().unwrap();
        holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        holder.kill().and_then(|()| holder.wait()).unwrap();
        std::thread::sleep(Duration::from_secs(13));
        let (is_well, said) = hactl(cluster.administrator(), "status --check");
        assert!(!is_well && said.contains("silent"), "{said}");
        assert!(succeeds(&format!("run {grant} -- /bin/echo ran")).contains("ran"), "{grant}");
    }
}

fn short_programs_leave_nothing_even_if_killed() {
    let cluster = need(Kubernetes::start());
    let run = |node: &str, program: &str| {
        let (has_run, said) =
            hactl(cluster.administrator(), &format!("--node {node} run --lock {node} -- {program}"));
        assert!(has_run, "{said}");
    };
    let leases = || cluster.kubectl("get leases -l ha-toolkit-state=ha-platform -o name").lines().count();
    let bytes = || cluster.kubectl("get configmap ha-platform -o jsonpath={.binaryData.state}").len();
    // The state remembers the last 16 sessions that have ended.
    (0..16).for_each(|_| run("first", "/bin/true"));
    let before = (leases(), bytes());
    for at in 0..if std::env::var_os("HA_SOAK").is_some() { 1_000 } else { 30 } {
        if at % 10 > 0 {
            run(&format!("n{at}"), "/bin/true");
            continue;
        }
        let mut holder = command(cluster.administrator(), &format!("run --lock n{at} -- /bin/sh -c"));
        let mut holder = holder.arg("echo; exec /bin/sleep 60").stdout(Stdio::piped()).spawn().unwrap();
        holder.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        holder.kill().and_then(|()| holder.wait()).unwrap();
    }
    // Only a process that runs for a ttl can tell that another one is dead.
    let is_clean = |_| {
        run("last", "/bin/sleep 10");
        leases() <= before.0 && bytes() <= before.1 + 100
    };
    assert!((0..5).any(is_clean), "{before:?}, then {:?}", (leases(), bytes()));
}

/// A process that is killed when it is dropped.
struct Killed(Child);

impl Drop for Killed {
    fn drop(&mut self) {
        drop(self.0.kill().and_then(|()| self.0.wait()));
    }
}

/// Waits for at most two minutes. Returns about how long that took, or `None` if it was not enough.
fn time_until(mut has_happened: impl FnMut() -> bool) -> Option<Duration> {
    let pause = Duration::from_millis(100);
    let has_happened = |_: &u32| {
        std::thread::sleep(pause);
        has_happened()
    };
    (1..1_200).find(has_happened).map(|pauses| pause * pauses)
}

fn partitions_fail_over_beside_short_programs_that_use_up_the_budget() {
    let cluster = need(Kubernetes::start());
    let kubeconfig = cluster.administrator();
    let folder = Folder::new("budget");
    let lines =
        |file: &str| std::fs::read_to_string(folder.path().join(file)).unwrap_or_default().lines().count();
    let start = |line: &str, script: &str| {
        let mut hactl = command(kubeconfig, &format!("{line} -- /bin/sh -c"));
        Killed(hactl.arg(script).current_dir(folder.path()).stderr(Stdio::null()).spawn().unwrap())
    };
    // Each commit rewrites the whole state.
    assert!(hactl(kubeconfig, &format!("store put padding value {}", "x".repeat(40_000))).0);
    let mut add = command(kubeconfig, "work-set add w").stdin(Stdio::piped()).spawn().unwrap();
    let items = String::from_iter((0..200).map(|id| format!("{{\"id\":\"{id}\"}}\n")));
    std::io::Write::write_all(&mut add.stdin.take().unwrap(), items.as_bytes()).unwrap();
    assert!(add.wait().unwrap().success());
    let member = |node: &str| {
        start(&format!("--node {node} run --partitions p/4"), &format!("echo >>{node}; exec /bin/sleep 600"))
    };
    let doomed = member("a");
    time_until(|| lines("a") == 4).unwrap();
    let _survivor = member("b");
    time_until(|| lines("b") == 2).unwrap();
    let _worker = start("--node c work-set run w", "echo >>items; /bin/sleep 1");

    let is_over = AtomicBool::new(false);
    let run_in_loop = |number: u32| {
        while !is_over.load(Ordering::Relaxed) {
            hactl(kubeconfig, &format!("--node n{number} run --lock n{number} -- /bin/sleep 0.5"));
        }
    };
    let (failover, items) = std::thread::scope(|scope| {
        for number in 0..3 {
            scope.spawn(move || run_in_loop(number));
        }
        let is_throttled = || hactl(kubeconfig, "status").1.contains("write budget");
        let failover = time_until(is_throttled).and_then(|_| {
            // The debt goes on rising for a while.
            std::thread::sleep(Duration::from_secs(20));
            drop(doomed);
            time_until(|| lines("b") == 4)
        });
        let before = lines("items");
        let items = failover.and_then(|_| time_until(|| lines("items") >= before + 5));
        is_over.store(true, Ordering::Relaxed);
        (failover, items)
    });
    eprintln!(
        "with a ttl of 4 s, the partitions ran again after {failover:?}, and five items took {items:?}"
    );
    assert!(failover.is_some() && items.is_some());
}

fn a_dependency_is_not_met_by_a_dead_member() {
    let cluster = need(Kubernetes::start());
    let start = |line: &str, script: &str| {
        let mut hactl = command(cluster.administrator(), &format!("{line} -- /bin/sh -c"));
        hactl.arg(script).stdout(Stdio::piped()).spawn().unwrap()
    };
    let shows = |words: &str| {
        let has_words = |_| {
            std::thread::sleep(Duration::from_millis(500));
            hactl(cluster.administrator(), "--json status").1.replace(": ", ":").contains(words)
        };
        assert!((0..120).any(has_words), "the status does not show {words:?}");
    };
    let mut source = start("run --join source", "echo; exec /bin/sleep 60");
    source.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    shows(r#""ready":true"#);
    source.kill().and_then(|()| source.wait()).unwrap();
    shows("silent");
    let mut engine = start("--node engine run --lead engine --after source", "echo started");
    shows("has no ready member");
    engine.kill().unwrap();
    assert_eq!(engine.wait_with_output().unwrap().stdout, b"");
}

fn a_missing_store_and_a_wrong_address_are_reported_briefly() {
    let cluster = need(Kubernetes::start());
    for url in ["kubernetes://", "kubernetes://?namespace=absent"] {
        let (is_well, said) = hactl(cluster.administrator(), &format!("--url {url} status --check"));
        assert!(!is_well && said.contains("does not exist"), "{said}");
    }
    cluster.server().kill();
    let (_, said) = hactl(cluster.administrator(), "--connect-timeout 2s status");
    assert!(said.lines().count() == 1 && said.contains("refused"), "{said}");
}

fn every_recipe_travels_through_all_six_stores_and_back() {
    let (folder, etcd) = (Folder::new("journey"), need(Etcd::builder().start()));
    let (zookeeper, redis) = (need(ZooKeeper::builder().start()), need(Redis::builder().start()));
    let (postgres, cluster) = (need(Postgres::start(Postgres::OLDEST, &[])), need(Kubernetes::start()));
    cluster.kubectl("create namespace apps");
    let file = format!("local://{}/ha.db", folder.path().display());
    let urls = [
        file.clone(),
        format!("etcd://{}", etcd.member(0).client_address()),
        format!("zk://{}", zookeeper.addresses()[0]),
        format!("kubernetes://?namespace=apps&kubeconfig={}", cluster.administrator().display()),
        format!("redis://{}", redis.server(0).address()),
        postgres.url(),
        file,
    ];
    let route = urls.map(|url| move || ha::config::open(&ha::StoreUrl::parse(&url).unwrap()).unwrap());
    testbed::run(judge_journey(&route.each_ref().map(|it| it as Connect<'_>)));
}
