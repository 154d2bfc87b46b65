//! Turns the errors of `kube` into those of the toolkit.

use std::time::Duration;

use ha_core::{Error, ErrorKind};
use kube::client::AuthError;
use kube::core::Status;

use crate::Right;
use crate::client::Overloaded;

/// Whether the API server itself says that a named object does not exist. A proxy, or a server that is
/// starting, answers 404 for objects that do.
pub(crate) fn is_absent(error: &kube::Error) -> bool {
    let names_it = |status: &Status| status.details.as_ref().is_some_and(|details| !details.name.is_empty());
    matches!(error, kube::Error::Api(status) if status.reason == "NotFound" && names_it(status))
}

/// Whether the object exists already, or has another version.
pub(crate) fn is_conflict(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 409)
}

/// Turns the answer for an absent object into `None`. Unlike `Api::get_opt`, it trusts no other 404.
pub(crate) fn if_present<T>(answer: Result<T, kube::Error>) -> Result<Option<T>, kube::Error> {
    match answer {
        Err(error) if is_absent(&error) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Whether the credentials are missing or not accepted.
pub(crate) fn is_of_login(error: &kube::Error) -> bool {
    match error {
        kube::Error::Api(status) => status.code == 401,
        kube::Error::Auth(_) => true,
        kube::Error::Service(cause) => cause.is::<AuthError>(),
        _ => false,
    }
}

/// The pause that the API server has asked for.
pub(crate) fn retry_after(error: &kube::Error) -> Option<Duration> {
    let kube::Error::Service(cause) = error else { return None };
    cause.downcast_ref::<Overloaded>().map(|answer| answer.pause)
}

/// The error of a request that needed `right` in the Kubernetes `namespace`.
pub(crate) fn of_request(right: &Right, namespace: &str, error: kube::Error) -> Error {
    let failed = |kind| {
        Error::new(kind, format!("{} {}", right.verb, right.resource)).on(format_args!(
            "{}in the Kubernetes namespace {namespace:?}",
            right.name.as_ref().map(|name| format!("{name:?} ")).unwrap_or_default()
        ))
    };
    let lacks_namespace = is_absent(&error);
    let status = match error {
        kube::Error::Api(status) => status,
        kube::Error::Auth(_) => return no_credentials(),
        kube::Error::Service(cause) if cause.is::<AuthError>() => return no_credentials(),
        kube::Error::Service(cause) if cause.is::<Overloaded>() => {
            return failed(ErrorKind::Unavailable).because(cause);
        }
        error => return failed(ErrorKind::Unavailable).because(unanswered(&error)),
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
        404 if lacks_namespace => failed(ErrorKind::InvalidInput)
            .because(format_args!("{message}; create it, or name another with ?namespace= in the url")),
        413 => failed(ErrorKind::TooLarge).because(message),
        400 | 422 => failed(ErrorKind::Denied).because(format_args!("the API server rejects it: {message}")),
        code => {
            failed(ErrorKind::Unavailable).because(format_args!("the API server answers {code}: {message}"))
        }
    }
}

/// Why a request has no answer. Only the innermost cause tells a closed port from a wrong certificate.
fn unanswered(error: &(dyn std::error::Error + 'static)) -> String {
    let cause =
        std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error).to_string();
    if cause.contains("certificate") {
        format!("no secure connection to the API server: {cause}; check the certificates in the kubeconfig")
    } else {
        format!("no answer from the API server: {cause}")
    }
}

/// The cause is left out, because it shows the environment and the output of a login plugin.
pub(crate) fn no_credentials() -> Error {
    Error::new(ErrorKind::Denied, "log in to Kubernetes")
        .because("the token file or the login plugin gives no credentials; `kubectl auth whoami` shows why")
}

/// The error of building a client.
pub(crate) fn of_client(error: kube::Error) -> Error {
    match error {
        kube::Error::Auth(_) => no_credentials(),
        error => Error::new(ErrorKind::InvalidInput, "set up the Kubernetes client")
            .because("check its certificates")
            .with_source(error),
    }
}
