//! Writes the corosync.conf of the nodes. It has the user's timeouts, links and votes, and none of their keys or commands.

use std::fmt::Write;
use std::net::IpAddr;

use fencelab_cib::Element;
use fencelab_quorum::conf::ConfSection;

use super::addresses::AddressBook;
use super::comparison;
use crate::DrillError;
use crate::difference::Difference;

/// The options of `totem` that the drill sets by itself, and those that only corosync 2 has.
const REPLACED: [&str; 10] = [
    "cluster_name",
    "ip_version",
    "key",
    "keyfile",
    "nodeid",
    "rrp_mode",
    "threads",
    "transport",
    "version",
    "vsftype",
];
/// No real-time priority is taken, and an ordinary user cannot enlarge the buffers of knet.
const OWN_SECTIONS: &str = "system {\nsched_rr: no\nmove_to_root_cgroup: no\nallow_knet_handle_fallback: yes\n}\n\
    logging {\nto_logfile: yes\nlogfile: /var/log/corosync.log\nto_syslog: no\nto_stderr: no\ntimestamp: hires\n}\n";
const LINKS_MAX: usize = 8;

/// A node of the cluster.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) name: String,
    pub(super) id: String,
    pub(super) votes: Option<String>,
    /// The number and the address of each link.
    pub(super) links: Vec<(usize, IpAddr)>,
}

/// The settings of corosync.
pub(super) struct CorosyncSetup {
    pub(super) text: String,
    pub(super) members: Vec<Member>,
    /// The address of the server of the quorum device.
    pub(super) arbiter: Option<IpAddr>,
    pub(super) cluster_name: Option<String>,
    pub(super) remarks: Vec<String>,
    /// What stands in for the parts of the file that the input lacks.
    pub(super) assumed: Vec<&'static str>,
    pub(super) difference: Option<Difference>,
}

impl CorosyncSetup {
    /// `nodes` are the members as the CIB lists them.
    pub(super) fn new(
        text: Option<&str>,
        nodes: &[&Element],
        book: &mut AddressBook,
    ) -> Result<Self, DrillError> {
        let file = parse(text.unwrap_or_default())?;
        let sections = ["totem", "totem.interface", "quorum", "quorum.device", "quorum.device.net"];
        // Such a name stands for an option of an inner section, which may be a command.
        if let Some((name, _)) =
            sections.iter().flat_map(|path| options_of(&file, path)).find(|(name, _)| name.contains('.'))
        {
            return Err(DrillError::Unsupported(format!(
                "the option {name} in corosync.conf has a dot in its name; write it as a nested section"
            )));
        }

        let members = read_members(&file, nodes, book)?;
        let cluster_name = file.get("totem.cluster_name").map(str::to_owned);
        let mut setup = Self {
            text: String::new(),
            members,
            arbiter: None,
            cluster_name,
            remarks: Vec::new(),
            assumed: Vec::new(),
            difference: None,
        };

        setup.add_totem(&file);
        setup.add_nodes();
        setup.add_quorum(&file, book)?;
        setup.text += OWN_SECTIONS;
        setup.difference = comparison::of_corosync(&file, &parse(&setup.text)?);
        Ok(setup)
    }

