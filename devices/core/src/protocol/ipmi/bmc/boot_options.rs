//! Set and Get System Boot Options (IPMI 2.0 §28.12 and §28.13). The boot device is kept in the plant.
//!
//! The BMC clears the valid bit of the boot flags, and the persistent bit with it, unless Chassis Control starts the machine
//! within 60 s. Any other Chassis Control restarts that countdown, and a bit of parameter 3 disables it (table 28-14).

use std::time::Duration;

use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::{CompletionCode, NetFn, Request};

use super::builtin::{BmcSettings, CommandInput, CommandResult};
use crate::plant::{BootDevice, BootOverride, Plant};

/// The parameter that says when the boot flags stay valid, and its bit that disables the countdown.
const VALID_BIT_CLEARING: u8 = 3;
const NO_TIMEOUT: u8 = 0x08;
const COUNTDOWN: Duration = Duration::from_secs(60);
/// The parameter that holds the boot device (table 28-14).
pub(crate) const BOOT_FLAGS: u8 = 5;
/// The bits of its first byte.
const VALID: u8 = 0x80;
const PERSISTENT: u8 = 0x40;
const UEFI: u8 = 0x20;
/// The values of bits 5:2 of its second byte. The first value of a device is the one that is reported.
const SELECTORS: [(u8, BootDevice); 11] = [
    (1, BootDevice::Network),
    (2, BootDevice::Disk),
    (3, BootDevice::Disk),
    (4, BootDevice::Diagnostics),
    (5, BootDevice::Cd),
    (6, BootDevice::Setup),
    (15, BootDevice::Floppy),
    (7, BootDevice::Floppy),
    (8, BootDevice::Cd),
    (9, BootDevice::Cd),
    (11, BootDevice::Disk),
];
const PARAMETER_UNSUPPORTED: CompletionCode = CompletionCode(0x80);

/// Stores a parameter. A request without data would only lock it, and locks are not emulated.
pub(super) fn set(input: &CommandInput<'_>, memory: &mut BmcSettings, plant: &mut Plant) -> CommandResult {
    let (parameter, value) = input.data.split_first().ok_or(CompletionCode::LENGTH_INVALID)?;
    let parameter = parameter & 0x7f;
    // Parameters 0 to 7 are the standard's, and their values are short.
    if parameter > 7 {
        return Err(PARAMETER_UNSUPPORTED);
    }
    if value.len() > 18 {
        return Err(CompletionCode::LENGTH_EXCEEDED);
    }
    if value.is_empty() {
        return Ok(Vec::new());
    }
    if parameter == BOOT_FLAGS {
        plant.set_boot_override(input.plug, decode(value));
        memory.start_before_boot_flags = plant.last_start(input.plug);
    }
    memory.boot_options.retain(|(other, _)| *other != parameter);
    memory.boot_options.push((parameter, value.to_vec()));

    let clearing = stored(memory, VALID_BIT_CLEARING).and_then(<[u8]>::first);
    if clearing.is_some_and(|bits| bits & NO_TIMEOUT != 0) {
        plant.change_boot_state(input.plug, |boot| boot.move_countdown(input.now, None));
    } else if parameter == BOOT_FLAGS {
        plant.change_boot_state(input.plug, |boot| boot.start_countdown(input.now.saturating_add(COUNTDOWN)));
    }
    Ok(Vec::new())
}

/// Restarts the countdown if a request is Chassis Control, whatever its answer will be.
pub(super) fn note_request(now: Duration, request: &Request, plug: usize, plant: &mut Plant) {
    if (request.netfn, request.command) == (NetFn::CHASSIS, number::CHASSIS_CONTROL) {
        plant.change_boot_state(plug, |boot| boot.move_countdown(now, Some(now.saturating_add(COUNTDOWN))));
    }
}

/// Returns whether a request reads boot flags that have expired, which no recorded answer can know.
pub(super) fn reads_expired(now: Duration, request: &Request, plug: usize, plant: &Plant) -> bool {
    (request.netfn, request.command) == (NetFn::CHASSIS, number::GET_SYSTEM_BOOT_OPTIONS)
        && request.data.first().is_some_and(|parameter| parameter & 0x7f == BOOT_FLAGS)
        && plant.boot_state(plug).has_expired(now)
}

/// Returns the override that the data of a request sets, or `None` if the request is about another parameter.
pub(crate) fn override_in(data: &[u8]) -> Option<Option<BootOverride>> {
    let (parameter, value) = data.split_first()?;
    (parameter & 0x7f == BOOT_FLAGS && !value.is_empty()).then(|| decode(value))
}

/// Returns whether the requested parameter was set in this run.
pub(super) fn is_set(input: &CommandInput<'_>, memory: &BmcSettings, plant: &Plant) -> bool {
    input.data.first().map(|byte| byte & 0x7f).is_some_and(|parameter| {
        stored(memory, parameter).is_some()
            || parameter == BOOT_FLAGS && plant.boot_override(input.plug).is_some()
    })
}

/// Returns a parameter.
pub(super) fn get(input: &CommandInput<'_>, memory: &BmcSettings, plant: &Plant) -> CommandResult {
    let parameter = input.data.first().ok_or(CompletionCode::LENGTH_INVALID)? & 0x7f;
    let empty: &[u8] = match parameter {
        0..=3 => &[0],
        4 => &[0, 0],
        BOOT_FLAGS => &[0; 5],
        6 => &[0; 9],
        7 => &[0; 3],
        _ => return Err(PARAMETER_UNSUPPORTED),
    };
    let mut value = stored(memory, parameter).unwrap_or(empty).to_vec();
    let boot = plant.boot_override(input.plug);
    // The stored flags are returned unless they are out of date. Another endpoint may have changed the
    // override in the plant, or the machine may have started since flags for a single start were set.
    // `decode` shows both, except for valid flags that select no boot device, for which `is_used_up` is needed.
    let is_used_up = boot.is_none()
        && value.first().is_some_and(|first| first & (VALID | PERSISTENT) == VALID)
        && plant.last_start(input.plug) != memory.start_before_boot_flags;
    if parameter == BOOT_FLAGS && plant.boot_state(input.plug).has_expired(input.now) {
        // The device stays selected, so a client has to look at the valid bit.
        if let Some(first) = value.first_mut() {
            *first &= !(VALID | PERSISTENT);
        }
    } else if parameter == BOOT_FLAGS && (decode(&value) != boot || is_used_up) {
        value = encode(boot).to_vec();
    }
    Ok([&[0x01, parameter], &value[..]].concat())
}

fn stored(memory: &BmcSettings, parameter: u8) -> Option<&[u8]> {
    memory.boot_options.iter().find(|(other, _)| *other == parameter).map(|(_, value)| &value[..])
}

fn decode(flags: &[u8]) -> Option<BootOverride> {
    let [first, second, ..] = *flags else { return None };
    let (_, device) = SELECTORS.into_iter().find(|(selector, _)| *selector == second >> 2 & 0x0f)?;
    let boot = BootOverride { device, is_persistent: first & PERSISTENT != 0, is_uefi: first & UEFI != 0 };
    (first & VALID != 0).then_some(boot)
}

fn encode(boot: Option<BootOverride>) -> [u8; 5] {
    let Some(boot) = boot else { return [0; 5] };
    let bit = |is_set: bool, bit: u8| if is_set { bit } else { 0 };
    let selector = SELECTORS.into_iter().find(|(_, device)| *device == boot.device);
    let first = VALID | bit(boot.is_persistent, PERSISTENT) | bit(boot.is_uefi, UEFI);
    [first, selector.map_or(0, |(selector, _)| selector << 2), 0, 0, 0]
}
