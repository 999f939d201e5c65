//! `contribute` makes folders that can be published, and `lint` and `fmt` see to the header.

mod calls;
mod planted_words;

use fencelab_peers::HANG_LIMIT;
use serde_json::json;

use self::calls::{FACTS, command, contribute, published};
use crate::process::{all_output, run, succeed};

/// The number of seeds for planted words. The target `searches` tries more.
const SEEDS: u64 = 1;

const PRIVATE: [&str; 7] =
    ["fra-pdu7", "10.77.0.5", "3cecef123456", "KQ71ZP0042", "payroll", "Hall B12", "customer"];

/// Writes the walk of a MasterSwitch with three outlets.
fn folder_with_walk() -> tempfile::TempDir {
    let mut walk = "2.1.1.1.0|4|Switch v2.1 in Graz\n2.1.1.2.0|6|1.3.6.1.4.1.318.1.3.4.6\n2.1.1.4.0|4|Ana Ruiz\n\
        2.1.1.5.0|4|fra-pdu7\n2.1.1.6.0|4|Hall B12\n2.1.2.2.1.6.2|4x|3cecef123456\n2.1.4.20.1.1.10.77.0.5|64|10.77.0.5\n\
        4.1.318.1.1.4.1.4.0|4|AP9211\n4.1.318.1.1.4.1.5.0|4|KQ71ZP0042\n"
        .to_owned();
    for (plug, name) in (1..).zip(["payroll", "Outlet 2", "Outlet 3"]) {
        walk += &format!("4.1.318.1.1.4.4.2.1.3.{plug}|2|1\n4.1.318.1.1.4.4.2.1.4.{plug}|4|{name}\n");
    }
    let folder = tempfile::tempdir().unwrap();
    let lines: String = walk.lines().map(|line| format!("1.3.6.1.{line}\n")).collect();
    std::fs::write(folder.path().join("customer.snmprec"), lines).unwrap();
    folder
}

fn assert_clean(text: &str) {
    for word in PRIVATE {
        assert!(!text.to_lowercase().contains(&word.to_lowercase()), "{word}: {text}");
    }
}

#[test]
fn a_walk_becomes_a_clean_folder_that_is_never_overwritten() {
    let folder = folder_with_walk();
    let said = contribute(folder.path(), &["customer.snmprec", "--replace", "Graz"], 0);
    assert!(said.contains("10.77.0.5 -> 192.0.2.5") && said.contains("3 outlets switch"), "{said}");
    let text = published(&folder.path().join("acme"));
    assert_clean(&text);
    for part in [
        "p-3-pull-request.md",
        "contributed by Ana Ruiz under CC0-1.0",
        "318.1.3.4.6",
        "Outlet 2",
        "Xxx Xxxa",
    ] {
        assert!(text.contains(part) && !text.contains("Graz"), "{part}: {text}");
    }
    assert_eq!(succeed(&mut command(folder.path(), &["lint", "--strict", "acme/p-3"])), "");
    assert!(contribute(folder.path(), &["customer.snmprec"], 4).contains("already exists"));
    assert_eq!(published(&folder.path().join("acme")), text);

    // The new device is in the corpus now, so the next recording of that model is its evidence.
    contribute(folder.path(), &["customer.snmprec", "--corpus", ".", "-o", "second", "--keep", "payroll"], 0);
    let text = published(&folder.path().join("second"));
    assert!(text.contains("evidence = [\"2-walk.jsonl\"]") && text.contains("payroll"), "{text}");
}

