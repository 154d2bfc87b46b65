//! The proxy: it routes local clients to the primary, and disconnects them if that is uncertain.
//!
//! The proxy forwards only while it holds the read lock [`ROUTE`]. If it is cut off or frozen, its
//! grant ends before the sentinel can get the write lock.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use ha::lock::ReadGuard;
use ha::{Coordinator, Grant};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::INTERVAL;
use crate::plan::{self, PLAN, Plan, ROUTE};

/// The codes that a client's first message can have instead of a protocol version.
const CANCEL: u32 = 80_877_102;
const ENCRYPTIONS: [u32; 2] = [80_877_103, 80_877_104];
/// PostgreSQL's own limit for a first message.
const FIRST_MESSAGE_BYTES: usize = 10_000;
/// How long a client may take for its first message, and the primary to accept the connection.
const GREETING: Duration = Duration::from_secs(10);
/// The fields of the error that a starting server sends, so that clients know to retry.
const NO_PRIMARY: &[u8] = b"SFATAL\0VFATAL\0C57P03\0Mha-postgres knows of no primary; try again\0\0";
/// Identifies, in any locale, the warning of a commit that stopped waiting for a standby.
const UNCONFIRMED: &[u8] = b"\0RSyncRepWaitForLSN\0";

/// The address of the primary, and the grant that guarantees that it is still the primary.
type Route = (SocketAddr, Grant);

/// Serves the clients of `listener`.
pub async fn run(node: &Coordinator, listener: TcpListener) -> Result<()> {
    let mut clients = JoinSet::new();
    loop {
        let (address, guard) = tokio::select! {
            route = Box::pin(wait_for_route(node)) => route?,
            never = accept(&listener, &mut clients, None) => never,
        };
        tracing::info!("clients go to {address}");
        let reason = tokio::select! {
            changed = wait_for_plan(node, |route| route != Some(address)) => {
                changed.map(|()| "the primary changes".into())?
            }
            loss = guard.lost() => loss.to_string(),
            never = accept(&listener, &mut clients, Some((address, guard.grant()))) => never,
        };
        tracing::info!("cuts {} clients: {reason}", clients.len());
        clients.shutdown().await;
        drop(guard);
    }
}

async fn wait_for_route(node: &Coordinator) -> Result<(SocketAddr, ReadGuard)> {
    loop {
        wait_for_plan(node, |route| route.is_some()).await?;
        let guard = node.rw_lock(ROUTE)?.read().await?;
        // Only a plan that is read under the lock counts.
        match plan::plans(node)?.get(PLAN).await.map(|plan| plan?.value().route()) {
            Ok(Some(address)) => return Ok((address, guard)),
            Ok(None) => {}
            Err(error) => tracing::warn!("{error}"),
        }
        drop(guard);
        sleep(INTERVAL / 10).await;
    }
}

/// Waits until the plan's route is `wanted`. A plan that is missing or unreadable has no route.
async fn wait_for_plan(node: &Coordinator, wanted: impl Fn(Option<SocketAddr>) -> bool) -> Result<()> {
    let mut plans = plan::plans(node)?.follow(PLAN)?;
    loop {
        let plan = plans.next().await.context("the session is closed")?;
        if wanted(plan.unwrap_or(None).as_ref().and_then(Plan::route)) {
            return Ok(());
        }
    }
}

/// Accepts clients forever.
async fn accept<T>(listener: &TcpListener, clients: &mut JoinSet<Result<()>>, route: Option<Route>) -> T {
    loop {
        match listener.accept().await {
            Ok((client, _)) => drop(clients.spawn(serve(client, route.clone()))),
            Err(error) => {
                tracing::warn!("cannot accept a client: {error}");
                sleep(INTERVAL).await;
            }
        }
        while clients.try_join_next().is_some() {}
    }
}

async fn serve(mut client: TcpStream, route: Option<Route>) -> Result<()> {
    let greeting = timeout(GREETING, greeting(&mut client)).await??;
    let Some((address, grant)) = route else {
        let length = u32::try_from(NO_PRIMARY.len() + 4)?.to_be_bytes();
        return Ok(client.write_all(&[b"E", &length[..], NO_PRIMARY].concat()).await?);
    };
    let mut server = timeout(GREETING, TcpStream::connect(address)).await??;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    server.write_all(&greeting).await?;
    let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
    let mut answers = Answers::default();
    tokio::select! {
        ended = forward(from_client, to_server, &grant, |_| true) => ended,
        ended = forward(from_server, to_client, &grant, |bytes| answers.are_confirmed(bytes)) => ended,
    }
}

