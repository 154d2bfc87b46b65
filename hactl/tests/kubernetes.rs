//! `hactl` on a real API server, as a service account with the Role of the manual.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::path::Path;
use std::process::{Command, ExitCode};

use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::{Test, need, run_trials, trials};

const ROLE: &str = include_str!("../../examples/kubernetes/role.yaml");

fn main() -> ExitCode {
    let tests: &[Test] =
        ha_conformance::tests!("kubernetes": doctor_names_the_missing_rule_and_then_a_command_leads);
    run_trials(1, trials(&[], &[tests]))
}

/// Returns whether it has succeeded, and all that it has printed.
fn hactl(kubeconfig: &Path, line: &str) -> (bool, String) {
    let mut hactl = Command::new(env!("CARGO_BIN_EXE_hactl"));
    hactl.env_clear().env("KUBECONFIG", kubeconfig).env("HA_URL", "kubernetes://");
    let output =
        hactl.env("HA_NAMESPACE", "platform").env("HA_TTL", "4s").args(line.split(' ')).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn doctor_names_the_missing_rule_and_then_a_command_leads() {
    let cluster = need(Kubernetes::start());
    // Without this verb a session opens, and only its hand-overs are slow.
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
