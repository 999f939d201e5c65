//! How agents reach shared storage, which has no login. The executor gives them the stand-ins.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, Power, ReservationsFace, SbdFace};

use super::{AgentOptions, BoxedProtocol, DeviceProtocol, LoginOptions, keep_listed};
use crate::model::account::Account;
use crate::model::case::{Case, LoginKind};
use crate::model::metadata::AgentMetadata;
use crate::model::time_limits::ExchangeCounts;

/// The protocol of a device with disks.
#[derive(Debug)]
struct StorageProtocol {
    configured: AgentOptions,
    kind: StorageKind,
}

#[derive(Debug)]
enum StorageKind {
    Reservations(Arc<ReservationsFace>),
    Sbd(Arc<SbdFace>),
}

/// Returns the protocol if the device has reservations or SBD.
pub(super) fn detect(spec: &DeviceSpec) -> Option<BoxedProtocol> {
    let face = spec.faces.first()?;
    let kind = face
        .downcast_arc()
        .map(StorageKind::Reservations)
        .or_else(|| face.downcast_arc().map(StorageKind::Sbd))?;
    Some(Box::new(StorageProtocol { configured: spec.options.clone(), kind }))
}

impl StorageProtocol {
    fn reservations(&self) -> Option<&ReservationsFace> {
        if let StorageKind::Reservations(face) = &self.kind { Some(face) } else { None }
    }
}

impl DeviceProtocol for StorageProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        // The agent's default comes first. The checkers must see it in the options, because no node that is off obeys a reset.
        let with_method = |method: &str| {
            let method = ("method".to_owned(), method.to_owned());
            keep_listed(metadata, [method].into_iter().chain(self.configured.clone()).collect())
        };
        let mut ways = vec![with_method("onoff"), with_method("cycle")];
        if metadata.parameters.get("method").is_some_and(|it| it.default.as_deref() == Some("cycle")) {
            ways.reverse();
        }
        ways.dedup();
        ways
    }

    fn knows_unlisted_devices(&self, _agent: &str) -> bool {
        // Disks have no address that could be mistyped.
        true
    }

    fn wrong_logins(&self, _: &AgentMetadata) -> Vec<(LoginKind, AgentOptions)> {
        Vec::new()
    }

    fn credentials(&self, case: &Case, _: &Account, _: &str) -> LoginOptions {
        match self.reservations().and_then(|face| face.given_key(&case.plug)) {
            Some(key) => vec![(&["key"][..], key)],
            None => Vec::new(),
        }
    }

    fn credentials_name_plug(&self, plug: &str) -> bool {
        self.reservations().is_some_and(|face| face.given_key(plug).is_some())
    }

    fn variables(&self, case: &Case) -> BTreeMap<String, String> {
        // Only a node itself can register its paths, so Pacemaker runs `on` there.
        let is_on_target = self.reservations().is_some() && case.action.final_power() == Some(Power::On);
        let mut variables = BTreeMap::new();
        if is_on_target {
            variables.insert(ReservationsFace::NODE_VARIABLE.to_owned(), case.plug.clone());
        }
        variables
    }

    fn unfences(&self) -> bool {
        self.reservations().is_some()
    }

    fn shows_which_plugs_exist(&self) -> bool {
        self.reservations().is_none_or(ReservationsFace::lists_nodes)
    }

    fn may_switch_late(&self) -> bool {
        // A disk answers a command when it is done, and no agent can see a node of SBD that takes longer than msgwait.
        false
    }

    fn is_asked_in_parallel(&self) -> bool {
        // One disk of SBD that hangs must not hold up the others.
        self.reservations().is_none()
    }

    fn takes_several(&self, metadata: &AgentMetadata, _plug: &str) -> bool {
        // A call has one key, and runs on one node.
        self.reservations().is_none() && metadata.parameters.contains_key("plug_separator")
    }

    fn exchange_counts(&self, _: &DeviceSpec, _by_name: bool) -> ExchangeCounts {
        // For each path, fence_scsi reads, registers, preempts and checks, and tests the unit before each of these.
        let calls = match &self.kind {
            StorageKind::Reservations(face) => 8 * face.paths(),
            StorageKind::Sbd(face) => 3 * face.disks(),
        };
        let calls = u32::try_from(calls).unwrap_or(u32::MAX);
        ExchangeCounts { ask: calls, list: calls, by_power_timeout: true }
    }
}
