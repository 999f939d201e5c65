//! The cases that try the meaning of each option of an agent. docs/reference/options.md lists them.

use std::time::Duration;

use fencelab_devices::fault::Fault;
use fencelab_devices::{DeviceSpec, Power};

use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case, DEBUG_FILE};
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::flag::{self, SET_WORDS, UNSET_WORDS};
use crate::model::metadata::{AgentMetadata, AgentParameter};
use crate::model::property::Property;
use crate::model::protocol::standard_options::{self, OptionRole};
use crate::model::protocol::{self, AgentOptions};
use crate::model::slowness::{self, TIMEOUT_MARGIN};
use crate::search::space::SearchSpace;

use Action::{Disable, Enable, List, ListStatus, Monitor, Off, On, Reboot, Status};

/// Every action that uses the device, the cheapest first.
const ANY: &[Action] = &[Status, Monitor, ListStatus, List, Off, Reboot, On, Disable, Enable];
/// The actions that name plugs.
const OF_PLUGS: &[Action] = &[Status, Off, Reboot, On, Disable, Enable];
/// The actions that send an order.
const SWITCHING: &[Action] = &[Off, Reboot, On, Disable, Enable];

/// The draft of a case.
struct CaseDraft {
    kind: &'static str,
    /// The actions that can try it. The first one that the plan wants is taken.
    actions: &'static [Action],
    /// Each option with its new value, or with `None` to leave it out.
    options: Vec<(String, Option<String>)>,
    changes: Vec<CaseChange>,
}

impl CaseDraft {
    fn new(kind: &'static str, actions: &'static [Action]) -> Self {
        CaseDraft { kind, actions, options: Vec::new(), changes: Vec::new() }
    }

    fn set(mut self, name: &str, value: impl ToString) -> Self {
        self.options.push((name.to_owned(), Some(value.to_string())));
        self
    }

    fn set_all<'a>(self, options: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        options.into_iter().fold(self, |draft, (name, value)| draft.set(name, value))
    }

    fn with(mut self, change: CaseChange) -> Self {
        self.changes.push(change);
        self
    }

    fn with_fault(self, expression: &str) -> Self {
        let faults = Fault::parse_all(expression);
        debug_assert!(faults.is_ok(), "{expression}");
        self.with(CaseChange::Faults(faults.unwrap_or_default()))
    }
}

/// A case in which the first answers come late, and a timeout is long enough for them.
struct SlowAnswers {
    kind: &'static str,
    /// The timeout that is tried.
    option: &'static str,
    /// The kind of request whose answers are late, as a fault expression names it.
    scope: &'static str,
    late_secs: u64,
    /// The number of late answers.
    count: u64,
}

/// A list of the cases of one agent on one device, while it is built.
struct OptionCases<'a> {
    space: &'a SearchSpace,
    spec: &'a DeviceSpec,
    metadata: &'a AgentMetadata,
    base: Case,
    /// The options that the user gave. No case changes them.
    given: AgentOptions,
    cases: Vec<DirectedCase>,
}

/// Lists the cases for the options of an agent, the most revealing first.
pub(super) fn list(space: &SearchSpace, spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let base = space.base_case();
    let given = space.replay_options(&base);
    let mut list = OptionCases { space, spec, metadata: &subject.metadata, base, given, cases: Vec::new() };
    list.add_missing_plugs();
    list.add_delays();
    list.add_carriers();
    list.add_separators();
    list.add_equal_calls();
    list.add_flags();
    list.add_power_timeouts();
    list.add_answer_timeouts();
    list.add_waits_and_retries();
    list.add_choices();
    list.cases
}

impl<'a> OptionCases<'a> {
    fn has(&self, name: &str) -> bool {
        self.metadata.parameters.contains_key(name)
    }

    /// Returns the options with a role, under their newest names, unless the user gave them.
    fn with_role(&self, role: OptionRole) -> Vec<(&'a str, &'a AgentParameter)> {
        let all = self.metadata.parameters.iter().map(|(name, parameter)| (name.as_str(), parameter));
        all.filter(|(name, parameter)| {
            !parameter.deprecated
                && !self.given.contains_key(*name)
                && standard_options::role(name, parameter) == role
        })
        .collect()
    }

    /// Returns a start of the plan with this action. An order is sent only for a plug that has the other state, so that start is
    /// preferred, and with `needs_order` it is the only one.
    fn find_start(&self, action: Action, needs_order: bool) -> Option<(Action, Power)> {
        let preferred = (action, action.final_power().map_or(Power::On, Power::opposite));
        if self.space.starts.contains(&preferred) {
            Some(preferred)
        } else if needs_order {
            None
        } else {
            self.space.starts.iter().copied().find(|(other, _)| *other == action)
        }
    }

