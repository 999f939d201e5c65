//! Decides how real the condition of a case is, from the bases that faults, quirks, variants and devices have as data.

use fencelab_devices::fault::{FaultKind, RequestKind};
use fencelab_devices::quirk::Quirk;
use fencelab_devices::rule::StateMeaning;
use fencelab_devices::shape::NamingScheme;
use fencelab_devices::variant::DeviceVariant;
use fencelab_devices::{AnswerOrigin, DeviceSpec, Fault, Power, Sighting, SourceBasis};
use serde::{Deserialize, Serialize};

use crate::model::case::{Case, LoginKind, OptionMode};
use crate::model::documents;
use crate::model::metadata::AgentMetadata;
use crate::model::only_plug;
use crate::model::protocol;
use crate::model::run::AgentRun;
use crate::model::source_report::ConditionBasis;

/// The length that the name of a host may have (RFC 1123, 2.1).
const HOST_NAME_LENGTH: u16 = 63;

/// Where a quirk, a variant or a fault of a case is known from.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct ConditionSource {
    /// The name of the quirk, the variant or the fault.
    pub name: String,
    /// What the device does.
    pub what: String,
    /// The report or the document that says so.
    pub source: String,
    /// The products on which it was seen, if the source names any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen_on: Option<String>,
}

/// Returns the sources of the quirk, the variant and the faults of a case. A documented case always has one.
pub(crate) fn sources(
    case: &Case,
    spec: &DeviceSpec,
    run: &AgentRun,
    basis: ConditionBasis,
) -> Vec<ConditionSource> {
    let mut sources = Vec::new();
    for source in behaviours(case, spec, run).into_iter().filter_map(Behaviour::into_source) {
        if !sources.contains(&source) {
            sources.push(source);
        }
    }
    if sources.is_empty() && basis == ConditionBasis::Documented {
        sources.push(source_without_behaviour(case, spec));
    }
    sources
}

fn source_without_behaviour(case: &Case, spec: &DeviceSpec) -> ConditionSource {
    let (name, what, source) = if let Some(NamingScheme::Length(_)) = case.variation().names {
        ("names", "shows the name of a node before its state", "RFC 1123, 2.1: a name may have 63 characters")
    } else if is_unusual_call(case, spec) {
        ("call", "a cluster can call the agent in this way", "the fence agent API and the agent's metadata")
    } else {
        ("device", "behaves as its description says", documents::of_device(spec))
    };
    ConditionSource { name: name.to_owned(), what: what.to_owned(), source: source.to_owned(), seen_on: None }
}

/// Returns the basis of a case that was run. `spec` is the device that answered, with its variant.
pub(crate) fn of_run(
    case: &Case,
    spec: &DeviceSpec,
    metadata: &AgentMetadata,
    run: &AgentRun,
) -> ConditionBasis {
    if let Some(basis) = of_unusual_parts(case, spec, run) {
        return basis;
    }

    if has_answers_of_hardware(spec, run) && is_call_as_recorded(case, spec, metadata) {
        ConditionBasis::Seen
    } else {
        ConditionBasis::Documented
    }
}

