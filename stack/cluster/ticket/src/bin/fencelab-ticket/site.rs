//! The configuration, the key, and the member that this program is or talks to.

use std::io::Read;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};
use fencelab_ticket::config::BoothConfig;
use fencelab_ticket::wire::{self, BoothCodec, HEADER_SIZE};

const BOOTH_FOLDER: &str = "/etc/booth";

/// The member that this program is or talks to, with the configuration and the key.
pub(crate) struct MemberContext {
    pub(crate) codec: BoothCodec,
    /// The path of the configuration.
    pub(crate) path: PathBuf,
    /// The index of the member among those of the configuration.
    pub(crate) own: usize,
}

impl MemberContext {
    pub(crate) fn read(config: &Path, name: Option<&str>) -> anyhow::Result<Self> {
        let path = config_path(config);
        let config = BoothConfig::parse(&fencelab_host::file::text(&path)?, resolve)
            .with_context(|| path.display().to_string())?;
        let key = config.authfile.as_deref().map(|path| {
            read_key(path).with_context(|| format!("cannot use the authfile {}", path.display()))
        });
        let addresses = match name {
            Some(name) => Vec::from_iter(resolve(name)),
            None => local_addresses(&config).context("cannot list the addresses of this machine")?,
        };
        let matching: Vec<usize> = (0..config.members.len())
            .filter(|index| addresses.contains(&config.members[*index].address))
            .collect();
        let [own] = matching[..] else {
            bail!("name one of the sites or arbitrators of {} with --site", path.display());
        };
        Ok(Self { codec: BoothCodec::new(config, key.transpose()?.as_deref())?, path, own })
    }

    pub(crate) fn config(&self) -> &BoothConfig {
        &self.codec.config
    }

    pub(crate) fn address(&self, member: usize) -> SocketAddr {
        (self.config().members[member].address, self.config().port).into()
    }

    /// Returns the time after which a grant or a revocation of any ticket has succeeded or failed.
    pub(crate) fn longest_grant(&self) -> Duration {
        let times = self.config().tickets.iter().map(|ticket| ticket.expire * 2 + ticket.acquire_after);
        times.max().unwrap_or_default()
    }
}

/// Turns a short name such as `web` into its path, as boothd does.
fn config_path(given: &Path) -> PathBuf {
    if given.as_os_str().as_encoded_bytes().contains(&b'/') || given.is_file() {
        return given.to_owned();
    }
    let path = Path::new(BOOTH_FOLDER).join(given);
    if path.extension().is_some_and(|extension| extension == "conf") {
        path
    } else {
        path.with_added_extension("conf")
    }
}

/// Returns the addresses of this machine's interfaces. Trying to bind would not work, because
/// `ip_nonlocal_bind` lets any address succeed.
fn local_addresses(config: &BoothConfig) -> nix::Result<Vec<IpAddr>> {
    let assigned = nix::ifaddrs::getifaddrs()?.filter_map(|interface| {
        let address = interface.address?;
        let ipv4 = address.as_sockaddr_in().map(|address| IpAddr::from(address.ip()));
        ipv4.or_else(|| address.as_sockaddr_in6().map(|address| address.ip().into()))
    });
    // All of 127.0.0.0/8 is local, though the interface lists only one address.
    let loopback = config.members.iter().map(|member| member.address).filter(IpAddr::is_loopback);
    Ok(assigned.chain(loopback).collect())
}

fn read_key(path: &Path) -> anyhow::Result<Vec<u8>> {
    ensure!(path.metadata()?.mode() & 0o044 == 0, "others can read it; run chmod 600 on it");
    Ok(std::fs::read(path)?)
}

fn resolve(name: &str) -> Option<IpAddr> {
    (name, 0).to_socket_addrs().ok()?.map(|address| address.ip()).min_by_key(IpAddr::is_ipv6)
}

/// Returns the time since 1970.
pub(crate) fn clock() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

pub(crate) fn local_time(time: Duration) -> String {
    jiff::ZonedDateTime::try_from(UNIX_EPOCH + time)
        .map(|time| time.strftime("%F %T").to_string())
        .unwrap_or_default()
}

/// Reads one message from a stream.
pub(crate) fn read_message(stream: &mut impl Read, size_max: usize) -> anyhow::Result<Vec<u8>> {
    let mut bytes = vec![0; HEADER_SIZE];
    stream.read_exact(&mut bytes)?;
    let size = wire::announced_size(&bytes)?;
    ensure!(size <= size_max, "the message is larger than {size_max} bytes");
    bytes.resize(size, 0);
    stream.read_exact(&mut bytes[HEADER_SIZE..])?;
    Ok(bytes)
}
