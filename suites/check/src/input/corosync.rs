//! Keeps corosync.conf, or writes one from what pcs shows of it.

use std::collections::BTreeMap;
use std::fmt::Write;

use fencelab_quorum::conf::ConfSection;
use regex::regex;

use super::cib::CibDraft;

/// What is known about corosync.
#[derive(Default)]
pub(super) struct CorosyncDraft {
    /// A whole file, and its name if the output should say it.
    file: Option<(String, Option<String>)>,
    /// The text of each section of a pasted file.
    sections: BTreeMap<String, String>,
    /// The quorum as pcs shows or sets it.
    pub(super) quorum: Option<QuorumSummary>,
    /// The names of nodes, each with an address that a command gives it.
    links: Vec<(String, String)>,
}

/// The options of the quorum, without the file that holds them.
#[derive(Default)]
pub(super) struct QuorumSummary {
    pub(super) options: BTreeMap<String, String>,
    /// The options of the quorum device, if there is one.
    pub(super) device: Option<BTreeMap<String, String>>,
}

/// Returns whether a line begins a section of corosync.conf.
pub(super) fn begins_section(line: &str) -> bool {
    regex!(r"^(?:totem|nodelist|quorum|logging|system|resources|nozzle|service|amf|aisexec|qb|uidgid)\s*\{")
        .is_match(line)
}

/// Returns whether corosync knows a node only by its address, so that Pacemaker gives it another name.
pub(super) fn is_address(name: &str) -> bool {
    regex!(r"(?i)^(?:[\dx*]+\.){3}[\dx*]+$|:|[<*]").is_match(name)
}

impl CorosyncDraft {
    pub(super) fn is_empty(&self) -> bool {
        self.file.is_none() && self.sections.is_empty() && self.quorum.is_none()
    }

    pub(super) fn set_file(&mut self, text: String, source: Option<String>) {
        self.file = Some((text, source));
    }

    /// Adds a section of a paste, and returns false if it matters and corosync could not read it.
    pub(super) fn add_section(&mut self, text: String) -> bool {
        let name = text.split('{').next().unwrap_or_default().trim().to_owned();
        if !["totem", "nodelist", "quorum"].contains(&name.as_str()) {
            return true;
        }
        let is_valid = ConfSection::parse(&text).is_ok();
        if is_valid {
            self.sections.insert(name, text);
        }
        is_valid
    }

    /// Keeps the addresses in the words `NODE [addr=ADDRESS]…` of pcs, or `NODE,ADDRESS` up to 0.9.
    pub(super) fn add_links(&mut self, words: &[&str]) {
        let mut node = "";
        for word in words {
            let mut address = word.strip_prefix("addr=").unwrap_or_default();
            if !word.contains('=') {
                (node, address) = word.split_once(',').unwrap_or((word, ""));
            }
            if regex!(r"^[\w.:-]+$").is_match(address) {
                self.links.push((node.to_owned(), address.to_owned()));
            }
        }
    }

    pub(super) fn quorum_mut(&mut self) -> &mut QuorumSummary {
        self.quorum.get_or_insert_default()
    }

    /// Returns the names and ids in the node list.
    fn nodes(&self) -> Vec<(String, Option<String>)> {
        let text = self.file.as_ref().map(|(text, _)| text).or(self.sections.get("nodelist"));
        let Some(file) = text.and_then(|text| ConfSection::parse(text).ok()) else { return Vec::new() };
        let entry = |node: &ConfSection| {
            let name = node.get("name").or(node.get("ring0_addr"))?;
            // Without a `nodeid`, corosync derives the id from the IPv4 address.
            let address = node.get("ring0_addr").and_then(|text| text.parse::<std::net::Ipv4Addr>().ok());
            let id = node
                .get("nodeid")
                .map(str::to_owned)
                .or(address.map(|address| address.to_bits().to_string()));
            Some((name.to_owned(), id))
        };
        file.sections("nodelist.node").into_iter().filter_map(entry).collect()
    }

    /// Returns the names of the nodes, if the node list has all of them.
    pub(super) fn node_names(&self) -> Vec<String> {
        let names: Vec<_> = self.nodes().into_iter().map(|(name, _)| name).collect();
        if names.iter().any(|name| is_address(name)) { Vec::new() } else { names }
    }

    /// Gives the nodes of the CIB that have no id those of corosync, and returns the text of corosync.conf.
    ///
    /// A whole file is returned as it is. Otherwise the pasted sections are joined, after a missing quorum
    /// section is made from what pcs shows, and a missing node list from the CIB.
    pub(super) fn finish(mut self, cib: &mut CibDraft, remarks: &mut Vec<String>) -> Option<String> {
        self.number_nodes(cib, remarks);
        self.assign_ids(cib);
        if let Some((text, source)) = self.file {
            if let Some(source) = source {
                remarks.push(format!("Used {source}"));
            }
            return Some(text);
        }
        let count = cib.members().count();
        if let Some(quorum) = self.quorum
            && !self.sections.contains_key("quorum")
            && count > 0
        {
            remarks
                .push("The check assumes the quorum settings that pcs writes to corosync.conf.".to_owned());
            self.sections.insert("quorum".to_owned(), quorum.section(count));
        }
        let needs_list = self.sections.get("quorum").is_some_and(|text| !text.contains("expected_votes"));
        if needs_list && !self.sections.contains_key("nodelist") {
            self.sections.insert("nodelist".to_owned(), node_list(cib, &self.links));
        }
        (!self.sections.is_empty()).then(|| self.sections.into_values().collect())
    }