#[test]
fn a_failed_run_leaves_nothing() {
    let folder = folder_with_walk();
    let missing = run(&mut command(folder.path(), &["contribute", "customer.snmprec", "--vendor", "ACME"]));
    let said = all_output(&missing);
    assert_eq!(missing.status.code(), Some(2), "{said}");
    assert!(said.contains("--model (the recording says `AP9211`)") && said.contains("--licence"), "{said}");
    for (words, exit, reason) in [
        (["--replace", "Grazz"], 2, "as a whole word"),
        (["--device", "eaton/managed-epdu"], 1, "not a recording of eaton/managed-epdu"),
        (["--device", "dell/idrac9"], 8, "could be compared"),
    ] {
        let said = contribute(folder.path(), &[&["customer.snmprec"], &words[..]].concat(), exit);
        assert!(said.contains(reason), "{said}");
    }
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn a_crawl_is_cleaned_unless_that_changes_what_it_does() {
    let folder = tempfile::tempdir().unwrap();
    let system = "/redfish/v1/Systems/KQ71ZP0042";
    let crawl = json!({
        "/redfish/v1": {"@odata.id": "/redfish/v1", "Systems": {"@odata.id": "/redfish/v1/Systems"}},
        "/redfish/v1/Systems": {"@odata.id": "/redfish/v1/Systems", "Members": [{"@odata.id": system}]},
        system: {
            "@odata.id": system, "Manufacturer": "ACME", "SerialNumber": "KQ71ZP0042", "HostName": "payroll", "PowerState": "Off",
            "Actions": {"#ComputerSystem.Reset": {"target": format!("{system}/Actions/ComputerSystem.Reset")}},
        },
    });
    std::fs::write(folder.path().join("customer.json"), crawl.to_string()).unwrap();
    let said = contribute(folder.path(), &["customer.json", "--replace", "PowerState"], 4);
    assert!(said.contains("do not behave like the originals"), "{said}");
    contribute(folder.path(), &["customer.json"], 0);
    let text = published(&folder.path().join("acme"));
    assert_clean(&text);
    assert!(text.contains("name = \"XX00XX0001\", power = \"off\""), "{text}");
}

#[test]
fn a_walk_loses_the_passwords_of_its_traps_and_the_addresses_in_odd_indexes() {
    let folder = tempfile::tempdir().unwrap();
    let mut walk = "2.1.1.2.0|6|1.3.6.1.4.1.21317\n2.1.3.1.1.3.1.10.7.5.1|64|10.7.5.1\n".to_owned();
    walk += "4.1.21317.1.3.2.2.2.1.5.1.2.1|2|2\n4.1.21317.1.3.2.2.2.2.2.0|2|2\n4.1.21317.1.3.2.2.2.2.10.1.2.1|4|agents\n";
    walk.extend([4, 6, 7].map(|column| format!("4.1.21317.1.3.2.2.3.4.7.1.3.1.{column}.1|4|Kestrel4ward\n")));
    let lines: String = walk.lines().map(|line| format!("1.3.6.1.{line}\n")).collect();
    std::fs::write(folder.path().join("a.snmprec"), lines).unwrap();
    // The description has the word `agents` as well, which is no reason to refuse.
    let said = contribute(folder.path(), &["a.snmprec"], 0);
    assert!(said.contains("agents -> xxxxxa") && !said.contains("Kestrel"), "{said}");
    let text = published(&folder.path().join("acme"));
    assert!(
        !text.contains("Kestrel") && !text.contains("10.7.5.1") && text.contains("3.1.192.0.2.1"),
        "{text}"
    );
}

/// Writes a crawl whose system takes two types of reset that are no terms.
fn folder_with_unknown_resets() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let system = "/redfish/v1/Systems/1";
    let reset = json!({
        "target": format!("{system}/Actions/ComputerSystem.Reset"),
        "ResetType@Redfish.AllowableValues": ["On", "ForceOff", "Frobnicate", "Zap"],
    });
    let crawl = json!({
        "/redfish/v1": {"@odata.id": "/redfish/v1", "Systems": {"@odata.id": "/redfish/v1/Systems"}},
        "/redfish/v1/Systems": {"@odata.id": "/redfish/v1/Systems", "Members": [{"@odata.id": system}]},
        system: {"@odata.id": system, "PowerState": "On", "Description": "payroll", "Actions": {"#ComputerSystem.Reset": reset}},
    });
    std::fs::write(folder.path().join("a.json"), crawl.to_string()).unwrap();
    folder
}

