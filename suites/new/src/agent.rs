//! Turns the user's call of an agent into a template for all actions and plugs.

use std::path::{Path, PathBuf};

use fencelab_base::address::split_port;
use fencelab_devices::Power;
use fencelab_exec::programs::find_program;
use fencelab_exec::{plugin, proxies};
use fencelab_suites::model::metadata::AgentMetadata;
use fencelab_suites::{Action, Agent, AgentUnderTest};
use fencelab_transcript::call::{CallOption, CallTemplate, OptionForm};
use fencelab_transcript::scan::SecretScan;

use crate::error::Error;
use crate::options::RecordingOptions;

/// The options by which agents choose a plug.
const PLUG_OPTIONS: [&str; 6] = ["plug", "port", "n", "outlet", "relay", "uuid"];

/// What separates the nodes of a plugin. An entry of the list may be `NODE:MACHINE` or `NODE=MACHINE`.
const NODE_SEPARATORS: [char; 6] = [' ', '\t', ',', ';', ':', '='];

/// The actions that are tried with an agent without metadata.
const USUAL_ACTIONS: [Action; 6] =
    [Action::Status, Action::Off, Action::On, Action::Reboot, Action::List, Action::Monitor];

/// The agent that is called against the real device.
pub struct RealAgent {
    pub program: PathBuf,
    pub is_plugin: bool,
    pub metadata: Option<AgentMetadata>,
    pub call: CallTemplate,
    /// The caller sets it, once it has taken the login out of the call.
    pub login: KnownLogin,
    /// The plugs that may be switched. It is empty for a device whose agent takes no plug.
    pub plugs: Vec<String>,
    pub host: String,
    /// The port of the device, if `--device` or an option names it.
    pub port: Option<u16>,
    /// Whether it was given the plug in the standard option, although no metadata says that it takes one.
    pub may_lack_plugs: bool,
    /// Whether it gets the option `action`, although neither the user's call nor any metadata has that.
    pub may_lack_action: bool,
}

/// What a session needs to know about the login of the real device.
#[derive(Default)]
pub struct KnownLogin {
    /// All secrets of the call, which messages must not show.
    pub secrets: SecretScan,
    /// Whether the agent can be given another password.
    pub is_replaceable: bool,
}

impl RealAgent {
    /// `input` is the agent's standard input. `can_agree` says whether the user has agreed to calls, or can be asked.
    pub fn new(options: &RecordingOptions, input: &str, can_agree: bool) -> Result<Self, Error> {
        let mut call = CallTemplate::parse(&options.command, input)
            .ok_or_else(|| usage("after `--`, name the agent itself, and then its options"))?;
        if call.options.iter().any(|option| option.value.contains(['\n', '\r'])) {
            return Err(usage("an option of the agent has a line break in its value; remove it"));
        }

        let program = locate(&call.program)?;
        if call.launcher.is_empty() && !Path::new(&call.program).is_file() {
            call.program = program.display().to_string();
        }
        let metadata = read_metadata(&program, &call, options);
        let is_plugin = plugin::is_plugin(&program);
        if is_plugin {
            plugin_options_to_input(&mut call);
        } else if let Some(named) = metadata.as_ref().and_then(|metadata| metadata.read_call(&call)) {
            call = named;
        }

        let (host, port) = split_address(&options.device)?;
        let mut agent = Self {
            program,
            is_plugin,
            metadata,
            call,
            login: KnownLogin::default(),
            plugs: options.plugs.clone(),
            host,
            port,
            may_lack_plugs: false,
            may_lack_action: false,
        };
        if !options.records_programs {
            agent.mark_address()?;
        }
        agent.mark_action()?;
        agent.mark_plug(options)?;
        // Only a run of the agent can show that the plug is right, and nobody could agree to it.
        if agent.may_lack_plugs && !can_agree {
            return Err(lacks_plug_option());
        }
        agent.refuse_second_values()?;

        avoid_proxies(&mut agent.call, options);
        Ok(agent)
    }

    pub fn name(&self) -> &str {
        self.call.agent_name()
    }

