//! The calls for sockets, with other addresses than the program has named. The library that includes this module decides
//! with its functions `route` and `shown_address`.

use core::ffi::{c_int, c_uint};
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use crate::original::{__errno_location, abort};

const AF_INET: u16 = 2;
const AF_INET6: u16 = 10;

/// Where a connection or a datagram goes.
#[allow(dead_code, reason = "not every library refuses")]
pub(crate) enum Route {
    Direct,
    Redirected(SocketAddr),
    /// The call fails with this `errno`.
    Refused(c_int),
}

/// Room for a `sockaddr_in` or a `sockaddr_in6`.
type AddressBytes = [u8; 28];

/// `struct msghdr`.
#[repr(C)]
#[derive(Clone, Copy)]
struct Message {
    address: *mut u8,
    address_length: c_uint,
    rest: [usize; 5],
}

/// `struct mmsghdr`.
#[repr(C)]
struct CountedMessage {
    message: Message,
    length: c_uint,
}

/// Returns a copy of a C address, and its meaning if it is one of IP.
pub(crate) unsafe fn read_address(address: *const u8, length: c_uint) -> Option<(AddressBytes, SocketAddr)> {
    let mut bytes = AddressBytes::default();
    let length = bytes.len().min(length as usize);
    if address.is_null() {
        return None;
    }
    // SAFETY: the caller passes an address of at least this length.
    unsafe { address.copy_to(bytes.as_mut_ptr(), length) };

    let ip = match u16::from_ne_bytes([bytes[0], bytes[1]]) {
        AF_INET if length >= 8 => IpAddr::from(Ipv4Addr::from(*bytes[4..].first_chunk::<4>()?)),
        AF_INET6 if length >= 24 => Ipv6Addr::from(*bytes[8..].first_chunk::<16>()?).to_canonical(),
        _ => return None,
    };
    Some((bytes, SocketAddr::new(ip, u16::from_be_bytes([bytes[2], bytes[3]]))))
}

/// Returns a C address with another host and port, in the family that it had.
fn with_address(mut bytes: AddressBytes, address: SocketAddr) -> Option<AddressBytes> {
    bytes[2..4].copy_from_slice(&address.port().to_be_bytes());
    match (u16::from_ne_bytes([bytes[0], bytes[1]]), address.ip()) {
        (AF_INET, IpAddr::V4(ip)) => bytes[4..8].copy_from_slice(&ip.octets()),
        (AF_INET, IpAddr::V6(_)) => return None,
        (_, IpAddr::V4(ip)) => bytes[8..24].copy_from_slice(&ip.to_ipv6_mapped().octets()),
        (_, IpAddr::V6(ip)) => bytes[8..24].copy_from_slice(&ip.octets()),
    }
    Some(bytes)
}

/// Calls `send` with the address that the library has chosen for `address`. It returns -1 if the library refuses.
unsafe fn towards<T: From<i8>>(
    socket: c_int,
    address: *mut u8,
    length: c_uint,
    send: impl FnOnce(*mut u8, c_uint) -> T,
) -> T {
    // SAFETY: the caller passes an address of this length.
    let Some((bytes, wanted)) = (unsafe { read_address(address, length) }) else {
        return send(address, length);
    };
    match crate::route(socket, wanted) {
        Route::Redirected(local) if let Some(mut bytes) = with_address(bytes, local) => {
            send(bytes.as_mut_ptr(), length.min(bytes.len() as c_uint))
        }
        Route::Direct | Route::Redirected(_) => send(address, length),
        Route::Refused(error) => {
            // SAFETY: each thread has an `errno`.
            unsafe { __errno_location().write(error) };
            T::from(-1)
        }
    }
}

/// Makes an address that the kernel has written appear as the device's. `room` is the size of its buffer.
unsafe fn show_device(address: *mut u8, room: c_uint, length: c_uint) -> Option<()> {
    let length = length.min(room);
    // SAFETY: the caller passes a buffer of this size.
    unsafe {
        let (bytes, sender) = read_address(address, length)?;
        let bytes = with_address(bytes, crate::shown_address(sender)?)?;
        address.copy_from(bytes.as_ptr(), bytes.len().min(length as usize));
    }
    Some(())
}

