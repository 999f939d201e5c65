//! Learns consoles again from their dialogues with the built-in agents. A learnt console must answer the same
//! agents like the original, even about plugs that the recording never switched.

use std::sync::Arc;

use fencelab_devices::{ConsoleCarrier, DeviceSpec};
use fencelab_learn::{LearnOptions, LearnedDevice, NamedTranscript, learn};

use super::bench::{ConsoleBench, ConsoleResult, consoles, face_over, with_each};

/// The extent to which a console can be learnt.
#[derive(Clone, Copy, Debug, PartialEq)]
enum LearningExtent {
    /// The learnt device answers as the original does, about every plug.
    All,
    /// It does so only for the recorded plugs, because no list shows the others.
    Recorded,
    /// It is refused, or the proof shows differences.
    Not,
}

/// Each console, with how far it is learnt and the number of recorded lines that it answers differently.
/// Those are mostly messages while a plug is switching.
const DIALECTS: &[(&str, LearningExtent, usize)] = &[
    ("apc/masterswitch-menu", LearningExtent::All, 4),
    ("apc/masterswitch-menu-2", LearningExtent::All, 4),
    ("apc/masterswitch-plus-menu", LearningExtent::All, 4),
    ("apc/rpdu-cli", LearningExtent::All, 0),
    ("brocade/fabric-os", LearningExtent::All, 0),
    ("cyberpower/pdu-cli", LearningExtent::All, 0),
    ("dell/cmc", LearningExtent::All, 0),
    ("dell/drac-mc", LearningExtent::All, 0),
    ("dell/drac4", LearningExtent::All, 0),
    ("dell/drac5", LearningExtent::All, 0),
    ("eaton/epdu-cli", LearningExtent::Recorded, 0),
    ("fujitsu/rsb", LearningExtent::All, 0),
    ("hitachi/compute-blade", LearningExtent::All, 0),
    ("hpe/c7000-oa", LearningExtent::All, 0),
    ("hpe/ilo-mp", LearningExtent::All, 0),
    ("hpe/ilo-smash", LearningExtent::All, 0),
    ("hpe/moonshot", LearningExtent::All, 0),
    // Two of them come from the comparison that `test` makes, which does not follow the state of a booting partition.
    ("hpe/superdome-oa", LearningExtent::All, 10),
    ("ibm/bladecenter-mm", LearningExtent::All, 0),
    ("ibm/hmc3", LearningExtent::All, 0),
    ("ibm/hmc4", LearningExtent::All, 0),
    ("ibm/ivm", LearningExtent::All, 9),
    ("ibm/rsa2", LearningExtent::All, 1),
    ("libvirt/virsh", LearningExtent::All, 6),
    ("netio/netio4", LearningExtent::All, 0),
    ("oracle/ldom", LearningExtent::All, 3),
    ("oracle/virtualbox", LearningExtent::All, 0),
    ("qlogic/sanbox2", LearningExtent::All, 0),
    ("raritan/dominion-px-clp", LearningExtent::Recorded, 0),
    ("raritan/px3", LearningExtent::All, 0),
    ("servertech/sentry-cdu", LearningExtent::All, 0),
    ("sun/alom", LearningExtent::All, 0),
    ("wti/mpc-20", LearningExtent::All, 2),
    ("wti/nps", LearningExtent::All, 2),
    ("wti/nps-115", LearningExtent::All, 0),
];

fn first_agent(spec: &DeviceSpec) -> &str {
    spec.agents.first().map_or("", String::as_str)
}

fn first_carrier(spec: &DeviceSpec) -> ConsoleCarrier {
    let over_ssh = first_agent(spec).ends_with("_ssh") && face_over(spec, ConsoleCarrier::Ssh).is_some();
    if over_ssh || face_over(spec, ConsoleCarrier::Telnet).is_none() {
        ConsoleCarrier::Ssh
    } else {
        ConsoleCarrier::Telnet
    }
}

/// Returns the plugs that are recorded: the first and the last.
fn recorded(spec: &DeviceSpec) -> Vec<String> {
    let plugs = &spec.plant.plugs;
    let mut names: Vec<String> =
        [plugs.first(), plugs.last()].into_iter().flatten().map(|(name, _)| name.clone()).collect();
    names.dedup();
    names
}

