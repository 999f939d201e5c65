//! Draws sites and regressions, and checks that `--baseline` fails for each and names its place.
//!
//! The links are so slow that they set the pace, and not the processors. A campaign also keeps the processors busy.

use std::fs;
use std::panic::catch_unwind;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_peers::is_campaign;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::{Value, json};

use super::made_up::{HOSTS, IpoibShape, MadeUpHosts, MadeUpPort};

const LOOPS_PER_PROCESSOR: usize = 4;
const IP_MEGABITS: u32 = 40;
/// The number of hosts of the large site in a campaign.
const MANY_HOSTS: usize = 16;
/// The time by which each port delays a short message. One port with three times as much doubles a round trip.
const SHORT_NS: u32 = 1_000_000;
/// A lossy port loses one of this many packets.
const LOSES_ONE_IN: u32 = 25;
/// The verdict of a comparison that could not be measured. It is a miss, and the other comparisons go on.
const FAILED: &str = "failed";
/// The verdict of a comparison whose exit code contradicts its report.
const WRONG_CODE: &str = "wrong exit code";

#[derive(Clone, Copy, Debug)]
struct DrawnSite {
    hosts: usize,
    has_roce: bool,
    has_infiniband: bool,
    ip: &'static str,
    rdma: &'static str,
    replays_corosync: bool,
    has_lossy_neighbour: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Damage {
    Dead,
    Lossy,
    /// The rate falls to this percentage.
    Slower(u32),
    TwiceAsLate,
    /// The rate is a quarter for this many seconds in four.
    Flapping(u32),
    /// Half of the connections get a quarter of the rate.
    SlowMember,
    /// Half of the connections are twice as late.
    LateMember,
    /// Only IP packets of the size of corosync's messages are lost, so only a replay shows it.
    LosesMessages,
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
        has_lossy_neighbour: false,
    })
}

fn regressions(site: DrawnSite) -> impl Strategy<Value = Regression> {
    use Damage::{Dead, Flapping, LateMember, LosesMessages, Lossy, SlowMember, Slower, TwiceAsLate};
    use Extent::{Host, Port, Transport};

    let mut damages = vec![Dead, Lossy, Slower(50), Slower(85), TwiceAsLate];
    // A fault that comes and goes can spare every run by chance, which must not fail CI.
    if is_campaign() {
        damages.extend([Slower(85), Flapping(2), Flapping(3), SlowMember, SlowMember, LateMember]);
        damages.extend(if site.replays_corosync { &[LosesMessages; 3][..] } else { &[] });
    }
    let extents = select(vec![Host, Port, Transport { is_rdma: false }, Transport { is_rdma: true }]);
    (select(damages), extents, 0..48_usize, 0..2_usize)
        .prop_map(|(damage, extent, host, network)| Regression { damage, extent, host, network })
}

/// Returns the command that sets the rate of an interface.
fn shape_ip(interface: &str, megabits: u32) -> String {
    format!("tc qdisc replace dev {interface} root tbf rate {megabits}mbit burst 34k latency 40ms")
}

/// Makes an interface like a bond with a slow member. The source port chooses the member.
fn add_slow_member(hosts: &mut MadeUpHosts, host: usize, interface: &str) {
    hosts.prepare_on(host, &format!("tc qdisc replace dev {interface} root handle 1: htb default 1"));
    for (class, megabits) in [(1, IP_MEGABITS), (2, IP_MEGABITS / 4)] {
        let limit = format!("htb rate {megabits}mbit burst 34k cburst 34k quantum 34000");
        hosts.prepare_on(host, &format!("tc class add dev {interface} parent 1: classid 1:{class} {limit}"));
    }
    let chain = "add table ip f; add chain ip f o { type filter hook output priority 0; }";
    let rule = format!("oifname {interface} th sport & 2 == 2 meta priority set 1:2");
    hosts.prepare_on(host, &format!("nft '{chain}; add rule ip f o {rule}'"));
}

