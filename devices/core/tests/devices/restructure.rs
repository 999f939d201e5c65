//! Tests of the fault `restructure` in each protocol: the changed answer, the states that it claims, and when it is idle.

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, Fault, HttpFace, Power, RequestEffect};
use fencelab_wire::command::{CommandAnswer, CommandCall, CommandMessage};
use fencelab_wire::snmp::{Binding, Pdu, PduKind, Value};

use crate::support::parse;
use crate::support::snmp::{NAMES, STATUS, SnmpBench, at, oid, pdu};
use crate::support::terminal::{TestTerminal, s};

const ON: Option<Power> = Some(Power::On);
const OFF: Option<Power> = Some(Power::Off);
const BASIC: &str = "Authorization: Basic bGFiOmZlbmNlbGFi";

const HEAD: &str = r#"
format = "1.0"
[device]
vendor = "ACME"
model = "Switch"
provenance = { kind = "described", from = ["this test"] }
[plant]
plugs = [{ name = "a" }, { name = "b", power = "off" }, { name = "c" }]
"#;

const CONSOLE: &str = r#"
[face.console]
over = ["ssh"]
words = { on = "ON", off = "OFF" }
[[face.console.mode]]
name = "top"
prompt = "> "
command = [
  { match = 'table', say = "{% for p in plugs %}{{ p.id }} {{ p.shows }}\n{% endfor %}" },
  { match = 'bare', say = "{% for p in plugs %}{{ p.shows }}\n{% endfor %}" },
  { match = 'running', say = "{% for p in plugs %}{% if p.power == 'on' %}{{ p.id }}\n{% endif %}{% endfor %}" },
]
"#;

/// What a client has got for one request.
struct Outcome {
    text: String,
    claims: Vec<Option<Power>>,
    is_idle: bool,
}

fn corpus(id: &str) -> Arc<DeviceSpec> {
    DeviceSpec::load(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(id))
        .unwrap()
}

fn ask(spec: Arc<DeviceSpec>, faults: &str, request: &str) -> Outcome {
    let mut client = TestTerminal::at(spec, 0);
    client.connect(Some("lab"));
    client.device.set_faults(Fault::parse_all(faults).unwrap());
    let text = client.type_text(request) + &client.sleep(s(2));
    let is_idle = client.device.idle_faults().next().is_some();
    let mut effects = client.device.requests().iter().flat_map(|request| &request.effects);
    assert_eq!(
        effects.any(|effect| matches!(effect, RequestEffect::Fault(_))),
        !is_idle && !faults.is_empty(),
        "{faults}: {text}"
    );
    Outcome { text, claims: client.reported.iter().map(|report| report.power).collect(), is_idle }
}

/// Returns the outcome of a GET with only the content as its text, after a check of its length.
fn get(id: &str, faults: &str, target: &str) -> Outcome {
    let outcome =
        ask(corpus(id), faults, &format!("GET {target} HTTP/1.1\r\nHost: device\r\n{BASIC}\r\n\r\n"));
    let (head, content) = outcome.text.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 200 "), "{head}");
    assert!(head.lines().any(|line| line == format!("Content-Length: {}", content.len())), "{head}");
    Outcome { text: content.to_owned(), ..outcome }
}

#[test]
fn a_console_changes_its_rows_and_keeps_echo_and_prompt() {
    for (argument, rows, claims) in [
        ("missing,row:2", "a ON\r\nc ON\r\n", [ON, None, ON]),
        ("empty,row:1", "\r\nb OFF\r\nc ON\r\n", [None, OFF, ON]),
        ("doubled,row:last", "a ON\r\nb OFF\r\nc ON\r\nc ON\r\n", [ON, OFF, ON]),
        ("reordered,row:1", "b OFF\r\na ON\r\nc ON\r\n", [ON, OFF, ON]),
        ("retyped,row:3", "a ON\r\nb OFF\r\n9999\r\n", [ON, OFF, None]),
    ] {
        let outcome = ask(parse(&[HEAD, CONSOLE].concat()), &format!("restructure({argument})"), "table\n");
        assert_eq!(outcome.text, format!("table\r\n{rows}> "), "{argument}");
        assert_eq!((outcome.claims, outcome.is_idle), (claims.to_vec(), false), "{argument}");
    }
}

