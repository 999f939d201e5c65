//! Masks the secrets in the source of an agent, which reports embed.
//!
//! Only constants are masked, so `password = options["--password"]` stays. Every line keeps its number.

use std::ops::Range;

use fencelab_secrets::constants::find_secrets;
use fencelab_secrets::doubtful::is_long_random;
use fencelab_secrets::given;

use crate::environment::AgentVariables;

const MASK: &str = "********";

/// Returns a source without the secrets that it defines, and without those that the agent is given.
pub(crate) fn mask(text: &str, is_shell: bool, environment: &AgentVariables) -> String {
    let mut secrets = find_secrets(text, is_shell);
    // Nobody can be asked about a token without a name. It counts only in code, because a comment may have any word.
    let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words =
        code.flat_map(|line| line.split(|sign: char| !sign.is_alphanumeric() && !"-_.".contains(sign)));
    secrets.extend(words.filter(|word| is_long_random(word.as_bytes())));
    let mut ranges = Vec::from_iter(secrets.iter().map(|secret| range_in(text, secret)));
    ranges.sort_by_key(|range| range.start);
    let mut masked = String::new();
    let mut copied_until = 0;
    for Range { start, end } in ranges {
        if start >= copied_until {
            masked.extend([&text[copied_until..start], MASK]);
        }
        masked.extend(text.get(start.max(copied_until)..end).unwrap_or_default().matches('\n'));
        copied_until = copied_until.max(end);
    }
    masked += &text[copied_until..];

    // A password such as `admin` is also a word of ordinary code, so only unusual ones are masked elsewhere.
    secrets.retain(|secret| given::looks_like_token(secret));
    let known = environment.secrets(&secrets, "");
    if known.is_empty() {
        return masked;
    }
    Vec::from_iter(masked.split('\n').map(|line| known.mask_known(line))).join("\n")
}

/// Returns the place of a slice of `text`.
fn range_in(text: &str, part: &str) -> Range<usize> {
    let start = part.as_ptr().addr() - text.as_ptr().addr();
    start..start + part.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_masked(is_shell: bool, lines: &[&str]) {
        for line in lines {
            assert_eq!(mask(line, is_shell, &AgentVariables::default()), line.replace("walnut", MASK));
        }
    }

    #[test]
    fn the_secret_constants_of_python_are_masked() {
        assert_masked(
            false,
            &[
                "PASSWORD = \"walnut\"  # it's old",
                "API_TOKEN: str = b'walnut'",
                "login = {'user': 'ops', 'password': 'walnut'}",
                "all_opt['passwd']['default'] = 'walnut'",
                "os.environ.get('PDU_PASSWORD', 'walnut')",
                "get(url, auth=('ops', 'walnut'))",
                "PASSWORDS = [\n'walnut',\n'walnut']",
                "URL = 'https://ops:walnut@pdu/'",
            ],
        );
    }

    #[test]
    fn the_secret_constants_of_a_shell_are_masked() {
        assert_masked(
            true,
            &[
                "export PASSWORD=walnut",
                "token='walnut'",
                "a=\"${PASSWORD:-walnut}\"",
                "tool --password walnut",
            ],
        );
    }

    #[test]
    fn ordinary_code_stays_readable() {
        assert_masked(
            false,
            &[
                "password = options[\"--password\"]",
                "log_in(password=password)",
                "if all_key == 'verbose':",
                "{'community': '161', 'passwd': ['passwd_script'], NO_PASSWORD: 'Failed: set one'}",
                "token = 'Bearer %s' % a",
            ],
        );
        assert_masked(true, &["password=$2", "password=\"$value\"", "--password=*) password=${1#*=} ;;"]);
    }

    #[test]
    fn a_masked_key_keeps_its_lines() {
        let key = "-----BEGIN PRIVATE KEY-----\nabc\ndef\n-----END PRIVATE KEY-----";
        let masked = mask(key, true, &AgentVariables::default());
        assert_eq!(masked, key.replace("\nabc\ndef", "********\n\n"));
    }
}
