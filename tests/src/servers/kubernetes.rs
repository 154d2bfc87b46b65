//! Starts a `kube-apiserver` with its etcd. There is no kubelet or controller, so no pod runs.

use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;

use super::etcd::Etcd;
use super::launch::host::{self, Hosted};
use super::{Address, Authority, Folder, Host, Program};
use crate::harness::Missing;

const PORT: u16 = 6443;

/// A running API server, which authorizes by RBAC. It is killed when this is dropped.
#[derive(Debug)]
pub struct Kubernetes {
    host: Host,
    address: SocketAddr,
    authority: Authority,
    kubectl: Program,
    administrator: PathBuf,
    etcd: Etcd,
    folder: Folder,
}

impl Kubernetes {
    /// Starts the server, and waits until it is ready.
    ///
    /// # Errors
    /// [`Missing`], if `kube-apiserver`, `kubectl`, etcd 3.5 or openssl is not on this machine.
    pub fn start() -> Result<Self, Missing> {
        let (program, kubectl) = (Program::find("kube-apiserver")?, Program::find("kubectl")?);
        let (etcd, authority) = (Etcd::builder().program("etcd-3.5").start()?, Authority::new()?);
        let (folder, address) = (Folder::new("kubernetes"), Address::free(&[PORT]).port(PORT));
        let (ip, token) = (address.ip(), format!("secret-{}-{address}", std::process::id()));
        let server = authority.certify("server", &format!("IP:{ip}"));
        let tokens = authority.write("tokens.csv", &format!("{token},admin,1,system:masters\n"));
        let (certificate, key) = (server.certificate.display(), server.key.display());
        let arguments = [
            format!("--etcd-servers={}", etcd.member(0).url()),
            format!("--bind-address={ip}"),
            format!("--advertise-address={ip}"),
            format!("--external-hostname={ip}"),
            format!("--secure-port={PORT}"),
            format!("--tls-cert-file={certificate}"),
            format!("--tls-private-key-file={key}"),
            format!("--token-auth-file={}", tokens.display()),
            format!("--service-account-key-file={key}"),
            format!("--service-account-signing-key-file={key}"),
            format!("--service-account-issuer=https://{address}"),
            "--service-cluster-ip-range=127.21.0.0/24".to_owned(),
            "--endpoint-reconciler-type=none".to_owned(),
            "--authorization-mode=RBAC".to_owned(),
            "--anonymous-auth=false".to_owned(),
            "--profiling=false".to_owned(),
        ];
        let host = Host::new(&folder, "kube-apiserver".to_owned(), &program, arguments.into());
        let mut cluster =
            Self { host, address, authority, kubectl, administrator: PathBuf::new(), etcd, folder };
        cluster.administrator = cluster.kubeconfig("admin", "default", &format!("token: {token}"));
        cluster.start_and_wait();
        Ok(cluster)
    }

    /// The address that the server listens on.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The process of the API server.
    #[must_use]
    pub fn server(&self) -> &Host {
        &self.host
    }

    /// The store of the API server.
    #[must_use]
    pub fn etcd(&self) -> &Etcd {
        &self.etcd
    }

    /// The file with the certificate that signed the server's.
    #[must_use]
    pub fn authority(&self) -> PathBuf {
        self.authority.certificate()
    }

    /// The kubeconfig of an administrator.
    #[must_use]
    pub fn administrator(&self) -> &Path {
        &self.administrator
    }

    /// Writes the kubeconfig of an administrator who connects through `proxy`.
    #[must_use]
    pub fn administrator_via(&self, proxy: SocketAddr) -> PathBuf {
        let server = format!("'https://{proxy}', tls-server-name: '{}'", self.address.ip());
        let text = std::fs::read_to_string(&self.administrator).unwrap();
        let text = text.replace(&format!("'https://{}'", self.address), &server);
        self.authority.write(&format!("admin-{}.yaml", proxy.ip()), &text)
    }

    /// Writes the kubeconfig `name`. `user` is one line of YAML, such as `token: abc`.
    #[must_use]
    pub fn kubeconfig(&self, name: &str, namespace: &str, user: &str) -> PathBuf {
        let text = format!(
            "apiVersion: v1\nkind: Config\ncurrent-context: test\n\
             clusters: [{{name: test, cluster: {{server: 'https://{}', certificate-authority: '{}'}}}}]\n\
             contexts: [{{name: test, context: {{cluster: test, user: test, namespace: {namespace}}}}}]\n\
             users:\n- name: test\n  user:\n    {user}\n",
            self.address,
            self.authority().display(),
        );
        self.authority.write(&format!("{name}.yaml"), &text)
    }

    /// Runs `kubectl` as an administrator, with the words of `line`. Returns its output.
    ///
    /// # Panics
    /// If it fails.
    pub fn kubectl(&self, line: &str) -> String {
        self.try_kubectl(line).unwrap_or_else(|error| panic!("kubectl {line}: {error}"))
    }

    /// Creates `namespace`, and applies the `manifest` in it.
    pub fn install(&self, namespace: &str, manifest: &str) {
        self.kubectl(&format!("create namespace {namespace}"));
        self.apply(namespace, manifest);
    }

    /// Applies the `manifest` in `namespace`.
    pub fn apply(&self, namespace: &str, manifest: &str) {
        let file = self.authority.write(&format!("manifest-{namespace}.yaml"), manifest);
        self.kubectl(&format!("apply --namespace {namespace} --filename {}", file.display()));
    }

    fn try_kubectl(&self, line: &str) -> Result<String, String> {
        let mut kubectl = Command::new(self.kubectl.path());
        kubectl.arg("--kubeconfig").arg(&self.administrator).arg("--cache-dir").arg(self.folder.path());
        let output = kubectl.args(line.split(' ')).output().map_err(|error| error.to_string())?;
        let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }
}

impl Hosted for Kubernetes {
    fn host(&self) -> &Host {
        &self.host
    }

    fn serves(&self) -> bool {
        TcpStream::connect(self.address).is_ok()
            && self.try_kubectl("get --raw /readyz").is_ok()
            && self.try_kubectl("get --raw /api/v1/namespaces/default").is_ok()
    }
}

impl Drop for Kubernetes {
    fn drop(&mut self) {
        host::end([&*self]);
    }
}
