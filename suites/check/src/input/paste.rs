//! Reads a text that an administrator has pasted or saved, such as a terminal session or a mail.
//!
//! It may mix prose, commands, the output of pcs and crmsh, XML and logs. This module splits it into these
//! parts, and hands each to its reader.
//!
//! Blank lines and comments are ignored, except after a setting of sbd. A line such as `# pcs stonith delete pdu` can be a
//! comment, or a command after root's prompt. The check reads `#` as a prompt only if a cluster command follows and the
//! surrounding commands have prompts too. In scripts, and in files named `*.sh`, `*.bash`, `*.crm`, `*.pcs`, `*.conf` or
//! `sbd`, `#` always starts a comment. The same holds for a configuration listing with no command before it. The report
//! says how ambiguous lines were interpreted.

mod lines;

use std::collections::BTreeMap;
use std::io::{Cursor, Read};

use fencelab_base::encoding::{decode_with_unix_lines, to_utf8};
use fencelab_cib::load;
use regex::regex;

use super::commands::{self, CommandOutput};
use super::crm::{self, CrmListing};
use super::draft::{InputDraft, Understood, UnreadSubject};
use super::node_files::NodeFile;
use super::pcs::json;
use super::pcs::listing::{self, PcsListing};
use super::{InputError, corosync, indirect, sbd, stream, words, xml};
use crate::gaps::ConfigPart;
pub(super) use lines::{PastedLine, has_time};

/// The limit on a text that is held in memory. Of a longer one, the lines of logs do not count.
const PASTE_BYTES_MAX: usize = 8 << 20;
/// The limit on the lines of configuration in one text. The work grows with its square.
pub(super) const STATEMENTS_MAX: usize = 50_000;
/// The limit on the value of a variable of a shell, which could otherwise double in each line.
const VARIABLE_BYTES_MAX: usize = 512;

/// What a text has turned out to hold.
pub(super) enum TextContent {
    /// A configuration, a change to one, or a log.
    Used,
    /// Only commands that change nothing about fencing.
    Harmless,
    Unknown,
}

/// Reads a text of any length.
pub(super) fn read_stream(
    draft: &mut InputDraft,
    source: &str,
    mut text: impl Read,
) -> Result<TextContent, InputError> {
    let mut bytes = Vec::new();
    text.by_ref().take(PASTE_BYTES_MAX as u64).read_to_end(&mut bytes)?;
    let mut is_whole = bytes.len() < PASTE_BYTES_MAX;
    if begins_like_cib(&bytes) {
        bytes = load::bytes(Cursor::new(bytes).chain(&mut text))?;
        if read_document(draft, source, &bytes)? {
            return Ok(TextContent::Used);
        }
        is_whole = true;
    }
    if is_whole {
        return PasteReader::read(draft, source, &bytes, true);
    }

    // The text is too long to keep. Its logs are read as they pass, and only the other lines are kept. A line
    // of a log leaves an empty line, so that the others keep their numbers.
    let mut has_logs = false;
    let mut configuration = String::new();
    let mut number = 0;
    let mut first_lost = None;
    stream::for_each_line(Cursor::new(bytes).chain(text), |line| {
        number += 1;
        let is_log = draft.offer_log_line(source, line);
        has_logs |= is_log;
        if configuration.len() < PASTE_BYTES_MAX {
            configuration.extend([if is_log || lines::has_time(line) { "" } else { line }, "\n"]);
        } else if !is_log && first_lost.is_none() && lines::begins_statement(line.trim()) {
            first_lost = Some(number);
        }
    })?;
    if let Some(number) = first_lost {
        draft.add_unread(format!("{source} from line {number} on"), UnreadSubject::Part(ConfigPart::Devices));
    }
    let content = PasteReader::read(draft, source, configuration.as_bytes(), false)?;
    Ok(if has_logs { TextContent::Used } else { content })
}

fn begins_like_cib(bytes: &[u8]) -> bool {
    let start = to_utf8(bytes.get(..4096).unwrap_or(bytes));
    regex!(r"^\s*(?:<\?xml|<!|<cib[\s/>]|<configuration[\s/>])").is_match(&String::from_utf8_lossy(&start))
}

