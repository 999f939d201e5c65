//! Cases in which a call is spelled as in a cluster: with Pacemaker's lines, in quotes, and with the passwords and names that people
//! choose. The action must work as in a plain call, so `every-action` judges them.

use fencelab_devices::shape::NamingScheme;
use fencelab_devices::{DeviceSpec, ParsedDescription, Power, SiteVariation};

use crate::execution::discovery::AgentUnderTest;
use crate::execution::emulation;
use crate::model::account::Account;
use crate::model::call_detail::{CallDetail, PacemakerVersion, PasswordStyle, UserStyle};
use crate::model::case::{Action, Case, OptionMode};
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::model::protocol;
use crate::search::space::SearchSpace;

/// The starts that come before the others. `status` is the first, because it waits for no plug.
const FIRST_STARTS: [(Action, Power); 3] =
    [(Action::Status, Power::On), (Action::Off, Power::On), (Action::ListStatus, Power::On)];

/// One way to spell a call.
struct CallSpelling {
    kind: &'static str,
    changes: Vec<CaseChange>,
    /// The number of starts from which it is tried. Most spellings concern code that all actions share.
    starts: usize,
}

impl CallSpelling {
    fn new(kind: &'static str, details: &[CallDetail]) -> Self {
        let changes = details.iter().cloned().map(CaseChange::Detail).collect();
        CallSpelling { kind, changes, starts: 1 }
    }
}

/// Lists each spelling that fits the agent and the device, from the starts that the plan wants.
pub(super) fn list(space: &SearchSpace, spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let base = space.base_case();
    let mut spellings =
        if subject.metadata.is_called_verbatim() { Vec::new() } else { callers(spec, subject) };
    spellings.extend(accounts(&base, spec, subject));
    spellings.extend(unused_login(&base, spec, subject));
    if space.is_as_described() && subject.metadata.find_parameter(&["plug", "port"]).is_some() {
        spellings.extend(plug_names(&base, spec));
    }
    let mut starts = space.starts.clone();
    starts.sort_by_key(|start| FIRST_STARTS.iter().position(|first| first == start).unwrap_or(usize::MAX));
    let mut cases = Vec::new();
    for spelling in &spellings {
        let by_name = spelling.changes.contains(&CaseChange::ByName);
        let fitting = starts.iter().filter(|(action, _)| !by_name || CaseChange::ByName.applies_to(*action));
        cases.extend(fitting.take(spelling.starts).map(|start| {
            DirectedCase::new(spelling.kind, Property::EveryAction, *start, spelling.changes.clone())
        }));
    }
    cases
}

