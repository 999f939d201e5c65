//! `fence_redfish` against a scripted service with two systems.
//!
//! No device of the corpus can play these cases, because its links always follow from its plugs. They need
//! links and redirects to other origins, to other systems and out of a proxy's prefix, lists that contradict
//! their counts, and chassis with arbitrary members.

use std::{cell::RefCell, collections::BTreeMap, net::SocketAddr, rc::Rc, time::Duration};

use fencelab_agents::{Invocation, run};
use fencelab_link::{
    StreamTransport,
    memory::{MemoryWorld, Peer},
};
use fencelab_wire::http::{Request, RequestParser, Response};
use serde_json::{Value, json};

const LIST: &str = "/redfish/v1/Systems";
const ONE: &str = "/redfish/v1/Systems/1";
const TWO: &str = "/redfish/v1/Systems/2";
const RESET: &str = "/Actions/ComputerSystem.Reset";
const CHASSIS: &str = "/redfish/v1/Chassis/1";
const NAMES_TWO: &str = "systems_uri=/redfish/v1/Systems/2";

/// A scripted Redfish service with arbitrary resources and redirects. By default, it lists only system 1.
#[derive(Default)]
struct ScriptedService {
    resources: BTreeMap<String, Value>,
    redirects: BTreeMap<String, String>,
    output: Vec<(SocketAddr, Vec<u8>)>,
}

fn link(path: &str) -> Value {
    json!({"@odata.id": path})
}

impl ScriptedService {
    fn new() -> Self {
        let system =
            |path| json!({"@odata.id": path, "PowerState": "On", "Links": {"Chassis": [link(CHASSIS)]}});
        Self::default()
            .with("/redfish/v1/", json!({"Systems": link(LIST)}))
            .with(LIST, json!({"Members": [link(ONE)]}))
            .with(ONE, system(ONE))
            .with(TWO, system(TWO))
    }

    /// Adds properties to a resource.
    fn with(mut self, path: &str, properties: Value) -> Self {
        let resource = self.resources.entry(path.to_owned()).or_default();
        for (name, value) in properties.as_object().unwrap() {
            resource[name] = value.clone();
        }
        self
    }

    fn redirect(mut self, from: &str, to: &str) -> Self {
        self.redirects.insert(from.to_owned(), to.to_owned());
        self
    }

    fn answer(&mut self, request: &Request) -> Response {
        if let Some(to) = self.redirects.get(&request.target) {
            return Response::new(308).with_header("Location", to);
        }
        let path = request.target.strip_suffix(RESET).unwrap_or(&request.target);
        let Some(resource) = self.resources.get_mut(path) else { return Response::new(404) };
        if request.method == "POST" {
            resource["PowerState"] = json!("Off");
            return Response::new(204);
        }
        Response { body: resource.to_string().into_bytes(), ..Response::new(200) }
    }

    /// Runs `off`, and returns the exit code and the systems that are off afterwards.
    fn fence(self, options: &str) -> (i32, Vec<&'static str>) {
        let service = Rc::new(RefCell::new(self));
        let mut world = MemoryWorld::new(0);
        world.route("bmc", 443, service.clone());
        let stdin = Some(format!("action=off\nip=bmc\nusername=u\npassword=secret\n{options}"));
        let outcome =
            run(&Invocation { program: "fence_redfish".into(), stdin, ..Invocation::default() }, &mut world);
        eprintln!("{}", outcome.stderr);
        let is_off = |path: &&str| service.borrow().resources[*path]["PowerState"] == "Off";
        (outcome.exit, [ONE, TWO].into_iter().filter(is_off).collect())
    }
}

impl Peer for ScriptedService {
    fn deliver(&mut self, _: Duration, from: SocketAddr, bytes: &[u8]) {
        let mut requests = RequestParser::default();
        requests.feed(bytes);
        if let Ok(Some(request)) = requests.take() {
            let bytes = self.answer(&request).to_bytes(false);
            self.output.push((from, bytes));
        }
    }

    fn next(&self) -> Option<Duration> {
        self.output.first().map(|_| Duration::ZERO)
    }

    fn take(&mut self, _: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        std::mem::take(&mut self.output)
    }

    fn connect(&mut self, _: Duration, _: SocketAddr, _: &StreamTransport) -> bool {
        true
    }
}

const REFUSED: (i32, Vec<&str>) = (1, Vec::new());
const OTHER_ORIGINS: [&str; 4] = ["https://other", "//other", "https://bmc:8443", "http://bmc"];

#[test]
fn links_to_the_device_are_followed_in_every_form() {
    for member in [&format!("//bmc{TWO}"), &format!("https://BMC:443{TWO}"), "Systems/2"] {
        assert_eq!(
            ScriptedService::new().with(LIST, json!({"Members": [link(member)]})).fence(""),
            (0, vec![TWO]),
            "{member}"
        );
    }
}

