//! Runs two nodes of the service in `guides/service.md` on PostgreSQL, and stops one amid its work.

use std::net::SocketAddr;
use std::process::{ExitCode, Termination};
use std::time::Duration;

use ha::work_set::{Status, WorkSet};
use ha_conformance::servers::Address;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::{InTime, timed_out};
use sqlx::{Connection, PgConnection};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::Child;
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};

use crate::{IS_SAMPLE, LONG, program_of, terminate};

const PORT: u16 = 8080;

pub(crate) fn run<T: Termination>(module: &str, main: fn() -> T) {
    if std::env::var_os(IS_SAMPLE).is_some() {
        return assert_eq!(main().report(), ExitCode::SUCCESS);
    }
    let server = Postgres::start(Postgres::OLDEST, &[]).unwrap();
    Runtime::new().unwrap().block_on(async {
        let url = server.url();
        let observer = ha::builder().node("observer").connect(&url).await.unwrap();
        let mails = observer.work_set::<String>("mails").unwrap();
        let mut db = PgConnection::connect(&url).await.unwrap();
        let first = Node::start(module, &url, "first").await;
        until("the first node leads", async || leader(&observer).await.as_deref() == Some("first")).await;

        assert!(first.request("PUT /mails/welcome", "ops@example.org").await.starts_with("HTTP/1.1 202"));
        assert!(matches!(ended(&mails, "welcome").await, Status::Done(_)));
        until("the metrics have the gauges", async || {
            let metrics = first.request("GET /metrics", "").await;
            metrics.contains("ha_attempts_total") && metrics.contains("ha_gauges_read_timestamp_seconds")
        })
        .await;

        // At SIGTERM a handler waits for the table, and a request for the rest of its body.
        sqlx::raw_sql("begin; lock table sent_mails").execute(&mut db).await.unwrap();
        assert!(first.request("PUT /mails/slow", "ops@example.org").await.starts_with("HTTP/1.1 202"));
        until("the handler runs", async || {
            let waits = sqlx::query("select 1 from pg_locks where not granted");
            waits.fetch_optional(&mut db).await.unwrap().is_some()
        })
        .await;
        let mut request = first.begin_request("PUT /mails/late", "a@b").await;
        // This node waits for the table too, before it campaigns.
        let second = Node::spawn(module, &url, "second");
        let Node { mut process, .. } = first;
        terminate(&process);
        until("the first node resigns", async || leader(&observer).await.as_deref() != Some("first")).await;

        sqlx::raw_sql("commit").execute(&mut db).await.unwrap();
        assert!(matches!(ended(&mails, "slow").await, Status::Done(_)));
        assert_eq!(mails.get("slow").await.unwrap().unwrap().attempts(), 1);
        assert!(process.try_wait().unwrap().is_none(), "the node has not waited for its request");
        request.write_all(b"a@b").await.unwrap();
        assert!(response(request).await.contains("HTTP/1.1 202"));
        assert!(timeout(LONG, process.wait()).await.in_time().unwrap().success());
        until("the second node leads", async || leader(&observer).await.as_deref() == Some("second")).await;
        assert!(matches!(ended(&mails, "late").await, Status::Done(_)));

        sqlx::raw_sql("drop table sent_mails").execute(&mut db).await.unwrap();
        assert!(second.request("PUT /mails/lost", "ops@example.org").await.starts_with("HTTP/1.1 202"));
        until("the item has the server's message", async || {
            mails.get("lost").await.unwrap().unwrap().reason().contains(r#""sent_mails" does not exist"#)
        })
        .await;
    });
}

struct Node {
    process: Child,
    address: SocketAddr,
}

impl Node {
    fn spawn(module: &str, url: &str, name: &str) -> Self {
        let (address, mut program) = (Address::free(&[PORT]).port(PORT), program_of(module));
        program.envs([
            ("HA_URL", url),
            ("DATABASE_URL", url),
            ("HA_NODE", name),
            ("LISTEN", &address.to_string()),
        ]);
        Self { process: program.stdout(std::process::Stdio::null()).spawn().unwrap(), address }
    }

    async fn start(module: &str, url: &str, name: &str) -> Self {
        let node = Self::spawn(module, url, name);
        until("the node listens", async || TcpStream::connect(node.address).await.is_ok()).await;
        assert!(node.request("GET /health", "").await.starts_with("HTTP/1.1 200"));
        node
    }

    async fn request(&self, line: &str, body: &str) -> String {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.write_all(format!("{}\r\n{body}", head(line, body)).as_bytes()).await.unwrap();
        response(stream).await
    }

    /// Returns once the handler of the request asks for `body`.
    async fn begin_request(&self, line: &str, body: &str) -> TcpStream {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream
            .write_all(format!("{}expect: 100-continue\r\n\r\n", head(line, body)).as_bytes())
            .await
            .unwrap();
        timeout(LONG, stream.read_u8()).await.in_time().unwrap();
        stream
    }
}

fn head(line: &str, body: &str) -> String {
    format!("{line} HTTP/1.1\r\nhost: test\r\nconnection: close\r\ncontent-length: {}\r\n", body.len())
}

async fn response(mut stream: TcpStream) -> String {
    let mut response = String::new();
    timeout(LONG, stream.read_to_string(&mut response)).await.in_time().unwrap();
    response
}

async fn leader(observer: &ha::Coordinator) -> Option<String> {
    Some(observer.inspect().election("purge").await.unwrap().found?.leader?.node)
}

async fn ended(mails: &WorkSet<String>, id: &str) -> Status {
    timeout(LONG, mails.wait_for(id)).await.in_time().unwrap().unwrap()
}

async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let polling = async {
        while !holds().await {
            sleep(Duration::from_millis(50)).await;
        }
    };
    if timeout(LONG, polling).await.is_err() {
        timed_out(format!("waited until {what}"));
    }
}
