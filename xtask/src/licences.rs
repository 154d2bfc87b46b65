//! Checks that every dependency's licence lets users ship their services under their own terms.

use std::collections::BTreeSet;

use crate::failure::Failure;

/// The format in which `cargo tree` must print each package.
pub(crate) const FORMAT: &str = "{p}|{l}|";

/// These licences require at most a notice.
const ALLOWED: &[&str] = &[
    "Apache-2.0",
    "Apache-2.0 WITH LLVM-exception",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSL-1.0",
    // The root certificates of `webpki-roots`, which `mysql_async` needs for TLS.
    "CDLA-Permissive-2.0",
    "ISC",
    "MIT",
    "Unicode-3.0",
    "Zlib",
];

/// Checks the output of `cargo tree --prefix none` in our [`FORMAT`].
pub(crate) fn check(tree: &str) -> Result<(), Failure> {
    let is_refused = |line: &&str| !line.is_empty() && !line.rsplit('|').nth(1).is_some_and(is_allowed);
    let refused: BTreeSet<&str> = tree.lines().filter(is_refused).collect();
    if refused.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!(
        "these packages need a licence other than {}, or name none; replace them:\n{}",
        ALLOWED.join(", "),
        Vec::from_iter(refused).join("\n")
    )))
}

/// Whether the allowed licences satisfy an SPDX expression. Older packages write `/` for `OR`.
fn is_allowed(expression: &str) -> bool {
    // Replace the innermost brackets with a licence name that gives the same result.
    if let Some((before, rest)) = expression.rsplit_once('(') {
        let Some((inner, behind)) = rest.split_once(')') else { return false };
        let verdict = if is_allowed(inner) { ALLOWED[0] } else { "refused" };
        return is_allowed(&format!("{before} {verdict} {behind}"));
    }
    let all_allowed = |choice: &str| choice.split(" AND ").all(|name| ALLOWED.contains(&name.trim()));
    expression.replace('/', " OR ").split(" OR ").any(all_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_choice_has_to_be_allowed_with_all_of_its_parts() {
        for allowed in ["MIT", "GPL-3.0/MIT", "MIT OR ISC AND GPL-3.0", "ISC AND (GPL-3.0 OR (MIT AND Zlib))"]
        {
            assert!(is_allowed(allowed), "{allowed}");
        }
        for refused in ["", "MITNFA", "(MIT OR ISC) AND GPL-3.0", "MIT AND (GPL-3.0 OR SSPL-1.0)", "(MIT"] {
            assert!(!is_allowed(refused), "{refused}");
        }
    }

    #[test]
    fn packages_with_another_licence_or_none_are_named() {
        let failure = check("a v1|MIT| (*)\n\nb v2|GPL-3.0|\nc v3||\n").unwrap_err().to_string();
        assert!(failure.ends_with("them:\nb v2|GPL-3.0|\nc v3||"), "{failure}");
    }
}
