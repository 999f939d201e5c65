//! Derives from the resources of a service what it does at each address, so that it does what it advertises.
//!
//! An action or a value is "played" if the emulator carries it out. A recorded service may list many others.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::actions::{
    self, CHASSIS_RESET, DELETE_JOBS, EJECT_MEDIA, HPE_EJECT_MEDIA, HPE_INSERT_MEDIA, IMPORT_CONFIGURATION,
    INSERT_MEDIA, ListedAction, MANAGER_RESET, PowerAction, RESET_TYPE, SYSTEM_RESET,
};
use super::address::{self, ROOT, ResourceTree, SESSION_SERVICE, SESSIONS, SYSTEMS};
use super::described::{RESETS, ResetType, usual_resets};
use super::topology::ServiceTopology;
use crate::plant::PowerCommand;

/// The addresses of a service at which something happens.
#[derive(Debug, Default)]
pub(super) struct ServiceRoutes {
    actions: Vec<ActionRoute>,
    /// The index of the action at each target.
    targets: BTreeMap<String, usize>,
    /// The addresses of the collection of sessions. The first is the one that the root advertises.
    pub(super) sessions: Vec<String>,
    /// The plugs whose power a resource shows that is no plug itself.
    pub(super) followers: BTreeMap<String, Vec<usize>>,
    /// The plug of each resource that takes the pending settings of a system.
    pub(super) settings: BTreeMap<String, usize>,
    /// The BIOS that each resource with pending attributes belongs to.
    pub(super) bios_settings: BTreeMap<String, String>,
    /// The addresses of Dell's collection of jobs.
    pub(super) jobs: Vec<String>,
    /// The actions and values that are listed, but cannot be played.
    pub(super) unplayed: BTreeSet<String>,
}

/// An action of a resource.
#[derive(Debug)]
pub(super) struct ActionRoute {
    /// The address of the resource.
    pub(super) resource: String,
    /// The values that are listed for its parameter, including those that cannot be played.
    pub(super) listed: Vec<String>,
    pub(super) effect: ActionEffect,
}

/// What an action does.
#[derive(Debug)]
pub(super) enum ActionEffect {
    Switch(PowerRoute),
    /// It restarts a manager. Only the restart of the one that provides the service can be noticed.
    RestartManager {
        accepted: Vec<ResetType>,
        provides_service: bool,
    },
    InsertMedia,
    EjectMedia,
    DeleteJobs,
    ImportConfiguration,
    /// It is listed, but not emulated.
    Unplayed,
}

/// An action that switches plugs.
#[derive(Debug)]
pub(super) struct PowerRoute {
    /// The parameter that holds the order.
    pub(super) parameter: &'static str,
    pub(super) accepted: Vec<ResetType>,
    pub(super) plugs: Vec<usize>,
    /// Whether it belongs to the plug itself, and not to a chassis or a group around it.
    pub(super) is_direct: bool,
}

impl ServiceRoutes {
    /// Returns whether an action accepts a diagnostic interrupt for a plug, and does not hide that from a client that reads its list.
    pub(super) fn offers_interrupt(&self, plug: usize) -> bool {
        self.actions.iter().any(|route| {
            let ActionEffect::Switch(power) = &route.effect else { return false };
            let is_offered = |reset: &ResetType| {
                reset.command == Some(PowerCommand::Nmi)
                    && (route.listed.is_empty() || route.listed.iter().any(|listed| listed == reset.name))
            };
            power.is_direct && power.plugs.contains(&plug) && power.accepted.iter().any(is_offered)
        })
    }

