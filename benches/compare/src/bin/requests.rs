//! Compares the processor time of one request with that of a general server: nginx for Redfish, and socat for the recorder.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use fencelab_benches::cost::{RequestCost, processor_time};
use fencelab_benches::load::IpmiLoadClient;
use fencelab_benches::table::ResultTable;
use fencelab_benches::web::HttpsLoadClient;
use fencelab_benches::{PASSWORD, USER, peer};
use fencelab_peers::{HANG_LIMIT, ServerProcess};
use fencelab_wire::ipmi::client::Interface;

const SYSTEM: &str = "/redfish/v1/Systems/1";

/// Serves the folder `$2` over TLS at the port `$1`, in one process and without a log.
const NGINX: &str = r#"cat >nginx.conf <<END
daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; keepalive_requests 1000000000; client_body_temp_path .; proxy_temp_path .;
  fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen 127.0.0.1:$1 ssl; ssl_certificate cert.pem; ssl_certificate_key key.pem; root $2; } }
END
exec /usr/sbin/nginx -e stderr -p "$PWD" -c "$PWD/nginx.conf"
"#;

/// The processor time of one request on an open connection.
#[derive(Parser)]
struct RequestsArgs {
    /// The number of requests in each round.
    #[arg(long, default_value_t = 4000)]
    requests: u64,
    /// How often each server is measured, in turn with its peer.
    #[arg(long, default_value_t = 10)]
    rounds: usize,
    /// Put the table into benches/README.md.
    #[arg(long)]
    write: bool,
}

fn main() -> Result<()> {
    let options = RequestsArgs::parse();
    let mut table = ResultTable::new("requests", ["request", "peer", "peer's µs", "our µs", "aim"]);
    for (request, peer, factor, [theirs, ours]) in [
        ("Redfish GET", "nginx", 1.0, redfish_costs(&options)?),
        ("recorded IPMI request", "socat", 2.0, recorder_costs(&options)?),
    ] {
        let aim = ResultTable::aim(&format!("≤ {factor} × {peer}"), ours <= factor * theirs);
        table.row([request.into(), peer.into(), format!("{theirs:.0}"), format!("{ours:.0}"), aim]);
    }
    table.finish(options.write)
}

/// Returns the microseconds that each of two processes needs for a request. `ask` sends one to the process with that index.
fn measure(
    options: &RequestsArgs,
    processes: [u32; 2],
    mut ask: impl FnMut(usize) -> Result<()>,
) -> Result<[f64; 2]> {
    let mut costs = [RequestCost::default(); 2];
    for _ in 0..options.rounds {
        for (index, process) in processes.into_iter().enumerate() {
            let before = processor_time(process)?;
            (0..options.requests).try_for_each(|_| ask(index))?;
            costs[index].add(processor_time(process)?.saturating_sub(before), options.requests);
        }
    }
    Ok(costs.map(|cost| cost.microseconds()))
}

fn redfish_costs(options: &RequestsArgs) -> Result<[f64; 2]> {
    let ours = peer::emulate_corpus("generic/redfish", 1)?;
    let folder = tempfile::tempdir()?;
    let (script, file) = (folder.path().join("nginx.sh"), folder.path().join(&SYSTEM[1..]));
    fs::write(&script, NGINX)?;
    fs::create_dir_all(file.parent().context("the file has a folder")?)?;
    fs::write(file, HttpsLoadClient::new(ours.address())?.get(SYSTEM)?.body)?;
    let arguments = format!("{} {{port}} {}", script.display(), folder.path().display());
    let nginx = ServerProcess::start(Path::new("/bin/sh"), &arguments);

    let mut clients = [HttpsLoadClient::new(nginx.address)?, HttpsLoadClient::new(ours.address())?];
    measure(options, [nginx.id(), ours.id()], |index| clients[index].get(SYSTEM).map(drop))
}

fn recorder_costs(options: &RequestsArgs) -> Result<[f64; 2]> {
    let bmc = peer::emulate(1)?;
    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join("login"), format!("user={USER}\npassword={PASSWORD}\n"))?;
    let socat = format!("UDP4-LISTEN:{{port}},bind=127.0.0.1 UDP4:{}", bmc.address());
    let record = format!(
        "record --link ipmi --device {} --listen 127.0.0.1:{{port}} --credentials login -o tape.jsonl",
        bmc.address()
    );
    let relays = [
        UdpRelay::start(Path::new("socat"), &socat, folder.path())?,
        UdpRelay::start(&peer::program("fencelab")?, &record, folder.path())?,
    ];

    let suite = Interface::LanPlus { cipher: Some(3) };
    let client = |relay: &UdpRelay| IpmiLoadClient::new(relay.address, USER, PASSWORD, suite, 7);
    let [mut through_socat, mut through_ours] = [client(&relays[0])?, client(&relays[1])?];
    let mut sessions = [through_socat.open()?, through_ours.open()?];
    measure(options, relays.each_ref().map(|relay| relay.child.id()), |index| {
        sessions[index].status().map(drop)
    })
}

/// A program that forwards datagrams. It is killed when it is dropped.
struct UdpRelay {
    address: SocketAddr,
    child: Child,
}

impl UdpRelay {
    /// Starts a program, and waits until it listens. `{port}` in its arguments stands for a free port.
    fn start(program: &Path, arguments: &str, folder: &Path) -> Result<Self> {
        let address = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        let mut command = Command::new(program);
        command.args(arguments.replace("{port}", &address.port().to_string()).split(' ')).current_dir(folder);
        let child = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn();
        let relay =
            Self { address, child: child.with_context(|| format!("cannot run {}", program.display()))? };

        // socat serves only its first client, so a ping cannot show that it listens.
        let begun = Instant::now();
        while !fs::read_to_string("/proc/net/udp")?.contains(&format!(":{:04X} ", address.port())) {
            ensure!(begun.elapsed() < HANG_LIMIT, "{} does not listen at {address}", program.display());
            std::thread::sleep(Duration::from_millis(10));
        }
        Ok(relay)
    }
}

impl Drop for UdpRelay {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
