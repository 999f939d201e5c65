//! Finds private values by the names of their fields: in JSON, XML, forms, and the labels and tables of consoles.

use std::collections::HashSet;
use std::sync::LazyLock;

use regex::bytes::{Captures, Regex, regex};
use serde_json::{Map, Value};

use super::escapes;
use super::kind::{FieldRole, PrivateKind, field_role};
use super::survey::PrivacySurvey;

/// The members and texts that were read already. A crawl repeats most of them.
type SeenTexts<'a> = HashSet<(&'a str, &'a str)>;

impl PrivacySurvey {
    /// Reads the resources of a crawl.
    pub(super) fn read_crawl(&mut self, file: &str, crawl: &Value) {
        let mut seen = HashSet::new();
        for (address, resource) in crawl.as_object().into_iter().flatten() {
            self.place = format!("{file}, {address}");
            self.read_shapes("", &escapes::decoded(address.as_bytes()));
            self.read_document(resource, &mut seen);
        }
    }

    pub(super) fn read_json(&mut self, document: &Value) {
        self.read_document(document, &mut HashSet::new());
    }

    fn read_document<'a>(&mut self, document: &'a Value, seen: &mut SeenTexts<'a>) {
        let kind = document.get("@odata.type").and_then(Value::as_str).unwrap_or_default();
        // Schemas and registries are the same at every site, and their examples look like private values.
        if document.get("$schema").is_none() && !kind.contains("Registry.") {
            self.read_member("", document, None, seen);
        }
    }

    /// Reads the value of the member `name`, and all that is nested in it. `role` is what that name says about a plain value,
    /// or about each item of an array.
    fn read_member<'a>(
        &mut self,
        name: &'a str,
        value: &'a Value,
        role: Option<FieldRole>,
        seen: &mut SeenTexts<'a>,
    ) {
        match value {
            Value::Object(members) => {
                for (member_name, member) in members {
                    if self.member_names.insert(member_name.to_ascii_lowercase()) {
                        self.read_shapes("", member_name.as_bytes());
                    }
                    let is_plain = !member.is_object();
                    let role = if is_plain { member_role(name, members, member_name) } else { None };
                    self.read_member(member_name, member, role, seen);
                }
            }
            Value::Array(items) => items.iter().for_each(|item| self.read_member(name, item, role, seen)),
            Value::String(text) => {
                let is_sentence = text.ends_with('.') && text.contains(' ');
                match role {
                    // The common name of a certificate is no host name if it has a blank, as `Example Root CA` has.
                    Some(FieldRole::Private(PrivateKind::Host))
                        if name.ends_with("CommonName") && text.contains(' ') => {}
                    Some(FieldRole::Private(_)) if is_sentence => self.add_free_text(text.as_bytes()),
                    Some(role) => self.add_field(role, text.as_bytes()),
                    None => {}
                }
                if seen.insert((name, text)) {
                    self.read_shapes(name, &escapes::decoded(text.as_bytes()));
                }
            }
            Value::Number(number) => {
                if let Some(FieldRole::Private(
                    kind @ (PrivateKind::Serial | PrivateKind::Location | PrivateKind::Contact),
                )) = role
                {
                    self.add(kind, number.to_string().trim_start_matches('-').as_bytes());
                }
            }
            _ => {}
        }
    }

    /// Reads a text of unknown syntax: the content of an HTTP message, or what a console shows.
    pub(super) fn read_text(&mut self, text: &[u8]) {
        if let Ok(document @ (Value::Object(_) | Value::Array(_))) = serde_json::from_slice(text) {
            return self.read_json(&document);
        }
        let plain = escapes::decoded(text);
        self.read_shapes("", &plain);
        self.read_markup(&plain);
        self.read_labels(&plain);
        self.read_tables(&plain);
        self.read_secrets(&plain);
    }

    /// Reads the pairs of a name and a value in XML, HTML, forms and scripts.
    pub(super) fn read_markup(&mut self, text: &[u8]) {
        let pair_patterns = [
            // `<HostName>pdu-a</HostName>`
            regex!(r#"(?i-u)<(?:\w+:)?([\w.-]+)(?:\s[^<>]*)?>([^<>]+)</"#),
            // `<SERVER_NAME VALUE="db1"/>`
            regex!(r#"(?i-u)<([\w.-]+)\s+value\s*=\s*["']([^"']*)"#),
            // `<input name="hostname" value="pdu-a">`
            regex!(r#"(?i-u)\bname\s*=\s*["']([^"']+)["'][^<>]*?\svalue\s*=\s*["']([^"']*)"#),
            // `hostname="pdu-a"` or `"hostname": "pdu-a"`
            regex!(r#"(?i-u)([\w.-]+)"?\s*[=:]\s*"([^"\r\n]*)""#),
            // `hostname=pdu-a`
            regex!(r#"(?i-u)([\w.-]+)=([^\s&;,"'<>]+)"#),
        ];
        for (index, pairs) in pair_patterns.iter().enumerate() {
            // The first pattern matches the content of an element.
            let is_element = index == 0;
            for found in pairs.captures_iter(text) {
                let name = String::from_utf8_lossy(&found[1]);
                if is_element && is_name_of_pair(&text[end(&found)..]) {
                    continue;
                }
                // As an attribute, `name` is more often that of a form's field than that of a machine.
                let role = if is_element { label_role(&name) } else { field_role(&name) };
                if let Some(role) = role {
                    self.add_field(role, &found[2]);
                }
            }
        }
    }

    /// Reads `Label : value`, of which a line may have several, and the prompts of shells, such as `[anna@db1 ~]$`.
    fn read_labels(&mut self, text: &[u8]) {
        let label_pattern = regex!(
            r"(?i-u)([a-z][\w/#-]*(?: [a-z#][\w/#-]*){0,3})[ \t.]*(?::|= ) {0,24}([^\s:]\S*(?: \S+)*)"
        );
        let prompt_pattern = regex!(r"(?im-u)^\[?([a-z][\w.-]*@[a-z][\w.-]*)[^\r\n]{0,40}[$#>]");
        for found in label_pattern.captures_iter(text) {
            // A label without a value is followed by the next label.
            let is_label =
                found[2].ends_with(b":") || text[end(&found)..].trim_ascii_start().starts_with(b":");
            match label_role(&String::from_utf8_lossy(&found[1])) {
                // The line may go on, as in `Last login: Mon Dec 1`.
                Some(FieldRole::Private(PrivateKind::User)) if found[2].contains(&b' ') => {}
                Some(FieldRole::Private(kind @ (PrivateKind::Serial | PrivateKind::Host))) if !is_label => {
                    self.add(kind, found[2].split(|byte| b" ,:;".contains(byte)).next().unwrap_or_default());
                }
                Some(role) if !is_label => self.add_field(role, &found[2]),
                _ => {}
            }
        }
        for found in prompt_pattern.captures_iter(text) {
            self.add(PrivateKind::User, &found[1]);
        }
    }

    /// Reads the rows that have a number, a name and a state, such as ` 3: mail: On`.
    fn read_tables(&mut self, text: &[u8]) {
        static ROW: LazyLock<Regex> = LazyLock::new(|| {
            Regex::new(concat!(
                r"(?im-u)(?:^|\r)[ \t|>*]*(?:(?:outlet|plug|port) *)?(?:\.?[a-z]{0,2}\d+(?:[:.-]\d+)?|-)[-:.)|\t ]+",
                r#""?([^\s|:"]+(?: [^\s|:"]+)*?)"?(?: *[:|,\t][ \t]*| {2,}| -+ )"#,
                r"(?:[^\r\n]*?[ |:])??[(\[]?(?:on|off|running|shut off|paused|stopped)\b"
            )).expect("the pattern is valid")
        });
        // `Outlet 3 (mail)`
        let alias_pattern = regex!(r#"(?i-u)\b(?:outlet|plug|port) *\d+ *[("\[]([^)"\]\r\n]+)"#);
        // `name=mail,id=3,state=Running`
        let record_pattern = regex!(r"(?i-u)\bname=([^\s,]+),[^\r\n]*\bstate=");
        for found in
            [&*ROW, alias_pattern, record_pattern].into_iter().flat_map(|rows| rows.captures_iter(text))
        {
            self.add_plug(&found[1]);
        }
    }
}

/// Returns whether an element names a member of XML-RPC or a property of SOAP, and not a machine. `rest` follows its `</`.
pub(super) fn is_name_of_pair(rest: &[u8]) -> bool {
    let value_pattern = regex!(r"(?i-u)^(?:\w+:)?name>\s*<(?:\w+:)?val(?:ue)?[\s/>]");
    value_pattern.is_match(rest)
}

fn end(found: &Captures<'_>) -> usize {
    found.get(0).map_or(0, |whole| whole.end())
}

/// Returns what follows a label. On a console, `Name` and `Location` are what somebody has set.
fn label_role(label: &str) -> Option<FieldRole> {
    match label.to_ascii_lowercase().as_str() {
        "name" | "device name" | "unit name" | "outlet" => Some(FieldRole::Private(PrivateKind::Name)),
        "location" | "site" => Some(FieldRole::Private(PrivateKind::Location)),
        _ => field_role(label),
    }
}

/// Returns what a member of a JSON object holds. `parent` is the name of the object.
fn member_role(parent: &str, members: &Map<String, Value>, name: &str) -> Option<FieldRole> {
    const STATES: [&str; 7] = ["state", "status", "power", "power_state", "output", "ison", "physical_state"];
    // Every resource of Redfish has a name and an object `Status`, so `State` and `Status` count only outside of Redfish.
    let has_state = || {
        STATES.iter().any(|state| members.contains_key(*state))
            || !members.contains_key("@odata.id")
                && (members.contains_key("State") || members.get("Status").is_some_and(Value::is_string))
    };
    let private = |kind| Some(FieldRole::Private(kind));
    let kind = members.get("@odata.type").and_then(Value::as_str).unwrap_or_default();
    match (parent, name) {
        ("PostalAddress", "Country") => None,
        ("PostalAddress" | "PhysicalAddress", _)
        | ("Placement", "Row" | "AdditionalInfo")
        | (_, "location") => private(PrivateKind::Location),
        (_, "Name")
            if ["#Outlet.", "#OutletGroup.", "#ComputerSystem."]
                .iter()
                .any(|prefix| kind.starts_with(prefix)) =>
        {
            private(PrivateKind::Name)
        }
        // An object with a state, such as `{"name": "mail", "state": "on"}`, is taken for an outlet or a machine.
        (_, "name" | "Name" | "names" | "Names" | "label") if has_state() => private(PrivateKind::Name),
        // In `{"name": "HostName", "value": "pdu-a"}`, the sibling says what the value is.
        (_, "value" | "Value") => field_role(members.get("name").or(members.get("Name"))?.as_str()?),
        _ => field_role(name),
    }
}
