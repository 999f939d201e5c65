//! Reads a CIB, and the pieces of one that people paste.

use fencelab_cib::Element;
use regex::regex;

use super::draft::{InputDraft, Understood, UnreadSubject};
use super::{InputError, status_xml};
use crate::gaps::ConfigPart;

/// No CIB is nested deeper.
const DEPTH_MAX: usize = 64;

/// Reads a document that must be a whole CIB.
pub(super) fn read_whole_cib(bytes: &[u8]) -> Result<Element, InputError> {
    as_whole_cib(Element::parse(&fencelab_cib::decode_xml(bytes)?)?)
        .map_err(|root| InputError::NotCib(root.name))
}

/// Returns the element as a whole CIB, or gives it back as the error if it is only a piece.
fn as_whole_cib(root: Element) -> Result<Element, Element> {
    match root.name.as_str() {
        "cib" if root.named("configuration").count() == 1 => Ok(root),
        // `pcs cluster cib --config` prints only this part.
        "configuration" => Ok(Element::new("cib").with_children([root])),
        _ => Err(root),
    }
}

/// Returns whether a name is that of a cluster property which the check uses.
pub(super) fn is_property(name: &str) -> bool {
    regex!(
        r"^(?:(?:stonith|fencing)-[a-z-]+|(?:startup|concurrent)-fencing|have-watchdog|no-quorum-policy|priority-fencing-delay|fence-reaction|symmetric-cluster|dc-version|cluster-name)$"
    )
    .is_match(name)
}

/// Returns whether XML is a piece of a CIB or a status, and not a document of another program.
pub(super) fn is_of_cluster(text: &str) -> bool {
    regex!(
        r"(?x)
        <(?:pacemaker-result|crm_mon|fence_event)\b|\s(?:uname|epoch)=|
        <(?:primitive|template|nvpair|rsc_\w+|fencing-level|obj_ref|cluster_property_set|bundle)\s"
    )
    .is_match(text)
}

/// Reads pasted elements.
pub(super) fn read(draft: &mut InputDraft, source: &str, text: &str) -> Understood {
    let parse = |text: &str| Element::parse(&format!("<paste>{text}</paste>")).ok();
    let text = regex!(r"<\?xml[^>]*>").replace_all(text, "");
    let Some(root) = parse(&text).or_else(|| parse(&balanced(&text))) else {
        let matters = regex!(r"stonith|fenc|pcmk_|rsc_location|uname=|quorum").is_match(&text);
        draft.note_skipped_placement();
        return if matters { Err(UnreadSubject::Part(ConfigPart::Devices)) } else { Ok(()) };
    };
    let mut result = Ok(());
    for element in root.children {
        let rest = if element.all(CUT).is_empty() { as_whole_cib(element) } else { Err(element) };
        match rest {
            Ok(cib) => draft.set_whole_cib(source, cib),
            Err(element) if status_xml::is_status(&element) => {
                result = result.and(status_xml::read(draft, source, &element));
            }
            Err(element) => result = result.and(merge(draft, element)),
        }
    }
    result
}

/// Closes the elements that were cut off, and drops end tags whose start was. The cut elements are marked.
fn balanced(text: &str) -> String {
    let tag = regex!(r#"<(/?)([\w.:-]+)((?:\s+[\w.:-]+\s*=\s*(?:"[^"]*"|'[^']*'))*)\s*(/?)>"#);
    let mut repaired = String::new();
    let mut open = Vec::<String>::new();
    let close = |name: String| format!("<{CUT}/></{name}>");
    let text = regex!(r"(?s)<!--.*?-->").replace_all(text, "");
    let mut end = 0;
    for found in tag.captures_iter(&text) {
        let name = &found[2];
        let whole = found.get_match();
        // What stands between two tags is a damaged tag.
        if text[end..whole.start()].contains(['<', '=']) {
            repaired += &format!("<{CUT}/>");
        }
        end = whole.end();
        let is_start_tag = found[1].is_empty();
        if is_start_tag {
            repaired += &found[0];
            let is_self_closing = !found[4].is_empty();
            if !is_self_closing {
                open.push(name.to_owned());
            }
        } else if let Some(at) = open.iter().take(DEPTH_MAX).rposition(|other| other == name) {
            repaired.extend(open.split_off(at + 1).into_iter().rev().map(close));
            repaired += &found[0];
            open.pop();
        }
    }
    repaired.extend(open.into_iter().rev().map(close));
    repaired
}

/// The element that stands where the writer has left something out.
pub(super) const CUT: &str = "cut-here";

/// Adds a piece of a CIB to the draft. A section is merged child by child, and counts as shown in full unless
/// it has a [`CUT`].
fn merge(draft: &mut InputDraft, mut element: Element) -> Understood {
    let part = match element.name.as_str() {
        "crm_config" => Some(ConfigPart::Properties),
        "nodes" => Some(ConfigPart::Nodes),
        "resources" => Some(ConfigPart::Devices),
        "constraints" => Some(ConfigPart::Constraints),
        "fencing-topology" => Some(ConfigPart::Levels),
        _ => None,
    };
    let is_cut = |element: &Element| !element.all(CUT).is_empty();
    if part.is_some() || ["cib", "configuration", "status", "tags"].contains(&element.name.as_str()) {
        if let Some(part) = part
            && !is_cut(&element)
        {
            draft.show(&[part]);
        }
        let results = element.children.into_iter().map(|child| merge(draft, child));
        return results.fold(Ok(()), Result::and);
    }
    for device in element
        .all("primitive")
        .into_iter()
        .filter(|primitive| primitive.get("class") == "stonith" && is_cut(primitive))
    {
        draft.leave_out(UnreadSubject::Device(device.get("id").to_owned()));
    }
    if is_cut(&element) {
        draft.note_skipped_placement();
    }
    element.visit(&mut |inner| inner.children.retain(|child| child.name != CUT));
    match element.name.as_str() {
        "primitive" | "group" | "clone" | "master" | "bundle" | "template" => draft.put_resource(element),
        "cluster_property_set" => draft.cib.put("crm_config", element),
        "node" if element.attribute("uname").is_some() => {
            let name = element.get("uname").to_owned();
            *draft.cib.node_mut(&name) = element;
        }
        "rsc_location" => draft.cib.put_location(element),
        "fencing-level" => draft.cib.put_level_element(element),
        "tag" => draft.cib.put("tags", element),
        "rsc_colocation" | "rsc_order" | "rsc_ticket" => draft.cib.put("constraints", element),
        "rsc_defaults" => *draft.cib.section_mut("rsc_defaults") = element,
        "op_defaults" => *draft.cib.section_mut("op_defaults") = element,
        "node_state" => draft.cib.status_mut().children.push(element),
        "nvpair" if is_property(element.get("name")) => {
            draft.cib.set_property(element.get("name"), element.get("value"));
        }
        // Any other element is skipped. It counts as unread if it holds a device or options of one.
        _ if element.all("nvpair").iter().any(|pair| pair.get("name").starts_with("pcmk_")) => {
            return Err(UnreadSubject::Part(ConfigPart::Devices));
        }
        _ if element.all("primitive").iter().any(|primitive| primitive.get("class") == "stonith") => {
            return Err(UnreadSubject::Part(ConfigPart::Devices));
        }
        _ if !element.all("fence_event").is_empty() => return Err(UnreadSubject::Other),
        "acls" | "acl_group" | "acl_role" | "acl_target" | "alert" | "alerts" => {}
        _ if element.is_comment() => {}
        _ => draft.note_skipped_placement(),
    }
    Ok(())
}
