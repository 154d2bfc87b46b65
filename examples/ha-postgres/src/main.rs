//! The command line of `ha-postgres`.
#![expect(clippy::print_stdout, reason = "the commands of an operator print their result")]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use ha::config::Secret;
use ha::{Config, Coordinator, Event, setting};
use ha_postgres::server::Options;
use ha_postgres::{INTERVAL, keeper, operator, proxy, sentinel};
use tokio::net::TcpListener;

const HELP: &str = "\
Usage: ha-postgres COMMAND [FLAGS]

  keeper        runs PostgreSQL on this host; start it as the user that owns the data
    --folder DIR                    holds the data folder `data`, and the keeper's files
    --listen IP:PORT                where PostgreSQL listens, for the other hosts too
    --programs DIR                  such as /usr/lib/postgresql/15/bin
    --superuser-password-file FILE  the password of `postgres`, the same on all hosts
    --patience SPAN                 how long PostgreSQL may fail to answer; default: 10s
  sentinel      chooses the primary, while it is elected
  proxy         leads clients to the primary
    --listen IP:PORT                default: 127.0.0.1:6432
  init HOST     creates the cluster, from the data on HOST if there is any
  switch HOST   makes HOST the primary
  status        shows the plan, and each keeper with its position and lag
  check         the same, but fails unless the primary serves and could be replaced

All take --url (HA_URL), --namespace, --node, --ttl, --password-file and --connect-timeout for the
store. --node names the host; default: the host name. Exit codes: 0 done, 1 failed, 2 bad settings.";

enum Command {
    Keeper(Options),
    Sentinel,
    Proxy(SocketAddr),
    Init(String),
    Switch(String),
    Status { must_be_healthy: bool },
}

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if arguments.iter().any(|argument| argument == "--help" || argument == "-h") {
        println!("{HELP}");
        return ExitCode::SUCCESS;
    }
    let (error, code) = match parse(arguments) {
        Err(error) => (error, 2),
        Ok((store, command)) => match Box::pin(run(store, command)).await {
            Ok(()) => return ExitCode::SUCCESS,
            Err(error) => (error, 1),
        },
    };
    eprintln!("ha-postgres: {error:#}");
    ExitCode::from(code)
}

async fn run(store: Config, command: Command) -> Result<()> {
    let is_daemon = store.node.is_some();
    if is_daemon {
        tracing_subscriber::fmt().with_writer(std::io::stderr).log_internal_errors(false).init();
    }
    let node = loop {
        match store.clone().connect().await {
            Err(error) if is_daemon && (error.is_transient() || error.kind() == ha::ErrorKind::Timeout) => {
                tracing::warn!("cannot connect to the store, retrying: {error}");
                tokio::time::sleep(INTERVAL).await;
            }
            connected => break connected?,
        }
    };
    let print = |text| println!("{text}");
    let work = async {
        match command {
            Command::Keeper(options) => keeper::run(&node, options).await,
            Command::Sentinel => until_terminated(&node, sentinel::run(&node, sentinel::decide)).await,
            Command::Proxy(address) => match TcpListener::bind(address).await {
                Ok(listener) => until_terminated(&node, proxy::run(&node, listener)).await,
                Err(error) => Err(error).context(format!("cannot listen on {address}")),
            },
            Command::Init(host) => operator::init(&node, &host).await.map(print),
            Command::Switch(host) => operator::switch(&node, &host).await.map(print),
            Command::Status { must_be_healthy } => operator::status(&node).await.and_then(|status| {
                print(status.text);
                ensure!(status.is_healthy || !must_be_healthy, "the cluster is not healthy");
                Ok(())
            }),
        }
    };
    let ended = tokio::select! {
        ended = Box::pin(work) => ended,
        () = until_held_back_for_good(&node), if is_daemon => {
            Err(anyhow!("the store was emptied or restored; start this daemon again, and see `status`"))
        }
    };
    if let Err(error) = node.shutdown(INTERVAL * 3).await {
        tracing::warn!("the other hosts have to wait for the ttl: {error}");
    }
    ended
}

/// After etcd is emptied, a running process gets no grant until the revisions catch up, so that its
/// tokens keep growing. These daemons compare no tokens, so a restart safely ends the wait.
async fn until_held_back_for_good(node: &Coordinator) {
    let (mut events, ttl) = (node.events(), node.granted_ttl().unwrap_or_default());
    while let Some(event) = events.next().await {
        if let Event::Discontinuity { hold, .. } = event {
            tokio::time::sleep(hold + ttl).await;
            if node.health().session.is_none() {
                return;
            }
        }
    }
    std::future::pending().await
}

