//! Passes a sample of each importer through the ways in which terminals, mail and Windows change text. The result
//! must be the same, or a message must name the cause.

use fencelab_cluster_suites::simulation::SeededDice;
use fencelab_peers::run;
use serde_json::json;

use crate::fixture::{Exit, Fixture};

/// A password in a command, which neither a result nor a message may have.
const SECRET: &str = "Kestrel4ward";
/// How many random combinations of changes each sample gets, after each change alone.
const COMBINATIONS: usize = 8;
/// The BER tag of an integer. An snmprec file gives each type as its tag.
const INTEGER: u8 = 2;
/// The BER tag of a string.
const OCTET_STRING: u8 = 4;

/// The kinds of files, which differ in what can be undone.
#[derive(Clone, Copy, Debug, PartialEq)]
enum SampleKind {
    Lines,
    Json,
    Recording,
}
use SampleKind::{Json, Lines, Recording};

/// One way in which text is changed.
#[derive(Clone, Copy)]
struct TextChange {
    name: &'static str,
    apply: fn(&str, &mut SeededDice) -> String,
    /// The kinds of files whose result must be the same after this change alone.
    undone_in: &'static [SampleKind],
    /// A word of the message that names the cause.
    cause: &'static str,
}

const ALL: &[SampleKind] = &[Lines, Json, Recording];
const PRINTED: &[SampleKind] = &[Lines, Json];

/// The changes in the order in which they happen: in the terminal, in a mail, and on Windows.
const CHANGES: [TextChange; 10] = [
    TextChange { name: "a prompt", apply: with_prompts, undone_in: ALL, cause: "shell" },
    TextChange { name: "colours", apply: with_colours, undone_in: PRINTED, cause: "codes" },
    TextChange { name: "a narrow terminal", apply: cut_at_a_column, undone_in: &[Lines], cause: "wrapped" },
    TextChange { name: "a mail client", apply: broken_between_words, undone_in: &[Lines], cause: "wrapped" },
    TextChange {
        name: "a greeting",
        apply: |text, _| format!("Hello,\n\n{text}"),
        undone_in: ALL,
        cause: "Hello",
    },
    TextChange {
        name: "indentation",
        apply: |text, dice| prefixed(text, dice.pick(&["    ", "\t"])),
        undone_in: ALL,
        cause: "indent",
    },
    TextChange {
        name: "a reply",
        apply: |text, dice| prefixed(text, dice.pick(&["> ", "> > "])),
        undone_in: ALL,
        cause: "quoted",
    },
    TextChange {
        name: "CR LF",
        apply: |text, _| text.replace("\r\n", "\n").replace('\n', "\r\n"),
        undone_in: PRINTED,
        cause: "ends of the lines",
    },
    TextChange {
        name: "CR LF twice",
        apply: |text, _| text.replace('\n', "\r\n"),
        undone_in: PRINTED,
        cause: "ends of the lines",
    },
    TextChange { name: "a mark", apply: |text, _| format!("\u{feff}{text}"), undone_in: ALL, cause: "mark" },
];

fn with_prompts(text: &str, dice: &mut SeededDice) -> String {
    let prompt = dice.pick(&[
        "admin@jump:~$ ",
        "[root@jump tmp]# ",
        "PS C:\\Users\\ann> ",
        "\x1b[?2004h\x1b]0;ann\x07\x1b[32mann@jump\x1b[0m:~$ ",
    ]);
    format!("{prompt}fetch -A {SECRET}\n{text}{prompt}\n")
}

/// Adds what bash prints before any output, and colours the first line.
fn with_colours(text: &str, _: &mut SeededDice) -> String {
    format!("\x1b[?2004l\r\x1b[1;34m{}", text.replacen('\n', "\x1b[0m\n", 1))
}

fn prefixed(text: &str, prefix: &str) -> String {
    text.split_inclusive('\n').map(|line| format!("{prefix}{line}")).collect()
}

/// Breaks each line that is longer than `width`. `find_break` gets the rest of the line and the width, and returns
/// where a piece ends and where the next one starts.
fn wrapped(text: &str, width: usize, find_break: fn(&str, usize) -> Option<(usize, usize)>) -> String {
    let mut output = String::new();
    for line in text.replace('\t', "    ").split_inclusive('\n') {
        let mut rest = line;
        while rest.trim_end().len() > width {
            let Some((piece_end, next_start)) = find_break(rest, width) else { break };
            output += &rest[..piece_end];
            output += "\n";
            rest = &rest[next_start..];
        }
        output += rest;
    }
    output
}

