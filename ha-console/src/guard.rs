//! Rejects cross-site requests, and sets headers so that browsers run only the console's scripts.
//!
//! Any site can make a browser send requests to loopback. `Origin` and `Sec-Fetch-Site` identify
//! those. A site can also point its own name at loopback (DNS rebinding), which makes its requests
//! same-origin. Only `Host` identifies those.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::shared::Refusal;

/// With Trusted Types, the browser itself refuses to turn a string into markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'";

const HEADERS: [(&str, &str); 6] = [
    ("cache-control", "no-store"),
    ("content-security-policy", POLICY),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "same-origin"),
    // Without this, nginx buffers server-sent events.
    ("x-accel-buffering", "no"),
    ("x-content-type-options", "nosniff"),
];

/// `hosts` are the names allowed in addition to loopback.
pub(crate) async fn check(State(hosts): State<Arc<[String]>>, request: Request, next: Next) -> Response {
    let mut response = match objection(&request, &hosts) {
        Some(reason) => Refusal(StatusCode::FORBIDDEN, reason.to_owned()).into_response(),
        None => next.run(request).await,
    };
    for (name, value) in HEADERS {
        response.headers_mut().insert(HeaderName::from_static(name), HeaderValue::from_static(value));
    }
    response
}

/// Extracts the lowercase host and port from a user-supplied address.
pub(crate) fn authority_of(address: &str) -> String {
    let address = address.trim();
    let rest = address.split_once("://").map_or(address, |(_, rest)| rest);
    let authority = rest.split('/').next().unwrap_or(rest).to_ascii_lowercase();
    match authority.parse() {
        Ok(IpAddr::V6(address)) => format!("[{address}]"),
        _ => authority,
    }
}

fn objection(request: &Request, allowed: &[String]) -> Option<&'static str> {
    let text = |name: &str| request.headers().get(name).map(|value| value.to_str().unwrap_or_default());
    // HTTP/2 has the host in the URI.
    let host = text("host").or(request.uri().authority().map(Authority::as_str));
    let host = host.unwrap_or_default().to_ascii_lowercase();
    if !is_own(&host, allowed) {
        return Some(
            "the console does not answer under this host name; allow it with `hactl console --host NAME`, \
             or with `Console::allow_host`",
        );
    }
    let is_foreign = |origin: String| origin != host && !allowed.contains(&origin);
    let has_foreign_origin = text("origin").map(authority_of).is_some_and(is_foreign);
    // A link on another site may open the page.
    let is_embedded = matches!(text("sec-fetch-site"), Some("cross-site" | "same-site"))
        && text("sec-fetch-dest") != Some("document");
    (has_foreign_origin || is_embedded).then_some(
        "the request comes from another origin; if that is a proxy of the console, allow its host and port",
    )
}

/// Ignores the port, because tunnels and containers change it.
fn is_own(host: &str, allowed: &[String]) -> bool {
    let Some(name) = without_port(host) else { return false };
    let is_loopback = name.trim_matches(['[', ']']).parse().is_ok_and(|it: IpAddr| it.is_loopback());
    is_loopback || name == "localhost" || allowed.iter().any(|it| without_port(it).as_ref() == Some(&name))
}

fn without_port(authority: &str) -> Option<String> {
    if authority.contains('@') {
        return None;
    }
    let parsed: Authority = authority.parse().ok()?;
    Some(parsed.host().to_owned())
}
