//! `hactl doctor`: tries what `run` would need, and names the remedy for each failure.

use std::time::Duration;

use ha::spi::Scope;
use serde_json::json;

use super::{Operator, bench};
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, Table};
use crate::settings::{self, Role, Settings, name};
use crate::vip::{self, Vip};

/// How many commits are timed.
const SAMPLES: usize = 5;

/// The session of the examination has to last even if the ttl of the settings is too short.
const OWN_TTL: Duration = Duration::from_secs(30);

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Checks that no other process of this machine has the node name that `run` would take
    #[arg(long, visible_aliases = ["slot", "join", "job"], value_name = "NAME", value_parser = name)]
    lead: Option<String>,
    /// Checks that this process could hold the address; may be repeated
    #[arg(long, value_name = "ADDRESS[/LENGTH]@INTERFACE")]
    vip: Vec<Vip>,
}

/// What each check has found.
type Findings = Vec<(&'static str, Result<String>)>;

pub(super) async fn run(mut settings: Settings, options: Options) -> Result<()> {
    let mut findings: Findings = Vec::new();
    findings
        .extend(options.vip.iter().map(|vip| ("address", vip.check().map(|()| format!("{vip} can be set")))));
    let as_json = settings.flags.json;
    let wanted = settings.ttl();
    settings.config.ttl = Some(wanted.max(OWN_TTL));
    match settings.connect(&Role::passing("hactl")).await {
        Ok(node) => {
            let ttl = wanted.max(node.capabilities().ttl_min).min(node.granted_ttl().unwrap_or(wanted));
            let operator = Operator { settings, node };
            examine(&operator, &options, ttl, &mut findings).await;
            settings::leave(&operator.node).await;
        }
        Err(error) => findings.push(("store", Err(advise(error)))),
    }
    let (mut table, mut objects) = (Table::new(&["CHECK", "RESULT", "FINDING"]), Vec::new());
    for (check, finding) in &findings {
        let text = finding.clone().unwrap_or_else(|failure| failure.to_string());
        table.row(&[check, &if finding.is_ok() { "ok" } else { "FAILED" }, &text]);
        objects.push(json!({ "check": check, "ok": finding.is_ok(), "finding": text }));
    }
    output::show(as_json, json!({ "checks": objects }), table)?;
    findings.into_iter().try_for_each(|(_, finding)| finding.map(drop))
}

fn advise(error: ha::Error) -> Failure {
    let failure = Failure::from(error);
    let advice = match failure.cause {
        Cause::Unreachable => {
            "check that the store runs, and that this host reaches the hosts and ports of the URL"
        }
        Cause::Denied => "check the user in the URL, its rights, and HA_PASSWORD or --password-file",
        _ => return failure,
    };
    Failure::new(failure.cause, format_args!("{failure}; {advice}"))
}

async fn examine(operator: &Operator, options: &Options, ttl: Duration, findings: &mut Findings) {
    let (node, capabilities) = (&operator.node, operator.node.capabilities());
    let reach = if capabilities.scope == Scope::Hosts { "several machines" } else { "this machine only" };
    findings.push((
        "store",
        Ok(format!("{}, namespace {:?}, for {reach}", capabilities.backend, node.namespace())),
    ));
    findings.push(("ttl", ttl_fits(operator, ttl).await));
    if let Some(task) = &options.lead {
        findings.push(("name", name_is_free(operator, task).await));
    }
    if !options.vip.is_empty() {
        let is_shared = capabilities.scope == Scope::Hosts || operator.settings.config.require.is_some();
        let not_shared =
            Failure::new(Cause::Denied, "an address needs a store that all hosts share, such as etcd");
        let fits =
            if is_shared { vip::check_ttl(ttl, capabilities.validity_per_mille) } else { Err(not_shared) };
        findings.push(("address", fits.map(|()| "store and ttl fit".to_owned())));
    }
}

/// A renewal is sent again after a sixth of the validity, so the store has to answer within that.
async fn ttl_fits(operator: &Operator, ttl: Duration) -> Result<String> {
    let share = operator.node.capabilities().validity_per_mille.max(1);
    let slowest = bench::commits(operator, SAMPLES).await?.into_iter().max().unwrap_or_default();
    let needed = slowest * 6 * 1_000 / share;
    if needed > ttl {
        let advised = Duration::from_secs(2 * needed.as_secs() + 2);
        let finding = format!(
            "{ttl:?} is too short for a store that takes {slowest:.1?} to answer; take --ttl {advised:?}"
        );
        return Err(Failure::new(Cause::No, finding));
    }
    Ok(format!("{ttl:?} is enough; the slowest of {SAMPLES} commits took {slowest:.1?}"))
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