fn cut_at_a_column(text: &str, dice: &mut SeededDice) -> String {
    wrapped(text, dice.pick(&[72, 80, 100]), |_, width| Some((width, width)))
}

fn broken_between_words(text: &str, dice: &mut SeededDice) -> String {
    wrapped(text, dice.pick(&[72, 76, 78]), |line, width| {
        let start = line.len() - line.trim_start().len();
        let blank = line[..=width].rfind(' ').filter(|at| *at > start)?;
        Some((line[..blank].trim_end().len(), line.len() - line[blank..].trim_start().len()))
    })
}

/// What the program has made of a file.
struct ImportOutcome {
    result: Option<String>,
    messages: String,
}

/// Runs a command that reads the file `in`. Its result is what it prints, and the folder `dev`.
fn outcome(fixture: &Fixture, command: &str, bytes: &[u8]) -> ImportOutcome {
    std::fs::write(fixture.path("in"), bytes).unwrap();
    let ran = run(&mut fixture.command(command));
    let files = std::fs::read_dir(fixture.path("dev")).into_iter().flatten();
    let mut parts: Vec<String> =
        files.map(|file| std::fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    parts.sort();
    let result = parts.concat() + &ran.stdout;
    assert!(
        matches!(ran.code, Some(0 | 3)) && !(result.clone() + &ran.stderr).contains(SECRET),
        "{}",
        ran.text()
    );
    ImportOutcome { result: (ran.code == Some(0)).then_some(result), messages: ran.stderr }
}

/// Checks a sample in UTF-16, after each change alone, and after random combinations of changes.
fn check(kind: SampleKind, command: &str, sample: &str) {
    let fixture = Fixture::new();
    fixture.write("clean", sample);
    let clean = outcome(&fixture, command, sample.as_bytes());
    assert!(clean.result.as_ref().is_some_and(|result| !result.is_empty()), "{}", clean.messages);
    let units = || "\u{feff}".encode_utf16().chain(sample.encode_utf16());
    let encoded: [Vec<u8>; 2] =
        [units().flat_map(u16::to_le_bytes).collect(), units().flat_map(u16::to_be_bytes).collect()];
    for bytes in encoded {
        assert_eq!(outcome(&fixture, command, &bytes).result, clean.result, "UTF-16");
    }
    let mut failures = Vec::new();
    let single_changes = CHANGES.into_iter().map(Some);
    let random_combinations = std::iter::repeat_n(None, COMBINATIONS);
    for (seed, single_change) in (0_u64..).zip(single_changes.chain(random_combinations)) {
        let mut dice = SeededDice::new(seed << 32 | sample.len() as u64);
        let changes: Vec<TextChange> = match single_change {
            Some(change) => vec![change],
            None => CHANGES.into_iter().filter(|_| dice.below(3) == 0).collect(),
        };
        let text = changes.iter().fold(sample.to_owned(), |text, change| (change.apply)(&text, &mut dice));
        let changed = outcome(&fixture, command, text.as_bytes());
        let is_named = |change: &TextChange| {
            let names_it = |line: &&str| line.contains("in:") && line.contains(change.cause);
            changed.messages.lines().filter(names_it).any(|line| !clean.messages.contains(line))
        };
        let must_be_undone = single_change.is_some_and(|change| change.undone_in.contains(&kind));
        // A change that is undone in every kind of file cannot explain a difference.
        let is_explained = changes.iter().filter(|change| change.undone_in != ALL).any(is_named);
        let is_same = changed.result == clean.result;
        let is_acceptable = if must_be_undone { is_same } else { is_same || is_explained };
        // The lines with a prompt are dropped. That needs a warning, even if the result is the same.
        let prompt = changes.first().filter(|change| change.cause == "shell");
        let warns_if_needed = prompt.is_none_or(is_named);
        let passes = is_acceptable && warns_if_needed;
        if !passes {
            let names: Vec<&str> = changes.iter().map(|change| change.name).collect();
            failures.push(format!("seed {seed}, {names:?}:\n{}", changed.messages));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Returns the BER tag, the object and the value of each line of a PDU's walk.
fn objects(outlets: u32) -> Vec<(u8, String, String)> {
    let description =
        "APC Web/SNMP Management Card (MB:v3.9.2 PF:v3.7.3 PN:apc_hw02_aos_373.bin MN:AP7921 HR:B2)";
    let table = "1.3.6.1.4.1.318.1.1.12.3.3.1.1";
    let names = (1..=outlets).map(|n| {
        (OCTET_STRING, format!("{table}.2.{n}"), format!("server number {n} in the upper half, left feed"))
    });
    let states = (1..=outlets).map(|n| (INTEGER, format!("{table}.4.{n}"), (n % 2 + 1).to_string()));
    let last = (OCTET_STRING, "1.3.6.1.4.1.318.1.1.12.9.1.0".to_owned(), "hall 2".to_owned());
    std::iter::once((OCTET_STRING, "1.3.6.1.2.1.1.1.0".to_owned(), description.to_owned()))
        .chain(names)
        .chain(states)
        .chain([last])
        .collect()
}

fn snmprec(outlets: u32) -> String {
    objects(outlets).iter().map(|(tag, object, value)| format!("{object}|{tag}|{value}\n")).collect()
}

fn crawl(systems: u32) -> String {
    let link = |number| json!({"@odata.id": format!("/redfish/v1/Systems/{number}")});
    let system = |number| {
        let mut system = link(number);
        system["PowerState"] = "On".into();
        system["Description"] =
            "The server in the upper half of the rack, which has the left feed and the right one".into();
        let target = format!("/redfish/v1/Systems/{number}/Actions/ComputerSystem.Reset");
        system["Actions"] = json!({"#ComputerSystem.Reset": {"target": target}});
        system
    };
    let root = json!({"@odata.id": "/redfish/v1", "Systems": {"@odata.id": "/redfish/v1/Systems"}});
    let list =
        json!({"@odata.id": "/redfish/v1/Systems", "Members": Vec::from_iter((1..=systems).map(link))});
    format!("{:#}\n", json!(Vec::from_iter([root, list].into_iter().chain((1..=systems).map(system)))))
}

#[test]
fn walks() {
    for quote in ["\"", ""] {
        let line = |(tag, object, value): &(u8, String, String)| match *tag {
            OCTET_STRING => format!(".{object} = STRING: {quote}{value}{quote}\n"),
            _ => format!(".{object} = INTEGER: {value}\n"),
        };
        check(Lines, "import in", &objects(4).iter().map(line).collect::<String>());
    }
    check(Lines, "import in", &snmprec(4));
}

#[test]
fn measurements_and_boards() {
    for sample in [
        include_str!("../../../../stack/fabric/tests/data/tools/qperf-rdma.txt"),
        include_str!("../../../../stack/fabric/tests/data/tools/send-lat.txt"),
        include_str!("../../../../stack/fabric/tests/data/tools/send-bw-ud-all.txt"),
        include_str!("../../../../stack/fabric/tests/data/tools/read-bw.json"),
        "mc_setbmc 0x20\nmc_add 0x20 32 has-device-sdrs 0x1 4 15 0xdf 0x2a2 0x100\n",
    ] {
        check(Lines, "import in", sample);
    }
}

#[test]
fn crawls_archives_and_reports() {
    check(Json, "import in --folder dev --force", &crawl(1));
    let text = "Outlet 3 is on, and so are all the other outlets of the left feed and of the right feed";
    let entry = json!({
        "startedDateTime": "2026-01-02T03:04:05Z",
        "request": {"method": "GET", "url": "http://pdu/status", "headers": []},
        "response": {"status": 200, "headers": [], "content": {"text": text}},
    });
    check(Json, "import in", &format!("{:#}\n", json!({"log": {"entries": [entry]}})));
    let fixture = Fixture::new();
    fixture
        .run("test apc/rpdu --agent builtin:fence_apc_snmp --suite conformance --action off --json report")
        .assert_success();
    check(Json, "compare in clean", &fixture.read("report"));
}

#[test]
fn recordings_of_consoles() {
    for sample in [
        include_str!("../../../../recorder/tests/recorder/consoles/putty.log"),
        include_str!("../../../../recorder/tests/recorder/consoles/shell-with-telnet.typescript"),
        include_str!("../../../../recorder/tests/recorder/consoles/agent-first-ssh-contact.log"),
        include_str!("../../../../recorder/tests/recorder/consoles/prompts.cast"),
        include_str!("../../../../recorder/tests/recorder/consoles/mitm.log"),
    ] {
        check(Recording, "import in", sample);
    }
}

#[test]
fn text_that_has_lost_its_line_breaks_or_its_heading_is_never_misread_silently() {
    let fixture = Fixture::new();
    let latency = "tcp_lat:\n    latency = 31.2 us\n";
    let table = "#bytes #iterations BW peak[Gb/sec] BW average[Gb/sec] MsgRate[Mpps]\n4096 5000 92.50 92.50 2.822876\n------\n";
    let run = format!("RDMA_Write BW Test\nNumber of qps : 1\nConnection type : RC\n------\n{table}");
    for (text, code, words) in [
        (
            ".1.3.6.1.2.1.1.7.0 = INTEGER: 72\n.1.3.6.1.2.1.2.2.1.7.1 = INTEGER: up(1) .1.3.6.1.2.1.2.2.1.7.2 = INTEGER: down(2)\n"
                .to_owned(),
            Exit::Success,
            "several objects",
        ),
        (format!("{latency}\n    latency = 2.1 us\n"), Exit::Success, "heading of their test is missing"),
        ("tcp_bw:\n bw = 1.17 GB/sec tcp_lat:\n latency = 31 us\n".to_owned(), Exit::Input, "bw is not a positive number"),
        (format!("{latency}node2: rc_lat:\nnode2:     latency = 2.1 us\n"), Exit::Success, "is ignored"),
        (format!("{run}{table}"), Exit::Input, "the lines that name the test"),
        (format!("{run}{}", prefixed(&run, "node2: ")), Exit::Success, "is ignored"),
    ] {
        fixture.write("in", &text);
        fixture.run("import in").assert_exit(code).assert_prints(words);
    }
    let log = "2026-01-02 03:04:04,000 INFO: Running command: /usr/bin/telnet\n\
               2026-01-02 03:04:05,000 DEBUG: Received: apc>\n2026-01-02 03:04:06,000 DEBUG: Sent: 4\r\n\n";
    let [clean, signed] = [log.to_owned(), format!("{log}\nRegards,\nthe night shift\n")]
        .map(|text| outcome(&fixture, "import in", text.as_bytes()).result.unwrap());
    assert_eq!(signed, clean);
}

#[test]
fn a_slip_in_a_crawl_is_refused_with_its_line() {
    let fixture = Fixture::new();
    let text = crawl(1);
    let line = text.lines().position(|line| line.contains("\"On\"")).unwrap() + 1;
    fixture.write("in", text.replace("\"On\"", "NaN"));
    fixture
        .run("import in --folder dev")
        .assert_exit(Exit::Input)
        .assert_prints(&format!("from line {line}: expected value"));
}

#[test]
fn a_device_that_emulate_would_refuse_is_not_written() {
    let fixture = Fixture::new();
    for text in [snmprec(1025), crawl(1025)] {
        fixture.write("in", &text);
        fixture
            .run("import in --folder dev")
            .assert_exit(Exit::Input)
            .assert_prints("`emulate` would refuse it");
        assert!(!fixture.path("dev").exists());
    }
}

#[test]
fn of_ribcl_only_the_password_is_masked() {
    let fixture = Fixture::new();
    let declaration = "<?xml version=\"1.0\"?>\r\n";
    let turns = [
        ("client", declaration),
        ("server", &format!("{declaration}<RIBCL VERSION=\"2.22\"/>\n")),
        ("client", "<RIBCL VERSION=\"2.0\">\r\n"),
        ("client", &format!("<LOGIN USER_LOGIN = \"lab\" PASSWORD = \"{SECRET}\">\r\n")),
        ("client", "<SERVER_INFO MODE = \"write\"><HOLD_PWR_BTN TOGGLE=\"yes\" />\r\n"),
        ("server", "<RESPONSE STATUS=\"0x0000\"/>\n"),
    ];
    let log = turns
        .map(|(side, text)| format!("0.5 {side} 0x{}\n", data_encoding::HEXLOWER.encode(text.as_bytes())));
    for command in ["import in", "import in --link ribcl"] {
        let result = outcome(&fixture, command, log.concat().as_bytes()).result.unwrap();
        assert!(result.contains("HOLD_PWR_BTN") && result.contains("USER_LOGIN"), "{result}");
    }
}
