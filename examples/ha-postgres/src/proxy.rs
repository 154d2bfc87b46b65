//! The proxy: it leads local clients to the primary, and cuts them when it cannot know the primary.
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

/// The codes with which a client's first messages begin, in the place of a protocol version.
const CANCEL: u32 = 80_877_102;
const ENCRYPTIONS: [u32; 2] = [80_877_103, 80_877_104];
/// PostgreSQL's own limit for a first message.
const FIRST_MESSAGE_BYTES: usize = 10_000;
/// How long a client may take for its first message, and the primary to accept the connection.
const GREETING: Duration = Duration::from_secs(10);
/// The fields of the error that a starting server sends too, so that clients know to retry.
const NO_PRIMARY: &[u8] = b"SFATAL\0VFATAL\0C57P03\0Mha-postgres knows of no primary; try again\0\0";

/// The address of the primary, and the grant under which it stays the primary.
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

/// Accepts clients without end.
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
    tokio::select! {
        ended = forward(from_client, to_server, &grant) => ended,
        ended = forward(from_server, to_client, &grant) => ended,
    }
}

/// Reads the client's startup message, and refuses a request to cancel.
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

/// Passes on only bytes that were read while the grant was valid.
///
/// After a freeze this task can run before the one that waits for the loss. So it asks the clock.
async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    grant: &Grant,
) -> Result<()> {
    let mut buffer = vec![0; 16 * 1024];
    loop {
        let count = from.read(&mut buffer).await?;
        if count == 0 || !grant.is_valid() {
            return Ok(());
        }
        to.write_all(&buffer[..count]).await?;
    }
}
