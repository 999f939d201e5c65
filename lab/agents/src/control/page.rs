//! Collects what the live page shows.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_devices::{Device, Plant};
use fencelab_hardware::{NodeStatus, PlugStatus};
use fencelab_suites::model::timeline::WitnessLog;

use super::{ControlState, EmulatedDevice};
use crate::report::live::{self, DeviceCard};

/// The most devices on the page. The thread that serves the devices also renders the page each second, so its
/// size is limited.
const MAX_DEVICES: usize = 50;

/// The number of recent power changes that the page shows for each device.
const MAX_CHANGES: usize = 200;

impl ControlState {
    /// Returns the nodes of the lab, and the machines behind emulated plugs.
    pub(super) fn nodes(&self) -> Vec<NodeStatus> {
        let plug = |(number, index): &(usize, usize)| {
            self.devices[*number].shared.with(|device, _| {
                let plug = &device.plant().plugs()[*index];
                let title = format!("plug {} of device {number}", plug.name());
                PlugStatus {
                    plug: title,
                    name: None,
                    power: Some(plug.power()),
                    watts: Some(plug.watts().into()),
                }
            })
        };
        let machines = self.machines.iter().map(|machine| NodeStatus {
            node: machine.name.clone(),
            power: Some(machine.power()),
            plugs: machine.plugs.iter().map(plug).collect(),
            ..NodeStatus::default()
        });
        let mut statuses = Vec::new();
        if let Some((nodes, store)) = &self.lab {
            statuses.extend(nodes.iter().map(|node| NodeStatus::read(node, store)));
        }
        statuses.extend(machines);
        statuses
    }

    pub(super) fn page(&self) -> String {
        let shown = self.devices.iter().take(MAX_DEVICES).enumerate();
        let cards: Vec<DeviceCard> = shown
            .map(|(number, emulated)| emulated.shared.with(|device, now| card(number, emulated, device, now)))
            .collect();
        live::render(&self.nodes(), &cards, self.devices.len() - cards.len())
    }
}

fn card(number: usize, emulated: &EmulatedDevice, device: &Device, now: Duration) -> DeviceCard {
    let endpoints = emulated.faces.iter().map(|(protocol, place)| (protocol.clone(), place.to_string()));
    DeviceCard {
        title: format!("Device {number}: {}", emulated.id),
        facts: endpoints
            .chain(device.faults().map(|fault| ("fault".to_owned(), fault.to_string())))
            .collect(),
        plugs: device.plant().plugs().iter().map(|plug| (plug.name().to_owned(), plug.power())).collect(),
        lanes: lanes(device.plant(), now),
    }
}

/// Returns the recent timeline of each plug that has changed.
fn lanes(plant: &Plant, now: Duration) -> Vec<WitnessLog> {
    // A lane counts milliseconds from `HISTORY` seconds ago. Earlier times become 0.
    let offset_ms =
        |at: Duration| ((at.as_secs_f64() - now.as_secs_f64() + NodeStatus::HISTORY) * 1000.0) as u64;
    // Only the last changes are drawn, so a lane starts at the last change that is left out. The state of its plug
    // before its first change is the opposite of that change.
    let (earlier, changes) = plant.timeline().split_at(plant.timeline().len().saturating_sub(MAX_CHANGES));
    let start = earlier.last().map_or(Duration::ZERO, |change| change.at);
    let mut lanes = BTreeMap::new();
    for change in changes.iter().filter(|change| offset_ms(change.at) > 0) {
        let new_lane = || WitnessLog {
            name: change.plug.clone(),
            states: vec![(offset_ms(start), Some(change.power.opposite()))],
        };
        lanes
            .entry(plant.index(&change.plug))
            .or_insert_with(new_lane)
            .states
            .push((offset_ms(change.at), Some(change.power)));
    }
    lanes.into_values().collect()
}
