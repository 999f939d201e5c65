//! Repeats the comparisons of the corpus with published recordings of hardware, which its key `checked` names.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};
use serde_json::Value;

use crate::step::workspace_root;

/// The variable that names the folder of the recordings. They are other people's, and not in this repository.
pub(crate) const RECORDINGS: &str = "FENCELAB_RECORDINGS";

/// Verifies each device with each of its recordings, and checks that no device of another vendor accepts one.
pub(crate) fn check_all(program: &Path, folder: &Path) -> anyhow::Result<Vec<anyhow::Result<()>>> {
    let list = json(Command::new(program).args(["list", "devices", "--json"]))?;
    let mut results = Vec::new();
    let mut vendors: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for device in list["devices"].as_array().context("`fencelab list` shows no devices")? {
        let id = device["id"].as_str().context("a device has no id")?;
        for check in device["checked"].as_array().context("a device has no list of checks")? {
            let Some(recording) = check["recording"].as_str() else { continue };
            vendors.entry(recording).or_default().push(vendor(id));
            let mut verify = Command::new(program);
            verify.args(["verify", id]).arg(folder.join(recording)).arg("--json");
            verify.args(check["variant"].as_str().map(|variant| format!("--variant={variant}")));
            let checked = json(&mut verify).and_then(|report| check_fit(&report));
            results.push(checked.with_context(|| format!("{id} and {recording}")));
        }
    }
    ensure!(!results.is_empty(), "no device names a recording in `checked`");
    for (recording, vendors) in vendors {
        let ranking = json(Command::new(program).args(["verify", "--json"]).arg(folder.join(recording)));
        let checked = ranking.and_then(|ranking| check_others(&ranking, &vendors));
        results.push(checked.with_context(|| format!("{recording} and the other devices")));
    }
    Ok(results)
}

/// Returns the name of the vendor's folder.
fn vendor(id: &str) -> &str {
    id.split_once('/').map_or(id, |(vendor, _)| vendor)
}

fn json(command: &mut Command) -> anyhow::Result<Value> {
    let output = command.current_dir(workspace_root()).output()?;
    serde_json::from_slice(&output.stdout)
        .with_context(|| String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Some published recordings show only the identity of their device, so the exit code may be 8.
fn check_fit(report: &Value) -> anyhow::Result<()> {
    let recordings = report["recordings"].as_array().context("the report has no recordings")?;
    let is_accepted = |recording: &Value| recording["devices"][0]["accepted"] == true;
    ensure!(report["result"] != "failed" && recordings.iter().any(is_accepted), "{}", report["answer"]);
    eprintln!("{}", report["answer"]);
    Ok(())
}

fn check_others(ranking: &Value, vendors: &[&str]) -> anyhow::Result<()> {
    let recordings = ranking["recordings"].as_array().context("the ranking has no recordings")?;
    let devices: Vec<&Value> =
        recordings.iter().filter_map(|it| it["devices"].as_array()).flatten().collect();
    ensure!(!devices.is_empty(), "no device was compared");
    let accepting = devices.iter().filter(|device| device["accepted"] != false);
    let ids = accepting.map(|device| device["id"].as_str().unwrap_or_default());
    let others: Vec<&str> = ids.filter(|id| !vendors.contains(&vendor(id))).collect();
    ensure!(others.is_empty(), "devices of other vendors accept it: {}", others.join(", "));
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_devices_of_the_same_vendor_may_accept_a_recording() {
        let ranking = |accepted: bool| {
            let devices =
                json!([{"id": "apc/rpdu", "accepted": true}, {"id": "wti/nps", "accepted": accepted}]);
            json!({"recordings": [{"devices": devices}]})
        };
        assert!(check_others(&ranking(false), &["apc"]).is_ok());
        assert!(check_others(&ranking(true), &["apc"]).unwrap_err().to_string().ends_with(": wti/nps"));
        assert!(check_others(&json!({"recordings": []}), &["apc"]).is_err());
    }
}
