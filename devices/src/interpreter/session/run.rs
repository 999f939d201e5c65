//! A console without anybody at it: one command that was given with the connection, and the end of what is typed.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::face::Told;
use crate::fault::Op;
use crate::interpreter::session::input::ParsedInput;
use crate::interpreter::session::line::{Line, Stage, Typed};
use crate::interpreter::session::output::Output;
use crate::interpreter::session::{Console, Context, Face as _, Reply, Talk};

/// What a shell says of a command that it does not find (POSIX.1, 2.8.2).
pub const NOT_FOUND: u32 = 127;

/// A word that no device has a command for.
const NONSENSE: &str = "no-device-has-such-a-command";

/// What one request came to.
#[derive(Debug)]
pub(crate) struct Answered {
    pub(crate) text: String,
    /// What it tells of plugs.
    pub(crate) tells: Vec<Told>,
    pub(crate) delay: Duration,
    /// Whether there is an answer at all.
    pub(crate) is_answered: bool,
    /// Whether the device hangs up.
    pub(crate) is_over: bool,
}

impl Console {
    /// One request of a protocol that has no lines and no prompts. Texts may use what is `given`.
    pub(crate) fn ask(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        request: ParsedInput,
        given: BTreeMap<String, String>,
        context: &mut Context<'_>,
    ) -> Answered {
        let mut line = Line::new(self.next_number, now, false);
        self.next_number = self.next_number.wrapping_add(1);
        (line.stage, line.typed) = (Stage::In, given);
        let mut output = Output::new(Op::Other);
        let mut talk = Talk { now, peer, line: &mut line, output: &mut output, context };
        self.command(request, &mut talk);
        let is_over = std::mem::take(&mut line.is_over);
        let replies = output.replies(&mut line, Duration::ZERO, now);
        let bytes: Vec<u8> = replies.iter().flat_map(|reply| reply.bytes.iter().copied()).collect();
        Answered {
            text: String::from_utf8_lossy(&bytes).into_owned(),
            delay: replies.iter().map(|reply| reply.delay).max().unwrap_or_default(),
            tells: replies.into_iter().flat_map(|reply| reply.tells).collect(),
            is_answered: line.status.is_some(),
            is_over,
        }
    }

    /// Somebody connects with a command in place of a shell: only its answer is said, then the device hangs up. Also returned is
    /// the exit status; `None`: there is none, for the command was not carried out.
    pub(super) fn carry_out(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        user: Option<&str>,
        command: &str,
        context: &mut Context<'_>,
    ) -> (Vec<(SocketAddr, Reply)>, Option<u32>) {
        let mut greeting = self.connect(now, peer, user, context);
        let Some(mut line) = self.lines.remove(&peer) else { return (greeting, None) };
        greeting.retain(|(to, _)| *to != peer);
        context.faults.begin_exchange();
        (line.is_over, line.free_at, line.column) = (true, now, 0);
        let input = self.parse(line.mode, Typed::Line(command.trim().to_owned()));
        let is_known = self.knows(line.mode, &input);
        let mut output = Output::new(Op::Other);
        let mut talk = Talk { now, peer, line: &mut line, output: &mut output, context };
        let others = self.command(input, &mut talk);
        let status = if is_known { line.status } else { Some(NOT_FOUND) };
        let mut replies = self.leave(now, peer, line, output);
        replies.extend(others);
        replies.extend(greeting);
        (replies, status)
    }

    /// Whether a mode has this command. One that takes any word, alone or behind the name of a program, is how a device says that
    /// there is no such command.
    fn knows(&self, mode: usize, input: &ParsedInput) -> bool {
        let Some(index) = input.command_index() else { return false };
        let takes = |text: String| self.parse(mode, Typed::Line(text)).command_index() == Some(index);
        let program = match &input.typed {
            Typed::Line(text) => text.split_whitespace().next().unwrap_or_default(),
            Typed::Key(_) => "",
        };
        let is_about_plug = input.op != Op::Other || input.caught("plug").is_some();
        !takes(NONSENSE.to_owned()) && (is_about_plug || !takes(format!("{program} {NONSENSE}")))
    }

    /// Nothing more will be typed: what is due is still said, then the device hangs up.
    pub(super) fn see_off(&mut self, now: Duration, peer: SocketAddr) -> Vec<(SocketAddr, Reply)> {
        let Some(mut line) = self.lines.remove(&peer) else { return Vec::new() };
        line.is_over = true;
        self.leave(now, peer, line, Output::new(Op::Session))
    }
}
