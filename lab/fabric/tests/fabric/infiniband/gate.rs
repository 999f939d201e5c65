//! Draws sites and regressions, and checks that `--baseline` fails for each and names its place.
//!
//! The links are so slow that they set the pace, and not the processors. A campaign also keeps the processors busy.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use fencelab_peers::is_campaign;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::{Value, json};

use super::made_up::{HOSTS, IpoibShape, MadeUpHosts, MadeUpPort};

/// The benches mostly wait, so several run at a time.
const AT_ONCE: usize = 8;
const LOOPS_PER_PROCESSOR: usize = 4;
const IP_MEGABITS: u32 = 40;
/// The time by which each port delays a short message. One port with three times as much doubles a round trip.
const SHORT_NS: u32 = 1_000_000;
/// A lossy port loses one of this many packets.
const LOSES_ONE_IN: u32 = 25;

#[derive(Clone, Copy, Debug)]
struct DrawnSite {
    hosts: usize,
    has_roce: bool,
    has_infiniband: bool,
    ip: &'static str,
    rdma: &'static str,
    replays_corosync: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Damage {
    Dead,
    Lossy,
    HalfAsFast,
    TwiceAsLate,
}

/// What a regression strikes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Extent {
    /// All ports of one host.
    Host,
    /// IP and RDMA on one port of one host.
    Port,
    /// Only one transport on that port.
    Transport { is_rdma: bool },
}

#[derive(Clone, Copy, Debug)]
struct Regression {
    damage: Damage,
    extent: Extent,
    /// The host and its network. Both are taken modulo the numbers that the site has.
    host: usize,
    network: usize,
}

/// A network of a site: its interface, and the RDMA port below it.
type SiteNetwork = (String, Option<MadeUpPort>);

fn sites() -> impl Strategy<Value = DrawnSite> {
    let parts = (3..=4_usize, any::<[bool; 2]>(), select(&["udp", "tcp"]), select(&["rc", "ud"]));
    parts.prop_map(|(hosts, [has_roce, has_infiniband], ip, rdma)| DrawnSite {
        hosts,
        has_roce,
        has_infiniband,
        ip,
        rdma,
        replays_corosync: false,
    })
}

fn regressions() -> impl Strategy<Value = Regression> {
    use Damage::{Dead, HalfAsFast, Lossy, TwiceAsLate};
    use Extent::{Host, Port, Transport};

    let extents = select(vec![Host, Port, Transport { is_rdma: false }, Transport { is_rdma: true }]);
    (select(&[Dead, Lossy, HalfAsFast, TwiceAsLate]), extents, 0..12_usize, 0..2_usize)
        .prop_map(|(damage, extent, host, network)| Regression { damage, extent, host, network })
}

/// Returns the command that sets the rate of an interface.
fn shape_ip(interface: &str, megabits: u32) -> String {
    format!("tc qdisc replace dev {interface} root tbf rate {megabits}mbit burst 34k latency 40ms")
}

/// Returns a transcript in which two nodes of a ring of three send 120 messages.
fn corosync_traffic() -> String {
    let mut events = vec![
        json!({"transcript": "1.0", "device": {"vendor": "a", "model": "b"}, "link": {"protocol": "corosync", "transport": "udp"}}),
        json!({"t": 0.0, "s": 1, "from": "agent", "totem": {"type": "token", "node": 3, "to": 1}}),
    ];
    for seq in 0..120 {
        let message = json!({"type": "mcast", "node": 1 + seq % 2, "ring": "1.8", "seq": seq, "bytes": 500});
        events.push(json!({"t": f64::from(seq) / 200.0, "s": 1, "from": "agent", "totem": message}));
    }
    events.iter().map(|event| format!("{event}\n")).collect()
}

impl DrawnSite {
    /// A stream of RC begins with 4 MiB, so it gets a faster wire.
    fn rdma_bytes_per_s(self) -> u32 {
        if self.rdma == "rc" { 20_000_000 } else { 5_000_000 }
    }

