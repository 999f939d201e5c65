//! Reads the output of perftest and qperf, and puts their figures beside those of a report.

mod lines;
mod perftest;
mod qperf;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use fencelab_base::text::TextNotes;
use serde::{Deserialize, Serialize};

use super::figures::{FIGURES, FigureDefinition};
use super::report::{FabricReport, LoadKind, MeasuredCase, TransportResults};
use crate::device::LinkLayer;
use crate::transport::{TransportKind, WaitMode};

/// The version of the format of [`ToolFigures`].
const VERSION: &str = "1.0";
/// qperf prints a size with three digits, so it may be off by the size divided by this, which is 0.5 %.
const QPERF_ROUNDING_DIVISOR: usize = 200;

/// The figures that were read from the output of other tools.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct ToolFigures {
    /// The version of the format.
    pub fabric_tools: String,
    /// The results, in the order of the output.
    pub results: Vec<ToolResult>,
    /// The tests that have no counterpart in the benchmark, and were left out.
    pub skipped: Vec<String>,
}

/// A program that measures an interconnect.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum MeasuringProgram {
    /// `ib_send_lat`, `ib_write_bw` and the others.
    Perftest,
    /// qperf.
    Qperf,
}

/// One result of another tool, in the terms and units of the benchmark.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct ToolResult {
    /// The tool.
    pub tool: MeasuringProgram,
    /// Its name for the test, such as `ib_write_bw` or `rc_lat`.
    pub test: String,
    /// The transport.
    pub kind: TransportKind,
    /// How it has waited, if the output says so.
    pub waiting: Option<WaitMode>,
    /// The RDMA device, if the output names it.
    pub device: Option<String>,
    /// The link layer of that device, if the output names it.
    #[serde(default)]
    pub link_layer: Option<LinkLayer>,
    /// The load.
    pub load: LoadKind,
    /// The size of a message in bytes, if the output states it.
    pub bytes: Option<usize>,
    /// The variant of the load, as in [`MeasuredCase::offer`]. It also names the memory of a GPU, which no case has.
    pub offer: Option<String>,
    /// Figures by their names, see [`FIGURES`].
    pub figures: BTreeMap<String, f64>,
}

/// The reason why the output of a tool cannot be read.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{line}:1: {problem}")]
pub struct ToolOutputError {
    /// The line, from 1.
    pub line: usize,
    /// What is wrong.
    pub problem: String,
}

impl ToolOutputError {
    fn at(index: usize, problem: impl Into<String>) -> Self {
        Self { line: index + 1, problem: problem.into() }
    }
}

impl ToolFigures {
    /// Returns whether a text is the output of perftest or qperf, or that of ibstat, which is refused by name.
    #[must_use]
    pub fn is_tool_output(text: impl AsRef<[u8]>) -> bool {
        let (text, _) = lines::read(text.as_ref());
        perftest::is_output(&text) || qperf::is_output(&text) || is_ibstat(&text)
    }

    /// Reads the output of one or more runs of perftest and qperf, as [`read`](Self::read) does, but without notes.
    ///
    /// # Errors
    /// A figure or a unit is not understood, or there is no result.
    pub fn parse(text: &str) -> Result<Self, ToolOutputError> {
        let (figures, _notes) = Self::read(text.as_bytes());
        figures
    }

    /// Reads a file with the output of one or more runs. The notes name the lines that were changed or left out.
    pub fn read(bytes: &[u8]) -> (Result<Self, ToolOutputError>, TextNotes) {
        let (text, mut notes) = lines::read(bytes);
        (Self::from_lines(&text, &mut notes), notes)
    }

    fn from_lines(text: &str, notes: &mut TextNotes) -> Result<Self, ToolOutputError> {
        let mut found = Self { fabric_tools: VERSION.to_owned(), results: Vec::new(), skipped: Vec::new() };
        perftest::read(text, &mut found, notes)?;
        qperf::read(text, &mut found, notes)?;
        if !found.results.is_empty() {
            return Ok(found);
        }
        let problem = match &found.skipped[..] {
            [] if is_ibstat(text) => String::from(
                "this is the output of ibstat, which has no measurements; `fencelab bench fabric --check` reads the ports itself",
            ),
            [] => String::from(
                "the file contains no result of perftest or qperf; give the \
                 complete output of a run, without --output",
            ),
            skipped => format!("the bench has no measurement that corresponds to {}", skipped.join(", ")),
        };
        Err(ToolOutputError::at(0, problem))
    }

