//! Tables of configurations, and what they mean for the device `d` on the node n1.

use jiff::ZonedDateTime;
use jiff::tz::{TimeZone, offset};

use super::{DevicePlacement, FencingCib, NodeKind};
use crate::Element;

const DEVICE: &str = "<primitive id='d' class='stonith' type='fence_x'/>";
const UNREADABLE: &str = "<rule id='odd'><expression attribute='rack' operation='near' value='1'/></rule>";

/// Tuesday, 2030-01-15, in the third week of the year.
fn now() -> ZonedDateTime {
    jiff::civil::date(2030, 1, 15).at(12, 30, 0, 0).to_zoned_datetime(TimeZone::fixed(offset(1))).unwrap()
}

/// Returns a set with pairs such as `a=1 b=2`.
fn set(kind: &str, attributes: &str, rule: &str, pairs: &str) -> String {
    let pairs = pairs.split_whitespace().filter_map(|pair| pair.split_once('='));
    let pairs: String =
        pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
    format!("<{kind} {attributes}>{rule}{pairs}</{kind}>")
}

fn instance(pairs: &str) -> String {
    set("instance_attributes", "", "", pairs)
}

fn meta(pairs: &str) -> String {
    set("meta_attributes", "", "", pairs)
}

fn device(children: &str) -> String {
    format!("<primitive id='d' class='stonith' type='fence_x'>{children}</primitive>")
}

fn read(options: &str, resources: &str, other_sections: &str) -> FencingCib {
    let text = format!(
        "<cib dc-uuid='1'><configuration><crm_config>{}</crm_config>
         <nodes><node id='1' uname='n1'>{}</node><node id='2' uname='n2'>{}</node></nodes>
         <resources>{resources}</resources>{other_sections}</configuration></cib>",
        set("cluster_property_set", "", "", options),
        instance("rack=7 version=1.10 ban=-INFINITY fit-d=-5 word=abc #health-disk=red"),
        instance("site-name=west"),
    );
    FencingCib::read(&Element::parse(&text).unwrap(), &now()).unwrap()
}

fn placement(cib: &FencingCib) -> &DevicePlacement {
    &cib.devices.iter().find(|device| device.id == "d").unwrap().placements["n1"]
}

/// Returns the option `ip` if n1 may use the device, and otherwise the reason why not.
fn verdict(cib: &FencingCib) -> &str {
    match placement(cib) {
        DevicePlacement::Allowed(device) => device.parameters.get("ip").map_or("allowed", String::as_str),
        DevicePlacement::Disabled => "disabled",
        DevicePlacement::Banned(_) => "banned",
        DevicePlacement::NotOptedIn => "not opted in",
        DevicePlacement::Watchdog => "watchdog",
        DevicePlacement::Unreadable(_) => "unreadable",
    }
}

/// Returns whether a rule holds on n1, or `None` if it cannot be evaluated.
fn holds(rule: &str) -> Option<bool> {
    let constraints = format!(
        "<constraints><rsc_location rsc='d'><rule score='-1'>{rule}</rule></rsc_location></constraints>"
    );
    let cib = read("cluster-name=east", &device(&instance("where=7")), &constraints);
    (verdict(&cib) != "unreadable").then(|| verdict(&cib) == "banned")
}

#[test]
fn expressions_compare_as_in_pacemaker() {
    for (attribute, operation, rest, expected) in [
        ("#uname", "eq", "value='N1'", Some(true)),
        ("#id", "eq", "value='1'", Some(true)),
        ("#kind", "eq", "value='cluster'", Some(true)),
        ("#is_dc", "eq", "value='true'", Some(true)),
        ("#cluster-name", "eq", "value='east'", Some(true)),
        ("#site-name", "eq", "value='east'", Some(true)),
        ("#role", "not_defined", "", Some(false)),
        ("rack", "defined", "", Some(true)),
        ("other", "not_defined", "", Some(true)),
        ("other", "ne", "value='1'", Some(true)),
        ("other", "lt", "value='1'", Some(false)),
        ("rack", "eq", "value='07'", Some(false)),
        ("rack", "eq", "value='07' type='integer'", Some(true)),
        ("rack", "lt", "value='10'", Some(true)),
        ("rack", "lt", "value='10U'", Some(true)),
        ("rack", "lt", "value='10' type='string'", Some(false)),
        ("rack", "gte", "value='7.5'", Some(false)),
        ("rack", "gte", "value='7.5' type='integer'", Some(true)),
        ("word", "gt", "value='10'", Some(true)),
        ("version", "gt", "value='1.9'", Some(false)),
        ("version", "gt", "value='1.9' type='version'", Some(true)),
        ("version", "eq", "value='1.10.0' type='version'", Some(true)),
        ("rack", "eq", "value='where' value-source='param'", Some(true)),
        ("rack", "eq", "value='where' value-source='meta'", Some(false)),
        ("word", "gt", "value='1' type='version'", None),
        ("rack", "eq", "value='7' type='roman'", None),
        ("rack", "eq", "value='7' value-source='file'", None),
        ("rack", "near", "value='7'", None),
    ] {
        let expression = format!("<expression attribute='{attribute}' operation='{operation}' {rest}/>");
        assert_eq!(holds(&expression), expected, "{expression}");
    }
}

