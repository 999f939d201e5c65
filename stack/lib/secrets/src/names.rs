//! Decides by its words whether a name is that of a secret.
//!
//! A name is split at punctuation, digits and changes of case, so `ProxyPassword`, `Users.2.Password` and `snmp_priv_passwd`
//! need no entries of their own.

use std::cell::RefCell;
use std::collections::HashMap;

/// The kind of sensitive value that a name stands for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum NameKind {
    /// A secret that a person chose, so it can be any word.
    Password,
    /// A secret that a program generated.
    Token,
    /// A name such as `key` or `session`, which often holds a token and sometimes a setting.
    Ambiguous,
    /// A command that prints a secret. Its arguments may contain the secret.
    Command,
    /// The name of a user.
    User,
}

/// A word that contains one of these marks a password.
const PASSWORD_STEMS: &str =
    "community communities credential kennwort passcode passphrase passwd password passwort secret";
/// A word that ends with one of these marks a password.
const PASSWORD_ENDINGS: &str = "pass psk psw pswd pw pwd";
/// These whole words mark a password.
const PASSWORD_WORDS: &str = "creds kg otp pin pincode totp";
/// A name whose main word ends with one of these holds a token.
const TOKEN_ENDINGS: &str =
    "apisession authcode authorization bearer cookie cookies csrf jwt key sessid sessionid token tokens xsrf";
/// The lists whose words name a secret.
pub(crate) const KEYWORD_LISTS: [&str; 3] = [PASSWORD_STEMS, PASSWORD_ENDINGS, TOKEN_ENDINGS];
/// A name whose main word is one of these may hold a token.
const AMBIGUOUS_WORDS: &str = "assertion auth authentication key keys sess session sid signature ticket";
/// These mark a token also where other words follow, as in `PDU_TOKEN_PROD`.
const INNER_TOKEN_WORDS: &str = "accesskey apikey apitoken authtoken bearer jwt token";
/// The tokens of an iDRAC. In lower case, these names are more often the states of outlets.
const AMBIGUOUS_NAMES: &str = "ST1 ST2";
/// These make a name such as `token_retransmits` a setting of corosync's ring, or the address of a service.
const OTHER_TOKEN_WORDS: &str = "coefficient endpoint retransmit retransmits warning";
/// These only look like the words above.
const HARMLESS_WORDS: &str = "bypass compass hotkey lkey monkey pkey pubkey qkey rkey secretary";
/// A key of one of these kinds is an identifier.
const HARMLESS_KEYS: &str =
    "cache foreign host hot op operation partition primary pub public reservation sort task transition";
/// These say which form or copy of a value is meant. The word before them is the main word.
const NEUTRAL_WORDS: &str = "again b base bytes code confirm content current data enc encoded encrypted hash hex id new old \
    plain raw str string strings text txt v val value values";
/// A name that ends with one of these describes a secret, but does not hold it.
const DESCRIPTIVE_WORDS: &str = "action age algorithm allowed attempts btn button changed complexity count date days description \
    dir disabled duration enable enabled error expiration expired expires expiry file format from hint history index interval label \
    len length level lifetime limit link max message method min mode msg name number path pattern placeholder policy port prompt \
    prot protocol required resolution role set severity size source state status supported target time timeout title type types uri \
    url version";
const COMMAND_WORDS: &str = "cmd command script";
/// These are compared with the whole name.
const USER_NAMES: &str = "inname login loginname user userid userlogin username";

/// Returns what the value of a name is, if it is a secret or a user.
#[must_use]
pub fn classify(name: &str) -> Option<NameKind> {
    const CACHED_MAX: usize = 4096;
    thread_local! {
        /// Every message repeats the same few names.
        static CACHE: RefCell<HashMap<String, Option<NameKind>>> = RefCell::default();
    }
    CACHE.with_borrow_mut(|cache| {
        cache.get(name).copied().unwrap_or_else(|| {
            if cache.len() == CACHED_MAX {
                cache.clear();
            }
            *cache.entry(name.to_owned()).or_insert(classify_words(name))
        })
    })
}

