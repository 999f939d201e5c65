//! Learns a draft with the help of its agent.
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

/// A draft, and what its agent has made of it.
pub struct ChosenDraft {
    /// The draft. Only its description, and not its `spec`, has the further states.
    pub learned: LearnedDevice,
    /// How far it can be trusted.
    pub kind: DraftKind,
}

/// The kind of a draft.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum DraftKind {
    /// A template that the agent has not proved.
    Unproved,
    /// A template on which the recorded agent fails in this way, so that a test would not judge it.
    Refuted(String),
    /// A template on which the agent works.
    Template,
    /// A replay of the recordings on which the agent works.
    Replay,
}

/// The reason why no draft was learned.
#[derive(Debug)]
pub struct NoDraft {
    /// Why no template fits.
    pub template: Box<LearnError>,
    /// Why the replay does not serve either, if it was tried.
    pub replay: Option<String>,
}

impl From<LearnError> for NoDraft {
    fn from(template: LearnError) -> Self {
        Self { template: Box::new(template), replay: None }
    }
}

/// Learns the draft on which an agent can be judged best. The agent reaches only the drafts.
///
/// # Errors
/// Neither a template nor a replay fits the recordings, or they show a bug of the agent.
pub fn learn_with_agent(
    program: &Path,
    variables: AgentVariables,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<ChosenDraft, NoDraft> {
    let template = fencelab_learn::learn(transcripts, options);
    let may_be_guess = template.as_ref().err().is_none_or(LearnError::is_of_template);
    let Some(trials) = may_be_guess.then(|| AgentTrials::new(program, variables, transcripts)).flatten()
    else {
        return Ok(ChosenDraft { learned: template?, kind: DraftKind::Unproved });
    };

    let chooser = DraftChooser { trials, transcripts, options };
    let why = match chooser.make_draft(template.as_ref().ok(), program) {
        Ok(chosen) => return Ok(chosen),
        Err(why) => why,
    };

    let mut learned =
        template.map_err(|template| NoDraft { template: Box::new(template), replay: Some(why.clone()) })?;
    let kind = chooser.trials.blame(&learned).map_or(DraftKind::Unproved, DraftKind::Refuted);
    learned.add_remark("orders", format!("replaying the recordings would not work either: {why}"));
    Ok(ChosenDraft { learned, kind })
}

/// Learns a template, or else a replay of the recordings. No agent has tried either.
///
/// # Errors
/// Neither fits the recordings, or they show a bug of the agent.
pub fn learn_without_agent(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<ChosenDraft, NoDraft> {
    let learned = fencelab_learn::learn(transcripts, options).or_else(|error| {
        let replay = error.is_of_template().then(|| ReplayDraft::new(transcripts).ok()).flatten();
        replay.filter(ReplayDraft::shows_state).and_then(|replay| replay.write(options).ok()).ok_or(error)
    })?;
    Ok(ChosenDraft { learned, kind: DraftKind::Unproved })
}

struct DraftChooser<'a> {
    trials: AgentTrials,
    transcripts: &'a [NamedTranscript],
    options: &'a LearnOptions,
}

impl DraftChooser<'_> {
    /// Returns why not even a replay serves the agent, if no draft does.
    fn make_draft(&self, template: Option<&LearnedDevice>, program: &Path) -> Result<ChosenDraft, String> {
        let mut chosen = self.choose(template)?;
        if self.trials.meets_frozen_state(&chosen.learned) && self.reads_shown_state(&chosen.learned) {
            chosen.learned.note_proved_state();
        }
        let renamed = self.find_misread_names(&chosen.learned);
        chosen = self.add_states(chosen, program);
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

    fn choose(&self, template: Option<&LearnedDevice>) -> Result<ChosenDraft, String> {
        let mut template = template.and_then(|learned| self.prove_template(learned.clone()));
        template = template.and_then(|chosen| self.with_listed_plugs(chosen));
        let wrong_plug = template.as_ref().and_then(|it| self.trials.second_plug_failure(&it.learned));
        if let Some(chosen) = template.take_if(|it| wrong_plug.is_none() && self.needs_no_replay(&it.learned))
        {
            return Ok(chosen);
        }

        let (replay, mut learned) = match self.prove_replay() {
            Ok(proved) => proved,
            Err(why) => return template.ok_or(why),
        };
        // Such a template would pass an agent that never confirms its command.
        let is_too_lenient =
            |chosen: &ChosenDraft| replay.has_confirmations() && chosen.learned.switches_before_question();
        template.take_if(|chosen| wrong_plug.is_some() || is_too_lenient(chosen));

        // The template may only have taken another word for the state, such as that of a lamp.
        let possible_words = replay.possible_state_words();
        for words in possible_words.iter().filter(|words| !words.are_swapped()).take(GUIDED_LIMIT) {
            match self.guided_template(words) {
                Ok(guided) if !is_too_lenient(&guided) => return Ok(guided),
                Ok(_) => {}
                Err(why) => tracing::debug!(?words, why, "no template has these words for the state"),
            }
        }

        if let Some(words) =
            possible_words.first().filter(|_| possible_words.iter().all(StateWords::are_swapped))
        {
            return Err(format!("the agent reads {:?} as on, and {:?} as off", words.on, words.off));
        }
        // An agent without a single place for the state gains nothing from a replay.
        if let Some(chosen) = template.filter(|_| possible_words.is_empty()) {
            return Ok(chosen);
        }
        if let Some(failure) = wrong_plug {
            learned.add_remark("plugs", format!("the template was not used, because {failure}"));
        }
        Ok(ChosenDraft { learned, kind: DraftKind::Replay })
    }

    /// Returns a template that shows the state by these words, if the agent reads them there.
    fn guided_template(&self, words: &StateWords) -> Result<ChosenDraft, String> {
        let options = LearnOptions { state_words: Some(words.clone()), ..self.options.clone() };
        let learned = fencelab_learn::learn(self.transcripts, &options).map_err(|error| error.to_string())?;
        if learned.state_words().as_ref() != Some(words) || !self.reads_shown_state(&learned) {
            return Err("the agent does not read them".to_owned());
        }

        let chosen = self.prove_template(learned).ok_or("the agent does not work on it")?;
        self.trials.second_plug_failure(&chosen.learned).map_or(Ok(chosen), Err)
    }

    /// Returns the template without the plugs that the agent does not list, or `None` if it would fail for one.
    fn with_listed_plugs(&self, chosen: ChosenDraft) -> Option<ChosenDraft> {
        let Some(listed) = self.trials.listed_plugs(&chosen.learned) else { return Some(chosen) };
        let plugs = chosen.learned.spec.plant.plugs.iter().map(|(name, _)| name);
        let Some(unlisted) = plugs.clone().find(|name| !listed.contains(name)) else { return Some(chosen) };

        let options = LearnOptions { listed_plugs: Some(listed), ..self.options.clone() };
        let narrowed = fencelab_learn::learn(self.transcripts, &options).ok();
        let narrowed = narrowed.filter(|learned| learned.spec.plant.index(unlisted).is_none());
        if let Some(narrowed) = narrowed.and_then(|learned| self.prove_template(learned)) {
            return Some(narrowed);
        }
        self.trials.has_status_for(&chosen.learned, unlisted).then_some(chosen)
    }

    /// Only in a text does a template have to guess where the state stands.
    fn needs_no_replay(&self, template: &LearnedDevice) -> bool {
        template.state_words().is_none()
            || !template.switches_before_question() && self.reads_shown_state(template)
    }

    /// Returns the template if the agent works on it. A list that it gets wrong is left out.
    fn prove_template(&self, mut learned: LearnedDevice) -> Option<ChosenDraft> {
        let mut left_out = learned.wrong_lists(self.transcripts)?;
        let flaws = self.trials.flaws(&learned).filter(|flaws| essential_flaw(flaws).is_none())?;

        // The test reports any other action as a fault of the draft.
        left_out.extend(flaws.into_keys().filter_map(left_out_as));
        learned.leave_out(&left_out);
        Some(ChosenDraft { learned, kind: DraftKind::Template })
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
        let flaws = self.trials.flaws(&learned).ok_or("the agent cannot be run on it")?;
        match essential_flaw(&flaws) {
            Some(flaw) => Err(flaw.clone()),
            None => Ok((replay, learned)),
        }
    }

    /// Adds a state that keeps the answers well-formed, and those of the agent's constants that it takes for off.
    fn add_states(&self, mut chosen: ChosenDraft, program: &Path) -> ChosenDraft {
        let learned = &mut chosen.learned;
        let Some(words) = learned.state_words() else { return chosen };
        let source = std::fs::read(program).unwrap_or_default();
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
