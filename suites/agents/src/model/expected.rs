//! The file of expected findings: known weaknesses of agents, each with a reason. Reports still show them,
//! and list them as fixed when they no longer occur.
//!
//! ```toml
//! [[finding]]
//! agent    = "fence_ipmilan"        # a name, or a pattern with *, or several with blanks between; ours are "builtin:NAME"
//! device   = "*"                    # vendor/model, or a pattern, or several
//! property = "no-leak"
//! action   = "off"                  # optional: an action, or several; any action
//! fault    = "drop"                 # optional: the fault's class, a pattern, or several; any fault, but see below
//! shape    = "quirk=*"              # optional: the shape of the device, a pattern, or several
//! options  = ["method=cycle"]       # optional: options that the case was given, each a pattern
//! several  = true                   # optional: only with several plugs in one call (false: only with one)
//! condition = ["is damaged"]        # optional: the finding's condition contains one of these texts
//! library  = "fencing.py:fence_action"  # optional: the file and function of its line, which is in a library, or several
//! seldom   = true                   # optional: a short run may miss it, so that its absence says nothing
//! reason   = "passes the password to ipmitool by -P"
//! ```
//! A lie about a healthy device whose answer merely arrived in pieces matches only an entry that names
//! `split` or `split-word`. No other known weakness explains it.
//!
//! A file with a table `[files]` of names and SHA-256 sums is *pinned*. It excuses only installed agents
//! that consist of these very files, and each of its entries must name a condition. An entry with `library` excuses
//! any agent, because the agent's author cannot fix it.
//!
//! The built-in file has no such patterns, but tables `[[released]]` that a campaign generates.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use fencelab_base::encoding;
use fencelab_base::input::InputKind;
use fencelab_base::position::TextPosition;
use fencelab_devices::fault::{Entry, FaultTrait};
use serde::{Deserialize, Serialize};

use crate::model::cell::ReportCell;
use crate::model::finding::Finding;
use crate::model::harm::Harm;
use crate::model::known_bugs::ReleasedAgent;
use crate::model::property::Property;
use crate::model::suite::{CREDENTIALS, REGRESSION};

/// The checks that are not properties but may also be expected to fail.
const OTHER_CHECKS: [&str; 2] = [CREDENTIALS, REGRESSION];

/// The content of a file of expected findings.
#[derive(Clone, Debug, Default)]
pub struct KnownFindings {
    entries: Vec<ExpectedEntry>,
    /// The SHA-256 sums of the files in which the findings were found, by name.
    files: Option<BTreeMap<String, String>>,
    released: Vec<ReleasedAgent>,
    /// The mildest harm that fails a run, if the user has chosen one.
    failing_harm: Option<Harm>,
    /// The labels of the agents that a change adds.
    new_agents: Vec<String>,
}

/// One expected finding, with the place where it is written.
#[derive(Clone, Debug)]
struct ExpectedEntry {
    file: PathBuf,
    line: usize,
    written: FindingPattern,
}

/// The fields of one `[[finding]]` table.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
struct FindingPattern {
    agent: String,
    device: String,
    property: String,
    action: Option<String>,
    fault: Option<String>,
    shape: Option<String>,
    #[serde(default)]
    options: Vec<String>,
    several: Option<bool>,
    #[serde(default)]
    condition: Vec<String>,
    library: Option<String>,
    #[serde(default)]
    seldom: bool,
    reason: String,
}

/// The whole TOML file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ExpectedFile {
    files: Option<BTreeMap<String, String>>,
    #[serde(default)]
    finding: Vec<toml::Spanned<FindingPattern>>,
    #[serde(default)]
    released: Vec<ReleasedAgent>,
}

