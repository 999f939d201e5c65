//! Strict replay of recorded calls. A call must have the recorded arguments and input, apart from the address and the user of the
//! device, and the lab's password wherever one was masked.

use std::collections::HashMap;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::command::{CommandAnswer, CommandCall, is_password_variable};
use regex::Regex;

use super::line::call_line;
use super::recorded::{self, RecordedCall};
use super::turn::usual_error;
use super::{CallHandler, CallReply, CommandEndpoint};
use crate::credentials::Credentials;
use crate::face::{FaceContext, LoggedAnswer};
use crate::fault::RequestKind;
use crate::plant::Plant;
use crate::replay::marks;
use crate::replay::playback::{Interruption, Matcher, Playback, StrayRequest};
use crate::replay::request::RecordedRequest;
use crate::replay::table::ReplaySource;
use crate::replay::volatile::WordPairs;
use crate::replay::{DivergenceKind, ReplayDivergence, ReplayOutcome, ReplaySupport, Timeline};
use crate::spec::FaceTransport;
use crate::wording;

pub(super) const REPLAYED: ReplaySupport = ReplaySupport {
    names: &[super::NAME],
    port: |_| 0,
    client: |_| "sh",
    transport: |_| FaceTransport::Tcp,
    has_table: true,
    has_errors: true,
    timeline,
    plugs_at_start: marks::plugs_at_start,
    player: |source, credentials, _| Box::new(CommandEndpoint::new(CallPlayer::new(source, credentials))),
};

fn timeline(source: ReplaySource<'_>) -> Timeline {
    let requests = recorded::calls(source.transcript).into_iter().map(|recorded| RecordedRequest {
        line: recorded.line,
        at: recorded.at,
        took: recorded.answer.as_ref().map(|(ended, _)| ended.saturating_sub(recorded.at)),
        name: format!("`{}`", recorded.call),
        content: without_site(&recorded),
        // Some programs report the power by their exit code.
        answer: recorded.answer.map(|(_, answer)| format!("{} {}", answer.exit, answer.stdout)),
        ..RecordedRequest::default()
    });
    Timeline::new(source, requests.collect(), None)
}

fn without_site(recorded: &RecordedCall) -> String {
    let site = ["host", "port", "user"].map(|name| recorded.site(name));
    let content = content(&recorded.call);
    let words = wording::arguments(&content).into_iter();
    words
        .map(|word| if site.contains(&Some(word)) { wording::ANY_VALUE } else { word })
        .collect::<Vec<_>>()
        .join(" ")
}

fn content(call: &CommandCall) -> String {
    format!("{} {} {}", call.program, call.arguments.join(" "), call.input)
}

/// The handler that replays the calls of a transcript.
#[derive(Debug)]
struct CallPlayer {
    /// Each call with the plug of its action.
    script: Vec<(RecordedCall, Option<String>)>,
    password: String,
    playback: Playback,
}

impl CallPlayer {
    fn new(source: ReplaySource<'_>, credentials: &Credentials) -> Self {
        let transcript = source.transcript;
        let parts = marks::parts(transcript);
        let with_plug = |recorded: RecordedCall| {
            let plug = parts[marks::part_at(&parts, recorded.line)].plug.clone();
            (recorded, plug)
        };
        Self {
            script: recorded::calls(transcript).into_iter().map(with_plug).collect(),
            password: credentials.password.clone(),
            playback: Playback::new(timeline(source)),
        }
    }

    /// Pairs the volatile words of the recorded arguments with those of a call. No argument can hold a NUL.
    fn pair_words(&self, index: usize, call: &CommandCall) -> WordPairs {
        let [recorded, sent] = [&self.script[index].0.call, call].map(|call| call.arguments.join("\0"));
        self.playback.volatile().pair(&recorded, &sent)
    }

