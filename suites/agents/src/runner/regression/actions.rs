//! Cuts transcripts into their marked actions, and makes the case that repeats one.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::replay::Timeline;
use fencelab_devices::{DeviceSpec, LeftOut, Power, ReplayFace};
use fencelab_transcript::actions::{ActionKind, MarkedAction};
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};

use crate::execution::discovery::AgentUnderTest;
use crate::model::case::{Action, Case, SWITCH};
use crate::model::metadata::AgentMetadata;
use crate::model::protocol::{self, DeviceProtocol};
use crate::model::recorded_call::RecordedCall;
use crate::model::stored_call::{self, StoredValue};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// The field of a header that marks a call with a wrong login or a missing plug. It is not repeated.
pub const TRIAL: &str = "trial";

/// The most other actions in the table of a replay. `new` records about a dozen for a plug.
const TABLE_LIMIT: usize = 32;

/// The options that decide when an agent sends what. Any agent gets them as they were recorded.
pub(super) const PACING_OPTIONS: [&str; 8] = [
    "delay",
    "disable_timeout",
    "login_timeout",
    "method",
    "power_timeout",
    "power_wait",
    "shell_timeout",
    "stonith_status_sleep",
];

/// One marked action of a transcript, also called an *episode* here.
#[derive(Clone, Debug, PartialEq)]
pub struct RecordedAction {
    /// The name of the transcript's file.
    pub file: String,
    /// Its position among the actions of that file, from 1.
    pub number: usize,
    /// Where it begins, for error texts.
    pub(super) label: String,
    /// The number of events before it in its file.
    pub(super) offset: usize,
    /// What the agent was asked to do.
    pub action: Action,
    /// The plug, unless the device has only one or the action is for all.
    pub plug: Option<String>,
    power: Power,
    /// The recorded exit code.
    pub exit: i32,
    /// Whether that was recorded. A whole transcript, as a command of the user gets it, may lack it.
    pub has_exit: bool,
    /// The state in which it left its plug, as recorded.
    pub(crate) after: Option<Power>,
    /// Options that the recorded session shows.
    options: Vec<(String, String)>,
    /// The dialogue of this action alone.
    pub transcript: Transcript,
    /// The dialogues of the other actions for its plug, which form the table of its replay.
    pub(super) others: Vec<Arc<Transcript>>,
}

impl RecordedAction {
    /// Returns the marked actions of a transcript whose end is known.
    pub(crate) fn all_in(file: &str, transcript: &Transcript, spec: &DeviceSpec) -> Vec<Self> {
        marked_actions(file, transcript, &*protocol::for_device(spec), &|events| {
            spec.claims(events).first()?.power
        })
    }

    /// Returns the values that an agent gets from this transcript and that are not plain.
    pub(super) fn stored_values(&self, printed: &AgentMetadata, is_builtin: bool) -> Vec<StoredValue> {
        let mut options = self.options.clone();
        options.retain(|(name, _)| printed.parameters.contains_key(name));
        let mut values = stored_call::named_options(options, printed);
        values.extend(stored_call::words("plug", &self.plug));
        // A built-in agent gets only the times of the call.
        let call = CallTemplate::from_header(&self.transcript.header).filter(|_| !is_builtin);
        values.extend(call.iter().flat_map(|call| stored_call::review(call, printed)));
        values
    }

    /// Returns all that a transcript holds as one action, whatever its marks are.
    pub(super) fn whole(file: &str, transcript: &Transcript, spec: &DeviceSpec) -> Self {
        let marked = transcript.actions();
        let only = marked.first().filter(|_| marked.len() == 1);
        let known = Self::all_in(file, transcript, spec).pop().filter(|action| {
            only.is_some() && count_messages(&action.transcript) == count_messages(transcript)
        });
        let exit = only.and_then(MarkedAction::exit);
        known.unwrap_or_else(|| Self {
            file: file.to_owned(),
            number: 1,
            label: file.to_owned(),
            offset: 0,
            action: Action::Call,
            plug: only.and_then(MarkedAction::plug).map(str::to_owned),
            power: Power::On,
            exit: exit.unwrap_or_default(),
            has_exit: exit.is_some(),
            after: None,
            options: Vec::new(),
            transcript: transcript.clone(),
            others: Vec::new(),
        })
    }

