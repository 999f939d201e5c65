//! Chooses the emulated device for the recording of a user's command in IPMI, Redfish or SNMP.
//!
//! Only the recordings decide. The device needs to know no more than the plugs, because the recording that is
//! [laid over it](DeviceSpec::for_recorded_job) answers the rest.

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::protocol::redfish::described::RESETS;
use fencelab_transcript::Transcript;

use crate::device::{LearnOptions, LearnedDevice, NamedTranscript};
use crate::http::exchange::HttpRecording;
use crate::job_marks::{KnownDevices, devices_switched_by};
use crate::recorded_job::RecordedJob;
use crate::redfish;

/// The device on which a recorded command runs.
pub enum JobDevice {
    /// One that was learned from the recordings.
    Learned(Box<LearnedDevice>),
    /// A known one, or one that knows no more than its standard.
    Described(Arc<DeviceSpec>),
}

impl JobDevice {
    /// Returns the device for the job in `recording`, or `None` if no standard says which of its requests read.
    /// `all` are the recordings of the same device.
    #[must_use]
    pub fn choose(
        recording: &NamedTranscript,
        all: &[NamedTranscript],
        known: KnownDevices<'_>,
    ) -> Option<Self> {
        let transcript = &recording.transcript;
        let face = match transcript.header.link.protocol.as_str() {
            "ipmi" => "[face.ipmi]\nversions = [\"1.5\", \"2.0\"]".to_owned(),
            "snmp" => "[face.snmp]\ncommunities = [{ name = \"lab\", access = \"write\" }]".to_owned(),
            _ if speaks_redfish(recording) => {
                format!("[face.redfish]\nresets = {:?}", Vec::from_iter(RESETS.iter().map(|it| it.name)))
            }
            _ => return None,
        };

        let learned = crate::learn(all, &LearnOptions::default()).ok();
        let learned = learned.filter(|it| match transcript.header.link.protocol.as_str() {
            "ipmi" => true,
            // The plugs of SNMP are a guess, which has to reproduce the recordings.
            "snmp" => switches(&it.spec, transcript) && it.wrong_lists(all).is_some(),
            _ => redfish::is_described_by(&it.spec),
        });
        if let Some(learned) = learned {
            return Some(Self::Learned(Box::new(learned)));
        }
        // Of the devices with the same power command, the best also knows the objects that the command has read.
        let known = devices_switched_by(transcript, known).into_iter().rev();
        let best = known.max_by_key(|spec| spec.claims(&transcript.events).len());
        best.or_else(|| bare_device(recording, &face)).map(Self::Described)
    }

    /// Returns its description.
    #[must_use]
    pub fn spec(&self) -> &Arc<DeviceSpec> {
        match self {
            Self::Learned(learned) => &learned.spec,
            Self::Described(spec) => spec,
        }
    }

    /// Returns whether it takes any request of a recording for a power command.
    #[must_use]
    pub fn is_switched_by(&self, transcript: &Transcript) -> bool {
        switches(self.spec(), transcript)
    }
}

fn speaks_redfish(recording: &NamedTranscript) -> bool {
    let exchanges = HttpRecording::from_transcript(recording).exchanges;
    exchanges.iter().any(|exchange| exchange.request.target.starts_with("/redfish/"))
}

fn switches(spec: &Arc<DeviceSpec>, transcript: &Transcript) -> bool {
    !RecordedJob::play(spec, transcript).commands.is_empty()
}

/// Returns a device with this endpoint. Its plugs are the Redfish systems that the recording resets, or else a single one.
fn bare_device(recording: &NamedTranscript, face: &str) -> Option<Arc<DeviceSpec>> {
    let exchanges = HttpRecording::from_transcript(recording).exchanges;
    let resets = exchanges.iter().filter(|exchange| exchange.is_reset());
    let mut plugs = Vec::from_iter(
        resets.filter_map(|it| it.request.target.split("/Systems/").nth(1)?.split('/').next()),
    );
    plugs.sort_unstable();
    plugs.dedup();
    plugs.extend(plugs.is_empty().then_some("1"));

    let plugs = Vec::from_iter(plugs.iter().map(|name| format!("{{ name = {name:?} }}"))).join(", ");
    let text = format!(
        "format = \"1.0\"\n[device]\nvendor = \"Recorded\"\nmodel = \"device\"\n\
         provenance = {{ kind = \"described\", from = [\"the standard of its protocol\"] }}\n\
         [plant]\nplugs = [{plugs}]\n{face}\n"
    );
    let mut spec =
        Arc::unwrap_or_clone(DeviceSpec::parse(Path::new("device.toml"), &text, Path::new(".")).ok()?);
    spec.id = format!("recorded/{}", Path::new(&recording.name).file_stem()?.to_string_lossy());
    Some(Arc::new(spec))
}
