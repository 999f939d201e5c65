//! Says which unusual parts of a call a reproducer may keep. The description of the device decides that,
//! because a report could name any host or variable.

use std::path::Path;

use anyhow::ensure;
use fencelab_devices::DeviceSpec;
use fencelab_exec::plugin;
use fencelab_suites::Finding;
use fencelab_transcript::call::{CallTemplate, OptionForm, fill};

/// The call that was recorded with a device, or that of a plugin.
pub(super) struct KnownCall {
    template: CallTemplate,
    pub(super) is_plugin: bool,
    pub(super) fixed_port: Option<u16>,
}

impl KnownCall {
    pub(super) fn find(finding: &Finding, spec: &DeviceSpec) -> Option<Self> {
        let is_plugin = plugin::is_plugin(Path::new(&finding.agent));
        let template = spec.provenance.call.clone().or(is_plugin.then(CallTemplate::default))?;
        let is_fixed = spec.sandbox.as_ref().map_or(is_plugin, |sandbox| sandbox.has_fixed_port);
        let fixed_port = spec.faces.first().filter(|_| is_fixed).map(|face| face.default_port());
        Some(Self { template, is_plugin, fixed_port })
    }

    /// Returns whether a variable is a part of the call.
    pub(super) fn has_variable(&self, name: &str, value: &str) -> bool {
        let mut variables = self.template.options.iter().filter(|it| it.form == OptionForm::Variable);
        // The parameters of plugins are in lower case, unlike the variables that load code.
        let is_parameter = !name.contains(char::is_uppercase) && !value.contains('/') || value == "{host}";
        variables.any(|option| option.name == name) || self.is_plugin && is_parameter
    }

    /// Returns whether an option still has its recorded value.
    pub(super) fn has_option(&self, value: &str) -> bool {
        let value = value.replace("{proxy-port}", "{port}");
        self.template.options.iter().any(|option| option.value == value)
    }

    /// Returns a part of the call with the placeholders of a reproducer.
    pub(super) fn translate(text: &str) -> anyhow::Result<String> {
        ensure!(!text.contains("{password-script}"), "a reproducer runs no script for the password");
        ensure!(!text.contains("password-file}"), "a reproducer writes no file for the password");
        ensure!(!text.contains("{password-in-hex}"), "a reproducer has no key for the BMC");
        ensure!(!text.contains("{path}"), "a reproducer cannot emulate a serial line");
        Ok(fill(
            text,
            &[("proxy-port", "{port}"), ("authority", "{folder}/test.pem"), ("stand-ins", "{folder}")],
        ))
    }
}
