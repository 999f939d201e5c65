//! Finds and changes the links in a text: every reference with an authority (RFC 3986, 4.1), under the escapes of JSON, XML and URIs.
//!
//! The text is not parsed as a document, so a link is found in a document of any kind, and in one that is not well-formed.

use std::ops::Range;

use super::WebServer;

/// The most characters of an authority.
const AUTHORITY_LIMIT: usize = 2048;
/// The most characters of a scheme, without its colon.
const SCHEME_LIMIT: usize = 32;
/// The most times that one character is escaped.
const NESTING_LIMIT: usize = 8;

/// The domains in the names of XML namespaces and schemas. Clients compare such names as text, so they must not change.
const STANDARDS: [&str; 4] = ["w3.org", "xmlsoap.org", "dmtf.org", "oasis-open.org"];

/// One character of a text, after its escapes are undone. Characters outside ASCII are not distinguished.
#[derive(Clone, Copy, Default)]
struct DecodedChar {
    value: u8,
    /// How often it is percent-encoded.
    depth: usize,
    start: usize,
    end: usize,
}

/// An escape sequence at the start of a text.
struct Escape {
    /// The character that it stands for.
    value: u8,
    /// How often the character is percent-encoded.
    depth: usize,
    /// The number of bytes that it takes in the text.
    length: usize,
}

/// Decodes the character that begins at `start`, or returns `None` at the end of the text.
fn decode_at(text: &[u8], start: usize) -> Option<DecodedChar> {
    let rest = text.get(start..)?;
    let escape = match rest.first()? {
        b'\\' => json_escape(rest),
        b'&' => xml_escape(rest),
        b'%' => percent_escape(rest),
        _ => None,
    };
    let Escape { value, depth, length } = escape.unwrap_or(Escape { value: rest[0], depth: 0, length: 1 });
    Some(DecodedChar { value, depth, start, end: start + length })
}

/// Parses the character code in an escape. A code that does not fit into a byte becomes 255.
fn number(digits: &[u8], radix: u32) -> Option<u8> {
    let digits = std::str::from_utf8(digits).ok().filter(|digits| !digits.starts_with('+'))?;
    u32::from_str_radix(digits, radix).ok().map(|code| u8::try_from(code).unwrap_or(u8::MAX))
}

/// Decodes an escape of JSON. JSON inside a JSON string has several backslashes in a row.
fn json_escape(text: &[u8]) -> Option<Escape> {
    let at = text.iter().take(NESTING_LIMIT).position(|byte| *byte != b'\\')?;
    let (value, length) = match text[at] {
        b'/' => (b'/', at + 1),
        b'n' | b'r' | b't' => (b' ', at + 1),
        b'u' => (number(text.get(at + 1..at + 5)?, 16)?, at + 5),
        _ => return None,
    };
    Some(Escape { value, depth: 0, length })
}

/// Decodes an entity of XML. Each further level of escaping puts `amp;` after its ampersand.
fn xml_escape(text: &[u8]) -> Option<Escape> {
    let at = 1 + 4 * text[1..].chunks(4).take(NESTING_LIMIT).take_while(|four| four == b"amp;").count();
    let end = at + text[at..].iter().take(16).position(|byte| *byte == b';')?;
    let value = match &text[at..end] {
        [b'#', b'x' | b'X', digits @ ..] => number(digits, 16)?,
        [b'#', digits @ ..] => number(digits, 10)?,
        b"sol" => b'/',
        b"colon" => b':',
        b"period" => b'.',
        b"quot" | b"apos" | b"lt" | b"gt" => b'"',
        _ => return None,
    };
    Some(Escape { value, depth: 0, length: end + 1 })
}

/// Decodes a percent escape, which may itself be percent-encoded, as in `%252F`.
fn percent_escape(text: &[u8]) -> Option<Escape> {
    let mut escaped = None;
    for (depth, digits) in (1..=NESTING_LIMIT).zip(text[1..].as_chunks::<2>().0) {
        let Some(value) = number(digits, 16) else { break };
        escaped = Some(Escape { value, depth, length: 1 + 2 * depth });
        if value != b'%' {
            break;
        }
    }
    escaped
}

fn is_unreserved(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) || !byte.is_ascii()
}

/// The position and the parts of a link in a text, which is any URI reference with an authority.
pub(super) struct TextLink {
    /// Where it begins, with its scheme if it has one.
    start: usize,
    /// Where its scheme is, if that is `http` or `https`.
    web_scheme: Option<Range<usize>>,
    /// The second of its two slashes.
    slash: Range<usize>,
    /// Where its host and port are.
    address: Range<usize>,
    /// How often the link as a whole is percent-encoded.
    depth: usize,
    has_path: bool,
    pub(super) host: String,
    pub(super) port: Option<u16>,
}

