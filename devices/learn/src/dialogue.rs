//! Finds readings and orders in dialogues of text, whose meaning no specification gives.
//!
//! [`signs`] finds the word of an answer that shows the power of a plug. [`causes`] then finds the request after which that
//! word changed. [`marks`] finds a mark that names another plug than the one that changed. [`listing`] finds the other plugs
//! in an answer that shows several.

pub(crate) mod causes;
pub(crate) mod listing;
pub(crate) mod marks;
pub(crate) mod signs;

pub(crate) use fencelab_player::words;

use crate::story::{AgentAction, EvidenceLine};
use fencelab_devices::Power;

/// A marked action with the requests that were made in it.
#[derive(Debug)]
pub(crate) struct MarkedRun<'a> {
    pub(crate) act: &'a AgentAction,
    pub(crate) plug: &'a str,
    pub(crate) steps: Vec<RunStep<'a>>,
}

/// A request with its answer, and what its protocol knows about it.
#[derive(Debug)]
pub(crate) struct RunStep<'a> {
    /// Its index among the protocol's own steps.
    pub(crate) id: usize,
    /// A number that equal requests share, also if they name different plugs.
    pub(crate) key: usize,
    pub(crate) place: &'a EvidenceLine,
    /// The request, as notes show it.
    pub(crate) request: String,
    pub(crate) answer: &'a str,
    /// The words of the answer, in the order of their positions.
    pub(crate) words: Vec<words::AnswerWord<'a>>,
    pub(crate) form: RequestForm,
    /// The power of the run's plug according to the answer.
    pub(crate) shows: Option<Power>,
    /// Whether it is a request that reads that power.
    pub(crate) is_query: bool,
}

/// What the form of a request says about its part in a dialogue.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequestForm {
    /// How much it looks like an order. Of several requests before a change, only the heaviest are considered.
    pub(crate) weight: u8,
    pub(crate) names_plug: bool,
    /// It is known not to switch, such as a logout.
    pub(crate) is_innocent: bool,
    /// It leads to another prompt.
    pub(crate) moves_on: bool,
    /// It answers a question with yes.
    pub(crate) confirms: bool,
    /// It is the last of its session.
    pub(crate) is_last: bool,
    /// It was sent while the device was still answering, so it is not known where the device took it.
    pub(crate) is_early: bool,
    /// A word that its answer lacks is known to be absent, and has not just moved: the answer has a structure, or says "not found".
    pub(crate) can_show_absence: bool,
}
