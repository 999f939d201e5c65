//! The implementation of `Fence` for Redfish services, which finds the right system and reads and resets it.

use std::{collections::BTreeMap, time::Duration};

use serde_json::json;

use super::{
    resource::{ChassisOwnership, RedfishResource, is_of_other_system, stays_in_service},
    settings::RedfishSettings,
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode},
    fence::{Fence, ListedSystem, PowerState, WantedState},
    http::HttpClient,
    uri,
};

/// The maximum number of systems that are read to find the machines among them.
const SYSTEMS_MAX: usize = 8;

/// The maximum number of pages in a list of systems.
const PAGES_MAX: usize = 16;

/// The number of requests that a query for a system may need: the root, the list, the system and its chassis.
const REQUESTS_PER_QUERY: u32 = 4;

/// A Redfish service, or several under `port_as_ip`.
pub(crate) struct RedfishFence {
    settings: RedfishSettings,
    services: BTreeMap<String, ServiceState>,
}

/// The client for one service, and what it has found out so far.
struct ServiceState {
    client: HttpClient,
    /// The path of the system to fence, once it is known.
    system: Option<String>,
    /// The path of that system's reset action.
    reset: Option<String>,
    /// Whether what was read as that system is something else.
    is_no_system: bool,
    /// Whether its chassis gives no evidence about its power, and need not be read.
    is_chassis_silent: bool,
}

impl RedfishFence {
    pub(crate) fn new(settings: RedfishSettings) -> Self {
        Self { settings, services: BTreeMap::new() }
    }

    fn service(&mut self, plug: &str) -> (&RedfishSettings, &mut ServiceState) {
        let settings = &self.settings;
        let service = self.services.entry(plug.to_owned()).or_insert_with(|| ServiceState {
            client: settings.client(plug),
            system: None,
            reset: None,
            is_no_system: false,
            is_chassis_silent: false,
        });
        (settings, service)
    }

    /// Orders a reset of this type (DMTF DSP2046, ResetType).
    fn reset(&mut self, context: &mut RunContext<'_>, plug: &str, kind: &str) -> Result<(), AgentFailure> {
        let until = query_deadline(context);
        let (settings, service) = self.service(plug);
        if service.reset.is_none() {
            service.reset = service.system(settings, context, until)?.reset_path();
        }
        let system = service.system.as_deref().unwrap_or_default();
        let Some(target) = &service.reset else { return Err(takes_no_orders(system)) };
        let order = json!({"ResetType": kind}).to_string();
        let may_redirect = |path: &str| stays_in_service(target, path) && !is_of_other_system(path, system);
        service.client.post(context, target, &order, &may_redirect, until)
    }
}

fn takes_no_orders(system: &str) -> AgentFailure {
    AgentFailure::permanent(FailedStep::Command, format!("{system} takes no orders for its power"))
        .with_code(FailureCode::NoSuchPlug)
}

/// Returns the path of the list of which a resource would be a member.
fn parent(path: &str) -> &str {
    let list = path.trim_end_matches('/').rsplit_once('/').map(|(list, _)| list);
    list.filter(|list| !list.is_empty()).unwrap_or("/")
}

/// Returns the deadline for a query that starts now.
fn query_deadline(context: &RunContext<'_>) -> Duration {
    context.until(
        context.timing.login().saturating_add(context.timing.shell().saturating_mul(REQUESTS_PER_QUERY)),
    )
}

impl ServiceState {
    fn get(
        &mut self,
        context: &mut RunContext<'_>,
        path: &str,
        until: Duration,
    ) -> Result<RedfishResource, AgentFailure> {
        let (path, response) = self.client.get(context, path, &|to| stays_in_service(path, to), until)?;
        RedfishResource::parse(self.client.target.clone(), path, &response.body)
    }

