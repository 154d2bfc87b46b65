//! The adapter: the state is a ConfigMap, and the lease of a session is a Lease.
//!
//! A swap is a merge patch that names the uid and the resource version. An update would be simpler, but
//! it drops the labels and owners that Helm or an operator have added, and it can create a deleted Lease
//! again. No read names a resource version, since that would allow an answer from a stale cache.

use std::collections::BTreeMap;
use std::fmt;
use std::future::ready;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::TryStreamExt;
use ha_core::backend::lock;
use ha_core::cas::{CasStore, Object, ObjectId, Objects, Update, Updates, Version, Watched};
use ha_core::runtime::Runtime;
use ha_core::spi::{SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use k8s_openapi::ByteString;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{FieldsV1, ManagedFieldsEntry, MicroTime};
use k8s_openapi::jiff::Timestamp;
use kube::api::{
    DeleteParams, ListParams, ObjectMeta, Patch, PatchParams, PostParams, WatchEvent, WatchParams,
};
use kube::{Api, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::names::{self, LEADERS_KEY, LEASE_KEY, OWNER_LABEL, STATE_KEY};
use crate::{KubernetesConfig, Right, error};

/// The name under which `managedFields` and the label `managed-by` list our writes.
const MANAGER: &str = "ha-toolkit";

#[async_trait]
impl CasStore for KubernetesConfig {
    async fn connect(&self, request: &SessionRequest) -> Result<Arc<dyn Objects>, Error> {
        let connection = self.connection().await?;
        let place = Place {
            namespace: connection.namespace,
            config_map: names::config_map(&request.namespace),
            runtime: Arc::clone(&request.runtime),
            has_logged_in: Arc::default(),
            untracked: Arc::default(),
        };
        let spec = LeaseSpec {
            holder_identity: Some(request.node.to_string()),
            lease_duration_seconds: request
                .ttl
                .and_then(|ttl| ttl.as_millis().div_ceil(1_000).try_into().ok()),
            ..LeaseSpec::default()
        };
        let maps = Api::namespaced(connection.client.clone(), &place.namespace);
        let leases = Api::namespaced(connection.client, &place.namespace);
        Ok(Arc::new(KubernetesObjects { maps, leases, place, spec, own_lease: OnceLock::new() }))
    }
}

#[derive(Debug)]
struct KubernetesObjects {
    maps: Api<ConfigMap>,
    leases: Api<Lease>,
    place: Place,
    /// What `kubectl get leases` shows of this session. Nothing reads it.
    spec: LeaseSpec,
    /// The Lease that this session has created.
    own_lease: OnceLock<ObjectId>,
}

impl KubernetesObjects {
    fn metadata(&self, id: &ObjectId, expected: Option<&Version>) -> ObjectMeta {
        ObjectMeta {
            name: Some(self.place.name(id)),
            uid: expected.map(|version| version.incarnation.clone()),
            resource_version: expected.map(|version| version.change.clone()),
            ..ObjectMeta::default()
        }
    }

    fn config_map(&self, expected: Option<&Version>, content: Bytes) -> ConfigMap {
        let mut metadata = self.metadata(&ObjectId::State, expected);
        if expected.is_some() && lock(&self.place.untracked).as_ref() == expected {
            metadata.managed_fields = Some(vec![ownership_of_state()]);
        }
        let binary_data = Some([(STATE_KEY.to_owned(), ByteString(content.into()))].into());
        ConfigMap { metadata, binary_data, ..ConfigMap::default() }
    }

    fn lease(&self, id: &ObjectId, expected: Option<&Version>, content: &[u8]) -> Lease {
        let mut lease = Lease { metadata: self.metadata(id, expected), spec: None };
        let labels = [(OWNER_LABEL, &*self.place.config_map), ("app.kubernetes.io/managed-by", MANAGER)];
        lease.labels_mut().extend(labels.map(|(label, value)| (label.to_owned(), value.to_owned())));
        lease.annotations_mut().insert(LEASE_KEY.to_owned(), String::from_utf8_lossy(content).into_owned());
        let now = Some(MicroTime(Timestamp::now()));
        if expected.is_none() {
            self.own_lease.get_or_init(|| id.clone());
            lease.spec = Some(LeaseSpec { acquire_time: now.clone(), renew_time: now, ..self.spec.clone() });
        } else if self.own_lease.get() == Some(id) {
            lease.spec = Some(LeaseSpec { renew_time: now, ..LeaseSpec::default() });
        }
        lease
    }
}

/// Makes the API server record that the state is ours.
///
/// It tracks no owners for a ConfigMap that was created without any field. A later `kubectl apply` would
/// adopt the state, and `apply --server-side` would then prune it.
fn ownership_of_state() -> ManagedFieldsEntry {
    ManagedFieldsEntry {
        manager: Some(MANAGER.to_owned()),
        operation: Some("Update".to_owned()),
        api_version: Some("v1".to_owned()),
        fields_type: Some("FieldsV1".to_owned()),
        fields_v1: Some(FieldsV1(json!({ "f:binaryData": { ".": {}, format!("f:{STATE_KEY}"): {} } }))),
        ..ManagedFieldsEntry::default()
    }
}

#[async_trait]
impl Objects for KubernetesObjects {
    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        match id {
            ObjectId::State => self.place.read(&self.maps, id).await,
            ObjectId::Lease(_) => self.place.read(&self.leases, id).await,
        }
    }

    async fn version(&self, id: &ObjectId) -> Result<Option<Version>, Error> {
        if *id != ObjectId::State {
            return Ok(self.read(id).await?.map(|lease| lease.version));
        }
        let found = error::if_present(self.maps.get_metadata(&self.place.config_map).await);
        Ok(found.map_err(self.place.failed::<ConfigMap>("get"))?.map(|found| version(&found.metadata)))
    }

    async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error> {
        match id {
            ObjectId::State => self.place.write(&self.maps, &self.config_map(expected, content)).await,
            ObjectId::Lease(_) => self.place.write(&self.leases, &self.lease(id, expected, &content)).await,
        }
    }

    async fn swap_state(
        &self,
        expected: &Version,
        content: Bytes,
        leaders: &BTreeMap<String, String>,
    ) -> Result<Option<Version>, Error> {
        let mut map = self.config_map(Some(expected), content);
        map.annotations_mut().insert(LEADERS_KEY.to_owned(), json!(leaders).to_string());
        self.place.write(&self.maps, &map).await
    }

    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        match self
            .leases
            .delete(&names::lease(&self.place.config_map, session), &DeleteParams::default())
            .await
        {
            Err(error) if !error::is_absent(&error) => Err(self.place.failed::<Lease>("delete")(error)),
            _ => Ok(()),
        }
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        let listed = self.leases.list(&ListParams::default().labels(&self.place.selector())).await;
        let leases = listed.map_err(self.place.failed::<Lease>("list"))?;
        Ok(leases.into_iter().filter_map(|lease| self.place.object(lease)).collect())
    }

    async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        let place = &self.place;
        let all = WatchParams::default().disable_bookmarks();
        match watched {
            Watched::State => {
                place.watch(&self.maps, all.fields(&format!("metadata.name={}", place.config_map))).await
            }
            Watched::Leases => place.watch(&self.leases, all.labels(&place.selector())).await,
        }
    }
}