#[test]
fn it_is_idle_without_the_part_and_where_it_would_invert_a_state() {
    for (fault, command, rows) in [
        ("restructure(missing,row:4)", "table", "a ON\r\nb OFF\r\nc ON\r\n"),
        ("restructure(missing,row:1)@off", "table", "a ON\r\nb OFF\r\nc ON\r\n"),
        ("restructure(reordered,row:1)", "bare", "ON\r\nOFF\r\nON\r\n"),
        ("restructure(missing,row:1)", "running", "a\r\nc\r\n"),
    ] {
        let outcome = ask(parse(&[HEAD, CONSOLE].concat()), fault, &format!("{command}\n"));
        assert_eq!(outcome.text, format!("{command}\r\n{rows}> "), "{fault}");
        assert_eq!((outcome.claims, outcome.is_idle), (vec![ON, OFF, ON], true), "{fault}");
    }
}

#[test]
fn a_false_state_is_claimed_only_while_the_answer_has_it() {
    let faults = "others-state + restructure(missing,row:3)";
    assert_eq!(ask(parse(&[HEAD, CONSOLE].concat()), faults, "table\n").claims, [OFF, ON, None]);
}

#[test]
fn a_described_http_device_changes_json_and_xml() {
    let machines = |faults| get("ovirt/engine", faults, "/ovirt-engine/api/vms");
    let outcome = machines("restructure(missing,row:2)");
    assert!(outcome.text.contains("node3") && !outcome.text.contains("node2"), "{}", outcome.text);
    assert_eq!(outcome.claims, [ON, None, ON]);
    assert_eq!(machines("restructure(empty,status)").claims, [None; 3]);
    assert_eq!(machines("restructure(missing,href)").claims, [ON; 3]);
    assert!(machines("restructure(missing,Status)").is_idle);

    let outcome = get("docker/engine", "restructure(retyped,row:1)", "/v1.24/containers/json?all=1");
    assert!(outcome.text.starts_with("[null,"), "{}", outcome.text);
}