    /// Reads the system to fence. It is searched only once, so that a run never deals with two systems.
    fn system(
        &mut self,
        settings: &RedfishSettings,
        context: &mut RunContext<'_>,
        until: Duration,
    ) -> Result<RedfishResource, AgentFailure> {
        let Some(path) = self.system.clone() else {
            let system = self.find_system(settings, context, until)?;
            self.system = Some(system.path.clone());
            return Ok(system);
        };
        let system = self.get(context, &path, until)?;
        if !uri::is_same(&system.path, &path) {
            return Err(AgentFailure::transient(
                FailedStep::Parse,
                format!("GET {path}: now redirected to {}", system.path),
            ));
        }
        system.check_identity().map(|()| system)
    }

    /// Finds the system to fence. `systems_uri` may name a system or a list of systems. Without it, the list
    /// is the one to which the root of the service links. A list must have exactly one machine.
    fn find_system(
        &mut self,
        settings: &RedfishSettings,
        context: &mut RunContext<'_>,
        until: Duration,
    ) -> Result<RedfishResource, AgentFailure> {
        let Some(path) = &settings.system else {
            let list = self.get(context, &settings.root, until)?.systems()?;
            return self.choose(context, &list, until);
        };
        let resource = self.get(context, path, until)?;
        resource.check_identity()?;
        if !resource.is_list() {
            if !uri::is_same(&resource.path, path) {
                self.check_alias(context, path, &resource.path, until)?;
            }
            return Ok(resource);
        }
        // A service may redirect an unknown member to its list, whose only system is then another one.
        if uri::segments(&resource.path).last() != uri::segments(path).last() {
            let message = format!("GET {path}: redirected to the list {}; check systems_uri", resource.path);
            return Err(AgentFailure::permanent(FailedStep::Options, message));
        }
        self.choose(context, &resource.path, until)
    }

    /// Fails unless a path that was redirected is only an alias. A member of the list is a system of its own.
    fn check_alias(
        &mut self,
        context: &mut RunContext<'_>,
        configured_path: &str,
        redirected_path: &str,
        until: Duration,
    ) -> Result<(), AgentFailure> {
        let (step, why) = match self.members(context, parent(configured_path), until) {
            Ok(members) if !members.iter().any(|member| uri::is_same(member, configured_path)) => {
                return Ok(());
            }
            Ok(_) => (FailedStep::Options, "the service lists it as a system of its own".to_owned()),
            Err(failure) if failure.is_transient() => return Err(failure),
            Err(failure) => (failure.step, failure.message),
        };
        let message = format!(
            "GET {configured_path}: redirected to {redirected_path}, which may be another machine ({why}); if that is the one that is meant, give it as systems_uri"
        );
        Err(AgentFailure::permanent(step, message))
    }

    /// Returns the only machine in a list of systems, and fails if there are several.
    fn choose(
        &mut self,
        context: &mut RunContext<'_>,
        list: &str,
        until: Duration,
    ) -> Result<RedfishResource, AgentFailure> {
        let members = self.members(context, list, until)?;
        let mut machines = Vec::new();
        if members.len() <= SYSTEMS_MAX {
            for path in &members {
                let system = self.get(context, path, until)?;
                system.check_identity()?;
                if members.len() == 1 || system.is_machine() {
                    machines.push(system);
                }
            }
        }
        match machines.pop() {
            Some(system) if machines.is_empty() => Ok(system),
            _ if members.is_empty() => {
                Err(AgentFailure::permanent(FailedStep::Command, format!("{list} lists no system")))
            }
            _ => {
                let message = format!(
                    "the service has several systems, and systems_uri must name the one that is meant: {}",
                    members.join(", ")
                );
                Err(AgentFailure::permanent(FailedStep::Options, message))
            }
        }
    }

