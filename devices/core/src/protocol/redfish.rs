//! Redfish: JSON over HTTPS.

mod actions;
mod address;
mod classifier;
mod content;
pub mod described;
mod faults;
mod gaps;
mod job;
mod messages;
mod odata;
mod origin;
mod provisioning;
mod query;
mod read;
mod request;
pub(crate) mod resources;
mod routes;
mod service;
mod shown;
mod topology;
mod tree;
mod written;

use std::sync::Arc;
use std::time::Duration;

use crate::classifier::RequestClassifier;
use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, RandomSource};
use crate::plant::Plant;
use crate::protocol::http::server::HttpEndpoint;
use crate::protocol::redfish::described::{RedfishFace, RedfishSystem};
use crate::protocol::redfish::service::RedfishService;
use crate::protocol::{ProtocolEntry, http};
use crate::rule::longest_window;
use crate::shape::{BannerKind, NamingScheme};
use crate::spec::DeviceLabels;
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawFace, RawIdentity};
use crate::spec::reader;
use crate::spec::{DeviceSpec, DocumentedState, FaceSpec, FaceTransport, PlantSpec, SessionTable};

const NAME: &str = "redfish";

impl FaceSpec for RedfishFace {
    fn lacks_interrupt(&self, plug: usize) -> bool {
        !self.content().routes.offers_interrupt(plug)
    }

    fn session_table(&self) -> Option<SessionTable> {
        Some(SessionTable {
            limit: self.states_session_limit.then_some(self.session_limit),
            idle: self.session_idle,
        })
    }

    fn protocol(&self) -> &str {
        NAME
    }

    fn default_port(&self) -> u16 {
        self.port
    }

    fn client(&self) -> String {
        let system = self.systems.first().map(system_address).unwrap_or_default();
        format!("curl -k -u {{user}}:{{password}} https://{{host}}:{{port}}{system}")
    }

    fn open(
        self: Arc<Self>,
        _device: &DeviceSpec,
        credentials: &Credentials,
        random: RandomSource<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(HttpEndpoint::new(RedfishService::new(&self, credentials, random)))
    }

    fn prepare_plant(&self, plant: &mut Plant) {
        for plug in 0..plant.plugs().len() {
            if let Some(boot) = self.first_boot_override(plug) {
                plant.set_boot_override(plug, Some(boot));
            }
        }
    }

    fn handshake_time(&self, _earlier: usize) -> Duration {
        self.job.as_ref().map_or(Duration::ZERO, |job| job.handshake)
    }

    fn transport(&self) -> FaceTransport {
        if self.is_plain { FaceTransport::Tcp } else { FaceTransport::Tls }
    }

    fn classifier(
        self: Arc<Self>,
        _plant: &PlantSpec,
        _login: &DeviceLogin,
    ) -> Option<Box<dyn RequestClassifier>> {
        Some(super::http::classifier::new_classifier(move |request| classifier::intent(&self, request)))
    }

    fn labelled(&self, _device: &DeviceSpec, labels: &DeviceLabels) -> Option<Arc<dyn FaceSpec>> {
        Some(Arc::new(Self { serial: labels.serial.clone(), ..self.clone() }))
    }

    fn states(&self) -> Vec<&DocumentedState> {
        self.states.iter().map(|documented| &documented.state).collect()
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }
}

/// Returns the address of a system, an outlet or a slot.
#[must_use]
pub fn system_address(system: &RedfishSystem) -> String {
    system.address.clone()
}

impl RedfishFace {
    /// Returns the URI of the system, outlet or slot that shows the power of this plug.
    #[must_use]
    pub fn system_uri(&self, plug: usize) -> Option<String> {
        self.systems.iter().find(|system| system.plug == Some(plug)).map(system_address)
    }
}

/// The entry of Redfish in the table of protocols.
pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: NAME,
    endpoints: &[NAME],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::RawRedfishFace>(value)?)),
    replayed: Some(http::replay::replay_support(&[NAME])),
};

impl RawFace for written::RawRedfishFace {
    fn copy(&self) -> Box<dyn RawFace> {
        Box::new(self.clone())
    }

    fn request_keys(&self, recording: &fencelab_transcript::Transcript) -> Vec<String> {
        origin::request_keys(recording)
    }

    fn protocols(&self, _place: &SpecSource<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec![NAME])
    }

    fn faces(
        &self,
        device: &RawIdentity,
        plant: &PlantSpec,
        place: &SpecSource<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        Ok(vec![Arc::new(read::face(self, device, plant, place)?)])
    }

    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        Err("a management controller has the systems that it has".to_owned())
    }

    fn rename(&mut self, _kind: NamingScheme, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("the name of a plug is the id of its system".to_owned())
    }

    fn add_banner(&mut self, _kind: BannerKind) -> Result<(), String> {
        Err("agents do not read the texts of a Redfish service".to_owned())
    }
}
