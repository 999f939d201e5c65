//! Reads resources and fence devices as pcs prints them.
//!
//! Older versions print the pairs after their label, and newer ones below it:
//!
//! ```text
//! Resource: bmc (class=stonith type=fence_ipmilan)
//!  Attributes: ip=192.0.2.1 username=ops
//!  Operations: monitor interval=60s (bmc-monitor)
//!
//! Resource: bmc (class=stonith type=fence_ipmilan)
//!   Attributes: bmc-set
//!     ip=192.0.2.1
//! ```

use fencelab_cib::Element;
use regex::regex;

use crate::input::cib::{child_mut, nvpair};
use crate::input::draft::{InputDraft, Understood, UnreadSubject};
use crate::input::words;

/// Where the pairs of the following lines belong.
#[derive(Clone, Copy, Default, Eq, PartialEq)]
enum PairPlace {
    #[default]
    Nowhere,
    /// In the last set of the innermost resource.
    Set,
    /// In the operations, whose label has this indentation.
    Operations(usize),
    Ignored,
}

/// The state between the lines of a list of resources.
#[derive(Default)]
pub(super) struct ResourceListing {
    /// Whether this is the section of the fence devices.
    pub(super) is_of_devices: bool,
    is_filtered: bool,
    /// The resources that further lines may belong to, from the outermost, each with its indentation.
    open: Vec<(usize, Element)>,
    place: PairPlace,
}

impl ResourceListing {
    pub(super) fn new(is_filtered: bool) -> Self {
        Self { is_filtered, ..Self::default() }
    }

    /// Begins the section of the fence devices.
    pub(super) fn of_devices(is_filtered: bool) -> Self {
        Self { is_of_devices: true, ..Self::new(is_filtered) }
    }

    /// Returns the device whose options the next line may continue.
    pub(super) fn subject(&self) -> Option<UnreadSubject> {
        let (_, resource) = self.open.last()?;
        let is_in_options = matches!(self.place, PairPlace::Nowhere | PairPlace::Set);
        if resource.get("class") != "stonith" || !is_in_options {
            return None;
        }
        Some(UnreadSubject::Device(resource.get("id").to_owned()))
    }

    pub(super) fn finish(mut self, draft: &mut InputDraft) {
        while !self.open.is_empty() {
            self.close(draft);
        }
    }

    /// Ends the innermost open resource, and adds it to its container or to the draft.
    fn close(&mut self, draft: &mut InputDraft) {
        // grep may have dropped the options.
        if self.is_filtered
            && let Some(device) = self.subject()
        {
            draft.leave_out(device);
        }
        self.place = PairPlace::Nowhere;
        let Some((_, resource)) = self.open.pop() else { return };
        match self.open.last_mut() {
            Some((_, parent)) => parent.children.push(resource),
            None => draft.put_resource(resource),
        }
    }

    pub(super) fn read_line(
        &mut self,
        draft: &mut InputDraft,
        indent: usize,
        text: &str,
    ) -> Option<Understood> {
        if let Some(resource) = read_resource(text) {
            let may_hold = |outer: &Element| match outer.name.as_str() {
                "primitive" => false,
                "group" | "bundle" => resource.name == "primitive",
                _ => resource.name == "primitive" || resource.name == "group",
            };
            while self
                .open
                .last()
                .is_some_and(|(open_indent, outer)| *open_indent >= indent || !may_hold(outer))
            {
                self.close(draft);
            }
            self.open.push((indent, resource));
            self.place = PairPlace::Nowhere;
            return Some(Ok(()));
        }
        let label = regex!(
            r"^(Attributes|Meta Attrs|Meta Attributes|Operations|Utilization|Description|Rule|Docker|Podman|Rkt|Network|Port Mapping|Storage Mapping): *(.*)$"
        );
        let found = label.captures(text).map(|found| found.extract::<2>());
        match (found, self.place) {
            // A label within an operation belongs to that operation, and so do the pairs below it.
            (Some((_, [label, rest])), PairPlace::Operations(open_indent)) if indent > open_indent => {
                if label == "Rule" || label != "Description" && rest.contains('=') {
                    draft.note_skipped_placement();
                }
                Some(Ok(()))
            }
            (Some((_, [label, rest])), _) => self.read_label(draft, indent, label, rest),
            (None, PairPlace::Set) if text.split(' ').take(2).any(|word| words::pair(word).is_some()) => {
                Some(self.add_pairs(draft, text))
            }
            (None, PairPlace::Operations(_)) => self.read_operation(text).map(Ok),
            (None, PairPlace::Ignored) if text.contains('=') => Some(Ok(())),
            (None, _) => None,
        }
    }

