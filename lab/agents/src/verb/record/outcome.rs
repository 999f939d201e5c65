//! Reports what a recording contains, or why it is empty.

use std::path::Path;
use std::process::ExitStatus;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_recorder::ListenLocation;
use fencelab_recorder::proxy::RecordingSummary;
use fencelab_recorder::run::{CommandIntent, exit_code};
use fencelab_transcript::values::open_questions;
use fencelab_transcript::{EventKind, MessageBody, Transcript, review};

use crate::protocol::LinkName;
use crate::unknown_values::print_unanswered;
use crate::wire_marks;

/// What a command has done besides talking to the recorder.
#[derive(Default)]
pub(super) struct OtherTraffic {
    /// Whether the command's network had nothing but the recorder, so that the other hosts were only tried.
    pub(super) is_isolated: bool,
    pub(super) hosts: Vec<String>,
    /// The reasons why the recording may lack a part of the job, each with what to do about it.
    pub(super) gaps: Vec<String>,
}

/// The circumstances of a recording in which the device never answered.
pub(super) struct EmptyRecording<'a> {
    pub(super) device: &'a str,
    /// Where the recorder listened.
    pub(super) place: &'a ListenLocation,
    pub(super) link: LinkName,
    /// How the command ended, if there was one.
    pub(super) ended: Option<ExitStatus>,
    /// Whether the command was given the place of the recorder.
    pub(super) has_placeholders: bool,
    /// What else the command has reached or tried to reach.
    pub(super) others: &'a OtherTraffic,
}

impl EmptyRecording<'_> {
    /// Returns an error that says why nothing was recorded, and what to do.
    pub(super) fn failure(&self, command: &[String], summary: &RecordingSummary) -> VerbError {
        let Self { device, place, link, .. } = self;
        let words = match &summary.unreachable {
            _ if summary.clients == 0 => self.describe_no_client(command),
            Some(why) => format!("{device}: {why}; {}", link.facts().if_silent),
            None if summary.to_device == 0 && !summary.warnings.is_empty() => summary.warnings.join(". "),
            None if summary.to_device == 0 && summary.from_device > 0 => self.describe_no_client(command),
            None if *link == LinkName::Ssh && !command.is_empty() => format!(
                "the device at {device} never answered; {}. If the client rejected the recorder's host \
                 key, configure the client to accept unknown host keys",
                link.facts().if_silent
            ),
            None => format!("the device at {device} never answered; {}", link.facts().if_silent),
        };
        tracing::debug!("the recorder listened at {place}");
        let file = if summary.from_device == 0 {
            "No transcript was written"
        } else {
            "The transcript contains no request"
        };
        VerbError::new(ExitKind::Network, format!("{words}. {file}."))
    }

    fn describe_no_client(&self, command: &[String]) -> String {
        let place = self.place;
        let placeholders = match place {
            ListenLocation::Address(_) => "{host} and {port}",
            ListenLocation::Path(_) => "{path}",
        };
        if command.is_empty() {
            return format!("no client connected to the recorder at {place}");
        }

        let OtherTraffic { is_isolated, hosts, gaps } = self.others;
        if !is_isolated && let Some(gap) = gaps.first() {
            return format!("the command never connected to the recorder at {place}: {gap}");
        }
        if !is_isolated && !self.has_placeholders && place.address().is_some() {
            let reached =
                if hosts.is_empty() { String::new() } else { format!(", but to {}", hosts.join(", ")) };
            return format!(
                "the command never connected to {}{reached}. If its own output shows no error, set --device to the \
                 host and port that it uses, or replace the device's address in the command with {placeholders}",
                self.device
            );
        }

        let reason = match self.ended.and_then(exit_code) {
            _ if !hosts.is_empty() && *is_isolated => format!(
                "the command tried to reach {}, and never connected to the recorder at {place}; replace \
                 the device's address in the command with {placeholders}, add --host-network if that host is a service",
                hosts.join(", ")
            ),
            Some(code) if self.has_placeholders => format!(
                "the command exited with {code} before it connected to the recorder at {place}; see the \
                 command's own output for the reason"
            ),
            _ => format!(
                "the command never connected to the recorder at {place}; replace the device's address in \
                 the command with {placeholders}"
            ),
        };
        if *is_isolated {
            let device = if place.address().is_some() { "host and port" } else { "serial port" };
            return format!(
                "{reason}, or set --device to the {device} that the command uses. The recorder sent \
                 nothing to the device. If the command can reach the device in another way, such as a Unix \
                 socket, check the power state"
            );
        }
        if self.has_placeholders {
            return reason;
        }
        format!(
            "{reason}. If the command opened another serial port, it may have reached a real device, so check the power state"
        )
    }
}

/// Fails if the transcript may hold only a part of what the command does.
pub(super) fn check_complete(path: &Path, others: &OtherTraffic) -> Result<(), VerbError> {
    if others.gaps.is_empty() {
        return Ok(());
    }
    Err(VerbError::new(
        ExitKind::Untested,
        format!("{} is incomplete: {}", path.display(), others.gaps.join(". Also, ")),
    ))
}

/// Prints what was recorded, and what is odd about it.
pub(super) fn report(
    (path, transcript): (&Path, &Transcript),
    link: LinkName,
    summary: &RecordingSummary,
    intent: &CommandIntent,
) {
    let unread = transcript
        .events
        .iter()
        // On a console, bytes that are not text are normal, and carry no reason.
        .filter(|event| matches!(&event.kind, EventKind::Say { body: MessageBody::Hex(_), .. }))
        .filter(|event| event.extra.contains_key("why"))
        .count();
    let name = path.display();
    let marked = match (&intent.action, &intent.plug) {
        (Some(action), Some(plug)) => format!("; marked as `{action}` of plug {plug}"),
        (Some(action), None) => format!("; marked as `{action}`"),
        (None, _) => String::new(),
    };
    eprintln!(
        "fencelab: {name}: the client sent {} {} and the device sent {}{marked}",
        summary.to_device,
        if summary.to_device == 1 { link.facts().unit.trim_end_matches('s') } else { link.facts().unit },
        summary.from_device
    );
    if unread > 0 {
        eprintln!(
            "fencelab: {unread} datagrams could not be read, perhaps because of a wrong password; `fencelab show {name}` \
             prints the reasons"
        );
    }
    review::review_transcript(transcript).lines().iter().for_each(print_notice);
    if summary.masked > 0 {
        eprintln!("fencelab: {} events contained a secret and are masked completely", summary.masked);
    }
    let unechoed = fencelab_recorder::dialogues::unechoed_warning(&transcript.events);
    for warning in summary.warnings.iter().chain(&unechoed) {
        eprintln!("fencelab: warning: {warning}");
    }
    let has_one_plug = link.facts().has_one_plug;
    if intent.is_unclear(false) && !wire_marks::has_job(transcript) {
        eprintln!(
            "fencelab: {name} does not say what was switched. {}",
            wire_marks::advice(path, has_one_plug)
        );
    } else if !intent.is_unclear(false) && intent.is_unclear(!has_one_plug) {
        eprintln!("fencelab: {name} does not name a plug. If the device has more than one plug, add --plug");
    }
    print_unanswered(&name.to_string(), &open_questions(&transcript.events));
}
