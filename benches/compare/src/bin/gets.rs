//! Compares SNMP GETs per second, and the processor time of each, with net-snmp's snmpd and snmpsim. It also
//! measures how a slow device affects others in its process.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::Result;
use clap::Parser;
use fencelab_benches::cost::{RequestCost, processor_time};
use fencelab_benches::snmp::{self, SnmpLoadClient};
use fencelab_benches::table::ResultTable;
use fencelab_benches::{PASSWORD, median, peer};
use fencelab_peers::{Snmpd, SnmpdSetup, Snmpsim};
use fencelab_wire::snmp::Oid;

/// SNMPv2c GETs of one object a second.
#[derive(Parser)]
struct GetsArgs {
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 0.5)]
    seconds: f64,
    /// How often each is measured, in turn with the others; the middle counts, of rates and of ratios.
    #[arg(long, default_value_t = 9)]
    rounds: usize,
    /// snmpsim's program, as `pip install snmpsim pysmi` puts it into a virtual environment.
    #[arg(long, env = "SNMPSIM", default_value = "snmpsim-command-responder")]
    snmpsim: PathBuf,
    /// Put the tables into benches/README.md.
    #[arg(long)]
    write: bool,
}

/// One SNMP agent in the comparison, with its results.
struct MeasuredServer {
    name: &'static str,
    address: SocketAddr,
    process: u32,
    /// The GETs per second of each round, for each number of clients.
    rates: [Vec<f64>; 2],
    costs: [RequestCost; 2],
}

const CLIENTS: [usize; 2] = [1, 16];
/// sysName.0, which all three agents have.
const OBJECT: &str = "1.3.6.1.2.1.1.5.0";

fn main() -> Result<()> {
    let options = GetsArgs::parse();
    let time = Duration::from_secs_f64(options.seconds);
    let object: Oid = OBJECT.parse()?;
    let ours = peer::emulate_folders(&["pdu", "slow-pdu"], 1)?;
    let quick = ours.address();
    let slow = ours.faces.get(1).map_or(ours.address(), |face| face.address);
    let snmpd = Snmpd::start(&SnmpdSetup::new().community(PASSWORD, false));
    let table = snmp::table(quick, PASSWORD)?;
    let slow_record = format!("{OBJECT}|4:delay|value=slow,wait=200\n");
    let devices = [(PASSWORD.to_owned(), table.as_str()), ("slow".to_owned(), slow_record.as_str())];
    let snmpsim = Snmpsim::start(&options.snmpsim, devices, &snmp::get(PASSWORD, &object, 1));

    let servers =
        [(snmpsim.address, snmpsim.process()), (snmpd.address, snmpd.process()), (quick, ours.id())];
    rates(&options, time, &object, servers)?;
    neighbours(&options, time, &object, (quick, slow), snmpsim.address)
}

fn rates(options: &GetsArgs, time: Duration, object: &Oid, servers: [(SocketAddr, u32); 3]) -> Result<()> {
    let [snmpsim, snmpd, ours] = servers;
    let server = |name, (address, process)| MeasuredServer {
        name,
        address,
        process,
        rates: Default::default(),
        costs: Default::default(),
    };
    let mut servers =
        [server("snmpsim", snmpsim), server("net-snmp's snmpd", snmpd), server("fencelab", ours)];
    for round in 1..=options.rounds {
        for server in &mut servers {
            for (index, clients) in CLIENTS.into_iter().enumerate() {
                let before = processor_time(server.process)?;
                let (requests, rate) = snmp::gets(server.address, PASSWORD, object, clients, time)?;
                server.costs[index].add(processor_time(server.process)?.saturating_sub(before), requests);
                eprintln!("round {round}: {}, {clients} clients: {rate:.0}/s", server.name);
                server.rates[index].push(rate);
            }
        }
    }
    let mut table = ResultTable::new(
        "gets",
        ["agent", "clients", "GETs/s", "to snmpsim", "to snmpd", "target", "processor µs/GET", "aim"],
    );
    let [snmpsim, snmpd, _] = &servers;
    for server in &servers {
        for (index, clients) in CLIENTS.into_iter().enumerate() {
            let to_snmpsim = ratio(server, snmpsim, index);
            let to_snmpd = ratio(server, snmpd, index);
            let target = if server.name == "fencelab" {
                table.target("≥ 10 × snmpsim, ≥ 1 × snmpd", to_snmpsim >= 10.0 && to_snmpd >= 1.0)
            } else {
                String::new()
            };
            let cost = server.costs[index].microseconds();
            let aim = if server.name == "fencelab" {
                ResultTable::aim("≤ snmpd", cost <= snmpd.costs[index].microseconds())
            } else {
                String::new()
            };
            table.row([
                server.name.into(),
                clients.to_string(),
                format!("{:.0}", median(round_rates(server, index).to_vec())),
                format!("{to_snmpsim:.1} ×"),
                format!("{to_snmpd:.2} ×"),
                target,
                format!("{cost:.1}"),
                aim,
            ]);
        }
    }
    table.finish(options.write)
}

