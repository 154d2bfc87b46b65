//! A way to a server on which single calls are lost, lose their answers, or are late.
//!
//! The protocol answers in order, so a loss takes the rest of its connection with it. A late call is
//! passed on even if its sender has given the connection up.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use ha_conformance::CommitFault;
use ha_conformance::servers::testbed::runtime;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(runtime);

/// Chooses the fate of a call by its procedure, such as `commit`.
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
        let address = listener.local_addr().unwrap();
        let decide: Decide = Arc::new(decide);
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
    let (from_client, to_client) = client.into_split();
    let (from_server, to_server) = server.into_split();
    let is_mute = AtomicBool::new(false);
    tokio::join!(calls(from_client, to_server, decide, &is_mute), answers(from_server, to_client, &is_mute)).0
}

async fn calls(
    from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    decide: Decide,
    is_mute: &AtomicBool,
) -> io::Result<()> {
    let mut from = BufReader::new(from);
    loop {
        // A packet begins with three bytes of length, and a sequence number.
        let header = from.read_u32_le().await?;
        let mut body = vec![0; (header & 0xff_ffff) as usize];
        from.read_exact(&mut body).await?;
        match procedure(&body).map(|procedure| decide(procedure)) {
            Some(CommitFault::Delay(delay)) => tokio::time::sleep(delay).await,
            // Cases lose more answers to checks in a row than a call has timeouts.
            Some(CommitFault::LoseReply) if only_checks(&body) => return Ok(()),
            Some(CommitFault::LoseReply) => is_mute.store(true, Ordering::SeqCst),
            Some(CommitFault::LoseRequest) => {
                return tokio::io::copy(&mut from, &mut tokio::io::sink()).await.map(drop);
            }
            _ => {}
        }
        to.write_all(&[&header.to_le_bytes(), body.as_slice()].concat()).await?;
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

fn procedure(packet: &[u8]) -> Option<&str> {
    let name = packet.strip_prefix(b"\x03call hatk_")?.split(|byte| *byte == b'_').next()?;
    str::from_utf8(name).ok()
}

/// Whether the masks of a commit say that it grants, puts and deletes nothing.
fn only_checks(packet: &[u8]) -> bool {
    packet.split(|byte| *byte == b',').skip(8).take(3).all(|mask| mask == b"0")
}