    /// Returns whether a call is the same as the recorded one at this index.
    fn is_repeated_by(&self, index: usize, call: &CommandCall) -> bool {
        let (recorded, plug) = &self.script[index];
        let mut call = call.clone();
        if let Some(arguments) = self.pair_words(index, &call).as_recorded {
            call.arguments = arguments.split('\0').map(str::to_owned).collect();
        }

        // The recorded login may have been a wrong one.
        let accepts_any_secret = recorded.answer.as_ref().is_some_and(|(_, answer)| answer.exit != 0);
        // A client passes on the mask of a token that an answer has given it.
        let lab_secret =
            format!("(?:{}|{})", recorded::literal(&self.password), recorded::literal(PLACEHOLDER));
        let secret = if accepts_any_secret { r"\S*".to_owned() } else { lab_secret };
        // A plug whose name is an address must stay the same.
        let plug_pattern = plug.as_deref().map(recorded::literal);
        let pattern = recorded.pattern(&secret, plug.as_deref().zip(plug_pattern.as_deref()));
        let mut passwords = recorded.call.variables.keys().filter(|name| is_password_variable(name));
        let input = &recorded.call.input;
        Regex::new(&format!("^{pattern}$")).is_ok_and(|pattern| pattern.is_match(&call_line(&call)))
            && (accepts_any_secret || passwords.all(|name| call.variables.get(name) == Some(&self.password)))
            // A program that does not read its input may end before that is recorded.
            && (input.is_empty() || *input == call.input || input.replace(PLACEHOLDER, &self.password) == call.input)
    }

    /// Returns for each recorded call whether this one is the same.
    fn compare(&self, call: &CommandCall) -> Vec<bool> {
        // A pattern is costly to build, and most calls are repeated polls.
        let mut known = HashMap::new();
        let results = self.script.iter().enumerate().map(|(index, (recorded, plug))| {
            let exit = recorded.answer.as_ref().map(|(_, answer)| answer.exit);
            let key = (content(&recorded.call), &recorded.call.variables, plug, exit);
            *known.entry(key).or_insert_with(|| self.is_repeated_by(index, call))
        });
        results.collect()
    }

    /// Returns a call without anything that may be a password, right or wrong, and the texts that were
    /// masked.
    fn mask(&self, call: &CommandCall) -> (CommandCall, Vec<String>) {
        let mut masked = call.clone();
        let mut secrets = masked.mask_named_secrets();
        let takes_secret = |option: &str| {
            let arguments = self.script.iter().flat_map(|(recorded, _)| recorded.call.arguments.windows(2));
            arguments.into_iter().any(|pair| pair[0] == option && pair[1] == PLACEHOLDER)
        };
        secrets.extend(masked.option_values(takes_secret).into_iter().map(|value| value.mask()));
        masked.mask(&self.password);
        (masked, secrets)
    }
}

/// Masks what stands in the places where the recorded call has a secret. Returns whether any of it was not the lab's `password`.
fn mask_as_recorded(call: &mut CommandCall, recorded: &CommandCall, password: &str) -> bool {
    let recorded_arguments: Vec<&str> = recorded.arguments.iter().map(String::as_str).collect();
    let in_arguments = mask_words(&mut call.arguments, &recorded_arguments, password);

    let recorded_lines: Vec<&str> = recorded.input.split('\n').collect();
    let mut lines: Vec<String> = call.input.split('\n').map(str::to_owned).collect();
    let in_input = mask_words(&mut lines, &recorded_lines, password);
    call.input = lines.join("\n");

    in_arguments || in_input
}

/// Does what [`mask_as_recorded`] does for one list of arguments or lines.
///
/// If the recording has `--password=` followed by a mask, this masks the word at the same position, and every
/// word that begins with `--password=`. A word that the recording has anywhere stays as it is.
fn mask_words(words: &mut [String], recorded: &[&str], password: &str) -> bool {
    let has_same_length = words.len() == recorded.len();
    let mut has_other_secret = false;
    for (recorded_index, recorded_word) in recorded.iter().enumerate() {
        let Some((prefix, _)) = recorded_word.split_once(PLACEHOLDER) else { continue };
        for (index, word) in words.iter_mut().enumerate() {
            let may_be_secret = index == recorded_index || !prefix.is_empty() && word.starts_with(prefix);
            if may_be_secret
                && !word.is_empty()
                && !recorded.contains(&word.replace(password, PLACEHOLDER).as_str())
            {
                // If the number of words differs, the word at this position need not be a password at all.
                has_other_secret |=
                    has_same_length && !word.contains(password) && !word.contains(PLACEHOLDER);
                *word = if word.starts_with(prefix) {
                    format!("{prefix}{PLACEHOLDER}")
                } else {
                    PLACEHOLDER.to_owned()
                };
            }
        }
    }
    has_other_secret
}

