//! Tests of importing the inventories of labgrid and SONiC.

use super::*;

const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored/labgrid");

fn variables() -> EnvVariables {
    let all = [("LAB_RACK", "7"), ("LG_RACK", "7"), ("LG_DOMAIN", "lab"), ("LG_HOSTNAME", "desk.lab")];
    all.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
}

/// Returns the sorted lines `NODE|ADDRESS|OUTLET` of a draft.
fn feeds(draft: &str) -> Vec<String> {
    let draft: toml::Table = draft.parse().unwrap();
    let mut lines = Vec::new();
    for (name, node) in draft["node"].as_table().unwrap() {
        for feed in node["feeds"].as_array().unwrap() {
            lines.push(format!(
                "{name}|{}|{}",
                feed["device"].as_str().unwrap(),
                feed["outlet"].as_str().unwrap()
            ));
        }
    }
    lines.sort();
    lines
}

/// Imports a file, beside which `other.yaml` has the second text.
fn import(text: &str, other: &str) -> Result<String, String> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("lab.yaml"), text).unwrap();
    std::fs::write(folder.path().join("other.yaml"), other).unwrap();
    draft_with(&folder.path().join("lab.yaml"), &variables()).map_err(|error| match error {
        Error::Input(what) => what,
        error => panic!("{error}"),
    })
}

fn port(host: &str) -> String {
    format!("board:\n  NetworkPowerPort:\n    model: apc\n    index: 1\n    host: {host}\n")
}

#[test]
fn the_feeds_are_those_that_labgrid_finds() {
    for name in ["features", "environment"] {
        let stored = std::fs::read_to_string(format!("{STORED}/{name}.feeds")).unwrap();
        let mut stored: Vec<&str> = stored.lines().collect();
        stored.sort_unstable();
        let draft = draft_with(Path::new(&format!("{STORED}/{name}.yaml")), &variables()).unwrap();
        assert_eq!(feeds(&draft), stored);
        let places = if name == "features" { stored.len() } else { 1 };
        assert_eq!(draft.matches("reserve = \"labgrid:").count(), places);
    }
}

#[test]
fn an_environment_includes_other_files() {
    let other = "NetworkPowerPort: {model: apc, host: !template pdu-$LG_RACK, index: 3}";
    let draft = import("targets:\n  main:\n    resources: !include other.yaml\n", other).unwrap();
    assert_eq!(feeds(&draft), ["main|pdu-7|3"]);
}

#[test]
fn merged_keys_and_comments_with_one_sign_are_still_read() {
    let text = "# A rack\nusual: &usual {model: apc, host: pdu, index: 1}\nboard:\n  NetworkPowerPort: {index: 2, <<: *usual}";
    assert_eq!(feeds(&import(text, "").unwrap()), ["board|pdu|2"]);
}

#[test]
fn what_is_not_defined_is_an_error_with_its_name() {
    for (text, words) in [
        (
            port("pdu-{{ env['RACK'] }}"),
            "line 5 of lab.yaml uses something that is not defined, probably `RACK`",
        ),
        (port("pdu-{{ rack }}"), "`rack`"),
        (port("{{ 'pdu-' ~ rack }}"), "`rack`"),
        (port("{{ 'pdu-' + env.RACK }}"), "`RACK`"),
        (port("{{ 'pdu-%s' % rack }}"), "`rack`"),
        (port("{{ 'pdu-{}'.format(rack) }}"), "`rack`"),
        (port("pdu{{ rack|upper }}"), "`rack`"),
        (port("pdu{{ rack|int }}"), "`rack`"),
        (port("pdu{{ [rack]|join }}"), "`rack`"),
        (port("{{ env.get('RACK') }}"), "`env.get`"),
        (port("{{ 'pdu-' ~ env.get('RACK') }}"), "`env.get`"),
        (port("''"), "has no `host`"),
        ("# for n in racks\n# endfor".to_owned(), "`racks`"),
        ("# if rack\n# endif".to_owned(), "`rack`"),
        ("# include 'other.yaml'".to_owned(), "line 2 of other.yaml"),
        ("# include 'absent.yaml'".to_owned(), "absent.yaml"),
        ("targets: !include absent.yaml".to_owned(), "absent.yaml"),
        ("targets: !template $LG_NONE".to_owned(), "`$LG_NONE` is not defined"),
        ("targets: !template $LAB_RACK".to_owned(), "`$LAB_RACK` is not defined"),
        ("targets: !secret x".to_owned(), "`!secret`"),
        ("targets: {main: {resources: {RemotePlace: {name: x}}}}".to_owned(), "the exporter file"),
        ("\n{{ 'open }}".to_owned(), "line 2 of lab.yaml"),
    ] {
        let error = import(&text, "\n{{ rack }}").expect_err(&text);
        assert!(error.contains(words), "{text}: {error}");
    }
}

