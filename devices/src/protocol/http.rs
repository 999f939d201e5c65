//! HTTP, plain or inside TLS: devices that are described by their requests and answers.

pub(crate) mod described;
pub(super) mod faults;
mod read;
pub mod replay;
pub(crate) mod screen;
pub(crate) mod server;
pub(crate) mod service;
mod single_call;
mod written;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use self::described::HttpFace;
use self::server::Server;
use self::service::Service;
use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, Random};
use crate::protocol::Protocol;
use crate::rule::longest_window;
use crate::screen::Screen;
use crate::shape::Names;
use crate::spec::place::Place;
use crate::spec::raw::{Device, Written};
use crate::spec::reader;
use crate::spec::{Carrier, DeviceSpec, FaceSpec, PlantSpec, State, Transport};

pub use service::line;

/// The entry of HTTP in the table of protocols.
pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "http",
    endpoints: &["http", "https"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::Http>(value)?)),
    replayed: Some(replay::replayed(&["https", "http"])),
};

impl FaceSpec for HttpFace {
    fn protocol(&self) -> &str {
        self.carrier.name()
    }

    fn default_port(&self) -> u16 {
        self.port
    }

    fn client(&self) -> String {
        self.carrier.client().to_owned()
    }

    fn open(
        self: Arc<Self>,
        device: &DeviceSpec,
        credentials: &Credentials,
        _random: Random<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(Server::new(Service::new(&self, credentials, device.names())))
    }

    fn transport(&self) -> Transport {
        self.carrier.transport()
    }

    fn screen(self: Arc<Self>, plant: &PlantSpec, _login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        Some(screen::of_described(&self.console, plant))
    }

    fn states(&self) -> Vec<&State> {
        self.console.states.iter().map(|look| &look.state).collect()
    }

    fn called(&self, plant: &PlantSpec) -> BTreeMap<String, String> {
        self.console.called(&plant.plugs)
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.console.rules)
    }
}

impl Written for written::Http {
    fn copy(&self) -> Box<dyn Written> {
        Box::new(self.clone())
    }

    fn protocols(&self, _place: &Place<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec![if self.plain { Carrier::Http.name() } else { Carrier::Https.name() }])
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
        if self.plug.values().any(|column| column.get_ref().0.len() > 1) {
            return Err("its requests describe each plug separately".to_owned());
        }
        Ok(())
    }

    fn rename(&mut self, _kind: Names, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("names of plugs stand in the addresses of its resources".to_owned())
    }
}
