//! `--listen`: answers probes, load balancers and Prometheus over HTTP.
//!
//! No request accesses the store. The server shares the thread that extends command deadlines, so
//! any response proves that this thread is making progress.

mod board;

use std::collections::VecDeque;
use std::convert::Infallible;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

pub(crate) use board::{Board, Entry, Kind};

use crate::failure::{Failure, Result};
use crate::output;

/// The connection limit. A new connection beyond it closes the oldest, so idle clients can neither
/// use up the descriptors that commands need nor lock out a probe.
const CONNECTIONS: usize = 64;

/// The timeout for a client to send its request and read the response.
const PATIENCE: Duration = Duration::from_secs(10);

/// The maximum size of a request head.
const REQUEST_BYTES: usize = 32 * 1024;

const PATHS: [&str; 6] = ["/live", "/ready", "/health", "/leader", "/leader/ELECTION", "/metrics"];

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct Listen {
    /// Serves /live, /ready, /health, /leader and /metrics over HTTP; a port alone binds to
    /// 127.0.0.1
    #[arg(long, value_name = "[ADDRESS:]PORT", value_parser = address, help_heading = "Health")]
    pub(crate) listen: Option<SocketAddr>,
}

pub(crate) fn address(text: &str) -> std::result::Result<SocketAddr, String> {
    let text = ha::setting::trimmed(text).to_ascii_lowercase();
    let port = text.strip_prefix("localhost:").unwrap_or(&text).parse::<u16>();
    port.map(|port| (Ipv4Addr::LOCALHOST, port).into()).or_else(|_| text.parse()).map_err(|_malformed| {
        "write a port up to 65535, such as 9180, for this host only; or an IP address and a port, such as 0.0.0.0:9180 or [::]:9180"
            .to_owned()
    })
}

#[derive(Debug)]
pub(crate) struct Server {
    listener: TcpListener,
    answers: Answers,
}

#[derive(Clone, Debug)]
struct Answers {
    board: Board,
    metrics: PrometheusHandle,
}

impl Server {
    /// Opens the port. Call it before connecting, so that the session's metrics are recorded.
    pub(crate) async fn open(address: SocketAddr, board: &Board) -> Result<Self> {
        let listener = TcpListener::bind(address).await.map_err(|error| {
            let advice = match error.kind() {
                ErrorKind::AddrInUse => "use another port; `ss -ltnp` shows which process has this one",
                ErrorKind::PermissionDenied => "use a port above 1023",
                _ => "use an address that `ip address` shows, or the port alone",
            };
            Failure::usage(format_args!("cannot listen on {address}: {error}; {advice}"))
        })?;
        tracing::info!("listening on http://{}", listener.local_addr().unwrap_or(address));
        board.open();
        Ok(Self { listener, answers: Answers { board: board.clone(), metrics: record_metrics()? } })
    }

    /// Serves requests for as long as it is polled.
    pub(crate) async fn serve(&self) {
        let mut open: VecDeque<JoinHandle<()>> = VecDeque::new();
        loop {
            let Ok((stream, _)) = self.listener.accept().await else {
                // If descriptors have run out, an immediate retry would fail too.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            open.retain(|connection| !connection.is_finished());
            open.push_back(tokio::spawn(self.answers.clone().converse(stream)));
            if open.len() > CONNECTIONS {
                open.pop_front().iter().for_each(JoinHandle::abort);
            }
            // Serve the new connection and close the oldest before accepting the next.
            tokio::task::yield_now().await;
        }
    }
}

/// Installs the recorder of the library's metrics. A process has one server, so this runs once.
fn record_metrics() -> Result<PrometheusHandle> {
    /// The upper bounds of the buckets, in seconds. They cover both requests and terms.
    const BOUNDS: [f64; 13] =
        [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 60.0, 3_600.0];
    const UPKEEP: Duration = Duration::from_secs(5);
    let installed =
        PrometheusBuilder::new().set_buckets(&BOUNDS).and_then(PrometheusBuilder::install_recorder);
    let metrics = installed.map_err(Failure::own("record metrics"))?;
    ha::metrics::describe();
    // Without a scraper, the samples of the histograms would pile up.
    let samples = metrics.clone();
    tokio::spawn(async move {
        loop {
            tokio::time::sleep(UPKEEP).await;
            samples.run_upkeep();
        }
    });
    Ok(metrics)
}

impl Answers {
    async fn converse(self, stream: TcpStream) {
        let service = service_fn(|request| std::future::ready(Ok::<_, Infallible>(self.answer(&request))));
        let mut http = http1::Builder::new();
        http.keep_alive(false).half_close(true).max_buf_size(REQUEST_BYTES);
        drop(tokio::time::timeout(PATIENCE, http.serve_connection(TokioIo::new(stream), service)).await);
    }

    fn answer<B>(&self, request: &Request<B>) -> Response<String> {
        // HAProxy checks with OPTIONS by default.
        if ![Method::GET, Method::HEAD, Method::OPTIONS].contains(request.method()) {
            let mut refusal = document((405, json!({ "error": "hactl changes nothing over HTTP; use GET" })));
            refusal.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD, OPTIONS"));
            return refusal;
        }
        let path = request.uri().path().trim_end_matches('/');
        if let Some(election) = path.strip_prefix("/leader/") {
            let election = percent_encoding::percent_decode_str(election).decode_utf8_lossy();
            return document(self.board.leader(Some(&election)));
        }
        match path {
            "/live" => document((200, json!({ "live": true }))),
            "/ready" => document(self.board.readiness()),
            "/health" => document(self.board.health()),
            "/leader" => document(self.board.leader(None)),
            "/metrics" => {
                let text = self.metrics.render() + &self.board.metrics();
                response(200, "text/plain; version=0.0.4; charset=utf-8", text)
            }
            _ => document((404, json!({ "error": "there is no such path", "paths": PATHS }))),
        }
    }
}

fn document((status, object): (u16, Value)) -> Response<String> {
    response(status, "application/json", format!("{}\n", output::versioned(object)))
}

fn response(status: u16, form: &'static str, body: String) -> Response<String> {
    let mut response = Response::new(body);
    *response.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(form));
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_address_opens_the_port_to_other_machines() {
        for text in ["9180", " 9180\r\n", "LocalHost:9180", "127.0.0.1:9180"] {
            assert_eq!(address(text).unwrap().to_string(), "127.0.0.1:9180", "{text:?}");
        }
        assert!(["0.0.0.0:9180", "[::]:9180"].iter().all(|it| address(it).unwrap().ip().is_unspecified()));
        for text in ["", ":9180", "65536", "box-1:9180", "10.0.0.1"] {
            assert!(address(text).unwrap_err().contains("0.0.0.0:9180"), "{text}");
        }
    }
}
