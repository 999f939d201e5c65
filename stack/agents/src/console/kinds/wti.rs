//! WTI's network power switches ("NPS Series User's Guide", `/S`, `/SG`, `/ON`, `/OFF`).
//!
//! The status screen is a table whose columns differ between models, so they are found by their headings. A
//! plug is given as in the column "plug", and a group by its name. A busy plug shows an asterisk, and is
//! neither on nor off. A group is off only if all its plugs are.

use crate::{
    console::{
        dialect::Dialect,
        kind::{Choice, Kind},
        pattern::Ending,
        plug::{Notation, Plug},
        reading::{ON_OFF, Refusals, not_listed},
        step::Say,
        talk::Talk,
        terminal::Pager,
        text::one_line,
    },
    failure::{Failure, Step},
    fence::{Outlet, PowerState, Wanted},
};

const REFUSALS: Refusals =
    Refusals::line(r"(?i)^\s*(?:error|invalid|.*(?:invalid (?:command|plug)|access denied|not permitted))");

/// The cells of one row of a table.
type Row = Vec<String>;

/// A table of a status screen.
struct Table {
    heads: Row,
    rows: Vec<Row>,
}

impl Table {
    /// Parses the table whose first heading is `first`. Each page may repeat the headings. A row with too few
    /// cells ends the table, and other lines are skipped.
    fn read(screen: &str, first: &str) -> Option<Self> {
        let columns = |line: &str| line.split('|').map(|column| column.trim().to_owned()).collect::<Row>();
        let mut lines = screen.lines().map(str::trim_end);
        let heads = lines.find_map(|line| {
            let heads = columns(line);
            heads.first().is_some_and(|head| head.eq_ignore_ascii_case(first)).then_some(heads)
        })?;
        let rows = lines.filter(|line| line.contains('|')).map(columns);
        let rows = rows.take_while(|row| row.len() >= heads.len()).filter(|row| *row != heads).collect();
        Some(Self { heads, rows })
    }

    fn column(&self, head: &str) -> Result<usize, Failure> {
        self.heads.iter().position(|own| own.eq_ignore_ascii_case(head)).ok_or_else(|| {
            Failure::lasting(Step::Parse, format!("the table of the device has no column {head:?}"))
        })
    }
}

/// The name, the alias and the state of a plug or a group.
type Found = (String, String, PowerState);

fn plugs(screen: &str) -> Result<Vec<Found>, Failure> {
    let Some(table) = Table::read(screen, "PLUG") else {
        let seen = format!("the device shows no table of plugs, but {:?}", one_line(screen));
        return Err(Failure::passing(Step::Parse, seen));
    };
    let plug = table.column("PLUG")?;
    let name = table.column("NAME")?;
    let status = table.column("STATUS")?;
    let cell = |row: &Row, column: usize| row.get(column).cloned().unwrap_or_default();
    let rows = table.rows.iter().filter(|row| !cell(row, plug).is_empty());
    Ok(rows.map(|row| (cell(row, plug), cell(row, name), ON_OFF.read(&cell(row, status)))).collect())
}

/// Parses the groups. The rows of a group are consecutive, and only the first has its name.
fn groups(screen: &str) -> Result<Vec<Found>, Failure> {
    let Some(table) = Table::read(screen, "GROUP NAME") else { return Ok(Vec::new()) };
    let name = table.column("GROUP NAME")?;
    let plug = table.column("PLUG")?;
    let status = table.column("STATUS")?;
    let mut groups: Vec<(String, Vec<PowerState>)> = Vec::new();
    for row in &table.rows {
        let cell = |column: usize| row.get(column).map(String::as_str).unwrap_or_default();
        if !cell(name).is_empty() {
            groups.push((cell(name).to_owned(), Vec::new()));
        }
        // A group without plugs has dashes.
        if let Some((_, states)) = groups.last_mut()
            && !cell(plug).is_empty()
            && !cell(status).contains("---")
        {
            states.push(ON_OFF.read(cell(status)));
        }
    }
    Ok(groups.into_iter().map(|(name, states)| (name.clone(), name, together(&states))).collect())
}

