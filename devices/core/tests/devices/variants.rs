//! Tests of variants: how they change a description, their errors, and the habits of terminals and web servers.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::quirk::Quirk;
use fencelab_devices::variant::DeviceVariant;
use fencelab_devices::{DeviceSpec, Error, ParsedDescription, Power, SourceBasis};

use crate::support::terminal::{TestTerminal, s};

const CONSOLE: &str = r#"
format = "1.0"
[device]
vendor = "ACME"
model = "Console"
provenance = { kind = "described", from = ["this test"] }
[plant]
plugs = { count = 2 }
[face.console]
over = ["ssh"]
words = { on = "ON", off = "OFF" }
welcome = "ACME v1\n"
[[face.console.mode]]
name = "top"
prompt = '{{ ps1|default("acme> ") }}'
command = [
  { name = "state", match = 'state (?<plug>\S+)', say = "{{ plug.shows }}\n" },
  { name = "off", match = 'off (?<plug>\S+)', say = "ok\n", orders = "off" },
  { name = "prompt", match = 'PS1=(?<ps1>.*)', harmless = true },
  { name = "help", match = 'help', harmless = true },
]
"#;

const HEAD: &str = "[[variant]]\nname = 'v2'\nwhat = 'differs'\nsource = 'this test'\nagent = 'succeeds'\n";

fn load(text: String, shape: &str) -> Result<Arc<DeviceSpec>, Error> {
    ParsedDescription::parse(Path::new("device.toml"), text, Path::new("."))?.shaped(&shape.parse().unwrap())
}

/// Returns a terminal at the console with these keys in a variant.
fn varied(keys: &str) -> TestTerminal {
    TestTerminal::at(load(format!("{CONSOLE}{HEAD}{keys}"), "variant=v2").unwrap(), 0)
}

fn corpus() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus")
}

#[test]
fn a_variant_changes_only_what_it_names() {
    let keys = r#"
        replaces = { "v1" = "v2" }
        removes = ["face.console.mode.top.command.help"]
        face.console.words.on = "up"
        [[variant.face.console.mode]]
        name = "top"
        command = [{ name = "off", say = "done\n" }, { match = "off 2", say = "locked\n", harmless = false }]
    "#;
    let mut terminal = varied(keys);
    assert_eq!(terminal.connect(Some("lab")), "ACME v2\r\nacme> ");
    assert_eq!(terminal.type_text("state 1\n"), "state 1\r\nup\r\nacme> ");
    assert_eq!(terminal.type_text("off 1\n"), "off 1\r\ndone\r\nacme> ");
    assert_eq!(terminal.type_text("off 2\n"), "off 2\r\nlocked\r\nacme> ");
    assert_eq!((terminal.power("1"), terminal.power("2")), (Some(Power::Off), Some(Power::On)));
    assert_eq!(terminal.type_text("state 1\n"), "state 1\r\nOFF\r\nacme> ");
    assert!(terminal.type_text("help\n").contains("Invalid command"));

    let described = load(format!("{CONSOLE}{HEAD}{keys}"), "").unwrap();
    assert_eq!(described.variant, None);
    assert_eq!(TestTerminal::at(described, 0).connect(Some("lab")), "ACME v1\r\nacme> ");
}

#[test]
fn a_rule_of_a_variant_has_its_source_and_other_shapes_apply_to_it() {
    let keys = "face.console.rule = [{ on = { command = 'off' }, done = false }]";
    let spec = load(format!("{CONSOLE}{HEAD}{keys}"), "plugs=9,variant=v2").unwrap();
    let mut terminal = TestTerminal::at(spec, 0);
    terminal.connect(Some("lab"));
    assert_eq!(terminal.type_text("off 9\n"), "off 9\r\nok\r\nacme> ");
    assert_eq!(terminal.power("9"), Some(Power::On));
}

#[test]
fn lint_reports_each_wrong_variant() {
    let echo = "face.console.echo = false\n";
    for (variant, expected) in [
        (HEAD.replace("source = 'this test'\n", "") + echo, "missing field `source`"),
        (HEAD.replace("this test", " ") + echo, "has no source"),
        (HEAD.replace("v2", "V 2") + echo, "has a wrong name"),
        (HEAD.replace("succeeds", "works") + echo, "unknown variant `works`"),
        (format!("{HEAD}basis = 'tolerated'\n{echo}"), "cannot bind another"),
        (format!("{HEAD}seen-on.product = 'P8'\n{echo}"), "but was not seen"),
        (HEAD.to_owned(), "changes nothing"),
        ([HEAD, echo, HEAD, echo].concat(), "is defined twice"),
        (format!("{HEAD}face.console.eco = false"), "did you mean `echo`?"),
        (format!("{HEAD}replaces = {{ v9 = 'v2' }}"), "replaces `v9`, which the description does not have"),
        (format!("{HEAD}removes = ['face.console.login']"), "removes `face.console.login`, which"),
        (
            format!("{HEAD}face.console.mode = [{{ name = 'top', command = [{{ match = 'zap' }}] }}]"),
            "the command `zap` does not say whether it changes power",
        ),
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("device.toml"), format!("{CONSOLE}{variant}")).unwrap();
        let errors: Vec<String> = DeviceSpec::lint(folder.path()).iter().map(ToString::to_string).collect();
        assert!(matches!(errors.as_slice(), [error] if error.contains(expected)), "{variant}: {errors:?}");
    }
}