/// The reason why a file of expected findings could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ExpectedError {
    /// It cannot be opened.
    #[error("cannot read the expected findings in {file}: {error}")]
    Unreadable {
        /// Which file.
        file: PathBuf,
        /// The error of the system.
        error: std::io::Error,
    },
    /// Its content is wrong; the text points to line and column.
    #[error("{file}: {error}", file = file.display())]
    Wrong {
        /// Which file.
        file: PathBuf,
        /// The parser's error, with its position.
        error: Box<toml::de::Error>,
    },
    /// A wrong entry, such as one without a reason or for a property that does not exist.
    #[error("{file}:{line}: {what}", file = file.display())]
    Entry {
        /// Which file.
        file: PathBuf,
        /// The line where the entry begins.
        line: usize,
        /// What is wrong.
        what: String,
    },
}

impl KnownFindings {
    /// Reads a file.
    ///
    /// # Errors
    /// The file cannot be read, or its content is invalid.
    pub fn load(file: &Path) -> Result<Self, ExpectedError> {
        let bytes = InputKind::Settings
            .read(file)
            .map_err(|error| ExpectedError::Unreadable { file: file.to_owned(), error })?;
        if let Some(TextPosition { line, .. }) = encoding::find_invalid_in_toml(&bytes) {
            return Err(ExpectedError::Entry {
                file: file.to_owned(),
                line,
                what: encoding::INVALID_BYTE.to_owned(),
            });
        }
        Self::parse(file, &encoding::decode(&bytes))
    }

    /// Reads the text of a file; `file` is for error texts.
    ///
    /// # Errors
    /// The content is invalid.
    pub fn parse(file: &Path, text: &str) -> Result<Self, ExpectedError> {
        let document: ExpectedFile = toml::from_str(text)
            .map_err(|error| ExpectedError::Wrong { file: file.to_owned(), error: Box::new(error) })?;
        let entries = document.finding.into_iter().map(|spanned| {
            let line = TextPosition::from_offset(text, spanned.span().start).line;
            let written = spanned.into_inner();
            let wrong = |what: String| ExpectedError::Entry { file: file.to_owned(), line, what };
            if written.reason.trim().is_empty() {
                return Err(wrong("an expected finding needs a reason".to_owned()));
            }
            if let Err(unknown) = written.property.parse::<Property>()
                && !OTHER_CHECKS.contains(&written.property.as_str())
            {
                return Err(wrong(format!("{unknown}, {}", OTHER_CHECKS.join(", "))));
            }
            if document.files.is_some() && !written.has_condition() {
                let what = "in a file with [files], a finding needs `fault`, `shape`, `options`, `condition` or `several = true`";
                return Err(wrong(what.to_owned()));
            }
            let mut actions = written.action.iter().flat_map(|actions| actions.split_whitespace());
            if let Some(unknown) = actions.find_map(|action| action.parse::<crate::model::case::Action>().err()) {
                return Err(wrong(unknown.to_string()));
            }
            Ok(ExpectedEntry { file: file.to_owned(), line, written })
        });
        let entries = entries.collect::<Result<_, _>>()?;
        Ok(KnownFindings { entries, files: document.files, released: document.released, ..Self::default() })
    }

    /// Lets findings fail a run only if they have this harm or a graver one. That includes the known bugs of
    /// released agents.
    pub fn fail_on(&mut self, harm: Option<Harm>) {
        self.failing_harm = harm;
    }

    /// Lets an agent that a change adds fail only if it is unsafe or cannot fence.
    pub fn add_new_agent(&mut self, label: String) {
        self.new_agents.push(label);
    }

    pub(crate) fn new_agents(&self) -> &[String] {
        &self.new_agents
    }

    /// Returns the harm that was given to [`Self::fail_on`].
    pub fn failing_harm(&self) -> Option<Harm> {
        self.failing_harm
    }

    /// Returns whether a harm is milder than the one that fails a run.
    pub(crate) fn tolerates(&self, harm: Option<Harm>) -> bool {
        self.failing_harm.is_some() && harm > self.failing_harm
    }

    pub(crate) fn has_released_agents(&self) -> bool {
        !self.released.is_empty()
    }

