//! The `doctor` check for Kubernetes permissions.

use ha::spi::Name;
use ha_backend_kubernetes::{Examination, KubernetesBackend, KubernetesConfig};

use crate::failure::{Cause, Failure, Result};
use crate::settings::Settings;

/// Asks the API server for this user's permissions. Returns `None` for other stores, or if the
/// server does not respond; connecting then reports the cause.
pub(super) async fn examine(settings: &Settings) -> Option<Examination> {
    let config = KubernetesConfig::from_url(settings.config.url.as_ref()?).ok()?;
    let namespace = Name::parse(settings.config.namespace.as_deref().unwrap_or("default")).ok()?;
    KubernetesBackend::new(config).examine(&namespace).await.ok()
}

/// Returns one finding per missing permission, or a single finding that none is missing.
pub(super) fn findings(found: &Examination) -> Vec<Result<String>> {
    let Examination { namespace, config_map, missing, .. } = found;
    if missing.is_empty() {
        return vec![Ok(format!(
            "enough for the ConfigMap {config_map} in the Kubernetes namespace {namespace}"
        ))];
    }
    let advice = format!("add this rule to the Role in the Kubernetes namespace {namespace}");
    missing.iter().map(|right| Err(Failure::new(Cause::Denied, format_args!("{advice}: {right}")))).collect()
}