    /// Returns whether this version can read the format of these figures.
    #[must_use]
    pub fn has_known_format(&self) -> bool {
        self.fabric_tools.split('.').next() == VERSION.split('.').next()
    }

    fn skip(&mut self, test: String) {
        if !self.skipped.contains(&test) {
            self.skipped.push(test);
        }
    }
}

/// One figure of another tool, beside the same figure of one transport.
#[derive(Clone, Debug)]
pub struct ToolComparison<'a> {
    /// The tool's result.
    pub result: &'a ToolResult,
    /// The figure.
    pub figure: &'static FigureDefinition,
    /// The tool's value.
    pub theirs: f64,
    /// The transport that has measured the same, with its median.
    pub ours: Option<(&'a TransportResults, f64)>,
}

impl FabricReport {
    /// Returns the main figures of [`other_tools`](Self::other_tools), each beside every transport that has
    /// measured the same.
    #[must_use]
    pub fn beside_tools(&self) -> Vec<ToolComparison<'_>> {
        let is_main = |figure: &&FigureDefinition| {
            ["_p50_us", "_mean_us", "gigabits_per_s"].iter().any(|suffix| figure.name.ends_with(suffix))
        };
        let mut comparisons = Vec::new();
        for result in &self.other_tools {
            for figure in FIGURES.iter().filter(is_main) {
                let Some(theirs) = result.figures.get(figure.name).copied() else { continue };
                let ours = self.matching_medians(result, figure);
                if ours.is_empty() {
                    comparisons.push(ToolComparison { result, figure, theirs, ours: None });
                }
                for ours in ours {
                    comparisons.push(ToolComparison { result, figure, theirs, ours: Some(ours) });
                }
            }
        }
        comparisons
    }

    /// Returns each transport that has measured the same as a tool, with its median of the figure.
    fn matching_medians(
        &self,
        result: &ToolResult,
        figure: &FigureDefinition,
    ) -> Vec<(&TransportResults, f64)> {
        let mut medians = Vec::new();
        for transport in &self.transports {
            if self.has_setup_of(transport, result)
                && let Some(case) = transport.cases.iter().find(|case| result.is_same_case(case))
                && let Some(median) = case.median(figure.name)
            {
                medians.push((transport, median));
            }
        }
        medians
    }

    /// Returns whether a transport was measured as a tool was, as far as the tool's output says.
    fn has_setup_of(&self, transport: &TransportResults, result: &ToolResult) -> bool {
        transport.kind == result.kind
            && result.link_layer.as_ref().is_none_or(|link| !self.has_other_link_layer(transport, link))
            && result.waiting.is_none_or(|waiting| waiting == transport.waiting)
            && result.device.as_ref().is_none_or(|device| self.has_same_device(transport, device))
    }

    /// Returns whether a transport has used the device that a tool names.
    fn has_same_device(&self, transport: &TransportResults, device: &String) -> bool {
        if self.transports.iter().any(|other| other.devices.contains(device)) {
            return transport.devices.contains(device);
        }
        // No transport has used it, so the tool ran on other machines. Software is then compared with software and
        // hardware with hardware, and only the name shows which it is.
        let is_software = ["rxe", "siw"].iter().any(|prefix| device.starts_with(prefix));
        is_software == self.emulated(transport).is_some()
    }

    /// Returns whether the first node's device is known to lack this link layer. The same name may be a RoCE
    /// device in one place and an InfiniBand device in another.
    fn has_other_link_layer(&self, transport: &TransportResults, link: &LinkLayer) -> bool {
        let Some(machine) = self.environments.first() else { return false };
        machine
            .devices
            .iter()
            .filter(|device| transport.devices.first() == Some(&device.name) && !device.ports.is_empty())
            .any(|device| device.ports.iter().all(|port| port.link_layer != *link))
    }
}

impl ToolResult {
    fn is_same_case(&self, case: &MeasuredCase) -> bool {
        let slack =
            if self.tool == MeasuringProgram::Qperf { case.bytes / QPERF_ROUNDING_DIVISOR } else { 0 };
        (case.load, &case.offer) == (self.load, &self.offer)
            && self.bytes.is_some_and(|bytes| bytes.abs_diff(case.bytes) <= slack)
    }
}

fn is_ibstat(text: &str) -> bool {
    ["Base lid:", "SM lid:", "Port GUID:"]
        .iter()
        .all(|name| text.lines().any(|line| line.trim_start().starts_with(name)))
}

/// Returns the start of the names of a load's latency figures.
fn latency_name(load: LoadKind) -> &'static str {
    if load == LoadKind::ReadLatency { "read" } else { "latency" }
}
