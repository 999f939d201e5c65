//! The settings in which consoles differ: protocols, prompts, login and notation of plugs.

use super::{
    dialect::ConsoleDialect,
    pattern::OutputEnding,
    plug::{ConsolePlug, PlugNotation},
    settings::{SSH, TELNET},
    talk::ConsoleDialogue,
};
use crate::{failure::AgentFailure, options::OptionValues};

/// The protocols that an agent supports.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum ConsoleProtocols {
    /// Telnet only.
    Telnet,
    /// SSH only.
    Ssh,
    /// Telnet, or SSH if the options ask for it.
    Both,
}

/// The description of the consoles that one agent talks to.
pub(crate) struct ConsoleKind {
    pub(crate) links: ConsoleProtocols,
    /// The port of telnet, or of the only protocol; `None` where the metadata names none.
    pub(crate) telnet_port: Option<&'static str>,
    /// The prompts as the metadata shows them, or `None` if there is no such option or no default.
    pub(crate) prompt_text: Option<&'static str>,
    /// The prompts as regular expressions; `{user}` is the user's name.
    pub(crate) prompts: &'static [&'static str],
    /// The default of `ssh_options`, which has the command that SSH runs.
    pub(crate) ssh_options: Option<&'static str>,
    /// The characters that end a line.
    pub(crate) eol: &'static str,
    /// The login procedure.
    pub(crate) login: LoginMethod,
    /// The notation of plugs.
    pub(crate) notation: PlugNotation,
    /// Whether a plug may begin with the number of one of several stacked devices.
    pub(crate) switched: bool,
    /// Whether the plug may be omitted, because some of the devices have only one.
    pub(crate) optional_plug: bool,
    /// Whether the plugs belong to a managed system, which the options must name.
    pub(crate) managed: bool,
    /// Unmistakable patterns at which the device waits for input. They are tried before the prompts.
    pub(crate) distinctive: &'static [&'static str],
    /// Whether the console is a menu, in which an empty line may select an entry.
    pub(crate) menu: bool,
    /// How the dialect is chosen.
    pub(crate) dialect: DialectChoice,
}

/// The procedure for logging in to a console.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum LoginMethod {
    /// The agent answers whatever the device asks for: a name, a password, both or nothing.
    Asked,
    /// The agent sends one line of NETIO's protocol.
    Netio,
}

/// The way in which the dialect of a console is chosen.
pub(crate) enum DialectChoice {
    /// There is only one dialect.
    Always(&'static dyn ConsoleDialect),
    /// A function chooses it from the output of the login, or by asking the device.
    By(fn(&mut ConsoleDialogue<'_, '_>) -> Result<&'static dyn ConsoleDialect, AgentFailure>),
}

impl ConsoleKind {
    /// Returns the usual settings: telnet, or SSH on request, and numbered plugs.
    pub(crate) const fn new(dialect: DialectChoice) -> Self {
        Self {
            links: ConsoleProtocols::Both,
            telnet_port: Some(TELNET),
            prompt_text: None,
            prompts: &[],
            ssh_options: None,
            eol: "\r\n",
            login: LoginMethod::Asked,
            notation: PlugNotation::Number,
            switched: false,
            optional_plug: false,
            managed: false,
            distinctive: &[],
            menu: false,
            dialect,
        }
    }

    /// Sets the prompts, as the metadata shows them and as regular expressions.
    pub(crate) const fn with_prompts(self, text: &'static str, prompts: &'static [&'static str]) -> Self {
        Self { prompt_text: Some(text), prompts, ..self }
    }

    /// Sets the prompts of an agent that has no option for them.
    pub(crate) const fn fixed_prompts(self, prompts: &'static [&'static str]) -> Self {
        Self { prompts, ..self }
    }

    /// Allows only telnet.
    pub(crate) const fn telnet(self) -> Self {
        Self { links: ConsoleProtocols::Telnet, ..self }
    }

    /// Allows only SSH.
    pub(crate) const fn ssh(self) -> Self {
        Self { links: ConsoleProtocols::Ssh, telnet_port: Some(SSH), ..self }
    }

    /// Sets another default port, or `None` if the metadata names none.
    pub(crate) const fn port(self, port: Option<&'static str>) -> Self {
        Self { telnet_port: port, ..self }
    }

    /// Sets the default of `ssh_options`.
    pub(crate) const fn with_ssh_options(self, options: &'static str) -> Self {
        Self { ssh_options: Some(options), ..self }
    }

    /// Sets the characters that end a line.
    pub(crate) const fn eol(self, eol: &'static str) -> Self {
        Self { eol, ..self }
    }

    /// Sets the login procedure.
    pub(crate) const fn login(self, login: LoginMethod) -> Self {
        Self { login, ..self }
    }

    /// Sets the notation of plugs.
    pub(crate) const fn plugs(self, notation: PlugNotation) -> Self {
        Self { notation, ..self }
    }

    /// Allows a plug to begin with the number of a stacked device.
    pub(crate) const fn switched(self) -> Self {
        Self { switched: true, ..self }
    }

    /// Allows the plug to be omitted.
    pub(crate) const fn optional_plug(self) -> Self {
        Self { optional_plug: true, ..self }
    }

    /// Requires the name of a managed system.
    pub(crate) const fn managed(self) -> Self {
        Self { managed: true, ..self }
    }

    /// Sets the unmistakable patterns at which the device waits for input.
    pub(crate) const fn distinctive_endings(self, distinctive: &'static [&'static str]) -> Self {
        Self { distinctive, ..self }
    }

    /// Marks the console as a menu.
    pub(crate) const fn menu(self) -> Self {
        Self { menu: true, ..self }
    }

    /// Returns whether the agent uses SSH with these options.
    pub(crate) fn is_ssh(&self, values: &OptionValues) -> bool {
        match self.links {
            ConsoleProtocols::Telnet => false,
            ConsoleProtocols::Ssh => true,
            ConsoleProtocols::Both => values.flag("ssh"),
        }
    }

    /// Returns the prompts of this user's session.
    pub(crate) fn prompts(&self, user: &str) -> Vec<OutputEnding> {
        let prompt = |pattern: &&str| OutputEnding::prompt(&pattern.replace("{user}", &regex::escape(user)));
        let endings = self.distinctive.iter().map(|pattern| OutputEnding::distinctive(pattern));
        endings.chain(self.prompts.iter().map(prompt)).collect()
    }

    /// Parses a plug of the options. Under `port_as_ip`, it is the address of a device with a single plug.
    pub(crate) fn plug(&self, given: &str) -> Result<ConsolePlug, AgentFailure> {
        match self.notation {
            PlugNotation::Single => Ok(ConsolePlug::default()),
            _ if given.is_empty() && self.optional_plug => Ok(ConsolePlug::default()),
            notation => notation.parse_plug(given, self.switched),
        }
    }
}