    /// Derives the routes. `plugs` has the address of each plug, and `resets` overrides what the systems list.
    pub(super) fn new(tree: &ResourceTree, plugs: &[String], resets: Option<&[ResetType]>) -> Self {
        let builder = RouteBuilder { tree, topology: ServiceTopology::new(tree), plugs, resets };
        let mut routes = Self { sessions: session_addresses(tree), ..Self::default() };

        let mut listed: Vec<ListedAction<'_>> =
            tree.iter().flat_map(|(uri, resource)| ListedAction::all(uri, resource)).collect();
        listed.retain(|action| !action.is_copy(tree));
        for action in &listed {
            let route = builder.route(action, &mut routes.unplayed);
            // The usual address always works. These come first, so that no wrong link can take one of them.
            if !matches!(route.effect, ActionEffect::Unplayed) {
                let usual = actions::usual_target(action.resource, action.name);
                routes.targets.entry(usual).or_insert(routes.actions.len());
            }
            routes.actions.push(route);
        }
        routes.add_targets(&listed, tree);

        // A system can be reset at the usual address even if it does not list that action.
        for (plug, uri) in plugs.iter().enumerate() {
            let target = actions::usual_target(uri, SYSTEM_RESET);
            if address::parent(uri) == SYSTEMS && !routes.targets.contains_key(&target) {
                let accepted = resets.map_or_else(usual_resets, <[_]>::to_vec);
                let power =
                    PowerRoute { parameter: RESET_TYPE, accepted, plugs: vec![plug], is_direct: true };
                routes.targets.insert(target, routes.actions.len());
                let effect = ActionEffect::Switch(power);
                routes.actions.push(ActionRoute { resource: uri.clone(), listed: Vec::new(), effect });
            }
            let settings =
                tree.get(uri).map(|resource| address::linked(resource, "/@Redfish.Settings/SettingsObject"));
            routes.settings.extend(settings.into_iter().flatten().map(|settings| (settings, plug)));
        }

        for (uri, resource) in tree {
            match address::schema(resource) {
                Some("Bios") => {
                    let settings = address::linked(resource, "/@Redfish.Settings/SettingsObject").pop();
                    routes.bios_settings.extend(settings.filter(|it| it != uri).map(|it| (it, uri.clone())));
                }
                Some("DellJobCollection") => routes.jobs.push(uri.clone()),
                _ => {}
            }
        }

        // Other resources, such as a chassis, may show the power of the plugs in them.
        for (uri, resource) in tree.iter().filter(|(uri, _)| !plugs.contains(uri)) {
            let followed = builder.topology.followed_plugs(uri, resource, plugs);
            if !followed.is_empty() {
                routes.followers.insert(uri.clone(), followed);
            }
        }
        routes
    }

