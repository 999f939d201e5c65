//! The answers to reads of a command for which its recording is no evidence.

use fencelab_wire::http::Response;
use serde_json::{Value, json};

use super::RedfishStep;
use crate::protocol::redfish::address;
use crate::replay::job::{JobStep, RecordedRead};

/// The text that replaces any other in an altered answer.
const OTHER: &str = "?";

/// Returns a resource without properties, if the recording shows that it exists: something below it has answered, or an
/// answer links to it.
pub(crate) fn bare_resource(steps: &[JobStep<RedfishStep>], path: &str) -> Option<Value> {
    let is_proof = |step: &RedfishStep| {
        let content = step.answer().and_then(|(_, body)| serde_json::from_slice(&body).ok());
        is_below(step.resource(), path)
            || step.resource() == path && step.path != path
            || content.is_some_and(|content| links_to(&content, path))
    };
    let exists = steps.iter().any(|step| step.is_accepted && is_proof(&step.exchange));
    exists.then(|| json!({"@odata.id": path, "Id": path.rsplit('/').next()}))
}

fn is_below(path: &str, parent: &str) -> bool {
    path.strip_prefix(parent).is_some_and(|rest| rest.starts_with('/'))
}

fn links_to(value: &Value, path: &str) -> bool {
    match value {
        Value::Object(members) => {
            address::from_link(value).is_some_and(|link| link == path)
                || members.values().any(|member| links_to(member, path))
        }
        Value::Array(items) => items.iter().any(|item| links_to(item, path)),
        _ => false,
    }
}

/// Changes all that a write which has not happened may have put into an answer.
pub(crate) fn alter(response: &mut Response, read: &RecordedRead<'_, RedfishStep>) {
    let may_have_created =
        |write: &&RedfishStep| write.request.method == "POST" && is_below(&read.exchange.path, &write.path);
    if response.status >= 400 {
        response.status = 200;
    } else if read.unknown_effects.iter().any(may_have_created) {
        response.status = 404;
    }
    let mut content = serde_json::from_slice(&response.body).unwrap_or_default();
    alter_value(&mut content);
    response.body = content.to_string().into_bytes();
}

/// Links stay, so that the client still finds its way.
fn alter_value(value: &mut Value) {
    match value {
        Value::Object(members) => members.values_mut().for_each(alter_value),
        Value::Array(items) if items.is_empty() => items.push(OTHER.into()),
        Value::Array(items) => items.clear(),
        Value::Bool(flag) => *flag = !*flag,
        Value::Number(number) => *value = u8::from(number.as_u64() == Some(0)).into(),
        Value::String(text) if text.starts_with(address::ROOT) => {}
        Value::String(_) | Value::Null => *value = OTHER.into(),
    }
}
