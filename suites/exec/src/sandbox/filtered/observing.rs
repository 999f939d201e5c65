//! The filter of an observed program that does not load the library. It refuses nothing by itself: the
//! keeper asks the observer the questions that the library would ask.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, PipeWriter};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use caps::{CapSet, Capability};
use nix::errno::Errno;
use nix::libc;
use rustix::net::{AddressFamily, SocketFlags, SocketType};

use super::caller::{Caller, IpProtocol, Peer};
use super::calls::{self, PathUse, WRITING_FLAGS};
use super::listener::{self, Answer, Question};
use super::supervisor::{self, Policy, Supervisor};
use crate::observer_messages::{Fields, Route, ask};
use crate::sandbox::BlockedAttempts;

/// The size of a `struct mmsghdr`, which begins with the address and its length.
const COUNTED_MESSAGE_BYTES: u64 = 64;

/// Answers the filters of one command until the returned pipe is closed.
pub(crate) fn supervise(folder: &Path) -> io::Result<PipeWriter> {
    Ok(Supervisor::start(folder, AskingPolicy { folder: folder.to_owned() })?.1)
}

/// Puts this thread under the filter.
pub(crate) fn enter(folder: &Path, watches_files: bool) -> io::Result<()> {
    super::check_listener().map_err(io::Error::other)?;
    let connection = supervisor::connect(folder)?;
    // Only with this capability does the kernel allow a filter for a program that may still gain privileges.
    if !caps::has_cap(None, CapSet::Effective, Capability::CAP_SYS_ADMIN).unwrap_or(false) {
        nix::sys::prctl::set_no_new_privs()?;
    }
    supervisor::submit(connection, &calls::observing_program(watches_files))
}

#[derive(Debug)]
struct AskingPolicy {
    folder: PathBuf,
}

impl Policy for AskingPolicy {
    fn answer(&mut self, question: &Question) -> Answer {
        let caller = Caller(question.thread);
        match self.try_answer(caller, question) {
            Ok(answer) => answer,
            Err(error) => {
                if error.kind() == io::ErrorKind::PermissionDenied {
                    self.ask(caller, "unobserved", &[]);
                }
                Answer::Allow
            }
        }
    }

    fn blocked(&self) -> BlockedAttempts {
        BlockedAttempts::default()
    }
}

impl AskingPolicy {
    fn try_answer(&self, caller: Caller, question: &Question) -> io::Result<Answer> {
        let [socket, second, third, _, fifth, sixth] = question.arguments;
        let socket = socket as i32;
        let addresses = match question.call {
            libc::SYS_connect => return self.connect(caller, socket, caller.read_peer(second, third)?),
            libc::SYS_sendto => vec![[fifth, sixth]],
            libc::SYS_sendmsg => vec![caller.read_words(second)?],
            libc::SYS_sendmmsg => {
                let messages =
                    (0..third.min(libc::UIO_MAXIOV as u64)).map(|at| second + at * COUNTED_MESSAGE_BYTES);
                messages.map(|message| caller.read_words(message)).collect::<io::Result<_>>()?
            }
            _ => return self.open(caller, question),
        };
        // The answer to such a datagram would come from the recorder's address, so it cannot be redirected.
        for [address, length] in addresses {
            self.ask_for_route(caller, "send", socket, &caller.read_peer(address, length)?)?;
        }
        Ok(Answer::Allow)
    }

    fn ask(&self, caller: Caller, kind: &str, fields: &[&OsStr]) -> Fields {
        let process = process_of(caller).to_string();
        ask(&self.folder, &[&[kind.as_ref(), process.as_ref()], fields].concat())
    }

