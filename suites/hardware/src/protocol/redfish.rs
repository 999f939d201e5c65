//! Queries for Redfish: the serial numbers and UUIDs of the first system and of the service, and the load of
//! a system's chassis.

use fencelab_devices::RedfishFace;
use fencelab_link::live::LiveWorld;
use fencelab_link::{ReadResult, World};
use fencelab_transcript::MessageBody;
use fencelab_wire::http::{Request, ResponseParser};
use serde_json::Value;

use super::{ANSWER_TIMEOUT, DeviceQueries, QueryError, QueryResult};
use crate::inventory::{LoadAt, NodeOutlet, RealDevice};
use crate::settings::Watts;

/// The queries for a Redfish service.
pub(super) struct RedfishQueries;

impl DeviceQueries for RedfishQueries {
    fn identity(&self, device: &RealDevice) -> QueryResult<Option<Vec<String>>> {
        let system = device.spec.faces[0].downcast_ref::<RedfishFace>().and_then(|face| face.system_uri(0));
        // An outlet has no serial number, but its PDU has.
        let system = system.map(|uri| uri.rsplit_once("/Outlets/").map_or(&*uri, |(pdu, _)| pdu).to_owned());
        let mut texts = Vec::new();
        for uri in device.serial_at.iter().chain(&system).map(String::as_str).chain(["/redfish/v1/"]) {
            let resource = get(device, uri)?;
            texts.extend(
                ["SerialNumber", "UUID"].iter().filter_map(|name| resource[name].as_str()).map(str::to_owned),
            );
        }
        Ok(Some(texts))
    }

    fn is_refusal(&self, answer: &MessageBody) -> bool {
        matches!(answer, MessageBody::Text(text) if text.starts_with("HTTP/1.1 4") || text.starts_with("HTTP/1.0 4"))
    }

    fn check_load_at(&self, load_at: &LoadAt) -> QueryResult<()> {
        match &load_at.ask[..] {
            [path] if path.starts_with('/') && load_at.find.starts_with('/') => Ok(()),
            _ => Err(QueryError::wrong_setting(
                "`ask` must hold one path, and `find` a JSON pointer such as \"/PowerWatts/Reading\"",
            )),
        }
    }

    fn reading_time(&self) -> f64 {
        2.0
    }

    fn can_measure(&self, outlet: &NodeOutlet) -> bool {
        outlet.device.load_at.is_some() || system(outlet).is_some()
    }

    fn watts(&self, outlet: &NodeOutlet) -> QueryResult<f64> {
        let device = &outlet.device;
        let cached_load_at = &device.found_load_at[outlet.index];
        let load_at = match device.load_at.as_ref().or(cached_load_at.get()) {
            Some(known) => known,
            None => {
                let system = system(outlet).ok_or(QueryError::Unsupported("the plug has no system"))?;
                let load_at = find_load_at(&system, |uri| get(device, uri))?;
                cached_load_at.get_or_init(|| load_at)
            }
        };
        let [path, pointer] =
            [&load_at.ask[0], &load_at.find].map(|text| text.replace("{plug}", outlet.id()));
        let number =
            get(device, &path)?.pointer(&pointer).and_then(Value::as_f64).filter(|watts| *watts >= 0.0);
        let number =
            number.ok_or_else(|| QueryError::BadAnswer(format!("{path} has no load at {pointer}")))?;
        Ok(number * load_at.unit.0)
    }
}

fn system(outlet: &NodeOutlet) -> Option<String> {
    outlet.device.spec.faces[0].downcast_ref::<RedfishFace>()?.system_uri(outlet.index)
}

