//! Refuses requests of other sites, and tells the browser to run nothing but the console.
//!
//! A page of any site can make a browser send requests to loopback. `Origin` and `Sec-Fetch-Site`
//! reveal those. A site can also point its own name at loopback, and is then of the same origin.
//! Only `Host` reveals that.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::shared::Refusal;

/// With trusted types, the browser itself refuses to make markup from a string.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
    img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
    require-trusted-types-for 'script'; trusted-types 'none'";

const HEADERS: [(&str, &str); 6] = [
    ("cache-control", "no-store"),
    ("content-security-policy", POLICY),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "same-origin"),
    // Without this, nginx holds server-sent events back.
    ("x-accel-buffering", "no"),
    ("x-content-type-options", "nosniff"),
];

/// `hosts` are the names beside loopback.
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

/// The host and the port in an address as people write it, in lowercase.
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

/// The port does not count, because tunnels and containers change it.
fn is_own(host: &str, allowed: &[String]) -> bool {
    let Some(name) = without_port(host) else { return false };
    let is_loopback = name.trim_matches(['[', ']']).parse().is_ok_and(|it: IpAddr| it.is_loopback());
    is_loopback || name == "localhost" || allowed.iter().any(|it| without_port(it).as_ref() == Some(&name))
}

fn without_port(authority: &str) -> Option<String> {
    let parsed: Authority = authority.parse().ok().filter(|_| !authority.contains('@'))?;
    Some(parsed.host().to_owned())
}
