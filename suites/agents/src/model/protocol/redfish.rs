//! How agents reach a Redfish service, which speaks JSON over HTTPS and may manage several systems.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, RedfishFace};

use super::{AgentOptions, BoxedProtocol, DeviceProtocol, OptionVariant, keep_listed, keep_supported};
use crate::model::finding::SYSTEM_OPTION;
use crate::model::metadata::AgentMetadata;
use crate::model::time_limits::ExchangeCounts;

/// The protocol of a Redfish service.
#[derive(Debug)]
struct RedfishProtocol {
    /// The address of each plug's system.
    systems: BTreeMap<String, String>,
    /// Whether an agent must be told which system is meant.
    needs_choice: bool,
}

/// Returns the protocol if the device is a Redfish service.
pub(super) fn detect(spec: &DeviceSpec) -> Option<BoxedProtocol> {
    let face: Arc<RedfishFace> = spec.faces.first()?.downcast_arc()?;
    let plugs = spec.plant.plugs.iter().enumerate();
    let systems = plugs.filter_map(|(index, (name, _))| Some((name.clone(), face.system_uri(index)?)));
    Some(Box::new(RedfishProtocol { systems: systems.collect(), needs_choice: face.needs_choice() }))
}

impl DeviceProtocol for RedfishProtocol {
    fn connection_options(&self, metadata: &AgentMetadata) -> Vec<AgentOptions> {
        // The certificate of a device in a lab is not signed by a trusted authority.
        vec![keep_listed(metadata, AgentOptions::from([("ssl_insecure".to_owned(), "1".to_owned())]))]
    }

    fn variants(&self, metadata: &AgentMetadata) -> Vec<OptionVariant> {
        // An operator who knows the system names it.
        let mut variants = Vec::new();
        if !self.needs_choice
            && let Some(uri) = self.systems.values().next()
        {
            variants.push(vec![(SYSTEM_OPTION, Some(uri.clone()))]);
        }
        keep_supported(metadata, variants)
    }

    fn exchange_counts(&self, _: &DeviceSpec, _by_name: bool) -> ExchangeCounts {
        // The requests are the root, the list of systems, the system, and its chassis.
        ExchangeCounts { ask: 4, list: 4, by_power_timeout: false }
    }

    fn precautions(&self, plug: &str) -> AgentOptions {
        self.systems.get(plug).map(|uri| (SYSTEM_OPTION.to_owned(), uri.clone())).into_iter().collect()
    }

    fn controller_option(&self, plug: &str) -> Option<(&'static [&'static str], String)> {
        // Operators do not name the system if the service has only one.
        if !self.needs_choice {
            return None;
        }
        let nowhere = || "/redfish/v1/Systems/none".to_owned();
        Some((&[SYSTEM_OPTION], self.systems.get(plug).cloned().unwrap_or_else(nowhere)))
    }
}
