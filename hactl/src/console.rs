//! `hactl console`: serves the page of `ha-console`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};

use ha_console::{Console, Login};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::daemon::{Control, Exit, beside};
use crate::failure::{Failure, Result};
use crate::settings::{self, Role, Settings};
use crate::{output, systemd};

const DEFAULT_PORT: u16 = 7070;
/// The size limit protects against an endless file, such as a device.
const TOKEN_BYTES: usize = 1024;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// A port on loopback, or an address with a port
    #[arg(long, value_name = "ADDRESS", value_parser = address, default_value = "127.0.0.1:7070")]
    listen: SocketAddr,
    /// An additional host name that browsers use to reach the console; may be repeated
    #[arg(long = "host", value_name = "NAME")]
    hosts: Vec<String>,
    /// Lets users with the token transfer, drain, pause, redrive, cancel, delete dead letters and run jobs
    #[arg(long)]
    allow_changes: bool,
    /// A file that contains the login token; default: a new token, printed as a link
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Lets every client view the console without the token, as behind a proxy that has its own login
    #[arg(long)]
    public: bool,
    /// Shows the payloads, headers and results of items, and the values in registries
    #[arg(long)]
    show_payloads: bool,
}

pub(crate) async fn run(settings: Settings, options: Options) -> Result<Exit> {
    let login = options.login()?;
    let listener = std::net::TcpListener::bind(options.listen).map_err(|error| {
        Failure::own(format!("listen on {}", options.listen))(format!("{error}; choose another --listen"))
    })?;
    let address = listener.local_addr().map_err(Failure::own("read the local address"))?;
    let control = Control::of_process(true)?;
    // The wait for the store is unbounded, and must not block the boot.
    systemd::ready();
    let serve = async {
        let obstacle = watch::Sender::new("it has not answered yet".to_owned());
        let shown = obstacle.subscribe();
        let waiting = Console::waiting(options.hosts(), move || shown.borrow().clone());
        let connect = settings
            .connect_reporting(&Role::Observer, |error| drop(obstacle.send_replace(error.to_string())));
        let connect = beside(connect, axum::serve(clone_listener(&listener)?, waiting).into_future());
        let Some(node) = control.unless_stopped(connect).await else {
            return Ok(Exit::SUCCESS);
        };
        let node = node?;
        options.announce(&settings, address, login.as_ref())?;
        let router = options.console(node.clone(), login).into_router();
        let served =
            control.unless_stopped(axum::serve(clone_listener(&listener)?, router).into_future()).await;
        settings::leave(&node).await;
        served.transpose().map(|_| Exit::SUCCESS).map_err(Failure::own("serve the console"))
    };
    beside(Box::pin(serve), systemd::feed_watchdog()).await
}

/// Duplicates the listener, so that the port stays open from one server to the next.
fn clone_listener(listener: &std::net::TcpListener) -> Result<TcpListener> {
    let shared = listener.set_nonblocking(true).and_then(|()| TcpListener::from_std(listener.try_clone()?));
    shared.map_err(Failure::own("serve the console"))
}

impl Options {
    fn login(&self) -> Result<Option<Login>> {
        match &self.token_file {
            Some(file) => read_token(file).map(Some),
            None => Ok((self.allow_changes || !self.public).then(Login::random).transpose()?),
        }
    }

    fn hosts(&self) -> Vec<String> {
        let own = Some(self.listen.ip()).filter(|ip| !ip.is_unspecified()).map(|ip| ip.to_string());
        self.hosts.iter().cloned().chain(own).collect()
    }

    fn console(&self, node: ha::Coordinator, login: Option<Login>) -> Console {
        let console = self.hosts().iter().fold(Console::new(node), |it, host| it.allow_host(host));
        let console = login
            .into_iter()
            .fold(console, if self.allow_changes { Console::allow_changes } else { Console::login });
        let console = if self.public { console.public() } else { console };
        if self.show_payloads { console.show_payloads() } else { console }
    }

    /// Prints the link. A token read from a file is omitted, to keep it out of logs.
    fn announce(&self, settings: &Settings, mut address: SocketAddr, login: Option<&Login>) -> Result<()> {
        if !address.ip().is_loopback() {
            let exposed =
                if self.public { "every client can view it" } else { "its token crosses the network" };
            tracing::warn!("the console on {address} does not use TLS, and {exposed}");
        }
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        let fragment = match login {
            Some(login) if self.token_file.is_none() => format!("#login={}", login.token()),
            _ => String::new(),
        };
        let url = format!("http://{address}/{fragment}");
        systemd::status(format_args!("serving on {address}"));
        output::show(settings.flags.json, json!({ "url": url }), &url)
    }
}

fn read_token(file: &Path) -> Result<Login> {
    let refuse = |reason: &dyn std::fmt::Display| {
        Failure::usage(format_args!("cannot use --token-file {}: {reason}", file.display()))
    };
    let text = std::fs::File::open(file).and_then(|file| ha::setting::read_text(file, TOKEN_BYTES));
    let text = text.map_err(|error| refuse(&error))?;
    Login::new(&text).map_err(|error| refuse(&error.reason()))
}

/// Parses `8080`, `:8080`, `10.0.0.5`, `localhost:8080` and `[::1]:8080`.
fn address(text: &str) -> std::result::Result<SocketAddr, String> {
    let text = ha::setting::trimmed(text);
    if let Ok(port) = text.strip_prefix(':').unwrap_or(text).parse::<u16>() {
        return Ok((Ipv4Addr::LOCALHOST, port).into());
    }
    if let Ok(ip) = text.parse::<IpAddr>() {
        return Ok((ip, DEFAULT_PORT).into());
    }
    let found = text.to_socket_addrs().ok().and_then(|mut addresses| addresses.next());
    found.ok_or_else(|| "write a port, or an address and a port, such as 127.0.0.1:7070".to_owned())
}

#[cfg(test)]
mod tests {
    use super::address;

    #[test]
    fn a_port_alone_is_on_loopback() {
        for (text, expected) in [
            ("8080", "127.0.0.1:8080"),
            (" :8080\n", "127.0.0.1:8080"),
            ("0.0.0.0", "0.0.0.0:7070"),
            ("[::1]:80", "[::1]:80"),
        ] {
            assert_eq!(address(text).unwrap().to_string(), expected);
        }
        for text in ["", "70000", "127.0.0.1:http"] {
            assert!(address(text).is_err(), "{text}");
        }
    }
}
