//! Daemons with one defect each, which the checker must detect.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, anyhow};
use axum::Router;
use axum::extract::Path;
use axum::http::StatusCode;
use axum::routing::get;
use ha::work_set::{Failure, Item, WorkSet};
use ha_examples::daemons::workflows::{Engine, Step};
use ha_examples::service::{self, Service};
use ha_examples::sql;
use serde_json::json;

pub(crate) fn main(name: &str, flags: Vec<String>) -> ExitCode {
    match name {
        "two-steps" => service::main("workflows", flags, completes_and_then_adds),
        "starts-anew" => service::main("workflows", flags, starts_anew_after_a_crash),
        _ => service::main("files", flags, serves_at_once),
    }
}

fn failed(failure: &Failure) -> anyhow::Error {
    anyhow!("{}", failure.reason())
}

/// Completes a step in one request, and would add the next steps in another. It dies in between.
async fn completes_and_then_adds(service: Service) -> Result<()> {
    let (engine, steps) = (Engine::new(&service)?, service.node.work_set::<Step>("workflows")?);
    let work = async {
        loop {
            let claim = steps.next(1).await?.remove(0);
            if let Some(progress) = engine.advance(claim.item()).await.map_err(|it| failed(&it))? {
                drop(claim.complete(&progress.has_succeeded).await?);
                std::process::abort();
            }
            drop(claim.retry_after(Duration::from_millis(100), "it runs").await?);
        }
    };
    service.serve(engine.routes()?, None, work).await
}

/// Dies while holding a step. If it finds a dead engine's step, it also restarts that run.
async fn starts_anew_after_a_crash(service: Service) -> Result<()> {
    let (engine, steps): (_, WorkSet<Step>) = (Engine::new(&service)?, service.node.work_set("workflows")?);
    let work = async {
        let claim = steps.next(1).await?.remove(0);
        engine.advance(claim.item()).await.map_err(|it| failed(&it))?;
        if claim.abandonments() > 0 {
            let mut again = json!(claim.item());
            again["run"]["id"] = json!("again");
            drop(steps.add_all([Item::new("@relay@again", serde_json::from_value(again)?)]).await?);
        }
        std::process::abort()
    };
    service.serve(engine.routes()?, None, work).await
}

/// Serves the blobs that it has as soon as it leads.
async fn serves_at_once(service: Service) -> Result<()> {
    let (election, database) = (service.election("files")?, service.database.clone());
    let leading = election.leading();
    let download = async move |Path(name): Path<String>| {
        leading.grant().ok_or(StatusCode::SERVICE_UNAVAILABLE)?;
        let row = database.first(sql!("SELECT blob FROM files WHERE name = $1", &name)).await.unwrap();
        std::fs::read(format!("files/{}", row.unwrap().text(0))).or(Err(StatusCode::NOT_FOUND))
    };
    let work = async { Ok(election.run(|_| std::future::pending()).await?) };
    service.serve(Router::new().route("/files/{name}", get(download)), None, work).await
}
