//! What a `corosync.conf` says about quorum.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use anyhow::{Context, bail};

use crate::conf::Section;

const NODES_MAX: usize = 128;
const OPTIONS: &str = "provider votes expected_votes expected_votes_tracking two_node wait_for_all last_man_standing \
                       last_man_standing_window auto_tie_breaker auto_tie_breaker_node allow_downscale";

/// Which half stays quorate.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) enum TieBreaker {
    Lowest,
    Highest,
    FirstOf(Vec<u32>),
}

/// The options that are in effect.
#[derive(Debug, Eq, Hash, PartialEq)]
pub struct Rules {
    /// The votes of each node.
    pub votes: BTreeMap<u32, u64>,
    /// The ids of the nodes that have a name.
    pub names: BTreeMap<String, u32>,
    /// The votes of the quorum device, or 0.
    pub device_votes: u64,
    /// What corosync ignores in the file.
    pub warnings: Vec<String>,
    pub(crate) expected: u64,
    pub(crate) two_node: bool,
    pub(crate) wait_for_all: bool,
    pub(crate) last_man_standing: bool,
    pub(crate) tie_breaker: Option<TieBreaker>,
    pub(crate) allow_downscale: bool,
    pub(crate) tracks_expected: bool,
    /// Whether the device's vote at one member makes a whole partition quorate.
    pub master_wins: bool,
}

impl Rules {
    /// Reads the rules.
    ///
    /// # Errors
    /// corosync would not start with them.
    pub fn of(file: &Section) -> anyhow::Result<Self> {
        if file.get("quorum.provider") != Some("corosync_votequorum") {
            bail!(
                "every partition is always quorate, because the section `quorum` lacks `provider: corosync_votequorum` (in lower case)"
            );
        }
        let number = |name: &str| file.number(&format!("quorum.{name}")).map(|number| number.map(u64::from));
        let is_on = |name: &str| number(name).map(|number| number > Some(0));
        let stated = number("expected_votes")?.filter(|votes| *votes > 0);
        let options = file.sections("quorum").into_iter().flat_map(Section::options);
        let unknown = options.filter(|(name, _)| !OPTIONS.split(' ').any(|known| known == *name));
        let mut rules = Self {
            votes: BTreeMap::new(),
            names: BTreeMap::new(),
            device_votes: 0,
            warnings: unknown
                .map(|(name, _)| format!("{name} is no option of votequorum, and has no effect"))
                .collect(),
            expected: 0,
            two_node: is_on("two_node")?,
            wait_for_all: number("wait_for_all")?.or(number("two_node")?) > Some(0),
            last_man_standing: is_on("last_man_standing")?,
            tie_breaker: None,
            allow_downscale: is_on("allow_downscale")?,
            tracks_expected: is_on("allow_downscale")? || is_on("expected_votes_tracking")?,
            master_wins: matches!(file.get("quorum.device.master_wins"), Some("1" | "on" | "yes")),
        };
        rules.read_nodes(file)?;
        let listed = rules.votes.values().sum();
        if rules.votes.is_empty() {
            let each = number("votes")?.unwrap_or(1).max(1);
            let of_nodes = stated.unwrap_or(0).saturating_sub(number("device.votes")?.unwrap_or(0));
            rules.votes =
                (1..=NODES_MAX as u32 + 1).take((of_nodes / each) as usize).map(|id| (id, each)).collect();
        }
        if !(1..=NODES_MAX).contains(&rules.votes.len()) {
            bail!("the section `nodelist` must have 1 to {NODES_MAX} nodes");
        }
        rules.expected = stated.filter(|_| !rules.tracks_expected || listed == 0).unwrap_or(listed);
        if is_on("auto_tie_breaker")? {
            rules.read_tie_breaker(file.get("quorum.auto_tie_breaker_node").unwrap_or("lowest"), listed)?;
        }
        if file.get("quorum.device.model").is_some_and(|model| !model.is_empty()) {
            if is_on("two_node")?
                || rules.last_man_standing
                || rules.tie_breaker.is_some()
                || rules.allow_downscale
            {
                bail!(
                    "corosync refuses a device together with two_node, last_man_standing, auto_tie_breaker or allow_downscale"
                );
            }
            rules.read_device(number("device.votes")?, stated)?;
        }
        if rules.expected.max(listed + rules.device_votes) >= 510 {
            rules
                .warnings
                .push("with 510 votes or more, votequorum's number of needed votes overflows".to_owned());
        }
        Ok(rules)
    }

    fn read_nodes(&mut self, file: &Section) -> anyhow::Result<()> {
        for node in file.sections("nodelist.node") {
            let by_address =
                node.get("ring0_addr").and_then(|address| address.parse().ok()).map(Ipv4Addr::to_bits);
            let id = node
                .number("nodeid")?
                .or(by_address)
                .with_context(|| format!("line {}: the node needs a nodeid", node.line))?;
            if self.votes.insert(id, node.number("quorum_votes")?.unwrap_or(1).into()).is_some() {
                bail!("line {}: an earlier node has the nodeid {id}, too", node.line);
            }
            self.names.extend(node.get("name").or(node.get("ring0_addr")).map(|name| (name.to_owned(), id)));
        }
        Ok(())
    }

    fn read_tie_breaker(&mut self, text: &str, listed: u64) -> anyhow::Result<()> {
        let digits =
            text.split(|c: char| !c.is_ascii_digit() && !c.is_whitespace()).next().unwrap_or_default();
        let ids: Vec<u32> = digits.split_whitespace().map_while(|id| id.parse().ok()).collect();
        self.tie_breaker = match text {
            "lowest" => Some(TieBreaker::Lowest),
            "highest" => Some(TieBreaker::Highest),
            _ => {
                if digits != text {
                    self.warnings.push(format!("corosync reads auto_tie_breaker_node as {digits:?}; write lowest, highest, or ids with spaces between them"));
                }
                if ids.is_empty() {
                    return Ok(());
                }
                Some(TieBreaker::FirstOf(ids))
            }
        };
        if std::mem::take(&mut self.two_node) {
            self.warnings.push("auto_tie_breaker turns two_node off".to_owned());
        }
        if listed % 2 == 1 && !self.wait_for_all {
            if self.last_man_standing {
                bail!(
                    "with an odd number of votes, auto_tie_breaker and last_man_standing need wait_for_all"
                );
            }
            self.tie_breaker = None;
            self.warnings.push(
                "auto_tie_breaker is off, because an odd number of votes needs wait_for_all".to_owned(),
            );
        }
        Ok(())
    }

    fn read_device(&mut self, votes: Option<u64>, expected: Option<u64>) -> anyhow::Result<()> {
        match (votes, expected) {
            (Some(votes), Some(expected)) if expected < votes + 2 => {
                bail!("expected_votes must exceed the votes of the device by 2 or more")
            }
            (Some(votes), _) => self.device_votes = votes,
            (None, None) if self.expected == self.votes.len() as u64 => {
                self.device_votes = self.expected - 1;
                self.expected += self.device_votes;
            }
            (None, _) => bail!("with expected_votes or quorum_votes, the section `device` needs `votes`"),
        }
        Ok(())
    }
}