    /// Says in which releases a finding of the agent with this name and fingerprint is known.
    pub(crate) fn recognise(&self, name: &str, fingerprint: &str, finding: &Finding) -> Option<String> {
        self.released.iter().find_map(|agent| agent.recognise(name, fingerprint, finding))
    }

    /// Returns whether it has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty() && self.released.is_empty()
    }

    /// Returns whether it applies only to certain files.
    pub fn is_pinned(&self) -> bool {
        self.files.is_some() || self.has_released_agents() && self.entries.is_empty()
    }

    /// Returns the SHA-256 sums of the files to which it is pinned, by name.
    pub(crate) fn pinned_files(&self) -> Option<&BTreeMap<String, String>> {
        self.files.as_ref()
    }

    /// Returns the reason for expecting this finding, if an entry matches it.
    pub fn reason(&self, finding: &Finding) -> Option<String> {
        self.entries.iter().find(|entry| entry.matches(finding)).map(|entry| entry.written.reason.clone())
    }

    /// Returns the reason for expecting this finding, if it is a known bug of a library.
    pub(crate) fn library_reason(&self, finding: &Finding) -> Option<String> {
        let mut entries = self.entries.iter().filter(|entry| entry.written.library.is_some());
        entries.find(|entry| entry.matches(finding)).map(|entry| entry.written.reason.clone())
    }

    /// Returns the entries that match none of the findings in their cells. Pass only cells whose planned cases were all played.
    pub fn find_fixed(&self, cells: &[&ReportCell]) -> Vec<FixedFinding> {
        self.entries
            .iter()
            .filter(|entry| !entry.written.seldom)
            .filter(|entry| {
                let mut cells = cells.iter().filter(|cell| entry.covers(cell)).peekable();
                cells.peek().is_some()
                    && !cells.any(|cell| cell.findings.iter().any(|finding| entry.matches(finding)))
            })
            .map(|entry| FixedFinding {
                agent: entry.written.agent.clone(),
                device: entry.written.device.clone(),
                check: entry.written.property.clone(),
                reason: entry.written.reason.clone(),
                place: format!("{}:{}", entry.file.display(), entry.line),
            })
            .collect()
    }
}

impl FindingPattern {
    fn has_condition(&self) -> bool {
        let narrows = |patterns: &Option<String>| {
            patterns
                .as_ref()
                .is_some_and(|patterns| patterns.split_whitespace().all(|pattern| pattern != "*"))
        };
        narrows(&self.fault)
            || narrows(&self.shape)
            || self.several == Some(true)
            || !self.options.is_empty()
            || !self.condition.is_empty()
    }
}

impl ExpectedEntry {
    fn matches(&self, finding: &Finding) -> bool {
        let written = &self.written;
        self.applies_to(&finding.agent, &finding.device, &finding.check)
            && self.matches_library(finding)
            && allows(written.action.as_deref(), finding.action.name())
            && allows(written.shape.as_deref(), &finding.shape)
            && allows(written.fault.as_deref(), &finding.fault_class)
            && (written.fault.is_some() || !is_lie_about_pieces(finding))
            && written.several.is_none_or(|several| several == (finding.plugs.len() > 1))
            && (written.condition.is_empty()
                || written.condition.iter().any(|part| finding.condition.contains(part)))
            && written
                .options
                .iter()
                .all(|wanted| finding.options.iter().any(|given| matches_pattern(wanted, given)))
    }

    /// Returns whether the entry names no library, or nothing shows that the finding is outside it.
    fn matches_library(&self, finding: &Finding) -> bool {
        let Some(patterns) = &self.written.library else { return true };
        // Earlier releases guessed a line of the library for many findings that now have none, or another one.
        let Some(place) = &finding.place else { return true };
        if finding.library_bug().is_some() {
            return true;
        }
        // The template of a library has its ending twice.
        let name = place.file_name().replace(".py.py", ".py");
        let function = place.function.as_deref().unwrap_or_default();
        place.library && matches_any(patterns, &format!("{name}:{function}"))
    }

