//! Announces to neighbours that an address has moved here. Otherwise they keep sending to the old
//! host for tens of seconds.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::{AsRawFd, OwnedFd};

use nix::sys::socket::{AddressFamily, MsgFlags, SockFlag, SockType, sendto, socket};

use super::Vip;
use super::link::{Link, setting};

type Mac = [u8; 6];

const ARP_REQUEST: u8 = 1;
const ARP_REPLY: u8 = 2;
const FLAG_ROUTER: u8 = 0x80;
const FLAG_OVERRIDE: u8 = 0x20;
const ICMP_V6: u8 = 58;
const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);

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
            IpAddr::V4(ip) => vec![arp(ARP_REQUEST, mac, ip), arp(ARP_REPLY, mac, ip)],
            IpAddr::V6(ip) => vec![advertisement(mac, ip, forwards())],
        };
        for frame in frames {
            sendto(self.0.as_raw_fd(), &frame, &device, MsgFlags::empty())?;
        }
        Ok(())
    }
}

/// Builds a gratuitous ARP broadcast (RFC 5227).
fn arp(operation: u8, mac: Mac, ip: Ipv4Addr) -> Vec<u8> {
    let ethernet = [&[0xff; 6][..], &mac, &[0x08, 0x06]].concat();
    let ipv4_over_ethernet = [0, 1, 0x08, 0x00, 6, 4];
    let target = if operation == ARP_REPLY { mac } else { [0; 6] };
    [&ethernet[..], &ipv4_over_ethernet, &[0, operation], &mac, &ip.octets(), &target, &ip.octets()].concat()
}

/// Builds an unsolicited neighbour advertisement that overrides cached entries (RFC 4861).
///
/// Hosts drop their default route via a router that omits the router flag (section 7.2.5).
fn advertisement(mac: Mac, ip: Ipv6Addr, is_router: bool) -> Vec<u8> {
    let flags = [if is_router { FLAG_ROUTER | FLAG_OVERRIDE } else { FLAG_OVERRIDE }, 0, 0, 0];
    let (kind, target_link_address) = ([136, 0, 0, 0], [2, 1]);
    let mut message = [&kind[..], &flags, &ip.octets(), &target_link_address, &mac].concat();
    let (length, addresses) = (32, [ip.octets(), ALL_NODES.octets()].concat());
    let sum = checksum(&[&addresses[..], &[0, length, 0, ICMP_V6], &message].concat());
    message[2..4].copy_from_slice(&sum.to_be_bytes());
    let ethernet = [&[0x33, 0x33, 0, 0, 0, 1][..], &mac, &[0x86, 0xdd]].concat();
    let header = [0x60, 0, 0, 0, 0, length, ICMP_V6, 255];
    [&ethernet[..], &header, &addresses, &message].concat()
}

/// The internet checksum (RFC 1071) of an even number of bytes.
fn checksum(bytes: &[u8]) -> u16 {
    let words = bytes.chunks_exact(2).map(|pair| u16::from_be_bytes([pair[0], pair[1]]));
    !words.fold(0, |sum: u16, word| {
        let (sum, carry) = sum.overflowing_add(word);
        sum + u16::from(carry)
    })
}
