//! The accounts and sessions of a Redfish service, and their privileges.

use std::time::Duration;

use data_encoding::BASE64;
use fencelab_wire::http::Request;
use serde_json::{Value, json};

use crate::credentials::Credentials;
use crate::face::RandomSource;
use crate::plant::MediaImage;
use crate::protocol::redfish::address::{ACCOUNTS, ROLES, ResourceTree, link};
use crate::protocol::redfish::described::{RedfishFace, WrongLogins};
use crate::protocol::redfish::tree::{PASSWORD_LENGTH, ROLE_PRIVILEGES, collection, resource};

/// The maximum number of accounts, which is more than any controller has.
const ACCOUNT_LIMIT: usize = 16;

/// Accounts and sessions of one service.
pub(super) struct AccountStore {
    accounts: Vec<RedfishAccount>,
    sessions: Vec<RedfishSession>,
    last_account_id: u32,
    last_session_id: u32,
    /// The number of changes to accounts so far.
    changes: u32,
    limit: usize,
    idle: Duration,
    policy: WrongLogins,
    wrong_in_a_row: u32,
    locked_until: Duration,
    /// The delay of the next answer.
    delay: Duration,
    /// Whether each login is that of the first account, as for a command that keeps the password of the real device.
    takes_any_login: bool,
    /// Whether a request needs no login.
    is_open: bool,
}

/// A user account of a Redfish service.
#[derive(Clone)]
struct RedfishAccount {
    id: String,
    user: String,
    password: String,
    role: String,
    enabled: bool,
    /// The number of its last change among those of all accounts.
    change: u32,
}

/// An open Redfish session.
struct RedfishSession {
    id: String,
    user: String,
    token: String,
    last_used: Duration,
}

impl std::fmt::Debug for AccountStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let users: Vec<&str> = self.accounts.iter().map(|account| account.user.as_str()).collect();
        f.debug_struct("AccountStore").field("users", &users).field("sessions", &self.sessions.len()).finish()
    }
}

/// The reason why a login or a change is refused.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum DenialReason {
    /// No user has this password.
    Unknown,
    /// There is no more room.
    Full,
    /// A property is missing or invalid.
    Invalid,
    /// This property can't be changed.
    ReadOnly(String),
    /// The request changes nothing.
    Nothing,
    /// The account or session does not exist.
    Missing,
}

/// The authenticated user of a request.
#[derive(Debug)]
pub(super) struct AuthenticatedUser {
    role: String,
}

impl AuthenticatedUser {
    /// Returns whether the user's role has this privilege.
    pub(super) fn may(&self, privilege: &str) -> bool {
        let mut roles = ROLE_PRIVILEGES.iter();
        roles.any(|(role, privileges)| *role == self.role && privileges.contains(&privilege))
    }
}

impl AccountStore {
    pub(super) fn new(credentials: &Credentials, face: &RedfishFace) -> Self {
        let account = RedfishAccount {
            id: "1".to_owned(),
            user: credentials.user.clone(),
            password: credentials.password.clone(),
            role: "Administrator".to_owned(),
            enabled: true,
            change: 0,
        };
        Self {
            accounts: vec![account],
            sessions: Vec::new(),
            last_account_id: 1,
            last_session_id: face.job.as_ref().map_or(0, |job| job.sessions.last_foreign_number),
            changes: 0,
            limit: face.session_limit,
            idle: face.session_idle,
            policy: face.wrong_logins,
            wrong_in_a_row: 0,
            locked_until: Duration::ZERO,
            delay: Duration::ZERO,
            takes_any_login: face.job.as_ref().is_some_and(|job| job.script.options.login.takes_any_password),
            is_open: face.job.as_ref().is_some_and(|job| job.is_open),
        }
    }

    /// Authenticates a request by its session token, or by name and password.
    pub(super) fn user(&mut self, now: Duration, request: &Request) -> Option<AuthenticatedUser> {
        self.expire(now);
        let has_other_scheme =
            request.headers.get("authorization").is_some_and(|it| !it.starts_with("Basic "));
        let name = match request.headers.get("x-auth-token") {
            None if self.is_open || self.takes_any_login && has_other_scheme => {
                self.accounts.first()?.user.clone()
            }
            Some(token) => {
                let session = self.sessions.iter_mut().find(|session| session.token == token)?;
                session.last_used = now;
                session.user.clone()
            }
            None => {
                let (name, password) = basic(request)?;
                self.account(now, &name, &password)?.user.clone()
            }
        };
        let account = self.accounts.iter().find(|account| account.user == name)?;
        Some(AuthenticatedUser { role: account.role.clone() })
    }

