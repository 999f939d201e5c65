//! Reads the text and the JSON of perftest.
//!
//! The text of a run has a title, settings and a table, with rules of dashes between them:
//!
//! ```text
//!                     RDMA_Read BW Test
//!  Number of qps   : 1        Transport type : IB
//!  Connection type : RC       Using SRQ      : OFF
//! -------------------------------------------------------------------------
//!  #bytes  #iterations  BW peak[MB/sec]  BW average[MB/sec]  MsgRate[Mpps]
//!  4096    9100         0.00             17.71               0.004535
//! -------------------------------------------------------------------------
//! ```
//!
//! The JSON has the same in two objects:
//!
//! ```text
//! { test_info: { test: RDMA_Read_BW_Test, Number_of_qps: 1, Connection_type: RC, },
//!   results: { MsgSize: 4096, BW_average: 17.71, MsgRate: 0.004535, }, }
//! ```
//!
//! Its `MB/sec` are 2^20 bytes per second. Its JSON does not name the unit of the bandwidth, which therefore
//! follows from the message rate. Version 4.5 writes names without quotes, so no JSON parser accepts it.

use std::collections::BTreeMap;

use fencelab_base::text::TextNotes;

use super::lines::{NO_HEADING, allocates_gpu_buffer, is_row, is_title};
use super::{MeasuringProgram, ToolFigures, ToolOutputError, ToolResult, latency_name};
use crate::bench::load_kind::queue_pairs_variant;
use crate::bench::report::{LoadKind, RunFigures};
use crate::device::LinkLayer;
use crate::transport::{TransportKind, WaitMode};

/// The bytes per second of each unit of bandwidth.
const MEBIBYTES: f64 = 1_048_576.0;
const GIGABITS: f64 = 125e6;
/// The fraction by which the bandwidth and the message rate may disagree, besides their rounding.
const DISAGREEMENT: f64 = 0.05;

/// The test that writes as the bench does with events, but waits as it does when it polls.
const WRITE_WITH_IMMEDIATE: &str = "ib_write_lat --write_with_imm";

/// The titles of the text's columns, with the names that the JSON has for them.
const COLUMNS: [(&str, &str); 14] = [
    ("#bytes", "MsgSize"),
    ("#iterations", "n_iterations"),
    ("t_min[usec]", "t_min"),
    ("t_max[usec]", "t_max"),
    ("t_typical[usec]", "t_typical"),
    ("t_avg[usec]", "t_avg"),
    ("t_stdev[usec]", "t_stdev"),
    ("99% percentile[usec]", "percentile_99"),
    ("99.9% percentile[usec]", "percentile_99.9"),
    ("tps average", "tps_average"),
    ("BW peak[", "BW_peak"),
    ("BW average[", "BW_average"),
    ("MsgRate[Mpps]", "MsgRate"),
    ("CPU_Util[%]", "CPU_util"),
];

/// The latencies, with the ends of the names of our figures.
const LATENCIES: [(&str, &str); 5] = [
    ("t_typical", "p50"),
    ("t_avg", "mean"),
    ("percentile_99", "p99"),
    ("percentile_99.9", "p999"),
    ("t_max", "max"),
];

/// The description of a run, which precedes its results.
#[derive(Default)]
struct PerftestRun {
    /// The title, with underscores for spaces, such as `RDMA_Write_BW_Test`.
    title: String,
    connection: Option<String>,
    device: Option<String>,
    link_layer: Option<LinkLayer>,
    queue_pairs: Option<usize>,
    has_events: bool,
    has_two_ports: bool,
    has_gpu_memory: bool,
    /// The bytes per second of the bandwidth's unit, if the output names it.
    unit: Option<f64>,
    /// The names of the text's columns.
    columns: Vec<&'static str>,
    /// Whether unknown columns follow them.
    has_further_columns: bool,
}

pub(super) fn is_output(text: &str) -> bool {
    is_json(text)
        || text.lines().any(|line| line.trim_start().starts_with("#bytes") && line.contains("#iterations"))
}

fn is_json(text: &str) -> bool {
    text.split_once('{')
        .is_some_and(|(_, rest)| rest.trim_start().trim_start_matches('"').starts_with("test_info"))
}

