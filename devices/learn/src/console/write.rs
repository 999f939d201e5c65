//! Writes a learnt console as a `device.toml`.

use std::fmt::Write as _;

use fencelab_transcript::redact::PLACEHOLDER;

use crate::console::model::{
    BootState, ConsoleModel, LearnedCommand, LearnedLogin, LearnedMode, PLUG, PlugTable,
};
use crate::console::read::{ConsoleEvidence, ParsedSession, clearest_login};
use crate::console::template::{AnswerPart, LineTemplate, TemplatePiece, TextPadding};
use crate::description;
use crate::description::{list, quoted};
use crate::device::{LearnOptions, NamedTranscript};
use crate::escape::{escape_controls, literal};
use crate::http::for_plug;
use crate::timing;
use fencelab_devices::Power;
use fencelab_devices::duration;

/// Returns the text of the draft. With `lists_evidence`, it names the transcripts as evidence.
pub(super) fn write(
    read: &ConsoleEvidence,
    found: &ConsoleModel,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
    lists_evidence: bool,
) -> String {
    let writer = ConsoleWriter { found };
    let mut text = description::head(transcripts);
    description::device(&mut text, transcripts, options, lists_evidence, None);
    text.push_str("\n[plant]\n");
    writer.plant(&mut text);
    writer.face(&mut text, read);
    for (index, mode) in found.modes.iter().enumerate() {
        writer.mode(&mut text, index, mode);
    }
    writer.boot_state(&mut text);
    text
}

/// The writer of a console's draft.
struct ConsoleWriter<'a> {
    found: &'a ConsoleModel,
}

