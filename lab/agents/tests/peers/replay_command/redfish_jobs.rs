//! Scripts that use curl are recorded on a Redfish service which is not fencelab's own.

use super::jobs::run;
use super::writes::replay_with;
use super::{PASSWORD, shell};
use crate::fixture::{Exit, Fixture};

/// A small service, which runs the command in its arguments. It accepts any write.
const SERVICE: &str = r#"
import http.server, json, subprocess, sys, threading

class Service(http.server.BaseHTTPRequestHandler):
    power = "On"

    def answer(self):
        content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, fields, resource = 204, {}, None
        if self.path.endswith("/Old"):
            status, fields = 301, {"Location": "/redfish/v1/Managers/1"}
        elif self.command == "GET":
            status, fields = 200, {"ETag": '"v7"'}
            resource = {"@odata.id": self.path, "PowerState": Service.power, "Oem": {"@odata.id": self.path + "/Fans"}}
        elif self.path.endswith("/Sessions"):
            status, fields = 201, {"X-Auth-Token": "b1946ac92492d234", "Location": self.path + "/77"}
        elif b"ForceOff" in content:
            Service.power = "Off"
        content = json.dumps(resource).encode() if resource else b""
        self.send_response(status)
        for field in {**fields, "Content-Type": "application/json", "Content-Length": len(content)}.items():
            self.send_header(*field)
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_POST = do_PATCH = do_DELETE = answer

server = http.server.HTTPServer(("127.0.0.1", 8000), Service)
threading.Thread(target=server.serve_forever, daemon=True).start()
sys.exit(subprocess.call(sys.argv[1:]))
"#;

const FUNCTIONS: &str = r#"#!/bin/bash
set -e
api() { curl -fsS -m 20 -u "admin:$(<password)" "${@:2}" "http://127.0.0.1:8000/redfish/v1/$1"; }
off() { api Systems/1/Actions/ComputerSystem.Reset --json '{"ResetType": "ForceOff"}'; }
"#;

fn record(script: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write("password", PASSWORD);
    fixture.write("service.py", SERVICE);
    for (name, length, first) in [("image", 2000, 0), ("other", 2000, 1), ("tiny", 20, 0), ("longer", 21, 0)]
    {
        fixture.write(name, Vec::from_iter((0..=u8::MAX).cycle().skip(first).take(length)));
    }
    fixture.write_program("script", &format!("{FUNCTIONS}{script}\n"));
    let record = "fencelab record --link http --device 127.0.0.1:8000 -o job -- ./script";
    shell(&fixture, &format!("unshare -rn sh -ec 'ip link set lo up; python3 service.py {record}'"))
        .assert_success()
        .assert_never_prints("failed with exit code");
    fixture
}

#[test]
fn a_write_needs_its_recorded_header_fields() {
    let fixture =
        record(r#"api Managers/1; api Managers/1 -X PATCH -H 'If-Match: "v7"' --json '{"Name": "a"}'"#);
    replay_with(&fixture, "\"v7\"", "*").assert_success();

    for (old, new, words) in [
        ("If-Match", "X-Match", "(without If-Match)"),
        ("v7", "v6", "unknown tag"),
        ("--json '{\"Name", "-d '{\"Name", "Content-Type"),
    ] {
        replay_with(&fixture, old, new).assert_exit(Exit::Findings).assert_prints(words);
    }
}

#[test]
fn only_the_end_of_the_scripts_own_session_is_no_write() {
    let login = r#"own=$(api SessionService/Sessions -i --json "{\"UserName\": \"admin\", \"Password\": \"$(<password)\"}" |
        sed -n 's|^location: /redfish/v1/\(.*\)\r|\1|Ip')"#;
    let (foreign, own) = ("api SessionService/Sessions/1 -X DELETE", "api $own -X DELETE");
    let fixture = record(&format!("{login}\n{foreign}\noff\n{own}"));
    run(&fixture, "replay job").assert_success();
    replay_with(&fixture, own, "").assert_success();

    replay_with(&fixture, foreign, "").assert_exit(Exit::Findings).assert_prints("no longer writes `DELETE");
    replay_with(&fixture, own, "api SessionService/Sessions/9 -X DELETE || true")
        .assert_exit(Exit::Findings)
        .assert_prints("Sessions/9");

    fixture.edit("script", foreign, &format!("{foreign} || true"));
    run(&fixture, "test job --no-wait --cases 4")
        .assert_exit(Exit::Findings)
        .assert_prints("has not accepted `DELETE");
}

