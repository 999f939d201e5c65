//! Reads the files that a command names, such as its script, and the files that those name in turn.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use fencelab_devices::DeviceLogin;
use fencelab_exec::programs::find_program;
use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::call::SecretFile;

use super::{FoundLogin, LoginSource, options, variables};

/// A larger file is neither a script nor holds a login.
const FILE_BYTES_MAX: u64 = 1 << 16;
/// The number of files that are read.
const FILES_MAX: usize = 32;

/// A small text file that a command names.
pub(crate) struct NamedFile {
    pub(crate) path: PathBuf,
    pub(super) text: String,
}

impl NamedFile {
    /// Reading a pipe would take its content from the command, so only a regular file is read.
    fn read(word: &str) -> Option<Self> {
        let in_home = ["~/", "$HOME/", "${HOME}/"].iter().find_map(|start| word.strip_prefix(start));
        let path = match in_home {
            Some(rest) => std::env::home_dir()?.join(rest),
            None => std::path::absolute(word.trim_start_matches('@')).ok()?,
        };
        let is_small_file =
            path.metadata().is_ok_and(|it| it.is_file() && (1..=FILE_BYTES_MAX).contains(&it.len()));
        if !is_small_file || ["/dev", "/proc", "/sys"].iter().any(|folder| path.starts_with(folder)) {
            return None;
        }
        let text = fencelab_base::encoding::decode_with_unix_lines(&std::fs::read(&path).ok()?);
        (!text.contains('\0')).then_some(Self { path, text })
    }

    /// A transcript gets no more than this, because the folder differs between machines.
    pub(super) fn name(&self) -> String {
        self.path.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// Returns the files that the words of a command name, and then those that are named in these files.
pub(crate) fn named_files(command: &RecordedCommand) -> Vec<NamedFile> {
    let words = command.words();
    let installed = words.first().filter(|word| !word.contains('/')).and_then(|word| find_program(word));
    let first = installed.iter().filter_map(|path| path.to_str());
    let mut files = Vec::new();
    add_files(
        &mut files,
        first.chain(words.iter().copied()).chain(words.iter().flat_map(|it| paths_in(it))),
        None,
    );

    let texts = Vec::from_iter(files.iter().map(|file| (file.path.clone(), file.text.clone())));
    for (path, text) in &texts {
        // A certificate that only a comment names must not be trusted.
        let code = text.lines().map(str::trim_start).filter(|line| !line.starts_with('#'));
        let imports = code.clone().filter(|line| line.starts_with("import ") || line.starts_with("from "));
        let modules = Vec::from_iter(imports.flat_map(paths_in).map(|name| format!("{name}.py")));
        let matches =
            Vec::from_iter(code.clone().flat_map(paths_in).flat_map(|word| expand_pattern(word, path)));
        let joined = Vec::from_iter(code.clone().flat_map(joined_paths));
        add_files(
            &mut files,
            code.flat_map(paths_in).chain(modules.iter().chain(&matches).chain(&joined).map(String::as_str)),
            path.parent(),
        );
    }
    files
}

/// Returns the files that a word of a script such as `conf.d/*.sh` stands for. Without the name of a folder, an asterisk
/// mostly means something else, as in `Accept: */*`.
fn expand_pattern(word: &str, script: &Path) -> Vec<String> {
    let is_pattern = |(folder, name): (&str, &str)| {
        folder.contains(char::is_alphanumeric) && !folder.contains(['*', '?', '[']) && name.contains('*')
    };
    if !word.rsplit_once('/').is_some_and(is_pattern) || word.contains("**") {
        return Vec::new();
    }
    // A variable at the start mostly holds the script's folder.
    let relative =
        word.split_once('/').filter(|_| word.starts_with(['$', '/'])).map_or(word, |(_, rest)| rest);
    let beside = script.with_file_name(relative);
    let found = [word, &beside.to_string_lossy()].into_iter().flat_map(glob::glob).collect::<Vec<_>>();
    found.into_iter().flatten().flatten().take(FILES_MAX).map(|path| path.display().to_string()).collect()
}

/// Returns the paths that a line may build from two parts, as `join(here, "etc", "pdu.ini")` does.
fn joined_paths(line: &str) -> Vec<String> {
    let parts = Vec::from_iter(paths_in(line).filter(|part| !part.contains('/')));
    parts.array_windows().map(|[folder, name]| format!("{folder}/{name}")).collect()
}

/// Adds the files that exist. A script may name one in or below its own folder, as in `$(dirname "$0")/etc/login`.
fn add_files<'a>(files: &mut Vec<NamedFile>, words: impl Iterator<Item = &'a str>, beside: Option<&Path>) {
    for word in words {
        let mut ends = [word].into_iter().chain(word.match_indices('/').map(|(at, _)| &word[at + 1..]));
        let file = NamedFile::read(word)
            .or_else(|| ends.find_map(|end| NamedFile::read(beside?.join(end).to_str()?)));
        if let Some(file) =
            file.filter(|new| files.len() < FILES_MAX && files.iter().all(|it| it.path != new.path))
        {
            files.push(file);
        }
    }
}

fn paths_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| letter.is_whitespace() || "\"'`()<>;|&=,".contains(letter))
        .filter(|it| !it.is_empty())
}

