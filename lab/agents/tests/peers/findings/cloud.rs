//! Reproducers for a made-up cloud that needs no SDK, and for the properties that no installed agent breaks.
//!
//! Its host fits a pattern, its agent needs a file and a program, and each request has a time and a nonce that the answer repeats.

use std::path::Path;

use super::{check_all, expect_verdict, find, install, write_reproducer};

/// Installs the agent with a bug as `fence_cloudy`, and without it as `fixed`. Returns the id of its finding.
fn find_bug(folder: &Path, bug: &str, property: &str) -> Result<String, String> {
    let agent = include_str!("fence_cloudy.py");
    install(folder, "fixed", agent);
    install(folder, "fence_cloudy", &agent.replace("BUG = \"\"", &format!("BUG = {bug:?}")));
    std::fs::create_dir_all(folder.join("test/cloud")).unwrap();
    std::fs::write(folder.join("test/cloud/device.toml"), include_str!("cloud.toml")).unwrap();
    let case = format!("--property {property} --action off --power on --plug 2 --fault ''");
    Ok(find(&format!("fencelab test ./test/cloud --agent ./fence_cloudy {case}"), folder)?.remove(0))
}

#[test]
fn a_reproducer_judges_files_programs_time_and_both_ways_to_give_options() {
    let bugs = vec![
        ("file", "no-leftovers", "BUG: off has left the file 'cache' behind."),
        ("program", "no-leftovers", "BUG: off has left ['sleep'] running."),
        ("slow", "meets-deadline", "BUG: off was still running after its limit of 1s."),
        ("arguments", "parity", "BUG: off ended with 1 with arguments, and with 0 with standard input."),
    ];
    check_all(bugs, 2, |(bug, property, verdict), folder| {
        write_reproducer(folder, &find_bug(folder, bug, property)?, &["--no-check"])?;
        expect_verdict(folder, &[], 1, verdict)?;
        expect_verdict(folder, &["./fixed"], 0, "PASS: ")
    });
}

#[test]
fn a_reproducer_learns_the_further_requests_of_a_fixed_agent() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let id = find_bug(folder, "no order", "no-false-off").unwrap();
    write_reproducer(folder, &id, &[]).unwrap();
    expect_verdict(folder, &["./fixed"], 2, "CANNOT TELL: the table has no answer to 'POST /machines/2/off")
        .unwrap();
    write_reproducer(folder, &id, &["--fixed", "fixed"]).unwrap();
    expect_verdict(folder, &["./fixed"], 0, "PASS: ").unwrap();

    let error = write_reproducer(folder, &id, &["--fixed", "fence_cloudy"]).unwrap_err();
    assert!(error.contains("does not pass with the fixed agent (BUG: off reported success"), "{error}");
    let error = write_reproducer(folder, &id, &["--fixed", "missing"]).unwrap_err();
    assert!(error.contains("missing is not a file"), "{error}");
}
