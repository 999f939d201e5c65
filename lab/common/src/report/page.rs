//! The frame and the common parts of all HTML pages. A page needs no font and no network, and its scripts are
//! constants of this program.

use fencelab_base::terminal::harmless_page;
use maud::{DOCTYPE, Html, html};

use super::stylesheet;

/// The content security policy. A page can fetch and send nothing, whatever text a device or an agent has put
/// into it.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'";

/// The script that copies the text beside a button, and unfolds the target of a link.
const SCRIPT: &str = r"
document.addEventListener('click', event => {
  const button = event.target.closest('button.copy');
  if (!button) return;
  const block = button.parentElement.querySelector('pre');
  const say = words => { button.textContent = words; setTimeout(() => { button.textContent = 'copy'; }, 1500); };
  const select = () => {
    getSelection().selectAllChildren(block);
    say(document.execCommand('copy') ? 'copied' : 'selected');
  };
  if (navigator.clipboard) navigator.clipboard.writeText(block.textContent).then(() => say('copied'), select);
  else select();
});
const unfold = () => {
  let place = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  for (let it = place; it; it = it.parentElement) if (it.tagName === 'DETAILS') it.open = true;
  if (place) place.scrollIntoView();
};
addEventListener('hashchange', unfold);
unfold();
";

/// Renders a whole page.
pub fn render(title: &str, body: Html) -> String {
    frame(title, body, &[SCRIPT], "")
}

/// Renders a whole page with one more script.
pub fn render_with(title: &str, body: Html, script: &'static str) -> String {
    frame(title, body, &[SCRIPT, script], "")
}

/// Renders a whole page with only these scripts. `allowed` is added to the content security policy.
///
/// Invisible characters are spelled out, because a name with U+202E could look like another one.
pub fn frame(title: &str, body: Html, scripts: &[&'static str], allowed: &str) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content={ (POLICY) (allowed) };
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) }
                style { (Html::from_already_escaped_const(stylesheet::SHEET)) }
            }
            body {
                main { (body) }
                @for code in scripts { script { (Html::from_already_escaped_const(code)) } }
            }
        }
    };
    harmless_page(&page.into_string())
}

/// Renders the heading of a page: its subject, how it was made, and the verdict.
pub fn head(name: &str, subtitle: &Html, (look, verdict): (&str, &str)) -> Html {
    html! {
        div.top {
            div { h1 { (name) } p.faint { (subtitle) } }
            div.verdict.(look) { (verdict) }
        }
    }
}

/// Renders a row of numbers with their labels.
pub fn tiles(tiles: &[(String, &str)]) -> Html {
    html! { div.tiles { @for (value, name) in tiles { div.tile { b { (value) } span.faint { (name) } } } } }
}

/// Renders a block of text with a button that copies it.
pub fn copyable(class: &str, text: &str) -> Html {
    html! { div.copied { pre.(class) { (text) } button.copy type="button" { "copy" } } }
}

/// Formats a number with narrow spaces between its thousands.
pub fn thousands(number: u64) -> String {
    let digits = number.to_string();
    let groups: Vec<&str> =
        digits.as_bytes().rchunks(3).rev().filter_map(|group| std::str::from_utf8(group).ok()).collect();
    groups.join("\u{202f}")
}

/// Formats a coordinate that is a percentage. Two decimals are finer than any screen.
pub fn percent(value: f64) -> String {
    format!("{value:.2}%")
}

/// Renders the footer of a page.
pub fn foot() -> Html {
    html! {
        footer {
            "fencelab " (env!("CARGO_PKG_VERSION")) ". Verdicts are based on the true power state, not on the reported one."
        }
    }
}

/// Renders a text whose code stands between backticks.
pub fn with_code(text: &str) -> Html {
    html! { @for (index, part) in text.split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invisible_characters_are_spelled_out() {
        let name = "\u{202e}abc\x1b";
        let page = frame(name, html! { pre title=(name) { (name) "\n\tnext" } }, &[], "");
        assert_eq!(page.matches(r"\u{202e}abc\u{1b}").count(), 3, "{page}");
        assert!(page.contains("\n\tnext"), "{page}");
    }

    #[test]
    fn numbers_are_grouped() {
        assert_eq!(
            [0, 999, 1000, 1_234_567].map(thousands),
            ["0", "999", "1\u{202f}000", "1\u{202f}234\u{202f}567"]
        );
    }
}
