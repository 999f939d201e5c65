//! Power moves only if a witness can judge the result.

use crate::fixture::Fixture;
use crate::support::rack::{FENCELAB, LATENCY, ONE_OFF, PASSWORD, TestRack, emulate, moves, unused_address};
use crate::support::time::in_virtual_time;

#[test]
fn a_plan_that_no_witness_could_judge_is_refused() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", "feeds =", "bmc = 'bmc'\nfeeds =");
        let right = rack.read("lab.toml");
        for (from, to, words) in [
            ("\"25W\"", "\"0W\"", "no load is below"),
            ("lag = \"100ms\"", "lag = \"2m\"", "longer than the `lag`"),
            ("off-within = \"6s\"", "off-within = \"1s\"", "beats must be silent"),
        ] {
            rack.write("lab.toml", right.replace(from, to));
            rack.expect(&format!("lab plan {ONE_OFF}"), 4, words);
        }
    });
}

#[test]
fn a_bmc_that_falls_silent_with_the_feeds_judges_off_but_no_reboot() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", "feeds =", "bmc = 'bmc'\nfeeds =");
        rack.edit("lab.toml", "load =", "bmc = 'reader'\n# load =");
        rack.expect(
            &format!("lab plan {}", ONE_OFF.replace("off", "reboot")),
            4,
            "no witness could judge a reboot",
        );
        rack.expect(&rack.plan(ONE_OFF), 0, "checks passed");
        assert_eq!(rack.states(), "on on on on");
    });
}

#[test]
fn a_meter_that_shows_no_load_of_a_running_node_stops_the_test_before_any_order() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", "\"60W\", off-below = \"25W\"", "\"900W\", off-below = \"800W\"");
        rack.expect(&rack.plan(ONE_OFF), 4, "its load is below `off-below` while it runs");
        assert!(moves(&rack.devices).is_empty());
    });
}

#[test]
fn redfish_gives_the_load_also_when_the_agent_speaks_ipmi() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        rack.edit("lab.toml", "feeds =", "bmc = 'bmc'\n# feeds =");
        rack.expect("lab check", 3, "describes no load for bmc");
        let twin = format!(
            "[device.web]\nlike = 'generic/bmc'\nprotocol = 'redfish'\naddress = '{}'\nserial = 'BMC-0001'\nlogin = 'reader'\n",
            rack.devices.faces[2].address
        );
        rack.edit("lab.toml", "[device.bmc]", &format!("{twin}[device.bmc]"));
        rack.expect(
            &rack.plan("node1 --agent builtin:fence_ipmilan --action off --fault="),
            0,
            "checks passed",
        );
        assert_eq!(rack.states(), "on on on on");
        let other = emulate("generic/bmc --serial BMC-0002", 2);
        rack.edit(
            "lab.toml",
            &rack.devices.faces[2].address.to_string(),
            &other.faces[1].address.to_string(),
        );
        rack.expect("lab check", 1, "reports BMC-0002");
        rack.expect(
            &rack.plan("node1 --agent builtin:fence_ipmilan --action off --fault="),
            4,
            "reports BMC-0002",
        );
    });
}

#[test]
fn a_console_that_takes_one_session_gives_the_load_between_the_calls_of_the_agent() {
    in_virtual_time(|| {
        let desk = Fixture::new();
        let beats = unused_address();
        desk.write(
            "nodes.toml",
            format!("[node.node1]\nplugs = [3]\npower = 'run:{FENCELAB} beat --to {beats} --node node1'"),
        );
        let pdu = emulate(
            &format!(
                "apc/rpdu-cli --fault {LATENCY} --serial PDU-0001 --nodes {}",
                desk.path_text("nodes.toml")
            ),
            2,
        );
        desk.write_private("lab.credentials", &format!("[pdu]\nuser = lab\npassword = {PASSWORD}\n"));
        let lab = include_str!("console.toml").replace("{pdu}", &pdu.address().to_string());
        desk.write("lab.toml", lab.replace("{beats}", &beats));
        let options = "node1 --agent builtin:fence_apc --fault= --action";
        desk.expect(&format!("lab plan {options} reboot"), 4, "no witness could judge a reboot");
        desk.expect(&desk.plan(&format!("{options} off")), 0, "checks passed");
        assert_eq!(moves(&pdu), ["3 off", "3 on"]);
    });
}
