//! Describes the device of a walk, with the help of the table of MIB families.

use std::collections::BTreeMap;

use fencelab_mibs::{AGENT, OutletId, RecordedObjects, SurveyedOutlet, WalkSurvey, readings};
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptHeader};
use fencelab_wire::snmp::body;

/// The vendor and the model of a header that names none.
const UNKNOWN: &str = "unknown";

/// The device of a walk.
pub(crate) struct WalkedDevice {
    /// The header of the walk, with what the walk says about the device and the user has not said.
    pub(super) header: TranscriptHeader,
    pub(crate) objects: RecordedObjects,
    pub(crate) survey: WalkSurvey,
    /// How many numbers the name of a plug has.
    width: usize,
    /// Whether the user has named the model.
    is_model_named: bool,
}

impl WalkedDevice {
    pub(crate) fn new(walk: &Transcript) -> Self {
        let objects = recorded_objects(walk);
        let survey = WalkSurvey::new(&objects, Some(&walk.header.device.model));
        let mut header = walk.header.clone();
        let mut width = 1;
        if let Some(family) = survey.families.first() {
            let device = &mut header.device;
            if device.vendor == UNKNOWN {
                let recorded = survey.text(&objects, |family| &family.manufacturer);
                device.vendor = recorded.unwrap_or_else(|| family.vendor.clone());
            }
            if device.model == UNKNOWN {
                // A sysObjectID alone may be that of a card which other products have too.
                let title =
                    (!survey.switched.is_empty() || !survey.metered.is_empty()).then(|| family.title.clone());
                device.model =
                    survey.text(&objects, |family| &family.model).or(title).unwrap_or(UNKNOWN.into());
            }
            device.firmware =
                device.firmware.take().or_else(|| survey.text(&objects, |family| &family.firmware));
            width = family.name_width(survey.switched.keys());
        }
        Self { header, objects, survey, width, is_model_named: walk.header.device.model != UNKNOWN }
    }

    /// Returns the text of `device.toml`. `walk` is the name of the transcript in the folder.
    pub(crate) fn description(&self, walk: &str) -> String {
        let device = &self.header.device;
        let mut text = "# Written by `fencelab import`.\n".to_owned();
        for note in self.notes() {
            text += &format!("# {note}\n");
        }
        text += &format!(
            "format = \"1.0\"\n\n[device]\nvendor     = {}\nmodel      = {}\n",
            quoted(&device.vendor),
            quoted(&device.model)
        );
        if let Some(firmware) = &device.firmware {
            text += &format!("firmware   = {}\n", quoted(firmware));
        }
        let switches = !self.survey.switched.is_empty();
        if switches {
            text += &format!("agents     = {}\n", toml::Value::from(self.agents()));
        }
        let from = quoted(self.header.provenance.as_deref().unwrap_or("a walk"));
        text += &format!("provenance = {{ kind = \"imported\", from = [{from}] }}\n\n[plant]\n");
        if switches {
            text += "plugs = [\n";
            for (outlet, found) in &self.survey.switched {
                let power = match found.is_on() {
                    Some(true) => ", power = \"on\" },",
                    Some(false) => ", power = \"off\" },",
                    None => " },  # the walk shows neither on nor off",
                };
                text += &format!("  {{ name = {}{power}\n", quoted(&self.plug(outlet)));
            }
            text += &format!("]\n\n[face.snmp]\nfamily  = {}\n", toml::Value::from(self.family_names()));
        } else {
            text += "plugs = [{ name = \"1\" }]   # nothing switches; one plug stands for them all\n\n[face.snmp]\n";
        }
        text + &format!("answers = [{}]\n", quoted(walk))
    }

    /// Returns what the user must know about the device, one line for each fact.
    pub(crate) fn notes(&self) -> Vec<String> {
        let survey = &self.survey;
        let families = self.family_names().join(", ");
        if survey.families.is_empty() {
            return vec![String::from(
                "the MIB of this walk is unknown, so nothing switches; record an `off` and an `on` for `fencelab learn`, or add the family as docs/devices/pdus.md describes",
            )];
        }
        if survey.switched.is_empty() {
            // The reason depends on the number of outlets that the walk shows without a switch, and on whether the name
            // of the model says that it can switch. That is `None` if the name does not say.
            let why = match (survey.metered.len(), survey.is_switched_model) {
                (_, Some(false)) => "this is a metered PDU".to_owned(),
                (0, Some(true)) => "the walk lacks the table of outlets that this model has".to_owned(),
                (0, None) => {
                    "the walk has no table of outlets, so either the walk is incomplete, or the device is a metered PDU or not a PDU"
                        .to_owned()
                }
                // The device itself says that an outlet cannot be switched.
                _ if survey.is_denied => "this is a metered PDU".to_owned(),
                (count, _) => format!(
                    "the walk shows no switch for its {count} outlets, so this is a metered PDU, unless the walk is incomplete. In that case, walk all of 1.3.6.1.4.1{}",
                    self.model_advice()
                ),
            };
            return vec![format!("nothing switches ({families}); {why}")];
        }
        let off = survey.switched.values().filter(|outlet| outlet.is_on() == Some(false)).count();
        let mut notes = vec![format!(
            "{} outlets switch ({families}), and {off} of them start as off; agents: {}",
            survey.switched.len(),
            self.agents().join(", ")
        )];
        if !survey.metered.is_empty() {
            let plugs: Vec<String> = survey.metered.iter().map(|outlet| self.plug(outlet)).collect();
            notes.push(format!("these outlets are only metered, and are not plugs: {}", plugs.join(", ")));
        }
        let added = self.added_objects();
        if !added.is_empty() {
            notes.push(format!(
                "the walk lacks these objects, which are taken from the MIB: {}",
                added.join(", ")
            ));
        }
        let mut plugs_by_remark: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (outlet, found) in &survey.switched {
            for remark in remarks(found) {
                plugs_by_remark.entry(remark).or_default().push(self.plug(outlet));
            }
        }
        notes.extend(
            plugs_by_remark.iter().map(|(remark, plugs)| format!("plug {}: {remark}", plugs.join(", "))),
        );
        notes
    }

