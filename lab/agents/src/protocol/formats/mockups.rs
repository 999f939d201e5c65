//! Imports a mockup of a Redfish service as a device folder.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::anyhow;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_devices::RedfishResources;
use fencelab_recorder::import::mockup::{self, RedfishMockup};
use fencelab_transcript::DeviceIdentity;
use serde_json::Value;

use super::{ImportSourceArgs, consoles, device_folder};

/// Returns whether a path may be a mockup: a folder, a ZIP archive, or one file with resources.
pub(super) fn may_be_mockup(file: &Path) -> bool {
    mockup::recognise(file)
}

/// Makes a device of a mockup.
pub(super) fn write_device(args: &ImportSourceArgs) -> Result<ExitKind, VerbError> {
    // The caller only wants to know that this is a mockup, and reads it into memory itself.
    if args.leaves_mockups {
        return Ok(ExitKind::Success);
    }
    let name = args.file.display();
    let Some(folder) = &args.folder else {
        let words =
            format!("{name}: a mockup is imported as a device; name the device's folder with --folder");
        return Err(VerbError::new(ExitKind::Usage, words));
    };
    let secrets = consoles::options(args, None)?.secrets;
    let read = mockup::read(&args.file, &secrets).map_err(|error| anyhow!("{name}: {error}"));
    let RedfishMockup { resources, credit, warnings } = read.or_exit(ExitKind::Input)?;
    warnings.iter().for_each(print_notice);
    let advice = systems_advice(&resources);
    let Some(resources) = RedfishResources::new(resources) else {
        let words = format!(
            "{name} has no system, outlet or slot that can be switched, so it does not describe a fence device"
        );
        return Err(VerbError::new(ExitKind::Input, words));
    };
    resources.warnings().iter().for_each(|warning| print_notice(harmless(warning)));
    let description = device_toml(&args.identity.device(), &resources, credit.as_deref());
    device_folder::write(
        folder,
        args.force,
        &description,
        (RedfishResources::FILE, resources.file().as_bytes()),
    )?;
    let machines: Vec<&str> = resources.machines().collect();
    eprintln!(
        "fencelab: {}: {} resources, plugs {}; `fencelab emulate {0}` serves it",
        folder.display(),
        resources.count(),
        harmless(&machines.join(", ")),
    );
    if let Some(advice) = &advice {
        print_notice(harmless(advice));
    }
    Ok(ExitKind::Success)
}

/// Returns the option that ClusterLabs' `fence_redfish` needs if the service lists several systems.
fn systems_advice(resources: &BTreeMap<String, Value>) -> Option<String> {
    let members = resources.get("/redfish/v1/Systems")?["Members"].as_array()?;
    let systems: Vec<&str> = members.iter().filter_map(|member| member["@odata.id"].as_str()).collect();
    let [_, .., last] = systems[..] else { return None };
    let has_reset = |system: &&str| {
        let resource = resources.get(system.trim_end_matches('/'));
        resource.is_some_and(|resource| resource["Actions"]["#ComputerSystem.Reset"].is_object())
    };
    let options: Vec<String> =
        systems.iter().copied().filter(has_reset).map(|system| format!("--systems-uri={system}")).collect();
    let (first, others) = options.split_first()?;
    Some(format!(
        "ClusterLabs' fence_redfish uses the last of the {} systems, {last}{}; choose the system with {}{first}",
        systems.len(),
        if has_reset(&last) { "" } else { ", which cannot be switched" },
        if others.is_empty() { "" } else { "an option such as " },
    ))
}

/// Returns the text of `device.toml`.
pub(super) fn device_toml(
    identity: &DeviceIdentity,
    resources: &RedfishResources,
    credit: Option<&str>,
) -> String {
    let quoted = |text: &str| toml::Value::from(text).to_string();
    let given_or_recorded = |given: &str, property: &str| match resources.system_property(property) {
        Some(text) if given == "unknown" => quoted(text),
        _ => quoted(given),
    };
    let firmware = identity.firmware.as_deref().or_else(|| resources.firmware());
    let firmware = firmware.map_or_else(String::new, |text| format!("firmware   = {}\n", quoted(text)));
    let sources: Vec<String> =
        std::iter::once("a mockup of a Redfish service").chain(credit).map(quoted).collect();
    let agents = if resources.has_only_systems() { "agents     = [\"fence_redfish\"]\n" } else { "" };
    format!(
        "# Written by `fencelab import`: the resources are those of the mockup, and their power is that of the plugs.\n\
         format = \"1.0\"\n\n\
         [device]\nvendor     = {}\nmodel      = {}\n{firmware}{agents}\
         provenance = {{ kind = \"imported\", from = [{}] }}\n{}",
        given_or_recorded(&identity.vendor, "Manufacturer"),
        given_or_recorded(&identity.model, "Model"),
        sources.join(", "),
        resources.tables(),
    )
}
