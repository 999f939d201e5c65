//! `import` and `export` of packet captures, with tshark as the judge.

use std::path::Path;
use std::process::Command;

use fencelab_peers::captures;

use crate::process::{fencelab, run, succeed, told};

/// Network function and command of each IPMI message, as tshark sees them.
fn dissected(file: &Path, port: &str) -> Vec<String> {
    let decode = format!("udp.port=={port},rmcp");
    let mut tshark = Command::new("tshark");
    tshark.arg("-r").arg(file).args(["-d", &decode, "-o", "ipmi.dissect_bus_commands:TRUE"]);
    tshark.args(["-Y", "ipmi.header.command", "-T", "fields"]);
    tshark.args(["-e", "ipmi.header.netfn", "-e", "ipmi.header.command"]);
    succeed(&mut tshark).lines().map(str::to_owned).collect()
}

#[test]
fn a_capture_becomes_a_transcript_and_a_capture_again() {
    let folder = tempfile::tempdir().unwrap();
    let (transcript, again) = (folder.path().join("c3.jsonl"), folder.path().join("c3.pcapng"));
    let capture = captures::own("ipmi/ipmisim-ipmitool-C3-poweroff.pcap");
    let mut import = fencelab();
    import.args(["import", "--from", "pcap"]).arg(&capture).arg("-o").arg(&transcript);
    import.env("FENCELAB_BMC_USER", "ipmiusr").env("FENCELAB_BMC_PASSWORD", "test");
    succeed(import.args(["--vendor", "OpenIPMI", "--model", "ipmi_sim", "--licence", "CC0-1.0"]));
    let shown = succeed(fencelab().arg("show").arg(&transcript));
    assert!(shown.contains("OpenIPMI ipmi_sim") && shown.contains("Chassis Control: power down"), "{shown}");
    assert_eq!(succeed(fencelab().args(["lint", "--strict"]).arg(&transcript)), "");

    succeed(fencelab().args(["export", "--to", "pcapng"]).arg(&transcript).arg("-o").arg(&again));
    let text = std::fs::read_to_string(&transcript).unwrap();
    let header: serde_json::Value = serde_json::from_str(text.lines().next().unwrap()).unwrap();
    let seen = dissected(&again, &header["link"]["port"].to_string());
    assert!(
        seen.iter().any(|line| line.ends_with("0x02") && line.starts_with("0x00")),
        "no Chassis Control: {seen:?}"
    );

    // Once more: refused, since the files are there.
    let second = run(fencelab().args(["export", "--to", "pcapng"]).arg(&transcript).arg("-o").arg(&again));
    assert_eq!((second.status.code(), told(&second).contains("--force")), (Some(4), true));
}

#[test]
fn without_the_password_nothing_is_lost_and_nothing_is_read() {
    let capture = captures::own("ipmi/ipmisim-ipmitool-C3-poweroff.pcap");
    let text = succeed(fencelab().args(["import", "--from", "pcap"]).arg(capture));
    assert!(text.contains(r#""why""#), "{text}");
    assert!(!text.contains(r#""netfn":0,"cmd":2"#), "{text}");
}

#[test]
fn a_large_capture_needs_little_memory_and_no_verb_aborts() {
    let folder = tempfile::tempdir().unwrap();
    let small = std::fs::read(captures::own("ipmi/ipmisim-ipmitool-C3-poweroff.pcap")).unwrap();
    let (header, packets) = small.split_at(24);
    let first = &packets[..16 + usize::from(packets[8])];
    std::fs::write(folder.path().join("large.pcap"), [header, &first.repeat(50_000)].concat()).unwrap();
    // The events would take more than 50 MB.
    let limited = |arguments: &str| {
        let mut shell = Command::new("sh");
        shell.args([
            "-c",
            &format!("ulimit -d 30000; exec \"$0\" {arguments}"),
            env!("CARGO_BIN_EXE_fencelab"),
        ]);
        run(shell.current_dir(&folder))
    };
    for arguments in
        ["import --link ipmi large.pcap -o t.jsonl", "fmt --check t.jsonl", "lint --scratch t.jsonl"]
    {
        let output = limited(arguments);
        assert!(output.status.success(), "{arguments}: {}", told(&output));
    }
    assert_eq!(
        String::from_utf8(limited("show t.jsonl").stdout).unwrap().matches("agent  →").count(),
        50_000
    );
    let refused = limited("export --to pcapng t.jsonl");
    assert_eq!(
        (refused.status.code(), told(&refused).contains("does not fit into the memory")),
        (Some(3), true)
    );
}