impl ConsoleWriter<'_> {
    fn plant(&self, text: &mut String) {
        text.push_str("plugs = [\n");
        for (plug, power) in &self.found.plugs {
            let _ = writeln!(text, "    {{ name = {}, power = \"{power}\" }},", quoted(plug));
        }
        text.push_str("]\n");
        let mut parts = Vec::new();
        for (power, delay) in [(Power::Off, &self.found.off), (Power::On, &self.found.on)] {
            let (_, sentence) = timing::sentence(timing::switching(power), delay);
            let _ = writeln!(text, "# {}.", escape_controls(&sentence));
            parts.push(format!("{power} = \"{}\"", duration::format(timing::value(delay))));
        }
        let _ = writeln!(text, "delay = {{ {} }}", parts.join(", "));
    }

    fn face(&self, text: &mut String, read: &ConsoleEvidence) {
        let found = self.found;
        text.push_str("\n[face.console]\n");
        text.push_str(&line_keys(read));
        let (on, off) = &found.words;
        let mut words = format!("on = {}, off = {}", quoted(on), quoted(off));
        for (key, word) in ["turning-off", "turning-on"].into_iter().zip(&found.turning) {
            if let Some(word) = word {
                let _ = write!(words, ", {key} = {}", quoted(word));
            }
        }
        let _ = writeln!(text, "words = {{ {words} }}");
        text.push_str(&greeting_key(found.login.as_ref()));
        let welcome = self.answer_template(&found.welcome, "plug");
        if !welcome.is_empty() {
            let _ = writeln!(text, "welcome = {}", block(&welcome));
        }
        text.push_str(&login_table(found.login.as_ref(), read));
        self.plug_columns(text);
    }

    /// Writes the table `[face.console.plug]`, with the fixed texts of each plug's row in each list.
    fn plug_columns(&self, text: &mut String) {
        let mut columns = vec![("handle", &self.found.ids)];
        let commands = self.found.modes.iter().flat_map(|mode| &mode.commands);
        if commands.flat_map(|command| &command.say).any(has_roster_row) {
            columns.push(("row", &self.found.rows));
        }
        columns.retain(|(_, texts)| !texts.is_empty());

        if !self.found.tables.is_empty() || !columns.is_empty() {
            text.push_str(
                "\n# The text before and after the power state in each \
                 row of a list.\n[face.console.plug]\n",
            );
            for (name, texts) in columns {
                let texts =
                    self.found.plugs.iter().map(|(plug, _)| texts.get(plug).map_or("", String::as_str));
                let _ = writeln!(text, "{name} = [{}]", list(texts));
            }
            for (index, table) in self.found.tables.iter().enumerate() {
                let when_off = table.behind_off.iter().map(|texts| ("behind_off", texts));
                for (name, texts) in
                    [("before", &table.before), ("behind", &table.behind)].into_iter().chain(when_off)
                {
                    let texts = list(texts.iter().map(|text| text.trim_end_matches('\n')));
                    let _ = writeln!(text, "{name}{} = [{texts}]", index + 1);
                }
            }
        }
    }

    fn boot_state(&self, text: &mut String) {
        let Some(BootState { word, until, place }) = &self.found.boot else { return };
        let source = quoted(&place.to_string());
        let (on, off) = &self.found.words;
        for (name, means, shows) in
            [("power-on", "on", on), ("power-off", "off", off), ("booting", "on", word)]
        {
            let _ = writeln!(
                text,
                "\n[[face.console.state]]\nname = \"{name}\"\nmeans = \"{means}\"\nseen = [{{ shows = {} }}]\nsource = {source}",
                quoted(shows)
            );
        }
        let _ = writeln!(
            text,
            "\n[[face.console.rule]]\non = {{ after = \"on-command\", for = \"{}\", while-power = \"on\" }}\n\
             answer = {{ state = \"booting\" }}\nsource = {source}",
            duration::format(*until)
        );
    }

    fn mode(&self, text: &mut String, index: usize, mode: &LearnedMode) {
        let prompt: String = mode.prompt.iter().map(|piece| self.piece(piece, "plug")).collect();
        let _ = writeln!(text, "\n[[face.console.mode]]\nname = {}", quoted(&name(index)));
        let _ = writeln!(text, "prompt = {}", quoted(&prompt));
        if mode.takes_keys {
            text.push_str("input = \"key\"\n");
        } else if mode.commands.iter().any(|command| command.pattern.is_empty()) {
            text.push_str("empty = \"command\"\n");
        }
        for command in &mode.commands {
            for pattern in self.patterns(command) {
                self.command(text, index, command, &pattern);
            }
        }
    }

    /// Returns whether a client can reach a mode without choosing a plug.
    fn is_open(&self, mode: usize) -> bool {
        let mut reached = vec![0];
        let mut visited = 0;
        while let Some(from) = reached.get(visited).and_then(|index| self.found.modes.get(*index)) {
            for next in from
                .commands
                .iter()
                .filter(|command| !command.pattern.contains(PLUG))
                .filter_map(|command| command.go)
            {
                if !reached.contains(&next) {
                    reached.push(next);
                }
            }
            visited += 1;
        }
        reached.contains(&mode)
    }

    fn command(&self, text: &mut String, mode: usize, command: &LearnedCommand, pattern: &str) {
        text.push_str("\n[[face.console.mode.command]]\n");
        let is_enter = command.pattern.is_empty() && self.found.modes[mode].takes_keys;
        match key(if is_enter { "\r" } else { &command.pattern }) {
            Some(key) => {
                let _ = writeln!(text, "key = {}", quoted(&key));
            }
            None => {
                let _ = writeln!(text, "match = {}", quoted(pattern));
            }
        }
        // A client may type a line before it has chosen a plug, even if the recorded one never did.
        let has_plug = command.pattern.contains(PLUG) || self.found.plugs.len() == 1 || !self.is_open(mode);
        let say = self.answer_template(&command.say, if has_plug { "plug" } else { "(plug or {})" });
        if !say.is_empty() {
            let _ = writeln!(text, "say = {}", block(&say));
        }
        if command.answers_after {
            text.push_str("answers-after = true\n");
        }
        if let Some(absent) = &command.absent {
            let _ = writeln!(text, "absent = {}", block(&literal(absent).replace(PLUG, "{{ asked }}")));
        }
        if let Some(orders) = command.orders {
            let _ = writeln!(text, "orders = \"{}\"", orders.name());
        }
        // A mode is a confirmation if it has only one order, which names no plug and leaves the mode, as
        // `yes` does.
        let is_confirmation = |mode: &LearnedMode| {
            let mut orders = mode.commands.iter().filter(|command| command.orders.is_some());
            let is_answer = |order: &LearnedCommand| order.go.is_some() && !order.pattern.contains(PLUG);
            orders.next().is_some_and(is_answer) && orders.next().is_none()
        };
        // A line that leads to a confirmation counts as its order.
        let leads_to_confirmation =
            command.go.and_then(|go| self.found.modes.get(go)).is_some_and(is_confirmation);
        if command.is_suspect {
            text.push_str(
                "harmless = false  # This command may switch a plug. If it \
                 does, write `orders` in place of this line.\n",
            );
        } else if command.orders.is_none() && !command.ends && !leads_to_confirmation {
            text.push_str(if command.is_read_only {
                "harmless = true\n"
            } else {
                "harmless = false  # No status query used this command. \
                 Write true if it never changes power.\n"
            });
        }
        if let Some(go) = command.go {
            let _ = writeln!(text, "go = {}", quoted(&name(go)));
        }
        if command.ends {
            text.push_str("ends = true\n");
        }
        let _ = writeln!(text, "source = {}", quoted(&command.place.to_string()));
    }

    /// Returns the regular expressions for a typed line. One expression cannot say that two places are equal, so a line with the
    /// plug in several places gets one for each plug.
    fn patterns(&self, command: &LearnedCommand) -> Vec<String> {
        // Spaces around a line are not matched.
        let line = with_any_login(command.pattern.trim());
        // The refusal of a missing plug cannot take the name from the chosen one.
        let is_quoted = command.absent.as_ref().is_some_and(|text| text.contains(PLUG));
        let (open, close) = if is_quoted { ("(?<plug>(?<asked>", "))") } else { ("(?<plug>", ")") };
        let with_plug =
            |plug: &str| line.replacen(PLUG, &format!("{open}{plug}{close}"), 1).replace(PLUG, plug);
        let plugs = || self.found.plugs.iter().map(|(plug, _)| self.word_for(command, plug));
        match &command.only_plug {
            Some(plug) => vec![with_plug(&regex::escape(self.word_for(command, plug)))],
            None if line.matches(PLUG).count() > 1 => {
                plugs().map(|plug| with_plug(&regex::escape(plug))).collect()
            }
            None if plugs().all(|plug| plug.bytes().all(|byte| byte.is_ascii_digit())) => {
                vec![with_plug(r"\d+")]
            }
            None => {
                let with_blanks =
                    plugs().filter(|plug| plug.contains(' ')).map(|plug| regex::escape(plug) + "|");
                vec![with_plug(&(with_blanks.collect::<String>() + r"\S+"))]
            }
        }
    }

    /// Returns the name or the id by which a command chooses a plug.
    fn word_for<'s>(&'s self, command: &LearnedCommand, plug: &'s str) -> &'s str {
        self.found.ids.get(plug).filter(|_| command.has_id).map_or(plug, String::as_str)
    }

    /// Returns the template of an answer. `plug` is the expression by which the template refers to the chosen
    /// plug.
    fn answer_template(&self, parts: &[AnswerPart], plug: &str) -> String {
        let mut text = String::new();
        for part in parts {
            match part {
                AnswerPart::Line(line) => text.push_str(&self.line(line, plug)),
                AnswerPart::Row(table) => text.push_str(&self.row(*table, plug)),
                AnswerPart::Either(parts) => {
                    let [on, off] = parts.each_ref().map(|parts| self.answer_template(parts, plug));
                    let _ = write!(
                        text,
                        "{{% if {plug}.power == \"on\" %}}\n{on}{{% else %}}\n{off}{{% endif %}}\n"
                    );
                }
                AnswerPart::Roster => text.push_str("{% for p in plugs %}{{ p.row }}{% endfor %}\n"),
                AnswerPart::ByPlug { own, usual } => {
                    for (index, (name, parts)) in own.iter().enumerate() {
                        let keyword = if index == 0 { "if" } else { "elif" };
                        let name = serde_json::Value::from(name.as_str());
                        let answer = self.answer_template(parts, plug);
                        let _ = write!(text, "{{% {keyword} {plug}.id == {name} %}}\n{answer}");
                    }
                    let _ =
                        writeln!(text, "{{% else %}}\n{}{{% endif %}}", self.answer_template(usual, plug));
                }
                AnswerPart::Rows(table) => {
                    let part =
                        self.found.tables.get(*table).map(|table| table.plugs.clone()).unwrap_or_default();
                    let has_all_plugs = part == (0..self.found.plugs.len());
                    let row = self.row(*table, "p");
                    text.push_str("{% for p in plugs %}\n");
                    if has_all_plugs {
                        text.push_str(&row);
                    } else {
                        let is_in_table =
                            format!("loop.index > {} and loop.index <= {}", part.start, part.end);
                        let _ = write!(text, "{{% if {is_in_table} %}}\n{row}{{% endif %}}\n");
                    }
                    text.push_str("{% endfor %}\n");
                }
            }
        }
        text
    }

    fn row(&self, index: usize, plug: &str) -> String {
        let Some(PlugTable { behind, behind_off, on, off, .. }) = self.found.tables.get(index) else {
            return String::new();
        };
        let number = index + 1;
        let end = if behind.iter().all(|text| text.is_empty() || text.ends_with('\n')) { "\n" } else { "" };
        let shows = self.power(on, off, plug);
        let when_off = if behind_off.is_some() {
            format!("{plug}.behind_off{number} if {plug}.power == \"off\" else ")
        } else {
            String::new()
        };
        format!("{{{{ {plug}.before{number} }}}}{shows}{{{{ {when_off}{plug}.behind{number} }}}}{end}")
    }

    fn line(&self, line: &LineTemplate, plug: &str) -> String {
        line.iter().map(|piece| self.piece(piece, plug)).collect()
    }

    fn piece(&self, piece: &TemplatePiece, plug: &str) -> String {
        match piece {
            TemplatePiece::Text(text) => literal(text),
            TemplatePiece::Plug(fill) => format!("{{{{ {plug}.id{} }}}}", padding_filter(*fill)),
            TemplatePiece::Id => format!("{{{{ {plug}.handle }}}}"),
            TemplatePiece::RosterRow => format!("{{{{ {plug}.row }}}}"),
            TemplatePiece::Power { on, off } => self.power(on, off, plug),
            TemplatePiece::PowerOf { plug, on, off } => for_plug(plug, &self.power(on, off, "p")),
        }
    }

    /// Returns the template for the power, in the console's usual words or in others.
    fn power(&self, on: &str, off: &str, plug: &str) -> String {
        let (usual_on, usual_off) = &self.found.words;
        let width = on.len();
        for fill in [TextPadding::No, TextPadding::Left(width), TextPadding::Right(width)] {
            if fill.apply(usual_on) == on && fill.apply(usual_off) == off {
                return format!("{{{{ {plug}.shows{} }}}}", padding_filter(fill));
            }
        }
        let quoted = |text: &str| {
            format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
        };
        format!("{{{{ {} if {plug}.power == \"on\" else {} }}}}", quoted(on), quoted(off))
    }
}

