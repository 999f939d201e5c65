//! Each test cleans a recording with made-up private data, and lets the audit search the result.

use std::time::Duration;

use fencelab_base::hex;
use fencelab_secrets::http;
use fencelab_transcript::{
    ActionMark, DeviceIdentity, EventKind, LinkInfo, MessageBody, Side, Transcript, TranscriptEvent,
    TranscriptHeader,
};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::audit::OriginalSearch;
use super::table::ReplacementTable;
use super::*;

fn transcript(events: Vec<TranscriptEvent>) -> Transcript {
    Transcript {
        header: TranscriptHeader::new(DeviceIdentity::new("ACME", "P8"), LinkInfo::new("any", "tcp", 1)),
        events,
    }
}

fn say(from: Side, text: &str) -> TranscriptEvent {
    TranscriptEvent::say_text(Duration::ZERO, 1, from, text)
}

fn message(from: Side, protocol: &str, value: Value) -> TranscriptEvent {
    TranscriptEvent::say_object(Duration::ZERO, 1, from, protocol, value)
}

fn cleaning(events: Vec<TranscriptEvent>) -> Cleaning {
    let documents = [("a.jsonl".to_owned(), RecordedDocument::Transcript(Box::new(transcript(events))))];
    let mut survey = PrivacySurvey::default();
    survey.accept("ACME");
    Cleaning::new(&documents, survey, DeviceNeed::Possible)
}

/// Replaces all that is private or not understood.
fn cleaned(events: Vec<TranscriptEvent>) -> (Vec<TranscriptEvent>, CleanDocuments) {
    let original = transcript(events.clone());
    let clean = cleaning(events).finish(&[]).unwrap();
    let RecordedDocument::Transcript(new) = &clean.documents[0].1 else { panic!() };
    assert_ne!(**new, original);
    let survivors = OriginalSearch::new(clean.replacements()).survivors(new.canonical().as_bytes());
    assert!(survivors.is_empty(), "{survivors:?}\n{new}");
    (new.events.clone(), clean)
}

/// Returns the texts about which the user would be asked.
fn questions(events: Vec<TranscriptEvent>) -> Vec<String> {
    let cleaning = cleaning(events);
    let needed = cleaning.unknown().into_iter().filter(|text| text.need == DeviceNeed::Possible);
    needed.map(|text| text.value.to_string()).collect()
}

fn walk(variables: Value) -> Vec<TranscriptEvent> {
    vec![message(Side::Device, "snmp", json!({"pdu": "response", "id": 0, "vars": variables}))]
}

fn cleaned_crawl(crawl: Value, survey: PrivacySurvey) -> Value {
    let documents = [("crawl".to_owned(), RecordedDocument::Crawl(crawl))];
    match Cleaning::new(&documents, survey, DeviceNeed::Possible).finish(&[]).unwrap().documents.remove(0).1 {
        RecordedDocument::Crawl(crawl) => crawl,
        other => panic!("{other:?}"),
    }
}

fn said(events: &[TranscriptEvent], side: Side) -> String {
    let text = |event: &TranscriptEvent| match &event.kind {
        EventKind::Say { from, body: MessageBody::Text(text) } if *from == side => Some(text.clone()),
        _ => None,
    };
    events.iter().filter_map(text).collect()
}

fn body(event: &TranscriptEvent) -> &Value {
    let EventKind::Say { body: MessageBody::Object { value, .. }, .. } = &event.kind else {
        panic!("{event:?}")
    };
    value
}

fn table_of(words: &[&str]) -> ReplacementTable {
    let mut survey = PrivacySurvey::default();
    words.iter().for_each(|word| survey.replace(word));
    ReplacementTable::new(survey.conclude().0, std::iter::empty())
}

