//! Tickets with `mode = manual`. They need no majority and never expire, so the administrator has to prevent two holders.

use super::{Event, Lease};
use crate::wire::{Command, Message, Status};

impl Lease<'_> {
    pub(super) fn handle_manual(&mut self, event: Event) {
        match event {
            Event::Message(from, message) => self.receive_manual(from, &message),
            Event::Checked(passes) => {
                self.is_checking = false;
                if !passes {
                    self.answer(Status::HandlerFailed);
                    if self.is_granted {
                        self.revoke();
                    }
                } else if self.is_granted || self.is_grant_requested {
                    self.follow(Some(self.own), self.highest_term.saturating_add((!self.is_granted).into()));
                    (self.is_granted, self.backed_until, self.highest_term) =
                        (true, Some(self.now), self.term);
                    self.store();
                    self.start(self.message(Command::Heartbeat));
                    self.answer(Status::Ok);
                }
            }
            _ => {
                if self.holder == Some(self.own) && !self.is_granted {
                    self.follow(None, self.term);
                }
                self.continue_round();
                if !self.is_grant_requested {
                    self.answer(Status::Ok);
                }
                if self.now >= self.next_try && (self.is_granted || self.is_grant_requested) {
                    self.next_try = self.now + self.ticket.renewal();
                    self.check();
                }
            }
        }
    }

    fn receive_manual(&mut self, from: usize, message: &Message) {
        self.highest_term = self.highest_term.max(message.term);
        match message.command {
            Command::AskState => self.reply(from, message, self.message(Command::State)),
            Command::Heartbeat if self.is_granted => {
                tracing::error!(
                    "{} is granted here and at {}; revoke it at one site",
                    self.ticket.name,
                    self.members[from].address
                );
            }
            Command::Heartbeat if !self.is_grant_requested => {
                self.follow(Some(from), message.term);
                self.store();
                self.reply(from, message, self.message(Command::Ack));
            }
            Command::Revocation => {
                if self.holder == Some(from) {
                    self.note_revocation(message.term);
                }
                self.reply(from, message, self.message(Command::Ack));
            }
            Command::Ack => {
                if let Some(round) =
                    self.round.as_mut().filter(|round| Some(round.message.command) == message.request)
                {
                    round.agreed.insert(from);
                    round.updated.insert(from);
                }
            }
            _ => {}
        }
    }
}
