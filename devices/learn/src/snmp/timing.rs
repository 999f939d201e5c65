//! Measures the delay of SNMP orders, and the value that is shown meanwhile.

use crate::follow;
use crate::follow::Does;
use crate::note::{Certainty, Note};
use crate::snmp::columns::Naming;
use crate::snmp::model::{Control, Status, Timing};
use crate::snmp::plugs::NoPlugs;
use crate::snmp::read::{Field, Read};
use crate::timing;
use fencelab_devices::Power;

/// Returns the bounds on the delay of orders to `power`, and notes the value that was chosen.
pub(crate) fn timing(
    read: &Read,
    naming: &Naming,
    status: &Status,
    control: &Control,
    power: Power,
    neither: &mut NoPlugs,
    notes: &mut Vec<Note>,
) -> Timing {
    let does = match power {
        Power::On => Does::On,
        Power::Off => Does::Off,
    };
    let codes = control.orders.get(&does).map(Vec::as_slice).unwrap_or_default();
    let is_order = |plug: &str, field: &Field, value: &str| {
        codes.iter().any(|(code, _)| code == value)
            && control.spot.field(&naming.numbers(plug)).as_ref() == Some(field)
    };
    let is_status =
        |plug: &str, field: &Field| status.spot.field(&naming.numbers(plug)).as_ref() == Some(field);
    let (delay, on_the_way) =
        follow::delay(&read.story, power, &is_order, &is_status, &|value| status.reads(value));
    if !codes.is_empty() {
        notes.push(timing::note(timing::switching(power), &delay));
    }
    for (code, place) in &on_the_way {
        if !neither.iter().any(|(known, _)| known == code) {
            neither.push((code.clone(), place.clone()));
        }
    }
    let single = on_the_way.first().filter(|(first, _)| on_the_way.iter().all(|(code, _)| code == first));
    if let Some((code, place)) = single {
        let text = format!("the status is {code} while the plug is {}", timing::switching(power));
        notes.push(Note::new(Certainty::Likely, "status", text).seen([place]));
    }
    Timing { delay, on_the_way: single.map(|(code, _)| code.clone()) }
}
