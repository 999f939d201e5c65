//! Measures the cost of an event in the flight recorder, and the cost of the recorder for `emulate`.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use clap::Parser;
use fencelab_benches::table::ResultTable;
use fencelab_benches::{PASSWORD, median, peer, snmp};
use fencelab_blackbox::{RecorderLayer, VARIABLE};
use fencelab_peers::EmulatorProcess;
use tracing_flight_recorder::{FlightRecorder, FlightRecorderLayer};
use tracing_subscriber::prelude::*;
use tracing_subscriber::{Layer, Registry};

/// Nanoseconds for an event with a message, a number and a text.
#[derive(Parser)]
struct BlackboxArgs {
    /// Put the table into benches/README.md.
    #[arg(long)]
    write: bool,
}

const EVENTS: u32 = 500_000;

fn nanoseconds_per_event(begun: Instant) -> f64 {
    begun.elapsed().as_secs_f64() * 1e9 / f64::from(EVENTS)
}

fn measure_layer(layer: impl Layer<Registry> + Send + Sync) -> f64 {
    let _subscriber = tracing_subscriber::registry().with(layer).set_default();
    let begun = Instant::now();
    (0..EVENTS).for_each(|number| tracing::debug!(number, node = "node1", "ordered"));
    nanoseconds_per_event(begun)
}

fn main() -> Result<()> {
    let options = BlackboxArgs::parse();
    let folder = tempfile::tempdir()?;
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/src/libqb_events.c");
    ensure!(
        Command::new("cc").args(["-O2", source, "-lqb"]).current_dir(&folder).status()?.success(),
        "this needs libqb-dev"
    );
    let mut times = [Vec::new(), Vec::new(), Vec::new()];
    for _ in 0..9 {
        let begun = Instant::now();
        ensure!(
            Command::new(folder.path().join("a.out")).arg(EVENTS.to_string()).status()?.success(),
            "libqb has no blackbox"
        );
        times[0].push(nanoseconds_per_event(begun));
        times[1].push(measure_layer(FlightRecorderLayer::new(FlightRecorder::new(10_000))));
        times[2].push(measure_layer(RecorderLayer::new(&tempfile::tempfile_in("/dev/shm")?, 1 << 20)?));
    }
    let mut table = ResultTable::new("blackbox", ["what", "costs", "target"]);
    let [libqb, flight_recorder, ours] = times.map(median);
    // The target is a ratio, because all three times differ threefold between machines.
    let target = table.target("< 0.7 × libqb", ours < 0.7 * libqb);
    for (name, time, target) in [
        ("libqb's blackbox", libqb, String::new()),
        ("tracing-flight-recorder", flight_recorder, String::new()),
        ("ours", ours, target),
    ] {
        table.row([format!("an event in {name}"), format!("{time:.0} ns"), target]);
    }
    let program = peer::program("fencelab")?;
    let object = "1.3.6.1.2.1.1.5.0".parse()?;
    let [on, off] = ["", "off"].map(|value| {
        EmulatorProcess::start_with(
            &program,
            ["emulate", concat!(env!("CARGO_MANIFEST_DIR"), "/../compare/pdu")],
            1,
            &[(VARIABLE, value)],
        )
    });
    let rate = |emulator: &EmulatorProcess| {
        snmp::gets(emulator.address(), PASSWORD, &object, 16, Duration::from_millis(100))
            .map(|(_, rate)| rate)
    };
    let loss = 100.0 - 100.0 * median((0..101).map(|_| Ok(rate(&on)? / rate(&off)?)).collect::<Result<_>>()?);
    let target = table.target("< 5 %", loss < 5.0);
    table.row(["ours, in SNMP GETs a second of `emulate`".to_owned(), format!("{loss:.1} %"), target]);
    table.finish(options.write)
}
