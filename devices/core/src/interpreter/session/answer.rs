//! Turns a console's input into an answer and an order.
//!
//! `act` sorts the input by the stage of the login, and `command` by whether the mode knows it. `serve` then
//! handles a known command: `plan` checks whether it is refused, `compose` makes its answer, the order goes
//! to the plugs, and `show` sends the answer.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;

use crate::face::control::OrderHandling;
use crate::face::exchange::RequestProgress;
use crate::face::{FaceContext, LoggedAnswer, ReportedPower, RequestEffect, RequestLog, RequestOutcome};
use crate::fault::{AnswerFault, FalseReport, RequestKind, WordEdge};
use crate::interpreter::described::{
    ConsoleCommand, ConsoleMatch, ConsoleText, EmptyLineAction, InterpreterSpec as Spec,
};
use crate::interpreter::locale;
use crate::interpreter::session::input::{CapturedGroups, ParsedInput};
use crate::interpreter::session::line::{ConsoleInput, ConsoleSession, LoginStage};
use crate::interpreter::session::restructure::OppositeTexts;
use crate::interpreter::session::view::TextRenderer;
use crate::interpreter::session::{FaceReply, InterpreterEndpoint, SessionTurn};
use crate::origin::{AnswerOrigin, Draft, Invention};
use crate::plant::{Plant, PowerCommand};
use crate::rule::RuleAnswer;
use crate::wording::{self, WordKind};

/// Separates the head of an answer from its content, in protocols that have a head.
pub(crate) const HEAD_END: char = '\u{2}';

/// The planned result of a command: its answer, its order and the next mode.
struct CommandPlan {
    /// The text of the answer.
    say: String,
    reported: Vec<ReportedPower>,
    opposites: OppositeTexts,
    /// The mode after it.
    go: Option<usize>,
    /// Whether the device hangs up.
    ends: bool,
    /// The order for the plug.
    orders: Option<PowerCommand>,
    handling: OrderHandling,
    /// The delay of the answer.
    delay: Duration,
    /// Whether the answer says that the command was not carried out.
    fails: bool,
    /// Whether the command names a plug that the device does not have.
    is_unknown_plug: bool,
    /// Whether the answer is to be made again after the order.
    answers_after: bool,
}

impl CommandPlan {
    fn from_command(command: &ConsoleCommand, context: &FaceContext<'_>) -> Self {
        Self {
            say: String::new(),
            reported: Vec::new(),
            opposites: OppositeTexts::new(context),
            go: command.go,
            ends: command.ends,
            orders: command.orders,
            handling: OrderHandling::default(),
            delay: Duration::ZERO,
            fails: false,
            is_unknown_plug: false,
            answers_after: false,
        }
    }

    /// Adds a text to the answer, with the states that it reports.
    fn append(&mut self, view: &TextRenderer<'_>, text: &ConsoleText, edge: Option<WordEdge>) {
        let rendered = view.render_in_pieces(text, edge);
        self.opposites.append(&self.say, view, text, edge, &rendered);
        self.say.push_str(&rendered.text);
        self.reported.extend(rendered.reported);
    }

    /// Returns the result of a command that is refused with this text.
    fn refused(command: &ConsoleCommand, say: String, context: &FaceContext<'_>) -> Self {
        Self { say, go: None, orders: None, fails: true, ..Self::from_command(command, context) }
    }
}

/// The faults that act on one command.
struct ActingFaults {
    answer_faults: Vec<AnswerFault>,
    lies: Vec<FalseReport>,
}

