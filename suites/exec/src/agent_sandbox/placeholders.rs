//! Fills in the placeholders of a sandbox's variables and files, and of the agent's options.

/// The values of the placeholders in one run, by their names. They include the password.
pub struct Placeholders(Vec<(&'static str, String)>);

impl Placeholders {
    /// The key of service accounts. It is published, so it protects nothing.
    pub const PRIVATE_KEY: &str = include_str!("lab_key_that_protects_nothing.pem");

    /// Takes the values that differ from run to run, and adds the others.
    pub(super) fn new(mut values: Vec<(&'static str, String)>) -> Self {
        values.push(("private-key", Self::PRIVATE_KEY.to_owned()));
        for name in ["user-json", "password-json", "private-key-json"] {
            let plain = values.iter().find(|(plain, _)| name.strip_suffix("-json") == Some(*plain));
            let Some((_, value)) = plain else { continue };
            // The value is escaped as in a string of JSON, but has no quotes around it.
            let quoted = serde_json::Value::from(value.as_str()).to_string();
            values.push((name, quoted[1..quoted.len() - 1].to_owned()));
        }
        Self(values)
    }

    /// Replaces each `{name}` that it knows. Other braces stay, and so do those in the values.
    #[must_use]
    pub fn fill(&self, text: &str) -> String {
        fencelab_transcript::call::fill(text, &self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_names_are_replaced_and_only_once() {
        let values = Placeholders::new(vec![("password", "{user}".to_owned()), ("user", "lab".to_owned())]);
        assert_eq!(
            values.fill(r#"{"a":{"{user}":"{password}"}}{users}{"#),
            r#"{"a":{"lab":"{user}"}}{users}{"#
        );
        let odd = Placeholders::new(vec![("password", r#"'q\z"w9""#.to_owned())]);
        let password: String = serde_json::from_str(&odd.fill("\"{password-json}\"")).unwrap();
        assert_eq!(password, odd.fill("{password}"));
        let key: String = serde_json::from_str(&values.fill("\"{private-key-json}\"")).unwrap();
        assert_eq!(key, values.fill("{private-key}"));
    }
}
