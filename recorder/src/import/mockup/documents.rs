//! Finds the resources in one file, which may hold one of them, or many in lists, maps and saved exchanges.

use fencelab_base::encoding::{decode, find_invalid_line, has_invalid_byte};
use fencelab_base::text::{JsonLines, TextNotes};
use serde_json::{Map, Value};

use super::MockupError;
use super::address::{self, ID, ROOT};
use super::remarks::{Remark, Remarks};

/// The files that DMTF's Mockup Creator and Explorer keep beside the resources.
const SIDE_FILES: [&str; 3] = ["headers.json", "time.json", "explorer_config.json"];
/// The names under which a saved exchange has its address.
const ADDRESS_FIELDS: [&str; 4] = ["url", "uri", "path", "endpoint"];
/// The names under which a saved exchange has its answer.
const ANSWER_FIELDS: [&str; 6] = ["response", "body", "json", "data", "content", "payload"];

/// A JSON object that may be a resource.
pub(super) struct SavedDocument {
    /// The name of its file.
    pub(super) file: String,
    pub(super) origin: DocumentOrigin,
    pub(super) value: Value,
}

/// What a file says about the address of a document.
#[derive(Clone, Eq, PartialEq)]
pub(super) enum DocumentOrigin {
    /// It is the whole file, whose name may tell the address.
    File,
    /// It is stored under this address.
    Key(String),
    /// It is one of several, and only its own `@odata.id` tells the address.
    List,
}

impl SavedDocument {
    /// Returns the folder of its file, with a slash at its end unless it is empty.
    pub(super) fn folder(&self) -> &str {
        &self.file[..self.file.rfind('/').map_or(0, |slash| slash + 1)]
    }

    /// Returns whether its file is named like `index.json`, and so stands for its folder.
    pub(super) fn is_index(&self) -> bool {
        let name = self.file[self.folder().len()..].to_ascii_lowercase();
        self.origin == DocumentOrigin::File && matches!(name.as_str(), "index" | "index.json" | "index.html")
    }

    /// Returns whether it is a whole file whose name may have been chosen freely.
    pub(super) fn is_loose(&self) -> bool {
        self.origin == DocumentOrigin::File && !self.is_index()
    }

    /// Returns the name of its file without what tools append to an address.
    pub(super) fn stem(&self) -> &str {
        if self.is_index() {
            return self.folder().trim_end_matches('/');
        }
        let is_added = |ending: &str| ["json", "txt"].iter().any(|added| ending.eq_ignore_ascii_case(added));
        self.file.rsplit_once('.').filter(|(_, ending)| is_added(ending)).map_or(&self.file, |(stem, _)| stem)
    }

    /// Returns the address that it gives itself. A schema gives that of the resources which it describes.
    pub(super) fn own_address(&self) -> Option<String> {
        if is_schema(&self.value) { None } else { address::of_value(&self.value) }
    }

    /// Returns whether it is the root of a service.
    pub(super) fn is_root(&self) -> bool {
        let kind = self.value.get("@odata.type").and_then(Value::as_str);
        let has_root_type = kind.map(|kind| kind.trim_start_matches('#').starts_with("ServiceRoot."));
        match self.own_address() {
            Some(own) => own == ROOT && has_root_type != Some(false),
            None if is_schema(&self.value) => false,
            None => has_root_type.unwrap_or_else(|| self.value.get("RedfishVersion").is_some()),
        }
    }
}

fn is_schema(value: &Value) -> bool {
    value.get("$schema").is_some() || value.get("definitions").is_some()
}

fn is_error(fields: &Map<String, Value>) -> bool {
    let kind = fields.get("@odata.type").or(fields.get("Type")).and_then(Value::as_str);
    let has_error_type =
        kind.is_some_and(|kind| kind.contains("ExtendedError.") || kind.contains("ExtendedInfo."));
    let has_error = fields.get("error").is_some_and(|error| error.is_object() || error.is_string());
    (has_error || has_error_type) && !fields.contains_key("Id") && !fields.contains_key("Members")
}