    fn build(self) -> (MadeUpHosts, Vec<SiteNetwork>) {
        let mut hosts = MadeUpHosts::with_count(self.hosts);
        let mut networks = vec![(String::from("eth0"), self.has_roce.then(|| hosts.add_roce("mlx5_1")))];
        if self.has_infiniband {
            let port = hosts.add_port("mlx5_0", 1, "InfiniBand");
            networks.push((hosts.add_ipoib(port, IpoibShape::Plain), Some(port)));
        }

        for (index, (interface, port)) in networks.iter().enumerate() {
            hosts.write_all(
                &format!("net/{interface}"),
                &[("mtu", "33000"), ("short_ns", &SHORT_NS.to_string())],
            );
            hosts.delay_ip(index, &format!("net/{interface}/short_ns"));
            hosts.prepare(&shape_ip(interface, IP_MEGABITS));
            let Some(port) = port else { continue };
            let files = [
                ("stand_in/bytes_per_s", &self.rdma_bytes_per_s().to_string()[..]),
                ("stand_in/short_ns", &SHORT_NS.to_string()),
                ("hw_counters/packet_seq_err", "0"),
            ];
            hosts.write_all(&port.folder(), &files);
        }
        fs::write(hosts.path("ring.jsonl"), corosync_traffic()).unwrap();
        (hosts, networks)
    }

    /// Runs the bench, and returns its report and its exit code.
    fn measure(self, hosts: &MadeUpHosts, more: &str) -> (Value, Option<i32>) {
        let load = if self.replays_corosync { "rings --load ring.jsonl" } else { "pairs --sizes 1K" };
        let rdma = if self.has_roce || self.has_infiniband { self.rdma } else { self.ip };
        let ran = hosts.bench(&format!(
            "--transport {},{rdma} --parts {load} --waiting events --seconds 0.1 --iterations 20 --warm-up 0 --json now.json {more}",
            self.ip
        ));
        let report = fs::read(hosts.path("now.json")).unwrap_or_else(|_| panic!("{self:?}: {}", ran.text()));
        (serde_json::from_slice(&report).unwrap(), ran.code)
    }

    fn baseline(self) -> Value {
        let (report, code) = self.measure(&self.build().0, "");
        assert_eq!(code, Some(0), "{self:?}: {:#}", report["answer"]);
        report
    }

    /// Compares the site with its baseline. Returns the verdict, and whether it is WORSE and names the regression.
    fn compare(self, baseline: &Value, regression: Option<Regression>) -> (String, bool) {
        let (mut hosts, networks) = self.build();
        let damaged = regression.map_or_else(Vec::new, |it| it.apply(self, &mut hosts, &networks));
        fs::write(hosts.path("before.json"), baseline.to_string()).unwrap();

        let (report, code) = self.measure(&hosts, "--baseline before.json");

        let verdict = report["comparison"]["verdict"].as_str().unwrap().to_owned();
        assert_eq!(code == Some(0), ["same", "better"].contains(&&verdict[..]), "{:#}", report["answer"]);
        let is_found = code == Some(1)
            && regression.is_some_and(|it| is_named(&report, HOSTS[it.host % self.hosts], &damaged));
        println!("{verdict}, named: {is_found}: {regression:?} on {self:?}");
        if !is_found && verdict != "same" {
            println!("{:#}", report["answer"]["reasons"]);
        }
        (verdict, is_found)
    }
}

impl Regression {
    /// Damages the hosts, and returns a part of the name of each transport that suffers.
    fn apply(self, site: DrawnSite, hosts: &mut MadeUpHosts, networks: &[SiteNetwork]) -> Vec<String> {
        let host = self.host % site.hosts;
        let struck = if self.extent == Extent::Host {
            networks
        } else {
            &networks[self.network % networks.len()..][..1]
        };
        let mut damaged = Vec::new();
        for (interface, port) in struck {
            if self.extent != (Extent::Transport { is_rdma: true }) || port.is_none() {
                self.damage_ip(hosts, host, site.ip, interface);
                damaged.push(format!("({interface},"));
            }
            if let Some(port) = port.filter(|_| self.extent != Extent::Transport { is_rdma: false }) {
                let (file, value) = match self.damage {
                    Damage::Dead => ("is_dead", 1),
                    Damage::Lossy => ("loses_one_in", LOSES_ONE_IN),
                    Damage::HalfAsFast => ("bytes_per_s", site.rdma_bytes_per_s() / 2),
                    Damage::TwiceAsLate => ("short_ns", 3 * SHORT_NS),
                };
                hosts.write_on(host, &format!("{}/stand_in/{file}", port.folder()), value);
                damaged.push(format!("({})", port.device));
            }
        }
        damaged
    }

