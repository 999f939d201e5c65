//! `fencelab list [devices|agents|faults] [WORD...]`: lists the devices, agents and faults.

mod agents;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use fencelab_common::terminal::{harmless, width, wrap_text};
use fencelab_common::text_table::TextTable;
use fencelab_common::wording::counted;
use fencelab_corpus::CorpusArgs;
use fencelab_devices::DeviceSummary;
use fencelab_devices::fault::{CATALOGUE, Entry};
use fencelab_devices::spec::{KnownAs, RecordingCheck};
use fencelab_devices::variant::DeviceVariant;
use serde_json::{Value, json};

use self::agents::AgentRow;

/// Options of `list`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  fencelab list                 # the names of the devices
  fencelab list faults          # one part: devices, agents or faults
  fencelab list agents          # which agents can be tested here, and what the others lack
  fencelab list agents ipmi     # also runs these agents once, to show their clock
  fencelab list apc             # what has to do with APC
  fencelab list devices ssh     # the devices that speak SSH
  fencelab list dell/idrac6     # one device, with its plugs and sources
  fencelab list --json          # everything, for programs")]
pub struct ListArgs {
    /// List only the rows that contain all of these words. Case does not matter.
    ///
    /// If the first word is `devices`, `agents` or `faults`, only that part is listed.
    #[arg(value_name = "WORD")]
    words: Vec<String>,
    #[command(flatten)]
    corpus: CorpusArgs,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub fn run(args: ListArgs) -> Result<ExitKind, VerbError> {
    let folders = args.corpus.all()?.folders().or_exit(ExitKind::Input)?;
    let all: Vec<DeviceSummary> =
        folders.iter().map(DeviceSummary::read).collect::<Result<_, _>>().or_exit(ExitKind::Input)?;
    if args.words.is_empty() && !args.json {
        output::to_stdout(overview(&all).as_bytes())?;
        return Ok(ExitKind::Success);
    }
    let mut names = agents::names(&all);

    let filter = RowFilter::new(&args.words);
    let devices: Vec<&DeviceSummary> =
        all.iter().filter(|device| filter.matches(ListSection::Devices, &device_row(device))).collect();
    names.retain(|name| filter.matches(ListSection::Agents, std::slice::from_ref(name)));
    let faults: Vec<&Entry> =
        CATALOGUE.iter().filter(|entry| filter.matches(ListSection::Faults, &fault_row(entry))).collect();
    if devices.is_empty() && names.is_empty() && faults.is_empty() {
        let what = match filter.part {
            Some(ListSection::Devices) => "device",
            Some(ListSection::Agents) => "agent",
            Some(ListSection::Faults) => "fault",
            None => "device, agent or fault",
        };
        let list = if filter.part.is_some() { format!("list {what}s") } else { "list".to_owned() };
        let words = format!("no {what} matches `{}`; see `fencelab {list}`", filter.words.join(" "));
        return Err(VerbError::new(ExitKind::Input, words));
    }
    let mut agents: Vec<AgentRow> = names.into_iter().map(|name| AgentRow::new(name, &all)).collect();
    if filter.part == Some(ListSection::Agents) {
        agents.iter_mut().for_each(AgentRow::ask_for_modules);
    }
    // This runs each agent, which is too slow for a table of all. Programs rely on the field in the JSON.
    let shows_clocks = filter.part == Some(ListSection::Agents) && (args.json || !filter.words.is_empty());
    if shows_clocks {
        agents::find_clocks(&mut agents, &args.corpus)?;
    }
    if args.json {
        let devices: Vec<Value> = devices.into_iter().map(device_json).collect();
        let agents: Vec<Value> = agents.iter().map(AgentRow::to_json).collect();
        let faults: Vec<Value> =
            faults.iter().map(|entry| json!({"usage": entry.usage(), "description": entry.what})).collect();
        output::line(format_args!("{:#}", json!({"devices": devices, "agents": agents, "faults": faults})))?;
        return Ok(ExitKind::Success);
    }
    let agent_table = agents::table(&agents, shows_clocks);
    let mut fault_table = TextTable::new(["fault", "what goes wrong"]);
    faults.into_iter().for_each(|entry| fault_table.add_row(fault_row(entry)));

    let mut parts = Vec::new();
    if !devices.is_empty() {
        parts.push(device_table(&devices).render_list(width()));
    }
    // A whole id, such as `apc/rpdu`, also matches longer ones.
    let is_named = |device: &&&DeviceSummary| filter.words.contains(&device.id);
    for device in devices.iter().filter(|device| devices.len() == 1 || is_named(device)) {
        parts.push(details(device) + "\n");
    }
    if !agent_table.is_empty() {
        parts.push(agent_table.render_list(width()));
    }
    if !fault_table.is_empty() {
        parts.push(format!("{}{SCOPES}\n", fault_table.render_list(width())));
    }
    output::to_stdout(parts.join("\n").as_bytes())?;
    Ok(ExitKind::Success)
}

/// Names all devices in one paragraph, and says how to list the rest.
fn overview(devices: &[DeviceSummary]) -> String {
    /// A log has no width of its own.
    const LOG_WIDTH: u16 = 100;

    let ids = Vec::from_iter(devices.iter().map(|device| harmless(&device.id))).join(" ");
    let count = counted(devices.len(), "emulated device");
    format!("{}\n\n{count}. {MORE}", wrap_text(&ids, 0, width().or(Some(LOG_WIDTH))))
}

const MORE: &str = "To see more:
  fencelab list apc       whatever matches a word, such as a vendor or a device
  fencelab list devices   each device with its model, protocols and agents
  fencelab list agents    the agents that can be tested here
  fencelab list faults    the faults that can be injected
";

/// One of the three tables that `list` prints.
#[derive(Clone, Copy, Eq, PartialEq)]
enum ListSection {
    Devices,
    Agents,
    Faults,
}

/// The filter that decides which rows are listed.
struct RowFilter {
    part: Option<ListSection>,
    /// The words that a row must have.
    words: Vec<String>,
}

impl RowFilter {
    fn new(words: &[String]) -> Self {
        let part = match words.first().map(|word| word.to_lowercase()).as_deref() {
            Some("devices") => Some(ListSection::Devices),
            Some("agents") => Some(ListSection::Agents),
            Some("faults") => Some(ListSection::Faults),
            _ => None,
        };
        Self { part, words: words[usize::from(part.is_some())..].to_vec() }
    }

