//! Reports what a recording contains, or why it is empty.

use std::path::Path;
use std::process::ExitStatus;

use fencelab_recorder::ListenLocation;
use fencelab_recorder::proxy::RecordingSummary;
use fencelab_recorder::run::{CommandIntent, exit_code};
use fencelab_transcript::{EventKind, MessageBody, Transcript, review};

use crate::exit::{ExitKind, OrExit, VerbError};
use crate::protocol::LinkName;
use crate::terminal::print_notice;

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
    /// Whether it could reach nothing but the recorder.
    pub(super) is_isolated: bool,
}

impl EmptyRecording<'_> {
    /// Returns an error that says why nothing was recorded, and what to do.
    pub(super) fn failure(&self, command: &[String], summary: &RecordingSummary) -> VerbError {
        let Self { device, place, link, .. } = self;
        let words = match &summary.unreachable {
            _ if summary.clients == 0 => self.describe_no_client(command),
            Some(why) => format!("{device}: {why}; {}", link.facts().if_silent),
            None if summary.to_device == 0 && !summary.warnings.is_empty() => summary.warnings.join(". "),
            None if *link == LinkName::Ssh && !command.is_empty() => format!(
                "the device at {device} never answered; {}. If ssh has refused the recorder's host key, as it may \
                 inside a script, give it `-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`",
                link.facts().if_silent
            ),
            None => format!("the device at {device} never answered; {}", link.facts().if_silent),
        };
        tracing::debug!("the recorder listened at {place}");
        VerbError::new(ExitKind::Network, format!("{words}. No transcript was written."))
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

        let reason = match self.ended.and_then(exit_code) {
            Some(code) if self.has_placeholders => format!(
                "the command ended with exit code {code} before it connected to the recorder at {place}; its own messages say why"
            ),
            _ => format!(
                "the command never connected to the recorder at {place}; write {placeholders} in its arguments in place of the \
                 device's address"
            ),
        };
        if !self.has_placeholders && place.address().is_none() {
            return format!(
                "{reason}. If it opens the port by itself, it has reached the device: check the power"
            );
        }
        if self.is_isolated {
            return format!(
                "{reason}, or give --device the host and the port that it uses. Nothing has reached the device"
            );
        }
        if self.has_placeholders && place.address().is_some() {
            return format!(
                "{reason}. If it ignores that address, it may have reached the device directly: check the power, and \
                 leave out {placeholders}"
            );
        }
        reason
    }
}

/// Prints what was recorded, and what is odd about it.
pub(super) fn report(
    path: &Path,
    link: LinkName,
    summary: &RecordingSummary,
    intent: &CommandIntent,
) -> Result<(), VerbError> {
    let transcript = Transcript::load(path).or_exit(ExitKind::System)?;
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
        "fencelab: {name}: {} events, {} {} to the device, {} from it{marked}",
        summary.events,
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
    review::review_transcript(&transcript).lines().iter().for_each(print_notice);
    if summary.masked > 0 {
        eprintln!("fencelab: {} events contained a secret and are masked completely", summary.masked);
    }
    let unechoed = fencelab_recorder::dialogues::unechoed_warning(&transcript.events);
    for warning in summary.warnings.iter().chain(&unechoed) {
        eprintln!("fencelab: warning: {warning}");
    }
    let has_one_plug = link.facts().has_one_plug;
    if intent.is_unclear(false) {
        let example = if has_one_plug { "--action off" } else { "--action off --plug 3" };
        eprintln!(
            "fencelab: {name} does not say what was switched, and `fencelab learn` needs that; record it again with, for example, \
             `{example}`"
        );
    } else if intent.is_unclear(!has_one_plug) {
        eprintln!(
            "fencelab: {name} names no plug, which is right for a device with one; otherwise add --plug"
        );
    }
    Ok(())
}