pub(super) fn read(
    text: &str,
    found: &mut ToolFigures,
    notes: &mut TextNotes,
) -> Result<(), ToolOutputError> {
    if is_json(text) {
        read_json(text, found)?;
    }
    read_text(text, found, notes)
}

/// Reads one or more runs. Each row of a table becomes a result, with the title and the settings before it.
fn read_text(text: &str, found: &mut ToolFigures, notes: &mut TextNotes) -> Result<(), ToolOutputError> {
    let mut run = PerftestRun::default();
    let mut is_after_row = false;
    // perftest allocates its buffer before it prints the title.
    let mut has_gpu_buffer = false;
    for (index, line) in text.lines().map(str::trim).enumerate() {
        let error = |problem: &str| ToolOutputError::at(index, problem);
        let words: Vec<&str> = line.split_whitespace().collect();
        if is_title(line) {
            run = PerftestRun { title: words.join("_"), ..PerftestRun::default() };
        } else if line.starts_with("#bytes") {
            run.read_titles(line).map_err(error)?;
            run.has_gpu_memory |= std::mem::take(&mut has_gpu_buffer);
        } else if line == "#, cycles" {
            return Err(error("these latencies are in cycles; run perftest without -C"));
        } else if !run.columns.is_empty() && words.first().is_some_and(|word| word.parse::<u64>().is_ok()) {
            let numbers = run.parse_row(&words).ok_or_else(|| {
                error("this line does not have a number for each column; it may be wrapped or cut")
            })?;
            run.add(&run.columns.iter().copied().zip(numbers).collect(), found).map_err(error)?;
        } else if is_row(line) {
            // No line of column titles has come before this row.
            notes.add(NO_HEADING, index + 1);
        } else if line.starts_with("---") {
            run.columns.clear();
            // A rule after a row ends the run, except in a bidirectional test, which has a table for each direction.
            if is_after_row && !run.title.contains("Bidirectional") {
                run = PerftestRun::default();
            }
        } else {
            has_gpu_buffer |= allocates_gpu_buffer(line) || setting(line, "Use ROCm memory") == Some("ON");
            run.read_settings(line);
        }
        if !line.is_empty() {
            is_after_row = is_row(line);
        }
    }
    Ok(())
}

/// Returns the value of a setting in a line of the text, which may have several of the form `name : value`.
fn setting<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    let (_, after_name) = line.split_once(name)?;
    after_name.trim_start().strip_prefix(':')?.split_whitespace().next()
}

/// Reads one or more objects. None of their values contains a comma or a brace, so the text is split after those
/// into items of the form `name: value`.
fn read_json(text: &str, found: &mut ToolFigures) -> Result<(), ToolOutputError> {
    let mut run = PerftestRun::default();
    // This is `Some` inside an object `results`, where each item is a number. Outside, the items are settings.
    let mut numbers: Option<BTreeMap<&str, f64>> = None;
    for (index, line) in text.lines().enumerate() {
        let error = |problem: &str| ToolOutputError::at(index, problem);
        for item in line.split_inclusive([',', '{', '}']) {
            let trimmed = |text| str::trim_matches(text, [' ', '\t', '"', ',', '{', '}']);
            let (name, value) =
                item.split_once(':').map_or(("", ""), |(name, value)| (trimmed(name), trimmed(value)));
            match (name, &mut numbers) {
                // An item without a colon has an empty name. Among the results, it may only be punctuation.
                ("", Some(_)) if !trimmed(item).is_empty() => {
                    return Err(error(
                        "this line is only part of a result; the previous line may have been wrapped",
                    ));
                }
                ("", _) => {}
                (_, Some(numbers)) => {
                    numbers.insert(name, value.parse().map_err(|_| error("this result is not a number"))?);
                }
                ("results", _) => numbers = Some(BTreeMap::new()),
                ("test", _) => run = PerftestRun { title: value.to_owned(), ..PerftestRun::default() },
                ("Test with events", _) => run.has_events = true,
                ("Dual_port", _) => run.has_two_ports = value == "ON",
                ("Use_ROCm_memory", _) => run.has_gpu_memory |= value == "ON",
                ("Device", _) => run.device = Some(value.to_owned()),
                ("Link_type", _) => run.link_layer = Some(parse_link(value)),
                ("Connection_type", _) => run.connection = Some(value.to_owned()),
                ("Number_of_qps", _) => run.queue_pairs = value.parse().ok(),
                _ => {}
            }
            // A closing brace ends the results, if we are inside them.
            let finished = if item.ends_with('}') { numbers.take() } else { None };
            if let Some(numbers) = finished {
                run.add(&numbers, found).map_err(error)?;
            }
        }
    }
    match numbers {
        Some(_) => {
            Err(ToolOutputError::at(text.lines().count().saturating_sub(1), "the results are cut off"))
        }
        None => Ok(()),
    }
}

