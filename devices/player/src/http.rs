//! HTTP: recorded exchanges, their logins and contents, and a client of an emulated device.

pub mod exchange;
pub mod login;
pub mod masks;
pub mod tree;

use exchange::ParsedExchange;

/// The size from which a script is taken for a program, and not for data.
const PROGRAM_BYTES: usize = 16 * 1024;
const NOT_MODIFIED: u16 = 304;
/// The statuses of a final answer, as opposed to an interim one such as `101 Switching Protocols`.
const FINAL_STATUSES: std::ops::Range<u16> = 200..600;

/// Returns whether an exchange is one of a browser that tells nothing about the device: an image, a style or a program, an answer
/// that refers to the browser's cache, or the start of another protocol.
pub fn is_page_part(exchange: &ParsedExchange) -> bool {
    let answer = &exchange.response;
    let kind = answer.headers.get("content-type").unwrap_or_default().to_ascii_lowercase();
    let is_static = ["image/", "font", "text/css"].iter().any(|part| kind.contains(part))
        || kind.contains("script") && answer.body.len() >= PROGRAM_BYTES;
    (exchange.request.method == "GET" && is_static)
        || answer.status == NOT_MODIFIED
        || !FINAL_STATUSES.contains(&answer.status)
}

/// Returns a page without the scripts of its links, as in `onclick="confirm('Switch all OFF?')"`.
pub fn without_handlers(page: &str) -> String {
    let mut parts = page.split("onclick=\"");
    let start = parts.next().into_iter();
    start.chain(parts.map(|part| part.split_once('"').map_or(part, |(_, rest)| rest))).collect()
}
