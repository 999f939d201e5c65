//! Finds the secrets that a script has in its own text, or in a file that it reads.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use fencelab_exec::source_mask;
use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::Transcript;
use fencelab_transcript::call::SecretFile;
use fencelab_transcript::doubts::{self, DoubtRules};
use fencelab_transcript::scan::{SHORTEST, given};
use regex::Regex;

use super::files::{NamedFile, labelled_words, named_files};
use super::{tool_passwords, variables};

/// What the words of a command, its scripts and their files hold.
pub(crate) struct CommandLiterals {
    /// The values whose names or options mark them as secrets.
    pub(crate) secrets: Vec<String>,
    /// The rules for all other values.
    pub(crate) doubts: DoubtRules,
}

impl CommandLiterals {
    /// `kept` are the values that are known to be no secrets.
    pub(crate) fn read(command: &RecordedCommand, kept: &[String]) -> Self {
        let files = named_files(command);
        let mut secrets = Vec::from_iter(files.iter().flat_map(named_secrets));
        let mut source = command.words().join(" ") + "\n" + command.input();
        for file in &files {
            source.extend(["\n", &file.text]);
        }
        let used = Vec::from_iter(variables().filter(|(name, _)| source.contains(name)));
        source.extend(used.iter().map(|(name, value)| format!("\n{name}='{value}'")));

        let is_secret = |value: &String| {
            value.len() >= SHORTEST && !command.intent().has_word(value) && !kept.contains(value)
        };
        secrets.retain(is_secret);
        let of_files = files.iter().filter(|file| holds_login(file, &files)).flat_map(last_words);
        let given = possible_secrets(&source).into_iter().chain(of_files).filter(is_secret).collect();
        let kept = kept.iter().chain(&command.intent().plug).cloned().collect();
        Self { secrets, doubts: DoubtRules { given, source, kept, has_only_given: false } }
    }

    /// Returns the values that the recorder has masked in a transcript, and rules that keep what the transcript shows.
    pub(crate) fn masked_in(self, transcript: &Transcript) -> (Vec<String>, DoubtRules) {
        let Self { mut secrets, mut doubts } = self;
        let shown = transcript.canonical();
        doubts.given.retain(|word| !shown.contains(word));
        doubts.kept.insert(shown);
        secrets.extend(std::mem::take(&mut doubts.given));
        (secrets, doubts)
    }

    /// Leaves only the long tokens in doubt. `new` masks the rest when it can compare the calls of its agent.
    pub(crate) fn for_agent(mut self) -> Self {
        self.doubts.given.retain(|word| doubts::is_long_random(word.as_bytes()));
        self.doubts.has_only_given = true;
        self
    }
}

fn named_secrets(file: &NamedFile) -> Vec<String> {
    let first_line = file.text.lines().next().unwrap_or_default();
    let is_shell = match first_line.strip_prefix("#!") {
        Some(interpreter) => {
            interpreter.split([' ', '/']).any(|word| word.ends_with("sh") && word != "tclsh")
        }
        None => file.path.extension().is_none_or(|ending| ending != "py"),
    };
    let mut secrets =
        Vec::from_iter(source_mask::find_secrets(&file.text, is_shell).into_iter().map(str::to_owned));

    // What follows `password=` in a program is code.
    if is_shell && !first_line.starts_with("#!") && !file.text.contains('(') {
        secrets.extend(SecretFile::secrets_of("", &file.path.to_string_lossy()));
    }
    for line in file.text.lines() {
        let words = Vec::from_iter(line.split_whitespace().map(|word| word.trim_matches(['"', '\''])));
        secrets.extend(tool_passwords(&words));
        // This is an assignment of Expect.
        if let ["set", name, value] = words[..] {
            secrets.extend(given::in_value(name, value).into_iter().map(str::to_owned));
        }
    }
    secrets.extend(assigned_secrets(&file.text));
    secrets.extend(unpacked_secrets(&file.text));
    secrets.retain(|secret| !secret.starts_with(['$', '`', '[']));
    secrets
}

