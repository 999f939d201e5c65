//! The client commands `list`, `peers`, `grant`, `revoke` and `attribute`.
//!
//! Each sends one request over TCP to the daemon of a member, which may be ours or a boothd, and prints the
//! reply. A daemon can redirect the client to the site that holds the ticket.

use std::io::Write;
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use fencelab_base::terminal::harmless_lines;
use fencelab_host::server::DeadlineSocket;
use fencelab_ticket::wire::{ClientReply, ClientRequest, RequestStatus, TicketRequest};

use crate::site::{MemberContext, clock, read_message};

/// The time for the connection, and then for the first reply.
const REPLY_TIME: Duration = Duration::from_secs(15);
/// The size of the field for the name of a ticket or an attribute in booth's messages, including the NUL.
const NAME_FIELD_SIZE: usize = 64;
/// The size of the field for the value of an attribute, including the NUL.
const VALUE_FIELD_SIZE: usize = 128;

// The verbs of the client. (clap would show a doc comment as help.)
#[derive(clap::Subcommand)]
pub(crate) enum ClientCommand {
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

impl ClientCommand {
    /// Converts the command into its request, and checks that its texts fit into a message.
    fn into_request(self) -> anyhow::Result<ClientRequest> {
        let (ticket, request) = match self {
            Self::List => return Ok(ClientRequest::List),
            Self::Peers => return Ok(ClientRequest::Peers),
            Self::Grant { ticket, force } => (ticket, TicketRequest::Grant { is_forced: force }),
            Self::Revoke { ticket } => (ticket, TicketRequest::Revoke),
            Self::Attribute { ticket, name, value } => (ticket, attribute_request(name, value)?),
        };
        ensure!(ticket.len() < NAME_FIELD_SIZE, "the name of a ticket can have 63 bytes");
        Ok(ClientRequest::Ticket(ticket, request))
    }

    /// Sends the request, follows a redirection to the holder, and prints the reply.
    pub(crate) fn run(self, context: &MemberContext) -> anyhow::Result<()> {
        let request = self.into_request()?;
        let mut reply = ask(context, context.own, &request)?;
        if reply.status == RequestStatus::Elsewhere
            && let Some(holder) = reply.leader
        {
            reply = ask(context, holder, &request)?;
            // The two members disagree: the first names a holder, but that one denies that the ticket is
            // granted. A boothd answers so without asking other members, while the first member still expects
            // to take over from it. So the answer must not count as a success.
            if reply.status == RequestStatus::NotGranted && !is_for_manual_ticket(context, &request) {
                reply.status = RequestStatus::NoMajority;
            }
        }
        let _ = write!(std::io::stdout(), "{}", harmless_lines(&reply.text.replace('\t', "  ")));
        match reply.status {
            RequestStatus::Ok | RequestStatus::Done | RequestStatus::NotGranted => Ok(()),
            status => bail!("{status}"),
        }
    }
}

/// Returns the request that lists, shows, deletes or sets attributes, depending on which arguments are given.
fn attribute_request(name: Option<String>, value: Option<String>) -> anyhow::Result<TicketRequest> {
    let name_fits = name.as_ref().is_none_or(|name| name.len() < NAME_FIELD_SIZE);
    let value_fits = value.as_ref().is_none_or(|value| value.len() < VALUE_FIELD_SIZE);
    ensure!(name_fits && value_fits, "a name can have 63 bytes, and a value 127");
    Ok(match (name, value) {
        (None, _) => TicketRequest::ListAttributes,
        (Some(name), None) => TicketRequest::GetAttribute(name),
        (Some(name), Some(value)) if value.is_empty() => TicketRequest::DeleteAttribute(name),
        (Some(name), Some(value)) => TicketRequest::SetAttribute(name, value),
    })
}

fn is_for_manual_ticket(context: &MemberContext, request: &ClientRequest) -> bool {
    let ClientRequest::Ticket(name, _) = request else { return false };
    context.config().tickets.iter().any(|ticket| ticket.name == *name && ticket.is_manual)
}

/// Calls [`exchange`], and names the member in its error. `member` is an index into the configured members.
fn ask(context: &MemberContext, member: usize, request: &ClientRequest) -> anyhow::Result<ClientReply> {
    exchange(context, member, request).with_context(|| format!("no answer from {}", context.address(member)))
}

/// Sends a request, reports its progress, and returns the final reply.
fn exchange(context: &MemberContext, member: usize, request: &ClientRequest) -> anyhow::Result<ClientReply> {
    let stream = TcpStream::connect_timeout(&context.address(member), REPLY_TIME)?;
    let mut socket = DeadlineSocket::new(stream, REPLY_TIME);
    socket.write_all(&context.codec.encode_request(clock(), context.own, request))?;
    let mut last_progress = None;
    loop {
        let message = read_message(&mut socket, usize::MAX)?;
        let reply = context.codec.decode_reply(request, &message)?;
        if reply.status.is_final() {
            return Ok(reply);
        }
        // The first report of progress shows that the daemon works on the request, which may take long.
        if last_progress.is_none() {
            socket.restart(REPLY_TIME + context.longest_grant());
        }
        if last_progress != Some(reply.status) {
            eprintln!("fencelab-ticket: {}", reply.status);
            last_progress = Some(reply.status);
        }
    }
}
