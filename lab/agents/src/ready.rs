//! Announces an endpoint that is ready: with a JSON line for programs, and a sample command for people.

use std::net::SocketAddr;

use fencelab_devices::spec::FaceSpec;
use fencelab_recorder::ListenLocation;
use serde_json::{Map, Value, json};

use crate::credentials;

/// Returns the JSON fields of an address: `address` and `port`, or `path`.
pub(crate) fn address_fields(place: &ListenLocation) -> Map<String, Value> {
    let pairs = match place {
        ListenLocation::Address(address) => {
            vec![("address", json!(address.ip().to_string())), ("port", json!(address.port()))]
        }
        ListenLocation::Path(path) => vec![("path", json!(path.display().to_string()))],
    };
    pairs.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
}

/// Returns the JSON line that announces an endpoint.
pub(crate) fn ready_line(
    device: &str,
    number: usize,
    face: &str,
    place: &ListenLocation,
    control: Option<SocketAddr>,
) -> Map<String, Value> {
    let login = credentials::lab();
    let mut line = Map::new();
    line.insert("device".to_owned(), device.into());
    line.insert("number".to_owned(), number.into());
    line.insert("face".to_owned(), face.into());
    line.extend(address_fields(place));
    line.insert("user".to_owned(), login.user.into());
    // A password that the user chose is named, never shown.
    let (name, value) = match credentials::variable(credentials::LAB_PASSWORD) {
        Some(_) => ("password-env", credentials::LAB_PASSWORD.to_owned()),
        None => ("password", login.password),
    };
    line.insert(name.to_owned(), value.into());
    if let Some(address) = control {
        line.insert("control".to_owned(), format!("http://{address}").into());
    }
    line
}

/// Returns a command that reads from an endpoint, and that can be typed as it is.
pub(crate) fn example_command(face: &dyn FaceSpec, place: &ListenLocation) -> String {
    let login = credentials::lab();
    let password = match credentials::variable(credentials::LAB_PASSWORD) {
        Some(_) => format!("\"${}\"", credentials::LAB_PASSWORD),
        None => login.password,
    };
    let client = face.client();
    let note = if client.contains("{password}") {
        String::new()
    } else {
        format!("    # user {}, password {password}", login.user)
    };
    let client = match place {
        ListenLocation::Address(address) => {
            client.replace("{host}", &address.ip().to_string()).replace("{port}", &address.port().to_string())
        }
        ListenLocation::Path(path) => client.replace("{path}", &path.display().to_string()),
    };
    client.replace("{user}", &login.user).replace("{password}", &password) + &note
}
