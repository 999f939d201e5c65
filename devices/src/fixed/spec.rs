//! The description of an endpoint with a fixed set of requests.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use super::{Behaviour, Conversation, Endpoint, WrittenRule};
use crate::credentials::{Credentials, DeviceLogin};
use crate::error::Error;
use crate::face::{DynFace, Random};
use crate::fault::FaultSupport;
use crate::screen::Screen;
use crate::spec::place::Place;
use crate::spec::raw::{Device, Written};
use crate::spec::{CallBack, DeviceSpec, FaceSpec, PlantSpec, State, Transport};

/// A table of `[face]` for such a protocol.
pub(crate) trait Fixed: Clone + Debug + Send + Sync + 'static {
    /// See [`FaceSpec::protocol`].
    const PROTOCOL: &str;
    /// Its optional faults. Its error names must be [`Refusal::ERRORS`](super::Refusal::ERRORS).
    const FAULTS: &'static FaultSupport;
    /// The document that defines the states `on` and `off`.
    const SOURCE: &str;
    /// See [`FaceSpec::call_back`].
    const CALL_BACK: Option<CallBack> = None;

    /// Returns the transport and the default port.
    fn address(&self) -> (Transport, u16);

    /// See [`FaceSpec::client`].
    fn client(&self) -> &str;

    fn rules(&self) -> &[WrittenRule];

    /// See [`FaceSpec::screen`].
    fn screen(self: &Arc<Self>, plant: PlantSpec) -> Box<dyn Screen>;

    /// Returns a connection that has just begun.
    fn begin(self: &Arc<Self>, device: &DeviceSpec) -> impl Conversation + 'static;
}

impl<T: Fixed> Written for T {
    fn copy(&self) -> Box<dyn Written> {
        Box::new(self.clone())
    }

    fn protocols(&self, _: &Place<'_>) -> Result<Vec<&'static str>, Error> {
        Ok(vec![T::PROTOCOL])
    }

    fn faces(
        &self,
        _: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        let behaviour = Behaviour::read(T::FAULTS, T::SOURCE, self.rules(), plant, place)?;
        Ok(vec![Arc::new(Checked { table: Arc::new(self.clone()), behaviour })])
    }
}

/// The description of such an endpoint, with its checked rules.
#[derive(Debug)]
struct Checked<T> {
    table: Arc<T>,
    behaviour: Arc<Behaviour>,
}

impl<T: Fixed> FaceSpec for Checked<T> {
    fn protocol(&self) -> &str {
        T::PROTOCOL
    }

    fn transport(&self) -> Transport {
        self.table.address().0
    }

    fn call_back(&self) -> Option<CallBack> {
        T::CALL_BACK
    }

    fn default_port(&self) -> u16 {
        self.table.address().1
    }

    fn client(&self) -> String {
        self.table.client().to_owned()
    }

    fn open(
        self: Arc<Self>,
        device: &DeviceSpec,
        credentials: &Credentials,
        _: Random<'_>,
    ) -> Box<dyn DynFace> {
        Endpoint::open(&self.behaviour, credentials, self.table.begin(device))
    }

    fn screen(self: Arc<Self>, plant: &PlantSpec, _login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        Some(self.table.screen(plant.clone()))
    }

    fn states(&self) -> Vec<&State> {
        self.behaviour.states()
    }

    fn longest_rule(&self) -> Duration {
        self.behaviour.longest_rule()
    }
}
