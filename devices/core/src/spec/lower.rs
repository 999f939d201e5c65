//! Checks the raw values of `device.toml` and converts them. Each error has the position of its value.

pub(crate) mod rule;

use std::collections::HashSet;
use std::time::Duration;

use fencelab_transcript::Transcript;
use toml::Spanned;

use crate::duration;
use crate::error::{Error, suggest};
use crate::fault::Fault;
use crate::plant::{PlugDelays, Power};
use crate::spec::place::SpecSource;
use crate::spec::raw;
use crate::spec::raw::SpannedText;
use crate::spec::text::{ListOr, OneOrMany, WordOrNumber, hex};
use crate::spec::{DeviceProvenance, PlantSpec, PlugNaming};
use crate::time::AnswerTimes;

/// The maximum number of plugs, which is more than any rack has.
pub const PLUG_LIMIT: usize = 1024;

pub(crate) fn provenance(
    file: &raw::RawDeviceFile,
    place: &SpecSource<'_>,
) -> Result<DeviceProvenance, Error> {
    let mut checked = Vec::new();
    for check in &file.device.checked {
        // The names of variants are checked only for the device as described. Once a variant is applied, it
        // may have removed the keys that a common variant needs.
        let variants = file.applied.is_none().then_some(file.variants.as_slice());
        if let Some((what, hint)) = check.get_ref().mistake(variants) {
            return Err(place.error(check, what, hint));
        }
        checked.push(check.get_ref().clone());
    }
    let raw = file.device.provenance.get_ref();
    let mut unconfirmed = Vec::new();
    for text in &raw.unconfirmed {
        match text.get_ref().parse::<Fault>() {
            Ok(fault) => unconfirmed.push(fault.kind),
            Err(error) => return Err(place.error(text, error.to_string(), None)),
        }
    }
    Ok(DeviceProvenance {
        kind: raw.kind,
        software: raw.software.clone(),
        from: raw.from.clone(),
        checked,
        draft: None,
        unchecked_login: file.device.unchecked_login.clone(),
        unconfirmed,
        left_out: raw.left_out.clone(),
        call: file.call.clone(),
    })
}

pub(crate) fn format_version(format: &SpannedText, place: &SpecSource<'_>) -> Result<(), Error> {
    let mut parts = format.get_ref().split('.').map(str::parse::<u16>);
    match (parts.next(), parts.next(), parts.next()) {
        (Some(Ok(1)), Some(Ok(0..=2)), None) => Ok(()),
        (Some(Ok(major @ 1..)), Some(Ok(minor)), None) => {
            let what = format!("format {major}.{minor} is newer than this program, which reads 1.2");
            Err(place.error(format, what, Some("install a newer fencelab".to_owned())))
        }
        _ => Err(place.error(
            format,
            "the format is not a known version",
            Some("write format = \"1.0\"".to_owned()),
        )),
    }
}

pub(crate) fn not_empty(text: &SpannedText, place: &SpecSource<'_>) -> Result<String, Error> {
    if text.get_ref().trim().is_empty() {
        return Err(place.error(text, "an empty text", None));
    }
    Ok(text.get_ref().clone())
}

pub(crate) fn plant(raw: &raw::RawPlant, place: &SpecSource<'_>) -> Result<PlantSpec, Error> {
    let plugs: Vec<(String, Power)> = match raw.plugs.get_ref() {
        ListOr::List(list) => {
            list.iter().map(|entry| entry_plugs(entry, raw, place)).collect::<Result<Vec<_>, _>>()?.concat()
        }
        ListOr::Table(range) => entry_plugs(range, raw, place)?,
    };
    if plugs.is_empty() || plugs.len() > PLUG_LIMIT {
        return Err(place.error(
            &raw.plugs,
            format!("{} plugs; there must be 1 to {PLUG_LIMIT}", plugs.len()),
            None,
        ));
    }
    let mut known = HashSet::new();
    for (name, _) in &plugs {
        if name.is_empty() || !known.insert(name.as_str()) {
            let hint = "give each plug a name of its own".to_owned();
            return Err(place.error(
                &raw.plugs,
                format!("the plug name `{name}` is empty or used twice"),
                Some(hint),
            ));
        }
    }
    let default = PlugDelays::default();
    let timing = PlugDelays {
        off: time_or(raw.delay.off.as_ref(), default.off, place)?,
        on: time_or(raw.delay.on.as_ref(), default.on, place)?,
        cycle: time_or(raw.delay.cycle.as_ref(), default.cycle, place)?,
        soft_off: time_or(raw.delay.soft_off.as_ref(), default.soft_off, place)?,
        boot: time_or(raw.boot.as_ref(), default.boot, place)?,
    };
    let answers = AnswerTimes {
        login: time_or(raw.answer.login.as_ref(), Duration::ZERO, place)?,
        status: time_or(raw.answer.status.as_ref(), Duration::ZERO, place)?,
        command: time_or(raw.answer.command.as_ref(), Duration::ZERO, place)?,
        other: time_or(raw.answer.other.as_ref(), Duration::ZERO, place)?,
    };
    Ok(PlantSpec {
        plugs,
        timing,
        answers,
        pace: None,
        naming: PlugNaming::default(),
        namesakes: raw.namesakes,
    })
}

