# What a service needs for HA_URL=kubernetes:// and HA_NAMESPACE=platform.
apiVersion: v1
kind: ServiceAccount
metadata: {name: platform}
---
# The state. It is created empty here, so that the service needs no right to create ConfigMaps.
apiVersion: v1
kind: ConfigMap
# Without a label the API server tracks no owners of its fields, and `kubectl apply` may prune the state.
metadata: {name: ha-platform, labels: {ha-toolkit-state: ha-platform}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: ha-platform}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [ha-platform], verbs: [get, patch, watch]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create, get, list, watch, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: ha-platform}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ha-platform}
subjects: [{kind: ServiceAccount, name: platform}]
