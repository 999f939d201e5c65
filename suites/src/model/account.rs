//! The account with which an agent logs in to an emulated device.

use crate::model::case::LoginKind;

/// The account that the emulated devices of a run know, and the password that must not leak.
#[derive(Clone, Eq, PartialEq)]
pub struct Account {
    /// The user's name.
    pub user: String,
    /// The password.
    pub password: String,
}

impl std::fmt::Debug for Account {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Account").field("user", &self.user).field("password", &"***").finish()
    }
}

impl Account {
    /// Derives the account of a run from its seed.
    ///
    /// The password is a text that no agent prints by chance. It has at most 16 bytes, as IPMI 1.5 requires,
    /// and at least 8, as SNMPv3 does. There are only a few passwords, because devices cache the keys that
    /// they derive from one, and deriving a key takes SNMPv3 milliseconds (RFC 3414, A.2).
    pub fn from_seed(seed: u64) -> Self {
        const PASSWORDS: u64 = 16;
        let number = (seed % PASSWORDS).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 24;
        Account { user: "lab".to_owned(), password: format!("Zq{number:010x}") }
    }

    /// Returns the account that the agent is given for a login, which may be wrong on purpose.
    pub fn for_login(&self, login: LoginKind) -> Account {
        let mut given = self.clone();
        match login {
            LoginKind::Right | LoginKind::LowPrivilege => {}
            LoginKind::WrongPassword => given.password = given.password.chars().rev().collect(),
            LoginKind::UnknownUser => given.user = "nobody-here".to_owned(),
        }
        given
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_differ_by_seed_and_fit_ipmi_15() {
        let one = Account::from_seed(1);
        let two = Account::from_seed(2);
        assert_ne!(one.password, two.password);
        assert!(
            (8..=16).contains(&one.password.len())
                && one.password != one.for_login(LoginKind::WrongPassword).password
        );
        assert!(!format!("{one:?}").contains(&one.password));
    }
}
