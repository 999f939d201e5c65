//! The rule that a file system on DRBD is mounted only where DRBD is promoted, and only after the promotion.
//!
//! With LVM in between, the volume group must follow the promotion, and the file system must follow the volume group.

use std::collections::BTreeSet;

use fencelab_cib::Element;
use fencelab_fenced::PacemakerRelease;
use regex::regex;

use super::RuleContext;
use super::dependencies::{
    Dependency, Member, colocations, companions, dependents, is_promotion, meta_attribute, option, orders,
    outermost, primitives,
};
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;

/// A resource that provides a block device: a promoted DRBD resource, or an active volume group.
struct Provider<'a> {
    /// The id by which a constraint names it.
    holder: &'a str,
    /// The name of the DRBD resource.
    name: Option<&'a str>,
    member: Member<'a>,
    /// What starts after it.
    ordered: BTreeSet<Member<'a>>,
    /// What runs only on its node.
    colocated: BTreeSet<Member<'a>>,
}

/// A file system, or the activation of a volume group.
struct Consumer<'a> {
    id: &'a str,
    is_mount: bool,
    storage: Storage<'a>,
}

#[derive(Eq, PartialEq)]
enum Storage<'a> {
    /// A DRBD device, with the name of its resource if the path has it.
    Drbd(Option<&'a str>),
    VolumeGroup(String),
}

/// The resources of a cluster that use or provide block devices.
struct StorageStack<'a> {
    context: &'a RuleContext<'a>,
    orders: Vec<Dependency<'a>>,
    colocations: Vec<Dependency<'a>>,
    replicas: Vec<Provider<'a>>,
    consumers: Vec<Consumer<'a>>,
}

/// Finds the file systems and volume groups on DRBD that lack the order or the colocation.
pub(super) fn unbound_mounts(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let root = context.root;
    // Without such a clone, DRBD promotes itself when it is mounted.
    let clones = Vec::from_iter(root.all("clone").into_iter().chain(root.all("master")).filter_map(drbd_of));
    if clones.is_empty() {
        return Vec::new();
    }

    let mut stack = StorageStack {
        context,
        orders: orders(root),
        colocations: colocations(root),
        replicas: Vec::new(),
        consumers: root.all("primitive").into_iter().filter_map(Consumer::new).collect(),
    };
    for (clone, drbd) in clones {
        let replica = stack.provider(clone, Member { id: drbd.get("id"), is_promoted: true });
        stack.replicas.push(Provider { name: option(drbd, "drbd_resource"), ..replica });
    }
    let unbound = stack.consumers.iter().filter_map(|consumer| stack.finding_for(consumer));
    unbound.chain(stack.forgotten_replicas()).collect()
}

impl<'a> Consumer<'a> {
    fn new(primitive: &'a Element) -> Option<Self> {
        let storage = match primitive.get("type") {
            "Filesystem" => Storage::from_path(option(primitive, "device")?)?,
            "LVM" => Storage::VolumeGroup(option(primitive, "volgrpname")?.to_owned()),
            "LVM-activate" => Storage::VolumeGroup(option(primitive, "vgname")?.to_owned()),
            _ => return None,
        };
        Some(Self { id: primitive.get("id"), is_mount: primitive.get("type") == "Filesystem", storage })
    }

    fn start(&self) -> Member<'a> {
        Member { id: self.id, is_promoted: false }
    }
}

impl<'a> Storage<'a> {
    fn from_path(path: &'a str) -> Option<Self> {
        if let Some(rest) = regex!(r"^/dev/drbd(?:[\d_]|/by-res/([^/]+)|/by-disk/)").captures(path) {
            return Some(Self::Drbd(rest.get(1).map(|name| name.as_str())));
        }
        // The device mapper joins the names with a hyphen, and doubles the hyphens within them.
        if let Some(name) = path.strip_prefix("/dev/mapper/") {
            let group = regex!(r"^((?:[^-]|--)+)-[^-]").captures(name)?;
            return Some(Self::VolumeGroup(group[1].replace("--", "-")));
        }
        let group = regex!(r"^/dev/([^/]+)/[^/]+$").captures(path)?;
        Some(Self::VolumeGroup(group[1].to_owned()))
    }
}

impl Provider<'_> {
    /// Returns how many of the two constraints bind a consumer to it.
    fn ties(&self, consumer: &Consumer<'_>) -> usize {
        [&self.ordered, &self.colocated].iter().filter(|it| it.contains(&consumer.start())).count()
    }
}

