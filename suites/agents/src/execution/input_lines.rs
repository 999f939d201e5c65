//! Writes the options of a call as the lines of standard input, as tidily or untidily as the case says.

use super::pacemaker::{self, OptionPairs};
use crate::model::call_detail::CallDetail;
use crate::model::case::Case;
use crate::model::metadata::AgentMetadata;

/// Returns the standard input of a call with these options.
pub(super) fn write(case: &Case, metadata: &AgentMetadata, pairs: OptionPairs) -> String {
    let is_quoted = case.details.contains(&CallDetail::Quoted);
    let line = |(key, value): &(String, String)| {
        // Without quotes, a blank at either end would be lost.
        let quote = if is_quoted || value.trim() != value { "\"" } else { "" };
        format!("{key}={quote}{value}{quote}\n")
    };
    // Pacemaker never replaces a parameter of the resource, such as a `port` that is no plug.
    let (own, usual): (OptionPairs, OptionPairs) =
        pairs.into_iter().partition(|(name, _)| metadata.call.as_ref().is_some_and(|call| call.owns(name)));
    let mut pairs = pacemaker::rewrite_options(case, metadata.printed(), usual);
    pairs.retain(|(name, _)| own.iter().all(|(own, _)| own != name));
    pairs.extend(own);

    let lines: String = pairs.iter().map(line).collect();
    let text_if = |part: CallDetail, text: &'static str| {
        if case.details.iter().any(|detail| detail.parts().contains(&part)) { text } else { "" }
    };
    // Of two lines with one key, the last one counts. An agent that takes the first fails, and switches nothing.
    let overridden_action = if pairs.iter().any(|(key, _)| key == "action") { "action=none\n" } else { "" };
    [
        text_if(CallDetail::Comments, "# Options of the fence device\n\n"),
        text_if(CallDetail::UnknownKey, "CRM_meta_timeout=60000\n"),
        text_if(CallDetail::RepeatedKey, overridden_action),
        &lines,
        text_if(CallDetail::Comments, "\n#action=none\n"),
    ]
    .concat()
}

#[cfg(test)]
mod tests {
    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;

    fn written(details: &[CallDetail]) -> String {
        let details = details.iter().cloned().collect();
        let case = Case { details, ..Case::healthy("v/m", "a", Action::Off, "3", Power::On) };
        let pairs =
            [("action", "off"), ("prompt", "> ")].map(|(key, value)| (key.to_owned(), value.to_owned()));
        write(&case, &AgentMetadata::default(), pairs.into())
    }

    #[test]
    fn values_get_one_pair_of_quotes() {
        assert_eq!(written(&[]), "action=off\nprompt=\"> \"\n");
        assert_eq!(written(&[CallDetail::Quoted]), "action=\"off\"\nprompt=\"> \"\n");
    }

    #[test]
    fn an_untidy_call_repeats_its_action() {
        assert_eq!(
            written(&[CallDetail::Untidy]),
            "# Options of the fence device\n\nCRM_meta_timeout=60000\naction=none\naction=off\nprompt=\"> \"\n\n#action=none\n"
        );
        assert_eq!(written(&[CallDetail::UnknownKey]), "CRM_meta_timeout=60000\naction=off\nprompt=\"> \"\n");
    }
}
