//! What the input says about sbd: its settings, the headers of its disks, and the nodes that a watchdog fences.

use std::collections::BTreeMap;

use fencelab_base::timeout::parse_seconds;
use fencelab_fenced::cib::{FenceResource, FencingCib, WatchdogTimeout};

/// The id under which Pacemaker knows the watchdog, with or without a resource.
pub(crate) const WATCHDOG_ID: &str = "watchdog";
pub(crate) const WATCHDOG_AGENT: &str = "fence_watchdog";
/// The defaults of sbd, in seconds.
pub(crate) const DEFAULT_WATCHDOG: u32 = 5;
pub(crate) const DEFAULT_MSGWAIT: u32 = 10;
/// The flags of sbd that have a value.
const FLAGS_WITH_VALUE: &str = "Cwdnp12345tIFSsr";

/// An agent that writes a message to the disks of sbd.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum SbdAgent {
    /// `fence_sbd`.
    Agent,
    /// `external/sbd`.
    Plugin,
}

impl SbdAgent {
    pub(crate) fn of(resource: &FenceResource) -> Option<Self> {
        match resource.agent.as_deref()? {
            "fence_sbd" => Some(Self::Agent),
            "external/sbd" => Some(Self::Plugin),
            _ => None,
        }
    }

    /// Returns the option that lists the disks, and its separator.
    pub(crate) fn disk_option(self) -> (&'static str, &'static str) {
        match self {
            Self::Agent => ("devices", ","),
            Self::Plugin => ("sbd_device", ";"),
        }
    }
}

/// The timeouts in the header of one disk, in seconds.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct DiskHeader {
    pub(crate) watchdog: Option<u32>,
    pub(crate) msgwait: Option<u32>,
}

/// The settings of sbd and the headers of its disks. A method returns `None` for what the input does not show.
pub(crate) struct SbdSetup {
    pub(crate) variables: BTreeMap<String, String>,
    /// The flags in `SBD_OPTS`, with their values. They override the variables.
    pub(crate) flags: Vec<(char, String)>,
    pub(crate) headers: Vec<DiskHeader>,
    /// The longest time between two reads of a disk, in seconds.
    pub(crate) loop_seconds: Option<u32>,
}

impl SbdSetup {
    pub(crate) fn new(variables: Option<BTreeMap<String, String>>, dump: Option<&str>) -> Self {
        let variables = variables.unwrap_or_default();
        let flags = read_flags(variables.get("SBD_OPTS").map_or("", String::as_str));
        let dump = dump.unwrap_or_default();
        let timeouts = dump.lines().filter_map(|line| line.split_once(':'));
        let loops = timeouts.filter(|(label, _)| label.trim() == "Timeout (loop)");
        let loop_seconds = loops.filter_map(|(_, value)| parse_seconds(value)).max();
        Self { variables, flags, headers: read_headers(dump), loop_seconds }
    }

    pub(crate) fn has_settings(&self) -> bool {
        !self.variables.is_empty()
    }

    /// Returns whether the settings are a whole file, and not some of its lines. Only then is a missing variable unset.
    pub(crate) fn is_whole(&self) -> bool {
        ["SBD_PACEMAKER", "SBD_WATCHDOG_DEV"].iter().all(|name| self.variables.contains_key(*name))
    }

    /// Returns a variable, unless it is empty.
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    fn flag_values(&self, flag: char) -> impl Iterator<Item = &str> {
        self.flags.iter().filter(move |(name, _)| *name == flag).map(|(_, value)| value.as_str())
    }

    /// Returns a feature that is on by default. Its flag switches it on, and a second one off again.
    fn is_on(&self, flag: char, variable: &str) -> bool {
        match self.flag_values(flag).count() {
            0 => self.variable(variable).is_none_or(fencelab_cib::is_true),
            count => count % 2 == 1,
        }
    }

    /// Returns whether sbd watches Pacemaker and the quorum.
    pub(crate) fn watches_pacemaker(&self) -> bool {
        self.is_on('P', "SBD_PACEMAKER")
    }

    pub(crate) fn has_watchdog(&self) -> bool {
        let device = self.flag_values('w').last().or(self.variable("SBD_WATCHDOG_DEV"));
        device != Some("/dev/null") && self.is_on('W', "SBD_WATCHDOG")
    }

    /// Returns whether `-Z` makes sbd only log a reset, or leave it to the watchdog. A single one makes it crash the node instead.
    pub(crate) fn only_pretends(&self) -> bool {
        self.flag_values('Z').count() > 1
    }

