//! What requests would do at a real BMC.

use fencelab_wire::ipmi::bridge::{Carried, PRIMARY_IPMB};
use fencelab_wire::ipmi::rmcpplus::PayloadType;
use fencelab_wire::ipmi::tap::Tap;
use fencelab_wire::ipmi::{Body, LanMessage, NetFn};
use fencelab_wire::tap::{Direction, Seen, Tap as _};
use serde_json::Value;

use super::bmc::{self, op};
use super::described::IpmiFace;
use crate::credentials::Credentials;
use crate::face::Listener;
use crate::fault::Op;
use crate::screen::{Intent, Screen, Screened};
use crate::spec::PlantSpec;

/// The questions with which ipmitool looks for PICMG, VITA and HPM.2 after each login: the command, and the first byte of its data.
const PROBES: [(u8, u8); 3] = [(0x00, 0x00), (0x00, 0x03), (0x3e, 0x00)];

#[derive(Clone)]
pub(super) struct Commands {
    tap: Tap,
    /// The address of each controller, and its plug.
    controllers: Vec<(u8, usize)>,
}

impl Commands {
    pub(super) fn new(face: &IpmiFace, plant: &PlantSpec, credentials: &Credentials) -> Self {
        let nodes = face.nodes.iter().filter_map(|node| Some((node.address, plant.index(&node.plug)?)));
        Self { tap: bmc::tap(credentials), controllers: nodes.chain([(LanMessage::BMC, 0)]).collect() }
    }

    fn read(&self, protocol: &str, mut value: Value) -> Option<(String, Intent)> {
        let setup = |name: &str| (name.to_owned(), Intent::Harmless(Op::Session));
        match protocol {
            // ASF has commands for the power, too.
            "asf" => (value["type"] == "ping").then(|| setup("ping")),
            "rmcp+" => {
                let name = value["payload"].as_str()?;
                let kinds = [PayloadType::OpenSessionRequest, PayloadType::Rakp1, PayloadType::Rakp3];
                kinds.contains(&PayloadType::from_name(name)?).then(|| setup(name))
            }
            _ => {
                // The listener has masked the secrets.
                value["data"] = value["data"].as_str()?.replace('x', "0").into();
                self.message(&serde_json::from_value(value).ok()?, false)
            }
        }
    }

    fn message(&self, message: &LanMessage, is_carried: bool) -> Option<(String, Intent)> {
        let Body::Request(request) = &message.body else { return None };
        if Carried::is_in(request) {
            let is_plain = |carried: &Carried| carried.channel == PRIMARY_IPMB && !is_carried;
            return self.message(&Carried::parse(&request.data).ok().filter(is_plain)?.message, true);
        }
        // A BMC may take a request for another address as its own, unless it was asked to pass it on.
        let is_clear = is_carried || message.rs_addr == LanMessage::BMC;
        let plug = self.controllers.iter().find(|(address, _)| is_clear && *address == message.rs_addr);
        let name = request.name().into_owned();
        let is_probe = request.netfn == NetFn::GROUP
            && request.data.first().is_some_and(|group| PROBES.contains(&(request.command, *group)));
        let is_question =
            is_probe || ["Get ", "Read FRU", "Reserve "].iter().any(|verb| name.starts_with(verb));
        Some(match op::of(request) {
            Op::Other if !is_question => (name, Intent::Unknown),
            op => (name, Intent::of(op, plug.map(|(_, plug)| *plug))),
        })
    }
}

impl Screen for Commands {
    fn requests(&mut self, bytes: &[u8]) -> Vec<Screened> {
        let read = self.tap.observe(Direction::ToDevice, bytes).into_iter().find_map(|seen| match seen {
            Seen::Say { protocol, value, .. } => self.read(protocol, value),
            _ => None,
        });
        let (name, intent) = read.unwrap_or(("an unreadable datagram".to_owned(), Intent::Unknown));
        vec![Screened { bytes: bytes.to_vec(), name, intent }]
    }

    fn answer(&mut self, bytes: &[u8]) {
        self.tap.observe(Direction::FromDevice, bytes);
    }

    fn copy(&self) -> Box<dyn Screen> {
        Box::new(self.clone())
    }

    fn listener(&self, credentials: &Credentials) -> Listener {
        bmc::listener(credentials)
    }
}