impl<'a> StorageStack<'a> {
    fn provider(&self, holder: &'a str, member: Member<'a>) -> Provider<'a> {
        let ordered = dependents(&self.orders, member);
        let colocated = companions(self.context.root, &self.colocations, member);
        Provider { holder, name: None, member, ordered, colocated }
    }

    fn finding_for(&self, consumer: &Consumer<'a>) -> Option<CheckFinding> {
        let activations = self.consumers.iter().filter(|it| !it.is_mount && it.storage == consumer.storage);
        let activations = Vec::from_iter(activations);
        if !consumer.is_mount || activations.is_empty() {
            return self.unbound_from_drbd(consumer);
        }

        let mut providers = Vec::new();
        for activation in activations {
            if self.possible_replicas(activation).iter().any(|replica| replica.ties(activation) > 0) {
                providers
                    .push(self.provider(outermost(self.context.root, activation.id), activation.start()));
            }
        }
        let provider =
            providers.iter().max_by_key(|it| it.ties(consumer)).filter(|it| it.ties(consumer) < 2)?;
        let lack = match (provider.ties(consumer), provider.ordered.contains(&consumer.start())) {
            (0, _) => "has neither an order nor a colocation with",
            (_, true) => "is not colocated with",
            (_, false) => "is not ordered after",
        };
        let weak = self.weak_lack(consumer, provider, "");
        let lack = weak.as_deref().unwrap_or(lack);
        let reason = format!(
            "{} mounts a logical volume, but {lack} {}, which activates it. Pacemaker can try the mount while the volume is missing, and it then fails.",
            consumer.id, provider.member.id
        );
        let finding = CheckFinding::new(FindingKind::UnboundMount, reason)
            .remedy("Start the file system after its volume group, and on the same node.");
        Some(finding.fixed_by(self.bind(consumer, provider)))
    }

    /// Returns the DRBD resources that a consumer most likely uses. Only the files of DRBD and LVM say which resource
    /// has a numbered device or a volume group, but the constraints may show what is meant.
    fn possible_replicas(&self, consumer: &Consumer<'a>) -> Vec<&Provider<'a>> {
        let mut possible = Vec::from_iter(self.replicas.iter().filter(|replica| match consumer.storage {
            Storage::Drbd(name) => name.is_none() || replica.name == name,
            Storage::VolumeGroup(_) => replica.ties(consumer) == 2 || self.may_hold_group(replica, consumer),
        }));
        let most_ties = possible.iter().map(|replica| replica.ties(consumer)).max();
        possible.retain(|replica| Some(replica.ties(consumer)) == most_ties);
        possible
    }

    /// Finds the DRBD resources that nothing is bound to, while there are more numbered mounts than resources for them.
    fn forgotten_replicas(&self) -> Option<CheckFinding> {
        let holders =
            |consumer: &Consumer<'a>| self.possible_replicas(consumer).into_iter().map(|it| it.holder);
        let mounts = Vec::from_iter(self.consumers.iter().filter(|it| it.storage == Storage::Drbd(None)));
        let shared = BTreeSet::from_iter(mounts.iter().copied().flat_map(holders));
        let used = BTreeSet::from_iter(self.consumers.iter().flat_map(holders));
        let idle = self
            .replicas
            .iter()
            .filter(|it| !used.contains(it.holder) && it.ordered.is_disjoint(&it.colocated));
        let idle = join_with_and(idle.map(|it| it.holder));
        if idle.is_empty() || mounts.len() <= shared.len() {
            return None;
        }

        let reason = format!(
            "Nothing has both an order and a colocation with the promoted role of {idle}, while {} mount DRBD devices and follow only {}. Pacemaker can try a mount where its device is not primary, and it then fails.",
            join_with_and(mounts.iter().map(|it| it.id)),
            join_with_and(shared)
        );
        Some(CheckFinding::new(FindingKind::UnboundMount, reason).remedy(
            "Write each device as /dev/drbd/by-res/RESOURCE/VOLUME, or order and colocate each mount with the DRBD resource that has its device.",
        ))
    }

    /// Returns `false` if a DRBD resource lies on top of a volume group, or evidently holds something else.
    fn may_hold_group(&self, replica: &Provider<'a>, group: &Consumer<'a>) -> bool {
        let is_held = |other: &Consumer<'_>| match other.storage {
            Storage::Drbd(Some(name)) => replica.name == Some(name),
            Storage::Drbd(None) => self.replicas.iter().all(|it| it.ties(other) <= replica.ties(other)),
            Storage::VolumeGroup(_) => {
                other.storage != group.storage && replica.ties(other) > replica.ties(group)
            }
        };
        !self.precedes(group.start(), replica) && !self.consumers.iter().any(is_held)
    }

    fn precedes(&self, member: Member<'a>, provider: &Provider<'a>) -> bool {
        let held = primitives(self.context.root, provider.holder, false);
        dependents(&self.orders, member).iter().any(|later| held.iter().any(|it| it.id == later.id))
    }

    fn unbound_from_drbd(&self, consumer: &Consumer<'a>) -> Option<CheckFinding> {
        let possible = self.possible_replicas(consumer);
        let replica = *possible.first().filter(|replica| replica.ties(consumer) < 2)?;
        let (lack, effect) = match (replica.ties(consumer), replica.ordered.contains(&consumer.start())) {
            (0, _) => (
                "has neither an order nor a colocation with the promoted role of",
                "where DRBD is not primary",
            ),
            (_, true) => ("is not colocated with the promoted role of", "on a node where DRBD is secondary"),
            (_, false) => ("is not ordered after the promotion of", "before DRBD is primary"),
        };
        let weak = self.weak_lack(consumer, replica, " the promoted role of");
        let lack = weak.as_deref().unwrap_or(lack);
        let (id, clones) = (consumer.id, Vec::from_iter(possible.iter().map(|it| it.holder)).join(" or "));
        let changes = if possible.len() == 1 { self.bind(consumer, replica) } else { Vec::new() };

        if matches!(consumer.storage, Storage::Drbd(_)) {
            let reason = format!(
                "{id} mounts a DRBD device, but {lack} {clones}. Pacemaker can try the mount {effect}, and it then fails."
            );
            return Some(CheckFinding::new(FindingKind::UnboundMount, reason).fixed_by(changes));
        }

        let reason = format!(
            "{id} uses a volume group that may be on DRBD, but {lack} {clones}. If it is, Pacemaker can start {id} {effect}, and that fails."
        );
        let finding = CheckFinding::new(FindingKind::UnboundMount, reason).remedy(format!(
            "If `pvs` shows the group on DRBD, order {id} after the promotion, and colocate it with the promoted role. Otherwise, pass --accept unbound-mount."
        ));
        // Without any constraint, it is only a guess that the two belong together.
        Some(if replica.ties(consumer) == 0 { finding } else { finding.fixed_by(changes) })
    }

    /// Returns a colocation that names the right resources and role, but whose score does not bind the consumer.
    fn weak_colocation(&self, consumer: &Consumer<'a>, provider: &Provider<'a>) -> Option<&'a Element> {
        let pair = [outermost(self.context.root, consumer.id), provider.holder];
        let is_started = |role: &str| ["", "Started"].contains(&role);
        let found = self.context.root.all("rsc_colocation").into_iter().find(|it| {
            let role = it.get("with-rsc-role");
            [it.get("rsc"), it.get("with-rsc")] == pair
                && is_started(it.get("rsc-role"))
                && if provider.member.is_promoted { is_promotion(role) } else { is_started(role) }
        });
        found.filter(|_| !provider.colocated.contains(&consumer.start()))
    }

    /// Says what a consumer lacks if it has such a colocation.
    fn weak_lack(&self, consumer: &Consumer<'a>, provider: &Provider<'a>, role: &str) -> Option<String> {
        let score = self.weak_colocation(consumer, provider)?.get("score");
        let order = if provider.ordered.contains(&consumer.start()) { "" } else { "no order, and " };
        Some(format!("has {order}only a colocation of score {score} with{role}"))
    }

    /// Returns the constraints that a consumer lacks. There are none if they would contradict another constraint.
    fn bind(&self, consumer: &Consumer<'a>, provider: &Provider<'a>) -> Vec<ConfigChange> {
        let root = self.context.root;
        let service = outermost(root, consumer.id);
        let mut members = primitives(root, service, false).into_iter();
        let weak = self.weak_colocation(consumer, provider);
        let is_kept_apart = weak.is_some_and(|it| it.get("score").starts_with('-'));
        if is_kept_apart
            || service == provider.holder
            || members.any(|member| self.precedes(member, provider))
        {
            return Vec::new();
        }

        let is_old = self.context.setup.cib.options.version.release < PacemakerRelease(2, 1, 0);
        let has_old_schema = regex!(r"^pacemaker-(?:[012]\.|3\.[0-6]$)").is_match(root.get("validate-with"));
        let (action, role) = match provider.member.is_promoted {
            false => ("start", "Started"),
            true if is_old || has_old_schema => ("promote", "Master"),
            true => ("promote", "Promoted"),
        };
        let (service, first) = (service.to_owned(), provider.holder.to_owned());
        let mut changes = Vec::new();
        if !provider.ordered.contains(&consumer.start()) {
            changes.push(ConfigChange::Order { service: service.clone(), first: first.clone(), action });
        }
        if !provider.colocated.contains(&consumer.start()) {
            // pcs refuses a second colocation of the same resources.
            changes.extend(weak.map(|it| ConfigChange::DeleteConstraint { id: it.get("id").to_owned() }));
            changes.push(ConfigChange::Colocate { service, with: first, role });
        }
        changes
    }
}

/// Returns the id of a promotable clone of DRBD, with its primitive.
fn drbd_of(clone: &Element) -> Option<(&str, &Element)> {
    let is_promotable =
        clone.name == "master" || meta_attribute(clone, "promotable").is_some_and(fencelab_cib::is_true);
    let drbd = clone.all("primitive").into_iter().find(|primitive| primitive.get("type") == "drbd")?;
    is_promotable.then_some((clone.get("id"), drbd))
}
