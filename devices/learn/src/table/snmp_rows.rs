//! Reduces SNMP recordings to the rows of a table, and writes those as objects.
//!
//! Each object that was read is a row, and so is each value that was written. No identifier depends on a plug.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use fencelab_transcript::{Side, TranscriptEvent};
use fencelab_wire::snmp::{Binding, Oid, PduKind, Value};

use super::{
    RowAnswers, RowRole, TableAnswer, TableCall, TableDialogue, TableExchange, TableForm, TableRequest,
    TableRow, acts_of,
};
use crate::description::quoted;
use crate::device::{NamedTranscript, RECORDED};
use crate::follow::OrderEffect;
use crate::snmp::read::{self, code};
use crate::snmp::write::{self, literal, type_name};
use crate::story::{EvidenceLine, FIRST_EVENT_LINE, by_action};

/// The parts of a table that only SNMP has.
pub(crate) struct SnmpRows {
    /// The keys of the face for its versions and logins.
    access: String,
    /// The first value of each object that was read.
    pub(crate) entries: Vec<Binding>,
    /// The object of each row, with the value that it has written or first read.
    bindings: Vec<Binding>,
}

/// `used` are the recordings of the plug. The objects that only `all` others have read keep their values.
pub(crate) fn read(used: &[NamedTranscript], all: &[NamedTranscript]) -> Option<TableDialogue> {
    let evidence = read::read(all).ok()?;
    let mut reader = RowReader::default();
    let mut calls = Vec::new();
    for named in used {
        let acts = acts_of(named);
        let lines =
            (FIRST_EVENT_LINE..).zip(&named.transcript.events).map(|(line, event)| (line, (line, event)));
        for (act, events) in acts.iter().zip(by_action(&acts, lines)) {
            calls.push(TableCall { act: act.clone(), exchanges: reader.read_action(named, &events) });
        }
    }

    let rows = SnmpRows {
        access: write::access(&evidence.access),
        entries: write::first_values(&evidence),
        bindings: reader.bindings,
    };
    Some(TableDialogue { form: TableForm::Snmp(rows), requests: reader.requests, calls })
}

#[derive(Default)]
struct RowReader {
    requests: Vec<TableRequest>,
    bindings: Vec<Binding>,
    /// The index of each request, by its text.
    rows: BTreeMap<String, usize>,
}

impl RowReader {
    fn read_action(
        &mut self,
        named: &NamedTranscript,
        events: &[(usize, &TranscriptEvent)],
    ) -> Vec<TableExchange> {
        let mut unanswered = BTreeMap::new();
        let mut exchanges = Vec::new();
        for (line, event) in events {
            let Ok(Some((side, pdu))) = read::pdu(event) else { continue };
            let key = (event.session, pdu.request_id);
            if side == Side::Agent {
                unanswered.entry(key).or_insert((event.at, pdu));
                continue;
            }

            let Some((at, request)) = unanswered.remove(&key).filter(|_| pdu.error.is_ok()) else { continue };
            let is_write = request.kind == PduKind::Set;
            let place = EvidenceLine { file: named.name.as_str().into(), line: *line };
            let bindings = if is_write { request.bindings } else { pdu.bindings };
            for binding in bindings.into_iter().filter(|binding| read::is_plain(&binding.value)) {
                // A clock or a counter differs between on and off, but shows no power.
                let text = if is_running(&binding.value) { String::new() } else { code(&binding.value) };
                let answer = TableAnswer { status: None, text, place: place.clone() };
                exchanges.push(TableExchange {
                    row: self.row(binding, is_write),
                    at,
                    answer,
                    may_be_cut: false,
                });
            }
        }
        exchanges
    }

    fn row(&mut self, binding: Binding, is_write: bool) -> usize {
        let text = if is_write {
            format!("set {} = {}", binding.object, code(&binding.value))
        } else {
            format!("get {}", binding.object)
        };

        *self.rows.entry(text.clone()).or_insert_with(|| {
            self.bindings.push(binding);
            self.requests.push(TableRequest {
                mode: 0,
                keys: String::new(),
                label: text.clone(),
                text,
                answer_key: "value",
                is_safe: !is_write,
                confirmations: Vec::new(),
            });
            self.requests.len() - 1
        })
    }
}

