//! Tests of Redfish services, in virtual time.

mod advertised;
mod provisioning;
mod vendors;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::quirk::Quirk;
use fencelab_devices::{Credentials, Device, DeviceSpec, Fault, Power};
use proptest::prelude::*;
use serde_json::{Value, json};

const SYSTEMS: &str = "/redfish/v1/Systems";
const SESSIONS: &str = "/redfish/v1/SessionService/Sessions";

/// `lab:fencelab`
const LOGIN: &str = "Authorization: Basic bGFiOmZlbmNlbGFi\r\n";

fn peer() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 40_000))
}

fn spec(id: &str) -> Arc<DeviceSpec> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(id);
    DeviceSpec::load(&folder).unwrap()
}

/// A client with one connection to an emulated Redfish service.
struct RedfishClient {
    device: Device,
    now: Duration,
}

/// The status, head and content of a response.
type ResponseParts = (u16, String, Value);

impl RedfishClient {
    fn new(id: &str) -> Self {
        Self::from_spec(spec(id))
    }

    /// Returns a service with two systems, and with these keys in `[face.redfish]`.
    fn with(keys: &str) -> Self {
        let text = format!(
            "format = '1.0'\n[device]\nvendor = 'v'\nmodel = 'm'\nprovenance = {{ kind = 'described', from = ['a test'] }}\n\
             [plant]\nplugs = {{ count = 2 }}\ndelay = {{ off = '1s' }}\n[face.redfish]\n{keys}"
        );
        Self::from_spec(DeviceSpec::parse(Path::new("device.toml"), &text, Path::new(".")).unwrap())
    }

    fn from_spec(spec: Arc<DeviceSpec>) -> Self {
        let mut service = Self { device: Device::new(spec, &Credentials::default(), 1), now: Duration::ZERO };
        service.connect();
        service
    }

    fn connect(&mut self) {
        self.device.connect(self.now, 0, peer(), None);
    }

    fn send(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.device.handle(self.now, 0, peer(), bytes);
        self.device.take_output(self.now).into_iter().flat_map(|output| output.bytes).collect()
    }

    fn ask(&mut self, method: &str, target: &str, headers: &str, body: &str) -> ResponseParts {
        let length = body.len();
        let head =
            format!("{method} {target} HTTP/1.1\r\nHost: x\r\nContent-Length: {length}\r\n{headers}\r\n");
        let mut reply = self.send(head.as_bytes());
        reply.extend(if body.is_empty() { Vec::new() } else { self.send(body.as_bytes()) });
        let reply = String::from_utf8(reply).unwrap();
        let (head, body) = reply.split_once("\r\n\r\n").unwrap_or_else(|| panic!("{reply:?}"));
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, head.to_owned(), serde_json::from_str(body).unwrap_or_default())
    }

    fn get(&mut self, target: &str) -> ResponseParts {
        self.ask("GET", target, LOGIN, "")
    }

    fn reset(&mut self, system: &str, kind: &str) -> u16 {
        let target = format!("{SYSTEMS}/{system}/Actions/ComputerSystem.Reset");
        self.ask("POST", &target, LOGIN, &json!({"ResetType": kind}).to_string()).0
    }

    fn post(&mut self, target: &str, body: Value) -> ResponseParts {
        self.ask("POST", target, LOGIN, &body.to_string())
    }

    /// Lets all orders take effect, and returns the names of the plugs that are off.
    fn settle(&mut self) -> Vec<String> {
        self.now += Duration::from_secs(30);
        self.device.plant_mut().advance(self.now);
        self.connect();
        let off = self.device.plant().plugs().iter().filter(|plug| plug.power() == Power::Off);
        off.map(|plug| plug.name().to_owned()).collect()
    }

    fn power(&mut self, system: &str) -> Value {
        self.get(&format!("{SYSTEMS}/{system}")).2["PowerState"].clone()
    }
}

#[test]
fn an_order_moves_the_plug_and_the_system_shows_it() {
    let mut service = RedfishClient::new("generic/redfish");
    assert_eq!(service.power("1"), "On");
    assert_eq!(service.reset("1", "ForceOff"), 204);
    assert_eq!(service.power("1"), "On", "it takes half a second");
    service.now += Duration::from_millis(500);
    assert_eq!(service.power("1"), "Off");
    assert_eq!(service.device.plant().power_at("1", service.now), Some(Power::Off));
    assert_eq!(service.reset("1", "ForceRestart"), 204, "what is off and restarted runs afterwards");
    service.now += Duration::from_secs(1);
    assert_eq!(service.power("1"), "On");
    assert_eq!(service.reset("1", "PushPowerButton"), 400, "it is not among the allowed values");
    assert_eq!(service.reset("1", ""), 400);
}

#[test]
fn nobody_is_let_in_without_a_login() {
    let mut service = RedfishClient::new("generic/redfish");
    let status = |service: &mut RedfishClient, headers: &str| service.ask("GET", SYSTEMS, headers, "").0;
    assert_eq!(status(&mut service, ""), 401);
    assert_eq!(status(&mut service, "Authorization: Basic bGFiOm5v\r\n"), 401);
    assert_eq!(status(&mut service, "X-Auth-Token: 0\r\n"), 401);
    assert_eq!(status(&mut service, LOGIN), 200);
    assert_eq!(service.ask("GET", "/redfish/v1", "", "").0, 200);
}

