//! Says what the results of a transport were measured on: their name for people, and whether they are emulated.

use std::collections::BTreeSet;

use super::report::{FabricReport, TransportResults};
use crate::device::RdmaDevice;
use crate::measure::{MachineEnvironment, NetworkInterface};
use crate::survey::SharedNetwork;
use crate::transport::{RdmaEndpoint, TransportKind};

impl FabricReport {
    /// Names each transport, and marks those whose results are emulated.
    pub(super) fn annotate(&mut self) {
        let notes: Vec<_> = self
            .transports
            .iter()
            .map(|transport| (self.label(transport), self.emulated(transport)))
            .collect();
        for (transport, (label, why)) in self.transports.iter_mut().zip(notes) {
            transport.label = Some(label);
            if transport.has_figures() {
                transport.emulated = Some(why.is_some());
                transport.emulated_because = why;
            }
        }
    }

    /// Returns the network of a transport, if the benchmark has chosen the networks.
    #[must_use]
    pub fn network(&self, transport: &TransportResults) -> Option<&SharedNetwork> {
        self.networks.get(transport.network?)
    }

    /// Returns the interface by which the first node used a transport.
    #[must_use]
    pub fn interface(&self, transport: &TransportResults) -> Option<&NetworkInterface> {
        match self.network(transport) {
            // InfiniBand without IPoIB has no interface.
            Some(network) if network.subnet.is_none() => None,
            Some(network) => network.ends.first().map(|end| &end.interface),
            None => self.environments.first()?.interface.as_ref(),
        }
    }

    /// Returns whether a transport uses sockets over the kernel's IP over InfiniBand.
    #[must_use]
    pub fn is_over_ipoib(&self, transport: &TransportResults) -> bool {
        !transport.kind.is_rdma()
            && self.interface(transport).is_some_and(NetworkInterface::is_ipoib)
            && self.network(transport).is_none_or(SharedNetwork::is_ipoib)
    }

    /// Returns the reason why the results of a transport are emulated, or `None` if they come from hardware.
    #[must_use]
    pub fn emulated(&self, transport: &TransportResults) -> Option<String> {
        if transport.kind.is_emulated() {
            return Some("fencelab's own IPoIB, in user space".to_owned());
        }
        let machines = || self.environments.iter().enumerate();
        if transport.kind.is_rdma()
            && let Some(device) = self.software_device(transport)
        {
            return Some(format!("the RDMA device {} is a software device", device.name));
        }
        // The interface only sets up the connections of RDMA, so it does not count where the ports are known.
        if !transport.endpoints.is_empty() {
            if self.has_shared_port(transport) {
                return Some("nodes share an RDMA port, so no traffic crosses a wire".to_owned());
            }
            return machines()
                .find_map(|(node, machine)| machine.emulated_device(transport.devices.get(node)?));
        }
        // Otherwise the interfaces decide: those of the chosen network, or else those with the nodes' addresses.
        let Some(network) = self.network(transport) else {
            return self.environments.iter().find_map(MachineEnvironment::emulated);
        };
        // InfiniBand without IPoIB has no interface that could be a virtual one.
        network.subnet.as_ref()?;
        machines().find_map(|(node, machine)| machine.emulated_over(&network.ends.get(node)?.interface))
    }

    /// Returns an RDMA device in software that a node has used for a transport.
    fn software_device(&self, transport: &TransportResults) -> Option<&RdmaDevice> {
        self.environments.iter().enumerate().find_map(|(node, machine)| {
            // Older reports do not say which device a node has used.
            let used = transport.devices.get(node);
            machine
                .devices
                .iter()
                .find(|device| device.is_emulated && used.is_none_or(|name| *name == device.name))
        })
    }

    /// Returns whether two nodes have used the same RDMA port, so that their packets never left the adapter.
    fn has_shared_port(&self, transport: &TransportResults) -> bool {
        let gids: BTreeSet<_> = transport.endpoints.iter().map(|end| &end.gid).collect();
        let ends = transport.endpoints.iter().zip(&self.environments);
        let ports: BTreeSet<_> =
            ends.map(|(end, machine)| (adapter_identity(end, machine), end.port)).collect();
        // Different GIDs mean different ports on InfiniBand. A RoCE port has a GID for each of its addresses, so
        // there the adapters and port numbers must differ too. A port without a LID is a RoCE port.
        let is_roce = transport.endpoints.iter().all(|end| end.lid == 0);
        let distinct_ports = if is_roce { gids.len().min(ports.len()) } else { gids.len() };
        distinct_ports < transport.endpoints.len()
    }

