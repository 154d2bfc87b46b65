# Two pods, of which one runs the bot.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: bot
spec:
  serviceName: bot
  replicas: 2
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: bot }
  template:
    metadata:
      labels: { app: bot }
    spec:
      # More than --stop, the hooks, and 5 s to close the session.
      terminationGracePeriodSeconds: 30
      containers:
        - name: bot
          image: registry.example/bot:1
          args: ["run", "--lead", "bot", "--restart", "--listen", "0.0.0.0:9180", "--", "/usr/local/bin/bot"]
          env:
            - name: HA_URL
              value: etcd://etcd-0.etcd,etcd-1.etcd,etcd-2.etcd
            - name: HA_NODE
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # Read "Restarts" in docs/operating/pods.md before you turn this on.
            - name: HA_EXCLUSIVE_IDENTITY
              value: "false"
          ports:
            - { name: hactl, containerPort: 9180 }
          livenessProbe:
            httpGet: { path: /live, port: hactl }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /ready, port: hactl }
            periodSeconds: 2
