//! Runs the agent of one device. All calls of a probe go through here, so its rules for safety are in one place.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_fenced::FenceAction;
use fencelab_fenced::device::AgentCapabilities;

use super::endpoint::usual_spelling;
use super::experiments::OptionChange;
use super::{AgentAnswer, AgentRequest, ProbeHost, ProbeTarget};
use crate::log;
use crate::rules::RuleContext;

/// The number of logins that may be refused for one account. Many devices lock it at the third.
const REFUSALS_MAX: usize = 2;
/// The time limit of one call if the device has none, and the longest one.
const CALL_SECONDS: std::ops::RangeInclusive<u32> = 60..=120;
/// The names under which some agent takes its action.
const ACTION_OPTIONS: [&str; 3] = ["action", "option", "operation"];
/// The options with which an agent writes its dialogue to a file, or keeps its errors from us.
const LOG_OPTIONS: [&str; 3] = ["debug", "debug_file", "quiet"];
/// The value of an option that `cibsecret` has stored.
const STORED: &str = "lrm://";

/// The only actions that a probe can ask for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum ReadAction {
    Status,
    List,
    Monitor,
}

impl ReadAction {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::List => "list",
            Self::Monitor => "monitor",
        }
    }
}

/// How a call differs from that of Pacemaker.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CallVariation {
    pub(super) is_verbose: bool,
    pub(super) change: Option<OptionChange>,
}

/// An account by its host and its user. One of a directory has no host, because all devices share it.
type Account = (String, String);

/// The failed calls that may have been refused logins, and the logins that have worked.
#[derive(Default)]
pub(super) struct LoginBudget {
    refusals: BTreeMap<Account, usize>,
    /// Each account with the secrets that it has accepted.
    accepted: Vec<(Account, Vec<String>)>,
}

/// The calls to one device.
pub(super) struct DeviceSession<'a> {
    context: &'a RuleContext<'a>,
    pub(super) host: &'a dyn ProbeHost,
    budget: &'a mut LoginBudget,
    /// The accounts that the calls since the last refund were charged to.
    charges: Vec<Account>,
    stored_secrets: Vec<String>,
}

impl<'a> DeviceSession<'a> {
    pub(super) fn new(
        context: &'a RuleContext<'a>,
        host: &'a dyn ProbeHost,
        budget: &'a mut LoginBudget,
    ) -> Self {
        Self { context, host, budget, charges: Vec::new(), stored_secrets: Vec::new() }
    }

    /// Runs the agent, or returns why it may not be run.
    pub(super) fn call(
        &mut self,
        target: &ProbeTarget<'_>,
        action: ReadAction,
        variation: CallVariation,
    ) -> Result<AgentAnswer, String> {
        let candidate = target.candidate;
        let options = self.options(target, action, variation)?;
        let login = login_of(target, &options);
        let is_proven = self.budget.accepted.contains(&login);
        if !is_proven && self.budget.refusals.get(&login.0).is_some_and(|count| *count >= REFUSALS_MAX) {
            return Err(format!(
                "its account may have refused {REFUSALS_MAX} logins, and could be locked by another"
            ));
        }

        // Agents take the last line for an option, so nothing can override the action.
        let lines = options.iter().map(|(name, value)| format!("{name}={value}\n"));
        let seconds = candidate.device.timeout(FenceAction::Status).unwrap_or(*CALL_SECONDS.start());
        let answer = self.host.run_agent(&AgentRequest {
            device: candidate.id().to_owned(),
            agent: candidate.device.agent.clone(),
            input: String::from_iter(lines) + &format!("action={}\n", action.name()),
            limit: Duration::from_secs(seconds.min(*CALL_SECONDS.end()).into()),
            is_verbose: variation.is_verbose,
        })?;

        // Some monitors do not log in, and some agents say "off" after any error.
        if answer.code == Some(0) && action != ReadAction::Monitor {
            self.refund();
            self.budget.accepted.push(login);
        } else if answer.code != Some(0) && !is_proven {
            *self.budget.refusals.entry(login.0.clone()).or_default() += 1;
            self.charges.push(login.0);
        }
        Ok(answer)
    }

