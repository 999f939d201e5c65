//! Whole demos, each with its search.

use std::fs;

use serde_json::Value;

use crate::fixture::Exit;
use crate::fixture::demo::{assert_no_fencelab_runs, demo, left_behind, replace_bash, with_blank_in_paths};
use crate::manual::page;
use crate::manual::shell::PageShell;
use crate::process::{succeed, workspace};

/// Returns the sample agent with the fix that its comment describes.
fn fixed_agent() -> String {
    let agent = fs::read_to_string(workspace().join("docs/examples/fence_mine")).unwrap();
    let fix = agent.lines().find_map(|line| line.strip_prefix("\t#   ")).unwrap();
    assert_eq!(agent.matches("*) state=off ;;").count(), 1);
    agent.replace("*) state=off ;;", fix)
}

#[test]
fn the_printed_commands_work_in_the_kept_folder_and_the_fixed_agent_passes() {
    let fixture = with_blank_in_paths();
    let folder = fixture.path("my files");
    // The user's own settings must not reach the steps.
    let settings = [("FENCELAB_PASSWORD", "another"), ("FENCELAB_CORPUS", "/no/such/folder")];
    let printed = succeed(demo(&fixture).args(["--keep", "my files"]).envs(settings));
    assert_no_fencelab_runs(&fixture);
    assert_eq!(left_behind(&fixture), None);
    for part in
        ["plug 3 was on all the time", "olStatus 3", &format!("Report: {}/report.html", folder.display())]
    {
        assert!(printed.contains(part), "{part:?} is missing:\n{printed}");
    }
    // Long paths wrap, and `--keep` adds its own lines.
    assert!(printed.lines().count() < 60, "the demo must fit two screens:\n{printed}");
    assert!(fs::read_to_string(folder.join("report.html")).unwrap().contains("no-false-off"));
    for example in fs::read_dir(workspace().join("docs/examples/lab")).unwrap().map(Result::unwrap) {
        let kept = folder.join(example.file_name());
        assert_eq!(fs::read(kept).unwrap(), fs::read(example.path()).unwrap(), "{example:?}");
    }

    let commands = page::commands(&format!("```console\n{}", &printed[printed.find("$ cd ").unwrap()..]));
    let test = &commands.iter().find(|command| command.typed.starts_with("fencelab test ")).unwrap().typed;
    let mut shell = PageShell::start(&[]);
    shell.succeed("PATH=/usr/bin:/bin");
    for page::PageCommand { typed, .. } in &commands {
        let (code, printed) = shell.run(typed);
        assert_eq!(code, i32::from(typed == test), "`{typed}`:\n{printed}");
    }

    let before = fixture.read_json("my files/report.json");
    fixture.write("fixed", fixed_agent());
    shell.succeed("cp ../fixed fence_mine");
    shell.succeed(test);
    let after = fixture.read_json("my files/report.json");
    assert_eq!((&before["holds"], &after["holds"]), (&Value::Bool(false), &Value::Bool(true)));
}

#[test]
fn only_the_report_is_left_even_if_nobody_reads_the_output() {
    let fixture = with_blank_in_paths();
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let status = demo(&fixture).stdout(writer.try_clone().unwrap()).stderr(writer).status().unwrap();
    assert_eq!(status.code(), Some(0));
    assert_eq!(left_behind(&fixture).unwrap(), ["report.html"]);
    assert_eq!(fixture.list("."), [""; 0], "nothing is written to the current folder");
}

#[test]
fn the_demo_fails_if_the_bug_is_not_found() {
    let fixture = with_blank_in_paths();
    fixture.write("bin/fixed", fixed_agent());
    replace_bash(&fixture, r#"exec /bin/bash "${0%/*}/fixed" "${@:2}""#);
    let run = fixture.run_command(&mut demo(&fixture));
    run.assert_exit(Exit::Findings);
    run.assert_prints("missed the bug");
}
