//! The version of Pacemaker as a report names it, and the delays that it knows.

use fencelab_fenced::PacemakerRelease;
use fencelab_fenced::cib::{CibVersion, DevicePlacement, FencingCib, VersionSource};
use fencelab_fenced::device::DelayBase;
use serde::{Deserialize, Serialize};

/// The version of Pacemaker whose rules a check has applied.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ReportedVersion {
    /// The version as exactly as it is known, such as `2.1` or `2.1.7`.
    pub version: String,
    /// `dc-version`, `crm_feature_set` or `assumed`.
    pub source: String,
}

impl From<&CibVersion> for ReportedVersion {
    fn from(version: &CibVersion) -> Self {
        let source = match version.source {
            VersionSource::DcVersion => "dc-version",
            VersionSource::FeatureSet => "crm_feature_set",
            VersionSource::OptionNames | VersionSource::Assumed => "assumed",
        };
        Self { version: version.name.clone(), source: source.to_owned() }
    }
}

/// Returns whether a Pacemaker accepts a delay for each node in `pcmk_delay_base`.
pub(crate) fn knows_delay_maps(version: &CibVersion) -> bool {
    // A feature set does not show the last number of a release.
    let is_exact = version.source == VersionSource::DcVersion;
    version.release >= PacemakerRelease(2, 1, if is_exact { 2 } else { 0 })
}

/// Removes the delays that the cluster's Pacemaker cannot read, and returns the devices that had them.
pub(crate) fn drop_unknown_delay_maps(cib: &mut FencingCib) -> Vec<String> {
    if knows_delay_maps(&cib.options.version) {
        return Vec::new();
    }

    let mut ids = Vec::new();
    for resource in &mut cib.devices {
        let placed = resource.placements.values_mut().filter_map(|placement| match placement {
            DevicePlacement::Allowed(device) => Some(&mut **device),
            _ => None,
        });
        for device in resource.device.iter_mut().chain(placed) {
            if matches!(device.delay_base, DelayBase::PerNode(_)) {
                device.delay_base = DelayBase::Fixed(0);
                ids.push(resource.id.clone());
            }
        }
    }
    ids.dedup();
    ids
}

/// Returns the sentence that names the version, or says what was assumed.
pub(crate) fn remark(version: &CibVersion) -> String {
    let ReportedVersion { version: name, source } = version.into();
    match version.source {
        VersionSource::DcVersion | VersionSource::FeatureSet => {
            format!("The version of Pacemaker is {name}, according to {source}.")
        }
        VersionSource::OptionNames => format!(
            "The input names no version of Pacemaker. {name} was assumed, because earlier versions lack the fencing-* options."
        ),
        VersionSource::Assumed => format!("The input names no version of Pacemaker, so {name} was assumed."),
    }
}
