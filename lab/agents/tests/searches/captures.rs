//! A packet capture that is larger than the memory of the program.

use std::process::Command;

use fencelab_peers::captures;

use crate::process::{all_output, run};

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
        assert!(output.status.success(), "{arguments}: {}", all_output(&output));
    }
    assert_eq!(
        String::from_utf8(limited("show t.jsonl").stdout).unwrap().matches("agent  →").count(),
        50_000
    );
    let refused = limited("export --to pcapng t.jsonl");
    assert_eq!(
        (refused.status.code(), all_output(&refused).contains("does not fit into memory")),
        (Some(3), true)
    );
}
