//! The login by Kerberos, against a real KDC and a ZooKeeper that insists on SASL.
//!
//! `cargo xtask ci kerberos` unpacks the KDC, builds this program and runs it.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs};

use ha_backend_zk::{ZkBackend, ZkConfig};
use ha_conformance::servers::testbed::{LONG, runtime};
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Address, Folder, Process, Program, Proxy, Test, need, run_trials, trials};
use ha_conformance::verbs::refused;
use ha_core::{Coordinator, Error, ErrorKind, StoreUrl};

const TESTS: &[Test] = ha_conformance::tests!("kerberos":
    a_lock_works_with_a_ticket_and_survives_reconnects,
    each_refusal_says_what_to_do,
);

/// Names the folder of the files that the variables of Kerberos point to.
const FOLDER: &str = "HA_TEST_KERBEROS_FOLDER";
/// Names the folder of the KDC's database modules, if the KDC is not installed.
const MODULES: &str = "HA_TEST_KDB_MODULES";

const REALM: &str = "HA.TEST";
const KDC_PORT: u16 = 8888;
const TTL: Duration = Duration::from_secs(15);

fn main() -> ExitCode {
    if env::var_os(FOLDER).is_some() {
        // The tests share the credential cache, so they run one at a time.
        let programs = &["zookeeper", "krb5kdc", "kdb5_util", "kadmin.local", "kinit"];
        return run_trials(1, trials(programs, &[TESTS]));
    }
    // The library reads its settings from the environment, which a process cannot change safely. So
    // this program starts itself again, and no test sees the machine's own realm or tickets.
    let folder = Folder::new("kerberos");
    let mut tests = Command::new(env::current_exe().unwrap());
    tests.args(env::args_os().skip(1)).env(FOLDER, folder.path());
    for (variable, file) in [
        ("KRB5_CONFIG", "krb5.conf"),
        ("KRB5_KDC_PROFILE", "krb5.conf"),
        ("KRB5CCNAME", "tickets"),
        ("KRB5_CLIENT_KTNAME", "missing.keytab"),
    ] {
        tests.env(variable, folder.path().join(file));
    }
    if tests.status().unwrap().success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn a_lock_works_with_a_ticket_and_survives_reconnects() {
    let realm = Realm::start();
    realm.kinit("app");
    let server = realm.zookeeper.member(0).client_address();
    let proxy = Proxy::start(server);
    runtime().block_on(async {
        // The proxy has another address than the server's principal.
        let url = format!("zk://{}?auth=kerberos&principal=zookeeper/{}", proxy.address(), server.ip());
        let holder = connect(&url, "holder").await.unwrap();
        let other = connect(&realm.url("?auth=kerberos"), "other").await.unwrap();
        let held = holder.mutex("held").unwrap().acquire().await.unwrap();
        for _ in 0..3 {
            proxy.reset();
            // Only its creator can access the namespace, so this shows a new login.
            holder.mutex("work").unwrap().acquire_timeout(LONG).await.unwrap().release().await.unwrap();
            assert!(held.is_valid(), "the reconnect cost the lock");
        }
        let waiter = other.mutex("held").unwrap();
        assert!(
            waiter.acquire_timeout(Duration::from_millis(300)).await.is_err(),
            "unsafe: two hold the lock"
        );
        held.release().await.unwrap();
        waiter.acquire_timeout(LONG).await.unwrap().release().await.unwrap();
        for node in [holder, other] {
            node.shutdown(LONG).await.unwrap();
        }
    });
}

fn each_refusal_says_what_to_do() {
    let realm = Realm::start();
    let runtime = runtime();
    let is_denied = |options: &str, words: &[&str]| {
        let connected = runtime.block_on(connect(&realm.url(options), "node"));
        let said = refused(connected.map(drop), ErrorKind::Denied).to_string();
        assert!(words.iter().all(|word| said.contains(word)), "{said}");
    };
    is_denied("?auth=kerberos", &["no valid Kerberos ticket", "run kinit"]);
    realm.kinit("app");
    is_denied("?auth=kerberos&principal=zookeeper/absent.test", &["zookeeper/absent.test", "principal="]);
    // The KDC knows this principal, but the server does not have its key.
    is_denied("?auth=kerberos&principal=zookeeper/other.test", &["did not accept the login", "principal"]);
    is_denied("", &["requires a login by SASL", "auth=kerberos"]);
    let node = runtime.block_on(connect(&realm.url("?auth=kerberos"), "node")).unwrap();
    runtime.block_on(node.shutdown(LONG)).unwrap();
    realm.kinit("stranger");
    is_denied("?auth=kerberos", &["permissions"]);
}

async fn connect(url: &str, node: &str) -> Result<Coordinator, Error> {
    let backend = ZkBackend::new(ZkConfig::from_url(&StoreUrl::parse(url)?)?);
    Coordinator::builder(Arc::new(backend)).node(node).ttl(TTL).connect().await
}

/// A KDC on loopback, and a ZooKeeper that accepts only its tickets. The process has no ticket yet.
struct Realm {
    zookeeper: ZooKeeper,
    _kdc: Process,
    folder: Folder,
}

impl Realm {
    fn start() -> Self {
        let shared = PathBuf::from(env::var_os(FOLDER).unwrap());
        let (folder, address) = (Folder::new("kdc"), Address::free(&[KDC_PORT]));
        let (settings, jaas) = (shared.join("krb5.conf"), folder.path().join("jaas.conf"));
        fs::write(&settings, krb5_conf(folder.path(), address)).unwrap();
        fs::remove_file(shared.join("tickets")).ok();
        let builder = ZooKeeper::builder()
            .java(format!("-Djava.security.krb5.conf={}", settings.display()))
            .java(format!("-Djava.security.auth.login.config={}", jaas.display()))
            .java("-Dzookeeper.enforce.auth.enabled=true")
            .java("-Dzookeeper.enforce.auth.schemes=sasl")
            .setting("authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
        let zookeeper = need(builder.prepare());
        let service = format!("zookeeper/{}", zookeeper.member(0).client_address().ip());

        run("kdb5_util", &["create", "-s", "-P", "master password"]);
        let keytab = folder.path().join("keytab").display().to_string();
        for principal in [&service, "zookeeper/other.test", "app", "stranger"] {
            run("kadmin.local", &["-p", "admin", "addprinc", "-randkey", principal]);
        }
        run("kadmin.local", &["-p", "admin", "ktadd", "-k", &keytab, &service, "app", "stranger"]);
        let program = need(Program::find("krb5kdc"));
        let mut kdc = Process::start("krb5kdc", program.path(), ["-n"], folder.path().join("kdc.log"));
        while std::net::TcpStream::connect(address.port(KDC_PORT)).is_err() {
            assert!(kdc.is_running(), "the KDC has ended: {}", kdc.log_tail());
            std::thread::sleep(Duration::from_millis(20));
        }

        let login = format!(
            "Server {{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
             keyTab=\"{keytab}\" principal=\"{service}@{REALM}\"; }};\n"
        );
        fs::write(jaas, login).unwrap();
        zookeeper.member(0).start();
        Self { zookeeper, _kdc: kdc, folder }
    }

    /// Replaces the tickets of this process by one of `user`.
    fn kinit(&self, user: &str) {
        run("kinit", &["-k", "-t", &self.folder.path().join("keytab").display().to_string(), user]);
    }

    fn url(&self, options: &str) -> String {
        format!("zk://{}{options}", self.zookeeper.member(0).client_address())
    }
}

/// The settings of the KDC and of its clients. They ask no DNS server.
fn krb5_conf(folder: &Path, address: Address) -> String {
    let (folder, kdc) = (folder.display(), address.port(KDC_PORT));
    let modules = env::var(MODULES).map(|modules| format!("db_module_dir = {modules}")).unwrap_or_default();
    format!(
        "[libdefaults]
default_realm = {REALM}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
rdns = false
udp_preference_limit = 1
[realms]
{REALM} = {{
kdc = {kdc}
kdc_listen = {kdc}
kdc_tcp_listen = {kdc}
database_name = {folder}/principals
key_stash_file = {folder}/stash
}}
[dbmodules]
{modules}
[logging]
default = STDERR
"
    )
}

fn run(program: &str, arguments: &[&str]) {
    let output = Command::new(need(Program::find(program)).path()).args(arguments).output().unwrap();
    assert!(output.status.success(), "{program} {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
}
