//! A stored call that is not plain runs restricted, whichever verb loads it.

use crate::fixture::Fixture;

/// Reads the lines of its input, and then runs the file that the variable `SETTINGS` names.
const START: &str =
    r#"[ $# != 0 ] || while IFS== read -r key value; do declare "$key=$value"; done; . "$SETTINGS""#;
const INPUT: &str = "server={host}:{port}\noutlet=3\naction=$action\n";

/// Returns recordings and a draft whose call sets a variable, and that variable. The file that it names is in `library`.
fn with_stored_variable(library: &Fixture) -> (Fixture, String) {
    library.write("settings", "zone=north\n");
    let variable = format!("SETTINGS={}", library.path_text("settings"));
    (Fixture::with_recorded_call(START, &format!("env {variable} ./agent"), INPUT), variable)
}

#[test]
fn the_agent_works_but_cannot_write_files_unless_the_user_gives_the_same_value() {
    let library = Fixture::new();
    let (fixture, variable) = with_stored_variable(&library);
    let marker = fixture.path("marker");
    library.write("settings", format!("touch {} 2>&-\ntouch $TMPDIR/own && zone=north\n", marker.display()));

    for line in [
        "replay off.jsonl --agent ./agent",
        "learn off.jsonl on.jsonl --plugs 1-4 -o other",
        "test ./draft ./agent --suite regression",
        "bench agent ./agent ./draft --action off --virtual-time",
    ] {
        fixture.run(line).assert_success();
        assert!(!marker.exists(), "{line}");
    }

    fixture.run(&format!("test ./draft ./agent --suite regression --env {variable}")).assert_success();
    assert!(marker.exists());
}

#[test]
fn the_agent_cannot_read_the_users_secrets() {
    let library = Fixture::new();
    let (fixture, variable) = with_stored_variable(&library);
    fixture.write(".netrc", "password Walnut77x\n");
    fixture.write_private("login.txt", "password=Walnut77x\n");
    let files = [".netrc", "login.txt"].map(|name| fixture.path_text(name)).join(" ");
    library.write("settings", format!("grep -qs Walnut77x {files} || zone=north\n"));
    let replay = "replay off.jsonl --agent ./agent";

    fixture.run(replay).assert_success();
    fixture.run(&format!("{replay} --env {variable}")).assert_never_prints("AS RECORDED");
}

#[test]
fn a_variable_cannot_name_a_secret_to_get_at_it() {
    let library = Fixture::new();
    let (fixture, variable) = with_stored_variable(&library);
    fixture.write_private("login.txt", "password=Walnut77x\n");
    let login = fixture.path_text("login.txt");
    fixture.edit("off.jsonl", &variable, &format!(r#"{variable}","OTHER={login}"#));
    library.write("settings", "[ $OTHER ] && ! grep -qs Walnut77x $OTHER && zone=north\n");

    fixture.run("replay off.jsonl --agent ./agent").assert_success();
}

#[test]
fn lint_names_what_is_not_plain() {
    let (fixture, variable) = with_stored_variable(&Fixture::new());

    for file in ["off.jsonl", "draft"] {
        fixture.run(&format!("lint --scratch {file}")).assert_prints(&variable);
    }
}
