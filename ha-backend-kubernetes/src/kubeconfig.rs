//! Finds the cluster as `kubectl` does, where `kube` differs from it.

use std::io;
use std::path::Path;

use kube::Config;
use kube::config::{KubeConfigOptions, Kubeconfig, KubeconfigError};

use crate::no_proxy::is_direct;

/// Reads `file`, or else the files in `KUBECONFIG`, or else `~/.kube/config`.
///
/// Of the files in `KUBECONFIG`, one has to exist.
pub(crate) fn read(file: Option<&Path>) -> Result<Kubeconfig, KubeconfigError> {
    if let Some(file) = file {
        return Kubeconfig::read_from(file);
    }
    let files = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let mut merged = None::<Kubeconfig>;
    for file in std::env::split_paths(&files) {
        match Kubeconfig::read_from(file) {
            Err(KubeconfigError::ReadConfig(cause, _)) if cause.kind() == io::ErrorKind::NotFound => {}
            read => merged = Some(merged.unwrap_or_default().merge(read?)?),
        }
    }
    merged.map_or_else(Kubeconfig::read, Ok)
}

/// The settings of `context`.
pub(crate) async fn choose(
    kubeconfig: Kubeconfig,
    context: Option<String>,
) -> Result<Config, KubeconfigError> {
    let chosen = kubeconfig.contexts.iter().find(|it| Some(&it.name) == context.as_ref());
    let name = chosen.and_then(|it| Some(&it.context.as_ref()?.cluster));
    let cluster =
        kubeconfig.clusters.iter().find(|it| Some(&it.name) == name).and_then(|it| it.cluster.as_ref());
    let names_proxy = cluster.is_some_and(|it| it.proxy_url.as_ref().is_some_and(|url| !url.is_empty()));

    let options = KubeConfigOptions { context, ..KubeConfigOptions::default() };
    let mut config = Config::from_custom_kubeconfig(kubeconfig, &options).await?;
    let exempt = ["NO_PROXY", "no_proxy"]
        .into_iter()
        .find_map(|name| std::env::var(name).ok().filter(|it| !it.is_empty()));
    if !names_proxy && is_direct(&config.cluster_url, &exempt.unwrap_or_default()) {
        config.proxy_url = None;
    }
    Ok(config)
}
