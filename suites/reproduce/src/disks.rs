//! Describes shared disks for `parts/disks.py`, which plays persistent reservations by their rules.
//!
//! A table would not do: the answers depend on the keys on each path, and a fixed agent sends commands that no run has recorded.

use std::collections::BTreeMap;

use anyhow::{Context, bail, ensure};
use fencelab_devices::fault::FaultKind;
use fencelab_devices::{DeviceSpec, Fault, Power, ReservationsFace};
use fencelab_suites::Finding;
use fencelab_suites::model::timeline::ChangeCause;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::exchanges::{Answer, Dialogue, Exchange};
use super::table::Row;

/// The answer of a row that leaves a call to the disks.
const FROM_DISKS: &str = "(the disks answer)";

/// The exit code for a unit attention, which the played disks do not have.
const UNIT_ATTENTION: u8 = 6;

/// The part of `[face.reservations]` that a reproducer plays.
#[derive(Deserialize)]
struct WrittenArray {
    local: String,
    nodes: Vec<WrittenNode>,
    disks: Vec<WrittenDisk>,
    target: Option<String>,
    #[serde(default)]
    rule: Vec<Value>,
}

#[derive(Deserialize)]
struct WrittenNode {
    name: String,
    key: String,
}

#[derive(Deserialize)]
struct WrittenDisk {
    paths: Vec<String>,
    multipath: Option<String>,
    holder: Option<String>,
    #[serde(default)]
    unregistered: Vec<String>,
    #[serde(default)]
    failed: Vec<String>,
}

/// Reads `[face.reservations]` from the description. The keys of a variant replace those of the device.
fn read_array(spec: &DeviceSpec) -> anyhow::Result<WrittenArray> {
    let file: Value = toml::from_str(&String::from_utf8(spec.folder.read("device.toml")?)?)?;
    let name = spec.variant.as_ref().map(|variant| variant.name.as_str());
    let variant =
        file["variant"].as_array().into_iter().flatten().find(|table| table["name"].as_str() == name);
    ensure!(variant.is_some() == name.is_some(), "its variant is in another file");
    let tables =
        [&file].into_iter().chain(variant).filter_map(|table| table["face"]["reservations"].as_object());
    Ok(serde_json::from_value(Value::Object(
        tables.flatten().map(|(key, value)| (key.clone(), value.clone())).collect(),
    ))?)
}

/// Returns the settings of the file: the nodes, and the disks at the start of the run.
pub(super) fn settings(finding: &Finding, spec: &DeviceSpec) -> anyhow::Result<Vec<(&'static str, Value)>> {
    let WrittenArray { local, nodes, disks, target, rule } =
        read_array(spec).context("its disks cannot be read")?;
    ensure!(
        target.is_none_or(|target| target == "standard") && rule.is_empty(),
        "a reproducer emulates only disks that follow the standard"
    );
    let is_node = |name: &str| nodes.iter().any(|node| node.name == name);
    ensure!(
        finding.truth.initial.keys().all(|plug| is_node(plug)),
        "its plugs are not the nodes of its device"
    );
    // On a disk without a reservation, a node that the lab has switched off is on again at once, and still has no key.
    let has_no_key = |name: &String| {
        let mut by_lab = finding.truth.changes.iter().filter(|change| change.by == ChangeCause::Control);
        finding.truth.initial.get(name) == Some(&Power::Off)
            || by_lab.any(|change| change.plug == *name && change.power == Power::Off)
    };
    let describe = |disk: &WrittenDisk| {
        let names = nodes.iter().map(|node| &node.name);
        let registered: Vec<&String> =
            names.filter(|name| !disk.unregistered.contains(name) && !has_no_key(name)).collect();
        // If the holder of the reservation has lost its key, the local node holds it instead.
        let holder = disk.holder.as_ref().map(|holder| if has_no_key(holder) { &local } else { holder });
        let failed: Vec<Value> = disk.failed.iter().map(|path| json!([local, path])).collect();
        let mut fields = Map::new();
        fields.insert("paths".to_owned(), json!(disk.paths));
        if let Some(device) = &disk.multipath {
            fields.insert("multipath".to_owned(), json!(device));
        }
        if let Some(holder) = holder
            && registered.contains(&holder)
        {
            fields.insert("holder".to_owned(), json!(holder));
        }
        fields.insert("registered".to_owned(), json!(registered));
        if !failed.is_empty() {
            fields.insert("failed".to_owned(), json!(failed));
        }
        Value::Object(fields)
    };
    let variable = format!("{}=", ReservationsFace::NODE_VARIABLE);
    let node = finding.call.command.iter().find_map(|word| word.strip_prefix(&variable)).unwrap_or(&local);
    ensure!(is_node(node), "it runs on a node that its device does not have");
    let keys: Map<String, Value> = nodes.iter().map(|node| (node.name.clone(), json!(node.key))).collect();
    Ok(vec![
        ("\n# The node on which the agent runs.\nNODE", json!(node)),
        ("NODE_KEYS", keys.into()),
        (
            "# The disks at the start. They answer each call of sg_persist, sg_turs and mpathpersist that has no row.\nDISKS",
            disks.iter().map(describe).collect(),
        ),
    ])
}

