//! Draws hosts and the true factor between RDMA and IPoIB, and checks the headline.

use fencelab_peers::is_campaign;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;

use super::made_up::{FIRST_IPOIB, IpoibShape, MadeUpHosts};

/// The rate of the faster side, in Mbit/s. It is so low that the processors do not matter.
const FAST: f64 = 160.0;
/// The benches mostly wait, so several run at a time.
const AT_ONCE: usize = 4;
const OPTIONS: &str = "--waiting events --parts pairs --sizes 32K --seconds 0.15 --iterations 1";

/// What else the hosts have beside the port with IPoIB.
#[derive(Clone, Copy, Debug)]
enum OtherPort {
    Unplugged,
    WithoutIp,
    WithIpoib,
}

#[derive(Clone, Copy, Debug)]
enum EthernetCard {
    Plain,
    Roce,
    Iwarp,
}

#[derive(Clone, Debug)]
struct DrawnHosts {
    /// How many times the bandwidth of IPoIB that of RDMA is.
    factor: f64,
    shape: IpoibShape,
    /// Another port of the same adapter, and the number of the one with IPoIB.
    second_port: Option<(OtherPort, u8)>,
    second_adapter: Option<OtherPort>,
    ethernet: EthernetCard,
    is_ssh_slow: bool,
    names_transports: bool,
}

fn drawn_hosts() -> impl Strategy<Value = DrawnHosts> {
    use prop::{option, sample::select};

    let other = || select(&[OtherPort::Unplugged, OtherPort::WithoutIp, OtherPort::WithIpoib]);
    let parts = (
        select(&[0.25, 0.5, 0.75, 1.0, 1.4, 2.0, 2.5, 4.0]),
        select(&[IpoibShape::Plain, IpoibShape::Child, IpoibShape::Bond]),
        option::of((other(), 1..=2_u8)),
        option::of(other()),
        select(&[EthernetCard::Plain, EthernetCard::Roce, EthernetCard::Iwarp]),
        any::<(bool, bool)>(),
    );
    parts.prop_map(
        |(factor, shape, second_port, second_adapter, ethernet, (is_ssh_slow, names_transports))| {
            DrawnHosts { factor, shape, second_port, second_adapter, ethernet, is_ssh_slow, names_transports }
        },
    )
}

impl DrawnHosts {
    /// Returns the hosts. Every other link has the opposite result, so an answer about one of those is false.
    fn build(&self) -> MadeUpHosts {
        let (rdma, ip) = (FAST * self.factor.min(1.0), FAST / self.factor.max(1.0));
        let (other_rdma, other_ip) = if self.factor >= 1.0 { (FAST / 3.0, FAST) } else { (FAST, FAST / 3.0) };
        let mut hosts = MadeUpHosts::new();
        hosts.limit_ip("eth0", other_ip);

        let number = self.second_port.map_or(1, |(_, number)| number);
        let port = hosts.add_port("mlx5_1", number, "InfiniBand");
        let interface = hosts.add_ipoib(port, self.shape);
        hosts.limit_rdma(port, rdma);
        hosts.limit_ip(&interface, ip);

        let others = [
            (self.second_port.map(|(other, _)| other), "mlx5_1", 3 - number),
            (self.second_adapter, "mlx5_0", 1),
        ];
        for (other, device, number) in others {
            let Some(other) = other else { continue };
            let port = hosts.add_port(device, number, "InfiniBand");
            hosts.limit_rdma(port, other_rdma);
            match other {
                OtherPort::Unplugged => hosts.unplug(port),
                OtherPort::WithoutIp => {}
                OtherPort::WithIpoib => {
                    let interface = hosts.add_ipoib(port, IpoibShape::Plain);
                    hosts.limit_ip(&interface, other_ip);
                }
            }
        }

        let card = match self.ethernet {
            EthernetCard::Plain => None,
            EthernetCard::Roce => Some(hosts.add_roce("bnxt_re0")),
            EthernetCard::Iwarp => Some(hosts.add_iwarp("irdma0")),
        };
        card.into_iter().for_each(|card| hosts.limit_rdma(card, other_rdma));
        if self.is_ssh_slow {
            hosts.delay_orders();
        }
        hosts
    }

    /// Runs the bench, and returns whether its headline has decided. It must not be false.
    fn is_answered(&self) -> bool {
        let transports = if self.names_transports { "--transport rc,ipoib" } else { "" };
        let (report, text) = self.build().measure(&format!("{OPTIONS} {transports}"), 0);
        let headline = report["answer"]["what"].as_str().unwrap();
        println!("{:.2}: {headline}", self.factor);

        let truth = match self.factor {
            ..1.0 => &["worse", "no gain", "the same"][..],
            1.0 => &["no gain", "the same"],
            _ => &["better"],
        };
        let clause = headline.split(';').find(|clause| clause.contains("bandwidth")).unwrap_or(headline);
        let is_true = truth.iter().any(|words| clause.contains(words));
        let is_about_ipoib = headline.starts_with("Compared with IPoIB")
            && report["answer"]["reasons"][0].as_str().unwrap().contains(FIRST_IPOIB);
        assert!(is_about_ipoib && (is_true || clause.contains("is unknown")), "{self:?}\n{text}");
        is_true
    }
}

/// A busy machine can slow one side by a little. So only the campaign, which has the machine to itself, draws close factors.
#[test]
fn the_headline_is_true_or_unknown() {
    let is_clear = |drawn: &DrawnHosts| drawn.factor >= 2.0 || drawn.factor <= 0.5;
    let strategy = drawn_hosts().prop_filter("a close factor", |drawn| is_campaign() || is_clear(drawn));
    let mut runner = TestRunner::deterministic();
    let count = if is_campaign() { 100 } else { AT_ONCE };
    let draws = Vec::from_iter((0..count).map(|_| strategy.new_tree(&mut runner).unwrap().current()));

    let answered: Vec<bool> = std::thread::scope(|scope| {
        let start = |part: &[DrawnHosts]| {
            let part = part.to_vec();
            scope.spawn(move || Vec::from_iter(part.iter().map(DrawnHosts::is_answered)))
        };
        let threads = Vec::from_iter(draws.chunks(count / AT_ONCE).map(start));
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });

    let clear = Vec::from_iter(draws.iter().zip(answered).filter(|(drawn, _)| is_clear(drawn)));
    let found = clear.iter().filter(|(_, is_answered)| *is_answered).count();
    println!("{found} of the {} factors of 2 or more were found", clear.len());
    // Four draws are too few for a share of nine in ten.
    assert!(found * 10 >= clear.len() * if is_campaign() { 9 } else { 5 });
}
