//! The steps through which the recordings of one device go.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng as _, SeedableRng as _};
use fencelab_devices::{DeviceSpec, IpmiFace, Power, RedfishFace};
use fencelab_learn::{LearnError, LearnOptions, NamedTranscript, ReplayDraft, ReplayDraftError};
use fencelab_mibs::WalkSurvey;
use fencelab_suites::Action;
use fencelab_transcript::EventKind;
use fencelab_verify::{DifferenceWeight, FitVerdict, verify_evidence};
use fencelab_wire::snmp::walk;

use super::recording::{self, DeviceAgent};

/// What is recorded, with its place among the files and the power at its start. An agent that cannot switch may have no status.
const ACTIONS: [(u8, (Action, Power)); 4] = [
    (2, (Action::Off, Power::On)),
    (4, (Action::On, Power::Off)),
    (1, (Action::Status, Power::On)),
    (3, (Action::Status, Power::Off)),
];
const FACTS: &str = "--new --model P1 --firmware 1 --licence CC0-1.0 --contributor Tester --keep-rest --all";

/// How far the tools apply to a kind of device.
#[derive(Debug, PartialEq)]
pub(crate) enum RoundOutcome {
    /// Its walk is of a known MIB family, and went through all steps.
    Imported,
    /// Its dialogues went through all steps.
    Learnt,
    /// Its kind has no learner, so it was only verified, if the protocol has a comparison.
    NoLearner,
    /// `learn` refuses to guess which of several requests switches.
    Ambiguous,
    /// Its agent cannot switch a plug off and on at a healthy device, so there is nothing to learn from.
    NoOffAndOn,
    /// No agent that this run may use speaks to it.
    NoAgent,
}

/// One device on its way through the tools.
pub(crate) struct DeviceRound<'a> {
    pub(crate) spec: &'a Arc<DeviceSpec>,
    pub(crate) agent: &'a DeviceAgent,
    pub(crate) seed: u64,
    pub(crate) folder: &'a Path,
}

