//! Reports the text that suggests a failure without proving one. It prevents a pass, but is never an error.

use std::sync::Arc;

use fencelab_cib::Element;
use regex::regex;

use super::cause::CauseKind;
use super::fencing::LoggedFencing;
use super::unexplained::without_secrets;
use super::wording::fill;
use super::{agent_words, candidates, signatures};
use crate::finding::FindingRole;
use crate::{CheckFinding, FindingKind};

/// A known error of agents outside a log. A guide may only warn of it, or another program may have written it.
#[derive(Debug)]
pub(super) struct MentionedError {
    pub(super) kind: CauseKind,
    source: Arc<str>,
    text: String,
}

impl MentionedError {
    /// `names_agent` says that the text is about an agent, so that the errors of any program count.
    pub(super) fn find(source: &Arc<str>, line: &str, names_agent: bool) -> Option<Self> {
        let error = regex!(
            r"\b(?:Failed: |ERROR:|\w+(?:Error|Exception): |pycurl\.error: |AADSTS\d|RAKP \d|HttpError \d|An error occurred \(|Parse error: |no matching [a-z ]+ found\. Their|Set Chassis Power Control|Timed out waiting for response|Error: .*(?:stonith:|fence_)|Unable to (?:connect/login|obtain correct|establish (?:IPMI|LAN))|Timed out waiting to power)[^`]*"
        );
        let found =
            error.find(line).or_else(|| if names_agent { error_of_any_program(line) } else { None })?;
        let is_code = regex!(r#"\b(?:echo|printf|grep) |=['"]$"#).is_match(&line[..found.start()]);
        if is_code {
            return None;
        }

        let text = agent_words::without_prefix(found.as_str());
        let kind =
            match (agent_words::not_emulated(text), &candidates::combine(signatures::causes("", text))[..]) {
                (Some((_, kind)), _) | (None, &[kind]) => kind,
                (None, []) => agent_words::symptom(text)?.1,
                (None, _) => agent_words::symptom(text).map_or(CauseKind::OneOfSeveral, |(_, kind)| kind),
            };
        // Any exception of any program looks like the crash of an agent.
        (names_agent || kind != CauseKind::AgentCrashed).then(|| Self {
            kind,
            source: source.clone(),
            text: text.to_owned(),
        })
    }

    /// Returns its finding, unless a timeline already has that cause.
    pub(super) fn finding(&self, fencings: &[LoggedFencing], cib: Option<&Element>) -> Option<CheckFinding> {
        if fencings.iter().flat_map(|fencing| &fencing.causes).any(|cause| cause.kind == self.kind) {
            return None;
        }

        let quote = without_secrets(&self.text, cib).replace('"', "");
        let (statement, advice) = self.kind.texts();
        let reason = format!(
            "The text of {} mentions \"{}\", which for a fence agent means {}: {}",
            self.source,
            quote.trim_end_matches([',', '.']),
            self.kind.name(),
            fill(&statement.replace(": DETAIL", ""), &[("DEVICE", "the device")])
        );
        let remedy = format!("{advice} If the error did not occur, remove its line.");
        Some(
            CheckFinding::new(FindingKind::LogIncomplete, reason)
                .role(FindingRole::MentionedError)
                .remedy(remedy),
        )
    }
}

fn error_of_any_program(line: &str) -> Option<regex::Match<'_>> {
    let mut quotations = regex!(r"`([^`]+)`").captures_iter(line).filter_map(|found| found.get(1));
    quotations
        .find(|quotation| agent_words::not_emulated(quotation.as_str()).is_some())
        .or_else(|| regex!(r"\b(?:[Ee]rror|Exception|failed): [^`]*").find(line))
}
