//! The system calls that the filter asks about: where their arguments are, and the program that selects them.

use nix::libc::{self, c_long};
use serde::{Deserialize, Serialize};

use crate::sandbox::bpf::{self, Instruction};

/// The kernel's name for the system calls of this processor (linux/audit.h).
pub(super) const ARCHITECTURE: Option<u32> = if cfg!(target_arch = "x86_64") {
    Some(0xc000_003e)
} else if cfg!(target_arch = "aarch64") {
    Some(0xc000_00b7)
} else {
    None
};
/// The flags with which an open may change a file.
pub(super) const WRITING_FLAGS: i32 = libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC;

/// The flags with which an open cannot give access to a pipe or a terminal.
const LOOKING_FLAGS: i32 = libc::O_DIRECTORY | libc::O_PATH;

/// The calls of the x32 ABI have the same architecture, and numbers from here on.
const FIRST_FOREIGN_CALL: u32 = 0x4000_0000;
/// fchmodat2, setxattrat, removexattrat and file_setattr have these numbers on all processors.
const NEW_CALLS: [c_long; 4] = [452, 463, 466, 469];
/// With those, these are the calls that would get past the filter. Programs fall back to older ones.
const MISSING_CALLS: [c_long; 2] = [libc::SYS_io_uring_setup, libc::SYS_openat2];
/// The calls for the queues, semaphores and shared memory that an IPC namespace would keep apart from the machine's.
const IPC_CALLS: [c_long; 13] = [
    libc::SYS_mq_open,
    libc::SYS_mq_unlink,
    libc::SYS_msgctl,
    libc::SYS_msgget,
    libc::SYS_msgrcv,
    libc::SYS_msgsnd,
    libc::SYS_semctl,
    libc::SYS_semget,
    libc::SYS_semop,
    libc::SYS_semtimedop,
    libc::SYS_shmat,
    libc::SYS_shmctl,
    libc::SYS_shmget,
];
const SOCKET_CALLS: [c_long; 5] =
    [libc::SYS_bind, libc::SYS_connect, libc::SYS_listen, libc::SYS_sendmmsg, libc::SYS_sendmsg];
/// The families of sockets whose addresses the supervisor understands.
const FAMILIES: [i32; 4] = [libc::AF_UNIX, libc::AF_INET, libc::AF_INET6, libc::AF_NETLINK];

const ALLOW: Instruction = bpf::end_with(libc::SECCOMP_RET_ALLOW);
const ASK: Instruction = bpf::end_with(libc::SECCOMP_RET_USER_NOTIF);

/// What a call does to the file at one of its paths.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum PathUse {
    /// It opens the file. The flags and the mode follow the path.
    Open,
    /// It opens the file for writing, and has no flags.
    Overwrite,
    /// It makes a named pipe or a device file.
    MakeNode,
    /// It makes an entry in a folder, and fails if that exists.
    Create,
    /// It removes a file or a link, or a folder if its flags say so.
    Unlink,
    /// It removes a folder, or moves an entry away.
    Remove,
    /// It makes or replaces an entry.
    Replace,
    /// It changes a file that exists, or the target of a link.
    Change,
    /// It changes the file of a descriptor, which is in the place of the path. That may be open only for reading.
    ChangeOpenFile,
}

/// A path among the arguments of a call.
#[derive(Clone, Copy, Debug)]
pub(super) struct PathArgument {
    pub(super) call: c_long,
    /// The position of the path. If `has_folder`, the descriptor of the folder in which it starts comes before it.
    pub(super) position: usize,
    pub(super) has_folder: bool,
    pub(super) usage: PathUse,
}

impl PathArgument {
    /// Returns the descriptor of the folder in which the path starts.
    pub(super) fn folder(&self, arguments: &[u64; 6]) -> i32 {
        if self.has_folder { arguments[self.position - 1] as i32 } else { libc::AT_FDCWD }
    }
}

const fn at(call: c_long, position: usize, usage: PathUse) -> PathArgument {
    PathArgument { call, position, has_folder: true, usage }
}

const fn plain(call: c_long, position: usize, usage: PathUse) -> PathArgument {
    PathArgument { call, position, has_folder: false, usage }
}

