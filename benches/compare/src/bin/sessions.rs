//! Compares complete lanplus sessions per second, and the processor time of each request, with `ipmi_sim`.
//! Each session changes the power state.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;
use clap::Parser;
use fencelab_benches::cost::{RequestCost, processor_time};
use fencelab_benches::load::{self, SessionRate};
use fencelab_benches::peer;
use fencelab_benches::table::ResultTable;
use fencelab_benches::{PASSWORD, USER, median};
use fencelab_peers::{IpmiSim, IpmiSimSetup, PowerSource};
use fencelab_wire::ipmi::client::Interface;

/// Whole lanplus sessions a second (open, RAKP, set privilege, chassis control, chassis status, close).
#[derive(Parser)]
struct SessionsArgs {
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 0.5)]
    seconds: f64,
    /// How often each is measured, in turn with the others; the middle counts, of rates and of ratios.
    #[arg(long, default_value_t = 9)]
    rounds: usize,
    /// Put the table into benches/README.md.
    #[arg(long)]
    write: bool,
}

/// One BMC and cipher suite in the comparison, with its results.
struct MeasuredServer {
    name: &'static str,
    address: SocketAddr,
    process: u32,
    login: (&'static str, &'static str),
    suite: u8,
    /// Whether the power is changed; ipmi_sim without a script refuses that (CCh), and is asked for its status instead.
    change: bool,
    /// The sessions per second of each round, for each number of clients.
    rates: [Vec<f64>; 2],
    costs: [RequestCost; 2],
}

const CLIENTS: [u64; 2] = [1, 8];

fn main() -> Result<()> {
    let options = SessionsArgs::parse();
    let time = Duration::from_secs_f64(options.seconds);
    let start = |power| IpmiSim::start(IpmiSimSetup { power, ..IpmiSimSetup::default() });
    let script = start(PowerSource::Script);
    let fixed = start(PowerSource::Fixed);
    let ours = peer::emulate(1)?;
    let server = |name, (address, process), login, suite, change| MeasuredServer {
        name,
        address,
        process,
        login,
        suite,
        change,
        rates: [Vec::new(), Vec::new()],
        costs: Default::default(),
    };
    let mut servers = [
        server("ipmi_sim, power by script", (script.address, script.process()), IpmiSim::LOGIN, 3, true),
        server(
            "ipmi_sim, no script: status only",
            (fixed.address, fixed.process()),
            IpmiSim::LOGIN,
            3,
            false,
        ),
        server("fencelab", (ours.address(), ours.id()), (USER, PASSWORD), 3, true),
        server("fencelab", (ours.address(), ours.id()), (USER, PASSWORD), 17, true),
    ];
    for round in 1..=options.rounds {
        for server in &mut servers {
            for (index, clients) in CLIENTS.into_iter().enumerate() {
                let interface = Interface::LanPlus { cipher: Some(server.suite) };
                let before = processor_time(server.process)?;
                let rate = load::run(server.address, server.login, interface, server.change, clients, time)?;
                server.costs[index]
                    .add(processor_time(server.process)?.saturating_sub(before), rate.requests);
                report(round, server.name, server.suite, clients, &rate);
                server.rates[index].push(rate.per_second());
            }
        }
    }
    let mut table = ResultTable::new(
        "sessions",
        [
            "BMC",
            "suite",
            "clients",
            "sessions/s",
            "to the script",
            "to no script",
            "target",
            "processor µs/request",
            "aim",
        ],
    );
    let [script, fixed, ..] = &servers;
    for server in &servers {
        for (index, clients) in CLIENTS.into_iter().enumerate() {
            let to_script = ratio(server, script, index);
            let to_fixed = ratio(server, fixed, index);
            let target = if server.name == "fencelab" {
                table.target("≥ 10 × script, ≥ 1 × no script", to_script >= 10.0 && to_fixed >= 1.0)
            } else {
                String::new()
            };
            let cost = server.costs[index].microseconds();
            let aim = if server.name == "fencelab" {
                ResultTable::aim("≤ no script", cost <= fixed.costs[index].microseconds())
            } else {
                String::new()
            };
            let rate = median(rates(server, index).to_vec());
            table.row([
                server.name.into(),
                server.suite.to_string(),
                clients.to_string(),
                format!("{rate:.0}"),
                format!("{to_script:.1} ×"),
                format!("{to_fixed:.1} ×"),
                target,
                format!("{cost:.1}"),
                aim,
            ]);
        }
    }
    table.finish(options.write)
}

fn rates(server: &MeasuredServer, index: usize) -> &[f64] {
    server.rates.get(index).map_or(&[], Vec::as_slice)
}

/// Returns the median of the ratios of each round. A temporary slowdown of the machine affects both sides of
/// a ratio.
fn ratio(server: &MeasuredServer, baseline: &MeasuredServer, index: usize) -> f64 {
    median(
        rates(server, index)
            .iter()
            .zip(rates(baseline, index))
            .map(|(rate, baseline_rate)| rate / baseline_rate)
            .collect(),
    )
}

fn report(round: usize, name: &str, suite: u8, clients: u64, rate: &SessionRate) {
    let SessionRate { sessions, unchanged, repeated, .. } = rate;
    eprintln!(
        "round {round}: {name}, suite {suite}, {clients} clients: {:.0}/s ({sessions} sessions, {unchanged} other state, {repeated} repeated)",
        rate.per_second()
    );
}
