//! Gives an agent the secret options that `cibsecret` keeps outside the CIB.

use anyhow::{Context, Result};
use fencelab_fenced::{AgentRun, secrets};

/// Puts the stored secrets into the input of an agent. Returns all values that must not reach the log.
pub(crate) fn substitute(run: &mut AgentRun) -> Result<Vec<String>> {
    let mut hidden = Vec::new();
    let Some(device) = &run.device else { return Ok(hidden) };
    for (name, value) in &mut run.input {
        let is_stored = secrets::is_stored(value);
        if is_stored {
            *value = secrets::read(device, name, &|path| std::fs::read_to_string(path))
                .with_context(|| format!("the secret {name} of {device}"))?;
        }
        let found = if is_stored { vec![value.as_str()] } else { fencelab_cib::secrets_in(name, value) };
        hidden.extend(found.into_iter().filter(|secret| secret.len() > 2).map(str::to_owned));
    }
    Ok(hidden)
}
