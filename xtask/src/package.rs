//! Tests the crates as users get them: packaged, and unpacked outside the repository.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use crate::command;
use crate::failure::Failure;
use crate::workspace::Workspace;

/// The README's program, as a package next to the unpacked ones.
const SERVICE: &str = "readme-service";
/// The timeout for a step that takes under a second on an idle machine.
const PATIENCE: Duration = Duration::from_secs(30);

/// Packages the publishable crates, then builds and runs the README's program from the packages
/// alone.
pub(crate) fn run(workspace: &Workspace) -> Result<(), Failure> {
    let mut package = workspace.cargo(["package", "--workspace", "--no-verify"]);
    let unpublished = workspace.packages()?.iter().filter(|it| !it.is_published);
    package.args(unpublished.flat_map(|it| ["--exclude", &it.name]));
    command::run(package.args(["--allow-dirty", "--quiet"]))?;

    let folder = Folder::new()?;
    let packages = unpack(workspace, &folder.0)?;
    write_workspace(workspace, &folder.0, &packages)?;
    // The program below uses few of the packages. This check finds files missing from the rest.
    let mut check = cargo_in(workspace, &folder.0);
    check.env("PROTOC", crate::setup::protoc(workspace)?).envs(crate::kerberos::set_up(workspace)?);
    command::run(check.args(["check", "--workspace", "--all-features"]))?;
    command::run(cargo_in(workspace, &folder.0).args(["build", "--package", SERVICE]))?;
    hand_over(&workspace.target().join("debug").join(SERVICE), &folder.0)?;
    println!("\npackaged and run: {}", packages.join(", "));
    Ok(())
}

/// A new folder outside of the repository, removed at the end.
struct Folder(PathBuf);

impl Folder {
    fn new() -> Result<Self, Failure> {
        let path = std::env::temp_dir().join(format!("ha-packages-{}", std::process::id()));
        fs::create_dir(&path).map_err(Failure::because(format!("create {}", path.display())))?;
        Ok(Self(path))
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.0) {
            println!("cannot remove {}: {error}", self.0.display());
        }
    }
}

/// Unpacks each package into a folder of its own name, and returns the names.
fn unpack(workspace: &Workspace, folder: &Path) -> Result<Vec<String>, Failure> {
    let version = workspace.setting("version")?;
    let published = workspace.packages()?.iter().filter(|it| it.is_published);
    let names: Vec<String> = published.map(|it| it.name.clone()).collect();
    for name in &names {
        let file = workspace.target().join("package").join(format!("{name}-{version}.crate"));
        // `-m` updates the mtimes. With a package's fixed mtime, cargo would miss changed sources.
        let mut tar = Command::new("tar");
        command::run(tar.args(["-xzmf"]).arg(&file).arg("-C").arg(folder))?;
        let unpacked = folder.join(format!("{name}-{version}"));
        for needed in ["README.md", "LICENSE-MIT", "LICENSE-APACHE"] {
            if !unpacked.join(needed).is_file() {
                return Err(Failure::new(format!("the package {name} has no {needed}")));
            }
        }
        fs::rename(&unpacked, folder.join(name))
            .map_err(Failure::because(format!("rename {}", unpacked.display())))?;
    }
    Ok(names)
}

/// Writes a workspace in which the README's program and the packages use the unpacked copies.
fn write_workspace(workspace: &Workspace, folder: &Path, packages: &[String]) -> Result<(), Failure> {
    let members: Vec<String> = packages.iter().map(|name| format!("\"{name}\"")).collect();
    let patches: Vec<String> =
        packages.iter().map(|name| format!("{name} = {{ path = \"{name}\" }}\n")).collect();
    let root = format!(
        "[workspace]\nresolver = \"3\"\nmembers = [\"{SERVICE}\", {}]\n\n\
         [patch.crates-io]\n{}\n[profile.dev]\ndebug = \"line-tables-only\"\n",
        members.join(", "),
        patches.concat(),
    );
    let manifest = format!(
        "[package]\nname = \"{SERVICE}\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[dependencies]\n\
         ha-toolkit = {{ version = \"*\", features = [\"local\"] }}\n\
         tokio = {{ version = \"1\", features = [\"macros\", \"rt-multi-thread\", \"time\"] }}\n"
    );
    let readme = read(&workspace.root().join("README.md"))?;
    let program = first_program(&readme)
        .ok_or_else(|| Failure::new("README.md has no block that begins with ```rust"))?;
    let source = folder.join(SERVICE).join("src");
    fs::create_dir_all(&source).map_err(Failure::because(format!("create {}", source.display())))?;
    write(&folder.join("Cargo.toml"), &root)?;
    write(&folder.join(SERVICE).join("Cargo.toml"), &manifest)?;
    write(&source.join("main.rs"), &program)?;
    // Reuse the versions that the workspace is tested with, which are already downloaded.
    write(&folder.join("Cargo.lock"), &read(&workspace.root().join("Cargo.lock"))?)
}