/// Returns the keys of `[face.console]` that say how clients reach it, and how it ends and echoes lines.
pub(super) fn line_keys(read: &ConsoleEvidence) -> String {
    let mut text = format!("over = [{}]\n", list(read.carriers.iter().map(|carrier| carrier.name())));
    if read.is_raw {
        text.push_str("negotiates = false\n");
    }
    for (carrier, port) in &read.fixed_ports {
        let _ = writeln!(text, "port.{carrier} = {port}");
    }
    if read.manner.eol != "\r\n" {
        let _ = writeln!(text, "eol = {}", quoted(read.manner.eol));
    }
    if let Some(line) = read.line {
        let _ = writeln!(text, "line = \"{line}\"");
    }
    let _ = writeln!(text, "echo = {}", read.manner.echo);
    text
}

/// Returns the key `greeting`, if the console says anything before its login.
pub(super) fn greeting_key(login: Option<&LearnedLogin>) -> String {
    let greeting = login.map(|login| &login.greeting).filter(|greeting| !greeting.is_empty());
    greeting.map(|greeting| format!("greeting = {}\n", quoted(&literal(greeting)))).unwrap_or_default()
}

/// Returns the table `[face.console.login]`, if the console has a login.
pub(super) fn login_table(login: Option<&LearnedLogin>, read: &ConsoleEvidence) -> String {
    let Some(login) = login else { return String::new() };
    let mut text = "\n[face.console.login]\n".to_owned();
    if let Some(user) = &login.user {
        let _ = writeln!(text, "user = {}", quoted(&literal(user)));
    }
    let _ = writeln!(text, "password = {}", quoted(&literal(&login.password)));
    if !login.mask.is_empty() {
        let _ = writeln!(text, "mask = {}", quoted(&login.mask));
    }
    if let Some((refusal, hangs_up)) = &read.refusals.login {
        let _ = writeln!(text, "refused = {}", quoted(&literal(refusal)));
        if *hangs_up {
            text.push_str("tries = 1\n");
        }
    }
    if read.visits.iter().any(ParsedSession::takes_empty_user) {
        text.push_str("takes-empty-user = true\n");
    }
    if clearest_login(&read.visits).is_some_and(|visit| visit.waits_for_enter) {
        text.push_str("waits-for-enter = true\n");
    }

    // The lab's own user may log in, as well as the recorded ones.
    let names = login.names.iter().map(String::as_str).filter(|name| *name != "lab");
    let _ = writeln!(text, "users = [{}]", list(std::iter::once("lab").chain(names)));
    let is_ssh = |carrier| carrier == fencelab_devices::ConsoleCarrier::Ssh;
    if read.visits.iter().any(|visit| is_ssh(visit.carrier) && !visit.login.is_empty()) {
        text.push_str("asks-over-ssh = true\n");
    }
    text
}

