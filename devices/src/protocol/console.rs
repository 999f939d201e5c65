//! Text consoles, reached over telnet, SSH, TLS or a serial line.

mod faults;
pub mod replay;
mod screen;
mod shaped;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Event;
use fencelab_wire::serial::Line;

use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, Random};
use crate::interpreter::described::Console;
use crate::interpreter::{read, session, written};
use crate::protocol::Protocol;
use crate::rule::longest_window;
use crate::screen::Screen;
use crate::shape::{Banner, Names};
use crate::spec::Carrier;
use crate::spec::Labels;
use crate::spec::place::Place;
use crate::spec::raw::{Device, Written};
use crate::spec::reader;
use crate::spec::{Claim, DeviceSpec, FaceSpec, PlantSpec, State, Transport};

pub use crate::interpreter::session::{HALF_OPEN_LIMIT, HALF_OPEN_TIME, NOT_FOUND};

/// The description of one endpoint of a console: the console and one way to reach it.
#[derive(Clone, Debug)]
pub struct ConsoleFace {
    /// The console, which all its endpoints share.
    pub console: Arc<Console>,
    /// What carries the bytes.
    pub carrier: Carrier,
    /// The port that agents use by default.
    pub port: u16,
}

impl ConsoleFace {
    /// Returns whether a client logs in at a prompt, as opposed to the login of SSH.
    #[must_use]
    pub fn asks_itself(&self) -> bool {
        self.console.asks_itself(self.carrier)
    }
}

impl FaceSpec for ConsoleFace {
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
        Box::new(session::Console::new(
            &self.console,
            self.carrier,
            &faults::FAULTS,
            credentials,
            device.names(),
        ))
    }

    fn transport(&self) -> Transport {
        self.carrier.transport()
    }

    fn carrier(&self) -> Option<Carrier> {
        Some(self.carrier)
    }

    fn line(&self) -> Option<Line> {
        self.carrier.is_line().then_some(self.console.line)
    }

    fn screen(self: Arc<Self>, plant: &PlantSpec, login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        Some(Box::new(screen::Lines::new(self, plant, login.credentials())))
    }

    fn labelled(&self, device: &DeviceSpec, labels: &Labels) -> Option<Arc<dyn FaceSpec>> {
        Some(Arc::new(Self {
            console: Arc::new(self.console.with_labels(&device.plant, labels)),
            ..self.clone()
        }))
    }

    fn states(&self) -> Vec<&State> {
        self.console.states.iter().map(|look| &look.state).collect()
    }

    fn claims(&self, _plant: &PlantSpec, dialogue: &[Event]) -> Vec<Claim> {
        crate::spec::claims::told(dialogue)
    }

    fn called(&self, plant: &PlantSpec) -> BTreeMap<String, String> {
        self.console.called(&plant.plugs)
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.console.rules)
    }

    fn convalescence(&self) -> Duration {
        self.console.convalescence()
    }
}

/// The entry of consoles in the table of protocols.
pub(crate) const PROTOCOL: Protocol = Protocol {
    name: "console",
    endpoints: &["telnet", "ssh", "serial", "rfc2217", "tls"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::Console>(value)?)),
    replayed: Some(replay::REPLAYED),
};

impl Written for written::Console {
    fn copy(&self) -> Box<dyn Written> {
        Box::new(self.clone())
    }

    fn protocols(&self, place: &Place<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(read::carriers(self, place)?.into_iter().map(|(carrier, _)| carrier.name()).collect())
    }

    fn faces(
        &self,
        _device: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        let console = Arc::new(read::face(self, plant, place)?);
        let face = |(carrier, port)| -> Arc<dyn FaceSpec> {
            Arc::new(ConsoleFace { console: Arc::clone(&console), carrier, port })
        };
        Ok(read::carriers(self, place)?.into_iter().map(face).collect())
    }

    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        if self.plug.values().any(|column| column.get_ref().0.len() > 1) {
            return Err("its console describes each plug separately".to_owned());
        }
        Ok(())
    }

    fn rename(&mut self, kind: Names, plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        shaped::rename(self, kind, plugs)
    }

    fn describe(&mut self, kind: Banner) -> Result<(), String> {
        shaped::describe(self, kind)
    }
}
