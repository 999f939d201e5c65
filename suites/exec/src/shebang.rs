//! Reads the first line of a script to find the interpreter and the flags with which the kernel would start
//! it.

use std::io::Read;
use std::path::{Path, PathBuf};

use crate::programs::{find_program, is_program};

/// The number of bytes that the kernel reads of a first line.
const LINE_LIMIT: u64 = 256;

/// What kind of program the first line of a script starts.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum InterpreterKind {
    Python,
    /// A bash that reads `BASH_ENV`. Under the name `sh`, it does not.
    Bash,
    /// A program that itself may start only in a sandbox, and therefore was not asked.
    Confined,
    Other,
}

/// Returns the interpreter of a script and at most one argument, split as the kernel splits them. Returns
/// `None` for any other file.
pub(crate) fn command(path: &Path) -> Option<Vec<String>> {
    let mut head = Vec::new();
    std::fs::File::open(path).ok()?.take(LINE_LIMIT).read_to_end(&mut head).ok()?;
    let end = head.iter().position(|byte| *byte == b'\n')?;
    parse(std::str::from_utf8(head.get(..end)?).ok()?)
}

fn parse(line: &str) -> Option<Vec<String>> {
    let blank = |letter: char| matches!(letter, ' ' | '\t');
    let command = line.strip_prefix("#!")?.trim_matches(blank);
    let words = match command.split_once(blank) {
        Some((interpreter, argument)) => {
            vec![interpreter.to_owned(), argument.trim_start_matches(blank).to_owned()]
        }
        None => vec![command.to_owned()],
    };
    (!command.is_empty()).then_some(words)
}

/// Returns the name by which a message refers to the interpreter of a command: the one that `env` looks for,
/// or else the first word.
pub(crate) fn name(command: &[String]) -> Option<&str> {
    let (first, rest) = command.split_first()?;
    if !Path::new(first).ends_with("env") {
        return Some(first);
    }

    let mut words = rest.first()?.split_whitespace();
    while let Some(word) = words.next() {
        if ["-u", "-C", "--unset", "--chdir"].contains(&word) {
            words.next();
        } else if !word.starts_with('-') && !word.contains('=') {
            return Some(word);
        }
    }
    None
}

/// Returns whether a command starts its interpreter through a wrapper, which may change the variables, the
/// output or the exit code. `path` is the `PATH` that `env` searches.
pub(crate) fn has_wrapper(words: &[String], path: &str) -> bool {
    let words = Vec::from_iter(words.iter().flat_map(|word| word.split_whitespace()));
    let words = match &words[..] {
        [first, "-S", rest @ ..] | [first, rest @ ..] if Path::new(first).ends_with("env") => rest,
        all => all,
    };
    let Some((name, flags)) = words.split_first() else { return true };
    if !flags.iter().all(|flag| flag.starts_with('-')) {
        return true;
    }

    let mut places = std::env::split_paths(path).map(|folder| folder.join(name));
    let Some(program) = places.find(|place| is_program(place)) else { return true };
    // The scripts of pyenv and asdf only choose a version, and take longer than a whole run.
    let is_shim = program.parent().is_some_and(|folder| folder.ends_with("shims"));
    command(&program).is_some() && !is_shim
}

/// Returns the files that the words of a command name.
pub(crate) fn files(command: &[String]) -> Vec<PathBuf> {
    let words = command.iter().flat_map(|part| part.split([' ', '\t', '"', '\'', ';']));
    let paths =
        words.filter_map(|word| if word.starts_with('/') { Some(word.into()) } else { find_program(word) });
    paths.filter(|path: &PathBuf| path.is_file()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_program_with_flags_has_no_wrapper() {
        for (line, expected) in [
            ("#!/bin/sh -eu", false),
            ("#!/usr/bin/env sh", false),
            ("#!/usr/bin/env -S sh -e -u", false),
            ("#!/usr/bin/env -S SITE=x sh", true),
            ("#!/usr/bin/env -S timeout 4 sh", true),
            ("#!/usr/bin/nice sh", true),
        ] {
            assert_eq!(has_wrapper(&parse(line).unwrap(), "/usr/bin:/bin"), expected, "{line}");
        }
    }

    #[test]
    fn lines_are_split_as_the_kernel_does() {
        let words = |line: &str| parse(line).map(|words| words.join("|"));
        assert_eq!(words("#!/usr/bin/python3 -tt").as_deref(), Some("/usr/bin/python3|-tt"));
        assert_eq!(words("#! /usr/bin/python3.11 \t -t -E ").as_deref(), Some("/usr/bin/python3.11|-t -E"));
        assert_eq!(words("#!/usr/bin/env python3").as_deref(), Some("/usr/bin/env|python3"));
        assert_eq!(words("#!/usr/bin/env -S python3 -tt").as_deref(), Some("/usr/bin/env|-S python3 -tt"));
        for other in ["#!", "import sys", "\u{7f}ELF"] {
            assert_eq!(words(other), None, "{other}");
        }
    }
}
