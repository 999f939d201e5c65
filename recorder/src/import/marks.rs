//! Adds the marks of actions to a recording afterwards, which `record` writes while the command runs.

use std::time::Duration;

use fencelab_transcript::{ActionMark, EventKind, TranscriptEvent};

/// Begins the note with what a fence agent has printed or logged about its result.
pub(super) const AGENT_SAYS: &str = "the agent: ";

/// The detail of a session that belongs to the same run of an agent as the session before it.
pub(super) const SAME_RUN: &str = "same-run";

/// The lines in which ClusterLabs' agents print their result, each with its action and exit code.
const PRINTED: [(&str, &str, i32); 7] = [
    ("Status: ON", "status", 0),
    ("Status: OFF", "status", 2),
    ("Success: Powered ON", "on", 0),
    ("Success: Already ON", "on", 0),
    ("Success: Powered OFF", "off", 0),
    ("Success: Already OFF", "off", 0),
    ("Success: Rebooted", "reboot", 0),
];
/// The beginnings of the messages with which they give up.
pub(super) const FAILURES: [&str; 4] =
    ["Failed: ", "Unable to connect/login", "Connection lost", "Connection timed out"];

/// How an agent's run has ended, according to its log.
#[derive(Clone, Copy, Debug)]
pub(super) struct AgentResult {
    /// A failure does not name its action.
    action: Option<&'static str>,
    exit: i32,
}

impl AgentResult {
    pub(super) fn from_printed(line: &str) -> Option<Self> {
        let (_, action, exit) = PRINTED.into_iter().find(|(printed, ..)| *printed == line)?;
        Some(Self { action: Some(action), exit })
    }

    fn from_event(event: &TranscriptEvent) -> Option<Self> {
        let EventKind::Mark(_) = event.kind else { return None };
        let words = event.extra.get("text")?.as_str()?.strip_prefix(AGENT_SAYS)?;
        let has_failed = FAILURES.iter().any(|failure| words.starts_with(failure));
        match Self::from_printed(words) {
            None if has_failed => Some(Self { action: None, exit: 1 }),
            result => result,
        }
    }
}

/// What the user says about one run in a recording.
#[derive(Clone, Debug)]
pub struct StatedAction {
    /// The action: `off`, `on`, `reboot`, `status` …
    pub action: String,
    /// The plug, unless the device has only one.
    pub plug: Option<String>,
    /// The exit code. Without it, the agent's log decides.
    pub exit: Option<i32>,
}

/// The reason why the stated actions do not fit a recording.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub enum MarkError {
    /// There are several actions, and not one session for each.
    #[error(
        "{actions} actions were given, but the recording has {sessions} sessions; give one action for all \
         sessions, or one for each"
    )]
    Count {
        /// The number of actions.
        actions: usize,
        /// The number of sessions.
        sessions: usize,
    },
    /// One action covers several runs of an agent.
    #[error(
        "the log contains the results of several agent runs; give an action for each run, for example \
         --action status,off"
    )]
    SeveralRuns,
    /// The agent's log names another action.
    #[error("the agent's log shows the result of `{logged}`, and not of `{stated}`; correct --action")]
    OtherAction {
        /// The action of the log.
        logged: &'static str,
        /// The action that was given.
        stated: String,
    },
}

/// Puts marks around the events of a recording while they pass, and removes the marks of actions that it had.
///
/// One action covers the whole recording. Several actions cover one session each.
#[derive(Debug)]
pub struct ActionMarker {
    actions: Vec<StatedAction>,
    /// The index of the action that has begun.
    running: Option<usize>,
    sessions: usize,
    /// The result of the running action, if the agent's log has shown it.
    logged: Option<AgentResult>,
    now: Duration,
    /// The number of earlier marks that were removed.
    replaced: usize,
    /// A sentence for each action that has ended.
    summary: Vec<String>,
}

impl ActionMarker {
    /// Creates a marker for these actions, in the order in which they were recorded.
    #[must_use]
    pub fn new(actions: Vec<StatedAction>) -> Self {
        let now = Duration::ZERO;
        Self { actions, running: None, sessions: 0, logged: None, now, replaced: 0, summary: Vec::new() }
    }

    /// Takes the next event, and returns the events to write in its place.
    ///
    /// # Errors
    /// The agent's log contradicts the actions.
    pub fn push(&mut self, event: &TranscriptEvent) -> Result<Vec<TranscriptEvent>, MarkError> {
        if let EventKind::Mark(mark) = &event.kind
            && [ActionMark::BEGIN, ActionMark::END].contains(&mark.phase.as_str())
        {
            self.replaced += 1;
            return Ok(Vec::new());
        }
        self.sessions +=
            usize::from(matches!(&event.kind, EventKind::Open(details) if !details.contains_key(SAME_RUN)));
        // The nth session belongs to the nth action. If there are more sessions than actions, the last action goes on.
        let index = self.sessions.min(self.actions.len()).saturating_sub(1);
        let mut events = Vec::new();
        if self.running != Some(index) {
            if let Some(end) = self.end()? {
                events.push(end);
            }
            self.running = Some(index);
            if let Some(stated) = self.actions.get(index) {
                let begin = ActionMark::begin(&stated.action, stated.plug.clone());
                events.push(TranscriptEvent::mark(event.at, 0, begin));
            }
        }
        if let Some(result) = AgentResult::from_event(event) {
            match self.logged.and_then(|earlier| earlier.action) {
                Some(_) if result.action.is_some() => return Err(MarkError::SeveralRuns),
                // The logout may fail after the result is printed.
                Some(_) => {}
                None => self.logged = Some(result),
            }
        }
        self.now = event.at;
        events.push(event.clone());
        Ok(events)
    }

