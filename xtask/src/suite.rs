//! The tests themselves. Their output is left as it is: its last lines say how many ran, failed and were ignored.

use std::fs;
use std::path::PathBuf;

use crate::changes::Changes;
use crate::command;
use crate::failure::Failure;
use crate::second_try;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// More than there are cores: a case mostly waits.
const THREADS: &str = "10";

/// How the integration tests begin that have a stage of their own, on files and real servers.
const WITH_STAGES: [&str; 5] = ["hactl_", "local_", "etcd_", "redis_", "zk_"];

/// The launchers of real servers have their tests in the stages of these servers.
const WITHOUT_SERVERS: [&str; 2] = ["--filterset", "not (package(ha-conformance) and test(/^servers::/))"];

/// The variable that says whether tests start real servers.
const SERVERS: &str = "HA_TEST_SERVERS";

/// On a server a case waits even more: for ttls of seconds.
const SERVER_THREADS: &str = "16";

/// On a file a case waits as much as on a server, and takes more of the machine.
const LOCAL_THREADS: &str = "14";

/// The test target that starts `hactl`. Each of its scenarios brings several processes.
const HACTL: &str = "hactl_scenarios";
const HACTL_THREADS: &str = "8";

/// The names of the test targets that run on a file.
const LOCAL: &str = "local_*";

/// The names of the test targets that run on etcd.
const ETCD: &str = "etcd_*";

/// The tests of the launcher of ZooKeeper, which needs a Java runtime.
const ZOOKEEPER: &str = "servers::zookeeper::";

/// The names of the test targets that run on ZooKeeper. One after the other: beside each other they take so much of two cores that sessions end which are not to.
const ZK: &str = "zk_*";

/// Likewise, beside up to three Java runtimes.
const ZK_THREADS: &str = "16";

/// The names of the test targets that run on Redis: the suites, and beside them the rest, since both mostly wait.
const REDIS: [&str; 2] = ["redis_conformance*", "redis_[!c]*"];

/// The tests of its launcher.
const REDIS_TOOLS: &str = "servers::redis::";

pub(crate) fn doctests(workspace: &Workspace) -> Result<Verdict, Failure> {
    command::run(&mut workspace.cargo_on_all(&["test", "--doc"]))?;
    Ok(Verdict::Passed)
}

/// Unit tests and the suites that need neither a file nor a server, by nextest where it is installed
/// (`.config/nextest.toml` says which run alone); a failed test does not hide the others.
pub(crate) fn tests(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut targets: Vec<String> = ["--lib", "--bins", "--examples"].map(str::to_owned).into();
    let has_stage = |name: &String| WITH_STAGES.iter().any(|prefix| name.starts_with(prefix));
    for name in workspace.test_targets()?.into_iter().filter(|name| !has_stage(name)) {
        targets.extend(["--test".to_owned(), name]);
    }
    let mut tests = if command::succeeds(&mut workspace.cargo(["nextest", "--version"])) {
        let mut nextest = workspace.cargo_on_all(&["nextest", "run"]);
        nextest.args(targets).args(WITHOUT_SERVERS).args(["--no-fail-fast", "--test-threads", THREADS]);
        if let Some(order) = changed_first(workspace)? {
            nextest.arg("--tool-config-file").arg(format!("xtask:{}", order.display()));
        }
        nextest
    } else {
        let mut test = workspace.cargo_on_all(&["test"]);
        test.args(targets).args(["--no-fail-fast", "--", "--test-threads", THREADS]);
        test
    };
    command::run(tests.env(SERVERS, "0"))?;
    Ok(Verdict::Passed)
}

/// A configuration for nextest by which the tests of changed packages run before all others.
fn changed_first(workspace: &Workspace) -> Result<Option<PathBuf>, Failure> {
    let changes = Changes::since_last_commit(workspace);
    let filter: Vec<String> = changes.packages().map(|package| format!("package({package})")).collect();
    if filter.is_empty() {
        return Ok(None);
    }
    let file = workspace.target().join("nextest-order.toml");
    let filter = filter.join(" or ");
    let text = format!("[[profile.default.overrides]]\nfilter = '{filter}'\npriority = 50\n");
    fs::write(&file, text).map_err(Failure::because(format!("write {}", file.display())))?;
    Ok(Some(file))
}

/// The scenarios of `hactl`, a few rounds of each.
pub(crate) fn hactl(workspace: &Workspace) -> Result<Verdict, Failure> {
    second_try::run(workspace, &[HACTL], HACTL_THREADS)?;
    Ok(Verdict::Passed)
}

/// The same with the full counts.
pub(crate) fn soak_hactl(workspace: &Workspace) -> Result<(), Failure> {
    crate::setup::run(workspace)?;
    let mut soak = workspace.cargo_on_all(&["test"]);
    soak.args(["--test", HACTL, "--", "--nocapture", "--test-threads", HACTL_THREADS]);
    command::run(soak.env("HA_SOAK", "1").env("HA_TEST_REQUIRE", "1"))
}

/// All that runs on a file: in one process for each set of cases, since nextest would start one for each case. Built as for [`tests`], as all that follows.
pub(crate) fn local(workspace: &Workspace) -> Result<Verdict, Failure> {
    second_try::run(workspace, &[LOCAL], LOCAL_THREADS)?;
    Ok(Verdict::Passed)
}

/// The one test of them that can go on for long, for ten minutes.
pub(crate) fn soak_local(workspace: &Workspace) -> Result<(), Failure> {
    let mut soak =
        workspace.cargo(["test", "--locked", "--package", "ha-backend-local", "--test", "local_faults"]);
    command::run(soak.args(["--", "soak::"]).env("HA_SOAK_SECONDS", "600"))
}

/// 50,000 locks in one instant, on each backend.
pub(crate) fn soak_burst(workspace: &Workspace) -> Result<(), Failure> {
    let mut soak = workspace.cargo_on_all(&["test"]);
    soak.args(["--test", "zk_and_others_in_a_burst", "--", "--nocapture"]);
    command::run(soak.env("HA_SOAK_LOCKS", "50000"))
}

/// The tools that break servers, and all that runs on etcd: by the test runner of cargo, since nextest would start the servers
/// anew for each case. They are built as for [`tests`], so that in `ci` nothing is built again.
pub(crate) fn etcd(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut tools = workspace.cargo_on_all(&["test"]);
    command::run(tools.args([
        "--lib",
        "--",
        "servers::",
        "--skip",
        ZOOKEEPER,
        "--skip",
        REDIS_TOOLS,
        "--test-threads",
        THREADS,
    ]))?;
    second_try::run(workspace, &[ETCD], SERVER_THREADS)?;
    Ok(Verdict::Passed)
}

/// All that runs on ZooKeeper, likewise.
pub(crate) fn zk(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut tools = workspace.cargo_on_all(&["test"]);
    command::run(tools.args(["--lib", "--", ZOOKEEPER, "--test-threads", THREADS]))?;
    second_try::run(workspace, &[ZK], ZK_THREADS)?;
    Ok(Verdict::Passed)
}

/// All that runs on Redis, likewise.
pub(crate) fn redis(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut tools = workspace.cargo_on_all(&["test"]);
    command::run(tools.args(["--lib", "--", REDIS_TOOLS, "--test-threads", THREADS]))?;
    second_try::run(workspace, &REDIS, SERVER_THREADS)?;
    Ok(Verdict::Passed)
}