    /// Returns the disks that the daemon reads.
    pub(crate) fn disks(&self) -> Option<Vec<&str>> {
        let given: Vec<_> = self.flag_values('d').collect();
        let listed = self.variables.get("SBD_DEVICE").map(|list| split_disks(list, ";"));
        if given.is_empty() { listed.or(self.is_whole().then(Vec::new)) } else { Some(given) }
    }

    /// Returns `SBD_WATCHDOG_TIMEOUT`, which Pacemaker reads too.
    pub(crate) fn timeout_variable(&self) -> Option<u32> {
        self.variable("SBD_WATCHDOG_TIMEOUT").and_then(parse_seconds)
    }

    /// Returns the seconds after which the watchdog resets a node. The header of a disk overrides the settings.
    pub(crate) fn reset_seconds(&self) -> Option<u32> {
        if !self.headers.is_empty() || self.disks().is_some_and(|disks| !disks.is_empty()) {
            return self.headers.iter().filter_map(|header| header.watchdog).max();
        }
        match self.flag_values('1').last().or(self.variable("SBD_WATCHDOG_TIMEOUT")) {
            Some(text) => parse_seconds(text),
            None => self.is_whole().then_some(DEFAULT_WATCHDOG),
        }
    }

    /// Returns the seconds for which `sbd message` waits after it has written.
    pub(crate) fn msgwait(&self) -> Option<u32> {
        self.headers.iter().filter_map(|header| header.msgwait).max()
    }

    /// Returns the seconds after which the cluster takes a lost node for reset, if it does. sbd's default is
    /// assumed for a variable that is not known.
    pub(crate) fn watchdog_wait(&self, cib: &FencingCib) -> Option<u32> {
        match cib.options.watchdog_timeout().ok()? {
            WatchdogTimeout::Off => None,
            WatchdogTimeout::Seconds(seconds) => Some(seconds),
            WatchdogTimeout::Automatic => {
                let assumed = (!self.is_whole()).then_some(DEFAULT_WATCHDOG);
                self.timeout_variable().or(assumed).filter(|seconds| *seconds > 0).map(|seconds| 2 * seconds)
            }
        }
    }
}

pub(crate) fn split_disks<'a>(list: &'a str, separator: &str) -> Vec<&'a str> {
    list.split(separator).map(str::trim).filter(|disk| !disk.is_empty()).collect()
}

/// Returns whether the resource for the watchdog has a host list without this node.
pub(crate) fn is_left_out(cib: &FencingCib, node: &str) -> bool {
    let is_watchdog = |resource: &&FenceResource| {
        resource.id == WATCHDOG_ID && resource.agent.as_deref() == Some(WATCHDOG_AGENT)
    };
    let list = cib
        .devices
        .iter()
        .find(is_watchdog)
        .and_then(|resource| resource.options.get("pcmk_host_list").ok()?);
    let names = list.unwrap_or_default().split([' ', '\t', ',', ';']).filter(|name| !name.is_empty());
    let names: Vec<_> = names.collect();
    !names.is_empty() && !names.iter().any(|name| name.eq_ignore_ascii_case(node))
}

/// Reads short flags as getopt does.
fn read_flags(text: &str) -> Vec<(char, String)> {
    let mut flags = Vec::new();
    let mut words = text.split_whitespace();
    while let Some(word) = words.next() {
        let mut letters = word.strip_prefix('-').unwrap_or_default().chars();
        while let Some(flag) = letters.next() {
            if FLAGS_WITH_VALUE.contains(flag) {
                // The value is the rest of the word, or else the next word.
                let value = match letters.as_str() {
                    "" => words.next().unwrap_or_default(),
                    rest => rest,
                };
                flags.push((flag, value.to_owned()));
                break;
            }
            flags.push((flag, String::new()));
        }
    }
    flags
}

/// Reads the output of `sbd dump`. People often paste only its timeouts, so a repeated one begins the next disk.
fn read_headers(dump: &str) -> Vec<DiskHeader> {
    let mut headers = Vec::new();
    let mut header = DiskHeader::default();
    for (label, value) in dump.lines().filter_map(|line| line.split_once(':')) {
        let Some(seconds) = parse_seconds(value) else { continue };
        let is_watchdog = label.trim() == "Timeout (watchdog)";
        if !is_watchdog && label.trim() != "Timeout (msgwait)" {
            continue;
        }
        if header.msgwait.is_some() || is_watchdog && header.watchdog.is_some() {
            headers.push(std::mem::take(&mut header));
        }
        if is_watchdog {
            header.watchdog = Some(seconds);
        } else {
            header.msgwait = Some(seconds);
        }
    }
    if header != DiskHeader::default() {
        headers.push(header);
    }
    headers
}
