//! Checks and quotes the names of plugs before they go into a command.

use crate::failure::{AgentFailure, FailedStep};

/// The form that the plugs of a dialect have.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum PlugNotation {
    /// The device has one plug, which has no name.
    Single,
    /// A number.
    Number,
    /// A name for a device's command line, without blanks or special characters.
    Word,
    /// A name, or a path of the SM CLP (DMTF DSP0214). A number means the outlet with that number.
    Outlet,
    /// A name for a shell, which is quoted if necessary.
    Shell,
    /// A name for a shell, inside the double quotes that ClusterLabs' agents use.
    Quoted,
    /// A name that is looked up in a list of the device, and never sent.
    Listed,
}

impl PlugNotation {
    /// Parses a plug. If `switched` is set, it may begin with the number of a stacked device and a colon.
    ///
    /// # Errors
    /// If the plug could have another meaning in a command, or is not valid for such a device.
    pub(crate) fn parse_plug(self, given: &str, switched: bool) -> Result<ConsolePlug, AgentFailure> {
        let (switch, name) = match given.split_once(':') {
            Some((switch, name)) if switched => (Some(switch), name),
            _ => (None, given),
        };
        let switch = switch.map(|switch| Self::Number.write(switch)).transpose()?;
        Ok(ConsolePlug { name: name.to_owned(), written: self.write(name)?, switch })
    }
}

/// A checked plug of a console.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct ConsolePlug {
    /// The device's name for the plug.
    pub(crate) name: String,
    /// The name as it is written in a command.
    pub(crate) written: String,
    /// The stacked device that has the plug, if the plug names one.
    pub(crate) switch: Option<String>,
}

/// The maximum length of a plug, in bytes.
const LENGTH_MAX: usize = 255;

/// Checks a word of a command that is not a plug, such as the name of a managed system.
pub(crate) fn word(text: &str) -> Option<String> {
    is_word(text).then(|| text.to_owned())
}

impl PlugNotation {
    /// Returns a plug as it is written in a command.
    ///
    /// # Errors
    /// If the plug could have another meaning there, or is not valid for such a device.
    fn write(self, plug: &str) -> Result<String, AgentFailure> {
        let wrong = |hint: &str| Err(AgentFailure::permanent(FailedStep::Options, format!("plug: {hint}")));
        if plug.chars().any(char::is_control) || plug.len() > LENGTH_MAX {
            return wrong("it may hold no control characters, and at most 255 bytes");
        }
        let is_number = !plug.is_empty() && plug.bytes().all(|byte| byte.is_ascii_digit());
        match self {
            Self::Single => Ok(String::new()),
            _ if plug.is_empty() => wrong("it is empty"),
            Self::Number if is_number => Ok(plug.to_owned()),
            Self::Number => wrong("a plug of this device is a number"),
            Self::Outlet if is_number => Ok(format!("/system1/outlet{plug}")),
            // On several devices, this word means all plugs.
            Self::Word | Self::Outlet if plug.eq_ignore_ascii_case("all") => wrong("it names all plugs"),
            Self::Word | Self::Outlet if is_word(plug) => Ok(plug.to_owned()),
            Self::Word | Self::Outlet => wrong(
                "a plug of this device holds letters, digits and . _ - / : @ only, and does not begin with -",
            ),
            Self::Shell | Self::Quoted if plug.starts_with('-') => wrong("it may not begin with -"),
            Self::Shell if is_word(plug) => Ok(plug.to_owned()),
            Self::Quoted if plug.chars().all(|c| c == ' ' || is_word_character(c)) => {
                Ok(format!("\"{plug}\""))
            }
            Self::Shell | Self::Quoted => Ok(format!("'{}'", plug.replace('\'', r"'\''"))),
            Self::Listed => Ok(plug.to_owned()),
        }
    }
}

/// Returns whether a text has no special meaning for any command line or shell.
fn is_word(text: &str) -> bool {
    !text.starts_with('-') && !text.is_empty() && text.chars().all(is_word_character)
}

fn is_word_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || ".-_/:@".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_would_break_out_of_a_line_is_refused() {
        for notation in [
            PlugNotation::Number,
            PlugNotation::Word,
            PlugNotation::Outlet,
            PlugNotation::Shell,
            PlugNotation::Quoted,
        ] {
            for plug in ["", "1\r", "1\n2", "1\u{1b}", "-f", &"1".repeat(256)] {
                assert!(notation.write(plug).is_err(), "{notation:?} {plug:?}");
            }
        }
        for plug in ["1,2", "1 2", "*", "all;reboot", "$(x)", "a|b", "1?", "`x`", "\"", "'", "ü"] {
            assert!(
                PlugNotation::Number.write(plug).is_err() && PlugNotation::Word.write(plug).is_err(),
                "{plug}"
            );
        }
        assert!(PlugNotation::Number.write("all").is_err() && PlugNotation::Word.write("ALL").is_err());
    }

    #[test]
    fn a_shell_gets_words_and_quotes() {
        let shell = |plug| PlugNotation::Shell.write(plug).unwrap();
        assert_eq!(shell("vm-1.lab"), "vm-1.lab");
        assert_eq!(shell("my vm"), "'my vm'");
        assert_eq!(shell("a'; reboot; '"), r"'a'\''; reboot; '\'''");
        let quoted = |plug| PlugNotation::Quoted.write(plug).unwrap();
        assert_eq!(quoted("my vm"), "\"my vm\"");
        assert_eq!(quoted("$(reboot)"), "'$(reboot)'");
    }

    #[test]
    fn a_plug_may_name_its_switch() {
        let plug = |given| PlugNotation::Number.parse_plug(given, true);
        let wanted = ConsolePlug { name: "7".into(), written: "7".into(), switch: Some("2".into()) };
        assert_eq!(plug("2:7"), Ok(wanted));
        assert!(plug("a:7").is_err() && plug("2:").is_err() && plug("2:3:4").is_err());
        assert!(PlugNotation::Number.parse_plug("2:7", false).is_err());
    }

    #[test]
    fn an_outlet_by_number_is_a_path() {
        assert_eq!(PlugNotation::Outlet.write("7").unwrap(), "/system1/outlet7");
        assert_eq!(PlugNotation::Outlet.write("/system1/outlet7").unwrap(), "/system1/outlet7");
    }
}
