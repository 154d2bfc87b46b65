//! The source of one template file, preprocessed for the engine.
//!
//! The engine recurses once per `elif` and per operator, so their counts are limited beforehand. It
//! also accepts missing values in two operators, and has no hook for them: `missing[1:]` gives
//! `[]`, and `"a" ~ [missing]` gives `a[undefined]`. So their operands are wrapped in calls to
//! checks from [`missing`](super::missing). Line numbers do not change.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::ops::Range;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use minijinja::machinery::ast::{BinOpKind, Call, CallArg, Expr, Macro, Stmt};
use minijinja::machinery::{Token, parse, tokenize};
use minijinja::syntax::SyntaxConfig;

const MOST_BYTES: usize = 16 << 20;
pub(super) const MOST_BRANCHES: usize = 10_000;
pub(super) const MOST_OPERATORS: usize = 1_000;

/// The function that checks an operand of `~`.
pub(super) const OPERAND: &str = "__operand";
/// The method that checks the operand of a slice.
pub(super) const SLICED: &str = "__sliced";

// The operand is passed in a list, because the engine charges fuel for each string that a call
// returns.
const BEFORE_OPERAND: &str = " __operand([";
const AFTER_OPERAND: &str = "])[0] ";
const BEFORE_SLICE: &str = " .__sliced()";

#[derive(Debug)]
pub(super) struct Code {
    /// The original source.
    pub(super) text: String,
    /// The snippets inserted for the engine, with their offsets in `text`.
    insertions: Vec<(usize, &'static str)>,
}

impl Code {
    /// The error message names the file.
    pub(super) fn read(path: &Path) -> Result<Self, String> {
        let text =
            read(path).map_err(|reason| format!("cannot read the template {}: {reason}", path.display()))?;
        Self::new(path, &text)
    }

    pub(super) fn new(path: &Path, text: &str) -> Result<Self, String> {
        let mut scan = Scan::default();
        for (token, span) in tokenize(text, false, syntax()).map_while(Result::ok) {
            scan.step(&token, span.start_offset as usize)
                .map_err(|reason| format!("{}, line {}: {reason}", path.display(), span.start_line))?;
        }
        // Leave invalid syntax unchanged for the engine to report.
        let Ok(tree) = parse(text, "", syntax()) else {
            return Ok(Self { text: text.to_owned(), insertions: Vec::new() });
        };
        let mut insertions = scan.insertions;
        for (start, end) in concatenations(&tree) {
            insertions.extend([(start, BEFORE_OPERAND), (end, AFTER_OPERAND)]);
        }
        insertions.sort_by_key(|(offset, _)| *offset);
        Ok(Self { text: text.to_owned(), insertions })
    }

    /// The source with the checks inserted.
    pub(super) fn checked(&self) -> String {
        let mut checked = String::new();
        let mut copied = 0;
        for (offset, insertion) in &self.insertions {
            checked.extend([&self.text[copied..*offset], insertion]);
            copied = *offset;
        }
        checked + &self.text[copied..]
    }