    fn covers(&self, cell: &ReportCell) -> bool {
        cell.judged > 0 && self.applies_to(&cell.agent, &cell.device, &cell.check)
    }

    fn applies_to(&self, agent: &str, device: &str, check: &str) -> bool {
        // A label of an external agent is its path; the file may give the name alone.
        let file_name = agent.rsplit('/').next().unwrap_or(agent);
        (matches_any(&self.written.agent, agent) || matches_any(&self.written.agent, file_name))
            && matches_any(&self.written.device, device)
            && self.written.property == check
    }
}

/// Returns whether an agent reported a false state although the only fault was that the answer arrived in
/// pieces.
fn is_lie_about_pieces(finding: &Finding) -> bool {
    let is_lie = finding.is_of(Property::NoFalseOff) || finding.is_of(Property::NoFalseStatus);
    let only_splits = |name| Entry::find(name).is_some_and(|entry| entry.has(FaultTrait::OnlySplits));
    is_lie && finding.fault_class.split('+').all(only_splits)
}

/// Returns whether an optional field of an entry is missing, or has a pattern that `text` fits.
fn allows(patterns: Option<&str>, text: &str) -> bool {
    patterns.is_none_or(|patterns| matches_any(patterns, text))
}

/// Returns whether `text` fits one of several patterns that are separated by blanks.
fn matches_any(patterns: &str, text: &str) -> bool {
    patterns.split_whitespace().any(|pattern| matches_pattern(pattern, text))
}

/// Returns whether `text` fits a pattern in which `*` stands for any characters.
#[must_use]
pub fn matches_pattern(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(rest) = parts.next().and_then(|first| text.strip_prefix(first)) else { return false };
    let parts: Vec<&str> = parts.collect();
    let Some((last, middle)) = parts.split_last() else { return rest.is_empty() };
    let mut rest = rest;
    for part in middle {
        match rest.find(part) {
            Some(at) => rest = rest.get(at + part.len()..).unwrap_or_default(),
            None => return false,
        }
    }
    rest.ends_with(last)
}

