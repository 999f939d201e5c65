//! Tells the processes that still have a part of the job to do from the daemons that a command has left behind.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use fencelab_base::process::tree::descendants;
use nix::libc::{self, c_long};

use crate::procfs::{ProcessState, file_of};

/// The calls that wait for somebody else, and have no timeout.
const ENDLESS_CALLS: [c_long; 10] = [
    libc::SYS_accept,
    libc::SYS_accept4,
    libc::SYS_openat,
    libc::SYS_read,
    libc::SYS_readv,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_rt_sigsuspend,
    libc::SYS_wait4,
    libc::SYS_waitid,
];
/// The calls with a pointer to their timeout, and its position.
const POINTER_TIMEOUTS: &[(c_long, usize)] = &[
    (libc::SYS_futex, 3),
    (libc::SYS_ppoll, 2),
    (libc::SYS_pselect6, 4),
    (libc::SYS_rt_sigtimedwait, 2),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_select, 4),
];
/// The calls with a timeout in milliseconds, and its position.
const NUMBER_TIMEOUTS: &[(c_long, usize)] = &[
    (libc::SYS_epoll_pwait, 3),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_epoll_wait, 3),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_poll, 2),
];
/// The states of a socket in `/proc/net/tcp`.
const TCP_ESTABLISHED: &str = "01";
const TCP_CONNECTING: &str = "02";
const TCP_LISTEN: &str = "0A";
/// The flags of a listening socket in `/proc/net/unix`.
const UNIX_LISTEN: &str = "00010000";

/// A process that a recording waits for.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct BusyProcess {
    /// Its id.
    pub id: u32,
    /// The name of its program. Its arguments may hold secrets.
    pub name: String,
}

/// Returns a descendant of the keeper that may still act. It is the keeper itself if that is about to end.
pub(super) fn find_busy(keeper: u32) -> Option<BusyProcess> {
    let session = ProcessState::read(keeper)?.session;
    let processes = descendants(keeper);
    let switches = Vec::from_iter(processes.iter().map(|process| context_switches(*process)));
    let sockets = SocketTable::read();

    // A child says more about the job than the shell that waits for it.
    let busy = processes.iter().rfind(|process| !is_idle(**process, session, &sockets));
    // One process may have woken another while they were looked at.
    let woken = processes.iter().zip(switches).find(|(it, before)| context_switches(**it) != *before);
    let is_changing = processes.is_empty() || descendants(keeper) != processes;
    let id = busy.or(woken.map(|(process, _)| process)).copied().or(is_changing.then_some(keeper))?;
    Some(BusyProcess { id, name: ProcessState::read(id).unwrap_or_default().name })
}

fn context_switches(process: u32) -> Option<String> {
    let status = fs::read_to_string(file_of(process, "status")).ok()?;
    Some(status.lines().filter(|line| line.contains("ctxt_switches")).collect())
}

fn is_idle(process: u32, session: u32, sockets: &SocketTable) -> bool {
    let Some(state) = ProcessState::read(process).filter(|state| "SZ".contains(state.state)) else {
        return false;
    };
    let has_left = state.session != session;
    // An agent for keys hides its memory and its files.
    let Ok(descriptors) = fs::read_dir(file_of(process, "fd")) else { return has_left };
    let targets = descriptors.flatten().flat_map(|entry| fs::read_link(entry.path()));
    let targets = BTreeSet::from_iter(targets.map(|target| target.display().to_string()));

    if !targets.is_disjoint(&sockets.listening) && has_left {
        // This is a server, whatever timers it has for its own housekeeping.
        return true;
    }
    let has_timer = targets.contains("anon_inode:[timerfd]")
        || fs::read(file_of(process, "timers")).is_ok_and(|timers| !timers.is_empty())
        || catches_alarm(process);
    let mut threads = fs::read_dir(file_of(process, "task")).into_iter().flatten().flatten();
    let waits_endlessly = state.state == 'Z' || threads.all(|thread| waits_without_timeout(&thread.path()));
    // A client that waits for an answer goes on when the answer comes.
    waits_endlessly && !has_timer && targets.is_disjoint(&sockets.connected)
}

/// No file shows the timer of alarm(2), but a process that waits for it has a handler.
fn catches_alarm(process: u32) -> bool {
    let status = fs::read_to_string(file_of(process, "status")).unwrap_or_default();
    let caught =
        status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigCgt:")?.trim(), 16).ok());
    caught.is_some_and(|signals| signals & 1 << (libc::SIGALRM - 1) != 0)
}

fn waits_without_timeout(thread: &Path) -> bool {
    let text = fs::read_to_string(thread.join("syscall")).unwrap_or_default();
    let mut fields = text.split_whitespace();
    let Some(call) = fields.next().and_then(|number| number.parse::<c_long>().ok()) else { return false };
    let arguments =
        Vec::from_iter(fields.filter_map(|it| u64::from_str_radix(it.strip_prefix("0x")?, 16).ok()));
    let timeout_in = |table: &[(c_long, usize)]| {
        table.iter().find(|(known, _)| *known == call).and_then(|(_, at)| arguments.get(*at).copied())
    };

    #[cfg(target_arch = "x86_64")]
    if call == libc::SYS_pause {
        return true;
    }
    ENDLESS_CALLS.contains(&call)
        || timeout_in(POINTER_TIMEOUTS) == Some(0)
        || timeout_in(NUMBER_TIMEOUTS).is_some_and(|milliseconds| (milliseconds as i32) < 0)
}

/// The sockets of this network, named as the links in `/proc/PID/fd` name them.
struct SocketTable {
    listening: BTreeSet<String>,
    connected: BTreeSet<String>,
}

impl SocketTable {
    fn read() -> Self {
        const STATE: usize = 3;
        const TCP_INODE: usize = 9;
        const UNIX_INODE: usize = 6;
        let tcp = read_table("tcp") + &read_table("tcp6");
        let mut listening = sockets_with(&tcp, STATE, &[TCP_LISTEN], TCP_INODE);
        listening.extend(sockets_with(&read_table("unix"), STATE, &[UNIX_LISTEN], UNIX_INODE));
        Self {
            listening,
            connected: sockets_with(&tcp, STATE, &[TCP_ESTABLISHED, TCP_CONNECTING], TCP_INODE),
        }
    }
}

fn read_table(name: &str) -> String {
    String::from_utf8_lossy(&fs::read(format!("/proc/net/{name}")).unwrap_or_default()).into_owned()
}

fn sockets_with(table: &str, column: usize, values: &[&str], inode_column: usize) -> BTreeSet<String> {
    let rows = table.lines().map(|line| Vec::from_iter(line.split_whitespace()));
    let wanted = rows.filter(|row| row.get(column).is_some_and(|value| values.contains(value)));
    wanted.filter_map(|row| Some(format!("socket:[{}]", row.get(inode_column)?))).collect()
}