    /// The original source for this range of [`checked`](Self::checked).
    pub(super) fn excerpt(&self, range: Range<usize>) -> Option<&str> {
        let original = |place: usize| {
            let mut inserted = 0;
            for (offset, insertion) in &self.insertions {
                inserted += place.saturating_sub(offset + inserted).min(insertion.len());
            }
            place - inserted
        };
        self.text.get(original(range.start)..original(range.end)).map(str::trim).filter(|it| !it.is_empty())
    }
}

/// As in Ansible, a line with only a block tag produces no empty line.
pub(super) fn syntax() -> SyntaxConfig {
    SyntaxConfig::builder().keep_trailing_newline(true).trim_blocks(true).build().unwrap_or_default()
}

fn read(path: &Path) -> Result<String, String> {
    if fs::metadata(path).is_ok_and(|file| file.file_type().is_fifo()) {
        return Err("it is a pipe, and a template is read more than once; save it as a file".into());
    }
    match File::open(path).and_then(|file| ha::setting::read_text(file, MOST_BYTES)) {
        Ok(text) if text.contains('\0') => Err("it is not text; save it as UTF-8".into()),
        Err(error) if error.kind() == ErrorKind::FileTooLarge => {
            Err(format!("it is longer than {} MiB; split it with `include`", MOST_BYTES >> 20))
        }
        text => text.map_err(|error| error.to_string()),
    }
}

/// A single pass over the tokens that enforces the limits, and finds each `~` and each slice.
#[derive(Debug, Default)]
struct Scan {
    /// The current tag, and the brackets that are open in it.
    brackets: Vec<Bracket>,
    /// For each open `if`, the number of `elif` branches in it and in the enclosing ones.
    branches: Vec<usize>,
    is_keyword_next: bool,
    insertions: Vec<(usize, &'static str)>,
}

/// An item's depth is bounded by its own operators plus those of its deepest nested bracket.
#[derive(Debug, Default)]
struct Bracket {
    /// The start offset, as long as the bracket may still turn out to be a slice.
    square: Option<usize>,
    operators: usize,
    deepest_inner: usize,
    deepest_item: usize,
}

impl Scan {
    fn step(&mut self, token: &Token<'_>, offset: usize) -> Result<(), String> {
        if std::mem::replace(&mut self.is_keyword_next, matches!(token, Token::BlockStart)) {
            return self.keyword(token);
        }
        if matches!(token, Token::VariableStart | Token::BlockStart) {
            self.brackets = vec![Bracket::default()];
        }
        if matches!(token, Token::BracketClose | Token::ParenClose | Token::BraceClose)
            && let Some(closed) = self.brackets.pop()
            && let Some(outer) = self.brackets.last_mut()
        {
            outer.deepest_inner = outer.deepest_inner.max(closed.depth());
        }
        let Some(bracket) = self.brackets.last_mut() else { return Ok(()) };
        bracket.operators += usize::from(is_operator(token));
        if bracket.depth() > MOST_OPERATORS {
            return Err(format!(
                "an expression has more than {MOST_OPERATORS} operators; split it with `set`"
            ));
        }
        match token {
            Token::Comma => {
                *bracket =
                    Bracket { square: bracket.square, deepest_item: bracket.depth(), ..Bracket::default() }
            }
            Token::Colon => self.insertions.extend(bracket.square.take().map(|start| (start, BEFORE_SLICE))),
            Token::Tilde => self.insertions.extend([(offset, AFTER_OPERAND), (offset + 1, BEFORE_OPERAND)]),
            Token::BracketOpen => self.brackets.push(Bracket { square: Some(offset), ..Bracket::default() }),
            Token::ParenOpen | Token::BraceOpen => self.brackets.push(Bracket::default()),
            _ => {}
        }
        if self.brackets.len() > MOST_OPERATORS {
            return Err("brackets are nested too deep; split the expression with `set`".into());
        }
        Ok(())
    }

