//! Finds the secrets and users in a text and its decodings.
//!
//! The readers in `pairs`, `markup` and `spaced` find *pairs* of a name and a value. This file decides which of them
//! are sensitive, and which part of each value. A *label* is a pair whose value is the name of another value, as
//! `name` is in `{"name": "password", "value": …}`. A *container* is a list, an object or an element.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use super::field::{SETTINGS, SensitiveField};
use super::pairs::{ContainerMember, NamedValue, ValueShape};
use super::{markup, pairs, spaced};
use crate::escapes::each_decoding;
use crate::names::{self, NameKind};
use crate::ordinary::{SWITCHES, is_order_word};
use crate::{SHORTEST, find, position};

/// Names whose value is the name of another value, as in `{"name": "password", "value": …}`.
const LABELS: &str = "attr-name attribute attributename field id key name param parameter set-parameter type";
/// The names of that other value.
const VALUES: &str = "attr-value content currentvalue defaultvalue parameter-value update val value";
/// Values of names such as `auth` and `key` that choose a method.
const METHODS: &str = "basic bearer default digest disabled enabled kerberos ldap local login logout md2 md5 password radius session sha1 sha256";
/// Names whose value is a list of cookies.
const COOKIE_LISTS: &str = "cookie cookie2 set-cookie set-cookie2";
/// Parts of a cookie that describe it (RFC 6265, 5.2). Some clients send them back.
const COOKIE_ATTRIBUTES: &str = "discard domain expires max-age path path_spec port samesite version";

/// The maximum number of pairs from a label to its value.
const LABEL_DISTANCE_PAIRS: usize = 4;
/// A label and its value are less than this many bytes apart.
const LABEL_DISTANCE_BYTES: usize = 1024;
/// The maximum number of words in a label that is a name.
const LABEL_WORDS_MAX: usize = 4;
/// The maximum number of pairs from the `method` of a remote call to its `params`.
const PARAMS_DISTANCE_PAIRS: usize = 2;
/// The containers inside a container of more bytes than this are not read again.
const REREAD_MAX: usize = 1 << 16;
/// The number of bytes at the start of a value that are compared with the lists of harmless words.
const COMPARED_PREFIX: usize = 16;
/// A number in a log with at most this many digits is not taken for a token.
const LOG_NUMBER_DIGITS_MAX: usize = 6;

/// The kind of a text, which decides what counts as a value without quotes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TextSyntax {
    /// A message or its content: header fields, JSON, XML, forms and multipart.
    Data,
    /// HTML and scripts, in which a value without quotes is an expression unless it is part of a URL.
    Code,
    /// A console, on which `Password: …` is a prompt.
    Console,
    /// A log or a file of settings, in which `name: value` can be anywhere in a line.
    Log,
}

/// A finder of the values in a text whose names mark them as secrets or users.
#[derive(Clone, Copy, Debug)]
pub struct FieldFinder<'a> {
    syntax: TextSyntax,
    extra_words: &'a [String],
}

impl<'a> FieldFinder<'a> {
    /// Creates a finder for one kind of text.
    #[must_use]
    pub fn new(syntax: TextSyntax) -> Self {
        Self { syntax, extra_words: &[] }
    }

    /// Also treats each name that contains one of these words as the name of a password.
    #[must_use]
    pub fn with_words(self, extra_words: &'a [String]) -> Self {
        Self { extra_words, ..self }
    }

    /// Returns what the value of a name is, if it is a secret or a user.
    #[must_use]
    pub fn classify(&self, name: &str) -> Option<NameKind> {
        let is_extra = |word: &String| name.to_ascii_lowercase().contains(&word.to_ascii_lowercase());
        if self.extra_words.iter().any(is_extra) { Some(NameKind::Password) } else { names::classify(name) }
    }

