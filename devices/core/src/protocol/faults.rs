//! The questions about faults that need the table of protocols: which protocol has which fault, and which error names exist.

use std::collections::BTreeSet;

use super::PROTOCOLS;
use crate::error::suggest;
use crate::fault::{
    ArgumentValues, CATALOGUE, Entry, Fault, FaultArgument, FaultError, FaultKind, FaultSupport, FaultTrait,
    parse,
};
use crate::spec::DeviceSpec;

/// Returns the faults of the endpoints that have this name for their protocol.
fn support(name: &str) -> &'static FaultSupport {
    let protocol = PROTOCOLS.iter().find(|protocol| protocol.endpoints.contains(&name));
    protocol.map_or(&FaultSupport::NONE, |protocol| protocol.faults)
}

/// Returns the words that any protocol has for the argument of a fault, sorted and each once.
pub(crate) fn all_words(entry: &Entry) -> Vec<&'static str> {
    let words = PROTOCOLS.iter().flat_map(|protocol| entry.supported_words(protocol.faults));
    words.copied().collect::<BTreeSet<_>>().into_iter().collect()
}

impl Entry {
    /// Returns whether a protocol has this kind of fault.
    #[must_use]
    pub fn is_for(&self, protocol: &str) -> bool {
        self.is_supported_by(support(protocol))
    }

    /// Returns the words that a protocol has for the argument, or none if the argument is no such word.
    #[must_use]
    pub fn words(&self, protocol: &str) -> &'static [&'static str] {
        self.supported_words(support(protocol))
    }

    /// Returns the fault with an argument in the middle of its range, or with the protocol's first word.
    /// `state` is used if the argument is a state.
    #[must_use]
    pub fn example(&self, protocol: &str, state: &str) -> FaultKind {
        let mut values = ArgumentValues::default();
        match self.argument {
            FaultArgument::Bytes { min, max } | FaultArgument::Number { min, max } => {
                values.number = min.midpoint(max).into()
            }
            FaultArgument::Time { min, max } | FaultArgument::PhaseAndTime { min, max } => {
                values.time = (min + max) / 2
            }
            FaultArgument::Value(numbers) => {
                values.number = numbers.get(numbers.len() / 2).copied().unwrap_or_default();
            }
            FaultArgument::OneOf(_) => {
                values.word = self.words(protocol).first().copied().unwrap_or_default().to_owned()
            }
            FaultArgument::State => values.word = state.to_owned(),
            FaultArgument::None | FaultArgument::Edge | FaultArgument::Structure => {}
        }
        self.make(&values)
    }
}

impl FaultKind {
    /// Returns whether a protocol has this kind of fault, and its word if it takes one.
    #[must_use]
    pub fn is_for(&self, protocol: &str) -> bool {
        self.is_supported_by(support(protocol))
    }

    /// Returns the error with which a protocol denies the request of an account without rights.
    #[must_use]
    pub fn denial(protocol: &str) -> Option<Self> {
        support(protocol).denial.map(|name| Self::Error(name.to_owned()))
    }

    /// Returns whether a client can learn nothing from a request that this fault hits, except that it is not served.
    #[must_use]
    pub fn ends_service(&self) -> bool {
        let Self::Error(name) = self else { return self.has(FaultTrait::EndsService) };
        let mut supports = PROTOCOLS.iter().map(|protocol| protocol.faults);
        supports.any(|support| support.denial == Some(name) || support.outages.contains(&name.as_str()))
    }
}

impl Fault {
    /// Reads an expression of any number of faults joined by `+`; blank text is no fault.
    ///
    /// # Errors
    /// The error says what is wrong, at which character, and how to fix it.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, FaultError> {
        parse::expression(text, all_words)
    }
}

impl std::str::FromStr for Fault {
    type Err = FaultError;

    /// Reads exactly one fault.
    fn from_str(text: &str) -> Result<Self, FaultError> {
        parse::one(text, all_words)
    }
}