fn without_blanks(text: &str) -> String {
    text.split_whitespace().collect()
}

fn parse_link(name: &str) -> LinkLayer {
    match name {
        "IB" => LinkLayer::Infiniband,
        "Ethernet" => LinkLayer::Ethernet,
        other => LinkLayer::Unknown(other.to_owned()),
    }
}

impl PerftestRun {
    /// Takes the settings that a line of the text has.
    fn read_settings(&mut self, line: &str) {
        self.has_events |= line.starts_with("Test with events");
        self.has_two_ports |= setting(line, "Dual-port") == Some("ON");
        if let Some(device) = setting(line, "Device") {
            self.device = Some(device.to_owned());
        }
        if let Some(link) = setting(line, "Link type") {
            self.link_layer = Some(parse_link(link));
        }
        if let Some(connection) = setting(line, "Connection type") {
            self.connection = Some(connection.to_owned());
        }
        if let Some(count) = setting(line, "Number of qps").and_then(|count| count.parse().ok()) {
            self.queue_pairs = Some(count);
        }
    }

    /// Returns the numbers of a row, or `None` unless it has one for each column.
    fn parse_row(&self, words: &[&str]) -> Option<Vec<f64>> {
        let numbers = words.iter().map(|word| word.parse().ok()).collect::<Option<Vec<f64>>>()?;
        let fits = numbers.len() == self.columns.len()
            || (self.has_further_columns && numbers.len() > self.columns.len());
        fits.then_some(numbers)
    }

