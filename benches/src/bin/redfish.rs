//! Redfish GETs a second: ours against OpenStack's sushy-emulator, and our recorder against mitmproxy.

use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser;
use fencelab_benches::table::Table;
use fencelab_benches::web::{Caller, gets};
use fencelab_benches::{median, peer};
use fencelab_peers::Server;
use serde_json::Value;

/// GETs of one system a second, over HTTPS.
#[derive(Parser)]
struct Options {
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 1.0)]
    seconds: f64,
    /// How often each is measured, in turn with the other; the middle counts, of rates and of ratios.
    #[arg(long, default_value_t = 7)]
    rounds: usize,
    /// The program of sushy-tools, as `pip install sushy-tools` puts it into a virtual environment.
    #[arg(long, env = "SUSHY_EMULATOR", default_value = "sushy-emulator")]
    sushy: PathBuf,
    /// The program of mitmproxy.
    #[arg(long, env = "MITMDUMP", default_value = "mitmdump")]
    mitmdump: PathBuf,
    /// Put the tables into benches/README.md.
    #[arg(long)]
    write: bool,
}

const CLIENTS: [usize; 2] = [1, 16];

fn main() -> Result<()> {
    let options = Options::parse();
    let time = Duration::from_secs_f64(options.seconds);
    let ours = peer::emulate_corpus("generic/redfish", 1)?;
    let sushy = Server::start(
        &options.sushy,
        "--fake -i 127.0.0.1 -p {port} --ssl-certificate cert.pem --ssl-key key.pem",
    );
    let arms = [("sushy-emulator", sushy.address), ("fencelab", ours.address())];
    let mut table = Table::new("redfish", ["service", "clients", "GETs/s", "ratio", "target"]);
    for clients in CLIENTS {
        let mut rates = [Vec::new(), Vec::new()];
        for round in 1..=options.rounds {
            for ((name, address), rates) in arms.iter().zip(&mut rates) {
                let rate = gets(*address, &system(*address)?, clients, time)?;
                eprintln!("round {round}: {name}, {clients} clients: {rate:.0}/s");
                rates.push(rate);
            }
        }
        let [theirs, own] = rates;
        let ratio = median(own.iter().zip(&theirs).map(|(own, theirs)| own / theirs).collect());
        let target = table.target("≥ 50 × sushy-emulator", ratio >= 50.0);
        for ((name, _), (rates, ratio, target)) in
            arms.iter().zip([(theirs, 1.0, String::new()), (own, ratio, target)])
        {
            table.row([
                (*name).into(),
                clients.to_string(),
                format!("{:.0}", median(rates)),
                format!("{ratio:.0} ×"),
                target,
            ]);
        }
    }
    table.finish(options.write).and(overheads(&options, ours.address()))
}

/// Measures what idle clients and a recording proxy add to a GET.
fn overheads(options: &Options, service: SocketAddr) -> Result<()> {
    let mitmproxy = format!(
        "--mode reverse:https://{service} --listen-host 127.0.0.1 -p {{port}} -k -q -w flows --set confdir=."
    );
    let mitmproxy = Server::start(&options.mitmdump, &mitmproxy);
    let recorder =
        format!("record --link redfish --device {service} --listen 127.0.0.1:{{port}} -o tape.jsonl");
    let recorder = Server::start(&peer::program("fencelab")?, &recorder);
    let arms = [(service, 0), (service, 100), (mitmproxy.address, 0), (recorder.address, 0)];
    let (target, mut times) = (system(service)?, arms.map(|_| Vec::new()));
    for _ in 0..options.rounds {
        for ((address, idle), times) in arms.into_iter().zip(&mut times) {
            let _idle: Vec<TcpStream> =
                (0..idle).map(|_| TcpStream::connect(address)).collect::<Result<_, _>>()?;
            times.push(1e6 / gets(address, &target, 1, Duration::from_secs_f64(options.seconds))?);
        }
    }
    let [direct, crowded, theirs, own] = times.map(median);
    let mut table = Table::new("redfish-overhead", ["a GET", "takes", "target"]);
    let rows = [
        ("direct", direct, String::new()),
        ("beside 100 idle connections", crowded, table.target("≥ 80 % of the rate", direct >= 0.8 * crowded)),
        ("through mitmproxy", theirs, String::new()),
        (
            "through fencelab record",
            own,
            table.target("adds ≤ 1/3 of what mitmproxy adds", 3.0 * (own - direct) <= theirs - direct),
        ),
    ];
    for (name, time, target) in rows {
        table.row([name.into(), format!("{time:.0} µs"), target]);
    }
    table.finish(options.write)
}

/// The address of the first system that a service lists.
fn system(service: SocketAddr) -> Result<String> {
    let systems: Value = serde_json::from_slice(&Caller::new(service)?.get("/redfish/v1/Systems")?.body)
        .context("the list of systems is no JSON")?;
    let first = systems.pointer("/Members/0/@odata.id").and_then(Value::as_str);
    Ok(first.context("the service lists no system")?.to_owned())
}
