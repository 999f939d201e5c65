//! Redfish: JSON over HTTPS.

pub mod described;
mod faults;
mod messages;
mod read;
mod request;
pub(crate) mod resources;
mod screen;
mod service;
mod tree;
mod written;

use std::sync::Arc;
use std::time::Duration;

use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, Random};
use crate::protocol::http::server::Server;
use crate::protocol::redfish::described::RedfishFace;
use crate::protocol::redfish::service::Service;
use crate::protocol::{Protocol, http};
use crate::rule::longest_window;
use crate::screen::Screen;
use crate::shape::{Banner, Names};
use crate::spec::Labels;
use crate::spec::place::Place;
use crate::spec::raw::{Device, Written};
use crate::spec::reader;
use crate::spec::{DeviceSpec, FaceSpec, PlantSpec, State, Transport};

pub use tree::system as system_address;

const NAME: &str = "redfish";

impl FaceSpec for RedfishFace {
    fn protocol(&self) -> &str {
        NAME
    }

    fn default_port(&self) -> u16 {
        self.port
    }

    fn client(&self) -> String {
        let system = self.systems.first().map(tree::system).unwrap_or_default();
        format!("curl -k -u {{user}}:{{password}} https://{{host}}:{{port}}{system}")
    }

    fn open(
        self: Arc<Self>,
        device: &DeviceSpec,
        credentials: &Credentials,
        random: Random<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(Server::new(Service::new(&self, device, credentials, random)))
    }

    fn transport(&self) -> Transport {
        Transport::Tls
    }

    fn screen(self: Arc<Self>, _plant: &PlantSpec, _login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        Some(super::http::screen::of(move |request| screen::intent(&self, request)))
    }

    fn labelled(&self, _device: &DeviceSpec, labels: &Labels) -> Option<Arc<dyn FaceSpec>> {
        Some(Arc::new(Self { serial: labels.serial.clone(), ..self.clone() }))
    }

    fn states(&self) -> Vec<&State> {
        self.states.iter().map(|look| &look.state).collect()
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.rules)
    }
}

impl RedfishFace {
    /// Returns the URI of the system that this plug powers.
    #[must_use]
    pub fn system_of(&self, plug: usize) -> Option<String> {
        self.systems.iter().find(|system| system.plug == Some(plug)).map(tree::system)
    }
}

/// The entry of Redfish in the table of protocols.
pub(crate) const PROTOCOL: Protocol = Protocol {
    name: NAME,
    endpoints: &[NAME],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::Redfish>(value)?)),
    replayed: Some(http::replay::replayed(&[NAME])),
};

impl Written for written::Redfish {
    fn copy(&self) -> Box<dyn Written> {
        Box::new(self.clone())
    }

    fn protocols(&self, _place: &Place<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec![NAME])
    }

    fn faces(
        &self,
        _device: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        Ok(vec![Arc::new(read::face(self, plant, place)?)])
    }

    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        Err("a management controller has the systems that it has".to_owned())
    }

    fn rename(&mut self, _kind: Names, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("the name of a plug is the id of its system".to_owned())
    }

    fn describe(&mut self, _kind: Banner) -> Result<(), String> {
        Err("agents do not read the texts of a Redfish service".to_owned())
    }
}
