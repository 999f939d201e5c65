//! SNMP v1, v2c and v3 over UDP.

pub(crate) mod agent;
mod claims;
mod classifier;
pub mod described;
mod faults;
mod job;
mod origin;
pub(crate) mod read;
mod real;
pub(crate) mod replay;
mod shaped;
pub(crate) mod written;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::TranscriptEvent;
use fencelab_wire::snmp::Version;

use crate::classifier::RequestClassifier;
use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, RandomSource};
use crate::plant::PowerCommand;
use crate::protocol::ProtocolEntry;
use crate::protocol::snmp::agent::SnmpAgent;
use crate::protocol::snmp::described::SnmpFace;
use crate::rule::longest_window;
use crate::shape::{BannerKind, NamingScheme};
use crate::spec::DeviceLabels;
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawFace, RawIdentity};
use crate::spec::reader;
use crate::spec::{DeviceSpec, DocumentedState, FaceSpec, PlantSpec, PowerClaim};

impl FaceSpec for SnmpFace {
    fn lacks_interrupt(&self, _plug: usize) -> bool {
        !self.objects.iter().flat_map(|object| &object.orders).any(|(_, order)| *order == PowerCommand::Nmi)
    }

    fn protocol(&self) -> &str {
        "snmp"
    }

    fn default_port(&self) -> u16 {
        161
    }

    fn client(&self) -> String {
        let login = if self.versions.contains(&Version::V2c) {
            "-v2c -c {password}"
        } else if self.versions.contains(&Version::V1) {
            "-v1 -c {password}"
        } else {
            "-v3 -l authPriv -u {user} -a SHA -A {password} -x AES -X {password}"
        };
        // The subtree that shows the power of the plugs. A device without one has at least the system group.
        let power_object = self.objects.iter().find(|object| object.shows_power());
        let subtree =
            power_object.map_or_else(|| "1.3.6.1.2.1.1".to_owned(), |object| object.prefix.to_string());
        format!("snmpwalk {login} {{host}}:{{port}} {subtree}")
    }

    fn open(
        self: Arc<Self>,
        _device: &DeviceSpec,
        credentials: &Credentials,
        random: RandomSource<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(SnmpAgent::new(&self, credentials, random))
    }

    fn classifier(
        self: Arc<Self>,
        _plant: &PlantSpec,
        login: &DeviceLogin,
    ) -> Option<Box<dyn RequestClassifier>> {
        Some(Box::new(classifier::SnmpClassifier::new(self, login)?))
    }

    fn labelled(&self, device: &DeviceSpec, labels: &DeviceLabels) -> Option<Arc<dyn FaceSpec>> {
        Some(Arc::new(self.with_labels(&device.plant, labels)))
    }

    fn can_switch(&self) -> bool {
        self.objects.iter().any(described::SnmpObject::moves_power)
            || self.rules.iter().any(|rule| rule.moves.is_some())
    }

    fn states(&self) -> Vec<&DocumentedState> {
        self.states.iter().map(|documented| &documented.state).collect()
    }

    fn claims(&self, plant: &PlantSpec, dialogue: &[TranscriptEvent]) -> Vec<PowerClaim> {
        claims::extract_claims(self, &plant.plugs, dialogue)
    }

    fn display_names(&self, plant: &PlantSpec) -> BTreeMap<String, String> {
        self.plug_display_names(&plant.plugs)
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }

    fn recovery_time(&self) -> Duration {
        self.longest_recovery()
    }
}

/// The entry of SNMP in the table of protocols.
pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: "snmp",
    endpoints: &["snmp"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::RawSnmpFace>(value)?)),
    replayed: Some(replay::REPLAYED),
};

impl RawFace for written::RawSnmpFace {
    fn copy(&self) -> Box<dyn RawFace> {
        Box::new(self.clone())
    }

    fn request_keys(&self, recording: &fencelab_transcript::Transcript) -> Vec<String> {
        origin::request_keys(recording)
    }

    fn protocols(&self, _place: &SpecSource<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec!["snmp"])
    }

    fn faces(
        &self,
        device: &RawIdentity,
        plant: &PlantSpec,
        place: &SpecSource<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        Ok(vec![Arc::new(read::face(self, device, plant, place)?)])
    }

    fn resize(&mut self, before: &[Vec<String>], after: &[Vec<String>]) -> Result<(), String> {
        shaped::resize(self, before, after)
    }

    fn rename(&mut self, kind: NamingScheme, plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        shaped::rename(self, kind, plugs)
    }

    fn add_banner(&mut self, kind: BannerKind) -> Result<(), String> {
        shaped::add_banner(self, kind)
    }
}
