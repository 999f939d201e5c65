//! What peers offer for a request, and the attempts that follow from it.

use std::collections::VecDeque;

use crate::Element;

/// The bit of `st_device_support_flags` for an agent that has the action `on`.
pub(crate) const SUPPORTS_ON: u32 = 1 << 5;

/// One action on one device.
#[derive(Clone, Default)]
pub(crate) struct Step {
    pub(crate) peer: String,
    pub(crate) device: String,
    pub(crate) action: String,
    /// In seconds.
    pub(crate) timeout: u64,
    pub(crate) delay: u64,
}

/// Steps that must all succeed.
pub(crate) type Attempt = VecDeque<Step>;

/// The answers to a query.
#[derive(Default)]
pub(crate) struct Offers {
    /// The timeout of devices that have none of their own.
    pub(crate) timeout: u64,
    pub(crate) answered: Vec<String>,
    /// Each peer with one of its devices, best first.
    pub(crate) devices: Vec<(String, Element)>,
}

/// In the answer for a reboot, a device has the terms for `off` and `on` as its children.
pub(crate) fn terms<'a>(device: &'a Element, action: &str) -> &'a Element {
    device.children.iter().find(|terms| terms.get("id") == action).unwrap_or(device)
}

impl Offers {
    pub(crate) fn add(&mut self, peer: &str, list: &Element, target: &str) {
        self.answered.push(peer.to_owned());
        self.devices.extend(list.children.iter().map(|device| (peer.to_owned(), device.clone())));
        // A node fences itself only as a last resort, and a peer that has reached a device before is likely to reach it again.
        let has_reached: Vec<String> = self
            .devices
            .iter()
            .filter(|(_, device)| device.is("st_monitor_verified"))
            .map(|(peer, _)| peer.clone())
            .collect();
        self.devices
            .sort_by_key(|(peer, _)| (peer.eq_ignore_ascii_case(target), !has_reached.contains(peer)));
    }

    fn steps(&self, action: &str) -> impl Iterator<Item = Step> {
        self.devices.iter().filter_map(move |(peer, device)| {
            let terms = Some(terms(device, action)).filter(|terms| !terms.is("st_action_disallowed"))?;
            let [timeout, base, max] = ["st_action_timeout", "st_delay_base", "st_delay_max"]
                .map(|name| u64::from(terms.number::<u32>(name)));
            Some(Step {
                peer: peer.clone(),
                device: device.get("id").to_owned(),
                action: action.to_owned(),
                timeout: if timeout > 0 { timeout } else { self.timeout },
                delay: base.max(max),
            })
        })
    }

    /// Returns the step of the best peer for a device.
    pub(crate) fn step(&self, device: &str, action: &str) -> Option<Step> {
        self.steps(action).find(|step| step.device == device)
    }

    /// Returns the attempts in their order. A level that lacks a device is left out, because it would switch some feeds in vain.
    pub(crate) fn attempts(&self, levels: &[Vec<String>], action: &str) -> VecDeque<Attempt> {
        let of_level = |devices: &Vec<String>| {
            // A node with two feeds would survive one reboot after the other.
            let action = if action == "reboot" && devices.len() > 1 { "off" } else { action };
            devices.iter().map(|device| self.step(device, action)).collect()
        };
        let mut attempts: VecDeque<Attempt> = if levels.is_empty() {
            self.steps(action).map(|step| [step].into()).collect()
        } else {
            levels.iter().filter_map(of_level).collect()
        };
        let required: Vec<&str> = self
            .devices
            .iter()
            .filter(|(_, device)| action == "on" && device.is("st_required"))
            .map(|(_, device)| device.get("id"))
            .collect();
        if levels.is_empty() && !required.is_empty() {
            attempts.truncate(1);
        }
        for attempt in &mut attempts {
            for device in &required {
                attempt.extend(
                    self.step(device, action).filter(|_| attempt.iter().all(|step| step.device != *device)),
                );
            }
        }
        attempts
    }
}
