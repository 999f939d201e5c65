//! The lab's file, and the files that it is drafted from.

use crate::fixture::Fixture;
use crate::support::rack::{PASSWORD, TestRack};
use crate::support::time::in_virtual_time;

#[test]
fn a_draft_from_labgrid_leads_to_the_serial_number() {
    in_virtual_time(|| {
        let rack = TestRack::new();
        let port = format!("{{model: apc, host: '{}', index: {{{{ n + 2 }}}} }}", rack.wire.address);
        rack.write("exporter.yaml", format!("## rack 1\n# for n in range(1, 3)\nnode{{{{ n }}}}:\n  location: here\n  NetworkPowerPort: {port}\n# endfor\n"));
        rack.expect("lab import exporter.yaml -o lab.toml", 4, "--force");
        rack.expect("lab import exporter.yaml -o lab.toml --force", 0, "");
        assert!(rack.read("lab.toml").contains("reserve = \"labgrid:node2\""));
        rack.expect("lab check", 3, "its login is missing");
        rack.edit("lab.credentials", "pdu", &rack.wire.address.to_string());
        assert!(rack.expect("lab check node2", 1, "reports PDU-0001").contains("outlet 4 of"));
    });
}

#[test]
fn the_links_of_sonic_give_the_same_draft_however_they_were_saved() {
    let desk = Fixture::new();
    let links = "StartDevice,StartPort,EndDevice,EndPort,EndFeed\npdu-1,3,sw1,PSU1,A\npdu-2,11,sw1,PSU2,B\n";
    desk.write("links.csv", links);
    let draft = desk.expect(
        "lab import links.csv",
        0,
        "outlet = \"3\", name = \"\" },\n  { device = \"pdu-2\", outlet = \"11\"",
    );
    desk.write(
        "links.csv",
        format!("\u{feff}Rack 1\n{links},,,,\n").to_lowercase().replace(',', ";").replace('\n', "\r\n"),
    );
    desk.expect("lab import links.csv", 0, &draft);
    desk.write("links.csv", links.replace(",11,", ",,"));
    desk.expect("lab import links.csv", 3, "line 3 has no StartPort");
}

#[test]
fn mistakes_in_the_file_are_named() {
    let rack = TestRack::new();
    let right = rack.read("lab.toml");
    for (from, to, words) in [
        ("cycles-per-hour", "cycles", "lab.toml:2:1"),
        ("node1-a", "Outlet 3", "a default name"),
        ("\"11\"", "\"3\"", "already belongs to node1"),
        ("\"11\"", "\"25\"", "`25` is not among them"),
        ("\"on\", ", "", "so that the node can be restored"),
        ("load =", "# load =", "nothing else can prove that it is off"),
        ("PDU-0001", "", "needs a `serial`"),
        ("[device.bmc]", &format!("[device.bmc]\npassword = '{PASSWORD}'"), "unknown field"),
    ] {
        rack.write("lab.toml", right.replace(from, to));
        rack.expect("lab check", 3, words);
    }
}

#[test]
fn one_check_names_all_mistakes_and_what_the_device_reports() {
    let rack = TestRack::new();
    rack.edit("lab.toml", "cycles-per-hour", "cycles");
    rack.edit("lab.toml", "\"60W\"", "\"60\"");
    rack.edit("lab.toml", "\"on\", ", "\"onn\", ");
    rack.edit("lab.toml", "serial = \"PDU-0001\"", "");
    rack.edit("lab.toml", "node1-b", "node2-b");
    rack.edit("lab.toml", "generic/bmc", "generic/bnc");

    let text =
        rack.expect("lab check --state lab.toml/state", 3, "add `serial = \"PDU-0001\"` to [device.pdu]");

    for words in [
        "`cycles`",
        "write a load",
        "onn",
        "needs a `serial`",
        "is called \"node1-b\"",
        "generic/bnc",
        "--state",
    ] {
        assert!(text.contains(words), "{words} is missing:\n{text}");
    }
    for words in ["missing field", "nothing else can prove", "check its address"] {
        assert!(!text.contains(words), "{words} is no mistake:\n{text}");
    }
}
