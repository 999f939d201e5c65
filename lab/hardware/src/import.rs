//! Drafts a lab's file from the inventory of labgrid or SONiC. A draft allows nothing, because those files have no identities.

use std::collections::BTreeMap;
use std::path::Path;

use yaml_rust2::{Yaml, YamlLoader};

use crate::{Error, settings};

/// labgrid's models whose outlets have the same numbers in a device of the corpus.
const MODELS: [(&str, &str); 2] = [("apc", "apc/rpdu"), ("shelly_gen2", "shelly/pro-4pm")];
/// The words after which labgrid takes a line with `#` for a statement of its template.
const STATEMENTS: [&str; 7] = ["for", "endfor", "if", "elif", "else", "endif", "set"];

/// One cable from an outlet to a node.
struct Cable {
    node: String,
    address: String,
    outlet: String,
    model: String,
}

/// Returns the text of a lab's file for the exporter file of labgrid, or for the PDU links of a SONiC test bed.
///
/// # Errors
/// The file is neither.
pub fn draft(path: &Path) -> Result<String, Error> {
    let text = settings::read(path)?;
    let header = text.lines().position(|line| line.to_lowercase().contains("startdevice"));
    let cables = match header {
        Some(line) => sonic(&text, line),
        None => labgrid(&text),
    };
    let wrong = |what: &str| Error::Input(format!("{}: {what}", path.display()));
    let cables = cables.map_err(|what| wrong(&what))?;
    if cables.is_empty() {
        return Err(wrong(
            "there is no outlet in it; it needs labgrid's NetworkPowerPort, or SONiC's columns StartDevice, StartPort and EndDevice",
        ));
    }
    Ok(write(&cables, header.is_none()))
}

fn sonic(text: &str, header: usize) -> Result<Vec<Cable>, String> {
    let lines: Vec<&str> = text.lines().skip(header).collect();
    let delimiter = lines[0].bytes().find(|byte| b",;\t".contains(byte)).unwrap_or(b',');
    let table = lines.join("\n");
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(delimiter)
        .flexible(true)
        .comment(Some(b'#'))
        .trim(csv::Trim::All)
        .from_reader(table.as_bytes());
    let titles = reader.headers().map_err(|error| error.to_string())?.clone();
    let mut cables = Vec::new();
    for row in reader.records() {
        let row = row.map_err(|error| error.to_string())?;
        let cell = |name: &str| {
            let cell = titles
                .iter()
                .zip(&row)
                .find(|(title, cell)| title.eq_ignore_ascii_case(name) && !cell.is_empty());
            cell.map(|(_, cell)| cell.to_owned()).ok_or_else(|| {
                format!(
                    "line {} has no {name}",
                    header as u64 + row.position().map_or(0, csv::Position::line)
                )
            })
        };
        if row.iter().any(|cell| !cell.is_empty()) {
            cables.push(Cable {
                node: cell("EndDevice")?,
                address: cell("StartDevice")?,
                outlet: cell("StartPort")?,
                model: String::new(),
            });
        }
    }
    Ok(cables)
}

fn labgrid(text: &str) -> Result<Vec<Cable>, String> {
    let line = |line: &str| match line.trim().strip_prefix('#') {
        Some(rest)
            if rest
                .split([' ', ':'])
                .find(|word| !word.is_empty())
                .is_some_and(|word| STATEMENTS.contains(&word)) =>
        {
            format!("{{% {} %}}\n", rest.trim_end_matches(':'))
        }
        Some(_) => "\n".to_owned(),
        None => format!("{line}\n"),
    };
    let mut templates = minijinja::Environment::new();
    templates.set_fuel(Some(1_000_000));
    let context = minijinja::context! { env => minijinja::context! {} };
    let text = templates
        .render_str(&text.lines().map(line).collect::<String>(), context)
        .map_err(|error| format!("its template is wrong: {error}"))?;
    let documents = YamlLoader::load_from_str(&text).map_err(|error| format!("it is not YAML: {error}"))?;
    let word =
        |value: &Yaml| value.as_str().map(str::to_owned).or(value.as_i64().map(|number| number.to_string()));
    let mut cables = Vec::new();
    for (group, resources) in documents.iter().filter_map(Yaml::as_hash).flatten() {
        let node = word(group).unwrap_or_default();
        for (name, resource) in resources.as_hash().into_iter().flatten() {
            let get = |key: &str| {
                word(&resource[key])
                    .or_else(|| word(&resource["<<"][key]))
                    .ok_or_else(|| format!("a power port of {node} has no `{key}`"))
            };
            let (address, model) = match get("cls").ok().or(word(name)).as_deref() {
                Some("NetworkPowerPort") => (get("host")?, get("model")?),
                Some("PDUDaemonPort") => (get("pdu")?, String::new()),
                _ => continue,
            };
            // Some models take a URL, which may hold a login.
            let address = address
                .rsplit_once('@')
                .or(address.split_once("://"))
                .map_or(&*address, |(_, rest)| rest)
                .split(['/', '?'])
                .next()
                .unwrap_or_default()
                .to_owned();
            cables.push(Cable { node: node.clone(), address, outlet: get("index")?, model });
        }
    }
    Ok(cables)
}

fn write(cables: &[Cable], has_places: bool) -> String {
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    let key = |text: &str| {
        if !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) {
            text.to_owned()
        } else {
            quoted(text)
        }
    };
    let mut text = String::from(
        "# Fill in each `like`, put the logins into lab.credentials, and run `fencelab lab check`: it shows serial numbers and names.\n# No node is switched before it has `allow` and witnesses (docs/lab.md).\n",
    );
    let devices: BTreeMap<&str, &str> = cables.iter().map(|cable| (&*cable.address, &*cable.model)).collect();
    for (address, model) in devices {
        let like = MODELS.iter().find(|(name, _)| *name == model).map_or("", |(_, like)| like);
        let note = if like.is_empty() && !model.is_empty() {
            format!("    # labgrid's model is {}", quoted(model))
        } else {
            String::new()
        };
        text += &format!(
            "\n[device.{}]\nlike    = \"{like}\"{note}\naddress = {}\nserial  = \"\"\n",
            key(address),
            quoted(address)
        );
    }
    let mut nodes: BTreeMap<&str, String> = BTreeMap::new();
    for cable in cables {
        *nodes.entry(&cable.node).or_default() += &format!(
            "  {{ device = {}, outlet = {}, name = \"\" }},\n",
            quoted(&cable.address),
            quoted(&cable.outlet)
        );
    }
    for (node, feeds) in nodes {
        let place = if has_places {
            format!("reserve = {}\n", quoted(&format!("labgrid:{node}")))
        } else {
            String::new()
        };
        text += &format!("\n[node.{}]\n{place}feeds = [\n{feeds}]\n", key(node));
    }
    text
}
