//! `fencelab new` logs in with the agent's certificate at a server of Python, and curl trusts the recorder.

use std::path::Path;
use std::process::{Command, Output};

use crate::process::{ServingProgram, all_output, fencelab, run, succeed};

const SERVER: &str = r#"
import http.server, json, ssl
class Box(http.server.BaseHTTPRequestHandler):
    power = "on"
    def do_GET(self):
        Box.power = self.path.partition("=")[2] or Box.power
        self.send_response(200)
        self.send_header("Content-Length", str(len(Box.power)))
        self.end_headers()
        self.wfile.write(Box.power.encode())
context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile="client.pem")
context.verify_mode = ssl.CERT_REQUIRED
context.load_cert_chain("server.pem", "server.key")
server = http.server.HTTPServer(("127.0.0.1", 0), Box)
server.socket = context.wrap_socket(server.socket, server_side=True)
print(json.dumps({"port": server.server_port}), flush=True)
server.serve_forever()
"#;

const AGENT: &str = r#"#!/bin/bash
for word; do word=${word#--}; declare "${word%%=*}=${word#*=}"; done
[ -n "$ip" ] || exit 1
ask() { curl -fs --cacert "$ca" ${cert:+--cert "$cert" --key "$keyfile"} "https://$ip:$ipport/$1"; }
case $action in
status) state=$(ask state) || exit 1; [ "$state" = on ] || exit 2 ;;
on | off) ask "set?to=$action" >/dev/null && [ "$(ask state)" = "$action" ] ;;
*) exit 1 ;;
esac
"#;

/// Runs `new` at a server that requires a certificate, with these further options of the agent.
fn record(options: &[&str]) -> Output {
    let folder = tempfile::tempdir().unwrap();
    for name in ["server", "client"] {
        make_certificate(folder.path(), name);
    }
    let agent = folder.path().join("fence_box");
    std::fs::write(&agent, AGENT).unwrap();
    succeed(Command::new("chmod").arg("+x").arg(&agent));

    let mut server = ServingProgram::start(Command::new("python3").args(["-c", SERVER]).current_dir(&folder));
    let port = server.ready()["port"].clone();
    let mut new = fencelab();
    new.args("new --yes --link https --settle 0s --password-in none --suite regression --device".split(' '));
    new.arg(format!("127.0.0.1:{port}")).arg("--").arg(&agent);
    new.args(["--ip=127.0.0.1", &format!("--ipport={port}"), "--action=status", "--ca=server.pem"]);
    run(new.args(options).current_dir(&folder))
}

fn make_certificate(folder: &Path, name: &str) {
    let words = format!(
        "req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -addext subjectAltName=IP:127.0.0.1 -keyout {name}.key \
         -out {name}.pem"
    );
    succeed(Command::new("openssl").args(words.split(' ')).current_dir(folder));
}

#[test]
fn an_agent_with_a_client_certificate_gets_a_verdict() {
    let output = record(&["--cert=client.pem", "--keyfile=client.key"]);

    let text = all_output(&output);
    assert!(output.status.success() && text.contains("the agent works on"), "{text}");
}

#[test]
fn a_missing_certificate_is_named() {
    let text = all_output(&record(&[]));

    assert!(text.contains("the device asks for a client certificate"), "{text}");
}
