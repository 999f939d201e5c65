//! The live page of a lab, or of emulated devices. The program renders all of it, so texts from devices are escaped in one place.

use fencelab_common::report::page;
use fencelab_devices::Power;
use fencelab_hardware::NodeStatus;
use fencelab_suites::model::timeline::WitnessLog;
use maud::{Html, html};

use super::timeline;

/// Fetches the page again each second, and says so when what it shows is old.
const SCRIPT: &str = r"
const refresh = async () => {
  try {
    const answer = await fetch('.', { headers: { Accept: 'text/html' }, cache: 'no-store', signal: AbortSignal.timeout(3000) });
    const next = new DOMParser().parseFromString(await answer.text(), 'text/html').querySelector('main');
    if (getSelection().isCollapsed) document.querySelector('main').replaceChildren(...next.childNodes);
    else document.querySelector('.verdict').textContent = 'paused while text is selected';
  } catch {
    Object.assign(document.querySelector('.verdict'), { className: 'verdict bad', textContent: 'no connection: this page is out of date' });
  }
  setTimeout(refresh, 1000);
};
setTimeout(refresh, 1000);
";

/// An emulated device as the page shows it.
pub(crate) struct DeviceCard {
    pub(crate) title: String,
    /// Its endpoints and faults, as names and values.
    pub(crate) facts: Vec<(String, String)>,
    pub(crate) plugs: Vec<(String, Power)>,
    /// The timelines of the plugs that have changed recently.
    pub(crate) lanes: Vec<WitnessLog>,
}

/// Returns the word for a state.
pub(crate) fn state_name(power: Option<Power>) -> String {
    power.map_or("unknown".to_owned(), |power| power.to_string())
}

/// Renders the page. `hidden` is the number of devices that have no card.
pub(crate) fn render(nodes: &[NodeStatus], devices: &[DeviceCard], hidden: usize) -> String {
    let name = if devices.is_empty() { "Lab" } else { "Emulated devices" };
    let body = html! {
        (page::head(name, &html! { "fencelab " (env!("CARGO_PKG_VERSION")) ". This page switches nothing." }, ("good", "live")))
        @if !nodes.is_empty() { h2 { "Nodes" } }
        @for status in nodes { (node(status)) }
        @if !devices.is_empty() { h2 { "Devices" } }
        @for card in devices {
            section.plate {
                h3 { (card.title) }
                dl { @for (name, value) in &card.facts { dt { (name) } dd { code { (value) } } } }
                ul.told { @for (plug, power) in &card.plugs { li { (plug) " " (pill(Some(*power))) } } }
                (timeline::recent(&card.lanes, NodeStatus::HISTORY))
            }
        }
        @if hidden > 0 { p { a href="devices" { (hidden) " more devices" } } }
    };
    page::frame(&format!("{name} - fencelab"), body, &[SCRIPT], "; connect-src 'self'")
}

fn node(status: &NodeStatus) -> Html {
    html! {
        section.plate {
            h3 { (status.node) " " (pill(status.power)) }
            p.faint { (status.allowed) }
            dl {
                @if let Some(holder) = &status.holder { dt { "reserved by" } dd { (holder) } }
                @if let Some(doing) = &status.doing { dt { "running" } dd { (doing) } }
                @for plug in &status.plugs {
                    dt { (plug.plug) }
                    dd {
                        (pill(plug.power))
                        @if let Some(watts) = plug.watts { " " (watts.round()) " W" }
                        @if let Some(name) = &plug.name { span.tag { (name) } }
                    }
                }
                @for problem in &status.problems { dt { span.pill.bad { "problem" } } dd { (problem) } }
            }
            (timeline::recent(&status.witnesses, NodeStatus::HISTORY))
        }
    }
}

fn pill(power: Option<Power>) -> Html {
    html! { span.pill.(state_name(power)) { (state_name(power)) } }
}