#[test]
fn sessions_end_when_they_are_silent_and_are_no_more_than_may_be() {
    let mut service = RedfishClient::new("dell/idrac9-redfish");
    let login = json!({"UserName": "lab", "Password": "fencelab"}).to_string();
    let open = |service: &mut RedfishClient| service.ask("POST", SESSIONS, "", &login);
    let (status, head, _) = open(&mut service);
    assert_eq!(status, 201);
    let token = head.lines().find(|line| line.starts_with("X-Auth-Token")).unwrap().to_owned() + "\r\n";
    assert_eq!(service.ask("GET", SYSTEMS, &token, "").0, 200);
    for _ in 1..8 {
        assert_eq!(open(&mut service).0, 201);
    }
    assert_eq!(open(&mut service).0, 503);
    service.now += Duration::from_secs(1800);
    service.connect();
    assert_eq!(service.ask("GET", SYSTEMS, &token, "").0, 401);
    assert_eq!(open(&mut service).0, 201);
}

#[test]
fn what_real_devices_do_is_a_rule_of_theirs() {
    let mut service = RedfishClient::new("dell/idrac10-redfish");
    let system = "System.Embedded.1";
    assert_eq!(service.reset(system, "ForceOff"), 204);
    service.now += Duration::from_secs(3);
    assert_eq!(service.reset(system, "On"), 409, "too soon");
    service.now += Duration::from_secs(10);
    assert_eq!(service.reset(system, "On"), 204);

    let mut service = RedfishClient::new("dell/idrac9-redfish");
    assert_eq!(service.reset(system, "ForceOff"), 204);
    service.settle();
    assert_eq!(service.reset(system, "ForceOff"), 409, "it is off already");

    let mut service = RedfishClient::new("openbmc/redfish-hypervisor");
    let (_, _, systems) = service.get(SYSTEMS);
    assert_eq!(systems["Members"][1]["@odata.id"], format!("{SYSTEMS}/hypervisor"));
    assert_eq!((service.power("system"), service.power("hypervisor")), ("On".into(), "Off".into()));
    assert_eq!(service.reset("hypervisor", "ForceOff"), 400);

    let mut service = RedfishClient::new("hpe/ilo4-redfish");
    let (status, head, _) = service.get("/redfish/v1");
    assert!(status == 308 && head.contains("Location: /redfish/v1/\r\n"), "{head}");
    assert_eq!(service.reset("1", "On"), 400, "it is on already");
}

