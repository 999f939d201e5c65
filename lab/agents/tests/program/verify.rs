//! `verify`, and the evidence of a folder, with small devices and recordings that are written here.

use insta::assert_snapshot;
use serde_json::{Value, json};

use crate::fixture::{Exit, Fixture, Run};
use crate::process::{all_output, fencelab, run, succeed, workspace};

/// Creates a fixture with the device `acme/unit`. `rest` continues its table `[device]`.
pub(crate) fn with_unit(rest: &str) -> Fixture {
    let head = "format = \"1.0\"\n[device]\nvendor = \"ACME\"\nmodel = \"Unit\"\n\
                provenance = { kind = \"described\", from = [\"a test\"] }\n";
    let fixture = Fixture::new();
    fixture.write("transcripts/corpus/acme/unit/device.toml", format!("{head}{rest}"));
    fixture
}

/// Compares a device with a recording, which stays in the file `recording`.
pub(crate) fn verify_device(fixture: &Fixture, device: &str, recording: &str) -> Run {
    fixture.write("recording", recording);
    fixture.run(&format!("verify {device} recording"))
}

/// Compares `acme/unit` with a recording.
pub(crate) fn verify(fixture: &Fixture, recording: &str) -> Run {
    verify_device(fixture, "acme/unit", recording)
}

const PDU: &str = r#"
[plant]
plugs = { count = 4 }
[face.snmp]
object = [
  { oid = "1.3.6.1.2.1.1.2.0", type = "oid", value = "1.3.6.1.4.1.32473.1" },
  { name = "model", oid = "1.3.6.1.4.1.32473.2.0", value = "P4" },
  { name = "volts", oid = "1.3.6.1.4.1.32473.3.0", value = 230 },
  { name = "state", oid = "1.3.6.1.4.1.32473.4.{plug}", shows = { on = 1, off = 2 } },
  { name = "order", oid = "1.3.6.1.4.1.32473.5.{plug}", value = 0, orders = { on = 1, off = 2 } },
]
[[variant]]
name = "two"
what = "is another model"
source = "a test"
agent = "succeeds"
replaces = { "P4" = "P6" }
"#;

/// Returns a walk whose outlets have these indexes. The second is off.
fn walk(indexes: &[&str]) -> String {
    let mut text = String::from("1.3.6.1.2.1.1.2.0|6|E.1\nE.2.0|4|P4\nE.3.0|2|241\n");
    for (place, index) in indexes.iter().enumerate() {
        text += &format!("E.4.{index}|2|{}\n", if place == 1 { 2 } else { 1 });
    }
    text.extend(indexes.iter().map(|index| format!("E.5.{index}|2|0\n")));
    text.replace('E', "1.3.6.1.4.1.32473")
}

/// Creates a fixture with `acme/unit`, and with the walks `same`, `other` and `identity`. The last has no outlets.
pub(crate) fn with_walks() -> Fixture {
    let fixture = with_unit(PDU);
    fixture.write("same", walk(&FOUR));
    fixture.write("other", walk(&FOUR).replace("32473.1\n", "32473.9\n").replace("|2|2\n", "|4|off\n"));
    fixture.write("identity", "1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.32473.1\n");
    fixture
}

const FOUR: [&str; 4] = ["1", "2", "3", "4"];

#[test]
fn a_walk_fits_with_other_powers_loads_and_numbers_of_outlets() {
    let fixture = with_unit(PDU);
    verify(&fixture, &walk(&FOUR)).assert_success().assert_prints("fits: nothing differs");
    fixture
        .run("verify acme/unit recording --strict")
        .assert_success()
        .assert_prints("8 facts about switching, 1 about identity");
    verify(&fixture, &walk(&["1", "2", "3", "4", "5", "6"]).replace("P4", "P6"))
        .assert_success()
        .assert_prints("(plugs=6,variant=two)");
    verify(&fixture, &walk(&FOUR)).assert_success().assert_prints("acme/unit and");
    fixture
        .run("verify acme/unit recording --variant two")
        .assert_success()
        .assert_prints("model: recorded \"P4\", emulated \"P6\"");
    fixture
        .run("verify acme/unit recording --variant two --strict")
        .assert_exit(Exit::Findings)
        .assert_prints("another model or firmware");
    fixture.run("verify acme/unit recording --variant three").assert_exit(Exit::Input).assert_prints("three");
}

