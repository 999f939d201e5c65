//! A request as a command of the description, and the meaning of what its groups have caught.

use std::num::NonZeroUsize;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::{Request, without_secrets};

use super::described::{HttpFace, HttpRequestSpec, LoginRole, PageSpec};
use super::escapes;
use super::service::line;
use super::structure::SEPARATOR;
use crate::fault::RequestKind;
use crate::interpreter::session::{InterpreterEndpoint, ListPage, PageStart, ParsedInput, PlugFilter};
use crate::plant::{Plant, Plug};

/// A request as a command of the description.
pub(super) struct DescribedCall {
    /// The request as one line, with its secrets.
    line: String,
    input: ParsedInput,
    /// The decoded values of its described keys, if it was matched by its structure.
    values: Vec<String>,
    pub(super) role: LoginRole,
    /// Whether its description has the group `user`.
    pub(super) has_user_group: bool,
    pub(super) op: RequestKind,
}

impl DescribedCall {
    /// Finds the first described request that matches.
    pub(super) fn new(face: &HttpFace, console: &InterpreterEndpoint, request: &Request) -> Self {
        let line = line(request);
        let found = face.requests.iter().enumerate().find_map(|(index, spec)| {
            let Some(structure) = &spec.structure else {
                return Some((console.parse_request(index, &line)?, Vec::new()));
            };
            let arranged = structure.arrange(request)?;
            if arranged.has_others && !structure.ignores_others {
                return None;
            }
            let mut input = console.parse_request(index, &arranged.line)?;
            input.filters = arranged.filters;
            Some((input, arranged.line.split(SEPARATOR).skip(1).map(str::to_owned).collect()))
        });
        let (input, values) = found.unwrap_or_else(|| (ParsedInput::unknown(line.clone()), Vec::new()));
        let index = input.command_index();
        let role =
            index.and_then(|index| face.requests.get(index)).map_or(LoginRole::Usual, |spec| spec.role);
        let op = match role {
            LoginRole::LogsIn | LoginRole::IssuesToken | LoginRole::LogsOut => RequestKind::Session,
            LoginRole::Usual | LoginRole::Open => input.op,
        };
        let has_user_group = index.is_some_and(|index| face.has_group(index, "user"));
        Self { line, input, values, role, has_user_group, op }
    }

