//! Reads the data out of the troubles of a report before format 1.11, which has only their sentences.

use crate::model::untested::{UntestedPart, UntestedReason};
use crate::report::Report;

/// How the sentences of those releases begin. The first that fits counts, and `{}` stands for any words.
const BEGINNINGS: [(&str, UntestedReason); 27] = [
    ("interrupted after", UntestedReason::Interrupted),
    ("external agents were not tried: ", UntestedReason::MachineFailure),
    ("{} of the cases could not be started", UntestedReason::MachineFailure),
    ("whether the baseline's agent has ", UntestedReason::NotInBaseline),
    ("an agent is unusable: {agent} ", UntestedReason::AgentUnusable),
    ("there is nothing to compare {agent} with; ", UntestedReason::AgentNotLoaded),
    ("{agent} is not executable; ", UntestedReason::AgentNotLoaded),
    ("{agent} is new and is not tested", UntestedReason::NewAgent),
    ("{} disagree about {subject} by {agent} on {device}: ", UntestedReason::Disagreement),
    ("{subject} by {agent} on {device} is undecided: ", UntestedReason::Undecided),
    ("{agent} on {device}: the agent never contacted the device", UntestedReason::NoContact),
    ("{agent} on {device}: no request switches a plug", UntestedReason::NoSwitch),
    ("{agent} on {device}: the fault {subject} never acted: ", UntestedReason::IdleFault),
    ("{agent} on {device}: the login had its full rights", UntestedReason::NoLowPrivilege),
    ("{agent} on {device}: the agent asks for more than was recorded", UntestedReason::BeyondRecording),
    ("{agent} on {device}: {subject} was not observed: ", UntestedReason::MissedProperty),
    ("{agent} on {device}: {subject} was not repeated: ", UntestedReason::NotRepeated),
    ("{agent} on {device}: ", UntestedReason::Other),
    ("{subject} was not observed: ", UntestedReason::MissedProperty),
    ("{device}: the draft cannot be proved, so {agent} is not judged", UntestedReason::UnprovedDraft),
    ("{device}: the draft is at fault, so `{subject}` is not judged", UntestedReason::UnprovedDraft),
    ("{device}: the draft is at fault, so {agent} is not judged", UntestedReason::UnprovedDraft),
    ("{device}: the description does not fit {} first {subject}:", UntestedReason::RecordingDiffers),
    ("{device}: {subject} cannot be checked: ", UntestedReason::RecordingUnchecked),
    ("{agent}: not tested for mistakes in its source: ", UntestedReason::SourceUnread),
    ("{} is not judged: ", UntestedReason::Other),
    ("{agent}: ", UntestedReason::AgentNotLoaded),
];

/// Adds the data of each sentence that has none.
pub(super) fn add_data(report: &mut Report) {
    for message in report.troubles.iter().chain(&report.not_observed) {
        if report.untested.iter().any(|part| part.message == *message) {
            continue;
        }

        let part = invented_answer(report, message).unwrap_or_else(|| read(message));
        report.untested.push(part);
    }
}

fn invented_answer(report: &Report, message: &str) -> Option<UntestedPart> {
    report.coverage.iter().find_map(|pair| {
        let answer = pair.unrecorded.iter().find(|answer| answer.message == message)?;
        Some(UntestedPart::of_invention(pair, answer))
    })
}

fn read(message: &str) -> UntestedPart {
    let known = BEGINNINGS.iter().find_map(|(beginning, reason)| read_as(beginning, *reason, message));
    known.unwrap_or_else(|| UntestedPart::new(UntestedReason::Other, message))
}

fn read_as(beginning: &str, reason: UntestedReason, message: &str) -> Option<UntestedPart> {
    let mut part = UntestedPart::new(reason, message);
    let mut pieces = beginning.split('{');
    let mut rest = message.strip_prefix(pieces.next()?)?;
    for piece in pieces {
        let (field, next_words) = piece.split_once('}')?;
        let value;
        (value, rest) = rest.split_once(next_words)?;
        // What follows a colon may quote an agent, which can say anything.
        if value.contains(": ") {
            return None;
        }
        part = match field {
            // Only a path has blanks.
            "agent" if value.contains(' ') && !value.starts_with(['/', '.']) => return None,
            "agent" => part.with_agent(value),
            "device" => part.with_device(value),
            "subject" => part.with_subject(value),
            _ => part,
        };
    }
    Some(part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentence_gives_its_agent_its_device_and_its_subject() {
        let why = "the fault drop@2 never acted: no case was played";
        let expected =
            UntestedPart::of_pair(UntestedReason::IdleFault, "/my lab/fence_ilo4", "hpe/ilo4", why);

        assert_eq!(read(&expected.message), expected.with_subject("drop@2"));
    }

    #[test]
    fn the_words_of_an_agent_name_no_device() {
        let message = "/opt/fence_ilo3: no metadata: error on line 3: no request switches a plug";
        let expected = UntestedPart::new(UntestedReason::AgentNotLoaded, message);

        assert_eq!(read(message), expected.with_agent("/opt/fence_ilo3"));
    }

    #[test]
    fn an_unknown_sentence_is_kept() {
        let message = "3 of 4 parts are here; part 2 is missing";

        assert_eq!(read(message), UntestedPart::new(UntestedReason::Other, message));
    }
}
