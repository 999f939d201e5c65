//! Writes a learnt console as a `device.toml`.

use std::fmt::Write as _;

use fencelab_devices::{ConsoleCarrier, Power};
use fencelab_transcript::redact::PLACEHOLDER;
use toml_edit::{Table, Value};

use crate::console::model::{
    BootState, ConsoleModel, LearnedCommand, LearnedLogin, LearnedMode, PLUG, PlugTable,
};
use crate::console::read::{ConsoleEvidence, ParsedSession, clearest_login};
use crate::console::template::{AnswerPart, LineTemplate, TemplatePiece, TextPadding};
use crate::description::{self, Description};
use crate::device::{LearnOptions, NamedTranscript};
use crate::escape::literal;
use crate::http::for_plug;
use crate::timing;
use crate::values::{self, TableEdits, block, braces, dotted, false_because, introduced, list, pairs, table};

pub(super) fn write<'a>(
    read: &ConsoleEvidence,
    found: &ConsoleModel,
    transcripts: &'a [NamedTranscript],
    options: &LearnOptions,
) -> Description<'a> {
    let mut plant = table! { "plugs" => description::plugs(found.plugs.clone()) };
    for (power, delay) in [(Power::Off, &found.off), (Power::On, &found.on)] {
        timing::add_delay(&mut plant, &power.to_string(), timing::switching(power), delay);
    }
    let device = description::device(transcripts, options, None);
    Description { transcripts, device, plant, face: ("console", ConsoleWriter { found }.face(read)) }
}

/// The writer of a console's draft.
struct ConsoleWriter<'a> {
    found: &'a ConsoleModel,
}

