//! Recognizes values that also occur as ordinary text. Masking them everywhere would destroy a recording.

use std::collections::HashSet;
use std::sync::LazyLock;

use crate::names;

/// The values of a setting that is on or off.
pub(crate) const SWITCHES: &str = "disable disabled enable enabled no off on yes";
/// The words of orders. A mask in their place would hide what a recording does.
const ORDERS: &str =
    "cycle off on powercycle powerdown poweroff poweron powerup reboot reset restart shutdown status";
/// Words of the prompts, commands, keys and paths of devices. Any other word is masked everywhere.
const COMMON_WORDS: &str = "absent access account accounts action actions admin administrator always auto basic blade boot \
    chassis cisco close cluster command computer config connect console content control custom cycle data default delay dell \
    device domain eaton enter error exit false fence force guest help high host html http https index info ipmi json length link \
    links list load local login logout machine main manage management manager managers master medium member members menu monitor \
    name network never node none normal null odata open operator optional outlet outlets plug port power raritan read readonly \
    reboot redfish remote required reset restart role roles root sentry server service session sessions setup show shutdown \
    start state status stop success super supervisor support switch system systems target telnet test text time true type unknown \
    user username users value version welcome write";
/// The extensions of the files of a web server.
const EXTENSIONS: &str = "asp aspx cgi css htm html js json jsp php shtml xml";

/// The signs that stand between the values of a request.
const DELIMITERS: &[u8] = b"\"'`=&,;:/?()[]{}<>|\\+";

/// A run of this many letters and digits is taken to come from a program.
const LONG_RUN: usize = 16;
/// A shorter run of letters and digits is never taken to come from a program.
const SHORT_RUN: usize = 6;
/// The number of bytes before a word that are searched for the start of its line.
const LOOK_BACK_MAX: usize = 128;
/// The character that starts the control sequences of a terminal.
const ESCAPE: u8 = 0x1b;
/// The tag of an OCTET STRING in BER, the encoding of SNMP.
const OCTET_STRING_TAG: u8 = 4;

/// Returns whether a byte is a control character that neither a text nor the output for a terminal contains.
pub(crate) fn is_binary_byte(byte: &u8) -> bool {
    *byte < b' ' && !byte.is_ascii_whitespace() && *byte != ESCAPE
}

pub(crate) fn is_delimiter(byte: u8) -> bool {
    byte <= b' ' || DELIMITERS.contains(&byte)
}

/// Returns whether a value is a word that devices use themselves, in any case.
pub(crate) fn is_common_word(value: &[u8]) -> bool {
    // The recorder asks this for each secret in each message.
    static WORDS: LazyLock<HashSet<&[u8]>> = LazyLock::new(|| {
        let lists = [COMMON_WORDS, SWITCHES].into_iter().chain(names::KEYWORD_LISTS);
        lists.flat_map(|list| list.split(' ')).map(str::as_bytes).collect()
    });
    WORDS.contains(value.to_ascii_lowercase().as_slice())
}

/// Returns whether a value is the word of an order, such as `off` or `reboot`.
#[must_use]
pub fn is_order_word(value: &[u8]) -> bool {
    ORDERS.split(' ').any(|word| word.as_bytes().eq_ignore_ascii_case(value))
}

/// Returns whether a value is a long run of random letters in both cases. Names, numbers and the ids of machines are not.
pub(crate) fn is_generated(value: &[u8]) -> bool {
    let lowercase_count = value.iter().filter(|byte| byte.is_ascii_lowercase()).count();
    let uppercase_count = value.iter().filter(|byte| byte.is_ascii_uppercase()).count();
    let case_changes =
        value.windows(2).filter(|pair| pair[0].is_ascii_lowercase() != pair[1].is_ascii_lowercase());
    // At most two thirds are in lower case, and on average at least every third character starts or ends such a stretch.
    value.len() >= LONG_RUN
        && value.iter().all(|byte| byte.is_ascii_alphanumeric() || b"%+-_".contains(byte))
        && uppercase_count >= 3
        && lowercase_count * 3 <= value.len() * 2
        && case_changes.count() * 3 >= value.len()
}

/// Returns whether a value is a path or the name of a web page. Base64 can start with a slash, too.
pub(crate) fn is_path(value: &[u8]) -> bool {
    let text = String::from_utf8_lossy(value);
    let is_page = text.rsplit_once('.').is_some_and(|(_, extension)| names::is_in(EXTENSIONS, extension));
    (is_page || text.starts_with('/') && text.matches('/').count() > 1)
        && value.iter().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(byte))
        && !looks_random(value)
}

/// Returns whether a value names an object in a tree, such as `org-root/ls-node1/power`. No form of base64 has both `/` and `-`.
pub(crate) fn is_object_name(value: &[u8]) -> bool {
    value.contains(&b'/')
        && value.contains(&b'-')
        && value.iter().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(byte))
}

/// Returns whether a value has a run of letters and digits that a program, and not a person, would choose.
pub(crate) fn looks_random(value: &[u8]) -> bool {
    let is_border = |pair: &&[u8]| {
        pair[0].is_ascii_digit() != pair[1].is_ascii_digit()
            || pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase()
    };
    value.split(|byte| !byte.is_ascii_alphanumeric()).any(|run| {
        let digits = run.iter().filter(|byte| byte.is_ascii_digit()).count();
        run.len() >= LONG_RUN
            || run.len() >= SHORT_RUN && (digits >= 3 || run.windows(2).filter(is_border).count() >= 2)
    })
}

/// Returns whether a word between two texts is used as a password, although no field names it.
///
/// That is so on a line of its own, in a binary message, and after `-P`, `password` or `login USER`.
pub(crate) fn is_used_as_password(before: &[u8], after: &[u8]) -> bool {
    let is_line_end = |byte: &u8| matches!(byte, b'\r' | b'\n');
    // IPMI pads a password with zeros, and SNMP puts the tag and the length before a community.
    if after.starts_with(b"\0") && !before.last().is_some_and(u8::is_ascii_alphabetic)
        || matches!(before, [.., OCTET_STRING_TAG, length] if is_binary_byte(length))
    {
        return true;
    }

    let near = &before[before.len().saturating_sub(LOOK_BACK_MAX)..];
    let line = near.rsplit(|byte| is_line_end(byte) || *byte == 0).next().unwrap_or_default();
    if line.is_empty() {
        return after.first().is_some_and(is_line_end);
    }

    // The word must stand alone, perhaps in quotes.
    let is_quote = |byte: &u8| matches!(byte, b'"' | b'\'');
    let line_start = match line.split_last() {
        Some((last, line_start)) if is_quote(last) => line_start,
        _ => line,
    };
    let is_prompt = after.trim_ascii_start().starts_with(b":");
    if !line_start.ends_with(b" ")
        || is_prompt
        || !after.first().is_none_or(|byte| byte.is_ascii_whitespace() || is_quote(byte))
    {
        return false;
    }

    // The two words before it decide: `-P WORD`, `password WORD`, or `login USER WORD` at the end of a line.
    let line_start = String::from_utf8_lossy(line_start);
    let mut words = line_start
        .split_whitespace()
        .rev()
        .map(|word| word.trim_matches(['"', '\'', ',', ':']))
        .filter(|word| !word.is_empty());
    let last = words.next().unwrap_or_default();
    let second_last = words.next();
    matches!(last.as_bytes(), [b'-', letter] if letter.is_ascii_alphabetic())
        || names::is_keyword(last)
        || second_last == Some("login") && after.first().is_none_or(is_line_end)
}
