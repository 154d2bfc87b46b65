//! `NO_PROXY`, as `kubectl` reads it.

use std::net::IpAddr;

use http::Uri;
use hyper_util::client::proxy::matcher::Matcher;

/// Whether requests for `server` bypass the proxy of the environment. `exempt` is `NO_PROXY`.
pub(crate) fn is_direct(server: &Uri, exempt: &str) -> bool {
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_local =
        host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    // The matcher knows neither ports nor `*.` before a domain.
    let port = format!(":{}", server.port_u16().unwrap_or(443));
    let entries = exempt.split(',').map(|entry| entry.trim().trim_end_matches(&port));
    let entries: Vec<&str> =
        entries.map(|it| it.strip_prefix("*.").unwrap_or(it).trim_matches(['[', ']'])).collect();
    let matcher = Matcher::builder().all("http://proxy").no(entries.join(",")).build();
    is_local || entries.contains(&"*") || matcher.intercept(server).is_none()
}