#[test]
fn a_value_is_replaced_and_audited_in_every_spelling() {
    let table =
        table_of(&["Zürich Ost", "KQ71ZP0042", "10.77.0.5", "3c:ec:ef:12:34:56", "fd12:3456::9", "mail"]);
    let search = OriginalSearch::new(table.entries().iter());
    for (old, new) in [
        ("ILOKQ71ZP0042 kq71zp0042", "ILOXX00XX0001 xx00xx0001"),
        ("Z%C3%BCrich+Ost", "Xxxxxxx+Xxa"),
        (r"Z\u00fcrich Ost", "Xxxxxxx Xxa"),
        ("4b51 3731 5a50 3030 3432", "5858 3030 5858 3030 3031"),
        ("S1E3MVpQMDA0Mg==", "WFgwMFhYMDAwMQ=="),
        ("3C-EC-EF-12-34-56 nic_3cecef123456", "00-00-5E-00-53-01 nic_00005e005301"),
        ("3cec.ef12.3456", "0000.5e00.5301"),
        ("[FD12:3456:0:0:0:0:0:9]:443", "[2001:db8::101]:443"),
        (
            "10.77.0.5:23 010.077.000.005 ip-10-77-0-5 10.77.0.50",
            "192.0.2.5:23 192.000.002.005 ip-192-0-2-5 10.77.0.50",
        ),
        ("0a4d0005", "c0000205"),
        ("\x1b[1mMAIL\x1b[0m email mail", "\x1b[1mXXXA\x1b[0m email xxxa"),
    ] {
        assert_eq!(table.replace_text(old), new);
        assert!(!search.survivors(old.as_bytes()).is_empty(), "{old}");
        assert!(search.survivors(new.as_bytes()).is_empty(), "{new}");
    }
}

#[test]
fn an_id_of_a_cloud_keeps_its_type() {
    let new = |word| table_of(&[word]).entries()[0].new.clone();
    assert_eq!(new("i-4f2a9c01"), PrivateValue::Word(b"i-0a0a0a01".to_vec()));
    assert_eq!(new("j-smithson"), PrivateValue::Word(b"x-xxxxxxxa".to_vec()));
}

#[test]
fn a_console_keeps_its_columns_and_its_states() {
    let mut events = vec![
        TranscriptEvent::mark(Duration::ZERO, 0, ActionMark::begin("off", Some("payroll".into()))),
        say(Side::Device, "Firmware 10.2.1.5\r\nUser Name : "),
    ];
    for key in ["m", "a", "r", "t", "a", "\r"] {
        events.extend([say(Side::Agent, key), say(Side::Device, key)]);
    }
    events.extend([
        say(Side::Device, "\nName : pdu-net7     Contact : Ana Ruiz\r\nIP: 172.20.131.240   up\r\n 1: pay"),
        say(Side::Device, "roll: On\r\n 2: Outlet 2: Off\r\n 3- git lab     OFF\r\n 4- Immediate On\r\n> "),
    ]);
    let (events, _) = cleaned(events);
    assert_eq!(said(&events, Side::Agent), "xxxxa\r");
    assert_eq!(
        said(&events, Side::Device),
        "Firmware 10.2.1.5\r\nUser Name : xxxxa\r\nName : xxx-xxx1     Contact : Xxx Xxxa\r\nIP: 192.0.2.240      up\r\n \
         1: xxxxxxa: On\r\n 2: Outlet 2: Off\r\n 3- xxx xxa     OFF\r\n 4- Immediate On\r\n> "
    );
    assert!(matches!(&events[0].kind, EventKind::Mark(mark) if mark.plug.as_deref() == Some("xxxxxxa")));
}

