//! Splits an address into its host and its port.

/// Splits `host`, `host:port`, `[address]` or `[address]:port`. The host has no brackets. An IPv6 address without
/// brackets, and a path such as `/dev/serial/by-path/usb-0:1`, have no port.
///
/// Returns `None` if a bracket is not closed, or if what follows the colon is no port.
#[must_use]
pub fn split_port(text: &str) -> Option<(&str, Option<u16>)> {
    let (host, rest) = match text.strip_prefix('[') {
        Some(rest) => rest.split_once(']')?,
        None if text.starts_with('/') || text.matches(':').count() > 1 => (text, ""),
        None => text.split_at(text.find(':').unwrap_or(text.len())),
    };
    match rest {
        "" | ":" => Some((host, None)),
        rest => Some((host, Some(rest.strip_prefix(':')?.parse().ok()?))),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_port_is_split_off_only_where_it_is_one() {
        for (text, expected) in [
            ("bmc", Some(("bmc", None))),
            ("bmc:", Some(("bmc", None))),
            ("bmc:623", Some(("bmc", Some(623)))),
            ("[::1]", Some(("::1", None))),
            ("[::1]:8443", Some(("::1", Some(8443)))),
            ("fd00::1:8443", Some(("fd00::1:8443", None))),
            ("/dev/serial/by-path/usb-0:1", Some(("/dev/serial/by-path/usb-0:1", None))),
            ("bmc:70000", None),
            ("https://bmc", None),
            ("[::1", None),
            ("[::1]x", None),
        ] {
            assert_eq!(super::split_port(text), expected, "{text}");
        }
    }
}
