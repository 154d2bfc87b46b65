//! The workspace members as cargo sees them, with their test programs and dependencies.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::docs::FEATURES_WITH_TOOLS;

#[derive(Debug)]
pub(crate) struct Package {
    pub(crate) name: String,
    /// Relative to the root of the workspace.
    pub(crate) folder: PathBuf,
    /// The name of its library, if it has one.
    pub(crate) library: Option<String>,
    /// The names of the binaries that `cargo doc` documents.
    pub(crate) documented_binaries: Vec<String>,
    pub(crate) is_published: bool,
    pub(crate) features: Vec<String>,
    pub(crate) programs: Vec<Program>,
    dependencies: Vec<String>,
    dev_dependencies: Vec<String>,
}

/// A test program: an integration test, or the unit tests of a crate.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Program {
    pub(crate) name: String,
    pub(crate) kind: Kind,
    /// The folder of its package, relative to the root of the workspace.
    pub(crate) folder: PathBuf,
    /// The root of its crate, relative to the root of the workspace.
    pub(crate) source: PathBuf,
    /// Whether plain `cargo test` runs it. The others have `test = false` in their manifest.
    pub(crate) is_quick: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Library,
    Binary,
    Integration,
}

impl Package {
    /// The packages in the output of `cargo metadata --no-deps`.
    pub(crate) fn all_of(metadata: &Value) -> Vec<Self> {
        let root = Path::new(text(&metadata["workspace_root"]));
        list(&metadata["packages"]).iter().map(|package| Self::of(package, root)).collect()
    }

    /// The cargo flags that enable each of its features that builds without extra tools.
    pub(crate) fn feature_flags(&self) -> impl Iterator<Item = String> {
        let features = self.features.iter().filter(|it| !FEATURES_WITH_TOOLS.contains(&it.as_str()));
        features.map(|feature| format!("--features={}/{feature}", self.name))
    }

    fn of(package: &Value, root: &Path) -> Self {
        let relative =
            |path: &Value| Path::new(text(path)).strip_prefix(root).map(Path::to_owned).unwrap_or_default();
        let folder = relative(&package["manifest_path"]).parent().map(Path::to_owned).unwrap_or_default();
        let program = |target: &Value| {
            let is_quick = target["test"] == true;
            let kind = match text(&target["kind"][0]) {
                "test" => Kind::Integration,
                // A backend with `test = false` has only integration tests.
                "lib" if is_quick || !text(&target["name"]).starts_with("ha_backend_") => Kind::Library,
                "bin" if is_quick => Kind::Binary,
                _ => return None,
            };
            let (name, source) = (text(&target["name"]).to_owned(), relative(&target["src_path"]));
            Some(Program { name, kind, folder: folder.clone(), source, is_quick })
        };
        let dependencies = |is_dev: bool| {
            let of_kind = list(&package["dependencies"]).iter().filter(|it| (it["kind"] == "dev") == is_dev);
            of_kind.map(|it| text(&it["name"]).to_owned()).collect()
        };
        let name = text(&package["name"]).to_owned();
        let targets = list(&package["targets"]);
        let documented = targets.iter().filter(|it| it["kind"][0] == "bin" && it["doc"] == true);
        Self {
            name,
            library: targets.iter().find(|it| it["kind"][0] == "lib").map(|it| text(&it["name"]).to_owned()),
            documented_binaries: documented.map(|it| text(&it["name"]).to_owned()).collect(),
            is_published: package["publish"].is_null(),
            features: package["features"].as_object().into_iter().flat_map(|it| it.keys().cloned()).collect(),
            programs: targets.iter().filter_map(program).collect(),
            dependencies: dependencies(false),
            dev_dependencies: dependencies(true),
            folder,
        }
    }
}

/// The packages whose tests link the library of `changed`, including `changed` itself.
pub(crate) fn dependents<'a>(packages: &'a [Package], changed: &'a str) -> Vec<&'a Package> {
    let mut linked = BTreeSet::from([changed]);
    let uses =
        |names: &[String], linked: &BTreeSet<&str>| names.iter().any(|name| linked.contains(name.as_str()));
    while let Some(next) =
        packages.iter().find(|it| !linked.contains(&*it.name) && uses(&it.dependencies, &linked))
    {
        linked.insert(&next.name);
    }
    packages.iter().filter(|it| linked.contains(&*it.name) || uses(&it.dev_dependencies, &linked)).collect()
}

/// Whether only tests compile the file at this path within a package.
pub(crate) fn is_test_code(inside: &Path) -> bool {
    inside.with_extension("").iter().any(|part| part == "tests" || part.to_string_lossy().ends_with("_test"))
}

/// The names of the published packages, each after its dependencies.
pub(crate) fn in_order_of_publishing(packages: &[Package]) -> Vec<&str> {
    let (mut order, mut rest) = (Vec::new(), Vec::from_iter(packages.iter().filter(|it| it.is_published)));
    let waits = |package: &Package, rest: &[&Package]| {
        rest.iter().any(|other| package.dependencies.contains(&other.name))
    };
    while let Some(next) = rest.iter().position(|package| !waits(package, &rest)) {
        order.push(rest.remove(next).name.as_str());
    }
    order
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
