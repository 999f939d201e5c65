//! Writes the table `[sandbox]` of a draft whose agent cannot be given another host or port.

use std::collections::BTreeSet;
use std::sync::Arc;

use fencelab_devices::spec::{DeviceSpec, SandboxSpec};
use fencelab_transcript::LinkInfo;

use crate::description::amend;
use crate::device::{LearnedDevice, NamedTranscript};
use crate::values::{TableEdits, in_braces, introduced, list, pairs, table};

/// The field of a transcript's `link` that says that the client was given no port.
pub const FIXED_PORT: &str = "fixed-port";
/// The field of a transcript's `link` with the host that the client has chosen by itself.
pub const FIXED_HOST: &str = "fixed-host";
/// The field of `link` with the serial port that was recorded.
pub const FIXED_PATH: &str = "fixed-path";
/// The variables that lead a web client to a proxy.
pub const PROXY_VARIABLES: [&str; 4] = ["http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"];

/// Gives a draft the surroundings in which it was recorded.
pub(crate) fn add(learned: &mut LearnedDevice, transcripts: &[NamedTranscript]) {
    let links = Vec::from_iter(transcripts.iter().map(|named| &named.transcript.header.link));
    let Some(sandbox) = as_recorded(&learned.spec, &links) else { return };

    let mut table = table! { "fixed-port" => true };
    if !sandbox.hosts.is_empty() {
        table.set("hosts", list(&sandbox.hosts));
        table.set("env", in_braces(pairs(PROXY_VARIABLES.map(|name| (name, "{proxy}")))));
    }
    let comment = "The agent chooses the address by itself, so tests give it a network of its own.";
    amend(&mut learned.toml, &[], "sandbox", introduced(comment, table));
    Arc::make_mut(&mut learned.spec).sandbox = Some(sandbox);
}

/// Returns the sandbox for a client that was recorded on these links, if it needs one.
#[must_use]
pub fn as_recorded(spec: &DeviceSpec, links: &[&LinkInfo]) -> Option<SandboxSpec> {
    let has_fixed_port = links.iter().any(|link| link.extra.contains_key(FIXED_PORT));
    if !has_fixed_port || spec.faces.iter().any(|face| face.default_port() == 0) {
        return None;
    }

    let mut sandbox = SandboxSpec { has_fixed_port, ..SandboxSpec::default() };
    let is_web = spec.faces.iter().all(|face| ["http", "https", "redfish"].contains(&face.protocol()));
    let hosts = links.iter().filter_map(|link| link.extra.get(FIXED_HOST)?.as_str());
    let hosts: BTreeSet<&str> = hosts.filter(|host| is_host_name(host)).collect();
    if is_web && !hosts.is_empty() {
        sandbox.hosts = hosts.into_iter().map(str::to_owned).collect();
        sandbox.env = PROXY_VARIABLES.map(|name| (name.to_owned(), "{proxy}".to_owned())).into();
    }
    Some(sandbox)
}

/// Returns whether a text from a transcript is safe as the name of a host.
#[must_use]
pub fn is_host_name(host: &str) -> bool {
    !host.is_empty() && host.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'.' | b'-'))
}
