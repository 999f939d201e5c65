//! `fencelab list [WORD...]`.

use clap::Args;
use fencelab_devices::Summary;
use fencelab_devices::fault::{CATALOGUE, Entry};
use fencelab_suites::agent::find;
use fencelab_suites::builtin_names;
use serde_json::{Value, json};

use crate::cli::CorpusArgs;
use crate::exit::{Exit, Failure, OrExit};
use crate::output;
use crate::terminal::{harmless, table, width, wrapped};

/// Options of `list`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  fencelab list                 everything
  fencelab list apc             what has to do with APC
  fencelab list apc ssh         the devices of APC that speak SSH
  fencelab list apc/rpdu        a device with its plugs and the sources of its description
  fencelab list delay           the faults that delay something
  fencelab list --json          everything, for programs")]
pub(crate) struct ListArgs {
    /// List only the rows that contain all of these words. Case does not matter.
    #[arg(value_name = "WORD")]
    words: Vec<String>,
    #[command(flatten)]
    corpus: CorpusArgs,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: ListArgs) -> Result<Exit, Failure> {
    let folders = args.corpus.all()?.folders().or_exit(Exit::Input)?;
    let all: Vec<Summary> =
        folders.iter().map(Summary::read).collect::<Result<_, _>>().or_exit(Exit::Input)?;
    let mut names: Vec<&str> =
        all.iter().flat_map(|device| device.agents.iter().map(String::as_str)).collect();
    names.extend(builtin_names());
    names.sort_unstable();
    names.dedup();

    let filter = Filter(args.words.iter().map(|word| word.to_lowercase()).collect());
    let devices: Vec<&Summary> = all.iter().filter(|device| filter.fits(&device_row(device))).collect();
    names.retain(|name| filter.fits(&[(*name).to_owned()]));
    let faults: Vec<&Entry> = CATALOGUE.iter().filter(|entry| filter.fits(&fault_row(entry))).collect();
    if devices.is_empty() && names.is_empty() && faults.is_empty() {
        let words = format!(
            "no device, agent or fault has `{}` in its row; `fencelab list` shows all of them",
            args.words.join(" ")
        );
        return Err(Failure::new(Exit::Input, words));
    }
    if args.json {
        let devices: Vec<Value> = devices.into_iter().map(device_json).collect();
        let agents: Vec<Value> = names
            .iter()
            .map(|name| json!({"name": name, "built-in": builtin_names().contains(name), "external": find(name)}))
            .collect();
        output::line(format_args!("{:#}", json!({"devices": devices, "agents": agents})))?;
        return Ok(Exit::Success);
    }
    let mut parts = Vec::new();
    if !devices.is_empty() {
        let mut rows = table(["device", "model", "speaks", "fence agents", "known from"], width());
        rows.add_rows(devices.iter().map(|device| device_row(device).map(|text| harmless(&text))));
        parts.push(rows.to_string());
        if let [only] = devices.as_slice() {
            parts.push(details(only));
        }
    }
    if !names.is_empty() {
        let mut rows = table(["agent", "built-in", "on this machine"], width());
        rows.add_rows(names.into_iter().map(|name| agent_row(name).map(|text| harmless(&text))));
        parts.push(rows.to_string());
    }
    if !faults.is_empty() {
        let mut rows = table(["fault", "what goes wrong"], width());
        rows.add_rows(faults.into_iter().map(fault_row));
        parts.push(format!("{rows}\n{SCOPES}"));
    }
    output::line(parts.join("\n\n"))?;
    Ok(Exit::Success)
}

/// Words that a row must have, in lower case.
struct Filter(Vec<String>);

impl Filter {
    fn fits(&self, row: &[String]) -> bool {
        let row = row.join("\n").to_lowercase();
        self.0.iter().all(|word| row.contains(word))
    }
}

fn device_json(device: &Summary) -> Value {
    json!({
        "id": device.id, "vendor": device.vendor, "model": device.model, "firmware": device.firmware,
        "provenance": device.provenance.to_string(), "from": device.provenance.from,
        "faces": device.protocols, "agents": device.agents, "note": device.note,
    })
}

fn device_row(device: &Summary) -> [String; 5] {
    let firmware = device.firmware.as_ref().map_or_else(String::new, |firmware| format!(", {firmware}"));
    [
        device.id.clone(),
        format!("{} {}{firmware}", device.vendor, device.model),
        device.protocols.join(", "),
        device.agents.join(", "),
        device.provenance.to_string(),
    ]
}

/// What is known of a device that was asked for.
fn details(device: &Summary) -> String {
    let rows = [
        ("plugs   ", Some(device.plugs.join(", "))),
        ("note    ", device.note.clone()),
        ("sources ", Some(device.provenance.from.join("; "))),
    ];
    let lines = rows.into_iter().filter_map(|(label, text)| {
        Some(format!("{label}{}", wrapped(&harmless(&text?), label.len(), width())))
    });
    lines.collect::<Vec<_>>().join("\n")
}

fn agent_row(name: &str) -> [String; 3] {
    let builtin = if builtin_names().contains(&name) { "yes" } else { "-" };
    let external = find(name).map_or_else(|| "not found".to_owned(), |path| path.display().to_string());
    [name.to_owned(), builtin.to_owned(), external]
}

fn fault_row(entry: &Entry) -> [String; 2] {
    [entry.usage(), entry.what.to_owned()]
}

/// What can follow a fault.
const SCOPES: &str = "\
Join several faults with +. After a fault, @ limits it to some messages:
  to-device, from-device                   one direction
  session, status, control, off, on,
  cycle, reset, nmi, soft-off, other       one kind of request
  exchange=N                               the Nth request
  nth=N, first=N, for=DURATION             the Nth time, N times or for a time
Example: --fault 'drop@from-device,status,first=2 + done-late(3s)@off'";
