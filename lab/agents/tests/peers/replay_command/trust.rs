//! Under `record`, a command refuses the devices that it refuses by itself, and gives no secret away.

use std::process::Command;

use fencelab_peers::Sshd;

use super::shell;
use crate::fixture::{Fixture, Run};
use crate::process::ServingProgram;

/// Notes each request in the file `requests`. Its argument is `plain`, a version of TLS, or a list of ciphers for TLS 1.2.
const SERVER: &str = r#"
import http.server, json, ssl, sys
class Box(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        with open("requests", "a") as file:
            print(self.path, file=file)
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"OK")
server = http.server.HTTPServer(("127.0.0.1", 0), Box)
if sys.argv[1] != "plain":
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    version, ciphers = (sys.argv[1], "ECDHE") if sys.argv[1].startswith("TLS") else ("TLSv1_2", sys.argv[1])
    context.minimum_version = context.maximum_version = ssl.TLSVersion[version]
    context.set_ciphers(ciphers + ":@SECLEVEL=0")
    context.load_cert_chain("device.pem", "device.key")
    server.socket = context.wrap_socket(server.socket, server_side=True)
print(json.dumps({"port": server.server_port}), flush=True)
server.serve_forever()
"#;

fn serve(fixture: &Fixture, ciphers: &str) -> (ServingProgram, String) {
    let mut server = ServingProgram::start(
        Command::new("python3").args(["-c", SERVER, ciphers]).current_dir(fixture.path("")),
    );
    let address = format!("127.0.0.1:{}", server.ready()["port"]);
    (server, address)
}

fn make_certificates(fixture: &Fixture) {
    for name in ["device", "other"] {
        let request =
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=pdu -addext subjectAltName=IP:127.0.0.1";
        shell(fixture, &format!("{request} -keyout {name}.key -out {name}.pem")).assert_success();
    }
}

fn record(fixture: &Fixture, link: &str, address: &str, command: &str) -> Run {
    shell(
        fixture,
        &format!("fencelab record --link {link} --device {address} --force -o off.jsonl -- {command}"),
    )
}

#[test]
fn ssh_reaches_only_a_device_whose_key_it_accepts() {
    let fixture = Fixture::new();
    let switched = fixture.path("switched");
    let sshd = Sshd::start(&format!("ForceCommand touch {}; echo OK", switched.display()));
    fixture.copy(sshd.identity(), "key");
    let port = sshd.address.port();
    let files = format!(
        "chmod 600 key; ssh-keyscan -H -p {port} 127.0.0.1 >right; echo \"[127.0.0.1]:{port} $(ssh-keygen -yf key)\" >wrong; : >empty"
    );
    shell(&fixture, &files).assert_success();

    for address in [format!("-p {port} 127.0.0.1"), "-p {port} {host}".to_owned()] {
        for (known, checking, is_reached) in [
            ("right", "yes", true),
            ("wrong", "yes", false),
            ("wrong", "accept-new", false),
            ("wrong", "no", true),
            ("empty", "yes", false),
            ("empty", "accept-new", true),
        ] {
            let ssh = format!(
                "ssh -F none -i key -o UserKnownHostsFile={known} -o StrictHostKeyChecking={checking} {address} off 3"
            );

            let run = record(&fixture, "ssh", &sshd.address.to_string(), &ssh);

            assert_eq!(std::fs::remove_file(&switched).is_ok(), is_reached, "{ssh}: {}", run.text());
        }
    }
}

#[test]
fn ssh_decides_by_all_its_sources_whether_it_knows_a_device() {
    let fixture = Fixture::new();
    let switched = fixture.path("switched");
    let sshd = Sshd::start(&format!("ForceCommand touch {}; echo OK", switched.display()));
    fixture.copy(sshd.identity(), "key");
    let port = sshd.address.port();
    let files = format!(
        "chmod 600 key; ssh-keyscan -p {port} 127.0.0.1 >right; echo \"@cert-authority * $(ssh-keygen -yf key)\" >authority"
    );
    shell(&fixture, &files).assert_success();

    for (options, is_reached) in [
        (
            format!(
                "-o 'KnownHostsCommand=/bin/cat {}' -o StrictHostKeyChecking=yes",
                fixture.path_text("right")
            ),
            true,
        ),
        ("-o StrictHostKeyChecking=yes".to_owned(), false),
        ("-o StrictHostKeyChecking=accept-new".to_owned(), true),
    ] {
        let ssh =
            format!("ssh -F none -i key -o UserKnownHostsFile=authority {options} -p {port} 127.0.0.1 off 3");

        let run = record(&fixture, "ssh", &sshd.address.to_string(), &ssh);

        assert_eq!(std::fs::remove_file(&switched).is_ok(), is_reached, "{ssh}: {}", run.text());
    }
}