/// Returns whether a document or a report describes each unusual part of a case for this product.
pub(crate) fn has_source(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> bool {
    of_unusual_parts(case, spec, run).is_none_or(|basis| basis == ConditionBasis::Documented)
}

/// Returns whether the device has answered, and hardware has given each of those answers.
///
/// A description is never enough, even if it was checked against a recording, because that covers only some of its answers.
/// A recording does not show whether it came from hardware or from a simulator, so a user must have seen a machine lose power.
fn has_answers_of_hardware(spec: &DeviceSpec, run: &AgentRun) -> bool {
    let mut deciding = run.requests.iter().filter(|request| request.kind != RequestKind::Session).peekable();
    !spec.provenance.is_from_software()
        && only_plug::witnessed_plug(spec).is_some()
        && deciding.peek().is_some()
        && deciding.all(|request| request.origin == AnswerOrigin::Recorded)
}

/// Returns whether the recordings of a draft have this call. A draft also accepts plugs, versions and cipher suites that
/// nobody has tried on the device.
fn is_call_as_recorded(case: &Case, spec: &DeviceSpec, metadata: &AgentMetadata) -> bool {
    let Some(draft) = &spec.provenance.draft else { return true };

    let has_other_session =
        metadata.call.as_ref().is_some_and(|call| call.is_complete && !call.has_session(case.options.iter()));
    draft.has_action(case.action.name(), &case.plug)
        && !has_other_session
        && case.action.final_power() != Some(case.power)
}

/// Returns the basis of the least real of the unusual parts of a case, or `None` for a plain call of a healthy device.
///
/// Idle faults must have been removed from the case.
fn of_unusual_parts(case: &Case, spec: &DeviceSpec, run: &AgentRun) -> Option<ConditionBasis> {
    let of_device = behaviours(case, spec, run).into_iter().map(|behaviour| behaviour.basis_on(spec));
    let of_call = is_unusual_call(case, spec).then_some(ConditionBasis::Documented);
    of_device.chain(of_site(case)).chain(of_call).max()
}

/// Returns whether a fault has made the device report a state that a plug of the case did not have, such as "on" for a stopped node.
fn is_false_report(fault: &Fault, case: &Case, spec: &DeviceSpec, run: &AgentRun) -> bool {
    let FaultKind::State(name) = &fault.kind else { return false };
    let reported = match spec.states().find(|state| state.name == *name).map(|state| state.means) {
        Some(StateMeaning::On) => Power::On,
        Some(StateMeaning::Off) => Power::Off,
        Some(StateMeaning::Neither) | None => return false,
    };

    // The fault also shows its state for the neighbours in a list, which the case is not about.
    let claims = run.claims.iter().filter(|claim| case.plugs().any(|plug| *plug == claim.plug));
    let mut claims = claims.filter(|claim| claim.power == Some(reported));
    claims.any(|claim| run.target.state_at(&claim.plug, claim.at) == Some(reported.opposite()))
}

/// A quirk, a variant or a fault.
struct Behaviour<'a> {
    name: &'a str,
    what: &'a str,
    source: Option<&'a str>,
    basis: SourceBasis,
    seen_on: Option<Sighting>,
}

fn behaviours<'a>(case: &Case, spec: &'a DeviceSpec, run: &AgentRun) -> Vec<Behaviour<'a>> {
    let quirk = case.variation().quirk.and_then(|name| Quirk::named(name).ok()).map(Behaviour::of_quirk);
    let variant = spec.variant.as_ref().map(|variant| Behaviour::of_variant(variant, spec));
    let faults = case.faults.iter().map(|fault| Behaviour::of_fault(fault, case, spec, run));
    quirk.into_iter().chain(variant).chain(faults).collect()
}

impl<'a> Behaviour<'a> {
    fn of_quirk(quirk: &Quirk) -> Self {
        let Quirk { name, what, source, basis, .. } = *quirk;
        Self { name, what, source: Some(source), basis, seen_on: quirk.seen_on.clone() }
    }

    fn of_variant(variant: &'a DeviceVariant, spec: &DeviceSpec) -> Self {
        let mut seen_on = variant.seen_on.clone();
        if seen_on.is_none() && variant.basis == SourceBasis::Seen && !variant.is_common {
            let product = format!("{} {}", spec.vendor, spec.model);
            seen_on = Some(Sighting { product, devices: vec![spec.id.clone()] });
        }

        let DeviceVariant { name, what, source, .. } = variant;
        Self { name, what, source: Some(source), basis: variant.basis, seen_on }
    }

