//! Masks secrets. It works on text, because a CIB in a report may be broken, and because logs quote parts of it.

use std::collections::BTreeMap;
use std::ops::Range;

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::names::NameKind;
use fencelab_secrets::{MaskEdit, SecretMasker, apply};
use regex::Regex;

const MASK: &str = "****";
/// A log is masked in blocks of about this size, so that its decoded copies need little memory.
const BLOCK_BYTES: usize = 1 << 18;

/// Masks each value whose name marks it as a secret, and the same value wherever else it occurs.
///
/// Returns the number of lines that were left out, because the check afterwards still found a secret in them.
pub(crate) fn mask_all(mut texts: Vec<&mut String>, further_words: &[String]) -> usize {
    let finder = FieldFinder::new(TextSyntax::Log).with_words(further_words);
    let mut masker = SecretMasker::default();
    let changes = ChangeLog::new(&texts, finder);
    // First learn the secrets from all texts.
    for text in &mut texts {
        let mut edits = Vec::new();
        for LoggedValue { range, is_certainly_secret } in changes.secret_values(text) {
            if is_certainly_secret {
                // The masker learns from named fields, and this value has no name beside it.
                let field = format!("password={:?}", &text[range.clone()]);
                masker.learn(field.as_bytes(), finder);
            }
            edits.push(MaskEdit { range, needs_quotes: false });
        }
        **text = masked(text, &edits);
        blocks(text).for_each(|block| masker.learn(block.as_bytes(), finder));
    }

    // Then mask them everywhere, and leave out the lines in which one remains.
    let mut omitted = 0;
    let has_secret = |text: &str| !masker.known.audit().leaks(text.as_bytes()).is_empty();
    for text in texts {
        let mut clean = String::with_capacity(text.len());
        for block in blocks(text) {
            let block = masked(block, &masker.edits(block.as_bytes(), Some(finder)));
            if !has_secret(&block) {
                clean += &block;
                continue;
            }
            let kept: String = block.split_inclusive('\n').filter(|line| !has_secret(line)).collect();
            // A secret that spans lines is in none of them, so the whole block has to go.
            let kept = if has_secret(&kept) { "" } else { &kept };
            omitted += block.lines().count() - kept.lines().count();
            clean += kept;
        }
        *text = clean;
    }
    omitted
}

fn masked(text: &str, edits: &[MaskEdit]) -> String {
    String::from_utf8_lossy(&apply(text.as_bytes(), edits, MASK)).into_owned()
}

/// Cuts a text before lines that start with a date, because no value continues there. Files of settings stay whole.
fn blocks(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let border =
            text.as_bytes().get(BLOCK_BYTES..).and_then(|rest| rest.windows(7).position(starts_dated_line));
        let (block, rest) = text.split_at(border.map_or(text.len(), |at| BLOCK_BYTES + at + 1));
        text = rest;
        (!block.is_empty()).then_some(block)
    })
}

/// Returns whether seven bytes are a line feed and the start of a date such as `Mar 01` or `2026-03`.
fn starts_dated_line(bytes: &[u8]) -> bool {
    matches!(bytes, [b'\n', b'A'..=b'Z', _, _, b' ', _, b'0'..=b'9'] | [b'\n', b'2', b'0', _, _, b'-', _])
}

/// The position of a value in a log that must be masked.
struct LoggedValue {
    range: Range<usize>,
    /// Whether it is known to be a secret, so that it is also masked wherever else it occurs.
    is_certainly_secret: bool,
}

/// A reader of Pacemaker's log lines about a changed option, which name the pair only by its id, as in
/// `…/nvpair[@id='bmc-password']:  @value=hunter2`.
struct ChangeLog<'a> {
    finder: FieldFinder<'a>,
    line: Regex,
    /// For the id of each pair in the collected CIBs, whether it ever had the name of a secret.
    is_secret: BTreeMap<String, bool>,
}

impl<'a> ChangeLog<'a> {
    fn new(texts: &[&mut String], finder: FieldFinder<'a>) -> Self {
        let regex = |pattern: &str| Regex::new(pattern).expect("the patterns below are valid");
        let pair = regex(r"<nvpair\s[^<]*");
        let attribute = regex(r#"\s(id|name)\s*=\s*["']([^"']*)"#);
        let line = regex(
            r"(?x)
            (?<node_attribute> transient_attributes .* )?
            nvpair \[ @id=' (?<id> [^']* ) ' \] :
            (?: .* @name= (?<new_name> [^,\s]* ) )?
            .*? @value= (?<value> .* )",
        );
        let mut log = Self { finder, line, is_secret: BTreeMap::new() };
        for tag in texts.iter().flat_map(|text| pair.find_iter(text)) {
            let value = |name: &str| {
                Some(attribute.captures_iter(tag.as_str()).find(|found| &found[1] == name)?[2].to_owned())
            };
            if let (Some(id), Some(name)) = (value("id"), value("name")) {
                *log.is_secret.entry(id).or_default() |= log.may_hold_secret(&name);
            }
        }
        log
    }