#[test]
fn a_walk_with_another_index_code_type_or_vendor_differs() {
    let fixture = with_unit(PDU);
    for indexes in [&["0", "1", "2", "3"][..], &["2", "3"], &["1", "3"], &["1.1", "1.2"], &["101", "102"]] {
        verify(&fixture, &walk(indexes)).assert_exit(Exit::Findings).assert_prints("the indexes of state");
    }
    verify(&fixture, &walk(&FOUR).replace(".4.2|2|2", ".4.2|2|0"))
        .assert_exit(Exit::Findings)
        .assert_prints(".4.2 = 0, emulated 1");
    verify(&fixture, &walk(&FOUR).replace(".5.1|2|", ".5.1|66|"))
        .assert_exit(Exit::Findings)
        .assert_prints("the type of order");
    verify(&fixture, &walk(&FOUR).replace("32473.1\n", "32473.9\n"))
        .assert_exit(Exit::Findings)
        .assert_prints("differs in identity");
    verify(&fixture, &walk(&FOUR).replace("32473", "99"))
        .assert_exit(Exit::Findings)
        .assert_prints("another vendor");
}

#[test]
fn a_plug_may_change_during_a_walk_but_codes_may_not_be_swapped() {
    let fixture = with_unit(&PDU.replace("value = 0,", "shows = { on = 1, off = 2 },"));
    let with_orders = |codes: [u8; 4]| {
        FOUR.iter().zip(codes).fold(walk(&FOUR), |text, (index, code)| {
            text.replace(&format!(".5.{index}|2|0"), &format!(".5.{index}|2|{code}"))
        })
    };
    verify(&fixture, &with_orders([1, 2, 2, 1])).assert_success().assert_prints("contradicts itself");
    verify(&fixture, &with_orders([2, 1, 2, 2]))
        .assert_exit(Exit::Findings)
        .assert_prints("differs in behaviour that affects switching");
}

#[test]
fn every_code_of_a_family_for_on_and_off_is_known() {
    let fixture = with_unit("[plant]\nplugs = { count = 4 }\n[face.snmp]\nfamily = \"servertech-sentry3\"\n");
    let walk = |reasons: [u8; 4]| {
        let mut text = String::from("1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.1718.3\n");
        for (column, codes) in [(5, [1, 1, 0, 0]), (10, reasons), (11, [0; 4])] {
            for (outlet, code) in (1..).zip(codes) {
                text += &format!("1.3.6.1.4.1.1718.3.2.3.1.{column}.1.1.{outlet}|2|{code}\n");
            }
        }
        text
    };
    verify(&fixture, &walk([1, 3, 0, 2])).assert_success().assert_prints("fits: nothing differs");
    verify(&fixture, &walk([0, 2, 1, 3])).assert_exit(Exit::Findings).assert_prints("outletControlState");
    verify(&fixture, &walk([0, 2, 1, 2]))
        .assert_success()
        .assert_prints("contradicts the other status objects");
}

