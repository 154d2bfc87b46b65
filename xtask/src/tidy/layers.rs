//! Checks that core modules import only lower layers, so each can be read without those above it.
//!
//! The rule reads the paths `crate::…`, and the paths `super::…` that reach the root. Tests and
//! links in docs may go anywhere.

use super::source::{Source, bracketed};
use super::{Problem, Tree};

const CORE: &str = "ha-core/src/";

/// The layers, from the bottom up. A module may import only modules listed before it, even within
/// its own layer. So there are no cycles.
const LAYERS: &[(&str, &str)] = &[
    ("ground", "sync contain log defects visible time lineage error setting token names note json codec"),
    ("ground", "failure gate runtime streak url tls"),
    ("contract", "spi fence view stored"),
    ("backend", "backend memory cas"),
    ("session", "metrics session"),
    ("engine", "supervisor engine report"),
    ("recipes", "store lock election group registry partition slots rate work_set job acquire"),
    ("operators", "inspect steer moving"),
    ("coordinator", "coordinator probe manual"),
    ("tests", "testing"),
];

/// The position of `module` among all modules, and its layer.
fn find(module: &str) -> Option<(usize, &'static str)> {
    let modules = LAYERS.iter().flat_map(|(layer, names)| names.split(' ').map(move |name| (name, *layer)));
    modules.enumerate().find_map(|(height, (name, layer))| (name == module).then_some((height, layer)))
}

pub(super) fn check(tree: &Tree) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (file, source) in tree.rust(CORE) {
        let path = file.path[CORE.len()..].trim_end_matches(".rs").trim_end_matches("/mod");
        let segments: Vec<&str> = path.split('/').collect();
        if path == "lib" || segments.iter().any(|it| *it == "tests" || it.ends_with("_test")) {
            continue;
        }
        let module = segments[0];
        let Some((height, layer)) = find(module) else {
            problems
                .push(file.problem_as_a_whole(format!("`{module}` is on no layer; add it in {}", file!())));
            continue;
        };
        for (line, target) in imports(source, segments.len()) {
            let message = match find(target) {
                Some((other, _)) if other <= height => continue,
                Some((_, above)) => format!(
                    "`{module}` ({layer}) imports `{target}` ({above}), which stands above it; \
                     move what both need down"
                ),
                // An exported macro can only be imported from the root.
                None if source.code().contains(&format!("macro_rules! {target} ")) => continue,
                None => format!("import `{target}` from the module that defines it, not from the root"),
            };
            problems.push(file.problem(line, message));
        }
    }
    problems
}

/// The line and the first segment of each path from the root, in a module `depth` levels below it.
fn imports(source: &Source, depth: usize) -> Vec<(usize, &str)> {
    let code = source.code();
    let tests = inline_tests(code);
    let mut found = Vec::new();
    for (word, rest) in [("crate", "::".to_owned()), ("super", format!("::{}", "super::".repeat(depth - 1)))]
    {
        for behind in source.behind_word(word).into_iter().filter(|at| !tests.contains(at)) {
            if let Some(path) = code[behind..].strip_prefix(&rest) {
                found.extend(first_segments(path).into_iter().map(|name| (source.line(behind), name)));
            }
        }
    }
    found.retain(|(_, name)| !["", "super"].contains(name));
    found
}

/// The range of the file's module `tests`, if it is inline.
pub(super) fn inline_tests(code: &str) -> std::ops::Range<usize> {
    const OPENING: &str = "mod tests ";
    let Some(start) = code.find(&format!("{OPENING}{{")).map(|at| at + OPENING.len()) else { return 0..0 };
    start..start + 1 + bracketed(&code[start..]).len()
}

/// The first segment of `path`, or of each path in its braces.
fn first_segments(path: &str) -> Vec<&str> {
    fn first(path: &str) -> &str {
        path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
    }
    if !path.starts_with('{') {
        return vec![first(path)];
    }
    let mut depth = 0;
    let is_outer_comma = |c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == ',' && depth == 0
    };
    bracketed(path).split(is_outer_comma).map(first).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(path: &str, text: &str) -> Vec<String> {
        let path = format!("{CORE}{path}");
        check(&Tree::of(&[(&path, text)])).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn imports_that_go_down_or_stay_in_the_module_pass() {
        let text = "use crate::{engine::{Engine, Input}, spi};\nuse crate::lock::state;\nuse super::driver;";
        assert_eq!(problems("lock/mutex.rs", text), [""; 0]);
    }

    #[test]
    fn an_import_that_goes_up_is_reported_in_each_of_its_forms() {
        for (path, text) in [
            ("lock/mutex.rs", "\nuse crate::steer::Steering;"),
            ("lock/mutex.rs", "\nuse crate::{spi::{Key, Txn}, steer};"),
            ("lock/mutex.rs", "\nfn f() { crate::steer::f() }"),
            ("lock/mutex.rs", "\nuse super::super::steer;"),
            ("lock/mod.rs", "\nuse super::steer;"),
            ("lock/mod.rs", "mod tests { use crate::job; }\nuse crate::steer;"),
        ] {
            let [problem] = &problems(path, text)[..] else { panic!("not one problem in {text}") };
            assert!(problem.contains(":2: `lock` (recipes) imports `steer` (operators)"), "{problem}");
        }
    }

    #[test]
    fn two_modules_of_one_layer_cannot_import_each_other() {
        assert!(problems("partition/mod.rs", "use crate::group::Group;").is_empty());
        assert_eq!(problems("group/mod.rs", "use crate::partition::Partitions;").len(), 1);
    }

    #[test]
    fn the_root_is_no_way_up() {
        assert!(problems("lock/mod.rs", "use crate::Coordinator;")[0].contains("not from the root"));
    }

    #[test]
    fn a_new_module_has_to_name_its_layer() {
        assert!(problems("queue.rs", "")[0].contains("`queue` is on no layer"));
    }

    #[test]
    fn tests_and_comments_may_go_anywhere() {
        for path in ["lock/tests.rs", "lock/state/tests/rules.rs", "lock/fuzz_test.rs"] {
            assert!(problems(path, "use crate::coordinator::Coordinator;").is_empty());
        }
        assert!(problems("lock/mod.rs", "/// [`crate::steer`]\npub(crate) fn f() {}").is_empty());
    }
}
