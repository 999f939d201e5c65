//! Follows an agent that someone runs in a terminal, where no line of its output bears its name.

use regex::regex;

use super::messages::{Fact, Message};
use super::{agent_words, header};

/// The agent whose output the next lines are, if any.
#[derive(Debug, Default)]
pub(super) struct ManualRun {
    agent: Option<String>,
}

impl ManualRun {
    /// Notes whether a line begins or ends a run.
    pub(super) fn follow(&mut self, line: &str) {
        let text = line.trim_start_matches([' ', '\t', '>']);
        if let Some(agent) = started_agent(text) {
            let only_describes = regex!(r" (?:-h|--help)$").is_match(text);
            self.agent = (!only_describes).then(|| agent.to_owned());
        } else if self.agent.is_some() && ends_output(text) {
            self.agent = None;
        }
    }

    /// Returns the message of a line, if it is an error of the running agent.
    pub(super) fn error_in(&self, line: &str) -> Option<Message> {
        let agent = self.agent.as_deref()?;
        let text = line.trim_start_matches([' ', '\t', '>']);
        if started_agent(text).is_some() {
            return None;
        }

        match Message::find(text) {
            Some(message) if message.fact == Fact::AgentSaid && message.agent.is_empty() => {
                Some(Message { agent: agent.to_owned(), ..message })
            }
            Some(_) => None,
            None => {
                let is_error = regex!(r"^(?:ERROR|Error|Failed|Unable|Cannot|Could not)\b").is_match(text);
                Message::of_agent(agent, text).filter(|_| is_error || agent_words::is_known(text))
            }
        }
    }
}

/// Returns the agent that a command runs, or that a line of a traceback names.
fn started_agent(text: &str) -> Option<&str> {
    if !text.contains("fence_") && !text.contains("ipmitool") && !text.contains("stonith -") {
        return None;
    }

    let start = regex!(
        r#"(?:^`?|^.{0,60}[#$] *|\| *)(?:(?:sudo|time|python\S*) +)*(?:[\w./-]*/)?(?:(fence_\w+|ipmitool)(?:\.py)? +--?[a-zA-Z]|stonith .*-t +(external/[\w-]+))|^File "(?:[^"]*/)?(fence_\w+)(?:\.py)?", line"#
    );
    let (_, [agent]) = start.captures(text)?.extract();
    Some(agent)
}

/// Returns whether a line is a success, the next command, a log, or the words of the person who writes.
fn ends_output(text: &str) -> bool {
    if text.starts_with('#') {
        return regex!(r"^# *(?:pcs|crm\w*|ssh|ping|curl|telnet|systemctl|yum|dnf|pip3?) ").is_match(text);
    }

    let is_next =
        regex!(r"^(?:```|~~~|Success: |Status: |\$ |\[\S+@.*\][#$]|\S+[@:]\S+ ?[#$]|(?:pcs|crm|echo) )")
            .is_match(text);
    let is_prose =
        regex!(r"^(?:If|When|Note|In case|To|This|Use|For|Now|Next|Then)\b|\b[Yy]ou (?:may|might|will|should|get|see)\b").is_match(text);
    is_next || is_prose || header::host(text).is_some_and(|host| host.contains(char::is_lowercase))
}
