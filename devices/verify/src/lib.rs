//! Compares an emulated device with a recording of a real one. `docs/devices/verifying.md` explains the result.
//!
//! Each protocol asks the device what the recording asked, from the state that the recording shows, and weighs
//! the differences. This module chooses the protocol, the variant and the number of plugs.

pub mod command;
mod comparison;
mod console;
mod crawl;
mod dialogue;
mod http;
mod ipmi;
mod redfish;
pub mod ribcl;
mod snmp;
mod time;
mod tools;
mod vendor;
mod wording;

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, ParsedDescription, SiteVariation};
use fencelab_player::NamedTranscript;
use fencelab_player::answer_times::{without_answer_times, without_invented};
use fencelab_player::story::EvidenceLine;
use fencelab_player::trial::Trial;
use serde_json::Value;

pub use comparison::{Comparison, DifferenceWeight, FitRank, FitVerdict, WeightedDifference};

/// What a device is compared with.
#[derive(Clone, Debug)]
pub enum DeviceRecording {
    /// A dialogue or a walk.
    Transcript(Box<NamedTranscript>),
    /// The resources of a Redfish service.
    Crawl {
        /// The name of its folder or archive.
        name: String,
        /// The resources by their address, which has no slash at its end.
        resources: BTreeMap<String, Value>,
    },
}

impl DeviceRecording {
    /// Returns the name by which messages call it.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Transcript(named) => &named.name,
            Self::Crawl { name, .. } => name,
        }
    }

    /// Returns the protocol that was recorded.
    #[must_use]
    pub fn protocol(&self) -> &str {
        match self {
            Self::Transcript(named) => &named.transcript.header.link.protocol,
            Self::Crawl { .. } => "redfish",
        }
    }

    /// Returns whether a device with endpoints of these protocols can be asked what was recorded.
    #[must_use]
    pub fn suits(&self, endpoints: &[&str]) -> bool {
        self.rows().any(|row| row.endpoints.iter().any(|name| endpoints.contains(name)))
    }

    fn rows(&self) -> impl Iterator<Item = &'static ProtocolRow> {
        let tool = match self {
            Self::Transcript(named) => tools::recorded_in(&named.transcript),
            Self::Crawl { .. } => None,
        };
        PROTOCOLS.iter().filter(move |row| {
            row.recorded.iter().any(|name| *name == self.protocol() || Some(*name) == tool)
        })
    }
}

/// The comparison of one protocol.
struct ProtocolRow {
    /// The names of the protocol in the headers of transcripts, or of the tool that they call.
    recorded: &'static [&'static str],
    /// The names of the endpoints that can answer it.
    endpoints: &'static [&'static str],
    /// Returns `None` if the device has no such endpoint. The next row is then tried.
    compare: fn(&Arc<DeviceSpec>, &NamedTranscript) -> Result<Option<Comparison>, VerifyError>,
}

const PROTOCOLS: &[ProtocolRow] = &[
    ProtocolRow { recorded: &["ipmi"], endpoints: &["ipmi"], compare: ipmi::compare },
    ProtocolRow { recorded: &["command"], endpoints: &["command"], compare: command::compare },
    ProtocolRow { recorded: &[tools::IPMITOOL], endpoints: &["ipmi"], compare: tools::ipmitool::compare },
    ProtocolRow { recorded: &[tools::NET_SNMP], endpoints: &["snmp"], compare: tools::net_snmp::compare },
    ProtocolRow { recorded: &["snmp"], endpoints: &["snmp"], compare: snmp::compare },
    ProtocolRow {
        recorded: &["redfish", "https", "http"],
        endpoints: &["redfish"],
        compare: redfish::compare,
    },
    // The log of an agent does not always say what carried RIBCL, so this row goes by the content.
    ProtocolRow {
        recorded: &["tls", "https", "telnet", "raw"],
        endpoints: &["tls"],
        compare: |spec, named| Ok(ribcl::compare(spec, named)),
    },
    ProtocolRow { recorded: &["https", "http"], endpoints: &["https", "http"], compare: http::compare },
    ProtocolRow {
        recorded: &["telnet", "raw", "ssh", "serial", "tls"],
        endpoints: &["telnet", "ssh", "serial", "rfc2217", "tls"],
        compare: console::compare,
    },
];

/// The variants of a device that are tried.
#[derive(Clone, Copy, Debug)]
pub enum VariantChoice<'a> {
    /// Only the device as it is described.
    Described,
    /// Only this variant.
    Named(&'a str),
    /// The described device and each variant in its file.
    Best,
}

/// The comparison with the shape of a device that fits a recording best.
#[derive(Clone, Debug)]
pub struct Verification {
    /// The variant and the number of plugs.
    pub shape: SiteVariation,
    /// What agrees and what differs.
    pub comparison: Comparison,
}

