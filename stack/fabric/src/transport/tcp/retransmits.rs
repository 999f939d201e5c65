//! Asks the kernel how many segments one connection has sent again. The counters in `/proc` include other programs.

#![allow(unsafe_code, reason = "no dependency wraps TCP_INFO; each block says why it is sound")]

use std::net::TcpStream;
use std::os::fd::AsRawFd;

use nix::libc;

/// Returns the segments that had to be sent again, or `None` if the kernel does not tell.
///
/// TCP also repeats a segment whenever a busy receiver is late, although nothing was lost. The receiver reports such a
/// duplicate (RFC 2883), so it does not count.
pub(super) fn needed(stream: &TcpStream) -> Option<u64> {
    // SAFETY: the structure has only integers, for which zero is valid. An older kernel leaves the later ones at zero.
    let mut info: libc::tcp_info = unsafe { std::mem::zeroed() };
    let mut length = libc::socklen_t::try_from(size_of_val(&info)).unwrap_or_default();
    // SAFETY: both pointers are valid during the call, and the kernel writes at most `length` bytes.
    let result = unsafe {
        libc::getsockopt(
            stream.as_raw_fd(),
            libc::IPPROTO_TCP,
            libc::TCP_INFO,
            (&raw mut info).cast(),
            &raw mut length,
        )
    };
    (result == 0).then(|| info.tcpi_total_retrans.saturating_sub(info.tcpi_dsack_dups).into())
}
