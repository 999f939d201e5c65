//! The options of the cluster that concern fencing.

use fencelab_base::timeout::parse_seconds;

use super::document::CibDocument;
use super::rules::RuleScope;
use super::score::Score;
use super::values::AttributeValues;
use super::version::CibVersion;
use crate::{ConfigError, ConfigProblem, FenceAction, PacemakerRelease};

/// An option that got a new name in [`PacemakerRelease::RENAMED_OPTIONS`]. If both names are set, the new one counts.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct RenamedOption {
    /// The name that all releases know.
    pub old: &'static str,
    /// The name that earlier releases ignore.
    pub new: &'static str,
}

impl RenamedOption {
    /// Whether nodes are fenced at all.
    pub const ENABLED: Self = Self { old: "stonith-enabled", new: "fencing-enabled" };
    /// The action that fences a node.
    pub const ACTION: Self = Self { old: "stonith-action", new: "fencing-action" };
    /// The time that one device may take.
    pub const TIMEOUT: Self = Self { old: "stonith-timeout", new: "fencing-timeout" };
    /// The time after which a watchdog has reset a lost node.
    pub const WATCHDOG: Self = Self { old: "stonith-watchdog-timeout", new: "fencing-watchdog-timeout" };
    /// All renamed options that concern fencing.
    pub const ALL: [Self; 6] = [
        Self::ENABLED,
        Self::ACTION,
        Self::TIMEOUT,
        Self::WATCHDOG,
        Self { old: "stonith-max-attempts", new: "fencing-max-attempts" },
        Self { old: "fence-reaction", new: "fencing-reaction" },
    ];
}

/// The time after which the cluster takes a lost node for reset by its watchdog.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum WatchdogTimeout {
    /// It never does.
    Off,
    /// Twice `SBD_WATCHDOG_TIMEOUT`, or never if that variable is not set.
    Automatic,
    /// This many seconds.
    Seconds(u32),
}

/// The options in `crm_config`. Each method returns Pacemaker's default if its option is not set, and an error if the value is
/// invalid or depends on a rule that cannot be evaluated.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    /// All options.
    pub values: AttributeValues,
    /// The version of Pacemaker, which decides what the options are called.
    pub version: CibVersion,
    /// Whether the cluster considers a node fenced once its watchdog has had time to reset it. The daemon
    /// refuses such a cluster.
    pub uses_watchdog: bool,
}

/// Parses a boolean in any of Pacemaker's spellings.
pub(super) fn parse_boolean(text: &str) -> Option<bool> {
    let is_false = ["false", "off", "no", "n", "0"].iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_false { Some(false) } else { fencelab_cib::is_true(text).then_some(true) }
}

impl ClusterOptions {
    pub(super) fn read(document: &CibDocument<'_>, feature_set: &str) -> Self {
        let mut values = AttributeValues::default();
        values.add_sets(
            document,
            document.entries("crm_config", "cluster_property_set"),
            &RuleScope::default(),
        );
        // Pacemaker's fencer takes this option from any set, whatever its rule says.
        let pairs = document.section("crm_config").into_iter().flat_map(|section| section.all("nvpair"));
        let written = pairs.filter_map(|pair| pair.attribute("name").zip(pair.attribute("value")));
        let evaluated = values.names().filter_map(|name| Some((name, values.get(name).ok()??)));
        let uses_watchdog = written.chain(evaluated).any(|(name, value)| {
            [RenamedOption::WATCHDOG.old, RenamedOption::WATCHDOG.new].contains(&name)
                && !value.is_empty()
                && parse_seconds(value) != Some(0)
        });
        Self { version: CibVersion::read(feature_set, &values), values, uses_watchdog }
    }

