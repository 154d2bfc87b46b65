//! Builds a service with each choice of TLS, and lets it take a lock on Redis with and without TLS.
//!
//! The workspace's tests cannot check this, because cargo unifies the features of its members.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, setup};

const PROGRAM: &str = r#"
#[tokio::main]
async fn main() -> Result<(), ha::Error> {
    #[cfg(feature = "own")]
    if std::env::var_os("NO_PROVIDER").is_none() {
        rustls::crypto::ring::default_provider().install_default().unwrap();
    }
    let node = ha::Config::from_env()?.connect().await?;
    node.mutex("m")?.acquire().await?.release().await
}
"#;

/// Each feature of the service, and the crates that its build must not have.
const CHOICES: [(&str, &[&str]); 3] =
    [("none", &["rustls", "ring", "aws-lc-sys", "cc"]), ("ring", &["aws-lc-sys"]), ("own", &["aws-lc-sys"])];
const BACKENDS: [&str; 6] = ["etcd", "kubernetes", "mysql", "postgres", "redis", "zk"];

/// The stores of the service. Kubernetes needs TLS, so only the choices with a provider add it.
const MANIFEST: &str = r#"
[package]
name = "service"
edition = "2024"
[workspace]
[profile.dev]
debug = false
[features]
none = []
ring = ["ha-toolkit/tls-ring", "ha-toolkit/kubernetes-lite", "dep:k8s-openapi"]
own = ["ha-toolkit/tls-own-provider", "ha-toolkit/kubernetes-lite", "dep:k8s-openapi", "dep:rustls"]
[dependencies]
k8s-openapi = { version = "0.28", optional = true, features = ["earliest"] }
rustls = { version = "0.23", optional = true, default-features = false, features = ["ring"] }
tokio = { version = "1", features = ["macros", "rt-multi-thread"] }
[dependencies.ha-toolkit]
features = ["etcd-lite", "mysql-lite", "postgres-lite", "redis-lite", "zk-lite"]
"#;

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    BACKENDS.iter().try_for_each(|store| has_tls_by_default(workspace, store))?;
    etcd_client_chooses_no_provider(workspace)?;
    let folder = workspace.target().join("tls-choices");
    write_service(workspace, &folder).map_err(Failure::because("write the service"))?;
    let redis = Redis::start(workspace, &folder)?;
    let plain = format!("redis://127.0.0.1:{}?first_use=grant", redis.ports[0]);
    let encrypted = format!("rediss://127.0.0.1:{}?first_use=grant&ca=certificate.pem", redis.ports[1]);
    let service = |url: &str| {
        let mut service = Command::new(folder.join("target/debug/service"));
        service.current_dir(&folder).env("HA_URL", url);
        service
    };
    for (feature, absent) in CHOICES {
        let cargo = |words: &[&str]| {
            let mut cargo = workspace.cargo(words);
            cargo
                .current_dir(&folder)
                .env("CARGO_TARGET_DIR", folder.join("target"))
                .args(["--features", feature]);
            cargo
        };
        let tree = command::capture(&mut cargo(&["tree", "--prefix=none", "--format={p}"]))?;
        if let Some(name) =
            tree.lines().filter_map(|line| line.split(' ').next()).find(|it| absent.contains(it))
        {
            return Err(Failure::new(format!("the build with the choice `{feature}` has the crate {name}")));
        }
        command::run(&mut cargo(&["build"]))?;
        command::run(&mut service(&plain))?;
        match feature {
            "none" => {
                refuses(&mut service(&encrypted), "this build has no TLS")?;
                refuses(&mut service(&postgres_that_offers_tls()?), "but this build has none")?;
            }
            _ => command::run(&mut service(&encrypted))?,
        }
    }
    refuses(service(&encrypted).env("NO_PROVIDER", "1"), "rustls has no default provider")?;
    Ok(Verdict::Passed)
}

fn has_tls_by_default(workspace: &Workspace, store: &str) -> Result<(), Failure> {
    let package = format!("ha-backend-{store}");
    if !has_aws_lc(workspace, &["--package", &package])? {
        return Err(Failure::new(format!("{package} has no TLS with its default features")));
    }
    Ok(())
}

/// Returns the URL of a mock of PostgreSQL that offers TLS to one client.
fn postgres_that_offers_tls() -> Result<String, Failure> {
    let listener = TcpListener::bind("127.0.0.1:0").map_err(Failure::because("listen"))?;
    let port = listener.local_addr().map_err(Failure::because("listen"))?.port();
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept()?;
        stream.read_exact(&mut [0; 8])?;
        stream.write_all(b"S")
    });
    // Linux routes this address to loopback, but the backend takes it for another host.
    Ok(format!("postgres://service@0.0.0.0:{port}/service"))
}

fn etcd_client_chooses_no_provider(workspace: &Workspace) -> Result<(), Failure> {
    if has_aws_lc(workspace, &["--package=ha-toolkit", "--features=etcd-client,tls-ring"])? {
        return Err(Failure::new("the feature `etcd-client` brings aws-lc-rs"));
    }
    Ok(())
}

fn has_aws_lc(workspace: &Workspace, selection: &[&str]) -> Result<bool, Failure> {
    let tree = command::capture(workspace.cargo(["tree", "--edges=normal"]).args(selection))?;
    Ok(tree.contains("aws-lc-rs"))
}

fn write_service(workspace: &Workspace, folder: &Path) -> Result<(), Box<dyn std::error::Error>> {
    let manifest = format!("{MANIFEST}path = {:?}\n", workspace.root().join("ha-toolkit"));
    create_directory(&folder.join("src")).map_err(|failure| failure.to_string())?;
    fs::write(folder.join("Cargo.toml"), manifest)?;
    fs::write(folder.join("src/main.rs"), PROGRAM)?;
    fs::copy(workspace.root().join("Cargo.lock"), folder.join("Cargo.lock"))?;
    Ok(())
}

fn refuses(program: &mut Command, words: &str) -> Result<(), Failure> {
    let output = program.output().map_err(Failure::because(format!("start {program:?}")))?;
    let said = String::from_utf8_lossy(&output.stderr);
    if output.status.success() || !said.contains(words) {
        return Err(Failure::new(format!("{program:?} should fail with {words:?}, and said {said:?}")));
    }
    Ok(())
}

/// A server with a plain port and a port for TLS.
struct Redis {
    process: Child,
    ports: [u16; 2],
}

impl Redis {
    fn start(workspace: &Workspace, folder: &Path) -> Result<Self, Failure> {
        let request = "req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out certificate.pem -subj /CN=test \
                       -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
        command::capture(
            Command::new(setup::tool(workspace, "openssl")?).current_dir(folder).args(request.split(' ')),
        )?;
        let free = || TcpListener::bind("127.0.0.1:0").and_then(|it| Ok((it.local_addr()?.port(), it)));
        let (plain, encrypted) =
            free().and_then(|one| Ok((one, free()?))).map_err(Failure::because("find free ports"))?;
        let ports = [plain.0, encrypted.0];
        drop((plain, encrypted));
        let flags = format!(
            "--bind 127.0.0.1 --port {} --tls-port {} --tls-cert-file certificate.pem --tls-key-file key.pem --tls-auth-clients no",
            ports[0], ports[1]
        );
        let mut server = Command::new(setup::tool(workspace, "redis-server")?);
        server.current_dir(folder).args(flags.split(' ')).stdout(Stdio::null());
        let redis = Self { process: server.spawn().map_err(Failure::because("start Redis"))?, ports };
        for _ in (0..100).take_while(|_| TcpStream::connect(("127.0.0.1", ports[0])).is_err()) {
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(redis)
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
