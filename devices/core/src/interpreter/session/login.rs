//! The login of a console: prompts, right and wrong passwords, lockouts and session limits.

use std::sync::Arc;
use std::time::Duration;

use crate::face::{Face as _, FaceContext, LoggedAnswer, RequestOutcome};
use crate::fault::{FaultEffect, RequestKind};
use crate::interpreter::described::ConsoleText;
use crate::interpreter::session::line::{ConsoleSession, LoginStage};
use crate::interpreter::session::{InterpreterEndpoint, SessionTurn};

impl InterpreterEndpoint {
    /// Returns whether a user may log in before a session exists, as SSH asks.
    pub(super) fn lets_in(
        &mut self,
        now: Duration,
        user: &str,
        password: Option<&str>,
        context: &mut FaceContext<'_>,
    ) -> bool {
        if self.prompts_for_login() {
            return true;
        }
        let is_accepted = self.accepts_login(now, user, password.unwrap_or_default(), context);
        self.count_login(now, is_accepted);
        is_accepted
    }

    /// Sends the first login prompt, if there is one.
    pub(super) fn ask_user(&self, turn: &mut SessionTurn<'_, '_>) {
        let prompt = self.begin_login(turn);
        self.send_text(prompt, turn);
    }

    /// Lets the session wait for a login, and returns its first prompt.
    pub(super) fn begin_login(&self, turn: &mut SessionTurn<'_, '_>) -> Option<&ConsoleText> {
        let login = self.spec.login.as_ref()?;
        turn.session.stage = match login.user {
            Some(_) => LoginStage::User,
            None => LoginStage::Password { user: self.credentials.user.clone() },
        };
        login.user.as_ref().or(login.password.as_ref())
    }

    pub(super) fn handle_user(&mut self, user: &str, turn: &mut SessionTurn<'_, '_>) {
        turn.output.begin_answer(RequestKind::Session, Duration::ZERO);
        let user = user.trim();
        let spec = Arc::clone(&self.spec);
        let Some(login) = &spec.login else { return };
        if user.is_empty() && !login.takes_empty_user {
            return self.ask_user(turn);
        }
        match &login.password {
            Some(text) => {
                turn.session.stage = LoginStage::Password { user: user.to_owned() };
                self.send_text(Some(text), turn);
            }
            None => self.handle_password(user, &self.credentials.password.clone(), turn),
        }
    }

    pub(super) fn handle_password(&mut self, user: &str, password: &str, turn: &mut SessionTurn<'_, '_>) {
        let spec = Arc::clone(&self.spec);
        let Some(login) = &spec.login else { return };
        turn.output.begin_answer(RequestKind::Session, login.delay);
        let was_locked = turn.now < self.locked_until;
        let is_accepted = self.accepts_login(turn.now, user, password, turn.context);
        self.count_login(turn.now, is_accepted);
        let answer = if is_accepted {
            LoggedAnswer::new(RequestOutcome::Accepted, "welcome")
        } else if user == self.credentials.user && password == self.credentials.password {
            // A fault or a lockout has refused it.
            LoggedAnswer::new(RequestOutcome::Refused, "refused")
        } else {
            turn.context.refused_login("refused")
        };
        self.log((RequestKind::Session, format!("login {user}")), Some(answer), &[], turn);
        if is_accepted {
            turn.session.user = Some(user.to_owned());
            return self.enter(turn);
        }
        turn.session.tries += 1;
        self.send_text(Some(&login.refused), turn);
        if was_locked || turn.session.tries >= login.tries {
            self.send_text(Some(&login.locked), turn);
            turn.session.is_over = true;
        } else {
            self.ask_user(turn);
        }
    }

    /// Handles a login that is a command, such as `login USER PASSWORD`.
    pub(super) fn login_by_command(&self, turn: &mut SessionTurn<'_, '_>) -> bool {
        let typed = &mut turn.session.typed;
        let user = typed.get("user").cloned().unwrap_or_default();
        // Captured groups are kept and may appear in a text.
        let password = typed.remove("password").unwrap_or_default();
        typed.insert("input".to_owned(), fencelab_transcript::redact::PLACEHOLDER.to_owned());
        let is_accepted = match &self.spec.login {
            Some(_) => self.accepts_login(turn.now, &user, &password, turn.context),
            None => user == self.credentials.user && password == self.credentials.password,
        };
        if is_accepted {
            turn.session.user = Some(user);
        } else {
            turn.session.tries += 1;
            turn.session.is_over =
                self.spec.login.as_ref().is_some_and(|login| turn.session.tries >= login.tries);
        }
        is_accepted
    }

    /// Completes the login.
    pub(super) fn enter(&self, turn: &mut SessionTurn<'_, '_>) {
        let other_sessions = self.sessions.values().filter(|session| session.is_logged_in()).count();
        let refuses_second =
            |effect: &FaultEffect| other_sessions > 0 && matches!(effect, FaultEffect::RefuseSecondSession);
        if other_sessions >= self.spec.sessions.limit
            || turn.context.has_session_fault(turn.now, refuses_second)
        {
            return self.turn_away(turn);
        }
        turn.session.stage = LoginStage::In;
        turn.output.write_text(&self.spec.terminal.notice, turn.session, &self.spec);
        self.send_text(self.spec.welcome.as_ref(), turn);
        turn.session.mode = 0;
        self.show_mode(turn);
    }

    /// Refuses a client that is beyond the session limit.
    pub(super) fn turn_away(&self, turn: &mut SessionTurn<'_, '_>) {
        self.send_text(self.spec.sessions.busy.as_ref(), turn);
        turn.session.is_over = true;
    }

    /// Returns whether a user with this password may log in now.
    fn accepts_login(
        &self,
        now: Duration,
        user: &str,
        password: &str,
        context: &mut FaceContext<'_>,
    ) -> bool {
        let Some(login) = &self.spec.login else { return true };
        let is_user = |name: &String| {
            let name = if name == "lab" { &self.credentials.user } else { name };
            name == user
        };
        let refuses_login = |effect: &FaultEffect| matches!(effect, FaultEffect::RefuseLogin);
        now >= self.locked_until
            && !context.has_session_fault(now, refuses_login)
            && login.users.iter().any(is_user)
            && password == self.credentials.password
    }

    /// Counts wrong logins, and starts the lockout if the device has one.
    fn count_login(&mut self, now: Duration, is_accepted: bool) {
        let Some(login) = &self.spec.login else { return };
        self.wrong_logins = if is_accepted { 0 } else { self.wrong_logins.saturating_add(1) };
        if self.wrong_logins >= login.tries && !login.lockout.is_zero() {
            self.wrong_logins = 0;
            self.locked_until = now.saturating_add(login.lockout);
        }
    }
}

impl ConsoleSession {
    pub(super) fn is_logged_in(&self) -> bool {
        self.stage == LoginStage::In
    }
}
