//! Checks that a wrapper forwards the methods that its trait has a default for.
//!
//! Otherwise the wrapped type's own method never runs, and the compiler says nothing. Clippy's
//! `missing_trait_methods` needs an attribute on each wrapper, and accepts a copy of the default.

use std::collections::BTreeMap;

use super::source::{behind_word, bracketed};
use super::{Problem, Tree};

/// A line of the `impl` that begins like this names its exceptions, and gives the reason.
const EXCEPTION: &str = "// Not forwarded:";

pub(super) fn check(tree: &Tree) -> Vec<Problem> {
    let (defaults, mut problems) = (defaults(tree), Vec::new());
    for (file, source) in tree.rust("") {
        let code = source.code();
        for at in source.behind_word("impl") {
            let Some((head, body)) = item(&code[at..]) else { continue };
            let name = head.split_once(" for ").and_then(|(path, _)| path.rsplit([' ', ':']).next());
            let Some(defaults) = name.and_then(|name| defaults.get(name)).filter(|_| is_wrapper(body)) else {
                continue;
            };
            let lines = file.text.lines().skip(source.line(at)).take(body.lines().count());
            let exceptions: String = lines.filter(|line| line.trim().starts_with(EXCEPTION)).collect();
            for method in defaults {
                // The call may be in a helper.
                let is_forwarded = methods(body).any(|(name, _)| name == *method) && calls(code, method);
                if !is_forwarded && !exceptions.contains(&format!("`{method}`")) {
                    let message =
                        format!("this wrapper hides `{method}`; forward it, or explain after `{EXCEPTION}`");
                    problems.push(file.problem(source.line(at), message));
                }
            }
        }
    }
    problems
}

/// The methods with a default body, for each public trait.
fn defaults(tree: &Tree) -> BTreeMap<&str, Vec<&str>> {
    let mut defaults = BTreeMap::<_, Vec<_>>::new();
    for (_, source) in tree.rust("") {
        for (head, body) in source.code().split("pub trait ").skip(1).filter_map(item) {
            let with_body = methods(body).filter_map(|(name, body)| body.and(Some(name)));
            defaults.entry(first_word(head)).or_default().extend(with_body);
        }
    }
    defaults
}

/// Whether most methods call a method of their own name.
fn is_wrapper(body: &str) -> bool {
    let forwarding = methods(body).filter(|(name, body)| body.is_some_and(|body| calls(body, name)));
    forwarding.count() * 2 > methods(body).count()
}

fn calls(code: &str, method: &str) -> bool {
    code.match_indices(&format!(".{method}(")).any(|(at, _)| !code[..at].ends_with("self"))
}

/// The name of each function in `code`, and its body if it has one.
fn methods(code: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    behind_word(code, "fn").into_iter().map(|at| (first_word(&code[at..]), item(&code[at..]).map(|it| it.1)))
}

/// The head and the body of the item that starts `code`, unless it ends with a semicolon.
fn item(code: &str) -> Option<(&str, &str)> {
    let (head, rest) = code.split_at(code.find(['{', ';'])?);
    rest.starts_with('{').then(|| (head, bracketed(rest)))
}

fn first_word(code: &str) -> &str {
    code.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORWARDS: &str = "fn a(&self) { self.0.a() } fn b(&self) { self.0.b() }";

    fn count(methods: &[&str]) -> usize {
        let declared = "pub trait T: Send { fn a(&self); fn b(&self); fn c(&self) { self.a() } }";
        let wrapper = format!("impl<I: T> spi::T for W<I> {{\n{}\n}}", methods.join("\n"));
        check(&Tree::of(&[("a.rs", declared), ("b.rs", &wrapper)])).len()
    }

    #[test]
    fn a_wrapper_must_neither_inherit_nor_copy_a_default() {
        assert_eq!(count(&[FORWARDS]), 1);
        assert_eq!(count(&[FORWARDS, "fn c(&self) { self.a() }"]), 1);
        assert_eq!(count(&[FORWARDS, "fn c(&self) { self.0.c() }"]), 0);
    }

    #[test]
    fn an_explained_exception_and_a_type_that_wraps_nothing_pass() {
        assert_eq!(count(&["// Not forwarded: `c`, which blocks.", FORWARDS]), 0);
        assert_eq!(count(&["fn a(&self) {} fn b(&self) {}"]), 0);
    }
}