    /// Returns the case that repeats it at `stage`, without any options.
    pub(super) fn plain_case(&self, stage: &DeviceSpec, subject: &AgentUnderTest) -> Case {
        let plug = self.plug.clone().or_else(|| stage.plant.plugs.first().map(|(name, _)| name.clone()));
        Case::healthy(
            &stage.id,
            &subject.agent.to_string(),
            self.action,
            &plug.unwrap_or_default(),
            self.power,
        )
    }

    /// Fills in the plug of a list or a monitor whose call has one, because its marks do not say which.
    /// `marked` are the plugs of the other recordings. One that the dialogue names is preferred.
    pub(super) fn complete_plug(&mut self, marked: &[String]) {
        let call = CallTemplate::from_header(&self.transcript.header);
        if self.plug.is_some() || !self.is_for_all_plugs() || !call.is_some_and(|call| call.holds("{plug}")) {
            return;
        }
        self.plug = marked.iter().find(|plug| self.mentions(plug)).or(marked.first()).cloned();
    }

    /// Gives each action the dialogues of the others that were recorded with it.
    pub(super) fn share_dialogues(actions: &mut [&mut Self]) {
        let mut names = BTreeSet::new();
        let worked = actions.iter().map(|it| &**it).filter(|it| it.has_worked() && names.insert(it.name()));
        let worked = Vec::from_iter(worked.map(|it| (it, Arc::new(it.transcript.clone()))));

        let table_of = |own: &Self| {
            let others =
                worked.iter().filter(|(other, _)| other.name() != own.name() && own.is_recorded_with(other));
            others.map(|(_, dialogue)| Arc::clone(dialogue)).take(TABLE_LIMIT).collect()
        };
        let tables = Vec::from_iter(actions.iter().map(|own| table_of(own)));
        for (action, table) in actions.iter_mut().zip(tables) {
            action.others = table;
        }
    }

    pub(crate) fn has_worked(&self) -> bool {
        self.exit == 0 && self.action != Action::Call || (self.action, self.exit) == (Action::Status, 2)
    }

    /// Returns whether another action is of the same agent, device and plug, and lies in the same folder.
    fn is_recorded_with(&self, other: &Self) -> bool {
        let (own_header, other_header) = (&self.transcript.header, &other.transcript.header);
        let [own_agent, other_agent] =
            [own_header, other_header].map(|it| it.speaker.as_ref().map(|it| &it.name));
        Path::new(&self.file).parent() == Path::new(&other.file).parent()
            && own_agent == other_agent
            && own_header.device == other_header.device
            && own_header.link.protocol == other_header.link.protocol
            && !self.is_for_all_plugs()
            && self.action != Action::Call
            && (self.plug == other.plug || other.is_for_all_plugs())
    }

    /// Returns the names of its power commands.
    #[must_use]
    pub fn power_commands(&self) -> Vec<String> {
        self.timeline().map(|timeline| timeline.command_names()).unwrap_or_default()
    }

    /// Returns the times of its dialogue, or `None` if its protocol cannot be replayed.
    pub(super) fn timeline(&self) -> Option<Timeline> {
        Some(ReplayFace::new(self.transcript.clone(), &self.others)?.timeline())
    }

    pub(super) fn is_for_all_plugs(&self) -> bool {
        matches!(self.action, Action::List | Action::ListStatus | Action::Monitor)
    }

