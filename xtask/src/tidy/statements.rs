//! Checks that the product makes one assignment in a statement, and writes a condition as an `if`.
//!
//! Tests are free.

use super::layers::inline_tests;
use super::source::bracketed;
use super::{Problem, Tree};

/// The methods that take a condition on their argument.
const FILTERS: [&str; 5] = ["filter", "take_if", "pop_if", "take_while", "retain"];

/// The crates that are checked, besides the backends.
const CRATES: [&str; 5] = ["ha-console", "ha-core", "ha-python", "ha-toolkit", "hactl"];

pub(super) fn check(tree: &Tree) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (file, source) in tree.rust("") {
        if !is_product(&file.path) || is_test(&file.path) {
            continue;
        }
        let code = source.code();
        let tests = inline_tests(code);
        let mut report = |at: usize, message: &str| {
            if !tests.contains(&at) {
                problems.push(file.problem(source.line(at), message));
            }
        };
        for (at, _) in code.match_indices('(').filter(|(at, _)| packs_assignments(code, *at)) {
            report(at, "make one assignment in each statement");
        }
        for at in FILTERS.iter().flat_map(|method| source.behind_word(method)) {
            if code[at..].starts_with("(|_|") {
                report(at, "this closure ignores its argument; write the condition as an `if`");
            }
        }
    }
    problems
}

fn is_product(path: &str) -> bool {
    let Some((name, rest)) = path.split_once('/') else { return false };
    rest.starts_with("src/") && (CRATES.contains(&name) || name.starts_with("ha-backend-"))
}

fn is_test(path: &str) -> bool {
    let mut segments = path.trim_end_matches(".rs").split('/');
    segments.any(|segment| ["tests", "testing"].contains(&segment) || segment.ends_with("_test"))
}

/// Whether a tuple begins at `start` that is assigned a tuple of other values.
fn packs_assignments(code: &str, start: usize) -> bool {
    let before = code[..start].trim_end();
    if !before.ends_with([';', '{', '}']) && !before.ends_with("=>") && !before.ends_with(" let") {
        return false;
    }
    let targets = bracketed(&code[start..]);
    let behind = code.get(start + targets.len() + 2..).unwrap_or_default().trim_start();
    let Some(value) = behind.strip_prefix('=').map(str::trim_start) else { return false };
    if !value.starts_with('(') {
        return value.starts_with("Default::default()");
    }
    let values = bracketed(value);
    let is_whole_value = !value.get(values.len() + 2..).unwrap_or_default().trim_start().starts_with('.');
    let is_swap = targets.split(',').map(str::trim).eq(values.rsplit(',').map(str::trim));
    targets.contains(',') && is_whole_value && !is_swap
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(path: &str, text: &str) -> usize {
        check(&Tree::of(&[(path, &format!("fn f() {{ {text} }}"))])).len()
    }

    #[test]
    fn packed_assignments_and_conditions_in_closures_are_reported() {
        for text in [
            "let (a, mut b) = (f(1, 2), 3);",
            "(self.a, self.b) =\n(None, false);",
            "(self.a, self.b) = Default::default();",
            "match a { None => (a, b) = (1, 2) }",
            "if let (Some(a), Some(b)) = (a, b) {}",
            "a.filter(|_| b);",
        ] {
            assert_eq!(count("ha-core/src/a.rs", text), 1, "{text}");
        }
    }

    #[test]
    fn a_swap_and_a_value_that_is_taken_apart_pass() {
        for text in
            ["(a, b) = (b, a);", "let (a, b) = pair();", "let (a, b) = (0..9).partition(f);", "a.map(|_| 1);"]
        {
            assert_eq!(count("ha-core/src/a.rs", text), 0, "{text}");
        }
    }

    #[test]
    fn each_crate_of_the_product_is_checked() {
        for name in
            ["ha-backend-etcd", "ha-backend-zk", "ha-console", "ha-core", "ha-python", "ha-toolkit", "hactl"]
        {
            assert_eq!(count(&format!("{name}/src/a/b.rs"), "let (a, b) = (1, 2);"), 1, "{name}");
        }
    }

    #[test]
    fn tests_and_other_crates_are_free() {
        let text = "let (a, b) = (1, 2);";
        for path in [
            "ha-core/src/a/tests.rs",
            "ha-core/src/fuzz_test.rs",
            "hactl/tests/a.rs",
            "ha-backend-zk/benches/a.rs",
            "examples/src/a.rs",
            "xtask/src/a.rs",
        ] {
            assert_eq!(count(path, text), 0, "{path}");
        }
        assert_eq!(count("ha-core/src/a.rs", &format!("mod tests {{ {text} }}")), 0);
    }
}
