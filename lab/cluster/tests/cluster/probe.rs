//! `fencelab check --probe` asks emulated devices with the installed agents of ClusterLabs.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::net::TcpListener;
use std::process::Stdio;
use std::sync::Arc;

use fencelab_devices::{Credentials, Device, DeviceSpec, Power};
use fencelab_peers::HANG_LIMIT;
use fencelab_serve::{BoundEndpoint, DeviceHandle};
use fencelab_suites::model::metadata::AgentMetadata;
use fencelab_suites::rehearsal::FittedDevice;
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::process::{fencelab, run};
use crate::support::guard::find;

/// An emulated device on loopback, with options that reach it.
struct ServedDevice {
    agent: String,
    options: BTreeMap<String, String>,
    endpoint: BoundEndpoint,
    _runtime: Runtime,
}

impl ServedDevice {
    /// Serves a device for an agent. The node `cedar` has its first plug.
    fn start(spec: &Arc<DeviceSpec>, agent: &str) -> Self {
        let printed = run(std::process::Command::new(format!("/usr/sbin/{agent}")).args(["-o", "metadata"]));
        let metadata = AgentMetadata::parse(&String::from_utf8_lossy(&printed.stdout)).unwrap();
        let fitted = FittedDevice { spec: Arc::clone(spec), plugs: Vec::new() };
        // A BMC that speaks both versions of IPMI would otherwise get the agent's default, 1.5.
        let given = BTreeMap::from([("lanplus".to_owned(), "1".to_owned())]);
        let fitted = fitted.options(&given, &metadata, &Credentials::default());

        let runtime = Runtime::new().unwrap();
        let _entered = runtime.enter();
        let device = DeviceHandle::new(Device::new(Arc::clone(spec), &Credentials::default(), 1));
        let endpoint = BoundEndpoint::share(&device, fitted.face, "127.0.0.1:0".parse().unwrap()).unwrap();

        let mut options = fitted.values;
        options.insert("ip".to_owned(), "127.0.0.1".to_owned());
        options.insert("ipport".to_owned(), endpoint.address.port().to_string());
        options.insert(
            "pcmk_host_map".to_owned(),
            format!("cedar:{}", spec.plant.plugs[0].0.replace(':', "\\:")),
        );
        Self { agent: agent.to_owned(), options, endpoint, _runtime: runtime }
    }

    /// Probes it with some options changed, and checks that no plug has moved. An empty value removes an option.
    fn probe(&self, changes: &[(&str, &str)]) -> Value {
        let mut options = self.options.clone();
        options.extend(changes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        options.retain(|_, value| !value.is_empty());
        let pairs = options.iter().map(|(name, value)| {
            format!("<nvpair id='{name}' name='{name}' value='{}'/>", value.replace('\'', "&apos;"))
        });
        let cib = format!(
            "<cib><configuration><nodes><node id='1' uname='alder'/><node id='3' uname='cedar'/></nodes><resources>\
             <primitive id='d' class='stonith' type='{}'><instance_attributes id='a'>{}</instance_attributes></primitive>\
             </resources></configuration><status><node_state id='3' uname='cedar' in_ccm='true' crmd='online'/></status></cib>",
            self.agent,
            String::from_iter(pairs)
        );
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("cib.xml"), cib).unwrap();

        let output = run(fencelab()
            .args(["check", "cib.xml", "--probe", "--no-rehearsal", "--json"])
            .current_dir(&folder));
        let announced = String::from_utf8_lossy(&output.stderr);
        assert!(announced.contains(&format!("d: {} contacts 127.0.0.1", self.agent)), "{announced}");
        assert!(self.endpoint.with(|device, _| device.orders().is_empty()), "{} has switched", self.agent);
        assert!(!String::from_utf8_lossy(&output.stdout).contains(WRONG_PASSWORD));
        serde_json::from_slice(&output.stdout).unwrap()
    }
}

const WRONG_PASSWORD: &str = "Wr0ng-Pw-9";
/// The agents of Debian 12 that fail on a healthy device with the options of these tests. The monitors of the first two
/// always do.
const FAIL_WHEN_HEALTHY: [&str; 6] =
    ["fence_cdu", "fence_raritan", "fence_ibmz", "fence_ldom", "fence_lindypdu", "fence_raritan_px3"];
/// The agents that `ip` and `ipport` do not lead to the device.
const WITHOUT_PORT: [&str; 4] = ["fence_eps", "fence_skalar", "fence_virt", "fence_xenapi"];

fn state(report: &Value) -> &str {
    report["probe"]["plugs"][0]["state"].as_str().unwrap()
}

fn finding<'a>(report: &'a Value, kind: &str) -> &'a Value {
    let found = report["findings"].as_array().unwrap().iter().find(|finding| finding["kind"] == kind);
    found.unwrap_or_else(|| panic!("there is no {kind} in {report:#}"))
}

