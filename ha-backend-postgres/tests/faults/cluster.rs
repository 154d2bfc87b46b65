//! A primary and standbys with replication slots, as a failover manager runs them.

use ha_conformance::servers::Proxy;
use ha_conformance::servers::postgres::Postgres;

use crate::server::{client, sql};
use crate::site::{start, until};

/// With these, a silent link is given up within the time of a test, and replay cancels no query.
const SETTINGS: [&str; 5] = [
    "max_standby_archive_delay = -1",
    "max_standby_streaming_delay = -1",
    "wal_sender_timeout = 4s",
    "wal_receiver_timeout = 4s",
    "wal_retrieve_retry_interval = 200ms",
];

/// A server, and the link over which it follows a primary.
pub(crate) struct Member {
    pub(crate) name: &'static str,
    pub(crate) server: Postgres,
    pub(crate) link: Proxy,
}

impl Member {
    /// A new primary.
    pub(crate) fn start(name: &'static str) -> Self {
        let server = start(&SETTINGS);
        Self { name, link: Proxy::start(server.address()), server }
    }

    pub(crate) async fn standby_of(name: &'static str, primary: &Self) -> Self {
        let member = Self::start(name);
        member.follow(primary).await;
        member
    }

    /// Replaces its data by a copy of `primary`, and streams from that with a slot of its name.
    pub(crate) async fn follow(&self, primary: &Self) {
        self.follow_as(self.name, primary).await;
    }

    /// The same, under the `application_name` of another program.
    pub(crate) async fn follow_as(&self, application: &str, primary: &Self) {
        let name = self.name;
        self.server.crash();
        self.link.lead_to(primary.server.address());
        self.link.reset();
        self.link.heal();
        let create = format!("select pg_create_physical_replication_slot('{name}', true)");
        sql(
            &primary.server,
            &format!(
                "{create} where not exists (select from pg_replication_slots where slot_name = '{name}')"
            ),
        );
        let backup = client(&format!("postgres://postgres@{}/app", primary.server.address())).await;
        backup.batch_execute("select pg_backup_start('', true)").await.unwrap();
        self.server.replace_data(&primary.server);
        let label = backup.query_one("select labelfile from pg_backup_stop(false)", &[]).await.unwrap();
        self.server.write("backup_label", label.get::<_, &str>(0).as_bytes());
        self.server.write("standby.signal", b"");
        let (host, port) = (self.link.address().ip(), self.link.address().port());
        self.server.configure(&[
            &format!(
                "primary_conninfo = 'host={host} port={port} user=postgres application_name={application}'"
            ),
            &format!("primary_slot_name = '{name}'"),
            "synchronous_standby_names = ''",
        ]);
        self.server.launch();
        until(&self.server, "exists (select from pg_stat_wal_receiver where status = 'streaming')").await;
    }

    /// Waits until it has all that `primary` has written.
    pub(crate) async fn catch_up(&self, primary: &Self) {
        let position = sql(&primary.server, "select pg_current_wal_flush_lsn()");
        until(&self.server, &format!("pg_last_wal_replay_lsn() >= '{position}'")).await;
    }

    pub(crate) async fn promote(&self) {
        assert_eq!(sql(&self.server, "select pg_promote(false)"), "t");
        until(&self.server, "not pg_is_in_recovery()").await;
    }

    pub(crate) async fn set(&self, setting: &str, value: &str) {
        self.server.configure(&[&format!("{setting} = '{value}'")]);
        sql(&self.server, "select pg_reload_conf()");
        until(&self.server, &format!("current_setting('{setting}') = '{value}'")).await;
    }

    /// Waits until the store on this primary has these `members`, and no change is under way.
    pub(crate) async fn until_members(&self, members: &str) {
        let named = "regexp_replace(array_to_string(members, ' '), '[?][0-9A-F]+', '?')";
        until(&self.server, &format!("{named} = '{members}' and earlier = '{{}}' from ha.replication")).await;
    }
}

/// The plain URL of these members.
pub(crate) fn url_of<'a>(members: impl IntoIterator<Item = &'a Member>) -> String {
    let hosts = Vec::from_iter(members.into_iter().map(|member| member.server.address().to_string()));
    format!("postgres://app@{}/app", hosts.join(","))
}

/// A primary and two asynchronous standbys.
pub(crate) async fn three() -> [Member; 3] {
    let a = Member::start("a");
    let b = Member::standby_of("b", &a).await;
    let c = Member::standby_of("c", &a).await;
    [a, b, c]
}
