//! The certificate authorities that the system trusts.

use std::ffi::OsString;
use std::sync::Mutex;
use std::time::Duration;

use rustls::RootCertStore;
use tokio::time::Instant;

/// They are in more than a hundred files, and a backend may connect for each renewal.
const KEPT_FOR: Duration = Duration::from_secs(5 * 60);
const VARIABLES: [&str; 2] = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

static KEPT: Mutex<Option<Kept>> = Mutex::new(None);

struct Kept {
    roots: RootCertStore,
    read_at: Instant,
    variables: [Option<OsString>; 2],
}

/// Returns the authorities, as they were at most a few minutes ago.
pub(super) fn system_roots() -> RootCertStore {
    // In a fork, the lock may belong to a thread that no longer exists.
    let Ok(mut kept) = KEPT.try_lock() else { return read() };
    let variables = VARIABLES.map(std::env::var_os);
    if let Some(kept) =
        kept.as_ref().filter(|it| it.variables == variables && it.read_at.elapsed() < KEPT_FOR)
    {
        return kept.roots.clone();
    }
    let roots = read();
    if !roots.is_empty() {
        *kept = Some(Kept { roots: roots.clone(), read_at: Instant::now(), variables });
    }
    roots
}

fn read() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    // Skip system certificates of a kind that is no longer supported.
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    roots
}
