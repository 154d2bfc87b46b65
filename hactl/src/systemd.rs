//! Notifications for `Type=notify` units. Without systemd, they do nothing.

use std::time::Duration;

use ha::spi::Visible;

/// These variables are meant only for `hactl`, so commands do not inherit them.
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

fn notify(state: &str) {
    if let Err(error) = ha::systemd::notify(state) {
        tracing::debug!("{error}");
    }
}