    /// Returns the paths of all members of a list, which may come in pages. A part of a list is a failure.
    fn members(
        &mut self,
        context: &mut RunContext<'_>,
        list: &str,
        until: Duration,
    ) -> Result<Vec<String>, AgentFailure> {
        let mut members = Vec::new();
        let mut count = 0;
        let mut path = list.to_owned();
        for _ in 0..PAGES_MAX {
            let page = self.get(context, &path, until)?;
            members.extend(page.members()?);
            count = page.member_count()?.max(count);
            match page.next_page()? {
                Some(next) => path = next,
                None if members.len() >= count => return Ok(members),
                None => {
                    let message = format!(
                        "{list} counts {count} systems, but lists {}; name the one that is meant with systems_uri",
                        members.len()
                    );
                    return Err(AgentFailure::permanent(FailedStep::Parse, message));
                }
            }
        }
        Err(AgentFailure::permanent(FailedStep::Parse, format!("{list} does not end")))
    }

    /// Returns whether a system that is reported as off has a chassis of its own that has power.
    fn is_contradicted(
        &mut self,
        context: &mut RunContext<'_>,
        system: &RedfishResource,
        until: Duration,
    ) -> Result<bool, AgentFailure> {
        if self.is_chassis_silent {
            return Ok(false);
        }
        let Some(path) = system.chassis() else { return Ok(false) };
        let chassis = match self.get(context, &path, until) {
            Ok(chassis) => chassis,
            // Some parts of a service need a licence, are missing, or are on another host.
            Err(failure) if !failure.is_transient() && failure.step != FailedStep::Login => {
                self.is_chassis_silent = true;
                return Ok(false);
            }
            Err(failure) => return Err(failure),
        };
        self.is_chassis_silent = !chassis.has_power_state();
        if chassis.power() != PowerState::On {
            return Ok(false);
        }
        Ok(match chassis.ownership(&system.path) {
            ChassisOwnership::Own => true,
            ChassisOwnership::Shared => false,
            // The chassis counts as the system's own, unless the service is known to have several systems.
            ChassisOwnership::Unstated => {
                !self.members(context, parent(&system.path), until).is_ok_and(|systems| systems.len() > 1)
            }
        })
    }
}

impl Fence for RedfishFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        let until = query_deadline(context);
        let (settings, service) = self.service(plug);
        let system = service.system(settings, context, until)?;
        service.reset = system.reset_path();
        service.is_no_system = system.is_no_system();
        let state = system.power();
        if state == PowerState::Off && service.is_contradicted(context, &system, until)? {
            let why = "the system is said to be off, but its chassis has power";
            return Ok(PowerState::Unknown(why.to_owned()));
        }
        Ok(state)
    }

    fn doubts_off(&self) -> bool {
        // Some services report off for a running machine after they have restarted, and for a machine that is
        // starting.
        true
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        let kind = match wanted {
            WantedState::On => "On",
            WantedState::Off => "ForceOff",
        };
        self.reset(context, plug, kind)
    }

    fn diag(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<(), AgentFailure> {
        self.reset(context, plug, "Nmi")
    }

    fn chosen_system(&mut self, plug: &str) -> Result<Option<String>, AgentFailure> {
        let (_, service) = self.service(plug);
        match &service.system {
            Some(system) if service.is_no_system || service.reset.is_none() => Err(takes_no_orders(system)),
            system => Ok(system.clone()),
        }
    }

    fn systems(&mut self, context: &mut RunContext<'_>, plug: &str) -> Option<Vec<ListedSystem>> {
        let until = query_deadline(context);
        let (settings, service) = self.service(plug);
        let list = service.get(context, &settings.root, until).ok()?.systems().ok()?;

        let mut systems = Vec::new();
        for path in service.members(context, &list, until).ok()? {
            let is_chosen = service.system.as_ref().is_some_and(|chosen| uri::is_same(chosen, &path));
            let system =
                (is_chosen || systems.len() < SYSTEMS_MAX).then(|| service.get(context, &path, until).ok());
            systems.push(ListedSystem { path, name: system.flatten().and_then(|system| system.name()) });
        }
        Some(systems)
    }

    fn close(&mut self, _: &mut RunContext<'_>) {
        self.services.clear();
    }
}
