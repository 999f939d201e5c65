//! A capture of perftest is replayed over RC and TCP.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use fencelab_guest::Lab;

use super::{LONG, bench};

const PERFTEST_PORT: u16 = 18515;

pub(super) fn a_capture_is_replayed_as_tshark_counts_it(lab: &Lab) {
    let folder = tempfile::tempdir().unwrap();
    let capture = folder.path().join("perftest.pcap");
    lab.switch().capture(&capture).unwrap();
    for program in ["ib_send_bw -e -s 10001", "ib_write_bw -s 70000", "ib_read_bw -e -s 9000"] {
        run_pair(lab, program);
    }
    lab.switch().end_capture().unwrap();
    let (messages, bytes) = count_with_tshark(&capture);
    assert_eq!((messages, bytes), (30, 890_010));

    let mut import = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    let imported = import.args(["import", "--link", "infiniband"]).arg(&capture).output().unwrap();
    assert!(imported.status.success(), "{}", String::from_utf8_lossy(&imported.stderr));
    lab.node(1).put("/tmp/load.jsonl", &imported.stdout).unwrap();
    let (report, _) =
        bench(lab, "--transport rc,tcp --waiting events --parts rings --repeat 1 --load /tmp/load.jsonl");

    let [rc, tcp] = [0, 1].map(|index| &report.transports[index].cases[0].runs[0].figures);
    for figures in [&report.recorded.as_ref().unwrap().figures, rc, tcp] {
        assert_eq!([figures["received"], figures["received_bytes"]], [messages, bytes].map(f64::from));
    }
}

fn run_pair(lab: &Lab, program: &str) {
    let line = format!("{program} -d rxe0 -n 10 -F");
    let server = lab.node(1).spawn(line.split(' ')).unwrap();
    lab.node(1).wait_until_listening(PERFTEST_PORT).unwrap();
    let client = lab.node(2).spawn(line.split(' ').chain(["node1"])).unwrap();
    // The capture shows whether they have worked.
    for process in [client, server] {
        eprint!("{}", process.wait(LONG).unwrap().text());
    }
}

/// Returns the messages and bytes of all sends, writes and reads. Each has several packets.
fn count_with_tshark(capture: &Path) -> (u32, u32) {
    /// UDP's header, the BTH and the ICRC.
    const OVERHEAD: u32 = 8 + 12 + 4;

    let mut tshark = Command::new("tshark");
    tshark.arg("-r").arg(capture).args(["-Y", "infiniband", "-T", "fields", "-e", "udp.length"]);
    for field in ["bth.opcode", "bth.padcnt", "reth.dmalen", "bth.destqp", "bth.psn"] {
        tshark.args(["-e", &format!("infiniband.{field}")]);
    }
    let text = String::from_utf8(tshark.output().expect("tshark").stdout).unwrap();

    let (mut messages, mut bytes) = (0, 0);
    // A packet that was sent again gives the same line.
    for line in text.lines().collect::<BTreeSet<_>>() {
        let numbers: Vec<u32> = line.split('\t').map(|field| field.parse().unwrap_or(0)).collect();
        let [length, opcode, pad, stated, ..] = numbers[..] else { panic!("{line}") };
        // These are Send First, Write First and Read Request. All sends come before Write First.
        messages += u32::from([0, 6, 12].contains(&opcode));
        bytes += if opcode < 6 { length - OVERHEAD - pad } else { stated };
    }
    (messages, bytes)
}