    /// Returns the fields in the order of the text. One may be inside another.
    #[must_use]
    pub fn find(&self, text: &[u8]) -> Vec<SensitiveField> {
        let mut fields = Vec::new();
        // What each range of the original text stands for in the decodings.
        let mut decoded_values: HashMap<Range<usize>, Vec<Vec<u8>>> = HashMap::new();
        // Where the values start that were found in the texts from which the current one was decoded.
        let mut earlier: Vec<HashSet<FieldStart>> = Vec::new();
        each_decoding(text, &mut |decoded, depth, to_source| {
            let mut reader =
                DecodingReader { finder: self, text: decoded, fields: Vec::new(), container_end: 0 };
            reader.read();
            // The decodings come depth first, so this keeps only those that the current one was made from.
            earlier.truncate(depth);
            let mut starts = HashSet::new();
            for mut field in reader.fields {
                let range = to_source(field.range.clone());
                let start = FieldStart { position: range.start, is_secret: field.is_secret() };
                decoded_values.entry(range.clone()).or_default().append(&mut field.values);
                // The first reading of a value has the right end: further decoding turns its escapes into separators.
                // That reading may have left out an opening quote which this one includes.
                let has_quote = matches!(decoded[field.range.start], b'"' | b'\'');
                let inside = to_source(field.range.start + usize::from(has_quote)..field.range.end).start;
                let start_in_quote = FieldStart { position: inside, ..start };
                let has_this_field = |starts: &HashSet<FieldStart>| {
                    starts.contains(&start) || starts.contains(&start_in_quote)
                };
                let is_new_in_decoding = starts.insert(start);
                if is_new_in_decoding && !earlier.iter().any(has_this_field) {
                    fields.push(SensitiveField { range, is_number: field.is_number && depth == 0, ..field });
                }
            }
            earlier.push(starts);
        });

        // Decoding in the wrong order can cut a value short, so the longest reading counts.
        fields
            .sort_by_key(|field| (field.range.start, !field.is_secret(), std::cmp::Reverse(field.range.end)));
        fields.dedup_by_key(|field| (field.range.start, field.is_secret()));
        // A field inside the previous one is dropped if both have the same name.
        fields.dedup_by(|inner, outer| inner.name == outer.name && inner.range.end <= outer.range.end);
        for field in &mut fields {
            field.values = decoded_values.get(&field.range).cloned().unwrap_or_default();
            field.values.sort();
            field.values.dedup();
        }
        fields
    }
}

/// What identifies a field in all decodings of a text.
#[derive(Clone, Copy, Eq, Hash, PartialEq)]
struct FieldStart {
    /// Where the value starts in the original text.
    position: usize,
    is_secret: bool,
}

/// A reader of one decoding of a text, which collects its fields.
struct DecodingReader<'a> {
    finder: &'a FieldFinder<'a>,
    text: &'a [u8],
    fields: Vec<SensitiveField>,
    /// The end of the last container that `members` has marked as finished. Containers in it are not read again, which keeps
    /// the time linear.
    container_end: usize,
}