impl ConsoleWriter<'_> {
    fn face(&self, read: &ConsoleEvidence) -> Table {
        let ConsoleModel { words: (on, off), turning: [turning_off, turning_on], login, .. } = self.found;
        let greeting = login.as_ref().map(|login| &login.greeting).filter(|greeting| !greeting.is_empty());
        let mut face = table! {
            "over" => list(read.carriers.iter().map(|carrier| carrier.name())),
            "negotiates" => read.is_raw.then_some(false),
            "port" => dotted(pairs(read.fixed_ports.clone())),
            "eol" => (read.manner.eol != "\r\n").then_some(read.manner.eol),
            "line" => read.line.map(|line| line.to_string()),
            "echo" => read.manner.echo,
            "words" => braces! {
                "on" => on, "off" => off, "turning-off" => turning_off.as_ref(), "turning-on" => turning_on.as_ref()
            },
            "greeting" => greeting.map(|greeting| literal(greeting)),
            "welcome" => self.answer(&self.found.welcome, "plug"),
            "login" => login.as_ref().map(|login| login_table(login, read)),
            "plug" => self.plug_columns(),
            "mode" => Vec::from_iter((0..self.found.modes.len()).map(|index| self.mode(index))),
        };
        if let Some(boot) = &self.found.boot {
            self.add_boot_state(&mut face, boot);
        }
        face
    }

    /// Returns the table `[face.console.plug]`, with the fixed texts of each plug's row in each list.
    fn plug_columns(&self) -> Option<Table> {
        let mut by_plug = vec![("handle", &self.found.ids)];
        let commands = self.found.modes.iter().flat_map(|mode| &mode.commands);
        if commands.flat_map(|command| &command.say).any(has_roster_row) {
            by_plug.push(("row", &self.found.rows));
        }

        let mut columns = Table::new();
        for (name, texts) in by_plug.into_iter().filter(|(_, texts)| !texts.is_empty()) {
            let texts = self.found.plugs.iter().map(|(plug, _)| texts.get(plug).map_or("", String::as_str));
            columns.set(name, list(texts));
        }
        for (number, table) in (1..).zip(&self.found.tables) {
            let when_off = table.behind_off.iter().map(|texts| ("behind_off", texts));
            for (name, texts) in
                [("before", &table.before), ("behind", &table.behind)].into_iter().chain(when_off)
            {
                columns.set(
                    &format!("{name}{number}"),
                    list(texts.iter().map(|text| text.trim_end_matches('\n'))),
                );
            }
        }
        let comment = "The text before and after the power state in each row of a list.";
        (!columns.is_empty()).then(|| introduced(comment, columns))
    }

    fn add_boot_state(&self, face: &mut Table, BootState { word, until, place }: &BootState) {
        let (on, off) = &self.found.words;
        let states = [("power-on", "on", on), ("power-off", "off", off), ("booting", "on", word)]
            .map(|(name, means, shows)| description::state(name, means, table! { "shows" => shows }, place));
        face.set("state", Vec::from(states));
        let rule = table! {
            "on" => braces! { "after" => "on-command", "for" => *until, "while-power" => "on" },
            "answer" => braces! { "state" => "booting" },
            "source" => place,
        };
        face.set("rule", vec![rule]);
    }

    fn mode(&self, index: usize) -> Table {
        let mode = &self.found.modes[index];
        let mut commands = Vec::new();
        for command in &mode.commands {
            commands
                .extend(self.patterns(command).iter().map(|pattern| self.command(index, command, pattern)));
        }
        let takes_empty_line =
            !mode.takes_keys && mode.commands.iter().any(|command| command.pattern.is_empty());
        table! {
            "name" => name(index),
            "prompt" => self.line(&mode.prompt, "plug"),
            "input" => mode.takes_keys.then_some("key"),
            "empty" => takes_empty_line.then_some("command"),
            "command" => commands,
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

    fn command(&self, mode: usize, command: &LearnedCommand, pattern: &str) -> Table {
        let is_enter = command.pattern.is_empty() && self.found.modes[mode].takes_keys;
        let key = key(if is_enter { "\r" } else { &command.pattern });
        // A client may type a line before it has chosen a plug, even if the recorded one never did.
        let has_plug = command.pattern.contains(PLUG) || self.found.plugs.len() == 1 || !self.is_open(mode);
        table! {
            "match" => key.is_none().then(|| values::pattern(pattern)),
            "key" => key,
            "say" => self.answer(&command.say, if has_plug { "plug" } else { "(plug or {})" }),
            "answers-after" => command.answers_after.then_some(true),
            "absent" => command.absent.as_ref().map(|text| block(&literal(text).replace(PLUG, "{{ asked }}"))),
            "orders" => command.orders.map(|orders| orders.name()),
            "harmless" => self.harmless(command),
            "go" => command.go.map(name),
            "ends" => command.ends.then_some(true),
            "source" => &command.place,
        }
    }

    fn harmless(&self, command: &LearnedCommand) -> Option<Value> {
        // A line that leads to a confirmation counts as its order.
        let leads_to_confirmation =
            command.go.and_then(|go| self.found.modes.get(go)).is_some_and(is_confirmation);
        if command.is_suspect {
            Some(false_because(
                "This command may switch a plug. If it does, write `orders` in place of this line.",
            ))
        } else if command.orders.is_some() || command.ends || leads_to_confirmation {
            None
        } else if command.is_read_only {
            Some(true.into())
        } else {
            Some(false_because("No status query used this command. Write true if it never changes power."))
        }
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

    /// Returns the template of an answer as a value, unless it is empty.
    fn answer(&self, parts: &[AnswerPart], plug: &str) -> Option<Value> {
        let template = self.answer_template(parts, plug);
        (!template.is_empty()).then(|| block(&template))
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

/// Returns whether a mode has only one order, which names no plug and leaves the mode, as `yes` does.
fn is_confirmation(mode: &LearnedMode) -> bool {
    let mut orders = mode.commands.iter().filter(|command| command.orders.is_some());
    orders.next().is_some_and(|order| order.go.is_some() && !order.pattern.contains(PLUG))
        && orders.next().is_none()
}

/// Returns the table `[face.console.login]`.
fn login_table(login: &LearnedLogin, read: &ConsoleEvidence) -> Table {
    let refusal = read.refusals.login.as_ref();
    // The lab's own user may log in, as well as the recorded ones.
    let names = login.names.iter().map(String::as_str).filter(|name| *name != "lab");
    let asks_over_ssh =
        read.visits.iter().any(|visit| visit.carrier == ConsoleCarrier::Ssh && !visit.login.is_empty());
    table! {
        "user" => login.user.as_deref().map(literal),
        "password" => literal(&login.password),
        "mask" => (!login.mask.is_empty()).then_some(&login.mask),
        "refused" => refusal.map(|(text, _)| literal(text)),
        "tries" => refusal.is_some_and(|(_, hangs_up)| *hangs_up).then_some(1_u8),
        "takes-empty-user" => read.visits.iter().any(ParsedSession::takes_empty_user).then_some(true),
        "waits-for-enter" => clearest_login(&read.visits).is_some_and(|it| it.waits_for_enter).then_some(true),
        "users" => list(std::iter::once("lab").chain(names)),
        "asks-over-ssh" => asks_over_ssh.then_some(true),
    }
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