/// Finds the meter of the chassis that holds only this system. A meter that other systems share would prove nothing.
fn find_load_at(system: &str, get: impl Fn(&str) -> QueryResult<Value>) -> QueryResult<LoadAt> {
    const METERS: [(&str, &str); 2] =
        [("EnvironmentMetrics", "/PowerWatts/Reading"), ("Power", "/PowerControl/0/PowerConsumedWatts")];
    let path = |link: &Value| {
        let path = link["@odata.id"].as_str()?;
        (path.starts_with("/redfish/") && path.chars().all(|c| c.is_ascii_graphic())).then(|| path.to_owned())
    };
    let paths = |links: &Value| -> Vec<_> { links.as_array().into_iter().flatten().map(path).collect() };
    let system_resource = get(system)?;
    // An outlet has a meter of its own.
    if system_resource["PowerWatts"]["Reading"].is_number() {
        return Ok(LoadAt {
            ask: vec![system.to_owned()],
            find: "/PowerWatts/Reading".to_owned(),
            unit: Watts(1.0),
        });
    }
    for chassis in paths(&system_resource["Links"]["Chassis"]).into_iter().flatten() {
        let chassis = get(&chassis)?;
        let systems = paths(&chassis["Links"]["ComputerSystems"]);
        let holds_only_this_system =
            matches!(&systems[..], [Some(only)] if only.trim_end_matches('/') == system);
        if !holds_only_this_system {
            continue;
        }
        for (name, pointer) in METERS {
            if let Some(meter) = path(&chassis[name])
                && get(&meter).is_ok_and(|meter| meter.pointer(pointer).is_some_and(Value::is_number))
            {
                return Ok(LoadAt { ask: vec![meter], find: pointer.to_owned(), unit: Watts(1.0) });
            }
        }
    }
    Err(QueryError::BadAnswer(format!("no chassis that holds only {system} reports a load; set `load-at`")))
}

fn get(device: &RealDevice, uri: &str) -> QueryResult<Value> {
    let login = device.login.credentials();
    let basic = data_encoding::BASE64.encode(format!("{}:{}", login.user, login.password).as_bytes());
    let request = Request::new("GET", uri)
        .with_header("Host", device.target.to_string())
        .with_header("Accept", "application/json")
        .with_header("Authorization", format!("Basic {basic}"));
    let mut stream = LiveWorld::quiet().stream(&device.target, &device.stream_transport(), ANSWER_TIMEOUT)?;
    stream.send(&request.to_bytes())?;
    let mut responses = ResponseParser::default();
    let response = loop {
        let ReadResult::Bytes(bytes) = stream.receive(ANSWER_TIMEOUT)? else {
            let (response, _) = responses.take_last().ok_or(QueryError::NoAnswer)?;
            break response;
        };
        responses.feed(&bytes);
        if let Some(response) =
            responses.take("GET").map_err(|_| QueryError::bad_answer("its answer is not HTTP"))?
        {
            break response;
        }
    };
    if response.status != 200 {
        return Err(QueryError::BadAnswer(format!("it answers {uri} with status {}", response.status)));
    }
    serde_json::from_slice(&response.body).map_err(QueryError::bad_answer)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_meter_of_the_system_alone_counts() {
        let link = |name: &str| json!({"@odata.id": format!("/redfish/{name}")});
        let service = json!({
            "/redfish/a": {"Links": {"Chassis": [link("enclosure"), link("blade")]}},
            "/redfish/b": {"Links": {"Chassis": [link("enclosure")]}},
            "/redfish/enclosure": {"Links": {"ComputerSystems": [link("a"), link("b")]}, "Power": link("all")},
            "/redfish/all": {"PowerControl": [{"PowerConsumedWatts": 900}]},
            "/redfish/blade": {
                "Links": {"ComputerSystems": [link("a/")]},
                "EnvironmentMetrics": link("heat"),
                "Power": link("own"),
            },
            "/redfish/outlet": {"PowerWatts": {"Reading": 96}},
            "/redfish/heat": {"PowerWatts": {"Reading": null}},
            "/redfish/own": {"PowerControl": [{"PowerConsumedWatts": 120}]},
        });
        let meter = |system| find_load_at(system, |uri| Ok(service[uri].clone())).ok().map(|found| found.ask);
        assert_eq!(meter("/redfish/a"), Some(vec!["/redfish/own".to_owned()]));
        assert_eq!(meter("/redfish/b"), None);
        assert_eq!(meter("/redfish/outlet"), Some(vec!["/redfish/outlet".to_owned()]));
    }
}
