//! Real machines behind the plugs of emulated devices: libvirt domains, containers, processes, or whatever a command switches.

mod backend;
mod boot_order;
mod cd_drive;
mod domains;
mod driver;
mod process;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use serde::Deserialize;

use crate::Error;
use crate::settings::{self, PlugName, Seconds, Watts};
pub use driver::MachineHandle;

/// The settings of a real machine that emulated plugs power, from `--power` or from a file.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Machine {
    /// The name, which only the machines of a file have.
    #[serde(skip)]
    name: Option<String>,
    power: String,
    plugs: Vec<PlugName>,
    status: Option<String>,
    #[serde(default)]
    boot: Seconds,
    #[serde(default)]
    shutdown: Seconds,
    load: Option<Watts>,
    standby: Option<Watts>,
    /// The number of each plug's device, and its index there.
    #[serde(skip)]
    places: Vec<(usize, usize)>,
}

impl std::str::FromStr for Machine {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (plugs, power) = text.split_once('=').ok_or("write PLUG=MACHINE, for example 3=libvirt:node1")?;
        power.parse::<backend::MachineBackend>()?;
        Ok(Self {
            power: power.to_owned(),
            plugs: plugs.split(',').map(|plug| toml::Value::from(plug).into()).collect(),
            ..Self::default()
        })
    }
}

impl Machine {
    /// Reads the machines of a file.
    ///
    /// # Errors
    /// The first mistake in the file.
    pub fn load(path: &Path) -> Result<Vec<Self>, Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct File {
            node: BTreeMap<String, Machine>,
        }
        let file: File = settings::parse(path, &settings::read_toml(path)?)?;
        Ok(file.node.into_iter().map(|(name, machine)| Self { name: Some(name), ..machine }).collect())
    }

    fn title(&self) -> String {
        let plugs: Vec<&str> = self.plugs.iter().map(|plug| plug.text.as_str()).collect();
        self.name.clone().unwrap_or_else(|| format!("the machine at plug {}", plugs.join(",")))
    }

    /// Finds the plugs of all machines among these devices. Returns names for the outlets (`node1-a`,
    /// `node1-b` and so on), by the number of the device and the index of the plug.
    ///
    /// # Errors
    /// A plug does not exist or is named twice, or `power` is wrong.
    pub fn connect(
        machines: &mut [Self],
        devices: &[Arc<DeviceSpec>],
    ) -> Result<BTreeMap<usize, BTreeMap<usize, String>>, Error> {
        let mut names = BTreeMap::<_, BTreeMap<_, _>>::new();
        let mut used_plugs = std::collections::BTreeSet::new();
        for machine in machines {
            let title = machine.title();
            let input_error = |what: String| Error::Input(format!("{title}: {what}"));
            machine.power.parse::<backend::MachineBackend>().map_err(input_error)?;
            let mut letters = 'a'..='z';
            for name in &machine.plugs {
                // A plug is written as `PLUG`, or as `PLUG@DEVICE` with the number of its device.
                let text = &name.text;
                let (plug, device_number) = text.trim().rsplit_once('@').unwrap_or((text.trim(), "0"));
                let device_number =
                    device_number.parse().ok().filter(|device_number: &usize| *device_number < devices.len());
                let device_number = device_number.ok_or_else(|| {
                    input_error(format!(
                        "`{text}` names no device; they are numbered from 0 to {}",
                        devices.len() - 1
                    ))
                })?;
                let DeviceSpec { id, plant, .. } = &*devices[device_number];
                name.check(plant).map_err(input_error)?;
                let index = plant.index(plug).ok_or_else(|| {
                    input_error(format!(
                        "{id} has no plug `{plug}`; its first plug is `{}`",
                        plant.plugs[0].0
                    ))
                })?;
                if !used_plugs.insert((device_number, index)) {
                    return Err(input_error(format!("plug `{text}` is named twice")));
                }
                machine.places.push((device_number, index));
                if let Some(name) = &machine.name
                    && plant.plugs.len() > 1
                {
                    let outlet_names = names.entry(device_number).or_default();
                    if let Some(letter) = letters.next() {
                        outlet_names.insert(index, format!("{name}-{letter}"));
                    }
                }
            }
            // A device with a single plug counts as a BMC.
            let bmc_count =
                machine.places.iter().filter(|(number, _)| devices[*number].plant.plugs.len() == 1).count();
            if machine.places.is_empty() || bmc_count > 1 {
                return Err(input_error("it needs at least one plug, and may have one BMC".to_owned()));
            }
        }
        Ok(names)
    }
}
