//! IPMI over LAN.

pub(crate) mod bmc;
mod claims;
pub mod commands;
mod datagram;
pub(crate) mod described;
mod faults;
pub(crate) mod read;
pub mod recorded;
pub mod replay;
mod screen;
pub(crate) mod written;

use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Event;

use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, Random};
use crate::protocol::Protocol;
use crate::protocol::ipmi::bmc::Bmc;
use crate::protocol::ipmi::described::IpmiFace;
use crate::rule::longest_window;
use crate::screen::Screen;
use crate::shape::{Banner, Names};
use crate::spec::Labels;
use crate::spec::place::Place;
use crate::spec::raw::{Device, Written};
use crate::spec::reader;
use crate::spec::{Claim, DeviceSpec, FaceSpec, PlantSpec, State};

pub use bmc::{request_text, response_text};

impl FaceSpec for IpmiFace {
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
        random: Random<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(Bmc::new(&self, &device.plant, credentials, random))
    }

    fn screen(self: Arc<Self>, plant: &PlantSpec, login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        Some(Box::new(screen::Commands::new(&self, plant, &login.credentials())))
    }

    fn labelled(&self, device: &DeviceSpec, labels: &Labels) -> Option<Arc<dyn FaceSpec>> {
        let firmware = device.firmware.as_deref().unwrap_or_default();
        let fru = bmc::inventory::fru(&device.vendor, &device.model, firmware, labels.serial.as_ref()?);
        Some(Arc::new(Self { fru, ..self.clone() }))
    }

    fn states(&self) -> Vec<&State> {
        self.states.iter().map(|look| &look.state).collect()
    }

    fn claims(&self, plant: &PlantSpec, dialogue: &[Event]) -> Vec<Claim> {
        claims::of(self, &plant.plugs, dialogue)
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }

    fn convalescence(&self) -> Duration {
        self.idle.max(self.longest_rule())
    }
}

/// The entry of IPMI in the table of protocols.
pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "ipmi",
    endpoints: &["ipmi"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::Ipmi>(value)?)),
    replayed: Some(replay::REPLAYED),
};

impl Written for written::Ipmi {
    fn copy(&self) -> Box<dyn Written> {
        Box::new(self.clone())
    }

    fn protocols(&self, _place: &Place<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec!["ipmi"])
    }

    fn faces(
        &self,
        device: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        Ok(vec![Arc::new(read::face(self, device, plant, place)?)])
    }

    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        Err("a BMC has one plug".to_owned())
    }

    fn rename(&mut self, _kind: Names, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("a BMC does not show the name of its plug".to_owned())
    }

    fn describe(&mut self, _kind: Banner) -> Result<(), String> {
        Err("a BMC shows no texts".to_owned())
    }
}
