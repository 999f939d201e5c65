//! Compares iLOs and BMCs with files that hold their answers.

use std::path::Path;

use crate::fixture::Fixture;
use crate::process::{all_output, fencelab, run};

/// Runs `verify`, and returns its exit code and all output.
fn verify(device: &str, recording: &Path) -> (Option<i32>, String) {
    let output = run(fencelab().args(["verify", device]).arg(recording));
    (output.status.code(), all_output(&output))
}

fn document(element: &str) -> String {
    format!(
        "<?xml version=\"1.0\"?>\r\n<RIBCL VERSION=\"2.23\">\n<RESPONSE STATUS=\"0x0000\"/>\n{element}</RIBCL>\n"
    )
}

#[test]
fn the_answers_of_an_ilo_fit_only_its_generation_and_its_words() {
    for (processor, word, device, code, said) in [
        ("iLO3", "OFF", "hpe/ilo3-ribcl", 8, "GET_ASSET_TAG: recorded ASSET_TAG, emulated error 0x0001"),
        ("iLO3", "DOWN", "hpe/ilo3-ribcl", 1, "recorded DOWN, emulated ON"),
        ("iLO4", "ON", "hpe/ilo3-ribcl", 1, "recorded iLO4, emulated iLO3"),
        ("iLO2", "ON", "hpe/ilo2-ribcl", 1, "recorded in HTTP, emulated directly inside TLS"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        for (name, element) in [
            ("get_fw_version", format!("<GET_FW_VERSION MANAGEMENT_PROCESSOR=\"{processor}\"/>")),
            ("get_host_power_status", format!("<GET_HOST_POWER HOST_POWER=\"{word}\"/>")),
            ("get_asset_tag", "<ASSET_TAG VALUE=\"7\"/>".to_owned()),
        ] {
            let answer = format!("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{}", document(&element));
            std::fs::write(folder.path().join(format!("{name}.raw")), answer).unwrap();
        }
        let (exit, output) = verify(device, folder.path());
        assert!(exit == Some(code) && output.contains(said), "{said}: {output}");
    }
}

#[test]
fn an_order_of_an_ilo_must_do_what_it_did_in_the_recording() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("on.jsonl");
    for (order, code) in [("<HOLD_PWR_BTN TOGGLE=\"yes\"/>", 0), ("<HOLD_PWR_BTN/>", 1)] {
        let state = |word| document(&format!("<GET_HOST_POWER HOST_POWER=\"{word}\"/>"));
        let mut text = r#"{"transcript":"1.0","device":{"vendor":"HP","model":"iLO 2"},"link":{"protocol":"telnet","transport":"tcp"}}"#.to_owned();
        text += "\n{\"t\":0,\"s\":1,\"open\":{}}\n";
        for (from, said) in [("device", state("OFF")), ("agent", order.to_owned()), ("device", state("ON"))] {
            text += &format!("{}\n", serde_json::json!({"t": 0, "s": 1, "from": from, "text": said}));
        }
        std::fs::write(&path, text).unwrap();
        let output = run(fencelab().args(["verify", "hpe/ilo2-ribcl", "--variant", "first-ilo"]).arg(&path));
        assert_eq!(output.status.code(), Some(code), "{order}: {}", all_output(&output));
    }
}

#[test]
fn a_board_of_the_simulator_fits_only_its_manufacturer() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("board.emu");
    std::fs::write(&path, "mc_setbmc 0x20\nmc_add 0x20 32 no-device-sdrs 1 2 70 0xdf 674 0x100\n").unwrap();
    // A board shows no switching, so the answer for the one that fits is undecided.
    assert_eq!(["dell/idrac8", "hpe/ilo4"].map(|device| verify(device, &path).0), [Some(8), Some(1)]);
}

#[test]
fn of_a_log_of_ribcl_only_the_password_is_masked() {
    let declaration = "<?xml version=\"1.0\"?>\r\n";
    let answer = format!("{declaration}<RIBCL VERSION=\"2.22\"/>\n<RESPONSE STATUS=\"0x0000\"/>\n</RIBCL>\n");
    let turns = [
        ("client", declaration),
        ("server", &answer),
        ("client", "<LOGIN USER_LOGIN = \"lab\" PASSWORD = \"Walnut77\">\r\n"),
        ("client", "<SERVER_INFO MODE = \"write\"><HOLD_PWR_BTN TOGGLE=\"yes\" />\r\n"),
        ("server", &answer),
    ];
    let line = |(at, (side, text)): (usize, &(&str, &str))| {
        format!("{at}.0000\t{side}\t0x{}\n", fencelab_base::hex::encode(text.as_bytes()))
    };
    let fixture = Fixture::new();
    fixture.write("relay.log", turns.iter().enumerate().map(line).collect::<String>());
    fixture.run("import relay.log --link ribcl -o t.jsonl").assert_success();
    let text = fixture.read("t.jsonl");
    assert!(text.contains("HOLD_PWR_BTN") && !text.contains("Walnut77"), "{text}");
}