    /// Adds a case, if the agent has its options, the user has left them open, and the plan wants one of its actions.
    fn add(&mut self, draft: CaseDraft) {
        let is_open = |(name, value): &(String, Option<String>)| {
            !self.given.contains_key(name) && (value.is_none() || self.has(name))
        };
        let needs_order = draft.actions == SWITCHING;
        let Some(start) = draft.actions.iter().find_map(|action| self.find_start(*action, needs_order))
        else {
            return;
        };
        if !draft.options.iter().all(is_open) || (draft.options.is_empty() && draft.changes.is_empty()) {
            return;
        }
        let mut options = self.base.options.clone();
        for (name, value) in draft.options {
            match value {
                Some(value) => options.insert(name, value),
                None => options.remove(&name),
            };
        }
        let changes = [CaseChange::Options(options)].into_iter().chain(draft.changes).collect();
        self.cases.push(DirectedCase::new(draft.kind, Property::ObeysOptions, start, changes));
    }

    /// Returns the change that asks for other plugs, if the search may, and one of its choices fits.
    fn other_plugs(&self, fits: impl Fn(&[String]) -> bool) -> Option<CaseChange> {
        let mut changes = self.space.dimensions.iter().flatten();
        changes.find(|change| matches!(change, CaseChange::Asked(plugs) if fits(plugs))).cloned()
    }

    fn add_missing_plugs(&mut self) {
        const NAME: &str = "missing_as_off";
        let is_missing = |plug: &String| self.spec.plant.plugs.iter().all(|(name, _)| name != plug);
        let Some(missing) = self.other_plugs(|plugs| plugs.iter().all(is_missing)) else { return };
        let drafts = [
            ("missing-as-off-0", &[Off, Status, Reboot], "0"),
            ("missing-as-off-1", &[Status, Off, Reboot], "1"),
            ("missing-as-off-false", &[Status, Off, Reboot], "false"),
            ("missing-as-off-true", &[Off, Status, Reboot], "true"),
        ];
        for (kind, actions, word) in drafts {
            self.add(CaseDraft::new(kind, actions).set(NAME, word).with(missing.clone()));
        }
        for word in ["no", "yes", "off", "on"] {
            let draft = CaseDraft::new("missing-as-off-words", OF_PLUGS);
            self.add(draft.set(NAME, word).with(missing.clone()));
        }
        // The flag must not excuse a plug that is there.
        self.add(CaseDraft::new("missing-as-off-present", &[Off, Status, Reboot]).set(NAME, 1));
    }

    fn add_delays(&mut self) {
        // In real time, the start of a program must not pass for the delay.
        const DELAY_SECS: u64 = 5;
        self.add(CaseDraft::new("delay", &[Off, Reboot, Disable]).set("delay", DELAY_SECS));
        // An agent may log in by itself on one carrier, and leave the delay to its library on the other.
        for way in self.other_connections() {
            let mut draft = CaseDraft::new("delay-other-connection", &[Off, Reboot, Disable]);
            draft.options = way;
            self.add(draft.set("delay", DELAY_SECS));
        }
        if self.space.starts.iter().any(|(action, _)| *action == Off) {
            self.add(CaseDraft::new("delay", &[Reboot]).set("delay", DELAY_SECS));
        }
        let draft = CaseDraft::new("no-delay", &[Monitor, Status, ListStatus, List, On, Enable]);
        self.add(draft.set("delay", 8));
    }

    /// Returns the changes of options that lead to each other carrier of the device.
    fn other_connections(&self) -> Vec<Vec<(String, Option<String>)>> {
        let protocol = protocol::for_device(self.spec);
        let usual = protocol.options(self.metadata);
        let ways = protocol.ways(self.metadata).into_iter();
        let others = ways.filter(|way| protocol.face(self.spec, way) != protocol.face(self.spec, &usual));
        let change = |way: AgentOptions| {
            let left_out = usual.keys().map(|name| (name.clone(), None));
            left_out.chain(way.into_iter().map(|(name, value)| (name, Some(value)))).collect()
        };
        others.map(change).collect()
    }

    /// Adds the cases that switch `ssl_insecure` or `ssh` off. If the usual way is SSH, `ssh=0` needs another carrier of the device.
    fn add_carriers(&mut self) {
        if self.base.flag("ssl_insecure") {
            self.add(CaseDraft::new("ssl-insecure-0", ANY).set("ssl_insecure", 0));
            self.add(CaseDraft::new("ssl-insecure-0", ANY).set("ssl_insecure", "false"));
        }
        let sets_ssh = |way: &Vec<(String, Option<String>)>| {
            way.iter().any(|(name, value)| name == "ssh" && value.is_some())
        };
        let without_ssh = if self.base.flag("ssh") {
            self.other_connections().into_iter().find(|way| !sets_ssh(way))
        } else {
            Some(Vec::new())
        };
        if let Some(options) = without_ssh {
            self.add(CaseDraft { options, ..CaseDraft::new("ssh-0", ANY) }.set("ssh", 0));
        }
    }