    /// Returns the path by which the agent is found from any folder.
    pub fn absolute_program(&self) -> PathBuf {
        std::path::absolute(&self.program).unwrap_or_else(|_| self.program.clone())
    }

    pub fn has(&self, action: Action) -> bool {
        // The `status` of a plugin succeeds for a node that is off, too.
        if self.is_plugin && action == Action::Status {
            return false;
        }
        self.metadata.as_ref().map_or(&USUAL_ACTIONS[..], |metadata| &metadata.actions).contains(&action)
    }

    pub fn has_off_and_on(&self) -> bool {
        self.has(Action::Off) && self.has(Action::On)
    }

    /// Returns the action that gives a plug this state.
    pub fn order_for(&self, power: Power) -> Action {
        match (power, self.has_off_and_on()) {
            (Power::On, true) => Action::On,
            (Power::Off, true) => Action::Off,
            (Power::On, false) => Action::Enable,
            (Power::Off, false) => Action::Disable,
        }
    }

    /// Returns the first of these options that the metadata lists.
    pub fn parameter(&self, names: &[&'static str]) -> Option<&'static str> {
        self.metadata.as_ref()?.find_parameter(names)
    }

    /// Returns the value of an option in the call, or else its default.
    pub fn setting(&self, name: &str) -> Option<&str> {
        value_of(&self.call, &[name])
            .or_else(|| self.metadata.as_ref()?.parameters.get(name)?.default.as_deref())
    }

    /// Returns the advertised methods of `reboot`.
    pub fn methods(&self) -> Vec<String> {
        let method = self.metadata.as_ref().and_then(|metadata| metadata.parameters.get("method"));
        method.map(|method| method.choices.clone()).unwrap_or_default()
    }

    /// Returns the standard option for the plug, unless that is another name for the address.
    pub fn plug_option(&self) -> Option<&'static str> {
        self.parameter(&["plug", "port"]).filter(|_| self.parameter(&["port_as_ip"]).is_none())
    }

    /// Returns a call for an action on all plugs. A plugin gets all its parameters for every action.
    pub fn without_plug(&self, call: &CallTemplate) -> CallTemplate {
        if !self.is_plugin {
            return call.without_plug();
        }

        let mut call = call.clone();
        call.options.retain(|option| option.name != "plug" || option.value != "{plug}");
        call
    }

    /// Fails if a plugin is set up for other nodes. It might switch one of them, whichever it is asked for.
    pub fn check_serves(&self, plug: &str) -> Result<(), Error> {
        let nodes = Vec::from_iter(self.call.options.iter().filter(|it| self.is_plugin && holds_nodes(it)));
        let is_listed = nodes.iter().any(|it| lists_node(&it.value, plug));
        if plug.is_empty() || nodes.is_empty() || is_listed || self.node_behind_plug().is_some() {
            return Ok(());
        }

        let names = Vec::from_iter(nodes.iter().map(|option| option.key())).join("` or `");
        Err(usage(format!(
            "plug {plug} is not in the plugin's `{names}`, so another node might be switched; \
             give --plug the name of the node, or add {plug} to `{names}`"
        )))
    }

    /// Returns the only node of a plugin that has a parameter of its own for the plug, as in `hostname=node3` and
    /// `outlet=3`. The name of the node then chooses nothing.
    fn node_behind_plug(&self) -> Option<&str> {
        let parameters = &self.metadata.as_ref().filter(|_| self.is_plugin)?.parameters;
        let is_own = |option: &&CallOption| option.name != "plug" && parameters.contains_key(&option.name);
        self.call
            .options
            .iter()
            .filter(is_own)
            .find(|option| option.value == "{plug}" && is_named_like_plug(option))?;
        self.only_node()
    }

    /// Returns the node of a plugin that is set up for just one, as `external/ipmi` is by `hostname=node1`.
    fn only_node(&self) -> Option<&str> {
        let mut nodes = self.call.options.iter().filter(|option| self.is_plugin && holds_nodes(option));
        let node = &nodes.next()?.value;
        (!node.contains(NODE_SEPARATORS) && nodes.all(|other| other.value == *node)).then_some(node)
    }

    /// An agent takes the last of several values, which need not be the one that the user agrees to.
    fn refuse_second_values(&self) -> Result<(), Error> {
        let options = &self.call.options;
        let marked = options.iter().filter(|it| it.value.contains("{plug}") || it.value.contains("{host}"));
        let mut keys = Vec::from_iter(marked.map(CallOption::key).filter(|key| !key.is_empty()));
        if self.call.holds("{host}") {
            keys.extend(["ip", "ipaddr"].map(String::from));
        }

        match options.iter().find(|it| it.is_fixed() && keys.contains(&it.key())) {
            Some(it) => Err(usage(format!(
                "the agent's option `{}` names a second plug or host; give only one",
                it.name
            ))),
            None => Ok(()),
        }
    }

    fn mark_address(&mut self) -> Result<(), Error> {
        let address_option = self.parameter(&["ip", "ipaddr"]);
        let original = self.call.options.clone();
        self.call.mark_address(&self.host, None);
        for (option, original) in self.call.options.iter_mut().zip(original) {
            // On a host named `apc`, the user may be `apc` too.
            if option.is_named("l p user username login password passwd community")
                && option.value == "{host}"
            {
                *option = original;
            }
            option.value = option.value.replace("[{host}]", "{host}");
        }

        if !self.call.holds("{host}") {
            if value_of(&self.call, &["ip", "ipaddr"]).is_some() {
                return Err(usage(
                    "the agent's options name a different host than --device; use the same name or address in both",
                ));
            }
            if let Some(name) = address_option.filter(|name| self.setting(name).is_none()) {
                self.call.set(name, "{host}");
            }
        }

        // An agent may have a port for each of several protocols, and use only one.
        let named = Vec::from_iter(self.call.options.iter().filter_map(named_port));
        if let (Some(given), Some(other)) = (self.port, named.first())
            && !named.contains(&given)
        {
            return Err(usage(format!(
                "the agent's options name a different port than --device; use {other} in --device, or {given} in the agent's option"
            )));
        }
        self.port = self.port.or(named.first().copied());
        self.call.mark_address("{host}", self.port);
        Ok(())
    }

    fn mark_action(&mut self) -> Result<(), Error> {
        // If one of several were left, each `status` could be an `off`.
        for option in &mut self.call.options {
            let key = option.key();
            if key == "action" || ["option", "o"].contains(&key.as_str()) && is_action(&option.value) {
                "{action}".clone_into(&mut option.value);
            }
        }
        if self.call.holds("{action}") {
            return Ok(());
        }
        // With metadata that explains the call, a word such as `on` is the value of another option.
        if !self.call.spellings.is_empty() {
            if self.parameter(&["action", "option"]).is_some() || !self.call.mark_action("status") {
                self.call.set("action", "{action}");
            }
        } else if !USUAL_ACTIONS.iter().any(|action| self.call.mark_action(action.name())) {
            if self.call.options.iter().any(|option| option.name.is_empty() && !option.value.starts_with('-'))
            {
                return Err(usage(
                    "fencelab cannot tell which argument is the agent's action; call the agent with the action `status`",
                ));
            }
            self.call.set("action", "{action}");
            self.may_lack_action = self.metadata.is_none();
        }
        if self.call.actions.iter().any(|(action, word)| action != word) {
            return Err(usage(
                "the agent must have the actions `off` and `on`; call it with the action `status`, or record any other \
                 program with `fencelab record`",
            ));
        }
        Ok(())
    }

    fn mark_plug(&mut self, options: &RecordingOptions) -> Result<(), Error> {
        // A plugin that takes a list of nodes is for a device with several plugs, which the user must choose from.
        let has_choice =
            self.call.options.iter().any(|it| is_named_like_plug(it) || it.key().ends_with("list"));
        if self.plugs.is_empty() && !has_choice {
            self.plugs.extend(self.only_node().map(str::to_owned));
        }
        let plugs = &self.plugs.clone();
        let standard = self.plug_option();
        self.mark_plug_options(plugs)?;

        if self.is_plugin && !plugs.is_empty() && value_of(&self.call, &["plug"]).is_none() {
            let node = self.node_behind_plug().filter(|node| plugs.iter().all(|plug| plug != node));
            let node = node.unwrap_or("{plug}").to_owned();
            self.call.set("plug", &node);
        }
        if self.call.holds("{plug}") && !plugs.is_empty() {
            return Ok(());
        }
        if plugs.is_empty() {
            if standard.is_some() || self.call.holds("{plug}") {
                return Err(usage("name a spare plug with --plug; it will be switched off and on"));
            }
            return Ok(());
        }

        if let Some(name) = standard {
            self.call.set(name, "{plug}");
            return Ok(());
        }
        if self.mark_unusual_plug(plugs) {
            return Ok(());
        }

        // The library of ClusterLabs offers `port_as_ip` for each agent that does not declare its plugs, and some of
        // those have plugs all the same. An agent without metadata that reads lines may take the standard one.
        // Their `status` will show it, before anything is switched.
        let can_ask = self.has(Action::Status) && options.state.is_none() && !is_set(self, &["port_as_ip"]);
        let reads_lines =
            self.metadata.is_none() && self.call.options.iter().any(|it| it.form == OptionForm::Line);
        let name = self.parameter(&["plug", "port"]).or(reads_lines.then_some("plug"));
        let name = name.filter(|_| can_ask).ok_or_else(lacks_plug_option)?;
        if self.call.has_arguments() && self.parameter(&["port_as_ip"]).is_some() {
            return Err(usage(
                "the agent takes no plug among its arguments; give all its options on standard input, as lines of \
                 NAME=VALUE, or leave --plug out if the device has only one",
            ));
        }
        self.call.set(name, "{plug}");
        self.may_lack_plugs = true;
        Ok(())
    }

    /// Marks the options that are named like a plug. All must have the same one of those that may be switched.
    fn mark_plug_options(&mut self, plugs: &[String]) -> Result<(), Error> {
        let mut first = None;
        for option in
            self.call.options.iter_mut().filter(|it| is_plug_option(it) && plugs.contains(&it.value))
        {
            if *first.get_or_insert(option.value.clone()) != option.value {
                return Err(usage(format!(
                    "the agent's option `{}` names a second plug; give only one. If both are needed, record the \
                     agent with `fencelab record`",
                    option.name
                )));
            }
            "{plug}".clone_into(&mut option.value);
        }

        // A plugin is asked for its node, whatever the plug of that node is.
        let node = self.node_behind_plug();
        let is_node = |option: &CallOption| option.name == "plug" && Some(option.value.as_str()) == node;
        match self.call.options.iter().find(|option| is_plug_option(option) && !is_node(option)) {
            Some(option) => Err(usage(format!(
                "the agent's option `{}` names a different plug than --plug, and fencelab switches only the plugs of --plug. If that plug is \
                 spare, give --plug the same value. If it is a network port, add it to --device. If it is neither, \
                 record the agent with `fencelab record`",
                option.name
            ))),
            None => Ok(()),
        }
    }

    /// Looks for the plug under any name. A flag has the value 1, and must not be taken for that plug.
    fn mark_unusual_plug(&mut self, plugs: &[String]) -> bool {
        let parameters = self.metadata.iter().flat_map(|metadata| &metadata.parameters);
        let flags = Vec::from_iter(parameters.filter(|(_, it)| it.kind == "boolean").map(|(name, _)| name));
        let is_flag =
            |option: &mut CallOption| option.form == OptionForm::Line && flags.contains(&&option.name);
        let set_aside = Vec::from_iter(self.call.options.extract_if(.., is_flag));

        let is_found = plugs.iter().any(|plug| self.call.mark_plug(plug));
        self.call.options.extend(set_aside);
        is_found
    }
}

fn usage(words: impl std::fmt::Display) -> Error {
    Error::Usage(words.to_string())
}

pub(crate) fn lacks_plug_option() -> Error {
    usage(
        "no option of the agent contains the plug given with --plug; add that option, \
         or leave --plug out if the device has only one",
    )
}

/// Returns whether the call or the defaults set one of these flags.
pub fn is_set(agent: &RealAgent, flags: &[&str]) -> bool {
    flags.iter().any(|flag| matches!(agent.setting(flag), Some("1" | "yes" | "on" | "true")))
}

/// Returns the last value of an option with one of these names.
pub fn value_of<'a>(call: &'a CallTemplate, names: &[&str]) -> Option<&'a str> {
    let option = call.options.iter().rfind(|option| names.contains(&option.key().as_str()));
    option.map(|option| option.value.as_str())
}

