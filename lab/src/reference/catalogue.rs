//! Renders the catalogue of devices from the corpus, and from the remarks that people have written on its page.

use std::collections::BTreeMap;

use fencelab_devices::DeviceSummary;
use fencelab_devices::corpus::Corpus;

use super::{table, workspace};

const LEGEND: &str = "Agents are listed without `fence_`, and `known` says \
                      [how the device is known](../docs/devices/verifying.md#how-a-device-is-known).";

pub(super) fn render() -> String {
    let remarks = written_remarks();
    let titles = ["device", "model", "plugs", "protocols", "agents", "known", "what is special"];
    let rows = Vec::from_iter(devices().iter().map(|device| device_row(device, &remarks)));

    format!("{LEGEND}\n\n{}", table(titles, rows))
}

fn devices() -> Vec<DeviceSummary> {
    let folders = Corpus::default().and_directory(&workspace().join("transcripts/corpus")).folders().unwrap();
    folders.iter().map(|folder| DeviceSummary::read(folder).unwrap()).collect()
}

/// Returns the remarks by the ids of their devices.
fn written_remarks() -> BTreeMap<String, String> {
    let page = std::fs::read_to_string(workspace().join("transcripts/catalogue.md")).unwrap();
    let (_, rows) = page.split_once("| --- | --- |\n").expect("the page has the table of remarks");

    let mut remarks = BTreeMap::new();
    for row in rows.lines() {
        let (id, remark) = row.trim_matches(['|', ' ']).split_once(" | ").expect(row);
        remarks.insert(id.to_owned(), remark.replace("\\|", "|"));
    }
    remarks
}

fn device_row(device: &DeviceSummary, remarks: &BTreeMap<String, String>) -> [String; 7] {
    let id = device.id.as_str();
    let agents = Vec::from_iter(device.agents.iter().map(|name| name.trim_start_matches("fence_")));
    [
        format!("[{id}](corpus/{id}/device.toml)"),
        fencelab_agent_verbs::verb::list::model(device),
        device.plugs.len().to_string(),
        device.protocols.join(", "),
        agents.join(", "),
        device.provenance.known_as().name().to_owned(),
        remarks.get(id).cloned().unwrap_or_default(),
    ]
}

#[test]
fn each_remark_is_about_a_device_of_the_corpus() {
    let mut remarks = written_remarks();
    assert!(!remarks.is_empty());

    for device in devices() {
        remarks.remove(&device.id);
    }
    assert!(remarks.is_empty(), "the corpus lacks these devices: {remarks:#?}");
}
