//! Removes the processes and folders of a test, even if the test is killed.

use std::io::Write;
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Mutex, OnceLock, PoisonError};

/// Reads commands until its input closes, which happens when the test process ends in any way. Then
/// it kills the listed processes and removes the listed folders.
///
/// It ignores the signals that a terminal sends to the whole process group. It waits only a limited
/// time for a killed process, which may stay a zombie.
const SCRIPT: &str = r#"
trap '' HUP INT TERM
pids=
while read -r what subject; do
  case $what in
    process) pids="$pids $subject" ;;
    gone)
      left=
      for pid in $pids; do [ "$pid" = "$subject" ] || left="$left $pid"; done
      pids=$left ;;
    folder) set -- "$@" "$subject" ;;
    keep) kept="$kept
$subject
" ;;
    all)
      for folder; do
        kept="$kept
$folder
"
      done ;;
  esac
done
for pid in $pids; do kill -KILL "$pid" 2>/dev/null; done
for pid in $pids; do
  tries=100
  while [ $tries -gt 0 ] && kill -0 "$pid" 2>/dev/null; do tries=$((tries - 1)); sleep 0.01; done
done
for folder; do
  case $kept in
    *"
$folder
"*) ;;
    *) rm -rf -- "$folder" ;;
  esac
done
"#;

/// A shell that cleans up after the test process. Each test process has one.
#[derive(Debug)]
pub(crate) struct Watchdog {
    commands: Mutex<ChildStdin>,
    /// Never waited for, because it outlives this process.
    _shell: Child,
}

impl Watchdog {
    /// The watchdog of this process.
    pub(crate) fn get() -> &'static Self {
        static WATCHDOG: OnceLock<Watchdog> = OnceLock::new();
        WATCHDOG.get_or_init(Self::start)
    }

    fn start() -> Self {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", SCRIPT, "watchdog"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let mut shell = match shell.spawn() {
            Ok(shell) => shell,
            Err(error) => panic!("start the watchdog: {error}"),
        };
        let commands = shell.stdin.take().unwrap();
        Self { commands: Mutex::new(commands), _shell: shell }
    }

    /// Registers `pid` to be killed.
    pub(crate) fn watch_process(&self, pid: u32) {
        self.send(&format!("process {pid}\n"));
    }

    /// Unregisters `pid`, which another process may soon reuse.
    pub(crate) fn forget_process(&self, pid: u32) {
        self.send(&format!("gone {pid}\n"));
    }

    /// Registers `folder` to be removed.
    pub(crate) fn watch_folder(&self, folder: &Path) {
        self.send(&format!("folder {}\n", folder.display()));
    }

    /// Exempts `folder` from removal.
    pub(crate) fn keep_folder(&self, folder: &Path) {
        self.send(&format!("keep {}\n", folder.display()));
    }

    /// Exempts all folders registered so far. Their owners may still remove them.
    pub(crate) fn keep_all(&self) {
        self.send("all folders\n");
    }

    fn send(&self, line: &str) {
        let mut commands = self.commands.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(error) = commands.write_all(line.as_bytes()) {
            // Continuing without the watchdog could leave processes behind.
            panic!("send a command to the watchdog: {error}");
        }
    }
}