/// Reads the client's startup message, and rejects cancel requests.
///
/// A commit that is cancelled while it waits for a standby reports success, although only the
/// primary has it. The proxy declines encryption, which would hide such a request.
async fn greeting(client: &mut TcpStream) -> Result<Vec<u8>> {
    loop {
        let (length, code) = (client.read_u32().await?, client.read_u32().await?);
        let mut message = [length.to_be_bytes(), code.to_be_bytes()].concat();
        ensure!((8..=FIRST_MESSAGE_BYTES).contains(&(length as usize)), "not a client of PostgreSQL");
        message.resize(length as usize, 0);
        client.read_exact(&mut message[8..]).await?;
        ensure!(code != CANCEL, "a request to cancel is not forwarded");
        if !ENCRYPTIONS.contains(&code) {
            return Ok(message);
        }
        client.write_all(b"N").await?;
    }
}

/// Forwards only bytes that were read while the grant was valid, and that `may_pass` accepts.
///
/// After a freeze this task can run before the one that waits for the loss, so it checks the clock.
async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    grant: &Grant,
    mut may_pass: impl FnMut(&[u8]) -> bool,
) -> Result<()> {
    let mut buffer = vec![0; 16 * 1024];
    loop {
        let count = from.read(&mut buffer).await?;
        if count == 0 || !grant.is_valid() || !may_pass(&buffer[..count]) {
            return Ok(());
        }
        to.write_all(&buffer[..count]).await?;
    }
}

/// Scans the messages from a server to one client.
///
/// `statement_timeout` and `pg_cancel_backend` can end the wait of a commit for its standby. The
/// server then warns, and reports success. The proxy disconnects the client instead, which leaves
/// the outcome unknown.
#[derive(Default)]
struct Answers {
    /// The bytes of the current message's kind and length that have arrived so far.
    head: Vec<u8>,
    /// How many bytes of that message are still to come.
    rest: usize,
    /// The last bytes of a warning, which may be the start of the marker.
    seen: Vec<u8>,
}

impl Answers {
    /// Returns false if `bytes` complete the marker of an unconfirmed commit.
    fn are_confirmed(&mut self, mut bytes: &[u8]) -> bool {
        while let [next, later @ ..] = bytes {
            if let [kind, _, _, _, _] = self.head[..] {
                let (body, later) = bytes.split_at(self.rest.min(bytes.len()));
                if kind == b'N' && self.completes_mark(body) {
                    tracing::warn!("cuts a client, because its commit no longer waits for a standby");
                    return false;
                }
                (self.rest, bytes) = (self.rest - body.len(), later);
                if self.rest == 0 {
                    self.head.clear();
                    self.seen.clear();
                }
            } else {
                self.head.push(*next);
                bytes = later;
                if let [_, a, b, c, d] = self.head[..] {
                    // The length includes the length field itself.
                    self.rest = (u32::from_be_bytes([a, b, c, d]) as usize).saturating_sub(4);
                }
            }
        }
        true
    }

    fn completes_mark(&mut self, body: &[u8]) -> bool {
        self.seen.drain(..self.seen.len().saturating_sub(UNCONFIRMED.len()));
        self.seen.extend(body);
        self.seen.windows(UNCONFIRMED.len()).any(|it| it == UNCONFIRMED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_is_found_in_pieces_of_any_size_and_not_in_a_row() {
        let message =
            |kind: u8, body: &[u8]| [&[kind][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat();
        let warning = message(b'N', &[b"SWARNING\0W", &[b'x'; 9_000][..], UNCONFIRMED, b"\0"].concat());
        let harmless = [message(b'1', b""), message(b'D', &warning), message(b'N', b"SNOTICE\0\0")].concat();
        for size in 1..200 {
            let passes = |bytes: &[u8]| {
                let mut answers = Answers::default();
                bytes.chunks(size).all(|piece| answers.are_confirmed(piece))
            };
            assert!(passes(&harmless) && !passes(&[&harmless[..], &warning].concat()), "{size}");
        }
    }
}