#[test]
fn a_common_variant_fits_only_a_device_with_its_protocol_and_keys() {
    let error = |shape| load(CONSOLE.to_owned(), shape).err().map(|error| error.to_string());
    assert_eq!(error("variant=no-echo"), None);
    assert!(error("variant=no-eco").unwrap().contains("did you mean `no-echo`?"));
    assert!(error("variant=slow-login").unwrap().contains("has no variant `slow-login`"));
    assert!(error("variant=chunked").unwrap().contains("has no variant `chunked`"));
}

#[test]
fn each_common_variant_loads_and_is_documented() {
    let mut rows = Vec::new();
    for (face, DeviceVariant { name, what, agent, source, basis, seen_on, .. }) in DeviceVariant::common() {
        let face = face.unwrap_or("any");
        let id = match face {
            "any" if name == "hung-guest" => "ibm/bladecenter",
            "any" => "vmware/vcenter-rest",
            "console" if name == "translated" => "libvirt/virsh",
            "console" => "ibm/rsa2",
            "http" if name == "token-expires" => "openstack/nova",
            "http" => "docker/engine",
            "redfish" => "generic/redfish",
            "ipmi" => "generic/ipmi-2.0",
            _ => "tripplite/poweralert",
        };
        let shape = format!("variant={name}").parse().unwrap();
        DeviceSpec::load_shaped(&corpus().join(id), &shape).unwrap_or_else(|error| panic!("{name}: {error}"));
        let (duty, basis) = (agent.name(), basis.name());
        let product = seen_on.as_ref().map_or("–", |seen| &seen.product);
        rows.push(format!("| `{name}` | {face} | {what} | {duty} | {source} | {basis} | {product} |"));
    }
    let page = include_str!("../../../VARIANTS.md");
    assert_eq!(page.lines().filter(|line| line.starts_with("| `")).collect::<Vec<_>>(), rows);
}

#[test]
fn a_hung_guest_must_be_fenced_only_by_a_device_with_a_hard_stop() {
    for (id, expected) in [
        ("generic/redfish", Some("succeeds")),
        ("generic/ipmi-2.0", Some("succeeds")),
        ("libvirt/virsh", Some("succeeds")),
        ("openstack/nova", Some("may-fail")),
        ("apc/rpdu", None),
    ] {
        let spec = DeviceSpec::load_shaped(&corpus().join(id), &"variant=hung-guest".parse().unwrap());
        let variant = spec.ok().and_then(|spec| spec.variant.clone());
        assert_eq!(variant.map(|variant| variant.agent.name()), expected, "{id}");
    }
}

#[test]
fn a_namesake_is_listed_and_read_but_never_switched() {
    let list = r#"{ match = 'list', say = "{% for p in plugs %}{{ p.id }}/{{ p.vm }}/{{ p.shows }} {% endfor %}" },"#;
    let text = CONSOLE
        .replace("[plant]\n", "[plant]\nsame-names = 'the manual'\n")
        .replace("[face.console]\n", "[face.console]\nplug = { vm = 'vm{n}' }\n")
        .replace("command = [\n", &format!("command = [\n{list}\n"));
    let spec = load(text, "variant=namesake-first").unwrap();
    assert_eq!(spec.variant.as_ref().unwrap().source, "the manual");
    let mut terminal = TestTerminal::at(spec, 0);
    terminal.connect(Some("lab"));

    assert!(terminal.type_text("off vm3\n").contains("ok"));
    terminal.sleep(s(60));

    assert!(terminal.type_text("list\n").contains("1/vm3/OFF 1/vm1/ON 2/vm4/OFF 2/vm2/ON"));
    assert!(terminal.type_text("state vm3\n").contains("OFF"));
    assert!(terminal.type_text("state 1\n").contains("ON"));
}

#[test]
fn states_are_translated_until_the_client_sets_an_english_locale() {
    let text = CONSOLE.replace("[face.console]\n", "[face.console]\ntranslates = 'the manual'\n");
    let mut terminal = TestTerminal::at(load(text, "variant=translated").unwrap(), 0);
    terminal.connect(Some("lab"));

    assert!(terminal.type_text("state 1\n").contains("laufend"));
    assert!(terminal.type_text("LC_ALL=C state 1\n").contains("\nON"));
}

