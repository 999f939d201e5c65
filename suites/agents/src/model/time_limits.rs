//! Computes how long an agent may take, from the timeouts in its own options.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::model::case::{Action, Case};
use crate::model::flag;

/// The values of the contract's timing options in one case, in seconds. An option that the case does not give
/// has the default of the agent's metadata, or else that of the contract.
#[derive(Clone, Debug, PartialEq)]
pub struct TimeLimits {
    values: BTreeMap<&'static str, f64>,
    /// Whether the call disables the timeouts.
    lifted: bool,
    /// The number of exchanges for a query or a command, over all plugs of the call.
    ask: f64,
    /// The number of exchanges for a list.
    list: f64,
    by_power_timeout: bool,
    /// The longest of the timeouts that the agent has beside those of the contract, such as `apitimeout`.
    own_timeout: f64,
}

/// Names and defaults of the contract (page "Standard options").
const DEFAULTS: [(&str, f64); 7] = [
    ("delay", 0.0),
    ("login_timeout", 5.0),
    ("shell_timeout", 3.0),
    ("power_timeout", 20.0),
    ("power_wait", 0.0),
    ("stonith_status_sleep", 1.0),
    ("retry_on", 1.0),
];

/// The numbers of exchanges with the device that an action needs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ExchangeCounts {
    /// The exchanges for one query or command of a plug, including those that identify the device.
    pub ask: u32,
    /// Exchanges for a list of all plugs.
    pub list: u32,
    /// Whether agents use `power_timeout` as the time limit of the tool that they call.
    pub by_power_timeout: bool,
}

impl Default for ExchangeCounts {
    /// Returns one exchange for everything.
    fn default() -> Self {
        ExchangeCounts { ask: 1, list: 1, by_power_timeout: true }
    }
}

/// The highest value of a timing option that is taken as it is. As a time, it is more than a day.
const VALUE_MAX: f64 = 100_000.0;

/// An agent may take a tenth longer than its timeouts add up to.
const TOLERANCE_FACTOR: f64 = 1.1;

/// The time that starting a process, an interpreter and its libraries may take on a busy machine.
const STARTUP_TIME: Duration = Duration::from_secs(5);

impl TimeLimits {
    /// Reads the timing options of a case. `defaults` come from the agent's metadata.
    pub fn new(case: &Case, defaults: &BTreeMap<String, String>, exchanges: ExchangeCounts) -> Self {
        let number = |map: &BTreeMap<String, String>, key: &str| {
            let value = map.get(key)?.parse::<f64>().ok()?;
            // The text comes from the user or the agent, and must not make a sum that is no valid duration.
            if value.is_nan() { None } else { Some(value.clamp(0.0, VALUE_MAX)) }
        };
        let values = DEFAULTS
            .into_iter()
            .map(|(key, fallback)| {
                (key, number(&case.options, key).or_else(|| number(defaults, key)).unwrap_or(fallback))
            })
            .collect();
        let own_timeouts = defaults.keys().chain(case.options.keys()).filter(|key| is_own_timeout(key));
        let own_timeouts =
            own_timeouts.filter_map(|key| number(&case.options, key).or_else(|| number(defaults, key)));
        let disable_timeout = case.options.get("disable_timeout").map(|value| flag::is_set(value));
        let plugs = u32::try_from(case.plugs().count()).unwrap_or(u32::MAX);
        TimeLimits {
            values,
            lifted: disable_timeout.unwrap_or(case.as_service || case.details.pacemaker().is_some()),
            ask: f64::from(exchanges.ask.saturating_mul(plugs)),
            list: f64::from(exchanges.list),
            by_power_timeout: exchanges.by_power_timeout,
            own_timeout: own_timeouts.fold(0.0, f64::max),
        }
    }

    /// Returns whether a case lets the agent take longer than its defaults do.
    pub(crate) fn exceeds_defaults(case: &Case, defaults: &BTreeMap<String, String>) -> bool {
        let given = Self::new(case, defaults, ExchangeCounts::default());
        let plain = Case { options: BTreeMap::new(), ..case.clone() };
        let usual = Self::new(&plain, defaults, ExchangeCounts::default());
        let is_longer = |key: &str| {
            given.seconds(key) > usual.seconds(key)
                || (key.ends_with("_timeout") && given.seconds(key) <= 0.0)
        };
        (given.lifted && !usual.lifted) || DEFAULTS.iter().any(|(key, _)| is_longer(key))
    }

