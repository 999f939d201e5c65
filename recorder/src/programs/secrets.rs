//! Finds and masks the secrets in the calls and answers of programs whose options are not known, and warns where it cannot tell.

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::names::{NameKind, classify, is_password_or_token};
use fencelab_secrets::{PLACEHOLDER, given, is_order_word};
use fencelab_wire::command::{CommandCall, OptionValue};

use super::{RecordedSite, ReportedCall};

/// The options after which many programs take a password, and others something else.
const DOUBTFUL_OPTIONS: [&str; 2] = ["-p", "-P"];

/// The short options that take a secret, by the start of the program's name.
const SECRET_LETTERS: [(&str, &[&str]); 2] =
    [("snmp", &["-c", "-A", "-X"]), ("ipmitool", &["-P", "-k", "-y"])];

/// Masks the secrets of all calls, and returns those that must not appear in any output either. `plug` is that of the action.
pub(crate) fn mask(
    calls: &mut [ReportedCall],
    site: &RecordedSite,
    plug: Option<&str>,
    warnings: &mut Vec<String>,
) -> Vec<String> {
    let mut secrets = [&site.passwords[..], &site.secrets].concat();
    let harmless = [plug, site.facts.get("port").and_then(|port| port.as_str())];

    // Collect the secrets that each call and its answer name.
    for ReportedCall { call, answer, .. } in &mut *calls {
        // The secrets of inherited variables are in those of the site.
        call.variables.retain(|name, value| !std::env::var(name).is_ok_and(|inherited| inherited == *value));
        secrets.extend(call.mask_named_secrets());
        if let Some((_, letters)) = SECRET_LETTERS.iter().find(|(name, _)| call.program.starts_with(name)) {
            secrets.extend(
                call.option_values(|option| letters.contains(&option)).into_iter().map(OptionValue::mask),
            );
        }
        let words: Vec<&str> = call.arguments.iter().map(String::as_str).collect();
        secrets.extend(given::in_words(&words).into_iter().map(str::to_owned));
        let outputs = answer.iter().flat_map(|(_, answer)| [&answer.stdout, &answer.stderr]);
        for text in call.arguments.iter().chain([&call.input]).chain(outputs) {
            secrets.extend(
                [TextSyntax::Log, TextSyntax::Console].into_iter().flat_map(|syntax| named_in(text, syntax)),
            );
        }
        if site.passwords.is_empty() {
            secrets.extend(mask_doubtful(call, &harmless, warnings));
        }
        // A password such as `secret` must not be taken for the name of the next argument.
        let words = call.arguments.iter().map(|word| if secrets.contains(word) { PLACEHOLDER } else { word });
        let line = words.collect::<Vec<_>>().join(" ");
        secrets.extend(named_in(&line, TextSyntax::Console));
    }
    secrets.sort();
    secrets.dedup();
    secrets.retain(|secret| !secret.is_empty() && secret != PLACEHOLDER);
    // Masking the name of the plug, or a word such as `off`, everywhere would hide what the calls do.
    let secret_count = secrets.len();
    secrets.retain(|secret| plug != Some(secret.as_str()) && !is_order_word(secret.as_bytes()));
    if secrets.len() < secret_count {
        let words = "a secret is the same as the plug's name or a power command, so it is masked only where an \
             option or variable marks it as a secret";
        warnings.push(words.to_owned());
    }

    // Mask them in all calls, and warn about what may still be a secret.
    for ReportedCall { call, .. } in calls {
        secrets.iter().for_each(|secret| call.mask(secret));
        if site.passwords.is_empty() && !call.input.is_empty() && !call.input.contains(PLACEHOLDER) {
            warnings.push(format!(
                "fencelab knows no password to mask, so check whether the recorded input of `{}` \
                     contains one",
                call.program
            ));
        }
        let is_unclear = |option: &str| classify(option.trim_start_matches('-')) == Some(NameKind::Ambiguous);
        if call.option_values(is_unclear).iter().any(|value| value.text() != PLACEHOLDER) {
            warnings.push(format!(
                "check the arguments of `{}`: an option such as --auth or --key may contain a secret",
                call.program
            ));
        }
    }
    secrets
}

/// Returns the passwords and tokens that a text names, as in JSON, a header field or a table. A mere `Key=` may be that of a
/// reservation.
fn named_in(text: &str, syntax: TextSyntax) -> Vec<String> {
    let fields = FieldFinder::new(syntax).find(text.as_bytes());
    let named = fields.iter().filter(|field| matches!(field.kind, NameKind::Password | NameKind::Token));
    let secrets = named.flat_map(|field| field.secrets()).filter_map(|secret| String::from_utf8(secret).ok());
    secrets.chain(text.lines().filter_map(named_in_row)).collect()
}

/// Returns the secret of a row such as `| password | VALUE |`.
fn named_in_row(line: &str) -> Option<String> {
    let (name, value) = line.trim().strip_prefix('|')?.strip_suffix('|')?.split_once('|')?;
    let value = value.trim();
    // These words stand for a value that is not set.
    let is_set = !["", "None", "null", "-"].contains(&value);
    (is_password_or_token(name.trim()) && is_set).then(|| value.to_owned())
}

/// Masks the values of the doubtful options, unless they are known to be `harmless`, and returns them.
fn mask_doubtful(
    call: &mut CommandCall,
    harmless: &[Option<&str>],
    warnings: &mut Vec<String>,
) -> Vec<String> {
    let mut secrets = Vec::new();
    for value in call.option_values(|option| DOUBTFUL_OPTIONS.contains(&option)) {
        if harmless.contains(&Some(value.text())) || is_order_word(value.text().as_bytes()) {
            continue;
        }
        let warning = if value.is_joined() && value.text().bytes().all(|byte| byte.is_ascii_lowercase()) {
            "an argument that begins with -p or -P was kept as an option, but may contain a password"
        } else {
            secrets.push(value.mask());
            "the value after -p or -P was masked as a password"
        };
        warnings.push(format!("{warning}; use --credentials to give the password"));
    }
    secrets
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_of_a_table_names_a_secret() {
        assert_eq!(
            named_in("| name | n1 |\n| password | a|b |\n| token | None |\n", TextSyntax::Log),
            ["a|b"]
        );
    }
}