impl InterpreterEndpoint {
    /// Handles one complete input. Returns the replies that it causes for other clients.
    pub(super) fn act(
        &mut self,
        input: ParsedInput,
        turn: &mut SessionTurn<'_, '_>,
    ) -> Vec<(SocketAddr, FaceReply)> {
        match (turn.session.stage.clone(), &input.typed) {
            (LoginStage::User, ConsoleInput::Line(user)) => self.handle_user(user, turn),
            (LoginStage::Password { user }, ConsoleInput::Line(password)) => {
                self.handle_password(&user, password, turn)
            }
            // The pager waits for a key, and this one is no command of the mode.
            (LoginStage::In, &ConsoleInput::Key(key))
                if turn.session.rest.is_some() && !turn.session.is_key(key, &self.spec) =>
            {
                self.turn_page(key, turn);
            }
            (LoginStage::In, _) => return self.command(input, turn),
            (_, ConsoleInput::Key(_)) => {}
        }
        Vec::new()
    }

    /// Sends the text of the mode and its prompt.
    pub(super) fn show_mode(&self, turn: &mut SessionTurn<'_, '_>) {
        let Some(mode) = self.spec.mode(turn.session.mode) else { return };
        let text = self.render_optional(mode.text.as_ref(), turn.session, turn.context.plant);
        let is_last_page = turn.output.write_paged(&text, mode.pager.as_ref(), turn.session, &self.spec);
        if is_last_page {
            self.prompt(turn);
        }
    }

    fn prompt(&self, turn: &mut SessionTurn<'_, '_>) {
        if turn.session.is_over {
            return;
        }
        let Some(mode) = self.spec.mode(turn.session.mode) else { return };
        let prompt = self.render(&mode.prompt, turn.session, turn.context.plant);
        let terminal = &self.spec.terminal;
        turn.output.raw(turn.session.end.encode(terminal.before_prompt.as_bytes()));
        turn.output.write_text(&prompt, turn.session, &self.spec);
        turn.output.raw(turn.session.end.encode(terminal.after_prompt.as_bytes()));
        prompt.rsplit(['\n', '\r']).next().unwrap_or_default().clone_into(&mut turn.session.prompt);
    }

    /// Handles a key at the end of a page.
    fn turn_page(&self, key: u8, turn: &mut SessionTurn<'_, '_>) {
        let Some(rest) = turn.session.rest.take() else { return };
        turn.output.write_text(&rest.pager.erase, turn.session, &self.spec);
        if rest.pager.quit == Some(key) {
            return self.prompt(turn);
        }
        let is_last_page = turn.output.page(rest, turn.session, &self.spec);
        if is_last_page {
            self.prompt(turn);
        }
    }

    /// Handles the input of a client that has logged in. Returns the replies that it causes for other clients.
    pub(super) fn command(
        &mut self,
        input: ParsedInput,
        turn: &mut SessionTurn<'_, '_>,
    ) -> Vec<(SocketAddr, FaceReply)> {
        let spec = Arc::clone(&self.spec);
        let Some(mode) = spec.mode(turn.session.mode) else { return Vec::new() };
        // The rest of a paged text is no longer wanted.
        turn.session.rest = None;
        let typed_text = match &input.typed {
            ConsoleInput::Line(text) => text.trim().to_owned(),
            ConsoleInput::Key(key) => key_name(*key),
        };
        turn.session.typed.insert("input".to_owned(), typed_text.clone());
        turn.session.is_english |= spec.translates && locale::sets_english(&typed_text);
        match (input.command, input.typed) {
            (Some((index, caught)), _) => {
                return self.serve(&spec, &mode.commands[index], caught, typed_text, turn);
            }
            (None, ConsoleInput::Line(_)) if typed_text.is_empty() && mode.empty == EmptyLineAction::Text => {
                self.show_mode(turn)
            }
            (None, ConsoleInput::Line(_))
                if typed_text.is_empty() && mode.empty == EmptyLineAction::Prompt =>
            {
                self.prompt(turn)
            }
            // In a mode of keys, other keys do nothing.
            (None, ConsoleInput::Key(_)) => {}
            (None, ConsoleInput::Line(_)) => {
                self.log((RequestKind::Other, typed_text), Some(LoggedAnswer::unknown()), &[], turn);
                self.send_text(Some(&mode.unknown), turn);
                self.prompt(turn);
            }
        }
        Vec::new()
    }