impl DecodingReader<'_> {
    /// Collects the fields of the text.
    fn read(&mut self) {
        let finder = self.finder;
        let is_wanted = |name: &str| {
            let lower = plain_name(name);
            [LABELS, VALUES, "method methodname params"].iter().any(|list| names::is_in(list, &lower))
                || finder.classify(name).is_some()
        };
        let pairs = pairs::read(self.text, finder.syntax, &is_wanted);
        for (index, pair) in pairs.iter().enumerate() {
            let lower = plain_name(&pair.name);
            if names::is_in(LABELS, &lower)
                && let Some(value) = self.labelled_value(&pairs, index)
            {
                // The pair is a label, as in `<input name="password" value="…">`.
                let label = self.word(pair);
                if is_name(&label)
                    && let Some(kind) = finder.classify(&label)
                {
                    self.take(kind, &label, value);
                }
            } else if matches!(lower.as_str(), "method" | "methodname") {
                // The pair names a remote call, as in `{"method": "login", "params": […]}`.
                let near = &pairs[index.saturating_sub(PARAMS_DISTANCE_PAIRS)
                    ..pairs.len().min(index + PARAMS_DISTANCE_PAIRS + 1)];
                if let Some(parameters) = near.iter().find(|near| near.name == "params") {
                    self.take_call_parameters(&self.word(pair), parameters);
                }
            } else if let Some(kind) = finder.classify(&pair.name) {
                // This is the usual case, as in `password=…`.
                self.take(kind, &pair.name, pair);
            } else if matches!(lower.as_str(), "id" | "name") {
                // The label has no pair for its value, as in `<textarea name="password">…`.
                self.take_text(pair, &lower);
            }
        }

        // These secrets are not written as pairs.
        for (name, range) in markup::multipart(self.text) {
            if let Some(kind) = finder.classify(&name) {
                self.push(kind, &name, range, ValueShape::Quoted);
            }
        }
        if finder.syntax == TextSyntax::Console {
            for value in spaced::secrets(self.text) {
                self.push(value.kind, &value.name, value.range, ValueShape::Loose);
            }
        }
        for (name, range) in markup::unnamed(self.text) {
            self.push(NameKind::Password, name, range, ValueShape::Quoted);
        }
    }

    /// Returns the value of a pair, or an empty text if it is too long to be a name.
    fn word(&self, pair: &NamedValue) -> String {
        let word = &self.text[pair.value.clone()];
        if word.len() > pairs::NAME_MAX {
            return String::new();
        }
        String::from_utf8_lossy(word).trim().to_owned()
    }

    /// Returns the pair called `value` that is in the same object or tag as a label.
    fn labelled_value<'p>(&self, pairs: &'p [NamedValue], index: usize) -> Option<&'p NamedValue> {
        let label = &pairs[index];
        let is_value = |pair: &&NamedValue| names::is_in(VALUES, &plain_name(&pair.name));
        if label.shape == ValueShape::Element {
            // In `<name>password</name><value>…</value>`, only the next pair counts.
            return pairs.get(index + 1).filter(is_value);
        }
        // Attributes and members of objects have any order, so look after the label and then before it.
        if let Some(value) = pairs.iter().skip(index + 1).take(LABEL_DISTANCE_PAIRS).find(is_value)
            && self.are_together(label, value)
        {
            return Some(value);
        }
        let value = pairs[..index].iter().rev().take(LABEL_DISTANCE_PAIRS).find(is_value)?;
        self.are_together(value, label).then_some(value)
    }

    /// Returns whether two pairs are near each other, with no border of an object or a tag between them.
    fn are_together(&self, first: &NamedValue, second: &NamedValue) -> bool {
        let Some(between) = self.text.get(first.value.end..second.start) else { return false };
        let is_border =
            |byte: &u8| b"{}<".contains(byte) || *byte == b'\n' && first.shape == ValueShape::Loose;
        between.len() < LABEL_DISTANCE_BYTES && !between.iter().any(is_border)
    }

    /// Returns the plain values in a list, an object or an element, each with its nearest name.
    fn members(&mut self, pair: &NamedValue) -> Vec<ContainerMember> {
        // Inside a finished container, an element still gives its own text.
        if pair.value.start < self.container_end {
            if pair.shape == ValueShape::Element {
                return vec![ContainerMember::quoted(None, pair.value.clone())];
            }
            return Vec::new();
        }
        let (members, end) = match pair.shape {
            ValueShape::Element => markup::members(self.text, pair.start),
            _ => pairs::members(self.text, pair.value.start),
        };
        // The members of `auth` and `session` are judged by their own names, so they may be containers in turn.
        let has_only_unnamed = !members.is_empty() && members.iter().all(|member| member.name.is_none());
        if has_only_unnamed || end - pair.start > REREAD_MAX {
            self.container_end = end;
        }
        members
    }

    /// Adds the value of a pair, or the members of its container.
    fn take(&mut self, kind: NameKind, name: &str, pair: &NamedValue) {
        if !matches!(pair.shape, ValueShape::Container | ValueShape::Element) {
            return self.push(kind, name, pair.value.clone(), pair.shape);
        }
        if kind == NameKind::User {
            // The text of `<user>lab</user>` is a user, but the members of `"user": {…}` are not.
            let text = &self.text[pair.value.clone()];
            if pair.shape == ValueShape::Element && !text.trim_ascii().is_empty() {
                self.push(kind, name, pair.value.clone(), ValueShape::Quoted);
            }
            return;
        }
        for member in self.members(pair) {
            let inherited = match &member.name {
                Some(member_name) => names::inherited(kind, member_name),
                None => Some(kind),
            };
            let Some(member_kind) = inherited else { continue };
            let first_new = self.fields.len();
            self.push(member_kind, name, member.range, member.shape);
            // A member such as `bmc` in `"credentials": {"bmc": …}` is suspect only because of its container.
            for field in &mut self.fields[first_new..] {
                field.is_unnamed |= member_kind != kind;
            }
        }
    }

    /// Takes the text of an element whose attribute names a secret.
    fn take_text(&mut self, label: &NamedValue, attribute: &str) {
        let name = self.word(label);
        if let Some(kind) = self.finder.classify(&name)
            && kind != NameKind::User
            && is_name(&name)
            && let Some(range) = markup::named_text(self.text, label.start, attribute)
        {
            self.push(kind, &name, range, ValueShape::Quoted);
        }
    }

    /// Takes the parameters of XML-RPC and JSON-RPC, which have positions in place of names.
    fn take_call_parameters(&mut self, method: &str, parameters: &NamedValue) {
        let words = names::words(method);
        let has_word_of = |list: &str| words.iter().any(|word| names::is_in(list, word));
        let is_login = has_word_of("authenticate login logon");
        let is_logout = has_word_of("logoff logout");
        let is_change = self.finder.classify(method) == Some(NameKind::Password);
        if !(is_login || is_logout || is_change)
            || !matches!(parameters.shape, ValueShape::Container | ValueShape::Element)
        {
            return;
        }
        let mut values = self.members(parameters);
        values.retain(|member| member.name.as_deref().is_none_or(|name| matches!(name, "string" | "value")));
        let count = values.len();
        for (index, ContainerMember { range, shape, .. }) in values.into_iter().enumerate() {
            // The forms are `logout(token)`, `login(user, password, …)` and `login(password)`. In a call that changes
            // a password, every parameter is taken for one.
            let kind = match index {
                0 if is_logout => NameKind::Token,
                0 if is_login && count > 1 => NameKind::User,
                0 | 1 if is_login => NameKind::Password,
                _ if is_login || is_logout => return,
                _ => NameKind::Password,
            };
            self.push(kind, if is_name(method) { method } else { "params" }, range, shape);
        }
    }

    /// Adds the secret parts of a value, unless it is harmless.
    fn push(&mut self, kind: NameKind, name: &str, range: Range<usize>, shape: ValueShape) {
        let value = &self.text[range.clone()];
        if kind == NameKind::User
            && self.finder.syntax == TextSyntax::Data
            && let Some((user, password)) = user_and_password(self.text, range.clone())
        {
            self.push(NameKind::User, name, user, shape);
            return self.push(NameKind::Password, name, password, shape);
        }
        if self.is_harmless(kind, value, shape) || kind == NameKind::Password && is_setting(name, value) {
            return;
        }
        for range in self.secret_parts(kind, name, range).into_iter().filter(|range| !range.is_empty()) {
            self.fields.push(SensitiveField {
                kind,
                name: name.chars().filter(|letter| letter.is_ascii_graphic() || *letter == ' ').collect(),
                values: vec![self.text[range.clone()].to_vec()],
                is_unnamed: is_unnamed_cookie(name, &self.text[..range.start]),
                is_unquoted: matches!(shape, ValueShape::Bare | ValueShape::Loose),
                range,
                is_certain: shape != ValueShape::Loose && self.finder.syntax != TextSyntax::Code,
                is_number: shape == ValueShape::Number,
            });
        }
    }

    /// Returns whether a value is no secret despite its name. The more doubtful the name, the more values are harmless.
    fn is_harmless(&self, kind: NameKind, value: &[u8], shape: ValueShape) -> bool {
        let lower =
            String::from_utf8_lossy(&value[..value.len().min(COMPARED_PREFIX)]).trim().to_ascii_lowercase();
        let is_link = ["/redfish/", "http://", "https://"].iter().any(|start| lower.starts_with(start));
        // corosync has many numbers about its token.
        let is_log_number = self.finder.syntax == TextSyntax::Log
            && value.len() <= LOG_NUMBER_DIGITS_MAX
            && value.iter().all(u8::is_ascii_digit);
        let is_setting = names::is_in(SETTINGS, &lower);
        value.trim_ascii().is_empty()
            || match kind {
                NameKind::Password => {
                    is_setting && shape != ValueShape::Quoted || lower.starts_with("/redfish/")
                }
                NameKind::Token => is_setting || is_log_number || is_order_word(value),
                NameKind::Ambiguous => {
                    value.len() < SHORTEST
                        || is_setting
                        || is_link
                        || is_order_word(value)
                        || crate::ordinary::is_object_name(value)
                        || is_log_number
                        || names::is_in(METHODS, &lower)
                }
                NameKind::Command | NameKind::User => is_setting,
            }
    }

    /// Leaves out the scheme of `Authorization`, the names of cookies and the program of a command.
    fn secret_parts(&self, kind: NameKind, name: &str, range: Range<usize>) -> Vec<Range<usize>> {
        let text = &self.text[..range.end];
        let name = name.to_ascii_lowercase();
        let blank = position(text, range.start, |byte| byte == b' ');
        if kind == NameKind::Command || name.ends_with("authorization") && blank < range.end {
            let start = position(text, blank, |byte| byte != b' ');
            return std::iter::once(start..range.end).collect();
        }
        let is_list = names::is_in(COOKIE_LISTS, &name);
        // The sign at the end of base64 does not follow a name.
        let is_named = find(text, range.start, b"=")
            .is_some_and(|sign| text.get(sign + 1).is_some_and(|next| *next != b'='));
        let has_cookies = is_list && (is_named || name.starts_with("set-"));
        if !has_cookies {
            return vec![range];
        }

        // This is a list of the form `name=value; name="value"`.
        let mut parts = Vec::new();
        let mut start = range.start;
        while start < range.end {
            let end = position(text, start, |byte| byte == b';');
            let sign = position(&text[..end], start, |byte| byte == b'=');
            let cookie = String::from_utf8_lossy(text[start..sign].trim_ascii()).to_ascii_lowercase();
            match &text[sign..end] {
                // A part without `=` is a cookie without a name if it is the first, and otherwise a flag such as `Secure`.
                [] if start == range.start => parts.push(start..end),
                [] => {}
                _ if names::is_in(COOKIE_ATTRIBUTES, cookie.trim_start_matches('$')) => {}
                [b'=', b'"', .., b'"'] => parts.push(sign + 2..end - 1),
                _ => parts.push(sign + 1..end),
            }
            start = end + 1;
        }
        parts
    }
}

