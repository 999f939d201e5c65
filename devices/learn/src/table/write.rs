//! Writes a table as `[plant]` and its face.

use std::fmt::Write as _;
use std::ops::Range;

use fencelab_devices::duration;

use super::answers::RowAnswers;
use super::{RecordedTable, RowRole, StatePlace, TableAnswer, TableFace, TableRow};
use crate::description::quoted;
use crate::escape::literal;
use crate::timing;

const SHOWS: &str = "{{ plug.shows }}";

pub(super) fn plant(table: &RecordedTable) -> String {
    let mut text = format!("\n[plant]\nplugs = [{{ name = {}, power = \"on\" }}]\n", quoted(&table.plug));
    for (power, delay) in &table.delays {
        let _ = writeln!(text, "delay.{power} = \"{}\"", duration::format(timing::value(delay)));
    }
    text
}

pub(super) fn face(table: &RecordedTable, face: &TableFace, state: &StatePlace) -> String {
    let words = if let StatePlace::At(place) = state { table.words_at(*place) } else { None };
    let [on, off] = words.as_ref().map_or(["on", "off"], |words| [&words.on, &words.off]).map(quoted);
    let mut text = format!(
        "\n# Each request gets the answer that it got at the same power.\n\
         [face.{}]\nwords = {{ on = {on}, off = {off} }}\n{}",
        face.name, face.keys
    );

    let writer = RowWriter { table, face, state };
    for (mode, heading) in face.modes.iter().enumerate() {
        text += heading;
        for (index, row) in table.rows.iter().enumerate().filter(|(_, row)| row.request.mode == mode) {
            writer.write(&mut text, index, row);
        }
    }
    text
}

struct RowWriter<'a> {
    table: &'a RecordedTable,
    face: &'a TableFace,
    state: &'a StatePlace,
}

impl RowWriter<'_> {
    fn write(&self, text: &mut String, index: usize, row: &TableRow) {
        let (first, say) = match &row.answers {
            RowAnswers::None => return,
            RowAnswers::Fixed(answer) => (answer, self.template(&answer.text)),
            RowAnswers::ByPower { on, off } => (on, self.by_power(index, on, off)),
        };
        let face = self.face;
        let _ = write!(text, "\n[[{}]]\n{}", face.row_heading, row.request.keys);

        match row.role {
            RowRole::Reads | RowRole::Unknown if !face.has_guard => {}
            RowRole::Reads => text.push_str("harmless = true\n"),
            RowRole::Orders(effect) => *text += &format!("orders = \"{}\"\n", effect.name()),
            RowRole::Asks => {}
            RowRole::Unknown => text.push_str("harmless = false  # It was not seen in a status query.\n"),
        }
        let when_off =
            if let RowAnswers::ByPower { off, .. } = &row.answers { off.status } else { first.status };
        match first.status.zip(when_off) {
            Some((on, off)) if on == off => *text += &format!("{} = {on}\n", face.status_key),
            Some((on, off)) => {
                *text +=
                    &format!("{} = \"{{{{ {off} if plug.power == 'off' else {on} }}}}\"\n", face.status_key)
            }
            None => {}
        }
        let _ = writeln!(
            text,
            "{} = {}\nsource = {}",
            row.request.answer_key,
            quoted(&say),
            quoted(&first.place.to_string())
        );
    }

    fn by_power(&self, row: usize, on: &TableAnswer, off: &TableAnswer) -> String {
        let places_of = |range: Range<usize>| {
            let places = self.table.places.get(range).unwrap_or_default().iter();
            places.filter(move |(of, _)| *of == row).map(|(_, place)| place)
        };

        let (mut when_on, mut when_off) = (self.template(&on.text), self.template(&off.text));
        match self.state {
            StatePlace::Unknown => {}
            StatePlace::Mixed(range) => {
                let mut mixed = on.text.clone();
                for place in places_of(range.clone()).rev() {
                    mixed.replace_range(place.on.clone(), &off.text[place.off.clone()]);
                }
                when_on = self.template(&mixed);
            }
            StatePlace::At(at) => {
                if let Some(place) = places_of(*at..at + 1).next() {
                    (when_on, when_off) =
                        (self.with_state(&on.text, &place.on), self.with_state(&off.text, &place.off));
                }
            }
        }

        if when_on == when_off {
            return when_on;
        }
        // The plus signs keep the white space beside the tags.
        format!("{{% if plug.power == 'off' +%}}{when_off}{{%+ else +%}}{when_on}{{%+ endif %}}")
    }

    fn with_state(&self, text: &str, place: &Range<usize>) -> String {
        self.template(&text[..place.start]) + SHOWS + &self.template(&text[place.end..])
    }

    fn template(&self, text: &str) -> String {
        let variables = self.face.variables.iter();
        variables.fold(literal(text), |template, (token, variable)| template.replace(token, variable))
    }
}
