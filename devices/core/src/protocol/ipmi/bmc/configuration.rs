//! The users, the LAN parameters and the SOL parameters of a BMC (IPMI 2.0 §22, §23, §26).
//!
//! A client can write them and read them back. The emulated BMC keeps its address and its logins.

use std::collections::BTreeMap;

use fencelab_wire::ipmi::CompletionCode;
use fencelab_wire::ipmi::command::number;

use super::builtin::{CommandInput, CommandResult};

const PARAMETER_UNSUPPORTED: CompletionCode = CompletionCode(0x80);
const PAYLOAD_ALREADY_DEACTIVATED: CompletionCode = CompletionCode(0x80);
const PARAMETER_REVISION: u8 = 0x11;
/// The least number of slots for users.
const USER_SLOTS: usize = 10;

/// The parameters that a BMC has, with their first values.
type Parameters = &'static [(u8, &'static [u8])];

/// Table 23-4.
const LAN: Parameters = &[
    // Set in progress: no.
    (0, &[0x00]),
    // Authentication types: none, MD5, password; the same for each privilege.
    (1, &[0x15]),
    (2, &[0x15, 0x15, 0x15, 0x15, 0x00]),
    // The IP address, which is static, a locally administered MAC address, the subnet mask and the gateway.
    (3, &[127, 0, 0, 1]),
    (4, &[0x01]),
    (5, &[0x02, 0x00, 0x00, 0x00, 0x02, 0x6f]),
    (6, &[255, 0, 0, 0]),
    (12, &[127, 0, 0, 1]),
    // VLAN: none.
    (20, &[0x00, 0x00]),
];

/// Table 26-5: enabled for users, at 115200 bit/s, on channel 1 and port 623.
const SOL: Parameters = &[
    (0, &[0x00]),
    (1, &[0x01]),
    (2, &[0x02]),
    (3, &[0x0a, 0x60]),
    (4, &[0x07, 0x32]),
    (5, &[0x0a]),
    (6, &[0x0a]),
    (7, &[0x01]),
    (8, &[0x6f, 0x02]),
];

/// A slot for a user.
#[derive(Clone, Copy, Debug)]
struct UserSlot {
    name: [u8; 16],
    is_enabled: bool,
    /// The last byte of Get User Access: three permissions, and the privilege.
    access: u8,
}

/// What clients have written.
#[derive(Clone, Debug, Default)]
pub(super) struct Configuration {
    /// By their ids, which begin at 1.
    users: BTreeMap<usize, UserSlot>,
    lan: BTreeMap<u8, Vec<u8>>,
    sol: BTreeMap<u8, Vec<u8>>,
}

impl Configuration {
    /// Answers an App command, or returns `None` if it is not known here.
    pub(super) fn answer_app(&mut self, input: &CommandInput<'_>) -> Option<CommandResult> {
        Some(match (input.id.cmd, input.data) {
            (number::GET_USER_ACCESS, [_, id, ..]) => self.user_access(input, *id),
            (number::GET_USER_NAME, [id, ..]) => self.user(input, *id).map(|user| user.name.to_vec()),
            (number::SET_USER_NAME, [id, name @ ..]) => match name.try_into() {
                Ok(name) => self.change_user(input, *id, |user| user.name = name),
                Err(_) => Err(CompletionCode::LENGTH_INVALID),
            },
            // Bit 7 says whether the permissions change, too.
            (number::SET_USER_ACCESS, [flags, id, privilege, ..]) => self.change_user(input, *id, |user| {
                let permissions = if flags & 0x80 == 0 { user.access } else { *flags };
                user.access = permissions & 0x70 | privilege & 0x0f;
            }),
            // The operations disable a user, enable a user, set a password, and test one. No password is kept for a test.
            (number::SET_USER_PASSWORD, [id, operation, ..]) => match operation & 3 {
                enable @ (0 | 1) => self.change_user(input, *id, |user| user.is_enabled = enable == 1),
                2 => self.change_user(input, *id, |_| ()),
                _ => return None,
            },
            (number::DEACTIVATE_PAYLOAD, _) => Err(PAYLOAD_ALREADY_DEACTIVATED),
            (number::GET_USER_ACCESS..=number::SET_USER_PASSWORD | number::SET_USER_ACCESS, _) => {
                Err(CompletionCode::LENGTH_INVALID)
            }
            _ => return None,
        })
    }

