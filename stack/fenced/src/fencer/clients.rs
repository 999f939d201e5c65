//! The requests of local clients: stonith_admin, pcs, and Pacemaker's other daemons.

use std::collections::BTreeSet;

use rand_chacha::rand_core::Rng;

use super::{Asker, Fencer, Output, option, reply};
use crate::device::Device;
use crate::xml::Envelope;
use crate::{Element, Outcome};

#[derive(Default)]
pub(super) struct Client {
    id: String,
    name: String,
    process: u32,
    is_privileged: bool,
    subscriptions: BTreeSet<String>,
}

impl Fencer {
    pub(super) fn new_id(&mut self) -> String {
        format!("{:016x}{:016x}", self.random.next_u64(), self.random.next_u64())
    }

    pub(super) fn connect(&mut self, number: u64, process: u32, is_privileged: bool) {
        let id = self.new_id();
        self.clients.insert(number, Client { id, process, is_privileged, ..Client::default() });
    }

    pub(super) fn hear_client(&mut self, number: u64, id: Option<u32>, request: Element) {
        let Some(client) = self.clients.get_mut(&number) else { return };
        if client.name.is_empty() {
            client.name = format!("{}.{}", request.get("st_clientname"), client.process);
        }
        let (asker, request) = (
            Asker::Client(number, id),
            request.with("st_clientid", &client.id).with("st_clientname", &client.name),
        );
        tracing::trace!(client = client.name, request = request.get("st_op"));
        let answer = match request.get("st_op") {
            "register" => Element::new("reply").copying(&request, &["st_op", "st_clientid"]),
            "st_notify" => {
                client.subscriptions.insert(request.get("st_notify_activate").to_owned());
                client.subscriptions.remove(request.get("st_notify_deactivate"));
                Element::new("ack").with("status", 0)
            }
            "st_query" | "st_execute" => return self.start_task(asker, request),
            "st_fence" => return self.start_operation(Some(asker), request),
            "st_fence_history" => {
                let target = self.target(&request);
                if option::has(&request, option::CLEAR) {
                    self.broadcast_history(option::CLEAR, Element::new("history").with("st_target", &target));
                } else if option::has(&request, option::SYNCHRONISE) {
                    self.synchronise(false);
                }
                reply(&request, &Outcome::default()).with_data(self.history.list(&target))
            }
            // crm_node tells all daemons to forget a node, and expects no answer.
            "" if id.is_none() => return,
            _ if !client.is_privileged => reply(
                &request,
                &Outcome {
                    code: 4,
                    ..Outcome::failed(Outcome::INVALID, "only root and hacluster may do this")
                },
            ),
            change => {
                let outcome = self
                    .change(change, request.data())
                    .map_or_else(|why| Outcome::failed(Outcome::INVALID, why), |()| Outcome::default());
                tracing::info!("{change} of {} ended with {outcome}", request.data().get("id"));
                self.notify(
                    &outcome,
                    Element::new(change)
                        .with("st_device_id", request.data().get("id"))
                        .with("st_active", self.devices().len()),
                );
                reply(&request, &outcome)
            }
        };
        self.send(&asker, answer);
    }

    fn change(&mut self, change: &str, data: &Element) -> Result<(), String> {
        match change {
            "st_device_register" => {
                let options =
                    data.named("attributes").flat_map(|options| options.attributes.clone()).collect();
                let device = Device {
                    agent: data.get("agent").to_owned(),
                    options,
                    provides_unfencing: data.get("rsc_provides") == "unfencing",
                };
                device.check()?;
                self.registered.devices.insert(data.get("id").to_owned(), device);
                self.describe_agents();
            }
            "st_device_remove" => {
                self.registered.devices.remove(data.get("id"));
                self.verified.remove(data.get("id"));
            }
            "st_level_add" => self.registered.topology.add(data)?,
            "st_level_remove" => self.registered.topology.remove(data)?,
            _ => return Err(format!("the request {change:?} is not known")),
        }
        Ok(())
    }

    /// Returns the name of the node that a request is about. dlm names nodes by their ids.
    pub(super) fn target(&self, request: &Element) -> String {
        let named = self
            .node_ids
            .get(&request.data().number("st_target"))
            .filter(|_| option::has(request, option::TARGET_IS_ID));
        named.map_or(request.data().get("st_target"), String::as_str).to_owned()
    }

    /// Tells the clients that have subscribed to the name of `data`.
    pub(super) fn notify(&mut self, outcome: &Outcome, data: Element) {
        let kind = data.name.clone();
        let message = outcome
            .write(Element::new("notify").with("t", "st_notify").with("subt", &kind).with("st_op", &kind))
            .with_data(data);
        let subscribers = self.clients.iter().filter(|(_, client)| client.subscriptions.contains(&kind));
        self.outputs.extend(subscribers.map(|(number, _)| Output::Client(*number, None, message.clone())));
    }
}