#[test]
fn accounts_are_changed_by_whoever_has_seen_them_last() {
    let mut service = RedfishClient::new("generic/redfish");
    let accounts = "/redfish/v1/AccountService/Accounts";
    let new = json!({"UserName": "guest", "Password": "12345678", "RoleId": "ReadOnly"}).to_string();
    let (status, head, account) = service.ask("POST", accounts, LOGIN, &new);
    assert!(status == 201 && head.contains(&format!("Location: {accounts}/2")), "{head}");
    assert_eq!(account["Password"], Value::Null);
    let guest = "Authorization: Basic Z3Vlc3Q6MTIzNDU2Nzg=\r\n";
    let reset = format!("{SYSTEMS}/1/Actions/ComputerSystem.Reset");
    assert_eq!(service.ask("POST", &reset, guest, r#"{"ResetType":"ForceOff"}"#).0, 403);
    let uri = format!("{accounts}/2");
    let tag = account["@odata.etag"].as_str().unwrap();
    let change = |service: &mut RedfishClient, body: &str| {
        let headers = format!("{LOGIN}If-Match: {tag}\r\n");
        service.ask("PATCH", &uri, &headers, body).0
    };
    assert_eq!(change(&mut service, r#"{"Id":"9"}"#), 400);
    assert_eq!(change(&mut service, r#"{"RoleId":"Operator","Id":"9"}"#), 200, "what can be changed is");
    assert_eq!(change(&mut service, r#"{"RoleId":"ReadOnly"}"#), 412, "somebody has changed it");
    let other = format!("{LOGIN}If-Match: {tag}x\r\n");
    assert_eq!(service.ask("PATCH", &uri, &other, r#"{"RoleId":"ReadOnly"}"#).0, 412, "that is another one");
    assert_eq!(service.ask("DELETE", &uri, LOGIN, "").0, 204);
    assert_eq!(service.ask("GET", SYSTEMS, guest, "").0, 401);
}

#[test]
fn a_task_runs_until_the_plug_has_moved() {
    let mut service = RedfishClient::with("tasks = true");
    let target = format!("{SYSTEMS}/1/Actions/ComputerSystem.Reset");
    let (status, _, task) = service.ask("POST", &target, LOGIN, r#"{"ResetType":"ForceOff"}"#);
    let monitor = task["TaskMonitor"].as_str().unwrap();
    assert_eq!((status, service.get(monitor).0), (202, 202));
    service.now += Duration::from_secs(1);
    assert_eq!(service.get(monitor).0, 204);
    assert_eq!(service.get(task["@odata.id"].as_str().unwrap()).2["TaskState"], "Completed");
}

#[test]
fn each_quirk_fits_a_device_of_its_protocol() {
    for quirk in Quirk::all() {
        let id = match quirk.face {
            "redfish" => "generic/redfish",
            "ipmi" => "generic/ipmi-2.0",
            _ => "hpe/ilo2-ribcl",
        };
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(id);
        let shape = format!("quirk={}", quirk.name).parse().unwrap();
        DeviceSpec::load_shaped(&folder, &shape).unwrap_or_else(|error| panic!("{}: {error}", quirk.name));
    }
    assert!(Quirk::named("page").unwrap_err().contains("pages"));
}

#[test]
fn quirks_change_the_answers() {
    let mut service =
        RedfishClient::with("quirks = ['pages', 'power-in-chassis', 'if-match-on-patch', 'unfinished-401']");
    let first = service.get(SYSTEMS).2;
    let second = service.get(first["Members@odata.nextLink"].as_str().unwrap()).2;
    assert_eq!(first["Members"], json!([{"@odata.id": format!("{SYSTEMS}/1")}]));
    assert_eq!(second["Members"], json!([{"@odata.id": format!("{SYSTEMS}/2")}]));
    assert!(second.get("Members@odata.nextLink").is_none());
    assert_eq!(service.power("1"), "Off");
    assert_eq!(service.get("/redfish/v1/Chassis/1").2["PowerState"], "On");
    assert_eq!(service.ask("PATCH", &format!("{SYSTEMS}/1"), LOGIN, "{}").0, 428);
    let reply =
        String::from_utf8(service.send(format!("GET {SYSTEMS} HTTP/1.1\r\nHost: bmc\r\n\r\n").as_bytes()))
            .unwrap();
    assert!(reply.contains("Transfer-Encoding: chunked") && !reply.ends_with("0\r\n\r\n"), "{reply}");
}

#[test]
fn wrong_logins_lock_everybody_out() {
    let mut service = RedfishClient::with("wrong-logins = { delay = '0s', tries = 2, lockout = '10s' }");
    for _ in 0..2 {
        assert_eq!(service.ask("GET", SYSTEMS, "Authorization: Basic bGFiOm5v\r\n", "").0, 401);
    }
    assert_eq!(service.get(SYSTEMS).0, 401);
    service.now += Duration::from_secs(10);
    assert_eq!(service.get(SYSTEMS).0, 200);
}

#[test]
fn faults_change_the_answer() {
    let faulty = |fault: &str| {
        let mut service = RedfishClient::new("generic/redfish");
        service.device.set_faults(Fault::parse_all(fault).unwrap());
        service.get(&format!("{SYSTEMS}/1"))
    };
    assert_eq!(faulty("others-state").2["PowerState"], "Off");
    assert_eq!(faulty("state(powering-off)").2["PowerState"], "PoweringOff");
    assert_eq!(faulty("state(no-power-state)").2["PowerState"], Value::Null);
    assert_eq!(faulty("error(http-503)").0, 503);
    let (status, _, body) = faulty("error-with-body(http-500)");
    assert_eq!((status, &body["PowerState"]), (500, &json!("On")));
    assert_eq!(faulty("plug-absent").0, 404);
    assert_eq!(faulty("empty"), (200, faulty("empty").1, Value::Null));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    /// The service survives any input, however it is split.
    #[test]
    fn any_bytes_are_survived(
        pieces in proptest::collection::vec(
            prop_oneof![
                proptest::collection::vec(any::<u8>(), 0..40),
                proptest::sample::select(vec![
                    &b"GET /redfish/v1/Systems/1 HTTP/1.1\r\n"[..],
                    b"POST /redfish/v1/Systems/1/Actions/ComputerSystem.Reset HTTP/1.1\r\n",
                    b"Authorization: Basic bGFiOmZlbmNlbGFi\r\n",
                    b"Content-Length: 24\r\n",
                    b"Transfer-Encoding: chunked\r\n",
                    b"\r\n",
                    b"{\"ResetType\":\"ForceOff\"}",
                    b"5\r\nabcde\r\n0\r\n",
                ]).prop_map(<[u8]>::to_vec),
            ],
            0..12,
        ),
        fault in proptest::sample::select(vec!["", "short(3)", "longer(9)", "other-object", "value(7)", "split(9)@from-device"]),
    ) {
        let mut service = RedfishClient::new("openbmc/redfish-hypervisor");
        service.device.set_faults(Fault::parse_all(fault).unwrap());
        for piece in &pieces {
            service.send(piece);
        }
        service.device.clear_faults();
        service.now += Duration::from_secs(120);
        // The remaining output, and the end of the stream.
        service.send(&[]);
        service.connect();
        prop_assert!(service.get(SYSTEMS).0 == 200);
    }
}