fn is_running(value: &Value) -> bool {
    matches!(value, Value::TimeTicks(_) | Value::Counter32(_) | Value::Counter64(_))
}

/// The rows of one object.
#[derive(Default)]
struct TableObject<'a> {
    /// Its values for on and off, if they differ.
    shows: Option<[&'a TableAnswer; 2]>,
    orders: BTreeMap<OrderEffect, Vec<&'a Value>>,
    /// The further values that were written.
    accepts: Vec<&'a Value>,
    source: Option<&'a EvidenceLine>,
}

impl SnmpRows {
    /// Returns the face. `names_files` is false for a draft whose folder does not exist yet.
    pub(crate) fn write(&self, plug: &str, rows: &[TableRow], names_files: bool) -> String {
        let mut text = format!(
            "\n# Each object has the value that it had at the same power.\n[face.snmp]\n{}",
            self.access
        );
        if names_files && !self.entries.is_empty() {
            let _ = writeln!(text, "answers = [{}]", quoted(RECORDED));
        }

        let mut objects: BTreeMap<&Oid, TableObject<'_>> = BTreeMap::new();
        for (row, binding) in rows.iter().zip(&self.bindings) {
            if row.request.is_safe && !row.answers.follows_power() {
                continue;
            }
            let object = objects.entry(&binding.object).or_default();
            object.source = object.source.or(row.answers.source());
            match (row.role, &row.answers) {
                (RowRole::Orders(effect), _) => object.orders.entry(effect).or_default().push(&binding.value),
                (_, RowAnswers::ByPower { on, off }) if row.request.is_safe => object.shows = Some([on, off]),
                _ => object.accepts.push(&binding.value),
            }
        }

        for (oid, object) in objects {
            self.write_object(&mut text, plug, oid, &object);
        }
        text
    }

    fn write_object(&self, text: &mut String, plug: &str, oid: &Oid, object: &TableObject<'_>) {
        let first = self.entries.iter().find(|entry| entry.object == *oid).map(|entry| &entry.value);
        let written = object.orders.values().flatten().chain(&object.accepts).next().copied();
        let Some(kind) = written.or(first).map(type_name) else { return };
        let list =
            |values: &[&Value]| Vec::from_iter(values.iter().map(|it| literal(kind, &code(it)))).join(", ");

        let _ = writeln!(text, "\n[[face.snmp.object]]\noid = \"{oid}\"\ntype = \"{kind}\"");
        if object.shows.is_some() || !object.orders.is_empty() {
            let _ = writeln!(text, "plugs = [{}]", quoted(plug));
        }
        match (object.shows, first.filter(|value| type_name(value) == kind).or(written)) {
            (Some([on, off]), _) => {
                let [on, off] = [on, off].map(|answer| literal(kind, &answer.text));
                let _ = writeln!(text, "shows = {{ on = {on}, off = {off} }}");
            }
            (None, Some(value)) => {
                let _ = writeln!(text, "value = {}", literal(kind, &code(value)));
            }
            (None, None) => {}
        }

        if !object.orders.is_empty() {
            let orders = object
                .orders
                .iter()
                .map(|(effect, values)| format!("{} = [{}]", effect.name(), list(values)));
            let _ = writeln!(text, "orders = {{ {} }}", Vec::from_iter(orders).join(", "));
        }
        if !object.accepts.is_empty() {
            let _ = writeln!(
                text,
                "# Taken, but what they do is unknown.\naccepts = [{}]",
                list(&object.accepts)
            );
        }
        if object.shows.is_none() && object.orders.is_empty() {
            text.push_str("writable = true\n");
        }
        if let Some(source) = object.source {
            let _ = writeln!(text, "source = {}", quoted(&source.to_string()));
        }
    }
}