/// Does the work of [`classify`]. Most rules look at the *main word*, which is the last one that is not neutral:
/// `token` in `auth_token_value`.
fn classify_words(name: &str) -> Option<NameKind> {
    if is_in(AMBIGUOUS_NAMES, name) {
        return Some(NameKind::Ambiguous);
    }
    let words = words(name);
    let main_index = words.iter().rposition(|word| !is_in(NEUTRAL_WORDS, word))?;
    let main_word = words[main_index].as_str();
    let previous_word = main_index.checked_sub(1).map(|at| words[at].as_str());
    if words.iter().any(|word| is_password_word(word)) {
        // Names in one case, such as `passwordfile`, are one word.
        let ends_with = |list: &str| {
            list.split(' ').any(|end| {
                main_word.strip_suffix(end).is_some_and(|start| start.is_empty() || is_password_word(start))
            })
        };
        // `passwd_script` is a command, `MinPasswordLength` only describes a password, and `ProxyPassword` holds one.
        return if ends_with(COMMAND_WORDS) {
            Some(NameKind::Command)
        } else {
            (!ends_with(DESCRIPTIVE_WORDS)).then_some(NameKind::Password)
        };
    }
    let is_key = matches!(main_word, "key" | "keys");
    if is_in(HARMLESS_WORDS, main_word)
        || is_key && previous_word.is_some_and(|word| is_in(HARMLESS_KEYS, word))
    {
        None
    } else if is_in(AMBIGUOUS_WORDS, main_word) && !(is_key && previous_word.is_some()) {
        // Examples are `session_id`, and `key` alone. After another word, as in `api_key`, a key is a token.
        Some(NameKind::Ambiguous)
    } else if is_key || TOKEN_ENDINGS.split(' ').any(|end| main_word.ends_with(end)) {
        Some(NameKind::Token)
    } else if is_in(COMMAND_WORDS, main_word)
        && previous_word.is_some_and(|word| matches!(word, "token" | "key"))
    {
        Some(NameKind::Command)
    } else if has_inner_token(&words) {
        // An example is `PDU_TOKEN_PROD`.
        Some(NameKind::Ambiguous)
    } else {
        is_in(USER_NAMES, &words.concat()).then_some(NameKind::User)
    }
}

/// Returns whether the words of a name speak of a token, and then only say which one is meant.
///
/// That is true of `PDU_TOKEN_PROD` and `api_key_rw`, but not of `token_file_2`.
pub(crate) fn has_inner_token(words: &[String]) -> bool {
    let is_token = |at: &usize| {
        is_in(INNER_TOKEN_WORDS, &words[*at])
            || *at > 0 && words[*at] == "key" && is_in("access api auth", &words[at - 1])
    };
    let describes = |word: &String| is_in(DESCRIPTIVE_WORDS, word) || is_in(OTHER_TOKEN_WORDS, word);
    (0..words.len()).find(is_token).is_some_and(|at| !words[at + 1..].iter().any(describes))
}

/// Returns whether the value of a name is, or may be, a secret.
#[must_use]
pub fn is_secret(name: &str) -> bool {
    matches!(classify(name), Some(NameKind::Password | NameKind::Token | NameKind::Ambiguous))
}

/// Returns whether a name leaves no doubt that its value is a password or a token.
#[must_use]
pub fn is_password_or_token(name: &str) -> bool {
    matches!(classify(name), Some(NameKind::Password | NameKind::Token))
}

/// Returns whether an option only mentions a secret and takes no value, as `--no-password` and `--read-keys` do.
#[must_use]
pub fn is_switch(option: &str) -> bool {
    let name = option.trim_start_matches('-');
    name.split_once('-').is_some_and(|(first, _)| is_in("ask no prompt show use without", first))
        || ["-keys", "-stdin"].iter().any(|end| name.ends_with(end))
}

/// Returns whether a word only says which form of a value is meant, as in `community string`.
pub(crate) fn is_neutral(word: &str) -> bool {
    is_in(NEUTRAL_WORDS, word)
}

/// Returns whether a word names a property of a secret, as in `password length`.
pub(crate) fn is_descriptive(word: &str) -> bool {
    is_in(DESCRIPTIVE_WORDS, word)
}

/// Returns whether a name has a word such as "password" in full, and not only an abbreviation such as "pw".
pub(crate) fn has_password_stem(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    PASSWORD_STEMS.split(' ').any(|stem| name.contains(stem))
}

