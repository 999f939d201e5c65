//! A cause together with the lines that prove it.

use super::agent_words::{self, RankedCause};
use super::cause::CauseKind;
use super::history::LogEvent;
use super::{candidates, signatures};

/// A cause before it is put into words.
pub(super) struct Proof<'a> {
    pub(super) kind: CauseKind,
    /// The causes that give the same words, if there are several.
    pub(super) candidates: Vec<CauseKind>,
    pub(super) devices: Vec<&'a str>,
    /// What stands for DETAIL in its statement.
    pub(super) detail: &'a str,
    pub(super) events: Vec<&'a LogEvent>,
}

impl<'a> Proof<'a> {
    pub(super) fn new(kind: CauseKind, events: impl IntoIterator<Item = &'a LogEvent>) -> Self {
        Self {
            kind,
            candidates: Vec::new(),
            devices: Vec::new(),
            detail: "",
            events: events.into_iter().collect(),
        }
    }

    pub(super) fn detail(self, detail: &'a str) -> Self {
        Self { detail, ..self }
    }

    pub(super) fn device(mut self, device: &'a str) -> Self {
        if !device.is_empty() && !self.devices.contains(&device) {
            self.devices.push(device);
        }
        self
    }

    /// Returns what the lines of one agent say about its failure.
    pub(super) fn from_agent(lines: &[&'a LogEvent]) -> Option<Self> {
        if let Some(proof) = Self::from_phrases(lines, agent_words::not_emulated) {
            return Some(proof);
        }

        let symptom = Self::from_phrases(lines, agent_words::symptom);
        let mut messages = Vec::new();
        for line in lines {
            let found = signatures::causes(&line.agent, agent_words::without_prefix(&line.text));
            messages.extend(found.into_iter().map(|causes| (causes, *line)));
        }
        let Some((_, line)) = messages.iter().min_by_key(|(causes, _)| causes.len()) else { return symptom };

        let mut candidates = candidates::combine(messages.iter().map(|(causes, _)| *causes).collect());
        // ipmitool writes these words only for IPMI 1.5, which a real BMC may ignore instead of refusing it.
        if candidates == [CauseKind::NoAnswer] && lines.iter().any(|line| line.text.contains("LAN session")) {
            candidates.push(CauseKind::WrongProtocol);
        }
        if let [kind] = candidates[..] {
            return Some(Self::quoting(kind, line));
        }
        let kind = symptom.map_or(CauseKind::OneOfSeveral, |symptom| symptom.kind);
        Some(Self { candidates, ..Self::quoting(kind, line) })
    }

    fn from_phrases(lines: &[&'a LogEvent], classify: fn(&str) -> Option<RankedCause>) -> Option<Self> {
        let classified = lines.iter().filter_map(|line| Some((classify(&line.text)?, *line)));
        let ((_, kind), line) = classified.min_by_key(|((rank, _), _)| *rank)?;
        Some(Self::quoting(kind, line))
    }

    fn quoting(kind: CauseKind, line: &'a LogEvent) -> Self {
        Self::new(kind, [line]).detail(agent_words::without_prefix(&line.text))
    }

    /// Returns the statement and the advice, with the placeholders of [`CauseKind::texts`].
    pub(super) fn texts(&self) -> (String, String) {
        if self.candidates.is_empty() {
            let (statement, advice) = self.kind.texts();
            return (statement.to_owned(), advice.to_owned());
        }

        let agent = self.events.first().map_or("", |line| line.agent.as_str());
        (candidates::statement(&self.candidates), candidates::advice(agent, &self.candidates))
    }
}
