//! Describes how an agent of a source tree is built, for a program that must do so without fencelab.

use std::collections::BTreeMap;
use std::path::Path;

use super::layout::SourceKind;
use super::{Checkout, prepare};

/// What it takes to fill in the templates of one agent.
#[derive(Clone, Debug)]
pub struct BuildRecipe {
    /// Its template or its compiled program, relative to the root of the tree.
    pub source: String,
    /// The folder of the library, relative to the root of the tree.
    pub library: String,
    /// The values of the placeholders, except that for the folder of the built library.
    pub values: BTreeMap<String, String>,
}

impl Checkout {
    /// Returns how an agent is built, or `None` if it runs as it is.
    pub fn recipe(&self, name: &str) -> Option<BuildRecipe> {
        let source = self.layout.agents.get(name).filter(|source| source.kind != SourceKind::Program)?;
        let mut values = BTreeMap::from([(prepare::VERSION.to_owned(), self.placeholders.version.clone())]);
        for file in self.layout.libraries.values().chain([&source.file]) {
            for (name, _) in self.placeholders.find(self.layout.text(file).as_bytes()) {
                if let Ok(value) = prepare::placeholder_value(self, file, &name) {
                    values.insert(name, value);
                }
            }
        }
        values.remove(prepare::LIBRARY_FOLDER);

        let library = self.layout.library_folder().and_then(Path::to_str)?.to_owned();
        Some(BuildRecipe { source: source.file.to_str()?.to_owned(), library, values })
    }
}
