//! What an operator does to a cluster.

use std::io::Write as _;
use std::process::{Command, Stdio};

use ha_backend_etcd::client::grpc::Method;
use ha_backend_etcd::client::messages::{Done, PutRequest, RangeRequest};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Program, need};

use super::bare::ask;

/// Runs `etcdctl` with these arguments, and gives it what it asks for. What it prints.
pub(crate) fn etcdctl(arguments: &[&str], asked_for: &str) -> String {
    let program = need(Program::find("etcdctl"));
    let mut command = Command::new(program.path());
    command.env("ETCDCTL_API", "3").args(arguments);
    let mut running =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    running.stdin.take().unwrap().write_all(asked_for.as_bytes()).unwrap();
    let output = running.wait_with_output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// An operator of a cluster.
pub(crate) struct Operator {
    members: String,
    /// Once authentication is on.
    login: Option<&'static str>,
}

/// Who may do everything, with the password.
pub(crate) const ROOT: &str = "root:secret-of-root";

impl Operator {
    pub(crate) fn new(etcd: &Etcd) -> Self {
        Self { members: format!("--endpoints={}", etcd.urls().join(",")), login: None }
    }

    /// Logs in with each command.
    pub(crate) fn root(etcd: &Etcd) -> Self {
        Self { login: Some(ROOT), ..Self::new(etcd) }
    }

    /// Runs a command, such as `alarm list`.
    pub(crate) fn does(&self, command: &str) -> String {
        self.answers(command, "")
    }

    fn answers(&self, command: &str, asked_for: &str) -> String {
        let login = self.login.map(|login| format!("--user={login}"));
        let mut arguments = vec![self.members.as_str()];
        arguments.extend(login.as_deref());
        arguments.extend(command.split(' '));
        etcdctl(&arguments, asked_for)
    }

    /// Gives a user another password.
    pub(crate) fn changes_password(&self, user: &str, password: &str) {
        self.answers(&format!("user passwd {user} --interactive=false"), &format!("{password}\n"));
    }
}

/// Turns authentication on, with a user `app` that may use what is below `/ha`.
pub(crate) fn protect(etcd: &Etcd) {
    let operator = Operator::new(etcd);
    operator.does(&format!("user add {ROOT}"));
    operator.does("role add root");
    operator.does("user grant-role root root");
    operator.does("user add app:secret-of-app");
    operator.does("role add app");
    operator.does("role grant-permission app --prefix=true readwrite /ha/");
    operator.does("user grant-role app app");
    operator.does("auth enable");
}

/// Puts a value that no test reads.
pub(crate) fn put(key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> PutRequest {
    PutRequest { key: key.into(), value: value.into(), ..PutRequest::default() }
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct CompactionRequest {
    #[prost(int64, tag = "1")]
    revision: i64,
}

impl Method for CompactionRequest {
    type Answer = Done;
    const PATH: &'static str = "/etcdserverpb.KV/Compact";
}

/// Compacts all history up to now.
pub(crate) async fn compact(etcd: &Etcd) {
    let now = ask(etcd, RangeRequest { key: b"now".into(), ..RangeRequest::default() }).await;
    ask(etcd, CompactionRequest { revision: now.header.unwrap().revision }).await;
}
