//! Finds the device that answers in a case: the intended one, the same in another shape, or a different one.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_devices::corpus::Corpus;
use fencelab_devices::{DeviceSpec, DeviceSummary, SiteVariation};

use crate::model::case::Case;
use crate::model::endpoint_choice;
use crate::model::protocol;

/// The key of a substitute: its id if it is a different device, and its shape.
type SubstituteKey = (Option<String>, String);

/// The description of a device, with a cache of the descriptions that cases put in its place.
#[derive(Debug)]
pub(crate) struct DeviceSubstitutes {
    spec: Arc<DeviceSpec>,
    cache: Mutex<BTreeMap<SubstituteKey, Option<Arc<DeviceSpec>>>>,
}

impl DeviceSubstitutes {
    pub(crate) fn new(spec: Arc<DeviceSpec>) -> Self {
        DeviceSubstitutes { spec, cache: Mutex::default() }
    }

    /// Returns the intended device.
    pub(crate) fn spec(&self) -> &Arc<DeviceSpec> {
        &self.spec
    }

    /// Returns the device of a case, or `None` if it cannot be loaded. Such a case cannot be played.
    pub(crate) fn for_case(&self, case: &Case) -> Option<Arc<DeviceSpec>> {
        if case.impostor.is_none() && case.shape.is_empty() {
            return Some(Arc::clone(&self.spec));
        }
        let key = (case.impostor.clone(), case.shape.clone());
        lock(&self.cache).entry(key).or_insert_with(|| self.read(case)).clone()
    }

    /// Returns the case with the option that selects its node at the intended device, if an impostor has no such
    /// nodes. Without it, the agent would be blamed for missing a node that it was never told of.
    pub(crate) fn with_intended_node<'a>(&self, case: &'a Case, actual: &DeviceSpec) -> Cow<'a, Case> {
        let mut case = Cow::Borrowed(case);
        if let Some((names, address)) = self.missing_node_option(&case, actual)
            && let Some(name) = names.first()
        {
            case.to_mut().options.insert((*name).to_owned(), address);
        }
        case
    }

    /// Returns the option that selects the node of a case at the intended device, if the impostor `actual` has no such option.
    fn missing_node_option(
        &self,
        case: &Case,
        actual: &DeviceSpec,
    ) -> Option<(&'static [&'static str], String)> {
        case.impostor.as_ref()?;
        let option = |spec| protocol::for_device(spec).controller_option(&case.plug);
        let intended_option = option(&self.spec)?;
        if option(actual).is_some() { None } else { Some(intended_option) }
    }

    /// Gives the only machine of an impostor the name of the first node, whose controller is the BMC itself. No agent
    /// can tell the two apart.
    fn as_first_node(&self, case: &Case, mut actual: Arc<DeviceSpec>) -> Arc<DeviceSpec> {
        if let Some((name, _)) = self.spec.plant.plugs.first()
            && self.missing_node_option(case, &actual).is_some()
            && actual.plant.plugs.len() == 1
        {
            Arc::make_mut(&mut actual).plant.plugs[0].0.clone_from(name);
        }
        actual
    }

    /// Returns `None` if the agent could not be told which plug of the substitute is meant.
    fn with_naming(&self, mut actual: Arc<DeviceSpec>) -> Option<Arc<DeviceSpec>> {
        if !self.spec.plant.naming.accepted.is_empty() {
            let naming = self.spec.plant.naming.for_device(&actual)?;
            Arc::make_mut(&mut actual).plant.naming = naming;
        }
        Some(actual)
    }

    fn read(&self, case: &Case) -> Option<Arc<DeviceSpec>> {
        let folder = match &case.impostor {
            Some(name) => self.spec.folder.other(name)?,
            None => self.spec.folder.clone(),
        };
        let shape: SiteVariation = case.shape.parse().ok()?;
        match DeviceSpec::load_shaped(&folder, &shape) {
            Ok(spec) => {
                self.with_naming(self.as_first_node(case, endpoint_choice::as_chosen(&spec, &self.spec)))
            }
            Err(error) => {
                tracing::debug!(%error, shape = case.shape, "a device could not be loaded with this shape");
                None
            }
        }
    }
}

