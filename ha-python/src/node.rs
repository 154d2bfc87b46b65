//! Connecting, and the coordinator.

use std::path::PathBuf;
use std::time::Duration;

use futures_util::{FutureExt, stream};
use ha::config::{Scope, Secret, StoreUrl};
use ha::events::Standing;
use ha::{Config, Coordinator, Event, Heartbeat};
use pyo3::prelude::*;
use serde_json::{Value, json};

use crate::home::Home;
use crate::operation::Operation;
use crate::password;
use crate::value::{Data, Result, variant, word};

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Node {
    coordinator: Home<Coordinator>,
    heartbeat: Home<Option<Heartbeat>>,
}

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct Settings {
    /// Without it, the environment has the settings that are left out here.
    url: Option<String>,
    namespace: Option<String>,
    node: Option<String>,
    ttl: Option<Duration>,
    password: Option<String>,
    password_file: Option<PathBuf>,
    has_password_function: bool,
    renew_every: Option<Duration>,
    connect_timeout: Option<Duration>,
    capabilities: Vec<String>,
    require: Option<String>,
    crash_detection: Option<bool>,
    observer: bool,
    heartbeat: Option<Duration>,
}

impl Settings {
    fn config(self) -> Result<Config> {
        let mut config = if self.url.is_some() { Config::default() } else { Config::from_env()? };
        config.url = self.url.as_deref().map(StoreUrl::parse).transpose()?.or(config.url);
        config.namespace = self.namespace.or(config.namespace);
        config.node = self.node.or(config.node);
        config.ttl = self.ttl.or(config.ttl);
        config.renew_every = self.renew_every.or(config.renew_every);
        config.connect_timeout = self.connect_timeout.or(config.connect_timeout);
        config.crash_detection = self.crash_detection.unwrap_or(config.crash_detection);
        config.capabilities.extend(self.capabilities);
        if self.has_password_function || self.password.is_some() || self.password_file.is_some() {
            config.password = self.password.map(Secret::new);
            config.password_file = self.password_file;
        }
        if let Some(scope) = self.require {
            config.require =
                Some(variant("scope", &scope, &[Scope::Threads, Scope::Processes, Scope::Hosts])?);
        }
        Ok(config)
    }
}

/// Returns the attempt, and the requests for a password if a function supplies it.
#[pyfunction]
pub(crate) fn connect(settings: Settings) -> Result<(Operation, Option<Operation>)> {
    let (source, requests) = settings.has_password_function.then(password::source).unzip();
    let is_observer = settings.observer;
    let heartbeat = settings.heartbeat.map(Heartbeat::new).transpose()?;
    let (builder, url) = settings.config()?.into_builder()?;
    // Signals belong to the interpreter, whose forks have to die by SIGTERM.
    let builder = builder.own_signals();
    let builder = if is_observer { builder.observer() } else { builder };
    let builder = heartbeat.iter().cloned().fold(builder, ha::Builder::heartbeat);
    let builder = source.into_iter().fold(builder, ha::Builder::password_source);
    let connecting = Operation::of(async move {
        let coordinator = builder.connect_to(&url).await?;
        Ok(Node { coordinator: Home::new(coordinator), heartbeat: Home::new(heartbeat) })
    });
    Ok((connecting, requests))
}

/// Reads a duration as people write it, such as `1m30s`.
#[pyfunction]
pub(crate) fn parse_duration(text: &str) -> Result<Duration> {
    Ok(ha::setting::duration(text)?)
}

#[pyfunction]
pub(crate) fn notify_systemd(state: &str) -> Result<()> {
    Ok(ha::systemd::notify(state)?)
}

impl Node {
    pub(crate) fn get(&self) -> Result<&Coordinator> {
        self.coordinator.get()
    }
}

#[pymethods]
impl Node {
    fn name(&self) -> Result<&str> {
        Ok(self.get()?.node())
    }

    fn namespace(&self) -> Result<&str> {
        Ok(self.get()?.namespace())
    }

