//! Writes `[plant]` and `[face.http]`.

use std::collections::{BTreeMap, HashSet};

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::{CredentialKind, values};

use super::MarkedRecording;
use super::plugs::{HttpPlug, content, tokens};
use crate::description::{list, quoted};
use crate::follow::DelayBounds;
use crate::http::exchange::ParsedExchange;
use crate::note::{Certainty, LearnNote};
use crate::timing;
use fencelab_devices::Power;
use fencelab_devices::duration;
use fencelab_devices::protocol::http::line;

/// Header fields that belong to one connection or one moment.
const TRANSIENT: [&str; 6] =
    ["connection", "content-length", "date", "etag", "keep-alive", "transfer-encoding"];

/// Returns the two tables. `plugs` must not be empty.
pub(super) fn tables(
    recordings: &[MarkedRecording],
    plugs: &[HttpPlug<'_>],
    is_plain: bool,
    notes: &mut Vec<LearnNote>,
) -> String {
    let names: Vec<String> = plugs.iter().map(|plug| format!("{{ name = {} }}", quoted(plug.name))).collect();
    let mut text = format!("\n[plant]\nplugs = [{}]\n", names.join(", "));
    let mut requests = RequestTables::default();
    requests.add_for_each("status", plugs, |plug| {
        Some((plug.status[0], format!("say = {}\n", quoted(&status(plug)))))
    });
    for power in [Power::Off, Power::On] {
        let orders: Vec<_> =
            plugs.iter().map(|plug| plug.orders.iter().find(|(brings, ..)| *brings == power)).collect();
        if orders.iter().any(Option::is_some) {
            let delays = || orders.iter().flatten().map(|(_, _, delay)| delay.clone());
            let delay = &DelayBounds {
                after: delays().filter_map(|delay| delay.after).max_by_key(|(time, _)| *time),
                within: delays().filter_map(|delay| delay.within).min_by_key(|(time, _)| *time),
            };
            text += &format!("delay.{power} = \"{}\"\n", duration::format(timing::value(delay)));
            notes.push(timing::note(timing::switching(power), delay));
        }
        for (plug, _) in plugs.iter().zip(&orders).filter(|(_, order)| order.is_none()) {
            notes.push(LearnNote::new(
                Certainty::Unknown,
                "orders",
                format!("no {power} of plug {} was recorded", plug.name),
            ));
        }
        requests.add_for_each(&power.to_string(), plugs, |plug| {
            let (_, order, _) = plug.orders.iter().find(|(brings, ..)| *brings == power)?;
            Some((*order, format!("orders = \"{power}\"\n{}", answer_template(order))))
        });
    }
    // The last answer counts, because a client may wait for a job to end.
    for exchange in recordings.iter().flat_map(|marked| marked.recording.exchanges.iter().rev()) {
        if exchange.response.status != 401 {
            requests.add(exchange, None, &answer_template(exchange));
        }
    }
    let [on, off] = plugs[0].words.map(quoted);
    let login = if requests.has_login { "login = { basic = true }\n" } else { "" };
    text + &format!(
        "\n[face.http]\nplain = {is_plain}\nwords = {{ on = {on}, off = {off} }}\n{login}{}{}",
        requests.columns, requests.tables
    )
}

/// The text of the `[[face.http.request]]` tables, while it is being built.
#[derive(Default)]
struct RequestTables {
    /// The lines that say by which token each kind of request names each plug.
    columns: String,
    tables: String,
    known: HashSet<String>,
    has_login: bool,
}

impl RequestTables {
    /// Adds one kind of request for each plug that has it. `of` returns the request and its last lines.
    fn add_for_each<'a>(
        &mut self,
        kind: &str,
        plugs: &[HttpPlug<'a>],
        of: impl Fn(&HttpPlug<'a>) -> Option<(&'a ParsedExchange, String)>,
    ) {
        let mut column = Vec::new();
        for plug in plugs {
            let Some((exchange, rest)) = of(plug) else {
                column.push(plug.name.to_owned());
                continue;
            };
            let others = plugs.iter().filter(|other| other.name != plug.name);
            let others: Vec<String> = others
                .flat_map(|other| other.orders.iter().map(|order| order.1).chain(other.status))
                .map(|it| line(&it.request))
                .collect();
            let foreign: HashSet<&str> = others.iter().flat_map(|line| tokens(line)).collect();
            let own = line(&exchange.request);
            let id = tokens(&own)
                .filter(|token| *token == plug.name || !others.is_empty() && !foreign.contains(token));
            let id = id.min_by_key(|token| *token != plug.name);
            self.add(exchange, id, &format!("name = \"{kind}\"\n{rest}"));
            column.push(id.unwrap_or(plug.name).to_owned());
        }
        if column.iter().ne(plugs.iter().map(|plug| plug.name)) {
            self.columns += &format!("plug.{kind}_id = [{}]\n", list(column.iter().map(String::as_str)));
        }
    }

    /// Adds a request unless it is known. `plug` is the token in it that names a plug.
    fn add(&mut self, exchange: &ParsedExchange, plug: Option<&str>, rest: &str) {
        let line = line(&exchange.request);
        if !self.known.insert(pattern(&line, None)) {
            return;
        }
        let pattern = pattern(&line, plug);
        let is_basic =
            exchange.request.headers.get("authorization").is_some_and(|value| value.starts_with("Basic "));
        let logs_in = pattern.contains("(?<user>") && pattern.contains("(?<password>");
        self.has_login |= is_basic || line.contains(PLACEHOLDER);
        let access = match (logs_in, is_basic) {
            (true, _) => "logs-in = true\n",
            (false, true) => "",
            (false, false) => "open = true\n",
        };
        let fields = exchange
            .response
            .headers
            .iter()
            .filter(|(name, _)| !TRANSIENT.contains(&name.to_lowercase().as_str()));
        let fields = fields
            .collect::<BTreeMap<_, _>>()
            .into_iter()
            .map(|(name, value)| format!("{} = {}", quoted(name), quoted(&literal(value))));
        self.tables += &format!(
            "\n[[face.http.request]]\nmatch = {}\n{access}status = {}\nheaders = {{ {} }}\n{rest}source = {}\n",
            quoted(&pattern),
            exchange.response.status,
            fields.collect::<Vec<_>>().join(", "),
            quoted(&exchange.place.to_string()),
        );
    }
}

/// Returns a pattern for a request with any user and any secrets.
fn pattern(line: &str, mut plug: Option<&str>) -> String {
    let mut escape = |text: &str| {
        let group = |token: &str| match plug.take_if(|plug| *plug == token) {
            Some(_) => format!("(?<plug>{})", regex::escape(token)),
            None => regex::escape(token),
        };
        tokens(text).map(group).collect::<String>().replace(&regex::escape(PLACEHOLDER), ".*?")
    };
    let mut pattern = String::new();
    let mut end = 0;
    for (named, range) in values(line.as_bytes()) {
        pattern += &escape(line.get(end..range.start).unwrap_or_default());
        let group = if named == CredentialKind::User { "(?<user>.*?)" } else { "(?<password>.*?)" };
        pattern += if pattern.contains(group) { ".*?" } else { group };
        end = range.end;
    }
    pattern + &escape(line.get(end..).unwrap_or_default())
}

fn answer_template(exchange: &ParsedExchange) -> String {
    format!("say = {}\n", quoted(&literal(content(exchange))))
}

/// Returns the template of the answer that shows the state.
fn status(plug: &HttpPlug<'_>) -> String {
    let [on, off] = plug.status.map(|exchange| {
        let parts = tokens(content(exchange)).enumerate();
        parts
            .map(|(at, token)| if at == plug.token { "{{ plug.shows }}".to_owned() } else { literal(token) })
            .collect::<String>()
    });
    if on == off { on } else { format!("{{% if plug.power == 'off' %}}{off}{{% else %}}{on}{{% endif %}}") }
}

/// Returns a template that stands for this text.
fn literal(text: &str) -> String {
    let is_special = text.ends_with('{') || ["{{", "{%", "{#"].iter().any(|start| text.contains(start));
    if is_special { text.replace('{', "{{ '{' }}") } else { text.to_owned() }
}