// The errors of these two checks are text, because their signatures have been released.
impl DeviceSpec {
    /// Checks that a state that a fault names is documented, and that an error belongs to one of the device's
    /// protocols.
    ///
    /// # Errors
    /// What is wrong, with a suggestion for a misspelt state.
    pub fn check(&self, fault: &Fault) -> Result<(), String> {
        let protocols = || self.faces.iter().map(|face| face.protocol());
        let entry = fault.kind.entry();
        let name = fault.kind.arguments().word;
        let hint =
            |known: Vec<&str>| suggest(&name, known).map_or_else(String::new, |hint| format!("; {hint}"));
        match entry.argument {
            FaultArgument::State if self.lacks_state_of(fault) => {
                let hint = hint(self.states().map(|state| state.name.as_str()).collect());
                Err(format!("`{}` documents no state `{name}`{hint}", self.id))
            }
            FaultArgument::OneOf(_) if !protocols().any(|protocol| fault.kind.is_for(protocol)) => {
                let hint = hint(protocols().flat_map(|protocol| entry.words(protocol)).copied().collect());
                let protocol_names = protocols().collect::<Vec<_>>().join(" and ");
                Err(format!("`{}` speaks {protocol_names}, which has no error `{name}`{hint}", self.id))
            }
            // The device has this state or error, or the argument means the same on every device.
            FaultArgument::State
            | FaultArgument::OneOf(_)
            | FaultArgument::None
            | FaultArgument::Time { .. }
            | FaultArgument::Bytes { .. }
            | FaultArgument::Number { .. }
            | FaultArgument::Value(_)
            | FaultArgument::Edge
            | FaultArgument::Structure
            | FaultArgument::PhaseAndTime { .. } => Ok(()),
        }
    }

    /// Returns whether the argument of a fault is a state that this device does not document.
    fn lacks_state_of(&self, fault: &Fault) -> bool {
        let name = fault.kind.arguments().word;
        fault.kind.entry().argument == FaultArgument::State && self.states().all(|state| state.name != name)
    }

    /// Returns false for a fault of its protocol that the device cannot put into its answers.
    #[must_use]
    pub fn can_show(&self, fault: &FaultKind) -> bool {
        self.faces.iter().any(|face| face.can_show(fault))
    }

    /// Returns the kinds of faults that its protocol has, but that the device cannot put into its answers.
    #[must_use]
    pub fn left_out_faults(&self) -> Vec<&'static str> {
        let protocol = self.faces.first().map_or("", |face| face.protocol());
        let entries = CATALOGUE.iter().filter(|entry| entry.is_for(protocol));
        entries.filter(|entry| !self.can_show(&entry.example(protocol, ""))).map(|entry| entry.name).collect()
    }

    /// Checks that a fault applies to this device.
    ///
    /// # Errors
    /// Why it does not, and what the device has instead.
    pub fn check_fault(&self, fault: &Fault) -> Result<(), String> {
        if !self.faces.iter().any(|face| fault.kind.is_for(face.protocol())) {
            let protocol = self.faces.first().map_or("its protocol", |face| face.protocol());
            let words = fault.kind.entry().words(protocol);
            let hint =
                if words.is_empty() { String::new() } else { format!("; it supports {}", words.join(", ")) };
            return Err(format!("{protocol} does not support the fault `{}`{hint}", fault.kind));
        }
        if !self.can_show(&fault.kind) {
            return Err(format!(
                "the draft sends only recorded answers, so it cannot have the fault `{}`",
                fault.kind.entry().name
            ));
        }
        if let Some(plug) = &fault.scope.plug
            && self.plant.plugs.iter().all(|(name, _)| name != plug)
        {
            return Err(format!("the device has no plug `{plug}`"));
        }
        if self.lacks_state_of(fault) {
            let names: BTreeSet<&str> = self.states().map(|state| state.name.as_str()).collect();
            let names = if names.is_empty() { "none".to_owned() } else { Vec::from_iter(names).join(", ") };
            return Err(format!("the device has no state `{}`; it has {names}", fault.kind.arguments().word));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_protocol_has_words_of_its_own() {
        for entry in CATALOGUE.iter().filter(|entry| matches!(entry.argument, FaultArgument::OneOf(_))) {
            for (protocol, own, other) in [("ipmi", "node-busy", "gen-err"), ("snmp", "gen-err", "node-busy")]
            {
                let words = entry.words(protocol);
                assert!(words.contains(&own) && !words.contains(&other), "{} in {protocol}", entry.name);
                let mine = entry.example(protocol, "");
                let theirs = FaultKind::Error(other.to_owned());
                assert!(mine.is_for(protocol) && !theirs.is_for(protocol), "{mine}");
            }
            assert!(entry.words("telnet").contains(&"busy"));
            assert!(entry.words("gopher").is_empty());
        }
    }

    #[test]
    fn protocols_whose_endpoints_share_a_name_have_the_same_faults() {
        for protocol in PROTOCOLS {
            for name in protocol.endpoints {
                assert_eq!(format!("{:?}", support(name)), format!("{:?}", protocol.faults), "{name}");
            }
        }
    }
}
