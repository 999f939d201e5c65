//! Applies a command of a shell: pcs, crm, sbd, or one of Pacemaker's own tools.

use regex::regex;

use super::cib::set_value;
use super::draft::{InputDraft, Understood, UnreadSubject};
use super::words::{self, ShellCommand};
use super::{crm, harmless, pcs, xml};
use crate::ClusterTool;
use crate::gaps::ConfigPart;

/// What is known about the output of a command.
#[derive(Clone, Copy, Default)]
pub(super) struct CommandOutput {
    /// The parts that it lists in full.
    pub(super) shows: &'static [ConfigPart],
    /// Whether it is a selection of lines.
    pub(super) is_filtered: bool,
    /// Whether it is about some objects only.
    pub(super) is_selective: bool,
}

/// What a command has done.
pub(super) struct CommandOutcome {
    pub(super) result: Understood,
    pub(super) output: CommandOutput,
    /// What the next line would be about, if it turns out to hold further options of this command.
    pub(super) subject: Option<UnreadSubject>,
    pub(super) changes_cluster: bool,
}

impl CommandOutcome {
    pub(super) fn changed(result: Understood) -> Self {
        Self { result, output: CommandOutput::default(), subject: None, changes_cluster: true }
    }

    /// Returns the outcome of a command that changes nothing about fencing.
    pub(super) fn printed(shows: &'static [ConfigPart]) -> Self {
        let output = CommandOutput { shows, ..CommandOutput::default() };
        Self { result: Ok(()), output, subject: None, changes_cluster: false }
    }

    /// Returns the outcome of a command that is not applied.
    pub(super) fn unread_unless(is_harmless: bool) -> Self {
        if is_harmless { Self::printed(&[]) } else { Self::changed(Err(UnreadSubject::Other)) }
    }

    /// Returns the outcome of a command that prints some objects only.
    pub(super) fn selected() -> Self {
        let mut outcome = Self::printed(&[]);
        outcome.output.is_selective = true;
        outcome
    }
}

/// Matches a call such as `2. sudo /usr/sbin/pcs stonith ...`, and captures the name of the tool. The mark of
/// a list or a keyword of the shell, `sudo`, and the folder are optional.
fn tool_call() -> &'static regex::Regex {
    regex!(
        r"^(?:(?:\d+[.)]?\s+|[*-] |if |then |do |time )?(?:sudo(?: -\w+)* +)?(?:/[\w/]*/)?)(pcs|crm|sbd|crm_attribute|crm_resource|cibadmin|stonith_admin|crm_mon) +[a-z'\x22\\-]"
    )
}

/// Returns whether a line without its prompt runs one of the tools.
pub(super) fn is_tool_call(text: &str) -> bool {
    tool_in(text).is_some()
}

/// Returns the name of the tool that a line runs.
pub(super) fn tool_in(text: &str) -> Option<regex::Match<'_>> {
    let tool = tool_call().captures(text)?.get(1)?;
    // A sentence can begin with the name of a tool, too.
    let prose = regex!(
        r"^ +(?:is|was|has|does|did|can|will|and|or|to|on|in|for|with|says|shows|reports|commands?|shell|version|output|-)(?:[ :,.]|$)"
    );
    let is_sentence = prose.is_match(&text[tool.end()..]) || tool.as_str() == "sbd" && !text.contains(" -d");
    (!is_sentence).then_some(tool)
}

/// Applies a command. Returns `None` if it runs another program.
pub(super) fn run(draft: &mut InputDraft, source: &str, command: &ShellCommand) -> Option<CommandOutcome> {
    let text = command.text.trim();
    let tool = tool_in(text)?;
    let Some(words) = words::split(&text[tool.end()..]) else {
        // A quote is not closed. The command counts as unread only if it may configure something.
        let matters = text.contains('=')
            || !harmless::is_call(tool.as_str(), &Vec::from_iter(text[tool.end()..].split_whitespace()));
        return matters.then(|| CommandOutcome::changed(Err(UnreadSubject::Part(ConfigPart::Devices))));
    };
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match tool.as_str() {
        "pcs" => draft.tool = Some(ClusterTool::Pcs),
        "crm" => draft.tool = Some(ClusterTool::Crmsh),
        _ => {}
    }
    let mut outcome = match tool.as_str() {
        "pcs" => pcs::commands::run(draft, &words),
        "crm" => crm::commands::run(draft, source, &words),
        "sbd" => sbd(draft, &words),
        "crm_attribute" => crm_attribute(draft, &ToolOptions(&words)),
        "crm_resource" => crm_resource(draft, &ToolOptions(&words)),
        "cibadmin" => cibadmin(draft, source, &ToolOptions(&words)),
        "stonith_admin" => stonith_admin(&ToolOptions(&words)),
        _ => CommandOutcome::printed(&[]),
    };
    if command.is_filtered {
        outcome.output = CommandOutput { shows: &[], is_filtered: true, is_selective: true };
    }
    Some(outcome)
}

