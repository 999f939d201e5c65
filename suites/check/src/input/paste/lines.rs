//! Undoes what terminals, mail and Markdown do to lines, and finds the lines that belong together.

use std::collections::BTreeSet;

use fencelab_base::encoding::to_utf8;
use fencelab_base::text::{Continuation, LineFormat, PrintedText, ShellPrompt, TextNotes, without_codes};
use regex::regex;

use crate::input::{commands, corosync, crm, indirect, pcs, sbd, xml};

/// The most lines over which a quoted value may be wrapped.
const QUOTE_LINES_MAX: usize = 8;
/// In a longer statement, open quotes are not looked for.
const QUOTE_BYTES_MAX: usize = 1 << 16;
/// After this number of `#` within quotes, a comment is not looked for.
const QUOTED_MARKS_MAX: usize = 8;

/// A line of a paste.
pub(in crate::input) struct PastedLine {
    pub(in crate::input) number: usize,
    /// The width of its indentation, with the marks that quote it in a mail.
    pub(in crate::input) indent: usize,
    /// Its content without the indentation.
    pub(in crate::input) text: String,
    /// The line as its program has printed it.
    pub(super) original: String,
    pub(super) is_log: bool,
    /// Whether it is a comment of a script. Elsewhere, `#` is the prompt of root.
    pub(super) is_comment: bool,
    /// Whether it sets a variable of the shell, and so is no option of the command before it.
    pub(super) is_assignment: bool,
}

impl PastedLine {
    /// Returns what follows the prompt, if the line has one.
    pub(super) fn command(&self) -> Option<&str> {
        let text = self.text.as_str();
        let is_variable = regex!(r"^\$[\w{(]").is_match(text) && !commands::is_tool_call(&text[1..]);
        // A pattern that pcs prints may end with `$`, as a prompt does.
        if is_variable || pcs::listing::is_label(text) {
            return None;
        }

        // These prompts need no blank after them: `crm(live)configure#`, `[root@n1 ~]#`, `root@n1:~#`,
        // `n1:~ #`, and `#` or `$` alone.
        let joined = regex!(
            r"^(?:crm\([^)]*\)[\w ]*#|(?:\[[^\]]*@[^\]]*\]|[\w.-]+@[\w.:~/-]+ ?)[#$]|[\w.@-]+:[~/][\w./-]* ?[#>]|[#$])"
        );
        let prompt_length = match joined.find(text) {
            Some(prompt) => prompt.end(),
            None => ShellPrompt::find(text.as_bytes())?.length,
        };
        Some(text.get(prompt_length..)?.trim_start())
    }

    pub(super) fn has_crm_prompt(&self) -> bool {
        self.text.starts_with("crm(") && self.command().is_some()
    }

    fn begins_part(&self) -> bool {
        self.is_log
            || self.is_assignment
            || self.command().is_some()
            || begins_statement(&self.text)
            || is_omission(&self.text)
    }
}

/// Returns whether a line clearly begins something that a reader knows.
pub(super) fn begins_statement(text: &str) -> bool {
    pcs::listing::is_label(text)
        || crm::is_clear_statement(text)
        || commands::is_tool_call(text)
        || sbd::is_sbd_line(text)
        || corosync::begins_section(text)
}

/// Returns whether a line stands for lines that were left out.
pub(super) fn is_omission(text: &str) -> bool {
    regex!(r"(?i)^[\[(<#* -]*(?:\.{3,}|…|(?:\. ){2,}\.|\W*(?:snip(?:ped)?|(?:output )?(?:omitted|truncated)))[\])>#*. -]*$")
        .is_match(text)
}

/// Returns whether a line begins with a time, as those of all logs do.
pub(in crate::input) fn has_time(text: &str) -> bool {
    regex!(r"^.{0,16}\d\d:\d\d:\d\d[ .+,Z\]-]").is_match(text)
}

/// The lines of configurations, for the common reader of text.
struct ConfigLines;

impl LineFormat for ConfigLines {
    fn begins_record(&self, line: &[u8]) -> bool {
        let text = String::from_utf8_lossy(line);
        let after_prompt = ShellPrompt::find(line).and_then(|prompt| text.get(prompt.length..));
        begins_statement(after_prompt.unwrap_or(&text).trim())
    }

