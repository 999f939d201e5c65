//! Reads the settings of sbd and the headers of its disks.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_base::encoding::has_invalid_byte;
use regex::regex;

// The timeouts that `sbd create` writes by default, in seconds.
const DEFAULT_WATCHDOG_TIMEOUT: &str = "5";
const DEFAULT_MSGWAIT: &str = "10";

/// What is known about sbd.
#[derive(Default)]
pub(super) struct SbdDraft {
    settings: BTreeMap<String, String>,
    /// The settings that were given with several values.
    conflicts: BTreeSet<String>,
    dump: String,
    /// Whether the slot of each node holds a fencing message.
    slots: BTreeMap<String, bool>,
    /// The headers that the commands in the input would write.
    created: BTreeMap<String, String>,
}

/// Returns whether a line sets a variable of sbd, or is of the output of `sbd dump` or `sbd list`.
pub(super) fn is_sbd_line(line: &str) -> bool {
    setting().is_match(line) || is_of_dump(line) || slot().is_match(line)
}

fn slot() -> &'static regex::Regex {
    regex!(r"^\d{1,3}\s+([\w.-]+)\s+(?:clear(?:\s+[\w.-]+)?|(reset|off|crashdump)(?:\s+[\w.-]+)?)$")
}

/// grep puts the name of the file or the number of the line before a setting.
fn setting() -> &'static regex::Regex {
    regex!(r"^(?<start>export\s|/\S+:|\d+:)?\s*(?<name>SBD_[A-Z_]+)\s*=(?<value>.*)")
}

/// Returns whether systemd, which reads the settings for sbd, does with a line what its writer expects.
///
/// systemd skips a line with `export`, and takes a comment after a value for a part of that value. A value that goes on
/// in the next line is not read here.
pub(super) fn is_unambiguous(line: &str) -> bool {
    let Some(found) = setting().captures(line.trim_start_matches([' ', '\t', '>'])) else { return true };
    !found[0].starts_with("export") && read_value(&found["value"]).1
}

/// Returns whether a line sets a variable to a value with an invalid byte.
pub(super) fn has_invalid_value(line: &str) -> bool {
    setting().captures(line).is_some_and(|found| has_invalid_byte(&unquoted(&found["value"])))
}

/// Returns the variables in a file of settings.
pub(super) fn read_variables(text: &str) -> BTreeMap<String, String> {
    let mut draft = SbdDraft::default();
    for line in text.lines() {
        draft.read_line(line.trim());
    }
    draft.settings
}

fn is_of_dump(line: &str) -> bool {
    regex!(
        r"^(?:==\s*(?:Dumping header|Header) on disk |(?:Header version|Number of slots|Sector size|Timeout \(\w+\))\s*: *[\d.]+$|UUID {2,}: )"
    )
    .is_match(line)
}

impl SbdDraft {
    pub(super) fn is_empty(&self) -> bool {
        self.settings.is_empty() && self.dump.is_empty() && self.created.is_empty() && self.slots.is_empty()
    }

    /// Reads a line without its indentation, and returns whether it is about sbd.
    pub(super) fn read_line(&mut self, line: &str) -> bool {
        if let Some(found) = setting().captures(line) {
            if !found.name("start").is_some_and(|start| start.as_str().starts_with("export")) {
                self.set(&found["name"], &unquoted(&found["value"]));
            }
        } else if let Some(found) = slot().captures(line) {
            // Each disk has a slot for the node, and one message is enough.
            *self.slots.entry(found[1].to_owned()).or_default() |= found.get(2).is_some();
        } else if is_of_dump(line) {
            self.dump.extend([line, "\n"]);
        } else {
            return false;
        }
        true
    }

    pub(super) fn clear_slot(&mut self, node: &str) {
        self.slots.remove(node);
    }