    fn ask_for_route(&self, caller: Caller, kind: &str, socket: i32, peer: &Peer) -> io::Result<Route> {
        let Peer::Ip(peer) = peer else { return Ok(Route::Direct) };
        let protocol = match caller.protocol(socket)? {
            IpProtocol::Tcp => libc::IPPROTO_TCP,
            IpProtocol::Udp => libc::IPPROTO_UDP,
            IpProtocol::Icmp | IpProtocol::Other => return Ok(Route::Direct),
        };
        let fields = [protocol.to_string(), peer.to_string()];
        Ok(Route::from_fields(&self.ask(caller, kind, &fields.each_ref().map(OsStr::new))))
    }

    fn connect(&self, caller: Caller, socket: i32, peer: Peer) -> io::Result<Answer> {
        let recorder = match self.ask_for_route(caller, "connect", socket, &peer)? {
            Route::Direct => return Ok(Answer::Allow),
            Route::Refused(error) => return Ok(Answer::Refuse(Errno::from_raw(error))),
            Route::Redirected(recorder) => recorder,
        };
        // The program's own socket keeps its options. Docker does not allow to take it, so it gets a new one there.
        match listener::take_descriptor(process_of(caller), socket) {
            Ok(own) => connect_own_socket(&own, recorder),
            Err(_) => replace_socket(caller, socket, recorder),
        }
    }

    fn open(&self, caller: Caller, question: &Question) -> io::Result<Answer> {
        let mut openings = calls::path_arguments().filter(|argument| argument.usage == PathUse::Open);
        let Some(argument) = openings.find(|argument| argument.call == question.call) else {
            return Ok(Answer::Allow);
        };
        let path = caller.read_path(question.arguments[argument.position])?;
        let flags = question.arguments[argument.position + 1] as i32;

        let fields =
            [argument.folder(&question.arguments).to_string(), (flags & WRITING_FLAGS != 0).to_string()];
        let answer = self.ask(caller, "open", &[fields[0].as_ref(), fields[1].as_ref(), path.as_ref()]);
        let Some(other) = answer.first() else { return Ok(Answer::Allow) };
        let access = flags & libc::O_ACCMODE;
        let mut options = File::options();
        options.read(access != libc::O_WRONLY).write(access != libc::O_RDONLY);
        Ok(Answer::Open(options.custom_flags(flags & libc::O_NONBLOCK | libc::O_NOCTTY).open(other)?, flags))
    }
}

/// Returns the process to which a thread belongs.
fn process_of(caller: Caller) -> u32 {
    field_of(&caller.file("status"), "Tgid:").and_then(|id| id.parse().ok()).unwrap_or(caller.0)
}

fn field_of(file: &Path, name: &str) -> Option<String> {
    let text = fs::read_to_string(file).ok()?;
    text.lines().find_map(|line| Some(line.strip_prefix(name)?.trim().to_owned()))
}

fn connect_own_socket(socket: &OwnedFd, mut recorder: SocketAddr) -> io::Result<Answer> {
    if let IpAddr::V4(address) = recorder.ip()
        && rustix::net::getsockname(socket)?.address_family() == AddressFamily::INET6
    {
        recorder.set_ip(address.to_ipv6_mapped().into());
    }
    Ok(match rustix::net::connect(socket, &recorder) {
        Ok(()) => Answer::Pretend,
        Err(error) => Answer::Refuse(Errno::from_raw(error.raw_os_error())),
    })
}

fn replace_socket(caller: Caller, number: i32, recorder: SocketAddr) -> io::Result<Answer> {
    let flags = field_of(&caller.file(&format!("fdinfo/{number}")), "flags:");
    let flags = flags.and_then(|text| i32::from_str_radix(&text, 8).ok()).unwrap_or_default();
    let kind =
        if caller.protocol(number)? == IpProtocol::Udp { SocketType::DGRAM } else { SocketType::STREAM };
    let family = if recorder.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };

    let socket = rustix::net::socket_with(family, kind, SocketFlags::CLOEXEC, None)?;
    rustix::net::connect(&socket, &recorder)?;
    rustix::io::ioctl_fionbio(&socket, flags & libc::O_NONBLOCK != 0)?;
    Ok(Answer::Replace { socket, number, flags })
}
