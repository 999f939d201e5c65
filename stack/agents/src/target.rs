//! The address of the device, as the options give it.

use fencelab_link::{AddressFamily, LinkTarget};

use crate::options::OptionValues;

/// Returns the address from `ip`, `ipport` and the options for the address family.
pub(crate) fn target(values: &OptionValues) -> LinkTarget {
    target_with_port(values, u16::try_from(values.number("ipport")).unwrap_or_default())
}

/// Like [`target`], with another port in place of `ipport`.
pub(crate) fn target_with_port(values: &OptionValues, port: u16) -> LinkTarget {
    let family = match (values.flag("inet4_only"), values.flag("inet6_only")) {
        (true, _) => AddressFamily::V4,
        (_, true) => AddressFamily::V6,
        _ => AddressFamily::Any,
    };
    with_address(&LinkTarget { host: String::new(), port, family }, values.text("ip").unwrap_or_default())
}

/// Returns the target at another address, such as a plug under `port_as_ip`. An empty address changes nothing.
///
/// A port in the address takes precedence over `ipport`, as in ClusterLabs' `fence_redfish`.
pub(crate) fn with_address(target: &LinkTarget, address: &str) -> LinkTarget {
    if address.is_empty() {
        return target.clone();
    }
    // ClusterLabs' SNMP agents pass the address to net-snmp, which takes a transport in front of it.
    let (family, address) = match address.split_once(':') {
        Some(("udp", rest)) if rest.parse::<u16>().is_err() => (AddressFamily::V4, rest),
        Some(("udp6", rest)) if rest.parse::<u16>().is_err() => (AddressFamily::V6, rest),
        _ => (target.family, address),
    };
    // Anything else is a serial line, or is refused by the resolver.
    let (host, port) = split_port(address).unwrap_or((address, None));
    LinkTarget { host: host.to_owned(), port: port.unwrap_or(target.port), family }
}

/// Splits an address on a network. Returns `None` for a path, an empty host or the port 0.
pub(crate) fn split_port(text: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = fencelab_base::address::split_port(text)?;
    (!host.is_empty() && !host.contains('/') && port != Some(0)).then_some((host, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_split_off_only_where_it_is_one() {
        for (address, host, port) in [
            ("", "old", 443),
            ("bmc", "bmc", 443),
            ("bmc:8443", "bmc", 8443),
            ("[::1]", "::1", 443),
            ("[::1]:8443", "::1", 8443),
            ("fd00::1:8443", "fd00::1:8443", 443),
            ("::1", "::1", 443),
            ("udp6:[::1]", "::1", 443),
            ("udp:161", "udp", 161),
            ("bmc:70000", "bmc:70000", 443),
            ("/dev/serial/by-path/usb-0:1", "/dev/serial/by-path/usb-0:1", 443),
            ("rfc2217://server", "rfc2217://server", 443),
        ] {
            let target = with_address(&LinkTarget::new("old", 443), address);
            assert_eq!((target.host.as_str(), target.port), (host, port), "{address}");
        }
    }
}
