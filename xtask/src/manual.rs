//! `cargo xtask manual`: builds the manual in `docs` with mdBook.

use std::fs;
use std::path::Path;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::workspace::Workspace;
use crate::{command, conda, deb, markdown};

const MDBOOK: &str = "0.5.2";

/// The files and folders in `docs` that are not part of the manual.
const EXCLUDED: [&str; 5] = ["adr", "architecture.md", "book.toml", "contributing", "samples"];

pub(crate) fn build(workspace: &Workspace) -> Result<(), Failure> {
    let (mut mdbook, folder) =
        (conda::program(workspace, "mdbook", MDBOOK)?, workspace.target().join("manual"));
    deb::remove(&folder)?;
    copy_pages(workspace, &folder.join("src"))?;
    let settings = fs::copy(workspace.root().join("docs/book.toml"), folder.join("book.toml"));
    settings.map_err(Failure::because("copy book.toml"))?;
    // mdBook renders a `README.md` as `index.html`, but does not correct the links to it.
    for page in pages(workspace)?.iter().filter(|page| page.ends_with(".md") && !page.ends_with("SUMMARY.md"))
    {
        let path = folder.join("src").join(page);
        let text = fs::read_to_string(&path).map_err(Failure::because(format!("read {page}")))?;
        let is_index = |link: &&str| link.contains("README.md") && !link.contains("://");
        let links = markdown::links(&text).into_iter().map(|(_, link)| link).filter(is_index);
        let text = links
            .fold(text.clone(), |text, link| with_link(&text, link, &link.replace("README.md", "index.md")));
        fs::write(&path, text).map_err(Failure::because(format!("write {page}")))?;
    }
    command::run(mdbook.arg("build").arg(&folder))?;
    println!("the manual is {}", folder.join("book/index.html").display());
    Ok(())
}

/// Copies the pages and the pictures of the manual into `folder`.
pub(crate) fn copy_pages(workspace: &Workspace, folder: &Path) -> Result<(), Failure> {
    let repository = workspace.setting("repository")?;
    for page in pages(workspace)? {
        let (source, copy) = (format!("docs/{page}"), folder.join(&page));
        let mut content =
            fs::read(workspace.root().join(&source)).map_err(Failure::because(format!("read {source}")))?;
        if page.ends_with(".md") {
            content = standalone(&source, &String::from_utf8_lossy(&content), &repository).into_bytes();
        }
        create_directory(&copy.with_file_name(""))?;
        fs::write(&copy, content).map_err(Failure::because(format!("write {}", copy.display())))?;
    }
    Ok(())
}

/// The files of the manual, relative to `docs`.
fn pages(workspace: &Workspace) -> Result<Vec<String>, Failure> {
    let files = workspace.files()?;
    Ok(files.iter().filter_map(|file| path_in_manual(file.to_str()?)).map(str::to_owned).collect())
}

/// Makes a path of the repository relative to `docs`. Returns `None` if it is not in the manual.
pub(crate) fn path_in_manual(path: &str) -> Option<&str> {
    let inside = path.strip_prefix("docs/")?;
    let is_excluded = EXCLUDED.iter().any(|name| Path::new(inside).starts_with(name));
    (!is_excluded).then_some(inside)
}

/// Rewrites the links that leave the manual.
fn standalone(page: &str, text: &str, repository: &str) -> String {
    relink(page, text, repository, |path| path_in_manual(path).map(|_| path.to_owned()))
}

/// Rewrites the links of `page` for a copy of some files of the repository. `copy_of` returns where the
/// copy of a file is. Links to other files point at the repository. If that has no URL, they become
/// plain text with the path.
pub(crate) fn relink(
    page: &str,
    text: &str,
    repository: &str,
    copy_of: impl Fn(&str) -> Option<String>,
) -> String {
    let own = copy_of(page).unwrap_or_default();
    let mut result = text.to_owned();
    for (_, link) in markdown::links(text) {
        let Some((path, anchor)) = markdown::resolve(page, link) else { continue };
        let anchor = anchor.map(|anchor| format!("#{anchor}")).unwrap_or_default();
        if let Some(copy) = copy_of(&path) {
            if markdown::resolve(&own, link).is_some_and(|(reached, _)| reached != copy) {
                let to_root = "../".repeat(own.matches('/').count());
                result = with_link(&result, link, &format!("{to_root}{copy}{anchor}"));
            }
        } else if !repository.is_empty() {
            result = with_link(&result, link, &format!("{repository}/blob/HEAD/{path}{anchor}"));
        } else if let Some((start, rest)) = result.split_once(&format!("]({link})"))
            && let Some((before, title)) = start.rsplit_once('[')
        {
            result = format!("{before}{title} (`{path}`){rest}");
        }
    }
    result
}

fn with_link(text: &str, old: &str, new: &str) -> String {
    text.replace(&format!("]({old})"), &format!("]({new})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_that_leaves_the_manual_leads_to_the_repository_or_names_its_file() {
        let text = "[a](../b.md) and [the code](../../src/c.rs#d)";
        let linked = "[a](../b.md) and [the code](https://example.org/r/blob/HEAD/src/c.rs#d)";
        assert_eq!(standalone("docs/guides/x.md", text, "https://example.org/r"), linked);
        assert_eq!(standalone("docs/guides/x.md", text, ""), "[a](../b.md) and the code (`src/c.rs`)");
    }

    #[test]
    fn a_link_to_a_decision_record_leaves_the_manual() {
        let text = "[a](adrift.md) and [ADR 1](adr/1.md)";
        let linked = "[a](adrift.md) and [ADR 1](https://example.org/r/blob/HEAD/docs/adr/1.md)";
        assert_eq!(standalone("docs/x.md", text, "https://example.org/r"), linked);
        assert_eq!(standalone("docs/x.md", text, ""), "[a](adrift.md) and ADR 1 (`docs/adr/1.md`)");
    }
}