    fn damage_ip(self, hosts: &mut MadeUpHosts, host: usize, protocol: &str, interface: &str) {
        let only = if matches!(self.extent, Extent::Transport { .. }) {
            format!("meta l4proto {protocol}")
        } else {
            String::new()
        };
        let drop = |which: &str| {
            format!(
                "nft 'add table ip f; add chain ip f i {{ type filter hook input priority 0; }}; add rule ip f i iifname {interface} {only} {which} drop'"
            )
        };
        match self.damage {
            Damage::Dead => hosts.prepare_on(host, &drop("")),
            Damage::Lossy => hosts.prepare_on(host, &drop(&format!("numgen random mod {LOSES_ONE_IN} 0"))),
            Damage::HalfAsFast => hosts.prepare_on(host, &shape_ip(interface, IP_MEGABITS / 2)),
            Damage::TwiceAsLate => hosts.write_on(host, &format!("net/{interface}/short_ns"), 3 * SHORT_NS),
        }
    }
}

/// Returns whether the answer names the host together with a damaged transport, and blames no other host.
fn is_named(report: &Value, host: &str, damaged: &[String]) -> bool {
    let reasons =
        Vec::from_iter(report["answer"]["reasons"].as_array().unwrap().iter().filter_map(Value::as_str));
    let blames = |host: &str| {
        let has_warning =
            reasons.iter().any(|line| line.starts_with(&format!("New since the baseline: {host}:")));
        let lines = reasons.iter().filter(|line| {
            line.contains(&format!("on every link of {host}"))
                || (has_warning && line.contains("no longer connects"))
        });
        Vec::from_iter(lines)
    };
    blames(host).iter().any(|line| damaged.iter().any(|name| line.contains(name)))
        && HOSTS.iter().all(|other| *other == host || blames(other).is_empty())
}

/// Does the jobs with several threads, and returns their results in order.
fn in_parallel<J: Sync, T: Send>(jobs: &[J], work: impl Fn(&J) -> T + Sync) -> Vec<T> {
    let next = AtomicUsize::new(0);
    let worker = || {
        let indexes = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        Vec::from_iter(indexes.map_while(|index| Some((index, work(jobs.get(index)?)))))
    };
    let mut results: Vec<_> = std::thread::scope(|scope| {
        let threads = Vec::from_iter((0..AT_ONCE).map(|_| scope.spawn(worker)));
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}

/// Threads that keep every processor busy until they are dropped.
struct BusyLoops(Arc<AtomicBool>);

impl BusyLoops {
    fn start() -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        for _ in 0..LOOPS_PER_PROCESSOR * std::thread::available_parallelism().unwrap().get() {
            let is_over = Arc::clone(&is_over);
            std::thread::spawn(move || {
                while !is_over.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        }
        Self(is_over)
    }
}

impl Drop for BusyLoops {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[test]
fn the_gate_fails_for_regressions_and_only_for_them() {
    let (site_count, worse_count, unchanged_count) = if is_campaign() { (10, 40, 20) } else { (2, 4, 2) };
    let _loops = is_campaign().then(BusyLoops::start);
    // PROPTEST_RNG_SEED draws other sites and regressions.
    let config = Config::default();
    let mut runner = if config.rng_seed == RngSeed::Random {
        TestRunner::deterministic()
    } else {
        TestRunner::new(config)
    };
    let mut sites = Vec::from_iter((0..site_count).map(|_| sites().new_tree(&mut runner).unwrap().current()));
    sites.iter_mut().step_by(3).for_each(|site| site.replays_corosync = true);
    let mut draws = Vec::from_iter(
        (0..worse_count).map(|_| Some(regressions().new_tree(&mut runner).unwrap().current())),
    );
    draws.splice(..0, vec![None; unchanged_count]);

    let baselines = in_parallel(&sites, |site| site.baseline());
    let jobs = Vec::from_iter(draws.into_iter().zip(sites.iter().zip(&baselines).cycle()));
    let results = in_parallel(&jobs, |(regression, (site, baseline))| site.compare(baseline, *regression));

    let (unchanged, worse) = results.split_at(unchanged_count);
    let count = |results: &[(String, bool)], wanted: &str| {
        results.iter().filter(|(verdict, _)| verdict == wanted).count()
    };
    let found = worse.iter().filter(|(_, is_found)| *is_found).count();
    for verdict in ["worse", "undecided", "same", "better"] {
        println!(
            "{verdict}: {} with a regression, {} without",
            count(worse, verdict),
            count(unchanged, verdict)
        );
    }
    println!("{found} of {worse_count} regressions were named");
    assert_eq!([count(worse, "same"), count(worse, "better"), count(unchanged, "worse")], [0; 3]);
    // Four draws are too few for a share of nine in ten.
    assert!(found * 10 >= worse_count * if is_campaign() { 9 } else { 5 });
    let passed = count(unchanged, "same") + count(unchanged, "better");
    assert!(!is_campaign() || passed * 10 >= unchanged_count * 9, "only {passed} unchanged runs have passed");
}