const PATH_ARGUMENTS: &[PathArgument] = &[
    at(libc::SYS_openat, 1, PathUse::Open),
    at(libc::SYS_mknodat, 1, PathUse::MakeNode),
    at(libc::SYS_mkdirat, 1, PathUse::Create),
    at(libc::SYS_symlinkat, 2, PathUse::Create),
    at(libc::SYS_linkat, 3, PathUse::Create),
    at(libc::SYS_unlinkat, 1, PathUse::Unlink),
    at(libc::SYS_renameat2, 1, PathUse::Remove),
    at(libc::SYS_renameat2, 3, PathUse::Replace),
    at(libc::SYS_fchmodat, 1, PathUse::Change),
    at(libc::SYS_fchownat, 1, PathUse::Change),
    at(libc::SYS_utimensat, 1, PathUse::Change),
    plain(libc::SYS_fchmod, 0, PathUse::ChangeOpenFile),
    plain(libc::SYS_fchown, 0, PathUse::ChangeOpenFile),
    plain(libc::SYS_fsetxattr, 0, PathUse::ChangeOpenFile),
    plain(libc::SYS_fremovexattr, 0, PathUse::ChangeOpenFile),
    plain(libc::SYS_truncate, 0, PathUse::Change),
    plain(libc::SYS_setxattr, 0, PathUse::Change),
    plain(libc::SYS_lsetxattr, 0, PathUse::Change),
    plain(libc::SYS_removexattr, 0, PathUse::Change),
    plain(libc::SYS_lremovexattr, 0, PathUse::Change),
];

/// The forms that newer processors do not have.
#[cfg(target_arch = "x86_64")]
const OLDER_PATH_ARGUMENTS: &[PathArgument] = &[
    plain(libc::SYS_open, 0, PathUse::Open),
    plain(libc::SYS_mknod, 0, PathUse::MakeNode),
    plain(libc::SYS_creat, 0, PathUse::Overwrite),
    plain(libc::SYS_mkdir, 0, PathUse::Create),
    plain(libc::SYS_symlink, 1, PathUse::Create),
    plain(libc::SYS_link, 1, PathUse::Create),
    plain(libc::SYS_unlink, 0, PathUse::Unlink),
    plain(libc::SYS_rmdir, 0, PathUse::Remove),
    plain(libc::SYS_rename, 0, PathUse::Remove),
    plain(libc::SYS_rename, 1, PathUse::Replace),
    at(libc::SYS_renameat, 1, PathUse::Remove),
    at(libc::SYS_renameat, 3, PathUse::Replace),
    plain(libc::SYS_chmod, 0, PathUse::Change),
    plain(libc::SYS_chown, 0, PathUse::Change),
    plain(libc::SYS_lchown, 0, PathUse::Change),
    plain(libc::SYS_utime, 0, PathUse::Change),
    plain(libc::SYS_utimes, 0, PathUse::Change),
    at(libc::SYS_futimesat, 1, PathUse::Change),
];
#[cfg(not(target_arch = "x86_64"))]
const OLDER_PATH_ARGUMENTS: &[PathArgument] = &[];

pub(super) fn path_arguments() -> impl Iterator<Item = &'static PathArgument> {
    PATH_ARGUMENTS.iter().chain(OLDER_PATH_ARGUMENTS)
}

/// The calls that only some sandboxes have to see. Each question costs two switches between processes.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct AskedCalls {
    /// Also a send without an address, which may hold a question for DNS.
    pub(super) every_send: bool,
    /// The calls that change files without opening them.
    pub(super) changes: bool,
    pub(super) allows_every_family: bool,
}

impl AskedCalls {
    /// Returns the filter of a sandbox without namespaces.
    pub(super) fn program(self) -> Vec<Instruction> {
        assemble(self.rules(), refuse(libc::ENOSYS))
    }

    /// Returns the instructions for each call. All their paths end the filter.
    fn rules(self) -> Vec<(c_long, Vec<Instruction>)> {
        let mut rules = Vec::from(SOCKET_CALLS.map(|call| (call, vec![ASK])));
        let missing = NEW_CALLS.into_iter().chain(MISSING_CALLS).chain(IPC_CALLS);
        rules.extend(missing.map(|call| (call, vec![refuse(libc::ENOSYS)])));

        rules.push((libc::SYS_sendto, if self.every_send { vec![ASK] } else { rule_for_addressed_send() }));
        if !self.allows_every_family {
            let known =
                FAMILIES.into_iter().flat_map(|family| [bpf::jump_if_equal(family as u32, 0, 1), ALLOW]);
            let rule = [load_argument(0)].into_iter().chain(known).chain([refuse(libc::EAFNOSUPPORT)]);
            rules.push((libc::SYS_socket, rule.collect()));
        }
        // ssh-agent hides its memory in this way, and with it the addresses in its calls. The error 0 pretends success.
        let is_hiding = bpf::jump_if_equal(libc::PR_SET_DUMPABLE as u32, 0, 1);
        rules.push((libc::SYS_prctl, vec![load_argument(0), is_hiding, refuse(0), ALLOW]));

        for argument in path_arguments() {
            if argument.usage == PathUse::Open {
                rules.push((argument.call, rule_for_open(argument.position, ASK)));
            } else if self.changes || matches!(argument.usage, PathUse::Overwrite | PathUse::MakeNode) {
                rules.push((argument.call, vec![ASK]));
            }
        }
        rules
    }
}

