//! Text consoles, reached over telnet, SSH, TLS or a serial line.

mod classifier;
pub mod echo;
mod faults;
pub mod replay;
mod shaped;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::TranscriptEvent;
use fencelab_wire::serial::Line;

use crate::classifier::RequestClassifier;
use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, RandomSource};
use crate::interpreter::described::InterpreterSpec;
use crate::interpreter::{read, session, written};
use crate::origin::KnownRefusals;
use crate::protocol::ProtocolEntry;
use crate::rule::longest_window;
use crate::shape::{BannerKind, NamingScheme};
use crate::spec::ConsoleCarrier;
use crate::spec::DeviceLabels;
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawFace, RawIdentity};
use crate::spec::reader;
use crate::spec::{DeviceSpec, DocumentedState, FaceSpec, FaceTransport, PlantSpec, PlugNames, PowerClaim};

pub use crate::interpreter::described::{CommandTrigger, EnterKey, PowerWords};
pub use crate::interpreter::session::{HALF_OPEN_LIMIT, HALF_OPEN_TIME, NOT_FOUND};

/// The description of one endpoint of a console: the console and one way to reach it.
#[derive(Clone, Debug)]
pub struct ConsoleFace {
    /// The console, which all its endpoints share.
    pub console: Arc<InterpreterSpec>,
    /// What carries the bytes.
    pub carrier: ConsoleCarrier,
    /// The port that agents use by default.
    pub port: u16,
}

impl ConsoleFace {
    /// Returns whether a client logs in at a prompt, as opposed to the login of SSH.
    #[must_use]
    pub fn prompts_for_login(&self) -> bool {
        self.console.prompts_for_login(self.carrier)
    }
}

impl FaceSpec for ConsoleFace {
    fn lacks_interrupt(&self, _plug: usize) -> bool {
        !self.console.has_interrupt()
    }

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
        _random: RandomSource<'_>,
    ) -> Box<dyn DynFace> {
        Box::new(session::InterpreterEndpoint::new(
            &self.console,
            self.carrier,
            &faults::FAULTS,
            credentials,
            device.names(),
        ))
    }

    fn transport(&self) -> FaceTransport {
        self.carrier.transport()
    }

    fn carrier(&self) -> Option<ConsoleCarrier> {
        Some(self.carrier)
    }

    fn line(&self) -> Option<Line> {
        self.carrier.is_line().then_some(self.console.line)
    }

    fn classifier(
        self: Arc<Self>,
        plant: &PlantSpec,
        login: &DeviceLogin,
    ) -> Option<Box<dyn RequestClassifier>> {
        Some(Box::new(classifier::ConsoleClassifier::new(self, plant, login.credentials())))
    }

    fn labelled(&self, device: &DeviceSpec, labels: &DeviceLabels) -> Option<Arc<dyn FaceSpec>> {
        Some(Arc::new(Self {
            console: Arc::new(self.console.with_labels(&device.plant, labels)),
            ..self.clone()
        }))
    }

    fn states(&self) -> Vec<&DocumentedState> {
        self.console.states.iter().map(|documented| &documented.state).collect()
    }

    fn claims(&self, _plant: &PlantSpec, dialogue: &[TranscriptEvent]) -> Vec<PowerClaim> {
        crate::spec::claims::stream_claims(dialogue)
    }

    fn plug_columns(&self, plant: &PlantSpec) -> Vec<PlugNames> {
        self.console.plug_columns(&plant.plugs)
    }

    fn display_names(&self, plant: &PlantSpec) -> BTreeMap<String, String> {
        self.console.display_names(&plant.plugs)
    }

    fn allows_in_password(&self, letter: char) -> bool {
        if letter == ' ' {
            // If the login is a command, a blank ends the password.
            return !self.console.modes.iter().flat_map(|mode| &mode.commands).any(|command| command.login);
        }
        // SSH has passwords in UTF-8 (RFC 4252, section 8). A terminal promises only seven bits.
        letter.is_ascii() || (self.carrier == ConsoleCarrier::Ssh && !self.prompts_for_login())
    }

    fn longest_rule(&self) -> Duration {
        longest_window(&self.console.rules)
    }

    fn recovery_time(&self) -> Duration {
        self.console.recovery_time()
    }
}

/// The entry of consoles in the table of protocols.
pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: "console",
    endpoints: &["telnet", "ssh", "serial", "rfc2217", "tls"],
    faults: &faults::FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::RawConsoleFace>(value)?)),
    replayed: Some(replay::REPLAYED),
};

impl RawFace for written::RawConsoleFace {
    fn copy(&self) -> Box<dyn RawFace> {
        Box::new(self.clone())
    }

    fn known_refusals(&self) -> KnownRefusals {
        KnownRefusals {
            missing_plug: self.absent.is_some(),
            wrong_login: self.login.as_ref().is_some_and(|login| login.refused.is_some()),
            no_rights: false,
        }
    }

    fn protocols(&self, place: &SpecSource<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(read::carriers(self, place)?.into_iter().map(|(carrier, _)| carrier.name()).collect())
    }

    fn faces(
        &self,
        _device: &RawIdentity,
        plant: &PlantSpec,
        place: &SpecSource<'_>,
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

    fn rename(&mut self, kind: NamingScheme, plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        shaped::rename(self, kind, plugs)
    }

    fn add_banner(&mut self, kind: BannerKind) -> Result<(), String> {
        shaped::add_banner(self, kind)
    }
}