#[test]
fn a_key_that_ssh_has_accepted_lasts_for_the_job() {
    let (fixture, sshd) = (Fixture::new(), Sshd::start("ForceCommand echo OK"));
    fixture.copy(sshd.identity(), "key");
    let ssh = format!("ssh -F none -i key -o UserKnownHostsFile=known -p {} 127.0.0.1", sshd.address.port());
    let checking = "-o StrictHostKeyChecking";
    fixture.write(
        "script",
        format!("chmod 600 key; {ssh} {checking}=accept-new off && {ssh} {checking}=yes on && touch done\n"),
    );

    record(&fixture, "ssh", &sshd.address.to_string(), "sh script").assert_success();

    assert!(fixture.path("done").exists());
}

#[test]
fn a_tool_that_copies_a_list_of_keys_or_authorities_gets_the_real_one() {
    let (fixture, sshd) = (Fixture::new(), Sshd::start("ForceCommand echo OK"));
    make_certificates(&fixture);
    let (_server, address) = serve(&fixture, "TLSv1_3");
    shell(&fixture, &format!("ssh-keyscan -p {} 127.0.0.1 >known_hosts", sshd.address.port()))
        .assert_success();

    for (link, device, file) in
        [("ssh", sshd.address.to_string(), "known_hosts"), ("https", address, "device.pem")]
    {
        fixture.write("script", format!("cp {file} first; cat <{file} >second\n"));

        record(&fixture, link, &device, "sh script");

        assert_eq!([fixture.read("first"), fixture.read("second")], [fixture.read(file), fixture.read(file)]);
    }
}

#[test]
fn the_agent_of_new_judges_its_device_by_its_own_known_hosts() {
    let fixture = Fixture::new();
    let asked = fixture.path("asked");
    let sshd = Sshd::start(&format!("ForceCommand touch {}; false", asked.display()));
    fixture.copy(sshd.identity(), "key");
    let port = sshd.address.port();
    let files = format!(
        "chmod 600 key; mkdir .ssh; ssh-keyscan -p {port} 127.0.0.1 >right; echo \"[127.0.0.1]:{port} $(ssh-keygen -yf key)\" >wrong"
    );
    shell(&fixture, &files).assert_success();

    for (own, usual, is_reached) in
        [("wrong", "right", false), ("right", "wrong", true), ("none", "wrong", true)]
    {
        let ssh = format!(
            "ssh -F none -i $identity_file -o UserKnownHostsFile={} -o StrictHostKeyChecking=accept-new",
            fixture.path_text(own)
        );
        fixture.write_program(
            "fence_box",
            &format!("#!/bin/sh\neval \"$(cat)\"\nexec {ssh} -p $ipport $ip $action\n"),
        );
        let options = format!("ip=127.0.0.1 ipport={port} identity_file=$PWD/key");
        let new = format!("HOME=$PWD fencelab new --link ssh --device {} --yes -- ./fence_box", sshd.address);

        let run = shell(&fixture, &format!("cp {usual} .ssh/known_hosts; printf '%s\\n' {options} | {new}"));

        assert_eq!(std::fs::remove_file(&asked).is_ok(), is_reached, "{own}: {}", run.text());
    }
    assert!(!fixture.path("none").exists(), "ssh has stored the recorder's key");
}

