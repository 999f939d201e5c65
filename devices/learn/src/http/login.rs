//! Learns how a client logs in, and what each request has to show.
//!
//! Recordings mask their secrets, so only the places are known. If the answer to a login has a mask, and
//! later requests have one that the login lacked, that is a token. Any other mask is a key or a signature.

use std::collections::{BTreeMap, BTreeSet};

use toml_edit::{Table, Value};

use super::masks::{self, MaskedValue, TOKEN_DIGITS};
use super::plugs::{HttpFindings, HttpStep};
use super::refusals::Refusals;
use super::rule::{has_password, recorded_user};
use crate::escape::escape_controls;
use crate::note::{Certainty, LearnNote};
use crate::values::{braces, list, pattern, table};
use fencelab_devices::wording::{self, WordKind};

/// The part of a request in the login. If its recordings differ in that, the first variant holds.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Access {
    Open,
    /// It shows a password, and gets a token.
    LogsIn,
    /// It shows another secret, and gets a token.
    LogsInBySecret,
    /// It shows a key or a signature.
    Secret,
    Password,
    Token,
    LogsOut,
}

/// The login of a draft.
#[derive(Default)]
pub(super) struct LearntLogin {
    /// The part of each request, by its key.
    access: BTreeMap<usize, Access>,
    /// The words after which requests show their token.
    token_labels: BTreeSet<String>,
    /// The place of a secret that is known to depend on the password.
    key: Option<MaskedValue>,
    has_basic: bool,
    /// The value of the key `digest`.
    digest: Option<Value>,
    user: Option<String>,
    /// Whether each power command needs a login that the draft checks.
    is_checked: bool,
}

fn has_scheme(step: &HttpStep<'_>, scheme: &str) -> bool {
    let value = step.exchange.request.headers.get("authorization").unwrap_or_default();
    value.split(' ').next().is_some_and(|shown| shown.eq_ignore_ascii_case(scheme))
}

fn labels(values: Vec<MaskedValue>) -> BTreeSet<String> {
    values.into_iter().map(|value| value.label).collect()
}

impl LearntLogin {
    /// `user` is that of the recorded call, which is masked together with the password in HTTP Basic.
    pub(super) fn new(found: &HttpFindings<'_>, refusals: &Refusals, user: Option<&str>) -> Self {
        let steps = &found.steps;
        let named_user = steps.iter().find_map(|step| recorded_user(&step.exchange.request));
        let mut login = Self {
            has_basic: steps.iter().any(|step| has_scheme(step, "Basic")),
            digest: digest(refusals).filter(|_| steps.iter().any(|step| has_scheme(step, "Digest"))),
            user: named_user.or(user.map(str::to_owned)),
            ..Self::default()
        };

        for steps in steps.chunk_by(|step, next| step.file == next.file) {
            login.follow_session(found, steps);
        }
        if refusals.wrong_login.is_some() {
            login.key = login.find_key(steps);
        }

        // A device may also know its client by the address, and give no token.
        let (about_power, others): (Vec<_>, Vec<_>) =
            steps.iter().partition(|step| step.shows.is_some() || found.effect(step).is_some());
        if login.token_labels.is_empty() && about_power.iter().all(|step| login.is_open(step)) {
            let logins = others.iter().filter(|step| has_password(&step.exchange.request));
            login.access.extend(logins.map(|step| (step.key, Access::LogsIn)));
        }

        let has_open_login = login.key.is_none() && login.has(Access::LogsInBySecret);
        let mut orders = steps.iter().filter(|step| found.effect(step).is_some());
        login.is_checked = !has_open_login && orders.all(|step| !login.is_open(step));
        login
    }

