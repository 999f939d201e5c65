//! The draft of the input, to which the readers of all formats add what they understand.
//!
//! When all files are read, it completes the list of nodes, and records which parts of the configuration the
//! input does not show.

use std::collections::BTreeSet;
use std::io::{self, Read};

use fencelab_base::encoding::INVALID_BYTE;
use fencelab_cib::Element;
use regex::regex;

use super::cib::{CibDraft, values};
use super::corosync::CorosyncDraft;
use super::node_files::NodeFiles;
use super::sbd::{self, SbdDraft};
use super::status::StatusDraft;
use super::{CheckInput, nodes, split_passwords, stream};
use crate::gaps::ConfigPart;
use crate::{ClusterTool, InputGaps, LogCollector};

/// What a line that was not understood is about.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum UnreadSubject {
    Part(ConfigPart),
    Device(String),
    Other,
}

/// The result of reading a statement.
pub(super) type Understood = Result<(), UnreadSubject>;

/// Most versions of `pcs config` list the nodes without their attributes and capacities.
#[derive(Default)]
pub(super) struct PcsNodes {
    pub(super) has_names: bool,
    pub(super) has_attributes: bool,
    pub(super) has_capacities: bool,
    /// The place of the first line that shows what a service needs of a node.
    pub(super) first_utilization: Option<String>,
}

/// All that has been read so far.
#[derive(Default)]
pub(super) struct InputDraft {
    pub(super) cib: CibDraft,
    pub(super) corosync: CorosyncDraft,
    pub(super) sbd: SbdDraft,
    pub(super) status: StatusDraft,
    pub(super) node_files: NodeFiles,
    pub(super) tool: Option<ClusterTool>,
    /// The place of the line that is being read, such as `line 3 of cluster.txt`.
    pub(super) place: String,
    /// What the output of pcs shows of the nodes.
    pub(super) pcs_nodes: PcsNodes,
    /// Whether the input creates a cluster, which then has only what the further commands add.
    pub(super) creates_cluster: bool,
    /// The copies of the CIB that commands of pcs have saved or changed.
    pub(super) cib_copies: BTreeSet<String>,
    /// The names of the files whose text is in the input.
    pub(super) shown_files: BTreeSet<String>,
    /// The parts that the input lists in full.
    shown: BTreeSet<ConfigPart>,
    gaps: InputGaps,
    /// Whether the CIB was read as a whole document.
    is_document: bool,
    /// A version of Pacemaker that is mentioned outside the CIB, and the file that mentions it.
    version: Option<(String, String)>,
    logs: LogCollector,
    remarks: Vec<String>,
}

impl InputDraft {
    /// Returns whether the CIB was read as a whole document.
    pub(super) fn is_document(&self) -> bool {
        self.is_document
    }

    pub(super) fn remark(&mut self, remark: impl Into<String>) {
        const REMARKS_MAX: usize = 200;
        let remark = remark.into();
        if self.remarks.len() < REMARKS_MAX && !self.remarks.contains(&remark) {
            self.remarks.push(remark);
        }
    }

    /// Notes that the input lists these parts in full.
    pub(super) fn show(&mut self, parts: &[ConfigPart]) {
        self.shown.extend(parts);
    }

    /// Notes that something was left out of a part or a device.
    pub(super) fn leave_out(&mut self, subject: UnreadSubject) {
        match subject {
            UnreadSubject::Part(part) => drop(self.gaps.missing.insert(part)),
            UnreadSubject::Device(id) => {
                self.gaps.missing.insert(ConfigPart::Devices);
                self.gaps.partial_devices.insert(id);
            }
            UnreadSubject::Other => {}
        }
    }

    /// Notes a line that may matter and was not understood.
    pub(super) fn add_unread(&mut self, place: String, subject: UnreadSubject) {
        self.leave_out(subject);
        self.gaps.unread.push(place);
    }

    /// Notes that the present line was not applied. It may decide where services run, but changes nothing about fencing.
    pub(super) fn note_skipped_placement(&mut self) {
        if self.gaps.unapplied.last() != Some(&self.place) {
            self.gaps.unapplied.push(self.place.clone());
        }
    }

    /// Adds a location constraint, and notes its line if a rule in it was not understood.
    pub(super) fn put_location(&mut self, constraint: Element) {
        if super::rule::has_unread(&constraint) {
            self.note_skipped_placement();
        }
        self.cib.put_location(constraint);
    }

    /// Moves resources into a group or a clone, and notes the line if one of them is not known.
    pub(super) fn wrap(&mut self, kind: &str, id: &str, members: &[&str]) -> &mut Element {
        if members.iter().any(|member| self.cib.resource(member).is_none()) {
            self.note_skipped_placement();
        }
        self.cib.wrap(kind, id, members)
    }

    /// Notes a file that could not be used.
    pub(super) fn skip(&mut self, file: &str, why: &dyn std::fmt::Display) {
        self.remark(format!("Skipped {file}: {why}"));
        self.gaps.skipped.push(file.to_owned());
    }

