//! What the command line refuses, and with which exit code.

use crate::fixture::Fixture;
use crate::process::{all_output, fencelab, run, succeed};

/// Runs with these words in a folder that holds only a Cargo.toml, and returns the exit code and the output.
fn refused(words: &[&str]) -> (Option<i32>, String) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("Cargo.toml"), "[package]\n").unwrap();
    let output = run(fencelab().args(words).current_dir(&folder));
    (output.status.code(), all_output(&output))
}

#[test]
fn exit_codes_tell_what_kind_of_trouble_it_is() {
    for (code, words, expected) in [
        (2, &["emulate"][..], "DEVICE"),
        (3, &["emulate", "hpe/ilo4", "--shape", "variant=nowhere"], "nowhere"),
        (2, &["emulate", "hpe/ilo4", "--fault", "dorp"], "did you mean `drop`?"),
        (2, &["emulate", "hpe/ilo4", "hpe/ilo5", "--record", "x.jsonl"], "one device"),
        (2, &["hunt", "--shard", "3/2"], "K/N"),
        (2, &["hunt", "--property", "no-false-of"], "no-false-off"),
        (2, &["hunt", "--option", "password=x"], "gives passwords"),
        (2, &["compare", "one.json"], "NEW.json"),
        (3, &["compare", "/no/such/old.json", "/no/such/new.json"], "/no/such/old.json"),
        (3, &["hunt", "no-such-agent"], "there is no program `no-such-agent`"),
        (2, &["hunt", "--no-expected", "--expected", "known.toml"], "cannot be used with"),
        (3, &["hunt", "./no-such-agent", "--device", "hpe/ilo4"], "there is no file /"),
        (3, &["hunt", "builtin", "--device", "hpe/ilo44"], "did you mean `hpe/ilo4`?"),
        (3, &["hunt", "builtin", "--expected", "/no/such/known.toml"], "/no/such/known.toml"),
        (7, &["hunt", "builtin", "--json", "/no/such/folder/x.json"], "/no/such/folder"),
        (3, &["emulate", "hpe/ilo44"], "did you mean `hpe/ilo4`?"),
        (3, &["emulate", "apc"], "apc/rpdu"),
        (3, &["emulate", "Cargo.toml"], "is not a device"),
        (3, &["emulate", "hpe/ilo4", "--plug", "7=off"], "has no plug `7`"),
        (3, &["list", "no-such-word"], "`no-such-word`"),
        (3, &["list", "faults", "apc/rpdu"], "no fault matches `apc/rpdu`"),
        (3, &["emulate", "hpe/ilo4", "--corpus", "/nowhere"], "/nowhere"),
        (3, &["export", "--to", "pcapng", "/no/such/file.jsonl"], "/no/such/file.jsonl"),
        (3, &["import", "--from", "pcap", "/no/such/file.pcap"], "/no/such/file.pcap"),
        (4, &["emulate", "hpe/ilo4", "--listen", "0.0.0.0"], "--expose"),
        (4, &["emulate", "hpe/ilo4", "--control", "0.0.0.0:0"], "--expose"),
        (4, &["record", "--link", "ipmi", "--device", "127.0.0.1:9", "-o", "Cargo.toml"], "--force"),
        (4, &["bench", "node", "--listen", "0.0.0.0:0"], "--expose"),
        (
            4,
            &["emulate", "hpe/ilo4", "--listen", "0.0.0.0", "--expose", "--power", "system=run:true"],
            "FENCELAB_PASSWORD",
        ),
        (5, &["emulate", "hpe/ilo4", "--listen", "192.0.2.1", "--expose"], "192.0.2.1"),
    ] {
        let (exit, text) = refused(words);
        assert_eq!(exit, Some(code), "{words:?}: {text}");
        assert!(text.contains(expected), "{words:?} does not say {expected:?}: {text}");
    }
}