fn is_action(word: &str) -> bool {
    word.to_lowercase().parse::<Action>().is_ok()
}

fn is_plug_option(option: &CallOption) -> bool {
    option.is_fixed() && option.form != OptionForm::Flag && is_named_like_plug(option)
}

fn is_named_like_plug(option: &CallOption) -> bool {
    PLUG_OPTIONS.contains(&option.key().as_str())
}

pub fn holds_nodes(option: &CallOption) -> bool {
    option.is_fixed()
        && !["", "AUTO"].contains(&option.value.as_str())
        && plugin::NODE_PARAMETERS.split(' ').any(|name| name.eq_ignore_ascii_case(&option.key()))
}

fn lists_node(list: &str, node: &str) -> bool {
    list.split(NODE_SEPARATORS).any(|word| word.eq_ignore_ascii_case(node))
}

fn locate(name: &str) -> Result<PathBuf, Error> {
    let file = Some(PathBuf::from(name)).filter(|path| path.is_file());
    let found =
        if name.contains('/') { file.or_else(|| find_program(name)) } else { find_program(name).or(file) };
    found.ok_or_else(|| Error::Input(format!("there is no agent `{name}`")))
}

fn read_metadata(program: &Path, call: &CallTemplate, options: &RecordingOptions) -> Option<AgentMetadata> {
    let mut variables = options.variables.clone();
    // Other variables of the call could lead the agent to the device, before the user has agreed.
    if let Some(folders) = value_of(call, &["PYTHONPATH"]) {
        variables.set_hidden("PYTHONPATH", folders);
    }

    let agent = Agent::External(std::path::absolute(program).ok()?);
    AgentUnderTest::load(agent, &variables).ok().map(|loaded| loaded.metadata)
}