    /// Returns the account with this name and password. A wrong login delays the answer and counts towards the lockout.
    fn account(&mut self, now: Duration, name: &str, password: &str) -> Option<&RedfishAccount> {
        let fits = |account: &&RedfishAccount| {
            account.enabled && account.user == name && account.password == password
        };
        if now < self.locked_until {
            return None;
        }
        let account =
            self.accounts.iter().find(fits).or(self.accounts.first().filter(|_| self.takes_any_login));
        if account.is_some() {
            self.wrong_in_a_row = 0;
            return account;
        }
        self.delay = self.policy.delay;
        self.wrong_in_a_row += 1;
        if self.wrong_in_a_row >= self.policy.tries {
            (self.wrong_in_a_row, self.locked_until) = (0, now.saturating_add(self.policy.lockout));
        }
        None
    }

    /// Returns the delay that the last login has caused.
    pub(super) fn take_delay(&mut self) -> Duration {
        std::mem::take(&mut self.delay)
    }

    pub(super) fn sessions(&self) -> usize {
        self.sessions.len()
    }

    pub(super) fn forget_sessions(&mut self) {
        self.sessions.clear();
    }

    fn expire(&mut self, now: Duration) {
        let idle = self.idle;
        self.sessions.retain(|session| now < session.last_used.saturating_add(idle));
    }

    /// Opens a session in the collection at the address `sessions`, and returns its resource and its token.
    pub(super) fn log_in(
        &mut self,
        now: Duration,
        sessions: &str,
        body: &Value,
        random: RandomSource<'_>,
    ) -> Result<(Value, String), DenialReason> {
        let text = |key: &str| body.get(key).and_then(Value::as_str).ok_or(DenialReason::Invalid);
        let user = self
            .account(now, text("UserName")?, text("Password")?)
            .ok_or(DenialReason::Unknown)?
            .user
            .clone();
        self.expire(now);
        if self.sessions.len() >= self.limit {
            return Err(DenialReason::Full);
        }
        let mut token = [0; 16];
        random(&mut token);
        let token = fencelab_base::hex::encode(&token);
        self.last_session_id += 1;
        let id = self.last_session_id.to_string();
        let session = RedfishSession { id, user, token: token.clone(), last_used: now };
        let shown = session.to_resource(sessions);
        self.sessions.push(session);
        Ok((shown, token))
    }

    /// Ends a session.
    pub(super) fn log_out(&mut self, id: &str) -> Result<(), DenialReason> {
        let before = self.sessions.len();
        self.sessions.retain(|session| session.id != id);
        if self.sessions.len() < before { Ok(()) } else { Err(DenialReason::Missing) }
    }

    /// Returns the id of the session that was opened last.
    pub(super) fn last_session_id(&self) -> u32 {
        self.last_session_id
    }

    /// Creates an account, and returns its resource.
    pub(super) fn add(&mut self, body: &Value) -> Result<Value, DenialReason> {
        let text = |key: &str| body.get(key).and_then(Value::as_str).ok_or(DenialReason::Invalid);
        let user = text("UserName")?;
        let password = text("Password")?;
        let role = text("RoleId")?;
        let is_known = self.accounts.iter().any(|account| account.user == user);
        if user.is_empty() || is_known || password.len() < PASSWORD_LENGTH || !is_role(role) {
            return Err(DenialReason::Invalid);
        }
        if self.accounts.len() >= ACCOUNT_LIMIT {
            return Err(DenialReason::Full);
        }
        self.last_account_id += 1;
        self.changes += 1;
        let account = RedfishAccount {
            id: self.last_account_id.to_string(),
            user: user.to_owned(),
            password: password.to_owned(),
            role: role.to_owned(),
            enabled: body.get("Enabled").and_then(Value::as_bool).unwrap_or(true),
            change: self.changes,
        };
        let shown = account.to_resource();
        self.accounts.push(account);
        Ok(shown)
    }

