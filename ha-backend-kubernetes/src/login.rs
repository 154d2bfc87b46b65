//! The credentials of a client, which a task of their own keeps current.
//!
//! `kube` runs a login plugin inside a request. A slow plugin then outlasts the request's timeout, which
//! discards its token each time, and no renewal gets through. Here requests use the last token meanwhile.

use std::future::ready;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ha_core::Error;
use http::header::AUTHORIZATION;
use http::{HeaderValue, Request, Response};
use kube::Config;
use kube::client::{Body, ConfigExt};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};
use tower::util::BoxService;
use tower::{BoxError, Layer, ServiceExt, service_fn};

use crate::error;

/// How often the credentials are checked. `kube` runs a plugin only in the last minute of its token.
const PERIOD: Duration = Duration::from_secs(10);

/// A plugin that takes longer is started again, while the old token may still be valid.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(25);

/// The least time between two checks while the server refuses the credentials.
const PAUSE: Duration = Duration::from_secs(1);

/// The current `Authorization` header. The task ends with the last clone.
#[derive(Clone, Debug)]
pub(crate) struct Login {
    header: watch::Receiver<HeaderValue>,
    refused: Arc<Notify>,
}

impl Login {
    /// Logs in as `config` says. Returns `None` if that takes no header, as with a client certificate.
    pub(crate) async fn start(config: &Config) -> Result<Option<Self>, Error> {
        let Some(mut source) = Source::open(config).await? else { return Ok(None) };
        let (sender, header) = watch::channel(source.header().await?);
        let refused = Arc::<Notify>::default();
        let config = config.clone();
        let wake = Arc::clone(&refused);
        tokio::spawn(async move {
            tokio::select! {
                () = sender.closed() => {}
                () = keep_current(source, &config, &sender, &wake) => {}
            }
        });
        Ok(Some(Self { header, refused }))
    }

    pub(crate) fn header(&self) -> HeaderValue {
        self.header.borrow().clone()
    }

    /// Asks for new credentials, because the server has refused these.
    pub(crate) fn refused(&self) {
        self.refused.notify_one();
    }
}

async fn keep_current(
    mut source: Source,
    config: &Config,
    header: &watch::Sender<HeaderValue>,
    refused: &Notify,
) {
    loop {
        sleep(PAUSE).await;
        let is_refused = timeout(PERIOD - PAUSE, refused.notified()).await.is_ok();
        let check = async {
            // A token can be revoked long before it expires.
            if is_refused && let Some(fresh) = Source::open(config).await? {
                source = fresh;
            }
            source.header().await
        };
        match timeout(PLUGIN_TIMEOUT, check).await.unwrap_or_else(|_late| Err(error::no_credentials())) {
            Ok(next) => drop(header.send_replace(next)),
            Err(error) => ha_core::log::warn!(%error, "the previous credentials stay in use"),
        }
    }
}

enum Source {
    /// `kube` refuses a file that ends with a newline.
    TokenFile(PathBuf),
    /// The layer of `kube`, around a service that sends nothing and returns the header.
    Kube(BoxService<Request<Body>, Option<HeaderValue>, ()>),
}

impl Source {
    async fn open(config: &Config) -> Result<Option<Self>, Error> {
        let user = &config.auth_info;
        let has_other = user.token.is_some() || user.password.is_some() || user.auth_provider.is_some();
        if !has_other && let Some(file) = user.token_file.as_ref() {
            return Ok(Some(Self::TokenFile(file.into())));
        }
        let config = config.clone();
        let layer = blocking(move || config.auth_layer().map_err(error::of_client)).await?;
        let echo = service_fn(|request: Request<Body>| {
            ready(Ok::<_, BoxError>(Response::new(request.headers().get(AUTHORIZATION).cloned())))
        });
        // The errors of `kube` show the environment and the output of a plugin.
        Ok(layer.map(|layer| {
            Self::Kube(layer.layer(echo).map_response(Response::into_body).map_err(drop).boxed())
        }))
    }

    async fn header(&mut self) -> Result<HeaderValue, Error> {
        let header = match self {
            Self::TokenFile(file) => {
                let file = file.clone();
                let text =
                    blocking(move || Ok(ha_core::setting::read_file(&file).unwrap_or_default())).await?;
                let token = str::from_utf8(text.trim_ascii()).ok().filter(|it| !it.is_empty());
                token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok())
            }
            Self::Kube(service) => service.oneshot(Request::new(Body::empty())).await.ok().flatten(),
        };
        let mut header = header.ok_or_else(error::no_credentials)?;
        header.set_sensitive(true);
        Ok(header)
    }
}

/// Runs `work` off the thread of the renewals. It may read a file, or run a plugin.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    tokio::task::spawn_blocking(work).await.unwrap_or_else(|_panic| Err(error::no_credentials()))
}