#[test]
fn the_corpus_is_listed_with_its_provenance() {
    let text = succeed(fencelab().args(["list", "--json"]));
    let list: serde_json::Value = serde_json::from_str(&text).unwrap();
    let devices = list["devices"].as_array().unwrap();
    assert!(devices.len() >= 6);
    for device in devices {
        assert!(device["provenance"].as_str().is_some_and(|text| !text.is_empty()), "{device}");
        assert!(device["from"].as_array().is_some_and(|from| !from.is_empty()), "{device}");
    }
    let agents = list["agents"].as_array().unwrap();
    for name in ["fence_ipmilan", "fence_ilo4", "fence_idrac", "fence_imm"] {
        assert!(agents.iter().any(|agent| agent["name"] == name && agent["built-in"] == true), "{name}");
    }
    let mut list = fencelab();
    let text = succeed(list.args(["list", "ILO", "ssh"]).env("COLUMNS", "80"));
    assert!(text.contains("hpe/ilo-smash") && !text.contains("hpe/ilo4 ") && !text.contains("apc"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
}

#[test]
fn only_agents_that_are_named_are_run_for_their_clock() {
    let fixture = Fixture::new();
    let mark = fixture.path_text("started");
    fixture.write_program("bin/fence_ipmilan", &format!("#!/bin/sh\n: >{mark}\n"));
    let path = format!("{}:/usr/bin:/bin", fixture.path_text("bin"));

    fixture.run_command(fixture.command("list agents").env("PATH", &path)).assert_success();
    assert!(!fixture.path("started").exists());

    fixture.run_command(fixture.command("list agents ipmilan").env("PATH", &path)).assert_prints("clock");
    assert!(fixture.path("started").exists());
}

#[test]
fn the_list_keeps_names_whole_and_in_a_pipe_its_shape_and_all_columns() {
    let narrow = succeed(fencelab().args(["list", "devices"]).env("COLUMNS", "80"));
    assert!(narrow.lines().all(|line| line.chars().count() <= 80), "{narrow}");
    let piped = succeed(fencelab().args(["list", "devices"]).env_remove("COLUMNS"));
    assert!(piped.lines().all(|line| line.chars().count() == 160), "{piped}");
    let list: serde_json::Value =
        serde_json::from_str(&succeed(fencelab().args(["list", "--json"]))).unwrap();
    for device in list["devices"].as_array().unwrap() {
        let id = format!("│ {} ", device["id"].as_str().unwrap());
        assert!(narrow.contains(&id), "{id} is missing: {narrow}");
        let row = String::from_iter(piped.lines().filter(|line| line.starts_with(&id)));
        let names = device["agents"].as_array().unwrap().iter().chain([&device["model"]]);
        for word in names.flat_map(|name| name.as_str().unwrap().split(' ')) {
            assert!(row.contains(word), "{word} is missing: {row}");
        }
    }
}

#[test]
fn the_help_begins_with_the_main_jobs_and_names_the_other_programs() {
    let help = succeed(fencelab().arg("--help").env("COLUMNS", "80"));
    let parts = [
        "Main jobs:\n  Your device and agent ",
        "\n  RDMA or IPoIB ",
        "Test an agent:\n  demo ",
        "\n  test ",
        "\n  hunt ",
        "\n  replay ",
        "\n  record ",
        "\n  fmt ",
        "--version",
        "fencelab-cib",
    ];
    assert!(parts.map(|part| help.find(part).unwrap()).is_sorted(), "{help}");
    assert!(help.lines().all(|line| line.chars().count() <= 80), "{help}");
}

#[test]
fn the_short_help_leaves_the_rest_to_the_long_one() {
    let help = |words: &[&str]| succeed(fencelab().args(words).env("COLUMNS", "80"));
    for verb in ["test", "hunt"] {
        let short = help(&[verb, "-h"]);
        assert!(
            short.lines().count() <= 24 && short.contains("--device") && !short.contains("--sarif"),
            "{short}"
        );
        assert!(help(&[verb, "--help"]).contains("--sarif") && help(&["help", verb]).contains("--sarif"));
    }
    let options = |verb| {
        Vec::from_iter(
            help(&[verb, "--help"]).lines().filter(|line| line.starts_with("      --")).map(str::to_owned),
        )
    };
    assert!(options("test").len() > 30 && options("test") == options("hunt"));
    assert!(help(&["-h"]).lines().count() <= 24);
}

#[test]
fn the_argument_of_lab_plan_is_a_node() {
    for flag in ["-h", "--help"] {
        let help = succeed(fencelab().args(["lab", "plan", flag]));
        assert!(help.contains("One node from the lab file") && !help.contains("[DEVICE]"), "{help}");
    }
}

#[test]
fn man_pages_and_completions_cover_every_verb() {
    let folder = tempfile::tempdir().unwrap();
    succeed(fencelab().arg("man").arg(folder.path()));
    let completions = succeed(fencelab().args(["completions", "bash"]));
    for verb in [
        "emulate", "record", "import", "export", "show", "fmt", "lint", "replay", "hunt", "test", "compare",
        "list",
    ] {
        let page = std::fs::read_to_string(folder.path().join(format!("fencelab-{verb}.1"))).unwrap();
        assert!(page.contains(".SH"), "{page}");
        assert!(completions.contains(verb));
    }
}

#[test]
fn list_describes_a_device_whose_id_begins_other_ids() {
    let text = succeed(fencelab().args(["list", "apc/rpdu"]));
    assert!(text.contains("apc/rpdu-cli"), "{text}");
    assert_eq!(text.lines().filter(|line| line.trim_start().starts_with("sources ")).count(), 1, "{text}");
}