#[test]
fn a_device_that_hides_forbidden_plugs_can_list_none() {
    for id in ["ovirt/engine", "vmware/vcenter-rest"] {
        assert!(corpus(id).endpoint::<HttpFace>().unwrap().1.hides_forbidden_plugs, "{id}");
    }
    let mut open = DeviceSpec::clone(&corpus("vmware/vcenter-rest"));
    open.faces = vec![Arc::new(open.endpoint::<HttpFace>().unwrap().1.without_login())];
    let list =
        ask(Arc::new(open), "plug-absent@status", "GET /rest/vcenter/vm HTTP/1.1\r\nHost: device\r\n\r\n");
    assert!(
        list.text.starts_with("HTTP/1.1 200 ") && list.text.ends_with(r#"{"value":[]}"#),
        "{}",
        list.text
    );
    assert!(!get("ovirt/engine", "plug-absent@status", "/ovirt-engine/api/vms").text.contains("<vm "));
}

#[test]
fn redfish_changes_its_resources() {
    let system = |faults| get("generic/redfish", faults, "/redfish/v1/Systems/1");
    let outcome = system("restructure(missing,PowerState)");
    assert!(!outcome.text.contains("\"PowerState\""), "{}", outcome.text);
    assert_eq!(outcome.claims, [None]);
    assert_eq!(system("restructure(retyped,Actions)").claims, [ON]);
    assert!(!system("restructure(missing,@odata.id)@status").text.contains("@odata.id"));
    assert!(system("restructure(doubled,PowerState)").is_idle);
    let systems = get("generic/redfish", "restructure(empty,Members)", "/redfish/v1/Systems");
    assert!(systems.text.contains("\"Members\":[]"), "{}", systems.text);
}

#[test]
fn ribcl_changes_its_documents() {
    let script = "<?xml version=\"1.0\"?>\r\n<RIBCL VERSION=\"2.0\">\r\n<LOGIN USER_LOGIN=\"lab\" PASSWORD=\"fencelab\">\r\n\
                  <SERVER_INFO MODE=\"read\"><GET_HOST_POWER_STATUS/>\r\n";
    let status = |faults| ask(corpus("hpe/ilo2-ribcl"), faults, script);
    let outcome = status("restructure(empty,HOST_POWER)");
    assert!(outcome.text.contains("HOST_POWER=\"\""), "{}", outcome.text);
    assert_eq!(outcome.claims, [None]);
    let outcome = status("restructure(missing,RESPONSE)");
    assert!(!outcome.text.contains("<RESPONSE"), "{}", outcome.text);
    assert_eq!(outcome.claims, [ON]);
    assert!(status("restructure(missing,NOTHING)").is_idle);
}

#[test]
fn a_program_changes_its_output() {
    let run = |id, faults, line: &str| {
        let mut words = line.split(' ').map(str::to_owned);
        let call = CommandCall {
            program: words.next().unwrap(),
            arguments: words.collect(),
            ..CommandCall::default()
        };
        let outcome = ask(corpus(id), faults, &String::from_utf8(call.to_line()).unwrap());
        let answer = CommandAnswer::from_line(outcome.text.as_bytes()).unwrap();
        assert_eq!(answer.exit, 0, "{answer:?}");
        Outcome { text: answer.stdout, ..outcome }
    };
    let list = |faults| run("llnl/powerman", faults, "powerman -q -x");
    let (usual, changed) = (list(""), list("restructure(missing,row:1)"));
    assert_eq!(changed.text, usual.text.split_once('\n').unwrap().1);
    assert_eq!((changed.claims[0], &changed.claims[1..]), (None, &usual.claims[1..]));

    let keys = |faults| run("scsi/disks", faults, "sg_persist -n -i -k -d /dev/sda");
    assert!(keys("restructure(missing,row:last)").is_idle, "a key that is gone means off");
    let doubled = keys("restructure(doubled,row:last)").text;
    let rows: Vec<&str> = doubled.lines().rev().collect();
    assert_eq!(rows[0], rows[1]);
}

/// Otherwise the case would be judged as one without any fault.
#[test]
fn a_fault_that_is_set_twice_is_not_idle_if_one_copy_has_acted() {
    // The second copy finds no third row.
    let faults = "restructure(missing,row:3)+restructure(missing,row:3)";
    let outcome = ask(parse(&[HEAD, CONSOLE].concat()), faults, "table\n");
    assert_eq!((outcome.text.as_str(), outcome.is_idle), ("table\r\na ON\r\nb OFF\r\n> ", false));
}

#[test]
fn snmp_changes_the_rows_of_its_tables() {
    let faulty = |faults: &str| {
        let mut bench = SnmpBench::new(pdu("", ""));
        bench.fault(faults);
        bench
    };
    let mut bench = faulty("restructure(missing,row:2)");
    assert_eq!(bench.state(1), Ok(Value::Integer(1)));
    assert_eq!(bench.device.idle_faults().count(), 1);
    let walked: Vec<_> = bench.walk(NAMES).into_iter().map(|(object, _)| object).collect();
    assert_eq!((walked.len(), &walked[1]), (23, &at(NAMES, 3)));
    assert_eq!((bench.state(2), bench.device.idle_faults().count()), (Ok(Value::NoSuchInstance), 0));

    assert_eq!(faulty("restructure(empty,row:last)").state(24), Ok(Value::Null));
    assert_eq!(faulty("restructure(retyped,rPDUOutletStatusOutletState)").state(5), Ok(Value::text("1")));
    for (faults, rows) in [
        ("restructure(doubled,row:2)", [1, 2, 2, 3].as_slice()),
        ("restructure(reordered,row:1)", &[2, 1, 3]),
        ("restructure(doubled,row:1) + restructure(missing,row:2)", &[1, 1, 3, 4]),
    ] {
        // A GetBulk has the number of its repetitions in the place of the index.
        let bulk = Pdu { index: 3, ..Pdu::new(PduKind::GetBulk, 0, vec![Binding::ask(oid(STATUS))]) };
        let objects: Vec<_> =
            faulty(faults).send(bulk).unwrap().bindings.into_iter().map(|it| it.object).collect();
        assert_eq!(objects, rows.iter().map(|row| at(STATUS, *row)).collect::<Vec<_>>(), "{faults}");
    }
}
