//! Parses XPath expressions.

/// The limit on the parts of an expression. It keeps the recursion of parsing and evaluation within the
/// stack.
const PARTS_MAX: usize = 200;
/// The operators, from the loosest to the tightest.
const OPERATORS: [&[&str]; 5] = [&["or"], &["and"], &["=", "!="], &["<=", ">=", "<", ">"], &["|"]];
const FUNCTIONS: [(&str, usize); 8] = [
    ("not", 1),
    ("count", 1),
    ("contains", 2),
    ("starts-with", 2),
    ("position", 0),
    ("last", 0),
    ("name", 0),
    ("local-name", 0),
];
const AXES: [(&str, Axis); 9] = [
    ("@", Axis::Attribute),
    ("attribute::", Axis::Attribute),
    ("self::", Axis::Own),
    ("child::", Axis::Child),
    ("parent::", Axis::Parent),
    ("descendant::", Axis::Descendant),
    ("descendant-or-self::", Axis::DescendantOrOwn),
    ("ancestor::", Axis::Ancestor),
    ("ancestor-or-self::", Axis::AncestorOrOwn),
];

/// The direction in which a step selects nodes. `Own` is XPath's `self`.
#[derive(Clone, Copy)]
pub(super) enum Axis {
    Own,
    Child,
    Parent,
    Attribute,
    Descendant,
    DescendantOrOwn,
    Ancestor,
    AncestorOrOwn,
}

/// One step of a path: an axis, a name to match, and predicates.
pub(super) struct Step<'a> {
    pub(super) axis: Axis,
    pub(super) name: Option<&'a str>,
    pub(super) predicates: Vec<Expression<'a>>,
}

/// A parsed XPath expression.
pub(super) enum Expression<'a> {
    Root,
    Here,
    Text(&'a str),
    Number(usize),
    Step(Box<Self>, Step<'a>),
    Filter(Box<Self>, Vec<Self>),
    /// A function or an operator.
    Call(&'a str, Vec<Self>),
}

/// Parses an expression. The error is the rest of the text, from where it cannot be read.
pub(super) fn parse(text: &str) -> Result<Expression<'_>, &str> {
    let mut parser = Parser { rest: text, parts: 0 };
    parser.expression(0).filter(|_| parser.rest.trim().is_empty()).ok_or(parser.rest)
}

/// A recursive-descent parser, with the text that is left and the number of parts so far.
#[derive(Clone)]
struct Parser<'a> {
    rest: &'a str,
    parts: usize,
}

impl<'a> Parser<'a> {
    /// Consumes a token if it comes next, and returns whether it did.
    fn takes(&mut self, token: &str) -> bool {
        self.rest.trim_start().strip_prefix(token).map(|rest| self.rest = rest).is_some()
    }

    fn expect(&mut self, token: &str) -> Option<()> {
        self.takes(token).then_some(())
    }

    fn count(&mut self) -> Option<()> {
        self.parts += 1;
        (self.parts < PARTS_MAX).then_some(())
    }

    fn word(&mut self) -> &'a str {
        let text = self.rest.trim_start();
        self.rest = text.trim_start_matches(|c: char| c.is_alphanumeric() || "_-.".contains(c));
        &text[..text.len() - self.rest.len()]
    }

    fn expression(&mut self, level: usize) -> Option<Expression<'a>> {
        let Some(operators) = OPERATORS.get(level) else { return self.path() };
        let mut left = self.expression(level + 1)?;
        while let Some(operator) = operators.iter().find(|operator| self.takes(operator)) {
            left = Expression::Call(operator, vec![left, self.expression(level + 1)?]);
        }
        Some(left)
    }

    fn path(&mut self) -> Option<Expression<'a>> {
        let mut path = self.start()?;
        loop {
            if self.takes("//") {
                path = Expression::Step(
                    path.into(),
                    Step { axis: Axis::DescendantOrOwn, name: None, predicates: Vec::new() },
                );
            } else if !self.takes("/") || self.rest.is_empty() && matches!(path, Expression::Root) {
                return Some(path);
            }
            path = Expression::Step(path.into(), self.step()?);
        }
    }

    fn start(&mut self) -> Option<Expression<'a>> {
        self.count()?;
        let mut ahead = self.clone();
        let word = ahead.word();
        if let Some(quote) = ["'", "\""].into_iter().find(|quote| self.takes(quote)) {
            let text;
            (text, self.rest) = self.rest.split_once(quote)?;
            Some(Expression::Text(text))
        } else if self.takes("(") {
            let inner = self.expression(0)?;
            self.expect(")")?;
            let predicates = self.predicates()?;
            Some(if predicates.is_empty() { inner } else { Expression::Filter(inner.into(), predicates) })
        } else if let Ok(number) = word.parse() {
            *self = ahead;
            Some(Expression::Number(number))
        } else if let Some((_, arity)) = FUNCTIONS.iter().find(|(name, _)| *name == word && ahead.takes("("))
        {
            *self = ahead;
            let arguments = (0..*arity)
                .map(|at| self.expect(if at == 0 { "" } else { "," }).and_then(|()| self.expression(0)))
                .collect::<Option<_>>()?;
            self.expect(")").map(|()| Expression::Call(word, arguments))
        } else if self.clone().takes("/") {
            Some(Expression::Root)
        } else {
            Some(Expression::Step(Expression::Here.into(), self.step()?))
        }
    }

    fn step(&mut self) -> Option<Step<'a>> {
        self.count()?;
        let axis = AXES.iter().find(|(name, _)| self.takes(name)).map_or(Axis::Child, |(_, axis)| *axis);
        let (axis, name) = match self.word() {
            ".." => (Axis::Parent, None),
            "." => (Axis::Own, None),
            "" if self.takes("*") => (axis, Some("*")),
            name => (axis, Some(crate::is_name(name).then_some(name)?)),
        };
        Some(Step { axis, name, predicates: self.predicates()? })
    }

    fn predicates(&mut self) -> Option<Vec<Expression<'a>>> {
        let mut predicates = Vec::new();
        while self.takes("[") {
            predicates.push(self.expression(0)?);
            self.expect("]")?;
        }
        Some(predicates)
    }
}
