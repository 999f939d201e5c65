//! Devices and levels from a TOML file.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use fencelab_fenced::device::Device;
use fencelab_fenced::{Configuration, Element};

#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    device: BTreeMap<String, toml::Table>,
    #[serde(default)]
    levels: BTreeMap<String, Vec<Vec<String>>>,
}

pub(crate) fn read(path: &Path) -> Result<Configuration> {
    convert(fencelab_host::file::settings(path)?).with_context(|| path.display().to_string())
}

fn convert(file: File) -> Result<Configuration> {
    let mut configuration = Configuration::default();
    for (id, table) in file.device {
        let mut options: BTreeMap<_, _> = table
            .into_iter()
            .map(|(name, value)| (name, value.as_str().map_or_else(|| value.to_string(), str::to_owned)))
            .collect();
        let provides_unfencing = options.get("provides").is_some_and(|value| value == "unfencing");
        let device =
            Device { agent: options.remove("agent").unwrap_or_default(), options, provides_unfencing };
        device.check().map_err(|why| anyhow!("[device.{id}]: {why}"))?;
        configuration.devices.insert(id, device);
    }
    for (node, levels) in file.levels {
        for (index, devices) in (1..).zip(levels) {
            ensure!(
                devices.iter().all(|id| configuration.devices.contains_key(id)),
                "level {index} of {node} names a device that the file lacks"
            );
            let level = Element::new("fencing-level")
                .with("target", &node)
                .with("index", index)
                .with("devices", devices.join(","));
            configuration.topology.add(&level).map_err(|why| anyhow!("level {index} of {node}: {why}"))?;
        }
    }
    Ok(configuration)
}
