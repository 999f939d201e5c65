//! The steps of CI, and their order.

use self::StepTree::{InOrder, SideBySide, Step};
use super::CiPart::{self, Cluster, Fabric, Lab, Lint, Packages, Searches, Test};
use super::{SharedBuild, StepTimes};
use crate::step::{cargo, linting, run, side_by_side};
use crate::{book, judges, lint, package, stack};

/// A step of CI, or a group of steps that run in order or in parallel.
pub(super) enum StepTree {
    /// Its name, the parts that it belongs to, and what it does.
    Step(&'static str, &'static [CiPart], fn(&str, &SharedBuild) -> anyhow::Result<()>),
    InOrder(&'static [StepTree]),
    SideBySide(&'static [StepTree]),
}

const WITH_SHARED_BUILD: &[CiPart] = &[Lint, Searches, Lab, Cluster, Fabric, Packages];
const WITH_NEXTEST: &[CiPart] = &[Searches, Lab, Cluster, Fabric];

/// Work that waits for the network or for timeouts runs beside work that computes.
pub(super) const ALL: StepTree = InOrder(&[
    Step("fmt", &[Lint], |name, _| lint::format(name)),
    Step("quick tests", &[Test], |name, _| {
        run(name, linting(cargo()).args(["test", "--locked", "--no-fail-fast"]))
    }),
    Step("clippy", &[Lint], |name, _| lint::clippy(name)),
    Step("reuse", &[Lint], |_, _| lint::demo_reuses_the_build()),
    // The book is built beside the step `build`, which holds the lock of cargo.
    Step("reference", &[Lint], |name, _| book::generate_reference(name, linting(cargo()))),
    Step("libraries", WITH_SHARED_BUILD, |_, build| build.needs().install_libraries()),
    SideBySide(&[
        InOrder(&[
            // The packages have fewer features, so they come first, and the next step puts its own programs in their place.
            Step("package programs", &[Packages], |_, _| package::build_trial_programs()),
            Step("build", &[Lint, Searches, Lab, Cluster, Fabric], |name, build| build.compile(name)),
            Step("features", &[Fabric], |name, build| build.test_features(name)),
        ]),
        InOrder(&[
            Step("install", WITH_SHARED_BUILD, |_, build| build.needs().install()),
            Step("scripts", &[Lint], |_, _| lint::scripts()),
            Step("book", &[Lint], |_, _| book::build()),
            Step("deny", &[Lint], |name, _| lint::dependencies(name)),
        ]),
    ]),
    SideBySide(&[
        Step("packages", &[Packages], |_, _| package::try_out()),
        Step("kdump", &[Cluster], |name, _| stack::kdump(name)),
    ]),
    Step("tests", WITH_NEXTEST, |name, build| build.list_tests(name)),
    SideBySide(&[
        Step("judges", &[Lab], |name, _| judges::judge(name)),
        Step("docs", &[Lint], |name, build| lint::documentation(name, &build.options())),
        InOrder(&[
            Step("tests", WITH_NEXTEST, |name, _| run(name, &mut SharedBuild::nextest()?)),
            // Both mostly wait, and are sensitive to load.
            SideBySide(&[
                Step("pacemaker", &[Cluster], |name, _| stack::pacemaker(name)),
                Step("scenarios", &[Cluster], |name, _| SharedBuild::run_scenarios(name, &[])),
            ]),
        ]),
    ]),
]);

impl StepTree {
    /// Returns the names of the steps that belong to the parts of a build.
    pub(super) fn names(&self, build: &SharedBuild) -> Vec<&'static str> {
        match self {
            Step(name, parts, _) if parts.iter().any(|part| build.has(*part)) => vec![name],
            Step(..) => Vec::new(),
            InOrder(all) | SideBySide(all) => all.iter().flat_map(|work| work.names(build)).collect(),
        }
    }

    /// Runs the steps that have these names, and adds their times to `times`.
    pub(super) fn run(&self, build: &SharedBuild, names: &[&str], times: &StepTimes) -> anyhow::Result<()> {
        match self {
            Step(name, _, step) if names.contains(name) => {
                times.measure(name, || step(name, build)).map_err(|error| {
                    error.context(format!(
                        "the step `{name}` failed; add `--only '{name}'` to run it again by itself"
                    ))
                })
            }
            Step(..) => Ok(()),
            InOrder(all) => all.iter().try_for_each(|work| work.run(build, names, times)),
            SideBySide(all) => side_by_side(all.iter().map(|work| || work.run(build, names, times))),
        }
    }
}
