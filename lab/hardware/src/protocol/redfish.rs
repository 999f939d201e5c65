//! Redfish: the serial numbers and UUIDs of the first system and of the service.

use fencelab_devices::RedfishFace;
use fencelab_link::live::LiveWorld;
use fencelab_link::{Heard, World};
use fencelab_wire::http::{Request, Responses};
use serde_json::Value;

use super::{Answer, PATIENCE, Protocol};
use crate::guard;
use crate::inventory::RealDevice;

pub(super) struct Redfish;

impl Protocol for Redfish {
    fn identity(&self, device: &RealDevice) -> Answer<Option<Vec<String>>> {
        let system = device.spec.faces[0].of::<RedfishFace>().and_then(|face| face.system_of(0));
        let mut texts = Vec::new();
        for uri in device.serial_at.iter().chain(&system).map(String::as_str).chain(["/redfish/v1/"]) {
            let resource = get(device, uri)?;
            texts.extend(
                ["SerialNumber", "UUID"].iter().filter_map(|name| resource[name].as_str()).map(str::to_owned),
            );
        }
        Ok(Some(texts))
    }
}

fn get(device: &RealDevice, uri: &str) -> Answer<Value> {
    let login = device.login.credentials();
    let basic = data_encoding::BASE64.encode(format!("{}:{}", login.user, login.password).as_bytes());
    let request = Request::new("GET", uri)
        .with("Host", device.target.to_string())
        .with("Accept", "application/json")
        .with("Authorization", format!("Basic {basic}"));
    let mut stream = LiveWorld::quiet().stream(&device.target, &guard::way(device), PATIENCE)?;
    stream.send(&request.bytes())?;
    let mut responses = Responses::default();
    let response = loop {
        let Heard::Bytes(bytes) = stream.receive(PATIENCE)? else {
            break responses.take_last().ok_or("it does not answer")?.0;
        };
        responses.hear(&bytes);
        if let Some(response) = responses.take("GET").map_err(|_| "its answer is not HTTP")? {
            break response;
        }
    };
    if response.status != 200 {
        return Err(format!("it answers {uri} with status {}", response.status).into());
    }
    Ok(serde_json::from_slice(&response.body)?)
}
