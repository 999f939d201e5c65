//! Each line that may decide where services run is applied, or is named for the drill.

use fencelab_check::{ClusterTool, ClusterWiring, InputReader, known_agent, read_wiring};

const PCS: &str =
    "Pacemaker Nodes:\n n1 n2\nResources:\n  Resource: db (class=ocf provider=heartbeat type=pgsql)\n";
const CRM: &str = "node n1\nnode n2\nprimitive db ocf:heartbeat:pgsql\n";
const COMMANDS: &str = "pcs cluster setup web n1 n2\npcs resource create db ocf:heartbeat:pgsql\n";

fn wiring(text: &str) -> ClusterWiring {
    let mut reader = InputReader::default();
    reader.add_stream("text", text.as_bytes()).unwrap();
    read_wiring(reader.finish().unwrap(), &known_agent, Default::default(), &jiff::ZonedDateTime::now())
        .unwrap()
        .0
}

/// Returns the values in all sets of one kind.
fn values(wiring: &ClusterWiring, kind: &str) -> Vec<String> {
    let pairs = wiring.cib.all(kind).into_iter().flat_map(|set| set.all("nvpair"));
    pairs.map(|pair| format!("{}={}", pair.get("name"), pair.get("value"))).collect()
}

#[test]
fn utilization_is_applied() {
    for text in [
        format!("{PCS}    Utilization: db-use\n      cpu=2\nNode Utilization:\n n1: cpu=4\n"),
        format!("{PCS}   Utilization: cpu=2\nNode Utilization:\n n1: cpu=4\n"),
        format!("{COMMANDS}pcs node utilization n1 cpu=4\npcs resource utilization db cpu=2\n"),
    ] {
        let wiring = wiring(&text);
        assert_eq!(values(&wiring, "utilization"), ["cpu=4", "cpu=2"], "{text}");
        assert_eq!((wiring.unapplied_lines, wiring.utilization_without_capacities), (None, None));
    }
}

#[test]
fn utilization_without_the_capacities_of_the_nodes_is_named() {
    let wiring = wiring(&format!("{PCS}    Utilization: db-use\n      cpu=2\n"));

    assert_eq!(wiring.utilization_without_capacities.as_deref(), Some("line 5 of text"));
}

#[test]
fn the_meta_attributes_of_an_operation_are_applied() {
    let wiring = wiring(&format!("{CRM}primitive web apache op stop interval=0 op_meta on-fail=block\n"));

    assert_eq!(values(&wiring, "op"), ["on-fail=block"]);
    assert_eq!(wiring.unapplied_lines, None);
}

#[test]
fn a_node_is_read_with_its_type_and_any_id() {
    for start in ["node n1:member", "node 1: n1:normal", "node 6f1-c2: n1:member", "node 6f1-c2: n1"] {
        let wiring = wiring(&format!("{start} \\\n\tattributes standby=on\nnode n2\nprimitive db lsb:db\n"));
        assert_eq!(values(&wiring, "node"), ["standby=on"], "{start}");
    }
}

#[test]
fn a_pattern_that_ends_with_a_dollar_is_no_prompt() {
    for constraints in [
        "  Resource pattern: ^db[0-9]$\n    Disabled on:\n      Node: n1 (score:-INFINITY)",
        "  resource pattern '^db[0-9]$' avoids node 'n1' with score INFINITY",
    ] {
        let wiring = wiring(&format!("{PCS}Location Constraints:\n{constraints}\n"));
        assert_eq!(wiring.cib.all("rsc_location")[0].get("rsc-pattern"), "^db[0-9]$");
    }
}

#[test]
fn each_set_of_defaults_keeps_its_values() {
    for text in [
        format!(
            "{PCS}Resources Defaults:\n  Meta Attrs: a\n    priority=1\n  Meta Attrs: b\n    priority=2\n"
        ),
        format!("{CRM}rsc_defaults a: priority=1\nrsc_defaults b priority=2\n"),
    ] {
        assert_eq!(values(&wiring(&text), "rsc_defaults"), ["priority=1", "priority=2"], "{text}");
    }
}

#[test]
fn a_line_that_is_not_applied_is_named() {
    for (start, more) in [
        (PCS, "    Meta Attributes: m\n      priority=1\n      Rule: score=1"),
        (PCS, "    Newer-Label: x"),
        (PCS, "Resources Defaults:\n  Meta Attrs: a\n    priority=1\n    Rule: score=1"),
        (
            PCS,
            "Location Constraints:\n  Resource: db\n    Constraint: c\n      Rule: score=1\n        Expression: a b",
        ),
        (PCS, "Here is some prose.\n    Constraint: torn-from-its-section"),
        (CRM, "group all db misspelt"),
        (CRM, "primitive web apache meta rule #uname eq n1 target-role=Stopped"),
        (CRM, "location night db rule -inf: date spec hours=1-5"),
        (CRM, "xml <meta_attributes id=\"defaults\"/>"),
        (CRM, "newer_statement db web"),
        (COMMANDS, "pcs resource disable misspelt"),
        (COMMANDS, "pcs resource meta db stray"),
        (COMMANDS, "pcs resource group add all db --before web"),
        (COMMANDS, "pcs constraint delete misspelt"),
        (COMMANDS, "crm_resource --ban --resource db --node n2"),
    ] {
        let text = format!("{start}{more}");
        let expected = format!("line {} of text", text.lines().count());
        assert_eq!(wiring(&text).unapplied_lines, Some(expected), "{text}");
    }
}

#[test]
fn the_tool_is_that_of_the_text_or_of_the_ids() {
    let with_operation = |id| {
        format!(
            r#"<cib><configuration><nodes><node id="1" uname="a"/></nodes><resources><primitive id="db" class="lsb" type="db"><operations><op id="{id}" name="monitor" interval="5"/></operations></primitive></resources></configuration></cib>"#
        )
    };
    for (text, expected) in [
        (PCS.to_owned(), ClusterTool::Pcs),
        (CRM.to_owned(), ClusterTool::Crmsh),
        (with_operation("db-monitor-interval-5"), ClusterTool::Pcs),
        (with_operation("db-monitor-5"), ClusterTool::Crmsh),
    ] {
        assert_eq!(wiring(&text).tool, expected, "{text}");
    }
}
