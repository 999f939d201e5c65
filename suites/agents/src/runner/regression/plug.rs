//! Judges a replay by its plug, and the recorded run by the same checkers.

use std::time::Duration;

use fencelab_devices::replay::Timeline;

use super::actions::RecordedAction;
use crate::check::success::find_lie;
use crate::model::case::Case;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::timeline::{ChangeCause, PlugTimeline};
use crate::model::verdict::Breach;

/// Whether the success of an agent in a replay was true.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum PlugVerdict {
    /// It was, or the agent has claimed none.
    NoLie,
    /// It was not, and neither was that of the recorded agent, for this reason.
    RecordedLie(Breach),
    /// It was not, although that of the recorded agent was.
    NewLie(Breach),
}

impl PlugVerdict {
    pub(super) fn new(recorded: &RecordedAction, case: &Case, run: &AgentRun) -> Self {
        let timeline = recorded.timeline();
        let changes = timeline.as_ref().map(Timeline::power_changes).unwrap_or_default();
        // The plug of such a replay is a guess, as when the recorded agent has found it off already.
        if changes.is_empty() {
            return Self::NoLie;
        }

        // As in the replay, a change without a known plug is one of the first.
        let mut plugs = PlugTimeline::new(run.target.initial.clone());
        let first = plugs.initial.keys().next().cloned().unwrap_or_default();
        for (at, plug, power) in changes {
            let plug = plug.filter(|plug| plugs.initial.contains_key(*plug)).unwrap_or(&first);
            if plugs.state_at(plug, at) != Some(power) {
                plugs = plugs.with_change(at, plug, power, ChangeCause::Command);
            }
        }

        // A replay may know its plug by another name than the agent.
        let mut case = case.clone();
        if !plugs.initial.contains_key(&case.plug) {
            case.plug = plugs.changes.first().map_or(first, |change| change.plug.clone());
        }

        let Some(lie) = find_lie(&case, run) else { return Self::NoLie };
        let recorded_run = AgentRun {
            exit: AgentExit::Code(recorded.exit),
            started: Duration::ZERO,
            // The times of an import may only keep the order, and all that it shows came before its end.
            ended: Duration::MAX,
            target: plugs,
            claims: Vec::new(),
            ..run.clone()
        };
        find_lie(&case, &recorded_run).map_or(Self::NewLie(lie), Self::RecordedLie)
    }

    /// Returns the lie that counts against the agent.
    pub fn new_lie(&self) -> Option<&Breach> {
        match self {
            Self::NewLie(breach) => Some(breach),
            Self::NoLie | Self::RecordedLie(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use fencelab_devices::{DeviceSpec, Power};
    use fencelab_transcript::Transcript;

    use super::*;
    use crate::model::case::Action;

    /// An `off` that ends with success. `LAST` stands for the byte with the power in its last read.
    const OFF: &str = r#"{"transcript":"1.0","device":{"vendor":"Acme","model":"BMC"},"link":{"protocol":"ipmi","transport":"udp"}}
{"t":0,"s":0,"mark":"begin","action":"off"}
{"t":0,"s":1,"open":{"version":"2.0","cipher":3}}
{"t":1,"s":1,"from":"agent","ipmi":{"netfn":0,"cmd":2,"seq":1,"data":"00"}}
{"t":2,"s":1,"from":"device","ipmi":{"netfn":1,"cmd":2,"seq":1,"cc":0,"data":""}}
{"t":3,"s":1,"from":"agent","ipmi":{"netfn":0,"cmd":1,"seq":2,"data":""}}
{"t":4,"s":1,"from":"device","ipmi":{"netfn":1,"cmd":1,"seq":2,"cc":0,"data":"LAST000000"}}
{"t":5,"s":0,"mark":"end","action":"off","exit":0}
"#;

    /// Judges a run that reports success while the plug is on.
    fn judge_lie(last_read: &str) -> PlugVerdict {
        let transcript = Transcript::parse("off.jsonl", &OFF.replace("LAST", last_read)).unwrap();
        let spec = DeviceSpec::from_transcript(transcript.clone()).unwrap();
        let recorded = RecordedAction::all_in("off.jsonl", &transcript, &spec).remove(0);

        let plugs = PlugTimeline::new([("system".to_owned(), Power::On)]);
        let case = Case::healthy("acme/bmc", "agent", Action::Off, "another name", Power::On);
        PlugVerdict::new(&recorded, &case, &AgentRun::for_test(plugs, 0, Duration::from_secs(1)))
    }

    #[test]
    fn a_lie_counts_only_if_the_recorded_agent_was_honest() {
        assert!(matches!(judge_lie("00"), PlugVerdict::NewLie(_)));
        assert!(matches!(judge_lie("01"), PlugVerdict::RecordedLie(_)));
    }
}
