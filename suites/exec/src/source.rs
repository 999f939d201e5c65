//! The source files of an agent, and the points in them that a run can reach.
//!
//! A *point* is a statement, or one outcome of a decision in a statement. The points of a file are numbered in the order of its
//! statements: each statement, and then the outcomes of its decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::Deserialize;

use crate::source_report::{LineEvidence, SourceCoverage, SourcePlace, StatementCoverage};
use fencelab_base::fnv;

/// A point of any file of a run: the number of the file in the upper half, and that of the point, from 1, in the lower.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct Point(pub u32);

impl Point {
    /// The number of bits in the lower half.
    const FILE_SHIFT: u32 = 16;

    fn file_number(self) -> u32 {
        self.0 >> Self::FILE_SHIFT
    }

    fn number_in_file(self) -> usize {
        (self.0 & 0xffff) as usize
    }
}

/// A statement, without the statements inside it.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Statement {
    /// Its first line, from 1.
    pub line: u32,
    /// In bash, the number of lines after the first.
    #[serde(default)]
    pub(crate) further_lines: u32,
    /// The number of statements that it is inside.
    pub depth: u32,
    /// The function that it is in.
    pub function: Option<String>,
    /// What it does. Comments, layout and the spelling of constants do not change this text.
    pub shape: String,
    /// For the definition of a function, what its statements decide for all of it, such as which names are local.
    #[serde(default)]
    pub scope: String,
    /// Whether it has statements inside.
    pub is_compound: bool,
    /// Its constant texts.
    pub texts: Vec<String>,
    /// The names of the variables, functions and attributes that it uses.
    pub names: Vec<String>,
    pub(crate) decisions: Vec<DecisionKind>,
}

impl Statement {
    /// Returns whether it chooses what runs next.
    pub fn is_condition(&self) -> bool {
        self.is_compound || self.decisions.iter().any(|kind| *kind != DecisionKind::Result)
    }

    /// Returns the arm of the Python statement around it that it is in, such as `body` or `orelse`.
    pub fn arm(&self) -> Option<&str> {
        self.shape.split(' ').next().filter(|arm| ["body", "handlers", "orelse", "finalbody"].contains(arm))
    }

    /// Returns whether it is Python's `if` or `elif`.
    pub fn is_if(&self) -> bool {
        self.python_shape().is_some_and(|shape| shape.starts_with("If "))
    }

    /// Returns the Python variable that it sets, as a whole or in a part.
    pub fn assigned_name(&self) -> Option<&str> {
        let (_, target) = self.python_shape()?.strip_prefix("Assign ")?.split_once("Name(id='")?;
        target.split('\'').next()
    }

    /// Returns whether it only puts constants into the tables from which ClusterLabs' library makes metadata. A text of the
    /// manual may also have the name of the program.
    pub fn is_description(&self) -> bool {
        const OF_OWN_NAME: [&str; 8] =
            ["docs", "format", "os", "path", "basename", "__file__", "sys", "argv"];
        match self.assigned_name() {
            Some("all_opt") => self.names.len() == 1,
            Some("docs") => self.names.iter().all(|name| OF_OWN_NAME.contains(&name.as_str())),
            _ => false,
        }
    }

    /// Returns whether it uses the name of the function that another statement is in.
    pub fn names_function_of(&self, other: &Statement) -> bool {
        other.function.as_ref().is_some_and(|function| self.names.contains(function))
    }

    fn python_shape(&self) -> Option<&str> {
        self.shape.strip_prefix(self.arm()?)?.strip_prefix(' ')
    }
}

impl Statement {
    /// Returns whether a statement of Python gives a value to this variable.
    pub fn assigns(&self, variable: &str) -> bool {
        self.shape.contains(&format!("Name(id='{variable}', ctx=Store())"))
    }
}

/// The kind of a decision.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub enum DecisionKind {
    /// A condition, which is true or false. Only these count as branches in a report.
    Branch,
    /// An operand of `and` or `or`, which is true or false.
    Operand,
    /// The result of a function: `on`, `off`, true, false or none, or anything else.
    Result,
}

impl DecisionKind {
    /// The outcome of the result `on`.
    pub const ON_RESULT: u32 = 0;
    /// The outcome of the result `off`.
    pub const OFF_RESULT: u32 = 1;
    /// The outcome of a result that says nothing about a plug or a success.
    pub const OTHER_RESULT: u32 = 4;

