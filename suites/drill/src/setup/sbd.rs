//! Writes the settings of sbd, the commands that make its disks, and the options of the devices that use it.

use std::collections::BTreeMap;
use std::fmt::Write;

use fencelab_check::{WiredDevice, WiredSbd};
use fencelab_cib::is_secret;

use super::device_options::is_harmless;
use crate::difference::Difference;
use crate::inside::{DISKS, WATCHDOG};
use crate::wording::join_with_and;

/// The places of the settings in Debian, and in other systems.
pub(super) const SETTINGS_FILES: [&str; 2] = ["/etc/default/sbd", "/etc/sysconfig/sbd"];
const KEPT_VARIABLES: [&str; 7] = [
    "SBD_DELAY_START",
    "SBD_PACEMAKER",
    "SBD_STARTMODE",
    "SBD_SYNC_RESOURCE_STARTUP",
    "SBD_TIMEOUT_ACTION",
    "SBD_WATCHDOG",
    "SBD_WATCHDOG_TIMEOUT",
];
/// The variables for which the drill has its own values. They hold paths, or concern the priority of sbd.
const REPLACED_VARIABLES: [&str; 5] =
    ["SBD_DEVICE", "SBD_MOVE_TO_ROOT_CGROUP", "SBD_OPTS", "SBD_PIDFILE", "SBD_WATCHDOG_DEV"];
const KEPT_FLAGS: &str = "12345CDFIPRSWZcrstvz";
/// The flags for the disks, the file of the process id, and the watchdog.
const REPLACED_FLAGS: &str = "dpw";
/// The options of a device that name a program or a log.
const REPLACED_OPTIONS: [&str; 3] = ["debug", "debug_file", "sbd_path"];

/// How sbd runs on the nodes.
pub(super) struct SbdPlan {
    /// The user's paths of the daemon's disks.
    disks: Vec<String>,
    /// The number of disks to make. A device may write to some although the daemon reads none.
    disk_count: usize,
    headers: Vec<(u32, u32)>,
    loop_seconds: u32,
    /// The content of the file of settings.
    pub(super) settings: String,
    pub(super) differences: Vec<Difference>,
}

impl SbdPlan {
    pub(super) fn new(sbd: &WiredSbd, devices: &[WiredDevice], members: &[String]) -> Self {
        let of_devices = devices.iter().map(named_disks).max_by_key(Vec::len).unwrap_or_default();
        let has_writer = devices.iter().any(|device| device.disk_option.is_some());
        let disks = match &sbd.disks {
            Some(disks) => disks.clone(),
            None if of_devices.is_empty() && has_writer => vec![String::new()],
            None => of_devices.clone(),
        };

        let mut plan = Self {
            disk_count: disks.len().max(of_devices.len()),
            disks,
            headers: sbd.headers.clone(),
            loop_seconds: sbd.loop_seconds,
            settings: String::new(),
            differences: Vec::new(),
        };
        plan.add_assumptions(sbd);
        plan.write_settings(sbd, members);
        plan
    }

    pub(super) fn has_disks(&self) -> bool {
        !self.disks.is_empty()
    }

    /// Returns the longest time for which the watchdog waits, in seconds.
    pub(super) fn watchdog_seconds(&self) -> u32 {
        self.headers.iter().map(|(watchdog, _)| *watchdog).max().unwrap_or_default()
    }

    fn add_assumptions(&mut self, sbd: &WiredSbd) {
        if !sbd.has_settings {
            let advice =
                "Add /etc/sysconfig/sbd from one of the nodes (/etc/default/sbd on Debian) to the input.";
            let condition =
                "sbd has a watchdog, and uses its defaults for all settings that the input does not give";
            let difference =
                Difference::new("The input lacks the settings of sbd, so the drill had to assume them.")
                    .with_condition(condition);
            self.differences.push(difference.with_advice(advice));
        }
        if self.has_disks() && !sbd.has_headers {
            let (watchdog, msgwait) = self.headers[0];
            let what = format!(
                "The disks of sbd are assumed to have a watchdog timeout of {watchdog} s and a msgwait of {msgwait} s."
            );
            let condition = format!(
                "the disks of sbd have a msgwait of {msgwait} s and a watchdog timeout of {watchdog} s"
            );
            let difference = Difference::new(what).with_condition(condition);
            self.differences.push(difference.with_advice("Add the output of `sbd -d DISK dump`."));
        }
        if sbd.is_stopped {
            let what =
                "The drill runs sbd, but have-watchdog=false says that the real cluster does not run it.";
            let advice = "Enable the service sbd on each node, restart the cluster, and save its CIB again.";
            self.differences
                .push(Difference::new(what).with_condition("sbd runs on all nodes").with_advice(advice));
        }
    }

