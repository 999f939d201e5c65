//! Reads the files of `bench fabric --baseline` and `--report`.

use std::path::{Path, PathBuf};

use fencelab_base::input::InputKind;
use fencelab_base::text::read_json;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::{input, output};
use fencelab_fabric::bench::{FabricReport, ToolFigures, ToolResult};
use serde::de::DeserializeOwned;

use crate::tool_output;

/// What a run is compared with.
#[derive(Default)]
pub(super) struct FabricBaseline {
    /// An earlier report.
    pub(super) report: Option<FabricReport>,
    /// The results of perftest and qperf.
    pub(super) tools: Vec<ToolResult>,
}

impl FabricBaseline {
    /// Reads at most one report, and any number of outputs of the tools, plain or imported.
    pub(super) fn read(paths: &[PathBuf]) -> Result<Self, VerbError> {
        let mut baseline = Self::default();
        for path in paths {
            let bytes = output::read(path, InputKind::Report)?;
            if ToolFigures::is_tool_output(&bytes) {
                baseline.tools.extend(tool_output::parse(path, &bytes)?.results);
            } else if is_imported(&bytes) {
                let imported: ToolFigures = parse_json(path, &bytes)?;
                if !imported.has_known_format() {
                    let words = format!(
                        "{}: this version of fencelab cannot read the file's \
                         format; import the tool's output again",
                        path.display()
                    );
                    return Err(VerbError::new(ExitKind::Input, words));
                }
                baseline.tools.extend(imported.results);
            } else {
                let report: FabricReport = parse_json(path, &bytes)?;
                if baseline.report.is_some() {
                    return Err(VerbError::new(
                        ExitKind::Usage,
                        String::from("--baseline takes only one report of `bench fabric`"),
                    ));
                }
                baseline.report = Some(report);
            }
        }
        Ok(baseline)
    }
}

/// Reads the file of `--report`.
pub(super) fn read_report(path: &Path) -> Result<FabricReport, VerbError> {
    let bytes = output::read(path, InputKind::Report)?;
    input::json(path.display(), &bytes, "this is not a JSON report of `bench fabric`")
        .or_exit(ExitKind::Input)
}

fn is_imported(bytes: &[u8]) -> bool {
    let (json, _) = read_json(bytes, |text| serde_json::from_slice::<serde_json::Value>(text));
    json.is_ok_and(|json| json.get("fabric_tools").is_some())
}

fn parse_json<T: DeserializeOwned>(path: &Path, bytes: &[u8]) -> Result<T, VerbError> {
    let advice = "this is neither a JSON report of `bench fabric` nor a result of perftest or qperf";
    input::json(path.display(), bytes, advice).or_exit(ExitKind::Input)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_baseline_may_come_from_powershell() {
        let qperf = include_str!("../../../../stack/fabric/tests/data/tools/qperf-bits.txt");
        let imported = serde_json::to_string(&ToolFigures::parse(qperf).unwrap()).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let texts = [include_str!("../../../../stack/fabric/tests/data/report-1.4.json"), qperf, &imported];
        let paths = texts.map(|text| {
            let path = folder.path().join(text.len().to_string());
            let saved = format!("\u{feff}PS C:\\> type baseline\n{text}").replace('\n', "\r\n");
            std::fs::write(&path, Vec::from_iter(saved.encode_utf16().flat_map(u16::to_le_bytes))).unwrap();
            path
        });
        let baseline = FabricBaseline::read(&paths).ok().unwrap();
        assert!(baseline.report.is_some() && baseline.tools.len() == 2);
    }
}
