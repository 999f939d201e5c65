//! Checks the table `[face.ipmi]`, and builds the description of the BMC.

use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::ipmi::LanMessage;
use fencelab_wire::ipmi::sdr::RecordStore;
use fencelab_wire::ipmi::server::{LevelRefusalStep, RepeatedRakp1};
use toml::Spanned;

use crate::error::{Error, suggest};
use crate::protocol::ipmi::bmc::inventory;
use crate::protocol::ipmi::commands::{CommandId, command_by_name, command_names};
use crate::protocol::ipmi::described::{
    ChassisNode, DeviceId, IpmiAppearance, IpmiChange, IpmiFace, IpmiMatch, IpmiUser, MatchedMessage,
    Privilege,
};
use crate::protocol::ipmi::recorded::RecordedAnswers;
use crate::protocol::ipmi::written as raw;
use crate::rule::{DocumentedState, RuleAnswer, StateMeaning, WireState};
use crate::spec::PlantSpec;
use crate::spec::lower::rule;
use crate::spec::lower::rule::RuleDialect;
use crate::spec::lower::{bytes, bytes_or_none, plug, time_or, transcript, word};
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawIdentity, SpannedText};
use crate::spec::text::{OneOrMany, WordOr, WordOrNumber};

const DEFAULT_SESSION_LIMIT: usize = 4;
const DEFAULT_IDLE_TIME: Duration = Duration::from_secs(60);

