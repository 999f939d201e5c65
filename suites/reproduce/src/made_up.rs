//! The password and the address that a reproducer has in place of those of its finding.

use fencelab_suites::model::call_detail::PasswordStyle;
use fencelab_suites::{CallDetail, Finding};

/// The addresses of emulated devices begin at 127.64.0.0.
const FIRST_DEVICE_OCTET: u8 = 64;

/// Returns the made-up password, with the kind of characters that the finding is about.
pub(super) fn password(finding: &Finding) -> &'static str {
    let style = finding.call_details.iter().find_map(|detail| match detail {
        CallDetail::Password(style) => Some(style),
        _ => None,
    });
    match style {
        None => "Made0up0pass",
        Some(PasswordStyle::Blanks) => "Made up pass 1",
        Some(PasswordStyle::Quotes) => r#"Made'up\z"pw""#,
        Some(PasswordStyle::Signs) => "Made=#&+%41<:$w",
        Some(PasswordStyle::NonAscii) => "Made0up0äb€ж",
    }
}

/// Replaces the addresses of emulated devices, which differ from run to run, by placeholders.
///
/// `127.64.0.3:623` becomes `{host}:{port}`, for example. Other addresses, such as `127.0.0.1`, stay.
pub(super) fn mask_addresses(text: &str) -> String {
    let mut masked = String::new();
    let mut rest = text;
    while let Some((before, found)) = rest.find("127.").and_then(|at| rest.split_at_checked(at)) {
        let (address, after) = split_after_digits(found, ".");
        let is_ours = !before.ends_with(|letter: char| letter.is_ascii_digit() || letter == '.')
            && address
                .parse::<std::net::Ipv4Addr>()
                .is_ok_and(|address| address.octets()[1] >= FIRST_DEVICE_OCTET);
        let port = after.strip_prefix(':').map(|port| split_after_digits(port, ""));
        let (mask, after) = match port {
            Some((port, after)) if is_ours && !port.is_empty() => ("{host}:{port}", after),
            _ if is_ours => ("{host}", after),
            _ => (address, after),
        };
        masked.extend([before, mask]);
        rest = after;
    }
    masked + rest
}

/// Splits a text after the digits and `separators` that it begins with.
fn split_after_digits<'a>(text: &'a str, separators: &str) -> (&'a str, &'a str) {
    let end = text.find(|letter: char| !letter.is_ascii_digit() && !separators.contains(letter));
    text.split_at(end.unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_addresses_of_emulated_devices_are_masked() {
        let masked = mask_addresses("https://127.70.1.2:443/ 127.70.1.2: 127.0.0.1 1.3.127.70.1.2");
        assert_eq!(masked, "https://{host}:{port}/ {host}: 127.0.0.1 1.3.127.70.1.2");
    }
}
