//! A draft that guesses nothing: each request gets the whole answer that it got at the same power.
//!
//! It has only the recorded plug, and knows no word and no format. A power command is the request at which the
//! recorded `off` and `on` part. Where an answer shows the state is left to an experiment with the agent, which gets
//! [mixtures](StatePlace::Mixed) of the answers for on and off.

mod answers;
mod commands;
pub(crate) mod places;
pub(crate) mod snmp_rows;
pub(crate) mod volatile;
mod write;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{LeftOut, Power};
use fencelab_wire::snmp::walk;

pub(crate) use self::answers::RowAnswers;
pub(crate) use self::commands::find as find_commands;
use self::places::AnswerPlace;
use self::snmp_rows::SnmpRows;
use crate::device::{EvidenceCheck, LearnOptions, LearnedDevice, NamedTranscript, RECORDED, StateWords};
use crate::error::LearnError;
use crate::follow::{DelayBounds, OrderEffect};
use crate::note::{Certainty, LearnNote};
use crate::story::{self, ActionGoal, AgentAction, EvidenceLine};
use crate::{description, snmp, timing};

/// The name of the plug of a device whose marks name none.
pub(crate) const ONLY_PLUG: &str = "system";

/// The recorded answers of one plug, by request and power.
pub struct RecordedTable {
    plug: String,
    /// The recordings that it was made from.
    transcripts: Vec<NamedTranscript>,
    form: TableForm,
    rows: Vec<TableRow>,
    /// The places in which the answers to a `status` differ between on and off, each with its row.
    places: Vec<(usize, AnswerPlace)>,
    delays: [(Power, DelayBounds); 2],
    left_out: Vec<LeftOut>,
}

/// What a draft knows about the place of the state in its answers.
#[derive(Clone, Debug)]
pub enum StatePlace {
    /// Nothing. Faults can only choose between the whole answers.
    Unknown,
    /// It is an experiment: while the plug is on, these places have their text for off.
    Mixed(Range<usize>),
    /// The agent reads the state at this place.
    At(usize),
}

/// The recordings of one protocol, reduced to what a table needs.
pub(crate) struct TableDialogue {
    pub(crate) form: TableForm,
    pub(crate) requests: Vec<TableRequest>,
    pub(crate) calls: Vec<TableCall>,
}

/// How the rows of a table are written.
pub(crate) enum TableForm {
    Text(TableFace),
    Snmp(SnmpRows),
}

/// The parts of a description that depend on a protocol of texts.
pub(crate) struct TableFace {
    /// The key in `[face]`.
    pub(crate) name: &'static str,
    /// Further lines of `[device]`.
    pub(crate) device_keys: &'static str,
    /// The lines of the face, which may end with tables.
    pub(crate) keys: String,
    /// The text before the rows of each mode. A protocol without modes has one.
    pub(crate) modes: Vec<String>,
    /// The heading of each row.
    pub(crate) row_heading: &'static str,
    /// The key of the status of an answer.
    pub(crate) status_key: &'static str,
    /// Whether its rows can say that they are harmless, which the guard of real hardware reads.
    pub(crate) has_guard: bool,
    /// The texts that stand for variables in answers, each with its template.
    pub(crate) variables: Vec<(&'static str, &'static str)>,
    /// Whether the real device has a login that the table does not check.
    pub(crate) has_unchecked_login: bool,
}

/// A request in one mode.
pub(crate) struct TableRequest {
    pub(crate) mode: usize,
    /// The lines that match it, and those of its answer that are the same at each power.
    pub(crate) keys: String,
    /// All that the client has sent, without its volatile words.
    pub(crate) text: String,
    /// The key of the text of its answer.
    pub(crate) answer_key: &'static str,
    /// The request as people know it.
    pub(crate) label: String,
    /// Whether its protocol means it to change nothing, as a GET.
    pub(crate) is_safe: bool,
    /// The further requests without which it has no effect, in their order.
    pub(crate) confirmations: Vec<usize>,
}

/// One marked action with its exchanges.
pub(crate) struct TableCall {
    pub(crate) act: AgentAction,
    pub(crate) exchanges: Vec<TableExchange>,
}

/// A recorded request with its answer.
pub(crate) struct TableExchange {
    /// The index of the request.
    pub(crate) row: usize,
    pub(crate) at: Duration,
    pub(crate) answer: TableAnswer,
    /// Whether the client may have hung up before the end of the answer.
    pub(crate) may_be_cut: bool,
}

