//! The public reports of the faults that were seen on hardware.

use crate::basis::Sighting;
use crate::fault::{Fault, FaultKind, RequestKind};
use crate::plant::PowerCommand;
use crate::quirk::Quirk;

impl Fault {
    /// Returns the report that shows this fault on hardware, and the product that it is about.
    #[must_use]
    pub fn source(&self) -> Option<(&'static str, Sighting)> {
        match (&self.kind, self.scope.on) {
            (FaultKind::DoneLate(_), _) => of_quirk("slow-on"),
            (FaultKind::NotDone, Some(RequestKind::Command(PowerCommand::On))) => of_quirk("ignores-on"),
            (FaultKind::NotDone, _) => {
                let product = "a custom build of OpenBMC for an AST2600".to_owned();
                Some(("openbmc/openbmc, issue 3978", Sighting { product, devices: Vec::new() }))
            }
            _ => None,
        }
    }
}

fn of_quirk(name: &str) -> Option<(&'static str, Sighting)> {
    let quirk = Quirk::named(name).ok()?;
    Some((quirk.source, quirk.seen_on.clone()?))
}

#[cfg(test)]
mod tests {
    use crate::basis::SourceBasis;
    use crate::fault::{ArgumentValues, CATALOGUE, Fault};

    #[test]
    fn exactly_the_seen_faults_have_a_source() {
        for entry in CATALOGUE {
            let fault = Fault::new(entry.make(&ArgumentValues::default()));
            assert_eq!(fault.source().is_some(), entry.basis == SourceBasis::Seen, "{}", entry.name);
        }
    }
}