    fn of_fault(fault: &Fault, case: &Case, spec: &'a DeviceSpec, run: &AgentRun) -> Self {
        let entry = fault.kind.entry();
        let (report, seen_on) = fault.source().unzip();
        let face = spec.faces.get(protocol::for_device(spec).face(spec, &case.options));
        let source = report.or_else(|| documents::of_fault(fault, &**face?, spec));
        // The document of a state does not say that a device ever reports that state falsely.
        let source = source.filter(|_| !is_false_report(fault, case, spec, run));
        let has_source = source.is_some() && !spec.provenance.unconfirmed.contains(&fault.kind);
        let basis = if has_source { entry.basis } else { SourceBasis::Possible };
        Self { name: entry.name, what: entry.what, source, basis, seen_on }
    }

    fn basis_on(&self, spec: &DeviceSpec) -> ConditionBasis {
        let is_same_product = self.seen_on.as_ref().is_some_and(|seen| seen.devices.contains(&spec.id));
        match self.basis {
            // The emulated answers were written from the report, and not recorded.
            SourceBasis::Seen if is_same_product => ConditionBasis::Documented,
            SourceBasis::Seen => ConditionBasis::SeenElsewhere,
            SourceBasis::Documented => ConditionBasis::Documented,
            SourceBasis::Possible | SourceBasis::Tolerated => ConditionBasis::Possible,
        }
    }

    fn into_source(self) -> Option<ConditionSource> {
        Some(ConditionSource {
            name: self.name.to_owned(),
            what: self.what.to_owned(),
            source: self.source?.to_owned(),
            seen_on: self.seen_on.map(|seen| seen.product),
        })
    }
}

/// Returns the basis of what the lab has made up about the site. Only names that any site may choose have a source.
fn of_site(case: &Case) -> Option<ConditionBasis> {
    let shape = case.variation();
    let is_made_up = case.impostor.is_some()
        || shape.plugs.is_some()
        || shape.banner.is_some()
        || shape.names.is_some_and(|scheme| !is_ordinary(scheme));
    if is_made_up { Some(ConditionBasis::Possible) } else { shape.names.map(|_| ConditionBasis::Documented) }
}

fn is_ordinary(scheme: NamingScheme) -> bool {
    NamingScheme::GIVEN.contains(&scheme) || matches!(scheme, NamingScheme::Length(..=HOST_NAME_LENGTH))
}