/// A recorded answer.
#[derive(Clone)]
pub(crate) struct TableAnswer {
    /// Its status in HTTP, or the exit code of a program.
    pub(crate) status: Option<u16>,
    pub(crate) text: String,
    pub(crate) place: EvidenceLine,
}

/// A request with its answers and its effect.
pub(crate) struct TableRow {
    pub(crate) request: TableRequest,
    pub(crate) answers: RowAnswers,
    pub(crate) role: RowRole,
}

/// What a request does to the power.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum RowRole {
    /// An action that only reads has it too.
    Reads,
    /// It is a power command, or its last confirmation.
    Orders(OrderEffect),
    /// It is a power command that still needs a confirmation.
    Asks,
    Unknown,
}

impl RecordedTable {
    /// Returns `None` unless `off` and `on` each have a request of their own, and a `status` has seen both powers or
    /// none.
    pub(crate) fn new(
        dialogue: TableDialogue,
        plug: Option<&str>,
        transcripts: &[NamedTranscript],
    ) -> Option<Self> {
        let TableDialogue { form, requests, calls } = dialogue;
        let mut left_out = vec![LeftOut::List, LeftOut::ListStatus];
        left_out.extend(plug.map(|_| LeftOut::OtherPlugs));
        let is_text = matches!(form, TableForm::Text(_));
        left_out.extend(
            matches!(&form, TableForm::Text(face) if face.has_unchecked_login).then_some(LeftOut::Login),
        );

        let plug = plug.unwrap_or(ONLY_PLUG);
        let statuses = || calls.iter().filter(|call| call.act.goal == ActionGoal::Status);
        let has_seen = |power| statuses().any(|call| call.act.found(plug) == Some(power));
        if has_seen(Power::On) != has_seen(Power::Off) {
            return None;
        }

        let roles = commands::roles(&calls, &requests, plug)?;
        // SNMP says which requests only read.
        if !is_text
            && roles.iter().zip(&requests).any(|(role, it)| it.is_safe && matches!(role, RowRole::Orders(_)))
        {
            return None;
        }
        let answers = answers::by_row(&calls, &roles, plug);
        let rows = requests.into_iter().zip(answers).zip(roles);
        let rows = Vec::from_iter(rows.map(|((request, answers), role)| TableRow { request, answers, role }));

        // The state of SNMP is a whole object, so no place in it has to be found.
        let asked = statuses().filter(|_| is_text).flat_map(|call| &call.exchanges);
        let asked = BTreeSet::from_iter(asked.map(|it| it.row));
        let places =
            asked.into_iter().flat_map(|row| rows[row].answers.places().into_iter().map(move |it| (row, it)));
        Some(Self {
            plug: plug.to_owned(),
            transcripts: transcripts.to_vec(),
            form,
            places: places.collect(),
            delays: [Power::Off, Power::On].map(|power| (power, delay(&calls, &rows, power))),
            rows,
            left_out,
        })
    }

    /// Returns whether a power command acts only after a further request.
    #[must_use]
    pub fn has_confirmations(&self) -> bool {
        self.rows.iter().any(|row| row.role == RowRole::Asks)
    }

    /// Returns the number of places in which the answers to a `status` differ between on and off.
    #[must_use]
    pub fn place_count(&self) -> usize {
        self.places.len()
    }

    /// Returns the texts of a place, unless it is empty at one power.
    #[must_use]
    pub fn words_at(&self, place: usize) -> Option<StateWords> {
        let (row, place) = self.places.get(place)?;
        let RowAnswers::ByPower { on, off } = &self.rows[*row].answers else { return None };
        let (on, off) = (on.text[place.on.clone()].to_owned(), off.text[place.off.clone()].to_owned());
        (!on.is_empty() && !off.is_empty() && on != off).then_some(StateWords { on, off })
    }