/// Returns the login that each script gives to a known tool, as in `snmpset -A "$PASSPHRASE"`.
pub(super) fn logins_in_scripts(command: &RecordedCommand) -> Vec<FoundLogin> {
    let files = named_files(command);
    let mut values = BTreeMap::from_iter(variables());
    for (label, value) in files.iter().flat_map(|file| labelled_words(&file.text)) {
        if !label.starts_with('-') && !value.contains(['$', '`']) {
            values.entry(label.to_owned()).or_insert_with(|| value.to_owned());
        }
    }

    let arguments =
        (1..).zip(command.words().into_iter().skip_while(|word| ["sh", "bash"].contains(word)).skip(1));
    values.extend(arguments.map(|(number, word)| (format!("{number}"), word.to_owned())));

    let mut logins = Vec::new();
    for file in files {
        let script = expand(&file.text, &values).replace("\\\n", " ");
        let mut login = login_of_code(&script);
        // A letter may belong to a later program, as in `sort -k 2`.
        let of_commands = Vec::from_iter(script.split(['\n', '|', ';', '&']).map(login_of_code));
        login.0.retain(|key, _| key == "password" || of_commands.iter().any(|it| it.get(key).is_some()));
        if login.get("password").is_some_and(|password| !password.starts_with('$')) {
            SecretFile::report_invalid(&file.path, &file.text, &Vec::from_iter(login.0.values()));
            logins.push(FoundLogin { source: LoginSource::Script { name: file.name() }, login });
        }
    }
    logins
}

fn login_of_code(code: &str) -> DeviceLogin {
    options::of_tools(&RecordedCommand::new(&["sh", "-c", code].map(str::to_owned)))
}

/// Returns a script without its comments, and with the known values in place of `$NAME` and `${NAME}`.
fn expand(script: &str, values: &BTreeMap<String, String>) -> String {
    let code = Vec::from_iter(script.lines().filter(|line| !line.trim_start().starts_with('#'))).join("\n");
    let mut parts = code.split('$');
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end_of_name =
            part.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(part.len());
        let in_braces = part.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        let (name, rest) = in_braces.unwrap_or(part.split_at(end_of_name));
        expanded.extend(values.get(name).map_or(["$", part], |value| [value, rest]));
    }
    expanded
}

/// Returns the first line of each file, and each word that follows an option or a name there.
pub(super) fn words_in_files(command: &RecordedCommand) -> Vec<(LoginSource, String)> {
    let mut words = Vec::new();
    for file in named_files(command) {
        let mut counts = BTreeMap::new();
        let first_line = file.text.lines().next().map(|line| (None, line));
        let labelled = labelled_words(&file.text).into_iter().map(|(label, word)| (Some(label), word));
        for (label, word) in first_line.into_iter().chain(labelled) {
            let number = *counts.entry(label).and_modify(|count| *count += 1).or_insert(1);
            let source = LoginSource::File { name: file.name(), label: label.map(str::to_owned), number };
            words.push((source, word.to_owned()));
        }
    }
    words
}

/// Returns the pairs of the forms `-o VALUE`, `name=VALUE` and `name: VALUE`, whatever the language of the text is.
/// A file of settings, such as that of FreeIPMI, may also have `password VALUE`.
pub(super) fn labelled_words(text: &str) -> Vec<(&str, &str)> {
    let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter);
    let mut pairs = Vec::new();
    let mut rest = text;
    while let Some(start) = rest.find(is_in_name) {
        let from_name = &rest[start..];
        let (label, after) =
            from_name.split_at(from_name.find(|it| !is_in_name(it)).unwrap_or(from_name.len()));
        rest = after;

        // In a list of Python, an option has a quote and a comma after it.
        let after = after.strip_prefix(['"', '\'']).unwrap_or(after).trim_start_matches([' ', '\t']);
        let value = match after.strip_prefix(['=', ':']) {
            Some(value) => value,
            None if label.starts_with('-') || label.contains("pass") => after.trim_start_matches(','),
            None => continue,
        };
        pairs.extend(first_word(value.trim_start_matches([' ', '\t'])).map(|word| (label, word)));
    }
    pairs
}

fn first_word(text: &str) -> Option<&str> {
    let word = match text.chars().next()? {
        quote @ ('"' | '\'') => text[1..].split(quote).next()?,
        _ => text.split(|letter: char| letter.is_whitespace() || letter == ';').next()?,
    };
    Some(word).filter(|word| !word.is_empty() && !word.contains('\n'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_found_after_its_label_in_any_language() {
        for (text, label) in [
            ("ipmitool -P 'wal nut' power off", "-P"),
            ("KEY=\"wal nut\"; run", "KEY"),
            ("run([\"ipmitool\", \"-P\", \"wal nut\"])", "-P"),
            ("  bmc_key: 'wal nut'\n", "bmc_key"),
            ("{\"key\": \"wal nut\"}", "key"),
        ] {
            assert!(labelled_words(text).contains(&(label, "wal nut")), "{text}");
        }
    }

    #[test]
    fn the_option_of_a_later_program_is_no_part_of_the_login() {
        for (rest, key) in [("| sort -k 2", None), ("\nssh-agent -k", None), ("\\\n -k hazel", Some("hazel"))]
        {
            let script = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&script, format!("#!/bin/sh\nipmitool -P walnut power off {rest} true\n"))
                .unwrap();

            let found = logins_in_scripts(&RecordedCommand::new(&[
                "sh".to_owned(),
                script.path().display().to_string(),
            ]));

            assert_eq!(
                (found[0].login.get("password"), found[0].login.get("kg")),
                (Some("walnut"), key),
                "{rest}"
            );
        }
    }

    #[test]
    fn only_known_variables_are_expanded() {
        let values = BTreeMap::from([("A".to_owned(), "one".to_owned())]);

        assert_eq!(expand("# $A\nx $A ${A}b $AB $(y)", &values), "x one oneb $AB $(y)");
    }
}