#[test]
fn a_walk_that_speaks_against_switching_fits_only_in_part() {
    let fixture = with_unit("[plant]\nplugs = { count = 4 }\n[face.snmp]\nfamily = \"eaton-epdu\"\n");
    let mut walk = String::from("1.3.6.1.2.1.1.2.0|6|1.3.6.1.4.1.534.6.6.7\n");
    for (column, value) in [
        ("1.1.3", "4|A"),
        ("5.1.3", "2|96"),
        ("6.1.2", "2|1"),
        ("6.1.3", "2|-1"),
        ("6.1.4", "2|-1"),
        ("6.1.9", "2|1"),
    ] {
        walk.extend((1..=4).map(|outlet| format!("1.3.6.1.4.1.534.6.6.7.6.{column}.0.{outlet}|{value}\n")));
    }
    verify(&fixture, &walk).assert_success().assert_prints("fits: nothing differs");
    for (from, to, words) in [
        ("6.1.2.0.N|2|1", "6.1.2.0.N|2|2", "as on or off"),
        ("6.1.2.0.N|2|1", "6.1.2.0.N|2|0", "draw power"),
        ("6.1.9.0.N|2|1", "6.1.9.0.N|2|2", "none of its outlets"),
        ("6.1.3.0.N|", "6.1.33.0.N|", "lacks the object"),
        ("1.1.3.0.N|", "1.1.3.0.1N|", "different indexes"),
    ] {
        let change =
            |text: String, outlet: &&str| text.replace(&from.replace('N', outlet), &to.replace('N', outlet));
        fixture.write("recording", FOUR.iter().fold(walk.clone(), change));
        fixture.run("verify acme/unit recording --strict").assert_exit(Exit::Untested).assert_prints(words);
    }
}

#[test]
fn a_walk_without_outlets_is_no_evidence_for_switching() {
    let fixture = with_unit(PDU);
    verify(&fixture, &walk(&[])).assert_exit(Exit::Untested).assert_prints("switching was not compared");
    fixture
        .run("verify acme/unit recording --strict")
        .assert_exit(Exit::Untested)
        .assert_prints("fits in part");
    let metered: String =
        walk(&FOUR).split_inclusive('\n').filter(|line| !line.contains("32473.5.")).collect();
    verify(&fixture, &metered)
        .assert_exit(Exit::Untested)
        .assert_prints("no object that accepts power commands");
    verify(&fixture, "1.3.6.1.2.1.1.1.0|4|Some PDU\n")
        .assert_exit(Exit::Untested)
        .assert_prints("not compared: the recording shows nothing");
}

#[test]
fn the_regression_suite_verifies_the_evidence_of_a_folder() {
    let fixture = with_unit(&format!("agents = [\"fence_apc_snmp\"]\nevidence = [\"walk.jsonl\"]\n{PDU}"));
    for (name, text, exit) in [
        ("evidence_with_more_outlets", walk(&["1", "2", "3", "4", "5"]), Exit::Success),
        ("evidence_of_another_vendor", walk(&FOUR).replace("32473", "99"), Exit::Findings),
        ("evidence_with_other_indexes", walk(&["0", "1", "2", "3"]), Exit::Findings),
        ("evidence_with_another_type", walk(&FOUR).replace("|2|241", "|66|241"), Exit::Findings),
        ("evidence_without_outlets", walk(&[]), Exit::Untested),
    ] {
        fixture.write("walk", text);
        fixture.run("import walk --force -o transcripts/corpus/acme/unit/walk.jsonl").assert_success();

        let run = fixture.run("test acme/unit --suite regression --agent builtin");

        assert_snapshot!(name, run.assert_exit(exit));
    }
}

#[test]
fn a_variable_can_name_the_corpus() {
    let fixture = with_unit(PDU);
    std::fs::rename(fixture.path("transcripts/corpus"), fixture.path("mine")).unwrap();
    fixture.write("walk", walk(&FOUR));

    let run = fixture.run_command(fixture.command("verify acme/unit walk").env("FENCELAB_CORPUS", "mine"));

    run.assert_success().assert_prints("fits: nothing differs");
}

#[test]
fn the_first_argument_is_a_device_or_a_recording() {
    let fixture = with_unit(PDU);
    for name in ["unit", "acme/unit/walk"] {
        fixture.write(name, walk(&FOUR));
    }
    for device in ["acme/unit", "transcripts/corpus/acme/unit", "transcripts/corpus/acme/unit/device.toml"] {
        fixture
            .run(&format!("verify {device} acme/unit/walk"))
            .assert_success()
            .assert_prints("fits: nothing differs");
    }
    fixture
        .run("verify transcripts/corpus/acme/unit")
        .assert_exit(Exit::Usage)
        .assert_prints("name a recording");
    fixture.run("verify acme/unti unit").assert_exit(Exit::Input).assert_prints("did you mean `acme/unit`");
    let text = fixture.run("verify unit --json").assert_success().text();
    let ranking: Value = serde_json::from_str(&text).unwrap();
    let devices = ranking["recordings"][0]["devices"].as_array().unwrap();
    assert_eq!((&devices[0]["id"], &devices[0]["verdict"]), (&json!("acme/unit"), &json!("fits")));
    assert!(devices.len() > 10 && devices[1..].iter().all(|device| device["accepted"] == false), "{text}");
}