/// Returns each constant in an expression that a script gives to the name of a secret: the members of a list, and
/// the text that a command prints or gets as its input.
fn assigned_secrets(script: &str) -> Vec<String> {
    static ASSIGNMENT: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r#"(?x) (\w+) ['"\]]? (?:
              (?: ="?\$\( | ="?` | \(\)\s*\{ ) \s*
              (?: echo\s | printf\s | [^()`;<\n]* (?: <<< | <<\S+\s ) ) ([^()`{};|]*) (?: \| | ;?\s*[)`}] )
            | =\( ([^()]*) \)
            | (?: \s*=>\s* | = | \s+<<<\s* | \s+<<\S+\s+ ) ([^\s;,()]+) )"#;
        Regex::new(pattern).expect("the pattern is valid")
    });

    let mut secrets = Vec::new();
    let mut start = 0;
    while let Some(found) = ASSIGNMENT.captures_at(script, start) {
        let Some(expression) = found.iter().skip(2).flatten().next() else { break };
        // The expression may have assignments of its own.
        start = expression.start();
        let name = &found[1];
        let is_login = is_login_name(name);
        // After a plain `=`, only the language says whether a word is code, so that is left to `find_secrets`.
        let is_plain = script[..start].ends_with('=') && !script[..start].ends_with("]=");
        let names = [name, name.trim_end_matches(['s', 'S'])];

        for word in expression.as_str().split_whitespace() {
            let word = word.rsplit("]=").next().unwrap_or(word).trim_matches(['"', '\'']);
            let ends_document = found[0].contains("<<") && found[0].matches(word).count() > 1;
            if ends_document || word.starts_with(['-', '%', '/']) || word.contains(['$', '[']) {
                continue;
            }
            // Perl also quotes with braces, as in `q{walnut}`.
            let word = word.split(['{', '}']).nth(1).filter(|_| word.starts_with('q')).unwrap_or(word);
            let half =
                word.split_once(':').map(|(_, half)| half).filter(|it| is_login && !it.starts_with('/'));
            let whole = names.iter().filter(|_| !is_plain).flat_map(|name| given::in_value(name, word));
            for secret in half.into_iter().chain(whole) {
                secrets.push(secret.to_owned());
                secrets.extend(doubts::decode_base64(secret).map(|text| text.trim().to_owned()));
            }
        }
    }
    secrets
}

/// Returns the constants that one list gives to another, as in `USER, PASSWORD = "root", "walnut"` and in Perl's
/// `($user, $pass) = qw(root walnut)`.
fn unpacked_secrets(script: &str) -> Vec<String> {
    static LISTS: LazyLock<Regex> = LazyLock::new(|| {
        let pattern = r"(?m)^\s*(?:my|our)?\s*\(?((?:\$?\w+ *, *)+\$?\w+)\)? *= *(qw)?\(?([^()\n;]*)";
        Regex::new(pattern).expect("the pattern is valid")
    });

    let mut secrets = Vec::new();
    for found in LISTS.captures_iter(script) {
        let values = match found.get(2) {
            Some(_) => Vec::from_iter(found[3].split_whitespace().map(Some)),
            None => Vec::from_iter(
                found[3].split(',').map(|it| it.trim().strip_prefix(['"', '\''])?.split(['"', '\'']).next()),
            ),
        };
        for (name, value) in found[1].split(',').zip(values) {
            let name = name.trim().trim_start_matches('$');
            secrets
                .extend(value.into_iter().flat_map(|value| given::in_value(name, value)).map(str::to_owned));
        }
    }
    secrets
}

fn is_login_name(name: &str) -> bool {
    ["cred", "auth", "login"].iter().any(|part| name.to_lowercase().contains(part))
}

fn is_secret_name(name: &str) -> bool {
    !given::in_value(name, "walnut").is_empty()
}