    /// Adds ids to a node list that has only host names. corosync 2 derives them from the addresses.
    fn number_nodes(&mut self, cib: &CibDraft, remarks: &mut Vec<String>) {
        let listed = self.nodes();
        // knet demands ids, and a tie breaker depends on their true values.
        let needs_true_ids = regex!(r"(?m)^\s*(?:transport:\s*knet|auto_tie_breaker:\s*1)");
        let mut texts = self.file.iter().map(|(text, _)| text).chain(self.sections.values());
        if listed.is_empty()
            || listed.iter().any(|(_, id)| id.is_some())
            || texts.any(|text| needs_true_ids.is_match(text))
        {
            return;
        }

        let mut ids = Vec::new();
        for (position, (name, _)) in (1_u32..).zip(&listed) {
            let member = cib.members().find(|node| node.get("uname").eq_ignore_ascii_case(name));
            let Some(member) = member else { return };
            ids.push(member.get("id").parse().unwrap_or(position));
        }

        let text = self.file.as_mut().map(|(text, _)| text).or(self.sections.get_mut("nodelist"));
        let Some(text) = text else { return };
        let mut ids = ids.into_iter();
        *text = regex!(r"(?m)^\s*node\s*\{")
            .replace_all(text, |found: &regex::Captures<'_>| {
                format!("{}\nnodeid: {}", &found[0], ids.next().unwrap_or_default())
            })
            .into_owned();
        remarks.push("The node list has no nodeid, so it is assumed to be for corosync 2.".to_owned());
    }

    /// Gives each node without an id the id of its entry in the node list. A node that is not listed by name
    /// gets the next free id of an entry that has only an address.
    fn assign_ids(&self, cib: &mut CibDraft) {
        let listed = self.nodes();
        let is_free = |id: &&String| cib.members().all(|node| node.get("id") != *id);
        let nameless = listed.iter().filter(|(name, _)| is_address(name)).filter_map(|(_, id)| id.as_ref());
        let mut free = nameless.filter(is_free).collect::<Vec<_>>().into_iter();
        // A node of the draft has its name as its id until a number is known.
        let without_id = cib.members().filter(|node| node.get("id") == node.get("uname"));
        for name in without_id.map(|node| node.get("uname").to_owned()).collect::<Vec<_>>() {
            let id = match listed.iter().find(|(listed_name, _)| listed_name.eq_ignore_ascii_case(&name)) {
                Some((_, id)) => id.as_ref(),
                None => free.next(),
            };
            if let Some(id) = id {
                cib.node_mut(&name).set("id", id);
            }
        }
    }
}

fn node_list(cib: &CibDraft, links: &[(String, String)]) -> String {
    let has_ids = cib.members().all(|node| node.number::<u32>("id") > 0);
    let entry = |(position, node): (u32, &fencelab_cib::Element)| {
        let id = if has_ids { node.number("id") } else { position };
        let mut rings = String::new();
        for (ring, (_, address)) in links.iter().filter(|(name, _)| name == node.get("uname")).enumerate() {
            let _ = writeln!(rings, "ring{ring}_addr: {address}");
        }
        format!(
            "node {{\nname: {}\nnodeid: {id}\n{rings}}}\n",
            node.get("uname").replace(['{', '}', '\n'], "")
        )
    };
    format!("nodelist {{\n{}}}\n", (1..).zip(cib.members()).map(entry).collect::<String>())
}

impl QuorumSummary {
    fn section(mut self, nodes: usize) -> String {
        let has_tie_breaker = self.options.get("auto_tie_breaker").is_some_and(|value| value == "1");
        // pcs sets two_node by itself, and does not show it.
        let is_two_node = nodes == 2 && self.device.is_none() && !has_tie_breaker;
        self.options.entry("two_node".to_owned()).or_insert(u8::from(is_two_node).to_string());
        let mut text = "quorum {\nprovider: corosync_votequorum\n".to_owned();
        let is_plain = |word: &str| regex!(r"^[\w. -]+$").is_match(word);
        for (name, value) in self.options.iter().filter(|(name, value)| is_plain(name) && is_plain(value)) {
            let _ = writeln!(text, "{name}: {value}");
        }
        if let Some(device) = &self.device {
            let is_lms = device.get("algorithm").is_some_and(|algorithm| algorithm == "lms");
            let (algorithm, votes) = if is_lms { ("lms", "") } else { ("ffsplit", "votes: 1\n") };
            let _ = write!(text, "device {{\nmodel: net\n{votes}");
            for name in ["timeout", "sync_timeout"] {
                if let Some(value) = device.get(name).filter(|value| is_plain(value)) {
                    let _ = writeln!(text, "{name}: {value}");
                }
            }
            let _ = write!(text, "net {{\nalgorithm: {algorithm}\n}}\n}}\n");
        }
        text + "}\n"
    }
}