/// Checks the whole table, and returns the description of the BMC.
pub(crate) fn face(
    raw: &raw::RawIpmiFace,
    device: &RawIdentity,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<IpmiFace, Error> {
    let mut v15 = raw.versions.is_none();
    let mut v20 = raw.versions.is_none();
    for version in raw.versions.iter().flatten() {
        let is_v20 = word(version, &[("1.5", false), ("2.0", true)], place)?;
        if is_v20 {
            v20 = true;
        } else {
            v15 = true;
        }
    }
    let kinds = [("none", 0), ("md2", 1), ("md5", 2), ("password", 4), ("oem", 5)];
    let auth_types = match &raw.auth_types {
        Some(types) => types.iter().map(|kind| word(kind, &kinds, place)).collect::<Result<_, _>>()?,
        // MD5 and password.
        None => vec![2, 4],
    };

    let mut states = rule::states(&raw.state, |seen| appearance(seen, place), place)?;
    if states.is_empty() {
        states = default_states();
    }
    let rules =
        raw.rule.iter().map(|raw| rule::rule(&IpmiDialect, raw, &states, place)).collect::<Result<_, _>>()?;
    let mut recorded = RecordedAnswers::default();
    for name in &raw.answers {
        recorded.add(&transcript(name, place)?).map_err(|what| place.error(name, what, None))?;
    }

    let firmware = device.firmware.as_deref().unwrap_or_default();
    let chassis_status = chassis_status(raw.chassis_status.as_ref(), place)?;
    let limit = raw.sessions.limit.as_ref();
    if let Some(limit) = limit.filter(|limit| *limit.get_ref() == 0) {
        return Err(place.error(
            limit,
            "a session limit of 0",
            Some("at least one session must be possible".to_owned()),
        ));
    }
    Ok(IpmiFace {
        v15,
        v20,
        auth_types,
        cipher_suites: raw.cipher_suites.clone().unwrap_or_else(|| vec![1, 2, 3, 6, 7, 8, 15, 16, 17]),
        answers_cipher_suites: raw.answers_cipher_suites.unwrap_or(true),
        answers_ping: raw.answers_ping.unwrap_or(true),
        channel: channel(raw.channel.as_ref(), place)?,
        per_message_auth: raw.per_message_auth.unwrap_or(true),
        echoes_open_session_privilege: raw.echoes_open_session_privilege.unwrap_or(false),
        job: None,
        repeated_rakp1: raw
            .repeated_rakp_1
            .as_ref()
            .map_or(Ok(RepeatedRakp1::default()), |text| word(text, &REPEATED_RAKP_1, place))?,
        users: users(&raw.users, place)?,
        privilege_limit: raw
            .privilege_limit
            .as_ref()
            .map_or(Ok(Privilege::Administrator), |text| privilege(text, place))?,
        level_refused: raw
            .privilege_refused
            .as_ref()
            .map_or(Ok(LevelRefusalStep::default()), |text| word(text, &LEVEL_REFUSED, place))?,
        nodes: nodes(&raw.nodes, plant, place)?,
        session_limit: limit
            .map_or(device.session_limit(DEFAULT_SESSION_LIMIT), |limit| usize::from(*limit.get_ref())),
        knows_session_limit: limit.is_some() || !device.provenance.get_ref().learnt,
        idle: time_or(raw.sessions.idle.as_ref(), DEFAULT_IDLE_TIME, place)?,
        guid: raw.guid.as_ref().map(|text| guid(text, place)).transpose()?,
        device_id: device_id(&raw.device_id, place)?,
        oem: oem(&raw.oem, place)?,
        chassis_status,
        states,
        rules,
        fru: inventory::fru(device.vendor.get_ref(), device.model.get_ref(), firmware, ""),
        sdr: RecordStore::new(inventory::sdr()),
        recorded: Arc::new(recorded),
    })
}

/// The values of the key `repeated-rakp-1`.
const REPEATED_RAKP_1: [(&str, RepeatedRakp1); 3] = [
    ("same-random", RepeatedRakp1::SameRandom),
    ("new-random", RepeatedRakp1::NewRandom),
    ("ignored", RepeatedRakp1::Ignored),
];

/// The values of the key `privilege-refused`.
const LEVEL_REFUSED: [(&str, LevelRefusalStep); 2] =
    [("at-login", LevelRefusalStep::AtLogin), ("in-session", LevelRefusalStep::InSession)];

/// Checks the number of a LAN channel (IPMI 2.0, table 6-1).
fn channel(raw: Option<&Spanned<u8>>, place: &SpecSource<'_>) -> Result<u8, Error> {
    match raw {
        None => Ok(1),
        Some(channel) if (1..=11).contains(channel.get_ref()) => Ok(*channel.get_ref()),
        Some(channel) => Err(place.error(channel, "a LAN channel has a number from 1 to 11", None)),
    }
}

fn users(raw: &[raw::RawIpmiUser], place: &SpecSource<'_>) -> Result<Vec<IpmiUser>, Error> {
    let mut users = Vec::new();
    for user in raw {
        if user.name.get_ref().len() > 16 {
            return Err(place.error(&user.name, "a user name of IPMI has at most 16 bytes", None));
        }
        let privilege =
            user.privilege.as_ref().map_or(Ok(Privilege::Administrator), |text| privilege(text, place))?;
        users.push(IpmiUser {
            name: user.name.get_ref().clone(),
            privilege,
            enabled: user.enabled.unwrap_or(true),
        });
    }
    if !users.iter().any(|user| user.name == "lab") {
        users.push(IpmiUser { name: "lab".to_owned(), privilege: Privilege::Administrator, enabled: true });
    }
    Ok(users)
}

/// Checks the nodes of a chassis, which need distinct addresses. The BMC's own comes first in the result.
fn nodes(
    raw: &[raw::RawIpmiNode],
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<ChassisNode>, Error> {
    let mut nodes: Vec<ChassisNode> = Vec::new();
    for node in raw {
        let address = *node.address.get_ref();
        let name = node.plug.get_ref();
        if address % 2 != 0 || address == 0 || address == LanMessage::BMC {
            let hint = "write an even number such as 0x82; 0x20 is the BMC itself".to_owned();
            return Err(place.error(&node.address, format!("no node can be at {address:#04x}"), Some(hint)));
        }
        if nodes.iter().any(|other| other.address == address) {
            return Err(place.error(&node.address, format!("two nodes are at {address:#04x}"), None));
        }
        if plug(&node.plug, name, plant, place)? == 0 {
            let what = format!("the first plug, `{name}`, is switched by the BMC itself");
            return Err(place.error(&node.plug, what, Some("leave it out".to_owned())));
        }
        nodes.push(ChassisNode { address, plug: name.clone() });
    }
    if !nodes.is_empty()
        && let Some((plug, _)) = plant.plugs.first()
    {
        nodes.insert(0, ChassisNode { address: LanMessage::BMC, plug: plug.clone() });
    }
    Ok(nodes)
}

fn guid(text: &SpannedText, place: &SpecSource<'_>) -> Result<[u8; 16], Error> {
    let bytes = bytes(text, place)?;
    let length = bytes.len();
    bytes.try_into().map_err(|_| place.error(text, format!("a GUID has 16 bytes, this one {length}"), None))
}

fn oem(raw: &raw::RawIpmiOem, place: &SpecSource<'_>) -> Result<(u32, u8), Error> {
    if let Some(id) = raw.id.as_ref().filter(|id| *id.get_ref() > 0xff_ffff) {
        return Err(place.error(id, "an OEM id has 3 bytes", None));
    }
    Ok((raw.id.as_ref().map_or(0, |id| *id.get_ref()), raw.aux.unwrap_or(0)))
}

fn device_id(raw: &raw::DeviceId, place: &SpecSource<'_>) -> Result<DeviceId, Error> {
    let aux = bytes_or_none(raw.aux.as_ref(), place)?;
    if let Some(text) = &raw.aux
        && !aux.is_empty()
        && aux.len() != 4
    {
        return Err(place.error(text, "the auxiliary firmware revision has 4 bytes", None));
    }
    if let Some(id) = raw.manufacturer.as_ref().filter(|id| *id.get_ref() > 0xff_ffff) {
        return Err(place.error(id, "a manufacturer id has 3 bytes", None));
    }
    Ok(DeviceId {
        id: raw.id.unwrap_or(0x20),
        revision: raw.revision.unwrap_or(1),
        firmware: raw.firmware.as_ref().map_or(Ok((1, 0)), |text| version(text, 127, 99, place))?,
        ipmi: raw.ipmi.as_ref().map_or(Ok((2, 0)), |text| version(text, 15, 15, place))?,
        additional: raw.additional.unwrap_or(0xbf),
        manufacturer: raw.manufacturer.as_ref().map_or(0, |id| *id.get_ref()),
        product: raw.product.unwrap_or(0),
        aux,
    })
}

fn version(
    text: &SpannedText,
    major_limit: u8,
    minor_limit: u8,
    place: &SpecSource<'_>,
) -> Result<(u8, u8), Error> {
    let parts =
        text.get_ref().split_once('.').map(|(major, minor)| (major.parse::<u8>(), minor.parse::<u8>()));
    match parts {
        Some((Ok(major), Ok(minor))) if major <= major_limit && minor <= minor_limit => Ok((major, minor)),
        _ => Err(place.error(
            text,
            format!("`{}` is no version here", text.get_ref()),
            Some("write, for example, \"2.78\"".to_owned()),
        )),
    }
}

fn chassis_status(text: Option<&SpannedText>, place: &SpecSource<'_>) -> Result<Vec<u8>, Error> {
    let Some(text) = text else { return Ok(vec![0x21, 0x10, 0x40]) };
    let status = bytes(text, place)?;
    if (3..=4).contains(&status.len()) {
        return Ok(status);
    }
    Err(place.error(text, format!("{} bytes; the chassis status has 3 or 4", status.len()), None))
}

fn command(
    at: &Spanned<WordOr<raw::RawIpmiCommandNumbers>>,
    place: &SpecSource<'_>,
) -> Result<CommandId, Error> {
    match at.get_ref() {
        WordOr::Word(name) => command_by_name(name).ok_or_else(|| {
            place.error(at, format!("there is no command `{name}`"), suggest(name, command_names()))
        }),
        WordOr::Table(numbers) if numbers.netfn % 2 == 0 && numbers.netfn < 64 => {
            Ok(CommandId { netfn: numbers.netfn, cmd: numbers.cmd })
        }
        WordOr::Table(_) => {
            Err(place.error(at, "the network function of a request must be even and below 0x40", None))
        }
    }
}

fn privilege(text: &SpannedText, place: &SpecSource<'_>) -> Result<Privilege, Error> {
    let words = [
        ("callback", Privilege::Callback),
        ("user", Privilege::User),
        ("operator", Privilege::Operator),
        ("administrator", Privilege::Administrator),
        ("oem", Privilege::Oem),
    ];
    word(text, &words, place)
}

fn appearance(raw: &raw::RawIpmiAppearance, place: &SpecSource<'_>) -> Result<IpmiAppearance, Error> {
    let mask = raw.mask.as_ref().map(|mask| bytes(mask, place)).transpose()?;
    let data = bytes_or_none(raw.data.as_ref(), place)?;
    if let (Some(text), Some(mask)) = (&raw.mask, &mask)
        && (mask.len() != data.len() || raw.completion.is_some())
    {
        return Err(place.error(text, "`mask` needs `data` of its own length and no `completion`", None));
    }
    if raw.completion.is_none() && raw.data.is_none() {
        return Err(place.error(&raw.command, "an appearance needs `completion` or `data`", None));
    }
    Ok(IpmiAppearance { command: command(&raw.command, place)?, completion: raw.completion, mask, data })
}

/// The parser of the IPMI-specific keys in rules.
struct IpmiDialect;

impl RuleDialect for IpmiDialect {
    type On = raw::RawIpmiCondition;
    type Answer = raw::RawIpmiAnswer;
    type Match = IpmiMatch;
    type Fields = IpmiChange;

    const ANSWER: &'static str = "{ completion = … }";

    fn matching(
        &self,
        at: &Spanned<raw::RawIpmiCondition>,
        place: &SpecSource<'_>,
    ) -> Result<IpmiMatch, Error> {
        let raw = at.get_ref();
        let what = match &raw.command {
            None => MatchedMessage::Datagram,
            Some(at) => match at.get_ref() {
                WordOr::Word(word) if word == "open-session" => MatchedMessage::OpenSession,
                WordOr::Word(word) if word == "rakp-1" => MatchedMessage::Rakp1,
                WordOr::Word(word) if word == "rakp-3" => MatchedMessage::Rakp3,
                _ => MatchedMessage::Command(command(at, place)?),
            },
        };
        let values = values(raw.value.as_ref(), what, place)?;
        let data = bytes_or_none(raw.data.as_ref(), place)?;
        if let Some(text) = &raw.data
            && !matches!(what, MatchedMessage::Command(_))
        {
            return Err(place.error(text, "`data` needs a `command`", None));
        }
        Ok(IpmiMatch { what, values, data })
    }

    fn common(answer: &raw::RawIpmiAnswer) -> (Option<&SpannedText>, Option<&SpannedText>) {
        (answer.state.as_ref(), answer.delay.as_ref())
    }

    fn fields(
        &self,
        answer: &raw::RawIpmiAnswer,
        _: &IpmiMatch,
        place: &SpecSource<'_>,
    ) -> Result<IpmiChange, Error> {
        let data = answer.data.as_ref().map(|text| bytes(text, place)).transpose()?;
        Ok(IpmiChange { completion: answer.completion, data })
    }

    fn check(
        &self,
        on: &Spanned<raw::RawIpmiCondition>,
        condition: &IpmiMatch,
        answer: &RuleAnswer<IpmiChange>,
        place: &SpecSource<'_>,
    ) -> Result<(), Error> {
        if condition.what == MatchedMessage::Datagram && *answer != RuleAnswer::Silence {
            let hint = "name a `command`, or answer with \"silence\"".to_owned();
            return Err(place.error(on, "a rule for every datagram can only be silent", Some(hint)));
        }
        if let MatchedMessage::OpenSession | MatchedMessage::Rakp1 | MatchedMessage::Rakp3 = condition.what {
            let refuses = match answer {
                RuleAnswer::Silence => true,
                RuleAnswer::Say(say) => say.fields.completion.is_some_and(|code| code != 0),
            };
            if !refuses {
                let hint = "answer = { completion = 0x01 } is \"insufficient resources to create a session\"";
                let what = "a rule for a step of the login refuses it or is silent";
                return Err(place.error(on, what, Some(hint.to_owned())));
            }
        }
        if let MatchedMessage::Command(id) = condition.what
            && id.is_session_layer()
        {
            let is_unchanged = match answer {
                RuleAnswer::Silence => true,
                RuleAnswer::Say(say) => say.state.is_none() && say.fields == IpmiChange::default(),
            };
            if !is_unchanged || !condition.data.is_empty() {
                let hint = "answer with \"silence\" or { delay = … }, or write a rule for \"open-session\""
                    .to_owned();
                let what = "what the session layer answers cannot be changed";
                return Err(place.error(on, what, Some(hint)));
            }
        }
        Ok(())
    }
}

/// Converts the values of a rule to the numbers of Chassis Control (IPMI 2.0 table 28-4).
fn values(
    raw: Option<&Spanned<OneOrMany<WordOrNumber>>>,
    what: MatchedMessage,
    place: &SpecSource<'_>,
) -> Result<Vec<u8>, Error> {
    let Some(at) = raw else { return Ok(Vec::new()) };
    if what != MatchedMessage::Command(CommandId::CHASSIS_CONTROL) {
        let hint = "use `data` for other commands".to_owned();
        return Err(place.error(at, "`value` is for command = \"chassis-control\"", Some(hint)));
    }
    const WORDS: [(&str, u8); 7] =
        [("off", 0), ("on", 1), ("cycle", 2), ("reset", 3), ("nmi", 4), ("diag", 4), ("soft-off", 5)];
    let mut values = Vec::new();
    for value in &at.get_ref().0 {
        values.push(match value {
            WordOrNumber::Number(number) => {
                u8::try_from(*number).map_err(|_| place.error(at, format!("{number} is no byte"), None))?
            }
            WordOrNumber::Word(word) => match WORDS.iter().find(|(name, _)| name == word) {
                Some((_, value)) => *value,
                None => {
                    let hint = suggest(word, WORDS.iter().map(|(name, _)| *name));
                    return Err(place.error(at, format!("unknown value `{word}`"), hint));
                }
            },
        });
    }
    if values.is_empty() {
        return Err(place.error(
            at,
            "an empty list of values",
            Some("leave `value` out for any value".to_owned()),
        ));
    }
    Ok(values)
}

/// Returns the two states of the specification (IPMI 2.0 table 28-3 and table 20-7).
pub(crate) fn default_states() -> Vec<WireState<IpmiAppearance>> {
    let state = |name: &str, means, bit, acpi| WireState {
        state: DocumentedState::new(name, means, "IPMI 2.0, table 28-3, byte 2 bit 0; table 20-7"),
        seen: vec![
            IpmiAppearance {
                command: CommandId::CHASSIS_STATUS,
                completion: None,
                mask: Some(vec![1]),
                data: vec![bit],
            },
            IpmiAppearance {
                command: CommandId::ACPI_POWER_STATE,
                completion: None,
                mask: None,
                data: vec![acpi, 0],
            },
        ],
    };
    vec![state("power-on", StateMeaning::On, 1, 0x00), state("power-off", StateMeaning::Off, 0, 0x05)]
}
