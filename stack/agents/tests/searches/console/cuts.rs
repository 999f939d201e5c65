//! An agent's result does not depend on where the device's output pauses, and no output makes it report a false off.

use std::time::Duration;

use fencelab_devices::Power;
use fencelab_link::World;
use proptest::prelude::*;

use crate::console::{
    bench::ConsoleBench,
    models::{MODELS, find_model},
};

/// The pauses at a cut. The longer one exceeds every settling time of the agents, and is shorter than their timeouts.
const PAUSES: [Duration; 2] = [Duration::from_millis(30), Duration::from_millis(1_200)];

/// Returns the positions at which output of this length is cut.
fn cut_positions(length: usize) -> impl Iterator<Item = usize> {
    (1..length).step_by(3)
}

fn status(bench: &mut ConsoleBench) -> (i32, String) {
    let outcome = bench.run("action=status\nlogin_timeout=30");
    (outcome.exit, outcome.stdout)
}

/// Cuts the output once at each position, in turn with the power on or off and with a short or a long pause. The suites cut at random.
#[test]
fn a_cut_anywhere_changes_no_verdict() {
    for model in MODELS.iter() {
        let bench = |on, cut| {
            let bench = ConsoleBench::new(model);
            bench.set_apart(if on { Power::On } else { Power::Off });
            bench.tap().cut = cut;
            bench
        };
        let whole = [false, true].map(|on| {
            let mut bench = bench(on, None);
            let verdict = status(&mut bench);
            assert_eq!(verdict.0, if on { 0 } else { 2 }, "{}", model.title);
            let length = bench.tap().output_length;
            (on, verdict, length)
        });
        let cases = whole.iter().flat_map(|whole| PAUSES.map(|pause| (whole, pause)));
        for (turn, ((on, verdict, length), pause)) in cases.enumerate() {
            for at in cut_positions(*length).skip(turn).step_by(4) {
                let found = status(&mut bench(*on, Some((at, pause))));
                assert_eq!(found, *verdict, "{}: {at} {pause:?}", model.title);
            }
        }
    }
}

#[test]
fn a_device_that_falls_silent_is_never_off() {
    for model in MODELS.iter() {
        let bench = |cut| {
            let bench = ConsoleBench::new(model);
            bench.tap().cut = cut;
            bench
        };
        let mut whole = bench(None);
        status(&mut whole);
        let length = whole.tap().output_length;
        for at in cut_positions(length) {
            let mut bench = bench(Some((at, Duration::from_secs(100_000))));
            let (exit, _) = status(&mut bench);
            assert_ne!(exit, 2, "{} {at}", model.title);
            assert!(bench.take_orders().is_empty());
        }
    }
}

/// Returns the result of `status` if an RSA II answers the question for its state with these bytes.
fn status_after(answer: &'static [u8]) -> (i32, String) {
    let mut bench = ConsoleBench::without_echo(find_model("RSA II"));
    bench.tap().rewrite =
        Some(Box::new(move |line, usual| if line == "power state" { answer.to_vec() } else { usual }));
    status(&mut bench)
}

#[test]
fn what_came_before_the_echo_is_no_answer() {
    let on = (0, "Status: ON\n".to_owned());
    let off = (2, "Status: OFF\n".to_owned());
    let late = b"\r\nPower: Off\r\nsystem-x> power state\r\nPower: On\r\nsystem-x> ";
    assert_eq!(status_after(late), on);
    assert_eq!(status_after(b"power state\r\nPower: Off\r\nsystem-x> "), off);
    // Colours, a bell, a cursor that goes back, an echo that is folded.
    assert_eq!(status_after(b"power \r\nstate\r\n\x1b[1mPower:\x07 Ofg\x08f\x1b[0m\r\nsystem-x> "), off);
}

#[test]
fn what_is_no_documented_answer_is_unknown() {
    for answer in [
        &b"power state\r\nPower: Off or so\r\nsystem-x> "[..],
        b"power state\r\nPower: Off\xff\r\nsystem-x> ",
        b"power state\r\nPower: Off\r\nPower: On\r\nsystem-x> ",
        b"power state\r\nPower: Off\r\nPower: Off\r\nsystem-x> ",
        b"power state\r\nnot Power: Off\r\nsystem-x> ",
        b"power state\r\nPower: Offsystem-x> ",
        b"power state\r\nPower: Off\r\n",
        b"power state\r\nsystem-x> ",
        b"system-x> ",
        b"",
    ] {
        assert_eq!(status_after(answer).0, 1, "{:?}", String::from_utf8_lossy(answer));
    }
}

#[test]
fn a_device_that_never_stops_is_given_up() {
    let model = find_model("APC, command line");
    for endless in [&b"Press <ENTER> to continue..."[..], &[b'x'; 1_100_000]] {
        let mut bench = ConsoleBench::new(model);
        // Without time between its answers, the agent would try hundreds of times before it gives up.
        bench.tap().thinking_time = Duration::from_secs(5);
        bench.tap().rewrite = Some(Box::new(|_, _| endless.to_vec()));
        assert_eq!(status(&mut bench).0, 1);
        assert!(bench.bench.world.now() < Duration::from_secs(120));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Any bytes replace each answer, with or without the prompt after them.
    #[test]
    fn arbitrary_output_is_never_off_by_chance(bytes: Vec<u8>, keep in any::<bool>(), index in 0..MODELS.len()) {
        let model = &MODELS[index];
        let mut bench = ConsoleBench::new(model);
        bench.tap().rewrite = Some(Box::new(move |_, usual| {
            let mut output = bytes.clone();
            if keep {
                output.extend(b"\r\n");
                output.extend(String::from_utf8_lossy(&usual).lines().last().unwrap_or_default().bytes());
            }
            output
        }));
        prop_assert_ne!(status(&mut bench).0, 2);
    }

    /// One byte of the whole dialogue is damaged.
    #[test]
    fn a_damaged_byte_moves_no_other_plug(at in 0usize..2_000, bits in 1u8.., index in 0..MODELS.len()) {
        let model = &MODELS[index];
        let mut bench = ConsoleBench::new(model);
        let mut seen = 0;
        bench.tap().rewrite = Some(Box::new(move |_, usual| {
            let mut output = usual;
            let length = output.len();
            if (seen..seen + length).contains(&at) {
                output[at - seen] ^= bits;
            }
            seen += length;
            output
        }));
        let outcome = bench.run("action=off\npower_timeout=5");
        prop_assert!(outcome.exit != 0 || !bench.is_on(), "{:?}", outcome);
        prop_assert!(bench.take_orders().iter().all(|(plug, _)| plug == &model.plug));
    }
}