    /// Returns the name of a transport for people, such as `UDP over IPoIB (ib0, datagram mode, MTU 2044)`.
    fn label(&self, transport: &TransportResults) -> String {
        match transport.kind {
            TransportKind::Udp => self.socket_label(transport, "UDP"),
            TransportKind::Multicast => self.socket_label(transport, "UDP multicast"),
            TransportKind::Tcp => self.socket_label(transport, "TCP"),
            TransportKind::CorosyncKnet | TransportKind::CorosyncUdpu => {
                self.socket_label(transport, transport.kind.name())
            }
            TransportKind::Rc => self.rdma_label(transport, "RC", None),
            TransportKind::Ud => self.rdma_label(transport, "UD", None),
            TransportKind::IpoibUd | TransportKind::IpoibRc => {
                self.rdma_label(transport, "UDP over an emulation of IPoIB", Some(transport.kind.name()))
            }
        }
    }

    /// Returns the name of a protocol with the link that has carried it, if that is known.
    fn socket_label(&self, transport: &TransportResults, protocol: &str) -> String {
        let link = match self.network(transport) {
            Some(network) => Some(network.link()),
            None => self.interface(transport).map(NetworkInterface::description),
        };
        match link {
            Some(link) => format!("{protocol} over {link}"),
            None => protocol.to_owned(),
        }
    }

    /// Returns a title with its details in parentheses: the variant, the device, and if needed the interface or port.
    fn rdma_label(&self, transport: &TransportResults, title: &str, variant: Option<&str>) -> String {
        // One RoCE device may be on several networks, by VLANs, and an adapter may have two ports.
        let is_ambiguous = self.transports.iter().any(|other| {
            other.kind == transport.kind
                && other.network != transport.network
                && other.devices == transport.devices
        });
        let location = if is_ambiguous { self.interface_or_port(transport) } else { None };
        let details = [variant, transport.devices.first().map(String::as_str), location.as_deref()];
        let details: Vec<&str> = details.into_iter().flatten().collect();
        if details.is_empty() { title.to_owned() } else { format!("{title} ({})", details.join(", ")) }
    }

    /// Names the interface of the first node, or else its RDMA port.
    fn interface_or_port(&self, transport: &TransportResults) -> Option<String> {
        match self.interface(transport) {
            Some(interface) => Some(interface.name.clone()),
            None => Some(format!("port {}", self.network(transport)?.ends.first()?.port?)),
        }
    }
}

/// Returns a text that is the same for all nodes that use one adapter.
fn adapter_identity(end: &RdmaEndpoint, machine: &MachineEnvironment) -> String {
    let device = machine.devices.iter().find(|device| device.name == end.device);
    let guid = device.and_then(|device| device.guid.clone());
    // Names are the second choice, because cloned machines share them and containers do not.
    guid.unwrap_or_else(|| format!("{} {}", machine.host, end.device))
}

impl TransportResults {
    /// Returns its name for people. Reports before version 1.7 have only the name on the command line.
    #[must_use]
    pub fn title(&self) -> &str {
        self.label.as_deref().unwrap_or(self.kind.name())
    }

    /// Returns its name for people, with its way of waiting.
    #[must_use]
    pub fn full_title(&self) -> String {
        format!("{}{} {}", self.title(), if self.label.is_some() { "," } else { "" }, self.waiting.name())
    }