#[test]
fn a_plug_that_is_off_or_missing_is_shown_beside_those_of_the_device() {
    let device = ServedDevice::start(&find("vmware/vcenter-rest"), "fence_vmware_rest");
    assert_eq!(state(&device.probe(&[])), "on");

    let report = device.probe(&[("pcmk_host_map", "cedar:old")]);
    assert_eq!(
        finding(&report, "plug-unknown")["reason"],
        "d fences cedar through the plug old, but the device has no such plug. The device lists node1, node2 and node3."
    );

    device.endpoint.with(|device, now| device.plant_mut().set(now, "node1", Power::Off));
    assert_eq!(finding(&device.probe(&[]), "plug-off")["severity"], "error");
}

#[test]
fn a_missing_option_is_found_by_trying_it() {
    let device = ServedDevice::start(&find("hpe/ilo4"), "fence_ipmilan");

    let report = device.probe(&[("lanplus", ""), ("cipher", "3")]);
    assert_eq!(finding(&report, "probe-failed")["fix"]["pcs"][0], "pcs stonith update d lanplus=1");
}

#[test]
fn with_the_printed_fix_the_agent_switches_the_named_outlet_and_no_other() {
    let folder = crate::process::workspace().join("transcripts/corpus/apc/rpdu");
    let spec = fencelab_devices::ParsedDescription::read(&folder)
        .unwrap()
        .shaped(&"variant=only-v1".parse().unwrap())
        .unwrap();
    let device = ServedDevice::start(&spec, "fence_apc_snmp");
    let report = device.probe(&[("snmp_version", "2c"), ("pcmk_host_map", "cedar:3")]);
    let command = finding(&report, "probe-failed")["fix"]["pcs"][0].as_str().unwrap();
    let version = command.strip_prefix("pcs stonith update d snmp_version=").unwrap();

    let mut agent = std::process::Command::new("/usr/sbin/fence_apc_snmp");
    agent.args(["--action=off", "--plug=3", "--snmp-version", version]);
    agent.args(["ip", "ipport", "community"].map(|name| format!("--{name}={}", device.options[name])));
    assert!(run(&mut agent).status.success());

    let plugs_that_are_off = device.endpoint.with(|device, _| {
        let plugs = device.plant().plugs().iter().filter(|plug| plug.power() == Power::Off);
        Vec::from_iter(plugs.map(|plug| plug.name().to_owned()))
    });
    assert_eq!(plugs_that_are_off, ["3"]);
}

#[test]
fn the_label_of_a_plug_is_compared_with_the_names_of_the_nodes() {
    let device = ServedDevice::start(&find("apc/rpdu"), "fence_apc_snmp");
    let address = device.endpoint.address.to_string();
    let label = [".1.3.6.1.4.1.318.1.1.12.3.4.1.1.2.1", "s", "alder"];
    let mut snmpset = std::process::Command::new("snmpset");
    assert!(
        run(snmpset.args(["-v1", "-c", &device.options["community"], &address]).args(label)).status.success()
    );

    assert_eq!(finding(&device.probe(&[]), "crossed-names")["nodes"], serde_json::json!(["cedar"]));
}

#[test]
fn a_wrong_password_is_named_by_the_built_in_agent() {
    let device = ServedDevice::start(&find("dell/idrac9"), "fence_ipmilan");

    let report = device.probe(&[("password", WRONG_PASSWORD)]);
    assert_eq!(report["probe"]["plugs"][0]["cause"], "login-refused", "{report:#}");
}

#[test]
fn a_redfish_service_sees_a_wrong_password_only_once() {
    let device = ServedDevice::start(&find("generic/redfish"), "fence_redfish");

    let report = device.probe(&[("password", WRONG_PASSWORD), ("systems_uri", "/redfish/v1/Systems/1")]);
    assert_eq!(report["probe"]["plugs"][0]["cause"], "login-refused", "{report:#}");
    assert_eq!(device.endpoint.with(|device, _| device.requests().len()), 1);
}

#[test]
fn the_recorder_shows_a_refused_login_and_the_device_sees_it_at_most_twice() {
    for (model, agent) in [("vmware/vcenter-rest", "fence_vmware_rest"), ("ovirt/engine", "fence_rhevm")] {
        let device = ServedDevice::start(&find(model), agent);

        let report = device.probe(&[("password", WRONG_PASSWORD)]);
        let reason = finding(&report, "probe-failed")["reason"].as_str().unwrap();
        assert!(reason.contains("refuses the login (HTTP status 401)"), "{reason}");
        assert!(device.endpoint.with(|device, _| device.requests().len()) <= 2, "{agent}");
    }
}

#[test]
fn a_password_that_ipmitool_refuses_is_no_refused_login() {
    let device = ServedDevice::start(&find("dell/idrac9"), "fence_ipmilan");

    let report = device.probe(&[("password", &WRONG_PASSWORD.repeat(3))]);
    let reason = finding(&report, "probe-failed")["reason"].as_str().unwrap();
    assert!(reason.contains("at most 20 bytes"), "{reason}");
}

