//! `cargo xtask test PRODUCT`: the tests of one product that CI runs, with its peers.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Context;
use clap::{Args, ValueEnum};
use serde_json::Value;

use crate::ci::{CiPart, SharedBuild};
use crate::step::{cargo, output, run, workspace_root};

/// Run the unit tests of one product, and its tests with real peers. It installs the peers, and asks first unless CI is set.
#[derive(Args)]
pub(crate) struct ProductArgs {
    #[arg(value_enum)]
    product: Product,
    /// Run only the tests whose names contain one of these words, such as `show::`.
    #[arg(value_name = "WORD")]
    filters: Vec<String>,
    /// Build and run only this test target, such as `program`, or `unit` for the unit tests.
    #[arg(long, value_name = "NAME")]
    target: Option<String>,
    /// Install what is missing without asking.
    #[arg(long, short)]
    yes: bool,
}

/// A part of fencelab that is built and tested alone.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
enum Product {
    /// Fence agents, scripts and devices.
    Agents,
    /// `check`, `drill` and the cluster stack. Its scenarios need root.
    Cluster,
    /// Transports between nodes, and their benchmark.
    Fabric,
}

const UNIT_TESTS: &str = "unit";
const SCENARIOS: &str = "scenarios";

/// The folders of each product. The first row that fits counts.
const FOLDERS: &[(&str, Product)] = &[
    ("lab/cluster", Product::Cluster),
    ("stack/cluster", Product::Cluster),
    ("stack/lib/blackbox", Product::Cluster),
    ("suites/check", Product::Cluster),
    ("suites/cluster", Product::Cluster),
    ("suites/drill", Product::Cluster),
    ("lab/fabric", Product::Fabric),
    ("stack/fabric", Product::Fabric),
    ("xtask/guest", Product::Fabric),
    ("lab/agents", Product::Agents),
    ("lab/corpus", Product::Agents),
    ("devices", Product::Agents),
    ("recorder", Product::Agents),
    ("stack/agents", Product::Agents),
    ("stack/lib", Product::Agents),
    ("suites", Product::Agents),
    ("transcripts", Product::Agents),
];

/// The test targets that only a campaign runs.
const OF_CAMPAIGNS: [&str; 2] = ["reservations", "sbd"];

impl Product {
    fn parts(self) -> &'static [CiPart] {
        match self {
            Self::Agents => &[CiPart::Searches, CiPart::Lab],
            Self::Cluster => &[CiPart::Cluster],
            Self::Fabric => &[CiPart::Fabric],
        }
    }

    fn of_source(file: &Path) -> Option<Self> {
        let file = file.strip_prefix(workspace_root()).ok()?;
        FOLDERS.iter().find(|(folder, _)| file.starts_with(folder)).map(|(_, product)| *product)
    }
}

/// The packages and the test targets of a product.
#[derive(Debug, Default)]
struct ProductTests {
    packages: BTreeSet<String>,
    targets: BTreeSet<String>,
}

impl ProductTests {
    fn find(product: Product) -> anyhow::Result<Self> {
        let metadata = output(cargo().args(["metadata", "--format-version=1", "--no-deps"]))?;
        let metadata: Value = serde_json::from_slice(&metadata)?;
        let mut tests = Self::default();
        for package in metadata["packages"].as_array().context("cargo has listed no packages")? {
            for target in package["targets"].as_array().into_iter().flatten() {
                if Product::of_source(Path::new(text(&target["src_path"]))) != Some(product) {
                    continue;
                }
                tests.packages.insert(text(&package["name"]).to_owned());
                let name = text(&target["name"]);
                if target["kind"][0] == "test" && !OF_CAMPAIGNS.contains(&name) {
                    tests.targets.insert(name.to_owned());
                }
            }
        }
        Ok(tests)
    }

    /// Returns the options of cargo that select one target, or else all tests.
    fn selection(&self, only: Option<&str>) -> anyhow::Result<Vec<String>> {
        let unit_tests = ["--lib", "--bins"].map(str::to_owned);
        let mut options = match only {
            None => self.targets.iter().map(|name| format!("--test={name}")).chain(unit_tests).collect(),
            Some(UNIT_TESTS) => unit_tests.to_vec(),
            Some(name) if self.targets.contains(name) => vec![format!("--test={name}")],
            Some(name) => {
                let known = Vec::from_iter(self.targets.iter().map(String::as_str)).join(", ");
                anyhow::bail!("this product has no test target {name:?}; it has: {known}, {UNIT_TESTS}");
            }
        };
        // With this package, the libraries have the features of the whole workspace, and so share the build of CI.
        options.push("--package=fencelab-microbenches".to_owned());
        options.extend(self.packages.iter().map(|name| format!("--package={name}")));
        Ok(options)
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl ProductArgs {
    pub(crate) fn run(&self) -> anyhow::Result<()> {
        let tests = ProductTests::find(self.product)?;
        let target = self.target.as_deref();
        let selection = tests.selection(target)?;
        let build = SharedBuild::new(self.product.parts().iter().copied()).with_all_features();
        build.needs().confirm(self.yes)?;
        build.needs().install()?;
        build.compile_programs("build")?;
        build.list_selected_tests("list", &selection)?;

        let has_scenarios = tests.targets.contains(SCENARIOS) && target.is_none() && self.filters.is_empty();
        if target != Some(SCENARIOS) {
            run("tests", SharedBuild::nextest()?.args(&self.filters))?;
        }
        if has_scenarios || target == Some(SCENARIOS) {
            SharedBuild::run_scenarios(SCENARIOS, &self.filters)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// cargo selects a target by its name, so a shared name would build the tests of another product.
    #[test]
    fn each_product_has_tests_of_the_program_and_shares_no_target() {
        let mut names = BTreeSet::new();
        for product in Product::value_variants() {
            let tests = ProductTests::find(*product).unwrap();
            assert!(tests.packages.contains("fencelab"), "{product:?}");
            for name in tests.targets {
                assert!(names.insert(name.clone()), "two products have a test target `{name}`");
            }
        }
    }

    #[test]
    fn an_unknown_target_is_refused_with_the_known_ones() {
        let error = ProductTests::find(Product::Fabric).unwrap().selection(Some("peers")).unwrap_err();
        assert!(
            error.to_string().ends_with("it has: fabric, interconnect, loopback, simulations, unit"),
            "{error}"
        );
    }
}
