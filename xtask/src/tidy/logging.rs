//! Checks that the core and the backends log through `log::`, which ignores subscriber panics.

use super::{Problem, Tree};

const LEVELS: [&str; 6] = ["event", "trace", "debug", "info", "warn", "error"];

pub(super) fn check(tree: &Tree) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (file, source) in tree.rust("ha-core/").chain(tree.rust("ha-backend-")) {
        if !file.path.contains("/src/") || file.path == "ha-core/src/log.rs" {
            continue;
        }
        for behind in source.behind_word("tracing") {
            let path = source.code()[behind..].strip_prefix("::").and_then(|rest| rest.split_once('!'));
            if let Some((level, _)) = path.filter(|(name, _)| LEVELS.contains(name)) {
                let message = format!("a subscriber may panic in `tracing::{level}!`; use a macro of `log`");
                problems.push(file.problem(source.line(behind), message));
            }
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(path: &str, text: &str) -> usize {
        check(&Tree::of(&[(path, text)])).len()
    }

    #[test]
    fn only_a_plain_event_in_the_core_or_a_backend_is_reported() {
        assert_eq!(count("ha-backend-zk/src/a.rs", "tracing::warn!(\"x\");"), 1);
        assert_eq!(count("ha-core/src/a.rs", "log::warn!(\"x\"); tracing::info_span!(\"x\");"), 0);
        assert_eq!(count("hactl/src/a.rs", "tracing::warn!(\"x\");"), 0);
    }
}
