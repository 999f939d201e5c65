//! The recorder between the client and the server of OpenSSH.

use std::fs::{self, File};
use std::process::{Command, Output};

use fencelab_peers::{HANG_LIMIT, Sshd};
use fencelab_recorder::RecordingProxy;
use fencelab_recorder::link::console::{self, ConsoleCredential};

use crate::common::memory_writer;

/// Runs `cat` on the server through the recorder. Returns what the client printed, and the transcript.
fn cat(server: &Sshd, options: &[String], input: &[u8]) -> (Output, String) {
    let link = console::ssh(&[ConsoleCredential {
        identity: Some(server.identity()),
        ..ConsoleCredential::default()
    }])
    .unwrap();
    let (shared, writer) = memory_writer(&link);
    let proxy = RecordingProxy::start("127.0.0.1:0".parse().unwrap(), server.address, link, writer).unwrap();
    fs::write(server.path("input"), input).unwrap();
    let output = Command::new("timeout")
        .arg(HANG_LIMIT.as_secs().to_string())
        .args([
            "ssh",
            "-F/dev/null",
            "-oBatchMode=yes",
            "-oStrictHostKeyChecking=no",
            "-oUserKnownHostsFile=/dev/null",
        ])
        .args(options.iter().map(|option| format!("-o{option}")))
        .args(["-p", &proxy.location().address().unwrap().port().to_string(), "-i"])
        .arg(server.identity())
        .args(["127.0.0.1", "cat"])
        .stdin(File::open(server.path("input")).unwrap())
        .output()
        .unwrap();
    shared.wait_for_ends(1);
    proxy.finish().unwrap();
    (output, shared.text())
}

#[test]
fn a_break_reaches_the_device_and_its_banner_reaches_the_client() {
    let banner = tempfile::NamedTempFile::new().unwrap();
    fs::write(&banner, "Rack 7\n").unwrap();
    let server = Sshd::start(&format!("LogLevel DEBUG1\nBanner {}", banner.path().display()));
    let (output, transcript) = cat(&server, &["RequestTTY=force".into()], b"\r~B\r\x04");
    assert!(
        output.status.success() && String::from_utf8_lossy(&output.stderr).contains("Rack 7"),
        "{output:?}"
    );
    assert!(server.log().contains("req break"), "{}", server.log());
    assert!(transcript.contains("the client sends a break of 1000 ms"), "{transcript}");
}

#[test]
fn every_algorithm_works_on_both_sides() {
    for row in [
        "curve25519-sha256 chacha20-poly1305@openssh.com hmac-md5 rsa-sha2-512",
        "curve25519-sha256@libssh.org aes256-gcm@openssh.com hmac-md5 rsa-sha2-256",
        "ecdh-sha2-nistp256 aes128-gcm@openssh.com hmac-sha1 ssh-rsa",
        "ecdh-sha2-nistp384 aes256-ctr hmac-sha2-512-etm@openssh.com ssh-rsa",
        "ecdh-sha2-nistp521 aes192-ctr hmac-sha2-256 ssh-rsa",
        "diffie-hellman-group-exchange-sha256 aes128-ctr hmac-sha1 ssh-rsa",
        "diffie-hellman-group-exchange-sha1 aes256-cbc hmac-sha2-256-etm@openssh.com ssh-rsa",
        "diffie-hellman-group18-sha512 aes192-cbc hmac-sha1-etm@openssh.com ssh-rsa",
        "diffie-hellman-group16-sha512 aes128-cbc hmac-sha1 ssh-rsa",
        "diffie-hellman-group14-sha256 3des-cbc hmac-sha1-etm@openssh.com ssh-rsa",
        "diffie-hellman-group14-sha1 aes256-ctr hmac-sha2-512 ssh-rsa",
        "diffie-hellman-group1-sha1 3des-cbc hmac-sha1 ssh-rsa",
    ] {
        let options =
            ["KexAlgorithms", "Ciphers", "MACs", "HostKeyAlgorithms"].into_iter().zip(row.split(' '));
        let options: Vec<String> = options.map(|(name, value)| format!("{name}={value}")).collect();
        let server = Sshd::start(&options.join("\n"));
        let (output, transcript) = cat(&server, &options, b"status\n");
        assert_eq!(output.stdout, b"status\n", "{row}: {output:?}\n{}\n{transcript}", server.log());
        assert!(
            transcript.contains(r#""command":"cat""#) && transcript.contains(r#""status":0"#),
            "{transcript}"
        );
    }
}

#[test]
fn both_sides_may_change_their_keys_while_data_flows() {
    let server = Sshd::start("RekeyLimit 48K\nLogLevel DEBUG1");
    // It is one line, because each line that is sent long before its echo comes would count as a secret.
    let input: String = (0..20_000).map(|number| format!("outlet {number};")).collect();
    let (output, _) = cat(&server, &["RekeyLimit=32K".into()], input.as_bytes());
    assert!(output.stdout == input.as_bytes(), "{}", String::from_utf8_lossy(&output.stderr));
    assert!(server.log().matches("NEWKEYS received").count() > 2, "{}", server.log());
}

#[test]
fn a_device_without_a_common_algorithm_is_reported_with_its_offer() {
    let (output, transcript) = cat(&Sshd::start("Ciphers aes128-ctr\nMACs umac-64@openssh.com"), &[], b"");
    assert_eq!(output.status.code(), Some(255));
    assert!(transcript.contains("no common algorithm") && transcript.contains("umac-64"), "{transcript}");
}