fn relearn(spec: &Arc<DeviceSpec>) -> Result<LearnedDevice, String> {
    let plugs = recorded(spec);
    let mut actions: Vec<(&str, Option<&str>)> = vec![("list", None), ("monitor", None)];
    for plug in &plugs {
        actions
            .extend(["status", "off", "status", "on", "status"].map(|action| (action, Some(plug.as_str()))));
    }
    let (transcript, seen) =
        ConsoleBench::new(spec, first_carrier(spec), first_agent(spec), spec).record_actions(&actions);
    assert!(seen[2..].iter().all(|seen| [0, 2].contains(&seen.exit)), "{seen:?}");
    let named = NamedTranscript { name: "recording.jsonl".to_owned(), transcript };
    learn(&[named], &LearnOptions::default()).map_err(|error| error.to_string())
}

/// Compares all actions of the agent on both devices, and returns the first difference.
fn compare(spec: &Arc<DeviceSpec>, learned: &LearnedDevice, learns: LearningExtent) -> Result<(), String> {
    let way = first_carrier(spec);
    let mut original = ConsoleBench::new(spec, way, first_agent(spec), spec);
    let mut copy = ConsoleBench::new(&learned.spec, way, first_agent(spec), spec);
    let mut both = |action: &str, plug: Option<&str>| {
        let wanted: ConsoleResult = original.run(action, plug);
        let found = copy.run(action, plug);
        let power = |bench: &ConsoleBench| plug.map(|plug| bench.power(plug));
        if (wanted.exit, &wanted.stdout) != (found.exit, &found.stdout) || power(&original) != power(&copy) {
            return Err(format!(
                "{action} {plug:?}: {wanted:?} {:?}, learnt {found:?} {:?}",
                power(&original),
                power(&copy)
            ));
        }
        Ok(())
    };
    for action in ["list", "monitor"] {
        both(action, None)?;
    }
    let plugs: Vec<&str> = spec.plant.plugs.iter().map(|(name, _)| name.as_str()).collect();
    let others =
        [plugs.get(1), plugs.get(plugs.len() / 2)].into_iter().filter(|_| learns == LearningExtent::All);
    // The first and the last were recorded.
    for plug in [plugs.first(), plugs.last()].into_iter().chain(others).flatten() {
        for action in ["status", "off", "off", "status", "on", "status"] {
            both(action, Some(plug))?;
        }
    }
    if learns == LearningExtent::All { both("list-status", None) } else { Ok(()) }
}

#[test]
fn dialects_are_learnt_again() {
    let all = consoles();
    with_each(&all, |spec| {
        let known = DIALECTS
            .iter()
            .find(|(id, ..)| *id == spec.id)
            .map(|(_, learns, differences)| (*learns, *differences));
        let learned = relearn(spec);
        let try_as = |learns: LearningExtent| match &learned {
            Err(error) => Err(error.clone()),
            Ok(learned) => compare(spec, learned, learns).map_err(|error| {
                format!("{error}\n{:#?}\n{}", learned.proof.differences.first(), learned.toml)
            }),
        };
        let all = try_as(LearningExtent::All);
        let some = try_as(LearningExtent::Recorded);
        let learns = match (&all, &some) {
            (Ok(()), _) => LearningExtent::All,
            (_, Ok(())) => LearningExtent::Recorded,
            _ => LearningExtent::Not,
        };
        let differences = learned.as_ref().map_or(0, |learned| learned.proof.differences.len());
        if std::env::var_os("FENCELAB_SHOW_LEARNT").is_some() {
            eprintln!(
                "@@ {} {learns:?} {differences} serves={} {}",
                spec.id,
                learned.as_ref().is_ok_and(|learned| learned.proof.serves()),
                all.as_ref().err().map_or("", |error| error)
            );
        }
        assert_eq!(Some((learns, differences)), known, "{:?}", all.err());
        let serves = learned.is_ok_and(|learned| learned.proof.serves());
        assert!(
            learns != LearningExtent::Not || !serves,
            "a draft that fails the agent must not pass its proof"
        );
    });
}
