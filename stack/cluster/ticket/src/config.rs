//! Parses booth's configuration file.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use fencelab_base::encoding::{INVALID_BYTE, has_invalid_byte};

/// An error in booth's configuration file.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub enum ConfigError {
    /// The line of this number is wrong.
    #[error("line {0}: {1}")]
    Line(usize, LineError),
    /// There are too few or too many members.
    #[error("there must be 2 to 16 lines with `site` or `arbitrator`")]
    MemberCount,
    /// The times of this ticket are too short.
    #[error("ticket {0}: expire must be 3 s or more, and timeout more than 0")]
    ShortTimes(String),
    /// A renewal of this ticket could outlast the next one.
    #[error(
        "ticket {0}: timeout * (retries + 1) must be less than renewal-freq, which is half of expire by default"
    )]
    SlowRenewal(String),
}

/// An error in one line of the file.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub enum LineError {
    /// It has no `=`.
    #[error("expected `name = value`; a comment starts with `#`")]
    Syntax,
    /// Its value has only one quote.
    #[error("the closing quote is missing")]
    OpenQuote,
    /// The name or the value has an invalid byte.
    #[error("{INVALID_BYTE}")]
    InvalidByte,
    /// There is no option of this name.
    #[error("{0:?} is no option of booth; options are in lower case")]
    UnknownOption(String),
    /// The option of this name needs a time.
    #[error("write {0} in seconds, or like `500ms`")]
    Time(String),
    /// An option has a value that it cannot have.
    #[error("{option} must be {expected}")]
    Value {
        /// The option.
        option: String,
        /// The values that it can have.
        expected: &'static str,
    },
    /// A member of this name cannot be found.
    #[error("{0:?} is no address or known host")]
    UnknownHost(String),
    /// A member or a ticket of this name exists already.
    #[error("{0} is listed twice")]
    Duplicate(String),
}

/// A member of a booth cluster: a site or an arbitrator.
#[derive(Clone, Debug)]
pub struct BoothMember {
    /// Its address.
    pub address: IpAddr,
    /// Whether it can hold tickets.
    pub is_site: bool,
}

impl BoothMember {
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

/// The initiator of a grant.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum GrantKind {
    /// An administrator.
    Manual,
    /// The site itself, after the holder has failed.
    Automatic,
}

/// A condition on an attribute that a site must meet to get a ticket (`attr-prereq`).
#[derive(Clone, Debug)]
pub(crate) struct GrantPrerequisite {
    pub(crate) kind: GrantKind,
    pub(crate) name: String,
    must_be_equal: bool,
    value: String,
}

impl GrantPrerequisite {
    fn parse(text: &str) -> Option<Self> {
        let [kind @ ("auto" | "manual"), name, test @ ("eq" | "ne"), value] =
            text.split_whitespace().collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let kind = if kind == "manual" { GrantKind::Manual } else { GrantKind::Automatic };
        Some(Self { kind, name: name.to_owned(), must_be_equal: test == "eq", value: value.to_owned() })
    }

    pub(crate) fn holds(&self, value: Option<&String>) -> bool {
        (value == Some(&self.value)) == self.must_be_equal
    }
}

/// The user and group that a daemon runs as, each by name or number.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DaemonAccount {
    /// The user.
    pub user: String,
    /// The group. Without one, it is the user's primary group.
    pub group: Option<String>,
}

/// The options of one ticket.
#[derive(Clone, Debug, Default)]
pub struct TicketConfig {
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
    /// The program or folder that is run before each grant and renewal, with its arguments.
    pub handler: Vec<String>,
    /// Whether only an administrator moves it.
    pub is_manual: bool,
    renewal: Option<Duration>,
    pub(crate) prerequisites: Vec<GrantPrerequisite>,
}

impl TicketConfig {
    /// Returns the time between renewals.
    #[must_use]
    pub fn renewal(&self) -> Duration {
        self.renewal.unwrap_or(self.expire / 2)
    }

    /// Returns the time for which the holder uses a lease. The rest of `expire` allows for different clocks,
    /// rounding, and writing the CIB.
    #[must_use]
    pub fn hold_time(&self) -> Duration {
        self.expire - (self.expire / 10).max(Duration::from_secs(1))
    }
}

/// The content of booth's configuration file.
#[derive(Clone, Debug)]
pub struct BoothConfig {
    /// The port for UDP and TCP.
    pub port: u16,
    /// The file with the shared key.
    pub authfile: Option<PathBuf>,
    /// How old a signed message may be.
    pub skew_max: Duration,
    /// The sites and arbitrators.
    pub members: Vec<BoothMember>,
    /// The tickets.
    pub tickets: Vec<TicketConfig>,
    /// The account of a site, which needs access to the CIB.
    pub site_credentials: DaemonAccount,
    /// The account of an arbitrator.
    pub arbitrator_credentials: DaemonAccount,
    /// The unit of times in messages: seconds, unless a time in the file needs milliseconds.
    pub(crate) unit: Duration,
}

const DEFAULTS: &str = "__defaults__";

