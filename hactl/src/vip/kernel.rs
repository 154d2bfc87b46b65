//! Manages addresses over netlink. The calls block, because the kernel responds immediately.
//!
//! An address with a prefix length shares a subnet with the host's own, and must not disturb them:
//!
//! * The first IPv4 address in a subnet is the *primary* one. It is the source of new connections,
//!   and by default removing it also removes all *secondary* ones.
//! * IPv6 addresses share one route to their subnet, which takes the most recently set lifetime.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::OwnedFd;

use netlink_packet_core::{
    NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_EXCL, NLM_F_REPLACE, NLM_F_REQUEST, NetlinkMessage,
    NetlinkPayload,
};
use netlink_packet_route::address::{
    AddressAttribute, AddressFlags, AddressHeaderFlags, AddressMessage, CacheInfo,
};
use netlink_packet_route::link::{AfSpecInet, AfSpecUnspec, InetDevConf, LinkAttribute, LinkMessage};
use netlink_packet_route::route::{RouteAttribute, RouteHeader, RouteMessage, RouteProtocol, RouteType};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use rustix::io::Errno;
use rustix::net::{SocketFlags, SocketType};
use rustix::thread::CapabilitySet;

use super::Vip;

/// A high metric, so that the host's routes win over the route of a virtual address.
const ROUTE_METRIC: u32 = 1 << 20;

#[derive(Debug)]
pub(super) struct Kernel(OwnedFd);

pub(super) fn index(interface: &str) -> io::Result<u32> {
    Ok(nix::net::if_::if_nametoindex(interface)?)
}

pub(super) fn may_set_addresses() -> bool {
    let needed = CapabilitySet::NET_ADMIN | CapabilitySet::NET_RAW;
    rustix::thread::capabilities(None).is_ok_and(|sets| sets.effective.contains(needed))
}

impl Kernel {
    pub(super) fn open() -> io::Result<Self> {
        let family = rustix::net::AddressFamily::NETLINK;
        Ok(Self(rustix::net::socket_with(family, SocketType::RAW, SocketFlags::CLOEXEC, None)?))
    }

