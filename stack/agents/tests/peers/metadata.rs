//! Compares our metadata with ClusterLabs' grammar and agents. It needs Debian's `fence-agents` (with its
//! RELAX NG grammar) and `libxml2-utils`. Both are only run, and nothing is copied from them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use fencelab_agents::names;
use quick_xml::Reader;
use quick_xml::events::Event;

use crate::support::ours;

const GRAMMAR: &str = "/usr/share/cluster/relaxng/metadata.rng";

pub(crate) fn theirs(name: &str) -> String {
    fencelab_peers::once_per_run(&format!("metadata-of-{name}"), || ask_installed_agent(name))
}

fn ask_installed_agent(name: &str) -> String {
    let program = format!("/usr/sbin/{name}");
    let output = Command::new(&program).args(["-o", "metadata"]).output();
    let output = output
        .unwrap_or_else(|error| panic!("{program}: {error}; `apt-get install fence-agents` provides it"));
    String::from_utf8(output.stdout).expect("metadata is UTF-8")
}

/// The parts of a parameter in the metadata that are compared: attributes, type, default and choices.
#[derive(Debug, Default, Eq, PartialEq)]
pub(crate) struct MetadataParameter {
    pub(crate) attributes: BTreeMap<String, String>,
    pub(crate) content: BTreeMap<String, String>,
    options: Vec<String>,
    pub(crate) short: Option<String>,
    pub(crate) long: Option<String>,
}

fn attributes(element: &quick_xml::events::BytesStart<'_>) -> BTreeMap<String, String> {
    let pairs = element.attributes().map(|attribute| {
        let attribute = attribute.expect("attributes are well-formed");
        let value = quick_xml::escape::unescape(&attribute.value).expect("known entities").into_owned();
        (attribute.key.as_ref().to_owned(), value)
    });
    pairs.collect()
}

pub(crate) fn parse(xml: &str) -> (BTreeMap<String, MetadataParameter>, Vec<String>) {
    let mut reader = Reader::from_str(xml);
    let mut parameters = BTreeMap::new();
    let mut actions = Vec::new();
    let mut current = String::new();
    loop {
        let event = reader.read_event().expect("well-formed");
        let (Event::Start(element) | Event::Empty(element)) = &event else {
            if event == Event::Eof {
                return (parameters, actions);
            }
            continue;
        };
        let mut found = attributes(element);
        match element.name().as_ref() {
            "parameter" => {
                current = found.remove("name").expect("a parameter has a name");
                let before = parameters.insert(
                    current.clone(),
                    MetadataParameter { attributes: found, ..MetadataParameter::default() },
                );
                assert!(before.is_none(), "{current} is there twice");
            }
            "getopt" => {
                let mixed = found.remove("mixed").unwrap_or_default();
                let short = mixed
                    .strip_prefix('-')
                    .filter(|rest| !rest.starts_with('-'))
                    .map(|rest| rest.chars().take(1).collect());
                let parameter = parameters.get_mut(&current).expect("in a parameter");
                parameter.short = short;
                parameter.long = mixed.split([' ', '=']).find(|word| word.starts_with("--")).map(Into::into);
            }
            "content" => parameters.get_mut(&current).expect("in a parameter").content = found,
            "option" => {
                parameters.get_mut(&current).expect("in a parameter").options.extend(found.remove("value"))
            }
            "action" => {
                let mut text = found.remove("name").expect("an action has a name");
                found.iter().for_each(|(key, value)| text.push_str(&format!(" {key}={value}")));
                actions.push(text);
            }
            _ => {}
        }
    }
}

#[test]
fn every_agent_is_valid_by_the_grammar() {
    assert!(Path::new(GRAMMAR).exists(), "{GRAMMAR} is missing; `apt-get install fence-agents` provides it");
    for agent in names() {
        let mut child = Command::new("xmllint")
            .args(["--noout", "--relaxng", GRAMMAR, "-"])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("`apt-get install libxml2-utils` provides xmllint");
        child.stdin.take().expect("piped").write_all(ours(agent.name).as_bytes()).expect("xmllint reads");
        let output = child.wait_with_output().expect("xmllint ends");
        assert!(output.status.success(), "{}: {}", agent.name, String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn a_broken_document_is_seen_by_the_grammar() {
    let path = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(path.path(), ours("fence_ipmilan").replace("<vendor-url></vendor-url>", ""))
        .expect("written");
    let output = Command::new("xmllint")
        .args(["--noout", "--relaxng", GRAMMAR])
        .arg(path.path())
        .output()
        .expect("xmllint");
    assert!(!output.status.success(), "the check above can fail");
}

/// The options for which our agents have more choices than ClusterLabs', because newer devices need further
/// algorithms.
const WIDER: [&str; 2] = ["snmp_auth_prot", "snmp_priv_prot"];

/// An agent of ClusterLabs that Debian's package does not have yet, and one that only we have.
pub(crate) const NOT_PACKAGED: [&str; 2] = ["fence_eaton_ssh", "fence_pdu_snmp"];

/// The agents of ClusterLabs that do not use its Python library, and so describe their options differently.
const IN_C: [&str; 2] = ["fence_virt", "fence_xvm"];

#[test]
fn the_options_of_fence_virt_are_taken_except_for_other_transports() {
    let missing = IN_C.map(|agent| {
        let ours = parse(&ours(agent)).0;
        // `domain` is accepted, but not listed.
        parse(&theirs(agent))
            .0
            .into_keys()
            .filter(|name| !ours.contains_key(name) && name != "domain")
            .collect::<Vec<_>>()
            .join(" ")
    });
    assert_eq!(missing, ["channel_address serial_device serial_params vsock", ""]);
}

#[test]
fn whatever_the_fields_agents_take_and_do_ours_do_too() {
    for agent in
        names().iter().filter(|agent| !NOT_PACKAGED.contains(&agent.name) && !IN_C.contains(&agent.name))
    {
        let (mut ours, our_actions) = parse(&ours(agent.name));
        let (theirs, their_actions) = parse(&theirs(agent.name));
        for (name, their) in &theirs {
            let our = ours.get_mut(name).unwrap_or_else(|| panic!("{}: {name} is missing", agent.name));
            if WIDER.contains(&name.as_str()) {
                assert!(our.options.len() > their.options.len(), "{}: {name}", agent.name);
                our.options.truncate(their.options.len());
            }
            assert_eq!(our, their, "{}: {name}", agent.name);
        }
        assert_eq!(our_actions, their_actions, "{}", agent.name);
        // Ours also have the address families, which theirs have only for SSH, and `missing_as_off` for
        // devices with many plugs.
        let more: BTreeSet<&str> =
            ours.keys().filter(|name| !theirs.contains_key(*name)).map(String::as_str).collect();
        let mut wanted = BTreeSet::from(["inet4_only", "inet6_only"]);
        wanted.extend(our_actions.iter().any(|action| action == "list").then_some("missing_as_off"));
        wanted.retain(|name| !theirs.contains_key(*name));
        assert_eq!(more, wanted, "{}", agent.name);
    }
}