/// Returns the documents of a file. One with an invalid byte is refused, because the device would serve a wrong value.
pub(super) fn read(
    name: &str,
    bytes: &[u8],
    remarks: &mut Remarks,
) -> Result<Vec<SavedDocument>, MockupError> {
    if SIDE_FILES.contains(&name.rsplit('/').next().unwrap_or(name)) {
        return Ok(Vec::new());
    }
    let (ParsedFile { values, invalid, error, .. }, notes) = parse_file(bytes);
    remarks.add_warnings(notes.warnings(name));
    let mut search = DocumentSearch { file: name, found: Vec::new(), errors: 0, remarks };
    let origin = if values.len() == 1 { DocumentOrigin::File } else { DocumentOrigin::List };
    values.into_iter().for_each(|value| search.visit(value, &origin));
    // A valid file may contain U+FFFD itself.
    if let Some(line) = invalid.filter(|_| !search.found.is_empty() && find_invalid_line(bytes).is_some()) {
        return Err(MockupError::InvalidByte { file: name.to_owned(), line });
    }
    match error {
        Some(error) => search.remarks.add(Remark::NoJson, &format!("{name} ({error})")),
        None if search.found.is_empty() && search.errors == 0 => search.remarks.add(Remark::Unplaced, name),
        None => {}
    }
    Ok(search.found)
}

/// The JSON in a file.
#[derive(Default)]
struct ParsedFile {
    values: Vec<Value>,
    /// The numbers of the lines between the values that are no headings or header fields.
    unknown: Vec<usize>,
    /// The number of the first line in which a value has an invalid byte.
    invalid: Option<usize>,
    /// The line and the cause of the first error.
    error: Option<String>,
}

/// Returns the JSON values that begin a line or follow each other. Nothing after an error is read, because the parts of a
/// damaged resource would be taken for resources.
fn parse(text: &str) -> ParsedFile {
    let mut file = ParsedFile::default();
    let mut rest = text;
    let mut line = 1;
    let mut is_in_head = false;
    while !rest.is_empty() {
        let first_line = rest.split_inclusive('\n').next().unwrap_or(rest);
        let trimmed = first_line.trim();
        let mut stream = serde_json::Deserializer::from_str(rest).into_iter();
        let parsed = if trimmed.starts_with(['{', '[']) { stream.next() } else { None };
        let length = match parsed {
            Some(Ok(value)) => {
                file.values.push(value);
                let invalid = rest[..stream.byte_offset()].lines().position(has_invalid_byte);
                file.invalid = file.invalid.or(invalid.map(|offset| line + offset));
                is_in_head = false;
                rest.len() - rest[stream.byte_offset()..].trim_start().len()
            }
            Some(Err(error)) => {
                let cause = error.to_string();
                let cause = cause.split(" at line ").next().unwrap_or_default();
                file.error = Some(format!("from line {}: {cause}", line + error.line().saturating_sub(1)));
                break;
            }
            None => {
                // The head of an HTTP response lasts from its status line to an empty line. A line such as `<<<redfish>>>` is
                // the heading of a section of a Checkmk agent.
                is_in_head = trimmed.starts_with("HTTP/") || is_in_head && !trimmed.is_empty();
                if !(is_in_head || trimmed.is_empty() || trimmed.starts_with("<<<")) {
                    file.unknown.push(line);
                }
                first_line.len()
            }
        };
        line += rest[..length].matches('\n').count();
        rest = &rest[length..];
    }
    file
}

/// Parses a file. Only one that is not plain JSON is taken to come from a terminal or a mail.
fn parse_file(bytes: &[u8]) -> (ParsedFile, TextNotes) {
    let mut file = parse(&decode(bytes));
    let mut notes = TextNotes::default();
    if file.error.is_some() || !file.unknown.is_empty() {
        drop(file);
        let text;
        (text, notes) = JsonLines::read(bytes);
        file = parse(&decode(&text));
    }
    if !file.values.is_empty() {
        file.unknown.iter().for_each(|line| notes.add("this line is not JSON, and is left out", *line));
    }
    (file, notes)
}

struct DocumentSearch<'a> {
    file: &'a str,
    found: Vec<SavedDocument>,
    /// The number of errors that were saved in place of a resource.
    errors: usize,
    remarks: &'a mut Remarks,
}