/// Returns on if any state is on, off if all are off, and otherwise unknown.
fn together(states: &[PowerState]) -> PowerState {
    let unknown = || PowerState::Unknown("not all plugs of the group are known to be off".to_owned());
    match states {
        [] => PowerState::Unknown("the group has no plugs".to_owned()),
        states if states.contains(&PowerState::On) => PowerState::On,
        states if states.iter().all(|state| *state == PowerState::Off) => PowerState::Off,
        _ => unknown(),
    }
}

/// Returns the only entry of this name. The device ignores case, so a name in another case is the second
/// choice.
fn find(all: &[Found], wanted: &str) -> Result<Option<Found>, Failure> {
    for same in [str::eq, str::eq_ignore_ascii_case] {
        let mut found = all.iter().filter(|(name, ..)| same(name, wanted));
        match (found.next(), found.next()) {
            (None, _) => {}
            (Some(one), None) => return Ok(Some(one.clone())),
            (Some(_), Some(_)) => {
                return Err(Failure::lasting(Step::Command, format!("the device lists plug {wanted} twice")));
            }
        }
    }
    Ok(None)
}

/// The dialect of WTI's switches.
struct Wti;

impl Wti {
    fn plugs(talk: &mut Talk<'_, '_>) -> Result<Vec<Found>, Failure> {
        plugs(&Self::say(talk, Say::line("/S"), &Plug::default())?)
    }

    /// Some firmware has no groups, and does not know the command.
    fn groups(talk: &mut Talk<'_, '_>) -> Result<Vec<Found>, Failure> {
        groups(&Self::say(talk, Say::line("/SG").may_fail(), &Plug::default())?)
    }

    fn say(talk: &mut Talk<'_, '_>, say: Say, plug: &Plug) -> Result<String, Failure> {
        let pagers = [Pager { ending: Ending::telling("(?i)Enter:"), say: "\r\n" }];
        Ok(talk.say(&say, plug, &REFUSALS, &pagers)?.text)
    }

    fn find(talk: &mut Talk<'_, '_>, plug: &Plug) -> Result<Found, Failure> {
        let plugs = Self::plugs(talk)?;
        if let Some(found) = find(&plugs, &plug.name)? {
            return Ok(found);
        }
        let found = find(&Self::groups(talk)?, &plug.name)?;
        found.ok_or_else(|| not_listed(&plug.name, plugs.iter().flat_map(|(plug, name, _)| [plug, name])))
    }
}

impl Dialect for Wti {
    fn power(&self, talk: &mut Talk<'_, '_>, plug: &Plug) -> Result<PowerState, Failure> {
        Ok(Self::find(talk, plug)?.2)
    }

    fn set(&self, talk: &mut Talk<'_, '_>, plug: &Plug, wanted: Wanted) -> Result<(), Failure> {
        // This refuses expressions for several plugs, because the device does not list them.
        Self::find(talk, plug)?;
        let say = match wanted {
            Wanted::On => Say::line("/on {plug},y"),
            Wanted::Off => Say::line("/off {plug},y"),
        };
        Self::say(talk, say.slow(), plug)?;
        Ok(())
    }

    fn list(&self, talk: &mut Talk<'_, '_>, _: bool) -> Result<Option<Vec<Outlet>>, Failure> {
        let mut all = Self::plugs(talk)?;
        all.extend(Self::groups(talk)?);
        Ok(Some(all.into_iter().map(|(plug, alias, state)| Outlet { plug, alias, state }).collect()))
    }

    fn quit(&self) -> &'static [&'static str] {
        &["/X"]
    }
}

static NPS: Wti = Wti;

/// The consoles of `fence_wti`. Some of these devices ask for a password only, or for nothing.
pub(crate) static WTI: Kind = Kind::new(Choice::Always(&NPS))
    .prompts_are(
        "['RSM>', 'MPC>', 'IPS>', 'TPS>', 'NBB>', 'NPS>', 'VMR>']",
        &["RSM>", "MPC>", "IPS>", "TPS>", "NBB>", "NPS>", "VMR>"],
    )
    .plugs(Notation::Word);
