//! Tests of several requests or orders that arrive together.

use std::path::Path;

use fencelab_devices::{Fault, corpus};
use fencelab_wire::snmp::Value;

use crate::support::snmp::{COMMAND, SnmpBench, at, pdu};
use crate::support::terminal::TestTerminal;

const ILO_LOGIN: &str = "<LOGIN USER_LOGIN='lab' PASSWORD='fencelab'><SERVER_INFO MODE='write'>";

fn logged_in(id: &str, login: &str) -> TestTerminal {
    let root = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../transcripts/corpus"));
    let mut terminal = TestTerminal::at(corpus::find(root, id).unwrap(), 0);
    terminal.connect(None);
    for line in login.split_inclusive('\n') {
        terminal.type_text(line);
    }
    terminal
}

#[test]
fn a_fault_for_orders_hits_one_at_any_place_in_a_batch() {
    let head = "HTTP/1.1\r\nHost: bmc\r\nAuthorization: Basic bGFiOmZlbmNlbGFi\r\n";
    let get = format!("GET /redfish/v1/Systems/1 {head}\r\n");
    let post = format!(
        "POST /redfish/v1/Systems/1/Actions/ComputerSystem.Reset {head}Content-Type: application/json\r\n\
         Content-Length: 24\r\n\r\n{{\"ResetType\":\"ForceOff\"}}"
    );

    for (id, login, order, status) in [
        ("hpe/ilo2-ribcl", ILO_LOGIN, "<HOLD_PWR_BTN/>", "<GET_HOST_POWER_STATUS/>"),
        ("apc/rpdu-cli", "lab\r\nfencelab\r\n", "olOff 1\r\n", "olStatus 1\r\n"),
        ("generic/redfish", "", post.as_str(), get.as_str()),
    ] {
        for batch in [[order, status], [status, order]] {
            for (faults, orders) in [("", 1), ("drop@to-device,control", 0)] {
                let mut terminal = logged_in(id, login);
                terminal.device.set_faults(Fault::parse_all(faults).unwrap());
                terminal.type_text(&batch.concat());
                assert_eq!(terminal.device.orders().len(), orders, "{batch:?} with `{faults}`");
            }
        }
    }
}

#[test]
fn a_query_between_two_orders_of_a_batch_is_a_look() {
    let mut ilo = logged_in("hpe/ilo2-ribcl", ILO_LOGIN);
    ilo.type_text("<HOLD_PWR_BTN/><GET_HOST_POWER_STATUS/><HOLD_PWR_BTN/>");
    assert_eq!(Vec::from_iter(ilo.device.orders().iter().map(|order| order.looks_before)), [0, 1]);
}

#[test]
fn each_order_of_a_request_is_acknowledged() {
    for faults in ["", "not-done", "done-late(5s)"] {
        let mut bench = SnmpBench::new(pdu("", ""));
        bench.fault(faults);
        bench.set_all(&[1, 2].map(|plug| (at(COMMAND, plug), Value::Integer(2))));

        let acknowledged = bench.device.orders().iter().filter(|order| order.is_acknowledged);
        assert_eq!(acknowledged.count(), 2, "{faults}");
    }
}
