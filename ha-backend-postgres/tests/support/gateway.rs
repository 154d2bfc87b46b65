//! A way to a server on which single calls are lost, lose their answers, or are late.
//!
//! The protocol answers in order, so a loss takes the rest of its connection with it. A late call
//! is passed on even if its sender has given the connection up.
//!
//! The sender of a write waits for a lost answer until its timeout. That of a `check` sees its
//! connection break: cases lose more of those answers in a row than a call has timeouts.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use ha_conformance::CommitFault;
use ha_conformance::servers::testbed::runtime;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader, BufWriter};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(runtime);

/// Chooses the fate of a call by its operation, such as `commit`.
type Decide = Arc<dyn Fn(&str) -> CommitFault + Send + Sync>;

/// It accepts connections without TLS until it is dropped.
#[derive(Debug)]
pub(crate) struct Gateway {
    pub(crate) address: SocketAddr,
    accepting: JoinHandle<()>,
}

impl Gateway {
    pub(crate) fn start(
        server: SocketAddr,
        decide: impl Fn(&str) -> CommitFault + Send + Sync + 'static,
    ) -> Self {
        let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        listener.set_nonblocking(true).unwrap();
        let (address, decide): (_, Decide) = (listener.local_addr().unwrap(), Arc::new(decide));
        let accepting = RUNTIME.spawn(async move {
            let listener = TcpListener::from_std(listener).unwrap();
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serve(client, server, Arc::clone(&decide)));
            }
        });
        Self { address, accepting }
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

async fn serve(client: TcpStream, server: SocketAddr, decide: Decide) -> io::Result<()> {
    let server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let ((from_client, to_client), (from_server, to_server)) = (client.into_split(), server.into_split());
    let is_mute = AtomicBool::new(false);
    tokio::join!(calls(from_client, to_server, decide, &is_mute), answers(from_server, to_client, &is_mute)).0
}

async fn calls(
    from: OwnedReadHalf,
    to: OwnedWriteHalf,
    decide: Decide,
    is_mute: &AtomicBool,
) -> io::Result<()> {
    let (mut from, mut to) = (BufReader::new(from), BufWriter::new(to));
    // Only the first message has no kind.
    let mut kind = None;
    loop {
        let length = from.read_u32().await?;
        let mut body = vec![0; length as usize - 4];
        from.read_exact(&mut body).await?;
        let operation = kind.and_then(|kind| operation(kind, &body));
        match operation.map(|operation| decide(operation)) {
            Some(CommitFault::Delay(delay)) => tokio::time::sleep(delay).await,
            Some(CommitFault::LoseReply) if operation == Some("check") => return Ok(()),
            Some(CommitFault::LoseReply) => is_mute.store(true, Ordering::SeqCst),
            Some(CommitFault::LoseRequest) => {
                return tokio::io::copy(&mut from, &mut tokio::io::sink()).await.map(drop);
            }
            _ => {}
        }
        to.write_all(&[kind.as_slice(), &length.to_be_bytes(), &body].concat()).await?;
        if from.buffer().is_empty() {
            to.flush().await?;
        }
        kind = Some(from.read_u8().await?);
    }
}

async fn answers(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, is_mute: &AtomicBool) -> io::Result<()> {
    let mut bytes = vec![0; 16 * 1024];
    loop {
        match from.read(&mut bytes).await? {
            0 => return Ok(()),
            _ if is_mute.load(Ordering::SeqCst) => {}
            // A late call is still forwarded although its sender is gone.
            count => drop(to.write_all(&bytes[..count]).await),
        }
    }
}

/// The comment that an unnamed statement begins with, or `producers` for the script of a move.
fn operation(kind: u8, body: &[u8]) -> Option<&str> {
    if kind == b'Q' {
        return String::from_utf8_lossy(body).contains("set local toolkit.move").then_some("producers");
    }
    let text = body.strip_prefix(b"\0/* ").filter(|_| kind == b'P')?;
    std::str::from_utf8(text.split(|byte| *byte == b'*').next()?).ok().map(str::trim_end)
}
