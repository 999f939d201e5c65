//! The settings of SBD, for a caller that runs the daemon.

use std::collections::BTreeMap;

use fencelab_fenced::cib::FencingCib;

use crate::sbd::{DEFAULT_MSGWAIT, DEFAULT_WATCHDOG, SbdAgent, SbdSetup};

const DEFAULT_LOOP: u32 = 1;

/// The settings of sbd, and the headers of its disks.
#[derive(Clone, Debug, Default)]
pub struct WiredSbd {
    /// The variables in the file of settings.
    pub variables: BTreeMap<String, String>,
    /// The flags in `SBD_OPTS`, with their values.
    pub flags: Vec<(char, String)>,
    /// The paths of the disks that the daemon reads, if the settings show them.
    pub disks: Option<Vec<String>>,
    /// The watchdog timeout and the `msgwait` of each disk, in seconds. There is at least one pair.
    pub headers: Vec<(u32, u32)>,
    /// The time between two reads of a disk, in seconds.
    pub loop_seconds: u32,
    /// Whether the input has the whole file of settings.
    pub has_settings: bool,
    /// Whether the input has the timeouts of the disks. Otherwise `headers` has sbd's defaults.
    pub has_headers: bool,
    /// Whether the CIB says that sbd does not run.
    pub is_stopped: bool,
}

impl WiredSbd {
    /// Returns the settings if SBD can reset a node of this cluster.
    pub(super) fn new(sbd: &SbdSetup, cib: &FencingCib) -> Option<Self> {
        let is_used = sbd.watchdog_wait(cib).is_some()
            || sbd.disks().is_some_and(|disks| !disks.is_empty())
            || cib.devices.iter().any(|resource| SbdAgent::of(resource).is_some())
            || cib.options.flag("have-watchdog", false) != Ok(false);
        if !is_used {
            return None;
        }

        let known =
            Vec::from_iter(sbd.headers.iter().filter_map(|header| header.watchdog.zip(header.msgwait)));
        let has_headers = !known.is_empty() && known.len() == sbd.headers.len();
        let watchdog = sbd.reset_seconds().unwrap_or(DEFAULT_WATCHDOG);
        let assumed = (watchdog, sbd.msgwait().unwrap_or(DEFAULT_MSGWAIT.max(2 * watchdog)));
        Some(Self {
            variables: sbd.variables.clone(),
            flags: sbd.flags.clone(),
            disks: sbd.disks().map(|disks| disks.into_iter().map(str::to_owned).collect()),
            headers: if has_headers { known } else { vec![assumed] },
            loop_seconds: sbd.loop_seconds.unwrap_or(DEFAULT_LOOP),
            has_settings: sbd.is_whole(),
            has_headers,
            is_stopped: cib.options.flag("have-watchdog", true) == Ok(false),
        })
    }
}
