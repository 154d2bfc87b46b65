//! Runs test platforms for `tests/browser`. The tests control this program over HTTP.
//!
//! It prints its address, and exits when its standard input is closed. `POST /` starts a [`Scene`]
//! with its own store and console. `POST /<number>` runs one of the scene's [`Step`]s.
#![expect(clippy::print_stdout, reason = "the tests read the address from there")]

mod clock;
mod scene;
mod store;
mod task;

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::Mutex;

use scene::{Scene, Setup, Step};

type Scenes = Arc<Mutex<Vec<Option<Scene>>>>;
type Reply = Result<Json<Value>, (StatusCode, String)>;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let (listener, scenes) = (TcpListener::bind("127.0.0.1:0").await?, Scenes::default());
    println!("http://{}", listener.local_addr()?);
    let routes = Router::new().route("/", post(start)).route("/{scene}", post(play).delete(end));
    tokio::spawn(axum::serve(listener, routes.with_state(Arc::clone(&scenes))).into_future());
    tokio::task::spawn_blocking(|| std::io::stdin().lines().count()).await?;
    scenes.lock().await.clear();
    Ok(())
}

async fn start(State(scenes): State<Scenes>, Json(setup): Json<Setup>) -> Reply {
    let scene = Box::pin(Scene::start(setup)).await.map_err(failed)?;
    let mut scenes = scenes.lock().await;
    let reply = json!({ "number": scenes.len(), "url": scene.url, "store": scene.store_url() });
    scenes.push(Some(scene));
    Ok(Json(reply))
}

async fn play(State(scenes): State<Scenes>, Path(number): Path<usize>, Json(step): Json<Step>) -> Reply {
    let mut scenes = scenes.lock().await;
    let scene = scenes.get_mut(number).and_then(Option::as_mut).ok_or_else(|| failed("no such scene"))?;
    Box::pin(scene.play(step)).await.map(Json).map_err(failed)
}

async fn end(State(scenes): State<Scenes>, Path(number): Path<usize>) -> Reply {
    let scene = scenes.lock().await.get_mut(number).and_then(Option::take);
    scene.ok_or_else(|| failed("no such scene"))?.end().await;
    Ok(Json(Value::Null))
}

fn failed(error: impl std::fmt::Debug) -> (StatusCode, String) {
    (StatusCode::INTERNAL_SERVER_ERROR, format!("{error:?}"))
}
