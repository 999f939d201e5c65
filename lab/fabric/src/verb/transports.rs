//! Turns the names in `bench fabric --transport` into transports.

use fencelab_fabric::transport::TransportKind;

/// The transports that one name in `--transport` stands for.
#[derive(Clone, Debug)]
pub(crate) struct TransportGroup {
    kinds: Vec<TransportKind>,
    /// Whether the name is `ipoib`, whose `kinds` are only a substitute for real IPoIB.
    is_ipoib: bool,
}

/// The transports that measure real IPoIB.
const OVER_IPOIB: [TransportKind; 2] = [TransportKind::Udp, TransportKind::Tcp];
/// The transports that are measured with `--hosts` unless others are named.
const BETWEEN_HOSTS: [TransportKind; 4] =
    [TransportKind::Udp, TransportKind::Tcp, TransportKind::Rc, TransportKind::Ud];

pub(super) fn parse_transports(name: &str) -> Result<TransportGroup, String> {
    let kinds = TransportKind::resolve_name(name).map_err(|error| error.to_string())?;
    Ok(TransportGroup { kinds, is_ipoib: name.trim().eq_ignore_ascii_case("ipoib") })
}

/// Returns the transports for all networks, and those that are only for real IPoIB.
///
/// `has_ipoib` says whether the nodes share a real IPoIB network. If they do, the name `ipoib` means UDP and TCP on
/// that network, and the defaults leave out the emulation of IPoIB. Otherwise the name means that emulation.
pub(super) fn choose_kinds(
    named: &[TransportGroup],
    has_hosts: bool,
    has_ipoib: bool,
) -> (Vec<TransportKind>, &'static [TransportKind]) {
    if named.is_empty() {
        let all = if has_hosts { &BETWEEN_HOSTS[..] } else { &TransportKind::OURS };
        return (all.iter().copied().filter(|kind| !(has_ipoib && kind.is_emulated())).collect(), &[]);
    }
    let (real, others): (Vec<_>, Vec<_>) =
        named.iter().cloned().partition(|group| group.is_ipoib && has_ipoib);
    (kinds(&others), if real.is_empty() { &[] } else { &OVER_IPOIB })
}

/// Returns whether `ipoib` is among the names.
pub(super) fn names_ipoib(named: &[TransportGroup]) -> bool {
    named.iter().any(|group| group.is_ipoib)
}

/// Returns the named transports without duplicates.
pub(super) fn kinds(named: &[TransportGroup]) -> Vec<TransportKind> {
    let mut kinds = Vec::new();
    for kind in named.iter().flat_map(|group| &group.kinds) {
        if !kinds.contains(kind) {
            kinds.push(*kind);
        }
    }
    kinds
}

#[cfg(test)]
mod tests {
    use TransportKind::{IpoibRc, IpoibUd, Rc, Ud};

    use super::*;

    #[test]
    fn ipoib_is_the_real_one_where_there_is_one() {
        let choose = |names: [&str; 2], has_ipoib| {
            choose_kinds(&names.map(|name| parse_transports(name).unwrap()), true, has_ipoib)
        };
        assert_eq!(choose(["rdma", "ipoib"], true), (vec![Rc, Ud], &OVER_IPOIB[..]));
        assert_eq!(choose(["rdma", "ipoib"], false), (vec![Rc, Ud, IpoibUd, IpoibRc], &[][..]));
        assert_eq!(choose(["rc", "ipoib-ud"], true), (vec![Rc, IpoibUd], &[][..]));
        assert!(!choose_kinds(&[], false, true).0.contains(&IpoibUd));
    }
}
