//! Has the program make each kind of page, for a small and for a large input.

use std::io::{BufRead, BufReader};
use std::process::Command;

use serde_json::Value;

use crate::fixture::Fixture;
use crate::process::{all_output, request, run, workspace};
use crate::support::control;
use crate::support::rack::{TestRack, emulate};

/// Pages with their names.
pub(super) type NamedPages = Vec<(&'static str, String)>;

/// A name without a place to break the line, such as clouds give to machines.
const LONG_NAME: &str = "i0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/// Runs a command that writes the file `page`, and returns that. The exit code depends on what the page reports.
fn page_of(folder: &Fixture, command: &mut Command) -> String {
    let output = run(command.current_dir(folder.path("")));
    let page = std::fs::read_to_string(folder.path("page"));
    let page = page.unwrap_or_else(|error| panic!("{command:?}: {error}\n{}", all_output(&output)));
    std::fs::remove_file(folder.path("page")).unwrap();
    page
}

fn html(folder: &Fixture, line: &str) -> String {
    page_of(folder, folder.lab_command(line).args(["--html", "page"]))
}

fn copy(folder: &Fixture, path: &str, name: &str) {
    folder.write_program(name, &std::fs::read_to_string(workspace().join(path)).unwrap());
}

/// Returns the reports of `test`, `hunt`, `merge` and `compare`.
pub(super) fn reports() -> NamedPages {
    let folder = Fixture::new();
    for name in ["fence_sound", "fence_mine"] {
        copy(&folder, "suites/agents/tests/liars/fence_on_library", name);
    }
    folder.edit("fence_mine", "[options[\"--plug\"]][1]", "[options[\"--plug\"]][1] and \"off\"");
    folder.edit(
        "fence_mine",
        "def main():",
        "def unused():\n    return 'a line that never runs'\n\n\ndef main():",
    );
    let lying = "./fence_mine --device apc/rpdu-cli --action off";
    let small = html(&folder, &format!("test {lying} --power on --fault= --json small.json"));
    let against = html(&folder, &format!("hunt {lying} --cases 2 --against ./fence_sound"));
    assert!(small.contains("class=\"excerpt\"") && against.contains("id=\"unreached\""), "{small}{against}");

    let passing =
        html(&folder, "test builtin:fence_apc --device apc/rpdu-cli --cases 20 --json passing.json");
    let [failing, all] =
        ["small.json", "passing.json"].map(|name| serde_json::from_str(&folder.read(name)).unwrap());
    folder.write("large.json", multiplied(&failing, &all).to_string());
    let large = html(&folder, "merge large.json");
    assert!(large.contains("80 agents on 150 devices") && large.matches("<th class=\"square\"").count() > 20);
    vec![
        ("report with findings", small),
        ("report of a comparison", against),
        ("report without findings", passing),
        ("large report", large),
        ("compare", html(&folder, "compare passing.json small.json")),
        ("large compare", html(&folder, "compare small.json large.json")),
    ]
}

/// Returns a report of 80 agents on 150 devices, which would take hours to make. Each tenth pair is a copy of `failing`, and the
/// others are copies of `passing`.
fn multiplied(failing: &Value, passing: &Value) -> Value {
    let mut large = passing.clone();
    for list in ["table", "findings", "coverage", "devices", "sources"] {
        let copies = (0..150).flat_map(|number| {
            let agent = format!("fence_{}{}", &LONG_NAME[..number % 80 / 3], number % 80);
            let device = format!("vendor-{number}/{}", &LONG_NAME[..1 + number % 24]);
            let original = if number % 10 == 0 { failing } else { passing };
            let text = original[list].to_string().replace("apc/rpdu-cli", &device);
            let text = text.replace("builtin:fence_apc", &format!("{}/{agent}", failing_folder(failing)));
            let items: Vec<Value> = serde_json::from_str(&text.replace("fence_mine", &agent)).unwrap();
            // The library is the same for all agents.
            items.into_iter().filter(|item| item["library"] != true)
        });
        large[list] = copies.collect();
    }
    large["troubles"] = vec![format!("/opt/{LONG_NAME}/fence_x does not start"); 3].into();
    large
}

fn failing_folder(failing: &Value) -> &str {
    failing["table"][0]["agent"].as_str().unwrap().strip_suffix("/fence_mine").unwrap()
}

/// Returns the pages of `check`, and the picture of `quorum`.
pub(super) fn clusters() -> NamedPages {
    let folder = Fixture::new();
    copy(&folder, "docs/examples/cib.xml", "cib.xml");
    copy(&folder, "docs/examples/corosync.conf", "corosync.conf");
    let device = |n| {
        format!(
            "pcs stonith create bmc{n}{LONG_NAME} fence_ipmilan ip=192.0.2.{n} username=a password=b pcmk_host_list=node{n}{LONG_NAME}\n"
        )
    };
    folder.write("commands", (1..=16).map(device).collect::<String>());
    copy(&folder, "docs/examples/cib.xml", "large.xml");
    let nodes: String = (2..=16).map(|n| format!("<node id='10{n}' uname='node{n}{LONG_NAME}'/>")).collect();
    folder.edit("large.xml", "<nodes>", &format!("<nodes>{nodes}"));
    let logs = ["second-level", "race", "stuck"];
    for name in logs {
        copy(&folder, &format!("suites/check/tests/logs/3.0-files/{name}.log"), name);
    }
    let picture = page_of(
        &folder,
        &mut folder.lab_command("quorum corosync.conf --split 1,2/3 --heal --down 1,2 --svg page"),
    );
    vec![
        ("check", html(&folder, "check --no-rehearsal cib.xml")),
        ("large check", html(&folder, "check --no-rehearsal large.xml commands")),
        ("check of a log", html(&folder, "check --no-rehearsal second-level")),
        ("check of a race", html(&folder, "check --no-rehearsal race")),
        ("check of a long log", html(&folder, "check --no-rehearsal stuck")),
        // A picture has a fixed size, and the page that shows it scrolls it.
        ("quorum", format!("<!DOCTYPE html><div style='overflow: auto'>{picture}</div>")),
    ]
}

/// Returns the pages of `bench fabric`.
pub(super) fn benchmarks() -> NamedPages {
    let folder = Fixture::new();
    let bench = "bench fabric --nodes 2 --seconds 0.05 --iterations 20 --warm-up 2 --repeat 1 --offer 100 --waiting events";
    let small = html(&folder, &format!("{bench} --transport udp --parts pairs --sizes 64 --json small.json"));
    let more = "--transport ip --parts pairs,rings,locks,detection --sizes 64,4096";
    vec![("fabric", small), ("large fabric", html(&folder, &format!("{bench} {more}")))]
}

/// Returns the pages of `ocf`. Without root, they only say why the agents were not tested.
pub(super) fn resource_agents() -> NamedPages {
    let folder = Fixture::new();
    let agent = "#!/bin/sh\ncase $1 in start) touch /run/up ;; monitor) test -e /run/up || exit 7 ;; esac\necho \"$0: $1 is done\"\n";
    let names = ["never-stops", LONG_NAME];
    names.iter().for_each(|name| folder.write_program(name, agent));
    let page = |names: &[&str]| {
        let mut command = Command::new("unshare");
        command.args((!nix::unistd::geteuid().is_root()).then_some("--map-root-user"));
        command.args([
            env!("CARGO_BIN_EXE_fencelab"),
            "ocf",
            "--alive",
            "test -e /run/up",
            "--steps",
            "start,stop",
        ]);
        page_of(
            &folder,
            command.args(names.iter().map(|name| folder.path_text(name))).args(["--html", "page"]),
        )
    };
    vec![("ocf", page(&names[..1])), ("large ocf", page(&names))]
}

/// Returns the live pages of the control interface.
pub(super) fn control_pages() -> NamedPages {
    let browse = |ready: &Value| request(&ready["control"], "GET", "/", "", "Accept: text/html\r\n").1;
    let many = emulate("apc/rpdu --count 60", 60);
    for plug in 1..=8 {
        control::ask(&many, "PUT", &format!("/devices/0/plugs/{plug}"), r#"{"power":"off"}"#);
    }
    let rack = TestRack::new();
    let mut server = rack.spawn("lab serve --control 0");
    let ready = BufReader::new(server.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    let lab = browse(&serde_json::from_str(&ready).unwrap());
    server.kill().unwrap();
    server.wait().unwrap();
    vec![
        ("control", browse(&rack.devices.faces[0].line)),
        ("large control", browse(&many.faces[0].line)),
        ("lab", lab),
    ]
}
