//! IPMI over LAN.

pub(crate) mod bmc;
mod claims;
mod classifier;
pub mod commands;
mod datagram;
pub(crate) mod described;
mod faults;
mod job;
pub(crate) mod read;
pub mod recorded;
pub mod replay;
pub(crate) mod written;

use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::TranscriptEvent;

use crate::classifier::RequestClassifier;
use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, RandomSource};
use crate::protocol::ProtocolEntry;
use crate::protocol::ipmi::bmc::Bmc;
use crate::protocol::ipmi::described::IpmiFace;
use crate::rule::longest_window;
use crate::shape::{BannerKind, NamingScheme};
use crate::spec::DeviceLabels;
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawFace, RawIdentity};
use crate::spec::reader;
use crate::spec::{DeviceSpec, DocumentedState, FaceSpec, PlantSpec, PowerClaim, SessionTable};

pub use bmc::{request_text, response_text};

impl FaceSpec for IpmiFace {
    fn session_table(&self) -> Option<SessionTable> {
        Some(SessionTable { limit: self.knows_session_limit.then_some(self.session_limit), idle: self.idle })
    }

    fn protocol(&self) -> &str {
        "ipmi"
    }

    fn default_port(&self) -> u16 {
        623
    }

    fn client(&self) -> String {
        let interface = if self.v20 { "lanplus" } else { "lan" };
        format!(
            "ipmitool -I {interface} -H {{host}} -p {{port}} -U {{user}} -P {{password}} chassis power status"
        )
    }

    fn open(
        self: Arc<Self>,
        device: &DeviceSpec,
        credentials: &Credentials,
        random: RandomSource<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(Bmc::new(&self, &device.plant, credentials, random))
    }

    fn classifier(
        self: Arc<Self>,
        plant: &PlantSpec,
        login: &DeviceLogin,
    ) -> Option<Box<dyn RequestClassifier>> {
        Some(Box::new(classifier::IpmiClassifier::new(&self, plant, &login.credentials())))
    }

    fn labelled(&self, device: &DeviceSpec, labels: &DeviceLabels) -> Option<Arc<dyn FaceSpec>> {
        let firmware = device.firmware.as_deref().unwrap_or_default();
        let fru = bmc::inventory::fru(&device.vendor, &device.model, firmware, labels.serial.as_ref()?);
        Some(Arc::new(Self { fru, ..self.clone() }))
    }

    fn states(&self) -> Vec<&DocumentedState> {
        self.states.iter().map(|documented| &documented.state).collect()
    }

    fn claims(&self, plant: &PlantSpec, dialogue: &[TranscriptEvent]) -> Vec<PowerClaim> {
        claims::extract_claims(self, &plant.plugs, dialogue)
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }

    fn recovery_time(&self) -> Duration {
        self.idle.max(self.longest_rule())
    }
}

/// The entry of IPMI in the table of protocols.
pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: "ipmi",
    endpoints: &["ipmi"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::RawIpmiFace>(value)?)),
    replayed: Some(replay::REPLAYED),
};

impl RawFace for written::RawIpmiFace {
    fn copy(&self) -> Box<dyn RawFace> {
        Box::new(self.clone())
    }

    fn protocols(&self, _place: &SpecSource<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec!["ipmi"])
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
        Err("a BMC has one plug".to_owned())
    }

    fn rename(&mut self, _kind: NamingScheme, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("a BMC does not show the name of its plug".to_owned())
    }

    fn add_banner(&mut self, _kind: BannerKind) -> Result<(), String> {
        Err("a BMC shows no texts".to_owned())
    }
}
