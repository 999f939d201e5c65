//! The names and the states of plugs, as users and agents spell them.

use fencelab_devices::Power;

/// The name of the plug of a device that has only one.
pub const ONLY_PLUG: &str = "";

pub fn describe_plug(plug: &str) -> String {
    if plug == ONLY_PLUG { "the machine".to_owned() } else { format!("plug {plug}") }
}

/// Refuses a name that an agent or a device may take for several plugs, or for an option.
pub fn parse_plug(name: &str) -> Result<String, String> {
    let is_several = name.trim().is_empty() || name.eq_ignore_ascii_case("all") || name.contains(['*', ',']);
    if is_several || name.starts_with('-') || name.contains(char::is_control) {
        return Err("give the name of one plug".to_owned());
    }
    Ok(name.to_owned())
}

/// Reads `on` or `off`, in any case.
pub fn parse_state(word: &str) -> Option<Power> {
    match word.trim().to_lowercase().as_str() {
        "on" => Some(Power::On),
        "off" => Some(Power::Off),
        _ => None,
    }
}