    fn continues(&self, previous: &[u8], line: &[u8]) -> Continuation {
        // A line may have been wrapped if it has pairs, and the next one begins with a pair or is a single
        // word. Lines of logs and of XML are never joined.
        let (previous, line) = (String::from_utf8_lossy(previous), String::from_utf8_lossy(line));
        let is_open =
            previous.contains('=') && previous.trim().contains(' ') && !previous.trim_end().ends_with('\\');
        let is_rest = regex!(r"^ ?(?:(?:\S+ )?\S*=|[a-z\d(][^\s]*\s*$)").is_match(&line);
        if is_open
            && is_rest
            && !line.trim_start().starts_with("# ")
            && !has_time(&previous)
            && !has_time(&line)
            && !previous.trim_end().ends_with('>')
        {
            Continuation::Possibly
        } else {
            Continuation::Never
        }
    }
}

/// Returns the lines of a text that are not blank, and notes on what was done to them.
///
/// The start and the end of a code block are lines with an empty text.
pub(super) fn read(source: &str, bytes: &[u8]) -> (Vec<PastedLine>, TextNotes) {
    let bytes = to_utf8(bytes);
    let end = if bytes.contains(&b'\n') { b'\n' } else { b'\r' };
    let printed = PrintedText::read(&bytes, &ConfigLines);
    // The common reader removes the indentation, which here shows what belongs to what.
    let mut raw = (1..).zip(bytes.split(|byte| *byte == end));
    let mut last_number = 0;
    let mut indent = 0;
    let mut lines = Vec::new();
    for line in &printed.lines {
        if last_number < line.number {
            let found = raw.find(|(number, _)| *number == line.number);
            last_number = line.number;
            indent = found.map_or(0, |(_, raw)| indentation(raw));
        }
        let original = String::from_utf8_lossy(&line.bytes).trim_end().to_owned();
        if original.trim_start_matches([' ', '\t', '>']).is_empty() {
            continue;
        }
        let text = without_comment(&without_markup(&original)).to_owned();
        lines.push(PastedLine {
            number: line.number,
            indent,
            text,
            original,
            is_log: false,
            is_comment: false,
            is_assignment: false,
        });
    }
    mark_comments(source, &mut lines);
    mark_assignments(&mut lines);
    (lines, printed.notes)
}

fn indentation(line: &[u8]) -> usize {
    let line = without_codes(line);
    let line = String::from_utf8_lossy(&line);
    let margin = line.chars().take_while(|c| matches!(c, ' ' | '\t' | '>' | '\u{a0}'));
    margin.map(|c| if c == '\t' { 8 } else { 1 }).sum()
}

fn without_markup(line: &str) -> String {
    let line = regex!(r"</?(?:pre|code|details|summary)>").replace_all(line, "");
    let text = line.trim_start_matches([' ', '\t', '>']);
    // A sentence may quote the command that has created a device. Other commands in sentences are often mere advice.
    let quoted = regex!(r"^[A-Z][\w ,']*(?::? `|: )((?:sudo )?pcs [^`]*stonith create [^`]*)").captures(text);
    let text = quoted.and_then(|found| found.get(1)).map_or(text, |command| command.as_str());
    if regex!(r"^(?:```|~~~)[\w-]*$|^\{(?:code|noformat)[^}]*\}$").is_match(text) {
        return String::new();
    }
    let text = if text.starts_with('`') { text.trim_matches('`') } else { text.trim_end_matches("```") };
    let text = if text.starts_with("\\*") || text.starts_with("\\#") { &text[1..] } else { text };
    // Word processors and web pages replace quotes and dashes.
    text.replace(['“', '”'], "\"")
        .replace(['‘', '’'], "'")
        .replace(" –", " --")
        .replace("\\_", "_")
        .trim()
        .to_owned()
}

/// Removes a comment after a statement or an option. After other words, `#` may end a prompt.
fn without_comment(text: &str) -> &str {
    let mut starts =
        regex!(r"\s+#(?:\s|$)").find_iter(text).take(QUOTED_MARKS_MAX).map(|mark| &text[..mark.start()]);
    starts
        .find(|start| crate::input::words::split(start).is_some())
        .filter(|start| start.contains('=') || begins_statement(start) || crm::begins_with_keyword(start))
        .unwrap_or(text)
}