    /// Notes the part of each request of one recording.
    fn follow_session(&mut self, found: &HttpFindings<'_>, steps: &[HttpStep<'_>]) {
        let mut session: Option<(&HttpStep<'_>, BTreeSet<String>)> = None;
        // A secret that was sent without a session, such as a signature, does not come from a later login.
        let mut independent = BTreeSet::new();
        for (index, step) in steps.iter().enumerate() {
            let mut access = self.own_access(step);
            if access == Access::Secret
                && let Some((login, tokens)) = &session
                && !tokens.is_disjoint(&labels(masks::in_request(&step.exchange.request)))
            {
                access = if logs_out(step, login) { Access::LogsOut } else { Access::Token };
            } else if access != Access::Open && step.shows.is_none() && found.effect(step).is_none() {
                let tokens = self.tokens_of(step, &steps[index + 1..], &independent);
                if !tokens.is_empty() {
                    access = if access == Access::Password { Access::LogsIn } else { Access::LogsInBySecret };
                    self.token_labels.extend(tokens.iter().cloned());
                    session = Some((step, tokens));
                }
            }

            match access {
                Access::LogsOut => session = None,
                Access::Secret => independent.extend(labels(masks::in_request(&step.exchange.request))),
                _ => {}
            }
            self.access.entry(step.key).and_modify(|known| *known = access.min(*known)).or_insert(access);
        }
    }

    /// Returns what a request shows, regardless of those before it.
    fn own_access(&self, step: &HttpStep<'_>) -> Access {
        let request = &step.exchange.request;
        if has_password(request)
            || has_scheme(step, "Basic")
            || self.has_digest() && has_scheme(step, "Digest")
        {
            Access::Password
        } else if masks::in_request(request).is_empty() {
            Access::Open
        } else {
            Access::Secret
        }
    }

    /// Returns the labels under which later requests show a token from the answer to this one. `independent` has the
    /// labels of the secrets that earlier requests have shown.
    fn tokens_of(
        &self,
        login: &HttpStep<'_>,
        later: &[HttpStep<'_>],
        independent: &BTreeSet<String>,
    ) -> BTreeSet<String> {
        let given = labels(masks::in_response(&login.exchange.response));
        let users = later.iter().filter(|step| self.own_access(step) == Access::Secret);
        // A described login does not take a token in place of its password.
        if given.is_empty() || users.clone().any(|step| step.key == login.key) {
            return BTreeSet::new();
        }

        let mut held = labels(masks::in_request(&login.exchange.request));
        // A login may renew the cookie of its form.
        held.retain(|label| !given.contains(label) || self.own_access(login) != Access::Password);
        held.extend(independent.difference(&given).cloned());
        let shown = users.flat_map(|step| labels(masks::in_request(&step.exchange.request)));
        shown.filter(|label| !held.contains(label)).collect()
    }

    /// Returns the place of the only secret. The device has refused another password, so that secret holds it.
    fn find_key(&self, steps: &[HttpStep<'_>]) -> Option<MaskedValue> {
        if self.has(Access::Password) || self.has(Access::LogsIn) {
            return None;
        }
        let (with_key, others): (Vec<_>, Vec<_>) = steps
            .iter()
            .partition(|step| matches!(self.access(step), Access::Secret | Access::LogsInBySecret));
        let mut secrets = with_key.iter().flat_map(|step| masks::in_request(&step.exchange.request));
        let mut tokens = others.iter().flat_map(|step| masks::in_request(&step.exchange.request));

        let key = secrets.next().filter(|key| !key.label.is_empty())?;
        (secrets.all(|other| other.prefix == key.prefix) && tokens.all(|other| other.label != key.label))
            .then_some(key)
    }

    fn access(&self, step: &HttpStep<'_>) -> Access {
        self.access.get(&step.key).copied().unwrap_or(Access::Open)
    }

    fn has(&self, access: Access) -> bool {
        self.access.values().any(|known| *known == access)
    }

    fn exists(&self) -> bool {
        self.access.values().any(|access| *access != Access::Open)
    }

    fn is_open(&self, step: &HttpStep<'_>) -> bool {
        match self.access(step) {
            Access::Open => true,
            Access::Secret | Access::LogsInBySecret => self.key.is_none(),
            Access::LogsIn | Access::Password | Access::Token | Access::LogsOut => false,
        }
    }

    pub(super) fn has_basic(&self) -> bool {
        self.has_basic
    }

    pub(super) fn has_digest(&self) -> bool {
        self.digest.is_some()
    }

    /// Returns whether the answer to a request can show the token.
    pub(super) fn knows_token(&self, step: &HttpStep<'_>) -> bool {
        matches!(self.access(step), Access::LogsIn | Access::LogsInBySecret | Access::Token)
    }

    /// Returns the keys of a request's table.
    pub(super) fn request_keys(&self, step: &HttpStep<'_>) -> Table {
        let access = self.access(step);
        table! {
            "open" => self.is_open(step).then_some(true),
            "logs-in" => matches!(access, Access::LogsIn | Access::LogsInBySecret).then_some(true),
            "logs-out" => (access == Access::LogsOut).then_some(true),
        }
    }

    /// Returns the value of `device.unchecked-login`, if it needs one.
    pub(super) fn unchecked(&self) -> Option<Value> {
        if self.exists() && !self.is_checked {
            Some(list(["user", "password"]))
        } else {
            self.key.as_ref().map(|_| list(["user"]))
        }
    }

    /// Returns the value of `face.http.login`, if there is a login.
    pub(super) fn value(&self) -> Option<Value> {
        let labels = Vec::from_iter(self.token_labels.iter().map(|label| regex::escape(label)));
        let token = format!("(?:{})[^a-z0-9]*(?<token>[0-9a-f]{{{TOKEN_DIGITS}}})", labels.join("|"));
        self.exists().then(|| {
            braces! {
                "learnt" => true,
                "user" => self.user.as_ref(),
                // The proof cannot compute a digest, and logs in by Basic.
                "basic" => (self.has_basic || self.has_digest()).then_some(true),
                "digest" => self.digest.clone(),
                "key" => self.key.as_ref().map(|key| pattern(&key_pattern(key))),
                "token" => (!labels.is_empty()).then(|| pattern(&token)),
            }
        })
    }

    pub(super) fn describe(&self, found: &HttpFindings<'_>, refusals: &Refusals, notes: &mut Vec<LearnNote>) {
        for (access, what) in [(Access::LogsIn, "logs in"), (Access::LogsOut, "logs out")] {
            let Some(step) = found.steps.iter().find(|step| self.access(step) == access) else { continue };
            let text = format!("`{} {}` {what}", step.exchange.request.method, escape_controls(path(step)));
            notes
                .push(LearnNote::new(Certainty::Likely, "login", text).with_evidence([&step.exchange.place]));
        }
        if !self.exists() {
            return;
        }

        let (certainty, text) = if self.is_checked {
            (
                Certainty::Likely,
                "the draft checks the password; if a client sends a hash \
                 instead, the draft accepts it unchecked",
            )
        } else {
            (
                Certainty::Unknown,
                "the recordings do not show how to check the login, so the draft accepts any login",
            )
        };
        let refusal = refusals.wrong_login.iter().map(|exchange| &exchange.place);
        notes.push(LearnNote::new(certainty, "login", text).with_evidence(refusal));
    }
}

fn path<'a>(step: &HttpStep<'a>) -> &'a str {
    step.exchange.request.target.split('?').next().unwrap_or_default()
}