#[test]
fn the_systems_of_a_redfish_service_are_treated_as_plugs() {
    let device = ServedDevice::start(&find("openbmc/redfish-multi-host"), "fence_redfish");
    assert_eq!(state(&device.probe(&[("systems_uri", "/redfish/v1/Systems/system1")])), "on");

    for path in ["", "/redfish/v1/Systems/replaced", "/redfish/v1/Managers/bmc"] {
        let report = device.probe(&[("systems_uri", path)]);
        let unknown = finding(&report, "plug-unknown");
        assert!(unknown["reason"].as_str().unwrap().contains("/redfish/v1/Systems/system4"), "{unknown}");
        assert_eq!(unknown["fix"]["pcs"], serde_json::json!([]));
    }
}

#[test]
fn the_agent_of_a_killed_probe_ends() {
    // The agent waits on this connection without a time limit, so only its end closes it.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let commands = format!(
        "pcs cluster setup c alder birch\npcs stonith create d fence_redfish ip=127.0.0.1 ipport={} username=u password=p pcmk_host_list=alder",
        listener.local_addr().unwrap().port()
    );
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("commands"), commands).unwrap();
    let mut command = fencelab();
    command.args(["check", "commands", "--probe", "--no-rehearsal"]).current_dir(&folder);
    let mut running = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();

    let (mut connection, _) = listener.accept().unwrap();
    running.kill().unwrap();
    running.wait().unwrap();

    connection.set_read_timeout(Some(HANG_LIMIT)).unwrap();
    connection.read_to_end(&mut Vec::new()).unwrap();
}

#[test]
fn an_untrusted_certificate_is_shown_by_a_handshake_and_gets_no_password() {
    let device = ServedDevice::start(&find("vmware/vcenter-rest"), "fence_vmware_rest");

    let report = device.probe(&[("ssl_insecure", ""), ("ssl", "1")]);
    let failure = finding(&report, "probe-failed");
    assert!(failure["reason"].as_str().unwrap().contains("does not trust"), "{report:#}");
    assert!(failure.to_string().contains("its authority is unknown"), "{report:#}");
    assert!(device.endpoint.with(|device, _| device.requests().is_empty()));
}

/// The campaign `long` runs this.
#[test]
fn no_agent_switches_whether_its_device_works_or_fails() {
    let corpus = fencelab_devices::corpus::Corpus::default()
        .and_directory(&crate::process::workspace().join("transcripts/corpus"));
    let mut models = BTreeMap::new();
    for spec in corpus.load_all().unwrap().into_iter().map(|(_, spec)| spec.unwrap()) {
        // The other agents could reach for a cloud, a disk or a multicast group.
        if spec.sandbox.is_none()
            && spec.tls.is_none()
            && spec.faces.iter().all(|face| face.programs().is_empty())
        {
            for agent in spec.agents.iter().filter(|agent| fs::exists(format!("/usr/sbin/{agent}")).unwrap())
            {
                models.entry(agent.clone()).or_insert_with(|| Arc::clone(&spec));
            }
        }
    }
    models.retain(|agent, _| !WITHOUT_PORT.contains(&agent.as_str()));
    assert!(models.len() > 40);

    // Agents with a wrong login mostly wait.
    let models = Vec::from_iter(&models);
    let wrong: Vec<String> = std::thread::scope(|scope| {
        let probe_all = |part: &[(&String, &Arc<DeviceSpec>)]| {
            Vec::from_iter(part.iter().filter_map(|(agent, spec)| probe_twice(agent, spec).err()))
        };
        let threads = Vec::from_iter(models.chunks(8).map(|part| scope.spawn(move || probe_all(part))));
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Probes a device with the right login and with a wrong one, and returns what is wrong with the results.
fn probe_twice(agent: &str, spec: &Arc<DeviceSpec>) -> Result<(), String> {
    let device = ServedDevice::start(spec, agent);
    let quick = [("cipher", "3"), ("pcmk_status_timeout", "30")];
    let healthy = device.probe(&quick);
    if (state(&healthy) == "on") == FAIL_WHEN_HEALTHY.contains(&agent) {
        return Err(format!("{agent} is not as expected on {}: {}", spec.id, healthy["findings"]));
    }
    if FAIL_WHEN_HEALTHY.contains(&agent) {
        return Ok(());
    }

    let failing =
        device.probe(&[quick[0], quick[1], ("password", WRONG_PASSWORD), ("community", WRONG_PASSWORD)]);
    let cause = failing["probe"]["plugs"][0]["cause"].as_str();
    println!("{agent} on {}: with a wrong login, {} ({cause:?})", spec.id, state(&failing));
    match cause {
        None | Some("login-refused") => Ok(()),
        Some(other) => Err(format!(
            "{agent} calls a wrong login {other}: {}",
            finding(&failing, "probe-failed")["reason"]
        )),
    }
}
