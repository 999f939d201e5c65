//! A Redfish client of an emulated device, in virtual time.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use data_encoding::BASE64;
use fencelab_devices::{Credentials, Device, DeviceSpec, Power};
use fencelab_wire::http::{Request, Response, ResponseParser};
use serde_json::Value;

/// A client waits this long for an answer.
const PATIENCE: Duration = Duration::from_secs(30);
/// After this time, no order is pending and no rule about an earlier event applies.
const REST: Duration = Duration::from_secs(3600);

pub(super) struct RedfishClient {
    device: Device,
    /// The index of the Redfish endpoint.
    index: usize,
    now: Duration,
    connections: u16,
}

impl RedfishClient {
    pub(super) fn new(spec: &Arc<DeviceSpec>, index: usize) -> Self {
        let device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
        Self { device, index, now: REST, connections: 0 }
    }

    /// Returns a resource, also from behind a redirection.
    pub(super) fn get(&mut self, address: &str) -> Option<Value> {
        let mut answer = self.ask("GET", address, None)?;
        if (300..400).contains(&answer.status)
            && let Some(target) = answer.headers.get("Location")
        {
            let target = target.to_owned();
            answer = self.ask("GET", &target, None)?;
        }
        if answer.status == 200 { serde_json::from_slice(&answer.body).ok() } else { None }
    }

    /// Returns the status of the answer.
    pub(super) fn post(&mut self, address: &str, content: &Value) -> Option<u16> {
        self.ask("POST", address, Some(content)).map(|answer| answer.status)
    }

    /// Gives each plug a power, and lets the device come to rest.
    pub(super) fn set_powers(&mut self, power: impl Fn(usize) -> Power) {
        let spec = Arc::clone(self.device.spec());
        for (index, (name, _)) in spec.plant.plugs.iter().enumerate() {
            self.device.plant_mut().set(self.now, name, power(index));
        }
        self.rest();
    }

    /// Lets the device come to rest, and returns the plugs that are off then.
    pub(super) fn plugs_off(&mut self) -> Vec<usize> {
        self.rest();
        let plugs = self.device.plant().plugs().iter().enumerate();
        plugs.filter(|(_, plug)| plug.power() == Power::Off).map(|(index, _)| index).collect()
    }

    fn rest(&mut self) {
        self.now += REST;
        self.device.advance(self.now);
    }

    fn ask(&mut self, method: &str, address: &str, content: Option<&Value>) -> Option<Response> {
        self.connections = self.connections.wrapping_add(1);
        let peer = SocketAddr::from(([192, 0, 2, 1], self.connections));
        let Credentials { user, password, .. } = Credentials::default();
        let login = BASE64.encode(format!("{user}:{password}").as_bytes());
        let mut request = Request::new(method, escaped(address))
            .with_header("Host", "device")
            .with_header("Accept", "application/json")
            .with_header("OData-Version", "4.0")
            .with_header("Connection", "close")
            .with_header("Authorization", format!("Basic {login}"));
        if let Some(content) = content {
            request.headers.push("Content-Type", "application/json");
            request.body = content.to_string().into_bytes();
        }
        self.device.connect(self.now, self.index, peer, None);
        self.device.handle(self.now, self.index, peer, &request.to_bytes());
        let until = self.now + PATIENCE;
        let mut responses = ResponseParser::default();
        loop {
            for output in self.device.take_output_for(self.now, self.index) {
                responses.feed(&output.bytes);
            }
            if let Ok(Some(response)) = responses.take(method) {
                return Some(response);
            }
            let wake = self.device.next_wake_for(self.index);
            self.now = wake.filter(|wake| *wake > self.now && *wake <= until)?;
        }
    }
}

/// Escapes the bytes of an address that cannot stand in a request line.
fn escaped(address: &str) -> String {
    let escape = |byte: u8| {
        if byte.is_ascii_graphic() { char::from(byte).to_string() } else { format!("%{byte:02X}") }
    };
    address.bytes().map(escape).collect()
}
