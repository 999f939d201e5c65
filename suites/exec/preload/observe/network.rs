//! Asks where a connection or a datagram is to go, and reports the addresses of host names.

use core::ffi::{c_char, c_int, c_uint, c_void};
use core::net::{Ipv6Addr, SocketAddr};
use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicU32, AtomicU64};

use crate::question::{Question, fields, parse};
use crate::sockets::{Route, read_address};

const SOL_SOCKET: c_int = 1;
const SO_PROTOCOL: c_int = 38;

/// `struct addrinfo`.
#[repr(C)]
struct AddressInfo {
    settings: [c_int; 4],
    address_length: c_uint,
    address: *const u8,
    name: *const c_char,
    next: *const AddressInfo,
}

/// A device whose answers come from the recorder's socket.
struct KnownRedirect {
    /// The recorder's port, and then the device's. It is 0 while the entry is free.
    ports: AtomicU32,
    /// The two halves of the device's address, as one of IPv6.
    address: [AtomicU64; 2],
}

static REDIRECTS: [KnownRedirect; 1024] =
    [const { KnownRedirect { ports: AtomicU32::new(0), address: [const { AtomicU64::new(0) }; 2] } }; _];

unsafe extern "C" {
    fn getsockopt(socket: c_int, level: c_int, name: c_int, value: &mut c_int, size: &mut c_uint) -> c_int;
}

pub(crate) fn route(socket: c_int, wanted: SocketAddr) -> Route {
    let (mut protocol, mut size) = (0, size_of::<c_int>() as c_uint);
    // SAFETY: the value has this size.
    unsafe { getsockopt(socket, SOL_SOCKET, SO_PROTOCOL, &mut protocol, &mut size) };

    let mut question = Question::new("connect");
    let mut answer = fields(question.add(protocol).add(wanted).ask());
    match (answer.next(), answer.next()) {
        (Some(b"redirect"), Some(local)) if let Some(local) = parse::<SocketAddr>(local) => {
            remember(wanted, local.port());
            Route::Redirected(local)
        }
        (Some(b"refuse"), Some(error)) if let Some(error) = parse(error) => Route::Refused(error),
        _ => Route::Direct,
    }
}

fn remember(device: SocketAddr, recorder_port: u16) {
    let ports = u32::from(recorder_port) << 16 | u32::from(device.port());
    let bits = match device {
        SocketAddr::V4(address) => address.ip().to_ipv6_mapped().to_bits(),
        SocketAddr::V6(address) => address.ip().to_bits(),
    };
    let is_taken = |entry: &&KnownRedirect| {
        entry.ports.compare_exchange(0, ports, Relaxed, Relaxed).unwrap_or_else(|old| old) == 0
            || entry.ports.load(Relaxed) == ports
    };
    if let Some(KnownRedirect { address: [high, low], .. }) = REDIRECTS.iter().find(is_taken) {
        high.store((bits >> 64) as u64, Relaxed);
        low.store(bits as u64, Relaxed);
    }
}

pub(crate) fn shown_address(local: SocketAddr) -> Option<SocketAddr> {
    let mut used = REDIRECTS.iter().take_while(|entry| entry.ports.load(Relaxed) != 0);
    let KnownRedirect { ports, address: [high, low] } = used.find(|entry| {
        local.ip().is_loopback() && entry.ports.load(Relaxed) >> 16 == u32::from(local.port())
    })?;
    let bits = u128::from(high.load(Relaxed)) << 64 | u128::from(low.load(Relaxed));
    Some(SocketAddr::new(Ipv6Addr::from_bits(bits).to_canonical(), ports.load(Relaxed) as u16))
}

/// A name may have other addresses each time, so the observer needs those that the program has got.
#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(
    name: *const c_char,
    service: *const c_char,
    hints: *const c_void,
    found: *mut *const AddressInfo,
) -> c_int {
    // SAFETY: the caller's promise. After a success, `found` is the start of a list.
    unsafe {
        let result = original!(c"getaddrinfo"(
            name => *const c_char, service => *const c_char, hints => *const c_void, found => *mut *const AddressInfo
        ) -> c_int);
        if result == 0 && !name.is_null() {
            let mut question = Question::new("name");
            question.add_c_string(name);
            for entry in core::iter::successors(found.read().as_ref(), |entry| entry.next.as_ref()) {
                if let Some((_, address)) = read_address(entry.address, entry.address_length) {
                    question.add(address.ip());
                }
            }
            question.ask();
        }
        result
    }
}