/// Returns whether a script takes its login from a file in which no secret is assigned. The name of that file may say
/// so, or the name that gets its text, as in `read user pass <FILE` and `PW=$(./FILE)`.
fn holds_login(file: &NamedFile, all: &[NamedFile]) -> bool {
    static RECEIVER: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"(\w+)(?:\s*=\s*"?(?:\$\(|`)|\s*<)"#).expect("the pattern is valid"));

    let name = file.name();
    let lines = all.iter().filter(|other| other.path != file.path).flat_map(|other| other.text.lines());
    let mut uses = lines.filter_map(|line| line.split_once(&name));
    let has_secret_receiver = |code| RECEIVER.captures_iter(code).any(|found| is_secret_name(&found[1]));
    uses.any(|(before, _)| is_login_name(&name) || is_secret_name(&name) || has_secret_receiver(before))
        && named_secrets(file).is_empty()
}

/// Returns the last word of the lines that speak of a secret, or else of all lines. In a program, only a single `echo`
/// counts.
fn last_words(file: &NamedFile) -> Vec<String> {
    let mut lines = Vec::from_iter(file.text.lines().map(str::trim).filter(|line| !line.starts_with('#')));
    if file.text.starts_with("#!") || file.text.contains('(') {
        lines.retain(|line| line.starts_with("echo ") || line.starts_with("print"));
        lines.truncate(usize::from(lines.len() == 1));
    }
    let speaks_of_secret = |line: &&str| doubts::words(line).any(is_secret_name);
    if lines.iter().any(speaks_of_secret) {
        lines.retain(speaks_of_secret);
    }

    let words = lines
        .into_iter()
        .filter(|line| !line.contains(['=', '$']))
        .filter_map(|line| doubts::words(line).last());
    words.flat_map(|word| given::in_value("password", word)).map(str::to_owned).collect()
}

/// Returns the words that look like passwords or tokens, the values of `p`, as in `u=admin&p=walnut`, and
/// the last word of a text such as `login admin walnut`.
fn possible_secrets(source: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let labelled = labelled_words(source);
    for (_, value) in labelled.iter().filter(|(label, _)| label.eq_ignore_ascii_case("p")) {
        let word = doubts::words(value).next().filter(|word| word.starts_with(char::is_alphabetic));
        // With a small number at its end, it is more likely a plug.
        let is_plug = |word: &&str| (1..=2).contains(&word.matches(char::is_numeric).count());
        found.extend(word.filter(|word| !is_plug(word) && !value.contains('(')).map(str::to_owned));
    }

    for text in source.replace(r"\n", "\n").split(['\n', '"', '\'', '\\']) {
        let password = doubts::login_password(text.as_bytes()).and_then(|range| text.get(range));
        found.extend(password.filter(|it| !it.contains([' ', '$', '%', '{'])).map(str::to_owned));
    }

    for word in labelled.iter().map(|(_, value)| *value).chain(doubts::words(source)) {
        if doubts::is_password(word) || doubts::is_long_random(word.as_bytes()) {
            found.insert(word.to_owned());
            found.extend(
                doubts::decode_base64(word)
                    .map(|text| text.trim().to_owned())
                    .filter(|it| doubts::is_password(it)),
            );
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns all that would be masked for a script, which has a file `other` beside it.
    fn found(script: &str, other: &str, kept: &[String]) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("off");
        std::fs::write(&path, script).unwrap();
        let name = if script.contains("import ") { "other.py" } else { "other" };
        std::fs::write(folder.path().join(name), other).unwrap();

        let literals =
            CommandLiterals::read(&RecordedCommand::new(&[path.display().to_string(), "3".into()]), kept);
        literals.secrets.into_iter().chain(literals.doubts.given).collect()
    }

    #[test]
    fn a_plain_word_is_found_by_its_name() {
        for (script, other) in [
            ("#!/bin/sh\nPASSWORD=walnut\nrun $PASSWORD", ""),
            ("#!/bin/bash\nreadonly pdu_pass='walnut'\nrun $1", ""),
            ("#!/bin/sh\n: \"${PW:=walnut}\"", ""),
            ("#!/bin/sh\n. \"$(dirname \"$0\")/other\"", "export SECRET=walnut\n"),
            ("#!/bin/sh\nyq . other $1", "pdu:\n  password: walnut\n"),
            ("#!/bin/sh\ncurl -u root:walnut $1", ""),
            ("#!/bin/sh\ncurl \"$1/set?u=admin&p=walnut&to=0\"", ""),
            ("#!/usr/bin/python3\nlogin({'password': 'walnut'})", ""),
            ("#!/usr/bin/perl\nmy $passwd = \"walnut\";", ""),
            ("#!/bin/bash\ndeclare -A c=([user]=root [pass]=walnut)", ""),
            ("#!/bin/bash\ndeclare -A PASSWORDS=([pdu1]=\"walnut\")", ""),
            ("#!/usr/bin/perl\nmy %o=(user=>\"admin\",passwd=>'walnut');", ""),
            ("#!/usr/bin/python3\nimport os, other", "PDU_PASSWORD = \"walnut\"\n"),
            ("#!/bin/sh\nPW=$(echo d2FsbnV0 | base64 -d)", ""),
            ("#!/bin/sh\nget_password() { echo walnut; }", ""),
            ("#!/bin/sh\nCRED=root:walnut; run $CRED", ""),
            ("#!/usr/bin/expect\nset password walnut\n", ""),
            ("#!/usr/bin/expect\nsend \"login admin walnut\\r\"", ""),
            ("#!/bin/sh\nnc $1 1234 <<END\nlogin admin walnut\nport 3 0\nEND", ""),
            ("#!/bin/sh\nPW=$(cat <<END\nwalnut\nEND\n)", ""),
            ("#!/bin/sh\nread -r password <<END\nwalnut\nEND", ""),
            ("#!/bin/bash\nread -r PW <<<'walnut'", ""),
            ("#!/bin/bash\nPW=$(base64 -d <<< d2FsbnV0)", ""),
            ("#!/bin/sh\nPW=`printf '%s\\n' walnut`", ""),
            ("#!/usr/bin/perl\nrequire \"$Bin/other\";", "%cfg=(passwd=>q{walnut});"),
            ("#!/usr/bin/python3\nUSER, PORT, PASSWORD = 'root', 23, \"walnut\"", ""),
            ("#!/usr/bin/perl\nmy ($user,$pass)=qw(root walnut);", ""),
            ("#!/bin/sh\nread -r user pass < ./other", "root walnut\n"),
            ("#!/bin/sh\nIFS=: read -r user pw <other", "root:walnut\n"),
            ("#!/bin/sh\nPASSWORD=$(./other pdu1)", "#!/bin/sh\necho walnut\n"),
        ] {
            assert!(found(script, other, &[]).contains(&"walnut".to_owned()), "{script}");
        }
    }

    #[test]
    fn a_password_without_a_name_is_found_by_its_form() {
        for (script, other) in [
            ("#!/bin/sh\nX=Maple41Tq", ""),
            ("#!/bin/sh\nX=$(cat other)", "Maple41Tq\n"),
            ("#!/bin/sh\nX=$(echo TWFwbGU0MVRx | base64 -d)", ""),
        ] {
            assert!(found(script, other, &[]).contains(&"Maple41Tq".to_owned()), "{script}");
        }
    }

    #[test]
    fn a_file_of_logins_and_a_folder_of_settings_are_read() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("conf.d")).unwrap();
        for (name, text) in [
            (
                "off",
                "#!/bin/sh\nfor f in \"$dir\"/conf.d/*.sh; do . $f; done\nlogin -f .cloginrc\n. $dir/conf.d/a\nread(join(dir, 'conf.d', 'b'))",
            ),
            ("conf.d/a", "PASSWORD=peanut\n"),
            ("conf.d/b", "[pdu]\npasswd = chestnut\n"),
            ("conf.d/pdu.sh", "PDU_PWD=hazelnut\n"),
            (".cloginrc", "add method pdu1 {telnet}\nadd password pdu1 {walnut}\n"),
        ] {
            std::fs::write(folder.path().join(name), text).unwrap();
        }

        let command = RecordedCommand::new(&[folder.path().join("off").display().to_string()]);
        let literals = CommandLiterals::read(&command, &[]);

        let found =
            BTreeSet::from_iter(literals.secrets.iter().chain(&literals.doubts.given).map(String::as_str));
        assert_eq!(found, BTreeSet::from(["chestnut", "hazelnut", "peanut", "walnut"]));
    }

    #[test]
    fn the_body_of_a_request_is_no_login() {
        let script = "#!/bin/sh\ncurl -u root:$PASSWORD -d @other -H 'Accept: */*' $1";

        assert!(found(script, "{\"ResetType\": \"GracefulShutdown\"}", &[]).is_empty());
    }

    #[test]
    fn a_file_that_only_a_comment_names_is_not_read() {
        assert!(found("#!/bin/sh\n# . other\n", "PASSWORD=walnut\n", &[]).is_empty());
    }

    #[test]
    fn code_and_kept_values_are_no_secrets() {
        let script = "#!/bin/sh\npassword=$1\np=outlet3\nTOKEN=walnut\nrun Relay1Off Maple41Tq\n\
                      send_password() { echo \"$PW\"; echo oloff; }\nTOKEN=$(curl -X POST \"$1\")";

        let found = found(script, "", &["walnut".to_owned(), "Maple41Tq".to_owned()]);

        for word in ["outlet3", "walnut", "Relay1Off", "Maple41Tq", "oloff", "POST"] {
            assert!(!found.contains(&word.to_owned()), "{word}");
        }
    }
}
