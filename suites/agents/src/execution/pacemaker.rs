//! Makes the lines and variables with which Pacemaker calls an agent. The facts are in `pacemaker.toml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;

use super::arguments::IP;
use crate::model::call_detail::{CallDetail, PacemakerVersion};
use crate::model::case::{Action, Case};
use crate::model::metadata::AgentMetadata;

/// The node that is fenced. No emulated plug has this name, so an agent that takes it for the plug cannot succeed by chance.
pub(super) const NODE: &str = "cluster-node-b";
/// The corosync id of that node.
const NODE_ID: &str = "2";

/// The options of a call in their order, each as its name and its value.
pub(super) type OptionPairs = Vec<(String, String)>;

/// The recorded behaviour of one version of Pacemaker.
#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct RecordedVersion {
    plug_options: Vec<String>,
    plug_fallback: Option<String>,
    passes_node_id: bool,
    withheld: Vec<String>,
    daemon: BTreeMap<String, String>,
    validation: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct RecordedVersions {
    two: RecordedVersion,
    three_zero: RecordedVersion,
    three: RecordedVersion,
}

// The tests of this file fail if the table cannot be read.
static VERSIONS: LazyLock<RecordedVersions> =
    LazyLock::new(|| toml::from_str(include_str!("pacemaker.toml")).unwrap_or_default());

fn recorded_version(case: &Case) -> Option<&'static RecordedVersion> {
    Some(match case.details.pacemaker()? {
        PacemakerVersion::Two => &VERSIONS.two,
        PacemakerVersion::ThreeZero => &VERSIONS.three_zero,
        PacemakerVersion::Three => &VERSIONS.three,
    })
}

/// Returns the variables that Pacemaker adds, or none if another caller makes the call.
pub(super) fn variables(case: &Case) -> BTreeMap<String, String> {
    let Some(version) = recorded_version(case) else { return BTreeMap::new() };
    let all = if case.action == Action::ValidateAll { &version.validation } else { &version.daemon };
    let mut variables = all.clone();
    // Every agent gets the C locale anyway. If it were set again, a script could not start from a prepared interpreter.
    variables.retain(|name, _| name != "LC_ALL" && !version.withheld.contains(name));
    variables
}

/// Rewrites the options of a plain call as Pacemaker passes them, if the case asks for that.
///
/// A call about a node has this order: `nodename`, perhaps `nodeid`, the other options, `action`, and the plug. A monitor or a
/// list has only the options and `action`, and a call for the metadata only `action`.
pub(super) fn rewrite_options(case: &Case, metadata: &AgentMetadata, pairs: OptionPairs) -> OptionPairs {
    let Some(version) = recorded_version(case) else { return pairs };
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let (action, pairs): (OptionPairs, OptionPairs) =
        pairs.into_iter().partition(|(name, _)| name == "action");
    match case.action {
        Action::Metadata | Action::Manpage => return action,
        Action::Monitor | Action::List | Action::ListStatus => return [pairs, action].concat(),
        _ => {}
    }
    let (mut plug, pairs): (OptionPairs, OptionPairs) =
        pairs.into_iter().partition(|(name, _)| version.plug_options.contains(name));
    // The plugs of an agent that unfences and has no address, such as fence_scsi, are the nodes themselves.
    let takes_nodes = metadata.unfences && metadata.find_parameter(IP).is_none();
    let node_name = match plug.first() {
        Some((_, plug_value)) if takes_nodes => plug_value.as_str(),
        _ => NODE,
    };
    let mut lines = vec![pair("nodename", node_name)];
    if version.passes_node_id
        && metadata.parameters.contains_key("nodeid")
        && case.action != Action::ValidateAll
    {
        lines.push(pair("nodeid", NODE_ID));
    }
    lines.extend(pairs.into_iter().chain(action));
    // This is the option in which this version of Pacemaker passes its target.
    let listed = version.plug_options.iter().find(|name| metadata.parameters.contains_key(*name));
    if let Some(name) = listed.or(version.plug_fallback.as_ref()) {
        // Without `pcmk_host_map`, Pacemaker passes the name of the node. It never replaces a parameter of the resource.
        if plug.is_empty() || case.details.contains(&CallDetail::FixedPlug) {
            if plug.iter().all(|(option, _)| option != name) {
                lines.push(pair(name, NODE));
            }
        } else {
            // The plug comes from `pcmk_host_map`, so it is passed in that option.
            for (option, _) in &mut plug {
                option.clone_from(name);
            }
        }
    }
    [lines, plug].concat()
}

