//! Processes that are started in another way than by the test alone: with a forked child, in
//! another time namespace, or only to look.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Output};
use std::time::Duration;

use ha_core::spi::Txn;

use super::site::{connect, key, run, try_session};

/// What an option of a node's name begins with: the store is named by a URL, and says nothing of
/// the process.
pub(crate) const FORKS: &str = "forks";
pub(crate) const SHIFTED: &str = "shifted";
pub(crate) const CONTAINED: &str = "contained";

/// A script that lets `"$@"` see another id of the boot, as LXC and systemd-nspawn do for each
/// start of a container.
pub(crate) const OTHER_BOOT: &str = r#"exec unshare -m sh -c '
    id=$(mktemp) && cat /proc/sys/kernel/random/uuid >"$id" &&
    mount --bind "$id" /proc/sys/kernel/random/boot_id && rm "$id" && exec "$@"' sh "$@""#;

/// Says that the process was started as it has to be.
const MARK: &str = "HA_TEST_STARTED";

/// The first argument of a process that looks at a store.
const VISIT: &str = "--visit";

/// In the environment: what the names of the entries begin with that a visitor stores.
pub(crate) const NAME: &str = "HA_TEST_NAME";

/// The first argument of a process that is cut off from one for a while.
const CUT_OFF: &str = "--cut-off";

/// On SIGUSR1, forks a child that has every descriptor of its parent and stays alive for a while.
/// On SIGUSR2, the child instead continues what the thread was doing.
const FORKING: &str = r#"
#include <signal.h>
#include <unistd.h>
static void fork_child(int signal) { (void)signal; if (fork() == 0) { alarm(30); for (;;) pause(); } }
static void fork_here(int signal) { (void)signal; if (fork() == 0) alarm(30); }
__attribute__((constructor)) static void prepare(void) { signal(SIGUSR1, fork_child); signal(SIGUSR2, fork_here); }
"#;

/// How far ahead the other time namespace is, in seconds.
const AHEAD: &str = "86400";

/// Starts this process anew, if it has to run in another way.
pub(crate) fn differently() -> Option<ExitCode> {
    if std::env::var_os(MARK).is_some() {
        return None;
    }
    let orders: Vec<String> = std::env::args().collect();
    let wants = |what: &str| orders.iter().any(|order| order.contains(&format!("\"node\":\"{what}")));
    let program = std::env::current_exe().unwrap();
    let mut command = if wants(FORKS) {
        let mut command = Command::new(program);
        command.env("LD_PRELOAD", forking_library());
        command
    } else if wants(SHIFTED) {
        let mut command = Command::new("unshare");
        command
            .args(["--time", "--boottime", AHEAD, "--monotonic", AHEAD, "--fork", "--kill-child"])
            .arg(program);
        command
    } else if wants(CONTAINED) {
        let mut command = Command::new("sh");
        command.args(["-c", OTHER_BOOT, "sh"]).arg(program);
        command
    } else {
        return None;
    };
    let error = command.args(&orders[1..]).env(MARK, "1").exec();
    eprintln!("{error}");
    Some(ExitCode::FAILURE)
}

/// Whether this user can start a process in another time namespace.
pub(crate) fn can_shift() -> bool {
    Command::new("unshare")
        .args(["--time", "--boottime", AHEAD, "--fork", "true"])
        .status()
        .is_ok_and(|status| status.success())
}

/// Whether this user can mount something that only its own processes see.
pub(crate) fn can_mount() -> bool {
    let mount = ["-m", "mount", "--bind", "/proc/version", "/proc/sys/kernel/random/boot_id"];
    Command::new("unshare").args(mount).status().is_ok_and(|status| status.success())
}

/// This process, started with these arguments so that it can fork.
pub(crate) fn able_to_fork(arguments: &[&str]) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(arguments).env(MARK, "1").env("LD_PRELOAD", forking_library());
    command
}

/// The library, compiled once per process that needs it, where `cargo clean` removes it.
fn forking_library() -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("forking-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let (source, library) = (folder.join("forking.c"), folder.join("forking.so"));
    std::fs::write(&source, FORKING).unwrap();
    let compiled =
        Command::new("cc").args(["-shared", "-fPIC", "-o"]).args([&library, &source]).status().unwrap();
    assert!(compiled.success());
    library
}

