//! The parts of CI, and what each of them needs.

use clap::ValueEnum;

use crate::feature::CargoFeature;
use crate::needs::Prerequisites;
use crate::{judges, lint, package, peers, python, stack, tools};

/// A part of CI that runs alone.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, ValueEnum)]
pub(crate) enum CiPart {
    /// `cargo test`: the quick tests, which need no other program.
    Test,
    /// Whole searches, sweeps over the corpus and the other costly tests, in an optimized build. They need no other program.
    Searches,
    /// Formatting, clippy, documentation, licences, and the linters of scripts.
    Lint,
    /// Emulated devices, the recorder and our agents with real clients, servers and agents.
    Lab,
    /// The cluster stack with real Pacemaker, corosync, booth and services. It needs root.
    Cluster,
    /// Transports in network namespaces and beside real corosync, and the guests for RDMA.
    Fabric,
    /// The .deb and .rpm packages and the wheel, installed in a minimal Debian.
    Packages,
}

impl CiPart {
    /// Returns the features that the program is built with for this part.
    pub(crate) fn features(self) -> &'static [CargoFeature] {
        match self {
            Self::Test | Self::Searches => &[],
            Self::Lint => CargoFeature::ALL,
            Self::Lab => &[CargoFeature::Labgrid, CargoFeature::OldTls],
            Self::Cluster => &[CargoFeature::Corosync],
            Self::Fabric => &[CargoFeature::Corosync, CargoFeature::Verbs],
            Self::Packages => &[CargoFeature::Corosync, CargoFeature::Labgrid, CargoFeature::OldTls],
        }
    }

    /// Returns the names of the test targets of this part. Several crates may use the same name.
    pub(crate) fn test_targets(self) -> &'static [&'static str] {
        match self {
            Self::Searches => {
                &["searches", "check", "devices", "learn", "program", "recorder", "serve", "suites"]
            }
            Self::Lab => &["peers"],
            Self::Cluster => &["cluster", "scenarios"],
            Self::Fabric => &["fabric", "loopback", "simulations"],
            Self::Test | Self::Lint | Self::Packages => &[],
        }
    }

    /// Returns what must be installed for this part.
    pub(crate) fn needs(self) -> Prerequisites {
        let (programs, downloads) = match self {
            Self::Test => (Vec::new(), Vec::new()),
            Self::Searches => (Vec::new(), vec![&tools::GET_NEXTEST]),
            Self::Lint => (
                [lint::PACKAGES, python::PACKAGES].concat(),
                vec![&python::GET_LINTERS, &python::GET_MKDOCS, &tools::GET_DENY],
            ),
            Self::Lab => (
                [peers::LAB, python::PACKAGES].concat(),
                vec![
                    &tools::GET_NEXTEST,
                    &peers::FENCE_VIRTD,
                    &peers::POWER_CLIENTS,
                    &python::GET_LABGRID,
                    &python::GET_PDUDAEMON,
                    &python::GET_JUDGES,
                    &judges::SCHEMAS,
                ],
            ),
            Self::Cluster => (peers::CLUSTER.to_vec(), vec![&tools::GET_NEXTEST, &stack::CRASH_KERNEL]),
            Self::Fabric => {
                (peers::FABRIC.to_vec(), vec![&tools::GET_NEXTEST, &peers::GUEST_IMAGE, &peers::CPGBENCH])
            }
            Self::Packages => (
                [package::BUILD_TOOLS, package::TRIAL_TOOLS, python::PACKAGES].concat(),
                vec![&python::GET_PACKAGING],
            ),
        };
        let libraries = self.features().iter().flat_map(|feature| feature.libraries()).copied().collect();
        Prerequisites { libraries, programs, downloads }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn installs(part: CiPart, package: &str) -> bool {
        let needs = part.needs();
        needs.libraries.iter().chain(&needs.programs).any(|(_, name)| *name == package)
    }

    #[test]
    fn the_quick_tests_need_nothing() {
        let needs = CiPart::Test.needs();
        assert!(needs.libraries.is_empty() && needs.programs.is_empty() && needs.downloads.is_empty());
    }

    #[test]
    fn only_the_cluster_installs_its_servers() {
        for package in ["bind9", "frr", "pacemaker", "samba", "slapd"] {
            let parts: Vec<_> =
                CiPart::value_variants().iter().filter(|part| installs(**part, package)).collect();
            assert_eq!(parts, [&CiPart::Cluster], "{package}");
        }
    }
}
