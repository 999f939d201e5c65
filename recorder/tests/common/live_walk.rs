//! A helper that walks a device and checks the transcript.

use fencelab_link::{LinkTarget, World};
use fencelab_recorder::RedactingWriter;
use fencelab_recorder::walk::{WalkError, WalkSettings, WalkSummary, live};
use fencelab_transcript::Transcript;
use fencelab_wire::Secret;
use fencelab_wire::snmp::manager::Config;
use fencelab_wire::snmp::usm::SecurityLevel;
use fencelab_wire::snmp::{Oid, Version};

use crate::common::{SharedFile, assert_clean, header};

pub(crate) const COMMUNITY: &str = "s3cr3t-Zebra";

pub(crate) fn oid(text: &str) -> Oid {
    text.parse().unwrap()
}

pub(crate) fn community(version: Version) -> Config {
    let community = Some(Secret::from(COMMUNITY));
    let context = String::new();
    Config { version, community, user: None, level: SecurityLevel::NoAuthNoPriv, context }
}

/// Runs a walk, and returns its result and its transcript.
pub(crate) fn walk(
    walk: &WalkSettings,
    target: &LinkTarget,
    world: &mut dyn World,
) -> (Result<WalkSummary, WalkError>, Transcript) {
    let shared = SharedFile::default();
    let link = walk.link();
    let mut writer =
        RedactingWriter::from_writer(Box::new(shared.clone()), header(&link), link.secrets().clone())
            .unwrap();
    let walked = live(walk, target, world, &mut writer, &mut |_| true);
    let text = shared.text();
    assert!(!text.contains(COMMUNITY), "the community is in the file");
    let transcript = Transcript::parse("walk", &text).unwrap();
    assert_clean("walk", &transcript, &link);
    (walked, transcript)
}
