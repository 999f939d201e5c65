//! The SNMP devices of the corpus, each with its agent and the plug that the tests switch.

use std::sync::{Arc, LazyLock};

use fencelab_devices::DeviceSpec;

use crate::emulated::DeviceFile;

/// A description that is loaded once, when a test first uses it.
pub(crate) type LazySpec = LazyLock<Arc<DeviceSpec>>;

fn load(id: &str) -> Arc<DeviceSpec> {
    DeviceFile::read(id).load()
}

pub(crate) static RACK_PDU: LazySpec = LazyLock::new(|| load("apc/rpdu"));
pub(crate) static MASTER_SWITCH_PLUS: LazySpec = LazyLock::new(|| load("apc/masterswitch-plus"));
pub(crate) static EATON_SWITCHED: LazySpec = LazyLock::new(|| load("eaton/switched-epdu"));
pub(crate) static LINDY: LazySpec = LazyLock::new(|| load("lindy/ipower-classic-8"));
pub(crate) static IF_MIB: LazySpec = LazyLock::new(|| load("generic/if-mib"));
pub(crate) static CISCO_MDS: LazySpec = LazyLock::new(|| load("cisco/mds"));
/// A model that is newer than the agents. Like every PDU of APC, it has the objects of the oldest one.
pub(crate) static UNKNOWN_APC_PDU: LazySpec = LazyLock::new(|| {
    DeviceFile::read_replacing("apc/masterswitch", &[("318.1.3.4.2\"", "318.1.3.4.77\"")]).load()
});

/// A model of device, with its agent and one of its plugs.
pub(crate) struct DeviceModel {
    pub(crate) agent: &'static str,
    pub(crate) spec: Arc<DeviceSpec>,
    /// The values of the option `plug` that mean this plug.
    pub(crate) plug_options: &'static [&'static str],
    /// The line that `list` prints for the plug.
    pub(crate) listed: &'static str,
    /// The number of lines that `list` prints.
    pub(crate) list_length: usize,
}

impl DeviceModel {
    /// Returns the name of the plug in the list and in the description of the device.
    pub(crate) fn plug(&self) -> &'static str {
        self.listed.split(',').next().unwrap()
    }

    /// Returns whether the device is a switch, whose ports cannot be rebooted.
    pub(crate) fn is_fabric(&self) -> bool {
        ["fence_ifmib", "fence_cisco_mds"].contains(&self.agent)
    }
}

pub(crate) static MODELS: LazyLock<Vec<DeviceModel>> = LazyLock::new(|| {
    const OUTLET_7: &[&str] = &["7", "Outlet 7"];
    let model = |agent, spec, plug_options, listed, list_length| DeviceModel {
        agent,
        spec,
        plug_options,
        listed,
        list_length,
    };
    vec![
        model("fence_apc_snmp", RACK_PDU.clone(), OUTLET_7, "7,Outlet 7", 24),
        model("fence_apc_snmp", UNKNOWN_APC_PDU.clone(), OUTLET_7, "7,Outlet 7", 8),
        model("fence_apc_snmp", load("apc/masterswitch"), OUTLET_7, "7,Outlet 7", 8),
        model("fence_apc_snmp", MASTER_SWITCH_PLUS.clone(), &["2:3", "Outlet 2-3"], "2:3,Outlet 2-3", 24),
        model(
            "fence_apc_snmp",
            load("apc/masterswitch-plus-mib"),
            &["3:8", "Outlet 3-8"],
            "3:8,Outlet 3-8",
            24,
        ),
        model("fence_apc_snmp", load("apc/rpdu-v6"), OUTLET_7, "7,Outlet 7", 24),
        model("fence_tripplite_snmp", load("tripplite/poweralert"), OUTLET_7, "7,Outlet 7", 24),
        model("fence_tripplite_snmp", load("tripplite/webcardlx"), &["24", "Outlet 24"], "24,Outlet 24", 24),
        model("fence_eaton_snmp", load("eaton/managed-epdu"), &["1"], "1,1", 24),
        model("fence_eaton_snmp", EATON_SWITCHED.clone(), &["7"], "7,7", 24),
        model(
            "fence_emerson",
            load("emerson/mph2"),
            &["1.2.7", "Receptacle 1.2.7"],
            "1.2.7,Receptacle 1.2.7",
            48,
        ),
        model("fence_ipdu", load("ibm/ipdu"), OUTLET_7, "7,Outlet 7", 24),
        model("fence_ipdu", load("lenovo/ipdu"), OUTLET_7, "7,Outlet 7", 24),
        model("fence_lindypdu", LINDY.clone(), &["7", "Outlet17", "1:7"], "1:7,Outlet17", 8),
        model("fence_ibmblade", load("ibm/bladecenter"), &["14"], "14,", 14),
        model("fence_intelmodular", load("intel/modular-server"), &["6"], "6,", 6),
        model(
            "fence_ifmib",
            IF_MIB.clone(),
            &["10107", "GigabitEthernet0/7"],
            "GigabitEthernet0/7,node7",
            29,
        ),
        model("fence_cisco_mds", CISCO_MDS.clone(), &["fc1/7"], "fc1/7,node7", 48),
    ]
});