impl DeviceRound<'_> {
    pub(crate) fn play(&self) -> Result<RoundOutcome, String> {
        let plugs = &self.spec.plant.plugs;
        let salt = self.spec.id.bytes().map(u64::from).sum::<u64>();
        let drawn = ChaCha8Rng::seed_from_u64(self.seed ^ salt << 32).next_u32() as usize % plugs.len();
        let plug = plugs[drawn].0.as_str();
        let Some(dialogues) = self.record(plug)? else { return Ok(RoundOutcome::NoOffAndOn) };
        let walk = recording::walk(self.spec, plug).filter(|walk| is_of_family(walk));
        let is_walk = walk.is_some();
        let mut header_only = dialogues[0].clone();
        header_only.transcript.events.clear();
        let learner = fencelab_learn::learn(&[header_only], &LearnOptions::default());
        // The requests that a BMC passes on to the nodes behind it are neither learnt nor compared.
        let is_bridged = self.spec.endpoint::<IpmiFace>().is_some() && plugs.len() > 1;
        // What a shared disk shows depends on who has written to it, and not only on a power, so `learn` cannot describe it.
        let is_disk = self.spec.sandbox.as_ref().is_some_and(|sandbox| !sandbox.block_devices.is_empty());
        let has_learner = !is_bridged && !is_disk && !matches!(learner, Err(LearnError::Protocol { .. }));
        dialogues.iter().try_for_each(|dialogue| self.verify(dialogue, has_learner))?;
        // These recordings store no call, so only the description knows the option that leads the agent to its node.
        let needs_option =
            is_bridged || self.spec.endpoint::<RedfishFace>().is_some_and(|(_, it)| it.needs_choice());
        // Each call here has another address, which this tool takes inside a URL. No two of its calls then look alike.
        let has_changing_url = self.spec.id == "vmware/vmrun";
        if !is_disk && !needs_option && !has_changing_url {
            self.play_as_draft(&dialogues, plug)?;
        }
        let files = match walk {
            Some(walk) => self.import(&walk)?,
            None if has_learner => {
                let files = dialogues.iter().map(|it| it.name.as_str()).collect::<Vec<_>>().join(" ");
                match self.fencelab(&format!("learn {files} -o made"), &[]) {
                    Ok(_) => files,
                    Err(said) if said.contains("all of these requests came before the power changed") => {
                        return Ok(RoundOutcome::Ambiguous);
                    }
                    Err(said) => return Err(said),
                }
            }
            None => return Ok(RoundOutcome::NoLearner),
        };
        // An imported device names its plugs as its family does.
        self.switch(self.agent, "made", (!is_walk).then_some(plug))?;
        // The vendor's own domain is no private value, and XML has it in its namespaces.
        let vendor = self.spec.vendor.replace(' ', "-");
        let said =
            self.fencelab(&format!("contribute {files} --vendor {vendor} {FACTS} -o contributed"), &[])?;
        // The names of the plugs may have been replaced, and so may the id of a tenant, which the agent must be told.
        let replacements = said.lines().filter_map(|line| line.rsplit_once("  ")?.1.split_once(" -> "));
        self.switch(&self.agent.with_replaced_options(replacements.collect()), "contributed", None)?;
        Ok(if is_walk { RoundOutcome::Imported } else { RoundOutcome::Learnt })
    }

    /// Records the agent, and writes the transcripts. Returns `None` if it does not switch the original.
    fn record(&self, plug: &str) -> Result<Option<Vec<NamedTranscript>>, String> {
        let mut dialogues = Vec::new();
        for (number, step) in ACTIONS {
            let run = self.agent.run(self.spec, step, Some(plug), self.seed)?;
            if step.0 != Action::Status && !recording::has_switched(&run) {
                return Ok(None);
            }
            // Some agents exit with 0 for any power. `learn` refuses such marks, and says to leave the recording out.
            if step.0 == Action::Status && !recording::has_reported(&run, step.1) {
                continue;
            }
            let mut transcript = run.transcript.ok_or("nothing was recorded")?;
            // As in a live recording, the marks do not know the true powers.
            for event in &mut transcript.events {
                if let EventKind::Mark(mark) = &mut event.kind {
                    mark.before.clear();
                    mark.after.clear();
                }
            }
            let name = format!("{number}-{}.jsonl", step.0);
            std::fs::write(self.folder.join(&name), transcript.canonical()).unwrap();
            dialogues.push(NamedTranscript { name, transcript });
        }
        dialogues.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(Some(dialogues))
    }

    /// Checks that the device agrees with its own recording in everything that can fail a comparison.
    fn verify(&self, dialogue: &NamedTranscript, must_compare: bool) -> Result<(), String> {
        let name = &dialogue.name;
        let comparison = verify_evidence(self.spec, dialogue.clone()).map_err(|error| error.to_string())?;
        if let Some(other) = comparison.differences.iter().find(|it| it.weight <= DifferenceWeight::Detail) {
            return Err(format!("verify {name}: {other}"));
        }
        if must_compare && comparison.verdict() == FitVerdict::NotCompared {
            return Err(format!("verify {name}: nothing was compared: {}", comparison.gaps.join("; ")));
        }
        Ok(())
    }

    /// Checks that the agent reads and switches a draft that only replays its recordings, whatever a template would do.
    fn play_as_draft(&self, dialogues: &[NamedTranscript], plug: &str) -> Result<(), String> {
        let draft = match ReplayDraft::new(dialogues) {
            Ok(draft) => draft,
            Err(ReplayDraftError::Protocol) => return Ok(()),
            Err(error) => return Err(format!("the replay as a draft: {error}")),
        };
        let folder = self.folder.join("replayed");
        let learned = draft.write(&LearnOptions::default()).map_err(|error| error.to_string())?;
        learned.write(&folder, dialogues).unwrap();
        self.switch(self.agent, "replayed", Some(plug))?;

        let spec = DeviceSpec::load(&folder).map_err(|error| error.to_string())?;
        let has_both_statuses = dialogues.len() == ACTIONS.len();
        for power in [Power::On, Power::Off].into_iter().filter(|_| has_both_statuses) {
            let run = self.agent.run(&spec, (Action::Status, power), Some(plug), self.seed)?;
            if !recording::has_reported(&run, power) {
                return Err(format!(
                    "the device `replayed`: status of a plug that is {power}: {}",
                    run.said.exit
                ));
            }
        }
        Ok(())
    }

    fn import(&self, walk: &str) -> Result<String, String> {
        std::fs::write(self.folder.join("walk.snmprec"), walk).unwrap();
        let said = self.fencelab("import walk.snmprec --folder made", &[])?;
        let wanted = format!("{} outlets switch", self.spec.plant.plugs.len());
        // Each warning about the states names its plugs.
        if !said.contains(&wanted) || said.contains("fencelab: plug ") {
            return Err(format!("import: wanted {wanted}, and no warning:\n{said}"));
        }
        // A walk of a standard MIB with Net-SNMP's sysObjectID names no vendor.
        let said = self.fencelab(&format!("verify {} walk.snmprec", self.spec.id), &[8])?;
        if !said.contains("fits: nothing differs") && !said.contains("unidentified: switching follows") {
            return Err(format!("verify of the walk:\n{said}"));
        }
        Ok("walk.snmprec".to_owned())
    }

    fn switch(&self, agent: &DeviceAgent, folder: &str, plug: Option<&str>) -> Result<(), String> {
        let spec = DeviceSpec::load(&self.folder.join(folder)).map_err(|error| error.to_string())?;
        let plug = plug.filter(|plug| spec.plant.index(plug).is_some());
        agent.switch(&spec, plug, self.seed).map_err(|why| format!("the device `{folder}`: {why}"))
    }

    /// Runs the program, which must end with 0 or one of these codes, and log no warning. Returns what it has printed.
    fn fencelab(&self, line: &str, codes: &[i32]) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_fencelab"));
        command.args(line.split(' ')).current_dir(self.folder).stdin(Stdio::null());
        let output = command.env_remove("FENCELAB_CORPUS").env_remove("FENCELAB_LOG").output().unwrap();
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        match output.status.code() {
            Some(code) if (code == 0 || codes.contains(&code)) && !said.contains("WARN") => Ok(said),
            _ => Err(format!("fencelab {line}: {}\n{said}", output.status)),
        }
    }
}

/// Returns whether `import` finds outlets that switch in a walk.
fn is_of_family(text: &str) -> bool {
    let objects = walk::read(text.as_bytes()).entries.into_iter().map(|it| (it.object, it.value)).collect();
    !WalkSurvey::new(&objects, None).switched.is_empty()
}