/// The arguments of a program that takes options in the usual way.
pub(super) struct ToolOptions<'a>(pub(super) &'a [&'a str]);

impl<'a> ToolOptions<'a> {
    pub(super) fn has(&self, short: &str, long: &str) -> bool {
        self.0.iter().any(|word| *word == short || word.split('=').next() == Some(long))
    }

    /// Returns whether one of these letters or long options is given. Letters may be joined, as in `-Ql`.
    fn has_any(&self, letters: &str, names: &str) -> bool {
        self.0.iter().filter_map(|word| word.strip_prefix('-')).any(|option| match option.strip_prefix('-') {
            Some(long) => names.split(' ').any(|name| long.split('=').next() == Some(name)),
            None => option.starts_with(|first| letters.contains(first)),
        })
    }

    /// Returns each value of an option, in the forms `-n VALUE`, `-nVALUE`, `--name VALUE` and
    /// `--name=VALUE`.
    pub(super) fn values(&self, short: &'a str, long: &'a str) -> impl Iterator<Item = &'a str> {
        let words = self.0;
        words.iter().enumerate().filter_map(move |(index, word)| {
            if *word == short || *word == long {
                return words.get(index + 1).copied();
            }
            word.strip_prefix(long).and_then(|rest| rest.strip_prefix('=')).or(word.strip_prefix(short))
        })
    }

    pub(super) fn value(&self, short: &'a str, long: &'a str) -> Option<&'a str> {
        self.values(short, long).last()
    }
}

fn stonith_admin(options: &ToolOptions<'_>) -> CommandOutcome {
    let queries =
        "list list-registered list-installed list-targets metadata query history last validate help version";
    CommandOutcome::unread_unless(
        options.has_any("lLIsMQHhK", queries) || options.has_any("FUBC", "fence unfence reboot confirm"),
    )
}

fn sbd(draft: &mut InputDraft, words: &[&str]) -> CommandOutcome {
    if let [.., "message", node, "clear"] = words {
        draft.sbd.clear_slot(node);
    }
    if !words.contains(&"create") {
        let verbs =
            ["dump", "list", "message", "ping", "allocate", "watch", "query-watchdog", "test-watchdog"];
        return CommandOutcome::unread_unless(
            words.iter().any(|word| verbs.contains(word)) && !words.contains(&"exit"),
        );
    }
    let options = ToolOptions(words);
    // `-1` is the watchdog timeout, and `-4` is msgwait.
    for disk in options.values("-d", "-d") {
        draft.sbd.create(disk, options.value("-1", "-1"), options.value("-4", "-4"));
    }
    CommandOutcome::changed(Ok(()))
}

fn crm_attribute(draft: &mut InputDraft, options: &ToolOptions<'_>) -> CommandOutcome {
    let value = options.value("-v", "--update").or(options.value("-v", "--attr-value"));
    // An empty value stands for a deletion.
    let value = if value.is_none() && options.has("-D", "--delete") { Some("") } else { value };
    let name = options.value("-n", "--name").or(options.value("-n", "--attr-name"));
    let is_query = options.has_any("G", "query get-value list-options help version")
        || name.is_some() && !options.has_any("Dv", "delete-attr update");
    let (name, value) = match (name, value) {
        (_, None) if is_query => return CommandOutcome::selected(),
        (Some(name), Some(value)) if !words::is_computed(name) => (name, value),
        _ => return CommandOutcome::changed(Err(UnreadSubject::Other)),
    };
    let is_transient = options.value("-l", "--lifetime") == Some("reboot");
    match (options.value("-t", "--type"), options.value("-N", "--node")) {
        (Some("status" | "tickets"), _) => draft.note_skipped_placement(),
        _ if is_transient => draft.note_skipped_placement(),
        (Some(section @ ("rsc_defaults" | "op_defaults")), _) => {
            set_value(draft.cib.section_mut(section), "meta_attributes", name, value)
        }
        (Some("nodes") | None, Some(node)) => {
            set_value(draft.cib.node_mut(node), "instance_attributes", name, value)
        }
        (Some("crm_config") | None, _) => draft.cib.set_property(name, value),
        _ => return CommandOutcome::changed(Err(UnreadSubject::Part(ConfigPart::NodeAttributes))),
    }
    CommandOutcome::changed(Ok(()))
}

