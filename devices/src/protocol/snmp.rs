//! SNMP v1, v2c and v3 over UDP.

pub(crate) mod agent;
mod claims;
pub mod described;
mod faults;
pub(crate) mod read;
mod real;
pub(crate) mod replay;
mod screen;
mod shaped;
pub(crate) mod written;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Event;
use fencelab_wire::snmp::Version;

use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, Random};
use crate::protocol::Protocol;
use crate::protocol::snmp::agent::SnmpAgent;
use crate::protocol::snmp::described::SnmpFace;
use crate::rule::longest_window;
use crate::screen::Screen;
use crate::shape::{Banner, Names};
use crate::spec::Labels;
use crate::spec::place::Place;
use crate::spec::raw::{Device, Written};
use crate::spec::reader;
use crate::spec::{Claim, DeviceSpec, FaceSpec, PlantSpec, State};

impl FaceSpec for SnmpFace {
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
        let power = self.objects.iter().find(|object| object.tells_power());
        let from = power.map_or_else(|| "1.3.6.1.2.1.1".to_owned(), |object| object.prefix.to_string());
        format!("snmpwalk {login} {{host}}:{{port}} {from}")
    }

    fn open(
        self: Arc<Self>,
        _device: &DeviceSpec,
        credentials: &Credentials,
        random: Random<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(SnmpAgent::new(&self, credentials, random))
    }

    fn screen(self: Arc<Self>, _plant: &PlantSpec, login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        Some(Box::new(screen::Pdus::new(self, login).ok()?))
    }

    fn labelled(&self, device: &DeviceSpec, labels: &Labels) -> Option<Arc<dyn FaceSpec>> {
        Some(Arc::new(self.with_labels(&device.plant, labels)))
    }

    fn states(&self) -> Vec<&State> {
        self.states.iter().map(|look| &look.state).collect()
    }

    fn claims(&self, plant: &PlantSpec, dialogue: &[Event]) -> Vec<Claim> {
        claims::of(self, &plant.plugs, dialogue)
    }

    fn called(&self, plant: &PlantSpec) -> BTreeMap<String, String> {
        self.names_of(&plant.plugs)
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }

    fn convalescence(&self) -> Duration {
        self.heals_after()
    }
}

/// The entry of SNMP in the table of protocols.
pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "snmp",
    endpoints: &["snmp"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::Snmp>(value)?)),
    replayed: Some(replay::REPLAYED),
};

impl Written for written::Snmp {
    fn copy(&self) -> Box<dyn Written> {
        Box::new(self.clone())
    }

    fn protocols(&self, _place: &Place<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec!["snmp"])
    }

    fn faces(
        &self,
        device: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        Ok(vec![Arc::new(read::face(self, device, plant, place)?)])
    }

    fn resize(&mut self, before: &[Vec<String>], after: &[Vec<String>]) -> Result<(), String> {
        shaped::resize(self, before, after)
    }

    fn rename(&mut self, kind: Names, plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        shaped::rename(self, kind, plugs)
    }

    fn describe(&mut self, kind: Banner) -> Result<(), String> {
        shaped::describe(self, kind)
    }
}
