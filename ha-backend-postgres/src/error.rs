//! From the errors of the client to the kinds of the toolkit, each with its remedy.

use std::error::Error as _;

use ha_core::{Error, ErrorKind};

use crate::config::Endpoint;

/// The SQLSTATE of an answer that most members lack.
pub(crate) const OUTVOTED: &str = "HA004";

/// The error of an `operation` that failed at `endpoint`.
pub(crate) fn translate(operation: &'static str, endpoint: &Endpoint, error: tokio_postgres::Error) -> Error {
    let (kind, reason) = match error.as_db_error() {
        Some(refusal) => of_server(refusal.code().code(), refusal.message()),
        None => of_client(&error.source().map_or(error.to_string(), |cause| format!("{error}: {cause}"))),
    };
    let translated = Error::new(kind, operation).on(format_args!("on {endpoint}")).because(reason);
    let translated = translated.with_store_full(error.code().is_some_and(|state| state.code() == "53100"));
    // A refused login quotes the user, which may be a password whose colon was forgotten.
    if kind == ErrorKind::Denied { translated } else { translated.with_source(error) }
}

/// Like [`translate`], for a login. `password` says where the password came from.
pub(crate) fn translate_login(
    operation: &'static str,
    endpoint: &Endpoint,
    password: Option<&str>,
    error: tokio_postgres::Error,
) -> Error {
    match error.as_db_error().and_then(|refusal| of_login(refusal.code().code(), refusal.message(), password))
    {
        Some((kind, reason)) => Error::new(kind, operation).on(format_args!("on {endpoint}")).because(reason),
        None => translate(operation, endpoint, error),
    }
}

/// The error for an answer that the procedures of this format do not give.
pub(crate) fn malformed(operation: &'static str, mismatch: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::Corrupt, operation)
        .because(format!("the answer of the server is malformed ({mismatch}); were the tables or routines of the schema edited?"))
}

/// The failure of a shared call, for one of its callers.
pub(crate) fn for_operation(cause: &Error, operation: &'static str) -> Error {
    Error::new(cause.kind(), operation)
        .on(cause.subject())
        .because(cause.reason())
        .with_store_full(cause.is_store_full())
}

/// The SQLSTATE that PostgreSQL has for the cause of a refusal.
fn cause<'a>(code: &'a str, message: &str) -> &'a str {
    // PgBouncer has one code for all its errors.
    match code {
        "08P01" if message.contains("authentication failed") || message.contains("no such user") => "28P01",
        "08P01" if message.contains("no such database") => "3D000",
        "08P01" if message.contains("no more connections") => "53300",
        "08P01" if message.contains("SSL required") => "28000",
        // A prepared call names a type that was dropped since.
        "XX000" if message.contains("cache lookup failed") => "42704",
        code => code,
    }
}

/// The refusals that mean something else during a login, when no SQL of the store has run.
fn of_login(code: &str, message: &str, password: Option<&str>) -> Option<(ErrorKind, String)> {
    let of_options = || {
        (
            ErrorKind::InvalidInput,
            format!("{message}; correct `options` in the url or the service file, or PGOPTIONS"),
        )
    };
    Some(match cause(code, message) {
        "28P01" => {
            let reason = format!(
                "the server refuses the user or the password; check both, the password is from {}",
                password?
            );
            (ErrorKind::Denied, reason)
        }
        "42501" if message.contains("database") => {
            (ErrorKind::Denied, format!("{message}; grant CONNECT on the database to this role"))
        }
        "08P01" if message.contains("startup parameter") => of_options(),
        "55P02" | "0A000" => of_options(),
        code if code.starts_with("22") || code.starts_with("42") => of_options(),
        _ => return None,
    })
}

