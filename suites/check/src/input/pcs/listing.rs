//! Reads what pcs 0.9 to 0.12 prints: `pcs config`, and the commands that print one of its sections.

use fencelab_cib::Element;
use regex::regex;

use super::locations::LocationListing;
use super::resources::ResourceListing;
use crate::ClusterTool;
use crate::gaps::ConfigPart;
use crate::input::cib::{child_where, set_pair, set_value};
use crate::input::commands::CommandOutput;
use crate::input::draft::{InputDraft, Understood, UnreadSubject};
use crate::input::relations::Relation;
use crate::input::{corosync, sbd, words};
use crate::level_nodes::LevelNodes;

/// A section of the output, with what its earlier lines have said.
#[derive(Default)]
enum Section {
    #[default]
    None,
    CorosyncNodes,
    Nodes,
    RemoteNodes,
    Resources(ResourceListing),
    /// The target of the levels that follow.
    Levels(Option<LevelNodes>),
    Locations(LocationListing),
    Relations(Relation),
    /// The name of the section of the CIB, and the id of the set.
    Defaults(&'static str, String),
    /// The id of the set.
    Properties(String),
    NodeAttributes,
    NodeUtilization,
    /// The id of the tag.
    Tags(Option<String>),
    Quorum,
    /// The variable of sbd that is listed for each node.
    Sbd(&'static str),
    /// It decides where services run, and is not read.
    Skipped,
    /// It has no bearing on fencing or services.
    Ignored,
}

/// The state between the lines of pcs.
#[derive(Default)]
pub(in crate::input) struct PcsListing {
    section: Section,
    /// The indentation of the heading.
    indent: usize,
    /// Whether a code block has ended since the last line of the section.
    is_after_block: bool,
    has_entries: bool,
    corosync_nodes: Vec<String>,
    /// Whether this began like `pcs config`, and nothing was left out since.
    is_whole_so_far: bool,
}

/// Returns the title and the rest of the line, if it is the heading of a section.
fn heading(text: &str) -> Option<(&str, &str)> {
    if let Some(found) = regex!(r"^(Cluster Name|Cluster Properties): *(.*)$").captures(text) {
        let (_, [title, rest]) = found.extract();
        return Some((title, rest));
    }
    let title_alone = regex!(
        r"^(Corosync Nodes|Pacemaker (?:Remote )?Nodes|Resources|Stonith Devices|Fencing Levels|(?:Location|Ordering|Order|Colocation|Ticket)(?: Set)? Constraints|Alerts|(?:Resources|Operations) Defaults|Node (?:Attributes|Utilization)|Tags|Quorum|ACLs|UID/GID|Watchdogs):$"
    );
    let (_, [title]) = title_alone.captures(text)?.extract();
    Some((title, ""))
}

/// Returns whether a line begins with a heading or a label of pcs.
pub(in crate::input) fn is_label(text: &str) -> bool {
    let label = regex!(
        r"^(?:(?:Resource(?: pattern)?|Group|Clone|Master|Bundle|Attributes|Meta Attrs|Meta Attributes|Operations|Target(?: \(\w+\))?|(?:En|Dis)abled on|Constraint|Rule|Expression):(?: |$)|Level \d+(?: -|:) |(?:\w+ )?resource (?:pattern )?')"
    );
    heading(text).is_some() || label.is_match(text)
}

impl PcsListing {
    pub(in crate::input) fn is_open(&self) -> bool {
        !matches!(self.section, Section::None)
    }

    /// Returns whether a further line of the present section may decide where services run.
    pub(in crate::input) fn decides_placement(&self) -> bool {
        let is_harmless = matches!(
            self.section,
            Section::None | Section::Ignored | Section::Quorum | Section::Sbd(_) | Section::Levels(_)
        );
        !is_harmless && !self.is_after_block
    }

    pub(in crate::input) fn note_end_of_block(&mut self) {
        self.is_after_block = true;
    }

    pub(in crate::input) fn note_omission(&mut self, draft: &mut InputDraft) {
        self.is_whole_so_far = false;
        if let Some(part) = self.part() {
            draft.leave_out(UnreadSubject::Part(part));
        }
    }

    fn part(&self) -> Option<ConfigPart> {
        match &self.section {
            Section::Resources(listing) if listing.is_of_devices => Some(ConfigPart::Devices),
            Section::Levels(_) => Some(ConfigPart::Levels),
            Section::Locations(_) => Some(ConfigPart::Constraints),
            Section::Properties(_) => Some(ConfigPart::Properties),
            Section::NodeAttributes => Some(ConfigPart::NodeAttributes),
            _ => None,
        }
    }

    /// Returns what the rest of the last line would be about, if that matters.
    pub(in crate::input) fn subject(&self) -> Option<UnreadSubject> {
        match &self.section {
            Section::Resources(listing) => listing.subject(),
            _ => self.part().map(UnreadSubject::Part),
        }
    }

    /// Returns what an unknown line is about, if its indentation puts it into a section that matters.
    pub(in crate::input) fn subject_at(&self, indent: usize) -> Option<UnreadSubject> {
        if self.holds(indent) && !self.is_after_block { self.subject() } else { None }
    }

    /// Returns whether the indentation of a line puts it into the section.
    pub(in crate::input) fn holds(&self, indent: usize) -> bool {
        self.is_open() && indent > self.indent
    }

    pub(in crate::input) fn end_section(&mut self, draft: &mut InputDraft) {
        match std::mem::take(&mut self.section) {
            Section::Resources(listing) => listing.finish(draft),
            Section::Locations(listing) => listing.finish(draft),
            _ => {}
        }
    }

    pub(in crate::input) fn finish(mut self, draft: &mut InputDraft) {
        self.end_section(draft);
        // A node of corosync that has not joined yet is a node, too. corosync may also use other names for all.
        let is_known = |name: &String| draft.cib.node_names().any(|known| known == name);
        if draft.cib.members().next().is_none() || self.corosync_nodes.iter().any(is_known) {
            for name in self.corosync_nodes.iter().filter(|name| !corosync::is_address(name)) {
                draft.cib.node_mut(name);
            }
        }
    }

    /// Reads a line without its indentation. Returns `None` if it is not of pcs.
    pub(in crate::input) fn read_line(
        &mut self,
        draft: &mut InputDraft,
        indent: usize,
        text: &str,
        output: &CommandOutput,
    ) -> Option<Understood> {
        let result = match heading(text) {
            Some((title, rest)) => {
                self.begin_titled(draft, indent, title, rest, output);
                Ok(())
            }
            None => {
                if let Some(section) = self.implied_section(text, output) {
                    self.begin(draft, indent, section);
                    draft.show(output.shows);
                }
                let result = self.read_entry(draft, indent, text)?;
                self.has_entries = true;
                result
            }
        };
        self.is_after_block = false;
        Some(result)
    }

    fn begin(&mut self, draft: &mut InputDraft, indent: usize, section: Section) {
        self.end_section(draft);
        self.section = section;
        self.indent = indent;
        self.is_after_block = false;
        self.has_entries = false;
    }

    fn begin_titled(
        &mut self,
        draft: &mut InputDraft,
        indent: usize,
        title: &str,
        rest: &str,
        output: &CommandOutput,
    ) {
        let section = match title {
            "Corosync Nodes" => Section::CorosyncNodes,
            "Pacemaker Nodes" => Section::Nodes,
            "Pacemaker Remote Nodes" => Section::RemoteNodes,
            "Resources" => Section::Resources(ResourceListing::new(output.is_filtered)),
            "Stonith Devices" => Section::Resources(ResourceListing::of_devices(output.is_filtered)),
            "Fencing Levels" => Section::Levels(None),
            "Location Constraints" | "Location Set Constraints" => {
                Section::Locations(LocationListing::default())
            }
            "Colocation Constraints" | "Colocation Set Constraints" => {
                Section::Relations(Relation::Colocation)
            }
            "Ordering Constraints" | "Order Constraints" | "Order Set Constraints" => {
                Section::Relations(Relation::Order)
            }
            "Ticket Constraints" | "Ticket Set Constraints" => Section::Skipped,
            "Node Utilization" => Section::NodeUtilization,
            "Resources Defaults" => Section::Defaults("rsc_defaults", String::new()),
            "Operations Defaults" => Section::Defaults("op_defaults", String::new()),
            "Cluster Properties" => {
                Section::Properties(rest.split(' ').next().unwrap_or_default().to_owned())
            }
            "Node Attributes" => Section::NodeAttributes,
            "Tags" => Section::Tags(None),
            "Quorum" => Section::Quorum,
            "Watchdogs" => Section::Sbd("SBD_WATCHDOG_DEV"),
            _ => Section::Ignored,
        };
        self.begin(draft, indent, section);
        draft.pcs_nodes.has_names |= title == "Pacemaker Nodes";
        draft.pcs_nodes.has_attributes |= title == "Node Attributes";
        draft.pcs_nodes.has_capacities |= title == "Node Utilization";
        if ["Pacemaker Nodes", "Stonith Devices", "Cluster Properties"].contains(&title) {
            draft.tool = Some(ClusterTool::Pcs);
        }
        if title == "Cluster Name" && !rest.is_empty() {
            draft.cib.set_property("cluster-name", rest);
        }
        if output.is_selective {
            return;
        }
        // The status has a heading for attributes, too, so only their lines count.
        if let Some(part) = self.part()
            && part != ConfigPart::NodeAttributes
        {
            draft.show(&[part]);
        }
        match title {
            "Corosync Nodes" | "Pacemaker Nodes" => {
                self.is_whole_so_far |= title == "Pacemaker Nodes";
                draft.show(&[ConfigPart::Nodes]);
            }
            // Newer versions leave empty sections out, so the first and the last must tell that nothing is missing.
            // Most versions do not print the attributes of nodes.
            "Cluster Properties" if self.is_whole_so_far => {
                draft.show(&[ConfigPart::Devices, ConfigPart::Levels, ConfigPart::Constraints]);
            }
            "Quorum" => {
                // This creates the summary, because even an empty section shows how the quorum is set.
                draft.corosync.quorum_mut();
            }
            _ => {}
        }
    }

    /// Returns the section that a line begins without a heading, as in the output of `pcs stonith config`.
    fn implied_section(&self, text: &str, output: &CommandOutput) -> Option<Section> {
        let is_resource =
            regex!(r"^(?:Resource: \S+ \(class=|(?:Group|Clone|Master|Bundle): [\w.-]+$)").is_match(text);
        let is_target = regex!(r"^Target(?: \((?:node|regexp|attribute)\))?: \S+$").is_match(text);
        let lists_levels = output.shows.contains(&ConfigPart::Levels);
        match &self.section {
            // `Resource: bmc (class=stonith type=fence_ipmilan)` or `Group: web`.
            Section::Resources(_) if is_resource => None,
            _ if is_resource => Some(Section::Resources(ResourceListing::new(output.is_filtered))),
            // `Target: node1` or `Target (regexp): node.*`.
            Section::Levels(_) => None,
            _ if is_target => Some(Section::Levels(None)),
            // `Node: node1` is a target only after the devices, or from a command that lists levels.
            Section::Resources(_) if regex!(r"^Node: \S+$").is_match(text) => Some(Section::Levels(None)),
            Section::None if lists_levels && text.starts_with("Node: ") => Some(Section::Levels(None)),
            // `Devices:` after the list of `Watchdogs:`.
            Section::Sbd(_) if text == "Devices:" => Some(Section::Sbd("SBD_DEVICE")),
            _ => None,
        }
    }

    /// Reads a line of the current section. Returns `None` for a line that does not belong there, such as
    /// prose.
    fn read_entry(&mut self, draft: &mut InputDraft, indent: usize, text: &str) -> Option<Understood> {
        let is_inside = indent > self.indent || !self.is_after_block;
        let is_sentence =
            self.has_entries && indent <= self.indent && regex!(r"^[a-zA-Z]+(?: |$)").is_match(text);
        if self.is_open() && regex!(r"^No \w+ (?:set|defined|configured)$").is_match(text) {
            return Some(Ok(()));
        }
        // After a code block, a line without indentation needs a `-` or `_` to pass for a name or a setting.
        let looks_like_prose = !is_inside && !text.contains(['-', '_']);
        let knows_its_lines =
            matches!(self.section, Section::Resources(_) | Section::Locations(_) | Section::Levels(_));
        if looks_like_prose && !knows_its_lines {
            return None;
        }
        match &mut self.section {
            Section::None => return None,
            Section::Resources(listing) => return listing.read_line(draft, indent, text),
            Section::Locations(listing) => return listing.read_line(draft, indent, text),
            Section::Levels(target) => read_level(draft, target, text)?,
            Section::Ignored if indent > self.indent => {}
            Section::Skipped if indent > self.indent => draft.note_skipped_placement(),
            Section::Relations(relation) if indent > self.indent => relation.read_listed(draft, text),
            Section::Relations(_) if text.contains(" with ") || text.contains(" then ") => {
                draft.note_skipped_placement();
                return None;
            }
            Section::Ignored | Section::Skipped | Section::Relations(_) => return None,
            Section::CorosyncNodes | Section::Nodes | Section::RemoteNodes if is_sentence => return None,
            Section::CorosyncNodes => self.corosync_nodes.extend(node_names(text)?.map(str::to_owned)),
            Section::Nodes => {
                for name in node_names(text)? {
                    // This adds the node if it is new.
                    draft.cib.node_mut(name);
                }
            }
            Section::RemoteNodes => {
                node_names(text)?.for_each(|name| draft.cib.node_mut(name).set("type", "remote"))
            }
            Section::Properties(id) => {
                let (name, value) = setting(text)?;
                if !text.ends_with(" (default)") {
                    draft.cib.set_property_in(id, name, &value);
                }
            }
            Section::Defaults(..) if text.starts_with("Rule:") => {
                // Such defaults are for some agents only, and nearly always about where resources run.
                draft.note_skipped_placement();
                self.section = Section::Skipped;
            }
            Section::Defaults(section, id) => read_default(draft, section, id, text)?,
            Section::NodeAttributes => return read_node_values(draft, "instance_attributes", text),
            Section::NodeUtilization => return read_node_values(draft, "utilization", text),
            Section::Tags(tag) => read_tag(draft, tag, text, indent > self.indent + 2)?,
            Section::Quorum => read_quorum(draft, text)?,
            Section::Sbd(_) if text == "Devices:" => {}
            Section::Sbd(name) => {
                let (_node, value) = text.split_once(": ")?;
                let value = sbd::unquoted(value);
                // Only one value can be used, so all nodes must have the same watchdog.
                let is_watchdog = *name == "SBD_WATCHDOG_DEV";
                let differs = is_watchdog && self.has_entries && draft.sbd.get(name) != Some(&value);
                draft.sbd.set(name, &value);
                if differs {
                    return Some(Err(UnreadSubject::Other));
                }
            }
        }
        Some(Ok(()))
    }
}

/// Returns the names in a line of a list of nodes. `pcs status nodes` puts their state before them.
fn node_names(text: &str) -> Option<impl Iterator<Item = &str>> {
    let line = regex!(r"^(?:(?:Online|Standby[^:]*|Maintenance|Offline):)?((?: *[a-zA-Z\d][\w.:-]*\b)*)$");
    Some(line.captures(text)?.get(1)?.as_str().split_whitespace())
}

/// Reads `NAME: VALUE` or `NAME=VALUE`.
fn setting(text: &str) -> Option<(&str, String)> {
    let line = regex!(r"^([a-z][\w.-]*)(?:: +|:$|=)(.*?)(?: \((?:id: ?[^)]*|default)\))?$");
    let (_, [name, value]) = line.captures(text)?.extract();
    Some((name, value.trim_matches('"').to_owned()))
}

fn read_level(draft: &mut InputDraft, target: &mut Option<LevelNodes>, text: &str) -> Option<()> {
    if let Some(found) = regex!(r"^Level (\d+)(?: -|:) +(.+)$").captures(text) {
        let devices: Vec<_> = found[2].split([' ', ',']).filter(|id| !id.is_empty()).collect();
        draft.cib.put_level(target.as_ref()?, &found[1], &devices.join(","));
        return Some(());
    }
    let found = regex!(r"^(?:Node|Target(?: \((\w+)\))?): (.+)$").captures(text)?;
    let value = found[2].to_owned();
    // Early versions print a pattern like a name.
    *target = Some(match found.get(1).map(|kind| kind.as_str()) {
        Some("regexp") => LevelNodes::Pattern(value),
        _ if value.contains('=') => LevelNodes::Attribute(value),
        None if value.contains(['*', '[', '^', '$', '\\', '|', '+']) => LevelNodes::Pattern(value),
        _ => LevelNodes::Name(value),
    });
    Some(())
}

/// Reads a default, or the line that begins the set `id` of the following ones.
fn read_default(draft: &mut InputDraft, section: &str, id: &mut String, text: &str) -> Option<()> {
    if let Some(found) = regex!(r"^Meta Attrs: *(\S*)(?: score=(\S+))?").captures(text) {
        found[1].clone_into(id);
        if let Some(score) = found.get(2) {
            draft.cib.defaults_mut(section, id).set("score", score.as_str());
        }
        return Some(());
    }
    let (name, value) = setting(text)?;
    set_pair(draft.cib.defaults_mut(section, id), name, &value);
    Some(())
}

/// Reads `NODE: NAME=VALUE…` into the sets of one kind.
fn read_node_values(draft: &mut InputDraft, kind: &str, text: &str) -> Option<Understood> {
    let (_, [node, pairs]) = regex!(r"^([\w.-]+): +(\S+=.*)$").captures(text)?.extract();
    if kind == "instance_attributes" {
        draft.show(&[ConfigPart::NodeAttributes]);
    }
    let mut result = Ok(());
    for (name, value) in words::printed_pairs(pairs)? {
        match value {
            Some(value) => set_value(draft.cib.node_mut(node), kind, &name, &value),
            None => result = Err(UnreadSubject::Part(ConfigPart::NodeAttributes)),
        }
    }
    Some(result)
}

fn read_tag(draft: &mut InputDraft, tag: &mut Option<String>, text: &str, is_member: bool) -> Option<()> {
    if !fencelab_cib::is_name(text) {
        return None;
    }
    let id = if is_member { tag.as_deref()? } else { tag.insert(text.to_owned()) };
    let new = || Element::new("tag").with("id", id);
    let element = child_where(draft.cib.section_mut("tags"), |element| element.get("id") == id, new);
    if is_member {
        element.children.push(Element::new("obj_ref").with("id", text));
    }
    Some(())
}

fn read_quorum(draft: &mut InputDraft, text: &str) -> Option<()> {
    let quorum = draft.corosync.quorum_mut();
    if text == "Device:" || text.starts_with("Model: ") {
        quorum.device.get_or_insert_default();
    } else if !["Options:", "Heuristics:"].contains(&text) {
        let (name, value) = setting(text)?;
        quorum.device.as_mut().unwrap_or(&mut quorum.options).insert(name.to_owned(), value);
    }
    Some(())
}
