//! The timeouts and pauses of a run, from its options.
//!
//! The login, shell and power timeouts are *lifted* if `disable_timeout` is true, which is the default under
//! Pacemaker's fencer. The caller then limits the run as a whole, and single steps keep generous limits.

use std::{collections::BTreeMap, time::Duration};

use crate::options::OptionValues;

/// The limit of a login or a command whose timeout is lifted. The caller then limits the run, but an
/// unanswered request must not keep the agent from trying again.
pub(crate) const LIFTED: Duration = Duration::from_secs(20);

/// The timeouts and pauses of a run. `None` means no limit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RunTimeouts {
    pub(crate) delay: Duration,
    login: Option<Duration>,
    shell: Option<Duration>,
    pub(crate) power: Option<Duration>,
    /// The value of `power_timeout` even if it is lifted, for steps that must end so that an earlier success
    /// is reported. 0 means the usual 20 s.
    pub(crate) power_given: Duration,
    /// The time within which a device must first respond if timeouts are lifted. Every later level of a
    /// fencing topology waits for this.
    pub(crate) first_response: Option<Duration>,
    pub(crate) power_wait: Duration,
    pub(crate) status_sleep: Duration,
    pub(crate) retry_on: u32,
}

impl RunTimeouts {
    /// Reads the times from the options. Pacemaker's fencer has its own limit, so the timeouts are lifted
    /// under it, unless `disable_timeout` says otherwise.
    pub(crate) fn new(values: &OptionValues, env: &BTreeMap<String, String>) -> Self {
        let under_fencer = env.get("PCMK_service").is_some_and(|service| service == "pacemaker-fenced");
        let lifted = values
            .text("disable_timeout")
            .map_or(under_fencer, |text| crate::options::boolean(text) == Some(true));
        let seconds = |name| Duration::from_secs(u64::from(values.number(name)));
        let [login, shell] = ["login_timeout", "shell_timeout"].map(seconds);
        let limit = |name| if lifted || seconds(name).is_zero() { None } else { Some(seconds(name)) };
        let power = seconds("power_timeout");
        Self {
            delay: seconds("delay"),
            login: limit("login_timeout"),
            shell: limit("shell_timeout"),
            power: limit("power_timeout"),
            power_given: if power.is_zero() { LIFTED } else { power },
            first_response: (lifted && !login.is_zero() && !shell.is_zero()).then_some(login + shell),
            power_wait: seconds("power_wait"),
            status_sleep: seconds("stonith_status_sleep"),
            retry_on: values.number("retry_on"),
        }
    }

    /// Returns the time limit of a login.
    pub(crate) fn login(&self) -> Duration {
        self.login.unwrap_or(LIFTED)
    }

    /// Returns the time limit of a request to a device without a login. It is the sum of both timeouts, as in
    /// agents that call net-snmp's programs.
    pub(crate) fn exchange(&self) -> Duration {
        match (self.login, self.shell) {
            (Some(login), Some(shell)) => login.saturating_add(shell),
            _ => LIFTED,
        }
    }

    /// Returns the time limit of a query that takes several requests, or `None` if the caller limits the run.
    pub(crate) fn query(&self) -> Option<Duration> {
        const EXCHANGES: u32 = 4;
        Some(self.login?.saturating_add(self.shell?).saturating_mul(EXCHANGES))
    }

    /// Returns the time limit of an order to a console, which may prompt again only after the power has
    /// changed.
    pub(crate) fn order(&self) -> Duration {
        self.shell().max(self.power.unwrap_or(self.power_given))
    }

    /// Returns the time limit of a command.
    pub(crate) fn shell(&self) -> Duration {
        self.shell.unwrap_or(LIFTED)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::find_agent;

    fn timing(stdin: &str, service: Option<&str>) -> RunTimeouts {
        let agent = find_agent("fence_ipmilan").unwrap();
        let (mut values, _) = crate::options::parse_stdin(&agent.options, stdin).unwrap();
        values.fill_defaults(&agent.options);
        let env = service.map(|service| ("PCMK_service".to_owned(), service.to_owned()));
        RunTimeouts::new(&values, &env.into_iter().collect())
    }

    fn power(stdin: &str, service: Option<&str>) -> Option<u64> {
        timing(stdin, service).power.map(|limit| limit.as_secs())
    }

    #[test]
    fn when_the_timeouts_are_lifted() {
        assert_eq!(power("", None), Some(20));
        assert_eq!(power("power_timeout=7", None), Some(7));
        assert_eq!(power("power_timeout=0", None), None);
        assert_eq!(power("disable_timeout=true", None), None);
        assert_eq!(power("", Some("pacemaker-fenced")), None);
        assert_eq!(power("", Some("other")), Some(20));
        assert_eq!(power("disable_timeout=false", Some("pacemaker-fenced")), Some(20));
    }

    #[test]
    fn an_exchange_is_bounded_all_the_same() {
        let lifted = timing("disable_timeout=1", None);
        assert_eq!((lifted.login(), lifted.shell()), (LIFTED, LIFTED));
        let usual = timing("", None);
        assert_eq!((usual.login().as_secs(), usual.shell().as_secs()), (5, 3));
    }
}