    fn health(&self) -> Result<Data> {
        let health = self.get()?.health();
        let session = health.session.filter(|standing| !matches!(standing, Standing::Lost(_)));
        Ok(Data(json!({
            "session": session.map(word),
            "recovering": health.recovering,
            "closing": health.closing,
            "drained": health.drained,
            "stalls": health.stalls.iter().map(stall).collect::<Vec<_>>(),
        })))
    }

    fn feed(&self) -> Result<()> {
        self.heartbeat.get()?.iter().for_each(Heartbeat::feed);
        Ok(())
    }

    /// The kind and the details of each event.
    fn events(&self) -> Result<Operation> {
        Ok(Operation::of_stream(stream::unfold(Some(self.get()?.events()), |events| async {
            let mut events = events?;
            let event = events.next().await?;
            let rest = (event != Event::Closed).then_some(events);
            Some((Ok((word(&event), Data(details(event)))), rest))
        })))
    }

    fn catch_up(&self) -> Result<Operation> {
        let coordinator = self.get()?.clone();
        Ok(Operation::of(async move { coordinator.catch_up().await }))
    }

    fn raise_token_base(&self, base: u64) -> Result<Operation> {
        let coordinator = self.get()?.clone();
        Ok(Operation::of(async move { coordinator.raise_token_base(base).await }))
    }

    /// It does nothing in a fork.
    fn shutdown(&self, within: Duration) -> Operation {
        let coordinator = self.get().ok().cloned();
        Operation::of(async move {
            match coordinator {
                Some(coordinator) => coordinator.shutdown(within).await,
                None => Ok(()),
            }
        })
    }

    /// What keeps the calls of this node waiting, if it knows of anything.
    fn obstacle(&self) -> Option<String> {
        self.get().ok()?.obstacle()
    }

    fn shutting_down(&self) -> Result<Operation> {
        Ok(Operation::of(self.get()?.shutting_down().map(Ok)))
    }

    /// Stands for a server until it is cancelled. It ends when a shutdown no longer waits for that.
    fn serve(&self) -> Result<Operation> {
        let coordinator = self.get()?.clone();
        Ok(Operation::of(
            async move { coordinator.serve(std::future::pending::<std::io::Result<()>>()).await },
        ))
    }
}

fn stall(ha::Stall { recipe, name, cause, message, .. }: &ha::Stall) -> Value {
    json!({ "recipe": recipe, "name": name, "cause": cause, "message": message })
}

fn details(event: Event) -> Value {
    match event {
        Event::SessionOpened { session, ttl } => {
            json!({ "session": session, "ttl": ttl.map(|ttl| ttl.as_secs_f64()) })
        }
        Event::Suspect { remaining, cause } => {
            json!({ "remaining": remaining.as_secs_f64(), "cause": cause })
        }
        Event::SessionLost(reason) => json!({ "reason": word(reason) }),
        Event::OpenFailed { cause } => json!({ "cause": cause }),
        Event::Discontinuity { generation, hold } => {
            json!({ "generation": generation, "hold": hold.as_secs_f64() })
        }
        Event::Granted { kind, name, token } => json!({ "recipe": kind, "name": name, "token": token }),
        Event::Ended { kind, name, token, reason } => {
            json!({ "recipe": kind, "name": name, "token": token, "reason": word(reason) })
        }
        Event::Predecessor { session, death } => json!({ "session": session, "death": death.map(word) }),
        Event::Joined { group, incarnation } => json!({ "group": group, "incarnation": incarnation }),
        Event::Left { group, incarnation, reason } => {
            json!({ "group": group, "incarnation": incarnation, "reason": word(reason) })
        }
        Event::Overrun { what } => json!({ "what": what }),
        Event::PlannerFailed { name, cause } => json!({ "name": name, "cause": cause }),
        Event::CrashReported { node, session } => json!({ "node": node, "session": session }),
        Event::Stalled(stalled) => stall(&stalled),
        Event::Resumed { recipe, name } => json!({ "recipe": recipe, "name": name }),
        Event::Missed(count) => json!({ "count": count }),
        _ => json!({}),
    }
}
