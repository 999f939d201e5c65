//! What the scripts of a command, and the files that they name, say about its values.

use fencelab_recorder::run::RecordedCommand;
use fencelab_secrets::constants::find_secrets;
use fencelab_transcript::call::SecretFile;
use fencelab_transcript::scan::SHORTEST;
use fencelab_transcript::values::ValueSorter;

use super::files::{NamedFile, named_files};

pub(crate) struct CommandScripts<'a> {
    command: &'a RecordedCommand,
    files: Vec<NamedFile>,
}

impl<'a> CommandScripts<'a> {
    pub(crate) fn read(command: &'a RecordedCommand) -> Self {
        Self { command, files: named_files(command) }
    }

    /// Returns the constants that are assigned to the name of a secret, as in `PASSWORD=walnut`.
    pub(crate) fn secrets(&self) -> Vec<String> {
        let mut secrets = Vec::new();
        for file in &self.files {
            let constants = find_secrets(&file.text, is_shell(file));
            let raw = SecretFile::report_invalid(&file.path, &file.text, &constants).unwrap_or_default();
            secrets
                .extend(constants.into_iter().chain(find_secrets(&raw, is_shell(file))).map(str::to_owned));
        }
        // Without a name around it, a short secret cannot be told from the number of a plug.
        secrets.retain(|value| value.len() >= SHORTEST && !self.command.intent().has_word(value));
        secrets
    }

    /// Returns the text of the command and of its files.
    pub(crate) fn text(&self) -> String {
        let files = self.files.iter().map(|file| file.text.as_str());
        Vec::from_iter(self.command.words().into_iter().chain([self.command.input()]).chain(files)).join("\n")
    }

    /// Returns a sorter that knows the command's plug, and the ids for which the command may look in an answer.
    pub(crate) fn sorter(&self) -> ValueSorter {
        let mut sorter = ValueSorter::default();
        sorter.expect(&self.text());
        self.command.intent().plug.iter().for_each(|plug| sorter.keep(plug));
        sorter
    }
}

fn is_shell(file: &NamedFile) -> bool {
    match file.text.lines().next().unwrap_or_default().strip_prefix("#!") {
        Some(interpreter) => {
            interpreter.split([' ', '/']).any(|word| word.ends_with("sh") && word != "tclsh")
        }
        None => file.path.extension().is_none_or(|ending| ending != "py"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the secrets of a script, which has a file `other` beside it.
    fn found(script: &str, other: &str) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("off");
        std::fs::write(&path, script).unwrap();
        let name = if script.contains("import ") { "other.py" } else { "other" };
        std::fs::write(folder.path().join(name), other).unwrap();

        CommandScripts::read(&RecordedCommand::from_words(&[path.display().to_string()])).secrets()
    }

    #[test]
    fn a_constant_is_a_secret_by_its_name() {
        for (script, other) in [
            ("#!/bin/sh\nPASSWORD=walnut\nrun $PASSWORD", ""),
            ("#!/bin/bash\nreadonly pdu_pass='walnut'\nrun $1", ""),
            ("#!/bin/sh\n: \"${PW:=walnut}\"", ""),
            ("#!/bin/sh\n. \"$(dirname \"$0\")/other\"", "export SECRET=walnut\n"),
            ("#!/usr/bin/python3\nlogin({'password': 'walnut'})", ""),
            ("#!/usr/bin/perl\nmy $passwd = \"walnut\";", ""),
            ("#!/usr/bin/python3\nimport os, other", "PDU_PASSWORD = \"walnut\"\n"),
            ("#!/usr/bin/expect\nset password walnut\n", ""),
        ] {
            assert_eq!(found(script, other), ["walnut"], "{script}");
        }
    }

    #[test]
    fn code_comments_and_other_constants_are_no_secrets() {
        let script = "#!/bin/sh\n# . other\npassword=$1\nX=Maple41Tq\nTOKEN=$(curl -X POST \"$1\")";

        assert_eq!(found(script, "PASSWORD=walnut\n"), [""; 0]);
    }
}
