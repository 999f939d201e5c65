//! Checks the table `[face.redfish]`, and builds the description of the service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;
use toml::Spanned;

use crate::error::Error;
use crate::fault::RequestKind;
use crate::protocol::redfish::address::{self, ROOT};
use crate::protocol::redfish::content::ContentCache;
use crate::protocol::redfish::described::{
    PlugKind, RESETS, RedfishAppearance, RedfishChange, RedfishFace, RedfishMatch, RedfishSystem, ResetType,
    ResetsIn, ServiceIdentity, WrongLogins, usual_resets,
};
use crate::protocol::redfish::written as raw;
use crate::rule::{DocumentedState, StateMeaning, WireState};
use crate::spec::PlantSpec;
use crate::spec::lower::{file_here, not_empty, plug, plugs, rule, time_or, word};
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawIdentity, SpannedText};

/// The values of `ResetType` that a manager lists by default.
const MANAGER_RESETS: [&str; 2] = ["GracefulRestart", "ForceRestart"];
const DEFAULT_RESTART_TIME: Duration = Duration::from_secs(10);
const DEFAULT_SESSION_LIMIT: usize = 16;
const DEFAULT_IDLE_TIME: Duration = Duration::from_secs(1800);

pub(crate) fn face(
    raw: &raw::RawRedfishFace,
    device: &RawIdentity,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<RedfishFace, Error> {
    let kinds = [("systems", PlugKind::System), ("outlets", PlugKind::Outlet), ("slots", PlugKind::Slot)];
    let plug_kind = raw.plugs_are.as_ref().map_or(Ok(PlugKind::System), |text| word(text, &kinds, place))?;
    let systems = systems(raw, plug_kind, plant, place)?;
    let resets_in = list_place(raw.resets_in.as_ref(), ResetsIn::System, place)?;
    let mut states = rule::states(&raw.state, |seen| Ok(appearance(seen)), place)?;
    for usual in usual_states() {
        if !states.iter().any(|known| known.state.name == usual.state.name) {
            states.push(usual);
        }
    }
    let dialect = RedfishDialect { plant };
    let rules =
        raw.rule.iter().map(|raw| rule::rule(&dialect, raw, &states, place)).collect::<Result<_, _>>()?;
    let id =
        |text: &Option<SpannedText>| text.as_ref().map_or(Ok("1".to_owned()), |text| segment(text, place));
    Ok(RedfishFace {
        is_plain: false,
        job: None,
        serial: None,
        port: raw.port.unwrap_or(443),
        boards: boards(raw, &systems, place)?,
        systems,
        plug_kind,
        groups: groups(raw, plug_kind, plant, place)?,
        identity: ServiceIdentity {
            vendor: device.vendor.get_ref().clone(),
            model: device.model.get_ref().clone(),
            firmware: device.firmware.clone(),
        },
        properties: raw.properties.clone(),
        provisioning: raw.provisioning.clone(),
        content: ContentCache::default(),
        resources: raw.resources.as_ref().map(|name| resources(name, place)).transpose()?.map(Arc::new),
        chassis: id(&raw.chassis)?,
        manager: id(&raw.manager)?,
        resets: raw.resets.as_ref().map_or_else(|| Ok(usual_resets()), |texts| resets(texts, place))?,
        resets_in,
        states_resets: raw.resets.is_some(),
        chassis_resets: resets(&raw.chassis_resets, place)?,
        manager_resets: match &raw.manager_resets {
            Some(texts) => texts.iter().map(|text| not_empty(text, place)).collect::<Result<_, _>>()?,
            None => MANAGER_RESETS.map(str::to_owned).into(),
        },
        manager_resets_in: list_place(raw.manager_resets_in.as_ref(), resets_in, place)?,
        restart_time: time_or(raw.restart_time.as_ref(), DEFAULT_RESTART_TIME, place)?,
        sessions_at: sessions_at(raw.sessions.at.as_ref(), place)?,
        has_trailing_slashes: raw.trailing_slashes,
        shows_turning: raw.shows_turning,
        redirects: raw.redirects,
        lacks: raw.lacks.iter().map(|text| not_empty(text, place)).collect::<Result<_, _>>()?,
        chassis_power: raw.chassis_power,
        chassis_load: raw.chassis_load,
        page_size: raw.page_size.map(usize::from),
        has_tasks: raw.tasks,
        unfinished: raw.unfinished.clone(),
        server: raw.server.clone(),
        wrong_logins: WrongLogins {
            delay: time_or(raw.wrong_logins.delay.as_ref(), Duration::ZERO, place)?,
            tries: raw.wrong_logins.tries.unwrap_or(3),
            lockout: time_or(raw.wrong_logins.lockout.as_ref(), Duration::ZERO, place)?,
        },
        session_limit: raw
            .sessions
            .limit
            .as_ref()
            .map_or(device.session_limit(DEFAULT_SESSION_LIMIT), |limit| (*limit.get_ref()).into()),
        states_session_limit: raw.sessions.limit.is_some(),
        session_idle: time_or(raw.sessions.idle.as_ref(), DEFAULT_IDLE_TIME, place)?,
        states,
        rules,
    })
}

/// Returns the system, outlet or slot of each plug, followed by the other systems.
fn systems(
    raw: &raw::RawRedfishFace,
    kind: PlugKind,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<RedfishSystem>, Error> {
    let new_system =
        |id: String, plug| RedfishSystem { address: format!("{}/{id}", kind.collection()), id, plug };
    let powered = plant.plugs.iter().enumerate();
    let mut systems: Vec<RedfishSystem> =
        powered.map(|(plug, (name, _))| new_system(name.clone(), Some(plug))).collect();
    // The resources of a mockup name their systems themselves.
    if raw.resources.is_none() {
        for (system, id) in systems.iter_mut().zip(&raw.system_ids) {
            *system = new_system(segment(id, place)?, system.plug);
        }
    }
    for (name, text) in &raw.addresses {
        let index = plug(text, name, plant, place)?;
        let address = below_root(text, place)?;
        if systems.iter().any(|other| other.address == address && other.plug != Some(index)) {
            return Err(place.error(text, format!("another plug has the address `{address}` already"), None));
        }
        let id = address::last_segment(&address).to_owned();
        systems[index] = RedfishSystem { id, address, plug: Some(index) };
    }
    // A quirk adds other systems to any service, but one with outlets or slots has no list for them.
    if kind == PlugKind::System {
        for text in &raw.other_systems {
            systems.push(new_system(unused_id(text, &systems, place)?, None));
        }
    }
    Ok(systems)
}

fn unused_id(text: &SpannedText, systems: &[RedfishSystem], place: &SpecSource<'_>) -> Result<String, Error> {
    let id = segment(text, place)?;
    if systems.iter().any(|system| system.id == id) {
        return Err(place.error(text, format!("there is a plug `{id}` already"), None));
    }
    Ok(id)
}

fn boards(
    raw: &raw::RawRedfishFace,
    systems: &[RedfishSystem],
    place: &SpecSource<'_>,
) -> Result<Vec<String>, Error> {
    let has_one_machine = matches!(
        systems.iter().filter(|system| system.plug.is_some()).collect::<Vec<_>>()[..],
        [only] if address::parent(&only.address) == PlugKind::System.collection()
    );
    if !has_one_machine && let Some(first) = raw.boards.first() {
        return Err(place.error(first, "`boards` needs a device whose only plug is a system", None));
    }
    raw.boards.iter().map(|text| unused_id(text, systems, place)).collect()
}

fn groups(
    raw: &raw::RawRedfishFace,
    kind: PlugKind,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<(String, Vec<usize>)>, Error> {
    if kind != PlugKind::Outlet
        && let Some(first) = raw.groups.first()
    {
        let hint = "write plugs-are = \"outlets\"".to_owned();
        return Err(place.error(&first.id, "only outlets have groups", Some(hint)));
    }
    let group =
        |raw: &raw::RawOutletGroup| Ok((segment(&raw.id, place)?, plugs(Some(&raw.plugs), plant, place)?));
    raw.groups.iter().map(group).collect()
}

/// Checks that a text is an address in the service, and removes the slash at its end.
fn below_root(text: &SpannedText, place: &SpecSource<'_>) -> Result<String, Error> {
    let path = text.get_ref().trim_end_matches('/');
    if address::below(path, ROOT).is_none() {
        let hint = format!("begin it with {ROOT}/");
        return Err(place.error(text, format!("`{path}` is not an address in the service"), Some(hint)));
    }
    Ok(path.to_owned())
}

fn sessions_at(text: Option<&SpannedText>, place: &SpecSource<'_>) -> Result<String, Error> {
    let Some(text) = text else { return Ok(address::SESSIONS.to_owned()) };
    let path = below_root(text, place)?;
    if address::last_segment(&path) != "Sessions" {
        let hint = "end it with /Sessions".to_owned();
        return Err(place.error(text, format!("`{path}` is not a collection of sessions"), Some(hint)));
    }
    Ok(path)
}

fn list_place(
    text: Option<&SpannedText>,
    default: ResetsIn,
    place: &SpecSource<'_>,
) -> Result<ResetsIn, Error> {
    let words = [
        ("system", ResetsIn::System),
        ("action-info", ResetsIn::ActionInfo),
        ("both", ResetsIn::Both),
        ("nowhere", ResetsIn::Nowhere),
    ];
    text.map_or(Ok(default), |text| word(text, &words, place))
}

/// Reads the resources of a mockup from a JSON object that has them by URI.
fn resources(name: &SpannedText, place: &SpecSource<'_>) -> Result<BTreeMap<String, Value>, Error> {
    file_here(name, &[".json"], place)?;
    let unreadable =
        |what: String| place.error(name, format!("`{}` cannot be read: {what}", name.get_ref()), None);
    let bytes = place.folder.read(name.get_ref()).map_err(|error| unreadable(error.to_string()))?;
    serde_json::from_slice(&bytes).map_err(|error| unreadable(error.to_string()))
}

/// Checks that a text can be a segment of a URI.
fn segment(text: &SpannedText, place: &SpecSource<'_>) -> Result<String, Error> {
    let id = not_empty(text, place)?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | '~');
    if id.chars().all(is_plain) {
        return Ok(id);
    }
    let hint = "use letters, digits and . - _ ~".to_owned();
    Err(place.error(text, format!("`{id}` cannot stand in an address"), Some(hint)))
}

fn resets(texts: &[SpannedText], place: &SpecSource<'_>) -> Result<Vec<ResetType>, Error> {
    let known = RESETS.map(|reset| (reset.name, reset));
    texts.iter().map(|text| word(text, &known, place)).collect()
}

fn appearance(seen: &raw::RawRedfishAppearance) -> RedfishAppearance {
    RedfishAppearance(match &seen.power_state {
        Some(text) => Some(text.as_str().into()),
        None => seen.null.then_some(Value::Null),
    })
}

/// Returns the states that the schema knows (DMTF DSP0268, Resource, `PowerState`), and those without a
/// value.
fn usual_states() -> Vec<WireState<RedfishAppearance>> {
    let value = |text: &str| Some(Value::from(text));
    let all = [
        ("power-on", StateMeaning::On, value("On")),
        ("power-off", StateMeaning::Off, value("Off")),
        ("powering-on", StateMeaning::Neither, value("PoweringOn")),
        ("powering-off", StateMeaning::Neither, value("PoweringOff")),
        ("paused", StateMeaning::Neither, value("Paused")),
        ("null", StateMeaning::Neither, Some(Value::Null)),
        ("no-power-state", StateMeaning::Neither, None),
    ];
    let document = |(name, means, shown): (&str, StateMeaning, Option<Value>)| WireState {
        state: DocumentedState::new(name, means, "DMTF DSP0268, PowerState"),
        seen: vec![RedfishAppearance(shown)],
    };
    all.into_iter().map(document).collect()
}

/// The parser of the Redfish-specific keys in rules.
struct RedfishDialect<'a> {
    plant: &'a PlantSpec,
}

impl rule::RuleDialect for RedfishDialect<'_> {
    type On = raw::RawRedfishCondition;
    type Answer = raw::RawRedfishAnswer;
    type Match = RedfishMatch;
    type Fields = RedfishChange;

    const ANSWER: &'static str = "{ status = 503 }";

    fn matching(
        &self,
        at: &Spanned<raw::RawRedfishCondition>,
        place: &SpecSource<'_>,
    ) -> Result<RedfishMatch, Error> {
        let raw = at.get_ref();
        let op =
            raw.request.as_ref().map(|text| word(text, &RequestKind::ALL.map(|op| (op.name(), op)), place));
        Ok(RedfishMatch {
            op: op.transpose()?,
            plugs: plugs(raw.plug.as_ref(), self.plant, place)?,
            method: raw.method.clone(),
            with_header: raw.with_header.clone(),
            without_header: raw.without_header.clone(),
            uri: raw.uri.as_ref().map(|text| not_empty(text, place)).transpose()?,
        })
    }

    fn common(answer: &raw::RawRedfishAnswer) -> (Option<&SpannedText>, Option<&SpannedText>) {
        (answer.state.as_ref(), answer.delay.as_ref())
    }

    fn fields(
        &self,
        answer: &raw::RawRedfishAnswer,
        _: &RedfishMatch,
        place: &SpecSource<'_>,
    ) -> Result<RedfishChange, Error> {
        if let Some(status) = answer.status.as_ref().filter(|status| !(200..600).contains(status.get_ref())) {
            let hint = Some("write a number from 200 to 599".to_owned());
            return Err(place.error(status, format!("{} is no status code", status.get_ref()), hint));
        }
        Ok(RedfishChange {
            status: answer.status.as_ref().map(|status| *status.get_ref()),
            message: answer.message.as_ref().map(|text| not_empty(text, place)).transpose()?,
            body: answer.body.clone(),
            before: answer.before.clone(),
            headers: answer.headers.clone(),
            hangs_up: answer.hangs_up,
        })
    }
}