/// Reads a file that is a CIB and nothing else. Returns false if the text must be read as a paste, because
/// other text follows the CIB, lines were left out, or it is another element.
fn read_document(draft: &mut InputDraft, source: &str, bytes: &[u8]) -> Result<bool, InputError> {
    let text = to_utf8(bytes);
    let text = String::from_utf8_lossy(&text);
    let after_cib = text.rsplit_once("</cib>").or_else(|| text.rsplit_once("</configuration>"));
    let is_followed = after_cib
        .is_some_and(|(_, rest)| rest.lines().any(|line| !line.trim().is_empty() && !line.contains('<')));
    match xml::read_whole_cib(bytes) {
        Ok(_) if is_followed => Ok(false),
        Ok(_) if text.lines().any(|line| lines::is_omission(line.trim())) => Ok(false),
        Ok(cib) => {
            draft.set_whole_cib(source, cib);
            Ok(true)
        }
        Err(InputError::NotCib(name)) if name != "cib" => Ok(false),
        Err(_) if text.lines().any(|line| lines::is_omission(line.trim())) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Notes the files whose text is in the input: the text itself, and those that it prints or edits.
fn note_shown_files(draft: &mut InputDraft, source: &str, lines: &[PastedLine]) {
    let shows_file = regex!(r"\b(?:cat|tee|vim?|nano) +(?:<<-? *\S+ +)?>* *([\w./~-]+)");
    draft.shown_files.insert(words::file_name(source).to_owned());
    for found in lines.iter().filter(|line| !line.is_log).filter_map(|line| shows_file.captures(&line.text)) {
        draft.shown_files.insert(words::file_name(&found[1]).to_owned());
    }
}

/// The state between the lines of one text.
///
/// `read_block`, `read_command` and `read_listing` are tried in turn. Each returns `None` if the first line
/// is not of its kind, and otherwise the number of lines that it took, and whether it understood them.
struct PasteReader<'a> {
    draft: &'a mut InputDraft,
    source: &'a str,
    pcs: PcsListing,
    crm: CrmListing,
    /// What the last command of a shell prints.
    output: CommandOutput,
    variables: BTreeMap<String, String>,
    /// What the line before was about, if the next may be its rest.
    previous: Option<UnreadSubject>,
    /// The number of parts that were about the configuration, whether they were understood or not.
    statements: usize,
    /// Whether a tool is called without a prompt, as in a script.
    has_planned_calls: bool,
    /// The word that ends the here-document of a call of crm.
    crm_input_end: Option<String>,
    /// For each open `if` or `case` of a shell, whether its commands are one of several alternatives.
    branches: Vec<bool>,
}

impl<'a> PasteReader<'a> {
    /// Reads a text. `offers_logs` is false if the collector of logs has already seen its lines.
    fn read(
        draft: &'a mut InputDraft,
        source: &'a str,
        bytes: &[u8],
        offers_logs: bool,
    ) -> Result<TextContent, InputError> {
        if let Some(kind) = NodeFile::from_name(words::file_name(source)) {
            draft.node_files.add(kind, source, &decode_with_unix_lines(bytes));
        }
        let (mut lines, notes) = lines::read(source, bytes);
        if offers_logs {
            for line in &mut lines {
                line.is_log = draft.offer_log_line(source, &line.original);
            }
        }
        let has_logs = lines.iter().any(|line| line.is_log);
        note_shown_files(draft, source, &lines);
        if lines.iter().any(|line| line.is_comment && line.command().is_some_and(commands::is_tool_call)) {
            draft.remark(format!("In the input `{source}`, the commands after `#` were read as comments."));
        }
        let has_commented_output =
            lines.windows(2).any(|pair| asks_for_output(&pair[0]) && pair[1].is_comment);
        lines.retain(|line| !line.is_comment);
        if lines
            .iter()
            .filter_map(|line| line.text.strip_prefix('#'))
            .any(|text| indirect::has_changing_call(text.trim()))
        {
            draft.remark(format!(
                "In the input `{source}`, a `#` before a command was read as root's shell prompt."
            ));
        }

        let mut reader = Self {
            draft,
            source,
            pcs: PcsListing::default(),
            crm: CrmListing::default(),
            output: CommandOutput::default(),
            variables: BTreeMap::new(),
            previous: None,
            statements: 0,
            has_planned_calls: false,
            crm_input_end: None,
            branches: Vec::new(),
        };
        let mut index = 0;
        while index < lines.len() {
            index += reader.read_part(&lines[index..]).max(1);
            if reader.statements > STATEMENTS_MAX {
                return Err(InputError::TooLong);
            }
        }
        reader.end_output();
        let has_configuration = reader.statements > 0;
        if has_configuration {
            notes.warnings(source).into_iter().for_each(|warning| reader.draft.remark(warning));
        }
        Ok(if has_configuration || has_logs {
            TextContent::Used
        } else if reader.has_planned_calls && !has_commented_output {
            TextContent::Harmless
        } else {
            TextContent::Unknown
        })
    }

    /// Reads the part that begins in the first line, and returns its number of lines.
    fn read_part(&mut self, lines: &[PastedLine]) -> usize {
        let line = &lines[0];
        let text = line.text.as_str();
        let previous = self.previous.take();
        self.draft.place = format!("line {} of {}", line.number, self.source);
        if text.is_empty() {
            self.pcs.note_end_of_block();
            return 1;
        }
        if lines::is_omission(text) {
            self.read_omission(previous);
            return 1;
        }
        let block =
            self.read_block(lines).or_else(|| self.read_command(lines)).or_else(|| self.read_listing(lines));
        let Some((count, result)) = block else {
            self.read_other(line, previous);
            return 1;
        };
        if let Err(subject) = result {
            self.add_unread(line, subject);
        }
        count
    }

    fn add_unread(&mut self, line: &PastedLine, subject: UnreadSubject) {
        self.statements += 1;
        // Only a command is quoted. Any other line may be the rest of a password.
        let command = indirect::from_program(line.command().unwrap_or(&line.text));
        let quote =
            command.map(|text| format!(" (`{}`)", crate::quote::command_start(text))).unwrap_or_default();
        self.draft.add_unread(format!("line {} of {}{quote}", line.number, self.source), subject);
    }

    /// Handles a line such as `...`, which stands for something that the writer has left out.
    fn read_omission(&mut self, previous: Option<UnreadSubject>) {
        if self.pcs.decides_placement() || self.crm.is_after_statement() {
            self.draft.note_skipped_placement();
        }
        self.pcs.note_omission(self.draft);
        self.crm.note_omission();
        self.draft.status.lists_all_resources = false;
        if let Some(subject) = previous {
            self.draft.leave_out(subject);
        }
    }

    /// Ends the output of a command.
    fn end_output(&mut self) {
        std::mem::take(&mut self.pcs).finish(self.draft);
        std::mem::take(&mut self.crm).finish(self.draft, &self.output);
        self.output = CommandOutput::default();
    }

    /// Reads XML, JSON, or a section of corosync.conf.
    fn read_block(&mut self, lines: &[PastedLine]) -> Option<(usize, Understood)> {
        let first = lines[0].text.as_str();
        let (count, result) = if corosync::begins_section(first) {
            let (count, text) = lines::corosync_section(lines);
            let is_read = self.draft.corosync.add_section(text);
            (count, if is_read { Ok(()) } else { Err(UnreadSubject::Other) })
        } else if regex!(r"^<(?:\?xml|[a-z][a-z_-]*(?:\s+[\w-]+=|\s*/?>|$))").is_match(first) {
            let (count, text) = lines::xml(lines);
            if !xml::is_of_cluster(&text) {
                return Some((count, Ok(())));
            }
            self.pcs.end_section(self.draft);
            let result = xml::read(self.draft, self.source, &text);
            if self.output.is_filtered {
                self.draft.leave_out(UnreadSubject::Part(ConfigPart::Devices));
            }
            (count, result)
        } else if regex!(r#"^\{\s*(?:"|$)"#).is_match(first) && !lines[0].is_log {
            let (count, text) = lines::json(lines);
            let Some(result) = json::read(self.draft, &text, &self.output) else {
                return Some((count, Ok(())));
            };
            (count, result)
        } else {
            return None;
        };
        self.statements += 1;
        Some((count, result))
    }

    /// Reads a command of a shell, or a statement of crmsh.
    fn read_command(&mut self, lines: &[PastedLine]) -> Option<(usize, Understood)> {
        let line = &lines[0];
        if self.crm_input_end.take_if(|end| *end == line.text).is_some() {
            return Some((1, Ok(())));
        }
        let command = line.command();
        let body = command.unwrap_or(&line.text);
        // A statement of crmsh, such as `primitive bmc stonith:fence_ipmilan`.
        if line.has_crm_prompt()
            || self.crm_input_end.is_some()
            || !line.is_log && self.crm.begins_statement(self.draft, body, &lines[1..])
        {
            self.pcs.end_section(self.draft);
            let (count, text) = lines::statement(lines, body, true);
            self.statements += 1;
            let result = self.crm.read(self.draft, self.source, &text, &mut self.output);
            self.previous = crm::subject(self.draft, &text);
            return Some((count, result));
        }
        // A new command ends the output of the last one.
        if command.is_some() && !line.text.starts_with('#') || commands::is_tool_call(body) {
            self.end_output();
        }
        // `NAME=VALUE` sets a variable of the shell, unless it is within a listing of pcs.
        if !self.pcs.is_open()
            && let Some([name, value]) = lines::assignment(body)
        {
            self.set_variable(name, value);
        }
        self.follow_control_flow(body);

        // A command of another program is skipped. It counts as unread if it has options of fencing.
        if !commands::is_tool_call(body)
            && (line.is_log || lines::has_time(body) || !indirect::has_command(body))
        {
            let is_prompt = command.is_some() && !line.is_log;
            if is_prompt && regex!(r"pcmk_\w+=|stonith (?:create|update|level)|stonith-\w+=").is_match(body) {
                let (count, _) = lines::statement(lines, body, false);
                return Some((count, Err(UnreadSubject::Other)));
            }
            return is_prompt.then_some((1, Ok(())));
        }
        Some(self.read_calls(lines, body))
    }

    /// Follows the keywords of a shell far enough to know which commands and variables are uncertain.
    fn follow_control_flow(&mut self, text: &str) {
        if let Some(found) = regex!(r"\b(?:for|read(?: -r)?) (\w+)(?: in |;|$)").captures(text) {
            self.variables.remove(&found[1]);
        }

        let keyword = regex!(r"(?:^|; *)(?:(then|else|fi|esac)\b|(case) \S+ in\b)");
        for (_, [word]) in keyword.captures_iter(text).map(|found| found.extract()) {
            if word == "else" || word == "then" && text.starts_with("elif ") {
                self.branches.last_mut().into_iter().for_each(|is_alternative| *is_alternative = true);
            } else if word == "then" || word == "case" {
                self.branches.push(word == "case");
            } else {
                self.branches.pop();
            }
        }
    }

    /// Reads a line with one or more calls of the cluster's tools. `body` is that line without its prompt.
    fn read_calls(&mut self, lines: &[PastedLine], body: &str) -> (usize, Understood) {
        let line = &lines[0];
        self.has_planned_calls |= line.command().is_none();
        // After these verbs, the next lines may hold more options.
        let is_open_ended =
            regex!(r" (?:create|update|set|enable|setup|primitive|property) +\S").is_match(body);
        let (count, text) = lines::statement(lines, body, is_open_ended);
        let here_document = regex!(r#"\bcrm .*<<-? *['"]?(\w+)"#).captures(&text);
        self.crm_input_end = here_document.map(|found| found[1].to_owned());

        let mut is_unread = indirect::has_other_change(&text);
        let mut result = Ok(());
        for command in words::shell_commands(&text, &self.variables) {
            if command.is_cut {
                let place = self.draft.place.clone();
                self.draft
                    .remark(format!("In {place}, a `;` outside quotes ends the command, as in a shell."));
            }
            is_unread |= indirect::has_changing_call(&command.piped_to);
            let Some(outcome) = commands::run(self.draft, self.source, &command) else {
                let only_prints = command.piped_to.is_empty()
                    && regex!(r"^\s*(?:echo|printf|man) [^`(]*$").is_match(&command.text);
                is_unread |= !only_prints && indirect::has_changing_call(command.text.trim());
                continue;
            };
            is_unread |= outcome.changes_cluster && self.branches.contains(&true);
            self.statements += usize::from(outcome.changes_cluster);
            self.output = outcome.output;
            self.previous = outcome.subject;
            result = result.and(outcome.result);
        }
        (count, if is_unread { result.and(Err(UnreadSubject::Other)) } else { result })
    }

    /// Remembers a variable whose value is one plain word, and forgets one that gets any other value.
    fn set_variable(&mut self, name: &str, text: &str) {
        let command = words::shell_commands(text, &self.variables).swap_remove(0);
        let words = words::split(&command.text).unwrap_or_default();
        match &words[..] {
            [value] if value.len() <= VARIABLE_BYTES_MAX && !value.contains(['"', '\'', '`', '(']) => {
                self.variables.insert(name.to_owned(), value.clone());
            }
            _ => drop(self.variables.remove(name)),
        }
    }

    /// Reads a line that pcs, crm_mon or sbd has printed.
    fn read_listing(&mut self, lines: &[PastedLine]) -> Option<(usize, Understood)> {
        let line = &lines[0];
        let text = line.text.as_str();
        let found = if sbd::is_sbd_line(text) {
            self.pcs.end_section(self.draft);
            self.draft.read_sbd_line(&self.draft.place.clone(), text, &line.original);
            (1, Ok(()))
        } else if self.draft.status.read_line(text, self.output.is_filtered) {
            self.pcs.end_section(self.draft);
            (1, Ok(()))
        } else if line.is_log && !lines::begins_statement(text) {
            return None;
        } else {
            let (count, text) = lines::printed_line(lines);
            let result = self.pcs.read_line(self.draft, line.indent, &text, &self.output)?;
            self.previous = self.pcs.subject();
            (count, result)
        };
        self.statements += 1;
        Some(found)
    }

    /// Handles a line that no reader knows. Most such lines are prose, or the output of other programs.
    fn read_other(&mut self, line: &PastedLine, previous: Option<UnreadSubject>) {
        let text = line.text.as_str();
        let is_in_listing = self.pcs.decides_placement()
            || self.crm.is_after_statement()
            || crm::resembles_statement(text)
            || listing::is_label(text);
        self.crm.note_other_line();
        if line.is_log || lines::has_time(text) {
            return self.pcs.end_section(self.draft);
        }
        self.draft.find_version(self.source, text);
        // A cluster property may stand alone, as in `stonith-enabled: false` or in the output of
        // `crm_attribute`.
        let property =
            regex!(r#"^([a-z-]+)(?:=|: )"?([^\s"]+)"?(?: \\)?$|^scope=crm_config +name=(\S+) +value=(\S+)$"#);
        if let Some((_, [name, value])) = property.captures(text).map(|found| found.extract::<2>())
            && xml::is_property(name)
            && value != "(null)"
        {
            self.statements += 1;
            return self.draft.cib.set_property(name, value);
        }
        // The line counts as unread if it is within a section of pcs that matters, if it looks like the rest
        // of the line before (a pair or a single word), or if it has an option of fencing.
        let is_like_rest = regex!(r"^\S*\s*\S+=|^[a-z\d][^\s]*[^\s:.,!?]$").is_match(text);
        let is_shell_or_greeting = line.is_assignment
            || regex!(
                r"^(?:(?:export|echo) |(?:then|else|fi|do|done|esac|exit|quit|reboot|thanks|regards)$)"
            )
            .is_match(text);
        let continued = if is_like_rest && !is_shell_or_greeting { previous } else { None };
        let is_prose = indirect::is_sentence(text) && !text.contains(": ") && !text.contains('=');
        let subject = self.pcs.subject_at(line.indent).filter(|_| !is_prose).or(continued);
        let matters =
            regex!(r"pcmk_\w+=|(?:stonith|fencing)-[a-z-]+=|class=.?stonith|stonith:[a-z]").is_match(text);
        if subject.is_none() && !matters && is_in_listing && !is_prose && !is_shell_or_greeting {
            self.draft.note_skipped_placement();
        }
        match subject {
            Some(subject) => self.add_unread(line, subject),
            None if matters => self.add_unread(line, UnreadSubject::Other),
            None if !self.pcs.holds(line.indent) => self.pcs.end_section(self.draft),
            None => {}
        }
    }
}

/// Returns whether a line is a command that prints the state or the configuration. A comment below it may be its output.
fn asks_for_output(line: &PastedLine) -> bool {
    !line.is_comment
        && regex!(r"\b(?:status|config|show|history|crm_mon|stonith_admin)\b").is_match(&line.text)
}
