//! The time that Pacemaker's scheduler allows for the monitor of a fence device.

use fencelab_base::timeout::parse_seconds;

use super::document::CibDocument;
use super::options::parse_boolean;
use super::resources::CibResource;
use super::rules::RuleScope;
use super::values::AttributeValues;
use crate::{ConfigError, Element};

/// The timeout of an operation for which nothing is set, in seconds.
const DEFAULT_TIMEOUT: u32 = 20;

/// Returns the shortest timeout of the operations that run the agent's monitor: the start, and each recurring monitor.
pub(super) fn monitor_timeout<'a>(
    document: &CibDocument<'a>,
    resource: &CibResource<'a>,
) -> Result<u32, ConfigError> {
    let agent = resource.agent()?;
    let mut operations = enabled_operations(document, resource.element)?;
    // An operation of the resource replaces those of its template that have the same name.
    let mut inherited = enabled_operations(document, agent)?;
    inherited.retain(|other| operations.iter().all(|own| own.get("name") != other.get("name")));
    operations.append(&mut inherited);

    let plain_start = Element::new("op").with("name", "start");
    let start = operations.iter().copied().find(|operation| operation.get("name") == "start");
    let mut shortest = timeout(document, agent, start.unwrap_or(&plain_start))?;
    for operation in operations {
        // The probe of a fence device does not run its agent.
        if operation.get("name") == "monitor" && parse_seconds(operation.get("interval")) != Some(0) {
            shortest = shortest.min(timeout(document, agent, operation)?);
        }
    }
    Ok(shortest)
}

fn enabled_operations<'a>(
    document: &CibDocument<'a>,
    owner: &'a Element,
) -> Result<Vec<&'a Element>, ConfigError> {
    let mut operations = Vec::new();
    for list in owner.named("operations") {
        let listed = document.resolve(list)?.named("op");
        operations.extend(listed.filter(|operation| parse_boolean(operation.get("enabled")) != Some(false)));
    }
    Ok(operations)
}

/// Returns the timeout of one operation: its attribute, else that in its sets, else that in `op_defaults`.
fn timeout(document: &CibDocument<'_>, agent: &Element, operation: &Element) -> Result<u32, ConfigError> {
    let scope = RuleScope { agent: Some(agent), operation: Some(operation), ..RuleScope::default() };
    let mut values = AttributeValues::default();
    values.fill("timeout", Ok(operation.attribute("timeout").filter(|text| !text.is_empty())));
    values.add_sets(document, operation.named("meta_attributes"), &scope);
    values.add_sets(document, operation.named("instance_attributes"), &scope);
    values.add_sets(document, document.entries("op_defaults", "meta_attributes"), &scope);

    let seconds = values.get("timeout")?.and_then(parse_seconds);
    Ok(seconds.filter(|seconds| *seconds > 0).unwrap_or(DEFAULT_TIMEOUT))
}