#[cfg(test)]
mod tests {
    use fencelab_devices::Power;

    use super::*;
    use crate::model::metadata::AgentParameter;

    fn case(action: Action, details: &str) -> Case {
        let details = details.split_terminator(',').map(|name| name.parse().unwrap()).collect();
        Case { details, ..Case::healthy("v/m", "a", action, "3", Power::On) }
    }

    fn lines(action: Action, details: &str, parameters: &[&str], plain: &str) -> String {
        let parameters =
            parameters.iter().map(|name| ((*name).to_owned(), AgentParameter::default())).collect();
        let metadata = AgentMetadata { parameters, ..AgentMetadata::default() };
        let pairs = plain.split(' ').filter_map(|pair| pair.split_once('='));
        let pairs = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let pairs = rewrite_options(&case(action, details), &metadata, pairs);
        let words: Vec<String> = pairs.iter().map(|(name, value)| format!("{name}={value}")).collect();
        words.join(" ").replace(NODE, "NODE")
    }

    #[test]
    fn the_plug_of_a_storage_agent_is_the_node() {
        let metadata = AgentMetadata { unfences: true, ..AgentMetadata::default() };
        let plug = vec![("plug".to_owned(), "3".to_owned())];
        let pairs = rewrite_options(&case(Action::Off, "pacemaker=3"), &metadata, plug);
        assert_eq!(pairs.first(), Some(&("nodename".to_owned(), "3".to_owned())));
    }

    #[test]
    fn the_plug_goes_to_the_option_that_pacemaker_chooses() {
        let off =
            |details, parameters: &[&str]| lines(Action::Off, details, parameters, "action=off ip=a plug=3");
        assert_eq!(off("", &["plug", "port"]), "action=off ip=a plug=3");
        assert_eq!(off("pacemaker=2", &["plug", "port"]), "nodename=NODE ip=a action=off port=3");
        assert_eq!(
            off("pacemaker=3.0.0", &["plug", "nodeid"]),
            "nodename=NODE nodeid=2 ip=a action=off plug=3"
        );
        assert_eq!(off("pacemaker=3.0.0", &["plug", "port"]), "nodename=NODE ip=a action=off port=3");
        assert_eq!(off("pacemaker=3", &["plug", "port", "nodeid"]), "nodename=NODE ip=a action=off plug=3");
        let fixed = "pacemaker=2,fixed-plug";
        assert_eq!(off(fixed, &["plug", "port"]), "nodename=NODE ip=a action=off port=NODE plug=3");
        assert_eq!(off(fixed, &["plug"]), "nodename=NODE ip=a action=off plug=3");
    }

    #[test]
    fn only_version_2_passes_a_port_that_the_agent_does_not_list() {
        let on = |details| lines(Action::On, details, &[], "action=on ip=a");
        assert_eq!(on("pacemaker=2"), "nodename=NODE ip=a action=on port=NODE");
        assert_eq!(on("pacemaker=3"), "nodename=NODE ip=a action=on");
    }

    #[test]
    fn actions_for_the_whole_device_name_no_node() {
        assert_eq!(
            lines(Action::Monitor, "pacemaker=2", &["port"], "action=monitor ip=a"),
            "ip=a action=monitor"
        );
        assert_eq!(
            lines(Action::Metadata, "pacemaker=2", &["port"], "action=metadata delay=1"),
            "action=metadata"
        );
    }

    #[test]
    fn variables_name_the_caller_and_no_file() {
        for details in ["pacemaker=2", "pacemaker=3.0.0", "pacemaker=3"] {
            let daemon = variables(&case(Action::Off, details));
            assert_eq!(daemon["PCMK_service"], "pacemaker-fenced");
            assert!(daemon.values().all(|value| !value.contains('/')), "{daemon:?}");
            assert_eq!(variables(&case(Action::ValidateAll, details))["PCMK_service"], "stonith_admin");
        }
        assert!(variables(&case(Action::Off, "quoted")).is_empty());
    }
}