    /// Returns false if the address already exists. Its lifetime is then unchanged.
    pub(super) fn add(&self, vip: &Vip, seconds: u32) -> io::Result<bool> {
        match self.set(vip, seconds, NLM_F_EXCL) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
            added => added.map(|()| true),
        }
    }

    pub(super) fn extend(&self, vip: &Vip, seconds: u32) -> io::Result<()> {
        self.set(vip, seconds, NLM_F_REPLACE)
    }

    pub(super) fn remove(&self, vip: &Vip) -> io::Result<()> {
        match message(vip).and_then(|it| self.ask(RouteNetlinkMessage::DelAddress(it), NLM_F_ACK)) {
            Err(error)
                if matches!(Errno::from_io_error(&error), Some(Errno::ADDRNOTAVAIL | Errno::NODEV)) =>
            {
                Ok(())
            }
            removed => removed.map(drop),
        }
    }

    /// Whether `ip` is one of the host's own addresses on any interface.
    pub(super) fn is_configured(&self, ip: IpAddr) -> io::Result<bool> {
        Ok(self.list(AddressFamily::Unspec)?.iter().any(|it| is_of_host(it) && ip_of(it) == Some(ip)))
    }

    /// Lets the interface's other addresses survive the removal or expiry of `vip`.
    ///
    /// It uses netlink, because `/proc/sys` is read-only in containers and in hardened units.
    pub(super) fn promote_secondaries(&self, vip: &Vip) -> io::Result<()> {
        let mut settings = InetDevConf::default();
        settings.promote_secondaries = 1;
        let mut link = LinkMessage::default();
        link.header.index = index(&vip.interface)?;
        let ipv4 = AfSpecUnspec::Inet(vec![AfSpecInet::DevConfRequest(settings)]);
        link.attributes.push(LinkAttribute::AfSpecUnspec(vec![ipv4]));
        self.ask(RouteNetlinkMessage::SetLink(link), NLM_F_ACK).map(drop)
    }

    /// Whether `vip` is the primary address of a subnet in which the host also has an address.
    pub(super) fn displaces_host(&self, vip: &Vip) -> io::Result<bool> {
        let index = index(&vip.interface)?;
        let mut all = self.list(AddressFamily::Inet)?;
        all.retain(|it| {
            (it.header.index, it.header.prefix_len) == (index, vip.prefix)
                && ip_of(it).is_some_and(|ip| network(ip, vip.prefix) == network(vip.ip, vip.prefix))
        });
        let is_primary = |it: &AddressMessage| !it.header.flags.contains(AddressHeaderFlags::Secondary);
        let (own, others): (Vec<_>, Vec<_>) = all.iter().partition(|it| ip_of(it) == Some(vip.ip));
        Ok(own.into_iter().any(is_primary) && others.into_iter().any(is_of_host))
    }

    fn list(&self, family: AddressFamily) -> io::Result<Vec<AddressMessage>> {
        let mut request = AddressMessage::default();
        request.header.family = family;
        self.ask(RouteNetlinkMessage::GetAddress(request), NLM_F_DUMP)
    }

    fn set(&self, vip: &Vip, seconds: u32, how: u16) -> io::Result<()> {
        let mut message = message(vip)?;
        // The address is never preferred, so outgoing IPv6 connections do not move with it.
        let mut lifetime = CacheInfo::default();
        lifetime.ifa_valid = seconds;
        message.attributes.push(AddressAttribute::CacheInfo(lifetime));
        let needs_route = vip.ip.is_ipv6() && vip.has_network();
        if vip.ip.is_ipv6() {
            // Duplicate address detection takes over a second, and a failure is permanent.
            let mut flags = AddressFlags::Nodad;
            flags.set(AddressFlags::Noprefixroute, needs_route);
            message.attributes.push(AddressAttribute::Flags(flags));
        } else if vip.has_network() {
            message.attributes.push(AddressAttribute::RoutePriority(ROUTE_METRIC));
        }
        self.ask(RouteNetlinkMessage::NewAddress(message), NLM_F_ACK | NLM_F_CREATE | how)?;
        if needs_route { self.set_route(vip, seconds) } else { Ok(()) }
    }

    /// Gives an IPv6 address its own route to its subnet, with the same lifetime.
    fn set_route(&self, vip: &Vip, seconds: u32) -> io::Result<()> {
        let mut route = RouteMessage::default();
        route.header.address_family = AddressFamily::Inet6;
        route.header.destination_prefix_length = vip.prefix;
        route.header.table = RouteHeader::RT_TABLE_MAIN;
        route.header.protocol = RouteProtocol::Static;
        route.header.kind = RouteType::Unicast;
        route.attributes = vec![
            RouteAttribute::Destination(network(vip.ip, vip.prefix).into()),
            RouteAttribute::Oif(index(&vip.interface)?),
            RouteAttribute::Priority(ROUTE_METRIC),
            RouteAttribute::Expires(seconds),
        ];
        match self.ask(RouteNetlinkMessage::NewRoute(route), NLM_F_ACK | NLM_F_CREATE) {
            // The kernel extended an existing route, or the interface is down and accepts none.
            Err(error) if matches!(Errno::from_io_error(&error), Some(Errno::EXIST | Errno::NETDOWN)) => {
                Ok(())
            }
            set => set.map(drop),
        }
    }

    /// Sends a request, and returns the addresses in the response.
    fn ask(&self, request: RouteNetlinkMessage, flags: u16) -> io::Result<Vec<AddressMessage>> {
        let mut request = NetlinkMessage::from(request);
        request.header.flags = NLM_F_REQUEST | flags;
        request.finalize();
        let mut bytes = vec![0; request.buffer_len()];
        request.serialize(&mut bytes);
        rustix::io::retry_on_intr(|| rustix::io::write(&self.0, &bytes))?;

        let mut buffer = vec![0; 32 * 1024];
        let mut listed = Vec::new();
        loop {
            let length = rustix::io::retry_on_intr(|| rustix::io::read(&self.0, &mut buffer[..]))?;
            let mut rest = &buffer[..length];
            while !rest.is_empty() {
                let answer =
                    NetlinkMessage::<RouteNetlinkMessage>::deserialize(rest).map_err(io::Error::other)?;
                rest = rest.get((answer.header.length as usize).next_multiple_of(4)..).unwrap_or_default();
                match answer.payload {
                    NetlinkPayload::InnerMessage(RouteNetlinkMessage::NewAddress(address)) => {
                        listed.push(address)
                    }
                    NetlinkPayload::Error(error) if error.code.is_some() => return Err(error.to_io()),
                    NetlinkPayload::Error(_) | NetlinkPayload::Done(_) => return Ok(listed),
                    _ => {}
                }
            }
        }
    }
}

fn message(vip: &Vip) -> io::Result<AddressMessage> {
    let mut message = AddressMessage::default();
    message.header.family = if vip.ip.is_ipv4() { AddressFamily::Inet } else { AddressFamily::Inet6 };
    message.header.prefix_len = vip.prefix;
    message.header.index = index(&vip.interface)?;
    message.attributes = vec![AddressAttribute::Local(vip.ip), AddressAttribute::Address(vip.ip)];
    Ok(message)
}

fn ip_of(address: &AddressMessage) -> Option<IpAddr> {
    address.attributes.iter().find_map(|attribute| match attribute {
        AddressAttribute::Address(ip) => Some(*ip),
        _ => None,
    })
}

/// Whether this is the host's own address. A virtual address is both temporary and deprecated,
/// whereas a DHCP address is only temporary.
fn is_of_host(address: &AddressMessage) -> bool {
    let flags = address.header.flags;
    flags.contains(AddressHeaderFlags::Permanent) || !flags.contains(AddressHeaderFlags::Deprecated)
}

/// `prefix` must be at least 1, and valid for the family of `ip`.
fn network(ip: IpAddr, prefix: u8) -> IpAddr {
    match ip {
        IpAddr::V4(ip) => Ipv4Addr::from_bits(ip.to_bits() & (u32::MAX << (32 - prefix))).into(),
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() & (u128::MAX << (128 - prefix))).into(),
    }
}
