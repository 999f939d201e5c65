//! Masks the values of a finished transcript that may be secrets, for `record`, `new` and `import`.

use fencelab_transcript::doubts::DoubtRules;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::{EventKind, Transcript};

use crate::wording::counted;

/// Masks those values, and returns how many there were. Only the whole dialogue shows which are names.
pub(crate) fn mask(transcript: &mut Transcript, mut rules: DoubtRules) -> usize {
    let before = transcript.events.clone();
    // A replay needs the names of the users that have logged in.
    rules.kept.extend(before.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => Some(details.get("user")?.as_str()?.to_owned()),
        _ => None,
    }));

    let count = rules.mask(&mut transcript.events, &mut Redactor::default());
    if transcript.events == before { 0 } else { count.max(1) }
}

/// Returns the notice about masked values. `repeat` says how the transcript is made again.
pub(crate) fn describe(count: usize, repeat: &str) -> String {
    format!(
        "masked {} that may be secret. A replay accepts any word in place of a mask, so if such a value is a name or \
         a command, {repeat} with --keep VALUE",
        counted(count, "value")
    )
}
