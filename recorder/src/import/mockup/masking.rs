//! Masks the secrets in the resources of a Redfish service.
//!
//! Some harmless values, called facts here, have names that sound like secrets. They are taken out before the secrets are learned
//! and masked, and are put back afterwards.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{MaskingReview, PLACEHOLDER, SecretMasker};
use fencelab_transcript::scan::SecretScan;
use serde_json::Value;

/// The properties of DMTF's schemas (DSP0268) that only sound like secrets.
const STANDARD_FACTS: [&str; 2] = ["PinOut", "WeightKg"];

/// A secret that is still in a resource after masking.
pub(crate) struct ResourceLeak {
    /// The name of the secret.
    pub(crate) secret: String,
    pub(crate) address: String,
}

/// Masks the secrets of all resources, and checks the result. A resource that fails the check is removed.
pub(crate) fn mask(
    resources: &mut BTreeMap<String, Value>,
    secrets: &SecretScan,
) -> (MaskingReview, Vec<ResourceLeak>) {
    let mut leaks = Vec::new();
    let finder = FieldFinder::new(TextSyntax::Data);
    let facts: Vec<Vec<(String, Value)>> = resources.values_mut().map(take_facts).collect();
    let masker = new_masker(resources, secrets, finder);
    let mut review = MaskingReview::default();
    for ((address, mut resource), facts) in std::mem::take(resources).into_iter().zip(facts) {
        if is_reference(&resource) && !secrets.is_in(&format!("{address} {resource}")) {
            resources.insert(address, resource);
            continue;
        }
        let address = masker.mask(&address, None);
        let masked = masker.mask(&resource.to_string(), Some(finder));
        match serde_json::from_str(&masked) {
            Ok(masked) => resource = masked,
            // A secret was part of a number, or of an escape.
            Err(_) => mask_values(&mut resource, &masker, finder),
        }
        let reviewed = resource.to_string();
        put_back(facts, &mut resource, &masker);
        if let Some(secret) = masker.known.audit().leaks(resource.to_string().as_bytes()).first() {
            leaks.push(ResourceLeak { secret: secret.name.clone(), address });
            continue;
        }
        review.add_text(&address, reviewed.as_bytes(), TextSyntax::Data);
        resources.insert(address, resource);
    }
    (review, leaks)
}

/// Takes the values out of a resource that are no secrets although their names say so: standard properties, and weights.
/// Returns each with its JSON pointer.
fn take_facts(resource: &mut Value) -> Vec<(String, Value)> {
    fn search(value: &mut Value, pointer: &str, facts: &mut Vec<(String, Value)>) {
        let members: Vec<(String, &mut Value)> = match value {
            Value::Object(fields) => fields.iter_mut().map(|(name, member)| (name.clone(), member)).collect(),
            Value::Array(values) => {
                values.iter_mut().enumerate().map(|(index, item)| (index.to_string(), item)).collect()
            }
            _ => return,
        };
        for (name, member) in members {
            let is_weight = member.is_number() && name.ends_with("Kg") && name != "Kg";
            let is_plain = member.is_string() || member.is_number();
            let pointer = || format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1"));
            if is_weight || is_plain && STANDARD_FACTS.contains(&name.as_str()) {
                facts.push((pointer(), member.take()));
            } else if !is_plain {
                search(member, &pointer(), facts);
            }
        }
    }
    let mut facts = Vec::new();
    if !is_reference(resource) {
        search(resource, "", &mut facts);
    }
    facts
}

/// Undoes [`take_facts`], except for a value that holds a secret which is known from elsewhere.
fn put_back(facts: Vec<(String, Value)>, resource: &mut Value, masker: &SecretMasker) {
    for (pointer, fact) in facts {
        let has_secret = !masker.edits(fact.to_string().as_bytes(), None).is_empty();
        if let Some(place) = resource.pointer_mut(&masker.mask(&pointer, None)) {
            *place = if has_secret { PLACEHOLDER.into() } else { fact };
        }
    }
}

/// Returns whether a document is a schema or a registry of messages. It explains passwords, and has none.
fn is_reference(resource: &Value) -> bool {
    let kind = resource.get("@odata.type").and_then(Value::as_str);
    resource.get("$schema").is_some() || kind.is_some_and(|kind| kind.starts_with("#MessageRegistry."))
}

/// Returns a masker for the given secrets, and for those that the resources name.
///
/// A value such as `Available` may have a name that sounds like a secret. If it is one of the service's own words, it is masked
/// only under that name, because it would destroy addresses, properties and reset types elsewhere.
fn new_masker(
    resources: &BTreeMap<String, Value>,
    secrets: &SecretScan,
    finder: FieldFinder<'_>,
) -> SecretMasker {
    let mut learner = SecretMasker::default();
    for secret in secrets.secrets() {
        learner.known.add(&secret.name, &secret.value);
    }
    let given_count = learner.known.as_slice().len();
    let mut words = BTreeSet::new();
    for (address, resource) in resources {
        if !address.contains("/Sessions/") {
            words.extend(address.split('/'));
        }
        add_words(resource, false, &mut words);
        if !is_reference(resource) {
            learner.learn(resource.to_string().as_bytes(), finder);
        }
    }
    let words = Vec::from_iter(words).join(" ").to_lowercase();
    let is_word_of_service = |value: &[u8]| {
        value.iter().all(u8::is_ascii_alphabetic)
            && words.contains(&String::from_utf8_lossy(value).to_lowercase())
    };
    let mut masker = SecretMasker::default();
    for (index, secret) in learner.known.as_slice().iter().enumerate() {
        if index < given_count || !is_word_of_service(&secret.value) {
            masker.known.add(&secret.name, &secret.value);
        }
    }
    masker
}

/// Collects the names of properties, and the values that the standard defines: types, states and allowable values.
fn add_words<'a>(value: &'a Value, is_defined: bool, words: &mut BTreeSet<&'a str>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                words.insert(name);
                let is_defined = ["@odata.type", "State", "PowerState"].contains(&name.as_str())
                    || name.ends_with("AllowableValues");
                add_words(value, is_defined, words);
            }
        }
        Value::Array(values) => values.iter().for_each(|value| add_words(value, is_defined, words)),
        Value::String(text) if is_defined => drop(words.insert(text)),
        _ => {}
    }
}

/// Masks each plain value as a whole if masking would change it.
fn mask_values(value: &mut Value, masker: &SecretMasker, finder: FieldFinder<'_>) {
    let changes = |value: &Value| !masker.edits(value.to_string().as_bytes(), Some(finder)).is_empty();
    match value {
        Value::Object(fields) => {
            for (name, member) in fields {
                let is_plain = member.is_string() || member.is_number();
                if is_plain && changes(&serde_json::json!({name: member})) {
                    *member = PLACEHOLDER.into();
                }
                mask_values(member, masker, finder);
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|value| mask_values(value, masker, finder)),
        _ if changes(value) => *value = PLACEHOLDER.into(),
        _ => {}
    }
}
