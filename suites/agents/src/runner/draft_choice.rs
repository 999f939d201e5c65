//! Chooses the draft for `new`, `learn`, `contribute` and the test of a script.
//!
//! The learnt template has further plugs, lists and logins, but rests on guesses. It is kept only if the agent works on
//! it, also for a second plug, and reads the state where faults will change it. Otherwise the draft is a replay of the recordings.

mod constants;
mod trials;

use std::path::Path;

use fencelab_devices::Power;
use fencelab_learn::{
    Certainty, LearnError, LearnNote, LearnOptions, LearnedDevice, NamedTranscript, ReplayDraft, StateWords,
    TriedState,
};

use self::trials::AgentTrials;
use super::draft_proof::{essential_flaw, left_out_as};
use crate::AgentVariables;

/// The most pairs of words that are tried as the state. Each costs a template and several runs of the agent.
const GUIDED_LIMIT: usize = 4;
/// The topic of the notes about rejected templates.
const REJECTION: &str = "draft";
const CANNOT_RUN: &str = "the agent cannot be run on it";

/// What is known about the client for which a draft is chosen.
pub enum DraftClient<'a> {
    /// Nothing, so only the recordings decide.
    Unknown,
    /// It is this agent, which is tried on each draft. It reaches only the drafts.
    Agent(&'a Path, AgentVariables),
    /// No template can serve it, for this reason.
    NeedsReplay(&'a str),
}

/// A draft, and what its agent has made of it.
pub struct ChosenDraft {
    /// The draft. Only its description, and not its `spec`, has the further states. Its notes say why each other draft
    /// was rejected.
    pub learned: LearnedDevice,
    /// How far it can be trusted.
    pub kind: DraftKind,
}

impl ChosenDraft {
    /// Returns a sentence for each template that was rejected.
    pub fn rejections(&self) -> impl Iterator<Item = &str> {
        self.learned.notes.iter().filter(|note| note.about == REJECTION).map(|note| note.text.as_str())
    }
}

/// The kind of a draft.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum DraftKind {
    /// A template that the agent has not proved.
    Unproved,
    /// A replay of the recordings that no agent has tried.
    UnprovedReplay {
        /// Whether any of its answers follows the plug.
        shows_state: bool,
    },
    /// A template on which the recorded agent fails in this way, so that a test would not judge it.
    Refuted(String),
    /// A template on which the agent works.
    Template,
    /// A replay of the recordings on which the agent works.
    Replay,
}

/// The reason why a template was rejected.
#[derive(Clone, Debug, thiserror::Error)]
pub enum TemplateFlaw {
    /// None could be learned.
    #[error("{}", describe_unlearned(.0))]
    Unlearned(Box<LearnError>),
    /// It answers a recorded request with another power, or switches another plug.
    #[error("it does not reproduce the recordings: {0}")]
    Differs(String),
    /// The client has failed on it.
    #[error("{0}")]
    Fails(String),
    /// It would pass an agent that never confirms its command.
    #[error("it switches before the confirmation for which the device asks")]
    SkipsConfirmation,
    /// Faults that change its state would not reach the agent.
    #[error("the agent does not read the power state from the word in which it shows that state")]
    OtherState,
}

fn describe_unlearned(error: &LearnError) -> String {
    match error {
        // A replay needs the marks too, so it is the template that has found no commands between them.
        LearnError::NoMarks => {
            "fencelab finds no marked action whose dialogue it can split into commands".to_owned()
        }
        _ => error.cause(),
    }
}

/// The reason why no draft was learned.
#[derive(Debug, thiserror::Error)]
#[error("{template}{}", .replay.as_ref().map(|why| format!("; a replay does not work either: {why}")).unwrap_or_default())]
pub struct NoDraft {
    /// Why no template fits.
    pub template: TemplateFlaw,
    /// Why the replay does not serve either, if it was tried.
    pub replay: Option<String>,
}

impl From<LearnError> for NoDraft {
    fn from(error: LearnError) -> Self {
        Self { template: TemplateFlaw::Unlearned(Box::new(error)), replay: None }
    }
}

