//! What `import` of a session at a console masks and refuses.

use crate::process::{all_output, fencelab, run};

/// The password that the imported files must not show.
const PASSWORD: &str = "s3cr3t-Zebra";

#[test]
fn a_secret_that_is_left_is_refused_and_what_is_unknown_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    std::fs::write(path("credentials"), format!("user=lab\npassword={PASSWORD}\n")).unwrap();
    let cast =
        format!("{{\"version\":2,\"width\":80,\"command\":\"ssh pdu\"}}\n[0,\"o\",\"key {PASSWORD}\"]\n");
    std::fs::write(path("a.cast"), cast).unwrap();
    let import = |args: &[&str]| {
        let printed = run(fencelab().arg("import").args(args).current_dir(folder.path()));
        (printed.status.code(), all_output(&printed))
    };
    let (code, text) = import(&["a.cast", "--credentials", "credentials"]);
    assert_eq!(
        (code, text.contains("key ********"), text.contains(PASSWORD)),
        (Some(0), true, false),
        "{text}"
    );
    let (code, text) =
        import(&["a.cast", "--credentials", "credentials", "--vendor", PASSWORD, "-o", "x.jsonl"]);
    assert_eq!((code, text.contains(PASSWORD), path("x.jsonl").exists()), (Some(4), false, false), "{text}");
    std::fs::write(path("b"), "login: lab\r\n").unwrap();
    for (args, code, words) in [
        (&["b"][..], 3, "b:1:1: the file's format is not recognised"),
        (&["b", "--from", "pexpect"], 3, "add --link telnet, ssh, serial or raw"),
        (&["b", "--from", "script", "--link", "ipmi"], 2, "--link must be telnet, ssh, serial or raw"),
        (&["a.cast", "--folder", "x"], 2, "--folder needs one"),
        (&["none"], 3, "none"),
    ] {
        let (exit, text) = import(args);
        assert_eq!((exit, text.contains(words)), (Some(code), true), "{args:?}: {text}");
    }
}