/// An expected finding that did not occur.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct FixedFinding {
    /// The agent, as written in the file.
    pub agent: String,
    /// The device pattern, as written.
    pub device: String,
    /// The check.
    #[serde(rename = "property")]
    pub check: String,
    /// The reason that was given.
    pub reason: String,
    /// Where it is written, `file:line`.
    pub place: String,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::suite::Suite;

    fn finding(agent: &str, check: &str, fault: &str) -> Finding {
        let finding = serde_json::json!({
            "agent": agent, "device": "hpe/ilo4", "property": check, "action": "off", "plugs": ["1"], "class": "hang",
            "fault": fault, "fault-class": fault,
        });
        serde_json::from_value(finding).unwrap()
    }

    fn expected(text: &str) -> Result<KnownFindings, String> {
        KnownFindings::parse(Path::new("known.toml"), text).map_err(|error| error.to_string())
    }

    const ONE: &str = "[[finding]]\nagent = \"fence_i*\"\ndevice = \"hpe/*\"\nproperty = \"bounded\"\nfault = \"drop\"\nreason = \"waits\"\n";

    #[test]
    fn a_finding_is_expected_only_where_everything_fits() {
        let expected = expected(ONE).unwrap();
        assert_eq!(
            expected.reason(&finding("/usr/sbin/fence_ilo4", "bounded", "drop")).as_deref(),
            Some("waits")
        );
        assert_eq!(expected.reason(&finding("/usr/sbin/fence_ilo4", "bounded", "delay")), None);
        assert_eq!(expected.reason(&finding("/usr/sbin/fence_ilo4", "heals", "drop")), None);
        assert_eq!(
            expected.reason(&finding("builtin:fence_ilo4", "bounded", "drop")),
            None,
            "ours is not excused by name"
        );
    }

    #[test]
    fn several_words_are_alternatives() {
        let text = ONE
            .replace("fence_i*", "fence_apc fence_i*")
            .replace("hpe/*", "dell/* hpe/*")
            .replace("\"drop\"", "\"delay drop*\"\naction = \"on off\"");
        let expected = expected(&text).unwrap();
        assert!(expected.reason(&finding("/usr/sbin/fence_ilo4", "bounded", "drop+flap")).is_some());
        assert!(expected.reason(&finding("/usr/sbin/fence_ilo4", "bounded", "flap")).is_none());
    }

    #[test]
    fn what_stays_away_is_fixed_and_what_was_not_run_is_not() {
        let expected = expected(ONE).unwrap();
        let mut cell = ReportCell::new("/usr/sbin/fence_ilo4", "hpe/ilo4", Suite::Properties, "bounded");
        assert!(expected.find_fixed(&[&cell]).is_empty(), "nothing was judged");
        cell.judged = 1;
        assert_eq!(expected.find_fixed(&[&cell])[0].place, "known.toml:1");
        cell.findings.push(finding("/usr/sbin/fence_ilo4", "bounded", "drop"));
        assert!(expected.find_fixed(&[&cell]).is_empty());
    }

    #[test]
    fn options_must_be_those_of_the_case_and_what_is_seldom_is_never_fixed() {
        let text = ONE.replace("reason", "options = [\"method=*\"]\nseldom = true\nreason");
        let expected = expected(&text).unwrap();
        let mut cycled = finding("/usr/sbin/fence_ilo4", "bounded", "drop");
        assert_eq!(expected.reason(&cycled), None);
        cycled.options = vec!["power_wait=1".to_owned(), "method=cycle".to_owned()];
        assert_eq!(expected.reason(&cycled).as_deref(), Some("waits"));
        let mut cell = ReportCell::new("/usr/sbin/fence_ilo4", "hpe/ilo4", Suite::Properties, "bounded");
        cell.judged = 1;
        assert!(expected.find_fixed(&[&cell]).is_empty());
    }

    #[test]
    fn a_lie_about_an_answer_in_pieces_must_be_named() {
        let text =
            "[[finding]]\nagent = \"*\"\ndevice = \"*\"\nproperty = \"no-false-off\"\nreason = \"known\"\n";
        let reason = |text: &str, fault| expected(text).unwrap().reason(&finding("a", "no-false-off", fault));
        assert!(reason(text, "empty").is_some() && reason(text, "none").is_some());
        assert!(reason(text, "split+empty").is_some());
        assert!(reason(text, "split").is_none() && reason(text, "split-word").is_none());
        let named = text.replace("reason", "fault = \"split*\"\nreason");
        assert!(reason(&named, "split-word").is_some());
    }

    #[test]
    fn what_is_only_wrong_with_several_plugs_is_not_excused_with_one() {
        let expected = expected(&ONE.replace("reason", "several = true\nreason")).unwrap();
        let mut finding = finding("/usr/sbin/fence_ilo4", "bounded", "drop");
        assert_eq!(expected.reason(&finding), None);
        finding.plugs.push("2".to_owned());
        assert_eq!(expected.reason(&finding).as_deref(), Some("waits"));
    }

    #[test]
    fn errors_point_to_the_line() {
        assert!(expected("[[finding]]\nagent = 1\n").unwrap_err().contains("line 2"));
        let no_reason = ONE.replace("waits", " ");
        assert_eq!(expected(&no_reason).unwrap_err(), "known.toml:1: an expected finding needs a reason");
        let typo = ONE.replace("bounded", "bound");
        assert!(expected(&typo).unwrap_err().contains("there is no property `bound`"));
    }

    #[test]
    fn patterns() {
        for (pattern, text, fits) in [
            ("*", "", true),
            ("a*", "abc", true),
            ("*c", "abc", true),
            ("a*c", "abc", true),
            ("a*b*c", "a-b-c", true),
            ("abc", "abcd", false),
            ("a*d", "abc", false),
            ("", "a", false),
        ] {
            assert_eq!(matches_pattern(pattern, text), fits, "{pattern} {text}");
        }
    }
}