    fn mentions(&self, plug: &str) -> bool {
        self.transcript.events.iter().any(|event| match &event.kind {
            EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => text.contains(plug),
            EventKind::Say { from: Side::Agent, body: MessageBody::Object { value, .. } } => {
                value.to_string().contains(plug)
            }
            _ => false,
        })
    }

    /// Returns its name in reports and baselines: `off.jsonl`, or `all.jsonl#2` for a later action.
    pub fn name(&self) -> String {
        if self.number == 1 { self.file.clone() } else { format!("{}#{}", self.file, self.number) }
    }

    /// Returns how long the recorded agent ran.
    pub fn took(&self) -> Duration {
        self.transcript.events.last().map_or(Duration::ZERO, |event| event.at)
    }
}

fn count_messages(transcript: &Transcript) -> usize {
    transcript
        .events
        .iter()
        .filter(|event| matches!(event.kind, EventKind::Say { .. } | EventKind::Open(_)))
        .count()
}

/// Returns the recorded actions of this agent on this device, or why there are none.
pub(crate) fn find_recorded_actions(plan: &Plan, pair: &TestPair) -> Result<Vec<RecordedAction>, String> {
    if pair.spec.evidence.is_empty() {
        return Err("the device has no transcripts".to_owned());
    }
    let mut speakers: BTreeSet<String> = BTreeSet::new();
    let mut episodes = Vec::new();
    for name in &pair.spec.evidence {
        let transcript = pair.spec.folder.transcript(name);
        let transcript = transcript.map_err(|error| format!("{name} cannot be read: {error}"))?;
        if transcript.header.extra.contains_key(TRIAL) {
            continue;
        }
        let speaker = transcript.header.speaker.as_ref().map_or("nobody", |speaker| speaker.name.as_str());
        let call = pair.subject.metadata.call.as_ref();
        if speaker == pair.subject.agent.name() || call.is_some_and(|call| call.is_copy_of(speaker)) {
            episodes.extend(RecordedAction::all_in(name, &transcript, &pair.spec));
        } else {
            speakers.insert(speaker.to_owned());
        }
    }

    let marked = Vec::from_iter(episodes.iter().filter_map(|episode| episode.plug.clone()));
    for episode in &mut episodes {
        episode.complete_plug(&marked);
    }
    RecordedAction::share_dialogues(&mut Vec::from_iter(&mut episodes));

    // A replay has only one of the plugs that were recorded.
    if pair.spec.provenance.left_out.contains(&LeftOut::OtherPlugs) {
        episodes.retain(|it| it.plug.as_ref().is_none_or(|plug| pair.spec.plant.index(plug).is_some()));
    }
    // The proof of a draft takes away the actions that it gets wrong.
    episodes.retain(|it| !pair.spec.is_draft() || pair.subject.metadata.actions.contains(&it.action));
    episodes.retain(|episode| plan.action.is_none_or(|only| only == episode.action));
    episodes.retain(|episode| plan.power.is_none_or(|only| only == episode.power));
    if episodes.is_empty() {
        let speakers = speakers.into_iter().collect::<Vec<_>>().join(", ");
        return Err(format!(
            "the device's transcripts have no marked action of this agent; they were recorded with {speakers}"
        ));
    }
    Ok(episodes)
}

