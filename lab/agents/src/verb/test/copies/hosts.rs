//! Decides from the attempts that the sandbox has blocked where the next run needs further copies.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_exec::sandbox::OtherHost;
use fencelab_learn::sandbox::{FIXED_HOST, is_host_name};
use fencelab_suites::CopiesRun;
use fencelab_transcript::{DeviceIdentity, LinkInfo, Transcript, TranscriptEvent, TranscriptHeader};

use super::kinds::{CopiedDevice, CopyKind};
use super::logins::CopyLogin;

/// Each run visits all hosts, and each host adds cases, so the time of a test grows with the square of their number.
const HOSTS_MAX: usize = 64;
/// A host may get a second copy before its port is known.
const COPIES_MAX: usize = 2 * HOSTS_MAX + 2;

/// A copy of the device at one port of one host.
#[derive(Clone)]
pub(super) struct DeviceCopy {
    /// The name or the address by which the command knows it.
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) kind: CopyKind,
    pub(super) login: CopyLogin,
    /// The number of kinds that the port has had before.
    earlier_kinds: usize,
}

impl DeviceCopy {
    pub(super) fn new(host: &str, port: u16, kind: &CopyKind) -> Self {
        Self {
            host: host.to_owned(),
            port,
            kind: kind.clone(),
            login: CopyLogin::default(),
            earlier_kinds: 0,
        }
    }

    /// Returns its name in reports and for `--device`.
    pub(super) fn name(&self) -> String {
        if self.port == self.kind.port { self.host.clone() } else { with_port(&self.host, self.port) }
    }

    /// Returns the beginning of its transcript, which has the address and the user.
    pub(super) fn start(&self, rack: &[Self]) -> Transcript {
        let CopyKind { spec, protocol, transport, .. } = &self.kind;
        let mut link = LinkInfo::new(*protocol, transport.name(), Some(self.port));
        link.extra.insert(FIXED_HOST.to_owned(), self.host.clone().into());
        // Reports mask each argument of the command that neither its link nor its dialogue explains.
        link.extra.insert("rack".to_owned(), rack.iter().map(|it| with_port(&it.host, it.port)).collect());

        let sessions = self.login.sessions(protocol).into_iter();
        Transcript {
            header: TranscriptHeader::new(DeviceIdentity::new(&spec.vendor, &spec.model), link),
            events: sessions.map(|details| TranscriptEvent::open(Duration::ZERO, 0, details)).collect(),
        }
    }
}

pub(super) fn with_port(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Returns the host of an attempt, and its port if that is known.
pub(super) fn target_of(attempt: &OtherHost) -> Option<(String, Option<u16>)> {
    match attempt {
        OtherHost::Address(address) => Some((address.ip().to_string(), Some(address.port()))),
        OtherHost::Port(name, port) => Some((name.clone(), Some(*port))),
        OtherHost::Pinged(address) => Some((address.to_string(), None)),
        OtherHost::Name(name) => Some((name.to_ascii_lowercase(), None)),
        OtherHost::RealDevice(_) | OtherHost::OtherPort(_) | OtherHost::Unknown => None,
    }
}

/// Adds the copies that a run has missed, and gives another protocol to those that it could not speak to. Returns
/// whether anything has changed.
pub(super) fn add_missing(
    copies: &mut Vec<DeviceCopy>,
    run: &CopiesRun,
    device: &CopiedDevice,
) -> Result<bool, VerbError> {
    let targets = Vec::from_iter(run.output.blocked.hosts.iter().filter_map(target_of));
    let mut has_changed = false;
    for (copy, visit) in copies.iter_mut().zip(&run.visits) {
        // Only the next run shows whether a port of the command's choice is for TCP or UDP, and whether it has TLS.
        let is_missed = targets.contains(&(copy.host.clone(), Some(copy.port)));
        let is_misunderstood = visit.made_contact && !visit.has_requests && copy.kind.transport.is_stream();
        if (is_missed || is_misunderstood)
            && let Some(kind) = device.kinds_on(copy.port).nth(copy.earlier_kinds + 1)
        {
            (copy.kind, copy.earlier_kinds, has_changed) = (kind.clone(), copy.earlier_kinds + 1, true);
        }
    }

    // The next host of a loop is most likely used like the last one.
    let last_served = run.visits.iter().rposition(|visit| visit.is_served);
    let model = copies[last_served.unwrap_or_default()].clone();
    for (host, port) in targets.into_iter().filter(|(host, _)| can_be_device(host)) {
        if copies.iter().any(|copy| copy.host == host && port.is_none_or(|port| port == copy.port)) {
            continue;
        }
        let new = match port.filter(|port| *port != model.port || last_served.is_none()) {
            Some(port) => device.kinds_on(port).next().map(|kind| DeviceCopy::new(&host, port, kind)),
            None => Some(DeviceCopy { host, login: model.login.for_next_host(), ..model.clone() }),
        };
        has_changed |= new.is_some();
        copies.extend(new);
    }
    check_number(copies)?;
    Ok(has_changed)
}

fn can_be_device(host: &str) -> bool {
    match host.parse::<IpAddr>() {
        Ok(address) => {
            !(address.is_multicast() || address.is_unspecified() || address == Ipv4Addr::BROADCAST)
        }
        Err(_) => is_host_name(&host.replace('_', "-")),
    }
}

/// The first copy is that on `localhost`, which the command need not use.
fn check_number(copies: &[DeviceCopy]) -> Result<(), VerbError> {
    let hosts = BTreeSet::from_iter(copies.iter().skip(1).map(|copy| &copy.host));
    if hosts.len() <= HOSTS_MAX && copies.len() <= COPIES_MAX {
        return Ok(());
    }
    let words = format!(
        "the command was not tested, because it contacts more than {HOSTS_MAX} hosts or ports. Give it a shorter list; \
         three hosts are enough to test a loop"
    );
    Err(VerbError::new(ExitKind::Untested, words))
}
