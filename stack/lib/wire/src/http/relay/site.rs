//! The names by which a web server is known.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use fencelab_base::address::split_port;

/// A web server, with all its known names and addresses.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct WebServer {
    is_tls: bool,
    /// The name or address that is written into messages, without brackets.
    host: String,
    port: u16,
    /// Every name and address, normalized.
    known: Vec<String>,
}

impl WebServer {
    /// Returns the server with this name or address, which may be in brackets.
    #[must_use]
    pub fn new(is_tls: bool, host: &str, port: u16) -> Self {
        let host = without_zone(host.trim_matches(['[', ']'])).to_owned();
        Self { is_tls, known: vec![normalize(&host)], host, port }
    }

    /// Returns the server at this address.
    #[must_use]
    pub fn from_address(is_tls: bool, address: SocketAddr) -> Self {
        Self::new(is_tls, &address.ip().to_canonical().to_string(), address.port())
    }

    /// Reads `HOST` or `HOST:PORT`, as in the field `Host`.
    #[must_use]
    pub fn parse(is_tls: bool, authority: &str) -> Option<Self> {
        let authority = authority.trim();
        let (host, port) = split_port(authority)?;
        let is_valid = if authority.starts_with('[') {
            without_zone(host).parse::<Ipv6Addr>().is_ok()
        } else {
            host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
        };
        (is_valid && !host.is_empty()).then(|| Self::new(is_tls, host, port.unwrap_or(default_port(is_tls))))
    }

    /// Adds addresses by which the server is also known.
    #[must_use]
    pub fn with_addresses(mut self, addresses: impl IntoIterator<Item = IpAddr>) -> Self {
        self.known.extend(addresses.into_iter().map(|address| normalize(&address.to_string())));
        self
    }

    /// Returns the name or address that is written into messages, without brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the value of `Host` for this server.
    #[must_use]
    pub fn authority(&self) -> String {
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        if self.port == default_port(self.is_tls) { host } else { format!("{host}:{}", self.port) }
    }

    pub(super) fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    /// Returns whether this is one of its names or addresses, in any spelling.
    pub(super) fn is_called(&self, host: &str) -> bool {
        let host = normalize(host.trim_matches(['[', ']']));

        self.known
            .iter()
            .any(|known| *known == host || is_localhost_pair(known, &host) || is_localhost_pair(&host, known))
    }

    /// Returns whether it listens at this host and port. Without a port, that of its scheme is meant.
    pub(super) fn is_at(&self, host: &str, port: Option<u16>) -> bool {
        self.is_called(host) && port.unwrap_or(default_port(self.is_tls)) == self.port
    }

    /// Returns the same server under the name in `authority`, if that is one of its names.
    pub(super) fn as_named(&self, authority: &str) -> Option<Self> {
        let named = Self::parse(self.is_tls, authority)?;
        self.is_at(&named.host, Some(named.port)).then(|| Self { host: named.host, ..self.clone() })
    }
}

/// Splits a request's target in absolute form (RFC 9112, 3.2.2) into its authority and its origin form.
#[must_use]
pub fn split_target(target: &str) -> Option<(&str, String)> {
    let (scheme, rest) = target.split_once("://")?;
    if !scheme.eq_ignore_ascii_case("http") && !scheme.eq_ignore_ascii_case("https") {
        return None;
    }
    let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
    Some((authority, if path.starts_with('/') { path.to_owned() } else { format!("/{path}") }))
}

/// Returns whether `name` is `localhost` and `address` is a loopback address that it stands for (RFC 6761,
/// 6.3).
fn is_localhost_pair(name: &str, address: &str) -> bool {
    name == "localhost"
        && address.parse::<IpAddr>().is_ok_and(|ip| ip == Ipv4Addr::LOCALHOST || ip == Ipv6Addr::LOCALHOST)
}

fn default_port(is_tls: bool) -> u16 {
    if is_tls { 443 } else { 80 }
}

/// Removes the zone of an IPv6 address, which has a meaning only on the machine that wrote it.
fn without_zone(host: &str) -> &str {
    match host.split_once('%') {
        Some((address, _zone)) if address.contains(':') => address,
        _ => host,
    }
}

fn normalize(host: &str) -> String {
    let host = without_zone(host).trim_end_matches('.');
    host.parse::<IpAddr>()
        .map_or_else(|_| host.to_ascii_lowercase(), |address| address.to_canonical().to_string())
}