    pub(crate) fn outcomes(self) -> u32 {
        match self {
            DecisionKind::Branch | DecisionKind::Operand => 2,
            DecisionKind::Result => 5,
        }
    }
}

/// What a point stands for.
#[derive(Clone, Copy, Debug)]
pub struct PointMeaning {
    /// The index of its statement.
    pub statement: usize,
    /// The decision, with the outcome from 0. `None` for the statement itself.
    pub outcome: Option<(DecisionKind, u32)>,
}

/// A source file whose points can be followed. All agents of a run that load it share this value.
#[derive(Debug)]
pub struct SourceFile {
    number: u16,
    /// The path that reports show.
    pub path: String,
    /// Its content.
    pub text: String,
    /// Its statements, in the order of their lines.
    pub statements: Vec<Statement>,
    /// The point of each statement.
    starts: Vec<Point>,
    meanings: Vec<PointMeaning>,
    reached: Vec<AtomicBool>,
}

impl SourceFile {
    /// Numbers the points of the statements. `number` tells the file from the others of its run.
    pub fn new(number: u16, path: String, text: String, statements: Vec<Statement>) -> Self {
        let (mut starts, mut meanings) = (Vec::new(), Vec::new());
        let mut next = (u32::from(number) << Point::FILE_SHIFT) + 1;
        for (statement, Statement { decisions, .. }) in statements.iter().enumerate() {
            starts.push(Point(next));
            let outcomes = decisions.iter().flat_map(|kind| (0..kind.outcomes()).map(|at| Some((*kind, at))));
            for outcome in [None].into_iter().chain(outcomes) {
                meanings.push(PointMeaning { statement, outcome });
                next += 1;
            }
        }
        let reached = meanings.iter().map(|_| AtomicBool::new(false)).collect();
        SourceFile { number, path, text, statements, starts, meanings, reached }
    }

    fn index(&self, point: Point) -> Option<usize> {
        let index = point.number_in_file().checked_sub(1)?;
        (point.file_number() == u32::from(self.number) && index < self.meanings.len()).then_some(index)
    }

    /// Returns `None` for a point of another file.
    pub(crate) fn meaning(&self, point: Point) -> Option<PointMeaning> {
        Some(self.meanings[self.index(point)?])
    }

    /// Returns the point of the statement with this index.
    pub fn point(&self, statement: usize) -> Point {
        self.starts[statement]
    }

    /// Returns the points of the branches of a statement: for each condition, true and then false.
    pub fn branches(&self, statement: usize) -> impl Iterator<Item = Point> {
        let of_statement = (self.point(statement).0..).map(Point).map_while(move |point| {
            let meaning = self.meaning(point)?;
            (meaning.statement == statement).then_some((point, meaning))
        });
        of_statement
            .filter(|(_, meaning)| matches!(meaning.outcome, Some((DecisionKind::Branch, _))))
            .map(|(point, _)| point)
    }

    /// Returns whether any run has reached a point of this file.
    pub(crate) fn was_reached(&self, point: Point) -> bool {
        self.index(point).is_some_and(|index| self.reached[index].load(Ordering::Relaxed))
    }

    /// Returns the name of the file without its folder.
    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }

    /// Returns the text of a line, from 1.
    pub fn line(&self, number: u32) -> Option<&str> {
        self.text.lines().nth(usize::try_from(number).ok()?.checked_sub(1)?)
    }

    /// Returns the index of the statement that a line belongs to.
    pub fn statement_at(&self, line: u32) -> Option<usize> {
        self.statements.partition_point(|statement| statement.line <= line).checked_sub(1)
    }

    /// Returns a line as a finding shows it, if it is outside the functions of a script.
    pub(crate) fn place(&self, line: u32, evidence: LineEvidence) -> Option<SourcePlace> {
        let context = (line.saturating_sub(1)..=line + 1)
            .filter_map(|number| Some((number, self.line(number)?.to_owned())));
        Some(SourcePlace {
            path: self.path.clone(),
            line,
            function: None,
            library: false,
            checksum: format!("{:016x}", fnv::hash_words([self.text.as_str()])),
            context: context.collect(),
            statement: format!("{:08x}", fnv::hash_words(self.line(line)?.split_whitespace()) >> 32),
            evidence: Some(evidence),
        })
    }

    /// Returns what the runs so far have reached.
    pub fn to_coverage(&self, library: bool) -> SourceCoverage {
        let statements = self.statements.iter().enumerate().map(|(index, statement)| StatementCoverage {
            line: statement.line,
            function: statement.function.clone(),
            ran: self.was_reached(self.point(index)),
            branches: self.branches(index).map(|point| self.was_reached(point)).collect(),
            changed: false,
        });
        let (path, text) = (self.path.clone(), self.text.clone());
        SourceCoverage { path, library, agents: Vec::new(), text, statements: statements.collect() }
    }
}