#[test]
fn the_power_of_a_chassis_follows_the_plug() {
    let fixture = record("off; api Chassis/1 | grep -q '\"Off\"'");

    run(&fixture, "replay job").assert_success();
    // The recorded answer says "Off", with which the script would report a false success.
    run(&fixture, "test job --power on --fault not-done").assert_success();
}

#[test]
fn a_careful_script_is_safe_in_a_complete_search() {
    let wait = "for _ in 1 2 3; do\n\
                    system=$(api Systems/1) && [[ $system =~ \\\"PowerState\\\":\\ *\\\"Off\\\" ]] && exit; sleep 20\n\
                done; exit 1";
    let fixture = record(&format!("off\n{wait}"));

    run(&fixture, "test job").assert_success().assert_prints("SAFE").assert_never_prints("UNSAFE");
}

#[test]
fn each_attempt_of_a_write_fails_in_each_way() {
    let write = r#"api Managers/1 -X PATCH --json '{"Name": "a"}'"#;
    let fixture = record(&format!("{write}\napi Managers/2 -X PATCH --json '{{\"Name\": \"b\"}}'"));
    let (script, test) = (fixture.read("script"), "test job --cases 16");
    run(&fixture, test).assert_success();

    let status = format!("$({write} -w '%{{http_code}}')");
    for (careless, fault) in [
        (format!("for _ in 1 2; do {write} && break; done"), "error(http-409)@same-as="),
        (format!("[[ {status} != [04]* ]]"), "error(http-500)@"),
        (format!("[ {status} -lt 400 ]"), "drop@same-as="),
    ] {
        fixture.write_program("script", &script.replace(write, &careless));
        run(&fixture, test).assert_exit(Exit::Findings).assert_prints("UNSAFE").assert_prints(fault);
    }
}

#[test]
fn an_upload_is_compared_or_undecided() {
    let fixture = record("api UpdateService/upload -F 'Targets=[1]' -F 'File=@image;filename=a'");
    run(&fixture, "replay job").assert_success();
    replay_with(&fixture, "@image", "@other").assert_exit(Exit::Findings);
    replay_with(&fixture, "[1]", "[2]").assert_exit(Exit::Findings);

    let fixture = record("api UpdateService/upload --data-binary @tiny");
    for verb in ["replay job", "test job --cases 1"] {
        run(&fixture, verb).assert_exit(Exit::Untested).assert_prints("cannot be compared");
    }
    replay_with(&fixture, "@tiny", "@longer").assert_exit(Exit::Findings);
}

#[test]
fn a_read_that_is_only_printed_hides_no_ignored_write() {
    let fixture = record(r#"api Managers/1 -X PATCH --json '{"Name": "a"}' || true; api Managers/2"#);
    run(&fixture, "test job --cases 4").assert_exit(Exit::Findings).assert_prints("UNSAFE");

    fixture.edit("script", "api Managers/2", "api Managers/2 | grep -q On");

    run(&fixture, "test job --cases 4").assert_exit(Exit::Untested).assert_never_prints("UNSAFE");
}

#[test]
fn an_added_read_passes_if_the_recording_shows_its_resource_and_is_undecided_otherwise() {
    let fixture = record(r#"api Managers/1; api Systems/Self/SecureBoot -X PATCH --json '{"Name": "a"}'"#);
    replay_with(&fixture, "api Managers/1;", "api Systems/Self; api Managers/1/Fans;").assert_success();

    fixture.edit("script", "api Managers/1;", "api Managers/1/Lamps;");

    for verb in ["replay job", "test job --cases 1"] {
        run(&fixture, verb)
            .assert_exit(Exit::Untested)
            .assert_prints("knows the answer to `GET /redfish/v1/Managers/1/")
            .assert_never_prints("--allow-socket");
    }
}

#[test]
fn a_redirect_accepts_no_write() {
    let old = r#"api Managers/Old -X PATCH --json '{"Name": "a"}'"#;
    let fixture = record(&format!("{old}\noff"));

    run(&fixture, "replay job").assert_success();
    replay_with(&fixture, old, "").assert_success();
}
