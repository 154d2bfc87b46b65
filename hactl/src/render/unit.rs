//! Waits until a systemd unit can be reloaded.
//!
//! systemd ignores a reload of a unit that is starting, but reports success. The service may
//! already have read its files, and would keep using the old content.

use std::process::Stdio;
use std::time::Duration;

use crate::daemon::Control;
use crate::systemd;

const ASK_EVERY: Duration = Duration::from_millis(250);

/// Returns false if stopped first, and true if systemd does not respond: the reload reports why.
pub(super) async fn has_started(unit: &str, control: &Control) -> bool {
    let own_invocation = std::env::var("INVOCATION_ID").ok();
    let mut has_told = false;
    while show(unit).await.split("\n\n").any(|state| drops_reload(state, own_invocation.as_deref())) {
        if !std::mem::replace(&mut has_told, true) {
            tracing::info!("the reload waits until {unit} has started");
            systemd::status(format_args!("the reload waits until {unit} has started"));
        }
        if control.unless_stopped(tokio::time::sleep(ASK_EVERY)).await.is_none() {
            return false;
        }
    }
    true
}

/// Returns one paragraph per unit, because the name can be a pattern.
async fn show(unit: &str) -> String {
    let mut command = tokio::process::Command::new("systemctl");
    command.args(["show", "--property=ActiveState,SubState,CanReload,InvocationID", "--", unit]);
    for variable in systemd::VARIABLES.into_iter().chain(["HA_PASSWORD", "HA_URL"]) {
        command.env_remove(variable);
    }
    let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await;
    output.ok().and_then(|output| String::from_utf8(output.stdout).ok()).unwrap_or_default()
}

fn drops_reload(state: &str, own_invocation: Option<&str>) -> bool {
    let has = |property: &str| state.lines().any(|line| line.starts_with(property));
    // As `ExecStartPre` of the unit, this process would wait for itself.
    let is_own = own_invocation.is_some_and(|id| !id.is_empty() && has(&format!("InvocationID={id}")));
    // A unit that awaits a restart will read the files again, and a unit that cannot reload is
    // restarted instead.
    has("ActiveState=activating") && !has("SubState=auto-restart") && !has("CanReload=no") && !is_own
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_start_that_may_have_read_the_old_files_is_waited_for() {
        let starting = "ActiveState=activating\nSubState=start\nCanReload=yes\nInvocationID=1f\n";
        assert!(drops_reload(starting, None) && drops_reload(starting, Some("2e")));
        assert!(!drops_reload(starting, Some("1f")));
        for (from, to) in [("activating", "active"), ("=start", "=auto-restart"), ("yes", "no")] {
            assert!(!drops_reload(&starting.replace(from, to), None), "{to}");
        }
    }
}