#[test]
fn dates_are_evaluated_or_refused() {
    for (attributes, child, expected) in [
        ("operation='gt' start='2030-01-15'", "", Some(true)),
        ("operation='gt' start='2030-01-15 12:30:00'", "", Some(false)),
        ("operation='gt' start='2030-01-15T12:00:00Z'", "", Some(false)),
        ("operation='gt' start='2030-01-15 13:00:00 +02:00'", "", Some(true)),
        ("operation='lt' end='2030-016'", "", Some(true)),
        ("operation='lt' end='2030-W03-2'", "", Some(false)),
        ("operation='in_range' start='2030-01-01' end='2030-01-15 12:30:00'", "", Some(true)),
        ("operation='in_range' start='2030-01-01'", "<duration id='x' weeks='2'/>", Some(false)),
        ("operation='in_range' start='2030-01-01'", "<duration months='1'/>", Some(true)),
        (
            "operation='date_spec'",
            "<date_spec hours='9-16' weekdays='-2' weeks='3' years='2030-'/>",
            Some(true),
        ),
        ("operation='date_spec'", "<date_spec hours='9-16' weekdays='6-7'/>", Some(false)),
        ("operation='date_spec'", "<date_spec moon='4'/>", None),
        ("operation='date_spec'", "<date_spec hours='noon'/>", None),
        ("operation='date_spec'", "", None),
        ("operation='gt' start='soon'", "", None),
        ("operation='gt' start='2030-02-30'", "", None),
        ("operation='gt' end='2030-01-01'", "", None),
        ("operation='in_range'", "", None),
    ] {
        let expression = format!("<date_expression {attributes}>{child}</date_expression>");
        assert_eq!(holds(&expression), expected, "{expression}");
    }
}

#[test]
fn an_unreadable_part_matters_unless_the_others_decide() {
    let [yes, no] =
        ["defined", "not_defined"].map(|it| format!("<expression attribute='rack' operation='{it}'/>"));
    for (rule, expected) in [
        (format!("{yes}{no}"), Some(false)),
        (format!("{yes}{UNREADABLE}"), None),
        (format!("{UNREADABLE}{no}"), Some(false)),
        (format!("<rule boolean-op='or'>{UNREADABLE}{yes}</rule>"), Some(true)),
        (format!("<rule boolean-op='or'>{no}{UNREADABLE}</rule>"), None),
        (format!("<rule id='r'>{yes}</rule><rule id-ref='r'/>"), Some(true)),
        ("<rule id='r'><rule id-ref='r'/><rule id-ref='r'/></rule>".to_owned(), None),
        ("<rule id-ref='missing'/>".to_owned(), None),
        ("<future_expression/>".to_owned(), None),
        (String::new(), None),
    ] {
        assert_eq!(holds(&rule), expected, "{rule}");
    }
}

#[test]
fn options_come_from_sets_templates_parents_and_defaults() {
    let ranked =
        |score: &str, rule: &str, pairs| set("instance_attributes", &format!("score='{score}'"), rule, pairs);
    let on = |node| format!("<rule><expression attribute='#uname' operation='eq' value='{node}'/></rule>");
    let template =
        format!("<template id='t' class='stonith' type='fence_x'>{}</template>", instance("ip=template"));
    let defaults = format!("<rsc_defaults>{}</rsc_defaults>", instance("ip=default"));
    for (resources, expected) in [
        (device(&instance("ip=first ip=second")), "first"),
        (device(&(instance("ip=first") + &instance("ip=last"))), "last"),
        (device(&(ranked("2", "", "ip=high") + &ranked("1", "", "ip=low"))), "high"),
        (device(&(ranked("2", &on("n2"), "ip=there") + &ranked("1", &on("n1"), "ip=here"))), "here"),
        (device(&(ranked("2", "", "ip=high") + &ranked("1", UNREADABLE, "ip=low"))), "high"),
        (device(&(ranked("2", UNREADABLE, "ip=high") + &ranked("1", "", "ip=low"))), "unreadable"),
        (device(&ranked("high", "", "ip=a")), "unreadable"),
        (device("<instance_attributes id-ref='missing'/>"), "unreadable"),
        (device(&instance("ip=#default")), "default"),
        (device(&instance("pcmk_host_map=n1")), "unreadable"),
        (format!("{template}<primitive id='d' template='t'/>"), "template"),
        (format!("{template}<primitive id='d' template='t'>{}</primitive>", instance("ip=own")), "own"),
        ("<primitive id='d' template='missing'/>".to_owned(), "unreadable"),
        (
            format!(
                "<clone id='c'><group id='g'>{DEVICE}{}</group>{}</clone>",
                instance("ip=g"),
                instance("ip=c")
            ),
            "g",
        ),
        ("<primitive id='d' class='stonith' type='fence_watchdog'/>".to_owned(), "watchdog"),
    ] {
        assert_eq!(verdict(&read("", &resources, &defaults)), expected, "{resources}");
    }
}