fn crm_resource(draft: &mut InputDraft, options: &ToolOptions<'_>) -> CommandOutcome {
    let harmless = "list list-raw list-agents list-operations list-standards query-xml get-parameter locate \
        constraints why cleanup refresh reprobe restart wait validate show-metadata force-check help version";
    if options.has_any("LlOoqwgWaAYCRP", harmless) {
        return CommandOutcome::selected();
    }
    let Some(id) = options.value("-r", "--resource") else {
        return CommandOutcome::changed(Err(UnreadSubject::Other));
    };
    let set = options.value("-p", "--set-parameter").zip(options.value("-v", "--parameter-value"));
    if let Some(pair) = set.or(options.value("-d", "--delete-parameter").map(|name| (name, ""))) {
        let kind = if options.has("-m", "--meta") { "meta_attributes" } else { "instance_attributes" };
        return CommandOutcome::changed(update(draft, id, kind, &[pair]));
    }
    draft.note_skipped_placement();
    CommandOutcome::changed(require_no_device(draft, &[id]))
}

fn cibadmin(draft: &mut InputDraft, source: &str, options: &ToolOptions<'_>) -> CommandOutcome {
    let adds = [("-C", "--create"), ("-R", "--replace")].iter().any(|(short, long)| options.has(short, long));
    match options.value("-X", "--xml-text") {
        Some(text) if adds && !replaces_section(options, text) => {
            CommandOutcome::changed(xml::read(draft, source, text))
        }
        _ => CommandOutcome::unread_unless(!adds && options.has_any("Qu", "query upgrade help version")),
    }
}

/// Returns whether a call of cibadmin may remove what its XML lacks. Merging that XML would not show it.
fn replaces_section(options: &ToolOptions<'_>, text: &str) -> bool {
    let section = regex!(r"^\s*<(?:resources|constraints|fencing-topology|crm_config|nodes)\b");
    !text.contains('<') || options.has("-R", "--replace") && section.is_match(text)
}

/// Accepts a command that is not applied, if none of its words can stand for a fence device.
pub(super) fn require_no_device(draft: &InputDraft, ids: &[&str]) -> Understood {
    let mut members =
        ids.iter().filter_map(|id| draft.cib.resource(id)).flat_map(|found| found.all("primitive"));
    if members.any(|member| draft.cib.is_device(member)) {
        return Err(UnreadSubject::Part(ConfigPart::Constraints));
    }
    ids.iter().take(1).try_for_each(|id| require_plain_id(draft, id))
}

/// Refuses a variable or a tag, which can stand for any resources.
pub(super) fn require_plain_id(draft: &InputDraft, id: &str) -> Understood {
    let is_tag = draft.cib.all("tag").iter().any(|tag| tag.get("id") == id);
    let is_open = is_tag || words::is_computed(id) || id.starts_with("type:");
    if is_open && draft.cib.resource(id).is_none() { Err(UnreadSubject::Other) } else { Ok(()) }
}

/// Removes resources or constraints.
pub(super) fn remove(draft: &mut InputDraft, ids: &[&str]) -> Understood {
    for id in ids {
        require_plain_id(draft, id)?;
        draft.cib.remove(id);
    }
    Ok(())
}

pub(super) fn is_device(draft: &InputDraft, id: &str) -> bool {
    draft.cib.resource(id).is_some_and(|resource| draft.cib.is_device(resource))
}

/// Sets or removes values of a resource. An unknown resource matters only if the values are those of a device.
pub(super) fn update(draft: &mut InputDraft, id: &str, kind: &str, pairs: &[(&str, &str)]) -> Understood {
    require_plain_id(draft, id)?;
    match draft.cib.resource_mut(id) {
        Some(resource) => pairs.iter().for_each(|(name, value)| set_value(resource, kind, name, value)),
        None if pairs.iter().any(|(name, _)| name.starts_with("pcmk_")) => {
            return Err(UnreadSubject::Part(ConfigPart::Devices));
        }
        None => draft.note_skipped_placement(),
    }
    Ok(())
}
