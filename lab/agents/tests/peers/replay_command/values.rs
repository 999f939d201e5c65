//! A value that a recorded command sends is harmless, a secret, or a question.

use fencelab_peers::{HANG_LIMIT, Sshd};

use super::shell;
use crate::fixture::{Exit, Fixture};

/// Returns a script that takes a password and a machine from its variables, and the command that records it.
fn with_script() -> (Fixture, Sshd, String) {
    let (fixture, sshd) = (Fixture::new(), Sshd::start("ForceCommand echo OK"));
    fixture.copy(sshd.identity(), "key");
    let ssh =
        format!("ssh -F none -o StrictHostKeyChecking=no -n -i key -p {} 127.0.0.1", sshd.address.port());
    fixture.write("script", format!("chmod 600 key; {ssh} \"echo $A | sudo -S virsh destroy $B\"\n"));
    let record =
        format!("A=tulip731 B=Web01Prod fencelab record --link ssh --device {} -o off.jsonl", sshd.address);
    (fixture, sshd, record)
}

/// Checks that the recording takes another password, and no other machine.
fn assert_is_answered(fixture: &Fixture) {
    assert!(!fixture.read("off.jsonl").contains("tulip731"));
    let replay = "fencelab replay off.jsonl --json r.json -- sh script";
    shell(fixture, &format!("A='a7;Kq/x2' B=Web01Prod {replay}")).assert_success();
    shell(fixture, &format!("A=finch512 B=Db02Prod {replay}"))
        .assert_exit(Exit::Findings)
        .assert_never_prints("finch512");
    assert!(!fixture.read("r.json").contains("finch512"));
}

#[test]
fn nothing_passes_until_the_user_has_answered() {
    let (fixture, _sshd, record) = with_script();

    shell(&fixture, &format!("{record} -- sh script"))
        .assert_success()
        .assert_prints("value 1, in line 3: echo **?1** | sudo -S")
        .assert_prints("virsh destroy **?2**")
        .assert_never_prints("tulip731");

    for verb in ["replay off.jsonl -- sh script", "test off.jsonl -- sh script", "learn off.jsonl -o draft"] {
        shell(&fixture, &format!("A=tulip731 B=Web01Prod fencelab {verb}"))
            .assert_exit(Exit::Untested)
            .assert_prints("--secret 1");
    }
    fixture.run("fmt off.jsonl --secret 1 --keep 3=Web01Prod").assert_exit(Exit::Usage);
    fixture.run("fmt off.jsonl --secret 1 --keep 2=Web01Prod").assert_success();
    assert_is_answered(&fixture);
}

#[test]
fn options_give_the_answers_in_a_script() {
    let (fixture, _sshd, record) = with_script();
    fixture.write_private("login", "user=sudo\npassword=tulip731\n");

    shell(&fixture, &format!("{record} --credentials login --keep Web01Prod -- sh script"))
        .assert_success()
        .assert_never_prints("**?");

    assert_is_answered(&fixture);
}

#[test]
fn a_terminal_gets_one_question_after_the_job() {
    let (fixture, _sshd, record) = with_script();
    let command = fixture.shell(&format!(r#"PATH="${{0%/*}}:$PATH"; {record} -- sh script"#));
    let mut terminal =
        rexpect::session::spawn_command(command, HANG_LIMIT.as_millis().try_into().ok()).unwrap();

    let before = terminal.exp_string("Which are secrets?").unwrap();
    assert!(
        before.contains("OK") && before.contains("1  tulip731") && before.contains("2  Web01Prod"),
        "{before}"
    );
    assert!(!fixture.read("off.jsonl").contains("tulip731"));
    terminal.send_line("1").unwrap();
    terminal.exp_eof().unwrap();

    assert_is_answered(&fixture);
}

#[test]
fn a_command_that_reads_its_password_is_compared_too() {
    let (fixture, sshd) = (Fixture::new(), Sshd::start("ForceCommand read -r _; echo OK"));
    fixture.copy(sshd.identity(), "key");
    let ssh = format!("ssh -F none -o StrictHostKeyChecking=no -i key -p {} 127.0.0.1", sshd.address.port());
    fixture.write("script", format!("chmod 600 key; echo $PASSWORD | {ssh} sudo -S virsh destroy $1\n"));
    let record = format!("fencelab record --link ssh --device {} --keep web01 -o off.jsonl", sshd.address);
    shell(&fixture, &format!("PASSWORD=tulip731 {record} -- sh script web01")).assert_success();

    let replay = "PASSWORD=finch512 fencelab replay off.jsonl --";
    shell(&fixture, &format!("{replay} sh script web01")).assert_success();
    shell(&fixture, &format!("{replay} sh -c 'sh script web02; true'")).assert_exit(Exit::Findings);
    shell(&fixture, &format!("{replay} sh -c true")).assert_never_prints("AS RECORDED.");
}