#[test]
fn messages_of_http_get_their_new_lengths() {
    let xml = r#"<A><IP_ADDRESS VALUE="10.9.8.7"/><SERVER_NAME VALUE="ledger.fra.acme-bank.de"/></A>"#;
    let (events, _) = cleaned(vec![
        say(Side::Device, &format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", xml.len())),
        say(Side::Device, xml),
        say(
            Side::Device,
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6;heron\r\n[\"10.9\r\n6\r\n.8.7\"]\r\n0\r\n\r\n",
        ),
    ]);
    let text = said(&events, Side::Device);
    let (messages, rest) = http::split(text.as_bytes());
    assert!(rest.is_empty() && messages.iter().all(|message| message.is_complete), "{text}");
    let contents: Vec<String> =
        messages.iter().map(|message| String::from_utf8(message.content()).unwrap()).collect();
    let xml = r#"<A><IP_ADDRESS VALUE="192.0.2.7"/><SERVER_NAME VALUE="xxxxxa.xxx.xxxa.example"/></A>"#;
    assert_eq!(contents, [xml, r#"["192.0.2.7"]"#]);
}

#[test]
fn a_walk_still_ascends_and_keeps_what_identifies_the_model() {
    let answer = |id: u32, vars: Value| {
        message(Side::Device, "snmp", json!({"pdu": "response", "id": id, "vars": vars}))
    };
    let next = |id: u32, oid: &str| {
        message(Side::Agent, "snmp", json!({"pdu": "get-next", "id": id, "vars": [[oid]]}))
    };
    let row = |address: &str| format!("1.3.6.1.2.1.4.20.1.1.{address}");
    let fixed = json!([
        ["1.3.6.1.2.1.1.2.0", "oid", "1.3.6.1.4.1.9999.10.1.1.1"],
        ["1.3.6.1.4.1.9999.1.1.0", "string", "v6.7.2"],
        ["1.3.6.1.4.1.9999.1.10.1.1.1.0", "string", "On  Off On"],
    ]);
    let name = |plug: u32, name: &str| json!([format!("1.3.6.1.4.1.9999.2.1.{plug}"), "string", name]);
    let (events, _) = cleaned(vec![
        next(1, "1.3.6.1.2.1.4.20"),
        answer(1, json!([[row("10.1.1.1"), "ip", "10.1.1.1"]])),
        next(2, &row("10.1.1.1")),
        answer(2, json!([[row("127.0.0.1"), "ip", "127.0.0.1"]])),
        answer(0, fixed.clone()),
        answer(0, json!([name(1, "git"), name(2, "wiki"), name(3, "build-7"), name(4, "Outlet 4")])),
        answer(0, json!([["1.3.6.1.2.1.2.2.1.6.2", "hex", "3cecef123456"]])),
        answer(0, json!([["1.3.6.1.2.1.17.4.3.1.2.60.236.239.18.52.86", "integer", 2]])),
    ]);
    let vars: Vec<&Value> = events.iter().map(|event| &body(event)["vars"]).collect();
    assert_eq!(*vars[1], json!([[row("127.0.0.1"), "ip", "127.0.0.1"]]));
    assert_eq!(*vars[2], json!([[row("127.0.0.1")]]));
    assert_eq!(*vars[3], json!([[row("192.0.2.1"), "ip", "192.0.2.1"]]));
    assert_eq!(*vars[4], fixed);
    assert_eq!(*vars[5], json!([name(1, "xxa"), name(2, "xxxa"), name(3, "xxxxx-1"), name(4, "Outlet 4")]));
    assert_eq!(vars[7][0][0], "1.3.6.1.2.1.17.4.3.1.2.0.0.94.0.83.1");
}

#[test]
fn an_address_is_replaced_in_any_index_of_the_tables_of_ip() {
    let (events, _) = cleaned(walk(json!([
        ["1.3.6.1.2.1.3.1.1.1.1.10.7.5.1", "integer", 1],
        ["1.3.6.1.2.1.4.22.1.1.2.1.10.7.5.2", "integer", 1],
        ["1.3.6.1.2.1.7.5.1.2.161.10.7.5.1.7", "integer", 1],
        ["1.3.6.1.4.1.9999.1.2.10.7.5.1.0", "integer", 1],
        ["1.3.6.1.4.1.9999.3.1.2.192.168.7.9", "integer", 1],
    ])));
    let text = body(&events[0]).to_string();
    assert_eq!(text.matches(".10.7.5.").count(), 1, "{text}");
    assert!(text.contains("9999.1.2.10.7.5.1.0") && !text.contains("192.168"), "{text}");
}

#[test]
fn a_plug_keeps_its_name_only_if_that_is_one_of_a_series_of_ports() {
    let names = ["GigabitEthernet0/6", "GigabitEthernet0/7", "GigabitEthernet0/8", "backup7"];
    let rows =
        (1..).zip(names).map(|(row, name)| json!([format!("1.3.6.1.2.1.2.2.1.2.{row}"), "string", name]));
    let mut events = walk(rows.collect());
    for plug in [names[1], names[3]] {
        events.push(TranscriptEvent::mark(
            Duration::ZERO,
            0,
            ActionMark::begin("off", Some(plug.to_owned())),
        ));
    }
    let (_, clean) = cleaned(events);
    assert_eq!(names.map(|name| clean.replace_text(name) == name), [true, true, true, false]);
}

#[test]
fn names_that_a_client_may_need_are_not_replaced_without_a_question() {
    for (answer, wanted) in [
        ("<s><name>kestrel_uuid</name><value>1</value><name>uuid</name><val>2</val></s>", "kestrel"),
        ("<s><name>traverseEntities</name></s>", "traverseEntities"),
        (r#"<definitions xmlns="urn:x"><body use="kestrel"/></definitions>"#, "kestrel"),
        (
            "HTTP/1.1 200 OK\r\nX-Vcloud-Id: 1\r\nContent-Length: 23\r\n\r\n{\"hostname\" : \"vcloud\"}",
            "vcloud",
        ),
    ] {
        assert_eq!(questions(vec![say(Side::Device, answer)]), [wanted], "{answer}");
    }
}

#[test]
fn the_addresses_in_the_indexes_of_bridges_and_vendors_are_replaced() {
    let (events, _) = cleaned(walk(json!([
        ["1.3.6.1.2.1.17.4.3.1.2.0.192.183.17.34.153", "integer", 1],
        ["1.3.6.1.2.1.17.7.1.2.2.1.2.5.0.192.183.17.35.154", "integer", 1],
        ["1.3.6.1.4.1.9999.3.1.2.10.20.30.40", "integer", 1],
        ["1.3.6.1.4.1.9999.4.1.2.0.192.183.17.36.155", "integer", 1],
    ])));
    let text = body(&events[0]).to_string();
    assert!(!text.contains(".192.183.") && !text.contains("10.20.30.40"), "{text}");
}

#[test]
fn a_public_address_is_replaced_in_any_form_and_a_netmask_stays() {
    let (events, _) = cleaned(walk(json!([
        ["1.3.6.1.4.1.9999.1.0", "ip", "131.188.40.189"],
        ["1.3.6.1.4.1.9999.2.0", "ip", "255.255.255.0"],
        ["1.3.6.1.4.1.9999.3.0", "string", "version 131.188.40.190"],
        ["1.3.6.1.4.1.9999.4.0", "hex", "83bc28bf"],
        ["1.3.6.1.4.1.9999.5.1.2.131.188.40.192", "integer", 1],
    ])));
    let text = body(&events[0]).to_string();
    assert!(!text.contains("131.188") && !text.contains("83bc") && text.contains("255.255.255.0"), "{text}");
}

#[test]
fn a_user_whose_name_is_the_prompt_is_a_question() {
    let lines = [(Side::Device, "User Name : "), (Side::Agent, "walnut\r"), (Side::Device, "\r\nwalnut>")];

    assert_eq!(questions(lines.map(|(side, text)| say(side, text)).into()), ["walnut"]);
}

#[test]
fn rooms_telephone_numbers_and_coordinates_are_replaced_although_their_numbers_are_small() {
    let place = json!({"PostalAddress": {"Room": "4.117"}, "Rack": "R14", "PhoneNumber": "4471"});
    let crawl = cleaned_crawl(json!({"/redfish/v1/Chassis/1": place}), PrivacySurvey::default()).to_string();
    assert!(["4.117", "R14", "4471"].iter().all(|value| !crawl.contains(value)), "{crawl}");
    let (events, _) = cleaned(walk(json!([
        ["1.3.6.1.4.1.9999.1.0", "string", "(030) 5557-9876"],
        ["1.3.6.1.4.1.9999.2.0", "string", "52.52001, 13.40495"],
    ])));
    let text = body(&events[0]).to_string();
    assert!(["5557", "9876", "52001", "40495"].iter().all(|value| !text.contains(value)), "{text}");
}

#[test]
fn the_unknown_values_of_a_walk_are_replaced_without_a_question() {
    let variables = json!([
        ["1.3.6.1.2.1.1.1.0", "string", "Switched PDU v2.1 $ snmpwalk -A Kestrel4ward"],
        ["1.3.6.1.2.1.1.5.0", "hex", "7261766e6539xxxx"],
        ["1.3.6.1.2.1.1.6.0", "hex", "6f736c6"],
        ["1.3.6.1.4.1.9999.1.0", "string", "monitor the backup"],
        ["1.3.6.1.4.1.9999.2.0", "hex", "019a7f33c4d5e6f708"],
        ["1.3.6.1.4.1.9999.3.0", "hex", "07ea0c1d05311300"],
        ["1.3.6.1.4.1.9999.4.0", "string", "Outlet On"],
        ["1.3.6.1.6.3.16.1.2.1.3.2.5.104.101.114.111.110", "integer", 1],
    ]);
    assert_eq!(questions(walk(variables.clone())), [""; 0]);
    let (events, _) = cleaned(walk(variables));
    let new = body(&events[0])["vars"].as_array().unwrap();
    let values: Vec<&str> = new.iter().filter_map(|variable| variable[2].as_str()).collect();
    assert_eq!(values[0], "Switched PDU v2.1 $ snmpwalk -A Xxxxxxx0xxxa");
    assert!(
        !values[1].contains("72617") && values[1].ends_with("xxxx") && values[2] != "6f736c6",
        "{values:?}"
    );
    assert_eq!(values[3..], ["xxxxxxx xxx xxxxxa", "000000000000000001", "07ea0c1d05311300", "Outlet On"]);
    assert_eq!(new[7][0], "1.3.6.1.6.3.16.1.2.1.3.2.5.120.120.120.120.97");
}

#[test]
fn only_what_a_client_may_need_is_a_question() {
    let console = vec![
        say(Side::Device, "Property of Quillfeather\r\nzork> "),
        say(Side::Agent, "frob 3\r"),
        say(Side::Device, "3 is energized since 1767000000\r\nName: jo\r\n"),
    ];
    assert_eq!(questions(console), ["jo", "energized", "frob", "zork"]);
    let content =
        r#"{"relais":[{"Names":["/storage-pool"],"State":"strom","Image":"acme/ledger","a.heron":1}]}"#;
    let web = vec![
        say(Side::Agent, "GET /schalter HTTP/1.1\r\nUser-Agent: kestrel\r\n\r\n"),
        say(Side::Device, &format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{content}", content.len())),
    ];
    assert_eq!(questions(web.clone()), ["relais", "schalter", "strom"]);
    assert!(!said(&cleaned(web).0, Side::Device).contains("storage-pool"));
}

#[test]
fn what_only_the_second_search_finds_is_replaced_too() {
    // The replacement knows neither the escape `\x`, nor an address in an object identifier within a text.
    let text = "Host Name: storage7\r\nIP: 10.7.5.1\r\nsee \\x73\\x74\\x6f\\x72\\x61\\x67\\x65\\x37 here\r\n";
    let mut events = walk(json!([["1.3.6.1.2.1.1.9.0", "string", "1.3.6.1.2.1.4.20.1.1.10.7.5.1"]]));
    events.push(say(Side::Device, text));
    let (events, clean) = cleaned(events);
    assert_eq!(clean.replacements().filter(|entry| entry.kind == PrivateKind::Spelling).count(), 2);
    assert!(said(&events, Side::Device).ends_with(" here\r\n"));
}

#[test]
fn a_secret_that_was_not_masked_is_replaced_everywhere_even_if_it_is_made_of_terms() {
    let (events, _) = cleaned(vec![say(Side::Device, "community=PowerUser12\r\nlast used: PowerUser12\r\n")]);
    assert_eq!(said(&events, Side::Device), "community=********\r\nlast used: XxxxxXxxx01\r\n");
}

#[test]
fn a_uuid_that_spells_a_text_is_replaced_by_a_text() {
    let xml = r#"<F NAME="UUID" VALUE="111222QQ7345ZK9W"/><F NAME="cUUID" VALUE="31313132-3232-5151-3733-34355A4B3957"/>"#;
    let text = said(&cleaned(vec![say(Side::Device, xml)]).0, Side::Device);
    assert!(text.len() == xml.len() && !text.contains(char::is_control) && !text.contains("7345"), "{text}");
}

#[test]
fn the_names_in_a_directory_are_replaced_even_if_they_are_terms() {
    let crawl = json!({"/redfish/v1/AccountService": {
        "BaseDistinguishedNames": ["ou=backup,dc=quillfeather,dc=com"], "RemoteGroup": "Thermal Audit", "Note": "call +49 30 5550 1234",
    }});
    let text = cleaned_crawl(crawl, PrivacySurvey::default()).to_string();
    for word in ["backup", "quillfeather", "Thermal", "5550"] {
        assert!(!text.contains(word) && text.contains("dc=com"), "{text}");
    }
}

#[test]
fn an_inventory_that_is_read_in_parts_gets_right_checksums() {
    let sum = |bytes: &[u8]| bytes.iter().fold(0_u8, |sum, byte| sum.wrapping_add(*byte));
    // The asset tag is "K7Q2" in six bits.
    let mut area = [&[1, 4, 0][..], b"\xc4ACME\xc2P8\xc0\xc0\xcaKQ71ZP0042\x83\xeb\x15\x4b\xc1"].concat();
    area.resize(31, 0);
    area.push(sum(&area).wrapping_neg());
    let image = [&[1, 0, 0, 0, 1, 0, 0, 0xfe][..], &area].concat();
    let exchange = |netfn: u8, command: u8, request: &[u8], answer: &[u8]| {
        [(Side::Agent, netfn, request), (Side::Device, netfn + 1, answer)].map(|(from, netfn, data)| {
            message(
                from,
                "ipmi",
                json!({"netfn": netfn, "cmd": command, "seq": 1, "data": hex::encode(data)}),
            )
        })
    };
    let parts = (0..).step_by(8).zip(image.chunks(8));
    let mut events: Vec<_> =
        parts.flat_map(|(at, part)| exchange(10, 0x11, &[0, at, 0, 8], &[&[8], part].concat())).collect();
    events.extend(exchange(12, 2, &[1, 3, 0, 0], &[0x11, 10, 0, 0, 5]));
    events.extend(exchange(0, 1, &[], &[10, 0, 0, 5, 0]));
    let (events, clean) = cleaned(events);
    let data =
        |event: &TranscriptEvent| hex::decode(body(event)["data"].as_str().unwrap().as_bytes()).unwrap();
    let answers: Vec<Vec<u8>> = events.iter().skip(1).step_by(2).map(data).collect();
    let new: Vec<u8> = answers[..5].iter().flat_map(|answer| answer[1..].to_vec()).collect();
    assert_eq!(sum(&new[8..]), 0);
    assert_eq!(new[..32], [&image[..22], b"XX00XX0001"].concat());
    assert!(
        clean.replacements().any(|entry| entry.original.to_string() == "K7Q2")
            && new[33..36] != image[33..36]
    );
    assert_eq!(answers[5..], [vec![0x11, 192, 0, 2, 5], vec![10, 0, 0, 5, 0]]);
}

#[test]
fn a_crawl_is_replaced_in_its_keys_and_a_kept_word_stays() {
    let crawl = json!({"/redfish/v1/Systems/KQ71ZP0042": {
        "SerialNumber": "KQ71ZP0042", "HostName": "bmc-KQ71ZP0042", "UserName": "root", "AssetTag": "shelf",
        "UUID": "4c4c4544-0035-3410-8050-c6c04f314733", "Guid": "44454C4C3500103480 50C6C04F314733",
        "FirmwareVersion": "10.20.30.40", "PowerState": "On", "Location": {"Placement": {"Rack": "B7"}, "PostalAddress": {"City": "Graz", "PostalCode": "80103"}},
    }});
    let mut survey = PrivacySurvey::default();
    survey.keep("SHELF");
    let expected = json!({"/redfish/v1/Systems/XX00XX0001": {
        "SerialNumber": "XX00XX0001", "HostName": "xxa-XX00XX0001", "UserName": "root", "AssetTag": "shelf",
        "UUID": "00000000-0000-4000-8000-000000000001", "Guid": "000000000000004080 00000000000001",
        "FirmwareVersion": "10.20.30.40", "PowerState": "On", "Location": {"Placement": {"Rack": "B7"}, "PostalAddress": {"City": "Xxxa", "PostalCode": "10001"}},
    }});
    assert_eq!(cleaned_crawl(crawl, survey), expected);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn no_bytes_cause_a_panic(
        text in r"(HTTP/1\.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n)?(10\.0\.0\.7|Name: ab\PC|%3[0-9]|\\u00e9|\x00|[0-9a-f]{1,3}\r\n|[ :.]|\PC){0,30}",
        bytes in prop::collection::vec(prop_oneof![0_u8..4, any::<u8>()], 0..70),
    ) {
        let data = hex::encode(&bytes);
        let oid = format!("1.3.6.1.2.1.4.34.1.{}", bytes.iter().map(u8::to_string).collect::<Vec<_>>().join("."));
        let cleaning = cleaning(vec![
            say(Side::Device, &text),
            TranscriptEvent::say_hex(Duration::ZERO, 1, Side::Device, bytes),
            message(Side::Agent, "ipmi", json!({"netfn": 10, "cmd": 17, "data": "00000040"})),
            message(Side::Device, "ipmi", json!({"netfn": 11, "cmd": 17, "data": data})),
            message(Side::Device, "snmp", json!({"pdu": "response", "vars": [[oid, "hex", data], ["1.3.6.1.2.1.1.5.0", "string", text], [], 7]})),
        ]);
        drop(cleaning.finish(&[]));
    }
}
