//! The Kubernetes backend of HA Toolkit: every recipe on the API server that a cluster already has.
//!
//! Most services turn on the feature `kubernetes` of `ha-toolkit`, and connect to `kubernetes://`.
//! Use this crate directly to pass a [`kube::Client`] of your own:
//!
//! ```no_run
//! use std::sync::Arc;
//! use ha_backend_kubernetes::{KubernetesBackend, KubernetesConfig};
//!
//! # use ha_core as ha;
//! # async fn run(client: kube::Client) -> Result<(), ha::Error> {
//! let backend = Arc::new(KubernetesBackend::new(KubernetesConfig::new().client(client)));
//! let node = ha::Coordinator::builder(backend).namespace("platform").node("pod-1").connect().await?;
//! node.election("controller")?.run(|grant| async move { println!("term {}", grant.token()) }).await
//! # }
//! ```
//!
//! It is an adapter of [`ha_core::cas`]. The state of a namespace is one ConfigMap, and each session
//! has a Lease. Every commit rewrites that ConfigMap, so this is no store for a busy queue.
//! [`docs/stores/kubernetes.md`](ha_core::manual) has the Role, the options and the limits.

mod backend;
mod client;
mod config;
mod error;
mod kubeconfig;
mod login;
mod names;
mod no_proxy;
mod objects;
mod rights;

pub use backend::KubernetesBackend;
pub use config::KubernetesConfig;
pub use rights::{Examination, Right};
