//! Tests of `import` with the traffic of a cluster.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use fencelab_peers::captures;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::process::{all_output, fencelab, run, succeed};

const RING: &str = "corosync/corosync3-knet-nocrypto.pcap";
const FABRIC: &str = "infiniband/softroce-rping.pcap";

#[test]
fn a_capture_of_a_ring_becomes_a_transcript_with_its_statistics() {
    let folder = tempfile::tempdir().unwrap();
    let transcript = folder.path().join("ring.jsonl");
    let mut import = fencelab();
    // The format is recognised without an option.
    import.arg("import").arg(captures::own(RING)).arg("-o").arg(&transcript).args(["--licence", "CC0-1.0"]);
    let output = run(&mut import);
    assert!(output.status.success(), "{}", all_output(&output));
    let summary = String::from_utf8_lossy(&output.stderr).into_owned();
    let lines = [
        " packets in ",
        " totem token",
        " knet ping",
        "token rotation at node 2: ",
        "messages: ",
        " is formed of nodes 1, 2",
    ];
    for line in lines {
        assert!(summary.contains(line), "{line}: {summary}");
    }
    assert_eq!(succeed(fencelab().args(["lint", "--strict"]).arg(&transcript)), "");
    let dialogue = succeed(fencelab().arg("show").arg(&transcript));
    assert!(dialogue.contains(r#"totem {"type":"token","node":1,"to":2,"ring":"1."#), "{dialogue}");
}

#[test]
fn a_capture_of_infiniband_is_summarized_by_connections() {
    let output = run(fencelab().args(["import", "--link", "infiniband"]).arg(captures::own(FABRIC)));
    assert!(output.status.success(), "{}", all_output(&output));
    let summary = String::from_utf8_lossy(&output.stderr).into_owned();
    for line in [" packets in ", "1 cm ConnectRequest", "acknowledges: ", "connection ready: 1"] {
        assert!(summary.contains(line), "{line}: {summary}");
    }
    let other = run(fencelab().args(["import", "--link", "corosync"]).arg(captures::own(FABRIC)));
    assert_eq!(other.status.code(), Some(3), "{}", all_output(&other));
    assert!(all_output(&other).contains("contains no corosync ("), "{}", all_output(&other));
}

#[test]
fn a_capture_of_something_else_says_all_that_was_looked_for() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("echo.pcap");
    let payload = b"hello";
    let udp_length = 8 + u16::try_from(payload.len()).unwrap();
    let mut packet = vec![2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0];
    packet.extend([0x45, 0]);
    packet.extend((20 + udp_length).to_be_bytes());
    packet.extend([0, 0, 0, 0, 64, 17, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2]);
    packet.extend([40_000_u16, 7, udp_length, 0].map(u16::to_be_bytes).concat());
    packet.extend(payload);
    let length = u32::try_from(packet.len()).unwrap().to_le_bytes();
    let header = [0xa1b2_c3d4_u32, 0x0004_0002, 0, 0, 65_535, 1].map(u32::to_le_bytes).concat();
    std::fs::write(&path, [header, vec![0; 8], length.to_vec(), length.to_vec(), packet].concat()).unwrap();
    let output = run(fencelab().arg("import").arg(&path));
    assert_eq!(output.status.code(), Some(3), "{}", all_output(&output));
    let all = "contains no corosync, InfiniBand or RoCE, IPMI, SNMP or telnet (1 packets read)";
    assert!(all_output(&output).contains(all), "{}", all_output(&output));
}

/// Returns many repetitions of the capture of a ring. The last bytes of each packet are cut off, so each
/// causes a warning.
fn cut_ring() -> Vec<u8> {
    const HEADER: usize = 24;
    const RECORD: usize = 16;
    let whole = std::fs::read(captures::own(RING)).unwrap();
    let mut cut = Vec::new();
    let mut rest = &whole[HEADER..];
    while !rest.is_empty() {
        let captured = u32::from_le_bytes(rest[8..12].try_into().unwrap());
        let (record, behind) = rest.split_at(RECORD + captured as usize);
        cut.extend(&record[..8]);
        cut.extend((captured - 4).to_le_bytes());
        cut.extend(&record[12..record.len() - 4]);
        rest = behind;
    }
    [&whole[..HEADER], &cut.repeat(20)].concat()
}

#[test]
fn an_import_that_is_interrupted_leaves_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let capture = folder.path().join("ring.pcap");
    std::fs::write(&capture, cut_ring()).unwrap();
    let files = || std::fs::read_dir(folder.path()).unwrap().count();
    let mut import = fencelab();
    import.arg("import").arg(&capture).arg("-o").arg(folder.path().join("ring.jsonl"));
    let mut import = import.stdin(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    // Nothing reads the output, so the program blocks in the middle of its warnings.
    let mut warnings = BufReader::new(import.stderr.take().unwrap());
    let mut first = String::new();
    warnings.read_line(&mut first).unwrap();
    assert!(first.contains("packet 1 was captured without its last"), "{first}");
    assert_eq!(files(), 2, "it is being written");
    kill(Pid::from_raw(import.id().try_into().unwrap()), Signal::SIGINT).unwrap();
    assert_eq!(import.wait().unwrap().code(), Some(130));
    assert_eq!(files(), 1);
}

#[test]
fn a_capture_may_come_out_of_a_pipe() {
    let ring = captures::own(RING);
    let mut piped = Command::new("sh");
    piped
        .args(["-c", r#"cat "$1" | "$0" import --from pcap /dev/stdin"#])
        .arg(env!("CARGO_BIN_EXE_fencelab"));
    let piped = succeed(piped.arg(&ring));
    let read = succeed(fencelab().arg("import").arg(&ring));
    // The header names the file.
    assert!(piped.lines().count() > 100 && piped.lines().skip(1).eq(read.lines().skip(1)));
}

#[test]
fn a_transcript_that_cannot_be_written_is_no_refusal() {
    let output = run(fencelab().arg("import").arg(captures::own(RING)).args(["-o", "/proc/ring.jsonl"]));
    assert_eq!(output.status.code(), Some(7), "{}", all_output(&output));
    assert!(all_output(&output).contains("cannot write /proc/ring.jsonl: "), "{}", all_output(&output));
}
