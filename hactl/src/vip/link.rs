//! The interface of an address: whether it can carry packets, and when that may have changed.

use std::io;

use nix::libc::{RTMGRP_IPV4_IFADDR, RTMGRP_LINK};
use nix::net::if_::InterfaceFlags;
use nix::sys::socket::LinkAddr;
use rustix::io::Errno;
use rustix::net::netlink::SocketAddrNetlink;
use rustix::net::{AddressFamily, SocketFlags, SocketType};
use tokio::net::UnixDatagram;

use super::kernel;

/// A snapshot of an interface's state.
#[derive(Debug)]
pub(super) struct Link {
    flags: InterfaceFlags,
    address: Option<LinkAddr>,
}

impl Link {
    pub(super) fn find(interface: &str) -> io::Result<Self> {
        let name = first_name(interface)?;
        // The C library lists all links before the first of their addresses.
        let link = nix::ifaddrs::getifaddrs()?.find(|it| it.interface_name == name).ok_or(Errno::NODEV)?;
        Ok(Self { flags: link.flags, address: link.address.and_then(|it| it.as_link_addr().copied()) })
    }

    /// Whether it is up and has a carrier.
    pub(super) fn is_running(&self) -> bool {
        self.flags.contains(InterfaceFlags::IFF_RUNNING)
    }

    /// `None` for a link without neighbours, such as a tunnel.
    pub(super) fn address(&self) -> Option<LinkAddr> {
        if self.flags.contains(InterfaceFlags::IFF_NOARP) { None } else { self.address }
    }
}

/// Reads an interface flag, such as `forwarding` of `ipv6`. `None` if it cannot be read.
pub(super) fn setting(interface: &str, family: &str, name: &str) -> Option<bool> {
    let path = format!("/proc/sys/net/{family}/conf/{}/{name}", first_name(interface).ok()?);
    Some(std::fs::read_to_string(path).ok()?.trim() != "0")
}

/// Users may give an alias or an alternative name, but listings use only the primary name.
fn first_name(interface: &str) -> io::Result<String> {
    Ok(nix::net::if_::if_indextoname(kernel::index(interface)?)?.to_string_lossy().into_owned())
}

/// The kernel's notifications about links and IPv4 addresses.
///
/// The runtime has no netlink socket type, but one can be read like any datagram socket.
#[derive(Debug)]
pub(super) struct Changes(UnixDatagram);

impl Changes {
    pub(super) fn open() -> io::Result<Self> {
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let socket = rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, flags, None)?;
        let groups = (RTMGRP_LINK | RTMGRP_IPV4_IFADDR).unsigned_abs();
        rustix::net::bind(&socket, &SocketAddrNetlink::new(0, groups))?;
        UnixDatagram::from_std(socket.into()).map(Self)
    }

    /// Waits for a change. The caller rereads the state, so a lost notification is harmless.
    pub(super) async fn next(&self) {
        self.0.recv(&mut [0; 1]).await.ok();
        while matches!(rustix::io::read(&self.0, &mut [0; 1]), Ok(_) | Err(Errno::NOBUFS)) {}
    }
}
