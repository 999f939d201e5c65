//! `fencelab bench node`: a node of a bench that another machine leads.

use std::ffi::OsString;
use std::io::BufReader;
use std::net::{IpAddr, SocketAddr, TcpListener, ToSocketAddrs};

use anyhow::anyhow;
use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{address, output};

/// The text below the options of `bench node --help`.
pub const EXAMPLES: &str = "\
Examples:
  fencelab bench node --listen 10.0.0.1:7400 --expose
      Run this on each machine, with that machine's address on the network to measure.
  fencelab bench fabric --node 10.0.0.1:7400 --node 10.0.0.2:7400 --node 10.0.0.3:7400
      Then run this on any machine that can reach the nodes. `bench fabric --hosts a,b,c` does all of this for you.";

/// Options of `bench node`.
#[derive(Args, Debug)]
pub struct BenchNodeArgs {
    /// The address to listen on. The transports use the same address. With port 0, the system chooses a free port.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:0")]
    listen: SocketAddr,
    /// Allow --listen to name an address that other machines can reach.
    ///
    /// The node has no login. Any client that reaches its port can make it send test traffic to any address, so listen only on a
    /// network whose machines you trust.
    #[arg(long)]
    expose: bool,
    /// Take commands on standard input and answer on standard output, instead of listening. `bench fabric --hosts` uses this option.
    #[arg(long, conflicts_with = "listen")]
    stdio: bool,
}

/// Options of the hidden `bench worker`.
#[derive(Args, Debug)]
pub struct WorkerArgs {
    /// The address on which transports are opened, unless the bench chooses another.
    #[arg(long)]
    ip: Option<IpAddr>,
}

/// Resolves the `HOST:PORT` of a node.
pub(super) fn parse_address(text: &str) -> Result<SocketAddr, String> {
    let found = text.to_socket_addrs().map_err(|error| format!("expected HOST:PORT: {error}"))?;
    only_address(found.collect())
}

/// Prefers IPv4. Several addresses are refused, because the address decides which network is measured.
fn only_address(mut found: Vec<SocketAddr>) -> Result<SocketAddr, String> {
    if found.iter().any(SocketAddr::is_ipv4) {
        found.retain(SocketAddr::is_ipv4);
    }
    found.sort_unstable();
    found.dedup();
    match &found[..] {
        [] => Err(String::from("the host has no address")),
        [address] => Ok(*address),
        many => {
            let many: Vec<String> = many.iter().map(ToString::to_string).collect();
            Err(format!(
                "the host has several addresses; give the one on the network to measure: {}",
                many.join(", ")
            ))
        }
    }
}

/// Returns the command that starts the process of a node. `--ip` and an address may be appended.
pub(super) fn worker_command() -> Result<Vec<OsString>, VerbError> {
    let this_program = std::env::current_exe()
        .map_err(|error| anyhow!("cannot find the path of the fencelab program: {error}"))
        .or_exit(ExitKind::System)?;
    Ok(vec![this_program.into(), "bench".into(), "worker".into()])
}

pub fn serve(args: &BenchNodeArgs) -> Result<ExitKind, VerbError> {
    if args.stdio {
        fencelab_fabric::serve_launched(
            BufReader::new(std::io::stdin()),
            std::io::stdout(),
            &worker_command()?,
        )
        .map_err(|error| anyhow!("cannot serve the bench: {error}"))
        .or_exit(ExitKind::System)?;
        return Ok(ExitKind::Success);
    }
    address::check_listen_address(args.listen.ip(), args.expose)?;
    let cannot_listen = |error: std::io::Error| anyhow!("cannot listen on {}: {error}", args.listen);
    let listener = TcpListener::bind(args.listen).map_err(cannot_listen).or_exit(ExitKind::Network)?;
    let address = listener.local_addr().map_err(cannot_listen).or_exit(ExitKind::Network)?;
    output::line(format_args!(
        "Node listening on {address}; on the controlling host, run \
         `fencelab bench fabric --node {address} ...`"
    ))?;
    let mut worker = worker_command()?;
    worker.extend(["--ip".into(), address.ip().to_string().into()]);
    fencelab_fabric::serve(&listener, &worker).map_err(cannot_listen).or_exit(ExitKind::Network)?;
    Ok(ExitKind::Success)
}

pub fn work(args: &WorkerArgs) -> Result<ExitKind, VerbError> {
    // An error means that the leader has gone, so there is nobody to report it to.
    let _ = fencelab_fabric::work(BufReader::new(std::io::stdin()), std::io::stdout(), args.ip);
    Ok(ExitKind::Success)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_named_by_its_host_or_its_address() {
        assert_eq!(parse_address("localhost:7400").unwrap().to_string(), "127.0.0.1:7400");
        assert_eq!(parse_address("[::1]:7400").unwrap().to_string(), "[::1]:7400");
        assert!(parse_address("localhost").unwrap_err().starts_with("expected HOST:PORT"));
    }

    #[test]
    fn a_host_with_several_addresses_is_refused() {
        let only = |all: &[&str]| only_address(all.iter().map(|one| one.parse().unwrap()).collect());
        assert_eq!(only(&["[::1]:1", "127.0.0.1:1", "127.0.0.1:1"]).unwrap().to_string(), "127.0.0.1:1");
        assert!(only(&["127.0.0.2:1", "127.0.0.1:1"]).unwrap_err().ends_with("127.0.0.1:1, 127.0.0.2:1"));
    }
}