impl CallHandler for CallPlayer {
    fn op(&self, call: &CommandCall, _: &Plant) -> RequestKind {
        if !self.playback.is_draft() {
            return RequestKind::Other;
        }
        let is_same = self.compare(call);
        self.playback.expected_kind(&|index| is_same[index]).unwrap_or(RequestKind::Other)
    }

    fn answer(
        &mut self,
        now: Duration,
        call: &CommandCall,
        _: RequestKind,
        context: &mut FaceContext<'_>,
    ) -> CallReply {
        let (masked, secrets) = self.mask(call);
        let has_other_login = secrets.iter().any(|secret| *secret != self.password && secret != PLACEHOLDER);
        context.secrets.extend(secrets);
        let shown = masked.to_string().replace(&self.password, PLACEHOLDER);
        let is_same = self.compare(call);
        let matches: Matcher<'_> = &|index| is_same[index];
        let found = (self.playback.find(now, matches, context))
            .or_else(|| self.playback.find_similar(now, &content(&masked), &|_| !has_other_login, context));
        let Some(index) = found else {
            let expected = self.script.get(self.playback.upcoming()).map(|(recorded, _)| recorded);
            let mut masked = masked;
            let has_other_secret = expected
                .is_some_and(|recorded| mask_as_recorded(&mut masked, &recorded.call, &self.password));
            let shown = masked.to_string().replace(&self.password, PLACEHOLDER);
            if has_other_login || has_other_secret {
                let kind = DivergenceKind::OtherLogin;
                let came = format!("`{shown}` with another password than the lab's");
                self.playback.note(now, kind, self.playback.expected(kind), came, context);
            } else {
                let stray = StrayRequest {
                    name: format!("`{shown}`"),
                    content: &content(&masked),
                    is_command: false,
                };
                self.playback.refuse(now, stray, matches, context);
            }
            let answer =
                CommandAnswer::failure(1, format!("{}: this call is not the recorded one\n", call.program));
            return CallReply::Answer { answer, delay: Duration::ZERO, reported: Vec::new() };
        };
        let played = self.playback.play(now, index, context);
        let (recorded, _) = &self.script[index];
        let logged = recorded.answer.as_ref().map(|_| LoggedAnswer::as_recorded());
        played.log(now, 1, shown, logged, context);
        match &played.interruption {
            Some(Interruption::HangUp) => return CallReply::Lost,
            Some(Interruption::Error(name)) => {
                return CallReply::Answer {
                    answer: usual_error(name),
                    delay: Duration::ZERO,
                    reported: Vec::new(),
                };
            }
            None => {}
        }

        let Some((ended, mut answer)) = recorded.answer.clone() else { return CallReply::Silence };
        let recorded_answer = |index: usize| self.script[index].0.answer.as_ref().map(|(_, answer)| answer);
        let stdout = |index: usize| {
            recorded_answer(index).map(|it| self.pair_words(index, call).echo(&it.stdout)).unwrap_or_default()
        };
        answer.stdout = stdout(index);
        if let Some(state) = played.false_state {
            answer.stdout = String::from_utf8_lossy(&state.bytes(|it| stdout(it).into_bytes())).into_owned();
            let exit = state.number(|it| Some(recorded_answer(it)?.exit.into()));
            answer.exit = exit.and_then(|exit| exit.try_into().ok()).unwrap_or(answer.exit);
        }
        let delay = ended.saturating_sub(recorded.at);
        CallReply::Answer { answer, delay, reported: played.reported }
    }

    fn divergences(&self) -> &[ReplayDivergence] {
        self.playback.divergences()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.playback.outcome()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_in_the_place_of_a_mask_is_not_shown() {
        let call = |line: &str, secret: &str| CommandCall {
            arguments: line.split(' ').map(|word| word.replace('#', secret)).collect(),
            input: format!("me\n{secret}\n"),
            ..CommandCall::default()
        };
        for line in ["login #", "-W# off", "me:#@host"] {
            for (secret, is_other) in [("real-one", true), ("fencelab", false)] {
                let mut given = call(line, secret);
                assert_eq!(mask_as_recorded(&mut given, &call(line, PLACEHOLDER), "fencelab"), is_other);
                assert!(!given.to_string().contains("real-one"), "{given}");
            }
        }
    }
}