/// Returns the filter that asks only about the calls by which a command could leave through a socket, a named pipe or a
/// device file. With `watches_reads`, it also sees a command open a pipe to read from it.
pub(super) fn watching_program(watches_reads: bool) -> Vec<Instruction> {
    let mut rules = vec![
        (libc::SYS_connect, vec![ASK]),
        (libc::SYS_sendmmsg, vec![ASK]),
        (libc::SYS_sendmsg, vec![ASK]),
        (libc::SYS_sendto, rule_for_addressed_send()),
    ];
    for argument in path_arguments() {
        match argument.usage {
            PathUse::Open => rules.push((
                argument.call,
                rule_for_open(argument.position, if watches_reads { ASK } else { ALLOW }),
            )),
            PathUse::Overwrite => rules.push((argument.call, vec![ASK])),
            _ => {}
        }
    }
    assemble(rules, ALLOW)
}

/// Returns the filter that asks about each address, and perhaps about each file that is opened.
pub(super) fn observing_program(watches_files: bool) -> Vec<Instruction> {
    let mut rules =
        Vec::from([libc::SYS_connect, libc::SYS_sendmmsg, libc::SYS_sendmsg].map(|it| (it, vec![ASK])));
    rules.push((libc::SYS_sendto, rule_for_addressed_send()));
    for argument in path_arguments().filter(|argument| watches_files && argument.usage == PathUse::Open) {
        rules.push((argument.call, rule_for_open(argument.position, ASK)));
    }
    assemble(rules, ALLOW)
}

/// Returns a filter, which reads a `seccomp_data`: the number of the call, the architecture, and the arguments.
fn assemble(rules: Vec<(c_long, Vec<Instruction>)>, for_foreign_calls: Instruction) -> Vec<Instruction> {
    let mut program = vec![
        bpf::load_word(4),
        bpf::jump_if_equal(ARCHITECTURE.unwrap_or_default(), 0, 2),
        bpf::load_word(0),
        bpf::jump_if_at_least(FIRST_FOREIGN_CALL, 0, 1),
        for_foreign_calls,
    ];
    for (call, rule) in rules {
        program.push(bpf::jump_if_equal(call as u32, 0, rule.len() as u8));
        program.extend(rule);
    }
    program.push(ALLOW);
    program
}

fn rule_for_addressed_send() -> Vec<Instruction> {
    vec![load_argument(5), bpf::jump_if_equal(0, 0, 1), ALLOW, ASK]
}

/// Without namespaces, an open `for_reading` is asked about too, because Landlock tells neither a named pipe from a file
/// beside it, nor a program's own pseudo-terminal from another.
fn rule_for_open(path: usize, for_reading: Instruction) -> Vec<Instruction> {
    const { assert!(fencelab_clock::OWN_OPEN_MODE == fencelab_base::process::UNASKED_OPEN_MODE) };
    vec![
        // The virtual clock opens its bell before each wait, and a keeper reads /proc after fencelab has been killed.
        load_argument(path + 2),
        bpf::jump_if_equal(fencelab_clock::OWN_OPEN_MODE, 4, 0),
        load_argument(path + 1),
        bpf::jump_if_any_bit(WRITING_FLAGS as u32, 3, 0),
        bpf::jump_if_any_bit(LOOKING_FLAGS as u32, 1, 0),
        for_reading,
        ALLOW,
        ASK,
    ]
}

/// Loads the lower half of an argument. Both processors store that half first.
fn load_argument(position: usize) -> Instruction {
    bpf::load_word(16 + 8 * position as u32)
}

fn refuse(error: i32) -> Instruction {
    bpf::end_with(libc::SECCOMP_RET_ERRNO | error as u32)
}
