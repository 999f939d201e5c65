//! Tests of the countdown after which a BMC forgets its boot flags, in virtual time.

use std::time::Duration;

use fencelab_devices::BootDevice;

use crate::support::{IpmiBench, LANPLUS};

/// A chassis command and its data.
type Step = (u8, &'static [u8]);

const OFF: Step = (2, &[0]);
const ON: Step = (2, &[1]);
const RESET: Step = (2, &[3]);
const NO_TIMEOUT: Step = (8, &[3, 0x08]);
const PXE: Step = (8, &[5, 0x80, 0x04, 0, 0, 0]);
const ALWAYS_PXE: Step = (8, &[5, 0xc0, 0x04, 0, 0, 0]);

/// Sends each request, and then waits for its number of seconds.
fn play(steps: &[(Step, u64)]) -> IpmiBench {
    let mut bench = IpmiBench::new("sessions = { idle = '1h' }");
    assert!(matches!(bench.open(LANPLUS), Some(Ok(()))));
    for ((command, data), seconds) in steps {
        assert_eq!(bench.ask(0, *command, data).unwrap().completion.0, 0);
        bench.sleep(Duration::from_secs(*seconds));
    }
    bench
}

fn flags_after(steps: &[(Step, u64)]) -> Vec<u8> {
    play(steps).ask(0, 9, &[5, 0, 0]).unwrap().data[2..4].to_vec()
}

#[test]
fn the_valid_and_the_persistent_bit_are_cleared_after_a_minute() {
    assert_eq!(flags_after(&[(ALWAYS_PXE, 59)]), [0xc0, 0x04]);
    assert_eq!(flags_after(&[(ALWAYS_PXE, 60)]), [0x00, 0x04]);
    assert_eq!(flags_after(&[(ALWAYS_PXE, 59), (RESET, 600)]), [0xc0, 0x04]);
}

#[test]
fn only_a_start_after_the_countdown_misses_the_boot_device() {
    for (steps, is_missed) in [
        (&[(PXE, 60), (RESET, 0)][..], true),
        (&[(PXE, 0), (OFF, 60), (ON, 0)], true),
        (&[(PXE, 0), (ON, 60), (RESET, 0)], true),
        (&[(PXE, 60), (NO_TIMEOUT, 0), (RESET, 0)], true),
        (&[(PXE, 59), (OFF, 59), (ON, 600)], false),
        (&[(PXE, 60), (PXE, 0), (RESET, 0)], false),
        (&[(NO_TIMEOUT, 0), (PXE, 600), (RESET, 0)], false),
        (&[(PXE, 59), (NO_TIMEOUT, 600), (RESET, 0)], false),
    ] {
        let missed = play(steps).device.plant().missed_boot_device(Duration::ZERO);
        assert_eq!(missed, is_missed.then_some(BootDevice::Network), "{steps:?}");
    }
}
