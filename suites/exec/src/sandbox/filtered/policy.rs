//! Decides about each call of the programs in a sandbox that has no namespaces.

use std::io;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::libc;

use super::caller::{Caller, Peer};
use super::channel_watch::{note_service, read_lookup};
use super::file_policy::FilePolicy;
use super::listener::{Answer, Question};
use super::network_policy::NetworkPolicy;
use super::supervisor::Policy;
use crate::sandbox::BlockedAttempts;

/// The size of an `mmsghdr`, and the most of them that the kernel sends in one call.
const MESSAGE_BYTES: u64 = 64;
const MESSAGE_LIMIT: u64 = 1024;

#[derive(Debug)]
pub(super) struct FilterPolicy {
    pub(super) network: NetworkPolicy,
    pub(super) files: FilePolicy,
    /// The sockets and pipes that lead to services outside.
    pub(super) services: Vec<PathBuf>,
}

impl Policy for FilterPolicy {
    fn answer(&mut self, question: &Question) -> Answer {
        if let Some(lookup) = read_lookup(question) {
            self.files.blocked.add(&lookup);
            return Answer::Refuse(Errno::EBADF);
        }
        note_service(&mut self.network.waits, &self.services, question);
        self.decide(question).unwrap_or_else(|error| {
            // Any other error means that the arguments are invalid, or that the caller has ended.
            if error.kind() == io::ErrorKind::PermissionDenied {
                self.network.note_unknown_host();
            }
            Answer::Refuse(
                error
                    .raw_os_error()
                    .filter(|code| *code != libc::ENOENT)
                    .map_or(Errno::EBADF, Errno::from_raw),
            )
        })
    }

    fn awaits_service(&mut self) -> bool {
        self.network.waits.is_waiting(|_| self.files.blocked.has_slow_service = true)
    }

    fn blocked(&self) -> BlockedAttempts {
        BlockedAttempts { hosts: self.network.other_hosts(), ..self.files.blocked.clone() }
    }
}

impl FilterPolicy {
    fn decide(&mut self, question: &Question) -> io::Result<Answer> {
        let caller = Caller(question.thread);
        let [socket, first, second, _, address, length] = question.arguments;
        let socket = socket as i32;
        match question.call {
            libc::SYS_bind | libc::SYS_listen => {
                self.network.note_own_socket(caller.socket_inode(socket)?);
                self.files.find_own_channels();
                if question.call == libc::SYS_bind
                    && let Peer::Path(path) = caller.read_peer(first, second)?
                {
                    return Ok(self.files.create_channel(&caller.locate(libc::AT_FDCWD, &path)));
                }
                Ok(Answer::Allow)
            }
            libc::SYS_connect => self.reach(caller, socket, caller.read_peer(first, second)?, None),
            libc::SYS_sendto => {
                self.reach(caller, socket, caller.read_peer(address, length)?, Some([first, second]))
            }
            libc::SYS_sendmsg => self.send_messages(caller, socket, first, 1),
            libc::SYS_sendmmsg => {
                self.send_messages(caller, socket, first, u64::from(second as u32).min(MESSAGE_LIMIT))
            }
            _ => Ok(self.files.decide(caller, question)),
        }
    }

    /// Allows the messages only if each of them is allowed.
    fn send_messages(
        &mut self,
        caller: Caller,
        socket: i32,
        messages: u64,
        count: u64,
    ) -> io::Result<Answer> {
        for index in 0..count {
            // A `msghdr` begins with the address, its length, the pieces of the content, and their number.
            let [address, length, pieces, piece_count] =
                caller.read_words(messages.wrapping_add(index * MESSAGE_BYTES))?;
            let content = if piece_count == 0 { [0, 0] } else { caller.read_words(pieces)? };
            match self.reach(caller, socket, caller.read_peer(address, length)?, Some(content))? {
                Answer::Allow => {}
                answer => return Ok(answer),
            }
        }
        Ok(Answer::Allow)
    }

    /// Decides about a connect, or about a send with the address and the length of its `content`.
    fn reach(
        &mut self,
        caller: Caller,
        socket: i32,
        peer: Peer,
        content: Option<[u64; 2]>,
    ) -> io::Result<Answer> {
        match peer {
            Peer::None => self.network.use_connected(caller, socket, content),
            Peer::Ip(address) => self.network.reach(caller, socket, address, content),
            Peer::Path(path) => Ok(self.files.connect(&caller.locate(libc::AT_FDCWD, &path))),
            Peer::Abstract(name) if self.files.has_all_sockets || self.network.is_own_name(&name) => {
                Ok(Answer::Allow)
            }
            Peer::Abstract(_) => Ok(Answer::Refuse(Errno::ECONNREFUSED)),
            Peer::Other if self.network.has_host_network() => Ok(Answer::Allow),
            Peer::Other => Ok(Answer::Refuse(Errno::EAFNOSUPPORT)),
        }
    }
}
