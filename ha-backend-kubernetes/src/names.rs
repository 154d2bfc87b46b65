//! The names of the objects. They are part of the stored format.

use ha_core::spi::{Name, SessionId};
use sha2::{Digest, Sha256};

/// The label of each Lease. Its value is the name of the ConfigMap. On a ConfigMap with other data, it
/// allows the backend to add its state.
pub(crate) const OWNER_LABEL: &str = "ha-toolkit-state";

/// The annotation of a Lease that has its content.
pub(crate) const LEASE_KEY: &str = "ha-toolkit-session";

/// The annotation of the ConfigMap that shows people who leads. The backend never reads it.
pub(crate) const LEADERS_KEY: &str = "ha-toolkit-leaders";

/// The key in the `binaryData` of the ConfigMap.
pub(crate) const STATE_KEY: &str = "state";

/// The rule of [`is_label`], for errors.
pub(crate) const LABEL: &str = "it has 1 to 63 lowercase letters, digits and `-`, with no `-` at either end";

/// Whether `text` is a DNS label, as the name of a Kubernetes namespace must be.
pub(crate) fn is_label(text: &str) -> bool {
    (1..=63).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
        && text.trim_matches('-') == text
}

/// The ConfigMap of a namespace of the toolkit: `ha-platform` for `platform`.
///
/// Any other text gets its hash behind a dot, which no plain name contains.
pub(crate) fn config_map(namespace: &Name) -> String {
    let plain = format!("ha-{namespace}");
    if is_label(&plain) {
        return plain;
    }
    let readable: String = namespace.as_str().chars().filter(char::is_ascii_alphanumeric).take(24).collect();
    let hash = hex::encode(&Sha256::digest(namespace.as_str())[..16]);
    format!("{}.{hash}", format!("ha-{}", readable.to_ascii_lowercase()).trim_end_matches('-'))
}

pub(crate) fn lease(config_map: &str, session: &SessionId) -> String {
    format!("{config_map}.{session}")
}

/// The session of the Lease `name`, if that belongs to `config_map`.
pub(crate) fn session(config_map: &str, name: &str) -> Option<SessionId> {
    SessionId::parse(name.strip_prefix(config_map)?.strip_prefix('.')?).ok()
}