    fn add_separators(&mut self) {
        let is_free =
            |separator: &&str| self.spec.plant.plugs.iter().all(|(plug, _)| !plug.contains(separator));
        let Some(separator) = ["+", "%"].into_iter().find(is_free) else { return };
        if let Some(several) = self.other_plugs(|plugs| plugs.len() > 1) {
            let draft = CaseDraft::new("plug-separator", OF_PLUGS);
            self.add(draft.set("plug_separator", separator).with(several));
        }
        if self.spec.plant.plugs.len() > 1 {
            self.add(CaseDraft::new("separator", &[ListStatus, List]).set("separator", separator));
        }
    }

    /// Adds the calls that say the same in other words.
    fn add_equal_calls(&mut self) {
        if self.metadata.parameters.keys().any(|name| self.metadata.old_name(name).is_some()) {
            self.add(CaseDraft::new("old-names", ANY).with(CaseChange::Detail(CallDetail::OldNames)));
        }
        if self.metadata.find_parameter(protocol::PASSWORD_SCRIPT).is_some() {
            let draft = CaseDraft::new("password-script", ANY);
            self.add(draft.with(CaseChange::Detail(CallDetail::PasswordScript)));
        }
        let generic = self.with_role(OptionRole::Generic);
        let defaults = generic.iter().filter(|(name, _)| !self.base.options.contains_key(*name));
        let defaults = defaults.filter_map(|(name, parameter)| Some((*name, parameter.default.as_deref()?)));
        let draft = CaseDraft::new("defaults", &[Off, Status, Reboot, On, Monitor, ListStatus, List]);
        self.add(draft.set_all(defaults.filter(|(_, default)| !default.is_empty())));
        let logging = [("verbose", "1"), ("verbose_level", "2"), ("quiet", "1"), ("debug_file", DEBUG_FILE)];
        let logging =
            logging.into_iter().filter(|(name, _)| self.has(name) && !self.given.contains_key(*name));
        // A list shares standard output with the log of some agents.
        self.add(CaseDraft::new("logging", &[Off, Status, Reboot, On, Monitor]).set_all(logging));
    }

    /// Adds one case for each word, with all flags at once. Shrinking finds the one that matters.
    fn add_flags(&mut self) {
        let roles = [OptionRole::Generic, OptionRole::Logging, OptionRole::Session, OptionRole::Directed];
        let mut flags: Vec<(&str, &AgentParameter)> =
            roles.into_iter().flat_map(|role| self.with_role(role)).collect();
        flags.retain(|(name, parameter)| standard_options::is_flag(name, parameter));
        let is_set = |name: &str| match self.base.options.get(name) {
            Some(value) => flag::is_set(value),
            None if name == "disable_timeout" => self.base.as_service,
            None => standard_options::is_set_by_default(name, self.metadata),
        };
        let (set, mut unset): (Vec<&str>, Vec<&str>) =
            flags.iter().map(|(name, _)| *name).partition(|name| is_set(name));
        // These have cases of their own, and `ssl=0` contradicts `ssl_insecure=1`.
        unset.retain(|name| {
            !["ssh", "missing_as_off"].contains(name) && (*name != "ssl" || !self.base.flag("ssl_insecure"))
        });
        // Each word is a kind of its own, because an agent may know only some of them.
        for (at, (no, yes)) in UNSET_WORDS.into_iter().zip(SET_WORDS).enumerate() {
            self.add(CaseDraft::new(no, ANY).set_all(unset.iter().map(|name| (*name, no))));
            // The first word for a set flag is the usual one, and gets no case.
            if at > 0 {
                self.add(CaseDraft::new(yes, ANY).set_all(set.iter().map(|name| (*name, yes))));
            }
        }
        // The other kind of IPMI session, if the device has both.
        let variants = protocol::for_device(self.spec).variants(self.metadata);
        if variants.contains(&vec![("lanplus", Some("0".to_owned()))]) {
            for word in ["0", "false"] {
                self.add(CaseDraft::new("lanplus-0", ANY).set("lanplus", word));
            }
        }
    }

    /// Returns a `power_timeout` that is enough for a plug that is late by this number of seconds.
    fn enough_for(&self, late_secs: u64) -> u64 {
        (Duration::from_secs(late_secs + 1) + slowness::switching_time(self.spec) + TIMEOUT_MARGIN).as_secs()
    }

