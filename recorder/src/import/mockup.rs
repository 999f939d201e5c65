//! Mockups of Redfish services (DMTF DSP2043): a folder, or a ZIP archive of one, with a file for each resource.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use fencelab_base::encoding::decode;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{MaskingReview, PLACEHOLDER, SecretMasker, audit};
use fencelab_transcript::scan::SecretScan;
use serde_json::Value;

/// The root path of every Redfish service.
const ROOT: &str = "/redfish/v1";
/// The copyright property that DMTF's files add to each resource.
const COPYRIGHT: &str = "@Redfish.Copyright";

/// A snapshot of all resources of a Redfish service.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RedfishMockup {
    /// Resources by their address, which has no slash at its end.
    pub resources: BTreeMap<String, Value>,
    /// The copyright notice in its files.
    pub credit: Option<String>,
    /// Warnings for the user.
    pub warnings: Vec<String>,
}

/// Why a mockup could not be read.
#[derive(Debug, thiserror::Error)]
pub enum MockupError {
    /// The folder or the archive cannot be read.
    #[error("{0}")]
    Unreadable(#[from] std::io::Error),
    /// The file is not a readable ZIP archive.
    #[error("the archive cannot be read: {0}")]
    Archive(#[from] zip::result::ZipError),
    /// No resource is the root of a service.
    #[error("there is no Redfish service in it: no index.json says that it is a ServiceRoot")]
    NoService,
    /// There are several services, for example in DMTF's own bundle.
    #[error("there are {} Redfish services in it; unpack it, and import one of these folders: {}", .0.len(), .0.join(", "))]
    Several(Vec<String>),
    /// The check after masking failed.
    #[error("the secret `{0}` could not be masked in {1}; remove it from that resource")]
    Secret(String, String),
    /// It exceeds a limit.
    #[error("{0}, which is the limit for a mockup; remove logs and schemas from it")]
    TooLarge(String),
}

/// Reads a folder or an archive. The given secrets are masked, and so are those that the resources name.
///
/// # Errors
/// The mockup cannot be read, or does not hold exactly one service. A file that is not JSON only causes a
/// warning.
pub fn read(path: &Path, secrets: &SecretScan) -> Result<RedfishMockup, MockupError> {
    let mut files = BTreeMap::new();
    let mut mockup = RedfishMockup::default();
    let mut add = |name: &str, bytes: &[u8]| match serde_json::from_str(&decode(bytes).text) {
        Ok(value) => drop(files.insert(name.to_owned(), value)),
        Err(error) => mockup.warnings.push(format!("{name} is no JSON, and is left out: {error}")),
    };
    super::mockup_files::read(path, &mut add)?;
    let is_root = |value: &Value| kind(value).is_some_and(|kind| kind.starts_with("#ServiceRoot."));
    let mut roots: Vec<String> = files
        .iter()
        .filter(|(name, value)| name.ends_with("index.json") && is_root(value))
        .map(|(name, _)| name.trim_end_matches("index.json").to_owned())
        .collect();
    // A service may hold a copy of itself, and the file of a schema may have the type of the root.
    let all = roots.clone();
    roots.retain(|root| !all.iter().any(|outer| outer != root && root.starts_with(outer.as_str())));
    let base = match roots.as_slice() {
        [] => return Err(MockupError::NoService),
        [base] => base,
        _ => return Err(MockupError::Several(roots)),
    };
    for (name, value) in &files {
        let Some(place) = name.strip_prefix(base.as_str()).filter(|_| value.is_object()) else { continue };
        let place = place.strip_suffix("index.json").unwrap_or(place).trim_matches('/');
        let place = format!("{ROOT}/{place}").trim_end_matches('/').to_owned();
        // The address in the resource is more reliable than the name of its file.
        let own = value.get("@odata.id").and_then(Value::as_str).map(|own| own.trim_end_matches('/'));
        let address = own.filter(|own| own.starts_with(ROOT) && !own.contains('#')).unwrap_or(&place);
        if is_root(value) && place != ROOT && address == ROOT {
            continue;
        }
        let mut resource = value.clone();
        // A real service does not send this property.
        let credit = resource.as_object_mut().and_then(|resource| resource.shift_remove(COPYRIGHT));
        let credit = credit.as_ref().and_then(Value::as_str).map(str::to_owned);
        mockup.credit = mockup.credit.take().or(credit);
        mockup.resources.insert(address.to_owned(), resource);
    }
    mockup.warnings.extend(mask(&mut mockup.resources, secrets)?.lines());
    mockup.warnings.extend(dangling_links_warning(&mockup.resources));
    Ok(mockup)
}

fn kind(value: &Value) -> Option<&str> {
    value.get("@odata.type")?.as_str()
}

/// Masks the secrets of all resources, and checks the result.
fn mask(resources: &mut BTreeMap<String, Value>, secrets: &SecretScan) -> Result<MaskingReview, MockupError> {
    let finder = FieldFinder::new(TextSyntax::Data);
    let mut masker = SecretMasker::default();
    let mut review = MaskingReview::default();
    for secret in secrets.secrets() {
        masker.known.add(&secret.name, &secret.value);
    }
    resources.values().for_each(|resource| masker.learn(resource.to_string().as_bytes(), finder));
    for (address, mut resource) in std::mem::take(resources) {
        let address = masker.mask(&address, None);
        let masked = masker.mask(&resource.to_string(), Some(finder));
        match serde_json::from_str(&masked) {
            Ok(masked) => resource = masked,
            // A secret was part of a number, or of an escape.
            Err(_) => mask_values(&mut resource, &masker, finder),
        }
        let text = resource.to_string();
        if let Some(secret) = audit::leaks(text.as_bytes(), masker.known.as_slice()).first() {
            return Err(MockupError::Secret(secret.name.clone(), address));
        }
        review.add_text(&address, text.as_bytes(), TextSyntax::Data);
        resources.insert(address, resource);
    }
    Ok(review)
}

/// Masks each plain value as a whole if masking would change it.
fn mask_values(value: &mut Value, masker: &SecretMasker, finder: FieldFinder<'_>) {
    let changes = |value: &Value| !masker.edits(value.to_string().as_bytes(), Some(finder)).is_empty();
    match value {
        Value::Object(fields) => {
            for (name, member) in fields {
                let is_plain = member.is_string() || member.is_number();
                if is_plain && changes(&serde_json::json!({name: member})) {
                    *member = PLACEHOLDER.into();
                }
                mask_values(member, masker, finder);
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|value| mask_values(value, masker, finder)),
        _ if changes(value) => *value = PLACEHOLDER.into(),
        _ => {}
    }
}

/// Returns a warning about links to resources that the mockup lacks.
fn dangling_links_warning(resources: &BTreeMap<String, Value>) -> Option<String> {
    fn links<'a>(value: &'a Value, found: &mut BTreeSet<&'a str>) {
        match value {
            Value::Object(fields) => {
                found.extend(fields.get("@odata.id").and_then(Value::as_str));
                fields.values().for_each(|value| links(value, found));
            }
            Value::Array(values) => values.iter().for_each(|value| links(value, found)),
            _ => {}
        }
    }
    let mut found = BTreeSet::new();
    resources.values().for_each(|resource| links(resource, &mut found));
    let is_there = |uri: &&str| {
        let uri = uri.split('#').next().unwrap_or_default().trim_end_matches('/');
        !uri.starts_with(ROOT) || resources.contains_key(uri)
    };
    found.retain(|uri| !is_there(uri));
    let first = found.first()?;
    Some(format!(
        "{} links lead to resources that the mockup does not have, for example {first}",
        found.len()
    ))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    const SERVICE: &str = r##"{"@odata.type":"#ServiceRoot.v1_5_0.ServiceRoot","@odata.id":"/redfish/v1/","Systems":{"@odata.id":"/redfish/v1/Systems"}}"##;

    fn imported(path: &Path) -> Result<RedfishMockup, MockupError> {
        read(path, &SecretScan::new())
    }

    fn write_files(files: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        }
        folder
    }

    #[test]
    fn a_folder_is_read_wherever_the_service_begins() {
        let system = r#"{"@odata.id":"/redfish/v1/Systems/A B","Password":"geheim"}"#;
        for base in ["", "redfish/v1/", "server/"] {
            let files = [
                (format!("{base}index.json"), SERVICE),
                (format!("{base}Systems/A%20B/index.json"), system),
                (format!("{base}odd/index.json"), "{"),
            ];
            let files: Vec<(&str, &str)> = files.iter().map(|(name, text)| (name.as_str(), *text)).collect();
            let mockup = imported(write_files(&files).path()).unwrap();
            let addresses: Vec<&String> = mockup.resources.keys().collect();
            assert_eq!(addresses, ["/redfish/v1", "/redfish/v1/Systems/A B"]);
            let warnings = mockup.warnings.join("; ");
            assert!(
                warnings.contains("no JSON")
                    && warnings.contains("masked: Password (1)")
                    && warnings.contains("1 links"),
                "{warnings}"
            );
            assert!(!format!("{mockup:?}").contains("geheim"));
        }
    }

    #[test]
    fn an_archive_is_read_like_a_folder() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut archive = zip::ZipWriter::new(file.reopen().unwrap());
        archive.start_file("a/index.json", zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(SERVICE.as_bytes()).unwrap();
        archive.finish().unwrap();
        assert_eq!(imported(file.path()).unwrap().resources.len(), 1);
    }

    #[test]
    fn secrets_are_masked_by_their_words_and_wherever_else_they_are() {
        let settings = r#"{"Users.2.Password":"Walnut77","SNMP":[{"CommunityString":"Hazel\"nut"}],"PIN":471108,"MinPasswordLength":8}"#;
        let log = r#"{"Message":"Walnut77 and Hazel\"nut","Count":471108}"#;
        let files = [("index.json", SERVICE), ("Log/index.json", log), ("Settings/index.json", settings)];
        let text = format!("{:?}", imported(write_files(&files).path()).unwrap());
        assert!(!text.contains("nut") && !text.contains("471108") && text.contains("Number(8)"), "{text}");
    }

    #[test]
    fn the_outermost_root_is_the_service() {
        let files = [("index.json", SERVICE), ("JsonSchemas/ServiceRoot.json/index.json", SERVICE)];
        assert_eq!(imported(write_files(&files).path()).unwrap().resources.len(), 1);
    }

    #[test]
    fn nothing_and_several_services_are_refused() {
        assert!(matches!(imported(write_files(&[("a.json", "{}")]).path()), Err(MockupError::NoService)));
        let two = write_files(&[("a/index.json", SERVICE), ("b/index.json", SERVICE)]);
        assert_eq!(imported(two.path()).unwrap_err().to_string().split(": ").last(), Some("a/, b/"));
    }
}
