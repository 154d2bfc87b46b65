//! A store with the routines of format 1 gets the present ones.
//!
//! Plain calls of the procedures stand for the processes of that format.

use std::sync::Arc;

use ha_backend_postgres::PostgresBackend;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Test, need};
use ha_core::ErrorKind::{Incompatible, Unavailable};
use ha_core::runtime::TokioRuntime;
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, SimpleQueryMessage};

use crate::failover::{grant, is_noticed};
use crate::opening::refused;
use crate::restore::{TAKE_SNAPSHOT, USE_SNAPSHOT, archive, from_outside};
use crate::server::{client, config, sql};
use crate::sessions::complete;
use crate::site::{node, session, start, take, write};
use crate::transactions::jobs;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("upgrade", run:
    a_running_process_is_cut_off_and_an_open_transaction_goes_on,
    an_upgraded_store_equals_a_new_one,
    a_role_with_few_rights_keeps_them_and_works_after_the_script,
    an_owner_without_rights_on_the_database_upgrades,
    an_upgrade_that_is_held_up_or_cut_off_is_done_again,
    a_template_from_before_the_upgrade_begins_a_generation,
    a_dump_from_before_the_upgrade_replaces_the_upgraded_store,
);

fn install_format_1(server: Postgres) -> Postgres {
    sql(&server, &format!("set role app; {}", include_str!("../support/format_1.sql")));
    server
}

/// A session of format 1.
struct Earlier {
    database: Client,
    id: usize,
    generation: i64,
}

impl Earlier {
    async fn open(url: &str, id: usize) -> Self {
        let mut session = Self { database: client(url).await, id, generation: 0 };
        session.generation = session.call("open", &format!("{id}, 'node', 600000000")).await.unwrap()[2];
        session
    }

    /// Returns the numbers of the answer.
    async fn call(&self, procedure: &str, arguments: &str) -> Result<Vec<i64>, tokio_postgres::Error> {
        let Self { database, id, generation } = self;
        let session = if procedure == "open" { "null".to_owned() } else { id.to_string() };
        let caller = format!("row(ha.place('faults'), {session}, {generation}, 0, 1000000, 1, {id}, '{{}}')");
        let messages =
            database.simple_query(&format!("call ha.{procedure}({caller}, {arguments}, null, null)")).await?;
        let numbers = messages.iter().find_map(|message| match message {
            SimpleQueryMessage::Row(row) => row.get(0),
            _ => None,
        });
        Ok(numbers.unwrap().trim_matches(['{', '}']).split(',').map(|it| it.parse().unwrap()).collect())
    }

    /// Gets the grant with this `number`, in the generation that it began in and without a hold.
    async fn take(&self, number: usize) {
        let (place, name) = ("array[ha.place('faults', 'things')]", format!("{}-{number}", self.id));
        let arguments = format!(
            "0, {place}, '{{1}}', '{{{number}}}', '{{t}}', '{{1}}', '{{0}}', '{{1}}', '{{O}}', {place}, '{{{name}}}', \
             '{{0}}', '{{v}}', '{{}}', '{{}}', '{{}}', '{{}}', '{{}}', '{{}}'"
        );
        let numbers = self.call("commit", &arguments).await.unwrap();
        assert!(
            matches!(numbers[..], [0, 0, generation, _, 0, _, _, 0] if generation == self.generation),
            "{numbers:?}"
        );
    }
}

async fn needs_upgrade(url: &str) -> bool {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    PostgresBackend::new(config(url)).examine(runtime).await.unwrap().needs_upgrade
}

async fn a_running_process_is_cut_off_and_an_open_transaction_goes_on() {
    let server = install_format_1(start(&[]));
    let (url, database) = (format!("{}?timeout=20s", server.url()), client(&server.url()).await);
    let earlier = Earlier::open(&server.url(), 1).await;
    earlier.take(1).await;
    database.batch_execute("begin; select ha.add('faults', 'jobs', 'before', '1')").await.unwrap();
    assert!(needs_upgrade(&url).await);
    let (first, _, _) = tokio::join!(session(&url), session(&url), session(&url));
    assert_eq!(first.renew().await.unwrap().lineage.hold_until(), None);
    // Its grant stays until its session runs out.
    let refusal = earlier.call("renew", "0, 0").await.unwrap_err();
    assert_eq!(refusal.code(), Some(&SqlState::UNDEFINED_FUNCTION));
    assert!(!first.commit(take("1-1")).await.unwrap().is_committed());
    database.batch_execute("select ha.add('faults', 'jobs', 'after', '2'); commit; begin").await.unwrap();
    let worker = node(&url, "worker", LONG).await;
    let claims = jobs(&worker).next(2).await.unwrap();
    assert_eq!([claims[0].id(), claims[1].id()], ["before", "after"]);
    assert!(complete(&database, &claims[1], "1").await && !complete(&database, &claims[1], "1").await);
}

