//! The rights that the backend needs, and which of them a user lacks.

use std::fmt;

use futures_util::future::try_join_all;
use ha_core::spi::Name;
use ha_core::{Error, ErrorKind};
use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use kube::api::PostParams;

use crate::config::Connection;
use crate::{KubernetesConfig, error, names};

/// One verb on one kind of object. It is displayed as the rule of a Role that grants it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Right {
    /// The verb, such as `watch`.
    pub verb: &'static str,
    /// The API group, which is empty for ConfigMaps.
    pub group: &'static str,
    /// The kind of object, such as `leases`.
    pub resource: &'static str,
    /// The only object that it is needed for, if there is one.
    pub name: Option<String>,
}

impl Right {
    /// RBAC cannot limit `create` to a name.
    pub(crate) fn on_config_map(verb: &'static str, name: &str) -> Self {
        Self { verb, group: "", resource: "configmaps", name: (verb != "create").then(|| name.to_owned()) }
    }

    pub(crate) fn on_leases(verb: &'static str) -> Self {
        Self { verb, group: "coordination.k8s.io", resource: "leases", name: None }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "- {{apiGroups: [\"{}\"], resources: [{}], ", self.group, self.resource)?;
        if let Some(name) = &self.name {
            write!(f, "resourceNames: [{name}], ")?;
        }
        write!(f, "verbs: [{}]}}", self.verb)
    }
}

/// What [`KubernetesBackend::examine`](crate::KubernetesBackend::examine) has found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Examination {
    /// The Kubernetes namespace of the objects.
    pub namespace: String,
    /// The name of the ConfigMap with the state.
    pub config_map: String,
    /// The rights that the user lacks. `create` on ConfigMaps is needed only while there is none.
    pub missing: Vec<Right>,
    /// Whether the client verifies the server's certificate. It is `None` for a client of the service.
    pub is_verified: Option<bool>,
}

pub(crate) async fn examine(config: &KubernetesConfig, namespace: &Name) -> Result<Examination, Error> {
    let connection = config.connection().await?;
    let config_map = names::config_map(namespace);
    let ask = async {
        let maps: Api<ConfigMap> = Api::namespaced(connection.client.clone(), &connection.namespace);
        let create =
            matches!(error::if_present(maps.get_metadata(&config_map).await), Ok(None)).then_some("create");
        let on_state = ["get", "patch", "watch"].into_iter().chain(create);
        let on_leases = ["create", "get", "list", "watch", "patch", "delete"].map(Right::on_leases);
        let needed = on_state.map(|verb| Right::on_config_map(verb, &config_map)).chain(on_leases);
        try_join_all(needed.map(|right| if_missing(&connection, right))).await
    };
    let timeout = config.settings().timeout * 2;
    let missing = tokio::time::timeout(timeout, ask).await.unwrap_or_else(|_late| {
        Err(Error::new(ErrorKind::Unavailable, "ask for the rights")
            .because(format_args!("no answer in {timeout:?}")))
    })?;
    let Connection { namespace, is_verified, .. } = connection;
    Ok(Examination { namespace, config_map, missing: missing.into_iter().flatten().collect(), is_verified })
}

/// Every user may ask this about itself.
async fn if_missing(connection: &Connection, right: Right) -> Result<Option<Right>, Error> {
    let attributes = ResourceAttributes {
        namespace: Some(connection.namespace.clone()),
        verb: Some(right.verb.to_owned()),
        group: Some(right.group.to_owned()),
        resource: Some(right.resource.to_owned()),
        name: right.name.clone(),
        ..ResourceAttributes::default()
    };
    let spec = SelfSubjectAccessReviewSpec { resource_attributes: Some(attributes), ..Default::default() };
    let review = SelfSubjectAccessReview { spec, ..Default::default() };
    let answer = Api::all(connection.client.clone()).create(&PostParams::default(), &review).await;
    let to_ask = Right {
        verb: "create",
        group: "authorization.k8s.io",
        resource: "selfsubjectaccessreviews",
        name: None,
    };
    let answer = answer.map_err(|cause| error::of_request(&to_ask, &connection.namespace, cause))?;
    Ok(answer.status.is_none_or(|status| !status.allowed).then_some(right))
}