#[test]
fn the_recorder_logs_in_only_for_a_client_with_its_key() {
    let fixture = Fixture::new();
    let sshd = Sshd::start(&format!("ForceCommand touch {}; echo OK", fixture.path_text("switched")));
    fixture.write("login", format!("user=root\nidentity={}\n", sshd.identity().display()));
    shell(&fixture, "ssh-keygen -q -t ed25519 -N '' -f other").assert_success();
    let ssh = "ssh -F none -i other -o BatchMode=yes -o StrictHostKeyChecking=no -p {port} {host} off 3";

    record(&fixture, "ssh --credentials login", &sshd.address.to_string(), ssh);

    assert!(!fixture.path("switched").exists());
}

#[test]
fn curl_reaches_only_a_device_whose_certificate_it_accepts_also_over_old_tls() {
    let fixture = Fixture::new();
    make_certificates(&fixture);

    // These are a modern cipher, one in CBC mode, and one with the key exchange of RSA.
    for ciphers in ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA256", "AES128-GCM-SHA256"] {
        let (_server, address) = serve(&fixture, ciphers);
        for (options, is_reached) in
            [("", false), ("--cacert other.pem", false), ("--cacert device.pem", true), ("-k", true)]
        {
            let run =
                record(&fixture, "https", &address, &format!("curl -sf {options} https://{address}/off"));

            let was_reached = std::fs::remove_file(fixture.path("requests")).is_ok();
            assert_eq!(was_reached, is_reached, "{ciphers}, {options}: {}", run.text());
        }
    }
}

#[test]
fn the_recorder_uses_no_version_or_cipher_that_its_client_refuses() {
    let fixture = Fixture::new();
    make_certificates(&fixture);
    let cbc = "ECDHE-RSA-AES128-SHA256";

    for (ciphers, options, is_reached) in [
        (cbc, "-k", true),
        (cbc, "-k --ciphers ECDHE-RSA-AES128-GCM-SHA256", false),
        (cbc, "-k --tlsv1.3", false),
        ("ECDHE-RSA-AES256-GCM-SHA384", "-k --ciphers ECDHE+AES128", false),
        ("TLSv1_2", "-k --tlsv1.3", false),
        ("TLSv1_3", "-k --tlsv1.3", true),
        ("TLSv1_3", "-k --tls-max 1.2", false),
        // This version signs its handshake with SHA-1.
        ("TLSv1", "--cacert device.pem", false),
        ("TLSv1", "--cacert device.pem --tlsv1.2 --tls-max 1.2", false),
        ("TLSv1", "--cacert device.pem --ciphers DEFAULT:@SECLEVEL=0", true),
        // With this cipher, the device shows no certificate at all.
        ("AECDH-AES128-SHA", "--cacert device.pem --ciphers ALL:@SECLEVEL=0", false),
    ] {
        let (_server, address) = serve(&fixture, ciphers);

        let run = record(&fixture, "https", &address, &format!("curl -sf {options} https://{address}/off"));

        let was_reached = std::fs::remove_file(fixture.path("requests")).is_ok();
        assert_eq!(was_reached, is_reached, "{ciphers}, {options}: {}", run.text());
    }
}

