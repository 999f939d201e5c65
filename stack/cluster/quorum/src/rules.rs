//! The settings of votequorum in a `corosync.conf`.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use crate::NODES_MAX;
use crate::conf::{ConfSection, ConfigError, OptionConflict, parse_switch};

/// The options and sections that the section `quorum` can have.
const KNOWN_NAMES: [&str; 12] = [
    "allow_downscale",
    "auto_tie_breaker",
    "auto_tie_breaker_node",
    "device",
    "expected_votes",
    "expected_votes_tracking",
    "last_man_standing",
    "last_man_standing_window",
    "provider",
    "two_node",
    "votes",
    "wait_for_all",
];

/// The number of expected votes from which the needed votes no longer fit the byte in which votequorum keeps them.
const OVERFLOWING_VOTES: u64 = 510;

/// The rule of `auto_tie_breaker` for which half stays quorate.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) enum AutoTieBreaker {
    Lowest,
    Highest,
    FirstOf(Vec<u32>),
}

/// The options of votequorum that are in effect, and the votes of the nodes.
#[derive(Debug, Eq, Hash, PartialEq)]
pub struct QuorumRules {
    /// The votes of each node.
    pub votes: BTreeMap<u32, u64>,
    /// The ids of the nodes that have a name.
    pub names: BTreeMap<String, u32>,
    /// The votes of the quorum device, or 0.
    pub device_votes: u64,
    /// Warnings about options that corosync ignores.
    pub warnings: Vec<String>,
    pub(crate) expected: u64,
    /// Whether one of two nodes is quorate alone.
    pub two_node: bool,
    /// Whether a node must have seen all votes before it becomes quorate.
    pub wait_for_all: bool,
    pub(crate) last_man_standing: bool,
    pub(crate) tie_breaker: Option<AutoTieBreaker>,
    pub(crate) allow_downscale: bool,
    pub(crate) tracks_expected: bool,
    /// Whether the device's vote at one member makes a whole partition quorate.
    pub master_wins: bool,
}

impl QuorumRules {
    /// Reads the rules.
    ///
    /// # Errors
    /// corosync would not start with them.
    pub fn from_conf(file: &ConfSection) -> Result<Self, ConfigError> {
        if file.get("quorum.provider") != Some("corosync_votequorum") {
            return Err(ConfigError::NoVotequorum);
        }
        let number = |name: &str| file.number(&format!("quorum.{name}")).map(|number| number.map(u64::from));
        let flag = |name: &str| {
            file.read(&format!("quorum.{name}"), "a number such as 0 or 1", |text| text.parse::<u8>().ok())
        };
        let is_on = |name: &str| flag(name).map(|number| number.unwrap_or(0) > 0);
        let stated_expected = number("expected_votes")?.filter(|votes| *votes > 0);
        // The length of the window makes no difference to the rules, but corosync refuses one that is no number.
        number("last_man_standing_window")?;
        let unknown = file.names_within("quorum").filter(|name| !KNOWN_NAMES.contains(name));
        let mut rules = Self {
            votes: BTreeMap::new(),
            names: BTreeMap::new(),
            device_votes: 0,
            warnings: unknown
                .map(|name| format!("{name} is no option of votequorum, and has no effect"))
                .collect(),
            expected: 0,
            two_node: is_on("two_node")?,
            // `two_node` turns it on, unless the file sets it.
            wait_for_all: flag("wait_for_all")?.or(flag("two_node")?).unwrap_or(0) > 0,
            last_man_standing: is_on("last_man_standing")?,
            tie_breaker: None,
            allow_downscale: is_on("allow_downscale")?,
            tracks_expected: is_on("allow_downscale")? || is_on("expected_votes_tracking")?,
            master_wins: file.read("quorum.device.master_wins", "0 or 1", parse_switch)? == Some(true),
        };
        rules.read_nodes(file)?;
        let listed_votes: u64 = rules.votes.values().sum();
        // Without a node list, the nodes follow from `expected_votes`.
        if rules.votes.is_empty() {
            let votes_per_node = number("votes")?.unwrap_or(1).max(1);
            let node_votes =
                stated_expected.unwrap_or(0).saturating_sub(number("device.votes")?.unwrap_or(0));
            // One id more than allowed is enough for the check below to refuse too many nodes.
            rules.votes = (1..=NODES_MAX as u32 + 1)
                .take((node_votes / votes_per_node) as usize)
                .map(|id| (id, votes_per_node))
                .collect();
        }
        if !(1..=NODES_MAX).contains(&rules.votes.len()) {
            return Err(ConfigError::NodeCount);
        }
        // `expected_votes` overrides the sum of the node list, unless expected votes are tracked.
        rules.expected = match stated_expected {
            Some(stated_expected) if !rules.tracks_expected || listed_votes == 0 => stated_expected,
            _ => listed_votes,
        };
        if is_on("auto_tie_breaker")? {
            rules.read_tie_breaker(
                file.get("quorum.auto_tie_breaker_node").unwrap_or("lowest"),
                listed_votes,
            )?;
        }
        if file.get("quorum.device.model").is_some_and(|model| !model.is_empty()) {
            if is_on("two_node")?
                || rules.last_man_standing
                || rules.tie_breaker.is_some()
                || rules.allow_downscale
            {
                return Err(OptionConflict::DeviceWithSpecialRule.into());
            }
            rules.read_device(number("device.votes")?, stated_expected)?;
        }
        if rules.expected.max(listed_votes + rules.device_votes) >= OVERFLOWING_VOTES {
            rules
                .warnings
                .push("with 510 votes or more, votequorum's number of needed votes overflows".to_owned());
        }
        Ok(rules)
    }

