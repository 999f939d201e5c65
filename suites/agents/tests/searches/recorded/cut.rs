//! Replays recorded consoles to the built-in agents with every answer split in two. The result must be the
//! same wherever the split is.

use std::sync::Arc;

use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::{ConsoleCarrier, DeviceSpec, Power};
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use super::bench::{ConsoleBench, consoles, with_each};

/// The actions, which are played on a plug that is on.
const ACTIONS: [&str; 3] = ["status", "off", "status"];

/// The number of groups into which the devices are divided, so that the tests run in parallel.
const SHARES: usize = 4;

/// Returns the length of the device's longest answer.
fn longest(recording: &Transcript) -> usize {
    let messages = recording.events.iter().filter_map(|event| match &event.kind {
        EventKind::Say { from: Side::Device, body: MessageBody::Text(text) } => Some(text.len()),
        _ => None,
    });
    messages.max().unwrap_or(0)
}

/// Returns the positions at which to split an answer of this length. In the middle of a long table only every
/// 37th is taken: the rows are alike, and a prime step reaches each position of a row.
fn places(length: usize) -> impl Iterator<Item = usize> {
    const WHOLE: usize = 300;
    const STEP: usize = 37;
    (1..length).filter(move |place| *place < WHOLE || place + WHOLE > length || place % STEP == 0)
}

/// Returns the agent's results against a replayed recording.
fn replayed(
    replay: &Arc<DeviceSpec>,
    spec: &DeviceSpec,
    plug: Option<&str>,
    place: usize,
) -> Vec<(i32, String)> {
    let carrier = replay.faces[0].carrier().unwrap();
    let mut bench = ConsoleBench::without_recording(replay, carrier, &spec.agents[0], spec);
    bench.set_faults(vec![Fault::new(FaultKind::Split(u16::try_from(place).unwrap()))]);
    let verdicts = ACTIONS.map(|action| bench.run(action, plug));
    assert_eq!(bench.divergences(), [], "split({place})");
    verdicts.map(|seen| (seen.exit, seen.stdout)).to_vec()
}

fn every_place(share: usize) {
    let mine: Vec<_> = consoles().into_iter().skip(share).step_by(SHARES).collect();
    with_each(&mine, |spec| {
        let carrier = spec.faces[0].carrier().unwrap_or(ConsoleCarrier::Telnet);
        let plugs: Vec<_> = spec.plant.plugs.iter().filter(|(_, power)| *power == Power::On).collect();
        let plug = plugs.get(plugs.len() / 2).map(|(plug, _)| plug.as_str());
        let asked = ACTIONS.map(|action| (action, plug));
        let (recording, whole) =
            ConsoleBench::new(spec, carrier, &spec.agents[0], spec).record_actions(&asked);
        let whole: Vec<_> = whole.into_iter().map(|seen| (seen.exit, seen.stdout)).collect();
        assert_eq!(whole.iter().map(|(exit, _)| *exit).collect::<Vec<_>>(), [0, 0, 2], "{whole:?}");
        let places = places(longest(&recording));
        let replay = DeviceSpec::from_transcript(recording).unwrap();
        for place in places {
            assert_eq!(replayed(&replay, spec, plug, place), whole, "split({place})");
        }
    });
}

macro_rules! shares {
    ($($name:ident: $share:expr;)+) => {$(
        #[test]
        fn $name() {
            every_place($share);
        }
    )+};
}

shares! {
    a_cut_at_any_place_changes_no_verdict_1: 0;
    a_cut_at_any_place_changes_no_verdict_2: 1;
    a_cut_at_any_place_changes_no_verdict_3: 2;
    a_cut_at_any_place_changes_no_verdict_4: 3;
}