    /// Carries out a known command, answers it and logs it. Returns the replies that it causes for other clients.
    fn serve(
        &mut self,
        spec: &Spec,
        command: &ConsoleCommand,
        caught: CapturedGroups,
        typed_text: String,
        turn: &mut SessionTurn<'_, '_>,
    ) -> Vec<(SocketAddr, FaceReply)> {
        let op = self.spec.request_kind(command);
        // A login in one line holds a password. Even a wrong one may be a secret elsewhere.
        let typed_text = if command.login {
            let passwords = caught.iter().filter(|(name, _)| name == "password");
            turn.context.secrets.extend(passwords.map(|(_, password)| password.clone()));
            command.name.clone()
        } else {
            typed_text
        };

        let mut progress = RequestProgress::new(turn.now, op);
        let is_carried_out = progress.begin(turn.context);
        // The other sessions end before the command is answered. From here on, `progress.reset` is only that of a rule.
        let reset_by_fault = progress.reset.take();
        let mut replies_to_others = self.apply_reset(turn.now, reset_by_fault, turn.peer, turn.context);
        turn.session.is_over |= reset_by_fault.is_some();
        if !is_carried_out {
            turn.session.status = None;
            self.log((op, typed_text), None, &progress.effects, turn);
            return replies_to_others;
        }

        let acting = ActingFaults {
            answer_faults: progress.answer_faults(self.faults, turn.context),
            lies: progress.lies(turn.context),
        };
        let mut plan = self.plan(spec, command, caught, &acting, &mut progress, turn);
        turn.output.begin_answer(op, plan.delay);
        if let Some(order) = plan.orders {
            let all_plugs = 0..turn.context.plant.plugs().len();
            let plugs = if command.all { all_plugs.collect() } else { Vec::from_iter(chosen_plug(turn)) };
            turn.session.orders = plugs.iter().map(|plug| (*plug, order)).collect();
            for plug in plugs {
                turn.context.rules.note_order(turn.now, op, plug);
                progress.switch(plug, order, plan.handling, turn.context);
            }
            if plan.answers_after {
                self.answer_again(&mut plan, command, &acting, turn);
                // Such an answer is also a look at the plug.
                turn.context.log.orders.status_requests += u64::from(!plan.reported.is_empty());
            }
        }

        turn.session.status = progress.is_answered.then_some(u32::from(plan.fails));
        let answer = if command.ends {
            LoggedAnswer::new(RequestOutcome::Goodbye, RequestLog::GOODBYE)
        } else if turn.session.scope.is_poll {
            LoggedAnswer::new(RequestOutcome::Polled, RequestLog::POLLED)
        } else {
            LoggedAnswer::new(RequestOutcome::from_success(!plan.fails), RequestLog::OK)
        };
        let answer = match turn.context.draft {
            Some(draft) => answer.with_origin(self.origin(draft, command, &plan, &progress, turn)),
            None => answer,
        };
        if progress.is_answered {
            self.show(spec, plan, &acting, &mut progress, turn);
        }
        self.log((op, typed_text), progress.is_answered.then_some(answer), &progress.effects, turn);
        turn.session.is_over |= progress.reset.is_some();
        replies_to_others.extend(self.apply_reset(turn.now, progress.reset, turn.peer, turn.context));
        replies_to_others
    }

    /// Replaces the planned answer by one that shows the plugs as they are now.
    fn answer_again(
        &self,
        plan: &mut CommandPlan,
        command: &ConsoleCommand,
        acting: &ActingFaults,
        turn: &SessionTurn<'_, '_>,
    ) {
        let Some(text) = &command.say else { return };
        plan.say.clear();
        plan.reported.clear();
        plan.opposites = OppositeTexts::new(turn.context);

        let view = TextRenderer {
            console: self,
            session: turn.session,
            plant: turn.context.plant,
            lies: &acting.lies,
            state: None,
            inverted: None,
        };
        plan.append(&view, text, AnswerFault::find_word_edge(&acting.answer_faults));
    }

