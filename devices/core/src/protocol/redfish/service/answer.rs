//! Builds Redfish responses: resources, and errors in the format of DMTF DSP0266, 8.6.

use std::hash::{DefaultHasher, Hash, Hasher};

use fencelab_wire::http::Response;
use serde_json::{Value, json};

use crate::protocol::redfish::address::ROOT;
use crate::protocol::redfish::messages::{self, RESOLUTION};

/// Returns a response with a resource or other JSON.
pub(super) fn resource(status: u16, resource: &Value) -> Response {
    // A value of JSON can always be written, and this is faster than `to_string`.
    let body = serde_json::to_vec(resource).unwrap_or_default();
    let tag = resource.get("@odata.etag").and_then(Value::as_str).map_or_else(|| tag(&body), str::to_owned);
    let mut response = common(Response::new(status)).with_header("ETag", tag);
    let schema = resource.get("@odata.type").and_then(Value::as_str).and_then(|kind| {
        let namespace = kind.trim_start_matches('#').rsplit_once('.')?.0;
        Some(format!("<http://redfish.dmtf.org/schemas/v1/{namespace}.json>; rel=describedby"))
    });
    if let Some(schema) = schema {
        response = response.with_header("Link", schema);
    }
    response.body = body;
    response.with_header("Content-Type", "application/json; charset=utf-8")
}

/// Returns the entity tag with which a resource is sent.
pub(super) fn entity_tag(resource: &Value) -> String {
    let given = resource.get("@odata.etag").and_then(Value::as_str);
    given.map_or_else(|| tag(resource.to_string().as_bytes()), str::to_owned)
}

/// Returns the entity tag of a content.
pub(super) fn tag(body: &[u8]) -> String {
    let mut hasher = DefaultHasher::new();
    body.hash(&mut hasher);
    format!("\"{:016x}\"", hasher.finish())
}

/// Adds the header fields that every response has.
pub(super) fn common(response: Response) -> Response {
    response.with_header("OData-Version", "4.0").with_header("Cache-Control", "no-cache")
}

/// Returns an error with a message of the registry `Base`.
pub(super) fn error(status: u16, message: &str) -> Response {
    error_about(status, message, None)
}

/// Returns an error about a property.
pub(super) fn error_about(status: u16, message: &str, property: Option<&str>) -> Response {
    let info = info(message, property);
    let error =
        json!({"code": info["MessageId"], "message": info["Message"], "@Message.ExtendedInfo": [info]});
    let response = resource(status, &json!({"error": error}));
    match status {
        401 => response.with_header("WWW-Authenticate", "Basic realm=\"Redfish\""),
        _ => response,
    }
}

/// Returns a success with a message.
pub(super) fn success(status: u16) -> Response {
    resource(status, &json!({"@Message.ExtendedInfo": [success_info()]}))
}

fn success_info() -> Value {
    let mut info = info("Success", None);
    info["MessageSeverity"] = "OK".into();
    info
}

/// Returns the answer with which an iLO confirms an action. It has the form of an error.
pub(super) fn confirmation() -> Response {
    let info = success_info();
    let error =
        json!({"code": "iLO.0.10.ExtendedInfo", "message": info["Message"], "@Message.ExtendedInfo": [info]});
    resource(200, &json!({"error": error}))
}

/// Returns the properties that the successful answer to a `PATCH` names as not written.
pub(super) fn ignored_properties(response: &Response) -> Vec<String> {
    let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    let messages = body["@Message.ExtendedInfo"].as_array().into_iter().flatten();
    let refusals =
        messages.filter(|it| it["MessageId"].as_str().is_some_and(|id| id.ends_with(".PropertyNotWritable")));
    refusals.filter_map(|it| it["MessageArgs"][0].as_str()).map(str::to_owned).collect()
}

/// Returns a message of the registry `Base`.
pub(super) fn info(message: &str, property: Option<&str>) -> Value {
    let mut info = json!({
        "@odata.type": "#Message.v1_1_2.Message",
        "MessageId": format!("Base.1.18.{message}"),
        "Message": messages::text(message),
        "MessageSeverity": "Critical",
        "Resolution": RESOLUTION,
    });
    if let (Some(property), Some(info)) = (property, info.as_object_mut()) {
        info.insert("MessageArgs".to_owned(), json!([property]));
        info.insert("RelatedProperties".to_owned(), json!([format!("#/{property}")]));
    }
    info
}

/// Returns the default message for a status code.
pub(super) fn usual_message(status: u16) -> &'static str {
    match status {
        401 => "NoValidSession",
        403 => "InsufficientPrivilege",
        404 => "ResourceMissingAtURI",
        405 => "OperationNotAllowed",
        409 => "ActionParameterValueConflict",
        412 => "PreconditionFailed",
        428 => "PreconditionRequired",
        500 => "InternalError",
        501 => "QueryNotSupported",
        503 => "ServiceTemporarilyUnavailable",
        _ => "GeneralError",
    }
}

/// Returns a redirect that keeps the method and the content (RFC 9110, 15.4.9).
pub(super) fn redirect() -> Response {
    common(Response::new(308)).with_header("Location", format!("{ROOT}/"))
}