    fn read_label(
        &mut self,
        draft: &mut InputDraft,
        indent: usize,
        label: &str,
        rest: &str,
    ) -> Option<Understood> {
        // The options of a clone may follow its member.
        while self.open.len() > 1 && self.open.last().is_some_and(|(open_indent, _)| *open_indent >= indent) {
            self.close(draft);
        }
        let subject = self.subject();
        let (_, resource) = self.open.last_mut()?;
        self.place = PairPlace::Ignored;
        match label {
            "Attributes" | "Meta Attrs" | "Meta Attributes" | "Utilization" => {
                let kind = match label {
                    "Attributes" => "instance_attributes",
                    "Utilization" => "utilization",
                    _ => "meta_attributes",
                };
                if kind == "utilization" && draft.pcs_nodes.first_utilization.is_none() {
                    draft.pcs_nodes.first_utilization = Some(draft.place.clone());
                }
                // Newer versions print the id of the set here, and its pairs in the following lines.
                let set = regex!(r"^([\w.:-]+)(?: score=(\S+))?$").captures(rest);
                let field =
                    |index| set.as_ref().and_then(|set| set.get(index)).map_or("", |group| group.as_str());
                resource.children.push(Element::new(kind).with("id", field(1)).with("score", field(2)));
                self.place = PairPlace::Set;
                return Some(if set.is_some() { Ok(()) } else { self.add_pairs(draft, rest) });
            }
            "Operations" => {
                self.place = PairPlace::Operations(indent);
                if !rest.is_empty() && self.read_operation(rest).is_none() {
                    draft.note_skipped_placement();
                }
            }
            // Options of a device that depend on a rule count as unread.
            "Rule" => {
                draft.note_skipped_placement();
                return Some(subject.map_or(Ok(()), Err));
            }
            "Docker" | "Podman" | "Rkt" | "Network" => {
                let pairs = words::printed_pairs(rest).unwrap_or_default();
                let attributes = pairs.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
                resource.children.push(Element { attributes, ..Element::new(&label.to_lowercase()) });
            }
            // A description, and the ports and folders of a container, do not decide where it runs.
            _ => {}
        }
        Some(Ok(()))
    }

    fn add_pairs(&mut self, draft: &mut InputDraft, text: &str) -> Understood {
        let pairs = words::printed_pairs(&regex!(r" \(id: ?[^)]*\)$").replace(text, ""));
        let mut is_read = pairs.is_some();
        if let Some(set) = self.open.last_mut().and_then(|(_, resource)| resource.children.last_mut()) {
            for (name, value) in pairs.unwrap_or_default() {
                match (value, set.children.last_mut()) {
                    (Some(value), _) => set.children.push(nvpair(&name, &value)),
                    // pcs 0.9 printed lists without quotes.
                    (None, Some(last)) if ["pcmk_host_list", "pcmk_host_map"].contains(&last.get("name")) => {
                        last.set("value", format!("{} {name}", last.get("value")));
                    }
                    (None, _) => is_read = false,
                }
            }
        }
        if is_read {
            return Ok(());
        }

        // A dummy takes the place of a service in a drill, so the options of its agent do not matter.
        let set = self.open.last().and_then(|(_, resource)| resource.children.last());
        if set.is_none_or(|set| set.name != "instance_attributes") {
            draft.note_skipped_placement();
        }
        self.subject().map_or(Ok(()), Err)
    }

    /// Reads `monitor interval=60s (ID)`, or `monitor: ID` and the pairs below it.
    fn read_operation(&mut self, text: &str) -> Option<()> {
        let line = regex!(r"^(?:([\w-]+): \S+|(?:([\w-]+) +)?((?:[\w-]+=\S* *)*)(?:\(\S+\))?)$");
        if !text.contains(['=', ':', '(']) {
            return None;
        }
        let found = line.captures(text)?;
        let (_, resource) = self.open.last_mut()?;
        let operations = child_mut(resource, "operations");
        if let Some(name) = found.get(1).or(found.get(2)) {
            operations.children.push(Element::new("op").with("name", name.as_str()));
        }
        let operation = operations.children.last_mut()?;
        let pairs = found.get(3).map_or("", |pairs| pairs.as_str()).split(' ').filter_map(words::pair);
        pairs.for_each(|(name, value)| operation.set(name, value));
        Some(())
    }
}

fn read_resource(text: &str) -> Option<Element> {
    if let Some(found) = regex!(r"^(Group|Clone|Master|Bundle): ([\w.-]+)$").captures(text) {
        return Some(Element::new(&found[1].to_lowercase()).with("id", &found[2]));
    }
    let (_, [id, agent]) = regex!(r"^Resource: (\S+) \((class=[^)]*type=[^)]*)\)$").captures(text)?.extract();
    let resource = Element::new("primitive").with("id", id);
    Some(
        agent
            .split(' ')
            .filter_map(words::pair)
            .fold(resource, |resource, (name, value)| resource.with(name, value)),
    )
}