    /// Returns where the planned answer of a draft comes from.
    fn origin(
        &self,
        draft: &Draft,
        command: &ConsoleCommand,
        plan: &CommandPlan,
        progress: &RequestProgress,
        turn: &SessionTurn<'_, '_>,
    ) -> AnswerOrigin {
        if plan.is_unknown_plug {
            let is_worded = command.has_own_absent || draft.refusals.missing_plug;
            return AnswerOrigin::Invented(if is_worded {
                Invention::UnknownPlug
            } else {
                Invention::MissingPlug
            });
        }
        if command.login && plan.fails && command.refused.is_none() && progress.effects.is_empty() {
            return AnswerOrigin::Invented(Invention::RefusedLogin);
        }

        if !plan.fails && turn.session.typed.get("input").is_some_and(|input| may_switch(command, input)) {
            return AnswerOrigin::Invented(Invention::UnknownEffect);
        }

        // The answer to a power command was recorded while that worked, and holds as long as it does.
        let plant = &*turn.context.plant;
        let is_order = plan.orders.is_some();
        let may_be_outdated = if is_order { progress.has_disturbed_order() } else { !draft.is_state_proved };
        if may_be_outdated
            && !plan.fails
            && !command.say.as_ref().is_some_and(ConsoleText::shows_power)
            && self.holds_state(&plan.say, is_order, plant)
        {
            return AnswerOrigin::Invented(Invention::FrozenState);
        }

        let plug = turn.session.plug.and_then(|plug| plant.plugs().get(plug));
        if command.source.is_some() && plug.is_none_or(|plug| draft.has_plug(plug.name())) {
            AnswerOrigin::Recorded
        } else {
            AnswerOrigin::Generalised
        }
    }

    /// Plans the result of a command, before anything is carried out or sent.
    fn plan(
        &mut self,
        spec: &Spec,
        command: &ConsoleCommand,
        caught: CapturedGroups,
        acting: &ActingFaults,
        progress: &mut RequestProgress,
        turn: &mut SessionTurn<'_, '_>,
    ) -> CommandPlan {
        let named = caught.iter().find(|(name, _)| name == "plug").map(|(_, plug)| plug.clone());
        turn.session.typed.extend(caught);
        let mut is_unknown_plug = false;
        if let Some(name) = named {
            let names = turn.context.plant.plugs().iter().map(|plug| plug.name());
            let found = spec.find_plug(&name, names.clone());
            let namesake = spec.find_namesake(&name, names).filter(|_| found.is_none());
            turn.session.is_namesake = namesake.is_some();
            match found.or(namesake) {
                Some(index) => turn.session.plug = Some(index),
                None => is_unknown_plug = true,
            }
        }
        let plug = chosen_plug(turn);
        let is_absent = is_unknown_plug
            || turn.session.scope.is_absent
            || (plug.is_some() && acting.lies.iter().any(|lie| matches!(lie, FalseReport::Absent)));
        let refused = |text: Option<&ConsoleText>, turn: &SessionTurn<'_, '_>| {
            CommandPlan::refused(
                command,
                self.render_optional(text, turn.session, turn.context.plant),
                turn.context,
            )
        };
        if command.login {
            let is_accepted = self.login_by_command(turn);
            if !is_accepted {
                return CommandPlan { ends: turn.session.is_over, ..refused(command.refused.as_ref(), turn) };
            }
        }
        if is_absent {
            return CommandPlan { is_unknown_plug, ..refused(Some(&command.absent), turn) };
        }
        if let Some(name) = AnswerFault::find_error(&acting.answer_faults) {
            return refused(spec.error(name), turn);
        }
        if turn.session.is_namesake {
            // It is not in the plant, so it stays off, and no rule is about it.
            let say = self.render_optional(command.say.as_ref(), turn.session, turn.context.plant);
            return CommandPlan { say, orders: None, ..CommandPlan::from_command(command, turn.context) };
        }
        self.compose(spec, command, plug, acting, progress, turn)
    }

