//! Finds out whether the loss of one server would stop a namespace.

use redis::Value;
use tokio_util::sync::CancellationToken;

use crate::client::Client;
use crate::config::{Acks, Address, Site, is_host};
use crate::connection::{Dialer, command};
use crate::error::{Failure, FailureKind};
use crate::login::{Credentials, ask_logged_in};
use crate::topology::Topology;

/// Returns the reason, if there is one.
pub(crate) async fn examine(client: &Client, topology: &Topology) -> Result<Option<String>, Failure> {
    let config = &client.dialer.config;
    // A name may lead to a silent server first. The next attempt takes another address.
    let mut channel = client.connect().await;
    for _ in 0..3 {
        if channel.is_err() {
            channel = client.connect().await;
        }
    }
    let channel = channel?;
    let info = client.send(&channel, &[b"INFO", b"replication"], config.timeout).await?;
    let online = Vec::from_iter(text(&info).lines().filter(|line| line.contains("state=online")));
    let replicas = online.len();
    // The user may lack this right.
    let setting = client.send(&channel, &[b"CONFIG", b"GET", b"min-replicas-to-write"], config.timeout).await;
    let required = setting.ok().and_then(|pair| text(pair.as_sequence()?.last()?).parse::<usize>().ok());
    let reason = match config.acks {
        _ if replicas == 0 => "the primary has no replica that could take over",
        Acks::AtLeast(count) if usize::from(count.get()) >= replicas => {
            "`acks` needs every replica; remove it from the URL, or add a replica"
        }
        _ if required >= Some(replicas) => {
            "min-replicas-to-write needs every replica; lower it, or add a replica"
        }
        _ if !config.site.has_failover() => {
            "the URL has one server; a replica helps only if that name moves to it"
        }
        _ => {
            let of_voters = topology.fragile_voters(&client.dialer).await;
            return Ok(of_voters.or(unfit_replicas(&client.dialer, &online).await));
        }
    };
    Ok(Some(reason.to_owned()))
}

/// Says why a failover to the replicas in these `lines` of `INFO` would not work. A replica that cannot
/// be reached proves nothing, because clients may know it by another address.
async fn unfit_replicas(dialer: &Dialer, lines: &[&str]) -> Option<String> {
    let mut excluded = 0;
    let limit = dialer.config.timeout / 2;
    for address in lines.iter().filter_map(|line| address_of_replica(line)) {
        let ask = |credentials| dialer.in_time(&address, limit, replication(dialer, &address, credentials));
        match ask_logged_in(dialer.config.login.as_ref(), &dialer.runtime, limit / 2, ask).await {
            Ok(info) => excluded += usize::from(text(&info).lines().any(|it| it == "slave_priority:0")),
            Err(failure) if failure.kind == FailureKind::Denied || failure.is_refused_login() => {
                return Some(format!("the replica {address} refuses the user; create it on each server"));
            }
            Err(_) => {}
        }
    }
    // A cluster ignores the priority.
    (excluded == lines.len() && matches!(dialer.config.site, Site::Sentinel { .. }))
        .then(|| "each replica has replica-priority 0, so none can take over".to_owned())
}

fn address_of_replica(line: &str) -> Option<Address> {
    let (_, fields) = line.split_once(':')?;
    let field = |name| fields.split(',').find_map(|field| field.strip_prefix(name));
    let host = field("ip=").filter(|host| is_host(host))?.to_owned();
    Some(Address::Tcp { host, port: field("port=")?.parse().ok()? })
}

/// Logs in at `address`, and reads `INFO replication`.
async fn replication(
    dialer: &Dialer,
    address: &Address,
    login: Option<Credentials>,
) -> Result<Value, Failure> {
    let route = dialer.route(address).await?;
    let connection = dialer.dial(&route, dialer.security()?.as_ref(), CancellationToken::new()).await?;
    if let Some(login) = login {
        login.send(&connection).await?;
    }
    connection.send(command(&[b"INFO", b"replication"])).await
}

fn text(value: &Value) -> &str {
    if let Value::BulkString(bytes) = value { str::from_utf8(bytes).unwrap_or_default() } else { "" }
}
