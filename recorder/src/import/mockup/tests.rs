use std::io::Write;

use serde_json::json;

use super::address::ROOT;
use super::*;

const SERVICE: &str = r##"{"@odata.type":"#ServiceRoot.v1_5_0.ServiceRoot","@odata.id":"/redfish/v1/","Systems":{"@odata.id":"/redfish/v1/Systems"}}"##;

fn imported(path: &Path) -> Result<RedfishMockup, MockupError> {
    read(path, &SecretScan::new())
}

fn write_files(files: &[(&str, &str)]) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    folder
}

#[test]
fn a_folder_is_read_wherever_the_service_begins() {
    let system = r#"{"@odata.id":"/redfish/v1/Systems/A B","Password":"geheim","Bios":{"@odata.id":"/redfish/v1/Bios"}}"#;
    for base in ["", "redfish/v1/", "server/"] {
        let files = [
            (format!("{base}index.json"), SERVICE),
            (format!("{base}Systems/A%20B/index.json"), system),
            (format!("{base}odd/index.json"), "{"),
        ];
        let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (name.as_str(), *text)).collect();
        let mockup = imported(write_files(&files).path()).unwrap();
        let addresses: Vec<&String> = mockup.resources.keys().collect();
        assert_eq!(addresses, ["/redfish/v1", "/redfish/v1/Systems", "/redfish/v1/Systems/A B"]);
        let warnings = mockup.warnings.join("; ");
        assert!(
            warnings.contains("not JSON")
                && warnings.contains("masked: Password (1)")
                && warnings.contains("does not have (1): /redfish/v1/Bios"),
            "{warnings}"
        );
        assert!(!format!("{mockup:?}").contains("geheim"));
    }
}

#[test]
fn an_archive_is_read_like_a_folder() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut archive = zip::ZipWriter::new(file.reopen().unwrap());
    archive.start_file("a/index.json", zip::write::SimpleFileOptions::default()).unwrap();
    archive.write_all(SERVICE.as_bytes()).unwrap();
    archive.finish().unwrap();
    assert_eq!(imported(file.path()).unwrap().resources.len(), 1);
}

#[test]
fn secrets_are_masked_by_their_words_and_wherever_else_they_are() {
    let settings = r#"{"Users.2.Password":"Walnut77","SNMP":[{"CommunityString":"Hazel\"nut"}],"PIN":471108,"MinPasswordLength":8}"#;
    let log = r#"{"Message":"Walnut77 and Hazel\"nut","Count":471108}"#;
    let files = [("index.json", SERVICE), ("Log/index.json", log), ("Settings/index.json", settings)];
    let text = format!("{:?}", imported(write_files(&files).path()).unwrap());
    assert!(!text.contains("nut") && !text.contains("471108") && text.contains("Number(8)"), "{text}");
}

#[test]
fn the_words_of_the_service_are_masked_only_where_they_are_named() {
    let settings = r#"{"PassThrough":"Systems","Password":"Power"}"#;
    let schema = r#"{"$schema":"x","enumDescriptions":{"Password":"a_1"}}"#;
    let files = [
        ("a.json", SERVICE),
        ("b.json", SYSTEMS),
        ("c.json", SYSTEM),
        ("Bios/index.json", settings),
        ("Schema/index.json", schema),
    ];
    let mut mockup = imported(write_files(&files).path()).unwrap();
    assert_eq!(mockup.resources.remove("/redfish/v1/Bios").unwrap()["Password"], "********");
    assert_eq!(mockup.resources.remove("/redfish/v1/Schema").unwrap().to_string(), schema);
    assert_whole(&mockup);
}

#[test]
fn the_outermost_root_is_the_service() {
    let files = [("index.json", SERVICE), ("JsonSchemas/ServiceRoot.json/index.json", SERVICE)];
    assert_eq!(imported(write_files(&files).path()).unwrap().resources.len(), 1);
}

#[test]
fn nothing_and_several_services_are_refused() {
    assert!(matches!(imported(write_files(&[("a.json", "{}")]).path()), Err(MockupError::NoService)));
    let two = write_files(&[("a/index.json", SERVICE), ("b/index.json", SERVICE)]);
    assert_eq!(imported(two.path()).unwrap_err().to_string().split(": ").last(), Some("a/, b/"));
}

const SYSTEMS: &str =
    r#"{"@odata.id":"/redfish/v1/Systems","Members":[{"@odata.id":"/redfish/v1/Systems/a_1"}]}"#;
const SYSTEM: &str = r##"{"@odata.id":"/redfish/v1/Systems/a_1","@odata.type":"#ComputerSystem.v1_0_0.ComputerSystem","Id":"a_1","PowerState":"On"}"##;
const BARE_SYSTEM: &str = r#"{"Id":"a_1","PowerState":"On"}"#;

/// Asserts that a client gets from the root to the one system, and returns the warnings.
#[track_caller]
fn assert_whole(mockup: &RedfishMockup) -> String {
    let addresses: Vec<&String> = mockup.resources.keys().collect();
    assert_eq!(addresses, ["/redfish/v1", "/redfish/v1/Systems", "/redfish/v1/Systems/a_1"]);
    let follow = |link: &Value| &mockup.resources[link["@odata.id"].as_str().unwrap()];
    let systems = follow(&mockup.resources[ROOT]["Systems"]);
    assert_eq!(follow(&systems["Members"][0])["PowerState"], "On");
    mockup.warnings.join("; ")
}