    /// Returns the nodes with a fencing message, unless the settings show that sbd starts in spite of it.
    pub(super) fn uncleared_slots(&self) -> BTreeSet<String> {
        let starts_always = self.settings.get("SBD_STARTMODE").is_some_and(|mode| mode == "always");
        let blocked = self.slots.iter().filter(|(_, has_message)| **has_message && !starts_always);
        blocked.map(|(node, _)| node.clone()).collect()
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str)
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        if self.settings.insert(name.to_owned(), value.to_owned()).is_some_and(|old| old != value) {
            self.conflicts.insert(name.to_owned());
        }
    }

    pub(super) fn clear(&mut self) {
        *self = Self { created: std::mem::take(&mut self.created), ..Self::default() };
    }

    pub(super) fn disks(&self) -> Vec<String> {
        let disks = self.settings.get("SBD_DEVICE").into_iter().flat_map(|disks| disks.split(';'));
        disks.map(str::trim).filter(|disk| disk.starts_with('/')).map(str::to_owned).collect()
    }

    /// Notes the header that a command writes to a disk.
    pub(super) fn create(&mut self, disk: &str, watchdog: Option<&str>, msgwait: Option<&str>) {
        // Whether msgwait follows a given watchdog timeout depends on the version of sbd.
        let msgwait = if msgwait.is_none() && watchdog.is_none() { Some(DEFAULT_MSGWAIT) } else { msgwait };
        let msgwait = msgwait.map(|seconds| format!("Timeout (msgwait)  : {seconds}\n")).unwrap_or_default();
        let header = format!(
            "==Dumping header on disk {disk}\nTimeout (watchdog) : {}\n{msgwait}==Header on disk {disk} is dumped\n",
            watchdog.unwrap_or(DEFAULT_WATCHDOG_TIMEOUT)
        );
        self.created.insert(disk.to_owned(), header);
    }

    /// Returns the settings and the dump.
    pub(super) fn finish(
        mut self,
        remarks: &mut Vec<String>,
    ) -> (Option<BTreeMap<String, String>>, Option<String>) {
        if !self.conflicts.is_empty() {
            let names = crate::finding::join_with_and(&self.conflicts);
            remarks.push(format!("The input has several values for {names}; the last one counts."));
        }
        if self.dump.is_empty() && !self.created.is_empty() {
            remarks.push(
                "The SBD disks are assumed to have the timeouts that the commands give them.".to_owned(),
            );
            self.dump = self.created.into_values().collect();
        }
        let settings = if self.settings.is_empty() { None } else { Some(self.settings) };
        let dump = if self.dump.is_empty() { None } else { Some(self.dump) };
        (settings, dump)
    }
}

/// Returns a value without its quotes, and without a comment after it.
pub(super) fn unquoted(text: &str) -> String {
    read_value(text).0
}

/// Reads a value as `EnvironmentFile=` of systemd does. Returns false if it is followed by a comment, or does not end.
///
/// Unlike in a shell, quotes count only at the start of a value or after other quotes, and blanks within it are kept.
fn read_value(text: &str) -> (String, bool) {
    let quoted = regex!(r#"^(?:'(?<single>[^']*)'|"(?<double>(?:\\.|[^"\\])*)")\s*"#);
    let mut value = String::new();
    let mut rest = text.trim_start();
    while let Some(found) = quoted.captures(rest) {
        match found.name("double") {
            Some(double) => value += &regex!(r#"\\(["\\`$])"#).replace_all(double.as_str(), "$1"),
            None => value += &found["single"],
        }
        rest = &rest[found[0].len()..];
    }

    let comment = regex!(r"(?:^|\s)#").find(rest);
    let plain = comment.map_or(rest, |comment| &rest[..comment.start()]).trim_end();
    let is_open = plain.starts_with(['"', '\'']) || plain.ends_with('\\');
    value += &regex!(r"\\(.)").replace_all(plain.trim_start_matches(['"', '\'']), "$1");
    (value, comment.is_none() && !is_open)
}
