//! Tests and measures the page of `ha-console` in headless Chromium.
//!
//! The tests are Node.js scripts. They get Chromium, its fonts and nginx from Debian's packages,
//! and Playwright from npm. Their screenshots stay in `target/console`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::stage::{Tier, Verdict};
use crate::transport::Build;
use crate::workspace::Workspace;
use crate::{command, executables, javascript, setup};

pub(crate) const FOLDER: &str = "ha-console";
pub(crate) const PLAYWRIGHT: &str = "playwright-core@1.66.1";

/// Includes fonts, so that a page has the same size on every machine.
const CHROMIUM: &[&str] = &["chromium-headless-shell", "fonts-dejavu-core", "fonts-inter"];
/// The libraries that Chromium needs on a minimal Debian, without the large graphics drivers.
const LIBRARIES: &[&str] = &[
    "chromium-common",
    "liba",
    "libbrotli",
    "libd",
    "libexpat",
    "libf",
    "libgbm",
    "libglib2.0-0",
    "libgraphite",
    "libharfbuzz",
    "libjpeg",
    "liblcms",
    "libminizip",
    "libmp",
    "libns",
    "libo",
    "libpng",
    "libpulse",
    "libsndfile",
    "libsqlite",
    "libvorbis",
    "libwayland",
    "libx11",
    "libxau",
    "libxc",
    "libxd",
    "libxext",
    "libxfixes",
    "libxi",
    "libxkb",
    "libxnv",
    "libxr",
];

/// A merge runs a sample of the page's tests. The full tier also runs the console on the slower servers,
/// and `platform --console` to completion.
pub(crate) fn stage(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    setup::fetch(workspace, &["etcd", "redis-server"])?;
    if tier == Tier::Full {
        setup::fetch(workspace, &["mariadb", "mariadbd", "postgres-15", "psql-15", "zookeeper"])?;
    }
    let mut node = node(Build::Usual, workspace)?;
    node.env("HA_TEST_NGINX", setup::nginx(workspace)?).args([
        "--test",
        "--test-concurrency=1",
        "--test-reporter=spec",
        "page.test.mjs",
        "programs.test.mjs",
        "stores.test.mjs",
    ]);
    match tier {
        Tier::Ci => node.env("HA_TEST_SAMPLE", workspace.sample().share_of_scripts()),
        Tier::Full | Tier::Matrix => node.env("HA_TEST_ALL", "1"),
    };
    command::run(&mut node)?;
    Ok(Verdict::Passed)
}

/// Runs the tests on Kubernetes, which need a build with `kube`.
pub(crate) fn kubernetes_stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    setup::fetch(workspace, &["etcd-3.5", "kube-apiserver", "kubectl"])?;
    let mut node = node(Build::WithKube, workspace)?;
    node.args(["--test", "--test-reporter=spec", "--test-name-pattern=[Kk]ubernetes", "stores.test.mjs"]);
    command::run(node.env("HA_TEST_KUBERNETES", "1"))?;
    Ok(Verdict::Passed)
}

/// Returns the command of the benchmark. Its arguments are stores.
pub(crate) fn benchmark(workspace: &Workspace, stores: &[&str]) -> Result<Command, Failure> {
    let servers = [
        ("etcd", "etcd"),
        ("mysql", "mariadb"),
        ("mysql", "mariadbd"),
        ("postgres", "postgres-15"),
        ("redis", "redis-server"),
        ("zk", "zookeeper"),
    ];
    let needed = servers.into_iter().filter(|(store, _)| stores.contains(store));
    setup::fetch(workspace, &needed.map(|(_, server)| server).collect::<Vec<_>>())?;
    let mut node = node(Build::Usual, workspace)?;
    node.arg("benchmark.mjs").args(stores);
    Ok(node)
}

/// Builds the test binaries while it downloads the browser. Returns a Node.js command with the
/// environment variables that `tests/browser/harness.mjs` reads.
fn node(build: Build, workspace: &Workspace) -> Result<Command, Failure> {
    let (built, fetched) = thread::scope(|scope| {
        let fetching = scope.spawn(|| {
            Ok::<_, Failure>((
                chromium(workspace)?,
                javascript::install(workspace, "browser", &[PLAYWRIGHT])?,
            ))
        });
        let built = executables::build_products_on(build, workspace);
        (built, fetching.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    let (chromium, npm) = built.and(fetched)?;
    let pictures = workspace.target().join("console");
    create_directory(&pictures)?;
    let mut node = Command::new("node");
    node.current_dir(workspace.root().join(FOLDER).join("tests/browser"));
    node.env("HA_TEST_PROGRAMS", workspace.target().join("debug")).env("HA_TEST_PICTURES", pictures);
    node.env("HA_TEST_CHROMIUM", chromium).env("HA_TEST_NPM", npm);
    Ok(node)
}

/// Unpacks Chromium and returns its launcher, unless `HA_TEST_CHROMIUM` names another.
fn chromium(workspace: &Workspace) -> Result<PathBuf, Failure> {
    if let Some(own) = std::env::var_os("HA_TEST_CHROMIUM") {
        return Ok(own.into());
    }
    let root = setup::unpack(workspace, "chromium", &[], CHROMIUM, LIBRARIES)
        .map_err(Failure::because("get Chromium (or name one in HA_TEST_CHROMIUM)"))?;
    let (fonts, launcher) = (root.join("fonts.conf"), root.join("chromium"));
    fs::write(&fonts, font_settings(&root))
        .map_err(Failure::because(format!("write {}", fonts.display())))?;
    setup::write_script(&launcher, &launcher_script(&root))?;
    Ok(launcher)
}

fn font_settings(root: &Path) -> String {
    let alias = |name, font| {
        format!("<alias><family>{name}</family><prefer><family>{font}</family></prefer></alias>")
    };
    let aliases =
        [alias("system-ui", "Inter"), alias("sans-serif", "Inter"), alias("monospace", "DejaVu Sans Mono")];
    let (root, aliases) = (root.display(), aliases.concat());
    format!(
        "<fontconfig><dir>{root}/usr/share/fonts</dir><cachedir>{root}/font-cache</cachedir>\
         {aliases}</fontconfig>\n"
    )
}

/// Unlike other tools, Chromium has libraries in three folders.
fn launcher_script(root: &Path) -> String {
    format!(
        "#!/bin/sh\ncd '{}' || exit\n\
         for libraries in lib/*-linux-* usr/lib/*-linux-* usr/lib/*-linux-*/pulseaudio; do\n  \
         LD_LIBRARY_PATH=\"$PWD/$libraries${{LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}}\"\ndone\n\
         export LD_LIBRARY_PATH FONTCONFIG_FILE=\"$PWD/fonts.conf\"\n\
         exec usr/lib/chromium/chromium-headless-shell \"$@\"\n",
        root.display()
    )
}