/// Calls a function that writes the address of a peer and its length, and that fails with a negative result.
unsafe fn from_peer(address: *mut u8, length: *mut c_uint, receive: impl FnOnce() -> isize) -> isize {
    if address.is_null() || length.is_null() {
        return receive();
    }
    // SAFETY: the caller passes a buffer, and a pointer to its size.
    unsafe {
        let (room, result) = (length.read(), receive());
        if result >= 0 {
            show_device(address, room, length.read());
        }
        result
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn connect(socket: c_int, to: *mut u8, length: c_uint) -> c_int {
    // SAFETY: the caller's promise.
    unsafe {
        towards(
            socket,
            to,
            length,
            |to, length| original!(c"connect"(socket => c_int, to => *mut u8, length => c_uint) -> c_int),
        )
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sendto(
    socket: c_int,
    data: *const u8,
    size: usize,
    flags: c_int,
    to: *mut u8,
    length: c_uint,
) -> isize {
    // SAFETY: the caller's promise.
    unsafe {
        towards(socket, to, length, |to, length| {
            original!(c"sendto"(
                socket => c_int, data => *const u8, size => usize, flags => c_int, to => *mut u8, length => c_uint
            ) -> isize)
        })
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sendmsg(socket: c_int, message: &Message, flags: c_int) -> isize {
    // SAFETY: the caller's promise.
    unsafe {
        towards(socket, message.address, message.address_length, |address, address_length| {
            let copy = Message { address, address_length, ..*message };
            original!(c"sendmsg"(socket => c_int, &copy => *const Message, flags => c_int) -> isize)
        })
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sendmmsg(
    socket: c_int,
    messages: *mut CountedMessage,
    count: c_uint,
    flags: c_int,
) -> c_int {
    for sent in 0..count {
        // SAFETY: the caller passes this many messages.
        let counted = unsafe { &mut *messages.add(sent as usize) };
        // SAFETY: the caller's promise.
        match c_uint::try_from(unsafe { sendmsg(socket, &counted.message, flags) }) {
            Ok(length) => counted.length = length,
            Err(_) if sent == 0 => return -1,
            Err(_) => return sent.cast_signed(),
        }
    }
    count.cast_signed()
}

#[unsafe(no_mangle)]
unsafe extern "C" fn recvfrom(
    socket: c_int,
    data: *mut u8,
    size: usize,
    flags: c_int,
    from: *mut u8,
    length: *mut c_uint,
) -> isize {
    // SAFETY: the caller's promise.
    unsafe {
        from_peer(from, length, || {
            original!(c"recvfrom"(
                socket => c_int, data => *mut u8, size => usize, flags => c_int, from => *mut u8, length => *mut c_uint
            ) -> isize)
        })
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __recvfrom_chk(
    socket: c_int,
    data: *mut u8,
    size: usize,
    room: usize,
    flags: c_int,
    from: *mut u8,
    length: *mut c_uint,
) -> isize {
    if size > room {
        abort();
    }
    // SAFETY: the caller's promise.
    unsafe { recvfrom(socket, data, size, flags, from, length) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn recvmsg(socket: c_int, message: *mut Message, flags: c_int) -> isize {
    // SAFETY: the caller's promise.
    unsafe {
        from_peer(
            (*message).address,
            &raw mut (*message).address_length,
            || original!(c"recvmsg"(socket => c_int, message => *mut Message, flags => c_int) -> isize),
        )
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpeername(socket: c_int, peer: *mut u8, length: *mut c_uint) -> c_int {
    // SAFETY: the caller's promise.
    unsafe {
        from_peer(peer, length, || {
            original!(c"getpeername"(socket => c_int, peer => *mut u8, length => *mut c_uint) -> c_int)
                as isize
        }) as c_int
    }
}