#[test]
fn input_past_a_limit_is_refused() {
    let doubled = |level: usize| format!("a{level}: &a{level} [*a{0}, *a{0}]\n", level - 1);
    let bomb = format!("a0: &a0 [x]\n{}", (1..60).map(doubled).collect::<String>());
    let link = |level: usize| format!("a{level}: &a{level} [*a{}]\n", level - 1);
    let chain = format!("a0: &a0 [x]\n{}", (1..20_000).map(link).collect::<String>());
    for (text, other, words) in [
        (format!("a:\n{}x", "- ".repeat(100_000)), "", "64 levels"),
        (format!("a: {}", "[".repeat(100)), "", "64 levels"),
        (format!("{{{{ {} }}}}", "(".repeat(100_000)), "", "64 levels"),
        (format!("{{{{ 1{} }}}}", "|abs".repeat(100_000)), "", "500 tokens"),
        (format!("# if 0\n{}# endif", "#elif 0\n".repeat(20_000)), "", "no outlet"),
        (
            "# set n = namespace(s=[])\n# for i in range(90000)\n# set n.s = [n.s]\n# endfor".to_owned(),
            "",
            "no outlet",
        ),
        (bomb, "", "16 MiB"),
        (chain, "", "16 MiB"),
        (
            "targets: !include other.yaml".to_owned(),
            "[!include other.yaml, !include other.yaml]",
            "64 levels",
        ),
        ("# for a in range(9999)\n# for b in range(9999)\n# endfor\n# endfor".to_owned(), "", "steps"),
        ("{{ '%999999999999d' % 1 }}".to_owned(), "", "template"),
        ("{{ '{:999999999999}'.format(1) }}".to_owned(), "", "wider than"),
        ("# include 'other.yaml'".to_owned(), "# include 'other.yaml'", "recursion"),
    ] {
        let error = import(&text, other).unwrap_err();
        assert!(error.contains(words) && error.len() < 400, "{words}: {error}");
    }
}

#[test]
fn names_that_look_alike_are_one_node() {
    let links = "StartDevice,StartPort,EndDevice\npdu-1,3,sw 1\npdu-2,4,\u{a0}sw\u{a0}1\u{200b}\u{a0}\n";
    assert_eq!(feeds(&import(links, "").unwrap()), ["sw 1|pdu-1|3", "sw 1|pdu-2|4"]);
}

#[test]
fn control_characters_are_escaped() {
    let draft = import(&port(r#""a\x7f\e\u202e\"\\b""#), "").unwrap();
    assert!(draft.is_ascii() && !draft.contains(['\x7f', '\x1b']));
    assert_eq!(feeds(&draft), ["board|a\x7f\x1b\u{202e}\"\\b|1"]);
}

#[test]
fn yaml_may_mention_the_columns_of_sonic() {
    for line in ["# startdevice is the name in SONiC", "## a,StartDevice,StartPort", "x: [a, StartDevice, b]"]
    {
        assert_eq!(feeds(&import(&format!("{line}\n{}", port("pdu")), "").unwrap()), ["board|pdu|1"]);
    }
}

#[test]
fn different_paths_at_one_host_are_different_devices() {
    let node =
        |(name, path): (&str, &str)| port(&format!("http://gw/{path}/{{index}}")).replace("board", name);
    let draft = import(&[("a", "left"), ("b", "right"), ("c", "left")].map(node).concat(), "").unwrap();
    assert_eq!(feeds(&draft), ["a|gw|1", "b|gw/2|1", "c|gw|1"]);
    assert!(draft.contains("# Warning") && !draft.contains("right"), "{draft}");
}

#[test]
fn an_invalid_byte_is_refused_only_in_a_value() {
    let table = "StartDevice,StartPort,EndDevice,Note\npdu,1,a,K\u{fffd}ln\n";
    assert!(import(table, "").is_ok());
    assert!(import(&port("pdu # K\u{fffd}ln"), "").is_ok());

    for (text, line) in [(format!("{table}pdu,2,k\u{fffd}ln\n"), 3), (port("k\u{fffd}ln"), 5)] {
        let error = import(&text, "").unwrap_err();
        assert!(
            error.contains(&format!("lab.yaml: line {line}")) && error.contains("not valid UTF-8"),
            "{error}"
        );
    }
}
