//! Plays a scenario on sites and arbitrators with one ticket, which an administrator grants to the first
//! site.

use std::collections::VecDeque;
use std::time::Duration;

use crate::simulation::ScenarioFinding;
use fencelab_ticket::config::{BoothConfig, TicketConfig};
use fencelab_ticket::lease::{LeaseEffect, LeaseEvent, LeaseState, StoredState, TicketLease};
use fencelab_ticket::wire::Message;

use crate::splits::booth::BoothModel;
use crate::splits::network::SimulatedNetwork;
use crate::splits::scenario::SplitScenario;

/// The state machine of one member, ours or the model of booth, as a function from an event to effects.
type TicketDaemon<'a> = Box<dyn FnMut(Duration, LeaseEvent) -> Vec<LeaseEffect> + 'a>;

/// Plays a scenario, and returns the number of times that the ticket was granted.
///
/// It checks three properties, of which the model of booth is held only to the first:
///
/// - `one-holder`: No member takes the ticket while another one has it.
/// - `tokens-rise`: Each grant has a higher term than the one before.
/// - `majority-gets-ticket`: In a calm network, the ticket does not stay without a holder for long.
pub(crate) fn run(scenario: &SplitScenario, is_booth: bool) -> Result<usize, ScenarioFinding> {
    let mut network = SimulatedNetwork::new(scenario);
    let size = scenario.size;
    // Every majority includes a site.
    let sites = size - network.dice.below(size / 2 + 1);
    let acquire_after = network.dice.pick(&[0, 0, 3]);
    let config = booth_config(size, sites, acquire_after);
    let recovery_limit = time_to_recover(&config.tickets[0], sites);
    let title = format!(
        "{size} members, of which 1 to {sites} are sites, with expire = 10 and acquire-after = {acquire_after}"
    );

    let mut simulation = TicketSimulation::new(network, &config, is_booth, title);
    while let Some(changed) = simulation.network.tick() {
        // Node 0 is the arbiter of a quorum, which has no part in tickets.
        for &node in changed.range(1..) {
            simulation.restart(node);
        }
        simulation.deliver_events()?;
        simulation.check_recovery(recovery_limit)?;
    }
    Ok(simulation.holders.len())
}

/// Returns a configuration with one ticket and `size` members, of which the first `sites` are sites.
fn booth_config(size: u32, sites: u32, acquire_after: u32) -> BoothConfig {
    let members: String = (1..=size)
        .map(|node| format!("{} = 192.0.2.{node}\n", if node <= sites { "site" } else { "arbitrator" }))
        .collect();
    let text = format!(
        "{members}ticket = t\nexpire = 10\ntimeout = 1\nretries = 3\nacquire-after = {acquire_after}"
    );
    BoothConfig::parse(&text, |_| None).expect("the text above is valid")
}

/// Returns how long the ticket may stay without a holder in a calm network.
///
/// That leaves time for two leases to expire, for the wait before a takeover, for the retries of two requests,
/// and for one turn of each site, since the sites try one after the other.
fn time_to_recover(ticket: &TicketConfig, sites: u32) -> Duration {
    let leases = ticket.expire * 2;
    let retries = ticket.timeout * (2 * ticket.retries);
    let turns = ticket.timeout * sites;
    leases + ticket.acquire_after + retries + turns
}

/// Returns the member that runs on a node. Members count from 0, and the nodes of the network from 1.
fn member_of(node: u32) -> usize {
    node as usize - 1
}

/// Returns the node on which a member runs.
fn node_of(member: usize) -> u32 {
    member as u32 + 1
}

/// Starts the daemon of a member from the state that it has stored.
fn start_daemon(
    config: &BoothConfig,
    is_booth: bool,
    member: usize,
    state: LeaseState,
    seed: u32,
) -> TicketDaemon<'_> {
    let members = &config.members;
    let ticket = &config.tickets[0];
    if is_booth {
        let mut booth = BoothModel::new(members, ticket, member, state, seed);
        return Box::new(move |now, event| booth.handle(now, event));
    }
    // A site that does not hold the ticket is assumed to have lost its CIB, which is the harder case.
    let stored = match state {
        LeaseState { is_granted: true, .. } => StoredState::InCib(state),
        LeaseState { holder: None, term: 0, .. } => StoredState::Nothing,
        _ => StoredState::InFile(state),
    };
    let mut lease = TicketLease::new(members, ticket, member, stored, seed);
    Box::new(move |now, event| lease.handle(now, event))
}

/// The members on their network, with the history that the checks need.
struct TicketSimulation<'a> {
    network: SimulatedNetwork<'a, Message>,
    config: &'a BoothConfig,
    is_booth: bool,
    /// The description of the cluster in a finding.
    title: String,
    daemons: Vec<TicketDaemon<'a>>,
    /// The state that each member has stored, and when.
    stored: Vec<(LeaseState, Duration)>,
    /// The events that are still to be delivered, each with its node.
    events: VecDeque<(u32, LeaseEvent)>,
    /// The node of each grant so far. A node appears once for each time that it got the ticket.
    holders: Vec<u32>,
    /// The term that a holder has stored last.
    last_term: u32,
    /// When the ticket last had a holder.
    last_held: Duration,
}