/// Splits the value of a user's field that also holds the password, as `admin:secret` does.
///
/// A single letter in front is not the user. NETIO's PDUs name the method with it, as in `login=p:admin:secret`.
fn user_and_password(text: &[u8], value: Range<usize>) -> Option<(Range<usize>, Range<usize>)> {
    let text = &text[..value.end];
    let has_method = text.get(value.start + 1) == Some(&b':');
    let start = if has_method { value.start + 2 } else { value.start };
    let colon = position(text, start, |byte| byte == b':');
    let password = text.get(colon + 1..)?;
    let is_password = password.len() >= SHORTEST && !password.starts_with(b"//");
    is_password.then_some((start..colon, colon + 1..value.end))
}

/// Returns a name in lower case, without the dashes of an option.
fn plain_name(name: &str) -> String {
    name.trim_start_matches('-').to_ascii_lowercase()
}

/// Returns whether a value shows that its name only looks like that of a password.
///
/// Examples are `PWD=/var/lib`, `pin=3` and `PasswordRequireSymbols=Enabled`.
pub(crate) fn is_setting(name: &str, value: &[u8]) -> bool {
    let is_switch = SWITCHES.split(' ').any(|word| word.as_bytes().eq_ignore_ascii_case(value));
    let is_small_number = value.len() < SHORTEST && value.iter().all(u8::is_ascii_digit);
    // sudo logs the working directory.
    matches!(name, "PWD" | "OLDPWD") && value.starts_with(b"/")
        || (is_switch || is_small_number) && names::is_pin(name)
        || is_switch && !names::ends_with_password(name)
}

/// Returns whether the value after a text is a cookie whose own name does not mark a secret.
fn is_unnamed_cookie(name: &str, before: &[u8]) -> bool {
    let name = name.to_ascii_lowercase();
    if !names::is_in(COOKIE_LISTS, &name) && name != "cookies" {
        return false;
    }
    let near = String::from_utf8_lossy(&before[before.len().saturating_sub(pairs::NAME_MAX)..]);
    let Some(before_sign) = near.trim_end_matches('"').strip_suffix('=') else { return true };
    let cookie = before_sign.rsplit([' ', ';', ':', '"']).next();
    !cookie.is_some_and(names::is_secret)
}

/// Returns whether the value of a label can be a name, and is not a sentence.
fn is_name(label: &str) -> bool {
    label.split(' ').count() <= LABEL_WORDS_MAX
}
