//! Reads the forms of crmsh: the statements that `crm configure show` prints, and the commands of `crm`.

pub(super) mod commands;
mod init;
mod statements;

pub(super) use self::statements::score;
use regex::regex;

use super::commands::{CommandOutput, is_device};
use super::draft::{InputDraft, Understood, UnreadSubject};
use super::paste::PastedLine;
use super::{words, xml};
use crate::ClusterTool;
use crate::gaps::ConfigPart;

/// Returns whether a line begins a statement, and cannot be a sentence.
///
/// The keyword must come with syntax that prose lacks, such as an agent, a pair, a score or a final
/// backslash: `primitive bmc stonith:fence_ipmilan`, `property stonith-enabled=true`,
/// `location away bmc -inf: n2`, or `node 1: n1`.
pub(super) fn is_clear_statement(text: &str) -> bool {
    regex!(
        r#"^(?:(?:primitive|rsc_template) +\S+ +(?:@|\w+:+\w|\w+ +(?:\\|params |op |meta )|\\$)|(?:property|rsc_defaults|op_defaults) +(?:[\w$.-]+=|[\w.-]+:(?: +\\|$| +[\w.-]+=)|\\$)|(?:rsc|op)_defaults +[\w.-]+ +(?:\\$|[\w.-]+=)|location +\S+ +(?:[{/]|\S+ +(?:\\$|rule |\S+=|[+-]?(?:\d+|(?i:inf|infinity)):))|fencing_topology(?: |$)|xml +<|node +(?:\$id=|\d+: +[\w.-]+$|(?:[\w.-]+: +)?[\w.-]+(?::(?:remote|member|normal|ping)\b| +\\$| +(?:attributes|utilization) ))|(?:order|colocation) +\S+ +(?:[+-]?(?:\d+|(?i:inf|infinity))|Mandatory|Optional|Serialize): |(?:group|clone|ms|master|order|colocation) +\S+ .*(?:\\$| meta +\S+=))"#
    )
    .is_match(text)
}

/// Returns whether a line begins with a keyword of crmsh, as a sentence may, too.
pub(super) fn begins_with_keyword(text: &str) -> bool {
    regex!(
        r"^(?:node +(?:[\w.-]+: +)?[\w.-]+(?::\w+)?$|(?:primitive|group|clone|ms|master|bundle|tag|order|colocation|rsc_ticket|alert|role|acl_target|monitor|delete) +[\w.-]+:?(?: +\S+)*$|(?:commit|erase)$|rename +\S+ +\S+$|load +(?:update|replace|push) )"
    )
    .is_match(text)
}

/// Returns whether a line that no reader knows has a keyword of crmsh and some of its syntax.
pub(super) fn resembles_statement(text: &str) -> bool {
    regex!(
        r"^(?:node|primitive|group|clone|ms|master|bundle|location|col?location|order|property|rsc_\w+|op_defaults) .*(?:\w=|\\$)"
    )
    .is_match(text)
}

/// Returns what further options of a statement would be about, if that matters.
pub(super) fn subject(draft: &InputDraft, text: &str) -> Option<UnreadSubject> {
    let mut words = text.split_whitespace();
    match (words.next()?, words.next()?) {
        ("primitive", id) if is_device(draft, id) => Some(UnreadSubject::Device(id.to_owned())),
        ("property", _) => Some(UnreadSubject::Part(ConfigPart::Properties)),
        ("fencing_topology", _) => Some(UnreadSubject::Part(ConfigPart::Levels)),
        _ => None,
    }
}

/// The state between the statements of crmsh.
#[derive(Default)]
pub(super) struct CrmListing {
    is_after_statement: bool,
    has_nodes: bool,
    /// Whether there is a set of properties with its id, as `show` prints it after the resources.
    has_properties: bool,
    /// Whether a line such as `...` has followed the nodes or the properties.
    is_trimmed: bool,
}

impl CrmListing {
    /// Returns whether a line begins a statement. An unclear one, such as `group web address`, counts only
    /// next to other statements, or if it is about a known resource.
    pub(super) fn begins_statement(&self, draft: &InputDraft, text: &str, following: &[PastedLine]) -> bool {
        let member_position = if text.starts_with("delete ") { 1 } else { 2 };
        let has_known_member =
            || text.split(' ').nth(member_position).is_some_and(|id| draft.cib.resource(id).is_some());
        let precedes_clear = || {
            let mut others = following
                .iter()
                .take(64)
                .skip_while(|line| begins_with_keyword(&line.text) && !is_clear_statement(&line.text));
            others.next().is_some_and(|line| is_clear_statement(&line.text))
        };
        is_clear_statement(text)
            || begins_with_keyword(text)
                && (self.is_after_statement || has_known_member() || precedes_clear())
    }

    pub(super) fn is_after_statement(&self) -> bool {
        self.is_after_statement
    }

    pub(super) fn note_other_line(&mut self) {
        self.is_after_statement = false;
    }

    pub(super) fn note_omission(&mut self) {
        self.is_trimmed |= self.has_nodes || self.has_properties;
    }

    /// Applies a statement. At the prompt of crmsh, `show` also sets `output` for the lines that follow.
    pub(super) fn read(
        &mut self,
        draft: &mut InputDraft,
        source: &str,
        text: &str,
        output: &mut CommandOutput,
    ) -> Understood {
        self.is_after_statement = true;
        draft.tool = Some(ClusterTool::Crmsh);
        self.has_nodes |= text.starts_with("node ");
        self.has_properties |= regex!(r#"^property +(?:\$id="?)?cib-bootstrap-options"#).is_match(text);
        if let Some(text) = text.strip_prefix("xml ") {
            return xml::read(draft, source, text);
        }
        let device = subject(draft, text);
        let Some(words) = words::split(text) else {
            let matters = text.contains("stonith") || !text.starts_with("primitive ");
            return if matters {
                Err(device.unwrap_or(UnreadSubject::Part(ConfigPart::Devices)))
            } else {
                draft.note_skipped_placement();
                Ok(())
            };
        };
        let words: Vec<_> = words.iter().map(String::as_str).collect();
        if let ["configure" | "resource" | "cluster" | "status" | "ra", ..] = words[..] {
            return commands::run(draft, source, &words).result;
        }
        if let ["show", rest @ ..] = &words[..] {
            *output = CommandOutput { is_selective: !rest.is_empty(), ..CommandOutput::default() };
        }
        let result = statements::read(draft, &words);
        // grep may have dropped the options.
        if output.is_filtered
            && let Some(subject) = subject(draft, text)
        {
            draft.leave_out(subject);
        }
        result
    }

    /// Notes which parts the listing shows in full. `show` prints the nodes first and the properties after
    /// the resources, so a listing with both and without an omission counts as the whole configuration.
    pub(super) fn finish(self, draft: &mut InputDraft, output: &CommandOutput) {
        if output.is_selective {
            return;
        }
        if self.has_nodes {
            draft.show(&[ConfigPart::Nodes]);
        }
        if self.has_properties {
            draft.show(&[ConfigPart::Properties]);
        }
        if self.has_nodes && self.has_properties && !self.is_trimmed {
            draft.show(&ConfigPart::ALL);
        }
    }
}