/// A process that opens the store at the URL, stores something if it can, stays for a while, and
/// prints what came of it.
pub(crate) fn visitor() -> Option<ExitCode> {
    let mut arguments = std::env::args().skip(1);
    if arguments.next().as_deref() != Some(VISIT) {
        return None;
    }
    let url = arguments.next().unwrap();
    let many: usize = arguments.next().unwrap().parse().unwrap();
    let stay = Duration::from_millis(arguments.next().map_or(0, |millis| millis.parse().unwrap()));
    let name = std::env::var(NAME).unwrap_or_else(|_| "visit".into());
    run(async {
        let backend = connect(&url);
        let session = match try_session(&*backend, Duration::from_secs(30)).await {
            Ok(session) => session,
            Err(error) => return println!("open {:?} {error}", error.kind()),
        };
        for number in 0..many {
            let entry = key(&format!("{name}-{number}"));
            if let Err(error) = session.commit(Txn::new().create(entry, vec![7; 60_000])).await {
                println!("commit {:?} {:?} {number} {error}", error.kind(), error.effect());
                println!("renew {:?}", session.renew().await.is_ok());
                return;
            }
        }
        tokio::time::sleep(stay).await;
        println!("done");
    });
    Some(ExitCode::SUCCESS)
}

/// Lets a visitor store `many` entries. `shell` starts it, a script that runs `"$@"`. With
/// `as_nobody` it runs as the user `nobody`.
pub(crate) fn visit(url: &str, many: usize, shell: &str, as_nobody: bool) -> String {
    said_by(&mut visitor_of(url, many, Duration::ZERO, shell, as_nobody))
}

/// Lets a visitor stay for `length` as the user `nobody`. It stores nothing.
pub(crate) fn stay_as_nobody(url: &str, length: Duration) -> String {
    said_by(&mut visitor_of(url, 0, length, "exec \"$@\"", true))
}

fn visitor_of(url: &str, many: usize, stay: Duration, shell: &str, as_nobody: bool) -> Command {
    let program = std::env::current_exe().unwrap();
    let mut command = Command::new("sh");
    let [many, stay] = [many.to_string(), stay.as_millis().to_string()];
    command.args(["-c", shell, "sh"]).arg(program).args([VISIT, url, &many, &stay]);
    if as_nobody {
        command.uid(65_534).gid(65_534);
    }
    command
}

/// What a process says until it ends.
pub(crate) fn said_by(command: &mut Command) -> String {
    let Output { stdout, stderr, .. } = command.output().unwrap();
    format!("{}{}", String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr))
}

/// A process that is cut off for a while, and prints what it sees of that.
pub(crate) fn cut_off() -> Option<ExitCode> {
    let orders: Vec<String> = std::env::args().skip(1).collect();
    let [first, url, ttl, length] = &orders[..] else { return None };
    if first != CUT_OFF {
        return None;
    }
    let millis = |text: &str| Duration::from_millis(text.parse().unwrap());
    run(super::cut::be_cut_off(url, millis(ttl), millis(length)));
    Some(ExitCode::SUCCESS)
}

/// Lets such a process run; `shell` as for [`visit`].
pub(crate) fn visit_cut_off(url: &str, ttl: Duration, length: Duration, shell: &str) -> String {
    let [ttl, length] = [ttl, length].map(|time| time.as_millis().to_string());
    let mut command = Command::new("sh");
    command
        .args(["-c", shell, "sh"])
        .arg(std::env::current_exe().unwrap())
        .args([CUT_OFF, url, &ttl, &length]);
    said_by(&mut command)
}

/// Whether this process is root, so that another user has to try the permissions.
pub(crate) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// The processes that were started with the arguments of the process `pid`, other than itself.
pub(crate) fn copies_of(pid: u32) -> usize {
    let arguments = |folder: &Path| std::fs::read(folder.join("cmdline")).unwrap_or_default();
    let own = arguments(&Path::new("/proc").join(pid.to_string()));
    let all = std::fs::read_dir("/proc").unwrap().filter_map(|entry| Some(entry.ok()?.path()));
    let others =
        all.filter(|folder| folder.file_name().is_some_and(|name| name.to_str() != Some(&pid.to_string())));
    others.filter(|folder| !own.is_empty() && arguments(folder) == own).count()
}
