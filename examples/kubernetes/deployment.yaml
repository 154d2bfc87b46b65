# Three replicas of the controller. Apply role.yaml first.
apiVersion: apps/v1
kind: Deployment
metadata: {name: controller}
spec:
  replicas: 3
  selector:
    matchLabels: {app: controller}
  template:
    metadata:
      labels: {app: controller}
    spec:
      serviceAccountName: platform
      containers:
        - name: controller
          image: controller:dev # an image with the program of this folder
          env:
            - {name: HA_URL, value: "kubernetes://"}
            - {name: HA_NAMESPACE, value: platform}
            # An outage of the API server of half this time costs no leadership.
            - {name: HA_TTL, value: 30s}
            - name: HA_NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
---
# The rights for the controller's own work.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: controller}
rules:
  - {apiGroups: [""], resources: [configmaps], verbs: [list, watch, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: controller}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: controller}
subjects: [{kind: ServiceAccount, name: platform}]
