//! A library for `LD_PRELOAD` that does the work of a network namespace and of mounts where those are missing. It leads
//! the address of a device to the socket that stands for the device, and starts a wrapper in place of a program. It
//! also [repeats](restart) the calls that a signal has interrupted only because of the filter, and spares the filter
//! the [reads of ordinary files](reads).
//!
//! The library protects nothing. The sandbox's filter stops a program that ignores it.
//!
//! # Safety
//!
//! Each exported function has the contract of the C function of its name.

#![no_std]

use core::ffi::{CStr, c_char, c_int, c_uint, c_ulong, c_void};
use core::mem::transmute;
use core::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use core::ptr::null_mut;
use core::sync::atomic::AtomicPtr;
use core::sync::atomic::Ordering::Relaxed;

const RTLD_NEXT: *mut c_void = -1_isize as *mut c_void;
const AT_EXECFN: c_ulong = 31;
const AF_INET: u16 = 2;
const AF_INET6: u16 = 10;
const PATH_MAX: usize = 4096;

/// The value of `FENCELAB_REDIRECTS` at the start: lines that alternate between a device's address and its socket's.
static REDIRECTS: AtomicPtr<c_char> = AtomicPtr::new(null_mut());

/// Room for a `sockaddr_in` or a `sockaddr_in6`.
type AddressBytes = [u8; 28];
type Strings = *const *const c_char;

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

// Before glibc 2.34, `dlsym` is in a library of its own.
#[link(name = "dl")]
#[link(name = "c")]
unsafe extern "C" {
    fn dlsym(handle: *mut c_void, name: *const c_char) -> *mut c_void;
    fn getenv(name: *const c_char) -> *mut c_char;
    fn readlink(path: *const c_char, target: *mut u8, size: usize) -> isize;
    safe fn getauxval(kind: c_ulong) -> *const c_char;
    safe fn abort() -> !;
}

/// Calls the function of the C library that has this name. Each argument is followed by its type.
macro_rules! original {
    ($name:literal ($($value:expr => $kind:ty),*) -> $result:ty) => {{
        static FOUND: AtomicPtr<c_void> = AtomicPtr::new(null_mut());
        if FOUND.load(Relaxed).is_null() {
            FOUND.store(dlsym(RTLD_NEXT, $name.as_ptr()), Relaxed);
        }
        transmute::<*mut c_void, unsafe extern "C" fn($($kind),*) -> $result>(FOUND.load(Relaxed))($($value),*)
    }};
}

#[path = "redirect/reads.rs"]
mod reads;
#[path = "redirect/restart.rs"]
mod restart;

/// Makes the loader call [`start`] before the program's own code.
#[used]
#[unsafe(link_section = ".init_array")]
static START: unsafe extern "C" fn(c_int, Strings, Strings) = start;

unsafe extern "C" fn start(_: c_int, arguments: Strings, variables: Strings) {
    // SAFETY: the names are C strings, and the loader passes the lists that execve(2) takes.
    unsafe {
        REDIRECTS.store(getenv(c"FENCELAB_REDIRECTS".as_ptr()), Relaxed);
        reads::REPLACED_NAMES.store(getenv(c"FENCELAB_REPLACED".as_ptr()), Relaxed);
        if let Some(wrapper) = find_wrapper(text(getenv(c"FENCELAB_WRAPPERS".as_ptr()))) {
            original!(c"execve"(wrapper.as_ptr() => *const u8, arguments => Strings, variables => Strings) -> c_int);
        }
    }
}

/// Returns the wrapper of this program as a C string. The lines of `table` alternate between a program and its wrapper.
fn find_wrapper(table: &str) -> Option<[u8; PATH_MAX]> {
    let mut path = [0; PATH_MAX];
    // SAFETY: the buffer has this size.
    let length =
        usize::try_from(unsafe { readlink(c"/proc/self/exe".as_ptr(), path.as_mut_ptr(), PATH_MAX) }).ok()?;
    let (_, wrapper) = pairs(table).find(|(program, _)| Some(program.as_bytes()) == path.get(..length))?;

    // The wrapper starts the real program by a link in its own folder.
    let (folder, _) = wrapper.rsplit_once('/')?;
    // SAFETY: the kernel passes the path of the program as a C string.
    if unsafe { text(getauxval(AT_EXECFN)) }.starts_with(folder) {
        return None;
    }
    path.get_mut(..wrapper.len())?.copy_from_slice(wrapper.as_bytes());
    *path.get_mut(wrapper.len())? = 0;
    Some(path)
}

/// # Safety
/// The pointer is null, or a C string that is never freed.
unsafe fn text(pointer: *const c_char) -> &'static str {
    // SAFETY: the caller's promise.
    if pointer.is_null() { "" } else { unsafe { CStr::from_ptr(pointer) }.to_str().unwrap_or_default() }
}

fn pairs(table: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut lines = table.lines();
    core::iter::from_fn(move || Some((lines.next()?, lines.next()?)))
}

/// Returns each device's address with that of its socket.
fn redirects() -> impl Iterator<Item = (SocketAddr, SocketAddr)> {
    // SAFETY: the strings of the first environment are never freed.
    let table = unsafe { text(REDIRECTS.load(Relaxed)) };
    pairs(table).filter_map(|(shown, local)| Some((shown.parse().ok()?, local.parse().ok()?)))
}

/// Returns a copy of a C address, and its meaning if it is one of IP.
unsafe fn read_address(address: *const u8, length: c_uint) -> Option<(AddressBytes, SocketAddr)> {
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

/// Calls `send` with the address of the device's socket if `address` is the device's, and otherwise with `address`.
unsafe fn towards<T>(address: *mut u8, length: c_uint, send: impl FnOnce(*mut u8, c_uint) -> T) -> T {
    // SAFETY: the caller passes an address of this length.
    let redirected = unsafe { read_address(address, length) }
        .and_then(|(bytes, wanted)| with_address(bytes, redirects().find(|(shown, _)| *shown == wanted)?.1));
    match redirected {
        Some(mut bytes) => send(bytes.as_mut_ptr(), length.min(bytes.len() as c_uint)),
        None => send(address, length),
    }
}

/// Makes an address that the kernel has written appear as the device's. `room` is the size of its buffer.
unsafe fn show_device(address: *mut u8, room: c_uint, length: c_uint) -> Option<()> {
    let length = length.min(room);
    // SAFETY: the caller passes a buffer of this size.
    unsafe {
        let (bytes, sender) = read_address(address, length)?;
        let bytes = with_address(bytes, redirects().find(|(_, local)| *local == sender)?.0)?;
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
        towards(to, length, |to, length| {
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
        towards(message.address, message.address_length, |address, address_length| {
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

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    abort()
}