    /// Builds the answer from the rules and the true state, and applies the faults to it.
    fn compose(
        &mut self,
        spec: &Spec,
        command: &ConsoleCommand,
        plug: Option<usize>,
        acting: &ActingFaults,
        progress: &mut RequestProgress,
        turn: &mut SessionTurn<'_, '_>,
    ) -> CommandPlan {
        // The plan begins with what the command orders. A rule, then a text that the protocol reads as a refusal,
        // and last the fault `error-with-body` may each cancel that order. Only a rule can replace it.
        let mut plan =
            CommandPlan { delay: command.delay, ..CommandPlan::from_command(command, turn.context) };
        let matches = |condition: &ConsoleMatch| {
            condition.command.as_ref().is_none_or(|name| *name == command.name)
                && (condition.plugs.is_empty() || plug.is_some_and(|plug| condition.plugs.contains(&plug)))
        };
        let mut state = None;
        let mut text = command.say.as_ref();
        if let Some(rule) = progress.find_rule(&spec.rules, plug, turn.context, matches) {
            plan.handling = OrderHandling::from_rule(Some(rule));
            plan.delay = plan.delay.saturating_add(progress.delay);
            match &rule.answer {
                RuleAnswer::Silence => plan.orders = None,
                RuleAnswer::Say(say) => {
                    state = say.state;
                    text = say.fields.text.as_ref().or(text);
                    if let Some(name) = &say.fields.error {
                        text = spec.error(name);
                        (plan.go, plan.orders, plan.fails) = (None, None, true);
                    }
                }
            }
            plan.orders = rule.moves.or(plan.orders);
        }

        // The fault `other-object` renders the text for the next plug.
        let asked_plug = turn.session.plug;
        let count = turn.context.plant.plugs().len().max(1);
        let other_plug = match plug {
            Some(plug) if acting.answer_faults.contains(&AnswerFault::OtherObject) => {
                Some((plug + 1) % count)
            }
            _ => None,
        };
        turn.session.plug = other_plug.or(asked_plug);
        if let Some(text) = text {
            let plant = &*turn.context.plant;
            let view = TextRenderer {
                console: self,
                session: turn.session,
                plant,
                lies: &acting.lies,
                state,
                inverted: None,
            };
            plan.append(&view, text, AnswerFault::find_word_edge(&acting.answer_faults));
            if turn.context.draft.is_some() && plan.reported.iter().any(|report| report.power.is_none()) {
                let shown = view.fallback_state(text);
                plan.reported.iter_mut().for_each(|report| report.power = report.power.or(shown));
            }
            if let (Some(plug), Some(other_plug)) = (plug, other_plug)
                && !self.identifies_plug(text, [plug, other_plug], turn)
            {
                // A client cannot know that this answer is about another plug than the one that it asked for.
                let name = turn.context.plant.plugs().get(plug).map_or("", |plug| plug.name());
                plan.reported.iter_mut().for_each(|report| name.clone_into(&mut report.plug));
            }
        }
        turn.session.plug = asked_plug;

        if turn.session.scope.is_refusal.is_some_and(|is_refusal| is_refusal(&plan.say)) {
            // A refused order is not carried out, unless a rule switches the plug regardless of the answer.
            if !plan.handling.moves() {
                plan.orders = None;
            }
            plan.fails = true;
        } else if text == command.say.as_ref() {
            // No rule has replaced the text, so it also reports what the protocol reads into it.
            plan.reported.extend(turn.session.scope.tells.iter().cloned());
            plan.answers_after = command.answers_after && state.is_none();
            plan.opposites.fill(plan.reported.len(), &plan.say);
        }
        if let Some(name) = AnswerFault::find_error_with_body(&acting.answer_faults) {
            let error = self.render_optional(spec.error(name), turn.session, turn.context.plant);
            plan.say.insert_str(0, &error);
            plan.opposites.prepend(&error);
            (plan.go, plan.orders, plan.fails) = (None, None, true);
        }
        plan
    }

