//! The login by Kerberos, for the transport on `zookeeper-client`.

use libgssapi::context::{ClientCtx, CtxFlags};
use libgssapi::credential::{Cred, CredUsage};
use libgssapi::name::Name;
use libgssapi::oid::{GSS_MECH_KRB5, GSS_NT_HOSTBASED_SERVICE, OidSet};
use zookeeper_client::{GssapiSaslOptions, SaslOptions};

use super::servers::{ConnectError, Server, host_of};
use crate::error::{Failure, FailureKind};

/// The error codes of Kerberos that have a remedy of their own.
const UNKNOWN_SERVICE: i32 = -1_765_328_377;
const KDC_UNREACHABLE: i32 = -1_765_328_228;

/// Gets a ticket for `server`, and returns the options with which the crate presents it.
///
/// The crate would get the ticket by itself. But it would block the thread that renews sessions
/// while it waits for the KDC, and it would not return the cause of a failure. Now it finds the
/// ticket in the credential cache.
pub(super) async fn login(
    service: &str,
    host: Option<&str>,
    server: &Server,
) -> Result<GssapiSaslOptions, ConnectError> {
    let host = host.unwrap_or_else(|| host_of(&server.name).trim_matches(['[', ']']));
    let service = service.to_owned();
    let host = host.to_owned();
    let getting = tokio::task::spawn_blocking(move || {
        get_ticket(&service, &host).map(|()| SaslOptions::gssapi().with_username(service).with_hostname(host))
    });
    getting.await.map_err(ConnectError::unreachable)?.map_err(ConnectError::Failed)
}

fn get_ticket(service: &str, host: &str) -> Result<(), Failure> {
    let credentials = own_credentials().map_err(|error| {
        Failure::new(FailureKind::Denied, format_args!("this process has no valid Kerberos ticket: {error}"))
            .advise("run kinit, or name a credential cache in KRB5CCNAME or a keytab in KRB5_CLIENT_KTNAME")
    })?;
    let target = Name::new(format!("{service}@{host}").as_bytes(), Some(&GSS_NT_HOSTBASED_SERVICE));
    let token = target.and_then(|target| {
        ClientCtx::new(Some(credentials), target, CtxFlags::empty(), Some(&GSS_MECH_KRB5)).step(None, None)
    });
    token.map(drop).map_err(|error| {
        let text = format!("there is no Kerberos ticket for {service}/{host}: {error}");
        match error.minor.cast_signed() {
            KDC_UNREACHABLE => Failure::new(FailureKind::NotSent, text),
            UNKNOWN_SERVICE => Failure::new(FailureKind::Denied, text)
                .advise("set principal=SERVICE/HOST to the principal in the servers' JAAS file"),
            _ => Failure::new(FailureKind::Denied, text).advise("check the tickets with klist, or run kinit"),
        }
    })
}

fn own_credentials() -> Result<Cred, libgssapi::error::Error> {
    let mut mechanisms = OidSet::new()?;
    mechanisms.add(&GSS_MECH_KRB5)?;
    Cred::acquire(None, None, CredUsage::Initiate, Some(&mechanisms))
}