    /// Changes an account, and returns its resource.
    pub(super) fn change(&mut self, id: &str, body: &Value) -> Result<Value, DenialReason> {
        let account =
            self.accounts.iter_mut().find(|account| account.id == id).ok_or(DenialReason::Missing)?;
        // Annotations change nothing.
        let wanted = body.as_object().into_iter().flatten().filter(|(key, _)| !key.contains('@'));
        let mut changed = account.clone();
        let mut read_only = None;
        let mut written = 0;
        for (key, value) in wanted {
            match (key.as_str(), value) {
                ("UserName", Value::String(user)) if !user.is_empty() => changed.user.clone_from(user),
                ("Password", Value::String(password)) if password.len() >= PASSWORD_LENGTH => {
                    changed.password.clone_from(password);
                }
                ("RoleId", Value::String(role)) if is_role(role) => changed.role.clone_from(role),
                ("Enabled", Value::Bool(enabled)) => changed.enabled = *enabled,
                ("Locked", Value::Bool(false)) => {}
                ("UserName" | "Password" | "RoleId" | "Enabled" | "Locked", _) => {
                    return Err(DenialReason::Invalid);
                }
                _ => {
                    read_only = Some(key.clone());
                    continue;
                }
            }
            written += 1;
        }
        if written == 0 {
            return Err(read_only.map_or(DenialReason::Nothing, DenialReason::ReadOnly));
        }
        self.changes += 1;
        changed.change = self.changes;
        *account = changed;
        let mut shown = account.to_resource();
        if let (Some(property), Some(shown)) = (read_only, shown.as_object_mut()) {
            let info = super::answer::info("PropertyNotWritable", Some(&property));
            shown.insert("@Message.ExtendedInfo".to_owned(), json!([info]));
        }
        Ok(shown)
    }

    /// Removes an account and its sessions.
    pub(super) fn remove(&mut self, id: &str) -> Result<(), DenialReason> {
        let place = self.accounts.iter().position(|account| account.id == id).ok_or(DenialReason::Missing)?;
        let account = self.accounts.remove(place);
        self.sessions.retain(|session| session.user != account.user);
        Ok(())
    }

    /// Returns the current resources of the accounts, and of the sessions at the address `sessions_at`.
    pub(super) fn resources(&mut self, now: Duration, sessions_at: &str) -> ResourceTree {
        self.expire(now);
        let sessions = self.sessions.iter().map(|session| session.to_resource(sessions_at));
        let all: Vec<Value> = sessions.chain(self.accounts.iter().map(RedfishAccount::to_resource)).collect();
        let address = |resource: &Value| Some(resource.get("@odata.id")?.as_str()?.to_owned());
        let mut tree: ResourceTree =
            all.into_iter().filter_map(|resource| Some((address(&resource)?, resource))).collect();
        let below = |uri: &str| -> Vec<String> {
            tree.keys().filter(|known| known.starts_with(uri)).cloned().collect()
        };
        let sessions = collection(sessions_at, "Session", "Sessions", &below(sessions_at));
        let accounts = collection(ACCOUNTS, "ManagerAccount", "Accounts", &below(ACCOUNTS));
        tree.insert(sessions_at.to_owned(), sessions);
        tree.insert(ACCOUNTS.to_owned(), accounts);
        tree
    }
}

impl RedfishSession {
    fn to_resource(&self, sessions: &str) -> Value {
        let uri = format!("{sessions}/{}", self.id);
        resource(&uri, "Session.v1_5_0.Session", &self.id, "Session", json!({"UserName": self.user}))
    }
}

impl RedfishAccount {
    fn to_resource(&self) -> Value {
        let more = json!({
            "@odata.etag": format!("\"{}-{}\"", self.id, self.change),
            "UserName": self.user,
            "Password": null,
            "RoleId": self.role,
            "Enabled": self.enabled,
            "Locked": false,
            "AccountTypes": ["Redfish"],
            "Links": {"Role": link(&format!("{ROLES}/{}", self.role))},
        });
        let uri = format!("{ACCOUNTS}/{}", self.id);
        resource(&uri, "ManagerAccount.v1_10_0.ManagerAccount", &self.id, "Account", more)
    }
}

fn is_role(name: &str) -> bool {
    ROLE_PRIVILEGES.iter().any(|(role, _)| *role == name)
}

/// Returns the name and the password in a request (RFC 7617).
fn basic(request: &Request) -> Option<(String, String)> {
    let (scheme, code) = request.headers.get("authorization")?.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let text = String::from_utf8(BASE64.decode(code.trim().as_bytes()).ok()?).ok()?;
    text.split_once(':').map(|(name, password)| (name.to_owned(), password.to_owned()))
}

/// Returns the secrets in a request: its credentials, and passwords in its content.
pub(super) fn secrets(request: &Request) -> Vec<String> {
    let proofs = request.headers.get("authorization").into_iter().chain(request.headers.get("x-auth-token"));
    let mut secrets: Vec<String> =
        proofs.map(|proof| proof.rsplit(' ').next().unwrap_or_default().to_owned()).collect();
    let body: Option<Value> = serde_json::from_slice(&request.body).ok();
    if let Some(body) = &body
        && let Some(password) = body.get("Password").and_then(Value::as_str)
    {
        secrets.push(password.to_owned());
    }
    let image = body.as_ref().and_then(|body| body.get("Image")?.as_str());
    secrets.extend(image.and_then(MediaImage::password_in).map(str::to_owned));
    secrets.retain(|secret| !secret.is_empty());
    secrets
}