/// Sets a rate to a quarter for some seconds in four. `set_rate` returns the command for a divisor.
fn flap(hosts: &mut MadeUpHosts, host: usize, seconds: u32, set_rate: impl Fn(u32) -> String) {
    let [slow, sound] = [4, 1].map(set_rate);
    hosts.keep_running_on(host, &format!("{slow}; sleep {seconds}; {sound}; sleep {}", 4 - seconds));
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
        if self.has_lossy_neighbour {
            hosts.add_lossy_neighbour(0, networks.iter().filter_map(|(_, port)| *port));
        }
        fs::write(hosts.path("before.json"), baseline.to_string()).unwrap();

        let (report, code) = self.measure(&hosts, "--baseline before.json");

        let verdict = report["comparison"]["verdict"].as_str().unwrap().to_owned();
        let has_right_code = (code == Some(0)) == ["same", "better"].contains(&&verdict[..]);
        let verdict = if has_right_code { verdict } else { WRONG_CODE.to_owned() };
        let is_found = code == Some(1)
            && regression.is_some_and(|it| is_named(&report, HOSTS[it.host % self.hosts], &damaged));
        println!("{verdict}, named: {is_found}: {regression:?} on {self:?}");
        if !is_found && (regression.is_some() || code != Some(0)) {
            println!("{:#}\n{}", report["answer"]["reasons"], report["comparison"]["figures"][0]);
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
            let spares_rdma =
                self.extent == Extent::Transport { is_rdma: false } || self.damage == Damage::LosesMessages;
            let port = port.filter(|_| !spares_rdma);
            if self.extent != (Extent::Transport { is_rdma: true }) || port.is_none() {
                self.damage_ip(hosts, host, site.ip, interface);
                damaged.push(format!("({interface},"));
            }
            if let Some(port) = port {
                self.damage_rdma(hosts, host, site.rdma_bytes_per_s(), port);
                damaged.push(format!("({})", port.device));
            }
        }
        damaged
    }

    fn damage_rdma(self, hosts: &mut MadeUpHosts, host: usize, bytes_per_s: u32, port: MadeUpPort) {
        let (file, value) = match self.damage {
            Damage::Dead => ("is_dead", 1),
            Damage::Lossy | Damage::LosesMessages => ("loses_one_in", LOSES_ONE_IN),
            Damage::Slower(percent) => ("bytes_per_s", bytes_per_s / 100 * percent),
            Damage::TwiceAsLate => ("short_ns", 3 * SHORT_NS),
            Damage::SlowMember => ("slow_member", 1),
            Damage::LateMember => ("late_member", 1),
            Damage::Flapping(seconds) => {
                let file = format!("{}/{}/stand_in/bytes_per_s", HOSTS[host], port.folder());
                let set_rate =
                    |divisor| format!("echo {} >{file}.new; mv {file}.new {file}", bytes_per_s / divisor);
                return flap(hosts, host, seconds, set_rate);
            }
        };
        hosts.write_on(host, &format!("{}/stand_in/{file}", port.folder()), value);
    }

    fn damage_ip(self, hosts: &mut MadeUpHosts, host: usize, protocol: &str, interface: &str) {
        let only = if matches!(self.extent, Extent::Transport { .. }) {
            format!("meta l4proto {protocol}")
        } else {
            String::new()
        };
        let dead = format!("iifname {interface} {only}");
        let lossy = format!("{dead} numgen random mod {LOSES_ONE_IN} 0");
        let delays = format!("net/{interface}/short_ns");
        match self.damage {
            Damage::Dead => hosts.drop_on(host, &dead),
            Damage::Lossy => hosts.drop_on(host, &lossy),
            Damage::LosesMessages => hosts.drop_on(host, &format!("meta length 500-1500 {lossy}")),
            Damage::Slower(percent) => {
                hosts.prepare_on(host, &shape_ip(interface, IP_MEGABITS * percent / 100))
            }
            Damage::Flapping(seconds) => {
                flap(hosts, host, seconds, |divisor| shape_ip(interface, IP_MEGABITS / divisor))
            }
            Damage::SlowMember => add_slow_member(hosts, host, interface),
            Damage::TwiceAsLate => hosts.write_on(host, &delays, 3 * SHORT_NS),
            Damage::LateMember => hosts.write_on(host, &delays, format!("{SHORT_NS} {}", 3 * SHORT_NS)),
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
                || line.contains(&format!("the packets that {host} receives"))
                || (has_warning && line.contains("no longer connects"))
        });
        Vec::from_iter(lines)
    };
    blames(host).iter().any(|line| damaged.iter().any(|name| line.contains(name)))
        && HOSTS.iter().all(|other| *other == host || blames(other).is_empty())
}

