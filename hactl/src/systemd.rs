//! Notifications for units of `Type=notify`. Without systemd they go nowhere.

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

fn notify(state: &str) {
    if let Err(error) = ha::systemd::notify(state) {
        tracing::debug!("{error}");
    }
}