    fn may_hold_secret(&self, name: &str) -> bool {
        self.finder.classify(name).is_some_and(|kind| kind != NameKind::User)
    }

    /// Returns the values to mask. A pair that no CIB has any more may have been a secret, so it counts too.
    fn secret_values(&self, text: &str) -> Vec<LoggedValue> {
        let mut values = Vec::new();
        for found in self.line.captures_iter(text) {
            let is_node_attribute = found.name("node_attribute").is_some();
            let id = &found["id"];
            let new_name = found.name("new_name");
            let Some(value) = found.name("value") else { continue };

            let is_renamed = new_name.is_some_and(|name| self.may_hold_secret(name.as_str()));
            let known = self.is_secret.get(id).copied();
            let is_certainly_secret = is_renamed || known.unwrap_or_else(|| self.may_hold_secret(id));
            // Node attributes, such as fail counts, come and go.
            let is_unknown = known.is_none() && !is_node_attribute;
            if is_certainly_secret || is_unknown {
                values.push(LoggedValue { range: value.range(), is_certainly_secret });
            }
        }
        values
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn secrets_go_and_the_rest_stays() {
        let cases = [
            ("the agent says password=a b&c, and a b&c", "the agent says password=****, and ****"),
            (
                "<nvpair value='a b&amp;c'\n  name=\"snmp_priv_passwd\" id=\"p1\"/><nvpair id=\"p2\" name=\"ip\" value=\"h\"/>",
                "<nvpair value='****'\n  name=\"snmp_priv_passwd\" id=\"p1\"/><nvpair id=\"p2\" name=\"ip\" value=\"h\"/>",
            ),
            ("<nvpair name=\"Community\" value=\"é", "<nvpair name=\"Community\" value=\"****"),
            (
                "<nvpair name=\"options\" value=\"user=a,pass=b\"/>",
                "<nvpair name=\"options\" value=\"user=a,pass=****\"/>",
            ),
            (
                "<nvpair name=\"erlang_cookie\" value=\"x\"/>",
                "<nvpair name=\"erlang_cookie\" value=\"****\"/>",
            ),
            (
                "<nvpair name=\"passwd_script\" value=\"echo -n x\"/>",
                "<nvpair name=\"passwd_script\" value=\"echo ****\"/>",
            ),
            (
                "+ /cib/nvpair[@id='bmc-password']:  @value=old one",
                "+ /cib/nvpair[@id='bmc-password']:  @value=****",
            ),
            ("+ /cib/nvpair[@id='p1']:  @value=older\nolder", "+ /cib/nvpair[@id='p1']:  @value=****\n****"),
            ("+ /cib/nvpair[@id='gone']:  @value=x", "+ /cib/nvpair[@id='gone']:  @value=****"),
            ("+ /cib/nvpair[@id='p2']:  @value=host", "+ /cib/nvpair[@id='p2']:  @value=host"),
            (
                "+ /transient_attributes/nvpair[@id='f']:  @value=1",
                "+ /transient_attributes/nvpair[@id='f']:  @value=1",
            ),
            (
                "url: https://a:b@host/ --password x FOO=1",
                "url: https://a:****@host/ --password **** FOO=****",
            ),
            ("totem {\n  key: 0123abcd\n}", "totem {\n  key: ****\n}"),
            ("totem.key (str) = 89abcdef", "totem.key (str) = ****"),
            (r#"password = "a\"b" # c"#, r#"password = "****" # c"#),
            (
                "password = '''a'\nb'''\npasswd = 'a\\'\nip = 'h'",
                "password = '''****'''\npasswd = '****'\nip = 'h'",
            ),
            ("password = \"\"\"\na\"b\"\"\"", "password = \"\"\"****\"\"\""),
            ("token: 3000 passwd_script=/bin/x passed: 3", "token: 3000 passwd_script=/bin/x passed: 3"),
            (
                "<lrm_rsc_op operation_key=\"r_start_0\" transition-key=\"1:2:0:ab\"/>",
                "<lrm_rsc_op operation_key=\"r_start_0\" transition-key=\"1:2:0:ab\"/>",
            ),
        ];
        let mut texts = cases.map(|(text, _)| text.to_owned());
        assert_eq!(super::mask_all(texts.iter_mut().collect(), &["foo".to_owned()]), 0);
        for (text, (_, masked)) in texts.iter().zip(cases) {
            assert_eq!(text, masked);
        }
    }
}