impl TextLink {
    /// Reads the authority after the two slashes `first` and `slash`, or returns `None` if there is no host.
    /// `scheme` has the letters before them, with the colon. It is empty for a link such as `//host/path`.
    fn read(text: &[u8], scheme: &[DecodedChar], first: DecodedChar, mut slash: DecodedChar) -> Option<Self> {
        let name: Vec<u8> = scheme.iter().map(|letter| letter.value.to_ascii_lowercase()).collect();
        let web_scheme = matches!(name.as_slice(), b"http:" | b"https:")
            .then(|| scheme[0].start..scheme[scheme.len() - 1].start);
        // Browsers and curl skip further slashes.
        while web_scheme.is_some()
            && let Some(next) = decode_at(text, slash.end)
            && next.value == b'/'
        {
            slash = next;
        }

        // Collect the authority. A character that is encoded more often than the link is data, not a
        // delimiter: `%2F` is a part of the password in `http://me:a%2Fb@host`, but it ends the authority in
        // `http%3A%2F%2Fhost%2Fpath`.
        let depth = scheme.last().map_or(0, |colon| colon.depth).max(slash.depth);
        let is_inside = |letter: &DecodedChar| {
            is_unreserved(letter.value)
                || letter.depth > depth
                || letter.depth == depth && b"!$&'()*+,;=:@[]%".contains(&letter.value)
                || b":@".contains(&letter.value)
        };
        let letters = std::iter::successors(decode_at(text, slash.end), |last| decode_at(text, last.end));
        let authority: Vec<DecodedChar> = letters.take(AUTHORITY_LIMIT).take_while(is_inside).collect();

        // The host and the port follow the user, if there is one.
        let after_user = authority.iter().rposition(|letter| letter.value == b'@' && letter.depth <= depth);
        let address = &authority[after_user.map_or(0, |at| at + 1)..];
        let (host, port) = split_address(address, depth)?;
        let is_path = |at: usize| decode_at(text, at).is_some_and(|next| next.value == b'/');
        let mut end = port.last().or(host.last())?.end;
        // A colon or a dot with nothing after it belongs to the sentence, unless a path follows.
        if let Some(last) = port.last().or(host.last())
            && b":.".contains(&last.value)
            && !is_path(end)
        {
            end = last.start;
        }
        let to_text = |letters: &[DecodedChar]| {
            letters.iter().map(|letter| char::from(letter.value)).collect::<String>()
        };
        Some(Self {
            start: scheme.first().unwrap_or(&first).start,
            web_scheme,
            slash: slash.start..slash.end,
            address: host.first()?.start..end,
            depth,
            has_path: is_path(end),
            host: to_text(host),
            port: to_text(port.get(1..).unwrap_or_default()).parse().ok(),
        })
    }

    /// Returns whether it is clearly a link to a web server. Comments in scripts and Base64 may begin with two slashes, too.
    pub(super) fn is_clear(&self) -> bool {
        self.web_scheme.is_some() || self.has_path
    }

    /// Returns whether it names an XML namespace or a standard, and is not there to be followed.
    pub(super) fn is_identifier(&self, text: &[u8]) -> bool {
        let host = format!(".{}", self.host.to_ascii_lowercase());
        if STANDARDS.iter().any(|domain| host.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.'))) {
            return true;
        }
        // Look for the name of an XML attribute before the link, as in `xmlns:a="http://host/"`.
        let before = &text[self.start.saturating_sub(64)..self.start];
        let [before @ .., b'=', b'"' | b'\''] = before else { return false };
        let name = before.rsplit(u8::is_ascii_whitespace).next().unwrap_or_default();
        matches!(name, b"xmlns" | b"namespace" | b"targetNamespace") || name.starts_with(b"xmlns:")
    }

    /// Returns the authority of `site`, percent-encoded as often as this link is.
    fn authority(&self, site: &WebServer) -> Vec<u8> {
        let escape = |byte: u8| match self.depth {
            depth @ 1.. if !is_unreserved(byte) => {
                format!("%{}{byte:02X}", "25".repeat(depth - 1)).into_bytes()
            }
            _ => vec![byte],
        };
        site.authority().bytes().flat_map(escape).collect()
    }
}