#[test]
fn the_target_role_is_inherited() {
    let stopped = meta("target-role=Stopped");
    let for_class = |class| {
        set(
            "meta_attributes",
            "",
            &format!("<rule><rsc_expression class='{class}'/></rule>"),
            "target-role=Stopped",
        )
    };
    for (resources, defaults, expected) in [
        (device(&stopped), String::new(), "disabled"),
        (format!("<group id='g'>{stopped}{DEVICE}</group>"), String::new(), "disabled"),
        (DEVICE.to_owned(), stopped.clone(), "disabled"),
        (device(&meta("target-role=Started")), stopped.clone(), "allowed"),
        (DEVICE.to_owned(), for_class("stonith"), "disabled"),
        (DEVICE.to_owned(), for_class("ocf"), "allowed"),
        (device(&meta("target-role=Paused")), String::new(), "unreadable"),
        (DEVICE.to_owned(), set("meta_attributes", "", "<rule/>", "resource-stickiness=1"), "allowed"),
    ] {
        let cib = read("", &resources, &format!("<rsc_defaults>{defaults}</rsc_defaults>"));
        assert_eq!(verdict(&cib), expected, "{resources} {defaults}");
    }
}

#[test]
fn constraints_decide_where_a_device_may_run() {
    const OPT_IN: &str = "symmetric-cluster=false";
    const PLAIN: &str = "<primitive id='d' template='t'/>";
    const SECOND: &str =
        "<group id='g'><primitive id='e' template='t'/><primitive id='d' template='t'/></group>";
    let at = |what: &str, score: &str| format!("<rsc_location id='l' {what} node='n1' score='{score}'/>");
    let ruled = |what: &str, rule: &str| {
        format!(
            "<rsc_location {what}><rule {rule}><expression attribute='rack' operation='defined'/></rule></rsc_location>"
        )
    };
    let until = |end: &str| {
        let rule = format!("<rule><date_expression operation='lt' end='{end}'/></rule>");
        format!("<rsc_location rsc='d' node='n1' score='-1'><lifetime>{rule}</lifetime></rsc_location>")
    };
    let in_set = |members: &str| {
        format!(
            "<rsc_location node='n1' score='5'><resource_set score='-1'>{members}</resource_set></rsc_location>"
        )
    };
    for (options, resources, constraints, expected) in [
        ("", PLAIN, at("rsc='d'", "-1"), "banned"),
        ("", PLAIN, at("rsc='d'", "-1") + &at("rsc='d'", "1"), "allowed"),
        ("", PLAIN, at("rsc='d'", "-INFINITY") + &at("rsc='d'", "INFINITY"), "banned"),
        ("", PLAIN, at("rsc='d'", "never"), "unreadable"),
        ("", PLAIN, at("rsc='other'", "never"), "allowed"),
        ("", PLAIN, until("2031-01-01"), "banned"),
        ("", PLAIN, until("2029-01-01"), "allowed"),
        ("", PLAIN, until("later"), "unreadable"),
        ("", PLAIN, at("rsc='t'", "-1"), "banned"),
        ("", PLAIN, at("rsc='d' role='Started'", "-1"), "banned"),
        ("", PLAIN, at("rsc='d' role='Promoted'", "-1"), "allowed"),
        ("", PLAIN, in_set("<resource_ref id='tagged'/>"), "banned"),
        ("", PLAIN, in_set("<resource_ref id='missing'/><resource_ref id='d'/>"), "unreadable"),
        ("", PLAIN, at("rsc-pattern='^d'", "-1"), "banned"),
        ("", PLAIN, at("rsc-pattern='!^d'", "-1"), "allowed"),
        ("", PLAIN, at("rsc-pattern='('", "-1"), "unreadable"),
        ("", SECOND, at("rsc-pattern='!^g'", "-1"), "allowed"),
        ("", SECOND, at("rsc='g'", "-1") + &at("rsc='d'", "5"), "banned"),
        ("", SECOND, at("rsc='g'", "5") + &at("rsc='d'", "-1"), "banned"),
        ("", SECOND, at("rsc='e'", "-1"), "allowed"),
        ("", PLAIN, ruled("rsc='d'", "score-attribute='ban'"), "banned"),
        ("", PLAIN, ruled("rsc='d'", "score-attribute='rack'"), "allowed"),
        ("", PLAIN, ruled("rsc='d'", "score-attribute='missing'"), "banned"),
        ("", PLAIN, ruled("rsc='d'", "score-attribute='word'"), "unreadable"),
        (
            "",
            PLAIN,
            ruled("rsc-pattern='^(.)$'", "score-attribute='fit-%1'") + &at("rsc='d'", "5"),
            "allowed",
        ),
        ("", PLAIN, ruled("rsc-pattern='^(d|e)'", "score-attribute='fit-%1'"), "unreadable"),
        (
            "",
            PLAIN,
            "<rsc_location rsc='d' node='n2' score='0' resource-discovery='exclusive'/>".to_owned(),
            "banned",
        ),
        ("node-health-strategy=migrate-on-red", PLAIN, String::new(), "banned"),
        ("node-health-strategy=progressive node-health-red=-1", PLAIN, at("rsc='d'", "1"), "allowed"),
        (OPT_IN, PLAIN, String::new(), "not opted in"),
        (OPT_IN, PLAIN, at("rsc='tagged'", "0"), "allowed"),
        (OPT_IN, SECOND, at("rsc='g'", "1"), "allowed"),
        ("symmetric-cluster=perhaps", PLAIN, String::new(), "unreadable"),
    ] {
        let resources = format!("<template id='t' class='stonith' type='fence_x'/>{resources}");
        let sections = format!(
            "<constraints>{constraints}</constraints><tags><tag id='tagged'><obj_ref id='d'/></tag></tags>"
        );
        assert_eq!(
            verdict(&read(options, &resources, &sections)),
            expected,
            "{options} {resources} {constraints}"
        );
    }
}