    /// Returns whether an option is one of the contract's timing options.
    pub(crate) fn is_timing_option(name: &str) -> bool {
        DEFAULTS.iter().any(|(key, _)| *key == name)
    }

    /// Returns the value of a timing option, in seconds.
    pub(crate) fn seconds(&self, key: &str) -> f64 {
        self.values.get(key).copied().unwrap_or_default()
    }

    /// Returns the time that the options allow for one run of `action`, or `None` if they disable the limit
    /// (`disable_timeout`, `PCMK_service`, or a timeout of 0).
    ///
    /// The contract has no formula. This one grants each timeout in full wherever the contract lets it be
    /// spent:
    /// - An *exchange* is one login with its request. It may take `login_timeout + shell_timeout`, or
    ///   `power_timeout` if that is longer and agents use it as the limit of their tool. An agent's own
    ///   timeout, such as `apitimeout`, counts if it is longer still. The protocol says how many exchanges a query, a command or a list needs. Each plug of a call is queried and
    ///   switched separately.
    /// - Off and on consist of a query, the command, `power_wait`, and polling for `power_timeout`. The last
    ///   poll may begin at the deadline, and take a whole exchange and a `stonith_status_sleep`.
    /// - On is attempted `1 + retry_on` times. Reboot is off and then on.
    pub fn allowed_time(&self, action: Action) -> Option<Duration> {
        let limits = ["login_timeout", "shell_timeout", "power_timeout"];
        if self.lifted || limits.iter().any(|key| self.seconds(key) <= 0.0) {
            return None;
        }
        let power_timeout = self.seconds("power_timeout");
        let login_and_shell = self.seconds("login_timeout") + self.seconds("shell_timeout");
        let one_exchange =
            if self.by_power_timeout { login_and_shell.max(power_timeout) } else { login_and_shell };
        let one_exchange = one_exchange.max(self.own_timeout);
        let query = self.ask * one_exchange;
        let switching =
            query + self.seconds("power_wait") + power_timeout + self.seconds("stonith_status_sleep") + query;
        let attempts = 1.0 + self.seconds("retry_on");
        let seconds = match action {
            Action::Metadata | Action::Manpage | Action::ValidateAll => 0.0,
            Action::Status | Action::Call => query,
            Action::Monitor | Action::List | Action::ListStatus => query.max(self.list * one_exchange),
            Action::Off | Action::Disable => self.seconds("delay") + query + switching,
            Action::On | Action::Enable => query + attempts * switching,
            Action::Reboot => self.seconds("delay") + query + switching + attempts * switching,
            Action::Diag => query + attempts * (query + self.seconds("power_wait")),
        };
        Some(Duration::from_secs_f64(seconds * TOLERANCE_FACTOR) + STARTUP_TIME)
    }

    /// Returns the time after which the agent is killed. It is longer than the allowed time, so that a late
    /// end can be observed.
    ///
    /// If the timeouts are disabled, a fixed time applies, which is extended for a long list.
    pub fn kill_time(&self, action: Action) -> Duration {
        const WITHOUT_TIMEOUTS: Duration = Duration::from_secs(180);
        const SECONDS_PER_LIST_EXCHANGE: f64 = 2.0;
        let is_list = matches!(action, Action::Monitor | Action::List | Action::ListStatus);
        let without_timeouts = if is_list {
            WITHOUT_TIMEOUTS.max(Duration::from_secs_f64(SECONDS_PER_LIST_EXCHANGE * self.list))
        } else {
            WITHOUT_TIMEOUTS
        };
        self.allowed_time(action).map_or(without_timeouts, |allowed| allowed * 2 + STARTUP_TIME)
    }
}