#[test]
fn an_authority_counts_only_in_the_list_that_has_it() {
    let fixture = Fixture::new();
    make_certificates(&fixture);
    shell(&fixture, "cp device.pem copy.pem").assert_success();

    for ciphers in ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA256"] {
        let (_server, address) = serve(&fixture, ciphers);
        let curl = format!("curl -sf https://{address}/off");
        let python = format!("python3 -c 'import urllib.request as u; u.urlopen(\"https://{address}/off\")'");
        let calls = [
            ("", format!("ls device.pem; {curl} --cacert other.pem"), false),
            ("", format!("ls device.pem; {curl}"), false),
            ("", format!("ls other.pem; {curl} --cacert device.pem"), true),
            ("SSL_CERT_FILE=device.pem CURL_CA_BUNDLE=other.pem", curl.clone(), false),
            ("SSL_CERT_FILE=other.pem CURL_CA_BUNDLE=device.pem", curl.clone(), true),
            ("CURL_CA_BUNDLE=device.pem", format!("ls other.pem; {curl}"), true),
            ("REQUESTS_CA_BUNDLE=device.pem", curl.clone(), false),
            ("CURL_CA_BUNDLE=device.pem", python.clone(), false),
            ("SSL_CERT_FILE=device.pem", python.clone(), true),
            ("SSL_CERT_FILE=device.pem", format!("SSL_CERT_FILE=other.pem {curl}"), false),
            ("SSL_CERT_FILE=device.pem", format!("unset SSL_CERT_FILE; {curl}"), false),
            ("", format!("export SSL_CERT_FILE=device.pem; {curl}"), true),
            ("", format!("{curl} --cacert copy.pem && {curl} --cacert device.pem"), true),
            ("SSL_CERT_FILE=device.pem", format!("ls copy.pem; {python}"), true),
        ];

        for (variables, line, is_reached) in calls {
            fixture.write_program("off", &format!("#!/bin/sh\n{line}\n"));
            for recorder in [
                String::new(),
                format!("fencelab record --link https --device {address} --force -o off.jsonl --"),
                format!(
                    "fencelab record --link https --device {address} --force -o off.jsonl --host-network --"
                ),
            ] {
                let unset = "unset SSL_CERT_FILE REQUESTS_CA_BUNDLE CURL_CA_BUNDLE";
                let run = shell(&fixture, &format!("{unset}; {variables} {recorder} ./off && touch worked"));

                let seen =
                    ["requests", "worked"].map(|file| std::fs::remove_file(fixture.path(file)).is_ok());
                assert_eq!(seen, [is_reached; 2], "{ciphers}: {variables} {recorder} {line}: {}", run.text());
            }
        }
    }
}

#[test]
fn an_authority_that_has_expired_does_not_count() {
    let fixture = Fixture::new();
    let request = "openssl req -x509 -newkey rsa:2048 -nodes";
    let device = "-subj /CN=pdu -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    let make = format!(
        "{request} -subj /CN=site -keyout site.key -out site.pem && \
         {request} {device} -CA site.pem -CAkey site.key -keyout device.key -out device.pem && \
         openssl x509 -in site.pem -signkey site.key -days -1 -out expired.pem"
    );
    shell(&fixture, &make).assert_success();
    let (_server, address) = serve(&fixture, "ECDHE-RSA-AES128-GCM-SHA256");

    for (file, is_reached) in [("expired.pem", false), ("site.pem", true)] {
        record(&fixture, "https", &address, &format!("curl -sf --cacert {file} https://{address}/off"));

        assert_eq!(fixture.path("requests").exists(), is_reached, "{file}");
    }
}

#[test]
fn a_list_without_the_root_counts_only_for_a_client_that_accepts_it() {
    let fixture = Fixture::new();
    let request = "openssl req -x509 -newkey rsa:2048 -nodes";
    let device = "-subj /CN=pdu -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    let make = format!(
        "{request} -subj /CN=root -keyout root.key -out root.pem && \
         {request} -subj /CN=site -CA root.pem -CAkey root.key -keyout site.key -out site.pem && \
         {request} {device} -CA site.pem -CAkey site.key -keyout device.key -out leaf.pem && \
         cat leaf.pem site.pem >device.pem"
    );
    shell(&fixture, &make).assert_success();

    for ciphers in ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA256"] {
        let (_server, address) = serve(&fixture, ciphers);
        let strict = format!("openssl s_client -verify_return_error -quiet -connect {address} -CAfile");
        fixture.write_program(
            "strict",
            &format!("#!/bin/sh\nprintf 'GET /off HTTP/1.0\\r\\n\\r\\n' | {strict} $1\n"),
        );

        for (file, has_root) in [("leaf.pem", false), ("site.pem", false), ("root.pem", true)] {
            let curl = format!("curl -sf https://{address}/off --cacert");
            for (client, is_reached) in [(curl.as_str(), true), ("./strict", has_root)] {
                let run = record(&fixture, "https", &address, &format!("{client} {file}"));

                let was_reached = std::fs::remove_file(fixture.path("requests")).is_ok();
                assert_eq!(was_reached, is_reached, "{ciphers}: {client} {file}: {}", run.text());
            }
        }
    }
}

