//! Finds the words of one request that may name further plugs, as the 6 in `off 3,6` does.
//!
//! No word of a device is known here. A *peer* is a word that stands in the request as the name of the plug does.

/// The number of equal parts before two numbers that make them the same place in two OIDs.
const NUMERIC_CONTEXT: usize = 3;

/// A word that stands in a request as the name of the plug does.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PlugPeer {
    /// The word.
    pub word: String,
    /// Whether it is part of a list, as in `3,6` or `p3=0&p6=0`. After a blank, it may as well be a further argument.
    pub is_in_list: bool,
}

/// A run of digits or of letters.
#[derive(PartialEq)]
struct Token {
    /// The signs before it.
    joint: String,
    word: String,
}

fn tokens(text: &str) -> Vec<Token> {
    let letters = Vec::from_iter(text.replace("%2C", ",").replace("%2c", ",").replace("%20", " ").chars());
    let class = |letter: &char| (letter.is_alphanumeric(), letter.is_ascii_digit());
    let (mut tokens, mut joint) = (Vec::new(), String::new());
    for run in letters.chunk_by(|a, b| class(a) == class(b)) {
        if run[0].is_alphanumeric() {
            tokens.push(Token { joint: std::mem::take(&mut joint), word: run.iter().collect() });
        } else {
            joint = run.iter().collect();
        }
    }
    tokens
}

/// Returns the word that tells a plug from its neighbours, such as `3` for `node3`.
#[must_use]
pub fn last_word(plug: &str) -> String {
    tokens(plug).pop().map(|token| token.word).unwrap_or_default()
}

/// Returns whether a request has a word. A number is the same with leading zeros.
#[must_use]
pub fn has_word(request: &str, word: &str) -> bool {
    tokens(request).iter().any(|token| is_same(&token.word, word))
}

fn is_same(left: &str, right: &str) -> bool {
    left.trim_start_matches('0').eq_ignore_ascii_case(right.trim_start_matches('0'))
}

/// Returns whether two words are both numbers, or both single letters.
#[must_use]
pub fn is_same_kind(left: &str, right: &str) -> bool {
    let is_number = |word: &str| word.starts_with(|letter: char| letter.is_ascii_digit());
    is_number(left) == is_number(right) && (is_number(left) || left.len() == 1 && right.len() == 1)
}

/// Returns the peers of the name by which a request calls its plug.
#[must_use]
pub fn find_peers(request: &str, name: &str) -> Vec<PlugPeer> {
    let (tokens, name) = (tokens(request), tokens(name));
    let Some(own) = name.last().map(|token| &token.word) else { return Vec::new() };
    let is_free_text = name.len() > 1 || !is_same_kind(own, own);

    let mut peers: Vec<PlugPeer> = Vec::new();
    let mut add = |word: &String, is_in_list| {
        if !is_same(word, own) && peers.iter().all(|peer| peer.word != *word) {
            peers.push(PlugPeer { word: word.clone(), is_in_list });
        }
    };
    for end in (0..tokens.len()).filter(|at| is_same(&tokens[*at].word, own)) {
        for at in (0..tokens.len()).filter(|at| is_same_kind(&tokens[*at].word, own)) {
            if has_same_context(&tokens[..=end], &tokens[..=at]) {
                add(&tokens[at].word, true);
            }
        }

        let start = (end + 1).saturating_sub(name.len());
        let before = Vec::from_iter((0..start).rev().map(|at| (at, &tokens[at + 1].joint)));
        let after = Vec::from_iter((end + 1..tokens.len()).map(|at| (at, &tokens[at].joint)));
        for side in [before, after] {
            for (at, joint) in side {
                let sign = joint.trim_matches([' ', '"', '\'']);
                let is_key = tokens.get(at + 1).is_some_and(|next| next.joint.contains([':', '=']));
                let is_peer = if is_free_text {
                    sign == "," && !is_key
                } else {
                    let is_joint =
                        [",", "+", "-", ";", "|"].contains(&sign) || sign.is_empty() && !joint.is_empty();
                    is_joint && is_same_kind(&tokens[at].word, own)
                };
                if !is_peer {
                    break;
                }
                add(&tokens[at].word, sign == ",");
            }
        }
    }
    peers
}

/// Returns whether the last words of two parts of a request follow the same text.
fn has_same_context(left: &[Token], right: &[Token]) -> bool {
    let ([.., before, own], [.., other]) = (left, right) else { return false };
    let length = if is_same_kind(&before.word, "0") { NUMERIC_CONTEXT } else { 1 };
    let context = |part: &[Token]| {
        Vec::from_iter(part.iter().rev().skip(1).take(length).map(|token| token.word.clone()))
    };
    own.joint == other.joint && context(left) == context(right)
}

/// Returns the plug that a request names besides its own, if it is a recorded command with a longer list of plugs.
pub(crate) fn find_added(request: &str, command: &str, name: &str) -> Option<String> {
    let mut sent = tokens(request).into_iter();
    if !tokens(command).iter().all(|known| sent.any(|token| token.word == known.word)) {
        return None;
    }
    let known = find_peers(command, name);
    let added = find_peers(request, name).into_iter().find(|peer| peer.is_in_list && !known.contains(peer));
    added.map(|peer| peer.word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers(request: &str, name: &str) -> String {
        Vec::from_iter(find_peers(request, name).into_iter().map(|peer| peer.word)).join(" ")
    }

    #[test]
    fn a_further_plug_is_found_in_each_form_of_a_list() {
        for request in [
            "off 3,6",
            "off 6 03",
            "off 3-6",
            "GET /off?outlets=3%2C6",
            "GET /set?p3=0&p6=0",
            "GET /set?outlet=3&to=0&outlet=6",
            r#"PUT /off {"ids": ["3", "6"], "delay": 5}"#,
            r#"POST /o [{"id":3,"action":0},{"id":6,"action":0}]"#,
            "set 1.3.6.1.4.1.9.7.2.3 = 0, 1.3.6.1.4.1.9.7.2.6 = 0",
        ] {
            assert_eq!(peers(request, "3"), "6", "{request}");
        }
        assert_eq!(peers("stop web,db", "web"), "db");
        assert_eq!(peers("stop node3 node6", "node3"), "6");
    }

    #[test]
    fn paths_values_and_keys_are_no_plugs() {
        for request in ["PUT /pdu/1/3/0", "off 3 delay=5", "set 1.3.6.1.4.1.9.7.2.3 = 2", "off 3 now"] {
            assert_eq!(peers(request, "3"), "", "{request}");
        }
        assert_eq!(peers(r#"{"vm":"web","force":true}"#, "web"), "");
    }

    #[test]
    fn only_a_longer_list_in_the_same_command_adds_a_plug() {
        assert_eq!(find_added("off 3,6", "off 3", "3").as_deref(), Some("6"));
        for (request, command) in [("show 3,6", "off 3"), ("off 3 5", "off 3"), ("set 3,0 now", "set 3,0")] {
            assert_eq!(find_added(request, command, "3"), None, "{request}");
        }
    }
}
