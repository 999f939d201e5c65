//! What an agent says about itself.

use fencelab_cib::Element;

#[derive(Default)]
pub(crate) struct Metadata {
    pub(crate) actions: Vec<String>,
    /// The parameters that are required and have no default.
    pub(crate) required: Vec<String>,
    pub(crate) faults: Vec<String>,
}

impl Metadata {
    pub(crate) fn has(&self, action: &str) -> bool {
        self.actions.iter().any(|own| own == action)
    }

    pub(crate) fn read(text: &str) -> Self {
        let root = match Element::parse_document(text) {
            Ok(root) => root,
            Err(error) => return Self { faults: vec![format!("it is not XML: {error}")], ..Self::default() },
        };
        let (mut read, actions, parameters) = (Self::default(), root.all("action"), root.all("parameter"));
        read.actions = actions.iter().map(|action| action.get("name").to_owned()).collect();
        let mut faults = Vec::new();
        let mut require = |holds: bool, fault: String| faults.extend((!holds).then_some(fault));
        require(
            root.name == "resource-agent" && !root.get("name").is_empty(),
            "the root must be a <resource-agent> with a name".to_owned(),
        );
        require(text.trim_start().starts_with('<'), "there is text before the XML".to_owned());
        for (element, parts) in parameters
            .iter()
            .map(|it| (*it, ["longdesc", "shortdesc", "content"]))
            .chain([(&root, ["version", "longdesc", "shortdesc"])])
        {
            let mut present: Vec<_> = element
                .children
                .iter()
                .map(|child| child.name.as_str())
                .filter(|name| parts.contains(name))
                .collect();
            present.dedup();
            require(
                present == parts || present.len() > 3,
                format!("{} needs {}, in this order", element.get("name"), parts.join(", ")),
            );
        }
        for (at, parameter) in parameters.iter().enumerate() {
            let name = parameter.get("name");
            require(
                !name.is_empty() && parameters[..at].iter().all(|other| other.get("name") != name),
                format!("the parameter {name:?} needs a name of its own"),
            );
            require(
                ["required", "unique"].iter().all(|flag| ["", "0", "1"].contains(&parameter.get(flag))),
                format!("required and unique of {name} must be 0 or 1"),
            );
            for content in parameter.named("content") {
                require(
                    ["string", "integer", "boolean", "select", "time"].contains(&content.get("type")),
                    format!("{name} has no known type"),
                );
                read.required.extend(
                    (parameter.is("required") && content.get("default").is_empty()).then(|| name.to_owned()),
                );
            }
        }
        for action in actions {
            require(
                action.get("timeout").starts_with(|c: char| c.is_ascii_digit()),
                format!("{} has no timeout", action.get("name")),
            );
        }
        ["start", "stop", "monitor", "meta-data"]
            .iter()
            .for_each(|action| require(read.has(action), format!("{action} is not listed")));
        for (one, other) in [("promote", "demote"), ("migrate_to", "migrate_from")] {
            require(read.has(one) == read.has(other), format!("only one of {one} and {other} is listed"));
        }
        Self { faults, ..read }
    }
}