    /// Writes the table as a draft.
    ///
    /// # Errors
    /// A recorded request cannot be described.
    pub fn draft(&self, state: &StatePlace, options: &LearnOptions) -> Result<LearnedDevice, LearnError> {
        let text = |names_files: bool| {
            let mut text = description::head(&self.transcripts);
            description::device(&mut text, &self.transcripts, options, names_files, None);
            match &self.form {
                TableForm::Text(face) => {
                    text + face.device_keys + &write::plant(self) + &write::face(self, face, state)
                }
                TableForm::Snmp(objects) => {
                    text + &write::plant(self) + &objects.write(&self.plug, &self.rows, names_files)
                }
            }
        };
        let (spec, recorded) = match &self.form {
            TableForm::Text(_) => {
                let parsed = DeviceSpec::parse(Path::new("device.toml"), &text(false), Path::new("."));
                (parsed.map_err(LearnError::Broken)?, None)
            }
            TableForm::Snmp(SnmpRows { entries, .. }) => (
                snmp::load_draft(&text(false), entries)?,
                (!entries.is_empty()).then(|| (RECORDED, walk::to_snmprec(entries))),
            ),
        };

        let notes = self.notes(state);
        let mut learned =
            LearnedDevice { toml: text(true), recorded, notes, proof: EvidenceCheck::default(), spec };
        learned.leave_out(&self.left_out);
        crate::add_surroundings(&mut learned, &self.transcripts);
        Ok(learned)
    }

    fn notes(&self, state: &StatePlace) -> Vec<LearnNote> {
        let mut notes = vec![self.status_note(state)];
        for row in &self.rows {
            let RowRole::Orders(effect) = row.role else { continue };
            let text = format!("`{}` {}", row.request.label, effect.describe());
            notes
                .push(LearnNote::new(Certainty::Certain, "orders", text).with_evidence(row.answers.source()));
        }
        notes.extend(self.delays.iter().map(|(power, delay)| timing::note(timing::switching(*power), delay)));
        notes.sort_by_key(|note| note.certainty);
        notes
    }

    fn status_note(&self, state: &StatePlace) -> LearnNote {
        if let StatePlace::At(place) = state
            && let Some(StateWords { on, off }) = self.words_at(*place)
        {
            let text = format!("the agent reads {on:?} as on, and {off:?} as off");
            return LearnNote::new(Certainty::Certain, "status", text);
        }

        let mut reads =
            self.rows.iter().filter(|row| row.role != RowRole::Asks && row.answers.follows_power());
        let (certainty, text) = match (&self.form, reads.find(|row| !matches!(row.role, RowRole::Orders(_))))
        {
            (TableForm::Snmp(_), Some(row)) => {
                (Certainty::Certain, format!("`{}` follows the power", row.request.label))
            }
            (TableForm::Text(_), Some(_)) => (
                Certainty::Unknown,
                "no single place of an answer tells the agent the state, so no third state is tried"
                    .to_owned(),
            ),
            (_, None) => (
                Certainty::Unknown,
                "the agent never reads a state, so no recording shows that a plug was switched".to_owned(),
            ),
        };
        LearnNote::new(certainty, "status", text)
    }
}

pub(crate) fn acts_of(named: &NamedTranscript) -> Vec<AgentAction> {
    story::acts(&named.name.as_str().into(), &named.transcript)
}

/// Returns how long a command takes to act. An agent asks until it sees the new state, so all its readings but the
/// last have shown the old one.
fn delay(calls: &[TableCall], rows: &[TableRow], power: Power) -> DelayBounds {
    let mut bounds = DelayBounds::default();
    let order = RowRole::Orders(OrderEffect::from_power(power));
    for call in calls.iter().filter(|call| call.act.goal == ActionGoal::Power(power)) {
        let mut exchanges = call.exchanges.iter().skip_while(|it| rows[it.row].role != order);
        let Some(command) = exchanges.next() else { continue };

        let shows_power = |row: &TableRow| row.role == RowRole::Reads && row.answers.follows_power();
        let mut readings = Vec::from_iter(exchanges.filter(|it| shows_power(&rows[it.row])));
        let polled = readings.last().map(|last| last.row);
        readings.retain(|reading| Some(reading.row) == polled);
        for (index, reading) in readings.iter().enumerate() {
            let is_last = index + 1 == readings.len();
            bounds.add_reading(reading.at.saturating_sub(command.at), &reading.answer.place, is_last);
        }
    }
    bounds
}

/// Returns the power that the plug had when an action began, if the marks or its result say so.
fn power_before(act: &AgentAction, plug: &str) -> Option<Power> {
    let marked = act.before.iter().find(|(name, _)| name == plug).map(|(_, power)| *power);
    match act.goal {
        ActionGoal::Status => act.found(plug),
        ActionGoal::Power(wanted) => marked.or(Some(wanted.opposite())),
        ActionGoal::Cycle | ActionGoal::Other => marked,
    }
}