    fn matches(&self, part: ListSection, row: &[String]) -> bool {
        let row = row.join("\n").to_lowercase();
        self.part.is_none_or(|wanted| wanted == part)
            && self.words.iter().all(|word| row.contains(&word.to_lowercase()))
    }
}

fn device_table(devices: &[&DeviceSummary]) -> TextTable {
    let mut table = TextTable::new(["device", "model", "speaks", "fence agents", "known from"]).may_drop(&[
        "model",
        "speaks",
        "known from",
    ]);
    devices.iter().for_each(|device| table.add_row(device_row(device).map(|text| harmless(&text))));
    table
}

fn device_json(device: &DeviceSummary) -> Value {
    json!({
        "id": device.id, "vendor": device.vendor, "model": device.model, "firmware": device.firmware,
        "provenance": device.provenance.to_string(), "from": device.provenance.from,
        "known": device.provenance.known_as().name(), "software": device.provenance.software,
        "checked": device.provenance.checked.iter().map(check_json).collect::<Vec<_>>(),
        "faces": device.protocols, "agents": device.agents, "note": device.note,
        "variants": device.variants.iter().map(variant_json).collect::<Vec<_>>(),
    })
}

fn check_json(check: &RecordingCheck) -> Value {
    json!({"source": check.source, "recording": check.recording, "variant": check.variant})
}

fn variant_json(variant: &DeviceVariant) -> Value {
    json!({
        "name": variant.name, "what": variant.what, "source": variant.source,
        "agent": variant.agent.name(), "common": variant.is_common,
    })
}

pub fn model(device: &DeviceSummary) -> String {
    let firmware = device.firmware.as_ref().map_or_else(String::new, |firmware| format!(", {firmware}"));
    format!("{} {}{firmware}", device.vendor, device.model)
}

fn device_row(device: &DeviceSummary) -> [String; 5] {
    [
        device.id.clone(),
        model(device),
        device.protocols.join(", "),
        device.agents.join(", "),
        match (device.provenance.known_as(), &device.provenance.software) {
            (KnownAs::Checked, _) => format!("{}, checked", device.provenance),
            (KnownAs::Described, Some(software)) => format!("described, verified with {software}"),
            _ => device.provenance.to_string(),
        },
    ]
}

/// Describes a single device in detail.
fn details(device: &DeviceSummary) -> String {
    let mut rows = vec![("model   ", model(device)), ("plugs   ", device.plugs.join(", "))];
    let [off, on] = [device.delays.off, device.delays.on].map(fencelab_devices::duration::format);
    rows.push(("delays  ", format!("a plug goes off {off} and on {on} after the command")));
    if let Some(note) = &device.note {
        rows.push(("note    ", note.clone()));
    }
    rows.push(("sources ", device.provenance.from.join("; ")));
    for check in &device.provenance.checked {
        let variant = check.variant.as_ref().map_or_else(String::new, |name| format!(" (variant {name})"));
        rows.push(("checked ", format!("against a published recording{variant}: {}", check.source)));
    }
    let (common, specific): (Vec<_>, Vec<_>) = device.variants.iter().partition(|variant| variant.is_common);
    for variant in specific {
        rows.push(("variant ", format!("{}: {} ({})", variant.name, variant.what, variant.source)));
    }
    if !common.is_empty() {
        let names: Vec<&str> = common.iter().map(|variant| variant.name.as_str()).collect();
        rows.push(("variants ", format!("of its protocol: {}", names.join(", "))));
    }
    let lines = rows
        .iter()
        .map(|(label, text)| format!("{label}{}", wrap_text(&harmless(text), label.len(), width())));
    lines.collect::<Vec<_>>().join("\n")
}

fn fault_row(entry: &Entry) -> [String; 2] {
    [entry.usage(), entry.what.to_owned()]
}

/// The text that explains the scopes of faults.
const SCOPES: &str = "\
Join several faults with +. After a fault, @ limits it to some messages:
  to-device, from-device                   one direction
  session, status, control, off, on,
  cycle, reset, nmi, soft-off, other       one kind of request
  exchange=N                               the Nth request
  nth=N, first=N, for=DURATION             the Nth time, N times or for a time
Example: --fault 'drop@from-device,status,first=2 + done-late(3s)@off'";