/// Decides for each line with a leading `#` whether that begins a comment, or is the prompt of root.
///
/// It is a prompt only before a command that matters, and only if the commands around it have prompts too.
/// Prose and the ends of code blocks limit what is around it.
fn mark_comments(source: &str, lines: &mut [PastedLine]) {
    let is_script = lines.first().is_some_and(|line| line.text.starts_with("#!"))
        || regex!(r"\.(?:sh|bash|crm|pcs|conf)$|(?:^|/)sbd$").is_match(source);
    for block in lines.split_mut(|line| line.text.is_empty() || is_prose(&line.text)) {
        let has_bare_command =
            is_script || is_saved_file(block) || block.iter().any(|line| is_bare_command(&line.text));
        let has_bare_statement = block.iter().any(|line| crm::is_clear_statement(&line.text));
        let is_session = block
            .iter()
            .any(|line| line.text.starts_with('#') && line.command().is_some_and(commands::is_tool_call));

        for line in block.iter_mut().filter(|line| line.text.starts_with('#')) {
            let rest = line.command().unwrap_or_default();
            let is_command = commands::is_tool_call(rest)
                || crm::is_clear_statement(rest) && !has_bare_statement
                || is_session
                    && (indirect::has_command(rest)
                        || regex!(r"^(?:export )?[A-Z][A-Z\d_]*=").is_match(rest));
            // A wrapped rule can begin with an attribute such as `#uname`.
            let is_content = regex!(r"^#(?:uname|kind|id)(?: |$)|-->$").is_match(&line.text)
                || is_omission(&line.text) && !is_script;
            line.is_comment = !is_content && (has_bare_command || !is_command);
        }
    }
}

fn is_prose(text: &str) -> bool {
    indirect::is_sentence(text) && !pcs::listing::is_label(text) && !text.starts_with("Cluster Name:")
}

fn is_bare_command(text: &str) -> bool {
    commands::is_tool_call(text) || regex!(r"^(?:set -[a-z]|(?:fi|done|esac)$)").is_match(text)
}

/// Returns whether the lines hold a configuration that no command before it has printed.
fn is_saved_file(block: &[PastedLine]) -> bool {
    if block.first().is_some_and(|line| corosync::begins_section(&line.text) || line.text.starts_with("SBD_"))
    {
        return true;
    }

    let listing = regex!(r"^(?:Cluster Name:|Resource: .*\(class=)");
    let prints = regex!(r"\b(?:cat|show|config|edit|full)\b|\bcrm(?: conf\w*)?$|<<|\\$");
    let start =
        block.iter().position(|line| crm::is_clear_statement(&line.text) || listing.is_match(&line.text));
    start.is_some_and(|start| {
        !block[..start].iter().filter_map(PastedLine::command).any(|text| prints.is_match(text))
    })
}

/// Returns the name and the rest, if a command begins by setting a variable.
pub(super) fn assignment(text: &str) -> Option<[&str; 2]> {
    Some(regex!(r"^(?:(?:export|local|readonly) )?([A-Za-z_]\w*)=(.*)").captures(text)?.extract().1)
}

/// Marks the lines that set a variable which another line uses.
fn mark_assignments(lines: &mut [PastedLine]) {
    let mut used = BTreeSet::new();
    for line in lines.iter_mut().rev().filter(|line| !line.is_comment) {
        // In `ip=$ip`, an option gets the value of a variable.
        line.is_assignment = assignment(&line.text).is_some_and(|[name, value]| {
            used.contains(name) && !(value.contains('$') && value.contains(name))
        });
        used.extend(regex!(r"\$\{?(\w+)").captures_iter(&line.text).map(|found| found[1].to_owned()));
    }
}

/// Returns a command or statement that begins with `first`, and its number of lines.
///
/// It continues after a backslash, and while a quote is open. One that `is_open_ended` also takes the
/// following lines of options, whose backslashes mail and forums often lose.
pub(super) fn statement(lines: &[PastedLine], first: &str, is_open_ended: bool) -> (usize, String) {
    let options = regex!(
        r"^(?:(?:params|meta|op|attributes|utilization|operations|rule)(?: +(?:monitor|start|stop|\S*=|\S+:|\\)|$)|(?:(?:monitor|start|stop) +)?[a-z][\w.-]*=|--[a-z]+\b)"
    );
    let mut text = first.to_owned();
    let mut count = 1;
    let mut quoted_lines = 0;
    loop {
        let is_continued = text.ends_with('\\');
        let Some(next) = lines.get(count).filter(|next| !next.text.is_empty()) else { break };
        let is_rest = if is_continued {
            !begins_statement(&next.text) && !is_omission(&next.text) || sbd::is_sbd_line(&next.text)
        } else if next.begins_part() {
            false
        } else if quoted_lines < QUOTE_LINES_MAX && text.len() < QUOTE_BYTES_MAX && has_open_quote(&text) {
            quoted_lines += 1;
            true
        } else {
            is_open_ended && options.is_match(&next.text)
        };
        if !is_rest {
            break;
        }
        if is_continued {
            text.pop();
        }
        // After a backslash, a blank is added only for an indented line. The `>` of a mail is no indentation.
        if !is_continued || next.indent > lines[0].indent && !next.original.starts_with('>') {
            text.push(' ');
        }
        text += &next.text;
        count += 1;
    }
    (count, text.strip_suffix('\\').unwrap_or(&text).to_owned())
}

