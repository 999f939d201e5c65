//! Keeps the variables for proxies from leading an agent away from its device.

/// The variables that name the hosts for which no proxy is used.
const EXEMPTIONS: [&str; 2] = ["no_proxy", "NO_PROXY"];

/// Returns whether a variable names a proxy, as `https_proxy` and `ALL_PROXY` do.
#[must_use]
pub fn is_proxy_variable(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    lower.strip_suffix("_proxy").is_some_and(|scheme| ["all", "ftp", "http", "https"].contains(&scheme))
}

/// Returns the changes of `variables` after which a program reaches `host` directly. `None` removes a variable.
///
/// A program that `may_use_others` keeps its proxies for other hosts. Any other loses them, because not every
/// client heeds an exemption.
#[must_use]
pub fn proxy_changes(
    variables: &[(String, String)],
    host: &str,
    may_use_others: bool,
) -> Vec<(String, Option<String>)> {
    let proxies = Vec::from_iter(variables.iter().filter(|(name, _)| is_proxy_variable(name)));
    if proxies.is_empty() || !may_use_others {
        return proxies.into_iter().map(|(name, _)| (name.clone(), None)).collect();
    }

    let value_of = |wanted: &str| variables.iter().find(|(name, value)| name == wanted && !value.is_empty());
    let hosts_for = |name: &str| match value_of(name).or_else(|| EXEMPTIONS.into_iter().find_map(value_of)) {
        // Clients take a star for all hosts only if it stands alone.
        Some((_, hosts)) if hosts == "*" => hosts.clone(),
        Some((_, hosts)) => format!("{hosts},{host}"),
        None => host.to_owned(),
    };
    EXEMPTIONS.map(|name| (name.to_owned(), Some(hosts_for(name)))).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(variables: &str, may_use_others: bool) -> String {
        let variables = variables.split(' ').filter_map(|word| word.split_once('='));
        let variables = Vec::from_iter(variables.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let changes = proxy_changes(&variables, "127.0.0.1", may_use_others).into_iter();
        Vec::from_iter(changes.map(|(name, value)| format!("{name}={}", value.unwrap_or_default()))).join(" ")
    }

    #[test]
    fn an_agent_without_other_hosts_loses_its_proxies() {
        assert_eq!(
            changes("ALL_PROXY=p https_proxy=p no_proxy=pdu USE_PROXY=1", false),
            "ALL_PROXY= https_proxy="
        );
    }

    #[test]
    fn any_other_program_gets_an_exemption() {
        assert_eq!(
            changes("http_proxy=p NO_PROXY=pdu", true),
            "no_proxy=pdu,127.0.0.1 NO_PROXY=pdu,127.0.0.1"
        );
        assert_eq!(changes("http_proxy=p no_proxy=*", true), "no_proxy=* NO_PROXY=*");
        assert_eq!(changes("ftp_proxy=p no_proxy=a NO_PROXY=*", true), "no_proxy=a,127.0.0.1 NO_PROXY=*");
        assert_eq!(changes("no_proxy=pdu", true), "");
    }
}