    /// Returns whether both are the same transport on the same network, in any way of waiting.
    #[must_use]
    pub fn is_same_route(&self, other: &Self) -> bool {
        (self.kind, self.network) == (other.kind, other.network)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::subject::tests::{endpoint, networks};
    use crate::device::RdmaDevice;

    #[test]
    fn rows_are_named_by_what_they_are() {
        let mut report: FabricReport =
            serde_json::from_str(include_str!("../../tests/data/report-1.4.json")).unwrap();
        report.networks = networks().into();
        // A software device that no transport uses does not make the results emulated.
        let spare = RdmaDevice {
            name: "rxe0".into(),
            driver: None,
            firmware: None,
            guid: None,
            parent: Some("eth0".into()),
            is_emulated: true,
            ports: Vec::new(),
        };
        report.environments[0].devices.push(spare);
        let measured = report.transports[0].clone();
        let rows =
            [("udp", 0), ("udp", 1), ("rc", 1), ("ipoib-ud", 1)].map(|(kind, network)| TransportResults {
                kind: kind.parse().unwrap(),
                network: Some(network),
                devices: if kind == "rc" { vec!["mlx5_0".into(); 2] } else { Vec::new() },
                ..measured.clone()
            });
        report.transports = rows.into();
        report.annotate();
        let shown: Vec<_> =
            report.transports.iter().map(|row| (row.title(), row.emulated.unwrap())).collect();
        assert_eq!(
            shown,
            [
                ("UDP over Ethernet (eth0, MTU 1500)", false),
                ("UDP over IPoIB (ib0, datagram mode, MTU 2044)", false),
                ("RC (mlx5_0)", false),
                ("UDP over an emulation of IPoIB (ipoib-ud)", true),
            ]
        );

        // A router connects IPoIB with Ethernet.
        report.networks[1].ends[1] = report.networks[0].ends[1].clone();
        report.annotate();
        let routed = &report.transports[1];
        assert_eq!(
            routed.title(),
            "UDP over IPoIB (ib0, datagram mode, MTU 2044) and Ethernet (eth0, MTU 1500)"
        );
        assert!(!report.is_over_ipoib(routed));
    }

    #[test]
    fn rdma_is_judged_by_its_device_and_not_by_the_interface_of_the_nodes() {
        let reason = |driver: &str, nodes: [u16; 2]| {
            let mut report: FabricReport =
                serde_json::from_str(include_str!("../../tests/data/report-1.7.json")).unwrap();
            report.networks.clear();
            for machine in &mut report.environments {
                machine.interface.as_mut().unwrap().driver = Some(String::from("virtio_net"));
                machine.devices[0].driver = Some(driver.to_owned());
            }
            let rc = report.transports.iter().find(|row| row.kind == TransportKind::Rc).unwrap().clone();
            report.emulated(&TransportResults { endpoints: nodes.map(endpoint).into(), ..rc })
        };
        assert_eq!(reason("mlx5_core", [1, 2]), None);
        assert!(reason("mlx5_core", [1, 1]).unwrap().contains("no traffic crosses a wire"));
        assert!(reason("vmw_pvrdma", [1, 2]).unwrap().contains("is virtual"));
    }

    #[test]
    fn nodes_with_two_addresses_on_one_port_measure_no_wire() {
        let reason = |nodes: [(&str, Option<&str>, u32); 2]| {
            let mut report: FabricReport =
                serde_json::from_str(include_str!("../../tests/data/report-1.7.json")).unwrap();
            let mut rc = report.transports.iter().find(|row| row.kind == TransportKind::Rc).unwrap().clone();
            for ((machine, (host, guid, port)), node) in report.environments.iter_mut().zip(nodes).zip(1..) {
                machine.host = host.to_owned();
                machine.devices[0].guid = guid.map(str::to_owned);
                let gid = format!("::ffff:10.0.0.{node}");
                rc.endpoints.push(RdmaEndpoint { port, gid, lid: 0, ..endpoint(node) });
            }
            report.emulated(&rc)
        };
        let shared = Some(String::from("nodes share an RDMA port, so no traffic crosses a wire"));
        assert_eq!(reason([("a", None, 1), ("a", None, 1)]), shared);
        assert_eq!(reason([("box1", Some("1"), 1), ("box2", Some("1"), 1)]), shared);
        assert_eq!(reason([("a", Some("1"), 1), ("a", Some("1"), 2)]), None);
        assert_eq!(reason([("localhost", Some("1"), 1), ("localhost", Some("2"), 1)]), None);
    }

    #[test]
    fn a_baseline_of_another_interface_is_refused() {
        let before: FabricReport =
            serde_json::from_str(include_str!("../../tests/data/report-1.4.json")).unwrap();
        let mut now = before.clone();
        now.networks = networks().into();
        now.transports.iter_mut().for_each(|transport| transport.network = Some(1));
        assert!(crate::bench::compare(&before, &now).unwrap_err().contains("on another interface"));
    }
}
