//! Reads the file of known findings of resource agents.

use std::path::Path;

use anyhow::anyhow;
use fencelab_cluster_suites::ocf::OcfProperty;
use fencelab_cluster_suites::simulation::ExpectedFindings;

pub(super) fn read(path: &Path) -> anyhow::Result<ExpectedFindings> {
    let expected: ExpectedFindings = fencelab_host::file::settings(path)?;
    let names = Vec::from_iter(OcfProperty::ALL.iter().map(|property| property.name()));
    expected.validate(&names).map_err(|error| anyhow!("{}: {error}", path.display()))?;
    Ok(expected)
}
