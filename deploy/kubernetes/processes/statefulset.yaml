# Two processes of one region. The lease in PostgreSQL decides which one is active.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: globalstate
  labels: {app.kubernetes.io/name: globalstate}
spec:
  replicas: 2
  serviceName: globalstate-pods
  podManagementPolicy: Parallel
  # roll.sh replaces the pods. A RollingUpdate ignores the disruption budget, and stops pod 1 even if pod 0 is down.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null # removes the default from an existing StatefulSet
  selector:
    matchLabels: {app.kubernetes.io/name: globalstate}
  template:
    metadata:
      labels: {app.kubernetes.io/name: globalstate}
    spec:
      # This covers the longest GS_HANDOVER_GRACE, 30 s, and the shutdown that follows.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: globalstate}
      containers:
        - name: node
          image: globalstate
          args: [serve]
          envFrom:
            - configMapRef: {name: globalstate}
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef: {name: globalstate, key: database-url}
          ports:
            - {name: http, containerPort: 8087}
            - {name: gossip, containerPort: 8089}
          # A start can take 15 minutes, because it replays the log since the last checkpoint.
          startupProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 450
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # A standby must count as ready, or a rollout never continues. successThreshold gives the proxies time to
          # detect a new standby before the active process is stopped. minReadySeconds cannot do that, because evictions
          # ignore it. Only this probe fails while a process catches up with other regions, so nothing restarts it.
          readinessProbe:
            httpGet: {path: "/health/ready?standby=true", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            successThreshold: 5
            failureThreshold: 3
          # The node derives its default memory budgets from this limit.
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /secrets, readOnly: true}
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # The mode is 0440: the files belong to root, and fsGroup lets the node read them.
        - name: secrets
          secret: {secretName: globalstate, defaultMode: 288}
        # PostgreSQL holds all durable data, so a process can start with an empty directory.
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