/// Returns the plugs of one entry, which is a single plug or a range.
///
/// For example, `{ name = "A{plug}", count = 3, from = 0 }` gives `A0`, `A1` and `A2`.
pub(crate) fn entry_plugs(
    entry: &raw::RawPlug,
    raw: &raw::RawPlant,
    place: &SpecSource<'_>,
) -> Result<Vec<(String, Power)>, Error> {
    let power = entry.power.unwrap_or(Power::On);
    match (entry.count, &entry.name) {
        (Some(count), name) => {
            let pattern = name.as_deref().unwrap_or("{plug}");
            let from = entry.from.unwrap_or(1);
            let numbers = (0..u32::from(count)).map(|number| from.saturating_add(number).to_string());
            Ok(numbers.map(|number| (pattern.replace("{plug}", &number), power)).collect())
        }
        (None, Some(name)) if entry.from.is_none() => Ok(vec![(name.clone(), power)]),
        (None, _) => {
            let hint = "write { name = \"1\" } or { count = 8 }".to_owned();
            Err(place.error(&raw.plugs, "an entry without `name` or `count`", Some(hint)))
        }
    }
}

pub(crate) fn time(text: &SpannedText, place: &SpecSource<'_>) -> Result<Duration, Error> {
    duration::parse(text.get_ref()).map_err(|error| place.error(text, error.to_string(), None))
}

pub(crate) fn time_or(
    text: Option<&SpannedText>,
    default: Duration,
    place: &SpecSource<'_>,
) -> Result<Duration, Error> {
    text.map_or(Ok(default), |text| time(text, place))
}

pub(crate) fn bytes(text: &SpannedText, place: &SpecSource<'_>) -> Result<Vec<u8>, Error> {
    let hint = || Some("write hexadecimal bytes, for example \"21 10 00\"".to_owned());
    let bytes = hex(text.get_ref()).map_err(|what| place.error(text, what, hint()))?;
    // An IPMI message over LAN carries less than 256 bytes of data, an engine id 32.
    if bytes.len() > 255 {
        return Err(place.error(text, format!("{} bytes are too many; the limit is 255", bytes.len()), None));
    }
    Ok(bytes)
}

pub(crate) fn bytes_or_none(text: Option<&SpannedText>, place: &SpecSource<'_>) -> Result<Vec<u8>, Error> {
    text.map_or(Ok(Vec::new()), |text| bytes(text, place))
}

/// Finds the plug with this name.
pub(crate) fn plug<T>(
    at: &Spanned<T>,
    name: &str,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<usize, Error> {
    plant.plugs.iter().position(|(known, _)| known == name).ok_or_else(|| {
        let hint = suggest(name, plant.plugs.iter().map(|(known, _)| known.as_str()));
        place.error(at, format!("there is no plug `{name}`"), hint)
    })
}

/// Returns the plugs that a rule matches. An empty list matches all.
pub(crate) fn plugs(
    names: Option<&Spanned<OneOrMany<WordOrNumber>>>,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<usize>, Error> {
    let Some(at) = names else { return Ok(Vec::new()) };
    let name = |name: &WordOrNumber| match name {
        WordOrNumber::Word(name) => name.clone(),
        WordOrNumber::Number(number) => number.to_string(),
    };
    at.get_ref().0.iter().map(|written| plug(at, &name(written), plant, place)).collect()
}

/// Parses a text that must be one of `words`.
pub(crate) fn word<T: Copy>(
    text: &SpannedText,
    words: &[(&str, T)],
    place: &SpecSource<'_>,
) -> Result<T, Error> {
    match words.iter().find(|(name, _)| name == text.get_ref()) {
        Some((_, value)) => Ok(*value),
        None => {
            let hint = suggest(text.get_ref(), words.iter().map(|(name, _)| *name));
            Err(place.error(text, format!("unknown word `{}`", text.get_ref()), hint))
        }
    }
}

/// Checks that there is a file of this name in the device's own folder.
pub(crate) fn file_here(name: &SpannedText, endings: &[&str], place: &SpecSource<'_>) -> Result<(), Error> {
    if name.get_ref().contains(['/', '\\']) {
        return Err(place.error(
            name,
            "a file of another folder",
            Some("put transcripts and walks beside the device.toml, and write their names only".to_owned()),
        ));
    }
    let file_names = place.folder.names();
    if !file_names.contains(name.get_ref()) {
        let candidates = file_names
            .iter()
            .map(String::as_str)
            .filter(|name| endings.iter().any(|ending| name.ends_with(ending)));
        return Err(place.error(
            name,
            format!("there is no file `{}` here", name.get_ref()),
            suggest(name.get_ref(), candidates),
        ));
    }
    Ok(())
}

pub(crate) fn transcript(name: &SpannedText, place: &SpecSource<'_>) -> Result<Transcript, Error> {
    file_here(name, &[".jsonl"], place)?;
    place
        .folder
        .transcript(name.get_ref())
        .map_err(|error| place.error(name, format!("`{}` does not parse: {error}", name.get_ref()), None))
}