/// Returns the rows for the tools that ask no disk, and for the calls that a fault has hit. The played disks answer all
/// other calls.
///
/// If a fault has hit only the third of several equal calls, for example, there are two rows: one that leaves two calls
/// to the disks, and one with the faulty answer.
pub(super) fn rows(dialogue: &Dialogue, faults: &[Fault]) -> anyhow::Result<Vec<Row>> {
    if let Some(fault) =
        faults.iter().find(|fault| !matches!(fault.kind, FaultKind::Empty | FaultKind::Error(_)))
    {
        bail!("a reproducer cannot emulate the fault {fault} on disks");
    }
    // A transcript does not mark the calls that a fault has hit, so they are recognised by their answers.
    let is_hit = |exchange: &Exchange| {
        let answer = exchange.answer.decoded.as_ref().unwrap_or(&Value::Null);
        faults.iter().any(|fault| match fault.kind {
            // A call that reads (`-i`) has printed nothing.
            FaultKind::Empty => exchange.request.contains(" -i ") && answer["stdout"].is_null(),
            // The call has failed or complained, and a unit attention is not the reason.
            _ => answer["exit"] != UNIT_ATTENTION && (answer["exit"] != 0 || !answer["stderr"].is_null()),
        })
    };
    let mut rows: Vec<Row> = Vec::new();
    for exchange in dialogue {
        if rows.iter().any(|row| row.request == exchange.request) {
            continue;
        }
        let row = |answer: Answer, times, is_cause| Row {
            request: exchange.request.clone(),
            after: None,
            when: BTreeMap::new(),
            answer,
            switches: Vec::new(),
            times,
            is_cause,
        };
        // Other tools, and the question for the version (`-V`), always get their recorded answer.
        let asks_disk = ["sg_", "mpathpersist"].iter().any(|tool| exchange.request.starts_with(tool));
        if !asks_disk || exchange.request.ends_with(" -V") {
            rows.push(row(exchange.answer.clone(), None, is_hit(exchange)));
            continue;
        }

        // Up to the last call that the fault has hit, rows say which calls are hit and which go to the disks.
        let calls: Vec<&Exchange> = dialogue.iter().filter(|call| call.request == exchange.request).collect();
        let end = calls.iter().rposition(|call| is_hit(call)).map_or(0, |last| last + 1);
        for run in calls[..end].chunk_by(|a, b| is_hit(a) == is_hit(b)) {
            let is_cause = is_hit(run[0]);
            let answer = if is_cause {
                run[0].answer.clone()
            } else {
                Answer { decoded: Some(FROM_DISKS.into()), ..Answer::default() }
            };
            rows.push(row(answer, Some(run.len()), is_cause));
        }
        // The last row of a fault that does not heal has no limit.
        if end > 0
            && !faults.iter().all(|fault| fault.scope.heals())
            && let Some(last) = rows.last_mut()
        {
            last.times = None;
        }
    }
    ensure!(
        faults.is_empty() || rows.iter().any(|row| row.is_cause),
        "a reproducer cannot tell which call to the disks the fault has hit"
    );
    Ok(rows)
}

/// Notes for each call of sbd the last message before it. A slot shows a message whether or not its node obeys.
pub(super) fn note_messages(dialogue: &mut Dialogue) {
    let mut last = String::new();
    for exchange in dialogue {
        exchange.after.clone_from(&last);
        if exchange.request.contains(" message ") {
            last.clone_from(&exchange.request);
        }
    }
}
