//! Learns how a console refuses a wrong login and a plug that it does not have.

use std::collections::BTreeMap;

use fencelab_transcript::redact::PLACEHOLDER;

use crate::console::read::ParsedSession;
use crate::console::template;
use crate::story::AgentAction;
use crate::trial::Trial;

/// The recorded refusals of a console.
#[derive(Debug, Default)]
pub(super) struct ConsoleRefusals {
    /// The answer to a wrong password, and whether the device then hangs up.
    pub(super) login: Option<(String, bool)>,
    /// The answer to each line that named a missing plug. Both have a placeholder for the plug.
    pub(super) absent: BTreeMap<String, String>,
}

/// Takes the refused visits and their marks out of the evidence. `trials` and `acts` have an entry for each file.
pub(super) fn take(
    visits: &mut Vec<ParsedSession>,
    acts: &mut [Vec<AgentAction>],
    trials: &[Option<Trial>],
) -> ConsoleRefusals {
    let mut refusals = ConsoleRefusals::default();
    for visit in visits.iter() {
        let act = acts[visit.file].first();
        match trials[visit.file] {
            Some(Trial::MissingPlug) => refusals.add_missing_plug(visit, act),
            Some(Trial::WrongLogin) if act.is_some_and(|act| !act.has_worked()) => refusals.add_login(visit),
            None if ends_at_login(visit, &acts[visit.file]) => refusals.add_login(visit),
            Some(Trial::WrongLogin) | None => {}
        }
    }

    // A client that wakes the console may run into a refusal by itself.
    let is_refused = |visit: &&ParsedSession| visit.waking.iter().any(|step| step.typed == PLACEHOLDER);
    if let Some(visit) = visits.iter().find(is_refused).filter(|_| refusals.login.is_none()) {
        refusals.add_login(visit);
    }

    visits.retain(|visit| trials[visit.file].is_none() && !ends_at_login(visit, &acts[visit.file]));
    for (acts, _) in acts.iter_mut().zip(trials).filter(|(_, trial)| trial.is_some()) {
        acts.clear();
    }
    refusals
}

/// Returns whether an action has failed after the client typed nothing but a login.
fn ends_at_login(visit: &ParsedSession, acts: &[AgentAction]) -> bool {
    let Some(last) = visit.steps.last().or(visit.login.last()) else { return false };
    let has_failed = last.act.is_some_and(|act| acts[act].exit.is_some() && !acts[act].has_worked());
    has_failed && last.typed == PLACEHOLDER && visit.login.len() + visit.steps.len() <= 2
}

impl ConsoleRefusals {
    fn add_login(&mut self, visit: &ParsedSession) {
        let mut steps = visit.waking.iter().chain(&visit.login).chain(&visit.steps);
        if let Some(step) = steps.find(|step| step.typed == PLACEHOLDER && !step.output.is_empty()) {
            let text = if step.ends { &step.output } else { step.text() };
            self.login = Some((text.to_owned(), step.ends));
        }
    }

    fn add_missing_plug(&mut self, visit: &ParsedSession, act: Option<&AgentAction>) {
        let Some(plug) = act.and_then(|act| act.plug.as_deref()) else { return };
        for step in visit.steps.iter().filter(|step| template::mentions_plug(&step.typed, plug)) {
            let answer = template::pattern(step.text(), plug);
            self.absent.entry(template::pattern(&step.typed, plug)).or_insert(answer);
        }
    }
}
