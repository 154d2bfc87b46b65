//! Announces to neighbours that an address has moved here. Otherwise they keep sending to the old
//! host for tens of seconds.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::{AsRawFd, OwnedFd};

use etherparse::icmpv6::{NdpOptionType, NeighborAdvertisementHeader};
use etherparse::{ArpEthIpv4Packet, ArpOperation, Icmpv6Type, PacketBuilder};
use nix::sys::socket::{AddressFamily, MsgFlags, SockFlag, SockType, sendto, socket};

use super::Vip;
use super::link::{Link, setting};

type Mac = [u8; 6];

const BROADCAST: Mac = [0xff; 6];
const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
const ALL_NODES_MAC: Mac = [0x33, 0x33, 0, 0, 0, 1];

/// A send-only packet socket. It stays open, because closing one takes milliseconds.
#[derive(Debug)]
pub(super) struct Announcer(OwnedFd);

impl Announcer {
    pub(super) fn open() -> io::Result<Self> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        Ok(Self(socket(AddressFamily::Packet, SockType::Raw, flags, None)?))
    }

    pub(super) fn announce(&self, vip: &Vip) -> io::Result<()> {
        let link = Link::find(&vip.interface)?;
        // A tunnel has no neighbours to notify.
        let Some((device, mac)) = link.address().and_then(|it| Some((it, it.addr()?))) else { return Ok(()) };
        let forwards = || setting(&vip.interface, "ipv6", "forwarding") == Some(true);
        let frames = match vip.ip {
            // Some devices accept only requests, and others only replies.
            IpAddr::V4(ip) => vec![arp(ArpOperation::REQUEST, mac, ip)?, arp(ArpOperation::REPLY, mac, ip)?],
            IpAddr::V6(ip) => vec![advertisement(mac, ip, forwards())?],
        };
        for frame in frames {
            sendto(self.0.as_raw_fd(), &frame, &device, MsgFlags::empty())?;
        }
        Ok(())
    }
}

/// Builds a gratuitous ARP broadcast (RFC 5227).
fn arp(operation: ArpOperation, mac: Mac, ip: Ipv4Addr) -> io::Result<Vec<u8>> {
    let packet = ArpEthIpv4Packet {
        operation,
        sender_mac: mac,
        sender_ipv4: ip.octets(),
        target_mac: if operation == ArpOperation::REPLY { mac } else { [0; 6] },
        target_ipv4: ip.octets(),
    };
    let mut frame = Vec::new();
    PacketBuilder::ethernet2(mac, BROADCAST)
        .arp(packet.into())
        .write(&mut frame)
        .map_err(io::Error::other)?;
    Ok(frame)
}

/// Builds an unsolicited neighbour advertisement that overrides cached entries (RFC 4861).
///
/// Hosts drop their default route via a router that omits the router flag (section 7.2.5).
fn advertisement(mac: Mac, ip: Ipv6Addr, is_router: bool) -> io::Result<Vec<u8>> {
    // A host accepts the message only with this hop limit.
    const NOT_ROUTED: u8 = 255;
    let flags = NeighborAdvertisementHeader { router: is_router, solicited: false, r#override: true };
    // The length of an option counts in units of eight bytes.
    let option = [NdpOptionType::TARGET_LINK_LAYER_ADDRESS.0, 1];
    let mut frame = Vec::new();
    PacketBuilder::ethernet2(mac, ALL_NODES_MAC)
        .ipv6(ip.octets(), ALL_NODES.octets(), NOT_ROUTED)
        .icmpv6(Icmpv6Type::NeighborAdvertisement(flags))
        .write(&mut frame, &[&ip.octets()[..], &option, &mac].concat())
        .map_err(io::Error::other)?;
    Ok(frame)
}