    /// Replaces the configuration by a whole CIB.
    pub(super) fn set_whole_cib(&mut self, source: &str, cib: Element) {
        if !self.cib.is_empty() {
            self.remark(format!("The CIB in {source} replaces the configuration that was read earlier."));
        }
        self.cib = CibDraft::from_document(cib);
        // What was not understood need not have been about the CIB.
        let InputGaps { unread, skipped, .. } = std::mem::take(&mut self.gaps);
        self.gaps = InputGaps { unread, skipped, ..InputGaps::default() };
        self.is_document = true;
        self.pcs_nodes = PcsNodes::default();
        self.show(&ConfigPart::ALL);
    }

    /// Adds a resource, or replaces the one with its id.
    pub(super) fn put_resource(&mut self, resource: Element) {
        for new in
            resource.all("primitive").into_iter().filter(|primitive| primitive.get("class") == "stonith")
        {
            let options = |device| values(device, "instance_attributes").collect::<BTreeSet<_>>();
            if self.cib.resource(new.get("id")).is_some_and(|old| options(old) != options(new)) {
                self.remark(format!(
                    "{} is defined more than once; the last definition counts.",
                    new.get("id")
                ));
            }
        }
        self.cib.put_resource(resource);
    }

    /// Offers a line to the collector of logs, and returns whether it is a line of a log.
    pub(super) fn offer_log_line(&mut self, source: &str, line: &str) -> bool {
        if line.contains("Starting Pacemaker ") {
            self.find_version(source, line);
        }
        self.logs.add_line(source, line)
    }

    /// Reads a log file, which may be compressed. Returns whether it has a line of the cluster.
    pub(super) fn read_log(&mut self, source: &str, file: impl Read) -> io::Result<bool> {
        let mut has_lines = false;
        stream::for_each_line(stream::decompress(file)?, |line| {
            has_lines |= self.offer_log_line(source, line)
        })?;
        Ok(has_lines)
    }

    /// Reads the settings of sbd, or the output of `sbd dump`. Returns whether the text has any.
    pub(super) fn read_sbd_file(&mut self, source: &str, text: &str) -> bool {
        let mut has_any = false;
        for (number, line) in (1..).zip(text.lines()) {
            has_any |= self.read_sbd_line(&format!("line {number} of {source}"), line.trim(), line);
        }
        has_any
    }

    /// Reads a line, and returns whether it is about sbd. `original` is the line with any comment at its end.
    pub(super) fn read_sbd_line(&mut self, place: &str, line: &str, original: &str) -> bool {
        if !sbd::is_unambiguous(original) {
            let rule = "for systemd, a setting must be one line without `export` or a comment";
            self.add_unread(format!("{place} ({rule})"), UnreadSubject::Other);
        }
        if sbd::has_invalid_value(line) {
            self.add_unread(format!("{place} ({INVALID_BYTE})"), UnreadSubject::Other);
            return true;
        }
        self.sbd.read_line(line)
    }

    /// Looks for the version of Pacemaker, as `--version`, a list of packages or a sentence gives it.
    pub(super) fn find_version(&mut self, source: &str, line: &str) {
        let version = regex!(
            r"(?:^|[^\w/-])[Pp]acemaker(?:\.\w+|:amd64|:arm64)?[\s:|-]+(?:[Vv]ersion(?: is)?:? *|v)?([1-9]\.\d{1,2}\.\d{1,2})(?:[^.\d]|\.\D|\.?$)"
        );
        if let Some(found) = version.captures(line) {
            self.version = Some((found[1].to_owned(), source.to_owned()));
        }
    }

    /// Merges the status into the CIB, completes a CIB that was not a whole document, and returns the input.
    pub(super) fn finish(mut self) -> CheckInput {
        self.gaps.uncleared_slots = self.sbd.uncleared_slots();
        self.gaps.differing_files = std::mem::take(&mut self.node_files.differing);
        let listed = std::mem::take(&mut self.pcs_nodes);
        self.gaps.lacks_node_attributes = listed.has_names && !listed.has_attributes && !self.is_document;
        self.gaps.utilization_without_capacities =
            listed.first_utilization.filter(|_| !listed.has_capacities && !self.is_document);
        let has_configuration = self.is_document
            || !self.cib.is_empty()
            || !self.status.is_empty()
            || !self.corosync.is_empty()
            || !self.sbd.is_empty()
            || !self.gaps.unread.is_empty();
        if !has_configuration {
            return CheckInput {
                gaps: self.gaps,
                logs: self.logs,
                remarks: self.remarks,
                ..CheckInput::default()
            };
        }
        self.add_version();
        self.remove_split_passwords();
        // A device that only the status names gets a definition, so that its failure can be reported.
        for device in self.status.failed_devices() {
            if self.cib.resource(device.get("id")).is_none() && !self.is_document {
                self.gaps.undefined_devices.insert(device.get("id").to_owned());
                self.cib.put_resource(device);
            }
        }
        self.status.add_to(&mut self.cib, !self.is_document);
        if self.creates_cluster && (self.cib.devices().next().is_some() || !self.sbd.is_empty()) {
            self.show(&ConfigPart::ALL);
            self.remark("The commands create the cluster, so the check assumes that they are its whole configuration.");
        }
        if !self.is_document {
            self.complete_nodes();
            self.find_gaps();
        }
        self.cib.expand_levels();
        let corosync = self.corosync.finish(&mut self.cib, &mut self.remarks);
        let (sbd_settings, sbd_dump) = self.sbd.finish(&mut self.remarks);
        CheckInput {
            cib: Some(self.cib.into_document()),
            is_fragment: !self.gaps.missing.is_empty(),
            gaps: self.gaps,
            tool: self.tool,
            sbd_settings,
            sbd_dump,
            logs: self.logs,
            corosync,
            remarks: self.remarks,
            ..CheckInput::default()
        }
    }