    pub(super) fn spec<'a>(&self, face: &'a HttpFace) -> Option<&'a HttpRequestSpec> {
        face.requests.get(self.input.command_index()?)
    }

    pub(super) fn is_described(&self) -> bool {
        self.input.command_index().is_some()
    }

    /// Returns the password or the assertion as it was sent.
    pub(super) fn secret(&self) -> Option<&str> {
        self.input.caught("password").or(self.input.caught("assertion"))
    }

    /// Returns what the text in a group means, or `None` if the group has caught nothing.
    pub(super) fn group(&self, request: &Request, name: &str) -> Option<String> {
        let caught = self.input.caught(name)?;
        // The values of described keys are decoded before they are matched.
        let is_decoded = self.values.iter().any(|value| value.contains(caught));
        let text = if is_decoded { Some(caught.to_owned()) } else { escapes::decode(request, caught) };
        // A text that cannot be decoded becomes the replacement character, which is not the name of anything.
        Some(text.unwrap_or_else(|| char::REPLACEMENT_CHARACTER.into()))
    }

    /// Returns the index of the plug that the request names, or of the only plug if it names none.
    pub(super) fn plug(&self, face: &HttpFace, request: &Request, plant: &Plant) -> Option<usize> {
        let Some(name) = self.group(request, "plug") else { return (plant.plugs().len() == 1).then_some(0) };
        face.find_plug(self.input.command_index()?, &name, plant.plugs().iter().map(Plug::name))
    }

    /// Returns the conditions that its groups put on a list.
    pub(super) fn narrowing(&self, spec: &HttpRequestSpec, request: &Request) -> Vec<PlugFilter> {
        let filter = |(group, field): &(String, String)| {
            Some(PlugFilter { field: field.clone(), values: vec![self.group(request, group)?] })
        };
        spec.narrows.iter().filter_map(filter).collect()
    }

    /// Returns the names that it remembers, with their values, and those that it forgets.
    pub(super) fn memories(
        &self,
        spec: &HttpRequestSpec,
        request: &Request,
    ) -> Vec<(String, Option<String>)> {
        let remembered = spec.remembers.iter().filter_map(|(name, value)| {
            Some((self.group(request, name)?, Some(self.group(request, value).unwrap_or_default())))
        });
        let forgotten = spec.forgets.iter().filter_map(|name| Some((self.group(request, name)?, None)));
        remembered.chain(forgotten).collect()
    }

    /// Returns the page that it asks for, or `None` if there can be no such page.
    pub(super) fn page(
        &self,
        face: &HttpFace,
        pages: PageSpec,
        request: &Request,
        plant: &Plant,
    ) -> Option<ListPage> {
        let group = |name: &str| self.group(request, name);
        let size = match group("page_size") {
            Some(size) => size.parse::<NonZeroUsize>().ok()?.min(pages.size),
            None => pages.size,
        };
        let start = match (group("page_offset"), group("page_number"), group("page_after")) {
            (None, None, None) => PageStart::Offset(0),
            (Some(offset), None, None) => PageStart::Offset(offset.parse().ok()?),
            (None, Some(number), None) => {
                let before = number.parse::<usize>().ok()?.checked_sub(pages.first)?;
                PageStart::Offset(before.checked_mul(size.get())?)
            }
            (None, None, Some(marker)) => {
                PageStart::After(face.console.find_plug(&marker, plant.plugs().iter().map(Plug::name))?)
            }
            _ => return None,
        };
        Some(ListPage { start, size, first_number: pages.first })
    }

    /// Masks the secrets in the line and in the groups, which texts and the log may repeat.
    ///
    /// A request that was matched by its structure has each group masked separately. Any other is masked as a
    /// line, and matched again.
    pub(super) fn mask(&mut self, face: &HttpFace, console: &InterpreterEndpoint, request: &Request) {
        let mut masked = without_secrets(&self.line);
        let secret = self.secret().filter(|secret| self.role == LoginRole::LogsIn && !secret.is_empty());
        if let Some(secret) = secret {
            masked = masked.replace(secret, PLACEHOLDER);
        }
        if self.spec(face).is_some_and(|spec| spec.structure.is_some()) {
            // The groups have decoded values, so the password is found in them whatever its encoding was.
            let password = secret.map(str::to_owned);
            let is_secret = |name: &str, text: &str| match name {
                "password" | "assertion" => true,
                // The answer must repeat these.
                "plug" | "call" => false,
                // Any other group is secret if it holds the password, or if its text was masked in the line.
                _ => {
                    password.as_deref().is_some_and(|password| text.contains(password))
                        || self.line.contains(text) && !masked.contains(text)
                }
            };
            let line = match face.login.as_ref().and_then(|login| login.signature) {
                // The line has the password in an encoding that is not known here, so only the method and the
                // path are kept.
                _ if password.is_some() => {
                    format!("{} {}", request.method, request.target.split('?').next().unwrap_or_default())
                }
                Some(scheme) => scheme.unsigned(&masked),
                None => masked.clone(),
            };
            self.input.mask(&line, is_secret);
        } else if masked != self.line {
            let reparsed = self.input.command_index().and_then(|index| console.parse_request(index, &masked));
            self.input = reparsed.unwrap_or_else(|| ParsedInput::unknown(masked));
        }
    }

    /// Returns the input for the console, with the decoded name of its plug.
    pub(super) fn into_input(mut self, face: &HttpFace, request: &Request, plant: &Plant) -> ParsedInput {
        let name = match self.spec(face).and_then(|spec| spec.plug_by.as_ref()) {
            Some(_) => match self.plug(face, request, plant) {
                Some(index) => Some(plant.plugs()[index].name().to_owned()),
                None => self.group(request, "plug").filter(|text| {
                    face.console.find_namesake(text, plant.plugs().iter().map(Plug::name)).is_some()
                }),
            },
            None => self.group(request, "plug"),
        };
        if let Some(plug) = self.input.caught_mut("plug") {
            *plug = name.unwrap_or_else(|| char::REPLACEMENT_CHARACTER.into());
        }
        self.input
    }
}
