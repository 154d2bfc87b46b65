//! Tests the controller with its manifests. No kubelet runs, so the test starts the processes
//! itself, each in a mount namespace that has the files of a service account.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::fs;
use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::testbed::LONG;
use ha_conformance::servers::{Folder, Process, Program, need, run_trials, trials};

/// Mounts the folder `$0` where a pod has its service account, and runs the other arguments.
const ENTER: &str = "mount -t tmpfs none /var/run; mkdir -p /var/run/secrets/kubernetes.io; \
                     ln -s \"$0\" /var/run/secrets/kubernetes.io/serviceaccount; exec env -i \"$@\"";

fn main() -> ExitCode {
    run_trials(1, trials(&["unshare"], &[ha_conformance::tests!("pods": only_the_leader_reconciles)]))
}

fn pod(cluster: &Kubernetes, account: &Folder, name: &str) -> Process {
    let (address, folder) = (cluster.address(), account.path().display().to_string());
    let variables = format!(
        "HOME={folder} KUBERNETES_SERVICE_HOST={} KUBERNETES_SERVICE_PORT={} \
         HA_URL=kubernetes:// HA_NAMESPACE=platform HA_TTL=4s HA_NODE={name}",
        address.ip(),
        address.port()
    );
    let enter = ["--map-root-user", "--mount", "sh", "-ec", ENTER, &folder].into_iter();
    let arguments: Vec<&str> =
        enter.chain(variables.split(' ')).chain([env!("CARGO_BIN_EXE_controller")]).collect();
    Process::start(
        name,
        need(Program::find("unshare")).path(),
        &arguments,
        account.path().join(format!("{name}.log")),
    )
}

fn only_the_leader_reconciles() {
    let (cluster, account) = (need(Kubernetes::start()), Folder::new("account"));
    cluster.install("apps", include_str!("../role.yaml"));
    cluster.apply("apps", include_str!("../deployment.yaml"));
    let kubectl = |line: &str| cluster.kubectl(&format!("{line} --namespace apps"));
    fs::write(account.path().join("token"), kubectl("create token platform")).unwrap();
    fs::write(account.path().join("namespace"), "apps").unwrap();
    fs::copy(cluster.authority(), account.path().join("ca.crt")).unwrap();
    kubectl("create configmap visitor --from-literal name=Ferris");
    kubectl("label configmap visitor greet=yes");

    let mut pods: Vec<_> =
        ["pod-a", "pod-b", "pod-c"].map(|name| (name, pod(&cluster, &account, name))).into();
    let mut terms = Vec::new();
    for is_killed in [false, true, false] {
        let leader = (0..120).find_map(|_| {
            std::thread::sleep(Duration::from_millis(500));
            let greeting = kubectl("get configmap visitor --output jsonpath={.data.greeting}");
            pods.iter().position(|(name, _)| greeting == format!("Hello Ferris, from {name}"))
        });
        let (_, mut leader) =
            pods.remove(leader.unwrap_or_else(|| panic!("no leader: {}", pods[0].1.log_tail())));
        assert!(pods.iter().all(|(_, standby)| !standby.log_tail().contains("leading")));
        terms.push(kubectl("get configmap visitor --output jsonpath={.metadata.annotations.greet-term}"));
        if is_killed {
            leader.kill();
        } else {
            assert!(leader.terminate(LONG).unwrap().success(), "{}", leader.log_tail());
        }
    }
    assert!(terms.iter().map(|term| term.parse::<u64>().unwrap()).is_sorted_by(|a, b| a < b), "{terms:?}");
    assert_eq!(kubectl("get leases --output name"), "");
}
