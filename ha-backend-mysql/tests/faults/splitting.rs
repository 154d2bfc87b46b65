//! A proxy that sends plain queries to a replica, and all else to the primary. A session sends none.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Test, need};

use crate::site::{TTL, node, soon, stop_replication, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("splitting":
    a_replica_that_has_stopped_hides_no_holder_and_no_release,
);

/// The rule that proxies have by default: a statement that begins with `select` is a read.
const READ: &[u8] = b"\x03select ";

fn a_replica_that_has_stopped_hides_no_holder_and_no_release() {
    let [primary, replica] = need(Mysql::with_replica(Flavor::under_test()));
    let (address, reads) = start_proxy(primary.address(), replica.address());
    run(async {
        let holder = node(&format!("{}?failover=async", primary.url()), "holder", TTL * 10).await;
        let waiter = node(&format!("mysql://app@{address}/app?ssl_mode=disabled"), "waiter", TTL * 10).await;
        let guard = holder.mutex("m").unwrap().acquire().await.unwrap();
        let mutex = waiter.mutex("m").unwrap();
        let waiting = tokio::spawn(async move { mutex.acquire().await });
        until(&primary, "count(*) = 2 from app.hatk_entry where place like '%lock%'").await;
        let revision = primary.sql("select revision from app.hatk_space");
        until(&replica, &format!("revision >= {revision} from app.hatk_space")).await;
        stop_replication(&replica);
        let token = guard.token();
        guard.release().await.unwrap();
        assert!(soon("the hand-over", waiting).await.unwrap().unwrap().token() > token);

        let _unknown_to_the_replica = holder.mutex("late").unwrap().acquire().await.unwrap();
        assert!(waiter.mutex("late").unwrap().try_acquire().await.unwrap().is_none());
        assert_eq!(reads.load(Ordering::SeqCst), 0);
    });
}

/// Returns the address of the proxy, and how many queries it has sent to the replica.
fn start_proxy(primary: SocketAddr, replica: SocketAddr) -> (SocketAddr, Arc<AtomicUsize>) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = listener.local_addr().unwrap();
    let reads = Arc::<AtomicUsize>::default();
    let counted = Arc::clone(&reads);
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let reads = Arc::clone(&counted);
            thread::spawn(move || serve(client, primary, replica, &reads));
        }
    });
    (address, reads)
}

fn serve(
    mut client: TcpStream,
    primary: SocketAddr,
    replica: SocketAddr,
    reads: &AtomicUsize,
) -> io::Result<()> {
    let mut primary = TcpStream::connect(primary)?;
    let mut replica = TcpStream::connect(replica)?;
    pass_answers(&primary, &client)?;
    // The user has no password, so one login suits both servers.
    let login = packet(&mut client)?;
    packet(&mut replica)?;
    replica.write_all(&login)?;
    packet(&mut replica)?;
    pass_answers(&replica, &client)?;
    primary.write_all(&login)?;
    while let Ok(request) = packet(&mut client) {
        if request[4..].starts_with(READ) {
            reads.fetch_add(1, Ordering::SeqCst);
            replica.write_all(&request)?;
        } else {
            primary.write_all(&request)?;
        }
    }
    primary.shutdown(Shutdown::Both).and(replica.shutdown(Shutdown::Both))
}

/// A client waits for each answer, so those of the two servers never mix.
fn pass_answers(server: &TcpStream, client: &TcpStream) -> io::Result<()> {
    let mut server = server.try_clone()?;
    let mut client = client.try_clone()?;
    client.set_nodelay(true)?;
    thread::spawn(move || io::copy(&mut server, &mut client));
    Ok(())
}

/// Reads a packet, which begins with three bytes of length and a sequence number.
fn packet(from: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut packet = vec![0; 4];
    from.read_exact(&mut packet)?;
    packet.resize(4 + u32::from_le_bytes([packet[0], packet[1], packet[2], 0]) as usize, 0);
    from.read_exact(&mut packet[4..])?;
    Ok(packet)
}