    /// Adds the targets that the actions list. If several list the same, it belongs to the resource that it lies below.
    fn add_targets(&mut self, listed: &[ListedAction<'_>], tree: &ResourceTree) {
        let mut claims: Vec<(usize, &ListedAction<'_>)> = listed.iter().enumerate().collect();
        // The first claim of a target wins, so the actions whose target lies below their own resource come
        // first.
        claims.sort_by_cached_key(|(_, action)| address::below(&action.target(), action.resource).is_none());
        for (index, action) in claims {
            let target = action.target();
            // A resource must stay readable, even if an action names it as its target.
            let is_resource = tree.get(&target).is_some_and(|other| other.get("Id").is_some());
            let owner =
                if is_resource { None } else { Some(*self.targets.entry(target.clone()).or_insert(index)) };
            let is_played = !matches!(self.actions[index].effect, ActionEffect::Unplayed);
            let has_lost_target = owner.is_none_or(|owner| listed[owner].resource != action.resource);
            if is_played && has_lost_target {
                let ListedAction { name, resource, .. } = action;
                self.unplayed
                    .insert(format!("{name} of {resource} at {target}, which belongs to another resource"));
            }
        }
    }

    pub(super) fn targets(&self) -> impl Iterator<Item = &String> {
        self.targets.keys()
    }

    /// Returns the index of the action at an address.
    pub(super) fn find_action(&self, address: &str) -> Option<usize> {
        self.targets.get(address).copied()
    }

    pub(super) fn action(&self, index: Option<usize>) -> Option<&ActionRoute> {
        self.actions.get(index?)
    }

    /// Returns the address of the collection of sessions that an address is, or lies below.
    pub(super) fn find_sessions(&self, uri: &str) -> Option<&str> {
        let mut all = self.sessions.iter().map(String::as_str);
        all.find(|sessions| uri == *sessions || address::below(uri, sessions).is_some())
    }
}

/// Returns the addresses at which a client may log in: those that the service advertises, and the usual one.
pub(super) fn session_addresses(tree: &ResourceTree) -> Vec<String> {
    let linked = |uri: &str, pointer: &str| {
        tree.get(uri).map(|resource| address::linked(resource, pointer)).unwrap_or_default()
    };
    let service = linked(ROOT, "/SessionService").pop().unwrap_or_else(|| SESSION_SERVICE.to_owned());
    let mut addresses = [linked(ROOT, "/Links/Sessions"), linked(&service, "/Sessions")].concat();
    // A link to anything else is a mistake, and a login must not hide that resource.
    addresses.retain(|sessions| address::last_segment(sessions).to_ascii_lowercase().starts_with("session"));
    addresses.retain(|sessions| *sessions != service);
    addresses.push(SESSIONS.to_owned());
    addresses.dedup();
    addresses
}

/// Decides what each listed action does.
struct RouteBuilder<'a> {
    tree: &'a ResourceTree,
    topology: ServiceTopology<'a>,
    plugs: &'a [String],
    resets: Option<&'a [ResetType]>,
}

impl<'a> RouteBuilder<'a> {
    /// Returns the route of an action. If the action or any of its listed values cannot be played, that is
    /// added to `unplayed`.
    fn route(&self, action: &ListedAction<'a>, unplayed: &mut BTreeSet<String>) -> ActionRoute {
        let power = PowerAction::named(action.name);
        let listed = action.values(power.map_or(RESET_TYPE, |power| power.parameter), self.tree);
        let effect = match (power, action.name) {
            (Some(power), _) => self.switch(action, power, listed.as_deref()),
            (None, MANAGER_RESET) => self.restart(action, listed.as_deref()),
            (None, INSERT_MEDIA | HPE_INSERT_MEDIA) => ActionEffect::InsertMedia,
            (None, EJECT_MEDIA | HPE_EJECT_MEDIA) => ActionEffect::EjectMedia,
            (None, DELETE_JOBS) => ActionEffect::DeleteJobs,
            (None, IMPORT_CONFIGURATION) => ActionEffect::ImportConfiguration,
            (None, _) => ActionEffect::Unplayed,
        };
        let listed: Vec<String> = listed.into_iter().flatten().map(str::to_owned).collect();
        match &effect {
            ActionEffect::Switch(PowerRoute { plugs, .. }) if plugs.is_empty() => {
                unplayed.insert(format!("{} of {}", action.name, address::last_segment(action.resource)));
            }
            ActionEffect::Switch(PowerRoute { accepted, .. })
            | ActionEffect::RestartManager { accepted, .. } => {
                let refused =
                    listed.iter().filter(|value| accepted.iter().all(|reset| reset.name != **value));
                unplayed.extend(refused.map(|value| format!("{} with {value}", action.name)));
            }
            ActionEffect::Unplayed => drop(unplayed.insert(action.name.to_owned())),
            ActionEffect::InsertMedia
            | ActionEffect::EjectMedia
            | ActionEffect::DeleteJobs
            | ActionEffect::ImportConfiguration => {}
        }
        ActionRoute { resource: action.resource.to_owned(), listed, effect }
    }

    fn switch(
        &self,
        action: &ListedAction<'_>,
        power: &PowerAction,
        listed: Option<&[&str]>,
    ) -> ActionEffect {
        // The `resets` of the description override what a system lists. A system without values and a chassis
        // without a list take the usual ones.
        let accepted = match (action.name, self.resets, listed) {
            (SYSTEM_RESET, Some(resets), _) => resets.to_vec(),
            (SYSTEM_RESET, None, None | Some([])) | (CHASSIS_RESET, _, None) => usual_resets(),
            _ => keep_listed(power.values, listed),
        };
        ActionEffect::Switch(PowerRoute {
            parameter: power.parameter,
            accepted,
            plugs: self.topology.plugs_at(action.resource, self.plugs),
            is_direct: self.plugs.iter().any(|plug| plug == action.resource),
        })
    }

    fn restart(&self, action: &ListedAction<'_>, listed: Option<&[&str]>) -> ActionEffect {
        let mut accepted = keep_listed(&RESETS, listed.filter(|listed| !listed.is_empty()));
        accepted.retain(|reset| matches!(reset.command, Some(PowerCommand::Reset | PowerCommand::Cycle)));
        let root = self.tree.get(ROOT).unwrap_or(&Value::Null);
        let provider = address::linked(root, "/Links/ManagerProvidingService").pop();
        ActionEffect::RestartManager {
            accepted,
            provides_service: provider.is_none_or(|provider| provider == action.resource),
        }
    }
}

/// Returns the documented values that are listed, or all of them if there is no list.
fn keep_listed(documented: &[ResetType], listed: Option<&[&str]>) -> Vec<ResetType> {
    let is_listed = |reset: &&ResetType| listed.is_none_or(|listed| listed.contains(&reset.name));
    documented.iter().filter(is_listed).copied().collect()
}
