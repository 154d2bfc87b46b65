//! The settings, and the client that they lead to.

use std::fmt;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use ha_core::backend::UrlOptions;
use ha_core::cas::CasSettings;
use ha_core::{Error, ErrorKind, Scheme, StoreUrl};
use kube::config::KubeconfigError;
use kube::{Client, Config};

use crate::{client, kubeconfig, names};

/// The most data that a ConfigMap holds.
const BYTES_MAX: usize = 1 << 20;

const CONFIGURE: &str = "find the Kubernetes cluster";

/// The settings of a [`KubernetesBackend`](crate::KubernetesBackend).
///
/// By default it finds the cluster as `kubectl` does: in the files that `KUBECONFIG` names, or else in
/// `~/.kube/config`. Without either, it uses the service account of its pod.
#[derive(Clone)]
#[must_use]
pub struct KubernetesConfig {
    client: Option<Client>,
    kubeconfig: Option<PathBuf>,
    context: Option<String>,
    namespace: Option<String>,
    settings: CasSettings,
    /// The context and the namespace of the first session. Later ones keep them, so that
    /// `kubectl config use-context` does not move a running service to another store.
    first_context: OnceLock<Option<String>>,
    first_namespace: OnceLock<String>,
}

/// A client, and what is known about it.
pub(crate) struct Connection {
    pub(crate) client: Client,
    pub(crate) namespace: String,
    /// Whether it verifies the server's certificate. That is unknown for a client of the service.
    pub(crate) is_verified: Option<bool>,
}

impl KubernetesConfig {
    /// The default settings, as for the URL `kubernetes://`.
    pub fn new() -> Self {
        let settings = CasSettings::new("kubernetes", BYTES_MAX);
        Self {
            client: None,
            kubeconfig: None,
            context: None,
            namespace: None,
            settings,
            first_context: OnceLock::new(),
            first_namespace: OnceLock::new(),
        }
    }