/// Returns whether the agent is called in another way than the plainest one. The contract or Pacemaker defines all of them.
/// Most options do not count, because every case has some for its timing and its protocol.
fn is_unusual_call(case: &Case, spec: &DeviceSpec) -> bool {
    case.login != LoginKind::Right
        || case.mode != OptionMode::Stdin
        || case.as_service
        || case.by_name
        || case.is_cycle()
        || !case.also.is_empty()
        || !case.details.is_empty()
        || spec.plant.index(&case.plug).is_none()
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use fencelab_devices::ParsedDescription;

    use super::*;
    use crate::model::case::Action;
    use crate::model::run::{DeviceRequest, PowerClaim};
    use crate::model::timeline::PlugTimeline;
    use ConditionBasis::{Documented, Possible, Seen, SeenElsewhere};

    /// Returns a run with one status request for each of these origins of its answer.
    fn run_with(origins: &[AnswerOrigin]) -> AgentRun {
        let mut run = AgentRun::for_test(PlugTimeline::default(), 0, Duration::from_secs(1));
        for origin in origins {
            let request = DeviceRequest::for_test("status");
            run.requests.push(DeviceRequest { origin: *origin, ..request });
        }
        run
    }

    fn of_case(case: &Case, spec: &DeviceSpec) -> ConditionBasis {
        of_run(case, spec, &AgentMetadata::default(), &run_with(&[AnswerOrigin::Described]))
    }

    fn basis(provenance: &str, shape: &str, faults: &str, mode: OptionMode) -> ConditionBasis {
        let text = format!(
            "format = '1.0'\n[device]\nvendor = 'ACME'\nmodel = 'BMC'\n\
             provenance = {{ kind = '{provenance}', from = ['this test'] }}\n\
             [plant]\nplugs = [{{ name = 'system' }}]\n[face.ipmi]\nversions = ['2.0']\n"
        );
        let description = ParsedDescription::parse(Path::new("device.toml"), text, Path::new(".")).unwrap();
        let spec = description.shaped(&shape.parse().unwrap()).unwrap();
        let mut case = Case::healthy("acme/bmc", "agent", Action::Off, "system", Power::On);
        case.shape = shape.to_owned();
        case.faults = Fault::parse_all(faults).unwrap();
        case.mode = mode;
        of_case(&case, &spec)
    }

    #[test]
    fn the_least_real_part_decides() {
        for (provenance, shape, faults, mode, expected) in [
            ("imported", "", "", OptionMode::Stdin, Documented),
            ("described", "", "", OptionMode::Stdin, Documented),
            ("imported", "", "", OptionMode::Argv, Documented),
            ("described", "variant=only-cipher-17", "", OptionMode::Stdin, SeenElsewhere),
            ("imported", "variant=only-cipher-17", "drop", OptionMode::Stdin, SeenElsewhere),
            ("described", "", "not-done", OptionMode::Argv, SeenElsewhere),
            ("imported", "", "drop + garble(1)", OptionMode::Argv, Possible),
        ] {
            assert_eq!(basis(provenance, shape, faults, mode), expected, "{provenance} {shape} {faults}");
        }
    }

    fn in_corpus(id: &str, shape: &str, faults: &str) -> (Case, DeviceSpec) {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(id);
        let spec = DeviceSpec::load_shaped(&folder, &shape.parse().unwrap()).unwrap();
        let mut case = Case::healthy(id, "agent", Action::Off, &spec.plant.plugs[0].0, Power::On);
        case.shape = shape.to_owned();
        case.faults = Fault::parse_all(faults).unwrap();
        (case, DeviceSpec::clone(&spec))
    }

    #[test]
    fn a_report_is_a_source_only_for_its_own_product() {
        for (id, shape, faults, expected) in [
            ("hpe/ilo5-redfish", "quirk=hangs-up", "", Documented),
            ("dell/idrac9-redfish", "quirk=hangs-up", "", SeenElsewhere),
            ("dell/idrac9-redfish", "quirk=power-in-chassis", "", Documented),
            ("dell/idrac9-redfish", "", "not-done@on", Documented),
            ("dell/idrac9-redfish", "", "not-done@off", SeenElsewhere),
            ("openbmc/phosphor", "variant=only-cipher-17", "", Documented),
            ("ibm/hmc4", "variant=long-prompt", "", Documented),
            ("ibm/hmc3", "variant=long-prompt", "", SeenElsewhere),
        ] {
            let (case, spec) = in_corpus(id, shape, faults);
            assert_eq!(of_case(&case, &spec), expected, "{id} {shape} {faults}");
        }
    }

    #[test]
    fn tcp_is_no_source_for_what_ssh_hides() {
        let (mut case, spec) = in_corpus("hpe/ilo-mp", "", "split-word(before)");
        assert_eq!(of_case(&case, &spec), Documented);

        case.options.insert("ssh".to_owned(), "1".to_owned());
        assert_eq!(of_case(&case, &spec), Possible);
    }

    #[test]
    fn a_fault_needs_a_source_for_the_product() {
        for (faults, expected) in [
            ("state(shutting-down)@status", Possible),
            ("refuse", Possible),
            ("drop", Documented),
            ("drop@status", Possible),
            ("drop@nth=2", Possible),
        ] {
            let (case, spec) = in_corpus("hpe/ilo-mp", "", faults);
            assert_eq!(of_case(&case, &spec), expected, "{faults}");
        }
    }

    #[test]
    fn a_documented_case_names_its_document() {
        for (id, faults, document) in [
            ("vmware/vcenter-rest", "state(suspended)", "vSphere Automation API"),
            ("generic/if-mib", "plug-absent", "RFC 3416"),
            ("generic/if-mib", "", "RFC 2863"),
        ] {
            let (case, spec) = in_corpus(id, "", faults);
            let sources = sources(&case, &spec, &run_with(&[]), of_case(&case, &spec));
            assert!(sources[0].source.contains(document), "{sources:?}");
        }

        let (case, spec) = in_corpus("skala/r", "", "state(node-offline)");
        assert_eq!(of_case(&case, &spec), Possible, "only the agent has this state");
    }

    fn add_witness(spec: &mut DeviceSpec) {
        let notes = br#"{"witness": {"plug": "", "lost-power": true}}"#;
        spec.folder =
            fencelab_devices::corpus::DeviceFolder::in_memory("draft".as_ref(), &[(".new.json", notes)]);
    }

    #[test]
    fn seen_needs_a_recording_of_each_deciding_answer() {
        use AnswerOrigin::{Described, Generalised, Recorded};
        let (case, mut spec) = in_corpus("dell/idrac9", "", "");
        assert!(!spec.provenance.checked.is_empty());
        assert_eq!(of_run(&case, &spec, &AgentMetadata::default(), &run_with(&[Recorded])), Documented);
        add_witness(&mut spec);

        for (origins, expected) in [
            (&[Recorded, Recorded][..], Seen),
            (&[Recorded, Generalised], Documented),
            (&[Described], Documented),
            (&[], Documented),
        ] {
            let basis = of_run(&case, &spec, &AgentMetadata::default(), &run_with(origins));
            assert_eq!(basis, expected, "{origins:?}");
        }
    }

    #[test]
    fn a_recording_of_software_is_not_seen_on_hardware() {
        let (case, mut spec) = in_corpus("openipmi/ipmi_sim", "", "");
        add_witness(&mut spec);
        let run = run_with(&[AnswerOrigin::Recorded]);
        let basis = |spec: &DeviceSpec| of_run(&case, spec, &AgentMetadata::default(), &run);
        assert_eq!(basis(&spec), Documented);

        spec.provenance.software = None;
        for (from, expected) in [
            ("off.jsonl: an emulation of apc/rpdu: no evidence for the device itself", Documented),
            ("off.jsonl: emulated", Documented),
            ("off.jsonl: recorded from hardware", Seen),
        ] {
            spec.provenance.from = vec![from.to_owned()];
            assert_eq!(basis(&spec), expected, "{from}");
        }
    }

    #[test]
    fn a_documented_state_is_no_source_for_reporting_it_falsely() {
        let (case, spec) = in_corpus("hpe/ilo2-ribcl", "", "state(on)");

        for (truth, expected) in [(Power::On, Documented), (Power::Off, Possible)] {
            let mut run = run_with(&[]);
            run.target = PlugTimeline::new([(case.plug.clone(), truth)]);
            let (at, plug) = (Duration::ZERO, case.plug.clone());
            run.claims.push(PowerClaim { at, plug, power: Some(Power::On), again: false });

            assert_eq!(of_run(&case, &spec, &AgentMetadata::default(), &run), expected, "{truth}");
            assert_eq!(has_source(&case, &spec, &run), expected == Documented);
        }
    }

    #[test]
    fn each_source_is_listed_once_with_its_product() {
        let faults = "drop + done-late(1s)@on + done-late(2s)@off";
        let (case, spec) = in_corpus("dell/idrac9-redfish", "quirk=pages,variant=3.34", faults);

        let sources = sources(&case, &spec, &run_with(&[]), SeenElsewhere);
        let products: Vec<_> = sources.iter().map(|it| (it.name.as_str(), it.seen_on.as_deref())).collect();
        assert_eq!(
            products,
            [
                ("pages", None),
                ("3.34", Some("Dell iDRAC9, Redfish")),
                ("drop", None),
                ("done-late", Some("HPE Cray EX235a"))
            ]
        );
    }
}
