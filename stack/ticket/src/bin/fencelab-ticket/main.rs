//! A site or arbitrator beside those of booth, and a client for both.

mod client;
mod server;
mod store;
mod worker;

use std::io::Read;
use std::net::{IpAddr, SocketAddr, TcpStream, ToSocketAddrs, UdpSocket};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, ensure};
use clap::{Parser, Subcommand};
use fencelab_ticket::config::Config;
use fencelab_ticket::wire::{self, Body, Codec, Message};

/// Keep each ticket at one site only. The configuration and the protocol are those of booth.
#[derive(Parser)]
#[command(name = "fencelab-ticket", version)]
struct Options {
    /// The configuration.
    #[arg(short, long, global = true, value_name = "FILE", default_value = "/etc/booth/booth.conf")]
    config: PathBuf,
    /// The member to be or to ask. By default it is the one whose address this machine has.
    #[arg(short, long, global = true, value_name = "ADDRESS")]
    site: Option<String>,
    #[command(subcommand)]
    verb: Verb,
}

#[derive(Subcommand)]
enum Verb {
    /// Run a site or an arbitrator in the foreground.
    Daemon {
        /// The folder in which promises survive a restart.
        #[arg(long, value_name = "DIR", default_value = "/var/lib/fencelab-ticket")]
        state: PathBuf,
    },
    #[command(flatten)]
    Request(client::Request),
}

/// The configuration, and the member that this program is or talks to.
struct Site {
    codec: Codec,
    path: PathBuf,
    own: usize,
}

impl Site {
    fn read(path: &Path, name: Option<&str>) -> anyhow::Result<Self> {
        let config = Config::parse(&fencelab_host::file::text(path)?, resolve)
            .with_context(|| path.display().to_string())?;
        let key = config
            .authfile
            .as_deref()
            .map(|path| key(path).with_context(|| format!("cannot use the authfile {}", path.display())));
        let is_own = |address| {
            name.map_or_else(|| UdpSocket::bind((address, 0)).is_ok(), |name| resolve(name) == Some(address))
        };
        let own: Vec<usize> =
            (0..config.members.len()).filter(|at| is_own(config.members[*at].address)).collect();
        ensure!(own.len() == 1, "name one of the sites or arbitrators of {} with --site", path.display());
        Ok(Self {
            codec: Codec::new(config, key.transpose()?.as_deref())?,
            path: path.to_owned(),
            own: own[0],
        })
    }

    fn config(&self) -> &Config {
        &self.codec.config
    }

    fn address(&self, member: usize) -> SocketAddr {
        (self.config().members[member].address, self.config().port).into()
    }

    fn encode(&self, message: &Message, body: Body<'_>) -> Vec<u8> {
        self.codec.encode(clock(), self.own, message, body)
    }
}

fn key(path: &Path) -> anyhow::Result<Vec<u8>> {
    ensure!(path.metadata()?.mode() & 0o044 == 0, "others can read it; run chmod 600 on it");
    Ok(std::fs::read(path)?)
}

fn resolve(name: &str) -> Option<IpAddr> {
    (name, 0).to_socket_addrs().ok()?.map(|address| address.ip()).min_by_key(IpAddr::is_ipv6)
}

fn clock() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

fn local_time(time: Duration) -> String {
    jiff::Zoned::try_from(UNIX_EPOCH + time)
        .map(|time| time.strftime("%F %T").to_string())
        .unwrap_or_default()
}

fn read_message(mut stream: &TcpStream) -> anyhow::Result<Vec<u8>> {
    let mut bytes = vec![0; wire::HEADER];
    stream.read_exact(&mut bytes)?;
    let size = wire::size(&bytes);
    ensure!((wire::HEADER..1 << 20).contains(&size), "this is no message of booth 1");
    bytes.resize(size, 0);
    stream.read_exact(&mut bytes[wire::HEADER..])?;
    Ok(bytes)
}

fn main() -> ExitCode {
    let options = Options::parse();
    let site = Site::read(&options.config, options.site.as_deref());
    match options.verb {
        Verb::Daemon { state } => {
            fencelab_host::daemon("ticket", || server::run(Box::leak(Box::new(site?)), &state))
        }
        Verb::Request(request) => {
            fencelab_host::exit_code("ticket", site.and_then(|site| request.send(&site)))
        }
    }
}