async fn an_upgraded_store_equals_a_new_one() {
    let server = install_format_1(start(&[]));
    let definitions = "select string_agg(line, E'\\f' order by line) from ( \
        select pg_get_functiondef(oid) || proacl::text from pg_proc where pronamespace = 'ha'::regnamespace \
        union all select concat(relname, pg_get_viewdef(c.oid), attname, atttypid::regtype) \
        from pg_class c join pg_attribute on attrelid = c.oid where relnamespace = 'ha'::regnamespace) all_ (line)";
    session(&server.url()).await;
    let (upgraded, script) = (sql(&server, definitions), config(&server.url()).upgrade_sql());
    sql(&server, &script);
    assert_eq!(sql(&server, definitions), upgraded, "a second upgrade changes nothing");
    sql(&server, "drop schema ha cascade");
    session(&server.url()).await;
    // It also keeps the helpers of the earlier format.
    for definition in sql(&server, definitions).split('\x0c') {
        assert!(upgraded.split('\x0c').any(|it| it == definition), "the upgrade lacks {definition}");
    }
    sql(&server, "create or replace function ha.formats() returns int[] return array[1, 2, 3, 4, 5, 6, 7]");
    let refused = client(&server.url()).await.batch_execute(&script).await.unwrap_err();
    assert!(format!("{refused:?}").contains("later release"), "{refused:?}");
}

async fn a_role_with_few_rights_keeps_them_and_works_after_the_script() {
    let server = install_format_1(start(&[]));
    let [url, of_shop] = ["guest", "shop"].map(|role| format!("postgres://{role}@{}/app", server.address()));
    sql(&server, &format!("create role guest login; {}", config(&url).grants_sql("guest")));
    sql(
        &server,
        "create role shop login; grant usage on schema ha to shop; grant execute on function ha.add to shop; \
         create function place_order() returns void begin atomic select ha.add('faults', 'jobs', 'bound', '1'); end",
    );
    Earlier::open(&url, 1).await.take(1).await;
    refused(&url, Incompatible, "hactl postgres-schema --upgrade").await;
    refused(&format!("{}?migrate=no", server.url()), Incompatible, "migrate=no").await;
    // The superuser runs it.
    sql(&server, &config(&url).upgrade_sql());
    write(&*session(&url).await, take("c")).await;
    let adding = "select place_order(), ha.add('faults', 'jobs', 'urgent', '1', priority => 1)";
    client(&of_shop).await.batch_execute(adding).await.unwrap();
    let routines = |condition: &str| {
        let of_store = "from pg_proc where pronamespace = 'ha'::regnamespace";
        sql(&server, &format!("select string_agg(proname, ' ' order by proname) {of_store} and {condition}"))
    };
    assert_eq!(routines("has_function_privilege('shop', oid, 'execute')"), "add add_of_format_1");
    assert_eq!(routines("proowner <> 'app'::regrole"), "");
}

async fn an_owner_without_rights_on_the_database_upgrades() {
    let server = start(&[]);
    let role = "create role keeper login; create schema ha authorization keeper; set role keeper";
    sql(
        &server,
        &format!(
            "revoke all on database app from public; {role}; {}",
            include_str!("../support/format_1.sql")
        ),
    );
    sql(&server, "grant connect on database app to keeper");
    session(&format!("postgres://keeper@{}/app", server.address())).await;
    assert_eq!(sql(&server, "select ha.formats()"), "{4,5,6}");
}

async fn an_upgrade_that_is_held_up_or_cut_off_is_done_again() {
    let server = install_format_1(start(&[]));
    let (url, other) = (server.url(), client(&server.url()).await);
    let earlier = Earlier::open(&url, 1).await;
    other.batch_execute("begin; table ha.trusted").await.unwrap();
    refused(&url, Unavailable, "upgrade the store").await;
    earlier.take(1).await;
    other.batch_execute(&config(&url).upgrade_sql()).await.unwrap();
    sql(&server, "checkpoint");
    server.crash();
    server.launch();
    assert!(needs_upgrade(&url).await);
    Earlier { database: client(&url).await, ..earlier }.call("renew", "0, 0").await.unwrap();
    session(&url).await;
    assert!(!needs_upgrade(&url).await);
    assert_eq!(sql(&server, "select count(*) from ha.entry where name = '1-1'"), "1");
}

async fn a_template_from_before_the_upgrade_begins_a_generation() {
    let server = install_format_1(start(&[]));
    Earlier::open(&server.url(), 1).await.call("end_session", "1").await.unwrap();
    // The hold lasts for the longest ttl that the namespace has seen.
    sql(&server, "update ha.namespace set longest = '0'");
    from_outside(&server, TAKE_SNAPSHOT).await;
    let (lost, was_held) = grant(&server, "lost").await;
    assert!(!was_held, "the upgrade has held a grant back");
    from_outside(&server, USE_SNAPSHOT).await;
    is_noticed(&server, "lost", &lost).await;
}

async fn a_dump_from_before_the_upgrade_replaces_the_upgraded_store() {
    let server = install_format_1(need(Postgres::start(Postgres::OLDEST, &[])));
    archive(&server, "pg_dump", &["--format=custom", "--file"]);
    let (lost, _) = grant(&server, "lost").await;
    // The dump does not know the later routines, so `--clean` could not drop the schema.
    sql(&server, "drop schema ha cascade");
    archive(&server, "pg_restore", &["--single-transaction"]);
    assert!(needs_upgrade(&server.url()).await);
    is_noticed(&server, "lost", &lost).await;
    assert!(!needs_upgrade(&server.url()).await);
}
