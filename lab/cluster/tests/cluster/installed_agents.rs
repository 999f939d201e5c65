//! `check` with rehearsals of whichever agents are installed.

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
fn the_configurations_after_the_guides_pass_with_the_installed_agents() {
    let guides = fs::read_dir(workspace().join("suites/check/tests/guides")).unwrap();
    let guides: Vec<_> = guides.map(|entry| entry.unwrap().path()).collect();
    assert!(guides.len() >= 12);
    for guide in guides {
        let output = run(fencelab().arg("check").arg(&guide));
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(
            output.status.success() && !text.contains("fence-agents install"),
            "{}\n{text}",
            guide.display()
        );
    }
}

#[test]
fn the_log_of_the_simulation_is_not_printed() {
    let folder = tempfile::tempdir().unwrap();
    let asked: String = example().lines().filter(|line| !line.contains("pcmk_host_map")).collect();
    fs::write(folder.path().join("cib.xml"), asked.replace("devices=\"bmc", "devices=\"pdu-a,bmc")).unwrap();
    let output = run(fencelab().args(["check", "cib.xml"]).current_dir(&folder));
    assert!(String::from_utf8_lossy(&output.stdout).contains("unknown-targets"));
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}
