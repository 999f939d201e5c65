//! Puts an emulated device in the place of each fence device, and connects its plugs to the nodes.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use fencelab_check::{ClusterWiring, WiredDevice, WiredOutlet};
use fencelab_cib::Element;
use fencelab_cib::hardware::HardwareKind;
use fencelab_devices::time::Pace;
use fencelab_devices::{Credentials, DeviceSpec};
use fencelab_suites::model::metadata::AgentMetadata;
use fencelab_suites::rehearsal::{FittedDevice, FittedOptions, harmless_options};

use super::addresses::AddressBook;
use super::comparison;
use super::device_options::{self, DeviceLocation};
use super::resources::DeviceOptions;
use super::{ModelChoice, SetupOptions};
use crate::DrillError;
use crate::difference::Difference;
use crate::harness::{DevicePlan, DevicePlug, PowerSupplies};
use crate::wording::join_with_and;

/// A race depends on how long a device takes to switch. These models are common, and are not instant as generic ones are.
const PREFERRED: [&str; 4] = ["dell/idrac9", "dell/idrac9-redfish", "apc/rpdu", "apc/rpdu-cli"];
const FLAG_VALUES: [&str; 8] = ["0", "1", "false", "no", "off", "on", "true", "yes"];

/// The emulated devices of a cluster.
#[derive(Default)]
pub(super) struct DeviceSetup {
    pub(super) plans: Vec<DevicePlan>,
    pub(super) options: DeviceOptions,
    /// The supplies of each node, by its name.
    pub(super) supplies: BTreeMap<String, PowerSupplies>,
    /// The index of each feed among those of its node, by the PDU and the plug.
    feeds: BTreeMap<(usize, String), usize>,
    pub(super) differences: Vec<Difference>,
    /// The numbers of the devices that may be PDUs, and that count as switching the whole node.
    unknown_kinds: Vec<usize>,
    /// The resources whose options were changed in a harmless way, by the names of those options.
    changes: BTreeMap<Vec<String>, Vec<String>>,
}

/// A resource with its options and the metadata of its agent.
struct DeviceUser<'a> {
    device: &'a WiredDevice,
    given: &'a BTreeMap<String, String>,
    metadata: AgentMetadata,
}

impl<'a> DeviceUser<'a> {
    fn new(device: &'a WiredDevice) -> Result<Self, DrillError> {
        let refuse = |reason: &str| {
            DrillError::Unsupported(format!("{} cannot be drilled, because {reason}", device.id))
        };
        if [HardwareKind::Fabric, HardwareKind::Nothing].contains(&device.hardware) {
            let WiredDevice { id, agent, .. } = device;
            return Err(DrillError::NoDevice(format!(
                "{id} cannot be drilled, because {agent} does not switch power"
            )));
        }
        let given = device.options.as_ref().ok_or_else(|| {
            refuse("an option is malformed (`fencelab check` shows which) or depends on a rule")
        })?;
        let named = Element::parse(&device.metadata).unwrap_or_default().with("name", &device.agent);
        let mut metadata =
            AgentMetadata::parse(&named.to_string()).map_err(|error| refuse(&error.to_string()))?;

        // The metadata of `check` takes flags for texts, which would not be passed on.
        for (name, parameter) in &mut metadata.parameters {
            let is_flag = given.get(name).is_some_and(|value| FLAG_VALUES.contains(&&*value.to_lowercase()));
            if is_flag && !comparison::is_access_option(name) {
                "boolean".clone_into(&mut parameter.kind);
            }
        }
        Ok(Self { device, given, metadata })
    }

    /// Returns the options that were changed for an emulated device: the harmless ones, and the others.
    fn sort_changes(&self, fitted: &FittedOptions) -> (Vec<String>, Vec<String>) {
        let changed = fitted.changed.iter().filter(|name| !device_options::is_kept(name, self.device));
        changed.cloned().partition(|name| self.may_change(name))
    }

    /// Returns whether it is harmless to set or remove an option.
    fn may_change(&self, name: &str) -> bool {
        if ["ssl", "ssl_insecure"].contains(&name) {
            return self.uses_tls();
        }
        let mut old_names =
            self.given.keys().filter_map(|own| self.metadata.parameters.get(own)?.obsoletes.as_deref());
        comparison::is_access_option(name) || old_names.any(|old| old == name)
    }