/// What differs between a ConfigMap and a Lease.
trait Kind:
    Resource<DynamicType = ()> + Clone + fmt::Debug + Serialize + DeserializeOwned + Send + Sync + 'static
{
    fn right(verb: &'static str, place: &Place) -> Right;

    /// It is `None` for an object that is not ours.
    fn id(&self, place: &Place) -> Option<ObjectId>;

    /// Whether something else keeps its data in the object.
    fn is_foreign(&self) -> bool {
        false
    }

    fn into_content(self) -> Vec<u8>;
}

impl Kind for ConfigMap {
    fn right(verb: &'static str, place: &Place) -> Right {
        Right::on_config_map(verb, &place.config_map)
    }

    fn id(&self, _: &Place) -> Option<ObjectId> {
        Some(ObjectId::State)
    }

    fn is_foreign(&self) -> bool {
        let keys = || self.binary_data.iter().flat_map(BTreeMap::keys);
        let has_data = keys().chain(self.data.iter().flat_map(BTreeMap::keys)).next().is_some();
        has_data && !keys().any(|key| key == STATE_KEY) && !self.labels().contains_key(OWNER_LABEL)
    }

    fn into_content(self) -> Vec<u8> {
        self.binary_data.and_then(|mut data| data.remove(STATE_KEY)).unwrap_or_default().0
    }
}

impl Kind for Lease {
    fn right(verb: &'static str, _: &Place) -> Right {
        Right::on_leases(verb)
    }

    fn id(&self, place: &Place) -> Option<ObjectId> {
        names::session(&place.config_map, self.metadata.name.as_deref()?).map(ObjectId::Lease)
    }

    fn into_content(self) -> Vec<u8> {
        self.metadata.annotations.and_then(|mut all| all.remove(LEASE_KEY)).unwrap_or_default().into()
    }
}

/// Where the objects of one namespace of the toolkit are.
#[derive(Clone, Debug)]
struct Place {
    namespace: String,
    config_map: String,
    runtime: Arc<dyn Runtime>,
    /// Whether the API server has accepted the credentials of this session.
    has_logged_in: Arc<AtomicBool>,
    /// The latest version of the ConfigMap that had no `managedFields`.
    untracked: Arc<Mutex<Option<Version>>>,
}

impl Place {
    async fn read<K: Kind>(&self, api: &Api<K>, id: &ObjectId) -> Result<Option<Object>, Error> {
        let found = error::if_present(api.get(&self.name(id)).await).map_err(self.failed::<K>("get"))?;
        self.has_logged_in.store(true, Ordering::Relaxed);
        if found.as_ref().is_some_and(K::is_foreign) {
            return Err(self.foreign());
        }
        Ok(found.and_then(|found| self.object(found)))
    }

    fn foreign(&self) -> Error {
        let Self { namespace, config_map, .. } = self;
        Error::new(ErrorKind::Incompatible, "use the ConfigMap")
            .on(format_args!("{config_map:?} in the Kubernetes namespace {namespace:?}"))
            .because(format_args!(
                "it holds the data of something else; choose another HA_NAMESPACE, or share it by giving it \
                 the label {OWNER_LABEL}={config_map}"
            ))
    }

    /// Patches the version that `object` names, or else creates it.
    async fn write<K: Kind>(&self, api: &Api<K>, object: &K) -> Result<Option<Version>, Error> {
        let name = object.meta().name.as_deref().unwrap_or_default();
        let field_manager = Some(MANAGER.to_owned());
        if object.meta().uid.is_none() {
            return match api.create(&PostParams { field_manager, ..PostParams::default() }, object).await {
                Ok(created) => Ok(Some(version(created.meta()))),
                Err(error) if error::is_conflict(&error) => Ok(None),
                Err(error) => Err(self.failed::<K>("create")(error)),
            };
        }
        let params = PatchParams { field_manager, ..PatchParams::default() };
        match api.patch_metadata(name, &params, &Patch::Merge(object)).await {
            Ok(patched) => Ok(Some(version(&patched.metadata))),
            Err(error) if error::is_conflict(&error) || error::is_absent(&error) => Ok(None),
            Err(error) => Err(self.failed::<K>("patch")(error)),
        }
    }

    async fn watch<K: Kind>(&self, api: &Api<K>, params: WatchParams) -> Result<Updates, Error> {
        // Without a version, the watch begins with the objects that exist.
        let events = api.watch(&params, "").await.map_err(self.failed::<K>("watch"))?;
        let place = self.clone();
        let for_errors = self.clone();
        let events = events.map_err(move |error| for_errors.failed::<K>("watch")(error));
        Ok(Box::pin(events.try_filter_map(move |event| {
            ready(match event {
                WatchEvent::Added(it) | WatchEvent::Modified(it) => Ok(place.object(it).map(Update::Written)),
                WatchEvent::Deleted(it) => Ok(it.id(&place).map(Update::Deleted)),
                WatchEvent::Bookmark(_) => Ok(None),
                WatchEvent::Error(status) => {
                    Err(Error::new(ErrorKind::Unavailable, "watch").because(status.message))
                }
            })
        })))
    }

    fn object<K: Kind>(&self, found: K) -> Option<Object> {
        let id = found.id(self)?;
        let version = version(found.meta());
        if id == ObjectId::State && found.managed_fields().is_empty() {
            *lock(&self.untracked) = Some(version.clone());
        }
        Some(Object::new(id, version, found.into_content()))
    }

    fn name(&self, id: &ObjectId) -> String {
        match id {
            ObjectId::State => self.config_map.clone(),
            ObjectId::Lease(session) => names::lease(&self.config_map, session),
        }
    }

    fn selector(&self) -> String {
        format!("{OWNER_LABEL}={}", self.config_map)
    }

    fn failed<K: Kind>(&self, verb: &'static str) -> impl FnOnce(kube::Error) -> Error {
        move |cause| {
            // The token may be rotating, and `Denied` would end the calls that wait.
            let may_pass = error::is_of_login(&cause) && self.has_logged_in.load(Ordering::Relaxed);
            let until = error::retry_after(&cause).map(|pause| self.runtime.now() + pause);
            let error = error::of_request(&K::right(verb, self), &self.namespace, cause);
            let error = until.into_iter().fold(error, Error::with_until);
            if !may_pass {
                return error;
            }
            Error::new(ErrorKind::Unavailable, error.operation().to_owned())
                .on(error.subject())
                .because(error.reason())
        }
    }
}

fn version(metadata: &ObjectMeta) -> Version {
    Version::new(
        metadata.uid.as_deref().unwrap_or_default(),
        metadata.resource_version.as_deref().unwrap_or_default(),
    )
}