impl<'a> TicketSimulation<'a> {
    /// Starts all daemons, and queues the administrator's grant to the first site.
    fn new(
        network: SimulatedNetwork<'a, Message>,
        config: &'a BoothConfig,
        is_booth: bool,
        title: String,
    ) -> Self {
        let size = config.members.len();
        let daemons = (0..size)
            .map(|member| start_daemon(config, is_booth, member, LeaseState::default(), member as u32))
            .collect();
        Self {
            network,
            config,
            is_booth,
            title,
            daemons,
            stored: vec![(LeaseState::default(), Duration::ZERO); size],
            events: VecDeque::from([(1, LeaseEvent::Grant { is_forced: false })]),
            holders: Vec::new(),
            last_term: 0,
            last_held: Duration::ZERO,
        }
    }

    /// Replaces a daemon that has stopped or started. The new one finds the stored state, less the time that has passed.
    fn restart(&mut self, node: u32) {
        let member = member_of(node);
        let (state, since) = &mut self.stored[member];
        // A node that has lost its power no longer holds the ticket.
        state.is_granted &= !self.network.down.contains(&node);
        let elapsed = self.network.local_duration(node, self.network.now - *since);
        let aged = LeaseState { left: state.left.saturating_sub(elapsed), ..*state };
        let seed = self.network.dice.below(u32::MAX);
        self.daemons[member] = start_daemon(self.config, self.is_booth, member, aged, seed);
    }

    /// Gives each running daemon a tick and the messages that arrive, and carries out the effects.
    fn deliver_events(&mut self) -> Result<(), ScenarioFinding> {
        self.events.extend((0..self.daemons.len()).map(|member| (node_of(member), LeaseEvent::Tick)));
        while let Some((from, to, message)) = self.network.receive() {
            self.events.push_back((to, LeaseEvent::Message(member_of(from), message)));
        }
        self.events.retain(|(node, _)| !self.network.down.contains(node));
        while let Some((node, event)) = self.events.pop_front() {
            let effects = self.daemons[member_of(node)](self.network.clock(node), event);
            for effect in effects {
                match effect {
                    LeaseEffect::Send(to, message) => self.network.send_datagram(node, node_of(to), message),
                    LeaseEffect::Check => {
                        self.events.push_back((node, LeaseEvent::Checked(self.network.is_healthy(node))));
                    }
                    LeaseEffect::Answer(_) => {}
                    LeaseEffect::Store(state) => self.store(node, state)?,
                }
            }
        }
        Ok(())
    }

    /// Stores the state of a node, and checks the grant if the node has just taken the ticket.
    fn store(&mut self, node: u32, state: LeaseState) -> Result<(), ScenarioFinding> {
        let (before, _) = std::mem::replace(&mut self.stored[member_of(node)], (state, self.network.now));
        if state.is_granted && !before.is_granted {
            self.network.note(format!("{node} holds the ticket in term {}", state.term));
            self.check_grant(node, state.term)?;
            self.holders.push(node);
        } else if before.is_granted && !state.is_granted {
            self.network.note(format!("{node} gives up the ticket"));
        }
        if state.is_granted {
            self.last_term = state.term;
        }
        Ok(())
    }

    /// Checks `one-holder` and `tokens-rise` for a node that has just taken the ticket.
    fn check_grant(&self, node: u32, term: u32) -> Result<(), ScenarioFinding> {
        // A second holder gets a property name of its own if it is a former holder that takes the
        // ticket back in a network without faults (docs/findings/splits.md).
        let takes_it_back = self.holders.contains(&node) && self.network.is_perfect();
        let property = if takes_it_back { "one-holder-after-reconnection" } else { "one-holder" };
        let is_alone = self.stored.iter().filter(|(state, _)| state.is_granted).count() == 1;
        self.network.require(is_alone, property, &self.title)?;
        self.network.require(self.is_booth || term > self.last_term, "tokens-rise", &self.title)
    }

    /// Checks that in a calm network, the ticket has not been without a holder for longer than `limit`.
    fn check_recovery(&mut self, limit: Duration) -> Result<(), ScenarioFinding> {
        if self.stored.iter().any(|(state, _)| state.is_granted) {
            self.last_held = self.network.now;
        }
        let Some((_, calm_since)) = &self.network.calm else { return Ok(()) };
        let is_in_time = self.network.now <= self.last_held.max(*calm_since) + limit;
        self.network.require(self.is_booth || is_in_time, "majority-gets-ticket", &self.title)
    }
}