    fn add_power_timeouts(&mut self) {
        // Some agents also limit each run of their tool by this timeout, so it cannot be shorter.
        const SHORT_TIMEOUT_SECS: u64 = 2;
        if !protocol::for_device(self.spec).may_switch_late() {
            return;
        }
        let late_switch = |kind, seconds: u64| {
            CaseDraft::new(kind, SWITCHING).with_fault(&format!("done-late({seconds}s)"))
        };
        self.add(late_switch("short-power-timeout", 12).set("power_timeout", SHORT_TIMEOUT_SECS));
        // That is later than the usual default allows.
        let long_delay_secs = 30;
        self.add(
            late_switch("long-power-timeout", long_delay_secs)
                .set("power_timeout", self.enough_for(long_delay_secs) + 10),
        );
        if !self.has("disable_timeout") {
            return;
        }
        self.add(late_switch("no-power-timeout", 3).set("power_timeout", 0));
        let lifted = late_switch("timeouts-lifted", 5).set("disable_timeout", "true");
        self.add(lifted.set("power_timeout", SHORT_TIMEOUT_SECS));
        for word in ["0", "false"] {
            let kept = late_switch("timeouts-kept", 12).set("disable_timeout", word);
            self.add(
                kept.set("power_timeout", SHORT_TIMEOUT_SECS).with(CaseChange::Call(self.base.mode, true)),
            );
        }
    }

    /// Adds answers that are later than the usual default allows. Two answers to a status are late, because an agent may ask again.
    fn add_answer_timeouts(&mut self) {
        if !protocol::is_stream(self.spec) {
            return;
        }
        let slow_cases = [
            SlowAnswers {
                kind: "long-shell-timeout",
                option: "shell_timeout",
                scope: "status",
                late_secs: 4,
                count: 2,
            },
            SlowAnswers {
                kind: "long-login-timeout",
                option: "login_timeout",
                scope: "session",
                late_secs: 6,
                count: 1,
            },
        ];
        for SlowAnswers { kind, option, scope, late_secs, count } in slow_cases {
            let enough = self.enough_for(late_secs * count);
            let fault = format!("delay({late_secs}s)@from-device,{scope},first={count}");
            let mut draft = CaseDraft::new(kind, ANY).with_fault(&fault).set(option, enough);
            // The other timeouts that may cover the late answers are raised too. `power_timeout` matters only if the plan
            // wants nothing but actions that switch.
            let has_read_only_start = self.space.starts.iter().any(|(action, _)| !SWITCHING.contains(action));
            let mut others = vec!["shell_timeout", "timeout"];
            if !has_read_only_start {
                others.push("power_timeout");
            }
            for other in others.into_iter().filter(|other| self.has(other)) {
                draft = draft.set(other, enough);
            }
            self.add(draft);
        }
        if self.has("disable_timeout") {
            let draft = CaseDraft::new("no-shell-timeout", &[Status, Monitor, ListStatus, List]);
            self.add(draft.with_fault("delay(1s)@from-device,status,first=1").set("shell_timeout", 0));
        }
    }

    fn add_waits_and_retries(&mut self) {
        // An agent that ignores the option ends when the plug has switched, so the wait must be longer than that.
        let wait = slowness::switching_time(self.spec).as_secs() + 4;
        self.add(CaseDraft::new("power-wait", SWITCHING).set("power_wait", wait));
        if protocol::for_device(self.spec).may_switch_late() {
            self.add_polls_and_retries(wait);
        }
        // The faults of the complete set come with each method.
        self.add(CaseDraft::new("method", &[Reboot]).set("method", "onoff"));
    }

    /// Adds the cases in which the agent sees that a plug has not switched.
    fn add_polls_and_retries(&mut self, wait: u64) {
        let draft = CaseDraft::new("status-sleep", SWITCHING).with_fault("done-late(2s)");
        self.add(draft.set("stonith_status_sleep", wait + 2).set("power_timeout", self.enough_for(2 * wait)));
        for retries in [3, 0] {
            if self.space.starts.contains(&(On, Power::Off)) {
                let draft = CaseDraft::new("retry-on", &[On]).with_fault("not-done");
                self.add(draft.set("retry_on", retries).set("power_timeout", 2));
            }
        }
    }

    fn add_choices(&mut self) {
        for (name, parameter) in self.with_role(OptionRole::Generic) {
            let usual = self.base.options.get(name).or(parameter.default.as_ref()).cloned();
            for choice in parameter.choices.iter().filter(|choice| Some(*choice) != usual.as_ref()) {
                let draft = CaseDraft::new("choice", &[Off, Status, Reboot, On, Monitor, ListStatus]);
                self.add(draft.set(name, choice));
            }
        }
    }
}
