//! booth's configuration file.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail, ensure};

/// A site or an arbitrator.
#[derive(Clone, Debug)]
pub struct Member {
    /// Its address.
    pub address: IpAddr,
    /// Whether it can hold tickets.
    pub is_site: bool,
}

impl Member {
    /// Returns its number in messages and in the CIB.
    #[must_use]
    pub fn id(&self) -> u32 {
        let sum = match self.address {
            IpAddr::V4(address) => crc32fast::hash(&address.octets()),
            IpAddr::V6(address) => crc32fast::hash(&address.octets()),
        };
        sum & 0x7fff_ffff
    }
}

/// What an attribute must be for a site to get a ticket.
#[derive(Clone, Debug)]
pub(crate) struct Prerequisite {
    pub(crate) is_for_administrator: bool,
    pub(crate) name: String,
    pub(crate) is_equal: bool,
    pub(crate) value: String,
}

/// The options of one ticket.
#[derive(Clone, Debug, Default)]
pub struct Ticket {
    /// Its name.
    pub name: String,
    /// How long a lease lasts.
    pub expire: Duration,
    /// How long others wait after the end of a lease.
    pub acquire_after: Duration,
    /// How long to wait for an answer.
    pub timeout: Duration,
    /// How often to repeat a request.
    pub retries: u32,
    /// The program or folder that is asked before each grant and renewal, with its arguments.
    pub handler: Vec<String>,
    /// Whether only an administrator moves it.
    pub is_manual: bool,
    renewal: Option<Duration>,
    pub(crate) prerequisites: Vec<Prerequisite>,
}

impl Ticket {
    /// Returns the time between renewals.
    #[must_use]
    pub fn renewal(&self) -> Duration {
        self.renewal.unwrap_or(self.expire / 2)
    }

    /// Returns for how long the holder uses a lease. The rest allows for different clocks, rounding, and writing the CIB.
    #[must_use]
    pub fn hold(&self) -> Duration {
        self.expire - (self.expire / 10).max(Duration::from_secs(1))
    }
}

/// The whole file.
#[derive(Clone, Debug)]
pub struct Config {
    /// The port for UDP and TCP.
    pub port: u16,
    /// The file with the shared key.
    pub authfile: Option<PathBuf>,
    /// How old a signed message may be.
    pub skew_max: Duration,
    /// The sites and arbitrators.
    pub members: Vec<Member>,
    /// The tickets.
    pub tickets: Vec<Ticket>,
    /// Messages count in seconds, unless a time in the file needs milliseconds.
    pub(crate) unit: Duration,
}

const DEFAULTS: &str = "__defaults__";

impl Config {
    /// Reads a file. `resolve` looks up host names.
    ///
    /// # Errors
    /// An option is unknown or wrong.
    pub fn parse(text: &str, resolve: impl Fn(&str) -> Option<IpAddr>) -> anyhow::Result<Self> {
        let seconds = Duration::from_secs;
        let defaults = Ticket { expire: seconds(600), timeout: seconds(5), retries: 10, ..Ticket::default() };
        let mut config = Self {
            port: 9929,
            authfile: None,
            skew_max: seconds(600),
            members: Vec::new(),
            tickets: vec![defaults],
            unit: seconds(1),
        };
        for (number, line) in (1..)
            .zip(text.lines().map(str::trim))
            .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
        {
            config.read(line, &resolve).with_context(|| format!("line {number}"))?;
        }
        config.tickets.remove(0);
        ensure!(
            (2..=16).contains(&config.members.len()),
            "there must be 2 to 16 lines with `site` or `arbitrator`"
        );
        for ticket in &config.tickets {
            let name = &ticket.name;
            ensure!(
                ticket.expire >= seconds(3) && !ticket.timeout.is_zero(),
                "ticket {name}: expire must be 3 s or more, and timeout more than 0"
            );
            ensure!(
                ticket.timeout * (ticket.retries + 1) < ticket.renewal(),
                "ticket {name}: timeout * (retries + 1) must be less than renewal-freq, which is half of expire by default"
            );
        }
        Ok(config)
    }