    /// Returns the advice to name the model, if that can help.
    fn model_advice(&self) -> String {
        let families = self.survey.families.iter();
        let models: Vec<&str> =
            families.flat_map(|family| &family.switched_models).map(String::as_str).collect();
        if models.is_empty() || self.is_model_named {
            return String::new();
        }
        format!(", or name the model with --model if it is like {}", models.join(" or "))
    }

    fn plug(&self, outlet: &OutletId) -> String {
        self.survey.plug_name(outlet, self.width)
    }

    fn family_names(&self) -> Vec<&str> {
        self.survey.families.iter().map(|family| family.name.as_str()).collect()
    }

    fn agents(&self) -> Vec<&str> {
        let families = &self.survey.families;
        // The device gets the sysObjectID of its families if the walk has none.
        let identity =
            self.survey.identity.as_ref().or(families.iter().find_map(|family| family.object_ids.first()));
        let mut agents: Vec<&str> = families.iter().flat_map(|family| family.agents(identity)).collect();
        agents.sort_unstable();
        agents.dedup();
        agents.push(AGENT);
        agents
    }

    /// Returns the names of the objects that the device gets from its families alone.
    fn added_objects(&self) -> Vec<&str> {
        let families = &self.survey.families;
        let gets_identity =
            self.survey.identity.is_none() && families.iter().any(|family| !family.object_ids.is_empty());
        let mut names = Vec::new();
        if gets_identity {
            names.push("sysObjectID");
        }
        for column in families.iter().flat_map(|family| &family.columns) {
            // A column is added if it is not optional, shows no load, applies to a switched outlet, and has no value in
            // the walk.
            let is_added = !column.optional && column.watts.is_none();
            let is_needed = || self.survey.switched.keys().any(|outlet| column.instance(outlet).is_some());
            if is_added && is_needed() && readings(column, &self.objects).is_empty() {
                names.push(&column.name);
            }
        }
        let counts = families.iter().filter_map(|family| family.count.as_ref());
        names.extend(
            counts.filter(|count| !self.objects.contains_key(&count.oid)).map(|count| count.name.as_str()),
        );
        names
    }
}

/// Returns what is unusual about the recorded state of an outlet.
fn remarks(outlet: &SurveyedOutlet) -> Vec<String> {
    let unclear = outlet.unclear.iter();
    let mut remarks: Vec<String> = unclear
        .map(|value| {
            format!(
                "{value}, which is neither on nor off; the device shows this value until the plug is switched"
            )
        })
        .collect();
    let mut disagree = |others: &[&str], power: &str| {
        if !others.is_empty() {
            let others = others.join(", ");
            remarks.push(format!("most columns show {power}, so the opposite value of {others} is not kept"));
        }
    };
    match outlet.is_on() {
        Some(true) => disagree(&outlet.off, "on"),
        Some(false) => disagree(&outlet.on, "off"),
        None => remarks.push("the walk does not show its power state, so the plug starts as on".to_owned()),
    }
    remarks
}

fn quoted(text: &str) -> String {
    toml::Value::from(text).to_string()
}

/// Returns the values that the device sent. Of several values of an instance, the first counts.
fn recorded_objects(walk: &Transcript) -> RecordedObjects {
    let mut objects = RecordedObjects::new();
    for event in &walk.events {
        let EventKind::Say { from: Side::Device, body: MessageBody::Object { value, .. } } = &event.kind
        else {
            continue;
        };
        let Ok((message, _)) = body::from_json(value) else { continue };
        let Some(pdu) = message.pdu().filter(|pdu| pdu.error.is_ok()) else { continue };
        for binding in pdu.bindings.iter().filter(|binding| !binding.value.is_exception()) {
            objects.entry(binding.object.clone()).or_insert_with(|| binding.value.clone());
        }
    }
    objects
}
