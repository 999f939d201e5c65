//! Where the state of a ticket is kept: in a file, and at a site also in the CIB.
//!
//! A site needs both, because its daemon can move to another node, and because a cluster forgets its tickets when it restarts.

use std::collections::BTreeMap;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use fencelab_cib::Element;
use fencelab_host::{command, file};
use fencelab_ticket::config::Ticket;
use fencelab_ticket::lease::State;

use crate::{Site, clock};

/// This process revokes the ticket at the end of a lease that was not renewed, even if the daemon is dead or stopped by then.
const TIMER: &str = r#"sleep "$1"; [ "$(timeout 5 crm_ticket --ticket="$2" --get-attr=expires)" -gt "$3" ] || crm_ticket --ticket="$2" --revoke --force"#;
const RESERVED: [&str; 8] =
    ["id", "granted", "last-granted", "standby", "owner", "expires", "term", "booth-cfg-name"];
const LIMIT: Duration = Duration::from_secs(10);
const NO_SUCH_TICKET: i32 = 105;

pub(crate) struct Store {
    site: &'static Site,
    ticket: &'static Ticket,
    file: PathBuf,
    content: String,
    is_site: bool,
    may_be_granted: bool,
}

impl Store {
    pub(crate) fn new(site: &'static Site, ticket: &'static Ticket, folder: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(folder)
            .with_context(|| format!("cannot make {}; name another folder with --state", folder.display()))?;
        let file = folder.join(format!("{}@{}", ticket.name.replace('/', "%"), site.address(site.own)));
        Ok(Self {
            site,
            ticket,
            file,
            content: String::new(),
            is_site: site.config().members[site.own].is_site,
            may_be_granted: false,
        })
    }

    fn crm_ticket(&self) -> Command {
        let mut command = Command::new("crm_ticket");
        command.arg(format!("--ticket={}", self.ticket.name));
        command
    }

    pub(crate) fn load(&mut self) -> anyhow::Result<(State, BTreeMap<String, String>)> {
        let (mut saved, mut cib) = (Element::default(), Element::default());
        if self.file.exists() {
            let hint = || {
                format!("{} is damaged; wait until the lease has ended, and remove it", self.file.display())
            };
            saved = Element::parse(&file::text(&self.file)?).with_context(hint)?;
        }
        if self.is_site {
            let ended = command::start(self.crm_ticket().arg("--query-xml"), &[])?.end(LIMIT);
            let text = String::from_utf8_lossy(&ended.output);
            match (ended.code, text.find("<ticket_state")) {
                (Some(0), Some(start)) => cib = Element::parse(&text[start..])?,
                (Some(0 | NO_SUCH_TICKET), None) => {}
                _ => bail!("a site needs a running Pacemaker, but crm_ticket says: {}", ended.errors.trim()),
            }
        }
        self.may_be_granted = cib.is("granted");
        let term = |state: &Element| state.get("term").parse::<u32>().ok();
        let newer = if term(&saved) > term(&cib) { &saved } else { &cib };
        let state = State {
            holder: self.site.config().member(newer.number("owner")),
            term: newer.number("term"),
            is_granted: self.may_be_granted,
            left: Duration::from_secs(cib.number("expires")).saturating_sub(clock()),
        };
        Ok((
            state,
            cib.attributes.into_iter().filter(|(name, _)| !RESERVED.contains(&name.as_str())).collect(),
        ))
    }

    /// Stores the state of a time since 1970.
    pub(crate) fn save(&mut self, time: Duration, state: State) -> anyhow::Result<()> {
        let owner = state.holder.map_or(-1, |holder| self.site.config().members[holder].id().cast_signed());
        // The CIB comes first, because a full disk must not keep a site from giving up a ticket.
        match self.is_site.then(|| self.write_cib(time + state.left, owner, state)) {
            Some(Err(error)) if self.may_be_granted => return Err(error),
            Some(Err(error)) => {
                tracing::warn!("The CIB does not show the holder of {}: {error:#}", self.ticket.name)
            }
            _ => {}
        }
        let content = Element::new("ticket_state").with("owner", owner).with("term", state.term).to_string();
        if content != self.content {
            file::replace(&self.file, &content)?;
            self.content = content;
        }
        Ok(())
    }

    fn write_cib(&mut self, end: Duration, owner: i32, state: State) -> anyhow::Result<()> {
        let (name, expires, was_granted) =
            (&self.ticket.name, end.as_secs().to_string(), self.may_be_granted);
        let mut limit = LIMIT;
        if state.is_granted && !self.ticket.is_manual {
            let left = end.saturating_sub(clock());
            limit = limit.min(left);
            let mut timer = command::shell(TIMER);
            timer.args([&format!("{:.3}", left.as_secs_f64()), name, &expires]).process_group(0);
            let mut timer = timer.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
            std::thread::spawn(move || timer.wait());
        }
        let mut write = self.crm_ticket();
        write.args([if state.is_granted { "--grant" } else { "--revoke" }, "--force"]);
        for (name, value) in
            [("owner", owner.to_string()), ("expires", expires), ("term", state.term.to_string())]
        {
            write.args([format!("--set-attr={name}"), format!("--attr-value={value}")]);
        }
        self.may_be_granted |= state.is_granted;
        command::output(&mut write, &[], limit)?;
        self.may_be_granted = state.is_granted;
        if was_granted != state.is_granted {
            tracing::info!(
                "{name} is {} here in term {}",
                if state.is_granted { "granted" } else { "revoked" },
                state.term
            );
        }
        Ok(())
    }

    pub(crate) fn set_attribute(&self, name: &str, value: Option<&str>) -> anyhow::Result<()> {
        ensure!(
            fencelab_cib::is_name(name) && !RESERVED.contains(&name),
            "its name is reserved, or not allowed in XML"
        );
        let options = value.map_or(vec![format!("--delete-attr={name}")], |value| {
            vec![format!("--set-attr={name}"), format!("--attr-value={value}")]
        });
        command::output(self.crm_ticket().args(options), &[], LIMIT).map(drop)
    }
}