    /// Returns whether `auto_tie_breaker` is in effect, so that nodes with equal votes can differ.
    #[must_use]
    pub fn has_tie_breaker(&self) -> bool {
        self.tie_breaker.is_some()
    }

    fn read_nodes(&mut self, file: &ConfSection) -> Result<(), ConfigError> {
        for node in file.sections("nodelist.node") {
            let by_address =
                node.get("ring0_addr").and_then(|address| address.parse().ok()).map(Ipv4Addr::to_bits);
            let id = node.number("nodeid")?.or(by_address).ok_or(ConfigError::MissingNodeId(node.line))?;
            if self.votes.insert(id, node.number("quorum_votes")?.unwrap_or(1).into()).is_some() {
                return Err(ConfigError::DuplicateNodeId(node.line, id));
            }
            if let Some(name) = node.get("name").or(node.get("ring0_addr")) {
                self.names.insert(name.to_owned(), id);
            }
        }
        Ok(())
    }

    /// Reads `auto_tie_breaker_node`, which is `lowest`, `highest` or ids such as `2 1`, and settles its conflicts
    /// with other options. `listed_votes` is the sum of the votes in the node list.
    fn read_tie_breaker(&mut self, text: &str, listed_votes: u64) -> Result<(), OptionConflict> {
        // corosync reads only up to the first character that is no digit or space, so `2,3` means `2`.
        let digits =
            text.split(|c: char| !c.is_ascii_digit() && !c.is_whitespace()).next().unwrap_or_default();
        let ids: Vec<u32> = digits.split_whitespace().map_while(|id| id.parse().ok()).collect();
        self.tie_breaker = match text {
            "lowest" => Some(AutoTieBreaker::Lowest),
            "highest" => Some(AutoTieBreaker::Highest),
            _ => {
                if digits != text {
                    self.warnings.push(format!("corosync reads auto_tie_breaker_node as {digits:?}; write lowest, highest, or ids with spaces between them"));
                }
                if ids.is_empty() {
                    return Ok(());
                }
                Some(AutoTieBreaker::FirstOf(ids))
            }
        };
        if self.two_node {
            self.two_node = false;
            self.warnings.push("auto_tie_breaker turns two_node off".to_owned());
        }
        if listed_votes % 2 == 1 && !self.wait_for_all {
            if self.last_man_standing {
                return Err(OptionConflict::OddVotesWithoutWaiting);
            }
            self.tie_breaker = None;
            self.warnings.push(
                "auto_tie_breaker is off, because an odd number of votes needs wait_for_all".to_owned(),
            );
        }
        Ok(())
    }