/// Returns whether a text has an `opening` mark that no `closing` mark follows.
fn is_left_open(text: &str, opening: &str, closing: &str) -> bool {
    text.rfind(opening).is_some_and(|start| !text[start..].contains(closing))
}

fn has_open_quote(text: &str) -> bool {
    crate::input::words::split(text.split(" # ").next().unwrap_or(text)).is_none()
}

/// Returns a line that pcs has printed, with the further lines over which its quotes or parentheses are wrapped.
pub(super) fn printed_line(lines: &[PastedLine]) -> (usize, String) {
    let mut text = lines[0].text.clone();
    let mut count = 1;
    for next in lines[1..].iter().take(QUOTE_LINES_MAX) {
        let is_open = text.contains("=\"") && crate::input::words::printed_pairs(&text).is_none();
        // Only these lines have notes in parentheses, such as `(id:away)`.
        let has_notes =
            regex!(r"^(?:Resource|Node|\w+abled on|Constraint|Rule|Expression): |resource (?:pattern )?'")
                .is_match(&text);
        let is_in_note = is_left_open(&text, "(", ")") || next.text.starts_with('(');
        if !(is_open || has_notes && is_in_note) || next.text.is_empty() || next.begins_part() {
            break;
        }
        text.extend([" ", &next.text]);
        count += 1;
    }
    (count, text)
}

/// Returns a section of corosync.conf up to its closing brace, and its number of lines.
pub(super) fn corosync_section(lines: &[PastedLine]) -> (usize, String) {
    let mut text = String::new();
    let mut depth = 0_usize;
    for (count, line) in lines.iter().enumerate() {
        let is_comment = line.text.starts_with('#') && !line.command().is_some_and(commands::is_tool_call);
        if line.text.is_empty() || is_comment {
            continue;
        }
        if count > 0 && line.begins_part() && !is_omission(&line.text) {
            return (count, text);
        }
        text.extend([&line.text, "\n"]);
        depth = (depth + line.text.matches('{').count()).saturating_sub(line.text.matches('}').count());
        if depth == 0 {
            return (count + 1, text);
        }
    }
    (lines.len(), text)
}

/// Returns the XML that begins in the first line, and its number of lines.
pub(super) fn xml(lines: &[PastedLine]) -> (usize, String) {
    let mut text = String::new();
    let mut is_in_tag = false;
    let mut is_in_comment = false;
    for (count, line) in lines.iter().enumerate() {
        let content = line.text.as_str();
        if is_omission(content) && !is_in_comment {
            text += &format!("<{}/>", xml::CUT);
            continue;
        }
        let continues_tag = is_in_tag && !line.begins_part();
        if !(content.is_empty() || content.starts_with('<') || continues_tag || is_in_comment) {
            return (count, text);
        }
        text.extend([content, "\n"]);
        if content.contains(['<', '>']) {
            is_in_tag = is_left_open(content, "<", ">");
        }
        if content.contains("<!--") || content.contains("-->") {
            is_in_comment = is_left_open(content, "<!--", "-->");
        }
    }
    (lines.len(), text)
}

/// Returns the JSON object that begins in the first line, and its number of lines.
pub(super) fn json(lines: &[PastedLine]) -> (usize, String) {
    let mut text = String::new();
    let (mut depth, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    for (count, line) in lines.iter().enumerate() {
        let is_json =
            is_in_string || line.text.is_empty() || line.text.starts_with(['{', '}', '[', ']', '"']);
        if !is_json && line.begins_part() {
            return (count, text);
        }
        let content = line.original.trim_start_matches([' ', '\t', '>']);
        for c in content.chars() {
            match c {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = true,
                '"' => is_in_string = !is_in_string,
                '{' if !is_in_string => depth += 1,
                '}' if !is_in_string => depth = depth.saturating_sub(1),
                _ => {}
            }
        }
        text += content;
        if depth == 0 {
            return (count + 1, text);
        }
    }
    (lines.len(), text)
}
