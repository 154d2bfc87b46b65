//! Addresses in the kernel, by netlink. The calls block, because the kernel answers at once.

use std::io;
use std::net::IpAddr;
use std::os::fd::OwnedFd;

use netlink_packet_core::{
    NLM_F_ACK, NLM_F_CREATE, NLM_F_DUMP, NLM_F_EXCL, NLM_F_REPLACE, NLM_F_REQUEST, NetlinkMessage,
    NetlinkPayload,
};
use netlink_packet_route::address::{
    AddressAttribute, AddressFlags, AddressHeaderFlags, AddressMessage, CacheInfo,
};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use rustix::io::Errno;
use rustix::net::{SocketFlags, SocketType};
use rustix::thread::CapabilitySet;

use super::Vip;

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

    /// False if it is there already. Its lifetime then stays as it is.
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

    /// Whether an interface has `ip` without a lifetime.
    pub(super) fn is_permanent(&self, ip: IpAddr) -> io::Result<bool> {
        let all = self.ask(RouteNetlinkMessage::GetAddress(AddressMessage::default()), NLM_F_DUMP)?;
        Ok(all.iter().any(|address| {
            address.header.flags.contains(AddressHeaderFlags::Permanent)
                && address.attributes.contains(&AddressAttribute::Address(ip))
        }))
    }

    fn set(&self, vip: &Vip, seconds: u32, how: u16) -> io::Result<()> {
        let mut message = message(vip)?;
        // It is never preferred, so connections that this host opens do not move with it.
        let mut lifetime = CacheInfo::default();
        lifetime.ifa_valid = seconds;
        message.attributes.push(AddressAttribute::CacheInfo(lifetime));
        if vip.ip.is_ipv6() {
            // Duplicate detection takes over a second, and one failure of it stays for ever.
            message.attributes.push(AddressAttribute::Flags(AddressFlags::Nodad));
        }
        self.ask(RouteNetlinkMessage::NewAddress(message), NLM_F_ACK | NLM_F_CREATE | how).map(drop)
    }

    /// Returns the addresses that the answer lists.
    fn ask(&self, request: RouteNetlinkMessage, flags: u16) -> io::Result<Vec<AddressMessage>> {
        let mut request = NetlinkMessage::from(request);
        request.header.flags = NLM_F_REQUEST | flags;
        request.finalize();
        let mut bytes = vec![0; request.buffer_len()];
        request.serialize(&mut bytes);
        rustix::io::retry_on_intr(|| rustix::io::write(&self.0, &bytes))?;

        let (mut buffer, mut listed) = (vec![0; 32 * 1024], Vec::new());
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
