//! Translates `ipmitool chassis power …` into Get Chassis Status and Chassis Control (IPMI 2.0, 28.2 and 28.3).

use std::sync::Arc;

use fencelab_devices::protocol::command::recorded::{RecordedCall, calls};
use fencelab_devices::{DeviceSpec, IpmiFace};
use fencelab_player::NamedTranscript;
use fencelab_transcript::Map;
use serde_json::{Value, json};

use super::{IPMITOOL, Translation};
use crate::VerifyError;
use crate::{Comparison, ipmi};

const STATUS: &str = "status";
/// The words of Chassis Control, in the order of their codes.
const CONTROLS: [&str; 6] = ["off", "on", "cycle", "reset", "diag", "soft"];
/// The completion codes with which a BMC refuses a power command, as ipmitool prints them.
const REFUSALS: [(&str, u8); 4] = [
    ("Invalid command", 0xc1),
    ("Parameter out of range", 0xc9),
    ("Invalid data field in request", 0xcc),
    ("Command not supported in present state", 0xd5),
];

pub(crate) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    if spec.endpoint::<IpmiFace>().is_none() {
        return Ok(None);
    }

    let calls = calls(&named.transcript);
    let mut translation = Translation::new(named, "ipmi");
    let mut last_control = None;
    for (index, recorded) in calls.iter().enumerate() {
        let word = power_word(recorded);
        let messages = if word == Some(STATUS) {
            let Some(is_on) = is_on(recorded) else {
                translation.skip(recorded);
                continue;
            };
            // Only the last poll shows where a power command has led. A cycle may not be over even then.
            let is_polled_again = calls.get(index + 1).and_then(self::is_on).is_some();
            if is_polled_again || last_control == Some("cycle") && !is_on {
                continue;
            }
            Some(exchange(1, "", 0, if is_on { "010000" } else { "000000" }))
        } else {
            last_control = word;
            control(recorded)
        };

        let Some(messages) = messages else {
            translation.stop_at(recorded);
            break;
        };
        let version = if recorded.call.arguments.iter().any(|word| word == "lan") { "1.5" } else { "2.0" };
        translation.add(recorded, Map::from_iter([("version".to_owned(), version.into())]), messages);
    }

    let compared = ipmi::compare(spec, &translation.named)?;
    Ok(translation.finish(compared))
}

fn power_word(recorded: &RecordedCall) -> Option<&str> {
    let word = recorded.call.arguments.windows(2).rfind(|pair| pair[0] == "power")?.last()?;
    (recorded.call.program == IPMITOOL).then_some(word)
}

fn is_on(recorded: &RecordedCall) -> Option<bool> {
    let (_, answer) = recorded.answer.as_ref()?;
    answer.stdout.lines().find_map(|line| match line.trim() {
        "Chassis Power is on" => Some(true),
        "Chassis Power is off" => Some(false),
        _ => None,
    })
}

fn control(recorded: &RecordedCall) -> Option<[Value; 2]> {
    let code = CONTROLS.iter().position(|word| Some(*word) == power_word(recorded))?;
    let (_, answer) = recorded.answer.as_ref()?;
    let completion = if answer.stdout.contains("Chassis Power Control: ") {
        0
    } else {
        let mut lines = answer.stderr.lines().chain(answer.stdout.lines());
        let failure = lines.find(|line| line.contains("Set Chassis Power Control"))?;
        REFUSALS.iter().find(|(text, _)| failure.trim_end().ends_with(text))?.1
    };
    Some(exchange(2, &format!("{code:02x}"), completion, ""))
}

fn exchange(command: u8, request: &str, completion: u8, answer: &str) -> [Value; 2] {
    [
        json!({"netfn": 0, "cmd": command, "seq": 1, "data": request}),
        json!({"netfn": 1, "cmd": command, "seq": 1, "cc": completion, "data": answer}),
    ]
}