/// The files of one agent: its script, and then its libraries.
#[derive(Clone, Debug)]
pub struct AgentSources {
    /// The file that is started.
    pub script: Arc<SourceFile>,
    pub(crate) libraries: Vec<Arc<SourceFile>>,
}

impl AgentSources {
    /// Returns the script, and then the libraries.
    pub fn files(&self) -> impl Iterator<Item = &Arc<SourceFile>> {
        [&self.script].into_iter().chain(&self.libraries)
    }

    /// Returns the statements of all files, each with its point.
    pub fn statements(&self) -> impl Iterator<Item = (Point, &Statement)> {
        self.files().flat_map(|file| file.starts.iter().copied().zip(&file.statements))
    }

    /// Returns the file of a point, and what the point stands for.
    pub fn find(&self, point: Point) -> Option<(&SourceFile, PointMeaning)> {
        self.files().find_map(|file| Some((&**file, file.meaning(point)?)))
    }

    /// Returns the statement that a point belongs to.
    pub fn statement(&self, point: Point) -> Option<&Statement> {
        self.find(point).map(|(file, meaning)| &file.statements[meaning.statement])
    }

    /// Returns whether a point is in the agent's own script.
    pub fn is_own(&self, point: Point) -> bool {
        self.script.meaning(point).is_some()
    }

    /// Notes the points of a run as reached.
    pub(crate) fn note(&self, trace: &RunTrace) {
        for file in self.files() {
            for index in trace.reached.iter().filter_map(|point| file.index(*point)) {
                file.reached[index].store(true, Ordering::Relaxed);
            }
        }
    }

    /// Returns the line of a point as a finding shows it.
    pub fn place(&self, point: Point, evidence: LineEvidence) -> Option<SourcePlace> {
        let (file, meaning) = self.find(point)?;
        let Statement { line, function, .. } = &file.statements[meaning.statement];
        let place = file.place(*line, evidence)?;
        Some(SourcePlace { function: function.clone(), library: !self.is_own(point), ..place })
    }
}

/// The points that one run has reached.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RunTrace {
    /// They are in the order of the run, but each at most [`REPETITIONS`](Self::REPETITIONS) times.
    pub steps: Vec<Point>,
    /// The same without repetitions, sorted.
    reached: Vec<Point>,
    /// The very last one.
    pub last: Option<Point>,
    /// In a comparison, the exceptions that it has caught, each once.
    pub(crate) caught: Vec<CaughtException>,
}

/// An exception that a handler of the agent has caught.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct CaughtException {
    pub(crate) handler: Point,
    /// Its type, and for a mistake in the program also its message.
    pub(crate) text: String,
    /// The statements that it has passed through, the innermost last.
    pub(crate) frames: Vec<Point>,
}

impl RunTrace {
    /// A loop that polls says nothing new after its first rounds.
    pub const REPETITIONS: usize = 4;

    /// Returns whether the run has reached a point.
    pub fn reaches(&self, point: Point) -> bool {
        self.reached.binary_search(&point).is_ok()
    }

    /// Returns the points that it has reached, sorted and without repetitions.
    pub fn points(&self) -> &[Point] {
        &self.reached
    }

    /// Returns whether the run has reached one of these points.
    pub fn reaches_any(&self, points: &BTreeSet<Point>) -> bool {
        points.iter().any(|point| self.reaches(*point))
    }
}

impl FromIterator<Point> for RunTrace {
    fn from_iter<T: IntoIterator<Item = Point>>(points: T) -> Self {
        // A run has tens of thousands of points, but only a few files, whose points are numbered without gaps.
        let mut counts: BTreeMap<u32, Vec<u8>> = BTreeMap::new();
        let mut trace = RunTrace::default();
        for point in points {
            let file_counts = counts.entry(point.file_number()).or_default();
            let index = point.number_in_file();
            file_counts.resize(file_counts.len().max(index + 1), 0);
            if file_counts[index] == 0 {
                trace.reached.push(point);
            }
            if usize::from(file_counts[index]) < Self::REPETITIONS {
                file_counts[index] += 1;
                trace.steps.push(point);
            }
            trace.last = Some(point);
        }
        trace.reached.sort_unstable();
        trace
    }
}