#[test]
fn what_was_seen_names_its_product_and_only_devices_that_have_it() {
    let quirks = Quirk::all().iter().map(|it| (format!("quirk={}", it.name), it.basis, &it.seen_on));
    let variants =
        DeviceVariant::common().map(|(_, it)| (format!("variant={}", it.name), it.basis, &it.seen_on));

    for (shape, basis, seen_on) in quirks.chain(variants) {
        assert_eq!(seen_on.is_some(), basis == SourceBasis::Seen, "{shape}");
        for id in seen_on.iter().flat_map(|seen| &seen.devices) {
            let spec = DeviceSpec::load_shaped(&corpus().join(id), &shape.parse().unwrap()).unwrap();
            assert_eq!(spec.id, *id, "{shape}");
        }
    }
}

#[test]
fn each_variant_of_the_corpus_states_its_basis() {
    let folders = fencelab_devices::corpus::folders(&corpus()).unwrap();
    let files = folders.iter().map(|folder| folder.path.join("device.toml"));
    for file in files.chain([Path::new(env!("CARGO_MANIFEST_DIR")).join("src/variants.toml")]) {
        let table: toml::Table = std::fs::read_to_string(&file).unwrap().parse().unwrap();
        for variant in table.get("variant").and_then(toml::Value::as_array).into_iter().flatten() {
            assert!(variant.get("basis").is_some(), "{}: {}", file.display(), variant["name"]);
        }
    }
}

#[test]
fn a_terminal_echoes_as_its_description_says() {
    for (habits, typed, shown) in [
        ("repeats-line = true", "state 1\n", "state 1\r\nstate 1\r\nON\r\nacme> "),
        (
            "before-prompt = '(', after-prompt = ')', after-line = '!'",
            "state 1\n",
            "state 1\r\n!ON\r\n(acme> )",
        ),
        ("wrap = 'break', width = 10", "state 1\n", "stat \re 1\r\nON\r\nacme> "),
        ("wrap = 'redraw', width = 14", "state 1\n", "state 1\r\nON\r\nacme> "),
        ("wrap = 'redraw', width = 13", "state 1\n", "state 1 \r\x1b[Aacme> state \x1b[K1\r\nON\r\nacme> "),
        ("wrap = 'scroll', width = 12", "state", "stat\r< state"),
    ] {
        let mut terminal = varied(&format!("face.console.terminal = {{ {habits} }}"));
        terminal.connect(Some("lab"));
        assert_eq!(terminal.type_text(typed), shown, "{habits}");
    }
}

#[test]
fn input_that_comes_too_soon_is_lost() {
    let mut terminal = varied("face.console.terminal.deaf = { after = 'ok', for = '1s' }");
    terminal.connect(Some("lab"));
    terminal.type_text("off 1\n");
    assert_eq!(terminal.type_text("off 2\n"), "");
    terminal.sleep(s(1));
    assert_eq!(terminal.type_text("state 2\n"), "state 2\r\nON\r\nacme> ");
}

#[test]
fn a_notice_may_be_in_latin_1_and_a_shell_may_take_its_prompt_from_the_client() {
    let greeting = |habits: &str| {
        let TestTerminal { mut device, peer, .. } =
            varied(&format!("face.console.terminal = {{ {habits} }}"));
        device.connect_shell(Duration::ZERO, 0, peer, Some("lab"), Some("$"));
        device.take_output(Duration::ZERO).into_iter().flat_map(|output| output.bytes).collect::<Vec<u8>>()
    };
    assert_eq!(greeting("notice = 'ö', latin-1 = true"), b"\xf6ACME v1\r\nacme> ");
    assert_eq!(greeting("takes-ps1 = true"), b"ACME v1\r\n$");
}

#[test]
fn a_web_server_has_the_habits_of_its_variant() {
    let answer = |id: &str, variant: &str, request: &str| {
        let shape = format!("variant={variant}").parse().unwrap();
        let mut client = TestTerminal::at(DeviceSpec::load_shaped(&corpus().join(id), &shape).unwrap(), 0);
        client.connect(None);
        (client.type_text(&format!("{request}\r\nHost: device\r\n\r\n")), client.over)
    };
    let root = "GET /redfish/v1/ HTTP/1.1";
    let strict =
        |accept| answer("generic/redfish", "strict-accept", &format!("{root}\r\nAccept: {accept}")).0;
    assert!(strict("*/*").starts_with("HTTP/1.1 406 "));
    assert!(strict("Application/JSON").starts_with("HTTP/1.1 200 "));
    assert!(
        answer("vmware/vcloud", "strict-accept", "POST /api/sessions HTTP/1.1")
            .0
            .starts_with("HTTP/1.1 406 ")
    );
    for (id, request) in [("generic/redfish", root), ("docker/engine", "GET /v1.24/containers/json HTTP/1.1")]
    {
        let (text, is_closed) = answer(id, "chunked", request);
        assert!(
            text.contains("\r\ncontent-type: ") && text.ends_with("\r\n0\r\n\r\n") && !is_closed,
            "{text}"
        );
        assert!(answer(id, "no-keep-alive", request).1, "{id}");
    }
}
