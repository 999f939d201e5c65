//! What `record` refuses, and why.

use crate::fixture::{Exit, Fixture};
use crate::process::{all_output, fencelab, run};

#[test]
fn without_a_word_of_the_device_the_reason_is_printed_and_no_file_is_written() {
    let fixture = Fixture::new();
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    // A socket that is bound but does not listen refuses connections, and keeps other tests away from its port.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let silent = silent.local_addr().unwrap().to_string();
    let closed = closed.local_addr().unwrap().to_string();
    let listen = "read -t 0.1 line </dev/tcp/{host}/{port}";
    for (device, command, exit, reason) in [
        (&silent, &["/no/such/program"][..], Exit::Command, "cannot run /no/such/program"),
        (&silent, &["true"], Exit::Network, "in the command with {host} and {port}"),
        (&silent, &["false", "{host}:{port}"], Exit::Network, "exited with 1 before it connected"),
        (
            &closed,
            &["bash", "-c", "read line </dev/tcp/{host}/{port}"],
            Exit::Network,
            "cannot be reached: Connection refused",
        ),
        (&silent, &["bash", "-c", listen], Exit::Network, "never answered"),
    ] {
        let mut record = fixture.command(&format!("record --link telnet --device {device} -o x.jsonl --"));

        let run = fixture.run_command(record.args(command));

        run.assert_exit(exit).assert_prints(reason).assert_never_prints("\x1b");
        assert!(!fixture.path("x.jsonl").exists(), "{run}");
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

#[test]
fn the_certificate_of_an_earlier_run_is_replaced_but_no_other_file() {
    let fixture = Fixture::new();
    let device = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let record =
        format!("record --link https --device {} --ca ca.pem -- true {{port}}", device.local_addr().unwrap());
    fixture.run(&record).assert_exit(Exit::Network);
    let first = fixture.read("ca.pem");

    fixture.run(&record).assert_exit(Exit::Network);
    assert_ne!(fixture.read("ca.pem"), first);

    fixture.write("ca.pem", format!("A note.\n{first}"));
    fixture.run(&record).assert_exit(Exit::Refused);

    fixture.write("ca.pem", first.repeat(2));
    fixture.run(&record).assert_exit(Exit::Refused);
}