    /// Returns whether the cluster's agent uses TLS. Either option for the certificate switches it on.
    fn uses_tls(&self) -> bool {
        let Some(ssl) = self.metadata.parameters.get("ssl") else { return true };
        let certificate = ["ssl_insecure", "ssl_secure"].map(|name| self.given.get(name));
        let mut values = certificate.into_iter().chain([self.given.get("ssl").or(ssl.default.as_ref())]);
        values.any(|value| value.is_some_and(|value| fencelab_cib::is_true(value)))
    }

    fn outlets_on(&self, unit: usize) -> impl Iterator<Item = &'a WiredOutlet> {
        self.device.outlets.iter().filter(move |outlet| outlet.unit == unit)
    }
}

impl DeviceSetup {
    /// `taken` has the addresses of the nodes.
    pub(super) fn new(
        wiring: &ClusterWiring,
        options: &SetupOptions,
        taken: &[IpAddr],
        book: &mut AddressBook,
    ) -> Result<Self, DrillError> {
        let mut setup = Self::default();
        let mut users = Vec::new();
        for device in wiring.devices.iter().filter(|device| !device.is_of_sbd) {
            let user = DeviceUser::new(device);
            // A device that fences no node cannot save the cluster, so it may be left out. That prevents a pass.
            let is_idle = device.options.is_some() && device.outlets.iter().all(|it| it.node.is_none());
            if !is_idle || user.as_ref().is_ok_and(|user| models_for(&[user], options).is_ok()) {
                users.push(user?);
            }
        }

        // The resources with the same hardware and agent share one emulated device.
        let mut groups = BTreeMap::<_, Vec<&DeviceUser<'_>>>::new();
        for user in &users {
            // fence_kdump only listens, and no node of a drill writes a dump.
            if user.device.hardware == HardwareKind::CrashWatcher {
                setup.add_options(user, harmless_options(user.given, &user.metadata), None)?;
                continue;
            }
            let mut units = Vec::from_iter(user.device.outlets.iter().map(|outlet| outlet.unit));
            units.sort_unstable();
            units.dedup();
            for unit in units {
                groups.entry((unit, &user.device.agent)).or_default().push(user);
            }
        }

        for ((unit, _), users) in groups {
            let fitted = setup.add_device(unit, &users, options)?;
            setup.add_endpoints(unit, &users, &fitted, taken, book)?;
        }
        setup.add_guessed_kinds();
        Ok(setup)
    }

    /// Notes the devices whose kind decides whether a node runs: it has a second outlet, which may be another feed.
    fn add_guessed_kinds(&mut self) {
        let with_several = self.supplies.values().filter(|it| it.managers.len() + it.feeds.len() > 1);
        let switches = Vec::from_iter(with_several.flat_map(|supplies| &supplies.managers));
        for device in
            self.unknown_kinds.iter().filter(|device| switches.iter().any(|it| it.device == **device))
        {
            let ids = join_with_and(&self.plans[*device].resources);
            let what = format!(
                "The drill assumes that {ids} switches off a whole node, and not just one of its power feeds."
            );
            let advice =
                "If it is a PDU, add fence_apc or the agent of a similar PDU to `agents` in its device.toml.";
            let condition = format!("{ids} switches a whole node");
            self.differences.push(Difference::new(what).with_condition(condition).with_advice(advice));
        }
    }