fn has_roster_row(part: &AnswerPart) -> bool {
    match part {
        AnswerPart::Line(line) => line.contains(&TemplatePiece::RosterRow),
        AnswerPart::ByPlug { usual, .. } => usual.iter().any(has_roster_row),
        other => *other == AnswerPart::Roster,
    }
}

/// Returns the pattern of a line. In one such as `login admin ********`, the user and the password may be any.
pub(super) fn with_any_login(line: &str) -> String {
    let Some((before, behind)) = line.split_once(PLACEHOLDER) else { return regex::escape(line) };
    let command = before
        .strip_suffix(' ')
        .and_then(|rest| rest.rsplit_once(' '))
        .filter(|(_, user)| user.starts_with(char::is_alphabetic));
    let before =
        command.map_or_else(|| regex::escape(before), |(command, _)| regex::escape(command) + r" \S+ ");
    format!("{before}.+{}", with_any_login(behind))
}

fn padding_filter(fill: TextPadding) -> String {
    match fill {
        TextPadding::No => String::new(),
        TextPadding::Left(width) => format!("|left({width})"),
        TextPadding::Right(width) => format!("|right({width})"),
    }
}

pub(super) fn name(mode: usize) -> String {
    if mode == 0 { "top".to_owned() } else { format!("mode-{}", mode + 1) }
}

/// Returns a control character as `device.toml` writes it.
pub(super) fn key(pattern: &str) -> Option<String> {
    let mut chars = pattern.chars();
    let c = chars.next().filter(|c| c.is_ascii_control() && *c != PLUG)?;
    if chars.next().is_some() {
        return None;
    }
    // In caret notation, the letter differs from its control character in bit 6.
    u8::try_from(c).ok().map(|byte| format!("^{}", char::from(byte ^ 0x40)))
}

/// Formats a text of several lines as a readable TOML string.
fn block(text: &str) -> String {
    let plain = |c: char| c == '\n' || !c.is_control();
    if text.matches('\n').count() < 2 || !text.chars().all(plain) {
        return quoted(text);
    }
    // TOML allows up to two quotes in a row, also just before the closing ones.
    let text = text.replace('\\', "\\\\").replace("\"\"\"", "\"\"\\\"");
    format!("\"\"\"\n{text}\"\"\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_keeps_the_quotes_at_its_end() {
        for count in 0..7 {
            let text = format!("one\ntwo\\\n{}", "\"".repeat(count));
            let table: toml::Table = format!("text = {}", block(&text)).parse().unwrap();
            assert_eq!(table["text"].as_str(), Some(text.as_str()));
        }
    }
}