#[test]
fn a_crawl_is_compared_by_its_vendor_addresses_and_resets() {
    let fixture =
        with_unit("[plant]\nplugs = [{ name = \"1\" }]\n[face.redfish]\nresets = [\"On\", \"ForceOff\"]\n");
    let link = |path: &str| json!({"@odata.id": format!("/redfish/v1/{path}")});
    let root = json!({
        "@odata.id": "/redfish/v1/", "@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot", "Vendor": "Acme Inc.",
        "Systems": link("Systems"), "Links": {"Sessions": link("SessionService/Sessions")},
    });
    let systems = json!({"@odata.id": "/redfish/v1/Systems", "Members": [link("Systems/1")]});
    let system = json!({
        "@odata.id": "/redfish/v1/Systems/1", "PowerState": "Off", "SerialNumber": "X77", "HostName": "db",
        "Actions": {"#ComputerSystem.Reset": {
            "target": "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset",
            "ResetType@Redfish.AllowableValues": ["ForceOff", "On"],
        }},
    });
    for (from, to, exit, words) in [
        ("db", "web", Exit::Success, "HostName"),
        ("Systems/1", "Systems/X77", Exit::Success, "fits: nothing differs"),
        ("Systems/1", "Systems/Self", Exit::Findings, "the list of systems"),
        ("Acme Inc.", "Other", Exit::Findings, "another vendor"),
        ("\"Vendor\"", "\"Name\"", Exit::Untested, "unidentified"),
        ("\"On\"]", "\"On\",\"Nmi\"]", Exit::Findings, "recorded ForceOff Nmi On, emulated ForceOff On"),
        ("ResetType@Redfish.AllowableValues", "Other", Exit::Findings, "recorded no list"),
        ("SessionService/Sessions", "Logins", Exit::Findings, "the login"),
        ("Actions/ComputerSystem.Reset", "Reset", Exit::Findings, "target of"),
        ("ForceOff", "Nmi", Exit::Findings, "allows no known value"),
        ("\"target\"", "\"title\"", Exit::Findings, "has no target"),
    ] {
        for (folder, resource) in [("", &root), ("Systems/", &systems), ("Systems/1/", &system)] {
            fixture.write(&format!("crawl/{folder}index.json"), resource.to_string().replace(from, to));
        }
        fixture.run("verify acme/unit crawl").assert_exit(exit).assert_prints(words);
    }
}

#[test]
fn a_bmc_of_another_vendor_is_rejected_although_its_power_works_alike() {
    let file = workspace().join("transcripts/corpus/openipmi/ipmi_sim/lanplus.jsonl");
    let verify = |device: &str| run(fencelab().args(["verify", device]).arg(&file));
    let other = verify("dell/idrac9");
    assert_eq!(other.status.code(), Some(1));
    assert!(
        all_output(&other).contains("the manufacturer's number: recorded 4753"),
        "{}",
        all_output(&other)
    );
    assert_eq!(verify("openipmi/ipmi_sim").status.code(), Some(0));
}

const CONSOLE: &str = r#"
[plant]
plugs = { count = 2 }
[face.console]
over = ["telnet"]
words = { on = "ON", off = "OFF" }
plug = { name = "Outlet {plug}" }
login = { user = "user: ", password = "password: " }
[[face.console.mode]]
name = "cli"
prompt = "pdu> "
command = [
  { match = "list", say = "{% for p in plugs %}{{ p.id }} {{ p.name }} is {{ p.shows }}\n{% endfor %}" },
  { match = 'off (?<plug>\d+)', orders = "off", say = "Command accepted\n" },
]
"#;