#[test]
fn a_trusted_certificate_vouches_for_another_only_as_openssl_allows() {
    let fixture = Fixture::new();
    let request = "openssl req -x509 -newkey rsa:2048 -nodes";
    let no_authority = "-addext basicConstraints=CA:FALSE";
    let device = format!(
        "-subj /CN=pdu -addext subjectAltName=IP:127.0.0.1 {no_authority} -keyout device.key -out device.pem"
    );
    let make = format!(
        "{request} -subj /CN=neighbour {no_authority} -keyout neighbour.key -out neighbour.pem && \
         {request} -subj /CN=root -keyout root.key -out root.pem && \
         {request} -subj /CN=site -CA root.pem -CAkey root.key -keyout site.key -out site.pem && cat root.pem >>site.pem"
    );
    shell(&fixture, &make).assert_success();

    for (signer, is_reached) in [("neighbour", false), ("site", true)] {
        shell(&fixture, &format!("{request} {device} -CA {signer}.pem -CAkey {signer}.key")).assert_success();
        let (_server, address) = serve(&fixture, "ECDHE-RSA-AES128-GCM-SHA256");
        let python = format!("import urllib.request as u; u.urlopen('https://{address}/off')");
        fixture.write_program(
            "off",
            &format!("#!/bin/sh\nSSL_CERT_FILE={signer}.pem python3 -c \"{python}\"\n"),
        );

        let run = record(&fixture, "https", &address, "./off");

        assert_eq!(fixture.path("requests").exists(), is_reached, "{signer}: {}", run.text());
    }
}

#[test]
fn each_client_judges_the_flaws_of_a_trusted_certificate_by_its_own_rules() {
    let fixture = Fixture::new();
    let request = "openssl req -x509 -nodes -newkey";
    let site = format!(
        "{request} rsa:2048 -subj /CN=site -addext keyUsage=keyCertSign -keyout site.key -out site.pem"
    );
    shell(&fixture, &site).assert_success();
    let client = "#!/bin/sh\nprintf 'GET /off HTTP/1.0\\r\\n\\r\\n' | \
                  openssl s_client -verify_return_error -quiet -CAfile site.pem \"$@\"\n";
    fixture.write_program("client", client);
    let named = "-subj /CN=pdu -addext subjectAltName=IP:127.0.0.1";

    for (certificate, lenient, strict) in [
        (format!("rsa:1024 {named}"), "-auth_level 1", "-auth_level 2"),
        (format!("rsa:2048 -sha1 {named}"), "-auth_level 0", "-auth_level 1"),
        (format!("rsa:2048 {named} -addext authorityKeyIdentifier=none"), "", "-x509_strict"),
        ("rsa:2048 -subj /CN=pdu".to_owned(), "-verify_hostname pdu", "-verify_ip 127.0.0.1"),
        (format!("rsa:2048 {named},DNS:pdu1"), "-verify_hostname pdu1", "-verify_hostname localhost"),
    ] {
        let signed = "-addext basicConstraints=CA:FALSE -CA site.pem -CAkey site.key";
        shell(&fixture, &format!("{request} {certificate} {signed} -keyout device.key -out device.pem"))
            .assert_success();

        for ciphers in ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA256"] {
            let (_server, address) = serve(&fixture, ciphers);
            for (rule, is_reached) in [(lenient, true), (strict, false)] {
                let run = record(&fixture, "https", &address, &format!("./client -connect {address} {rule}"));

                let was_reached = std::fs::remove_file(fixture.path("requests")).is_ok();
                assert_eq!(was_reached, is_reached, "{certificate}, {ciphers}, {rule}: {}", run.text());
            }
        }
    }
}

#[test]
fn an_address_in_the_common_name_counts_only_for_a_client_that_accepts_it() {
    let fixture = Fixture::new();
    let request =
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=127.0.0.1 -keyout device.key -out device.pem";
    shell(&fixture, request).assert_success();
    let (_server, address) = serve(&fixture, "TLSv1_3");
    let python = "import sys, ssl, urllib.request as u; \
                  u.urlopen(sys.argv[2], context=ssl.create_default_context(cafile=sys.argv[1]))";

    for (client, is_reached) in
        [(format!("python3 -c '{python}'"), false), ("curl -sf --cacert".to_owned(), true)]
    {
        let run = record(
            &fixture,
            "https",
            &address,
            &format!("{client} device.pem https://{{host}}:{{port}}/off"),
        );

        assert_eq!(fixture.path("requests").exists(), is_reached, "{client}: {}", run.text());
    }
}

