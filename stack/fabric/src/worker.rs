//! The process of one node, which carries out the orders of a benchmark on one transport at a time.

use std::io::{BufRead, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::process::parent_id;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use crate::attachment::RdmaAttachment;
use crate::interface;
use crate::load::{self, LoadControl, ReplayRun};
use crate::measure::{self, MachineCpuTime, PortCounters, ProcessorAccount, ProcessorBinding};
use crate::member::{RingMember, UnlinkedMember};
use crate::order::{NodeAnswer, NodeOrder, REVISION};
use crate::survey::HostSurvey;
use crate::transport::verbs::OneSidedEnd;
use crate::transport::{
    DeliveryGuarantees, EndpointOptions, Error, NodeId, TcpBundle, Transport, TransportKind, TransportLimits,
    socket,
};

/// Carries out the orders from `orders` until that ends, and writes to `answers`. `ip` is the default address
/// for transports.
///
/// # Errors
/// `answers` cannot be written to.
pub fn work(
    orders: impl BufRead + Send + 'static,
    mut answers: impl Write,
    ip: Option<IpAddr>,
) -> std::io::Result<()> {
    let (sender, receiver) = channel();
    // A thread reads the orders, so that `Stop` and `Cut` reach a load while it runs. Every other order is queued
    // with new flags, so these two apply only to the last order before them.
    std::thread::spawn(move || {
        let mut control = Arc::new(LoadControl::default());
        for line in orders.lines() {
            let Ok(line) = line else { break };
            let order = serde_json::from_str::<NodeOrder>(&line);
            match order {
                Ok(NodeOrder::Stop) => control.stop(),
                Ok(NodeOrder::Cut(is_cut)) => control.cut(is_cut),
                order => {
                    control = Arc::new(LoadControl::default());
                    let order = order.map_err(|error| format!("invalid command: {error}"));
                    if sender.send((order, Arc::clone(&control))).is_err() {
                        break;
                    }
                }
            }
        }
        control.stop();
    });
    NodeWorker {
        ip: ip.unwrap_or(Ipv4Addr::LOCALHOST.into()),
        wire: IpWire::Unknown,
        opened: None,
        member: None,
        one_sided: None,
        bundle: None,
        binding: ProcessorBinding::of_this_thread(),
        replay: None,
    }
    .run(&receiver, &mut answers)
}

/// An order, or the reason why it is invalid, with the flags that control its load.
type QueuedOrder = (Result<NodeOrder, String>, Arc<LoadControl>);

/// The state of a node: its default address, and its transport before or after linking.
struct NodeWorker {
    ip: IpAddr,
    wire: IpWire,
    opened: Option<UnlinkedMember>,
    member: Option<RingMember>,
    one_sided: Option<OneSidedEnd>,
    bundle: Option<TcpBundle>,
    binding: ProcessorBinding,
    replay: Option<ReplayRun>,
}

impl NodeWorker {
    fn run(&mut self, orders: &Receiver<QueuedOrder>, answers: &mut impl Write) -> std::io::Result<()> {
        let mut write_error = None;
        for (order, control) in orders {
            let mut send_answer = |answer: &NodeAnswer| {
                let line = serde_json::to_string(answer).unwrap_or_default();
                if let Err(error) = writeln!(answers, "{line}").and_then(|()| answers.flush()) {
                    // The benchmark has gone.
                    control.stop();
                    write_error = Some(error);
                }
            };
            let result = order
                .map_err(Error::Unfit)
                .and_then(|order| self.handle_order(order, &control, &mut send_answer));
            send_answer(&result.unwrap_or_else(|error| match error {
                Error::NoDevice(why) => NodeAnswer::NoDevice(why),
                error => NodeAnswer::Failed(error.to_string()),
            }));
            if let Some(error) = write_error {
                return Err(error);
            }
        }
        Ok(())
    }

    fn handle_order(
        &mut self,
        order: NodeOrder,
        control: &LoadControl,
        send_answer: &mut dyn FnMut(&NodeAnswer),
    ) -> Result<NodeAnswer, Error> {
        match order {
            NodeOrder::Open {
                kind,
                ip,
                binds,
                nodes,
                message,
                waiting,
                device,
                port,
                priority,
                queue_pairs,
                memory_order,
                connections,
            } => {
                (self.opened, self.member, self.one_sided, self.bundle) = (None, None, None, None);
                let ip = ip.unwrap_or(self.ip);
                self.wire = if binds { IpWire::find(ip) } else { IpWire::Unknown };
                let interface = self.wire.bound_interface();
                let options =
                    EndpointOptions { ip, interface, nodes, message, waiting, device, port, priority };
                self.binding.move_near(adapter(kind, &options).as_deref());
                measure::prepare();

                let (address, endpoint) = if let Some(count) = queue_pairs {
                    let end = self.one_sided.insert(OneSidedEnd::open(&options, count, memory_order)?);
                    (end.address(), Some(end.endpoint()))
                } else if let Some(count) = connections {
                    let (bundle, address) = TcpBundle::open(&options, count)?;
                    self.bundle = Some(bundle);
                    (address, None)
                } else {
                    let opened = self.opened.insert(UnlinkedMember::open(kind, &options)?);
                    (opened.address(), opened.endpoint())
                };
                let rdma_port = endpoint.as_ref().map(|end| (end.device.as_str(), end.port));
                let environment = Box::new(measure::environment(ip).with_port_counters(rdma_port));
                Ok(NodeAnswer::Opened {
                    address,
                    device: endpoint.as_ref().map(|endpoint| endpoint.device.clone()),
                    endpoint,
                    environment,
                    work: MachineCpuTime::read(parent_id()),
                    revision: REVISION,
                })
            }
            NodeOrder::Link { own, addresses } => self.link(own, &addresses),
            NodeOrder::Survey => Ok(NodeAnswer::Surveyed(Box::new(HostSurvey::of_this_host(self.ip)))),
            NodeOrder::Clock => Ok(NodeAnswer::Clock(measure::now())),
            NodeOrder::CompareClocks(load) => {
                Ok(NodeAnswer::ClocksCompared(load::compare_clocks(self.transport()?, load, control)?))
            }
            NodeOrder::ReadProcessors => Ok(NodeAnswer::Processors(ProcessorAccount::read())),
            NodeOrder::ReadPorts(names) => Ok(NodeAnswer::Ports(PortCounters::read_named(names))),
            NodeOrder::PingPong(load) => {
                let result = load::ping_pong(self.transport()?, &load, control)?;
                Ok(NodeAnswer::PingPong(Box::new(result)))
            }
            NodeOrder::Stream(load) => {
                if load.announces {
                    send_answer(&NodeAnswer::Done(measure::now()));
                }
                let result = match &self.bundle {
                    Some(bundle) => load::parallel_stream(bundle, &load, control),
                    None => load::stream(self.transport()?, &load, control),
                };
                Ok(NodeAnswer::Stream(Box::new(result?)))
            }
            NodeOrder::OneSided(load) => {
                let end = self.one_sided.as_mut().ok_or_else(|| unfit("no queue pairs are open"))?;
                Ok(NodeAnswer::OneSided(Box::new(load::one_sided(end, &load, control)?)))
            }
            NodeOrder::Locks(load) => {
                let mut report = |result| send_answer(&NodeAnswer::Locks(Box::new(result)));
                load::run_locks(self.transport()?, &load, control, &mut report)?;
                Ok(NodeAnswer::Stopped(None))
            }
            NodeOrder::Ring(load) => {
                let status = self
                    .linked()?
                    .run_ring(&load, control, &mut |event| send_answer(&NodeAnswer::Ring(event)));
                Ok(NodeAnswer::Stopped(status?.map(Box::new)))
            }
            NodeOrder::PrepareReplay(load) => {
                self.replay = Some(ReplayRun::new(&load));
                Ok(NodeAnswer::Done(measure::now()))
            }
            NodeOrder::Replay(start) => {
                let replay = self.replay.take().ok_or_else(|| unfit("no replay is prepared"))?;
                let result = replay.run(self.transport()?, start, control, &mut |event| {
                    send_answer(&NodeAnswer::Replay(event))
                })?;
                Ok(NodeAnswer::Replayed(Box::new(result)))
            }
            NodeOrder::Stop | NodeOrder::Cut(_) | NodeOrder::Kill | NodeOrder::Freeze | NodeOrder::Thaw => {
                Err(unfit("the node's worker process cannot handle this command"))
            }
        }
    }

    fn link(&mut self, own: NodeId, addresses: &[String]) -> Result<NodeAnswer, Error> {
        let keeps_to_interface = self.wire.is_used_for(own, addresses);
        if let Some(opened) = self.opened.take() {
            let (limits, guarantees) = self.member.insert(opened.link(own, addresses)?).capabilities();
            return Ok(NodeAnswer::Linked { limits, guarantees, keeps_to_interface });
        }

        // There are two nodes, so the peer of node 0 is 1, and that of node 1 is 0.
        let peer = addresses.get(usize::from(own == 0)).ok_or_else(|| unfit("there is no peer"))?;
        let limits = match (&mut self.one_sided, &mut self.bundle) {
            (Some(end), _) => end.connect(peer)?,
            (None, Some(bundle)) => {
                bundle.connect(own, peer)?;
                // The connections carry bytes, and no messages.
                TransportLimits { message: 0, piece: None, inline: 0 }
            }
            (None, None) => return Err(unfit("no transport is open")),
        };
        let guarantees = DeliveryGuarantees { reliable: true, ordered: true, multicast: false };
        Ok(NodeAnswer::Linked { limits, guarantees, keeps_to_interface })
    }

    fn linked(&mut self) -> Result<&mut RingMember, Error> {
        self.member.as_mut().ok_or_else(|| unfit("no transport is connected"))
    }

    fn transport(&mut self) -> Result<&mut dyn Transport, Error> {
        self.linked()?.transport()
    }
}

/// What keeps a node's IP packets on the interface that has its address.
enum IpWire {
    /// Nothing does.
    Unknown,
    /// The address is of loopback, so there is no other way.
    Loopback,
    /// The sockets are bound to this interface.
    Bound(String),
    /// The kernel refuses to bind them, so the routes decide.
    Routed(IpAddr, String),
}

impl IpWire {
    fn find(ip: IpAddr) -> Self {
        if ip.is_loopback() {
            return Self::Loopback;
        }
        match interface::name_with_address(ip) {
            Some(name) if socket::can_bind(ip, &name) => Self::Bound(name),
            Some(name) => Self::Routed(ip, name),
            None => Self::Unknown,
        }
    }

    fn bound_interface(&self) -> Option<String> {
        if let Self::Bound(name) = self { Some(name.clone()) } else { None }
    }

    /// Returns whether the packets to all other nodes use the interface.
    fn is_used_for(&self, own: NodeId, addresses: &[String]) -> bool {
        let Self::Routed(ip, name) = self else { return !matches!(self, Self::Unknown) };
        let mut peers = addresses.iter().enumerate().filter(|(node, _)| *node != own);
        peers.all(|(_, peer)| {
            peer.parse::<SocketAddr>()
                .is_ok_and(|peer| socket::routed_interface(*ip, peer.ip()).as_ref() == Some(name))
        })
    }
}

/// Returns the RDMA device through which a transport will go. For IP, it is the one below the interface.
fn adapter(kind: TransportKind, options: &EndpointOptions) -> Option<String> {
    if kind.is_rdma() && options.device.is_some() {
        return options.device.clone();
    }
    let interface = interface::name_with_address(options.ip)?;
    Some(RdmaAttachment::of_interface(Path::new("/"), &interface)?.device)
}

fn unfit(words: &str) -> Error {
    Error::Unfit(words.to_owned())
}