/// Why a device and a recording could not be compared.
#[derive(Clone, Debug, thiserror::Error)]
pub enum VerifyError {
    /// The device or its variant does not load.
    #[error("{0}")]
    Device(#[from] fencelab_devices::Error),
    /// The recording is damaged.
    #[error("{place}: {what}; run `fencelab lint` to check the transcript")]
    Unreadable {
        /// The line that is no message of its protocol.
        place: EvidenceLine,
        /// What is wrong.
        what: String,
    },
}

/// Compares a device with a recording, in the shape that fits best.
///
/// # Errors
/// The device does not load, or the recording is damaged.
pub fn verify(
    description: &ParsedDescription,
    recording: &DeviceRecording,
    variants: VariantChoice<'_>,
) -> Result<Verification, VerifyError> {
    let named = match variants {
        VariantChoice::Named(name) => Some(name),
        VariantChoice::Described | VariantChoice::Best => None,
    };
    let mut best = verify_variant(description, recording, named)?;
    if matches!(variants, VariantChoice::Best) && !best.comparison.is_other_vendor {
        for variant in description.device_variants().iter().filter(|variant| !variant.is_common) {
            let other = verify_variant(description, recording, Some(&variant.name))?;
            let is_evasive = only_adds_faults(&other.comparison, &best)
                || recording.protocol().starts_with("http") && only_knows_less(&other.comparison, &best);
            if other.comparison.rank() < best.comparison.rank() && !is_evasive {
                best = other;
            }
        }
    }
    Ok(best)
}

/// Returns whether a shape differs from the recording, while the best shape so far could not be compared at
/// all. Such a shape has a better rank, but is no better fit.
fn only_adds_faults(shaped: &Comparison, best: &Verification) -> bool {
    shaped.verdict() == FitVerdict::Differs && best.comparison.verdict() == FitVerdict::NotCompared
}

/// Returns whether a variant avoids a contradiction by not knowing the requests that show it.
fn only_knows_less(variant: &Comparison, best: &Verification) -> bool {
    let lacking = |comparison: &Comparison| comparison.count(DifferenceWeight::Lacking);
    variant.switching < best.comparison.switching && lacking(variant) > lacking(&best.comparison)
}

/// Compares a loaded device with one of the transcripts that it names as its evidence.
///
/// # Errors
/// The transcript is damaged.
pub fn verify_evidence(spec: &Arc<DeviceSpec>, evidence: NamedTranscript) -> Result<Comparison, VerifyError> {
    let recording = DeviceRecording::Transcript(Box::new(evidence));
    let comparison = compare(spec, &recording)?;
    if comparison.plug_counts.is_empty() {
        return Ok(comparison);
    }
    let described = Verification { shape: SiteVariation::default(), comparison };
    Ok(with_recorded_plugs(&ParsedDescription::read(&spec.folder)?, &recording, described)?.comparison)
}

fn verify_variant(
    description: &ParsedDescription,
    recording: &DeviceRecording,
    variant: Option<&str>,
) -> Result<Verification, VerifyError> {
    let shape = SiteVariation { variant: variant.map(str::to_owned), ..SiteVariation::default() };
    let spec = description.shaped(&shape)?;
    let comparison = compare(&spec, recording)?;
    let mut best = with_recorded_plugs(description, recording, Verification { shape, comparison })?;
    if let DeviceRecording::Transcript(named) = recording {
        time::compare_answers(&spec, named, &mut best.comparison);
    }
    Ok(best)
}

/// The most numbers of plugs that are tried for one variant.
const COUNTS_TRIED: usize = 4;

/// Repeats a comparison with each number of plugs that the recording suggests, and returns the best.
fn with_recorded_plugs(
    description: &ParsedDescription,
    recording: &DeviceRecording,
    mut best: Verification,
) -> Result<Verification, VerifyError> {
    let counts = std::mem::take(&mut best.comparison.plug_counts);
    for count in counts.into_iter().rev().take(COUNTS_TRIED).filter_map(|count| u16::try_from(count).ok()) {
        let shape = SiteVariation { plugs: Some(count), ..best.shape.clone() };
        // A description that does not allow this number keeps its differences.
        let Ok(spec) = description.shaped(&shape) else { continue };
        let comparison = compare(&spec, recording)?;
        if comparison.rank().is_as_good_for_switching(&best.comparison.rank())
            && !only_adds_faults(&comparison, &best)
        {
            best = Verification { shape, comparison };
        }
    }
    Ok(best)
}

fn compare(spec: &Arc<DeviceSpec>, recording: &DeviceRecording) -> Result<Comparison, VerifyError> {
    let spec = &without_answer_times(spec);
    let compared = match recording {
        DeviceRecording::Crawl { resources, .. } => {
            let mut compared = crawl::compare(spec, resources);
            if let Some(comparison) = &mut compared {
                comparison.has_command = comparison.switching > 0;
            }
            compared
        }
        DeviceRecording::Transcript(named) => {
            // A draft was learnt without the invented times, which would now make it seem too fast.
            let cleaned = without_invented(std::slice::from_ref(&**named));
            let named = if spec.is_draft() { &cleaned[0] } else { &**named };
            let mut results = recording.rows().filter_map(|row| (row.compare)(spec, named).transpose());
            let mut compared = results.next().transpose()?;
            if let Some(comparison) = compared.as_mut().filter(|comparison| comparison.identity == 0) {
                vendor::compare_header(spec, &named.transcript.header.device.vendor, comparison);
            }
            // Each site has its own plugs, so the device was given every plug that the recording names.
            if Trial::of(named) == Some(Trial::MissingPlug) {
                let differences = compared.iter_mut().flat_map(|comparison| &mut comparison.differences);
                for difference in differences.filter(|it| it.weight == DifferenceWeight::Switching) {
                    difference.weight = DifferenceWeight::Remark;
                }
            }
            compared
        }
    };
    Ok(compared.unwrap_or_else(|| {
        let protocol = recording.protocol();
        let mut comparison = Comparison::default();
        comparison.add_gap(if recording.rows().next().is_some() {
            format!("{} cannot answer what was recorded over {protocol}", spec.id)
        } else {
            format!("recordings of {protocol} cannot be compared with a device")
        });
        comparison
    }))
}
