//! The account with which an agent logs in to an emulated device.

use fencelab_devices::spec::FaceSpec;

use crate::model::call_detail::{CallDetail, PasswordStyle, UserStyle};
use crate::model::case::{Case, LoginKind};

/// The longest password that IPMI 1.5 allows.
const MAX_PASSWORD_BYTES: usize = 16;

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

    /// Returns the account of a case. An unusual password leaves out the characters that the endpoint cannot take.
    pub(crate) fn for_case(case: &Case, face: Option<&dyn FaceSpec>, user: Option<&str>) -> Self {
        let mut account = Account::from_seed(case.seed);
        if let Some(user) = user {
            user.clone_into(&mut account.user);
        }

        if let Some(length) = face.and_then(FaceSpec::password_length) {
            account.password = account.password.chars().cycle().take(length).collect();
        }

        for detail in case.details.iter() {
            match detail {
                CallDetail::User(UserStyle::At) => account.user += "@example.org",
                CallDetail::User(UserStyle::Backslash) => account.user.insert_str(0, "EXAMPLE\\"),
                CallDetail::Password(style) => {
                    account.password = unusual_password(&account.password, *style);
                    account.password.retain(|letter| face.is_none_or(|face| face.allows_in_password(letter)));
                }
                _ => {}
            }
        }
        account
    }

    /// Returns the account that the agent is given for a login, which may be wrong on purpose.
    pub fn for_login(&self, login: LoginKind) -> Account {
        let mut given = self.clone();
        match login {
            LoginKind::Right | LoginKind::LowPrivilege | LoginKind::NoRights => {}
            LoginKind::WrongPassword => given.password = given.password.chars().rev().collect(),
            LoginKind::UnknownUser => given.user = "nobody-here".to_owned(),
        }
        given
    }
}

/// Returns a password of 8 to 16 bytes that begins like a plain one, and that each common mistake changes.
fn unusual_password(plain: &str, style: PasswordStyle) -> String {
    let rest = match style {
        PasswordStyle::Blanks => " b 1 w9",
        // It ends with a quote that is not one of a pair.
        PasswordStyle::Quotes => r#"'q\z"w9""#,
        // A missing encoding turns `+` into a blank and `%41` into a letter, and a shell expands `$w`.
        PasswordStyle::Signs => "=#&+%41<:$w",
        // Latin-1 has only the first of these.
        PasswordStyle::NonAscii => "äb€жw9",
    };
    plain.chars().take(MAX_PASSWORD_BYTES - rest.len()).chain(rest.chars()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unusual_passwords_fit_ipmi_15() {
        use PasswordStyle::{Blanks, NonAscii, Quotes, Signs};
        for style in [Blanks, Quotes, Signs, NonAscii] {
            assert_eq!(unusual_password(&Account::from_seed(1).password, style).len(), 16);
        }
    }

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