#[test]
fn links_and_redirects_to_another_origin_are_refused() {
    for origin in OTHER_ORIGINS {
        let at = |path: &str| format!("{origin}{path}");
        for (service, options) in [
            (ScriptedService::new().with("/redfish/v1/", json!({"Systems": link(&at(LIST))})), ""),
            (ScriptedService::new().with(LIST, json!({"Members": [link(&at(ONE))]})), ""),
            (
                ScriptedService::new().redirect("/node2/redfish/v1/", &at("/redfish/v1/")),
                "redfish_uri=/node2/redfish/v1",
            ),
            (ScriptedService::new().redirect(TWO, &at(ONE)), NAMES_TWO),
            (
                ScriptedService::new().redirect(&format!("{TWO}{RESET}"), &at(&format!("{ONE}{RESET}"))),
                NAMES_TWO,
            ),
        ] {
            assert_eq!(service.fence(options), REFUSED, "{origin} {options}");
        }
    }
}

#[test]
fn a_device_may_use_another_name_to_correct_a_slash() {
    let service = ScriptedService::new().redirect(&format!("{TWO}/"), &format!("https://own-name{TWO}"));
    assert_eq!(service.fence(&format!("{NAMES_TWO}/")), (0, vec![TWO]));
}

#[test]
fn an_alias_is_followed() {
    let alias = format!("{LIST}/Self");
    assert_eq!(
        ScriptedService::new().redirect(&alias, TWO).fence(&format!("systems_uri={alias}")),
        (0, vec![TWO])
    );
    let listed = ScriptedService::new().redirect(&alias, TWO).with(LIST, json!({"Members": [link(&alias)]}));
    assert_eq!(listed.fence(""), (0, vec![TWO]));
}

#[test]
fn a_named_system_is_never_exchanged_for_another() {
    let reset_one = format!("{ONE}{RESET}");
    assert_eq!(ScriptedService::new().redirect(TWO, LIST).fence(NAMES_TWO), REFUSED);
    assert_eq!(
        ScriptedService::new().redirect(&format!("{TWO}{RESET}"), &reset_one).fence(NAMES_TWO),
        REFUSED
    );
    for origin in OTHER_ORIGINS.into_iter().chain([""]) {
        let actions =
            json!({"Actions": {"#ComputerSystem.Reset": {"target": format!("{origin}{reset_one}")}}});
        assert_eq!(ScriptedService::new().with(TWO, actions).fence(NAMES_TWO), (0, vec![TWO]), "{origin}");
    }
    let proxy = ScriptedService::new().with("/node2/redfish/v1/", json!({"Systems": link(LIST)}));
    assert_eq!(proxy.fence("redfish_uri=/node2/redfish/v1"), REFUSED);
}

#[test]
fn a_redirect_to_another_machine_of_the_same_host_is_refused() {
    let both = json!({"Members": [link(ONE), link(TWO)]});
    assert_eq!(ScriptedService::new().with(LIST, both).redirect(TWO, ONE).fence(NAMES_TWO), REFUSED);
    assert_eq!(ScriptedService::new().redirect(LIST, "/absent").redirect(TWO, ONE).fence(NAMES_TWO), REFUSED);
    for root in ["/node2/redfish/v1", "/node2/rest/v1", "/node2"] {
        let proxy = ScriptedService::new().redirect(&format!("{root}/"), "/redfish/v1/");
        assert_eq!(proxy.fence(&format!("redfish_uri={root}")), REFUSED, "{root}");
    }
    let named = format!("/node2{ONE}");
    assert_eq!(ScriptedService::new().redirect(&named, ONE).fence(&format!("systems_uri={named}")), REFUSED);
}

#[test]
fn no_system_is_chosen_from_a_part_of_the_list() {
    for rest in [
        json!({"Members@odata.count": 2}),
        json!({"Members@odata.count": "2"}),
        json!({"@odata.count": "many"}),
        json!({"Members@odata.nextLink": "?$skip=1"}),
        json!({"@odata.nextLink": "?$skip=1"}),
        json!({"Members@odata.nextLink": "//other/page"}),
        json!({"Members@odata.nextLink": LIST}),
        json!({"Members@odata.nextLink": 2}),
    ] {
        let service =
            ScriptedService::new().with(&format!("{LIST}?$skip=1"), json!({"Members": [link(TWO)]}));
        assert_eq!(service.with(LIST, rest.clone()).fence(""), REFUSED, "{rest}");
    }
}

#[test]
fn only_a_chassis_of_its_own_contradicts_a_system() {
    for (kind, housed, listed, exit) in [
        ("RackMount", vec![TWO], 2, 1),
        ("RackMount", vec![], 1, 1),
        ("RackMount", vec![], 2, 0),
        ("RackMount", vec![ONE, TWO], 2, 0),
        ("Enclosure", vec![], 1, 0),
        ("Enclosure", vec![TWO], 1, 0),
    ] {
        let links = json!({"ComputerSystems": housed.iter().copied().map(link).collect::<Vec<_>>()});
        let service = ScriptedService::new()
            .with(CHASSIS, json!({"PowerState": "On", "ChassisType": kind, "Links": links}))
            .with(LIST, json!({"Members": &[TWO, ONE].map(link)[..listed]}));
        assert_eq!(service.fence(NAMES_TWO), (exit, vec![TWO]), "{kind} {housed:?} {listed}");
    }
}