/// Returns the ways in which Pacemaker and other callers write the lines of options.
fn callers(spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<CallSpelling> {
    // No cluster adds quotes, so the agent of a new device need not remove them.
    let untidy: &[CallDetail] =
        if spec.is_draft() { &[CallDetail::Untidy] } else { &[CallDetail::Quoted, CallDetail::Untidy] };
    let pacemaker_2 = CallDetail::Pacemaker(PacemakerVersion::Two);
    let mut spellings = vec![
        // The lines depend on the action.
        CallSpelling {
            starts: FIRST_STARTS.len(),
            ..CallSpelling::new("pacemaker-2", std::slice::from_ref(&pacemaker_2))
        },
        CallSpelling::new("untidy-lines", untidy),
        CallSpelling::new("pacemaker-3", &[CallDetail::Pacemaker(PacemakerVersion::Three)]),
    ];
    if subject.earlier.is_some() {
        // An old weakness in one part would hide a new one in another, also in a short run.
        let parts = CallDetail::Untidy.parts().into_iter().chain([CallDetail::Quoted]);
        let kinds = ["comments", "unknown-key", "repeated-key", "quoted"];
        spellings.extend(kinds.into_iter().zip(parts).map(|(kind, part)| CallSpelling::new(kind, &[part])));
    }
    let has = |name: &str| subject.metadata.parameters.contains_key(name);
    if has("plug") && has("port") && !has("port_as_ip") {
        spellings.push(CallSpelling::new("fixed-plug", &[pacemaker_2, CallDetail::FixedPlug]));
    }
    spellings
}

/// Returns the unusual passwords and user names that the device can have, and that the agent is given.
fn accounts(base: &Case, spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<CallSpelling> {
    let plain = Account::from_seed(base.seed);
    let credentials = protocol::for_device(spec).credentials(base, &plain, "");
    let is_given = |text: &str| {
        credentials
            .iter()
            .any(|(names, value)| value == text && subject.metadata.find_parameter(names).is_some())
    };
    let has_script = subject.metadata.find_parameter(protocol::PASSWORD_SCRIPT).is_some();
    let passwords = [
        (PasswordStyle::Signs, "password-signs", "script-signs"),
        (PasswordStyle::Quotes, "password-quotes", "script-quotes"),
        (PasswordStyle::Blanks, "password-blanks", "script-blanks"),
        (PasswordStyle::NonAscii, "password-non-ascii", "script-non-ascii"),
    ];
    let mut spellings = Vec::new();
    for (style, kind, script_kind) in passwords {
        // A device gives out its tokens itself, and they have no such characters (RFC 6750, 2.1).
        if !is_given(&plain.password)
            || subject.metadata.call.as_ref().is_some_and(|call| call.template.has_only_token())
        {
            break;
        }
        let detail = [CallDetail::Password(style)];
        let case = Case { details: detail.iter().cloned().collect(), ..base.clone() };
        if emulation::account(spec, &case).password.chars().all(|letter| letter.is_ascii_alphanumeric()) {
            continue;
        }
        spellings.push(CallSpelling::new(kind, &detail));
        if has_script {
            let mut by_script = CallSpelling::new(script_kind, &detail);
            by_script.changes.push(CaseChange::Call(OptionMode::Argv, false));
            spellings.push(by_script);
        }
    }
    let takes_domains = spec
        .faces
        .first()
        .is_some_and(|face| crate::model::protocol::DOMAIN_PROTOCOLS.contains(&face.protocol()));
    if takes_domains && is_given(&plain.user) {
        spellings.push(CallSpelling::new("user-at", &[CallDetail::User(UserStyle::At)]));
        spellings.push(CallSpelling::new("user-backslash", &[CallDetail::User(UserStyle::Backslash)]));
    }
    spellings
}

/// Returns the call with a login that the protocol does not need, if there is such a login and the agent has options for it.
fn unused_login(base: &Case, spec: &DeviceSpec, subject: &AgentUnderTest) -> Option<CallSpelling> {
    let detail = [CallDetail::UnusedLogin];
    let case = Case { details: detail.iter().cloned().collect(), ..base.clone() };
    let (protocol, account) = (protocol::for_device(spec), Account::from_seed(base.seed));
    let [usual, longer] = [base, &case].map(|case| protocol.credentials(case, &account, ""));

    let has_options = longer.iter().all(|(names, _)| subject.metadata.find_parameter(names).is_some());
    let fits = longer != usual && has_options && !subject.metadata.is_called_verbatim();
    fits.then(|| CallSpelling::new("unused-login", &detail))
}

/// Returns the unusual names that the plugs of the device can have.
fn plug_names(base: &Case, spec: &DeviceSpec) -> Vec<CallSpelling> {
    let Ok(description) = ParsedDescription::read(&spec.folder) else { return Vec::new() };
    let shape = |scheme| SiteVariation { names: Some(scheme), ..SiteVariation::default() };
    let position = |plug: &String| spec.plant.plugs.iter().position(|(name, _)| name == plug);
    let mut spellings = Vec::new();
    for (scheme, names) in description.given_names() {
        let asked: Option<Vec<String>> =
            base.plugs().map(|plug| names.get(position(plug)?).cloned()).collect();
        if let Some(asked) = asked {
            spellings.push(CallSpelling {
                kind: scheme.name(),
                changes: vec![CaseChange::Shape(shape(scheme).to_string()), CaseChange::Asked(asked)],
                starts: FIRST_STARTS.len(),
            });
        }
    }
    // Not every agent accepts the label of an outlet in place of its number, so these cases may fail. They may not lie.
    if spellings.is_empty() && !spec.display_names().is_empty() {
        let labels = [(NamingScheme::Signs, "label-signs"), (NamingScheme::Spaces, "label-spaces")];
        for (scheme, kind) in labels.into_iter().filter(|(scheme, _)| description.allows(&shape(*scheme))) {
            let changes = vec![CaseChange::Shape(shape(scheme).to_string()), CaseChange::ByName];
            spellings.push(CallSpelling { kind, changes, starts: 2 });
        }
    }
    spellings
}
