//! Turns the errors of `kube` into those of the toolkit.

use ha_core::{Error, ErrorKind};

use crate::Right;

/// The HTTP status, if the API server has answered.
pub(crate) fn status(error: &kube::Error) -> Option<u16> {
    if let kube::Error::Api(status) = error { Some(status.code) } else { None }
}

/// The error of a request that needed `right` in the Kubernetes `namespace`.
pub(crate) fn of_request(right: &Right, namespace: &str, error: kube::Error) -> Error {
    let failed = |kind| {
        Error::new(kind, format!("{} {}", right.verb, right.resource)).on(format_args!(
            "{}in the Kubernetes namespace {namespace:?}",
            right.name.as_ref().map(|name| format!("{name:?} ")).unwrap_or_default()
        ))
    };
    let status = match error {
        kube::Error::Api(status) => status,
        kube::Error::Auth(_) => return of_client(error),
        error => {
            return failed(ErrorKind::Unavailable)
                .because("no answer from the API server")
                .with_source(error);
        }
    };
    let message = &status.message;
    match status.code {
        401 => failed(ErrorKind::Denied)
            .because("the API server does not accept the credentials; has the token or certificate expired?"),
        // A quota or an admission policy also answers 403.
        403 if message.contains(" cannot ") => {
            failed(ErrorKind::Denied).because(format_args!("{message}; add this rule to its Role: {right}"))
        }
        403 => failed(ErrorKind::Denied).because(message),
        404 => failed(ErrorKind::InvalidInput)
            .because(format_args!("{message}; create it, or name another with ?namespace= in the url")),
        413 => failed(ErrorKind::TooLarge).because(message),
        400 | 422 => failed(ErrorKind::Denied).because(format_args!("the API server rejects it: {message}")),
        code => {
            failed(ErrorKind::Unavailable).because(format_args!("the API server answers {code}: {message}"))
        }
    }
}

/// The error of building a client, or of renewing its credentials. No request was sent.
pub(crate) fn of_client(error: kube::Error) -> Error {
    let failed = |kind| Error::new(kind, "set up the Kubernetes client");
    // These errors show the environment and the output of a login plugin, or the password of a proxy.
    match error {
        kube::Error::Auth(_) => failed(ErrorKind::Denied).because(
            "the token file or the login plugin gives no credentials; `kubectl auth whoami` shows why",
        ),
        kube::Error::ProxyProtocolDisabled { .. } | kube::Error::ProxyProtocolUnsupported { .. } => {
            failed(ErrorKind::Unsupported)
                .because("only HTTP proxies are supported; check proxy-url and HTTPS_PROXY")
        }
        error => failed(ErrorKind::InvalidInput).because("check its certificates").with_source(error),
    }
}