/// Does each job in a thread of its own, because the benches mostly wait. Returns the results in order.
fn in_parallel<J: Sync, T: Send>(jobs: &[J], work: impl Fn(&J) -> T + Sync) -> Vec<T> {
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(jobs.iter().map(|job| scope.spawn(|| work(job))));
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

/// A site, with what is changed for each of its comparisons.
struct SiteTrials {
    site: DrawnSite,
    regressions: Vec<Option<Regression>>,
}

impl SiteTrials {
    /// Returns for each comparison whether it had a regression, and its result. The last unchanged one has a lossy neighbour.
    fn run(&self) -> Vec<(bool, (String, bool))> {
        let baseline = catch_unwind(|| self.site.baseline()).ok();
        println!("baseline measured: {}: {:?}", baseline.is_some(), self.site);
        let last_unchanged = self.regressions.iter().rposition(Option::is_none);
        let compare = |(index, regression): &(usize, Option<Regression>)| {
            let site = DrawnSite { has_lossy_neighbour: Some(*index) == last_unchanged, ..self.site };
            let result = baseline.as_ref().and_then(|it| catch_unwind(|| site.compare(it, *regression)).ok());
            if result.is_none() {
                println!("{FAILED}: {regression:?} on {site:?}");
            }
            (regression.is_some(), result.unwrap_or_else(|| (FAILED.to_owned(), false)))
        };
        let jobs = Vec::from_iter(self.regressions.iter().copied().enumerate());
        // A campaign has enough sites to fill the machine, but the large one would hold it up.
        let takes_turns = is_campaign() && self.site.hosts < MANY_HOSTS;
        if takes_turns { jobs.iter().map(compare).collect() } else { in_parallel(&jobs, compare) }
    }
}

pub(super) fn processors() -> usize {
    std::thread::available_parallelism().unwrap().get()
}

/// Threads that keep processors busy until they are dropped.
pub(super) struct BusyLoops(Arc<AtomicBool>);

impl BusyLoops {
    pub(super) fn start(count: usize) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        for _ in 0..count {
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
    let _loops = is_campaign().then(|| BusyLoops::start(LOOPS_PER_PROCESSOR * processors()));
    // PROPTEST_RNG_SEED draws other sites and regressions.
    let config = Config::default();
    let mut runner = if config.rng_seed == RngSeed::Random {
        TestRunner::deterministic()
    } else {
        TestRunner::new(config)
    };
    let mut sites = Vec::from_iter((0..site_count).map(|_| sites().new_tree(&mut runner).unwrap().current()));
    sites.iter_mut().step_by(3).for_each(|site| site.replays_corosync = true);
    let unchanged = |site| SiteTrials { site, regressions: vec![None; unchanged_count / site_count] };
    let mut trials = Vec::from_iter(sites.into_iter().map(unchanged));
    // The large site of a campaign stays unchanged. The stand-in for libibverbs has too few queue pairs for it.
    let mut large = is_campaign().then(|| trials.remove(1));
    if let Some(SiteTrials { site, .. }) = &mut large {
        *site = DrawnSite { hosts: MANY_HOSTS, has_roce: false, has_infiniband: false, ..*site };
    }
    for index in (0..trials.len()).cycle().take(worse_count) {
        let regression = regressions(trials[index].site).new_tree(&mut runner).unwrap().current();
        trials[index].regressions.insert(1, Some(regression));
    }
    trials.extend(large);

    let results = in_parallel(&trials, SiteTrials::run).concat();
    let [unchanged, worse] = &[false, true].map(|has_regression| {
        Vec::from_iter(results.iter().filter(|it| it.0 == has_regression).map(|it| it.1.clone()))
    });
    let count = |results: &[(String, bool)], wanted: &str| {
        results.iter().filter(|(verdict, _)| verdict == wanted).count()
    };
    let found = worse.iter().filter(|(_, is_found)| *is_found).count();
    for verdict in ["worse", "undecided", "same", "better", FAILED, WRONG_CODE] {
        println!(
            "{verdict}: {} with a regression, {} without",
            count(worse, verdict),
            count(unchanged, verdict)
        );
    }
    println!("{found} of {worse_count} regressions were named");
    assert_eq!([count(worse, "same"), count(worse, "better"), count(unchanged, "worse")], [0; 3]);
    let count_all = |verdict| count(worse, verdict) + count(unchanged, verdict);
    assert_eq!(count_all(WRONG_CODE), 0);
    assert!(is_campaign() || count_all(FAILED) == 0, "a site could not be measured");
    // Four draws are too few for a share of nine in ten.
    assert!(found * 10 >= worse_count * if is_campaign() { 9 } else { 5 });
    let passed = count(unchanged, "same") + count(unchanged, "better");
    assert!(!is_campaign() || passed * 10 >= unchanged_count * 9, "only {passed} unchanged runs have passed");
}
