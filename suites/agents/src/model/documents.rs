//! Finds the document that describes a fault for a device. A fault without one has no source there.

use fencelab_devices::fault::{Fault, FaultKind, FaultScope};
use fencelab_devices::rule::StateMeaning;
use fencelab_devices::spec::FaceSpec;
use fencelab_devices::{ConsoleCarrier, ConsoleFace, DeviceSpec};

/// All protocols but that of a serial line, which has no network.
const OVER_IP: &[&str] = &[];
const HTTP: &[&str] = &["http", "https", "redfish"];
const DATAGRAMS: &[&str] = &["ipmi", "snmp", "xvm"];
const TCP: &[&str] = &["http", "https", "redfish", "telnet", "ssh", "raw", "tls", "smapi", "virt", "xvm"];
/// A client of SSH passes on only whole packets, however TCP has cut them.
const TCP_WITHOUT_SSH: &[&str] =
    &["http", "https", "redfish", "telnet", "raw", "tls", "smapi", "virt", "xvm"];

/// Each row has the names of faults, their protocols, and the document that describes them there.
const DOCUMENTS: [(&[&str], &[&str], &str); 14] = [
    (&["drop", "delay"], OVER_IP, "RFC 1122, 1.1.3: IP does not guarantee delivery"),
    (&["duplicate", "reorder"], DATAGRAMS, "RFC 1122, 1.1.3: datagrams may be duplicated, or out of order"),
    (
        &["split", "split-word"],
        TCP_WITHOUT_SSH,
        "RFC 9293, 3.7: TCP does not keep the boundaries of what was written",
    ),
    (&["close"], TCP, "RFC 9293, 3.6: either side may close a connection"),
    (&["error"], &["ipmi"], "IPMI 2.0, table 5-2"),
    (&["error"], &["snmp"], "RFC 3416, 3: error-status"),
    (&["error"], HTTP, "RFC 9110, 15"),
    (&["plug-absent"], &["snmp"], "RFC 3416, 4.2.1: noSuchInstance"),
    (&["plug-absent"], HTTP, "RFC 9110, 15.5.5"),
    (&["refuse", "one-session"], &["ipmi"], "IPMI 2.0, table 13-15: insufficient resources"),
    (&["refuse", "one-session"], &["redfish"], "DMTF's Base message registry, SessionLimitExceeded"),
    (&["refuse"], &["snmp"], "RFC 3414, 3.2: unknown users"),
    (&["bmc-reset"], &["ipmi"], "IPMI 2.0, 20.2: Cold Reset"),
    (&["bmc-reset"], &["redfish"], "DMTF DSP0268, Manager.Reset"),
];

/// Returns the document that describes a fault for the endpoint of a device that a case uses, if there is one.
pub(super) fn of_fault<'a>(fault: &Fault, face: &dyn FaceSpec, spec: &'a DeviceSpec) -> Option<&'a str> {
    let kind = &fault.kind;
    if spec.provenance.unconfirmed.contains(kind) {
        return None;
    }

    match kind {
        FaultKind::State(name) => of_state(name, spec),
        FaultKind::StateUnknown => {
            of_state(&spec.states().find(|state| state.means == StateMeaning::Neither)?.name, spec)
        }
        // Real redirects name their target, and the injected one does not.
        FaultKind::Error(name) if name.starts_with("http-3") => None,
        // TCP repeats a lost packet, so a network can silence a console, but cannot take single answers out of it.
        FaultKind::Drop if face.downcast_ref::<ConsoleFace>().is_some() && is_selective(&fault.scope) => None,
        _ => of_protocol(kind.name(), face.protocol()),
    }
}

/// Returns the document that describes a state of a device, if there is one.
pub(super) fn of_state<'a>(name: &str, spec: &'a DeviceSpec) -> Option<&'a str> {
    let state = spec.states().find(|state| state.name == name)?;
    let is_confirmed = !spec.provenance.unconfirmed.contains(&FaultKind::State(state.name.clone()));
    is_confirmed.then_some(state.source.as_str())
}

fn is_selective(scope: &FaultScope) -> bool {
    scope.heals() || scope.on.is_some()
}

/// Returns what the healthy device was described from. An agent is the last choice, because it is no document.
pub(super) fn of_device(spec: &DeviceSpec) -> &str {
    let sources = &spec.provenance.from;
    let is_agent = |source: &str| source.starts_with("fence-agents") || source.starts_with("fence_");
    sources.iter().min_by_key(|source| is_agent(source)).unwrap_or(&spec.id)
}

fn of_protocol(fault: &str, protocol: &str) -> Option<&'static str> {
    let mut rows = DOCUMENTS.into_iter().filter(|(faults, ..)| faults.contains(&fault));
    let (_, _, document) = rows.find(|(_, protocols, _)| includes(protocols, protocol))?;
    Some(document)
}

fn includes(protocols: &[&str], protocol: &str) -> bool {
    if protocols == OVER_IP {
        protocol != ConsoleCarrier::Serial.name()
    } else {
        protocols.contains(&protocol)
    }
}

#[cfg(test)]
mod tests {
    use fencelab_devices::SourceBasis;
    use fencelab_devices::fault::CATALOGUE;

    #[test]
    fn no_document_about_ip_describes_a_serial_line() {
        for fault in ["drop", "delay"] {
            assert_eq!(super::of_protocol(fault, "serial"), None);
            assert!(super::of_protocol(fault, "rfc2217").is_some());
        }
    }

    #[test]
    fn each_fault_with_a_document_is_a_documented_one() {
        for name in super::DOCUMENTS.iter().flat_map(|(faults, ..)| *faults) {
            let entry = CATALOGUE.iter().find(|entry| entry.name == *name);
            assert_eq!(entry.map(|entry| entry.basis), Some(SourceBasis::Documented), "{name}");
        }
    }
}