    /// Takes back the last failures, which are now known not to have been refused logins.
    pub(super) fn refund(&mut self) {
        for account in self.charges.drain(..) {
            self.budget.refusals.entry(account).and_modify(|count| *count -= 1);
        }
    }

    /// Makes the last failures final.
    pub(super) fn keep_charges(&mut self) {
        self.charges.clear();
    }

    /// Returns the options that Pacemaker passes, without the action.
    fn options(
        &mut self,
        target: &ProbeTarget<'_>,
        action: ReadAction,
        variation: CallVariation,
    ) -> Result<BTreeMap<String, String>, String> {
        let candidate = target.candidate;
        let device = candidate.device;
        let capabilities = AgentCapabilities::parse(self.context.setup.metadata_text(&device.agent));
        let mut options = device.parameters.clone();
        if action == ReadAction::Status {
            let node = target.nodes[0];
            options.entry("nodename".to_owned()).or_insert_with(|| node.to_owned());
            options.extend(
                device
                    .plug_parameter(capabilities.as_ref())
                    .map(|name| (name.to_owned(), device.plug(node).to_owned())),
            );
        }

        if variation.is_verbose {
            options.retain(|name, _| !LOG_OPTIONS.contains(&usual_spelling(name).as_str()));
            let levels = [("verbose", "1"), ("verbose_level", "2")]
                .into_iter()
                .filter(|(name, _)| candidate.options.takes(name));
            options.extend(levels.map(|(name, value)| (name.to_owned(), value.to_owned())));
        }
        if let Some((name, value)) = variation.change {
            options = with_change(&options, (name, value));
        }
        options.retain(|name, _| !ACTION_OPTIONS.contains(&usual_spelling(name).as_str()));

        for (name, value) in &mut options {
            if value.eq_ignore_ascii_case(STORED) {
                let missing = || format!("its {name} is stored by cibsecret, and cannot be read here");
                *value = self.host.stored_secret(candidate.id(), name).ok_or_else(missing)?;
                self.stored_secrets.push(value.clone());
            }
            let is_name = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-".contains(letter));
            if !is_name || value.contains(|letter: char| letter.is_control() && letter != '\t') {
                return Err("one of its options is more than one line, and could hide an action".to_owned());
            }
        }
        Ok(options)
    }

    /// Returns a line of an agent as a report may quote it.
    pub(super) fn quote(&self, line: &str) -> String {
        let secret_starts = self.stored_secrets.iter().filter_map(|secret| line.find(secret.as_str()));
        let end = secret_starts.min().unwrap_or(line.len());
        log::quote_agent(&line[..end], self.context.root)
    }
}

pub(super) fn with_change(
    options: &BTreeMap<String, String>,
    (name, value): OptionChange,
) -> BTreeMap<String, String> {
    let mut options = options.clone();
    options.remove(name);
    if !value.is_empty() {
        options.insert(name.to_owned(), value.to_owned());
    }
    options
}

/// Returns the account of a call, and the secrets that it logs in with.
fn login_of(target: &ProbeTarget<'_>, options: &BTreeMap<String, String>) -> (Account, Vec<String>) {
    let user = target.candidate.options.explicit("username").unwrap_or_default();
    let place = target.candidate.address.unwrap_or(&target.candidate.device.agent);
    let host = if user.contains(['@', '\\']) { "" } else { place };

    let is_login =
        |name: &str| fencelab_cib::is_secret(name) || name.ends_with("_script") || name.ends_with("_file");
    let secrets = options.iter().filter(|(name, _)| is_login(name) && !LOG_OPTIONS.contains(&name.as_str()));
    let secrets = secrets.map(|(_, value)| value.clone()).chain([place.to_owned()]);
    ((host.to_lowercase(), user.to_lowercase()), secrets.collect())
}