fn logs_out(step: &HttpStep<'_>, login: &HttpStep<'_>) -> bool {
    let text = step.request.text().to_ascii_lowercase().replace(['-', '_'], "");
    let deletes_login = step.exchange.request.method == "DELETE" && path(step).starts_with(path(login));
    !step.form.names_plug && (deletes_login || wording::has_part(&text, &[WordKind::Logout]))
}

fn key_pattern(key: &MaskedValue) -> String {
    let value = match key.next {
        None | Some('&') => r"[^&\s]*".to_owned(),
        Some('\n') => ".*".to_owned(),
        Some('"') => r#"(?:[^"\\]|\\.)*"#.to_owned(),
        Some(end) => format!(r"[^{}\n]*", regex::escape(&end.to_string())),
    };
    format!(r"\b{}(?<password>{value})", regex::escape(&key.prefix))
}

/// Returns the value of the key `digest` for the recorded challenge.
fn digest(refusals: &Refusals) -> Option<Value> {
    let mut challenges = refusals.challenge.as_ref()?.response.headers.all("www-authenticate");
    let challenge = challenges.find(|challenge| challenge.starts_with("Digest "))?;
    let realm = challenge.split_once("realm=\"")?.1.split('"').next()?;
    let algorithm = if challenge.contains("SHA-256") { "SHA-256" } else { "MD5" };
    Some(braces! { "realm" => realm, "algorithm" => algorithm })
}