/// Returns the case that repeats an action at `stage_spec`, which is the device or a replay of it. Its options are
/// inferred from the device and from the recorded session.
pub(crate) fn recorded_case(
    plan: &Plan,
    spec: &DeviceSpec,
    stage_spec: &DeviceSpec,
    subject: &AgentUnderTest,
    episode: &RecordedAction,
) -> Case {
    let protocol = protocol::for_device(spec);
    let mut case =
        Case { device: spec.id.clone(), seed: plan.seed, ..episode.plain_case(stage_spec, subject) };
    case.options = protocol.options(&subject.metadata);
    let recorded = CallTemplate::from_header(&episode.transcript.header);
    let named = recorded.as_ref().and_then(|recorded| subject.metadata.printed().name_options(recorded));
    let is_as_device_call = |(call, named): (&RecordedCall, &Vec<(String, String)>)| {
        let listed = named.iter().filter(|(name, _)| subject.metadata.parameters.contains_key(name));
        call.has_session(listed.map(|(name, value)| (name, value)))
    };
    if !subject.metadata.call.as_deref().zip(named.as_ref()).is_some_and(is_as_device_call) {
        case.options.extend(episode.options.iter().cloned());
    }
    case.options.retain(|key, _| subject.metadata.parameters.contains_key(key));
    if let Some(recorded) = recorded {
        let named = named.unwrap_or_default();
        case.options.extend(named.into_iter().filter(|(name, _)| {
            PACING_OPTIONS.contains(&name.as_str()) && subject.metadata.parameters.contains_key(name)
        }));
        case.options.extend(subject.metadata.call.iter().flat_map(|call| call.settings_of(&recorded)));
    }
    case.options.extend(plan.options.clone());
    if subject.metadata.parameters.contains_key(SWITCH) {
        case.set_switch_option();
    }
    case
}

/// A function that returns the first power state that a device reported in some events.
type FirstReportedState<'a> = &'a dyn Fn(&[TranscriptEvent]) -> Option<Power>;

/// Returns the marked actions of a transcript whose end is known.
fn marked_actions(
    file: &str,
    transcript: &Transcript,
    protocol: &dyn DeviceProtocol,
    first_state: FirstReportedState<'_>,
) -> Vec<RecordedAction> {
    let actions = transcript.actions().into_iter();
    let episodes =
        actions.filter_map(|marked| parse_marked_action(file, transcript, protocol, first_state, &marked));
    episodes.zip(1..).map(|(episode, number)| RecordedAction { number, ..episode }).collect()
}

/// Returns the episode of an action, or `None` if its marks lack its name or its exit code.
fn parse_marked_action(
    file: &str,
    whole: &Transcript,
    protocol: &dyn DeviceProtocol,
    first_state: FirstReportedState<'_>,
    marked: &MarkedAction<'_>,
) -> Option<RecordedAction> {
    let events = whole.events.get(marked.begin.index..=marked.end?.index)?;
    let mut options = session_options(events, protocol);
    let action = match marked.name()? {
        "cycle" => {
            options.push(("method".to_owned(), "cycle".to_owned()));
            Action::Reboot
        }
        name if ActionKind::from_name(name) == ActionKind::Cycle => Action::Reboot,
        name => name.parse().ok()?,
    };

    // An action for all plugs is repeated with the first one.
    let stated = match marked.plug() {
        Some(_) => marked.power_before(),
        None => marked.powers_before().first().map(|(_, power)| *power),
    };
    // If no mark gives the initial state, the device's first report does, or else the agent's own result.
    let concluded = marked.found_power().map_or(Power::On, Power::from);
    let power = stated.map(Power::from).or_else(|| first_state(events)).unwrap_or(concluded);

    let started = events.first()?.at;
    let mut events = events.to_vec();
    for event in &mut events {
        event.at = event.at.saturating_sub(started);
    }
    let transcript = Transcript { header: whole.header.clone(), events };
    options.extend(protocol::options_of_tools(&transcript));
    Some(RecordedAction {
        file: file.to_owned(),
        number: 1,
        offset: marked.begin.index,
        label: format!("{file} at {:.3}s, {action}", started.as_secs_f64()),
        action,
        power,
        after: marked.power_after().map(Power::from),
        exit: marked.exit()?,
        has_exit: true,
        options,
        transcript,
        others: Vec::new(),
        plug: marked.plug().map(str::to_owned),
    })
}

