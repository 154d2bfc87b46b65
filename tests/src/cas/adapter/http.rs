//! The rules for error responses, if the adapter speaks plain HTTP/1. A stub replaces its server.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::connection::Scene;
use super::probe::PAUSE;
use super::{Call, Probe};

super::rules! {
    "http";
    a_server_error_is_unavailable: Call::ALL,
    a_refusal_is_an_error: Call::REQUESTS,
    a_request_is_sent_once: Call::REQUESTS,
    a_pause_that_the_store_asks_for_is_reported: Call::REQUESTS,
}

/// A server that gives each request the same response. It ends with the runtime.
#[derive(Debug, Default)]
struct Stub {
    /// The status, and any headers after it.
    head: Mutex<&'static str>,
    /// The first line of each request.
    requests: Mutex<Vec<String>>,
}

impl Stub {
    async fn replace_server(probe: &Probe, scene: &Scene<'_>) -> Arc<Self> {
        let (stub, listener) = (Arc::new(Self::default()), TcpListener::bind("127.0.0.1:0").await.unwrap());
        stub.respond("500 Internal Server Error");
        scene.proxy.lead_to(listener.local_addr().unwrap());
        let serving = Arc::clone(&stub);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(Arc::clone(&serving).serve(stream));
            }
        });
        // The first calls may fail on connections that the proxy has just reset.
        let connections = scene.proxy.connections();
        let reconnect = async {
            while scene.proxy.connections() == connections {
                sleep(PAUSE).await;
                drop(scene.call().await);
            }
        };
        probe.unless_silent(reconnect).await;
        stub
    }

    /// Sets the response, and forgets the requests so far.
    fn respond(&self, head: &'static str) {
        *lock(&self.head) = head;
        lock(&self.requests).clear();
    }

    async fn serve(self: Arc<Self>, mut stream: TcpStream) -> io::Result<()> {
        let mut request = Vec::with_capacity(8 << 10);
        stream.read_buf(&mut request).await?;
        let line = String::from_utf8_lossy(&request).lines().next().unwrap_or_default().to_owned();
        if !line.contains(" HTTP/1.") {
            return Ok(());
        }
        lock(&self.requests).push(line);
        let head = *lock(&self.head);
        let response = format!("HTTP/1.1 {head}\r\nconnection: close\r\ncontent-length: 5\r\n\r\nerror");
        stream.write_all(response.as_bytes()).await?;
        stream.shutdown().await?;
        // Closing with unread bytes would reset the connection.
        stream.read_to_end(&mut request).await.map(drop)
    }
}

pub(super) async fn is_spoken(probe: &Probe) -> bool {
    let scene = Scene::new(probe).await;
    let stub = Stub::replace_server(probe, &scene).await;
    !lock(&stub.requests).is_empty()
}

/// A server, or a gateway in front of it, may send each of these after the request was executed.
async fn a_server_error_is_unavailable(probe: &Probe) {
    let scene = Scene::new(probe).await;
    let stub = Stub::replace_server(probe, &scene).await;
    for status in
        ["500 Internal Server Error", "502 Bad Gateway", "503 Service Unavailable", "504 Gateway Timeout"]
    {
        stub.respond(status);
        scene.judge(status, scene.call()).await;
    }
}

async fn a_refusal_is_an_error(probe: &Probe) {
    let scene = Scene::new(probe).await;
    let stub = Stub::replace_server(probe, &scene).await;
    for status in
        ["400 Bad Request", "401 Unauthorized", "403 Forbidden", "413 Too Large", "429 Too Many Requests"]
    {
        stub.respond(status);
        if let Some(Ok(answer)) = probe.unless_silent(scene.call()).await {
            panic!("{probe}: after {status}, it returned {answer:?}");
        }
    }
}

async fn a_request_is_sent_once(probe: &Probe) {
    let scene = Scene::new(probe).await;
    let stub = Stub::replace_server(probe, &scene).await;
    // The request of a call that was dropped may arrive late, so one surplus proves nothing.
    for _ in 0..3 {
        stub.respond("500 Internal Server Error");
        probe.unless_silent(scene.call()).await;
        if lock(&stub.requests).len() <= 1 {
            return;
        }
    }
    panic!("{probe}: only the backend may retry, but it sent {:?}", lock(&stub.requests));
}

async fn a_pause_that_the_store_asks_for_is_reported(probe: &Probe) {
    let scene = Scene::new(probe).await;
    let stub = Stub::replace_server(probe, &scene).await;
    for head in ["429 Too Many Requests\r\nretry-after: 1", "503 Service Unavailable\r\nretry-after: 1"] {
        stub.respond(head);
        let earliest = probe.runtime.now() + Duration::from_secs(1);
        // A call may also fail before it has read the response.
        let reported = async {
            while scene.call().await.err().and_then(|it| it.until()).is_none_or(|until| until < earliest) {
                sleep(PAUSE).await;
            }
        };
        probe
            .within(|| format!("its error has the pause of {head:?}, by `Error::with_until`"), reported)
            .await;
    }
}
