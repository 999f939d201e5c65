//! Fits an emulated device to a whole cluster, for a caller that runs the agents by itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{Credentials, DeviceSpec, Power, SiteVariation};

use super::options::{PassedOptions, connection_options, has_value, is_given};
use super::plugs::FittedPlugs;
use crate::execution::connection::ignore_ssh_settings;
use crate::model::account::Account;
use crate::model::case::{Action, Case};
use crate::model::metadata::AgentMetadata;
use crate::model::protocol::{self, AgentOptions};

/// An emulated device with the plugs of a cluster.
#[derive(Clone, Debug)]
pub struct FittedDevice {
    /// The device.
    pub spec: Arc<DeviceSpec>,
    /// The index of the plug that each word of the cluster stands for. A word that the device cannot know has none.
    pub plugs: Vec<Option<usize>>,
}

/// The options with which a cluster's agent reaches an emulated device. They have no address, port or plug.
#[derive(Clone, Debug, Default)]
pub struct FittedOptions {
    /// The options.
    pub values: BTreeMap<String, String>,
    /// The index of the endpoint that they are for.
    pub face: usize,
    /// The names of the options that were left out, added or changed, apart from the login.
    pub changed: Vec<String>,
    /// The parts of the login that the cluster lacks under any name.
    pub supplied_login: Vec<String>,
    /// The option that names a file which must hold the password.
    pub key_option: Option<String>,
}

/// Returns the options of a cluster that can name no program, file, address or secret.
#[must_use]
pub fn harmless_options(given: &BTreeMap<String, String>, metadata: &AgentMetadata) -> FittedOptions {
    let passed = PassedOptions::new(given, metadata);
    FittedOptions { values: passed.all(), changed: passed.withheld, ..FittedOptions::default() }
}

impl FittedDevice {
    /// Gives a model the plugs that these words stand for, or returns `None` if it cannot have them. Without words,
    /// the model must control only one machine.
    #[must_use]
    pub fn new(
        model: &Arc<DeviceSpec>,
        words: &[&str],
        given: &BTreeMap<String, String>,
        metadata: &AgentMetadata,
    ) -> Option<Self> {
        let described_count = model.plant.plugs.len();
        if words.is_empty() {
            return (described_count == 1).then(|| Self { spec: Arc::clone(model), plugs: vec![Some(0)] });
        }

        let mut spec = Arc::clone(model);
        if words.len() > described_count {
            let shape =
                SiteVariation { plugs: Some(words.len().try_into().ok()?), ..SiteVariation::default() };
            spec = DeviceSpec::load_shaped(&model.folder, &shape).ok()?;
        }

        let options = PassedOptions::new(given, metadata);
        let fitted = FittedPlugs::new(&spec, &words.join(options.plug_separator()), true, &options)?;
        let plugs = fitted.plugs.iter().map(|plug| fitted.spec.plant.index(plug.id.as_ref()?)).collect();
        // The cluster passes its own words, so the device must not know the plugs by others.
        (fitted.words() == words).then_some(Self { spec: fitted.spec, plugs })
    }

    /// Returns the harmless options of a cluster, with those that the device needs and with its login.
    #[must_use]
    pub fn options(
        &self,
        given: &BTreeMap<String, String>,
        metadata: &AgentMetadata,
        login: &Credentials,
    ) -> FittedOptions {
        let protocol = protocol::for_device(&self.spec);
        let mut fitted = harmless_options(given, metadata);

        // A shortcut would make the agent faster than it is in the cluster. An address is the caller's to set.
        let mut needed = connection_options(&self.spec, given, metadata);
        needed.retain(|name, value| !protocol.shortcuts().contains(&name.as_str()) && value != "{host}");
        // A device that speaks two versions of its protocol also takes the cluster's own choice.
        for variant in protocol.variants(metadata) {
            if let [(name, Some(value))] = &variant[..]
                && has_value(name, value, given, metadata)
            {
                needed.remove(*name);
            }
        }
        fitted.changed.extend(needed.keys().cloned());
        fitted.changed.retain(|name| {
            let is_kept = needed.get(name).is_some_and(|value| has_value(name, value, given, metadata));
            !is_kept && name != "ipport"
        });
        ignore_ssh_settings(&mut needed);
        fitted.values.extend(needed);
        fitted.face = protocol.face(&self.spec, &fitted.values);

        for (name, value) in self.login_options(&fitted.values, metadata, login) {
            fitted.changed.retain(|changed| *changed != name);
            if !is_given(&name, given, metadata) {
                fitted.supplied_login.push(name.clone());
            }
            if Some(value.as_str()) == protocol.key_file() {
                fitted.key_option = Some(name);
            } else {
                fitted.values.insert(name, value);
            }
        }

        fitted.changed.sort();
        fitted.changed.dedup();
        fitted
    }

    fn login_options(
        &self,
        options: &AgentOptions,
        metadata: &AgentMetadata,
        login: &Credentials,
    ) -> Vec<(String, String)> {
        let mut case = Case::healthy(&self.spec.id, &metadata.name, Action::Off, "", Power::On);
        case.options.clone_from(options);
        let account = Account { user: login.user.clone(), password: login.password.clone() };

        let credentials = protocol::for_device(&self.spec).credentials(&case, &account, "").into_iter();
        credentials
            .filter_map(|(names, value)| Some((metadata.find_parameter(names)?.to_owned(), value)))
            .collect()
    }
}