    fn write_settings(&mut self, sbd: &WiredSbd, members: &[String]) {
        let mut dropped = Vec::new();
        for (name, value) in &sbd.variables {
            if KEPT_VARIABLES.contains(&name.as_str()) && is_word(value) {
                let _ = writeln!(self.settings, "{name}={value}");
            } else if !REPLACED_VARIABLES.contains(&name.as_str()) {
                dropped.push(name.clone());
            }
        }

        let mut flags = Vec::new();
        for (flag, value) in &sbd.flags {
            // pcs gives each node its own name, which is also its host name in a drill.
            if *flag == 'n' && members.contains(value) {
                continue;
            }
            if KEPT_FLAGS.contains(*flag) && is_word(value) {
                flags.push(format!("-{flag}{value}"));
            } else if !REPLACED_FLAGS.contains(*flag) {
                dropped.push(format!("-{flag}"));
            }
        }
        if !dropped.is_empty() {
            self.differences.push(Difference::new(format!("sbd ran without {}.", join_with_and(dropped))));
        }

        let named = sbd.flags.iter().rfind(|(flag, _)| *flag == 'w').map(|(_, device)| device);
        let is_off = named.or(sbd.variables.get("SBD_WATCHDOG_DEV")).is_some_and(|it| it == "/dev/null");
        let _ = write!(
            self.settings,
            "SBD_DEVICE='{}'\nSBD_WATCHDOG_DEV={}\nSBD_MOVE_TO_ROOT_CGROUP=no\nSBD_OPTS='{}'\n",
            disk_list(0..self.disks.len(), ";"),
            if is_off { "/dev/null" } else { WATCHDOG },
            flags.join(" ")
        );
    }

    /// Returns the options of a device that fences through sbd.
    pub(super) fn device_options(&mut self, device: &WiredDevice) -> BTreeMap<String, String> {
        let mut options = device.options.clone().unwrap_or_default();
        options.retain(|name, _| !REPLACED_OPTIONS.contains(&name.as_str()));
        let disks = device.disk_option.map(|(name, separator)| {
            options.remove(name);
            (name.to_owned(), disk_list(self.disk_numbers(device), separator))
        });

        let is_dropped = |name: &String, value: &mut String| {
            is_secret(name) || value.contains('/') || !is_harmless(name, value)
        };
        let dropped = Vec::from_iter(options.extract_if(.., is_dropped).map(|(name, _)| name));
        if !dropped.is_empty() {
            self.differences.push(Difference::new(format!(
                "{} ran without {}.",
                device.id,
                join_with_and(dropped)
            )));
        }
        options.extend(disks);
        options
    }

    /// Returns the numbers of the disks to which a device writes. Without a list, it takes those of the daemon.
    fn disk_numbers(&mut self, device: &WiredDevice) -> Vec<usize> {
        let named = named_disks(device);
        if named.is_empty() {
            return Vec::from_iter(0..self.disks.len());
        }
        let numbers = named.iter().map(|disk| self.disks.iter().position(|other| other == disk));
        if let Some(numbers) = numbers.collect() {
            return numbers;
        }

        if self.has_disks() {
            let what = format!(
                "The drill assumes that the disks of {} are the disks in \
                 SBD_DEVICE, although their paths differ.",
                device.id
            );
            let condition = format!("the disks of {} are those in SBD_DEVICE", device.id);
            self.differences.push(
                Difference::new(what)
                    .with_condition(condition)
                    .with_advice("Use the same paths in the fence device and in SBD_DEVICE."),
            );
        }
        Vec::from_iter(0..named.len())
    }

    /// Returns the commands that read the settings. The first node that runs them also makes the disks.
    pub(super) fn preparation(&self) -> String {
        let (mut create, pause) = (String::new(), self.loop_seconds);
        // A dump often shows only one of several disks.
        for (number, (watchdog, msgwait)) in (0..self.disk_count).zip(self.headers.iter().cycle()) {
            let disk = disk_list([number], "");
            let _ = write!(
                create,
                "truncate -s 1M {disk}; sbd -d {disk} -1 {watchdog} -3 {pause} -4 {msgwait} create; "
            );
        }
        format!(
            "if mkdir {DISKS}/taken 2>/dev/null; then {create}mkdir {DISKS}/ready; fi >/dev/null
             until [ -e {DISKS}/ready ]; do sleep 0.2; done
             set -a; . {}; set +a
             [ \"$DRILL_REBOOTED\" ] || unset SBD_DELAY_START",
            SETTINGS_FILES[0]
        )
    }
}

/// Returns the paths of the disks that a device lists.
fn named_disks(device: &WiredDevice) -> Vec<String> {
    let Some(((name, separator), options)) = device.disk_option.zip(device.options.as_ref()) else {
        return Vec::new();
    };
    let disks = options.get(name).into_iter().flat_map(|list| list.split(separator)).map(str::trim);
    disks.filter(|disk| !disk.is_empty()).map(str::to_owned).collect()
}

fn disk_list(numbers: impl IntoIterator<Item = usize>, separator: &str) -> String {
    Vec::from_iter(numbers.into_iter().map(|number| format!("{DISKS}/{number}"))).join(separator)
}

/// Returns whether a value means nothing to a shell.
fn is_word(value: &str) -> bool {
    value.chars().all(|letter| letter.is_ascii_alphanumeric() || ",.-".contains(letter))
}
