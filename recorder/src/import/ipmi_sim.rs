//! Imports the identity of a BMC from a command file of OpenIPMI's simulator (`ipmi_sim_cmd(5)`). Such files
//! are made from real boards.

use std::time::Duration;

use fencelab_base::text::{LineFormat, PrintedText};
use fencelab_transcript::DeviceIdentity;
use fencelab_transcript::{LinkInfo, Map, Side, Transcript, TranscriptEvent, TranscriptHeader};
use serde_json::json;

/// The address of the BMC, unless the file names another one.
const BMC_ADDRESS: u32 = 0x20;

/// The lines of such a file.
struct CommandLines;

impl LineFormat for CommandLines {
    fn begins_record(&self, line: &[u8]) -> bool {
        let name = line.split(u8::is_ascii_whitespace).next().unwrap_or_default();
        let is_command =
            name.contains(&b'_') && name.iter().all(|byte| byte.is_ascii_lowercase() || *byte == b'_');
        is_command || line.starts_with(b"#")
    }
}

/// Returns whether this is such a file.
#[must_use]
pub fn is_command_file(bytes: &[u8]) -> bool {
    PrintedText::read(bytes, &CommandLines).lines.iter().any(|line| line.bytes.starts_with(b"mc_add "))
}

/// Returns a transcript in which the BMC answers Get Device ID, and warnings about what was left out.
///
/// # Errors
/// The file does not describe a BMC. The text begins with the number of the line, if there is one.
pub fn import(name: &str, bytes: &[u8]) -> Result<(Transcript, Vec<String>), String> {
    let (text, notes) = PrintedText::read(bytes, &CommandLines).into_output();
    let text = String::from_utf8_lossy(&text);
    let mut address = BMC_ADDRESS;
    let mut controllers = Vec::new();
    let mut other_records = 0;
    for (number, line) in (1..).zip(text.lines()) {
        let bad_line =
            || format!("{name}:{number}: this ipmi_sim command has a missing or wrong number, or is wrapped");
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["mc_setbmc", controller_address] => {
                address = parse_number(controller_address).ok_or_else(bad_line)?
            }
            ["mc_add", controller_address, ref fields @ ..] => {
                controllers.push((
                    parse_number(controller_address).ok_or_else(bad_line)?,
                    device_id(fields).ok_or_else(bad_line)?,
                ));
            }
            ["main_sdr_add" | "device_sdr_add" | "mc_add_fru_data" | "sensor_add" | "sel_add", ..] => {
                other_records += 1
            }
            _ => {}
        }
    }
    let (_, data) = controllers
        .iter()
        .find(|(controller_address, _)| *controller_address == address)
        .ok_or_else(|| format!("{name}: no `mc_add` describes the BMC at {address:#04x}"))?;
    let mut details = Map::new();
    details.insert("version".into(), "2.0".into());
    details.insert("unheard".into(), "imported from a file of ipmi_sim: the login is not known".into());
    // The file has no version of IPMI. The answer has the one that ipmi_sim gives, which says nothing about the board.
    details.insert("assumed".into(), "version".into());
    let request = json!({"netfn": 6, "cmd": 1, "seq": 1, "data": ""});
    let answer = json!({"netfn": 7, "cmd": 1, "seq": 1, "cc": 0, "data": fencelab_base::hex::encode(data)});
    let events = vec![
        TranscriptEvent::open(Duration::ZERO, 1, details),
        TranscriptEvent::say_object(Duration::ZERO, 1, Side::Agent, "ipmi", request),
        TranscriptEvent::say_object(Duration::ZERO, 1, Side::Device, "ipmi", answer),
    ];
    let file = name.rsplit('/').next().unwrap_or(name);
    let header = TranscriptHeader {
        provenance: Some(format!("a file of ipmi_sim, {}", TranscriptHeader::imported_from(file))),
        ..TranscriptHeader::new(
            DeviceIdentity::new("unknown", "unknown"),
            LinkInfo::new("ipmi", "udp", Some(623)),
        )
    };
    let left_out = other_records + controllers.len() - 1;
    let warning = (left_out > 0).then(|| {
        format!("{name}: only the identity of the BMC is imported; {left_out} sensors, records and other controllers are left out")
    });
    Ok((Transcript { header, events }, notes.warnings(name).into_iter().chain(warning).collect()))
}

/// Returns the answer to Get Device ID (IPMI 2.0, table 20-2) for the fields of `mc_add` after the address.
fn device_id(fields: &[&str]) -> Option<Vec<u8>> {
    let [id, sdrs, revision, major, minor, support, manufacturer, product, ..] = *fields else { return None };
    let byte = |text| u8::try_from(parse_number(text)?).ok();
    let has_sdrs = match sdrs {
        "has-device-sdrs" => 0x80,
        "no-device-sdrs" => 0,
        _ => return None,
    };
    // These files have the version as ipmitool prints it, and the wire has its two digits in BCD.
    let minor = u8::from_str_radix(minor.strip_prefix("0x").unwrap_or(minor), 16).ok()?;
    let [low, middle, high, 0] = parse_number(manufacturer)?.to_le_bytes() else { return None };
    let product = u16::try_from(parse_number(product)?).ok()?.to_le_bytes();
    let start = [byte(id)?, has_sdrs | byte(revision)?, byte(major)?, minor, 0x02, byte(support)?];
    Some([&start[..], &[low, middle, high], &product].concat())
}

fn parse_number(text: &str) -> Option<u32> {
    text.strip_prefix("0x").map_or_else(|| text.parse(), |digits| u32::from_str_radix(digits, 16)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_controller_that_is_the_bmc_gives_the_identity() {
        let file = "mc_setbmc 0x22\nmc_add 0x20 1 no-device-sdrs 1 0 0 159 0 0\n\
                    mc_add 0x22 32 has-device-sdrs 0x1 4 15 0xdf 0x2a2 0x100 dynsens\nsensor_add 0x22 0 1 1 1\n";
        let (transcript, warnings) = import("b.emu", file.as_bytes()).unwrap();
        assert!(transcript.canonical().contains(r#""data":"2081041502dfa202000001""#));
        assert!(warnings.concat().contains("2 sensors"));
        assert!(
            import("b.emu", file.replace("0xdf", "0x1df").as_bytes()).unwrap_err().starts_with("b.emu:3: ")
        );
        assert!(import("b.emu", b"mc_setbmc 0x24\n").unwrap_err().contains("0x24"));
    }
}
