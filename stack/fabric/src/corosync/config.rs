//! Writes corosync.conf(5) for the nodes of a ring.

use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use crate::transport::Error;

use super::{milliseconds, nodeid};

/// The transport of corosync's totem packets.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum TotemTransport {
    /// Kronosnet.
    Knet,
    /// UDP, a datagram to each node.
    Udpu,
}

/// A configuration of corosync, which is the same on all nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct CorosyncConfig<'a> {
    pub(super) totem: TotemTransport,
    /// The token timeout.
    pub(super) token: Duration,
    /// The nodes' addresses.
    pub(super) addresses: &'a [IpAddr],
}

impl CorosyncConfig<'_> {
    /// # Errors
    /// corosync would refuse it. The error says what corosync accepts.
    pub(super) fn check(&self) -> Result<(), Error> {
        let shortest = crate::transport::TransportKind::CorosyncKnet.least_token();
        if self.token < shortest {
            return Err(Error::Unfit(format!(
                "corosync needs a token timeout of at least {} ms, but got \
                 {:.1} ms; raise --token or --detection-token",
                shortest.as_millis(),
                self.token.as_secs_f64() * 1e3
            )));
        }
        if self.addresses.len() < 2 {
            return Err(Error::Unfit("a corosync ring needs at least two nodes".to_owned()));
        }
        Ok(())
    }
}

impl fmt::Display for CorosyncConfig<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "totem {{\n    version: 2\n    cluster_name: fencelab")?;
        match self.totem {
            // Our own ring encrypts nothing either.
            TotemTransport::Knet => {
                writeln!(f, "    transport: knet\n    crypto_cipher: none\n    crypto_hash: none")?
            }
            TotemTransport::Udpu => writeln!(f, "    transport: udpu")?,
        }
        // With a coefficient, the timeout would grow with each node.
        writeln!(f, "    token: {}\n    token_coefficient: 0\n}}", milliseconds(self.token))?;
        writeln!(f, "quorum {{\n    provider: corosync_votequorum\n}}")?;
        // This matches how our own nodes run. In a user namespace, buffers cannot be as large as knet asks
        // for.
        writeln!(f, "system {{\n    sched_rr: no\n    allow_knet_handle_fallback: yes\n}}")?;
        writeln!(f, "logging {{\n    to_stderr: yes\n    to_syslog: no\n    to_logfile: no\n}}")?;
        writeln!(f, "nodelist {{")?;
        for (node, address) in self.addresses.iter().enumerate() {
            writeln!(
                f,
                "    node {{\n        ring0_addr: {address}\n        nodeid: {}\n    }}",
                nodeid(node)
            )?;
        }
        writeln!(f, "}}")
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{CorosyncConfig, TotemTransport};
    use crate::NodeNamespaces;
    use std::time::Duration;

    /// Returns `section.key` and the value of each line.
    fn read(text: &str) -> Vec<(String, String)> {
        let mut sections: Vec<&str> = Vec::new();
        let mut all = Vec::new();
        for line in text.lines().map(str::trim) {
            if let Some(section) = line.strip_suffix(" {") {
                sections.push(section);
            } else if line == "}" {
                sections.pop().unwrap();
            } else {
                let (key, value) = line.split_once(": ").unwrap();
                all.push((format!("{}.{key}", sections.join(".")), value.to_owned()));
            }
        }
        assert!(sections.is_empty(), "{text}");
        all
    }

    proptest! {
        #[test]
        fn every_node_and_the_token_stand_in_it(nodes in 2_usize..=64, token in 127_u64..600_000, is_knet: bool) {
            let addresses: Vec<_> = (0..nodes).map(NodeNamespaces::address).collect();
            let totem = if is_knet { TotemTransport::Knet } else { TotemTransport::Udpu };
            let config = CorosyncConfig { totem, token: Duration::from_millis(token), addresses: &addresses };
            config.check().unwrap();
            let lines = read(&config.to_string());
            let of = |key: &str| -> Vec<String> {
                lines.iter().filter(|(name, _)| name == key).map(|(_, value)| value.clone()).collect()
            };
            prop_assert_eq!(of("totem.token"), [token.to_string()]);
            prop_assert_eq!(of("totem.token_coefficient"), ["0"]);
            prop_assert_eq!(of("totem.transport"), [if is_knet { "knet" } else { "udpu" }]);
            let texts: Vec<String> = addresses.iter().map(ToString::to_string).collect();
            prop_assert_eq!(of("nodelist.node.ring0_addr"), texts);
            let numbers: Vec<String> = (1..=nodes).map(|number| number.to_string()).collect();
            prop_assert_eq!(of("nodelist.node.nodeid"), numbers);
        }
    }

    #[test]
    fn what_corosync_would_not_take_is_refused() {
        let addresses = [NodeNamespaces::address(0), NodeNamespaces::address(1)];
        let of = |milliseconds, addresses| CorosyncConfig {
            totem: TotemTransport::Udpu,
            token: Duration::from_millis(milliseconds),
            addresses,
        };
        assert!(of(127, &addresses).check().is_ok());
        let error = of(126, &addresses).check().unwrap_err().to_string();
        assert!(error.contains("at least 127 ms") && error.contains("--detection-token"), "{error}");
        assert!(of(1000, &addresses[..1]).check().is_err());
    }
}
