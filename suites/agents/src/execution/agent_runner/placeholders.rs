//! Fills in the placeholders that a recorded call keeps until its agent starts.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use fencelab_base::hex;
use fencelab_exec::agent_sandbox::Placeholders;
use fencelab_exec::{plugin, process};
use fencelab_serve::PtyEndpoint;
use fencelab_transcript::call::{PASSWORD_FILES, fill};

use super::{AgentJob, AgentRunner, CaseClock, PASSWORD_VARIABLE};
use crate::execution::arguments::AgentInput;
use crate::model::shell::shell_quote;

impl AgentRunner {
    /// Completes the input and the variables of a run. Returns the terminal of a serial line, which must
    /// stay open until the agent has ended.
    pub(super) fn fill_recorded_call(
        &self,
        job: &AgentJob<'_>,
        folder: &Path,
        time: &CaseClock,
        sandbox: Option<&Placeholders>,
        input: &mut AgentInput,
        env: &mut BTreeMap<String, String>,
    ) -> io::Result<Option<PtyEndpoint>> {
        let Some(call) = &job.subject.metadata.call else { return Ok(None) };
        let password = job.account.for_login(job.case.login).password;
        let is_own_script = call.carries("{password-script}");
        if call.template.holds("{password-script}")
            || call.login.iter().any(|(name, _)| name.ends_with("_script"))
        {
            env.insert(PASSWORD_VARIABLE.to_owned(), password.clone());
        }
        if call.is_plugin {
            let path = [("path", env.remove("PATH").unwrap_or_else(process::usual_path))];
            env.extend(plugin::VARIABLES.map(|(name, value)| (name.to_owned(), fill(value, &path))));
        }

        let serial = job.device.as_ref().filter(|_| call.carries("{path}"));
        let face = job.spec.faces.iter().position(|face| face.line().is_some()).unwrap_or_default();
        let terminal =
            serial.map(|device| time.block_on(async { PtyEndpoint::share(device, face) })).transpose()?;

        let mut files = Vec::new();
        for (name, ending) in
            PASSWORD_FILES.into_iter().filter(|(name, _)| call.carries(&format!("{{{name}}}")))
        {
            let path = folder.join(name);
            let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&path)?;
            write!(file, "{password}{ending}")?;
            files.push((name, path.display().to_string()));
        }

        // An agent with the standard option runs the script in a shell, and TMPDIR may contain a blank.
        let script = self.script.display().to_string();
        let script = if is_own_script { script } else { shell_quote(&script) };
        let mut values = vec![
            ("host", job.place.host.clone()),
            ("port", job.place.port.to_string()),
            ("password-in-hex", hex::encode(password.as_bytes())),
            ("password", password),
            ("password-script", script),
            ("authority", job.authority.unwrap_or(&self.authority).display().to_string()),
            ("stand-ins", "./stand-ins".to_owned()),
        ];
        values.extend(files);
        values.extend(terminal.as_ref().map(|terminal| ("path", terminal.path.display().to_string())));
        values.extend(sandbox.map(|sandbox| ("proxy-port", sandbox.fill("{proxy-port}"))));

        for text in input.args.iter_mut().chain([&mut input.stdin]) {
            *text = fill(text, &values);
        }
        // The variables of the user and of the sandbox come first.
        for (name, value) in &input.variables {
            env.entry(name.clone()).or_insert_with(|| fill(value, &values));
        }
        Ok(terminal)
    }
}
