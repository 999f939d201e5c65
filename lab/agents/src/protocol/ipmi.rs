//! Interprets decoded IPMI messages for reports.

pub(super) mod logins;

use fencelab_wire::ipmi::rakp::Rakp1;
use fencelab_wire::ipmi::rmcpplus::PayloadType;
use fencelab_wire::ipmi::{self, LanMessage};
use serde_json::Value;

use super::{LoginStage, MessageInspector};
use crate::highlight::{AnswerHighlight, HexExcerpt, answer_range};

/// The network function of a response is that of its request plus one.
const CHASSIS_RESPONSE: u8 = ipmi::NetFn::CHASSIS.0 | 1;

/// The inspector for IPMI commands and their answers.
pub(super) struct IpmiCommands;

impl MessageInspector for IpmiCommands {
    fn login_stage(&self, value: &Value) -> Option<LoginStage> {
        Some(if value["cmd"] != ipmi::command::number::ACTIVATE_SESSION {
            LoginStage::Begun
        } else if value["cc"] == 0 {
            LoginStage::Accepted
        } else {
            LoginStage::Challenged
        })
    }

    fn claim(&self, value: &Value) -> Option<bool> {
        let message: LanMessage = serde_json::from_value(value.clone()).ok()?;
        let (netfn, command, _) = message.command();
        match &message.body {
            // IPMI 2.0 §28.2: Get Chassis Status, bit 0 of the first byte after the completion code.
            ipmi::LanBody::Response(response)
                if netfn.0 == CHASSIS_RESPONSE
                    && command == ipmi::command::number::GET_CHASSIS_STATUS
                    && response.completion.is_ok() =>
            {
                response.data.first().map(|byte| byte & 1 == 1)
            }
            _ => None,
        }
    }

    fn may_report_state(&self, value: &Value) -> bool {
        self.claim(value).is_some()
    }

    fn is_about_power(&self, value: &Value) -> bool {
        value["netfn"] == CHASSIS_RESPONSE
    }

    /// Marks the completion code of a refusal, else the first byte of the data, which carries the power of a
    /// chassis (IPMI 2.0 §28.2).
    fn highlight(&self, value: &Value, words: &str, _: Option<&str>) -> Option<AnswerHighlight> {
        let message: LanMessage = serde_json::from_value(value.clone()).ok()?;
        let ipmi::LanBody::Response(response) = &message.body else { return None };
        let bytes = message.emit();
        // Two addresses, a checksum, the sequence number and the command come before the completion code.
        const COMPLETION: usize = 6;
        let at = if response.completion.is_ok() && !response.data.is_empty() {
            COMPLETION + 1
        } else {
            COMPLETION
        };
        let power = ["power on", "power off"].into_iter().find_map(|text| {
            let from = words.find(text)?;
            Some(from..from + text.len())
        });
        Some(AnswerHighlight {
            words: power.unwrap_or_else(|| answer_range(words)),
            bytes: Some(HexExcerpt::new("the IPMI message", &bytes, at..at + 1)),
        })
    }
}

/// The inspector for the ASF and RMCP+ messages that come before a session.
pub(super) struct SessionSetup;

impl MessageInspector for SessionSetup {
    fn is_about_power(&self, _: &Value) -> bool {
        false
    }

    fn login_stage(&self, value: &Value) -> Option<LoginStage> {
        // The second byte is the status (IPMI 2.0, 13.23).
        let is_ok = value["data"].as_str()?.get(2..4) == Some("00");
        Some(match PayloadType::from_name(value["payload"].as_str()?)? {
            PayloadType::Rakp4 if is_ok => LoginStage::Accepted,
            PayloadType::Rakp2 => LoginStage::Challenged,
            _ => LoginStage::Begun,
        })
    }

    fn user(&self, value: &Value) -> Option<String> {
        // The user name is in RAKP message 1.
        if PayloadType::from_name(value.get("payload")?.as_str()?)? != PayloadType::Rakp1 {
            return None;
        }
        let data: fencelab_transcript::RecordedBytes = value.get("data")?.as_str()?.parse().ok()?;
        let message = Rakp1::parse(&data.to_lossy())?;
        Some(String::from_utf8_lossy(&message.name).into_owned())
    }
}