/// Keeps the proxies that the call sets with `env` from getting what is meant for the recorder.
fn avoid_proxies(call: &mut CallTemplate, options: &RecordingOptions) {
    let is_variable = |option: &CallOption| option.form == OptionForm::Variable && option.is_fixed();
    let variables = call.options.iter().filter(|it| is_variable(it));
    let variables = Vec::from_iter(variables.map(|it| (it.name.clone(), it.value.clone())));
    for (name, value) in proxies::proxy_changes(&variables, "127.0.0.1", options.has_host_network) {
        call.options.retain(|option| option.form != OptionForm::Variable || option.name != name);
        call.options.extend(value.map(|value| CallOption::new(OptionForm::Variable, &name, &value)));
    }
}

/// Writes the call of a Linux-HA plugin as that of any agent. `record` translates it back.
fn plugin_options_to_input(call: &mut CallTemplate) {
    plugin::rewrite_call(call);
    call.options
        .retain(|it| !it.name.is_empty() || plugin::ACTIONS.iter().all(|(_, word)| *word != it.value));
    for option in &mut call.options {
        option.form = OptionForm::Line;
        if option.name.is_empty() {
            "plug".clone_into(&mut option.name);
        }
    }
    call.options.push(CallOption::new(OptionForm::Line, "action", "{action}"));
}

/// Splits `--device` into a host and a port. The host of a serial line is its path.
fn split_address(device: &str) -> Result<(String, Option<u16>), Error> {
    let (host, port) = split_port(device)
        .filter(|(host, _)| host.starts_with('/') || !device.contains(':') || !host.contains(['/', '@']))
        .ok_or_else(|| usage("write --device as HOST or HOST:PORT"))?;
    Ok((host.split(',').next().unwrap_or(host).to_owned(), port))
}

fn named_port(option: &CallOption) -> Option<u16> {
    if let Some((_, rest)) = option.value.split_once("{host}:") {
        return rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok();
    }
    let is_port =
        option.is_named("ipport udpport") || option.is_named("port") && option.is_named("api http ssh tcp");
    option.value.parse().ok().filter(|_| is_port)
}