    /// Chooses the model of a piece of hardware, and connects its plugs.
    fn add_device(
        &mut self,
        unit: usize,
        users: &[&DeviceUser<'_>],
        options: &SetupOptions,
    ) -> Result<FittedDevice, DrillError> {
        let mut outlets = Vec::from_iter(users.iter().flat_map(|user| user.outlets_on(unit)));
        outlets.sort_by_key(|outlet| &outlet.plug);
        outlets.dedup_by_key(|outlet| &outlet.plug);
        let words = Vec::from_iter(outlets.iter().filter_map(|outlet| outlet.plug.as_deref()));

        let first = users[0];
        let models = models_for(users, options)?;
        let mut fitting =
            models.iter().filter_map(|model| FittedDevice::new(model, &words, first.given, &first.metadata));
        let takes_options = |fitted: &FittedDevice| {
            first
                .sort_changes(&fitted.options(first.given, &first.metadata, &Credentials::default()))
                .1
                .is_empty()
        };
        let fitted = fitting.clone().find(takes_options).or_else(|| fitting.next());
        let fitted = fitted.ok_or_else(|| {
            let id = &first.device.id;
            DrillError::Unsupported(format!(
                "no emulated device supports the plugs of {id}; choose a device with --device {id}=DEVICE"
            ))
        })?;

        let device = self.plans.len();
        let hardware = hardware_of(&fitted.spec, first.device.hardware);
        if hardware == HardwareKind::Other && fitted.spec.is_draft() {
            self.unknown_kinds.push(device);
        }
        for (outlet, plug) in outlets.iter().zip(&fitted.plugs) {
            if let (Some(node), Some(plug)) = (&outlet.node, *plug) {
                self.connect(node, hardware, unit, &fitted.spec, DevicePlug { device, plug });
            }
        }

        let spec = if fitted.spec.is_draft() {
            fitted.spec.at_pace(Pace::RECORDED)
        } else {
            Arc::clone(&fitted.spec)
        };
        let resources = users.iter().map(|user| user.device.id.clone()).collect();
        self.plans.push(DevicePlan { resources, spec, endpoints: Vec::new() });
        Ok(fitted)
    }

    fn connect(
        &mut self,
        node: &str,
        hardware: HardwareKind,
        unit: usize,
        spec: &DeviceSpec,
        outlet: DevicePlug,
    ) {
        // Two spellings of one number lead to the same plug.
        if self.supplies.values().any(|supplies| supplies.outlets().any(|other| other == outlet)) {
            return;
        }

        let supplies = self.supplies.entry(node.to_owned()).or_default();
        match hardware {
            HardwareKind::Bmc => supplies.bmcs.push(outlet),
            HardwareKind::Pdu => {
                let key = (unit, format!("{node} {}", spec.plant.plugs[outlet.plug].0));
                let feed = *self.feeds.entry(key).or_insert_with(|| {
                    supplies.feeds.push(Vec::new());
                    supplies.feeds.len() - 1
                });
                supplies.feeds[feed].push(outlet);
            }
            _ => supplies.managers.push(outlet),
        }
    }

    /// Gives the last device the endpoints that its resources use, and writes their options.
    fn add_endpoints(
        &mut self,
        unit: usize,
        users: &[&DeviceUser<'_>],
        fitted: &FittedDevice,
        taken: &[IpAddr],
        book: &mut AddressBook,
    ) -> Result<(), DrillError> {
        let own = self.plans.len() - 1;
        for user in users {
            let options = fitted.options(user.given, &user.metadata, &Credentials::default());
            let face = &fitted.spec.faces[options.face];
            let configured = user.outlets_on(unit).find_map(|outlet| outlet.address.as_deref());
            let mut location = DeviceLocation::new(configured, user.given, face.default_port(), book);

            let is_used = |address: SocketAddr| {
                let mut all = self.plans.iter().enumerate().flat_map(|(number, plan)| {
                    plan.endpoints.iter().map(move |(face, address)| ((number, *face), *address))
                });
                all.any(|(endpoint, other)| other == address && endpoint != (own, options.face))
            };
            if is_used(location.socket) || taken.contains(&location.socket.ip()) {
                location = DeviceLocation::spare(location.socket.port(), book);
            }
            // Devices that listen for multicast can differ only in their ports.
            if face.call_back().is_some() {
                location.socket.set_port(face.default_port() + own as u16);
            }

            let endpoints = &mut self.plans[own].endpoints;
            let known =
                endpoints.iter().find(|(face, _)| *face == options.face && !location.is_as_configured);
            match known {
                Some((_, socket)) => location = DeviceLocation::at(*socket),
                None if endpoints.contains(&(options.face, location.socket)) => {}
                None => endpoints.push((options.face, location.socket)),
            }
            self.add_options(user, options, Some(&location))?;
        }
        Ok(())
    }

    fn add_options(
        &mut self,
        user: &DeviceUser<'_>,
        fitted: FittedOptions,
        location: Option<&DeviceLocation>,
    ) -> Result<(), DrillError> {
        let id = &user.device.id;
        if !self.options.contains_key(id) {
            self.add_changes(user, &fitted);
        }

        let options = device_options::complete(fitted, user.device, user.given, &user.metadata, location)
            .map_err(|reason| DrillError::Unsupported(format!("{id} cannot be drilled, because {reason}")))?;
        self.options.insert(id.clone(), options);
        Ok(())
    }

    /// Notes the options with which the agent runs otherwise than in the cluster.
    fn add_changes(&mut self, user: &DeviceUser<'_>, fitted: &FittedOptions) {
        let id = &user.device.id;
        let (harmless, others) = user.sort_changes(fitted);
        if !fitted.supplied_login.is_empty() {
            self.differences.push(comparison::of_login(id, &fitted.supplied_login));
        }
        if !others.is_empty() {
            self.differences.push(comparison::of_options(id, &others));
        }
        if !harmless.is_empty() {
            self.changes.entry(harmless).or_default().push(id.clone());
        }
    }

    /// Returns sentences about the options that are not as in the cluster.
    pub(super) fn remarks(&self) -> impl Iterator<Item = String> {
        self.changes.iter().map(|(names, ids)| {
            format!(
                "To use an emulated device for {}, the drill set or removed these options: {}.",
                join_with_and(ids),
                join_with_and(names)
            )
        })
    }
}

/// Returns the models that may stand for the hardware of these resources, the best first.
fn models_for(users: &[&DeviceUser<'_>], options: &SetupOptions) -> Result<Vec<Arc<DeviceSpec>>, DrillError> {
    let WiredDevice { id, agent, .. } = users[0].device;
    let is_named =
        |choice: &&ModelChoice| users.iter().any(|user| choice.resource.as_ref() == Some(&user.device.id));
    let is_for_agent =
        |choice: &&ModelChoice| choice.resource.is_none() && choice.model.agents.contains(agent);
    let chosen = options
        .chosen_models
        .iter()
        .find(is_named)
        .or_else(|| options.chosen_models.iter().find(is_for_agent));

    let mut models = match chosen {
        Some(choice) => vec![Arc::clone(&choice.model)],
        None => options.models.get(agent).cloned().unwrap_or_default(),
    };
    if models.is_empty() {
        return Err(DrillError::NoDevice(format!(
            "there is no emulated device for {agent}, which {id} uses; make one with \
             `fencelab new`, and pass it with --device {id}=FOLDER"
        )));
    }

    models.retain(|model| is_on_network(model));
    if models.is_empty() {
        return Err(DrillError::NoDevice(format!(
            "{id} cannot be drilled, because {agent} needs a cloud, shared disks or a vendor's program"
        )));
    }
    models.sort_by_key(|model| !PREFERRED.contains(&model.id.as_str()));
    Ok(models)
}

/// Returns the kind of a model, which the agents that it lists show. `of_agent` is that of the cluster's agent.
fn hardware_of(model: &DeviceSpec, of_agent: HardwareKind) -> HardwareKind {
    let kinds = model.agents.iter().map(|agent| HardwareKind::from_agent(agent)).chain([of_agent]);
    let mut known = kinds.filter(|kind| [HardwareKind::Bmc, HardwareKind::Pdu].contains(kind));
    // A recorded device that controls one machine is built into it.
    let is_built_in = model.is_draft() && model.plant.plugs.len() == 1;
    known.next().unwrap_or(if is_built_in { HardwareKind::Bmc } else { HardwareKind::Other })
}

/// Returns whether an agent needs only an address to reach a device.
fn is_on_network(model: &DeviceSpec) -> bool {
    let needs_surroundings = model.sandbox.as_ref().is_some_and(|sandbox| *sandbox != Default::default());
    !needs_surroundings && model.faces.iter().all(|face| face.programs().is_empty())
}

#[cfg(test)]
mod tests {
    use fencelab_check::known_agent;

    use super::*;

    fn device(agent: &str, options: &[(&str, &str)]) -> WiredDevice {
        WiredDevice {
            id: "fence".to_owned(),
            agent: agent.to_owned(),
            hardware: HardwareKind::Other,
            metadata: known_agent(agent).unwrap().metadata.to_xml().to_string(),
            options: Some(options.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect()),
            outlets: Vec::new(),
            is_of_sbd: false,
            disk_option: None,
            host_option: None,
            delays: BTreeMap::new(),
        }
    }

    #[test]
    fn a_flag_reaches_the_agent_and_a_program_does_not() {
        let device = device("fence_virsh", &[("missing_as_off", "True"), ("ssh_path", "yes")]);
        let user = DeviceUser::new(&device).unwrap();
        assert_eq!(
            Vec::from_iter(harmless_options(user.given, &user.metadata).values.keys()),
            ["missing_as_off"]
        );
    }

    #[test]
    fn trusting_the_emulated_certificate_is_harmless_only_if_the_cluster_uses_tls() {
        for (options, is_harmless) in [(&[("ssl", "1")][..], true), (&[("ssl", "0")], false), (&[], false)] {
            let device = device("fence_vmware_rest", options);
            assert_eq!(
                DeviceUser::new(&device).unwrap().may_change("ssl_insecure"),
                is_harmless,
                "{options:?}"
            );
        }
    }
}
