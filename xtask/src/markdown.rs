//! The links and the headings of a Markdown page.

use std::collections::BTreeSet;

/// The lines outside of code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_code = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

/// The target of each inline link and picture, with the number of its line.
pub(crate) fn links(text: &str) -> Vec<(usize, &str)> {
    let mut links = Vec::new();
    for (number, line) in prose(text) {
        let is_in_code = |at: usize| line[..at].matches('`').count() % 2 == 1;
        let starts = line.match_indices("](").filter(|(at, _)| !is_in_code(*at));
        links.extend(starts.filter_map(|(at, _)| Some((number, line[at + 2..].split_once(')')?.0))));
    }
    links
}

/// The anchors of the headings, as git hosts and mdBook make them.
pub(crate) fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for heading in
        prose(text).filter_map(|(_, line)| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '))
    {
        let kept = heading.chars().filter(|it| it.is_alphanumeric() || " -_".contains(*it));
        let anchor = kept.collect::<String>().to_lowercase().replace(' ', "-");
        let mut names = [anchor.clone()].into_iter().chain((1..).map(|number| format!("{anchor}-{number}")));
        anchors.extend(names.find(|name| !anchors.contains(name)));
    }
    anchors
}

/// Resolves a relative link of `page` to a path from the repository root, and an anchor. Returns
/// `None` for a URL.
pub(crate) fn resolve<'a>(page: &str, link: &'a str) -> Option<(String, Option<&'a str>)> {
    let (path, anchor) = link.split_once('#').map_or((link, None), |(path, anchor)| (path, Some(anchor)));
    if path.contains("://") || path.starts_with("mailto:") {
        return None;
    }
    let mut parts: Vec<&str> = page.split('/').collect();
    if !path.is_empty() {
        parts.pop();
    }
    for part in path.split('/').filter(|part| !["", "."].contains(part)) {
        if part != ".." || parts.pop().is_none() {
            parts.push(part);
        }
    }
    Some((parts.join("/"), anchor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_has_no_links_and_no_headings() {
        let page =
            "# The `run` call?\n[a](b.md) `x[0](y)` [`c`](d#e)\n```sh\n# [f](g)\n```\n## The run call\n";
        assert_eq!(links(page), [(2, "b.md"), (2, "d#e")]);
        assert_eq!(Vec::from_iter(anchors(page)), ["the-run-call", "the-run-call-1"]);
    }

    #[test]
    fn a_link_counts_from_the_folder_of_its_page() {
        assert_eq!(resolve("docs/a/b.md", "../c.md#d"), Some(("docs/c.md".into(), Some("d"))));
        assert_eq!(resolve("docs/b.md", "#d"), Some(("docs/b.md".into(), Some("d"))));
        assert_eq!(resolve("b.md", "../c"), Some(("../c".into(), None)));
        assert_eq!(resolve("b.md", "https://example.org"), None);
    }
}
