//! `hactl doctor`: checks what `run` needs, and suggests a fix for each failure.

mod outages;
mod servers;
mod sessions;

use std::time::Duration;

use ha::Coordinator;
use ha::config::Scheme;
use ha::spi::{Capabilities, Scope, Txn};
use serde_json::json;

use super::promises::{self, Promise};
use super::{Operator, bench, crashes};
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, Table};
use crate::settings::{self, Role, Settings, name};
use crate::vip::{self, Vip};

/// How many commits are timed.
const SAMPLES: usize = 5;

/// The ttl of the doctor's own session, which must survive even if the configured ttl is too short.
const OWN_TTL: Duration = Duration::from_secs(30);

/// On ZooKeeper this ttl survives an outage of 8.6 s, enough for its servers to elect a leader.
const ZOOKEEPER_TTL: Duration = Duration::from_secs(30);

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Checks that no other process on this host has the node name that `run` would use
    #[arg(long, visible_aliases = ["slot", "join", "job"], value_name = "NAME", value_parser = name)]
    lead: Option<String>,
    /// Checks that this process could hold the address; may be repeated
    #[arg(long, value_name = "ADDRESS[/LENGTH]@INTERFACE")]
    vip: Vec<Vip>,
}

/// The result of each check.
type Findings = Vec<(&'static str, Result<Passed>)>;

/// The result of a check that did not fail.
#[derive(Debug)]
enum Passed {
    Fine(String),
    /// It works, but the operator should be warned. The exit code stays 0.
    Warning(String),
}

pub(super) async fn run(mut settings: Settings, options: Options) -> Result<()> {
    let mut findings: Findings = options.vip.iter().map(|vip| ("address", can_be_set(vip))).collect();
    let as_json = settings.flags.json;
    let mut kept = Vec::new();
    let wanted = settings.ttl();
    let is_verified = check_rights(&settings, &mut findings).await;
    match connect(&mut settings).await {
        Ok(node) => {
            let ttl = wanted.min(node.granted_ttl().unwrap_or(wanted));
            let operator = Operator::new(settings, node);
            examine(&operator, &options, ttl, &mut findings).await;
            kept = guarantees(&operator, is_verified).await;
            settings::leave(&operator.node).await;
        }
        // These errors already suggest a fix.
        Err(error) if scheme(&settings) == Some(Scheme::Kubernetes) => {
            findings.push(("store", Err(error.into())))
        }
        Err(error) if scheme(&settings) == Some(Scheme::Mysql) && !error.is_transient() => {
            findings.push(("store", Err(error.into())))
        }
        // A server that serves no session says what it waits for.
        Err(error) if error.reason().contains("hactl confirm-primary") => {
            findings.push(("store", Err(error.into())))
        }
        // These errors name the certificate, or which of libpq's sources gave the password.
        Err(error)
            if scheme(&settings) == Some(Scheme::Postgres) && error.kind() == ha::ErrorKind::Denied =>
        {
            findings.push(("store", Err(error.into())))
        }
        Err(error) => findings.push(("store", Err(advise(error, scheme(&settings))))),
    }
    report(findings, &kept, as_json)
}

/// Connects with [`OWN_TTL`], if that does no harm and the servers allow it.
async fn connect(settings: &mut Settings) -> std::result::Result<Coordinator, ha::Error> {
    let wanted = settings.ttl();
    let role = Role::passing("hactl");
    if forgets_ttls(settings) && wanted < OWN_TTL {
        settings.config.ttl = Some(OWN_TTL);
        match settings.connect(&role).await {
            Err(error) if error.kind() == ha::ErrorKind::Unsupported => settings.config.ttl = Some(wanted),
            connected => return connected,
        }
    }
    settings.connect(&role).await
}

/// On Kubernetes, adds the permission findings. Returns whether the API server is verified.
async fn check_rights(settings: &Settings, findings: &mut Findings) -> Option<bool> {
    #[cfg(feature = "kubernetes")]
    if let Some(found) = super::rights::examine(settings).await {
        findings
            .extend(super::rights::findings(&found).into_iter().map(|it| ("rights", it.map(Passed::Fine))));
        return found.is_verified;
    }
    _ = (settings, findings);
    None
}

fn scheme(settings: &Settings) -> Option<Scheme> {
    settings.config.url.as_ref().map(ha::StoreUrl::scheme)
}

fn can_be_set(vip: &Vip) -> Result<Passed> {
    vip.check()?;
    Ok(if vip::has_link(vip) {
        Passed::Fine(format!("{vip} can be set"))
    } else {
        Passed::Warning(format!("{vip} has no link, so this node would not stand; see `ip link`"))
    })
}

/// Redis, PostgreSQL and MySQL remember the longest ttl of any session, and withhold grants for that long
/// after a restart.
fn forgets_ttls(settings: &Settings) -> bool {
    matches!(scheme(settings), Some(Scheme::Local | Scheme::Etcd | Scheme::Etcds | Scheme::Zk | Scheme::Zks))
}

/// Prints the findings, and returns the first failure. An unmet promise is not a failure.
fn report(findings: Findings, promises: &[Promise], as_json: bool) -> Result<()> {
    let mut table = Table::new(&["CHECK", "RESULT", "FINDING"]);
    let mut objects = Vec::new();
    for (check, finding) in &findings {
        let (result, text) = match finding {
            Ok(Passed::Fine(text)) => ("ok", text.clone()),
            Ok(Passed::Warning(text)) => ("warning", text.clone()),
            Err(failure) => ("FAILED", failure.to_string()),
        };
        table.row(&[check, &result, &text]);
        let is_warning = matches!(finding, Ok(Passed::Warning(_)));
        objects
            .push(json!({ "check": check, "ok": finding.is_ok(), "warning": is_warning, "finding": text }));
    }
    for promise in promises {
        let result = if promise.met == Some(true) { "ok" } else { "warning" };
        table.row(&[&promise.promise, &result, &promise.finding]);
    }
    output::show(as_json, json!({ "checks": objects, "promises": promises }), table)?;
    match findings.into_iter().find_map(|(check, finding)| Some((check, finding.err()?))) {
        Some((check, failure)) if has_one_reader() => {
            Err(Failure::new(failure.cause, format_args!("the check {check:?} has failed")))
        }
        Some((_, failure)) => Err(failure),
        None => Ok(()),
    }
}

/// Whether standard output and standard error go to the same terminal, pipe or file.
fn has_one_reader() -> bool {
    let files = rustix::fs::fstat(std::io::stdout()).ok().zip(rustix::fs::fstat(std::io::stderr()).ok());
    files.is_some_and(|(output, errors)| (output.st_dev, output.st_ino) == (errors.st_dev, errors.st_ino))
}

fn advise(error: ha::Error, scheme: Option<Scheme>) -> Failure {
    let has_sentinels = matches!(scheme, Some(Scheme::RedisSentinel | Scheme::RedissSentinel));
    let kind = error.kind();
    let is_full = error.is_store_full();
    let failure = Failure::from(error);
    let advice = match failure.cause {
        Cause::Unreachable if !is_full => {
            "check that the store runs, and that this host reaches the hosts and ports of the URL"
        }
        Cause::Denied if kind == ha::ErrorKind::Denied && has_sentinels => {
            "the password of the servers comes from HA_PASSWORD or --password-file, and that of the \
             sentinels from sentinel_password or sentinel_password_file in the URL"
        }
        Cause::Denied if kind == ha::ErrorKind::Denied => {
            "the user comes from the URL, and the password from HA_PASSWORD or --password-file"
        }
        _ => return failure,
    };
    // The backends already give this advice as a question, such as "are the servers reachable?".
    let text = failure.to_string();
    let facts: Vec<&str> = text.split("; ").filter(|part| !part.ends_with('?')).collect();
    Failure::new(failure.cause, format_args!("{}; {advice}", facts.join("; ")))
}

async fn examine(operator: &Operator, options: &Options, ttl: Duration, findings: &mut Findings) {
    let node = &operator.node;
    let capabilities = operator.node.capabilities();
    let reach = if capabilities.scope == Scope::Hosts { "several machines" } else { "this machine only" };
    let store = format!("{}, namespace {:?}, for {reach}", capabilities.backend, node.namespace());
    findings.push(("store", Ok(Passed::Fine(store))));
    let slowest =
        bench::commits(operator, SAMPLES).await.map(|times| times.into_iter().max().unwrap_or_default());
    findings.push(("ttl", slowest.and_then(|slowest| ttl_fits(capabilities, ttl, slowest))));
    if let Some(task) = &options.lead {
        findings.push(("name", name_is_free(operator, task).await.map(Passed::Fine)));
    }
    if !options.vip.is_empty() {
        let is_shared = capabilities.scope == Scope::Hosts || operator.settings.config.require.is_some();
        let not_shared =
            Failure::new(Cause::Denied, "an address needs a store that all hosts share, such as etcd");
        let fits =
            if is_shared { vip::check_ttl(ttl, capabilities.validity_per_mille) } else { Err(not_shared) };
        findings.push(("address", fits.map(|()| Passed::Fine("store and ttl fit".to_owned()))));
    }
    if node.health().recovering {
        findings.push(("grants", Ok(Passed::Warning(wait_for_grants(operator).await))));
    }
    findings.extend(servers::risks(operator).await.into_iter().map(|risk| ("set-up", risk)));
    findings.push(("crashes", Ok(crash_detection(operator))));
    let warnings = Box::pin(servers::storage_warnings(operator)).await;
    findings.extend(warnings.into_iter().map(|warning| ("storage", Ok(Passed::Warning(warning)))));
    findings.extend(sessions::examine(operator).await);
    findings.extend(Box::pin(servers::redundancy(operator)).await.map(|it| ("redundancy", Ok(it))));
    findings.extend(outages::examine(operator, ttl));
}

/// Reports whether crash detection works on this host. Warns only if it was requested.
fn crash_detection(operator: &Operator) -> Passed {
    if scheme(&operator.settings) == Some(Scheme::Local) {
        return Passed::Fine("a file detects crashes without `crash_detection`".to_owned());
    }
    let login = operator.settings.config.url.as_ref().and_then(|url| url.option("auth"));
    let obstacle = if login.is_some_and(|login| login.eq_ignore_ascii_case("kerberos")) {
        Some("a ZooKeeper that requires Kerberos refuses to end the session of a crashed process".to_owned())
    } else {
        crashes::check_host().err()
    };
    let mounts = std::fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    let hides = mounts.lines().any(|line| line.contains(" /proc proc ") && line.contains("hidepid="));
    let limit =
        if hides { "; /proc has `hidepid`, so only root can watch the processes of other users" } else { "" };
    match (operator.settings.config.crash_detection, obstacle) {
        (true, None) => Passed::Fine(format!(
            "detection is on, and works on this host, except for process 1 of a container{limit}"
        )),
        (false, None) => Passed::Fine(format!(
            "detection is off, so a crash takes the ttl; --crash-detection would work{limit}"
        )),
        (true, Some(obstacle)) => Passed::Warning(format!("{obstacle}; a crash takes the ttl")),
        (false, Some(obstacle)) => Passed::Fine(format!("detection is off; {obstacle}")),
    }
}

/// Reports which promises the store meets.
async fn guarantees(operator: &Operator, is_verified: Option<bool>) -> Vec<Promise> {
    let Ok((_, url)) = operator.settings.config.clone().into_builder() else { return Vec::new() };
    let mut servers = promises::ask_servers(&url, operator.node.runtime()).await;
    servers.is_verified = servers.is_verified.or(is_verified);
    vec![
        promises::one_holder(&url, operator.node.capabilities(), servers),
        promises::verified_server(&url, servers),
    ]
}

/// Reports how long the store withholds grants, which only a refused grant reveals.
async fn wait_for_grants(operator: &Operator) -> String {
    let store = operator.node.store();
    let runtime = operator.node.runtime();
    let refusal = async {
        let key = store.collection(bench::COLLECTION)?.key(operator.node.node())?;
        store.commit(Txn::new().absent(key).granting()).await
    };
    let refusal = tokio::time::timeout(operator.settings.patience(), refusal).await;
    let left = refusal.ok().and_then(|answer| Some(answer.err()?.until()?.saturating_since(runtime.now())));
    let span = left.map_or_else(|| "up to the longest ttl".to_owned(), |left| format!("{left:.1?} more"));
    format!("nothing is granted for {span}, because the namespace is new or the server may have lost data")
}

/// The store must respond within a sixth of the validity, so that renewals are rarely retried.
fn ttl_fits(capabilities: &Capabilities, ttl: Duration, slowest: Duration) -> Result<Passed> {
    if ttl < capabilities.ttl_min {
        let finding = format!("this store refuses {ttl:?}; take --ttl {:?} or more", capabilities.ttl_min);
        return Err(Failure::new(Cause::No, finding));
    }
    let per_mille = capabilities.validity_per_mille.max(1);
    let needed = slowest * 6 * 1_000 / per_mille;
    if needed > ttl {
        let advised = Duration::from_secs(2 * needed.as_secs() + 2);
        let finding = format!(
            "{ttl:?} is too short for a store that takes {slowest:.1?} to answer; take --ttl {advised:?}"
        );
        return Err(Failure::new(Cause::No, finding));
    }
    let measured = format!("the slowest of {SAMPLES} commits took {slowest:.1?}");
    if capabilities.backend == "zk" && ttl < ZOOKEEPER_TTL {
        return Ok(Passed::Warning(format!(
            "with {ttl:?}, a change of ZooKeeper's own leader can end all grants; take --ttl {ZOOKEEPER_TTL:?}; {measured}"
        )));
    }
    Ok(Passed::Fine(format!("{ttl:?} is enough; {measured}")))
}

async fn name_is_free(operator: &Operator, task: &str) -> Result<String> {
    let name = format!("{}/{task}", operator.settings.machine());
    let found = operator.settings.read(operator.node.inspect().node(&name)).await?.found;
    match found.into_iter().flat_map(|node| node.processes).find(|process| process.node == name) {
        None => Ok(format!("{name:?} is free")),
        Some(process) => Err(Failure::new(
            Cause::Denied,
            format_args!(
                "{name:?} is in use by session {:?}; stop that process, or give each machine its own --node",
                process.session
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judge(backend: &'static str, ttl: &str) -> Result<Passed> {
        let (capabilities, ttl) =
            (Capabilities::new(backend, Scope::Hosts), settings::duration(ttl).unwrap());
        ttl_fits(&capabilities, ttl, Duration::from_millis(1))
    }

    #[test]
    fn a_ttl_that_zookeeper_can_outlast_gets_a_warning() {
        assert!(matches!(judge("zk", "10s"), Ok(Passed::Warning(text)) if text.contains("--ttl 30s")));
        assert!(matches!(
            (judge("zk", "30s"), judge("etcd", "10s")),
            (Ok(Passed::Fine(_)), Ok(Passed::Fine(_)))
        ));
    }

    #[test]
    fn advice_is_given_once() {
        let error =
            ha::Error::new(ha::ErrorKind::Unavailable, "connect").because("refused; is it up?; given up");
        assert!(advise(error, None).to_string().contains("refused; given up; check that the store runs"));
    }

    #[test]
    fn a_refused_login_beside_sentinels_names_their_password_too() {
        let error = ha::Error::new(ha::ErrorKind::Denied, "connect").because("WRONGPASS");
        assert!(advise(error, Some(Scheme::RedisSentinel)).to_string().contains("sentinel_password"));
    }

    #[test]
    fn a_ttl_that_the_store_refuses_is_not_called_enough() {
        assert!(judge("etcd", "500ms").unwrap_err().to_string().contains("--ttl 1s"));
    }
}