#[track_caller]
fn assert_whole_folder(files: &[(&str, &str)]) -> String {
    assert_whole(&imported(write_files(files).path()).unwrap())
}

#[test]
fn files_may_be_named_in_any_way() {
    for [root, systems, system] in [
        ["_redfish_v1.json", "_redfish_v1_Systems.json", "_redfish_v1_Systems_a_1.json"],
        ["h/redfish.v1", "h/redfish.v1.Systems", "h/redfish.v1.Systems.a_1"],
        ["%2Fredfish%2Fv1%2F", "%2Fredfish%2Fv1%2FSystems", "%2Fredfish%2Fv1%2FSystems%2Fa_1"],
        ["redfish/v1.json", "redfish/v1/Systems.json", "redfish/v1/Systems/a_1.json"],
        ["v1/index.html", "v1/systems/index.html", "v1/systems/A_1/index.html"],
        ["ServiceRoot/index.json", "Systems/index.json", "Systems/a_1/index.json"],
    ] {
        for text in [SYSTEM, BARE_SYSTEM] {
            assert_eq!(
                assert_whole_folder(&[(root, SERVICE), (systems, SYSTEMS), (system, text)]),
                "",
                "{root}"
            );
        }
    }
    assert_whole_folder(&[("root.json", SERVICE), ("list.json", SYSTEMS), ("server.json", SYSTEM)]);
}