    fn remove_split_passwords(&mut self) {
        let ids: Vec<_> = self.cib.devices().map(|device| device.get("id").to_owned()).collect();
        for id in ids {
            if self.cib.resource_mut(&id).is_some_and(split_passwords::remove) {
                let place =
                    format!("the word after the password of {id} (a password with blanks needs quotes)");
                self.add_unread(place, UnreadSubject::Other);
            }
        }
    }

    fn add_version(&mut self) {
        if self.cib.property("dc-version").is_some() {
            return;
        }
        if let Some(version) = self.status.version.take() {
            self.cib.set_property("dc-version", &version);
        } else if let Some((version, source)) = self.version.take() {
            self.cib.set_property("dc-version", &version);
            self.remark(format!(
                "The version of Pacemaker, {version}, is the last version that {source} mentions."
            ));
        }
    }

    /// Takes the nodes from the best source: a list of them, corosync.conf, or the names that the devices use.
    fn complete_nodes(&mut self) {
        self.cib.mark_remote_nodes();
        let corosync_names = self.corosync.node_names();
        let is_listed = self.status.lists_all_nodes() || self.shown.contains(&ConfigPart::Nodes);
        if is_listed && self.cib.members().next().is_some() {
            self.show(&[ConfigPart::Nodes]);
        } else if !corosync_names.is_empty() {
            for name in &corosync_names {
                self.cib.node_mut(name);
            }
            self.show(&[ConfigPart::Nodes]);
        } else {
            self.shown.remove(&ConfigPart::Nodes);
            let assumed = nodes::add_mentioned(&mut self.cib);
            if !assumed.is_empty() {
                self.remark(format!(
                    "The input does not list the nodes. Its devices, levels and constraints name {}.",
                    crate::finding::join_with_and(assumed)
                ));
            }
            if self.cib.members().count() == 1 && self.corosync.is_empty() {
                self.cib.node_mut(crate::gaps::STAND_IN);
                self.gaps.has_stand_in = true;
                self.remark(format!(
                    "A second node, {}, is assumed to run the devices.",
                    crate::gaps::STAND_IN
                ));
            }
        }
    }

    /// Records the parts that the input does not show in full, and the options whose values are placeholders.
    fn find_gaps(&mut self) {
        let is_undefined =
            |id: &&str| self.cib.resource(id).is_none() || self.gaps.undefined_devices.contains(*id);
        let undefined: Vec<_> = self.status.devices().filter(is_undefined).collect();
        // If the input has the configuration of a stopped device, the rules say what is wrong with it.
        let mut stopped = self.status.stopped_devices();
        stopped.retain(|id| undefined.contains(&id.as_str()));
        self.gaps.stopped_devices = stopped;
        if !undefined.is_empty() {
            let remark = format!(
                "The status lists {}, but the input does not include the matching configuration.",
                crate::finding::join_with_and(undefined)
            );
            self.remark(remark);
            self.leave_out(UnreadSubject::Part(ConfigPart::Devices));
        } else if self.status.lists_all_resources {
            self.show(&[ConfigPart::Devices]);
        }
        // Attributes that no level or rule uses cannot change the result, so they do not count as missing.
        if !self.cib.uses_node_attributes() {
            self.show(&[ConfigPart::NodeAttributes]);
            self.gaps.missing.remove(&ConfigPart::NodeAttributes);
        }
        self.gaps.missing.extend(ConfigPart::ALL.into_iter().filter(|part| !self.shown.contains(part)));
        let placeholder =
            regex!(r"(?i)xxx|\*\*|\bx+\.x+\b|\.[x*]+$|^[x*]+$|<.*>|\$[{(a-z]|\{\{|redacted|\.\.\.");
        for device in self.cib.devices() {
            let options = values(device, "instance_attributes");
            let masked =
                options.filter(|(name, value)| !fencelab_cib::is_secret(name) && placeholder.is_match(value));
            self.gaps
                .masked_options
                .extend(masked.map(|(name, _)| (device.get("id").to_owned(), name.to_owned())));
        }
    }
}
