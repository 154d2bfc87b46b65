//! Checks that each relative link points to an existing file and heading, that each page in `docs`
//! is in its index, and that each page mentioned in a source file exists. The manual, the decision
//! records and the contributors' pages each have an index.

use super::{File, Problem, Tree};
use crate::markdown;

const SUMMARY: &str = "docs/SUMMARY.md";
const RECORD_INDEX: &str = "docs/adr/README.md";
const CONTRIBUTING: &str = "CONTRIBUTING.md";

pub(super) fn check(tree: &Tree) -> Vec<Problem> {
    let mut problems = Vec::new();
    for file in &tree.files {
        if file.path.ends_with(".md") {
            problems.extend(dead_links(tree, file));
        } else if !file.path.starts_with("xtask/") {
            problems.extend(dead_mentions(tree, file));
        }
    }
    problems.extend(unlisted_pages(tree, SUMMARY));
    problems.extend(unlisted_pages(tree, RECORD_INDEX));
    problems.extend(unlisted_pages(tree, CONTRIBUTING));
    problems
}

/// Reports the pages that belong in `index`, but that it does not link to.
fn unlisted_pages(tree: &Tree, index: &str) -> Vec<Problem> {
    let links = tree.file(index).map(|file| markdown::links(&file.text)).unwrap_or_default();
    let listed = links.into_iter().filter_map(|(_, link)| markdown::resolve(index, link));
    let listed: Vec<String> = listed.map(|(path, _)| path).chain([index.to_owned()]).collect();
    let pages = tree.files.iter().filter(|file| file.path.starts_with("docs/") && file.path.ends_with(".md"));
    let unlisted = pages.filter(|page| index_of(page) == index && !listed.contains(&page.path));
    unlisted.map(|page| page.problem_as_a_whole(format!("is not in {index}"))).collect()
}

fn index_of(page: &File) -> &'static str {
    if page.path.starts_with("docs/adr/") {
        RECORD_INDEX
    } else if page.path.starts_with("docs/contributing/") || page.path == "docs/architecture.md" {
        CONTRIBUTING
    } else {
        SUMMARY
    }
}

fn dead_links(tree: &Tree, page: &File) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (line, link) in markdown::links(&page.text) {
        let Some((path, anchor)) = markdown::resolve(&page.path, link) else { continue };
        let has_anchor =
            |anchor| tree.file(&path).is_some_and(|it| markdown::anchors(&it.text).contains(anchor));
        if !tree.has(&path) {
            problems.push(page.problem(line, format!("the link `{link}` leads to no file")));
        } else if !anchor.is_none_or(has_anchor) {
            problems.push(page.problem(line, format!("the link `{link}` leads to no heading")));
        }
    }
    problems
}

fn dead_mentions(tree: &Tree, file: &File) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (number, line) in (1..).zip(file.text.lines()) {
        let words = line.split(|it: char| !(it.is_alphanumeric() || "/-_.".contains(it)));
        let pages = words
            .map(|word| word.trim_end_matches('.'))
            .filter(|it| it.starts_with("docs/") && it.ends_with(".md"));
        problems.extend(
            pages
                .filter(|page| !tree.has(page))
                .map(|page| file.problem(number, format!("there is no {page}"))),
        );
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dead_links_and_pages_outside_of_the_contents_are_reported() {
        let tree = Tree::of(&[
            (SUMMARY, "[A](a.md)"),
            (
                "docs/a.md",
                "# Top\n[1](#top) [2](../src) [3](https://example.org)\n[4](b.md#top) [5](crate::Grant)",
            ),
            ("docs/b.md", "# Other"),
            ("src/lib.rs", "// See `docs/a.md` and docs/c.md."),
        ]);
        let expected = [
            "docs/a.md:3: the link `b.md#top` leads to no heading",
            "docs/a.md:3: the link `crate::Grant` leads to no file",
            "src/lib.rs:1: there is no docs/c.md",
            "docs/b.md: is not in docs/SUMMARY.md",
        ];
        assert_eq!(Vec::from_iter(check(&tree).iter().map(ToString::to_string)), expected);
    }

    #[test]
    fn a_decision_record_must_be_in_the_index_of_the_records() {
        let tree = Tree::of(&[
            (SUMMARY, "# Summary"),
            (RECORD_INDEX, "[1](1.md)"),
            ("docs/adr/1.md", "# Listed"),
            ("docs/adr/2.md", "# Not listed"),
        ]);
        let expected = ["docs/adr/2.md: is not in docs/adr/README.md"];
        assert_eq!(Vec::from_iter(check(&tree).iter().map(ToString::to_string)), expected);
    }

    #[test]
    fn a_page_for_contributors_must_be_listed_in_contributing() {
        let tree = Tree::of(&[
            (SUMMARY, "# Summary"),
            (CONTRIBUTING, "[Architecture](docs/architecture.md)"),
            ("docs/architecture.md", "# Listed"),
            ("docs/contributing/a.md", "# Not listed"),
        ]);
        let expected = ["docs/contributing/a.md: is not in CONTRIBUTING.md"];
        assert_eq!(Vec::from_iter(check(&tree).iter().map(ToString::to_string)), expected);
    }
}
