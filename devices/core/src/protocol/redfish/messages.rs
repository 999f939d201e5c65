//! The messages in error bodies, and the registry in which clients look them up. The ids are DMTF's, the texts are ours.

use serde_json::{Map, Value, json};

use super::address::ROOT;
use super::tree::{collection, resource};

pub(super) const RESOLUTION: &str = "See the documentation of the service.";
const GENERAL: &str = "The request has failed.";

const MESSAGES: &[(&str, &str)] = &[
    ("ActionNotSupported", "The emulated service cannot carry out this action."),
    ("ActionParameterMissing", "The action needs a parameter that is missing."),
    ("ActionParameterValueConflict", "The action cannot be done with this value now."),
    ("ActionParameterValueNotInList", "The action does not take this value."),
    ("ActionParameterValueTypeError", "A parameter of the action has the wrong type."),
    (
        "CouldNotEstablishConnection",
        "The image cannot reach the real machine. A machine takes one CD from a server's URL, a libvirt domain only over HTTP or FTP without a login, and a container none.",
    ),
    ("GeneralError", GENERAL),
    ("InsufficientPrivilege", "The role of this user does not allow it."),
    ("InternalError", "The service has failed."),
    ("InvalidOperationForSystemState", "The system is in a state in which this cannot be done."),
    ("MalformedJSON", "The content of the request is not JSON."),
    ("NoOperation", "The request names nothing that could be changed."),
    ("NoValidSession", "This needs a valid login."),
    ("OperationNotAllowed", "The resource does not take this method."),
    ("PreconditionFailed", "The resource is not as the request expects it."),
    ("PreconditionRequired", "The request needs the header field If-Match."),
    ("PropertyNotWritable", "A property cannot be changed."),
    ("PropertyValueError", "A property is missing, or its value cannot be used."),
    ("PropertyValueNotInList", "A property does not take this value."),
    ("PropertyValueTypeError", "The value of a property has the wrong type."),
    ("PropertyUnknown", "The emulated service does not have this property."),
    ("QueryNotSupported", "The service does not support this query."),
    ("ResourceInUse", "A job is already scheduled for these settings."),
    ("ResourceMissingAtURI", "There is no resource at this address."),
    ("ServiceTemporarilyUnavailable", "The service is busy; try again later."),
    ("SessionLimitExceeded", "There are as many sessions as there may be."),
    ("Success", "The request has succeeded."),
];

/// Returns the text for the id of a message.
pub(super) fn text(id: &str) -> &'static str {
    MESSAGES.iter().find(|(known, _)| *known == id).map_or(GENERAL, |(_, text)| text)
}

/// The address of the registry itself, which is a document and not a resource.
pub(super) const REGISTRY: &str = "/redfish/v1/Registries/Base/Base.json";

/// Returns the collection of registries and the member for the messages. `other` is the address of a further member.
pub(super) fn resources(other: Option<String>) -> [Value; 2] {
    let file = format!("{ROOT}/Registries/Base");
    let members = Vec::from_iter(std::iter::once(file.clone()).chain(other));
    let more = json!({"Registry": "Base.1.18", "Languages": ["en"], "Location": [{"Language": "en", "Uri": REGISTRY}]});
    [
        resource(&file, "MessageRegistryFile.v1_1_3.MessageRegistryFile", "Base", "Base Messages", more),
        collection(&format!("{ROOT}/Registries"), "MessageRegistryFile", "Registries", &members),
    ]
}

pub(super) fn registry() -> Value {
    let entry = |(id, text): &(&str, &str)| {
        let entry = json!({
            "Description": text, "Message": text, "Severity": "Critical", "MessageSeverity": "Critical",
            "NumberOfArgs": 0, "Resolution": RESOLUTION,
        });
        ((*id).to_owned(), entry)
    };
    json!({
        "@odata.type": "#MessageRegistry.v1_6_0.MessageRegistry",
        "Id": "Base.1.18.0",
        "Name": "Base Messages",
        "Language": "en",
        "RegistryPrefix": "Base",
        "RegistryVersion": "1.18.0",
        "OwningEntity": "fencelab",
        "Messages": MESSAGES.iter().map(entry).collect::<Map<_, _>>(),
    })
}
