//! Decides, before anything is measured, which transports of RDMA are compared with which of IP.

use serde::{Deserialize, Serialize};

use super::BenchPlan;
use super::report::FabricReport;
use crate::survey::SharedNetwork;
use crate::transport::TransportKind;

/// One question of a benchmark: RDMA on a port, against IP on the interface of that port.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct PlannedComparison {
    /// The index of the network. Without one, the nodes use their own addresses.
    pub network: Option<usize>,
    /// The transports of RDMA.
    pub rdma: Vec<TransportKind>,
    /// The transports of IP. Without any, the question cannot be answered.
    pub ip: Vec<TransportKind>,
}

/// The transports that are measured on one network.
struct NetworkRoute<'a> {
    network: Option<(usize, &'a SharedNetwork)>,
    kinds: Vec<TransportKind>,
}

impl PlannedComparison {
    /// Returns the comparisons for some networks. The first one gives the answer.
    fn plan(mut routes: Vec<NetworkRoute<'_>>, asked: &[TransportKind]) -> Vec<Self> {
        if !asked.iter().any(|kind| kind.is_socket() || kind.is_emulated()) {
            return Vec::new();
        }
        routes.retain(|route| route.network.is_none_or(|(_, network)| network.has_rdma()));
        routes.sort_by_key(|route| route.network.map(|(_, network)| network.rdma_rank()));

        let mut all: Vec<Self> = Vec::new();
        for route in routes {
            let is_first = all.is_empty();
            // The first network stays without IP too, so that the answer is never about another one.
            all.extend(route.comparisons().into_iter().filter(|it| is_first || !it.ip.is_empty()));
        }
        all
    }
}

impl NetworkRoute<'_> {
    fn comparisons(&self) -> Vec<PlannedComparison> {
        let select = |is_wanted: fn(TransportKind) -> bool| {
            Vec::from_iter(self.kinds.iter().copied().filter(|kind| is_wanted(*kind)))
        };
        let rdma = select(TransportKind::is_verbs);
        if rdma.is_empty() {
            return Vec::new();
        }

        let mut sides = vec![select(TransportKind::is_emulated), select(TransportKind::is_socket)];
        if self.network.is_some_and(|(_, network)| network.is_ipoib()) {
            sides.reverse();
        }
        sides.retain(|side| !side.is_empty());
        if sides.is_empty() {
            sides.push(Vec::new());
        }
        let network = self.network.map(|(index, _)| index);
        sides.into_iter().map(|ip| PlannedComparison { network, rdma: rdma.clone(), ip }).collect()
    }
}

impl BenchPlan {
    /// Returns the comparisons of RDMA with IP. The first one gives the answer.
    #[must_use]
    pub fn comparisons(&self) -> Vec<PlannedComparison> {
        let mut routes = Vec::new();
        for (index, planned) in self.networks.iter().enumerate() {
            routes.push(NetworkRoute {
                network: Some((index, &planned.network)),
                kinds: planned.kinds.clone(),
            });
        }
        if routes.is_empty() {
            routes.push(NetworkRoute { network: None, kinds: self.kinds.clone() });
        }
        PlannedComparison::plan(routes, &self.kinds)
    }
}

impl FabricReport {
    /// Returns the comparisons that were planned. A report before version 1.12 gets those that its list of
    /// transports would give today.
    #[must_use]
    pub fn comparisons(&self) -> Vec<PlannedComparison> {
        if let Some(planned) = &self.planned_comparisons {
            return planned.clone();
        }

        let networks = self.networks.iter().enumerate().map(Some).chain([None]);
        let route = |network: Option<(usize, _)>| {
            let rows = self.transports.iter().filter(|row| row.network == network.map(|(index, _)| index));
            let mut kinds = Vec::from_iter(rows.map(|row| row.kind));
            kinds.sort_unstable();
            kinds.dedup();
            NetworkRoute { network, kinds }
        };
        let asked = Vec::from_iter(self.transports.iter().map(|row| row.kind));
        PlannedComparison::plan(networks.map(route).collect(), &asked)
    }
}

#[cfg(test)]
mod tests {
    use TransportKind::{IpoibUd, Rc, Tcp};

    use super::*;
    use crate::bench::subject::tests::networks;

    /// Returns the network and the IP side of each comparison, for RoCE and another network with RDMA.
    fn plan(second: &SharedNetwork, kinds: [&[TransportKind]; 2]) -> Vec<(usize, Vec<TransportKind>)> {
        let [mut roce, _] = networks();
        roce.ends.iter_mut().for_each(|end| end.device = Some(String::from("mlx5_1")));
        let routes = [&roce, second].into_iter().enumerate().zip(kinds);
        let routes =
            routes.map(|(network, kinds)| NetworkRoute { network: Some(network), kinds: kinds.into() });
        let planned = PlannedComparison::plan(routes.collect(), &kinds.concat());
        planned.into_iter().map(|it| (it.network.unwrap(), it.ip)).collect()
    }

    #[test]
    fn ipoib_comes_first_and_no_comparison_has_two_wires() {
        let [_, ipoib] = networks();
        assert_eq!(plan(&ipoib, [&[Tcp, Rc], &[Tcp, Rc]]), [(1, vec![Tcp]), (0, vec![Tcp])]);
        assert_eq!(plan(&ipoib, [&[Rc], &[IpoibUd, Tcp, Rc]]), [(1, vec![Tcp]), (1, vec![IpoibUd])]);
        assert_eq!(plan(&ipoib, [&[Rc], &[Tcp]]), [(0, vec![])]);
        assert_eq!(plan(&ipoib, [&[Rc], &[Rc]]), []);
    }

    #[test]
    fn without_ipoib_the_fastest_port_comes_first() {
        let [mut fast, _] = networks();
        for end in &mut fast.ends {
            (end.device, end.megabits) = (Some(String::from("mlx5_2")), Some(200_000));
        }
        assert_eq!(plan(&fast, [&[Tcp, Rc], &[Tcp, Rc]]), [(1, vec![Tcp]), (0, vec![Tcp])]);
    }

    #[test]
    fn infiniband_without_ip_is_not_answered_by_roce() {
        let [_, ipoib] = networks();
        let bare = SharedNetwork { subnet: None, ..ipoib };
        assert_eq!(plan(&bare, [&[Tcp, Rc], &[Rc]]), [(1, vec![]), (0, vec![Tcp])]);
    }
}
