//! The App commands that clients use (IPMI 2.0 §20, §22, §27).

use fencelab_wire::ipmi::CompletionCode;
use fencelab_wire::ipmi::command::number;

use crate::protocol::ipmi::bmc::builtin::{BmcSettings, CommandInput, CommandResult};

/// Answers an App command, or returns `None` if it is not known here.
pub(super) fn answer(input: &CommandInput<'_>, memory: &mut BmcSettings) -> Option<CommandResult> {
    Some(match input.id.cmd {
        number::GET_DEVICE_ID => Ok(device_id(input)),
        // Cold and warm reset are acknowledged. Their effect on sessions is handled elsewhere.
        number::COLD_RESET | number::WARM_RESET => Ok(Vec::new()),
        // Get Self Test Results: no error (table 20-4).
        number::GET_SELF_TEST_RESULTS => Ok(vec![0x55, 0x00]),
        number::GET_DEVICE_GUID | number::GET_SYSTEM_GUID => Ok(memory.guid.to_vec()),
        number::RESET_WATCHDOG_TIMER => Ok(Vec::new()),
        number::SET_WATCHDOG_TIMER => match input.data.first_chunk::<6>() {
            Some(timer) => {
                memory.watchdog = *timer;
                Ok(Vec::new())
            }
            None => Err(CompletionCode::LENGTH_INVALID),
        },
        // Get Watchdog Timer: as set; the countdown stands still.
        number::GET_WATCHDOG_TIMER => {
            let [.., low, high] = memory.watchdog;
            Ok([&memory.watchdog[..], &[low, high]].concat())
        }
        // Get BMC Global Enables: SEL logging on.
        number::GET_BMC_GLOBAL_ENABLES => Ok(vec![0x08]),
        // Get Channel Access: always available, user and per-message authentication on; privilege limit.
        number::GET_CHANNEL_ACCESS => channel(input, |face| vec![0x02, u8::from(face.privilege_limit)]),
        // Get Channel Info: IPMB over LAN, 802.3, multi-session, IPMI's vendor id (table 22-24).
        number::GET_CHANNEL_INFO => {
            channel(input, |_| vec![0x01, 0x04, 0x01, 0x80, 0xf2, 0x1b, 0x00, 0x00, 0x00])
        }
        _ => return None,
    })
}

/// Get Device ID (§20.1).
fn device_id(input: &CommandInput<'_>) -> Vec<u8> {
    let id = &input.face.device_id;
    let bcd = |number: u8| (number / 10) << 4 | (number % 10);
    let [m0, m1, m2, _] = id.manufacturer.to_le_bytes();
    let [p0, p1] = id.product.to_le_bytes();
    // The IPMI version has its minor digit in the upper half (§20.1, byte 6).
    let (ipmi_major, ipmi_minor) = id.ipmi;
    let ipmi = ipmi_minor << 4 | ipmi_major;
    let (firmware_major, firmware_minor) = id.firmware;
    let mut data = vec![
        id.id,
        id.revision,
        firmware_major,
        bcd(firmware_minor),
        ipmi,
        id.additional,
        m0,
        m1,
        m2,
        p0,
        p1,
    ];
    data.extend_from_slice(&id.aux);
    data
}

/// Answers a command about a channel. Only channel 1 is known here, and 0x0e means the current one.
fn channel(
    input: &CommandInput<'_>,
    answer: impl FnOnce(&crate::protocol::ipmi::described::IpmiFace) -> Vec<u8>,
) -> CommandResult {
    match input.data.first().map(|byte| byte & 0x0f) {
        None => Err(CompletionCode::LENGTH_INVALID),
        Some(0x01 | 0x0e) => {
            let mut data = answer(input.face);
            if input.id.cmd == number::GET_CHANNEL_INFO
                && let Some(number) = data.first_mut()
            {
                *number = 0x01;
            }
            Ok(data)
        }
        Some(_) => Err(CompletionCode::INVALID_FIELD),
    }
}
