use fencelab_check::{InputReader, known_agent, read_wiring};

use super::*;

const PAIR: &str = "pcs cluster setup grove alder birch\n";
const WITH_DISK: &str = "pcs stonith create disk fence_sbd devices=/dev/sdb\n";
const SETTINGS: &str = "SBD_DEVICE=/dev/sdb\nSBD_PACEMAKER=yes\nSBD_WATCHDOG_DEV=/dev/watchdog\n";
const DUMP: &str = "Timeout (watchdog) : 15\nTimeout (msgwait)  : 30\n";

fn wiring_of(text: &str) -> ClusterWiring {
    let mut reader = InputReader::default();
    reader.add_stream("test", text.as_bytes()).unwrap();
    read_wiring(reader.finish().unwrap(), &known_agent, Default::default(), &jiff::ZonedDateTime::now())
        .unwrap()
        .0
}

/// Returns the differences of a CIB with the nodes `a` and `b`, and without devices that can be emulated.
fn cib_differences(properties: &str, attributes: &str, resources: &str, constraints: &str) -> Vec<String> {
    let wiring = wiring_of(&format!(
        r#"<cib epoch="1"><configuration><crm_config><cluster_property_set id="p">{properties}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="a"><instance_attributes id="n">{attributes}</instance_attributes></node><node id="2" uname="b"/></nodes>
        <resources>{resources}</resources><constraints>{constraints}</constraints></configuration></cib>"#
    ));
    let given = cib::given_cib(&wiring);
    let member =
        |name: &str| Member { name: name.to_owned(), id: name.to_owned(), votes: None, links: Vec::new() };
    let booted = DrillCib::new(&given, &["a", "b"].map(member), &BTreeMap::new(), "pacemaker-3.0");
    booted.differences.into_iter().chain(comparison::of_cib(&given, &booted.root)).map(|it| it.what).collect()
}

fn service(content: &str) -> String {
    format!(
        r#"<primitive id="db" class="ocf" provider="heartbeat" type="pgsql" description="x">{content}</primitive>"#
    )
}

fn sbd_differences(more: &str) -> Vec<String> {
    let wiring = wiring_of(&format!("{PAIR}{more}"));
    let plan = plan_sbd(&wiring, &mut DeviceSetup::default()).unwrap();
    plan.differences.into_iter().map(|difference| difference.what).collect()
}

