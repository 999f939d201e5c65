//! `fencelab check`. The crate `fencelab-check` tests the findings themselves.

use std::fs;

use crate::process::{fencelab, run, workspace};

fn example() -> String {
    fs::read_to_string(workspace().join("docs/examples/cib.xml")).unwrap()
}

#[test]
fn the_exit_code_is_the_verdict_and_no_output_has_a_password() {
    let folder = tempfile::tempdir().unwrap();
    for (from, to, code, verdict) in [
        ("shop", "&lt;script>&#155;", 0, "passed"),
        ("n2:2", "n2:1", 1, "failed"),
        ("fence_ilo2", "fence_unheard_of", 8, "unknown"),
    ] {
        fs::write(folder.path().join("cib.xml"), example().replace(from, to)).unwrap();
        let output =
            run(fencelab().args(["check", "cib.xml", "--html", "page.html", "--json"]).current_dir(&folder));
        let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!((output.status.code(), json["verdict"].as_str()), (Some(code), Some(verdict)));
        assert!(output.stdout.is_ascii());
        let page = fs::read_to_string(folder.path().join("page.html")).unwrap();
        assert!(page.contains("<svg") && !page.contains("of <script>"));
        assert!(!format!("{page}{json}").contains("example-password"));
    }
}

#[test]
fn an_input_is_never_overwritten_and_must_be_readable() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), example()).unwrap();
    for (words, code) in
        [("cib.xml --json ./cib.xml", 4), ("missing.xml", 3), ("cib.xml --corosync cib.xml", 3)]
    {
        let output = run(fencelab().arg("check").args(words.split(' ')).current_dir(&folder));
        assert_eq!(output.status.code(), Some(code), "{words}");
    }
    assert_eq!(fs::read_to_string(folder.path().join("cib.xml")).unwrap(), example());
}