    /// Takes the columns, and the unit of the bandwidth, from the line with their titles.
    fn read_titles(&mut self, line: &str) -> Result<(), &'static str> {
        self.columns.clear();
        // The blanks of a line that was wrapped are not reliable.
        let line = without_blanks(line);
        let mut rest = line.as_str();
        let titles = COLUMNS.map(|(title, name)| (without_blanks(title), name));
        // Further columns, such as those for each port, come last and are not needed.
        while let Some((title, name)) = titles.iter().find(|(title, _)| rest.starts_with(title)) {
            rest = rest.get(title.len()..).unwrap_or_default();
            if title.ends_with('[') {
                let (unit, after) = rest.split_once(']').unwrap_or_default();
                self.unit = Some(match unit {
                    "MB/sec" | "MiB/sec" => MEBIBYTES,
                    "Gb/sec" => GIGABITS,
                    _ => return Err("the bandwidth unit must be MB/sec, MiB/sec or Gb/sec"),
                });
                rest = after;
            }
            self.columns.push(name);
        }
        self.has_further_columns = !rest.is_empty();
        // The rest is damaged if it is only the start of a known title, or has one after an unknown title.
        let hides_known_title =
            titles.iter().any(|(title, _)| title.starts_with(rest) || rest.contains(title));
        if self.has_further_columns && hides_known_title {
            return Err("a column title in this line is unknown, wrapped or cut off");
        }
        Ok(())
    }

    /// Adds one row of results, or notes that its test is skipped.
    fn add(&self, numbers: &BTreeMap<&str, f64>, found: &mut ToolFigures) -> Result<(), &'static str> {
        let (Some(connection), Some(queue_pairs), false) =
            (&self.connection, self.queue_pairs, self.title.is_empty())
        else {
            return Err("the lines that name the test and its connection are missing; give the whole output");
        };
        let test = match self.title.as_str() {
            "Send_Latency_Test" => Some(("ib_send_lat", LoadKind::PingPong)),
            "Send_BW_Test" | "Send_Post_List_BW_Test" => Some(("ib_send_bw", LoadKind::Stream)),
            "RDMA_Write_Latency_Test" => Some(("ib_write_lat", LoadKind::WriteLatency)),
            "RDMA_Write_imm_Latency_Test" => Some((WRITE_WITH_IMMEDIATE, LoadKind::WriteLatency)),
            "RDMA_Write_BW_Test" | "RDMA_Write_Post_List_BW_Test" => {
                Some(("ib_write_bw", LoadKind::WriteStream))
            }
            "RDMA_Read_Latency_Test" => Some(("ib_read_lat", LoadKind::ReadLatency)),
            "RDMA_Read_BW_Test" | "RDMA_Read_Post_List_BW_Test" => Some(("ib_read_bw", LoadKind::ReadStream)),
            _ => None,
        };
        let kind = match connection.as_str() {
            "RC" => Some(TransportKind::Rc),
            "UD" => Some(TransportKind::Ud),
            _ => None,
        };
        let (Some((test, load)), Some(kind), false) = (test, kind, self.has_two_ports) else {
            let ports = if self.has_two_ports { " on two ports" } else { "" };
            found.skip(format!("{} over {connection}{ports}", self.title.replace('_', " ")));
            return Ok(());
        };
        let number =
            |name: &str| numbers.get(name).copied().filter(|value| value.is_finite() && *value >= 0.0);
        let size =
            number("MsgSize").filter(|size| *size >= 1.0).ok_or("the size of the messages is missing")?;
        let mut run = RunFigures::default();
        if test.ends_with("_bw") {
            let million_messages_per_s =
                number("MsgRate").filter(|rate| *rate > 0.0).ok_or("the message rate is missing or 0")?;
            let bandwidth = number("BW_average").ok_or("the average bandwidth is missing")?;
            run.put("messages_per_s", million_messages_per_s * 1e6);
            run.put_bandwidth(self.bytes_per_second(bandwidth, million_messages_per_s, size)?);
        } else {
            // Older versions print no average.
            number("t_avg")
                .or(number("t_typical"))
                .filter(|mean| *mean > 0.0)
                .ok_or("the average latency is missing or 0")?;
            for (name, statistic) in LATENCIES {
                if let Some(value) = number(name) {
                    run.put(&format!("{}_{statistic}_us", latency_name(load)), value);
                }
            }
        }
        let waiting = if self.has_events { WaitMode::Events } else { WaitMode::Polled };
        let variants =
            [queue_pairs_variant(queue_pairs), self.has_gpu_memory.then(|| String::from("GPU memory"))];
        found.results.push(ToolResult {
            tool: MeasuringProgram::Perftest,
            test: test.to_owned(),
            kind,
            waiting: (test != WRITE_WITH_IMMEDIATE).then_some(waiting),
            device: self.device.clone(),
            link_layer: self.link_layer.clone(),
            load,
            bytes: Some(size as usize),
            offer: variants.into_iter().flatten().reduce(|first, second| format!("{first}, {second}")),
            figures: run.figures,
        });
        Ok(())
    }

    /// Returns the bytes per second, which perftest states twice: as a bandwidth with two decimals, and as millions
    /// of messages with six. It is an error if they disagree. Otherwise the one with more digits is used.
    fn bytes_per_second(
        &self,
        bandwidth: f64,
        million_messages_per_s: f64,
        size: f64,
    ) -> Result<f64, &'static str> {
        let by_rate = million_messages_per_s * 1e6 * size;
        // If the unit is not named, it is the one with which both agree.
        let units = self.unit.map_or(vec![MEBIBYTES, GIGABITS], |unit| vec![unit]);
        // The last digit of the bandwidth is worth `unit / 100`, and that of the rate is worth `size`.
        let fits =
            |unit: &f64| (bandwidth * unit - by_rate).abs() <= by_rate * DISAGREEMENT + unit / 1e2 + size;
        let unit =
            units.into_iter().find(fits).ok_or("the bandwidth is inconsistent with the message rate")?;
        let rate_has_more_digits = million_messages_per_s * 1e6 >= bandwidth * 1e2;
        Ok(if rate_has_more_digits { by_rate } else { bandwidth * unit })
    }
}
