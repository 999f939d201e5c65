//! Cases in which the device is one of its variants, such as another firmware.

use std::collections::BTreeSet;
use std::sync::Mutex;

use fencelab_base::sync::lock;
use fencelab_devices::variant::DeviceVariant;
use fencelab_devices::{DeviceSpec, ParsedDescription, Power, SiteVariation};

use crate::execution::discovery::AgentUnderTest;
use crate::model::case::Action;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::model::protocol;
use crate::search::defaults::{base_options, default_plug};
use crate::search::space::SearchSpace;

/// The starts from which each variant is tried, the most revealing first, each with the property that is most at risk.
const STARTS: [((Action, Power), Property); 11] = [
    ((Action::Off, Power::On), Property::NoFalseOff),
    ((Action::On, Power::Off), Property::EveryAction),
    ((Action::ListStatus, Power::On), Property::NoFalseStatus),
    ((Action::Status, Power::On), Property::NoFalseStatus),
    ((Action::Monitor, Power::On), Property::EveryAction),
    ((Action::Reboot, Power::On), Property::NoFalseOff),
    ((Action::Status, Power::Off), Property::NoFalseStatus),
    ((Action::List, Power::On), Property::EveryAction),
    ((Action::Disable, Power::On), Property::NoFalseOff),
    ((Action::Enable, Power::Off), Property::EveryAction),
    ((Action::Diag, Power::On), Property::EveryAction),
];

/// The beginning of the kind of these cases.
pub(super) const KIND: &str = "variant=";

/// Lists the cases of each variant of a device, unless the plan asks for a shape or another device.
pub(super) fn list(space: &SearchSpace, spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    if !space.is_as_described() {
        return Vec::new();
    }
    // A device that is not a folder, such as a single transcript, has no variants.
    let Ok(description) = ParsedDescription::read(&spec.folder) else { return Vec::new() };
    let mut cases = Vec::new();
    for variant in description.device_variants() {
        let shape = SiteVariation { variant: Some(variant.name.clone()), ..SiteVariation::default() };
        let mut changes = vec![CaseChange::Shape(shape.to_string())];
        // Loading is slow for a console, and most variants do not need it here.
        if variant.changes_call {
            let Ok(varied) = description.shaped(&shape) else { continue };
            if !can_be_configured(space, spec, &varied, subject) {
                continue;
            }
            changes.extend(call_changes(space, spec, &varied, subject));
        }
        let kind = kind_of(variant);
        let case_from = |(start, property)| DirectedCase {
            part: SetPart::Variants,
            // A common variant is the same on all devices of a protocol, so they share its cases.
            is_shared: variant.is_common,
            ..DirectedCase::new(kind, property, start, changes.clone())
        };
        cases.extend(STARTS.map(case_from));
        // A variant of this device alone is also asked to switch off a plug that does not exist.
        if !variant.is_common
            && let Some(absent) = absent_plug(space, spec)
        {
            let mut case = case_from(((Action::Off, Power::On), Property::NoFalseOff));
            case.changes.push(CaseChange::Asked(vec![absent]));
            cases.push(case);
        }
    }
    cases
}

/// Returns a name in the form of the device's plugs that none of them has, unless the user has chosen the plug.
fn absent_plug(space: &SearchSpace, spec: &DeviceSpec) -> Option<String> {
    let can_detect_absence =
        spec.plant.plugs.len() > 1 && protocol::for_device(spec).shows_which_plugs_exist();
    if !can_detect_absence || !has_usual_plug(space, spec) {
        return None;
    }
    let (last, _) = spec.plant.plugs.last()?;
    let name = format!("{last}9");
    spec.plant.index(&name).is_none().then_some(name)
}

/// Returns whether the cases are about the default plug, and not about another one that the user has named.
fn has_usual_plug(space: &SearchSpace, spec: &DeviceSpec) -> bool {
    default_plug(&spec.plant.plugs).is_some_and(|(name, _)| *name == space.base_case().plug)
}

/// Returns whether the agent gets the settings of a cloud's variant. Otherwise it would be blamed for looking
/// in the wrong region or project.
fn can_be_configured(
    space: &SearchSpace,
    described: &DeviceSpec,
    varied: &DeviceSpec,
    subject: &AgentUnderTest,
) -> bool {
    let changed = varied.options.iter().filter(|(name, value)| described.options.get(*name) != Some(value));
    let changed = Vec::from_iter(changed.map(|(name, _)| name));
    if described.sandbox.is_none() || changed.is_empty() {
        return true;
    }

    changed.iter().any(|name| subject.metadata.parameters.contains_key(*name))
        && changed.iter().all(|name| !space.given_options().contains_key(*name))
}

/// Returns the options of a variant, and one of its plugs if it lacks the usual one.
fn call_changes(
    space: &SearchSpace,
    described: &DeviceSpec,
    varied: &DeviceSpec,
    subject: &AgentUnderTest,
) -> Vec<CaseChange> {
    let mut changes = vec![CaseChange::Options(base_options(varied, subject, space.given_options()))];
    if has_usual_plug(space, described)
        && varied.plant.index(&space.base_case().plug).is_none()
        && let Some((name, _)) = default_plug(&varied.plant.plugs)
    {
        changes.push(CaseChange::Asked(vec![name.clone()]));
    }
    changes
}

/// Returns the kind of the cases of a variant. Kinds live as long as the program, so each is made only once.
fn kind_of(variant: &DeviceVariant) -> &'static str {
    static KINDS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let name = format!("{KIND}{}", variant.name);
    let mut kinds = lock(&KINDS);
    let kind = kinds.get(name.as_str()).copied().unwrap_or_else(|| name.leak());
    kinds.insert(kind);
    kind
}