#[test]
fn an_unreadable_device_affects_only_the_nodes_that_it_may_be_for() {
    for (options, affects_n1) in [
        ("pcmk_host_map=n2:1,n3:2", false),
        ("pcmk_host_map=n2:1,n1:2", true),
        ("pcmk_host_list=n2 pcmk_delay_max=x", false),
        ("pcmk_host_list=n2 pcmk_delay_max=x pcmk_host_check=none", true),
        ("pcmk_delay_max=x", true),
    ] {
        let configuration = read("", &device(&instance(options)), "").configuration("n1");
        assert_eq!(configuration.unreadable["d"].may_fence("n1"), affects_n1, "{options}");
    }
}

#[test]
fn any_watchdog_timeout_but_zero_counts() {
    for (value, expected) in
        [("0", false), ("0s", false), ("3s", true), ("05", true), ("-1", true), ("x", true)]
    {
        let cib = read(&format!("stonith-watchdog-timeout={value}"), "", "");
        assert_eq!(cib.options.uses_watchdog, expected, "{value}");
    }
}

#[test]
fn resources_define_remote_nodes_and_guests() {
    let resources = format!(
        "<primitive id='r' class='ocf' provider='pacemaker' type='remote'/><primitive id='vm' class='ocf'>{}</primitive>",
        meta("remote-node=g")
    );
    let cib = read("", &resources, "");
    let kinds: Vec<_> = cib.nodes.iter().map(|node| (node.name.as_str(), node.kind)).collect();
    assert_eq!(kinds[1..], [("n2", NodeKind::Cluster), ("r", NodeKind::Remote), ("g", NodeKind::Guest)]);
    assert_eq!(cib.nodes[1].attributes.get("#site-name"), Ok(Some("west")));
    assert!(cib.devices.is_empty());
}

#[test]
fn a_level_matches_no_attribute_through_a_reference() {
    let text = "<configuration><nodes>
        <node id='1' uname='n1'><instance_attributes id='s'><nvpair id='p' name='rack' value='1'/></instance_attributes></node>
        <node id='2' uname='n2'><instance_attributes id-ref='s'/></node>
        <node id='3' uname='n3'><instance_attributes id='t'><nvpair id-ref='p'/></instance_attributes></node>
        </nodes><fencing-topology>
        <fencing-level id='l' index='1' target-attribute='rack' target-value='1' devices='d'/>
        </fencing-topology></configuration>";
    let cib = FencingCib::read(&Element::parse(text).unwrap(), &now()).unwrap();
    assert_eq!(["n1", "n2", "n3"].map(|node| cib.topology.levels(node).unwrap().len()), [1, 0, 0]);
}