/// Returns the kind of a member of a secret, such as `new` in `"password": {"new": …}`.
///
/// A member with a neutral name has the kind of its parent. Another member of a password may be a secret, unless its name
/// describes the password or has a kind of its own.
pub(crate) fn inherited(parent: NameKind, member: &str) -> Option<NameKind> {
    let words = words(member);
    if words.iter().all(|word| is_in(NEUTRAL_WORDS, word)) {
        return Some(parent);
    }
    // Schemas describe passwords in objects of the same name.
    let is_other = member.contains(['$', '@', ':'])
        || classify(member).is_some()
        || words.iter().any(|word| is_in(DESCRIPTIVE_WORDS, word));
    (parent == NameKind::Password && !is_other).then_some(NameKind::Ambiguous)
}

/// Returns whether a text is just a word such as "Password", as in a table of translations.
pub(crate) fn is_keyword(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    KEYWORD_LISTS.iter().any(|list| is_in(list, &text))
}

/// Returns whether the main word of a name is a word such as "password", unlike that of `PasswordRequireSymbols`.
pub(crate) fn ends_with_password(name: &str) -> bool {
    words(name).iter().rfind(|word| !is_in(NEUTRAL_WORDS, word)).is_some_and(|word| is_password_word(word))
}

/// Returns whether only the word "pin" marks a name as that of a secret. It may also be a contact of a relay board.
pub(crate) fn is_pin(name: &str) -> bool {
    words(name).iter().filter(|word| is_password_word(word)).eq(["pin"])
}

fn is_password_word(word: &str) -> bool {
    let matches = PASSWORD_STEMS.split(' ').any(|stem| word.contains(stem))
        || PASSWORD_ENDINGS.split(' ').any(|end| word.ends_with(end))
        || is_in(PASSWORD_WORDS, word);
    matches && !is_in(HARMLESS_WORDS, word)
}

/// Returns whether a list of words that are separated by blanks contains a word.
pub(crate) fn is_in(list: &str, word: &str) -> bool {
    list.as_bytes().split(|byte| *byte == b' ').any(|entry| entry == word.as_bytes())
}

/// Splits a name into its words, in lower case. Digits are left out.
pub(crate) fn words(name: &str) -> Vec<String> {
    let mut words = Vec::new();
    for run in name.split(|letter: char| !letter.is_ascii_alphabetic()).filter(|run| !run.is_empty()) {
        let bytes = run.as_bytes();
        let mut start = 0;
        for at in 1..bytes.len() {
            // A capital starts a word after a small letter, as in `apiKey`, or before one, as in `APIKey`.
            let ends_acronym = bytes.get(at + 1).is_some_and(u8::is_ascii_lowercase);
            if bytes[at].is_ascii_uppercase() && (bytes[at - 1].is_ascii_lowercase() || ends_acronym) {
                words.push(run[start..at].to_ascii_lowercase());
                start = at;
            }
        }
        words.push(run[start..].to_ascii_lowercase());
    }
    // `passWord` is one word.
    while let Some(at) = words.windows(2).position(|pair| pair[0] == "pass" && pair[1] == "word") {
        words.splice(at..at + 2, ["password".to_owned()]);
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_judged_by_their_words() {
        for (kind, names) in [
            (
                Some(NameKind::Password),
                "pw PWD passwd pass1 ProxyPassword Users.2.Password CommunityString snmp_priv_passwd bindpw adminpassword \
                 hexadecimal_kg PIN user[password] secret_key FENCELAB_BMC_KG password_confirmation passWord",
            ),
            (
                Some(NameKind::Token),
                "X-Auth-Token session_key erlang_cookie totem.key apikey APIKey JSESSIONID PHPSESSID outCookie access_token",
            ),
            (
                Some(NameKind::Ambiguous),
                "key auth sid vmware-api-session-id ticket SessionID ST2 TOKEN_PDU1 API_KEY_RW",
            ),
            (Some(NameKind::Command), "passwd_script password-command passwordscript"),
            (Some(NameKind::User), "UserName USER_LOGIN user_id inName"),
            (
                None,
                "MinPasswordLength PasswordExpired password_file credentials-from passwordfile SessionTimeout Sessions WWW-Authenticate passed \
                 bypass passive ping keyboard transition-key PublicKey token_retransmits token_file_2 author PowerState value 12 st2",
            ),
        ] {
            for name in names.split(' ') {
                assert_eq!(classify(name), kind, "{name}");
            }
        }
    }
}
