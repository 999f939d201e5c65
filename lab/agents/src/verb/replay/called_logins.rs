//! Takes a login from the calls of a command's tools, for a device that has refused the one found in the command's text.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_base::sync::lock;
use fencelab_devices::Credentials;
use fencelab_exec::sandbox::{CallWatch, ToolCall};
use fencelab_suites::replay::PreparedClient;

use super::client::TranscriptClient;
use super::route::ClientRoute;
use crate::client_login::ToolLogin;

/// The calls of the last run that was watched.
#[derive(Debug, Default)]
pub(super) struct CalledLogins {
    watch: Mutex<Option<CallWatch>>,
    /// Whether no login has changed since that run began.
    is_settled: AtomicBool,
}

impl CalledLogins {
    /// Watches the first run, and the one after each new login. If that fails, a refused login is explained as usual.
    pub(super) fn watch(&self, prepared: &mut PreparedClient) {
        if !self.is_settled.swap(true, Ordering::Relaxed) {
            *lock(&self.watch) = CallWatch::start(&prepared.sandbox, &mut prepared.command).ok();
        }
    }

    /// Returns the login of the first call for a device, unless that is `current`.
    pub(super) fn find(&self, client: &TranscriptClient, current: &Credentials) -> Option<Credentials> {
        let ClientRoute::Redirected { address, name } = &client.route else { return None };
        if !may_learn_login(client) {
            return None;
        }
        let host = name.clone().unwrap_or_else(|| address.ip().to_string());
        let calls = lock(&self.watch).as_ref()?.calls();
        let ToolCall { call, password } = calls.into_iter().min_by_key(|call| !names_host(call, &host))?;

        let login = ToolLogin::of(&call).into_login();
        let called = Credentials {
            user: current.user.clone(),
            password: password.or_else(|| login.get("password").map(str::to_owned))?,
            kg: login.get("kg").map(str::to_owned).or_else(|| current.kg.clone()),
        };
        if called == *current {
            return None;
        }
        self.is_settled.store(false, Ordering::Relaxed);
        Some(called)
    }
}

/// Returns whether the device derives keys from a password that the user has not demanded.
pub(super) fn may_learn_login(client: &TranscriptClient) -> bool {
    ["ipmi", "snmp"].contains(&client.face.protocol()) && client.settings.login.takes_any_password
}

fn names_host(ToolCall { call, .. }: &ToolCall, host: &str) -> bool {
    call.arguments.iter().filter_map(|word| word.to_str()).any(|word| {
        let word = word.strip_prefix("-H").unwrap_or(word);
        word == host || word.split([':', '=', '[', ']']).any(|part| part.eq_ignore_ascii_case(host))
    })
}