#[test]
fn one_file_may_hold_all_resources() {
    let in_text = Value::from(SYSTEM);
    let map = format!(
        r#"{{"/redfish/v1/":{SERVICE},"/redfish/v1/Systems":{SYSTEMS},"/redfish/v1/Systems/a_1":{BARE_SYSTEM}}}"#
    );
    let texts = [
        format!(r#"{{"host":"bmc","resources":{map}}}"#),
        format!("[{SERVICE},{SYSTEMS},{SYSTEM}]"),
        format!("<<<root:sep(0)>>>\n{SERVICE}\n<<<systems:sep(0)>>>\n[{SYSTEMS},{SYSTEM}]\n"),
        format!("HTTP/1.1 200 OK\r\n\r\n{SERVICE}{SYSTEMS}\n{SYSTEM}"),
        format!(
            r#"[{{"method":"PATCH","url":"/redfish/v1/Systems/a_1","body":{{"Id":"x"}}}},{{"url":"/redfish/v1","body":{SERVICE}}},
            {{"uri":"/redfish/v1/Systems","data":{SYSTEMS}}},{{"path":"/redfish/v1/Systems/a_1","body":{in_text}}}]"#
        ),
    ];
    let utf16 = format!("\u{feff}{map}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let marked = format!("\u{feff}{map}").into_bytes();
    for bytes in texts.map(String::into_bytes).into_iter().chain([utf16, marked]) {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        assert!(recognise(file.path()));
        assert_whole(&imported(file.path()).unwrap());
    }
}

#[test]
fn other_recordings_of_redfish_are_no_mockups() {
    for text in
        [format!("{{\"transcript\":\"1.0\"}}\n{SYSTEM}"), format!(r#"{{"log":{{"entries":[{SYSTEM}]}}}}"#)]
    {
        assert!(!recognise(&write_files(&[("a", &text)]).path().join("a")), "{text}");
    }
}

#[test]
fn one_file_with_two_services_is_refused() {
    let root = |uuid| json!({"@odata.id": ROOT, "UUID": uuid});
    let text = json!({"a": {ROOT: root("1")}, "b": {ROOT: root("2")}}).to_string();
    assert!(matches!(
        imported(write_files(&[("all.json", &text)]).path()),
        Err(MockupError::SeveralInFile(_))
    ));
}

#[test]
fn a_missing_root_and_collection_are_made_up_and_named() {
    for root in ["null", "", r#"{"error":{"code":"Base.1.0.GeneralError"}}"#] {
        let warnings = assert_whole_folder(&[("m/index.json", root), ("m/Systems/a_1/index.json", SYSTEM)]);
        assert!(
            warnings.contains("generated them") && warnings.contains("/redfish/v1, /redfish/v1/Systems"),
            "{warnings}"
        );
        assert!(warnings.contains("m/index.json"), "{warnings}");
    }
    let two = write_files(&[("a/Systems/a_1/index.json", SYSTEM), ("b/Systems/a_1/index.json", SYSTEM)]);
    assert!(matches!(imported(two.path()), Err(MockupError::Several(_))));
}

#[test]
fn a_resource_stands_where_the_links_lead() {
    for id in [
        "https://192.0.2.1/redfish/v1/Systems/a_1/",
        "/Redfish/V1/systems/A_1",
        "/redfish/v1//Systems/a%5F1",
        "a_1",
        "/redfish/v1/Systems/2",
    ] {
        let system = json!({"@odata.id": id, "PowerState": "On"}).to_string();
        assert_whole_folder(&[
            ("index.json", SERVICE),
            ("Systems/index.json", SYSTEMS),
            ("Systems/a_1/index.json", &system),
        ]);
    }
}

#[test]
fn links_do_not_lead_to_the_recorded_host() {
    let systems = SYSTEMS.replace("\"/redfish", "\"https://192.0.2.1:443/redfish");
    let warnings = assert_whole_folder(&[("a.json", SERVICE), ("b.json", &systems), ("c.json", SYSTEM)]);
    assert!(warnings.contains("named a host"), "{warnings}");
}

#[test]
fn copies_and_schemas_replace_nothing() {
    let other = SYSTEM.replace("On", "Off");
    let schema = r#"{"$schema":"x","@odata.id":"/redfish/v1/Systems/a_1","definitions":{}}"#;
    let warnings = assert_whole_folder(&[
        ("index.json", SERVICE),
        ("Systems/index.json", SYSTEMS),
        ("Systems/a_1/index.json", SYSTEM),
        ("Systems/a_1/headers.json", r#"{"GET":{"Allow":"GET"}}"#),
        ("a.json", schema),
        ("redfish/v1/index.json", SERVICE),
        ("redfish/v1/Systems/a_1/index.json", &other),
        ("old/index.json", r#"{"@odata.id":"/redfish/v1","UUID":"2"}"#),
        ("old/Systems/2/index.json", r#"{"@odata.id":"/redfish/v1/Systems/2","Id":"2"}"#),
    ]);
    for name in ["redfish/v1/Systems/a_1/index.json", "old/", "a.json"] {
        assert!(warnings.contains(name), "{name}: {warnings}");
    }
}

#[test]
fn expanded_members_become_resources() {
    let systems = format!(r#"{{"@odata.id":"/redfish/v1/Systems","Members":[{SYSTEM}]}}"#);
    assert!(assert_whole_folder(&[("a.json", SERVICE), ("b.json", &systems)]).contains("expanded"));
}

#[test]
fn pages_are_joined() {
    let first = json!({"@odata.id": "/redfish/v1/Systems", "Members": [], "Members@odata.nextLink": "/redfish/v1/Systems?$skip=1"});
    let first = first.to_string();
    let files = [
        ("index.json", SERVICE),
        ("Systems/index.json", &first),
        ("Systems?$skip=1/index.json", SYSTEMS),
        ("a.json", SYSTEM),
    ];
    let mockup = imported(write_files(&files).path()).unwrap();
    assert_whole(&mockup);
    assert!(!format!("{:?}", mockup.resources).contains("nextLink"));
}

#[test]
fn standard_properties_that_sound_like_secrets_are_kept() {
    let facts = json!({"WeightKg": 15.31, "Ports": [{"PinOut": "Cyclades"}], "Oem": {"LoadKg": 1200}, "Name": "Cyclades"});
    let secret = json!({"Kg": 471_108, "Password": "Walnut77", "PinOut": "Walnut77"});
    let texts = [facts.to_string(), secret.to_string()];
    let files = [("index.json", SERVICE), ("A/index.json", &texts[0]), ("B/index.json", &texts[1])];
    let mockup = imported(write_files(&files).path()).unwrap();
    assert_eq!(mockup.resources["/redfish/v1/A"], facts);
    assert_eq!(
        mockup.resources["/redfish/v1/B"],
        json!({"Kg": "********", "Password": "********", "PinOut": "********"})
    );
}

#[test]
fn a_file_that_is_named_after_its_kind_does_not_replace_the_collection() {
    assert_whole_folder(&[
        ("root.json", SERVICE),
        ("systems_collection.json", SYSTEMS),
        ("systems.json", SYSTEM),
    ]);
}

#[test]
fn a_collection_that_leads_to_no_saved_member_lists_the_saved_ones() {
    let others = SYSTEMS.replace("a_1", "b_2");
    let warnings = assert_whole_folder(&[("a.json", SERVICE), ("b.json", &others), ("c.json", SYSTEM)]);
    assert!(warnings.contains("list the saved members instead (1): /redfish/v1/Systems"), "{warnings}");
}

#[test]
fn a_value_with_an_invalid_byte_is_refused() {
    let folder = write_files(&[("index.json", SERVICE)]);
    let system = b"{\"@odata.id\":\"/redfish/v1/Systems/1\",\n\"Name\":\"K\xf6ln\"}";
    std::fs::write(folder.path().join("system.json"), system).unwrap();

    let error = imported(folder.path()).err().unwrap().to_string();

    assert!(error.starts_with("system.json:2: this line has a byte that is not valid UTF-8"), "{error}");
}

#[test]
fn a_valid_replacement_character_and_an_invalid_byte_outside_the_resources_do_no_harm() {
    let system = "{\"@odata.id\":\"/redfish/v1/Systems/1\",\"Name\":\"K\u{fffd}ln\"}";
    let folder = write_files(&[("index.json", SERVICE), ("system.json", system)]);
    std::fs::write(folder.path().join("README"), b"Saved in K\xf6ln\n").unwrap();

    assert!(imported(folder.path()).is_ok());
}
