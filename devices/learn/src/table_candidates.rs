//! Chooses the recordings for a table, and the reader of their protocol.

use fencelab_devices::Power;
use fencelab_devices::protocol::console::replay as console_replay;

use crate::device::NamedTranscript;
use crate::story::{ActionGoal, AgentAction};
use crate::table::{ONLY_PLUG, RecordedTable, acts_of, snmp_rows};
use crate::trial::Trial;
use crate::{answer_times, command, console, http, ribcl, trial};

impl RecordedTable {
    /// Returns the tables that the recordings allow, the simplest first. A console has several, because its prompts
    /// may or may not tell its menus apart.
    ///
    /// There is none for IPMI and for RIBCL outside HTTP, whose specifications name all commands.
    #[must_use]
    pub fn candidates(transcripts: &[NamedTranscript]) -> Vec<Self> {
        let Some(plug) = switched_plug(transcripts) else { return Vec::new() };
        let mut used = answer_times::without_invented(transcripts).into_owned();
        used.retain(|named| {
            let is_about_plug = |act: &AgentAction| act.plug.is_none() || act.plug == plug;
            Trial::of(named).is_none() && acts_of(named).iter().all(is_about_plug)
        });

        let name = plug.as_deref().unwrap_or(ONLY_PLUG);
        let speaks =
            |names: &[&str]| used.iter().all(|it| names.contains(&&*it.transcript.header.link.protocol));
        let dialogues = if ribcl::is_spoken_in(&used) && !speaks(&["https"]) {
            Vec::new()
        } else if speaks(&["http", "https", "redfish"]) {
            vec![http::table::read(&used, name)]
        } else if speaks(&["snmp"]) {
            Vec::from_iter(snmp_rows::read(&used, &trial::without_trials(transcripts)))
        } else if speaks(console_replay::NAMES) {
            console::table::read(&used, name)
        } else if speaks(&[fencelab_wire::command::NAME]) {
            vec![command::table::read(&used, name)]
        } else {
            Vec::new()
        };
        dialogues.into_iter().filter_map(|dialogue| Self::new(dialogue, plug.as_deref(), &used)).collect()
    }
}

/// Returns the plug that was switched off first. The inner `None` stands for a device with one plug.
fn switched_plug(transcripts: &[NamedTranscript]) -> Option<Option<String>> {
    let mut acts = transcripts.iter().flat_map(acts_of);
    acts.find(|act| act.goal == ActionGoal::Power(Power::Off) && act.has_succeeded()).map(|act| act.plug)
}
