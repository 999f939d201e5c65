//! Decides what the new run could not test although the old one had no such trouble.

use fencelab_suites::{Report, UntestedPart, UntestedReason};

use super::diff::{MatchRules, base_name};

/// What the new run has left untested beyond the old one.
pub(super) struct NewTroubles {
    pub(super) messages: Vec<String>,
    /// Whether an agent that the old run could test cannot be run any more.
    pub(super) has_lost_an_agent: bool,
}

impl NewTroubles {
    pub(super) fn find(old: &Report, new: &Report, matching: MatchRules) -> Self {
        let is_new = |part: &&UntestedPart| !old.untested.iter().any(|known| covers(known, part, matching));
        let parts = Vec::from_iter(new.untested.iter().filter(is_new));

        let sentences = new.troubles.iter().chain(&new.not_observed);
        let messages = sentences.filter(|message| parts.iter().any(|part| part.message == **message));
        Self {
            messages: messages.cloned().collect(),
            has_lost_an_agent: parts.iter().any(|part| is_loss(part, old, matching)),
        }
    }
}

/// Returns whether a trouble of the old run has left out all that one of the new run does.
fn covers(old: &UntestedPart, new: &UntestedPart, matching: MatchRules) -> bool {
    let is_same_trouble = match new.reason {
        // Nobody knows how far either run came.
        UntestedReason::Interrupted => false,
        // Without a subject, such as for an error of the system, only the sentence identifies a trouble.
        UntestedReason::Other if old.subject.is_none() => is_same_sentence(old, new),
        _ => old.subject == new.subject,
    };
    // One that names no agent, or no device, is about all of them.
    let covers_agent = old
        .agent
        .as_deref()
        .is_none_or(|old| new.agent.as_deref().is_some_and(|new| matching.agent(old) == matching.agent(new)));
    let covers_device = old.device.as_deref().is_none_or(|old| {
        new.device.as_deref().is_some_and(|new| matching.device(old) == matching.device(new))
    });
    // An older report may lack names that the same sentence has in a newer one.
    let has_fewer_names = old.message == new.message
        && (new.agent.is_none() || covers_agent)
        && (new.device.is_none() || covers_device);
    old.reason == new.reason && is_same_trouble && (covers_agent && covers_device || has_fewer_names)
}

/// Compares the sentences of two troubles without the folders of their agents.
fn is_same_sentence(old: &UntestedPart, new: &UntestedPart) -> bool {
    let [old, new] = [old, new].map(|part| match &part.agent {
        Some(agent) => part.message.replace(agent, base_name(agent)),
        None => part.message.clone(),
    });
    old == new
}

/// Returns whether a trouble says that an agent does not run where the old run has tested it.
fn is_loss(part: &UntestedPart, old: &Report, matching: MatchRules) -> bool {
    let Some(agent) = &part.agent else { return false };
    if !matches!(part.reason, UntestedReason::AgentNotLoaded | UntestedReason::AgentUnusable) {
        return false;
    }

    old.cells.iter().filter(|cell| cell.is_observed() && cell.agent != "recording").any(|cell| {
        matching.agent(&cell.agent) == matching.agent(agent)
            && part.device.as_deref().is_none_or(|it| matching.device(it) == matching.device(&cell.device))
    })
}
