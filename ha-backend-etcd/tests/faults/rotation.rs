//! Passwords that change while a node runs.

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::rotation::Account;
use ha_conformance::servers::testbed;

use super::operator::{Operator, protect};
use super::url::{open, with_client};
use super::{Test, site};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("rotation", testbed::run:
    a_node_follows_its_password_file,
    a_broken_function_costs_no_session_and_is_named_at_connect,
);

const FIRST: &str = "secret-of-app";

fn protected() -> (Etcd, Account) {
    let etcd = site::start(Etcd::builder().argument("--bcrypt-cost=4"));
    protect(&etcd);
    let url = site::url(&etcd).replace("etcd://", "etcd://app@");
    (etcd, Account::new(&with_client(&url), FIRST, open))
}

async fn a_node_follows_its_password_file() {
    let (etcd, account) = protected();
    account.follow_a_file(site::TTL, |new| Operator::root(&etcd).changes_password("app", new)).await;
}

async fn a_broken_function_costs_no_session_and_is_named_at_connect() {
    let (etcd, account) = protected();
    // Setting the same password again ends the user's tokens.
    let outlast = account.outlast_a_broken_function(|| Operator::root(&etcd).changes_password("app", FIRST));
    tokio::join!(outlast, account.name_a_broken_function());
}
