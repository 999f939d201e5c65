//! The services of a run as fence devices.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};

use super::{read, settings::Settings};
use crate::{
    context::Context,
    failure::{Failure, Step},
    fence::{Fence, PowerState, Wanted},
    http::Client,
};

/// The most systems of a service of which each is looked at to find the machines among them.
const SYSTEMS_MAX: usize = 8;

/// The most pages of a list of systems.
const PAGES_MAX: usize = 16;

/// How many answers a question about a system may need: the root, the list, the system and its chassis.
const ANSWERS: u32 = 4;

/// One service, or several under `port_as_ip`.
pub(crate) struct Device {
    settings: Settings,
    services: BTreeMap<String, Service>,
}

struct Service {
    client: Client,
    /// The address of the system that is meant, once it is known.
    system: Option<String>,
    /// Where that takes orders.
    reset: Option<String>,
    /// Whether its chassis tells nothing, and need not be asked.
    is_chassis_silent: bool,
}

impl Device {
    pub(crate) fn new(settings: Settings) -> Self {
        Self { settings, services: BTreeMap::new() }
    }

    fn service(&mut self, plug: &str) -> (&Settings, &mut Service) {
        let settings = &self.settings;
        let service = self.services.entry(plug.to_owned()).or_insert_with(|| Service {
            client: settings.client(plug),
            system: None,
            reset: None,
            is_chassis_silent: false,
        });
        (settings, service)
    }

    /// Orders a reset of this type (DMTF DSP2046, ResetType).
    fn reset(&mut self, context: &mut Context<'_>, plug: &str, kind: &str) -> Result<(), Failure> {
        let until = limit(context);
        let (settings, service) = self.service(plug);
        let target = match &service.reset {
            Some(target) => target.clone(),
            None => {
                let (uri, system) = service.system(settings, context, until)?;
                read::reset(&system, &uri).ok_or_else(|| {
                    Failure::lasting(Step::Command, format!("{uri} takes no orders for its power"))
                })?
            }
        };
        let order = json!({"ResetType": kind}).to_string();
        service.client.post(context, &target, &order, until).map(drop)
    }
}

/// Until when a question may be answered.
fn limit(context: &Context<'_>) -> Duration {
    context.until(context.timing.login().saturating_add(context.timing.shell().saturating_mul(ANSWERS)))
}

impl Service {
    fn get(&mut self, context: &mut Context<'_>, uri: &str, until: Duration) -> Result<Value, Failure> {
        read::resource(uri, &self.client.get(context, uri, until)?.body)
    }

    /// The system that is meant, and its address.
    fn system(
        &mut self,
        settings: &Settings,
        context: &mut Context<'_>,
        until: Duration,
    ) -> Result<(String, Value), Failure> {
        if let Some(uri) = self.system.clone().or_else(|| settings.system.clone()) {
            let resource = self.get(context, &uri, until)?;
            if resource.get("Members").is_none() {
                read::is_meant(&uri, &resource)?;
                self.system = Some(uri.clone());
                return Ok((uri, resource));
            }
            return self.choose(context, &uri, until);
        }
        let root = self.get(context, &settings.root, until)?;
        let list = root.get("Systems").and_then(read::link);
        let list = list.unwrap_or_else(|| format!("{}Systems", settings.root));
        self.choose(context, &list, until)
    }

    /// The only machine of a list of systems. Of several none is guessed.
    fn choose(
        &mut self,
        context: &mut Context<'_>,
        list: &str,
        until: Duration,
    ) -> Result<(String, Value), Failure> {
        let members = self.members(context, list, until)?;
        let mut machines = Vec::new();
        if members.len() <= SYSTEMS_MAX {
            for uri in &members {
                let system = self.get(context, uri, until)?;
                read::is_meant(uri, &system)?;
                if members.len() == 1 || read::is_machine(&system) {
                    machines.push((uri.clone(), system));
                }
            }
        }
        match machines.pop() {
            Some((uri, system)) if machines.is_empty() => {
                self.system = Some(uri.clone());
                Ok((uri, system))
            }
            _ if members.is_empty() => {
                Err(Failure::lasting(Step::Command, format!("{list} lists no system")))
            }
            _ => {
                let seen = format!(
                    "the service has several systems, and systems_uri must name the one that is meant: {}",
                    members.join(", ")
                );
                Err(Failure::lasting(Step::Options, seen))
            }
        }
    }

    /// The addresses of all members of a list, which may come in pages.
    fn members(
        &mut self,
        context: &mut Context<'_>,
        list: &str,
        until: Duration,
    ) -> Result<Vec<String>, Failure> {
        let (mut members, mut page) = (Vec::new(), list.to_owned());
        for _ in 0..PAGES_MAX {
            let resource = self.get(context, &page, until)?;
            let Some(listed) = resource.get("Members").and_then(Value::as_array) else {
                return Err(Failure::lasting(Step::Parse, format!("{page} is no list of systems")));
            };
            let found = read::links(resource.get("Members"));
            if found.len() != listed.len() {
                return Err(Failure::lasting(Step::Parse, format!("{page} has members without an address")));
            }
            members.extend(found);
            match resource.get("Members@odata.nextLink").and_then(Value::as_str) {
                None => return Ok(members),
                Some(next) if crate::http::is_path(next) => next.clone_into(&mut page),
                Some(_) => break,
            }
        }
        Err(Failure::lasting(Step::Parse, format!("{list} does not end")))
    }

    /// Whether the chassis says that a system has power which says of itself that it is off.
    fn is_contradicted(
        &mut self,
        context: &mut Context<'_>,
        system: &Value,
        until: Duration,
    ) -> Result<bool, Failure> {
        let Some(uri) = read::chassis(system).filter(|_| !self.is_chassis_silent) else { return Ok(false) };
        let chassis = match self.get(context, &uri, until) {
            Ok(chassis) => chassis,
            // Some parts of a service need a licence, or are not there at all.
            Err(failure) if !failure.is_passing() && failure.step == Step::Command => Value::Null,
            Err(failure) => return Err(failure),
        };
        self.is_chassis_silent = chassis.get("PowerState").is_none();
        Ok(read::contradicts(&chassis))
    }
}

impl Fence for Device {
    fn power(&mut self, context: &mut Context<'_>, plug: &str) -> Result<PowerState, Failure> {
        let until = limit(context);
        let (settings, service) = self.service(plug);
        let (uri, system) = service.system(settings, context, until)?;
        service.reset = read::reset(&system, &uri);
        let state = read::power(&system);
        if state == PowerState::Off && service.is_contradicted(context, &system, until)? {
            let why = "the system is said to be off, but its chassis has power";
            return Ok(PowerState::Unknown(why.to_owned()));
        }
        Ok(state)
    }

    fn doubts_off(&self) -> bool {
        // Some services say it of a running machine after they have restarted, and of one that is just starting.
        true
    }

    fn set(&mut self, context: &mut Context<'_>, plug: &str, wanted: Wanted) -> Result<(), Failure> {
        let kind = match wanted {
            Wanted::On => "On",
            Wanted::Off => "ForceOff",
        };
        self.reset(context, plug, kind)
    }

    fn diag(&mut self, context: &mut Context<'_>, plug: &str) -> Result<(), Failure> {
        self.reset(context, plug, "Nmi")
    }

    fn close(&mut self, _: &mut Context<'_>) {
        self.services.clear();
    }
}
