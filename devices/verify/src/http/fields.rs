//! Reads JSON and XML as a list of values, each with its path. The order of members has no part in a path.

use fencelab_player::http::tree::{Node, Tree};

/// One value of a document.
#[derive(Debug)]
pub(super) struct Field {
    /// The names of the members that lead to it, such as `State.Running`. All items of a list have the same.
    pub(super) path: String,
    pub(super) value: String,
    /// The position of each of these members among its siblings.
    pub(super) position: Vec<usize>,
}

/// Returns the values of a content, or `None` if it is neither JSON nor XML.
pub(super) fn read(content: &[u8]) -> Option<Vec<Field>> {
    let text = String::from_utf8_lossy(content);
    if text.trim().is_empty() {
        return Some(Vec::new());
    }
    let Tree { root, is_xml } = Tree::parse(&text)?;
    let document = root.children.into_iter().next()?;

    let mut reader = FieldReader { text: &text, is_xml, position: Vec::new(), fields: Vec::new() };
    reader.add(document, "");
    Some(reader.fields)
}

struct FieldReader<'a> {
    text: &'a str,
    is_xml: bool,
    position: Vec<usize>,
    fields: Vec<Field>,
}

impl FieldReader<'_> {
    fn add(&mut self, mut node: Node, parent: &str) {
        // XML-RPC may leave this type out.
        if self.is_xml && node.name == "string" {
            node.name.clear();
        }
        let dot = if parent.is_empty() || node.name.is_empty() { "" } else { "." };
        let path = format!("{parent}{dot}{}", node.name);

        let value = self.value(&node);
        if !value.is_empty() {
            self.fields.push(Field { path: path.clone(), value, position: self.position.clone() });
        }
        for (index, child) in node.children.into_iter().enumerate() {
            self.position.push(index);
            self.add(child, &path);
            self.position.pop();
        }
    }

    /// Returns the value of a node without its escapes.
    fn value(&self, node: &Node) -> String {
        let written = self.text[node.value.clone().unwrap_or_default()].trim();
        let decoded: Option<String> = if !self.is_xml {
            serde_json::from_str(&format!("\"{written}\"")).ok()
        } else if let Some(data) = written.strip_prefix("<![CDATA[") {
            data.strip_suffix("]]>").map(str::to_owned)
        } else {
            quick_xml::escape::unescape(written).ok().map(String::from)
        };
        decoded.as_deref().unwrap_or(written).trim().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(content: &str) -> Option<Vec<String>> {
        let fields = read(content.as_bytes())?;
        let mut lines: Vec<String> = fields.iter().map(|it| format!("{}={}", it.path, it.value)).collect();
        lines.sort();
        Some(lines)
    }

    #[test]
    fn documents_and_pages_are_told_apart_as_by_the_learner() {
        assert_eq!(lines("\u{feff}{\"power\":\"on\"}").unwrap(), ["power=on"]);
        for page in ["<div>Outlet 3 is on</div>", "<a>on</a><b>off</b>"] {
            assert_eq!(lines(page), None, "{page}");
        }
    }

    #[test]
    fn order_prefixes_and_blanks_do_not_matter() {
        assert_eq!(lines(r#"{"b":[{"c":true},{"c":"x"}],"a":1}"#).unwrap(), ["a=1", "b.c=true", "b.c=x"]);
        let prefixed = "<s:vm xmlns:s='u' id='7'>\n <s:name>a &amp; b</s:name>\n <s:up/>\n</s:vm>";
        assert_eq!(lines(prefixed).unwrap(), ["vm.@id=7", "vm.name=a & b"]);
        for value in ["Halted", "<string>Halted</string>"] {
            let member = format!("<member><value>{value}</value><name>power</name></member>");
            assert_eq!(lines(&member).unwrap(), ["power.value=Halted"]);
        }
        for other in ["P01=1", "<html><p>on</p></html>", "<a><b></a>", "{\"a\":", &"<a>".repeat(1000)] {
            assert_eq!(lines(other), None, "{other}");
        }
    }
}
