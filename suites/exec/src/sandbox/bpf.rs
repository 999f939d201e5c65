//! Classic BPF: its instructions, and the two system calls that hand a program to the kernel.

#![allow(unsafe_code, reason = "no crate offers a seccomp filter with a listener")]

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};

use nix::errno::Errno;
use nix::libc::{self, BPF_ABS, BPF_B, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_JSET, BPF_LD, BPF_RET, BPF_W};

pub(super) type Instruction = libc::sock_filter;

const fn instruction(code: u32, k: u32, jt: u8, jf: u8) -> Instruction {
    Instruction { code: code as u16, jt, jf, k }
}

pub(super) const fn load_byte(offset: u32) -> Instruction {
    instruction(BPF_LD | BPF_B | BPF_ABS, offset, 0, 0)
}

pub(super) const fn load_word(offset: u32) -> Instruction {
    instruction(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0)
}

/// Skips `if_so` or `if_not` instructions, as do the other jumps.
pub(super) const fn jump_if_equal(value: u32, if_so: u8, if_not: u8) -> Instruction {
    instruction(BPF_JMP | BPF_JEQ, value, if_so, if_not)
}

pub(super) const fn jump_if_at_least(value: u32, if_so: u8, if_not: u8) -> Instruction {
    instruction(BPF_JMP | BPF_JGE, value, if_so, if_not)
}

pub(super) const fn jump_if_any_bit(bits: u32, if_so: u8, if_not: u8) -> Instruction {
    instruction(BPF_JMP | BPF_JSET, bits, if_so, if_not)
}

pub(super) const fn end_with(result: u32) -> Instruction {
    instruction(BPF_RET, result, 0, 0)
}

fn describe(program: &[Instruction]) -> libc::sock_fprog {
    libc::sock_fprog { len: program.len() as u16, filter: program.as_ptr().cast_mut() }
}

/// Lets a socket receive only the packets that the program accepts.
pub(super) fn filter_packets(socket: BorrowedFd<'_>, program: &[Instruction]) -> io::Result<()> {
    let (program, size) = (describe(program), size_of::<libc::sock_fprog>() as libc::socklen_t);
    let (level, option) = (libc::SOL_SOCKET, libc::SO_ATTACH_FILTER);
    // SAFETY: the kernel copies the description and the instructions, which both outlive the call.
    let result =
        unsafe { libc::setsockopt(socket.as_raw_fd(), level, option, (&raw const program).cast(), size) };
    Ok(Errno::result(result).map(drop)?)
}

/// Subjects this thread, and all that it starts, to a seccomp filter. Returns the listener that gets the filter's questions.
/// The thread must have all rights in its user namespace, or have given up new privileges, as Landlock makes it do.
pub(super) fn filter_system_calls(program: &[Instruction]) -> io::Result<OwnedFd> {
    // Since Linux 5.19, a signal need not interrupt a call whose answer is under way.
    match install(program, libc::SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV) {
        Err(Errno::EINVAL) => Ok(install(program, 0)?),
        result => Ok(result?),
    }
}

fn install(program: &[Instruction], flags: libc::c_ulong) -> nix::Result<OwnedFd> {
    let program = describe(program);
    // Without `SPEC_ALLOW`, kernels before 5.16 slow the filtered programs down.
    let flags = flags | libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
    // SAFETY: the kernel copies the description and the instructions, which both outlive the call.
    let result =
        unsafe { libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, flags, &raw const program) };
    // SAFETY: the result is a new descriptor that nothing else owns.
    Errno::result(result).map(|listener| unsafe { OwnedFd::from_raw_fd(listener as RawFd) })
}