/// An index of the devices in each corpus, for choosing impostors. Each corpus is read once.
#[derive(Debug, Default)]
pub(crate) struct ImpostorIndex(Vec<(Corpus, Vec<ImpostorCandidate>)>);

/// A device of a corpus, as far as the choice of impostors needs it.
#[derive(Debug)]
struct ImpostorCandidate {
    id: String,
    protocol: Option<String>,
    agents: Vec<String>,
}

impl ImpostorIndex {
    /// Returns devices of the same protocol that an operator might mistake for this one. For each vendor in
    /// the corpus, that is the first device by name that shares no agent with this one.
    ///
    /// A draft has no impostors, and is none. It knows only its own agent's requests, and the folders beside it are
    /// there by chance.
    pub(crate) fn find_for(&mut self, spec: &DeviceSpec) -> Vec<String> {
        let Some(corpus) = spec.folder.neighbours().filter(|_| !spec.is_draft()) else { return Vec::new() };
        let index = self.0.iter().position(|(known, _)| *known == corpus).unwrap_or_else(|| {
            let others = read_corpus(&corpus);
            self.0.push((corpus, others));
            self.0.len() - 1
        });
        let known = self.0.get(index).map(|(_, others)| others.as_slice()).unwrap_or_default();
        let protocol = spec.faces.first().map(|face| face.protocol().to_owned());
        // The agents that a description lists are those of its first endpoint, so they say nothing about another.
        if known.iter().any(|own| own.id == spec.id && own.protocol != protocol) {
            return Vec::new();
        }

        let mut vendors = std::collections::BTreeSet::new();
        known
            .iter()
            .filter(|other| {
                other.protocol == protocol && !other.agents.iter().any(|agent| spec.agents.contains(agent))
            })
            .filter(|other| vendors.insert(other.id.split('/').next()))
            .map(|other| other.id.clone())
            .collect()
    }
}

/// Returns the devices of a corpus that can be read, sorted by name.
fn read_corpus(corpus: &Corpus) -> Vec<ImpostorCandidate> {
    // Loading the devices would compile all their patterns, which takes seconds.
    let devices = corpus
        .folders()
        .unwrap_or_default()
        .into_iter()
        .filter_map(|folder| DeviceSummary::read(folder).ok())
        .filter(|device| !device.is_draft);
    let mut others: Vec<ImpostorCandidate> = devices
        .map(|DeviceSummary { id, protocols, agents, .. }| ImpostorCandidate {
            id,
            protocol: protocols.first().map(|name| (*name).to_owned()),
            agents,
        })
        .collect();
    others.sort_by(|left, right| left.id.cmp(&right.id));
    others
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the impostors of a BMC that has another one beside it.
    fn impostors(is_draft: [bool; 2]) -> Vec<String> {
        let root = tempfile::tempdir().unwrap();
        for (name, is_draft) in ["own", "other"].into_iter().zip(is_draft) {
            let folder = root.path().join("my").join(name);
            let text = format!(
                "format = '1.0'\n[device]\nvendor = 'my'\nmodel = '{name}'\nagents = ['fence_{name}']\n\
                 provenance = {{ kind = 'recorded', learnt = {is_draft}, from = ['a test'] }}\n\
                 [plant]\nplugs = [{{ name = '{name}' }}]\n[face.ipmi]\n"
            );
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("device.toml"), text).unwrap();
        }
        ImpostorIndex::default().find_for(&DeviceSpec::load(&root.path().join("my/own")).unwrap())
    }

    #[test]
    fn a_draft_has_no_impostor_and_is_none() {
        assert_eq!(impostors([false, false]), ["my/other"]);
        assert!(impostors([true, false]).is_empty());
        assert!(impostors([false, true]).is_empty());
    }
}