#[test]
fn nothing_is_written_until_options_decide_about_each_word_that_may_be_needed() {
    let folder = folder_with_unknown_resets();
    let said = contribute(folder.path(), &["a.json", "--keep", "frobnicate"], 4);
    assert!(
        said.contains("Zap  (resources.json, /redfish/v1/Systems/1") && !said.contains("payroll"),
        "{said}"
    );
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
    for (name, options, kept) in [
        ("one", ["--keep=frobnicate", "--replace=Zap"], [true, false]),
        ("two", ["--keep=Zap", "--replace-rest"], [false, true]),
        ("three", ["--all", "--keep-rest"], [true, true]),
    ] {
        contribute(folder.path(), &[&["a.json", "-o", name], &options[..]].concat(), 0);
        let text = published(&folder.path().join(name));
        assert_eq!(["Frobnicate", "Zap"].map(|word| text.contains(word)), kept, "{text}");
        assert_clean(&text);
    }
}

#[test]
fn a_terminal_is_asked_about_each_word_and_there_is_no_default() {
    let folder = folder_with_unknown_resets();
    let mut command = command(folder.path(), &["contribute", "a.json"]);
    command.args(FACTS);
    let mut terminal =
        rexpect::session::spawn_command(command, HANG_LIMIT.as_millis().try_into().ok()).unwrap();
    for (question, answer) in [("1 of 2: Frobnicate", ""), ("1 of 2: Frobnicate", "r"), ("2 of 2: Zap", "k")]
    {
        terminal.exp_string(question).unwrap();
        terminal.exp_string("keep or replace?").unwrap();
        terminal.send_line(answer).unwrap();
    }
    terminal.exp_string("acme/p-3 passes").unwrap();
    let text = published(&folder.path().join("acme"));
    assert!(text.contains("Zap") && !text.contains("Frobnicate"), "{text}");
}

#[test]
fn a_text_whose_replacement_changes_the_device_is_asked_about() {
    let folder = tempfile::tempdir().unwrap();
    // What is learnt from these answers depends on their times, which are long numbers and would be replaced.
    let mut times =
        [136_846_757_180_u64, 136_937_182_275, 137_433_643_568, 137_614_087_328, 137_733_244_428].into_iter();
    let steps = [
        ("off", &["runs", "", "rests"][..], 0),
        ("status", &["rests"], 2),
        ("on", &["rests", "", "runs"], 0),
    ];
    for (minute, (action, states, exit)) in steps.into_iter().enumerate() {
        let mut lines = vec![
            json!({
                "transcript": "1.0", "device": {"vendor": "ACME", "model": "P 3"}, "link": {"protocol": "command", "transport": "pipe"},
                "captured": format!("2026-11-22T13:1{minute}:00Z"), "provenance": "recorded by payroll",
            }),
            json!({"t": 0.0, "s": 0, "mark": "begin", "action": action, "plug": "node1"}),
        ];
        for (session, state) in (1..).zip(states) {
            let (verb, output) = match *state {
                "" => (action, String::new()),
                _ => ("show", format!("node1 at 1798527{} {state}\n", times.next().unwrap())),
            };
            lines.extend([
                json!({"t": 0.0, "s": session, "open": {}}),
                json!({"t": 0.0, "s": session, "from": "agent", "command": {"program": "tool", "arguments": [verb, "node1"]}}),
                json!({"t": 0.0, "s": session, "from": "device", "command": {"stdout": output, "exit": 0}}),
            ]);
        }
        lines.push(json!({"t": 0.0, "s": 0, "mark": "end", "action": action, "plug": "node1", "exit": exit}));
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        std::fs::write(folder.path().join(format!("{action}.jsonl")), text).unwrap();
    }
    let files = ["off.jsonl", "status.jsonl", "on.jsonl"];
    let said = contribute(folder.path(), &files, 4);
    assert!(said.contains("node1 at 1798527") && !said.contains("payroll"), "{said}");
    contribute(folder.path(), &[&files[..], &["--keep-rest"]].concat(), 0);
    assert_clean(&published(&folder.path().join("acme")));
}