    fn read(&mut self, line: &str, resolve: impl Fn(&str) -> Option<IpAddr>) -> anyhow::Result<()> {
        let (key, value) =
            line.split_once('=').context("expected `name = value`; a comment starts with `#`")?;
        let (key, value) = (key.trim(), value.trim());
        let value = match value.chars().next() {
            Some(quote @ ('"' | '\'')) => {
                value[1..].split_once(quote).context("the closing quote is missing")?.0
            }
            _ => value.split('#').next().unwrap_or_default().trim(),
        };
        let mut time = || {
            let (number, ms) = value.strip_suffix("ms").map_or((value, 1000), |number| (number, 1));
            let time = Duration::from_millis(ms)
                * number.parse().ok().with_context(|| format!("write {key} in seconds, or like `500ms`"))?;
            if time.subsec_millis() > 0 {
                self.unit = Duration::from_millis(1);
            }
            anyhow::Ok(time)
        };
        let last = self.tickets.len() - 1;
        let ticket = &mut self.tickets[last];
        match key {
            "transport" => ensure!(value.eq_ignore_ascii_case("udp"), "the transport must be UDP"),
            "port" => self.port = value.parse().context("the port must be a number below 65536")?,
            "authfile" => self.authfile = Some(value.into()),
            "maxtimeskew" => self.skew_max = time()?,
            "site" | "arbitrator" => {
                let address = value
                    .parse()
                    .ok()
                    .or_else(|| resolve(value))
                    .with_context(|| format!("{value:?} is no address or known host"))?;
                let member = Member { address, is_site: key == "site" };
                ensure!(
                    self.members.iter().all(|other| other.id() != member.id()),
                    "{value} is listed twice"
                );
                self.members.push(member);
            }
            "ticket" if value == DEFAULTS => ensure!(last == 0, "{DEFAULTS} must be the first ticket"),
            "ticket" => {
                let is_plain =
                    value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_/".contains(&byte));
                ensure!(
                    is_plain && (1..64).contains(&value.len()),
                    "the name of a ticket has 1 to 63 letters, digits, `-`, `_` or `/`"
                );
                ensure!(self.tickets.iter().all(|other| other.name != value), "{value} is listed twice");
                self.tickets.push(Ticket { name: value.to_owned(), ..self.tickets[0].clone() });
            }
            "expire" => ticket.expire = time()?,
            "timeout" => ticket.timeout = time()?,
            "renewal-freq" => ticket.renewal = Some(time()?),
            "acquire-after" => ticket.acquire_after = time()?,
            "retries" => {
                ticket.retries = value
                    .parse()
                    .ok()
                    .filter(|n| (3..=100).contains(n))
                    .context("retries must be 3 to 100")?
            }
            "before-acquire-handler" => {
                ticket.handler = value.split_whitespace().map(str::to_owned).collect()
            }
            "mode" => ticket.is_manual = value.eq_ignore_ascii_case("manual"),
            "attr-prereq" => {
                let [kind @ ("auto" | "manual"), name, test @ ("eq" | "ne"), value] =
                    value.split_whitespace().collect::<Vec<_>>()[..]
                else {
                    bail!("write attr-prereq as `auto|manual NAME eq|ne VALUE`");
                };
                ticket.prerequisites.push(Prerequisite {
                    is_for_administrator: kind == "manual",
                    name: name.to_owned(),
                    is_equal: test == "eq",
                    value: value.to_owned(),
                });
            }
            // booth does not use the weights either, and the service manager chooses the user.
            "name" | "debug" | "weights" | "site-user" | "site-group" | "arbitrator-user"
            | "arbitrator-group" | "enable-authfile" => {}
            _ => bail!("{key:?} is no option of booth; options are in lower case"),
        }
        Ok(())
    }

    /// Returns the position of the member with this number.
    #[must_use]
    pub fn member(&self, id: u32) -> Option<usize> {
        self.members.iter().position(|member| member.id() == id)
    }
}