    /// Reads the settings from a URL such as `kubernetes://?namespace=apps`. Each option has a method
    /// of its name, except that `first_use=grant` is [`trust_first_use`](Self::trust_first_use).
    ///
    /// # Errors
    /// `InvalidInput` for another scheme, or an unknown or malformed option.
    pub fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        if url.scheme() != Scheme::Kubernetes {
            let error = Error::new(ErrorKind::InvalidInput, "use the store url").on(url);
            return Err(error.because("it does not begin with kubernetes://"));
        }
        let options =
            UrlOptions::new(url, &["namespace", "kubeconfig", "context", "timeout", "hold", "first_use"])?;
        let mut config = Self::new();
        config.kubeconfig = options.path("kubeconfig");
        config.context = options.text("context").map(str::to_owned);
        config.namespace = options.text("namespace").map(str::to_ascii_lowercase);
        if config.namespace.as_deref().is_some_and(|namespace| !names::is_label(namespace)) {
            return Err(options.refuse("namespace", names::LABEL));
        }
        if let Some(timeout) = options.duration("timeout")? {
            if timeout.is_zero() {
                return Err(options.refuse("timeout", "it is a time above zero, such as 3s"));
            }
            config = config.timeout(timeout);
        }
        let settings = &mut config.settings;
        settings.hold = options.duration("hold")?.unwrap_or(settings.hold);
        settings.trusts_first_use =
            options.choice("first_use", &[("grant", true), ("hold", false)])? == Some(true);
        Ok(config)
    }

    /// Sends all requests through `client`, and reads no kubeconfig.
    ///
    /// A client runs on the tokio runtime that built it. If the service blocks that runtime, renewals
    /// stop and its grants end. The default client runs on the toolkit's own thread.
    pub fn client(self, client: Client) -> Self {
        Self { client: Some(client), ..self }
    }

    /// Reads this kubeconfig, and no other. Each session reads its credentials again.
    pub fn kubeconfig(self, file: impl Into<PathBuf>) -> Self {
        Self { kubeconfig: Some(file.into()), ..self }
    }

    /// Uses this context of the kubeconfig instead of the current one.
    pub fn context(self, context: impl Into<String>) -> Self {
        Self { context: Some(context.into()), ..self }
    }

    /// Keeps the objects in this Kubernetes namespace. The default is that of the pod or the context.
    /// Nodes exclude each other only within one Kubernetes namespace.
    pub fn namespace(self, namespace: impl Into<String>) -> Self {
        Self { namespace: Some(namespace.into()), ..self }
    }

    /// Sets how long one request may take. The default is a third of the ttl, from 3 s to a minute.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.settings.timeout = timeout;
        self.settings.timeout_follows_ttl = false;
        self
    }

    /// Sets the least time for which nothing is granted after the ConfigMap was lost. Use the longest
    /// ttl of any node, if the nodes differ.
    pub fn hold(mut self, hold: Duration) -> Self {
        self.settings.hold = hold;
        self
    }

    /// Grants at once in a namespace without a state and without Leases, instead of after one ttl. If
    /// both were deleted under a running holder, a new process can then hold the same lock.
    pub fn trust_first_use(mut self) -> Self {
        self.settings.trusts_first_use = true;
        self
    }

    /// The settings that the backend runs with.
    #[must_use]
    pub fn settings(&self) -> CasSettings {
        self.settings.clone()
    }

    pub(crate) async fn connection(&self) -> Result<Connection, Error> {
        let (client, is_verified) = match &self.client {
            Some(client) => (client::wrap(client.clone(), None), None),
            None => {
                let config = self.load().await?;
                let is_verified =
                    config.cluster_url.scheme_str() == Some("https") && !config.accept_invalid_certs;
                (client::build(config).await?, Some(is_verified))
            }
        };
        let default = self.first_namespace.get_or_init(|| client.default_namespace().to_owned());
        let namespace = self.namespace.as_ref().unwrap_or(default).trim().to_owned();
        if !names::is_label(&namespace) {
            let error = Error::new(ErrorKind::InvalidInput, "use the Kubernetes namespace");
            return Err(error.on(format_args!("{namespace:?}")).because(names::LABEL));
        }
        Ok(Connection { client, namespace, is_verified })
    }

    /// `Config::infer` would ignore a broken kubeconfig in a pod, and use the wrong cluster.
    async fn load(&self) -> Result<Config, Error> {
        // A kubeconfig that appears or vanishes must not move a running service to another cluster.
        let has_used_file = self.first_context.get().is_some();
        if self.first_namespace.get().is_some() && !has_used_file {
            return in_pod();
        }
        let is_named = has_used_file
            || self.kubeconfig.is_some()
            || self.context.is_some()
            || std::env::var_os("KUBECONFIG").is_some_and(|files| !files.is_empty());
        let loaded = match kubeconfig::read(self.kubeconfig.as_deref()) {
            Ok(read) => {
                let first = self.first_context.get().unwrap_or(&read.current_context).clone();
                let loaded = kubeconfig::choose(read, self.context.clone().or(first.clone())).await;
                loaded.inspect(|_| drop(self.first_context.set(first)))
            }
            Err(KubeconfigError::ReadConfig(..) | KubeconfigError::FindPath) if !is_named => return in_pod(),
            Err(error) => Err(error),
        };
        loaded.map_err(|error| {
            Error::new(ErrorKind::InvalidInput, CONFIGURE).because(match error {
                // The parser quotes the lines around the mistake, which may contain a token.
                KubeconfigError::Parse(_) => {
                    "the kubeconfig is malformed; `kubectl config view` shows where".into()
                }
                error => format!("{error}; check the kubeconfig with `kubectl config view --minify`"),
            })
        })
    }
}

impl Default for KubernetesConfig {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for KubernetesConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KubernetesConfig")
            .field("has_client", &self.client.is_some())
            .field("kubeconfig", &self.kubeconfig)
            .field("context", &self.context)
            .field("namespace", &self.namespace)
            .field("settings", &self.settings)
            .finish()
    }
}

/// The service account of this pod.
fn in_pod() -> Result<Config, Error> {
    Config::incluster().map_err(|cause| {
        Error::new(ErrorKind::InvalidInput, CONFIGURE).because(format_args!(
            "there is no ~/.kube/config, and no service account of a pod ({cause}); \
             set KUBECONFIG, or add ?kubeconfig=FILE to the url"
        ))
    })
}