#[test]
fn agents_notes_and_what_the_scheduler_answers_for_are_no_differences() {
    let db = service(
        r#"<instance_attributes id="i"><nvpair id="i1" name="pgdata" value="/srv"/></instance_attributes>
        <operations><op id="o" name="monitor" interval="5s" record-pending="true"/></operations>"#,
    );
    let differences = cib_differences(
        r#"<nvpair id="p1" name="dc-version" value="2.1.5"/><nvpair id="p2" name="db_REPL_INFO" value="a|0/18"/>"#,
        r#"<nvpair id="n1" name="contact" value="ops@example.org"/>"#,
        &format!(r#"<master id="dbs">{db}</master><bundle id="web"><podman image="web"/></bundle>"#),
        r#"<rsc_order id="c" first="dbs" then="web"/><rsc_ticket id="t" rsc="dbs" ticket="site"/>"#,
    );
    assert_eq!(differences, [""; 0]);
}

#[test]
fn whatever_else_is_dropped_is_a_difference() {
    let rule = r#"<rsc_location id="c" rsc="db"><rule id="r" score="1"><expression id="e" attribute="rack" operation="defined"/></rule></rsc_location>"#;
    assert_eq!(
        cib_differences("", r#"<nvpair id="n1" name="rack" value="north/3"/>"#, &service(""), rule),
        ["The drill ran without rack of the node a."]
    );

    for (resources, expected) in [
        (
            service(r#"<operations><op id="o" name="start" interval="0" requires="nothing"/></operations>"#),
            "The drill ran without requires of the resource db.",
        ),
        (service("") + r#"<clone id="misspelt"/>"#, "The drill ran without the resource misspelt."),
        (service(r#"<operations id-ref="others"/>"#), "The drill ran without id-ref of the resource db."),
        (
            service("") + r#"<primitive id="cloud" class="stonith" type="fence_aws"/>"#,
            "The drill ran without the resource cloud.",
        ),
        (
            service("") + r#"<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>"#,
            "The drill cannot boot the remote node far, so it did not test the loss of that node.",
        ),
        (
            service(
                r#"<meta_attributes id="m"><nvpair id="m1" name="target-role" value="Stopped"/></meta_attributes>"#,
            ),
            "No service is enabled. These services are disabled, so the drill does not judge them: db.",
        ),
    ] {
        assert_eq!(cib_differences("", "", &resources, ""), [expected]);
    }
}

#[test]
fn a_property_has_the_value_that_the_clusters_version_would_take() {
    for (version, expected) in [("3.0.2", "false"), ("2.1.5", "true")] {
        let wiring = wiring_of(&format!(
            "{PAIR}pcs property set dc-version={version} stonith-enabled=true fencing-enabled=false\n"
        ));
        assert_eq!(wiring.properties["stonith-enabled"], expected);
        assert!(!wiring.properties.contains_key("fencing-enabled"));
    }
}

#[test]
fn a_device_that_names_no_member_is_kept_and_a_guessed_cable_is_known() {
    let wiring = wiring_of(&format!(
        "{PAIR}pcs stonith create bmc fence_ipmilan ip=192.0.2.9 pcmk_host_list=oak\n\
         pcs stonith create vcenter fence_vmware_rest ip=192.0.2.10\n"
    ));
    assert_eq!(Vec::from_iter(wiring.devices[0].outlets.iter().map(|outlet| &outlet.node)), [&None]);
    assert_eq!(
        Vec::from_iter(guessed_cables(&wiring).iter().map(Cable::to_string)),
        ["vcenter:alder=alder", "vcenter:birch=birch"]
    );
}

#[test]
fn sbd_passes_only_with_the_users_settings_and_headers() {
    assert_eq!(sbd_differences(&format!("{WITH_DISK}{SETTINGS}{DUMP}SBD_OPTS='-n birch'\n")), [""; 0]);
    for (input, expected) in [
        (
            format!("{WITH_DISK}{SETTINGS}{DUMP}pcs stonith update disk password=stray\n"),
            "disk ran without password.",
        ),
        (
            format!("{WITH_DISK}{SETTINGS}{DUMP}pcs stonith update disk pcmk_host_argument=sbd_path\n"),
            "disk ran without pcmk_host_argument.",
        ),
        (
            format!("{WITH_DISK}{DUMP}"),
            "The input lacks the settings of sbd, so the drill had to assume them.",
        ),
        (format!("{WITH_DISK}{SETTINGS}"), "a watchdog timeout of 5 s and a msgwait of 10 s."),
        (format!("{WITH_DISK}{SETTINGS}{DUMP}SBD_OPTS=\"-T -v\"\n"), "sbd ran without -T."),
        (format!("{WITH_DISK}{SETTINGS}{DUMP}SBD_STARTMODE='$(reboot)'\n"), "sbd ran without SBD_STARTMODE."),
        (format!("{}{SETTINGS}{DUMP}", WITH_DISK.replace("sdb", "sdc")), "although their paths differ."),
    ] {
        let differences = sbd_differences(&input);
        assert!(matches!(&differences[..], [only] if only.ends_with(expected)), "{differences:?}");
    }
}

#[test]
fn a_default_that_was_a_property_is_booted_as_a_default() {
    let wiring = wiring_of(&format!("{PAIR}pcs property set default-resource-stickiness=100\n"));
    let given = cib::given_cib(&wiring);

    assert!(!given.to_string().contains("default-resource-stickiness"));
    assert_eq!(
        resources::value(given.all("rsc_defaults")[0], "meta_attributes", "resource-stickiness"),
        Some("100")
    );
}
