//! Takes devices of the corpus through all tools.

mod recording;
mod steps;

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, corpus};

use recording::DeviceAgent;
use steps::{DeviceRound, RoundOutcome};

const DEVICES: &str = "FENCELAB_DEVICES";

/// The devices that cannot go the whole way, and how far each gets. In a campaign, every other one must.
const LIMITS: &[(&str, RoundOutcome)] = &[
    // What a shared disk shows depends on who has written to it.
    ("clusterlabs/sbd", RoundOutcome::NoLearner),
    ("linux/dm-multipath", RoundOutcome::NoLearner),
    ("scsi/disks", RoundOutcome::NoLearner),
    ("scsi/multipath", RoundOutcome::NoLearner),
    // Bridged IPMI, SMAPI and the protocol of fence_virtd have fixed requests, so there is no dialogue to learn.
    ("generic/ipmi-chassis", RoundOutcome::NoLearner),
    ("ibm/zvm-smapi", RoundOutcome::NoLearner),
    ("libvirt/fence-virtd", RoundOutcome::NoLearner),
    ("libvirt/fence-virtd-multicast", RoundOutcome::NoLearner),
    // Its agent always sends two requests together, so no recording shows which one switches.
    ("openstack/nova-services", RoundOutcome::Ambiguous),
    ("openstack/ironic-cli", RoundOutcome::NoOffAndOn),
    ("ovh/soapi", RoundOutcome::NoOffAndOn),
    // The first three list no agent, and that of the last needs pywsman, which Debian 12 lacks.
    ("generic/redfish-pdu", RoundOutcome::NoAgent),
    ("hpe/cray-ex-chassis", RoundOutcome::NoAgent),
    ("hpe/ilo3-ribcl", RoundOutcome::NoAgent),
    ("intel/amt-wsman", RoundOutcome::NoAgent),
];

/// Checks that a device has got exactly as far as it can.
fn check_limit(spec: &DeviceSpec, outcome: RoundOutcome) -> Result<RoundOutcome, String> {
    let is_expected = match LIMITS.iter().find(|(id, _)| *id == spec.id) {
        Some((_, limit)) => outcome == *limit,
        None => matches!(outcome, RoundOutcome::Imported | RoundOutcome::Learnt),
    };
    // Only a campaign has all agents.
    if is_expected || outcome == RoundOutcome::NoAgent && !fencelab_peers::is_campaign() {
        Ok(outcome)
    } else {
        Err(format!("{outcome:?} is not what the table of limits says"))
    }
}

fn devices(is_default: fn(&str) -> bool) -> Vec<Arc<DeviceSpec>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus");
    let words = std::env::var(DEVICES).unwrap_or_default();
    let folders = corpus::folders(&root).unwrap().into_iter();
    let wanted = folders.filter(|folder| {
        if words.is_empty() {
            is_default(&folder.id)
        } else {
            words.split(',').any(|word| folder.id.contains(word))
        }
    });
    let is_quick = |spec: &Arc<DeviceSpec>| ["snmp", "ipmi"].contains(&spec.faces[0].protocol());
    let is_all = fencelab_peers::is_campaign() || !words.is_empty();
    wanted.map(|folder| DeviceSpec::load(&folder).unwrap()).filter(|spec| is_all || is_quick(spec)).collect()
}

fn play(spec: &Arc<DeviceSpec>, seed: u64) -> Result<RoundOutcome, String> {
    let Some(agent) = DeviceAgent::find(spec, fencelab_peers::is_campaign()) else {
        return Ok(RoundOutcome::NoAgent);
    };
    let folder = tempfile::tempdir().unwrap();
    let outcome = DeviceRound { spec, agent: &agent, seed, folder: folder.path() }.play();
    outcome.map_err(|why| format!("{why}\nThe files are in {}", folder.keep().display()))
}

/// Plays the devices whose ids `is_default` accepts, unless `FENCELAB_DEVICES` chooses others.
pub(crate) fn assert_tools_agree(is_default: fn(&str) -> bool) {
    let seed = std::env::var("FENCELAB_SEED").map_or(1, |seed| seed.parse().unwrap());
    // The agents of clouds need a sandbox, and those that run programs need stand-ins. The program provides both.
    let program = Path::new(env!("CARGO_BIN_EXE_fencelab"));
    fencelab_exec::sandbox::use_helper(program.into());
    fencelab_serve::stand_in::set_own_program(program.into());
    let devices = devices(is_default);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let outcomes = fencelab_base::parallel::map(threads, devices.iter(), |spec| {
        let outcome = play(spec, seed).and_then(|outcome| check_limit(spec, outcome));
        match &outcome {
            Ok(outcome) => eprintln!("{}: {outcome:?}", spec.id),
            Err(why) => eprintln!("{}: FAILED: {why}", spec.id),
        }
        outcome
    });
    let failed = devices.iter().zip(&outcomes).filter(|(_, outcome)| outcome.is_err());
    let failed: Vec<&str> = failed.map(|(spec, _)| spec.id.as_str()).collect();
    assert!(failed.is_empty(), "seed {seed}: {}", failed.join(","));
    let played = outcomes.iter().flatten().filter(|outcome| **outcome != RoundOutcome::NoAgent).count();
    if std::env::var_os(DEVICES).is_none() {
        assert!(played * 3 > devices.len() * 2, "only {played} of {} devices have an agent", devices.len());
    }
}
