//! What the folder of a draft says about the other plugs of the real device.

use fencelab_devices::{DeviceSpec, ReplayFace};
use fencelab_transcript::Transcript;
use serde::{Deserialize, Serialize};

use crate::model::case::Action;

/// The file with the notes of `fencelab new`.
const NOTES: &str = ".new.json";

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Notes {
    second_plug: Option<String>,
    witness: Option<PowerWitness>,
}

impl Notes {
    fn of(spec: &DeviceSpec) -> Self {
        let bytes = spec.folder.read(NOTES).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }
}

/// The user's answer to the question whether the machine on a plug had lost power while the agent reported off.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct PowerWitness {
    /// The plug. It is empty if the device has only one.
    pub plug: String,
    /// Whether the answer was yes.
    pub lost_power: bool,
}

/// Returns the plug whose machine the user has seen lose power.
pub(crate) fn witnessed_plug(spec: &DeviceSpec) -> Option<String> {
    Notes::of(spec).witness.filter(|witness| witness.lost_power).map(|witness| witness.plug)
}

/// Returns the plug that `fencelab new` has chosen for a comparison with the switched one.
pub(crate) fn second_plug(spec: &DeviceSpec) -> Option<String> {
    Notes::of(spec).second_plug.filter(|_| spec.is_draft() && !serves_one_machine(spec))
}

/// Returns the plug of a draft that has only one, although its device may have more.
pub(crate) fn of_draft(spec: &DeviceSpec) -> Option<&str> {
    let [(plug, _)] = spec.plant.plugs.as_slice() else { return None };
    let draft = spec.provenance.draft.as_ref()?;
    let is_named = match &spec.provenance.call {
        Some(call) => call.holds("{plug}"),
        None => plug != "system" && draft.actions.iter().any(|(_, named)| named.is_some()),
    };

    let mut recordings = spec.evidence.iter().filter_map(|file| spec.folder.transcript(file).ok());
    let has_one_machine = second_plug(spec).is_none() && recordings.any(|it| lists_one_machine(&it));
    (is_named && !is_bmc(spec) && !has_one_machine).then_some(plug)
}

fn is_bmc(spec: &DeviceSpec) -> bool {
    let protocol = spec.faces.first().map_or("", |face| face.protocol());
    // A service of Redfish may have several systems, but most have one.
    serves_one_machine(spec) || protocol == "redfish" && second_plug(spec).is_none()
}

/// Returns whether the protocol is RIBCL, or IPMI without bridging. Like a console, an endpoint of RIBCL is named after its carrier.
fn serves_one_machine(spec: &DeviceSpec) -> bool {
    let Some(face) = spec.faces.first() else { return false };
    if face.downcast_ref::<ReplayFace>().is_some_and(ReplayFace::is_bridged) {
        return false;
    }
    face.protocol() == "ipmi" || face.protocol() == "tls" && face.carrier().is_none()
}

fn lists_one_machine(recording: &Transcript) -> bool {
    let is_list =
        recording.actions().iter().any(|it| it.name() == Some(Action::List.name()) && it.exit() == Some(0));
    is_list && recording.header.extra.get("observed").is_some_and(|observed| observed["lines"] == 1)
}
