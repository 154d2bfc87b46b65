//! The HTTP client.
//!
//! It is put together from the parts of `kube`. The ready-made client would log each failed attempt as an
//! error, and would run login plugins inside requests.

use std::fmt;
use std::time::Duration;

use ha_core::backend::Resolver;
use ha_core::{Error, ErrorKind};
use http::header::{AUTHORIZATION, RETRY_AFTER, USER_AGENT};
use http::{HeaderValue, Request, Response, StatusCode, Uri};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::connect::{Connect, HttpConnector, dns};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::TokioExecutor;
use kube::client::{Body, ConfigExt};
use kube::{Client, Config};
use tower::{BoxError, ServiceBuilder, service_fn};

use crate::error;
use crate::login::{Login, blocking};

const AGENT: &str = concat!("ha-toolkit/", env!("CARGO_PKG_VERSION"));
const LOOK_UP_MAX: Duration = Duration::from_secs(30);

/// Builds the client for `config`, and logs in.
pub(crate) async fn build(mut config: Config) -> Result<Client, Error> {
    let login = Login::start(&config).await?;
    if login.is_some() {
        // `kube` would run the plugin again, in search of a client certificate.
        config.auth_info.exec = None;
    }
    let client = blocking(move || connect(&config)).await?;
    Ok(wrap(client, login))
}

/// Adds the user agent and the `login` to the requests of `client`, and reports `Retry-After`.
pub(crate) fn wrap(client: Client, login: Option<Login>) -> Client {
    let namespace = client.default_namespace().to_owned();
    Client::new(service_fn(move |request| send(client.clone(), login.clone(), request)), namespace)
}

async fn send(
    client: Client,
    login: Option<Login>,
    mut request: Request<Body>,
) -> Result<Response<Body>, BoxError> {
    request.headers_mut().insert(USER_AGENT, HeaderValue::from_static(AGENT));
    request.headers_mut().extend(login.iter().map(|login| (AUTHORIZATION, login.header())));
    let response = client.send(request).await?;
    let status = response.status();
    if let Some(login) = login
        && status == StatusCode::UNAUTHORIZED
    {
        login.refused();
    }
    if status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error() {
        let seconds =
            response.headers().get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse::<u32>().ok());
        if let Some(seconds) = seconds {
            return Err(Overloaded { status, pause: Duration::from_secs(seconds.into()) }.into());
        }
    }
    Ok(response)
}

/// An answer with `Retry-After`. The errors of `kube` have no headers.
#[derive(Debug)]
pub(crate) struct Overloaded {
    status: StatusCode,
    pub(crate) pause: Duration,
}

impl fmt::Display for Overloaded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the API server answers {}, and asks for a pause of {:?}", self.status, self.pause)
    }
}

impl std::error::Error for Overloaded {}

fn connect(config: &Config) -> Result<Client, Error> {
    ha_core::tls::ensure_default_provider("configure TLS for kubernetes")?;
    let resolver = Resolver::default();
    let mut direct = HttpConnector::new_with_resolver(service_fn(move |name: dns::Name| {
        let resolver = resolver.clone();
        // The connector sets the port. The timeout of the request ends the wait.
        Box::pin(async move { resolver.resolve(name.as_str(), 0, LOOK_UP_MAX).await.map(Vec::into_iter) })
    }));
    direct.enforce_http(false);
    let Some(proxy) = &config.proxy_url else {
        return assemble(config, config.rustls_https_connector_with_connector(direct));
    };
    let (address, password) = parse_proxy(proxy, &config.cluster_url)?;
    let to_proxy = config.rustls_https_connector_with_connector(direct).map_err(error::of_client)?;
    let tunnel = password.into_iter().fold(Tunnel::new(address, to_proxy), Tunnel::with_auth);
    assemble(config, config.rustls_https_connector_with_connector(tunnel))
}

/// Splits the URL of a proxy into its address and the header with its password.
fn parse_proxy(proxy: &Uri, server: &Uri) -> Result<(Uri, Option<HeaderValue>), Error> {
    let found = Matcher::builder().all(proxy.to_string()).build().intercept(server);
    let found =
        found.filter(|it| matches!(it.uri().scheme_str(), Some("http" | "https"))).ok_or_else(|| {
            // The URL may contain the password.
            Error::new(ErrorKind::Unsupported, "set up the Kubernetes client")
                .because("only HTTP proxies are supported; check proxy-url and HTTPS_PROXY")
        })?;
    Ok((found.uri().clone(), found.basic_auth().cloned()))
}

fn assemble(
    config: &Config,
    connector: kube::Result<impl Connect + Clone + Send + Sync + 'static>,
) -> Result<Client, Error> {
    let http = hyper_util::client::legacy::Client::builder(TokioExecutor::new());
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .layer(config.extra_headers_layer().map_err(error::of_client)?)
        .service(http.build::<_, Body>(connector.map_err(error::of_client)?));
    Ok(Client::new(service, config.default_namespace.clone()))
}
