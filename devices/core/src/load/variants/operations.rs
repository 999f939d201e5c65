//! Derives a variant from each documented state that the operations of a device do not show by themselves.

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::WrittenVariant;
use crate::basis::SourceBasis;
use crate::protocol::http::operation_states::{DocumentedOperationState, OperationProgress};
use crate::quirk::{ExpectedBehaviour, with_span};
use crate::spec::reader::{self, ReadError};
use crate::variant::DeviceVariant;

/// The key of the list of states in `[face.http]`.
const STATES: &str = "operation-state";

/// Returns the variant `operation-NAME` for each state that is not the first with its meaning.
///
/// An operation shows the first state that has the meaning of its progress. The variant therefore moves its
/// state to the front of the list, and adds a rule that leads to this progress if one is needed.
pub(super) fn derive<'a>(description: &DeTable<'a>) -> Result<Vec<WrittenVariant<'a>>, ReadError> {
    let list = description.get("face").and_then(|faces| faces.get_ref().get("http")?.get_ref().get(STATES));
    let Some(entries) = list.and_then(|list| list.get_ref().as_array()) else { return Ok(Vec::new()) };
    let mut meanings = Vec::new();
    let mut variants = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        let state: DocumentedOperationState = reader::read(entry)?;
        if !meanings.contains(&state.means) {
            meanings.push(state.means);
            continue;
        }
        let (description_start, agent, rule) = behaviour(state.means);
        let span = entry.span();
        let mut http =
            DeTable::parse(rule).map_err(|error| super::error(&span, error.to_string()))?.into_inner();
        let others = entries.iter().enumerate().filter(|(other, _)| *other != index).map(|(_, other)| other);
        let reordered = DeValue::Array([entry].into_iter().chain(others).cloned().collect());
        http.insert(Spanned::new(span.clone(), STATES.into()), Spanned::new(span.clone(), reordered));
        let wrap_in = |key: &'static str, table: DeTable<'a>| {
            let mut outer = DeTable::new();
            outer.insert(Spanned::new(span.clone(), key.into()), with_span(&DeValue::Table(table), &span));
            outer
        };
        let facts = DeviceVariant {
            name: format!("operation-{}", state.name),
            what: format!("{description_start} `{}`", state.shows),
            source: state.source,
            basis: SourceBasis::Documented,
            seen_on: None,
            agent,
            slow: false,
            needs: Vec::new(),
            needs_orders: Vec::new(),
            source_in: None,
            removes: Vec::new(),
            replaces: std::collections::BTreeMap::new(),
            is_common: false,
            changes_call: false,
        };
        variants.push(WrittenVariant { facts, keys: wrap_in("face", wrap_in("http", http)), span });
    }
    Ok(variants)
}

/// Returns what a device does so that its operations have this progress: in words, what it then expects of an agent, and
/// as keys of `[face.http]`.
fn behaviour(progress: OperationProgress) -> (&'static str, ExpectedBehaviour, &'static str) {
    match progress {
        // This is longer than agents pause before they first look, and shorter than they wait for a plug.
        OperationProgress::Pending => (
            "takes 8 s for each order, and meanwhile shows its operation as",
            ExpectedBehaviour::MayFail,
            "rule = [{ on = {}, done-after = '8s' }]",
        ),
        OperationProgress::Succeeded => ("ends each operation as", ExpectedBehaviour::Succeeds, ""),
        OperationProgress::Failed => (
            "carries out no order, and ends its operation as",
            ExpectedBehaviour::MayFail,
            "rule = [{ on = {}, done = false }]",
        ),
    }
}