/// The state of the parser, with the configuration that it has read so far.
struct ConfigParser<R> {
    config: BoothConfig,
    resolve: R,
    defaults: TicketConfig,
    /// Whether the options of a ticket go to the defaults, and not to the last ticket.
    is_in_defaults: bool,
}

fn wrong_value(option: &str, expected: &'static str) -> LineError {
    LineError::Value { option: option.to_owned(), expected }
}

fn split_line(line: &str) -> Result<(&str, &str), LineError> {
    let (option, value) = line.split_once('=').ok_or(LineError::Syntax)?;
    let value = value.trim();
    let value = match value.chars().next() {
        Some(quote @ ('"' | '\'')) => value[1..].split_once(quote).ok_or(LineError::OpenQuote)?.0,
        _ => value.split_once('#').map_or(value, |(value, _)| value.trim()),
    };
    if has_invalid_byte(option) || has_invalid_byte(value) {
        return Err(LineError::InvalidByte);
    }
    Ok((option.trim(), value))
}

impl<R: Fn(&str) -> Option<IpAddr>> ConfigParser<R> {
    fn read_line(&mut self, line: &str) -> Result<(), LineError> {
        let (option, value) = split_line(line)?;
        let wrong = |expected| wrong_value(option, expected);
        let name =
            || (!value.is_empty()).then(|| value.to_owned()).ok_or_else(|| wrong("a name or a number"));
        match option {
            "transport" if value.eq_ignore_ascii_case("udp") => {}
            "transport" => return Err(wrong("UDP")),
            "port" => self.config.port = value.parse().map_err(|_| wrong("a number below 65536"))?,
            "authfile" => self.config.authfile = Some(value.into()),
            "maxtimeskew" => self.config.skew_max = self.time(option, value)?,
            "site" | "arbitrator" => self.add_member(value, option == "site")?,
            "site-user" => self.config.site_credentials.user = name()?,
            "site-group" => self.config.site_credentials.group = Some(name()?),
            "arbitrator-user" => self.config.arbitrator_credentials.user = name()?,
            "arbitrator-group" => self.config.arbitrator_credentials.group = Some(name()?),
            "ticket" if value == DEFAULTS => self.is_in_defaults = true,
            "ticket" => self.add_ticket(value)?,
            "expire" => self.ticket().expire = self.time(option, value)?,
            "timeout" => self.ticket().timeout = self.time(option, value)?,
            "renewal-freq" => self.ticket().renewal = Some(self.time(option, value)?),
            "acquire-after" => self.ticket().acquire_after = self.time(option, value)?,
            "retries" => {
                let retries = value.parse().ok().filter(|retries| (3..=100).contains(retries));
                self.ticket().retries = retries.ok_or_else(|| wrong("3 to 100"))?;
            }
            "before-acquire-handler" => {
                self.ticket().handler = value.split_whitespace().map(str::to_owned).collect()
            }
            "mode" => {
                self.ticket().is_manual = match value.to_ascii_lowercase().as_str() {
                    "manual" => true,
                    "auto" | "automatic" => false,
                    _ => return Err(wrong("`manual` or `automatic`")),
                }
            }
            "attr-prereq" => {
                let prerequisite =
                    GrantPrerequisite::parse(value).ok_or_else(|| wrong("`auto|manual NAME eq|ne VALUE`"))?;
                self.ticket().prerequisites.push(prerequisite);
            }
            // booth does not use the weights either, and an authfile is always used.
            "name" | "debug" | "weights" | "enable-authfile" => {}
            _ => return Err(LineError::UnknownOption(option.to_owned())),
        }
        Ok(())
    }

    fn ticket(&mut self) -> &mut TicketConfig {
        match self.config.tickets.last_mut() {
            Some(ticket) if !self.is_in_defaults => ticket,
            _ => &mut self.defaults,
        }
    }

    fn time(&mut self, option: &str, value: &str) -> Result<Duration, LineError> {
        let (number, millis) = value.strip_suffix("ms").map_or((value, 1000), |number| (number, 1));
        let number: u32 = number.parse().map_err(|_| LineError::Time(option.to_owned()))?;
        let time = Duration::from_millis(millis) * number;
        if time.subsec_millis() > 0 {
            self.config.unit = Duration::from_millis(1);
        }
        Ok(time)
    }

    fn add_member(&mut self, name: &str, is_site: bool) -> Result<(), LineError> {
        let address = name.parse().ok().or_else(|| (self.resolve)(name));
        let member =
            BoothMember { address: address.ok_or_else(|| LineError::UnknownHost(name.to_owned()))?, is_site };
        if self.config.member(member.id()).is_some() {
            return Err(LineError::Duplicate(name.to_owned()));
        }
        self.config.members.push(member);
        Ok(())
    }

    fn add_ticket(&mut self, name: &str) -> Result<(), LineError> {
        let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_/".contains(&byte));
        if !is_plain || !(1..64).contains(&name.len()) {
            return Err(wrong_value("ticket", "a name of 1 to 63 letters, digits, `-`, `_` or `/`"));
        }
        if self.config.tickets.iter().any(|other| other.name == name) {
            return Err(LineError::Duplicate(name.to_owned()));
        }
        self.config.tickets.push(TicketConfig { name: name.to_owned(), ..self.defaults.clone() });
        self.is_in_defaults = false;
        Ok(())
    }
}

