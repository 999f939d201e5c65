//! Writes the options of a case as arguments, in the words and the order of the recorded call.

use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};

use super::pacemaker::OptionPairs;
use crate::model::call_detail::CallDetail;
use crate::model::case::Case;
use crate::model::protocol;
use crate::model::recorded_call::ACTION;

/// Returns the arguments, or `None` if the case needs standard input.
///
/// `placeholders` are those of the recorded call with their values in this case.
pub(super) fn write(
    recorded: &CallTemplate,
    case: &Case,
    pairs: &OptionPairs,
    placeholders: &[(&str, &str)],
) -> Option<Vec<String>> {
    if case.details.iter().any(is_about_lines) {
        return None;
    }

    let mut left = pairs.clone();
    let mut options = Vec::new();
    for option in recorded.options.iter().filter(|option| option.form != OptionForm::Variable) {
        let Some(index) = left.iter().position(|(name, _)| *name == option.key()) else { continue };
        let (_, value) = left.remove(index);
        let value =
            if option.value == "{action}" { recorded.actions.get(&value).unwrap_or(&value) } else { &value };
        // In `-a 127.64.0.2`, a reproducer could not tell what it has to replace.
        let is_kept = option.form != OptionForm::Joined && placeholders.contains(&(&option.value, value));
        options.push(if is_kept { option.clone() } else { option.with_value(value) });
    }
    for (name, value) in &left {
        // The words have no place for the action only if an option of the agent's own takes it.
        if is_secret(name) || ACTION.contains(&name.as_str()) {
            return None;
        }
        options.push(recorded.spellings.iter().find(|option| option.key() == *name)?.with_value(value));
    }

    let call = CallTemplate { options, ..CallTemplate::default() };
    call.options.iter().all(fits_arguments).then(|| call.fill(&[]).arguments)
}

fn is_about_lines(detail: &CallDetail) -> bool {
    matches!(
        detail,
        CallDetail::Pacemaker(_)
            | CallDetail::FixedPlug
            | CallDetail::Quoted
            | CallDetail::Untidy
            | CallDetail::Comments
            | CallDetail::UnknownKey
            | CallDetail::RepeatedKey
            | CallDetail::OldNames
    )
}

fn is_secret(name: &str) -> bool {
    protocol::is_login_option(name) && !name.ends_with("_script")
}

/// No argument clears a flag or has a word for it, and none may show a secret of `--option`.
fn fits_arguments(option: &CallOption) -> bool {
    let is_given_secret = option.value == format!("<{}>", option.key());
    option.form.is_argument() && (option.form != OptionForm::Flag || option.value == "1") && !is_given_secret
}
