//! Reads `models.toml`, the list of the consoles that the tests use.

use std::sync::{Arc, LazyLock};

use fencelab_devices::DeviceSpec;
use serde::Deserialize;

use crate::emulated::DeviceFile;

/// One entry of `models.toml`, which explains the keys.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ModelEntry {
    title: String,
    device: String,
    agent: String,
    over: String,
    #[serde(default)]
    options: String,
    plug: Option<String>,
    true_plug: Option<String>,
    missing: Option<String>,
    list: Option<String>,
    #[serde(default)]
    replace: Vec<(String, String)>,
    #[serde(default)]
    set: toml::Table,
    #[serde(default)]
    is_open: bool,
}

/// A console with its agent, and the plug that the tests switch.
pub(crate) struct ConsoleModel {
    pub(crate) title: String,
    pub(crate) agent: String,
    /// The lines of the agent's input that select the protocol, the model and the plug.
    pub(crate) options: String,
    pub(crate) spec: Arc<DeviceSpec>,
    /// The same device, but it does not echo its input.
    pub(crate) spec_without_echo: Arc<DeviceSpec>,
    /// The name of the plug in the description of the device.
    pub(crate) plug: String,
    /// A plug that the device does not have.
    pub(crate) missing_plug: Option<String>,
    /// What `list` prints, if the agent has that action.
    pub(crate) list: Option<String>,
    pub(crate) has_login: bool,
}

impl ConsoleModel {
    fn load(entry: ModelEntry) -> Self {
        let replacements: Vec<_> =
            entry.replace.iter().map(|(old, new)| (old.as_str(), new.as_str())).collect();
        let mut file = DeviceFile::read_replacing(&entry.device, &replacements);
        file = file.set("face.console.over", vec![entry.over]);
        for (key, value) in entry.set {
            file = file.set(&key, value);
        }
        if entry.is_open {
            file = file.remove("face.console.login");
        }
        let spec = file.load();
        let plug_option = entry.plug.as_ref().map(|plug| format!("plug={plug}")).unwrap_or_default();
        Self {
            title: entry.title,
            agent: entry.agent,
            options: format!("{}\n{plug_option}", entry.options),
            plug: entry.true_plug.or(entry.plug).unwrap_or_else(|| spec.plant.plugs[0].0.clone()),
            spec,
            spec_without_echo: file.set("face.console.echo", false).load(),
            missing_plug: entry.missing,
            list: entry.list,
            has_login: !entry.is_open,
        }
    }
}

pub(crate) static MODELS: LazyLock<Vec<ConsoleModel>> = LazyLock::new(|| {
    let mut file: toml::Table = include_str!("models.toml").parse().unwrap();
    let entries: Vec<ModelEntry> = file.remove("console").unwrap().try_into().unwrap();
    entries.into_iter().map(ConsoleModel::load).collect()
});

/// Returns the console with this title.
pub(crate) fn find_model(title: &str) -> &'static ConsoleModel {
    MODELS.iter().find(|model| model.title == title).expect(title)
}