fn cargo_in(workspace: &Workspace, folder: &Path) -> Command {
    let mut cargo = workspace.cargo::<[&str; 0]>([]);
    cargo.current_dir(folder).env("CARGO_TARGET_DIR", workspace.target());
    cargo
}

/// The first Rust code block in a page.
fn first_program(page: &str) -> Option<String> {
    let (_, block) = page.split_once("```rust")?;
    let (_, program) = block.split_once('\n')?;
    Some(program.split_once("```")?.0.to_owned())
}

/// A line, and the number of the process that has printed it.
type Said = (usize, String);

/// Starts three processes, and stops the leader twice: first with SIGTERM, then with a kill.
fn hand_over(program: &Path, folder: &Path) -> Result<(), Failure> {
    let (sender, said) = mpsc::channel();
    let url = format!("local://{}/ha.db", folder.display());
    let start = |number| Service::start(program, &url, number, sender.clone());
    let mut services = [start(0)?, start(1)?, start(2)?];
    drop(sender);

    let first = leader(&said, 0)?;
    let ended = services[first.0].stop()?;
    if !ended.success() {
        return Err(Failure::new(format!("the program of the README ended with {ended} at SIGTERM")));
    }
    let second = leader(&said, first.1)?;
    services[second.0].kill()?;
    let third = leader(&said, second.1)?;
    println!("the program of the README led as {}, {} and {}", first.0, second.0, third.0);
    Ok(())
}

/// Waits for the next leader, and returns it with its token, which must exceed `before`.
fn leader(said: &Receiver<Said>, before: u64) -> Result<(usize, u64), Failure> {
    loop {
        let (process, line) = said
            .recv_timeout(PATIENCE)
            .map_err(Failure::because("wait until a process of the README's program leads"))?;
        let token = line.strip_prefix("leading with token ").and_then(|token| token.parse().ok());
        if let Some(token) = token.filter(|token| *token > before) {
            return Ok((process, token));
        }
    }
}

/// A process of the program. It is killed when this is dropped.
struct Service(Child);

impl Service {
    fn start(program: &Path, url: &str, number: usize, said: Sender<Said>) -> Result<Self, Failure> {
        let mut service = Command::new(program);
        service.env("HA_URL", url).env("HA_NODE", format!("box-{number}")).stdout(Stdio::piped());
        let mut child = service.spawn().map_err(Failure::because(format!("start {}", program.display())))?;
        if let Some(output) = child.stdout.take() {
            thread::spawn(move || {
                for line in BufReader::new(output).lines().map_while(Result::ok) {
                    // The receiver is dropped once the check is complete.
                    drop(said.send((number, line)));
                }
            });
        }
        Ok(Self(child))
    }

    fn stop(&mut self) -> Result<ExitStatus, Failure> {
        command::run(Command::new("kill").arg("-TERM").arg(self.0.id().to_string()))?;
        self.0.wait().map_err(Failure::because("wait for the program of the README"))
    }

    fn kill(&mut self) -> Result<(), Failure> {
        self.0.kill().map_err(Failure::because("kill the program of the README"))?;
        self.0.wait().map(drop).map_err(Failure::because("wait for the program of the README"))
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // This only matters if a failure left the process running.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::because(format!("read {}", path.display())))
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(Failure::because(format!("write {}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_program_of_a_page_is_its_first_block_of_rust() {
        let page = "# Title\n```sh\ncargo run\n```\n```rust,no_run\nfn main() {}\n```\n```rust\nfn other() {}\n```\n";
        assert_eq!(first_program(page).as_deref(), Some("fn main() {}\n"));
        assert_eq!(first_program("```sh\nls\n```\n"), None);
    }

    #[test]
    fn the_next_leader_is_the_first_one_with_a_larger_token() {
        let (sender, said) = mpsc::channel();
        for (process, line) in
            [(0, "box-0 is ready"), (0, "leading with token 7"), (2, "leading with token 9")]
        {
            sender.send((process, line.to_owned())).unwrap();
        }
        assert_eq!(leader(&said, 7).unwrap(), (2, 9));
        drop(sender);
        assert!(leader(&said, 9).is_err());
    }
}
