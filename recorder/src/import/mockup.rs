//! Mockups of Redfish services (DMTF DSP2043): a folder, or a ZIP archive of one, with a file for each resource.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use fencelab_transcript::encoding::decode;
use fencelab_transcript::redact::{PLACEHOLDER, is_secret_name};
use serde_json::Value;

/// Where the resources of every service stand.
const ROOT: &str = "/redfish/v1";
/// What files of DMTF say beside the resource.
const COPYRIGHT: &str = "@Redfish.Copyright";

/// A service as it stood when it was asked for everything.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Mockup {
    /// Resources by their address, which has no slash at its end.
    pub resources: BTreeMap<String, Value>,
    /// Whose work it is, as its files say.
    pub credit: Option<String>,
    /// What a person should know.
    pub warnings: Vec<String>,
}

/// Why nothing could be read.
#[derive(Debug, thiserror::Error)]
pub enum MockupError {
    /// The folder or the archive.
    #[error("{0}")]
    Unreadable(#[from] std::io::Error),
    /// It is no archive that can be read.
    #[error("the archive cannot be read: {0}")]
    Archive(#[from] zip::result::ZipError),
    /// No resource is the root of a service.
    #[error("there is no Redfish service in it: no index.json says that it is a ServiceRoot")]
    NoService,
    /// There are several, for example in DMTF's own bundle.
    #[error("there are {} Redfish services in it; unpack it, and import one of these folders: {}", .0.len(), .0.join(", "))]
    Several(Vec<String>),
    /// It exceeds a limit.
    #[error("{0}, which is the limit for a mockup; remove logs and schemas from it")]
    TooLarge(String),
}

/// Reads a folder or an archive.
///
/// # Errors
/// It cannot be read, or does not hold one service. Single files that are no JSON are only told.
pub fn read(path: &Path) -> Result<Mockup, MockupError> {
    let mut files = BTreeMap::new();
    let mut mockup = Mockup::default();
    let mut add = |name: &str, bytes: &[u8]| match serde_json::from_str(&decode(bytes).text) {
        Ok(value) => drop(files.insert(name.to_owned(), value)),
        Err(error) => mockup.warnings.push(format!("{name} is no JSON, and is left out: {error}")),
    };
    super::mockup_files::read(path, &mut add)?;
    let is_root = |value: &Value| kind(value).is_some_and(|kind| kind.starts_with("#ServiceRoot."));
    let roots: Vec<String> = files
        .iter()
        .filter(|(name, value)| name.ends_with("index.json") && is_root(value))
        .map(|(name, _)| name.trim_end_matches("index.json").to_owned())
        .collect();
    let base = match roots.as_slice() {
        [] => return Err(MockupError::NoService),
        [base] => base,
        _ => return Err(MockupError::Several(roots)),
    };
    for (name, value) in &files {
        let Some(place) = name.strip_prefix(base.as_str()).filter(|_| value.is_object()) else { continue };
        let place = place.strip_suffix("index.json").unwrap_or(place).trim_matches('/');
        let place = format!("{ROOT}/{place}").trim_end_matches('/').to_owned();
        // The resource knows better than a file system what it is called.
        let own = value.get("@odata.id").and_then(Value::as_str).map(|own| own.trim_end_matches('/'));
        let address = own.filter(|own| own.starts_with(ROOT) && !own.contains('#')).unwrap_or(&place);
        let mut resource = value.clone();
        // A service never says this of itself.
        let credit = resource.as_object_mut().and_then(|resource| resource.shift_remove(COPYRIGHT));
        let credit = credit.as_ref().and_then(Value::as_str).map(str::to_owned);
        mockup.credit = mockup.credit.take().or(credit);
        mockup.resources.insert(address.to_owned(), resource);
    }
    let mut masked = 0;
    mockup.resources.values_mut().for_each(|resource| mask(resource, &mut masked));
    if masked > 0 {
        mockup.warnings.push(format!("{masked} passwords and tokens are masked"));
    }
    mockup.warnings.extend(missing(&mockup.resources));
    Ok(mockup)
}

fn kind(value: &Value) -> Option<&str> {
    value.get("@odata.type")?.as_str()
}

/// Takes out what nobody may read.
fn mask(value: &mut Value, count: &mut usize) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                match value {
                    Value::String(text) if is_secret_name(name) && !text.is_empty() => {
                        PLACEHOLDER.clone_into(text);
                        *count += 1;
                    }
                    value => mask(value, count),
                }
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|value| mask(value, count)),
        _ => {}
    }
}

/// A word about links that lead nowhere: whoever made the mockup has left something out.
fn missing(resources: &BTreeMap<String, Value>) -> Option<String> {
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

    fn written(files: &[(&str, &str)]) -> tempfile::TempDir {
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
            let mockup = read(written(&files).path()).unwrap();
            let addresses: Vec<&String> = mockup.resources.keys().collect();
            assert_eq!(addresses, ["/redfish/v1", "/redfish/v1/Systems/A B"]);
            let told = mockup.warnings.join("; ");
            assert!(
                told.contains("no JSON") && told.contains("1 passwords") && told.contains("1 links"),
                "{told}"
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
        assert_eq!(read(file.path()).unwrap().resources.len(), 1);
    }

    #[test]
    fn nothing_and_several_services_are_refused() {
        assert!(matches!(read(written(&[("a.json", "{}")]).path()), Err(MockupError::NoService)));
        let two = written(&[("a/index.json", SERVICE), ("b/index.json", SERVICE)]);
        assert_eq!(read(two.path()).unwrap_err().to_string().split(": ").last(), Some("a/, b/"));
    }
}