#[test]
fn without_openssl_no_certificate_counts_as_trusted() {
    let fixture = Fixture::new();
    make_certificates(&fixture);
    let (_server, address) = serve(&fixture, "ECDHE-RSA-AES128-GCM-SHA256");
    shell(
        &fixture,
        "mkdir bin && ln -s /usr/bin/* bin && rm bin/openssl && ln -sf \"$(command -v fencelab)\" bin",
    )
    .assert_success();
    let record =
        format!("PATH=$PWD/bin fencelab record --link https --device {address} --force -o off.jsonl --");

    shell(&fixture, &format!("{record} curl -sf --cacert device.pem https://{address}/off"))
        .assert_prints("the program openssl cannot be run");
    assert!(!fixture.path("requests").exists());

    shell(&fixture, &format!("{record} curl -sfk https://{address}/off")).assert_success();
}

#[test]
fn a_secret_of_a_script_is_in_no_file_and_the_replay_passes() {
    let fixture = Fixture::new();
    let (_server, address) = serve(&fixture, "plain");
    for (setting, secret, is_question) in [
        ("PASSWORD=walnut; X=$PASSWORD", "walnut", false),
        ("X=$(echo qT14elpaM | rev)", "Maple41Tq", true),
        ("X=a1b2c3d4e5f6a7b8c9d0e1f2a3b4", "a1b2c3d4e5f6a7b8c9d0e1f2a3b4", true),
    ] {
        fixture
            .write_program("off", &format!("#!/bin/sh\n{setting}\ncurl -sf http://{address}/as/$X/off/3\n"));

        record(&fixture, "http", &address, "./off").assert_success();
        assert_eq!(fixture.read("off.jsonl").contains("/as/**?1**/"), is_question, "{setting}");
        if is_question {
            shell(&fixture, "fencelab fmt off.jsonl --secret 1").assert_success();
        }
        shell(&fixture, "fencelab replay off.jsonl --html r.html --json r.json -- ./off").assert_success();

        assert!(
            ["off.jsonl", "r.html", "r.json"].iter().all(|file| !fixture.read(file).contains(secret)),
            "{setting}"
        );
    }

    record(&fixture, "http --keep a1b2c3d4e5f6a7b8c9d0e1f2a3b4", &address, "./off").assert_success();
    assert!(fixture.read("off.jsonl").contains("/as/a1b2c3"));
}

/// A console that greets only after the client's first line, as it seems to when that line is piped.
const CONSOLE: &str = r#"
import json, socketserver
class Session(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(b"250 OK\r\n")
            if line.startswith(b"quit"):
                break
server = socketserver.TCPServer(("127.0.0.1", 0), Session)
print(json.dumps({"port": server.server_address[1]}), flush=True)
server.serve_forever()
"#;

#[test]
fn a_login_in_a_here_document_is_in_no_file_and_the_replay_passes() {
    let fixture = Fixture::new();
    let mut server = ServingProgram::start(Command::new("python3").args(["-c", CONSOLE]));
    let port = server.ready()["port"].clone();
    for password in ["walnut", "$(echo tunlaw | rev)"] {
        let lines = format!("cat >&3 <<END\nlogin admin {password}\nport 3 0\nquit\nEND\ncat <&3");
        fixture.write_program("off", &format!("#!/bin/bash\nexec 3<>/dev/tcp/127.0.0.1/{port}\n{lines}\n"));

        record(&fixture, "raw", &format!("127.0.0.1:{port}"), "./off").assert_success();
        shell(&fixture, "fencelab replay off.jsonl --html r.html --json r.json -- ./off").assert_success();

        assert!(fixture.read("off.jsonl").contains("port 3 0"));
        for file in ["off.jsonl", "r.html", "r.json"] {
            assert!(!fixture.read(file).contains("walnut"), "{password}: {file}");
        }
    }
}
