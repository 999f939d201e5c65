//! Applies the commands of `crm`.

use regex::regex;

use super::{init, statements};
use crate::input::cib::set_value;
use crate::input::commands::{CommandOutcome, require_no_device, update};
use crate::input::draft::InputDraft;
use crate::input::{harmless, words, xml};

/// Applies one call of crm.
pub(in crate::input) fn run(draft: &mut InputDraft, source: &str, arguments: &[&str]) -> CommandOutcome {
    // The lines of a here-document are read as statements.
    let arguments = arguments.split(|word| word.starts_with("<<")).next().unwrap_or_default();
    let option_count = arguments.iter().take_while(|word| word.starts_with('-')).count();
    let role = |verb| [("target-role", if verb == "stop" { "Stopped" } else { "Started" })];
    let kind = |verb| if verb == "meta" { "meta_attributes" } else { "instance_attributes" };
    let result = match arguments[option_count..] {
        ["configure" | "config" | "conf", ref rest @ ..] => return configure(draft, source, rest),
        [word] if regex!("^conf(?:ig|igure)?<<").is_match(word) => return configure(draft, source, &[]),
        ["resource", verb @ ("param" | "meta"), id, "set", name, value] => {
            update(draft, id, kind(verb), &[(name, value)])
        }
        ["resource", verb @ ("param" | "meta"), id, "delete", name] => {
            update(draft, id, kind(verb), &[(name, "")])
        }
        ["resource", verb @ ("start" | "stop"), ref ids @ ..] => {
            ids.iter().try_for_each(|id| update(draft, id, "meta_attributes", &role(verb)))
        }
        ["resource", "param" | "meta", _, "show", ..] | ["node", "attribute", _, "show", ..] => {
            return CommandOutcome::selected();
        }
        ["resource", "ban" | "move" | "migrate" | "clear" | "unmove" | "unmigrate" | "unban", id, ..] => {
            draft.note_skipped_placement();
            require_no_device(draft, &[id])
        }
        ["node", "attribute", node, "set", name, value] => {
            set_value(draft.cib.node_mut(node), "instance_attributes", name, value);
            Ok(())
        }
        ["cluster", "init", ref rest @ ..] => init::run(draft, rest),
        // It does not name the node that joins, so the list of nodes must come later.
        ["cluster", "join", ..] if draft.cib.members().next().is_none() => Ok(()),
        ["sbd", "status"] | ["sbd", "configure", "show", ..] => return CommandOutcome::selected(),
        ref words => {
            if harmless::affects_services("crm", words) {
                draft.note_skipped_placement();
            }
            return CommandOutcome::unread_unless(harmless::is_call("crm", words));
        }
    };
    CommandOutcome::changed(result)
}

fn configure(draft: &mut InputDraft, source: &str, arguments: &[&str]) -> CommandOutcome {
    // A whole statement may be one argument.
    let split = if let [statement] = arguments { words::split(statement) } else { None };
    let words: Vec<&str> = match &split {
        Some(split) => split.iter().map(String::as_str).collect(),
        None => arguments.to_vec(),
    };
    match words[..] {
        [] | ["show"] | ["show", "xml"] | ["verify" | "commit", ..] => CommandOutcome::printed(&[]),
        ["show" | "get_property" | "get-property", ..] => CommandOutcome::selected(),
        ["xml", ref rest @ ..] => CommandOutcome::changed(xml::read(draft, source, &rest.join(" "))),
        _ => {
            let result = statements::read(draft, &words);
            let subject = super::subject(draft, &words.iter().take(2).copied().collect::<Vec<_>>().join(" "));
            CommandOutcome { subject, ..CommandOutcome::changed(result) }
        }
    }
}