    /// Sets the votes of the device. `votes` and `expected` are the options `device.votes` and `expected_votes`.
    fn read_device(&mut self, votes: Option<u64>, expected: Option<u64>) -> Result<(), OptionConflict> {
        match (votes, expected) {
            (Some(votes), Some(expected)) if expected < votes + 2 => {
                return Err(OptionConflict::DeviceTooHeavy);
            }
            (Some(votes), _) => self.device_votes = votes,
            // If each node has one vote, the device gets one less than all nodes together by default.
            (None, None) if self.expected == self.votes.len() as u64 => {
                self.device_votes = self.expected - 1;
                self.expected += self.device_votes;
            }
            (None, _) => return Err(OptionConflict::DeviceVotesUnknown),
        }
        Ok(())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns a file for nodes with these votes. Semicolons separate the lines of `options`.
    pub(crate) fn file(votes: &[u32], options: &str) -> ConfSection {
        let node = |(id, votes)| format!("node {{;nodeid: {id};quorum_votes: {votes};}};");
        let nodes: String = (1..).zip(votes).map(node).collect();
        let text = format!(
            "totem {{;cluster_name: lab;}};quorum {{;provider: corosync_votequorum;{options};}};nodelist {{;{nodes}}}"
        );
        ConfSection::parse(&text.replace(';', "\n")).unwrap()
    }

    #[test]
    fn options_take_effect_as_in_corosync() {
        /// A test of the effect that some options have.
        type Effect = fn(&QuorumRules) -> bool;
        let table: [(&[u32], &str, Effect); 12] = [
            (&[1, 2, 3], "", |rules| rules.expected == 6 && rules.warnings.is_empty()),
            (&[1, 1, 1], "expected_votes: 7", |rules| rules.expected == 7),
            (&[1, 1, 1], "expected_votes: 7;allow_downscale: 1", |rules| rules.expected == 3),
            (&[], "expected_votes: 6;votes: 2", |rules| rules.votes.len() == 3),
            (&[1, 1], "two_node: 1", |rules| rules.two_node && rules.wait_for_all),
            (&[1, 1], "two_node: 1;wait_for_all: 0", |rules| rules.two_node && !rules.wait_for_all),
            (&[1, 1], "two_node: 1;auto_tie_breaker: 1", |rules| !rules.two_node && rules.wait_for_all),
            (&[1, 1, 1], "auto_tie_breaker: 1", |rules| rules.tie_breaker.is_none()),
            (&[1, 1], "auto_tie_breaker: 1;auto_tie_breaker_node: 2 1", |rules| {
                rules.tie_breaker == Some(AutoTieBreaker::FirstOf(vec![2, 1]))
            }),
            (&[1, 1, 1], "device {;model: net;}", |rules| (rules.device_votes, rules.expected) == (2, 5)),
            (&[1, 1], "device {;model: net;votes: 1;}", |rules| {
                (rules.device_votes, rules.expected) == (1, 2)
            }),
            (&[1, 1], "device {;votes: 1;}", |rules| rules.device_votes == 0),
        ];
        for (votes, options, has_effect) in table {
            let rules = QuorumRules::from_conf(&file(votes, options)).unwrap();
            assert!(has_effect(&rules), "{options}: {rules:?}");
        }
    }

    #[test]
    fn what_corosync_ignores_gets_a_warning() {
        for (votes, options, words) in [
            (&[1, 1][..], "Wait_For_All: 1", "Wait_For_All is no option"),
            (&[1, 1], "qdevice {;model: net;}", "qdevice is no option"),
            (&[1, 1], "auto_tie_breaker: 1;auto_tie_breaker_node: 2,3", "as \"2\""),
            (&[1, 1], "auto_tie_breaker: 1;two_node: 1", "turns two_node off"),
            (&[1, 1, 1], "auto_tie_breaker: 1", "auto_tie_breaker is off"),
            (&[200, 200, 200], "", "overflows"),
        ] {
            let warnings = QuorumRules::from_conf(&file(votes, options)).unwrap().warnings.concat();
            assert!(warnings.contains(words), "{options}: {warnings}");
        }
    }

    #[test]
    fn what_corosync_refuses_is_refused() {
        for (votes, options, words) in [
            (&[1, 1][..], "provider: Corosync_Votequorum", "always quorate"),
            (&[1, 1], "two_node: yes", "line 6: two_node must be a number"),
            (&[1, 1], "wait_for_all: 256", "wait_for_all must be a number"),
            (&[1, 1], "last_man_standing_window: 10s", "must be a number"),
            (&[1, 1], "device {;master_wins: maybe;}", "must be 0 or 1"),
            (&[], "", "1 to 128 nodes"),
            (&[1; 129], "", "1 to 128 nodes"),
            (&[1, 1], "};nodelist {;node {;nodeid: 2;}", "has the nodeid 2, too"),
            (&[1, 1], "};nodelist {;node {;ring0_addr: n3;}", "needs a nodeid"),
            (&[1, 1], "two_node: 1;device {;model: net;}", "refuses a device together"),
            (&[1, 1, 1], "auto_tie_breaker: 1;last_man_standing: 1", "need wait_for_all"),
            (&[1, 1], "expected_votes: 3;device {;model: net;votes: 2;}", "by 2 or more"),
            (&[1, 2], "device {;model: net;}", "needs `votes`"),
        ] {
            let error = QuorumRules::from_conf(&file(votes, options)).unwrap_err().to_string();
            assert!(error.contains(words), "{options}: {error}");
        }
    }
}