/// Returns a transcript without marks. Its texts are those of the device and of the client in turn.
pub(crate) fn dialogue(protocol: &str, texts: &[&str]) -> String {
    let link = json!({"protocol": protocol, "transport": "tcp", "port": 23});
    let header =
        json!({"transcript": "1.0", "device": {"vendor": "unknown", "model": "unknown"}, "link": link});
    let mut lines = vec![header, json!({"t": 0, "s": 1, "open": {}})];
    for (index, text) in texts.iter().enumerate().filter(|(_, text)| !text.is_empty()) {
        lines.push(json!({"t": index, "s": 1, "from": if index % 2 == 0 { "device" } else { "agent" }, "text": text}));
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

#[test]
fn a_console_log_needs_no_marks() {
    let fixture = with_unit(CONSOLE);
    let list = |third: &str| format!("list\r\n1 web is OFF\r\n2 db is ON\r\n3 mail is {third}\r\npdu> ");
    let log = dialogue(
        "telnet",
        &[
            "user: ",
            "root\r\n",
            "root\r\npassword: ",
            "********\r\n",
            "\r\npdu> ",
            "list\r\n",
            &list("ON"),
            "off 3\r\n",
            "off 3\r\nCommand accepted\r\npdu> ",
            "list\r\n",
            &list("OFF"),
        ],
    );
    verify(&fixture, &log).assert_success().assert_prints("acme/unit (plugs=3)");
    fixture
        .run("verify acme/unit recording --strict")
        .assert_success()
        .assert_prints("fits: nothing differs");
    for (from, to, words) in [
        ("pdu> ", "SN# 17> ", "the prompt: recorded `SN# 17>`, emulated `pdu>`"),
        ("user: ", "login: ", "the prompt for the user"),
        ("Command accepted", "done", "the answer to `off 3`"),
        ("mail is OFF", "mail is ON", "the power in the answer to `list`"),
        ("off 3", "power off 3", "no such command"),
        (" is ", " = ", "the answer to `list`"),
    ] {
        verify(&fixture, &log.replace(from, to)).assert_exit(Exit::Findings).assert_prints(words);
    }
    let one_sided = format!("pdu> {}off 3\r\nCommand accepted\r\npdu> {}", list("ON"), list("OFF"));
    verify(&fixture, &dialogue("telnet", &[&one_sided]))
        .assert_success()
        .assert_prints("fits: nothing differs");
    verify(&fixture, &dialogue("telnet", &["user: ", "root\r\n", "password: ", "********\r\n", "pdu> "]))
        .assert_exit(Exit::Untested)
        .assert_prints("not compared");
}

#[test]
fn an_http_dialogue_is_compared_by_its_powers_and_orders() {
    let fixture = with_unit(
        r#"
[plant]
plugs = [{ name = "one" }, { name = "two" }]
[face.http]
plain = true
words = { on = "running", off = "stopped" }
request = [
  { match = 'GET /vm/(?<plug>\w+) ?', say = '{"name":"{{ plug.id }}","state":"{{ plug.shows }}"}' },
  { match = 'POST /vm/(?<plug>\w+)/start ?', orders = "on", say = "{}" },
]
"#,
    );
    let request = |line: &str| format!("{line} HTTP/1.1\r\nHost: a\r\n\r\n");
    let answer = |body: &str| format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let state = |word: &str| answer(&json!({"state": word, "name": "mail"}).to_string());
    let read = request("GET /vm/mail");
    let start = request("POST /vm/mail/start");
    let log =
        dialogue("http", &["", &read, &state("stopped"), &start, &answer("{}"), &read, &state("running")]);
    verify(&fixture, &log).assert_success().assert_prints("fits: nothing differs");
    verify(&fixture, &log.replace("running", "stopped"))
        .assert_exit(Exit::Findings)
        .assert_prints("the power in the answer");
    verify(&fixture, &log.replace("/start", "/boot"))
        .assert_exit(Exit::Findings)
        .assert_prints("no such command");
}

/// Returns a transcript of HTTP. Each exchange is a request with its content, and the content of the answer.
fn exchanges(exchanges: &[(&str, &str)]) -> String {
    let message =
        |head: String, body: &str| format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    let mut texts = vec![String::new()];
    for (request, answer) in exchanges {
        let (line, body) = request.split_once('\n').unwrap_or((request, ""));
        texts.push(message(format!("{line} HTTP/1.1\r\nHost: a"), body));
        texts.push(message("HTTP/1.1 200 OK".to_owned(), answer));
    }
    dialogue("https", &texts.iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn only_the_member_that_follows_the_power_is_read() {
    let fixture = with_unit(PDU);
    let state = |running: bool| {
        json!({"Config": {"AttachStdout": true, "Tty": false}, "State": {"Paused": false, "Running": running}})
            .to_string()
    };
    let read = "GET /v1.11/containers/0f0f0f/json";
    let list =
        r#"[{"Names":["/db"],"Id":"1e","Status":"Up 3 days"},{"Id":"0f0f0f","Status":"Exited (1) now"}]"#;
    let recording = |after: &str, list: &str| {
        let kill = ("POST /v1.11/containers/0f0f0f/kill", "");
        exchanges(&[(read, &state(true)), kill, (read, after), ("GET /v1.11/containers/json?all=1", list)])
    };
    verify_device(&fixture, "docker/engine", &recording(&state(false), list))
        .assert_success()
        .assert_prints("fits: nothing differs");
    let words = "recorded `State.Running = true`, emulated `State.Running = false`";
    verify_device(&fixture, "docker/engine", &recording(&state(true), "[]"))
        .assert_exit(Exit::Findings)
        .assert_prints(words);
    verify_device(&fixture, "docker/engine", &recording(&state(false), &list.replace("Exited", "Up")))
        .assert_exit(Exit::Findings)
        .assert_prints("Status = Up");
    let moved = exchanges(&[(read, r#"{"Running":true}"#)]);
    verify_device(&fixture, "docker/engine", &moved)
        .assert_exit(Exit::Findings)
        .assert_prints("recorded no `State.Running`");
}

#[test]
fn the_names_of_a_site_and_the_other_requests_of_a_client_are_no_differences() {
    let fixture = with_unit(PDU);
    let machine = "/api2/json/nodes/rack7/qemu/4711";
    let read = format!("GET {machine}/status/current");
    let recording = |order: &str| {
        exchanges(&[
            (
                "GET /api2/json/nodes/rack7/qemu",
                r#"{"data":[{"status":"stopped","vmid":9},{"vmid":"4711","status":"running"}]}"#,
            ),
            (&format!("POST {machine}/config\nonboot=1"), "{}"),
            (&format!("POST {machine}/status/{order}"), r#"{"data":"UPID:rack7:1"}"#),
            ("GET /api2/json/nodes/rack7/tasks/UPID:rack7:1/status", r#"{"data":{"status":"running"}}"#),
            (&read, r#"{"data":{"qmpstatus":"stopped","ha":{"managed":0},"status":"stopped"}}"#),
        ])
    };
    verify_device(&fixture, "proxmox/ve", &recording("stop"))
        .assert_success()
        .assert_prints("fits: nothing differs");
    verify_device(&fixture, "proxmox/ve", &recording("stopnow"))
        .assert_exit(Exit::Findings)
        .assert_prints("no such command");
}

#[test]
fn a_machine_may_be_read_by_its_name_and_switched_by_its_id_in_xml() {
    let fixture = with_unit(PDU);
    let state = |word: &str| {
        format!(
            "<vms>\n <vm id='77-ab'><status>{word}</status><nic><status>up</status></nic><name>web</name></vm></vms>"
        )
    };
    let read = "GET /ovirt-engine/api/vms/?search=name%3Dweb";
    let stop = ("POST /ovirt-engine/api/vms/77-ab/stop\n<action />", "<action/>");
    let recording = |last: &str| {
        let last = state(last);
        exchanges(&[&[(read, state("up").as_str()), stop][..], &[(read, last.as_str()); 4]].concat())
    };
    verify_device(&fixture, "ovirt/engine", &recording("down"))
        .assert_success()
        .assert_prints("fits: nothing differs");
    verify_device(&fixture, "ovirt/engine", &recording("up"))
        .assert_exit(Exit::Findings)
        .assert_prints("vms.vm.status = up");
}

#[test]
fn a_list_without_names_is_read_by_the_place_of_the_plug() {
    let fixture = with_unit(
        r#"
[plant]
plugs = { count = 2 }
[face.http]
words = { on = "true", off = "false" }
request = [
  { match = 'GET /relays', say = '{ {% for p in plugs %}"r{{ p.id }}":{{ p.shows }},{% endfor %}"ok":true}' },
  { match = 'POST /relays/(?<plug>\d+)/off', orders = "off", say = "{}" },
]
"#,
    );
    let recording = |after: &str| {
        let before = ("GET /relays", r#"{"r2":true,"ok":true,"r1":true}"#);
        exchanges(&[before, ("POST /relays/2/off", "{}"), ("GET /relays", after)])
    };
    verify(&fixture, &recording(r#"{"ok":true,"r2":false,"r1":true}"#))
        .assert_success()
        .assert_prints("fits: nothing differs");
    verify(&fixture, &recording(r#"{"ok":true,"r1":false,"r2":true}"#))
        .assert_exit(Exit::Findings)
        .assert_prints("r2 = true");
}

#[test]
fn a_client_may_type_several_lines_while_the_console_is_still_sending() {
    let fixture = with_unit(CONSOLE);
    let list = "list\r\n1 web is OFF\r\n2 db is ON\r\npdu> ";
    let rest = format!("b is ON\r\npdu> {list}\r\npdu> off 2\r\nCommand accepted\r\npdu> ");
    let texts =
        ["pdu> ", "list\r\n", "list\r\n1 web is OFF\r\n2 d", "list\r\n", "", "\r\n", "", "off 2\r\n", &rest];
    verify(&fixture, &dialogue("telnet", &texts)).assert_success().assert_prints("fits: nothing differs");
    let cut = [&texts[..], &["list\r\n", "list\r\n1 web is OFF\r\n2 d", "\r\n"]].concat();
    verify(&fixture, &dialogue("telnet", &cut)).assert_success().assert_prints("fits: nothing differs");
}

#[test]
fn a_variant_that_differs_is_not_chosen_for_a_recording_without_switching() {
    let variant = "[[variant]]\nname = \"other\"\nwhat = \"has another prompt\"\nsource = \"a test\"\n\
                   agent = \"succeeds\"\nreplaces = { \"pdu> \" = \"unit# \" }\n";
    let fixture = with_unit(&format!("{CONSOLE}{variant}"));
    verify(&fixture, &dialogue("telnet", &["pdu> ", "\r\n", "\r\npdu> "]))
        .assert_exit(Exit::Untested)
        .assert_prints("not compared");
}

/// Returns a walk with these values in these subtrees of the enterprises. `N` stands for the number of each outlet.
fn family_walk(identity: &str, columns: &[(&str, &[i32])]) -> String {
    let mut text = format!("1.3.6.1.2.1.1.2.0|{identity}\n");
    for (column, values) in columns {
        for (outlet, value) in (1..).zip(*values) {
            text += &format!("1.3.6.1.4.1.{}|2|{value}\n", column.replace('N', &outlet.to_string()));
        }
    }
    text
}

#[test]
fn a_walk_that_import_can_switch_fits_the_device_of_its_family() {
    let fixture = with_unit(PDU);
    let sensors = family_walk(
        "6|1.3.6.1.4.1.13742.6",
        &[
            ("13742.6.4.1.2.1.2.1.N", &[1; 12]),
            ("13742.6.4.1.2.1.3.1.N", &[7; 12]),
            ("13742.6.5.4.3.1.3.1.N.1", &[4; 12]),
            ("13742.6.5.4.3.1.3.1.N.14", &[7; 12]),
        ],
    );
    let neighbours = family_walk(
        "6|1.3.6.1.4.1.21317.1.3.2",
        &[("21317.1.3.2.2.2.1.5.1.2.N", &[2, 1, 2, 6, 6]), ("21317.1.3.2.2.2.2.N.0", &[9, 2, 1, 2, 7, 7])],
    ) + "1.3.6.1.4.1.21317.1.3.2.2.2.2.10.1.2.1|4|db\n1.3.6.1.4.1.21317.1.3.2.2.2.2.60.0|2|5\n";
    let filled = family_walk(
        "4|.1.3.6.1.4.1.19536.10.1",
        &[
            ("19536.10.1.5.2.1.1.1.N", &[2, 1, 0, 0]),
            ("19536.10.1.5.2.1.2.1.N", &[-1, -1, 0, 0]),
            ("19536.10.1.5.2.1.3.1.N", &[-1, -1, 0, 0]),
        ],
    );
    let dell = family_walk(
        "6|1.3.6.1.4.1.674.10903.200.3.1",
        &[("674.10903.200.2.200.130.1.2.1.4.N", &[1, 2]), ("674.10903.200.2.200.130.1.4.1.4.N", &[1, 2])],
    );
    for (device, walk, outlets) in [
        ("raritan/px2", sensors, 12),
        ("aten/pe8108", neighbours, 3),
        ("panduit/g5", filled, 2),
        ("dell/rpdu", dell, 2),
    ] {
        verify_device(&fixture, device, &walk).assert_success().assert_prints("fits: nothing differs");
        fixture
            .run("import recording --folder pdu --force")
            .assert_success()
            .assert_prints(&format!("{outlets} outlets switch"));
        fixture.run("test ./pdu --agent builtin --action off --power on --fault=").assert_success();
    }
    fixture.run("verify dell/rpdu recording --strict").assert_success().assert_prints("fits");
}

#[test]
fn a_check_against_a_published_recording_is_listed_and_reported() {
    let checked = |entry: &str| format!("agents = [\"fence_apc_snmp\"]\nchecked = [{{ {entry} }}]\n{PDU}");
    let fixture = with_unit(&checked(r#"source = "Example's walks", recording = "a/b.xz", variant = "two""#));
    fixture
        .run("list acme/unit")
        .assert_success()
        .assert_prints("against a published recording (variant two): Example's walks");
    let list: Value = serde_json::from_str(fixture.run("list acme/unit --json").stdout()).unwrap();
    let device = &list["devices"][0];
    assert_eq!(
        [&device["provenance"], &device["known"], &device["checked"][0]["recording"]],
        ["described", "checked", "a/b.xz"]
    );
    fixture.run("test acme/unit --suite regression --agent builtin --json report.json");
    let report = fixture.read("report.json");
    assert!(
        report.contains("described, and checked against a published recording: Example's walks"),
        "{report}"
    );
    for (entry, words) in [
        (r#"source = " ""#, "a check without a source"),
        (r#"source = "a", recording = "../b""#, "no path below"),
        (r#"source = "a", variant = "tow""#, "no variant `tow`"),
    ] {
        with_unit(&checked(entry)).run("list acme/unit").assert_exit(Exit::Input).assert_prints(words);
    }
}

#[test]
fn the_manual_has_the_count_of_each_kind_of_evidence() {
    let list: Value = serde_json::from_str(&succeed(fencelab().args(["list", "devices", "--json"]))).unwrap();
    let devices = list["devices"].as_array().unwrap();
    let count = |known: &str| devices.iter().filter(|device| device["known"] == known).count();
    let hardware = devices.iter().filter(|device| device["provenance"] == "recorded").count();
    let first_hand = match (hardware, count("imported")) {
        (0, 0) => "None was recorded from hardware, or imported from a capture.".to_owned(),
        (_, imported) => format!("Recordings of hardware made {hardware}, and imported captures {imported}."),
    };
    let sentence = format!(
        "Of the {} devices, {} are only described, {} were checked against a published recording of hardware, \
         and {} were recorded from software. {first_hand}",
        devices.len(),
        count("described"),
        count("checked"),
        count("recorded") - hardware,
    );
    let page = std::fs::read_to_string(workspace().join("docs/devices/README.md")).unwrap();
    assert!(page.contains(&sentence), "docs/devices/README.md must say:\n{sentence}");
}
