//! Reads the names of plugs, and finds a plug by its name.

use fencelab_wire::snmp::Value;

use super::index::{IndexNotation, PlugNumbers};
use crate::failure::{AgentFailure, FailedStep};

/// Returns a name on one line, without the padding that some devices add.
pub(crate) fn text(value: &Value) -> Option<String> {
    match value {
        Value::OctetString(bytes) => {
            let text = String::from_utf8_lossy(bytes).replace(|c: char| c.is_control(), " ");
            Some(text.trim().to_owned())
        }
        _ => None,
    }
}

/// Returns the only plug that has a name, and fails if there are none or several.
pub(crate) fn unique_plug(
    plug: &str,
    candidates: Vec<PlugNumbers>,
    notation: IndexNotation,
) -> Result<PlugNumbers, AgentFailure> {
    let message = match candidates.as_slice() {
        [numbers] => return Ok(numbers.clone()),
        [] => format!("no plug of the device is called {plug}"),
        several => {
            let count = several.len();
            let several: Vec<String> = several.iter().map(|numbers| notation.show(numbers)).collect();
            format!(
                "{plug} is the name of {count} plugs ({}); use the plug's number instead",
                several.join(", ")
            )
        }
    };
    Err(AgentFailure::permanent(FailedStep::Command, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_one_line() {
        let name = |bytes: &[u8]| text(&Value::OctetString(bytes.to_vec()));
        assert_eq!(name(b" db1 \0\0").as_deref(), Some("db1"));
        assert_eq!(name(b"a\n7,x,ON").as_deref(), Some("a 7,x,ON"), "it adds no line to a list");
        assert_eq!(name(b"\xff").as_deref(), Some("\u{fffd}"));
        assert_eq!(text(&Value::Integer(1)), None);
    }
}
