//! Notifications for units of `Type=notify`. Without systemd they go nowhere.

use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use ha::spi::Visible;

/// Meant for `hactl` alone, so no command inherits them.
pub(crate) const VARIABLES: [&str; 3] = ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"];

pub(crate) fn ready() {
    notify("READY=1");
}

/// Sets the line that `systemctl status` shows.
pub(crate) fn status(text: impl std::fmt::Display) {
    notify(&format!("STATUS={}", Visible(text)));
}

/// Feeds the watchdog of the unit for as long as it is polled.
pub(crate) async fn feed_watchdog() {
    let Some(micros) = std::env::var("WATCHDOG_USEC").ok().and_then(|text| text.parse().ok()) else { return };
    loop {
        notify("WATCHDOG=1");
        tokio::time::sleep(Duration::from_micros(micros) / 3).await;
    }
}

fn notify(text: &str) {
    let Ok(path) = std::env::var("NOTIFY_SOCKET") else { return };
    let send = || {
        let address = match path.strip_prefix('@') {
            Some(name) => SocketAddr::from_abstract_name(name),
            None => SocketAddr::from_pathname(&path),
        }?;
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        socket.send_to_addr(text.as_bytes(), &address)
    };
    if let Err(error) = send() {
        tracing::debug!(%error, "systemd was not notified");
    }
}
