//! Works out how long a cluster takes from the failure of a node to the request to fence it.

use fencelab_quorum::conf::ConfSection;

/// The defaults of corosync 3.1, in milliseconds.
const TOKEN: u64 = 3000;
const TOKEN_COEFFICIENT: u64 = 650;

/// Returns the seconds until corosync has formed a membership without a failed one of its nodes.
///
/// It waits for its token, and then for consensus. Each node after the second makes the token timeout longer.
pub(crate) fn seconds(corosync: &ConfSection, nodes: usize) -> u64 {
    let number = |path| corosync.number(path).ok().flatten().map(u64::from);
    let further_nodes = nodes.saturating_sub(2) as u64;
    let token = number("totem.token").unwrap_or(TOKEN)
        + further_nodes * number("totem.token_coefficient").unwrap_or(TOKEN_COEFFICIENT);

    let consensus = number("totem.consensus").unwrap_or(token + token / 5);
    (token + consensus).div_ceil(1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_and_the_consensus_add_up() {
        for (totem, nodes, expected) in [
            ("", 2, 7),
            ("", 3, 9),
            ("token: 30000", 2, 66),
            ("token: 5000\nconsensus: 7000\ntoken_coefficient: 0", 5, 12),
        ] {
            let corosync = ConfSection::parse(&format!("totem {{\n{totem}\n}}\n")).unwrap();
            assert_eq!(seconds(&corosync, nodes), expected, "{totem}");
        }
    }
}
