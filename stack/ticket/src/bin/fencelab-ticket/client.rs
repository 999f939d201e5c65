//! The administrator's requests.

use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use fencelab_host::terminal::harmless_lines;
use fencelab_ticket::wire::{Body, Code, Message};

use crate::{Site, read_message};

pub(crate) const FORCED: u32 = 1;
const WAITS_FOR_CIB: u32 = 6;

#[derive(clap::Subcommand)]
pub(crate) enum Request {
    /// Show who holds each ticket.
    List,
    /// Show when each other member was last heard.
    Peers,
    /// Grant a ticket to the site, and wait until it is in the CIB.
    Grant {
        /// The name of the ticket.
        ticket: String,
        /// Do not wait for sites that are silent. Make sure first that they do not hold the ticket.
        #[arg(short = 'F', long)]
        force: bool,
    },
    /// Take a ticket from its holder.
    Revoke {
        /// The name of the ticket.
        ticket: String,
    },
    /// Show or set the attributes of a ticket at the site.
    Attribute {
        /// The name of the ticket.
        ticket: String,
        /// The attribute.
        name: Option<String>,
        /// Its new value. An empty one deletes it.
        value: Option<String>,
    },
}

impl Request {
    pub(crate) fn send(&self, site: &Site) -> anyhow::Result<()> {
        let (command, options, body) = match self {
            Self::List => (Code::LIST, 0, Body::Ticket("")),
            Self::Peers => (Code::PEERS, 0, Body::Ticket("")),
            Self::Grant { ticket, force } => {
                (Code::GRANT, WAITS_FOR_CIB | if *force { FORCED } else { 0 }, Body::Ticket(ticket))
            }
            Self::Revoke { ticket } => (Code::REVOKE, WAITS_FOR_CIB, Body::Ticket(ticket)),
            Self::Attribute { ticket, name, value } => {
                let command = match (name, value.as_deref()) {
                    (None, _) => Code::ATTRIBUTES,
                    (_, None) => Code::GET,
                    (_, Some("")) => Code::DELETE,
                    _ => Code::SET,
                };
                let [name, value] = [name, value].map(|text| text.as_deref().unwrap_or_default());
                ensure!(name.len() < 64 && value.len() < 128, "a name can have 63 bytes, and a value 127");
                (command, 0, Body::Attribute([ticket, name, value]))
            }
        };
        let request = Message { command, options, ..Message::default() };
        let ask = |member| {
            exchange(site, member, &request, body)
                .with_context(|| format!("no answer from {}", site.address(member)))
        };
        let mut answer = ask(site.own)?;
        if let (Code::ELSEWHERE, Some(holder)) = (answer.result, answer.leader) {
            answer = ask(holder)?;
        }
        match answer.result {
            Code::OK | Code::IDLE => Ok(()),
            result => bail!("{result:?}"),
        }
    }
}

fn exchange(site: &Site, member: usize, request: &Message, body: Body<'_>) -> anyhow::Result<Message> {
    let (limit, is_order) = (Duration::from_secs(15), matches!(request.command, Code::GRANT | Code::REVOKE));
    let mut stream = TcpStream::connect_timeout(&site.address(member), limit)?;
    stream.set_read_timeout(Some(limit))?;
    stream.write_all(&site.encode(request, body))?;
    let mut shown = Code::OK;
    loop {
        let bytes = read_message(&stream)?;
        let (message, text) =
            bytes.split_at_checked(site.codec.frame()).filter(|_| !is_order).unwrap_or((&bytes, &[]));
        let answer = site.codec.decode(message)?.message;
        if !matches!(answer.result, Code::MORE | Code::PENDING) {
            let _ = write!(
                std::io::stdout(),
                "{}",
                harmless_lines(&String::from_utf8_lossy(text).replace('\t', "  "))
            );
            return Ok(answer);
        }
        if std::mem::replace(&mut shown, answer.result) != shown {
            eprintln!("fencelab-ticket: {shown:?}");
        }
        stream.set_read_timeout(None)?;
    }
}