    /// Returns the name under which an option takes effect in this cluster, and under which it must be changed.
    #[must_use]
    pub fn name(&self, option: RenamedOption) -> &'static str {
        let is_known = self.version.release >= PacemakerRelease::RENAMED_OPTIONS;
        if is_known && self.values.get(option.new) != Ok(None) { option.new } else { option.old }
    }

    /// Returns an option that is true or false.
    pub fn flag(&self, name: &str, default: bool) -> Result<bool, ConfigError> {
        self.parse_option(name, default, "true or false", parse_boolean)
    }

    /// Returns the parsed value of an option, or `default` if it is not set. `expected` describes valid
    /// values for the error.
    fn parse_option<T>(
        &self,
        name: &str,
        default: T,
        expected: &'static str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<T, ConfigError> {
        self.values.get(name)?.map_or(Some(default), parse).ok_or_else(|| ConfigError {
            element: "cluster option".to_owned(),
            id: name.to_owned(),
            problem: ConfigProblem::invalid("its value", expected),
        })
    }

    /// Returns `stonith-enabled`.
    pub fn is_fencing_enabled(&self) -> Result<bool, ConfigError> {
        self.flag(self.name(RenamedOption::ENABLED), true)
    }

    /// Returns `symmetric-cluster`: whether a node may use a device that no constraint allows there.
    pub fn is_symmetric(&self) -> Result<bool, ConfigError> {
        self.flag("symmetric-cluster", true)
    }

    /// Returns `stonith-action`.
    pub fn fencing_action(&self) -> Result<FenceAction, ConfigError> {
        let name = self.name(RenamedOption::ACTION);
        self.parse_option(name, FenceAction::Reboot, "reboot or off", |text| match text {
            "reboot" => Some(FenceAction::Reboot),
            "off" => Some(FenceAction::Off),
            "poweroff" if self.version.release < PacemakerRelease(3, 0, 0) => Some(FenceAction::Off),
            _ => None,
        })
    }

    /// Returns `stonith-timeout` in seconds.
    pub fn fencing_timeout(&self) -> Result<u32, ConfigError> {
        self.parse_option(self.name(RenamedOption::TIMEOUT), 60, "a time such as 60s", parse_seconds)
    }

    /// Returns `stonith-watchdog-timeout`.
    pub fn watchdog_timeout(&self) -> Result<WatchdogTimeout, ConfigError> {
        let name = self.name(RenamedOption::WATCHDOG);
        self.parse_option(name, WatchdogTimeout::Off, "a time such as 10s, or -1", |text| {
            if text.is_empty() {
                return Some(WatchdogTimeout::Off);
            }
            // A negative time asks Pacemaker to derive the timeout from that of the watchdog.
            let without_minus = text.trim().strip_prefix('-');
            Some(match parse_seconds(without_minus.unwrap_or(text))? {
                0 => WatchdogTimeout::Off,
                _ if without_minus.is_some() => WatchdogTimeout::Automatic,
                seconds => WatchdogTimeout::Seconds(seconds),
            })
        })
    }

    /// Returns `no-quorum-policy` in small letters, with `fence` for its older name `suicide`.
    pub fn no_quorum_policy(&self) -> Result<&'static str, ConfigError> {
        self.parse_option(
            "no-quorum-policy",
            "stop",
            "stop, freeze, ignore, demote, fence or suicide",
            |text| {
                let text = if text.eq_ignore_ascii_case("suicide") { "fence" } else { text };
                ["stop", "freeze", "ignore", "demote", "fence"]
                    .into_iter()
                    .find(|policy| policy.eq_ignore_ascii_case(text))
            },
        )
    }

    /// Returns `priority-fencing-delay` in seconds.
    pub fn priority_fencing_delay(&self) -> Result<u32, ConfigError> {
        self.parse_option("priority-fencing-delay", 0, "a time such as 15s", parse_seconds)
    }

    fn health_strategy(&self) -> Result<HealthStrategy, ConfigError> {
        let expected = "none, migrate-on-red, only-green, progressive or custom";
        self.parse_option("node-health-strategy", HealthStrategy::None, expected, |text| {
            match text.to_lowercase().as_str() {
                "none" => Some(HealthStrategy::None),
                "migrate-on-red" => Some(HealthStrategy::MigrateOnRed),
                "only-green" => Some(HealthStrategy::OnlyGreen),
                "progressive" => Some(HealthStrategy::Progressive),
                "custom" => Some(HealthStrategy::Custom),
                _ => None,
            }
        })
    }

    /// Reads the value of a node attribute as a score, which may be a colour. Returns `None` if it is neither.
    pub(super) fn score(&self, text: &str) -> Result<Option<Score>, ConfigError> {
        let colour = text.to_lowercase();
        if !["red", "yellow", "green"].contains(&colour.as_str()) {
            return Ok(Score::parse(text));
        }
        Ok(Some(match (self.health_strategy()?, colour.as_str()) {
            (HealthStrategy::Progressive | HealthStrategy::Custom, _) => {
                let default = if colour == "red" { Score::BAN } else { Score::ZERO };
                self.parse_option(&format!("node-health-{colour}"), default, Score::EXPECTED, Score::parse)?
            }
            (HealthStrategy::MigrateOnRed, "red") | (HealthStrategy::OnlyGreen, "red" | "yellow") => {
                Score::BAN
            }
            _ => Score::ZERO,
        }))
    }

    /// Returns the score that the `#health` attributes of a node give each resource.
    pub(super) fn health(&self, node: &str, attributes: &AttributeValues) -> Result<Score, ConfigError> {
        let mut sum = match self.health_strategy()? {
            HealthStrategy::None => return Ok(Score::ZERO),
            HealthStrategy::Progressive => {
                self.parse_option("node-health-base", Score::ZERO, Score::EXPECTED, Score::parse)?
            }
            _ => Score::ZERO,
        };
        for name in attributes.names().filter(|name| name.starts_with("#health")) {
            let Some(value) = attributes.get(name)? else { continue };
            let problem = ConfigProblem::invalid(name, "a score, red, yellow or green");
            let invalid = ConfigError { element: "node".to_owned(), id: node.to_owned(), problem };
            sum = sum + self.score(value)?.ok_or(invalid)?;
        }
        Ok(sum)
    }
}

/// A value of the option `node-health-strategy`.
#[derive(Clone, Copy)]
enum HealthStrategy {
    None,
    MigrateOnRed,
    OnlyGreen,
    Progressive,
    Custom,
}
