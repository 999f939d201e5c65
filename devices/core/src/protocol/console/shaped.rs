//! Applies a shape to a console: other plug names, or another banner.

use crate::interpreter::written::RawConsoleFace;
use crate::shape::{BannerKind, NamingScheme, is_word};
use crate::spec::pattern::{PatternInput, PlugPattern};
use crate::spec::text::WordOrNumber;

/// Applies a naming scheme to the column `name`, and to the plugs themselves. Returns the new names of the
/// plugs if those change.
///
/// The plugs themselves are renamed only if they are identified by words, such as `node1`, if the new names
/// are distinct, and if a command takes the name of a plug.
pub(super) fn rename(
    console: &mut RawConsoleFace,
    kind: NamingScheme,
    plugs: &[String],
) -> Result<Option<Vec<String>>, String> {
    let names = kind.generate(plugs);
    let mut commands = console.mode.get_ref().iter().flat_map(|mode| &mode.command);
    let commands_name_plugs = commands.any(|command| {
        command.get_ref().pattern.as_ref().is_some_and(|pattern| pattern.get_ref().contains("(?<plug>"))
    });
    let renames_plugs = commands_name_plugs && kind.is_distinct() && plugs.iter().all(|plug| is_word(plug));
    let mut changed = renames_plugs;
    if let Some(column) = console.plug.get_mut("name") {
        // The column holds names if it is a pattern with letters, such as `Outlet {n}`, or has a text for
        // each plug.
        let is_name = match column.get_ref().0.as_slice() {
            [WordOrNumber::Word(text)] => {
                let pattern = PlugPattern::parse(text).ok();
                pattern.is_some_and(|pattern| {
                    !pattern.is_constant() && pattern.texts().any(|text| text.contains(char::is_alphabetic))
                })
            }
            list => list.len() == plugs.len(),
        };
        if is_name {
            column.get_mut().0 = names.iter().cloned().map(WordOrNumber::Word).collect();
            changed = true;
        }
    }
    if !changed {
        return Err("its console does not show names of plugs".to_owned());
    }
    if !renames_plugs {
        return Ok(None);
    }
    keep_numbers(console, plugs)?;
    Ok(Some(names))
}

/// Fills the columns that take numbers from the names of the plugs, such as a slot, because the new names lack them.
fn keep_numbers(console: &mut RawConsoleFace, plugs: &[String]) -> Result<(), String> {
    for column in console.plug.values_mut() {
        let [WordOrNumber::Word(text)] = column.get_ref().0.as_slice() else { continue };
        let Ok(pattern) = PlugPattern::parse(text) else { continue };
        if pattern.takes_only_numbers_of_name() {
            let expand = |(place, plug): (usize, &String)| {
                pattern.expand(PatternInput { plug, place, count: plugs.len() }).map(WordOrNumber::Word)
            };
            column.get_mut().0 = (1..).zip(plugs).map(expand).collect::<Result<_, _>>()?;
        }
    }
    Ok(())
}

/// Adds a banner to the welcome text.
pub(super) fn add_banner(console: &mut RawConsoleFace, kind: BannerKind) -> Result<(), String> {
    let Some(text) = console.welcome.as_mut() else {
        return Err("its console has no banner".to_owned());
    };
    // Console texts end their lines with a line feed. If the text ended with one, the new text does, too.
    let content = text.get_ref().trim_end_matches('\n');
    let line_ends = text.get_ref().split_at(content.len()).1;
    let with_banner = kind.apply_to(content).replace("\r\n", "\n");
    // Without a greeting, the prompt stood at the start of a line, and so it must after the banner.
    let line_ends = if text.get_ref().is_empty() && !with_banner.ends_with('\n') { "\n" } else { line_ends };
    *text.get_mut() = with_banner + line_ends;
    Ok(())
}
