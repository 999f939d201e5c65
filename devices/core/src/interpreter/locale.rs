//! The variables by which a client of a shell chooses the language of the programs that it starts.

/// POSIX.1, 8.2, and GNU gettext, "Locale Environment Variables".
const VARIABLES: [&str; 4] = ["LC_ALL", "LC_MESSAGES", "LANG", "LANGUAGE"];

/// Returns whether a line sets a locale in which programs print English.
pub(super) fn sets_english(line: &str) -> bool {
    let mut locales = line.split_whitespace().filter_map(locale_in);
    locales.any(|locale| matches!(locale.split(['.', '_']).next(), Some("C" | "POSIX" | "en")))
}

/// Returns the command of a line without the locale that it sets for that command.
pub(super) fn without_locale(line: &str) -> String {
    let is_setting = |word: &&str| locale_in(word).is_some() || ["env", "export"].contains(word);
    let command = Vec::from_iter(line.split(' ').filter(|word| !is_setting(word)));

    let has_locale = line.split(' ').any(|word| locale_in(word).is_some());
    if has_locale && !command.is_empty() { command.join(" ") } else { line.to_owned() }
}

fn locale_in(word: &str) -> Option<&str> {
    let (name, value) = word.split_once('=')?;
    VARIABLES.contains(&name).then(|| value.trim_matches(['"', '\'', ';']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_locale_is_found_before_a_command_and_alone() {
        for (line, is_english, command) in [
            ("virsh list", false, "virsh list"),
            ("LC_ALL=C virsh list", true, "virsh list"),
            ("sudo env LANG=en_US.UTF-8 virsh list", true, "sudo virsh list"),
            ("export LANG='C.UTF-8'; virsh list", true, "virsh list"),
            ("export LANG=POSIX", true, "export LANG=POSIX"),
            ("LANG=de_DE virsh list", false, "virsh list"),
        ] {
            assert_eq!((sets_english(line), without_locale(line).as_str()), (is_english, command), "{line}");
        }
    }
}