    /// Returns the last mark, and sentences that say what was marked.
    ///
    /// # Errors
    /// The actions do not fit the sessions or the agent's log.
    pub fn finish(mut self) -> Result<(Option<TranscriptEvent>, Vec<String>), MarkError> {
        if self.actions.len() > 1 && self.actions.len() != self.sessions {
            return Err(MarkError::Count { actions: self.actions.len(), sessions: self.sessions });
        }
        let end = self.end()?;
        if self.replaced > 0 {
            self.summary.push(format!("the {} existing marks are replaced", self.replaced));
        }
        Ok((end, self.summary))
    }

    /// Returns the mark that ends the running action, if there is one, and adds its sentence to the summary.
    fn end(&mut self) -> Result<Option<TranscriptEvent>, MarkError> {
        let Some(stated) = self.running.and_then(|index| self.actions.get(index)) else { return Ok(None) };
        let logged = self.logged.take();
        let is_same =
            |logged: &str| logged == stated.action || (logged == "reboot" && stated.action == "cycle");
        if let Some(logged) = logged.and_then(|logged| logged.action)
            && !is_same(logged)
        {
            return Err(MarkError::OtherAction { logged, stated: stated.action.clone() });
        }
        let (exit, how) = match (stated.exit, logged) {
            (Some(exit), _) => (Some(exit), format!("with exit code {exit}")),
            (None, Some(AgentResult { exit, .. })) => {
                (Some(exit), format!("with exit code {exit}, as the log says"))
            }
            // Here the exit code is the power, which must not be guessed.
            (None, None) if stated.action == "status" => {
                (None, "without a result; use --state to give the power state".to_owned())
            }
            (None, None) => {
                (Some(0), "which is assumed to have succeeded; add --exit 1 if it failed".to_owned())
            }
        };
        let plug = stated.plug.as_ref().map(|plug| format!(" of plug {plug}")).unwrap_or_default();
        self.summary.push(format!("marked as `{}`{plug}, {how}", stated.action));
        Ok(Some(TranscriptEvent::mark(
            self.now,
            0,
            ActionMark::end(&stated.action, stated.plug.clone(), exit),
        )))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::import::console::{ConsoleOptions, RecordingSources, SourceFile, import};

    /// Returns the log of one run. `result` follows the last answer, as on a terminal.
    fn run(result: &str) -> String {
        format!(
            "Running command: telnet\nReceived: pdu>\nSent: show\r\n\nReceived: show\r\nStatus: ON\r\npdu>\n{result}Sent: exit\r\n\n"
        )
    }

    /// Marks a log, and returns the action and the exit code of each end mark.
    fn marked(log: &str, actions: &[&str]) -> Result<Vec<(String, Option<i32>)>, MarkError> {
        let file = SourceFile { name: "log", bytes: log.as_bytes() };
        let read = import(&RecordingSources { file, timing: None, input: None }, &ConsoleOptions::default())
            .unwrap();
        assert!(!read.transcripts[0].canonical().contains(r"pdu>\nS"), "a result is no part of the dialogue");
        let stated = |action: &&str| StatedAction { action: (*action).to_owned(), plug: None, exit: None };
        let mut marker = ActionMarker::new(actions.iter().map(stated).collect());
        let mut events = Vec::new();
        for event in &read.transcripts[0].events {
            events.extend(marker.push(event)?);
        }
        events.extend(marker.finish()?.0);
        let ends = events.into_iter().filter_map(|event| match event.kind {
            EventKind::Mark(mark) if mark.phase == ActionMark::END => Some((mark.action?, mark.exit)),
            _ => None,
        });
        Ok(ends.collect())
    }

    #[test]
    fn the_exit_code_comes_from_the_log() {
        for (result, action, exit) in [
            ("Status: OFF\n", "status", Some(2)),
            ("", "status", None),
            ("", "off", Some(0)),
            ("Failed: Timed out waiting to power OFF\n", "off", Some(1)),
        ] {
            assert_eq!(marked(&run(result), &[action]), Ok(vec![(action.to_owned(), exit)]), "{result}");
        }
    }

    #[test]
    fn each_run_of_a_log_gets_its_action() {
        let log = run("Success: Powered OFF\n") + &run("Status: OFF\n");
        let ends = vec![("off".to_owned(), Some(0)), ("status".to_owned(), Some(2))];
        assert_eq!(marked(&log, &["off", "status"]), Ok(ends));
        assert_eq!(marked(&log, &["off"]), Err(MarkError::SeveralRuns));
        assert_eq!(marked(&log, &["off", "status", "on"]), Err(MarkError::Count { actions: 3, sessions: 2 }));
        let other = MarkError::OtherAction { logged: "off", stated: "on".to_owned() };
        assert_eq!(marked(&log, &["on", "status"]), Err(other));
    }
}