impl BoothConfig {
    /// Reads a file. `resolve` looks up host names.
    ///
    /// # Errors
    /// An option is unknown or wrong.
    pub fn parse(text: &str, resolve: impl Fn(&str) -> Option<IpAddr>) -> Result<Self, ConfigError> {
        let seconds = Duration::from_secs;
        let config = Self {
            port: 9929,
            authfile: None,
            skew_max: seconds(600),
            members: Vec::new(),
            tickets: Vec::new(),
            site_credentials: DaemonAccount {
                user: "hacluster".to_owned(),
                group: Some("haclient".to_owned()),
            },
            arbitrator_credentials: DaemonAccount { user: "nobody".to_owned(), group: None },
            unit: seconds(1),
        };
        let defaults = TicketConfig {
            expire: seconds(600),
            timeout: seconds(5),
            retries: 10,
            ..TicketConfig::default()
        };
        let mut parser = ConfigParser { config, resolve, defaults, is_in_defaults: true };
        for (number, line) in (1..).zip(text.lines().map(str::trim)) {
            if !line.is_empty() && !line.starts_with('#') {
                parser.read_line(line).map_err(|error| ConfigError::Line(number, error))?;
            }
        }
        parser.config.validate().map(|()| parser.config)
    }

    fn validate(&self) -> Result<(), ConfigError> {
        if !(2..=16).contains(&self.members.len()) {
            return Err(ConfigError::MemberCount);
        }
        for ticket in &self.tickets {
            if ticket.expire < Duration::from_secs(3) || ticket.timeout.is_zero() {
                return Err(ConfigError::ShortTimes(ticket.name.clone()));
            }
            if ticket.timeout * (ticket.retries + 1) >= ticket.renewal() {
                return Err(ConfigError::SlowRenewal(ticket.name.clone()));
            }
        }
        Ok(())
    }

    /// Returns the account of a member.
    #[must_use]
    pub fn credentials(&self, member: usize) -> &DaemonAccount {
        if self.members[member].is_site { &self.site_credentials } else { &self.arbitrator_credentials }
    }

    /// Returns the position of the member with this number.
    #[must_use]
    pub fn member(&self, id: u32) -> Option<usize> {
        self.members.iter().position(|member| member.id() == id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(more: &str) -> Result<BoothConfig, ConfigError> {
        let text =
            format!("site=192.0.2.1\nsite = '192.0.2.2' # two\narbitrator=third # three\nticket=t\n{more}");
        BoothConfig::parse(&text, |name| (name == "third").then_some([192, 0, 2, 3].into()))
    }

    #[test]
    fn mistakes_in_a_file_are_named() {
        for (line, words) in [
            ("expire", "line 5: expected `name = value`"),
            ("expire = 1m", "line 5: write expire in seconds"),
            ("Expire=9", "lower case"),
            ("expire=2", "3 s or more"),
            ("expire=60", "renewal-freq"),
            ("ticket=a b", "letters"),
            ("ticket=t", "t is listed twice"),
            ("site=third", "third is listed twice"),
            ("site=fourth", "no address or known host"),
            ("authfile='key", "closing quote"),
            (
                "port=1 # K\u{fffd}ln\nauthfile=k\u{fffd}ln",
                "line 6: this line has a byte that is not valid UTF-8",
            ),
            ("transport=sctp", "transport must be UDP"),
            ("port=65536", "below 65536"),
            ("retries=2", "3 to 100"),
            ("mode=manul", "`manual` or `automatic`"),
            ("attr-prereq=auto a is b", "eq|ne"),
            ("site-user=", "a name or a number"),
        ] {
            let error = config(line).unwrap_err().to_string();
            assert!(error.contains(words), "{line}: {error}");
        }
        assert_eq!(BoothConfig::parse("site=192.0.2.1", |_| None).unwrap_err(), ConfigError::MemberCount);
    }

    #[test]
    fn defaults_apply_to_the_tickets_after_them() {
        let text = "ticket=__defaults__\nexpire=300\nticket=u\nticket=v\nexpire=200\nticket=w";
        let tickets = config(text).unwrap().tickets;
        assert_eq!(
            Vec::from_iter(tickets.iter().map(|ticket| ticket.expire.as_secs())),
            [600, 300, 200, 300]
        );
    }

    #[test]
    fn each_role_has_its_account() {
        for (text, member, user, group) in [
            ("", 0, "hacluster", Some("haclient")),
            ("", 2, "nobody", None),
            ("site-user=a\narbitrator-group=b", 0, "a", Some("haclient")),
            ("site-user=a\narbitrator-group=b", 2, "nobody", Some("b")),
        ] {
            let expected = DaemonAccount { user: user.to_owned(), group: group.map(str::to_owned) };
            assert_eq!(*config(text).unwrap().credentials(member), expected);
        }
    }
}