fn is_own_timeout(option: &str) -> bool {
    option.ends_with("timeout") && option != "disable_timeout" && !TimeLimits::is_timing_option(option)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencelab_devices::Power;

    fn case(options: &[(&str, &str)]) -> Case {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        case.options = options.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        case
    }

    #[test]
    fn any_number_gives_a_time_at_which_the_agent_is_killed() {
        for value in ["-1000", "inf", "-inf", "NaN", "1e300"] {
            let one_by_one = DEFAULTS.map(|(key, _)| vec![(key, value)]);
            for options in one_by_one.into_iter().chain([DEFAULTS.map(|(key, _)| (key, value)).to_vec()]) {
                let timing = TimeLimits::new(&case(&options), &BTreeMap::new(), ExchangeCounts::default());
                assert!(timing.kill_time(Action::Reboot) > STARTUP_TIME, "{options:?}");
            }
        }
    }

    #[test]
    fn the_contracts_defaults() {
        let timing = TimeLimits::new(&case(&[]), &BTreeMap::new(), ExchangeCounts::default());
        // status: one exchange of 20 s.
        assert_eq!(timing.allowed_time(Action::Status), Some(Duration::from_secs(22) + STARTUP_TIME));
        // off: 20 + (20 + 0 + 20 + 1 + 20) s and a tenth.
        assert_eq!(
            timing.allowed_time(Action::Off),
            Some(Duration::from_secs_f64(81.0 * 1.1) + STARTUP_TIME)
        );
    }

    #[test]
    fn the_case_wins_over_the_metadata() {
        let metadata = BTreeMap::from([("power_timeout".to_owned(), "40".to_owned())]);
        let slow =
            TimeLimits::new(&case(&[]), &metadata, ExchangeCounts::default()).allowed_time(Action::Status);
        let quick = TimeLimits::new(
            &case(&[("power_timeout", "2"), ("login_timeout", "1"), ("shell_timeout", "1")]),
            &metadata,
            ExchangeCounts::default(),
        );
        assert_eq!(slow, Some(Duration::from_secs(44) + STARTUP_TIME));
        assert_eq!(quick.allowed_time(Action::Status), Some(Duration::from_secs_f64(2.2) + STARTUP_TIME));
    }

    #[test]
    fn an_exchange_may_take_as_long_as_the_agents_own_timeout() {
        let metadata = BTreeMap::from([("apitimeout".to_owned(), "60".to_owned())]);
        let allowed = |options| {
            TimeLimits::new(&case(options), &metadata, ExchangeCounts::default()).allowed_time(Action::Status)
        };

        assert_eq!(allowed(&[]), Some(Duration::from_secs(66) + STARTUP_TIME));
        assert_eq!(allowed(&[("apitimeout", "5")]), Some(Duration::from_secs(22) + STARTUP_TIME));
    }

    #[test]
    fn each_exchange_of_each_plug_counts() {
        let mut two = case(&[]);
        two.also = vec!["2".to_owned()];
        let timing = TimeLimits::new(
            &two,
            &BTreeMap::new(),
            ExchangeCounts { ask: 3, list: 10, by_power_timeout: true },
        );
        // status: three exchanges of 20 s for each of two plugs.
        assert_eq!(timing.allowed_time(Action::Status), Some(Duration::from_secs(132) + STARTUP_TIME));
        assert_eq!(timing.allowed_time(Action::List), Some(Duration::from_secs(220) + STARTUP_TIME));
    }

    #[test]
    fn no_limit_is_no_promise() {
        assert_eq!(
            TimeLimits::new(&case(&[("power_timeout", "0")]), &BTreeMap::new(), ExchangeCounts::default())
                .allowed_time(Action::Off),
            None
        );
        assert_eq!(
            TimeLimits::new(&case(&[("disable_timeout", "1")]), &BTreeMap::new(), ExchangeCounts::default())
                .allowed_time(Action::Off),
            None
        );
        let mut service = case(&[]);
        service.as_service = true;
        assert_eq!(
            TimeLimits::new(&service, &BTreeMap::new(), ExchangeCounts::default()).allowed_time(Action::Off),
            None
        );
        service.options.insert("disable_timeout".to_owned(), "0".to_owned());
        assert!(
            TimeLimits::new(&service, &BTreeMap::new(), ExchangeCounts::default())
                .allowed_time(Action::Off)
                .is_some(),
            "an explicit 0 wins over the service"
        );
    }
}
