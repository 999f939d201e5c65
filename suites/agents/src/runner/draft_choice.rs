//! Learns a draft with the help of its agent.
//!
//! The learnt template has further plugs, lists and logins, but rests on guesses. It is kept only if the agent works on
//! it, also for a second plug, and reads the state where faults will change it. Otherwise the draft is a table of the recorded answers.

mod constants;
mod trials;

use std::collections::BTreeSet;
use std::path::Path;

use fencelab_devices::Power;
use fencelab_learn::{
    Certainty, LearnError, LearnNote, LearnOptions, LearnedDevice, NamedTranscript, RecordedTable,
    StatePlace, StateWords, TriedState,
};

use self::trials::AgentTrials;
use super::draft_proof::{ESSENTIAL, left_out_as};
use crate::AgentVariables;
use crate::model::case::Action;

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
    /// A table of the recorded answers on which the agent works.
    Table,
}

/// Learns the draft on which an agent can be judged best. The agent reaches only the drafts.
///
/// # Errors
/// Neither a template nor a table fits the recordings, or they show a bug of the agent.
pub fn learn_with_agent(
    program: &Path,
    variables: AgentVariables,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
) -> Result<ChosenDraft, LearnError> {
    let template = fencelab_learn::learn(transcripts, options);
    let may_be_guess = template.as_ref().err().is_none_or(LearnError::is_of_template);
    let Some(trials) = may_be_guess.then(|| AgentTrials::new(program, variables, transcripts)).flatten()
    else {
        return Ok(ChosenDraft { learned: template?, kind: DraftKind::Unproved });
    };

    let chooser = DraftChooser { trials, transcripts, options };
    if let Some(chosen) = chooser.make_draft(template.as_ref().ok(), program) {
        return Ok(chosen);
    }
    let learned = template?;
    let kind = chooser.trials.blame(&learned).map_or(DraftKind::Unproved, DraftKind::Refuted);
    Ok(ChosenDraft { learned, kind })
}

fn can_fence(failing: &BTreeSet<Action>) -> bool {
    !ESSENTIAL.iter().any(|action| failing.contains(action))
}

struct DraftChooser<'a> {
    trials: AgentTrials,
    transcripts: &'a [NamedTranscript],
    options: &'a LearnOptions,
}

impl DraftChooser<'_> {
    fn make_draft(&self, template: Option<&LearnedDevice>, program: &Path) -> Option<ChosenDraft> {
        let mut chosen = self.choose(template)?;
        let renamed = self.find_misread_names(&chosen.learned);
        chosen = self.add_states(chosen, program);
        chosen.learned.toml.extend(renamed);
        Some(chosen)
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

    fn choose(&self, template: Option<&LearnedDevice>) -> Option<ChosenDraft> {
        let mut template = template.and_then(|learned| self.prove_template(learned.clone()));
        let has_right_plugs =
            template.as_ref().is_some_and(|it| self.trials.switches_second_plug(&it.learned));
        if has_right_plugs && template.as_ref().is_some_and(|it| self.needs_no_table(&it.learned)) {
            return template;
        }

        let mut tables = RecordedTable::candidates(self.transcripts).into_iter();
        let Some(table) = tables.find(|table| self.works_on(table)) else { return template };
        // Such a template would pass an agent that never confirms its command.
        let is_too_lenient =
            |chosen: &ChosenDraft| table.has_confirmations() && chosen.learned.switches_before_question();
        template.take_if(|chosen| !has_right_plugs || is_too_lenient(chosen));

        let Some((place, words)) = self.find_state(&table) else {
            return template.or_else(|| self.table_draft(&table, &StatePlace::Unknown));
        };

        if words.are_swapped() {
            return None;
        }

        // The template may only have taken another word for the state, such as that of a lamp.
        let options = LearnOptions { state_words: Some(words), ..self.options.clone() };
        let guided =
            fencelab_learn::learn(self.transcripts, &options).ok().and_then(|it| self.prove_template(it));
        guided
            .filter(|chosen| !is_too_lenient(chosen) && self.reads_shown_state(&chosen.learned))
            .filter(|chosen| self.trials.switches_second_plug(&chosen.learned))
            .or_else(|| self.table_draft(&table, &StatePlace::At(place)))
    }

    /// Only in a text does a template have to guess where the state stands.
    fn needs_no_table(&self, template: &LearnedDevice) -> bool {
        template.state_words().is_none()
            || !template.switches_before_question() && self.reads_shown_state(template)
    }

    /// Returns the template if the agent works on it. A list that it gets wrong is left out.
    fn prove_template(&self, mut learned: LearnedDevice) -> Option<ChosenDraft> {
        let mut left_out = learned.wrong_lists(self.transcripts)?;
        let failing = self.trials.failing_actions(&learned).filter(can_fence)?;

        // The test reports any other action as a fault of the draft.
        left_out.extend(failing.into_iter().filter_map(left_out_as));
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

    fn works_on(&self, table: &RecordedTable) -> bool {
        let draft = table.draft(&StatePlace::Unknown, self.options).ok();
        draft.and_then(|draft| self.trials.failing_actions(&draft)).as_ref().is_some_and(can_fence)
    }

    /// Puts texts of the answers for off into those for on, and halves them until a single one makes `status` say off.
    fn find_state(&self, table: &RecordedTable) -> Option<(usize, StateWords)> {
        let says_off = |places: &std::ops::Range<usize>| {
            let draft = table.draft(&StatePlace::Mixed(places.clone()), self.options);
            draft.is_ok_and(|draft| self.trials.says_off(&draft.toml))
        };

        let mut places = 0..table.place_count();
        while places.len() > 1 {
            let first_half = places.start..places.start + places.len() / 2;
            places = if says_off(&first_half) { first_half } else { first_half.end..places.end };
        }
        table.words_at(places.start).filter(|_| says_off(&places)).map(|words| (places.start, words))
    }

    fn table_draft(&self, table: &RecordedTable, state: &StatePlace) -> Option<ChosenDraft> {
        Some(ChosenDraft { learned: table.draft(state, self.options).ok()?, kind: DraftKind::Table })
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
                "the agent also takes {:?} for off; if that does mean off, write `means = \"off\"` for it in device.toml",
                state.shows
            ),
            evidence: Vec::new(),
        }));
        chosen
    }
}