/// Returns the draft on which a client can be judged best: the template, or else a replay of the recordings.
///
/// If neither serves the client, a template is still returned, so that the user can correct it.
///
/// # Errors
/// Neither a template nor a replay fits the recordings, or they show a bug of the agent.
pub fn choose_draft(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
    client: DraftClient<'_>,
) -> Result<ChosenDraft, NoDraft> {
    let template = match client {
        DraftClient::NeedsReplay(how) => Err(TemplateFlaw::Fails(how.to_owned())),
        _ => match fencelab_learn::learn(transcripts, options) {
            Ok(learned) => Ok(learned),
            Err(error) if error.is_of_template() => Err(TemplateFlaw::Unlearned(Box::new(error))),
            Err(error) => return Err(error.into()),
        },
    };

    let trials = match client {
        DraftClient::Agent(program, variables) => AgentTrials::new(program, variables, transcripts),
        DraftClient::Unknown | DraftClient::NeedsReplay(_) => None,
    };
    let chooser = trials.map(|trials| DraftChooser { trials, transcripts, options });
    let chosen = match &chooser {
        Some(chooser) => chooser.make_draft(&template),
        None => choose_by_recordings(&template, transcripts, options),
    };
    let why = match chosen {
        Ok(chosen) => return Ok(check_amended(chosen, transcripts)?),
        Err(why) => why,
    };

    let mut learned = template.map_err(|template| NoDraft { template, replay: Some(why.clone()) })?;
    let blame = chooser.and_then(|chooser| chooser.trials.blame(&learned));
    learned.add_remark("orders", format!("replaying the recordings would not work either: {why}"));
    Ok(ChosenDraft { learned, kind: blame.map_or(DraftKind::Unproved, DraftKind::Refuted) })
}

/// Chooses without a run of the client. Returns why not even a replay serves, if no draft does.
fn choose_by_recordings(
    template: &Result<LearnedDevice, TemplateFlaw>,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<ChosenDraft, String> {
    let flaw = match template {
        Ok(learned) if learned.wrong_lists(transcripts).is_some() => {
            return Ok(ChosenDraft { learned: learned.clone(), kind: DraftKind::Unproved });
        }
        Ok(learned) => first_difference(learned),
        Err(flaw) => flaw.clone(),
    };

    let replay = ReplayDraft::new(transcripts).map_err(|error| error.to_string())?;
    let mut learned = replay.write(options).map_err(|error| error.to_string())?;
    note_rejected(&mut learned, "the template", &flaw);
    Ok(ChosenDraft { learned, kind: DraftKind::UnprovedReplay { shows_state: replay.shows_state() } })
}

fn first_difference(template: &LearnedDevice) -> TemplateFlaw {
    let mut differences = template.proof.differences.iter();
    TemplateFlaw::Differs(differences.find(|it| it.power).map(ToString::to_string).unwrap_or_default())
}

fn note_rejected(chosen: &mut LearnedDevice, rejected: &str, flaw: &TemplateFlaw) {
    let text = format!("{rejected} was not used: {flaw}");
    // The flaw may quote the agent or the device, so it stays out of the description, which may be published.
    chosen.notes.push(LearnNote {
        certainty: Certainty::Certain,
        about: REJECTION,
        text: text.replace(char::is_control, " "),
        evidence: Vec::new(),
    });
}

/// Compares a template with its recordings again, because the experiments with its agent may have changed it.
fn check_amended(
    mut chosen: ChosenDraft,
    transcripts: &[NamedTranscript],
) -> Result<ChosenDraft, LearnError> {
    if chosen.kind != DraftKind::Template || !chosen.learned.spec.provenance.left_out.is_empty() {
        return Ok(chosen);
    }
    chosen.learned.check_evidence(transcripts)?;
    if !chosen.learned.proof.serves() {
        chosen.kind = DraftKind::Unproved;
    }
    Ok(chosen)
}

struct DraftChooser<'a> {
    trials: AgentTrials,
    transcripts: &'a [NamedTranscript],
    options: &'a LearnOptions,
}

