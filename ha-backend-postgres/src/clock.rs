//! The wall clock of the server. The time of the server's start identifies it, so a failover or a
//! restart begins another clock.

use std::time::Duration;

use ha_core::Error;
use ha_core::spi::ClockReading;

use crate::error::malformed;
use crate::schema::on_primary;
use crate::session::SessionInner;

const OPERATION: &str = "read the store's clock";
const QUERY: &str = "select \
    (extract(epoch from pg_catalog.pg_postmaster_start_time()) * 1000000)::int8, \
    (extract(epoch from pg_catalog.clock_timestamp()) * 1000000)::int8";

pub(crate) async fn read(session: &SessionInner) -> Result<ClockReading, Error> {
    session.context.retry(OPERATION, || attempt(session)).await
}

async fn attempt(session: &SessionInner) -> Result<ClockReading, Error> {
    let checkout = session.check_out(OPERATION).await?;
    // A standby has another clock.
    let query = format!("/* read the clock */ {}", session.in_schema(&on_primary(QUERY)));
    let query = checkout.connection().client.query_typed_one(&query, &[]);
    let row = checkout.connection().answer(OPERATION, session.config().timeout, query).await?;
    checkout.give_back();
    let micros = |column: usize| u64::try_from(row.try_get::<_, i64>(column).ok()?).ok();
    let no_times = || malformed(OPERATION, "it has no times");
    let started = micros(0).ok_or_else(no_times)?;
    let now = micros(1).ok_or_else(no_times)?;
    Ok(ClockReading::new(
        started.to_be_bytes().to_vec(),
        Duration::from_micros(now),
        Duration::from_micros(1),
    ))
}