#[test]
fn a_folder_that_is_not_in_the_corpus_is_cleaned_like_a_recording() {
    let folder = folder_with_walk();
    succeed(command(folder.path(), &["import", "customer.snmprec", "--folder", "mine"]).args(&FACTS[..8]));
    for entry in std::fs::read_dir(folder.path().join("mine")).unwrap().map(|entry| entry.unwrap().path()) {
        if entry.extension().is_some_and(|ending| ending == "jsonl") {
            succeed(command(folder.path(), &["fmt", "--captured", "2026-11-22T13:10:04Z"]).arg(entry));
        }
    }
    let words = ["customer.snmprec", "--device", "./mine", "-o", "new"];
    assert!(contribute(folder.path(), &words, 4).contains("customer  (device.toml"));
    contribute(folder.path(), &[&words[..], &["--replace", "customer", "--keep-rest"]].concat(), 0);
    assert_clean(&published(&folder.path().join("new")));
}

#[test]
fn a_terminal_is_asked_and_the_licence_has_no_default() {
    let folder = folder_with_walk();
    let command = command(folder.path(), &["contribute", "customer.snmprec", "--vendor", "ACME"]);
    let mut terminal =
        rexpect::session::spawn_command(command, HANG_LIMIT.as_millis().try_into().ok()).unwrap();
    let licence = "licence (the corpus accepts CC0-1.0): ";
    for (question, answer) in [
        ("model [AP9211]: ", ""),
        ("firmware", "unknown"),
        (licence, ""),
        (licence, "CC0-1.0"),
        ("contributor", "Bo"),
    ] {
        terminal.exp_string(question).unwrap();
        terminal.send_line(answer).unwrap();
    }
    terminal.exp_string("acme/ap9211 passes").unwrap();
}

#[test]
fn strict_lint_wants_a_vendor_and_a_model_and_fmt_sets_them() {
    let folder = folder_with_walk();
    let fencelab = |words: &[&str]| run(&mut command(folder.path(), words));
    fencelab(&["import", "customer.snmprec", "--licence", "CC0-1.0", "-o", "a.jsonl"]);
    fencelab(&["fmt", "--captured", "2026-11-22T13:10:04Z", "--vendor", "ACME", "a.jsonl"]);
    let refused = fencelab(&["lint", "--strict", "a.jsonl"]);
    assert_eq!(refused.status.code(), Some(1));
    assert!(all_output(&refused).contains("`fencelab fmt --model NAME a.jsonl`"), "{}", all_output(&refused));
    assert!(fencelab(&["lint", "a.jsonl"]).status.success());
    assert!(fencelab(&["lint", "--strict", "--scratch", "a.jsonl"]).status.success());
    assert_eq!(fencelab(&["fmt", "--check", "--model", "P3", "a.jsonl"]).status.code(), Some(2));
    succeed(command(folder.path(), &["fmt", "a.jsonl"]).args(FACTS));
    assert_eq!(succeed(&mut command(folder.path(), &["lint", "--strict", "a.jsonl"])), "");
    assert!(published(&folder.path().join("a.jsonl")).contains(r#""contributor":"Ana Ruiz""#));
}

#[test]
fn the_files_of_a_draft_get_the_vendor_and_the_licence() {
    let folder = folder_with_walk();
    succeed(&mut command(folder.path(), &["import", "customer.snmprec", "--folder", "mine"]));

    contribute(folder.path(), &["customer.snmprec", "--device", "./mine", "--keep-rest"], 0);

    let device = fencelab_devices::DeviceSpec::load(&folder.path().join("acme/p-3")).unwrap();
    assert_eq!((device.vendor.as_str(), device.model.as_str()), ("ACME", "P 3"));
}
