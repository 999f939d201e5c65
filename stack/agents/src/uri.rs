//! Resolves the links and redirects of a web service (RFC 3986 §5.2), and says whether they stay on the device.

use std::net::IpAddr;

use fencelab_link::LinkTarget;
use iri_string::format::ToDedicatedString;
use iri_string::types::{UriAbsoluteString, UriReferenceString};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

use crate::target::split_port;

const HTTPS_PORT: u16 = 443;

/// The characters that a request line cannot carry, besides those that are not ASCII.
const NOT_IN_REQUEST: &AsciiSet = &CONTROLS.add(b' ');
/// The characters that no part of a URI may have.
const NOT_IN_URI: &AsciiSet = &NOT_IN_REQUEST
    .add(b'"')
    .add(b'<')
    .add(b'>')
    .add(b'\\')
    .add(b'^')
    .add(b'`')
    .add(b'{')
    .add(b'|')
    .add(b'}');

/// The destination of a reference. Each variant has the path with its query.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum LinkDestination {
    /// The scheme, host and port that the agent was given.
    Own(String),
    /// Any other origin. It may be another name of the same device, but nothing proves that.
    Foreign(String),
}

/// Resolves a reference that `origin` has sent in its answer for the path `base`.
pub(crate) fn resolve(origin: &LinkTarget, base: &str, reference: &str) -> LinkDestination {
    let reference = reference.trim().split('#').next().unwrap_or_default();
    let base = to_uri(&format!("https://device{base}"))
        .and_then(|base| UriAbsoluteString::try_from(base.as_str()).ok());
    let (Some(base), Some(link)) = (base, to_uri(reference)) else {
        return LinkDestination::Foreign(escape(reference));
    };

    let resolved = link.resolve_against(&base).to_dedicated_string();
    let root = if resolved.path_str().starts_with('/') { "" } else { "/" };
    let query = resolved.query_str().map(|query| format!("?{query}")).unwrap_or_default();
    let path = format!("{root}{}{query}", resolved.path_str());

    let scheme = link.scheme_str();
    let is_own = scheme.is_none_or(|scheme| scheme.eq_ignore_ascii_case("https"))
        && link.authority_str().map_or(scheme.is_none(), |authority| is_origin(origin, authority));
    if is_own { LinkDestination::Own(path) } else { LinkDestination::Foreign(path) }
}

/// Parses a link, after it has escaped what the service should have escaped. Brackets and `%` are escaped only if they are misplaced.
fn to_uri(link: &str) -> Option<UriReferenceString> {
    let escaped = utf8_percent_encode(link, NOT_IN_URI).to_string();
    let without_brackets = escaped.replace('[', "%5B").replace(']', "%5D");
    let without_percent = link.replace('%', "%25");
    let without_percent = utf8_percent_encode(&without_percent, NOT_IN_URI).to_string();
    [escaped, without_brackets, without_percent]
        .into_iter()
        .find_map(|text| UriReferenceString::try_from(text).ok())
}

fn is_origin(origin: &LinkTarget, authority: &str) -> bool {
    let Some((host, port)) = split_port(authority) else { return false };
    let origin_address = origin.host.split('%').next().unwrap_or_default();
    let is_same_host = match (host.parse::<IpAddr>(), origin_address.parse::<IpAddr>()) {
        (Ok(address), Ok(origin_address)) => address == origin_address,
        _ => host.trim_end_matches('.').eq_ignore_ascii_case(origin.host.trim_end_matches('.')),
    };
    is_same_host && port.unwrap_or(HTTPS_PORT) == origin.port
}

fn without_query(path: &str) -> &str {
    path.split(['?', '#']).next().unwrap_or_default()
}

/// Percent-encodes what a request line cannot carry. Some services put blanks into their links.
pub(crate) fn escape(path: &str) -> String {
    utf8_percent_encode(path, NOT_IN_REQUEST).to_string()
}

/// Returns the segments of a path in a form that can be compared. Services differ from their own links in case, in escapes and
/// in the final slash.
pub(crate) fn segments(path: &str) -> Vec<Vec<u8>> {
    without_query(path).split('/').filter(|segment| !segment.is_empty()).map(unescape).collect()
}

fn unescape(segment: &str) -> Vec<u8> {
    percent_encoding::percent_decode_str(segment).map(|byte| byte.to_ascii_lowercase()).collect()
}

/// Returns whether two paths name the same resource.
pub(crate) fn is_same(left: &str, right: &str) -> bool {
    segments(left) == segments(right)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_examples_of_rfc_3986_resolve() {
        // Section 5.4, whose base is `a/b/c/d;p?q`.
        for (reference, path) in [
            ("g", "/b/c/g"),
            ("./g", "/b/c/g"),
            ("g/", "/b/c/g/"),
            ("/g", "/g"),
            ("?y", "/b/c/d;p?y"),
            ("g?y#s", "/b/c/g?y"),
            ("#s", "/b/c/d;p?q"),
            (".", "/b/c/"),
            ("..", "/b/"),
            ("../../../g", "/g"),
            ("g;x=1/../y", "/b/c/y"),
            ("g?y/../x", "/b/c/g?y/../x"),
        ] {
            let resolved = resolve(&LinkTarget::new("a", 443), "/b/c/d;p?q", reference);
            assert_eq!(resolved, LinkDestination::Own(path.to_owned()), "{reference}");
        }
    }

    #[test]
    fn only_the_same_scheme_host_and_port_are_the_device() {
        let is_own = |host, port, reference| {
            matches!(resolve(&LinkTarget::new(host, port), "/", reference), LinkDestination::Own(_))
        };
        for reference in ["//bmc/x", "HTTPS://BMC.:443/x", "https://bmc"] {
            assert!(is_own("bmc", 443, reference), "{reference}");
        }
        for reference in ["http://bmc/x", "//bmc:8443/x", "//bmc2/x", "//bmc@other/x", "https:/x", "///x"] {
            assert!(!is_own("bmc", 443, reference), "{reference}");
        }
        assert!(is_own("::1", 8443, "//[0::1]:8443/x"));
        assert!(!is_own("bmc", 8443, "https://bmc/x"));
    }

    #[test]
    fn a_link_that_is_no_valid_uri_is_escaped() {
        for (reference, path) in [
            ("/a b/ü", "/a%20b/%C3%BC"),
            ("{x}", "/s/%7Bx%7D"),
            ("/a[1]%20", "/a%5B1%5D%20"),
            ("/5%", "/5%25"),
        ] {
            let resolved = resolve(&LinkTarget::new("a", 443), "/s/a|b", reference);
            assert_eq!(resolved, LinkDestination::Own(path.to_owned()), "{reference}");
        }
        assert!(matches!(resolve(&LinkTarget::new("a", 443), "/", "//a:x/y"), LinkDestination::Foreign(_)));
    }

    #[test]
    fn paths_are_compared_as_services_write_them() {
        assert_eq!(escape("/a b\r\n"), "/a%20b%0D%0A");
        assert!(is_same("/S/a%20b/", "/s/a b?x"));
        assert!(!is_same("/s/1", "/s/10") && !is_same("/s/a%2Fb", "/s/a/b") && !is_same("/s/%", "/s/"));
    }
}
