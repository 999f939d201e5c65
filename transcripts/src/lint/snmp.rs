//! Checks the structure of an `snmp` body (FORMAT.md, 6.5), as far as that needs no knowledge of SNMP.

use serde_json::Value;

use crate::RecordedBytes;
use crate::scan::hex_element;

const PDU_HINT: &str =
    "write a PDU type such as \"get\" or \"response\" (section 6.5 of the transcript format)";
const VARS_HINT: &str = "write a list of [object], [object, type] or [object, type, value]";
const OBJECT_HINT: &str = "write an object identifier without a leading dot: \"1.3.6.1.2.1.1.1.0\"";
const HEX_HINT: &str = "write two hex digits per byte, and `xx` for a redacted byte";

/// An error in an `snmp` body.
pub(super) struct Problem {
    pub(super) field: &'static str,
    pub(super) what: String,
    pub(super) hint: &'static str,
}

/// Returns the problems of a body.
pub(super) fn find_problems(body: &Value) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut report = |field: &'static str, what: &str, hint: &'static str| {
        problems.push(Problem { field, what: what.to_owned(), hint });
    };
    if !body.get("pdu").is_some_and(Value::is_string) {
        report("snmp.pdu", "is missing, or is not a name", PDU_HINT);
    }
    let Some(vars) = body.get("vars").and_then(Value::as_array) else {
        report("snmp.vars", "is missing, or is not a list", VARS_HINT);
        return problems;
    };
    for (index, binding) in vars.iter().enumerate() {
        let place = format!("element {}", index + 1);
        let list = binding.as_array().map(Vec::as_slice).unwrap_or_default();
        match list {
            [object] | [object, Value::String(_)] | [object, Value::String(_), _] => {
                if !object.as_str().is_some_and(is_object_identifier) {
                    report(
                        "snmp.vars",
                        &format!("{place} begins with {object}, which is not an object identifier"),
                        OBJECT_HINT,
                    );
                }
            }
            _ => report("snmp.vars", &format!("{place} is not a variable binding"), VARS_HINT),
        }
        let hex = hex_element(list).and_then(|at| list.get(at)).and_then(Value::as_str);
        if let Some(Err(why)) = hex.map(str::parse::<RecordedBytes>) {
            report("snmp.vars", &format!("{place}: {why}"), HEX_HINT);
        }
    }
    problems
}

fn is_object_identifier(text: &str) -> bool {
    text.is_empty()
        || text.split('.').all(|arc| arc.parse::<u32>().is_ok_and(|number| number.to_string() == arc))
}
