//! Tickets with `mode = manual`. They need no majority and never expire, so the administrator has to prevent two holders.

use super::{Event, Lease};
use crate::wire::{Code, Message};

impl Lease<'_> {
    pub(super) fn handle_manual(&mut self, event: Event) {
        match event {
            Event::Message(from, message) => self.receive_manual(from, &message),
            Event::Checked(passes) => {
                self.is_checking = false;
                if !passes {
                    self.answer(Code::HANDLER);
                    if self.is_granted {
                        self.revoke();
                    }
                } else if self.is_granted || self.reason == Code::ADMINISTRATOR {
                    self.follow(Some(self.own), self.highest_term.saturating_add((!self.is_granted).into()));
                    (self.is_granted, self.backed_until, self.highest_term) =
                        (true, Some(self.now), self.term);
                    self.store();
                    self.start(self.message(Code::HEARTBEAT));
                    self.answer(Code::OK);
                }
            }
            _ => {
                if self.holder == Some(self.own) && !self.is_granted {
                    self.follow(None, self.term);
                }
                self.tend_round();
                if self.reason != Code::ADMINISTRATOR {
                    self.answer(Code::OK);
                }
                if self.now >= self.next_try && (self.is_granted || self.reason == Code::ADMINISTRATOR) {
                    self.next_try = self.now + self.ticket.renewal();
                    self.check();
                }
            }
        }
    }

    fn receive_manual(&mut self, from: usize, message: &Message) {
        self.highest_term = self.highest_term.max(message.term);
        match message.command {
            Code::ASK_STATE => self.reply(from, message, self.message(Code::STATE)),
            Code::HEARTBEAT if self.is_granted => {
                tracing::error!(
                    "{} is granted here and at {}; revoke it at one site",
                    self.ticket.name,
                    self.members[from].address
                );
            }
            Code::HEARTBEAT if self.reason != Code::ADMINISTRATOR => {
                self.follow(Some(from), message.term);
                self.store();
                self.reply(from, message, self.message(Code::ACK));
            }
            Code::REVOCATION => {
                if self.holder == Some(from) {
                    self.note_revocation(message.term);
                }
                self.reply(from, message, self.message(Code::ACK));
            }
            Code::ACK => {
                if let Some(round) =
                    self.round.as_mut().filter(|round| round.message.command == message.request)
                {
                    round.agreed.insert(from);
                    round.updated.insert(from);
                }
            }
            _ => {}
        }
    }
}
