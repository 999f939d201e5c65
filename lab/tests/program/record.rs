//! What `record` refuses, and why.

use crate::process::{all_output, fencelab, run};

#[test]
fn without_a_word_of_the_device_the_reason_is_printed_and_no_file_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("x.jsonl");
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    // A socket that is bound but does not listen refuses connections, and keeps other tests away from its port.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let silent = silent.local_addr().unwrap().to_string();
    let closed = closed.local_addr().unwrap().to_string();
    let listen = "read -t 0.1 line </dev/tcp/{host}/{port}";
    for (device, command, exit, reason) in [
        (&silent, &["/no/such/program"][..], 6, "cannot run /no/such/program"),
        (&silent, &["true"], 5, "write {host} and {port} in its arguments"),
        (&silent, &["false", "{host}:{port}"], 5, "ended with exit code 1 before it connected"),
        (
            &closed,
            &["bash", "-c", "read line </dev/tcp/{host}/{port}"],
            5,
            "cannot be reached: Connection refused",
        ),
        (&silent, &["bash", "-c", listen], 5, "never answered"),
    ] {
        let mut record = fencelab();
        record.args(["record", "--link", "telnet", "--device", device, "-o"]).arg(&recording);
        let output = run(record.arg("--").args(command));
        assert_eq!(output.status.code(), Some(exit), "{command:?}: {}", all_output(&output));
        assert!(all_output(&output).contains(reason), "{command:?}: {}", all_output(&output));
        assert!(
            !all_output(&output).contains('\x1b') && !recording.exists(),
            "{command:?}: {}",
            all_output(&output)
        );
    }
}

#[test]
fn a_secret_in_the_header_is_refused_and_leaves_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let recording = folder.path().join("x.jsonl");
    let mut record = fencelab();
    record.args(["record", "--link", "ipmi", "--device", "127.0.0.1:9", "-o"]).arg(&recording);
    record.env("FENCELAB_BMC_PASSWORD", "Tr0ub4dor").args([
        "--provenance",
        "our tr0ub4dor BMC",
        "--",
        "true",
    ]);
    let output = run(&mut record);
    assert_eq!(output.status.code(), Some(4), "{}", all_output(&output));
    assert!(
        all_output(&output).contains("`provenance`") && !all_output(&output).contains("ub4dor"),
        "{}",
        all_output(&output)
    );
    assert!(!recording.exists());
}
