//! An order and its invoice, each in one transaction with the work-set that connects them.
//!
//! Run it with `cargo run -p ha-backend-postgres --example once -- postgres://app@localhost/shop`.
//! A service imports the same names from `ha`.

use std::sync::Arc;

use ha_backend_postgres::{PostgresBackend, PostgresConfig};
use ha_core::work_set::Claim;
use ha_core::{Coordinator, with_causes};
use tokio_postgres::{Client, NoTls};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main]
async fn main() -> Result<()> {
    run(&std::env::args().nth(1).ok_or("give a postgres:// URL")?).await
}

pub(crate) async fn run(url: &str) -> Result<()> {
    let store = PostgresBackend::new(PostgresConfig::from_url(&url.parse()?)?);
    let node = Coordinator::builder(Arc::new(store)).namespace("shop").node("box-1").connect().await?;
    let (mut database, connection) = tokio_postgres::connect(url, NoTls).await?;
    tokio::spawn(connection);
    let tables = "create table if not exists orders (id serial primary key, cents int not null);
                  create table if not exists invoices (order_id int not null)";
    database.batch_execute(tables).await?;

    // The order and its item exist together, or not at all.
    let placing = database.transaction().await?;
    let order: i32 =
        placing.query_one("insert into orders (cents) values (1900) returning id", &[]).await?.get(0);
    placing.execute("select ha.add('shop', 'billing', $1::int::text, to_jsonb($1))", &[&order]).await?;
    placing.commit().await?;

    // A worker does this in a loop, on any machine.
    for claim in node.work_set::<i32>("billing")?.next(10).await? {
        match bill(&mut database, &claim).await {
            Ok(()) => drop(claim.complete(&()).await?),
            Err(error) => drop(claim.fail(with_causes(error)).await?),
        }
    }
    node.shutdown(std::time::Duration::from_secs(5)).await?;
    Ok(())
}

async fn bill(database: &mut Client, claim: &Claim<i32>) -> Result<()> {
    let (billing, fence) = (database.transaction().await?, claim.to_fence().to_string());
    // It is false if an earlier worker has written the invoice, and died before `complete`.
    if billing.query_one("select ha.complete('shop', $1)", &[&fence]).await?.get(0) {
        billing.execute("insert into invoices values ($1)", &[claim.item()]).await?;
    }
    Ok(billing.commit().await?)
}
