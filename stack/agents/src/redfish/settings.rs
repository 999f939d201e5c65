//! The options of the agent as what they mean.

use fencelab_link::{Target, Way};
use fencelab_wire::Secret;

use crate::{
    failure::{Failure, Step},
    http::Client,
    options::Values,
    target::{target, with_address},
    uri::escape,
};

/// Whom to speak to, and about what.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    target: Target,
    way: Way,
    user: String,
    password: Secret,
    /// Where the service begins, with a slash at its end.
    pub(crate) root: String,
    /// The system, if it was named.
    pub(crate) system: Option<String>,
}

impl Settings {
    /// The settings that the options make.
    pub(crate) fn new(values: &Values) -> Result<Self, Failure> {
        let wrong = |seen: &str| Err(Failure::lasting(Step::Options, seen));
        let user = values.text("username").unwrap_or_default();
        if user.contains(':') {
            return wrong("--username: a name with a colon cannot be sent over HTTP");
        }
        let root = values.filled("redfish_uri").unwrap_or("/redfish/v1");
        if !root.starts_with('/') {
            return wrong("--redfish-uri must be a path, such as /redfish/v1");
        }
        let system = values.filled("systems_uri");
        if system.is_some_and(|uri| !uri.starts_with('/')) {
            return wrong("--systems-uri must be a path, such as /redfish/v1/Systems/1");
        }
        Ok(Self {
            target: target(values),
            way: Way::Tls { is_checked: !values.flag("ssl_insecure") },
            user: user.to_owned(),
            password: values.secret("password").unwrap_or_default(),
            root: format!("{}/", escape(root.trim_end_matches('/'))),
            system: system.map(escape),
        })
    }

    /// A client of the service of a plug: the plug is its address, or there is one service.
    pub(crate) fn client(&self, plug: &str) -> Client {
        let target = with_address(&self.target, plug);
        Client::new(target, self.way.clone(), (&self.user, &self.password), super::resource::is_about_state)
    }
}