    /// Answers a transport command, or returns `None` if it is not known here.
    pub(super) fn answer_transport(&mut self, input: &CommandInput<'_>) -> Option<CommandResult> {
        Some(match input.id.cmd {
            number::GET_LAN_CONFIGURATION_PARAMETERS => get_parameter(LAN, &self.lan, input.data),
            number::SET_LAN_CONFIGURATION_PARAMETERS => set_parameter(LAN, &mut self.lan, input.data),
            number::GET_SOL_CONFIGURATION_PARAMETERS => get_parameter(SOL, &self.sol, input.data),
            number::SET_SOL_CONFIGURATION_PARAMETERS => set_parameter(SOL, &mut self.sol, input.data),
            _ => return None,
        })
    }

    /// The test user is called `lab` here, whatever its name in the run.
    fn user(&self, input: &CommandInput<'_>, id: u8) -> Result<UserSlot, CompletionCode> {
        let id = usize::from(id & 0x3f);
        let index = id.checked_sub(1).ok_or(CompletionCode::INVALID_FIELD)?;
        if id > usize::from(slot_count(input)) {
            return Err(CompletionCode::OUT_OF_RANGE);
        }
        if let Some(written) = self.users.get(&id) {
            return Ok(*written);
        }

        let Some(user) = input.face.users.get(index) else {
            return Ok(UserSlot { name: [0; 16], is_enabled: false, access: 0x0f });
        };
        let name = std::array::from_fn(|position| user.name.as_bytes().get(position).copied().unwrap_or(0));
        Ok(UserSlot { name, is_enabled: user.enabled, access: 0x30 | u8::from(user.privilege) })
    }

    fn change_user(
        &mut self,
        input: &CommandInput<'_>,
        id: u8,
        change: impl FnOnce(&mut UserSlot),
    ) -> CommandResult {
        let mut user = self.user(input, id)?;
        change(&mut user);
        self.users.insert(usize::from(id & 0x3f), user);
        Ok(Vec::new())
    }

    /// Get User Access (§22.27).
    fn user_access(&self, input: &CommandInput<'_>, id: u8) -> CommandResult {
        let user = self.user(input, id)?;
        let slots = (1..=slot_count(input)).filter_map(|id| self.user(input, id).ok());
        let enabled: u8 = slots.map(|slot| u8::from(slot.is_enabled)).sum();
        let state = if user.is_enabled { 0x40 } else { 0x80 };
        Ok(vec![slot_count(input), state | enabled, 0x00, user.access])
    }
}

fn slot_count(input: &CommandInput<'_>) -> u8 {
    u8::try_from(input.face.users.len().clamp(USER_SLOTS, 0x3f)).unwrap_or(0x3f)
}

fn first_value(known: Parameters, parameter: u8) -> Result<&'static [u8], CompletionCode> {
    known.iter().find(|(other, _)| *other == parameter).map(|(_, value)| *value).ok_or(PARAMETER_UNSUPPORTED)
}

fn get_parameter(known: Parameters, written: &BTreeMap<u8, Vec<u8>>, data: &[u8]) -> CommandResult {
    let [_channel, parameter, ..] = data else { return Err(CompletionCode::LENGTH_INVALID) };
    let first = first_value(known, *parameter)?;
    Ok([&[PARAMETER_REVISION][..], written.get(parameter).map_or(first, Vec::as_slice)].concat())
}

fn set_parameter(known: Parameters, written: &mut BTreeMap<u8, Vec<u8>>, data: &[u8]) -> CommandResult {
    let [_channel, parameter, value @ ..] = data else { return Err(CompletionCode::LENGTH_INVALID) };
    if value.len() != first_value(known, *parameter)?.len() {
        return Err(CompletionCode::LENGTH_INVALID);
    }
    written.insert(*parameter, value.to_vec());
    Ok(Vec::new())
}