impl DocumentSearch<'_> {
    fn visit(&mut self, value: Value, origin: &DocumentOrigin) {
        match value {
            Value::Array(values) => {
                values.into_iter().for_each(|value| self.visit(value, &DocumentOrigin::List))
            }
            Value::Object(fields) => self.visit_object(fields, origin),
            // An answer may be saved as a string of JSON. Each level of that doubles the escapes, so the recursion ends soon.
            Value::String(text) if matches!(origin, DocumentOrigin::Key(_)) => {
                if let Ok(fields) = serde_json::from_str(&text) {
                    self.visit_object(fields, origin);
                }
            }
            _ => {}
        }
    }

    /// Decides by its shape what an object is, and keeps it if it is a resource. The first shape that fits counts.
    fn visit_object(&mut self, fields: Map<String, Value>, origin: &DocumentOrigin) {
        // An error that was saved in place of a resource: `{"error": {…}}`.
        if is_error(&fields) {
            self.errors += 1;
            let name = if let DocumentOrigin::Key(key) = origin { key } else { self.file };
            return self.remarks.add(Remark::ErrorBody, name);
        }
        // A link, which has nothing but its target: `{"@odata.id": "/redfish/v1/Systems"}`.
        if fields.len() == 1 && fields.contains_key(ID) {
            return;
        }
        // A resource or a schema that says what it is: `{"@odata.id": "/redfish/v1/Systems/1", "PowerState": "On"}`.
        if [ID, "@odata.type", "$schema", "RedfishVersion"].into_iter().any(|name| fields.contains_key(name))
        {
            return self.keep(fields, origin);
        }
        // A saved exchange that has not read a resource: `{"method": "POST", …}`.
        let method = fields.get("method").and_then(Value::as_str);
        if method.is_some_and(|method| !method.eq_ignore_ascii_case("GET")) {
            return;
        }

        // A saved exchange names its own address, as in `{"url": "/redfish/v1/Systems", …}`. That overrules the origin.
        let named = ADDRESS_FIELDS.iter().find_map(|name| address::of_uri(fields.get(*name)?.as_str()?));
        match named.map_or_else(|| origin.clone(), DocumentOrigin::Key) {
            // Nothing gives the object an address, so only its members can be resources.
            DocumentOrigin::List => self.visit_members(fields),
            place => self.visit_placed_object(fields, &place),
        }
    }

    /// Visits an object that has no annotations of OData, but a place: it is a whole file, or is stored under an address.
    fn visit_placed_object(&mut self, mut fields: Map<String, Value>, place: &DocumentOrigin) {
        // `Id` is the short name of a resource, as in `{"Id": "1", "PowerState": "On"}`. It is not the address `@odata.id`.
        if fields.contains_key("Id") {
            return self.keep(fields, place);
        }
        // A saved exchange, whose answer is the resource: `{"url": "/redfish/v1/Systems", "response": {…}}`.
        if let Some(answer) = ANSWER_FIELDS.into_iter().find(|name| fields.contains_key(*name)) {
            return self.visit(fields.remove(answer).unwrap_or_default(), place);
        }
        // A container of resources, such as `{"/redfish/v1": {…}, "/redfish/v1/Systems": {…}}`. A collection is none, even if
        // its members are expanded.
        let is_collection = fields.contains_key("Members");
        if !is_collection && fields.iter().any(|(name, value)| holds_resources(name, value)) {
            return self.visit_members(fields);
        }
        // Anything else is taken for the resource at that place.
        self.keep(fields, place);
    }

    /// Searches the members of an object. If the name of one is an address, that becomes its origin.
    fn visit_members(&mut self, fields: Map<String, Value>) {
        for (name, value) in fields {
            self.visit(value, &address::of_uri(&name).map_or(DocumentOrigin::List, DocumentOrigin::Key));
        }
    }

    fn keep(&mut self, fields: Map<String, Value>, origin: &DocumentOrigin) {
        self.found.push(SavedDocument {
            file: self.file.to_owned(),
            origin: origin.clone(),
            value: fields.into(),
        });
    }
}

/// Returns whether a field is a resource or has one in it. A link is none.
fn holds_resources(name: &str, value: &Value) -> bool {
    match value {
        _ if address::of_uri(name).is_some() => true,
        Value::Object(fields) if fields.contains_key(ID) => fields.len() > 1,
        Value::Object(fields) => fields.iter().any(|(name, value)| holds_resources(name, value)),
        Value::Array(values) => values.iter().any(|value| holds_resources("", value)),
        _ => false,
    }
}