/// Returns the options that open the same kind of session as the recorded agent did.
fn session_options(events: &[TranscriptEvent], protocol: &dyn DeviceProtocol) -> Vec<(String, String)> {
    let opened = events.iter().find_map(|event| match &event.kind {
        EventKind::Open(details) => Some(details),
        _ => None,
    });
    opened.map(|details| protocol.recorded_options(details)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TWO: &str = concat!(
        r#"{"transcript":"1.0","device":{"vendor":"HPE","model":"iLO 4"},"link":{"protocol":"ipmi","transport":"udp","port":623},"speaker":{"name":"fence_ilo4"}}"#,
        "\n",
        r#"{"t":0.0,"s":0,"mark":"begin","action":"status","plug":"system","before":{"system":"on"}}"#,
        "\n",
        r#"{"t":0.1,"s":1,"open":{"version":"2.0","cipher":3}}"#,
        "\n",
        r#"{"t":0.2,"s":0,"mark":"end","action":"status","plug":"system","exit":0,"after":{"system":"on"}}"#,
        "\n",
        r#"{"t":1.0,"s":0,"mark":"begin","action":"off","plug":"system","before":{"system":"on"}}"#,
        "\n",
        r#"{"t":1.1,"s":2,"open":{"version":"1.5"}}"#,
        "\n",
        r#"{"t":3.0,"s":0,"mark":"end","action":"off","plug":"system","exit":0,"after":{"system":"off"}}"#,
        "\n",
        r#"{"t":4.0,"s":0,"mark":"begin","action":"on","plug":"system"}"#,
        "\n",
    );

    #[test]
    fn each_ended_action_is_an_episode_of_its_own() {
        let transcript = Transcript::parse("two.jsonl", TWO).unwrap();
        let episodes = marked_actions("two.jsonl", &transcript, &*protocol::any_bmc(), &|_| None);
        assert_eq!(episodes.len(), 2, "an action without an end has no verdict");
        let off = &episodes[1];
        assert_eq!(
            (off.action, off.power, off.exit, off.after),
            (Action::Off, Power::On, 0, Some(Power::Off))
        );
        assert_eq!(off.transcript.events.len(), 3);
        assert_eq!(
            off.transcript.events[1].at,
            std::time::Duration::from_millis(100),
            "its time begins with it"
        );
        assert_eq!(off.options, [("lanplus".to_owned(), "0".to_owned())]);
        let suite = ("cipher".to_owned(), "3".to_owned());
        assert_eq!(episodes[0].options, [("lanplus".to_owned(), "1".to_owned()), suite]);
    }

    #[test]
    fn a_status_within_an_action_does_not_take_its_end() {
        let mut lines = Vec::from_iter(TWO.lines());
        // The begin of `off` moves before that of `status`.
        lines[1..=4].rotate_right(1);
        let nested = lines.join("\n").replace(r#""t":1.0"#, r#""t":0.0"#);

        let transcript = Transcript::parse("two.jsonl", &nested).unwrap();
        let episodes = marked_actions("two.jsonl", &transcript, &*protocol::any_bmc(), &|_| None);

        let lengths = Vec::from_iter(episodes.iter().map(|it| (it.action, it.transcript.events.len())));
        assert_eq!(lengths, [(Action::Off, 6), (Action::Status, 3)]);
    }

    #[test]
    fn without_a_mark_of_the_power_the_recording_tells_it() {
        let power = |text: &str, first: Option<Power>| {
            let transcript = Transcript::parse("two.jsonl", text).unwrap();
            super::marked_actions("two.jsonl", &transcript, &*protocol::any_bmc(), &|_| first)[0].power
        };
        let unmarked =
            TWO.replace(r#","before":{"system":"on"}"#, "").replace(r#","after":{"system":"on"}"#, "");
        let off = unmarked.replacen(r#""exit":0"#, r#""exit":2"#, 1);
        assert_eq!((power(&unmarked, None), power(&off, None)), (Power::On, Power::Off));
        let order = unmarked.replacen("status", "on", 2);
        assert_eq!((power(&order, Some(Power::Off)), power(&order, None)), (Power::Off, Power::On));
    }
}
