//! Walks net-snmp's snmpd.

use std::collections::BTreeMap;
use std::process::Command;

use fencelab_link::LinkTarget;
use fencelab_link::live::LiveWorld;
use fencelab_peers::{HANG_LIMIT, SnmpUser, Snmpd, SnmpdSetup};
use fencelab_recorder::export::snmprec;
use fencelab_recorder::walk::{WalkError, WalkSettings};
use fencelab_transcript::Transcript;
use fencelab_wire::Secret;
use fencelab_wire::snmp::manager::Config;
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol, SecurityLevel, User};
use fencelab_wire::snmp::walk::{WalkEntry, snmprec as read_snmprec, snmpwalk};
use fencelab_wire::snmp::{Oid, Value, Version};

use crate::common::live_walk::{COMMUNITY, community, oid, walk};

fn entries(transcript: &Transcript) -> BTreeMap<Oid, Value> {
    let exported = snmprec::export(transcript).unwrap();
    assert_eq!(exported.warnings, [""; 0]);
    read_snmprec(exported.text.as_bytes()).entries.into_iter().map(|it| (it.object, it.value)).collect()
}

/// A walk whose timeout does not expire on a busy machine.
fn patient_walk(login: Config, roots: Vec<Oid>) -> WalkSettings {
    WalkSettings { timeout: HANG_LIMIT, ..WalkSettings::new(login, roots) }
}

#[test]
fn our_walk_of_snmpd_matches_that_of_snmpwalk() {
    let user =
        SnmpUser { name: "lab", auth: Some(("SHA", "authphrase")), privacy: Some(("AES", "privphrase")) };
    let snmpd = Snmpd::start(&SnmpdSetup::new().community(COMMUNITY, false).user(user));
    let v3 = Config {
        version: Version::V3,
        community: None,
        user: Some(User::new(
            "lab",
            Some((AuthProtocol::Sha1, Secret::from("authphrase"))),
            Some((PrivProtocol::Aes128, Secret::from("privphrase"))),
        )),
        level: SecurityLevel::AuthPriv,
        context: String::new(),
    };
    // These objects do not change during the walk.
    let roots = ["1.3.6.1.2.1.1.9.1.2", "1.3.6.1.2.1.1.9.1.3", "1.3.6.1.2.1.1.5.0"];
    let mut theirs = BTreeMap::new();
    for root in roots {
        let mut command = Command::new("snmpwalk");
        command.env("MIBS", "").arg(format!("-t{}", HANG_LIMIT.as_secs())).args([
            "-On",
            "-v2c",
            "-c",
            COMMUNITY,
            &snmpd.peer(),
            root,
        ]);
        let walk = snmpwalk(fencelab_peers::run(&mut command).stdout.as_bytes());
        theirs.extend(walk.entries.into_iter().map(|WalkEntry { object, value }| (object, value)));
    }
    assert!(theirs.len() > 15, "{theirs:?}");
    let target = LinkTarget::new(snmpd.address.ip().to_string(), snmpd.address.port());
    for login in [community(Version::V1), community(Version::V2c), v3] {
        let version = login.version;
        let order = patient_walk(login, roots.iter().map(|root| oid(root)).collect());
        let (walked, transcript) = self::walk(&order, &target, &mut LiveWorld::quiet());
        let walked = walked.unwrap();
        assert_eq!(walked.warnings, [""; 0], "{version}");
        assert_eq!(walked.objects, theirs.len() as u64, "{version}");
        let ours: BTreeMap<_, _> =
            entries(&transcript).into_iter().filter(|(object, _)| theirs.contains_key(object)).collect();
        assert_eq!(ours, theirs, "{version}");
    }
    let all = patient_walk(community(Version::V2c), vec![oid("1.3.6.1")]);
    let (walked, _) = self::walk(&all, &target, &mut LiveWorld::quiet());
    let walked = walked.unwrap();
    assert!(walked.objects > 300 && walked.warnings.is_empty(), "{walked:?}");
    let wrong = Config {
        user: Some(User::new("nobody", None, None)),
        version: Version::V3,
        ..community(Version::V3)
    };
    let (refused, transcript) =
        self::walk(&patient_walk(wrong, vec![oid("1.3")]), &target, &mut LiveWorld::quiet());
    assert!(matches!(refused, Err(WalkError::Refused { .. })), "{refused:?}");
    assert!(transcript.canonical().contains("\"report\""), "{transcript}");
}