async fn until_terminated(node: &Coordinator, work: impl Future<Output = Result<()>>) -> Result<()> {
    tokio::select! {
        ended = Box::pin(work) => ended,
        signal = node.terminated() => Ok(signal?),
    }
}

fn parse(arguments: Vec<String>) -> Result<(Config, Command)> {
    let (mut store, others) = Config::from_env()?.with_flags(arguments)?;
    let (mut others, mut words, mut flags) = (others.into_iter(), Vec::new(), BTreeMap::new());
    while let Some(word) = others.next() {
        if !word.starts_with("--") {
            words.push(word);
        } else if let Some((flag, value)) = word.split_once('=') {
            flags.insert(flag.to_owned(), value.to_owned());
        } else {
            flags.insert(word.clone(), others.next().with_context(|| format!("{word} needs a value"))?);
        }
    }
    let host =
        store.node.take().unwrap_or_else(|| rustix::system::uname().nodename().to_string_lossy().into());
    let command = match *words.iter().map(String::as_str).collect::<Vec<_>>() {
        ["keeper"] => Command::Keeper(keeper_options(host_name(&host)?, &mut flags)?),
        ["sentinel"] => Command::Sentinel,
        ["proxy"] => {
            Command::Proxy(address(flags.remove("--listen").as_deref().unwrap_or("127.0.0.1:6432"))?)
        }
        ["init", host] => Command::Init(host_name(host)?),
        ["switch", host] => Command::Switch(host_name(host)?),
        [word @ ("status" | "check")] => Command::Status { must_be_healthy: word == "check" },
        _ => bail!("give one of keeper, sentinel, proxy, init HOST, switch HOST, status, check; see --help"),
    };
    if let Some(flag) = flags.keys().next() {
        bail!("`{}` has no flag {flag}; see --help", words[0]);
    }
    if matches!(command, Command::Keeper(_) | Command::Sentinel | Command::Proxy(_)) {
        // Each process needs a name of its own. A drain of `db-1` covers all names `db-1/…`.
        store.node = Some(format!("{}/{}", host_name(&host)?, words[0]));
    }
    drop(store.clone().into_builder()?);
    Ok((store, command))
}

fn keeper_options(host: String, flags: &mut BTreeMap<String, String>) -> Result<Options> {
    let patience = flags.remove("--patience").map(|text| setting::duration(&text).context("--patience"));
    let patience = patience.transpose()?.unwrap_or(Duration::from_secs(10));
    ensure!((1..=3_600).contains(&patience.as_secs()), "--patience is from 1s to 1h");
    let mut needed =
        |flag| flags.remove(flag).with_context(|| format!("the keeper needs {flag}; see --help"));
    let existing =
        |path: String| PathBuf::from(&path).canonicalize().with_context(|| format!("cannot use {path}"));
    let (folder, programs) = (existing(needed("--folder")?)?, existing(needed("--programs")?)?);
    for program in ["initdb", "pg_ctl", "pg_basebackup", "pg_rewind"] {
        ensure!(programs.join(program).is_file(), "--programs: {} has no {program}", programs.display());
    }
    let address = address(&needed("--listen")?)?;
    let is_reachable = !address.ip().is_unspecified() && address.port() != 0;
    ensure!(is_reachable, "other hosts cannot connect to {address}; give this host's address and a port");
    let file = needed("--superuser-password-file")?;
    let text = std::fs::read_to_string(&file).with_context(|| format!("cannot read {file}"))?;
    let password = setting::password(&text);
    ensure!(!password.is_empty() && !password.contains(['\n', '\r']), "{file} must have one line of text");
    ensure!(!rustix::process::geteuid().is_root(), "PostgreSQL does not run as root; use the data's owner");
    Ok(Options { host, folder, programs, address, password: Secret::new(password), patience })
}

fn address(text: &str) -> Result<SocketAddr> {
    setting::trimmed(text).parse().with_context(|| format!("--listen {text:?}: give IP:PORT"))
}

/// PostgreSQL compares standby names case-insensitively, and truncates them to 63 bytes.
fn host_name(text: &str) -> Result<String> {
    let name = setting::trimmed(text).to_ascii_lowercase();
    let is_plain = name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it));
    ensure!(is_plain && (1..64).contains(&name.len()), "{text:?}: a host has up to 63 of a-z 0-9 - _ .");
    Ok(name)
}