    fn add_options<'a>(&mut self, options: impl IntoIterator<Item = (&'a str, &'a str)>) {
        for (name, value) in options {
            let _ = writeln!(self.text, "{name}: {value}");
        }
    }

    fn add_totem(&mut self, file: &ConfSection) {
        if file.sections("totem").is_empty() {
            self.assumed.push("corosync's default timeouts");
        }

        // corosync 3 has neither encryption nor several links without knet.
        let has_one_link = self.members.iter().all(|member| member.links.len() == 1);
        let is_udp =
            file.get("totem.transport").is_some_and(|transport| transport.starts_with("udp")) && has_one_link;
        let is_kept = |(name, _): &(&str, &str)| {
            let is_encryption = name.starts_with("crypto_") || *name == "secauth";
            !(REPLACED.contains(name) || is_udp && is_encryption)
        };

        self.text += "totem {\nversion: 2\nip_version: ipv4-6\n";
        self.add_options([
            ("cluster_name", file.get("totem.cluster_name").unwrap_or("drill")),
            ("transport", if is_udp { "udpu" } else { "knet" }),
        ]);
        self.add_options(options_of(file, "totem").filter(is_kept));
        for interface in
            file.sections("totem.interface").into_iter().filter(|it| it.get("linknumber").is_some())
        {
            self.text += "interface {\n";
            self.add_options(interface.options().filter(|(name, _)| {
                *name == "linknumber" || name.starts_with("knet_") && *name != "knet_transport"
            }));
            self.text += "}\n";
        }
        self.text += "}\n";
    }

    fn add_nodes(&mut self) {
        self.text += "nodelist {\n";
        for member in &self.members {
            let _ = writeln!(self.text, "node {{\nname: {}\nnodeid: {}", member.name, member.id);
            for (number, address) in &member.links {
                let _ = writeln!(self.text, "ring{number}_addr: {address}");
            }
            if let Some(votes) = &member.votes {
                let _ = writeln!(self.text, "quorum_votes: {votes}");
            }
            self.text += "}\n";
        }
        self.text += "}\n";
    }

    fn add_quorum(&mut self, file: &ConfSection, book: &mut AddressBook) -> Result<(), DrillError> {
        self.text += "quorum {\n";
        self.add_options(options_of(file, "quorum"));
        if file.sections("quorum").is_empty() {
            let two_node = if self.members.len() == 2 { "1" } else { "0" };
            self.add_options([("provider", "corosync_votequorum"), ("two_node", two_node)]);
            self.assumed.push(if two_node == "1" {
                "two_node: 1 without a quorum device"
            } else {
                "one vote for each node"
            });
        }

        if !file.sections("quorum.device").is_empty() {
            self.add_quorum_device(file, book)?;
        }
        self.text += "}\n";
        Ok(())
    }

    fn add_quorum_device(&mut self, file: &ConfSection, book: &mut AddressBook) -> Result<(), DrillError> {
        if file.get("quorum.device.model") != Some("net") {
            return Err(DrillError::Unsupported(
                "only a quorum device of the model `net` can be drilled".to_owned(),
            ));
        }
        if !file.sections("quorum.device.heuristics").is_empty() {
            self.remarks.push(
                "The drill does not run the heuristics of the quorum device, and assumes that they pass."
                    .to_owned(),
            );
        }

        let address = book.spare();
        self.arbiter = Some(address);
        self.text += "device {\n";
        self.add_options(options_of(file, "quorum.device"));
        let _ = writeln!(self.text, "net {{\ntls: off\nhost: {address}");
        let is_kept = |(name, _): &(&str, &str)| !["host", "port", "tls", "force_ip_version"].contains(name);
        self.add_options(options_of(file, "quorum.device.net").filter(is_kept));
        self.text += "}\n}\n";
        Ok(())
    }
}

fn parse(text: &str) -> Result<ConfSection, DrillError> {
    ConfSection::parse(text).map_err(|error| DrillError::Unsupported(format!("corosync.conf: {error}")))
}

fn options_of<'a>(file: &'a ConfSection, path: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
    file.sections(path).into_iter().flat_map(ConfSection::options)
}

/// Finds the entry of each node of the CIB in the node list, and makes up what is missing.
fn read_members(
    file: &ConfSection,
    nodes: &[&Element],
    book: &mut AddressBook,
) -> Result<Vec<Member>, DrillError> {
    let entries = file.sections("nodelist.node");
    let mut members = Vec::new();
    for (position, node) in (1_u32..).zip(nodes) {
        let name = node.get("uname");
        let has_name = |entry: &&&ConfSection| {
            entry
                .get("name")
                .or(entry.get("ring0_addr"))
                .is_some_and(|listed| listed.eq_ignore_ascii_case(name))
        };
        let has_id = |entry: &&&ConfSection| entry.get("nodeid") == Some(node.get("id"));
        let entry = entries.iter().find(has_name).or_else(|| entries.iter().find(has_id));
        if entry.is_none() && !entries.is_empty() {
            return Err(DrillError::Unsupported(format!(
                "the node {name} is in the CIB but not in corosync.conf; use files from the same cluster"
            )));
        }

        let value = |option: &str| entry.and_then(|entry| entry.get(option));
        let mut links = Vec::new();
        for number in 0..LINKS_MAX {
            if let Some(host) = value(&format!("ring{number}_addr")) {
                links.push((number, book.resolve(host).unwrap_or_else(|| book.spare())));
            }
        }
        if links.is_empty() {
            links.push((0, book.spare()));
        }

        book.add(name, links[0].1);
        members.push(Member {
            name: name.to_owned(),
            id: value("nodeid").map_or_else(|| position.to_string(), str::to_owned),
            votes: value("quorum_votes").map(str::to_owned),
            links,
        });
    }
    Ok(members)
}