impl DraftChooser<'_> {
    /// Returns why not even a replay serves the agent, if no draft does.
    fn make_draft(&self, template: &Result<LearnedDevice, TemplateFlaw>) -> Result<ChosenDraft, String> {
        let mut chosen = self.choose(template.clone())?;
        if self.trials.meets_frozen_state(&chosen.learned) && self.reads_shown_state(&chosen.learned) {
            chosen.learned.note_proved_state();
        }
        let renamed = self.find_misread_names(&chosen.learned);
        chosen = self.add_states(chosen);
        chosen.learned.toml.extend(renamed);
        Ok(chosen)
    }

    /// Returns a variant whose names hold the word for off, if `status` then reports off for a plug that is on.
    fn find_misread_names(&self, learned: &LearnedDevice) -> Option<String> {
        let off = learned.state_words()?.off;
        if !off.chars().all(char::is_alphabetic) {
            return None;
        }
        let prefix = if off.eq_ignore_ascii_case("off") { format!("back{off}ice") } else { off };

        learned.possible_names().iter().find_map(|names| {
            // The same change with a harmless word shows that the text is no more than a name.
            let [variant, control] = [&prefix, "spare"].map(|word| learned.renamed_variant(names, word));
            let reports = |variant: &str| self.trials.renamed_status(&(learned.toml.clone() + variant));
            (reports(&variant) == Some(Power::Off) && reports(&control) == Some(Power::On)).then_some(variant)
        })
    }

    fn choose(&self, template: Result<LearnedDevice, TemplateFlaw>) -> Result<ChosenDraft, String> {
        let proved = template.and_then(|learned| self.prove_template(learned));
        // A template on which the agent works for the recorded plug is the last resort.
        let (flaw, last_resort) = match proved.and_then(|chosen| self.with_listed_plugs(chosen)) {
            Err(flaw) => (flaw, None),
            Ok(chosen) => match self.find_doubt(&chosen.learned) {
                None => return Ok(chosen),
                Some(TemplateFlaw::Fails(_)) if self.trials.alone_shows_fixed_plug(&chosen.learned) => {
                    return Ok(chosen);
                }
                Some(flaw) => (flaw, Some(chosen)),
            },
        };

        let (replay, mut learned) = match self.prove_replay() {
            Ok(proved) => proved,
            Err(why) => return last_resort.ok_or(why),
        };
        let possible_words = replay.possible_state_words();
        if let Some(words) =
            possible_words.first().filter(|_| possible_words.iter().all(StateWords::are_swapped))
        {
            return Err(format!("the agent reads {:?} as on, and {:?} as off", words.on, words.off));
        }

        // The template may only have taken another word for the state, such as that of a lamp.
        let mut guided_flaws = Vec::new();
        for words in possible_words.iter().filter(|words| !words.are_swapped()).take(GUIDED_LIMIT) {
            match self.guided_template(words, &replay) {
                Ok(guided) => return Ok(guided),
                Err(flaw) => guided_flaws.push((words, flaw)),
            }
        }

        let flaw = match last_resort {
            Some(_) if matches!(flaw, TemplateFlaw::Fails(_)) => flaw,
            Some(chosen) if skips_confirmation(&chosen.learned, &replay) => TemplateFlaw::SkipsConfirmation,
            // An agent without a single place for the state gains nothing from a replay.
            Some(chosen) if possible_words.is_empty() => return Ok(chosen),
            Some(_) => TemplateFlaw::OtherState,
            None => flaw,
        };
        note_rejected(&mut learned, "the template", &flaw);
        for (words, other) in guided_flaws.iter().filter(|(_, other)| other.to_string() != flaw.to_string()) {
            let name = format!("a template with {:?} for on and {:?} for off", words.on, words.off);
            note_rejected(&mut learned, &name, other);
        }
        Ok(ChosenDraft { learned, kind: DraftKind::Replay })
    }

    /// Returns a template that shows the state by these words, if the agent reads them there.
    fn guided_template(&self, words: &StateWords, replay: &ReplayDraft) -> Result<ChosenDraft, TemplateFlaw> {
        let options = LearnOptions { state_words: Some(words.clone()), ..self.options.clone() };
        let learned = fencelab_learn::learn(self.transcripts, &options)
            .map_err(|error| TemplateFlaw::Unlearned(Box::new(error)))?;
        if learned.state_words().as_ref() != Some(words) || !self.reads_shown_state(&learned) {
            return Err(TemplateFlaw::OtherState);
        }
        if skips_confirmation(&learned, replay) {
            return Err(TemplateFlaw::SkipsConfirmation);
        }

        let chosen = self.prove_template(learned)?;
        match self.trials.second_plug_failure(&chosen.learned) {
            Some(failure) => Err(TemplateFlaw::Fails(failure)),
            None => Ok(chosen),
        }
    }

    /// Returns the template without the plugs that the agent does not list, unless the agent would fail for one.
    fn with_listed_plugs(&self, chosen: ChosenDraft) -> Result<ChosenDraft, TemplateFlaw> {
        let Some(listed) = self.trials.listed_plugs(&chosen.learned) else { return Ok(chosen) };
        let mut plugs = chosen.learned.spec.plant.plugs.iter().map(|(name, _)| name);
        let Some(unlisted) = plugs.find(|name| !listed.contains(name)) else { return Ok(chosen) };

        let options = LearnOptions { listed_plugs: Some(listed), ..self.options.clone() };
        let narrowed = fencelab_learn::learn(self.transcripts, &options).ok();
        let narrowed = narrowed.filter(|learned| learned.spec.plant.index(unlisted).is_none());
        if let Some(narrowed) = narrowed.and_then(|learned| self.prove_template(learned).ok()) {
            return Ok(narrowed);
        }
        if !self.trials.has_status_for(&chosen.learned, unlisted) {
            return Err(TemplateFlaw::Fails(format!(
                "the agent can neither list nor query its plug {unlisted}"
            )));
        }
        Ok(chosen)
    }

    /// Returns why a replay may be better than a template on which the agent works.
    fn find_doubt(&self, template: &LearnedDevice) -> Option<TemplateFlaw> {
        if let Some(failure) = self.trials.second_plug_failure(template) {
            return Some(TemplateFlaw::Fails(failure));
        }
        // Only in a text does a template have to guess where the state stands.
        template.state_words()?;
        if template.switches_before_question() {
            return Some(TemplateFlaw::SkipsConfirmation);
        }
        (!self.reads_shown_state(template)).then_some(TemplateFlaw::OtherState)
    }

    /// Returns the template if the agent works on it. A list that it gets wrong is left out.
    fn prove_template(&self, mut learned: LearnedDevice) -> Result<ChosenDraft, TemplateFlaw> {
        let mut left_out = learned.wrong_lists(self.transcripts).ok_or_else(|| first_difference(&learned))?;
        let flaws = self.trials.flaws(&learned).ok_or_else(|| TemplateFlaw::Fails(CANNOT_RUN.to_owned()))?;
        if let Some(flaw) = essential_flaw(&flaws) {
            return Err(TemplateFlaw::Fails(flaw.clone()));
        }

        // The test reports any other action as a fault of the draft.
        left_out.extend(flaws.into_keys().filter_map(left_out_as));
        learned.leave_out(&left_out);
        Ok(ChosenDraft { learned, kind: DraftKind::Template })
    }

    /// Returns whether the agent reports off if only the draft's word for the state says so.
    fn reads_shown_state(&self, learned: &LearnedDevice) -> bool {
        learned.state_words().is_some_and(|words| {
            let state = TriedState { shows: words.off, is_on: true };
            !self.trials.read_as_off(learned, vec![state]).is_empty()
        })
    }

    /// Returns the replay of the recordings if the agent works on it, or else the reason why not.
    fn prove_replay(&self) -> Result<(ReplayDraft, LearnedDevice), String> {
        let replay = ReplayDraft::new(self.transcripts).map_err(|error| error.to_string())?;
        let learned = replay.write(self.options).map_err(|error| error.to_string())?;
        let flaws = self.trials.flaws(&learned).ok_or(CANNOT_RUN)?;
        match essential_flaw(&flaws) {
            Some(flaw) => Err(flaw.clone()),
            None => Ok((replay, learned)),
        }
    }

    /// Adds a state that keeps the answers well-formed, and those of the agent's constants that it takes for off.
    fn add_states(&self, mut chosen: ChosenDraft) -> ChosenDraft {
        let learned = &mut chosen.learned;
        let Some(words) = learned.state_words() else { return chosen };
        let source = std::fs::read(&self.trials.program).unwrap_or_default();
        let mut states = Vec::new();

        // An agent that takes any word for off shows that under `state-unknown`.
        let made_up = TriedState { shows: "Zzyzx".to_owned(), is_on: false };
        if words.third_value().is_none() && self.trials.read_as_off(learned, vec![made_up]).is_empty() {
            let read_as_off = |states| self.trials.read_as_off(learned, states);
            states = constants::taken_for_off(&String::from_utf8_lossy(&source), &words, &read_as_off);
        }

        learned.toml = learned.with_states(&states);
        learned.notes.extend(states.iter().map(|state| LearnNote {
            certainty: Certainty::Unknown,
            about: "status",
            text: format!(
                "the agent also treats {:?} as off; if that word does mean off, write `means = \"off\"` for it in device.toml",
                state.shows
            ),
            evidence: Vec::new(),
        }));
        chosen
    }
}

fn skips_confirmation(template: &LearnedDevice, replay: &ReplayDraft) -> bool {
    replay.has_confirmations() && template.switches_before_question()
}