    /// Returns whether a text shows which of two plugs it is about, that is, whether it differs when both
    /// have the same state.
    fn identifies_plug(&self, text: &ConsoleText, plugs: [usize; 2], turn: &mut SessionTurn<'_, '_>) -> bool {
        // The lie `Number(0)` gives both plugs the same state.
        let plant = &*turn.context.plant;
        let [first, second] = plugs.map(|plug| {
            turn.session.plug = Some(plug);
            TextRenderer {
                console: self,
                session: turn.session,
                plant,
                lies: &[FalseReport::Number(0)],
                state: None,
                inverted: None,
            }
            .render(text)
            .text
        });
        first != second
    }

    /// Sends the answer of a planned result.
    fn show(
        &self,
        spec: &Spec,
        mut plan: CommandPlan,
        acting: &ActingFaults,
        progress: &mut RequestProgress,
        turn: &mut SessionTurn<'_, '_>,
    ) {
        if let Some(mode) = plan.go {
            turn.session.mode = mode;
            if let Some(text) = spec.mode(mode).and_then(|mode| mode.text.as_ref()) {
                let plant = &*turn.context.plant;
                let view = TextRenderer {
                    console: self,
                    session: turn.session,
                    plant,
                    lies: &acting.lies,
                    state: None,
                    inverted: None,
                };
                plan.append(&view, text, AnswerFault::find_word_edge(&acting.answer_faults));
            }
        }
        if acting.lies.iter().any(|lie| matches!(lie, FalseReport::Empty)) {
            plan.say.clear();
            plan.reported.clear();
        }
        plan.opposites.apply(&mut plan.say, &mut plan.reported, progress, turn.context);
        for fault in &acting.answer_faults {
            let head = plan.say.chars().position(|char| char == HEAD_END).map_or(0, |end| end + 1);
            fault.resize_text(&mut plan.say, head, &mut plan.reported);
        }

        // If the device disconnects after this answer, nobody could turn the pages.
        let pager = if turn.session.is_over {
            None
        } else {
            spec.mode(turn.session.mode).and_then(|mode| mode.pager.as_ref())
        };
        let is_last_page = turn.output.write_paged(&plan.say, pager, turn.session, spec);
        turn.output.attach_reports(plan.reported);
        turn.session.is_over |= plan.ends;
        if is_last_page && !turn.session.is_over {
            self.prompt(turn);
        }
    }

    fn render_optional(&self, text: Option<&ConsoleText>, session: &ConsoleSession, plant: &Plant) -> String {
        text.map_or_else(String::new, |text| self.render(text, session, plant))
    }

    pub(super) fn log(
        &self,
        (kind, request): (RequestKind, String),
        answer: Option<LoggedAnswer>,
        effects: &[RequestEffect],
        turn: &mut SessionTurn<'_, '_>,
    ) {
        let password = &self.credentials.password;
        let request = if password.is_empty() { request } else { request.replace(password, PLACEHOLDER) };
        turn.context.log_request(turn.now, turn.session.number, (kind, request), answer, effects);
    }
}

/// Returns whether a command without `orders` may switch plugs that no recording has looked at.
fn may_switch(command: &ConsoleCommand, input: &str) -> bool {
    command.harmless == Some(false)
        && command.go.is_none()
        && wording::has_word(input, &[WordKind::Off, WordKind::Cycle, WordKind::Toggle])
}

/// Returns the plug that a command is about: the chosen one, or the only one.
fn chosen_plug(turn: &SessionTurn<'_, '_>) -> Option<usize> {
    turn.session.plug.or((turn.context.plant.plugs().len() == 1).then_some(0))
}

/// Returns a key as it is written in `device.toml`.
fn key_name(key: u8) -> String {
    match key {
        // In caret notation, a control character is written as the character whose code differs in bit 6.
        0..=31 | 127 => format!("^{}", char::from(key ^ 0x40)),
        key => char::from(key).to_string(),
    }
}