fn of_server(code: &str, message: &str) -> (ErrorKind, String) {
    use ErrorKind::{Corrupt, Denied, InvalidInput, Unavailable};
    let code = cause(code, message);
    let advise = |kind, advice: &str| (kind, format!("{message}; {advice}"));
    match code {
        "28P01" => (Denied, "the server refuses the user or the password; check both".into()),
        "28000" => (
            Denied,
            "the server refuses the login; check that the role exists and may log in, and that \
             pg_hba.conf admits it from this host with this sslmode and client certificate"
                .into(),
        ),
        "3D000" => advise(InvalidInput, "create the database, or correct its name in the url"),
        "42501" => advise(
            Denied,
            "an administrator installs the store with what `hactl postgres-schema` prints, and admits \
             this role with what `hactl postgres-schema --role ROLE` prints",
        ),
        "53300" => {
            advise(Unavailable, "a process needs up to three; raise the limit, or connect through a pooler")
        }
        "54001" => advise(ErrorKind::Incompatible, "raise max_stack_depth"),
        _ if code.starts_with("54") => advise(ErrorKind::TooLarge, "that is a limit of the server"),
        "53100" => advise(Unavailable, "make room on the disk of the server"),
        "25006" => advise(Unavailable, "the server is not the primary; name all servers in the url"),
        "HA002" => advise(Unavailable, "set synchronous_standby_names, or remove failover=sync from the url"),
        "HA003" => advise(Unavailable, "try again"),
        OUTVOTED => advise(Unavailable, "check that the standbys stream from this server, and keep up"),
        "55P03" => advise(Unavailable, "look in pg_locks for a transaction that holds a lock of the store"),
        "3F000" | "42P01" | "42704" | "42883" => advise(Unavailable, "was the schema of the store dropped?"),
        _ if ["0A", "21", "22", "23", "42", "P0", "XX"].iter().any(|class| code.starts_with(class)) => {
            advise(Corrupt, &format!("the log of the server has more on this SQLSTATE {code}"))
        }
        _ => (Unavailable, format!("{message} (SQLSTATE {code})")),
    }
}

/// The client tells its errors apart only by their texts.
fn of_client(text: &str) -> (ErrorKind, String) {
    if let Some(at) = text.find("the server asks for a login by") {
        return (ErrorKind::Denied, text[at..].to_owned());
    }
    let advice = [
        ("password missing", "the server asks for one; add it to the url, or to PGPASSWORD or ~/.pgpass"),
        ("this build has none", "turn on the feature `tls`, or accept plain text with sslmode=disable"),
        ("does not support TLS", "turn `ssl` on in the server, or choose another sslmode"),
        (
            "certificate: Revoked",
            "a revocation list names the server's certificate, or an authority above it",
        ),
        (
            "UnknownRevocationStatus",
            "sslcrl, sslcrldir or root.crl needs a list of each authority in the chain",
        ),
        ("revocation list", "get a current list from the authority, for sslcrl, sslcrldir or root.crl"),
        (
            "ProtocolVersion",
            "check ssl_min_protocol_version and ssl_max_protocol_version, also in the server",
        ),
        ("invalid peer certificate", "check sslrootcert, and that the certificate names this host"),
        ("fatal alert: UnknownCA", "the server does not trust the authority of sslcert"),
        ("fatal alert: Certificate", "the server refuses the certificate in sslcert"),
        ("channel binding", "channel_binding=require needs TLS and a login by scram-sha-256"),
        ("unsupported authentication", "let pg_hba.conf ask for a password or a certificate"),
    ];
    match advice.iter().find(|(sign, _)| text.contains(sign)) {
        Some((_, advice)) => (ErrorKind::Denied, format!("{text}; {advice}")),
        None => (ErrorKind::Unavailable, text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_refusal_has_its_kind_and_its_remedy() {
        use ErrorKind::{Corrupt, Denied, InvalidInput, Unavailable};
        for (code, message, kind, remedy) in [
            ("28P01", "failed for user \"trustno1\"", Denied, "check both"),
            ("28000", "role \"trustno1\" does not exist", Denied, "pg_hba.conf"),
            ("08P01", "SASL authentication failed", Denied, "check both"),
            ("08P01", "no such database: x", InvalidInput, "create the database"),
            ("08P01", "no more connections allowed", Unavailable, "raise the limit"),
            ("08P01", "query_wait_timeout", Unavailable, "query_wait_timeout"),
            ("42501", "permission denied", Denied, "postgres-schema"),
            ("25006", "read-only transaction", Unavailable, "name all servers"),
            ("3F000", "no schema", Unavailable, "dropped"),
            ("40P01", "deadlock detected", Unavailable, "40P01"),
            ("57P01", "terminating connection", Unavailable, "57P01"),
            ("54001", "stack depth limit exceeded", ErrorKind::Incompatible, "max_stack_depth"),
            ("23505", "duplicate key", Corrupt, "log of the server"),
        ] {
            let (found, reason) = of_server(code, message);
            assert_eq!(found, kind, "{code} {message}");
            assert!(reason.contains(remedy) && !reason.contains("trustno1"), "{reason}");
        }
    }
}
