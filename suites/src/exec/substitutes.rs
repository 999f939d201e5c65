//! Which device stands at the address in a case: the one that is meant, the same in another shape, or quite another one.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fencelab_devices::corpus::Corpus;
use fencelab_devices::{DeviceSpec, Shape, Summary};

use crate::exec::parallel::lock;
use crate::model::case::Case;

/// What another device is called by: its id, if it is quite another one, and its shape.
type Name = (Option<String>, String);

/// A device with everything that may stand in its place.
#[derive(Debug)]
pub(crate) struct StandIns {
    spec: Arc<DeviceSpec>,
    read: Mutex<BTreeMap<Name, Option<Arc<DeviceSpec>>>>,
}

impl StandIns {
    pub(crate) fn of(spec: Arc<DeviceSpec>) -> Self {
        StandIns { spec, read: Mutex::default() }
    }

    /// The device that is meant.
    pub(crate) fn spec(&self) -> &Arc<DeviceSpec> {
        &self.spec
    }

    /// The device of a case. `None` where it cannot be read: such a case cannot be played.
    pub(crate) fn for_case(&self, case: &Case) -> Option<Arc<DeviceSpec>> {
        if case.impostor.is_none() && case.shape.is_empty() {
            return Some(Arc::clone(&self.spec));
        }
        let key = (case.impostor.clone(), case.shape.clone());
        lock(&self.read).entry(key).or_insert_with(|| self.read(case)).clone()
    }

    fn read(&self, case: &Case) -> Option<Arc<DeviceSpec>> {
        let folder = match &case.impostor {
            Some(name) => self.spec.folder.other(name)?,
            None => self.spec.folder.clone(),
        };
        let shape: Shape = case.shape.parse().ok()?;
        match DeviceSpec::load_shaped(&folder, &shape) {
            Ok(spec) => Some(spec),
            Err(error) => {
                tracing::debug!(%error, shape = case.shape, "a device could not take this shape");
                None
            }
        }
    }
}

/// What is known of the devices in a corpus. Each corpus is read once.
#[derive(Debug, Default)]
pub(crate) struct Others(Vec<(Corpus, Vec<Other>)>);

#[derive(Debug)]
struct Other {
    id: String,
    protocol: Option<String>,
    agents: Vec<String>,
}

impl Others {
    /// Devices of the same protocol that an operator might take for this one: of each vendor of its corpus the first, in the order of
    /// their names, that none of the agents of this one is for.
    pub(crate) fn like(&mut self, spec: &DeviceSpec) -> Vec<String> {
        let Some(corpus) = spec.folder.neighbours() else { return Vec::new() };
        let at = self.0.iter().position(|(known, _)| *known == corpus).unwrap_or_else(|| {
            let others = read_corpus(&corpus);
            self.0.push((corpus, others));
            self.0.len() - 1
        });
        let known = self.0.get(at).map(|(_, others)| others.as_slice()).unwrap_or_default();
        let protocol = spec.faces.first().map(|face| face.protocol().to_owned());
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

/// The devices of a corpus that can be read, in the order of their names.
fn read_corpus(corpus: &Corpus) -> Vec<Other> {
    // Loading the devices would compile all their patterns, which takes seconds.
    let devices =
        corpus.folders().unwrap_or_default().into_iter().filter_map(|folder| Summary::read(folder).ok());
    let mut others: Vec<Other> = devices
        .map(|Summary { id, protocols, agents, .. }| Other {
            id,
            protocol: protocols.first().map(|name| (*name).to_owned()),
            agents,
        })
        .collect();
    others.sort_by(|one, two| one.id.cmp(&two.id));
    others
}
