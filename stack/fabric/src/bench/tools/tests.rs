//! Tests with what perftest 4.5 and qperf 0.4.11 have printed, between guests with soft-RoCE and on loopback.

use proptest::prelude::*;

use serde_json::json;

use super::*;
use crate::bench::report::RunFigures;

fn output(name: &str) -> String {
    std::fs::read_to_string(format!("{}/tests/data/tools/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn results(name: &str) -> Vec<ToolResult> {
    let text = output(name);
    assert!(ToolFigures::is_tool_output(&text), "{name}");
    ToolFigures::parse(&text).unwrap_or_else(|error| panic!("{name}:{error}")).results
}

/// Describes a result with one of its figures, which has four digits.
fn describe(result: &ToolResult, figure: &str) -> String {
    let ToolResult { test, kind, load, bytes, .. } = result;
    let waiting = result.waiting.map_or("?", WaitMode::name);
    let bytes = bytes.map_or(String::from("?"), |bytes| bytes.to_string());
    format!("{test}: {kind} {waiting} {} {bytes}: {:.3e}", load.name(), result.figures[figure])
}

#[test]
fn each_test_and_unit_has_the_value_that_was_printed() {
    let cases = [
        ("send-lat.txt", 0, "latency_p50_us", "ib_send_lat: rc events ping-pong 64: 6.622e2"),
        ("send-lat.txt", 0, "latency_mean_us", "ib_send_lat: rc events ping-pong 64: 1.070e3"),
        ("read-lat.txt", 0, "read_p50_us", "ib_read_lat: rc polled read latency 64: 8.492e2"),
        ("read-lat-histogram.txt", 0, "read_max_us", "ib_read_lat: rc polled read latency 64: 4.702e3"),
        ("read-lat-duration.txt", 0, "read_mean_us", "ib_read_lat: rc polled read latency 64: 1.639e3"),
        ("write-lat.txt", 0, "latency_p50_us", "ib_write_lat: rc polled write latency 64: 1.158e3"),
        // 17.71 MiB/s, 3.05 MiB/s and 0.15 Gbit/s.
        ("read-bw.txt", 0, "megabytes_per_s", "ib_read_bw: rc polled read stream 4096: 1.858e1"),
        ("send-bw.txt", 0, "megabytes_per_s", "ib_send_bw: rc polled stream 1024: 3.201e0"),
        ("write-bw-gbits.txt", 0, "gigabits_per_s", "ib_write_bw: rc polled write stream 4096: 1.515e-1"),
        ("send-bw-ud-all.txt", 0, "messages_per_s", "ib_send_bw: ud polled stream 2: 4.789e3"),
        ("send-bw-ud-all.txt", 11, "megabytes_per_s", "ib_send_bw: ud polled stream 4096: 4.483e1"),
        ("qperf-plain.txt", 0, "latency_mean_us", "tcp_lat: tcp events ping-pong ?: 1.000e1"),
        ("qperf-plain.txt", 1, "megabytes_per_s", "tcp_bw: tcp events stream ?: 1.570e3"),
        ("qperf-plain.txt", 3, "megabytes_per_s", "udp_bw: udp events stream ?: 2.070e3"),
        ("qperf-bits.txt", 0, "gigabits_per_s", "tcp_bw: tcp events stream 1000: 4.740e0"),
        ("qperf-sweep.txt", 2, "latency_mean_us", "tcp_lat: tcp events ping-pong 65536: 4.620e1"),
        ("qperf-unified.txt", 0, "latency_mean_us", "tcp_lat: tcp events ping-pong 65536: 2.345e1"),
        ("qperf-unified.txt", 1, "megabytes_per_s", "tcp_bw: tcp events stream 65536: 1.374e3"),
        ("qperf-unified-bits.txt", 0, "gigabits_per_s", "udp_bw: udp events stream 64: 5.083e-2"),
        ("qperf-verbose.txt", 1, "messages_per_s", "tcp_bw: tcp events stream 1024: 5.730e5"),
        ("qperf-rdma.txt", 1, "megabytes_per_s", "rc_bw: rc events stream 64: 4.760e-1"),
        ("qperf-rdma.txt", 2, "read_mean_us", "rc_rdma_read_lat: rc events read latency 64: 1.230e3"),
        ("qperf-rdma.txt", 5, "megabytes_per_s", "rc_rdma_write_bw: rc events write stream 64: 9.070e-1"),
        (
            "qperf-rdma.txt",
            6,
            "latency_mean_us",
            "rc_rdma_write_poll_lat: rc polled write latency 64: 1.570e3",
        ),
        ("qperf-rdma-polled.txt", 1, "megabytes_per_s", "rc_bw: rc polled stream 65536: 2.460e1"),
    ];
    for (name, index, figure, expected) in cases {
        assert_eq!(describe(&results(name)[index], figure), expected, "{name}");
    }
    assert_eq!(results("write-bw-gbits.txt")[0].offer.as_deref(), Some("2 queue pairs"));
}

#[test]
fn the_json_of_a_run_says_the_same_as_its_text() {
    let runs = [
        "send-lat",
        "write-lat",
        "read-lat",
        "read-lat-duration",
        "send-bw",
        "write-bw",
        "write-bw-gbits",
        "read-bw",
    ];
    for run in runs {
        assert_eq!(results(&format!("{run}.json")), results(&format!("{run}.txt")), "{run}");
    }
}

/// Later versions write valid JSON, and adapters are so fast that the bandwidth has more digits than the rate.
#[test]
fn the_unit_of_a_bandwidth_in_json_follows_from_the_rate() {
    let gigabits = |bandwidth: &str| {
        let text = format!(
            r#"{{"test_info":{{"test":"RDMA_Write_BW_Test","Device":"mlx5_0","Number_of_qps":1,"Connection_type":"RC"}},"results":{{"MsgSize":8388608,"BW_average":{bandwidth},"MsgRate":0.001445}}}}"#
        );
        ToolFigures::parse(&text).map(|found| format!("{:.2}", found.results[0].figures["gigabits_per_s"]))
    };
    assert_eq!(gigabits("96.99").unwrap(), "96.99");
    assert_eq!(gigabits("11562.11").unwrap(), "96.99");
    assert!(gigabits("1000.00").unwrap_err().problem.contains("is inconsistent"));
}

#[test]
fn the_outputs_of_several_runs_may_be_joined() {
    let names = ["send-lat.txt", "qperf-rdma.txt", "write-bw-both-ways.txt", "read-bw.txt"];
    let found = ToolFigures::parse(&names.map(output).concat()).unwrap();
    assert_eq!(found.results.len(), 1 + 7 + 1);
    assert_eq!(found.results[1].waiting, Some(WaitMode::Polled));
    assert_eq!(found.skipped, ["RDMA Write Bidirectional BW Test over RC", "rc_bi_bw"]);
}

#[test]
fn white_space_may_have_changed_in_pasting() {
    for name in ["qperf-rdma.txt", "qperf-verbose.txt", "send-lat.txt"] {
        let squeeze =
            |line: &str| format!("\t{}\r\n\r\n", line.split_whitespace().collect::<Vec<_>>().join(" "));
        let pasted: String = output(name).lines().map(squeeze).collect();
        assert_eq!(ToolFigures::parse(&pasted).unwrap().results, results(name), "{name}");
    }
}

#[test]
fn a_wrapped_table_has_all_its_figures() {
    let text = output("send-lat.txt").replace('\t', "    ");
    for columns in [72, 80, 97, 120] {
        let pieces = text.lines().flat_map(|line| line.as_bytes().chunks(columns));
        let (found, notes) = ToolFigures::read(&pieces.collect::<Vec<_>>().join(&b'\n'));
        assert_eq!(found.unwrap().results, results("send-lat.txt"), "{columns}");
        assert!(notes.warnings("f").concat().contains("wrapped"), "{columns}");
    }
}

#[test]
fn figures_without_their_heading_are_named() {
    let notes = |text: &str| ToolFigures::read(text.as_bytes()).1.warnings("f").concat();
    for name in ["qperf-verbose.txt", "qperf-rdma.txt", "send-lat.txt", "send-lat.json"] {
        assert_eq!(notes(&output(name)), "", "{name}");
    }
    assert!(notes(&output("qperf-plain.txt").replace("tcp_lat:\n", "")).starts_with("f:1: these figures"));
    assert!(notes(&output("send-lat.txt").replace("#bytes", "bytes")).contains("f:23: these figures"));
}

#[test]
fn an_older_perftest_has_no_average_latency() {
    let text = output("write-lat.txt");
    let head = &text[..text.find("#bytes").unwrap()];
    let old =
        format!("{head}#bytes #iterations t_min[usec] t_max[usec] t_typical[usec]\n 2 1000 0.98 3.10 1.02\n");
    assert_eq!(
        describe(&ToolFigures::parse(&old).unwrap().results[0], "latency_p50_us"),
        "ib_write_lat: rc polled write latency 2: 1.020e0"
    );
}

#[test]
fn a_write_with_immediate_data_is_a_write_latency() {
    for name in ["write-lat.txt", "write-lat.json"] {
        let found = ToolFigures::parse(&output(name).replace("RDMA_Write", "RDMA_Write_imm")).unwrap();
        assert_eq!(
            describe(&found.results[0], "latency_p50_us"),
            "ib_write_lat --write_with_imm: rc ? write latency 64: 1.158e3"
        );
    }
}

#[test]
fn only_the_runs_in_the_memory_of_a_gpu_have_that_variant() {
    let plain = output("read-bw.txt");
    let cuda = format!(
        "allocated GPU buffer address at 00007f0000000000\n{plain}deallocating GPU buffer 00007f0000000000\n"
    );
    let rocm = |state| plain.replace(" Data ex.", &format!(" Use ROCm memory : {state}\n Data ex."));
    let json = output("read-bw.json").replace("Data_ex", "Use_ROCm_memory: ON,\nData_ex");
    let offers =
        |text: &str| Vec::from_iter(ToolFigures::parse(text).unwrap().results.into_iter().map(|it| it.offer));
    let gpu = || Some(String::from("GPU memory"));
    assert_eq!(offers(&[cuda, plain.clone(), rocm("ON"), rocm("OFF")].concat()), [gpu(), None, gpu(), None]);
    assert_eq!(offers(&json), [gpu()]);
}

#[test]
fn the_output_of_ibstat_is_refused_by_name() {
    let text = "CA 'mlx5_0'\n\tPort 1:\n\t\tState: Active\n\t\tBase lid: 4\n\t\tSM lid: 1\n\t\tPort GUID: 0x0200000000000001\n";
    assert!(ToolFigures::is_tool_output(text));
    assert!(ToolFigures::parse(text).unwrap_err().problem.contains("ibstat"));
}

#[test]
fn what_is_not_understood_is_refused() {
    let text = output("read-bw.txt");
    let cases = [
        (output("failed.txt"), "no result"),
        (output("write-bw-bare.txt"), "without --output"),
        (output("write-bw-both-ways.txt"), "no measurement that corresponds to RDMA Write Bidirectional"),
        (text[text.find(" #bytes").unwrap()..].to_owned(), "give the whole output"),
        (text.replace("MB/sec", "kB/sec"), "the bandwidth unit"),
        (text.replace("17.71", ""), "a number for each column"),
        (output("read-lat-histogram.txt").replace("#, usec", "#, cycles"), "in cycles"),
        (output("read-bw.json").replace("},\n}", ""), "cut off"),
        (output("qperf-bits.txt").replace("Gb/sec", "Gib/sec"), "2:1: bw is not"),
        (output("qperf-bits.txt").replace("4.74", "4,74"), "2:1: bw is not"),
        (output("qperf-bits.txt") + "rc_bw:\n", "6:1: rc_bw has neither"),
        (output("qperf-rdma-polled.txt").replace("poll_mode", "loc_poll_mode"), "polling on one side"),
        (text.replace("17.71", "7.71"), "is inconsistent with the message rate"),
        (text.replacen("OFF", "ON", 1), "on two ports"),
        (output("read-bw.json").replacen("OFF", "ON", 1), "on two ports"),
    ];
    for (text, words) in cases {
        let error = ToolFigures::parse(&text).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn a_figure_stands_only_beside_the_same_measurement() {
    let stored = include_str!("../../../tests/data/report-1.4.json");
    let mut report: FabricReport = serde_json::from_str(stored).unwrap();
    let mut rc = TransportResults::new(TransportKind::Rc, WaitMode::Polled);
    let mut run = RunFigures::default();
    run.put_bandwidth(250e6);
    rc.add(LoadKind::ReadStream, 4096, None, run);
    report.transports = vec![rc];
    let same = results("read-bw.txt").remove(0);
    report.other_tools = vec![
        same.clone(),
        ToolResult { bytes: Some(4097), ..same.clone() },
        ToolResult { bytes: None, ..same.clone() },
        ToolResult { waiting: Some(WaitMode::Events), ..same.clone() },
        ToolResult { offer: Some("2 queue pairs".into()), ..same.clone() },
        // The stored report is emulated.
        ToolResult { device: Some("mlx5_0".into()), ..same },
    ];
    let ours: Vec<Option<f64>> =
        report.beside_tools().iter().map(|row| row.ours.map(|(_, value)| value)).collect();
    assert_eq!(ours, [Some(2.0), None, None, None, None, None]);

    // perftest has measured RoCE.
    let port = json!({"number": 1, "link_layer": "infiniband", "state": "ACTIVE", "rate": "", "mtu": null});
    let name = report.other_tools[0].device.clone().unwrap();
    let device = json!({"name": name, "is_emulated": false, "ports": [port]});
    report.environments[0].devices = vec![serde_json::from_value(device).unwrap()];
    report.transports[0].devices = vec![name];
    assert!(report.beside_tools()[0].ours.is_none());
    report.environments[0].devices[0].ports[0].link_layer = LinkLayer::Ethernet;
    assert!(report.beside_tools()[0].ours.is_some());
}

proptest! {
    #[test]
    fn a_damaged_output_is_read_or_refused(
        name in prop::sample::select(&["read-bw.txt", "send-lat.json", "qperf-rdma.txt"][..]),
        at: usize,
        cut in 0..40_usize,
        inserted in ".{0,8}",
    ) {
        let mut text = output(name);
        let at = at % text.len();
        text.replace_range(at..(at + cut).min(text.len()), &inserted);
        for result in ToolFigures::parse(&text).into_iter().flat_map(|found| found.results) {
            prop_assert!(result.figures.values().all(|value| value.is_finite() && *value >= 0.0));
        }
    }
}