    fn keyword(&mut self, token: &Token<'_>) -> Result<(), String> {
        match (token, self.branches.last_mut()) {
            (Token::Ident("if"), around) => {
                let around = around.map_or(0, |count| *count);
                self.branches.push(around);
            }
            (Token::Ident("elif"), Some(count)) if *count < MOST_BRANCHES => *count += 1,
            (Token::Ident("elif"), Some(_)) => {
                return Err(format!(
                    "an `if` has more than {MOST_BRANCHES} `elif`; look the value up in a map"
                ));
            }
            (Token::Ident("endif"), _) => drop(self.branches.pop()),
            _ => {}
        }
        Ok(())
    }
}

impl Bracket {
    fn depth(&self) -> usize {
        self.deepest_item.max(self.operators + self.deepest_inner)
    }
}

/// Whether the token can make the tree of an expression one level deeper.
fn is_operator(token: &Token<'_>) -> bool {
    match token {
        Token::Ident(word) => ["and", "or", "not", "if", "is"].contains(word),
        Token::Plus | Token::Minus | Token::Mul | Token::Div | Token::FloorDiv | Token::Pow | Token::Mod => {
            true
        }
        Token::Dot | Token::Tilde | Token::Pipe => true,
        Token::BracketOpen | Token::ParenOpen | Token::BraceOpen => true,
        _ => false,
    }
}

/// The start and the end of each chain such as `a ~ b ~ c`.
fn concatenations(tree: &Stmt<'_>) -> BTreeMap<usize, usize> {
    let mut walk = Walk { statements: vec![tree], expressions: Vec::new() };
    while let Some(statement) = walk.statements.pop() {
        walk.statement(statement);
    }
    let mut chains = BTreeMap::new();
    while let Some(expression) = walk.expressions.pop() {
        if let Expr::BinOp(operation) = expression
            && matches!(operation.op, BinOpKind::Concat)
        {
            // All operations in a chain start at one offset; the longest comes first.
            let span = operation.span();
            chains.entry(span.start_offset as usize).or_insert(span.end_offset as usize);
        }
        walk.expression(expression);
    }
    chains
}

/// The nodes of a tree that are still to be visited.
struct Walk<'a> {
    statements: Vec<&'a Stmt<'a>>,
    expressions: Vec<&'a Expr<'a>>,
}

impl<'a> Walk<'a> {
    fn statement(&mut self, statement: &'a Stmt<'a>) {
        match statement {
            Stmt::Template(it) => self.add([], &it.children),
            Stmt::EmitExpr(it) => self.add([&it.expr], []),
            Stmt::ForLoop(it) => {
                self.add(it.filter_expr.iter().chain([&it.iter]), it.body.iter().chain(&it.else_body))
            }
            Stmt::IfCond(it) => self.add([&it.expr], it.true_body.iter().chain(&it.false_body)),
            Stmt::WithBlock(it) => self.add(it.assignments.iter().map(|(_, value)| value), &it.body),
            Stmt::Set(it) => self.add([&it.expr], []),
            Stmt::SetBlock(it) => self.add(&it.filter, &it.body),
            Stmt::AutoEscape(it) => self.add([&it.enabled], &it.body),
            Stmt::FilterBlock(it) => self.add([&it.filter], &it.body),
            Stmt::Block(it) => self.add([], &it.body),
            Stmt::Import(it) => self.add([&it.expr], []),
            Stmt::FromImport(it) => self.add([&it.expr], []),
            Stmt::Extends(it) => self.add([&it.name], []),
            Stmt::Include(it) => self.add([&it.name], []),
            Stmt::Macro(it) => self.definition(it),
            Stmt::CallBlock(it) => {
                self.call(&it.call);
                self.definition(&it.macro_decl);
            }
            Stmt::Do(it) => self.call(&it.call),
            Stmt::EmitRaw(_) | Stmt::Continue(_) | Stmt::Break(_) => {}
        }
    }

    fn expression(&mut self, expression: &'a Expr<'a>) {
        match expression {
            Expr::Slice(it) => {
                self.add([&it.start, &it.stop, &it.step].into_iter().flatten().chain([&it.expr]), [])
            }
            Expr::UnaryOp(it) => self.add([&it.expr], []),
            Expr::BinOp(it) => self.add([&it.left, &it.right], []),
            Expr::Compare(it) => self.add(it.ops.iter().map(|link| &link.expr).chain([&it.expr]), []),
            Expr::IfExpr(it) => self.add(it.false_expr.iter().chain([&it.test_expr, &it.true_expr]), []),
            Expr::Filter(it) => self.add(arguments(&it.args).chain(&it.expr), []),
            Expr::Test(it) => self.add(arguments(&it.args).chain([&it.expr]), []),
            Expr::GetAttr(it) => self.add([&it.expr], []),
            Expr::GetItem(it) => self.add([&it.expr, &it.subscript_expr], []),
            Expr::Call(it) => self.call(it),
            Expr::List(it) => self.add(&it.items, []),
            Expr::Tuple(it) => self.add(&it.items, []),
            Expr::Map(it) => self.add(it.keys.iter().chain(&it.values), []),
            Expr::Var(_) | Expr::Const(_) => {}
        }
    }

    fn call(&mut self, call: &'a Call<'a>) {
        self.add(arguments(&call.args).chain([&call.expr]), []);
    }

    fn definition(&mut self, definition: &'a Macro<'a>) {
        self.add(&definition.defaults, &definition.body);
    }

    fn add(
        &mut self,
        expressions: impl IntoIterator<Item = &'a Expr<'a>>,
        statements: impl IntoIterator<Item = &'a Stmt<'a>>,
    ) {
        self.expressions.extend(expressions);
        self.statements.extend(statements);
    }
}

fn arguments<'a>(arguments: &'a [CallArg<'a>]) -> impl Iterator<Item = &'a Expr<'a>> {
    arguments.iter().map(|argument| match argument {
        CallArg::Pos(it) | CallArg::Kwarg(_, it) | CallArg::PosSplat(it) | CallArg::KwargSplat(it) => it,
    })
}