/// Returns the host at the start of `address`, and the port with its colon.
fn split_address(address: &[DecodedChar], depth: usize) -> Option<(&[DecodedChar], &[DecodedChar])> {
    let length = if address.first()?.value == b'[' {
        address.iter().position(|letter| letter.value == b']')? + 1
    } else {
        address.iter().take_while(|letter| is_unreserved(letter.value) || letter.depth > depth).count()
    };
    let (host, rest) = address.split_at(length);
    let port = match rest.split_first() {
        Some((colon, digits)) if colon.value == b':' => {
            1 + digits.iter().take_while(|letter| letter.value.is_ascii_digit()).count()
        }
        _ => 0,
    };
    host.iter().any(|letter| letter.value != b'.').then(|| (host, &rest[..port]))
}

/// Returns all links of a text, in their order.
pub(super) fn find(text: &[u8]) -> impl Iterator<Item = TextLink> {
    // The search looks for `//`. On the way, `scheme` collects the current run of characters that a scheme
    // may have, so that it holds `https:` when the slashes of `https://` are reached.
    let mut scheme = Vec::<DecodedChar>::new();
    let mut previous = DecodedChar::default();
    std::iter::from_fn(move || {
        while let Some(current) = decode_at(text, previous.end) {
            let has_scheme = previous.value == b':' && scheme.len() > 1;
            // Two slashes inside a word or a path begin no link.
            let is_start = !is_unreserved(previous.value) && !b"+/".contains(&previous.value);
            if current.value == b'/'
                && is_start
                && let Some(second) = decode_at(text, current.end)
                && second.value == b'/'
                && let Some(link) =
                    TextLink::read(text, if has_scheme { &scheme } else { &[] }, current, second)
            {
                scheme.clear();
                // Continue after the address, as if it ended in a letter, so that its path begins no link.
                previous = DecodedChar { value: b'a', end: link.address.end, ..current };
                return Some(link);
            }
            let is_in_scheme = current.value.is_ascii_alphanumeric() || b"+-.:".contains(&current.value);
            if !is_in_scheme || previous.value == b':' || scheme.len() > SCHEME_LIMIT {
                scheme.clear();
            }
            if is_in_scheme {
                scheme.push(current);
            }
            previous = current;
        }
        None
    })
}

/// The change that is applied to one link.
pub(super) enum LinkChange<'a> {
    Keep,
    /// It gets the scheme, host and port of this site.
    Move(&'a WebServer),
    /// It becomes a path at this site, which has this first segment and the old authority as its second.
    Divert(&'a WebServer, &'a str),
    /// It loses its scheme and authority.
    Strip,
}

/// Returns the text with its links changed.
pub(super) fn change<'a>(text: &[u8], mut decide: impl FnMut(&TextLink) -> LinkChange<'a>) -> Vec<u8> {
    let mut changed = Vec::with_capacity(text.len());
    let mut copied_up_to = 0;
    let mut replace = |range: Range<usize>, new: &[u8]| {
        changed.extend_from_slice(&text[copied_up_to..range.start]);
        changed.extend_from_slice(new);
        copied_up_to = range.end;
    };
    for link in find(text) {
        let change = decide(&link);
        let slash = &text[link.slash.clone()];
        if let (LinkChange::Move(site) | LinkChange::Divert(site, _), Some(scheme)) =
            (&change, &link.web_scheme)
        {
            replace(scheme.clone(), site.scheme().as_bytes());
        }
        match change {
            LinkChange::Keep => {}
            LinkChange::Move(site) => replace(link.address.clone(), &link.authority(site)),
            LinkChange::Divert(site, segment) => {
                let start = [&link.authority(site), slash, segment.as_bytes(), slash].concat();
                replace(link.slash.end..link.slash.end, &start);
            }
            LinkChange::Strip => {
                replace(link.start..link.address.end, if link.has_path { b"" } else { slash })
            }
        }
    }
    changed.extend_from_slice(&text[copied_up_to..]);
    changed
}

/// Returns a text in which the links to any port of `from` lead to `to`.
#[must_use]
pub fn move_links(text: &[u8], from: &WebServer, to: &WebServer) -> Vec<u8> {
    change(text, |link| if from.is_called(&link.host) { LinkChange::Move(to) } else { LinkChange::Keep })
}

/// Returns a text in which the links to `site` are paths.
#[must_use]
pub fn make_relative(text: &[u8], site: &WebServer) -> Vec<u8> {
    change(text, |link| if site.is_at(&link.host, link.port) { LinkChange::Strip } else { LinkChange::Keep })
}