fn round_rates(server: &MeasuredServer, index: usize) -> &[f64] {
    server.rates.get(index).map_or(&[], Vec::as_slice)
}

/// Returns the median of the ratios of each round. A temporary slowdown of the machine affects both sides of
/// a ratio.
fn ratio(server: &MeasuredServer, baseline: &MeasuredServer, index: usize) -> f64 {
    median(
        round_rates(server, index)
            .iter()
            .zip(round_rates(baseline, index))
            .map(|(rate, baseline_rate)| rate / baseline_rate)
            .collect(),
    )
}

/// A fast and a slow device in one process.
struct Neighbours {
    name: &'static str,
    /// The address of the fast device.
    address: SocketAddr,
    slow: SocketAddr,
    /// The community of the slow device.
    community: &'static str,
}

/// Measures the rate of a fast device in the same process as a slow one, with and without eight clients that
/// wait for the slow one.
fn neighbours(
    options: &GetsArgs,
    time: Duration,
    object: &Oid,
    (quick, slow): (SocketAddr, SocketAddr),
    snmpsim: SocketAddr,
) -> Result<()> {
    let servers = [
        Neighbours { name: "snmpsim", address: snmpsim, slow: snmpsim, community: "slow" },
        Neighbours { name: "fencelab", address: quick, slow, community: PASSWORD },
    ];
    let mut table = ResultTable::new(
        "slow-neighbour",
        ["agent", "GETs/s alone", "beside a slow device", "kept", "target"],
    );
    for Neighbours { name, address, slow, community } in servers {
        let quick = || snmp::answered_rate(address, PASSWORD, object, time);
        // All rounds of one kind come first, because requests that wait in a slow agent would disturb the
        // next round.
        let rounds = 0..options.rounds;
        let alone = rounds.clone().map(|_| quick()).collect::<Result<Vec<f64>>>()?;
        let beside = rounds
            .map(|_| while_others_wait(slow, community, object, quick))
            .collect::<Result<Vec<f64>>>()?;
        let kept = median(alone.iter().zip(&beside).map(|(alone, beside)| beside / alone).collect());
        let target = if name == "fencelab" { table.target("≥ 80 %", kept >= 0.8) } else { String::new() };
        table.row([
            name.into(),
            format!("{:.0}", median(alone)),
            format!("{:.0}", median(beside)),
            format!("{:.0} %", kept * 100.0),
            target,
        ]);
    }
    table.finish(options.write)
}

/// Runs a measurement while eight clients query a slow device, each with one request at a time.
fn while_others_wait<T>(
    slow: SocketAddr,
    community: &str,
    object: &Oid,
    work: impl FnOnce() -> Result<T>,
) -> Result<T> {
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| -> Result<()> {
                let mut client = SnmpLoadClient::new(slow, community)?;
                while !is_over.load(Ordering::Relaxed) {
                    // A device that blocks all others may cause timeouts, which is what this measures.
                    let _ = client.get(object);
                }
                Ok(())
            });
        }
        let result = work();
        is_over.store(true, Ordering::Relaxed);
        result
    })
}
